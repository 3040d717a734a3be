//! The steps of an undelete. The topic stays closed to producers until the last one.

use ottla_client::{Admin, ClientError, admin::transactions::TransactionOutcome};
use ottla_protocol::deleted_topics::{Action, Change, KeptTopic};
use ottla_types::{
    PartitionIndex,
    text::{Escaped, Quoted, joined},
};

use super::{Plan, Result, brokers, groups::SavedGroups, refusal, retention};

/// The result of an undelete. Its texts are complete sentences.
#[derive(Debug, Default)]
pub struct Undeleted {
    /// The outcomes of the transactions that were open at the deletion.
    pub transactions: Vec<String>,
    /// The parts that may not have returned.
    pub unknown: Vec<String>,
    /// Whether the topic's retention waits for `ottla restore --enable-retention`.
    pub is_retention_off: bool,
}

impl Plan {
    /// Undeletes the topic. Only the partitions in `accept_loss` may lack records.
    ///
    /// # Errors
    /// If the plan has obstacles or another loss, or a step fails. A new plan continues at that step.
    pub async fn run(&self, admin: &Admin, accept_loss: &[PartitionIndex]) -> Result<Undeleted> {
        if !self.obstacles.is_empty() {
            return Err(refusal(self.obstacles.join(" ")));
        }
        // The ACLs come first, since a closed topic can be read. A controller limits the records of one request.
        for acls in self.acls.chunks(1000) {
            admin
                .create_acls(acls)
                .await?
                .into_iter()
                .collect::<Result<()>>()?;
        }
        SavedGroups::load(admin, self.topic.kept.id, Some(self.name.clone())).await?;
        let changed = admin
            .change_deleted_topic(&self.change(accept_loss, false))
            .await;
        changed.map_err(|error| self.explain(error))?;
        let mut result = Undeleted::default();
        match self.finish(admin, &mut result).await {
            Ok(()) => Ok(result),
            // A later run cannot report the transactions that this one has ended.
            Err(error) => Err(refusal(format!(
                "{error} {} is back, but takes no records until the undelete is repeated.{}",
                Escaped(&self.name),
                String::from_iter(result.unknown.iter().flat_map(|it| [" ", it]))
            ))),
        }
    }

    async fn finish(&self, admin: &Admin, result: &mut Undeleted) -> Result<()> {
        let topic = self.topic.kept.id;
        self.wait_for_brokers(admin).await?;
        if !self.keeps_retention {
            result.is_retention_off = retention::hold(admin, &self.name, topic).await.map_err(
                |error| {
                    refusal(format!(
                        "Retention could not be turned off (--keep-retention leaves it on): {error}"
                    ))
                },
            )?;
        }
        self.end_transactions(admin, result).await?;
        let left = SavedGroups::outstanding(admin, topic).await?;
        result
            .unknown
            .extend(left.gap().into_iter().chain(self.unsaved_offsets()));
        if !left.groups.is_empty() {
            result.unknown.push(format!(
                "The offsets of {} are not back yet. Their consumers wait until an open transaction ends, or the \
                 coordinator can write.",
                joined(left.groups.iter().map(|it| Quoted(&it.id)))
            ));
        }
        admin
            .change_deleted_topic(&Change {
                topic,
                action: Action::Open,
            })
            .await?;
        Ok(())
    }

    /// Waits until the name means this topic on all running brokers, since the next steps go by name.
    async fn wait_for_brokers(&self, admin: &Admin) -> Result<()> {
        let is_back = |it: Option<&KeptTopic>| it.is_none_or(|it| it.undeleted_as.is_some());
        let reports = brokers::reports(admin, self.topic.kept.id, false, is_back).await?;
        match reports.given.iter().find(|it| !is_back(it.1.as_ref())) {
            Some((broker, _)) => Err(ClientError::Timeout(
                format!("Broker {broker} has not applied the undelete.").into(),
            )),
            None => Ok(()),
        }
    }

    async fn end_transactions(&self, admin: &Admin, result: &mut Undeleted) -> Result<()> {
        for ended in admin
            .end_undeleted_transactions(&self.topic.kept, &self.name)
            .await?
        {
            let owner = match &ended.transactional_id {
                Some(id) => Quoted(id).to_string(),
                None => format!("producer {}", ended.producer_id),
            };
            let (list, outcome) = match ended.outcome {
                TransactionOutcome::Committed => (
                    &mut result.transactions,
                    "committed, as in its other topics",
                ),
                TransactionOutcome::Aborted => {
                    (&mut result.transactions, "aborted, as in its other topics")
                }
                _ => (
                    &mut result.unknown,
                    "aborted, but may have committed in other topics",
                ),
            };
            list.push(format!(
                "The open transaction of {owner} at offset {} of partition {} was {outcome}.",
                ended.first_offset, ended.partition
            ));
        }
        Ok(())
    }
}

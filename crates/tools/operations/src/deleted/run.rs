//! The steps of an undelete. The topic stays closed to producers until the last one.

use ottla_client::{
    Admin, ClientError, ErrorCode,
    admin::{
        acls::{exact_filter, per_request},
        transactions::TransactionOutcome,
    },
};
use ottla_protocol::broker::deleted_topics::{Action, KeptTopic};
use ottla_types::{
    PartitionIndex,
    text::{Escaped, Quoted, joined},
};

use super::{Plan, Result, brokers, groups::SavedGroups, refusal, retention};

/// The errors with which the controller refuses an undelete. After any other error, it may have taken place.
const REFUSALS: [ErrorCode; 5] = [
    ErrorCode::TOPIC_ALREADY_EXISTS,
    ErrorCode::UNKNOWN_TOPIC_ID,
    ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE,
    ErrorCode::POLICY_VIOLATION,
    ErrorCode::INVALID_TOPIC_EXCEPTION,
];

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
        if self.topic.kept.is_open {
            return Err(refusal("The topic is undeleted already.".to_owned()));
        }
        SavedGroups::load(admin, self.topic.kept.id, Some(self.name.clone())).await?;
        // The ACLs precede the topic, since a closed topic can be read.
        for acls in per_request(&self.acls) {
            admin
                .create_acls(acls)
                .await?
                .into_iter()
                .collect::<Result<()>>()?;
        }
        if let Err(error) = self.submit(admin, accept_loss, false).await {
            let is_refused = error.code().is_some_and(|it| REFUSALS.contains(&it));
            let error = self.explain(error);
            if is_refused {
                self.delete_acls(admin).await.map_err(|cause| {
                    let name = Escaped(&self.name);
                    refusal(format!(
                        "{error} Delete the new ACLs of {name} yourself: {cause}"
                    ))
                })?;
            }
            return Err(error);
        }
        let mut result = Undeleted::default();
        match self.finish(admin, &mut result).await {
            Ok(()) => Ok(result),
            // A later run cannot name the transactions that this one has ended.
            Err(error) => Err(refusal(format!(
                "{} is back, but takes no records until the undelete is repeated.{} The undelete has stopped at this error: {error}",
                Escaped(&self.name),
                String::from_iter(result.unknown.iter().flat_map(|it| [" ", it]))
            ))),
        }
    }

    /// Deletes the ACLs of a refused undelete, which would otherwise apply to another topic of that name.
    async fn delete_acls(&self, admin: &Admin) -> Result<()> {
        for acls in per_request(&self.acls) {
            let filters = Vec::from_iter(acls.iter().map(exact_filter));
            admin
                .delete_acls(&filters)
                .await?
                .into_iter()
                .try_for_each(|it| it.map(drop))?;
        }
        Ok(())
    }

    async fn finish(&self, admin: &Admin, result: &mut Undeleted) -> Result<()> {
        let topic = self.topic.kept.id;
        self.wait_for_brokers(admin).await?;
        result.is_retention_off = retention::is_held(&self.topic.kept);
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
            .extend(left.gap().into_iter().chain(self.earlier_gaps()));
        if !left.groups.is_empty() {
            result.unknown.push(format!(
                "The offsets of {} are not back yet. Their consumers wait until an open transaction ends, or the \
                 coordinator can write.",
                joined(left.groups.iter().map(|it| Quoted(&it.id)))
            ));
        }
        admin.change_deleted_topic(topic, Action::Open).await?;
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
        let all = admin.end_undeleted_transactions(&self.topic.kept, &self.name);
        let all = all.await.map_err(|error| match error.code() {
            Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED) => refusal(format!(
                "Ending the open transactions needs Read on the topic and on __transaction_state, and Write on the \
                 transactional ids of those that are still running: {error}"
            )),
            _ => error,
        })?;
        for ended in all {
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

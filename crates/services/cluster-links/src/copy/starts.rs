//! Tells the records that the source has deleted from those that it has lost.
//!
//! A log's start can pass records that no replica has: by retention, or in Ottla 0.1.2 as soon as their loss is recorded. The copy then
//! has the only records, so it follows a new log start only after reading the source's open losses. Apache Kafka records none.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_client::{
    Admin, ClientError, TopicPartition, Uuid,
    protocol::{
        broker::scrub_report::ScrubReport,
        messages::{
            DescribeLogDirsRequest, DescribeLogDirsResponse,
            describe_log_dirs_request::DescribableLogDirTopic,
        },
    },
    relay::FetchPosition,
};
use ottla_types::{PartitionIndex, loss::Loss};
use tokio::time::{Instant, timeout};
use tracing::{debug, warn};

use super::{partition::Answer, reader::Request};

/// The time for which fetched records wait for the lookup.
pub(super) const PATIENCE: Duration = Duration::from_secs(3);
/// The time until the next lookup after a failed one, and for a partition with a loss.
const RETRY_TIME: Duration = Duration::from_secs(10);

pub(super) type Id = (Uuid, PartitionIndex);

/// The offset before which the source has deleted a partition's records on purpose.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Deletable {
    pub(super) before: i64,
    /// The time at which lost records were last found between that offset and the log start.
    pub(super) loss_seen_at: Option<Instant>,
}

#[derive(Debug, Default)]
pub(super) struct Starts {
    known: BTreeMap<Id, Deletable>,
    failed_at: Option<Instant>,
}

impl Starts {
    /// The result for each of `answers` that has a log start. Asks the source if any start has risen.
    pub(super) async fn deletable(
        &mut self,
        request: &Request,
        answers: &[(FetchPosition, Answer)],
    ) -> BTreeMap<TopicPartition, Deletable> {
        if !request.follows_start {
            return BTreeMap::new();
        }
        let starts = Vec::from_iter(answers.iter().filter_map(|(position, answer)| {
            let name = &position.partition;
            let id = (request.metadata.topics.get(&name.topic)?.id, name.partition);
            Some((name, id, answer.log_start().filter(|it| *it > 0)?))
        }));
        let is_due = |time: Option<Instant>| time.is_none_or(|it| it.elapsed() >= RETRY_TIME);
        let has_news = starts.iter().any(|(_, id, start)| {
            let known = self.known.get(id);
            known.is_none_or(|it| it.before != *start && is_due(it.loss_seen_at))
        });
        if has_news && is_due(self.failed_at) {
            match first_lost(&request.clients.admin, request.broker).await {
                Ok(lost) => {
                    self.failed_at = None;
                    for &(_, id, start) in &starts {
                        let lost = lost.get(&id).copied().filter(|it| *it < start);
                        let (before, loss_seen_at) =
                            (lost.unwrap_or(start), lost.map(|_| Instant::now()));
                        self.known.insert(
                            id,
                            Deletable {
                                before,
                                loss_seen_at,
                            },
                        );
                    }
                }
                Err(reason) if self.failed_at.is_none() => {
                    self.failed_at = Some(Instant::now());
                    warn!(
                        "Copies keep the records that broker {} of their source has deleted, until it tells whether it has \
                         lost any: {reason}",
                        request.broker
                    );
                }
                Err(_) => self.failed_at = Some(Instant::now()),
            }
        }
        let known = starts
            .iter()
            .filter_map(|it| Some((it.0.clone(), *self.known.get(&it.1)?)));
        known.collect()
    }
}

/// The first offset of each partition that the source has lost, unless an operator has acknowledged that.
pub(crate) async fn first_lost(admin: &Admin, broker: i32) -> Result<BTreeMap<Id, i64>, String> {
    let mut first = BTreeMap::new();
    let losses = reported_losses(admin, broker, &[]).await?;
    for loss in losses.iter().flatten().filter(|it| it.is_hole()) {
        let offset = first.entry(loss.id).or_insert(loss.start.0);
        *offset = loss.start.0.min(*offset);
    }
    Ok(first)
}

/// The open losses, and the acknowledged holes of `topics`; `None` if the source does not tell its losses.
pub(super) async fn reported_losses(
    admin: &Admin,
    broker: i32,
    topics: &[Arc<str>],
) -> Result<Option<Vec<Loss>>, String> {
    let field = match timeout(PATIENCE, ask(admin, broker, topics)).await {
        Err(_) => return Err("It does not answer.".to_owned()),
        Ok(Err(error)) if error.is_transient() || error.is_authentication_failure() => {
            return Err(admin.cluster().explain_at(broker, &error));
        }
        // Managed services refuse the request, and their copies must not grow without end.
        Ok(Err(error)) => {
            debug!("The source of a link does not tell its losses: {error}");
            None
        }
        Ok(Ok(field)) => field,
    };
    let Some(field) = field else {
        return Ok(None);
    };
    let losses = ScrubReport::decode(&field)
        .map_err(|it| it.to_string())?
        .losses;
    if losses.iter().filter(|it| it.loss.is_open()).count() >= ScrubReport::MAX_ENTRIES {
        return Err("It has more losses than its report can list.".to_owned());
    }
    Ok(Some(losses.into_iter().map(|it| it.loss).collect()))
}

/// The encoded report. Ottla also adds the losses to its refusal of a user who may not describe the cluster.
async fn ask(
    admin: &Admin,
    broker: i32,
    topics: &[Arc<str>],
) -> Result<Option<Vec<u8>>, ClientError> {
    let topics = topics.iter().map(|it| DescribableLogDirTopic {
        topic: (&**it).into(),
        ..DescribableLogDirTopic::default()
    });
    let mut request = DescribeLogDirsRequest {
        topics: Some(topics.collect()),
        ..DescribeLogDirsRequest::default()
    };
    (request.unknown_tags).push(ScrubReport::TAG, ScrubReport::QUESTION);
    let reply = admin.cluster().node(broker).await?.call(&request).await?;
    let response = reply.decode(DescribeLogDirsResponse::decode)?;
    match response.unknown_tags.get(ScrubReport::TAG) {
        Some(field) => Ok(Some(field.to_vec())),
        None => ClientError::check(response.error_code, None).map(|()| None),
    }
}

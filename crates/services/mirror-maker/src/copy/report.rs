//! Publishes the lag of a flow on its target, which cannot see the ends of the source's partitions.
//!
//! The owner of slot 0 writes each survey to partition 0 of the positions topic, which needs no further ACL:
//!
//! ```text
//! key    ["OttlaMirrorReport",{"group":"A-mm2","source":"A","target":"B"}]
//! value  {"time":1700000000000,"lag":7,"stuck":0,"topic_count":1,"problems":[],
//!         "topics":[{"name":"orders","copy":"A.orders","lag":7,"stuck":0}]}
//! ```
//!
//! Kafka Connect takes the key for that of another connector, and never decodes its value. An unknown lag is `null`.
//! The console reads these records, so fields may be added, but not changed.

use std::{cmp::Reverse, collections::BTreeMap, convert::Infallible, sync::Arc, time::Duration};

use ottla_client::{Admin, ClientError, ErrorCode, TopicPartition, relay::produce_once};
use ottla_records::{BatchBuilder, RecordDraft};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::{Shared, is_valid, lag::impatient, wall_ms};
use crate::{config::Flow, context::Context, retry::LogLimit, status::PartitionSnapshot};

/// The time without progress after which a partition with lag is stuck.
const PATIENCE: Duration = Duration::from_secs(30);
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);

/// The limits of a report. Each start of the mirror reads all reports that are not compacted yet.
const MAX_TOPICS: usize = 20;
const MAX_PROBLEMS: usize = 3;
const MAX_PROBLEM_CHARS: usize = 600;

/// The result of a survey.
#[derive(Clone, Debug, Default)]
pub(super) struct Report {
    /// The start of the survey, in ms since the Unix epoch.
    pub(super) time: i64,
    pub(super) lag: Option<u64>,
    /// The reason why the lag is unknown.
    pub(super) failure: Option<String>,
    pub(super) topics: BTreeMap<Arc<str>, TopicLag>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct TopicLag {
    lag: Option<u64>,
    /// The number of stuck partitions.
    stuck: usize,
}

/// The position of each partition that has lag, and the time since which it has stood there.
#[derive(Debug, Default)]
pub(super) struct Progress(BTreeMap<TopicPartition, (Option<i64>, Instant)>);

impl Progress {
    /// Notes the partitions of a survey, and sums them by topic.
    pub(super) fn observe<'a>(
        &mut self,
        partitions: impl Iterator<Item = (&'a TopicPartition, PartitionSnapshot)>,
        now: Instant,
    ) -> BTreeMap<Arc<str>, TopicLag> {
        let before = std::mem::take(&mut self.0);
        let mut topics = BTreeMap::new();
        for (source, partition) in partitions {
            let topic = topics.entry(Arc::clone(&source.topic)).or_insert(TopicLag {
                lag: Some(0),
                stuck: 0,
            });
            topic.lag = topic
                .lag
                .zip(partition.lag())
                .map(|(sum, lag)| sum.saturating_add(lag));
            if partition.lag() > Some(0) {
                let unmoved = before.get(source).filter(|it| it.0 == partition.position);
                let since = unmoved.map_or(now, |it| it.1);
                topic.stuck += usize::from(now - since >= PATIENCE);
                self.0.insert(source.clone(), (partition.position, since));
            }
        }
        topics
    }
}

impl Report {
    /// The value of the record, which also has the problems that this process knows of.
    fn into_value(mut self, context: &Context) -> Value {
        let flow = &context.flow;
        let status = context.status.snapshot(flow.source(), flow.target(), true);
        let mut problems = Vec::from_iter(
            self.failure
                .as_ref()
                .map(|it| format!("The lag is unknown: {it}")),
        );
        for topic in &status.topics {
            if let Some(sum) = self.topics.get_mut(&*topic.name) {
                sum.stuck = sum.stuck.max(topic.stopped().count());
            }
            problems.extend(topic.stopped().find_map(|it| it.stopped.clone()));
        }
        let failing = status
            .problems
            .iter()
            .filter(|it| Some(&it.1) != self.failure.as_ref());
        problems.extend(failing.map(|(activity, error)| format!("{activity} failed: {error}")));
        let problems = problems.iter().take(MAX_PROBLEMS);
        let problems = problems.map(|it| String::from_iter(it.chars().take(MAX_PROBLEM_CHARS)));

        let mut topics = Vec::from_iter(&self.topics);
        topics.sort_by_key(|(_, it)| Reverse((it.stuck > 0, it.lag.unwrap_or(u64::MAX))));
        let topics = topics.into_iter().take(MAX_TOPICS).map(|(name, it)| {
            json!({"name": &**name, "copy": flow.remote_topic(name), "lag": it.lag, "stuck": it.stuck})
        });
        json!({
            "time": self.time,
            "lag": self.lag,
            "stuck": self.topics.values().map(|it| it.stuck).sum::<usize>(),
            "topic_count": self.topics.len(),
            "problems": problems.collect::<Value>(),
            "topics": topics.collect::<Value>(),
        })
    }
}

/// Writes each new report while this process owns slot 0. A failed write is not repeated, since the next report follows.
pub(super) async fn run(shared: &Shared) -> Infallible {
    let flow = &shared.context.flow;
    let admin = impatient(&flow.writer.connector);
    let mut reports = shared.report.subscribe();
    let mut limit = LogLimit::default();
    loop {
        // The sender lives as long as `shared`.
        drop(reports.changed().await);
        if !shared.slots.lock().contains(&0) || !is_valid(&shared.lease.borrow()) {
            continue;
        }
        let report = reports.borrow_and_update().clone();
        let value = report.into_value(&shared.context).to_string();
        if let Err(error) = write(&admin, flow, &value).await
            && limit.allows()
        {
            tracing::warn!(
                "[{flow}] Reporting the lag to {} failed: {error}",
                flow.target.name
            );
        }
    }
}

/// Writes one record. A `Producer` could have the broker create a missing topic, without compaction.
async fn write(admin: &Admin, flow: &Flow, value: &str) -> Result<(), ClientError> {
    let name = flow.worker.positions.name.as_str();
    let metadata = admin.describe_partitions(&[name.into()]).await?;
    let led = metadata.partition(name, 0).filter(|it| it.leader >= 0);
    let Some((topic, partition)) = metadata.topics.get(name).zip(led) else {
        return Err(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE));
    };
    let id =
        json!({"group": flow.worker.group_id, "source": flow.source(), "target": flow.target()});
    let mut builder = BatchBuilder::new();
    builder.append(&RecordDraft {
        timestamp: wall_ms(),
        key: Some(json!(["OttlaMirrorReport", id]).to_string().as_bytes()),
        value: Some(value.as_bytes()),
        headers: &[],
    });
    let batch = builder
        .build()
        .map_err(|error| ClientError::Argument(error.to_string().into()))?;
    let connection = admin.cluster().node(partition.leader).await?;
    produce_once(&connection, name, topic.id, 0, &batch, WRITE_TIMEOUT).await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_is_stuck_if_it_has_lag_and_does_not_move() {
        let (source, start) = (TopicPartition::new("t", 0), Instant::now());
        let mut progress = Progress::default();
        for (step, position, end, lag, stuck) in [
            (0, 5, Some(5), Some(0), 0),
            (1, 5, Some(9), Some(4), 0),
            (2, 5, Some(9), Some(4), 1),
            (3, 6, Some(9), Some(3), 0),
            (4, 6, None, None, 0),
        ] {
            let partition = PartitionSnapshot {
                position: Some(position),
                end,
                ..PartitionSnapshot::default()
            };
            let partitions = std::iter::once((&source, partition));
            let topics = progress.observe(partitions, start + PATIENCE * step);
            assert_eq!(topics["t"], TopicLag { lag, stuck }, "step {step}");
        }
    }
}

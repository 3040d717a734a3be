//! Followers that do not fetch because their disk is full.
//!
//! They still follow the log start offsets of their leaders, so that DeleteRecords can free their space.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_interbroker::{OutgoingRequest, RequestResult};
use ottla_protocol::messages::{
    ListOffsetsRequest, ListOffsetsResponse,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
};
use ottla_types::{BrokerId, LeaderEpoch, Mono, Now, Offset};
use tracing::debug;

use super::{EARLIEST, Id};
use crate::partitions::{Fetched, Output, Partition};

const QUERY_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct PausedFollowers {
    partitions: BTreeMap<Id, Arc<Partition>>,
    next_query: Mono,
}

/// The partitions of one leader whose log start offsets are requested, by topic and index.
#[derive(Debug, Default)]
pub(super) struct LogStartQuery(BTreeMap<Arc<str>, BTreeMap<i32, Requested>>);

/// A partition, and its leader epoch in the request.
type Requested = (Arc<Partition>, LeaderEpoch);

impl PausedFollowers {
    /// Adds a partition, or removes it.
    pub(super) fn set(&mut self, id: Id, paused: Option<&Arc<Partition>>) {
        match paused {
            Some(partition) => self.partitions.insert(id, Arc::clone(partition)),
            None => self.partitions.remove(&id),
        };
    }

    pub(super) fn count(&self) -> usize {
        self.partitions.len()
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        (!self.partitions.is_empty()).then_some(self.next_query)
    }

    /// The queries that are due, by leader.
    pub(super) fn take_due(&mut self, now: Mono) -> BTreeMap<BrokerId, LogStartQuery> {
        let mut queries = BTreeMap::<_, LogStartQuery>::new();
        if self.next_deadline().is_some_and(|due| due <= now) {
            self.next_query = now + QUERY_INTERVAL;
            for partition in self.partitions.values() {
                let (leader, epoch) = partition.leader_and_epoch();
                let query = queries.entry(BrokerId(leader)).or_default();
                let topic = query
                    .0
                    .entry(Arc::clone(partition.topic_shared()))
                    .or_default();
                topic.insert(
                    partition.index().0,
                    (Arc::clone(partition), LeaderEpoch(epoch)),
                );
            }
        }
        queries
    }
}

impl LogStartQuery {
    pub(super) fn request(&self, local: BrokerId) -> OutgoingRequest {
        let partition = |(index, (_, epoch)): (&i32, &Requested)| ListOffsetsPartition {
            partition_index: *index,
            current_leader_epoch: epoch.0,
            timestamp: EARLIEST,
            ..ListOffsetsPartition::default()
        };
        let topics = self.0.iter().map(|(name, partitions)| ListOffsetsTopic {
            name: name.to_string().into(),
            partitions: partitions.iter().map(partition).collect(),
            ..ListOffsetsTopic::default()
        });
        OutgoingRequest::new(ListOffsetsRequest {
            replica_id: local.0,
            topics: topics.collect(),
            ..ListOffsetsRequest::default()
        })
    }

    /// Advances the log start offsets. The next query repeats whatever fails.
    pub(super) fn on_result(&self, now: Now, result: &RequestResult, out: &mut Vec<Output>) {
        let RequestResult::Answered(answer) = result else {
            return;
        };
        for topic in answer
            .read(ListOffsetsResponse::decode)
            .iter()
            .flat_map(|it| &it.topics)
        {
            for found in topic.partitions.iter().filter(|it| it.error_code.is_none()) {
                let requested = self
                    .0
                    .get(&*topic.name)
                    .and_then(|it| it.get(&found.partition_index));
                let log_start = Offset(found.offset);
                let Some((partition, leader_epoch)) =
                    requested.filter(|(it, _)| it.log().log_start_offset() < log_start)
                else {
                    continue;
                };
                let fetched = Fetched {
                    leader_epoch: *leader_epoch,
                    offset: Offset::NONE,
                    records: &[],
                    high_watermark: log_start,
                    log_start,
                };
                if let Err(error) = partition.append_fetched(now, &fetched, out) {
                    debug!(
                        "The log start offset of {} was not advanced: {error}",
                        partition.name()
                    );
                }
            }
        }
    }
}

//! The records after its start offset that a share group has finished with.
//!
//! A backup stores them as the metadata of that offset, which share groups do not use: `finished=5-7,9-9`. An empty text means
//! that they are unknown. The requests are those that brokers send to the share coordinator, and need `ClusterAction`.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use futures_util::{StreamExt as _, stream};
use ottla_client::{
    Admin, ClientError, Connection, ErrorCode,
    protocol::messages::{
        FindCoordinatorRequest, FindCoordinatorResponse, ReadShareGroupStateRequest,
        ReadShareGroupStateResponse, ReadShareGroupStateSummaryRequest,
        ReadShareGroupStateSummaryResponse, WriteShareGroupStateRequest,
        WriteShareGroupStateResponse, read_share_group_state_request as read,
        read_share_group_state_summary_request as summary,
        write_share_group_state_request as write,
    },
};
use ottla_types::{Saturate, TopicId};
use tokio::time::{Instant, timeout_at};

use crate::state::State;

const PREFIX: &str = "finished=";
const SHARE_KEY_TYPE: i8 = 2;
const ACKNOWLEDGED: i8 = 2;
const ARCHIVED: i8 = 4;
const CONCURRENT_READS: usize = 32;
/// How often a request is sent if a new leader keeps fencing it.
const ATTEMPTS: usize = 3;

/// The finished offsets within `offsets`; `None` if they are unknown.
pub(crate) fn parse(metadata: &str, offsets: &Range<i64>) -> Option<Vec<Range<i64>>> {
    let mut ranges = Vec::new();
    for item in metadata.strip_prefix(PREFIX)?.split_terminator(',') {
        let (first, last) = item.split_once('-')?;
        let (first, last): (i64, i64) = (first.parse().ok()?, last.parse().ok()?);
        ranges.push(first.max(offsets.start)..last.saturating_add(1).min(offsets.end));
    }
    ranges.retain(|it| !it.is_empty());
    Some(ranges)
}

/// A partition that a share group reads.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SharePartition {
    pub(crate) group: String,
    pub(crate) topic: TopicId,
    pub(crate) index: i32,
}

/// The epochs that the share coordinator has stored for a share partition. A request with these epochs fences no leader.
///
/// The epoch -1 would do the same, but the coordinator refuses it from `share.version` 2 on.
#[derive(Clone, Copy, Debug, Default)]
struct Epochs {
    state: i32,
    leader: i32,
}

/// Whether a request has failed only because a new leader has read the state since the request's epochs were looked up.
fn is_fenced<T>(result: &Result<T, ClientError>) -> bool {
    matches!(result, Err(error) if error.code() == Some(ErrorCode::FENCED_LEADER_EPOCH))
}

fn unanswered() -> ClientError {
    let text = "The response has no result for the share partition.";
    ClientError::api_with(ErrorCode::UNKNOWN_SERVER_ERROR, Some(text))
}

impl SharePartition {
    async fn coordinator(&self, admin: &Admin) -> Result<Arc<Connection>, ClientError> {
        let cluster = admin.cluster();
        let key = format!("{}:{}:{}", self.group, self.topic, self.index);
        let request = FindCoordinatorRequest {
            key_type: SHARE_KEY_TYPE,
            coordinator_keys: vec![key.into()],
            ..FindCoordinatorRequest::default()
        };
        let deadline = Instant::now() + cluster.config().api_timeout;
        let broker = cluster.any(deadline, "findShareCoordinator").await?;
        let reply = broker.call(&request).await?;
        let response = reply.decode(FindCoordinatorResponse::decode)?;
        let found = response.coordinators.first().ok_or_else(unanswered)?;
        ClientError::check(found.error_code, None)?;
        cluster.node(found.node_id).await
    }

    async fn epochs(&self, broker: &Connection) -> Result<Epochs, ClientError> {
        let request = ReadShareGroupStateSummaryRequest {
            group_id: self.group.as_str().into(),
            topics: vec![summary::ReadStateSummaryData {
                topic_id: self.topic,
                partitions: vec![summary::PartitionData {
                    partition: self.index,
                    ..summary::PartitionData::default()
                }],
                ..summary::ReadStateSummaryData::default()
            }],
            ..ReadShareGroupStateSummaryRequest::default()
        };
        let reply = broker.call(&request).await?;
        let response = reply.decode(ReadShareGroupStateSummaryResponse::decode)?;
        let found = response
            .results
            .first()
            .and_then(|it| it.partitions.first());
        let found = found.ok_or_else(unanswered)?;
        ClientError::check(found.error_code, found.error_message.as_deref())?;
        Ok(Epochs {
            state: found.state_epoch.max(0),
            leader: found.leader_epoch.max(0),
        })
    }

    /// Sends a request to the share coordinator with the stored epochs, and again if a new leader has fenced it.
    async fn with_epochs<T, F: Future<Output = Result<T, ClientError>>>(
        &self,
        admin: &Admin,
        request: impl Fn(Arc<Connection>, Epochs) -> F,
    ) -> Result<T, ClientError> {
        let (broker, mut attempts) = (self.coordinator(admin).await?, 0);
        loop {
            let result = request(Arc::clone(&broker), self.epochs(&broker).await?).await;
            attempts += 1;
            if attempts == ATTEMPTS || !is_fenced(&result) {
                return result;
            }
        }
    }

    /// Returns the start offset, and the metadata for it.
    async fn read(
        &self,
        broker: Arc<Connection>,
        epochs: Epochs,
    ) -> Result<(i64, String), ClientError> {
        let request = ReadShareGroupStateRequest {
            group_id: self.group.as_str().into(),
            topics: vec![read::ReadStateData {
                topic_id: self.topic,
                partitions: vec![read::PartitionData {
                    partition: self.index,
                    leader_epoch: epochs.leader,
                    ..read::PartitionData::default()
                }],
                ..read::ReadStateData::default()
            }],
            ..ReadShareGroupStateRequest::default()
        };
        let reply = broker.call(&request).await?;
        let response = reply.decode(ReadShareGroupStateResponse::decode)?;
        let found = response
            .results
            .first()
            .and_then(|it| it.partitions.first());
        let found = found.ok_or_else(unanswered)?;
        ClientError::check(found.error_code, found.error_message.as_deref())?;
        let batches = found.state_batches.iter();
        let finished = batches.filter(|it| matches!(it.delivery_state, ACKNOWLEDGED | ARCHIVED));
        let items = finished.map(|it| format!("{}-{}", it.first_offset, it.last_offset));
        let metadata = format!("{PREFIX}{}", Vec::from_iter(items).join(","));
        Ok((found.start_offset, metadata))
    }

    /// Marks `finished` as acknowledged. The start offset must have been set to `start`.
    pub(crate) async fn write(
        &self,
        admin: &Admin,
        start: i64,
        finished: &[Range<i64>],
    ) -> Result<(), ClientError> {
        let write = |broker, epochs| self.write_with(broker, epochs, start, finished);
        self.with_epochs(admin, write).await
    }

    async fn write_with(
        &self,
        broker: Arc<Connection>,
        epochs: Epochs,
        start: i64,
        finished: &[Range<i64>],
    ) -> Result<(), ClientError> {
        let batches = finished.iter().map(|it| write::StateBatch {
            first_offset: it.start,
            last_offset: it.end - 1,
            delivery_state: ACKNOWLEDGED,
            delivery_count: 1,
            ..write::StateBatch::default()
        });
        let counts = finished.iter().map(|it| it.end.saturating_sub(it.start));
        let request = WriteShareGroupStateRequest {
            group_id: self.group.as_str().into(),
            topics: vec![write::WriteStateData {
                topic_id: self.topic,
                partitions: vec![write::PartitionData {
                    partition: self.index,
                    state_epoch: epochs.state,
                    leader_epoch: epochs.leader,
                    start_offset: start,
                    delivery_complete_count: counts.fold(0, i64::saturating_add).saturate(),
                    state_batches: batches.collect(),
                    ..write::PartitionData::default()
                }],
                ..write::WriteStateData::default()
            }],
            ..WriteShareGroupStateRequest::default()
        };
        let reply = broker.call(&request).await?;
        let response = reply.decode(WriteShareGroupStateResponse::decode)?;
        let found = response
            .results
            .first()
            .and_then(|it| it.partitions.first());
        let found = found.ok_or_else(unanswered)?;
        ClientError::check(found.error_code, found.error_message.as_deref())
    }
}

/// Whether the user may write the state of share partitions. It asks for one that cannot exist, which changes nothing.
pub(crate) async fn may_write(admin: &Admin, group: &str) -> Result<bool, ClientError> {
    let cluster = admin.cluster();
    let deadline = Instant::now() + cluster.config().api_timeout;
    let broker = cluster.any(deadline, "readShareGroupState").await?;
    let absent = SharePartition {
        group: group.to_owned(),
        topic: TopicId::ZERO,
        index: 0,
    };
    match absent.read(broker, Epochs::default()).await {
        Err(error) if error.code().is_none() => Err(error),
        Err(error) => Ok(error.code() != Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)),
        Ok(_) => Ok(true),
    }
}

/// The states of share partitions, read before a cut. The results of a record that is finished later may not be in the cut.
#[derive(Debug)]
pub(crate) struct Finished(BTreeMap<SharePartition, Result<(i64, String), ClientError>>);

impl Finished {
    /// Reads the share partitions that `state` has.
    pub(crate) async fn read(admin: &Admin, state: &State) -> Self {
        let deadline = Instant::now() + admin.cluster().config().api_timeout;
        let reads = stream::iter(partitions(state)).map(|partition| async move {
            let read =
                partition.with_epochs(admin, |broker, epochs| partition.read(broker, epochs));
            let result = timeout_at(deadline, read).await;
            let late = ClientError::api(ErrorCode::REQUEST_TIMED_OUT);
            (partition, result.unwrap_or(Err(late)))
        });
        Self(reads.buffer_unordered(CONCURRENT_READS).collect().await)
    }

    /// Whether it has asked for all share partitions of `state`.
    pub(crate) fn covers(&self, state: &State) -> bool {
        partitions(state).iter().all(|it| self.0.contains_key(it))
    }

    /// Adds the metadata to the offsets that the cut has read. Returns a failure that concerns one of them.
    pub(crate) fn add_to(mut self, state: &mut State) -> Result<(), ClientError> {
        let (keys, mut result) = (partitions(state), Ok(()));
        let groups = state.groups.iter_mut().filter(|it| it.is_share);
        for (stored, key) in groups.flat_map(|it| &mut it.offsets.value).zip(keys) {
            match self.0.remove(&key) {
                // A start offset falls only by a reset, which also forgets the finished records.
                Some(Ok((start, metadata))) if start <= stored.offset => stored.metadata = metadata,
                Some(Err(error)) => result = Err(error),
                _ => {}
            }
        }
        result
    }
}

fn partitions(state: &State) -> Vec<SharePartition> {
    let groups = state.groups.iter().filter(|it| it.is_share);
    let all = groups.flat_map(|group| {
        group.offsets.value.iter().map(|it| SharePartition {
            group: group.id.clone(),
            topic: it.topic,
            index: it.partition,
        })
    });
    all.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_restored_offsets_count_as_finished() {
        let read = |text| parse(text, &(5..20));
        assert_eq!(read("finished="), Some(vec![]));
        assert_eq!(
            read("finished=1-2,4-6,19-9223372036854775807"),
            Some(vec![5..7, 19..20])
        );
        for unknown in ["", "finished=7", "finished=a-b"] {
            assert_eq!(read(unknown), None);
        }
    }
}

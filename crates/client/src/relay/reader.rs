//! [`PartitionReader`]: reads one partition from its leader.
//!
//! Responsible for finding the leader, and for the progress of a read. Not responsible for retries and time limits, which
//! differ between its users. The isolation level and the size limits are those of the [`BatchFetcher`].

use std::collections::BTreeMap;

use futures_util::future::join_all;

use super::{BatchFetcher, Context as _, Endpoint, Failure, FetchOutcome, FetchPosition};
use crate::{
    ClientError, ClusterMetadata, ErrorCode, Isolation, LeaderEpoch, OffsetSpec, PartitionBatches,
    TopicPartition, Uuid,
};

/// Each fetch has the topic id and the leader epoch of one metadata response, so it fails if either has changed since.
/// The cause of each failure is a [`ClientError`].
#[derive(Clone, Copy, Debug)]
pub struct PartitionReader<'a> {
    fetcher: &'a BatchFetcher,
    metadata: &'a ClusterMetadata,
    /// The partition that is read.
    pub partition: &'a TopicPartition,
    leader: i32,
}

impl<'a> PartitionReader<'a> {
    /// Fails with `LEADER_NOT_AVAILABLE` if `metadata` has no leader, or a topic with another id than `topic_id`.
    pub fn new(
        fetcher: &'a BatchFetcher,
        metadata: &'a ClusterMetadata,
        partition: &'a TopicPartition,
        topic_id: Option<Uuid>,
    ) -> Result<Self, Failure> {
        let found_id = metadata.topics.get(&partition.topic).map(|it| it.id);
        let known = metadata.partition(&partition.topic, partition.partition.0);
        let leader = known.map_or(-1, |it| it.leader);
        if leader < 0 || topic_id.is_some() && topic_id != found_id {
            return Err(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE)).at(fetcher.endpoint());
        }
        Ok(Self {
            fetcher,
            metadata,
            partition,
            leader,
        })
    }

    /// An offset of the log, regardless of open transactions. Unlike a fetch, a request for the end is refused by a new
    /// leader whose high watermark lags.
    pub async fn offset(self, spec: OffsetSpec) -> Result<Option<i64>, Failure> {
        let (wanted, isolation) = ([self.partition], Isolation::ReadUncommitted);
        let offsets = self.fetcher.offsets(self.leader, &wanted, spec, isolation);
        Ok(offsets
            .await
            .map_err(|it| self.failure(it))?
            .remove(self.partition))
    }

    /// Fetches once. With `last_epoch`, the epoch of the record before `offset`, the leader reports a truncation.
    pub async fn fetch(
        self,
        offset: i64,
        last_epoch: Option<LeaderEpoch>,
        max_bytes: i32,
    ) -> Result<FetchOutcome, Failure> {
        let position = FetchPosition::new(self.partition.clone(), offset, last_epoch);
        let outcome = self.send(&[position], max_bytes).await?.pop();
        outcome.unwrap_or(Err(ClientError::Disconnected)).at(self)
    }

    /// The batches from `offset` on, and the offset after them. `offset` must be below the end of the log, so a response
    /// without progress fails with `OFFSET_NOT_AVAILABLE`.
    pub async fn read(self, offset: i64) -> Result<(PartitionBatches, i64), Failure> {
        let batches = self.fetch(offset, None, i32::MAX).await?.batches;
        let next = batches.as_ref().and_then(PartitionBatches::next_offset);
        let read = batches.zip(next.filter(|it| *it > offset));
        read.ok_or(ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE))
            .at(self)
    }

    /// Fetches for each reader from its offset, with one request to each leader. The readers must have the same fetcher
    /// and metadata. The results are in the order of `wanted`, and the outer error is that of a whole request.
    pub async fn fetch_each(
        wanted: &[(Self, i64)],
        max_bytes: i32,
    ) -> Vec<Result<Result<FetchOutcome, Failure>, Failure>> {
        let mut leaders = BTreeMap::new();
        for (index, &(reader, offset)) in wanted.iter().enumerate() {
            let empty = (reader, Vec::new(), Vec::new());
            let (_, indexes, positions) = leaders.entry(reader.leader).or_insert(empty);
            indexes.push(index);
            positions.push(FetchPosition::new(reader.partition.clone(), offset, None));
        }
        let requests = Vec::from_iter(leaders.values().map(|it| it.0.send(&it.2, max_bytes)));
        let responses = join_all(requests).await;
        let mut results = BTreeMap::new();
        for ((reader, indexes, _), response) in leaders.into_values().zip(responses) {
            let outcomes = match response {
                Ok(outcomes) => outcomes.into_iter().map(|it| Ok(it.at(reader))).collect(),
                Err(failure) => vec![Err(failure); indexes.len()],
            };
            results.extend(indexes.into_iter().zip(outcomes));
        }
        results.into_values().collect()
    }

    async fn send(
        self,
        wanted: &[FetchPosition],
        max_bytes: i32,
    ) -> Result<Vec<Result<FetchOutcome, ClientError>>, Failure> {
        let outcomes = (self.fetcher).fetch(self.metadata, self.leader, wanted, max_bytes);
        outcomes.await.map_err(|it| self.failure(it))
    }

    fn failure(self, error: ClientError) -> Failure {
        let text = self.fetcher.cluster.explain_at(self.leader, &error);
        Failure::of(error).at(self).reworded(text)
    }
}

impl From<PartitionReader<'_>> for Endpoint {
    fn from(reader: PartitionReader<'_>) -> Self {
        let bootstrap = &reader.fetcher.cluster.config().bootstrap;
        Self::Broker(bootstrap.clone(), reader.leader)
    }
}

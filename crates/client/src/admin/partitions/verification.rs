//! Compares the record batches that the replicas of partitions have.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures_util::future::join_all;
use ottla_protocol::ApiKey;
use ottla_protocol::messages::{FetchRequest, FetchResponse, fetch_request::FetchPartition};
use ottla_records::any_batches;
use ottla_types::{ErrorCode, TopicPartition, Uuid};
use tokio::time::sleep;

use crate::{
    Admin, ClientError, Isolation, Reply, admin::OffsetQuery, coordinator::millis,
    record_requests::add_fetch,
};

/// The replica id with which a client may fetch from followers.
const DEBUGGING_CONSUMER: i32 = -2;

/// Reads partitions from all their replicas, and compares the offsets and checksums of the batches
/// below the high watermark.
#[derive(Debug)]
pub struct ReplicaVerifier {
    admin: Admin,
    partitions: BTreeMap<TopicPartition, Followed>,
    fetch_size: i32,
    max_wait: Duration,
}

#[derive(Debug)]
struct Followed {
    topic_id: Uuid,
    replicas: Vec<i32>,
    /// The first offset that has not been compared.
    offset: i64,
}

/// The findings of one fetch from each broker.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Round {
    /// The batches in which replicas differ.
    pub mismatches: Vec<Mismatch>,
    /// The partition whose comparison is furthest behind its highest high watermark.
    pub max_lag: Option<Lag>,
    /// The brokers that did not return some or all of their replicas, each with its first error.
    pub failures: BTreeMap<i32, ClientError>,
}

/// A batch that differs between two replicas. If the offsets differ, the comparison of the
/// partition cannot continue.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Mismatch {
    /// The partition.
    pub partition: TopicPartition,
    /// Node ids of the two brokers.
    pub brokers: [i32; 2],
    /// The last offset of each broker's batch.
    pub offsets: [i64; 2],
    /// The checksum of each broker's batch.
    pub checksums: [u32; 2],
}

/// How far the comparison of a partition is behind. It grows while one replica lags.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Lag {
    /// The partition.
    pub partition: TopicPartition,
    /// The first offset that has not been compared.
    pub offset: i64,
    /// Number of offsets from there to the highest high watermark of the replicas.
    pub lag: i64,
}

/// What one replica has returned.
#[derive(Debug, Default)]
struct Fetched {
    high_watermark: i64,
    /// Last offset and checksum of each batch below the high watermark.
    batches: Vec<(i64, u32)>,
}

impl ReplicaVerifier {
    /// Prepares to compare all partitions of `topics` from the offset `from` on. A partition
    /// without such an offset is compared from its end.
    ///
    /// # Errors
    /// If a topic cannot be described, and the first error of [`Admin::partition_offsets`].
    pub async fn start(
        admin: &Admin,
        topics: &[Arc<str>],
        from: OffsetQuery,
    ) -> Result<Self, ClientError> {
        let mut partitions = BTreeMap::new();
        for (name, topic) in admin.describe_partitions(topics).await?.topics {
            ClientError::check(topic.error, None)?;
            for partition in topic.partitions {
                let mut replicas = partition.replicas;
                replicas.sort_unstable();
                let followed = Followed {
                    topic_id: topic.id,
                    replicas,
                    offset: -1,
                };
                let key = TopicPartition::new(Arc::clone(&name), partition.index);
                partitions.insert(key, followed);
            }
        }
        for query in [from, OffsetQuery::Latest] {
            let unknown = partitions.iter().filter(|(_, it)| it.offset < 0);
            let queries: Vec<_> = unknown.map(|(key, _)| (key.clone(), query)).collect();
            let offsets = admin.partition_offsets(&queries, Isolation::ReadUncommitted);
            for (key, found) in offsets.await {
                if let (Some(found), Some(followed)) = (found?, partitions.get_mut(&key)) {
                    followed.offset = found.offset;
                }
            }
        }
        Ok(Self {
            admin: admin.clone(),
            partitions,
            fetch_size: 1 << 20,
            max_wait: Duration::from_secs(1),
        })
    }

    /// Sets the most bytes that a round fetches from each replica. The default is 1 MiB.
    #[must_use]
    pub const fn fetch_size(mut self, bytes: i32) -> Self {
        self.fetch_size = bytes;
        self
    }

    /// Sets how long a broker without new records waits for some. The default is one second.
    #[must_use]
    pub const fn max_wait(mut self, wait: Duration) -> Self {
        self.max_wait = wait;
        self
    }

    /// Number of partitions that are compared.
    #[must_use]
    pub fn partitions(&self) -> usize {
        self.partitions.len()
    }

    /// Fetches once from each broker, and compares the batches that all replicas have returned.
    ///
    /// # Errors
    /// [`ClientError::Timeout`] if a broker has failed and no other answers within the API timeout.
    pub async fn next_round(&mut self) -> Result<Round, ClientError> {
        let mut requests = Vec::new();
        for (broker, request) in self.requests() {
            requests.push(self.fetch(broker, request));
        }
        let replies = join_all(requests).await;
        let mut round = Round::default();
        let mut fetched = BTreeMap::new();
        for (broker, reply) in replies {
            let read = reply.and_then(|reply| self.read(broker, &reply, &mut fetched));
            if let Err(error) = read {
                round.failures.insert(broker, error);
            }
        }
        let mut is_stuck = false;
        for (partition, followed) in &mut self.partitions {
            let copy = |id: &i32| fetched.remove(&(partition.clone(), *id));
            let copies = followed.replicas.iter().map(copy);
            let copies: Vec<Fetched> = copies.map(Option::unwrap_or_default).collect();
            let before = followed.offset;
            followed.compare(partition, &copies, &mut round.mismatches);
            is_stuck |= followed.offset == before && copies.iter().any(|it| !it.batches.is_empty());
            let end = copies.iter().map(|copy| copy.high_watermark).max();
            let (offset, lag) = (followed.offset, end.unwrap_or(0) - followed.offset);
            if lag > round.max_lag.as_ref().map_or(-1, |max| max.lag) {
                let partition = partition.clone();
                round.max_lag = Some(Lag {
                    partition,
                    offset,
                    lag,
                });
            }
        }
        // Brokers answer at once in both cases.
        if is_stuck || !round.failures.is_empty() {
            sleep(self.admin.cluster().config().retry_backoff).await;
        }
        if !round.failures.is_empty() {
            // A broker may have come back at another address.
            self.admin.describe_partitions(&[]).await?;
        }
        Ok(round)
    }

    fn requests(&self) -> BTreeMap<i32, FetchRequest<'_>> {
        let mut requests = BTreeMap::new();
        for (partition, followed) in &self.partitions {
            for broker in &followed.replicas {
                let entry = FetchPartition {
                    partition: partition.partition.0,
                    fetch_offset: followed.offset,
                    partition_max_bytes: self.fetch_size,
                    ..FetchPartition::default()
                };
                let request = requests.entry(*broker).or_insert_with(|| FetchRequest {
                    max_wait_ms: millis(self.max_wait),
                    min_bytes: 1,
                    unknown_tags: ottla_protocol::broker::fetch_errors::request_tags(),
                    ..FetchRequest::default()
                });
                add_fetch(request, &partition.topic, followed.topic_id, entry);
            }
        }
        requests
    }

    async fn fetch(
        &self,
        broker: i32,
        mut request: FetchRequest<'_>,
    ) -> (i32, Result<Reply, ClientError>) {
        let cluster = self.admin.cluster();
        let reply = async {
            let connection = cluster.connect(broker).await?;
            if connection.version_of(ApiKey::FETCH)? >= 15 {
                request.replica_state.replica_id = DEBUGGING_CONSUMER;
            } else {
                request.replica_id = DEBUGGING_CONSUMER;
            }
            let limit = cluster.config().request_timeout + self.max_wait;
            connection.call_within(&request, limit).await
        };
        (broker, reply.await)
    }

    /// Adds the replicas in `reply` to `fetched`. The error is the first of any replica.
    fn read(
        &self,
        broker: i32,
        reply: &Reply,
        fetched: &mut BTreeMap<(TopicPartition, i32), Fetched>,
    ) -> Result<(), ClientError> {
        let response = reply.decode(FetchResponse::decode)?;
        let mut result = ClientError::check(response.error_code, None);
        let names = self.partitions.iter();
        let names: BTreeMap<_, _> = names.map(|(key, it)| (it.topic_id, &key.topic)).collect();
        for topic in &response.responses {
            let name = match names.get(&topic.topic_id) {
                Some(name) if topic.topic.is_empty() => Arc::clone(name),
                _ => Arc::from(topic.topic.as_ref()),
            };
            for data in &topic.partitions {
                let partition = TopicPartition::new(Arc::clone(&name), data.partition_index);
                // A follower has not learned the latest high watermark yet.
                let is_failed = !matches!(
                    data.error_code,
                    ErrorCode::NONE | ErrorCode::OFFSET_NOT_AVAILABLE
                );
                if is_failed && result.is_ok() {
                    let text = format!("{partition}: {}", ClientError::api(data.error_code));
                    result = ClientError::check(data.error_code, Some(&text));
                }
                let bytes = data.records.as_ref().and_then(|records| records.as_slice());
                // The last batch may be cut off.
                let batches = any_batches(bytes.unwrap_or_default()).map_while(Result::ok);
                let batches = batches.map(|it| (it.header().last_offset().0, it.header().crc()));
                let high_watermark = data.high_watermark;
                let copy = Fetched {
                    high_watermark,
                    batches: batches.take_while(|it| it.0 < high_watermark).collect(),
                };
                fetched.insert((partition, broker), copy);
            }
        }
        result
    }
}

impl Followed {
    /// Moves past the batches that all replicas have returned with the same offsets.
    fn compare(
        &mut self,
        partition: &TopicPartition,
        copies: &[Fetched],
        found: &mut Vec<Mismatch>,
    ) {
        let common = copies.iter().map(|copy| copy.batches.len()).min();
        for index in 0..common.unwrap_or(0) {
            let first = copies[0].batches[index];
            for (broker, copy) in self.replicas.iter().zip(copies) {
                let batch = copy.batches[index];
                if batch != first {
                    found.push(Mismatch {
                        partition: partition.clone(),
                        brokers: [self.replicas[0], *broker],
                        offsets: [first.0, batch.0],
                        checksums: [first.1, batch.1],
                    });
                }
                if batch.0 != first.0 {
                    return;
                }
            }
            self.offset = first.0 + 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The offsets and checksums of a mismatch.
    type Found = ([i64; 2], [u32; 2]);

    /// The next offset, and the mismatches.
    fn compare(copies: [&[(i64, u32)]; 2]) -> (i64, Vec<Found>) {
        let mut followed = Followed {
            topic_id: Uuid::ZERO,
            replicas: vec![1, 2],
            offset: 0,
        };
        let copies = copies.map(|batches| Fetched {
            high_watermark: 100,
            batches: batches.to_vec(),
        });
        let mut found = Vec::new();
        followed.compare(&TopicPartition::new("t", 0), &copies, &mut found);
        let found = found.iter().map(|it| (it.offsets, it.checksums));
        (followed.offset, found.collect())
    }

    /// Callers spawn the comparison, and its requests borrow from the verifier.
    const _: fn(&mut ReplicaVerifier) = |verifier| {
        let _round: Box<dyn Send> = Box::new(verifier.next_round());
    };

    #[test]
    fn the_comparison_waits_for_the_slowest_replica() {
        assert_eq!(compare([&[(4, 7), (9, 8)], &[(4, 7)]]), (5, vec![]));
        assert_eq!(compare([&[(4, 7)], &[]]), (0, vec![]));
    }

    #[test]
    fn it_continues_after_another_checksum_but_not_after_another_offset() {
        let found = compare([&[(4, 7), (9, 8), (12, 9)], &[(4, 6), (9, 8), (11, 9)]]);
        assert_eq!(found, (10, vec![([4, 4], [7, 6]), ([12, 11], [9, 9])]));
    }
}

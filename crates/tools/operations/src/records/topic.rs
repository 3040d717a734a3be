//! A topic on the brokers: its leaders, the bounds of its partitions, and Fetch requests.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures_util::future::{join, join_all};
use ottla_client::{
    Admin, ClientError, ErrorCode, Isolation, TopicMetadata, TopicPartition,
    admin::OffsetQuery,
    protocol::messages::{
        FetchResponse, fetch_request::FetchPartition, fetch_response::PartitionData,
    },
    relay::fetch_once,
};

use super::source::{Fetched, Source, Want};

/// The most bytes in the response of one broker, unless its first batch is larger.
const MAX_RESPONSE_BYTES: i32 = 4 << 20;
const RETRY_PAUSE: Duration = Duration::from_millis(250);

/// The offsets of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// The log start offset.
    pub start: i64,
    /// The last stable offset.
    pub stable: i64,
    /// The high watermark.
    pub end: i64,
}

impl Bounds {
    /// The bounds with these offsets.
    pub const fn new(start: i64, stable: i64, end: i64) -> Self {
        Self { start, stable, end }
    }
}

/// A topic, and the client through which it is read.
#[derive(Clone, Debug)]
pub struct Topic {
    admin: Admin,
    name: Arc<str>,
    metadata: TopicMetadata,
}

impl Topic {
    /// Looks the topic up, without creating it.
    pub async fn open(admin: &Admin, name: &str) -> Result<Self, ClientError> {
        let name: Arc<str> = name.into();
        let names = [Arc::clone(&name)];
        let metadata = admin
            .describe_partitions(&names)
            .await?
            .topics
            .remove(&name);
        let metadata = metadata.ok_or(ClientError::api(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))?;
        Self::described(admin, name, metadata)
    }

    /// A topic that has been looked up already. Fails with the error in `metadata`, if it has one.
    pub fn described(
        admin: &Admin,
        name: Arc<str>,
        metadata: TopicMetadata,
    ) -> Result<Self, ClientError> {
        ClientError::check(metadata.error, None)?;
        Ok(Self {
            admin: admin.clone(),
            name,
            metadata,
        })
    }

    /// The topic's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The client through which the topic is read.
    pub const fn admin(&self) -> &Admin {
        &self.admin
    }

    /// The partitions and their leaders, as last looked up.
    pub const fn metadata(&self) -> &TopicMetadata {
        &self.metadata
    }

    /// The number of partitions.
    pub const fn partition_count(&self) -> usize {
        self.metadata.partitions.len()
    }

    /// The leader of `partition`, and its epoch.
    pub fn leader(&self, partition: i32) -> Result<(i32, i32), ClientError> {
        let partitions = &self.metadata.partitions;
        let place = partitions.binary_search_by_key(&partition, |it| it.index);
        let known = place.map(|place| &partitions[place]);
        let known = known.map_err(|_| ClientError::api(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))?;
        if known.leader < 0 {
            let text = "Offline, without a leader.";
            let code = ErrorCode::LEADER_NOT_AVAILABLE;
            return Err(ClientError::api_with(code, Some(text)));
        }
        Ok((known.leader, known.leader_epoch))
    }

    /// The current offsets of each of `partitions`. Offline partitions fail at once.
    pub async fn bounds(&self, partitions: &[i32]) -> BTreeMap<i32, Result<Bounds, ClientError>> {
        let (starts, ends) = join(
            self.offsets(
                partitions,
                OffsetQuery::Earliest,
                Isolation::ReadUncommitted,
            ),
            self.offsets(partitions, OffsetQuery::Latest, Isolation::ReadUncommitted),
        )
        .await;
        // The stable offset is read last, so that it is below the end only if a transaction is open.
        let answering = Vec::from_iter(
            partitions
                .iter()
                .zip(&ends)
                .filter(|it| it.1.is_ok())
                .map(|it| *it.0),
        );
        let mut stables = self
            .offsets(&answering, OffsetQuery::Latest, Isolation::ReadCommitted)
            .await
            .into_iter();
        let stables = Vec::from_iter(
            ends.iter()
                .map(|end| end.clone().and_then(|_| stables.next().unwrap_or(Ok(None)))),
        );
        let known = |offset: Result<Option<i64>, ClientError>| {
            offset?.ok_or(ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE))
        };
        let bounds = |start, stable, end| {
            // The three offsets are from different moments.
            let start = known(start)?;
            let end = known(end)?.max(start);
            let stable = known(stable)?.clamp(start, end);
            Ok(Bounds { start, stable, end })
        };
        let offsets = starts.into_iter().zip(stables).zip(ends);
        let all = offsets.map(|((start, stable), end)| bounds(start, stable, end));
        partitions.iter().copied().zip(all).collect()
    }

    /// One offset for each of `partitions`, in the same order. Offline partitions fail at once.
    pub async fn offsets(
        &self,
        partitions: &[i32],
        query: OffsetQuery,
        isolation: Isolation,
    ) -> Vec<Result<Option<i64>, ClientError>> {
        let key = |partition: i32| TopicPartition::new(Arc::clone(&self.name), partition);
        let online = partitions.iter().filter(|it| self.leader(**it).is_ok());
        let queries: Vec<_> = online.map(|partition| (key(*partition), query)).collect();
        let mut found = self.admin.partition_offsets(&queries, isolation).await;
        let offsets = partitions.iter().map(|partition| {
            self.leader(*partition)?;
            let listed = found.remove(&key(*partition)).transpose()?.flatten();
            Ok(listed.map(|listed| listed.offset))
        });
        offsets.collect()
    }

    /// Sends one request for `wants`, which have the same leader and isolation level.
    async fn fetch_from(
        &self,
        (leader, is_stable): (i32, bool),
        wants: &[(Want, i32)],
    ) -> Result<BTreeMap<i32, Result<Fetched, ClientError>>, ClientError> {
        let partitions = wants.iter().map(|(want, epoch)| FetchPartition {
            partition: want.partition,
            current_leader_epoch: *epoch,
            fetch_offset: want.offset,
            partition_max_bytes: want.max_bytes,
            ..FetchPartition::default()
        });
        let partitions = partitions.collect();
        let isolation = match is_stable {
            true => Isolation::ReadCommitted,
            false => Isolation::ReadUncommitted,
        };
        let connection = self.admin.cluster().node(leader).await?;
        let (name, id) = (self.name(), self.metadata.id);
        let reply = fetch_once(
            &connection,
            name,
            id,
            partitions,
            isolation,
            MAX_RESPONSE_BYTES,
        )
        .await?;
        let response = reply.decode(FetchResponse::decode)?;
        ClientError::check(response.error_code, None)?;
        let partitions = || response.responses.iter().flat_map(|it| &it.partitions);
        // A broker returns at least one batch if any partition has one, unless it throttles.
        let has_nothing =
            response.throttle_time_ms == 0 && partitions().all(|data| batches(data).is_empty());
        let fetched = partitions().map(|data| {
            let result = ClientError::check(data.error_code, None).map(|()| match has_nothing {
                true if is_stable => Fetched::GapUntil(data.last_stable_offset),
                true => Fetched::GapUntil(data.high_watermark),
                false => {
                    let aborted = data.aborted_transactions.iter().flatten();
                    let mut aborted: Vec<_> = aborted
                        .map(|it| (it.first_offset, it.producer_id))
                        .collect();
                    aborted.sort_unstable();
                    let bytes = batches(data).to_vec();
                    Fetched::Batches { bytes, aborted }
                }
            });
            (data.partition_index, result)
        });
        Ok(fetched.collect())
    }

    /// Replaces the gaps that begin before the local start with retriable errors. An empty response there means that the
    /// broker still waits for its object store.
    async fn explain_gaps(&self, wants: &[Want], results: &mut [Result<Fetched, ClientError>]) {
        let mut gaps: Vec<_> = wants.iter().zip(results).collect();
        gaps.retain(
            |(want, result)| matches!(result, Ok(Fetched::GapUntil(end)) if *end > want.offset),
        );
        let partitions: Vec<_> = gaps.iter().map(|(want, _)| want.partition).collect();
        let starts = self.offsets(
            &partitions,
            OffsetQuery::EarliestLocal,
            Isolation::default(),
        );
        for ((want, result), start) in gaps.into_iter().zip(starts.await) {
            match start {
                Ok(Some(start)) if start > want.offset => {
                    let text = format!(
                        "Offset {} is in the object store, which does not answer in time.",
                        want.offset
                    );
                    *result = Err(ClientError::api_with(
                        ErrorCode::REQUEST_TIMED_OUT,
                        Some(&text),
                    ));
                }
                // A broker that does not know the query has no tiered storage.
                Err(error) if error.code() != Some(ErrorCode::UNSUPPORTED_VERSION) => {
                    *result = Err(error)
                }
                Ok(_) | Err(_) => {}
            }
        }
    }

    /// Replaces the errors of partitions whose log start has passed the requested offset.
    async fn explain_deletions(
        &self,
        wants: &[Want],
        results: &mut [Result<Fetched, ClientError>],
    ) {
        let mut failed: Vec<_> = wants.iter().zip(results).collect();
        failed.retain(|(_, result)| {
            matches!(result, Err(error) if error.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE))
        });
        let partitions: Vec<_> = failed.iter().map(|(want, _)| want.partition).collect();
        let starts = self.offsets(&partitions, OffsetQuery::Earliest, Isolation::default());
        for ((want, result), start) in failed.into_iter().zip(starts.await) {
            if let Ok(Some(start)) = start
                && start > want.offset
            {
                *result = Ok(Fetched::DeletedUntil(start));
            }
        }
    }
}

fn batches<'a>(data: &'a PartitionData<'_>) -> &'a [u8] {
    let records = data.records.as_ref();
    records.and_then(|it| it.as_slice()).unwrap_or_default()
}

impl Source for Topic {
    async fn fetch(&mut self, wants: &[Want]) -> Vec<Result<Fetched, ClientError>> {
        let mut requests: BTreeMap<(i32, bool), Vec<(Want, i32)>> = BTreeMap::new();
        for want in wants {
            if let Ok((leader, epoch)) = self.leader(want.partition) {
                let request = requests.entry((leader, want.is_stable)).or_default();
                request.push((*want, epoch));
            }
        }
        let mut calls = Vec::new();
        for (target, wants) in &requests {
            calls.push(self.fetch_from(*target, wants));
        }
        let responses = join_all(calls).await;
        let mut responses: BTreeMap<_, _> = requests.keys().copied().zip(responses).collect();
        let mut results = Vec::new();
        for want in wants {
            let leader = self.leader(want.partition);
            results.push(leader.and_then(|(leader, _)| {
                let response = responses.get_mut(&(leader, want.is_stable));
                let response = response.map(|it| it.as_mut().map_err(|error| error.clone()));
                let result = response
                    .transpose()?
                    .and_then(|it| it.remove(&want.partition));
                // A throttled response leaves the partitions out.
                result.unwrap_or(Ok(Fetched::GapUntil(want.offset)))
            }));
        }
        self.explain_gaps(wants, &mut results).await;
        self.explain_deletions(wants, &mut results).await;
        results
    }

    async fn recover(&mut self) -> Result<(), ClientError> {
        tokio::time::sleep(RETRY_PAUSE).await;
        let topic = Self::open(&self.admin, &self.name).await?;
        if topic.metadata.id != self.metadata.id {
            let text = "The topic was deleted and created again during the read.";
            let code = ErrorCode::INCONSISTENT_TOPIC_ID;
            return Err(ClientError::api_with(code, Some(text)));
        }
        *self = topic;
        Ok(())
    }
}

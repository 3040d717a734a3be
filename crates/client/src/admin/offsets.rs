//! Lookup of offsets in partitions.

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::{
    ApiKey,
    messages::{
        ListOffsetsRequest, ListOffsetsResponse,
        list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
    },
};
use ottla_types::{ErrorCode, TopicPartition};

use super::{
    Admin,
    partitions::{
        PartitionResults,
        leaders::{Answers, LeaderCall},
        requests::by_topic,
    },
};
use crate::{ClientError, Connection, Isolation, cluster::Topics, consumer::offsets::list_offsets};

/// An offset to look up in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OffsetSpec {
    /// The offset of the first record that still exists.
    Earliest,
    /// The offset that the next record will have. With [`Isolation::ReadCommitted`] it is that of
    /// the first record of an open transaction, if there is one.
    Latest,
    /// The offset of the first record whose timestamp is this or later, in ms since the Unix epoch.
    Timestamp(i64),
}

impl OffsetSpec {
    pub(crate) const fn wire(self) -> i64 {
        match self {
            Self::Latest => -1,
            Self::Earliest => -2,
            Self::Timestamp(timestamp) => timestamp,
        }
    }
}

/// An offset to look up with [`Admin::partition_offsets`]: those of [`OffsetSpec`], and the kinds
/// that newer brokers know.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum OffsetQuery {
    /// See [`OffsetSpec::Earliest`].
    Earliest,
    /// See [`OffsetSpec::Latest`].
    Latest,
    /// See [`OffsetSpec::Timestamp`].
    Timestamp(i64),
    /// The offset of the record with the largest timestamp (Kafka 3.0).
    MaxTimestamp,
    /// The first offset on the leader's own disk, as opposed to tiered storage (Kafka 3.5).
    EarliestLocal,
    /// The last offset in tiered storage (Kafka 3.9).
    LatestTiered,
    /// The first offset that is not in tiered storage yet (Kafka 4.2).
    EarliestPendingUpload,
}

impl OffsetQuery {
    const fn wire(self) -> i64 {
        match self {
            Self::Timestamp(timestamp) => timestamp,
            Self::Latest => -1,
            Self::Earliest => -2,
            Self::MaxTimestamp => -3,
            Self::EarliestLocal => -4,
            Self::LatestTiered => -5,
            Self::EarliestPendingUpload => -6,
        }
    }

    /// The first version of ListOffsets that knows the query. Older brokers would take its number
    /// for a timestamp.
    const fn first_version(self) -> i16 {
        match self.wire() {
            -3 => 7,
            -4 => 8,
            -5 => 9,
            -6 => 11,
            _ => 0,
        }
    }
}

impl From<OffsetSpec> for OffsetQuery {
    fn from(spec: OffsetSpec) -> Self {
        match spec {
            OffsetSpec::Earliest => Self::Earliest,
            OffsetSpec::Latest => Self::Latest,
            OffsetSpec::Timestamp(timestamp) => Self::Timestamp(timestamp),
        }
    }
}

/// An offset that [`Admin::partition_offsets`] has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListedOffset {
    /// The offset.
    pub offset: i64,
    /// Timestamp of the record at the offset, for queries by timestamp.
    pub timestamp: Option<i64>,
    /// Epoch of the leader that wrote the offset, if the broker reports it.
    pub leader_epoch: Option<i32>,
}

/// The call that looks up offsets.
pub const LIST_OFFSETS: LeaderCall = LeaderCall {
    name: "listOffsets",
    api: "LIST_OFFSETS",
    logger: "org.apache.kafka.clients.admin.internals.ListOffsetsHandler",
    waits_for_topics: false,
};

impl Admin {
    /// Looks up one offset in each partition, with one request per leader. The result of a
    /// partition is `Ok(None)` if it has no such offset: there may be no record with a timestamp
    /// that late. If a partition is given twice, its last query counts.
    ///
    /// The partitions of an unknown topic fail at once. A partition that has no leader, or whose
    /// index is beyond those of its topic, fails with [`ClientError::Timeout`] after the API timeout.
    ///
    /// ```no_run
    /// # async fn example(admin: ottla_client::Admin) -> Result<(), ottla_client::ClientError> {
    /// use ottla_client::{Isolation, TopicPartition, admin::OffsetQuery};
    ///
    /// let queries = [(TopicPartition::new("orders", 0), OffsetQuery::Latest)];
    /// for (partition, end) in admin.partition_offsets(&queries, Isolation::ReadCommitted).await {
    ///     println!("{partition}: {:?}", end?.map(|end| end.offset));
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub async fn partition_offsets(
        &self,
        queries: &[(TopicPartition, OffsetQuery)],
        isolation: Isolation,
    ) -> PartitionResults<Option<ListedOffset>> {
        let timeout_ms = self.timeout_ms();
        let partitions = queries.iter().cloned().collect();
        self.ask_partition_leaders(LIST_OFFSETS, partitions, move |leader, batch| {
            look_up(leader, batch, isolation, timeout_ms)
        })
        .await
    }

    /// Looks up an offset in each of `partitions`. A partition that has no such offset is missing
    /// from the result: there may be no record with a timestamp that late.
    ///
    /// # Errors
    /// [`ClientError::Api`] if a partition does not exist or has no leader; otherwise as
    /// [`Admin::brokers`].
    pub async fn list_offsets(
        &self,
        partitions: &[TopicPartition],
        spec: OffsetSpec,
        isolation: Isolation,
    ) -> Result<BTreeMap<TopicPartition, i64>, ClientError> {
        let retries = self.retries();
        let mut topics: Vec<Arc<str>> = partitions
            .iter()
            .map(|partition| Arc::clone(&partition.topic))
            .collect();
        topics.dedup();
        let attempt = async || {
            let cluster = self.cluster();
            cluster
                .refresh(Topics::Named(&topics), false, retries.deadline)
                .await?;
            list_offsets(cluster, partitions, spec, isolation).await
        };
        retries.run(ClientError::is_retriable, attempt).await
    }
}

async fn look_up(
    leader: Arc<Connection>,
    mut batch: Vec<(TopicPartition, OffsetQuery)>,
    isolation: Isolation,
    timeout_ms: i32,
) -> Result<Answers<Option<ListedOffset>>, ClientError> {
    let version = leader.version_of(ApiKey::LIST_OFFSETS)?;
    let mut answers = Answers::new();
    for (partition, query) in batch.extract_if(.., |entry| entry.1.first_version() > version) {
        let text = format!(
            "The offset {query:?} needs version {} of LIST_OFFSETS, but the leader supports only {version}.",
            query.first_version()
        );
        let error = ClientError::api_with(ErrorCode::UNSUPPORTED_VERSION, Some(&text));
        answers.push((partition, Err(error)));
    }
    let reply = leader.call(&request(&batch, isolation, timeout_ms)).await?;
    for topic in reply.decode(ListOffsetsResponse::decode)?.topics {
        let name: Arc<str> = Arc::from(topic.name.as_ref());
        for answer in topic.partitions {
            let found = (answer.offset >= 0).then(|| ListedOffset {
                offset: answer.offset,
                timestamp: (answer.timestamp >= 0).then_some(answer.timestamp),
                leader_epoch: (answer.leader_epoch >= 0).then_some(answer.leader_epoch),
            });
            let partition = TopicPartition::new(Arc::clone(&name), answer.partition_index);
            let result = ClientError::check(answer.error_code, None);
            answers.push((partition, result.map(|()| found)));
        }
    }
    Ok(answers)
}

/// A ListOffsets request for the partitions of one leader.
pub fn request(
    batch: &[(TopicPartition, OffsetQuery)],
    isolation: Isolation,
    timeout_ms: i32,
) -> ListOffsetsRequest<'_> {
    let entries = batch.iter().map(|(partition, query)| {
        let entry = ListOffsetsPartition {
            partition_index: partition.partition.0,
            timestamp: query.wire(),
            ..ListOffsetsPartition::default()
        };
        (partition, entry)
    });
    let topics = by_topic(entries).map(|(name, partitions)| ListOffsetsTopic {
        name: name.into(),
        partitions,
        ..ListOffsetsTopic::default()
    });
    ListOffsetsRequest {
        replica_id: -1,
        isolation_level: isolation.wire(),
        topics: topics.collect(),
        timeout_ms,
        ..ListOffsetsRequest::default()
    }
}

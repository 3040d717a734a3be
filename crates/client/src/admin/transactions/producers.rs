//! The producers of a partition, and abort markers for their transactions.

use std::{collections::BTreeMap, fmt, sync::Arc};

use ottla_protocol::messages::{
    DescribeProducersRequest, DescribeProducersResponse, WriteTxnMarkersRequest,
    WriteTxnMarkersResponse,
    describe_producers_request::TopicRequest,
    describe_producers_response::PartitionResponse,
    write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic},
};
use ottla_types::{ErrorCode, TopicPartition, system_topics::FIRST_RESTORED_PRODUCER};
use ottla_wire::UnknownTags;

use crate::{
    Admin, ClientError, Connection,
    admin::partitions::{
        PartitionResults,
        leaders::{Answers, LeaderCall},
        requests::by_topic,
    },
};

const ABORT_LOGGER: &str = "org.apache.kafka.clients.admin.internals.AbortTransactionHandler";

const DESCRIBE: LeaderCall = LeaderCall {
    name: "describeProducers",
    api: "DESCRIBE_PRODUCERS",
    logger: "org.apache.kafka.clients.admin.internals.DescribeProducersHandler",
    waits_for_topics: true,
};
const ABORT: LeaderCall = LeaderCall {
    name: "abortTransaction",
    api: "WRITE_TXN_MARKERS",
    logger: ABORT_LOGGER,
    waits_for_topics: true,
};

/// A partition's state of an idempotent or transactional producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerState {
    /// The producer id.
    pub producer_id: i64,
    /// The producer epoch.
    pub producer_epoch: i16,
    /// The sequence number of the last record; -1 if there is none in this epoch.
    pub last_sequence: i32,
    /// The timestamp of the last record or marker, in ms since the Unix epoch.
    pub last_timestamp_ms: i64,
    /// The epoch of the coordinator that wrote the last marker.
    pub coordinator_epoch: Option<i32>,
    /// The first offset of the open transaction.
    pub transaction_start_offset: Option<i64>,
}

/// A transaction to abort in one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct AbortSpec {
    /// The partition.
    pub partition: TopicPartition,
    /// The producer id.
    pub producer_id: i64,
    /// The producer epoch.
    pub producer_epoch: i16,
    /// The coordinator epoch for the marker. The leader refuses one below that of the producer's last marker.
    pub coordinator_epoch: i32,
}

impl AbortSpec {
    /// The transaction of a producer. A negative `coordinator_epoch` means that it has no marker yet.
    #[must_use]
    pub fn new(
        partition: TopicPartition,
        producer_id: i64,
        producer_epoch: i16,
        coordinator_epoch: i32,
    ) -> Self {
        Self {
            partition,
            producer_id,
            producer_epoch,
            coordinator_epoch: coordinator_epoch.max(0),
        }
    }

    /// The open transaction of `producer` in `partition`.
    #[must_use]
    pub fn of(partition: TopicPartition, producer: &ProducerState) -> Self {
        let coordinator_epoch = producer.coordinator_epoch.unwrap_or(0);
        Self::new(
            partition,
            producer.producer_id,
            producer.producer_epoch,
            coordinator_epoch,
        )
    }
}

impl fmt::Display for AbortSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "AbortTransactionSpec(topicPartition={}, producerId={}, producerEpoch={}, coordinatorEpoch={})",
            self.partition, self.producer_id, self.producer_epoch, self.coordinator_epoch
        )
    }
}

impl Admin {
    /// The active producers of `partitions`, as their leaders know them, or else their replicas on `broker`.
    ///
    /// A partition that does not exist is waited for until the API timeout has passed.
    pub async fn describe_producers(
        &self,
        partitions: &[TopicPartition],
        broker: Option<i32>,
    ) -> PartitionResults<Vec<ProducerState>> {
        let pending: BTreeMap<_, _> = partitions.iter().map(|it| (it.clone(), ())).collect();
        let Some(broker) = broker.filter(|_| !pending.is_empty()) else {
            let ask = |connection, batch| producers(connection, batch, None);
            return self.ask_partition_leaders(DESCRIBE, pending, ask).await;
        };
        let batch: &Vec<_> = &pending.into_iter().collect();
        let call = "describeProducers(api=DESCRIBE_PRODUCERS)";
        let answers = self.ask_one_broker(broker, call, |connection| async move {
            let answers = producers(connection, batch.clone(), Some(broker)).await?;
            let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
            let mut errors = answers.iter().filter_map(|(_, it)| it.as_ref().err());
            if errors.any(|error| error.code() == Some(unknown)) {
                return Err(ClientError::api(unknown));
            }
            Ok(answers)
        });
        let (mut results, error) = match answers.await {
            Ok(answers) => (answers.into_iter().collect(), left_out()),
            Err(error) => (PartitionResults::new(), error),
        };
        for partition in partitions {
            let entry = results.entry(partition.clone());
            entry.or_insert_with(|| Err(error.clone()));
        }
        results
    }

    /// The active producers of one partition. See [`describe_producers`](Self::describe_producers).
    ///
    /// # Errors
    /// [`ClientError::Api`] if `broker` has no replica of the partition; otherwise as [`Admin::brokers`].
    pub async fn producers_of(
        &self,
        partition: &TopicPartition,
        broker: Option<i32>,
    ) -> Result<Vec<ProducerState>, ClientError> {
        let partitions = std::slice::from_ref(partition);
        let mut results = self.describe_producers(partitions, broker).await;
        results.remove(partition).unwrap_or_else(|| Err(left_out()))
    }

    /// Writes an abort marker to a partition, without the coordinator. This is for hanging transactions only:
    /// a transaction that its coordinator still knows could be committed in its other partitions.
    ///
    /// # Errors
    /// [`ClientError::Api`] if one of the epochs is outdated; otherwise as [`Admin::brokers`].
    pub async fn abort_transaction(&self, spec: &AbortSpec) -> Result<(), ClientError> {
        self.end_transaction(spec, false, &UnknownTags::default())
            .await
    }

    /// Writes a marker to a partition, in a request with these tagged fields.
    pub(super) async fn end_transaction(
        &self,
        spec: &AbortSpec,
        commits: bool,
        tags: &UnknownTags<'_>,
    ) -> Result<(), ClientError> {
        let pending = BTreeMap::from([(spec.partition.clone(), ())]);
        let results = self.ask_partition_leaders(ABORT, pending, |connection, _| async move {
            let code = write_marker(&connection, spec, commits, tags).await?;
            if code.is_retriable() {
                return Err(ClientError::api(code));
            }
            // A refusal counts as an answer, because it has a log line of its own.
            Ok(vec![(spec.partition.clone(), Ok(self.aborted(spec, code)))])
        });
        results.await.into_values().try_for_each(|answer| answer?)
    }

    /// The result of an abort marker, with the log line and message of Apache's client.
    fn aborted(&self, spec: &AbortSpec, code: ErrorCode) -> Result<(), ClientError> {
        let (logged, reason) = match code {
            ErrorCode::NONE => return Ok(()),
            ErrorCode::CLUSTER_AUTHORIZATION_FAILED => (
                "cluster authorization".to_owned(),
                "due to cluster authorization error".to_owned(),
            ),
            ErrorCode::INVALID_PRODUCER_EPOCH => (
                "due to an invalid producer epoch".to_owned(),
                "due an invalid producer epoch".to_owned(),
            ),
            ErrorCode::TRANSACTION_COORDINATOR_FENCED => (
                "because the coordinator epoch is fenced".to_owned(),
                format!(
                    "since the provided coordinator epoch {} has been fenced by the active coordinator",
                    spec.coordinator_epoch
                ),
            ),
            ErrorCode::POLICY_VIOLATION if spec.producer_id >= FIRST_RESTORED_PRODUCER => (
                "because the topic is a copy".to_owned(),
                "since the topic is a copy of another cluster's topic. The transaction ends when it ends there, or with \
                 `ottla cluster-links --stop`."
                    .to_owned(),
            ),
            _ => (
                format!("due to an unexpected error {}", code.name()),
                format!("due to unexpected error: {}", ClientError::api(code)),
            ),
        };
        let text = format!("WriteTxnMarkers request for abort spec {spec} failed {logged}");
        self.cluster().config().error(ABORT_LOGGER, text);
        let text = format!("WriteTxnMarkers request with {spec} failed {reason}");
        Err(ClientError::api_with(code, Some(&text)))
    }
}

async fn write_marker(
    connection: &Connection,
    spec: &AbortSpec,
    commits: bool,
    tags: &UnknownTags<'_>,
) -> Result<ErrorCode, ClientError> {
    let request = WriteTxnMarkersRequest {
        markers: vec![WritableTxnMarker {
            producer_id: spec.producer_id,
            producer_epoch: spec.producer_epoch,
            transaction_result: commits,
            coordinator_epoch: spec.coordinator_epoch,
            topics: vec![WritableTxnMarkerTopic {
                name: spec.partition.topic.as_ref().into(),
                partition_indexes: vec![spec.partition.partition.0],
                ..WritableTxnMarkerTopic::default()
            }],
            ..WritableTxnMarker::default()
        }],
        unknown_tags: tags.clone(),
    };
    let reply = connection.call(&request).await?;
    let response = reply.decode(WriteTxnMarkersResponse::decode)?;
    let topics = response.markers.iter().flat_map(|marker| &marker.topics);
    let partition = topics.flat_map(|topic| &topic.partitions).next();
    partition.map(|it| it.error_code).ok_or_else(left_out)
}

/// One DescribeProducers request. `broker` is set if the caller chose the broker.
pub async fn producers(
    connection: Arc<Connection>,
    batch: Vec<(TopicPartition, ())>,
    broker: Option<i32>,
) -> Result<Answers<Vec<ProducerState>>, ClientError> {
    let topics = by_topic(batch.iter().map(|(it, ())| (it, it.partition.0)));
    let topics = topics.map(|(name, partition_indexes)| TopicRequest {
        name: name.into(),
        partition_indexes,
        ..TopicRequest::default()
    });
    let request = DescribeProducersRequest {
        topics: topics.collect(),
        ..DescribeProducersRequest::default()
    };
    let reply = connection.call(&request).await?;
    let response = reply.decode(DescribeProducersResponse::decode)?;
    let mut answers = Answers::new();
    for topic in &response.topics {
        let name: Arc<str> = topic.name.as_ref().into();
        for answer in &topic.partitions {
            let partition = TopicPartition::new(Arc::clone(&name), answer.partition_index);
            let result = states(&partition, answer, broker);
            answers.push((partition, result));
        }
    }
    Ok(answers)
}

fn states(
    partition: &TopicPartition,
    answer: &PartitionResponse<'_>,
    broker: Option<i32>,
) -> Result<Vec<ProducerState>, ClientError> {
    let code = answer.error_code;
    if code.is_none() {
        let states = answer.active_producers.iter().map(|it| ProducerState {
            producer_id: it.producer_id,
            producer_epoch: it.producer_epoch.try_into().unwrap_or(i16::MAX),
            last_sequence: it.last_sequence,
            last_timestamp_ms: it.last_timestamp,
            coordinator_epoch: Some(it.coordinator_epoch).filter(|epoch| *epoch >= 0),
            transaction_start_offset: Some(it.current_txn_start_offset).filter(|at| *at >= 0),
        });
        return Ok(states.collect());
    }
    let failed = format!("Failed to describe active producers for partition {partition}");
    let text = match (code, broker) {
        (ErrorCode::NOT_LEADER_OR_FOLLOWER, Some(broker)) => {
            format!("{failed} on brokerId {broker}")
        }
        (ErrorCode::TOPIC_AUTHORIZATION_FAILED, _) => format!(
            "{failed} due to authorization failure on topic `{}`",
            partition.topic
        ),
        (ErrorCode::INVALID_TOPIC_EXCEPTION, _) => format!(
            "Failed to fetch metadata for partition {partition} due to invalid topic error: {}",
            ClientError::api_with(code, answer.error_message.as_deref())
        ),
        _ => format!("{failed} due to unexpected error"),
    };
    Err(ClientError::api_with(code, Some(&text)))
}

fn left_out() -> ClientError {
    let text = "The response has no result for the partition.";
    ClientError::api_with(ErrorCode::UNKNOWN_SERVER_ERROR, Some(text))
}

//! The probe: a write, a read, an offset commit and a transaction through each running broker.
//!
//! Each broker is tested as the leader of a partition of [`TOPIC`], and as the coordinator of a group and of a transactional
//! id, if it has any coordinators. A step is repeated until its deadline, so a failover or a second probe does not fail it.

mod topic;

use std::{collections::BTreeMap, time::Duration};

use futures_util::future::{join, join_all};
use ottla_client::{
    Admin, ClientError, Connector, Isolation, PartitionMetadata, ProduceRecord, Producer,
    ProducerConfig, TransactionConfig,
    admin::groups::CommittedOffset,
    internal::{Coordinator, clock, fetch_partition},
    relay::produce_once,
};
use ottla_protocol::hash::coordinator_partition;
use ottla_records::{BatchBuilder, Decompressor, RecordDraft, any_batches};
use ottla_types::{
    ErrorCode, TopicPartition, Uuid, WallMs,
    system_topics::{OFFSETS_TOPIC, PROBE_TOPIC, TRANSACTION_TOPIC},
};
use tokio::time::{Instant, sleep, timeout_at};

use super::observations::Observations;

/// The probe's topic, and the prefix of its groups and transactional ids.
const TOPIC: &str = PROBE_TOPIC;
/// The shortest time limit of a step. The first probe of a cluster may have to wait for the internal topics.
const MIN_LIMIT: Duration = Duration::from_secs(10);
const FETCH_BYTES: i32 = 1 << 16;
/// The most ids that are tried in search of one that a given broker coordinates.
const MAX_IDS: u32 = 100_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Prepare,
    Write,
    Read,
    Commit,
    Transaction,
}

impl Step {
    /// The words between "cannot" and a broker.
    pub(super) const fn action(self) -> &'static str {
        match self {
            Self::Prepare => "get a partition of its topic on",
            Self::Write => "write to",
            Self::Read => "read from",
            Self::Commit => "commit an offset on",
            Self::Transaction => "commit a transaction on",
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Outcome {
    pub(super) broker: i32,
    pub(super) step: Step,
    pub(super) result: Result<(), ClientError>,
}

/// Probes the brokers at the same time. The outcomes of a broker are adjacent.
pub(super) async fn run(
    connector: &Connector,
    seen: &Observations,
    limit: Duration,
) -> Vec<Outcome> {
    let (limit, mut connector) = (limit.max(MIN_LIMIT), connector.clone());
    // Calls end before their step does, so that their own error is reported.
    (
        connector.config.api_timeout,
        connector.config.request_timeout,
    ) = (limit / 2, limit / 2);
    let running = seen.brokers.iter().filter(|(id, _)| seen.is_running(**id));
    connector.config.bootstrap = running
        .map(|(_, it)| (it.node.host.clone(), it.node.port.try_into().unwrap_or(0)))
        .collect();
    if connector.config.bootstrap.is_empty() {
        return Vec::new();
    }
    let prepared = topic::prepare(&Admin::new(connector.clone()), seen, limit).await;
    let probes = prepared.into_iter().map(|(broker, prepared)| {
        let probe = Probe {
            admin: Admin::new(connector.clone()),
            broker,
            limit,
        };
        async move {
            let steps = match prepared {
                Ok(()) => probe.run().await,
                error => vec![(Step::Prepare, error)],
            };
            Vec::from_iter(steps.into_iter().map(|(step, result)| Outcome {
                broker,
                step,
                result,
            }))
        }
    });
    join_all(probes).await.concat()
}

/// Repeats `attempt` until it succeeds, is refused for good, or `limit` has passed.
async fn repeat<T, F>(limit: Duration, attempt: impl Fn() -> F) -> Result<T, ClientError>
where
    F: Future<Output = Result<T, ClientError>>,
{
    let deadline = Instant::now() + limit;
    let (mut last, mut pause_ms) = (ClientError::Timeout("The request timed out.".into()), 50);
    while let Ok(result) = timeout_at(deadline, attempt()).await {
        last = match result {
            Err(error) if error.is_transient() || is_collision(&error) => error,
            result => return result,
        };
        // Random pauses let one of several probes finish.
        sleep(Duration::from_millis(clock::random() % pause_ms)).await;
        pause_ms = (pause_ms * 2).min(1000);
        if Instant::now() >= deadline {
            break;
        }
    }
    Err(last)
}

/// Whether another probe may have caused `error`.
const fn is_collision(error: &ClientError) -> bool {
    matches!(
        error.code(),
        Some(
            ErrorCode::PRODUCER_FENCED
                | ErrorCode::INVALID_PRODUCER_EPOCH
                | ErrorCode::INVALID_TXN_STATE
                | ErrorCode::TRANSACTION_ABORTABLE
                | ErrorCode::GROUP_ID_NOT_FOUND
        )
    )
}

fn not_yet(text: &str) -> ClientError {
    ClientError::Timeout(text.into())
}

async fn partitions_of(admin: &Admin, topic: &str) -> Result<Vec<PartitionMetadata>, ClientError> {
    let mut metadata = admin.describe_partitions(&[topic.into()]).await?;
    let topic = metadata
        .topics
        .remove(topic)
        .ok_or(ClientError::Disconnected)?;
    ClientError::check(topic.error, None)?;
    Ok(topic.partitions)
}

/// The probe of one broker.
struct Probe {
    admin: Admin,
    broker: i32,
    limit: Duration,
}

/// A record that a broker has acknowledged.
struct Written {
    partition: i32,
    offset: i64,
    value: String,
}

impl Probe {
    async fn run(&self) -> Vec<(Step, Result<(), ClientError>)> {
        if let Err(error) = repeat(self.limit, || self.write()).await {
            return vec![(Step::Write, Err(error))];
        }
        // Each attempt writes its own record, since another probe may have replaced the topic.
        let round_trip = || async {
            self.read(&self.write().await?, Isolation::ReadUncommitted)
                .await
        };
        let read = repeat(self.limit, round_trip).await;
        let (commit, transaction) = join(
            repeat(self.limit, || self.commit()),
            repeat(self.limit, || self.transact()),
        )
        .await;
        vec![
            (Step::Read, read),
            (Step::Commit, commit),
            (Step::Transaction, transaction),
        ]
    }

    /// The partition that the broker leads.
    async fn partition(&self) -> Result<i32, ClientError> {
        let all = partitions_of(&self.admin, TOPIC).await?;
        let led = all.iter().find(|it| it.leader == self.broker);
        led.map(|it| it.index)
            .ok_or_else(|| not_yet("The broker has lost the leadership of the probe's partition."))
    }

    async fn write(&self) -> Result<Written, ClientError> {
        let (partition, value) = (self.partition().await?, unique_value());
        let mut batch = BatchBuilder::new();
        batch.append(&RecordDraft::new(
            WallMs(clock::wall_ms()),
            Some(b"probe"),
            Some(value.as_bytes()),
        ));
        let batch = batch
            .build()
            .map_err(|error| ClientError::Records(error.to_string().into()))?;
        let connection = self.admin.cluster().node(self.broker).await?;
        let offset = produce_once(
            &connection,
            TOPIC,
            Uuid::ZERO,
            partition,
            &batch,
            self.limit / 2,
        )
        .await?;
        Ok(Written {
            partition,
            offset,
            value,
        })
    }

    async fn read(&self, written: &Written, isolation: Isolation) -> Result<(), ClientError> {
        let connection = self.admin.cluster().node(self.broker).await?;
        let (index, offset) = (written.partition, written.offset);
        let (code, bytes, _) =
            fetch_partition(&connection, TOPIC, index, offset, isolation, FETCH_BYTES).await?;
        if code != ErrorCode::OFFSET_OUT_OF_RANGE {
            ClientError::check(code, None)?;
        }
        match first_value(&bytes).map_err(|error| ClientError::Records(error.to_string().into()))? {
            Some(value) if value == written.value.as_bytes() => Ok(()),
            _ => Err(not_yet("The acknowledged record is not returned.")),
        }
    }

    /// A group id or transactional id that the broker coordinates, or any if it leads no partition of `topic`.
    async fn coordinated_id(&self, topic: &str, any: Coordinator) -> Result<String, ClientError> {
        let partitions = match partitions_of(&self.admin, topic).await {
            Err(error) if error.is_transient() => {
                // The first lookup creates the internal topic.
                any.connection(clock::after(self.limit / 2)).await?;
                return Err(error);
            }
            result => result?,
        };
        let id = |number: u32| format!("{TOPIC}-{}-{number}", self.broker);
        let led = Vec::from_iter(
            partitions
                .iter()
                .filter(|it| it.leader == self.broker)
                .map(|it| it.index),
        );
        let is_led = |id: &String| {
            led.is_empty() || led.contains(&coordinator_partition(id, partitions.len()))
        };
        Ok((0..MAX_IDS).map(id).find(is_led).unwrap_or_else(|| id(0)))
    }

    async fn commit(&self) -> Result<(), ClientError> {
        let any = Coordinator::of_group(self.admin.cluster(), TOPIC);
        let group = [self.coordinated_id(OFFSETS_TOPIC, any).await?];
        let written = self.write().await?;
        let mut offset = CommittedOffset::new(written.offset + 1);
        offset.metadata.clone_from(&written.value);
        let offsets = BTreeMap::from([(TopicPartition::new(TOPIC, written.partition), offset)]);
        only(self.admin.alter_group_offsets(&group[0], &offsets).await?)?;
        let stored = only(self.admin.group_offsets(&group).await)?;
        if !stored.iter().any(|(_, it)| it.metadata == written.value) {
            return Err(not_yet("The committed offset is not returned."));
        }
        // A group that stayed would show a growing lag.
        only(self.admin.delete_groups(&group).await)
    }

    async fn transact(&self) -> Result<(), ClientError> {
        let cluster = self.admin.cluster();
        let any = Coordinator::of_transactions(cluster, TOPIC);
        let mut transactions =
            TransactionConfig::new(self.coordinated_id(TRANSACTION_TOPIC, any).await?);
        // The transaction of a killed probe must end before the next probe gives up.
        transactions.timeout = self.limit / 2;
        let config = ProducerConfig {
            max_block: self.limit / 2,
            delivery_timeout: self.limit,
            ..ProducerConfig::default()
        };
        let (partition, value) = (self.partition().await?, unique_value());
        let producer = Producer::transactional(cluster.connector().clone(), config, transactions)?;
        producer.init_transactions().await.map_err(|it| it.cause)?;
        producer.begin_transaction().map_err(|it| it.cause)?;
        let record = ProduceRecord {
            topic: TOPIC,
            partition: Some(partition),
            key: Some(b"probe"),
            value: Some(value.as_bytes()),
            ..ProduceRecord::default()
        };
        let offset = producer.send(&record).await?.wait().await?.offset;
        producer.commit_transaction().await.map_err(|it| it.cause)?;
        // The record becomes visible when the coordinator has written the marker.
        let written = Written {
            partition,
            offset,
            value,
        };
        repeat(self.limit / 2, || {
            self.read(&written, Isolation::ReadCommitted)
        })
        .await
    }
}

fn unique_value() -> String {
    format!("{:016x}", clock::random())
}

/// The result of a call about a single group or partition.
fn only<K, T>(results: BTreeMap<K, Result<T, ClientError>>) -> Result<T, ClientError> {
    results
        .into_values()
        .next()
        .ok_or(ClientError::Disconnected)?
}

fn first_value(bytes: &[u8]) -> Result<Option<Vec<u8>>, Box<dyn std::error::Error>> {
    let Some(batch) = any_batches(bytes).next().transpose()? else {
        return Ok(None);
    };
    batch.check_crc()?;
    let mut decompressor = Decompressor::new();
    let record = batch.records(&mut decompressor)?.next().transpose()?;
    Ok(record.and_then(|it| it.value.map(<[u8]>::to_vec)))
}

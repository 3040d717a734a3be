//! The reader of the positions topic, which all slots of a flow share.

use std::{collections::BTreeMap, ops::ControlFlow, sync::Arc, time::Duration};

use ottla_client::{
    Admin, AutoOffsetReset, ClientError, Consumer, ConsumerConfig, Decompressor, ErrorCode,
    Isolation, OffsetSpec, TopicPartition, Uuid,
};
use tokio::{sync::Mutex, time::Instant};

use super::position::key_prefix;
use crate::{
    config::Flow,
    sync::internal::{self, Kind},
};

/// The segment size of a new positions topic. The active segment is never compacted, and is read at each start.
const SEGMENT_BYTES: usize = 4 << 20;

/// The time without progress after which a read fails, so that the delay is reported.
const PATIENCE: Duration = Duration::from_secs(15);

/// The age after which the topic is read from its beginning again. By default, compaction keeps tombstones for a day.
const MAX_AGE: Duration = Duration::from_secs(12 * 3600);

/// The latest committed value of each key of the flow.
pub(super) type Values = Arc<BTreeMap<Arc<[u8]>, Arc<[u8]>>>;

/// The content of the positions topic, as far as it has been read.
#[derive(Debug)]
pub(super) struct Store {
    flow: Arc<Flow>,
    admin: Admin,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    topic_id: Uuid,
    values: Values,
    /// The next offset to read in each partition.
    next: BTreeMap<TopicPartition, i64>,
    /// The start of the last complete read.
    read_at: Option<Instant>,
}

impl Store {
    pub(super) fn new(flow: &Arc<Flow>) -> Self {
        Self {
            flow: Arc::clone(flow),
            admin: Admin::new(flow.worker.connector.clone()),
            state: Mutex::default(),
        }
    }

    /// Returns the values, including all that were written before `since` and committed. Creates the topic if it is
    /// missing.
    ///
    /// The read goes up to the high watermark. The last stable offset is not enough: an open transaction of another
    /// slot can hold it below positions that are already committed.
    pub(super) async fn read(&self, since: Instant) -> Result<Values, ClientError> {
        let mut state = self.state.lock().await;
        if state.read_at.is_none_or(|at| at <= since) {
            let start = Instant::now();
            let (topic_id, ends) = self.ends().await?;
            let is_ahead = |(partition, next)| ends.get(partition).is_none_or(|end| end < next);
            if state.topic_id != topic_id
                || state.read_at.is_some_and(|at| at.elapsed() > MAX_AGE)
                || state.next.iter().any(is_ahead)
            {
                *state = State {
                    topic_id,
                    ..State::default()
                };
            }
            self.catch_up(&mut state, ends).await?;
            state.read_at = Some(start);
        }
        Ok(Arc::clone(&state.values))
    }

    /// The id of the topic, and the high watermark of each partition.
    async fn ends(&self) -> Result<(Uuid, BTreeMap<TopicPartition, i64>), ClientError> {
        let mut topic = self.flow.worker.positions.clone();
        topic
            .settings
            .entry("segment.bytes".into())
            .or_insert_with(|| SEGMENT_BYTES.to_string());
        let count = internal::ensure(&self.admin, &topic, Kind::Positions).await?;
        let name: Arc<str> = topic.name.as_str().into();
        let partitions: Vec<_> = (0..count)
            .map(|index| TopicPartition::new(Arc::clone(&name), index))
            .collect();
        let ends =
            self.admin
                .list_offsets(&partitions, OffsetSpec::Latest, Isolation::ReadUncommitted);
        let ends = ends.await?;
        match self.admin.cluster().metadata().topics.get(&name) {
            Some(known) if known.partitions.len() == ends.len() => Ok((known.id, ends)),
            _ => Err(ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE)),
        }
    }

    async fn catch_up(
        &self,
        state: &mut State,
        mut ends: BTreeMap<TopicPartition, i64>,
    ) -> Result<(), ClientError> {
        let worker = &self.flow.worker;
        let config = ConsumerConfig {
            auto_offset_reset: AutoOffsetReset::Earliest,
            isolation: Isolation::ReadCommitted,
            auto_commit: None,
            allow_auto_create: false,
            fetch_max_bytes: 1_000_000,
            fetch_max_wait: Duration::from_millis(50),
            ..ConsumerConfig::default()
        };
        ends.retain(|partition, end| state.next.get(partition).unwrap_or(&0) < end);
        let mut consumer = Consumer::new(worker.connector.clone(), config);
        consumer.assign(ends.keys().cloned());
        for (partition, next) in &state.next {
            consumer.seek(partition, *next);
        }
        let prefix = key_prefix(&worker.connector_name, self.flow.source());
        let mut decompressor = Decompressor::new();
        let mut deadline = Instant::now() + PATIENCE;
        while let Some(behind) = ends.keys().next() {
            if Instant::now() > deadline {
                let text = format!(
                    "{behind} cannot be read to its end. Its leader is unavailable, or a process that was killed has \
                     left a transaction open, which ends after transaction.timeout.ms."
                );
                return Err(ClientError::Timeout(text.into()));
            }
            for batches in consumer.poll(Duration::from_millis(200)).await? {
                let values = Arc::make_mut(&mut state.values);
                batches.for_each(&mut decompressor, |consumed| {
                    let key = consumed
                        .record
                        .key
                        .filter(|key| key.starts_with(prefix.as_bytes()));
                    match (key, consumed.record.value) {
                        (Some(key), Some(value)) => drop(values.insert(key.into(), value.into())),
                        (Some(key), None) => drop(values.remove(key)),
                        (None, _) => {}
                    }
                    ControlFlow::Continue(())
                })?;
                let partition = batches.partition();
                state.next.extend(
                    consumer
                        .position(partition)
                        .map(|next| (partition.clone(), next)),
                );
                if ends.contains_key(partition) {
                    deadline = Instant::now() + PATIENCE;
                }
            }
            ends.retain(|partition, end| {
                consumer.position(partition).is_none_or(|next| next < *end)
            });
        }
        Ok(())
    }
}

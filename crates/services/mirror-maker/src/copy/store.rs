//! The reader of the positions topic, which all slots of a flow share.

use std::{collections::BTreeMap, ops::ControlFlow, sync::Arc, time::Duration};

use ottla_client::{
    Admin, ClientError, ConsumerConfig, Decompressor, Isolation,
    relay::{BatchFetcher, TailOptions, Tailed, TopicTail},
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

#[derive(Debug)]
struct State {
    tail: TopicTail,
    values: Values,
    /// The start of the last complete read.
    read_at: Option<Instant>,
}

impl Store {
    pub(super) fn new(flow: &Arc<Flow>) -> Self {
        let worker = &flow.worker;
        let config = ConsumerConfig {
            isolation: Isolation::ReadCommitted,
            fetch_max_bytes: 1_000_000,
            fetch_max_wait: Duration::from_millis(50),
            ..ConsumerConfig::default()
        };
        let fetcher = BatchFetcher::new(worker.connector.clone(), config);
        let options = TailOptions {
            awaits_topic: true,
            follows_truncation: true,
            patience: Some(PATIENCE),
            ..TailOptions::default()
        };
        Self {
            flow: Arc::clone(flow),
            admin: Admin::new(worker.connector.clone()),
            state: Mutex::new(State {
                tail: TopicTail::new(fetcher, worker.positions.name.as_str(), options),
                values: Values::default(),
                read_at: None,
            }),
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
            self.create_topic().await?;
            if state.read_at.take_if(|at| at.elapsed() > MAX_AGE).is_some() {
                state.tail.forget();
            }
            self.catch_up(&mut state).await?;
            state.read_at = Some(start);
        }
        Ok(Arc::clone(&state.values))
    }

    async fn create_topic(&self) -> Result<(), ClientError> {
        let mut topic = self.flow.worker.positions.clone();
        topic
            .settings
            .entry("segment.bytes".into())
            .or_insert_with(|| SEGMENT_BYTES.to_string());
        let ensured = internal::ensure(&self.admin, &topic, Kind::Positions);
        ensured.await.map(drop)
    }

    async fn catch_up(&self, state: &mut State) -> Result<(), ClientError> {
        let worker = &self.flow.worker;
        let prefix = key_prefix(&worker.connector_name, self.flow.source());
        let mut decompressor = Decompressor::new();
        let read = state.tail.read_to_end(|_, step| {
            let Tailed::Batches(batches) = step else {
                state.values = Values::default();
                state.read_at = None;
                return Ok(());
            };
            let values = Arc::make_mut(&mut state.values);
            batches.for_each(&mut decompressor, |consumed| {
                let record = consumed.record;
                match (
                    record.key.filter(|key| key.starts_with(prefix.as_bytes())),
                    record.value,
                ) {
                    (Some(key), Some(value)) => drop(values.insert(key.into(), value.into())),
                    (Some(key), None) => drop(values.remove(key)),
                    (None, _) => {}
                }
                ControlFlow::Continue(())
            })
        });
        read.await.map_err(|failure| match failure.cause_as::<ClientError>() {
            Some(error) if !error.is_transient() => error.clone(),
            _ => ClientError::Timeout(format!(
                "{} cannot be read to its end. A leader is unavailable, or a process that was killed has left a \
                 transaction open, which ends after transaction.timeout.ms. {failure}",
                worker.positions.name
            ).into()),
        })
    }
}

//! The settings of a log.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use ottla_records::TimestampType;
use parking_lot::Mutex;

/// Settings of one partition's log, named after the settings of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogConfig {
    /// `segment.bytes`: a new segment begins when a batch would make the last one larger.
    pub segment_bytes: u64,
    /// `segment.ms`: a new segment begins when the records of the last one would span more time.
    pub segment_ms: i64,
    /// `segment.jitter.ms`: `segment_ms` is shortened by up to this, differently for each segment.
    pub segment_jitter_ms: i64,
    /// `segment.index.bytes`: a new segment begins when an index of the last one is as large as this.
    pub segment_index_bytes: u64,
    /// `index.interval.bytes`: bytes between two entries of an index.
    pub index_interval_bytes: u64,
    /// `retention.ms`, negative for no limit.
    pub retention_ms: i64,
    /// `retention.bytes`, negative for no limit.
    pub retention_bytes: i64,
    /// Whether `cleanup.policy` contains `delete`: retention by time and size.
    pub delete: bool,
    /// Whether `cleanup.policy` contains `compact`: offsets may be missing anywhere. Retention still applies unless `delete` is
    /// off, as in [`LogConfig::compacted`].
    pub compact: bool,
    /// `delete.retention.ms`: how long a tombstone, or the marker of a transaction without records,
    /// stays after the first compaction that saw it.
    pub delete_retention_ms: i64,
    /// `min.compaction.lag.ms`: a segment with a younger record is not compacted.
    pub min_compaction_lag_ms: i64,
    /// `max.compaction.lag.ms`: a log with an older dirty record is compacted whatever its dirty ratio.
    pub max_compaction_lag_ms: i64,
    /// `file.delete.delay.ms`: how long the files of a removed segment stay for readers that still use
    /// them.
    pub file_delete_delay_ms: u64,
    /// `message.timestamp.type`.
    pub timestamp_type: TimestampType,
    /// `producer.id.expiration.ms`: an idle producer is forgotten.
    pub producer_id_expiration_ms: i64,
    /// `flush.messages`: an append that leaves this many records unsynced syncs them.
    pub flush_messages: i64,
    /// `flush.ms`: how long [`Log::flush_if_old`](super::Log::flush_if_old) leaves records unsynced.
    pub flush_ms: i64,
    /// `preallocate`: the file of a new segment is `segment_bytes` long from the start, and cut to its
    /// records when the segment is closed.
    pub preallocate: bool,
}

impl Default for LogConfig {
    /// The defaults of Apache Kafka 4.3.
    fn default() -> Self {
        Self {
            segment_bytes: 1 << 30,
            segment_ms: 7 * DAY_MS,
            segment_jitter_ms: 0,
            segment_index_bytes: 10 << 20,
            index_interval_bytes: 4096,
            retention_ms: 7 * DAY_MS,
            retention_bytes: -1,
            delete: true,
            compact: false,
            delete_retention_ms: DAY_MS,
            min_compaction_lag_ms: 0,
            max_compaction_lag_ms: i64::MAX,
            file_delete_delay_ms: 60_000,
            timestamp_type: TimestampType::CreateTime,
            producer_id_expiration_ms: DAY_MS,
            flush_messages: i64::MAX,
            flush_ms: i64::MAX,
            preallocate: false,
        }
    }
}

impl LogConfig {
    /// The defaults with `cleanup.policy=compact`: the latest record of each key stays, however old it is.
    #[must_use]
    pub fn compacted() -> Self {
        Self {
            compact: true,
            delete: false,
            ..Self::default()
        }
    }

    /// The first length of a new segment's file.
    pub(super) const fn first_len(&self) -> u64 {
        if self.preallocate {
            self.segment_bytes
        } else {
            0
        }
    }

    /// How long a segment takes appends. In a compacted log that is at most `max_compaction_lag_ms`:
    /// the last segment is never compacted.
    pub(crate) fn segment_ms_max(&self) -> i64 {
        if self.compact && self.max_compaction_lag_ms > 0 {
            self.segment_ms.min(self.max_compaction_lag_ms)
        } else {
            self.segment_ms
        }
    }
}

/// The settings of an open log. They can be changed while an append is under way.
#[derive(Debug)]
pub(super) struct Settings {
    current: Mutex<Arc<LogConfig>>,
    /// Whether the settings changed since the writer took its copy.
    is_new: AtomicBool,
}

impl Settings {
    pub(super) const fn new(config: Arc<LogConfig>) -> Self {
        Self {
            current: Mutex::new(config),
            is_new: AtomicBool::new(false),
        }
    }

    pub(super) fn current(&self) -> Arc<LogConfig> {
        Arc::clone(&self.current.lock())
    }

    pub(super) fn replace(&self, config: Arc<LogConfig>) {
        *self.current.lock() = config;
        self.is_new.store(true, Ordering::Release);
    }

    /// Brings the writer's copy up to date, without a lock if nothing changed.
    pub(super) fn update(&self, copy: &mut Arc<LogConfig>) {
        if self.is_new.load(Ordering::Acquire) {
            self.is_new.store(false, Ordering::Release);
            *copy = self.current();
        }
    }
}

const DAY_MS: i64 = 24 * 60 * 60 * 1000;

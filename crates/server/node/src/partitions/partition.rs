//! [`Partition`]: a replica on this node, that is its log and the leader or follower state machine of
//! `ottla_replication`, which computes the high watermark.
//!
//! Responsible for keeping the two consistent. Not responsible for authorization, nor for finding the
//! partition of a request.
//!
//! There are two locks. `append_lock` is held while the log is changed, so for as long as the disk takes.
//! `progress` guards the state machine and the lists of waiting requests, and is never held during a call
//! that may wait for a disk. A thread that needs both takes `append_lock` first.
//!
//! P1  a thread that appends reports the append to the state machine before it releases `append_lock`, so the
//!     state machine gets appends in offset order
//! P2  the high watermark, and the log end up to which followers may read, never pass the last reported
//!     append: records that are written but not reported yet cannot be read
//! P3  an append that has to be synced holds back the high watermark as soon as it is reported; by P1 and P2
//!     a later append that needs no sync cannot move the high watermark past it
//! P4  a sync may end between a write and its report, and the state machine ignores the durable offsets that
//!     it does not know yet: so a thread that reports an append then reports the durable end of the log again
//! P5  a new leader epoch is published before the high watermark moves in it, and every waiting request keeps
//!     the epoch of its append: a high watermark of a later epoch does not acknowledge it
//! P6  reads take no lock: log end, high watermark and leader epoch are atomics

mod activity;
mod append_lock;
mod arrivals;
mod condition;
mod deletion;
mod delivery;
mod directory_requests;
mod directory_space;
mod following;
mod in_sync;
mod key_check;
mod linking;
mod metrics;
mod preallocated;
mod produce;
mod produce_refusal;
mod progress;
mod read;
mod restore;
mod role;
mod schema_check;
mod set_aside;
mod share_read;
mod shared_ids;
mod skips;
mod stalls;
mod stored_start;
mod sync_turn;
mod synced_traffic;
mod tail;
mod tiered;
mod time_check;
mod unacknowledged;
mod uncommitted_bytes;
mod unstored_cut;
mod volume_space;
mod writeback;
mod writers;

use std::{
    fmt,
    ops::Deref,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicI32, AtomicI64, Ordering},
    },
    time::Duration,
};

use arc_swap::{ArcSwap, Guard};
pub(crate) use directory_requests::DirectoryRequests;
pub(crate) use directory_space::DirectorySpace;
pub(crate) use following::{CopyError, Fetched, Truncation};
pub use linking::MirrorPosition;
pub use metrics::{LeaderMetrics, ReplicaMetrics};
use ottla_config::TopicConfig;
use ottla_replication::Settings;
use ottla_storage::{
    Fault, Log, LogConfig,
    broker::{AppendError, StorageError, journal::JOURNAL},
};
use ottla_types::{
    BrokerId, ErrorCode, LeaderEpoch, Mono, Now, Offset, PartitionIndex, RequestToken, Saturate,
    TopicId, TopicPartition, Uuid, sharded::Permit,
};
use parking_lot::Mutex;
pub(crate) use produce::{
    Acks, Append, BatchFormat, InternalRecords, Offer, Produced, ProducerMarker, timestamp_type,
};
pub(crate) use produce_refusal::{FirstBatch, ProduceRefusal, first_batch};
pub(crate) use progress::CommitWait;
pub(crate) use read::{FoundOffset, OffsetQuery, ReadBound, ReadOutcome, ReadRequest};
pub(crate) use restore::RestoredBatches;
pub(crate) use role::LeaderAndIsr;
pub(crate) use schema_check::{SchemaOutcome, Schemas};
pub(crate) use set_aside::SetAsideFiles;
pub(crate) use share_read::SharedRead;
pub(crate) use skips::Skipper;
pub(crate) use stalls::{FollowerSample, WaitingWrites};
pub(crate) use tiered::{Maintenance, RemoteState};
use tracing::{debug, warn};
pub(crate) use unstored_cut::UnstoredCut;
pub(crate) use volume_space::{Claim, SEGMENT_FILES, VolumeSpace};

use self::{
    append_lock::AppendLock, progress::Progress, role::Role, sync_turn::SyncTurn,
    writeback::WritebackMark,
};
use super::{counters::TopicCounters, fetch_wait::FetchWait, output::Output};
use crate::support::with_causes;

/// Names of a partition, the id of this broker, and the counters of the topic.
#[derive(Clone, Debug)]
pub(crate) struct PartitionIdentity {
    pub(crate) topic: Arc<str>,
    pub(crate) topic_id: TopicId,
    pub(crate) index: PartitionIndex,
    /// This broker.
    pub(crate) local: BrokerId,
    pub(crate) counters: Arc<TopicCounters>,
}

/// The log of a partition and the log directory it is in. Replaced when the partition is moved to another
/// log directory.
#[derive(Debug)]
pub(crate) struct PartitionLog {
    pub(crate) log: Log,
    /// Id of the log directory.
    pub(crate) directory: Uuid,
    /// Requests that use the log directory.
    pub(crate) requests: Arc<DirectoryRequests>,
    pub(crate) space: Arc<DirectorySpace>,
    /// Whether this process has appended to the log.
    pub(crate) has_grown: AtomicBool,
    /// Whether it has since the log was last compared with its files.
    pub(crate) is_written: AtomicBool,
    pub(crate) unstored_cut: UnstoredCut,
}

/// The log of a partition when this value was created. A later move to another log directory replaces the
/// log.
#[derive(Debug)]
pub struct CurrentLog(Guard<Arc<PartitionLog>>);

impl CurrentLog {
    /// Counts a request that may have to wait for the disk.
    fn begin_request(&self) -> Result<Permit<'_>, ErrorCode> {
        self.0.requests.begin()
    }

    /// Whether both are the same log.
    fn is(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Deref for CurrentLog {
    type Target = Log;

    fn deref(&self) -> &Log {
        &self.0.log
    }
}

/// A partition of which this node has a replica.
pub struct Partition {
    identity: PartitionIdentity,
    activity: activity::Activity,
    log: ArcSwap<PartitionLog>,
    config: ArcSwap<TopicConfig>,
    append_lock: AppendLock,
    progress: Mutex<Progress>,
    skips: skips::Skips,
    /// Copies of values in `progress`, for threads without the lock.
    high_watermark: AtomicI64,
    log_end: AtomicI64,
    commit_watch: stalls::CommitWatch,
    leader_epoch: AtomicI32,
    leader: AtomicI32,
    sync_turn: SyncTurn,
    /// Whether a sync has failed for lack of file descriptors or space, and no retry is scheduled yet.
    has_sync_shortage: AtomicBool,
    writeback_mark: WritebackMark,
    stored_start: stored_start::StoredStart,
    /// Whether the log is tiered only because its files say so, and not its topic's settings.
    holds_remote_start: Mutex<bool>,
    /// Whether [`Output::WriteIndex`] was returned, and no thread has begun to write the index entries.
    index_write_requested: AtomicBool,
    /// Whether a sync of this process has covered records.
    has_synced_records: AtomicBool,
    /// Set when the topic is deleted or the replica is removed. Appends and waits are refused then.
    retired: AtomicBool,
    lag_time_max: Duration,
}

impl fmt::Debug for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "Partition({}-{})",
            self.identity.topic, self.identity.index.0
        )
    }
}

impl Partition {
    pub(crate) fn new(
        identity: PartitionIdentity,
        log: PartitionLog,
        config: Arc<TopicConfig>,
        (now, leader_and_isr, high_watermark): (Now, &LeaderAndIsr, Offset),
        lag_time_max: Duration,
    ) -> Self {
        let settings = leader_settings(&config, lag_time_max);
        let local = identity.local;
        let role = Role::new(
            now,
            local,
            leader_and_isr,
            &log.log,
            high_watermark,
            settings,
        );
        Self {
            identity,
            activity: activity::Activity::default(),
            writeback_mark: WritebackMark::new(log.log.size()),
            stored_start: stored_start::StoredStart::new(log.log.log_start_offset()),
            holds_remote_start: Mutex::new(false),
            log: ArcSwap::from_pointee(log),
            config: ArcSwap::new(config),
            append_lock: AppendLock::default(),
            high_watermark: AtomicI64::new(role.high_watermark().0),
            commit_watch: stalls::CommitWatch::default(),
            log_end: AtomicI64::new(role.log_end().0),
            leader_epoch: AtomicI32::new(role.leader_epoch().0),
            leader: AtomicI32::new(leader_and_isr.leader.0),
            progress: Mutex::new(Progress::new(now.mono, role)),
            skips: skips::Skips::default(),
            sync_turn: SyncTurn::default(),
            has_sync_shortage: AtomicBool::new(false),
            index_write_requested: AtomicBool::new(false),
            has_synced_records: AtomicBool::new(false),
            retired: AtomicBool::new(false),
            lag_time_max,
        }
    }

    /// Notes a sync that has covered records. Returns whether it is the first one.
    pub(crate) fn note_synced_records(&self) -> bool {
        let flag = &self.has_synced_records;
        !flag.load(Ordering::Relaxed) && !flag.swap(true, Ordering::Relaxed)
    }

    /// Name of the topic.
    #[must_use]
    pub fn topic(&self) -> &str {
        &self.identity.topic
    }

    pub(crate) fn topic_shared(&self) -> &Arc<str> {
        &self.identity.topic
    }

    /// Name of the topic, and index within it.
    #[must_use]
    pub fn name(&self) -> TopicPartition {
        TopicPartition {
            topic: Arc::clone(&self.identity.topic),
            partition: self.identity.index,
        }
    }

    /// Id of the topic.
    #[must_use]
    pub fn topic_id(&self) -> TopicId {
        self.identity.topic_id
    }

    /// Id of the topic, and index within it.
    pub(crate) const fn id(&self) -> (TopicId, PartitionIndex) {
        (self.identity.topic_id, self.identity.index)
    }

    /// Index within the topic.
    #[must_use]
    pub fn index(&self) -> PartitionIndex {
        self.identity.index
    }

    /// Id of its log directory.
    #[must_use]
    pub fn directory(&self) -> Uuid {
        self.log.load().directory
    }

    /// The log.
    #[must_use]
    pub fn log(&self) -> CurrentLog {
        CurrentLog(self.log.load())
    }

    /// The high watermark: the offset after the last record that is known to be committed.
    #[must_use]
    pub fn high_watermark(&self) -> Offset {
        Offset(self.high_watermark.load(Ordering::Acquire))
    }

    pub(crate) fn leader_epoch(&self) -> LeaderEpoch {
        LeaderEpoch(self.leader_epoch.load(Ordering::Acquire))
    }

    /// The topic's configuration.
    #[must_use]
    pub fn config(&self) -> Arc<TopicConfig> {
        self.config.load_full()
    }

    /// Applies a changed topic configuration.
    pub(crate) fn reconfigure(
        self: &Arc<Self>,
        config: Arc<TopicConfig>,
        log_config: Arc<LogConfig>,
        out: &mut Vec<Output>,
    ) {
        self.log().update_config(log_config);
        let settings = leader_settings(&config, self.lag_time_max);
        let has_synced = self.config.swap(config).acks_all_sync;
        if settings.sync_for_ack && !has_synced {
            // After a crash, the setting vouches for the earlier records too.
            self.ask_sync(out);
        }
        let mut progress = self.progress.lock();
        match &mut progress.role {
            Role::Leader(leader) => drop(leader.settings_changed(settings)),
            Role::Follower(follower) => follower.sync_before_fetch_changed(settings.sync_for_ack),
        }
        self.publish(&mut progress, out);
    }

    /// Size of the log in bytes.
    #[must_use]
    pub fn size_bytes(&self) -> u64 {
        self.log().size()
    }

    /// Number of records from the log end to the high watermark, if the log ends before it.
    pub(crate) fn lag(&self) -> i64 {
        self.high_watermark()
            .0
            .saturating_sub(self.log().log_end_offset().0)
            .max(0)
    }

    /// Orders a sync of the log. Calls before the sync begins share it.
    pub(crate) fn ask_sync(self: &Arc<Self>, out: &mut Vec<Output>) {
        if self.sync_turn.ask() {
            self.note_activity();
            out.push(Output::Sync(Arc::clone(self)));
        }
    }

    /// To be called by the thread that syncs the log, before it does. Later calls of [`Self::ask_sync`] order
    /// another sync.
    pub(crate) fn begin_sync(&self) -> CurrentLog {
        self.sync_turn.begin();
        self.log()
    }

    /// Syncs the log, so that all records appended before survive a power cut. Returns the durable end of the
    /// log, which the caller passes to [`Node::synced`](crate::Node::synced). Waits for the disk.
    ///
    /// # Errors
    /// When the sync fails. The log refuses writes after that, unless a file could not be opened for lack of
    /// descriptors or space.
    pub fn sync(&self) -> Result<Offset, StorageError> {
        let log = self.begin_sync();
        let flushed = match log.flush() {
            // The topic is deleted, and no request waits for the sync.
            Err(StorageError::Closed) if self.is_retired() => Ok(log.durable_end_offset()),
            // The partition was moved to another log directory, with all records synced. There may be appends
            // to the new log since.
            Err(StorageError::Closed) => self.log().flush(),
            flushed => flushed,
        };
        if matches!(&flushed, Err(StorageError::Io(fault)) if fault.is_shortage()) {
            self.has_sync_shortage.store(true, Ordering::Release);
        }
        flushed
    }

    /// Whether a sync has failed for lack of file descriptors or space since the last call.
    pub(super) fn take_sync_shortage(&self) -> bool {
        self.has_sync_shortage.swap(false, Ordering::AcqRel)
    }

    /// Whether `flush.messages` makes the next append sync the log before it returns. `records` counts the records of
    /// that append, and is called only if `flush.messages` is set.
    pub(crate) fn append_would_flush(&self, records: impl FnOnce() -> i64) -> bool {
        let limit = self.config.load().flush_messages;
        limit < i64::MAX && {
            let log = self.log();
            let unsynced = log.log_end_offset().0 - log.durable_end_offset().0;
            unsynced.saturating_add(records()) >= limit
        }
    }

    /// Orders that index entries are written to their files, if some are in memory only.
    fn request_index_write(self: &Arc<Self>, out: &mut Vec<Output>) {
        if self.log().has_unwritten_index_entries()
            && !self.index_write_requested.swap(true, Ordering::AcqRel)
        {
            out.push(Output::WriteIndex(Arc::clone(self)));
        }
    }

    /// Writes the index entries that are in memory only to their files, where other programs can read them.
    pub(crate) fn write_index_entries(&self) -> Result<(), StorageError> {
        self.index_write_requested.store(false, Ordering::Release);
        match self.log().write_index_entries() {
            // The topic was deleted, or the partition was moved to another log directory.
            Err(StorageError::Closed) => Ok(()),
            shown => shown,
        }
    }

    /// To be called after a sync. Orders another one if it was asked for during this one.
    pub(crate) fn sync_ended(self: &Arc<Self>, out: &mut Vec<Output>) {
        if self.sync_turn.end() {
            out.push(Output::Sync(Arc::clone(self)));
        }
    }

    /// Calls `make` with the current log and a function that installs another one. `make` returns whether it
    /// has installed one. Appends wait meanwhile.
    pub(crate) fn replace_log<E>(
        self: &Arc<Self>,
        now: Now,
        out: &mut Vec<Output>,
        make: impl FnOnce(&Log, Box<dyn FnOnce(PartitionLog) + '_>) -> Result<bool, E>,
    ) -> Result<bool, E> {
        self.with_append_lock(now, out, |out| self.replace_log_locked(out, make))
    }

    fn replace_log_locked<E>(
        &self,
        out: &mut Vec<Output>,
        make: impl FnOnce(&Log, Box<dyn FnOnce(PartitionLog) + '_>) -> Result<bool, E>,
    ) -> Result<bool, E> {
        let old = self.log.load_full();
        let install = Box::new(|new: PartitionLog| {
            // The leader and its epoch change under this lock.
            let mut progress = self.progress.lock();
            // A disk can have lost records that were durable in the former log.
            progress.awaiting_sync.clear();
            if self.is_led() {
                // A copy lacks an epoch without records. This fails only if the log is out of service.
                new.log
                    .assign_epoch(self.leader_epoch())
                    .unwrap_or_default();
            }
            self.log.store(Arc::new(new));
        });
        let is_changed = make(&old.log, install)?;
        if is_changed {
            old.space.set_aside().forget(self.id());
            // The setting may have changed while the new log was opened.
            self.log()
                .tiering()
                .set_tiered(old.log.tiering().is_tiered());
            self.log()
                .repair()
                .set_replicated(old.log.repair().is_replicated());
            // This fails only if the old log is out of service already.
            drop(old.log.abandon());
            self.synced(self.log().durable_end_offset(), out);
        }
        Ok(is_changed)
    }

    /// The end of the log. Waits for an append that is under way.
    pub(crate) fn log_end_after_appends(
        self: &Arc<Self>,
        now: Now,
        out: &mut Vec<Output>,
    ) -> Offset {
        self.with_append_lock(now, out, |_| self.log().log_end_offset())
    }

    /// Whether the topic is deleted, or the replica removed.
    pub(crate) fn is_retired(&self) -> bool {
        self.retired.load(Ordering::Acquire)
    }

    /// Reports that the log is durable up to `end`. If the log was truncated since the sync, only the rest
    /// counts.
    pub(crate) fn synced(&self, end: Offset, out: &mut Vec<Output>) {
        let mut progress = self.progress.lock();
        let end = end.min(self.log().durable_end_offset());
        progress.role.synced(end);
        self.publish(&mut progress, out);
    }

    /// Publishes the log end and the high watermark of the state machine, and wakes the requests that waited
    /// for them. To be called after every change of the state machine: only this function moves the published
    /// high watermark.
    fn publish(&self, progress: &mut Progress, out: &mut Vec<Output>) {
        progress.assert_commits_are_durable(|| self.log().durable_end_offset());
        let log_end = progress.role.log_end();
        let former_end = Offset(self.log_end.swap(log_end.0, Ordering::AcqRel));
        // A read covers one segment, so a fetch gains nothing by waiting once a new one has begun.
        let has_rolled = |from, to| from < to && self.log().segment_base_at(to) >= from;
        progress.wake_fetches_if(ReadBound::LogEnd, || has_rolled(former_end, log_end), out);
        let watermark = progress.role.high_watermark();
        let before = Offset(self.high_watermark.swap(watermark.0, Ordering::AcqRel));
        self.note_activity();
        if watermark > before {
            // This also frees the transactions that have ended.
            let stable = self.log().last_stable_offset(watermark);
            let former = std::mem::replace(&mut progress.stable_end, stable);
            progress.wake_satisfied_fetches(out);
            progress.wake_fetches_if(
                ReadBound::HighWatermark,
                || has_rolled(before, watermark),
                out,
            );
            // The end of a transaction makes more bytes readable than those of its marker.
            let is_unblocked = former < before.min(stable);
            progress.wake_fetches_if(
                ReadBound::LastStable,
                || is_unblocked || has_rolled(former, stable),
                out,
            );
        }
        progress.wake_completed_appends(out);
    }

    /// Panics if an invariant of the leader state machine is broken.
    pub(crate) fn check_invariants(&self) {
        if let Some(leader) = self.progress.lock().role.leader() {
            leader.check_invariants();
        }
    }

    /// The outcome of an append with `acks=all`. `None` if it is not committed yet.
    pub(crate) fn acknowledged(&self, wait: &CommitWait) -> Option<Result<(), ErrorCode>> {
        // The high watermark has to be read before the epoch (P5).
        let is_reached = self.high_watermark() >= wait.offset;
        if self.leader_epoch() != wait.leader_epoch {
            return Some(Err(ErrorCode::NOT_LEADER_OR_FOLLOWER));
        }
        if is_reached {
            return Some(Ok(()));
        }
        self.check_in_service().err().map(Err)
    }

    /// Removes a produce request from those that wait for the high watermark.
    pub(crate) fn stop_waiting(&self, token: RequestToken) {
        if let Some(leader) = self.progress.lock().role.leader() {
            leader.forget(token);
        }
    }

    /// Subscribes `wait` to the bytes that become readable in `leader_epoch`. `false` if there will be none,
    /// since that epoch has ended or the partition is out of service.
    #[must_use]
    pub(crate) fn subscribe(
        &self,
        wait: &Arc<FetchWait>,
        bound: ReadBound,
        leader_epoch: LeaderEpoch,
    ) -> bool {
        let mut progress = self.progress.lock();
        if self.leader_epoch() != leader_epoch || self.check_in_service().is_err() {
            return false;
        }
        progress.subscribe(wait, bound);
        true
    }

    /// Refuses appends and waits if the topic is deleted or the log has failed.
    fn check_in_service(&self) -> Result<(), ErrorCode> {
        if self.retired.load(Ordering::Acquire) {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        match self.log().fault() {
            Some(_) => Err(ErrorCode::KAFKA_STORAGE_ERROR),
            None => Ok(()),
        }
    }

    pub(crate) fn unsubscribe(&self, wait: &Arc<FetchWait>) {
        self.progress.lock().unsubscribe(wait);
    }

    /// Takes the partition out of service, and wakes all requests that wait for it; they are answered with an
    /// error.
    pub(crate) fn retire(&self, out: &mut Vec<Output>) {
        self.retired.store(true, Ordering::Release);
        self.unlist_spare_files();
        self.wake_all(out);
    }

    /// Wakes all requests that wait for the partition, since its log takes no more appends.
    pub(crate) fn wake_all(&self, out: &mut Vec<Output>) {
        let mut progress = self.progress.lock();
        if let Some(leader) = progress.role.leader() {
            leader.resign();
        }
        progress.wake_all_fetches(out);
        progress.wake_completed_appends(out);
    }

    /// Returns [`Output::LogFailed`] if the log has failed, and requests a tick if its disk has become full.
    pub(crate) fn report_log_failure(self: &Arc<Self>, out: &mut Vec<Output>) {
        let log = self.log();
        if log.fault().is_some() {
            out.push(Output::LogFailed(Arc::clone(self)));
        } else if log.0.space.has_changed() {
            out.push(Output::Tick(Mono(0)));
        }
    }

    /// Records the error of an append if the disk has caused it.
    fn note_append_error(&self, error: &AppendError) {
        match error {
            AppendError::NoSpace(_) => self.log.load().space.note_exhausted(),
            AppendError::Storage(error) => self.note_storage_error(error),
            _ => {}
        }
    }

    /// Marks the directory as full, or logs a disk error that the log survives, such as too many open files. A
    /// failed log is reported with its directory.
    fn note_storage_error(&self, error: &StorageError) {
        let log = self.log();
        match error.fault().filter(|_| log.fault().is_none()) {
            Some(fault) if is_journal_full(fault) => {
                debug!("A change of {} waits for the journal.", self.name());
            }
            Some(fault) if fault.is_no_space() => log.0.space.note_exhausted(),
            Some(fault) => warn!(
                "The log of {} cannot be written: {}",
                self.name(),
                with_causes(fault)
            ),
            None => {}
        }
    }
}

/// The settings of the leader state machine, from the configuration of the topic.
pub(crate) fn leader_settings(config: &TopicConfig, lag_time_max: Duration) -> Settings {
    Settings {
        min_insync_replicas: config.min_insync_replicas.saturate(),
        lag_time_max,
        sync_for_ack: config.acks_all_sync,
    }
}

/// Whether the journal had no room for a void entry. That postpones a change of the log, but the disk is not full.
fn is_journal_full(fault: &Fault) -> bool {
    fault.is_no_space() && fault.path().ends_with(JOURNAL)
}

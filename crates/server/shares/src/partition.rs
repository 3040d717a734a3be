//! A partition as one share group sees it, on the partition's leader.
//!
//! Responsible for which records are in flight, who has acquired them and until when, and for what the share
//! coordinator has to store. Not responsible for reading the log, for sessions, or for reaching the share
//! coordinator.
//!
//! P1  a record is acquired by one member at most, and every record from the start offset to the end is in one
//!     state
//! P2  an acknowledgement is answered after the share coordinator has stored it; if that fails, the member has
//!     the records again
//! P3  one write at a time is on its way to the share coordinator, so an older state never replaces a newer one
//! P4  a finished record is not delivered again
//!
//! ```text
//!      finished    in flight: Available, Acquired, Storing, Archiving, Finished   new
//!   ------------ | ------------------------------------------------------------ | ------>
//!           start offset                                                    end offset
//! ```
//!
//! Spec: KIP-932, KIP-1191 (dead letters), KIP-1206 (record limit), KIP-1222 (renewal); the answers of Apache Kafka
//! 4.3.1 in `tests/recorded/partition`.

mod acknowledge;
mod acquire;
mod backoff;
mod dead_letters;
mod in_flight;
mod key_order;
mod queue;

use std::{collections::VecDeque, ops::Range, sync::Arc, time::Duration};

use ottla_types::{ErrorCode, LeaderEpoch, Mono, Offset, RequestToken};

pub use acknowledge::{Acknowledge, AcknowledgementBatch};
pub use acquire::{AcquireLimits, AcquireMode, AcquiredRecords, LogBatch, LogRead};
pub use backoff::RetryTimes;
pub use dead_letters::{DeadLetter, DeadLetterCause};
pub use queue::{Blocker, QueueConfig, QueueWaits};

use crate::{
    batch::{DeliveryState, StateBatch, cut, merge},
    request::{StateWrite, StoredState},
};
use in_flight::{InFlight, Lock, Outcome, Record, RecordState};
use key_order::KeyOrder;

/// The settings of a share group that its partitions need. The default is Apache Kafka's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareConfig {
    /// `share.delivery.count.limit`: a record that was delivered so often is archived when it is released.
    pub delivery_count_limit: i16,
    /// `share.record.lock.duration.ms`.
    pub record_lock_duration: Duration,
    /// `share.partition.max.record.locks`: new records are acquired while fewer are in flight.
    pub max_record_locks: i64,
    /// `share.renew.acknowledge.enable`.
    pub renew_acknowledge_enable: bool,
}

impl Default for ShareConfig {
    fn default() -> Self {
        Self {
            delivery_count_limit: 5,
            record_lock_duration: Duration::from_secs(30),
            max_record_locks: 2000,
            renew_acknowledge_enable: true,
        }
    }
}

/// Id of a write to the share coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StateWriteId(pub u64);

/// An action that the caller must carry out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PartitionOutput {
    /// Send the changes to the share coordinator (WriteShareGroupState). Retry while the
    /// coordinator is not available, then call [`stored`](SharePartition::stored) or
    /// [`failed`](SharePartition::failed).
    WriteState {
        /// Id of the write.
        write: StateWriteId,
        /// The changes.
        state: StateWrite,
    },
    /// Answer a member's acknowledgements.
    Acknowledged {
        /// The token they came with.
        token: RequestToken,
        /// The error code of the partition, or `NONE`.
        code: ErrorCode,
    },
    /// Records that could not be acquired before are available: try waiting fetches again.
    RecordsAvailable,
    /// Another leader, or an administrator, has changed the stored state: drop this share partition and read the
    /// state again.
    Reload,
}

/// Decisions of members, and the requests that wait until these are stored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Decisions {
    ranges: Vec<Range<Offset>>,
    waiting: Vec<RequestToken>,
}

/// A write on its way to the share coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
struct PendingWrite {
    id: StateWriteId,
    start_offset: Offset,
    decisions: Decisions,
    /// Changes that apply whether they are stored or not.
    changes: Vec<StateBatch>,
}

/// A partition as one share group sees it, on the partition's leader.
///
/// Its caller reads the state from the share coordinator and calls [`new`](Self::new). For a fetch it reads the
/// log from [`fetch_offset`](Self::fetch_offset), and passes the batches to [`acquire`](Self::acquire). After
/// every call it carries out what [`poll_output`](Self::poll_output) returns, and it calls
/// [`tick`](Self::tick) when [`next_deadline`](Self::next_deadline) is reached. When the broker stops leading the
/// partition, it calls [`close`](Self::close).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharePartition {
    config: ShareConfig,
    queue: QueueConfig,
    /// `None` unless the group has key order.
    order: Option<KeyOrder>,
    /// The state batches that were stored since the finished ones were last joined.
    stored_batches: usize,
    leader_epoch: LeaderEpoch,
    state_epoch: i32,
    records: InFlight,
    /// Decisions that go with the next write.
    next: Decisions,
    /// Changes without a waiting request that go with the next write.
    changes: Vec<StateBatch>,
    /// Whether something has changed since the last write.
    write_due: bool,
    write: Option<PendingWrite>,
    last_write: StateWriteId,
    /// When to look for lapsed locks and for waits that are over. None of them ends earlier.
    lock_check: Option<Mono>,
    /// Whether the group has a dead-letter topic.
    has_dead_letters: bool,
    is_closed: bool,
    outputs: VecDeque<PartitionOutput>,
}

impl SharePartition {
    /// Begins with the state that the share coordinator has. If its start offset is `NONE`, the caller puts the
    /// offset there that `share.auto.offset.reset` leads to.
    ///
    /// The group has no dead-letter topic, so records that wait for their dead letter are archived.
    #[must_use]
    pub fn new(config: ShareConfig, leader_epoch: LeaderEpoch, state: &StoredState) -> Self {
        let mut partition = Self::with_dead_letters(config, leader_epoch, state);
        partition.set_dead_letters(false);
        partition
    }

    /// Like [`new`](Self::new), for a group with a dead-letter topic. The caller writes the
    /// [`dead_letters`](Self::dead_letters).
    #[must_use]
    pub fn with_dead_letters(
        config: ShareConfig,
        leader_epoch: LeaderEpoch,
        state: &StoredState,
    ) -> Self {
        let start = state.start_offset.max(Offset(0));
        let mut records = InFlight::new(start);
        let mut batches = merge(&state.batches, &[]);
        cut(&mut batches, start);
        for batch in batches {
            let (first, end) = (batch.first_offset, batch.last_offset.next());
            let gap = records.end()..first;
            records.extend(first, Record::available(0, gap));
            let mut record = Record::available(batch.delivery_count, first..end);
            record.set(stored_outcome(&config, batch), true);
            records.extend(end, record);
        }
        records.drop_finished();
        Self {
            config,
            queue: QueueConfig::default(),
            order: None,
            stored_batches: state.batches.len(),
            leader_epoch,
            state_epoch: state.state_epoch,
            records,
            next: Decisions::default(),
            changes: Vec::new(),
            write_due: false,
            write: None,
            last_write: StateWriteId(0),
            lock_check: None,
            has_dead_letters: true,
            is_closed: false,
            outputs: VecDeque::new(),
        }
    }

    /// Changes the settings. Existing locks keep their deadline.
    pub fn set_config(&mut self, config: ShareConfig) {
        self.config = config;
    }

    /// All records below it are finished.
    #[must_use]
    pub const fn start_offset(&self) -> Offset {
        self.records.start()
    }

    /// The first record that is not in flight yet.
    #[must_use]
    pub const fn end_offset(&self) -> Offset {
        self.records.end()
    }

    /// The number of finished records from the start offset on.
    #[must_use]
    pub const fn finished_count(&self) -> i64 {
        in_flight::len(&self.records.span()) - self.records.unfinished()
    }

    /// Whether changes are not stored yet. Dropping the share partition now loses delivery counts.
    #[must_use]
    pub const fn has_unstored_changes(&self) -> bool {
        self.write.is_some() || self.write_due
    }

    /// Forgets the records below `log_start`, when the start of the log has moved. Call it before a read.
    ///
    /// Records that wait for their dead letter stay until it is written. With key order, so do those that a member
    /// holds, since their keys must not continue yet.
    pub fn log_start_moved(&mut self, log_start: Offset) {
        let was_full = self.is_full();
        let (deleted, is_ordered) = (self.records.start()..log_start, self.order.is_some());
        let stays = |record: &Record| record.needs_letter() || is_ordered && record.is_held();
        if self.records.count(deleted.clone(), stays) == 0 {
            self.records.drop_before(log_start);
        } else {
            self.records.extend(log_start, Record::FINISHED);
            self.records.update(deleted, |record| {
                if !stays(record) {
                    *record = Record::FINISHED;
                }
            });
        }
        let is_unblocked = self.free_keys(Offset(0)..log_start);
        self.admit_keys();
        self.advance();
        self.announce(was_full, is_unblocked);
    }

    /// Releases all records of a member whose session has ended.
    pub fn release_member(&mut self, member: &Arc<str>) {
        self.release(|lock| lock.member == *member);
    }

    /// Releases records whose lock has lapsed, and ends the waits that are over.
    pub fn tick(&mut self, now: Mono) {
        if self.lock_check.take_if(|due| *due <= now).is_none() {
            return;
        }
        self.release(|lock| lock.until <= now);
        let locks = self.records.all().filter_map(|(_, record)| record.lock());
        self.lock_check = locks.map(|lock| lock.until).min();
        self.end_waits(now);
        self.repeat_failed_write(now);
    }

    /// When [`tick`](Self::tick) must be called next.
    #[must_use]
    pub const fn next_deadline(&self) -> Option<Mono> {
        self.lock_check
    }

    /// Takes the oldest output.
    pub fn poll_output(&mut self) -> Option<PartitionOutput> {
        self.outputs.pop_front()
    }

    /// Reports that the share coordinator has stored `write`.
    pub fn stored(&mut self, write: StateWriteId) {
        let Some(write) = self.write.take_if(|pending| pending.id == write) else {
            return;
        };
        let was_full = self.is_full();
        let (mut is_released, mut has_new_letters) = (false, false);
        for range in write.decisions.ranges {
            self.records.update(range.clone(), |record| {
                if let RecordState::Storing(_, outcome) = record.state {
                    record.set(outcome, true);
                    is_released |= outcome == Outcome::Available;
                    has_new_letters |= record.is_archiving();
                }
            });
            self.watch_waits(range.clone());
            is_released |= self.free_keys(range);
        }
        for batch in write.changes.iter().filter(|it| it.state.is_finished()) {
            is_released |= self.free_keys(batch.first_offset..batch.last_offset.next());
        }
        is_released |= self.free_keys(Offset(0)..write.start_offset);
        self.archiving_stored(&write.changes);
        if has_new_letters && !self.has_dead_letters {
            // Dead letters were turned off during the write.
            self.archive(self.records.start()..self.records.end());
        }
        for token in write.decisions.waiting {
            self.answer(token, ErrorCode::NONE);
        }
        self.advance();
        self.announce(was_full, is_released);
        self.write_state();
    }

    /// Reports that the share coordinator has refused `write` with `code`, or could not be reached. Members have
    /// their records again.
    ///
    /// The write may still arrive later, as long as this share partition is in memory. If the same leader reads the
    /// state again and then an old write arrives, finished records can become available.
    pub fn failed(&mut self, write: StateWriteId, code: ErrorCode) {
        let Some(write) = self.write.take_if(|pending| pending.id == write) else {
            return;
        };
        let mut earliest = None;
        for range in write.decisions.ranges {
            self.records.update(range, |record| {
                if let RecordState::Storing(lock, _) = &record.state {
                    earliest =
                        Some(earliest.map_or(lock.until, |until: Mono| until.min(lock.until)));
                    record.state = RecordState::Acquired(lock.clone());
                }
            });
        }
        if let Some(until) = earliest {
            self.check_locks_at(until);
        }
        for token in write.decisions.waiting {
            self.answer(token, client_code(code));
        }
        // They go with the next write, which something else has to cause unless the group has key order.
        self.changes = merge(&write.changes, &self.changes);
        cut(&mut self.changes, self.records.start());
        self.note_failed_write();
        if matches!(
            code,
            ErrorCode::FENCED_STATE_EPOCH | ErrorCode::FENCED_LEADER_EPOCH
        ) {
            self.close();
            self.outputs.push_back(PartitionOutput::Reload);
        }
        self.write_state();
    }

    /// Ends the service, when the broker no longer leads the partition. Waiting and later acknowledgements are
    /// refused with `NOT_LEADER_OR_FOLLOWER`, and nothing can be acquired.
    pub fn close(&mut self) {
        self.is_closed = true;
        self.outputs
            .retain(|output| matches!(output, PartitionOutput::Acknowledged { .. }));
        let pending = self.write.take().map(|write| write.decisions);
        let next = std::mem::take(&mut self.next);
        for decisions in pending.into_iter().chain([next]) {
            for token in decisions.waiting {
                self.answer(token, ErrorCode::NOT_LEADER_OR_FOLLOWER);
            }
        }
        self.records = InFlight::new(self.records.start());
        self.order = None;
        self.changes.clear();
        self.write_due = false;
        self.lock_check = None;
    }

    /// Makes acquired records available, or gives up those that were delivered as often as the limit says.
    fn release(&mut self, is_released: impl Fn(&Lock) -> bool) {
        let released: Vec<_> = self
            .records
            .all()
            .filter(|(_, record)| record.lock().is_some_and(&is_released))
            .map(|(range, record)| (range, record.delivery_count))
            .collect();
        if released.is_empty() {
            return;
        }
        let was_full = self.is_full();
        let mut is_available = false;
        for (range, delivery_count) in released {
            let outcome = if delivery_count >= self.config.delivery_count_limit {
                self.given_up(DeadLetterCause::DeliveryLimit)
            } else {
                is_available = true;
                Outcome::Available
            };
            self.change(range, delivery_count, outcome);
        }
        self.write_due = true;
        self.advance();
        self.announce(was_full, is_available);
        self.write_state();
    }

    /// Applies an outcome at once, and adds it to the next write.
    fn change(&mut self, range: Range<Offset>, delivery_count: i16, outcome: Outcome) {
        self.changes.push(StateBatch {
            first_offset: range.start,
            last_offset: range.end.plus(-1),
            state: outcome.state(),
            delivery_count,
        });
        self.records
            .update(range, |record| record.set(outcome, false));
    }

    /// Moves the start offset past finished records.
    fn advance(&mut self) {
        self.records.drop_finished();
    }

    /// Wakes waiting fetches if there is something new for them.
    fn announce(&mut self, was_full: bool, is_released: bool) {
        let has_room = was_full && !self.is_full();
        let is_ready = is_released && (self.order.is_none() || self.first_ready().is_some());
        if (has_room || is_ready) && !self.outputs.contains(&PartitionOutput::RecordsAvailable) {
            self.outputs.push_back(PartitionOutput::RecordsAvailable);
        }
    }

    fn check_locks_at(&mut self, until: Mono) {
        let earlier = self.lock_check.map_or(until, |check| check.min(until));
        self.lock_check = Some(earlier);
    }

    /// Requests the next write, unless one is on its way (P3).
    fn write_state(&mut self) {
        if self.write.is_some() || !std::mem::take(&mut self.write_due) {
            return;
        }
        self.join_stored_batches();
        let decisions = std::mem::take(&mut self.next);
        let changes = std::mem::take(&mut self.changes);
        let ranges = decisions.ranges.iter();
        let records = ranges.flat_map(|range| self.records.iter(range.clone()));
        let decided = records.filter_map(|(range, record)| match record.state {
            RecordState::Storing(_, outcome) => Some(StateBatch {
                first_offset: range.start,
                last_offset: range.end.plus(-1),
                state: outcome.state(),
                delivery_count: record.delivery_count,
            }),
            RecordState::Available
            | RecordState::Waiting(_)
            | RecordState::Acquired(_)
            | RecordState::Archiving { .. }
            | RecordState::Finished => None,
        });
        let mut batches = merge(&changes, &decided.collect::<Vec<_>>());
        cut(&mut batches, self.records.start());
        self.stored_batches = self.stored_batches.saturating_add(batches.len());
        let state = StateWrite {
            state_epoch: self.state_epoch,
            leader_epoch: self.leader_epoch,
            start_offset: self.records.start(),
            delivery_complete_count: self.records.finished(),
            batches,
        };
        let id = StateWriteId(self.last_write.0 + 1);
        self.last_write = id;
        self.write = Some(PendingWrite {
            id,
            start_offset: state.start_offset,
            decisions,
            changes,
        });
        self.outputs
            .push_back(PartitionOutput::WriteState { write: id, state });
    }

    /// Panics when an invariant is broken. For tests and simulation.
    pub fn check_invariants(&self) {
        self.records.check_invariants();
        self.check_key_order();
        let first = self.records.all().next();
        assert!(first.is_none_or(|(_, record)| record.state != RecordState::Finished));
        let pending = self.write.iter().flat_map(|write| &write.decisions.ranges);
        let decided: Vec<_> = pending.chain(&self.next.ranges).collect();
        for (range, record) in self.records.all() {
            match &record.state {
                RecordState::Acquired(lock) => {
                    assert!(self.lock_check.is_some_and(|check| check <= lock.until));
                }
                RecordState::Waiting(_) => {
                    assert!(
                        self.lock_check.is_some()
                            && self.lock_check <= self.queue.retry_time(record)
                    );
                }
                RecordState::Storing(..) => {
                    let is_stored = decided.iter().any(|decided| decided.contains(&range.start));
                    assert!(is_stored, "no write has the decision");
                }
                RecordState::Archiving { .. } => assert!(self.has_dead_letters, "D3"),
                RecordState::Available | RecordState::Finished => {}
            }
        }
        assert!(self.next.waiting.is_empty() || self.write.is_some());
    }
}

/// The outcome that a stored batch stands for. The cause of a dead letter is not stored, so the delivery count decides.
const fn stored_outcome(config: &ShareConfig, batch: StateBatch) -> Outcome {
    match batch.state {
        DeliveryState::ACKNOWLEDGED => Outcome::Acknowledged,
        DeliveryState::ARCHIVED => Outcome::Archived,
        DeliveryState::ARCHIVING if batch.delivery_count >= config.delivery_count_limit => {
            Outcome::DeadLetter(DeadLetterCause::DeliveryLimit)
        }
        DeliveryState::ARCHIVING => Outcome::DeadLetter(DeadLetterCause::Rejected),
        _ => Outcome::Available,
    }
}

/// The error code for a client whose acknowledgements the share coordinator has answered with `code`.
const fn client_code(code: ErrorCode) -> ErrorCode {
    match code {
        ErrorCode::FENCED_STATE_EPOCH | ErrorCode::FENCED_LEADER_EPOCH => {
            ErrorCode::NOT_LEADER_OR_FOLLOWER
        }
        ErrorCode::NOT_COORDINATOR
        | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
        | ErrorCode::COORDINATOR_NOT_AVAILABLE => ErrorCode::COORDINATOR_NOT_AVAILABLE,
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        _ => ErrorCode::UNKNOWN_SERVER_ERROR,
    }
}

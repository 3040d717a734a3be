//! The coordinator of the share partitions in one partition of `__share_group_state`.
//!
//! Responsible for the order of appends and replies, for timeouts, and for how much of the log is needed. The
//! rules for a single share partition are in `coordinator/state.rs`.
//!
//! C1  a request is decided on the state after all earlier ones, committed or not; its reply waits
//!     until the state that it depends on is committed
//! C2  every request gets one reply
//! C3  if an append fails, its change is undone, and later requests that were decided on it are refused; a later
//!     snapshot may still have the change
//! C4  the log is deleted only up to the oldest record that a load needs

mod decide;
mod state;
mod upkeep;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use ottla_protocol::{EncodeError, RecordError, share::ShareKey};
use ottla_types::{ErrorCode, Mono, Now, Offset, PartitionIndex, RequestToken, Saturate, TopicId};

use crate::request::{Call, Reply, Request, SharePartitionKey};
use state::{Change, ShareState};

/// The settings of a coordinator. The default is Apache Kafka's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CoordinatorConfig {
    /// `share.coordinator.snapshot.update.records.per.snapshot`.
    pub updates_per_snapshot: u32,
    /// `share.coordinator.cold.partition.snapshot.interval.ms`.
    pub idle_snapshot_interval: Duration,
    /// `share.coordinator.state.topic.prune.interval.ms`.
    pub prune_interval: Duration,
    /// `share.coordinator.write.timeout.ms`: how long a request waits for a commit. Then it is refused with
    /// `COORDINATOR_NOT_AVAILABLE`.
    pub write_timeout: Duration,
}

impl Default for CoordinatorConfig {
    fn default() -> Self {
        Self {
            updates_per_snapshot: 500,
            idle_snapshot_interval: Duration::from_secs(5 * 60),
            prune_interval: Duration::from_secs(5 * 60),
            write_timeout: Duration::from_secs(5),
        }
    }
}

/// Key and value of a record. A record without a value is a tombstone.
pub type KeyValue = (Vec<u8>, Option<Vec<u8>>);

/// Id of an append, from [`Output::Append`] until it is committed or has failed. Later appends have
/// greater ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WriteId(pub u64);

/// An action that the caller must carry out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Append the records, as one batch, to the coordinator's partition. Call
    /// [`appended`](Coordinator::appended) with the offset that they got, and
    /// [`committed`](Coordinator::committed) once the high watermark has passed them, or
    /// [`failed`](Coordinator::failed).
    Append {
        /// Id of the append.
        write: WriteId,
        /// Keys and values.
        records: Vec<KeyValue>,
    },
    /// Answer a request.
    Reply {
        /// The token it came with.
        token: RequestToken,
        /// The answer.
        reply: Reply,
    },
    /// Delete the records of the coordinator's partition below an offset. A load does not need them.
    DeleteRecords {
        /// The first offset that stays.
        before: Offset,
    },
}

/// Whether the coordinator serves requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Loading,
    Active,
    Unloaded,
}

/// A share partition of the coordinator.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Entry {
    committed: Option<ShareState>,
    /// The state after the pending appends. Only used while there are some.
    latest: Option<ShareState>,
    /// Number of changes in pending appends.
    pending: usize,
    /// Offset of the last committed snapshot; `None` if the caller did not tell.
    snapshot_at: Option<Offset>,
    /// When a request last changed the state, or the log was loaded.
    used: Mono,
}

impl Entry {
    const fn current(&self) -> Option<&ShareState> {
        if self.pending > 0 {
            self.latest.as_ref()
        } else {
            self.committed.as_ref()
        }
    }
}

/// A request that waits for a commit.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Waiting {
    token: RequestToken,
    reply: Reply,
    /// The share partition that the request is about.
    key: SharePartitionKey,
    /// When the request is refused.
    deadline: Mono,
}

/// An append that is not committed yet.
#[derive(Clone, Debug, PartialEq, Eq)]
struct PendingWrite {
    changes: Vec<(SharePartitionKey, Change)>,
    /// Offset of the first record, once it is known.
    offset: Option<Offset>,
    waiting: Vec<Waiting>,
}

/// Coordinator of the share partitions in one partition of `__share_group_state`.
///
/// Its caller first replays the records of the partition with [`load`](Self::load), then calls
/// [`loaded`](Self::loaded). After every call it carries out what
/// [`poll_output`](Self::poll_output) returns, and it calls [`tick`](Self::tick) when
/// [`next_deadline`](Self::next_deadline) is reached. When the broker stops leading the partition, it
/// calls [`unload`](Self::unload); a later leadership needs a new coordinator.
///
/// Spec: KIP-932.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Coordinator {
    config: CoordinatorConfig,
    phase: Phase,
    entries: BTreeMap<SharePartitionKey, Entry>,
    last_write: WriteId,
    writes: BTreeMap<WriteId, PendingWrite>,
    outputs: VecDeque<Output>,
    /// The offset behind the last committed record.
    log_end: Offset,
    /// Records below it are deleted, or will be soon.
    pruned: Offset,
    /// Whether a request has changed something since the last check for idle share partitions.
    is_active: bool,
    /// When idle share partitions get a snapshot; `None` if there is nothing to do.
    idle_check: Option<Mono>,
    /// When the log is pruned; `None` if there is nothing to do.
    prune_check: Option<Mono>,
}

impl Coordinator {
    /// A coordinator that has not loaded anything.
    #[must_use]
    pub const fn new(config: CoordinatorConfig) -> Self {
        Self {
            config,
            phase: Phase::Loading,
            entries: BTreeMap::new(),
            last_write: WriteId(0),
            writes: BTreeMap::new(),
            outputs: VecDeque::new(),
            log_end: Offset(0),
            pruned: Offset(0),
            is_active: false,
            idle_check: None,
            prune_check: None,
        }
    }

    /// Replays one record of the partition, which has this offset.
    ///
    /// # Errors
    /// If the record cannot be decoded. Nothing has changed then.
    pub fn load(
        &mut self,
        offset: Offset,
        key: &[u8],
        value: Option<&[u8]>,
    ) -> Result<(), RecordError> {
        let record_key = ShareKey::decode(key)?;
        let (group, topic_id, partition) = match &record_key {
            ShareKey::ShareSnapshot(key) => (&key.group_id, key.topic_id, key.partition),
            ShareKey::ShareUpdate(key) => (&key.group_id, key.topic_id, key.partition),
        };
        let key = SharePartitionKey {
            group: group.as_ref().into(),
            topic_id,
            partition: PartitionIndex(partition),
        };
        let change = match (value, &record_key) {
            (Some(value), _) => Some(Change::decode(&record_key.decode_value(value)?.0)),
            (None, ShareKey::ShareSnapshot(_)) => Some(Change::Delete),
            (None, ShareKey::ShareUpdate(_)) => None,
        };
        if self.log_end == Offset(0) {
            self.pruned = offset;
        }
        self.log_end = offset.next();
        if let Some(change) = change {
            self.commit_change(&key, &change, Some(offset));
        }
        Ok(())
    }

    /// Ends the replay: the coordinator serves requests from now on.
    pub fn loaded(&mut self, now: Now) {
        self.phase = Phase::Active;
        for entry in self.entries.values_mut() {
            entry.used = now.mono;
        }
        if !self.entries.is_empty() {
            self.start_checks(now.mono);
        }
    }

    /// The number of stored records that wait for a dead letter: those of one share partition, or of all.
    #[must_use]
    pub fn archiving_count(&self, of: Option<&SharePartitionKey>) -> i64 {
        let count = |entry: &Entry| -> i64 {
            let batches = entry.committed.iter().flat_map(|it| &it.batches);
            let archiving = batches.filter(|it| it.state == crate::batch::DeliveryState::ARCHIVING);
            archiving
                .map(|it| {
                    it.last_offset
                        .0
                        .saturating_sub(it.first_offset.0)
                        .saturating_add(1)
                })
                .fold(0, i64::saturating_add)
        };
        match of {
            Some(key) => self.entries.get(key).map_or(0, count),
            None => self
                .entries
                .values()
                .map(count)
                .fold(0, i64::saturating_add),
        }
    }

    /// Handles a request. [`poll_output`](Self::poll_output) returns the reply, now or later.
    pub fn handle(&mut self, now: Now, call: Call, request: &Request) {
        let token = call.token;
        let decided = match self.phase {
            Phase::Loading => Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS),
            Phase::Active => self.decide(now, call, request),
            Phase::Unloaded => Err(ErrorCode::NOT_COORDINATOR),
        };
        let (change, reply) = match decided {
            Ok(decided) => decided,
            Err(code) => return self.reply(token, Reply::Refused(code)),
        };
        let key = request.key().clone();
        let waiting = Waiting {
            token,
            reply,
            key: key.clone(),
            deadline: now.mono + self.config.write_timeout,
        };
        if let Some(change) = change {
            self.is_active = true;
            self.append(vec![(key.clone(), change)], vec![waiting]);
            if let Some(entry) = self.entries.get_mut(&key) {
                entry.used = now.mono;
            }
            return self.start_checks(now.mono);
        }
        // A summary is about the committed state.
        let is_pending = self
            .entries
            .get(&key)
            .is_some_and(|entry| entry.pending > 0);
        match self.writes.last_entry() {
            Some(mut last) if is_pending && !matches!(request, Request::Summary { .. }) => {
                last.get_mut().waiting.push(waiting);
            }
            _ => self.reply(token, waiting.reply),
        }
    }

    fn reply(&mut self, token: RequestToken, reply: Reply) {
        self.outputs.push_back(Output::Reply { token, reply });
    }

    fn refuse(&mut self, waiting: Vec<Waiting>, code: ErrorCode) {
        for waiting in waiting {
            self.reply(waiting.token, Reply::Refused(code));
        }
    }

    fn append(&mut self, changes: Vec<(SharePartitionKey, Change)>, waiting: Vec<Waiting>) {
        let encoded = changes.iter().map(|(key, change)| change.encode(key));
        let encoded: Result<Vec<KeyValue>, EncodeError> = encoded.collect();
        let Ok(records) = encoded else {
            return self.refuse(waiting, ErrorCode::UNKNOWN_SERVER_ERROR);
        };
        let write = WriteId(self.last_write.0 + 1);
        self.last_write = write;
        for (key, change) in &changes {
            let entry = self.entries.entry(key.clone()).or_default();
            if entry.pending == 0 {
                entry.latest.clone_from(&entry.committed);
            }
            change.apply(&mut entry.latest);
            entry.pending += 1;
        }
        let pending = PendingWrite {
            changes,
            offset: None,
            waiting,
        };
        self.writes.insert(write, pending);
        self.outputs.push_back(Output::Append { write, records });
    }

    /// Reports the offset of the first record of `write`. Without this call, the deletion of old
    /// records is delayed.
    pub fn appended(&mut self, write: WriteId, offset: Offset) {
        if let Some(pending) = self.writes.get_mut(&write) {
            pending.offset = Some(offset);
        }
    }

    /// The high watermark has passed the records of `write`, and so those of all earlier appends.
    pub fn committed(&mut self, _now: Now, write: WriteId) {
        while let Some(first) = self.writes.first_entry().filter(|e| *e.key() <= write) {
            let pending = first.remove();
            for waiting in pending.waiting {
                self.reply(waiting.token, waiting.reply);
            }
            for (index, (key, change)) in pending.changes.iter().enumerate() {
                let offset = pending.offset.map(|first| first.plus(index.saturate()));
                if let Some(entry) = self.entries.get_mut(key) {
                    entry.pending -= 1;
                }
                self.commit_change(key, change, offset);
                self.log_end =
                    offset.map_or(self.log_end, |offset| self.log_end.max(offset.next()));
            }
        }
    }

    /// Applies a change whose record is committed at `offset`.
    fn commit_change(&mut self, key: &SharePartitionKey, change: &Change, offset: Option<Offset>) {
        let entry = self.entries.entry(key.clone()).or_default();
        change.apply(&mut entry.committed);
        if matches!(change, Change::Snapshot(_)) {
            entry.snapshot_at = offset.or(entry.snapshot_at);
        }
        self.settle(key);
    }

    /// Forgets what is not needed without pending appends.
    fn settle(&mut self, key: &SharePartitionKey) {
        if let Some(entry) = self.entries.get_mut(key)
            && entry.pending == 0
        {
            entry.latest = None;
            if entry.committed.is_none() {
                self.entries.remove(key);
            }
        }
    }

    /// Reports that the records of `write` are not in the log. The requests that depend on them are
    /// refused (C3).
    pub fn failed(&mut self, _now: Now, write: WriteId, code: ErrorCode) {
        let Some(PendingWrite {
            changes, waiting, ..
        }) = self.writes.remove(&write)
        else {
            return;
        };
        let mut refused = waiting;
        for (key, _) in &changes {
            let Some(entry) = self.entries.get_mut(key) else {
                continue;
            };
            entry.pending -= 1;
            entry.latest.clone_from(&entry.committed);
            for (_, later) in self.writes.range_mut(write..) {
                refused.extend(later.waiting.extract_if(.., |waiting| waiting.key == *key));
            }
            for (_, change) in self
                .writes
                .values()
                .flat_map(|w| &w.changes)
                .filter(|c| c.0 == *key)
            {
                change.apply(&mut entry.latest);
            }
            self.settle(key);
        }
        self.refuse(refused, code.to_coordinator_error());
    }

    /// The topics that have share partitions with a state.
    #[must_use]
    pub fn topics(&self) -> BTreeSet<TopicId> {
        self.entries.keys().map(|key| key.topic_id).collect()
    }

    /// The share partitions with a state.
    pub fn keys(&self) -> impl Iterator<Item = &SharePartitionKey> {
        self.entries.keys()
    }

    /// Whether a share partition has a state.
    #[must_use]
    pub fn has_state(&self, key: &SharePartitionKey) -> bool {
        self.entries.contains_key(key)
    }

    /// Deletes the state of the share partitions of deleted topics.
    pub fn topics_deleted(&mut self, now: Now, topics: &[TopicId]) {
        if self.phase != Phase::Active {
            return;
        }
        let is_deleted = |(key, entry): &(&SharePartitionKey, &Entry)| {
            topics.contains(&key.topic_id) && entry.current().is_some()
        };
        let deleted = self.entries.iter().filter(is_deleted);
        let deleted = deleted.map(|(key, _)| (key.clone(), Change::Delete));
        let deleted: Vec<_> = deleted.collect();
        if !deleted.is_empty() {
            self.append_unasked(deleted);
            self.start_checks(now.mono);
        }
    }

    /// Refuses requests that have waited too long for a commit, takes snapshots of idle share
    /// partitions, and requests the deletion of records that are no longer needed.
    pub fn tick(&mut self, now: Now) {
        let is_late = |waiting: &mut Waiting| waiting.deadline <= now.mono;
        let waiting = self.writes.values_mut();
        let late = waiting.flat_map(|write| write.waiting.extract_if(.., is_late));
        let late: Vec<_> = late.collect();
        self.refuse(late, ErrorCode::COORDINATOR_NOT_AVAILABLE);
        let is_due = |due: &mut Mono| *due <= now.mono;
        if self.idle_check.take_if(is_due).is_some() {
            self.snapshot_idle(now);
        }
        if self.prune_check.take_if(is_due).is_some() {
            self.prune(now.mono);
        }
    }

    /// When [`tick`](Self::tick) must be called next.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        let mut waiting = self.writes.values().flat_map(|write| &write.waiting);
        let waiting = waiting.next().map(|waiting| waiting.deadline);
        let checks = [waiting, self.idle_check, self.prune_check];
        checks.into_iter().flatten().min()
    }

    /// Takes the oldest output.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Stops the coordinator, when the broker no longer leads the partition: refuses all waiting and all
    /// later requests with `NOT_COORDINATOR`.
    pub fn unload(&mut self) {
        // Appends that were not taken yet are dropped: another broker is the coordinator now.
        self.outputs
            .retain(|output| matches!(output, Output::Reply { .. }));
        for write in std::mem::take(&mut self.writes).into_values() {
            self.refuse(write.waiting, ErrorCode::NOT_COORDINATOR);
        }
        *self = Self {
            phase: Phase::Unloaded,
            last_write: self.last_write,
            outputs: std::mem::take(&mut self.outputs),
            ..Self::new(self.config.clone())
        };
    }

    /// Panics when an invariant is broken. For tests and simulation.
    pub fn check_invariants(&self) {
        for (key, entry) in &self.entries {
            let changes = self.writes.values().flat_map(|write| &write.changes);
            let changes: Vec<_> = changes.filter(|(of, _)| of == key).collect();
            assert_eq!(changes.len(), entry.pending);
            assert!(entry.pending > 0 || (entry.committed.is_some() && entry.latest.is_none()));
            let mut latest = entry.committed.clone();
            for (_, change) in changes {
                change.apply(&mut latest);
            }
            assert_eq!(entry.current(), latest.as_ref(), "C1");
            let needed = entry.snapshot_at.filter(|_| entry.committed.is_some());
            assert!(needed.is_none_or(|at| self.pruned <= at), "C4");
        }
    }
}

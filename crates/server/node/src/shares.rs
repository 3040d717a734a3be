//! The partitions that this node leads, as share groups see them, and the sessions of the groups' members.
//!
//! The rules are in the state machines of `ottla_shares`. This module reads the state of a share partition from its
//! coordinator when a member first fetches from it, stores changes there, and wakes the requests that wait for either.
//!
//! Q1  a share partition serves one leader epoch; for a new one its state is read again
//! Q2  a fetch registers with the share partition before it looks for records, so that it misses no change
//! Q3  the lock of a share partition is never held while the log is read, since the disk may be slow
//! Q4  a share partition that has outlived the sessions of its group compares its state with the stored one before it
//!     continues, since an administrator may have changed that
//! Q5  with key order, a record is not delivered again while a member may still work on it within its lock

mod dead_letters;
mod excerpt;
mod index;
mod keys;
mod read_size;
mod reset;
mod settings;
mod takeover;
mod waits;

use std::{collections::BTreeMap, sync::Arc, task::Poll};

use ottla_shares::{
    Acknowledge, AcknowledgementBatch, AcquireLimits, AcquiredRecords, LogBatch, LogRead,
    PartitionOutput, QueueConfig, Reply, Request, SessionKey, SharePartition, SharePartitionKey,
    ShareSessions, StateWriteId, StoredState, TopicIdPartition,
};
use ottla_types::{
    ErrorCode, LeaderEpoch, Mono, Now, Offset, RequestToken, Saturate, WallMs, effort,
};
use ottla_wire::Chunk;
use parking_lot::{Mutex, MutexGuard};
use tracing::error;

use self::{
    dead_letters::{GroupLetters, Letters},
    index::ShareIndex,
    read_size::{ReadSize, Wanted},
    takeover::Takeover,
};
use crate::{
    context::NodeContext,
    messages::{Message, ShareHandle, StateRequest, StateSender},
    partitions::{Alarm, Output, Partition, ReadBound, SharedRead, Skipper},
    remote::RemoteLogs,
};

pub(crate) use settings::SharePartitionSettings;
pub use waits::QueueMetrics;

/// The share partitions of this node.
#[derive(Debug)]
pub(crate) struct SharePartitions {
    context: Arc<NodeContext>,
    remote: Arc<RemoteLogs>,
    partitions: Mutex<ShareIndex>,
    sessions: Mutex<ShareSessions>,
    acknowledgements: Mutex<Acknowledgements>,
    /// The next check for lapsed locks of records, and for dead letters to try again.
    next_check: Alarm,
    /// The groups with a dead-letter topic that this node has served.
    letter_groups: Mutex<BTreeMap<Arc<str>, GroupLetters>>,
}

/// The acknowledgements whose outcome was not taken yet.
#[derive(Debug, Default)]
struct Acknowledgements {
    last: u64,
    /// The request of each, and the outcome.
    pending: BTreeMap<RequestToken, (RequestToken, Option<ErrorCode>)>,
}

/// An acknowledgement: its outcome, or the token under which that will be known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PendingAcknowledgement {
    Done(ErrorCode),
    Waiting(RequestToken),
}

/// A partition as one share group sees it.
#[derive(Debug)]
pub(crate) struct SharedPartition {
    key: SharePartitionKey,
    partition: Arc<Partition>,
    /// The leader epoch that it serves (Q1).
    leader_epoch: LeaderEpoch,
    read_size: ReadSize,
    state: Mutex<SharedState>,
}

#[derive(Debug)]
struct SharedState {
    /// The state as the share coordinator has it; `None` until it was read.
    stored: Option<StoredState>,
    /// The time of the first fetch, from which `by_duration` counts back.
    first_fetch: Option<WallMs>,
    /// `None` before the first fetch that finds the state.
    machine: Option<SharePartition>,
    /// Why the state cannot be read, or is out of date.
    fault: Option<ErrorCode>,
    settings: SharePartitionSettings,
    letters: Letters,
    /// `Some` while members may still work on records of an earlier leader (Q5).
    takeover: Option<Takeover>,
    /// The start offset and the number of finished records after it, and the time since which they are unchanged.
    progress: Option<((Offset, i64), Mono)>,
    /// Fetches that wait for a change (Q2).
    waiting: Vec<RequestToken>,
}

/// The part of the log to read for a fetch.
#[derive(Debug)]
struct NextRead {
    from: Offset,
    /// The offset from which the read must have as many records as the member wants.
    first_new: Offset,
    /// The offset from which a group with key order needs the keys.
    keys_from: Option<Offset>,
    bound: ReadBound,
}

/// Records that a member has acquired.
#[derive(Debug)]
pub(crate) struct Acquired {
    /// Whole batches of the log, or excerpts of them in a group with key order.
    pub(crate) records: Chunk,
    /// The records in them that belong to the member.
    pub(crate) ranges: Vec<AcquiredRecords>,
}

impl SharePartitions {
    pub(crate) fn new(context: Arc<NodeContext>, remote: Arc<RemoteLogs>) -> Self {
        let max_sessions = context.static_config().shares.max_sessions.saturate();
        Self {
            context,
            remote,
            partitions: Mutex::default(),
            sessions: Mutex::new(ShareSessions::new(max_sessions)),
            acknowledgements: Mutex::default(),
            next_check: Alarm::default(),
            letter_groups: Mutex::default(),
        }
    }

    /// Panics if an invariant of the sessions or of a share partition is broken.
    pub(crate) fn check_invariants(&self) {
        self.sessions.lock().check_invariants();
        let all = self.partitions.lock().all();
        for shared in all {
            if let Some(machine) = &shared.state.lock().machine {
                machine.check_invariants();
            }
        }
    }

    pub(crate) fn sessions(&self) -> MutexGuard<'_, ShareSessions> {
        self.sessions.lock()
    }

    fn get(&self, key: &SharePartitionKey) -> Option<Arc<SharedPartition>> {
        self.partitions.lock().get(key)
    }

    fn all(&self) -> Vec<Arc<SharedPartition>> {
        self.partitions.lock().all()
    }

    fn of_group(&self, group: &Arc<str>) -> Vec<Arc<SharedPartition>> {
        self.partitions.lock().of_group(group)
    }

    /// The outcome of an acknowledgement, once it is known.
    pub(crate) fn outcome(&self, pending: PendingAcknowledgement) -> Option<ErrorCode> {
        let token = match pending {
            PendingAcknowledgement::Done(code) => return Some(code),
            PendingAcknowledgement::Waiting(token) => token,
        };
        let mut acknowledgements = self.acknowledgements.lock();
        let code = acknowledgements.pending.get(&token)?.1?;
        acknowledgements.pending.remove(&token);
        Some(code)
    }

    /// The request no longer waits for an acknowledgement.
    pub(crate) fn forget(&self, pending: PendingAcknowledgement) {
        if let PendingAcknowledgement::Waiting(token) = pending {
            self.acknowledgements.lock().pending.remove(&token);
        }
    }

    /// Takes a share partition out of service, since its state must be read again.
    fn remove(&self, shared: &Arc<SharedPartition>) {
        self.partitions.lock().remove(shared);
    }

    /// Carries out what a state machine orders. Called with the lock of the share partition.
    fn process(
        &self,
        shared: &Arc<SharedPartition>,
        state: &mut SharedState,
        out: &mut Vec<Output>,
    ) {
        let Some(machine) = &mut state.machine else {
            return;
        };
        while let Some(output) = machine.poll_output() {
            match output {
                PartitionOutput::WriteState { write, state } => {
                    let key = shared.key.clone();
                    let asked = StateRequest {
                        request: Request::Write { key, state },
                        sender: StateSender::Writer(shared.handle(), write),
                    };
                    out.push(Output::Message(Message::share_state(asked)));
                }
                PartitionOutput::Acknowledged { token, code } => {
                    let mut acknowledgements = self.acknowledgements.lock();
                    if let Some((caller, outcome)) = acknowledgements.pending.get_mut(&token) {
                        *outcome = Some(code);
                        out.push(Output::Wake(*caller));
                    }
                }
                PartitionOutput::RecordsAvailable => {
                    out.extend(state.waiting.drain(..).map(Output::Wake));
                }
                PartitionOutput::Reload => {
                    state.fault = Some(ErrorCode::NOT_LEADER_OR_FOLLOWER);
                    self.remove(shared);
                    out.extend(state.waiting.drain(..).map(Output::Wake));
                }
            }
        }
        if let Some(deadline) = machine.next_deadline() {
            self.next_check.set(deadline, out);
        }
        self.request_letters(shared, state, out);
    }

    /// Releases the records whose lock has lapsed, and tries dead letters again.
    pub(crate) fn tick(&self, now: Mono, out: &mut Vec<Output>) {
        if !self.next_check.take_if_due(now) {
            return;
        }
        for shared in self.all() {
            let mut state = shared.state.lock();
            if let Some(machine) = &mut state.machine {
                machine.tick(now);
            }
            shared.retry_letters(now, &mut state, out);
            self.review_takeover(now, &shared, &mut state, out);
            self.process(&shared, &mut state, out);
        }
    }

    /// When [`Self::tick`] is due.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.next_check.due()
    }

    /// To be called when a partition was removed from this node.
    pub(crate) fn partition_removed(&self, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        let of_partition = self.partitions.lock().of_partition(partition);
        for shared in of_partition {
            self.close(&shared, out);
        }
        let place = (partition.topic_id(), partition.index());
        self.partitions
            .lock()
            .forget_suspended(|key| (key.topic_id, key.partition) == place);
    }

    /// To be called when the leader or the leader epoch of a partition has changed (Q1).
    pub(crate) fn role_changed(&self, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        let of_partition = self.partitions.lock().of_partition(partition);
        for shared in of_partition {
            let is_served = partition.is_led() && partition.leader_epoch() == shared.leader_epoch;
            if !is_served {
                self.close(&shared, out);
            }
        }
    }

    fn close(&self, shared: &Arc<SharedPartition>, out: &mut Vec<Output>) {
        self.remove(shared);
        self.stop(shared, &mut shared.state.lock(), out);
    }

    /// Ends the service of a share partition that was removed.
    fn stop(&self, shared: &Arc<SharedPartition>, state: &mut SharedState, out: &mut Vec<Output>) {
        (state.fault, state.takeover) = (Some(ErrorCode::NOT_LEADER_OR_FOLLOWER), None);
        if let Some(machine) = &mut state.machine {
            machine.close();
        }
        self.process(shared, state, out);
        out.extend(state.waiting.drain(..).map(Output::Wake));
    }

    /// Drops a share partition from memory if its group has no session here, no member may hold a record, all changes are
    /// stored, and all dead letters are written.
    fn remove_unused(&self, shared: &Arc<SharedPartition>, state: &mut SharedState) {
        let machine = state.machine.as_ref();
        if state.takeover.is_some()
            || machine.is_some_and(|it| it.has_unstored_changes() || it.has_ordered_locks())
        {
            return;
        }
        // A session that begins now looks for the share partition afterwards, and does not find it.
        let mut partitions = self.partitions.lock();
        if !self.sessions.lock().has_sessions(&shared.key.group) && !state.stay_for_letters() {
            match state
                .machine
                .as_ref()
                .filter(|_| state.settings.queue.is_on())
            {
                Some(machine) => partitions.suspend(shared, machine.retry_times()),
                None => partitions.remove(shared),
            }
        }
    }

    /// Ends the session of a member, if that has not happened yet, and releases its records.
    pub(crate) fn session_ended(&self, session: &SessionKey, out: &mut Vec<Output>) {
        self.sessions.lock().end(session);
        self.release_member(session, |_| true, out);
    }

    /// Releases the records that a member has kept in a group with key order, when it returns with a new session (Q5).
    pub(crate) fn session_began(&self, session: &SessionKey, out: &mut Vec<Output>) {
        self.release_member(session, |it| it.has_key_order, out);
    }

    /// Ends the sessions of a closed connection. With key order, their members keep their records (Q5).
    pub(crate) fn connection_closed(&self, connection: u64, out: &mut Vec<Output>) {
        let connection = ottla_shares::ConnectionId(connection);
        let ended = self.sessions.lock().connection_closed(connection);
        for session in ended {
            self.release_member(&session, |it| !it.has_key_order, out);
        }
    }

    /// Releases the records of a member if its group's settings match.
    fn release_member(
        &self,
        session: &SessionKey,
        matches: fn(&QueueConfig) -> bool,
        out: &mut Vec<Output>,
    ) {
        for shared in self.of_group(&session.group) {
            let state = &mut *shared.state.lock();
            if let Some(machine) = &mut state.machine
                && matches(&state.settings.queue)
            {
                machine.release_member(&session.member);
            }
            self.process(&shared, state, out);
            self.remove_unused(&shared, state);
        }
    }

    /// Gives the share partitions of a group its new settings.
    pub(crate) fn settings_changed(
        &self,
        group: &Arc<str>,
        settings: &SharePartitionSettings,
        out: &mut Vec<Output>,
    ) {
        if !settings.queue.is_on() {
            self.partitions
                .lock()
                .forget_suspended(|key| key.group == *group);
        }
        for shared in self.of_group(group) {
            let mut state = shared.state.lock();
            state.settings = settings.clone();
            if let Some(machine) = &mut state.machine {
                machine.set_config(settings.config.clone());
                machine.set_queue(settings.queue);
            }
            out.extend(state.waiting.drain(..).map(Output::Wake));
            self.process(&shared, &mut state, out);
        }
    }
}

impl SharedPartition {
    fn handle(self: &Arc<Self>) -> ShareHandle {
        Arc::<Self>::clone(self)
    }

    /// The request for the stored state.
    fn read_state(self: &Arc<Self>) -> Output {
        Output::Message(Message::share_state(StateRequest {
            request: Request::Read {
                key: self.key.clone(),
                leader_epoch: self.leader_epoch,
            },
            sender: StateSender::Reader(self.handle()),
        }))
    }

    /// Removes a fetch from those that wait for a change.
    pub(crate) fn stop_waiting(&self, token: RequestToken) {
        self.state
            .lock()
            .waiting
            .retain(|waiting| *waiting != token);
    }

    pub(crate) const fn partition(&self) -> &Arc<Partition> {
        &self.partition
    }

    /// How far the group reads.
    pub(crate) fn bound(&self) -> ReadBound {
        self.state.lock().settings.bound
    }
}

impl SharePartitions {
    /// The settings of a share group.
    pub(crate) fn share_settings(&self, group: &str) -> SharePartitionSettings {
        let image = self.context.image();
        SharePartitionSettings::new(
            &self.context.config(),
            image.configs().group(group).map(|map| &**map),
        )
    }

    /// A share partition. Its state is read from the share coordinator when it is first used.
    pub(crate) fn shared_partition(
        &self,
        group: &Arc<str>,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) -> Arc<SharedPartition> {
        let key = SharePartitionKey {
            group: Arc::clone(group),
            topic_id: partition.topic_id(),
            partition: partition.index(),
        };
        let leader_epoch = partition.leader_epoch();
        if let Some(known) = self.get(&key) {
            if known.leader_epoch == leader_epoch && Arc::ptr_eq(&known.partition, partition) {
                return known;
            }
            self.close(&known, out);
        }
        let shared = Arc::new(SharedPartition {
            key,
            partition: Arc::clone(partition),
            leader_epoch,
            read_size: ReadSize::default(),
            state: Mutex::new(SharedState {
                stored: None,
                first_fetch: None,
                machine: None,
                fault: None,
                settings: self.share_settings(group),
                letters: Letters::default(),
                takeover: None,
                progress: None,
                waiting: Vec::new(),
            }),
        });
        let other = self.partitions.lock().get_or_insert(&shared);
        if !Arc::ptr_eq(&other, &shared) {
            // Another request was faster.
            return other;
        }
        out.push(shared.read_state());
        shared
    }

    /// Passes a member's acknowledgements to a share partition. `caller` is woken when they are stored.
    pub(crate) fn acknowledge(
        &self,
        now: Now,
        caller: RequestToken,
        (session, partition): (&SessionKey, &Partition),
        (batches, is_renewal): (Vec<AcknowledgementBatch>, bool),
        out: &mut Vec<Output>,
    ) -> PendingAcknowledgement {
        let key = SharePartitionKey {
            group: Arc::clone(&session.group),
            topic_id: partition.topic_id(),
            partition: partition.index(),
        };
        let unknown = PendingAcknowledgement::Done(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        let Some(shared) = self.get(&key) else {
            return unknown;
        };
        let mut state = shared.state.lock();
        let Some(machine) = &mut state.machine else {
            return unknown;
        };
        let token = {
            let mut acknowledgements = self.acknowledgements.lock();
            acknowledgements.last += 1;
            let token = RequestToken(acknowledgements.last);
            acknowledgements.pending.insert(token, (caller, None));
            token
        };
        let request = Acknowledge {
            token,
            member: Arc::clone(&session.member),
            batches,
            is_renewal,
        };
        machine.acknowledge(now.mono, &request);
        self.process(&shared, &mut state, out);
        PendingAcknowledgement::Waiting(token)
    }

    /// Acquires records for a member. If there are none, `waiting` is woken when that may have changed; new records of the
    /// log do not wake it.
    pub(crate) fn acquire(
        &self,
        mut now: Now,
        (shared, member): (&Arc<SharedPartition>, &Arc<str>),
        (limits, max_bytes): (AcquireLimits, usize),
        waiting: RequestToken,
        out: &mut Vec<Output>,
    ) -> Result<Option<Acquired>, ErrorCode> {
        for _ in 0..MAX_READS {
            let next = self.next_read(now, shared, member, waiting, out)?;
            let Some(NextRead {
                from,
                first_new,
                keys_from,
                bound,
            }) = next
            else {
                return Ok(None);
            };
            let wanted = Wanted {
                first_new,
                max_records: limits.max_records.saturate(),
                max_bytes,
            };
            let read = |size| {
                let (partition, range) = (&shared.partition, (from, size, bound));
                match self
                    .remote
                    .read_shared(now.mono, partition, range, Some(waiting))?
                {
                    Poll::Ready(read) => Ok(read),
                    Poll::Pending => Err(None),
                }
            };
            let read = match shared.read_size.read(wanted, read) {
                Ok(read) => read,
                // The group waits for the object store, or begins behind the end of the log.
                Err(None | Some(ErrorCode::OFFSET_OUT_OF_RANGE)) => return Ok(None),
                Err(Some(code)) => return Err(code),
            };
            let keys = keys_from.map(|first| self.read_keys(shared, &read, first));
            let keys = match keys {
                Some(Err(code)) if keys_from == Some(from) => return Err(code),
                // The records before an unreadable batch are still delivered.
                Some(Err(_)) | None => None,
                Some(Ok(keys)) => keys,
            };
            if keys.is_some() {
                effort::advance(&mut now);
            }
            let batches: Vec<LogBatch> = read.batches.iter().map(|(batch, _)| *batch).collect();
            let log_read = LogRead {
                from,
                batches: &batches,
            };
            let mut state = shared.state.lock();
            if let Some(fault) = state.fault {
                return Err(fault);
            }
            let Some(machine) = &mut state.machine else {
                return Ok(None);
            };
            if let Some(keys) = keys {
                machine.add_keys(keys.part, keys.records);
            }
            let ranges = machine.acquire(now.mono, member, log_read, limits);
            let is_at_end = batches.is_empty() || machine.fetch_offset() == Some(from);
            self.process(shared, &mut state, out);
            if !ranges.is_empty() {
                state.waiting.retain(|token| *token != waiting);
                if !state.settings.queue.has_key_order {
                    return Ok(Some(Acquired::new(&read, ranges)));
                }
                drop(state);
                let acquired = self.excerpt(now.mono, (shared, member), &read, &ranges, out);
                if !acquired.ranges.is_empty() {
                    return Ok(Some(acquired));
                }
            } else if is_at_end {
                return Ok(None);
            }
            // All of it was aborted, or other members were faster.
        }
        // Yield to other requests, and continue afterwards.
        out.push(Output::Wake(waiting));
        Ok(None)
    }

    /// Where to read the log for the next fetch of a share partition, and how far; `None` if there is nothing to fetch.
    /// Registers the fetch (Q2).
    fn next_read(
        &self,
        now: Now,
        shared: &Arc<SharedPartition>,
        member: &Arc<str>,
        waiting: RequestToken,
        out: &mut Vec<Output>,
    ) -> Result<Option<NextRead>, ErrorCode> {
        let mut state = shared.state.lock();
        if let Some(fault) = state.fault {
            return Err(fault);
        }
        if !state.waiting.contains(&waiting) {
            state.waiting.push(waiting);
        }
        if shared.must_compare_state(&mut state, out) {
            return Ok(None);
        }
        if state.machine.is_none()
            && let Some(stored) = state.stored.clone()
        {
            let settings = state.settings.clone();
            let began = *state.first_fetch.get_or_insert(now.wall);
            drop(state);
            let stored = if stored.start_offset == Offset::NONE {
                let fetch = (now.mono, began, waiting);
                let Some(start_offset) = self.first_offset(fetch, &shared.partition, &settings)
                else {
                    return Ok(None);
                };
                StoredState {
                    start_offset,
                    ..stored
                }
            } else {
                stored
            };
            state = shared.state.lock();
            if state.machine.is_none() {
                self.load(now.mono, shared, &mut state, &stored);
            }
        }
        if self.waits_for_holders(now.mono, shared, member, &mut state, out) {
            return Ok(None);
        }
        state.note_progress(now.mono);
        let (bound, queue) = (state.settings.bound, state.settings.queue);
        let Some(machine) = &mut state.machine else {
            return Ok(None);
        };
        let skipped = pass_deleted(machine, shared.partition.log().log_start_offset());
        if queue.has_key_order {
            let place = TopicIdPartition {
                topic_id: shared.key.topic_id,
                partition: shared.key.partition,
            };
            machine.set_members(self.sessions.lock().members_of(&shared.key.group, place));
        }
        let (from, keys_from) = (machine.fetch_offset(), machine.keys_offset());
        // In a queue, the new records may be far from the first one that is ready.
        let first_new = from
            .filter(|_| queue.is_on())
            .unwrap_or_else(|| machine.end_offset());
        self.process(shared, &mut state, out);
        drop(state);
        if let Some((from, finished)) = skipped {
            let group = Skipper::ShareGroup(Arc::clone(&shared.key.group));
            shared.partition.note_skip(now.mono, group, from, finished);
        }
        Ok(from.map(|from| NextRead {
            from,
            first_new,
            keys_from,
            bound,
        }))
    }

    /// Creates the state machine from the stored state.
    fn load(
        &self,
        now: Mono,
        shared: &SharedPartition,
        state: &mut SharedState,
        stored: &StoredState,
    ) {
        // The settings may have changed since the first fetch, while the share partition was not listed yet.
        state.settings = self.share_settings(&shared.key.group);
        let SharePartitionSettings { config, queue, .. } = &state.settings;
        let mut machine =
            SharePartition::with_dead_letters(config.clone(), shared.leader_epoch, stored);
        machine.set_queue(*queue);
        let suspended = self.partitions.lock().take_suspended(shared);
        let may_be_held = suspended.is_none()
            && shared.leader_epoch > LeaderEpoch(0)
            && machine.start_offset() < shared.partition.log().log_end_offset();
        state.takeover = (queue.has_key_order && may_be_held)
            .then(|| Takeover::new(now, config.record_lock_duration));
        machine.resume_waits(now, suspended.flatten());
        state.machine = Some(machine);
        self.apply_letter_settings(shared, state);
    }

    /// Takes the reply of a share coordinator: to `write`, or to the read of the state.
    pub(crate) fn share_state_answered(
        &self,
        now: Mono,
        sender: ShareHandle,
        write: Option<StateWriteId>,
        reply: Reply,
        out: &mut Vec<Output>,
    ) {
        let Ok(shared) = &sender.downcast::<SharedPartition>() else {
            error!("The reply of a share coordinator is for no share partition. This is a bug.");
            return;
        };
        let mut state = shared.state.lock();
        match (write, reply) {
            (Some(write), reply) => {
                if matches!(reply, Reply::Refused(_)) {
                    state.letters.write_failed(now);
                }
                if let Some(machine) = &mut state.machine {
                    match reply {
                        Reply::Refused(code) => machine.failed(write, code),
                        Reply::Done | Reply::State(_) | Reply::Summary(_) => machine.stored(write),
                    }
                }
            }
            (None, reply) if state.machine.is_some() => {
                self.compare_state(now, shared, &mut state, &reply, out)
            }
            (None, Reply::State(stored)) => {
                state.stored = Some(stored);
                out.extend(state.waiting.drain(..).map(Output::Wake));
            }
            (None, Reply::Refused(code)) => {
                state.fault = Some(match code {
                    // The group coordinator has not initialized it yet, or has deleted it.
                    ErrorCode::INVALID_REQUEST => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                    _ => ErrorCode::NOT_LEADER_OR_FOLLOWER,
                });
                self.remove(shared);
                out.extend(state.waiting.drain(..).map(Output::Wake));
            }
            (None, Reply::Done | Reply::Summary(_)) => {}
        }
        self.process(shared, &mut state, out);
        self.remove_unused(shared, &mut state);
    }
}

/// Moves a share partition past the records before `log_start`. If some were unfinished, returns the former start offset, and
/// the number of the others.
fn pass_deleted(machine: &mut SharePartition, log_start: Offset) -> Option<(Offset, i64)> {
    let done = |it: &SharePartition| it.start_offset().0 + it.finished_count();
    let (start, before) = (machine.start_offset(), done(machine));
    machine.log_start_moved(log_start);
    let missed = done(machine) - before;
    (missed > 0).then(|| (start, log_start.0 - start.0 - missed))
}

/// Number of reads in which a fetch may find nothing before other requests have their turn.
const MAX_READS: usize = 8;

impl Acquired {
    /// `ranges` is not empty.
    fn new(read: &SharedRead, ranges: Vec<AcquiredRecords>) -> Self {
        let first = ranges.first().map_or(Offset::NONE, |it| it.first_offset);
        let last = ranges.last().map_or(Offset::NONE, |it| it.last_offset);
        let belongs = |batch: &LogBatch| batch.last_offset >= first && batch.first_offset <= last;
        let mut places = read.batches.iter().filter(|(batch, _)| belongs(batch));
        let begin = places.next().map_or(0..0, |(_, place)| place.clone());
        let end = places.next_back().map_or(begin.end, |(_, place)| place.end);
        let mut records = read.data.slice(begin.start..end);
        if records.len() < read.data.len() / 2 {
            // The response would keep the whole read in memory, but count only this part.
            records = records.to_vec().into();
        }
        Self {
            records: records.into(),
            ranges,
        }
    }
}

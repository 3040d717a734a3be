//! The body of this crate's fuzz target.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_shares::{
    Acknowledge, AcknowledgementBatch, AcquireLimits, AcquireMode, Call, Coordinator,
    CoordinatorConfig, KeyValue, LogBatch, LogRead, Output, PartitionOutput, QueueConfig,
    QueueWaits, Reply, Request, ShareConfig, SharePartition, SharePartitionKey, StateBatch,
    StateWrite, StateWriteId, StoredState, WriteId,
};
use ottla_types::{
    ErrorCode, LeaderEpoch, Mono, Now, Offset, PartitionIndex, RequestToken, TopicId, WallMs,
};

/// Three members of a share group, a partition whose leader changes, and a share coordinator that moves, whose
/// appends fail, and which gets some writes late: no record is held by two members, none is delivered after a
/// member was told that it is finished, and in the end all are finished.
///
/// The steps run again with a retry backoff, and with key order too. No retry may be early, and no record may be delivered
/// before the share coordinator has stored that the earlier ones with its key are finished.
///
/// Each step takes two bytes: what happens, and to whom or how much.
pub(crate) fn shares(data: &[u8]) {
    let mut queue = QueueConfig::default();
    run(data, queue);
    queue.retry_backoff = Duration::from_millis(700);
    queue.max_retry_backoff = Duration::from_secs(2);
    run(data, queue);
    queue.has_key_order = true;
    run(data, queue);
}

fn run(data: &[u8], queue: QueueConfig) {
    let mut world = World::new(queue);
    for &[action, argument] in data.as_chunks().0 {
        world.step(action, argument);
        world.partition.check_invariants();
        world.coordinator.check_invariants();
    }
    world.settle();
}

const MEMBERS: [&str; 3] = ["a", "b", "c"];
const LOCK: Duration = Duration::from_secs(10);

/// A record that a member has acquired.
struct Held {
    member: usize,
    until: Mono,
    delivery_count: i16,
    /// Whether the member has decided, and waits for its answer.
    is_decided: bool,
}

/// An acknowledgement without an answer.
struct Asked {
    offsets: Vec<i64>,
    kind: i8,
    time: Mono,
    /// Whether the member held the records when it asked.
    is_valid: bool,
}

struct World {
    now: Mono,
    partition: SharePartition,
    leader_epoch: i32,
    /// State epoch that the leader has read.
    known_state_epoch: i32,
    state_epoch: i32,
    /// The log of the partition.
    batches: Vec<LogBatch>,
    end: Offset,
    held: BTreeMap<i64, Held>,
    /// Members were told that these are finished.
    finished: BTreeSet<i64>,
    acknowledgements: BTreeMap<RequestToken, Asked>,
    last_token: u64,
    queue: QueueConfig,
    /// The end of the backoff of each record whose release was confirmed.
    retry_times: BTreeMap<i64, Mono>,
    /// The offsets that are finished in the state that the leader has read, or in its confirmed writes.
    stored_finished: BTreeSet<i64>,

    coordinator: Coordinator,
    appended: BTreeMap<WriteId, Vec<KeyValue>>,
    state_log: Vec<KeyValue>,
    state_log_start: usize,
    /// The write that the leader waits for.
    writes: BTreeMap<StateWriteId, StateWrite>,
    /// Requests to the coordinator without an answer.
    sent: BTreeMap<RequestToken, StateWriteId>,
    /// Writes that the leader gave up. They may still arrive.
    late: Vec<StateWrite>,
    read: Option<StoredState>,
}

fn new_coordinator() -> Coordinator {
    Coordinator::new(CoordinatorConfig {
        updates_per_snapshot: 3,
        ..CoordinatorConfig::default()
    })
}

fn key() -> SharePartitionKey {
    SharePartitionKey {
        group: "g".into(),
        topic_id: TopicId::ZERO,
        partition: PartitionIndex(0),
    }
}

/// The key of a record. Some keys are frequent, and some records have none.
fn key_of(offset: i64) -> Option<u64> {
    (offset % 5 != 4).then(|| (offset * offset / 3 % 7).unsigned_abs())
}

fn new_partition(leader_epoch: i32, state: &StoredState) -> SharePartition {
    let config = ShareConfig {
        delivery_count_limit: 4,
        record_lock_duration: LOCK,
        max_record_locks: 20,
        renew_acknowledge_enable: true,
    };
    SharePartition::new(config, LeaderEpoch(leader_epoch), state)
}

impl World {
    fn new(queue: QueueConfig) -> Self {
        let state = StoredState {
            state_epoch: 0,
            start_offset: Offset(0),
            batches: Vec::new(),
        };
        let mut world = Self {
            now: Mono(0),
            partition: new_partition(0, &state),
            leader_epoch: 0,
            known_state_epoch: 0,
            state_epoch: 0,
            batches: Vec::new(),
            end: Offset(0),
            held: BTreeMap::new(),
            finished: BTreeSet::new(),
            acknowledgements: BTreeMap::new(),
            last_token: 0,
            queue,
            retry_times: BTreeMap::new(),
            stored_finished: BTreeSet::new(),
            coordinator: new_coordinator(),
            appended: BTreeMap::new(),
            state_log: Vec::new(),
            state_log_start: 0,
            writes: BTreeMap::new(),
            sent: BTreeMap::new(),
            late: Vec::new(),
            read: None,
        };
        world.partition.set_queue(queue);
        world.coordinator.loaded(world.time());
        world.initialize(0);
        world.commit_all();
        world
    }

    fn time(&self) -> Now {
        Now {
            mono: self.now,
            wall: WallMs((self.now.0 / 1_000_000).cast_signed()),
        }
    }

    fn token(&mut self) -> RequestToken {
        self.last_token += 1;
        RequestToken(self.last_token)
    }

    fn step(&mut self, what: u8, how: u8) {
        let (member, much) = (usize::from(how % 3), how / 3);
        match what % 11 {
            0 | 1 => self.fetch(member, much),
            2 | 3 => self.acknowledge(member, much),
            4 => self.send(),
            5 => {
                if let Some(&write) = self.appended.keys().nth(usize::from(how % 4)) {
                    self.commit(write);
                }
            }
            6 => {
                if let Some(&write) = self.appended.keys().nth(usize::from(how % 4)) {
                    self.appended.remove(&write);
                    let code = ErrorCode::NOT_ENOUGH_REPLICAS;
                    self.coordinator.failed(self.time(), write, code);
                }
            }
            7 if how.is_multiple_of(2) => self.give_up(),
            7 => {
                if !self.late.is_empty() {
                    let state = self.late.remove(usize::from(much) % self.late.len());
                    let token = self.token();
                    self.ask(token, &Request::Write { key: key(), state });
                }
            }
            8 => self.advance(Duration::from_millis(50 * u64::from(how))),
            9 => self.produce(i64::from(how % 8) + 1, how / 8),
            _ => match how % 8 {
                0 | 1 => self.change_leader(),
                2 | 3 => self.move_coordinator(usize::from(how / 8)),
                4 if how > 200 => {
                    self.state_epoch += 1;
                    self.initialize(self.end.0 / 2);
                }
                _ => {
                    self.partition.release_member(&MEMBERS[member].into());
                    self.held
                        .retain(|_, held| held.is_decided || held.member != member);
                }
            },
        }
        self.drain();
    }

    fn produce(&mut self, len: i64, kind: u8) {
        // Some batches follow offsets without a record.
        let first_offset = self.end.plus(if kind == 0 { 3 } else { 0 });
        self.end = first_offset.plus(len);
        self.batches.push(LogBatch {
            first_offset,
            last_offset: self.end.plus(-1),
            is_aborted: kind == 1,
        });
    }

    fn fetch(&mut self, member: usize, much: u8) {
        let Some(from) = self.partition.fetch_offset() else {
            return;
        };
        let batches = self
            .batches
            .iter()
            .filter(|batch| batch.last_offset >= from);
        let batches: Vec<_> = batches.copied().collect();
        let limits = AcquireLimits {
            mode: if much.is_multiple_of(2) {
                AcquireMode::BatchOptimized
            } else {
                AcquireMode::RecordLimit
            },
            max_records: i32::from(much / 2 % 16) + 1,
            batch_size: 5,
        };
        if let Some(first) = self.partition.keys_offset() {
            assert!(first >= from);
            let end = self.end.min(first.plus(i64::from(much) + 1));
            self.partition
                .add_keys(first..end, self.records().collect());
        }
        self.partition.set_members(usize::from(much % 3) + 1);
        let read = LogRead {
            from,
            batches: &batches,
        };
        let acquired = self
            .partition
            .acquire(self.now, &MEMBERS[member].into(), read, limits);
        for range in acquired {
            assert!((1..=4).contains(&range.delivery_count));
            for offset in range.first_offset.0..=range.last_offset.0 {
                assert!(!self.finished.contains(&offset), "{offset} was finished");
                self.check_turn(offset);
                let held = Held {
                    member,
                    until: self.now + LOCK,
                    delivery_count: range.delivery_count,
                    is_decided: false,
                };
                assert!(self.held.insert(offset, held).is_none(), "{offset} is held");
            }
        }
    }

    /// The records that a consumer sees, with their keys.
    fn records(&self) -> impl Iterator<Item = (Offset, Option<u64>)> {
        let batches = self.batches.iter().filter(|it| !it.is_aborted);
        batches
            .flat_map(|it| it.first_offset.0..=it.last_offset.0)
            .map(|it| (Offset(it), key_of(it)))
    }

    /// Checks that a delivered record has waited for its retry and for its key.
    fn check_turn(&self, offset: i64) {
        assert!(
            self.retry_times
                .get(&offset)
                .is_none_or(|it| *it <= self.now),
            "{offset} is retried early"
        );
        if self.queue.has_key_order && key_of(offset).is_some() {
            let earlier = self.records().take_while(|(it, _)| it.0 < offset);
            for (earlier, _) in earlier.filter(|(_, key)| *key == key_of(offset)) {
                assert!(
                    self.stored_finished.contains(&earlier.0),
                    "{offset} overtakes {earlier}"
                );
            }
        }
    }

    fn note_stored(&mut self, start: Offset, batches: &[StateBatch]) {
        let finished = batches.iter().filter(|it| it.state.is_finished());
        let finished = finished.flat_map(|it| it.first_offset.0..=it.last_offset.0);
        self.stored_finished.extend(finished.chain(0..start.0));
    }

    /// A member decides about some of its records in a row, or about those of another one.
    fn acknowledge(&mut self, member: usize, much: u8) {
        let (kind, len) = (i8::try_from(much % 5).unwrap(), i64::from(much / 5 % 6) + 1);
        let is_own = |held: &Held| held.member == member && !held.is_decided;
        let own = self
            .held
            .iter()
            .filter(|(_, held)| is_own(held) || much > 75);
        let Some(first) = own
            .map(|(offset, _)| *offset)
            .nth(usize::from(much / 30 % 2))
        else {
            return;
        };
        let offsets: Vec<_> = (first..first + len)
            .take_while(|at| self.held.contains_key(at))
            .collect();
        let is_valid = offsets.iter().all(|offset| {
            let held = &self.held[offset];
            held.member == member && !held.is_decided
        });
        for offset in offsets.iter().filter(|_| is_valid) {
            let held = self.held.get_mut(offset).unwrap();
            held.is_decided = kind != 4;
            if kind == 4 {
                held.until = self.now + LOCK;
            }
        }
        let token = self.token();
        let batch = AcknowledgementBatch {
            first_offset: Offset(first),
            last_offset: Offset(*offsets.last().unwrap()),
            types: vec![kind],
        };
        let asked = Asked {
            offsets,
            kind,
            time: self.now,
            is_valid,
        };
        self.acknowledgements.insert(token, asked);
        let request = Acknowledge {
            token,
            member: MEMBERS[member].into(),
            batches: vec![batch],
            is_renewal: true,
        };
        self.partition.acknowledge(self.now, &request);
    }

    fn answered(&mut self, token: RequestToken, code: ErrorCode) {
        let asked = self.acknowledgements.remove(&token).expect("answered once");
        assert_eq!(
            asked.is_valid,
            code != ErrorCode::INVALID_RECORD_STATE,
            "{code}"
        );
        if !asked.is_valid || asked.kind == 4 {
            return;
        }
        for offset in asked.offsets {
            if code == ErrorCode::NONE {
                let held = self.held.remove(&offset).unwrap();
                if asked.kind == 2 {
                    let wait = self.queue.retry_backoff * (1 << (held.delivery_count - 1));
                    self.retry_times
                        .insert(offset, asked.time + wait.min(self.queue.max_retry_backoff));
                } else {
                    self.finished.insert(offset);
                }
            } else {
                self.held.get_mut(&offset).unwrap().is_decided = false;
            }
        }
    }

    /// Sends the write that the leader waits for, perhaps once more.
    fn send(&mut self) {
        for (write, state) in self.writes.clone() {
            let token = self.token();
            self.sent.insert(token, write);
            self.ask(token, &Request::Write { key: key(), state });
        }
    }

    fn ask(&mut self, token: RequestToken, request: &Request) {
        let call = Call {
            token,
            partition_exists: true,
        };
        self.coordinator.handle(self.time(), call, request);
    }

    fn give_up(&mut self) {
        if let Some((write, state)) = self.writes.pop_first() {
            self.late.push(state);
            let code = ErrorCode::COORDINATOR_NOT_AVAILABLE;
            self.partition.failed(write, code);
        }
    }

    fn initialize(&mut self, start: i64) {
        let request = Request::Initialize {
            key: key(),
            state_epoch: self.state_epoch,
            start_offset: Offset(start),
        };
        let token = self.token();
        self.ask(token, &request);
        self.commit_all();
    }

    fn commit(&mut self, write: WriteId) {
        while let Some(first) = self.appended.first_entry().filter(|e| *e.key() <= write) {
            let offset = Offset(self.state_log.len().try_into().unwrap());
            self.coordinator.appended(*first.key(), offset);
            self.state_log.extend(first.remove());
        }
        self.coordinator.committed(self.time(), write);
    }

    fn commit_all(&mut self) {
        self.drain();
        while let Some((&write, _)) = self.appended.last_key_value() {
            self.commit(write);
            self.drain();
        }
    }

    fn advance(&mut self, by: Duration) {
        let end = self.now + by;
        loop {
            let deadlines = [
                self.partition.next_deadline(),
                self.coordinator.next_deadline(),
            ];
            let Some(due) = deadlines
                .into_iter()
                .flatten()
                .min()
                .filter(|due| *due <= end)
            else {
                break;
            };
            self.now = self.now.max(due);
            self.partition.tick(self.now);
            self.coordinator.tick(self.time());
            self.drain();
        }
        self.now = end;
        self.held
            .retain(|_, held| held.is_decided || held.until > end);
    }

    /// Another broker leads the partition.
    fn change_leader(&mut self) {
        self.partition.close();
        self.drain();
        assert!(self.acknowledgements.is_empty(), "unanswered");
        self.late
            .extend(std::mem::take(&mut self.writes).into_values());
        self.held.clear();
        self.leader_epoch += 1;
        let token = self.token();
        let request = Request::Read {
            key: key(),
            leader_epoch: LeaderEpoch(self.leader_epoch),
        };
        self.ask(token, &request);
        self.commit_all();
        let state = self.read.take().expect("an answer");
        if state.state_epoch > self.known_state_epoch {
            // An administrator has changed the start offset: what was finished may come again.
            self.known_state_epoch = state.state_epoch;
            self.finished.clear();
            self.retry_times.clear();
        }
        self.partition = new_partition(self.leader_epoch, &state);
        self.partition.set_queue(self.queue);
        self.partition.resume_waits(self.now, None);
        self.stored_finished.clear();
        self.note_stored(state.start_offset, &state.batches);
        self.drain();
    }

    /// Another coordinator goes on with the log, in which some appends are that were not known to be committed.
    fn move_coordinator(&mut self, survivors: usize) {
        self.coordinator.unload();
        self.drain();
        assert!(self.sent.is_empty(), "unanswered");
        let appended = std::mem::take(&mut self.appended);
        self.state_log
            .extend(appended.into_values().take(survivors).flatten());
        self.coordinator = new_coordinator();
        for (offset, (key, value)) in self.state_log.iter().enumerate().skip(self.state_log_start) {
            let offset = Offset(offset.try_into().unwrap());
            self.coordinator
                .load(offset, key, value.as_deref())
                .unwrap();
        }
        self.coordinator.loaded(self.time());
    }

    fn drain(&mut self) {
        let mut is_outdated = false;
        loop {
            if let Some(output) = self.partition.poll_output() {
                match output {
                    PartitionOutput::WriteState { write, state } => {
                        assert!(self.writes.is_empty(), "one write at a time");
                        self.writes.insert(write, state);
                    }
                    PartitionOutput::Acknowledged { token, code } => self.answered(token, code),
                    PartitionOutput::RecordsAvailable => {
                        assert!(self.partition.fetch_offset().is_some());
                    }
                    PartitionOutput::Reload => is_outdated = true,
                }
            } else if let Some(output) = self.coordinator.poll_output() {
                match output {
                    Output::Append { write, records } => {
                        assert_eq!(self.appended.insert(write, records), None);
                    }
                    Output::Reply { token, reply } => self.replied(token, reply),
                    Output::DeleteRecords { before } => {
                        self.state_log_start = before.0.try_into().unwrap();
                    }
                }
            } else {
                break;
            }
        }
        if is_outdated {
            self.change_leader();
        }
    }

    fn replied(&mut self, token: RequestToken, reply: Reply) {
        let write = self.sent.remove(&token);
        match (write, reply) {
            (Some(write), Reply::Done) => {
                if let Some(state) = self.writes.remove(&write) {
                    self.note_stored(state.start_offset, &state.batches);
                    self.partition.stored(write);
                }
            }
            (Some(write), Reply::Refused(code @ ErrorCode::FENCED_STATE_EPOCH)) => {
                if self.writes.remove(&write).is_some() {
                    self.partition.failed(write, code);
                }
            }
            // The leader sends it again.
            (_, Reply::Refused(code)) => assert_ne!(code, ErrorCode::INVALID_REQUEST),
            (_, Reply::State(state)) => self.read = Some(state),
            (None, Reply::Done) => {}
            (_, Reply::Summary(_)) => panic!("not asked"),
        }
    }

    /// Runs without further failures while one member accepts every record, so that all records are
    /// finished.
    fn settle(&mut self) {
        self.commit_all();
        for round in 0.. {
            assert!(round < 1_000 + self.end.0, "records are left");
            self.advance(LOCK);
            self.fetch(0, 30);
            while self
                .held
                .values()
                .any(|held| held.member == 0 && !held.is_decided)
            {
                self.acknowledge(0, 1);
            }
            self.drain();
            self.send();
            self.commit_all();
            let is_waiting = self.partition.waits() != QueueWaits::default();
            if self.partition.fetch_offset() == Some(self.end)
                && self.held.is_empty()
                && !is_waiting
            {
                break;
            }
        }
        assert!(
            self.acknowledgements.is_empty() && self.sent.is_empty(),
            "unanswered"
        );
        assert_eq!(self.partition.start_offset(), self.end);
        // The next leader delivers nothing that was acknowledged.
        self.change_leader();
        for _ in 0..self.batches.len() {
            self.fetch(0, 30);
        }
    }
}

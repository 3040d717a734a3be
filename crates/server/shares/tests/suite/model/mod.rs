//! A share partition with an entry for each record: slow, and simple enough to be trusted.

use std::{collections::BTreeMap, time::Duration};

use ottla_shares::{
    Acknowledge, AcknowledgementBatch, AcquireLimits, AcquireMode, LogBatch, LogRead,
    PartitionOutput, ShareConfig, SharePartition, StateWrite, StoredState,
};
use ottla_types::{ErrorCode, LeaderEpoch, Mono, Offset, RequestToken};

const MEMBERS: [&str; 3] = ["a", "b", "c"];
const LOCK_MS: u64 = 10;

#[derive(Clone, Copy, Debug, PartialEq)]
enum State {
    Available,
    /// By this member, until this time.
    Acquired(usize, u64),
    Finished,
}

#[derive(Clone, Copy, Debug)]
struct Record {
    state: State,
    count: i16,
    /// Size of the batch with which it came.
    batch_len: i64,
    /// Last offset of that batch.
    batch_last: i64,
}

struct Model {
    start: i64,
    end: i64,
    records: BTreeMap<i64, Record>,
    limit: i16,
    locks: i64,
}

/// Runs the same steps with a share partition and with the model. Each step has four bytes: what happens, to
/// whom, and two numbers.
pub(crate) fn compare(log: &[(i64, u8)], limit: i16, locks: i64, steps: &[[u8; 4]]) {
    let mut pair = Pair::new(log, limit, locks);
    for &[what, who, x, y] in steps {
        let member = usize::from(who % 3);
        match what % 8 {
            0..=2 => pair.acquire(member, usize::from(who / 3 % 5), x, y),
            3..=5 => pair.acknowledge(member, who / 3 % 4 > 0, x, y),
            6 => {
                pair.now += u64::from(x % 8);
                let now = pair.now;
                pair.partition.tick(Mono::from_ms(now));
                pair.model.release(|_, until| until <= now);
                settle(&mut pair.partition, true);
            }
            _ if x.is_multiple_of(2) => {
                pair.partition.release_member(&MEMBERS[member].into());
                pair.model.release(|by, _| by == member);
                settle(&mut pair.partition, true);
            }
            _ => {
                let log_start = pair.model.start + i64::from(y % 6);
                pair.partition.log_start_moved(Offset(log_start));
                pair.model.cut(log_start);
            }
        }
        pair.partition.check_invariants();
        pair.model.advance();
        let (start, end) = (pair.partition.start_offset(), pair.partition.end_offset());
        assert_eq!((start.0, end.0), (pair.model.start, pair.model.end));
    }
}

struct Pair {
    partition: SharePartition,
    model: Model,
    log: Vec<LogBatch>,
    now: u64,
}

impl Pair {
    fn new(log: &[(i64, u8)], limit: i16, locks: i64) -> Self {
        let mut end = 0;
        let mut batches = Vec::new();
        for (len, kind) in log {
            // Before some batches the log has no records.
            end += if *kind == 0 { 3 } else { 0 };
            batches.push(LogBatch {
                first_offset: Offset(end),
                last_offset: Offset(end + len - 1),
                is_aborted: *kind == 1,
            });
            end += len;
        }
        let config = ShareConfig {
            delivery_count_limit: limit,
            record_lock_duration: Duration::from_millis(LOCK_MS),
            max_record_locks: locks,
            renew_acknowledge_enable: true,
        };
        let state = StoredState {
            state_epoch: 0,
            start_offset: Offset(0),
            batches: Vec::new(),
        };
        Self {
            partition: SharePartition::new(config, LeaderEpoch(0), &state),
            model: Model {
                start: 0,
                end: 0,
                records: BTreeMap::new(),
                limit,
                locks,
            },
            log: batches,
            now: 0,
        }
    }

    fn acquire(&mut self, member: usize, batches: usize, x: u8, y: u8) {
        let from = self.model.fetch_offset();
        assert_eq!(self.partition.fetch_offset().map(|offset| offset.0), from);
        let Some(from) = from else { return };
        let read = self.log.iter().filter(|batch| batch.last_offset.0 >= from);
        let read: Vec<_> = read.copied().take(batches).collect();
        let limits = AcquireLimits {
            mode: if x.is_multiple_of(2) {
                AcquireMode::BatchOptimized
            } else {
                AcquireMode::RecordLimit
            },
            max_records: i32::from(x / 2 % 20),
            batch_size: i32::from(y % 20),
        };
        let log_read = LogRead {
            from: Offset(from),
            batches: &read,
        };
        let (now, name) = (Mono::from_ms(self.now), MEMBERS[member].into());
        let acquired = self.partition.acquire(now, &name, log_read, limits);
        let acquired = acquired.iter().flat_map(|range| {
            let offsets = range.first_offset.0..=range.last_offset.0;
            offsets.map(|offset| (offset, range.delivery_count))
        });
        let expected = self.model.acquire(self.now, member, from, &read, limits);
        assert_eq!(acquired.collect::<Vec<_>>(), expected);
    }

    fn acknowledge(&mut self, member: usize, is_stored: bool, x: u8, y: u8) {
        let first = self.model.start + i64::from(x % 30) - 3;
        let last = first + i64::from(y % 8);
        let kind = i8::try_from(y / 8 % 5).unwrap();
        let batch = AcknowledgementBatch {
            first_offset: Offset(first),
            last_offset: Offset(last),
            types: vec![kind],
        };
        let request = Acknowledge {
            token: RequestToken(0),
            member: MEMBERS[member].into(),
            batches: vec![batch],
            is_renewal: true,
        };
        self.partition
            .acknowledge(Mono::from_ms(self.now), &request);
        let answer = settle(&mut self.partition, is_stored);
        let model = &mut self.model;
        let expected = model.acknowledge(self.now, member, first..=last, kind, is_stored);
        assert_eq!(answer, Some(expected));
    }
}

/// Answers the writes of a share partition, and returns the last answer to a member.
fn settle(partition: &mut SharePartition, is_stored: bool) -> Option<ErrorCode> {
    let mut code = None;
    while let Some(output) = partition.poll_output() {
        match output {
            PartitionOutput::WriteState { write, state } => {
                check(&state);
                if is_stored {
                    partition.stored(write);
                } else {
                    partition.failed(write, ErrorCode::COORDINATOR_NOT_AVAILABLE);
                }
            }
            PartitionOutput::Acknowledged { code: answer, .. } => code = Some(answer),
            PartitionOutput::RecordsAvailable => {}
            PartitionOutput::Reload => panic!("reload"),
        }
    }
    code
}

fn check(state: &StateWrite) {
    let is_below = |offset| offset < state.start_offset;
    assert!(
        !state
            .batches
            .iter()
            .any(|batch| is_below(batch.first_offset))
    );
}

impl Model {
    fn fetch_offset(&self) -> Option<i64> {
        let mut available = self
            .records
            .iter()
            .filter(|(_, record)| record.state == State::Available);
        let new = (self.end - self.start < self.locks).then_some(self.end);
        available.next().map(|(offset, _)| *offset).or(new)
    }

    fn acquire(
        &mut self,
        now: u64,
        member: usize,
        from: i64,
        read: &[LogBatch],
        limits: AcquireLimits,
    ) -> Vec<(i64, i16)> {
        let mut acquired = Vec::new();
        let mut read_end = from;
        let is_exact = limits.mode == AcquireMode::RecordLimit;
        let max = usize::try_from(limits.max_records).unwrap();
        let mut group = Vec::new();
        // How many records may be taken, once that is known from the first one.
        let mut most = None;
        let mut previous: Option<Record> = None;
        'read: for batch in read {
            if acquired.len() >= max {
                break;
            }
            let known = self.end;
            let has_room = known - self.start < self.locks;
            let last = batch.last_offset.0;
            if last >= known && has_room {
                if group.len() >= usize::try_from(limits.batch_size).unwrap() {
                    self.end_group(&mut group);
                }
                for offset in known..=last {
                    let record = Record {
                        state: State::Available,
                        count: 0,
                        batch_len: 0,
                        batch_last: 0,
                    };
                    self.records.insert(offset, record);
                    group.push(offset);
                }
                self.end = last + 1;
            }
            for offset in read_end..=last {
                let is_nothing = offset < batch.first_offset.0 || batch.is_aborted;
                if let Some(record) = self.records.get_mut(&offset)
                    && record.state == State::Available
                    && is_nothing
                {
                    record.state = State::Finished;
                }
            }
            for offset in batch.first_offset.0..=last {
                let Some(record) = self.records.get(&offset).copied() else {
                    continue;
                };
                if record.state != State::Available {
                    continue;
                }
                let is_over = is_exact && acquired.len() >= max;
                let is_beyond = is_exact && offset >= known && offset >= self.start + self.locks;
                let alone = self.isolated(record);
                let is_apart = previous.is_some_and(|previous| {
                    previous.batch_last != record.batch_last || record.count >= self.limit - 1
                });
                if is_over
                    || is_beyond
                    || (alone.is_some() && most.is_none() && !acquired.is_empty())
                    || (most.is_some() && is_apart)
                    || most.is_some_and(|most| acquired.len() >= most)
                {
                    break 'read;
                }
                most = most.or(alone);
                acquired.push((offset, record.count + 1));
                previous = Some(record);
            }
            let ends_batch = previous.is_some_and(|it| it.batch_last <= last);
            let ends_part = most.is_some_and(|most| acquired.len() >= most || ends_batch);
            if ends_part || (last >= known && !has_room) {
                break;
            }
            read_end = read_end.max(last + 1);
        }
        self.end_group(&mut group);
        for (offset, count) in &acquired {
            let record = self.records.get_mut(offset).unwrap();
            record.state = State::Acquired(member, now + LOCK_MS);
            record.count = *count;
        }
        acquired
    }

    fn end_group(&mut self, group: &mut Vec<i64>) {
        let batch_len = i64::try_from(group.len()).unwrap();
        let batch_last = group.last().copied().unwrap_or(0);
        for offset in group.drain(..) {
            let record = self.records.get_mut(&offset).unwrap();
            (record.batch_len, record.batch_last) = (batch_len, batch_last);
        }
    }

    /// How many records are delivered together with this one, if its batch is isolated.
    fn isolated(&self, record: Record) -> Option<usize> {
        let threshold = 2.max((self.limit + 1) / 2);
        if record.count < threshold {
            return None;
        }
        if record.count >= self.limit - 1 {
            return Some(1);
        }
        let halvings = u32::try_from(record.count - threshold + 1).unwrap();
        let len = record.batch_len / 2i64.pow(halvings);
        Some(usize::try_from(len.max(1)).unwrap())
    }

    fn acknowledge(
        &mut self,
        now: u64,
        member: usize,
        offsets: std::ops::RangeInclusive<i64>,
        kind: i8,
        is_stored: bool,
    ) -> ErrorCode {
        if *offsets.end() >= self.end {
            return ErrorCode::INVALID_REQUEST;
        }
        let offsets: Vec<_> = offsets.filter(|offset| *offset >= self.start).collect();
        let is_held = |offset: &i64| matches!(self.records[offset].state, State::Acquired(by, _) if by == member);
        if !offsets.iter().all(is_held) {
            return ErrorCode::INVALID_RECORD_STATE;
        }
        if offsets.is_empty() {
            return ErrorCode::NONE;
        }
        if kind != 4 && !is_stored {
            return ErrorCode::COORDINATOR_NOT_AVAILABLE;
        }
        for offset in offsets {
            let record = self.records.get_mut(&offset).unwrap();
            record.state = match kind {
                4 => State::Acquired(member, now + LOCK_MS),
                2 if record.count < self.limit => State::Available,
                _ => State::Finished,
            };
        }
        ErrorCode::NONE
    }

    fn release(&mut self, is_released: impl Fn(usize, u64) -> bool) {
        for record in self.records.values_mut() {
            if let State::Acquired(member, until) = record.state
                && is_released(member, until)
            {
                let is_last = record.count >= self.limit;
                record.state = if is_last {
                    State::Finished
                } else {
                    State::Available
                };
            }
        }
    }

    fn cut(&mut self, start: i64) {
        self.records.retain(|offset, _| *offset >= start);
        self.start = self.start.max(start);
        self.end = self.end.max(start);
    }

    fn advance(&mut self) {
        while self
            .records
            .get(&self.start)
            .is_some_and(|record| record.state == State::Finished)
        {
            self.records.remove(&self.start);
            self.start += 1;
        }
    }
}

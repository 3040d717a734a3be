//! Generated histories of a partition, compared with a model that keeps every record in memory.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use ottla_protocol::broker::delivery_status::Mode;
use ottla_records::{
    AnyBatch, BatchBuilder, Decompressor, Header, RecordDraft, control::EndTxnMarker,
};
use ottla_types::{
    Offset, ProducerEpoch, ProducerId, SplitMix64, TopicPartition, Uuid,
    delivery::{AT, Delays, ID, IN, POSITION},
};
use parking_lot::Mutex;

use super::*;
use crate::{Batches, Identity, copies};

const START_MS: i64 = 1_800_000_000_000;
const APPLICATION: ProducerId = ProducerId(1);
const SERVICE: ProducerId = ProducerId(2);

/// A log in which each batch has one record.
#[derive(Debug)]
struct Log {
    identity: Identity,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    batches: Vec<Bytes>,
    start: i64,
    aborted: BTreeSet<i64>,
    open: BTreeMap<ProducerId, Vec<i64>>,
}

impl Log {
    fn new(id: u8) -> Self {
        let identity = Identity {
            topic_id: Uuid([id; 16]),
            partition: TopicPartition::new("t", 0),
            epoch: 0,
        };
        let state = Mutex::default();
        Self { identity, state }
    }

    fn push(&self, mut bytes: Vec<u8>) -> i64 {
        let mut state = self.state.lock();
        let offset: i64 = state.batches.len().saturate();
        bytes[..8].copy_from_slice(&offset.to_be_bytes());
        state.batches.push(bytes.into());
        offset
    }

    fn append(&self, builder: BatchBuilder, transaction: Option<ProducerId>) -> i64 {
        let builder = match transaction {
            Some(id) => builder.producer(id, ProducerEpoch(0), 0).transactional(),
            None => builder,
        };
        let offset = self.push(builder.build().unwrap());
        if let Some(id) = transaction {
            self.state.lock().open.entry(id).or_default().push(offset);
        }
        offset
    }

    fn end(&self, id: ProducerId, committed: bool) {
        let marker = EndTxnMarker {
            committed,
            coordinator_epoch: 0,
        };
        self.push(marker.batch(id, ProducerEpoch(0), 0).unwrap());
        let mut state = self.state.lock();
        let offsets = state.open.remove(&id).unwrap_or_default();
        state.aborted.extend(offsets.iter().filter(|_| !committed));
    }

    /// A copy with the committed records only, as a mirror makes it.
    fn mirrored(&self) -> Self {
        let (copy, state) = (Self::new(9), self.state.lock());
        let stable = state
            .open
            .values()
            .map(|it| it[0])
            .min()
            .unwrap_or(i64::MAX);
        for (offset, bytes) in (0..stable).zip(&state.batches) {
            let batch = AnyBatch::parse(bytes).unwrap().0;
            if !state.aborted.contains(&offset)
                && !matches!(&batch, AnyBatch::V2(it) if it.is_control())
            {
                let (mut builder, mut decompressor) = (BatchBuilder::new(), Decompressor::new());
                let mut record = batch
                    .records(&mut decompressor)
                    .unwrap()
                    .next()
                    .unwrap()
                    .unwrap();
                record.offset = Offset(0);
                builder.append_view(&record);
                copy.append(builder, None);
            }
        }
        copy
    }
}

impl Replica for Log {
    fn identity(&self) -> &Identity {
        &self.identity
    }

    fn terms(&self) -> Option<Terms> {
        None
    }

    fn max_batch_bytes(&self) -> usize {
        600
    }

    fn extent(&self) -> Result<Extent> {
        let state = self.state.lock();
        let end = state.batches.len().saturate();
        Ok(Extent {
            start: state.start,
            stable: state.open.values().map(|it| it[0]).min().unwrap_or(end),
            committed: end,
            end,
        })
    }

    fn read(&self, offset: i64, max_bytes: usize, isolation: Isolation) -> Result<Batches> {
        let (extent, state) = (self.extent()?, self.state.lock());
        assert!(offset >= extent.start);
        let is_committed = isolation == Isolation::ReadCommitted;
        let end = if is_committed {
            extent.stable
        } else {
            extent.end
        };
        let next = end.min(offset + if max_bytes > 1 { 7 } else { 1 });
        let visible = (offset..next).filter(|it| !is_committed || !state.aborted.contains(it));
        let list = visible.map(|it| state.batches[usize::try_from(it).unwrap()].clone());
        Ok(Batches {
            list: list.collect(),
            next,
        })
    }

    fn trim(&self, offset: i64, _: i64) -> Result<()> {
        self.state.lock().start = offset;
        Ok(())
    }
}

/// A record of the application. A cancellation has no time.
#[derive(Clone, Debug)]
struct Written {
    offset: i64,
    timestamp: i64,
    time: Option<Option<ottla_types::delivery::Time>>,
    id: Option<u64>,
}

struct World {
    random: SplitMix64,
    log: Log,
    now_ms: i64,
    delay: i64,
    capacity: usize,
    schedule: Option<Schedule>,
    uncommitted: Vec<Written>,
    committed: Vec<Written>,
    delivered: BTreeSet<i64>,
}

fn terms(delay: i64) -> Terms {
    let delays = Delays {
        target: "target".into(),
        fixed_ms: Some(delay),
        max_ms: i64::MAX,
    };
    Terms {
        delays,
        mode: Mode::Active,
        obstacle: None,
        failover_ms: None,
        is_failover: false,
    }
}

fn catch_up(schedule: &mut Schedule, log: &Log, capacity: usize) {
    let extent = log.extent().unwrap();
    let mut scans = 0;
    while schedule.needs_scan(extent.stable) {
        schedule.scan(log, capacity).unwrap();
        scans += 1;
        assert!(scans < 100_000, "the passes make no progress");
    }
    schedule.look_ahead(log, extent.end).unwrap();
}

/// The values in the copies of `round`. Each is the original offset of its record.
fn values(log: &Log, round: &Round) -> Vec<i64> {
    let mut values = Vec::new();
    for batch in copies::build(log, round, 0).unwrap() {
        assert!(batch.size_in_bytes() <= log.max_batch_bytes());
        let ottla_protocol::Records::Shared(chunks) =
            batch.to_records((SERVICE, ProducerEpoch(0)), 0, true)
        else {
            panic!("a prepared batch has chunks");
        };
        let bytes = Vec::from_iter(chunks.iter().flat_map(|it| it.as_slice().unwrap().to_vec()));
        let (batch, mut decompressor) = (AnyBatch::parse(&bytes).unwrap().0, Decompressor::new());
        let records = batch.records(&mut decompressor).unwrap();
        values.extend(
            records.map(|it| i64::from_be_bytes(it.unwrap().value.unwrap().try_into().unwrap())),
        );
    }
    values
}

impl World {
    fn below(&mut self, bound: u64) -> i64 {
        self.random.below(bound).saturate()
    }

    fn write(&mut self) {
        use ottla_types::delivery::Time;
        let id = (self.below(2) == 0).then(|| self.random.below(12));
        let time = match self.below(7) {
            0 if id.is_some() => None,
            0..3 => Some(Some(Time::At(self.now_ms + self.below(40) * 10 - 100))),
            3..5 => Some(Some(Time::In(self.below(300)))),
            _ => Some(None),
        };
        let written = Written {
            offset: self.log.extent().unwrap().end,
            timestamp: self.now_ms,
            time,
            id,
        };
        let mut headers = Vec::from_iter(id.map(|it| (ID, it.to_string())));
        headers.extend(time.flatten().map(|it| match it {
            Time::At(ms) => (AT, ms.to_string()),
            Time::In(ms) => (IN, format!("{ms}ms")),
        }));
        let headers = headers.iter().map(|(name, value)| Header {
            key: name.as_bytes(),
            value: Some(value.as_bytes()),
        });
        let mut builder = BatchBuilder::new();
        builder.append(&RecordDraft {
            timestamp: self.now_ms,
            key: Some(b"k"),
            value: time
                .map(|_| written.offset.to_be_bytes())
                .as_ref()
                .map(|it| &it[..]),
            headers: &Vec::from_iter(headers),
        });
        let transaction = (self.below(6) == 0).then_some(APPLICATION);
        self.log.append(builder, transaction);
        match transaction {
            Some(_) => self.uncommitted.push(written),
            None => self.committed.push(written),
        }
    }

    fn end_transaction(&mut self, commits: bool) {
        self.log.end(APPLICATION, commits);
        self.committed
            .extend(self.uncommitted.drain(..).filter(|_| commits));
    }

    /// The keys of the records that wait, by the model.
    fn waiting(&self) -> BTreeSet<Key> {
        let is_replaced = |it: &Written| {
            let mut later = self
                .committed
                .iter()
                .filter(|other| other.offset > it.offset);
            it.id.is_some() && later.any(|other| other.id == it.id)
        };
        let waiting = self
            .committed
            .iter()
            .filter(|it| !self.delivered.contains(&it.offset) && !is_replaced(it));
        let keys =
            waiting.filter_map(|it| Some(Key::of(it.time?, it.timestamp, it.offset, self.delay)));
        keys.collect()
    }

    /// Delivers some due records, and returns whether there were any.
    fn deliver(&mut self, commits: bool) -> bool {
        let (terms, extent) = (terms(self.delay), self.log.extent().unwrap());
        let known = self
            .schedule
            .take()
            .filter(|it| !it.is_outdated(extent, &terms));
        let mut schedule = known.unwrap_or_else(|| Schedule::open(&self.log, &terms).unwrap());
        catch_up(&mut schedule, &self.log, self.capacity);
        assert!(schedule.confirm(&self.log).unwrap());
        let (expected, status) = (self.waiting(), schedule.waiting());
        let limits = Limits {
            records: (1 + self.below(6)).saturate(),
            bytes: 1000,
        };
        let round = schedule.next_round(self.now_ms, limits);
        if extent.stable == extent.end {
            let count: i64 = expected.len().saturate();
            assert!(status.count == count || status.is_upper_bound && status.count > count);
            assert_eq!(status.next_due_ms, expected.first().map(|it| it.due));
            assert_eq!(
                round.as_ref().is_some_and(|it| !it.records.is_empty()),
                expected.first().is_some_and(|it| it.due <= self.now_ms)
            );
        }
        let has_round = round.is_some();
        if let Some(round) = round {
            let stable = expected
                .iter()
                .filter(|it| it.offset < extent.stable && it.due <= self.now_ms);
            let offsets = Vec::from_iter(stable.take(round.records.len()).map(|it| it.offset));
            assert_eq!(values(&self.log, &round), offsets);
            assert!(round.position.steps.len() < 30);
            let batch = Position::batch(&round.position.encode().unwrap(), self.now_ms);
            let offset = self.log.append(batch, Some(SERVICE));
            self.log.end(SERVICE, commits);
            if commits {
                self.delivered.extend(offsets);
                schedule.finish(round, offset);
            }
        }
        self.schedule = Some(schedule);
        has_round
    }

    /// A mirror's copy must still have each waiting record, and must mark each one that it repeats.
    fn check_mirror(&self) {
        let (copy, terms) = (self.log.mirrored(), terms(self.delay));
        let mut schedule = Schedule::open(&copy, &terms).unwrap();
        catch_up(&mut schedule, &copy, usize::MAX);
        let limits = Limits {
            records: usize::MAX,
            bytes: usize::MAX,
        };
        let round = schedule.next_round(i64::MAX - 1, limits);
        let copied = BTreeSet::from_iter(round.iter().flat_map(|it| values(&copy, it)));
        assert!(self.waiting().iter().all(|it| copied.contains(&it.offset)));
        assert!(
            self.delivered.len() < 50
                || copied.intersection(&self.delivered).count() < self.delivered.len() / 2
        );
    }
}

#[test]
fn each_record_is_delivered_once_and_in_order_through_restarts_and_jumps_of_the_clock() {
    for seed in 0..40 {
        let mut world = World {
            random: SplitMix64::new(seed),
            log: Log::new(1),
            now_ms: START_MS,
            delay: 50,
            capacity: [2, 9, 1000][usize::try_from(seed % 3).unwrap()],
            schedule: None,
            uncommitted: Vec::new(),
            committed: Vec::new(),
            delivered: BTreeSet::new(),
        };
        for _ in 0..500 {
            let commits = world.below(4) > 0;
            match world.below(100) {
                0..40 => world.write(),
                40..50 => world.end_transaction(commits),
                50..75 => drop(world.deliver(commits)),
                75..88 => world.now_ms += world.below(80),
                88..90 => world.now_ms -= world.below(150),
                90..92 => world.delay = world.below(200),
                92..96 => world.schedule = None,
                _ => {
                    let first = world.schedule.as_mut().map(Schedule::needed_from);
                    first.iter().for_each(|it| world.log.trim(*it, 0).unwrap());
                }
            }
        }
        world.end_transaction(true);
        while world.deliver(true) {}
        world.check_mirror();
        world.now_ms += 1_000_000;
        while world.deliver(true) {}
        assert_eq!(world.waiting(), BTreeSet::new(), "seed {seed}");
        assert!(world.delivered.len() > 50, "seed {seed}");
    }
}

/// Appends a record with these headers. An empty `value` stands for null.
fn append(log: &Log, value: &[u8], headers: &[(&str, &str)]) {
    let headers = headers.iter().map(|(name, value)| Header {
        key: name.as_bytes(),
        value: Some(value.as_bytes()),
    });
    let mut builder = BatchBuilder::new();
    builder.append(&RecordDraft {
        timestamp: START_MS,
        key: None,
        value: Some(value).filter(|it| !it.is_empty()),
        headers: &Vec::from_iter(headers),
    });
    log.append(builder, None);
}

const ALL: Limits = Limits {
    records: usize::MAX,
    bytes: usize::MAX,
};

#[test]
fn a_window_that_cancellations_empty_is_filled_with_later_records() {
    let log = Log::new(1);
    append(&log, b"v", &[(IN, "20d")]);
    for value in [&b"v"[..], b""] {
        (0..40).for_each(|id| append(&log, value, &[(IN, "1h"), (ID, &id.to_string())]));
    }
    (0..20).for_each(|_| append(&log, b"v", &[(IN, "25d")]));
    append(&log, b"v", &[(IN, "1s")]);
    let mut schedule = Schedule::open(&log, &terms(0)).unwrap();
    catch_up(&mut schedule, &log, 3);
    assert_eq!(schedule.waiting().next_due_ms, Some(START_MS + 1000));
}

#[test]
fn a_copy_has_a_position_before_the_first_delivery_and_marks_its_repeats() {
    let (log, terms) = (Log::new(1), terms(3000));
    append(&log, b"old data", &[(POSITION, "")]);
    let mut schedule = Schedule::open(&log, &terms).unwrap();
    catch_up(&mut schedule, &log, 10);
    assert_eq!(schedule.waiting().count, 1, "a header alone is no position");
    let round = schedule.next_round(START_MS, ALL).unwrap();
    assert!(round.records.is_empty());
    let batch = Position::batch(&round.position.encode().unwrap(), START_MS);
    let offset = log.append(batch, Some(SERVICE));
    log.end(SERVICE, true);
    schedule.finish(round, offset);
    catch_up(&mut schedule, &log, 10);
    assert_eq!(schedule.needed_from(), 0);
    assert!(!schedule.needs_position());

    let (copy, mut terms) = (log.mirrored(), terms);
    terms.delays.fixed_ms = None;
    let mut schedule = Schedule::open(&copy, &terms).unwrap();
    catch_up(&mut schedule, &copy, 10);
    assert_eq!(schedule.waiting().next_due_ms, Some(START_MS + 3000));
    schedule.activate(&terms, START_MS + 5000, 2);
    let round = schedule.next_round(START_MS + 5000, ALL).unwrap();
    assert_eq!(round.position.takeover.unwrap().count, 1);
}

#[test]
fn a_position_that_another_leader_commits_behind_an_open_transaction_is_noticed() {
    let (log, terms) = (Log::new(1), terms(0));
    let record = || {
        let mut builder = BatchBuilder::new();
        builder.append(&RecordDraft::new(
            ottla_types::WallMs(START_MS),
            None,
            Some(b"v"),
        ));
        builder
    };
    log.append(record(), None);
    log.append(record(), Some(APPLICATION));
    let [mut former, mut new] = [(); 2].map(|()| Schedule::open(&log, &terms).unwrap());
    catch_up(&mut former, &log, 10);
    catch_up(&mut new, &log, 10);
    let limits = Limits {
        records: 9,
        bytes: 999,
    };
    let position = former.next_round(START_MS, limits).unwrap().position;
    log.append(
        Position::batch(&position.encode().unwrap(), START_MS),
        Some(SERVICE),
    );
    log.end(SERVICE, true);
    assert!(!new.confirm(&log).unwrap());
    assert!(new.next_round(START_MS, limits).is_none());
    assert!(new.is_outdated(log.extent().unwrap(), &terms));
}

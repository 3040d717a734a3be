//! Dead letters of a share partition, with writes that fail, new leaders, and a log whose start moves.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_shares::{
    Acknowledge, AcknowledgementBatch, AcquireLimits, AcquireMode, DeadLetter, DeadLetterCause,
    DeliveryState, LogBatch, LogRead, PartitionOutput, ShareConfig, SharePartition, StateWrite,
    StateWriteId, StoredState, merge,
};
use ottla_types::{ErrorCode, LeaderEpoch, Mono, Offset, RequestToken};
use proptest::{collection::vec, prelude::*};

const END: i64 = 24;
const LIMIT: i16 = 2;
const LOCKS: i64 = 10;
const GAP: i8 = 0;
const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;

fn config() -> ShareConfig {
    ShareConfig {
        delivery_count_limit: LIMIT,
        record_lock_duration: Duration::from_millis(10),
        max_record_locks: LOCKS,
        renew_acknowledge_enable: true,
    }
}

/// A share partition with one member, its share coordinator and its dead-letter topic.
struct World {
    partition: SharePartition,
    now: Mono,
    stored: StoredState,
    write: Option<(StateWriteId, StateWrite)>,
    log_start: i64,
    /// The delivery count of each record's last delivery.
    deliveries: BTreeMap<i64, i16>,
    /// For each acknowledgement, its record if that is given up.
    acknowledgements: Vec<Option<i64>>,
    /// The records that may get a letter.
    candidates: BTreeSet<i64>,
    /// The records that must get a letter.
    given_up: BTreeSet<i64>,
    /// The offsets at which the member has reported a gap.
    gaps: BTreeSet<i64>,
    letters: BTreeSet<i64>,
}

impl World {
    fn new() -> Self {
        let stored = StoredState {
            state_epoch: 0,
            start_offset: Offset(0),
            batches: Vec::new(),
        };
        Self {
            partition: SharePartition::with_dead_letters(config(), LeaderEpoch(0), &stored),
            now: Mono(0),
            stored,
            write: None,
            log_start: 0,
            deliveries: BTreeMap::new(),
            acknowledgements: Vec::new(),
            candidates: BTreeSet::new(),
            given_up: BTreeSet::new(),
            gaps: BTreeSet::new(),
            letters: BTreeSet::new(),
        }
    }

    fn poll(&mut self) {
        self.partition.check_invariants();
        while let Some(output) = self.partition.poll_output() {
            match output {
                PartitionOutput::WriteState { write, state } => {
                    assert!(self.write.replace((write, state)).is_none())
                }
                PartitionOutput::Acknowledged {
                    token,
                    code: ErrorCode::NONE,
                } => {
                    // A stored gap is final, even if its write was reported as failed and the member then rejects the offset.
                    let is_gap = |it: i64| {
                        self.gaps.contains(&it)
                            && self.stored_state(it) == Some(DeliveryState::ARCHIVED)
                    };
                    let offset = self.acknowledgements[usize::try_from(token.0).unwrap()];
                    let offset = offset.filter(|it| !is_gap(*it));
                    self.given_up.extend(offset);
                }
                _ => {}
            }
        }
    }

    fn acquire(&mut self, max_records: i32) -> Vec<i64> {
        self.partition.log_start_moved(Offset(self.log_start));
        let Some(from) = self.partition.fetch_offset() else {
            return Vec::new();
        };
        assert!(from.0 >= self.log_start);
        let batches = (from.0..END).map(|offset| LogBatch {
            first_offset: Offset(offset),
            last_offset: Offset(offset),
            is_aborted: false,
        });
        let batches = &batches.collect::<Vec<_>>();
        let limits = AcquireLimits {
            mode: AcquireMode::RecordLimit,
            max_records,
            batch_size: 500,
        };
        let mut offsets = Vec::new();
        for range in
            self.partition
                .acquire(self.now, &"a".into(), LogRead { from, batches }, limits)
        {
            for offset in range.first_offset.0..=range.last_offset.0 {
                assert!(
                    !self.letters.contains(&offset),
                    "{offset} is delivered after its letter"
                );
                self.deliveries.insert(offset, range.delivery_count);
                self.candidates
                    .extend((range.delivery_count >= LIMIT).then_some(offset));
                offsets.push(offset);
            }
        }
        offsets
    }

    fn acknowledge(&mut self, offset: i64, kind: i8) {
        let is_last = self.deliveries.get(&offset) >= Some(&LIMIT);
        let gives_up = (kind == REJECT || kind == RELEASE && is_last)
            && offset >= self.partition.start_offset().0;
        self.candidates.extend(gives_up.then_some(offset));
        self.gaps.extend((kind == GAP).then_some(offset));
        let request = Acknowledge {
            token: RequestToken(self.acknowledgements.len().try_into().unwrap()),
            member: "a".into(),
            batches: vec![AcknowledgementBatch {
                first_offset: Offset(offset),
                last_offset: Offset(offset),
                types: vec![kind],
            }],
            is_renewal: false,
        };
        self.acknowledgements.push(gives_up.then_some(offset));
        self.partition.acknowledge(self.now, &request);
        self.poll();
    }

    fn lapse(&mut self) {
        self.now = self.now + config().record_lock_duration;
        self.partition.tick(self.now);
        self.poll();
    }

    /// Ends the pending write. A write whose reply is an error may still have arrived.
    fn answer(&mut self, arrives: bool, is_confirmed: bool) {
        let Some((id, write)) = self.write.take() else {
            return;
        };
        if arrives {
            self.stored.start_offset = self.stored.start_offset.max(write.start_offset);
            self.stored.batches = merge(&self.stored.batches, &write.batches);
        }
        if arrives && is_confirmed {
            self.partition.stored(id);
        } else {
            self.partition
                .failed(id, ErrorCode::COORDINATOR_NOT_AVAILABLE);
        }
        self.poll();
    }

    fn settle(&mut self) {
        self.poll();
        while self.write.is_some() {
            self.answer(true, true);
        }
    }

    fn stored_state(&self, offset: i64) -> Option<DeliveryState> {
        let mut batches = self.stored.batches.iter();
        let batch = batches.find(|it| (it.first_offset.0..=it.last_offset.0).contains(&offset));
        batch.map(|it| it.state)
    }

    /// Writes letters. A letter whose reply is lost is in the topic all the same.
    fn write_letters(&mut self, count: usize, is_confirmed: bool) -> Vec<DeadLetter> {
        let letters: Vec<_> = self.partition.dead_letters().take(count).collect();
        for letter in &letters {
            let offset = letter.offset.0;
            assert!(
                self.stored_state(offset) >= Some(DeliveryState::ARCHIVING),
                "D1 at {offset}"
            );
            assert!(
                self.candidates.contains(&offset),
                "{offset} was not given up"
            );
            self.letters.insert(offset);
        }
        if is_confirmed {
            self.partition.dead_letters_written(&letters);
        }
        self.poll();
        letters
    }

    fn waiting(&self) -> Vec<(i64, i16, DeadLetterCause)> {
        let letters = self.partition.dead_letters();
        letters
            .map(|it| (it.offset.0, it.delivery_count, it.cause))
            .collect()
    }

    fn change_leader(&mut self) {
        self.write = None;
        self.partition = SharePartition::with_dead_letters(config(), LeaderEpoch(0), &self.stored);
    }

    fn step(&mut self, [what, x, y]: [u8; 3]) {
        match what % 16 {
            0..=2 => drop(self.acquire(i32::from(x % 6))),
            3..=7 => self.acknowledge(
                self.partition.start_offset().0 + i64::from(x % 6),
                (y % 4).cast_signed(),
            ),
            8..=10 => self.answer(x % 4 > 0, y % 4 > 0),
            11 => self.lapse(),
            12 | 13 => drop(self.write_letters(usize::from(x % 4), y % 3 > 0)),
            14 if x % 2 == 0 => self.change_leader(),
            14 => self.partition.write_again(),
            _ => self.log_start = END.min(self.log_start + i64::from(x % 3)),
        }
        self.poll();
        assert!(self.partition.archiving_count() <= LOCKS, "D2");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(500) })]

    #[test]
    fn every_record_that_is_given_up_gets_a_letter(steps in vec(any::<[u8; 3]>(), 0..120)) {
        let mut world = World::new();
        for step in steps {
            world.step(step);
        }
        for _ in 0..2 * END {
            world.lapse();
            world.partition.write_again();
            world.settle();
            world.write_letters(usize::MAX, true);
            for offset in world.acquire(500) {
                world.acknowledge(offset, ACCEPT);
            }
            world.settle();
            if world.partition.start_offset() == Offset(END) {
                break;
            }
        }
        prop_assert_eq!(world.partition.start_offset(), Offset(END));
        prop_assert!(world.given_up.is_subset(&world.letters), "{:?} {:?}", world.given_up, world.letters);
    }
}

#[test]
fn rejections_and_the_delivery_limit_cause_letters() {
    let mut world = World::new();
    assert_eq!(world.acquire(5), [0, 1, 2, 3, 4]);
    for (offset, kind) in [(0, REJECT), (1, GAP), (2, ACCEPT), (3, RELEASE)] {
        world.acknowledge(offset, kind);
    }
    assert_eq!(world.waiting(), [], "nothing is stored yet");
    world.lapse();
    world.settle();
    assert_eq!(world.acquire(2), [3, 4]);
    world.acknowledge(3, RELEASE);
    world.lapse();
    world.settle();
    let limit = DeadLetterCause::DeliveryLimit;
    let expected = [
        (0, 1, DeadLetterCause::Rejected),
        (3, 2, limit),
        (4, 2, limit),
    ];
    assert_eq!(world.waiting(), expected);
    world.change_leader();
    assert_eq!(world.waiting(), expected);

    assert_eq!(world.partition.start_offset(), Offset(0));
    world.write_letters(3, true);
    world.settle();
    assert_eq!(world.stored.start_offset, Offset(5));
}

#[test]
fn a_written_letter_behind_an_acquired_record_is_stored_as_archived() {
    let mut world = World::new();
    world.acquire(2);
    world.acknowledge(1, REJECT);
    world.settle();
    assert_eq!(world.stored_state(1), Some(DeliveryState::ARCHIVING));
    world.write_letters(1, true);
    assert_eq!(world.write.as_ref().unwrap().1.delivery_complete_count, 1);
    world.settle();
    assert_eq!(world.stored_state(1), Some(DeliveryState::ARCHIVED));
}

#[test]
fn waiting_records_are_archived_when_dead_letters_are_turned_off() {
    let mut world = World::new();
    world.acquire(2);
    world.acknowledge(0, REJECT);
    world.settle();
    let without = SharePartition::new(config(), LeaderEpoch(0), &world.stored);
    assert_eq!(without.start_offset(), Offset(1));

    // The second rejection is still being stored.
    world.acknowledge(1, REJECT);
    assert_eq!(world.partition.set_dead_letters(false), 1);
    world.settle();
    assert_eq!(
        (world.waiting(), world.stored.start_offset),
        (vec![], Offset(2))
    );
}

//! Retry backoff and key order, in the cases that the fuzz target does not reach.

use std::time::Duration;

use ottla_shares::{
    Acknowledge, AcknowledgementBatch, AcquireLimits, AcquireMode, LogBatch, LogRead,
    PartitionOutput, QueueConfig, ShareConfig, SharePartition, StateBatch, StoredState, merge,
};
use ottla_types::{LeaderEpoch, Mono, Offset, RequestToken};

const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;
const WINDOW: i64 = 20;

/// A partition of an endless log with batches of ten records, whose writes are stored at once.
struct Queue {
    partition: SharePartition,
    keys: u64,
    stored: Vec<StateBatch>,
}

impl Queue {
    fn new(backoff_s: u64, has_key_order: bool, keys: u64) -> Self {
        let state = StoredState {
            state_epoch: 1,
            start_offset: Offset(0),
            batches: Vec::new(),
        };
        let config = ShareConfig {
            max_record_locks: WINDOW,
            ..ShareConfig::default()
        };
        let mut queue = Self {
            partition: SharePartition::new(config, LeaderEpoch(0), &state),
            keys,
            stored: Vec::new(),
        };
        queue.configure(backoff_s, has_key_order);
        queue
    }

    fn configure(&mut self, backoff_s: u64, has_key_order: bool) {
        let mut config = QueueConfig::default();
        (config.retry_backoff, config.has_key_order) =
            (Duration::from_secs(backoff_s), has_key_order);
        self.partition.set_queue(config);
    }

    fn store(&mut self) {
        while let Some(output) = self.partition.poll_output() {
            if let PartitionOutput::WriteState { write, state } = output {
                self.stored = merge(&self.stored, &state.batches);
                self.partition.stored(write);
            }
        }
        self.partition.check_invariants();
    }

    fn fetch(&mut self) -> Vec<i64> {
        let Some(from) = self.partition.fetch_offset() else {
            return Vec::new();
        };
        let first_offset = Offset(from.0 / 10 * 10);
        let records =
            (from.0..from.0 + 100).map(|it| (Offset(it), Some(it.unsigned_abs() % self.keys)));
        self.partition
            .add_keys(from..from.plus(100), records.collect());
        let batches = &[LogBatch {
            first_offset,
            last_offset: first_offset.plus(9),
            is_aborted: false,
        }];
        let limits = AcquireLimits {
            mode: AcquireMode::BatchOptimized,
            max_records: 500,
            batch_size: 500,
        };
        let ranges =
            self.partition
                .acquire(Mono(0), &"a".into(), LogRead { from, batches }, limits);
        ranges
            .iter()
            .flat_map(|it| it.first_offset.0..=it.last_offset.0)
            .collect()
    }

    fn acknowledge(&mut self, offset: i64, kind: i8) {
        let batches = vec![AcknowledgementBatch {
            first_offset: Offset(offset),
            last_offset: Offset(offset),
            types: vec![kind],
        }];
        let request = Acknowledge {
            token: RequestToken(1),
            member: "a".into(),
            batches,
            is_renewal: false,
        };
        self.partition.acknowledge(Mono(0), &request);
        self.store();
    }
}

#[test]
fn a_waiting_record_stops_no_others_and_the_stored_state_stays_small() {
    for has_key_order in [false, true] {
        let mut queue = Queue::new(60, has_key_order, u64::MAX);
        while queue.partition.end_offset().0 < 50 * WINDOW {
            let offsets = queue.fetch();
            assert!(!offsets.is_empty());
            for offset in offsets {
                let kind = if offset % 2 == 0 { ACCEPT } else { REJECT };
                queue.acknowledge(offset, if offset == 0 { RELEASE } else { kind });
            }
            assert!(queue.stored.len() < 50, "{:?}", queue.stored);
        }
        assert!(!queue.stored[0].state.is_finished());
        assert_eq!(queue.partition.waits().for_retry, 1);
        // Turning the backoff off ends the wait.
        queue.configure(0, has_key_order);
        queue.partition.tick(Mono(0));
        assert_eq!(queue.fetch(), [0]);
    }
}

#[test]
fn one_key_fills_only_the_window_and_is_named() {
    let mut queue = Queue::new(0, true, 1);
    assert_eq!(queue.fetch(), [0]);
    assert_eq!(queue.partition.fetch_offset(), None);
    let waits = queue.partition.waits();
    assert_eq!((waits.for_key, waits.is_full), (WINDOW - 1, true));
    let blocker = waits.blocker.unwrap();
    assert_eq!(
        (blocker.offset, blocker.member.as_deref()),
        (Offset(0), Some("a"))
    );
}

#[test]
fn members_get_equal_shares_of_one_batch() {
    let mut queue = Queue::new(0, true, 6);
    queue.partition.set_members(3);
    assert_eq!([(); 3].map(|()| queue.fetch()), [[0, 1], [2, 3], [4, 5]]);
}

#[test]
fn a_key_continues_after_its_dead_letter_is_written_and_that_is_stored() {
    let mut queue = Queue::new(0, true, 1);
    queue.partition.set_dead_letters(true);
    assert_eq!(queue.fetch(), [0]);
    queue.acknowledge(0, REJECT);
    assert!(queue.fetch().is_empty());
    let letters = Vec::from_iter(queue.partition.dead_letters());
    queue.partition.dead_letters_written(&letters);
    assert!(queue.fetch().is_empty());
    queue.store();
    assert_eq!(queue.fetch(), [1]);
}

#[test]
fn a_deleted_record_blocks_its_key_only_while_a_member_holds_it() {
    for log_start in [10, 50, 500] {
        let mut queue = Queue::new(60, true, 2);
        assert_eq!(queue.fetch(), [0, 1]);
        queue.acknowledge(1, RELEASE);
        queue.partition.log_start_moved(Offset(log_start));
        assert_eq!(queue.fetch(), [log_start + 1]);
        queue.acknowledge(0, ACCEPT);
        assert_eq!(queue.fetch(), [log_start]);
    }
}

#[test]
fn a_change_of_the_ordering_applies_to_later_acquisitions() {
    let mut queue = Queue::new(0, false, 5);
    assert_eq!(queue.fetch().len(), 10);
    queue.configure(0, true);
    queue.acknowledge(5, RELEASE);
    assert!(queue.fetch().is_empty());
    queue.acknowledge(0, ACCEPT);
    assert_eq!(queue.fetch(), [5]);
    queue.configure(0, false);
    assert_eq!(queue.fetch(), Vec::from_iter(10..20));
}

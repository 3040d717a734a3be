//! Logs that a follower must be able to copy.

use super::{
    cleaning::legacy::{message, wrapper},
    *,
};
use crate::fs::Crash;

/// An offset gap that no index entry can span.
const JUMP: i64 = 1 << 32;

fn placed(offset: i64, epoch: i32, value: &str) -> Vec<u8> {
    let builder = BatchBuilder::new().base_offset(Offset(offset));
    fill(builder.leader_epoch(LeaderEpoch(epoch)), &[value], 0)
}

/// Copies the batches like a fetcher, and checks the offsets of the records, also after a restart.
fn check_copy(batches: &[Vec<u8>], expected: &[i64]) {
    let offsets = |log: &Log| -> Vec<i64> { contents(log).iter().map(|it| it.0).collect() };
    let last = |bytes: &[u8]| {
        any_batches(bytes)
            .next()
            .unwrap()
            .unwrap()
            .header()
            .last_offset()
    };
    let fs = disk();
    let log = open_small(&fs);
    while let Some(next) = batches
        .iter()
        .position(|it| last(it) >= log.log_end_offset())
    {
        log.append_as_follower(at(0), &batches[next..].concat(), LeaderEpoch(9))
            .unwrap();
    }
    assert_eq!(offsets(&log), expected);
    assert_eq!(offsets(&open_small(&fs.fork())), expected);
    log.flush().unwrap();
    assert_eq!(
        offsets(&open_small(&fs.crash(Crash::LoseUnsynced))),
        expected
    );
}

#[test]
fn offsets_may_jump_beyond_the_range_of_a_segment() {
    for offsets in [[0, 5, JUMP, JUMP + 1], [JUMP, JUMP + 7, 2 * JUMP, 3 * JUMP]] {
        check_copy(&offsets.map(|offset| placed(offset, 0, "a")), &offsets);
    }
}

#[test]
fn legacy_batches_are_copied_with_their_gaps() {
    for magic in [0, 1] {
        let batches = [
            message(magic, 2, 0, None, Some(b"a")),
            wrapper(magic, JUMP + 1, &["b", "c"]),
            placed(JUMP + 5, 0, "d"),
        ];
        check_copy(&batches, &[2, JUMP, JUMP + 1, JUMP + 5]);
    }
}

#[test]
fn large_and_empty_batches_are_copied_with_any_leader_epochs() {
    let mut empty = BatchBuilder::new().base_offset(Offset(3));
    empty.keep_last_offset(Offset(6));
    let batches = [
        placed(0, -1, "a"),
        placed(1, 5, &"b".repeat(2 << 20)),
        empty.build().unwrap(),
        placed(9, 3, "c"),
    ];
    check_copy(&batches, &[0, 1, 9]);
}

#[test]
fn transactions_that_arrive_in_one_fetch_are_all_indexed_and_released() {
    let leader = open_with(&disk(), LogConfig::default(), OpenState::default()).0;
    for (id, sequence) in [(1, 0), (1, 1), (2, 0)] {
        try_append(&leader, &transactional(id, 0, sequence, &["a"]), EPOCH).unwrap();
        end_transaction(&leader, id, 0, false).unwrap();
    }
    let fetched = leader.read(Offset(0), 1 << 20, Offset(6), true).unwrap();
    let follower = open_small(&disk());
    follower
        .append_as_follower(at(0), &fetched.data, EPOCH)
        .unwrap();
    for end in 1..=6 {
        let aborted = |log: &Log| log.aborted_transactions(Offset(0), Offset(end)).unwrap();
        assert_eq!(aborted(&follower), aborted(&leader), "up to {end}");
    }
    follower.release_transactions(Offset(5));
    assert!(!follower.producers.lock().is_stable());
    follower.release_transactions(Offset(6));
    assert!(follower.producers.lock().is_stable());
}

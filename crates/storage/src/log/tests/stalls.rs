//! Read-only calls never wait for a disk that another call waits for.

use std::thread;

use super::*;
use crate::fs::{Call, StallingFileSystem};

/// A log of several closed segments and an active one, whose files are open.
fn open() -> (StallingFileSystem, Log) {
    let fs = StallingFileSystem::new(Arc::new(disk()));
    let config = LogConfig {
        retention_bytes: 600,
        ..small()
    };
    let opened = Log::open(
        Arc::new(fs.clone()),
        DIR.into(),
        config,
        OpenState::default(),
    );
    let log = opened.unwrap().0;
    for round in 0..12 {
        let epoch = LeaderEpoch(round / 4);
        try_append(&log, &batch(&["value"; 5], 0), epoch).unwrap();
    }
    assert!(log.segment_count() >= 4);
    assert_eq!(contents(&log).len(), 60);
    (fs, log)
}

/// Everything that answers from memory, changes only memory, or reads files that are open.
fn look(log: &Log) {
    let end = log.log_end_offset();
    log.update_config(LogConfig {
        retention_ms: 77,
        ..small()
    });
    assert_eq!(log.config().retention_ms, 77);
    assert_eq!(
        log.delete_records_before(Offset(1)).unwrap().min(end),
        log.log_start_offset()
    );
    assert!(log.recovery_point() <= end && log.durable_end_offset() <= end);
    assert_eq!(log.segments().len(), log.segment_count());
    assert_eq!(log.last_stable_offset(end), end);
    assert_eq!(log.producers().len(), 0);
    assert_eq!(log.producer(ProducerId(1)), None);
    assert_eq!(log.expire_producers(at(0)), 0);
    log.delete_pending(at(0)).unwrap();
    assert_eq!(log.epoch_at(Offset(1)).map_or(0, |epoch| epoch.0), 0);
    assert!(log.fault().is_none());
    let count = end.0 - log.log_start_offset().0;
    assert_eq!(contents(log).len(), usize::try_from(count).unwrap());
    log.aborted_transactions(Offset(0), end).unwrap();
    log.max_timestamp_offset().unwrap();
}

/// Looks at a log while a call of `busy` hangs, and again afterwards.
fn look_while<R: Send>(what: &str, call: Call, busy: impl Fn(&Log) -> R + Sync) {
    let (fs, log) = open();
    let stall = fs.stall(call, DIR);
    thread::scope(|scope| {
        scope.spawn(|| busy(&log));
        stall.wait_for_a_call();
        look(&log);
        println!(
            "{what} hangs in {call:?}: {} waiting",
            stall.waiting_count()
        );
        stall.end();
    });
    look(&log);
}

#[test]
fn an_append_that_hangs_keeps_nobody_from_looking() {
    look_while("append", Call::Write, |log| append(log, &["v"]));
    look_while("roll", Call::Open, |log| log.roll(at(0)).unwrap());
}

#[test]
fn a_new_leader_epoch_begins_behind_an_append_that_hangs() {
    let (fs, log) = open();
    let stall = fs.stall(Call::Write, DIR);
    thread::scope(|scope| {
        scope.spawn(|| try_append(&log, &batch(&["old"], 0), LeaderEpoch(3)).unwrap());
        stall.wait_for_a_call();
        log.assign_epoch(LeaderEpoch(5)).unwrap();
        assert_eq!(log.epoch_at(log.log_end_offset()), Some(LeaderEpoch(5)));
        stall.end();
    });
    assert_eq!(log.log_end_offset(), Offset(61));
    assert_eq!(log.epochs().last(), Some(&(LeaderEpoch(5), Offset(61))));
    try_append(&log, &batch(&["new"], 0), LeaderEpoch(5)).unwrap();
    assert_eq!(log.epoch_at(Offset(60)), Some(LeaderEpoch(3)));
}

#[test]
fn a_flush_that_hangs_keeps_nobody_from_looking() {
    look_while("flush", Call::Sync, |log| log.flush().unwrap());
    for call in [Call::Open, Call::Write, Call::Sync, Call::Rename] {
        look_while("checkpoint", call, |log| log.checkpoint().unwrap());
    }
}

#[test]
fn a_retention_that_hangs_keeps_nobody_from_looking() {
    for call in [Call::Rename, Call::Sync] {
        look_while("retention", call, |log| {
            let end = log.log_end_offset();
            assert!(!log.apply_retention(at(0), end).unwrap().is_empty());
        });
    }
}

#[test]
fn a_truncation_that_hangs_keeps_nobody_from_looking() {
    for call in [Call::Write, Call::Sync, Call::Rename, Call::Remove] {
        look_while("truncation", call, |log| {
            assert_eq!(log.truncate_to(at(0), Offset(22)).unwrap(), Offset(20));
        });
    }
    for call in [Call::Open, Call::Sync, Call::Remove] {
        look_while("restart", call, |log| {
            log.truncate_fully_and_start_at(at(0), Offset(7)).unwrap();
        });
    }
}

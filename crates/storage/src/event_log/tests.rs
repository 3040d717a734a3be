//! Tests of the event log: ordinary use and plausible mistakes.

mod crash;
mod damage;
mod model;
mod space;
mod waits;

use std::path::Path;
use std::{
    cell::Cell,
    sync::Arc,
    thread,
    time::{Duration, UNIX_EPOCH},
};

use super::*;
use crate::{
    directory::{LogDirectory, OffsetCheckpoint},
    fs::{Crash, FileSystem, MemoryFileSystem},
};

const DIR: &str = "/data/orders-0";
const DAY: Duration = Duration::from_secs(86_400);

thread_local! {
    static TIME: Cell<SystemTime> = Cell::new(UNIX_EPOCH + DAY * 20_000);
}

fn pass(time: Duration) {
    TIME.set(TIME.get() + time);
}

/// Options with small segments, a small offset map, and the clock of this thread.
fn options(fs: &MemoryFileSystem, keep: Keep) -> EventLogOptions {
    let mut options = EventLog::options()
        .file_system(fs.clone())
        .segment_bytes(1024)
        .keep(keep);
    options.clock = || TIME.get();
    options.map_bytes = 0;
    options
}

fn open(fs: &MemoryFileSystem, keep: Keep) -> EventLog {
    options(fs, keep).open(DIR).unwrap()
}

fn offsets(log: &EventLog) -> Vec<u64> {
    log.iter().map(|it| it.unwrap().offset).collect()
}

/// Appends batches of 171 bytes, five to a segment.
fn fill(log: &EventLog, keys: Range<u8>) {
    for key in keys {
        log.append(Record::new(&[key + 1; 100]).key(&[key]))
            .unwrap();
    }
}

#[test]
fn a_record_is_read_with_all_its_parts() {
    let log = open(&MemoryFileSystem::new(), Keep::Everything);
    let full = Record::new("v").key("k").header("h", "1").header("h", "2");
    assert_eq!(
        log.append_all([full, "".into(), Record::tombstone("k")])
            .unwrap(),
        0..3
    );
    let events: Vec<_> = log.iter().map(Result::unwrap).collect();
    assert_eq!(
        (events[0].header("h"), events[0].time()),
        (Some(&b"2"[..]), TIME.get())
    );
    assert_eq!(
        (&events[1].key, &events[1].value, &events[2].value),
        (&None, &Some(vec![]), &None)
    );
    let mut replayed = Vec::new();
    assert_eq!(log.replay(0, |it| replayed.push(it.clone())).unwrap(), 3);
    assert_eq!(replayed, events);
    assert_eq!(log.get(u64::MAX).unwrap(), None);
}

#[test]
fn age_deletes_records_only_on_request() {
    for (keep, left) in [
        (Keep::Everything, 20),
        (Keep::LatestPerKey, 20),
        (Keep::For(Duration::MAX), 20),
        (Keep::For(DAY), 0),
    ] {
        let fs = MemoryFileSystem::new();
        let log = open(&fs, keep);
        fill(&log, 0..20);
        pass(DAY * 1000);
        log.compact().unwrap();
        assert_eq!(offsets(&log).len(), left, "{keep:?}");
        log.reserve.write().release();
        assert!(fs.space_used() < log.size_in_bytes() + 1000, "{keep:?}");
    }
}

#[test]
fn invalid_calls_change_nothing() {
    let fs = MemoryFileSystem::new();
    let options = options(&fs, Keep::LatestPerKey);
    assert!(matches!(options.repair(DIR), Err(EventLogError::Io(_))));
    let log = options.open(DIR).unwrap();
    assert!(matches!(options.open(DIR), Err(EventLogError::InUse(_))));
    assert!(matches!(options.repair(DIR), Err(EventLogError::InUse(_))));
    assert!(matches!(
        options.segment_bytes(0).open(DIR),
        Err(EventLogError::InvalidOption(_))
    ));
    assert!(matches!(
        log.append_all([Record::tombstone("k"), "v".into()]),
        Err(EventLogError::MissingKey)
    ));
    assert!(matches!(
        log.append(Record::tombstone(&vec![0; APPEND_BYTES_MAX])),
        Err(EventLogError::TooLarge)
    ));
    assert!(matches!(
        log.delete_before(1),
        Err(EventLogError::OutOfRange { .. })
    ));
    assert!(matches!(
        log.iter_from(1).collect::<Vec<_>>()[..],
        [Err(EventLogError::OutOfRange { .. })]
    ));
    assert_eq!(log.append_all([""; 0]).unwrap(), 0..0);
}

#[test]
fn compaction_keeps_earlier_records_without_a_key_and_foreign_files() {
    let fs = MemoryFileSystem::new();
    open(&fs, Keep::Everything).append(&[7; 5000]).unwrap();
    let foreign = [
        "app.log",
        "0.log",
        "20270102.log",
        "1.index",
        "7.snapshot",
        "users.deleted",
        "memory.swap",
    ]
    .map(|it| Path::new(DIR).join(it));
    foreign
        .iter()
        .for_each(|it| fs.replace(it, b"mine").unwrap());
    let log = open(&fs, Keep::LatestPerKey);
    fill(&log, 0..1);
    fill(&log, 0..1);
    log.maintain().unwrap();
    assert_eq!(offsets(&log), [0, 2]);
    assert!(foreign.iter().all(|it| fs.read(it).unwrap() == b"mine"));
}

#[test]
fn compaction_takes_several_rounds_and_is_not_repeated_after_a_restart() {
    let fs = MemoryFileSystem::new();
    let log = open(&fs, Keep::LatestPerKey);
    fill(&log, 0..60);
    fill(&log, 0..60);
    log.maintain().unwrap();
    assert_eq!(offsets(&log), Vec::from_iter(60..120));
    let log = open(&fs.crash(Crash::LoseUnsynced), Keep::LatestPerKey);
    fill(&log, 0..1);
    log.maintain().unwrap();
    assert_eq!(offsets(&log).len(), 61);
    log.compact().unwrap();
    assert_eq!(offsets(&log).len(), 60);
}

#[test]
fn a_reader_notices_that_retention_has_overtaken_it() {
    let log = open(&MemoryFileSystem::new(), Keep::Bytes(800));
    fill(&log, 0..20);
    let mut events = log.iter();
    log.maintain().unwrap();
    assert!(matches!(
        events.next(),
        Some(Err(EventLogError::OutOfRange { start: 15, end: 20 }))
    ));
    assert!(events.next().is_none());
}

#[test]
fn upkeep_frees_a_full_disk() {
    let fs = MemoryFileSystem::new();
    let log = open(&fs, Keep::Bytes(800));
    fill(&log, 0..20);
    fs.limit_space(Some(fs.space_used()));
    assert!(matches!(log.append("v"), Err(EventLogError::Io(it)) if it.is_no_space()));
    log.maintain().unwrap();
    assert_eq!(log.append("v").unwrap(), 20);
}

#[test]
fn a_reader_follows_threads_that_append_and_compact() {
    let log = &open(&MemoryFileSystem::new(), Keep::LatestPerKey);
    let mut events = log.iter();
    assert!(!events.wait(Duration::ZERO));
    let mut keys = std::collections::BTreeSet::new();
    thread::scope(|scope| {
        for first in [0, 20, 40] {
            scope.spawn(move || {
                for key in first..first + 20 {
                    fill(log, key..key + 1);
                    fill(log, key..key + 1);
                    log.compact().unwrap();
                }
            });
        }
        while events.next_offset() < 120 {
            assert!(events.wait(Duration::MAX));
            keys.extend(events.by_ref().map(|it| it.unwrap().key));
        }
    });
    // While the reader was behind, compaction left the newer records for a later call.
    log.compact().unwrap();
    assert_eq!((keys.len(), offsets(log).len()), (60, 60));
}

#[test]
fn a_log_directory_inherits_the_start_of_a_closed_log() {
    let fs = MemoryFileSystem::new();
    let log = open(&fs, Keep::Everything);
    fill(&log, 0..4);
    log.delete_before(2).unwrap();
    let directory = LogDirectory::open(Arc::new(fs), Path::new("/data")).unwrap();
    let found = directory.scan().unwrap().partitions.remove(0);
    assert!(directory.inherit_log_start(&found).is_err());
    drop(log);
    directory.inherit_log_start(&found).unwrap();
    assert_eq!(
        directory
            .read_checkpoint(OffsetCheckpoint::LogStart)
            .unwrap()[&found.partition],
        Offset(2)
    );
}

#[test]
fn a_compaction_takes_no_key_from_an_unfinished_reader() {
    for is_replay in [false, true] {
        let log = open(&MemoryFileSystem::new(), Keep::LatestPerKey);
        fill(&log, 0..12);
        let mut seen = Vec::new();
        let mut each = |event: &Event| {
            seen.push(event.offset);
            fill(&log, 10..12);
            log.compact().unwrap();
        };
        let mut events = (!is_replay).then(|| log.iter());
        match &mut events {
            Some(events) => events.for_each(|it| each(&it.unwrap())),
            None => assert_eq!(log.replay(0, each).unwrap(), 12),
        }
        assert_eq!(seen, Vec::from_iter(0..12));
        log.compact().unwrap();
        assert_eq!(offsets(&log).len(), 12);
    }
}

#[test]
fn a_slow_reader_sees_the_tombstone_of_a_value_that_it_has_read() {
    let log = open(&MemoryFileSystem::new(), Keep::LatestPerKey);
    fill(&log, 0..2);
    log.append(Record::tombstone(&[0])).unwrap();
    log.compact().unwrap();
    log.append(Record::tombstone(&[1])).unwrap();
    fill(&log, 2..3);
    let mut events = log.iter();
    assert_eq!(events.next().unwrap().unwrap().offset, 1);
    for _ in 0..2 {
        pass(DAY * 2);
        fill(&log, 2..3);
        log.compact().unwrap();
    }
    assert!(events.any(|it| it.unwrap().offset == 3));
}

#[test]
fn a_deletion_succeeds_on_a_full_disk() {
    let fs = MemoryFileSystem::new();
    let log = open(&fs, Keep::Everything);
    fill(&log, 0..20);
    log.maintain().unwrap();
    fs.limit_space(Some(fs.space_used()));
    log.delete_before(12).unwrap();
    assert_eq!(
        open(&fs.crash(Crash::LoseUnsynced), Keep::Everything).start_offset(),
        12
    );
}

#[test]
fn a_directory_that_cannot_be_synced_is_refused_before_any_append() {
    let fs = MemoryFileSystem::new();
    fs.create_dir_all(Path::new(DIR)).unwrap();
    fs.fail_directory_syncs(Path::new(DIR).parent());
    assert!(matches!(
        options(&fs, Keep::Everything).open(DIR),
        Err(EventLogError::Io(_))
    ));
}

#[test]
fn a_directory_does_not_follow_the_working_directory() {
    let dir = tempfile::tempdir().unwrap();
    let to_root = "../".repeat(std::env::current_dir().unwrap().components().count());
    let log = EventLog::open(format!("{to_root}{}", dir.path().display())).unwrap();
    assert!(log.log.dir().is_absolute());
}

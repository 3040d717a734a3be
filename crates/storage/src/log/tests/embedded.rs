//! The calls of a program that is no broker.

use std::{ops::ControlFlow, path::Path};

use super::*;
use crate::{
    CleanTools, OffsetMap,
    fs::{Access, Crash},
    log::{CleanError, OpenError, ReadError, StorageError},
};

fn draft(value: &str) -> RecordDraft<'_> {
    RecordDraft::new(WallMs(7), Some(b"key"), Some(value.as_bytes()))
}

fn replayed(log: &Log, from: i64) -> Vec<(i64, String)> {
    let mut found = Vec::new();
    let end = log.replay(Offset(from), |record| {
        let value = String::from_utf8_lossy(record.value.unwrap()).into_owned();
        assert_eq!((record.timestamp, record.key), (7, Some(&b"key"[..])));
        found.push((record.offset.0, value));
    });
    assert_eq!(end.unwrap(), log.log_end_offset());
    found
}

fn try_open(fs: &MemoryFileSystem) -> Result<(Log, Recovered), OpenError> {
    Log::open_dir_in(Arc::new(fs.clone()), DIR, small())
}

fn open(fs: &MemoryFileSystem) -> Log {
    try_open(fs).unwrap().0
}

/// A log with the records 0 to 9, one in a batch, in several segments.
fn ten(fs: &MemoryFileSystem) -> Log {
    let log = open(fs);
    for _ in 0..10 {
        log.append(at(1), &[draft(&"v".repeat(100))]).unwrap();
    }
    assert!(log.segment_count() > 2);
    log
}

fn offsets(log: &Log) -> Vec<i64> {
    let records = replayed(log, log.log_start_offset().0);
    records.into_iter().map(|(offset, _)| offset).collect()
}

#[test]
fn flushed_records_are_replayed_after_a_power_cut() {
    let fs = MemoryFileSystem::new();
    let log = open(&fs);
    for values in [["a", "b"], ["c", "d"]] {
        log.append(at(1), &values.map(draft)).unwrap();
    }
    assert_eq!(log.flush().unwrap(), Offset(4));
    log.append(at(1), &[draft("lost")]).unwrap();
    assert_eq!(replayed(&log, 3), [(3, "d".into()), (4, "lost".into())]);

    let log = open(&fs.crash(Crash::LoseUnsynced));
    let values = ["a", "b", "c", "d"].map(String::from);
    assert_eq!(replayed(&log, 0), (0..).zip(values).collect::<Vec<_>>());
    assert_eq!(
        log.append(at(2), &[draft("e")]).unwrap().first_offset,
        Offset(4)
    );
}

#[test]
fn a_replay_ends_with_an_error_at_a_batch_that_lacks_its_end() {
    let fs = MemoryFileSystem::new();
    ten(&fs).close_clean().unwrap();
    let names = fs.read_dir(Path::new(DIR)).unwrap();
    let logs = names.iter().map(|entry| Path::new(DIR).join(&entry.name));
    let last = logs
        .filter(|path| path.extension() == Some("log".as_ref()))
        .max();
    let file = fs.open(&last.unwrap(), Access::Write).unwrap();
    file.set_len(file.len().unwrap() - 3).unwrap();
    let log = open(&fs);
    let mut found = Vec::new();
    let outcome = log.replay(Offset(0), |record| found.push(record.offset.0));
    assert!(
        matches!(
            outcome,
            Err(ReadError::Storage(StorageError::Corrupt { .. }))
        ),
        "{outcome:?}"
    );
    assert_eq!(found, (0..9).collect::<Vec<_>>());
}

#[test]
fn a_replay_passes_over_segments_and_markers() {
    let log = open(&MemoryFileSystem::new());
    let value = "v".repeat(150);
    for _ in 0..10 {
        log.append(at(1), &[draft(&value)]).unwrap();
    }
    let mut marker = BatchBuilder::new().control();
    let (key, value) = (Some(&b"\0\0\0\x01"[..]), Some(&b"\0\0\0\0\0\0"[..]));
    marker.append(&RecordDraft::new(WallMs(7), key, value));
    let marker = marker.build().unwrap();
    log.append_control(at(1), &marker, EPOCH).unwrap();
    assert!(log.segment_count() > 2);
    let offsets = replayed(&log, 2).into_iter().map(|(offset, _)| offset);
    assert_eq!(offsets.collect::<Vec<_>>(), (2..10).collect::<Vec<_>>());
    assert_eq!(replayed(&log, 11), []);
}

#[test]
fn empty_appends_and_offsets_outside_the_log_are_refused() {
    let log = open(&MemoryFileSystem::new());
    assert!(matches!(log.append(at(1), &[]), Err(AppendError::Empty)));
    let beyond = log.replay(Offset(1), |_| {});
    assert!(matches!(beyond, Err(ReadError::OutOfRange { .. })));
}

#[test]
fn a_directory_is_opened_once_at_a_time() {
    let in_use = |opened: Result<(Log, Recovered), OpenError>| match opened {
        Err(OpenError::InUse(path)) => assert_eq!(path, PathBuf::from(DIR)),
        opened => panic!("{opened:?}"),
    };
    let fs = MemoryFileSystem::new();
    let log = open(&fs);
    log.append(at(1), &[draft("a")]).unwrap();
    in_use(try_open(&fs));
    log.close_clean().unwrap();
    let closed = log;
    let log = open(&fs);
    in_use(try_open(&fs));
    assert!(closed.append(at(1), &[draft("b")]).is_err());
    drop(closed);
    in_use(try_open(&fs));
    assert_eq!(offsets(&log), [0]);
    drop(log);
    open(&fs).abandon().unwrap();
    open(&fs);
}

#[test]
fn deleted_records_stay_deleted() {
    let fs = MemoryFileSystem::new();
    let log = ten(&fs);
    log.flush().unwrap();
    assert_eq!(log.delete_records_before(Offset(4)).unwrap(), Offset(4));
    assert_eq!(offsets(&open(&fs.crash(Crash::LoseUnsynced)))[0], 4);
    log.close_clean().unwrap();
    let log = open(&fs);
    assert_eq!(offsets(&log), (4..10).collect::<Vec<_>>());

    // Even of a log that was reset, or ends before them.
    log.truncate_to(at(1), Offset(2)).unwrap();
    log.append(at(1), &[draft("c")]).unwrap();
    drop(log);
    assert_eq!(offsets(&open(&fs)), [2]);
    let log = open(&fs);
    log.truncate_fully_and_start_at(at(1), Offset(1)).unwrap();
    log.append(at(1), &[draft("d")]).unwrap();
    drop(log);
    assert_eq!(offsets(&open(&fs)), [1]);
}

#[test]
fn a_closed_log_is_opened_without_reading_it() {
    let fs = MemoryFileSystem::new();
    let log = ten(&fs);
    log.flush().unwrap();
    let size = log.size();
    let (log, recovered) = try_open(&fs.crash(Crash::LoseUnsynced)).unwrap();
    assert!((1..size).contains(&recovered.bytes_read), "{recovered:?}");
    assert_eq!(offsets(&log).len(), 10);

    let fs = MemoryFileSystem::new();
    ten(&fs).close_clean().unwrap();
    let (log, recovered) = try_open(&fs).unwrap();
    assert_eq!(offsets(&log).len(), 10);
    assert_eq!(recovered.bytes_read, 0);
}

#[test]
fn records_behind_a_truncation_are_not_taken_for_durable() {
    let fs = MemoryFileSystem::new();
    let log = ten(&fs);
    log.checkpoint().unwrap();
    log.truncate_to(at(1), Offset(3)).unwrap();
    for _ in 0..4 {
        log.append(at(1), &[draft("new")]).unwrap();
    }
    for crash in fs.crashes(200, 1) {
        let log = open(&fs.crash(crash));
        let found = offsets(&log);
        assert!(found.starts_with(&[0, 1, 2]), "{crash:?}: {found:?}");
    }
}

#[test]
fn a_directory_of_a_broker_is_left_alone() {
    let fs = disk();
    for file in ["partition.metadata", "meta.properties"] {
        let dir = PathBuf::from("/data").join(file.replace('.', "-"));
        fs.create_dir_all(&dir).unwrap();
        fs.replace(&dir.join(file), b"version=1\n").unwrap();
        let before = fs.read_dir(&dir).unwrap().len();
        let refused = Log::open_dir_in(Arc::new(fs.clone()), &dir, small());
        assert!(matches!(refused, Err(OpenError::OfBroker(path)) if path == dir));
        assert!(fs.read_dir(&dir).unwrap().len() <= before + 1, "the lock");
    }
}

#[test]
fn a_replay_stops_where_it_is_told_to() {
    let log = open(&MemoryFileSystem::new());
    for values in [["a", "b", "c"], ["d", "e", "f"]] {
        log.append(at(1), &values.map(draft)).unwrap();
    }
    let first_from = |from, count: usize| {
        let mut found = Vec::new();
        let next = log.replay_until(Offset(from), |record| {
            found.push(record.offset.0);
            match found.len() < count {
                true => ControlFlow::Continue(()),
                false => ControlFlow::Break(()),
            }
        });
        (next.unwrap().0, found)
    };
    assert_eq!(first_from(0, 2), (2, vec![0, 1]));
    assert_eq!(first_from(2, 2), (4, vec![2, 3]));
    assert_eq!(first_from(4, 9), (6, vec![4, 5]));
}

#[test]
fn a_flush_succeeds_without_space_for_its_checkpoint() {
    let fs = MemoryFileSystem::new();
    let log = ten(&fs);
    fs.limit_space(Some(fs.space_used()));
    assert_eq!(log.flush().unwrap(), Offset(10));
    assert!(log.fault().is_none());
    fs.limit_space(None);
    log.close_clean().unwrap();
    drop(log);
    assert_eq!(offsets(&open(&fs)).len(), 10);
}

#[test]
fn a_record_without_a_timestamp_gets_the_time_of_its_append() {
    let log = open(&MemoryFileSystem::new());
    let appended = log.append(at(5), &[RecordDraft::default()]).unwrap();
    assert_eq!(appended.max_timestamp, at(5).wall.0);
}

#[test]
fn compaction_needs_its_setting_and_continues_without_a_checkpoint() {
    let log = open(&MemoryFileSystem::new());
    for key in (0..40).chain(0..40) {
        log.append(
            at(1),
            &[RecordDraft::new(WallMs(7), Some(&[key]), Some(b"v"))],
        )
        .unwrap();
    }
    log.roll(at(1)).unwrap();
    let clean = || {
        let dirty = log.dirtiness(WallMs(1), Offset(80), None).unwrap();
        let mut tools = CleanTools {
            map: &mut OffsetMap::new(0, 0.9, 7),
            limit: crate::OutputLimit::default(),
            throttle: &mut |_| true,
        };
        log.clean(at(1), &dirty, &mut tools)
    };
    assert!(matches!(clean(), Err(CleanError::NotCompacted)));
    log.update_config(LogConfig::compacted());
    assert!(matches!(
        log.append(at(1), &[RecordDraft::default()]),
        Err(AppendError::MissingKey)
    ));
    assert!(clean().unwrap().map_full);
    let last = (0..80).map(|_| clean().unwrap()).find(|it| !it.map_full);
    assert_eq!(last.unwrap().records_kept, 40);
}

#[test]
fn damage_neither_shortens_a_log_nor_passes_unnoticed() {
    let fs = MemoryFileSystem::new();
    let log = open(&fs);
    for value in ["a", "b", "c"] {
        log.append(at(1), &[draft(value)]).unwrap();
    }
    log.flush().unwrap();
    drop(log);
    let path = Path::new(DIR).join("00000000000000000000.log");
    let mut bytes = fs.read(&path).unwrap();
    bytes[66] ^= 1;
    fs.replace(&path, &bytes).unwrap();
    let log = open(&fs);
    assert!(log.replay(Offset(0), |_| {}).is_err());
    assert_eq!(replayed(&log, 1), [(1, "b".into()), (2, "c".into())]);

    log.close_clean().unwrap();
    fs.remove_file(&path).unwrap();
    for _ in 0..2 {
        assert!(matches!(try_open(&fs), Err(OpenError::Lost(_))));
    }
}

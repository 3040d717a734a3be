//! Damaged and missing files: refused until a repair, which keeps everything else.

use std::path::PathBuf;

use ottla_types::extensions::files::SYNCED_END;

use ottla_types::WallMs;

use super::*;
use crate::{
    CleanTools, LogConfig, OffsetMap, OutputLimit,
    file_names::SEGMENT_LIST,
    fs::enumerate_crashes,
    log::{CleanError, Cleaned, StorageError},
};

const BATCH: usize = 171;

/// The disk of a log with `count` synced records, after a clean close or after its process was killed.
fn stored(count: u8, is_clean: bool) -> MemoryFileSystem {
    let fs = MemoryFileSystem::new();
    let log = open(&fs, Keep::Everything);
    fill(&log, 0..count);
    log.sync().unwrap();
    if is_clean {
        drop(log);
    }
    fs.crash(Crash::KeepAll)
}

fn segment(base: u64) -> PathBuf {
    Path::new(DIR).join(format!("{base:020}.log"))
}

fn edit(fs: &MemoryFileSystem, path: &Path, change: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = fs.read(path).unwrap();
    change(&mut bytes);
    fs.replace(path, &bytes).unwrap();
}

/// Checks that the log is refused or its reads fail, again and again, and that a repair gives up exactly `lost`.
fn check_repair(fs: &MemoryFileSystem, lost: Range<u64>, end: u64) {
    let options = options(fs, Keep::LatestPerKey);
    for _ in 0..3 {
        let read = options.open(DIR).and_then(|log| {
            assert!(log.get(lost.start).is_err());
            for (offset, key) in (0..end).zip(0..) {
                assert!(
                    log.get(offset)
                        .ok()
                        .is_none_or(|it| it.unwrap().key == Some(vec![key]))
                );
            }
            assert!(matches!(log.compact(), Err(EventLogError::Damaged { .. })));
            log.replay(0, |_| {})
        });
        assert!(
            matches!(read, Err(EventLogError::Damaged { .. })),
            "{read:?}"
        );
    }
    assert_eq!(options.repair(DIR).unwrap(), std::slice::from_ref(&lost));
    assert_eq!(options.repair(DIR).unwrap(), []);
    let log = options.open(DIR).unwrap();
    let expected = Vec::from_iter((0..end).filter(|it| !lost.contains(it)));
    assert_eq!(
        offsets(&open(&fs.crash(Crash::LoseUnsynced), Keep::Everything)),
        expected
    );
    log.compact().unwrap();
    assert_eq!((offsets(&log), log.end_offset()), (expected, end));
}

#[test]
fn a_missing_segment_is_refused() {
    for is_clean in [true, false] {
        for (count, lost) in [(14, 0..5), (14, 5..10), (14, 10..14), (3, 0..3)] {
            println!("{is_clean} {lost:?}");
            let fs = stored(count, is_clean);
            let bytes = fs.read(&segment(lost.start)).unwrap();
            fs.remove_file(&segment(lost.start)).unwrap();
            assert!(options(&fs, Keep::Everything).open(DIR).is_err());
            let restored = fs.fork();
            restored.replace(&segment(lost.start), &bytes).unwrap();
            assert_eq!(
                offsets(&open(&restored, Keep::Everything)).len(),
                usize::from(count)
            );
            check_repair(&fs, lost, count.into());
        }
    }
}

#[test]
fn a_short_segment_is_refused() {
    for is_clean in [true, false] {
        for (base, lost) in [(5, 7..10), (10, 12..14)] {
            for len in [2 * BATCH, 2 * BATCH + 80] {
                println!("{is_clean} {base} {len}");
                let fs = stored(14, is_clean);
                edit(&fs, &segment(base), |it| it.truncate(len));
                assert!(options(&fs, Keep::Everything).open(DIR).is_err());
                check_repair(&fs, lost.clone(), 14);
            }
        }
    }
}

#[test]
fn a_flipped_bit_costs_one_append() {
    for is_clean in [true, false] {
        for offset in 0..14_u8 {
            // The base offset, the length, the format version, the last offset and the value.
            for byte in [0, 7, 11, 16, 26, 100] {
                println!("{is_clean} {offset} {byte}");
                let fs = stored(14, is_clean);
                edit(&fs, &segment((offset / 5 * 5).into()), |it| {
                    it[usize::from(offset % 5) * BATCH + byte] ^= 1
                });
                check_repair(&fs, offset.into()..u64::from(offset) + 1, 14);
                let files = fs.read_dir(Path::new(DIR)).unwrap();
                assert!(
                    files
                        .iter()
                        .any(|it| it.name.to_string_lossy().ends_with(".quarantined"))
                );
            }
        }
    }
}

#[test]
fn an_interrupted_repair_can_be_repeated() {
    let start = stored(14, false);
    start.remove_file(&segment(5)).unwrap();
    edit(&start, &segment(10), |it| it[BATCH + 100] ^= 1);
    let repair = |fs: &MemoryFileSystem| {
        assert!(options(fs, Keep::Everything).repair(DIR).is_ok() || fs.is_cut())
    };
    enumerate_crashes(&start, 2, repair, |fs, point| {
        repair(fs);
        assert_eq!(
            offsets(&open(fs, Keep::Everything)),
            [0, 1, 2, 3, 4, 10, 12, 13],
            "{point:?}"
        );
    });
}

#[test]
fn unreadable_records_are_not_given_up() {
    let fs = stored(14, true);
    fs.make_unreadable(&segment(5), 200..210).unwrap();
    assert!(matches!(
        options(&fs, Keep::Everything).repair(DIR),
        Err(EventLogError::Io(_))
    ));
}

#[test]
fn a_damaged_index_does_not_stop_compaction() {
    let fs = stored(14, true);
    for base in [0, 5] {
        fs.replace(
            &segment(base).with_extension("index"),
            &[0, 0, 0, 2, 0, 0, 0, 9],
        )
        .unwrap();
    }
    let log = open(&fs, Keep::LatestPerKey);
    fill(&log, 0..1);
    log.compact().unwrap();
    assert_eq!(offsets(&log), Vec::from_iter(1..15));
}

#[test]
fn a_damaged_synced_end_is_ignored_and_a_later_version_is_refused() {
    let (fs, path) = (stored(3, false), Path::new(DIR).join(SYNCED_END));
    edit(&fs, &path, |it| it[10] ^= 1);
    assert_eq!(open(&fs, Keep::Everything).end_offset(), 3);
    fs.replace(
        &path,
        format!("1 3 {:08x}\n", ottla_records::crc32c(b"1 3")).as_bytes(),
    )
    .unwrap();
    assert!(options(&fs, Keep::Everything).open(DIR).is_err());
}

#[test]
fn a_read_through_the_index_never_returns_a_wrong_record() {
    let start = MemoryFileSystem::new();
    let log = options(&start, Keep::Everything)
        .segment_bytes(1 << 20)
        .open(DIR)
        .unwrap();
    // The sizes are uneven, so that the first guess of a place in the index is wrong.
    let value = |offset: u8| vec![offset; if offset < 150 { 1000 } else { 9000 }];
    let mut positions: Vec<usize> = Vec::new();
    for offset in 0..220 {
        positions.push(log.size_in_bytes().saturate());
        log.append(&value(offset)).unwrap();
    }
    let read = |log: &EventLog, offset: u8| {
        log.get(offset.into())
            .ok()
            .map(|it| it.unwrap().value == Some(value(offset)))
    };
    for _ in 0..2 {
        assert!((0..220).all(|it| read(&log, it) == Some(true)));
        log.maintain().unwrap();
    }
    drop(log);
    for damaged in [40, 41, 42, 43, 180, 181] {
        for byte in [7, 100] {
            let fs = start.crash(Crash::KeepAll);
            edit(&fs, &segment(0), |it| {
                it[positions[usize::from(damaged)] + byte] ^= 1
            });
            let log = open(&fs, Keep::Everything);
            assert_eq!(read(&log, damaged), None);
            assert!((damaged - 5..damaged + 5).all(|it| read(&log, it) != Some(false)));
        }
    }
}

#[test]
fn a_repair_keeps_a_backup_that_was_copied_over_the_log() {
    let fs = MemoryFileSystem::new();
    fill(&open(&fs, Keep::Everything), 0..7);
    // The backup was never synced before its close, so it lacks this file.
    let path = Path::new(DIR).join(SYNCED_END);
    fs.replace(&path, &stored(9, false).read(&path).unwrap())
        .unwrap();
    let lost = options(&fs, Keep::Everything).repair(DIR).unwrap();
    assert_eq!(lost, std::slice::from_ref(&(7..9)));
    assert_eq!(offsets(&open(&fs, Keep::Everything)), Vec::from_iter(0..7));
}

#[test]
fn a_batch_within_a_torn_value_is_no_record() {
    let batches = stored(5, true).read(&segment(0)).unwrap();
    let fs = stored(1, true);
    let log = open(&fs, Keep::Everything);
    log.append(&batches[2 * BATCH..]).unwrap();
    let fs = fs.crash(Crash::KeepAll);
    edit(&fs, &segment(0), |it| it.truncate(it.len() - 50));
    let repaired = fs.fork();
    options(&repaired, Keep::Everything).repair(DIR).unwrap();
    for fs in [repaired, fs] {
        assert_eq!(offsets(&open(&fs, Keep::Everything)), [0]);
    }
}

#[test]
fn a_torn_write_does_not_cost_the_large_append_before_it() {
    let fs = MemoryFileSystem::new();
    let log = EventLog::options()
        .file_system(fs.clone())
        .open(DIR)
        .unwrap();
    log.append(&vec![1; 17 << 20]).unwrap();
    log.sync().unwrap();
    let synced: usize = log.size_in_bytes().saturate();
    fill(&log, 0..9);
    let fs = fs.crash(Crash::KeepAll);
    edit(&fs, &segment(0), |it| {
        it[synced..synced.next_multiple_of(512)].fill(0)
    });
    assert_eq!(offsets(&open(&fs, Keep::Everything)), [0]);
}

/// One round of compaction through the calls of `Log`.
fn clean(log: &Log) -> Result<Cleaned, CleanError> {
    let now = Now::default();
    let mut tools = CleanTools {
        map: &mut OffsetMap::new(1 << 16, 0.9, 7),
        limit: OutputLimit::default(),
        throttle: &mut |_| true,
    };
    log.clean(
        now,
        &log.dirtiness(now.wall, log.log_end_offset(), None)?,
        &mut tools,
    )
}

fn open_engine(fs: &MemoryFileSystem) -> Log {
    let config = LogConfig {
        segment_bytes: 1024,
        ..LogConfig::compacted()
    };
    Log::open_dir_in(Arc::new(fs.clone()), DIR, config)
        .unwrap()
        .0
}

#[test]
fn clean_rebuilds_damaged_indexes() {
    let fs = stored(14, true);
    for base in [0, 5] {
        edit(&fs, &segment(base).with_extension("timeindex"), |it| {
            it[7] ^= 1
        });
    }
    assert_eq!(clean(&open_engine(&fs)).unwrap().records_kept, 10);
}

#[test]
fn clean_reports_damaged_records_as_such() {
    let fs = stored(14, true);
    edit(&fs, &segment(5), |it| it[BATCH + 100] ^= 1);
    let log = open_engine(&fs);
    for _ in 0..2 {
        let error = clean(&log).unwrap_err();
        assert!(
            matches!(error, CleanError::Storage(StorageError::Corrupt { .. })),
            "{error}"
        );
    }
}

#[test]
fn the_gaps_of_a_log_that_an_earlier_release_compacted_are_no_damage() {
    for (is_clean, is_synced) in [(true, true), (false, true), (false, false)] {
        let fs = MemoryFileSystem::new();
        let log = open_engine(&fs);
        for key in (0..15).chain([3, 4, 5, 6, 7, 8, 9, 14, 20, 21, 22]) {
            log.append(
                Now::default(),
                &[Record::new(&[1; 100]).key(&[key]).draft(WallMs(7))],
            )
            .unwrap();
        }
        assert_eq!(clean(&log).unwrap().records_kept, 17);
        if is_clean {
            log.close_clean().unwrap();
        }
        let mut fs = fs.crash(Crash::KeepAll);
        for name in [SEGMENT_LIST, "cleaner-offset-checkpoint"] {
            fs.remove_file(&Path::new(DIR).join(name)).unwrap();
        }
        for _ in 0..3 {
            let log = open(&fs, Keep::Everything);
            assert_eq!(offsets(&log).len(), 18);
            if is_synced {
                log.sync().unwrap();
            }
            fs = fs.crash(Crash::KeepAll);
        }
        assert_eq!(options(&fs, Keep::Everything).repair(DIR).unwrap(), []);
    }
}

//! Logs on small disks.

use ottla_types::SplitMix64;

use super::*;

const VOLUME_BYTES: u64 = 1 << 20;
/// With its key and its batch, a value takes 4,000 bytes.
const VALUE_BYTES: usize = 3922;
/// The keys whose latest records take 60% of the volume.
const KEYS: u64 = VOLUME_BYTES * 6 / 10 / 4000;

fn small_disk() -> MemoryFileSystem {
    let fs = MemoryFileSystem::new();
    fs.limit_space(Some(VOLUME_BYTES));
    fs
}

fn compacted(fs: &MemoryFileSystem) -> EventLogOptions {
    EventLog::options()
        .keep(Keep::LatestPerKey)
        .file_system(fs.clone())
}

fn put(log: &EventLog, key: u64) -> Result<u64, EventLogError> {
    log.append(Record::new(&[1; VALUE_BYTES]).key(&key.to_be_bytes()))
}

#[test]
fn a_log_with_60_percent_of_its_volume_live_takes_updates_for_ten_volumes() {
    for (segment_bytes, maintain_every) in [(None, u64::MAX), (Some(20 << 10), 40)] {
        let defaults = compacted(&small_disk());
        let options = segment_bytes
            .into_iter()
            .fold(defaults, EventLogOptions::segment_bytes);
        let (mut log, mut random) = (options.open(DIR).unwrap(), SplitMix64::new(1));
        let mut latest: Vec<_> = (0..KEYS).map(|key| put(&log, key).unwrap()).collect();
        for count in 1..=10 * VOLUME_BYTES / 4000 {
            let key = random.below(KEYS);
            latest[usize::try_from(key).unwrap()] = put(&log, key).unwrap();
            if count % maintain_every == 0 {
                log.maintain().unwrap();
            }
            if count % 1000 == 0 {
                drop(log);
                log = options.open(DIR).unwrap();
            }
        }
        log.compact().unwrap();
        latest.sort_unstable();
        assert_eq!(offsets(&log), latest);
    }
}

#[test]
fn no_large_segment_keeps_a_log_from_being_compacted() {
    let (value, mut accepted) = ([1; VALUE_BYTES], Vec::new());
    for (segment_bytes, batch) in [(1 << 30, 1), (64 << 10, 100), (64 << 10, KEYS)] {
        let options = compacted(&small_disk()).segment_bytes(segment_bytes);
        let log = options.open(DIR).unwrap();
        let keys: Vec<_> = (0..batch).map(u64::to_be_bytes).collect();
        let appended = log.append_all(keys.iter().map(|it| Record::new(&value).key(it)));
        accepted.push(appended.map(drop).map_err(|it| it.is_no_space()));
        for count in 0..3 * VOLUME_BYTES / 4000 {
            put(&log, count * count % 101).unwrap();
        }
    }
    // The disk has no room to rewrite the largest append.
    assert_eq!(accepted, [Ok(()), Ok(()), Err(true)]);
}

#[test]
fn appends_of_other_threads_do_not_take_the_space_of_a_compaction() {
    let log = &compacted(&small_disk()).open(DIR).unwrap();
    thread::scope(|scope| {
        for first in 0..3 {
            scope.spawn(move || {
                for count in 0..250 {
                    put(log, (first * 50 + count * 7) % KEYS).unwrap();
                }
            });
        }
    });
    assert_eq!(log.end_offset(), 750);
}

#[test]
fn a_log_is_compacted_after_another_program_has_filled_the_disk() {
    let fs = small_disk();
    let log = compacted(&fs).open(DIR).unwrap();
    for count in 0..150 {
        put(&log, count * count % 101).unwrap();
    }
    fs.limit_space(Some(fs.space_used()));
    log.maintain().unwrap();
    assert_eq!(offsets(&log).len(), 51);
}

#[test]
fn maintain_compacts_before_a_volume_of_known_size_is_full() {
    let fs = MemoryFileSystem::new();
    fs.report_size(crate::fs::Footprint::new(VOLUME_BYTES, 1000));
    let log = compacted(&fs).open(DIR).unwrap();
    for count in 0..3 * KEYS {
        put(&log, count % KEYS).unwrap();
        if count % 10 == 0 {
            log.maintain().unwrap();
        }
        assert!(fs.space_used() < VOLUME_BYTES);
    }
}

#[test]
fn a_disk_that_is_full_of_live_records_takes_tombstones() {
    let log = compacted(&small_disk()).open(DIR).unwrap();
    let count = (0..).find(|key| put(&log, *key).is_err()).unwrap();
    assert!(count * 4000 > VOLUME_BYTES * 7 / 10);
    let keys: Vec<_> = (0..count).map(u64::to_be_bytes).collect();
    log.append_all(keys.iter().map(Record::tombstone)).unwrap();
    for key in count..count + 100 {
        put(&log, key).unwrap();
    }
}

#[test]
fn a_size_limit_works_with_the_default_segments() {
    let keep = Keep::Bytes(VOLUME_BYTES / 2);
    let log = compacted(&small_disk()).keep(keep).open(DIR).unwrap();
    for count in 0..1000 {
        put(&log, count).unwrap();
        if count % 20 == 0 {
            log.maintain().unwrap();
        }
    }
    assert!(log.size_in_bytes() >= VOLUME_BYTES / 2);
}

fn delete(log: &EventLog, keys: impl Iterator<Item = u64>) -> Result<(), EventLogError> {
    let keys: Vec<_> = keys.map(u64::to_be_bytes).collect();
    log.append_all(keys.iter().map(Record::tombstone)).map(drop)
}

#[test]
fn tombstones_leave_room_for_the_compaction_that_applies_them() {
    let log = compacted(&small_disk()).open(DIR).unwrap();
    let fill = |first: u64| {
        let keys: Vec<_> = (first..first + 100).map(u64::to_be_bytes).collect();
        log.append_all(keys.iter().map(|it| Record::new(&[1; 30]).key(it)))
    };
    let count = (0..).step_by(100).find(|it| fill(*it).is_err()).unwrap();
    let victims: Vec<_> = (0..count).filter(|it| it * 37 % 100 < 44).collect();
    let refused = delete(&log, victims.iter().copied()).unwrap_err();
    assert!(refused.is_no_space());
    assert!(refused.to_string().contains("space"), "{refused}");
    for part in victims.chunks(1000) {
        delete(&log, part.iter().copied()).unwrap();
    }
    log.compact().unwrap();
    put(&log, 0).unwrap();
}

#[test]
fn a_disk_that_is_full_of_useless_tombstones_recovers_once_they_expire() {
    let mut options = compacted(&small_disk());
    options.clock = || UNIX_EPOCH + DAY;
    let log = options.open(DIR).unwrap();
    let count = (0..).find(|key| put(&log, *key).is_err()).unwrap();
    let mut absent = count..;
    for batch in [1000, 100, 10, 1] {
        while delete(&log, absent.by_ref().take(batch)).is_ok() {}
    }
    log.compact().unwrap();
    drop(log);
    options.clock = || UNIX_EPOCH + DAY * 3;
    let log = options.open(DIR).unwrap();
    log.compact().unwrap();
    delete(&log, 0..count / 2).unwrap();
    put(&log, 0).unwrap();
}

#[test]
fn a_clean_or_reopened_log_has_its_reserve() {
    for reopens in [false, true] {
        let fs = small_disk();
        let mut log = compacted(&fs).open(DIR).unwrap();
        for key in 0..100 {
            put(&log, key).unwrap();
        }
        log.maintain().unwrap();
        if reopens {
            drop(log);
            log = compacted(&fs).open(DIR).unwrap();
        }
        fs.limit_space(Some(fs.space_used()));
        delete(&log, 0..10).unwrap();
        log.compact().unwrap();
        put(&log, 0).unwrap();
    }
}

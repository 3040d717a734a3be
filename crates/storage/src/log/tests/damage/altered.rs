//! Segment files that somebody has copied over each other, renamed, or cut in the middle.

use super::*;
use crate::log::FetchRead;

const RECORDS: i64 = 20;

fn placed(offset: i64) -> Vec<u8> {
    let builder = BatchBuilder::new().base_offset(Offset(offset));
    // The lengths differ, so that no two segments have the same size.
    let value = "x".repeat(10 + usize::try_from(offset).unwrap());
    fill(builder.leader_epoch(EPOCH), &[&value], offset)
}

fn config(compact: bool) -> LogConfig {
    LogConfig {
        segment_bytes: 500,
        index_interval_bytes: 0,
        compact,
        ..LogConfig::default()
    }
}

/// A closed log with one batch at each of the `offsets`.
fn written(offsets: impl IntoIterator<Item = i64>) -> MemoryFileSystem {
    let fs = disk();
    let (log, _) = open_with(&fs, config(false), OpenState::default());
    for offset in offsets {
        log.append_as_follower(at(0), &placed(offset), EPOCH)
            .unwrap();
    }
    log.close_clean().unwrap();
    fs
}

fn segments(fs: &MemoryFileSystem) -> Vec<String> {
    Vec::from_iter(names(fs).into_iter().filter(|it| it.ends_with(".log")))
}

fn path(name: &str) -> PathBuf {
    PathBuf::from(DIR).join(name)
}

fn hosted(fs: &MemoryFileSystem, compact: bool, is_replicated: bool, clean: bool) -> Log {
    let fs: Arc<dyn FileSystem> = Arc::new(fs.requiring_reasons());
    let start = OpenState {
        clean,
        recovery_point: Offset(RECORDS),
        ..OpenState::default()
    };
    let state = ReplicaState {
        committed: Offset(RECORDS),
        ..STATE
    };
    let (config, evidence) = (Arc::new(config(compact)), crate::log::Evidence::default());
    let opened = Log::open(
        Arc::clone(&fs),
        DIR.into(),
        Arc::clone(&config),
        start.in_mode(crate::log::OpenMode::hosted(is_replicated, state, evidence)),
    );
    opened.unwrap().0
}

/// The offsets at which a fetch gets another batch than the one that was written there.
fn skipped(log: &Log) -> Vec<i64> {
    let end = log.log_end_offset();
    let is_skipped = |offset: &i64| match log.read_checked(&FetchRead::new(Offset(*offset), 1, end))
    {
        Ok((bytes, _)) if Offset(*offset) < end => bytes != placed(*offset),
        Err(crate::log::ReadError::Storage(_)) => false,
        _ => !log.repair().incomplete().is_some_and(|it| it.is_short),
    };
    (0..RECORDS).filter(is_skipped).collect()
}

/// Checks that no way of opening the log lets a fetch skip a record, and that another replica can repair it.
#[track_caller]
fn check(fs: &MemoryFileSystem, compact: bool, case: &str) {
    let intact = hosted(&written(0..RECORDS), compact, true, true);
    for (is_replicated, clean) in [(false, true), (false, false), (true, true), (true, false)] {
        let (fs, case) = (fs.fork(), format!("{case} {is_replicated} {clean}"));
        let log = hosted(&fs, compact, is_replicated, clean);
        assert_eq!(skipped(&log), [0; 0], "{case}");
        drop(log);
        let log = hosted(&fs, compact, is_replicated, false);
        assert_eq!(skipped(&log), [0; 0], "{case}, opened again");
        while log.log_end_offset() < Offset(RECORDS) {
            copy_batch(&log, &intact);
        }
        repair(&log, &intact);
        assert_eq!(contents(&log), contents(&intact), "{case}");
    }
}

#[test]
fn a_file_that_takes_the_name_of_another_one_leaves_no_silent_gap() {
    let fs = written(0..RECORDS);
    let all = segments(&fs);
    assert!(all.len() >= 4);
    for from in &all {
        for to in all.iter().filter(|it| *it != from) {
            let copied = changed(&fs, to, |it| *it = file(&fs, from));
            check(&copied, false, &format!("{from} copied to {to}"));
            let swapped = changed(&copied, from, |it| *it = file(&fs, to));
            check(&swapped, false, &format!("{from} swapped with {to}"));
            copied.remove_file(&path(from)).unwrap();
            check(&copied, false, &format!("{from} renamed to {to}"));
        }
    }
}

#[test]
fn closed_segments_that_were_swapped_or_renamed_lose_nothing() {
    let fs = written(0..RECORDS);
    let all = segments(&fs);
    let swapped = changed(&fs, &all[1], |it| *it = file(&fs, &all[2]));
    change(&swapped, &all[2], |it| *it = file(&fs, &all[1]));
    let renamed = fs.fork();
    let other = path("00000000000000000003.log");
    renamed.rename(&path(&all[1]), &other).unwrap();
    for (fs, compact) in [(&swapped, false), (&swapped, true), (&renamed, false)] {
        let log = hosted(&fs.fork(), compact, false, true);
        assert_eq!((scan(&log), contents(&log).len()), (vec![], 20));
    }
}

#[test]
fn a_file_that_takes_the_name_of_an_equally_long_one_keeps_its_records() {
    let fs = disk();
    let (log, _) = open_with(&fs, config(false), OpenState::default());
    for offset in 0..RECORDS {
        let builder = BatchBuilder::new().base_offset(Offset(offset));
        let batch = fill(builder.leader_epoch(EPOCH), &["equal"], offset);
        log.append_as_follower(at(0), &batch, EPOCH).unwrap();
    }
    log.close_clean().unwrap();
    let all = segments(&fs);
    let moved = file(&fs, &all[2]);
    assert_eq!(moved.len(), file(&fs, &all[1]).len());
    fs.rename(&path(&all[2]), &path(&all[1])).unwrap();
    drop(hosted(&fs, false, false, true));
    assert_eq!(file(&fs, &all[2]), moved);
}

/// The log without one batch, and whether that was in the last segment.
fn without_batch(fs: &MemoryFileSystem, offset: i64) -> (MemoryFileSystem, bool) {
    let (all, batch) = (segments(fs), placed(offset));
    let find = |name| {
        file(fs, name)
            .windows(batch.len())
            .position(|it| it == batch)
    };
    let (name, position) = all.iter().find_map(|it| Some((it, find(it)?))).unwrap();
    let cut = changed(fs, name, |it| {
        drop(it.drain(position..position + batch.len()))
    });
    (cut, Some(name) == all.last())
}

#[test]
fn a_batch_that_is_cut_out_of_a_file_leaves_no_silent_gap() {
    let fs = written(0..RECORDS);
    for offset in 0..RECORDS {
        let (cut, is_active) = without_batch(&fs, offset);
        check(&cut, false, &format!("without {offset}"));
        if is_active {
            continue;
        }
        // The list is enough.
        let indexes = names(&fs).into_iter().filter(|it| it.ends_with(".index"));
        indexes.for_each(|it| cut.remove_file(&path(&it)).unwrap());
        check(&cut, false, &format!("without {offset} and indexes"));
    }
}

#[test]
fn a_loose_copy_of_the_file_fills_the_hole_of_a_cut() {
    let fs = written(0..RECORDS);
    let (cut, _) = without_batch(&fs, 2);
    let log = hosted(&cut, false, false, true);
    assert_eq!(scan(&log).pop(), Some(2..3));
    log.close_clean().unwrap();
    let loose = path(&format!("{FIRST}.loose"));
    cut.replace(&loose, &file(&fs, FIRST)).unwrap();
    let log = hosted(&cut, false, false, true);
    assert_eq!((scan(&log), contents(&log).len()), (vec![], 20));
}

#[test]
fn only_the_gap_of_a_cut_is_a_hole_in_a_compacted_log() {
    let fs = written((0..RECORDS).filter(|it| *it != 1));
    let log = hosted(&without_batch(&fs, 3).0, true, false, true);
    assert_eq!(scan(&log).first(), Some(&(3..4)));
    assert_eq!(scan(&log).len(), 1);
    assert!(log.repair().damaged_segments()[0].is_missing());
}

#[test]
fn gaps_that_were_written_are_no_holes_whatever_becomes_of_the_other_files() {
    let fs = written((0..RECORDS).filter(|it| it % 3 != 0));
    let mut disks = vec![fs.fork()];
    for name in names(&fs).iter().filter(|it| !it.ends_with(".log")) {
        disks.push(fs.fork());
        disks.last().unwrap().remove_file(&path(name)).unwrap();
    }
    for (number, fs) in disks.iter().enumerate() {
        for (compact, is_replicated) in [(false, false), (false, true), (true, false)] {
            let log = hosted(&fs.fork(), compact, is_replicated, true);
            let found = (scan(&log), contents_past_gaps(&log));
            assert_eq!(found, (vec![], 13), "{number} {compact} {is_replicated}");
        }
    }
}

/// The number of records, once the other replicas have confirmed the gaps.
fn contents_past_gaps(log: &Log) -> usize {
    for segment in log.repair().damaged_segments() {
        segment.dismiss_doubts();
    }
    contents(log).len()
}

#[test]
fn a_replica_compares_a_gap_of_which_no_file_knows() {
    let (fs, _) = without_batch(&written(0..RECORDS), RECORDS - 2);
    let others = names(&fs).into_iter().filter(|it| it.contains("index"));
    others.for_each(|it| fs.remove_file(&path(&it)).unwrap());
    let log = hosted(&fs, false, true, true);
    assert!(log.repair().suspect_segment().is_some());
    let intact = hosted(&written(0..RECORDS), false, true, true);
    repair(&log, &intact);
    assert_eq!(contents(&log), contents(&intact));
}

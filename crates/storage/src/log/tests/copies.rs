//! Directories with files from several moments.

use std::io::IoSlice;

use super::*;
use crate::{
    CleanTools, OffsetMap, OutputLimit,
    file_names::SEGMENT_LIST,
    fs::{Access, Reason, enumerate_crashes},
    log::{Evidence, ReplicaState},
};

const FIRST: &str = "00000000000000000000.log";

fn path(name: &str) -> PathBuf {
    PathBuf::from(DIR).join(name)
}

/// Copies the files that `select` accepts with their times, as `cp -a` does.
fn copy_some(from: &MemoryFileSystem, to: &MemoryFileSystem, select: impl Fn(&str) -> bool) {
    for entry in from.read_dir(DIR.as_ref()).unwrap() {
        let name = entry.name.to_str().unwrap();
        if select(name) {
            put_file(to, name, &file(from, name), entry.metadata.modified_ms);
        }
    }
}

fn put_file(fs: &MemoryFileSystem, name: &str, bytes: &[u8], modified_ms: i64) {
    fs.create_dir_all(DIR.as_ref()).unwrap();
    let file = fs.open(&path(name), Access::Create).unwrap();
    file.set_len(0).unwrap();
    file.write_at(&[IoSlice::new(bytes)], 0).unwrap();
    file.set_modified(modified_ms).unwrap();
    fs.sync_all();
}

/// The result of copying each of `passes` over the earlier ones.
fn overlaid(passes: &[&MemoryFileSystem]) -> MemoryFileSystem {
    let fs = disk();
    passes.iter().for_each(|it| copy_some(it, &fs, |_| true));
    fs
}

/// Opens the only replica as a broker does after a clean stop with these checkpoints.
fn try_hosted(
    fs: &MemoryFileSystem,
    config: LogConfig,
    start: i64,
    end: i64,
) -> Option<(Log, Recovered)> {
    let fs: Arc<dyn FileSystem> = Arc::new(fs.requiring_reasons());
    let state = OpenState {
        clean: true,
        recovery_point: Offset(end),
        log_start_offset: Offset(start),
        ..OpenState::default()
    };
    let replica = ReplicaState {
        is_tiered: false,
        committed: Offset(end),
        leader_epoch: EPOCH,
        syncs: true,
        has_gaps: false,
    };
    let evidence = Evidence {
        is_by_name: true,
        has_end: true,
        outlasts_segments: true,
    };
    Log::open(
        Arc::clone(&fs),
        DIR.into(),
        Arc::new(config),
        state.in_mode(crate::log::OpenMode::hosted(false, replica, evidence)),
    )
    .ok()
}

/// Checks that a log opens without damage and has `expected`, also after a power cut at any step of its opening.
fn check(fs: &MemoryFileSystem, config: &LogConfig, end: i64, expected: &[(i64, String)]) {
    let open = |fs: &MemoryFileSystem| try_hosted(fs, config.clone(), 0, end);
    enumerate_crashes(
        fs,
        1,
        |fs| drop(open(fs)),
        |fs, point| {
            let log = open(fs).unwrap().0;
            assert_eq!(contents(&log), expected, "{point:?} {:?}", names(fs));
            assert_eq!(log.log_end_offset(), Offset(end), "{point:?}");
            assert!(log.repair().damaged_segments().is_empty(), "{point:?}");
        },
    );
}

fn set_aside(fs: &MemoryFileSystem) -> Vec<String> {
    let all = names(fs)
        .into_iter()
        .filter(|it| it.ends_with(".quarantined"));
    all.map(|it| it.replace("000000000000000000", "")).collect()
}

/// A closed log with one record in each batch, which was written at `time`. A segment begins at each of `bases`.
fn written(value: &str, time: i64, bases: &[i64], end: i64) -> MemoryFileSystem {
    let fs = disk();
    let log = open_with(&fs, LogConfig::default(), OpenState::default()).0;
    for offset in 0..end {
        fs.set_now_ms(time + offset);
        if bases.contains(&offset) {
            log.roll(at(0)).unwrap();
        }
        try_append(&log, &batch(&[value], time + offset), EPOCH).unwrap();
    }
    log.close_clean().unwrap();
    fs
}

fn all(value: &str, offsets: std::ops::Range<i64>) -> Vec<(i64, String)> {
    offsets.map(|it| (it, value.to_owned())).collect()
}

fn compacted() -> LogConfig {
    LogConfig {
        segment_bytes: 1 << 20,
        ..LogConfig::compacted()
    }
}

/// Four moments of a compacted log, whose segments are merged after each.
fn compacted_life() -> Vec<MemoryFileSystem> {
    let fs = disk();
    let log = open_with(&fs, compacted(), OpenState::default()).0;
    let mut moments = Vec::new();
    for round in 1..=4 {
        for key in [format!("own{round}"), "a".to_owned(), "b".to_owned()] {
            let time = 1000 + log.log_end_offset().0;
            fs.set_now_ms(time);
            let record = RecordDraft::new(WallMs(time), Some(key.as_bytes()), Some(key.as_bytes()));
            log.append(at(time), &[record]).unwrap();
            if key == "a" {
                log.roll(at(time)).unwrap();
            }
        }
        let dirty = log
            .dirtiness(WallMs(2000), log.log_end_offset(), None)
            .unwrap();
        let mut tools = CleanTools {
            map: &mut OffsetMap::new(1 << 12, 0.9, 1),
            limit: OutputLimit::default(),
            throttle: &mut |_| true,
        };
        log.clean(at(2000), &dirty, &mut tools).unwrap();
        log.delete_pending(at(1 << 30)).unwrap();
        log.checkpoint().unwrap();
        moments.push(fs.fork());
    }
    moments
}

#[test]
fn a_segment_that_compaction_has_merged_hides_nothing() {
    let moments = compacted_life();
    let expected = contents(
        &try_hosted(&moments[3].fork(), compacted(), 0, 12)
            .unwrap()
            .0,
    );
    for has_list in [true, false] {
        let fs = overlaid(&[&moments[0], &moments[1], &moments[3]]);
        if !has_list {
            fs.remove_file(&path(SEGMENT_LIST)).unwrap();
        }
        check(&fs, &compacted(), 12, &expected);
        drop(try_hosted(&fs, compacted(), 0, 12));
        assert_eq!(set_aside(&fs).len(), 2);
    }
}

#[test]
fn an_older_swap_file_replaces_nothing() {
    let moments = compacted_life();
    let fs = moments[3].fork();
    let expected = contents(&try_hosted(&fs.fork(), compacted(), 0, 12).unwrap().0);
    put_file(
        &fs,
        &format!("{FIRST}.swap"),
        &file(&moments[1], FIRST),
        1004,
    );
    check(&fs, &compacted(), 12, &expected);
}

#[test]
fn the_segments_of_a_deleted_topic_are_set_aside() {
    for (old_bases, old_end) in [
        (&[5][..], 10),
        (&[3, 6, 30], 40),
        (&[20], 25),
        (&[25, 28], 30),
    ] {
        let old = written("old", 1000, old_bases, old_end);
        for (bases, end) in [(&[][..], 20), (&[], 0), (&[], 3), (&[8, 12], 20)] {
            let new = written("new", 2000, bases, end);
            put_file(
                &new,
                FIRST,
                &file(&new, FIRST),
                2000 + bases.first().unwrap_or(&end),
            );
            let fs = overlaid(&[&old, &new]);
            check(&fs, &LogConfig::default(), end, &all("new", 0..end));
            drop(try_hosted(&fs, LogConfig::default(), 0, end));
            assert_eq!(set_aside(&fs).len(), old_bases.len());
        }
    }
}

#[test]
fn an_older_segment_does_not_continue_a_crashed_log_that_ends_at_its_base() {
    let new = written("new", 2000, &[], 5);
    let fs = overlaid(&[&written("old", 1000, &[5], 10), &new]);
    let start = OpenState {
        recovery_point: Offset(5),
        ..OpenState::default()
    };
    let log = open_with(&fs, LogConfig::default(), start).0;
    assert_eq!(contents(&log), all("new", 0..5));
    assert_eq!(set_aside(&fs), ["05.log.at5.quarantined"]);
    assert_eq!(
        log.repair().review_set_aside(Default::default()).unwrap(),
        1
    );
}

#[test]
fn the_segments_of_two_replicas_join() {
    let (ours, theirs) = (
        written("v", 1000, &[4, 8], 12),
        written("v", 1000, &[6], 12),
    );
    copy_some(&theirs, &ours, |it| it == FIRST);
    check(&ours, &LogConfig::default(), 12, &all("v", 0..12));
}

#[test]
fn segments_that_retention_has_removed_are_no_loss_when_they_come_back() {
    let (fs, old) = (
        written("v", 1000, &[3, 6, 9], 12),
        written("v", 1000, &[3], 4),
    );
    let log = try_hosted(&fs, LogConfig::default(), 0, 12).unwrap().0;
    log.delete_records_before(Offset(9)).unwrap();
    log.apply_retention(at(0), Offset(12)).unwrap();
    log.delete_pending(at(1 << 30)).unwrap();
    log.close_clean().unwrap();
    let expected = [all("v", 0..4), all("v", 9..12)].concat();
    check(
        &overlaid(&[&old, &fs]),
        &LogConfig::default(),
        12,
        &expected,
    );
}

#[test]
fn a_stored_log_start_alone_hides_records_and_deletes_none() {
    for (start, kept) in [(7, 2), (50, 3)] {
        let fs = written("v", 1000, &[3, 6], 9);
        let log = try_hosted(&fs, LogConfig::default(), start, start.max(9))
            .unwrap()
            .0;
        assert_eq!(contents(&log), all("v", start..9));
        log.apply_retention(at(0), log.log_end_offset()).unwrap();
        log.repair()
            .expire_set_aside(at(0), log.log_end_offset(), &[])
            .unwrap();
        assert_eq!(set_aside(&fs).len(), kept);
        // The topic's retention still applies.
        log.repair()
            .expire_set_aside(at(1 << 40), log.log_end_offset(), &[])
            .unwrap();
        assert_eq!(set_aside(&fs), [""; 0]);
    }
}

#[test]
fn a_confirmed_log_start_deletes_its_segments_after_a_crash() {
    let fs = written("v", 1000, &[3, 6], 9);
    let log = try_hosted(&fs, LogConfig::default(), 0, 9).unwrap().0;
    log.delete_records_before(Offset(7)).unwrap();
    log.confirm_start().unwrap();
    let fs = fs.crash(crate::fs::Crash::LoseUnsynced);
    let log = try_hosted(&fs, LogConfig::default(), 7, 9).unwrap().0;
    assert_eq!(log.apply_retention(at(0), Offset(9)).unwrap().len(), 2);
    assert_eq!(set_aside(&fs), [""; 0]);
}

#[test]
fn no_closed_segment_is_read_if_the_claims_agree() {
    let fs = written("v", 1000, &[3, 6], 9);
    for name in names(&fs)
        .iter()
        .filter(|it| it.as_str() < "00000000000000000006")
    {
        fs.make_unreadable(&path(name), 0..usize::MAX).unwrap();
    }
    let steps = fs.steps();
    let (log, recovered) = try_hosted(&fs, LogConfig::default(), 0, 9).unwrap();
    assert_eq!((recovered, fs.steps()), (Recovered::default(), steps));
    assert_eq!(log.repair().suspect_segment(), None);
}

#[test]
fn the_simulated_disk_refuses_to_destroy_a_valid_batch_without_a_reason() {
    type Change = fn(&dyn FileSystem) -> std::io::Result<()>;
    let changes: [Change; 5] = [
        |fs| fs.remove_file(&path(FIRST)),
        |fs| fs.rename(&path(FIRST), &path("00000000000000000000.log.deleted")),
        |fs| fs.remove_dir_all(DIR.as_ref()),
        |fs| fs.open(&path(FIRST), Access::Write)?.set_len(70),
        |fs| {
            fs.open(&path(FIRST), Access::Write)?
                .write_at(&[IoSlice::new(b"x")], 30)
        },
    ];
    for change in changes {
        let passes = |reason: Option<Reason>| {
            let fs = written("v", 1000, &[], 2).requiring_reasons();
            let run = || reason.map_or_else(|| change(&fs), |it| it.apply(|| change(&fs)));
            std::panic::catch_unwind(std::panic::AssertUnwindSafe(run)).is_ok()
        };
        assert_eq!(
            [None, Some(Reason::NoValidBatch), Some(Reason::Retention)].map(passes),
            [false, false, true]
        );
    }
}

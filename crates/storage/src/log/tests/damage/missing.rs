//! Missing segments, and the list that reveals them.

use super::*;
use crate::{file_names::SEGMENT_LIST, log::epochs::FILE_NAME as EPOCHS};

/// A copy of the disk without the files whose names begin with one of the prefixes.
fn without(fs: &MemoryFileSystem, prefixes: &[&str]) -> MemoryFileSystem {
    let fs = fs.fork();
    for name in names(&fs).into_iter().chain([SEGMENT_LIST.to_owned()]) {
        if prefixes.iter().any(|it| name.starts_with(it)) {
            fs.remove_file(&PathBuf::from(DIR).join(name)).unwrap();
        }
    }
    fs
}

fn stem(base: i64) -> String {
    format!("{base:020}")
}

fn bases(fs: &MemoryFileSystem) -> Vec<i64> {
    let segments = replica(&fs.fork(), true).segments();
    segments.iter().map(|(base, _)| base.0).collect()
}

#[test]
fn a_missing_segment_is_a_hole_until_another_replica_fills_it() {
    let fs = stored();
    let intact = replica(&fs.fork(), true);
    for pair in bases(&fs).windows(2) {
        let hole = pair[0]..pair[1];
        for (clean, files) in [(true, ""), (false, ""), (true, ".log"), (false, ".log")] {
            let fs = without(&fs, &[&(stem(hole.start) + files)]);
            // The second start must know as much as the first.
            drop(replica(&fs, clean));
            let log = replica(&fs, clean);
            assert_eq!(
                (log.log_start_offset(), log.log_end_offset()),
                (Offset(0), END)
            );
            assert!(log.read(Offset(hole.start), 1, END, true).is_err());
            assert!(
                log.repair()
                    .read_intact(Offset(hole.start), 1)
                    .unwrap()
                    .offsets
                    .is_empty()
            );
            assert_eq!(scan(&log), std::slice::from_ref(&hole));
            repair(&log, &intact);
            assert_eq!(answers(&log), answers(&intact));
            log.close_clean().unwrap();
            assert_eq!(scan(&replica(&fs, true)), []);
        }
    }
}

#[test]
fn lookups_fail_if_their_answer_may_be_in_a_missing_segment() {
    let fs = stored();
    let log = replica(&without(&fs, &[&stem(bases(&fs)[1])]), true);
    // The transaction at offset 3 is aborted in the missing segment.
    assert!(log.aborted_transactions(Offset(3), Offset(4)).is_err());
    assert_eq!(
        log.aborted_transactions(Offset(0), Offset(3))
            .unwrap()
            .len(),
        1
    );
    assert!(log.offset_for_timestamp(2001).is_err());
    assert_eq!(
        log.offset_for_timestamp(0).unwrap().unwrap().offset,
        Offset(0)
    );
}

#[test]
fn the_only_copy_keeps_its_other_segments_and_its_end() {
    let fs = stored();
    let bases = bases(&fs);
    for missing in &bases {
        let log = reopen_clean(&without(&fs, &[&stem(*missing)]), END).0;
        assert_eq!(log.log_end_offset(), END);
        for base in &bases {
            assert_eq!(
                log.read(Offset(*base), 1, END, true).is_err(),
                base == missing
            );
        }
        assert!(log.replay(Offset(0), |_| {}).is_err());
    }
}

#[test]
fn a_missing_active_segment_is_reported_after_a_crash() {
    let fs = stored();
    let last = bases(&fs)[2];
    let fs = without(&fs, &[&stem(last)]);
    let (_, recovered) = open_with(&fs.fork(), small(), OpenState::default());
    assert_eq!(recovered.cut.unwrap().end, Offset(last));
    let log = sole(&fs.fork(), None);
    assert_eq!(scan(&log), std::slice::from_ref(&(last..END.0)));
    assert!(replica(&fs, false).repair().incomplete().unwrap().is_short);
}

#[test]
fn first_segments_are_missed_even_if_they_were_never_synced() {
    let fs = disk();
    let log = open_small(&fs);
    for _ in 0..3 {
        append(&log, &["a"]);
        log.roll(at(0)).unwrap();
    }
    let log = replica(&without(&fs, &[&stem(0), &stem(1)]), false);
    assert_eq!(scan(&log), std::slice::from_ref(&(0..2)));
    assert_eq!(log.log_end_offset(), Offset(3));
}

/// The stored log after retention has deleted all its records, and a clean stop.
fn expired() -> MemoryFileSystem {
    let fs = stored();
    let log = replica(&fs, true);
    log.apply_retention(at(i64::from(i32::MAX)), END).unwrap();
    log.close_clean().unwrap();
    fs
}

#[test]
fn a_clean_stop_removes_the_epochs_of_a_log_whose_records_have_all_expired() {
    let fs = expired();
    assert_eq!(file(&fs, EPOCHS), b"0\n1\n4 16\n");
    // Older epochs would pass for remote records once tiering is turned on.
    let start = OpenState {
        clean: true,
        recovery_point: END,
        ..OpenState::default()
    };
    let (log, _) = Log::open(
        Arc::new(fs),
        DIR.into(),
        small(),
        start.in_mode(crate::log::OpenMode::Tiered),
    )
    .unwrap();
    assert_eq!(log.log_start_offset(), END);
}

#[test]
fn expired_segments_are_not_missed() {
    assert_eq!(replica(&expired(), true).log_start_offset(), END);
}

#[test]
fn the_epochs_of_expired_records_that_an_earlier_release_has_left_mislead_only_one_start() {
    let fs = changed(&expired(), EPOCHS, |it| *it = file(&stored(), EPOCHS));
    let log = replica(&fs, true);
    log.delete_records_before(END).unwrap();
    log.apply_retention(at(0), END).unwrap();
    log.close_clean().unwrap();
    assert_eq!(replica(&fs, true).log_start_offset(), END);
}

#[test]
fn without_a_list_the_epochs_reveal_missing_first_segments_even_if_no_record_is_left() {
    let fs = stored();
    let idle = replica(&fs, true);
    idle.roll(at(0)).unwrap();
    idle.close_clean().unwrap();
    let intact = replica(&fs.fork(), true);
    let stems: Vec<_> = bases(&fs).into_iter().map(stem).collect();
    for count in 1..stems.len() {
        let mut gone = vec![SEGMENT_LIST];
        gone.extend(stems[..count].iter().map(String::as_str));
        let log = replica(&without(&fs, &gone), true);
        assert_eq!(log.log_start_offset(), Offset(0));
        // Each repair fetches one segment.
        (0..count).for_each(|_| repair(&log, &intact));
        assert_eq!(contents(&log), contents(&intact));
    }
}

#[test]
fn a_file_that_is_put_back_ends_the_hole() {
    let stored = stored();
    let fs = without(&stored, &[FIRST]);
    reopen_clean(&fs, END).0.close_clean().unwrap();
    let fs = changed(&fs, FIRST, |bytes| *bytes = file(&stored, FIRST));
    let log = reopen_clean(&fs, END).0;
    assert_eq!(contents(&log), contents(&reopen_clean(&stored, END).0));
    assert_eq!(scan(&log), []);
}

#[test]
fn the_list_is_rebuilt_after_another_program_has_deleted_it_and_a_segment() {
    let fs = stored();
    let bases = bases(&fs);
    let fs = without(&fs, &[SEGMENT_LIST, &stem(0)]);
    let log = reopen_clean(&fs, END).0;
    assert_eq!((scan(&log), log.log_start_offset().0), (vec![], bases[1]));
    let log = reopen_clean(&without(&fs, &[&stem(bases[1])]), END).0;
    assert_eq!(scan(&log), std::slice::from_ref(&(bases[1]..bases[2])));
}

#[test]
fn a_damaged_list_reports_no_loss() {
    let fs = stored();
    for position in 0..file(&fs, SEGMENT_LIST).len() {
        let flipped = changed(&fs, SEGMENT_LIST, |bytes| bytes[position] ^= 1);
        for fs in [
            flipped,
            changed(&fs, SEGMENT_LIST, |it| it.truncate(position)),
        ] {
            let log = replica(&fs, true);
            assert_eq!((scan(&log), log.segment_count()), (vec![], 3));
            assert_eq!(
                String::from_utf8(file(&fs, SEGMENT_LIST))
                    .unwrap()
                    .lines()
                    .count(),
                2
            );
        }
    }
}

#[test]
fn a_list_of_an_unknown_version_is_refused_and_kept() {
    let line = "ottla-segment 2 new";
    let line = format!("{line} {:08x}\n", ottla_records::crc32c(line.as_bytes()));
    let fs = changed(&stored(), SEGMENT_LIST, |it| *it = line.clone().into());
    let opened = Log::open(
        Arc::new(fs.clone()),
        DIR.into(),
        small(),
        OpenState::default(),
    );
    assert_eq!(
        opened.unwrap_err().fault().unwrap().kind(),
        std::io::ErrorKind::Unsupported
    );
    assert_eq!(file(&fs, SEGMENT_LIST), line.as_bytes());
}

#[test]
fn a_marker_before_the_lost_end_of_a_segment_still_counts() {
    let fs = stored();
    let name = stem(bases(&fs)[1]) + ".log";
    let log = replica(&changed(&fs, &name, |it| it.truncate(it.len() - 1)), true);
    assert_eq!(scan(&log).len(), 1);
    assert_eq!(
        log.aborted_transactions(Offset(3), Offset(4))
            .unwrap()
            .len(),
        2
    );
}

#[test]
fn a_repair_keeps_the_abort_of_a_transaction_whose_records_are_remote() {
    let fs = stored();
    let (bases, intact) = (bases(&fs), replica(&fs.fork(), true));
    let open = |fs: &MemoryFileSystem| {
        let start = OpenState {
            clean: true,
            recovery_point: END,
            ..OpenState::default()
        };
        Log::open(
            Arc::new(fs.clone()),
            DIR.into(),
            small(),
            start.in_mode(crate::log::OpenMode::Tiered),
        )
        .unwrap()
        .0
    };
    let fs = without(&fs, &[SEGMENT_LIST, &stem(0)]);
    drop(open(&fs));
    let log = open(&without(&fs, &[&stem(bases[1])]));
    let remote_aborts = || log.aborted_transactions_between(Offset(3), Offset(4));
    assert!(remote_aborts().is_err());

    let patch = intact.repair().read_intact(Offset(bases[1]), 1000).unwrap();
    let aborted = intact.aborted_transactions(patch.offsets.start, patch.offsets.end);
    log.repair()
        .patch_segment_with(
            at(0),
            &log.repair().damaged_segments()[0],
            &[patch],
            &aborted.unwrap(),
        )
        .unwrap();
    assert_eq!(remote_aborts().unwrap()[0].first_offset, Offset(3));
}

#[test]
fn a_hole_outlasts_the_list() {
    let stored = stored();
    let fs = without(&stored, &[&stem(bases(&stored)[1])]);
    let holes = scan(&replica(&fs, true));
    let fs = without(&fs, &[SEGMENT_LIST]);
    let log = replica(&fs, true);
    assert_eq!(scan(&log), holes);
    repair(&log, &replica(&stored, true));
    assert!(names(&fs).iter().all(|it| !it.contains("missing")));
}

#[test]
fn a_log_opens_and_frees_space_although_its_placeholder_cannot_be_created() {
    let stored = stored();
    let (second, mut fileless) = (Offset(bases(&stored)[1]), 0);
    for step in 0..10 {
        let fs = without(&stored, &[&stem(0)]);
        fs.fail_at(fs.steps() + step, std::io::ErrorKind::StorageFull);
        let opened = Log::open(
            Arc::new(fs.clone()),
            DIR.into(),
            small(),
            OpenState::default(),
        );
        if let Ok((log, _)) = opened
            && !names(&fs).contains(&FIRST.to_owned())
        {
            fileless += 1;
            assert_eq!(scan(&log), std::slice::from_ref(&(0..second.0)));
            assert_eq!(log.apply_retention(at(0), END).unwrap(), []);
            log.delete_records_before(second).unwrap();
            assert_eq!(log.apply_retention(at(0), END).unwrap(), [Offset(0)]);
        }
    }
    assert!(fileless > 0);
}

#[test]
fn segments_that_no_flush_has_reached_are_listed_later() {
    let fs = disk();
    let log = open_small(&fs);
    for _ in 0..3 {
        append(&log, &["a"]);
        log.roll(at(0)).unwrap();
    }
    log.complete_list().unwrap();
    assert_eq!(
        scan(&open_small(&without(&fs, &[&stem(1)]))),
        std::slice::from_ref(&(1..2))
    );
}

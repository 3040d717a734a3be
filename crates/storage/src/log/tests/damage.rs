//! Checks and repairs of damaged segments, and the knowledge of a lost end.

use std::{io::IoSlice, ops::Range};

use super::*;
use crate::{
    fs::Access,
    log::{AbortedTransaction, ReplicaState, SetAside, StorageError},
};

mod altered;
mod gaps;
mod missing;
mod serving;
mod trust;

const FIRST: &str = "00000000000000000000.log";
const END: Offset = Offset(16);

/// A closed log of three segments, with two epochs, and aborted transactions within and across segments.
fn stored() -> MemoryFileSystem {
    let fs = disk();
    let log = open_small(&fs);
    for round in 0..2 {
        let add = |bytes: Vec<u8>| try_append(&log, &bytes, LeaderEpoch(2 + round * 2)).unwrap();
        add(batch(&["a", "b"], 1000 + i64::from(round)));
        add(transactional(1, 0, round, &["c"]));
        add(transactional(2, 0, round, &["d"]));
        end_transaction(&log, 1, 0, false).unwrap();
        add(batch(&["e", "f"], 2000 + i64::from(round)));
        end_transaction(&log, 2, 0, round == 1).unwrap();
    }
    assert_eq!((log.segment_count(), log.log_end_offset()), (3, END));
    log.close_clean().unwrap();
    fs
}

fn changed(fs: &MemoryFileSystem, name: &str, edit: impl FnOnce(&mut Vec<u8>)) -> MemoryFileSystem {
    let fs = fs.fork();
    change(&fs, name, edit);
    fs
}

/// Changes a file as a failing disk would.
fn change(fs: &MemoryFileSystem, name: &str, edit: impl FnOnce(&mut Vec<u8>)) {
    change_cached(fs, name, edit).advise_unneeded(0, u64::MAX);
}

fn change_cached(
    fs: &MemoryFileSystem,
    name: &str,
    edit: impl FnOnce(&mut Vec<u8>),
) -> Arc<dyn crate::fs::File> {
    let mut bytes = file(fs, name);
    edit(&mut bytes);
    let file = fs
        .open(&PathBuf::from(DIR).join(name), Access::Write)
        .unwrap();
    file.set_len(0).unwrap();
    file.write_at(&[IoSlice::new(&bytes)], 0).unwrap();
    file
}

const STATE: ReplicaState = ReplicaState {
    is_tiered: false,
    committed: Offset(0),
    leader_epoch: LeaderEpoch(9),
    syncs: true,
    has_gaps: false,
};

/// Opens the only replica, which was synced up to [`END`]. `stop` says whether the stop was clean, and has the recovery point.
fn sole(fs: &MemoryFileSystem, stop: Option<(bool, Offset)>) -> Log {
    let fs: Arc<dyn FileSystem> = Arc::new(fs.requiring_reasons());
    let (clean, recovery_point) = stop.unwrap_or((false, Offset(0)));
    let start = OpenState {
        clean,
        recovery_point,
        ..OpenState::default()
    };
    let state = ReplicaState {
        committed: END,
        ..STATE
    };
    Log::open(
        Arc::clone(&fs),
        DIR.into(),
        Arc::new(small()),
        start.in_mode(crate::log::OpenMode::Sole(
            state,
            crate::log::Evidence::default(),
        )),
    )
    .unwrap()
    .0
}

fn replica(fs: &MemoryFileSystem, clean: bool) -> Log {
    let fs: Arc<dyn FileSystem> = Arc::new(fs.requiring_reasons());
    let start = OpenState {
        clean,
        recovery_point: if clean { END } else { Offset(0) },
        ..OpenState::default()
    };
    Log::open(
        Arc::clone(&fs),
        DIR.into(),
        Arc::new(small()),
        start.in_mode(crate::log::OpenMode::Replica(
            STATE,
            crate::log::Evidence::default(),
        )),
    )
    .unwrap()
    .0
}

/// Checks all segments, and returns the holes.
fn scan(log: &Log) -> Vec<Range<i64>> {
    for (base, _) in log.segments() {
        let mut check = log.repair().check_segment(base).unwrap();
        while check.step(log, 100) > 0 && !check.is_done() {}
    }
    let holes = log
        .repair()
        .damaged_segments()
        .into_iter()
        .flat_map(|it| it.holes);
    holes.map(|it| it.start.0..it.end.0).collect()
}

fn repair(log: &Log, from: &Log) {
    scan(log);
    for segment in log.repair().damaged_segments() {
        let patch = |it: &Range<Offset>| {
            log.repair()
                .accept_patch(it, &from.repair().read_intact(it.start, 1000).unwrap(), &[])
                .unwrap()
        };
        let patches: Vec<_> = segment
            .holes
            .iter()
            .chain(&segment.doubts)
            .filter_map(patch)
            .collect();
        log.repair()
            .patch_segment(at(0), &segment, &patches)
            .unwrap();
    }
}

/// Appends the next batch of `from`.
fn copy_batch(log: &Log, from: &Log) {
    let patch = from.repair().read_intact(log.log_end_offset(), 1).unwrap();
    log.append_as_follower(at(0), &patch.records, LeaderEpoch(9))
        .unwrap();
}

type Answers = (Vec<(Vec<u8>, Vec<AbortedTransaction>)>, Vec<Option<Offset>>);

/// The batch and the aborted transaction of each offset, and some offsets by timestamp.
fn answers(log: &Log) -> Answers {
    let of_offset = |offset: Offset| {
        let bytes = log.read(offset, 1, END, true).unwrap().data.to_vec();
        let mut aborted = log.aborted_transactions(offset, offset.next()).unwrap();
        let header = *BatchView::parse(&bytes).unwrap().0.header();
        aborted.retain(|it| it.producer_id == header.producer_id() && !header.is_control());
        aborted.iter_mut().for_each(|it| it.first_offset = offset);
        (bytes, aborted)
    };
    let times = [0, 1000, 1001, 2000, 2001, 2002]
        .map(|ms| log.offset_for_timestamp(ms).unwrap().map(|it| it.offset));
    (
        (0..END.0).map(Offset).map(of_offset).collect(),
        times.into(),
    )
}

#[test]
fn any_flipped_byte_or_lost_end_of_a_segment_or_index_is_repaired() {
    let fs = stored();
    let intact = replica(&fs.fork(), true);
    scan(&intact);
    assert!(intact.repair().damaged_segments().is_empty());
    for name in names(&fs)
        .iter()
        .filter(|it| it.ends_with("index") || it.ends_with(".log"))
    {
        for at in 0..file(&fs, name).len() {
            let mut damaged = vec![changed(&fs, name, |it| it.truncate(at))];
            // Byte 1 of a `.txnindex` entry holds the version, and an unknown version is refused.
            if !(name.ends_with("txnindex") && at % 34 == 1) {
                damaged.push(changed(&fs, name, |it| it[at] ^= 1 << (at % 7)));
            }
            for (kind, fs) in damaged.iter().enumerate() {
                let log = replica(fs, true);
                let is_short = log.repair().incomplete().is_some_and(|it| it.is_short);
                assert_eq!(is_short, log.log_end_offset() != END, "{name} {at} {kind}");
                while log.log_end_offset() < END {
                    copy_batch(&log, &intact);
                }
                repair(&log, &intact);
                scan(&log);
                assert!(
                    log.repair().damaged_segments().is_empty(),
                    "{name} {at} {kind}"
                );
                assert!(answers(&log) == answers(&intact), "{name} {at} {kind}");
            }
        }
    }
}

#[test]
fn a_log_that_recovery_cuts_knows_it_until_it_has_salvaged_its_records() {
    let fs = stored();
    let intact = replica(&fs.fork(), true);
    for byte in 0..file(&fs, FIRST).len() {
        let fs = changed(&fs, FIRST, |it| it[byte] ^= 8);
        drop(replica(&fs, false));
        let log = replica(&fs, false);
        let known = log.repair().incomplete().map(|it| (it.is_short, it.end));
        assert_eq!(known, Some((true, Some(END))), "{byte}");
        copy_batch(&log, &intact);
        let append = |records: &[u8]| {
            log.append_as_follower(at(0), records, LeaderEpoch(9))
                .map(drop)
        };
        log.repair().salvage(append).unwrap();
        assert_eq!(log.log_end_offset(), END, "{byte}");
        assert!(answers(&log) == answers(&intact), "{byte}");
    }
}

#[test]
fn only_the_offsets_that_no_copy_has_stay_unreadable() {
    let fs = stored();
    let damaged = changed(&fs, FIRST, |it| it[80..200].fill(0));
    let (log, other) = (
        replica(&damaged, true),
        replica(&changed(&fs, FIRST, |it| it[100] ^= 1), true),
    );
    assert_eq!(scan(&log).pop(), Some(2..4));
    repair(&log, &other);
    assert_eq!(scan(&log).pop(), Some(2..3));
    for offset in 0..END.0 {
        let read = log.read(Offset(offset), 1000, END, true);
        let is_intact = read
            .is_ok_and(|it| any_batches(&it.data).all(|batch| batch.unwrap().check_crc().is_ok()));
        assert_eq!(is_intact, offset != 2, "{offset}");
    }
    assert!(names(&damaged).contains(&format!("{FIRST}.quarantined")));
    assert!(log.repair().verify_segment(Offset(0)).is_err());
    log.delete_records_before(Offset(3)).unwrap();
    repair(&log, &other);
    log.repair().verify_segment(Offset(0)).unwrap();
}

#[test]
fn batches_of_another_history_fill_no_hole() {
    let log = replica(&changed(&stored(), FIRST, |it| it[70] ^= 1), true);
    let other = open_small(&disk());
    append(&other, &["x", "y"]);
    repair(&log, &other);
    assert_eq!(scan(&log).pop(), Some(0..2));
}

#[test]
fn a_damaged_time_index_expires_no_record() {
    let name = "00000000000000000000.timeindex";
    let log = replica(
        &changed(&stored(), name, |it| {
            it.chunks_mut(12).for_each(|entry| entry[6] = 0)
        }),
        true,
    );
    log.update_config(LogConfig {
        retention_ms: 1000,
        ..small()
    });
    assert_eq!(log.apply_retention(at(2500), END).unwrap(), []);
    assert_eq!(log.repair().suspect_segment(), Some(Offset(0)));
}

#[test]
fn a_truncation_keeps_committed_records_as_the_topic_does_and_others_for_a_week() {
    for (kind, kept) in [(SetAside::Committed, 3), (SetAside::Diverged, 0)] {
        let fs = stored();
        let bytes = |suffix: &str| -> Vec<u8> {
            names(&fs)
                .iter()
                .filter(|it| it.ends_with(suffix))
                .flat_map(|it| file(&fs, it))
                .collect()
        };
        let (before, log) = (bytes(".log"), replica(&fs, true));
        log.truncate_keeping(at(0), Offset(2), kind).unwrap();
        assert_eq!([bytes(".log"), bytes(kind.suffix())].concat(), before);
        log.update_config(LogConfig {
            retention_ms: -1,
            ..small()
        });
        log.repair()
            .expire_set_aside(at(8 * 86_400_000), Offset(2), &[])
            .unwrap();
        assert_eq!(
            log.repair().review_set_aside(at(8 * 86_400_000)).unwrap(),
            kept
        );
        assert_eq!(bytes(kind.suffix()).is_empty(), kept == 0);
    }
}

#[test]
fn a_full_disk_drops_only_truncated_records_whose_file_would_be_spare() {
    for kind in [SetAside::Committed, SetAside::Doubtful, SetAside::Diverged] {
        let fs = stored();
        let log = replica(&fs, true);
        fs.limit_space(Some(fs.space_used()));
        let is_cut = log.truncate_keeping(at(0), Offset(15), kind).is_ok();
        assert_eq!(is_cut, kind == SetAside::Diverged);
        assert_eq!(log.log_end_offset() < END, is_cut);
    }
}

#[test]
fn a_committed_read_waits_for_a_marker_that_is_damaged_together_with_its_index() {
    let fs = stored();
    let intact = replica(&fs.fork(), true);
    // The marker at offset 4 aborts the record at offset 2.
    let bytes = file(&fs, FIRST);
    let sizes = any_batches(&bytes)
        .take(4)
        .map(|it| it.unwrap().bytes().len());
    let marker_end: usize = sizes.sum();
    change(&fs, FIRST, |it| it[marker_end - 1] ^= 1);
    change(&fs, "00000000000000000000.txnindex", Vec::clear);
    let log = replica(&fs, true);
    let mut read = crate::log::FetchRead::new(Offset(2), 1, END);
    read.is_committed = true;
    assert!(log.read_checked(&read).is_err());
    repair(&log, &intact);
    let (_, aborted) = log.read_checked(&read).unwrap();
    assert!(aborted.iter().any(|it| it.first_offset == Offset(2)));
}

#[test]
fn a_truncation_waits_for_the_repair_of_the_batches_that_it_replays() {
    let log = replica(&changed(&stored(), FIRST, |it| it[70] ^= 1), true);
    let refused = log.truncate_keeping(at(0), Offset(4), SetAside::Diverged);
    assert!(matches!(refused, Err(StorageError::Corrupt { .. })));
    assert_eq!(
        (log.log_end_offset(), log.repair().suspect_segment()),
        (END, Some(Offset(0)))
    );
}

#[test]
fn two_batches_that_overlap_in_a_compacted_log_are_both_replaced() {
    let (fs, mut size) = (disk(), 0);
    let log = open_small(&fs);
    for offset in [0, 5, 6, 7] {
        let bytes = fill(
            BatchBuilder::new()
                .base_offset(Offset(offset))
                .leader_epoch(EPOCH),
            &["v"],
            0,
        );
        log.append_as_follower(at(0), &bytes, EPOCH).unwrap();
        size = bytes.len();
    }
    let file = fs
        .open(&PathBuf::from(DIR).join(FIRST), Access::Write)
        .unwrap();
    file.write_at(&[IoSlice::new(&[4])], 2 * size as u64 + 7)
        .unwrap();
    assert_eq!(scan(&log).pop(), Some(1..7));
}

#[test]
fn a_batch_in_the_value_of_a_damaged_one_is_no_record() {
    let fs = disk();
    let (log, inner) = (open_small(&fs), batch(&["forged"], 0));
    let mut outer = BatchBuilder::new();
    outer.append(&RecordDraft {
        value: Some(&inner),
        ..RecordDraft::default()
    });
    try_append(&log, &outer.build().unwrap(), EPOCH).unwrap();
    let file = fs
        .open(&PathBuf::from(DIR).join(FIRST), Access::Write)
        .unwrap();
    // The checksum, and then the size.
    for position in [18, 8] {
        file.write_at(&[IoSlice::new(&[7, 7])], position).unwrap();
        assert_eq!(scan(&log).first(), Some(&(0..1)));
        assert_eq!(
            log.repair().read_intact(Offset(0), 1000).unwrap().records,
            [0_u8; 0]
        );
    }
}

#[test]
fn a_deleted_first_segment_is_fetched_again_and_an_expired_one_is_not() {
    let fs = stored();
    let (intact, damaged) = (replica(&fs.fork(), true), fs.fork());
    for name in names(&fs).iter().filter(|it| it.starts_with(&FIRST[..20])) {
        damaged.remove_file(&PathBuf::from(DIR).join(name)).unwrap();
    }
    let log = replica(&damaged, true);
    assert!(log.read(Offset(0), 1000, END, true).is_err());
    repair(&log, &intact);
    assert!(answers(&log) == answers(&intact));

    let log = replica(&fs, true);
    log.update_config(LogConfig {
        retention_ms: 1000,
        ..small()
    });
    assert_eq!(
        log.apply_retention(at(3001), END).unwrap().first(),
        Some(&Offset(0))
    );
    let crashed = fs.fork();
    log.close_clean().unwrap();
    for reopened in [replica(&fs, true), replica(&crashed, false)] {
        assert_eq!(reopened.log_start_offset(), log.log_start_offset());
    }
}

#[test]
fn a_read_that_meets_a_raised_base_offset_fails() {
    let (fs, mut position) = (stored(), 0);
    for batch in any_batches(&file(&fs, FIRST)) {
        let log = replica(&changed(&fs, FIRST, |it| it[position + 7] ^= 64), true);
        assert!(log.read(Offset(0), 1000, END, true).is_err());
        assert_eq!(log.repair().suspect_segment(), Some(Offset(0)));
        position += batch.unwrap().bytes().len();
    }
}

#[test]
fn a_damaged_offset_index_hides_no_aborted_transaction() {
    let (fs, name) = (stored(), "00000000000000000000.index");
    for bit in 0..file(&fs, name).len() * 8 {
        let log = replica(
            &changed(&fs, name, |it| it[bit / 8] ^= 1 << (bit % 8)),
            true,
        );
        assert_eq!(
            log.aborted_transactions_read(Offset(0), 220).unwrap().len(),
            2,
            "{bit}"
        );
    }
}

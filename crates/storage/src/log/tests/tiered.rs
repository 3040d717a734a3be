//! Tiered logs. `KAFKA-` numbers name the same faults in Apache Kafka.

use super::*;
use crate::{
    fs::{Call, Crash, StallingFileSystem},
    log::{
        AbortedTransaction, LocalRetention, LogSummary, ReadError, RestartError, SealedSegment,
        StorageError, producers::snapshot,
    },
};

const EPOCH_FILE: &str = "/data/t-0/leader-epoch-checkpoint";

fn open_tiered(fs: &MemoryFileSystem, start: OpenState) -> Log {
    let config = LogConfig {
        index_interval_bytes: 1,
        ..LogConfig::default()
    };
    Log::open(
        Arc::new(fs.clone()),
        DIR.into(),
        config,
        start.in_mode(crate::log::OpenMode::Tiered),
    )
    .unwrap()
    .0
}

fn open_new(fs: &MemoryFileSystem) -> Log {
    open_tiered(fs, OpenState::default())
}

fn after_power_cut(fs: &MemoryFileSystem) -> Log {
    open_new(&fs.crash(Crash::LoseUnsynced))
}

fn closed(log: &Log) -> OpenState {
    OpenState {
        clean: true,
        recovery_point: log.close_clean().unwrap(),
        ..OpenState::default()
    }
}

/// Segments at 0, 2, 4 and 6 of epochs 1 to 4, with timestamps of 0 to 3 seconds. The transaction of producer 7
/// begins at offset 1, and stays open. Nothing is synced.
fn fill_log(log: Log) -> Log {
    for index in 0..4 {
        log.roll(at(0)).unwrap();
        let epoch = LeaderEpoch(index + 1);
        try_append(&log, &batch(&["a"], i64::from(index) * 1000), epoch).unwrap();
        let second = match index {
            0 => transactional(7, 0, 0, &["t"]),
            _ => sequenced(8, 0, index, &["s"]),
        };
        try_append(&log, &second, epoch).unwrap();
    }
    log
}

fn filled(fs: &MemoryFileSystem) -> Log {
    fill_log(open_new(fs))
}

fn try_offload(log: &Log, uploaded_end: i64) -> Result<Vec<Offset>, StorageError> {
    let limits = LocalRetention::new(-1, 1, Offset(uploaded_end));
    log.tiering()
        .apply_local_retention(at(0), log.log_end_offset(), limits)
}

fn offloaded(fs: &MemoryFileSystem) -> Log {
    let log = filled(fs);
    assert_eq!(try_offload(&log, 4).unwrap(), [Offset(0), Offset(2)]);
    log
}

fn bounds(log: &Log) -> (i64, i64, i64) {
    (
        log.log_start_offset().0,
        log.tiering().local_start_offset().0,
        log.log_end_offset().0,
    )
}

fn pairs(epochs: &[(LeaderEpoch, Offset)]) -> Vec<(i32, i64)> {
    epochs.iter().map(|(epoch, at)| (epoch.0, at.0)).collect()
}

fn stable(log: &Log) -> i64 {
    log.last_stable_offset(log.log_end_offset()).0
}

fn sealed(log: &Log, base: i64) -> SealedSegment {
    log.tiering().seal_segment(Offset(base)).unwrap().unwrap()
}

fn restart(log: &Log, start: i64, after: &SealedSegment) -> Result<(), RestartError> {
    let (epochs, producers) = (&after.leader_epochs, &after.producer_snapshot);
    log.tiering()
        .restart_after_remote(at(0), Offset(start), after.next_offset, epochs, producers)
}

#[test]
fn local_retention_takes_only_uploaded_and_committed_segments() {
    let log = filled(&disk());
    let apply = |now, high_watermark, limits| {
        log.tiering()
            .apply_local_retention(at(now), Offset(high_watermark), limits)
            .unwrap()
    };
    assert!(apply(9000, 8, LocalRetention::new(-1, -1, Offset(8))).is_empty());
    assert!(apply(9000, 8, LocalRetention::new(0, 0, Offset(1))).is_empty());
    assert!(apply(9000, 1, LocalRetention::new(0, 0, Offset(8))).is_empty());
    assert_eq!(
        apply(1500, 8, LocalRetention::new(1000, -1, Offset(8))),
        [Offset(0)]
    );
    let two = i64::try_from(log.size() - log.segments()[0].1).unwrap();
    assert_eq!(
        apply(0, 8, LocalRetention::new(-1, two, Offset(8))),
        [Offset(2)]
    );
    assert_eq!(bounds(&log), (0, 4, 8));

    // The active segment is closed, and stays until it is uploaded.
    assert_eq!(
        apply(9000, 8, LocalRetention::new(0, -1, Offset(6))),
        [Offset(4)]
    );
    let summaries = log.tiering().segment_summaries().unwrap();
    let extents: Vec<_> = summaries
        .iter()
        .map(|it| (it.base_offset.0, it.next_offset.0, it.is_closed))
        .collect();
    assert_eq!(extents, [(6, 8, true), (8, 8, false)]);
    assert_eq!(
        (summaries[0].max_timestamp, summaries[0].size),
        (3000, log.size())
    );
    assert!(!log.roll_if_not_empty(at(0)).unwrap());
    assert_eq!(
        apply(9000, 8, LocalRetention::new(0, -1, Offset(8))),
        [Offset(6)]
    );
    assert_eq!((bounds(&log), log.epochs().len()), ((0, 8, 8), 4));
}

#[test]
fn total_retention_waits_until_tiering_is_off() {
    let log = offloaded(&disk());
    let late = at(i64::from(u32::MAX));
    assert!(log.apply_retention(late, Offset(8)).unwrap().is_empty());
    log.tiering().set_tiered(false);
    assert_eq!(
        (bounds(&log), pairs(&log.epochs())),
        ((4, 4, 8), vec![(3, 4), (4, 6)])
    );
    assert!(try_offload(&log, 8).unwrap().is_empty());
    assert_eq!(log.apply_retention(late, Offset(8)).unwrap().len(), 2);
}

#[test]
fn the_log_start_survives_a_restart_kafka_15351() {
    let fs = disk();
    let log = offloaded(&fs);
    let crashed = after_power_cut(&fs);
    assert_eq!(bounds(&crashed), (0, 4, 6));
    assert_eq!(pairs(&crashed.epochs()), [(1, 0), (2, 2), (3, 4)]);
    let reopened = open_tiered(&fs, closed(&log));
    assert_eq!(
        (bounds(&reopened), reopened.epochs()),
        ((0, 4, 8), log.epochs())
    );
}

#[test]
fn the_epochs_tell_a_log_start_that_was_not_stored_kafka_16146() {
    let fs = disk();
    let log = offloaded(&fs);
    assert_eq!(log.delete_records_before(Offset(3)).unwrap(), Offset(3));
    assert!(log.apply_retention(at(0), Offset(8)).unwrap().is_empty());
    let state = closed(&log);
    for (stored, expected) in [
        (0, (3, 4, 8)),
        (3, (3, 4, 8)),
        (5, (5, 5, 8)),
        (9, (9, 9, 9)),
    ] {
        let log = open_tiered(
            &fs.fork(),
            OpenState {
                log_start_offset: Offset(stored),
                ..state
            },
        );
        assert_eq!(bounds(&log), expected);
        assert_eq!(
            log.epochs().first().map_or(9, |first| first.1.0),
            expected.0
        );
    }
}

#[test]
fn the_local_start_moves_before_segments_go_kafka_16073() {
    let fs = disk();
    let stalling = Arc::new(StallingFileSystem::new(Arc::new(fs.clone())));
    let opened = Log::open(
        stalling.clone(),
        DIR.into(),
        LogConfig::default(),
        OpenState::default().in_mode(crate::log::OpenMode::Tiered),
    );
    let log = fill_log(opened.unwrap().0);
    log.checkpoint().unwrap();
    let stall = stalling.stall(Call::Rename, format!("{DIR}/{:020}.log", 0));
    std::thread::scope(|scope| {
        scope.spawn(|| try_offload(&log, 4).unwrap());
        stall.wait_for_a_call();
        let seen = (bounds(&log), log.read(Offset(3), 1000, Offset(8), true));
        stall.end();
        assert_eq!(seen.0, (0, 4, 8));
        assert!(matches!(
            seen.1,
            Err(ReadError::OutOfRange {
                start: Offset(4),
                ..
            })
        ));
    });
    assert_eq!(
        log.offset_for_timestamp(0).unwrap().unwrap().offset,
        Offset(4)
    );
}

#[test]
fn a_missing_or_damaged_snapshot_is_rebuilt_kafka_15195() {
    let fs = disk();
    let log = filled(&fs);
    let expected = sealed(&log, 2).producer_snapshot;
    let state = closed(&log);
    let path = |offset: i64| PathBuf::from(format!("{DIR}/{offset:020}.snapshot"));
    fs.remove_file(&path(2)).unwrap();
    fs.replace(&path(4), b"damage").unwrap();
    assert_eq!(
        sealed(&open_tiered(&fs.fork(), state), 2).producer_snapshot,
        expected
    );

    // A follower removes the segments without having sealed them.
    assert_eq!(try_offload(&open_tiered(&fs, state), 4).unwrap().len(), 2);
    assert_eq!(stable(&after_power_cut(&fs)), 1);
}

#[test]
fn a_future_timestamp_does_not_keep_a_segment_kafka_20609() {
    let fs = disk();
    fs.set_now_ms(5000);
    let log = open_new(&fs);
    try_append(&log, &batch(&["a"], 1 << 50), EPOCH).unwrap();
    assert!(log.roll_if_not_empty(at(5000)).unwrap());
    let limits = LocalRetention::new(1000, -1, Offset(1));
    let apply = |now| {
        log.tiering()
            .apply_local_retention(at(now), Offset(1), limits)
            .unwrap()
    };
    assert!(apply(6000).is_empty());
    assert_eq!(apply(6001), [Offset(0)]);
}

#[test]
fn a_transaction_from_the_remote_part_holds_the_last_stable_offset() {
    let fs = disk();
    let log = offloaded(&fs);
    assert_eq!((stable(&log), stable(&after_power_cut(&fs))), (1, 1));
    let log = open_tiered(&fs, closed(&log));
    assert_eq!(stable(&log), 1);
    assert_eq!(log.truncate_to(at(0), Offset(4)).unwrap(), Offset(4));
    assert_eq!((bounds(&log), stable(&log)), ((0, 4, 4), 1));

    end_transaction(&log, 7, 0, false).unwrap();
    log.flush().unwrap();
    let aborted = AbortedTransaction {
        producer_id: ProducerId(7),
        first_offset: Offset(1),
    };
    for log in [log, after_power_cut(&fs)] {
        assert_eq!(stable(&log), 5);
        let between = |to| {
            log.aborted_transactions_between(Offset(0), Offset(to))
                .unwrap()
        };
        assert_eq!((between(1), between(2)), (vec![], vec![aborted]));
    }
}

#[test]
fn a_sealed_segment_has_the_bytes_of_its_files_even_on_a_full_disk() {
    let fs = disk();
    let log = filled(&fs);
    end_transaction(&log, 7, 0, false).unwrap();
    try_append(&log, &batch(&["z"], 4000), LeaderEpoch(6)).unwrap();
    for base in [6, 1, 99] {
        assert!(log.tiering().seal_segment(Offset(base)).unwrap().is_none());
    }
    log.roll(at(0)).unwrap();
    try_append(&log, &batch(&["later"], 0), LeaderEpoch(9)).unwrap();
    fs.limit_space(Some(fs.space_used()));
    let segment = sealed(&log, 6);
    assert_eq!(log.synced_end_offset(), Offset(10));
    fs.limit_space(None);
    log.checkpoint().unwrap();
    for segment in [segment, sealed(&log, 6)] {
        assert_eq!(
            (segment.next_offset, segment.max_timestamp),
            (Offset(10), 4000)
        );
        assert_eq!(pairs(&segment.epochs), [(4, 6), (6, 9)]);
        assert_eq!(segment.leader_epochs, b"0\n5\n1 0\n2 2\n3 4\n4 6\n6 9\n");
        let mut batches = vec![0; usize::try_from(segment.size).unwrap()];
        segment.reader.read_at(0, &mut batches).unwrap();
        assert!(segment.reader.read_at(1, &mut batches.clone()).is_err());
        for (bytes, name) in [
            (batches, "06.log"),
            (segment.offset_index, "06.index"),
            (segment.time_index, "06.timeindex"),
            (segment.transaction_index, "06.txnindex"),
            (segment.producer_snapshot, "10.snapshot"),
        ] {
            assert!(!bytes.is_empty(), "{name}");
            assert_eq!(bytes, file(&fs, &format!("{:018}{name}", 0)), "{name}");
        }
    }
}

#[test]
fn a_reader_outlasts_retention_but_not_a_truncation() {
    let log = filled(&disk());
    let (first, third) = (sealed(&log, 0).reader, sealed(&log, 4).reader);
    try_offload(&log, 2).unwrap();
    log.delete_pending(at(1 << 30)).unwrap();
    first.read_at(0, &mut [0; 8]).unwrap();
    log.truncate_to(at(0), Offset(5)).unwrap();
    assert!(third.read_at(0, &mut [0; 8]).is_err());
}

#[test]
fn a_restart_installs_epochs_and_producers() {
    let (fs, upload) = (disk(), sealed(&filled(&disk()), 4));
    let log = open_new(&fs);
    append(&log, &["old"]);
    restart(&log, 1, &upload).unwrap();
    let summary = LogSummary::read(&fs, DIR.as_ref()).unwrap();
    assert_eq!(
        (summary.leader_epoch, summary.producer_id),
        (Some(LeaderEpoch(3)), Some(ProducerId(8)))
    );
    let crashed = after_power_cut(&fs);
    for log in [crashed, open_tiered(&fs, closed(&log))] {
        assert_eq!((bounds(&log), stable(&log)), ((1, 6, 6), 1));
        assert_eq!(pairs(&log.epochs()), [(1, 1), (2, 2), (3, 4)]);
        let again = try_append(&log, &sequenced(8, 0, 2, &["s"]), LeaderEpoch(5)).unwrap();
        assert_eq!((again.duplicate, again.first_offset), (true, Offset(5)));
    }
}

#[test]
fn a_restart_with_invalid_input_changes_nothing() {
    let (fs, upload) = (disk(), sealed(&filled(&disk()), 4));
    let log = filled(&fs);
    let (epochs, producers) = (&upload.leader_epochs[..], &upload.producer_snapshot[..]);
    let mut later_version = producers.to_vec();
    later_version[1] = 2;
    let steps = fs.steps();
    let cases: [(i64, i64, &[u8], &[u8]); 11] = [
        (-1, 6, epochs, producers),
        (7, 6, epochs, producers),
        (0, 5, epochs, producers),
        (0, 6, b"", producers),
        (0, 6, b"1\n0\n", producers),
        (0, 6, b"0\n2\n1 0\n", producers),
        (0, 6, b"0\n2\n2 0\n1 3\n", producers),
        (0, 6, b"0\n1\n1 6\n", producers),
        (0, 6, epochs, b""),
        (0, 6, epochs, &producers[..20]),
        (0, 6, epochs, &later_version),
    ];
    for (case, (start, offset, epochs, producers)) in cases.into_iter().enumerate() {
        let refused = log.tiering().restart_after_remote(
            at(0),
            Offset(start),
            Offset(offset),
            epochs,
            producers,
        );
        assert!(matches!(refused, Err(RestartError::Invalid(_))), "{case}");
    }
    log.tiering().set_tiered(false);
    assert!(matches!(
        restart(&log, 0, &upload),
        Err(RestartError::Invalid(_))
    ));
    assert_eq!((bounds(&log), fs.steps()), ((0, 0, 8), steps));
}

#[test]
fn a_power_cut_never_leaves_a_restarted_log_without_its_state() {
    let upload = sealed(&filled(&disk()), 4);
    let run = |fs: &MemoryFileSystem| {
        let opened = Log::open(
            Arc::new(fs.clone()),
            DIR.into(),
            small(),
            OpenState::default().in_mode(crate::log::OpenMode::Tiered),
        );
        opened.is_ok_and(|(log, _)| restart(&log, 0, &upload).is_ok())
    };
    let prepare = |fs: &MemoryFileSystem| {
        fs.create_dir_all("/data".as_ref()).unwrap();
        let log = open_new(fs);
        append(&log, &["old"]);
        log.checkpoint().unwrap();
        fs.sync_all();
    };
    let mut seen = std::collections::BTreeSet::new();
    let start = MemoryFileSystem::new();
    prepare(&start);
    for step in 0.. {
        let fs = start.fork();
        fs.cut_power_at(fs.steps() + step);
        let is_done = run(&fs);
        for choice in fs.crashes(16, step) {
            let left = fs.crash(choice);
            let log = open_new(&left);
            let found = (bounds(&log), pairs(&log.epochs()), stable(&log));
            assert!(!names(&left).iter().any(|name| name.contains("restart")));
            seen.insert(found);
        }
        if is_done {
            break;
        }
    }
    let expected = [
        ((0, 0, 0), vec![], 0),
        ((0, 0, 1), vec![(0, 0)], 1),
        ((0, 6, 6), vec![(1, 0), (2, 2), (3, 4)], 1),
    ];
    assert_eq!(seen, expected.into());
}

#[test]
fn a_truncation_into_the_remote_part_empties_the_log() {
    let fs = disk();
    let log = offloaded(&fs);
    log.delete_records_before(Offset(1)).unwrap();
    fs.limit_space(Some(fs.space_used()));
    assert_eq!(log.truncate_to(at(0), Offset(3)).unwrap(), Offset(1));
    for log in [log, after_power_cut(&fs)] {
        assert_eq!(bounds(&log), (1, 1, 1));
        assert!(log.epochs().is_empty() && log.producers().is_empty());
    }
}

#[test]
fn a_log_that_starts_afresh_claims_no_remote_part() {
    let fs = disk();
    offloaded(&fs)
        .truncate_fully_and_start_at(at(0), Offset(50))
        .unwrap();
    assert_eq!(bounds(&after_power_cut(&fs)), (50, 50, 50));
}

#[test]
fn a_full_disk_delays_removal_and_restart() {
    let (fs, upload) = (disk(), sealed(&filled(&disk()), 4));
    let log = filled(&fs);
    let is_full = |error: &StorageError| error.fault().unwrap().is_no_space();
    fs.limit_space(Some(fs.space_used()));
    assert!(is_full(&try_offload(&log, 4).unwrap_err()));
    assert!(
        matches!(restart(&log, 0, &upload), Err(RestartError::Storage(error)) if is_full(&error))
    );
    assert_eq!((bounds(&log), log.fault().is_none()), ((0, 0, 8), true));

    // The segments go whose state was written before the disk filled up.
    fs.limit_space(None);
    log.flush().unwrap();
    try_append(&log, &batch(&["z"], 0), LeaderEpoch(5)).unwrap();
    log.roll(at(0)).unwrap();
    append(&log, &["y"]);
    fs.limit_space(Some(fs.space_used()));
    assert_eq!(try_offload(&log, 9).unwrap().len(), 3);
    assert_eq!(stable(&after_power_cut(&fs)), 1);
    log.delete_pending(at(1 << 30)).unwrap();
    assert_eq!(try_offload(&log, 9).unwrap(), [Offset(6)]);
}

#[test]
fn lost_epochs_do_not_move_the_log_start() {
    for is_removed in [false, true] {
        let fs = disk();
        let mut state = closed(&offloaded(&fs));
        match is_removed {
            true => fs.remove_file(EPOCH_FILE.as_ref()).unwrap(),
            false => fs.replace(EPOCH_FILE.as_ref(), b"damage").unwrap(),
        }
        for _ in 0..2 {
            let log = open_tiered(&fs, state);
            assert_eq!(bounds(&log), (0, 4, 8));
            assert_eq!(pairs(&log.epochs()), [(3, 4), (4, 6)]);
            state = closed(&log);
        }
        restart(&open_tiered(&fs, state), 1, &sealed(&filled(&disk()), 4)).unwrap();
        assert_eq!(bounds(&after_power_cut(&fs)), (1, 6, 6));
    }
}

#[test]
fn a_log_that_was_started_late_without_tiering_has_no_remote_part() {
    let fs = disk();
    let log = open_small(&fs);
    log.truncate_fully_and_start_at(at(0), Offset(5)).unwrap();
    assert_eq!(bounds(&after_power_cut(&fs)), (5, 5, 5));
}

#[test]
fn a_copy_takes_the_remote_part_of_its_source() {
    let (fs, source) = (disk(), offloaded(&disk()));
    let copy = open_small(&fs);
    copy.tiering().restart_like(at(0), &source).unwrap();
    while copy.log_end_offset() < Offset(8) {
        let slice = source
            .read(copy.log_end_offset(), 1000, Offset(8), true)
            .unwrap();
        copy.append_as_follower(at(0), &slice.data, LeaderEpoch(4))
            .unwrap();
    }
    let copy = open_tiered(&fs, closed(&copy));
    assert_eq!(
        (bounds(&copy), copy.epochs(), stable(&copy)),
        ((0, 4, 8), source.epochs(), 1)
    );
    let state = |log: &Log| snapshot::encode(&log.producers.lock());
    assert_eq!(state(&copy), state(&source));

    source.delete_records_before(Offset(5)).unwrap();
    copy.tiering().restart_like(at(0), &source).unwrap();
    assert_eq!(bounds(&copy), (5, 5, 5));
}

#[test]
fn a_restart_without_space_at_some_step_leaves_the_old_log() {
    let upload = sealed(&filled(&disk()), 2);
    let mut refusals = 0;
    for step in 0.. {
        let fs = disk();
        let log = filled(&fs);
        log.checkpoint().unwrap();
        let failing = fs.steps() + step;
        fs.fail_at(failing, std::io::ErrorKind::StorageFull);
        if restart(&log, 0, &upload).is_ok() {
            let is_over = fs.steps() <= failing;
            assert_eq!(bounds(&after_power_cut(&fs)), (0, 4, 4));
            if is_over {
                break;
            }
            continue;
        }
        // Syncs of directories and removals need no space, and their failure is final.
        if log.fault().is_none() {
            refusals += 1;
            for log in [log, after_power_cut(&fs)] {
                assert_eq!(
                    (contents(&log).len(), log.epochs().len(), stable(&log)),
                    (8, 4, 1)
                );
            }
        }
    }
    assert!(refusals >= 9, "{refusals}");
}

#[test]
fn a_log_with_a_remote_part_is_not_compacted() {
    let log = open_new(&MemoryFileSystem::new());
    for _ in 0..6 {
        try_append(&log, &batch(&["a"], 0), LeaderEpoch(1)).unwrap();
        log.roll(at(0)).unwrap();
    }
    let dirty_bytes = || {
        let end = log.log_end_offset();
        log.dirtiness(at(0).wall, end, None).unwrap().dirty_bytes
    };
    assert!(dirty_bytes() > 0);
    try_offload(&log, 4).unwrap();
    assert_eq!(dirty_bytes(), 0);
    log.delete_records_before(Offset(4)).unwrap();
    assert!(dirty_bytes() > 0);
}

//! The read-only reader, on the files that a log leaves.

use std::{
    io::IoSlice,
    path::Path,
    time::{Duration, UNIX_EPOCH},
};

use proptest::prelude::*;

use super::*;
use crate::{
    DirectoryReader, PartitionReader, ReaderError, file_names,
    fs::{Access, enumerate_crashes},
};

fn reader(fs: &MemoryFileSystem) -> PartitionReader {
    let steps = fs.steps();
    let data = DirectoryReader::open_in(Arc::new(fs.clone()), Path::new("/data")).unwrap();
    let reader = data.partition("t", 0).unwrap();
    reader.iter().for_each(drop);
    assert_eq!(fs.steps(), steps, "the reader has changed a file");
    reader
}

/// The offset of each record, or the first and the end offset of damage.
fn items(reader: &PartitionReader) -> Vec<Result<u64, (u64, u64)>> {
    let item = |it: Result<crate::Event, _>| match it {
        Ok(event) => Ok(event.offset),
        Err(ReaderError::Damaged { offsets, .. }) => Err((offsets.start, offsets.end)),
        Err(error) => panic!("{error}"),
    };
    reader.iter().map(item).collect()
}

fn store(fs: &MemoryFileSystem, checkpoint: &str, offset: i64) {
    let path = format!("/data/{checkpoint}-offset-checkpoint");
    fs.replace(path.as_ref(), format!("0\n1\nt 0 {offset}\n").as_bytes())
        .unwrap();
}

fn overwrite(fs: &MemoryFileSystem, base: i64, position: u64, bytes: &[u8]) {
    let file = fs
        .open(&file_names::segment_path(DIR.as_ref(), base), Access::Write)
        .unwrap();
    file.write_at(&[IoSlice::new(bytes)], position).unwrap();
}

/// A log with three segments of two batches each.
fn six_batches(fs: &MemoryFileSystem) -> Log {
    let log = open_small(fs);
    for offset in 0..6 {
        if offset == 2 || offset == 4 {
            roll(&log);
        }
        append(&log, &["value"]);
    }
    log.checkpoint().unwrap();
    log
}

#[derive(Clone, Debug)]
enum Action {
    /// A producer, which is 0 for none, a key and a timestamp.
    Write(i64, u8, i64),
    End(i64, bool),
    Roll,
    Compact,
    Flush,
}

fn actions() -> impl Strategy<Value = Vec<Action>> {
    let action = prop_oneof![
        6 => (0..4_i64, 0..5_u8, 1..50_i64).prop_map(|(id, key, time)| Action::Write(id, key, time)),
        4 => (1..4_i64, any::<bool>()).prop_map(|(id, commits)| Action::End(id, commits)),
        1 => Just(Action::Roll),
        1 => Just(Action::Compact),
        1 => Just(Action::Flush),
    ];
    proptest::collection::vec(action, 1..60)
}

/// Runs the actions. Returns the timestamp of each record by its offset, and whether it is committed.
fn play(log: &Log, actions: &[Action]) -> std::collections::BTreeMap<u64, (i64, bool)> {
    let mut records = std::collections::BTreeMap::new();
    let mut open: [Vec<u64>; 4] = Default::default();
    let mut sequences = [0; 4];
    for action in actions {
        match *action {
            Action::Write(id, key, time) => {
                let index = usize::try_from(id).unwrap();
                let builder = match id {
                    0 => BatchBuilder::new(),
                    _ => BatchBuilder::new().transactional().producer(
                        ProducerId(id),
                        ProducerEpoch(0),
                        sequences[index],
                    ),
                };
                let bytes = keyed_at(
                    builder,
                    &[(&key.to_string(), Some("v")), ("both", Some("w"))],
                    time,
                );
                let first = try_append(log, &bytes, EPOCH)
                    .unwrap()
                    .first_offset
                    .0
                    .unsigned_abs();
                sequences[index] += 2;
                records.extend([first, first + 1].map(|it| (it, (time, id == 0))));
                open[index].extend([first, first + 1]);
            }
            Action::End(id, commits) => {
                end_transaction(log, id, 0, commits).unwrap();
                for offset in open[usize::try_from(id).unwrap()].drain(..) {
                    records.entry(offset).and_modify(|it| it.1 = commits);
                }
                log.release_transactions(log.log_end_offset());
            }
            Action::Roll => drop(log.roll_if_not_empty(at(0)).unwrap()),
            Action::Compact => drop(try_clean(log, 0, 0, 100).unwrap()),
            Action::Flush => drop(log.checkpoint().unwrap()),
        }
    }
    records
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn the_reader_returns_the_committed_records_of_the_log(actions in actions(), preallocate: bool, from in 0..100_u64, time in 0..55_i64) {
        let fs = disk();
        let config = LogConfig { preallocate, producer_id_expiration_ms: i64::MAX, ..compacted() };
        let log = open_with(&fs, config, OpenState::default()).0;
        let records = play(&log, &actions);
        let stored = Vec::from_iter(all_batches(&log).into_iter().flat_map(|it| it.1).map(|it| it.offset.unsigned_abs()));
        let data = || stored.iter().copied().filter(|it| records.contains_key(it));
        let stable = log.last_stable_offset(log.log_end_offset()).0.unsigned_abs();
        let reader = reader(&fs);
        prop_assert_eq!(reader.end_offset(), stable);
        prop_assert_eq!(items(&reader.clone().uncommitted()), Vec::from_iter(data().map(Ok)));
        let from = from * stable / 100;
        let committed = data().filter(|it| (from..stable).contains(it) && records[it].1);
        prop_assert_eq!(Vec::from_iter(reader.iter_from(from).map(|it| it.unwrap().offset)), Vec::from_iter(committed));
        let found = log.offset_for_timestamp(time).unwrap().map_or(stable, |it| stable.min(it.offset.0.unsigned_abs()));
        prop_assert_eq!(reader.offset_at(UNIX_EPOCH + Duration::from_millis(time.unsigned_abs())).unwrap(), found);
    }
}

#[test]
fn after_a_power_cut_in_a_compaction_the_reader_finds_what_the_next_start_does() {
    let fs = disk();
    let log = open_compacted(&fs);
    for round in 0..4 {
        put(&log, &[("a", Some("1")), (&round.to_string(), Some("2"))]);
        roll(&log);
    }
    log.close_clean().unwrap();
    fs.sync_all();
    let compact = |fs: &MemoryFileSystem| {
        let opened = Log::open(
            Arc::new(fs.clone()),
            DIR.into(),
            compacted(),
            OpenState::default(),
        );
        let _is_done = opened.is_ok_and(|it| try_clean(&it.0, 0, 0, 100).is_ok());
    };
    let steps = enumerate_crashes(&fs, 4, compact, |fs, point| {
        let read = items(&reader(fs));
        let kept = contents(&open_compacted(fs));
        assert_eq!(
            read,
            Vec::from_iter(kept.iter().map(|it| Ok(it.0.unsigned_abs()))),
            "{point:?}"
        );
    });
    assert!(steps > 20);
}

#[test]
fn the_stored_log_start_hides_deleted_records() {
    let fs = disk();
    six_batches(&fs);
    store(&fs, "log-start", 3);
    assert_eq!(items(&reader(&fs)), [Ok(3), Ok(4), Ok(5)]);
    fs.replace(
        "/data/log-start-offset-checkpoint".as_ref(),
        b"0\n1\nt 0 x\n",
    )
    .unwrap();
    let data = DirectoryReader::open_in(Arc::new(fs), Path::new("/data")).unwrap();
    let refusal = data.partition("t", 0).unwrap_err().to_string();
    assert!(refusal.contains("log-start-offset-checkpoint"), "{refusal}");
}

#[test]
fn damage_is_reported_in_its_place_and_later_records_follow() {
    for (base, damaged) in [(0, 0), (2, 2), (4, 4)] {
        let fs = disk();
        six_batches(&fs);
        overwrite(&fs, base, 65, b"?");
        let item = |it| {
            if it == damaged {
                Err((it, it + 1))
            } else {
                Ok(it)
            }
        };
        assert_eq!(items(&reader(&fs)), Vec::from_iter((0..6).map(item)));
    }
}

#[test]
fn a_missing_segment_is_reported() {
    for (base, expected) in [
        (0, vec![Err((0, 2)), Ok(2), Ok(3), Ok(4), Ok(5)]),
        (2, vec![Ok(0), Ok(1), Err((2, 4)), Ok(4), Ok(5)]),
        (4, vec![Ok(0), Ok(1), Ok(2), Ok(3), Err((4, 4))]),
    ] {
        let fs = disk();
        six_batches(&fs);
        fs.remove_file(&file_names::segment_path(DIR.as_ref(), base))
            .unwrap();
        assert_eq!(items(&reader(&fs)), expected);
    }
}

#[test]
fn a_torn_last_batch_ends_the_log_unless_it_was_committed() {
    let fs = disk();
    let size = six_batches(&fs).segments()[2].1;
    overwrite(&fs, 4, size - 3, &[0xee; 3]);
    assert_eq!(items(&reader(&fs)).last(), Some(&Ok(4)));
    store(&fs, "replication", 6);
    assert_eq!(items(&reader(&fs)).last(), Some(&Err((5, 6))));
    assert_eq!(reader(&fs).high_watermark(), Some(6));
}

#[test]
fn records_whose_marker_is_damaged_are_not_taken_for_committed() {
    let fs = disk();
    let log = open_with(&fs, LogConfig::default(), OpenState::default()).0;
    try_append(&log, &transactional(1, 0, 0, &["aborted"]), EPOCH).unwrap();
    let marker_at = log.size();
    end_transaction(&log, 1, 0, false).unwrap();
    try_append(&log, &transactional(1, 0, 1, &["committed"]), EPOCH).unwrap();
    end_transaction(&log, 1, 0, true).unwrap();
    assert_eq!(items(&reader(&fs)), [Ok(2)]);
    overwrite(&fs, 0, marker_at + 65, b"?");
    assert_eq!(items(&reader(&fs)), [Err((0, 1)), Err((1, 2)), Ok(2)]);
}

#[test]
fn an_index_shows_that_a_segment_without_a_list_was_shortened() {
    for kept in [0, 1] {
        let fs = disk();
        let log = open_small(&fs);
        for time in 1..=4 {
            try_append(&log, &batch(&["value"], time), EPOCH).unwrap();
            if time == 2 {
                roll(&log);
            }
        }
        let size = log.segments()[0].1;
        log.close_clean().unwrap();
        fs.remove_file(&Path::new(DIR).join(file_names::SEGMENT_LIST))
            .unwrap();
        let file = fs.open(&file_names::segment_path(DIR.as_ref(), 0), Access::Write);
        file.unwrap().set_len(size / 2 * kept).unwrap();
        assert!(items(&reader(&fs)).ends_with(&[Err((kept, 2)), Ok(2), Ok(3)]));
    }
}

#[test]
fn neither_a_damaged_base_offset_nor_a_checkpoint_raises_the_end() {
    let fs = disk();
    let size = six_batches(&fs).segments()[2].1;
    overwrite(&fs, 4, size / 2 + 4, &[1]);
    store(&fs, "replication", 6);
    assert_eq!(items(&reader(&fs))[4..], [Ok(4), Err((5, 6))]);
    assert_eq!(reader(&fs).end_offset(), 5);
}

#[test]
fn the_high_watermark_of_an_earlier_topic_is_ignored() {
    let fs = disk();
    store(&fs, "replication", 100);
    fs.set_now_ms(5000);
    six_batches(&fs);
    crate::directory::partition_metadata::write(&fs, DIR.as_ref(), ottla_types::Uuid([1; 16]))
        .unwrap();
    assert_eq!(items(&reader(&fs)), Vec::from_iter((0..6).map(Ok)));
}

//! The empty batches that compaction leaves, that healing removes, and that consumers get.

use ottla_records::AnyBatch;
use ottla_wire::Chunk;

use super::*;

/// The base offsets of the stored empty batches.
fn empty_batches(log: &Log) -> Vec<i64> {
    let empty = all_batches(log).into_iter().filter(|it| it.1.is_empty());
    empty.map(|it| it.0.last_offset().0).collect()
}

fn copy(log: &Log, builder: BatchBuilder, records: &[(&str, Option<&str>)]) {
    let offset = log.log_end_offset();
    let mut builder = builder.base_offset(offset).leader_epoch(EPOCH);
    if records.is_empty() {
        builder.keep_last_offset(offset);
    }
    log.append_as_follower(at(0), &keyed(builder, records), EPOCH)
        .unwrap();
}

fn marker() -> BatchBuilder {
    BatchBuilder::new().control().transactional()
}

/// Fills a log as an earlier release has compacted it: `a _ | _ | b _ _ | c _`, where offset 4 holds the state of a producer,
/// and offsets 5 and 7 were markers.
fn fill_as_earlier_release(log: &Log, value: &str) {
    let plain = BatchBuilder::new;
    copy(log, plain(), &[("a", Some(value))]);
    copy(log, plain(), &[]);
    roll(log);
    copy(log, plain(), &[]);
    roll(log);
    copy(log, plain(), &[("b", Some(value))]);
    copy(
        log,
        plain().producer(ProducerId(1), ProducerEpoch(0), 0),
        &[],
    );
    copy(log, marker(), &[]);
    roll(log);
    copy(log, plain(), &[("c", Some(value))]);
    copy(log, marker(), &[]);
    roll(log);
}

/// The offset and the number of records of each batch in a consumer's response.
fn fetched(log: &Log, offset: i64, max_bytes: usize) -> Vec<(i64, i32)> {
    let mut read = crate::log::FetchRead::new(Offset(offset), max_bytes, log.log_end_offset());
    read.copy_bytes = 0;
    let Chunk::Bytes(bytes) = log.read_for_consumer(&read).unwrap().0 else {
        panic!("the batches at {offset} were not copied");
    };
    let describe = |batch: AnyBatch<'_>| {
        batch.check_crc().unwrap();
        let (batch, _) = BatchView::parse(batch.bytes()).unwrap();
        assert!(!batch.is_control());
        (batch.base_offset().0, batch.records_count())
    };
    any_batches(&bytes)
        .map_while(Result::ok)
        .map(describe)
        .collect()
}

#[test]
fn compaction_ends_no_segment_with_an_empty_batch() {
    let fs = disk();
    let log = open_compacted(&fs);
    for key in ["a", "b", "c"] {
        put(&log, &[(key, Some(&"x".repeat(200)))]);
        put(&log, &[("hot", Some("1"))]);
        roll(&log);
    }
    clean(&log, 0, 0);
    assert_eq!((empty_batches(&log), seen(&log).len()), (vec![], 4));
    assert!(!log.cleaning().needs_healing(log.log_end_offset()));

    // The gaps are no loss, even for a replica that is no longer compacted.
    let (again, recovered) = open_with(&fs.fork(), small(), OpenState::default());
    again.repair().set_replicated(true);
    assert_eq!((seen(&again), recovered.cut), (seen(&log), None));
}

#[test]
fn the_last_record_of_a_log_stays_until_another_follows() {
    let log = open_compacted(&disk());
    put(&log, &[("a", Some("1")), ("a", None)]);
    roll(&log);
    for now in [0, 2 * RETENTION_MS] {
        clean(&log, now, 0);
        assert_eq!(texts(&log), ["1 a=-"]);
    }
    end_transaction(&log, 1, 0, true).unwrap();
    roll(&log);
    for now in [3 * RETENTION_MS, 5 * RETENTION_MS] {
        clean(&log, now, 0);
        assert_eq!((texts(&log), empty_batches(&log)), (vec![], vec![]));
        assert_eq!(all_batches(&log).len(), 1);
    }
}

#[test]
fn healing_runs_once_and_keeps_the_state_of_producers_and_the_end() {
    let fs = disk();
    let log = open_compacted(&fs);
    fill_as_earlier_release(&log, "1");
    let (end, records) = (log.log_end_offset(), seen(&log));
    assert!(matches!(
        log.cleaning().heal(at(0), end, &mut |_| false),
        Err(CleanError::Interrupted)
    ));
    assert_eq!(log.cleaning().heal(at(0), end, &mut |_| true).unwrap(), 3);
    assert_eq!((empty_batches(&log), seen(&log)), (vec![4, 7], records));
    assert_eq!(fetched(&log, 1, 1000), [(3, 1), (4, 0)]);
    assert_eq!(fetched(&log, 4, 1000), [(6, 1)]);

    let log = open_compacted(&fs.fork());
    assert!(!log.cleaning().needs_healing(end));
    put(&log, &[("d", Some("1"))]);
    assert_eq!(
        log.cleaning()
            .heal(at(0), end.next(), &mut |_| true)
            .unwrap(),
        1
    );
}

#[test]
fn a_consumer_of_an_unhealed_log_gets_a_record_if_a_later_one_exists() {
    let log = open_compacted(&disk());
    fill_as_earlier_release(&log, "1");
    for max_bytes in [1, 70, 130, 1000] {
        for (offset, next) in (0..).zip([0, 3, 3, 3, 6, 6, 6]) {
            assert_eq!(fetched(&log, offset, max_bytes), [(next, 1)]);
        }
        assert_eq!(fetched(&log, 7, max_bytes), [(7, 0)]);
    }
}

#[test]
fn a_range_of_a_file_is_not_sent_with_a_surplus_empty_batch() {
    for compact in [false, true] {
        let directory = tempfile::tempdir().unwrap();
        let config = LogConfig {
            compact,
            ..LogConfig::default()
        };
        let (log, _) = Log::open_dir(directory.path(), config).unwrap();
        fill_as_earlier_release(&log, &"x".repeat(200_000));
        assert_eq!(fetched(&log, 1, 1 << 20), [(3, 1)]);
    }
}

#[test]
fn a_compacted_log_opens_from_its_segments_alone() {
    let fs = disk();
    let log = open_compacted(&fs);
    for key in ["a", "hot", "b", "hot", "hot", "c", "hot"] {
        put(&log, &[(key, Some("1"))]);
    }
    roll(&log);
    clean(&log, 0, 0);
    let bare = fs.fork();
    for name in names(&fs)
        .into_iter()
        .chain([crate::file_names::SEGMENT_LIST.to_owned()])
    {
        if !name.ends_with(".log") {
            bare.remove_file(&PathBuf::from(DIR).join(name)).unwrap();
        }
    }
    assert_eq!(
        (seen(&open_compacted(&bare)), log.segment_count()),
        (seen(&log), 3)
    );
}

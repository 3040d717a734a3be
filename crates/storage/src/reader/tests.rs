use std::{
    fs as real,
    time::{Duration, UNIX_EPOCH},
};

use ottla_types::{LeaderEpoch, Uuid};

use super::*;
use crate::{
    EventLog, Keep, Log, LogConfig, OpenState, Record, RecordDraft,
    directory::partition_metadata,
    fs::{FileSystem as _, OsFileSystem},
    journal::{Journal, JournalConfig},
};

fn values(reader: &PartitionReader) -> Vec<String> {
    let text = |it: Result<Event, _>| String::from_utf8(it.unwrap().value.unwrap()).unwrap();
    reader.iter().map(text).collect()
}

#[test]
fn an_event_log_is_read_while_it_is_open_and_keeps_its_deletions() {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("jobs-1");
    let log = EventLog::open(&dir).unwrap();
    log.append_all(["a", "b", "c"]).unwrap();
    log.delete_before(1).unwrap();
    let reader = PartitionReader::open(&dir).unwrap();
    log.append("d").unwrap();
    assert_eq!(values(&reader), ["b", "c"]);
    let later = PartitionReader::open(&dir).unwrap();
    assert_eq!(later.iter_from(reader.end_offset()).count(), 1);
    assert_eq!(later.offset_at(UNIX_EPOCH).unwrap(), 1);
    assert_eq!(
        later
            .offset_at(UNIX_EPOCH + Duration::from_secs(1 << 40))
            .unwrap(),
        4
    );
    for outside in [0, 5] {
        let items = Vec::from_iter(later.iter_from(outside));
        assert!(matches!(
            items[..],
            [Err(ReaderError::OutOfRange { start: 1, end: 4 })]
        ));
    }
}

#[test]
fn a_compaction_takes_no_key_from_a_reader_or_fails_it() {
    for (keys, is_pinned) in [(20, true), (80, false)] {
        let dir = tempfile::tempdir().unwrap();
        let options = EventLog::options()
            .keep(Keep::LatestPerKey)
            .segment_bytes(1024);
        let log = options.open(&dir).unwrap();
        let write = |value: &str| {
            for key in 0..keys {
                log.append(Record::new(value).key(&key.to_string()))
                    .unwrap();
            }
        };
        write(&"x".repeat(1000));
        let reader = PartitionReader::open(&dir).unwrap();
        write("new");
        log.compact().unwrap();
        match reader.iter().collect::<Result<Vec<_>, _>>() {
            Ok(events) => assert_eq!((events.len(), is_pinned), (keys, true)),
            Err(error) => assert!(
                !is_pinned && matches!(error, ReaderError::Changed(_)),
                "{error}"
            ),
        }
    }
}

#[test]
fn a_wrong_directory_or_name_is_refused_with_the_right_call() {
    let home = tempfile::tempdir().unwrap();
    let refusal = DirectoryReader::open(&home).unwrap_err().to_string();
    assert!(refusal.contains("PartitionReader"), "{refusal}");
    EventLog::open(home.path().join("a.b-c-7"))
        .unwrap()
        .append("x")
        .unwrap();
    real::create_dir(home.path().join("gone-0.0123-delete")).unwrap();
    real::create_dir(home.path().join("__cluster_metadata-0")).unwrap();
    let refusal = PartitionReader::open(&home).unwrap_err().to_string();
    assert!(refusal.contains("DirectoryReader"), "{refusal}");
    let missing = PartitionReader::open(home.path().join("t-0")).unwrap_err();
    assert!(missing.to_string().contains("No such file"), "{missing}");

    let data = DirectoryReader::open(&home).unwrap();
    assert_eq!(data.topics(), ["a.b-c"]);
    assert_eq!(data.partitions("a.b-c").unwrap(), [7]);
    assert_eq!(values(&data.partition("a.b-c", 7).unwrap()), ["x"]);
    assert!(matches!(
        data.partitions("a.b"),
        Err(ReaderError::NotFound(_))
    ));
    assert!(matches!(
        data.partition("a.b-c", 0),
        Err(ReaderError::NotFound(_))
    ));
    real::remove_dir_all(home.path().join("a.b-c-7")).unwrap();
    data.partition("a.b-c", 7).unwrap_err();
}

/// A locked log directory, and its log `t-0` with one record in each of the leader epochs 0, 0 and 2.
fn running(data: &Path) -> (impl Sized, Log) {
    let lock = OsFileSystem.lock(&data.join(".lock")).unwrap();
    let opened = Log::open(
        Arc::new(OsFileSystem),
        data.join("t-0"),
        LogConfig::default(),
        OpenState::default(),
    );
    let log = opened.unwrap().0;
    for (epoch, value) in [(0, "a"), (0, "b"), (2, "c")] {
        log.assign_epoch(LeaderEpoch(epoch)).unwrap();
        log.append(
            Now::default(),
            &[RecordDraft::new(
                Now::default().wall,
                None,
                Some(value.as_bytes()),
            )],
        )
        .unwrap();
    }
    (lock, log)
}

#[test]
fn beside_apache_kafka_the_first_epoch_tells_a_log_start_that_is_not_stored_yet() {
    let data = tempfile::tempdir().unwrap();
    let (_lock, log) = running(data.path());
    for (epochs, expected) in [("2\n0 0\n2 2", 0), ("2\n0 1\n2 2", 1), ("1\n2 2", 2)] {
        real::write(
            log.dir().join("leader-epoch-checkpoint"),
            format!("0\n{epochs}\n"),
        )
        .unwrap();
        assert_eq!(
            PartitionReader::open(log.dir()).unwrap().start_offset(),
            expected
        );
    }
    let mut checkpoint =
        real::File::create(data.path().join("log-start-offset-checkpoint")).unwrap();
    std::io::Write::write_all(&mut checkpoint, b"0\n0\n").unwrap();
    checkpoint
        .set_modified(UNIX_EPOCH + Duration::from_secs(1 << 33))
        .unwrap();
    assert_eq!(PartitionReader::open(log.dir()).unwrap().start_offset(), 0);
}

#[test]
fn a_journal_that_is_not_written_back_counts_although_the_directory_is_locked() {
    let data = tempfile::tempdir().unwrap();
    let (_lock, log) = running(data.path());
    let config = JournalConfig {
        bytes_min: 1,
        bytes_max: 1 << 20,
        log_bytes_max: 1 << 20,
    };
    let journal = Arc::new(Journal::new(Arc::new(OsFileSystem), data.path(), config));
    journal.make(1, &[Uuid([9; 16])], |_| ()).unwrap();
    partition_metadata::write(&OsFileSystem, log.dir(), Uuid([1; 16])).unwrap();
    journal.commit(&[(&log, Uuid([1; 16]))]);
    real::write(log.dir().join("00000000000000000000.log"), "").unwrap();
    assert_eq!(
        values(&PartitionReader::open(log.dir()).unwrap()),
        ["a", "b", "c"]
    );
}

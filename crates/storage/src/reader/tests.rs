use std::{
    fs as real,
    time::{Duration, UNIX_EPOCH},
};

use super::*;
use crate::{EventLog, Keep, Record};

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

//! The bytes of the records of `__remote_log_metadata`, and of the files beside a segment.

use ottla_tiering::{
    Catalogue, RecordError, RemoteSegment, SegmentState, metadata_partition, read_leader_epochs,
    read_transaction_index, started_record, update_record,
};
use ottla_types::{BrokerId, Offset, PartitionIndex, ProducerId, Uuid, WallMs};

use crate::fixtures::{epochs, from_hex, log_of, segment, uploaded};

/// The topic's name, its id, the partition and no tags.
const PARTITION: &str = "07 6f7264657273 07070707070707070707070707070707 00000000 00";
const ID: &str = "00000000000000000000000000000009 00";

fn example() -> RemoteSegment {
    let mut segment = segment(9, 16..32, &[(1, 16), (3, 20)]);
    segment.broker = BrokerId(2);
    segment.started_at = WallMs(0x1234);
    segment.is_txn_index_empty = true;
    segment
}

#[test]
fn a_started_record_has_kafkas_layout() {
    let expected = format!(
        "010000 {PARTITION} {ID} 0000000000000010 000000000000001f 00000002 0000000000000020 0000000000001234
         03 00000001 0000000000000010 00 00000003 0000000000000014 00 000000a0 00 00 01 00 01 01"
    );
    assert_eq!(started_record(&example()).unwrap(), from_hex(&expected));
}

#[test]
fn the_last_checksum_and_the_retention_are_tagged_fields() {
    let mut segment = example();
    (segment.last_checksum, segment.retention) = (Some(0xfedc_ba98), Some((7, -1)));
    let value = started_record(&segment).unwrap();
    let tags = "03 000101 d79e01 04 fedcba98 d89e01 10 0000000000000007 ffffffffffffffff";
    assert!(value.ends_with(&from_hex(tags)), "{value:x?}");
    let mut catalogue = Catalogue::default();
    catalogue.apply(&value).unwrap();
    let log = catalogue.partition(segment.topic_id, segment.partition);
    assert_eq!(**log.unwrap().segment(segment.id).unwrap().0, segment);
}

#[test]
fn an_update_record_has_kafkas_layout() {
    let mut segment = example();
    segment.custom_metadata = Some(vec![0xab, 0xcd].into());
    let value = update_record(
        &segment,
        SegmentState::DeleteStarted,
        BrokerId(5),
        WallMs(6),
    );
    let expected = format!("010100 {PARTITION} {ID} 00000005 0000000000000006 03abcd 02 00");
    assert_eq!(value.unwrap(), from_hex(&expected));
}

#[test]
fn the_metadata_partition_is_kafkas() {
    let id: Uuid = "DU3PybsZRbGPmTzcbNT-7g".parse().unwrap();
    let chosen = [0, 1, 7, 1000].map(|index| metadata_partition(id, PartitionIndex(index), 50).0);
    assert_eq!(chosen, [1, 44, 16, 34]);
}

#[test]
fn records_that_would_stop_apaches_reader_are_not_written() {
    let changes: [fn(&mut RemoteSegment); 6] = [
        |s| s.epochs.clear(),
        |s| s.epochs.reverse(),
        |s| s.start_offset = Offset(-1),
        |s| s.end_offset = Offset(15),
        |s| s.end_offset = Offset(i64::MAX),
        |s| s.size = 1 << 31,
    ];
    for change in changes {
        let mut segment = example();
        change(&mut segment);
        let result = started_record(&segment);
        assert!(
            matches!(result, Err(RecordError::Invalid(_))),
            "{segment:?}"
        );
    }
    let result = update_record(
        &example(),
        SegmentState::CopyStarted,
        BrokerId(1),
        WallMs(0),
    );
    assert!(matches!(result, Err(RecordError::Invalid(_))));
}

#[test]
fn unknown_and_damaged_records_are_refused_and_change_nothing() {
    let value = started_record(&example()).unwrap();
    let mut catalogue = Catalogue::default();
    let mut with = |position: usize, byte: u8| {
        let mut value = value.clone();
        value[position] = byte;
        catalogue.apply(&value).unwrap_err()
    };
    assert_eq!(with(0, 2), RecordError::UnknownFrameVersion(2));
    assert_eq!(with(1, 3), RecordError::UnknownType(3));
    assert_eq!(with(2, 1), RecordError::UnknownVersion(1));
    assert_eq!(with(value.len() - 5, 4), RecordError::UnknownState(4));
    assert!(matches!(with(value.len() - 5, 1), RecordError::Invalid(_)));
    assert!(matches!(
        with(value.len() - 10, 0x80),
        RecordError::Invalid(_)
    ));
    let longer = [&value[..], &[0]].concat();
    assert_eq!(catalogue.apply(&longer), Err(RecordError::Trailing(1)));
    for length in 0..value.len() {
        assert!(catalogue.apply(&value[..length]).is_err());
    }
    assert_eq!(catalogue.partitions().count(), 0);
}

#[test]
fn unknown_tagged_fields_are_ignored() {
    let mut catalogue = uploaded([example()]);
    let value = format!("010100 {PARTITION} {ID} 00000005 0000000000000006 00 02 01 63 02 ffff");
    let change = catalogue.apply(&from_hex(&value)).unwrap().unwrap();
    assert_eq!(change.state, SegmentState::DeleteStarted);
}

#[test]
fn a_record_about_a_partitions_deletion_removes_nothing() {
    let mut catalogue = uploaded([example()]);
    let record = |state| {
        from_hex(&format!(
            "010200 {PARTITION} 00000001 0000000000000006 0{state} 00"
        ))
    };
    for state in 0..3 {
        assert_eq!(catalogue.apply(&record(state)), Ok(None));
    }
    assert_eq!(
        catalogue.apply(&record(3)),
        Err(RecordError::UnknownState(3))
    );
    let state = log_of(&catalogue).state(example().id);
    assert_eq!(state, Some(SegmentState::CopyFinished));
}

#[test]
fn an_epoch_file_is_read_or_refused() {
    let read = |text: &str| read_leader_epochs(text.as_bytes());
    assert_eq!(
        read("0\n3\n0 0\n1 43\n4 43\n"),
        Ok(epochs(&[(0, 0), (1, 43), (4, 43)]))
    );
    assert_eq!(read("0\r\n1\r\n2  5\r\n"), Ok(epochs(&[(2, 5)])));
    assert_eq!(read(""), Ok(Vec::new()));
    for text in [
        "1\n0\n",
        "0\n",
        "0\n2\n0 0\n",
        "0\n1\n0\n",
        "0\n1\n0 -1\n",
        "0\n2\n1 0\n0 5\n",
    ] {
        assert!(read(text).is_err(), "{text:?}");
    }
}

#[test]
fn a_transaction_index_is_read_or_refused() {
    let entry =
        from_hex("0000 0000000000000007 000000000000000e 000000000000001a 000000000000001b");
    let read = read_transaction_index(&entry).unwrap();
    let aborted = read[0].aborted;
    assert_eq!((read.len(), aborted.producer_id), (1, ProducerId(7)));
    let offsets = [
        aborted.first_offset,
        aborted.last_offset,
        read[0].last_stable_offset,
    ];
    assert_eq!(offsets, [14, 26, 27].map(Offset));

    assert!(read_transaction_index(&entry[..33]).is_err());
    assert!(read_transaction_index(&entry.repeat(2)).is_err());
    for (position, byte) in [(1, 1), (2, 0xff), (17, 0x1b)] {
        let mut entry = entry.clone();
        entry[position] = byte;
        assert!(read_transaction_index(&entry).is_err());
    }
}

//! Compressed batches that the leader accepted unread, and whose records are unreadable or contradict their header.

use ottla_records::{HEADER_LEN, recompute_crc, validate::validate_relaxed};

use super::*;
use crate::log::SetAside;

/// The timestamp in the headers of these batches.
const TIME: i64 = 50;

/// A batch whose header declares `count` records. Its records have the key `a`, these offsets, and the timestamp `time`.
fn lying(count: i32, offsets: &[i64], time: i64) -> Vec<u8> {
    let mut builder = BatchBuilder::new().compression(Compression::Lz4);
    for offset in offsets {
        let record = RecordDraft::new(WallMs(time), Some(b"a"), Some(b"false"));
        builder.append_at(Offset(*offset), &record);
    }
    let mut bytes = builder.build().unwrap();
    bytes[23..27].copy_from_slice(&(count - 1).to_be_bytes());
    bytes[35..43].copy_from_slice(&TIME.to_be_bytes());
    bytes[57..61].copy_from_slice(&count.to_be_bytes());
    sealed(bytes)
}

fn sealed(mut bytes: Vec<u8>) -> Vec<u8> {
    let (header, payload) = bytes.split_first_chunk_mut().unwrap();
    recompute_crc(header, payload);
    bytes
}

/// Each of them takes two offsets.
fn malformed() -> [Vec<u8>; 4] {
    let mut garbage = lying(2, &[0, 1], TIME);
    // The frame's header and the block's length stay, and the block becomes a compressed one with an endless literal.
    let (block_flag, end_mark) = (HEADER_LEN + 10, garbage.len() - 4);
    garbage[block_flag] = 0;
    garbage[block_flag + 1..end_mark].fill(0xff);
    [
        sealed(garbage),
        lying(2, &[0], TIME),
        lying(2, &[0, 1, 2], TIME),
        // Its second record would supersede the later records of its key.
        lying(2, &[0, 1000], TIME),
    ]
}

fn put_unread(log: &Log, bytes: &[u8]) {
    let (rules, mut decompressor) = (Rules::default(), Decompressor::new());
    let batch = validate_relaxed(bytes, &rules, u64::MAX, WallMs(0), &mut decompressor).unwrap();
    log.append_as_leader(at(0), &batch, EPOCH).unwrap();
}

fn bytes_at(log: &Log, offset: i64) -> Vec<u8> {
    let slice = log.read(Offset(offset), 1, log.log_end_offset(), true);
    slice.unwrap().data.to_vec()
}

fn base_offsets(log: &Log) -> Vec<i64> {
    let base_at = |offset| {
        BatchView::parse(&bytes_at(log, offset))
            .unwrap()
            .0
            .base_offset()
            .0
    };
    let mut all = Vec::from_iter((0..log.log_end_offset().0).map(base_at));
    all.dedup();
    all
}

#[test]
fn compaction_keeps_a_malformed_batch_and_the_tombstones_after_it() {
    for bytes in malformed() {
        let log = open_compacted(&disk());
        put(&log, &[("a", Some("1"))]);
        put(&log, &[("b", None)]);
        put_unread(&log, &bytes);
        put(&log, &[("c", Some("1"))]);
        put(&log, &[("c", None)]);
        put(&log, &[("a", Some("2"))]);
        put(&log, &[("d", Some("1"))]);
        roll(&log);
        put(&log, &[("e", Some("1"))]);
        let stored = bytes_at(&log, 2);
        assert_eq!(clean(&log, 0, 0), 8);
        assert_eq!(base_offsets(&log), [1, 2, 5, 6, 7, 8]);
        roll(&log);
        assert_eq!(clean(&log, 2 * RETENTION_MS, 8), 9);
        assert_eq!(base_offsets(&log), [2, 5, 6, 7, 8]);
        assert_eq!(bytes_at(&log, 2), stored);
        assert!(log.repair().damaged_segments().is_empty());

        log.delete_records_before(Offset(4)).unwrap();
        put(&log, &[("f", Some("1"))]);
        roll(&log);
        assert_eq!(clean(&log, 4 * RETENTION_MS, 9), 10);
        let first = BatchView::parse(&bytes_at(&log, 4))
            .unwrap()
            .0
            .base_offset();
        assert_eq!(first, Offset(6), "the tombstone has expired");
    }
}

#[test]
fn compaction_keeps_a_malformed_batch_that_was_set_aside() {
    for bytes in malformed() {
        let fs = disk();
        let log = open_compacted(&fs);
        put(&log, &[("a", Some("1"))]);
        put_unread(&log, &bytes);
        let stored = bytes_at(&log, 1);
        log.truncate_keeping(at(0), Offset(1), SetAside::Committed)
            .unwrap();
        let later = keyed(BatchBuilder::new(), &[("a", Some("2"))]);
        try_append(&log, &later, LeaderEpoch(EPOCH.0 + 1)).unwrap();
        roll(&log);
        assert_eq!(clean(&log, 0, 0), 2);
        assert!(names(&fs).iter().any(|it| file(&fs, it).ends_with(&stored)));
    }
}

#[test]
fn searches_by_time_go_by_the_header_of_a_malformed_batch() {
    for bytes in malformed().into_iter().chain([lying(2, &[0, 1], 10)]) {
        let log = open_small(&disk());
        put(&log, &[("a", Some("1"))]);
        put_unread(&log, &bytes);
        let found = |time| {
            let found = log.offset_for_timestamp(time).unwrap();
            found.map(|it| (it.offset.0, it.timestamp))
        };
        assert_eq!((found(20), found(TIME + 1)), (Some((1, TIME)), None));
        let largest = log.max_timestamp_offset().unwrap().unwrap();
        assert_eq!((largest.offset.0, largest.timestamp), (1, TIME));
        try_append(&log, &batch(&["later"], 90), EPOCH).unwrap();
        assert_eq!(found(TIME + 1), Some((3, 90)));
        assert!(log.repair().damaged_segments().is_empty());
    }
}

#[test]
fn followers_recovery_and_the_scan_take_a_malformed_batch_as_intact() {
    let (fs, leader) = (disk(), open_small(&disk()));
    let follower = open_small(&fs);
    for (bytes, offset) in malformed().iter().zip([0, 2, 4, 6]) {
        put_unread(&leader, bytes);
        let stored = bytes_at(&leader, offset);
        follower.append_as_follower(at(0), &stored, EPOCH).unwrap();
    }
    follower.flush().unwrap();
    drop(follower);
    let recovered = open_small(&fs);
    assert_eq!(base_offsets(&recovered), [0, 2, 4, 6]);
    roll(&recovered);
    for segment in recovered.view().segments.iter() {
        recovered
            .repair()
            .verify_segment(Offset(segment.base()))
            .unwrap();
    }
    assert!(recovered.repair().damaged_segments().is_empty());
}

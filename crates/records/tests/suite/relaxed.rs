//! The validation that does not decompress, and the reading of the batches that it lets in.

use ottla_records::{
    AnyBatch, BatchBuilder, BatchError, Compression, CompressionError, Decompressor, HEADER_LEN,
    OutputLimit, RecordDraft, TimestampType, recompute_crc,
    validate::{
        Refusal, Rules, TargetCompression, validate_produce_batch, validate_relaxed,
        validate_with_record_limit,
    },
};
use ottla_types::{Offset, WallMs};

use crate::frames::with_payload;

const NOW: WallMs = WallMs(1000);
const HOUR: i64 = 3_600_000;
// The positions of fields in the header.
const ATTRIBUTES: usize = 21;
const LAST_OFFSET_DELTA: usize = 23;
const BASE_TIMESTAMP: usize = 27;
const MAX_TIMESTAMP: usize = 35;
const COUNT: usize = 57;

/// Records at these offsets, with the timestamps 10, 20 and so on.
fn batch_at(codec: Compression, offsets: &[i64]) -> Vec<u8> {
    let mut builder = BatchBuilder::new().compression(codec);
    for (offset, index) in offsets.iter().zip(1..) {
        let record = RecordDraft::new(WallMs(10 * index), Some(b"key"), Some(b"value"));
        builder.append_at(Offset(*offset), &record);
    }
    builder.build().unwrap()
}

fn batch(codec: Compression) -> Vec<u8> {
    batch_at(codec, &[0, 1, 2])
}

/// The batch with other bytes at `position`, and a right checksum.
fn with(mut batch: Vec<u8>, position: usize, bytes: &[u8]) -> Vec<u8> {
    batch[position..][..bytes.len()].copy_from_slice(bytes);
    let (header, payload) = batch.split_first_chunk_mut().unwrap();
    recompute_crc(header, payload);
    batch
}

fn with_count(batch: Vec<u8>, count: i32) -> Vec<u8> {
    let batch = with(batch, LAST_OFFSET_DELTA, &(count - 1).to_be_bytes());
    with(batch, COUNT, &count.to_be_bytes())
}

/// A batch whose frames are valid, but hold no records.
fn garbage(codec: Compression) -> Vec<u8> {
    with_payload(codec, 3, &codec.compress(None, &[0xff; 8]).unwrap())
}

fn relaxed(bytes: &[u8], rules: &Rules) -> Result<Vec<u8>, Refusal> {
    let batch = validate_relaxed(bytes, rules, u64::MAX, NOW, &mut Decompressor::new())?;
    Ok([batch.header_bytes(), batch.payload()].concat())
}

fn full(bytes: &[u8], rules: &Rules) -> Result<Vec<u8>, Refusal> {
    let batch = validate_produce_batch(bytes, rules, NOW, &mut Decompressor::new())?;
    Ok([batch.header_bytes(), batch.payload()].concat())
}

fn rules(change: impl FnOnce(&mut Rules)) -> Rules {
    let mut rules = Rules::default();
    change(&mut rules);
    rules
}

const fn to(codec: Compression) -> TargetCompression {
    TargetCompression::Codec { codec, level: None }
}

#[test]
fn a_compressed_batch_is_not_read_and_a_valid_one_is_stored_as_after_the_full_check() {
    for &codec in &Compression::ALL[1..] {
        for rules in [
            Rules::default(),
            rules(|it| it.compression = to(codec)),
            rules(|it| it.timestamp_type = TimestampType::LogAppendTime),
        ] {
            assert!(full(&garbage(codec), &rules).is_err());
            assert!(relaxed(&garbage(codec), &rules).is_ok(), "{rules:?}");
            let stored = full(&batch(codec), &rules).unwrap();
            assert_eq!(relaxed(&batch(codec), &rules), Ok(stored));
        }
    }
}

#[test]
fn rules_that_need_the_records_get_the_full_check() {
    let bytes = garbage(Compression::Lz4);
    for rules in [
        rules(|it| it.compacted = true),
        rules(|it| it.compression = to(Compression::Zstd)),
        rules(|it| it.compression = to(Compression::None)),
        rules(|it| it.timestamp_before_max_ms = HOUR),
        rules(|it| it.max_batch_bytes = HEADER_LEN),
    ] {
        let refusal = full(&bytes, &rules).unwrap_err();
        assert_eq!(relaxed(&bytes, &rules), Err(refusal), "{rules:?}");
    }
    let small = rules(|it| it.segment_bytes = HEADER_LEN);
    assert!(matches!(
        relaxed(&bytes, &small),
        Err(Refusal::LargerThanSegment { .. })
    ));
    let (bytes, rules) = (batch(Compression::Lz4), Rules::default());
    let decompressor = &mut Decompressor::new();
    let refusal = validate_with_record_limit(&bytes, &rules, 5, NOW, decompressor).unwrap_err();
    let outcome = validate_relaxed(&bytes, &rules, 5, NOW, decompressor);
    assert_eq!(outcome, Err(refusal));
}

#[test]
fn a_lowered_limit_of_the_decompressed_size_gets_the_full_check() {
    let mut decompressor = Decompressor::with_limit(OutputLimit(1));
    let (bytes, rules) = (batch(Compression::Gzip), Rules::default());
    assert!(validate_relaxed(&bytes, &rules, u64::MAX, NOW, &mut decompressor).is_err());
}

#[test]
fn a_doubtful_header_gets_the_full_check() {
    let lz4 = || garbage(Compression::Lz4);
    let time = |position, time: i64| with(lz4(), position, &time.to_be_bytes());
    let mut damaged = lz4();
    damaged[HEADER_LEN] ^= 1;
    let rules = Rules::default();
    assert!(relaxed(&time(MAX_TIMESTAMP, NOW.0 + HOUR), &rules).is_ok());
    for (name, bytes) in [
        ("uncompressed", garbage(Compression::None)),
        ("checksum", damaged),
        ("no largest timestamp", time(MAX_TIMESTAMP, -1)),
        ("below the first", time(MAX_TIMESTAMP, 9)),
        ("too late", time(MAX_TIMESTAMP, NOW.0 + HOUR + 1)),
        ("negative", time(BASE_TIMESTAMP, i64::MIN)),
        ("count", with(lz4(), COUNT, &2i32.to_be_bytes())),
        ("no records", with_count(lz4(), 0)),
        ("too many records", with_count(lz4(), i32::MAX)),
        ("append time", with(lz4(), ATTRIBUTES, &[0, 0x0b])),
        ("control", with(lz4(), ATTRIBUTES, &[0, 0x23])),
        ("delete horizon", with(lz4(), ATTRIBUTES, &[0, 0x43])),
        ("unknown codec", with(lz4(), ATTRIBUTES, &[0, 0x07])),
        ("old format", with(lz4(), 16, &[1])),
    ] {
        let refusal = full(&bytes, &rules).unwrap_err();
        assert_eq!(relaxed(&bytes, &rules), Err(refusal), "{name}");
    }
    let valid = batch(Compression::Lz4);
    let missing = with(valid.clone(), MAX_TIMESTAMP, &(-1i64).to_be_bytes());
    assert_eq!(relaxed(&missing, &rules), Ok(valid));
}

/// Whether the batch counts as malformed, and its offsets and timestamps.
fn read(bytes: &[u8], limit: usize) -> (bool, Result<Vec<(i64, i64)>, BatchError>) {
    let (batch, _) = AnyBatch::parse(bytes).unwrap();
    let mut decompressor = Decompressor::with_limit(OutputLimit(limit));
    let error = batch.checked_records(&mut decompressor).err();
    let times = batch.timestamps(&mut decompressor);
    let times = times.and_then(|all| all.map(|it| it.map(|it| (it.0.0, it.1))).collect());
    (error.is_some_and(|it| batch.is_malformed(it)), times)
}

#[test]
fn only_the_header_of_a_malformed_batch_counts() {
    let codec = Compression::Zstd;
    let stated = |count, time| Ok((0..count).map(|it| (it, time)).collect());
    let compacted = batch_at(codec, &[0, 4]);
    assert_eq!(read(&compacted, 999), (false, Ok(vec![(0, 10), (4, 20)])));
    assert_eq!(read(&batch(codec), 9), (true, stated(3, 30)));
    for (bytes, expected) in [
        (garbage(codec), stated(3, 30)),
        (with(batch(codec), HEADER_LEN, &[0xff; 8]), stated(3, 30)),
        (with_count(batch(codec), 2), stated(2, 30)),
        (with_count(batch(codec), 4), stated(4, 30)),
        (with_count(compacted, 2), stated(2, 20)),
    ] {
        assert_eq!(read(&bytes, 999), (true, expected));
    }
    let late = with(batch(codec), MAX_TIMESTAMP, &99i64.to_be_bytes());
    assert_eq!(read(&late, 999), (false, stated(3, 99)));
}

#[test]
fn damage_and_interruptions_are_not_the_fault_of_the_producer() {
    let mut damaged = batch(Compression::Zstd);
    damaged[HEADER_LEN] ^= 1;
    for bytes in [damaged, garbage(Compression::None)] {
        assert!(matches!(read(&bytes, 999), (false, Err(_))));
    }
    let bytes = garbage(Compression::Zstd);
    let (batch, _) = AnyBatch::parse(&bytes).unwrap();
    assert!(!batch.is_malformed(CompressionError::Interrupted.into()));
}

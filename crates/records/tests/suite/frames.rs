//! Compressed data that Java's decoders cannot read. A leader refuses them from a producer, but stored ones are still read.
//! The twin (`interop/twin.py --part frames`) compares these kinds with Apache Kafka.

use std::io::Write as _;

use ottla_records::{
    BatchBuilder, BatchView, Compression, Decompressor, ErrorCode, HEADER_LEN, RecordDraft,
    SIZE_FIELD_END, WallMs, recompute_crc,
    validate::{
        Refusal, Rules, TargetCompression, ValidatedBatch, validate_and_visit,
        validate_produce_batch, validate_relaxed,
    },
};

const NOW: WallMs = WallMs(1000);
const OK: ErrorCode = ErrorCode::NONE;
const UNREADABLE: ErrorCode = ErrorCode::UNKNOWN_SERVER_ERROR;
const INCOMPLETE: ErrorCode = ErrorCode::INVALID_RECORD;

/// A batch that declares `count` records with the timestamps 10, 20 and so on, and has `payload` in their place.
pub(crate) fn with_payload(codec: Compression, count: i64, payload: &[u8]) -> Vec<u8> {
    let mut builder = BatchBuilder::new().compression(codec);
    for index in 1..=count {
        builder.append(&RecordDraft::new(WallMs(10 * index), None, None));
    }
    let mut bytes = builder.build().unwrap();
    bytes.truncate(HEADER_LEN);
    bytes.extend(payload);
    let size = i32::try_from(bytes.len() - SIZE_FIELD_END).unwrap();
    bytes[SIZE_FIELD_END - 4..SIZE_FIELD_END].copy_from_slice(&size.to_be_bytes());
    recompute_crc(bytes.first_chunk_mut().unwrap(), payload);
    bytes
}

/// One encoded record whose value is `length` zeros. Its last byte, the number of headers, is zero too.
fn record(length: usize) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    builder.append(&RecordDraft::new(WallMs(10), None, Some(&vec![0; length])));
    builder.build().unwrap().split_off(HEADER_LEN)
}

/// Expects the error code `full` from each check that decompresses, and `relaxed` from the one that does not.
#[track_caller]
fn check(codec: Compression, parts: &[&[u8]], full: ErrorCode, relaxed: ErrorCode) {
    let bytes = with_payload(codec, 1, &parts.concat());
    let decompressor = &mut Decompressor::new();
    let code =
        |outcome: Result<ValidatedBatch<'_>, Refusal>| outcome.map_or_else(|it| it.code(), |_| OK);
    let rules = Rules::default();
    let uncompressed = Rules {
        compression: TargetCompression::Codec {
            codec: Compression::None,
            level: None,
        },
        ..rules
    };
    let codes = [
        code(validate_produce_batch(&bytes, &rules, NOW, decompressor)),
        code(validate_produce_batch(
            &bytes,
            &uncompressed,
            NOW,
            decompressor,
        )),
        code(validate_and_visit(
            &bytes,
            &rules,
            u64::MAX,
            NOW,
            decompressor,
            |_, _| (),
        )),
        code(validate_relaxed(
            &bytes,
            &rules,
            u64::MAX,
            NOW,
            decompressor,
        )),
    ];
    assert_eq!(codes, [full, full, full, relaxed]);
    let (stored, _) = BatchView::parse(&bytes).unwrap();
    let records: Result<Vec<_>, _> = stored.records(decompressor).unwrap().collect();
    assert_eq!(records.unwrap().len(), 1, "a stored batch is read");
}

const LZ4_INDEPENDENT: &[u8] = b"\x04\x22\x4d\x18\x60\x40\x82";
const LZ4_LINKED: &[u8] = b"\x04\x22\x4d\x18\x40\x40\xc0";
const LZ4_END: &[u8] = &[0; 4];
/// An empty skippable frame, in LZ4 and in Zstandard.
const SKIPPABLE: &[u8] = b"\x50\x2a\x4d\x18\0\0\0\0";

fn lz4_block(flag: u32, bytes: &[u8]) -> Vec<u8> {
    let word = u32::try_from(bytes.len()).unwrap() | flag;
    [&word.to_le_bytes(), bytes].concat()
}

fn lz4_stored(bytes: &[u8]) -> Vec<u8> {
    lz4_block(1 << 31, bytes)
}

#[test]
fn lz4_data_must_be_in_independent_blocks_of_the_first_frame() {
    let (lz4, plain) = (Compression::Lz4, record(20));
    let (head, tail) = (&*lz4_stored(&plain[..10]), &*lz4_stored(&plain[10..]));
    let (start, end) = (LZ4_INDEPENDENT, LZ4_END);
    check(lz4, &[start, head, tail, end], OK, OK);
    check(
        lz4,
        &[start, head, tail, end, SKIPPABLE, start, end],
        OK,
        OK,
    );
    check(lz4, &[LZ4_LINKED, head, tail, end], UNREADABLE, UNREADABLE);
    check(
        lz4,
        &[SKIPPABLE, start, head, tail, end],
        UNREADABLE,
        UNREADABLE,
    );
    check(
        lz4,
        &[start, head, end, start, tail, end],
        INCOMPLETE,
        INCOMPLETE,
    );
    check(
        lz4,
        &[start, end, start, head, tail, end],
        INCOMPLETE,
        INCOMPLETE,
    );
    for empty in [&*lz4_stored(&[]), &*lz4_block(0, &[0])] {
        check(lz4, &[start, head, tail, empty, end], OK, OK);
        check(
            lz4,
            &[start, head, empty, tail, end],
            INCOMPLETE,
            INCOMPLETE,
        );
    }
}

#[test]
fn an_lz4_block_must_end_with_five_literals() {
    let plain = record(20);
    let (head, zeros) = plain.split_at(plain.len() - 10);
    for (literals, expected) in [(0, UNREADABLE), (4, UNREADABLE), (5, OK)] {
        // One literal, a match that repeats it, and the last literals.
        let mut block = vec![0x10 | (5 - literals), 0, 1, 0, literals << 4];
        block.extend(&zeros[..literals.into()]);
        let parts = [
            LZ4_INDEPENDENT,
            &lz4_stored(head),
            &lz4_block(0, &block),
            LZ4_END,
        ];
        check(Compression::Lz4, &parts, expected, OK);
    }
}

#[test]
fn gzip_headers_need_right_checksums_and_few_empty_members() {
    let (gzip, plain) = (Compression::Gzip, record(20));
    let member = |bytes| gzip.compress(None, bytes).unwrap();
    let with_checksum = |bytes, damage: u8| {
        let mut member = member(bytes);
        member[3] |= 0x02;
        let [low, high, ..] = crc32fast::hash(&member[..10]).to_le_bytes();
        member.splice(10..10, [low ^ damage, high]);
        member
    };
    let (head, tail) = plain.split_at(10);
    check(
        gzip,
        &[&with_checksum(head, 0), &with_checksum(tail, 0)],
        OK,
        OK,
    );
    check(gzip, &[&with_checksum(&plain, 1)], UNREADABLE, UNREADABLE);
    check(
        gzip,
        &[&member(head), &with_checksum(tail, 1)],
        INCOMPLETE,
        OK,
    );
    let (empty, whole) = (member(&[]), member(&plain));
    check(
        gzip,
        &[&empty.repeat(50), &whole, &empty.repeat(50)],
        OK,
        OK,
    );
    check(gzip, &[&empty.repeat(200), &whole], UNREADABLE, OK);
    check(gzip, &[&whole, &empty.repeat(200)], UNREADABLE, OK);
}

#[test]
fn later_snappy_streams_need_a_version_and_few_may_be_empty() {
    let (snappy, plain) = (Compression::Snappy, record(20));
    let stream = |bytes, version: i32| {
        let mut stream = snappy.compress(None, bytes).unwrap();
        stream[8..12].copy_from_slice(&version.to_be_bytes());
        stream
    };
    let (head, tail) = plain.split_at(10);
    check(snappy, &[&stream(head, 0), &stream(tail, 2)], OK, OK);
    for version in [0, -1] {
        check(
            snappy,
            &[&stream(head, 1), &stream(tail, version)],
            UNREADABLE,
            UNREADABLE,
        );
    }
    let (empty, whole) = (stream(&[], 1), stream(&plain, 1));
    check(snappy, &[&empty.repeat(50), &whole], OK, OK);
    check(
        snappy,
        &[&empty.repeat(200), &whole],
        UNREADABLE,
        UNREADABLE,
    );
}

/// The header of a frame with a window of `1 << window_log` bytes and a declared size.
fn zstd_header(window_log: u8, size: usize) -> Vec<u8> {
    let size = u32::try_from(size).unwrap().to_le_bytes();
    [
        [0x28, 0xb5, 0x2f, 0xfd, 0x80, (window_log - 10) << 3].as_slice(),
        &size,
    ]
    .concat()
}

fn zstd_block(kind_and_last: u32, bytes: &[u8]) -> Vec<u8> {
    let word = u32::try_from(bytes.len()).unwrap() << 3 | kind_and_last;
    [&word.to_le_bytes()[..3], bytes].concat()
}

#[test]
fn a_zstd_window_has_at_most_128_mib_whatever_the_size_of_the_data() {
    const RAW: u32 = 0;
    const LAST_RAW: u32 = 1;
    let (zstd, small) = (Compression::Zstd, record(30_000));
    let block = zstd_block(LAST_RAW, &small);
    check(
        zstd,
        &[SKIPPABLE, &zstd_header(27, small.len()), &block],
        OK,
        OK,
    );
    check(
        zstd,
        &[&zstd_header(28, small.len()), &block],
        UNREADABLE,
        UNREADABLE,
    );
    let blocks = small.chunks(1024).flat_map(|it| zstd_block(RAW, it));
    let (blocks, end) = (Vec::from_iter(blocks), zstd_block(LAST_RAW, &[]));
    check(
        zstd,
        &[&zstd_header(10, small.len()), &blocks, &end],
        OK,
        OK,
    );
}

#[test]
fn a_zstd_match_must_lie_within_the_window() {
    let noise = (0..2500u32).flat_map(|it| crc32fast::hash(&it.to_le_bytes()).to_le_bytes());
    let value = Vec::from_iter(noise).repeat(3);
    let mut builder = BatchBuilder::new();
    builder.append(&RecordDraft::new(WallMs(10), None, Some(&value)));
    let plain = builder.build().unwrap().split_off(HEADER_LEN);
    // Blocks of 1 KiB, with matches 10,000 bytes back.
    let mut encoder = zstd::Encoder::new(Vec::new(), 3).unwrap();
    for chunk in plain.chunks(1024) {
        encoder.write_all(chunk).unwrap();
        encoder.flush().unwrap();
    }
    let header_len = 6;
    let blocks = encoder.finish().unwrap().split_off(header_len);
    for (window_log, expected) in [(14, OK), (10, UNREADABLE)] {
        check(
            Compression::Zstd,
            &[&zstd_header(window_log, plain.len()), &blocks],
            expected,
            OK,
        );
    }
}

#[test]
fn the_relaxed_check_refuses_data_of_another_format_and_incomplete_frames() {
    let relaxed = |codec, payload: &[u8]| {
        let bytes = with_payload(codec, 1, payload);
        validate_relaxed(
            &bytes,
            &Rules::default(),
            u64::MAX,
            NOW,
            &mut Decompressor::new(),
        )
        .is_ok()
    };
    for &codec in &Compression::ALL[1..] {
        assert!(!relaxed(codec, &[0xff; 20]), "{codec:?}");
        let whole = codec.compress(None, &record(20)).unwrap();
        // The end of gzip data can be found only by decompressing them.
        assert_eq!(
            relaxed(codec, &whole[..whole.len() - 1]),
            codec == Compression::Gzip
        );
    }
}

#[test]
fn a_refusal_names_the_correction() {
    let payload = [LZ4_LINKED, &lz4_stored(&record(1)), LZ4_END].concat();
    let bytes = with_payload(Compression::Lz4, 1, &payload);
    let refusal = validate_produce_batch(&bytes, &Rules::default(), NOW, &mut Decompressor::new());
    assert_eq!(
        refusal.unwrap_err().to_string(),
        "lz4: Java consumers cannot read linked blocks; write independent blocks"
    );
}

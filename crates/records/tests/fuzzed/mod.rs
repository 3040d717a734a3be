//! The functions that the fuzz targets of this crate run, one for each target.

use ottla_records::{
    AnyBatch, BatchBuilder, BatchError, BatchView, Compression, Decompressor, HEADER_LEN,
    LegacyBatch, OutputLimit, RecordDraft, SIZE_FIELD_END, any_batches, batches, recompute_crc,
    validate::{
        Refusal, Rules, TargetCompression, validate_and_visit, validate_produce_batch,
        validate_relaxed,
    },
};
use ottla_types::WallMs;

/// Limit for decompression. It is small, so that exceeding it is noticed.
const LIMIT: OutputLimit = OutputLimit(1 << 20);

/// Reads batches of magic 2. Then validates the first one, with a right checksum, for a topic that
/// keeps the producer's codec and for one with another codec, both fully and relaxed.
pub(crate) fn batch_view(data: &[u8]) {
    let mut decompressor = Decompressor::with_limit(LIMIT);
    let mut walked = 0;
    for batch in batches(data).flatten() {
        walked += batch.bytes().len();
        batch.check_crc().ok();
        if let Ok(records) = batch.records(&mut decompressor) {
            for record in records.flatten() {
                record.headers.for_each(drop);
            }
        }
    }
    assert!(walked <= data.len(), "batches do not overlap");
    let Ok((batch, _)) = BatchView::parse(data) else {
        return;
    };
    let mut sealed = batch.bytes().to_vec();
    let (header, payload) = sealed
        .split_first_chunk_mut::<HEADER_LEN>()
        .expect("it was parsed");
    recompute_crc(header, payload);
    for compression in [
        TargetCompression::Producer,
        TargetCompression::Codec {
            codec: Compression::Lz4,
            level: None,
        },
    ] {
        let rules = Rules {
            compression,
            ..Rules::default()
        };
        let now = WallMs(1_700_000_000_000);
        let validated = validate_produce_batch(&sealed, &rules, now, &mut decompressor);
        if let Ok(batch) = &validated {
            let stored = [batch.header_bytes(), batch.payload()].concat();
            check_stored(&stored);
        }
        match validate_relaxed(&sealed, &rules, u64::MAX, now, &mut decompressor) {
            Ok(batch) if validated.as_ref() == Ok(&batch) => {}
            Ok(batch) => {
                let stored = [batch.header_bytes(), batch.payload()].concat();
                check_unread(&stored, &mut decompressor);
            }
            Err(_) => assert!(validated.is_err(), "only the relaxed check refuses it"),
        }
    }
}

/// Checks that a batch which passed only by its header is not taken for damage, and that its records never have other
/// offsets than its header.
fn check_unread(stored: &[u8], decompressor: &mut Decompressor) {
    let (view, rest) = BatchView::parse(stored).expect("a stored batch is whole");
    assert!(rest.is_empty());
    assert_eq!(view.check_crc(), Ok(()));
    assert_ne!(view.compression(), Ok(Compression::None));
    let batch = AnyBatch::V2(view);
    if let Err(error) = batch.checked_records(decompressor) {
        assert!(batch.is_malformed(error), "{error}");
    }
    let times = batch.timestamps(decompressor).expect("a search goes on");
    let times: Vec<_> = times.map(|it| it.expect("a search goes on")).collect();
    assert!(times.len() <= stored.len());
    let offsets = 0..i64::from(view.records_count());
    assert!(times.iter().map(|it| it.0.0).eq(offsets));
    assert!(times.iter().any(|it| it.1 >= view.max_timestamp()));
}

/// Checks that a batch which passed the validation is complete and can be read to its last record.
fn check_stored(stored: &[u8]) {
    let (batch, rest) = BatchView::parse(stored).expect("a stored batch is whole");
    assert!(rest.is_empty());
    assert_eq!(batch.check_crc(), Ok(()));
    let mut decompressor = Decompressor::new();
    let records = batch
        .records(&mut decompressor)
        .expect("a stored batch opens");
    let records: Result<Vec<_>, _> = records.collect();
    let count = records.expect("a stored record is whole").len();
    assert_eq!(i32::try_from(count), Ok(batch.records_count()));
}

/// Reads messages of magic 0 and 1.
pub(crate) fn legacy_set(data: &[u8]) {
    let mut decompressor = Decompressor::with_limit(LIMIT);
    for batch in any_batches(data).flatten() {
        batch.check_crc().ok();
        batch.base_offset(&mut decompressor).ok();
        if let Ok(records) = batch.records(&mut decompressor) {
            records.for_each(drop);
        }
    }
    if let Ok((batch, rest)) = LegacyBatch::parse(data) {
        assert!(rest.len() < data.len());
        if let Ok(records) = batch.records(&mut decompressor) {
            records.for_each(drop);
        }
    }
}

/// Decompresses gzip data.
pub(crate) fn gzip(data: &[u8]) {
    codec(Compression::Gzip, data);
}

/// Decompresses Snappy data, with or without framing.
pub(crate) fn snappy(data: &[u8]) {
    codec(Compression::Snappy, data);
}

/// Decompresses LZ4 data.
pub(crate) fn lz4(data: &[u8]) {
    codec(Compression::Lz4, data);
}

/// Decompresses Zstandard data.
pub(crate) fn zstd(data: &[u8]) {
    codec(Compression::Zstd, data);
}

/// Sends `data` as the compressed records of a batch. The relaxed check, which reads only the headers of the frames, must
/// accept whatever a leader can decompress, and the reader of stored batches must decompress it too.
fn check_produced(codec: Compression, data: &[u8]) {
    let now = WallMs(0);
    let mut builder = BatchBuilder::new().compression(codec);
    builder.append(&RecordDraft::new(now, None, None));
    let mut bytes = builder.build().expect("a batch");
    bytes.truncate(HEADER_LEN);
    bytes.extend(data);
    let size = i32::try_from(bytes.len() - SIZE_FIELD_END).expect("a small input");
    bytes[SIZE_FIELD_END - 4..SIZE_FIELD_END].copy_from_slice(&size.to_be_bytes());
    recompute_crc(bytes.first_chunk_mut().expect("a header"), data);
    let rules = Rules::default();
    // A lowered limit would turn the relaxed check into the full one.
    let relaxed = validate_relaxed(&bytes, &rules, u64::MAX, now, &mut Decompressor::new());
    // This check decompresses all frames before it reads a record.
    let decompressor = &mut Decompressor::with_limit(LIMIT);
    match validate_and_visit(&bytes, &rules, u64::MAX, now, decompressor, |_, _| ()) {
        Ok(_) | Err(Refusal::Structure(BatchError::Record { .. })) => {
            assert!(relaxed.is_ok() || data.is_empty(), "{relaxed:?}");
            assert!(codec.decompress(data, LIMIT).is_ok());
        }
        Err(_) => {}
    }
}

/// Decompresses `data` within the limit, as stored and as produced; then compresses `data`, and expects to get it back.
fn codec(codec: Compression, data: &[u8]) {
    if let Ok(plain) = codec.decompress(data, LIMIT) {
        assert!(plain.len() <= LIMIT.0, "{} bytes", plain.len());
    }
    check_produced(codec, data);
    let packed = codec.compress(None, data).expect("any bytes can be packed");
    let plain = codec.decompress(&packed, OutputLimit(data.len()));
    assert_eq!(plain.as_deref(), Ok(data));
}

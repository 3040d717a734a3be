//! The checks that the leader of a partition makes of a batch from a producer, before it appends
//! the batch.
//!
//! [`validate_produce_batch`] refuses the batches that Apache Kafka refuses, with the same error
//! codes, and changes the header as the settings of the topic demand. It does not check sequence
//! numbers, transactions and offsets, for which the state of the partition is necessary.
//!
//! - V1: checking an uncompressed batch allocates no memory.
//! - V2: a compressed batch is decompressed in pieces. All of its records are in memory at once
//!   only if it has to be compressed with another codec, or for [`validate_and_visit`].
//! - V3: an accepted batch is complete, its checksum is right, its last offset is the number of its
//!   records less one, and its records can be read, also by Java's decoders.
//!   [`validate_relaxed`] does not promise the last.
//!
//! Like Apache Kafka, it accepts an uncompressed batch whose records have wrong relative offsets,
//! and a batch of type `LogAppendTime` for a topic of type `CreateTime`, whose type it changes.
//! Unlike Apache Kafka, it refuses a compressed batch with records whose fields do not fit their
//! lengths, or with an empty LZ4 block among its data: Java consumers cannot read past such a batch.
//!
//! Spec: KIP-32 (timestamps), KIP-98 (v2), KIP-110 (zstd), KIP-467 (per-record errors), KIP-937.

use ottla_types::{Offset, Saturate, WallMs, effort};

use crate::{
    BatchBuilder, BatchError, BatchHeader, BatchView, Compression, Decompressor, HEADER_LEN,
    RecordFault, RecordView, Records, TimestampType,
    compression::{Framing, Stream},
    cursor::{Cursor, Input},
    header::{MAGIC_OFFSET, SIZE_FIELD_END},
    record::{Skimmed, read_record, skim_record},
    stamp::{recompute_crc, set_max_timestamp},
};

mod refusal;
mod relaxed;

pub use refusal::{MAX_RECORD_ERRORS, RecordError, RecordErrorKind, Refusal};
pub use relaxed::validate_relaxed;

/// The settings of the topic and the version of the request, on which the checks depend.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rules {
    /// Version of the Produce request.
    pub produce_version: i16,
    /// `max.message.bytes`: size of the largest batch that is accepted.
    pub max_batch_bytes: usize,
    /// `segment.bytes`: a batch that is larger does not fit into a segment of the log.
    pub segment_bytes: usize,
    /// Whether `cleanup.policy` contains `compact`: every record then needs a key.
    pub compacted: bool,
    /// `message.timestamp.type`: who sets the timestamps.
    pub timestamp_type: TimestampType,
    /// `message.timestamp.before.max.ms`: how far in the past a timestamp may be.
    pub timestamp_before_max_ms: i64,
    /// `message.timestamp.after.max.ms`: how far in the future a timestamp may be.
    pub timestamp_after_max_ms: i64,
    /// `compression.type`: the codec of stored batches.
    pub compression: TargetCompression,
}

impl Default for Rules {
    /// The defaults of topics in Apache Kafka 4.3, and the newest version of Produce requests.
    fn default() -> Self {
        Self {
            produce_version: 13,
            max_batch_bytes: 1_048_588,
            segment_bytes: 1 << 30,
            compacted: false,
            timestamp_type: TimestampType::CreateTime,
            timestamp_before_max_ms: i64::MAX,
            timestamp_after_max_ms: 3_600_000,
            compression: TargetCompression::Producer,
        }
    }
}

/// The codec with which a topic stores its batches.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TargetCompression {
    /// The codec that the producer used.
    #[default]
    Producer,
    /// A certain codec. Batches with another codec are compressed again; those with the same codec
    /// are stored as they are, whatever their compression level.
    Codec {
        /// The codec.
        codec: Compression,
        /// The compression level, in the numbers of the codec; `None` for Kafka's default.
        level: Option<i32>,
    },
}

impl TargetCompression {
    /// Whether a batch with the codec `sent` is stored as it is.
    fn keeps(self, sent: Compression) -> bool {
        match self {
            Self::Producer => true,
            Self::Codec { codec, .. } => codec == sent,
        }
    }
}

/// A batch that passed the checks and can be appended. Its header has its final content, except for
/// the base offset and the leader epoch, which [`stamp`](crate::stamp()) sets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValidatedBatch<'a> {
    header: [u8; HEADER_LEN],
    fields: BatchHeader,
    payload: Payload<'a>,
    has_max_timestamp: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Payload<'a> {
    AsSent(&'a [u8]),
    /// The bytes of the new batch, with its header.
    Rebuilt(Vec<u8>),
}

impl<'a> ValidatedBatch<'a> {
    /// The encoded header. Copy it, set base offset and leader epoch with
    /// [`stamp`](crate::stamp()), and store it in front of [`payload`](Self::payload).
    #[must_use]
    pub const fn header_bytes(&self) -> &[u8; HEADER_LEN] {
        &self.header
    }

    /// The decoded header.
    #[must_use]
    pub const fn header(&self) -> &BatchHeader {
        &self.fields
    }

    /// The bytes after the header: those that the producer sent, unless the batch was compressed
    /// again.
    #[must_use]
    pub fn payload(&self) -> &[u8] {
        match &self.payload {
            Payload::AsSent(bytes) => bytes,
            Payload::Rebuilt(batch) => batch.get(HEADER_LEN..).unwrap_or_default(),
        }
    }

    /// The bytes after the header as the producer sent them; `None` if the batch was compressed
    /// again.
    #[must_use]
    pub const fn payload_as_sent(&self) -> Option<&'a [u8]> {
        match &self.payload {
            Payload::AsSent(bytes) => Some(bytes),
            Payload::Rebuilt(_) => None,
        }
    }

    /// Size of the whole batch in bytes, as it will be stored.
    #[must_use]
    pub fn size_in_bytes(&self) -> usize {
        self.fields.size_in_bytes()
    }

    /// Number of records, at least 1.
    #[must_use]
    pub const fn records_count(&self) -> i32 {
        self.fields.records_count()
    }

    /// Largest timestamp of the batch, as it will be stored, in ms since the Unix epoch.
    #[must_use]
    pub const fn max_timestamp(&self) -> i64 {
        self.fields.max_timestamp()
    }

    /// The offset, relative to the base offset, that the time index of the log stores for the
    /// largest timestamp. It is that of the last record, as in Apache Kafka. `None` if no record
    /// has a timestamp.
    #[must_use]
    pub fn offset_delta_of_max_timestamp(&self) -> Option<i32> {
        self.has_max_timestamp
            .then_some(self.fields.last_offset_delta)
    }
}

/// Checks the `bytes` that a producer sent for one partition. They must be one complete batch of
/// the current format (magic 2). An incomplete second batch is ignored, as in Apache Kafka.
///
/// `now` is the broker's time. Timestamps are compared with it, and topics of type `LogAppendTime`
/// use it as the append time.
///
/// # Errors
/// [`Refusal`], from which follow the error code for the producer and the list of refused records.
pub fn validate_produce_batch<'a>(
    bytes: &'a [u8],
    rules: &Rules,
    now: WallMs,
    decompressor: &mut Decompressor,
) -> Result<ValidatedBatch<'a>, Refusal> {
    validate_with_record_limit(bytes, rules, u64::MAX, now, decompressor)
}

/// Like [`validate_produce_batch`], but no record of a compressed batch may have more than `max_record_bytes` after
/// decompression. That is the topic's `max.decompressed.message.bytes`.
///
/// # Errors
/// As [`validate_produce_batch`].
pub fn validate_with_record_limit<'a>(
    bytes: &'a [u8],
    rules: &Rules,
    max_record_bytes: u64,
    now: WallMs,
    decompressor: &mut Decompressor,
) -> Result<ValidatedBatch<'a>, Refusal> {
    let batch = the_only_batch(bytes)?;
    let sent = check_envelope(&batch, rules)?;
    check_header(&batch)?;
    check_records(&batch, sent, rules, max_record_bytes, now, decompressor)
}

/// The checks that follow those of the header.
#[inline(always)]
fn check_records<'a>(
    batch: &BatchView<'a>,
    sent: Compression,
    rules: &Rules,
    max_record_bytes: u64,
    now: WallMs,
    decompressor: &mut Decompressor,
) -> Result<ValidatedBatch<'a>, Refusal> {
    let mut walk = Walk::new(batch, rules, now, sent);
    if sent == Compression::None {
        walk.run(&mut Cursor::new(batch.payload()), skim_record, u64::MAX)?;
    } else {
        let mut stream = decompressor
            .stream(sent, Framing::Produced, batch.payload())
            .map_err(BatchError::Compression)?;
        walk.run(&mut stream, Stream::skim_record, max_record_bytes)?;
    }
    let max_timestamp = walk.finish()?;
    let validated = if rules.compression.keeps(sent) {
        keep(batch, rules, now, max_timestamp)
    } else {
        rebuild(batch, rules, now, batch.records(decompressor)?)?
    };
    check_stored_size(&validated, rules)?;
    Ok(validated)
}

/// Like [`validate_with_record_limit`], and passes each record with its index to `visit`. A compressed batch is
/// decompressed once, as a whole.
///
/// All records of an accepted batch have been visited. Those of a refused batch may have been.
///
/// # Errors
/// As [`validate_produce_batch`].
pub fn validate_and_visit<'a>(
    bytes: &'a [u8],
    rules: &Rules,
    max_record_bytes: u64,
    now: WallMs,
    decompressor: &mut Decompressor,
    visit: impl FnMut(u32, &RecordView<'_>),
) -> Result<ValidatedBatch<'a>, Refusal> {
    let batch = the_only_batch(bytes)?;
    let sent = check_envelope(&batch, rules)?;
    check_header(&batch)?;
    let (plain, limit) = if sent == Compression::None {
        (batch.payload(), u64::MAX)
    } else {
        let plain = decompressor.decompress_framed(sent, Framing::Produced, batch.payload());
        (plain.map_err(BatchError::Compression)?, max_record_bytes)
    };
    let mut walk = Walk::new(&batch, rules, now, sent);
    walk.run_visiting(Cursor::new(plain), limit, visit)?;
    let max_timestamp = walk.finish()?;
    let validated = if rules.compression.keeps(sent) {
        keep(&batch, rules, now, max_timestamp)
    } else {
        let records = Records::new(&batch, Cursor::new(plain))?;
        rebuild(&batch, rules, now, records)?
    };
    check_stored_size(&validated, rules)?;
    Ok(validated)
}

/// The batch in `bytes`, which must be the only one.
fn the_only_batch(bytes: &[u8]) -> Result<BatchView<'_>, Refusal> {
    let first = next_batch(bytes)?.ok_or(Refusal::NoBatch)?;
    let (batch, rest) = bytes.split_at_checked(first).ok_or(Refusal::NoBatch)?;
    if batch.get(MAGIC_OFFSET) != Some(&2) {
        return Err(Refusal::OldMagic);
    }
    if next_batch(rest)?.is_some() {
        return Err(Refusal::ManyBatches);
    }
    match BatchView::parse(batch) {
        Ok((batch, _)) => Ok(batch),
        Err(error) => Err(Refusal::Corrupt(error)),
    }
}

/// Size of the batch at the beginning of `bytes`, of any format; `None` if the batch is incomplete.
///
/// The size is compared with that of the smallest message of any format only, so that messages of
/// old formats are refused for their format and not for their size.
fn next_batch(bytes: &[u8]) -> Result<Option<usize>, Refusal> {
    let mut cursor = Cursor::new(bytes);
    let (Some(_), Some(size)) = (cursor.i64(), cursor.i32()) else {
        return Ok(None);
    };
    if size < SMALLEST_SIZE {
        return Err(Refusal::Corrupt(BatchError::Size { size }));
    }
    match bytes.get(MAGIC_OFFSET) {
        None => return Ok(None),
        Some(0..=2) => {}
        Some(&magic) => {
            return Err(Refusal::Corrupt(BatchError::Magic(magic.cast_signed())));
        }
    }
    let whole = usize::try_from(size)
        .ok()
        .and_then(|size| size.checked_add(SIZE_FIELD_END));
    Ok(whole.filter(|&whole| whole <= bytes.len()))
}

/// Checks the fields that can be checked before the checksum, then the checksum. Returns the codec.
fn check_envelope(batch: &BatchView<'_>, rules: &Rules) -> Result<Compression, Refusal> {
    if rules.produce_version < FIRST_ZSTD_VERSION && batch.compression()? == Compression::Zstd {
        return Err(Refusal::ZstdTooEarly);
    }
    if batch.base_offset().0 != 0 {
        return Err(Refusal::BaseOffset(batch.base_offset()));
    }
    let size = batch.bytes().len();
    if size > rules.max_batch_bytes {
        return Err(Refusal::TooLarge {
            size,
            limit: rules.max_batch_bytes,
        });
    }
    batch.check_crc().map_err(Refusal::Corrupt)?;
    Ok(batch.compression()?)
}

fn check_header(batch: &BatchView<'_>) -> Result<(), Refusal> {
    let count = batch.records_count();
    let spanned = i64::from(batch.last_offset_delta()).saturating_add(1);
    if spanned <= 0 {
        return Err(Refusal::OffsetRange(batch.last_offset_delta()));
    }
    if count <= 0 || i64::from(count) != spanned {
        return Err(Refusal::Count {
            declared: count,
            spanned,
        });
    }
    if batch.is_control() {
        return Err(Refusal::Control);
    }
    if batch.has_producer_id() && batch.base_sequence() < 0 {
        return Err(Refusal::Sequence(batch.base_sequence()));
    }
    Ok(())
}

/// The state of the pass over the records that checks them all.
struct Walk<'r> {
    rules: &'r Rules,
    now: i64,
    base_timestamp: i64,
    append_time: Option<i64>,
    count: u32,
    /// Whether the producer compressed the batch. Apache Kafka checks relative offsets in
    /// compressed batches only, and there are producers that rely on this.
    compressed: bool,
    max_timestamp: i64,
    errors: Vec<RecordError>,
    bad_delta: Option<i32>,
}

impl<'r> Walk<'r> {
    fn new(batch: &BatchView<'_>, rules: &'r Rules, now: WallMs, sent: Compression) -> Self {
        Self {
            rules,
            now: now.0,
            base_timestamp: batch.base_timestamp(),
            append_time: batch.append_time(),
            count: batch.records_count().saturate(),
            compressed: sent != Compression::None,
            max_timestamp: NO_TIMESTAMP,
            errors: Vec::new(),
            bad_delta: None,
        }
    }

    fn run<I: Input>(
        &mut self,
        input: &mut I,
        skim: impl Fn(&mut I) -> Result<Skimmed, RecordFault>,
        limit: u64,
    ) -> Result<(), Refusal> {
        for index in 0..self.count {
            let record = skim(input).map_err(|fault| self.place(fault, index))?;
            if record.length > limit {
                let size = record.length;
                return Err(Refusal::RecordTooLarge { size, limit });
            }
            self.check(index, &record);
        }
        if !input.at_end().map_err(|fault| fault.at(self.count))? {
            return Err(RecordFault::TrailingBytes.at(self.count).into());
        }
        Ok(())
    }

    /// Like [`Self::run`], for records in memory, which it passes to `visit`.
    fn run_visiting(
        &mut self,
        mut input: Cursor<'_>,
        limit: u64,
        mut visit: impl FnMut(u32, &RecordView<'_>),
    ) -> Result<(), Refusal> {
        for index in 0..self.count {
            let record = read_record(&mut input).map_err(|fault| self.place(fault, index))?;
            let skimmed = record.skimmed();
            if skimmed.length > limit {
                let size = skimmed.length;
                return Err(Refusal::RecordTooLarge { size, limit });
            }
            self.check(index, &skimmed);
            visit(
                index,
                &record.view(0, self.base_timestamp, self.append_time),
            );
        }
        if !input.rest().is_empty() {
            return Err(RecordFault::TrailingBytes.at(self.count).into());
        }
        Ok(())
    }

    /// The error for a malformed record. In Apache Kafka a record length that does not end causes
    /// an exception of its own, but not in compressed batches.
    #[cold]
    fn place(&self, fault: RecordFault, index: u32) -> BatchError {
        match fault {
            RecordFault::LengthVarint if self.compressed => RecordFault::Varint.at(index),
            fault => fault.at(index),
        }
    }

    #[inline]
    fn check(&mut self, index: u32, record: &Skimmed) {
        let timestamp = match self.append_time {
            Some(time) => time,
            None => self.base_timestamp.wrapping_add(record.timestamp_delta),
        };
        let fault = if self.rules.compacted && !record.has_key {
            Some(RecordErrorKind::NoKey)
        } else if let Some(kind) = self.timestamp_fault(timestamp) {
            Some(kind)
        } else if self.compressed && u32::try_from(record.offset_delta) != Ok(index) {
            self.bad_delta.get_or_insert(record.offset_delta);
            None
        } else {
            None
        };
        match fault {
            None => self.max_timestamp = self.max_timestamp.max(timestamp),
            Some(kind) => self.note(RecordError { index, kind }),
        }
    }

    fn timestamp_fault(&self, timestamp: i64) -> Option<RecordErrorKind> {
        let rules = self.rules;
        if rules.timestamp_type == TimestampType::CreateTime && timestamp != NO_TIMESTAMP {
            // The subtraction wraps as in Apache Kafka, which refuses timestamps near the smallest
            // int64 as being in the future.
            let age = self.now.wrapping_sub(timestamp);
            let bad = age > rules.timestamp_before_max_ms
                || age.wrapping_neg() > rules.timestamp_after_max_ms;
            return bad.then(|| RecordErrorKind::Timestamp {
                timestamp,
                earliest: self.now.wrapping_sub(rules.timestamp_before_max_ms),
                latest: self.now.wrapping_add(rules.timestamp_after_max_ms),
            });
        }
        self.append_time.map(|_| RecordErrorKind::AppendTime)
    }

    #[cold]
    fn note(&mut self, error: RecordError) {
        if self.errors.len() < MAX_RECORD_ERRORS {
            self.errors.push(error);
        }
    }

    /// The largest timestamp of the records, or the error that their check has found.
    fn finish(self) -> Result<i64, Refusal> {
        if let Some(delta) = self.bad_delta {
            return Err(Refusal::OffsetDelta(delta));
        }
        if !self.errors.is_empty() {
            return Err(Refusal::Records(self.errors));
        }
        Ok(self.max_timestamp)
    }
}

/// The batch with the records that the producer sent. Timestamp type and largest timestamp are
/// corrected in its header if they are wrong.
fn keep<'a>(
    batch: &BatchView<'a>,
    rules: &Rules,
    now: WallMs,
    max_timestamp: i64,
) -> ValidatedBatch<'a> {
    let payload = batch.payload();
    let max_timestamp = match rules.timestamp_type {
        TimestampType::CreateTime => max_timestamp,
        TimestampType::LogAppendTime => now.0,
    };
    let mut fields = *batch.header();
    let mut header = fields.encode();
    if batch.timestamp_type() != rules.timestamp_type || batch.max_timestamp() != max_timestamp {
        set_max_timestamp(&mut header, rules.timestamp_type, max_timestamp);
        recompute_crc(&mut header, payload);
        fields = BatchHeader::parse(&header).unwrap_or(fields);
    }
    ValidatedBatch {
        header,
        fields,
        payload: Payload::AsSent(payload),
        has_max_timestamp: max_timestamp != NO_TIMESTAMP,
    }
}

/// A new batch with the same records, compressed with the codec of the topic.
fn rebuild<'a>(
    batch: &BatchView<'_>,
    rules: &Rules,
    now: WallMs,
    records: Records<'_>,
) -> Result<ValidatedBatch<'a>, Refusal> {
    let TargetCompression::Codec { codec, level } = rules.compression else {
        return Err(Refusal::Rebuild);
    };
    let mut builder = BatchBuilder::new()
        .compression(codec)
        .level(level)
        .producer(
            batch.producer_id(),
            batch.producer_epoch(),
            batch.base_sequence(),
        );
    if batch.is_transactional() {
        builder = builder.transactional();
    }
    if rules.timestamp_type == TimestampType::LogAppendTime {
        builder = builder.log_append_time(now.0);
    }
    let mut plain_bytes = 0usize;
    for (record, offset) in records.zip(0..) {
        let record = record?;
        plain_bytes = plain_bytes.saturating_add(record.size_in_bytes);
        // The records get consecutive offsets, which those of an uncompressed batch need not have
        // had.
        builder.append_view(&RecordView {
            offset: Offset(offset),
            ..record
        });
    }
    let nanos_per_byte = match (codec, level) {
        (Compression::Zstd, Some(10..)) => 100,
        (Compression::Gzip, _) => 15,
        _ => 2,
    };
    effort::report(effort::estimate(plain_bytes, nanos_per_byte), false)
        .map_err(|_| Refusal::Rebuild)?;
    let mut bytes = builder.build().map_err(|_| Refusal::Rebuild)?;
    // The buffer may have room for the decompressed records, and a request keeps all its batches until the append.
    bytes.shrink_to(bytes.len().saturating_mul(2));
    let header = *bytes.first_chunk().ok_or(Refusal::Rebuild)?;
    let fields = BatchHeader::parse(&bytes).map_err(|_| Refusal::Rebuild)?;
    Ok(ValidatedBatch {
        header,
        fields,
        payload: Payload::Rebuilt(bytes),
        has_max_timestamp: fields.max_timestamp() != NO_TIMESTAMP,
    })
}

/// Checks the size again, as a batch may have become larger by being compressed again.
fn check_stored_size(batch: &ValidatedBatch<'_>, rules: &Rules) -> Result<(), Refusal> {
    let size = batch.size_in_bytes();
    if size > rules.max_batch_bytes {
        return Err(Refusal::TooLarge {
            size,
            limit: rules.max_batch_bytes,
        });
    }
    if size > rules.segment_bytes {
        return Err(Refusal::LargerThanSegment {
            size,
            limit: rules.segment_bytes,
        });
    }
    Ok(())
}

const NO_TIMESTAMP: i64 = -1;
/// The first version of Produce requests whose batches may be compressed with Zstandard. Spec:
/// KIP-110.
const FIRST_ZSTD_VERSION: i16 = 7;
/// Smallest value of the size field in any format: that of a message of magic 0 without key and
/// value.
const SMALLEST_SIZE: i32 = 14;

//! Building of batches in the current format (magic 2).

use ottla_types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, WallMs};
use ottla_wire::varint;
use thiserror::Error;

use crate::{
    BatchHeader, Compression, CompressionError, Header, RecordView, TimestampType,
    header::{
        CONTROL_BIT, DELETE_HORIZON_BIT, HEADER_LEN, LOG_APPEND_TIME_BIT, NO_SEQUENCE,
        SIZE_FIELD_END, TRANSACTIONAL_BIT,
    },
    record::Headers,
    stamp::write_header,
};

/// A record to add to a batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecordDraft<'a> {
    /// Timestamp in ms since the Unix epoch; -1 for none.
    pub timestamp: i64,
    /// The key; `None` for null.
    pub key: Option<&'a [u8]>,
    /// The value; `None` for null.
    pub value: Option<&'a [u8]>,
    /// The headers, in order.
    pub headers: &'a [Header<'a>],
}

impl<'a> RecordDraft<'a> {
    /// A record without headers.
    #[must_use]
    pub const fn new(timestamp: WallMs, key: Option<&'a [u8]>, value: Option<&'a [u8]>) -> Self {
        Self {
            timestamp: timestamp.0,
            key,
            value,
            headers: &[],
        }
    }
}

/// Why a batch cannot be built.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum BuildError {
    /// The batch, or a field of a record, is longer than its int32 length field can express.
    #[error("batch or field is larger than {} bytes", i32::MAX)]
    TooLarge,
    /// The offset of a record is below the base offset, or not above that of the record before, or
    /// more than 2^31 - 1 above the base offset.
    #[error("offset {0} does not fit the batch")]
    Offset(Offset),
    /// The records could not be compressed.
    #[error(transparent)]
    Compression(#[from] CompressionError),
}

/// Builds a batch of the current format (magic 2).
///
/// Set the properties of the batch first, then add records, then call [`build`](Self::build).
/// Adding a record does not fail: `build` returns the first error instead.
///
/// ```
/// use ottla_records::{BatchBuilder, BatchView, Offset, RecordDraft, WallMs};
///
/// let mut builder = BatchBuilder::new().base_offset(Offset(100));
/// builder.append(&RecordDraft::new(WallMs(1_000), None, Some(b"value")));
/// let bytes = builder.build()?;
/// assert_eq!(BatchView::parse(&bytes)?.0.last_offset(), Offset(100));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug)]
pub struct BatchBuilder {
    header: BatchHeader,
    compression: Compression,
    level: Option<i32>,
    append_time: Option<i64>,
    base_timestamp: Option<i64>,
    /// Room for the header, then the records, uncompressed.
    bytes: Vec<u8>,
    fault: Option<BuildError>,
}

impl Default for BatchBuilder {
    fn default() -> Self {
        Self::new()
    }
}

impl BatchBuilder {
    /// An empty batch as a producer sends it: base offset 0, without compression, producer id and
    /// leader epoch.
    #[must_use]
    pub fn new() -> Self {
        Self::with_capacity(0)
    }

    /// Like [`new`](Self::new), with room for `record_bytes` of encoded records.
    #[doc(hidden)]
    #[must_use]
    pub fn with_capacity(record_bytes: usize) -> Self {
        let mut bytes = Vec::with_capacity(HEADER_LEN.saturating_add(record_bytes));
        bytes.extend_from_slice(&[0; HEADER_LEN]);
        Self {
            header: BatchHeader {
                base_offset: 0,
                size: 0,
                leader_epoch: LeaderEpoch::NONE.0,
                crc: 0,
                attributes: 0,
                last_offset_delta: -1,
                base_timestamp: -1,
                max_timestamp: -1,
                producer_id: ProducerId::NONE.0,
                producer_epoch: ProducerEpoch::NONE.0,
                base_sequence: NO_SEQUENCE,
                records_count: 0,
            },
            compression: Compression::None,
            level: None,
            append_time: None,
            base_timestamp: None,
            bytes,
            fault: None,
        }
    }

    /// Compresses the records with `codec`.
    #[must_use]
    pub const fn compression(mut self, codec: Compression) -> Self {
        self.compression = codec;
        self
    }

    /// The compression level, in the numbers of the codec; `None`, the default, for Kafka's default
    /// level. See [`Compression::compress`].
    #[must_use]
    pub const fn level(mut self, level: Option<i32>) -> Self {
        self.level = level;
        self
    }

    /// The offset of the first record.
    #[must_use]
    pub const fn base_offset(mut self, offset: Offset) -> Self {
        self.header.base_offset = offset.0;
        self
    }

    /// The epoch of the leader that appends the batch to its log.
    #[must_use]
    pub const fn leader_epoch(mut self, epoch: LeaderEpoch) -> Self {
        self.header.leader_epoch = epoch.0;
        self
    }

    /// Gives all records the append time `now`, in ms since the Unix epoch, in place of their own
    /// timestamps. Leaders do so on topics with `message.timestamp.type=LogAppendTime`.
    #[must_use]
    pub const fn log_append_time(mut self, now: i64) -> Self {
        self.header.attributes |= LOG_APPEND_TIME_BIT;
        self.append_time = Some(now);
        self
    }

    /// Marks the batch as sent by an idempotent producer. `sequence` is the number of the first
    /// record among all that the producer has sent to the partition.
    #[must_use]
    pub const fn producer(mut self, id: ProducerId, epoch: ProducerEpoch, sequence: i32) -> Self {
        self.header.producer_id = id.0;
        self.header.producer_epoch = epoch.0;
        self.header.base_sequence = sequence;
        self
    }

    /// Marks the batch as part of a transaction.
    #[must_use]
    pub const fn transactional(mut self) -> Self {
        self.header.attributes |= TRANSACTIONAL_BIT;
        self
    }

    /// Marks the batch as a control batch, whose records consumers skip; see
    /// [`control`](crate::control).
    #[must_use]
    pub const fn control(mut self) -> Self {
        self.header.attributes |= CONTROL_BIT;
        self
    }

    /// Sets the time from which compaction may remove tombstones and transaction markers, in ms
    /// since the Unix epoch. It is stored in place of the base timestamp.
    ///
    /// Spec: KIP-534.
    #[must_use]
    pub const fn delete_horizon(mut self, horizon_ms: i64) -> Self {
        self.header.attributes |= DELETE_HORIZON_BIT;
        self.base_timestamp = Some(horizon_ms);
        self
    }

    /// Adds a record, at the offset after the record before.
    pub fn append(&mut self, record: &RecordDraft<'_>) -> &mut Self {
        let delta = self.header.last_offset_delta.saturating_add(1);
        self.push(
            delta,
            record.timestamp,
            record.key,
            record.value,
            &Encoded::Draft(record.headers),
        )
    }

    /// Adds a record at `offset`, which must be above that of the record before. After compaction
    /// the offsets of a batch have gaps.
    pub fn append_at(&mut self, offset: Offset, record: &RecordDraft<'_>) -> &mut Self {
        match self.delta(offset) {
            Some(delta) => self.push(
                delta,
                record.timestamp,
                record.key,
                record.value,
                &Encoded::Draft(record.headers),
            ),
            None => self.refuse(BuildError::Offset(offset)),
        }
    }

    /// Adds a record that was read from another batch, at the offset that it had there.
    pub fn append_view(&mut self, record: &RecordView<'_>) -> &mut Self {
        match self.delta(record.offset) {
            Some(delta) => self.push(
                delta,
                record.timestamp,
                record.key,
                record.value,
                &Encoded::View(record.headers),
            ),
            None => self.refuse(BuildError::Offset(record.offset)),
        }
    }

    /// Sets the last offset of the batch, which must not be below that of its last record. A
    /// compacted batch keeps its last offset even if the record there was removed.
    pub fn keep_last_offset(&mut self, offset: Offset) -> &mut Self {
        match i32::try_from(offset.0.wrapping_sub(self.header.base_offset)) {
            Ok(delta) if delta >= self.header.last_offset_delta => {
                self.header.last_offset_delta = delta;
                self
            }
            _ => self.refuse(BuildError::Offset(offset)),
        }
    }

    /// Raises the largest timestamp in the header to at least `timestamp`. A compacted batch keeps
    /// its largest timestamp even if the record with it was removed.
    pub fn keep_max_timestamp(&mut self, timestamp: i64) -> &mut Self {
        self.header.max_timestamp = self.header.max_timestamp.max(timestamp);
        self
    }

    /// Size of the batch so far in bytes, with its header, before compression.
    #[must_use]
    pub const fn size_in_bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Number of records so far.
    #[must_use]
    pub const fn records_count(&self) -> i32 {
        self.header.records_count
    }

    /// The bytes of the batch. A batch without records is valid: compaction leaves such batches
    /// behind.
    ///
    /// # Errors
    /// The first error of adding a record, [`BuildError::TooLarge`] if the batch is too large, or
    /// [`BuildError::Compression`] if the records could not be compressed.
    pub fn build(mut self) -> Result<Vec<u8>, BuildError> {
        if let Some(fault) = self.fault {
            return Err(fault);
        }
        let mut bytes = self.bytes;
        // A batch without records is never marked as compressed.
        if self.compression != Compression::None && self.header.records_count > 0 {
            let plain = bytes.get(HEADER_LEN..).unwrap_or_default();
            let mut compressed = vec![0; HEADER_LEN];
            self.compression
                .compress_into(self.level, plain, &mut compressed)?;
            bytes = compressed;
            self.header.attributes |= self.compression.id();
        }
        self.header.size = i32::try_from(bytes.len().saturating_sub(SIZE_FIELD_END))
            .map_err(|_| BuildError::TooLarge)?;
        self.header.base_timestamp = self.base_timestamp.unwrap_or(-1);
        if let Some(now) = self.append_time {
            self.header.max_timestamp = now;
        }
        write_header(&mut bytes, &self.header.encode());
        Ok(bytes)
    }

    /// The difference between `offset` and the base offset, or `None` if the next record may not
    /// have this offset.
    fn delta(&self, offset: Offset) -> Option<i32> {
        let delta = i32::try_from(offset.0.checked_sub(self.header.base_offset)?).ok()?;
        (delta > self.header.last_offset_delta).then_some(delta)
    }

    fn refuse(&mut self, fault: BuildError) -> &mut Self {
        self.fault.get_or_insert(fault);
        self
    }

    fn push(
        &mut self,
        offset_delta: i32,
        timestamp: i64,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &Encoded<'_>,
    ) -> &mut Self {
        let base_timestamp = *self.base_timestamp.get_or_insert(timestamp);
        let delta = timestamp.wrapping_sub(base_timestamp);
        let length = [
            Some(1),
            Some(varint::len_i64(delta)),
            Some(varint::len_i32(offset_delta)),
            nullable_len(key),
            nullable_len(value),
            headers.encoded_len(),
        ]
        .into_iter()
        .try_fold(0usize, |sum, part| sum.checked_add(part?))
        .and_then(|length| i32::try_from(length).ok());
        let Some(length) = length else {
            return self.refuse(BuildError::TooLarge);
        };
        let out = &mut self.bytes;
        varint::write_i32(out, length);
        out.push(0);
        varint::write_i64(out, delta);
        varint::write_i32(out, offset_delta);
        write_nullable(out, key);
        write_nullable(out, value);
        headers.write(out);
        self.header.last_offset_delta = offset_delta;
        self.header.records_count = self.header.records_count.saturating_add(1);
        self.header.max_timestamp = self.header.max_timestamp.max(timestamp);
        self
    }

    /// The source of the timestamps: the leader if [`log_append_time`](Self::log_append_time) was
    /// called, else the producer.
    #[must_use]
    pub const fn timestamp_type(&self) -> TimestampType {
        self.header.timestamp_type()
    }
}

/// The headers of a record: as a list, or encoded, as they were in the batch that the record is
/// from.
enum Encoded<'a> {
    Draft(&'a [Header<'a>]),
    View(Headers<'a>),
}

impl Encoded<'_> {
    fn encoded_len(&self) -> Option<usize> {
        match self {
            Self::Draft(headers) => headers.iter().try_fold(
                varint::len_i32(i32::try_from(headers.len()).ok()?),
                |sum, header| {
                    sum.checked_add(nullable_len(Some(header.key))?)?
                        .checked_add(nullable_len(header.value)?)
                },
            ),
            Self::View(headers) => {
                let count = i32::try_from(headers.count_left()).ok()?;
                varint::len_i32(count).checked_add(headers.encoded().len())
            }
        }
    }

    fn write(&self, out: &mut Vec<u8>) {
        match self {
            Self::Draft(headers) => {
                varint::write_i32(out, saturated(headers.len()));
                for header in *headers {
                    write_nullable(out, Some(header.key));
                    write_nullable(out, header.value);
                }
            }
            Self::View(headers) => {
                varint::write_i32(out, ottla_types::Saturate::saturate(headers.count_left()));
                out.extend_from_slice(headers.encoded());
            }
        }
    }
}

/// A length as int32. [`nullable_len`] has checked that it fits, before anything is written.
fn saturated(length: usize) -> i32 {
    ottla_types::Saturate::saturate(length)
}

fn nullable_len(bytes: Option<&[u8]>) -> Option<usize> {
    let Some(bytes) = bytes else {
        return Some(1);
    };
    let prefix = varint::len_i32(i32::try_from(bytes.len()).ok()?);
    bytes.len().checked_add(prefix)
}

fn write_nullable(out: &mut Vec<u8>, bytes: Option<&[u8]>) {
    match bytes {
        Some(bytes) => {
            varint::write_i32(out, saturated(bytes.len()));
            out.extend_from_slice(bytes);
        }
        None => varint::write_i32(out, -1),
    }
}

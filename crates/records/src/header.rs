//! The header of a batch of the current format (magic 2), which has 61 bytes:
//!
//! ```text
//!  0 base offset i64 | 8 size i32 | 12 leader epoch i32 | 16 magic i8 | 17 crc u32
//! 21 attributes i16 | 23 last offset delta i32 | 27 base timestamp i64 | 35 max timestamp i64
//! 43 producer id i64 | 51 producer epoch i16 | 53 base sequence i32 | 57 record count i32 | 61 records
//! ```
//! The size is the number of bytes after the size field. The checksum covers everything from the
//! attributes to the end of the batch.

use ottla_types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId};

use crate::{BatchError, Compression, cursor::Cursor};

/// Length of the header of a batch of format version (magic) 2, in bytes.
pub const HEADER_LEN: usize = 61;
/// Position after the size field, in every format. The size of a batch is the value of its size
/// field plus this number.
pub const SIZE_FIELD_END: usize = 12;
/// Position of the byte that holds the format version (magic), in every format.
pub const MAGIC_OFFSET: usize = 16;
/// Position of the first byte that the checksum covers.
pub(crate) const CRC_COVERS_FROM: usize = 21;

/// The source of the timestamps of the records in a batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TimestampType {
    /// The producer. Each record has its own timestamp.
    #[default]
    CreateTime,
    /// The leader, when it appended the batch. All records have the same timestamp.
    LogAppendTime,
}

/// The header of a batch of format version (magic) 2.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchHeader {
    pub(crate) base_offset: i64,
    pub(crate) size: i32,
    pub(crate) leader_epoch: i32,
    pub(crate) crc: u32,
    pub(crate) attributes: i16,
    pub(crate) last_offset_delta: i32,
    pub(crate) base_timestamp: i64,
    pub(crate) max_timestamp: i64,
    pub(crate) producer_id: i64,
    pub(crate) producer_epoch: i16,
    pub(crate) base_sequence: i32,
    pub(crate) records_count: i32,
}

pub(crate) const LOG_APPEND_TIME_BIT: i16 = 0x08;
pub(crate) const TRANSACTIONAL_BIT: i16 = 0x10;
pub(crate) const CONTROL_BIT: i16 = 0x20;
pub(crate) const DELETE_HORIZON_BIT: i16 = 0x40;

impl BatchHeader {
    /// Decodes the header at the beginning of `bytes`. The records need not be there.
    ///
    /// # Errors
    /// - [`BatchError::Magic`] if the batch has another format version.
    /// - [`BatchError::Truncated`] if there are fewer than [`HEADER_LEN`] bytes.
    /// - [`BatchError::Size`] if the size field is smaller than the header.
    #[inline]
    pub fn parse(bytes: &[u8]) -> Result<Self, BatchError> {
        let header = Self::decode(bytes).ok_or(BatchError::Truncated {
            needed: HEADER_LEN,
            available: bytes.len(),
        });
        // The format version is checked first, because a message of an older format can be shorter
        // than this header.
        match bytes.get(MAGIC_OFFSET) {
            Some(&2) | None => {}
            Some(&magic) => return Err(BatchError::Magic(magic.cast_signed())),
        }
        let header = header?;
        if header.size < MIN_SIZE {
            return Err(BatchError::Size { size: header.size });
        }
        Ok(header)
    }

    #[inline]
    fn decode(bytes: &[u8]) -> Option<Self> {
        let mut cursor = Cursor::new(bytes.get(..HEADER_LEN)?);
        let base_offset = cursor.i64()?;
        let size = cursor.i32()?;
        let leader_epoch = cursor.i32()?;
        cursor.i8()?;
        Some(Self {
            base_offset,
            size,
            leader_epoch,
            crc: cursor.u32()?,
            attributes: cursor.i16()?,
            last_offset_delta: cursor.i32()?,
            base_timestamp: cursor.i64()?,
            max_timestamp: cursor.i64()?,
            producer_id: cursor.i64()?,
            producer_epoch: cursor.i16()?,
            base_sequence: cursor.i32()?,
            records_count: cursor.i32()?,
        })
    }

    /// The encoded header.
    #[must_use]
    pub fn encode(&self) -> [u8; HEADER_LEN] {
        let mut bytes = [0; HEADER_LEN];
        let mut rest: &mut [u8] = &mut bytes;
        put(&mut rest, self.base_offset.to_be_bytes());
        put(&mut rest, self.size.to_be_bytes());
        put(&mut rest, self.leader_epoch.to_be_bytes());
        put(&mut rest, [2]);
        put(&mut rest, self.crc.to_be_bytes());
        put(&mut rest, self.attributes.to_be_bytes());
        put(&mut rest, self.last_offset_delta.to_be_bytes());
        put(&mut rest, self.base_timestamp.to_be_bytes());
        put(&mut rest, self.max_timestamp.to_be_bytes());
        put(&mut rest, self.producer_id.to_be_bytes());
        put(&mut rest, self.producer_epoch.to_be_bytes());
        put(&mut rest, self.base_sequence.to_be_bytes());
        put(&mut rest, self.records_count.to_be_bytes());
        bytes
    }

    /// Offset of the first record that the producer sent. Compaction may have removed the record.
    #[must_use]
    pub const fn base_offset(&self) -> Offset {
        Offset(self.base_offset)
    }

    /// Offset of the last record that the producer sent. Compaction may have removed the record.
    #[must_use]
    #[inline]
    pub fn last_offset(&self) -> Offset {
        Offset(
            self.base_offset
                .wrapping_add(i64::from(self.last_offset_delta)),
        )
    }

    /// The offset after the last one of the batch.
    #[must_use]
    #[inline]
    pub fn next_offset(&self) -> Offset {
        self.last_offset().next()
    }

    /// The last offset minus the base offset.
    #[must_use]
    pub const fn last_offset_delta(&self) -> i32 {
        self.last_offset_delta
    }

    /// Size of the whole batch in bytes, with its header.
    #[must_use]
    #[inline]
    pub fn size_in_bytes(&self) -> usize {
        whole_size(self.size)
    }

    /// Epoch of the leader that appended the batch to its log.
    #[must_use]
    pub const fn partition_leader_epoch(&self) -> LeaderEpoch {
        LeaderEpoch(self.leader_epoch)
    }

    /// The stored checksum, a CRC-32C.
    #[must_use]
    pub const fn crc(&self) -> u32 {
        self.crc
    }

    /// The attributes, as the bit field in which they are stored.
    #[must_use]
    pub const fn attributes(&self) -> i16 {
        self.attributes
    }

    /// The codec with which the records are compressed.
    ///
    /// # Errors
    /// [`BatchError::Codec`] if the codec's number is unknown.
    #[inline]
    pub fn compression(&self) -> Result<Compression, BatchError> {
        Compression::from_attributes(self.attributes)
    }

    /// The source of the timestamps of the records.
    #[must_use]
    pub const fn timestamp_type(&self) -> TimestampType {
        if self.attributes & LOG_APPEND_TIME_BIT == 0 {
            TimestampType::CreateTime
        } else {
            TimestampType::LogAppendTime
        }
    }

    /// Whether the batch belongs to a transaction.
    #[must_use]
    pub const fn is_transactional(&self) -> bool {
        self.attributes & TRANSACTIONAL_BIT != 0
    }

    /// Whether this is a control batch, whose records consumers skip; see
    /// [`control`](crate::control).
    #[must_use]
    pub const fn is_control(&self) -> bool {
        self.attributes & CONTROL_BIT != 0
    }

    /// Whether the header holds a delete horizon in place of the base timestamp; see
    /// [`delete_horizon_ms`](Self::delete_horizon_ms).
    #[must_use]
    pub const fn has_delete_horizon(&self) -> bool {
        self.attributes & DELETE_HORIZON_BIT != 0
    }

    /// The time from which compaction may remove the tombstones and markers of the batch, in ms
    /// since the Unix epoch; `None` if it has not been set yet.
    ///
    /// Spec: KIP-534.
    #[must_use]
    pub fn delete_horizon_ms(&self) -> Option<i64> {
        self.has_delete_horizon().then_some(self.base_timestamp)
    }

    /// The timestamp, in ms since the Unix epoch, to which those of the records are relative.
    #[must_use]
    pub const fn base_timestamp(&self) -> i64 {
        self.base_timestamp
    }

    /// Largest timestamp of the records, or the append time if the leader set it, in ms since the
    /// Unix epoch; -1 if the records have no timestamps.
    #[must_use]
    pub const fn max_timestamp(&self) -> i64 {
        self.max_timestamp
    }

    /// Id of the producer; `NONE` if the producer is not idempotent.
    #[must_use]
    pub const fn producer_id(&self) -> ProducerId {
        ProducerId(self.producer_id)
    }

    /// Whether the batch was sent by an idempotent producer.
    #[must_use]
    pub const fn has_producer_id(&self) -> bool {
        self.producer_id > ProducerId::NONE.0
    }

    /// Epoch of the producer id; `NONE` if the producer is not idempotent.
    #[must_use]
    pub const fn producer_epoch(&self) -> ProducerEpoch {
        ProducerEpoch(self.producer_epoch)
    }

    /// Sequence number of the first record; -1 if the producer is not idempotent.
    #[must_use]
    pub const fn base_sequence(&self) -> i32 {
        self.base_sequence
    }

    /// Sequence number of the last record; -1 if the producer is not idempotent. After 2^31 - 1
    /// sequence numbers start again at 0.
    #[must_use]
    pub fn last_sequence(&self) -> i32 {
        if self.base_sequence == NO_SEQUENCE {
            return NO_SEQUENCE;
        }
        let left = i32::MAX.wrapping_sub(self.base_sequence);
        if left < self.last_offset_delta {
            self.last_offset_delta.wrapping_sub(left).wrapping_sub(1)
        } else {
            self.base_sequence.wrapping_add(self.last_offset_delta)
        }
    }

    /// Number of records, according to the header.
    #[must_use]
    pub const fn records_count(&self) -> i32 {
        self.records_count
    }

    /// The timestamp of all records, if the leader set it.
    #[inline]
    pub(crate) fn append_time(&self) -> Option<i64> {
        (self.timestamp_type() == TimestampType::LogAppendTime).then_some(self.max_timestamp)
    }
}

/// The sequence number that stands for "none".
pub(crate) const NO_SEQUENCE: i32 = -1;
/// Value of the size field in a batch without records, the smallest possible one.
const MIN_SIZE: i32 = 49;

/// Size in bytes of a batch whose size field holds `size`; 0 if `size` is negative.
#[inline]
pub(crate) fn whole_size(size: i32) -> usize {
    usize::try_from(size)
        .ok()
        .and_then(|size| size.checked_add(SIZE_FIELD_END))
        .unwrap_or_default()
}

/// Writes `field` at the beginning of `rest`, and makes `rest` the part after it. Does nothing if
/// the field does not fit, which the fixed layout rules out.
fn put<const N: usize>(rest: &mut &mut [u8], field: [u8; N]) {
    if let Some((front, back)) = std::mem::take(rest).split_first_chunk_mut::<N>() {
        *front = field;
        *rest = back;
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Content of a `.snapshot` file: the producers of a partition at an offset.
#[derive(Clone, Debug, PartialEq)]
pub struct ProducerSnapshot {
    /// CRC-32C of the bytes that follow this field.
    ///
    /// Version 1.
    pub crc: u32,
    /// The state of each producer.
    ///
    /// Version 1.
    pub producer_entries: Vec<ProducerEntry>,
}

impl Default for ProducerSnapshot {
    fn default() -> Self {
        Self {
            crc: 0,
            producer_entries: Vec::new(),
        }
    }
}

impl ProducerSnapshot {
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 1;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 32767;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    pub fn decode(r: &mut Reader<'_>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            crc: r.u32()?,
            producer_entries: r.array(form, version, ProducerEntry::decode)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.u32(self.crc);
        w.array(form, &self.producer_entries, version, ProducerEntry::encode)?;
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ProducerSnapshot {
        ProducerSnapshot {
            crc: self.crc,
            producer_entries: self.producer_entries,
        }
    }
}

/// A struct within [`ProducerSnapshot`].
#[derive(Clone, Debug, PartialEq)]
pub struct ProducerEntry {
    /// Id of the producer, from `InitProducerId`.
    ///
    /// Version 1.
    pub producer_id: i64,
    /// Epoch of the producer.
    ///
    /// Version 1.
    pub epoch: i16,
    /// Sequence number of the producer's last record, or -1 if there is none.
    ///
    /// Version 1.
    pub last_sequence: i32,
    /// Offset of the producer's last record.
    ///
    /// Version 1.
    pub last_offset: i64,
    /// Difference between the last and the first offset of the producer's last batch.
    ///
    /// Version 1.
    pub offset_delta: i32,
    /// Timestamp of the producer's last write, in ms since 1970.
    ///
    /// Version 1.
    pub timestamp: i64,
    /// Epoch of the transaction coordinator; partition leaders refuse markers with an older one.
    ///
    /// Version 1.
    pub coordinator_epoch: i32,
    /// First offset of the producer's open transaction, or -1 if there is none.
    ///
    /// Version 1.
    pub current_txn_first_offset: i64,
}

impl Default for ProducerEntry {
    fn default() -> Self {
        Self {
            producer_id: 0,
            epoch: 0,
            last_sequence: 0,
            last_offset: 0,
            offset_delta: 0,
            timestamp: 0,
            coordinator_epoch: 0,
            current_txn_first_offset: 0,
        }
    }
}

impl ProducerEntry {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'_>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            producer_id: r.i64()?,
            epoch: r.i16()?,
            last_sequence: r.i32()?,
            last_offset: r.i64()?,
            offset_delta: r.i32()?,
            timestamp: r.i64()?,
            coordinator_epoch: r.i32()?,
            current_txn_first_offset: r.i64()?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.i64(self.producer_id);
        w.i16(self.epoch);
        w.i32(self.last_sequence);
        w.i64(self.last_offset);
        w.i32(self.offset_delta);
        w.i64(self.timestamp);
        w.i32(self.coordinator_epoch);
        w.i64(self.current_txn_first_offset);
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ProducerEntry {
        ProducerEntry {
            producer_id: self.producer_id,
            epoch: self.epoch,
            last_sequence: self.last_sequence,
            last_offset: self.last_offset,
            offset_delta: self.offset_delta,
            timestamp: self.timestamp,
            coordinator_epoch: self.coordinator_epoch,
            current_txn_first_offset: self.current_txn_first_offset,
        }
    }
}

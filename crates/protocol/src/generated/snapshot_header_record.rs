// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// First control record of a snapshot.
#[derive(Clone, Debug, PartialEq)]
pub struct SnapshotHeaderRecord<'a> {
    /// Version in which this record is encoded.
    ///
    /// Version 0.
    pub version: i16,
    /// Append time of the last record that the snapshot covers, in ms since 1970.
    ///
    /// Version 0.
    pub last_contained_log_timestamp: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for SnapshotHeaderRecord<'_> {
    fn default() -> Self {
        Self {
            version: 0,
            last_contained_log_timestamp: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> SnapshotHeaderRecord<'a> {
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            version: r.i16()?,
            last_contained_log_timestamp: r.i64()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.i16(self.version);
        w.i64(self.last_contained_log_timestamp);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> SnapshotHeaderRecord<'static> {
        SnapshotHeaderRecord {
            version: self.version,
            last_contained_log_timestamp: self.last_contained_log_timestamp,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

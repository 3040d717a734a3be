// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Value of a coordinator's record: the epoch of a share group.
#[derive(Clone, Debug, PartialEq)]
pub struct ShareGroupMetadataValue<'a> {
    /// Epoch of the group; increases with every change that calls for a new assignment.
    ///
    /// Version 0.
    pub epoch: i32,
    /// Hash of the subscribed topics' metadata, from which the coordinator sees that they have changed.
    ///
    /// Version 0.
    pub metadata_hash: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ShareGroupMetadataValue<'_> {
    fn default() -> Self {
        Self {
            epoch: 0,
            metadata_hash: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ShareGroupMetadataValue<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 11;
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
            epoch: r.i32()?,
            metadata_hash: r.i64()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.i32(self.epoch);
        w.i64(self.metadata_hash);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ShareGroupMetadataValue<'static> {
        ShareGroupMetadataValue {
            epoch: self.epoch,
            metadata_hash: self.metadata_hash,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

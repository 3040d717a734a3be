// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Value of a coordinator's record: the epoch of a streams group's target assignment.
#[derive(Clone, Debug, PartialEq)]
pub struct StreamsGroupTargetAssignmentMetadataValue<'a> {
    /// The group epoch for which the target assignment was computed.
    ///
    /// Version 0.
    pub assignment_epoch: i32,
    /// When the target assignment was computed, in ms since 1970; 0 if unknown.
    ///
    /// Version 0, tagged.
    pub assignment_timestamp: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for StreamsGroupTargetAssignmentMetadataValue<'_> {
    fn default() -> Self {
        Self {
            assignment_epoch: 0,
            assignment_timestamp: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> StreamsGroupTargetAssignmentMetadataValue<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 20;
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
        let mut value = Self {
            assignment_epoch: r.i32()?,
            assignment_timestamp: 0,
            unknown_tags: UnknownTags::default(),
        };
        if has_tags(r, form) {
            let mut section = TagSection::begin(r)?;
            while let Some(tag) = section.next(r)? {
                match tag {
                    0 => value.assignment_timestamp = r.i64()?,
                    tag => section.unknown(r, tag)?,
                }
            }
            value.unknown_tags = section.finish();
        }
        Ok(value)
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.i32(self.assignment_epoch);
        
        if form == Form::Compact {
            let has_0 = self.assignment_timestamp != 0;
            tag_count(w, self.unknown_tags.count() + usize::from(has_0))?;
            if has_0 {
                w.uvarint(0);
                let mark = w.begin_sized();
                w.i64(self.assignment_timestamp);
                w.end_sized(mark);
            }
            self.unknown_tags.encode_between(w, 1, u32::MAX);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> StreamsGroupTargetAssignmentMetadataValue<'static> {
        StreamsGroupTargetAssignmentMetadataValue {
            assignment_epoch: self.assignment_epoch,
            assignment_timestamp: self.assignment_timestamp,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

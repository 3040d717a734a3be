// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Value of a coordinator's record: a committed offset, in the oldest form.
#[derive(Clone, Debug, PartialEq)]
pub struct LegacyOffsetCommitValue<'a> {
    /// Offset of the next record that the group is to read.
    ///
    /// Version 0.
    pub offset: i64,
    /// Text of the application's own that was committed with the offset.
    ///
    /// Version 0.
    pub metadata: Cow<'a, str>,
    /// When the offset was committed, in ms since 1970.
    ///
    /// Version 0.
    pub commit_timestamp: i64,
}

impl Default for LegacyOffsetCommitValue<'_> {
    fn default() -> Self {
        Self {
            offset: 0,
            metadata: Cow::Borrowed(""),
            commit_timestamp: 0,
        }
    }
}

impl<'a> LegacyOffsetCommitValue<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 0;
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 32767;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            offset: r.i64()?,
            metadata: r.string_as(form)?,
            commit_timestamp: r.i64()?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.i64(self.offset);
        w.string_as(form, &self.metadata)?;
        w.i64(self.commit_timestamp);
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> LegacyOffsetCommitValue<'static> {
        LegacyOffsetCommitValue {
            offset: self.offset,
            metadata: Cow::Owned(self.metadata.into_owned()),
            commit_timestamp: self.commit_timestamp,
        }
    }
}

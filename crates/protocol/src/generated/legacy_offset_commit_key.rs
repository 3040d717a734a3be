// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Key of a coordinator's record: a committed offset, in the oldest form.
#[derive(Clone, Debug, PartialEq)]
pub struct LegacyOffsetCommitKey<'a> {
    /// Id of the group.
    ///
    /// Version 0.
    pub group: Cow<'a, str>,
    /// Name of the topic.
    ///
    /// Version 0.
    pub topic: Cow<'a, str>,
    /// Index of the partition in its topic, from 0.
    ///
    /// Version 0.
    pub partition: i32,
}

impl Default for LegacyOffsetCommitKey<'_> {
    fn default() -> Self {
        Self {
            group: Cow::Borrowed(""),
            topic: Cow::Borrowed(""),
            partition: 0,
        }
    }
}

impl<'a> LegacyOffsetCommitKey<'a> {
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
            group: r.string_as(form)?,
            topic: r.string_as(form)?,
            partition: r.i32()?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.string_as(form, &self.group)?;
        w.string_as(form, &self.topic)?;
        w.i32(self.partition);
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> LegacyOffsetCommitKey<'static> {
        LegacyOffsetCommitKey {
            group: Cow::Owned(self.group.into_owned()),
            topic: Cow::Owned(self.topic.into_owned()),
            partition: self.partition,
        }
    }
}

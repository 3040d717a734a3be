// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Key of a coordinator's record: the epoch of a share group's target assignment.
#[derive(Clone, Debug, PartialEq)]
pub struct ShareGroupTargetAssignmentMetadataKey<'a> {
    /// Id of the group.
    ///
    /// Version 0.
    pub group_id: Cow<'a, str>,
}

impl Default for ShareGroupTargetAssignmentMetadataKey<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
        }
    }
}

impl<'a> ShareGroupTargetAssignmentMetadataKey<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 12;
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
            group_id: r.string_as(form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.string_as(form, &self.group_id)?;
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ShareGroupTargetAssignmentMetadataKey<'static> {
        ShareGroupTargetAssignmentMetadataKey {
            group_id: Cow::Owned(self.group_id.into_owned()),
        }
    }
}

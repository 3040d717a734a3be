// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Removes the registration of a controller.
#[derive(Clone, Debug, PartialEq)]
pub struct UnregisterControllerRecord<'a> {
    /// Node id of the controller.
    ///
    /// Version 0.
    pub controller_id: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for UnregisterControllerRecord<'_> {
    fn default() -> Self {
        Self {
            controller_id: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> UnregisterControllerRecord<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 29;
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
            controller_id: r.i32()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.i32(self.controller_id);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> UnregisterControllerRecord<'static> {
        UnregisterControllerRecord {
            controller_id: self.controller_id,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

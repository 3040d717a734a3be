// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Key of a control record: which kind it is.
#[derive(Clone, Debug, PartialEq)]
pub struct ControlRecordTypeSchema {
    /// Kind of the record: 0 abort, 1 commit, 2 leader change, 3 snapshot header, 4 snapshot footer, 5 `kraft.version`, 6 voters.
    ///
    /// Version 0.
    pub type_: i16,
}

impl Default for ControlRecordTypeSchema {
    fn default() -> Self {
        Self {
            type_: 0,
        }
    }
}

impl ControlRecordTypeSchema {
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
    pub fn decode(r: &mut Reader<'_>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            type_: r.i16()?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.i16(self.type_);
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ControlRecordTypeSchema {
        ControlRecordTypeSchema {
            type_: self.type_,
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// The `kraft.version` of the quorum, in a control batch of the metadata log.
#[derive(Clone, Debug, PartialEq)]
pub struct KRaftVersionRecord<'a> {
    /// Version in which this record is encoded.
    ///
    /// Version 0.
    pub version: i16,
    /// Level of `kraft.version`: 0 for a fixed set of voters, 1 for one that can change.
    ///
    /// Version 0.
    pub k_raft_version: i16,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for KRaftVersionRecord<'_> {
    fn default() -> Self {
        Self {
            version: 0,
            k_raft_version: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> KRaftVersionRecord<'a> {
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
            k_raft_version: r.i16()?,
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
        w.i16(self.k_raft_version);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> KRaftVersionRecord<'static> {
        KRaftVersionRecord {
            version: self.version,
            k_raft_version: self.k_raft_version,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// First control record of an epoch in the metadata log: who leads, and who voted for it.
#[derive(Clone, Debug, PartialEq)]
pub struct LeaderChangeMessage<'a> {
    /// Version in which this record is encoded.
    ///
    /// Versions 0 to 1.
    pub version: i16,
    /// Node id of the epoch's leader.
    ///
    /// Versions 0 to 1.
    pub leader_id: i32,
    /// All voters of the quorum.
    ///
    /// Versions 0 to 1.
    pub voters: Vec<Voter<'a>>,
    /// The voters that voted for the leader.
    ///
    /// Versions 0 to 1.
    pub granting_voters: Vec<Voter<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for LeaderChangeMessage<'_> {
    fn default() -> Self {
        Self {
            version: 0,
            leader_id: 0,
            voters: Vec::new(),
            granting_voters: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> LeaderChangeMessage<'a> {
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 1;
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
            leader_id: r.i32()?,
            voters: r.array(form, version, Voter::decode)?,
            granting_voters: r.array(form, version, Voter::decode)?,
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
        w.i32(self.leader_id);
        w.array(form, &self.voters, version, Voter::encode)?;
        w.array(form, &self.granting_voters, version, Voter::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> LeaderChangeMessage<'static> {
        LeaderChangeMessage {
            version: self.version,
            leader_id: self.leader_id,
            voters: self.voters.into_iter().map(Voter::into_owned).collect(),
            granting_voters: self.granting_voters.into_iter().map(Voter::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`LeaderChangeMessage`].
#[derive(Clone, Debug, PartialEq)]
pub struct Voter<'a> {
    /// Node id of the voter.
    ///
    /// Versions 0 to 1.
    pub voter_id: i32,
    /// Id of the voter's metadata directory; a voter that lost its disk has a new one.
    ///
    /// Version 1. Other versions refuse any value but the default.
    pub voter_directory_id: Uuid,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Voter<'_> {
    fn default() -> Self {
        Self {
            voter_id: 0,
            voter_directory_id: Uuid::ZERO,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Voter<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            voter_id: r.i32()?,
            voter_directory_id: if version >= 1 { r.uuid()? } else { Uuid::ZERO },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.i32(self.voter_id);
        if version >= 1 { w.uuid(self.voter_directory_id); } else if self.voter_directory_id != Uuid::ZERO {
            return Err(not_in_version("voterDirectoryId", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Voter<'static> {
        Voter {
            voter_id: self.voter_id,
            voter_directory_id: self.voter_directory_id,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

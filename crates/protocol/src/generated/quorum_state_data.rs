// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Content of the file `quorum-state`: what a voter must not forget.
#[derive(Clone, Debug, PartialEq)]
pub struct QuorumStateData<'a> {
    /// Not used; Apache Kafka leaves it empty.
    ///
    /// Version 0. Other versions refuse any value but the default.
    pub cluster_id: Cow<'a, str>,
    /// Node id of the leader, or -1 if none is known.
    ///
    /// Versions 0 to 1. Default: `-1`.
    pub leader_id: i32,
    /// Newest epoch of the quorum that the node knows.
    ///
    /// Versions 0 to 1. Default: `-1`.
    pub leader_epoch: i32,
    /// Node id of the candidate that this node voted for in the epoch, or -1.
    ///
    /// Versions 0 to 1. Default: `-1`.
    pub voted_id: i32,
    /// Id of the metadata directory of the candidate that this node voted for, or zero.
    ///
    /// Version 1. Other versions refuse any value but the default.
    pub voted_directory_id: Uuid,
    /// Not used; Apache Kafka writes 0.
    ///
    /// Version 0. Other versions refuse any value but the default.
    pub applied_offset: i64,
    /// The voters of the quorum.
    ///
    /// Version 0, nullable. Other versions refuse any value but the default. Default: empty, not `None`.
    pub current_voters: Option<Vec<Voter<'a>>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for QuorumStateData<'_> {
    fn default() -> Self {
        Self {
            cluster_id: Cow::Borrowed(""),
            leader_id: -1,
            leader_epoch: -1,
            voted_id: -1,
            voted_directory_id: Uuid::ZERO,
            applied_offset: 0,
            current_voters: Some(Vec::new()),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> QuorumStateData<'a> {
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
            cluster_id: if version <= 0 { r.string_as(form)? } else { Cow::Borrowed("") },
            leader_id: r.i32()?,
            leader_epoch: r.i32()?,
            voted_id: r.i32()?,
            voted_directory_id: if version >= 1 { r.uuid()? } else { Uuid::ZERO },
            applied_offset: if version <= 0 { r.i64()? } else { 0 },
            current_voters: if version <= 0 { r.nullable_array(form, version, Voter::decode)? } else { Some(Vec::new()) },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        if version <= 0 { w.string_as(form, &self.cluster_id)?; } else if !self.cluster_id.is_empty() {
            return Err(not_in_version("clusterId", version));
        }
        w.i32(self.leader_id);
        w.i32(self.leader_epoch);
        w.i32(self.voted_id);
        if version >= 1 { w.uuid(self.voted_directory_id); } else if self.voted_directory_id != Uuid::ZERO {
            return Err(not_in_version("votedDirectoryId", version));
        }
        if version <= 0 { w.i64(self.applied_offset); } else if self.applied_offset != 0 {
            return Err(not_in_version("appliedOffset", version));
        }
        if version <= 0 { match &self.current_voters { Some(value) => { w.array(form, value, version, Voter::encode)?; } None => { w.null_array_as(form); } } } else if self.current_voters.as_ref().is_none_or(|value| !value.is_empty()) {
            return Err(not_in_version("currentVoters", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> QuorumStateData<'static> {
        QuorumStateData {
            cluster_id: Cow::Owned(self.cluster_id.into_owned()),
            leader_id: self.leader_id,
            leader_epoch: self.leader_epoch,
            voted_id: self.voted_id,
            voted_directory_id: self.voted_directory_id,
            applied_offset: self.applied_offset,
            current_voters: self.current_voters.map(|value| value.into_iter().map(Voter::into_owned).collect()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`QuorumStateData`].
#[derive(Clone, Debug, PartialEq)]
pub struct Voter<'a> {
    /// Node id of the voter.
    ///
    /// Version 0.
    pub voter_id: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Voter<'_> {
    fn default() -> Self {
        Self {
            voter_id: 0,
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
            voter_id: if version <= 0 { r.i32()? } else { 0 },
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
        if version <= 0 { w.i32(self.voter_id); } else if self.voter_id != 0 {
            return Err(not_in_version("voterId", version));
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
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

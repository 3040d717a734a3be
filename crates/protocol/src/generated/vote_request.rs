// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks a voter of the quorum for its vote or pre-vote.
#[derive(Clone, Debug, PartialEq)]
pub struct VoteRequest<'a> {
    /// Id of the sender's cluster, which the receiver compares with its own; null skips the check.
    ///
    /// Versions 0 to 2, nullable. Default: `None`.
    pub cluster_id: Option<Cow<'a, str>>,
    /// Node id of the voter that the request is meant for, or -1 if unknown.
    ///
    /// Versions 1 to 2. Other versions leave it out. Default: `-1`.
    pub voter_id: i32,
    /// The quorum's log, which is partition 0 of `__cluster_metadata`.
    ///
    /// Versions 0 to 2.
    pub topics: Vec<TopicData<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for VoteRequest<'_> {
    fn default() -> Self {
        Self {
            cluster_id: None,
            voter_id: -1,
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> VoteRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(52);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 2;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_decode_version(r, "VoteRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            cluster_id: r.nullable_string_as(form)?,
            voter_id: if version >= 1 { r.i32()? } else { -1 },
            topics: r.array(form, version, TopicData::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_encode_version("VoteRequest", version));
        }
        let form = Form::of(version >= 0);
        match &self.cluster_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        if version >= 1 { w.i32(self.voter_id); }
        w.array(form, &self.topics, version, TopicData::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> VoteRequest<'static> {
        VoteRequest {
            cluster_id: self.cluster_id.map(|value| Cow::Owned(value.into_owned())),
            voter_id: self.voter_id,
            topics: self.topics.into_iter().map(TopicData::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for VoteRequest<'_> {
    const API_KEY: ApiKey = VoteRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        VoteRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.topic_name, &mut keep));
    }
}

/// A struct within [`VoteRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicData<'a> {
    /// Name of the topic.
    ///
    /// Versions 0 to 2.
    pub topic_name: Cow<'a, str>,
    /// The partitions of the topic that the request is about.
    ///
    /// Versions 0 to 2.
    pub partitions: Vec<PartitionData<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicData<'_> {
    fn default() -> Self {
        Self {
            topic_name: Cow::Borrowed(""),
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopicData<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            topic_name: r.string_as(form)?,
            partitions: r.array(form, version, PartitionData::decode)?,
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
        w.string_as(form, &self.topic_name)?;
        w.array(form, &self.partitions, version, PartitionData::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicData<'static> {
        TopicData {
            topic_name: Cow::Owned(self.topic_name.into_owned()),
            partitions: self.partitions.into_iter().map(PartitionData::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`VoteRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionData<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 0 to 2.
    pub partition_index: i32,
    /// Epoch in which the candidate wants to lead; in a pre-vote, its current epoch.
    ///
    /// Versions 0 to 2.
    pub replica_epoch: i32,
    /// Node id of the candidate.
    ///
    /// Versions 0 to 2.
    pub replica_id: i32,
    /// Id of the replica's log directory; a replica that lost its disk has a new one.
    ///
    /// Versions 1 to 2. Other versions leave it out.
    pub replica_directory_id: Uuid,
    /// Id of the voter's metadata directory; a voter that lost its disk has a new one.
    ///
    /// Versions 1 to 2. Other versions leave it out.
    pub voter_directory_id: Uuid,
    /// Leader epoch of the last record in the candidate's log.
    ///
    /// Versions 0 to 2.
    pub last_offset_epoch: i32,
    /// End offset of the candidate's log.
    ///
    /// Versions 0 to 2.
    pub last_offset: i64,
    /// Only asks whether a vote would be granted; no node changes its epoch.
    ///
    /// Version 2. Other versions refuse any value but the default.
    pub pre_vote: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for PartitionData<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            replica_epoch: 0,
            replica_id: 0,
            replica_directory_id: Uuid::ZERO,
            voter_directory_id: Uuid::ZERO,
            last_offset_epoch: 0,
            last_offset: 0,
            pre_vote: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> PartitionData<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            partition_index: r.i32()?,
            replica_epoch: r.i32()?,
            replica_id: r.i32()?,
            replica_directory_id: if version >= 1 { r.uuid()? } else { Uuid::ZERO },
            voter_directory_id: if version >= 1 { r.uuid()? } else { Uuid::ZERO },
            last_offset_epoch: r.i32()?,
            last_offset: r.i64()?,
            pre_vote: if version >= 2 { r.bool()? } else { false },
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
        w.i32(self.partition_index);
        w.i32(self.replica_epoch);
        w.i32(self.replica_id);
        if version >= 1 { w.uuid(self.replica_directory_id); }
        if version >= 1 { w.uuid(self.voter_directory_id); }
        w.i32(self.last_offset_epoch);
        w.i64(self.last_offset);
        if version >= 2 { w.bool(self.pre_vote); } else if self.pre_vote {
            return Err(not_in_version("preVote", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> PartitionData<'static> {
        PartitionData {
            partition_index: self.partition_index,
            replica_epoch: self.replica_epoch,
            replica_id: self.replica_id,
            replica_directory_id: self.replica_directory_id,
            voter_directory_id: self.voter_directory_id,
            last_offset_epoch: self.last_offset_epoch,
            last_offset: self.last_offset,
            pre_vote: self.pre_vote,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

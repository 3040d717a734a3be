// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Tells a voter that the leader resigns, and who should follow it.
#[derive(Clone, Debug, PartialEq)]
pub struct EndQuorumEpochRequest<'a> {
    /// Id of the sender's cluster, which the receiver compares with its own; null skips the check.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub cluster_id: Option<Cow<'a, str>>,
    /// The quorum's log, which is partition 0 of `__cluster_metadata`.
    ///
    /// Versions 0 to 1.
    pub topics: Vec<TopicData<'a>>,
    /// The leader's listeners.
    ///
    /// Version 1. Other versions leave it out.
    pub leader_endpoints: Vec<LeaderEndpoint<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for EndQuorumEpochRequest<'_> {
    fn default() -> Self {
        Self {
            cluster_id: None,
            topics: Vec::new(),
            leader_endpoints: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> EndQuorumEpochRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(54);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 1;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 1;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_decode_version(r, "EndQuorumEpochRequest", version));
        }
        let form = Form::of(version >= 1);
        Ok(Self {
            cluster_id: r.nullable_string_as(form)?,
            topics: r.array(form, version, TopicData::decode)?,
            leader_endpoints: if version >= 1 { r.array(form, version, LeaderEndpoint::decode)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_encode_version("EndQuorumEpochRequest", version));
        }
        let form = Form::of(version >= 1);
        match &self.cluster_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.array(form, &self.topics, version, TopicData::encode)?;
        if version >= 1 { w.array(form, &self.leader_endpoints, version, LeaderEndpoint::encode)?; }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> EndQuorumEpochRequest<'static> {
        EndQuorumEpochRequest {
            cluster_id: self.cluster_id.map(|value| Cow::Owned(value.into_owned())),
            topics: self.topics.into_iter().map(TopicData::into_owned).collect(),
            leader_endpoints: self.leader_endpoints.into_iter().map(LeaderEndpoint::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for EndQuorumEpochRequest<'_> {
    const API_KEY: ApiKey = EndQuorumEpochRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        EndQuorumEpochRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.topic_name, &mut keep));
    }
}

/// A struct within [`EndQuorumEpochRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicData<'a> {
    /// Name of the topic.
    ///
    /// Versions 0 to 1.
    pub topic_name: Cow<'a, str>,
    /// The partitions of the topic that the request is about.
    ///
    /// Versions 0 to 1.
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
        let form = Form::of(version >= 1);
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
        let form = Form::of(version >= 1);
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

/// A struct within [`EndQuorumEpochRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionData<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 0 to 1.
    pub partition_index: i32,
    /// Node id of the epoch's leader.
    ///
    /// Versions 0 to 1.
    pub leader_id: i32,
    /// The epoch that ends.
    ///
    /// Versions 0 to 1.
    pub leader_epoch: i32,
    /// Voters in the order in which they should become leader, the most caught up first.
    ///
    /// Version 0. Other versions need `preferred_candidates`, and refuse this field without it.
    pub preferred_successors: Vec<i32>,
    /// Voters in the order in which they should become leader, the most caught up first.
    ///
    /// Version 1. Other versions need `preferred_successors`, and refuse this field without it.
    pub preferred_candidates: Vec<ReplicaInfo<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for PartitionData<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            leader_id: 0,
            leader_epoch: 0,
            preferred_successors: Vec::new(),
            preferred_candidates: Vec::new(),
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
        let form = Form::of(version >= 1);
        Ok(Self {
            partition_index: r.i32()?,
            leader_id: r.i32()?,
            leader_epoch: r.i32()?,
            preferred_successors: if version <= 0 { r.array_of(form, Reader::i32)? } else { Vec::new() },
            preferred_candidates: if version >= 1 { r.array(form, version, ReplicaInfo::decode)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 1);
        w.i32(self.partition_index);
        w.i32(self.leader_id);
        w.i32(self.leader_epoch);
        if version <= 0 { w.array_of(form, &self.preferred_successors, Writer::i32)?; } else if !self.preferred_successors.is_empty() && self.preferred_candidates.is_empty() {
            return Err(needs_other("PartitionData::preferred_successors", version, "preferred_candidates"));
        }
        if version >= 1 { w.array(form, &self.preferred_candidates, version, ReplicaInfo::encode)?; } else if !self.preferred_candidates.is_empty() && self.preferred_successors.is_empty() {
            return Err(needs_other("PartitionData::preferred_candidates", version, "preferred_successors"));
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
            leader_id: self.leader_id,
            leader_epoch: self.leader_epoch,
            preferred_successors: self.preferred_successors,
            preferred_candidates: self.preferred_candidates.into_iter().map(ReplicaInfo::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`EndQuorumEpochRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct ReplicaInfo<'a> {
    /// Node id of the voter.
    ///
    /// Version 1.
    pub candidate_id: i32,
    /// Id of the voter's metadata directory; a voter that lost its disk has a new one.
    ///
    /// Version 1.
    pub candidate_directory_id: Uuid,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ReplicaInfo<'_> {
    fn default() -> Self {
        Self {
            candidate_id: 0,
            candidate_directory_id: Uuid::ZERO,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ReplicaInfo<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 1);
        Ok(Self {
            candidate_id: if version >= 1 { r.i32()? } else { 0 },
            candidate_directory_id: if version >= 1 { r.uuid()? } else { Uuid::ZERO },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 1);
        if version >= 1 { w.i32(self.candidate_id); } else if self.candidate_id != 0 {
            return Err(not_in_version("candidateId", version));
        }
        if version >= 1 { w.uuid(self.candidate_directory_id); } else if self.candidate_directory_id != Uuid::ZERO {
            return Err(not_in_version("candidateDirectoryId", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ReplicaInfo<'static> {
        ReplicaInfo {
            candidate_id: self.candidate_id,
            candidate_directory_id: self.candidate_directory_id,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`EndQuorumEpochRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct LeaderEndpoint<'a> {
    /// Name of the listener, such as `CONTROLLER`.
    ///
    /// Version 1.
    pub name: Cow<'a, str>,
    /// Host name or IP address.
    ///
    /// Version 1.
    pub host: Cow<'a, str>,
    /// TCP port.
    ///
    /// Version 1.
    pub port: u16,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for LeaderEndpoint<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            host: Cow::Borrowed(""),
            port: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> LeaderEndpoint<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 1);
        Ok(Self {
            name: if version >= 1 { r.string_as(form)? } else { Cow::Borrowed("") },
            host: if version >= 1 { r.string_as(form)? } else { Cow::Borrowed("") },
            port: if version >= 1 { r.u16()? } else { 0 },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 1);
        if version >= 1 { w.string_as(form, &self.name)?; } else if !self.name.is_empty() {
            return Err(not_in_version("name", version));
        }
        if version >= 1 { w.string_as(form, &self.host)?; } else if !self.host.is_empty() {
            return Err(not_in_version("host", version));
        }
        if version >= 1 { w.u16(self.port); } else if self.port != 0 {
            return Err(not_in_version("port", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> LeaderEndpoint<'static> {
        LeaderEndpoint {
            name: Cow::Owned(self.name.into_owned()),
            host: Cow::Owned(self.host.into_owned()),
            port: self.port,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Stores a group's offsets as part of a transaction.
#[derive(Clone, Debug, PartialEq)]
pub struct TxnOffsetCommitRequest<'a> {
    /// `transactional.id` of the producer.
    ///
    /// Versions 0 to 6.
    pub transactional_id: Cow<'a, str>,
    /// Id of the group.
    ///
    /// Versions 0 to 6.
    pub group_id: Cow<'a, str>,
    /// Id of the producer, from `InitProducerId`.
    ///
    /// Versions 0 to 6.
    pub producer_id: i64,
    /// Epoch of the producer; brokers refuse requests with an older one.
    ///
    /// Versions 0 to 6.
    pub producer_epoch: i16,
    /// Generation of a classic group, or epoch of the member in a group of the new protocol; -1 for commits from outside the group.
    ///
    /// Versions 3 to 6. Other versions refuse any value but the default. Default: `-1`.
    pub generation_id_or_member_epoch: i32,
    /// Id of the member; empty for commits from outside the group.
    ///
    /// Versions 3 to 6. Other versions refuse any value but the default.
    pub member_id: Cow<'a, str>,
    /// `group.instance.id` of a static member; null for a dynamic one.
    ///
    /// Versions 3 to 6, nullable. Other versions refuse any value but the default. Default: `None`.
    pub group_instance_id: Option<Cow<'a, str>>,
    /// The offsets to commit, by topic.
    ///
    /// Versions 0 to 6.
    pub topics: Vec<TxnOffsetCommitRequestTopic<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TxnOffsetCommitRequest<'_> {
    fn default() -> Self {
        Self {
            transactional_id: Cow::Borrowed(""),
            group_id: Cow::Borrowed(""),
            producer_id: 0,
            producer_epoch: 0,
            generation_id_or_member_epoch: -1,
            member_id: Cow::Borrowed(""),
            group_instance_id: None,
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TxnOffsetCommitRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(28);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 6;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 3;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=6) {
            return Err(cannot_decode_version(r, "TxnOffsetCommitRequest", version));
        }
        let form = Form::of(version >= 3);
        Ok(Self {
            transactional_id: r.string_as(form)?,
            group_id: r.string_as(form)?,
            producer_id: r.i64()?,
            producer_epoch: r.i16()?,
            generation_id_or_member_epoch: if version >= 3 { r.i32()? } else { -1 },
            member_id: if version >= 3 { r.string_as(form)? } else { Cow::Borrowed("") },
            group_instance_id: if version >= 3 { r.nullable_string_as(form)? } else { None },
            topics: r.array(form, version, TxnOffsetCommitRequestTopic::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=6) {
            return Err(cannot_encode_version("TxnOffsetCommitRequest", version));
        }
        let form = Form::of(version >= 3);
        w.string_as(form, &self.transactional_id)?;
        w.string_as(form, &self.group_id)?;
        w.i64(self.producer_id);
        w.i16(self.producer_epoch);
        if version >= 3 { w.i32(self.generation_id_or_member_epoch); } else if self.generation_id_or_member_epoch != -1 {
            return Err(not_in_version("generationIdOrMemberEpoch", version));
        }
        if version >= 3 { w.string_as(form, &self.member_id)?; } else if !self.member_id.is_empty() {
            return Err(not_in_version("memberId", version));
        }
        if version >= 3 { match &self.group_instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.group_instance_id.is_some() {
            return Err(not_in_version("groupInstanceId", version));
        }
        w.array(form, &self.topics, version, TxnOffsetCommitRequestTopic::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TxnOffsetCommitRequest<'static> {
        TxnOffsetCommitRequest {
            transactional_id: Cow::Owned(self.transactional_id.into_owned()),
            group_id: Cow::Owned(self.group_id.into_owned()),
            producer_id: self.producer_id,
            producer_epoch: self.producer_epoch,
            generation_id_or_member_epoch: self.generation_id_or_member_epoch,
            member_id: Cow::Owned(self.member_id.into_owned()),
            group_instance_id: self.group_instance_id.map(|value| Cow::Owned(value.into_owned())),
            topics: self.topics.into_iter().map(TxnOffsetCommitRequestTopic::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for TxnOffsetCommitRequest<'_> {
    const API_KEY: ApiKey = TxnOffsetCommitRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        TxnOffsetCommitRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.name, &mut keep));
    }
}

/// A struct within [`TxnOffsetCommitRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct TxnOffsetCommitRequestTopic<'a> {
    /// Name of the topic.
    ///
    /// Versions 0 to 5. Other versions need `topic_id`, and refuse this field without it.
    pub name: Cow<'a, str>,
    /// Id of the topic, from `Metadata`.
    ///
    /// Version 6. Other versions need `name`, and refuse this field without it.
    pub topic_id: Uuid,
    /// The offsets to commit, by partition.
    ///
    /// Versions 0 to 6.
    pub partitions: Vec<TxnOffsetCommitRequestPartition<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TxnOffsetCommitRequestTopic<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TxnOffsetCommitRequestTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 3);
        Ok(Self {
            name: if version <= 5 { r.string_as(form)? } else { Cow::Borrowed("") },
            topic_id: if version >= 6 { r.uuid()? } else { Uuid::ZERO },
            partitions: r.array(form, version, TxnOffsetCommitRequestPartition::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 3);
        if version <= 5 { w.string_as(form, &self.name)?; } else if !self.name.is_empty() && self.topic_id == Uuid::ZERO {
            return Err(needs_other("TxnOffsetCommitRequestTopic::name", version, "topic_id"));
        }
        if version >= 6 { w.uuid(self.topic_id); } else if self.topic_id != Uuid::ZERO && self.name.is_empty() {
            return Err(needs_other("TxnOffsetCommitRequestTopic::topic_id", version, "name"));
        }
        w.array(form, &self.partitions, version, TxnOffsetCommitRequestPartition::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TxnOffsetCommitRequestTopic<'static> {
        TxnOffsetCommitRequestTopic {
            name: Cow::Owned(self.name.into_owned()),
            topic_id: self.topic_id,
            partitions: self.partitions.into_iter().map(TxnOffsetCommitRequestPartition::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`TxnOffsetCommitRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct TxnOffsetCommitRequestPartition<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 0 to 6.
    pub partition_index: i32,
    /// Offset of the next record that the group is to read.
    ///
    /// Versions 0 to 6.
    pub committed_offset: i64,
    /// Leader epoch of the last consumed record, or -1 if unknown.
    ///
    /// Versions 2 to 6. Other versions leave it out. Default: `-1`.
    pub committed_leader_epoch: i32,
    /// Text of the application's own that is stored with the offset, or null.
    ///
    /// Versions 0 to 6, nullable. Default: empty, not `None`.
    pub committed_metadata: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TxnOffsetCommitRequestPartition<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            committed_offset: 0,
            committed_leader_epoch: -1,
            committed_metadata: Some(Cow::Borrowed("")),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TxnOffsetCommitRequestPartition<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 3);
        Ok(Self {
            partition_index: r.i32()?,
            committed_offset: r.i64()?,
            committed_leader_epoch: if version >= 2 { r.i32()? } else { -1 },
            committed_metadata: r.nullable_string_as(form)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 3);
        w.i32(self.partition_index);
        w.i64(self.committed_offset);
        if version >= 2 { w.i32(self.committed_leader_epoch); }
        match &self.committed_metadata { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TxnOffsetCommitRequestPartition<'static> {
        TxnOffsetCommitRequestPartition {
            partition_index: self.partition_index,
            committed_offset: self.committed_offset,
            committed_leader_epoch: self.committed_leader_epoch,
            committed_metadata: self.committed_metadata.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

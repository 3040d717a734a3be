// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Stores the offsets up to which a group has consumed.
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetCommitRequest<'a> {
    /// Id of the group.
    ///
    /// Versions 2 to 10.
    pub group_id: Cow<'a, str>,
    /// Generation of a classic group, or epoch of the member in a group of the new protocol; -1 for commits from outside the group.
    ///
    /// Versions 2 to 10. Default: `-1`.
    pub generation_id_or_member_epoch: i32,
    /// Id of the member; empty for commits from outside the group.
    ///
    /// Versions 2 to 10.
    pub member_id: Cow<'a, str>,
    /// `group.instance.id` of a static member; null for a dynamic one.
    ///
    /// Versions 7 to 10, nullable. Other versions refuse any value but the default. Default: `None`.
    pub group_instance_id: Option<Cow<'a, str>>,
    /// How long the offsets are kept, in ms; -1 for the broker's setting.
    ///
    /// Versions 2 to 4. Other versions refuse any value but the default. Default: `-1`.
    pub retention_time_ms: i64,
    /// The offsets to commit, by topic.
    ///
    /// Versions 2 to 10.
    pub topics: Vec<OffsetCommitRequestTopic<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetCommitRequest<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            generation_id_or_member_epoch: -1,
            member_id: Cow::Borrowed(""),
            group_instance_id: None,
            retention_time_ms: -1,
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetCommitRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(8);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 2;
    /// The newest version.
    pub const MAX_VERSION: i16 = 10;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 8;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 2..=10) {
            return Err(cannot_decode_version(r, "OffsetCommitRequest", version));
        }
        let form = Form::of(version >= 8);
        Ok(Self {
            group_id: r.string_as(form)?,
            generation_id_or_member_epoch: r.i32()?,
            member_id: r.string_as(form)?,
            group_instance_id: if version >= 7 { r.nullable_string_as(form)? } else { None },
            retention_time_ms: if version <= 4 { r.i64()? } else { -1 },
            topics: r.array(form, version, OffsetCommitRequestTopic::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 2..=10) {
            return Err(cannot_encode_version("OffsetCommitRequest", version));
        }
        let form = Form::of(version >= 8);
        w.string_as(form, &self.group_id)?;
        w.i32(self.generation_id_or_member_epoch);
        w.string_as(form, &self.member_id)?;
        if version >= 7 { match &self.group_instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.group_instance_id.is_some() {
            return Err(not_in_version("groupInstanceId", version));
        }
        if version <= 4 { w.i64(self.retention_time_ms); } else if self.retention_time_ms != -1 {
            return Err(not_in_version("retentionTimeMs", version));
        }
        w.array(form, &self.topics, version, OffsetCommitRequestTopic::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetCommitRequest<'static> {
        OffsetCommitRequest {
            group_id: Cow::Owned(self.group_id.into_owned()),
            generation_id_or_member_epoch: self.generation_id_or_member_epoch,
            member_id: Cow::Owned(self.member_id.into_owned()),
            group_instance_id: self.group_instance_id.map(|value| Cow::Owned(value.into_owned())),
            retention_time_ms: self.retention_time_ms,
            topics: self.topics.into_iter().map(OffsetCommitRequestTopic::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for OffsetCommitRequest<'_> {
    const API_KEY: ApiKey = OffsetCommitRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        OffsetCommitRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.name, &mut keep));
    }
}

/// A struct within [`OffsetCommitRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetCommitRequestTopic<'a> {
    /// Name of the topic.
    ///
    /// Versions 2 to 9. Other versions need `topic_id`, and refuse this field without it.
    pub name: Cow<'a, str>,
    /// Id of the topic, from `Metadata`.
    ///
    /// Version 10. Other versions need `name`, and refuse this field without it.
    pub topic_id: Uuid,
    /// The offsets to commit, by partition.
    ///
    /// Versions 2 to 10.
    pub partitions: Vec<OffsetCommitRequestPartition<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetCommitRequestTopic<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetCommitRequestTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 8);
        Ok(Self {
            name: if version <= 9 { r.string_as(form)? } else { Cow::Borrowed("") },
            topic_id: if version >= 10 { r.uuid()? } else { Uuid::ZERO },
            partitions: r.array(form, version, OffsetCommitRequestPartition::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 8);
        if version <= 9 { w.string_as(form, &self.name)?; } else if !self.name.is_empty() && self.topic_id == Uuid::ZERO {
            return Err(needs_other("OffsetCommitRequestTopic::name", version, "topic_id"));
        }
        if version >= 10 { w.uuid(self.topic_id); } else if self.topic_id != Uuid::ZERO && self.name.is_empty() {
            return Err(needs_other("OffsetCommitRequestTopic::topic_id", version, "name"));
        }
        w.array(form, &self.partitions, version, OffsetCommitRequestPartition::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetCommitRequestTopic<'static> {
        OffsetCommitRequestTopic {
            name: Cow::Owned(self.name.into_owned()),
            topic_id: self.topic_id,
            partitions: self.partitions.into_iter().map(OffsetCommitRequestPartition::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`OffsetCommitRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetCommitRequestPartition<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 2 to 10.
    pub partition_index: i32,
    /// Offset of the next record that the group is to read.
    ///
    /// Versions 2 to 10.
    pub committed_offset: i64,
    /// Leader epoch of the last consumed record, or -1 if unknown.
    ///
    /// Versions 6 to 10. Other versions leave it out. Default: `-1`.
    pub committed_leader_epoch: i32,
    /// Text of the application's own that is stored with the offset, or null.
    ///
    /// Versions 2 to 10, nullable. Default: empty, not `None`.
    pub committed_metadata: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetCommitRequestPartition<'_> {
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

impl<'a> OffsetCommitRequestPartition<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 8);
        Ok(Self {
            partition_index: r.i32()?,
            committed_offset: r.i64()?,
            committed_leader_epoch: if version >= 6 { r.i32()? } else { -1 },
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
        let form = Form::of(version >= 8);
        w.i32(self.partition_index);
        w.i64(self.committed_offset);
        if version >= 6 { w.i32(self.committed_leader_epoch); }
        match &self.committed_metadata { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetCommitRequestPartition<'static> {
        OffsetCommitRequestPartition {
            partition_index: self.partition_index,
            committed_offset: self.committed_offset,
            committed_leader_epoch: self.committed_leader_epoch,
            committed_metadata: self.committed_metadata.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

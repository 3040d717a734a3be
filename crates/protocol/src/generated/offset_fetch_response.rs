// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `OffsetFetch`: committed offset and metadata by partition.
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetFetchResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 3 to 10. Other versions leave it out.
    pub throttle_time_ms: i32,
    /// The results, by topic.
    ///
    /// Versions 1 to 7. Other versions refuse any value but the default.
    pub topics: Vec<OffsetFetchResponseTopic<'a>>,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 2 to 7. Other versions leave it out.
    pub error_code: ErrorCode,
    /// The result for each group.
    ///
    /// Versions 8 to 10. Other versions refuse any value but the default.
    pub groups: Vec<OffsetFetchResponseGroup<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetFetchResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            topics: Vec::new(),
            error_code: ErrorCode::NONE,
            groups: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetFetchResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(9);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 10;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 6;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 1..=10) {
            return Err(cannot_decode_version(r, "OffsetFetchResponse", version));
        }
        let form = Form::of(version >= 6);
        Ok(Self {
            throttle_time_ms: if version >= 3 { r.i32()? } else { 0 },
            topics: if version <= 7 { r.array(form, version, OffsetFetchResponseTopic::decode)? } else { Vec::new() },
            error_code: if (2..=7).contains(&version) { ErrorCode(r.i16()?) } else { ErrorCode::NONE },
            groups: if version >= 8 { r.array(form, version, OffsetFetchResponseGroup::decode)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=10) {
            return Err(cannot_encode_version("OffsetFetchResponse", version));
        }
        let form = Form::of(version >= 6);
        if version >= 3 { w.i32(self.throttle_time_ms); }
        if version <= 7 { w.array(form, &self.topics, version, OffsetFetchResponseTopic::encode)?; } else if !self.topics.is_empty() {
            return Err(not_in_version("topics", version));
        }
        if (2..=7).contains(&version) { w.i16(self.error_code.0); }
        if version >= 8 { w.array(form, &self.groups, version, OffsetFetchResponseGroup::encode)?; } else if !self.groups.is_empty() {
            return Err(not_in_version("groups", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetFetchResponse<'static> {
        OffsetFetchResponse {
            throttle_time_ms: self.throttle_time_ms,
            topics: self.topics.into_iter().map(OffsetFetchResponseTopic::into_owned).collect(),
            error_code: self.error_code,
            groups: self.groups.into_iter().map(OffsetFetchResponseGroup::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for OffsetFetchResponse<'_> {
    const API_KEY: ApiKey = OffsetFetchResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        OffsetFetchResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, version: i16, visit: &mut impl FnMut(ErrorCode)) {
        if (1..=7).contains(&version) {
            for part in &self.topics {
                for part in &part.partitions {
                    visit(part.error_code);
                }
            }
        }
        if (2..=7).contains(&version) {
            visit(self.error_code);
        }
        if (8..=10).contains(&version) {
            for part in &self.groups {
                for part in &part.topics {
                    for part in &part.partitions {
                        visit(part.error_code);
                    }
                }
                visit(part.error_code);
            }
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.name, &mut keep));
        topic_names::list(&mut self.groups, |it| topic_names::list(&mut it.topics, |it| topic_names::name(&mut it.name, &mut keep)));
    }
}

/// A struct within [`OffsetFetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetFetchResponseTopic<'a> {
    /// Name of the topic.
    ///
    /// Versions 1 to 7.
    pub name: Cow<'a, str>,
    /// The result for each partition.
    ///
    /// Versions 1 to 7.
    pub partitions: Vec<OffsetFetchResponsePartition<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetFetchResponseTopic<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetFetchResponseTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 6);
        Ok(Self {
            name: if version <= 7 { r.string_as(form)? } else { Cow::Borrowed("") },
            partitions: if version <= 7 { r.array(form, version, OffsetFetchResponsePartition::decode)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 6);
        if version <= 7 { w.string_as(form, &self.name)?; } else if !self.name.is_empty() {
            return Err(not_in_version("name", version));
        }
        if version <= 7 { w.array(form, &self.partitions, version, OffsetFetchResponsePartition::encode)?; } else if !self.partitions.is_empty() {
            return Err(not_in_version("partitions", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetFetchResponseTopic<'static> {
        OffsetFetchResponseTopic {
            name: Cow::Owned(self.name.into_owned()),
            partitions: self.partitions.into_iter().map(OffsetFetchResponsePartition::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`OffsetFetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetFetchResponsePartition<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 1 to 7.
    pub partition_index: i32,
    /// The committed offset, or -1 if there is none.
    ///
    /// Versions 1 to 7.
    pub committed_offset: i64,
    /// Leader epoch of the last consumed record, or -1 if unknown.
    ///
    /// Versions 5 to 7. Other versions leave it out. Default: `-1`.
    pub committed_leader_epoch: i32,
    /// Text of the application's own that was committed with the offset.
    ///
    /// Versions 1 to 7, nullable. Default: empty, not `None`.
    pub metadata: Option<Cow<'a, str>>,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 1 to 7.
    pub error_code: ErrorCode,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetFetchResponsePartition<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            committed_offset: 0,
            committed_leader_epoch: -1,
            metadata: Some(Cow::Borrowed("")),
            error_code: ErrorCode::NONE,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetFetchResponsePartition<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 6);
        Ok(Self {
            partition_index: if version <= 7 { r.i32()? } else { 0 },
            committed_offset: if version <= 7 { r.i64()? } else { 0 },
            committed_leader_epoch: if (5..=7).contains(&version) { r.i32()? } else { -1 },
            metadata: if version <= 7 { r.nullable_string_as(form)? } else { Some(Cow::Borrowed("")) },
            error_code: if version <= 7 { ErrorCode(r.i16()?) } else { ErrorCode::NONE },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 6);
        if version <= 7 { w.i32(self.partition_index); } else if self.partition_index != 0 {
            return Err(not_in_version("partitionIndex", version));
        }
        if version <= 7 { w.i64(self.committed_offset); } else if self.committed_offset != 0 {
            return Err(not_in_version("committedOffset", version));
        }
        if (5..=7).contains(&version) { w.i32(self.committed_leader_epoch); }
        if version <= 7 { match &self.metadata { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.metadata.as_ref().is_none_or(|value| !value.is_empty()) {
            return Err(not_in_version("metadata", version));
        }
        if version <= 7 { w.i16(self.error_code.0); } else if self.error_code != ErrorCode::NONE {
            return Err(not_in_version("errorCode", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetFetchResponsePartition<'static> {
        OffsetFetchResponsePartition {
            partition_index: self.partition_index,
            committed_offset: self.committed_offset,
            committed_leader_epoch: self.committed_leader_epoch,
            metadata: self.metadata.map(|value| Cow::Owned(value.into_owned())),
            error_code: self.error_code,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`OffsetFetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetFetchResponseGroup<'a> {
    /// Id of the group.
    ///
    /// Versions 8 to 10.
    pub group_id: Cow<'a, str>,
    /// The results, by topic.
    ///
    /// Versions 8 to 10.
    pub topics: Vec<OffsetFetchResponseTopics<'a>>,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 8 to 10.
    pub error_code: ErrorCode,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetFetchResponseGroup<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            topics: Vec::new(),
            error_code: ErrorCode::NONE,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetFetchResponseGroup<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 6);
        Ok(Self {
            group_id: if version >= 8 { r.string_as(form)? } else { Cow::Borrowed("") },
            topics: if version >= 8 { r.array(form, version, OffsetFetchResponseTopics::decode)? } else { Vec::new() },
            error_code: if version >= 8 { ErrorCode(r.i16()?) } else { ErrorCode::NONE },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 6);
        if version >= 8 { w.string_as(form, &self.group_id)?; } else if !self.group_id.is_empty() {
            return Err(not_in_version("groupId", version));
        }
        if version >= 8 { w.array(form, &self.topics, version, OffsetFetchResponseTopics::encode)?; } else if !self.topics.is_empty() {
            return Err(not_in_version("topics", version));
        }
        if version >= 8 { w.i16(self.error_code.0); } else if self.error_code != ErrorCode::NONE {
            return Err(not_in_version("errorCode", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetFetchResponseGroup<'static> {
        OffsetFetchResponseGroup {
            group_id: Cow::Owned(self.group_id.into_owned()),
            topics: self.topics.into_iter().map(OffsetFetchResponseTopics::into_owned).collect(),
            error_code: self.error_code,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`OffsetFetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetFetchResponseTopics<'a> {
    /// Name of the topic.
    ///
    /// Versions 8 to 9. Other versions leave it out.
    pub name: Cow<'a, str>,
    /// Id of the topic.
    ///
    /// Version 10. Other versions leave it out.
    pub topic_id: Uuid,
    /// The result for each partition.
    ///
    /// Versions 8 to 10.
    pub partitions: Vec<OffsetFetchResponsePartitions<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetFetchResponseTopics<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetFetchResponseTopics<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 6);
        Ok(Self {
            name: if (8..=9).contains(&version) { r.string_as(form)? } else { Cow::Borrowed("") },
            topic_id: if version >= 10 { r.uuid()? } else { Uuid::ZERO },
            partitions: if version >= 8 { r.array(form, version, OffsetFetchResponsePartitions::decode)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 6);
        if (8..=9).contains(&version) { w.string_as(form, &self.name)?; }
        if version >= 10 { w.uuid(self.topic_id); }
        if version >= 8 { w.array(form, &self.partitions, version, OffsetFetchResponsePartitions::encode)?; } else if !self.partitions.is_empty() {
            return Err(not_in_version("partitions", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetFetchResponseTopics<'static> {
        OffsetFetchResponseTopics {
            name: Cow::Owned(self.name.into_owned()),
            topic_id: self.topic_id,
            partitions: self.partitions.into_iter().map(OffsetFetchResponsePartitions::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`OffsetFetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetFetchResponsePartitions<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 8 to 10.
    pub partition_index: i32,
    /// The committed offset, or -1 if there is none.
    ///
    /// Versions 8 to 10.
    pub committed_offset: i64,
    /// Leader epoch of the last consumed record, or -1 if unknown.
    ///
    /// Versions 8 to 10. Default: `-1`.
    pub committed_leader_epoch: i32,
    /// Text of the application's own that was committed with the offset.
    ///
    /// Versions 8 to 10, nullable. Default: empty, not `None`.
    pub metadata: Option<Cow<'a, str>>,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 8 to 10.
    pub error_code: ErrorCode,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetFetchResponsePartitions<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            committed_offset: 0,
            committed_leader_epoch: -1,
            metadata: Some(Cow::Borrowed("")),
            error_code: ErrorCode::NONE,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetFetchResponsePartitions<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 6);
        Ok(Self {
            partition_index: if version >= 8 { r.i32()? } else { 0 },
            committed_offset: if version >= 8 { r.i64()? } else { 0 },
            committed_leader_epoch: if version >= 8 { r.i32()? } else { -1 },
            metadata: if version >= 8 { r.nullable_string_as(form)? } else { Some(Cow::Borrowed("")) },
            error_code: if version >= 8 { ErrorCode(r.i16()?) } else { ErrorCode::NONE },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 6);
        if version >= 8 { w.i32(self.partition_index); } else if self.partition_index != 0 {
            return Err(not_in_version("partitionIndex", version));
        }
        if version >= 8 { w.i64(self.committed_offset); } else if self.committed_offset != 0 {
            return Err(not_in_version("committedOffset", version));
        }
        if version >= 8 { w.i32(self.committed_leader_epoch); }
        if version >= 8 { match &self.metadata { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.metadata.as_ref().is_none_or(|value| !value.is_empty()) {
            return Err(not_in_version("metadata", version));
        }
        if version >= 8 { w.i16(self.error_code.0); } else if self.error_code != ErrorCode::NONE {
            return Err(not_in_version("errorCode", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetFetchResponsePartitions<'static> {
        OffsetFetchResponsePartitions {
            partition_index: self.partition_index,
            committed_offset: self.committed_offset,
            committed_leader_epoch: self.committed_leader_epoch,
            metadata: self.metadata.map(|value| Cow::Owned(value.into_owned())),
            error_code: self.error_code,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks for the committed offsets of groups.
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetFetchRequest<'a> {
    /// Id of the group.
    ///
    /// Versions 1 to 7. Other versions refuse any value but the default.
    pub group_id: Cow<'a, str>,
    /// The partitions whose offsets are wanted, by topic; null for all that have one.
    ///
    /// Versions 1 to 7, nullable in versions 2 to 7. Other versions refuse any value but the default. Default: empty, not `None`.
    pub topics: Option<Vec<OffsetFetchRequestTopic<'a>>>,
    /// The groups whose offsets are wanted.
    ///
    /// Versions 8 to 10. Other versions refuse any value but the default.
    pub groups: Vec<OffsetFetchRequestGroup<'a>>,
    /// Whether to fail for offsets that an open transaction may still change.
    ///
    /// Versions 7 to 10. Other versions refuse any value but the default.
    pub require_stable: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetFetchRequest<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            topics: Some(Vec::new()),
            groups: Vec::new(),
            require_stable: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetFetchRequest<'a> {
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
            return Err(cannot_decode_version(r, "OffsetFetchRequest", version));
        }
        let form = Form::of(version >= 6);
        Ok(Self {
            group_id: if version <= 7 { r.string_as(form)? } else { Cow::Borrowed("") },
            topics: if version <= 7 { if version >= 2 { r.nullable_array(form, version, OffsetFetchRequestTopic::decode)? } else { Some(r.array(form, version, OffsetFetchRequestTopic::decode)?) } } else { Some(Vec::new()) },
            groups: if version >= 8 { r.array(form, version, OffsetFetchRequestGroup::decode)? } else { Vec::new() },
            require_stable: if version >= 7 { r.bool()? } else { false },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=10) {
            return Err(cannot_encode_version("OffsetFetchRequest", version));
        }
        let form = Form::of(version >= 6);
        if version <= 7 { w.string_as(form, &self.group_id)?; } else if !self.group_id.is_empty() {
            return Err(not_in_version("groupId", version));
        }
        if version <= 7 { match &self.topics { Some(value) => { w.array(form, value, version, OffsetFetchRequestTopic::encode)?; } None => { if version >= 2 { w.null_array_as(form); } else { return Err(null_in_version("topics", version)); } } } } else if self.topics.as_ref().is_none_or(|value| !value.is_empty()) {
            return Err(not_in_version("topics", version));
        }
        if version >= 8 { w.array(form, &self.groups, version, OffsetFetchRequestGroup::encode)?; } else if !self.groups.is_empty() {
            return Err(not_in_version("groups", version));
        }
        if version >= 7 { w.bool(self.require_stable); } else if self.require_stable {
            return Err(not_in_version("requireStable", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetFetchRequest<'static> {
        OffsetFetchRequest {
            group_id: Cow::Owned(self.group_id.into_owned()),
            topics: self.topics.map(|value| value.into_iter().map(OffsetFetchRequestTopic::into_owned).collect()),
            groups: self.groups.into_iter().map(OffsetFetchRequestGroup::into_owned).collect(),
            require_stable: self.require_stable,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for OffsetFetchRequest<'_> {
    const API_KEY: ApiKey = OffsetFetchRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        OffsetFetchRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::nullable(&mut self.topics, |it| topic_names::list(it, |it| topic_names::name(&mut it.name, &mut keep)));
        topic_names::list(&mut self.groups, |it| topic_names::nullable(&mut it.topics, |it| topic_names::list(it, |it| topic_names::name(&mut it.name, &mut keep))));
    }
}

/// A struct within [`OffsetFetchRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetFetchRequestTopic<'a> {
    /// Name of the topic.
    ///
    /// Versions 1 to 7.
    pub name: Cow<'a, str>,
    /// Indexes of the partitions.
    ///
    /// Versions 1 to 7.
    pub partition_indexes: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetFetchRequestTopic<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            partition_indexes: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetFetchRequestTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 6);
        Ok(Self {
            name: if version <= 7 { r.string_as(form)? } else { Cow::Borrowed("") },
            partition_indexes: if version <= 7 { r.array_of(form, Reader::i32)? } else { Vec::new() },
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
        if version <= 7 { w.array_of(form, &self.partition_indexes, Writer::i32)?; } else if !self.partition_indexes.is_empty() {
            return Err(not_in_version("partitionIndexes", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetFetchRequestTopic<'static> {
        OffsetFetchRequestTopic {
            name: Cow::Owned(self.name.into_owned()),
            partition_indexes: self.partition_indexes,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`OffsetFetchRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetFetchRequestGroup<'a> {
    /// Id of the group.
    ///
    /// Versions 8 to 10.
    pub group_id: Cow<'a, str>,
    /// Id of the member in a group of the new protocol; null for requests from outside the group.
    ///
    /// Versions 9 to 10, nullable. Other versions leave it out. Default: `None`.
    pub member_id: Option<Cow<'a, str>>,
    /// Epoch of the member; the coordinator refuses requests with an older one.
    ///
    /// Versions 9 to 10. Other versions leave it out. Default: `-1`.
    pub member_epoch: i32,
    /// The partitions whose offsets are wanted, by topic; null for all that have one.
    ///
    /// Versions 8 to 10, nullable. Default: empty, not `None`.
    pub topics: Option<Vec<OffsetFetchRequestTopics<'a>>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetFetchRequestGroup<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            member_id: None,
            member_epoch: -1,
            topics: Some(Vec::new()),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetFetchRequestGroup<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 6);
        Ok(Self {
            group_id: if version >= 8 { r.string_as(form)? } else { Cow::Borrowed("") },
            member_id: if version >= 9 { r.nullable_string_as(form)? } else { None },
            member_epoch: if version >= 9 { r.i32()? } else { -1 },
            topics: if version >= 8 { r.nullable_array(form, version, OffsetFetchRequestTopics::decode)? } else { Some(Vec::new()) },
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
        if version >= 9 { match &self.member_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        if version >= 9 { w.i32(self.member_epoch); }
        if version >= 8 { match &self.topics { Some(value) => { w.array(form, value, version, OffsetFetchRequestTopics::encode)?; } None => { w.null_array_as(form); } } } else if self.topics.as_ref().is_none_or(|value| !value.is_empty()) {
            return Err(not_in_version("topics", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetFetchRequestGroup<'static> {
        OffsetFetchRequestGroup {
            group_id: Cow::Owned(self.group_id.into_owned()),
            member_id: self.member_id.map(|value| Cow::Owned(value.into_owned())),
            member_epoch: self.member_epoch,
            topics: self.topics.map(|value| value.into_iter().map(OffsetFetchRequestTopics::into_owned).collect()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`OffsetFetchRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetFetchRequestTopics<'a> {
    /// Name of the topic.
    ///
    /// Versions 8 to 9. Other versions need `topic_id`, and refuse this field without it.
    pub name: Cow<'a, str>,
    /// Id of the topic, from `Metadata`.
    ///
    /// Version 10. Other versions need `name`, and refuse this field without it.
    pub topic_id: Uuid,
    /// Indexes of the partitions.
    ///
    /// Versions 8 to 10.
    pub partition_indexes: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetFetchRequestTopics<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            topic_id: Uuid::ZERO,
            partition_indexes: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetFetchRequestTopics<'a> {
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
            partition_indexes: if version >= 8 { r.array_of(form, Reader::i32)? } else { Vec::new() },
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
        if (8..=9).contains(&version) { w.string_as(form, &self.name)?; } else if !self.name.is_empty() && self.topic_id == Uuid::ZERO {
            return Err(needs_other("OffsetFetchRequestTopics::name", version, "topic_id"));
        }
        if version >= 10 { w.uuid(self.topic_id); } else if self.topic_id != Uuid::ZERO && self.name.is_empty() {
            return Err(needs_other("OffsetFetchRequestTopics::topic_id", version, "name"));
        }
        if version >= 8 { w.array_of(form, &self.partition_indexes, Writer::i32)?; } else if !self.partition_indexes.is_empty() {
            return Err(not_in_version("partitionIndexes", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetFetchRequestTopics<'static> {
        OffsetFetchRequestTopics {
            name: Cow::Owned(self.name.into_owned()),
            topic_id: self.topic_id,
            partition_indexes: self.partition_indexes,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

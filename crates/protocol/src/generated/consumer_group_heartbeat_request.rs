// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Joins, keeps alive and leaves a consumer group of the new protocol.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerGroupHeartbeatRequest<'a> {
    /// Id of the group.
    ///
    /// Versions 0 to 1.
    pub group_id: Cow<'a, str>,
    /// Id of the member, which it chooses itself and keeps while it runs; at version 0, empty lets the coordinator choose.
    ///
    /// Versions 0 to 1.
    pub member_id: Cow<'a, str>,
    /// Epoch of the member; 0 to join the group, -1 to leave it, -2 to leave it for a while as a static member.
    ///
    /// Versions 0 to 1.
    pub member_epoch: i32,
    /// `group.instance.id` of a static member; null for a dynamic one, or if it has not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub instance_id: Option<Cow<'a, str>>,
    /// Rack that the member is in, which assignors may take into account; null if it has none, or if it has not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub rack_id: Option<Cow<'a, str>>,
    /// How long the member may take to give up its assignment, in ms; -1 if it has not changed.
    ///
    /// Versions 0 to 1. Default: `-1`.
    pub rebalance_timeout_ms: i32,
    /// Names of the topics that the member subscribes to; null if they have not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub subscribed_topic_names: Option<Vec<Cow<'a, str>>>,
    /// Regular expression (RE2) that names of subscribed topics match; null if it has not changed.
    ///
    /// Version 1, nullable. Other versions refuse any value but the default. Default: `None`.
    pub subscribed_topic_regex: Option<Cow<'a, str>>,
    /// Name of the assignor that the member prefers; null if it prefers none, or if it has not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub server_assignor: Option<Cow<'a, str>>,
    /// The partitions that the member holds; null if they have not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub topic_partitions: Option<Vec<TopicPartitions<'a>>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ConsumerGroupHeartbeatRequest<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            member_id: Cow::Borrowed(""),
            member_epoch: 0,
            instance_id: None,
            rack_id: None,
            rebalance_timeout_ms: -1,
            subscribed_topic_names: None,
            subscribed_topic_regex: None,
            server_assignor: None,
            topic_partitions: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ConsumerGroupHeartbeatRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(68);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 1;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_decode_version(r, "ConsumerGroupHeartbeatRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            group_id: r.string_as(form)?,
            member_id: r.string_as(form)?,
            member_epoch: r.i32()?,
            instance_id: r.nullable_string_as(form)?,
            rack_id: r.nullable_string_as(form)?,
            rebalance_timeout_ms: r.i32()?,
            subscribed_topic_names: r.nullable_strings(form)?,
            subscribed_topic_regex: if version >= 1 { r.nullable_string_as(form)? } else { None },
            server_assignor: r.nullable_string_as(form)?,
            topic_partitions: r.nullable_array(form, version, TopicPartitions::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_encode_version("ConsumerGroupHeartbeatRequest", version));
        }
        let form = Form::of(version >= 0);
        w.string_as(form, &self.group_id)?;
        w.string_as(form, &self.member_id)?;
        w.i32(self.member_epoch);
        match &self.instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        match &self.rack_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i32(self.rebalance_timeout_ms);
        match &self.subscribed_topic_names { Some(value) => { w.strings(form, value)?; } None => { w.null_array_as(form); } }
        if version >= 1 { match &self.subscribed_topic_regex { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.subscribed_topic_regex.is_some() {
            return Err(not_in_version("subscribedTopicRegex", version));
        }
        match &self.server_assignor { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        match &self.topic_partitions { Some(value) => { w.array(form, value, version, TopicPartitions::encode)?; } None => { w.null_array_as(form); } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ConsumerGroupHeartbeatRequest<'static> {
        ConsumerGroupHeartbeatRequest {
            group_id: Cow::Owned(self.group_id.into_owned()),
            member_id: Cow::Owned(self.member_id.into_owned()),
            member_epoch: self.member_epoch,
            instance_id: self.instance_id.map(|value| Cow::Owned(value.into_owned())),
            rack_id: self.rack_id.map(|value| Cow::Owned(value.into_owned())),
            rebalance_timeout_ms: self.rebalance_timeout_ms,
            subscribed_topic_names: self.subscribed_topic_names.map(|value| value.into_iter().map(|item| Cow::Owned(item.into_owned())).collect()),
            subscribed_topic_regex: self.subscribed_topic_regex.map(|value| Cow::Owned(value.into_owned())),
            server_assignor: self.server_assignor.map(|value| Cow::Owned(value.into_owned())),
            topic_partitions: self.topic_partitions.map(|value| value.into_iter().map(TopicPartitions::into_owned).collect()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for ConsumerGroupHeartbeatRequest<'_> {
    const API_KEY: ApiKey = ConsumerGroupHeartbeatRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ConsumerGroupHeartbeatRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::nullable(&mut self.subscribed_topic_names, |it| topic_names::list(it, |it| topic_names::name(it, &mut keep)));
    }
}

/// A struct within [`ConsumerGroupHeartbeatRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicPartitions<'a> {
    /// Id of the topic.
    ///
    /// Versions 0 to 1.
    pub topic_id: Uuid,
    /// Indexes of the partitions.
    ///
    /// Versions 0 to 1.
    pub partitions: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicPartitions<'_> {
    fn default() -> Self {
        Self {
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopicPartitions<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            topic_id: r.uuid()?,
            partitions: r.array_of(form, Reader::i32)?,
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
        w.uuid(self.topic_id);
        w.array_of(form, &self.partitions, Writer::i32)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicPartitions<'static> {
        TopicPartitions {
            topic_id: self.topic_id,
            partitions: self.partitions,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `Produce`: per partition the offset its batch was given, or why it was refused.
#[derive(Clone, Debug, PartialEq)]
pub struct ProduceResponse<'a> {
    /// The results, by topic.
    ///
    /// Versions 3 to 13.
    pub responses: Vec<TopicProduceResponse<'a>>,
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 3 to 13.
    pub throttle_time_ms: i32,
    /// Addresses of the leaders that this response names.
    ///
    /// Versions 10 to 13, tagged. Other versions refuse any value but the default.
    pub node_endpoints: Vec<NodeEndpoint<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ProduceResponse<'_> {
    fn default() -> Self {
        Self {
            responses: Vec::new(),
            throttle_time_ms: 0,
            node_endpoints: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ProduceResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(0);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 3;
    /// The newest version.
    pub const MAX_VERSION: i16 = 13;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 9;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 3..=13) {
            return Err(cannot_decode_version(r, "ProduceResponse", version));
        }
        let form = Form::of(version >= 9);
        let mut value = Self {
            responses: r.array(form, version, TopicProduceResponse::decode)?,
            throttle_time_ms: r.i32()?,
            node_endpoints: Vec::new(),
            unknown_tags: UnknownTags::default(),
        };
        if has_tags(r, form) {
            let mut section = TagSection::begin(r)?;
            while let Some(tag) = section.next(r)? {
                match tag {
                    0 if version >= 10 => value.node_endpoints = r.array(form, version, NodeEndpoint::decode)?,
                    0 => return Err(tag_not_in_version(r, 0)),
                    tag => section.unknown(r, tag)?,
                }
            }
            value.unknown_tags = section.finish();
        }
        Ok(value)
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 3..=13) {
            return Err(cannot_encode_version("ProduceResponse", version));
        }
        let form = Form::of(version >= 9);
        w.array(form, &self.responses, version, TopicProduceResponse::encode)?;
        w.i32(self.throttle_time_ms);
        if version >= 10 {  } else if !self.node_endpoints.is_empty() {
            return Err(not_in_version("nodeEndpoints", version));
        }
        if form == Form::Compact {
            let has_0 = version >= 10 && !self.node_endpoints.is_empty();
            tag_count(w, self.unknown_tags.count() + usize::from(has_0))?;
            if has_0 {
                w.uvarint(0);
                let mark = w.begin_sized();
                w.array(form, &self.node_endpoints, version, NodeEndpoint::encode)?;
                w.end_sized(mark);
            }
            self.unknown_tags.encode_between(w, 1, u32::MAX);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ProduceResponse<'static> {
        ProduceResponse {
            responses: self.responses.into_iter().map(TopicProduceResponse::into_owned).collect(),
            throttle_time_ms: self.throttle_time_ms,
            node_endpoints: self.node_endpoints.into_iter().map(NodeEndpoint::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for ProduceResponse<'_> {
    const API_KEY: ApiKey = ProduceResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ProduceResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        for part in &self.responses {
            for part in &part.partition_responses {
                visit(part.error_code);
            }
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.responses, |it| topic_names::name(&mut it.name, &mut keep));
    }
}

/// A struct within [`ProduceResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicProduceResponse<'a> {
    /// Name of the topic.
    ///
    /// Versions 3 to 12. Other versions leave it out.
    pub name: Cow<'a, str>,
    /// Id of the topic.
    ///
    /// Version 13. Other versions leave it out.
    pub topic_id: Uuid,
    /// The result for each partition.
    ///
    /// Versions 3 to 13.
    pub partition_responses: Vec<PartitionProduceResponse<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicProduceResponse<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            topic_id: Uuid::ZERO,
            partition_responses: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopicProduceResponse<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 9);
        Ok(Self {
            name: if version <= 12 { r.string_as(form)? } else { Cow::Borrowed("") },
            topic_id: if version >= 13 { r.uuid()? } else { Uuid::ZERO },
            partition_responses: r.array(form, version, PartitionProduceResponse::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 9);
        if version <= 12 { w.string_as(form, &self.name)?; }
        if version >= 13 { w.uuid(self.topic_id); }
        w.array(form, &self.partition_responses, version, PartitionProduceResponse::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicProduceResponse<'static> {
        TopicProduceResponse {
            name: Cow::Owned(self.name.into_owned()),
            topic_id: self.topic_id,
            partition_responses: self.partition_responses.into_iter().map(PartitionProduceResponse::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ProduceResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionProduceResponse<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 3 to 13.
    pub index: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 3 to 13.
    pub error_code: ErrorCode,
    /// Offset of the first appended record, or -1 after an error.
    ///
    /// Versions 3 to 13.
    pub base_offset: i64,
    /// Append time that the broker gave the batch, or -1 if the topic keeps the producer's timestamps.
    ///
    /// Versions 3 to 13. Default: `-1`.
    pub log_append_time_ms: i64,
    /// First offset that still exists.
    ///
    /// Versions 5 to 13. Other versions leave it out. Default: `-1`.
    pub log_start_offset: i64,
    /// The records because of which the batch was refused.
    ///
    /// Versions 8 to 13. Other versions leave it out.
    pub record_errors: Vec<BatchIndexAndErrorMessage<'a>>,
    /// Explanation of the error for people.
    ///
    /// Versions 8 to 13, nullable. Other versions leave it out. Default: `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// The current leader, if the request went to a broker that no longer leads or named an old epoch.
    ///
    /// Versions 10 to 13, tagged. Other versions refuse any value but the default.
    pub current_leader: LeaderIdAndEpoch<'a>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for PartitionProduceResponse<'_> {
    fn default() -> Self {
        Self {
            index: 0,
            error_code: ErrorCode::NONE,
            base_offset: 0,
            log_append_time_ms: -1,
            log_start_offset: -1,
            record_errors: Vec::new(),
            error_message: None,
            current_leader: LeaderIdAndEpoch::default(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> PartitionProduceResponse<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 9);
        let mut value = Self {
            index: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            base_offset: r.i64()?,
            log_append_time_ms: r.i64()?,
            log_start_offset: if version >= 5 { r.i64()? } else { -1 },
            record_errors: if version >= 8 { r.array(form, version, BatchIndexAndErrorMessage::decode)? } else { Vec::new() },
            error_message: if version >= 8 { r.nullable_string_as(form)? } else { None },
            current_leader: LeaderIdAndEpoch::default(),
            unknown_tags: UnknownTags::default(),
        };
        if has_tags(r, form) {
            let mut section = TagSection::begin(r)?;
            while let Some(tag) = section.next(r)? {
                match tag {
                    0 if version >= 10 => value.current_leader = LeaderIdAndEpoch::decode(r, version)?,
                    0 => return Err(tag_not_in_version(r, 0)),
                    tag => section.unknown(r, tag)?,
                }
            }
            value.unknown_tags = section.finish();
        }
        Ok(value)
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 9);
        w.i32(self.index);
        w.i16(self.error_code.0);
        w.i64(self.base_offset);
        w.i64(self.log_append_time_ms);
        if version >= 5 { w.i64(self.log_start_offset); }
        if version >= 8 { w.array(form, &self.record_errors, version, BatchIndexAndErrorMessage::encode)?; }
        if version >= 8 { match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        if version >= 10 {  } else if self.current_leader != LeaderIdAndEpoch::default() {
            return Err(not_in_version("currentLeader", version));
        }
        if form == Form::Compact {
            let has_0 = version >= 10 && self.current_leader != LeaderIdAndEpoch::default();
            tag_count(w, self.unknown_tags.count() + usize::from(has_0))?;
            if has_0 {
                w.uvarint(0);
                let mark = w.begin_sized();
                self.current_leader.encode(w, version)?;
                w.end_sized(mark);
            }
            self.unknown_tags.encode_between(w, 1, u32::MAX);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> PartitionProduceResponse<'static> {
        PartitionProduceResponse {
            index: self.index,
            error_code: self.error_code,
            base_offset: self.base_offset,
            log_append_time_ms: self.log_append_time_ms,
            log_start_offset: self.log_start_offset,
            record_errors: self.record_errors.into_iter().map(BatchIndexAndErrorMessage::into_owned).collect(),
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            current_leader: self.current_leader.into_owned(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ProduceResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct BatchIndexAndErrorMessage<'a> {
    /// Index of the record in its batch.
    ///
    /// Versions 8 to 13.
    pub batch_index: i32,
    /// Why the record is invalid, or null.
    ///
    /// Versions 8 to 13, nullable. Default: `None`.
    pub batch_index_error_message: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for BatchIndexAndErrorMessage<'_> {
    fn default() -> Self {
        Self {
            batch_index: 0,
            batch_index_error_message: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> BatchIndexAndErrorMessage<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 9);
        Ok(Self {
            batch_index: if version >= 8 { r.i32()? } else { 0 },
            batch_index_error_message: if version >= 8 { r.nullable_string_as(form)? } else { None },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 9);
        if version >= 8 { w.i32(self.batch_index); } else if self.batch_index != 0 {
            return Err(not_in_version("batchIndex", version));
        }
        if version >= 8 { match &self.batch_index_error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.batch_index_error_message.is_some() {
            return Err(not_in_version("batchIndexErrorMessage", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> BatchIndexAndErrorMessage<'static> {
        BatchIndexAndErrorMessage {
            batch_index: self.batch_index,
            batch_index_error_message: self.batch_index_error_message.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ProduceResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct LeaderIdAndEpoch<'a> {
    /// Node id of the leader, or -1 if none is known.
    ///
    /// Versions 10 to 13. Default: `-1`.
    pub leader_id: i32,
    /// Epoch of that leader, or -1 if unknown.
    ///
    /// Versions 10 to 13. Default: `-1`.
    pub leader_epoch: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for LeaderIdAndEpoch<'_> {
    fn default() -> Self {
        Self {
            leader_id: -1,
            leader_epoch: -1,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> LeaderIdAndEpoch<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 9);
        Ok(Self {
            leader_id: if version >= 10 { r.i32()? } else { -1 },
            leader_epoch: if version >= 10 { r.i32()? } else { -1 },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 9);
        if version >= 10 { w.i32(self.leader_id); } else if self.leader_id != -1 {
            return Err(not_in_version("leaderId", version));
        }
        if version >= 10 { w.i32(self.leader_epoch); } else if self.leader_epoch != -1 {
            return Err(not_in_version("leaderEpoch", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> LeaderIdAndEpoch<'static> {
        LeaderIdAndEpoch {
            leader_id: self.leader_id,
            leader_epoch: self.leader_epoch,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ProduceResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct NodeEndpoint<'a> {
    /// Id of the node.
    ///
    /// Versions 10 to 13.
    pub node_id: i32,
    /// Host name or IP address.
    ///
    /// Versions 10 to 13.
    pub host: Cow<'a, str>,
    /// TCP port.
    ///
    /// Versions 10 to 13.
    pub port: i32,
    /// Rack of the node, or null if it has none.
    ///
    /// Versions 10 to 13, nullable. Default: `None`.
    pub rack: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for NodeEndpoint<'_> {
    fn default() -> Self {
        Self {
            node_id: 0,
            host: Cow::Borrowed(""),
            port: 0,
            rack: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> NodeEndpoint<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 9);
        Ok(Self {
            node_id: if version >= 10 { r.i32()? } else { 0 },
            host: if version >= 10 { r.string_as(form)? } else { Cow::Borrowed("") },
            port: if version >= 10 { r.i32()? } else { 0 },
            rack: if version >= 10 { r.nullable_string_as(form)? } else { None },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 9);
        if version >= 10 { w.i32(self.node_id); } else if self.node_id != 0 {
            return Err(not_in_version("nodeId", version));
        }
        if version >= 10 { w.string_as(form, &self.host)?; } else if !self.host.is_empty() {
            return Err(not_in_version("host", version));
        }
        if version >= 10 { w.i32(self.port); } else if self.port != 0 {
            return Err(not_in_version("port", version));
        }
        if version >= 10 { match &self.rack { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.rack.is_some() {
            return Err(not_in_version("rack", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> NodeEndpoint<'static> {
        NodeEndpoint {
            node_id: self.node_id,
            host: Cow::Owned(self.host.into_owned()),
            port: self.port,
            rack: self.rack.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

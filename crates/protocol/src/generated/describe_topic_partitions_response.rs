// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `DescribeTopicPartitions`: the partitions, and where the next page starts.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeTopicPartitionsResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Version 0.
    pub throttle_time_ms: i32,
    /// The results, by topic.
    ///
    /// Version 0.
    pub topics: Vec<DescribeTopicPartitionsResponseTopic<'a>>,
    /// Where the next page begins; null on the last page.
    ///
    /// Version 0, nullable. Default: `None`.
    pub next_cursor: Option<Cursor<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeTopicPartitionsResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            topics: Vec::new(),
            next_cursor: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeTopicPartitionsResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(75);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_decode_version(r, "DescribeTopicPartitionsResponse", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            topics: r.array(form, version, DescribeTopicPartitionsResponseTopic::decode)?,
            next_cursor: if r.i8()? < 0 { None } else { Some(Cursor::decode(r, version)?) },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("DescribeTopicPartitionsResponse", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.throttle_time_ms);
        w.array(form, &self.topics, version, DescribeTopicPartitionsResponseTopic::encode)?;
        match &self.next_cursor { Some(value) => { w.i8(1); value.encode(w, version)?; } None => { w.i8(-1); } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeTopicPartitionsResponse<'static> {
        DescribeTopicPartitionsResponse {
            throttle_time_ms: self.throttle_time_ms,
            topics: self.topics.into_iter().map(DescribeTopicPartitionsResponseTopic::into_owned).collect(),
            next_cursor: self.next_cursor.map(|value| value.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for DescribeTopicPartitionsResponse<'_> {
    const API_KEY: ApiKey = DescribeTopicPartitionsResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DescribeTopicPartitionsResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        for part in &self.topics {
            visit(part.error_code);
            for part in &part.partitions {
                visit(part.error_code);
            }
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::nullable(&mut it.name, |it| topic_names::name(it, &mut keep)));
        topic_names::part(&mut self.next_cursor, |it| topic_names::name(&mut it.topic_name, &mut keep));
    }
}

/// A struct within [`DescribeTopicPartitionsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeTopicPartitionsResponseTopic<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Version 0.
    pub error_code: ErrorCode,
    /// Name of the topic.
    ///
    /// Version 0, nullable. Default: empty, not `None`.
    pub name: Option<Cow<'a, str>>,
    /// Id of the topic, or zero if it is unknown.
    ///
    /// Version 0.
    pub topic_id: Uuid,
    /// Whether the brokers keep their own state in the topic, as in `__consumer_offsets`.
    ///
    /// Version 0.
    pub is_internal: bool,
    /// The partitions of the topic, with their leaders and replicas.
    ///
    /// Version 0.
    pub partitions: Vec<DescribeTopicPartitionsResponsePartition<'a>>,
    /// Bit field of the ACL operations that the client may perform; the smallest int32 if it was not requested.
    ///
    /// Version 0. Default: `-2147483648`.
    pub topic_authorized_operations: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeTopicPartitionsResponseTopic<'_> {
    fn default() -> Self {
        Self {
            error_code: ErrorCode::NONE,
            name: Some(Cow::Borrowed("")),
            topic_id: Uuid::ZERO,
            is_internal: false,
            partitions: Vec::new(),
            topic_authorized_operations: -2147483648,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeTopicPartitionsResponseTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            error_code: ErrorCode(r.i16()?),
            name: r.nullable_string_as(form)?,
            topic_id: r.uuid()?,
            is_internal: r.bool()?,
            partitions: r.array(form, version, DescribeTopicPartitionsResponsePartition::decode)?,
            topic_authorized_operations: r.i32()?,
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
        w.i16(self.error_code.0);
        match &self.name { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.uuid(self.topic_id);
        w.bool(self.is_internal);
        w.array(form, &self.partitions, version, DescribeTopicPartitionsResponsePartition::encode)?;
        w.i32(self.topic_authorized_operations);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeTopicPartitionsResponseTopic<'static> {
        DescribeTopicPartitionsResponseTopic {
            error_code: self.error_code,
            name: self.name.map(|value| Cow::Owned(value.into_owned())),
            topic_id: self.topic_id,
            is_internal: self.is_internal,
            partitions: self.partitions.into_iter().map(DescribeTopicPartitionsResponsePartition::into_owned).collect(),
            topic_authorized_operations: self.topic_authorized_operations,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`DescribeTopicPartitionsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeTopicPartitionsResponsePartition<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Version 0.
    pub error_code: ErrorCode,
    /// Index of the partition in its topic, from 0.
    ///
    /// Version 0.
    pub partition_index: i32,
    /// Node id of the leader, or -1 if none is known.
    ///
    /// Version 0.
    pub leader_id: i32,
    /// Leader epoch of the partition; increases with every change of leader.
    ///
    /// Version 0. Default: `-1`.
    pub leader_epoch: i32,
    /// Node ids of all replicas, the preferred leader first.
    ///
    /// Version 0.
    pub replica_nodes: Vec<i32>,
    /// In-sync replicas.
    ///
    /// Version 0.
    pub isr_nodes: Vec<i32>,
    /// Replicas that left the in-sync set when it fell below its minimum size, and may still become leader.
    ///
    /// Version 0, nullable. Default: `None`.
    pub eligible_leader_replicas: Option<Vec<i32>>,
    /// The last known eligible replicas; by default, the last leader of a partition that has none now.
    ///
    /// Version 0, nullable. Default: `None`.
    pub last_known_elr: Option<Vec<i32>>,
    /// Replicas that are offline.
    ///
    /// Version 0.
    pub offline_replicas: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeTopicPartitionsResponsePartition<'_> {
    fn default() -> Self {
        Self {
            error_code: ErrorCode::NONE,
            partition_index: 0,
            leader_id: 0,
            leader_epoch: -1,
            replica_nodes: Vec::new(),
            isr_nodes: Vec::new(),
            eligible_leader_replicas: None,
            last_known_elr: None,
            offline_replicas: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeTopicPartitionsResponsePartition<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            error_code: ErrorCode(r.i16()?),
            partition_index: r.i32()?,
            leader_id: r.i32()?,
            leader_epoch: r.i32()?,
            replica_nodes: r.array_of(form, Reader::i32)?,
            isr_nodes: r.array_of(form, Reader::i32)?,
            eligible_leader_replicas: r.nullable_array_of(form, Reader::i32)?,
            last_known_elr: r.nullable_array_of(form, Reader::i32)?,
            offline_replicas: r.array_of(form, Reader::i32)?,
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
        w.i16(self.error_code.0);
        w.i32(self.partition_index);
        w.i32(self.leader_id);
        w.i32(self.leader_epoch);
        w.array_of(form, &self.replica_nodes, Writer::i32)?;
        w.array_of(form, &self.isr_nodes, Writer::i32)?;
        match &self.eligible_leader_replicas { Some(value) => { w.array_of(form, value, Writer::i32)?; } None => { w.null_array_as(form); } }
        match &self.last_known_elr { Some(value) => { w.array_of(form, value, Writer::i32)?; } None => { w.null_array_as(form); } }
        w.array_of(form, &self.offline_replicas, Writer::i32)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeTopicPartitionsResponsePartition<'static> {
        DescribeTopicPartitionsResponsePartition {
            error_code: self.error_code,
            partition_index: self.partition_index,
            leader_id: self.leader_id,
            leader_epoch: self.leader_epoch,
            replica_nodes: self.replica_nodes,
            isr_nodes: self.isr_nodes,
            eligible_leader_replicas: self.eligible_leader_replicas,
            last_known_elr: self.last_known_elr,
            offline_replicas: self.offline_replicas,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`DescribeTopicPartitionsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct Cursor<'a> {
    /// Name of the topic.
    ///
    /// Version 0.
    pub topic_name: Cow<'a, str>,
    /// Index of the partition in its topic, from 0.
    ///
    /// Version 0.
    pub partition_index: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Cursor<'_> {
    fn default() -> Self {
        Self {
            topic_name: Cow::Borrowed(""),
            partition_index: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Cursor<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            topic_name: r.string_as(form)?,
            partition_index: r.i32()?,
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
        w.i32(self.partition_index);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Cursor<'static> {
        Cursor {
            topic_name: Cow::Owned(self.topic_name.into_owned()),
            partition_index: self.partition_index,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

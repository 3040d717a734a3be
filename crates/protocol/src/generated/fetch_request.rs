// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Reads record batches from partitions; replicas follow their leader with it too.
#[derive(Clone, Debug, PartialEq)]
pub struct FetchRequest<'a> {
    /// Id of the sender's cluster, which the receiver compares with its own; null skips the check.
    ///
    /// Versions 12 to 18, nullable, tagged. Other versions leave it out. Default: `None`.
    pub cluster_id: Option<Cow<'a, str>>,
    /// Node id of the follower that fetches; -1 for a consumer.
    ///
    /// Versions 4 to 14. Other versions refuse any value but the default. Default: `-1`.
    pub replica_id: i32,
    /// Identifies the follower that fetches; consumers leave the default.
    ///
    /// Versions 15 to 18, tagged. Other versions refuse any value but the default.
    pub replica_state: ReplicaState<'a>,
    /// Longest time that the broker waits for `min_bytes` of records, in ms.
    ///
    /// Versions 4 to 18.
    pub max_wait_ms: i32,
    /// The broker waits until it has so many bytes of records, or the longest wait is over.
    ///
    /// Versions 4 to 18.
    pub min_bytes: i32,
    /// Most bytes of records in the response; a larger first batch is returned all the same.
    ///
    /// Versions 4 to 18. Default: `2147483647`.
    pub max_bytes: i32,
    /// Isolation level of the consumer: 0 `read_uncommitted`, 1 `read_committed`.
    ///
    /// Versions 4 to 18.
    pub isolation_level: i8,
    /// Id of the fetch session; 0 for none.
    ///
    /// Versions 7 to 18. Other versions refuse any value but the default.
    pub session_id: i32,
    /// Epoch of the fetch session; 0 starts a session, -1 ends it or fetches without one.
    ///
    /// Versions 7 to 18. Other versions leave it out. Default: `-1`.
    pub session_epoch: i32,
    /// The partitions to read, by topic; within a session, only those that are new or have changed.
    ///
    /// Versions 4 to 18.
    pub topics: Vec<FetchTopic<'a>>,
    /// Partitions to remove from the session.
    ///
    /// Versions 7 to 18. Other versions refuse any value but the default.
    pub forgotten_topics_data: Vec<ForgottenTopic<'a>>,
    /// Rack that the client is in, from which a near replica is chosen.
    ///
    /// Versions 11 to 18. Other versions leave it out.
    pub rack_id: Cow<'a, str>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for FetchRequest<'_> {
    fn default() -> Self {
        Self {
            cluster_id: None,
            replica_id: -1,
            replica_state: ReplicaState::default(),
            max_wait_ms: 0,
            min_bytes: 0,
            max_bytes: 2147483647,
            isolation_level: 0,
            session_id: 0,
            session_epoch: -1,
            topics: Vec::new(),
            forgotten_topics_data: Vec::new(),
            rack_id: Cow::Borrowed(""),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> FetchRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(1);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 4;
    /// The newest version.
    pub const MAX_VERSION: i16 = 18;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 12;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 4..=18) {
            return Err(cannot_decode_version(r, "FetchRequest", version));
        }
        let form = Form::of(version >= 12);
        let mut value = Self {
            cluster_id: None,
            replica_id: if version <= 14 { r.i32()? } else { -1 },
            replica_state: ReplicaState::default(),
            max_wait_ms: r.i32()?,
            min_bytes: r.i32()?,
            max_bytes: r.i32()?,
            isolation_level: r.i8()?,
            session_id: if version >= 7 { r.i32()? } else { 0 },
            session_epoch: if version >= 7 { r.i32()? } else { -1 },
            topics: r.array(form, version, FetchTopic::decode)?,
            forgotten_topics_data: if version >= 7 { r.array(form, version, ForgottenTopic::decode)? } else { Vec::new() },
            rack_id: if version >= 11 { r.string_as(form)? } else { Cow::Borrowed("") },
            unknown_tags: UnknownTags::default(),
        };
        if has_tags(r, form) {
            let mut section = TagSection::begin(r)?;
            while let Some(tag) = section.next(r)? {
                match tag {
                    0 => value.cluster_id = r.nullable_string_as(form)?,
                    1 if version >= 15 => value.replica_state = ReplicaState::decode(r, version)?,
                    1 => return Err(tag_not_in_version(r, 1)),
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
        if !matches!(version, 4..=18) {
            return Err(cannot_encode_version("FetchRequest", version));
        }
        let form = Form::of(version >= 12);
        if version <= 14 { w.i32(self.replica_id); } else if self.replica_id != -1 {
            return Err(not_in_version("replicaId", version));
        }
        if version >= 15 {  } else if self.replica_state != ReplicaState::default() {
            return Err(not_in_version("replicaState", version));
        }
        w.i32(self.max_wait_ms);
        w.i32(self.min_bytes);
        w.i32(self.max_bytes);
        w.i8(self.isolation_level);
        if version >= 7 { w.i32(self.session_id); } else if self.session_id != 0 {
            return Err(not_in_version("sessionId", version));
        }
        if version >= 7 { w.i32(self.session_epoch); }
        w.array(form, &self.topics, version, FetchTopic::encode)?;
        if version >= 7 { w.array(form, &self.forgotten_topics_data, version, ForgottenTopic::encode)?; } else if !self.forgotten_topics_data.is_empty() {
            return Err(not_in_version("forgottenTopicsData", version));
        }
        if version >= 11 { w.string_as(form, &self.rack_id)?; }
        if form == Form::Compact {
            let has_0 = self.cluster_id.is_some();
            let has_1 = version >= 15 && self.replica_state != ReplicaState::default();
            tag_count(w, self.unknown_tags.count() + usize::from(has_0) + usize::from(has_1))?;
            if has_0 {
                w.uvarint(0);
                let mark = w.begin_sized();
                match &self.cluster_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
                w.end_sized(mark);
            }
            if has_1 {
                w.uvarint(1);
                let mark = w.begin_sized();
                self.replica_state.encode(w, version)?;
                w.end_sized(mark);
            }
            self.unknown_tags.encode_between(w, 2, u32::MAX);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> FetchRequest<'static> {
        FetchRequest {
            cluster_id: self.cluster_id.map(|value| Cow::Owned(value.into_owned())),
            replica_id: self.replica_id,
            replica_state: self.replica_state.into_owned(),
            max_wait_ms: self.max_wait_ms,
            min_bytes: self.min_bytes,
            max_bytes: self.max_bytes,
            isolation_level: self.isolation_level,
            session_id: self.session_id,
            session_epoch: self.session_epoch,
            topics: self.topics.into_iter().map(FetchTopic::into_owned).collect(),
            forgotten_topics_data: self.forgotten_topics_data.into_iter().map(ForgottenTopic::into_owned).collect(),
            rack_id: Cow::Owned(self.rack_id.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for FetchRequest<'_> {
    const API_KEY: ApiKey = FetchRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        FetchRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.topic, &mut keep));
        topic_names::list(&mut self.forgotten_topics_data, |it| topic_names::name(&mut it.topic, &mut keep));
    }
}

/// A struct within [`FetchRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct ReplicaState<'a> {
    /// Node id of the follower that fetches; -1 for a consumer.
    ///
    /// Versions 15 to 18. Default: `-1`.
    pub replica_id: i32,
    /// Epoch of the follower's broker registration, or -1.
    ///
    /// Versions 15 to 18. Default: `-1`.
    pub replica_epoch: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ReplicaState<'_> {
    fn default() -> Self {
        Self {
            replica_id: -1,
            replica_epoch: -1,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ReplicaState<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 12);
        Ok(Self {
            replica_id: if version >= 15 { r.i32()? } else { -1 },
            replica_epoch: if version >= 15 { r.i64()? } else { -1 },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 12);
        if version >= 15 { w.i32(self.replica_id); } else if self.replica_id != -1 {
            return Err(not_in_version("replicaId", version));
        }
        if version >= 15 { w.i64(self.replica_epoch); } else if self.replica_epoch != -1 {
            return Err(not_in_version("replicaEpoch", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ReplicaState<'static> {
        ReplicaState {
            replica_id: self.replica_id,
            replica_epoch: self.replica_epoch,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`FetchRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct FetchTopic<'a> {
    /// Name of the topic.
    ///
    /// Versions 4 to 12. Other versions need `topic_id`, and refuse this field without it.
    pub topic: Cow<'a, str>,
    /// Id of the topic, from `Metadata`.
    ///
    /// Versions 13 to 18. Other versions need `topic`, and refuse this field without it.
    pub topic_id: Uuid,
    /// The partitions to read.
    ///
    /// Versions 4 to 18.
    pub partitions: Vec<FetchPartition<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for FetchTopic<'_> {
    fn default() -> Self {
        Self {
            topic: Cow::Borrowed(""),
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> FetchTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 12);
        Ok(Self {
            topic: if version <= 12 { r.string_as(form)? } else { Cow::Borrowed("") },
            topic_id: if version >= 13 { r.uuid()? } else { Uuid::ZERO },
            partitions: r.array(form, version, FetchPartition::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 12);
        if version <= 12 { w.string_as(form, &self.topic)?; } else if !self.topic.is_empty() && self.topic_id == Uuid::ZERO {
            return Err(needs_other("FetchTopic::topic", version, "topic_id"));
        }
        if version >= 13 { w.uuid(self.topic_id); } else if self.topic_id != Uuid::ZERO && self.topic.is_empty() {
            return Err(needs_other("FetchTopic::topic_id", version, "topic"));
        }
        w.array(form, &self.partitions, version, FetchPartition::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> FetchTopic<'static> {
        FetchTopic {
            topic: Cow::Owned(self.topic.into_owned()),
            topic_id: self.topic_id,
            partitions: self.partitions.into_iter().map(FetchPartition::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`FetchRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct FetchPartition<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 4 to 18.
    pub partition: i32,
    /// Leader epoch that the sender knows, which the broker compares with its own; -1 skips the check.
    ///
    /// Versions 9 to 18. Other versions leave it out. Default: `-1`.
    pub current_leader_epoch: i32,
    /// Offset of the first record to read.
    ///
    /// Versions 4 to 18.
    pub fetch_offset: i64,
    /// Leader epoch of the last record in the follower's log, or -1.
    ///
    /// Versions 12 to 18. Other versions refuse any value but the default. Default: `-1`.
    pub last_fetched_epoch: i32,
    /// First offset that still exists.
    ///
    /// Versions 5 to 18. Other versions leave it out. Default: `-1`.
    pub log_start_offset: i64,
    /// Most bytes of records from this partition; a larger first batch is returned all the same.
    ///
    /// Versions 4 to 18.
    pub partition_max_bytes: i32,
    /// Id of the replica's log directory; a replica that lost its disk has a new one.
    ///
    /// Versions 17 to 18, tagged. Other versions leave it out.
    pub replica_directory_id: Uuid,
    /// The high watermark that the follower knows; the leader responds at once if its own is higher.
    ///
    /// Version 18, tagged. Other versions leave it out. Default: `9223372036854775807`.
    pub high_watermark: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for FetchPartition<'_> {
    fn default() -> Self {
        Self {
            partition: 0,
            current_leader_epoch: -1,
            fetch_offset: 0,
            last_fetched_epoch: -1,
            log_start_offset: -1,
            partition_max_bytes: 0,
            replica_directory_id: Uuid::ZERO,
            high_watermark: 9223372036854775807,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> FetchPartition<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 12);
        let mut value = Self {
            partition: r.i32()?,
            current_leader_epoch: if version >= 9 { r.i32()? } else { -1 },
            fetch_offset: r.i64()?,
            last_fetched_epoch: if version >= 12 { r.i32()? } else { -1 },
            log_start_offset: if version >= 5 { r.i64()? } else { -1 },
            partition_max_bytes: r.i32()?,
            replica_directory_id: Uuid::ZERO,
            high_watermark: 9223372036854775807,
            unknown_tags: UnknownTags::default(),
        };
        if has_tags(r, form) {
            let mut section = TagSection::begin(r)?;
            while let Some(tag) = section.next(r)? {
                match tag {
                    0 if version >= 17 => value.replica_directory_id = r.uuid()?,
                    0 => return Err(tag_not_in_version(r, 0)),
                    1 if version >= 18 => value.high_watermark = r.i64()?,
                    1 => return Err(tag_not_in_version(r, 1)),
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
        let form = Form::of(version >= 12);
        w.i32(self.partition);
        if version >= 9 { w.i32(self.current_leader_epoch); }
        w.i64(self.fetch_offset);
        if version >= 12 { w.i32(self.last_fetched_epoch); } else if self.last_fetched_epoch != -1 {
            return Err(not_in_version("lastFetchedEpoch", version));
        }
        if version >= 5 { w.i64(self.log_start_offset); }
        w.i32(self.partition_max_bytes);
        if form == Form::Compact {
            let has_0 = version >= 17 && self.replica_directory_id != Uuid::ZERO;
            let has_1 = version >= 18 && self.high_watermark != 9223372036854775807;
            tag_count(w, self.unknown_tags.count() + usize::from(has_0) + usize::from(has_1))?;
            if has_0 {
                w.uvarint(0);
                let mark = w.begin_sized();
                w.uuid(self.replica_directory_id);
                w.end_sized(mark);
            }
            if has_1 {
                w.uvarint(1);
                let mark = w.begin_sized();
                w.i64(self.high_watermark);
                w.end_sized(mark);
            }
            self.unknown_tags.encode_between(w, 2, u32::MAX);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> FetchPartition<'static> {
        FetchPartition {
            partition: self.partition,
            current_leader_epoch: self.current_leader_epoch,
            fetch_offset: self.fetch_offset,
            last_fetched_epoch: self.last_fetched_epoch,
            log_start_offset: self.log_start_offset,
            partition_max_bytes: self.partition_max_bytes,
            replica_directory_id: self.replica_directory_id,
            high_watermark: self.high_watermark,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`FetchRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct ForgottenTopic<'a> {
    /// Name of the topic.
    ///
    /// Versions 7 to 12. Other versions need `topic_id`, and refuse this field without it.
    pub topic: Cow<'a, str>,
    /// Id of the topic, from `Metadata`.
    ///
    /// Versions 13 to 18. Other versions need `topic`, and refuse this field without it.
    pub topic_id: Uuid,
    /// Indexes of the partitions to remove from the session.
    ///
    /// Versions 7 to 18.
    pub partitions: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ForgottenTopic<'_> {
    fn default() -> Self {
        Self {
            topic: Cow::Borrowed(""),
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ForgottenTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 12);
        Ok(Self {
            topic: if (7..=12).contains(&version) { r.string_as(form)? } else { Cow::Borrowed("") },
            topic_id: if version >= 13 { r.uuid()? } else { Uuid::ZERO },
            partitions: if version >= 7 { r.array_of(form, Reader::i32)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 12);
        if (7..=12).contains(&version) { w.string_as(form, &self.topic)?; } else if !self.topic.is_empty() && self.topic_id == Uuid::ZERO {
            return Err(needs_other("ForgottenTopic::topic", version, "topic_id"));
        }
        if version >= 13 { w.uuid(self.topic_id); } else if self.topic_id != Uuid::ZERO && self.topic.is_empty() {
            return Err(needs_other("ForgottenTopic::topic_id", version, "topic"));
        }
        if version >= 7 { w.array_of(form, &self.partitions, Writer::i32)?; } else if !self.partitions.is_empty() {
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
    pub fn into_owned(self) -> ForgottenTopic<'static> {
        ForgottenTopic {
            topic: Cow::Owned(self.topic.into_owned()),
            topic_id: self.topic_id,
            partitions: self.partitions,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

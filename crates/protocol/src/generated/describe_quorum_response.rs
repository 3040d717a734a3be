// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `DescribeQuorum`: leader, high watermark, voters and observers.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeQuorumResponse<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 2.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Version 2, nullable. Other versions leave it out. Default: empty, not `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// The results, by topic.
    ///
    /// Versions 0 to 2.
    pub topics: Vec<TopicData<'a>>,
    /// The addresses of the voters.
    ///
    /// Version 2. Other versions refuse any value but the default.
    pub nodes: Vec<Node<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeQuorumResponse<'_> {
    fn default() -> Self {
        Self {
            error_code: ErrorCode::NONE,
            error_message: Some(Cow::Borrowed("")),
            topics: Vec::new(),
            nodes: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeQuorumResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(55);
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
            return Err(cannot_decode_version(r, "DescribeQuorumResponse", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            error_code: ErrorCode(r.i16()?),
            error_message: if version >= 2 { r.nullable_string_as(form)? } else { Some(Cow::Borrowed("")) },
            topics: r.array(form, version, TopicData::decode)?,
            nodes: if version >= 2 { r.array(form, version, Node::decode)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_encode_version("DescribeQuorumResponse", version));
        }
        let form = Form::of(version >= 0);
        w.i16(self.error_code.0);
        if version >= 2 { match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        w.array(form, &self.topics, version, TopicData::encode)?;
        if version >= 2 { w.array(form, &self.nodes, version, Node::encode)?; } else if !self.nodes.is_empty() {
            return Err(not_in_version("nodes", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeQuorumResponse<'static> {
        DescribeQuorumResponse {
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            topics: self.topics.into_iter().map(TopicData::into_owned).collect(),
            nodes: self.nodes.into_iter().map(Node::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for DescribeQuorumResponse<'_> {
    const API_KEY: ApiKey = DescribeQuorumResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DescribeQuorumResponse::encode(self, w, version)
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
        for part in &self.topics {
            for part in &part.partitions {
                visit(part.error_code);
            }
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.topic_name, &mut keep));
    }
}

/// A struct within [`DescribeQuorumResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicData<'a> {
    /// Name of the topic.
    ///
    /// Versions 0 to 2.
    pub topic_name: Cow<'a, str>,
    /// The result for each partition.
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

/// A struct within [`DescribeQuorumResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionData<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 0 to 2.
    pub partition_index: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 2.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Version 2, nullable. Other versions leave it out. Default: empty, not `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Node id of the leader, or -1 if none is known.
    ///
    /// Versions 0 to 2.
    pub leader_id: i32,
    /// Leader epoch of the partition; increases with every change of leader.
    ///
    /// Versions 0 to 2.
    pub leader_epoch: i32,
    /// The high watermark: all records below this offset are committed.
    ///
    /// Versions 0 to 2.
    pub high_watermark: i64,
    /// The voters, and how far each has replicated the log.
    ///
    /// Versions 0 to 2.
    pub current_voters: Vec<ReplicaState<'a>>,
    /// The nodes that fetch the log but do not vote.
    ///
    /// Versions 0 to 2.
    pub observers: Vec<ReplicaState<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for PartitionData<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            error_code: ErrorCode::NONE,
            error_message: Some(Cow::Borrowed("")),
            leader_id: 0,
            leader_epoch: 0,
            high_watermark: 0,
            current_voters: Vec::new(),
            observers: Vec::new(),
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
            error_code: ErrorCode(r.i16()?),
            error_message: if version >= 2 { r.nullable_string_as(form)? } else { Some(Cow::Borrowed("")) },
            leader_id: r.i32()?,
            leader_epoch: r.i32()?,
            high_watermark: r.i64()?,
            current_voters: r.array(form, version, ReplicaState::decode)?,
            observers: r.array(form, version, ReplicaState::decode)?,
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
        w.i16(self.error_code.0);
        if version >= 2 { match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        w.i32(self.leader_id);
        w.i32(self.leader_epoch);
        w.i64(self.high_watermark);
        w.array(form, &self.current_voters, version, ReplicaState::encode)?;
        w.array(form, &self.observers, version, ReplicaState::encode)?;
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
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            leader_id: self.leader_id,
            leader_epoch: self.leader_epoch,
            high_watermark: self.high_watermark,
            current_voters: self.current_voters.into_iter().map(ReplicaState::into_owned).collect(),
            observers: self.observers.into_iter().map(ReplicaState::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`DescribeQuorumResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct Node<'a> {
    /// Id of the node.
    ///
    /// Version 2.
    pub node_id: i32,
    /// The node's listeners.
    ///
    /// Version 2.
    pub listeners: Vec<Listener<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Node<'_> {
    fn default() -> Self {
        Self {
            node_id: 0,
            listeners: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Node<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            node_id: if version >= 2 { r.i32()? } else { 0 },
            listeners: if version >= 2 { r.array(form, version, Listener::decode)? } else { Vec::new() },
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
        if version >= 2 { w.i32(self.node_id); } else if self.node_id != 0 {
            return Err(not_in_version("nodeId", version));
        }
        if version >= 2 { w.array(form, &self.listeners, version, Listener::encode)?; } else if !self.listeners.is_empty() {
            return Err(not_in_version("listeners", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Node<'static> {
        Node {
            node_id: self.node_id,
            listeners: self.listeners.into_iter().map(Listener::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`DescribeQuorumResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct Listener<'a> {
    /// Name of the listener, such as `CONTROLLER`.
    ///
    /// Version 2.
    pub name: Cow<'a, str>,
    /// Host name or IP address.
    ///
    /// Version 2.
    pub host: Cow<'a, str>,
    /// TCP port.
    ///
    /// Version 2.
    pub port: u16,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Listener<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            host: Cow::Borrowed(""),
            port: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Listener<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            name: if version >= 2 { r.string_as(form)? } else { Cow::Borrowed("") },
            host: if version >= 2 { r.string_as(form)? } else { Cow::Borrowed("") },
            port: if version >= 2 { r.u16()? } else { 0 },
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
        if version >= 2 { w.string_as(form, &self.name)?; } else if !self.name.is_empty() {
            return Err(not_in_version("name", version));
        }
        if version >= 2 { w.string_as(form, &self.host)?; } else if !self.host.is_empty() {
            return Err(not_in_version("host", version));
        }
        if version >= 2 { w.u16(self.port); } else if self.port != 0 {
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
    pub fn into_owned(self) -> Listener<'static> {
        Listener {
            name: Cow::Owned(self.name.into_owned()),
            host: Cow::Owned(self.host.into_owned()),
            port: self.port,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`DescribeQuorumResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct ReplicaState<'a> {
    /// Node id of the replica.
    ///
    /// Versions 0 to 2.
    pub replica_id: i32,
    /// Id of the replica's log directory; a replica that lost its disk has a new one.
    ///
    /// Version 2. Other versions refuse any value but the default.
    pub replica_directory_id: Uuid,
    /// End offset of the replica's log as the leader knows it, or -1 if unknown.
    ///
    /// Versions 0 to 2.
    pub log_end_offset: i64,
    /// When the replica last fetched from the leader, in ms since 1970, or -1 if unknown.
    ///
    /// Versions 1 to 2. Other versions leave it out. Default: `-1`.
    pub last_fetch_timestamp: i64,
    /// When the replica was last at the end of the leader's log, in ms.
    ///
    /// Versions 1 to 2. Other versions leave it out. Default: `-1`.
    pub last_caught_up_timestamp: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ReplicaState<'_> {
    fn default() -> Self {
        Self {
            replica_id: 0,
            replica_directory_id: Uuid::ZERO,
            log_end_offset: 0,
            last_fetch_timestamp: -1,
            last_caught_up_timestamp: -1,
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
        let form = Form::of(version >= 0);
        Ok(Self {
            replica_id: r.i32()?,
            replica_directory_id: if version >= 2 { r.uuid()? } else { Uuid::ZERO },
            log_end_offset: r.i64()?,
            last_fetch_timestamp: if version >= 1 { r.i64()? } else { -1 },
            last_caught_up_timestamp: if version >= 1 { r.i64()? } else { -1 },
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
        w.i32(self.replica_id);
        if version >= 2 { w.uuid(self.replica_directory_id); } else if self.replica_directory_id != Uuid::ZERO {
            return Err(not_in_version("replicaDirectoryId", version));
        }
        w.i64(self.log_end_offset);
        if version >= 1 { w.i64(self.last_fetch_timestamp); }
        if version >= 1 { w.i64(self.last_caught_up_timestamp); }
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
            replica_directory_id: self.replica_directory_id,
            log_end_offset: self.log_end_offset,
            last_fetch_timestamp: self.last_fetch_timestamp,
            last_caught_up_timestamp: self.last_caught_up_timestamp,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

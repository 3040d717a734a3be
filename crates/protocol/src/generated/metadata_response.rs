// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `Metadata`: brokers, topics and the replicas of each partition.
#[derive(Clone, Debug, PartialEq)]
pub struct MetadataResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 3 to 13. Other versions leave it out.
    pub throttle_time_ms: i32,
    /// The live brokers, with their addresses on the listener that the client has connected to.
    ///
    /// Versions 0 to 13.
    pub brokers: Vec<MetadataResponseBroker<'a>>,
    /// Id of the cluster, or null if it is unknown.
    ///
    /// Versions 2 to 13, nullable. Other versions leave it out. Default: `None`.
    pub cluster_id: Option<Cow<'a, str>>,
    /// Node id of a broker that accepts requests for the controller, or -1 if there is none.
    ///
    /// Versions 1 to 13. Other versions leave it out. Default: `-1`.
    pub controller_id: i32,
    /// The results, by topic.
    ///
    /// Versions 0 to 13.
    pub topics: Vec<MetadataResponseTopic<'a>>,
    /// Bit field of the ACL operations that the client may perform; the smallest int32 if it was not requested.
    ///
    /// Versions 8 to 10. Other versions refuse any value but the default. Default: `-2147483648`.
    pub cluster_authorized_operations: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Version 13. Other versions leave it out.
    pub error_code: ErrorCode,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for MetadataResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            brokers: Vec::new(),
            cluster_id: None,
            controller_id: -1,
            topics: Vec::new(),
            cluster_authorized_operations: -2147483648,
            error_code: ErrorCode::NONE,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> MetadataResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(3);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 13;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 9;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=13) {
            return Err(cannot_decode_version(r, "MetadataResponse", version));
        }
        let form = Form::of(version >= 9);
        Ok(Self {
            throttle_time_ms: if version >= 3 { r.i32()? } else { 0 },
            brokers: r.array(form, version, MetadataResponseBroker::decode)?,
            cluster_id: if version >= 2 { r.nullable_string_as(form)? } else { None },
            controller_id: if version >= 1 { r.i32()? } else { -1 },
            topics: r.array(form, version, MetadataResponseTopic::decode)?,
            cluster_authorized_operations: if (8..=10).contains(&version) { r.i32()? } else { -2147483648 },
            error_code: if version >= 13 { ErrorCode(r.i16()?) } else { ErrorCode::NONE },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=13) {
            return Err(cannot_encode_version("MetadataResponse", version));
        }
        let form = Form::of(version >= 9);
        if version >= 3 { w.i32(self.throttle_time_ms); }
        w.array(form, &self.brokers, version, MetadataResponseBroker::encode)?;
        if version >= 2 { match &self.cluster_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        if version >= 1 { w.i32(self.controller_id); }
        w.array(form, &self.topics, version, MetadataResponseTopic::encode)?;
        if (8..=10).contains(&version) { w.i32(self.cluster_authorized_operations); } else if self.cluster_authorized_operations != -2147483648 {
            return Err(not_in_version("clusterAuthorizedOperations", version));
        }
        if version >= 13 { w.i16(self.error_code.0); }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> MetadataResponse<'static> {
        MetadataResponse {
            throttle_time_ms: self.throttle_time_ms,
            brokers: self.brokers.into_iter().map(MetadataResponseBroker::into_owned).collect(),
            cluster_id: self.cluster_id.map(|value| Cow::Owned(value.into_owned())),
            controller_id: self.controller_id,
            topics: self.topics.into_iter().map(MetadataResponseTopic::into_owned).collect(),
            cluster_authorized_operations: self.cluster_authorized_operations,
            error_code: self.error_code,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for MetadataResponse<'_> {
    const API_KEY: ApiKey = MetadataResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        MetadataResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, version: i16, visit: &mut impl FnMut(ErrorCode)) {
        for part in &self.topics {
            visit(part.error_code);
            for part in &part.partitions {
                visit(part.error_code);
            }
        }
        if (13..=13).contains(&version) {
            visit(self.error_code);
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::nullable(&mut it.name, |it| topic_names::name(it, &mut keep)));
    }
}

/// A struct within [`MetadataResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct MetadataResponseBroker<'a> {
    /// Id of the node.
    ///
    /// Versions 0 to 13.
    pub node_id: i32,
    /// Host name or IP address.
    ///
    /// Versions 0 to 13.
    pub host: Cow<'a, str>,
    /// TCP port.
    ///
    /// Versions 0 to 13.
    pub port: i32,
    /// Rack of the node, or null if it has none.
    ///
    /// Versions 1 to 13, nullable. Other versions leave it out. Default: `None`.
    pub rack: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for MetadataResponseBroker<'_> {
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

impl<'a> MetadataResponseBroker<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 9);
        Ok(Self {
            node_id: r.i32()?,
            host: r.string_as(form)?,
            port: r.i32()?,
            rack: if version >= 1 { r.nullable_string_as(form)? } else { None },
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
        w.i32(self.node_id);
        w.string_as(form, &self.host)?;
        w.i32(self.port);
        if version >= 1 { match &self.rack { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> MetadataResponseBroker<'static> {
        MetadataResponseBroker {
            node_id: self.node_id,
            host: Cow::Owned(self.host.into_owned()),
            port: self.port,
            rack: self.rack.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`MetadataResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct MetadataResponseTopic<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 13.
    pub error_code: ErrorCode,
    /// Name of the topic; null if the request had an id that is unknown.
    ///
    /// Versions 0 to 13, nullable in versions 12 to 13. Default: empty, not `None`.
    pub name: Option<Cow<'a, str>>,
    /// Id of the topic, or zero if it is unknown.
    ///
    /// Versions 10 to 13. Other versions leave it out.
    pub topic_id: Uuid,
    /// Whether the brokers keep their own state in the topic, as in `__consumer_offsets`.
    ///
    /// Versions 1 to 13. Other versions leave it out.
    pub is_internal: bool,
    /// The partitions of the topic, with their leaders and replicas.
    ///
    /// Versions 0 to 13.
    pub partitions: Vec<MetadataResponsePartition<'a>>,
    /// Bit field of the ACL operations that the client may perform; the smallest int32 if it was not requested.
    ///
    /// Versions 8 to 13. Other versions refuse any value but the default. Default: `-2147483648`.
    pub topic_authorized_operations: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for MetadataResponseTopic<'_> {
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

impl<'a> MetadataResponseTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 9);
        Ok(Self {
            error_code: ErrorCode(r.i16()?),
            name: if version >= 12 { r.nullable_string_as(form)? } else { Some(r.string_as(form)?) },
            topic_id: if version >= 10 { r.uuid()? } else { Uuid::ZERO },
            is_internal: if version >= 1 { r.bool()? } else { false },
            partitions: r.array(form, version, MetadataResponsePartition::decode)?,
            topic_authorized_operations: if version >= 8 { r.i32()? } else { -2147483648 },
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
        w.i16(self.error_code.0);
        match &self.name { Some(value) => { w.string_as(form, value)?; } None => { if version >= 12 { w.nullable_string_as(form, None)?; } else { return Err(null_in_version("name", version)); } } }
        if version >= 10 { w.uuid(self.topic_id); }
        if version >= 1 { w.bool(self.is_internal); }
        w.array(form, &self.partitions, version, MetadataResponsePartition::encode)?;
        if version >= 8 { w.i32(self.topic_authorized_operations); } else if self.topic_authorized_operations != -2147483648 {
            return Err(not_in_version("topicAuthorizedOperations", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> MetadataResponseTopic<'static> {
        MetadataResponseTopic {
            error_code: self.error_code,
            name: self.name.map(|value| Cow::Owned(value.into_owned())),
            topic_id: self.topic_id,
            is_internal: self.is_internal,
            partitions: self.partitions.into_iter().map(MetadataResponsePartition::into_owned).collect(),
            topic_authorized_operations: self.topic_authorized_operations,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`MetadataResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct MetadataResponsePartition<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 13.
    pub error_code: ErrorCode,
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 0 to 13.
    pub partition_index: i32,
    /// Node id of the leader, or -1 if there is none.
    ///
    /// Versions 0 to 13.
    pub leader_id: i32,
    /// Leader epoch of the partition; increases with every change of leader.
    ///
    /// Versions 7 to 13. Other versions leave it out. Default: `-1`.
    pub leader_epoch: i32,
    /// Node ids of all replicas, the preferred leader first.
    ///
    /// Versions 0 to 13.
    pub replica_nodes: Vec<i32>,
    /// In-sync replicas.
    ///
    /// Versions 0 to 13.
    pub isr_nodes: Vec<i32>,
    /// Replicas that are offline.
    ///
    /// Versions 5 to 13. Other versions leave it out.
    pub offline_replicas: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for MetadataResponsePartition<'_> {
    fn default() -> Self {
        Self {
            error_code: ErrorCode::NONE,
            partition_index: 0,
            leader_id: 0,
            leader_epoch: -1,
            replica_nodes: Vec::new(),
            isr_nodes: Vec::new(),
            offline_replicas: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> MetadataResponsePartition<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 9);
        Ok(Self {
            error_code: ErrorCode(r.i16()?),
            partition_index: r.i32()?,
            leader_id: r.i32()?,
            leader_epoch: if version >= 7 { r.i32()? } else { -1 },
            replica_nodes: r.array_of(form, Reader::i32)?,
            isr_nodes: r.array_of(form, Reader::i32)?,
            offline_replicas: if version >= 5 { r.array_of(form, Reader::i32)? } else { Vec::new() },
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
        w.i16(self.error_code.0);
        w.i32(self.partition_index);
        w.i32(self.leader_id);
        if version >= 7 { w.i32(self.leader_epoch); }
        w.array_of(form, &self.replica_nodes, Writer::i32)?;
        w.array_of(form, &self.isr_nodes, Writer::i32)?;
        if version >= 5 { w.array_of(form, &self.offline_replicas, Writer::i32)?; }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> MetadataResponsePartition<'static> {
        MetadataResponsePartition {
            error_code: self.error_code,
            partition_index: self.partition_index,
            leader_id: self.leader_id,
            leader_epoch: self.leader_epoch,
            replica_nodes: self.replica_nodes,
            isr_nodes: self.isr_nodes,
            offline_replicas: self.offline_replicas,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

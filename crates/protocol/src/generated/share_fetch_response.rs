// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `ShareFetch`: the records, and which of them were acquired.
#[derive(Clone, Debug, PartialEq)]
pub struct ShareFetchResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 1 to 2.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 1 to 2.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Versions 1 to 2, nullable. Default: `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// How long acquired records are reserved for the member.
    ///
    /// Versions 1 to 2.
    pub acquisition_lock_timeout_ms: i32,
    /// The results, by topic.
    ///
    /// Versions 1 to 2.
    pub responses: Vec<ShareFetchableTopicResponse<'a>>,
    /// Addresses of the leaders that this response names.
    ///
    /// Versions 1 to 2.
    pub node_endpoints: Vec<NodeEndpoint<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ShareFetchResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            error_message: None,
            acquisition_lock_timeout_ms: 0,
            responses: Vec::new(),
            node_endpoints: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ShareFetchResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(78);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 2;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 1..=2) {
            return Err(cannot_decode_version(r, "ShareFetchResponse", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            error_message: r.nullable_string_as(form)?,
            acquisition_lock_timeout_ms: r.i32()?,
            responses: r.array(form, version, ShareFetchableTopicResponse::decode)?,
            node_endpoints: r.array(form, version, NodeEndpoint::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=2) {
            return Err(cannot_encode_version("ShareFetchResponse", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.throttle_time_ms);
        w.i16(self.error_code.0);
        match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i32(self.acquisition_lock_timeout_ms);
        w.array(form, &self.responses, version, ShareFetchableTopicResponse::encode)?;
        w.array(form, &self.node_endpoints, version, NodeEndpoint::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ShareFetchResponse<'static> {
        ShareFetchResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            acquisition_lock_timeout_ms: self.acquisition_lock_timeout_ms,
            responses: self.responses.into_iter().map(ShareFetchableTopicResponse::into_owned).collect(),
            node_endpoints: self.node_endpoints.into_iter().map(NodeEndpoint::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for ShareFetchResponse<'_> {
    const API_KEY: ApiKey = ShareFetchResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ShareFetchResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
        for part in &self.responses {
            for part in &part.partitions {
                visit(part.error_code);
            }
        }
    }
}

/// A struct within [`ShareFetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct ShareFetchableTopicResponse<'a> {
    /// Id of the topic.
    ///
    /// Versions 1 to 2.
    pub topic_id: Uuid,
    /// The result for each partition.
    ///
    /// Versions 1 to 2.
    pub partitions: Vec<PartitionData<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ShareFetchableTopicResponse<'_> {
    fn default() -> Self {
        Self {
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ShareFetchableTopicResponse<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            topic_id: r.uuid()?,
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
        w.uuid(self.topic_id);
        w.array(form, &self.partitions, version, PartitionData::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ShareFetchableTopicResponse<'static> {
        ShareFetchableTopicResponse {
            topic_id: self.topic_id,
            partitions: self.partitions.into_iter().map(PartitionData::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ShareFetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionData<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 1 to 2.
    pub partition_index: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 1 to 2.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Versions 1 to 2, nullable. Default: `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Error code for the acknowledgements in the request; 0 for success.
    ///
    /// Versions 1 to 2.
    pub acknowledge_error_code: i16,
    /// Explanation of the acknowledgements' error for people, or null.
    ///
    /// Versions 1 to 2, nullable. Default: `None`.
    pub acknowledge_error_message: Option<Cow<'a, str>>,
    /// The current leader, if the request went to a broker that no longer leads or named an old epoch.
    ///
    /// Versions 1 to 2.
    pub current_leader: LeaderIdAndEpoch<'a>,
    /// The record batches that hold the acquired records.
    ///
    /// Versions 1 to 2. Default: empty, not `None`.
    pub records: Option<Records<'a>>,
    /// The ranges of offsets that are now reserved for the member; it must skip all other records in the batches.
    ///
    /// Versions 1 to 2.
    pub acquired_records: Vec<AcquiredRecords<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for PartitionData<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            error_code: ErrorCode::NONE,
            error_message: None,
            acknowledge_error_code: 0,
            acknowledge_error_message: None,
            current_leader: LeaderIdAndEpoch::default(),
            records: Some(Records::View(&[])),
            acquired_records: Vec::new(),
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
            error_message: r.nullable_string_as(form)?,
            acknowledge_error_code: r.i16()?,
            acknowledge_error_message: r.nullable_string_as(form)?,
            current_leader: LeaderIdAndEpoch::decode(r, version)?,
            records: Some(Records::View(r.bytes_as(form)?)),
            acquired_records: r.array(form, version, AcquiredRecords::decode)?,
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
        match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i16(self.acknowledge_error_code);
        match &self.acknowledge_error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        self.current_leader.encode(w, version)?;
        match &self.records { Some(value) => { value.encode(w, form)?; } None => { return Err(null_in_version("records", version)); } }
        w.array(form, &self.acquired_records, version, AcquiredRecords::encode)?;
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
            acknowledge_error_code: self.acknowledge_error_code,
            acknowledge_error_message: self.acknowledge_error_message.map(|value| Cow::Owned(value.into_owned())),
            current_leader: self.current_leader.into_owned(),
            records: self.records.map(|value| value.into_owned()),
            acquired_records: self.acquired_records.into_iter().map(AcquiredRecords::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ShareFetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct LeaderIdAndEpoch<'a> {
    /// Node id of the leader, or -1 if none is known.
    ///
    /// Versions 1 to 2.
    pub leader_id: i32,
    /// Epoch of that leader, or -1 if unknown.
    ///
    /// Versions 1 to 2.
    pub leader_epoch: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for LeaderIdAndEpoch<'_> {
    fn default() -> Self {
        Self {
            leader_id: 0,
            leader_epoch: 0,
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
        let form = Form::of(version >= 0);
        Ok(Self {
            leader_id: r.i32()?,
            leader_epoch: r.i32()?,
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
        w.i32(self.leader_id);
        w.i32(self.leader_epoch);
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

/// A struct within [`ShareFetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct AcquiredRecords<'a> {
    /// First offset of the range.
    ///
    /// Versions 1 to 2.
    pub first_offset: i64,
    /// Last offset of the range, inclusive.
    ///
    /// Versions 1 to 2.
    pub last_offset: i64,
    /// How often the records have been delivered.
    ///
    /// Versions 1 to 2.
    pub delivery_count: i16,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AcquiredRecords<'_> {
    fn default() -> Self {
        Self {
            first_offset: 0,
            last_offset: 0,
            delivery_count: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AcquiredRecords<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            first_offset: r.i64()?,
            last_offset: r.i64()?,
            delivery_count: r.i16()?,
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
        w.i64(self.first_offset);
        w.i64(self.last_offset);
        w.i16(self.delivery_count);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AcquiredRecords<'static> {
        AcquiredRecords {
            first_offset: self.first_offset,
            last_offset: self.last_offset,
            delivery_count: self.delivery_count,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ShareFetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct NodeEndpoint<'a> {
    /// Id of the node.
    ///
    /// Versions 1 to 2.
    pub node_id: i32,
    /// Host name or IP address.
    ///
    /// Versions 1 to 2.
    pub host: Cow<'a, str>,
    /// TCP port.
    ///
    /// Versions 1 to 2.
    pub port: i32,
    /// Rack of the node, or null if it has none.
    ///
    /// Versions 1 to 2, nullable. Default: `None`.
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
        let form = Form::of(version >= 0);
        Ok(Self {
            node_id: r.i32()?,
            host: r.string_as(form)?,
            port: r.i32()?,
            rack: r.nullable_string_as(form)?,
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
        w.i32(self.node_id);
        w.string_as(form, &self.host)?;
        w.i32(self.port);
        match &self.rack { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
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

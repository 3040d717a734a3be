// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `Fetch`: the batches by partition, with the offsets a reader must know.
#[derive(Clone, Debug, PartialEq)]
pub struct FetchResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 4 to 18.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 7 to 18. Other versions leave it out.
    pub error_code: ErrorCode,
    /// Id of the fetch session; 0 for none.
    ///
    /// Versions 7 to 18. Other versions refuse any value but the default.
    pub session_id: i32,
    /// The results, by topic; within a session, only the partitions with news.
    ///
    /// Versions 4 to 18.
    pub responses: Vec<FetchableTopicResponse<'a>>,
    /// Addresses of the leaders that this response names.
    ///
    /// Versions 16 to 18, tagged. Other versions refuse any value but the default.
    pub node_endpoints: Vec<NodeEndpoint<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for FetchResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            session_id: 0,
            responses: Vec::new(),
            node_endpoints: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> FetchResponse<'a> {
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
            return Err(cannot_decode_version(r, "FetchResponse", version));
        }
        let form = Form::of(version >= 12);
        let mut value = Self {
            throttle_time_ms: r.i32()?,
            error_code: if version >= 7 { ErrorCode(r.i16()?) } else { ErrorCode::NONE },
            session_id: if version >= 7 { r.i32()? } else { 0 },
            responses: r.array(form, version, FetchableTopicResponse::decode)?,
            node_endpoints: Vec::new(),
            unknown_tags: UnknownTags::default(),
        };
        if has_tags(r, form) {
            let mut section = TagSection::begin(r)?;
            while let Some(tag) = section.next(r)? {
                match tag {
                    0 if version >= 16 => value.node_endpoints = r.array(form, version, NodeEndpoint::decode)?,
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
        if !matches!(version, 4..=18) {
            return Err(cannot_encode_version("FetchResponse", version));
        }
        let form = Form::of(version >= 12);
        w.i32(self.throttle_time_ms);
        if version >= 7 { w.i16(self.error_code.0); }
        if version >= 7 { w.i32(self.session_id); } else if self.session_id != 0 {
            return Err(not_in_version("sessionId", version));
        }
        w.array(form, &self.responses, version, FetchableTopicResponse::encode)?;
        if version >= 16 {  } else if !self.node_endpoints.is_empty() {
            return Err(not_in_version("nodeEndpoints", version));
        }
        if form == Form::Compact {
            let has_0 = version >= 16 && !self.node_endpoints.is_empty();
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
    pub fn into_owned(self) -> FetchResponse<'static> {
        FetchResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            session_id: self.session_id,
            responses: self.responses.into_iter().map(FetchableTopicResponse::into_owned).collect(),
            node_endpoints: self.node_endpoints.into_iter().map(NodeEndpoint::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for FetchResponse<'_> {
    const API_KEY: ApiKey = FetchResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        FetchResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, version: i16, visit: &mut impl FnMut(ErrorCode)) {
        if (7..=18).contains(&version) {
            visit(self.error_code);
        }
        for part in &self.responses {
            for part in &part.partitions {
                visit(part.error_code);
            }
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.responses, |it| topic_names::name(&mut it.topic, &mut keep));
    }
}

/// A struct within [`FetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct FetchableTopicResponse<'a> {
    /// Name of the topic.
    ///
    /// Versions 4 to 12. Other versions leave it out.
    pub topic: Cow<'a, str>,
    /// Id of the topic.
    ///
    /// Versions 13 to 18. Other versions leave it out.
    pub topic_id: Uuid,
    /// The result for each partition.
    ///
    /// Versions 4 to 18.
    pub partitions: Vec<PartitionData<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for FetchableTopicResponse<'_> {
    fn default() -> Self {
        Self {
            topic: Cow::Borrowed(""),
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> FetchableTopicResponse<'a> {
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
        let form = Form::of(version >= 12);
        if version <= 12 { w.string_as(form, &self.topic)?; }
        if version >= 13 { w.uuid(self.topic_id); }
        w.array(form, &self.partitions, version, PartitionData::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> FetchableTopicResponse<'static> {
        FetchableTopicResponse {
            topic: Cow::Owned(self.topic.into_owned()),
            topic_id: self.topic_id,
            partitions: self.partitions.into_iter().map(PartitionData::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`FetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionData<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 4 to 18.
    pub partition_index: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 4 to 18.
    pub error_code: ErrorCode,
    /// The high watermark: all records below this offset are committed.
    ///
    /// Versions 4 to 18.
    pub high_watermark: i64,
    /// End of the records that `read_committed` consumers may read: all transactions below this offset have ended.
    ///
    /// Versions 4 to 18. Default: `-1`.
    pub last_stable_offset: i64,
    /// First offset that still exists.
    ///
    /// Versions 5 to 18. Other versions leave it out. Default: `-1`.
    pub log_start_offset: i64,
    /// Set if the follower's log diverges from the leader's: the end of the last epoch that both have.
    ///
    /// Versions 12 to 18, tagged. Other versions refuse any value but the default.
    pub diverging_epoch: EpochEndOffset<'a>,
    /// The current leader, if the request went to a broker that no longer leads or named an old epoch.
    ///
    /// Versions 12 to 18, tagged. Other versions refuse any value but the default.
    pub current_leader: LeaderIdAndEpoch<'a>,
    /// The snapshot that the follower has to load first, if the log no longer reaches back far enough.
    ///
    /// Versions 12 to 18, tagged. Other versions refuse any value but the default.
    pub snapshot_id: SnapshotId<'a>,
    /// Aborted transactions among the records; `read_committed` consumers skip their records.
    ///
    /// Versions 4 to 18, nullable. Default: empty, not `None`.
    pub aborted_transactions: Option<Vec<AbortedTransaction<'a>>>,
    /// Node id of a nearer replica that the consumer should fetch from, or -1.
    ///
    /// Versions 11 to 18. Other versions refuse any value but the default. Default: `-1`.
    pub preferred_read_replica: i32,
    /// Record batches, from the one that holds the requested offset; the last may be cut off.
    ///
    /// Versions 4 to 18, nullable. Default: empty, not `None`.
    pub records: Option<Records<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for PartitionData<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            error_code: ErrorCode::NONE,
            high_watermark: 0,
            last_stable_offset: -1,
            log_start_offset: -1,
            diverging_epoch: EpochEndOffset::default(),
            current_leader: LeaderIdAndEpoch::default(),
            snapshot_id: SnapshotId::default(),
            aborted_transactions: Some(Vec::new()),
            preferred_read_replica: -1,
            records: Some(Records::View(&[])),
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
        let form = Form::of(version >= 12);
        let mut value = Self {
            partition_index: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            high_watermark: r.i64()?,
            last_stable_offset: r.i64()?,
            log_start_offset: if version >= 5 { r.i64()? } else { -1 },
            diverging_epoch: EpochEndOffset::default(),
            current_leader: LeaderIdAndEpoch::default(),
            snapshot_id: SnapshotId::default(),
            aborted_transactions: r.nullable_array(form, version, AbortedTransaction::decode)?,
            preferred_read_replica: if version >= 11 { r.i32()? } else { -1 },
            records: r.nullable_bytes_as(form)?.map(Records::View),
            unknown_tags: UnknownTags::default(),
        };
        if has_tags(r, form) {
            let mut section = TagSection::begin(r)?;
            while let Some(tag) = section.next(r)? {
                match tag {
                    0 => value.diverging_epoch = EpochEndOffset::decode(r, version)?,
                    1 => value.current_leader = LeaderIdAndEpoch::decode(r, version)?,
                    2 => value.snapshot_id = SnapshotId::decode(r, version)?,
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
        w.i32(self.partition_index);
        w.i16(self.error_code.0);
        w.i64(self.high_watermark);
        w.i64(self.last_stable_offset);
        if version >= 5 { w.i64(self.log_start_offset); }
        if version >= 12 {  } else if self.diverging_epoch != EpochEndOffset::default() {
            return Err(not_in_version("divergingEpoch", version));
        }
        if version >= 12 {  } else if self.current_leader != LeaderIdAndEpoch::default() {
            return Err(not_in_version("currentLeader", version));
        }
        if version >= 12 {  } else if self.snapshot_id != SnapshotId::default() {
            return Err(not_in_version("snapshotId", version));
        }
        match &self.aborted_transactions { Some(value) => { w.array(form, value, version, AbortedTransaction::encode)?; } None => { w.null_array_as(form); } }
        if version >= 11 { w.i32(self.preferred_read_replica); } else if self.preferred_read_replica != -1 {
            return Err(not_in_version("preferredReadReplica", version));
        }
        match &self.records { Some(value) => { value.encode(w, form)?; } None => { w.nullable_bytes_as(form, None)?; } }
        if form == Form::Compact {
            let has_0 = self.diverging_epoch != EpochEndOffset::default();
            let has_1 = self.current_leader != LeaderIdAndEpoch::default();
            let has_2 = self.snapshot_id != SnapshotId::default();
            tag_count(w, self.unknown_tags.count() + usize::from(has_0) + usize::from(has_1) + usize::from(has_2))?;
            if has_0 {
                w.uvarint(0);
                let mark = w.begin_sized();
                self.diverging_epoch.encode(w, version)?;
                w.end_sized(mark);
            }
            if has_1 {
                w.uvarint(1);
                let mark = w.begin_sized();
                self.current_leader.encode(w, version)?;
                w.end_sized(mark);
            }
            if has_2 {
                w.uvarint(2);
                let mark = w.begin_sized();
                self.snapshot_id.encode(w, version)?;
                w.end_sized(mark);
            }
            self.unknown_tags.encode_between(w, 3, u32::MAX);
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
            high_watermark: self.high_watermark,
            last_stable_offset: self.last_stable_offset,
            log_start_offset: self.log_start_offset,
            diverging_epoch: self.diverging_epoch.into_owned(),
            current_leader: self.current_leader.into_owned(),
            snapshot_id: self.snapshot_id.into_owned(),
            aborted_transactions: self.aborted_transactions.map(|value| value.into_iter().map(AbortedTransaction::into_owned).collect()),
            preferred_read_replica: self.preferred_read_replica,
            records: self.records.map(|value| value.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`FetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct EpochEndOffset<'a> {
    /// The last leader epoch that both logs have, or -1.
    ///
    /// Versions 12 to 18. Default: `-1`.
    pub epoch: i32,
    /// The offset after the last record of that epoch in the leader's log, or -1.
    ///
    /// Versions 12 to 18. Default: `-1`.
    pub end_offset: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for EpochEndOffset<'_> {
    fn default() -> Self {
        Self {
            epoch: -1,
            end_offset: -1,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> EpochEndOffset<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 12);
        Ok(Self {
            epoch: if version >= 12 { r.i32()? } else { -1 },
            end_offset: if version >= 12 { r.i64()? } else { -1 },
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
        if version >= 12 { w.i32(self.epoch); } else if self.epoch != -1 {
            return Err(not_in_version("epoch", version));
        }
        if version >= 12 { w.i64(self.end_offset); } else if self.end_offset != -1 {
            return Err(not_in_version("endOffset", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> EpochEndOffset<'static> {
        EpochEndOffset {
            epoch: self.epoch,
            end_offset: self.end_offset,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`FetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct LeaderIdAndEpoch<'a> {
    /// Node id of the leader, or -1 if none is known.
    ///
    /// Versions 12 to 18. Default: `-1`.
    pub leader_id: i32,
    /// Epoch of that leader, or -1 if unknown.
    ///
    /// Versions 12 to 18. Default: `-1`.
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
        let form = Form::of(version >= 12);
        Ok(Self {
            leader_id: if version >= 12 { r.i32()? } else { -1 },
            leader_epoch: if version >= 12 { r.i32()? } else { -1 },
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
        if version >= 12 { w.i32(self.leader_id); } else if self.leader_id != -1 {
            return Err(not_in_version("leaderId", version));
        }
        if version >= 12 { w.i32(self.leader_epoch); } else if self.leader_epoch != -1 {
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

/// A struct within [`FetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct SnapshotId<'a> {
    /// The offset after the last record that the snapshot covers.
    ///
    /// Versions 12 to 18. Default: `-1`.
    pub end_offset: i64,
    /// Leader epoch of the last record that the snapshot covers.
    ///
    /// Versions 12 to 18. Default: `-1`.
    pub epoch: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for SnapshotId<'_> {
    fn default() -> Self {
        Self {
            end_offset: -1,
            epoch: -1,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> SnapshotId<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 12);
        Ok(Self {
            end_offset: r.i64()?,
            epoch: r.i32()?,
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
        w.i64(self.end_offset);
        w.i32(self.epoch);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> SnapshotId<'static> {
        SnapshotId {
            end_offset: self.end_offset,
            epoch: self.epoch,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`FetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct AbortedTransaction<'a> {
    /// Id of the producer, from `InitProducerId`.
    ///
    /// Versions 4 to 18.
    pub producer_id: i64,
    /// Offset of the transaction's first record in the partition.
    ///
    /// Versions 4 to 18.
    pub first_offset: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AbortedTransaction<'_> {
    fn default() -> Self {
        Self {
            producer_id: 0,
            first_offset: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AbortedTransaction<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 12);
        Ok(Self {
            producer_id: r.i64()?,
            first_offset: r.i64()?,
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
        w.i64(self.producer_id);
        w.i64(self.first_offset);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AbortedTransaction<'static> {
        AbortedTransaction {
            producer_id: self.producer_id,
            first_offset: self.first_offset,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`FetchResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct NodeEndpoint<'a> {
    /// Id of the node.
    ///
    /// Versions 16 to 18.
    pub node_id: i32,
    /// Host name or IP address.
    ///
    /// Versions 16 to 18.
    pub host: Cow<'a, str>,
    /// TCP port.
    ///
    /// Versions 16 to 18.
    pub port: i32,
    /// Rack of the node, or null if it has none.
    ///
    /// Versions 16 to 18, nullable. Default: `None`.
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
        let form = Form::of(version >= 12);
        Ok(Self {
            node_id: if version >= 16 { r.i32()? } else { 0 },
            host: if version >= 16 { r.string_as(form)? } else { Cow::Borrowed("") },
            port: if version >= 16 { r.i32()? } else { 0 },
            rack: if version >= 16 { r.nullable_string_as(form)? } else { None },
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
        if version >= 16 { w.i32(self.node_id); } else if self.node_id != 0 {
            return Err(not_in_version("nodeId", version));
        }
        if version >= 16 { w.string_as(form, &self.host)?; } else if !self.host.is_empty() {
            return Err(not_in_version("host", version));
        }
        if version >= 16 { w.i32(self.port); } else if self.port != 0 {
            return Err(not_in_version("port", version));
        }
        if version >= 16 { match &self.rack { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.rack.is_some() {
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

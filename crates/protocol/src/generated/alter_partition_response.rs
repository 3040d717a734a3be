// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `AlterPartition`: the partition's state as the controller has it.
#[derive(Clone, Debug, PartialEq)]
pub struct AlterPartitionResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 2 to 3.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 2 to 3.
    pub error_code: ErrorCode,
    /// The results, by topic.
    ///
    /// Versions 2 to 3.
    pub topics: Vec<TopicData<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AlterPartitionResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AlterPartitionResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(56);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 2;
    /// The newest version.
    pub const MAX_VERSION: i16 = 3;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 2..=3) {
            return Err(cannot_decode_version(r, "AlterPartitionResponse", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            topics: r.array(form, version, TopicData::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 2..=3) {
            return Err(cannot_encode_version("AlterPartitionResponse", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.throttle_time_ms);
        w.i16(self.error_code.0);
        w.array(form, &self.topics, version, TopicData::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AlterPartitionResponse<'static> {
        AlterPartitionResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            topics: self.topics.into_iter().map(TopicData::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for AlterPartitionResponse<'_> {
    const API_KEY: ApiKey = AlterPartitionResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        AlterPartitionResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
        for part in &self.topics {
            for part in &part.partitions {
                visit(part.error_code);
            }
        }
    }
}

/// A struct within [`AlterPartitionResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicData<'a> {
    /// Id of the topic.
    ///
    /// Versions 2 to 3.
    pub topic_id: Uuid,
    /// The result for each partition.
    ///
    /// Versions 2 to 3.
    pub partitions: Vec<PartitionData<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicData<'_> {
    fn default() -> Self {
        Self {
            topic_id: Uuid::ZERO,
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
    pub fn into_owned(self) -> TopicData<'static> {
        TopicData {
            topic_id: self.topic_id,
            partitions: self.partitions.into_iter().map(PartitionData::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`AlterPartitionResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionData<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 2 to 3.
    pub partition_index: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 2 to 3.
    pub error_code: ErrorCode,
    /// Node id of the leader.
    ///
    /// Versions 2 to 3.
    pub leader_id: i32,
    /// Leader epoch of the partition; increases with every change of leader.
    ///
    /// Versions 2 to 3.
    pub leader_epoch: i32,
    /// In-sync replicas.
    ///
    /// Versions 2 to 3.
    pub isr: Vec<i32>,
    /// 1 after an unclean election until the leader has recovered, else 0.
    ///
    /// Versions 2 to 3.
    pub leader_recovery_state: i8,
    /// Increases with every change of the partition's leader or replicas.
    ///
    /// Versions 2 to 3.
    pub partition_epoch: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for PartitionData<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            error_code: ErrorCode::NONE,
            leader_id: 0,
            leader_epoch: 0,
            isr: Vec::new(),
            leader_recovery_state: 0,
            partition_epoch: 0,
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
            leader_id: r.i32()?,
            leader_epoch: r.i32()?,
            isr: r.array_of(form, Reader::i32)?,
            leader_recovery_state: r.i8()?,
            partition_epoch: r.i32()?,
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
        w.i32(self.leader_id);
        w.i32(self.leader_epoch);
        w.array_of(form, &self.isr, Writer::i32)?;
        w.i8(self.leader_recovery_state);
        w.i32(self.partition_epoch);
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
            leader_id: self.leader_id,
            leader_epoch: self.leader_epoch,
            isr: self.isr,
            leader_recovery_state: self.leader_recovery_state,
            partition_epoch: self.partition_epoch,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

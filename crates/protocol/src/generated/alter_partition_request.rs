// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// A leader's proposal of a new in-sync set.
#[derive(Clone, Debug, PartialEq)]
pub struct AlterPartitionRequest<'a> {
    /// Node id of the broker that sends the request.
    ///
    /// Versions 2 to 3.
    pub broker_id: i32,
    /// Epoch of the broker's registration; the controller refuses requests from earlier registrations.
    ///
    /// Versions 2 to 3. Default: `-1`.
    pub broker_epoch: i64,
    /// The partitions that the request is about, by topic.
    ///
    /// Versions 2 to 3.
    pub topics: Vec<TopicData<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AlterPartitionRequest<'_> {
    fn default() -> Self {
        Self {
            broker_id: 0,
            broker_epoch: -1,
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AlterPartitionRequest<'a> {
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
            return Err(cannot_decode_version(r, "AlterPartitionRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            broker_id: r.i32()?,
            broker_epoch: r.i64()?,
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
            return Err(cannot_encode_version("AlterPartitionRequest", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.broker_id);
        w.i64(self.broker_epoch);
        w.array(form, &self.topics, version, TopicData::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AlterPartitionRequest<'static> {
        AlterPartitionRequest {
            broker_id: self.broker_id,
            broker_epoch: self.broker_epoch,
            topics: self.topics.into_iter().map(TopicData::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for AlterPartitionRequest<'_> {
    const API_KEY: ApiKey = AlterPartitionRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        AlterPartitionRequest::encode(self, w, version)
    }
}

/// A struct within [`AlterPartitionRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicData<'a> {
    /// Id of the topic.
    ///
    /// Versions 2 to 3.
    pub topic_id: Uuid,
    /// The partitions of the topic that the request is about.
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

/// A struct within [`AlterPartitionRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionData<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 2 to 3.
    pub partition_index: i32,
    /// Leader epoch in which the sender leads the partition.
    ///
    /// Versions 2 to 3.
    pub leader_epoch: i32,
    /// Node ids of the proposed in-sync replicas.
    ///
    /// Version 2. Other versions refuse any value but the default.
    pub new_isr: Vec<i32>,
    /// The proposed in-sync replicas, each with its broker epoch.
    ///
    /// Version 3. Other versions refuse any value but the default.
    pub new_isr_with_epochs: Vec<BrokerState<'a>>,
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
            leader_epoch: 0,
            new_isr: Vec::new(),
            new_isr_with_epochs: Vec::new(),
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
            leader_epoch: r.i32()?,
            new_isr: if version <= 2 { r.array_of(form, Reader::i32)? } else { Vec::new() },
            new_isr_with_epochs: if version >= 3 { r.array(form, version, BrokerState::decode)? } else { Vec::new() },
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
        w.i32(self.leader_epoch);
        if version <= 2 { w.array_of(form, &self.new_isr, Writer::i32)?; } else if !self.new_isr.is_empty() {
            return Err(not_in_version("newIsr", version));
        }
        if version >= 3 { w.array(form, &self.new_isr_with_epochs, version, BrokerState::encode)?; } else if !self.new_isr_with_epochs.is_empty() {
            return Err(not_in_version("newIsrWithEpochs", version));
        }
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
            leader_epoch: self.leader_epoch,
            new_isr: self.new_isr,
            new_isr_with_epochs: self.new_isr_with_epochs.into_iter().map(BrokerState::into_owned).collect(),
            leader_recovery_state: self.leader_recovery_state,
            partition_epoch: self.partition_epoch,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`AlterPartitionRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct BrokerState<'a> {
    /// Node id of the replica.
    ///
    /// Version 3.
    pub broker_id: i32,
    /// Epoch of the broker's registration; the controller refuses requests from earlier registrations.
    ///
    /// Version 3. Default: `-1`.
    pub broker_epoch: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for BrokerState<'_> {
    fn default() -> Self {
        Self {
            broker_id: 0,
            broker_epoch: -1,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> BrokerState<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            broker_id: if version >= 3 { r.i32()? } else { 0 },
            broker_epoch: if version >= 3 { r.i64()? } else { -1 },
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
        if version >= 3 { w.i32(self.broker_id); } else if self.broker_id != 0 {
            return Err(not_in_version("brokerId", version));
        }
        if version >= 3 { w.i64(self.broker_epoch); } else if self.broker_epoch != -1 {
            return Err(not_in_version("brokerEpoch", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> BrokerState<'static> {
        BrokerState {
            broker_id: self.broker_id,
            broker_epoch: self.broker_epoch,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

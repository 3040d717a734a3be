// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Acquires records for a member of a share group, and acknowledges earlier ones.
#[derive(Clone, Debug, PartialEq)]
pub struct ShareFetchRequest<'a> {
    /// Id of the share group.
    ///
    /// Versions 1 to 2, nullable. Default: `None`.
    pub group_id: Option<Cow<'a, str>>,
    /// Id of the member within its group.
    ///
    /// Versions 1 to 2, nullable. Default: empty, not `None`.
    pub member_id: Option<Cow<'a, str>>,
    /// Epoch of the share session; 0 starts a session, -1 ends it.
    ///
    /// Versions 1 to 2.
    pub share_session_epoch: i32,
    /// Longest time that the broker waits for `min_bytes` of records, in ms.
    ///
    /// Versions 1 to 2.
    pub max_wait_ms: i32,
    /// The broker waits until it has so many bytes of records, or the longest wait is over.
    ///
    /// Versions 1 to 2.
    pub min_bytes: i32,
    /// Most bytes of records in the response; a larger first batch is returned all the same.
    ///
    /// Versions 1 to 2. Default: `2147483647`.
    pub max_bytes: i32,
    /// Most records to acquire; in acquire mode 0, the broker may exceed it to complete a batch.
    ///
    /// Versions 1 to 2.
    pub max_records: i32,
    /// Preferred number of records in each acquired range.
    ///
    /// Versions 1 to 2.
    pub batch_size: i32,
    /// How `max_records` applies: 0 the broker may exceed it to complete a batch, 1 it is a strict limit.
    ///
    /// Version 2. Other versions refuse any value but the default.
    pub share_acquire_mode: i8,
    /// Whether any acknowledgement in the request is of the type renew.
    ///
    /// Version 2. Other versions refuse any value but the default.
    pub is_renew_ack: bool,
    /// The partitions to read, by topic; within a session, only those that are new or have changed.
    ///
    /// Versions 1 to 2.
    pub topics: Vec<FetchTopic<'a>>,
    /// Partitions to remove from the session.
    ///
    /// Versions 1 to 2.
    pub forgotten_topics_data: Vec<ForgottenTopic<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ShareFetchRequest<'_> {
    fn default() -> Self {
        Self {
            group_id: None,
            member_id: Some(Cow::Borrowed("")),
            share_session_epoch: 0,
            max_wait_ms: 0,
            min_bytes: 0,
            max_bytes: 2147483647,
            max_records: 0,
            batch_size: 0,
            share_acquire_mode: 0,
            is_renew_ack: false,
            topics: Vec::new(),
            forgotten_topics_data: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ShareFetchRequest<'a> {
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
            return Err(cannot_decode_version(r, "ShareFetchRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            group_id: r.nullable_string_as(form)?,
            member_id: r.nullable_string_as(form)?,
            share_session_epoch: r.i32()?,
            max_wait_ms: r.i32()?,
            min_bytes: r.i32()?,
            max_bytes: r.i32()?,
            max_records: r.i32()?,
            batch_size: r.i32()?,
            share_acquire_mode: if version >= 2 { r.i8()? } else { 0 },
            is_renew_ack: if version >= 2 { r.bool()? } else { false },
            topics: r.array(form, version, FetchTopic::decode)?,
            forgotten_topics_data: r.array(form, version, ForgottenTopic::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=2) {
            return Err(cannot_encode_version("ShareFetchRequest", version));
        }
        let form = Form::of(version >= 0);
        match &self.group_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        match &self.member_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i32(self.share_session_epoch);
        w.i32(self.max_wait_ms);
        w.i32(self.min_bytes);
        w.i32(self.max_bytes);
        w.i32(self.max_records);
        w.i32(self.batch_size);
        if version >= 2 { w.i8(self.share_acquire_mode); } else if self.share_acquire_mode != 0 {
            return Err(not_in_version("shareAcquireMode", version));
        }
        if version >= 2 { w.bool(self.is_renew_ack); } else if self.is_renew_ack {
            return Err(not_in_version("isRenewAck", version));
        }
        w.array(form, &self.topics, version, FetchTopic::encode)?;
        w.array(form, &self.forgotten_topics_data, version, ForgottenTopic::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ShareFetchRequest<'static> {
        ShareFetchRequest {
            group_id: self.group_id.map(|value| Cow::Owned(value.into_owned())),
            member_id: self.member_id.map(|value| Cow::Owned(value.into_owned())),
            share_session_epoch: self.share_session_epoch,
            max_wait_ms: self.max_wait_ms,
            min_bytes: self.min_bytes,
            max_bytes: self.max_bytes,
            max_records: self.max_records,
            batch_size: self.batch_size,
            share_acquire_mode: self.share_acquire_mode,
            is_renew_ack: self.is_renew_ack,
            topics: self.topics.into_iter().map(FetchTopic::into_owned).collect(),
            forgotten_topics_data: self.forgotten_topics_data.into_iter().map(ForgottenTopic::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for ShareFetchRequest<'_> {
    const API_KEY: ApiKey = ShareFetchRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ShareFetchRequest::encode(self, w, version)
    }
}

/// A struct within [`ShareFetchRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct FetchTopic<'a> {
    /// Id of the topic.
    ///
    /// Versions 1 to 2.
    pub topic_id: Uuid,
    /// The partitions to read.
    ///
    /// Versions 1 to 2.
    pub partitions: Vec<FetchPartition<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for FetchTopic<'_> {
    fn default() -> Self {
        Self {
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
        let form = Form::of(version >= 0);
        Ok(Self {
            topic_id: r.uuid()?,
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
        let form = Form::of(version >= 0);
        w.uuid(self.topic_id);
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
            topic_id: self.topic_id,
            partitions: self.partitions.into_iter().map(FetchPartition::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ShareFetchRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct FetchPartition<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 1 to 2.
    pub partition_index: i32,
    /// Most bytes of records from this partition; a larger first batch is returned all the same.
    ///
    /// No supported version has this field.
    pub partition_max_bytes: i32,
    /// The ranges of offsets to acknowledge, in ascending order.
    ///
    /// Versions 1 to 2.
    pub acknowledgement_batches: Vec<AcknowledgementBatch<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for FetchPartition<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            partition_max_bytes: 0,
            acknowledgement_batches: Vec::new(),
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
        let form = Form::of(version >= 0);
        Ok(Self {
            partition_index: r.i32()?,
            partition_max_bytes: 0,
            acknowledgement_batches: r.array(form, version, AcknowledgementBatch::decode)?,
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
        if self.partition_max_bytes != 0 {
            return Err(not_in_version("partitionMaxBytes", version));
        }
        w.array(form, &self.acknowledgement_batches, version, AcknowledgementBatch::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> FetchPartition<'static> {
        FetchPartition {
            partition_index: self.partition_index,
            partition_max_bytes: self.partition_max_bytes,
            acknowledgement_batches: self.acknowledgement_batches.into_iter().map(AcknowledgementBatch::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ShareFetchRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct AcknowledgementBatch<'a> {
    /// First offset of the range.
    ///
    /// Versions 1 to 2.
    pub first_offset: i64,
    /// Last offset of the range, inclusive.
    ///
    /// Versions 1 to 2.
    pub last_offset: i64,
    /// The acknowledgement of the records: 0 gap, 1 accept, 2 release, 3 reject, 4 renew. One entry for the whole batch, or one for each offset.
    ///
    /// Versions 1 to 2.
    pub acknowledge_types: Vec<i8>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AcknowledgementBatch<'_> {
    fn default() -> Self {
        Self {
            first_offset: 0,
            last_offset: 0,
            acknowledge_types: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AcknowledgementBatch<'a> {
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
            acknowledge_types: r.array_of(form, Reader::i8)?,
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
        w.array_of(form, &self.acknowledge_types, Writer::i8)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AcknowledgementBatch<'static> {
        AcknowledgementBatch {
            first_offset: self.first_offset,
            last_offset: self.last_offset,
            acknowledge_types: self.acknowledge_types,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ShareFetchRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct ForgottenTopic<'a> {
    /// Id of the topic.
    ///
    /// Versions 1 to 2.
    pub topic_id: Uuid,
    /// Indexes of the partitions to remove from the session.
    ///
    /// Versions 1 to 2.
    pub partitions: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ForgottenTopic<'_> {
    fn default() -> Self {
        Self {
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
    pub fn into_owned(self) -> ForgottenTopic<'static> {
        ForgottenTopic {
            topic_id: self.topic_id,
            partitions: self.partitions,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

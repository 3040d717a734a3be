// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Acknowledges records that a member of a share group acquired.
#[derive(Clone, Debug, PartialEq)]
pub struct ShareAcknowledgeRequest<'a> {
    /// Id of the share group.
    ///
    /// Versions 1 to 2, nullable. Default: `None`.
    pub group_id: Option<Cow<'a, str>>,
    /// Id of the member within its group.
    ///
    /// Versions 1 to 2, nullable. Default: empty, not `None`.
    pub member_id: Option<Cow<'a, str>>,
    /// Epoch of the share session, which a `ShareFetch` has started; -1 ends the session.
    ///
    /// Versions 1 to 2.
    pub share_session_epoch: i32,
    /// Whether any acknowledgement in the request is of the type renew.
    ///
    /// Version 2. Other versions refuse any value but the default.
    pub is_renew_ack: bool,
    /// The acknowledgements, by topic.
    ///
    /// Versions 1 to 2.
    pub topics: Vec<AcknowledgeTopic<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ShareAcknowledgeRequest<'_> {
    fn default() -> Self {
        Self {
            group_id: None,
            member_id: Some(Cow::Borrowed("")),
            share_session_epoch: 0,
            is_renew_ack: false,
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ShareAcknowledgeRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(79);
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
            return Err(cannot_decode_version(r, "ShareAcknowledgeRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            group_id: r.nullable_string_as(form)?,
            member_id: r.nullable_string_as(form)?,
            share_session_epoch: r.i32()?,
            is_renew_ack: if version >= 2 { r.bool()? } else { false },
            topics: r.array(form, version, AcknowledgeTopic::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=2) {
            return Err(cannot_encode_version("ShareAcknowledgeRequest", version));
        }
        let form = Form::of(version >= 0);
        match &self.group_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        match &self.member_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i32(self.share_session_epoch);
        if version >= 2 { w.bool(self.is_renew_ack); } else if self.is_renew_ack {
            return Err(not_in_version("isRenewAck", version));
        }
        w.array(form, &self.topics, version, AcknowledgeTopic::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ShareAcknowledgeRequest<'static> {
        ShareAcknowledgeRequest {
            group_id: self.group_id.map(|value| Cow::Owned(value.into_owned())),
            member_id: self.member_id.map(|value| Cow::Owned(value.into_owned())),
            share_session_epoch: self.share_session_epoch,
            is_renew_ack: self.is_renew_ack,
            topics: self.topics.into_iter().map(AcknowledgeTopic::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for ShareAcknowledgeRequest<'_> {
    const API_KEY: ApiKey = ShareAcknowledgeRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ShareAcknowledgeRequest::encode(self, w, version)
    }
}

/// A struct within [`ShareAcknowledgeRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct AcknowledgeTopic<'a> {
    /// Id of the topic.
    ///
    /// Versions 1 to 2.
    pub topic_id: Uuid,
    /// The partitions of the topic that the request is about.
    ///
    /// Versions 1 to 2.
    pub partitions: Vec<AcknowledgePartition<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AcknowledgeTopic<'_> {
    fn default() -> Self {
        Self {
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AcknowledgeTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            topic_id: r.uuid()?,
            partitions: r.array(form, version, AcknowledgePartition::decode)?,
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
        w.array(form, &self.partitions, version, AcknowledgePartition::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AcknowledgeTopic<'static> {
        AcknowledgeTopic {
            topic_id: self.topic_id,
            partitions: self.partitions.into_iter().map(AcknowledgePartition::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ShareAcknowledgeRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct AcknowledgePartition<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 1 to 2.
    pub partition_index: i32,
    /// The ranges of offsets to acknowledge, in ascending order.
    ///
    /// Versions 1 to 2.
    pub acknowledgement_batches: Vec<AcknowledgementBatch<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AcknowledgePartition<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            acknowledgement_batches: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AcknowledgePartition<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            partition_index: r.i32()?,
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
        w.array(form, &self.acknowledgement_batches, version, AcknowledgementBatch::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AcknowledgePartition<'static> {
        AcknowledgePartition {
            partition_index: self.partition_index,
            acknowledgement_batches: self.acknowledgement_batches.into_iter().map(AcknowledgementBatch::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ShareAcknowledgeRequest`].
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

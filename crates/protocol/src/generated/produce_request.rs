// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Appends record batches to partitions.
#[derive(Clone, Debug, PartialEq)]
pub struct ProduceRequest<'a> {
    /// Null if the records belong to no transaction.
    ///
    /// Versions 3 to 13, nullable. Default: `None`.
    pub transactional_id: Option<Cow<'a, str>>,
    /// The replicas that must have the records before the broker responds: 1 the leader, -1 all in-sync replicas; with 0 there is no response.
    ///
    /// Versions 3 to 13.
    pub acks: i16,
    /// How long the broker may wait before it responds.
    ///
    /// Versions 3 to 13.
    pub timeout_ms: i32,
    /// The records, by topic.
    ///
    /// Versions 3 to 13.
    pub topic_data: Vec<TopicProduceData<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ProduceRequest<'_> {
    fn default() -> Self {
        Self {
            transactional_id: None,
            acks: 0,
            timeout_ms: 0,
            topic_data: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ProduceRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(0);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 3;
    /// The newest version.
    pub const MAX_VERSION: i16 = 13;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 9;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 3..=13) {
            return Err(cannot_decode_version(r, "ProduceRequest", version));
        }
        let form = Form::of(version >= 9);
        Ok(Self {
            transactional_id: r.nullable_string_as(form)?,
            acks: r.i16()?,
            timeout_ms: r.i32()?,
            topic_data: r.array(form, version, TopicProduceData::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 3..=13) {
            return Err(cannot_encode_version("ProduceRequest", version));
        }
        let form = Form::of(version >= 9);
        match &self.transactional_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i16(self.acks);
        w.i32(self.timeout_ms);
        w.array(form, &self.topic_data, version, TopicProduceData::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ProduceRequest<'static> {
        ProduceRequest {
            transactional_id: self.transactional_id.map(|value| Cow::Owned(value.into_owned())),
            acks: self.acks,
            timeout_ms: self.timeout_ms,
            topic_data: self.topic_data.into_iter().map(TopicProduceData::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for ProduceRequest<'_> {
    const API_KEY: ApiKey = ProduceRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ProduceRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topic_data, |it| topic_names::name(&mut it.name, &mut keep));
    }
}

/// A struct within [`ProduceRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicProduceData<'a> {
    /// Name of the topic.
    ///
    /// Versions 3 to 12. Other versions need `topic_id`, and refuse this field without it.
    pub name: Cow<'a, str>,
    /// Id of the topic, from `Metadata`.
    ///
    /// Version 13. Other versions need `name`, and refuse this field without it.
    pub topic_id: Uuid,
    /// The records, by partition.
    ///
    /// Versions 3 to 13.
    pub partition_data: Vec<PartitionProduceData<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicProduceData<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            topic_id: Uuid::ZERO,
            partition_data: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopicProduceData<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 9);
        Ok(Self {
            name: if version <= 12 { r.string_as(form)? } else { Cow::Borrowed("") },
            topic_id: if version >= 13 { r.uuid()? } else { Uuid::ZERO },
            partition_data: r.array(form, version, PartitionProduceData::decode)?,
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
        if version <= 12 { w.string_as(form, &self.name)?; } else if !self.name.is_empty() && self.topic_id == Uuid::ZERO {
            return Err(needs_other("TopicProduceData::name", version, "topic_id"));
        }
        if version >= 13 { w.uuid(self.topic_id); } else if self.topic_id != Uuid::ZERO && self.name.is_empty() {
            return Err(needs_other("TopicProduceData::topic_id", version, "name"));
        }
        w.array(form, &self.partition_data, version, PartitionProduceData::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicProduceData<'static> {
        TopicProduceData {
            name: Cow::Owned(self.name.into_owned()),
            topic_id: self.topic_id,
            partition_data: self.partition_data.into_iter().map(PartitionProduceData::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ProduceRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionProduceData<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 3 to 13.
    pub index: i32,
    /// The record batch to append.
    ///
    /// Versions 3 to 13, nullable. Default: empty, not `None`.
    pub records: Option<Records<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for PartitionProduceData<'_> {
    fn default() -> Self {
        Self {
            index: 0,
            records: Some(Records::View(&[])),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> PartitionProduceData<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 9);
        Ok(Self {
            index: r.i32()?,
            records: r.nullable_bytes_as(form)?.map(Records::View),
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
        w.i32(self.index);
        match &self.records { Some(value) => { value.encode(w, form)?; } None => { w.nullable_bytes_as(form, None)?; } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> PartitionProduceData<'static> {
        PartitionProduceData {
            index: self.index,
            records: self.records.map(|value| value.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

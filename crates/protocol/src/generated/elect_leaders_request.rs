// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Elects the preferred or an unclean leader of partitions.
#[derive(Clone, Debug, PartialEq)]
pub struct ElectLeadersRequest<'a> {
    /// Kind of election: 0 of the preferred leader, 1 unclean.
    ///
    /// Versions 1 to 2. Other versions refuse any value but the default.
    pub election_type: i8,
    /// The partitions; null for all.
    ///
    /// Versions 0 to 2, nullable. Default: empty, not `None`.
    pub topic_partitions: Option<Vec<TopicPartitions<'a>>>,
    /// How long the broker may wait before it responds.
    ///
    /// Versions 0 to 2. Default: `60000`.
    pub timeout_ms: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ElectLeadersRequest<'_> {
    fn default() -> Self {
        Self {
            election_type: 0,
            topic_partitions: Some(Vec::new()),
            timeout_ms: 60000,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ElectLeadersRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(43);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 2;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 2;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_decode_version(r, "ElectLeadersRequest", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            election_type: if version >= 1 { r.i8()? } else { 0 },
            topic_partitions: r.nullable_array(form, version, TopicPartitions::decode)?,
            timeout_ms: r.i32()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_encode_version("ElectLeadersRequest", version));
        }
        let form = Form::of(version >= 2);
        if version >= 1 { w.i8(self.election_type); } else if self.election_type != 0 {
            return Err(not_in_version("electionType", version));
        }
        match &self.topic_partitions { Some(value) => { w.array(form, value, version, TopicPartitions::encode)?; } None => { w.null_array_as(form); } }
        w.i32(self.timeout_ms);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ElectLeadersRequest<'static> {
        ElectLeadersRequest {
            election_type: self.election_type,
            topic_partitions: self.topic_partitions.map(|value| value.into_iter().map(TopicPartitions::into_owned).collect()),
            timeout_ms: self.timeout_ms,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for ElectLeadersRequest<'_> {
    const API_KEY: ApiKey = ElectLeadersRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ElectLeadersRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::nullable(&mut self.topic_partitions, |it| topic_names::list(it, |it| topic_names::name(&mut it.topic, &mut keep)));
    }
}

/// A struct within [`ElectLeadersRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicPartitions<'a> {
    /// Name of the topic.
    ///
    /// Versions 0 to 2.
    pub topic: Cow<'a, str>,
    /// Indexes of the partitions.
    ///
    /// Versions 0 to 2.
    pub partitions: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicPartitions<'_> {
    fn default() -> Self {
        Self {
            topic: Cow::Borrowed(""),
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopicPartitions<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 2);
        Ok(Self {
            topic: r.string_as(form)?,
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
        let form = Form::of(version >= 2);
        w.string_as(form, &self.topic)?;
        w.array_of(form, &self.partitions, Writer::i32)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicPartitions<'static> {
        TopicPartitions {
            topic: Cow::Owned(self.topic.into_owned()),
            partitions: self.partitions,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

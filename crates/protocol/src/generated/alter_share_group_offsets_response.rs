// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `AlterShareGroupOffsets`: the result for each partition.
#[derive(Clone, Debug, PartialEq)]
pub struct AlterShareGroupOffsetsResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Version 0.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Version 0.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Version 0, nullable. Default: `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// The results, by topic.
    ///
    /// Version 0.
    pub responses: Vec<AlterShareGroupOffsetsResponseTopic<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AlterShareGroupOffsetsResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            error_message: None,
            responses: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AlterShareGroupOffsetsResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(91);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_decode_version(r, "AlterShareGroupOffsetsResponse", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            error_message: r.nullable_string_as(form)?,
            responses: r.array(form, version, AlterShareGroupOffsetsResponseTopic::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("AlterShareGroupOffsetsResponse", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.throttle_time_ms);
        w.i16(self.error_code.0);
        match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.array(form, &self.responses, version, AlterShareGroupOffsetsResponseTopic::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AlterShareGroupOffsetsResponse<'static> {
        AlterShareGroupOffsetsResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            responses: self.responses.into_iter().map(AlterShareGroupOffsetsResponseTopic::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for AlterShareGroupOffsetsResponse<'_> {
    const API_KEY: ApiKey = AlterShareGroupOffsetsResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        AlterShareGroupOffsetsResponse::encode(self, w, version)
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

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.responses, |it| topic_names::name(&mut it.topic_name, &mut keep));
    }
}

/// A struct within [`AlterShareGroupOffsetsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct AlterShareGroupOffsetsResponseTopic<'a> {
    /// Name of the topic.
    ///
    /// Version 0.
    pub topic_name: Cow<'a, str>,
    /// Id of the topic.
    ///
    /// Version 0.
    pub topic_id: Uuid,
    /// The result for each partition.
    ///
    /// Version 0.
    pub partitions: Vec<AlterShareGroupOffsetsResponsePartition<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AlterShareGroupOffsetsResponseTopic<'_> {
    fn default() -> Self {
        Self {
            topic_name: Cow::Borrowed(""),
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AlterShareGroupOffsetsResponseTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            topic_name: r.string_as(form)?,
            topic_id: r.uuid()?,
            partitions: r.array(form, version, AlterShareGroupOffsetsResponsePartition::decode)?,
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
        w.uuid(self.topic_id);
        w.array(form, &self.partitions, version, AlterShareGroupOffsetsResponsePartition::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AlterShareGroupOffsetsResponseTopic<'static> {
        AlterShareGroupOffsetsResponseTopic {
            topic_name: Cow::Owned(self.topic_name.into_owned()),
            topic_id: self.topic_id,
            partitions: self.partitions.into_iter().map(AlterShareGroupOffsetsResponsePartition::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`AlterShareGroupOffsetsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct AlterShareGroupOffsetsResponsePartition<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Version 0.
    pub partition_index: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Version 0.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Version 0, nullable. Default: `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AlterShareGroupOffsetsResponsePartition<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            error_code: ErrorCode::NONE,
            error_message: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AlterShareGroupOffsetsResponsePartition<'a> {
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
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AlterShareGroupOffsetsResponsePartition<'static> {
        AlterShareGroupOffsetsResponsePartition {
            partition_index: self.partition_index,
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `DeleteTopics`: the result for each topic.
#[derive(Clone, Debug, PartialEq)]
pub struct DeleteTopicsResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 1 to 6.
    pub throttle_time_ms: i32,
    /// The results, by topic.
    ///
    /// Versions 1 to 6.
    pub responses: Vec<DeletableTopicResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DeleteTopicsResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            responses: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DeleteTopicsResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(20);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 6;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 4;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 1..=6) {
            return Err(cannot_decode_version(r, "DeleteTopicsResponse", version));
        }
        let form = Form::of(version >= 4);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            responses: r.array(form, version, DeletableTopicResult::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=6) {
            return Err(cannot_encode_version("DeleteTopicsResponse", version));
        }
        let form = Form::of(version >= 4);
        w.i32(self.throttle_time_ms);
        w.array(form, &self.responses, version, DeletableTopicResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DeleteTopicsResponse<'static> {
        DeleteTopicsResponse {
            throttle_time_ms: self.throttle_time_ms,
            responses: self.responses.into_iter().map(DeletableTopicResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for DeleteTopicsResponse<'_> {
    const API_KEY: ApiKey = DeleteTopicsResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DeleteTopicsResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        for part in &self.responses {
            visit(part.error_code);
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.responses, |it| topic_names::nullable(&mut it.name, |it| topic_names::name(it, &mut keep)));
    }
}

/// A struct within [`DeleteTopicsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DeletableTopicResult<'a> {
    /// Name of the topic; null if the request had an id that is unknown.
    ///
    /// Versions 1 to 6, nullable in version 6. Default: empty, not `None`.
    pub name: Option<Cow<'a, str>>,
    /// Id of the topic, or zero if it is unknown.
    ///
    /// Version 6. Other versions leave it out.
    pub topic_id: Uuid,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 1 to 6.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Versions 5 to 6, nullable. Other versions leave it out. Default: `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DeletableTopicResult<'_> {
    fn default() -> Self {
        Self {
            name: Some(Cow::Borrowed("")),
            topic_id: Uuid::ZERO,
            error_code: ErrorCode::NONE,
            error_message: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DeletableTopicResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 4);
        Ok(Self {
            name: if version >= 6 { r.nullable_string_as(form)? } else { Some(r.string_as(form)?) },
            topic_id: if version >= 6 { r.uuid()? } else { Uuid::ZERO },
            error_code: ErrorCode(r.i16()?),
            error_message: if version >= 5 { r.nullable_string_as(form)? } else { None },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 4);
        match &self.name { Some(value) => { w.string_as(form, value)?; } None => { if version >= 6 { w.nullable_string_as(form, None)?; } else { return Err(null_in_version("name", version)); } } }
        if version >= 6 { w.uuid(self.topic_id); }
        w.i16(self.error_code.0);
        if version >= 5 { match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DeletableTopicResult<'static> {
        DeletableTopicResult {
            name: self.name.map(|value| Cow::Owned(value.into_owned())),
            topic_id: self.topic_id,
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

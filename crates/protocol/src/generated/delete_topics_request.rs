// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Deletes topics by name or id.
#[derive(Clone, Debug, PartialEq)]
pub struct DeleteTopicsRequest<'a> {
    /// The topics to delete, each by name or by id.
    ///
    /// Version 6. Other versions refuse any value but the default.
    pub topics: Vec<DeleteTopicState<'a>>,
    /// The topics that are to be deleted, by name.
    ///
    /// Versions 1 to 5. Other versions need `topics`, and refuse this field without it.
    pub topic_names: Vec<Cow<'a, str>>,
    /// How long the broker may wait before it responds.
    ///
    /// Versions 1 to 6.
    pub timeout_ms: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DeleteTopicsRequest<'_> {
    fn default() -> Self {
        Self {
            topics: Vec::new(),
            topic_names: Vec::new(),
            timeout_ms: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DeleteTopicsRequest<'a> {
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
            return Err(cannot_decode_version(r, "DeleteTopicsRequest", version));
        }
        let form = Form::of(version >= 4);
        Ok(Self {
            topics: if version >= 6 { r.array(form, version, DeleteTopicState::decode)? } else { Vec::new() },
            topic_names: if version <= 5 { r.strings(form)? } else { Vec::new() },
            timeout_ms: r.i32()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=6) {
            return Err(cannot_encode_version("DeleteTopicsRequest", version));
        }
        let form = Form::of(version >= 4);
        if version >= 6 { w.array(form, &self.topics, version, DeleteTopicState::encode)?; } else if !self.topics.is_empty() {
            return Err(not_in_version("topics", version));
        }
        if version <= 5 { w.strings(form, &self.topic_names)?; } else if !self.topic_names.is_empty() && self.topics.is_empty() {
            return Err(needs_other("DeleteTopicsRequest::topic_names", version, "topics"));
        }
        w.i32(self.timeout_ms);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DeleteTopicsRequest<'static> {
        DeleteTopicsRequest {
            topics: self.topics.into_iter().map(DeleteTopicState::into_owned).collect(),
            topic_names: self.topic_names.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            timeout_ms: self.timeout_ms,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for DeleteTopicsRequest<'_> {
    const API_KEY: ApiKey = DeleteTopicsRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DeleteTopicsRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::nullable(&mut it.name, |it| topic_names::name(it, &mut keep)));
        topic_names::list(&mut self.topic_names, |it| topic_names::name(it, &mut keep));
    }
}

/// A struct within [`DeleteTopicsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct DeleteTopicState<'a> {
    /// Name of the topic; null to delete by id.
    ///
    /// Version 6, nullable. Default: `None`.
    pub name: Option<Cow<'a, str>>,
    /// Id of the topic; zero to delete by name.
    ///
    /// Version 6.
    pub topic_id: Uuid,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DeleteTopicState<'_> {
    fn default() -> Self {
        Self {
            name: None,
            topic_id: Uuid::ZERO,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DeleteTopicState<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 4);
        Ok(Self {
            name: if version >= 6 { r.nullable_string_as(form)? } else { None },
            topic_id: if version >= 6 { r.uuid()? } else { Uuid::ZERO },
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
        if version >= 6 { match &self.name { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.name.is_some() {
            return Err(not_in_version("name", version));
        }
        if version >= 6 { w.uuid(self.topic_id); } else if self.topic_id != Uuid::ZERO {
            return Err(not_in_version("topicId", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DeleteTopicState<'static> {
        DeleteTopicState {
            name: self.name.map(|value| Cow::Owned(value.into_owned())),
            topic_id: self.topic_id,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

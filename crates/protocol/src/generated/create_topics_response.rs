// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `CreateTopics`: the result for each topic, with its configuration.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateTopicsResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 2 to 7.
    pub throttle_time_ms: i32,
    /// The results, by topic.
    ///
    /// Versions 2 to 7.
    pub topics: Vec<CreatableTopicResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CreateTopicsResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CreateTopicsResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(19);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 2;
    /// The newest version.
    pub const MAX_VERSION: i16 = 7;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 5;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 2..=7) {
            return Err(cannot_decode_version(r, "CreateTopicsResponse", version));
        }
        let form = Form::of(version >= 5);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            topics: r.array(form, version, CreatableTopicResult::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 2..=7) {
            return Err(cannot_encode_version("CreateTopicsResponse", version));
        }
        let form = Form::of(version >= 5);
        w.i32(self.throttle_time_ms);
        w.array(form, &self.topics, version, CreatableTopicResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> CreateTopicsResponse<'static> {
        CreateTopicsResponse {
            throttle_time_ms: self.throttle_time_ms,
            topics: self.topics.into_iter().map(CreatableTopicResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for CreateTopicsResponse<'_> {
    const API_KEY: ApiKey = CreateTopicsResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        CreateTopicsResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        for part in &self.topics {
            visit(part.error_code);
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.name, &mut keep));
    }
}

/// A struct within [`CreateTopicsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct CreatableTopicResult<'a> {
    /// Name of the topic.
    ///
    /// Versions 2 to 7.
    pub name: Cow<'a, str>,
    /// Id of the topic, or zero if it is unknown.
    ///
    /// Version 7. Other versions leave it out.
    pub topic_id: Uuid,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 2 to 7.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Versions 2 to 7, nullable. Default: empty, not `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Error code that says why the topic's settings are not returned; 0 if they are.
    ///
    /// Versions 5 to 7, tagged. Other versions leave it out.
    pub topic_config_error_code: i16,
    /// Number of partitions of the new topic, or -1 if it cannot be returned.
    ///
    /// Versions 5 to 7. Other versions leave it out. Default: `-1`.
    pub num_partitions: i32,
    /// Replicas of each partition of the new topic, or -1 if the number cannot be returned.
    ///
    /// Versions 5 to 7. Other versions leave it out. Default: `-1`.
    pub replication_factor: i16,
    /// All settings of the new topic; null or empty if they cannot be returned.
    ///
    /// Versions 5 to 7, nullable. Other versions leave it out. Default: empty, not `None`.
    pub configs: Option<Vec<CreatableTopicConfigs<'a>>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CreatableTopicResult<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            topic_id: Uuid::ZERO,
            error_code: ErrorCode::NONE,
            error_message: Some(Cow::Borrowed("")),
            topic_config_error_code: 0,
            num_partitions: -1,
            replication_factor: -1,
            configs: Some(Vec::new()),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CreatableTopicResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 5);
        let mut value = Self {
            name: r.string_as(form)?,
            topic_id: if version >= 7 { r.uuid()? } else { Uuid::ZERO },
            error_code: ErrorCode(r.i16()?),
            error_message: r.nullable_string_as(form)?,
            topic_config_error_code: 0,
            num_partitions: if version >= 5 { r.i32()? } else { -1 },
            replication_factor: if version >= 5 { r.i16()? } else { -1 },
            configs: if version >= 5 { r.nullable_array(form, version, CreatableTopicConfigs::decode)? } else { Some(Vec::new()) },
            unknown_tags: UnknownTags::default(),
        };
        if has_tags(r, form) {
            let mut section = TagSection::begin(r)?;
            while let Some(tag) = section.next(r)? {
                match tag {
                    0 => value.topic_config_error_code = r.i16()?,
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
        let form = Form::of(version >= 5);
        w.string_as(form, &self.name)?;
        if version >= 7 { w.uuid(self.topic_id); }
        w.i16(self.error_code.0);
        match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        if version >= 5 { w.i32(self.num_partitions); }
        if version >= 5 { w.i16(self.replication_factor); }
        if version >= 5 { match &self.configs { Some(value) => { w.array(form, value, version, CreatableTopicConfigs::encode)?; } None => { w.null_array_as(form); } } }
        if form == Form::Compact {
            let has_0 = self.topic_config_error_code != 0;
            tag_count(w, self.unknown_tags.count() + usize::from(has_0))?;
            if has_0 {
                w.uvarint(0);
                let mark = w.begin_sized();
                w.i16(self.topic_config_error_code);
                w.end_sized(mark);
            }
            self.unknown_tags.encode_between(w, 1, u32::MAX);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> CreatableTopicResult<'static> {
        CreatableTopicResult {
            name: Cow::Owned(self.name.into_owned()),
            topic_id: self.topic_id,
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            topic_config_error_code: self.topic_config_error_code,
            num_partitions: self.num_partitions,
            replication_factor: self.replication_factor,
            configs: self.configs.map(|value| value.into_iter().map(CreatableTopicConfigs::into_owned).collect()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`CreateTopicsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct CreatableTopicConfigs<'a> {
    /// Name of the setting.
    ///
    /// Versions 5 to 7.
    pub name: Cow<'a, str>,
    /// Value of the setting; null if it is unset or a secret.
    ///
    /// Versions 5 to 7, nullable. Default: empty, not `None`.
    pub value: Option<Cow<'a, str>>,
    /// Whether the value can be changed only by a restart of the broker.
    ///
    /// Versions 5 to 7.
    pub read_only: bool,
    /// Where the value was set: 1 topic, 2 broker, 3 default of all brokers, 4 broker's file, 5 nowhere (it is Kafka's default), 6 logger, 7 client metrics, 8 group.
    ///
    /// Versions 5 to 7. Default: `-1`.
    pub config_source: i8,
    /// Whether the value is a secret and therefore null.
    ///
    /// Versions 5 to 7.
    pub is_sensitive: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CreatableTopicConfigs<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            value: Some(Cow::Borrowed("")),
            read_only: false,
            config_source: -1,
            is_sensitive: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CreatableTopicConfigs<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 5);
        Ok(Self {
            name: if version >= 5 { r.string_as(form)? } else { Cow::Borrowed("") },
            value: if version >= 5 { r.nullable_string_as(form)? } else { Some(Cow::Borrowed("")) },
            read_only: if version >= 5 { r.bool()? } else { false },
            config_source: if version >= 5 { r.i8()? } else { -1 },
            is_sensitive: if version >= 5 { r.bool()? } else { false },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 5);
        if version >= 5 { w.string_as(form, &self.name)?; } else if !self.name.is_empty() {
            return Err(not_in_version("name", version));
        }
        if version >= 5 { match &self.value { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.value.as_ref().is_none_or(|value| !value.is_empty()) {
            return Err(not_in_version("value", version));
        }
        if version >= 5 { w.bool(self.read_only); } else if self.read_only {
            return Err(not_in_version("readOnly", version));
        }
        if version >= 5 { w.i8(self.config_source); }
        if version >= 5 { w.bool(self.is_sensitive); } else if self.is_sensitive {
            return Err(not_in_version("isSensitive", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> CreatableTopicConfigs<'static> {
        CreatableTopicConfigs {
            name: Cow::Owned(self.name.into_owned()),
            value: self.value.map(|value| Cow::Owned(value.into_owned())),
            read_only: self.read_only,
            config_source: self.config_source,
            is_sensitive: self.is_sensitive,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `DescribeConfigs`: the entries, their source and synonyms by resource.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeConfigsResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 1 to 4.
    pub throttle_time_ms: i32,
    /// The result for each resource.
    ///
    /// Versions 1 to 4.
    pub results: Vec<DescribeConfigsResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeConfigsResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            results: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeConfigsResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(32);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 4;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 4;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 1..=4) {
            return Err(cannot_decode_version(r, "DescribeConfigsResponse", version));
        }
        let form = Form::of(version >= 4);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            results: r.array(form, version, DescribeConfigsResult::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=4) {
            return Err(cannot_encode_version("DescribeConfigsResponse", version));
        }
        let form = Form::of(version >= 4);
        w.i32(self.throttle_time_ms);
        w.array(form, &self.results, version, DescribeConfigsResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeConfigsResponse<'static> {
        DescribeConfigsResponse {
            throttle_time_ms: self.throttle_time_ms,
            results: self.results.into_iter().map(DescribeConfigsResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for DescribeConfigsResponse<'_> {
    const API_KEY: ApiKey = DescribeConfigsResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DescribeConfigsResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        for part in &self.results {
            visit(part.error_code);
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.results, |it| topic_names::resource(it.resource_type, Some(&mut it.resource_name), &mut keep));
    }
}

/// A struct within [`DescribeConfigsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeConfigsResult<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 1 to 4.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Versions 1 to 4, nullable. Default: empty, not `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Type of the resource: 2 topic, 4 broker, 8 broker's loggers, 16 client metrics, 32 group.
    ///
    /// Versions 1 to 4.
    pub resource_type: i8,
    /// Name of the resource; for a broker its node id, or empty for the default of all brokers.
    ///
    /// Versions 1 to 4.
    pub resource_name: Cow<'a, str>,
    /// The settings of the resource.
    ///
    /// Versions 1 to 4.
    pub configs: Vec<DescribeConfigsResourceResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeConfigsResult<'_> {
    fn default() -> Self {
        Self {
            error_code: ErrorCode::NONE,
            error_message: Some(Cow::Borrowed("")),
            resource_type: 0,
            resource_name: Cow::Borrowed(""),
            configs: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeConfigsResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 4);
        Ok(Self {
            error_code: ErrorCode(r.i16()?),
            error_message: r.nullable_string_as(form)?,
            resource_type: r.i8()?,
            resource_name: r.string_as(form)?,
            configs: r.array(form, version, DescribeConfigsResourceResult::decode)?,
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
        w.i16(self.error_code.0);
        match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i8(self.resource_type);
        w.string_as(form, &self.resource_name)?;
        w.array(form, &self.configs, version, DescribeConfigsResourceResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeConfigsResult<'static> {
        DescribeConfigsResult {
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            resource_type: self.resource_type,
            resource_name: Cow::Owned(self.resource_name.into_owned()),
            configs: self.configs.into_iter().map(DescribeConfigsResourceResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`DescribeConfigsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeConfigsResourceResult<'a> {
    /// Name of the setting.
    ///
    /// Versions 1 to 4.
    pub name: Cow<'a, str>,
    /// Value of the setting; null if it is unset or a secret.
    ///
    /// Versions 1 to 4, nullable. Default: empty, not `None`.
    pub value: Option<Cow<'a, str>>,
    /// Whether the value can be changed only by a restart of the broker.
    ///
    /// Versions 1 to 4.
    pub read_only: bool,
    /// Where the value was set: 1 topic, 2 broker, 3 default of all brokers, 4 broker's file, 5 nowhere (it is Kafka's default), 6 logger, 7 client metrics, 8 group.
    ///
    /// Versions 1 to 4. Default: `-1`.
    pub config_source: i8,
    /// Whether the value is a secret and therefore null.
    ///
    /// Versions 1 to 4.
    pub is_sensitive: bool,
    /// The places that set a value, the one that takes precedence first; empty unless they were requested.
    ///
    /// Versions 1 to 4.
    pub synonyms: Vec<DescribeConfigsSynonym<'a>>,
    /// Type of the value: 0 unknown, 1 boolean, 2 string, 3 int, 4 short, 5 long, 6 double, 7 list, 8 class, 9 password.
    ///
    /// Versions 3 to 4. Other versions leave it out.
    pub config_type: i8,
    /// Description of the setting; null unless it was requested.
    ///
    /// Versions 3 to 4, nullable. Other versions leave it out. Default: empty, not `None`.
    pub documentation: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeConfigsResourceResult<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            value: Some(Cow::Borrowed("")),
            read_only: false,
            config_source: -1,
            is_sensitive: false,
            synonyms: Vec::new(),
            config_type: 0,
            documentation: Some(Cow::Borrowed("")),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeConfigsResourceResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 4);
        Ok(Self {
            name: r.string_as(form)?,
            value: r.nullable_string_as(form)?,
            read_only: r.bool()?,
            config_source: r.i8()?,
            is_sensitive: r.bool()?,
            synonyms: r.array(form, version, DescribeConfigsSynonym::decode)?,
            config_type: if version >= 3 { r.i8()? } else { 0 },
            documentation: if version >= 3 { r.nullable_string_as(form)? } else { Some(Cow::Borrowed("")) },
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
        w.string_as(form, &self.name)?;
        match &self.value { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.bool(self.read_only);
        w.i8(self.config_source);
        w.bool(self.is_sensitive);
        w.array(form, &self.synonyms, version, DescribeConfigsSynonym::encode)?;
        if version >= 3 { w.i8(self.config_type); }
        if version >= 3 { match &self.documentation { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeConfigsResourceResult<'static> {
        DescribeConfigsResourceResult {
            name: Cow::Owned(self.name.into_owned()),
            value: self.value.map(|value| Cow::Owned(value.into_owned())),
            read_only: self.read_only,
            config_source: self.config_source,
            is_sensitive: self.is_sensitive,
            synonyms: self.synonyms.into_iter().map(DescribeConfigsSynonym::into_owned).collect(),
            config_type: self.config_type,
            documentation: self.documentation.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`DescribeConfigsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeConfigsSynonym<'a> {
    /// Name of the setting in that place, such as `log.retention.ms` for a topic's `retention.ms`.
    ///
    /// Versions 1 to 4.
    pub name: Cow<'a, str>,
    /// Value of the setting; null if it is unset or a secret.
    ///
    /// Versions 1 to 4, nullable. Default: empty, not `None`.
    pub value: Option<Cow<'a, str>>,
    /// The place of this value, numbered as in `config_source`.
    ///
    /// Versions 1 to 4.
    pub source: i8,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeConfigsSynonym<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            value: Some(Cow::Borrowed("")),
            source: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeConfigsSynonym<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 4);
        Ok(Self {
            name: r.string_as(form)?,
            value: r.nullable_string_as(form)?,
            source: r.i8()?,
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
        w.string_as(form, &self.name)?;
        match &self.value { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i8(self.source);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeConfigsSynonym<'static> {
        DescribeConfigsSynonym {
            name: Cow::Owned(self.name.into_owned()),
            value: self.value.map(|value| Cow::Owned(value.into_owned())),
            source: self.source,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

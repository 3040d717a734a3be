// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks for the configuration of topics, brokers, groups and clients.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeConfigsRequest<'a> {
    /// The resources whose settings are wanted.
    ///
    /// Versions 1 to 4.
    pub resources: Vec<DescribeConfigsResource<'a>>,
    /// Whether to return all places from which each setting could get its value.
    ///
    /// Versions 1 to 4.
    pub include_synonyms: bool,
    /// Whether to return the description of each setting.
    ///
    /// Versions 3 to 4. Other versions refuse any value but the default.
    pub include_documentation: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeConfigsRequest<'_> {
    fn default() -> Self {
        Self {
            resources: Vec::new(),
            include_synonyms: false,
            include_documentation: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeConfigsRequest<'a> {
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
            return Err(cannot_decode_version(r, "DescribeConfigsRequest", version));
        }
        let form = Form::of(version >= 4);
        Ok(Self {
            resources: r.array(form, version, DescribeConfigsResource::decode)?,
            include_synonyms: r.bool()?,
            include_documentation: if version >= 3 { r.bool()? } else { false },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=4) {
            return Err(cannot_encode_version("DescribeConfigsRequest", version));
        }
        let form = Form::of(version >= 4);
        w.array(form, &self.resources, version, DescribeConfigsResource::encode)?;
        w.bool(self.include_synonyms);
        if version >= 3 { w.bool(self.include_documentation); } else if self.include_documentation {
            return Err(not_in_version("includeDocumentation", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeConfigsRequest<'static> {
        DescribeConfigsRequest {
            resources: self.resources.into_iter().map(DescribeConfigsResource::into_owned).collect(),
            include_synonyms: self.include_synonyms,
            include_documentation: self.include_documentation,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for DescribeConfigsRequest<'_> {
    const API_KEY: ApiKey = DescribeConfigsRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DescribeConfigsRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.resources, |it| topic_names::resource(it.resource_type, Some(&mut it.resource_name), &mut keep));
    }
}

/// A struct within [`DescribeConfigsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeConfigsResource<'a> {
    /// Type of the resource: 2 topic, 4 broker, 8 broker's loggers, 16 client metrics, 32 group.
    ///
    /// Versions 1 to 4.
    pub resource_type: i8,
    /// Name of the resource; for a broker its node id, or empty for the default of all brokers.
    ///
    /// Versions 1 to 4.
    pub resource_name: Cow<'a, str>,
    /// Names of the settings to return; null for all.
    ///
    /// Versions 1 to 4, nullable. Default: empty, not `None`.
    pub configuration_keys: Option<Vec<Cow<'a, str>>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeConfigsResource<'_> {
    fn default() -> Self {
        Self {
            resource_type: 0,
            resource_name: Cow::Borrowed(""),
            configuration_keys: Some(Vec::new()),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeConfigsResource<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 4);
        Ok(Self {
            resource_type: r.i8()?,
            resource_name: r.string_as(form)?,
            configuration_keys: r.nullable_strings(form)?,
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
        w.i8(self.resource_type);
        w.string_as(form, &self.resource_name)?;
        match &self.configuration_keys { Some(value) => { w.strings(form, value)?; } None => { w.null_array_as(form); } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeConfigsResource<'static> {
        DescribeConfigsResource {
            resource_type: self.resource_type,
            resource_name: Cow::Owned(self.resource_name.into_owned()),
            configuration_keys: self.configuration_keys.map(|value| value.into_iter().map(|item| Cow::Owned(item.into_owned())).collect()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks for the quotas that match a filter.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeClientQuotasRequest<'a> {
    /// Conditions that an entity must all meet.
    ///
    /// Versions 0 to 1.
    pub components: Vec<ComponentData<'a>>,
    /// Whether to leave out entities that have parts of other types than those in `components`.
    ///
    /// Versions 0 to 1.
    pub strict: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeClientQuotasRequest<'_> {
    fn default() -> Self {
        Self {
            components: Vec::new(),
            strict: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeClientQuotasRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(48);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 1;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 1;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_decode_version(r, "DescribeClientQuotasRequest", version));
        }
        let form = Form::of(version >= 1);
        Ok(Self {
            components: r.array(form, version, ComponentData::decode)?,
            strict: r.bool()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_encode_version("DescribeClientQuotasRequest", version));
        }
        let form = Form::of(version >= 1);
        w.array(form, &self.components, version, ComponentData::encode)?;
        w.bool(self.strict);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeClientQuotasRequest<'static> {
        DescribeClientQuotasRequest {
            components: self.components.into_iter().map(ComponentData::into_owned).collect(),
            strict: self.strict,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for DescribeClientQuotasRequest<'_> {
    const API_KEY: ApiKey = DescribeClientQuotasRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DescribeClientQuotasRequest::encode(self, w, version)
    }
}

/// A struct within [`DescribeClientQuotasRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct ComponentData<'a> {
    /// The entity type of the quota: `user`, `client-id` or `ip`.
    ///
    /// Versions 0 to 1.
    pub entity_type: Cow<'a, str>,
    /// Which entities of the type match: 0 the one named in `match`, 1 the default, 2 any that has this type.
    ///
    /// Versions 0 to 1.
    pub match_type: i8,
    /// Name that the entity must have if `match_type` is 0, else null.
    ///
    /// Versions 0 to 1, nullable. Default: empty, not `None`.
    pub match_: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ComponentData<'_> {
    fn default() -> Self {
        Self {
            entity_type: Cow::Borrowed(""),
            match_type: 0,
            match_: Some(Cow::Borrowed("")),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ComponentData<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 1);
        Ok(Self {
            entity_type: r.string_as(form)?,
            match_type: r.i8()?,
            match_: r.nullable_string_as(form)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 1);
        w.string_as(form, &self.entity_type)?;
        w.i8(self.match_type);
        match &self.match_ { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ComponentData<'static> {
        ComponentData {
            entity_type: Cow::Owned(self.entity_type.into_owned()),
            match_type: self.match_type,
            match_: self.match_.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

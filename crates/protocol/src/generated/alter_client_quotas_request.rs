// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Sets or removes quotas.
#[derive(Clone, Debug, PartialEq)]
pub struct AlterClientQuotasRequest<'a> {
    /// The changes, by entity.
    ///
    /// Versions 0 to 1.
    pub entries: Vec<EntryData<'a>>,
    /// Whether the request is only checked and changes nothing.
    ///
    /// Versions 0 to 1.
    pub validate_only: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AlterClientQuotasRequest<'_> {
    fn default() -> Self {
        Self {
            entries: Vec::new(),
            validate_only: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AlterClientQuotasRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(49);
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
            return Err(cannot_decode_version(r, "AlterClientQuotasRequest", version));
        }
        let form = Form::of(version >= 1);
        Ok(Self {
            entries: r.array(form, version, EntryData::decode)?,
            validate_only: r.bool()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_encode_version("AlterClientQuotasRequest", version));
        }
        let form = Form::of(version >= 1);
        w.array(form, &self.entries, version, EntryData::encode)?;
        w.bool(self.validate_only);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AlterClientQuotasRequest<'static> {
        AlterClientQuotasRequest {
            entries: self.entries.into_iter().map(EntryData::into_owned).collect(),
            validate_only: self.validate_only,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for AlterClientQuotasRequest<'_> {
    const API_KEY: ApiKey = AlterClientQuotasRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        AlterClientQuotasRequest::encode(self, w, version)
    }
}

/// A struct within [`AlterClientQuotasRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct EntryData<'a> {
    /// The parts that together identify whom the quota applies to, such as a user and a client id.
    ///
    /// Versions 0 to 1.
    pub entity: Vec<EntityData<'a>>,
    /// The quotas to set or remove.
    ///
    /// Versions 0 to 1.
    pub ops: Vec<OpData<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for EntryData<'_> {
    fn default() -> Self {
        Self {
            entity: Vec::new(),
            ops: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> EntryData<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 1);
        Ok(Self {
            entity: r.array(form, version, EntityData::decode)?,
            ops: r.array(form, version, OpData::decode)?,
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
        w.array(form, &self.entity, version, EntityData::encode)?;
        w.array(form, &self.ops, version, OpData::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> EntryData<'static> {
        EntryData {
            entity: self.entity.into_iter().map(EntityData::into_owned).collect(),
            ops: self.ops.into_iter().map(OpData::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`AlterClientQuotasRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct EntityData<'a> {
    /// The entity type of the quota: `user`, `client-id` or `ip`.
    ///
    /// Versions 0 to 1.
    pub entity_type: Cow<'a, str>,
    /// The user name, client id or IP address; null for the default of the entity type.
    ///
    /// Versions 0 to 1, nullable. Default: empty, not `None`.
    pub entity_name: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for EntityData<'_> {
    fn default() -> Self {
        Self {
            entity_type: Cow::Borrowed(""),
            entity_name: Some(Cow::Borrowed("")),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> EntityData<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 1);
        Ok(Self {
            entity_type: r.string_as(form)?,
            entity_name: r.nullable_string_as(form)?,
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
        match &self.entity_name { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> EntityData<'static> {
        EntityData {
            entity_type: Cow::Owned(self.entity_type.into_owned()),
            entity_name: self.entity_name.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`AlterClientQuotasRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct OpData<'a> {
    /// Name of the quota, such as `producer_byte_rate`.
    ///
    /// Versions 0 to 1.
    pub key: Cow<'a, str>,
    /// The limit, in the unit of the quota.
    ///
    /// Versions 0 to 1.
    pub value: f64,
    /// Whether the quota is removed instead of set.
    ///
    /// Versions 0 to 1.
    pub remove: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OpData<'_> {
    fn default() -> Self {
        Self {
            key: Cow::Borrowed(""),
            value: 0.0,
            remove: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OpData<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 1);
        Ok(Self {
            key: r.string_as(form)?,
            value: r.f64()?,
            remove: r.bool()?,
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
        w.string_as(form, &self.key)?;
        w.f64(self.value);
        w.bool(self.remove);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OpData<'static> {
        OpData {
            key: Cow::Owned(self.key.into_owned()),
            value: self.value,
            remove: self.remove,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// A quota of an entity is set or removed.
#[derive(Clone, Debug, PartialEq)]
pub struct ClientQuotaRecord<'a> {
    /// The parts that together identify whom the quota applies to, such as a user and a client id.
    ///
    /// Version 0.
    pub entity: Vec<EntityData<'a>>,
    /// Name of the quota, such as `producer_byte_rate`.
    ///
    /// Version 0.
    pub key: Cow<'a, str>,
    /// The limit, in the unit of the quota.
    ///
    /// Version 0.
    pub value: f64,
    /// Whether the quota is removed instead of set.
    ///
    /// Version 0.
    pub remove: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ClientQuotaRecord<'_> {
    fn default() -> Self {
        Self {
            entity: Vec::new(),
            key: Cow::Borrowed(""),
            value: 0.0,
            remove: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ClientQuotaRecord<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 14;
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            entity: r.array(form, version, EntityData::decode)?,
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
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.array(form, &self.entity, version, EntityData::encode)?;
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
    pub fn into_owned(self) -> ClientQuotaRecord<'static> {
        ClientQuotaRecord {
            entity: self.entity.into_iter().map(EntityData::into_owned).collect(),
            key: Cow::Owned(self.key.into_owned()),
            value: self.value,
            remove: self.remove,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ClientQuotaRecord`].
#[derive(Clone, Debug, PartialEq)]
pub struct EntityData<'a> {
    /// The entity type of the quota: `user`, `client-id` or `ip`.
    ///
    /// Version 0.
    pub entity_type: Cow<'a, str>,
    /// The user name, client id or IP address; null for the default of the entity type.
    ///
    /// Version 0, nullable. Default: empty, not `None`.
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
        let form = Form::of(version >= 0);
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
        let form = Form::of(version >= 0);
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

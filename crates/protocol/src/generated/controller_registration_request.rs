// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Registers a controller with its endpoints and features.
#[derive(Clone, Debug, PartialEq)]
pub struct ControllerRegistrationRequest<'a> {
    /// Node id of the controller.
    ///
    /// Version 0.
    pub controller_id: i32,
    /// Random id that the process chooses at every start.
    ///
    /// Version 0.
    pub incarnation_id: Uuid,
    /// Used only while a cluster migrates from ZooKeeper.
    ///
    /// Version 0.
    pub zk_migration_ready: bool,
    /// The node's listeners.
    ///
    /// Version 0.
    pub listeners: Vec<Listener<'a>>,
    /// The features that the node supports, each with its levels.
    ///
    /// Version 0.
    pub features: Vec<Feature<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ControllerRegistrationRequest<'_> {
    fn default() -> Self {
        Self {
            controller_id: 0,
            incarnation_id: Uuid::ZERO,
            zk_migration_ready: false,
            listeners: Vec::new(),
            features: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ControllerRegistrationRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(70);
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
            return Err(cannot_decode_version(r, "ControllerRegistrationRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            controller_id: r.i32()?,
            incarnation_id: r.uuid()?,
            zk_migration_ready: r.bool()?,
            listeners: r.array(form, version, Listener::decode)?,
            features: r.array(form, version, Feature::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("ControllerRegistrationRequest", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.controller_id);
        w.uuid(self.incarnation_id);
        w.bool(self.zk_migration_ready);
        w.array(form, &self.listeners, version, Listener::encode)?;
        w.array(form, &self.features, version, Feature::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ControllerRegistrationRequest<'static> {
        ControllerRegistrationRequest {
            controller_id: self.controller_id,
            incarnation_id: self.incarnation_id,
            zk_migration_ready: self.zk_migration_ready,
            listeners: self.listeners.into_iter().map(Listener::into_owned).collect(),
            features: self.features.into_iter().map(Feature::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for ControllerRegistrationRequest<'_> {
    const API_KEY: ApiKey = ControllerRegistrationRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ControllerRegistrationRequest::encode(self, w, version)
    }
}

/// A struct within [`ControllerRegistrationRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct Listener<'a> {
    /// Name of the listener, such as `CONTROLLER`.
    ///
    /// Version 0.
    pub name: Cow<'a, str>,
    /// Host name or IP address.
    ///
    /// Version 0.
    pub host: Cow<'a, str>,
    /// TCP port.
    ///
    /// Version 0.
    pub port: u16,
    /// Security of the listener: 0 `PLAINTEXT`, 1 `SSL`, 2 `SASL_PLAINTEXT`, 3 `SASL_SSL`.
    ///
    /// Version 0.
    pub security_protocol: i16,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Listener<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            host: Cow::Borrowed(""),
            port: 0,
            security_protocol: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Listener<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            name: r.string_as(form)?,
            host: r.string_as(form)?,
            port: r.u16()?,
            security_protocol: r.i16()?,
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
        w.string_as(form, &self.name)?;
        w.string_as(form, &self.host)?;
        w.u16(self.port);
        w.i16(self.security_protocol);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Listener<'static> {
        Listener {
            name: Cow::Owned(self.name.into_owned()),
            host: Cow::Owned(self.host.into_owned()),
            port: self.port,
            security_protocol: self.security_protocol,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ControllerRegistrationRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct Feature<'a> {
    /// Name of the feature, such as `metadata.version`.
    ///
    /// Version 0.
    pub name: Cow<'a, str>,
    /// Lowest level of the feature that the node supports.
    ///
    /// Version 0.
    pub min_supported_version: i16,
    /// Highest level of the feature that the node supports.
    ///
    /// Version 0.
    pub max_supported_version: i16,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Feature<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            min_supported_version: 0,
            max_supported_version: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Feature<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            name: r.string_as(form)?,
            min_supported_version: r.i16()?,
            max_supported_version: r.i16()?,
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
        w.string_as(form, &self.name)?;
        w.i16(self.min_supported_version);
        w.i16(self.max_supported_version);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Feature<'static> {
        Feature {
            name: Cow::Owned(self.name.into_owned()),
            min_supported_version: self.min_supported_version,
            max_supported_version: self.max_supported_version,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

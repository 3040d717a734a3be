// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Registers a broker, in a new incarnation, with the controller.
#[derive(Clone, Debug, PartialEq)]
pub struct BrokerRegistrationRequest<'a> {
    /// Node id of the broker that sends the request.
    ///
    /// Versions 0 to 4.
    pub broker_id: i32,
    /// Id of the cluster that the broker belongs to; the controller of another cluster refuses the request.
    ///
    /// Versions 0 to 4.
    pub cluster_id: Cow<'a, str>,
    /// Random id that the process chooses at every start.
    ///
    /// Versions 0 to 4.
    pub incarnation_id: Uuid,
    /// The node's listeners.
    ///
    /// Versions 0 to 4.
    pub listeners: Vec<Listener<'a>>,
    /// The features that the node supports, each with its levels.
    ///
    /// Versions 0 to 4.
    pub features: Vec<Feature<'a>>,
    /// Rack of the node, or null if it has none.
    ///
    /// Versions 0 to 4, nullable. Default: empty, not `None`.
    pub rack: Option<Cow<'a, str>>,
    /// Used only while a cluster migrates from ZooKeeper.
    ///
    /// Versions 1 to 4. Other versions refuse any value but the default.
    pub is_migrating_zk_broker: bool,
    /// Ids of the broker's working log directories.
    ///
    /// Versions 2 to 4. Other versions leave it out.
    pub log_dirs: Vec<Uuid>,
    /// Epoch of the broker's registration before a clean shutdown; -1 if it may have lost records.
    ///
    /// Versions 3 to 4. Other versions leave it out. Default: `-1`.
    pub previous_broker_epoch: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for BrokerRegistrationRequest<'_> {
    fn default() -> Self {
        Self {
            broker_id: 0,
            cluster_id: Cow::Borrowed(""),
            incarnation_id: Uuid::ZERO,
            listeners: Vec::new(),
            features: Vec::new(),
            rack: Some(Cow::Borrowed("")),
            is_migrating_zk_broker: false,
            log_dirs: Vec::new(),
            previous_broker_epoch: -1,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> BrokerRegistrationRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(62);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 4;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=4) {
            return Err(cannot_decode_version(r, "BrokerRegistrationRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            broker_id: r.i32()?,
            cluster_id: r.string_as(form)?,
            incarnation_id: r.uuid()?,
            listeners: r.array(form, version, Listener::decode)?,
            features: r.array(form, version, Feature::decode)?,
            rack: r.nullable_string_as(form)?,
            is_migrating_zk_broker: if version >= 1 { r.bool()? } else { false },
            log_dirs: if version >= 2 { r.array_of(form, Reader::uuid)? } else { Vec::new() },
            previous_broker_epoch: if version >= 3 { r.i64()? } else { -1 },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=4) {
            return Err(cannot_encode_version("BrokerRegistrationRequest", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.broker_id);
        w.string_as(form, &self.cluster_id)?;
        w.uuid(self.incarnation_id);
        w.array(form, &self.listeners, version, Listener::encode)?;
        w.array(form, &self.features, version, Feature::encode)?;
        match &self.rack { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        if version >= 1 { w.bool(self.is_migrating_zk_broker); } else if self.is_migrating_zk_broker {
            return Err(not_in_version("isMigratingZkBroker", version));
        }
        if version >= 2 { w.array_of(form, &self.log_dirs, Writer::uuid)?; }
        if version >= 3 { w.i64(self.previous_broker_epoch); }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> BrokerRegistrationRequest<'static> {
        BrokerRegistrationRequest {
            broker_id: self.broker_id,
            cluster_id: Cow::Owned(self.cluster_id.into_owned()),
            incarnation_id: self.incarnation_id,
            listeners: self.listeners.into_iter().map(Listener::into_owned).collect(),
            features: self.features.into_iter().map(Feature::into_owned).collect(),
            rack: self.rack.map(|value| Cow::Owned(value.into_owned())),
            is_migrating_zk_broker: self.is_migrating_zk_broker,
            log_dirs: self.log_dirs,
            previous_broker_epoch: self.previous_broker_epoch,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for BrokerRegistrationRequest<'_> {
    const API_KEY: ApiKey = BrokerRegistrationRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        BrokerRegistrationRequest::encode(self, w, version)
    }
}

/// A struct within [`BrokerRegistrationRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct Listener<'a> {
    /// Name of the listener, such as `CONTROLLER`.
    ///
    /// Versions 0 to 4.
    pub name: Cow<'a, str>,
    /// Host name or IP address.
    ///
    /// Versions 0 to 4.
    pub host: Cow<'a, str>,
    /// TCP port.
    ///
    /// Versions 0 to 4.
    pub port: u16,
    /// Security of the listener: 0 `PLAINTEXT`, 1 `SSL`, 2 `SASL_PLAINTEXT`, 3 `SASL_SSL`.
    ///
    /// Versions 0 to 4.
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

/// A struct within [`BrokerRegistrationRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct Feature<'a> {
    /// Name of the feature, such as `metadata.version`.
    ///
    /// Versions 0 to 4.
    pub name: Cow<'a, str>,
    /// Lowest level of the feature that the node supports.
    ///
    /// Versions 0 to 4.
    pub min_supported_version: i16,
    /// Highest level of the feature that the node supports.
    ///
    /// Versions 0 to 4.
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

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// A broker is registered, with its incarnation, endpoints and features.
#[derive(Clone, Debug, PartialEq)]
pub struct RegisterBrokerRecord<'a> {
    /// Node id of the broker.
    ///
    /// Versions 0 to 4.
    pub broker_id: i32,
    /// Used only while a cluster migrates from ZooKeeper.
    ///
    /// Versions 2 to 4. Other versions refuse any value but the default.
    pub is_migrating_zk_broker: bool,
    /// Random id that the process chooses at every start.
    ///
    /// Versions 0 to 4.
    pub incarnation_id: Uuid,
    /// Epoch of the broker's registration; the controller refuses requests from earlier registrations.
    ///
    /// Versions 0 to 4.
    pub broker_epoch: i64,
    /// The node's listeners.
    ///
    /// Versions 0 to 4.
    pub end_points: Vec<BrokerEndpoint<'a>>,
    /// The features that the node supports, each with its levels.
    ///
    /// Versions 0 to 4.
    pub features: Vec<BrokerFeature<'a>>,
    /// Rack of the node, or null if it has none.
    ///
    /// Versions 0 to 4, nullable. Default: empty, not `None`.
    pub rack: Option<Cow<'a, str>>,
    /// Whether the broker is fenced; a fenced broker leads no partition.
    ///
    /// Versions 0 to 4. Default: `true`.
    pub fenced: bool,
    /// Whether the broker is handing over its partitions in order to shut down.
    ///
    /// Versions 1 to 4. Other versions refuse any value but the default.
    pub in_controlled_shutdown: bool,
    /// Ids of the broker's working log directories.
    ///
    /// Versions 3 to 4, tagged. Other versions refuse any value but the default.
    pub log_dirs: Vec<Uuid>,
    /// Ids of the log directories that take no new replicas.
    ///
    /// Version 4, nullable, tagged. Other versions refuse any value but the default. Default: `None`.
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for RegisterBrokerRecord<'_> {
    fn default() -> Self {
        Self {
            broker_id: 0,
            is_migrating_zk_broker: false,
            incarnation_id: Uuid::ZERO,
            broker_epoch: 0,
            end_points: Vec::new(),
            features: Vec::new(),
            rack: Some(Cow::Borrowed("")),
            fenced: true,
            in_controlled_shutdown: false,
            log_dirs: Vec::new(),
            cordoned_log_dirs: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> RegisterBrokerRecord<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 0;
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 4;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        let mut value = Self {
            broker_id: r.i32()?,
            is_migrating_zk_broker: if version >= 2 { r.bool()? } else { false },
            incarnation_id: r.uuid()?,
            broker_epoch: r.i64()?,
            end_points: r.array(form, version, BrokerEndpoint::decode)?,
            features: r.array(form, version, BrokerFeature::decode)?,
            rack: r.nullable_string_as(form)?,
            fenced: r.bool()?,
            in_controlled_shutdown: if version >= 1 { r.bool()? } else { false },
            log_dirs: Vec::new(),
            cordoned_log_dirs: None,
            unknown_tags: UnknownTags::default(),
        };
        if has_tags(r, form) {
            let mut section = TagSection::begin(r)?;
            while let Some(tag) = section.next(r)? {
                match tag {
                    0 if version >= 3 => value.log_dirs = r.array_of(form, Reader::uuid)?,
                    0 => return Err(tag_not_in_version(r, 0)),
                    1 if version >= 4 => value.cordoned_log_dirs = r.nullable_array_of(form, Reader::uuid)?,
                    1 => return Err(tag_not_in_version(r, 1)),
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
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.i32(self.broker_id);
        if version >= 2 { w.bool(self.is_migrating_zk_broker); } else if self.is_migrating_zk_broker {
            return Err(not_in_version("isMigratingZkBroker", version));
        }
        w.uuid(self.incarnation_id);
        w.i64(self.broker_epoch);
        w.array(form, &self.end_points, version, BrokerEndpoint::encode)?;
        w.array(form, &self.features, version, BrokerFeature::encode)?;
        match &self.rack { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.bool(self.fenced);
        if version >= 1 { w.bool(self.in_controlled_shutdown); } else if self.in_controlled_shutdown {
            return Err(not_in_version("inControlledShutdown", version));
        }
        if version >= 3 {  } else if !self.log_dirs.is_empty() {
            return Err(not_in_version("logDirs", version));
        }
        if version >= 4 {  } else if self.cordoned_log_dirs.is_some() {
            return Err(not_in_version("cordonedLogDirs", version));
        }
        if form == Form::Compact {
            let has_0 = version >= 3 && !self.log_dirs.is_empty();
            let has_1 = version >= 4 && self.cordoned_log_dirs.is_some();
            tag_count(w, self.unknown_tags.count() + usize::from(has_0) + usize::from(has_1))?;
            if has_0 {
                w.uvarint(0);
                let mark = w.begin_sized();
                w.array_of(form, &self.log_dirs, Writer::uuid)?;
                w.end_sized(mark);
            }
            if has_1 {
                w.uvarint(1);
                let mark = w.begin_sized();
                match &self.cordoned_log_dirs { Some(value) => { w.array_of(form, value, Writer::uuid)?; } None => { w.null_array_as(form); } }
                w.end_sized(mark);
            }
            self.unknown_tags.encode_between(w, 2, u32::MAX);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> RegisterBrokerRecord<'static> {
        RegisterBrokerRecord {
            broker_id: self.broker_id,
            is_migrating_zk_broker: self.is_migrating_zk_broker,
            incarnation_id: self.incarnation_id,
            broker_epoch: self.broker_epoch,
            end_points: self.end_points.into_iter().map(BrokerEndpoint::into_owned).collect(),
            features: self.features.into_iter().map(BrokerFeature::into_owned).collect(),
            rack: self.rack.map(|value| Cow::Owned(value.into_owned())),
            fenced: self.fenced,
            in_controlled_shutdown: self.in_controlled_shutdown,
            log_dirs: self.log_dirs,
            cordoned_log_dirs: self.cordoned_log_dirs,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`RegisterBrokerRecord`].
#[derive(Clone, Debug, PartialEq)]
pub struct BrokerEndpoint<'a> {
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

impl Default for BrokerEndpoint<'_> {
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

impl<'a> BrokerEndpoint<'a> {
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
    pub fn into_owned(self) -> BrokerEndpoint<'static> {
        BrokerEndpoint {
            name: Cow::Owned(self.name.into_owned()),
            host: Cow::Owned(self.host.into_owned()),
            port: self.port,
            security_protocol: self.security_protocol,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`RegisterBrokerRecord`].
#[derive(Clone, Debug, PartialEq)]
pub struct BrokerFeature<'a> {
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

impl Default for BrokerFeature<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            min_supported_version: 0,
            max_supported_version: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> BrokerFeature<'a> {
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
    pub fn into_owned(self) -> BrokerFeature<'static> {
        BrokerFeature {
            name: Cow::Owned(self.name.into_owned()),
            min_supported_version: self.min_supported_version,
            max_supported_version: self.max_supported_version,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Value of a coordinator's record: what a member of a streams group said of itself.
#[derive(Clone, Debug, PartialEq)]
pub struct StreamsGroupMemberMetadataValue<'a> {
    /// `group.instance.id` of a static member; null for a dynamic one.
    ///
    /// Version 0, nullable. Default: empty, not `None`.
    pub instance_id: Option<Cow<'a, str>>,
    /// Rack that the member is in, which assignors may take into account.
    ///
    /// Version 0, nullable. Default: empty, not `None`.
    pub rack_id: Option<Cow<'a, str>>,
    /// `client.id` of the member.
    ///
    /// Version 0.
    pub client_id: Cow<'a, str>,
    /// Address that the member connects from, such as `/10.0.0.1`.
    ///
    /// Version 0.
    pub client_host: Cow<'a, str>,
    /// How long members may take to rejoin the group or to give up partitions.
    ///
    /// Version 0. Default: `-1`.
    pub rebalance_timeout_ms: i32,
    /// Increases with every change of the topology.
    ///
    /// Version 0.
    pub topology_epoch: i32,
    /// Id of the process that the member runs in; the members of a process share their state.
    ///
    /// Version 0.
    pub process_id: Cow<'a, str>,
    /// Address at which the member answers interactive queries.
    ///
    /// Version 0, nullable. Default: `None`.
    pub user_endpoint: Option<Endpoint<'a>>,
    /// Labels of the member, by which standby tasks are spread.
    ///
    /// Version 0.
    pub client_tags: Vec<KeyValue<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for StreamsGroupMemberMetadataValue<'_> {
    fn default() -> Self {
        Self {
            instance_id: Some(Cow::Borrowed("")),
            rack_id: Some(Cow::Borrowed("")),
            client_id: Cow::Borrowed(""),
            client_host: Cow::Borrowed(""),
            rebalance_timeout_ms: -1,
            topology_epoch: 0,
            process_id: Cow::Borrowed(""),
            user_endpoint: None,
            client_tags: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> StreamsGroupMemberMetadataValue<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 19;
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
            instance_id: r.nullable_string_as(form)?,
            rack_id: r.nullable_string_as(form)?,
            client_id: r.string_as(form)?,
            client_host: r.string_as(form)?,
            rebalance_timeout_ms: r.i32()?,
            topology_epoch: r.i32()?,
            process_id: r.string_as(form)?,
            user_endpoint: if r.i8()? < 0 { None } else { Some(Endpoint::decode(r, version)?) },
            client_tags: r.array(form, version, KeyValue::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        match &self.instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        match &self.rack_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.string_as(form, &self.client_id)?;
        w.string_as(form, &self.client_host)?;
        w.i32(self.rebalance_timeout_ms);
        w.i32(self.topology_epoch);
        w.string_as(form, &self.process_id)?;
        match &self.user_endpoint { Some(value) => { w.i8(1); value.encode(w, version)?; } None => { w.i8(-1); } }
        w.array(form, &self.client_tags, version, KeyValue::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> StreamsGroupMemberMetadataValue<'static> {
        StreamsGroupMemberMetadataValue {
            instance_id: self.instance_id.map(|value| Cow::Owned(value.into_owned())),
            rack_id: self.rack_id.map(|value| Cow::Owned(value.into_owned())),
            client_id: Cow::Owned(self.client_id.into_owned()),
            client_host: Cow::Owned(self.client_host.into_owned()),
            rebalance_timeout_ms: self.rebalance_timeout_ms,
            topology_epoch: self.topology_epoch,
            process_id: Cow::Owned(self.process_id.into_owned()),
            user_endpoint: self.user_endpoint.map(|value| value.into_owned()),
            client_tags: self.client_tags.into_iter().map(KeyValue::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupMemberMetadataValue`].
#[derive(Clone, Debug, PartialEq)]
pub struct Endpoint<'a> {
    /// Host name or IP address.
    ///
    /// Version 0.
    pub host: Cow<'a, str>,
    /// TCP port.
    ///
    /// Version 0.
    pub port: u16,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Endpoint<'_> {
    fn default() -> Self {
        Self {
            host: Cow::Borrowed(""),
            port: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Endpoint<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            host: r.string_as(form)?,
            port: r.u16()?,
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
        w.string_as(form, &self.host)?;
        w.u16(self.port);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Endpoint<'static> {
        Endpoint {
            host: Cow::Owned(self.host.into_owned()),
            port: self.port,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupMemberMetadataValue`].
#[derive(Clone, Debug, PartialEq)]
pub struct KeyValue<'a> {
    /// Name of the label or setting.
    ///
    /// Version 0.
    pub key: Cow<'a, str>,
    /// Value of the label or setting.
    ///
    /// Version 0.
    pub value: Cow<'a, str>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for KeyValue<'_> {
    fn default() -> Self {
        Self {
            key: Cow::Borrowed(""),
            value: Cow::Borrowed(""),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> KeyValue<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            key: r.string_as(form)?,
            value: r.string_as(form)?,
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
        w.string_as(form, &self.key)?;
        w.string_as(form, &self.value)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> KeyValue<'static> {
        KeyValue {
            key: Cow::Owned(self.key.into_owned()),
            value: Cow::Owned(self.value.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

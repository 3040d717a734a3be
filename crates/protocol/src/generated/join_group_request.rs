// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Joins a classic group, and waits for its next generation.
#[derive(Clone, Debug, PartialEq)]
pub struct JoinGroupRequest<'a> {
    /// Id of the group.
    ///
    /// Versions 0 to 9.
    pub group_id: Cow<'a, str>,
    /// Time without a heartbeat after which the member is removed, in ms.
    ///
    /// Versions 0 to 9.
    pub session_timeout_ms: i32,
    /// How long members may take to rejoin the group or to give up partitions.
    ///
    /// Versions 1 to 9. Other versions leave it out. Default: `-1`.
    pub rebalance_timeout_ms: i32,
    /// Id of the member; empty in its first request, as the coordinator chooses it.
    ///
    /// Versions 0 to 9.
    pub member_id: Cow<'a, str>,
    /// `group.instance.id` of a static member; null for a dynamic one.
    ///
    /// Versions 5 to 9, nullable. Other versions refuse any value but the default. Default: `None`.
    pub group_instance_id: Option<Cow<'a, str>>,
    /// The protocol type of the group: `consumer`, `connect`, or a name of the application's own.
    ///
    /// Versions 0 to 9.
    pub protocol_type: Cow<'a, str>,
    /// The protocols that the member supports, the preferred one first.
    ///
    /// Versions 0 to 9.
    pub protocols: Vec<JoinGroupRequestProtocol<'a>>,
    /// Why the member joins, for the broker's log; may be null.
    ///
    /// Versions 8 to 9, nullable. Other versions leave it out. Default: `None`.
    pub reason: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for JoinGroupRequest<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            session_timeout_ms: 0,
            rebalance_timeout_ms: -1,
            member_id: Cow::Borrowed(""),
            group_instance_id: None,
            protocol_type: Cow::Borrowed(""),
            protocols: Vec::new(),
            reason: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> JoinGroupRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(11);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 9;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 6;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=9) {
            return Err(cannot_decode_version(r, "JoinGroupRequest", version));
        }
        let form = Form::of(version >= 6);
        Ok(Self {
            group_id: r.string_as(form)?,
            session_timeout_ms: r.i32()?,
            rebalance_timeout_ms: if version >= 1 { r.i32()? } else { -1 },
            member_id: r.string_as(form)?,
            group_instance_id: if version >= 5 { r.nullable_string_as(form)? } else { None },
            protocol_type: r.string_as(form)?,
            protocols: r.array(form, version, JoinGroupRequestProtocol::decode)?,
            reason: if version >= 8 { r.nullable_string_as(form)? } else { None },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=9) {
            return Err(cannot_encode_version("JoinGroupRequest", version));
        }
        let form = Form::of(version >= 6);
        w.string_as(form, &self.group_id)?;
        w.i32(self.session_timeout_ms);
        if version >= 1 { w.i32(self.rebalance_timeout_ms); }
        w.string_as(form, &self.member_id)?;
        if version >= 5 { match &self.group_instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.group_instance_id.is_some() {
            return Err(not_in_version("groupInstanceId", version));
        }
        w.string_as(form, &self.protocol_type)?;
        w.array(form, &self.protocols, version, JoinGroupRequestProtocol::encode)?;
        if version >= 8 { match &self.reason { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> JoinGroupRequest<'static> {
        JoinGroupRequest {
            group_id: Cow::Owned(self.group_id.into_owned()),
            session_timeout_ms: self.session_timeout_ms,
            rebalance_timeout_ms: self.rebalance_timeout_ms,
            member_id: Cow::Owned(self.member_id.into_owned()),
            group_instance_id: self.group_instance_id.map(|value| Cow::Owned(value.into_owned())),
            protocol_type: Cow::Owned(self.protocol_type.into_owned()),
            protocols: self.protocols.into_iter().map(JoinGroupRequestProtocol::into_owned).collect(),
            reason: self.reason.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for JoinGroupRequest<'_> {
    const API_KEY: ApiKey = JoinGroupRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        JoinGroupRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.protocols, |it| topic_names::subscription(&mut it.metadata, &mut keep));
    }
}

/// A struct within [`JoinGroupRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct JoinGroupRequestProtocol<'a> {
    /// Name of the protocol; for consumers that of an assignor, such as `range`.
    ///
    /// Versions 0 to 9.
    pub name: Cow<'a, str>,
    /// The member's data for the protocol; consumers use `ConsumerProtocolSubscription`.
    ///
    /// Versions 0 to 9.
    pub metadata: Cow<'a, [u8]>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for JoinGroupRequestProtocol<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            metadata: Cow::Borrowed(&[]),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> JoinGroupRequestProtocol<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 6);
        Ok(Self {
            name: r.string_as(form)?,
            metadata: Cow::Borrowed(r.bytes_as(form)?),
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 6);
        w.string_as(form, &self.name)?;
        w.bytes_as(form, &self.metadata)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> JoinGroupRequestProtocol<'static> {
        JoinGroupRequestProtocol {
            name: Cow::Owned(self.name.into_owned()),
            metadata: Cow::Owned(self.metadata.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

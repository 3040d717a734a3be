// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Adds a voter to the quorum.
#[derive(Clone, Debug, PartialEq)]
pub struct AddRaftVoterRequest<'a> {
    /// Id of the sender's cluster, which the receiver compares with its own; null skips the check.
    ///
    /// Versions 0 to 1, nullable. Default: empty, not `None`.
    pub cluster_id: Option<Cow<'a, str>>,
    /// How long the broker may wait before it responds.
    ///
    /// Versions 0 to 1.
    pub timeout_ms: i32,
    /// Node id of the voter.
    ///
    /// Versions 0 to 1.
    pub voter_id: i32,
    /// Id of the voter's metadata directory; a voter that lost its disk has a new one.
    ///
    /// Versions 0 to 1.
    pub voter_directory_id: Uuid,
    /// The node's listeners.
    ///
    /// Versions 0 to 1.
    pub listeners: Vec<Listener<'a>>,
    /// Whether the leader responds only when the new set of voters is committed, instead of as soon as it is appended.
    ///
    /// Version 1. Other versions refuse any value but the default. Default: `true`.
    pub ack_when_committed: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AddRaftVoterRequest<'_> {
    fn default() -> Self {
        Self {
            cluster_id: Some(Cow::Borrowed("")),
            timeout_ms: 0,
            voter_id: 0,
            voter_directory_id: Uuid::ZERO,
            listeners: Vec::new(),
            ack_when_committed: true,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AddRaftVoterRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(80);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 1;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_decode_version(r, "AddRaftVoterRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            cluster_id: r.nullable_string_as(form)?,
            timeout_ms: r.i32()?,
            voter_id: r.i32()?,
            voter_directory_id: r.uuid()?,
            listeners: r.array(form, version, Listener::decode)?,
            ack_when_committed: if version >= 1 { r.bool()? } else { true },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_encode_version("AddRaftVoterRequest", version));
        }
        let form = Form::of(version >= 0);
        match &self.cluster_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i32(self.timeout_ms);
        w.i32(self.voter_id);
        w.uuid(self.voter_directory_id);
        w.array(form, &self.listeners, version, Listener::encode)?;
        if version >= 1 { w.bool(self.ack_when_committed); } else if !self.ack_when_committed {
            return Err(not_in_version("ackWhenCommitted", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AddRaftVoterRequest<'static> {
        AddRaftVoterRequest {
            cluster_id: self.cluster_id.map(|value| Cow::Owned(value.into_owned())),
            timeout_ms: self.timeout_ms,
            voter_id: self.voter_id,
            voter_directory_id: self.voter_directory_id,
            listeners: self.listeners.into_iter().map(Listener::into_owned).collect(),
            ack_when_committed: self.ack_when_committed,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for AddRaftVoterRequest<'_> {
    const API_KEY: ApiKey = AddRaftVoterRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        AddRaftVoterRequest::encode(self, w, version)
    }
}

/// A struct within [`AddRaftVoterRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct Listener<'a> {
    /// Name of the listener, such as `CONTROLLER`.
    ///
    /// Versions 0 to 1.
    pub name: Cow<'a, str>,
    /// Host name or IP address.
    ///
    /// Versions 0 to 1.
    pub host: Cow<'a, str>,
    /// TCP port.
    ///
    /// Versions 0 to 1.
    pub port: u16,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Listener<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            host: Cow::Borrowed(""),
            port: 0,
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
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// A voter's report of its endpoints and version range.
#[derive(Clone, Debug, PartialEq)]
pub struct UpdateRaftVoterRequest<'a> {
    /// Id of the sender's cluster, which the receiver compares with its own; null skips the check.
    ///
    /// Version 0, nullable. Default: empty, not `None`.
    pub cluster_id: Option<Cow<'a, str>>,
    /// Leader epoch that the sender knows, which the broker compares with its own; -1 skips the check.
    ///
    /// Version 0.
    pub current_leader_epoch: i32,
    /// Node id of the voter.
    ///
    /// Version 0.
    pub voter_id: i32,
    /// Id of the voter's metadata directory; a voter that lost its disk has a new one.
    ///
    /// Version 0.
    pub voter_directory_id: Uuid,
    /// The node's listeners.
    ///
    /// Version 0.
    pub listeners: Vec<Listener<'a>>,
    /// The levels of `kraft.version` that the voter supports.
    ///
    /// Version 0.
    pub k_raft_version_feature: KRaftVersionFeature<'a>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for UpdateRaftVoterRequest<'_> {
    fn default() -> Self {
        Self {
            cluster_id: Some(Cow::Borrowed("")),
            current_leader_epoch: 0,
            voter_id: 0,
            voter_directory_id: Uuid::ZERO,
            listeners: Vec::new(),
            k_raft_version_feature: KRaftVersionFeature::default(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> UpdateRaftVoterRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(82);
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
            return Err(cannot_decode_version(r, "UpdateRaftVoterRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            cluster_id: r.nullable_string_as(form)?,
            current_leader_epoch: r.i32()?,
            voter_id: r.i32()?,
            voter_directory_id: r.uuid()?,
            listeners: r.array(form, version, Listener::decode)?,
            k_raft_version_feature: KRaftVersionFeature::decode(r, version)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("UpdateRaftVoterRequest", version));
        }
        let form = Form::of(version >= 0);
        match &self.cluster_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i32(self.current_leader_epoch);
        w.i32(self.voter_id);
        w.uuid(self.voter_directory_id);
        w.array(form, &self.listeners, version, Listener::encode)?;
        self.k_raft_version_feature.encode(w, version)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> UpdateRaftVoterRequest<'static> {
        UpdateRaftVoterRequest {
            cluster_id: self.cluster_id.map(|value| Cow::Owned(value.into_owned())),
            current_leader_epoch: self.current_leader_epoch,
            voter_id: self.voter_id,
            voter_directory_id: self.voter_directory_id,
            listeners: self.listeners.into_iter().map(Listener::into_owned).collect(),
            k_raft_version_feature: self.k_raft_version_feature.into_owned(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for UpdateRaftVoterRequest<'_> {
    const API_KEY: ApiKey = UpdateRaftVoterRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        UpdateRaftVoterRequest::encode(self, w, version)
    }
}

/// A struct within [`UpdateRaftVoterRequest`].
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

/// A struct within [`UpdateRaftVoterRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct KRaftVersionFeature<'a> {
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

impl Default for KRaftVersionFeature<'_> {
    fn default() -> Self {
        Self {
            min_supported_version: 0,
            max_supported_version: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> KRaftVersionFeature<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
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
    pub fn into_owned(self) -> KRaftVersionFeature<'static> {
        KRaftVersionFeature {
            min_supported_version: self.min_supported_version,
            max_supported_version: self.max_supported_version,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

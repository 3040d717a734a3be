// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// The voters of the quorum, in a control batch of the metadata log.
#[derive(Clone, Debug, PartialEq)]
pub struct VotersRecord<'a> {
    /// Version in which this record is encoded.
    ///
    /// Version 0.
    pub version: i16,
    /// All voters of the quorum.
    ///
    /// Version 0.
    pub voters: Vec<Voter<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for VotersRecord<'_> {
    fn default() -> Self {
        Self {
            version: 0,
            voters: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> VotersRecord<'a> {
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
            version: r.i16()?,
            voters: r.array(form, version, Voter::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.i16(self.version);
        w.array(form, &self.voters, version, Voter::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> VotersRecord<'static> {
        VotersRecord {
            version: self.version,
            voters: self.voters.into_iter().map(Voter::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`VotersRecord`].
#[derive(Clone, Debug, PartialEq)]
pub struct Voter<'a> {
    /// Node id of the voter.
    ///
    /// Version 0.
    pub voter_id: i32,
    /// Id of the voter's metadata directory; a voter that lost its disk has a new one.
    ///
    /// Version 0.
    pub voter_directory_id: Uuid,
    /// The voter's listeners.
    ///
    /// Version 0.
    pub endpoints: Vec<Endpoint<'a>>,
    /// The levels of `kraft.version` that the voter supports.
    ///
    /// Version 0.
    pub k_raft_version_feature: KRaftVersionFeature<'a>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Voter<'_> {
    fn default() -> Self {
        Self {
            voter_id: 0,
            voter_directory_id: Uuid::ZERO,
            endpoints: Vec::new(),
            k_raft_version_feature: KRaftVersionFeature::default(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Voter<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            voter_id: r.i32()?,
            voter_directory_id: r.uuid()?,
            endpoints: r.array(form, version, Endpoint::decode)?,
            k_raft_version_feature: KRaftVersionFeature::decode(r, version)?,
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
        w.i32(self.voter_id);
        w.uuid(self.voter_directory_id);
        w.array(form, &self.endpoints, version, Endpoint::encode)?;
        self.k_raft_version_feature.encode(w, version)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Voter<'static> {
        Voter {
            voter_id: self.voter_id,
            voter_directory_id: self.voter_directory_id,
            endpoints: self.endpoints.into_iter().map(Endpoint::into_owned).collect(),
            k_raft_version_feature: self.k_raft_version_feature.into_owned(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`VotersRecord`].
#[derive(Clone, Debug, PartialEq)]
pub struct Endpoint<'a> {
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

impl Default for Endpoint<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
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
    pub fn into_owned(self) -> Endpoint<'static> {
        Endpoint {
            name: Cow::Owned(self.name.into_owned()),
            host: Cow::Owned(self.host.into_owned()),
            port: self.port,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`VotersRecord`].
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

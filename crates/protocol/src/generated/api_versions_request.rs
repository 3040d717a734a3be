// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks which APIs and versions the other side speaks; the first request of a connection.
#[derive(Clone, Debug, PartialEq)]
pub struct ApiVersionsRequest<'a> {
    /// Name of the client library, such as `apache-kafka-java`; brokers refuse an empty one with `INVALID_REQUEST`.
    ///
    /// Versions 3 to 5. Other versions leave it out.
    pub client_software_name: Cow<'a, str>,
    /// Version of the client library; brokers refuse an empty one with `INVALID_REQUEST`.
    ///
    /// Versions 3 to 5. Other versions leave it out.
    pub client_software_version: Cow<'a, str>,
    /// The cluster that the client expects; set together with `nodeId`.
    ///
    /// Version 5, nullable. Other versions leave it out. Default: `None`.
    pub cluster_id: Option<Cow<'a, str>>,
    /// The broker that the client expects; another one answers `REBOOTSTRAP_REQUIRED`.
    ///
    /// Version 5. Other versions leave it out. Default: `-1`.
    pub node_id: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ApiVersionsRequest<'_> {
    fn default() -> Self {
        Self {
            client_software_name: Cow::Borrowed(""),
            client_software_version: Cow::Borrowed(""),
            cluster_id: None,
            node_id: -1,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ApiVersionsRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(18);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 5;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 3;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_decode_version(r, "ApiVersionsRequest", version));
        }
        let form = Form::of(version >= 3);
        Ok(Self {
            client_software_name: if version >= 3 { r.string_as(form)? } else { Cow::Borrowed("") },
            client_software_version: if version >= 3 { r.string_as(form)? } else { Cow::Borrowed("") },
            cluster_id: if version >= 5 { r.nullable_string_as(form)? } else { None },
            node_id: if version >= 5 { r.i32()? } else { -1 },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_encode_version("ApiVersionsRequest", version));
        }
        let form = Form::of(version >= 3);
        if version >= 3 { w.string_as(form, &self.client_software_name)?; }
        if version >= 3 { w.string_as(form, &self.client_software_version)?; }
        if version >= 5 { match &self.cluster_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        if version >= 5 { w.i32(self.node_id); }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ApiVersionsRequest<'static> {
        ApiVersionsRequest {
            client_software_name: Cow::Owned(self.client_software_name.into_owned()),
            client_software_version: Cow::Owned(self.client_software_version.into_owned()),
            cluster_id: self.cluster_id.map(|value| Cow::Owned(value.into_owned())),
            node_id: self.node_id,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for ApiVersionsRequest<'_> {
    const API_KEY: ApiKey = ApiVersionsRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ApiVersionsRequest::encode(self, w, version)
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks which client metrics the cluster wants.
#[derive(Clone, Debug, PartialEq)]
pub struct GetTelemetrySubscriptionsRequest<'a> {
    /// Id of the client instance; zero in its first request, as the broker chooses it.
    ///
    /// Version 0.
    pub client_instance_id: Uuid,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for GetTelemetrySubscriptionsRequest<'_> {
    fn default() -> Self {
        Self {
            client_instance_id: Uuid::ZERO,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> GetTelemetrySubscriptionsRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(71);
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
            return Err(cannot_decode_version(r, "GetTelemetrySubscriptionsRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            client_instance_id: r.uuid()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("GetTelemetrySubscriptionsRequest", version));
        }
        let form = Form::of(version >= 0);
        w.uuid(self.client_instance_id);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> GetTelemetrySubscriptionsRequest<'static> {
        GetTelemetrySubscriptionsRequest {
            client_instance_id: self.client_instance_id,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for GetTelemetrySubscriptionsRequest<'_> {
    const API_KEY: ApiKey = GetTelemetrySubscriptionsRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        GetTelemetrySubscriptionsRequest::encode(self, w, version)
    }
}

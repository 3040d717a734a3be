// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Delivers client metrics.
#[derive(Clone, Debug, PartialEq)]
pub struct PushTelemetryRequest<'a> {
    /// Id of the client instance, from `GetTelemetrySubscriptions`.
    ///
    /// Version 0.
    pub client_instance_id: Uuid,
    /// Id of the subscription, from `GetTelemetrySubscriptions`.
    ///
    /// Version 0.
    pub subscription_id: i32,
    /// Whether the client is shutting down, so that this is its last push.
    ///
    /// Version 0.
    pub terminating: bool,
    /// Codec of `metrics`: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.
    ///
    /// Version 0.
    pub compression_type: i8,
    /// The metrics, as OpenTelemetry's `MetricsData` in Protobuf.
    ///
    /// Version 0.
    pub metrics: Cow<'a, [u8]>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for PushTelemetryRequest<'_> {
    fn default() -> Self {
        Self {
            client_instance_id: Uuid::ZERO,
            subscription_id: 0,
            terminating: false,
            compression_type: 0,
            metrics: Cow::Borrowed(&[]),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> PushTelemetryRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(72);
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
            return Err(cannot_decode_version(r, "PushTelemetryRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            client_instance_id: r.uuid()?,
            subscription_id: r.i32()?,
            terminating: r.bool()?,
            compression_type: r.i8()?,
            metrics: Cow::Borrowed(r.bytes_as(form)?),
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("PushTelemetryRequest", version));
        }
        let form = Form::of(version >= 0);
        w.uuid(self.client_instance_id);
        w.i32(self.subscription_id);
        w.bool(self.terminating);
        w.i8(self.compression_type);
        w.bytes_as(form, &self.metrics)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> PushTelemetryRequest<'static> {
        PushTelemetryRequest {
            client_instance_id: self.client_instance_id,
            subscription_id: self.subscription_id,
            terminating: self.terminating,
            compression_type: self.compression_type,
            metrics: Cow::Owned(self.metrics.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for PushTelemetryRequest<'_> {
    const API_KEY: ApiKey = PushTelemetryRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        PushTelemetryRequest::encode(self, w, version)
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Carries a client's request from a broker to the controller.
#[derive(Clone, Debug, PartialEq)]
pub struct EnvelopeRequest<'a> {
    /// The client's request with its header, without a length prefix.
    ///
    /// Version 0.
    pub request_data: Cow<'a, [u8]>,
    /// The client's principal, by default as `DefaultPrincipalData`.
    ///
    /// Version 0, nullable. Default: empty, not `None`.
    pub request_principal: Option<Cow<'a, [u8]>>,
    /// IP address of the client, as 4 or 16 bytes.
    ///
    /// Version 0.
    pub client_host_address: Cow<'a, [u8]>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for EnvelopeRequest<'_> {
    fn default() -> Self {
        Self {
            request_data: Cow::Borrowed(&[]),
            request_principal: Some(Cow::Borrowed(&[])),
            client_host_address: Cow::Borrowed(&[]),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> EnvelopeRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(58);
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
            return Err(cannot_decode_version(r, "EnvelopeRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            request_data: Cow::Borrowed(r.bytes_as(form)?),
            request_principal: r.nullable_bytes_as(form)?.map(Cow::Borrowed),
            client_host_address: Cow::Borrowed(r.bytes_as(form)?),
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("EnvelopeRequest", version));
        }
        let form = Form::of(version >= 0);
        w.bytes_as(form, &self.request_data)?;
        match &self.request_principal { Some(value) => { w.bytes_as(form, value)?; } None => { w.nullable_bytes_as(form, None)?; } }
        w.bytes_as(form, &self.client_host_address)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> EnvelopeRequest<'static> {
        EnvelopeRequest {
            request_data: Cow::Owned(self.request_data.into_owned()),
            request_principal: self.request_principal.map(|value| Cow::Owned(value.into_owned())),
            client_host_address: Cow::Owned(self.client_host_address.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for EnvelopeRequest<'_> {
    const API_KEY: ApiKey = EnvelopeRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        EnvelopeRequest::encode(self, w, version)
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Carries one step of a SASL exchange.
#[derive(Clone, Debug, PartialEq)]
pub struct SaslAuthenticateRequest<'a> {
    /// The client's next message, in the format of the SASL mechanism.
    ///
    /// Versions 0 to 2.
    pub auth_bytes: Cow<'a, [u8]>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for SaslAuthenticateRequest<'_> {
    fn default() -> Self {
        Self {
            auth_bytes: Cow::Borrowed(&[]),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> SaslAuthenticateRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(36);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 2;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 2;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_decode_version(r, "SaslAuthenticateRequest", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            auth_bytes: Cow::Borrowed(r.bytes_as(form)?),
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_encode_version("SaslAuthenticateRequest", version));
        }
        let form = Form::of(version >= 2);
        w.bytes_as(form, &self.auth_bytes)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> SaslAuthenticateRequest<'static> {
        SaslAuthenticateRequest {
            auth_bytes: Cow::Owned(self.auth_bytes.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for SaslAuthenticateRequest<'_> {
    const API_KEY: ApiKey = SaslAuthenticateRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        SaslAuthenticateRequest::encode(self, w, version)
    }
}

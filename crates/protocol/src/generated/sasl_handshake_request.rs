// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Chooses a SASL mechanism.
#[derive(Clone, Debug, PartialEq)]
pub struct SaslHandshakeRequest<'a> {
    /// Name of the SASL mechanism, such as `PLAIN` or `SCRAM-SHA-512`.
    ///
    /// Versions 0 to 1.
    pub mechanism: Cow<'a, str>,
}

impl Default for SaslHandshakeRequest<'_> {
    fn default() -> Self {
        Self {
            mechanism: Cow::Borrowed(""),
        }
    }
}

impl<'a> SaslHandshakeRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(17);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 1;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 32767;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_decode_version(r, "SaslHandshakeRequest", version));
        }
        let form = Form::of(version >= 32767);
        Ok(Self {
            mechanism: r.string_as(form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_encode_version("SaslHandshakeRequest", version));
        }
        let form = Form::of(version >= 32767);
        w.string_as(form, &self.mechanism)?;
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> SaslHandshakeRequest<'static> {
        SaslHandshakeRequest {
            mechanism: Cow::Owned(self.mechanism.into_owned()),
        }
    }
}

impl Request for SaslHandshakeRequest<'_> {
    const API_KEY: ApiKey = SaslHandshakeRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        SaslHandshakeRequest::encode(self, w, version)
    }
}

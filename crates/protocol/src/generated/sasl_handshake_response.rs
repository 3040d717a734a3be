// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `SaslHandshake`: the mechanisms that are enabled.
#[derive(Clone, Debug, PartialEq)]
pub struct SaslHandshakeResponse<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 1.
    pub error_code: ErrorCode,
    /// Names of the SASL mechanisms that the listener accepts.
    ///
    /// Versions 0 to 1.
    pub mechanisms: Vec<Cow<'a, str>>,
}

impl Default for SaslHandshakeResponse<'_> {
    fn default() -> Self {
        Self {
            error_code: ErrorCode::NONE,
            mechanisms: Vec::new(),
        }
    }
}

impl<'a> SaslHandshakeResponse<'a> {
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
            return Err(cannot_decode_version(r, "SaslHandshakeResponse", version));
        }
        let form = Form::of(version >= 32767);
        Ok(Self {
            error_code: ErrorCode(r.i16()?),
            mechanisms: r.strings(form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_encode_version("SaslHandshakeResponse", version));
        }
        let form = Form::of(version >= 32767);
        w.i16(self.error_code.0);
        w.strings(form, &self.mechanisms)?;
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> SaslHandshakeResponse<'static> {
        SaslHandshakeResponse {
            error_code: self.error_code,
            mechanisms: self.mechanisms.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
        }
    }
}

impl Response for SaslHandshakeResponse<'_> {
    const API_KEY: ApiKey = SaslHandshakeResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        SaslHandshakeResponse::encode(self, w, version)
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Shortens the life of a delegation token, or ends it.
#[derive(Clone, Debug, PartialEq)]
pub struct ExpireDelegationTokenRequest<'a> {
    /// The secret of the token.
    ///
    /// Versions 1 to 2.
    pub hmac: Cow<'a, [u8]>,
    /// Time from now after which the token expires, in ms; a negative value ends it at once.
    ///
    /// Versions 1 to 2.
    pub expiry_time_period_ms: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ExpireDelegationTokenRequest<'_> {
    fn default() -> Self {
        Self {
            hmac: Cow::Borrowed(&[]),
            expiry_time_period_ms: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ExpireDelegationTokenRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(40);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 2;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 2;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 1..=2) {
            return Err(cannot_decode_version(r, "ExpireDelegationTokenRequest", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            hmac: Cow::Borrowed(r.bytes_as(form)?),
            expiry_time_period_ms: r.i64()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=2) {
            return Err(cannot_encode_version("ExpireDelegationTokenRequest", version));
        }
        let form = Form::of(version >= 2);
        w.bytes_as(form, &self.hmac)?;
        w.i64(self.expiry_time_period_ms);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ExpireDelegationTokenRequest<'static> {
        ExpireDelegationTokenRequest {
            hmac: Cow::Owned(self.hmac.into_owned()),
            expiry_time_period_ms: self.expiry_time_period_ms,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for ExpireDelegationTokenRequest<'_> {
    const API_KEY: ApiKey = ExpireDelegationTokenRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ExpireDelegationTokenRequest::encode(self, w, version)
    }
}

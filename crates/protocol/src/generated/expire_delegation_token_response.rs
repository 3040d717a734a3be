// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `ExpireDelegationToken`: when it now expires.
#[derive(Clone, Debug, PartialEq)]
pub struct ExpireDelegationTokenResponse<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 1 to 2.
    pub error_code: ErrorCode,
    /// When the token expires unless it is renewed, in ms since 1970.
    ///
    /// Versions 1 to 2.
    pub expiry_timestamp_ms: i64,
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 1 to 2.
    pub throttle_time_ms: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ExpireDelegationTokenResponse<'_> {
    fn default() -> Self {
        Self {
            error_code: ErrorCode::NONE,
            expiry_timestamp_ms: 0,
            throttle_time_ms: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ExpireDelegationTokenResponse<'a> {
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
            return Err(cannot_decode_version(r, "ExpireDelegationTokenResponse", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            error_code: ErrorCode(r.i16()?),
            expiry_timestamp_ms: r.i64()?,
            throttle_time_ms: r.i32()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=2) {
            return Err(cannot_encode_version("ExpireDelegationTokenResponse", version));
        }
        let form = Form::of(version >= 2);
        w.i16(self.error_code.0);
        w.i64(self.expiry_timestamp_ms);
        w.i32(self.throttle_time_ms);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ExpireDelegationTokenResponse<'static> {
        ExpireDelegationTokenResponse {
            error_code: self.error_code,
            expiry_timestamp_ms: self.expiry_timestamp_ms,
            throttle_time_ms: self.throttle_time_ms,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for ExpireDelegationTokenResponse<'_> {
    const API_KEY: ApiKey = ExpireDelegationTokenResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ExpireDelegationTokenResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
    }
}

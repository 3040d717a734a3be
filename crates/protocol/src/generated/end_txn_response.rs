// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `EndTxn`: the result, and the producer epoch to go on with.
#[derive(Clone, Debug, PartialEq)]
pub struct EndTxnResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 0 to 5.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 5.
    pub error_code: ErrorCode,
    /// Id for the producer's next transaction, or -1.
    ///
    /// Version 5. Other versions leave it out. Default: `-1`.
    pub producer_id: i64,
    /// Epoch for the producer's next transaction, or -1.
    ///
    /// Version 5. Other versions leave it out. Default: `-1`.
    pub producer_epoch: i16,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for EndTxnResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            producer_id: -1,
            producer_epoch: -1,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> EndTxnResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(26);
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
            return Err(cannot_decode_version(r, "EndTxnResponse", version));
        }
        let form = Form::of(version >= 3);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            producer_id: if version >= 5 { r.i64()? } else { -1 },
            producer_epoch: if version >= 5 { r.i16()? } else { -1 },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_encode_version("EndTxnResponse", version));
        }
        let form = Form::of(version >= 3);
        w.i32(self.throttle_time_ms);
        w.i16(self.error_code.0);
        if version >= 5 { w.i64(self.producer_id); }
        if version >= 5 { w.i16(self.producer_epoch); }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> EndTxnResponse<'static> {
        EndTxnResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            producer_id: self.producer_id,
            producer_epoch: self.producer_epoch,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for EndTxnResponse<'_> {
    const API_KEY: ApiKey = EndTxnResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        EndTxnResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
    }
}

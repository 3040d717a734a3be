// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `InitProducerId`: producer id and epoch.
#[derive(Clone, Debug, PartialEq)]
pub struct InitProducerIdResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 0 to 6.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 6.
    pub error_code: ErrorCode,
    /// Id that the producer is to use, or -1 after an error.
    ///
    /// Versions 0 to 6. Default: `-1`.
    pub producer_id: i64,
    /// Epoch of the producer; brokers refuse requests with an older one.
    ///
    /// Versions 0 to 6.
    pub producer_epoch: i16,
    /// Producer id of the prepared transaction, or -1 if there is none.
    ///
    /// Version 6. Other versions refuse any value but the default. Default: `-1`.
    pub ongoing_txn_producer_id: i64,
    /// Producer epoch of the prepared transaction, or -1 if there is none.
    ///
    /// Version 6. Other versions refuse any value but the default. Default: `-1`.
    pub ongoing_txn_producer_epoch: i16,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for InitProducerIdResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            producer_id: -1,
            producer_epoch: 0,
            ongoing_txn_producer_id: -1,
            ongoing_txn_producer_epoch: -1,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> InitProducerIdResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(22);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 6;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 2;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=6) {
            return Err(cannot_decode_version(r, "InitProducerIdResponse", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            producer_id: r.i64()?,
            producer_epoch: r.i16()?,
            ongoing_txn_producer_id: if version >= 6 { r.i64()? } else { -1 },
            ongoing_txn_producer_epoch: if version >= 6 { r.i16()? } else { -1 },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=6) {
            return Err(cannot_encode_version("InitProducerIdResponse", version));
        }
        let form = Form::of(version >= 2);
        w.i32(self.throttle_time_ms);
        w.i16(self.error_code.0);
        w.i64(self.producer_id);
        w.i16(self.producer_epoch);
        if version >= 6 { w.i64(self.ongoing_txn_producer_id); } else if self.ongoing_txn_producer_id != -1 {
            return Err(not_in_version("ongoingTxnProducerId", version));
        }
        if version >= 6 { w.i16(self.ongoing_txn_producer_epoch); } else if self.ongoing_txn_producer_epoch != -1 {
            return Err(not_in_version("ongoingTxnProducerEpoch", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> InitProducerIdResponse<'static> {
        InitProducerIdResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            producer_id: self.producer_id,
            producer_epoch: self.producer_epoch,
            ongoing_txn_producer_id: self.ongoing_txn_producer_id,
            ongoing_txn_producer_epoch: self.ongoing_txn_producer_epoch,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for InitProducerIdResponse<'_> {
    const API_KEY: ApiKey = InitProducerIdResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        InitProducerIdResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks for a producer id, and fences older producers of a transactional id.
#[derive(Clone, Debug, PartialEq)]
pub struct InitProducerIdRequest<'a> {
    /// Null for a producer that is idempotent but not transactional.
    ///
    /// Versions 0 to 6, nullable. Default: empty, not `None`.
    pub transactional_id: Option<Cow<'a, str>>,
    /// After this time the coordinator aborts an open transaction.
    ///
    /// Versions 0 to 6.
    pub transaction_timeout_ms: i32,
    /// The producer's current id if it wants the next epoch, else -1.
    ///
    /// Versions 3 to 6. Other versions refuse any value but the default. Default: `-1`.
    pub producer_id: i64,
    /// The producer's current epoch if it wants the next one, else -1.
    ///
    /// Versions 3 to 6. Other versions refuse any value but the default. Default: `-1`.
    pub producer_epoch: i16,
    /// Whether prepared transactions may stay open without a time limit (two-phase commit).
    ///
    /// Version 6. Other versions refuse any value but the default.
    pub enable2_pc: bool,
    /// Whether to leave a prepared transaction as it is (two-phase commit).
    ///
    /// Version 6. Other versions refuse any value but the default.
    pub keep_prepared_txn: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for InitProducerIdRequest<'_> {
    fn default() -> Self {
        Self {
            transactional_id: Some(Cow::Borrowed("")),
            transaction_timeout_ms: 0,
            producer_id: -1,
            producer_epoch: -1,
            enable2_pc: false,
            keep_prepared_txn: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> InitProducerIdRequest<'a> {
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
            return Err(cannot_decode_version(r, "InitProducerIdRequest", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            transactional_id: r.nullable_string_as(form)?,
            transaction_timeout_ms: r.i32()?,
            producer_id: if version >= 3 { r.i64()? } else { -1 },
            producer_epoch: if version >= 3 { r.i16()? } else { -1 },
            enable2_pc: if version >= 6 { r.bool()? } else { false },
            keep_prepared_txn: if version >= 6 { r.bool()? } else { false },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=6) {
            return Err(cannot_encode_version("InitProducerIdRequest", version));
        }
        let form = Form::of(version >= 2);
        match &self.transactional_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i32(self.transaction_timeout_ms);
        if version >= 3 { w.i64(self.producer_id); } else if self.producer_id != -1 {
            return Err(not_in_version("producerId", version));
        }
        if version >= 3 { w.i16(self.producer_epoch); } else if self.producer_epoch != -1 {
            return Err(not_in_version("producerEpoch", version));
        }
        if version >= 6 { w.bool(self.enable2_pc); } else if self.enable2_pc {
            return Err(not_in_version("enable2Pc", version));
        }
        if version >= 6 { w.bool(self.keep_prepared_txn); } else if self.keep_prepared_txn {
            return Err(not_in_version("keepPreparedTxn", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> InitProducerIdRequest<'static> {
        InitProducerIdRequest {
            transactional_id: self.transactional_id.map(|value| Cow::Owned(value.into_owned())),
            transaction_timeout_ms: self.transaction_timeout_ms,
            producer_id: self.producer_id,
            producer_epoch: self.producer_epoch,
            enable2_pc: self.enable2_pc,
            keep_prepared_txn: self.keep_prepared_txn,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for InitProducerIdRequest<'_> {
    const API_KEY: ApiKey = InitProducerIdRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        InitProducerIdRequest::encode(self, w, version)
    }
}

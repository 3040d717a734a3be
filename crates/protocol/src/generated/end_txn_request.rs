// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Commits or aborts a transaction.
#[derive(Clone, Debug, PartialEq)]
pub struct EndTxnRequest<'a> {
    /// `transactional.id` of the producer.
    ///
    /// Versions 0 to 5.
    pub transactional_id: Cow<'a, str>,
    /// Id of the producer, from `InitProducerId`.
    ///
    /// Versions 0 to 5.
    pub producer_id: i64,
    /// Epoch of the producer; brokers refuse requests with an older one.
    ///
    /// Versions 0 to 5.
    pub producer_epoch: i16,
    /// Whether to commit (true) or abort (false) the transaction.
    ///
    /// Versions 0 to 5.
    pub committed: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for EndTxnRequest<'_> {
    fn default() -> Self {
        Self {
            transactional_id: Cow::Borrowed(""),
            producer_id: 0,
            producer_epoch: 0,
            committed: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> EndTxnRequest<'a> {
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
            return Err(cannot_decode_version(r, "EndTxnRequest", version));
        }
        let form = Form::of(version >= 3);
        Ok(Self {
            transactional_id: r.string_as(form)?,
            producer_id: r.i64()?,
            producer_epoch: r.i16()?,
            committed: r.bool()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_encode_version("EndTxnRequest", version));
        }
        let form = Form::of(version >= 3);
        w.string_as(form, &self.transactional_id)?;
        w.i64(self.producer_id);
        w.i16(self.producer_epoch);
        w.bool(self.committed);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> EndTxnRequest<'static> {
        EndTxnRequest {
            transactional_id: Cow::Owned(self.transactional_id.into_owned()),
            producer_id: self.producer_id,
            producer_epoch: self.producer_epoch,
            committed: self.committed,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for EndTxnRequest<'_> {
    const API_KEY: ApiKey = EndTxnRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        EndTxnRequest::encode(self, w, version)
    }
}

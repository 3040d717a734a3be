// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Adds the offsets of a group to a transaction.
#[derive(Clone, Debug, PartialEq)]
pub struct AddOffsetsToTxnRequest<'a> {
    /// `transactional.id` of the producer.
    ///
    /// Versions 0 to 4.
    pub transactional_id: Cow<'a, str>,
    /// Id of the producer, from `InitProducerId`.
    ///
    /// Versions 0 to 4.
    pub producer_id: i64,
    /// Epoch of the producer; brokers refuse requests with an older one.
    ///
    /// Versions 0 to 4.
    pub producer_epoch: i16,
    /// Id of the group.
    ///
    /// Versions 0 to 4.
    pub group_id: Cow<'a, str>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AddOffsetsToTxnRequest<'_> {
    fn default() -> Self {
        Self {
            transactional_id: Cow::Borrowed(""),
            producer_id: 0,
            producer_epoch: 0,
            group_id: Cow::Borrowed(""),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AddOffsetsToTxnRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(25);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 4;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 3;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=4) {
            return Err(cannot_decode_version(r, "AddOffsetsToTxnRequest", version));
        }
        let form = Form::of(version >= 3);
        Ok(Self {
            transactional_id: r.string_as(form)?,
            producer_id: r.i64()?,
            producer_epoch: r.i16()?,
            group_id: r.string_as(form)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=4) {
            return Err(cannot_encode_version("AddOffsetsToTxnRequest", version));
        }
        let form = Form::of(version >= 3);
        w.string_as(form, &self.transactional_id)?;
        w.i64(self.producer_id);
        w.i16(self.producer_epoch);
        w.string_as(form, &self.group_id)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AddOffsetsToTxnRequest<'static> {
        AddOffsetsToTxnRequest {
            transactional_id: Cow::Owned(self.transactional_id.into_owned()),
            producer_id: self.producer_id,
            producer_epoch: self.producer_epoch,
            group_id: Cow::Owned(self.group_id.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for AddOffsetsToTxnRequest<'_> {
    const API_KEY: ApiKey = AddOffsetsToTxnRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        AddOffsetsToTxnRequest::encode(self, w, version)
    }
}

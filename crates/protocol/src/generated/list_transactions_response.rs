// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `ListTransactions`: id, producer and state of each.
#[derive(Clone, Debug, PartialEq)]
pub struct ListTransactionsResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 0 to 2.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 2.
    pub error_code: ErrorCode,
    /// The states in the request's filter that the broker does not know.
    ///
    /// Versions 0 to 2.
    pub unknown_state_filters: Vec<Cow<'a, str>>,
    /// The transactional ids that this broker coordinates and that match the filters.
    ///
    /// Versions 0 to 2.
    pub transaction_states: Vec<TransactionState<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ListTransactionsResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            unknown_state_filters: Vec::new(),
            transaction_states: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ListTransactionsResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(66);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 2;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_decode_version(r, "ListTransactionsResponse", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            unknown_state_filters: r.strings(form)?,
            transaction_states: r.array(form, version, TransactionState::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_encode_version("ListTransactionsResponse", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.throttle_time_ms);
        w.i16(self.error_code.0);
        w.strings(form, &self.unknown_state_filters)?;
        w.array(form, &self.transaction_states, version, TransactionState::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ListTransactionsResponse<'static> {
        ListTransactionsResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            unknown_state_filters: self.unknown_state_filters.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            transaction_states: self.transaction_states.into_iter().map(TransactionState::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for ListTransactionsResponse<'_> {
    const API_KEY: ApiKey = ListTransactionsResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ListTransactionsResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
    }
}

/// A struct within [`ListTransactionsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TransactionState<'a> {
    /// `transactional.id` of the producer.
    ///
    /// Versions 0 to 2.
    pub transactional_id: Cow<'a, str>,
    /// Id of the producer, from `InitProducerId`.
    ///
    /// Versions 0 to 2.
    pub producer_id: i64,
    /// State of the transaction, such as `Ongoing` or `CompleteCommit`.
    ///
    /// Versions 0 to 2.
    pub transaction_state: Cow<'a, str>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TransactionState<'_> {
    fn default() -> Self {
        Self {
            transactional_id: Cow::Borrowed(""),
            producer_id: 0,
            transaction_state: Cow::Borrowed(""),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TransactionState<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            transactional_id: r.string_as(form)?,
            producer_id: r.i64()?,
            transaction_state: r.string_as(form)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.string_as(form, &self.transactional_id)?;
        w.i64(self.producer_id);
        w.string_as(form, &self.transaction_state)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TransactionState<'static> {
        TransactionState {
            transactional_id: Cow::Owned(self.transactional_id.into_owned()),
            producer_id: self.producer_id,
            transaction_state: Cow::Owned(self.transaction_state.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

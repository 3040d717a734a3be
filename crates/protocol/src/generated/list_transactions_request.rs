// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks which transactions a broker coordinates.
#[derive(Clone, Debug, PartialEq)]
pub struct ListTransactionsRequest<'a> {
    /// Lists only transactions in these states, such as `Ongoing`; empty for all.
    ///
    /// Versions 0 to 2.
    pub state_filters: Vec<Cow<'a, str>>,
    /// Lists only the transactions of these producer ids; empty for all.
    ///
    /// Versions 0 to 2.
    pub producer_id_filters: Vec<i64>,
    /// Lists only transactions that have run for longer than so many ms; -1 for all.
    ///
    /// Versions 1 to 2. Other versions refuse any value but the default. Default: `-1`.
    pub duration_filter: i64,
    /// Lists only transactional ids that match this regular expression (RE2); null or empty for all.
    ///
    /// Version 2, nullable. Other versions refuse any value but the default. Default: `None`.
    pub transactional_id_pattern: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ListTransactionsRequest<'_> {
    fn default() -> Self {
        Self {
            state_filters: Vec::new(),
            producer_id_filters: Vec::new(),
            duration_filter: -1,
            transactional_id_pattern: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ListTransactionsRequest<'a> {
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
            return Err(cannot_decode_version(r, "ListTransactionsRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            state_filters: r.strings(form)?,
            producer_id_filters: r.array_of(form, Reader::i64)?,
            duration_filter: if version >= 1 { r.i64()? } else { -1 },
            transactional_id_pattern: if version >= 2 { r.nullable_string_as(form)? } else { None },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_encode_version("ListTransactionsRequest", version));
        }
        let form = Form::of(version >= 0);
        w.strings(form, &self.state_filters)?;
        w.array_of(form, &self.producer_id_filters, Writer::i64)?;
        if version >= 1 { w.i64(self.duration_filter); } else if self.duration_filter != -1 {
            return Err(not_in_version("durationFilter", version));
        }
        if version >= 2 { match &self.transactional_id_pattern { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.transactional_id_pattern.is_some() {
            return Err(not_in_version("transactionalIdPattern", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ListTransactionsRequest<'static> {
        ListTransactionsRequest {
            state_filters: self.state_filters.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            producer_id_filters: self.producer_id_filters,
            duration_filter: self.duration_filter,
            transactional_id_pattern: self.transactional_id_pattern.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for ListTransactionsRequest<'_> {
    const API_KEY: ApiKey = ListTransactionsRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ListTransactionsRequest::encode(self, w, version)
    }
}

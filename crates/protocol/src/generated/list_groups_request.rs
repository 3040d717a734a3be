// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks which groups a broker coordinates.
#[derive(Clone, Debug, PartialEq)]
pub struct ListGroupsRequest<'a> {
    /// Lists only groups in these states, such as `Stable`; empty for all.
    ///
    /// Versions 4 to 5. Other versions refuse any value but the default.
    pub states_filter: Vec<Cow<'a, str>>,
    /// Lists only groups of these types, such as `consumer`; empty for all.
    ///
    /// Version 5. Other versions refuse any value but the default.
    pub types_filter: Vec<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ListGroupsRequest<'_> {
    fn default() -> Self {
        Self {
            states_filter: Vec::new(),
            types_filter: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ListGroupsRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(16);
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
            return Err(cannot_decode_version(r, "ListGroupsRequest", version));
        }
        let form = Form::of(version >= 3);
        Ok(Self {
            states_filter: if version >= 4 { r.strings(form)? } else { Vec::new() },
            types_filter: if version >= 5 { r.strings(form)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_encode_version("ListGroupsRequest", version));
        }
        let form = Form::of(version >= 3);
        if version >= 4 { w.strings(form, &self.states_filter)?; } else if !self.states_filter.is_empty() {
            return Err(not_in_version("statesFilter", version));
        }
        if version >= 5 { w.strings(form, &self.types_filter)?; } else if !self.types_filter.is_empty() {
            return Err(not_in_version("typesFilter", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ListGroupsRequest<'static> {
        ListGroupsRequest {
            states_filter: self.states_filter.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            types_filter: self.types_filter.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for ListGroupsRequest<'_> {
    const API_KEY: ApiKey = ListGroupsRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ListGroupsRequest::encode(self, w, version)
    }
}

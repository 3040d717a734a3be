// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks which resources of given types have configuration.
#[derive(Clone, Debug, PartialEq)]
pub struct ListConfigResourcesRequest<'a> {
    /// The types to list: 2 topic, 4 broker, 8 broker's loggers, 16 client metrics, 32 group; empty for all. Version 0 lists client metrics.
    ///
    /// Version 1. Other versions refuse any value but the default.
    pub resource_types: Vec<i8>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ListConfigResourcesRequest<'_> {
    fn default() -> Self {
        Self {
            resource_types: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ListConfigResourcesRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(74);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 1;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_decode_version(r, "ListConfigResourcesRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            resource_types: if version >= 1 { r.array_of(form, Reader::i8)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_encode_version("ListConfigResourcesRequest", version));
        }
        let form = Form::of(version >= 0);
        if version >= 1 { w.array_of(form, &self.resource_types, Writer::i8)?; } else if !self.resource_types.is_empty() {
            return Err(not_in_version("resourceTypes", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ListConfigResourcesRequest<'static> {
        ListConfigResourcesRequest {
            resource_types: self.resource_types,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for ListConfigResourcesRequest<'_> {
    const API_KEY: ApiKey = ListConfigResourcesRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ListConfigResourcesRequest::encode(self, w, version)
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks for state and members of share groups.
#[derive(Clone, Debug, PartialEq)]
pub struct ShareGroupDescribeRequest<'a> {
    /// The groups whose state and members are wanted, by id.
    ///
    /// Version 1.
    pub group_ids: Vec<Cow<'a, str>>,
    /// Whether to return the operations that the client may perform on each group.
    ///
    /// Version 1.
    pub include_authorized_operations: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ShareGroupDescribeRequest<'_> {
    fn default() -> Self {
        Self {
            group_ids: Vec::new(),
            include_authorized_operations: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ShareGroupDescribeRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(77);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 1;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 1..=1) {
            return Err(cannot_decode_version(r, "ShareGroupDescribeRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            group_ids: r.strings(form)?,
            include_authorized_operations: r.bool()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=1) {
            return Err(cannot_encode_version("ShareGroupDescribeRequest", version));
        }
        let form = Form::of(version >= 0);
        w.strings(form, &self.group_ids)?;
        w.bool(self.include_authorized_operations);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ShareGroupDescribeRequest<'static> {
        ShareGroupDescribeRequest {
            group_ids: self.group_ids.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            include_authorized_operations: self.include_authorized_operations,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for ShareGroupDescribeRequest<'_> {
    const API_KEY: ApiKey = ShareGroupDescribeRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ShareGroupDescribeRequest::encode(self, w, version)
    }
}

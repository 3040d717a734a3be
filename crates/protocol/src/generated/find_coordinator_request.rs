// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks which broker coordinates groups, transactional ids or share partitions.
#[derive(Clone, Debug, PartialEq)]
pub struct FindCoordinatorRequest<'a> {
    /// The group id or transactional id whose coordinator is wanted.
    ///
    /// Versions 0 to 3. Other versions refuse any value but the default.
    pub key: Cow<'a, str>,
    /// Kind of the keys: 0 group ids, 1 transactional ids, 2 share partitions.
    ///
    /// Versions 1 to 6. Other versions refuse any value but the default.
    pub key_type: i8,
    /// The group ids, transactional ids or share partitions whose coordinators are wanted.
    ///
    /// Versions 4 to 6. Other versions refuse any value but the default.
    pub coordinator_keys: Vec<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for FindCoordinatorRequest<'_> {
    fn default() -> Self {
        Self {
            key: Cow::Borrowed(""),
            key_type: 0,
            coordinator_keys: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> FindCoordinatorRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(10);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 6;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 3;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=6) {
            return Err(cannot_decode_version(r, "FindCoordinatorRequest", version));
        }
        let form = Form::of(version >= 3);
        Ok(Self {
            key: if version <= 3 { r.string_as(form)? } else { Cow::Borrowed("") },
            key_type: if version >= 1 { r.i8()? } else { 0 },
            coordinator_keys: if version >= 4 { r.strings(form)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=6) {
            return Err(cannot_encode_version("FindCoordinatorRequest", version));
        }
        let form = Form::of(version >= 3);
        if version <= 3 { w.string_as(form, &self.key)?; } else if !self.key.is_empty() {
            return Err(not_in_version("key", version));
        }
        if version >= 1 { w.i8(self.key_type); } else if self.key_type != 0 {
            return Err(not_in_version("keyType", version));
        }
        if version >= 4 { w.strings(form, &self.coordinator_keys)?; } else if !self.coordinator_keys.is_empty() {
            return Err(not_in_version("coordinatorKeys", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> FindCoordinatorRequest<'static> {
        FindCoordinatorRequest {
            key: Cow::Owned(self.key.into_owned()),
            key_type: self.key_type,
            coordinator_keys: self.coordinator_keys.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for FindCoordinatorRequest<'_> {
    const API_KEY: ApiKey = FindCoordinatorRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        FindCoordinatorRequest::encode(self, w, version)
    }
}

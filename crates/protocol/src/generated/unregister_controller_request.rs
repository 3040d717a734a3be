// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Removes the registration of a controller that is gone.
#[derive(Clone, Debug, PartialEq)]
pub struct UnregisterControllerRequest<'a> {
    /// Node id of the controller.
    ///
    /// Version 0.
    pub controller_id: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for UnregisterControllerRequest<'_> {
    fn default() -> Self {
        Self {
            controller_id: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> UnregisterControllerRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(94);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_decode_version(r, "UnregisterControllerRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            controller_id: r.i32()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("UnregisterControllerRequest", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.controller_id);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> UnregisterControllerRequest<'static> {
        UnregisterControllerRequest {
            controller_id: self.controller_id,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for UnregisterControllerRequest<'_> {
    const API_KEY: ApiKey = UnregisterControllerRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        UnregisterControllerRequest::encode(self, w, version)
    }
}

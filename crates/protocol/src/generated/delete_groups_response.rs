// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `DeleteGroups`: the result for each group.
#[derive(Clone, Debug, PartialEq)]
pub struct DeleteGroupsResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 0 to 3.
    pub throttle_time_ms: i32,
    /// The result for each group.
    ///
    /// Versions 0 to 3.
    pub results: Vec<DeletableGroupResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DeleteGroupsResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            results: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DeleteGroupsResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(42);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 3;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 2;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=3) {
            return Err(cannot_decode_version(r, "DeleteGroupsResponse", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            results: r.array(form, version, DeletableGroupResult::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=3) {
            return Err(cannot_encode_version("DeleteGroupsResponse", version));
        }
        let form = Form::of(version >= 2);
        w.i32(self.throttle_time_ms);
        w.array(form, &self.results, version, DeletableGroupResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DeleteGroupsResponse<'static> {
        DeleteGroupsResponse {
            throttle_time_ms: self.throttle_time_ms,
            results: self.results.into_iter().map(DeletableGroupResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for DeleteGroupsResponse<'_> {
    const API_KEY: ApiKey = DeleteGroupsResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DeleteGroupsResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        for part in &self.results {
            visit(part.error_code);
        }
    }
}

/// A struct within [`DeleteGroupsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DeletableGroupResult<'a> {
    /// Id of the group.
    ///
    /// Versions 0 to 3.
    pub group_id: Cow<'a, str>,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 3.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Version 3, nullable. Other versions leave it out. Default: `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DeletableGroupResult<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            error_code: ErrorCode::NONE,
            error_message: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DeletableGroupResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 2);
        Ok(Self {
            group_id: r.string_as(form)?,
            error_code: ErrorCode(r.i16()?),
            error_message: if version >= 3 { r.nullable_string_as(form)? } else { None },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 2);
        w.string_as(form, &self.group_id)?;
        w.i16(self.error_code.0);
        if version >= 3 { match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DeletableGroupResult<'static> {
        DeletableGroupResult {
            group_id: Cow::Owned(self.group_id.into_owned()),
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

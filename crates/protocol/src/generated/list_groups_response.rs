// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `ListGroups`: id, type and state of each group.
#[derive(Clone, Debug, PartialEq)]
pub struct ListGroupsResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 1 to 5. Other versions leave it out.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 5.
    pub error_code: ErrorCode,
    /// The groups that this broker coordinates and that match the filters.
    ///
    /// Versions 0 to 5.
    pub groups: Vec<ListedGroup<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ListGroupsResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            groups: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ListGroupsResponse<'a> {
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
            return Err(cannot_decode_version(r, "ListGroupsResponse", version));
        }
        let form = Form::of(version >= 3);
        Ok(Self {
            throttle_time_ms: if version >= 1 { r.i32()? } else { 0 },
            error_code: ErrorCode(r.i16()?),
            groups: r.array(form, version, ListedGroup::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_encode_version("ListGroupsResponse", version));
        }
        let form = Form::of(version >= 3);
        if version >= 1 { w.i32(self.throttle_time_ms); }
        w.i16(self.error_code.0);
        w.array(form, &self.groups, version, ListedGroup::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ListGroupsResponse<'static> {
        ListGroupsResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            groups: self.groups.into_iter().map(ListedGroup::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for ListGroupsResponse<'_> {
    const API_KEY: ApiKey = ListGroupsResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ListGroupsResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
    }
}

/// A struct within [`ListGroupsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct ListedGroup<'a> {
    /// Id of the group.
    ///
    /// Versions 0 to 5.
    pub group_id: Cow<'a, str>,
    /// The protocol type of the group: `consumer`, `connect`, or a name of the application's own.
    ///
    /// Versions 0 to 5.
    pub protocol_type: Cow<'a, str>,
    /// State of the group, such as `Stable` or `Empty`.
    ///
    /// Versions 4 to 5. Other versions leave it out.
    pub group_state: Cow<'a, str>,
    /// Type of the group: `classic`, `consumer`, `share` or `streams`.
    ///
    /// Version 5. Other versions leave it out.
    pub group_type: Cow<'a, str>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ListedGroup<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            protocol_type: Cow::Borrowed(""),
            group_state: Cow::Borrowed(""),
            group_type: Cow::Borrowed(""),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ListedGroup<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 3);
        Ok(Self {
            group_id: r.string_as(form)?,
            protocol_type: r.string_as(form)?,
            group_state: if version >= 4 { r.string_as(form)? } else { Cow::Borrowed("") },
            group_type: if version >= 5 { r.string_as(form)? } else { Cow::Borrowed("") },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 3);
        w.string_as(form, &self.group_id)?;
        w.string_as(form, &self.protocol_type)?;
        if version >= 4 { w.string_as(form, &self.group_state)?; }
        if version >= 5 { w.string_as(form, &self.group_type)?; }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ListedGroup<'static> {
        ListedGroup {
            group_id: Cow::Owned(self.group_id.into_owned()),
            protocol_type: Cow::Owned(self.protocol_type.into_owned()),
            group_state: Cow::Owned(self.group_state.into_owned()),
            group_type: Cow::Owned(self.group_type.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `LeaveGroup`: the result for each member.
#[derive(Clone, Debug, PartialEq)]
pub struct LeaveGroupResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 1 to 5. Other versions leave it out.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 5.
    pub error_code: ErrorCode,
    /// The result for each member.
    ///
    /// Versions 3 to 5. Other versions refuse any value but the default.
    pub members: Vec<MemberResponse<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for LeaveGroupResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            members: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> LeaveGroupResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(13);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 5;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 4;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_decode_version(r, "LeaveGroupResponse", version));
        }
        let form = Form::of(version >= 4);
        Ok(Self {
            throttle_time_ms: if version >= 1 { r.i32()? } else { 0 },
            error_code: ErrorCode(r.i16()?),
            members: if version >= 3 { r.array(form, version, MemberResponse::decode)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_encode_version("LeaveGroupResponse", version));
        }
        let form = Form::of(version >= 4);
        if version >= 1 { w.i32(self.throttle_time_ms); }
        w.i16(self.error_code.0);
        if version >= 3 { w.array(form, &self.members, version, MemberResponse::encode)?; } else if !self.members.is_empty() {
            return Err(not_in_version("members", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> LeaveGroupResponse<'static> {
        LeaveGroupResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            members: self.members.into_iter().map(MemberResponse::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for LeaveGroupResponse<'_> {
    const API_KEY: ApiKey = LeaveGroupResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        LeaveGroupResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, version: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
        if (3..=5).contains(&version) {
            for part in &self.members {
                visit(part.error_code);
            }
        }
    }
}

/// A struct within [`LeaveGroupResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct MemberResponse<'a> {
    /// Id of the member within its group.
    ///
    /// Versions 3 to 5.
    pub member_id: Cow<'a, str>,
    /// `group.instance.id` of a static member; null for a dynamic one.
    ///
    /// Versions 3 to 5, nullable. Default: empty, not `None`.
    pub group_instance_id: Option<Cow<'a, str>>,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 3 to 5.
    pub error_code: ErrorCode,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for MemberResponse<'_> {
    fn default() -> Self {
        Self {
            member_id: Cow::Borrowed(""),
            group_instance_id: Some(Cow::Borrowed("")),
            error_code: ErrorCode::NONE,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> MemberResponse<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 4);
        Ok(Self {
            member_id: if version >= 3 { r.string_as(form)? } else { Cow::Borrowed("") },
            group_instance_id: if version >= 3 { r.nullable_string_as(form)? } else { Some(Cow::Borrowed("")) },
            error_code: if version >= 3 { ErrorCode(r.i16()?) } else { ErrorCode::NONE },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 4);
        if version >= 3 { w.string_as(form, &self.member_id)?; } else if !self.member_id.is_empty() {
            return Err(not_in_version("memberId", version));
        }
        if version >= 3 { match &self.group_instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.group_instance_id.as_ref().is_none_or(|value| !value.is_empty()) {
            return Err(not_in_version("groupInstanceId", version));
        }
        if version >= 3 { w.i16(self.error_code.0); } else if self.error_code != ErrorCode::NONE {
            return Err(not_in_version("errorCode", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> MemberResponse<'static> {
        MemberResponse {
            member_id: Cow::Owned(self.member_id.into_owned()),
            group_instance_id: self.group_instance_id.map(|value| Cow::Owned(value.into_owned())),
            error_code: self.error_code,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

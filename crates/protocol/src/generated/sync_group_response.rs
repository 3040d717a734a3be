// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `SyncGroup`: the assignment of the member.
#[derive(Clone, Debug, PartialEq)]
pub struct SyncGroupResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 1 to 5. Other versions leave it out.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 5.
    pub error_code: ErrorCode,
    /// The protocol type of the group: `consumer`, `connect`, or a name of the application's own.
    ///
    /// Version 5, nullable. Other versions leave it out. Default: `None`.
    pub protocol_type: Option<Cow<'a, str>>,
    /// Name of the protocol that the group has chosen, such as `range`.
    ///
    /// Version 5, nullable. Other versions leave it out. Default: `None`.
    pub protocol_name: Option<Cow<'a, str>>,
    /// The member's assignment in the format of the group's protocol type; consumers use `ConsumerProtocolAssignment`.
    ///
    /// Versions 0 to 5.
    pub assignment: Cow<'a, [u8]>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for SyncGroupResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            protocol_type: None,
            protocol_name: None,
            assignment: Cow::Borrowed(&[]),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> SyncGroupResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(14);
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
            return Err(cannot_decode_version(r, "SyncGroupResponse", version));
        }
        let form = Form::of(version >= 4);
        Ok(Self {
            throttle_time_ms: if version >= 1 { r.i32()? } else { 0 },
            error_code: ErrorCode(r.i16()?),
            protocol_type: if version >= 5 { r.nullable_string_as(form)? } else { None },
            protocol_name: if version >= 5 { r.nullable_string_as(form)? } else { None },
            assignment: Cow::Borrowed(r.bytes_as(form)?),
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_encode_version("SyncGroupResponse", version));
        }
        let form = Form::of(version >= 4);
        if version >= 1 { w.i32(self.throttle_time_ms); }
        w.i16(self.error_code.0);
        if version >= 5 { match &self.protocol_type { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        if version >= 5 { match &self.protocol_name { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        w.bytes_as(form, &self.assignment)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> SyncGroupResponse<'static> {
        SyncGroupResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            protocol_type: self.protocol_type.map(|value| Cow::Owned(value.into_owned())),
            protocol_name: self.protocol_name.map(|value| Cow::Owned(value.into_owned())),
            assignment: Cow::Owned(self.assignment.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for SyncGroupResponse<'_> {
    const API_KEY: ApiKey = SyncGroupResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        SyncGroupResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::assignment(&mut self.assignment, &mut keep);
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `JoinGroup`: the generation joined; the leader also learns all members.
#[derive(Clone, Debug, PartialEq)]
pub struct JoinGroupResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 2 to 9. Other versions leave it out.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 9.
    pub error_code: ErrorCode,
    /// Generation that the member has joined, or -1 after an error.
    ///
    /// Versions 0 to 9. Default: `-1`.
    pub generation_id: i32,
    /// The protocol type of the group: `consumer`, `connect`, or a name of the application's own.
    ///
    /// Versions 7 to 9, nullable. Other versions leave it out. Default: `None`.
    pub protocol_type: Option<Cow<'a, str>>,
    /// Name of the protocol that the group has chosen, such as `range`.
    ///
    /// Versions 0 to 9, nullable in versions 7 to 9. Default: empty, not `None`.
    pub protocol_name: Option<Cow<'a, str>>,
    /// Member id of the group's leader, which computes the assignment.
    ///
    /// Versions 0 to 9.
    pub leader: Cow<'a, str>,
    /// Whether the leader must not compute an assignment, because the group keeps its current one.
    ///
    /// Version 9. Other versions refuse any value but the default.
    pub skip_assignment: bool,
    /// Id that the member must use in its further requests.
    ///
    /// Versions 0 to 9.
    pub member_id: Cow<'a, str>,
    /// All members of the group; empty unless this member is the group's leader.
    ///
    /// Versions 0 to 9.
    pub members: Vec<JoinGroupResponseMember<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for JoinGroupResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            generation_id: -1,
            protocol_type: None,
            protocol_name: Some(Cow::Borrowed("")),
            leader: Cow::Borrowed(""),
            skip_assignment: false,
            member_id: Cow::Borrowed(""),
            members: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> JoinGroupResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(11);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 9;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 6;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=9) {
            return Err(cannot_decode_version(r, "JoinGroupResponse", version));
        }
        let form = Form::of(version >= 6);
        Ok(Self {
            throttle_time_ms: if version >= 2 { r.i32()? } else { 0 },
            error_code: ErrorCode(r.i16()?),
            generation_id: r.i32()?,
            protocol_type: if version >= 7 { r.nullable_string_as(form)? } else { None },
            protocol_name: if version >= 7 { r.nullable_string_as(form)? } else { Some(r.string_as(form)?) },
            leader: r.string_as(form)?,
            skip_assignment: if version >= 9 { r.bool()? } else { false },
            member_id: r.string_as(form)?,
            members: r.array(form, version, JoinGroupResponseMember::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=9) {
            return Err(cannot_encode_version("JoinGroupResponse", version));
        }
        let form = Form::of(version >= 6);
        if version >= 2 { w.i32(self.throttle_time_ms); }
        w.i16(self.error_code.0);
        w.i32(self.generation_id);
        if version >= 7 { match &self.protocol_type { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        match &self.protocol_name { Some(value) => { w.string_as(form, value)?; } None => { if version >= 7 { w.nullable_string_as(form, None)?; } else { return Err(null_in_version("protocolName", version)); } } }
        w.string_as(form, &self.leader)?;
        if version >= 9 { w.bool(self.skip_assignment); } else if self.skip_assignment {
            return Err(not_in_version("skipAssignment", version));
        }
        w.string_as(form, &self.member_id)?;
        w.array(form, &self.members, version, JoinGroupResponseMember::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> JoinGroupResponse<'static> {
        JoinGroupResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            generation_id: self.generation_id,
            protocol_type: self.protocol_type.map(|value| Cow::Owned(value.into_owned())),
            protocol_name: self.protocol_name.map(|value| Cow::Owned(value.into_owned())),
            leader: Cow::Owned(self.leader.into_owned()),
            skip_assignment: self.skip_assignment,
            member_id: Cow::Owned(self.member_id.into_owned()),
            members: self.members.into_iter().map(JoinGroupResponseMember::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for JoinGroupResponse<'_> {
    const API_KEY: ApiKey = JoinGroupResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        JoinGroupResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.members, |it| topic_names::subscription(&mut it.metadata, &mut keep));
    }
}

/// A struct within [`JoinGroupResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct JoinGroupResponseMember<'a> {
    /// Id of the member within its group.
    ///
    /// Versions 0 to 9.
    pub member_id: Cow<'a, str>,
    /// `group.instance.id` of a static member; null for a dynamic one.
    ///
    /// Versions 5 to 9, nullable. Other versions leave it out. Default: `None`.
    pub group_instance_id: Option<Cow<'a, str>>,
    /// The member's data for the protocol; consumers use `ConsumerProtocolSubscription`.
    ///
    /// Versions 0 to 9.
    pub metadata: Cow<'a, [u8]>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for JoinGroupResponseMember<'_> {
    fn default() -> Self {
        Self {
            member_id: Cow::Borrowed(""),
            group_instance_id: None,
            metadata: Cow::Borrowed(&[]),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> JoinGroupResponseMember<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 6);
        Ok(Self {
            member_id: r.string_as(form)?,
            group_instance_id: if version >= 5 { r.nullable_string_as(form)? } else { None },
            metadata: Cow::Borrowed(r.bytes_as(form)?),
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 6);
        w.string_as(form, &self.member_id)?;
        if version >= 5 { match &self.group_instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        w.bytes_as(form, &self.metadata)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> JoinGroupResponseMember<'static> {
        JoinGroupResponseMember {
            member_id: Cow::Owned(self.member_id.into_owned()),
            group_instance_id: self.group_instance_id.map(|value| Cow::Owned(value.into_owned())),
            metadata: Cow::Owned(self.metadata.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

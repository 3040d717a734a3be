// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `DescribeGroups`: state, protocol and members by group.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeGroupsResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 1 to 6. Other versions leave it out.
    pub throttle_time_ms: i32,
    /// The result for each group.
    ///
    /// Versions 0 to 6.
    pub groups: Vec<DescribedGroup<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeGroupsResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            groups: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeGroupsResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(15);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 6;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 5;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=6) {
            return Err(cannot_decode_version(r, "DescribeGroupsResponse", version));
        }
        let form = Form::of(version >= 5);
        Ok(Self {
            throttle_time_ms: if version >= 1 { r.i32()? } else { 0 },
            groups: r.array(form, version, DescribedGroup::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=6) {
            return Err(cannot_encode_version("DescribeGroupsResponse", version));
        }
        let form = Form::of(version >= 5);
        if version >= 1 { w.i32(self.throttle_time_ms); }
        w.array(form, &self.groups, version, DescribedGroup::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeGroupsResponse<'static> {
        DescribeGroupsResponse {
            throttle_time_ms: self.throttle_time_ms,
            groups: self.groups.into_iter().map(DescribedGroup::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for DescribeGroupsResponse<'_> {
    const API_KEY: ApiKey = DescribeGroupsResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DescribeGroupsResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        for part in &self.groups {
            visit(part.error_code);
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.groups, |it| topic_names::list(&mut it.members, |it| topic_names::subscription(&mut it.member_metadata, &mut keep) && topic_names::assignment(&mut it.member_assignment, &mut keep)));
    }
}

/// A struct within [`DescribeGroupsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribedGroup<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 6.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Version 6, nullable. Other versions refuse any value but the default. Default: `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Id of the group.
    ///
    /// Versions 0 to 6.
    pub group_id: Cow<'a, str>,
    /// State of the group, such as `Stable` or `Empty`.
    ///
    /// Versions 0 to 6.
    pub group_state: Cow<'a, str>,
    /// The protocol type of the group: `consumer`, `connect`, or a name of the application's own.
    ///
    /// Versions 0 to 6.
    pub protocol_type: Cow<'a, str>,
    /// Name of the protocol that the group has chosen, such as `range`; empty unless the group is stable.
    ///
    /// Versions 0 to 6.
    pub protocol_data: Cow<'a, str>,
    /// The members of the group.
    ///
    /// Versions 0 to 6.
    pub members: Vec<DescribedGroupMember<'a>>,
    /// Bit field of the ACL operations that the client may perform; the smallest int32 if it was not requested.
    ///
    /// Versions 3 to 6. Other versions refuse any value but the default. Default: `-2147483648`.
    pub authorized_operations: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribedGroup<'_> {
    fn default() -> Self {
        Self {
            error_code: ErrorCode::NONE,
            error_message: None,
            group_id: Cow::Borrowed(""),
            group_state: Cow::Borrowed(""),
            protocol_type: Cow::Borrowed(""),
            protocol_data: Cow::Borrowed(""),
            members: Vec::new(),
            authorized_operations: -2147483648,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribedGroup<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 5);
        Ok(Self {
            error_code: ErrorCode(r.i16()?),
            error_message: if version >= 6 { r.nullable_string_as(form)? } else { None },
            group_id: r.string_as(form)?,
            group_state: r.string_as(form)?,
            protocol_type: r.string_as(form)?,
            protocol_data: r.string_as(form)?,
            members: r.array(form, version, DescribedGroupMember::decode)?,
            authorized_operations: if version >= 3 { r.i32()? } else { -2147483648 },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 5);
        w.i16(self.error_code.0);
        if version >= 6 { match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.error_message.is_some() {
            return Err(not_in_version("errorMessage", version));
        }
        w.string_as(form, &self.group_id)?;
        w.string_as(form, &self.group_state)?;
        w.string_as(form, &self.protocol_type)?;
        w.string_as(form, &self.protocol_data)?;
        w.array(form, &self.members, version, DescribedGroupMember::encode)?;
        if version >= 3 { w.i32(self.authorized_operations); } else if self.authorized_operations != -2147483648 {
            return Err(not_in_version("authorizedOperations", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribedGroup<'static> {
        DescribedGroup {
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            group_id: Cow::Owned(self.group_id.into_owned()),
            group_state: Cow::Owned(self.group_state.into_owned()),
            protocol_type: Cow::Owned(self.protocol_type.into_owned()),
            protocol_data: Cow::Owned(self.protocol_data.into_owned()),
            members: self.members.into_iter().map(DescribedGroupMember::into_owned).collect(),
            authorized_operations: self.authorized_operations,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`DescribeGroupsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribedGroupMember<'a> {
    /// Id of the member within its group.
    ///
    /// Versions 0 to 6.
    pub member_id: Cow<'a, str>,
    /// `group.instance.id` of a static member; null for a dynamic one.
    ///
    /// Versions 4 to 6, nullable. Other versions leave it out. Default: `None`.
    pub group_instance_id: Option<Cow<'a, str>>,
    /// `client.id` of the member.
    ///
    /// Versions 0 to 6.
    pub client_id: Cow<'a, str>,
    /// Address that the member connects from, such as `/10.0.0.1`.
    ///
    /// Versions 0 to 6.
    pub client_host: Cow<'a, str>,
    /// The member's data for the chosen protocol; consumers use `ConsumerProtocolSubscription`.
    ///
    /// Versions 0 to 6.
    pub member_metadata: Cow<'a, [u8]>,
    /// The member's assignment in the format of the group's protocol type; consumers use `ConsumerProtocolAssignment`.
    ///
    /// Versions 0 to 6.
    pub member_assignment: Cow<'a, [u8]>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribedGroupMember<'_> {
    fn default() -> Self {
        Self {
            member_id: Cow::Borrowed(""),
            group_instance_id: None,
            client_id: Cow::Borrowed(""),
            client_host: Cow::Borrowed(""),
            member_metadata: Cow::Borrowed(&[]),
            member_assignment: Cow::Borrowed(&[]),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribedGroupMember<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 5);
        Ok(Self {
            member_id: r.string_as(form)?,
            group_instance_id: if version >= 4 { r.nullable_string_as(form)? } else { None },
            client_id: r.string_as(form)?,
            client_host: r.string_as(form)?,
            member_metadata: Cow::Borrowed(r.bytes_as(form)?),
            member_assignment: Cow::Borrowed(r.bytes_as(form)?),
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 5);
        w.string_as(form, &self.member_id)?;
        if version >= 4 { match &self.group_instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        w.string_as(form, &self.client_id)?;
        w.string_as(form, &self.client_host)?;
        w.bytes_as(form, &self.member_metadata)?;
        w.bytes_as(form, &self.member_assignment)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribedGroupMember<'static> {
        DescribedGroupMember {
            member_id: Cow::Owned(self.member_id.into_owned()),
            group_instance_id: self.group_instance_id.map(|value| Cow::Owned(value.into_owned())),
            client_id: Cow::Owned(self.client_id.into_owned()),
            client_host: Cow::Owned(self.client_host.into_owned()),
            member_metadata: Cow::Owned(self.member_metadata.into_owned()),
            member_assignment: Cow::Owned(self.member_assignment.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

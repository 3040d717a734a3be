// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Removes members from a classic group.
#[derive(Clone, Debug, PartialEq)]
pub struct LeaveGroupRequest<'a> {
    /// Id of the group.
    ///
    /// Versions 0 to 5.
    pub group_id: Cow<'a, str>,
    /// Id of the member within its group.
    ///
    /// Versions 0 to 2. Other versions refuse any value but the default.
    pub member_id: Cow<'a, str>,
    /// The members to remove.
    ///
    /// Versions 3 to 5. Other versions refuse any value but the default.
    pub members: Vec<MemberIdentity<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for LeaveGroupRequest<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            member_id: Cow::Borrowed(""),
            members: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> LeaveGroupRequest<'a> {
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
            return Err(cannot_decode_version(r, "LeaveGroupRequest", version));
        }
        let form = Form::of(version >= 4);
        Ok(Self {
            group_id: r.string_as(form)?,
            member_id: if version <= 2 { r.string_as(form)? } else { Cow::Borrowed("") },
            members: if version >= 3 { r.array(form, version, MemberIdentity::decode)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_encode_version("LeaveGroupRequest", version));
        }
        let form = Form::of(version >= 4);
        w.string_as(form, &self.group_id)?;
        if version <= 2 { w.string_as(form, &self.member_id)?; } else if !self.member_id.is_empty() {
            return Err(not_in_version("memberId", version));
        }
        if version >= 3 { w.array(form, &self.members, version, MemberIdentity::encode)?; } else if !self.members.is_empty() {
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
    pub fn into_owned(self) -> LeaveGroupRequest<'static> {
        LeaveGroupRequest {
            group_id: Cow::Owned(self.group_id.into_owned()),
            member_id: Cow::Owned(self.member_id.into_owned()),
            members: self.members.into_iter().map(MemberIdentity::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for LeaveGroupRequest<'_> {
    const API_KEY: ApiKey = LeaveGroupRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        LeaveGroupRequest::encode(self, w, version)
    }
}

/// A struct within [`LeaveGroupRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct MemberIdentity<'a> {
    /// Id of the member; may be empty if `group_instance_id` is set.
    ///
    /// Versions 3 to 5.
    pub member_id: Cow<'a, str>,
    /// `group.instance.id` of a static member; null for a dynamic one.
    ///
    /// Versions 3 to 5, nullable. Default: `None`.
    pub group_instance_id: Option<Cow<'a, str>>,
    /// Why the member leaves, for the broker's log; may be null.
    ///
    /// Version 5, nullable. Other versions leave it out. Default: `None`.
    pub reason: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for MemberIdentity<'_> {
    fn default() -> Self {
        Self {
            member_id: Cow::Borrowed(""),
            group_instance_id: None,
            reason: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> MemberIdentity<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 4);
        Ok(Self {
            member_id: if version >= 3 { r.string_as(form)? } else { Cow::Borrowed("") },
            group_instance_id: if version >= 3 { r.nullable_string_as(form)? } else { None },
            reason: if version >= 5 { r.nullable_string_as(form)? } else { None },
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
        if version >= 3 { match &self.group_instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.group_instance_id.is_some() {
            return Err(not_in_version("groupInstanceId", version));
        }
        if version >= 5 { match &self.reason { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> MemberIdentity<'static> {
        MemberIdentity {
            member_id: Cow::Owned(self.member_id.into_owned()),
            group_instance_id: self.group_instance_id.map(|value| Cow::Owned(value.into_owned())),
            reason: self.reason.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

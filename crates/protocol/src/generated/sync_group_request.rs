// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Waits for the assignment of a generation; the leader brings it.
#[derive(Clone, Debug, PartialEq)]
pub struct SyncGroupRequest<'a> {
    /// Id of the group.
    ///
    /// Versions 0 to 5.
    pub group_id: Cow<'a, str>,
    /// Generation of the group, from the member's last `JoinGroup` response.
    ///
    /// Versions 0 to 5.
    pub generation_id: i32,
    /// Id of the member within its group.
    ///
    /// Versions 0 to 5.
    pub member_id: Cow<'a, str>,
    /// `group.instance.id` of a static member; null for a dynamic one.
    ///
    /// Versions 3 to 5, nullable. Other versions refuse any value but the default. Default: `None`.
    pub group_instance_id: Option<Cow<'a, str>>,
    /// The protocol type of the group: `consumer`, `connect`, or a name of the application's own.
    ///
    /// Version 5, nullable. Other versions leave it out. Default: `None`.
    pub protocol_type: Option<Cow<'a, str>>,
    /// Name of the protocol that the group has chosen, such as `range`.
    ///
    /// Version 5, nullable. Other versions leave it out. Default: `None`.
    pub protocol_name: Option<Cow<'a, str>>,
    /// The assignment of each member; empty unless the sender is the group's leader.
    ///
    /// Versions 0 to 5.
    pub assignments: Vec<SyncGroupRequestAssignment<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for SyncGroupRequest<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            generation_id: 0,
            member_id: Cow::Borrowed(""),
            group_instance_id: None,
            protocol_type: None,
            protocol_name: None,
            assignments: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> SyncGroupRequest<'a> {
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
            return Err(cannot_decode_version(r, "SyncGroupRequest", version));
        }
        let form = Form::of(version >= 4);
        Ok(Self {
            group_id: r.string_as(form)?,
            generation_id: r.i32()?,
            member_id: r.string_as(form)?,
            group_instance_id: if version >= 3 { r.nullable_string_as(form)? } else { None },
            protocol_type: if version >= 5 { r.nullable_string_as(form)? } else { None },
            protocol_name: if version >= 5 { r.nullable_string_as(form)? } else { None },
            assignments: r.array(form, version, SyncGroupRequestAssignment::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_encode_version("SyncGroupRequest", version));
        }
        let form = Form::of(version >= 4);
        w.string_as(form, &self.group_id)?;
        w.i32(self.generation_id);
        w.string_as(form, &self.member_id)?;
        if version >= 3 { match &self.group_instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.group_instance_id.is_some() {
            return Err(not_in_version("groupInstanceId", version));
        }
        if version >= 5 { match &self.protocol_type { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        if version >= 5 { match &self.protocol_name { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        w.array(form, &self.assignments, version, SyncGroupRequestAssignment::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> SyncGroupRequest<'static> {
        SyncGroupRequest {
            group_id: Cow::Owned(self.group_id.into_owned()),
            generation_id: self.generation_id,
            member_id: Cow::Owned(self.member_id.into_owned()),
            group_instance_id: self.group_instance_id.map(|value| Cow::Owned(value.into_owned())),
            protocol_type: self.protocol_type.map(|value| Cow::Owned(value.into_owned())),
            protocol_name: self.protocol_name.map(|value| Cow::Owned(value.into_owned())),
            assignments: self.assignments.into_iter().map(SyncGroupRequestAssignment::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for SyncGroupRequest<'_> {
    const API_KEY: ApiKey = SyncGroupRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        SyncGroupRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.assignments, |it| topic_names::assignment(&mut it.assignment, &mut keep));
    }
}

/// A struct within [`SyncGroupRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct SyncGroupRequestAssignment<'a> {
    /// Id of the member within its group.
    ///
    /// Versions 0 to 5.
    pub member_id: Cow<'a, str>,
    /// The member's assignment in the format of the group's protocol type; consumers use `ConsumerProtocolAssignment`.
    ///
    /// Versions 0 to 5.
    pub assignment: Cow<'a, [u8]>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for SyncGroupRequestAssignment<'_> {
    fn default() -> Self {
        Self {
            member_id: Cow::Borrowed(""),
            assignment: Cow::Borrowed(&[]),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> SyncGroupRequestAssignment<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 4);
        Ok(Self {
            member_id: r.string_as(form)?,
            assignment: Cow::Borrowed(r.bytes_as(form)?),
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
        w.string_as(form, &self.member_id)?;
        w.bytes_as(form, &self.assignment)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> SyncGroupRequestAssignment<'static> {
        SyncGroupRequestAssignment {
            member_id: Cow::Owned(self.member_id.into_owned()),
            assignment: Cow::Owned(self.assignment.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

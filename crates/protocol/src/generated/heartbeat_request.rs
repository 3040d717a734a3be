// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Keeps a member of a classic group alive.
#[derive(Clone, Debug, PartialEq)]
pub struct HeartbeatRequest<'a> {
    /// Id of the group.
    ///
    /// Versions 0 to 4.
    pub group_id: Cow<'a, str>,
    /// Generation of the group, from the member's last `JoinGroup` response.
    ///
    /// Versions 0 to 4.
    pub generation_id: i32,
    /// Id of the member within its group.
    ///
    /// Versions 0 to 4.
    pub member_id: Cow<'a, str>,
    /// `group.instance.id` of a static member; null for a dynamic one.
    ///
    /// Versions 3 to 4, nullable. Other versions refuse any value but the default. Default: `None`.
    pub group_instance_id: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for HeartbeatRequest<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            generation_id: 0,
            member_id: Cow::Borrowed(""),
            group_instance_id: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> HeartbeatRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(12);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 4;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 4;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=4) {
            return Err(cannot_decode_version(r, "HeartbeatRequest", version));
        }
        let form = Form::of(version >= 4);
        Ok(Self {
            group_id: r.string_as(form)?,
            generation_id: r.i32()?,
            member_id: r.string_as(form)?,
            group_instance_id: if version >= 3 { r.nullable_string_as(form)? } else { None },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=4) {
            return Err(cannot_encode_version("HeartbeatRequest", version));
        }
        let form = Form::of(version >= 4);
        w.string_as(form, &self.group_id)?;
        w.i32(self.generation_id);
        w.string_as(form, &self.member_id)?;
        if version >= 3 { match &self.group_instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.group_instance_id.is_some() {
            return Err(not_in_version("groupInstanceId", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> HeartbeatRequest<'static> {
        HeartbeatRequest {
            group_id: Cow::Owned(self.group_id.into_owned()),
            generation_id: self.generation_id,
            member_id: Cow::Owned(self.member_id.into_owned()),
            group_instance_id: self.group_instance_id.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for HeartbeatRequest<'_> {
    const API_KEY: ApiKey = HeartbeatRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        HeartbeatRequest::encode(self, w, version)
    }
}

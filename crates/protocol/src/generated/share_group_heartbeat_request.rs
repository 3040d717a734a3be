// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Joins, keeps alive and leaves a share group.
#[derive(Clone, Debug, PartialEq)]
pub struct ShareGroupHeartbeatRequest<'a> {
    /// Id of the share group.
    ///
    /// Version 1.
    pub group_id: Cow<'a, str>,
    /// Id of the member, which it chooses itself and keeps while it runs.
    ///
    /// Version 1.
    pub member_id: Cow<'a, str>,
    /// Epoch of the member; 0 to join the group, -1 to leave it.
    ///
    /// Version 1.
    pub member_epoch: i32,
    /// Rack that the member is in, which assignors may take into account; null if it has none, or if it has not changed.
    ///
    /// Version 1, nullable. Default: `None`.
    pub rack_id: Option<Cow<'a, str>>,
    /// Names of the topics that the member subscribes to; null if they have not changed.
    ///
    /// Version 1, nullable. Default: `None`.
    pub subscribed_topic_names: Option<Vec<Cow<'a, str>>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ShareGroupHeartbeatRequest<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            member_id: Cow::Borrowed(""),
            member_epoch: 0,
            rack_id: None,
            subscribed_topic_names: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ShareGroupHeartbeatRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(76);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 1;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 1..=1) {
            return Err(cannot_decode_version(r, "ShareGroupHeartbeatRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            group_id: r.string_as(form)?,
            member_id: r.string_as(form)?,
            member_epoch: r.i32()?,
            rack_id: r.nullable_string_as(form)?,
            subscribed_topic_names: r.nullable_strings(form)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=1) {
            return Err(cannot_encode_version("ShareGroupHeartbeatRequest", version));
        }
        let form = Form::of(version >= 0);
        w.string_as(form, &self.group_id)?;
        w.string_as(form, &self.member_id)?;
        w.i32(self.member_epoch);
        match &self.rack_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        match &self.subscribed_topic_names { Some(value) => { w.strings(form, value)?; } None => { w.null_array_as(form); } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ShareGroupHeartbeatRequest<'static> {
        ShareGroupHeartbeatRequest {
            group_id: Cow::Owned(self.group_id.into_owned()),
            member_id: Cow::Owned(self.member_id.into_owned()),
            member_epoch: self.member_epoch,
            rack_id: self.rack_id.map(|value| Cow::Owned(value.into_owned())),
            subscribed_topic_names: self.subscribed_topic_names.map(|value| value.into_iter().map(|item| Cow::Owned(item.into_owned())).collect()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for ShareGroupHeartbeatRequest<'_> {
    const API_KEY: ApiKey = ShareGroupHeartbeatRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ShareGroupHeartbeatRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::nullable(&mut self.subscribed_topic_names, |it| topic_names::list(it, |it| topic_names::name(it, &mut keep)));
    }
}

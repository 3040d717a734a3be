// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `ShareGroupDescribe`: epochs, members and assignments by group.
#[derive(Clone, Debug, PartialEq)]
pub struct ShareGroupDescribeResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Version 1.
    pub throttle_time_ms: i32,
    /// The result for each group.
    ///
    /// Version 1.
    pub groups: Vec<DescribedGroup<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ShareGroupDescribeResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            groups: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ShareGroupDescribeResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(77);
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
            return Err(cannot_decode_version(r, "ShareGroupDescribeResponse", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            groups: r.array(form, version, DescribedGroup::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=1) {
            return Err(cannot_encode_version("ShareGroupDescribeResponse", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.throttle_time_ms);
        w.array(form, &self.groups, version, DescribedGroup::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ShareGroupDescribeResponse<'static> {
        ShareGroupDescribeResponse {
            throttle_time_ms: self.throttle_time_ms,
            groups: self.groups.into_iter().map(DescribedGroup::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for ShareGroupDescribeResponse<'_> {
    const API_KEY: ApiKey = ShareGroupDescribeResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ShareGroupDescribeResponse::encode(self, w, version)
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
        topic_names::list(&mut self.groups, |it| topic_names::list(&mut it.members, |it| topic_names::list(&mut it.subscribed_topic_names, |it| topic_names::name(it, &mut keep)) && topic_names::list(&mut it.assignment.topic_partitions, |it| topic_names::name(&mut it.topic_name, &mut keep))));
    }
}

/// A struct within [`ShareGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribedGroup<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Version 1.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Version 1, nullable. Default: `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Id of the group.
    ///
    /// Version 1.
    pub group_id: Cow<'a, str>,
    /// State of the group, such as `Stable` or `Empty`.
    ///
    /// Version 1.
    pub group_state: Cow<'a, str>,
    /// Epoch of the group; increases with every change that calls for a new assignment.
    ///
    /// Version 1.
    pub group_epoch: i32,
    /// The group epoch for which the target assignment was computed.
    ///
    /// Version 1.
    pub assignment_epoch: i32,
    /// Name of the assignor that computes the group's assignment.
    ///
    /// Version 1.
    pub assignor_name: Cow<'a, str>,
    /// The members of the group.
    ///
    /// Version 1.
    pub members: Vec<Member<'a>>,
    /// Bit field of the ACL operations that the client may perform; the smallest int32 if it was not requested.
    ///
    /// Version 1. Default: `-2147483648`.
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
            group_epoch: 0,
            assignment_epoch: 0,
            assignor_name: Cow::Borrowed(""),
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
        let form = Form::of(version >= 0);
        Ok(Self {
            error_code: ErrorCode(r.i16()?),
            error_message: r.nullable_string_as(form)?,
            group_id: r.string_as(form)?,
            group_state: r.string_as(form)?,
            group_epoch: r.i32()?,
            assignment_epoch: r.i32()?,
            assignor_name: r.string_as(form)?,
            members: r.array(form, version, Member::decode)?,
            authorized_operations: r.i32()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.i16(self.error_code.0);
        match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.string_as(form, &self.group_id)?;
        w.string_as(form, &self.group_state)?;
        w.i32(self.group_epoch);
        w.i32(self.assignment_epoch);
        w.string_as(form, &self.assignor_name)?;
        w.array(form, &self.members, version, Member::encode)?;
        w.i32(self.authorized_operations);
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
            group_epoch: self.group_epoch,
            assignment_epoch: self.assignment_epoch,
            assignor_name: Cow::Owned(self.assignor_name.into_owned()),
            members: self.members.into_iter().map(Member::into_owned).collect(),
            authorized_operations: self.authorized_operations,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ShareGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct Member<'a> {
    /// Id of the member within its group.
    ///
    /// Version 1.
    pub member_id: Cow<'a, str>,
    /// Rack that the member is in, which assignors may take into account.
    ///
    /// Version 1, nullable. Default: `None`.
    pub rack_id: Option<Cow<'a, str>>,
    /// Epoch of the member; the coordinator refuses requests with an older one.
    ///
    /// Version 1.
    pub member_epoch: i32,
    /// `client.id` of the member.
    ///
    /// Version 1.
    pub client_id: Cow<'a, str>,
    /// Address that the member connects from, such as `/10.0.0.1`.
    ///
    /// Version 1.
    pub client_host: Cow<'a, str>,
    /// Names of the topics that the member subscribes to.
    ///
    /// Version 1.
    pub subscribed_topic_names: Vec<Cow<'a, str>>,
    /// The partitions that the member has now.
    ///
    /// Version 1.
    pub assignment: Assignment<'a>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Member<'_> {
    fn default() -> Self {
        Self {
            member_id: Cow::Borrowed(""),
            rack_id: None,
            member_epoch: 0,
            client_id: Cow::Borrowed(""),
            client_host: Cow::Borrowed(""),
            subscribed_topic_names: Vec::new(),
            assignment: Assignment::default(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Member<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            member_id: r.string_as(form)?,
            rack_id: r.nullable_string_as(form)?,
            member_epoch: r.i32()?,
            client_id: r.string_as(form)?,
            client_host: r.string_as(form)?,
            subscribed_topic_names: r.strings(form)?,
            assignment: Assignment::decode(r, version)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.string_as(form, &self.member_id)?;
        match &self.rack_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i32(self.member_epoch);
        w.string_as(form, &self.client_id)?;
        w.string_as(form, &self.client_host)?;
        w.strings(form, &self.subscribed_topic_names)?;
        self.assignment.encode(w, version)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Member<'static> {
        Member {
            member_id: Cow::Owned(self.member_id.into_owned()),
            rack_id: self.rack_id.map(|value| Cow::Owned(value.into_owned())),
            member_epoch: self.member_epoch,
            client_id: Cow::Owned(self.client_id.into_owned()),
            client_host: Cow::Owned(self.client_host.into_owned()),
            subscribed_topic_names: self.subscribed_topic_names.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            assignment: self.assignment.into_owned(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ShareGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicPartitions<'a> {
    /// Id of the topic.
    ///
    /// Version 1.
    pub topic_id: Uuid,
    /// Name of the topic.
    ///
    /// Version 1.
    pub topic_name: Cow<'a, str>,
    /// Indexes of the partitions.
    ///
    /// Version 1.
    pub partitions: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicPartitions<'_> {
    fn default() -> Self {
        Self {
            topic_id: Uuid::ZERO,
            topic_name: Cow::Borrowed(""),
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopicPartitions<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            topic_id: r.uuid()?,
            topic_name: r.string_as(form)?,
            partitions: r.array_of(form, Reader::i32)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.uuid(self.topic_id);
        w.string_as(form, &self.topic_name)?;
        w.array_of(form, &self.partitions, Writer::i32)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicPartitions<'static> {
        TopicPartitions {
            topic_id: self.topic_id,
            topic_name: Cow::Owned(self.topic_name.into_owned()),
            partitions: self.partitions,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ShareGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct Assignment<'a> {
    /// The assigned partitions, by topic.
    ///
    /// Version 1.
    pub topic_partitions: Vec<TopicPartitions<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Assignment<'_> {
    fn default() -> Self {
        Self {
            topic_partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Assignment<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            topic_partitions: r.array(form, version, TopicPartitions::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.array(form, &self.topic_partitions, version, TopicPartitions::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Assignment<'static> {
        Assignment {
            topic_partitions: self.topic_partitions.into_iter().map(TopicPartitions::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

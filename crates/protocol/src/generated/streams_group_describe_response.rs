// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `StreamsGroupDescribe`: epochs, topology, members and tasks by group.
#[derive(Clone, Debug, PartialEq)]
pub struct StreamsGroupDescribeResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 0 to 1.
    pub throttle_time_ms: i32,
    /// The result for each group.
    ///
    /// Versions 0 to 1.
    pub groups: Vec<DescribedGroup<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for StreamsGroupDescribeResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            groups: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> StreamsGroupDescribeResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(89);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 1;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_decode_version(r, "StreamsGroupDescribeResponse", version));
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
        if !matches!(version, 0..=1) {
            return Err(cannot_encode_version("StreamsGroupDescribeResponse", version));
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
    pub fn into_owned(self) -> StreamsGroupDescribeResponse<'static> {
        StreamsGroupDescribeResponse {
            throttle_time_ms: self.throttle_time_ms,
            groups: self.groups.into_iter().map(DescribedGroup::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for StreamsGroupDescribeResponse<'_> {
    const API_KEY: ApiKey = StreamsGroupDescribeResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        StreamsGroupDescribeResponse::encode(self, w, version)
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
        topic_names::list(&mut self.groups, |it| topic_names::part(&mut it.topology, |it| topic_names::nullable(&mut it.subtopologies, |it| topic_names::list(it, |it| topic_names::list(&mut it.source_topics, |it| topic_names::name(it, &mut keep)) && topic_names::list(&mut it.repartition_sink_topics, |it| topic_names::name(it, &mut keep)) && topic_names::list(&mut it.state_changelog_topics, |it| topic_names::name(&mut it.name, &mut keep)) && topic_names::list(&mut it.repartition_source_topics, |it| topic_names::name(&mut it.name, &mut keep))))) && topic_names::part(&mut it.topology_description, |it| topic_names::list(&mut it.subtopologies, |it| topic_names::list(&mut it.nodes, |it| topic_names::list(&mut it.source_topics, |it| topic_names::name(it, &mut keep)) && topic_names::nullable(&mut it.sink_topic, |it| topic_names::name(it, &mut keep)))) && topic_names::list(&mut it.global_stores, |it| topic_names::list(&mut it.source.source_topics, |it| topic_names::name(it, &mut keep)) && topic_names::nullable(&mut it.source.sink_topic, |it| topic_names::name(it, &mut keep)) && topic_names::list(&mut it.processor.source_topics, |it| topic_names::name(it, &mut keep)) && topic_names::nullable(&mut it.processor.sink_topic, |it| topic_names::name(it, &mut keep)))));
    }
}

/// A struct within [`StreamsGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribedGroup<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 1.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Id of the group.
    ///
    /// Versions 0 to 1.
    pub group_id: Cow<'a, str>,
    /// State of the group, such as `Stable` or `Empty`.
    ///
    /// Versions 0 to 1.
    pub group_state: Cow<'a, str>,
    /// Epoch of the group; increases with every change that calls for a new assignment.
    ///
    /// Versions 0 to 1.
    pub group_epoch: i32,
    /// The group epoch for which the target assignment was computed.
    ///
    /// Versions 0 to 1.
    pub assignment_epoch: i32,
    /// The group's topology, or null if it has none.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub topology: Option<Topology<'a>>,
    /// The members of the group.
    ///
    /// Versions 0 to 1.
    pub members: Vec<Member<'a>>,
    /// Bit field of the ACL operations that the client may perform; the smallest int32 if it was not requested.
    ///
    /// Versions 0 to 1. Default: `-2147483648`.
    pub authorized_operations: i32,
    /// The processors and state stores of the topology; null unless `topology_description_status` is 3.
    ///
    /// Version 1, nullable. Other versions refuse any value but the default. Default: `None`.
    pub topology_description: Option<TopologyDescription<'a>>,
    /// 0 if the description was not requested, 1 if none is stored, 2 after an error, 3 if it is included.
    ///
    /// Version 1. Other versions refuse any value but the default.
    pub topology_description_status: i8,
    /// Name of the assignor that computes the group's assignment.
    ///
    /// Version 1, nullable. Other versions leave it out. Default: `None`.
    pub assignor_name: Option<Cow<'a, str>>,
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
            topology: None,
            members: Vec::new(),
            authorized_operations: -2147483648,
            topology_description: None,
            topology_description_status: 0,
            assignor_name: None,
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
            topology: if r.i8()? < 0 { None } else { Some(Topology::decode(r, version)?) },
            members: r.array(form, version, Member::decode)?,
            authorized_operations: r.i32()?,
            topology_description: if version >= 1 { if r.i8()? < 0 { None } else { Some(TopologyDescription::decode(r, version)?) } } else { None },
            topology_description_status: if version >= 1 { r.i8()? } else { 0 },
            assignor_name: if version >= 1 { r.nullable_string_as(form)? } else { None },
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
        match &self.topology { Some(value) => { w.i8(1); value.encode(w, version)?; } None => { w.i8(-1); } }
        w.array(form, &self.members, version, Member::encode)?;
        w.i32(self.authorized_operations);
        if version >= 1 { match &self.topology_description { Some(value) => { w.i8(1); value.encode(w, version)?; } None => { w.i8(-1); } } } else if self.topology_description.is_some() {
            return Err(not_in_version("topologyDescription", version));
        }
        if version >= 1 { w.i8(self.topology_description_status); } else if self.topology_description_status != 0 {
            return Err(not_in_version("topologyDescriptionStatus", version));
        }
        if version >= 1 { match &self.assignor_name { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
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
            topology: self.topology.map(|value| value.into_owned()),
            members: self.members.into_iter().map(Member::into_owned).collect(),
            authorized_operations: self.authorized_operations,
            topology_description: self.topology_description.map(|value| value.into_owned()),
            topology_description_status: self.topology_description_status,
            assignor_name: self.assignor_name.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct Topology<'a> {
    /// Epoch of the topology, which the application raises when it changes the topology.
    ///
    /// Versions 0 to 1.
    pub epoch: i32,
    /// The parts of the topology that run as separate tasks; null while the coordinator cannot resolve their topics.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub subtopologies: Option<Vec<Subtopology<'a>>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Topology<'_> {
    fn default() -> Self {
        Self {
            epoch: 0,
            subtopologies: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Topology<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            epoch: r.i32()?,
            subtopologies: r.nullable_array(form, version, Subtopology::decode)?,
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
        w.i32(self.epoch);
        match &self.subtopologies { Some(value) => { w.array(form, value, version, Subtopology::encode)?; } None => { w.null_array_as(form); } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Topology<'static> {
        Topology {
            epoch: self.epoch,
            subtopologies: self.subtopologies.map(|value| value.into_iter().map(Subtopology::into_owned).collect()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct Subtopology<'a> {
    /// Id of the subtopology, unique within the topology.
    ///
    /// Versions 0 to 1.
    pub subtopology_id: Cow<'a, str>,
    /// Names of the topics that the subtopology reads, apart from repartition topics.
    ///
    /// Versions 0 to 1.
    pub source_topics: Vec<Cow<'a, str>>,
    /// Names of the repartition topics that the subtopology writes.
    ///
    /// Versions 0 to 1.
    pub repartition_sink_topics: Vec<Cow<'a, str>>,
    /// The topics that log the changes of the subtopology's state stores.
    ///
    /// Versions 0 to 1.
    pub state_changelog_topics: Vec<TopicInfo<'a>>,
    /// The repartition topics that the subtopology reads.
    ///
    /// Versions 0 to 1.
    pub repartition_source_topics: Vec<TopicInfo<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Subtopology<'_> {
    fn default() -> Self {
        Self {
            subtopology_id: Cow::Borrowed(""),
            source_topics: Vec::new(),
            repartition_sink_topics: Vec::new(),
            state_changelog_topics: Vec::new(),
            repartition_source_topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Subtopology<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            subtopology_id: r.string_as(form)?,
            source_topics: r.strings(form)?,
            repartition_sink_topics: r.strings(form)?,
            state_changelog_topics: r.array(form, version, TopicInfo::decode)?,
            repartition_source_topics: r.array(form, version, TopicInfo::decode)?,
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
        w.string_as(form, &self.subtopology_id)?;
        w.strings(form, &self.source_topics)?;
        w.strings(form, &self.repartition_sink_topics)?;
        w.array(form, &self.state_changelog_topics, version, TopicInfo::encode)?;
        w.array(form, &self.repartition_source_topics, version, TopicInfo::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Subtopology<'static> {
        Subtopology {
            subtopology_id: Cow::Owned(self.subtopology_id.into_owned()),
            source_topics: self.source_topics.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            repartition_sink_topics: self.repartition_sink_topics.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            state_changelog_topics: self.state_changelog_topics.into_iter().map(TopicInfo::into_owned).collect(),
            repartition_source_topics: self.repartition_source_topics.into_iter().map(TopicInfo::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct Member<'a> {
    /// Id of the member within its group.
    ///
    /// Versions 0 to 1.
    pub member_id: Cow<'a, str>,
    /// Epoch of the member; the coordinator refuses requests with an older one.
    ///
    /// Versions 0 to 1.
    pub member_epoch: i32,
    /// `group.instance.id` of a static member; null for a dynamic one.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub instance_id: Option<Cow<'a, str>>,
    /// Rack that the member is in, which assignors may take into account.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub rack_id: Option<Cow<'a, str>>,
    /// `client.id` of the member.
    ///
    /// Versions 0 to 1.
    pub client_id: Cow<'a, str>,
    /// Address that the member connects from, such as `/10.0.0.1`.
    ///
    /// Versions 0 to 1.
    pub client_host: Cow<'a, str>,
    /// Increases with every change of the topology.
    ///
    /// Versions 0 to 1.
    pub topology_epoch: i32,
    /// Id of the process that the member runs in; the members of a process share their state.
    ///
    /// Versions 0 to 1.
    pub process_id: Cow<'a, str>,
    /// Address at which the member answers interactive queries.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub user_endpoint: Option<Endpoint<'a>>,
    /// Labels of the member, by which standby tasks are spread.
    ///
    /// Versions 0 to 1.
    pub client_tags: Vec<KeyValue<'a>>,
    /// Changelog offset that the member's state of each task has reached.
    ///
    /// Versions 0 to 1.
    pub task_offsets: Vec<TaskOffset<'a>>,
    /// End offset of each task's changelog.
    ///
    /// Versions 0 to 1.
    pub task_end_offsets: Vec<TaskOffset<'a>>,
    /// The tasks that the member has now.
    ///
    /// Versions 0 to 1.
    pub assignment: Assignment<'a>,
    /// The tasks that the member is to have when the group is stable.
    ///
    /// Versions 0 to 1.
    pub target_assignment: Assignment<'a>,
    /// Whether the member uses the classic group protocol.
    ///
    /// Versions 0 to 1.
    pub is_classic: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Member<'_> {
    fn default() -> Self {
        Self {
            member_id: Cow::Borrowed(""),
            member_epoch: 0,
            instance_id: None,
            rack_id: None,
            client_id: Cow::Borrowed(""),
            client_host: Cow::Borrowed(""),
            topology_epoch: 0,
            process_id: Cow::Borrowed(""),
            user_endpoint: None,
            client_tags: Vec::new(),
            task_offsets: Vec::new(),
            task_end_offsets: Vec::new(),
            assignment: Assignment::default(),
            target_assignment: Assignment::default(),
            is_classic: false,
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
            member_epoch: r.i32()?,
            instance_id: r.nullable_string_as(form)?,
            rack_id: r.nullable_string_as(form)?,
            client_id: r.string_as(form)?,
            client_host: r.string_as(form)?,
            topology_epoch: r.i32()?,
            process_id: r.string_as(form)?,
            user_endpoint: if r.i8()? < 0 { None } else { Some(Endpoint::decode(r, version)?) },
            client_tags: r.array(form, version, KeyValue::decode)?,
            task_offsets: r.array(form, version, TaskOffset::decode)?,
            task_end_offsets: r.array(form, version, TaskOffset::decode)?,
            assignment: Assignment::decode(r, version)?,
            target_assignment: Assignment::decode(r, version)?,
            is_classic: r.bool()?,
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
        w.i32(self.member_epoch);
        match &self.instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        match &self.rack_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.string_as(form, &self.client_id)?;
        w.string_as(form, &self.client_host)?;
        w.i32(self.topology_epoch);
        w.string_as(form, &self.process_id)?;
        match &self.user_endpoint { Some(value) => { w.i8(1); value.encode(w, version)?; } None => { w.i8(-1); } }
        w.array(form, &self.client_tags, version, KeyValue::encode)?;
        w.array(form, &self.task_offsets, version, TaskOffset::encode)?;
        w.array(form, &self.task_end_offsets, version, TaskOffset::encode)?;
        self.assignment.encode(w, version)?;
        self.target_assignment.encode(w, version)?;
        w.bool(self.is_classic);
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
            member_epoch: self.member_epoch,
            instance_id: self.instance_id.map(|value| Cow::Owned(value.into_owned())),
            rack_id: self.rack_id.map(|value| Cow::Owned(value.into_owned())),
            client_id: Cow::Owned(self.client_id.into_owned()),
            client_host: Cow::Owned(self.client_host.into_owned()),
            topology_epoch: self.topology_epoch,
            process_id: Cow::Owned(self.process_id.into_owned()),
            user_endpoint: self.user_endpoint.map(|value| value.into_owned()),
            client_tags: self.client_tags.into_iter().map(KeyValue::into_owned).collect(),
            task_offsets: self.task_offsets.into_iter().map(TaskOffset::into_owned).collect(),
            task_end_offsets: self.task_end_offsets.into_iter().map(TaskOffset::into_owned).collect(),
            assignment: self.assignment.into_owned(),
            target_assignment: self.target_assignment.into_owned(),
            is_classic: self.is_classic,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct Endpoint<'a> {
    /// Host name or IP address.
    ///
    /// Versions 0 to 1.
    pub host: Cow<'a, str>,
    /// TCP port.
    ///
    /// Versions 0 to 1.
    pub port: u16,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Endpoint<'_> {
    fn default() -> Self {
        Self {
            host: Cow::Borrowed(""),
            port: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Endpoint<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            host: r.string_as(form)?,
            port: r.u16()?,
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
        w.string_as(form, &self.host)?;
        w.u16(self.port);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Endpoint<'static> {
        Endpoint {
            host: Cow::Owned(self.host.into_owned()),
            port: self.port,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TaskOffset<'a> {
    /// Id of the subtopology, unique within the topology.
    ///
    /// Versions 0 to 1.
    pub subtopology_id: Cow<'a, str>,
    /// Index of the input partition that the task processes.
    ///
    /// Versions 0 to 1.
    pub partition: i32,
    /// The offset, summed over the task's changelogs.
    ///
    /// Versions 0 to 1.
    pub offset: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TaskOffset<'_> {
    fn default() -> Self {
        Self {
            subtopology_id: Cow::Borrowed(""),
            partition: 0,
            offset: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TaskOffset<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            subtopology_id: r.string_as(form)?,
            partition: r.i32()?,
            offset: r.i64()?,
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
        w.string_as(form, &self.subtopology_id)?;
        w.i32(self.partition);
        w.i64(self.offset);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TaskOffset<'static> {
        TaskOffset {
            subtopology_id: Cow::Owned(self.subtopology_id.into_owned()),
            partition: self.partition,
            offset: self.offset,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct Assignment<'a> {
    /// Tasks whose records the member processes.
    ///
    /// Versions 0 to 1.
    pub active_tasks: Vec<TaskIds<'a>>,
    /// Tasks of which the member keeps a copy of the state, so that it can take over quickly.
    ///
    /// Versions 0 to 1.
    pub standby_tasks: Vec<TaskIds<'a>>,
    /// Tasks whose state the member builds up before they are assigned to it.
    ///
    /// Versions 0 to 1.
    pub warmup_tasks: Vec<TaskIds<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Assignment<'_> {
    fn default() -> Self {
        Self {
            active_tasks: Vec::new(),
            standby_tasks: Vec::new(),
            warmup_tasks: Vec::new(),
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
            active_tasks: r.array(form, version, TaskIds::decode)?,
            standby_tasks: r.array(form, version, TaskIds::decode)?,
            warmup_tasks: r.array(form, version, TaskIds::decode)?,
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
        w.array(form, &self.active_tasks, version, TaskIds::encode)?;
        w.array(form, &self.standby_tasks, version, TaskIds::encode)?;
        w.array(form, &self.warmup_tasks, version, TaskIds::encode)?;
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
            active_tasks: self.active_tasks.into_iter().map(TaskIds::into_owned).collect(),
            standby_tasks: self.standby_tasks.into_iter().map(TaskIds::into_owned).collect(),
            warmup_tasks: self.warmup_tasks.into_iter().map(TaskIds::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TaskIds<'a> {
    /// Id of the subtopology, unique within the topology.
    ///
    /// Versions 0 to 1.
    pub subtopology_id: Cow<'a, str>,
    /// Indexes of the input partitions, each of which is one task.
    ///
    /// Versions 0 to 1.
    pub partitions: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TaskIds<'_> {
    fn default() -> Self {
        Self {
            subtopology_id: Cow::Borrowed(""),
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TaskIds<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            subtopology_id: r.string_as(form)?,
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
        w.string_as(form, &self.subtopology_id)?;
        w.array_of(form, &self.partitions, Writer::i32)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TaskIds<'static> {
        TaskIds {
            subtopology_id: Cow::Owned(self.subtopology_id.into_owned()),
            partitions: self.partitions,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct KeyValue<'a> {
    /// Name of the label or setting.
    ///
    /// Versions 0 to 1.
    pub key: Cow<'a, str>,
    /// Value of the label or setting.
    ///
    /// Versions 0 to 1.
    pub value: Cow<'a, str>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for KeyValue<'_> {
    fn default() -> Self {
        Self {
            key: Cow::Borrowed(""),
            value: Cow::Borrowed(""),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> KeyValue<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            key: r.string_as(form)?,
            value: r.string_as(form)?,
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
        w.string_as(form, &self.key)?;
        w.string_as(form, &self.value)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> KeyValue<'static> {
        KeyValue {
            key: Cow::Owned(self.key.into_owned()),
            value: Cow::Owned(self.value.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicInfo<'a> {
    /// Name of the topic.
    ///
    /// Versions 0 to 1.
    pub name: Cow<'a, str>,
    /// Number of partitions of the topic; 0 if it follows from the topology.
    ///
    /// Versions 0 to 1.
    pub partitions: i32,
    /// Replicas of each partition; 0 for the broker's default.
    ///
    /// Versions 0 to 1.
    pub replication_factor: i16,
    /// Settings with which the topic is created.
    ///
    /// Versions 0 to 1.
    pub topic_configs: Vec<KeyValue<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicInfo<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            partitions: 0,
            replication_factor: 0,
            topic_configs: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopicInfo<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            name: r.string_as(form)?,
            partitions: r.i32()?,
            replication_factor: r.i16()?,
            topic_configs: r.array(form, version, KeyValue::decode)?,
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
        w.string_as(form, &self.name)?;
        w.i32(self.partitions);
        w.i16(self.replication_factor);
        w.array(form, &self.topic_configs, version, KeyValue::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicInfo<'static> {
        TopicInfo {
            name: Cow::Owned(self.name.into_owned()),
            partitions: self.partitions,
            replication_factor: self.replication_factor,
            topic_configs: self.topic_configs.into_iter().map(KeyValue::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopologyDescription<'a> {
    /// The parts of the topology that run as separate tasks.
    ///
    /// Version 1.
    pub subtopologies: Vec<TopologyDescriptionSubtopology<'a>>,
    /// The state stores of which each instance of the application has a full copy.
    ///
    /// Version 1.
    pub global_stores: Vec<TopologyDescriptionGlobalStore<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopologyDescription<'_> {
    fn default() -> Self {
        Self {
            subtopologies: Vec::new(),
            global_stores: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopologyDescription<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            subtopologies: if version >= 1 { r.array(form, version, TopologyDescriptionSubtopology::decode)? } else { Vec::new() },
            global_stores: if version >= 1 { r.array(form, version, TopologyDescriptionGlobalStore::decode)? } else { Vec::new() },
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
        if version >= 1 { w.array(form, &self.subtopologies, version, TopologyDescriptionSubtopology::encode)?; } else if !self.subtopologies.is_empty() {
            return Err(not_in_version("subtopologies", version));
        }
        if version >= 1 { w.array(form, &self.global_stores, version, TopologyDescriptionGlobalStore::encode)?; } else if !self.global_stores.is_empty() {
            return Err(not_in_version("globalStores", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopologyDescription<'static> {
        TopologyDescription {
            subtopologies: self.subtopologies.into_iter().map(TopologyDescriptionSubtopology::into_owned).collect(),
            global_stores: self.global_stores.into_iter().map(TopologyDescriptionGlobalStore::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopologyDescriptionSubtopology<'a> {
    /// Id of the subtopology, unique within the topology.
    ///
    /// Version 1.
    pub subtopology_id: Cow<'a, str>,
    /// The sources, processors and sinks of the subtopology.
    ///
    /// Version 1.
    pub nodes: Vec<TopologyDescriptionNode<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopologyDescriptionSubtopology<'_> {
    fn default() -> Self {
        Self {
            subtopology_id: Cow::Borrowed(""),
            nodes: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopologyDescriptionSubtopology<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            subtopology_id: if version >= 1 { r.string_as(form)? } else { Cow::Borrowed("") },
            nodes: if version >= 1 { r.array(form, version, TopologyDescriptionNode::decode)? } else { Vec::new() },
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
        if version >= 1 { w.string_as(form, &self.subtopology_id)?; } else if !self.subtopology_id.is_empty() {
            return Err(not_in_version("subtopologyId", version));
        }
        if version >= 1 { w.array(form, &self.nodes, version, TopologyDescriptionNode::encode)?; } else if !self.nodes.is_empty() {
            return Err(not_in_version("nodes", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopologyDescriptionSubtopology<'static> {
        TopologyDescriptionSubtopology {
            subtopology_id: Cow::Owned(self.subtopology_id.into_owned()),
            nodes: self.nodes.into_iter().map(TopologyDescriptionNode::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopologyDescriptionNode<'a> {
    /// Name of the node, unique within the topology.
    ///
    /// Version 1.
    pub name: Cow<'a, str>,
    /// 1 for a source, 2 for a processor, 3 for a sink.
    ///
    /// Version 1.
    pub node_type: i8,
    /// Names of the topics that a source reads; empty for other nodes.
    ///
    /// Version 1.
    pub source_topics: Vec<Cow<'a, str>>,
    /// Name of the topic that a sink writes; null for other nodes, and if the topic is chosen for each record.
    ///
    /// Version 1, nullable. Default: `None`.
    pub sink_topic: Option<Cow<'a, str>>,
    /// Names of the state stores that a processor uses.
    ///
    /// Version 1.
    pub stores: Vec<Cow<'a, str>>,
    /// Names of the nodes that get this node's records.
    ///
    /// Version 1.
    pub successors: Vec<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopologyDescriptionNode<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            node_type: 0,
            source_topics: Vec::new(),
            sink_topic: None,
            stores: Vec::new(),
            successors: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopologyDescriptionNode<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            name: if version >= 1 { r.string_as(form)? } else { Cow::Borrowed("") },
            node_type: if version >= 1 { r.i8()? } else { 0 },
            source_topics: if version >= 1 { r.strings(form)? } else { Vec::new() },
            sink_topic: if version >= 1 { r.nullable_string_as(form)? } else { None },
            stores: if version >= 1 { r.strings(form)? } else { Vec::new() },
            successors: if version >= 1 { r.strings(form)? } else { Vec::new() },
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
        if version >= 1 { w.string_as(form, &self.name)?; } else if !self.name.is_empty() {
            return Err(not_in_version("name", version));
        }
        if version >= 1 { w.i8(self.node_type); } else if self.node_type != 0 {
            return Err(not_in_version("nodeType", version));
        }
        if version >= 1 { w.strings(form, &self.source_topics)?; } else if !self.source_topics.is_empty() {
            return Err(not_in_version("sourceTopics", version));
        }
        if version >= 1 { match &self.sink_topic { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.sink_topic.is_some() {
            return Err(not_in_version("sinkTopic", version));
        }
        if version >= 1 { w.strings(form, &self.stores)?; } else if !self.stores.is_empty() {
            return Err(not_in_version("stores", version));
        }
        if version >= 1 { w.strings(form, &self.successors)?; } else if !self.successors.is_empty() {
            return Err(not_in_version("successors", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopologyDescriptionNode<'static> {
        TopologyDescriptionNode {
            name: Cow::Owned(self.name.into_owned()),
            node_type: self.node_type,
            source_topics: self.source_topics.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            sink_topic: self.sink_topic.map(|value| Cow::Owned(value.into_owned())),
            stores: self.stores.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            successors: self.successors.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupDescribeResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopologyDescriptionGlobalStore<'a> {
    /// The node that reads the store's topic.
    ///
    /// Version 1.
    pub source: TopologyDescriptionNode<'a>,
    /// The node that writes the records to the store.
    ///
    /// Version 1.
    pub processor: TopologyDescriptionNode<'a>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopologyDescriptionGlobalStore<'_> {
    fn default() -> Self {
        Self {
            source: TopologyDescriptionNode::default(),
            processor: TopologyDescriptionNode::default(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopologyDescriptionGlobalStore<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            source: if version >= 1 { TopologyDescriptionNode::decode(r, version)? } else { TopologyDescriptionNode::default() },
            processor: if version >= 1 { TopologyDescriptionNode::decode(r, version)? } else { TopologyDescriptionNode::default() },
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
        if version >= 1 { self.source.encode(w, version)?; } else if self.source != TopologyDescriptionNode::default() {
            return Err(not_in_version("source", version));
        }
        if version >= 1 { self.processor.encode(w, version)?; } else if self.processor != TopologyDescriptionNode::default() {
            return Err(not_in_version("processor", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopologyDescriptionGlobalStore<'static> {
        TopologyDescriptionGlobalStore {
            source: self.source.into_owned(),
            processor: self.processor.into_owned(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Joins, keeps alive and leaves a streams group.
#[derive(Clone, Debug, PartialEq)]
pub struct StreamsGroupHeartbeatRequest<'a> {
    /// Id of the group.
    ///
    /// Versions 0 to 1.
    pub group_id: Cow<'a, str>,
    /// Id of the member, which it chooses itself and keeps while it runs.
    ///
    /// Versions 0 to 1.
    pub member_id: Cow<'a, str>,
    /// Epoch of the member; 0 to join the group, -1 to leave it, -2 to leave it for a while as a static member.
    ///
    /// Versions 0 to 1.
    pub member_epoch: i32,
    /// Epoch of the `partitions_by_user_endpoint` that the member has last received.
    ///
    /// Versions 0 to 1.
    pub endpoint_information_epoch: i32,
    /// `group.instance.id` of a static member; null for a dynamic one, or if it has not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub instance_id: Option<Cow<'a, str>>,
    /// Rack that the member is in, which assignors may take into account; null if it has none, or if it has not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub rack_id: Option<Cow<'a, str>>,
    /// How long the member may take to give up its assignment, in ms; -1 if it has not changed.
    ///
    /// Versions 0 to 1. Default: `-1`.
    pub rebalance_timeout_ms: i32,
    /// The application's topology; null except when the member joins.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub topology: Option<Topology<'a>>,
    /// The tasks that the member is running; null if they have not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub active_tasks: Option<Vec<TaskIds<'a>>>,
    /// Tasks of which the member keeps a copy of the state, so that it can take over quickly; null if they have not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub standby_tasks: Option<Vec<TaskIds<'a>>>,
    /// Tasks whose state the member builds up before they are assigned to it; null if they have not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub warmup_tasks: Option<Vec<TaskIds<'a>>>,
    /// Id of the process that the member runs in; the members of a process share their state; null if it has not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub process_id: Option<Cow<'a, str>>,
    /// Address at which the member answers interactive queries; null if it has not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub user_endpoint: Option<Endpoint<'a>>,
    /// Labels of the member, by which standby tasks are spread; null if they have not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub client_tags: Option<Vec<KeyValue<'a>>>,
    /// Changelog offset that the member's state of each task has reached; null if it has not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub task_offsets: Option<Vec<TaskOffset<'a>>>,
    /// End offset of each task's changelog; null if it has not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub task_end_offsets: Option<Vec<TaskOffset<'a>>>,
    /// Asks all members of the application to shut down.
    ///
    /// Versions 0 to 1.
    pub shutdown_application: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for StreamsGroupHeartbeatRequest<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            member_id: Cow::Borrowed(""),
            member_epoch: 0,
            endpoint_information_epoch: 0,
            instance_id: None,
            rack_id: None,
            rebalance_timeout_ms: -1,
            topology: None,
            active_tasks: None,
            standby_tasks: None,
            warmup_tasks: None,
            process_id: None,
            user_endpoint: None,
            client_tags: None,
            task_offsets: None,
            task_end_offsets: None,
            shutdown_application: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> StreamsGroupHeartbeatRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(88);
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
            return Err(cannot_decode_version(r, "StreamsGroupHeartbeatRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            group_id: r.string_as(form)?,
            member_id: r.string_as(form)?,
            member_epoch: r.i32()?,
            endpoint_information_epoch: r.i32()?,
            instance_id: r.nullable_string_as(form)?,
            rack_id: r.nullable_string_as(form)?,
            rebalance_timeout_ms: r.i32()?,
            topology: if r.i8()? < 0 { None } else { Some(Topology::decode(r, version)?) },
            active_tasks: r.nullable_array(form, version, TaskIds::decode)?,
            standby_tasks: r.nullable_array(form, version, TaskIds::decode)?,
            warmup_tasks: r.nullable_array(form, version, TaskIds::decode)?,
            process_id: r.nullable_string_as(form)?,
            user_endpoint: if r.i8()? < 0 { None } else { Some(Endpoint::decode(r, version)?) },
            client_tags: r.nullable_array(form, version, KeyValue::decode)?,
            task_offsets: r.nullable_array(form, version, TaskOffset::decode)?,
            task_end_offsets: r.nullable_array(form, version, TaskOffset::decode)?,
            shutdown_application: r.bool()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_encode_version("StreamsGroupHeartbeatRequest", version));
        }
        let form = Form::of(version >= 0);
        w.string_as(form, &self.group_id)?;
        w.string_as(form, &self.member_id)?;
        w.i32(self.member_epoch);
        w.i32(self.endpoint_information_epoch);
        match &self.instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        match &self.rack_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i32(self.rebalance_timeout_ms);
        match &self.topology { Some(value) => { w.i8(1); value.encode(w, version)?; } None => { w.i8(-1); } }
        match &self.active_tasks { Some(value) => { w.array(form, value, version, TaskIds::encode)?; } None => { w.null_array_as(form); } }
        match &self.standby_tasks { Some(value) => { w.array(form, value, version, TaskIds::encode)?; } None => { w.null_array_as(form); } }
        match &self.warmup_tasks { Some(value) => { w.array(form, value, version, TaskIds::encode)?; } None => { w.null_array_as(form); } }
        match &self.process_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        match &self.user_endpoint { Some(value) => { w.i8(1); value.encode(w, version)?; } None => { w.i8(-1); } }
        match &self.client_tags { Some(value) => { w.array(form, value, version, KeyValue::encode)?; } None => { w.null_array_as(form); } }
        match &self.task_offsets { Some(value) => { w.array(form, value, version, TaskOffset::encode)?; } None => { w.null_array_as(form); } }
        match &self.task_end_offsets { Some(value) => { w.array(form, value, version, TaskOffset::encode)?; } None => { w.null_array_as(form); } }
        w.bool(self.shutdown_application);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> StreamsGroupHeartbeatRequest<'static> {
        StreamsGroupHeartbeatRequest {
            group_id: Cow::Owned(self.group_id.into_owned()),
            member_id: Cow::Owned(self.member_id.into_owned()),
            member_epoch: self.member_epoch,
            endpoint_information_epoch: self.endpoint_information_epoch,
            instance_id: self.instance_id.map(|value| Cow::Owned(value.into_owned())),
            rack_id: self.rack_id.map(|value| Cow::Owned(value.into_owned())),
            rebalance_timeout_ms: self.rebalance_timeout_ms,
            topology: self.topology.map(|value| value.into_owned()),
            active_tasks: self.active_tasks.map(|value| value.into_iter().map(TaskIds::into_owned).collect()),
            standby_tasks: self.standby_tasks.map(|value| value.into_iter().map(TaskIds::into_owned).collect()),
            warmup_tasks: self.warmup_tasks.map(|value| value.into_iter().map(TaskIds::into_owned).collect()),
            process_id: self.process_id.map(|value| Cow::Owned(value.into_owned())),
            user_endpoint: self.user_endpoint.map(|value| value.into_owned()),
            client_tags: self.client_tags.map(|value| value.into_iter().map(KeyValue::into_owned).collect()),
            task_offsets: self.task_offsets.map(|value| value.into_iter().map(TaskOffset::into_owned).collect()),
            task_end_offsets: self.task_end_offsets.map(|value| value.into_iter().map(TaskOffset::into_owned).collect()),
            shutdown_application: self.shutdown_application,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for StreamsGroupHeartbeatRequest<'_> {
    const API_KEY: ApiKey = StreamsGroupHeartbeatRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        StreamsGroupHeartbeatRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::part(&mut self.topology, |it| topic_names::list(&mut it.subtopologies, |it| topic_names::list(&mut it.source_topics, |it| topic_names::name(it, &mut keep)) && topic_names::list(&mut it.state_changelog_topics, |it| topic_names::name(&mut it.name, &mut keep)) && topic_names::list(&mut it.repartition_sink_topics, |it| topic_names::name(it, &mut keep)) && topic_names::list(&mut it.repartition_source_topics, |it| topic_names::name(&mut it.name, &mut keep))));
    }
}

/// A struct within [`StreamsGroupHeartbeatRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct Topology<'a> {
    /// Epoch of the topology, which the application raises when it changes the topology.
    ///
    /// Versions 0 to 1.
    pub epoch: i32,
    /// The parts of the topology that run as separate tasks.
    ///
    /// Versions 0 to 1.
    pub subtopologies: Vec<Subtopology<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Topology<'_> {
    fn default() -> Self {
        Self {
            epoch: 0,
            subtopologies: Vec::new(),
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
            subtopologies: r.array(form, version, Subtopology::decode)?,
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
        w.array(form, &self.subtopologies, version, Subtopology::encode)?;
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
            subtopologies: self.subtopologies.into_iter().map(Subtopology::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupHeartbeatRequest`].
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
    /// Regular expressions for the names of further topics that the subtopology reads.
    ///
    /// Versions 0 to 1.
    pub source_topic_regex: Vec<Cow<'a, str>>,
    /// The topics that log the changes of the subtopology's state stores.
    ///
    /// Versions 0 to 1.
    pub state_changelog_topics: Vec<TopicInfo<'a>>,
    /// Names of the repartition topics that the subtopology writes.
    ///
    /// Versions 0 to 1.
    pub repartition_sink_topics: Vec<Cow<'a, str>>,
    /// The repartition topics that the subtopology reads.
    ///
    /// Versions 0 to 1.
    pub repartition_source_topics: Vec<TopicInfo<'a>>,
    /// Groups of topics that must have the same number of partitions.
    ///
    /// Versions 0 to 1.
    pub copartition_groups: Vec<CopartitionGroup<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Subtopology<'_> {
    fn default() -> Self {
        Self {
            subtopology_id: Cow::Borrowed(""),
            source_topics: Vec::new(),
            source_topic_regex: Vec::new(),
            state_changelog_topics: Vec::new(),
            repartition_sink_topics: Vec::new(),
            repartition_source_topics: Vec::new(),
            copartition_groups: Vec::new(),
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
            source_topic_regex: r.strings(form)?,
            state_changelog_topics: r.array(form, version, TopicInfo::decode)?,
            repartition_sink_topics: r.strings(form)?,
            repartition_source_topics: r.array(form, version, TopicInfo::decode)?,
            copartition_groups: r.array(form, version, CopartitionGroup::decode)?,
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
        w.strings(form, &self.source_topic_regex)?;
        w.array(form, &self.state_changelog_topics, version, TopicInfo::encode)?;
        w.strings(form, &self.repartition_sink_topics)?;
        w.array(form, &self.repartition_source_topics, version, TopicInfo::encode)?;
        w.array(form, &self.copartition_groups, version, CopartitionGroup::encode)?;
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
            source_topic_regex: self.source_topic_regex.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            state_changelog_topics: self.state_changelog_topics.into_iter().map(TopicInfo::into_owned).collect(),
            repartition_sink_topics: self.repartition_sink_topics.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            repartition_source_topics: self.repartition_source_topics.into_iter().map(TopicInfo::into_owned).collect(),
            copartition_groups: self.copartition_groups.into_iter().map(CopartitionGroup::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupHeartbeatRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct CopartitionGroup<'a> {
    /// Positions in the subtopology's `source_topics`.
    ///
    /// Versions 0 to 1.
    pub source_topics: Vec<i16>,
    /// Positions in the subtopology's `source_topic_regex`.
    ///
    /// Versions 0 to 1.
    pub source_topic_regex: Vec<i16>,
    /// Positions in the subtopology's `repartition_source_topics`.
    ///
    /// Versions 0 to 1.
    pub repartition_source_topics: Vec<i16>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CopartitionGroup<'_> {
    fn default() -> Self {
        Self {
            source_topics: Vec::new(),
            source_topic_regex: Vec::new(),
            repartition_source_topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CopartitionGroup<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            source_topics: r.array_of(form, Reader::i16)?,
            source_topic_regex: r.array_of(form, Reader::i16)?,
            repartition_source_topics: r.array_of(form, Reader::i16)?,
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
        w.array_of(form, &self.source_topics, Writer::i16)?;
        w.array_of(form, &self.source_topic_regex, Writer::i16)?;
        w.array_of(form, &self.repartition_source_topics, Writer::i16)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> CopartitionGroup<'static> {
        CopartitionGroup {
            source_topics: self.source_topics,
            source_topic_regex: self.source_topic_regex,
            repartition_source_topics: self.repartition_source_topics,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupHeartbeatRequest`].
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

/// A struct within [`StreamsGroupHeartbeatRequest`].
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

/// A struct within [`StreamsGroupHeartbeatRequest`].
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

/// A struct within [`StreamsGroupHeartbeatRequest`].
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

/// A struct within [`StreamsGroupHeartbeatRequest`].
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

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `StreamsGroupHeartbeat`: member epoch, and the tasks when they changed.
#[derive(Clone, Debug, PartialEq)]
pub struct StreamsGroupHeartbeatResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 0 to 1.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 1.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Id of the member within its group.
    ///
    /// Versions 0 to 1.
    pub member_id: Cow<'a, str>,
    /// Epoch of the member; the coordinator refuses requests with an older one.
    ///
    /// Versions 0 to 1.
    pub member_epoch: i32,
    /// How long the member is to wait between heartbeats, in ms.
    ///
    /// Versions 0 to 1.
    pub heartbeat_interval_ms: i32,
    /// Always 0.
    ///
    /// Version 0. Other versions refuse any value but the default.
    pub acceptable_recovery_lag_legacy: i32,
    /// How often the member is to report the offsets of its tasks, in ms.
    ///
    /// Versions 0 to 1.
    pub task_offset_interval_ms: i32,
    /// A task counts as caught up if its state is at most so many offsets behind.
    ///
    /// Version 1. Other versions leave it out. Default: `-1`.
    pub acceptable_recovery_lag: i64,
    /// Conditions of the group that the member should know of, such as missing topics.
    ///
    /// Versions 0 to 1, nullable. Default: empty, not `None`.
    pub status: Option<Vec<Status<'a>>>,
    /// The tasks that the member is to run; null if they have not changed.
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
    /// Whether the member is asked to send `StreamsGroupTopologyDescriptionUpdate`.
    ///
    /// Version 1. Other versions refuse any value but the default.
    pub topology_description_required: bool,
    /// Increases with every change of `partitions_by_user_endpoint`.
    ///
    /// Versions 0 to 1.
    pub endpoint_information_epoch: i32,
    /// The partitions that are served at each member's address, for interactive queries; null if they have not changed.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub partitions_by_user_endpoint: Option<Vec<EndpointToPartitions<'a>>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for StreamsGroupHeartbeatResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            error_message: None,
            member_id: Cow::Borrowed(""),
            member_epoch: 0,
            heartbeat_interval_ms: 0,
            acceptable_recovery_lag_legacy: 0,
            task_offset_interval_ms: 0,
            acceptable_recovery_lag: -1,
            status: Some(Vec::new()),
            active_tasks: None,
            standby_tasks: None,
            warmup_tasks: None,
            topology_description_required: false,
            endpoint_information_epoch: 0,
            partitions_by_user_endpoint: None,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> StreamsGroupHeartbeatResponse<'a> {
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
            return Err(cannot_decode_version(r, "StreamsGroupHeartbeatResponse", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            error_message: r.nullable_string_as(form)?,
            member_id: r.string_as(form)?,
            member_epoch: r.i32()?,
            heartbeat_interval_ms: r.i32()?,
            acceptable_recovery_lag_legacy: if version <= 0 { r.i32()? } else { 0 },
            task_offset_interval_ms: r.i32()?,
            acceptable_recovery_lag: if version >= 1 { r.i64()? } else { -1 },
            status: r.nullable_array(form, version, Status::decode)?,
            active_tasks: r.nullable_array(form, version, TaskIds::decode)?,
            standby_tasks: r.nullable_array(form, version, TaskIds::decode)?,
            warmup_tasks: r.nullable_array(form, version, TaskIds::decode)?,
            topology_description_required: if version >= 1 { r.bool()? } else { false },
            endpoint_information_epoch: r.i32()?,
            partitions_by_user_endpoint: r.nullable_array(form, version, EndpointToPartitions::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_encode_version("StreamsGroupHeartbeatResponse", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.throttle_time_ms);
        w.i16(self.error_code.0);
        match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.string_as(form, &self.member_id)?;
        w.i32(self.member_epoch);
        w.i32(self.heartbeat_interval_ms);
        if version <= 0 { w.i32(self.acceptable_recovery_lag_legacy); } else if self.acceptable_recovery_lag_legacy != 0 {
            return Err(not_in_version("acceptableRecoveryLagLegacy", version));
        }
        w.i32(self.task_offset_interval_ms);
        if version >= 1 { w.i64(self.acceptable_recovery_lag); }
        match &self.status { Some(value) => { w.array(form, value, version, Status::encode)?; } None => { w.null_array_as(form); } }
        match &self.active_tasks { Some(value) => { w.array(form, value, version, TaskIds::encode)?; } None => { w.null_array_as(form); } }
        match &self.standby_tasks { Some(value) => { w.array(form, value, version, TaskIds::encode)?; } None => { w.null_array_as(form); } }
        match &self.warmup_tasks { Some(value) => { w.array(form, value, version, TaskIds::encode)?; } None => { w.null_array_as(form); } }
        if version >= 1 { w.bool(self.topology_description_required); } else if self.topology_description_required {
            return Err(not_in_version("topologyDescriptionRequired", version));
        }
        w.i32(self.endpoint_information_epoch);
        match &self.partitions_by_user_endpoint { Some(value) => { w.array(form, value, version, EndpointToPartitions::encode)?; } None => { w.null_array_as(form); } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> StreamsGroupHeartbeatResponse<'static> {
        StreamsGroupHeartbeatResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            member_id: Cow::Owned(self.member_id.into_owned()),
            member_epoch: self.member_epoch,
            heartbeat_interval_ms: self.heartbeat_interval_ms,
            acceptable_recovery_lag_legacy: self.acceptable_recovery_lag_legacy,
            task_offset_interval_ms: self.task_offset_interval_ms,
            acceptable_recovery_lag: self.acceptable_recovery_lag,
            status: self.status.map(|value| value.into_iter().map(Status::into_owned).collect()),
            active_tasks: self.active_tasks.map(|value| value.into_iter().map(TaskIds::into_owned).collect()),
            standby_tasks: self.standby_tasks.map(|value| value.into_iter().map(TaskIds::into_owned).collect()),
            warmup_tasks: self.warmup_tasks.map(|value| value.into_iter().map(TaskIds::into_owned).collect()),
            topology_description_required: self.topology_description_required,
            endpoint_information_epoch: self.endpoint_information_epoch,
            partitions_by_user_endpoint: self.partitions_by_user_endpoint.map(|value| value.into_iter().map(EndpointToPartitions::into_owned).collect()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for StreamsGroupHeartbeatResponse<'_> {
    const API_KEY: ApiKey = StreamsGroupHeartbeatResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        StreamsGroupHeartbeatResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::nullable(&mut self.partitions_by_user_endpoint, |it| topic_names::list(it, |it| topic_names::list(&mut it.active_partitions, |it| topic_names::name(&mut it.topic, &mut keep)) && topic_names::list(&mut it.standby_partitions, |it| topic_names::name(&mut it.topic, &mut keep))));
    }
}

/// A struct within [`StreamsGroupHeartbeatResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct EndpointToPartitions<'a> {
    /// Address at which the member answers interactive queries.
    ///
    /// Versions 0 to 1.
    pub user_endpoint: Endpoint<'a>,
    /// Input partitions of the active tasks at this address.
    ///
    /// Versions 0 to 1.
    pub active_partitions: Vec<TopicPartition<'a>>,
    /// Input partitions of the standby tasks at this address.
    ///
    /// Versions 0 to 1.
    pub standby_partitions: Vec<TopicPartition<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for EndpointToPartitions<'_> {
    fn default() -> Self {
        Self {
            user_endpoint: Endpoint::default(),
            active_partitions: Vec::new(),
            standby_partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> EndpointToPartitions<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            user_endpoint: Endpoint::decode(r, version)?,
            active_partitions: r.array(form, version, TopicPartition::decode)?,
            standby_partitions: r.array(form, version, TopicPartition::decode)?,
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
        self.user_endpoint.encode(w, version)?;
        w.array(form, &self.active_partitions, version, TopicPartition::encode)?;
        w.array(form, &self.standby_partitions, version, TopicPartition::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> EndpointToPartitions<'static> {
        EndpointToPartitions {
            user_endpoint: self.user_endpoint.into_owned(),
            active_partitions: self.active_partitions.into_iter().map(TopicPartition::into_owned).collect(),
            standby_partitions: self.standby_partitions.into_iter().map(TopicPartition::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupHeartbeatResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct Status<'a> {
    /// The condition: 0 stale topology, 1 missing source topics, 2 wrongly partitioned topics, 3 missing internal topics, 4 shutdown of the application, 5 delayed assignment.
    ///
    /// Versions 0 to 1.
    pub status_code: i8,
    /// Explanation of the condition for people.
    ///
    /// Versions 0 to 1.
    pub status_detail: Cow<'a, str>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Status<'_> {
    fn default() -> Self {
        Self {
            status_code: 0,
            status_detail: Cow::Borrowed(""),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Status<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            status_code: r.i8()?,
            status_detail: r.string_as(form)?,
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
        w.i8(self.status_code);
        w.string_as(form, &self.status_detail)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Status<'static> {
        Status {
            status_code: self.status_code,
            status_detail: Cow::Owned(self.status_detail.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupHeartbeatResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicPartition<'a> {
    /// Name of the topic.
    ///
    /// Versions 0 to 1.
    pub topic: Cow<'a, str>,
    /// Indexes of the partitions.
    ///
    /// Versions 0 to 1.
    pub partitions: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicPartition<'_> {
    fn default() -> Self {
        Self {
            topic: Cow::Borrowed(""),
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopicPartition<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            topic: r.string_as(form)?,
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
        w.string_as(form, &self.topic)?;
        w.array_of(form, &self.partitions, Writer::i32)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicPartition<'static> {
        TopicPartition {
            topic: Cow::Owned(self.topic.into_owned()),
            partitions: self.partitions,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupHeartbeatResponse`].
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

/// A struct within [`StreamsGroupHeartbeatResponse`].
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

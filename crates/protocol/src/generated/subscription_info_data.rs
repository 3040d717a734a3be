// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// The data that a member of a classic Kafka Streams group sends to its assignor.
#[derive(Clone, Debug, PartialEq)]
pub struct SubscriptionInfoData<'a> {
    /// Version in which this data is encoded.
    ///
    /// Versions 1 to 11.
    pub version: i32,
    /// Newest version of this data that the member supports, or -1 if unknown.
    ///
    /// Versions 3 to 11. Other versions refuse any value but the default. Default: `-1`.
    pub latest_supported_version: i32,
    /// Id of the process that the member runs in; the members of a process share their state.
    ///
    /// Versions 1 to 11.
    pub process_id: Uuid,
    /// The active tasks that the member had before the rebalance.
    ///
    /// Versions 1 to 6. Other versions refuse any value but the default.
    pub prev_tasks: Vec<TaskId>,
    /// Tasks of which the member keeps a copy of the state, so that it can take over quickly.
    ///
    /// Versions 1 to 6. Other versions refuse any value but the default.
    pub standby_tasks: Vec<TaskId>,
    /// `host:port` at which the member answers interactive queries, in UTF-8; empty if there is none.
    ///
    /// Versions 2 to 11. Other versions refuse any value but the default.
    pub user_end_point: Cow<'a, [u8]>,
    /// The progress of each task for which the member has state.
    ///
    /// Versions 7 to 11. Other versions refuse any value but the default.
    pub task_offset_sums: Vec<TaskOffsetSum<'a>>,
    /// A counter that makes each subscription differ from the one before, so that rejoining starts a rebalance.
    ///
    /// Versions 8 to 11. Other versions refuse any value but the default.
    pub unique_field: i8,
    /// Error that the member reports to the assignor; 0 for none.
    ///
    /// Versions 9 to 11. Other versions refuse any value but the default.
    pub error_code: i32,
    /// Labels of the member, by which standby tasks are spread.
    ///
    /// Version 11. Other versions refuse any value but the default.
    pub client_tags: Vec<ClientTag<'a>>,
}

impl Default for SubscriptionInfoData<'_> {
    fn default() -> Self {
        Self {
            version: 0,
            latest_supported_version: -1,
            process_id: Uuid::ZERO,
            prev_tasks: Vec::new(),
            standby_tasks: Vec::new(),
            user_end_point: Cow::Borrowed(&[]),
            task_offset_sums: Vec::new(),
            unique_field: 0,
            error_code: 0,
            client_tags: Vec::new(),
        }
    }
}

impl<'a> SubscriptionInfoData<'a> {
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 11;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 32767;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            version: r.i32()?,
            latest_supported_version: if version >= 3 { r.i32()? } else { -1 },
            process_id: r.uuid()?,
            prev_tasks: if version <= 6 { r.array(form, version, TaskId::decode)? } else { Vec::new() },
            standby_tasks: if version <= 6 { r.array(form, version, TaskId::decode)? } else { Vec::new() },
            user_end_point: if version >= 2 { Cow::Borrowed(r.bytes_as(form)?) } else { Cow::Borrowed(&[]) },
            task_offset_sums: if version >= 7 { r.array(form, version, TaskOffsetSum::decode)? } else { Vec::new() },
            unique_field: if version >= 8 { r.i8()? } else { 0 },
            error_code: if version >= 9 { r.i32()? } else { 0 },
            client_tags: if version >= 11 { r.array(form, version, ClientTag::decode)? } else { Vec::new() },
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.i32(self.version);
        if version >= 3 { w.i32(self.latest_supported_version); } else if self.latest_supported_version != -1 {
            return Err(not_in_version("latestSupportedVersion", version));
        }
        w.uuid(self.process_id);
        if version <= 6 { w.array(form, &self.prev_tasks, version, TaskId::encode)?; } else if !self.prev_tasks.is_empty() {
            return Err(not_in_version("prevTasks", version));
        }
        if version <= 6 { w.array(form, &self.standby_tasks, version, TaskId::encode)?; } else if !self.standby_tasks.is_empty() {
            return Err(not_in_version("standbyTasks", version));
        }
        if version >= 2 { w.bytes_as(form, &self.user_end_point)?; } else if !self.user_end_point.is_empty() {
            return Err(not_in_version("userEndPoint", version));
        }
        if version >= 7 { w.array(form, &self.task_offset_sums, version, TaskOffsetSum::encode)?; } else if !self.task_offset_sums.is_empty() {
            return Err(not_in_version("taskOffsetSums", version));
        }
        if version >= 8 { w.i8(self.unique_field); } else if self.unique_field != 0 {
            return Err(not_in_version("uniqueField", version));
        }
        if version >= 9 { w.i32(self.error_code); } else if self.error_code != 0 {
            return Err(not_in_version("errorCode", version));
        }
        if version >= 11 { w.array(form, &self.client_tags, version, ClientTag::encode)?; } else if !self.client_tags.is_empty() {
            return Err(not_in_version("clientTags", version));
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> SubscriptionInfoData<'static> {
        SubscriptionInfoData {
            version: self.version,
            latest_supported_version: self.latest_supported_version,
            process_id: self.process_id,
            prev_tasks: self.prev_tasks,
            standby_tasks: self.standby_tasks,
            user_end_point: Cow::Owned(self.user_end_point.into_owned()),
            task_offset_sums: self.task_offset_sums.into_iter().map(TaskOffsetSum::into_owned).collect(),
            unique_field: self.unique_field,
            error_code: self.error_code,
            client_tags: self.client_tags.into_iter().map(ClientTag::into_owned).collect(),
        }
    }
}

/// A struct within [`SubscriptionInfoData`].
#[derive(Clone, Debug, PartialEq)]
pub struct TaskId {
    /// Number of the task's subtopology.
    ///
    /// Versions 1 to 6.
    pub topic_group_id: i32,
    /// Index of the input partition that the task processes.
    ///
    /// Versions 1 to 6.
    pub partition: i32,
}

impl Default for TaskId {
    fn default() -> Self {
        Self {
            topic_group_id: 0,
            partition: 0,
        }
    }
}

impl TaskId {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'_>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            topic_group_id: if version <= 6 { r.i32()? } else { 0 },
            partition: if version <= 6 { r.i32()? } else { 0 },
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        if version <= 6 { w.i32(self.topic_group_id); } else if self.topic_group_id != 0 {
            return Err(not_in_version("topicGroupId", version));
        }
        if version <= 6 { w.i32(self.partition); } else if self.partition != 0 {
            return Err(not_in_version("partition", version));
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TaskId {
        TaskId {
            topic_group_id: self.topic_group_id,
            partition: self.partition,
        }
    }
}

/// A struct within [`SubscriptionInfoData`].
#[derive(Clone, Debug, PartialEq)]
pub struct TaskOffsetSum<'a> {
    /// Number of the task's subtopology.
    ///
    /// Versions 7 to 11.
    pub topic_group_id: i32,
    /// Index of the input partition that the task processes.
    ///
    /// Versions 10 to 11. Other versions refuse any value but the default.
    pub partition: i32,
    /// Sum of the changelog offsets that the task's state has reached; -2 for a running active task.
    ///
    /// Versions 10 to 11. Other versions refuse any value but the default.
    pub offset_sum: i64,
    /// Name of the topology that the task belongs to, or null if it has none.
    ///
    /// Versions 10 to 11, nullable. Other versions refuse any value but the default. Default: empty, not `None`.
    pub named_topology: Option<Cow<'a, str>>,
    /// The progress of each task of the subtopology.
    ///
    /// Versions 7 to 9. Other versions refuse any value but the default.
    pub partition_to_offset_sum: Vec<PartitionToOffsetSum>,
}

impl Default for TaskOffsetSum<'_> {
    fn default() -> Self {
        Self {
            topic_group_id: 0,
            partition: 0,
            offset_sum: 0,
            named_topology: Some(Cow::Borrowed("")),
            partition_to_offset_sum: Vec::new(),
        }
    }
}

impl<'a> TaskOffsetSum<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            topic_group_id: if version >= 7 { r.i32()? } else { 0 },
            partition: if version >= 10 { r.i32()? } else { 0 },
            offset_sum: if version >= 10 { r.i64()? } else { 0 },
            named_topology: if version >= 10 { r.nullable_string_as(form)? } else { Some(Cow::Borrowed("")) },
            partition_to_offset_sum: if (7..=9).contains(&version) { r.array(form, version, PartitionToOffsetSum::decode)? } else { Vec::new() },
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        if version >= 7 { w.i32(self.topic_group_id); } else if self.topic_group_id != 0 {
            return Err(not_in_version("topicGroupId", version));
        }
        if version >= 10 { w.i32(self.partition); } else if self.partition != 0 {
            return Err(not_in_version("partition", version));
        }
        if version >= 10 { w.i64(self.offset_sum); } else if self.offset_sum != 0 {
            return Err(not_in_version("offsetSum", version));
        }
        if version >= 10 { match &self.named_topology { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.named_topology.as_ref().is_none_or(|value| !value.is_empty()) {
            return Err(not_in_version("namedTopology", version));
        }
        if (7..=9).contains(&version) { w.array(form, &self.partition_to_offset_sum, version, PartitionToOffsetSum::encode)?; } else if !self.partition_to_offset_sum.is_empty() {
            return Err(not_in_version("partitionToOffsetSum", version));
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TaskOffsetSum<'static> {
        TaskOffsetSum {
            topic_group_id: self.topic_group_id,
            partition: self.partition,
            offset_sum: self.offset_sum,
            named_topology: self.named_topology.map(|value| Cow::Owned(value.into_owned())),
            partition_to_offset_sum: self.partition_to_offset_sum,
        }
    }
}

/// A struct within [`SubscriptionInfoData`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionToOffsetSum {
    /// Index of the input partition that the task processes.
    ///
    /// Versions 7 to 9.
    pub partition: i32,
    /// Sum of the changelog offsets that the task's state has reached; -2 for a running active task.
    ///
    /// Versions 7 to 9.
    pub offset_sum: i64,
}

impl Default for PartitionToOffsetSum {
    fn default() -> Self {
        Self {
            partition: 0,
            offset_sum: 0,
        }
    }
}

impl PartitionToOffsetSum {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'_>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            partition: if (7..=9).contains(&version) { r.i32()? } else { 0 },
            offset_sum: if (7..=9).contains(&version) { r.i64()? } else { 0 },
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        if (7..=9).contains(&version) { w.i32(self.partition); } else if self.partition != 0 {
            return Err(not_in_version("partition", version));
        }
        if (7..=9).contains(&version) { w.i64(self.offset_sum); } else if self.offset_sum != 0 {
            return Err(not_in_version("offsetSum", version));
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> PartitionToOffsetSum {
        PartitionToOffsetSum {
            partition: self.partition,
            offset_sum: self.offset_sum,
        }
    }
}

/// A struct within [`SubscriptionInfoData`].
#[derive(Clone, Debug, PartialEq)]
pub struct ClientTag<'a> {
    /// Name of the label, in UTF-8.
    ///
    /// Version 11.
    pub key: Cow<'a, [u8]>,
    /// Value of the label, in UTF-8.
    ///
    /// Version 11.
    pub value: Cow<'a, [u8]>,
}

impl Default for ClientTag<'_> {
    fn default() -> Self {
        Self {
            key: Cow::Borrowed(&[]),
            value: Cow::Borrowed(&[]),
        }
    }
}

impl<'a> ClientTag<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            key: if version >= 11 { Cow::Borrowed(r.bytes_as(form)?) } else { Cow::Borrowed(&[]) },
            value: if version >= 11 { Cow::Borrowed(r.bytes_as(form)?) } else { Cow::Borrowed(&[]) },
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        if version >= 11 { w.bytes_as(form, &self.key)?; } else if !self.key.is_empty() {
            return Err(not_in_version("key", version));
        }
        if version >= 11 { w.bytes_as(form, &self.value)?; } else if !self.value.is_empty() {
            return Err(not_in_version("value", version));
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ClientTag<'static> {
        ClientTag {
            key: Cow::Owned(self.key.into_owned()),
            value: Cow::Owned(self.value.into_owned()),
        }
    }
}

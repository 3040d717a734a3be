// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `ListPartitionReassignments`: replicas that are added and removed by partition.
#[derive(Clone, Debug, PartialEq)]
pub struct ListPartitionReassignmentsResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Version 0.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Version 0.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Version 0, nullable. Default: empty, not `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// The partitions that are being moved, by topic.
    ///
    /// Version 0.
    pub topics: Vec<OngoingTopicReassignment<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ListPartitionReassignmentsResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            error_message: Some(Cow::Borrowed("")),
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ListPartitionReassignmentsResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(46);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_decode_version(r, "ListPartitionReassignmentsResponse", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            error_message: r.nullable_string_as(form)?,
            topics: r.array(form, version, OngoingTopicReassignment::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("ListPartitionReassignmentsResponse", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.throttle_time_ms);
        w.i16(self.error_code.0);
        match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.array(form, &self.topics, version, OngoingTopicReassignment::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ListPartitionReassignmentsResponse<'static> {
        ListPartitionReassignmentsResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            topics: self.topics.into_iter().map(OngoingTopicReassignment::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for ListPartitionReassignmentsResponse<'_> {
    const API_KEY: ApiKey = ListPartitionReassignmentsResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ListPartitionReassignmentsResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.name, &mut keep));
    }
}

/// A struct within [`ListPartitionReassignmentsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct OngoingTopicReassignment<'a> {
    /// Name of the topic.
    ///
    /// Version 0.
    pub name: Cow<'a, str>,
    /// The partitions that are being moved.
    ///
    /// Version 0.
    pub partitions: Vec<OngoingPartitionReassignment<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OngoingTopicReassignment<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OngoingTopicReassignment<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            name: r.string_as(form)?,
            partitions: r.array(form, version, OngoingPartitionReassignment::decode)?,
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
        w.array(form, &self.partitions, version, OngoingPartitionReassignment::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OngoingTopicReassignment<'static> {
        OngoingTopicReassignment {
            name: Cow::Owned(self.name.into_owned()),
            partitions: self.partitions.into_iter().map(OngoingPartitionReassignment::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ListPartitionReassignmentsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct OngoingPartitionReassignment<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Version 0.
    pub partition_index: i32,
    /// Node ids of all replicas, including those that are being added or removed.
    ///
    /// Version 0.
    pub replicas: Vec<i32>,
    /// Replicas that a reassignment is adding.
    ///
    /// Version 0.
    pub adding_replicas: Vec<i32>,
    /// Replicas that a reassignment is removing.
    ///
    /// Version 0.
    pub removing_replicas: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OngoingPartitionReassignment<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            replicas: Vec::new(),
            adding_replicas: Vec::new(),
            removing_replicas: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OngoingPartitionReassignment<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            partition_index: r.i32()?,
            replicas: r.array_of(form, Reader::i32)?,
            adding_replicas: r.array_of(form, Reader::i32)?,
            removing_replicas: r.array_of(form, Reader::i32)?,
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
        w.i32(self.partition_index);
        w.array_of(form, &self.replicas, Writer::i32)?;
        w.array_of(form, &self.adding_replicas, Writer::i32)?;
        w.array_of(form, &self.removing_replicas, Writer::i32)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OngoingPartitionReassignment<'static> {
        OngoingPartitionReassignment {
            partition_index: self.partition_index,
            replicas: self.replicas,
            adding_replicas: self.adding_replicas,
            removing_replicas: self.removing_replicas,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks for the first, last or a timestamp's offset of partitions.
#[derive(Clone, Debug, PartialEq)]
pub struct ListOffsetsRequest<'a> {
    /// Node id of the follower that asks; -1 for a consumer, -2 for a tool that may ask any replica.
    ///
    /// Versions 1 to 11.
    pub replica_id: i32,
    /// Isolation level of the consumer: 0 `read_uncommitted`, 1 `read_committed`.
    ///
    /// Versions 2 to 11. Other versions refuse any value but the default.
    pub isolation_level: i8,
    /// The partitions that the request is about, by topic.
    ///
    /// Versions 1 to 11.
    pub topics: Vec<ListOffsetsTopic<'a>>,
    /// How long the broker may wait before it responds.
    ///
    /// Versions 10 to 11. Other versions leave it out.
    pub timeout_ms: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ListOffsetsRequest<'_> {
    fn default() -> Self {
        Self {
            replica_id: 0,
            isolation_level: 0,
            topics: Vec::new(),
            timeout_ms: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ListOffsetsRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(2);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 11;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 6;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 1..=11) {
            return Err(cannot_decode_version(r, "ListOffsetsRequest", version));
        }
        let form = Form::of(version >= 6);
        Ok(Self {
            replica_id: r.i32()?,
            isolation_level: if version >= 2 { r.i8()? } else { 0 },
            topics: r.array(form, version, ListOffsetsTopic::decode)?,
            timeout_ms: if version >= 10 { r.i32()? } else { 0 },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=11) {
            return Err(cannot_encode_version("ListOffsetsRequest", version));
        }
        let form = Form::of(version >= 6);
        w.i32(self.replica_id);
        if version >= 2 { w.i8(self.isolation_level); } else if self.isolation_level != 0 {
            return Err(not_in_version("isolationLevel", version));
        }
        w.array(form, &self.topics, version, ListOffsetsTopic::encode)?;
        if version >= 10 { w.i32(self.timeout_ms); }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ListOffsetsRequest<'static> {
        ListOffsetsRequest {
            replica_id: self.replica_id,
            isolation_level: self.isolation_level,
            topics: self.topics.into_iter().map(ListOffsetsTopic::into_owned).collect(),
            timeout_ms: self.timeout_ms,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for ListOffsetsRequest<'_> {
    const API_KEY: ApiKey = ListOffsetsRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ListOffsetsRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.name, &mut keep));
    }
}

/// A struct within [`ListOffsetsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct ListOffsetsTopic<'a> {
    /// Name of the topic.
    ///
    /// Versions 1 to 11.
    pub name: Cow<'a, str>,
    /// The partitions of the topic that the request is about.
    ///
    /// Versions 1 to 11.
    pub partitions: Vec<ListOffsetsPartition<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ListOffsetsTopic<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ListOffsetsTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 6);
        Ok(Self {
            name: r.string_as(form)?,
            partitions: r.array(form, version, ListOffsetsPartition::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 6);
        w.string_as(form, &self.name)?;
        w.array(form, &self.partitions, version, ListOffsetsPartition::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ListOffsetsTopic<'static> {
        ListOffsetsTopic {
            name: Cow::Owned(self.name.into_owned()),
            partitions: self.partitions.into_iter().map(ListOffsetsPartition::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ListOffsetsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct ListOffsetsPartition<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 1 to 11.
    pub partition_index: i32,
    /// Leader epoch that the sender knows, which the broker compares with its own; -1 skips the check.
    ///
    /// Versions 4 to 11. Other versions leave it out. Default: `-1`.
    pub current_leader_epoch: i32,
    /// Timestamp to search for, in ms, or one of: -1 latest offset, -2 earliest, -3 that of the largest timestamp, -4 earliest local, -5 latest tiered, -6 earliest not yet tiered.
    ///
    /// Versions 1 to 11.
    pub timestamp: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ListOffsetsPartition<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            current_leader_epoch: -1,
            timestamp: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ListOffsetsPartition<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 6);
        Ok(Self {
            partition_index: r.i32()?,
            current_leader_epoch: if version >= 4 { r.i32()? } else { -1 },
            timestamp: r.i64()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 6);
        w.i32(self.partition_index);
        if version >= 4 { w.i32(self.current_leader_epoch); }
        w.i64(self.timestamp);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ListOffsetsPartition<'static> {
        ListOffsetsPartition {
            partition_index: self.partition_index,
            current_leader_epoch: self.current_leader_epoch,
            timestamp: self.timestamp,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

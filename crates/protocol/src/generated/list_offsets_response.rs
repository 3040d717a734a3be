// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `ListOffsets`: the offset and timestamp found in each partition.
#[derive(Clone, Debug, PartialEq)]
pub struct ListOffsetsResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 2 to 11. Other versions leave it out.
    pub throttle_time_ms: i32,
    /// The results, by topic.
    ///
    /// Versions 1 to 11.
    pub topics: Vec<ListOffsetsTopicResponse<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ListOffsetsResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ListOffsetsResponse<'a> {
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
            return Err(cannot_decode_version(r, "ListOffsetsResponse", version));
        }
        let form = Form::of(version >= 6);
        Ok(Self {
            throttle_time_ms: if version >= 2 { r.i32()? } else { 0 },
            topics: r.array(form, version, ListOffsetsTopicResponse::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=11) {
            return Err(cannot_encode_version("ListOffsetsResponse", version));
        }
        let form = Form::of(version >= 6);
        if version >= 2 { w.i32(self.throttle_time_ms); }
        w.array(form, &self.topics, version, ListOffsetsTopicResponse::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ListOffsetsResponse<'static> {
        ListOffsetsResponse {
            throttle_time_ms: self.throttle_time_ms,
            topics: self.topics.into_iter().map(ListOffsetsTopicResponse::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for ListOffsetsResponse<'_> {
    const API_KEY: ApiKey = ListOffsetsResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ListOffsetsResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        for part in &self.topics {
            for part in &part.partitions {
                visit(part.error_code);
            }
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.name, &mut keep));
    }
}

/// A struct within [`ListOffsetsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct ListOffsetsTopicResponse<'a> {
    /// Name of the topic.
    ///
    /// Versions 1 to 11.
    pub name: Cow<'a, str>,
    /// The result for each partition.
    ///
    /// Versions 1 to 11.
    pub partitions: Vec<ListOffsetsPartitionResponse<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ListOffsetsTopicResponse<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ListOffsetsTopicResponse<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 6);
        Ok(Self {
            name: r.string_as(form)?,
            partitions: r.array(form, version, ListOffsetsPartitionResponse::decode)?,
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
        w.array(form, &self.partitions, version, ListOffsetsPartitionResponse::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ListOffsetsTopicResponse<'static> {
        ListOffsetsTopicResponse {
            name: Cow::Owned(self.name.into_owned()),
            partitions: self.partitions.into_iter().map(ListOffsetsPartitionResponse::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ListOffsetsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct ListOffsetsPartitionResponse<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 1 to 11.
    pub partition_index: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 1 to 11.
    pub error_code: ErrorCode,
    /// Timestamp of the record at that offset, or -1 if there is none.
    ///
    /// Versions 1 to 11. Default: `-1`.
    pub timestamp: i64,
    /// The offset that was found, or -1 if there is none.
    ///
    /// Versions 1 to 11. Default: `-1`.
    pub offset: i64,
    /// Leader epoch of the record at that offset, or -1 if unknown.
    ///
    /// Versions 4 to 11. Other versions refuse any value but the default. Default: `-1`.
    pub leader_epoch: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ListOffsetsPartitionResponse<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            error_code: ErrorCode::NONE,
            timestamp: -1,
            offset: -1,
            leader_epoch: -1,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ListOffsetsPartitionResponse<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 6);
        Ok(Self {
            partition_index: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            timestamp: r.i64()?,
            offset: r.i64()?,
            leader_epoch: if version >= 4 { r.i32()? } else { -1 },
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
        w.i16(self.error_code.0);
        w.i64(self.timestamp);
        w.i64(self.offset);
        if version >= 4 { w.i32(self.leader_epoch); } else if self.leader_epoch != -1 {
            return Err(not_in_version("leaderEpoch", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ListOffsetsPartitionResponse<'static> {
        ListOffsetsPartitionResponse {
            partition_index: self.partition_index,
            error_code: self.error_code,
            timestamp: self.timestamp,
            offset: self.offset,
            leader_epoch: self.leader_epoch,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

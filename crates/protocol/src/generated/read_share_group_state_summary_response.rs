// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `ReadShareGroupStateSummary`: epochs and start offset by partition.
#[derive(Clone, Debug, PartialEq)]
pub struct ReadShareGroupStateSummaryResponse<'a> {
    /// The results, by topic.
    ///
    /// Versions 0 to 1.
    pub results: Vec<ReadStateSummaryResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ReadShareGroupStateSummaryResponse<'_> {
    fn default() -> Self {
        Self {
            results: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ReadShareGroupStateSummaryResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(87);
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
            return Err(cannot_decode_version(r, "ReadShareGroupStateSummaryResponse", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            results: r.array(form, version, ReadStateSummaryResult::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=1) {
            return Err(cannot_encode_version("ReadShareGroupStateSummaryResponse", version));
        }
        let form = Form::of(version >= 0);
        w.array(form, &self.results, version, ReadStateSummaryResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ReadShareGroupStateSummaryResponse<'static> {
        ReadShareGroupStateSummaryResponse {
            results: self.results.into_iter().map(ReadStateSummaryResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for ReadShareGroupStateSummaryResponse<'_> {
    const API_KEY: ApiKey = ReadShareGroupStateSummaryResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ReadShareGroupStateSummaryResponse::encode(self, w, version)
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        for part in &self.results {
            for part in &part.partitions {
                visit(part.error_code);
            }
        }
    }
}

/// A struct within [`ReadShareGroupStateSummaryResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct ReadStateSummaryResult<'a> {
    /// Id of the topic.
    ///
    /// Versions 0 to 1.
    pub topic_id: Uuid,
    /// The result for each partition.
    ///
    /// Versions 0 to 1.
    pub partitions: Vec<PartitionResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ReadStateSummaryResult<'_> {
    fn default() -> Self {
        Self {
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ReadStateSummaryResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            topic_id: r.uuid()?,
            partitions: r.array(form, version, PartitionResult::decode)?,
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
        w.array(form, &self.partitions, version, PartitionResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ReadStateSummaryResult<'static> {
        ReadStateSummaryResult {
            topic_id: self.topic_id,
            partitions: self.partitions.into_iter().map(PartitionResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ReadShareGroupStateSummaryResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionResult<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 0 to 1.
    pub partition: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 1.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Versions 0 to 1, nullable. Default: `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Epoch of the share partition's state; the share coordinator refuses requests with an older one.
    ///
    /// Versions 0 to 1.
    pub state_epoch: i32,
    /// Leader epoch of the partition, by which the share coordinator recognizes a former leader.
    ///
    /// Versions 0 to 1.
    pub leader_epoch: i32,
    /// First offset that the group has not finished with; -1 if it is not set yet.
    ///
    /// Versions 0 to 1.
    pub start_offset: i64,
    /// Number of records from the start offset on that will not be delivered again, or -1 if unknown.
    ///
    /// Version 1. Other versions leave it out. Default: `-1`.
    pub delivery_complete_count: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for PartitionResult<'_> {
    fn default() -> Self {
        Self {
            partition: 0,
            error_code: ErrorCode::NONE,
            error_message: None,
            state_epoch: 0,
            leader_epoch: 0,
            start_offset: 0,
            delivery_complete_count: -1,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> PartitionResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            partition: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            error_message: r.nullable_string_as(form)?,
            state_epoch: r.i32()?,
            leader_epoch: r.i32()?,
            start_offset: r.i64()?,
            delivery_complete_count: if version >= 1 { r.i32()? } else { -1 },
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
        w.i32(self.partition);
        w.i16(self.error_code.0);
        match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i32(self.state_epoch);
        w.i32(self.leader_epoch);
        w.i64(self.start_offset);
        if version >= 1 { w.i32(self.delivery_complete_count); }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> PartitionResult<'static> {
        PartitionResult {
            partition: self.partition,
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            state_epoch: self.state_epoch,
            leader_epoch: self.leader_epoch,
            start_offset: self.start_offset,
            delivery_complete_count: self.delivery_complete_count,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

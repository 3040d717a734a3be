// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `OffsetForLeaderEpoch`: end offset of the epoch by partition.
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetForLeaderEpochResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 2 to 4.
    pub throttle_time_ms: i32,
    /// The results, by topic.
    ///
    /// Versions 2 to 4.
    pub topics: Vec<OffsetForLeaderTopicResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetForLeaderEpochResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetForLeaderEpochResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(23);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 2;
    /// The newest version.
    pub const MAX_VERSION: i16 = 4;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 4;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 2..=4) {
            return Err(cannot_decode_version(r, "OffsetForLeaderEpochResponse", version));
        }
        let form = Form::of(version >= 4);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            topics: r.array(form, version, OffsetForLeaderTopicResult::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 2..=4) {
            return Err(cannot_encode_version("OffsetForLeaderEpochResponse", version));
        }
        let form = Form::of(version >= 4);
        w.i32(self.throttle_time_ms);
        w.array(form, &self.topics, version, OffsetForLeaderTopicResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetForLeaderEpochResponse<'static> {
        OffsetForLeaderEpochResponse {
            throttle_time_ms: self.throttle_time_ms,
            topics: self.topics.into_iter().map(OffsetForLeaderTopicResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for OffsetForLeaderEpochResponse<'_> {
    const API_KEY: ApiKey = OffsetForLeaderEpochResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        OffsetForLeaderEpochResponse::encode(self, w, version)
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
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.topic, &mut keep));
    }
}

/// A struct within [`OffsetForLeaderEpochResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetForLeaderTopicResult<'a> {
    /// Name of the topic.
    ///
    /// Versions 2 to 4.
    pub topic: Cow<'a, str>,
    /// The result for each partition.
    ///
    /// Versions 2 to 4.
    pub partitions: Vec<EpochEndOffset<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetForLeaderTopicResult<'_> {
    fn default() -> Self {
        Self {
            topic: Cow::Borrowed(""),
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetForLeaderTopicResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 4);
        Ok(Self {
            topic: r.string_as(form)?,
            partitions: r.array(form, version, EpochEndOffset::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 4);
        w.string_as(form, &self.topic)?;
        w.array(form, &self.partitions, version, EpochEndOffset::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetForLeaderTopicResult<'static> {
        OffsetForLeaderTopicResult {
            topic: Cow::Owned(self.topic.into_owned()),
            partitions: self.partitions.into_iter().map(EpochEndOffset::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`OffsetForLeaderEpochResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct EpochEndOffset<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 2 to 4.
    pub error_code: ErrorCode,
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 2 to 4.
    pub partition: i32,
    /// Newest epoch in the log that is not above the requested one; that one if it is below all, and -1 if it is above all.
    ///
    /// Versions 2 to 4. Default: `-1`.
    pub leader_epoch: i32,
    /// The offset after the last record of the epoch, or -1 if unknown.
    ///
    /// Versions 2 to 4. Default: `-1`.
    pub end_offset: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for EpochEndOffset<'_> {
    fn default() -> Self {
        Self {
            error_code: ErrorCode::NONE,
            partition: 0,
            leader_epoch: -1,
            end_offset: -1,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> EpochEndOffset<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 4);
        Ok(Self {
            error_code: ErrorCode(r.i16()?),
            partition: r.i32()?,
            leader_epoch: r.i32()?,
            end_offset: r.i64()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 4);
        w.i16(self.error_code.0);
        w.i32(self.partition);
        w.i32(self.leader_epoch);
        w.i64(self.end_offset);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> EpochEndOffset<'static> {
        EpochEndOffset {
            error_code: self.error_code,
            partition: self.partition,
            leader_epoch: self.leader_epoch,
            end_offset: self.end_offset,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `TxnOffsetCommit`: the result for each partition.
#[derive(Clone, Debug, PartialEq)]
pub struct TxnOffsetCommitResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 0 to 6.
    pub throttle_time_ms: i32,
    /// The results, by topic.
    ///
    /// Versions 0 to 6.
    pub topics: Vec<TxnOffsetCommitResponseTopic<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TxnOffsetCommitResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TxnOffsetCommitResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(28);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 6;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 3;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=6) {
            return Err(cannot_decode_version(r, "TxnOffsetCommitResponse", version));
        }
        let form = Form::of(version >= 3);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            topics: r.array(form, version, TxnOffsetCommitResponseTopic::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=6) {
            return Err(cannot_encode_version("TxnOffsetCommitResponse", version));
        }
        let form = Form::of(version >= 3);
        w.i32(self.throttle_time_ms);
        w.array(form, &self.topics, version, TxnOffsetCommitResponseTopic::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TxnOffsetCommitResponse<'static> {
        TxnOffsetCommitResponse {
            throttle_time_ms: self.throttle_time_ms,
            topics: self.topics.into_iter().map(TxnOffsetCommitResponseTopic::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for TxnOffsetCommitResponse<'_> {
    const API_KEY: ApiKey = TxnOffsetCommitResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        TxnOffsetCommitResponse::encode(self, w, version)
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

/// A struct within [`TxnOffsetCommitResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TxnOffsetCommitResponseTopic<'a> {
    /// Name of the topic.
    ///
    /// Versions 0 to 5. Other versions leave it out.
    pub name: Cow<'a, str>,
    /// Id of the topic.
    ///
    /// Version 6. Other versions leave it out.
    pub topic_id: Uuid,
    /// The result for each partition.
    ///
    /// Versions 0 to 6.
    pub partitions: Vec<TxnOffsetCommitResponsePartition<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TxnOffsetCommitResponseTopic<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TxnOffsetCommitResponseTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 3);
        Ok(Self {
            name: if version <= 5 { r.string_as(form)? } else { Cow::Borrowed("") },
            topic_id: if version >= 6 { r.uuid()? } else { Uuid::ZERO },
            partitions: r.array(form, version, TxnOffsetCommitResponsePartition::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 3);
        if version <= 5 { w.string_as(form, &self.name)?; }
        if version >= 6 { w.uuid(self.topic_id); }
        w.array(form, &self.partitions, version, TxnOffsetCommitResponsePartition::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TxnOffsetCommitResponseTopic<'static> {
        TxnOffsetCommitResponseTopic {
            name: Cow::Owned(self.name.into_owned()),
            topic_id: self.topic_id,
            partitions: self.partitions.into_iter().map(TxnOffsetCommitResponsePartition::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`TxnOffsetCommitResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TxnOffsetCommitResponsePartition<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 0 to 6.
    pub partition_index: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 6.
    pub error_code: ErrorCode,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TxnOffsetCommitResponsePartition<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            error_code: ErrorCode::NONE,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TxnOffsetCommitResponsePartition<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 3);
        Ok(Self {
            partition_index: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 3);
        w.i32(self.partition_index);
        w.i16(self.error_code.0);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TxnOffsetCommitResponsePartition<'static> {
        TxnOffsetCommitResponsePartition {
            partition_index: self.partition_index,
            error_code: self.error_code,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

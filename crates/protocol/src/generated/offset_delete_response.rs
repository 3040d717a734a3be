// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `OffsetDelete`: the result for each partition.
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetDeleteResponse<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Version 0.
    pub error_code: ErrorCode,
    /// How long the client is throttled because of a quota.
    ///
    /// Version 0.
    pub throttle_time_ms: i32,
    /// The results, by topic.
    ///
    /// Version 0.
    pub topics: Vec<OffsetDeleteResponseTopic<'a>>,
}

impl Default for OffsetDeleteResponse<'_> {
    fn default() -> Self {
        Self {
            error_code: ErrorCode::NONE,
            throttle_time_ms: 0,
            topics: Vec::new(),
        }
    }
}

impl<'a> OffsetDeleteResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(47);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 32767;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_decode_version(r, "OffsetDeleteResponse", version));
        }
        let form = Form::of(version >= 32767);
        Ok(Self {
            error_code: ErrorCode(r.i16()?),
            throttle_time_ms: r.i32()?,
            topics: r.array(form, version, OffsetDeleteResponseTopic::decode)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("OffsetDeleteResponse", version));
        }
        let form = Form::of(version >= 32767);
        w.i16(self.error_code.0);
        w.i32(self.throttle_time_ms);
        w.array(form, &self.topics, version, OffsetDeleteResponseTopic::encode)?;
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetDeleteResponse<'static> {
        OffsetDeleteResponse {
            error_code: self.error_code,
            throttle_time_ms: self.throttle_time_ms,
            topics: self.topics.into_iter().map(OffsetDeleteResponseTopic::into_owned).collect(),
        }
    }
}

impl Response for OffsetDeleteResponse<'_> {
    const API_KEY: ApiKey = OffsetDeleteResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        OffsetDeleteResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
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

/// A struct within [`OffsetDeleteResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetDeleteResponseTopic<'a> {
    /// Name of the topic.
    ///
    /// Version 0.
    pub name: Cow<'a, str>,
    /// The result for each partition.
    ///
    /// Version 0.
    pub partitions: Vec<OffsetDeleteResponsePartition>,
}

impl Default for OffsetDeleteResponseTopic<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            partitions: Vec::new(),
        }
    }
}

impl<'a> OffsetDeleteResponseTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            name: r.string_as(form)?,
            partitions: r.array(form, version, OffsetDeleteResponsePartition::decode)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.string_as(form, &self.name)?;
        w.array(form, &self.partitions, version, OffsetDeleteResponsePartition::encode)?;
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetDeleteResponseTopic<'static> {
        OffsetDeleteResponseTopic {
            name: Cow::Owned(self.name.into_owned()),
            partitions: self.partitions,
        }
    }
}

/// A struct within [`OffsetDeleteResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetDeleteResponsePartition {
    /// Index of the partition in its topic, from 0.
    ///
    /// Version 0.
    pub partition_index: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Version 0.
    pub error_code: ErrorCode,
}

impl Default for OffsetDeleteResponsePartition {
    fn default() -> Self {
        Self {
            partition_index: 0,
            error_code: ErrorCode::NONE,
        }
    }
}

impl OffsetDeleteResponsePartition {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'_>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            partition_index: r.i32()?,
            error_code: ErrorCode(r.i16()?),
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.i32(self.partition_index);
        w.i16(self.error_code.0);
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetDeleteResponsePartition {
        OffsetDeleteResponsePartition {
            partition_index: self.partition_index,
            error_code: self.error_code,
        }
    }
}

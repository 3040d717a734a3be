// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `DescribeLogDirs`: size and lag of each replica by directory.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeLogDirsResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 1 to 5.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 3 to 5. Other versions leave it out.
    pub error_code: ErrorCode,
    /// The result for each log directory.
    ///
    /// Versions 1 to 5.
    pub results: Vec<DescribeLogDirsResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeLogDirsResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            results: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeLogDirsResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(35);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 5;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 2;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 1..=5) {
            return Err(cannot_decode_version(r, "DescribeLogDirsResponse", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: if version >= 3 { ErrorCode(r.i16()?) } else { ErrorCode::NONE },
            results: r.array(form, version, DescribeLogDirsResult::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=5) {
            return Err(cannot_encode_version("DescribeLogDirsResponse", version));
        }
        let form = Form::of(version >= 2);
        w.i32(self.throttle_time_ms);
        if version >= 3 { w.i16(self.error_code.0); }
        w.array(form, &self.results, version, DescribeLogDirsResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeLogDirsResponse<'static> {
        DescribeLogDirsResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            results: self.results.into_iter().map(DescribeLogDirsResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for DescribeLogDirsResponse<'_> {
    const API_KEY: ApiKey = DescribeLogDirsResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DescribeLogDirsResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, version: i16, visit: &mut impl FnMut(ErrorCode)) {
        if (3..=5).contains(&version) {
            visit(self.error_code);
        }
        for part in &self.results {
            visit(part.error_code);
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.results, |it| topic_names::list(&mut it.topics, |it| topic_names::name(&mut it.name, &mut keep)));
    }
}

/// A struct within [`DescribeLogDirsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeLogDirsResult<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 1 to 5.
    pub error_code: ErrorCode,
    /// Absolute path of the log directory.
    ///
    /// Versions 1 to 5.
    pub log_dir: Cow<'a, str>,
    /// The replicas in the directory, by topic.
    ///
    /// Versions 1 to 5.
    pub topics: Vec<DescribeLogDirsTopic<'a>>,
    /// Size of the volume that the directory is on, or -1 if unknown.
    ///
    /// Versions 4 to 5. Other versions leave it out. Default: `-1`.
    pub total_bytes: i64,
    /// Free space of the volume that the directory is on, or -1 if unknown.
    ///
    /// Versions 4 to 5. Other versions leave it out. Default: `-1`.
    pub usable_bytes: i64,
    /// Whether the directory takes no new replicas.
    ///
    /// Version 5. Other versions leave it out.
    pub is_cordoned: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeLogDirsResult<'_> {
    fn default() -> Self {
        Self {
            error_code: ErrorCode::NONE,
            log_dir: Cow::Borrowed(""),
            topics: Vec::new(),
            total_bytes: -1,
            usable_bytes: -1,
            is_cordoned: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeLogDirsResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 2);
        Ok(Self {
            error_code: ErrorCode(r.i16()?),
            log_dir: r.string_as(form)?,
            topics: r.array(form, version, DescribeLogDirsTopic::decode)?,
            total_bytes: if version >= 4 { r.i64()? } else { -1 },
            usable_bytes: if version >= 4 { r.i64()? } else { -1 },
            is_cordoned: if version >= 5 { r.bool()? } else { false },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 2);
        w.i16(self.error_code.0);
        w.string_as(form, &self.log_dir)?;
        w.array(form, &self.topics, version, DescribeLogDirsTopic::encode)?;
        if version >= 4 { w.i64(self.total_bytes); }
        if version >= 4 { w.i64(self.usable_bytes); }
        if version >= 5 { w.bool(self.is_cordoned); }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeLogDirsResult<'static> {
        DescribeLogDirsResult {
            error_code: self.error_code,
            log_dir: Cow::Owned(self.log_dir.into_owned()),
            topics: self.topics.into_iter().map(DescribeLogDirsTopic::into_owned).collect(),
            total_bytes: self.total_bytes,
            usable_bytes: self.usable_bytes,
            is_cordoned: self.is_cordoned,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`DescribeLogDirsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeLogDirsTopic<'a> {
    /// Name of the topic.
    ///
    /// Versions 1 to 5.
    pub name: Cow<'a, str>,
    /// The topic's replicas in the directory.
    ///
    /// Versions 1 to 5.
    pub partitions: Vec<DescribeLogDirsPartition<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeLogDirsTopic<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeLogDirsTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 2);
        Ok(Self {
            name: r.string_as(form)?,
            partitions: r.array(form, version, DescribeLogDirsPartition::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 2);
        w.string_as(form, &self.name)?;
        w.array(form, &self.partitions, version, DescribeLogDirsPartition::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeLogDirsTopic<'static> {
        DescribeLogDirsTopic {
            name: Cow::Owned(self.name.into_owned()),
            partitions: self.partitions.into_iter().map(DescribeLogDirsPartition::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`DescribeLogDirsResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeLogDirsPartition<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 1 to 5.
    pub partition_index: i32,
    /// Size of the replica's segments, in bytes.
    ///
    /// Versions 1 to 5.
    pub partition_size: i64,
    /// Number of offsets that the replica is behind: behind the replica that it will replace if it is being moved, else behind the high watermark.
    ///
    /// Versions 1 to 5.
    pub offset_lag: i64,
    /// Whether the replica is being moved to this directory from another one.
    ///
    /// Versions 1 to 5.
    pub is_future_key: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeLogDirsPartition<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            partition_size: 0,
            offset_lag: 0,
            is_future_key: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeLogDirsPartition<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 2);
        Ok(Self {
            partition_index: r.i32()?,
            partition_size: r.i64()?,
            offset_lag: r.i64()?,
            is_future_key: r.bool()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 2);
        w.i32(self.partition_index);
        w.i64(self.partition_size);
        w.i64(self.offset_lag);
        w.bool(self.is_future_key);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeLogDirsPartition<'static> {
        DescribeLogDirsPartition {
            partition_index: self.partition_index,
            partition_size: self.partition_size,
            offset_lag: self.offset_lag,
            is_future_key: self.is_future_key,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

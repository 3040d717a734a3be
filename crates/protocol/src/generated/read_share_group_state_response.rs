// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `ReadShareGroupState`: epochs, start offset and batches by partition.
#[derive(Clone, Debug, PartialEq)]
pub struct ReadShareGroupStateResponse<'a> {
    /// The results, by topic.
    ///
    /// Version 0.
    pub results: Vec<ReadStateResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ReadShareGroupStateResponse<'_> {
    fn default() -> Self {
        Self {
            results: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ReadShareGroupStateResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(84);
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
            return Err(cannot_decode_version(r, "ReadShareGroupStateResponse", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            results: r.array(form, version, ReadStateResult::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("ReadShareGroupStateResponse", version));
        }
        let form = Form::of(version >= 0);
        w.array(form, &self.results, version, ReadStateResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ReadShareGroupStateResponse<'static> {
        ReadShareGroupStateResponse {
            results: self.results.into_iter().map(ReadStateResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for ReadShareGroupStateResponse<'_> {
    const API_KEY: ApiKey = ReadShareGroupStateResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ReadShareGroupStateResponse::encode(self, w, version)
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        for part in &self.results {
            for part in &part.partitions {
                visit(part.error_code);
            }
        }
    }
}

/// A struct within [`ReadShareGroupStateResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct ReadStateResult<'a> {
    /// Id of the topic.
    ///
    /// Version 0.
    pub topic_id: Uuid,
    /// The result for each partition.
    ///
    /// Version 0.
    pub partitions: Vec<PartitionResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ReadStateResult<'_> {
    fn default() -> Self {
        Self {
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ReadStateResult<'a> {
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
    pub fn into_owned(self) -> ReadStateResult<'static> {
        ReadStateResult {
            topic_id: self.topic_id,
            partitions: self.partitions.into_iter().map(PartitionResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ReadShareGroupStateResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionResult<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Version 0.
    pub partition: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Version 0.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Version 0, nullable. Default: `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Epoch of the share partition's state; the share coordinator refuses requests with an older one.
    ///
    /// Version 0.
    pub state_epoch: i32,
    /// First offset that the group has not finished with; -1 if it is not set yet.
    ///
    /// Version 0.
    pub start_offset: i64,
    /// The delivery state of ranges of offsets from the start offset on.
    ///
    /// Version 0.
    pub state_batches: Vec<StateBatch<'a>>,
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
            start_offset: 0,
            state_batches: Vec::new(),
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
            start_offset: r.i64()?,
            state_batches: r.array(form, version, StateBatch::decode)?,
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
        w.i64(self.start_offset);
        w.array(form, &self.state_batches, version, StateBatch::encode)?;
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
            start_offset: self.start_offset,
            state_batches: self.state_batches.into_iter().map(StateBatch::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ReadShareGroupStateResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct StateBatch<'a> {
    /// First offset of the range.
    ///
    /// Version 0.
    pub first_offset: i64,
    /// Last offset of the range, inclusive.
    ///
    /// Version 0.
    pub last_offset: i64,
    /// State of the records: 0 available, 2 acknowledged, 4 archived.
    ///
    /// Version 0.
    pub delivery_state: i8,
    /// How often the records have been delivered.
    ///
    /// Version 0.
    pub delivery_count: i16,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for StateBatch<'_> {
    fn default() -> Self {
        Self {
            first_offset: 0,
            last_offset: 0,
            delivery_state: 0,
            delivery_count: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> StateBatch<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            first_offset: r.i64()?,
            last_offset: r.i64()?,
            delivery_state: r.i8()?,
            delivery_count: r.i16()?,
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
        w.i64(self.first_offset);
        w.i64(self.last_offset);
        w.i8(self.delivery_state);
        w.i16(self.delivery_count);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> StateBatch<'static> {
        StateBatch {
            first_offset: self.first_offset,
            last_offset: self.last_offset,
            delivery_state: self.delivery_state,
            delivery_count: self.delivery_count,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

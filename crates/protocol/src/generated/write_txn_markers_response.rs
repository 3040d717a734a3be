// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `WriteTxnMarkers`: the result for each producer and partition.
#[derive(Clone, Debug, PartialEq)]
pub struct WriteTxnMarkersResponse<'a> {
    /// The result for each producer.
    ///
    /// Versions 1 to 2.
    pub markers: Vec<WritableTxnMarkerResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for WriteTxnMarkersResponse<'_> {
    fn default() -> Self {
        Self {
            markers: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> WriteTxnMarkersResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(27);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 2;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 1;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 1..=2) {
            return Err(cannot_decode_version(r, "WriteTxnMarkersResponse", version));
        }
        let form = Form::of(version >= 1);
        Ok(Self {
            markers: r.array(form, version, WritableTxnMarkerResult::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=2) {
            return Err(cannot_encode_version("WriteTxnMarkersResponse", version));
        }
        let form = Form::of(version >= 1);
        w.array(form, &self.markers, version, WritableTxnMarkerResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> WriteTxnMarkersResponse<'static> {
        WriteTxnMarkersResponse {
            markers: self.markers.into_iter().map(WritableTxnMarkerResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for WriteTxnMarkersResponse<'_> {
    const API_KEY: ApiKey = WriteTxnMarkersResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        WriteTxnMarkersResponse::encode(self, w, version)
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        for part in &self.markers {
            for part in &part.topics {
                for part in &part.partitions {
                    visit(part.error_code);
                }
            }
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.markers, |it| topic_names::list(&mut it.topics, |it| topic_names::name(&mut it.name, &mut keep)));
    }
}

/// A struct within [`WriteTxnMarkersResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct WritableTxnMarkerResult<'a> {
    /// Id of the producer, from `InitProducerId`.
    ///
    /// Versions 1 to 2.
    pub producer_id: i64,
    /// The results, by topic.
    ///
    /// Versions 1 to 2.
    pub topics: Vec<WritableTxnMarkerTopicResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for WritableTxnMarkerResult<'_> {
    fn default() -> Self {
        Self {
            producer_id: 0,
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> WritableTxnMarkerResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 1);
        Ok(Self {
            producer_id: r.i64()?,
            topics: r.array(form, version, WritableTxnMarkerTopicResult::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 1);
        w.i64(self.producer_id);
        w.array(form, &self.topics, version, WritableTxnMarkerTopicResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> WritableTxnMarkerResult<'static> {
        WritableTxnMarkerResult {
            producer_id: self.producer_id,
            topics: self.topics.into_iter().map(WritableTxnMarkerTopicResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`WriteTxnMarkersResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct WritableTxnMarkerTopicResult<'a> {
    /// Name of the topic.
    ///
    /// Versions 1 to 2.
    pub name: Cow<'a, str>,
    /// The result for each partition.
    ///
    /// Versions 1 to 2.
    pub partitions: Vec<WritableTxnMarkerPartitionResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for WritableTxnMarkerTopicResult<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> WritableTxnMarkerTopicResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 1);
        Ok(Self {
            name: r.string_as(form)?,
            partitions: r.array(form, version, WritableTxnMarkerPartitionResult::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 1);
        w.string_as(form, &self.name)?;
        w.array(form, &self.partitions, version, WritableTxnMarkerPartitionResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> WritableTxnMarkerTopicResult<'static> {
        WritableTxnMarkerTopicResult {
            name: Cow::Owned(self.name.into_owned()),
            partitions: self.partitions.into_iter().map(WritableTxnMarkerPartitionResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`WriteTxnMarkersResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct WritableTxnMarkerPartitionResult<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 1 to 2.
    pub partition_index: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 1 to 2.
    pub error_code: ErrorCode,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for WritableTxnMarkerPartitionResult<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            error_code: ErrorCode::NONE,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> WritableTxnMarkerPartitionResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 1);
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
        let form = Form::of(version >= 1);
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
    pub fn into_owned(self) -> WritableTxnMarkerPartitionResult<'static> {
        WritableTxnMarkerPartitionResult {
            partition_index: self.partition_index,
            error_code: self.error_code,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

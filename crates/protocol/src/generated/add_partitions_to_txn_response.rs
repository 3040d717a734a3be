// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `AddPartitionsToTxn`: the result for each transaction and partition.
#[derive(Clone, Debug, PartialEq)]
pub struct AddPartitionsToTxnResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 0 to 5.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 4 to 5. Other versions leave it out.
    pub error_code: ErrorCode,
    /// The results, by transaction.
    ///
    /// Versions 4 to 5. Other versions refuse any value but the default.
    pub results_by_transaction: Vec<AddPartitionsToTxnResult<'a>>,
    /// The results, by topic.
    ///
    /// Versions 0 to 3. Other versions refuse any value but the default.
    pub results_by_topic_v3_and_below: Vec<AddPartitionsToTxnTopicResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AddPartitionsToTxnResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            results_by_transaction: Vec::new(),
            results_by_topic_v3_and_below: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AddPartitionsToTxnResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(24);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 5;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 3;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_decode_version(r, "AddPartitionsToTxnResponse", version));
        }
        let form = Form::of(version >= 3);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: if version >= 4 { ErrorCode(r.i16()?) } else { ErrorCode::NONE },
            results_by_transaction: if version >= 4 { r.array(form, version, AddPartitionsToTxnResult::decode)? } else { Vec::new() },
            results_by_topic_v3_and_below: if version <= 3 { r.array(form, version, AddPartitionsToTxnTopicResult::decode)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_encode_version("AddPartitionsToTxnResponse", version));
        }
        let form = Form::of(version >= 3);
        w.i32(self.throttle_time_ms);
        if version >= 4 { w.i16(self.error_code.0); }
        if version >= 4 { w.array(form, &self.results_by_transaction, version, AddPartitionsToTxnResult::encode)?; } else if !self.results_by_transaction.is_empty() {
            return Err(not_in_version("resultsByTransaction", version));
        }
        if version <= 3 { w.array(form, &self.results_by_topic_v3_and_below, version, AddPartitionsToTxnTopicResult::encode)?; } else if !self.results_by_topic_v3_and_below.is_empty() {
            return Err(not_in_version("resultsByTopicV3AndBelow", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AddPartitionsToTxnResponse<'static> {
        AddPartitionsToTxnResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            results_by_transaction: self.results_by_transaction.into_iter().map(AddPartitionsToTxnResult::into_owned).collect(),
            results_by_topic_v3_and_below: self.results_by_topic_v3_and_below.into_iter().map(AddPartitionsToTxnTopicResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for AddPartitionsToTxnResponse<'_> {
    const API_KEY: ApiKey = AddPartitionsToTxnResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        AddPartitionsToTxnResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, version: i16, visit: &mut impl FnMut(ErrorCode)) {
        if (4..=5).contains(&version) {
            visit(self.error_code);
        }
        if (4..=5).contains(&version) {
            for part in &self.results_by_transaction {
                for part in &part.topic_results {
                    for part in &part.results_by_partition {
                        visit(ErrorCode(part.partition_error_code));
                    }
                }
            }
        }
        if (0..=3).contains(&version) {
            for part in &self.results_by_topic_v3_and_below {
                for part in &part.results_by_partition {
                    visit(ErrorCode(part.partition_error_code));
                }
            }
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.results_by_transaction, |it| topic_names::list(&mut it.topic_results, |it| topic_names::name(&mut it.name, &mut keep)));
        topic_names::list(&mut self.results_by_topic_v3_and_below, |it| topic_names::name(&mut it.name, &mut keep));
    }
}

/// A struct within [`AddPartitionsToTxnResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct AddPartitionsToTxnResult<'a> {
    /// `transactional.id` of the producer.
    ///
    /// Versions 4 to 5.
    pub transactional_id: Cow<'a, str>,
    /// The results, by topic.
    ///
    /// Versions 4 to 5.
    pub topic_results: Vec<AddPartitionsToTxnTopicResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AddPartitionsToTxnResult<'_> {
    fn default() -> Self {
        Self {
            transactional_id: Cow::Borrowed(""),
            topic_results: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AddPartitionsToTxnResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 3);
        Ok(Self {
            transactional_id: if version >= 4 { r.string_as(form)? } else { Cow::Borrowed("") },
            topic_results: if version >= 4 { r.array(form, version, AddPartitionsToTxnTopicResult::decode)? } else { Vec::new() },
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
        if version >= 4 { w.string_as(form, &self.transactional_id)?; } else if !self.transactional_id.is_empty() {
            return Err(not_in_version("transactionalId", version));
        }
        if version >= 4 { w.array(form, &self.topic_results, version, AddPartitionsToTxnTopicResult::encode)?; } else if !self.topic_results.is_empty() {
            return Err(not_in_version("topicResults", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AddPartitionsToTxnResult<'static> {
        AddPartitionsToTxnResult {
            transactional_id: Cow::Owned(self.transactional_id.into_owned()),
            topic_results: self.topic_results.into_iter().map(AddPartitionsToTxnTopicResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`AddPartitionsToTxnResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct AddPartitionsToTxnTopicResult<'a> {
    /// Name of the topic.
    ///
    /// Versions 0 to 5.
    pub name: Cow<'a, str>,
    /// The result for each partition.
    ///
    /// Versions 0 to 5.
    pub results_by_partition: Vec<AddPartitionsToTxnPartitionResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AddPartitionsToTxnTopicResult<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            results_by_partition: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AddPartitionsToTxnTopicResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 3);
        Ok(Self {
            name: r.string_as(form)?,
            results_by_partition: r.array(form, version, AddPartitionsToTxnPartitionResult::decode)?,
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
        w.string_as(form, &self.name)?;
        w.array(form, &self.results_by_partition, version, AddPartitionsToTxnPartitionResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AddPartitionsToTxnTopicResult<'static> {
        AddPartitionsToTxnTopicResult {
            name: Cow::Owned(self.name.into_owned()),
            results_by_partition: self.results_by_partition.into_iter().map(AddPartitionsToTxnPartitionResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`AddPartitionsToTxnResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct AddPartitionsToTxnPartitionResult<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 0 to 5.
    pub partition_index: i32,
    /// Error code of the partition; 0 for success.
    ///
    /// Versions 0 to 5.
    pub partition_error_code: i16,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AddPartitionsToTxnPartitionResult<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            partition_error_code: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AddPartitionsToTxnPartitionResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 3);
        Ok(Self {
            partition_index: r.i32()?,
            partition_error_code: r.i16()?,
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
        w.i16(self.partition_error_code);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AddPartitionsToTxnPartitionResult<'static> {
        AddPartitionsToTxnPartitionResult {
            partition_index: self.partition_index,
            partition_error_code: self.partition_error_code,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

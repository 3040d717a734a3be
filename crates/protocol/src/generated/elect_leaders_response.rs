// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `ElectLeaders`: the result for each partition.
#[derive(Clone, Debug, PartialEq)]
pub struct ElectLeadersResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 0 to 2.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 1 to 2. Other versions refuse any value but the default.
    pub error_code: ErrorCode,
    /// The results, by topic.
    ///
    /// Versions 0 to 2.
    pub replica_election_results: Vec<ReplicaElectionResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ElectLeadersResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            replica_election_results: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ElectLeadersResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(43);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 2;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 2;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_decode_version(r, "ElectLeadersResponse", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: if version >= 1 { ErrorCode(r.i16()?) } else { ErrorCode::NONE },
            replica_election_results: r.array(form, version, ReplicaElectionResult::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_encode_version("ElectLeadersResponse", version));
        }
        let form = Form::of(version >= 2);
        w.i32(self.throttle_time_ms);
        if version >= 1 { w.i16(self.error_code.0); } else if self.error_code != ErrorCode::NONE {
            return Err(not_in_version("errorCode", version));
        }
        w.array(form, &self.replica_election_results, version, ReplicaElectionResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ElectLeadersResponse<'static> {
        ElectLeadersResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            replica_election_results: self.replica_election_results.into_iter().map(ReplicaElectionResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for ElectLeadersResponse<'_> {
    const API_KEY: ApiKey = ElectLeadersResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        ElectLeadersResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, version: i16, visit: &mut impl FnMut(ErrorCode)) {
        if (1..=2).contains(&version) {
            visit(self.error_code);
        }
        for part in &self.replica_election_results {
            for part in &part.partition_result {
                visit(part.error_code);
            }
        }
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.replica_election_results, |it| topic_names::name(&mut it.topic, &mut keep));
    }
}

/// A struct within [`ElectLeadersResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct ReplicaElectionResult<'a> {
    /// Name of the topic.
    ///
    /// Versions 0 to 2.
    pub topic: Cow<'a, str>,
    /// The result for each partition.
    ///
    /// Versions 0 to 2.
    pub partition_result: Vec<PartitionResult<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ReplicaElectionResult<'_> {
    fn default() -> Self {
        Self {
            topic: Cow::Borrowed(""),
            partition_result: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ReplicaElectionResult<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 2);
        Ok(Self {
            topic: r.string_as(form)?,
            partition_result: r.array(form, version, PartitionResult::decode)?,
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
        w.string_as(form, &self.topic)?;
        w.array(form, &self.partition_result, version, PartitionResult::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ReplicaElectionResult<'static> {
        ReplicaElectionResult {
            topic: Cow::Owned(self.topic.into_owned()),
            partition_result: self.partition_result.into_iter().map(PartitionResult::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ElectLeadersResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionResult<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 0 to 2.
    pub partition_id: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 2.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Versions 0 to 2, nullable. Default: empty, not `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for PartitionResult<'_> {
    fn default() -> Self {
        Self {
            partition_id: 0,
            error_code: ErrorCode::NONE,
            error_message: Some(Cow::Borrowed("")),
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
        let form = Form::of(version >= 2);
        Ok(Self {
            partition_id: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            error_message: r.nullable_string_as(form)?,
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
        w.i32(self.partition_id);
        w.i16(self.error_code.0);
        match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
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
            partition_id: self.partition_id,
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

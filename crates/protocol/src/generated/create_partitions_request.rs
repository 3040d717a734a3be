// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Adds partitions to topics.
#[derive(Clone, Debug, PartialEq)]
pub struct CreatePartitionsRequest<'a> {
    /// The topics that get more partitions.
    ///
    /// Versions 0 to 3.
    pub topics: Vec<CreatePartitionsTopic<'a>>,
    /// How long the broker may wait before it responds.
    ///
    /// Versions 0 to 3.
    pub timeout_ms: i32,
    /// Whether the request is only checked and changes nothing.
    ///
    /// Versions 0 to 3.
    pub validate_only: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CreatePartitionsRequest<'_> {
    fn default() -> Self {
        Self {
            topics: Vec::new(),
            timeout_ms: 0,
            validate_only: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CreatePartitionsRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(37);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 3;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 2;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=3) {
            return Err(cannot_decode_version(r, "CreatePartitionsRequest", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            topics: r.array(form, version, CreatePartitionsTopic::decode)?,
            timeout_ms: r.i32()?,
            validate_only: r.bool()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=3) {
            return Err(cannot_encode_version("CreatePartitionsRequest", version));
        }
        let form = Form::of(version >= 2);
        w.array(form, &self.topics, version, CreatePartitionsTopic::encode)?;
        w.i32(self.timeout_ms);
        w.bool(self.validate_only);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> CreatePartitionsRequest<'static> {
        CreatePartitionsRequest {
            topics: self.topics.into_iter().map(CreatePartitionsTopic::into_owned).collect(),
            timeout_ms: self.timeout_ms,
            validate_only: self.validate_only,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for CreatePartitionsRequest<'_> {
    const API_KEY: ApiKey = CreatePartitionsRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        CreatePartitionsRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.name, &mut keep));
    }
}

/// A struct within [`CreatePartitionsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct CreatePartitionsTopic<'a> {
    /// Name of the topic.
    ///
    /// Versions 0 to 3.
    pub name: Cow<'a, str>,
    /// Number of partitions that the topic is to have, including the existing ones.
    ///
    /// Versions 0 to 3.
    pub count: i32,
    /// The replicas of each new partition; null lets the controller choose.
    ///
    /// Versions 0 to 3, nullable. Default: empty, not `None`.
    pub assignments: Option<Vec<CreatePartitionsAssignment<'a>>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CreatePartitionsTopic<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            count: 0,
            assignments: Some(Vec::new()),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CreatePartitionsTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 2);
        Ok(Self {
            name: r.string_as(form)?,
            count: r.i32()?,
            assignments: r.nullable_array(form, version, CreatePartitionsAssignment::decode)?,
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
        w.i32(self.count);
        match &self.assignments { Some(value) => { w.array(form, value, version, CreatePartitionsAssignment::encode)?; } None => { w.null_array_as(form); } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> CreatePartitionsTopic<'static> {
        CreatePartitionsTopic {
            name: Cow::Owned(self.name.into_owned()),
            count: self.count,
            assignments: self.assignments.map(|value| value.into_iter().map(CreatePartitionsAssignment::into_owned).collect()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`CreatePartitionsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct CreatePartitionsAssignment<'a> {
    /// Node ids of the partition's replicas, the preferred leader first.
    ///
    /// Versions 0 to 3.
    pub broker_ids: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CreatePartitionsAssignment<'_> {
    fn default() -> Self {
        Self {
            broker_ids: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CreatePartitionsAssignment<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 2);
        Ok(Self {
            broker_ids: r.array_of(form, Reader::i32)?,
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
        w.array_of(form, &self.broker_ids, Writer::i32)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> CreatePartitionsAssignment<'static> {
        CreatePartitionsAssignment {
            broker_ids: self.broker_ids,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

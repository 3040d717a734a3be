// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Creates topics, or only checks whether they could be.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateTopicsRequest<'a> {
    /// One entry for each new topic.
    ///
    /// Versions 2 to 7.
    pub topics: Vec<CreatableTopic<'a>>,
    /// How long the broker may wait before it responds.
    ///
    /// Versions 2 to 7. Default: `60000`.
    pub timeout_ms: i32,
    /// Whether the request is only checked and changes nothing.
    ///
    /// Versions 2 to 7.
    pub validate_only: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CreateTopicsRequest<'_> {
    fn default() -> Self {
        Self {
            topics: Vec::new(),
            timeout_ms: 60000,
            validate_only: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CreateTopicsRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(19);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 2;
    /// The newest version.
    pub const MAX_VERSION: i16 = 7;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 5;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 2..=7) {
            return Err(cannot_decode_version(r, "CreateTopicsRequest", version));
        }
        let form = Form::of(version >= 5);
        Ok(Self {
            topics: r.array(form, version, CreatableTopic::decode)?,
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
        if !matches!(version, 2..=7) {
            return Err(cannot_encode_version("CreateTopicsRequest", version));
        }
        let form = Form::of(version >= 5);
        w.array(form, &self.topics, version, CreatableTopic::encode)?;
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
    pub fn into_owned(self) -> CreateTopicsRequest<'static> {
        CreateTopicsRequest {
            topics: self.topics.into_iter().map(CreatableTopic::into_owned).collect(),
            timeout_ms: self.timeout_ms,
            validate_only: self.validate_only,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for CreateTopicsRequest<'_> {
    const API_KEY: ApiKey = CreateTopicsRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        CreateTopicsRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.name, &mut keep));
    }
}

/// A struct within [`CreateTopicsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct CreatableTopic<'a> {
    /// Name of the topic.
    ///
    /// Versions 2 to 7.
    pub name: Cow<'a, str>,
    /// Number of partitions; -1 for the broker's default.
    ///
    /// Versions 2 to 7.
    pub num_partitions: i32,
    /// Replicas of each partition; -1 for the broker's default.
    ///
    /// Versions 2 to 7.
    pub replication_factor: i16,
    /// The replicas of each partition; empty lets the controller choose. If it has entries, `num_partitions` and `replication_factor` must be -1.
    ///
    /// Versions 2 to 7.
    pub assignments: Vec<CreatableReplicaAssignment<'a>>,
    /// Settings in which the topic differs from the defaults.
    ///
    /// Versions 2 to 7.
    pub configs: Vec<CreatableTopicConfig<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CreatableTopic<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            num_partitions: 0,
            replication_factor: 0,
            assignments: Vec::new(),
            configs: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CreatableTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 5);
        Ok(Self {
            name: r.string_as(form)?,
            num_partitions: r.i32()?,
            replication_factor: r.i16()?,
            assignments: r.array(form, version, CreatableReplicaAssignment::decode)?,
            configs: r.array(form, version, CreatableTopicConfig::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 5);
        w.string_as(form, &self.name)?;
        w.i32(self.num_partitions);
        w.i16(self.replication_factor);
        w.array(form, &self.assignments, version, CreatableReplicaAssignment::encode)?;
        w.array(form, &self.configs, version, CreatableTopicConfig::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> CreatableTopic<'static> {
        CreatableTopic {
            name: Cow::Owned(self.name.into_owned()),
            num_partitions: self.num_partitions,
            replication_factor: self.replication_factor,
            assignments: self.assignments.into_iter().map(CreatableReplicaAssignment::into_owned).collect(),
            configs: self.configs.into_iter().map(CreatableTopicConfig::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`CreateTopicsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct CreatableReplicaAssignment<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Versions 2 to 7.
    pub partition_index: i32,
    /// Node ids of the partition's replicas, the preferred leader first.
    ///
    /// Versions 2 to 7.
    pub broker_ids: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CreatableReplicaAssignment<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            broker_ids: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CreatableReplicaAssignment<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 5);
        Ok(Self {
            partition_index: r.i32()?,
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
        let form = Form::of(version >= 5);
        w.i32(self.partition_index);
        w.array_of(form, &self.broker_ids, Writer::i32)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> CreatableReplicaAssignment<'static> {
        CreatableReplicaAssignment {
            partition_index: self.partition_index,
            broker_ids: self.broker_ids,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`CreateTopicsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct CreatableTopicConfig<'a> {
    /// Name of the setting.
    ///
    /// Versions 2 to 7.
    pub name: Cow<'a, str>,
    /// Value of the setting.
    ///
    /// Versions 2 to 7, nullable. Default: empty, not `None`.
    pub value: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CreatableTopicConfig<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            value: Some(Cow::Borrowed("")),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CreatableTopicConfig<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 5);
        Ok(Self {
            name: r.string_as(form)?,
            value: r.nullable_string_as(form)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 5);
        w.string_as(form, &self.name)?;
        match &self.value { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> CreatableTopicConfig<'static> {
        CreatableTopicConfig {
            name: Cow::Owned(self.name.into_owned()),
            value: self.value.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// A broker's report of the log directories its replicas are in.
#[derive(Clone, Debug, PartialEq)]
pub struct AssignReplicasToDirsRequest<'a> {
    /// Node id of the broker that sends the request.
    ///
    /// Version 0.
    pub broker_id: i32,
    /// Epoch of the broker's registration; the controller refuses requests from earlier registrations.
    ///
    /// Version 0. Default: `-1`.
    pub broker_epoch: i64,
    /// The log directories, each with the replicas that it now holds.
    ///
    /// Version 0.
    pub directories: Vec<DirectoryData<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AssignReplicasToDirsRequest<'_> {
    fn default() -> Self {
        Self {
            broker_id: 0,
            broker_epoch: -1,
            directories: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AssignReplicasToDirsRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(73);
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
            return Err(cannot_decode_version(r, "AssignReplicasToDirsRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            broker_id: r.i32()?,
            broker_epoch: r.i64()?,
            directories: r.array(form, version, DirectoryData::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("AssignReplicasToDirsRequest", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.broker_id);
        w.i64(self.broker_epoch);
        w.array(form, &self.directories, version, DirectoryData::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AssignReplicasToDirsRequest<'static> {
        AssignReplicasToDirsRequest {
            broker_id: self.broker_id,
            broker_epoch: self.broker_epoch,
            directories: self.directories.into_iter().map(DirectoryData::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for AssignReplicasToDirsRequest<'_> {
    const API_KEY: ApiKey = AssignReplicasToDirsRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        AssignReplicasToDirsRequest::encode(self, w, version)
    }
}

/// A struct within [`AssignReplicasToDirsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct DirectoryData<'a> {
    /// Id of the log directory.
    ///
    /// Version 0.
    pub id: Uuid,
    /// The replicas in the directory, by topic.
    ///
    /// Version 0.
    pub topics: Vec<TopicData<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DirectoryData<'_> {
    fn default() -> Self {
        Self {
            id: Uuid::ZERO,
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DirectoryData<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            id: r.uuid()?,
            topics: r.array(form, version, TopicData::decode)?,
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
        w.uuid(self.id);
        w.array(form, &self.topics, version, TopicData::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DirectoryData<'static> {
        DirectoryData {
            id: self.id,
            topics: self.topics.into_iter().map(TopicData::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`AssignReplicasToDirsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicData<'a> {
    /// Id of the topic.
    ///
    /// Version 0.
    pub topic_id: Uuid,
    /// The partitions of the topic that the request is about.
    ///
    /// Version 0.
    pub partitions: Vec<PartitionData<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicData<'_> {
    fn default() -> Self {
        Self {
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopicData<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            topic_id: r.uuid()?,
            partitions: r.array(form, version, PartitionData::decode)?,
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
        w.array(form, &self.partitions, version, PartitionData::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicData<'static> {
        TopicData {
            topic_id: self.topic_id,
            partitions: self.partitions.into_iter().map(PartitionData::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`AssignReplicasToDirsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionData<'a> {
    /// Index of the partition in its topic, from 0.
    ///
    /// Version 0.
    pub partition_index: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for PartitionData<'_> {
    fn default() -> Self {
        Self {
            partition_index: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> PartitionData<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            partition_index: r.i32()?,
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
        w.i32(self.partition_index);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> PartitionData<'static> {
        PartitionData {
            partition_index: self.partition_index,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// How far the deletion of a partition from remote storage has come.
#[derive(Clone, Debug, PartialEq)]
pub struct RemotePartitionDeleteMetadataRecord<'a> {
    /// The partition, with the name and id of its topic.
    ///
    /// Version 0.
    pub topic_id_partition: TopicIdPartitionEntry<'a>,
    /// Node id of the broker that wrote this record.
    ///
    /// Version 0.
    pub broker_id: i32,
    /// When this change happened, in ms since 1970.
    ///
    /// Version 0.
    pub event_timestamp_ms: i64,
    /// State of the deletion: 0 marked, 1 started, 2 finished.
    ///
    /// Version 0.
    pub remote_partition_delete_state: i8,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for RemotePartitionDeleteMetadataRecord<'_> {
    fn default() -> Self {
        Self {
            topic_id_partition: TopicIdPartitionEntry::default(),
            broker_id: 0,
            event_timestamp_ms: 0,
            remote_partition_delete_state: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> RemotePartitionDeleteMetadataRecord<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 2;
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            topic_id_partition: TopicIdPartitionEntry::decode(r, version)?,
            broker_id: r.i32()?,
            event_timestamp_ms: r.i64()?,
            remote_partition_delete_state: r.i8()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        self.topic_id_partition.encode(w, version)?;
        w.i32(self.broker_id);
        w.i64(self.event_timestamp_ms);
        w.i8(self.remote_partition_delete_state);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> RemotePartitionDeleteMetadataRecord<'static> {
        RemotePartitionDeleteMetadataRecord {
            topic_id_partition: self.topic_id_partition.into_owned(),
            broker_id: self.broker_id,
            event_timestamp_ms: self.event_timestamp_ms,
            remote_partition_delete_state: self.remote_partition_delete_state,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`RemotePartitionDeleteMetadataRecord`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicIdPartitionEntry<'a> {
    /// Name of the topic.
    ///
    /// Version 0.
    pub name: Cow<'a, str>,
    /// Id of the topic.
    ///
    /// Version 0.
    pub id: Uuid,
    /// Index of the partition in its topic, from 0.
    ///
    /// Version 0.
    pub partition: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicIdPartitionEntry<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            id: Uuid::ZERO,
            partition: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopicIdPartitionEntry<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            name: r.string_as(form)?,
            id: r.uuid()?,
            partition: r.i32()?,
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
        w.string_as(form, &self.name)?;
        w.uuid(self.id);
        w.i32(self.partition);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicIdPartitionEntry<'static> {
        TopicIdPartitionEntry {
            name: Cow::Owned(self.name.into_owned()),
            id: self.id,
            partition: self.partition,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

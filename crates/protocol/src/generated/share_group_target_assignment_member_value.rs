// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Value of a coordinator's record: the partitions a share group's member is to have.
#[derive(Clone, Debug, PartialEq)]
pub struct ShareGroupTargetAssignmentMemberValue<'a> {
    /// The assigned partitions, by topic.
    ///
    /// Version 0.
    pub topic_partitions: Vec<TopicPartition<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ShareGroupTargetAssignmentMemberValue<'_> {
    fn default() -> Self {
        Self {
            topic_partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ShareGroupTargetAssignmentMemberValue<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 13;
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
            topic_partitions: r.array(form, version, TopicPartition::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.array(form, &self.topic_partitions, version, TopicPartition::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ShareGroupTargetAssignmentMemberValue<'static> {
        ShareGroupTargetAssignmentMemberValue {
            topic_partitions: self.topic_partitions.into_iter().map(TopicPartition::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ShareGroupTargetAssignmentMemberValue`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicPartition<'a> {
    /// Id of the topic.
    ///
    /// Version 0.
    pub topic_id: Uuid,
    /// Indexes of the partitions.
    ///
    /// Version 0.
    pub partitions: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicPartition<'_> {
    fn default() -> Self {
        Self {
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopicPartition<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            topic_id: r.uuid()?,
            partitions: r.array_of(form, Reader::i32)?,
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
        w.array_of(form, &self.partitions, Writer::i32)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicPartition<'static> {
        TopicPartition {
            topic_id: self.topic_id,
            partitions: self.partitions,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

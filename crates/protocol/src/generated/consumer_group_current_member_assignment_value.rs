// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Value of a coordinator's record: the partitions a consumer group's member has now.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerGroupCurrentMemberAssignmentValue<'a> {
    /// Epoch of the member; the coordinator refuses requests with an older one.
    ///
    /// Version 0.
    pub member_epoch: i32,
    /// The member's epoch before the current one, which is still accepted in case a response was lost.
    ///
    /// Version 0.
    pub previous_member_epoch: i32,
    /// Progress towards the target assignment: 0 stable, 1 has partitions to give up, 2 waits for partitions of other members.
    ///
    /// Version 0.
    pub state: i8,
    /// The partitions that the member may read.
    ///
    /// Version 0.
    pub assigned_partitions: Vec<TopicPartitions<'a>>,
    /// Partitions that the member has yet to give up.
    ///
    /// Version 0.
    pub partitions_pending_revocation: Vec<TopicPartitions<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ConsumerGroupCurrentMemberAssignmentValue<'_> {
    fn default() -> Self {
        Self {
            member_epoch: 0,
            previous_member_epoch: 0,
            state: 0,
            assigned_partitions: Vec::new(),
            partitions_pending_revocation: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ConsumerGroupCurrentMemberAssignmentValue<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 8;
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
            member_epoch: r.i32()?,
            previous_member_epoch: r.i32()?,
            state: r.i8()?,
            assigned_partitions: r.array(form, version, TopicPartitions::decode)?,
            partitions_pending_revocation: r.array(form, version, TopicPartitions::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.i32(self.member_epoch);
        w.i32(self.previous_member_epoch);
        w.i8(self.state);
        w.array(form, &self.assigned_partitions, version, TopicPartitions::encode)?;
        w.array(form, &self.partitions_pending_revocation, version, TopicPartitions::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ConsumerGroupCurrentMemberAssignmentValue<'static> {
        ConsumerGroupCurrentMemberAssignmentValue {
            member_epoch: self.member_epoch,
            previous_member_epoch: self.previous_member_epoch,
            state: self.state,
            assigned_partitions: self.assigned_partitions.into_iter().map(TopicPartitions::into_owned).collect(),
            partitions_pending_revocation: self.partitions_pending_revocation.into_iter().map(TopicPartitions::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ConsumerGroupCurrentMemberAssignmentValue`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicPartitions<'a> {
    /// Id of the topic.
    ///
    /// Version 0.
    pub topic_id: Uuid,
    /// Indexes of the partitions.
    ///
    /// Version 0.
    pub partitions: Vec<i32>,
    /// For each entry of `partitions`, the member epoch in which it was assigned; null or empty in records of older brokers.
    ///
    /// Version 0, nullable, tagged. Default: empty, not `None`.
    pub assignment_epochs: Option<Vec<i32>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicPartitions<'_> {
    fn default() -> Self {
        Self {
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            assignment_epochs: Some(Vec::new()),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopicPartitions<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        let mut value = Self {
            topic_id: r.uuid()?,
            partitions: r.array_of(form, Reader::i32)?,
            assignment_epochs: Some(Vec::new()),
            unknown_tags: UnknownTags::default(),
        };
        if has_tags(r, form) {
            let mut section = TagSection::begin(r)?;
            while let Some(tag) = section.next(r)? {
                match tag {
                    0 => value.assignment_epochs = r.nullable_array_of(form, Reader::i32)?,
                    tag => section.unknown(r, tag)?,
                }
            }
            value.unknown_tags = section.finish();
        }
        Ok(value)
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
            let has_0 = self.assignment_epochs.as_ref().is_none_or(|value| !value.is_empty());
            tag_count(w, self.unknown_tags.count() + usize::from(has_0))?;
            if has_0 {
                w.uvarint(0);
                let mark = w.begin_sized();
                match &self.assignment_epochs { Some(value) => { w.array_of(form, value, Writer::i32)?; } None => { w.null_array_as(form); } }
                w.end_sized(mark);
            }
            self.unknown_tags.encode_between(w, 1, u32::MAX);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicPartitions<'static> {
        TopicPartitions {
            topic_id: self.topic_id,
            partitions: self.partitions,
            assignment_epochs: self.assignment_epochs,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

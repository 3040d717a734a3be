// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// The assignment of a member of a classic consumer group.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerProtocolAssignment<'a> {
    /// The partitions that the member may read.
    ///
    /// Versions 0 to 3.
    pub assigned_partitions: Vec<TopicPartition<'a>>,
    /// Data of the assignor, which the coordinator passes on unread.
    ///
    /// Versions 0 to 3, nullable. Default: `None`.
    pub user_data: Option<Cow<'a, [u8]>>,
}

impl Default for ConsumerProtocolAssignment<'_> {
    fn default() -> Self {
        Self {
            assigned_partitions: Vec::new(),
            user_data: None,
        }
    }
}

impl<'a> ConsumerProtocolAssignment<'a> {
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 3;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 32767;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            assigned_partitions: r.array(form, version, TopicPartition::decode)?,
            user_data: r.nullable_bytes_as(form)?.map(Cow::Borrowed),
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.array(form, &self.assigned_partitions, version, TopicPartition::encode)?;
        match &self.user_data { Some(value) => { w.bytes_as(form, value)?; } None => { w.nullable_bytes_as(form, None)?; } }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ConsumerProtocolAssignment<'static> {
        ConsumerProtocolAssignment {
            assigned_partitions: self.assigned_partitions.into_iter().map(TopicPartition::into_owned).collect(),
            user_data: self.user_data.map(|value| Cow::Owned(value.into_owned())),
        }
    }
}

/// A struct within [`ConsumerProtocolAssignment`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicPartition<'a> {
    /// Name of the topic.
    ///
    /// Versions 0 to 3.
    pub topic: Cow<'a, str>,
    /// Indexes of the partitions.
    ///
    /// Versions 0 to 3.
    pub partitions: Vec<i32>,
}

impl Default for TopicPartition<'_> {
    fn default() -> Self {
        Self {
            topic: Cow::Borrowed(""),
            partitions: Vec::new(),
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
        let form = Form::of(version >= 32767);
        Ok(Self {
            topic: r.string_as(form)?,
            partitions: r.array_of(form, Reader::i32)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.string_as(form, &self.topic)?;
        w.array_of(form, &self.partitions, Writer::i32)?;
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicPartition<'static> {
        TopicPartition {
            topic: Cow::Owned(self.topic.into_owned()),
            partitions: self.partitions,
        }
    }
}

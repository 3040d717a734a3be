// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Deletes committed offsets of a group.
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetDeleteRequest<'a> {
    /// Id of the group.
    ///
    /// Version 0.
    pub group_id: Cow<'a, str>,
    /// The partitions whose offsets are deleted, by topic.
    ///
    /// Version 0.
    pub topics: Vec<OffsetDeleteRequestTopic<'a>>,
}

impl Default for OffsetDeleteRequest<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            topics: Vec::new(),
        }
    }
}

impl<'a> OffsetDeleteRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(47);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 32767;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_decode_version(r, "OffsetDeleteRequest", version));
        }
        let form = Form::of(version >= 32767);
        Ok(Self {
            group_id: r.string_as(form)?,
            topics: r.array(form, version, OffsetDeleteRequestTopic::decode)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("OffsetDeleteRequest", version));
        }
        let form = Form::of(version >= 32767);
        w.string_as(form, &self.group_id)?;
        w.array(form, &self.topics, version, OffsetDeleteRequestTopic::encode)?;
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetDeleteRequest<'static> {
        OffsetDeleteRequest {
            group_id: Cow::Owned(self.group_id.into_owned()),
            topics: self.topics.into_iter().map(OffsetDeleteRequestTopic::into_owned).collect(),
        }
    }
}

impl Request for OffsetDeleteRequest<'_> {
    const API_KEY: ApiKey = OffsetDeleteRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        OffsetDeleteRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topics, |it| topic_names::name(&mut it.name, &mut keep));
    }
}

/// A struct within [`OffsetDeleteRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetDeleteRequestTopic<'a> {
    /// Name of the topic.
    ///
    /// Version 0.
    pub name: Cow<'a, str>,
    /// The partitions of the topic that the request is about.
    ///
    /// Version 0.
    pub partitions: Vec<OffsetDeleteRequestPartition>,
}

impl Default for OffsetDeleteRequestTopic<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            partitions: Vec::new(),
        }
    }
}

impl<'a> OffsetDeleteRequestTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            name: r.string_as(form)?,
            partitions: r.array(form, version, OffsetDeleteRequestPartition::decode)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.string_as(form, &self.name)?;
        w.array(form, &self.partitions, version, OffsetDeleteRequestPartition::encode)?;
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetDeleteRequestTopic<'static> {
        OffsetDeleteRequestTopic {
            name: Cow::Owned(self.name.into_owned()),
            partitions: self.partitions,
        }
    }
}

/// A struct within [`OffsetDeleteRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetDeleteRequestPartition {
    /// Index of the partition in its topic, from 0.
    ///
    /// Version 0.
    pub partition_index: i32,
}

impl Default for OffsetDeleteRequestPartition {
    fn default() -> Self {
        Self {
            partition_index: 0,
        }
    }
}

impl OffsetDeleteRequestPartition {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'_>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            partition_index: r.i32()?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.i32(self.partition_index);
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetDeleteRequestPartition {
        OffsetDeleteRequestPartition {
            partition_index: self.partition_index,
        }
    }
}

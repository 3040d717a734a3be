// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Key of a coordinator's record: the whole state of a share partition.
#[derive(Clone, Debug, PartialEq)]
pub struct ShareSnapshotKey<'a> {
    /// Id of the share group.
    ///
    /// Version 0.
    pub group_id: Cow<'a, str>,
    /// Id of the topic.
    ///
    /// Version 0.
    pub topic_id: Uuid,
    /// Index of the partition in its topic, from 0.
    ///
    /// Version 0.
    pub partition: i32,
}

impl Default for ShareSnapshotKey<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            topic_id: Uuid::ZERO,
            partition: 0,
        }
    }
}

impl<'a> ShareSnapshotKey<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 0;
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 32767;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            group_id: r.string_as(form)?,
            topic_id: r.uuid()?,
            partition: r.i32()?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.string_as(form, &self.group_id)?;
        w.uuid(self.topic_id);
        w.i32(self.partition);
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ShareSnapshotKey<'static> {
        ShareSnapshotKey {
            group_id: Cow::Owned(self.group_id.into_owned()),
            topic_id: self.topic_id,
            partition: self.partition,
        }
    }
}

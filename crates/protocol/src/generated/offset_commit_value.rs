// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Value of a coordinator's record: a committed offset.
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetCommitValue<'a> {
    /// Offset of the next record that the group is to read.
    ///
    /// Versions 0 to 4.
    pub offset: i64,
    /// Leader epoch of the last consumed record, or -1 if unknown.
    ///
    /// Versions 3 to 4. Other versions leave it out. Default: `-1`.
    pub leader_epoch: i32,
    /// Text of the application's own that was committed with the offset.
    ///
    /// Versions 0 to 4.
    pub metadata: Cow<'a, str>,
    /// When the offset was committed, in ms since 1970.
    ///
    /// Versions 0 to 4.
    pub commit_timestamp: i64,
    /// When the offset expires, in ms since 1970; -1 for the broker's retention.
    ///
    /// Version 1. Other versions leave it out. Default: `-1`.
    pub expire_timestamp: i64,
    /// Id of the topic, or zero if it is unknown.
    ///
    /// Version 4, tagged. Other versions leave it out.
    pub topic_id: Uuid,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for OffsetCommitValue<'_> {
    fn default() -> Self {
        Self {
            offset: 0,
            leader_epoch: -1,
            metadata: Cow::Borrowed(""),
            commit_timestamp: 0,
            expire_timestamp: -1,
            topic_id: Uuid::ZERO,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> OffsetCommitValue<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 1;
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 4;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 4;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 4);
        let mut value = Self {
            offset: r.i64()?,
            leader_epoch: if version >= 3 { r.i32()? } else { -1 },
            metadata: r.string_as(form)?,
            commit_timestamp: r.i64()?,
            expire_timestamp: if version == 1 { r.i64()? } else { -1 },
            topic_id: Uuid::ZERO,
            unknown_tags: UnknownTags::default(),
        };
        if has_tags(r, form) {
            let mut section = TagSection::begin(r)?;
            while let Some(tag) = section.next(r)? {
                match tag {
                    0 => value.topic_id = r.uuid()?,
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
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 4);
        w.i64(self.offset);
        if version >= 3 { w.i32(self.leader_epoch); }
        w.string_as(form, &self.metadata)?;
        w.i64(self.commit_timestamp);
        if version == 1 { w.i64(self.expire_timestamp); }
        if form == Form::Compact {
            let has_0 = self.topic_id != Uuid::ZERO;
            tag_count(w, self.unknown_tags.count() + usize::from(has_0))?;
            if has_0 {
                w.uvarint(0);
                let mark = w.begin_sized();
                w.uuid(self.topic_id);
                w.end_sized(mark);
            }
            self.unknown_tags.encode_between(w, 1, u32::MAX);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> OffsetCommitValue<'static> {
        OffsetCommitValue {
            offset: self.offset,
            leader_epoch: self.leader_epoch,
            metadata: Cow::Owned(self.metadata.into_owned()),
            commit_timestamp: self.commit_timestamp,
            expire_timestamp: self.expire_timestamp,
            topic_id: self.topic_id,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

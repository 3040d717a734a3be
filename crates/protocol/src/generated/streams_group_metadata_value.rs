// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Value of a coordinator's record: the epoch of a streams group.
#[derive(Clone, Debug, PartialEq)]
pub struct StreamsGroupMetadataValue<'a> {
    /// Epoch of the group; increases with every change that calls for a new assignment.
    ///
    /// Version 0.
    pub epoch: i32,
    /// Hash of the subscribed topics' metadata, from which the coordinator sees that they have changed.
    ///
    /// Version 0.
    pub metadata_hash: i64,
    /// Epoch of the topology whose topics were last found valid, or -1.
    ///
    /// Version 0, tagged. Default: `-1`.
    pub validated_topology_epoch: i32,
    /// The settings with which the last assignment was computed.
    ///
    /// Version 0, nullable, tagged. Default: empty, not `None`.
    pub last_assignment_configs: Option<Vec<LastAssignmentConfig<'a>>>,
    /// Topology epoch of the description that a plugin has stored.
    ///
    /// Version 0, tagged. Default: `-1`.
    pub stored_description_topology_epoch: i32,
    /// Topology epoch of the description that a plugin has refused.
    ///
    /// Version 0, tagged. Default: `-1`.
    pub failed_description_topology_epoch: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for StreamsGroupMetadataValue<'_> {
    fn default() -> Self {
        Self {
            epoch: 0,
            metadata_hash: 0,
            validated_topology_epoch: -1,
            last_assignment_configs: Some(Vec::new()),
            stored_description_topology_epoch: -1,
            failed_description_topology_epoch: -1,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> StreamsGroupMetadataValue<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 17;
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
        let mut value = Self {
            epoch: r.i32()?,
            metadata_hash: r.i64()?,
            validated_topology_epoch: -1,
            last_assignment_configs: Some(Vec::new()),
            stored_description_topology_epoch: -1,
            failed_description_topology_epoch: -1,
            unknown_tags: UnknownTags::default(),
        };
        if has_tags(r, form) {
            let mut section = TagSection::begin(r)?;
            while let Some(tag) = section.next(r)? {
                match tag {
                    0 => value.validated_topology_epoch = r.i32()?,
                    1 => value.last_assignment_configs = r.nullable_array(form, version, LastAssignmentConfig::decode)?,
                    2 => value.stored_description_topology_epoch = r.i32()?,
                    3 => value.failed_description_topology_epoch = r.i32()?,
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
        let form = Form::of(version >= 0);
        w.i32(self.epoch);
        w.i64(self.metadata_hash);
        
        
        
        
        if form == Form::Compact {
            let has_0 = self.validated_topology_epoch != -1;
            let has_1 = self.last_assignment_configs.as_ref().is_none_or(|value| !value.is_empty());
            let has_2 = self.stored_description_topology_epoch != -1;
            let has_3 = self.failed_description_topology_epoch != -1;
            tag_count(w, self.unknown_tags.count() + usize::from(has_0) + usize::from(has_1) + usize::from(has_2) + usize::from(has_3))?;
            if has_0 {
                w.uvarint(0);
                let mark = w.begin_sized();
                w.i32(self.validated_topology_epoch);
                w.end_sized(mark);
            }
            if has_1 {
                w.uvarint(1);
                let mark = w.begin_sized();
                match &self.last_assignment_configs { Some(value) => { w.array(form, value, version, LastAssignmentConfig::encode)?; } None => { w.null_array_as(form); } }
                w.end_sized(mark);
            }
            if has_2 {
                w.uvarint(2);
                let mark = w.begin_sized();
                w.i32(self.stored_description_topology_epoch);
                w.end_sized(mark);
            }
            if has_3 {
                w.uvarint(3);
                let mark = w.begin_sized();
                w.i32(self.failed_description_topology_epoch);
                w.end_sized(mark);
            }
            self.unknown_tags.encode_between(w, 4, u32::MAX);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> StreamsGroupMetadataValue<'static> {
        StreamsGroupMetadataValue {
            epoch: self.epoch,
            metadata_hash: self.metadata_hash,
            validated_topology_epoch: self.validated_topology_epoch,
            last_assignment_configs: self.last_assignment_configs.map(|value| value.into_iter().map(LastAssignmentConfig::into_owned).collect()),
            stored_description_topology_epoch: self.stored_description_topology_epoch,
            failed_description_topology_epoch: self.failed_description_topology_epoch,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupMetadataValue`].
#[derive(Clone, Debug, PartialEq)]
pub struct LastAssignmentConfig<'a> {
    /// Name of the setting.
    ///
    /// Version 0.
    pub key: Cow<'a, str>,
    /// Value of the setting.
    ///
    /// Version 0.
    pub value: Cow<'a, str>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for LastAssignmentConfig<'_> {
    fn default() -> Self {
        Self {
            key: Cow::Borrowed(""),
            value: Cow::Borrowed(""),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> LastAssignmentConfig<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            key: r.string_as(form)?,
            value: r.string_as(form)?,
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
        w.string_as(form, &self.key)?;
        w.string_as(form, &self.value)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> LastAssignmentConfig<'static> {
        LastAssignmentConfig {
            key: Cow::Owned(self.key.into_owned()),
            value: Cow::Owned(self.value.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// The finalized level of a feature; level 0 removes it.
#[derive(Clone, Debug, PartialEq)]
pub struct FeatureLevelRecord<'a> {
    /// Name of the feature, such as `metadata.version`.
    ///
    /// Version 0.
    pub name: Cow<'a, str>,
    /// Level of the feature that the cluster uses; 0 disables it.
    ///
    /// Version 0.
    pub feature_level: i16,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for FeatureLevelRecord<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            feature_level: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> FeatureLevelRecord<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 12;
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
            name: r.string_as(form)?,
            feature_level: r.i16()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.string_as(form, &self.name)?;
        w.i16(self.feature_level);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> FeatureLevelRecord<'static> {
        FeatureLevelRecord {
            name: Cow::Owned(self.name.into_owned()),
            feature_level: self.feature_level,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

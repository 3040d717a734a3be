// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Changes finalized feature levels, or only checks whether it could be done.
#[derive(Clone, Debug, PartialEq)]
pub struct UpdateFeaturesRequest<'a> {
    /// How long the broker may wait before it responds.
    ///
    /// Versions 0 to 2. Default: `60000`.
    pub timeout_ms: i32,
    /// The features to change.
    ///
    /// Versions 0 to 2.
    pub feature_updates: Vec<FeatureUpdateKey<'a>>,
    /// Whether the request is only checked and changes nothing.
    ///
    /// Versions 1 to 2. Other versions refuse any value but the default.
    pub validate_only: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for UpdateFeaturesRequest<'_> {
    fn default() -> Self {
        Self {
            timeout_ms: 60000,
            feature_updates: Vec::new(),
            validate_only: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> UpdateFeaturesRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(57);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 2;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_decode_version(r, "UpdateFeaturesRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            timeout_ms: r.i32()?,
            feature_updates: r.array(form, version, FeatureUpdateKey::decode)?,
            validate_only: if version >= 1 { r.bool()? } else { false },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_encode_version("UpdateFeaturesRequest", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.timeout_ms);
        w.array(form, &self.feature_updates, version, FeatureUpdateKey::encode)?;
        if version >= 1 { w.bool(self.validate_only); } else if self.validate_only {
            return Err(not_in_version("validateOnly", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> UpdateFeaturesRequest<'static> {
        UpdateFeaturesRequest {
            timeout_ms: self.timeout_ms,
            feature_updates: self.feature_updates.into_iter().map(FeatureUpdateKey::into_owned).collect(),
            validate_only: self.validate_only,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for UpdateFeaturesRequest<'_> {
    const API_KEY: ApiKey = UpdateFeaturesRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        UpdateFeaturesRequest::encode(self, w, version)
    }
}

/// A struct within [`UpdateFeaturesRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct FeatureUpdateKey<'a> {
    /// Name of the feature, such as `metadata.version`.
    ///
    /// Versions 0 to 2.
    pub feature: Cow<'a, str>,
    /// The new level of the feature; 0 removes it.
    ///
    /// Versions 0 to 2.
    pub max_version_level: i16,
    /// Whether the level may be lowered; later versions have `upgrade_type` instead.
    ///
    /// Version 0. Other versions refuse any value but the default.
    pub allow_downgrade: bool,
    /// The allowed changes: 1 upgrades, 2 safe downgrades, 3 unsafe downgrades.
    ///
    /// Versions 1 to 2. Other versions refuse any value but the default. Default: `1`.
    pub upgrade_type: i8,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for FeatureUpdateKey<'_> {
    fn default() -> Self {
        Self {
            feature: Cow::Borrowed(""),
            max_version_level: 0,
            allow_downgrade: false,
            upgrade_type: 1,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> FeatureUpdateKey<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            feature: r.string_as(form)?,
            max_version_level: r.i16()?,
            allow_downgrade: if version <= 0 { r.bool()? } else { false },
            upgrade_type: if version >= 1 { r.i8()? } else { 1 },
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
        w.string_as(form, &self.feature)?;
        w.i16(self.max_version_level);
        if version <= 0 { w.bool(self.allow_downgrade); } else if self.allow_downgrade {
            return Err(not_in_version("allowDowngrade", version));
        }
        if version >= 1 { w.i8(self.upgrade_type); } else if self.upgrade_type != 1 {
            return Err(not_in_version("upgradeType", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> FeatureUpdateKey<'static> {
        FeatureUpdateKey {
            feature: Cow::Owned(self.feature.into_owned()),
            max_version_level: self.max_version_level,
            allow_downgrade: self.allow_downgrade,
            upgrade_type: self.upgrade_type,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks for the delegation tokens of owners.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeDelegationTokenRequest<'a> {
    /// The owners whose tokens are wanted; null for all.
    ///
    /// Versions 1 to 3, nullable. Default: empty, not `None`.
    pub owners: Option<Vec<DescribeDelegationTokenOwner<'a>>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeDelegationTokenRequest<'_> {
    fn default() -> Self {
        Self {
            owners: Some(Vec::new()),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeDelegationTokenRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(41);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 3;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 2;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 1..=3) {
            return Err(cannot_decode_version(r, "DescribeDelegationTokenRequest", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            owners: r.nullable_array(form, version, DescribeDelegationTokenOwner::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=3) {
            return Err(cannot_encode_version("DescribeDelegationTokenRequest", version));
        }
        let form = Form::of(version >= 2);
        match &self.owners { Some(value) => { w.array(form, value, version, DescribeDelegationTokenOwner::encode)?; } None => { w.null_array_as(form); } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeDelegationTokenRequest<'static> {
        DescribeDelegationTokenRequest {
            owners: self.owners.map(|value| value.into_iter().map(DescribeDelegationTokenOwner::into_owned).collect()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for DescribeDelegationTokenRequest<'_> {
    const API_KEY: ApiKey = DescribeDelegationTokenRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DescribeDelegationTokenRequest::encode(self, w, version)
    }
}

/// A struct within [`DescribeDelegationTokenRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeDelegationTokenOwner<'a> {
    /// Kind of the principal, such as `User`.
    ///
    /// Versions 1 to 3.
    pub principal_type: Cow<'a, str>,
    /// Name of the principal that owns the token.
    ///
    /// Versions 1 to 3.
    pub principal_name: Cow<'a, str>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeDelegationTokenOwner<'_> {
    fn default() -> Self {
        Self {
            principal_type: Cow::Borrowed(""),
            principal_name: Cow::Borrowed(""),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeDelegationTokenOwner<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 2);
        Ok(Self {
            principal_type: r.string_as(form)?,
            principal_name: r.string_as(form)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 2);
        w.string_as(form, &self.principal_type)?;
        w.string_as(form, &self.principal_name)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeDelegationTokenOwner<'static> {
        DescribeDelegationTokenOwner {
            principal_type: Cow::Owned(self.principal_type.into_owned()),
            principal_name: Cow::Owned(self.principal_name.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Creates a delegation token.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateDelegationTokenRequest<'a> {
    /// Kind of the principal that is to own the token, such as `User`; needed if its name is set.
    ///
    /// Version 3, nullable. Other versions refuse any value but the default. Default: empty, not `None`.
    pub owner_principal_type: Option<Cow<'a, str>>,
    /// Name of the principal that is to own the token; null or empty for the sender.
    ///
    /// Version 3, nullable. Other versions refuse any value but the default. Default: empty, not `None`.
    pub owner_principal_name: Option<Cow<'a, str>>,
    /// The principals that may renew the token besides its owner.
    ///
    /// Versions 1 to 3.
    pub renewers: Vec<CreatableRenewers<'a>>,
    /// Time after which the token cannot be renewed any further, in ms; -1 for the broker's limit.
    ///
    /// Versions 1 to 3.
    pub max_lifetime_ms: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CreateDelegationTokenRequest<'_> {
    fn default() -> Self {
        Self {
            owner_principal_type: Some(Cow::Borrowed("")),
            owner_principal_name: Some(Cow::Borrowed("")),
            renewers: Vec::new(),
            max_lifetime_ms: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CreateDelegationTokenRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(38);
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
            return Err(cannot_decode_version(r, "CreateDelegationTokenRequest", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            owner_principal_type: if version >= 3 { r.nullable_string_as(form)? } else { Some(Cow::Borrowed("")) },
            owner_principal_name: if version >= 3 { r.nullable_string_as(form)? } else { Some(Cow::Borrowed("")) },
            renewers: r.array(form, version, CreatableRenewers::decode)?,
            max_lifetime_ms: r.i64()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=3) {
            return Err(cannot_encode_version("CreateDelegationTokenRequest", version));
        }
        let form = Form::of(version >= 2);
        if version >= 3 { match &self.owner_principal_type { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.owner_principal_type.as_ref().is_none_or(|value| !value.is_empty()) {
            return Err(not_in_version("ownerPrincipalType", version));
        }
        if version >= 3 { match &self.owner_principal_name { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } } else if self.owner_principal_name.as_ref().is_none_or(|value| !value.is_empty()) {
            return Err(not_in_version("ownerPrincipalName", version));
        }
        w.array(form, &self.renewers, version, CreatableRenewers::encode)?;
        w.i64(self.max_lifetime_ms);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> CreateDelegationTokenRequest<'static> {
        CreateDelegationTokenRequest {
            owner_principal_type: self.owner_principal_type.map(|value| Cow::Owned(value.into_owned())),
            owner_principal_name: self.owner_principal_name.map(|value| Cow::Owned(value.into_owned())),
            renewers: self.renewers.into_iter().map(CreatableRenewers::into_owned).collect(),
            max_lifetime_ms: self.max_lifetime_ms,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for CreateDelegationTokenRequest<'_> {
    const API_KEY: ApiKey = CreateDelegationTokenRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        CreateDelegationTokenRequest::encode(self, w, version)
    }
}

/// A struct within [`CreateDelegationTokenRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct CreatableRenewers<'a> {
    /// Kind of the principal, such as `User`.
    ///
    /// Versions 1 to 3.
    pub principal_type: Cow<'a, str>,
    /// Name of the principal that may renew the token.
    ///
    /// Versions 1 to 3.
    pub principal_name: Cow<'a, str>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CreatableRenewers<'_> {
    fn default() -> Self {
        Self {
            principal_type: Cow::Borrowed(""),
            principal_name: Cow::Borrowed(""),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CreatableRenewers<'a> {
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
    pub fn into_owned(self) -> CreatableRenewers<'static> {
        CreatableRenewers {
            principal_type: Cow::Owned(self.principal_type.into_owned()),
            principal_name: Cow::Owned(self.principal_name.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `DescribeDelegationToken`: the tokens, without those the asker may not see.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeDelegationTokenResponse<'a> {
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 1 to 3.
    pub error_code: ErrorCode,
    /// The tokens that the client may see.
    ///
    /// Versions 1 to 3.
    pub tokens: Vec<DescribedDelegationToken<'a>>,
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 1 to 3.
    pub throttle_time_ms: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeDelegationTokenResponse<'_> {
    fn default() -> Self {
        Self {
            error_code: ErrorCode::NONE,
            tokens: Vec::new(),
            throttle_time_ms: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeDelegationTokenResponse<'a> {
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
            return Err(cannot_decode_version(r, "DescribeDelegationTokenResponse", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            error_code: ErrorCode(r.i16()?),
            tokens: r.array(form, version, DescribedDelegationToken::decode)?,
            throttle_time_ms: r.i32()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=3) {
            return Err(cannot_encode_version("DescribeDelegationTokenResponse", version));
        }
        let form = Form::of(version >= 2);
        w.i16(self.error_code.0);
        w.array(form, &self.tokens, version, DescribedDelegationToken::encode)?;
        w.i32(self.throttle_time_ms);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeDelegationTokenResponse<'static> {
        DescribeDelegationTokenResponse {
            error_code: self.error_code,
            tokens: self.tokens.into_iter().map(DescribedDelegationToken::into_owned).collect(),
            throttle_time_ms: self.throttle_time_ms,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for DescribeDelegationTokenResponse<'_> {
    const API_KEY: ApiKey = DescribeDelegationTokenResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DescribeDelegationTokenResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
    }
}

/// A struct within [`DescribeDelegationTokenResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribedDelegationToken<'a> {
    /// Kind of the principal, such as `User`.
    ///
    /// Versions 1 to 3.
    pub principal_type: Cow<'a, str>,
    /// Name of the principal that owns the token.
    ///
    /// Versions 1 to 3.
    pub principal_name: Cow<'a, str>,
    /// Kind of the principal that asked for the token, such as `User`.
    ///
    /// Version 3. Other versions refuse any value but the default.
    pub token_requester_principal_type: Cow<'a, str>,
    /// Name of the principal that asked for the token.
    ///
    /// Version 3. Other versions refuse any value but the default.
    pub token_requester_principal_name: Cow<'a, str>,
    /// When the token was created, in ms since 1970.
    ///
    /// Versions 1 to 3.
    pub issue_timestamp: i64,
    /// When the token expires unless it is renewed, in ms since 1970.
    ///
    /// Versions 1 to 3.
    pub expiry_timestamp: i64,
    /// Time beyond which the token cannot be renewed, in ms since 1970.
    ///
    /// Versions 1 to 3.
    pub max_timestamp: i64,
    /// Id of the token, which is the user name for logging in with it.
    ///
    /// Versions 1 to 3.
    pub token_id: Cow<'a, str>,
    /// The secret of the token.
    ///
    /// Versions 1 to 3.
    pub hmac: Cow<'a, [u8]>,
    /// The principals that may renew the token besides its owner.
    ///
    /// Versions 1 to 3.
    pub renewers: Vec<DescribedDelegationTokenRenewer<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribedDelegationToken<'_> {
    fn default() -> Self {
        Self {
            principal_type: Cow::Borrowed(""),
            principal_name: Cow::Borrowed(""),
            token_requester_principal_type: Cow::Borrowed(""),
            token_requester_principal_name: Cow::Borrowed(""),
            issue_timestamp: 0,
            expiry_timestamp: 0,
            max_timestamp: 0,
            token_id: Cow::Borrowed(""),
            hmac: Cow::Borrowed(&[]),
            renewers: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribedDelegationToken<'a> {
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
            token_requester_principal_type: if version >= 3 { r.string_as(form)? } else { Cow::Borrowed("") },
            token_requester_principal_name: if version >= 3 { r.string_as(form)? } else { Cow::Borrowed("") },
            issue_timestamp: r.i64()?,
            expiry_timestamp: r.i64()?,
            max_timestamp: r.i64()?,
            token_id: r.string_as(form)?,
            hmac: Cow::Borrowed(r.bytes_as(form)?),
            renewers: r.array(form, version, DescribedDelegationTokenRenewer::decode)?,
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
        if version >= 3 { w.string_as(form, &self.token_requester_principal_type)?; } else if !self.token_requester_principal_type.is_empty() {
            return Err(not_in_version("tokenRequesterPrincipalType", version));
        }
        if version >= 3 { w.string_as(form, &self.token_requester_principal_name)?; } else if !self.token_requester_principal_name.is_empty() {
            return Err(not_in_version("tokenRequesterPrincipalName", version));
        }
        w.i64(self.issue_timestamp);
        w.i64(self.expiry_timestamp);
        w.i64(self.max_timestamp);
        w.string_as(form, &self.token_id)?;
        w.bytes_as(form, &self.hmac)?;
        w.array(form, &self.renewers, version, DescribedDelegationTokenRenewer::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribedDelegationToken<'static> {
        DescribedDelegationToken {
            principal_type: Cow::Owned(self.principal_type.into_owned()),
            principal_name: Cow::Owned(self.principal_name.into_owned()),
            token_requester_principal_type: Cow::Owned(self.token_requester_principal_type.into_owned()),
            token_requester_principal_name: Cow::Owned(self.token_requester_principal_name.into_owned()),
            issue_timestamp: self.issue_timestamp,
            expiry_timestamp: self.expiry_timestamp,
            max_timestamp: self.max_timestamp,
            token_id: Cow::Owned(self.token_id.into_owned()),
            hmac: Cow::Owned(self.hmac.into_owned()),
            renewers: self.renewers.into_iter().map(DescribedDelegationTokenRenewer::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`DescribeDelegationTokenResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribedDelegationTokenRenewer<'a> {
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

impl Default for DescribedDelegationTokenRenewer<'_> {
    fn default() -> Self {
        Self {
            principal_type: Cow::Borrowed(""),
            principal_name: Cow::Borrowed(""),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribedDelegationTokenRenewer<'a> {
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
    pub fn into_owned(self) -> DescribedDelegationTokenRenewer<'static> {
        DescribedDelegationTokenRenewer {
            principal_type: Cow::Owned(self.principal_type.into_owned()),
            principal_name: Cow::Owned(self.principal_name.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

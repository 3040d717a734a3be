// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Sets or removes SCRAM credentials of users.
#[derive(Clone, Debug, PartialEq)]
pub struct AlterUserScramCredentialsRequest<'a> {
    /// The credentials to remove.
    ///
    /// Version 0.
    pub deletions: Vec<ScramCredentialDeletion<'a>>,
    /// The credentials to create or replace.
    ///
    /// Version 0.
    pub upsertions: Vec<ScramCredentialUpsertion<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AlterUserScramCredentialsRequest<'_> {
    fn default() -> Self {
        Self {
            deletions: Vec::new(),
            upsertions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AlterUserScramCredentialsRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(51);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_decode_version(r, "AlterUserScramCredentialsRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            deletions: r.array(form, version, ScramCredentialDeletion::decode)?,
            upsertions: r.array(form, version, ScramCredentialUpsertion::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("AlterUserScramCredentialsRequest", version));
        }
        let form = Form::of(version >= 0);
        w.array(form, &self.deletions, version, ScramCredentialDeletion::encode)?;
        w.array(form, &self.upsertions, version, ScramCredentialUpsertion::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AlterUserScramCredentialsRequest<'static> {
        AlterUserScramCredentialsRequest {
            deletions: self.deletions.into_iter().map(ScramCredentialDeletion::into_owned).collect(),
            upsertions: self.upsertions.into_iter().map(ScramCredentialUpsertion::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for AlterUserScramCredentialsRequest<'_> {
    const API_KEY: ApiKey = AlterUserScramCredentialsRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        AlterUserScramCredentialsRequest::encode(self, w, version)
    }
}

/// A struct within [`AlterUserScramCredentialsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct ScramCredentialDeletion<'a> {
    /// Name of the user.
    ///
    /// Version 0.
    pub name: Cow<'a, str>,
    /// The SCRAM mechanism: 1 SCRAM-SHA-256, 2 SCRAM-SHA-512.
    ///
    /// Version 0.
    pub mechanism: i8,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ScramCredentialDeletion<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            mechanism: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ScramCredentialDeletion<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            name: r.string_as(form)?,
            mechanism: r.i8()?,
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
        w.string_as(form, &self.name)?;
        w.i8(self.mechanism);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ScramCredentialDeletion<'static> {
        ScramCredentialDeletion {
            name: Cow::Owned(self.name.into_owned()),
            mechanism: self.mechanism,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`AlterUserScramCredentialsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct ScramCredentialUpsertion<'a> {
    /// Name of the user.
    ///
    /// Version 0.
    pub name: Cow<'a, str>,
    /// The SCRAM mechanism: 1 SCRAM-SHA-256, 2 SCRAM-SHA-512.
    ///
    /// Version 0.
    pub mechanism: i8,
    /// Number of rounds with which the password is hashed.
    ///
    /// Version 0.
    pub iterations: i32,
    /// Random bytes with which the password is hashed.
    ///
    /// Version 0.
    pub salt: Cow<'a, [u8]>,
    /// The password after hashing with the salt (`SaltedPassword` of RFC 5802).
    ///
    /// Version 0.
    pub salted_password: Cow<'a, [u8]>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ScramCredentialUpsertion<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            mechanism: 0,
            iterations: 0,
            salt: Cow::Borrowed(&[]),
            salted_password: Cow::Borrowed(&[]),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ScramCredentialUpsertion<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            name: r.string_as(form)?,
            mechanism: r.i8()?,
            iterations: r.i32()?,
            salt: Cow::Borrowed(r.bytes_as(form)?),
            salted_password: Cow::Borrowed(r.bytes_as(form)?),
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
        w.string_as(form, &self.name)?;
        w.i8(self.mechanism);
        w.i32(self.iterations);
        w.bytes_as(form, &self.salt)?;
        w.bytes_as(form, &self.salted_password)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ScramCredentialUpsertion<'static> {
        ScramCredentialUpsertion {
            name: Cow::Owned(self.name.into_owned()),
            mechanism: self.mechanism,
            iterations: self.iterations,
            salt: Cow::Owned(self.salt.into_owned()),
            salted_password: Cow::Owned(self.salted_password.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// A SCRAM credential of a user is set.
#[derive(Clone, Debug, PartialEq)]
pub struct UserScramCredentialRecord<'a> {
    /// Name of the user.
    ///
    /// Version 0.
    pub name: Cow<'a, str>,
    /// The SCRAM mechanism: 1 SCRAM-SHA-256, 2 SCRAM-SHA-512.
    ///
    /// Version 0.
    pub mechanism: i8,
    /// Random bytes with which the password is hashed.
    ///
    /// Version 0.
    pub salt: Cow<'a, [u8]>,
    /// Hash against which the client's proof is checked (`StoredKey` of RFC 5802).
    ///
    /// Version 0.
    pub stored_key: Cow<'a, [u8]>,
    /// Key with which the server proves that it knows the credential (`ServerKey` of RFC 5802).
    ///
    /// Version 0.
    pub server_key: Cow<'a, [u8]>,
    /// Number of rounds with which the password is hashed.
    ///
    /// Version 0.
    pub iterations: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for UserScramCredentialRecord<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            mechanism: 0,
            salt: Cow::Borrowed(&[]),
            stored_key: Cow::Borrowed(&[]),
            server_key: Cow::Borrowed(&[]),
            iterations: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> UserScramCredentialRecord<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 11;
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
            mechanism: r.i8()?,
            salt: Cow::Borrowed(r.bytes_as(form)?),
            stored_key: Cow::Borrowed(r.bytes_as(form)?),
            server_key: Cow::Borrowed(r.bytes_as(form)?),
            iterations: r.i32()?,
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
        w.i8(self.mechanism);
        w.bytes_as(form, &self.salt)?;
        w.bytes_as(form, &self.stored_key)?;
        w.bytes_as(form, &self.server_key)?;
        w.i32(self.iterations);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> UserScramCredentialRecord<'static> {
        UserScramCredentialRecord {
            name: Cow::Owned(self.name.into_owned()),
            mechanism: self.mechanism,
            salt: Cow::Owned(self.salt.into_owned()),
            stored_key: Cow::Owned(self.stored_key.into_owned()),
            server_key: Cow::Owned(self.server_key.into_owned()),
            iterations: self.iterations,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

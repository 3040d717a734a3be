// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// A delegation token exists, or changed.
#[derive(Clone, Debug, PartialEq)]
pub struct DelegationTokenRecord<'a> {
    /// Principal that the token authenticates, such as `User:alice`.
    ///
    /// Version 0.
    pub owner: Cow<'a, str>,
    /// Principal that asked for the token, such as `User:alice`.
    ///
    /// Version 0.
    pub requester: Cow<'a, str>,
    /// The principals that may renew the token besides its owner.
    ///
    /// Version 0.
    pub renewers: Vec<Cow<'a, str>>,
    /// When the token was created, in ms since 1970.
    ///
    /// Version 0.
    pub issue_timestamp: i64,
    /// Time beyond which the token cannot be renewed, in ms since 1970.
    ///
    /// Version 0.
    pub max_timestamp: i64,
    /// When the token expires unless it is renewed, in ms since 1970.
    ///
    /// Version 0.
    pub expiration_timestamp: i64,
    /// Id of the token, which is the user name for logging in with it.
    ///
    /// Version 0.
    pub token_id: Cow<'a, str>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DelegationTokenRecord<'_> {
    fn default() -> Self {
        Self {
            owner: Cow::Borrowed(""),
            requester: Cow::Borrowed(""),
            renewers: Vec::new(),
            issue_timestamp: 0,
            max_timestamp: 0,
            expiration_timestamp: 0,
            token_id: Cow::Borrowed(""),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DelegationTokenRecord<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 10;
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
            owner: r.string_as(form)?,
            requester: r.string_as(form)?,
            renewers: r.strings(form)?,
            issue_timestamp: r.i64()?,
            max_timestamp: r.i64()?,
            expiration_timestamp: r.i64()?,
            token_id: r.string_as(form)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.string_as(form, &self.owner)?;
        w.string_as(form, &self.requester)?;
        w.strings(form, &self.renewers)?;
        w.i64(self.issue_timestamp);
        w.i64(self.max_timestamp);
        w.i64(self.expiration_timestamp);
        w.string_as(form, &self.token_id)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DelegationTokenRecord<'static> {
        DelegationTokenRecord {
            owner: Cow::Owned(self.owner.into_owned()),
            requester: Cow::Owned(self.requester.into_owned()),
            renewers: self.renewers.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            issue_timestamp: self.issue_timestamp,
            max_timestamp: self.max_timestamp,
            expiration_timestamp: self.expiration_timestamp,
            token_id: Cow::Owned(self.token_id.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

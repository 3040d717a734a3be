// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// A principal, as a broker forwards it to the controller.
#[derive(Clone, Debug, PartialEq)]
pub struct DefaultPrincipalData<'a> {
    /// Kind of the principal, such as `User`.
    ///
    /// Version 0.
    pub type_: Cow<'a, str>,
    /// Name of the principal, without its type.
    ///
    /// Version 0.
    pub name: Cow<'a, str>,
    /// Whether the client logged in with a delegation token.
    ///
    /// Version 0.
    pub token_authenticated: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DefaultPrincipalData<'_> {
    fn default() -> Self {
        Self {
            type_: Cow::Borrowed(""),
            name: Cow::Borrowed(""),
            token_authenticated: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DefaultPrincipalData<'a> {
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
            type_: r.string_as(form)?,
            name: r.string_as(form)?,
            token_authenticated: r.bool()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.string_as(form, &self.type_)?;
        w.string_as(form, &self.name)?;
        w.bool(self.token_authenticated);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DefaultPrincipalData<'static> {
        DefaultPrincipalData {
            type_: Cow::Owned(self.type_.into_owned()),
            name: Cow::Owned(self.name.into_owned()),
            token_authenticated: self.token_authenticated,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Key of a coordinator's record: the topics that a consumer group's regular expression matches.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerGroupRegularExpressionKey<'a> {
    /// Id of the group.
    ///
    /// Version 0.
    pub group_id: Cow<'a, str>,
    /// The regular expression (RE2) that members subscribe to.
    ///
    /// Version 0.
    pub regular_expression: Cow<'a, str>,
}

impl Default for ConsumerGroupRegularExpressionKey<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            regular_expression: Cow::Borrowed(""),
        }
    }
}

impl<'a> ConsumerGroupRegularExpressionKey<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 16;
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 32767;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            group_id: r.string_as(form)?,
            regular_expression: r.string_as(form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.string_as(form, &self.group_id)?;
        w.string_as(form, &self.regular_expression)?;
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ConsumerGroupRegularExpressionKey<'static> {
        ConsumerGroupRegularExpressionKey {
            group_id: Cow::Owned(self.group_id.into_owned()),
            regular_expression: Cow::Owned(self.regular_expression.into_owned()),
        }
    }
}

// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Value of a coordinator's record: the topics that a consumer group's regular expression matches.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerGroupRegularExpressionValue<'a> {
    /// Names of the topics that match.
    ///
    /// Version 0.
    pub topics: Vec<Cow<'a, str>>,
    /// Offset in the metadata log at which the expression was matched.
    ///
    /// Version 0.
    pub version: i64,
    /// When the expression was last matched against the topics, in ms since 1970.
    ///
    /// Version 0.
    pub timestamp: i64,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ConsumerGroupRegularExpressionValue<'_> {
    fn default() -> Self {
        Self {
            topics: Vec::new(),
            version: 0,
            timestamp: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ConsumerGroupRegularExpressionValue<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 16;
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
            topics: r.strings(form)?,
            version: r.i64()?,
            timestamp: r.i64()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.strings(form, &self.topics)?;
        w.i64(self.version);
        w.i64(self.timestamp);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ConsumerGroupRegularExpressionValue<'static> {
        ConsumerGroupRegularExpressionValue {
            topics: self.topics.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            version: self.version,
            timestamp: self.timestamp,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

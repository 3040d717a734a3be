//! The names that every generated file imports.

pub(crate) use std::borrow::Cow;

pub(crate) use ottla_types::{ErrorCode, Uuid};
pub(crate) use ottla_wire::{
    DecodeError, DecodeErrorKind, EncodeError, EncodeErrorKind, Form, Reader, TagSection,
    UnknownTags, Writer,
};

pub(crate) use crate::{ApiKey, Records, Request, Response, topic_names};

#[cold]
pub(crate) const fn not_in_version(what: &'static str, version: i16) -> EncodeError {
    EncodeError {
        what,
        kind: EncodeErrorKind::NotInVersion(version),
    }
}

#[cold]
pub(crate) const fn needs_other(
    what: &'static str,
    version: i16,
    other: &'static str,
) -> EncodeError {
    EncodeError {
        what,
        kind: EncodeErrorKind::NeedsOtherField { version, other },
    }
}

#[cold]
pub(crate) const fn null_in_version(what: &'static str, version: i16) -> EncodeError {
    EncodeError {
        what,
        kind: EncodeErrorKind::NullInVersion(version),
    }
}

#[cold]
pub(crate) const fn cannot_encode_version(what: &'static str, version: i16) -> EncodeError {
    EncodeError {
        what,
        kind: EncodeErrorKind::UnknownVersion(version),
    }
}

#[cold]
pub(crate) fn cannot_decode_version(
    r: &Reader<'_>,
    what: &'static str,
    version: i16,
) -> DecodeError {
    r.error(what, DecodeErrorKind::UnknownVersion(version))
}

/// Whether a section of tagged fields remains to be read. Reads an empty one.
#[inline]
pub(crate) fn has_tags(r: &mut Reader<'_>, form: Form) -> bool {
    form == Form::Compact && !r.skip_empty_tags()
}

/// Reads the tagged fields of a struct that has none of its own.
#[inline]
pub(crate) fn unknown_tags<'a>(
    r: &mut Reader<'a>,
    form: Form,
) -> Result<UnknownTags<'a>, DecodeError> {
    if has_tags(r, form) {
        UnknownTags::decode(r)
    } else {
        Ok(UnknownTags::default())
    }
}

/// The error for a tagged field that the message has in other versions only.
#[cold]
pub(crate) fn tag_not_in_version(r: &Reader<'_>, tag: u32) -> DecodeError {
    r.error("tagged fields", DecodeErrorKind::TagVersion(tag))
}

/// Writes the number of tagged fields that follow.
pub(crate) fn tag_count(w: &mut Writer, count: usize) -> Result<(), EncodeError> {
    let kind = EncodeErrorKind::TooLong(count);
    w.uvarint(u32::try_from(count).map_err(|_| EncodeError {
        what: "tagged fields",
        kind,
    })?);
    Ok(())
}

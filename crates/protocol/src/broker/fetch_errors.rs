//! The empty tagged field with which a Fetch request asks for temporary storage errors.
//!
//! Without it, Ottla returns no records and no error while a bucket is away or a repair is possible, since some clients
//! give up at such an error. Ottla's own readers retry, and need the error to report why they wait. Other brokers ignore
//! the field.

use ottla_types::extensions::tags;

use crate::UnknownTags;

/// The tagged fields of a request that asks for the errors.
#[must_use]
pub fn request_tags() -> UnknownTags<'static> {
    let mut tags = UnknownTags::default();
    tags.push(tags::FETCH_ERRORS, &[]);
    tags
}

/// Whether a request with these tagged fields asks for the errors.
#[must_use]
pub fn are_requested(tags: &UnknownTags<'_>) -> bool {
    tags.get(tags::FETCH_ERRORS).is_some()
}

//! The tagged field that turns a Fetch request into a question of another replica.
//!
//! The request has an empty field. Ottla then answers from any replica, with checked batches up to the log end. Other
//! brokers ignore the field, and answer as they would a consumer.

use std::ops::Range;

use ottla_protocol::UnknownTags;
use ottla_types::{Offset, extensions::tags};

pub(crate) const REPAIR_TAG: u32 = tags::REPAIR;

/// The field in each partition of the response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RepairAnswer {
    /// The offsets of which the response has all batches.
    pub(crate) offsets: Range<Offset>,
    /// The offset up to which the replica has compacted its log.
    pub(crate) cleaned: Offset,
}

impl RepairAnswer {
    pub(crate) fn to_tags(&self) -> UnknownTags<'static> {
        let fields =
            [self.offsets.start, self.offsets.end, self.cleaned].map(|it| it.0.to_be_bytes());
        let mut tags = UnknownTags::default();
        tags.push(REPAIR_TAG, fields.as_flattened());
        tags
    }

    pub(crate) fn from_tags(tags: &UnknownTags<'_>) -> Option<Self> {
        let bytes = tags.get(REPAIR_TAG)?;
        let [start, end, cleaned] = bytes
            .as_chunks()
            .0
            .first_chunk()?
            .map(|it| Offset(i64::from_be_bytes(it)));
        Some(Self {
            offsets: start..end,
            cleaned,
        })
    }
}

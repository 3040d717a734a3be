//! Ottla's extension of ListOffsets: the records of a share group that wait for a retry or for their key.
//!
//! The request's tagged field holds the group id. If the group has a retry backoff or key order, the leader adds a field
//! to each partition of the response. Later releases may append to it.

use ottla_types::extensions::tags;
use ottla_wire::{DecodeError, Reader, UnknownTags, Writer};

/// The waiting records of a share group in one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShareWaits {
    /// The number of records whose retry backoff is not over.
    pub for_retry: i64,
    /// The number of records behind an unfinished one with the same key.
    pub for_key: i64,
    /// Whether `share.partition.max.record.locks` keeps new records back.
    pub is_full: bool,
    /// The record that blocks the most others.
    pub blocker: Option<Blocker>,
    /// Whether a new leader delivers nothing yet, because members may still work on records from its predecessor.
    pub is_taking_over: bool,
}

/// An unfinished record for which later records with the same key wait.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blocker {
    /// The offset of the record.
    pub offset: i64,
    /// The number of records in flight that wait for it.
    pub blocked: i64,
    /// How often it was delivered.
    pub delivery_count: i16,
    /// The id of the member that holds it, or empty.
    pub member: String,
}

/// The tagged fields of a request that asks about `group`.
#[must_use]
pub fn ask(group: &str) -> UnknownTags<'static> {
    field(group.as_bytes())
}

/// The group that a request asks about.
#[must_use]
pub fn asked_group<'a>(fields: &'a UnknownTags<'_>) -> Option<&'a str> {
    str::from_utf8(fields.get(tags::SHARE_WAITS)?).ok()
}

fn field(bytes: &[u8]) -> UnknownTags<'static> {
    let mut fields = UnknownTags::default();
    fields.push(tags::SHARE_WAITS, bytes);
    fields
}

impl ShareWaits {
    /// The tagged fields of a partition in the response.
    #[must_use]
    pub fn to_tags(&self) -> UnknownTags<'static> {
        let mut writer = Writer::new();
        writer.varlong(self.for_retry);
        writer.varlong(self.for_key);
        writer.bool(self.is_full);
        writer.bool(self.blocker.is_some());
        if let Some(blocker) = &self.blocker {
            writer.varlong(blocker.offset);
            writer.varlong(blocker.blocked);
            writer.i16(blocker.delivery_count);
            writer.block(blocker.member.as_bytes());
        }
        writer.bool(self.is_taking_over);
        field(&writer.into_vec())
    }

    /// Reads the tagged fields of a partition. `None` if the leader applies no backoff and no key order.
    ///
    /// # Errors
    /// When the field is malformed.
    pub fn from_tags(fields: &UnknownTags<'_>) -> Result<Option<Self>, DecodeError> {
        let Some(mut reader) = fields.get(tags::SHARE_WAITS).map(Reader::new) else {
            return Ok(None);
        };
        let mut waits = Self {
            for_retry: reader.varlong()?,
            for_key: reader.varlong()?,
            is_full: reader.bool()?,
            ..Self::default()
        };
        if reader.bool()? {
            waits.blocker = Some(Blocker {
                offset: reader.varlong()?,
                blocked: reader.varlong()?,
                delivery_count: reader.i16()?,
                member: String::from_utf8_lossy(reader.block()?).into_owned(),
            });
        }
        // Earlier releases end the field here.
        waits.is_taking_over = reader.bool().unwrap_or(false);
        Ok(Some(waits))
    }
}

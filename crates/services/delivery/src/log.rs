//! Reads the records and the last position of a waiting partition.

use std::{collections::BTreeMap, ops::Range};

use ottla_client::{
    Isolation,
    relay::{Context as _, Failure},
};
use ottla_records::{AnyBatch, Decompressor, RecordView, control::EndTxnMarker};
use ottla_types::{ProducerId, delivery::Label, system_topics::is_restored_producer};
use xxhash_rust::xxh3::{Xxh3Default, xxh3_128, xxh3_128_with_seed};

use crate::{Position, Replica, Result, position::Landmark, window::Id};

/// The size of a read of consecutive records.
pub(crate) const READ_BYTES: usize = 1 << 20;
/// The number of offsets at the log end in which a position is looked for first.
const FIRST_SEARCH: i64 = 1024;

/// A record with its batch.
pub(crate) struct Found<'a> {
    pub(crate) batch: &'a AnyBatch<'a>,
    pub(crate) record: RecordView<'a>,
}

impl<'a> Found<'a> {
    pub(crate) const fn offset(&self) -> i64 {
        self.record.offset.0
    }

    pub(crate) fn label(&self) -> Label<'a> {
        Label::read(self.record.headers.map(|it| (it.key, it.value)))
    }

    /// Whether a broker has written the record. A topic that got its target later may have others with the same header.
    pub(crate) fn is_position(&self, label: &Label<'_>) -> bool {
        label.is_position
            && self.record.key.is_none()
            && self.record.value.is_some_and(Position::has_version)
    }

    pub(crate) fn is_marker(&self) -> bool {
        matches!(self.batch, AnyBatch::V2(batch) if batch.is_control())
    }

    pub(crate) fn ends_batch(&self) -> bool {
        self.batch.header().last_offset() == self.record.offset
    }

    pub(crate) fn id(&self, label: &Label<'_>) -> Option<Id> {
        let id = label.id?;
        let of_key = self.record.key.map_or(0, xxh3_128);
        // The seed keeps an exchanged key and id apart.
        Some((of_key ^ xxh3_128_with_seed(id, 1)).to_le_bytes())
    }

    pub(crate) fn landmark(&self) -> Landmark {
        let (record, mut hasher) = (&self.record, Xxh3Default::new());
        hasher.update(&record.timestamp.to_le_bytes());
        let headers = record.headers.flat_map(|it| [Some(it.key), it.value]);
        for part in [record.key, record.value].into_iter().chain(headers) {
            hasher.update(part.unwrap_or_default());
            hasher.update(&[u8::from(part.is_some())]);
        }
        Landmark {
            offset: self.offset(),
            hash: hasher.digest(),
        }
    }
}

/// Reads once from `offset`, and passes the records and markers from there on to `each`. Returns the offset after them.
pub(crate) fn read(
    replica: &dyn Replica,
    offset: i64,
    max_bytes: usize,
    isolation: Isolation,
    mut each: impl FnMut(Found<'_>) -> Result<()>,
) -> Result<i64> {
    let batches = replica.read(offset, max_bytes, isolation)?;
    if batches.next <= offset {
        return Err(Failure::new(format!(
            "The log has no batch at offset {offset}."
        )));
    }
    let mut decompressor = Decompressor::new();
    let action = format_args!("decode the records from offset {offset}");
    for bytes in &batches.list {
        let (batch, _) = AnyBatch::parse(bytes).context(action)?;
        for record in batch.records(&mut decompressor).context(action)? {
            let (batch, record) = (&batch, record.context(action)?);
            if record.offset.0 >= offset {
                each(Found { batch, record })?;
            }
        }
    }
    Ok(batches.next)
}

/// Like [`read`], up to the end of `offsets` or a little further.
pub(crate) fn read_all(
    replica: &dyn Replica,
    offsets: Range<i64>,
    isolation: Isolation,
    mut each: impl FnMut(Found<'_>) -> Result<()>,
) -> Result<i64> {
    let mut next = offsets.start;
    while next < offsets.end {
        next = read(replica, next, READ_BYTES, isolation, &mut each)?;
    }
    Ok(next)
}

/// A record with a position.
#[derive(Debug)]
pub(crate) struct Stored {
    pub(crate) offset: i64,
    value: Vec<u8>,
    /// Whether a link or a restore has written it.
    is_copied: bool,
}

/// The last committed position from the start of `offsets` on. It may follow the open transaction of another producer, so
/// this reads the markers itself.
pub(crate) fn last_stored(replica: &dyn Replica, offsets: Range<i64>) -> Result<Option<Stored>> {
    let mut length = FIRST_SEARCH;
    loop {
        let from = offsets.end.saturating_sub(length).max(offsets.start);
        let (mut last, mut open) = (None::<Stored>, BTreeMap::<ProducerId, Stored>::new());
        read_all(
            replica,
            from..offsets.end,
            Isolation::ReadUncommitted,
            |found| {
                let (AnyBatch::V2(batch), record) = (found.batch, found.record) else {
                    return Ok(());
                };
                let committed = if found.is_marker() {
                    let marker = record.key.zip(record.value);
                    let marker = marker.and_then(|(key, value)| EndTxnMarker::parse(key, value));
                    (open.remove(&batch.producer_id()))
                        .filter(|_| marker.is_some_and(|it| it.committed))
                } else if found.is_position(&found.label()) {
                    let stored = Stored {
                        offset: found.offset(),
                        value: record.value.unwrap_or_default().to_vec(),
                        is_copied: is_restored_producer(batch.producer_id().0),
                    };
                    if batch.is_transactional() {
                        open.insert(batch.producer_id(), stored);
                        return Ok(());
                    }
                    Some(stored)
                } else {
                    None
                };
                if committed.as_ref().map(|it| it.offset) > last.as_ref().map(|it| it.offset) {
                    last = committed;
                }
                Ok(())
            },
        )?;
        if last.is_some() || from == offsets.start {
            return Ok(last);
        }
        length = length.saturating_mul(16);
    }
}

impl Stored {
    /// The position in terms of this log, which begins at `start`, and whether it had to be translated from other offsets.
    pub(crate) fn position(&self, replica: &dyn Replica, start: i64) -> Result<(Position, bool)> {
        let position = Position::decode(&self.value, self.offset)?;
        let is_own = position.topic == replica.identity().topic_id.to_string();
        if position.precedes(self.offset)
            && (is_own || self.is_copied && has_offsets_of(replica, &position, start)?)
        {
            return Ok((position, false));
        }
        let (mut next, mut place) = (start, None);
        while let Some(last) = position
            .last
            .filter(|_| place.is_none() && next < self.offset)
        {
            next = read(
                replica,
                next,
                READ_BYTES,
                Isolation::ReadUncommitted,
                |found| {
                    if place.is_none()
                        && found.offset() < self.offset
                        && found.landmark().hash == last.hash
                    {
                        place = Some(found.offset());
                    }
                    Ok(())
                },
            )?;
        }
        Ok((position.translated(place), true))
    }
}

/// Whether the log has the offsets of the topic that `position` was written to. A link's source may be a mirror's copy.
fn has_offsets_of(replica: &dyn Replica, position: &Position, start: i64) -> Result<bool> {
    let Some(last) = position.last.filter(|it| it.offset >= start) else {
        return Ok(true);
    };
    let mut is_found = false;
    read(
        replica,
        last.offset,
        1,
        Isolation::ReadUncommitted,
        |found| {
            is_found |= found.offset() == last.offset && found.landmark() == last;
            Ok(())
        },
    )?;
    Ok(is_found)
}

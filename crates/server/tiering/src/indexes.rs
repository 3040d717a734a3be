//! Readers of the files that accompany a segment, in Kafka's formats.
//!
//! The offset and time indexes have no checksum, so their lookups give hints, which the caller confirms in the segment.

use ottla_records::crc32c;
use ottla_types::{LeaderEpoch, Offset, ProducerId};
use ottla_wire::{DecodeError, Reader};

use crate::{AbortedRange, RemoteSegment, StoreError, StoreErrorKind};

const TRANSACTION_ENTRY_LEN: usize = 34;
const PRODUCER_ENTRY_LEN: usize = 46;

/// An entry of a transaction index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionIndexEntry {
    /// The aborted transaction.
    pub aborted: AbortedRange,
    /// The last stable offset after its marker: every transaction that began before this offset has ended.
    pub last_stable_offset: Offset,
}

/// Reads a `.txnindex` file. The entries are in the order of their markers.
///
/// # Errors
/// [`StoreErrorKind::Corrupt`] if an entry is incomplete, has an unknown version, or has impossible offsets.
pub fn read_transaction_index(bytes: &[u8]) -> Result<Vec<TransactionIndexEntry>, StoreError> {
    let mut entries: Vec<TransactionIndexEntry> = Vec::new();
    for (number, bytes) in bytes.chunks(TRANSACTION_ENTRY_LEN).enumerate() {
        let invalid = |problem: &str| {
            let message = format_args!("entry {number} of the transaction index {problem}");
            StoreError::new(StoreErrorKind::Corrupt, message)
        };
        let (version, entry) = transaction_entry(bytes).map_err(|_| invalid("is incomplete"))?;
        if version != 0 {
            return Err(invalid(&format!("has the unknown version {version}")));
        }
        let aborted = entry.aborted;
        if aborted.producer_id.0 < 0
            || !(Offset(0)..=aborted.last_offset).contains(&aborted.first_offset)
            || (entries.last()).is_some_and(|last| last.aborted.last_offset >= aborted.last_offset)
        {
            return Err(invalid("has an invalid producer id or offset"));
        }
        entries.push(entry);
    }
    Ok(entries)
}

fn transaction_entry(bytes: &[u8]) -> Result<(i16, TransactionIndexEntry), DecodeError> {
    let mut reader = Reader::new(bytes);
    let version = reader.i16()?;
    let entry = TransactionIndexEntry {
        aborted: AbortedRange {
            producer_id: ProducerId(reader.i64()?),
            first_offset: Offset(reader.i64()?),
            last_offset: Offset(reader.i64()?),
        },
        last_stable_offset: Offset(reader.i64()?),
    };
    Ok((version, entry))
}

/// Reads a `leader-epoch-checkpoint` file: each epoch with its first offset. An empty file has no epochs.
///
/// # Errors
/// [`StoreErrorKind::Corrupt`] if the file is malformed, has an unknown version, or its entries are out of order.
pub fn read_leader_epochs(bytes: &[u8]) -> Result<Vec<(LeaderEpoch, Offset)>, StoreError> {
    let invalid = |problem: &str| {
        let message = format_args!("the leader epoch file {problem}");
        StoreError::new(StoreErrorKind::Corrupt, message)
    };
    let text = str::from_utf8(bytes).map_err(|_| invalid("is not text"))?;
    let mut lines = text.lines().map(str::trim);
    match lines.next() {
        None => return Ok(Vec::new()),
        Some("0") => {}
        Some(_) => return Err(invalid("has an unknown version")),
    }
    let count = lines.next().and_then(|line| line.parse::<usize>().ok());
    let entry = |line: &str| {
        let (epoch, start) = line.split_once(char::is_whitespace)?;
        let (epoch, start) = (epoch.parse().ok()?, start.trim_start().parse().ok()?);
        (epoch >= 0 && start >= 0).then_some((LeaderEpoch(epoch), Offset(start)))
    };
    let epochs: Option<Vec<_>> = lines.map(entry).collect();
    let epochs = epochs.ok_or_else(|| invalid("has a malformed entry"))?;
    if count != Some(epochs.len()) {
        return Err(invalid("does not have the stated number of entries"));
    }
    if !epochs.is_sorted_by(|a, b| a.0 < b.0 && a.1 <= b.1) {
        return Err(invalid("has entries out of order"));
    }
    Ok(epochs)
}

/// A producer in a snapshot.
pub(crate) struct ProducerEntry {
    pub(crate) id: ProducerId,
    /// The offset of its last record; `None` after a marker that has raised its epoch.
    pub(crate) last_offset: Option<Offset>,
    /// The first offset of its open transaction.
    pub(crate) open_since: Option<Offset>,
}

/// Reads a producer snapshot; `None` unless its version, checksum and length are valid.
pub(crate) fn producers(bytes: &[u8]) -> Option<impl Iterator<Item = ProducerEntry>> {
    let (checksum, rest) = bytes.strip_prefix(&[0, 1])?.split_first_chunk()?;
    let (count, entries) = rest.split_first_chunk()?;
    let (entries, remainder) = entries.as_chunks::<PRODUCER_ENTRY_LEN>();
    let is_valid = remainder.is_empty()
        && usize::try_from(u32::from_be_bytes(*count)) == Ok(entries.len())
        && u32::from_be_bytes(*checksum) == crc32c(rest);
    let read = |entry: &[u8; PRODUCER_ENTRY_LEN]| {
        let field = |at: usize| Some(i64::from_be_bytes(*entry.get(at..)?.first_chunk()?));
        Some(ProducerEntry {
            id: ProducerId(field(0)?),
            last_offset: Some(Offset(field(14)?)).filter(|last| last.0 >= 0),
            open_since: Some(Offset(field(38)?)).filter(|first| first.0 >= 0),
        })
    };
    is_valid.then(|| entries.iter().filter_map(read))
}

/// An entry of an offset index: the batches from `position` on include the one that ends at `offset`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PositionHint {
    pub(crate) offset: Offset,
    pub(crate) position: u64,
}

/// The entries around `target` in an offset index.
pub(crate) struct PositionHints {
    /// Entries at or before the target, nearest first. The others stand in if the first is damaged.
    pub(crate) before: Vec<PositionHint>,
    /// The position of the first entry after the target, at or before which its batch begins.
    pub(crate) limit: Option<u64>,
}

pub(crate) fn position_hints(
    segment: &RemoteSegment,
    index: &[u8],
    target: Offset,
) -> PositionHints {
    let (entries, _) = index.as_chunks::<8>();
    let read = |&[a, b, c, d, e, f, g, h]: &[u8; 8]| PositionHint {
        offset: (segment.start_offset).plus(u32::from_be_bytes([a, b, c, d]).into()),
        position: u32::from_be_bytes([e, f, g, h]).into(),
    };
    // Entries of zeros are the unused part of a file that was not trimmed.
    let count = entries.partition_point(|entry| *entry != [0; 8] && read(entry).offset <= target);
    let before = [1, 2, 8, 128, 2048]
        .into_iter()
        .filter_map(|back| entries.get(count.checked_sub(back)?).map(read))
        .filter(|hint| hint.offset <= target);
    PositionHints {
        before: before.collect(),
        limit: entries.get(count).map(|entry| read(entry).position),
    }
}

/// The last entry of a time index before `timestamp`: the largest timestamp up to some batch, and an offset in that batch.
pub(crate) fn time_hint(
    segment: &RemoteSegment,
    index: &[u8],
    timestamp: i64,
) -> Option<(i64, Offset)> {
    let (entries, _) = index.as_chunks::<12>();
    let read = |&[time @ .., a, b, c, d]: &[u8; 12]| {
        let relative = u32::from_be_bytes([a, b, c, d]);
        let offset = segment.start_offset.plus(relative.into());
        (i64::from_be_bytes(time), offset)
    };
    let count = entries.partition_point(|entry| *entry != [0; 12] && read(entry).0 < timestamp);
    let hint = read(entries.get(count.checked_sub(1)?)?);
    // Many batches can have one timestamp, so the segment alone cannot show that the offset is too high.
    let next = entries.get(count).filter(|entry| **entry != [0; 12]);
    (hint.0 < timestamp && next.is_none_or(|next| read(next).1 > hint.1)).then_some(hint)
}

//! Batches of delivery states, as they are stored, and how two sets of them are merged.
//!
//! B1  for each offset, the higher delivery count wins, and then the higher state; so the result does not
//!     depend on the order in which batches arrive
//! B2  merged batches are in the order of their offsets, do not overlap, and differ from their neighbours

use ottla_types::Offset;

/// State of a record in the log of the share coordinator. Unknown states are kept as they are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DeliveryState(pub i8);

impl DeliveryState {
    /// The record can be delivered.
    pub const AVAILABLE: Self = Self(0);
    /// A consumer has processed the record.
    pub const ACKNOWLEDGED: Self = Self(2);
    /// The record waits until its dead letter is written, and is then archived.
    pub const ARCHIVING: Self = Self(3);
    /// The record was rejected, or was delivered too often, or holds nothing for a consumer.
    pub const ARCHIVED: Self = Self(4);

    /// Whether nothing is left to do for the record.
    #[must_use]
    pub const fn is_finished(self) -> bool {
        matches!(self, Self::ACKNOWLEDGED | Self::ARCHIVED)
    }
}

/// Consecutive records with the same state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateBatch {
    /// Offset of the first record.
    pub first_offset: Offset,
    /// Offset of the last record.
    pub last_offset: Offset,
    /// Their state.
    pub state: DeliveryState,
    /// How often they were delivered.
    pub delivery_count: i16,
}

impl StateBatch {
    const fn rank(&self) -> (i16, i8) {
        (self.delivery_count, self.state.0)
    }
}

/// Merges two sets of batches (B1, B2). Either may be in any order and overlap itself. Batches that end before
/// they begin are ignored.
#[must_use]
pub fn merge(stored: &[StateBatch], given: &[StateBatch]) -> Vec<StateBatch> {
    overlay(&normalize(stored), &normalize(given))
}

/// Removes what lies below `start`.
pub(crate) fn cut(batches: &mut Vec<StateBatch>, start: Offset) {
    batches.retain(|batch| batch.last_offset >= start);
    for batch in batches {
        batch.first_offset = batch.first_offset.max(start);
    }
}

fn normalize(batches: &[StateBatch]) -> Vec<StateBatch> {
    match batches {
        [] => Vec::new(),
        [one] if one.first_offset > one.last_offset => Vec::new(),
        [one] => vec![*one],
        _ => {
            let (left, right) = batches.split_at(batches.len() / 2);
            overlay(&normalize(left), &normalize(right))
        }
    }
}

/// Merges two sets that each satisfy B2.
fn overlay(left: &[StateBatch], right: &[StateBatch]) -> Vec<StateBatch> {
    let (mut left, mut right) = (left.iter().copied(), right.iter().copied());
    let (mut a, mut b) = (left.next(), right.next());
    let mut merged = Vec::with_capacity(left.len() + right.len() + 2);
    loop {
        let (x, y) = match (a, b) {
            (None, None) => return merged,
            (Some(one), None) | (None, Some(one)) => {
                push(&mut merged, one);
                (a, b) = (left.next(), right.next());
                continue;
            }
            (Some(x), Some(y)) => (x, y),
        };
        // The next piece ends where either of the two begins or ends.
        let first_offset = x.first_offset.min(y.first_offset);
        let higher = if x.rank() >= y.rank() { x } else { y };
        let (last_offset, winner) = if x.first_offset == y.first_offset {
            (x.last_offset.min(y.last_offset), higher)
        } else if x.first_offset < y.first_offset {
            (x.last_offset.min(y.first_offset.plus(-1)), x)
        } else {
            (y.last_offset.min(x.first_offset.plus(-1)), y)
        };
        let piece = StateBatch {
            first_offset,
            last_offset,
            ..winner
        };
        push(&mut merged, piece);
        a = after(x, last_offset).or_else(|| left.next());
        b = after(y, last_offset).or_else(|| right.next());
    }
}

/// The part of `batch` behind `offset`.
fn after(batch: StateBatch, offset: Offset) -> Option<StateBatch> {
    (batch.last_offset > offset).then(|| StateBatch {
        first_offset: batch.first_offset.max(offset.next()),
        ..batch
    })
}

/// Appends a batch, and joins it with the last one if they are alike.
fn push(merged: &mut Vec<StateBatch>, batch: StateBatch) {
    match merged.last_mut() {
        Some(last)
            if last.last_offset.next() == batch.first_offset && last.rank() == batch.rank() =>
        {
            last.last_offset = batch.last_offset;
        }
        _ => merged.push(batch),
    }
}

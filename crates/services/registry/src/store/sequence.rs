//! Conditional appends, built from the sequence numbers of an idempotent producer.
//!
//! All instances write as one producer. The producer id names an offset, and the sequence number is the distance from it, so
//! each batch states the offset at which its writer expects it. The broker accepts each sequence number once, and only in
//! order. Of several batches that were decided from the same records, at most one is appended.
//!
//! The batch of another kind of writer does not advance the sequence. Our next batch then starts a new producer id. One that
//! was already under way lands behind its stated offset, and readers skip it. Its keys are then written again, so
//! that compaction does not keep it in place of a valid record.

use ottla_records::{BatchBuilder, BatchHeader, RecordDraft};
use ottla_schemas::subjects::Record;
use ottla_types::{
    ProducerEpoch, ProducerId, Saturate, WallMs, system_topics::FIRST_REGISTRY_PRODUCER,
};

use super::Failure;

/// The distance at which a new producer id starts, well before sequence numbers wrap.
const MAX_SEQUENCE: i32 = 1 << 30;

/// The writer of a batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Sequence {
    /// Another kind of registry or a tool. It also stands for an empty topic.
    #[default]
    Foreign,
    /// An instance of this registry, which has counted from this offset.
    From(i64),
    /// An instance of this registry, which has expected another offset.
    Misplaced,
}

impl Sequence {
    pub(super) fn of(header: &BatchHeader) -> Self {
        let start = header
            .producer_id()
            .0
            .saturating_sub(FIRST_REGISTRY_PRODUCER);
        if !(0..1 << 48).contains(&start) {
            Self::Foreign
        } else if start + i64::from(header.base_sequence()) == header.base_offset().0 {
            Self::From(start)
        } else {
            Self::Misplaced
        }
    }

    /// The batch with `records` for the offset `end`, which follows a batch with this sequence.
    pub(super) fn batch(self, end: i64, records: &[Record]) -> Result<Vec<u8>, Failure> {
        let start = match self {
            Self::From(start) if end - start < i64::from(MAX_SEQUENCE) => start,
            _ => end,
        };
        let mut batch = BatchBuilder::new().producer(
            ProducerId(FIRST_REGISTRY_PRODUCER + start),
            ProducerEpoch(0),
            (end - start).saturate(),
        );
        let now = wall_time();
        for record in records {
            batch.append(&RecordDraft::new(
                now,
                Some(&record.key),
                record.value.as_deref(),
            ));
        }
        batch
            .build()
            .map_err(|error| Failure::refusal(42209, error))
    }
}

#[expect(clippy::disallowed_methods, reason = "records get the current time")]
fn wall_time() -> WallMs {
    WallMs(
        std::time::SystemTime::now()
            .duration_since(std::time::UNIX_EPOCH)
            .map_or(0, |it| it.as_millis().saturate()),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The header of the batch that follows `last` at `expected`, once it is appended at `offset`.
    fn appended(last: Sequence, expected: i64, offset: i64) -> BatchHeader {
        let mut batch = last.batch(expected, &[Record::noop()]).unwrap();
        batch[..8].copy_from_slice(&offset.to_be_bytes());
        BatchHeader::parse(&batch).unwrap()
    }

    #[test]
    fn a_batch_states_its_offset() {
        let first = appended(Sequence::Foreign, 7, 7);
        assert_eq!(
            (Sequence::of(&first), first.base_sequence()),
            (Sequence::From(7), 0)
        );
        let second = appended(Sequence::From(7), 8, 8);
        assert_eq!(
            (second.producer_id(), second.base_sequence()),
            (first.producer_id(), 1)
        );
        assert_eq!(
            Sequence::of(&appended(Sequence::From(7), 8, 9)),
            Sequence::Misplaced
        );
    }

    #[test]
    fn the_sequence_starts_again_before_it_wraps() {
        let end = i64::from(MAX_SEQUENCE);
        assert_eq!(
            Sequence::of(&appended(Sequence::From(0), end, end)),
            Sequence::From(end)
        );
    }
}

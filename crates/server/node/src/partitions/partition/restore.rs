//! Appends of `ottla restore` and of links, which keep the offsets, timestamps and markers of their batches.
//!
//! Responsible for the checks of such batches. Not responsible for the right to send them.
//!
//! R1  while a topic has `ottla.restore.in.progress=true`, only these appends and the markers of open transactions add to its
//!     logs; otherwise these appends are refused (W1)
//! R2  an append takes effect as a whole, and only at the log end that its sender expects, so a lost or repeated request
//!     cannot leave a gap unnoticed
//! R3  restored producer ids are at least [`FIRST_RESTORED_PRODUCER`], which no controller reaches

use std::sync::Arc;

use ottla_records::{BatchView, stamp};
use ottla_storage::broker::Appended;
use ottla_types::{
    ErrorCode, Now, Offset, RequestToken, Saturate, system_topics::FIRST_RESTORED_PRODUCER,
};

use super::{
    Acks, Partition, ProduceRefusal, Produced,
    produce::{AppendFacts, Origin},
    progress::AppendTerms,
};
use crate::partitions::output::Output;

/// The highest offset that is accepted. It leaves room for the records that follow.
const MAX_OFFSET: i64 = 1 << 62;

/// Batches with valid checksums and ascending offsets.
#[derive(Debug)]
pub(crate) struct RestoredBatches {
    bytes: Vec<u8>,
    /// The position and base offset of each batch.
    places: Vec<(usize, Offset)>,
    first: Offset,
    last: Offset,
    expected_end: Offset,
}

impl RestoredBatches {
    pub(crate) const fn size(&self) -> usize {
        self.bytes.len()
    }

    /// Checks the records of a request whose sender expects the log to end at `expected_end`.
    pub(crate) fn check(records: &[u8], expected_end: Offset) -> Result<Self, ProduceRefusal> {
        Self::scan(records.to_vec(), expected_end, true)
    }

    /// Like [`Self::check`], for the batches of a link. Only the log compares their checksums.
    pub(super) fn of_link(bytes: Vec<u8>, expected_end: Offset) -> Result<Self, ProduceRefusal> {
        Self::scan(bytes, expected_end, false)
    }

    fn scan(
        bytes: Vec<u8>,
        expected_end: Offset,
        checks_crc: bool,
    ) -> Result<Self, ProduceRefusal> {
        let records = &bytes[..];
        let corrupt = |error| refusal(ErrorCode::CORRUPT_MESSAGE, format!("{error}"));
        let invalid = |message| Err(refusal(ErrorCode::INVALID_RECORD, message));
        let (mut places, mut next, mut rest) = (Vec::new(), expected_end, records);
        while !rest.is_empty() {
            let (batch, behind) = BatchView::parse(rest).map_err(corrupt)?;
            if checks_crc {
                batch.check_crc().map_err(corrupt)?;
            }
            let base = batch.base_offset();
            if base < next || !(0..MAX_OFFSET).contains(&base.0) || batch.last_offset_delta() < 0 {
                return invalid(format!("The batch at offset {base} is out of order."));
            }
            if batch.has_producer_id() && batch.producer_id().0 < FIRST_RESTORED_PRODUCER {
                return invalid(format!(
                    "The batch at offset {base} has a producer id that this cluster may assign."
                ));
            }
            places.push((records.len() - rest.len(), base));
            (next, rest) = (batch.next_offset(), behind);
        }
        let Some(&(_, first)) = places.first() else {
            return invalid("The request has no batch.".to_owned());
        };
        let last = next.plus(-1);
        // The log would append only some of them (R2).
        if places.len() > 1 && last.0.saturating_sub(expected_end.0) > i32::MAX.into() {
            return invalid("The batches span more offsets than a segment can.".to_owned());
        }
        Ok(Self {
            bytes,
            places,
            first,
            last,
            expected_end,
        })
    }
}

pub(super) fn refusal(code: ErrorCode, message: String) -> ProduceRefusal {
    ProduceRefusal {
        message: Some(message),
        ..ProduceRefusal::bare(code)
    }
}

impl Partition {
    /// Appends batches at their own offsets, with `acks=all`. `token` is that of the request to wake when they are committed.
    pub(crate) fn append_at_offsets(
        self: &Arc<Self>,
        now: Now,
        origin: Origin,
        mut batches: RestoredBatches,
        token: RequestToken,
        out: &mut Vec<Output>,
    ) -> Result<Produced, ProduceRefusal> {
        let facts = AppendFacts {
            acks: Acks::All,
            token,
            bytes: batches.bytes.len().saturate(),
            sent_bytes: batches.bytes.len().saturate(),
            is_converted: false,
        };
        let write = |terms| vec![self.write_restored(now, terms, &mut batches)];
        self.append_in(now, origin, std::iter::once(facts), write, out)
            .pop()
            .unwrap_or_else(|| Err(ProduceRefusal::bare(ErrorCode::UNKNOWN_SERVER_ERROR)))
    }

    /// Called with the append lock; waits for the disk.
    fn write_restored(
        &self,
        now: Now,
        terms: AppendTerms,
        batches: &mut RestoredBatches,
    ) -> Result<Appended, ProduceRefusal> {
        let check = self.check_in_service().and(terms.for_acks_all);
        check.map_err(ProduceRefusal::bare)?;
        let log = self.log();
        let (end, expected) = (log.log_end_offset(), batches.expected_end);
        let is_empty = log.log_start_offset() == end;
        // An earlier attempt may have moved the start of an empty log, and then failed.
        let is_expected = end == expected || is_empty && (expected..=batches.first).contains(&end);
        if !is_expected {
            let message = format!(
                "The log ends at offset {end}, not at {expected}. Offsets {} to {} were not appended.",
                batches.first, batches.last
            );
            return Err(refusal(ErrorCode::OFFSET_OUT_OF_RANGE, message));
        }
        if is_empty && batches.first > end {
            // The followers find their offset out of range, and restart there too.
            log.truncate_fully_and_start_at(now, batches.first)
                .map_err(|error| ProduceRefusal::of_append(&error.into(), self))?;
        }
        for (position, base) in &batches.places {
            let header = batches.bytes.get_mut(*position..);
            if let Some(header) = header.and_then(|it| it.first_chunk_mut()) {
                stamp(header, *base, terms.leader_epoch);
            }
        }
        log.append_as_follower(now, &batches.bytes, terms.leader_epoch)
            .map_err(|error| ProduceRefusal::of_append(&error, self))
    }
}

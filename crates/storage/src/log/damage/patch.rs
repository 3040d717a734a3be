//! The first two steps of a repair: another replica reads intact batches, and this one accepts them.

use std::{collections::BTreeSet, ops::Range};

use ottla_records::{AnyBatch, any_batches};
use ottla_types::Offset;

use super::{
    tolerant::TolerantFile,
    walk::{Item, Walk, epoch_of, offsets_of},
};
use crate::{
    fault::Fault,
    file_names::Kind,
    log::{AbortedTransaction, Repair, StorageError},
};

/// All batches that a replica has for a range of offsets. Compaction may have left none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Patch {
    /// The offsets.
    pub offsets: Range<Offset>,
    /// The batches.
    pub records: Vec<u8>,
}

impl Repair<'_> {
    /// Reads about `max_bytes` of checked batches for another replica. The patch begins after `offset` if this log
    /// lacks that too, and ends at `offset` if the log has nothing more.
    ///
    /// # Errors
    /// When the segment cannot be opened.
    pub fn read_intact(&self, offset: Offset, max_bytes: usize) -> Result<Patch, StorageError> {
        self.log.consistently(|view| {
            let from = offset.max(self.log.tiering().local_start_offset());
            let mut patch = Patch {
                offsets: from..from,
                records: Vec::new(),
            };
            let index = view.floor(from);
            let Some(segment) = view.segments.get(index).filter(|_| from < view.end) else {
                return Ok(self.log.read_quarantined(from, max_bytes)?);
            };
            let end = view
                .segments
                .get(index + 1)
                .map_or(view.end, |it| Offset(it.base()));
            let file = segment.log().and_then(|it| TolerantFile::new(Ok(it)));
            let file = file.map_err(|error| Fault::new("open", &segment.path(Kind::Log), error))?;
            let mut walk = Walk::new(file, 0..view.size_of(index), Offset(segment.base())..end);
            // The index may be damaged too. The walk then begins at the first batch.
            if let Ok(position) = segment.floor_position(from.0)
                && walk
                    .intact_at(position)
                    .is_some_and(|it| offsets_of(&it).start <= from)
            {
                walk.bytes.start = position;
            }
            while patch.records.len() < max_bytes {
                let missing_to = match walk.next() {
                    Some(Item::Batch(_, batch)) => {
                        if batch.header().last_offset() >= from {
                            let expected = self.log.epoch_at(batch.header().last_offset());
                            if epoch_of(&batch.header())
                                .zip(expected)
                                .is_some_and(|(a, b)| a != b)
                            {
                                segment.health.suspect();
                            }
                            patch.records.extend(batch.bytes());
                            patch.offsets.end = offsets_of(&batch.header()).end;
                        }
                        continue;
                    }
                    Some(Item::Hole(hole)) => hole.offsets.end,
                    None if patch.offsets.end == end => break,
                    None if segment
                        .is_compacted_from(patch.offsets.end, self.log.config().compact)
                        && segment.health.next_hole(patch.offsets.end).is_none() =>
                    {
                        patch.offsets.end = end;
                        break;
                    }
                    None => end,
                };
                segment.health.suspect();
                if !patch.records.is_empty() {
                    break;
                }
                patch.offsets = missing_to.max(from)..missing_to.max(from);
            }
            Ok(patch)
        })
    }

    /// The first part of another replica's `offer` that can replace the `wanted` offsets (H2). `aborted` are that
    /// replica's aborted transactions in the offer.
    ///
    /// # Errors
    /// When the transaction index cannot be read.
    pub fn accept_patch(
        &self,
        wanted: &Range<Offset>,
        offer: &Patch,
        aborted: &[AbortedTransaction],
    ) -> Result<Option<Patch>, StorageError> {
        let start = offer.offsets.start.max(wanted.start);
        let mut patch = Patch {
            offsets: start..start,
            records: Vec::new(),
        };
        let (is_compacted, stable) = (
            self.log.config().compact,
            self.log.last_stable_offset(self.log.log_end_offset()),
        );
        let (mut aborted, mut aborting) = (aborted.to_vec(), BTreeSet::new());
        let mut end = offer.offsets.end.min(wanted.end);
        for batch in any_batches(&offer.records) {
            let Some(batch) = batch.ok().filter(|it| it.check_crc().is_ok()) else {
                end = patch.offsets.end;
                break;
            };
            let offsets = offsets_of(&batch.header());
            if offsets.start >= end {
                break;
            }
            let lowest = self.log.epoch_at(offsets.start.max(start));
            // A copy of a compacted log knows an epoch only from its first remaining batch on.
            let highest = if is_compacted {
                self.log.epoch_at(wanted.end)
            } else {
                lowest
            };
            let epoch = epoch_of(&batch.header());
            let is_ours =
                epoch.is_none() || lowest.is_none() || (lowest..=highest).contains(&epoch);
            let follows = offsets.start >= patch.offsets.end
                || patch.offsets.is_empty() && offsets.end > start;
            if !is_ours || !follows || offsets.end > end {
                end = patch.offsets.end;
                break;
            }
            patch.offsets.start = patch.offsets.start.min(offsets.start.max(wanted.start));
            patch.offsets.end = offsets.end;
            if let AnyBatch::V2(batch) = &batch
                && is_compacted
                && batch.is_transactional()
            {
                let producer = batch.producer_id();
                aborting.extend(
                    aborted
                        .extract_if(.., |it| it.first_offset < offsets.end)
                        .map(|it| it.producer_id),
                );
                if batch.is_control() {
                    aborting.remove(&producer);
                } else if aborting.contains(&producer) && offsets.end <= stable {
                    // If compaction has removed the transaction from the index, its records would look committed.
                    let known = self.log.aborted_transactions(offsets.start, offsets.end)?;
                    if known.iter().all(|it| it.producer_id != producer) {
                        continue;
                    }
                }
            }
            patch.records.extend(batch.bytes());
        }
        patch.offsets.end = end;
        Ok(Some(patch).filter(|it| !it.offsets.is_empty()))
    }
}

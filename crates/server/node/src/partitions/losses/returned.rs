//! Withdraws the recorded holes whose records are back, as after a temporary read error or a restored file.
//!
//! A follower that has copied a log with such a hole has a plain gap there. It makes that a hole too, so that it gets the records
//! if they come back.

use std::{collections::BTreeMap, ops::Range};

use ottla_records::{AnyBatch, any_batches};
use ottla_storage::{
    Log,
    broker::{CleanError, StorageError},
};
use ottla_types::{
    Mono, Now, Offset,
    loss::{Loss, cause},
};
use tracing::{debug, info};

use super::Losses;
use crate::{
    partitions::{CleaningFault, Component, Output, Partition, output::DiskTask, scrub::without},
    support::with_causes,
};

const READ_BYTES: usize = 1 << 20;

impl Component<'_, Losses> {
    /// Has each replica read the lost offsets at which it knows no damage, unless it has read the same ones before.
    pub(super) fn search_returned(&self, out: &mut Vec<Output>) {
        let ids = self.own.0.lock().partitions();
        let hosted = ids.into_iter().filter_map(|id| self.hosted.in_service(id));
        let mut found = Vec::new();
        for partition in hosted.filter(|it| it.log().repair().suspect_segment().is_none()) {
            for loss in self
                .recorded_holes(&partition)
                .into_iter()
                .filter(Loss::is_open)
            {
                let state = (undamaged(&partition, &loss), partition.is_led());
                found.push((state, loss, partition.clone()));
            }
        }
        let mut state = self.own.0.lock();
        let before: BTreeMap<_, _> = std::mem::take(&mut state.searched);
        for (ranges, loss, partition) in found {
            let is_new = !ranges.0.is_empty() && before.get(&loss) != Some(&ranges);
            state.searched.insert(loss.clone(), ranges);
            if is_new {
                out.push(DiskTask::background(
                    &partition,
                    move |hosted, partition, now, out| {
                        if let Err(error) = hosted.losses().review_loss(now, partition, &loss, out)
                        {
                            debug!(
                                "Cannot look for the lost records of {} yet: {}",
                                partition.name(),
                                with_causes(&error)
                            );
                            hosted.losses.0.lock().searched.remove(&loss);
                        }
                        hosted.scrubber().check_suspects(now.mono, partition, out);
                    },
                ));
            }
        }
    }

    /// Reads the offsets of a loss at which the log knows no damage. Waits for the disk.
    fn review_loss(
        &self,
        now: Now,
        partition: &Partition,
        loss: &Loss,
        out: &mut Vec<Output>,
    ) -> Result<(), CleaningFault> {
        let (log, mut returned) = (partition.log(), Vec::new());
        for range in undamaged(partition, loss) {
            let parts = readable(&log, &range).map_err(CleanError::from)?;
            let is_copied = parts.is_empty()
                && log.repair().is_replicated()
                && loss.end <= log.log_end_offset();
            if is_copied && loss.cause == cause::MISSING {
                let base = log.segment_base_at(range.start);
                self.hosted
                    .cleaning()
                    .rewrite_segment(partition, base, || log.repair().make_hole(now, range))?;
                self.hosted.scrubber().note_damage(now.mono, partition, out);
            }
            returned.extend(parts);
        }
        if partition.is_led() {
            self.withdraw(now.mono, partition, loss, &returned, out);
        }
        Ok(())
    }

    /// Replaces a record by those for its offsets that have not `returned`.
    fn withdraw(
        &self,
        now: Mono,
        partition: &Partition,
        loss: &Loss,
        returned: &[Range<Offset>],
        out: &mut Vec<Output>,
    ) {
        let mut state = self.own.0.lock();
        if !returned.is_empty() && state.of(loss.id).contains(loss) {
            let rest = without(&[loss.offsets()], returned);
            let part = if rest.is_empty() { "all" } else { "some" };
            info!(
                "{} can read {part} of its lost {loss} again.",
                partition.name()
            );
            state.remove(loss);
            for other in state.of(loss.id) {
                if rest.is_empty() && other.cause == cause::TRANSACTION && other.end == loss.start {
                    state.remove(&other);
                }
            }
            for offsets in rest {
                state.add(
                    now,
                    Loss::new(loss.id, offsets, loss.epoch, &loss.cause, loss.time),
                );
            }
            state.advance(now, out);
            drop(state);
            self.hosted.observer.records_returned(partition, out);
        }
    }
}

/// The offsets of `loss` that are in the local log, and in none of its known holes.
fn undamaged(partition: &Partition, loss: &Loss) -> Vec<Range<Offset>> {
    let log = partition.log();
    let local =
        loss.start.max(log.tiering().local_start_offset())..loss.end.min(log.log_end_offset());
    let holes = log
        .repair()
        .damaged_segments()
        .into_iter()
        .flat_map(|it| it.holes);
    without(&[local], &Vec::from_iter(holes))
}

/// The intact parts of `range`. A mere gap has none, since it may stand for records that were given up.
fn readable(log: &Log, range: &Range<Offset>) -> Result<Vec<Range<Offset>>, StorageError> {
    let (mut parts, mut has_batch, mut next) = (Vec::new(), false, range.start);
    while next < range.end {
        let patch = log.repair().read_intact(next, READ_BYTES)?;
        if patch.offsets.end <= next {
            break;
        }
        let mut batches = any_batches(&patch.records).map_while(Result::ok);
        // A follower may have markers that its leader has sent in the place of the lost records.
        has_batch |= batches.any(|it| {
            let is_marker = matches!(&it, AnyBatch::V2(it) if it.is_control());
            range.contains(&it.header().last_offset())
                && !(is_marker && log.repair().is_replicated())
        });
        next = patch.offsets.end;
        parts.push(patch.offsets.start..next.min(range.end));
    }
    parts.retain(|it| has_batch && !it.is_empty());
    Ok(parts)
}

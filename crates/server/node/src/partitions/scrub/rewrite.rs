//! Writes the replacement of a damaged segment, in as many steps as its batches take to fetch.
//!
//! W1  a repair writes each byte of its segment once
//! W2  a repair leaves producers a margin of space. Without it, the repair removes what it has written, and waits

use std::{path::Path, sync::Arc};

use ottla_storage::broker::{CleanError, Footprint};
use ottla_types::{Now, Offset, Saturate};
use tracing::{debug, info, warn};

use super::{
    Scrubber,
    repairs::{Fetchings, describe, without},
};
use crate::{
    health::{Problem, Severity},
    partitions::{
        CleaningFault, Component, Output, Partition,
        partition::{Claim, SEGMENT_FILES},
    },
    support::{Summary, with_causes},
};

/// A repair that makes a log grow leaves this many times that growth usable, but at most a tenth of the volume.
const MARGIN_PER_BYTE: u64 = 100;

/// Whether the volume of a partition had `bytes` usable at its last measurement. No disk access.
pub(super) fn may_fit(partition: &Partition, bytes: u64) -> bool {
    let account = partition.directory_space().volume().latest();
    account.is_none_or(|it| it.bytes.usable() >= bytes)
}

impl Fetchings {
    /// An estimate of the bytes that are still to be fetched, from the size of the records so far.
    fn unfetched_bytes(&self) -> u64 {
        let Some(limit) = self.limit else { return 0 };
        let count = |ranges: &mut dyn Iterator<Item = (Offset, Offset)>| -> u128 {
            ranges
                .map(|(start, end)| (end.0 - start.0).max(0))
                .sum::<i64>()
                .unsigned_abs()
                .into()
        };
        let done = count(
            &mut self
                .patches
                .iter()
                .map(|it| (it.offsets.start, it.offsets.end)),
        );
        let left = count(
            &mut self
                .missing(&self.segment.holes)
                .into_iter()
                .map(|it| (it.start.max(limit), it.end)),
        );
        let bytes = u128::from(self.written_bytes + self.bytes()) * left / done.max(1);
        // No segment is larger.
        bytes
            .min(i32::MAX.unsigned_abs().into())
            .try_into()
            .unwrap_or(u64::MAX)
    }
}

impl Component<'_, Scrubber> {
    /// Writes the batches that an attempt has fetched up to its limit, and has it continue. Returns whether there was progress.
    pub(super) fn write_part(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        mut fetched: Fetchings,
        out: &mut Vec<Output>,
    ) -> bool {
        let (log, base) = (partition.log(), fetched.segment.base());
        let limit = fetched.limit.unwrap_or(base);
        let count = fetched
            .patches
            .partition_point(|it| it.offsets.start < limit);
        let outcome = self.admit_repair(partition, &fetched).then(|| {
            self.hosted.cleaning().rewrite_segment(partition, base, || {
                let begun = fetched.repair.take();
                let repair =
                    begun.map_or_else(|| log.repair().begin_repair(now, &fetched.segment), Ok)?;
                log.repair().continue_repair(
                    repair,
                    &fetched.patches[fetched.written..count],
                    &fetched.aborted,
                    limit,
                )
            })
        });
        partition.report_log_failure(out);
        let Some(Ok(repair)) =
            outcome.map(|it| it.inspect_err(|error| log_failure(partition, base, error)))
        else {
            fetched.repair.inspect(|it| log.repair().abandon_repair(it));
            return false;
        };
        for patch in &mut fetched.patches[..count] {
            let bytes: u64 = std::mem::take(&mut patch.records).len().saturate();
            fetched.written_bytes += bytes;
        }
        (fetched.repair, fetched.written) = (Some(repair), count);
        fetched.aborted.clear();
        self.with_repair((partition.id(), base), |it| {
            it.paused = Some(Box::new(fetched))
        });
        true
    }

    /// Writes the rest of a segment, and replaces the damaged one. Returns whether there was progress.
    pub(super) fn write_rest(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        fetched: &mut Fetchings,
        out: &mut Vec<Output>,
    ) -> bool {
        if !self.admit_repair(partition, fetched) {
            return false;
        }
        let (log, base) = (partition.log(), fetched.segment.base());
        let outcome = self.hosted.cleaning().rewrite_segment(partition, base, || {
            let (patches, aborted) = (&fetched.patches[fetched.written..], &fetched.aborted);
            match fetched.repair.take() {
                Some(repair) => log.repair().finish_repair(now, repair, patches, aborted),
                None => log
                    .repair()
                    .patch_segment_with(now, &fetched.segment, patches, aborted),
            }
        });
        match &outcome {
            Ok(is_whole) => self.note_rewritten(partition, fetched, *is_whole),
            Err(error) => log_failure(partition, base, error),
        }
        partition.report_log_failure(out);
        outcome.is_ok()
    }

    fn note_rewritten(&self, partition: &Partition, fetched: &Fetchings, is_whole: bool) {
        let (segment, name) = (&fetched.segment, partition.name());
        let (base, bytes) = (segment.base(), fetched.written_bytes + fetched.bytes());
        if bytes == 0 && !segment.has_bad_index()
            || !fetched.patches.is_empty() && fetched.sources.is_empty()
        {
            return info!(
                "Rewrote segment {base} of {name} without the records that were deleted or given up."
            );
        }
        let mut state = self.own.state.lock();
        state.repaired_segments += u64::from(is_whole);
        state.repaired_bytes += bytes;
        drop(state);
        let all = [&segment.holes[..], &segment.doubts].concat();
        let repaired = Vec::from_iter(
            all.chunks(1)
                .flat_map(|it| without(it, &fetched.missing(it))),
        );
        if repaired.is_empty() {
            warn!("Rewrote segment {base} of {name}, whose indexes were damaged. Check the disk.");
        } else {
            let sources: Summary = fetched.sources.iter().collect();
            info!(
                "Repaired offsets {} of {name} from {sources}.",
                describe(&repaired)
            );
        }
        if !segment.doubts.is_empty() {
            partition.log().repair().suspect(base);
        }
    }

    /// Whether the rest of a repair fits (W2). Otherwise the repair waits until it may. Waits for the disk.
    fn admit_repair(&self, partition: &Partition, fetched: &Fetchings) -> bool {
        let (segment, space) = (&fetched.segment, partition.directory_space());
        let to_fetch = fetched.bytes() + fetched.unfetched_bytes();
        let to_write = to_fetch
            + if fetched.repair.is_none() {
                segment.size()
            } else {
                0
            };
        let claim = Claim::Producer.in_topic(partition.topic());
        let account = space.volume().measure().map(|it| it.bytes);
        // The coordinators' topics may use the reserve.
        let needs = account
            .filter(|_| claim == Claim::Producer)
            .map_or(0, |it| {
                let growth = if segment.is_missing() {
                    fetched.written_bytes + to_fetch
                } else {
                    0
                };
                let margin = growth.saturating_mul(MARGIN_PER_BYTE).min(it.total / 10);
                to_write + margin.max(it.reserved.min(to_write))
            });
        let fits = account.is_none_or(|it| it.usable() >= needs)
            && space
                .volume()
                .has_room(claim, Footprint::new(to_write, SEGMENT_FILES));
        let needs = (!fits).then_some(needs + fetched.written_bytes);
        let waited = self.with_repair((partition.id(), segment.base()), |it| {
            it.has_source |= !fetched.sources.is_empty();
            std::mem::replace(&mut it.needs, needs)
        });
        if !fits && waited.is_none() {
            warn!(
                "The repair of segment {} of {} waits for space, since producers need what is left.",
                segment.base(),
                partition.name()
            );
        }
        fits
    }

    /// Adds a problem for each replica whose repair waits for space.
    pub(in crate::partitions) fn report_waiting_repairs(&self, problems: &mut Vec<Problem>) {
        let state = self.own.state.lock();
        let waiting = state.repairs.iter().filter(|it| it.1.needs.is_some());
        let mut ids = Vec::from_iter(waiting.map(|(key, _)| key.0));
        drop(state);
        ids.dedup();
        for partition in ids.into_iter().filter_map(|id| self.hosted.in_service(id)) {
            let text = format!(
                "The repair of {} waits for space in {}, since producers need what is left. Enlarge the disk, lower retention, or \
                 move partitions away.",
                partition.name(),
                partition
                    .log()
                    .dir()
                    .parent()
                    .unwrap_or_else(|| Path::new(""))
                    .display()
            );
            let problem = Problem::new(Severity::Degraded, "a repair waits for space", text);
            problems.push(problem.of_topic(partition.topic()));
        }
    }
}

fn log_failure(partition: &Partition, base: Offset, error: &CleaningFault) {
    let name = partition.name();
    match error {
        CleaningFault::Log(CleanError::Interrupted) => {
            debug!("The repair of {name} starts again, since its log has changed.")
        }
        error => warn!(
            "Cannot repair segment {base} of {name} yet: {}",
            with_causes(error)
        ),
    }
}

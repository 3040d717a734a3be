//! The open repairs: when each is tried, and the use of the batches that were fetched for it.

use std::{collections::BTreeSet, ops::Range, sync::Arc, time::Duration};

use ottla_storage::broker::{
    AbortedTransaction, DamagedSegment, Patch, SegmentRepair, directory::inventory::ReplicaId,
};
use ottla_types::{
    Mono, Now, Offset, Saturate, Uuid,
    loss::{Loss, cause},
};
use tracing::{error, info, warn};

use super::{Scrubber, rewrite};
use crate::{
    partitions::{CheckpointScope, Component, DirectoryError, Output, Partition, output::DiskTask},
    support::{Summary, with_causes},
};

/// A replica, and the base offset of its damaged segment; `NONE` for the missing end of its log.
pub(crate) type RepairId = (ReplicaId, Offset);

const MAX_RUNNING: usize = 4;
/// The pause after a failed attempt doubles between these limits.
const FIRST_PAUSE: Duration = Duration::from_millis(500);
const LONGEST_PAUSE: Duration = Duration::from_secs(8);
/// The interval at which a segment with unreadable bytes is read again.
const REREAD_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct Repair {
    pub(super) holes: Vec<Range<Offset>>,
    /// The offsets that no copy had in the last attempt that reached all (S3).
    pub(super) lost: Vec<Range<Offset>>,
    /// The holes that readers pass.
    pub(super) bridged: Vec<Range<Offset>>,
    /// Whether the next attempt follows the running one at once.
    is_due_again: bool,
    /// The first offsets of the lost holes whose transactions are on record.
    examined: Vec<Offset>,
    is_running: bool,
    /// Whether the stored recovery point is past the segment.
    is_closed: bool,
    not_before: Mono,
    pause: Duration,
    next_reread: Mono,
    /// The log end after the last salvage.
    salvaged_to: Option<Offset>,
    /// The attempt that has written a part of the segment, and continues next.
    pub(super) paused: Option<Box<Fetchings>>,
    /// The usable bytes that the repair waits for.
    pub(super) needs: Option<u64>,
    /// Whether another copy has sent records for the segment.
    pub(super) has_source: bool,
}

/// The result of asking the other copies for the missing offsets of a segment.
#[derive(Debug)]
pub(crate) struct Fetchings {
    pub(crate) segment: DamagedSegment,
    /// In offset order.
    pub(crate) patches: Vec<Patch>,
    /// The aborted transactions that the copies have named with the patches.
    pub(crate) aborted: Vec<AbortedTransaction>,
    /// The copies that have contributed.
    pub(crate) sources: BTreeSet<String>,
    /// Whether a replica with committed records on both sides of an unexplained gap has that gap too.
    pub(crate) is_gap_shared: bool,
    /// Whether a replica has the same batch where the local leader epochs expect another one.
    pub(crate) are_epochs_wrong: bool,
    pub(crate) has_all_answers: bool,
    /// The offset up to which all copies were asked, if the attempt pauses there to write what it has.
    pub(crate) limit: Option<Offset>,
    /// The new segment, the number of patches that are in it, and their bytes. Those patches no longer have their records.
    pub(super) repair: Option<SegmentRepair>,
    pub(super) written: usize,
    pub(super) written_bytes: u64,
}

impl Fetchings {
    pub(crate) const fn new(segment: DamagedSegment) -> Self {
        Self {
            segment,
            patches: Vec::new(),
            aborted: Vec::new(),
            sources: BTreeSet::new(),
            is_gap_shared: false,
            are_epochs_wrong: false,
            has_all_answers: true,
            limit: None,
            repair: None,
            written: 0,
            written_bytes: 0,
        }
    }
    /// The parts of `ranges` without a patch.
    pub(crate) fn missing(&self, ranges: &[Range<Offset>]) -> Vec<Range<Offset>> {
        without(
            ranges,
            &Vec::from_iter(self.patches.iter().map(|it| it.offsets.clone())),
        )
    }

    /// The bytes of the patches that are not written yet.
    pub(crate) fn bytes(&self) -> u64 {
        self.patches
            .iter()
            .map(|it| it.records.len())
            .sum::<usize>()
            .saturate()
    }
}

/// The parts of `ranges` outside of `removed`.
pub(in crate::partitions) fn without(
    ranges: &[Range<Offset>],
    removed: &[Range<Offset>],
) -> Vec<Range<Offset>> {
    let (mut rest, mut removed) = (Vec::new(), removed.to_vec());
    removed.sort_by_key(|it| it.start);
    for range in ranges {
        let mut start = range.start;
        for other in removed
            .iter()
            .filter(|it| it.start < range.end && range.start < it.end)
        {
            rest.push(start..other.start);
            start = start.max(other.end);
        }
        rest.push(start..range.end);
    }
    rest.retain(|it| !it.is_empty());
    rest
}

pub(super) fn describe(ranges: &[Range<Offset>]) -> Summary {
    ranges
        .iter()
        .map(|it| format!("{} to {}", it.start, it.end.plus(-1)))
        .collect()
}

impl Component<'_, Scrubber> {
    /// Brings the repairs of a replica up to date with the damage that its log knows.
    pub(in crate::partitions) fn note_damage(
        &self,
        now: Mono,
        partition: &Partition,
        out: &mut Vec<Output>,
    ) {
        let given_up = self.given_up(partition);
        let (id, mut state) = (partition.id(), self.own.state.lock());
        let segments = partition.log().repair().damaged_segments();
        let own = (id, Offset(0))..=(id, Offset(i64::MAX));
        let is_over = |(_, base): &RepairId, it: &mut Repair| {
            !it.is_running && it.paused.is_none() && segments.iter().all(|it| it.base() != *base)
        };
        let mut has_changed = state.repairs.extract_if(own, is_over).count() > 0;
        for segment in &segments {
            let repair = state.repairs.entry((id, segment.base())).or_default();
            // A gap counts as damage once an attempt has not explained it.
            let gap = segment
                .unexplained_gap()
                .filter(|_| repair.pause > Duration::ZERO);
            let holes: Vec<_> = segment.holes.iter().chain(gap).cloned().collect();
            let new = without(&holes, &repair.holes);
            if !new.is_empty() {
                log_holes(partition, segment, &new);
                (has_changed, repair.not_before) = (true, now);
            }
            repair.lost = without(&repair.lost, &without(&repair.lost, &holes));
            (repair.holes, repair.bridged) = (holes, segment.bridged());
            if !repair.is_running && now >= repair.not_before {
                self.hosted
                    .fetcher_routes()
                    .wake_repairs(partition.directory(), out);
            }
        }
        let lost = state
            .repairs
            .range((id, Offset(0))..=(id, Offset(i64::MAX)));
        let lost = Vec::from_iter(lost.flat_map(|(_, it)| it.lost.clone()));
        let open = without(&lost, &given_up);
        partition.set_lost(open.clone().into(), open != lost);
        drop(state);
        if has_changed {
            self.scrub_soon(partition);
            self.hosted.log_reports().report_logs(now, out);
            self.hosted.assignments().review_directory(partition, out);
        }
    }

    /// The offsets of the holes whose loss is acknowledged.
    fn given_up(&self, partition: &Partition) -> Vec<Range<Offset>> {
        let recorded = self.hosted.losses().recorded_holes(partition).into_iter();
        recorded
            .filter(|it| !it.is_open())
            .map(|it| it.offsets())
            .collect()
    }

    /// Whether each missing record of a replica is with another replica that serves it, or its loss is on record.
    pub(in crate::partitions) fn is_accounted_for(&self, now: Mono, partition: &Partition) -> bool {
        let recorded = self.hosted.losses().recorded_holes(partition);
        let recorded = Vec::from_iter(recorded.iter().map(Loss::offsets));
        let is_stored = !self.hosted.losses().awaits_record(now, partition.id());
        let (segments, state) = (
            partition.log().repair().damaged_segments(),
            self.own.state.lock(),
        );
        segments.iter().filter(|it| it.is_missing()).all(|segment| {
            // A leader that nobody can replace needs the space of the deleted file for its repair.
            let repair = state.repairs.get(&(partition.id(), segment.base()));
            repair.is_some_and(|it| it.has_source && (!partition.is_led() || it.needs.is_some()))
                || is_stored && without(&segment.holes, &recorded).is_empty()
        })
    }

    /// Drops the repairs that are no longer needed, adds those of short logs, and starts those that are due.
    pub(super) fn review_repairs(&self, now: Mono, out: &mut Vec<Output>) {
        let mut short = self.hosted.log_reports().leaderless();
        short.retain(|id| {
            self.hosted
                .in_service(*id)
                .is_some_and(|it| it.salvage_epoch().is_some())
        });
        let mut state = self.own.state.lock();
        state.repairs.retain(|(id, base), it| {
            it.is_running
                || self.hosted.in_service(*id).is_some()
                    && (*base != Offset::NONE || short.contains(id))
        });
        for id in &short {
            state.repairs.entry((*id, Offset::NONE)).or_default();
        }
        let replicas: BTreeSet<_> = state.repairs.keys().map(|(id, _)| *id).collect();
        drop(state);
        for partition in replicas
            .into_iter()
            .filter_map(|id| self.hosted.in_service(id))
        {
            self.note_damage(now, &partition, out);
        }
        for partition in short.iter().filter_map(|id| self.hosted.in_service(*id)) {
            self.hosted
                .fetcher_routes()
                .wake_repairs(partition.directory(), out);
        }
    }

    /// Begins the attempt in a log directory that has waited longest. The caller ends it with [`Scrubber::repair_fetched`].
    pub(crate) fn take_repair(
        &self,
        now: Mono,
        directory: Uuid,
    ) -> Option<(RepairId, Arc<Partition>, Option<Box<Fetchings>>)> {
        let inside = |id| {
            self.hosted
                .in_service(id)
                .filter(|it| it.directory() == directory)
        };
        let mut state = self.own.state.lock();
        let mut running = state.repairs.iter().filter(|(_, it)| it.is_running);
        // Each directory may run one attempt, since the others may wait for a disk that hangs.
        if running.clone().count() >= MAX_RUNNING && running.any(|(key, _)| inside(key.0).is_some())
        {
            return None;
        }
        let due = state
            .repairs
            .iter_mut()
            .filter(|(_, it)| !it.is_running && now >= it.not_before)
            .filter_map(|(key, it)| Some((key, it, inside(key.0)?)))
            .filter(|(_, repair, it)| repair.needs.is_none_or(|bytes| rewrite::may_fit(it, bytes)))
            // A short log is completed only after its fetcher has given it up, which may still truncate it.
            .filter(|((_, base), _, it)| {
                *base != Offset::NONE || self.hosted.fetcher_routes().route_of(it).is_none()
            });
        let (key, repair, partition) = due.min_by_key(|(_, it, _)| it.not_before)?;
        repair.is_running = true;
        Some((*key, partition, repair.paused.take()))
    }

    /// Makes all repairs due.
    pub(in crate::partitions) fn retry_repairs(&self, out: &mut Vec<Output>) {
        for ((id, _), repair) in &mut self.own.state.lock().repairs {
            (repair.not_before, repair.is_due_again) = (Mono(0), repair.is_running);
            repair.needs = repair.needs.map(|_| 0);
            if let Some(partition) = self.hosted.in_service(*id) {
                self.hosted
                    .fetcher_routes()
                    .wake_repairs(partition.directory(), out);
            }
        }
    }

    /// Records and returns a leader's holes that no copy has. A follower may lack what its leader has just deleted.
    fn record_holes(
        &self,
        now: Now,
        partition: &Partition,
        out: &mut Vec<Output>,
    ) -> Vec<Range<Offset>> {
        let (id, mut all) = (partition.id(), Vec::new());
        let segments = partition.log().repair().damaged_segments();
        // Adjacent holes are one loss, so each gets its first attempt before any is recorded.
        let is_new = |it: &DamagedSegment| {
            !it.holes.is_empty() && self.with_repair((id, it.base()), |it| it.pause.is_zero())
        };
        if !partition.is_led() || segments.iter().any(is_new) {
            return all;
        }
        let mut losses = Vec::<Loss>::new();
        for segment in &segments {
            let cause = if segment.is_missing() {
                cause::MISSING
            } else {
                cause::DAMAGED
            };
            let waiting =
                self.with_repair((id, segment.base()), |it| without(&segment.holes, &it.lost));
            for offsets in without(&segment.holes, &waiting) {
                let loss = Loss::new(id, offsets, partition.leader_epoch(), cause, now.wall);
                self.record_transactions(now, (partition, segment), &loss, out);
                all.push(loss.offsets());
                match losses
                    .last_mut()
                    .filter(|it| it.end == loss.start && it.cause == cause)
                {
                    Some(last) => last.end = loss.end,
                    None => losses.push(loss),
                }
            }
        }
        for loss in &losses {
            self.hosted
                .losses()
                .record_loss(now.mono, partition, loss, out);
        }
        all
    }

    /// Records the transactions before a hole that count as aborted because of it. Reads the segment once for each hole.
    fn record_transactions(
        &self,
        now: Now,
        (partition, segment): (&Partition, &DamagedSegment),
        hole: &Loss,
        out: &mut Vec<Output>,
    ) {
        let key = (partition.id(), segment.base());
        if self.with_repair(key, |it| it.examined.contains(&hole.start)) {
            return;
        }
        match partition
            .log()
            .repair()
            .first_interrupted(segment, hole.offsets())
        {
            Ok(first) => {
                let offsets = first
                    .map_or(hole.start, |it| it.max(partition.log().log_start_offset()))
                    ..hole.start;
                let loss = Loss::new(hole.id, offsets, hole.epoch, cause::TRANSACTION, hole.time);
                self.hosted
                    .losses()
                    .record_loss(now.mono, partition, &loss, out);
                self.with_repair(key, |it| it.examined.push(hole.start));
            }
            Err(error) => warn!(
                "Cannot find the transactions at the lost offsets of {} yet: {}",
                partition.name(),
                with_causes(&error)
            ),
        }
    }

    /// Adds a patch without records for each hole whose loss is acknowledged, unless the attempt has found records.
    fn add_gaps(&self, now: Mono, partition: &Partition, fetched: &mut Fetchings) {
        if fetched.bytes() + fetched.written_bytes > 0
            || self.hosted.losses().awaits_record(now, partition.id())
        {
            return;
        }
        let (holes, given_up) = (&fetched.segment.holes, self.given_up(partition));
        let gaps = fetched.missing(&without(holes, &without(holes, &given_up)));
        if !gaps.is_empty() {
            warn!(
                "Giving up the lost offsets {} of {}, as requested.",
                describe(&gaps),
                partition.name()
            );
        }
        for offsets in gaps {
            match partition
                .log()
                .repair()
                .patch_for_lost(&fetched.segment, offsets)
            {
                Ok(patch) => fetched.patches.push(patch),
                Err(error) => warn!(
                    "Cannot give up the lost offsets of {} yet: {}",
                    partition.name(),
                    with_causes(&error)
                ),
            }
        }
        fetched.patches.sort_by_key(|it| it.offsets.start);
    }

    /// Acknowledges the lost offsets that end at `end`, so that they become a gap. Returns whether there are such offsets.
    pub(crate) fn give_up_lost(
        &self,
        now: Now,
        partition: &Partition,
        end: Offset,
        out: &mut Vec<Output>,
    ) -> bool {
        let lost = self.record_holes(now, partition, out);
        let Some(offsets) = lost.iter().find(|it| it.end == end) else {
            return false;
        };
        self.hosted
            .losses()
            .acknowledge_holes(now, partition, offsets, out);
        true
    }

    pub(super) fn with_repair<T>(&self, key: RepairId, change: impl FnOnce(&mut Repair) -> T) -> T {
        change(self.own.state.lock().repairs.entry(key).or_default())
    }

    fn salvage(&self, now: Now, key: RepairId, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        let end = || Some(partition.log().log_end_offset());
        if self.with_repair(key, |it| it.salvaged_to) != end() {
            match partition.salvage(now, out) {
                Ok(()) => self.with_repair(key, |it| it.salvaged_to = end()),
                Err(error) => warn!(
                    "Cannot restore the quarantined records of {}: {}",
                    partition.name(),
                    with_causes(&error)
                ),
            }
            partition.report_log_failure(out);
        }
    }

    /// Moves the recovery point past a segment that stays damaged, since recovery ends a log at its first damaged batch.
    fn close_segment(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        base: Offset,
        out: &mut Vec<Output>,
    ) -> Result<(), DirectoryError> {
        let log = partition.log();
        if log.segments().last().is_some_and(|(last, _)| *last == base) {
            log.roll(now)
                .inspect_err(|_| partition.report_log_failure(out))?;
        }
        self.hosted.checkpoint_log(now, partition, out)?;
        self.hosted.checkpoint(
            now,
            partition.directory(),
            u64::MAX,
            CheckpointScope::All,
            out,
        )
    }

    /// Returns whether there was progress.
    fn repair_segment(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        fetched: &mut Fetchings,
        out: &mut Vec<Output>,
    ) -> bool {
        let (segment, name, log) = (&fetched.segment.clone(), partition.name(), partition.log());
        let (base, missing) = (segment.base(), fetched.missing(&segment.holes));
        let key = (partition.id(), base);
        if fetched.are_epochs_wrong {
            match log.repair().correct_epochs(base) {
                Ok(false) => {}
                Ok(true) => {
                    warn!(
                        "Corrected the leader-epoch-checkpoint of {name}, which contradicted its batches. Check the disk."
                    );
                    segment.check_again();
                    return true;
                }
                Err(error) => warn!(
                    "Cannot correct the leader epochs of {name}: {}",
                    with_causes(&error)
                ),
            }
        }
        if !missing.is_empty() && !self.with_repair(key, |it| it.is_closed) {
            match self.close_segment(now, partition, base, out) {
                Ok(()) => self.with_repair(key, |it| it.is_closed = true),
                Err(error) => warn!(
                    "A crash would cut {name} at its damage: {}",
                    with_causes(&error)
                ),
            }
        }
        if fetched.has_all_answers {
            let before =
                self.with_repair(key, |it| std::mem::replace(&mut it.lost, missing.clone()));
            if let Err(error) = log.repair().bridge(segment, &missing) {
                warn!(
                    "Readers cannot pass the missing records of {name} yet: {}",
                    with_causes(&error)
                );
            }
            self.with_repair(key, |it| it.bridged = segment.bridged());
            if !without(&missing, &before).is_empty() {
                // The loss of missing records is logged when it is recorded.
                if !without(&missing, &segment.bridged()).is_empty() {
                    error!(
                        "No replica has offsets {} of {name}, so reads there fail. See 'Damaged records' in operate/disks.md.",
                        describe(&missing)
                    );
                }
                self.hosted.observer.records_lost(partition, out);
                self.hosted.assignments().review_directory(partition, out);
            }
        }
        if fetched.patches.is_empty() && !segment.needs_only_rewrite() {
            if segment.unexplained_gap().is_none()
                || fetched.is_gap_shared
                || fetched.has_all_answers
            {
                segment.dismiss_doubts();
            }
            if segment.is_unreadable() && self.with_repair(key, |it| now.mono >= it.next_reread) {
                self.with_repair(key, |it| it.next_reread = now.mono + REREAD_INTERVAL);
                segment.check_again();
            }
            return false;
        }
        self.write_rest(now, partition, fetched, out)
    }
}

impl Scrubber {
    /// Orders the part of an attempt that waits for the disk.
    pub(crate) fn repair_fetched(
        key: RepairId,
        partition: &Arc<Partition>,
        fetched: Option<Fetchings>,
        out: &mut Vec<Output>,
    ) {
        out.push(DiskTask::background(
            partition,
            move |hosted, partition, now, out| {
                let is_urgent = match fetched {
                    Some(fetched) if fetched.limit.is_some() => {
                        hosted.scrubber().write_part(now, partition, fetched, out)
                    }
                    Some(mut fetched) => {
                        hosted
                            .scrubber()
                            .add_gaps(now.mono, partition, &mut fetched);
                        let has_progress =
                            hosted
                                .scrubber()
                                .repair_segment(now, partition, &mut fetched, out);
                        if let Some(repair) = &fetched.repair {
                            partition.log().repair().abandon_repair(repair);
                        }
                        has_progress
                    }
                    None => {
                        hosted.scrubber().salvage(now, key, partition, out);
                        true
                    }
                };
                hosted.scrubber().with_repair(key, |it| {
                    it.pause = if is_urgent {
                        FIRST_PAUSE
                    } else {
                        (it.pause * 2).clamp(FIRST_PAUSE, LONGEST_PAUSE)
                    };
                    (it.is_running, it.not_before) = (false, now.mono + it.pause);
                    if std::mem::take(&mut it.is_due_again) || it.paused.is_some() {
                        it.not_before = now.mono;
                    }
                });
                hosted.scrubber().record_holes(now, partition, out);
                hosted.scrubber().note_damage(now.mono, partition, out);
                hosted
                    .changed_logs()
                    .close_deleted_files(now.mono, partition.directory());
                hosted.scrubber().check_suspects(now.mono, partition, out);
                hosted
                    .fetcher_routes()
                    .wake_repairs(partition.directory(), out);
            },
        ));
    }
}

/// Logs the holes that were just found. The opening of the log has already logged an error for a missing segment.
fn log_holes(partition: &Partition, segment: &DamagedSegment, holes: &[Range<Offset>]) {
    let (offsets, name, log) = (describe(holes), partition.name(), partition.log());
    let file = format!("{}/{:020}.log", log.dir().display(), segment.base().0);
    let remedy = "They are fetched again if another copy has them.";
    if segment.is_unreadable() {
        error!("Offsets {offsets} of {name} are unreadable in {file}. {remedy} Check the disk.");
    } else if segment.is_missing() {
        info!("Offsets {offsets} of {name} are missing in {file}. {remedy}");
    } else {
        error!("Offsets {offsets} of {name} are damaged in {file}. {remedy} Check the disk.");
    }
}

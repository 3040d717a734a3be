//! The scan of one log directory: the order of its segments, and its rate.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ottla_storage::broker::{
    SegmentCheck, StorageError,
    directory::{inventory::ReplicaId, scrub_state::ScrubState},
};
use ottla_types::{Mono, Now, Offset, Uuid, WallMs};
use tracing::warn;

use super::Scrubber;
use crate::{
    partitions::{Component, Directory, Output, Partition, output::DiskTask},
    support::with_causes,
};

/// The periodic scan reads 8 MiB per second, and the check of suspect segments eight times as much.
const STEP_INTERVAL: Duration = Duration::from_millis(125);
const STEP_BYTES: u64 = 1 << 20;
const URGENT_STEP_BYTES: u64 = 8 << 20;
/// The bytes that the opening of a segment counts for.
const OPENING_BYTES: u64 = 32 << 10;
/// The longest wait for the first scan of a directory, and for the repetition of one that has skipped a segment.
const FIRST_DELAY: Duration = Duration::from_secs(600);
const SAVE_INTERVAL: Duration = Duration::from_secs(60);

/// The state of a directory's scan between two tasks.
#[derive(Debug, Default)]
pub(super) struct Schedule {
    /// The replicas that may have suspect segments, or new files with truncated records.
    pub(super) urgent: BTreeSet<ReplicaId>,
    /// The end of the last scan of this process that has checked every segment.
    pub(super) finished: Option<WallMs>,
    /// The start of the process, or the end of a scan that has not checked every segment.
    waits_since: Option<Mono>,
    not_before: Mono,
    /// `None` before the first round, and while a task has it.
    scan: Option<Box<Scan>>,
}

#[derive(Debug, Default)]
struct Scan {
    /// The replicas that the periodic scan has yet to finish, the next one last, and the segment of that one.
    queue: Vec<ReplicaId>,
    base: i64,
    has_skipped: bool,
    periodic: Option<Running>,
    urgent: Option<Running>,
    saved: ScrubState,
    next_save: Mono,
}

#[derive(Debug)]
struct Running {
    partition: Arc<Partition>,
    check: SegmentCheck,
}

impl Component<'_, Scrubber> {
    /// Orders the next step of a directory's scan, if one is due.
    pub(super) fn order_scan(
        &self,
        now: Now,
        directory: &Directory,
        schedule: &mut Schedule,
        out: &mut Vec<Output>,
    ) {
        let (id, stored) = (directory.id(), directory.scrub_state());
        let waits_since = *schedule.waits_since.get_or_insert_with(|| {
            schedule.scan = Some(Box::new(Scan {
                saved: stored.clone(),
                ..Scan::default()
            }));
            now.mono
        });
        let Some(scan) = &mut schedule.scan else {
            return;
        };
        if now.mono < schedule.not_before {
            return self.own.next_round.set(schedule.not_before, out);
        }
        let is_due = self
            .hosted
            .context
            .config()
            .scrub_interval()
            .is_some_and(|interval| {
                let age = |at: WallMs| Duration::from_millis(now.wall.0.abs_diff(at.0));
                let is_old = schedule
                    .finished
                    .or(stored.finished)
                    .is_none_or(|at| age(at) >= interval);
                !scan.queue.is_empty()
                    || is_old && now.mono.since(waits_since) >= interval.min(FIRST_DELAY)
            });
        if !is_due {
            (scan.queue, scan.periodic) = (Vec::new(), None);
            if schedule.urgent.is_empty() && scan.urgent.is_none() {
                return;
            }
        }
        let hosted = self.hosted.map.load();
        let Some(any) = hosted.iter().find(|it| it.directory() == id) else {
            (scan.queue, scan.periodic, scan.urgent) = (Vec::new(), None, None);
            schedule.urgent.clear();
            schedule.finished = Some(now.wall);
            return;
        };
        if let Some(scan) = schedule.scan.take() {
            out.push(DiskTask::background(any, move |hosted, _, now, out| {
                hosted.scrubber().step_scan(now, (id, scan), is_due, out)
            }));
        }
    }

    fn step_scan(
        &self,
        now: Now,
        (id, mut scan): (Uuid, Box<Scan>),
        is_due: bool,
        out: &mut Vec<Output>,
    ) {
        self.step_urgent(now, id, &mut scan, out);
        let has_ended =
            is_due && scan.urgent.is_none() && self.step_periodic(now, id, &mut scan, out);
        let finished = (has_ended && !scan.has_skipped).then_some(now.wall);
        self.save_scan(now.mono, id, &mut scan, (has_ended, finished));
        let mut state = self.own.state.lock();
        let schedule = state.scans.entry(id).or_default();
        schedule.finished = finished.or(schedule.finished);
        if has_ended {
            schedule.waits_since = Some(now.mono);
        }
        (schedule.scan, schedule.not_before) = (Some(scan), now.mono + STEP_INTERVAL);
        self.own.next_round.set(schedule.not_before, out);
    }

    fn step_urgent(&self, now: Now, id: Uuid, scan: &mut Scan, out: &mut Vec<Output>) {
        let mut left = URGENT_STEP_BYTES;
        while left > 0 {
            if let Some(running) = &mut scan.urgent {
                if self.step_check(now.mono, running, &mut left, out) {
                    // The replica may have further suspect segments.
                    self.scrub_soon(&running.partition);
                    scan.urgent = None;
                }
                continue;
            }
            let next = self
                .own
                .state
                .lock()
                .scans
                .entry(id)
                .or_default()
                .urgent
                .pop_first();
            let Some(next) = next else { return };
            left = left.saturating_sub(OPENING_BYTES);
            if let Some(partition) = self.hosted.in_service(next) {
                match partition.log().repair().suspect_segment() {
                    // A check would take a deleted file for a damaged one.
                    Some(_)
                        if !self
                            .hosted
                            .changed_logs()
                            .follow_files(now, &partition, false, out) => {}
                    Some(base) => scan.urgent = begin_check(partition, base),
                    None => self.count_set_aside(now, &partition),
                }
            }
        }
    }

    /// Returns whether the scan has ended.
    fn step_periodic(&self, now: Now, id: Uuid, scan: &mut Scan, out: &mut Vec<Output>) -> bool {
        if scan.queue.is_empty() {
            let next = scan.saved.next;
            let all = self.hosted.partitions_in(id).into_iter().map(|it| it.id());
            scan.queue = all
                .filter(|it| next.is_none_or(|(next, _)| *it >= next))
                .collect();
            scan.queue.sort_unstable_by(|a, b| b.cmp(a));
            scan.base = next
                .filter(|(it, _)| scan.queue.last() == Some(it))
                .map_or(0, |(_, base)| base.0);
            scan.has_skipped = false;
        }
        let mut left = STEP_BYTES;
        while left > 0
            && let Some(&current) = scan.queue.last()
        {
            let partition = self
                .hosted
                .in_service(current)
                .filter(|it| it.directory() == id);
            let next_base = match (&mut scan.periodic, &partition) {
                (_, None) => None,
                (Some(running), _) => {
                    if !self.step_check(now.mono, running, &mut left, out) {
                        continue;
                    }
                    running.check.next_base()
                }
                (None, Some(partition)) if partition.size_bytes() == 0 => None,
                (None, Some(partition)) => {
                    left = left.saturating_sub(OPENING_BYTES);
                    let is_ready = scan.base > 0
                        || self
                            .hosted
                            .changed_logs()
                            .follow_files(now, partition, false, out);
                    scan.periodic = is_ready
                        .then(|| begin_check(Arc::clone(partition), Offset(scan.base)))
                        .flatten();
                    if scan.periodic.is_some() {
                        continue;
                    }
                    scan.has_skipped |= !partition.is_retired();
                    let mut bases = partition.log().segments().into_iter().map(|(base, _)| base);
                    bases.find(|base| base.0 > scan.base)
                }
            };
            (scan.periodic, scan.base) = (None, next_base.map_or(0, |it| it.0));
            if next_base.is_none() {
                scan.queue.pop();
                left = left.saturating_sub(OPENING_BYTES / 8);
                partition.inspect(|it| self.count_set_aside(now, it));
            }
        }
        scan.queue.is_empty()
    }

    /// Checks about `left` bytes, and subtracts them. Returns whether the segment is done.
    fn step_check(
        &self,
        now: Mono,
        running: &mut Running,
        left: &mut u64,
        out: &mut Vec<Output>,
    ) -> bool {
        let bytes = running.check.step(&running.partition.log(), *left);
        *left = left.saturating_sub(bytes);
        self.own.state.lock().scanned_bytes += bytes;
        if running.check.is_done() {
            self.note_damage(now, &running.partition, out);
        }
        running.check.is_done()
    }

    fn count_set_aside(&self, now: Now, partition: &Partition) {
        match partition.log().repair().review_set_aside(now) {
            Ok(0) => drop(self.own.state.lock().set_aside.remove(&partition.id())),
            Ok(files) => drop(
                self.own
                    .state
                    .lock()
                    .set_aside
                    .insert(partition.id(), files),
            ),
            Err(error) => log_failure(partition, &error),
        }
    }

    /// Writes the file if the findings have changed, the scan has ended, or its position is old.
    fn save_scan(
        &self,
        now: Mono,
        id: Uuid,
        scan: &mut Scan,
        (has_ended, finished): (bool, Option<WallMs>),
    ) {
        let Some(directory) = self
            .hosted
            .directories
            .by_id(id)
            .filter(|it| it.is_online())
        else {
            return;
        };
        let mut new = scan.saved.clone();
        let state = self.own.state.lock();
        if scan.urgent.is_none() && state.scans.get(&id).is_some_and(|it| it.urgent.is_empty()) {
            // The findings of the last process have been checked again.
            new.findings.clear();
        }
        let damaged = state
            .repairs
            .iter()
            .filter(|(_, it)| !it.holes.is_empty())
            .map(|(key, _)| *key);
        let all = damaged.chain(state.set_aside.keys().map(|it| (*it, Offset::NONE)));
        new.findings.extend(all.filter(|(it, _)| {
            self.hosted
                .in_service(*it)
                .is_some_and(|it| it.directory() == id)
        }));
        drop(state);
        new.finished = finished.or(new.finished);
        if has_ended || now >= scan.next_save && !scan.queue.is_empty() && !scan.has_skipped {
            new.next = scan.queue.last().map(|it| (*it, Offset(scan.base)));
            scan.next_save = now + SAVE_INTERVAL;
        }
        if new != scan.saved
            && let Err(error) = new.write(self.hosted.directories.fs(), directory.path())
        {
            warn!(
                "A restart will repeat a part of the scan: {}",
                with_causes(&error)
            );
        }
        scan.saved = new;
    }
}

fn begin_check(partition: Arc<Partition>, base: Offset) -> Option<Running> {
    let check = partition.log().repair().check_segment(base);
    let check = check
        .inspect_err(|error| log_failure(&partition, error))
        .ok()?;
    Some(Running { partition, check })
}

fn log_failure(partition: &Partition, error: &StorageError) {
    // A log that is out of service was reported when that happened.
    if !matches!(error, StorageError::Closed | StorageError::Latched(_)) && !partition.is_retired()
    {
        warn!(
            "The scan of {} is incomplete: {}",
            partition.name(),
            with_causes(error)
        );
    }
}

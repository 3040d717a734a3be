//! The background scan of stored segments, and the list of the damage that it has found.
//!
//! `scan` checks the segments, `repairs` decides when a repair is tried and applies it, and the replica fetchers get the
//! batches for it.
//!
//! S1  a round never waits for a disk. Each log directory has at most one task of the scan at a time
//! S2  a segment whose read has failed is checked before the periodic scan continues, even if that is turned off
//! S3  offsets are reported as lost only after every other replica, and the bucket, have answered

mod repairs;
mod rewrite;
mod scan;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_protocol::broker::scrub_report::{DamagedRange, OpenLoss, ScrubReport, SetAsideRecords};
use ottla_storage::broker::directory::inventory::ReplicaId;
use ottla_types::{
    Mono, Now, Offset, Saturate, Uuid,
    loss::{Loss, cause},
};
use parking_lot::Mutex;
pub(super) use repairs::without;
pub(crate) use repairs::{Fetchings, RepairId};

use super::{Alarm, Component, Output, Partition};

const ROUND_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which files with truncated records are counted again, since the operator may delete them.
const RECOUNT_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(crate) struct Scrubber {
    /// Never locked during I/O.
    state: Mutex<State>,
    pub(super) next_round: Alarm,
}

#[derive(Debug, Default)]
struct State {
    scans: BTreeMap<Uuid, scan::Schedule>,
    repairs: BTreeMap<RepairId, repairs::Repair>,
    /// The number of files with truncated committed records, by replica.
    set_aside: BTreeMap<ReplicaId, u32>,
    /// The value of [`ottla_storage::broker::suspicions`] at the last search for suspect segments.
    suspicions: Option<u64>,
    next_review: Mono,
    next_recount: Mono,
    scanned_bytes: u64,
    repaired_segments: u64,
    repaired_bytes: u64,
}

impl Scrubber {
    /// The replicas that cannot read some of their records.
    pub(super) fn damaged(&self) -> BTreeSet<ReplicaId> {
        let state = self.state.lock();
        let damaged = state.repairs.iter().filter(|(_, it)| !it.holes.is_empty());
        damaged.map(|((id, _), _)| *id).collect()
    }

    /// Whether a replica cannot read records that another one may have.
    pub(super) fn awaits_repair(&self, id: ReplicaId) -> bool {
        let state = self.state.lock();
        let mut own = state
            .repairs
            .range((id, Offset(0))..=(id, Offset(i64::MAX)));
        own.any(|(_, it)| !without(&it.holes, &it.lost).is_empty())
    }
}

impl Component<'_, Scrubber> {
    /// Starts the rounds, and has the next one look at newly hosted partitions.
    pub(super) fn start_scrub(&self, now: Mono, out: &mut Vec<Output>) {
        self.own.state.lock().suspicions = None;
        self.own.next_round.set(now + ROUND_INTERVAL, out);
        self.hosted.pauses.begin(now);
    }

    pub(super) fn scrub_round(&self, now: Now, out: &mut Vec<Output>) {
        let mut state = self.own.state.lock();
        let is_review = now.mono >= state.next_review;
        if is_review {
            state.next_review = now.mono + ROUND_INTERVAL;
            let suspicions = Some(ottla_storage::broker::suspicions());
            if std::mem::replace(&mut state.suspicions, suspicions) != suspicions {
                for partition in self
                    .hosted
                    .map
                    .load()
                    .iter()
                    .filter(|it| it.log().repair().suspect_segment().is_some())
                {
                    state
                        .scans
                        .entry(partition.directory())
                        .or_default()
                        .urgent
                        .insert(partition.id());
                }
            }
        }
        if now.mono >= state.next_recount {
            state.next_recount = now.mono + RECOUNT_INTERVAL;
            let State {
                set_aside, scans, ..
            } = &mut *state;
            set_aside.retain(|id, _| self.hosted.in_service(*id).is_some());
            for partition in set_aside
                .keys()
                .filter_map(|id| self.hosted.in_service(*id))
            {
                scans
                    .entry(partition.directory())
                    .or_default()
                    .urgent
                    .insert(partition.id());
            }
        }
        self.own.next_round.set(state.next_review, out);
        for directory in self.hosted.directories.online() {
            self.order_scan(
                now,
                directory,
                state.scans.entry(directory.id()).or_default(),
                out,
            );
        }
        drop(state);
        if is_review {
            self.review_repairs(now.mono, out);
            self.hosted.losses().review_losses(now, out);
            self.hosted.rollbacks().review_rollback(now.mono, out);
            self.hosted.cleaning().review_cleaned_offsets(now.mono, out);
        }
    }

    /// Orders a check of a replica's suspect segments, and a count of its files with truncated records.
    pub(super) fn scrub_soon(&self, partition: &Partition) {
        let mut state = self.own.state.lock();
        state
            .scans
            .entry(partition.directory())
            .or_default()
            .urgent
            .insert(partition.id());
    }

    /// Starts the check of the segments that a read has made suspect, without waiting for the next round.
    pub(crate) fn check_suspects(&self, now: Mono, partition: &Partition, out: &mut Vec<Output>) {
        if partition.log().repair().suspect_segment().is_some() {
            self.scrub_soon(partition);
            self.own.next_round.set(now, out);
        }
    }

    /// The gaps that a leader's readers pass already, while their loss is about to be recorded. A link must not take them for compaction.
    fn unrecorded_gaps(&self, now: Now) -> Vec<OpenLoss> {
        let state = self.own.state.lock();
        let bridged = state
            .repairs
            .iter()
            .filter(|(_, it)| !it.bridged.is_empty());
        let bridged = Vec::from_iter(bridged.map(|(key, it)| (key.0, it.bridged.clone())));
        drop(state);
        let mut gaps = Vec::new();
        for (id, ranges) in bridged {
            let Some(partition) = self.hosted.in_service(id).filter(|it| it.is_led()) else {
                continue;
            };
            let mut known = Vec::from_iter(
                self.hosted
                    .losses()
                    .recorded_holes(&partition)
                    .iter()
                    .map(Loss::offsets),
            );
            known.push(Offset(0)..partition.log().log_start_offset());
            gaps.extend(
                without(&ranges, &known)
                    .into_iter()
                    .map(|offsets| OpenLoss {
                        topic: Arc::clone(partition.topic_shared()),
                        is_stored: false,
                        loss: Loss::new(
                            id,
                            offsets,
                            partition.leader_epoch(),
                            cause::MISSING,
                            now.wall,
                        ),
                    }),
            );
        }
        gaps
    }

    /// Implements [`Node::scrub_report`](crate::Node::scrub_report).
    pub(crate) fn scrub_report(&self, now: Now) -> ScrubReport {
        let mut report = ScrubReport::default();
        report.losses = self.unrecorded_gaps(now);
        report.losses.extend(self.hosted.losses().open_losses());
        let state = self.own.state.lock();
        report.is_enabled = self.hosted.context.config().scrub_interval().is_some();
        let ends = self.hosted.directories.online().map(|it| {
            let finished = state.scans.get(&it.id()).and_then(|it| it.finished);
            finished.or_else(|| it.scrub_state().finished)
        });
        report.scan_age = ends
            .min()
            .flatten()
            .map(|it| Duration::from_millis(now.wall.0.saturating_sub(it.0).saturate()));
        (report.scanned_bytes, report.repairs, report.repaired_bytes) = (
            state.scanned_bytes,
            state.repaired_segments,
            state.repaired_bytes,
        );
        let topic_of = |id: &ReplicaId| {
            self.hosted
                .in_service(*id)
                .map(|it| Arc::clone(it.topic_shared()))
        };
        for ((id, _), repair) in &state.repairs {
            let Some(topic) = topic_of(id) else { continue };
            // A hole that readers pass is reported as a loss alone.
            let recorded = report.losses.iter().filter(|it| it.loss.id == *id);
            let recorded = Vec::from_iter(recorded.map(|it| it.loss.offsets()));
            let passed = without(&repair.bridged, &without(&repair.bridged, &recorded));
            let holes = without(&repair.holes, &passed);
            let waiting = without(&holes, &repair.lost);
            let lost = without(&holes, &waiting);
            for (ranges, is_lost) in [(lost, true), (waiting, false)] {
                let ranges = ranges.into_iter();
                report.damaged.extend(ranges.map(|it| {
                    DamagedRange::new(Arc::clone(&topic), id.1, it.start, it.end.plus(-1), is_lost)
                }));
            }
        }
        for (id, files) in &state.set_aside {
            report
                .set_aside
                .extend(topic_of(id).map(|topic| SetAsideRecords::new(topic, id.1, *files)));
        }
        report
    }
}

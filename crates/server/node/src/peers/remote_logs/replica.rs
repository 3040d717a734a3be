//! [`Replica`]: the steps of one tiered replica.
//!
//! A pass orders the maintenance of the log, which also lists its segments. Further steps follow when that list, the
//! catalogue or an upload has changed.

use std::{sync::Arc, time::Duration};

use ottla_config::TopicTiering;
use ottla_storage::broker::SegmentSummary;
use ottla_tiering::{History, METADATA_TOPIC, RemoteLog, SegmentState, StoreError};
use ottla_types::{LeaderEpoch, Mono, Offset, Uuid};
use tracing::{info, warn};

use super::{
    POLL, Services, Turn,
    lag::UploadLag,
    retention::{self, Checks, ExpiryHold},
    tasks::DiskWork,
    upload::{self, Upload},
};
use crate::{
    partitions::{Maintenance, Partition, is_tiering_abandoned},
    remote::{SharedCatalogue, TieredPartition, history_of, uploaded_end},
};

/// The time for which local segments stay if tiering is turned on while the segments of an earlier period exist. A
/// broker that has not seen the change yet may still delete those.
const SETTLE_TIME: Duration = Duration::from_secs(60);
/// The time for which a problem must last before it is reported.
const PATIENCE: Duration = Duration::from_secs(30);

/// A replica's log and remote segments at the time of a step.
pub(super) struct View<'a> {
    pub(super) partition: &'a Arc<Partition>,
    pub(super) tiering: TopicTiering,
    /// `None` if the partition has no remote segments.
    pub(super) remote: Option<&'a RemoteLog>,
    pub(super) history: History,
    pub(super) log_start: Offset,
    pub(super) local_start: Offset,
    pub(super) uploaded_end: Offset,
    /// The local segments after the last maintenance.
    pub(super) segments: &'a [SegmentSummary],
}

impl View<'_> {
    /// The description of the problem, if the replica lacks the leader epochs of its first remote records.
    pub(super) fn lost_epochs(&self) -> Option<String> {
        let log = self.partition.log();
        let is_lost = self.log_start < self.local_start && log.epoch_at(self.log_start).is_none();
        is_lost.then(|| {
            format!(
                "this replica has lost its leader epochs before offset {}, so it neither reads, uploads nor expires \
                 remote segments. Move the leadership to another replica. Without one, copy the records to a new topic \
                 with `ottla restore`, and then delete those before that offset",
                self.local_start
            )
        })
    }
}

#[derive(Debug)]
pub(super) struct Replica {
    partition: Arc<Partition>,
    /// The time of its entry in the schedule.
    pub(super) due: Option<Mono>,
    /// The leader epoch and whether this broker leads; `None` before the first step.
    role: Option<(LeaderEpoch, bool)>,
    role_since: Mono,
    next_pass: Mono,
    /// Whether total retention is to be applied, which takes time in proportion to the remote segments.
    must_expire: bool,
    /// The problem that total retention has found last.
    gap: Option<String>,
    hold: ExpiryHold,
    segments: Vec<SegmentSummary>,
    is_maintaining: bool,
    last_work: Maintenance,
    disk_error: Option<String>,
    /// Whether the replica has become tiered while this broker ran, and the catalogue was not examined since.
    is_new: bool,
    keeps_local_until: Mono,
    pub(super) upload: Upload,
    pub(super) checks: Checks,
    lag: UploadLag,
    /// The offset up to which the backup has asked this leader to upload.
    wanted_end: Offset,
    /// Whether the list of segments may lack the records before `wanted_end`.
    must_list: bool,
    /// The start of the current problem, and whether it was logged.
    problem_since: Option<(Mono, bool)>,
}

impl Replica {
    pub(super) fn new(now: Mono, partition: &Arc<Partition>, is_new: bool) -> Self {
        Self {
            partition: Arc::clone(partition),
            due: None,
            role: None,
            role_since: now,
            next_pass: now,
            must_expire: false,
            gap: None,
            hold: ExpiryHold::new(now, partition),
            segments: Vec::new(),
            is_maintaining: false,
            last_work: Maintenance::default(),
            disk_error: None,
            // A replica that has just been created has nothing to lose.
            is_new: is_new && partition.size_bytes() > 0,
            keeps_local_until: Mono(0),
            upload: Upload::default(),
            checks: Checks::default(),
            lag: UploadLag::default(),
            wanted_end: Offset(0),
            must_list: false,
            problem_since: None,
        }
    }

    /// Continues with another replica of the same partition, which was removed and added again during an upload.
    pub(super) fn attach(&mut self, now: Mono, partition: &Arc<Partition>) {
        if !Arc::ptr_eq(&self.partition, partition) {
            *self = Self {
                due: self.due,
                upload: std::mem::take(&mut self.upload),
                ..Self::new(now, partition, false)
            };
        }
    }

    fn is_active(&self) -> bool {
        let log = self.partition.log();
        log.tiering().is_tiered() && log.fault().is_none() && !self.partition.is_retired()
    }

    fn current_role(&self) -> (LeaderEpoch, bool) {
        (self.partition.leader_epoch(), self.partition.is_led())
    }

    pub(super) fn has_changed(&self) -> bool {
        self.role != Some(self.current_role()) || !self.is_active()
    }

    pub(super) fn maintained(&mut self, segments: Result<Vec<SegmentSummary>, String>) {
        self.is_maintaining = false;
        self.disk_error = segments.as_ref().err().cloned();
        self.segments = segments.unwrap_or_default();
    }

    /// Ends the check of a segment in the store. One that was found is then compared with the log, since epochs can repeat.
    pub(super) fn checked(
        &mut self,
        turn: &mut Turn<'_>,
        segment: Uuid,
        error: Option<StoreError>,
    ) {
        // A replica that was removed and added again has not asked for this check.
        let Some(it) = self.checks.running.as_ref().filter(|it| it.id == segment) else {
            return;
        };
        match error {
            None => turn.order(&self.partition, DiskWork::Compare(Arc::clone(it))),
            Some(error) => self.checks.finished(turn, segment, Some(error.to_string())),
        }
    }

    pub(super) fn want_upload(&mut self, end: Offset) {
        self.must_list |= end > self.wanted_end;
        self.wanted_end = self.wanted_end.max(end);
    }

    /// Takes a step. Returns the time of the next one; `None` if the replica needs no more.
    pub(super) fn step(
        &mut self,
        turn: &mut Turn<'_>,
        catalogue: &SharedCatalogue,
        services: &mut Services,
    ) -> Option<Mono> {
        let (now, id, role) = (turn.now.mono, self.partition.id(), self.current_role());
        if self.role.replace(role) != Some(role) {
            (self.role_since, self.next_pass) = (now, now);
            self.wanted_end = Offset(0);
            self.lag.expect_backup();
        }
        let is_active = self.is_active();
        let next = self.upload.advance(
            turn,
            (catalogue, services),
            (&self.partition, self.hold.limits(&self.partition)),
            is_active && role.1,
        );
        if !is_active {
            turn.node.remote().report(id, None);
            self.is_new = true;
            return (!self.upload.is_idle()).then_some(now + POLL);
        }
        let is_pass = now >= self.next_pass;
        if is_pass {
            self.next_pass = now + turn.interval();
            self.lag.observe(now, self.partition.log().log_end_offset());
            self.lag.observe_backup(turn);
        }
        let mut report = self.new_report();
        let mut next = next.unwrap_or(self.next_pass).min(self.next_pass);
        let config = self.partition.config();
        let as_of = if role.1 { self.role_since } else { Mono(0) };
        let mut work = Maintenance::default();
        match config.tiering() {
            _ if self.partition.holds_remote_start() => {
                report.problem = self.review_hold(turn, catalogue, services);
                self.publish(turn, report);
                return Some(now + POLL);
            }
            Some(tiering) if !config.cleanup.compact => {
                if services.reader.is_current(catalogue, id, as_of) {
                    let is_waiting;
                    (work, is_waiting) =
                        self.decide(turn, (catalogue, services), tiering, &mut report);
                    if is_waiting {
                        next = next.min(now + POLL);
                    }
                } else {
                    report.problem = Some("its part of the catalogue cannot be read".to_owned());
                }
            }
            _ => {
                let problem = "its topic is compacted or has invalid retention settings, so nothing is uploaded";
                report.problem = Some(problem.to_owned());
            }
        }
        if !self.is_maintaining
            && (std::mem::take(&mut self.must_list)
                || is_pass
                || work != self.last_work && work != Maintenance::default())
        {
            (self.is_maintaining, self.last_work) = (true, work);
            turn.order(&self.partition, DiskWork::Maintain(work));
        }
        self.must_expire |= is_pass;
        self.publish(turn, report);
        Some(
            self.checks
                .next_deadline(now)
                .map_or(next, |at| at.min(next)),
        )
    }

    /// Starts uploads, checks and deletions. Returns the work for the disk, and whether something waits without an event.
    fn decide(
        &mut self,
        turn: &mut Turn<'_>,
        (catalogue, services): (&SharedCatalogue, &mut Services),
        tiering: TopicTiering,
        report: &mut TieredPartition,
    ) -> (Maintenance, bool) {
        let (now, id, log) = (turn.now.mono, self.partition.id(), self.partition.log());
        let (remote, history) = (catalogue.log(id), history_of(&log));
        let (log_start, local_start) = (log.log_start_offset(), log.tiering().local_start_offset());
        let view = View {
            partition: &self.partition,
            tiering,
            remote,
            log_start,
            local_start,
            uploaded_end: remote.map_or(local_start, |it| uploaded_end(it, &history, local_start)),
            history,
            segments: &self.segments,
        };
        if std::mem::take(&mut self.is_new) && remote.is_some() {
            self.keeps_local_until = now + SETTLE_TIME;
        }
        self.hold.observe(turn, &self.partition);
        let mut work = Maintenance::default();
        // The lost settings may have turned tiering off. Correcting them then deletes the remote segments.
        if now >= self.keeps_local_until
            && !tiering.is_copy_disabled
            && turn.node.directories().may_delete(turn.image)
        {
            work.confirmed = self.checks.confirm(turn, services, &view);
        }
        self.lag.describe(turn, &view, report);
        report.problem = self.checks.problem();
        let Some((epoch, true)) = self.role else {
            return (work, false);
        };
        let mut is_waiting = false;
        if !tiering.is_copy_disabled {
            let is_urgent = self.lag.is_urgent(turn) || view.uploaded_end < self.wanted_end;
            match upload::next_segment(turn, &view, is_urgent) {
                upload::Next::Upload(segment) => {
                    self.lag.note_due(turn, segment.next_offset, report);
                    self.upload.start(turn, services, &self.partition, segment);
                }
                upload::Next::Roll(base) => work.roll = Some(base),
                upload::Next::Blocked(problem) => {
                    (report.problem, is_waiting) = (Some(problem), true)
                }
                upload::Next::Nothing => {}
            }
            report.problem = self.upload.problem().or_else(|| report.problem.take());
        }
        if catalogue.is_complete(id) {
            // Total retention waits for the list of segments that the pass has ordered.
            if !self.is_maintaining && std::mem::take(&mut self.must_expire) {
                let start = retention::new_log_start(turn, &view, catalogue, &mut self.hold);
                self.gap = start.as_ref().err().cloned();
                work.log_start = start.ok().flatten().map(|start| (start, epoch));
                if let Some(segment) = retention::renewal(turn.image, &view, &self.hold, epoch) {
                    services
                        .writer
                        .write(turn, catalogue, &segment, SegmentState::CopyFinished);
                }
            }
            report.problem = self.gap.clone().or_else(|| report.problem.take());
            let own = self.upload.segment_id();
            let (wall, deletions) = (turn.now.wall, &mut services.deletions);
            is_waiting |= retention::delete_unneeded(wall, &view, (epoch, own), deletions, report);
        }
        (work, is_waiting)
    }

    /// Decides about a log that starts before its first segment, although its topic is not tiered. Without remote segments,
    /// its checkpoint was merely out of date. Returns the problem.
    fn review_hold(
        &self,
        turn: &Turn<'_>,
        catalogue: &SharedCatalogue,
        services: &mut Services,
    ) -> Option<String> {
        let id = self.partition.id();
        if is_tiering_abandoned(turn.image, self.partition.topic()) {
            if turn.may_delete() {
                self.partition.release_remote_start();
            }
            return None;
        }
        let has_catalogue = turn.image.topics().by_name(METADATA_TOPIC).is_some();
        if has_catalogue && !services.reader.is_current(catalogue, id, Mono(0)) {
            return Some("its part of the catalogue cannot be read".to_owned());
        }
        if catalogue.log(id).is_some_and(|it| it.finished_bytes() > 0) {
            let problem = "it has remote segments, but its topic is not tiered, so nothing is uploaded or expired. Check the \
                           topic's retention and set remote.storage.enable=true, or delete the segments with \
                           remote.log.delete.on.disable=true";
            return Some(problem.to_owned());
        }
        self.partition.release_remote_start();
        None
    }

    fn new_report(&self) -> TieredPartition {
        let log = self.partition.log();
        let topic = Arc::clone(self.partition.topic_shared());
        TieredPartition {
            is_leader: self.partition.is_led(),
            log_start: log.log_start_offset(),
            local_start: log.tiering().local_start_offset(),
            local_bytes: log.size(),
            ..TieredPartition::new(topic, self.partition.index())
        }
    }

    /// Stores the report. Its problem is shown and logged once it has lasted.
    fn publish(&mut self, turn: &Turn<'_>, mut report: TieredPartition) {
        let (now, name) = (turn.now.mono, self.partition.name());
        let problem = self.disk_error.clone().or_else(|| report.problem.take());
        if let Some(problem) = problem {
            let (since, is_logged) = self.problem_since.get_or_insert((now, false));
            if now >= *since + PATIENCE {
                if !std::mem::replace(is_logged, true) {
                    warn!("Tiered storage of {name} is held up: {problem}.");
                }
                report.problem = Some(problem);
            }
        } else if let Some((_, true)) = self.problem_since.take() {
            info!("Tiered storage of {name} works again.");
        }
        turn.node.remote().report(self.partition.id(), Some(report));
    }
}

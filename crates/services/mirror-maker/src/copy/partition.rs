//! The state of one source partition: its position, its fetched batches, and the reactions to both clusters.

mod health;
mod refusal;
mod source;

use std::{sync::Arc, time::Duration};

use ottla_client::{
    ClientError, ClusterMetadata, ErrorCode, PartitionBatches, TopicPartition, Uuid,
    relay::{PreparedBatch, Written},
};
use ottla_types::Saturate;
use tokio::time::Instant;

pub(super) use self::source::{Answer, Question};
use self::{health::Health, refusal::Lessons};
use super::{
    Shared,
    lag::Watched,
    plan::{self, End, Origin, Plan},
    position::{self, Cursor, Position},
    replaced::{Examiner, Finding},
    store::Values,
    syncs::{Tracker, Waiting},
    wall_ms,
};
use crate::{format::RemoteId, status::Copied, sync::MirroredTopic};

/// Fetched batches are merged only if more than this many wait.
const BACKLOG: usize = 5;

/// The number of transactions in a row that a partition may spoil before it is stopped.
const MAX_SPOILED: u32 = 3;

/// The id that a topic had before it was recreated. Brokers with outdated metadata may name it for a while.
#[derive(Debug, Default)]
struct Retired(Option<(Uuid, Instant)>);

impl Retired {
    fn new(id: Uuid) -> Self {
        Self(Some((id, Instant::now() + Duration::from_secs(60))))
    }

    fn is(&self, id: Uuid) -> bool {
        self.0
            .is_some_and(|(retired, until)| retired == id && Instant::now() < until)
    }
}

/// A source partition that a slot copies.
#[derive(Debug)]
pub(super) struct Partition {
    shared: Arc<Shared>,
    pub(super) source: TopicPartition,
    pub(super) target: TopicPartition,
    /// The key of its position.
    pub(super) key: Vec<u8>,
    pub(super) health: Health,
    watched: Arc<Watched>,
    /// The position after all acknowledged writes; `None` until the first offset has been looked up.
    position: Option<Position>,
    /// The position that needs no commit.
    committed: Option<Position>,
    /// The earliest offset at the start, if no position was stored.
    initial: Option<Position>,
    /// Whether the target is known to have no restored records that a copy from `initial` would repeat.
    pub(super) may_start: bool,
    /// The batches that are being written, and the position after them.
    fetched: Option<(PartitionBatches, Cursor)>,
    /// The replica that the leader has named for fetches, and until when it is used.
    follower: Option<(i32, Instant)>,
    /// The last time that a fetch returned batches.
    served: Option<Instant>,
    retired_source: Retired,
    retired_target: Retired,
    /// The new id of the source topic. Nothing is fetched until the position has that id.
    new_source: Option<Uuid>,
    /// The latest new id of the target topic. Nothing is written to it until the position has that id.
    pub(super) new_target: Uuid,
    /// The number of transactions in a row that have failed because of this partition.
    spoiled: u32,
    /// The offset up to which deleted or missing records have been reported.
    lost_until: i64,
    /// The target offset after the last write.
    target_end: i64,
    /// See [`Position::truncated_at`]. It outlasts a rollback.
    truncated_at: Option<i64>,
    lessons: Lessons,
    syncs: Tracker,
    /// The uncommitted records, and their newest timestamp.
    tally: (Copied, i64),
}

impl Partition {
    pub(super) fn new(shared: &Arc<Shared>, source: TopicPartition, remote: &Arc<str>) -> Self {
        let flow = &shared.context.flow;
        let watched = shared.ends.watch(&shared.context, &source);
        Self {
            shared: Arc::clone(shared),
            target: TopicPartition::new(Arc::clone(remote), source.partition),
            key: position::key(&flow.worker.connector_name, flow.source(), &source),
            health: Health::new(&shared.context.status, &watched),
            source,
            watched,
            position: None,
            committed: None,
            initial: None,
            may_start: false,
            fetched: None,
            follower: None,
            served: None,
            retired_source: Retired::default(),
            retired_target: Retired::default(),
            new_target: Uuid::ZERO,
            spoiled: 0,
            lost_until: 0,
            target_end: 0,
            truncated_at: None,
            new_source: None,
            lessons: Lessons::default(),
            syncs: Tracker::default(),
            tally: Default::default(),
        }
    }

    /// Forgets all uncommitted progress, and frees the fetched batches.
    pub(super) fn roll_back(&mut self) {
        (self.position, self.fetched) = (self.committed, None);
        let last_copy = self.committed.and_then(|it| it.last_copy);
        self.target_end = last_copy.map_or(0, |(_, downstream)| downstream.saturating_add(1));
        if let Some(position) = &mut self.position {
            position.truncated_at = position.truncated_at.or(self.truncated_at);
        }
        (self.syncs, self.tally) = Default::default();
    }

    /// Continues at the stored position.
    pub(super) fn load(&mut self, stored: &Values) {
        let stored = stored
            .get(self.key.as_slice())
            .map_or(Ok(None), |value| Position::decode(value));
        self.health.is_blocked = stored.is_err();
        let position = match stored {
            Ok(position) => position.or(self.initial),
            Err(cause) => {
                let (source, key) = (&self.source, String::from_utf8_lossy(&self.key));
                let topic = &self.shared.context.flow.worker.positions.name;
                self.health.stop(format!(
                    "{source} is stopped: its position in {topic} is invalid ({cause}). Write a valid position or a \
                     tombstone with the key {key}, and restart the mirror."
                ));
                None
            }
        };
        self.resume(position);
        if let Some(pair) = position.and_then(|it| it.last_copy) {
            self.publish_syncs(Waiting::of(pair));
        }
    }

    /// Continues at a position that is known to be committed.
    pub(super) fn resume(&mut self, position: Option<Position>) {
        self.committed = position;
        self.roll_back();
        self.publish_position();
    }

    pub(super) const fn committed(&self) -> Option<Position> {
        self.committed
    }

    /// The position to store with the next commit, if it has changed.
    pub(super) fn uncommitted(&self) -> Option<Position> {
        self.position.filter(|_| self.position != self.committed)
    }

    /// Publishes the progress that has just been committed.
    pub(super) fn commit(&mut self) {
        if self.uncommitted().is_some() {
            (self.committed, self.initial) = (self.position, None);
            self.publish_position();
        }
        let (mut copied, newest) = std::mem::take(&mut self.tally);
        if copied.records > 0 {
            self.spoiled = 0;
            let age = Duration::from_millis(wall_ms().saturating_sub(newest).max(0).unsigned_abs());
            copied.latency = (newest > 0).then_some(age);
            self.watched.status.copied(copied);
            let syncs = self.syncs.committed();
            self.publish_syncs(syncs);
        }
    }

    /// Queues the offset syncs of committed records.
    fn publish_syncs(&self, syncs: Waiting) {
        let id = self.committed.map(|it| it.target_id).unwrap_or_default();
        self.shared.syncs.add(&self.source, RemoteId(id), syncs);
    }

    fn publish_position(&self) {
        if let Some(position) = self.committed {
            self.watched.status.set_position(position.cursor.next);
        }
    }

    pub(super) const fn has_fetched(&self) -> bool {
        self.fetched.is_some()
    }

    pub(super) fn drop_fetched(&mut self) {
        self.fetched = None;
    }

    /// Returns the id of the target topic, if the position has another one.
    pub(super) fn check_target(&mut self, metadata: &ClusterMetadata) -> Option<Uuid> {
        let id = metadata
            .topics
            .get(&self.target.topic)
            .map(|topic| topic.id);
        let id = id.filter(|id| !id.is_zero() && !self.retired_target.is(*id));
        let (position, id) = (self.position.as_mut()?, id?);
        if position.target_id.is_zero() {
            position.target_id = id;
            if self.initial.is_some() && self.committed == self.initial {
                self.initial = self.initial.map(|it| Position {
                    target_id: id,
                    ..it
                });
                self.committed = self.initial;
            }
        }
        (position.target_id != id).then_some(id)
    }

    /// Moves the position to the topic [`Self::new_target`], or stops the partition. In a recreated topic the copy starts
    /// over: otherwise the topic would lack records, and earlier offset syncs would be wrong.
    pub(super) async fn follow_new_target(&mut self, examiner: &Examiner<'_>) {
        let Some(old) = self.position else {
            return;
        };
        let flow = Arc::clone(&self.shared.context.flow);
        let finding = self.examine(examiner, Some(old)).await;
        let (source, next) = (&self.source, old.cursor.next);
        let target = format!("{} on {}", self.target, flow.target());
        match finding {
            None => return,
            Some(Finding::Matching) => {
                tracing::info!(
                    "[{flow}] {target} was restored from a backup. {source} continues at offset {next}."
                );
                if let Some(pair) = old.last_copy {
                    self.shared
                        .syncs
                        .add(source, RemoteId(self.new_target), Waiting::of(pair));
                }
            }
            Some(_) => {
                tracing::warn!(
                    "[{flow}] The topic {} on {} was deleted and created again, or restored without its records. {source} is \
                     copied from its beginning.",
                    self.target.topic,
                    flow.target(),
                );
                // The records that the source has deleted meanwhile were copied in time.
                self.lost_until = self.lost_until.max(next);
                self.restart();
            }
        }
        self.retired_target = Retired::new(old.target_id);
        self.truncated_at = None;
        if let Some(position) = &mut self.position {
            (position.target_id, position.truncated_at) = (self.new_target, None);
        }
    }

    /// Whether its first records wait, and no position was stored.
    pub(super) const fn needs_start_check(&self) -> bool {
        !self.may_start && self.initial.is_some() && self.has_fetched()
    }

    /// Compares the target with the `stored` position. `None` if that has paused or stopped the partition.
    pub(super) async fn examine(
        &mut self,
        examiner: &Examiner<'_>,
        stored: Option<Position>,
    ) -> Option<Finding> {
        let flow = Arc::clone(&self.shared.context.flow);
        let (source, next) = (&self.source, self.position?.cursor.next);
        let target = format!("{} on {}", self.target, flow.target());
        match examiner.examine(&self.target, stored).await {
            Err(error) => {
                self.pause(format!("examining {target} for restored records: {error}"));
            }
            Ok(Finding::Restoring) => {
                self.stop(
                    next,
                    &format!("{target} is being restored. Let `ottla restore` finish."),
                );
            }
            Ok(Finding::Repartitioned) => self.stop(
                next,
                &format!("{target} was repartitioned, so its records would be copied a second time. Delete that topic to start a new copy."),
            ),
            // Repeated heartbeats do no harm.
            Ok(Finding::Different(difference))
                if self.shared.context.counts_as_lag(&source.topic) =>
            {
                let last_copy = stored
                    .and_then(|it| it.last_copy)
                    .map(|(from, to)| format!(" Source offset {from} was copied to offset {to}."));
                let cause = format!(
                    "{target} was restored from a backup, and {difference}.{} Find the source offset N of its last \
                     committed record, write {{\"offset\":N}} with the key {} to {}, and restart the mirror. If the source \
                     still has all records, you can instead delete the remote topic before the restart.",
                    last_copy.unwrap_or_default(),
                    String::from_utf8_lossy(&self.key),
                    flow.worker.positions.name,
                );
                self.health.is_blocked = true;
                self.stop(next, &cause);
            }
            Ok(finding) => return Some(finding),
        }
        None
    }

    fn restart(&mut self) {
        if let Some(position) = &mut self.position {
            position.last_copy = None;
        }
        self.seek(Cursor::default());
        self.target_end = 0;
        self.lessons = Lessons::default();
    }

    fn seek(&mut self, cursor: Cursor) {
        self.fetched = None;
        self.advance(cursor);
    }

    fn advance(&mut self, cursor: Cursor) {
        if let Some(position) = &mut self.position {
            if cursor.next > position.cursor.next {
                self.health.recover(&self.source);
            }
            position.cursor = cursor;
        }
    }

    /// The next batches to write, if any are fetched.
    pub(super) fn plan(&self, budget: &mut usize) -> Option<Plan> {
        let ((fetched, _), cursor) = (self.fetched.as_ref()?, self.position?.cursor);
        let flow = &self.shared.context.flow;
        let mut limits = self.lessons.limits(flow, cursor.next);
        let mut visible = fetched
            .batches()
            .flatten()
            .filter(|(_, is_visible)| *is_visible);
        limits.merges_tiny = visible.nth(BACKLOG).is_some();
        let mut plan = plan::plan(fetched.bytes(), fetched.batches(), cursor, &limits, budget);
        refusal::cut_at_oversized(flow, &mut plan, cursor);
        Some(plan)
    }

    /// Whether the remote topic is known to keep the batches of `plan`. If not, the partition pauses or stops.
    pub(super) fn admit(&mut self, plan: &Plan, checked: Option<&MirroredTopic>) -> bool {
        let Some(first) = plan.origins.first() else {
            return true;
        };
        if let Some(end) = self.position.and_then(|it| it.truncated_at) {
            self.stop(first.first_offset(), &self.explain_truncation(end));
            return false;
        }
        let id = self
            .position
            .map(|position| position.target_id)
            .unwrap_or_default();
        let Some(checked) = checked.filter(|topic| id.is_zero() || topic.remote_id == id) else {
            self.shared.context.new_remote_id.notify_one();
            self.pause(format!(
                "waiting for the check of the topic {}, which has a new id",
                self.target.topic
            ));
            return false;
        };
        if let Some(hazard) = &checked.hazard
            && plan
                .origins
                .iter()
                .any(|origin| hazard.threatens(origin.max_timestamp, wall_ms()))
        {
            self.stop(first.first_offset(), &hazard.explanation);
            return false;
        }
        true
    }

    /// Applies the outcome of writing `batches`, which were taken from `plan`.
    ///
    /// # Errors
    /// If the target's log has become shorter, so that the transaction must not be committed.
    pub(super) fn settle(
        &mut self,
        plan: Plan,
        batches: &[PreparedBatch],
        written: Written,
    ) -> Result<(), ClientError> {
        for ((batch, origin), base) in batches.iter().zip(&plan.origins).zip(&written.offsets) {
            self.acknowledged(batch, origin, *base)?;
        }
        let next = batches.iter().zip(&plan.origins).nth(written.offsets.len());
        if let (Some(error), Some((batch, origin))) = (written.error, next) {
            self.refused(batch, origin, &error);
            return Ok(());
        }
        self.advance(plan.after);
        match plan.end {
            End::Full => {}
            End::Complete => self.fetched = None,
            End::Fault(cause) => self.stop(
                plan.after.next,
                &format!(
                    "the batch on the source cannot be read: {cause}. Move the leadership to an intact replica, or \
                     delete the source's records up to the end of this batch."
                ),
            ),
            End::Oversized(offset, size) => self.stop(
                offset,
                &format!("the record takes {size} bytes. Raise max.request.size, and restart the mirror."),
            ),
        }
        Ok(())
    }

    fn acknowledged(
        &mut self,
        batch: &PreparedBatch,
        origin: &Origin,
        base: i64,
    ) -> Result<(), ClientError> {
        if base >= 0 {
            if base < self.target_end {
                return Err(self.found_target_short(base));
            }
            self.target_end = base;
            for run in &origin.runs {
                if let Some(config) = &self.shared.context.flow.offset_syncs {
                    self.syncs.written(*run, self.target_end, config.max_lag);
                }
                self.target_end += run.count;
                if let Some(position) = &mut self.position {
                    position.last_copy = Some((run.first + run.count - 1, self.target_end - 1));
                }
            }
        }
        let (copied, newest) = &mut self.tally;
        let bytes: u64 = batch.size_in_bytes().saturate();
        copied.records += u64::from(batch.records_count().unsigned_abs());
        copied.bytes += bytes;
        copied.passed_through_bytes += if origin.is_passed_through { bytes } else { 0 };
        *newest = origin.max_timestamp.max(*newest);
        self.advance(origin.after);
        Ok(())
    }

    /// Notes that the target's log ends at `end`, before records that were copied. The next session looks for a new topic id.
    /// Otherwise it continues at the committed position, or stops if committed records are gone.
    fn found_target_short(&mut self, end: i64) -> ClientError {
        let last_copy = self.committed.and_then(|it| it.last_copy);
        if last_copy.is_some_and(|(_, last)| end <= last) {
            self.truncated_at = Some(end);
        }
        let text = format!(
            "{} was truncated or recreated: it ends at offset {end}",
            self.target
        );
        ClientError::api_with(ErrorCode::OFFSET_OUT_OF_RANGE, Some(&text))
    }

    fn explain_truncation(&self, end: i64) -> String {
        let flow = &self.shared.context.flow;
        format!(
            "{} on {} has lost the copied records from offset {end} on, probably in an unclean leader election. If the \
             source still has all records, delete the remote topic to start a new copy. Otherwise find the source offset N of \
             the last committed record before offset {end}, write {{\"offset\":N}} with the key {} to {}, and restart the mirror.",
            self.target,
            flow.target(),
            String::from_utf8_lossy(&self.key),
            flow.worker.positions.name,
        )
    }

    fn refused(&mut self, batch: &PreparedBatch, origin: &Origin, error: &ClientError) {
        let flow = Arc::clone(&self.shared.context.flow);
        if self.lessons.learn(&flow, batch, origin, error) {
            return;
        }
        let target = format!("{} on {}", self.target, flow.target());
        match refusal::remedy(&flow, error, &self.target.topic, batch.size_in_bytes()) {
            Some(remedy) => {
                let cause = error.to_string();
                let cause = cause.trim_end_matches('.');
                self.stop(
                    origin.first_offset(),
                    &format!("{target} refuses the record: {cause}. {remedy}"),
                );
            }
            None => self.pause(format!("writing to {target}: {error}")),
        }
    }

    /// Notes that a write to this partition has failed the transaction, so that the others get their turn.
    pub(super) fn spoil(&mut self, error: &ClientError) {
        self.spoiled = self.spoiled.saturating_add(1);
        self.lessons.learn_from_failure(error);
        let cause = format!(
            "writing to {} on {}: {error}",
            self.target,
            self.shared.context.flow.target()
        );
        match self.position {
            Some(position) if self.spoiled > MAX_SPOILED => {
                self.stop(
                    position.cursor.next,
                    &format!("{cause} Check the log of the partition's leader."),
                );
            }
            _ => self.pause(cause),
        }
    }

    /// Leaves the partition alone for a moment, after an error that may pass by itself.
    fn pause(&mut self, cause: String) {
        self.fetched = None;
        self.health.pause(cause);
    }

    fn stop(&mut self, offset: i64, cause: &str) {
        self.fetched = None;
        self.health.stop(format!(
            "{} is stopped at source offset {offset}: {cause}",
            self.source
        ));
    }
}

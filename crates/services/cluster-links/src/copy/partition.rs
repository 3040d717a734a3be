//! The copy of one partition: what to fetch, and what a response means.

mod losses;

use std::{
    ops::Range,
    sync::{Arc, Weak},
    time::Duration,
};

use ottla_client::{
    ClientError, ClusterMetadata, Connection, Decompressor, ErrorCode, LeaderEpoch, TopicPartition,
    relay::{FetchOutcome, FetchPosition},
};
use ottla_records::any_batches;
use ottla_types::{Saturate, cluster_mirror::MirrorState};
use tokio::time::Instant;

use super::{
    batches::{Comparison, Prepared, Tail, compare_last, is_empty_batch, prepare_all},
    deletions::Guard,
    gaps::GapFacts,
    holes::{has_commit, has_stand_in},
    starts::Deletable,
};
use crate::{
    AppendKind, Cause, Position, Problem, Replica,
    store::{Binding, Change, Fact, Records, Value},
};

/// The size of the fetches that look for the repair of a damaged batch.
const DAMAGED_BYTES: i32 = 16 << 10;
/// The time after which a lower leader epoch of the source is no longer taken for outdated metadata.
const ROLLBACK_TIME: Duration = Duration::from_secs(10);
/// The time after which a batch that the source never returns counts as damaged.
const UNSERVED_TIME: Duration = Duration::from_secs(15);

/// The most epochs of a partition that are stored.
const MAX_EPOCHS: usize = 32;

/// The answer of the source about one partition.
#[derive(Debug)]
pub(super) enum Answer {
    Fetched(FetchOutcome),
    /// The offset lies outside the source's log, which has this start and high watermark.
    OutOfRange(i64, i64),
    /// An error, and its text with the broker's address.
    Failed(ClientError, String),
}

impl Answer {
    pub(super) const fn log_start(&self) -> Option<i64> {
        match self {
            Self::Fetched(outcome) => outcome.log_start,
            Self::OutOfRange(start, _) => Some(*start),
            Self::Failed(..) => None,
        }
    }
}

/// Batches to append once the changes that go with them are stored.
#[derive(Debug)]
pub(super) struct Append {
    pub(super) at: Position,
    bytes: Vec<u8>,
    /// The source's leader epoch of the last one.
    epoch: Option<i32>,
    ends_empty: bool,
    pub(super) has_commit: bool,
}

impl Append {
    fn of(at: Position, prepared: Prepared) -> Option<Self> {
        (!prepared.bytes.is_empty()).then(|| Self {
            at,
            epoch: prepared.epochs.last().map(|it| it.0).filter(|it| *it >= 0),
            ends_empty: prepared.ends_empty,
            has_commit: has_commit(&prepared.bytes),
            bytes: prepared.bytes,
        })
    }
}

/// Offsets after the copy's end in which the source has no readable record.
#[derive(Clone, Copy, Debug)]
struct Skip {
    /// The copy's end.
    start: i64,
    /// The offset of the next fetch, and the source's leader epoch before it.
    end: i64,
    epoch: Option<i32>,
    /// The end of the lost offsets after the copy's end, if there are any.
    deleted_to: Option<i64>,
}

/// Batches from a new connection, which wait until the source is seen to have the copy's last batch.
///
/// The fetch for that check returns no later batch at the end of a segment. Without these, a copy would never get past that
/// place while each connection ends after one fetch.
#[derive(Debug)]
struct Held {
    /// The ends of the copy and of the source.
    ends: (i64, i64),
    bytes: Vec<u8>,
    gap: Option<Result<GapFacts, Problem>>,
}

#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Partition {
    pub(super) name: TopicPartition,
    pub(super) binding: Arc<Binding>,
    pub(super) replica: Arc<dyn Replica>,
    /// The target's leader epoch.
    pub(super) epoch: i32,
    /// Whether the source is known to have the copy's last batch (L2).
    pub(super) is_checked: bool,
    /// The connection of the last answer. The source may have been restored from older files since it was closed.
    connection: Weak<Connection>,
    /// The time since which the source's leader epoch is lower than `last_epoch`.
    older_since: Option<Instant>,
    /// The source's leader, and its epoch.
    leader: Option<(i32, i32)>,
    /// Whether the source seems to end before the unchecked copy. A fetch at the copy's end tells whether it does.
    asks_for_end: bool,
    /// The source's leader epoch of the copy's last batch.
    last_epoch: Option<i32>,
    /// Whether the checked copy's last batch has no record.
    ends_empty: bool,
    skip: Option<Skip>,
    held: Option<Box<Held>>,
    /// The source's broker in whose lane it is.
    pub(super) lane: Option<i32>,
    /// Its entry in that lane's session, and the position for which it was made.
    pub(super) asked: Option<(FetchPosition, Position)>,
    /// Whether there is nothing to do until the source reports a change.
    pub(super) is_idle: bool,
    is_damaged: bool,
    /// The time since which each response has had room for the next batch, and has lacked it.
    unserved_since: Option<Instant>,
    /// The time of the first problem since the copy last advanced, and that of the next attempt.
    pub(super) failing_since: Option<Instant>,
    pub(super) retry_at: Option<Instant>,
    pub(super) appended_at: Instant,
    /// The log end before the last append. It must be committed before the next fetch, which bounds the uncommitted bytes.
    awaited: i64,
    pub(super) guard: Guard,
    /// The offsets before the source's log start that stay because of a loss there.
    pub(super) kept: Option<(i64, i64)>,
    /// The source's log start and high watermark in the last response.
    pub(super) source: Option<(i64, i64)>,
}

impl Partition {
    pub(super) fn new(
        name: TopicPartition,
        binding: Arc<Binding>,
        (replica, at): (Arc<dyn Replica>, Position),
        records: &Records,
    ) -> Self {
        let (run, index) = (&binding.run, name.partition.0);
        let known = records.epochs(run, index, at.end - 1).next_back();
        Self {
            is_checked: at.end == 0,
            connection: Weak::new(),
            older_since: None,
            leader: None,
            asks_for_end: false,
            ends_empty: false,
            skip: None,
            held: None,
            last_epoch: known.map(|it| it.epoch).filter(|it| *it >= 0),
            guard: Guard::new(records.caught_up(run, index)),
            epoch: at.epoch,
            lane: None,
            asked: None,
            is_idle: false,
            is_damaged: false,
            unserved_since: None,
            failing_since: None,
            retry_at: None,
            appended_at: Instant::now(),
            awaited: 0,
            kept: None,
            source: None,
            name,
            binding,
            replica,
        }
    }

    pub(super) const fn index(&self) -> i32 {
        self.name.partition.0
    }

    /// The replica's position, while it is this leader's to copy.
    pub(super) fn position(&self) -> Option<Position> {
        let at = self.replica.position()?;
        (at.epoch == self.epoch && at.state == MirrorState::Copy).then_some(at)
    }

    /// Follows a change of the target's metadata.
    pub(super) fn refresh(&mut self, replica: Arc<dyn Replica>, now_ms: i64) {
        self.replica = replica;
        if let Some(at) = self.position() {
            self.guard.observe(at, now_ms);
        }
    }

    /// Forgets a decision whose changes were not stored, such as the loss of skipped offsets.
    pub(super) const fn undo(&mut self) {
        self.skip = None;
        self.guard.undo();
    }

    /// Whether the source may have records that the copy lacks.
    pub(super) fn is_behind(&self) -> bool {
        let known = self.source.zip(self.position());
        known.is_none_or(|((_, end), at)| end > at.end)
    }

    /// Ends the problems of a copy that has advanced, and finds out whether it is idle.
    pub(super) fn settle(&mut self, follows_start: bool) {
        (self.failing_since, self.is_damaged) = (None, false);
        let known = self.source.zip(self.next_fetch());
        self.is_idle = known.is_some_and(|((start, end), (next, at))| {
            self.asked.as_ref().is_some_and(|it| it.0 == next)
                && (at.committed, at.end) == (end, end)
                && (!follows_start || start <= at.start)
        });
    }

    /// `heard_ms` is the time of the last response that has left the partition out.
    pub(super) fn end_idle(&mut self, heard_ms: Option<i64>) {
        if std::mem::take(&mut self.is_idle)
            && let Some(time) = heard_ms
        {
            self.guard.confirm(time);
        }
    }

    /// Returns whether the leader or its epoch is new. The copy is then checked again.
    pub(super) fn follow_leader(&mut self, leader: (i32, i32)) -> bool {
        let is_new = self.leader.replace(leader).is_some_and(|it| it != leader);
        if is_new {
            self.doubt(self.replica.position().is_some_and(|it| it.end == 0));
        }
        is_new
    }

    fn doubt(&mut self, is_empty: bool) {
        self.held = None;
        (self.is_checked, self.asks_for_end, self.skip) = (is_empty, false, None);
    }

    /// The source's leader and its epoch, if that has the bound topic (L2).
    pub(super) fn leader(&mut self, metadata: &ClusterMetadata) -> Result<(i32, i32), Problem> {
        let older_since = self.older_since.take();
        let (binding, name) = (&self.binding, &self.name);
        let cluster = metadata.cluster_id.as_deref();
        let cluster = cluster.ok_or_else(|| Problem::passing("The source names no cluster id."))?;
        if cluster != binding.cluster {
            return Err(Problem::new(
                Cause::Missing,
                other_cluster(cluster, &binding.cluster),
            ));
        }
        let topic = metadata.topics.get(&name.topic);
        let topic =
            topic.ok_or_else(|| Problem::passing("The source has not described the topic."))?;
        if topic.error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION {
            let text = "The source no longer has this topic. The copy is kept; --stop opens it.";
            return Err(Problem::new(Cause::Missing, text));
        }
        ClientError::check(topic.error, None).map_err(source_error)?;
        if topic.id.to_string() != binding.source_id {
            let text = format!(
                "The source's topic was deleted and created again: its id is {}, not {}. The copy is kept; --stop opens it, \
                 and --recover replaces it.",
                topic.id, binding.source_id
            );
            return Err(Problem::new(Cause::Recreated, text));
        }
        match metadata.partition(&name.topic, self.index()) {
            Some(it) if it.leader < 0 => {
                Err(Problem::passing("The source's partition has no leader."))
            }
            Some(it) if it.leader_epoch >= 0 && Some(it.leader_epoch) < self.last_epoch => {
                let since = *self
                    .older_since
                    .insert(older_since.unwrap_or_else(Instant::now));
                if since.elapsed() > ROLLBACK_TIME {
                    return Err(self.diverged(0));
                }
                Err(Problem::passing(format!(
                    "The source's leader epoch {} is older than that of the copy's last record. Its metadata is outdated, or \
                     it was rolled back.",
                    it.leader_epoch
                )))
            }
            Some(it) => Ok((it.leader, it.leader_epoch)),
            None => Err(Problem::passing("The source lacks this partition.")),
        }
    }

    /// The next fetch, unless the partition has to wait.
    pub(super) fn next_fetch(&self) -> Option<(FetchPosition, Position)> {
        let at = self.position()?;
        let is_ready = at.committed >= self.awaited.min(at.end);
        let (offset, epoch) = match self.skip.filter(|it| it.start == at.end) {
            Some(skip) => (skip.end, skip.epoch),
            None if self.is_checked || self.asks_for_end => (at.end, self.last_epoch),
            None => (at.end - 1, None),
        };
        let epoch = epoch.map(LeaderEpoch);
        is_ready.then(|| (FetchPosition::new(self.name.clone(), offset, epoch), at))
    }

    /// The partition's limit in a fetch that has `share` bytes for it. One append goes to one segment.
    pub(super) fn max_bytes(&self, at: Position, share: u64) -> i32 {
        match self.is_damaged {
            true => DAMAGED_BYTES,
            false => at.segment_bytes.min(share.saturate()),
        }
    }

    /// Decides the answer to a fetch for the position `at`. Adds to `changes` what must be stored before the append.
    pub(super) fn decide(
        &mut self,
        (at, answer): (Position, Answer),
        round: &mut Round<'_>,
    ) -> Result<Option<Append>, Problem> {
        self.guard.observe(at, round.now_ms);
        let unserved_since = self.unserved_since.take();
        self.skip.take_if(|it| it.start != at.end);
        if self.is_checked && at.end > 0 && !self.connection.ptr_eq(round.connection) {
            return self.reconnected((at, answer), round).map(|()| None);
        }
        self.connection = Weak::clone(round.connection);
        let (has_asked_for_end, skip) = (std::mem::take(&mut self.asks_for_end), self.skip.take());
        let outcome = match answer {
            Answer::Failed(error, _) if is_damage(&error) && !self.is_checked => {
                return self.check(at, &[], round).map(|()| None);
            }
            Answer::Failed(error, text) => {
                // An error undoes no step, so the copy advances between errors.
                (self.asks_for_end, self.skip) = (has_asked_for_end, skip);
                return match is_damage(&error) {
                    // The usual text of the code is about a producer's mistakes.
                    true if error.code().is_some() => {
                        self.damaged(at, "its leader cannot read it", round.records)
                    }
                    true => {
                        self.damaged(at, "its offsets do not fit its neighbours", round.records)
                    }
                    false => Err(source_error(text)),
                };
            }
            Answer::OutOfRange(_, end)
                if end < at.end && !self.is_checked && !has_asked_for_end =>
            {
                self.asks_for_end = true;
                return Ok(None);
            }
            Answer::OutOfRange(start, end) => return self.out_of_range(at, (start, end), round),
            // Only the skipped batches may differ. A fetch at the copy's end tells.
            Answer::Fetched(outcome) if outcome.divergence.is_some() && skip.is_some() => {
                return Ok(None);
            }
            Answer::Fetched(outcome) => outcome,
        };
        if let Some((epoch, end)) = outcome.divergence {
            return Err(self.diverged(self.last_shared(at, epoch.0, round.records).min(end)));
        }
        let source_end = outcome.high_watermark;
        let source_end = source_end.ok_or_else(|| Problem::passing("The source names no end."))?;
        let mut fetched = outcome.batches.as_ref().map_or(&[][..], |it| it.bytes());
        let mut held = None;
        if !self.is_checked {
            if has_asked_for_end {
                // The source's log is long enough, and only a new leader's high watermark lags.
            } else if fetched.is_empty() && source_end < at.end {
                self.asks_for_end = true;
            } else if any_batches(fetched).next().is_some() || round.is_empty {
                // Otherwise, other partitions may have filled the response.
                self.check(at, fetched, round)?;
                held = self.held.take();
            }
            // With another epoch at the copy's last offset, only a fetch with the copy's epoch finds a divergence.
            let has_epoch = self.last_epoch.is_none() || first_epoch(fetched) == self.last_epoch;
            let first = any_batches(fetched).next().and_then(Result::ok);
            let Some(first) =
                first.filter(|it| self.is_checked && has_epoch && it.check_crc().is_ok())
            else {
                return Ok(None);
            };
            if first.header().last_offset().0 < at.end {
                fetched = fetched.get(first.bytes().len()..).unwrap_or_default();
            }
        }
        self.source = Some((outcome.log_start.unwrap_or(0), source_end));
        self.skip = skip;
        if let Some(held) = held.filter(|it| it.ends.0 == at.end && it.ends.1 <= source_end)
            && any_batches(fetched).next().is_none()
        {
            let append = self.take_batches(at, (&held.bytes, source_end), held.gap.as_ref(), round);
            // They have not arrived on this connection.
            self.doubt(false);
            return append;
        }
        let offset = skip.map_or(at.end, |it| it.end);
        // At a damaged length, Apache Kafka returns neither a batch nor an error.
        if round.has_room && offset < source_end && any_batches(fetched).next().is_none() {
            let since = unserved_since.unwrap_or_else(Instant::now);
            if since.elapsed() > UNSERVED_TIME
                || self.after_losses(offset, round.records) > offset && self.is_damaged
            {
                let fault = "its leader returns nothing there, which an outage of its remote storage can cause too";
                return self.damaged(at, fault, round.records);
            }
            self.unserved_since = Some(since);
        }
        self.take_batches(at, (fetched, source_end), round.gap, round)
    }

    /// Checks the copy again, since a source that was restored from older files may return with the same epochs.
    fn reconnected(
        &mut self,
        (at, answer): (Position, Answer),
        round: &Round<'_>,
    ) -> Result<(), Problem> {
        // The last check has followed an error, and has not advanced the copy.
        let is_stuck = self.failing_since.is_some() && self.skip.is_none();
        if is_stuck
            && let Answer::Failed(ClientError::Disconnected | ClientError::Timeout(_), text) =
                &answer
        {
            return Err(source_error(text));
        }
        self.doubt(false);
        match answer {
            Answer::Failed(_, text) => return Err(source_error(text)),
            Answer::Fetched(outcome) if is_stuck && outcome.divergence.is_none() => {
                self.held = outcome
                    .batches
                    .zip(outcome.high_watermark)
                    .map(|(batches, end)| {
                        Box::new(Held {
                            ends: (at.end, end),
                            bytes: batches.bytes().to_vec(),
                            gap: round.gap.cloned(),
                        })
                    });
            }
            _ => {}
        }
        Ok(())
    }

    fn tail(&self, at: Position) -> Tail {
        let deleted_to = self.skip.and_then(|it| it.deleted_to);
        Tail {
            log: at.start..at.end,
            ends_empty: self.ends_empty,
            from: self.skip.map_or(at.end, |it| it.end),
            deleted_to,
            aborted: deleted_to.map_or_else(Vec::new, |_| self.replica.open_transactions()),
        }
    }

    /// Decides about the batches that follow a checked copy.
    fn take_batches(
        &mut self,
        at: Position,
        (fetched, source_end): (&[u8], i64),
        gap: Option<&Result<GapFacts, Problem>>,
        round: &mut Round<'_>,
    ) -> Result<Option<Append>, Problem> {
        let lost = match gap {
            Some(Ok(facts)) => self.pass_holes(at, fetched, facts, round.records)?,
            Some(Err(problem)) if has_stand_in(fetched) => return Err(problem.clone()),
            _ => Vec::new(),
        };
        let tail = self.tail(at);
        let prepared = prepare_all((fetched, source_end), &tail, round.decompressor);
        let prepared = prepared.map_err(Problem::passing)?;
        if let Some(fault) = &prepared.damage {
            return self.damaged(at, fault, round.records);
        }
        self.guard.note_answer(round.began_ms);
        // Such a copy has nothing whose tombstone or marker it could miss.
        let is_blank = at.start == at.end && self.replica.open_transactions().is_empty();
        if is_blank {
            self.guard.confirm(round.began_ms);
        }
        if prepared.has_gap {
            let facts =
                gap.ok_or_else(|| Problem::passing("The source's settings are unknown."))?;
            let facts = facts.as_ref().map_err(Clone::clone)?;
            if !is_blank {
                self.guard.check((&self.name, at), facts, round.now_ms)?;
            }
            self.inherit_losses(
                facts,
                tail.from..prepared.end.max(prepared.skipped.map_or(0, |it| it.1)),
                round,
            );
        }
        for it in lost
            .iter()
            .filter(|it| it.start < prepared.end.max(tail.from))
        {
            let fact = Fact::Lost(self.index(), it.start);
            (round.changes).push(self.binding.fact(fact, Some(Value::Lost(it.end))));
        }
        // A new copy stores no time before it has reached the source's log start, since that would count as a loss.
        if at.end > 0 || tail.deleted_to.is_none() {
            let stored = round.records.caught_up(&self.binding.run, self.index());
            if let Some(time) =
                self.guard
                    .advance(at, (prepared.end, source_end), round.began_ms, stored)
            {
                let fact = Fact::CaughtUp(self.index());
                (round.changes).push(self.binding.fact(fact, Some(Value::CaughtUp(time))));
            }
        }
        for (epoch, offsets) in &prepared.epochs {
            self.note_epoch(*epoch, offsets, round);
        }
        if let Some((epoch, end)) = prepared.skipped.filter(|_| prepared.bytes.is_empty()) {
            self.skip = Some(Skip {
                start: at.end,
                end,
                epoch: (epoch >= 0).then_some(epoch),
                deleted_to: tail.deleted_to,
            });
        }
        let append = Append::of(at, prepared);
        if append.as_ref().is_some_and(|it| it.has_commit)
            && !round.records.has_commits(&self.binding.run)
        {
            let time = Some(Value::CaughtUp(round.now_ms));
            (round.changes).push(self.binding.fact(Fact::FIRST_COMMIT, time));
        }
        Ok(append)
    }

    /// Stops at a batch that the source cannot deliver, unless an operator has given up its offsets.
    fn damaged(
        &mut self,
        at: Position,
        fault: &str,
        records: &Records,
    ) -> Result<Option<Append>, Problem> {
        let offset = self.skip.map_or(at.end, |it| it.end);
        let next = self.after_losses(offset, records);
        self.is_damaged = next == offset || !self.skip_lost(at, next);
        if !self.is_damaged {
            return Ok(None);
        }
        let text = format!(
            "The source's batch at offset {offset} of {} is damaged: {}. Copying continues once the source is repaired, or an \
             intact replica leads. --recover --accept-loss skips the batch.",
            self.name,
            fault.trim_end_matches('.')
        );
        Err(Problem::new(Cause::Missing, text))
    }

    /// The first offset from `offset` on that is not recorded as lost.
    fn after_losses(&self, offset: i64, records: &Records) -> i64 {
        let lost = records.lost(&self.binding.run, self.index()).into_iter();
        lost.fold(
            offset,
            |next, (start, end)| if start <= next { next.max(end) } else { next },
        )
    }

    /// Continues at `next`, if the lost offsets have room for the markers that abort the open transactions.
    fn skip_lost(&mut self, at: Position, next: i64) -> bool {
        let has_room = at
            .end
            .saturating_add(self.replica.open_transactions().len().saturate())
            <= next;
        if has_room {
            self.skip = Some(Skip {
                start: at.end,
                end: next,
                epoch: None,
                deleted_to: Some(next),
            });
        }
        has_room
    }

    /// Deletes the committed records that the source has deleted.
    pub(super) fn follow_start(&mut self, deletable: Deletable) -> Result<(), Problem> {
        let Some(((start, _), at)) = self.source.zip(self.position()) else {
            return Ok(());
        };
        let start = start.min(at.committed);
        let first_kept = deletable.before.min(start).max(at.start);
        self.kept =
            (deletable.loss_seen_at.is_some() && first_kept < start).then_some((first_kept, start));
        if first_kept == at.start {
            return Ok(());
        }
        let raised = self.replica.raise_start(first_kept);
        raised.map_err(|it| Problem::passing(format!("Cannot follow the source's log start: {it}")))
    }

    pub(super) fn append(&mut self, append: Append) -> Result<(), Problem> {
        let appended = (self.replica).append(append.at, AppendKind::Copied, append.bytes);
        if let Err(reason) = appended {
            self.guard.undo();
            return Err(Problem::passing(format!(
                "The copy refuses records: {reason}"
            )));
        }
        (self.awaited, self.last_epoch) = (append.at.end, append.epoch);
        (self.ends_empty, self.skip) = (append.ends_empty, None);
        self.appended_at = Instant::now();
        Ok(())
    }

    fn check(&mut self, at: Position, fetched: &[u8], round: &Round<'_>) -> Result<(), Problem> {
        let records = round.records;
        let own = (at.start < at.end).then(|| self.replica.batch_at(at.end - 1));
        let own = own.transpose().map_err(Problem::passing)?.flatten();
        self.ends_empty = own.as_deref().is_some_and(is_empty_batch);
        let comparison = own.map_or(Ok(Comparison::Unknown), |own| compare_last(&own, fetched));
        let mut epochs = records.epochs(&self.binding.run, self.index(), at.end - 1);
        match comparison.map_err(Problem::passing)? {
            // The last batch only takes the place of lost offsets.
            _ if self.after_losses(at.end - 1, records) >= at.end => self.last_epoch = None,
            Comparison::Equal => {}
            Comparison::Filler => self.last_epoch = None,
            Comparison::Differs(_) if self.is_lost_at_source(at.end - 1, fetched, round.gap)? => {
                self.last_epoch = None;
            }
            Comparison::Unknown if at.start == at.end || epochs.next().is_some() => {}
            // The link has not written these records, and cannot confirm them.
            Comparison::Unknown => return Err(self.diverged(at.start)),
            // The source's epoch, if it has another, tells where the difference begins.
            Comparison::Differs(_)
                if self.last_epoch.is_some() && first_epoch(fetched) > self.last_epoch => {}
            Comparison::Differs(_) => return Err(self.diverged(at.start)),
        }
        self.is_checked = true;
        Ok(())
    }

    fn out_of_range(
        &mut self,
        at: Position,
        (start, end): (i64, i64),
        round: &mut Round<'_>,
    ) -> Result<Option<Append>, Problem> {
        if end < at.end {
            return Err(self.diverged(if self.last_epoch.is_some() {
                end
            } else {
                at.start
            }));
        }
        if !self.is_checked && start >= at.end {
            // The source has deleted all that could be compared.
            self.check(at, &[], round)?;
            self.last_epoch = None;
            return Ok(None);
        }
        if start <= at.end {
            self.is_checked = at.end == 0;
            let text = format!("The source refuses offset {}, which is in its log.", at.end);
            return Err(Problem::passing(text));
        }
        let next = self.after_losses(start, round.records);
        if !self.skip_lost(at, next) {
            let text = format!(
                "The source has deleted offsets {} to {} before they were copied, and with them the outcome of open \
                 transactions. --recover copies the topic again. --recover --accept-loss aborts them, and continues.",
                at.end,
                start - 1
            );
            return Err(Problem::new(Cause::NoRoom, text));
        }
        // A new copy begins at the source's log start, and has lost nothing by that.
        let caught_up = round.records.caught_up(&self.binding.run, self.index());
        if (at.end > 0 || caught_up.is_some()) && self.after_losses(at.end, round.records) < start {
            let lost = Fact::Lost(self.index(), at.end);
            (round.changes).push(self.binding.fact(lost, Some(Value::Lost(start))));
        }
        self.source = Some((start, end));
        let prepared = prepare_all((&[], end), &self.tail(at), round.decompressor);
        Ok(Append::of(at, prepared.map_err(Problem::passing)?))
    }

    /// The offset at which the copy's first epoch after the source's `epoch` begins.
    fn last_shared(&self, at: Position, epoch: i32, records: &Records) -> i64 {
        let mut offset = at.end;
        for known in (records.epochs(&self.binding.run, self.index(), at.end - 1)).rev() {
            if known.epoch <= epoch {
                return offset;
            }
            offset = known.first_offset;
        }
        at.start
    }

    fn diverged(&self, offset: i64) -> Problem {
        let text = format!(
            "The source's log of {} was truncated or replaced, and may lack the copy's records from offset {offset} on. \
             The copy is kept. --verify finds the first difference, --stop opens the copy, and --recover saves its own \
             records and copies the topic again.",
            self.name
        );
        Problem::new(Cause::Diverged(offset), text)
    }

    /// Stores the epoch of a batch, unless the stored epochs give it.
    fn note_epoch(&self, epoch: i32, offsets: &Range<i64>, round: &mut Round<'_>) {
        let (index, last) = (self.index(), offsets.end - 1);
        let stored = || round.records.epochs(&self.binding.run, index, last);
        let newest = stored().next_back().map(|it| (it.key, it.epoch));
        if newest
            .max(round.newest_epoch)
            .is_some_and(|it| it.1 == epoch)
        {
            return;
        }
        round.newest_epoch = Some((last, epoch));
        let value = Value::Epoch(epoch, offsets.start);
        let old = stored().rev().skip(MAX_EPOCHS);
        let old = old.map(|it| self.binding.fact(Fact::Epoch(index, it.key), None));
        round.changes.extend(old);
        (round.changes).push(self.binding.fact(Fact::Epoch(index, last), Some(value)));
    }
}

/// The circumstances of one response.
#[derive(Debug)]
pub(super) struct Round<'a> {
    pub(super) records: &'a Records,
    pub(super) decompressor: &'a mut Decompressor,
    pub(super) changes: &'a mut Vec<Change>,
    /// The connection on which it has arrived.
    pub(super) connection: &'a Weak<Connection>,
    /// The facts about this topic, if its batches may have a gap.
    pub(super) gap: Option<&'a Result<GapFacts, Problem>>,
    /// The times of the request and of the response.
    pub(super) began_ms: i64,
    pub(super) now_ms: i64,
    /// Whether the response has no batches at all, although no quota has held any back.
    pub(super) is_empty: bool,
    /// Whether neither a quota nor the batches of other partitions can have kept a batch out for long.
    pub(super) has_room: bool,
    /// The key and the epoch of the last [`Fact::Epoch`] of this partition in `changes`.
    pub(super) newest_epoch: Option<(i64, i32)>,
}

/// The source's leader epoch of the first batch.
fn first_epoch(fetched: &[u8]) -> Option<i32> {
    let first = ottla_records::batches(fetched).next()?.ok()?;
    Some(first.partition_leader_epoch().0)
}

/// Whether the error of a partition means that the source cannot read the requested batch.
pub(crate) fn is_damage(error: &ClientError) -> bool {
    matches!(error, ClientError::Records(_)) || error.code() == Some(ErrorCode::CORRUPT_MESSAGE)
}

pub(super) fn source_error(error: impl std::fmt::Display) -> Problem {
    Problem::passing(format!("Cannot fetch from the source: {error}"))
}

pub(crate) fn other_cluster(found: &str, expected: &str) -> String {
    format!(
        "The source's address leads to the cluster {found}, not to {expected}. Nothing is copied from it."
    )
}

//! The copy of one partition: what to fetch, and what a response means.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use ottla_client::{
    ClientError, ClusterMetadata, Connection, Decompressor, ErrorCode, LeaderEpoch, TopicPartition,
    relay::{FetchOutcome, FetchPosition},
};
use ottla_types::{Saturate, cluster_mirror::MirrorState};
use tokio::time::Instant;

use super::batches::{Comparison, Prepared, Tail, compare_last, is_empty_batch, prepare_all};
use crate::{
    AppendKind, Cause, Position, Problem, Replica,
    store::{Binding, Change, Fact, Records, Value},
};

/// The pause after an error.
const BACKOFF: Duration = Duration::from_millis(200);
/// The time after which a lower leader epoch of the source is no longer taken for outdated metadata.
const ROLLBACK_TIME: Duration = Duration::from_secs(10);
/// The most epochs of a partition that are stored.
const MAX_EPOCHS: usize = 32;
/// The bounds of the time between two records of [`Fact::CaughtUp`].
const CAUGHT_UP_INTERVAL_MS: (i64, i64) = (10_000, 3_600_000);

/// The answer of the source about one partition.
#[derive(Debug)]
pub(super) enum Answer {
    Fetched(FetchOutcome),
    /// The offset lies outside the source's log, which has this start and high watermark.
    OutOfRange(i64, i64),
    Failed(ClientError),
}

/// Batches to append once the changes that go with them are stored.
#[derive(Debug)]
pub(super) struct Append {
    pub(super) at: Position,
    bytes: Vec<u8>,
    /// The source's leader epoch of the last one.
    epoch: Option<i32>,
    ends_empty: bool,
}

impl Append {
    fn of(at: Position, prepared: Prepared) -> Option<Self> {
        (!prepared.bytes.is_empty()).then(|| Self {
            at,
            epoch: prepared.epochs.last().map(|it| it.0).filter(|it| *it >= 0),
            ends_empty: prepared.ends_empty,
            bytes: prepared.bytes,
        })
    }
}

/// Offsets after the copy's end in which the source has no record. They are found again after any failure.
#[derive(Clone, Copy, Debug)]
struct Skip {
    /// The copy's end.
    start: i64,
    /// The offset of the next fetch, and the source's leader epoch before it.
    end: i64,
    epoch: Option<i32>,
    /// The source's log start, if that lies beyond the copy's end.
    deleted_to: Option<i64>,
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
    /// Whether the last answer had a gap, so that the next one needs the source's `delete.retention.ms`.
    pub(super) expects_gaps: bool,
    /// Whether the source seems to end before the unchecked copy. A fetch at the copy's end tells whether it does.
    asks_for_end: bool,
    /// The source's leader epoch of the copy's last batch.
    last_epoch: Option<i32>,
    /// Whether the checked copy's last batch has no record.
    ends_empty: bool,
    skip: Option<Skip>,
    /// The source's broker that has a Fetch for it. The answers of others were asked for by a predecessor.
    pub(super) fetching_from: Option<i32>,
    not_before: Instant,
    /// The log end before the last append. It must be committed before the next fetch, which bounds the uncommitted bytes.
    awaited: i64,
    /// The latest time whose records were all copied.
    caught_up_ms: Option<i64>,
    /// A time, and the source's end at that time.
    goal: Option<(i64, i64)>,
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
            expects_gaps: false,
            asks_for_end: false,
            ends_empty: false,
            skip: None,
            last_epoch: known.map(|it| it.epoch).filter(|it| *it >= 0),
            caught_up_ms: records.caught_up(run, index),
            epoch: at.epoch,
            fetching_from: None,
            not_before: Instant::now(),
            awaited: 0,
            goal: None,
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

    pub(super) fn back_off(&mut self) {
        self.not_before = Instant::now() + BACKOFF;
        // The loss of the skipped offsets may not have been stored.
        self.skip = None;
    }

    /// The source's leader, if that has the bound topic (L2).
    pub(super) fn leader(&mut self, metadata: &ClusterMetadata) -> Result<i32, Problem> {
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
            Some(it) => Ok(it.leader),
            None => Err(Problem::passing("The source lacks this partition.")),
        }
    }

    /// The next fetch, unless the partition has to wait.
    pub(super) fn next_fetch(&self, now: Instant) -> Option<(FetchPosition, Position)> {
        let at = self.position()?;
        let is_ready = now >= self.not_before && at.committed >= self.awaited.min(at.end);
        let (offset, epoch) = match self.skip.filter(|it| it.start == at.end) {
            Some(skip) => (skip.end, skip.epoch),
            None if self.is_checked || self.asks_for_end => (at.end, self.last_epoch),
            None => (at.end - 1, None),
        };
        let epoch = epoch.map(LeaderEpoch);
        is_ready.then(|| (FetchPosition::new(self.name.clone(), offset, epoch), at))
    }

    /// Decides the answer to a fetch for the position `at`. Adds to `changes` what must be stored before the append.
    pub(super) fn decide(
        &mut self,
        (at, answer): (Position, Answer),
        round: &mut Round<'_>,
    ) -> Result<Option<Append>, Problem> {
        let has_asked_for_end = std::mem::take(&mut self.asks_for_end);
        let skip = self.skip.take().filter(|it| it.start == at.end);
        let is_same_connection = round
            .connection
            .is_some_and(|it| std::mem::replace(&mut self.connection, it.clone()).ptr_eq(it));
        let outcome = match answer {
            Answer::Failed(error) => {
                // A new check would succeed between the failures at a damaged batch, and hide them from the report.
                let is_damage = matches!(error, ClientError::Records(_))
                    || error.code() == Some(ErrorCode::CORRUPT_MESSAGE);
                if !is_damage || !is_same_connection {
                    // A source that was restored from older files may return with the same epochs.
                    self.is_checked = at.end == 0;
                }
                return Err(source_error(error));
            }
            _ if self.is_checked && at.end > 0 && !is_same_connection => {
                self.is_checked = false;
                return Ok(None);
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
        let fetched = outcome.batches.as_ref().map_or(&[][..], |it| it.bytes());
        if !self.is_checked {
            if has_asked_for_end {
                // The source's log is long enough, and only a new leader's high watermark lags.
            } else if fetched.is_empty() && source_end < at.end {
                self.asks_for_end = true;
            } else if !fetched.is_empty() || round.is_empty {
                // Otherwise, other partitions may have filled the response.
                self.check(at, fetched, round.records)?;
            }
            return Ok(None);
        }
        self.source = Some((outcome.log_start.unwrap_or(0), source_end));
        self.skip = skip;
        self.take_batches(at, (fetched, source_end), round)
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
        round: &mut Round<'_>,
    ) -> Result<Option<Append>, Problem> {
        let tail = self.tail(at);
        let prepared = prepare_all((fetched, source_end), &tail, round.decompressor);
        let prepared = prepared.map_err(Problem::passing)?;
        self.expects_gaps = prepared.has_gap;
        if at.start == at.end && self.replica.open_transactions().is_empty() {
            // Such a copy has nothing whose tombstone or marker it could miss.
            self.caught_up_ms = Some(round.began_ms);
        } else if prepared.has_gap {
            // The copy's own setting follows the source's too late for this check.
            let Some(retention_ms) = round.delete_retention_ms.cloned().transpose()? else {
                return Ok(None);
            };
            self.check_deletions(at, retention_ms.min(at.delete_retention_ms), round.now_ms)?;
        }
        // A new copy stores no time before it has reached the source's log start, since that would count as a loss.
        if at.end > 0 || tail.deleted_to.is_none() {
            self.note_time(at, (prepared.end, source_end), round);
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
        Ok(Append::of(at, prepared))
    }

    pub(super) fn append(&mut self, append: Append) -> Result<(), Problem> {
        let appended = (self.replica).append(append.at, AppendKind::Copied, append.bytes);
        if let Err(reason) = appended {
            // The times of this round assumed the append.
            self.goal = None;
            return Err(Problem::passing(format!(
                "The copy refuses records: {reason}"
            )));
        }
        (self.awaited, self.last_epoch) = (append.at.end, append.epoch);
        (self.ends_empty, self.skip) = (append.ends_empty, None);
        Ok(())
    }

    fn check(&mut self, at: Position, fetched: &[u8], records: &Records) -> Result<(), Problem> {
        let own = (at.start < at.end).then(|| self.replica.batch_at(at.end - 1));
        let own = own.transpose().map_err(Problem::passing)?.flatten();
        self.ends_empty = own.as_deref().is_some_and(is_empty_batch);
        let comparison = own.map_or(Ok(Comparison::Unknown), |own| compare_last(&own, fetched));
        let mut epochs = records.epochs(&self.binding.run, self.index(), at.end - 1);
        match comparison.map_err(Problem::passing)? {
            Comparison::Equal => {}
            Comparison::Filler => self.last_epoch = None,
            Comparison::Unknown if at.start == at.end || epochs.next().is_some() => {}
            // The link has not written these records, and cannot confirm them.
            Comparison::Unknown => return Err(self.diverged(at.start)),
            // The source's epoch, if it has another, tells where the difference begins.
            Comparison::Differs(_)
                if self.last_epoch.is_some() && self.has_later_epoch(fetched) => {}
            Comparison::Differs(_) => return Err(self.diverged(at.start)),
        }
        self.is_checked = true;
        Ok(())
    }

    /// Whether the source's record at the copy's last offset has a later epoch, so that its next response has a divergence.
    fn has_later_epoch(&self, fetched: &[u8]) -> bool {
        let first = ottla_records::batches(fetched).next().and_then(Result::ok);
        first.is_some_and(|it| Some(it.partition_leader_epoch().0) > self.last_epoch)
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
            self.check(at, &[], round.records)?;
            self.last_epoch = None;
            return Ok(None);
        }
        if start <= at.end {
            self.is_checked = at.end == 0;
            let text = format!("The source refuses offset {}, which is in its log.", at.end);
            return Err(Problem::passing(text));
        }
        let open = self.replica.open_transactions();
        let after_markers = at.end.saturating_add(open.len().saturate());
        if after_markers > start {
            let text = format!(
                "The source has deleted offsets {} to {} before they were copied, and with them the outcome of open \
                 transactions. --recover copies the topic again.",
                at.end,
                start - 1
            );
            return Err(Problem::new(Cause::NoRoom, text));
        }
        // A new copy begins at the source's log start, and has lost nothing by that.
        let caught_up = round.records.caught_up(&self.binding.run, self.index());
        if at.end > 0 || caught_up.is_some() {
            let lost = Fact::Lost(self.index(), at.end);
            (round.changes).push(self.binding.fact(lost, Some(Value::Lost(start))));
        }
        self.source = Some((start, end));
        self.skip = Some(Skip {
            start: at.end,
            end: start,
            epoch: None,
            deleted_to: Some(start),
        });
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

    /// Fails if the source may have removed a tombstone or a marker that was written since the copy was last up to date.
    fn check_deletions(&self, at: Position, retention_ms: i64, now_ms: i64) -> Result<(), Problem> {
        let behind_ms = self.caught_up_ms.map_or(0, |it| now_ms.saturating_sub(it));
        if behind_ms <= retention_ms {
            return Ok(());
        }
        let text = format!(
            "The source has compacted records of {} after offset {}, while the copy was {behind_ms} ms behind. That is more \
             than delete.retention.ms ({retention_ms}), so deleted keys and aborted records could stay in the copy. --recover copies \
             the topic again, and must also end within that time; raise the setting at the source if necessary.",
            self.name, at.end
        );
        Err(Problem::new(Cause::MissedDeletions, text))
    }

    /// Advances the time whose records are all copied. `end` is the copy's end after this round.
    fn note_time(&mut self, at: Position, (end, source_end): (i64, i64), round: &mut Round<'_>) {
        if let Some((time, _)) = self.goal.take_if(|it| it.1 <= at.committed) {
            self.caught_up_ms = Some(time);
        }
        if end >= source_end && source_end <= at.committed {
            self.caught_up_ms = Some(round.began_ms);
        } else {
            self.goal.get_or_insert((round.began_ms, source_end));
        }
        let (min, max) = CAUGHT_UP_INTERVAL_MS;
        let interval = (at.delete_retention_ms / 10).clamp(min, max);
        let stored = round.records.caught_up(&self.binding.run, self.index());
        let is_due = |time: &i64| stored.is_none_or(|it| time.saturating_sub(it) >= interval);
        if let Some(time) = self.caught_up_ms.filter(is_due) {
            let fact = Fact::CaughtUp(self.index());
            (round.changes).push(self.binding.fact(fact, Some(Value::CaughtUp(time))));
        }
    }

    /// Stores the epoch of a batch, unless the stored epochs give it.
    fn note_epoch(&self, epoch: i32, offsets: &std::ops::Range<i64>, round: &mut Round<'_>) {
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
    /// The connection on which it has arrived, if that is still open.
    pub(super) connection: Option<&'a Weak<Connection>>,
    /// The source's `delete.retention.ms` of this topic, if it was read after the response.
    pub(super) delete_retention_ms: Option<&'a Result<i64, Problem>>,
    /// The times of the request and of the response.
    pub(super) began_ms: i64,
    pub(super) now_ms: i64,
    /// Whether the response has no batches at all.
    pub(super) is_empty: bool,
    /// The key and the epoch of the last [`Fact::Epoch`] of this partition in `changes`.
    pub(super) newest_epoch: Option<(i64, i32)>,
}

pub(super) fn source_error(error: ClientError) -> Problem {
    Problem::passing(format!("Cannot fetch from the source: {error}"))
}

pub(crate) fn other_cluster(found: &str, expected: &str) -> String {
    format!(
        "The source's address leads to the cluster {found}, not to {expected}. Nothing is copied from it."
    )
}

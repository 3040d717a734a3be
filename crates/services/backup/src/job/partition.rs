//! [`Task`]: brings the backup of one partition up to the cut.
//!
//! P1  the segments and chunks of a partition follow one history of its log
//! P2  the bounds move only after the history was checked
//! P3  a set stays in use until its successor has reached the cut

use std::{ops::Range, sync::Arc};

use ottla_client::{ClientError, ErrorCode};
use ottla_records::any_batches;
use ottla_tiering::{RemoteSegment, StoreError};

use super::{
    chunks::{CHUNK_BYTES, Copier, Progress},
    cut::{self, Uploads},
    history::History,
    log::{BatchSummary, Log},
};
use crate::{
    Context, Error,
    archive::is_unreadable,
    state::{Anchor, ChunkSet, NamedSegment, Partition, State, Topic},
};

/// The bytes per round that the check of an unchanged log may read on average. A larger anchor is checked less often.
const IDLE_CHECK_BYTES: usize = 4 << 10;
/// The rounds between two checks of an unchanged log whose anchor may have to be read from remote storage.
const REMOTE_CHECK_ROUNDS: usize = 3000;

/// The settings of a topic that decide how it is copied.
#[derive(Clone, Copy, Debug)]
pub(super) struct Policy {
    pub(super) is_tiered: bool,
    is_compacted: bool,
    /// Whether the backup is meant to have the records that are not uploaded.
    pub(super) is_protected: bool,
    delete_retention_ms: i64,
}

impl Policy {
    /// The policy of a topic; `None` if its settings were never read. While the clock is behind, the age of a set is unknown.
    pub(super) fn of(topic: &Topic, is_clock_behind: bool) -> Option<Self> {
        let settings = &topic.settings.as_ref()?.value;
        let keep_ms = settings
            .get("delete.retention.ms")
            .and_then(|it| it.parse().ok());
        Some(Self {
            is_tiered: settings.is_tiered(),
            is_compacted: settings.is_compacted(),
            is_protected: !topic.is_unprotected(),
            delete_retention_ms: keep_ms.filter(|_| !is_clock_behind).unwrap_or(0),
        })
    }
}

/// The result for one partition, from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Status {
    /// The log was not read, so the partition has the contents of an earlier cut.
    Unread,
    /// Some offsets before the cut are not copied.
    Partial,
    /// Compaction may have removed a value because of a record after the cut.
    MayLackValues,
    Exact,
}

pub(super) struct Task<'a> {
    pub(super) log: Log<'a>,
    pub(super) partition: &'a mut Partition,
    pub(super) policy: Policy,
    pub(super) uploads: Option<Uploads>,
    /// The rounds until the next check of an unchanged log; `None` if this job has never checked it.
    pub(super) next_check: Option<usize>,
    pub(super) status: Status,
    /// The description of the loss, if the log has lost records of the previous backup.
    pub(super) loss: Option<String>,
    pub(super) failure: Option<Error>,
}

impl Task<'_> {
    /// The offsets for which the leader is asked for segments. They begin within the last one that is already named.
    pub(super) fn unnamed_offsets(&self) -> Range<i64> {
        let bounds = self.log.bounds;
        let named = self.partition.segments.last().map_or(0, |it| it.end - 1);
        named.max(bounds.start).min(bounds.end)..bounds.end
    }

    /// The offset of the first read; `None` if no read is expected.
    pub(super) fn first_offset(&self) -> Option<i64> {
        let bounds = self.log.bounds;
        let uploaded = self
            .spans()
            .last()
            .filter(|_| self.partition.anchor.is_none());
        let anchor = self.partition.anchor.map(|it| it.last_offset);
        let offset = anchor.or_else(|| uploaded.map(|it| it.1.end - 1));
        let offset = offset.unwrap_or(0).max(bounds.start);
        (offset < bounds.end && !self.skips_check()).then_some(offset)
    }

    /// Whether a new cut would probably give a better result.
    pub(super) fn wants_new_cut(&self) -> bool {
        const OUTDATED: [ErrorCode; 6] = [
            ErrorCode::FENCED_LEADER_EPOCH,
            ErrorCode::LEADER_NOT_AVAILABLE,
            ErrorCode::NOT_LEADER_OR_FOLLOWER,
            ErrorCode::OFFSET_OUT_OF_RANGE,
            ErrorCode::UNKNOWN_TOPIC_ID,
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        ];
        match self.failure.as_ref().and_then(Error::cause_as) {
            Some(ClientError::Disconnected) => true,
            Some(error) => error.code().is_some_and(|it| OUTDATED.contains(&it)),
            _ => self.status == Status::MayLackValues,
        }
    }

    /// Checks the history, names the new segments, and copies the rest if it was prefetched. `state` has the topic's name.
    pub(super) async fn begin(&mut self, state: &State) -> Result<(), Error> {
        let (round, bounds) = (self.log.round, self.log.bounds);
        let history = self.check_history().await?;
        // Without compaction, a batch vanishes only with its file, which may have had the markers of the set's transactions.
        let may_be_missing = !self.policy.is_compacted
            && self.partition.anchor.is_some_and(|it| it.leader_epoch >= 0);
        if history == History::Lost
            || history == History::Unproved && (may_be_missing || !self.has_same_leader())
        {
            self.start_history(history, state).await;
        } else if history == History::Unproved && !self.was_read_in_this_round() {
            // One leader epoch is good evidence of one history, but a small copy is cheap enough to need none.
            self.partition.set.take_if(|it| it.size() <= CHUNK_BYTES);
            self.partition
                .anchor
                .take_if(|_| self.partition.set.is_none());
        }
        (self.partition.bounds, self.status) = (Some(round.part(bounds)), Status::Partial);
        self.name_segments().await;
        let Partition {
            set,
            next_set,
            segments,
            anchor,
            ..
        } = &mut *self.partition;
        set.get_or_insert_with(|| ChunkSet::starting(round.time));
        for set in set.iter_mut().chain(next_set) {
            set.trim(bounds, segments, round.lost_chunks);
        }
        if history != History::Continued || anchor.is_none_or(|it| it.last_offset + 1 < bounds.end)
        {
            match self.log.last_batch().await {
                Ok(last) => *anchor = last.or(*anchor),
                Err(error) => self.failure = Some(error),
            }
        }
        let gaps = self.gaps(self.partition.set.as_ref());
        if gaps
            .iter()
            .all(|it| self.log.cached(it.start, it.end).is_some())
        {
            self.fill(false, i64::MAX).await?;
        }
        Ok(())
    }

    /// Copies what the set lacks. If the set cannot be continued, works on its successor instead.
    pub(super) async fn copy(&mut self, deadline: i64) -> Result<(), Error> {
        if self.status == Status::Partial && self.fill(false, deadline).await? == Progress::Broken {
            self.fill(true, deadline).await?;
        }
        Ok(())
    }

    /// Does the work that this backup can do without: rewrites chunks, and sheds the records that compaction has removed.
    pub(super) async fn maintain(&mut self, deadline: i64) -> Result<(), Error> {
        if self.status == Status::Unread {
            return Ok(());
        }
        let mut rewritten = Ok(());
        for set in self
            .partition
            .set
            .iter_mut()
            .chain(&mut self.partition.next_set)
        {
            rewritten = rewritten.and(self.log.rewrite(set, deadline).await);
        }
        if self.status == Status::Exact && !self.gaps(self.partition.set.as_ref()).is_empty() {
            self.status = Status::Partial;
            self.copy(deadline).await?;
        }
        rewritten.at(self.log.round.archive)?;
        let round = self.log.round;
        // An erasure of the history ends just before the newest state, whose copy may have the erased records too.
        let spared = round
            .erased
            .get(&self.log.key.0)
            .map(|it| it.saturating_add(1));
        let is_due = self.partition.set.as_ref().is_some_and(|set| {
            Some(set.started_at) <= spared && !set.chunks.is_empty()
                || self.policy.is_compacted && set.is_due_for_replacement(round.time)
        });
        if self.status == Status::Exact && (is_due || self.partition.next_set.is_some()) {
            self.fill(true, deadline).await?;
        }
        Ok(())
    }

    /// The order of the copies: increments before first passes, and short ones before long ones.
    pub(super) fn rank(&self) -> (bool, i64) {
        let set = self.partition.set.as_ref();
        let offsets = self.gaps(set).into_iter().map(|it| it.end - it.start);
        (set.is_none_or(ChunkSet::is_in_first_pass), offsets.sum())
    }

    fn spans(&self) -> &[(Arc<RemoteSegment>, Range<i64>)] {
        self.uploads.as_ref().map_or(&[], |it| &it.spans)
    }

    fn knows_uploads(&self) -> bool {
        self.uploads.as_ref().is_some_and(|it| it.is_supported)
    }

    fn was_read_in_this_round(&self) -> bool {
        let before = self.partition.bounds.as_ref();
        before.is_some_and(|it| it.read_at >= self.log.round.time)
    }

    /// Whether this job has checked the log before, in the same leader epoch.
    fn has_same_leader(&self) -> bool {
        let before = self.partition.bounds.as_ref();
        self.log.round.next_checks.contains_key(&self.log.key)
            && before.is_some_and(|it| it.value.leader_epoch == self.log.bounds.leader_epoch)
    }

    /// Whether the leader names the same segment for `offset` as the backup; `None` if the backup names none.
    fn has_same_segment(&self, offset: i64) -> Option<bool> {
        let named = self
            .partition
            .segments
            .last()
            .filter(|it| offset < it.end)?;
        Some(self.spans().iter().any(|it| it.0.id == named.segment.id))
    }

    fn skips_check(&self) -> bool {
        let (before, end) = (self.partition.bounds.as_ref(), self.log.bounds.end);
        self.next_check > Some(0)
            && self.has_same_leader()
            && before.is_some_and(|it| it.value.end == end)
            && (!self.knows_uploads() || self.has_same_segment(end - 1) != Some(false))
    }

    async fn check_history(&mut self) -> Result<History, Error> {
        if self.skips_check() {
            self.next_check = self.next_check.map(|it| it - 1);
            return Ok(History::Continued);
        }
        let (before, end) = (self.partition.bounds.as_ref(), self.log.bounds.end);
        let has_shrunk = before.is_some_and(|it| it.value.end > end);
        let (history, size) = match self.anchor().await.at(self.log.round.archive)? {
            _ if has_shrunk => (History::Lost, 0),
            None => (History::Continued, 0),
            Some(anchor) => match self.log.history(anchor).await {
                Ok(found) => found,
                Err(error) => (self.remote_history(anchor).await.ok_or(error)?, 0),
            },
        };
        let is_uploaded = self.spans().last().is_some_and(|it| it.1.end >= end);
        let may_be_remote = is_uploaded || self.policy.is_tiered && !self.knows_uploads();
        self.next_check = Some(if may_be_remote {
            REMOTE_CHECK_ROUNDS
        } else {
            size / IDLE_CHECK_BYTES
        });
        Ok(history)
    }

    /// The history of a log whose anchor is in a remote segment that the leader cannot read; `None` in any other case.
    async fn remote_history(&self, anchor: Anchor) -> Option<History> {
        if !self.knows_uploads() || self.log.local_start().await.ok()? <= anchor.last_offset {
            return None;
        }
        Some(match self.has_same_segment(anchor.last_offset) {
            Some(true) => History::Continued,
            _ => History::Unproved,
        })
    }

    /// The anchor of the previous backup. Version 1 has none, so the last batch of its last chunk takes that place.
    async fn anchor(&mut self) -> Result<Option<Anchor>, StoreError> {
        let partition = &mut *self.partition;
        let last = partition.set.as_ref().and_then(|it| it.chunks.last());
        if partition.anchor.is_none() {
            match last {
                None => {}
                Some(chunk) => match self.log.round.archive.chunk(chunk).await {
                    Err(error) if is_unreadable(&error) => partition.set = None,
                    stored => {
                        let stored = stored?;
                        let last = any_batches(&stored).map_while(Result::ok).last();
                        partition.anchor = last.map(|it| BatchSummary::of(&it).anchor);
                    }
                },
            }
            partition.next_set = None;
        }
        Ok(partition.anchor)
    }

    /// Forgets all that the backup has of the partition (P1).
    async fn start_history(&mut self, history: History, state: &State) {
        let (round, end) = (self.log.round, self.log.bounds.end);
        let before = self.partition.bounds.as_ref().map_or(0, |it| it.value.end);
        self.loss = (history == History::Lost).then(|| {
            if end < before {
                format!("the log end fell from offset {before} to {end}")
            } else {
                format!("records before offset {before} were replaced by others")
            }
        });
        *self.partition = Partition {
            seen_at: self.partition.seen_at,
            history_since: round.time,
            ..Partition::default()
        };
        if self.policy.is_tiered {
            let wanted = [(self.log.key, self.unnamed_offsets())].into();
            let answer = cut::uploads(round.admin, state, &wanted).await.pop_first();
            self.uploads = answer.and_then(|it| round.succeeded(it.1));
        }
    }

    async fn name_segments(&mut self) {
        let (round, start) = (self.log.round, self.log.bounds.start);
        self.partition.segments.retain_mut(|it| {
            it.start = it.start.max(start);
            self.policy.is_tiered
                && it.start < it.end
                && !round.lost_segments.contains(&it.segment.id)
        });
        let mut local_start = None;
        for (segment, offsets) in self.spans().to_vec() {
            let last = self.partition.segments.last_mut();
            let start = last.as_ref().map_or(start, |it| it.end).max(offsets.start);
            let end = offsets.end;
            if start >= end || round.lost_segments.contains(&segment.id) {
                continue;
            }
            if let Some(last) = last.filter(|it| it.segment.id == segment.id && it.end == start) {
                last.end = end;
                continue;
            }
            let named = NamedSegment {
                segment,
                start,
                end,
            };
            let checked = self.is_of_this_history(&named, &mut local_start).await;
            match round
                .succeeded(checked.context(format_args!("check a segment of {}", self.log.name)))
            {
                Some(true) => self.partition.segments.push(named),
                Some(false) => {}
                None => break,
            }
        }
    }

    /// Whether a listed segment belongs to the log's present history. An abandoned history can have the same leader epochs, and
    /// older uploads have no checksum. So a segment from before the last change of history must end like the leader's batch.
    async fn is_of_this_history(
        &self,
        named: &NamedSegment,
        local_start: &mut Option<i64>,
    ) -> Result<bool, Error> {
        let (partition, segment) = (&*self.partition, &named.segment);
        if partition.history_since <= partition.seen_at
            || segment.started_at.0 > partition.history_since
        {
            return Ok(true);
        }
        if local_start.is_none() {
            *local_start = Some(self.log.local_start().await?);
        }
        if Some(named.end) <= *local_start {
            // Consumers get this segment. Only chunks that were copied from the disk are a better source.
            let mut chunks = partition.set.iter().flat_map(|it| &it.chunks);
            return Ok(!chunks.any(|it| it.start < named.end && named.start < it.end));
        }
        let last = self.log.batch_at(named.end - 1).await?;
        Ok((last.anchor.last_offset, last.max_timestamp)
            == (segment.end_offset.0, segment.max_timestamp.0))
    }

    /// The offsets that `set` has to copy. The uploaded ones are a range of their own, since they may be unreadable.
    fn gaps(&self, set: Option<&ChunkSet>) -> Vec<Range<i64>> {
        let (bounds, segments) = (self.log.bounds, &self.partition.segments);
        let uploaded = self.spans().last().map_or(bounds.start, |it| it.1.end);
        let copies_all = self.policy.is_protected || !self.knows_uploads();
        let end = if copies_all { bounds.end } else { uploaded };
        let parts = [bounds.start..uploaded, uploaded..end].into_iter();
        let gaps = parts.filter_map(|wanted| Some(set?.gaps(segments, wanted)));
        gaps.flatten().collect()
    }

    /// Copies to the set, or to its successor, which replaces it when that makes the backup no worse (P3).
    async fn fill(&mut self, is_successor: bool, deadline: i64) -> Result<Progress, Error> {
        let slot = if is_successor {
            &mut self.partition.next_set
        } else {
            &mut self.partition.set
        };
        let begun = slot
            .take()
            .filter(|it| !it.chunks.is_empty() || !it.is_in_first_pass());
        let mut set = begun.unwrap_or_else(|| ChunkSet::starting(self.log.round.time));
        let gaps = self.gaps(Some(&set));
        let mut copier = Copier {
            log: &self.log,
            set: &mut set,
            anchor: &mut self.partition.anchor,
            delete_retention_ms: self.policy.delete_retention_ms,
            deadline,
            may_lack_values: false,
        };
        let result = copier.fill(gaps).await;
        let status = match (&result, copier.may_lack_values) {
            (Ok(Progress::ReachedEnd), false) => Status::Exact,
            (Ok(Progress::ReachedEnd), true) => Status::MayLackValues,
            _ => Status::Partial,
        };
        if !is_successor || status >= self.status.max(Status::MayLackValues) {
            (self.partition.set, self.status) = (Some(set), status);
        } else if !matches!(result, Ok(Progress::Broken)) {
            self.partition.next_set = Some(set);
        }
        result
    }
}

//! The requests of a partition to the source, and its reactions to the responses.

use std::sync::Arc;

use ottla_client::{
    AutoOffsetReset, ClientError, ClusterMetadata, ErrorCode, Uuid,
    relay::{FetchOutcome, FetchPosition},
};
use tokio::time::Instant;

use super::{Partition, Retired};
use crate::copy::{
    gaps::Skipped,
    plan::cursor_after,
    position::{Cursor, Position, differ},
    repartitioned::Repartitioned,
};

/// The part of a request that concerns one partition.
#[derive(Debug)]
pub(in crate::copy) struct Question {
    pub(in crate::copy) position: FetchPosition,
    pub(in crate::copy) topic_id: Uuid,
    /// Whether the partition has no position, and needs the offset that `auto.offset.reset` names.
    pub(in crate::copy) is_start: bool,
    is_for_follower: bool,
    /// Requests are ordered by the time of the last batches, so that no partition uses up every response.
    pub(in crate::copy) served: Option<Instant>,
}

/// The part of a response that concerns one partition.
#[derive(Debug)]
pub(in crate::copy) enum Answer {
    Start(i64),
    /// The offset of `ottla.start.group`, which takes precedence over `auto.offset.reset`.
    Committed(i64),
    Fetched(FetchOutcome),
    OutOfRange {
        start: i64,
        end: i64,
    },
    Failed(ClientError),
}

impl Partition {
    /// The next request for this partition and the broker to send it to; `None` while the partition is paused.
    ///
    /// # Errors
    /// If `metadata` names no leader.
    pub(in crate::copy) fn question(
        &mut self,
        metadata: &ClusterMetadata,
        now: Instant,
    ) -> Result<Option<(i32, Question)>, ClientError> {
        if self.health.is_paused(now) {
            return Ok(None);
        }
        let unknown = || ClientError::api(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        let topic = metadata
            .topics
            .get(&self.source.topic)
            .ok_or_else(unknown)?;
        ClientError::check(topic.error, None)?;
        let known = metadata.partition(&self.source.topic, self.source.partition.0);
        let is_retired = self.retired_source.is(topic.id);
        let leader = known.filter(|_| !is_retired).ok_or_else(unknown)?.leader;
        if leader < 0 {
            return Err(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE));
        }
        if !self.check_source(topic.id) {
            return Ok(None);
        }
        self.follower.take_if(|(_, until)| *until <= now);
        let ahead = self.fetched.as_ref().map(|(_, after)| *after);
        let cursor = ahead.or_else(|| self.position.map(|it| it.cursor));
        let Cursor { next, epoch } = cursor.unwrap_or_default();
        let question = Question {
            position: FetchPosition::new(self.source.clone(), next, epoch),
            topic_id: topic.id,
            is_start: cursor.is_none(),
            is_for_follower: self.follower.is_some(),
            served: self.served,
        };
        Ok(Some((
            self.follower.map_or(leader, |(broker, _)| broker),
            question,
        )))
    }

    /// Compares the id of the source topic with that of the position. Returns false if it has changed.
    fn check_source(&mut self, id: Uuid) -> bool {
        let Some(position) = self.position.as_mut().filter(|_| !id.is_zero()) else {
            return true;
        };
        if !differ(position.source_id, id) {
            (position.source_id, self.new_source) = (id, None);
            return true;
        }
        if self.new_source.replace(id) != Some(id) {
            self.pause(format!(
                "examining the topic {}, which has a new id",
                self.source.topic
            ));
        }
        false
    }

    /// Whether the partition is about to be copied from its beginning, which needs [`Self::follow_source`] first.
    pub(in crate::copy) fn needs_source_check(&self, now: Instant) -> bool {
        self.needs_start_check() || self.new_source.is_some() && !self.health.is_paused(now)
    }

    /// Stops the partition if its topic was repartitioned after records were copied. Otherwise follows a new topic id.
    pub(in crate::copy) fn follow_source(&mut self, found: Result<&Repartitioned, &ClientError>) {
        let Some(old) = self.position else { return };
        let (flow, topic) = (&self.shared.context.flow, &self.source.topic);
        let id = self.new_source.unwrap_or(old.source_id);
        match found {
            Err(error) => self.pause(format!("examining {topic} on {}: {error}", flow.source())),
            Ok(found) if found.would_repeat(&self.shared, topic, id, old.target_id) => {
                let cause = format!(
                    "{topic} on {} was repartitioned, so its records would be copied a second time. Delete the topic {} on \
                     {} to start a new copy.",
                    flow.source(),
                    self.target.topic,
                    flow.target(),
                );
                self.stop(old.cursor.next, &cause);
            }
            Ok(_) if id != old.source_id => {
                self.new_source = None;
                self.position = Some(Position {
                    source_id: id,
                    ..old
                });
                self.retired_source = Retired::new(old.source_id);
                self.recreated(
                    id,
                    &format!("its id has changed from {} to {id}", old.source_id),
                );
            }
            Ok(_) => {}
        }
    }

    fn recreated(&mut self, id: Uuid, evidence: &str) {
        let (context, source) = (&self.shared.context, &self.source);
        let flow = &context.flow;
        tracing::warn!(
            "[{flow}] The topic {} on {} was deleted and created again: {evidence}. {source} is copied from its \
             beginning, after the records that {} already has.",
            source.topic,
            flow.source(),
            self.target,
        );
        if self
            .shared
            .recreated
            .lock()
            .insert(Arc::clone(&source.topic), id)
            != Some(id)
        {
            context.status.topic_recreated(&source.topic);
        }
        self.lost_until = 0;
        self.restart();
    }

    /// Applies the response to `question`, unless the position has changed since. No batches may be waiting.
    pub(in crate::copy) fn answered(&mut self, question: &Question, answer: Answer) {
        let is_current = match self.position {
            None => question.is_start,
            Some(Position {
                cursor, source_id, ..
            }) => {
                !question.is_start
                    && cursor.next == question.position.offset
                    && (question.topic_id.is_zero() || source_id == question.topic_id)
            }
        };
        if !is_current || self.health.is_paused(Instant::now()) {
            return;
        }
        match answer {
            Answer::Start(offset) => self.start_at(offset, question.topic_id),
            Answer::Committed(next) => {
                self.position = Some(Position {
                    cursor: Cursor { next, epoch: None },
                    source_id: question.topic_id,
                    target_id: Uuid::ZERO,
                    last_copy: None,
                    truncated_at: None,
                });
                self.publish_position();
            }
            // A follower may just be behind, so the leader has to confirm these.
            Answer::OutOfRange { .. }
            | Answer::Fetched(FetchOutcome {
                divergence: Some(_),
                ..
            }) if question.is_for_follower => {
                self.unreadable(&ClientError::api(ErrorCode::OFFSET_OUT_OF_RANGE));
            }
            Answer::Fetched(outcome) => self.take(outcome, question),
            Answer::OutOfRange { start, end } => self.out_of_range(question, start, end),
            Answer::Failed(error) => self.unreadable(&error),
        }
    }

    fn start_at(&mut self, next: i64, source_id: Uuid) {
        let flow = &self.shared.context.flow;
        let position = Some(Position {
            cursor: Cursor { next, epoch: None },
            source_id,
            target_id: Uuid::ZERO,
            last_copy: None,
            truncated_at: None,
        });
        match flow.source.consumer.config.auto_offset_reset {
            AutoOffsetReset::Earliest => (self.committed, self.initial) = (position, position),
            // The position is stored at once, because the latest offset would be another one after a restart.
            AutoOffsetReset::Latest => {}
            AutoOffsetReset::None => {
                return self.health.stop(format!(
                    "{} is stopped: it has no stored position, and auto.offset.reset is none. Set it to earliest or \
                     latest, and restart the mirror.",
                    self.source
                ));
            }
        }
        self.position = position;
        self.publish_position();
    }

    fn take(&mut self, outcome: FetchOutcome, question: &Question) {
        let (flow, next) = (&self.shared.context.flow, question.position.offset);
        if let Some((epoch, end)) = outcome.divergence {
            if end < next {
                tracing::warn!(
                    "[{flow}] {} on {} was truncated to offset {end}, probably by an unclean leader election. {} keeps \
                     the records that were copied from offsets {end} to {}. Copying continues at offset {end}.",
                    self.source,
                    flow.source(),
                    self.target,
                    next - 1,
                );
            } else {
                tracing::warn!(
                    "[{flow}] {} on {} no longer has the leader epoch of the last copied record, probably after an \
                     unclean leader election. Its records before offset {next} may differ from those in {}.",
                    self.source,
                    flow.source(),
                    self.target,
                );
            }
            let epoch = Some(epoch).filter(|epoch| epoch.0 >= 0);
            return self.seek(Cursor {
                next: end.min(next),
                epoch,
            });
        }
        if let Some(replica) = outcome.preferred_replica {
            let age = flow.source.consumer.connector.config.metadata_max_age;
            self.follower = Some((replica, Instant::now() + age));
            return;
        }
        match outcome.high_watermark {
            Some(end) if question.is_for_follower => self.watched.status.raise_end(end),
            Some(end) => self.watched.fetched(end),
            None => {}
        }
        let is_blocked = |end: &i64| *end <= next && Some(next) < outcome.high_watermark;
        self.watched
            .status
            .set_blocked_at(outcome.end.filter(is_blocked));
        let Some(batches) = outcome.batches else {
            if outcome.end.is_none_or(|end| end <= next) {
                self.health.recover(&self.source);
            }
            return;
        };
        if let Some(skipped) = Skipped::find(&batches, next.max(self.lost_until)) {
            self.lost_until = skipped.span.end;
            (self.shared.gaps).add((self.source.clone(), question.topic_id), skipped);
        }
        let last = batches
            .batches()
            .flatten()
            .last()
            .map(|(batch, _)| cursor_after(&batch));
        let after = last.filter(|after| after.next > next);
        if after.is_some() {
            self.served = Some(Instant::now());
        }
        self.fetched = after
            .or_else(|| self.position.map(|it| it.cursor))
            .map(|after| (batches, after));
    }

    /// Reacts to a position that the leader has refused. Its log went from `start` to `end` shortly after that.
    fn out_of_range(&mut self, question: &Question, start: i64, end: i64) {
        let (flow, next) = (&self.shared.context.flow, question.position.offset);
        if next < start {
            let first = next.max(self.lost_until);
            if first < start {
                tracing::error!(
                    "[{flow}] {} has deleted offsets {first} to {} of {} before they were copied. Copying continues at \
                     offset {start}. To prevent this, raise the topic's retention.",
                    flow.source(),
                    start - 1,
                    self.source,
                );
                self.watched.status.lost(start.abs_diff(first));
                self.lost_until = start;
            }
            self.seek(Cursor {
                next: start,
                epoch: None,
            });
        } else if next > end {
            let evidence = format!("the position {next} is beyond the end offset {end}");
            self.recreated(question.topic_id, &evidence);
        } else {
            // The leader does not know the epoch, or its log has grown since.
            self.seek(Cursor { next, epoch: None });
            self.unreadable(&ClientError::api(ErrorCode::OFFSET_OUT_OF_RANGE));
        }
    }

    /// Reacts to an error of the source. Batches that are already fetched are still written.
    pub(in crate::copy) fn unreadable(&mut self, error: &ClientError) {
        let (source, cluster) = (&self.source, self.shared.context.flow.source());
        self.follower = None;
        self.watched.status.set_stale();
        if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) {
            self.health.stop(format!(
                "{source} is stopped: {cluster} denies access to it. Allow the mirror's user to read {}.",
                source.topic
            ));
        } else {
            self.health
                .pause(format!("reading {source} from {cluster}: {error}"));
        }
    }
}

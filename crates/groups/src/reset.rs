//! Forced resets: an administrator sets the offsets of a group that has members.
//!
//! A consumer reads a committed offset only when it is assigned a partition, so members must hand back the partitions of the
//! reset. Members of the consumer protocol revoke them. Classic members get an assignment without them, and those that are
//! too slow are removed.
//!
//! R1  the offsets and the removal of all classic members are one batch, so no earlier generation is valid after a failover
//! R2  the offsets are appended only when every member has handed the partitions back, or was too slow
//! R3  a reduced classic assignment is never stored, and is given only during a rebalance, so no member is left with it
//! R4  a member may commit a partition of the reset only after it has fetched the new offset itself
//! R5  a member that was too slow, and has other partitions too, is reported, since records of those may repeat
//!
//! ```text
//!   Draining ---> Writing ---> Following ---> Ended
//!       +------------+-----------------------> Failed
//! ```
//!
//! The progress of a reset is in memory only. The next coordinator reports it as unknown.

mod classic;
mod consumer;
mod fence;
mod members;
mod message;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_protocol::messages::OffsetCommitRequest;
use ottla_types::{ErrorCode, Mono, Now, TopicId, extensions::tags};

use crate::{
    coordinator::{Coordinator, GroupKind, IncomingCall},
    journal::{Continuation, WriteId},
    offsets::{CommittedOffset, Entry, OffsetKey},
    refusals::commit_refused,
    request::GroupReply,
    timers::TimerKey,
};
use classic::Drain;
use fence::Fence;
use members::Follower;
pub use message::starts_forced_reset;
use message::{Order, Rule};

/// The interval at which a reset checks its members and open transactions.
const REVIEW_INTERVAL: Duration = Duration::from_millis(200);
/// The time after which a reset that could not append its offsets is given up.
const DRAIN_LIMIT: Duration = Duration::from_secs(40);
/// The time for which the result of a reset can be asked for.
const RESULT_LIFETIME: Duration = Duration::from_secs(60);

/// The latest reset of one group.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Reset {
    id: i64,
    phase: Phase,
    started: Mono,
    /// The end of `Draining` or `Following`.
    deadline: Mono,
    steps: BTreeMap<OffsetKey, Step>,
    fence: Fence,
    followers: Vec<Follower>,
    drain: Drain,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Phase {
    Draining,
    Writing(WriteId),
    Following,
    Ended,
    Failed(Failure),
}

/// The reason why a reset does not take place.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Failure {
    Malformed,
    Busy,
    NotConsumers,
    MixedProtocols,
    WouldSkip,
    Moved,
    TopicDeleted,
    OpenTransaction,
    Unsettled,
    /// The append has failed, although a later leader may have its records.
    Append(ErrorCode),
}

/// The change of one offset.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Step {
    topic_id: TopicId,
    rule: Rule,
    former: Option<i64>,
    offset: i64,
}

impl Coordinator {
    /// Starts the reset that `tag` orders, unless it only asks, and answers with its progress at once.
    pub(crate) fn force_reset(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &OffsetCommitRequest<'static>,
        tag: &[u8],
    ) {
        if let Some(topic) = request.topics.iter().find(|it| it.name.is_empty()) {
            let reply = commit_refused(request, crate::topic_ids::unknown_topic(topic.topic_id));
            return self
                .journal
                .reply(incoming.call.token, GroupReply::OffsetCommit(reply));
        }
        let report = match self.find_or_start_reset(incoming.now, request, tag) {
            Ok(reset) => message::report(reset),
            Err(failure) => message::failure(failure),
        };
        let mut reply = commit_refused(request, ErrorCode::NONE);
        match report {
            Ok(report) => reply.unknown_tags.push(tags::FORCED_RESET, &report),
            Err(_) => reply = commit_refused(request, ErrorCode::UNKNOWN_SERVER_ERROR),
        }
        self.journal
            .reply(incoming.call.token, GroupReply::OffsetCommit(reply));
    }

    fn find_or_start_reset(
        &mut self,
        now: Now,
        request: &OffsetCommitRequest<'static>,
        tag: &[u8],
    ) -> Result<Option<&Reset>, Failure> {
        let order = Order::decode(tag).ok_or(Failure::Malformed)?;
        let group: Arc<str> = request.group_id.as_ref().into();
        if order.starts && self.resets.get(&group).is_none_or(|it| it.id != order.id) {
            let steps = message::steps(&group, request).ok_or(Failure::Malformed)?;
            self.start_reset(now, &group, order.id, steps)?;
        }
        Ok(self.resets.get(&group).filter(|it| it.id == order.id))
    }

    fn start_reset(
        &mut self,
        now: Now,
        group: &Arc<str>,
        id: i64,
        steps: BTreeMap<OffsetKey, Step>,
    ) -> Result<(), Failure> {
        let earlier = self.resets.get(group);
        if earlier.is_some_and(|it| matches!(it.phase, Phase::Draining | Phase::Writing(_))) {
            return Err(Failure::Busy);
        }
        self.check_resettable(group)?;
        self.resolve(&steps)?;
        if self.would_skip(group, &steps) {
            return Err(Failure::WouldSkip);
        }
        let reset = Reset {
            id,
            phase: Phase::Draining,
            started: now.mono,
            deadline: now.mono + DRAIN_LIMIT,
            fence: (earlier.filter(|it| now.mono < it.fence.until))
                .map_or_else(Fence::default, |it| it.fence.clone()),
            followers: self.initial_followers(group, &steps),
            steps,
            drain: Drain::new(now.mono),
        };
        self.resets.insert(Arc::clone(group), reset);
        self.review_reset(now, group);
        Ok(())
    }

    fn check_resettable(&self, group: &str) -> Result<(), Failure> {
        let mut members = self
            .consumer_groups
            .latest(group)
            .into_iter()
            .flat_map(|it| it.members.values());
        if matches!(self.kind(group), GroupKind::Share | GroupKind::Streams)
            || self
                .groups
                .get(group)
                .is_some_and(|it| !it.has_only_plain_consumers())
        {
            Err(Failure::NotConsumers)
        } else if members.any(|it| it.metadata.classic.is_some()) {
            Err(Failure::MixedProtocols)
        } else {
            Ok(())
        }
    }

    /// Applies the rule of each step to the group's latest offset.
    fn resolve(
        &self,
        steps: &BTreeMap<OffsetKey, Step>,
    ) -> Result<BTreeMap<OffsetKey, Step>, Failure> {
        let mut steps = steps.clone();
        for (key, step) in &mut steps {
            let latest = self.entry_at(key).and_then(Entry::latest);
            let latest = latest.filter(|it| it.topic_id.is_zero() || it.topic_id == step.topic_id);
            step.former = latest.map(|it| it.offset).filter(|it| *it >= 0);
            match (step.rule, step.former) {
                // The group may have passed the end that the administrator saw.
                (Rule::Shift { by, start, end }, Some(former)) => {
                    step.offset = former.saturating_add(by).min(end.max(former)).max(start);
                }
                (Rule::Expect(expected), former) if former.unwrap_or(-1) != expected => {
                    return Err(Failure::Moved);
                }
                _ => {}
            }
        }
        Ok(steps)
    }

    fn entry_at(&self, key: &OffsetKey) -> Option<&Entry> {
        self.offsets.entry(&key.group, &key.topic, key.partition)
    }

    /// Takes the next step of a group's reset, or forgets one whose result and fence have expired.
    pub(crate) fn review_reset(&mut self, now: Now, group: &Arc<str>) {
        let Some(mut reset) = self.resets.remove(group).filter(Reset::is_active) else {
            return;
        };
        self.steer(now, group, &mut reset);
        if reset.phase == Phase::Following {
            self.update_followers(group, &mut reset);
            if now.mono >= reset.deadline || reset.followers.iter().all(|it| it.has_followed) {
                reset.phase = Phase::Ended;
            }
        }
        self.keep_reset(now, Arc::clone(group), reset);
    }

    fn keep_reset(&mut self, now: Now, group: Arc<str>, reset: Reset) {
        let timer = TimerKey::Reset(Arc::clone(&group));
        self.timers.set(timer, reset.next_review(now.mono));
        self.resets.insert(group, reset);
    }

    /// Appends the offsets if that is safe by now, and keeps a classic group from assigning partitions too early.
    fn steer(&mut self, now: Now, group: &Arc<str>, reset: &mut Reset) {
        if reset.phase == Phase::Draining
            && let Err(failure) = self.write_if_drained(now, group, reset)
        {
            reset.phase = Phase::Failed(failure);
        }
        let (groups, mut cx) = self.split(now);
        if reset.is_active()
            && let Some(group) = groups.get_mut(group)
        {
            let is_draining = reset.phase == Phase::Draining;
            (reset.drain).hold_back(&mut cx, group, &reset.steps, is_draining);
        }
    }

    fn write_if_drained(
        &mut self,
        now: Now,
        group: &Arc<str>,
        reset: &mut Reset,
    ) -> Result<(), Failure> {
        self.check_resettable(group)?;
        let is_drained = match self.groups.get(group) {
            Some(classic) => reset.drain.is_complete(classic, &reset.steps),
            None => {
                now.mono >= reset.started + consumer::PATIENCE
                    || self.holders(group, reset).is_empty()
            }
        };
        let is_unstable = reset
            .steps
            .keys()
            .filter_map(|key| self.entry_at(key))
            .any(Entry::is_unstable);
        if is_drained && !is_unstable {
            reset.steps = self.resolve(&reset.steps)?;
            self.raise_fence(now.mono, group, reset);
            reset.note_late_members();
            reset.phase = Phase::Writing(self.append_reset(now, group, &reset.steps));
        } else if now.mono >= reset.deadline {
            return Err(if is_unstable {
                Failure::OpenTransaction
            } else {
                Failure::Unsettled
            });
        }
        Ok(())
    }

    /// Appends the batch of R1. Classic members stay in memory, and their next assignment stores them again.
    fn append_reset(
        &mut self,
        now: Now,
        group: &Arc<str>,
        steps: &BTreeMap<OffsetKey, Step>,
    ) -> WriteId {
        let classic = self
            .groups
            .get(group)
            .filter(|it| it.protocol_type.is_some());
        let removal = classic.map(|it| it.record_without_members(now.wall));
        let offsets = steps.iter().map(|(key, step)| {
            let value = CommittedOffset {
                offset: step.offset,
                leader_epoch: -1,
                metadata: String::new(),
                commit_timestamp: now.wall.0,
                expire_timestamp: None,
                topic_id: step.topic_id,
            };
            (key.clone(), value)
        });
        let mut write =
            self.put_offsets(now, group, offsets.collect(), None, Continuation::Nothing);
        write.records = write.records.and_then(|offsets| {
            removal
                .into_iter()
                .chain(offsets.into_iter().map(Ok))
                .collect()
        });
        let (_, mut cx) = self.split(now);
        cx.append(write)
    }

    /// Gives up the resets that have yet to append an offset of a deleted topic.
    pub(crate) fn cancel_resets_without_topic(
        &mut self,
        now: Now,
        mut exists: impl FnMut(TopicId) -> bool,
    ) {
        for (group, reset) in &mut self.resets {
            if reset.phase == Phase::Draining && !reset.steps.values().all(|it| exists(it.topic_id))
            {
                reset.phase = Phase::Failed(Failure::TopicDeleted);
                let timer = TimerKey::Reset(Arc::clone(group));
                self.timers.set(timer, reset.next_review(now.mono));
            }
        }
    }

    /// Notes the outcome of an append, if it belongs to a reset. `offsets` are those that it writes.
    pub(crate) fn reset_written(
        &mut self,
        now: Now,
        write: WriteId,
        offsets: &[OffsetKey],
        outcome: Result<(), ErrorCode>,
    ) {
        let Some(OffsetKey { group, .. }) = offsets.first() else {
            return;
        };
        if self
            .resets
            .get(group)
            .is_some_and(|it| it.phase == Phase::Writing(write))
            && let Some(mut reset) = self.resets.remove(group)
        {
            let longest = reset.followers.iter().map(|it| it.session_timeout).max();
            reset.deadline = now.mono + longest.unwrap_or_default().max(classic::PATIENCE);
            reset.phase = match outcome {
                Ok(()) if reset.followers.is_empty() => Phase::Ended,
                Ok(()) => Phase::Following,
                Err(code) => Phase::Failed(Failure::Append(code)),
            };
            if outcome.is_err() {
                // The members go on at their own positions, which are as valid as the unchanged offsets.
                (reset.fence.readers).retain(|key, _| !reset.steps.contains_key(key));
            }
            self.keep_reset(now, Arc::clone(group), reset);
        }
    }
}

impl Reset {
    fn next_review(&self, now: Mono) -> Mono {
        if self.is_active() {
            now + REVIEW_INTERVAL
        } else {
            self.fence.until.max(now + RESULT_LIFETIME)
        }
    }

    const fn is_active(&self) -> bool {
        !matches!(self.phase, Phase::Ended | Phase::Failed(_))
    }
}

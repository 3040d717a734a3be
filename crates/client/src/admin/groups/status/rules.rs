//! The status as a function of the facts. Nothing here reads a clock or the network.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::{
    TopicPartition,
    system_topics::PROBE_TOPIC,
    text::{counted, duration},
};

use super::{
    GroupStatus, GroupVerdict,
    facts::{Arrivals, Commits, Deleted, LogFacts, Moves, Unread},
    waiting::{Waiting, deleted, subscribed_topics, waiting},
};
use crate::{
    ClientError,
    admin::{
        groups::{GroupLag, GroupState, PartitionLag},
        partitions::PartitionResults,
    },
};

/// The time that a working consumer may need to commit a record, or to restart.
const MINUTE: i64 = 60_000;
const WINDOW: i64 = 10 * MINUTE;
const HOUR: i64 = 60 * MINUTE;
const DAY: i64 = 24 * HOUR;
/// The time that the first member of a group may need to find its position.
const JOIN_TIME: i64 = 15_000;
/// The start of the ids that console consumers make up for themselves. They commit nothing.
const CONSOLE_GROUP: &str = "console-consumer-";

/// The state of one partition. Of two with the same status, the greater one explains the group's.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum State {
    CaughtUp,
    /// The group reads other topics now.
    MovedOn,
    KeepingUp,
    /// The time for which the next record has waited.
    Behind(i64),
    BetweenRuns,
    MaybeMarker,
    MaybeMovedOn,
    MaybeFinished,
    Uncommitted,
    NoHistory,
    ShortHistory,
    JustStopped,
    OpenTransaction,
    BeyondEnd,
    /// The number of offsets below the log start.
    MaybeLost(i64),
    Failed(String),
    Retired,
    /// The lag at the end of the window, and at its start.
    Growing(i64, i64),
    /// The time for which records have waited for a first commit.
    NeverCommitted(i64),
    /// The time for which the offset has stood still.
    Stalled(i64),
    /// The age of the last commit.
    Stopped(Option<i64>),
    Expiring(std::cmp::Reverse<i64>),
    /// The number of offsets below the log start.
    Lost(i64),
    /// The number of deleted offsets that the group has committed past.
    Skipped(i64),
}

impl State {
    const fn status(&self) -> GroupStatus {
        match self {
            Self::CaughtUp
            | Self::MovedOn
            | Self::KeepingUp
            | Self::Behind(_)
            | Self::BetweenRuns => GroupStatus::Ok,
            Self::Retired => GroupStatus::Retired,
            Self::Growing(..) => GroupStatus::Warn,
            Self::Stalled(_) | Self::NeverCommitted(_) => GroupStatus::Stall,
            Self::Stopped(_) => GroupStatus::Stop,
            Self::Expiring(_) => GroupStatus::Expiring,
            Self::Lost(_) | Self::Skipped(_) => GroupStatus::Lost,
            _ => GroupStatus::Unknown,
        }
    }

    fn reason(&self, id: &TopicPartition) -> String {
        let time = |ms: &i64| duration(ms);
        match self {
            Self::CaughtUp => "No record is waiting.".into(),
            Self::MovedOn => format!(
                "No record is waiting, except in topics that the group no longer reads, such as {}.",
                id.topic
            ),
            Self::KeepingUp => "The unread records have only just arrived.".into(),
            Self::Behind(wait) => format!(
                "The group is {} behind in {id}, but has not fallen back for ten minutes in a row.",
                time(wait)
            ),
            Self::BetweenRuns => "The group is a batch job between two runs.".into(),
            Self::MaybeMarker => {
                format!("One offset of {id} was not read. It may be a transaction marker.")
            }
            Self::MaybeMovedOn => {
                format!(
                    "The group has ignored {} for a while, and may no longer read it.",
                    id.topic
                )
            }
            Self::MaybeLost(count) => format!(
                "{} of {id} were deleted before the group committed them. It is unknown whether they held records.",
                counted(*count, "offset")
            ),
            Self::NeverCommitted(wait) => format!(
                "The group has committed nothing in {id}, although records have waited there for {}.",
                time(wait)
            ),
            Self::MaybeFinished => {
                format!("The group has unfinished offsets in {id}, and their age is not known.")
            }
            Self::Uncommitted => format!("{id} has records, but no committed offset."),
            Self::NoHistory => format!(
                "The group is behind in {id}, and the brokers report no history of its progress."
            ),
            Self::ShortHistory => {
                format!("The group is behind in {id}, and its history there is too short to judge.")
            }
            Self::JustStopped => {
                format!("No member reads {id}, but it is too early to call the group stopped.")
            }
            Self::OpenTransaction => {
                format!("An open transaction in {id} may be holding the group back.")
            }
            Self::BeyondEnd => format!("The committed offset is beyond the end of {id}."),
            Self::Failed(error) => format!("{id} was not checked: {error}"),
            Self::Retired => format!("Nothing has read {id} for more than a day."),
            Self::Growing(to, from) => {
                format!("The lag in {id} keeps growing, from about {from} to {to} records.")
            }
            Self::Stalled(still) => format!(
                "The offset in {id} has stood still for {}, although records are waiting.",
                time(still)
            ),
            Self::Stopped(None) => {
                format!("Records are waiting in {id}, and no member reads them.")
            }
            Self::Stopped(Some(silence)) => format!(
                "Records are waiting in {id}, and no member reads them. The last commit was {} ago.",
                time(silence)
            ),
            Self::Expiring(left) if left.0 < MINUTE => {
                format!("Retention is about to delete unread records of {id}.")
            }
            Self::Expiring(left) => format!(
                "Retention may delete unread records of {id} in {}.",
                time(&left.0)
            ),
            Self::Lost(count) => format!(
                "Up to {} of {id} were deleted before the group committed them.",
                counted(*count, "record")
            ),
            Self::Skipped(count) => format!(
                "The group has skipped up to {} of {id}, which were deleted before it committed them. With \
                 auto.offset.reset=latest, it has skipped the rest of the log too.",
                counted(*count, "record")
            ),
        }
    }

    fn failed(error: Option<&ClientError>) -> Self {
        Self::Failed(error.map_or_else(
            || "Its leader has not answered.".into(),
            ToString::to_string,
        ))
    }
}

pub(super) fn judge(
    lag: &GroupLag,
    commits: &Commits,
    logs: &PartitionResults<LogFacts>,
) -> GroupVerdict {
    let group = &lag.group;
    if group.id.starts_with(PROBE_TOPIC) {
        return GroupVerdict::new(GroupStatus::Ok, "The group belongs to the health probe.");
    }
    if lag.is_mirror() {
        return GroupVerdict::new(
            GroupStatus::Unknown,
            "The group of a mirror commits no offsets.",
        );
    }
    let assigned = BTreeSet::from_iter(group.members.iter().flat_map(|it| &it.assignment));
    let group_silence = commits
        .offsets
        .values()
        .filter_map(|it| Some(it.1.as_ref()?.silence))
        .min();
    let has_members = !group.members.is_empty();
    let is_active = has_members || group_silence.is_some_and(|it| it < WINDOW);
    let is_deserted = !has_members && !group.protocol_type.is_empty();
    let (active_topics, subscribed) = (committed_within(commits, WINDOW), subscribed_topics(group));
    // Between two assignments, a topic that the group has ignored for a while may be one that it has left.
    let is_between_assignments =
        subscribed.is_none() && !group.protocol_type.is_empty() && !active_topics.is_empty();
    let ignored = match group_silence {
        Some(silence) if is_deserted && !commits.is_batch_job => {
            ignored_topics(lag, commits, logs, silence)
        }
        _ => BTreeSet::new(),
    };
    let (mut partitions, mut all_waiting, mut worst) = (BTreeMap::new(), BTreeMap::new(), None);
    for (id, position) in &lag.partitions {
        let (commit, log) = (commits.offsets.get(id), logs.get(id));
        let facts = log.and_then(|it| it.as_ref().ok());
        let moves = commit.and_then(|it| it.1.as_ref());
        let silence = if is_deserted {
            group_silence
        } else {
            moves.map(|it| it.silence)
        };
        // A rebalancing group may report no assignments.
        let may_be_assigned =
            has_members && group.state != GroupState::Stable && silence < Some(DAY);
        let is_subscribed = subscribed.as_ref().is_none_or(|it| it.contains(&*id.topic));
        let case = Case {
            position,
            waiting: waiting(is_subscribed, position, facts),
            committed: position.committed,
            latest: commit.map(|it| it.0),
            moves,
            silence,
            standstill: facts.and_then(|it| it.standstills.get(&group.id).copied()),
            occupied: (commits.occupied).filter(|_| !group.id.starts_with(CONSOLE_GROUP)),
            has_member: assigned.contains(id) || may_be_assigned,
            is_deserted,
            is_batch_job: commits.is_batch_job,
        };
        let is_ignored = ignored.contains(&*id.topic) && case.waiting != Waiting::Nothing;
        let waiting = if is_ignored {
            Waiting::MaybeUnsubscribed
        } else {
            case.waiting
        };
        all_waiting.insert(id.clone(), waiting);
        let mut state = case.proven_state(log);
        let is_read = active_topics.contains(&*id.topic);
        if state == State::Retired && is_read {
            // One of several consumers that assign their own partitions has stopped.
            state = State::Stopped(silence);
        } else if (is_ignored || is_between_assignments && !is_read)
            && state.status().needs_attention()
        {
            state = State::MaybeMovedOn;
        }
        if state.status() != GroupStatus::Ok {
            partitions.insert(id.clone(), state.status());
        }
        if state == State::Retired && is_active {
            state = State::MovedOn;
        }
        worst = worst.max(Some((state, id)));
    }
    GroupVerdict {
        partitions,
        waiting: all_waiting,
        has_hidden_topics: commits.has_hidden_topics,
        ..verdict(worst, commits)
    }
}

/// The status and the reason of a group whose `worst` partition has that state.
fn verdict(worst: Option<(State, &TopicPartition)>, commits: &Commits) -> GroupVerdict {
    let mut verdict = worst.map_or_else(
        || {
            GroupVerdict::new(
                GroupStatus::Unknown,
                "The group has no offsets in topics that you may describe.",
            )
        },
        |(state, id)| GroupVerdict::new(state.status(), state.reason(id)),
    );
    if commits.has_hidden_topics && !verdict.status.needs_attention() {
        verdict = GroupVerdict::new(
            GroupStatus::Unknown,
            "The group reads topics that you may not describe.",
        );
    }
    verdict
}

/// The topics in which the group has committed within the last `span`.
fn committed_within(commits: &Commits, span: i64) -> BTreeSet<&str> {
    let recent = commits
        .offsets
        .iter()
        .filter(|(_, (_, moves))| moves.as_ref().is_some_and(|it| it.silence < span));
    recent.map(|(id, _)| &*id.topic).collect()
}

/// The topics in which records waited without a commit for the last ten minutes before the group's last commit, which is
/// `silence` old. A coordinator does not know the subscription of a group without members.
fn ignored_topics<'a>(
    lag: &'a GroupLag,
    commits: &Commits,
    logs: &PartitionResults<LogFacts>,
    silence: i64,
) -> BTreeSet<&'a str> {
    let span = silence.saturating_add(WINDOW);
    let wait = |id, position: &PartitionLag| {
        let arrivals = logs.get(id)?.as_ref().ok()?.arrivals.as_ref()?;
        Some(arrivals.wait((*arrivals.unread.get(&position.committed?)?)?))
    };
    let waiting = (lag.partitions.iter()).filter(|(id, it)| wait(id, it) >= Some(span));
    let mut topics = BTreeSet::from_iter(waiting.map(|(id, _)| &*id.topic));
    for topic in committed_within(commits, span) {
        topics.remove(topic);
    }
    topics
}

/// The highest offset that a share group's first unfinished record can have, if that is above its start offset.
pub(super) fn highest_start(position: &PartitionLag) -> Option<i64> {
    let offset = position.end?.saturating_sub(position.lag?.max(0));
    (offset > position.committed?).then_some(offset)
}

/// A group in one partition.
struct Case<'a> {
    position: &'a PartitionLag,
    waiting: Waiting,
    /// The offset at which the group is taken to stand.
    committed: Option<i64>,
    /// The committed offset after the log start was read.
    latest: Option<i64>,
    moves: Option<&'a Moves>,
    /// The age of the last commit: in any partition if the group is deserted, else in this one.
    silence: Option<i64>,
    /// The time since a share group last finished a record here.
    standstill: Option<i64>,
    /// The time for which the group has had members without a break.
    occupied: Option<i64>,
    has_member: bool,
    /// Whether the group had members and has none now. Consumers that assign their own partitions are never members.
    is_deserted: bool,
    is_batch_job: bool,
}

impl Case<'_> {
    /// A share group's stored start offset precedes the records that it acknowledged last. So an alarm must also hold at
    /// the [`highest_start`], and `OK` must hold at both offsets.
    fn proven_state(mut self, log: Option<&Result<LogFacts, ClientError>>) -> State {
        let at_worst = self.state(log);
        let Some(highest) = highest_start(self.position) else {
            return at_worst;
        };
        self.committed = Some(highest);
        let at_best = self.state(log);
        if at_best.status() == GroupStatus::Ok && at_worst.status() != GroupStatus::Ok {
            State::MaybeFinished
        } else {
            at_best
        }
    }

    fn state(&self, log: Option<&Result<LogFacts, ClientError>>) -> State {
        let position = self.position;
        if self.waiting == Waiting::Unsubscribed {
            return State::MovedOn;
        }
        if let Some(stride) = self
            .moves
            .and_then(|it| it.stride)
            .filter(|it| it.age < WINDOW)
            && let Some(Ok(log)) = log
            && let Some(count) = log.skipped_by(stride)
        {
            return State::Skipped(count);
        }
        let Some(end) = position.end else {
            return State::failed(position.error.as_ref());
        };
        let log = match log {
            _ if self.committed > Some(end) => return State::BeyondEnd,
            _ if position.lag == Some(0) || end == 0 => return State::CaughtUp,
            Some(Ok(log)) => log,
            other => return State::failed(other.and_then(|it| it.as_ref().err())),
        };
        let Some(committed) = self.committed else {
            return if self.waiting == Waiting::Nothing {
                State::CaughtUp
            } else {
                self.without_commit(log)
            };
        };
        let state = match log
            .arrivals
            .as_ref()
            .and_then(|it| Some((it, *it.unread.get(&committed)?)))
        {
            _ if self.waiting == Waiting::Nothing => State::CaughtUp,
            // Only at the highest start of a share group.
            Some((_, None)) => State::CaughtUp,
            Some((arrivals, Some(unread))) => self.with_backlog(arrivals, unread),
            None if position.lag == Some(1) => State::MaybeMarker,
            None if self.is_deserted && self.has_ceased() => {
                self.stopped(self.silence.unwrap_or(0))
            }
            None => State::NoHistory,
        };
        let count = (log.start).saturating_sub(committed.max(self.latest.unwrap_or(0)));
        match deleted(committed, self.latest, log) {
            Deleted::Nothing => state,
            _ if state == State::Retired || self.is_retired(self.silence.unwrap_or(0)) => {
                State::Retired
            }
            Deleted::Unknown => state.max(State::MaybeLost(count)),
            Deleted::Record => State::Lost(count),
        }
    }

    /// Records from before the group's last commit, or from before its members joined, prove nothing, since the group may
    /// have started at the end of the log.
    fn without_commit(&self, log: &LogFacts) -> State {
        let arrivals = log.arrivals.as_ref().filter(|_| self.has_member);
        let wait = arrivals.zip(self.occupied);
        let wait = wait.and_then(|(log, occupied)| log.oldest_within(occupied - JOIN_TIME));
        if let Some(wait) = wait.filter(|it| *it >= WINDOW) {
            return State::NeverCommitted(wait);
        }
        match self.silence.zip(log.arrivals.as_ref()) {
            Some((silence, log)) if self.has_ceased() && log.has_grown_within(silence) => {
                self.stopped(silence)
            }
            _ => State::Uncommitted,
        }
    }

    /// The time without a commit after which a partition without a member counts as stopped.
    const fn patience(&self) -> i64 {
        if self.is_deserted { MINUTE } else { WINDOW }
    }

    fn has_ceased(&self) -> bool {
        !self.has_member
            && self
                .silence
                .map_or(self.is_deserted, |it| it >= self.patience())
    }

    fn is_retired(&self, wait: i64) -> bool {
        !self.is_batch_job && self.has_ceased() && self.silence.unwrap_or(wait).min(wait) >= DAY
    }

    fn stopped(&self, wait: i64) -> State {
        if self.is_batch_job {
            State::BetweenRuns
        } else if self.is_retired(wait) {
            State::Retired
        } else {
            State::Stopped(self.silence)
        }
    }

    fn with_backlog(&self, log: &Arrivals, unread: Unread) -> State {
        let wait = log.wait(unread);
        // Under a short retention every record expires within the hour, so half of its time must have passed too.
        let time_left = unread
            .time_left
            .filter(|it| wait >= MINUTE && *it <= wait.min(HOUR));
        if let Some(left) = time_left.filter(|_| !self.is_retired(wait)) {
            State::Expiring(std::cmp::Reverse(left))
        } else if unread.offset >= log.stable_end && wait >= WINDOW && !self.is_deserted {
            State::OpenTransaction
        } else if self.has_ceased() && (wait >= self.patience() || self.is_batch_job) {
            self.stopped(wait)
        } else if self.is_deserted
            && (self.has_ceased() || self.moves.is_none_or(|it| it.watched() < WINDOW))
        {
            State::JustStopped
        } else if log.seen_wait(unread).is_some_and(|it| it < MINUTE) {
            State::KeepingUp
        } else if self.is_batch_job && self.occupied.is_some_and(|it| it < WINDOW) {
            // The time between two runs is no stall.
            State::ShortHistory
        } else if let Some(still) = self.standstill.filter(|it| wait.min(*it) >= WINDOW) {
            State::Stalled(still)
        } else {
            self.moves
                .map_or(State::NoHistory, |moves| progress(moves, log, wait))
        }
    }
}

/// The state of a partition that has a consumer, and whose next record has waited for `wait`.
fn progress(moves: &Moves, log: &Arrivals, wait: i64) -> State {
    let still = moves.last.age;
    if moves.watched().min(log.watched) < WINDOW {
        return State::ShortHistory;
    }
    if still.min(wait) >= WINDOW {
        return State::Stalled(still);
    }
    let first = moves
        .earlier
        .iter()
        .rposition(|it| it.age >= WINDOW)
        .unwrap_or(0);
    let earlier = moves
        .earlier
        .iter()
        .skip(first)
        .filter(|it| it.age - still >= MINUTE);
    let lags = Vec::from_iter(
        earlier
            .chain([&moves.last])
            .filter_map(|it| log.lag_at(*it)),
    );
    // A consumer that commits rarely is close to the end at each commit.
    let is_growing = wait - still >= MINUTE && lags.is_sorted_by(|before, after| before < after);
    match lags[..] {
        [from, _, .., to] if is_growing => State::Growing(to, from),
        _ if is_growing && wait >= WINDOW => State::ShortHistory,
        _ => State::Behind(wait),
    }
}

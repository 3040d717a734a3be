//! The first record that waits for a group in a partition. Every status, metric and screen takes its answer from here.

use std::collections::BTreeSet;

use super::facts::{Deleted, LogFacts};
use crate::admin::groups::{GroupDescription, GroupState, PartitionLag};

/// The first waiting record of a group in one partition. Transaction markers, aborted records and deleted records do not wait.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Waiting {
    /// The group has read every record.
    Nothing,
    /// The group is running, and no longer reads the topic.
    Unsubscribed,
    /// The group has no members. It ignored the topic's records while it last ran, so it may no longer read the topic.
    MaybeUnsubscribed,
    /// The record at this offset is the first one that the group has yet to commit.
    Record(i64),
    /// The facts do not suffice. For example, a group without a commit begins where its `auto.offset.reset` says.
    #[default]
    Unknown,
}

/// The topics that a group reads, if its assignment is complete.
pub(super) fn subscribed_topics(group: &GroupDescription) -> Option<BTreeSet<&str>> {
    let assigned = group.members.iter().flat_map(|it| &it.assignment);
    let topics = BTreeSet::from_iter(assigned.map(|it| &*it.topic));
    // The assignments of a custom protocol are unreadable, and look empty.
    (group.state == GroupState::Stable && !topics.is_empty()).then_some(topics)
}

/// The offset about which the leader is asked for a group.
pub(super) fn asked_offset(position: &PartitionLag) -> i64 {
    position.committed.unwrap_or(0)
}

pub(super) fn waiting(
    is_subscribed: bool,
    position: &PartitionLag,
    log: Option<&LogFacts>,
) -> Waiting {
    if !is_subscribed {
        return Waiting::Unsubscribed;
    }
    let Some(end) = position.end.filter(|end| position.committed <= Some(*end)) else {
        return Waiting::Unknown;
    };
    if position.lag == Some(0) || end == 0 || log.is_some_and(|it| it.start >= end) {
        return Waiting::Nothing;
    }
    let asked = asked_offset(position);
    let answer = log.and_then(|log| {
        let unread = *log.arrivals.as_ref()?.unread.get(&asked)?;
        Some((unread, log.is_certain(asked)))
    });
    // A share group may have finished records after its start offset, which its lag does not count.
    let is_plain = position.committed.is_some() && position.lag == Some(end.saturating_sub(asked));
    match answer {
        Some((None, _)) => Waiting::Nothing,
        Some((Some(unread), true)) if is_plain => Waiting::Record(unread.offset),
        _ => Waiting::Unknown,
    }
}

/// Whether a record was deleted that a group at `committed` would have received.
pub(super) fn deleted(committed: i64, latest: Option<i64>, log: &LogFacts) -> Deleted {
    match log.deleted.get(&committed) {
        _ if log.start <= committed.max(latest.unwrap_or(0)) => Deleted::Nothing,
        // The leader's answer is about an older commit.
        Some(Deleted::Record) if latest > Some(committed) => Deleted::Unknown,
        Some(deleted) => *deleted,
        None => Deleted::Unknown,
    }
}

//! [`History`]: the uploads of a partition that belong to its log at the chosen time.
//!
//! Leader epochs tell histories apart only while they rise. After a rollback to a disk snapshot they repeat, and the order of
//! the uploads decides: a leader uploads only what its own log has.

use std::{collections::BTreeMap, sync::Arc};

use ottla_tiering::RemoteSegment;
use ottla_types::{LeaderEpoch, Offset, Uuid};

use super::lineage::rank;
use crate::restore::partition::Facts;

/// Uploads of two brokers within this time have no known order: clocks differ, and a deposed leader may go on for a while.
const UNORDERED_MS: i64 = 300_000;

#[derive(Debug, Default)]
pub(super) struct History {
    /// The chosen time.
    pub(super) time: i64,
    /// The segments in the order of their uploads.
    pub(super) segments: Vec<Arc<RemoteSegment>>,
    /// For some segments, the offset from which a later upload has replaced their records.
    pub(super) limits: BTreeMap<Uuid, i64>,
    /// The time of the last upload before the cluster lost uploaded records to a rollback or an empty disk.
    pub(super) replaced_after: Option<i64>,
}

impl History {
    pub(super) fn of(mut uploads: Vec<Arc<RemoteSegment>>, facts: &Facts<'_>) -> Self {
        let named = facts.is_named.then_some(facts.time);
        let time = if facts.is_late {
            Some(facts.time)
        } else {
            facts.until.or(named)
        };
        let mut history = Self {
            time: time.unwrap_or(i64::MAX),
            ..Self::default()
        };
        uploads.sort_by_key(|it| (it.started_at, it.end_offset));
        // The segment that reaches furthest along the history.
        let mut head: Option<Arc<RemoteSegment>> = None;
        for segment in uploads {
            let uploaded_at = segment.started_at.0;
            // The backup knows the leader epoch, and so the highest epoch of the records up to its log end.
            let newer = facts.bounds().and_then(|bounds| {
                let first = segment
                    .epochs
                    .iter()
                    .find(|it| it.0.0 > bounds.leader_epoch)?;
                (bounds.leader_epoch >= 0).then_some(first.1.0 < bounds.end)
            });
            if newer.is_some() && uploaded_at < facts.time {
                history.replaced_after = history.replaced_after.max(Some(uploaded_at));
                continue;
            }
            let overlapped = head
                .as_ref()
                .filter(|it| segment.start_offset <= it.end_offset);
            let is_rollback =
                overlapped.is_some() && history.segments.iter().any(|it| replaces(&segment, it));
            let is_fork = overlapped.is_some_and(|it| forks(&segment, it));
            if uploaded_at > history.time && (is_rollback || is_fork || newer == Some(true)) {
                break;
            }
            let is_restart = is_fork
                && segment.start_offset.0 == 0
                && history
                    .segments
                    .iter()
                    .all(|it| it.epochs.first() != segment.epochs.first());
            if is_rollback || is_restart {
                history.replaced_after = history
                    .replaced_after
                    .max(overlapped.map(|it| it.started_at.0));
                history.truncate(segment.start_offset);
                head = None;
            }
            if head.as_ref().is_none_or(|it| rank(it) < rank(&segment)) {
                head = Some(Arc::clone(&segment));
            }
            history.segments.push(segment);
        }
        history
    }

    fn truncate(&mut self, end: Offset) {
        self.segments.retain(|it| it.start_offset < end);
        for segment in self.segments.iter().filter(|it| it.end_offset >= end) {
            let limit = self.limits.entry(segment.id).or_insert(end.0);
            *limit = end.0.min(*limit);
        }
    }
}

fn epoch_at(segment: &RemoteSegment, offset: Offset) -> Option<LeaderEpoch> {
    segment
        .epochs
        .iter()
        .rfind(|it| it.1 <= offset)
        .map(|it| it.0)
}

/// Whether `new` has a later leader's records for offsets up to the end of `head`.
fn forks(new: &RemoteSegment, head: &RemoteSegment) -> bool {
    let last = new.end_offset.min(head.end_offset);
    epoch_at(new, last) > epoch_at(head, last.max(head.start_offset))
}

/// Whether `new` has other records for offsets of `old`, without a higher leader epoch that would explain it.
fn replaces(new: &RemoteSegment, old: &RemoteSegment) -> bool {
    let last = new.end_offset.min(old.end_offset);
    let is_same_broker = new.broker == old.broker;
    let is_ordered =
        is_same_broker || new.started_at.0.saturating_sub(old.started_at.0) > UNORDERED_MS;
    if !is_ordered || last < new.start_offset.max(old.start_offset) {
        return false;
    }
    let (new_epoch, old_epoch) = (epoch_at(new, last), epoch_at(old, last));
    // Replicas roll at different offsets, but one log has only one closed segment for a base offset.
    let is_same_file = new.start_offset == old.start_offset
        && (is_same_broker || new.end_offset == old.end_offset);
    let contents = |it: &RemoteSegment| (it.end_offset, it.size, it.max_timestamp);
    new_epoch < old_epoch
        || new_epoch == old_epoch && is_same_file && contents(new) != contents(old)
}

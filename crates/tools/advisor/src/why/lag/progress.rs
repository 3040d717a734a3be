//! The progress of each member while its group was watched.
//!
//! A consumer may work through its partitions one after another, so one offset that stands still says little.

use std::ops::Add;

use ottla_client::admin::groups::{GroupKind, Waiting};
use ottla_types::TopicPartition;

use super::Facts;
use crate::why::Cause;

/// The progress in one partition, or the sum for several. Amounts are in records.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Progress {
    pub(super) consumed: f64,
    pub(super) arrived: f64,
    pub(super) lag: f64,
    /// The partitions that have advanced, and still have records from before the watch.
    pub(super) busy: usize,
    /// The partitions that have such records, and have not advanced.
    pub(super) waiting: usize,
}

impl Add for Progress {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            consumed: self.consumed + other.consumed,
            arrived: self.arrived + other.arrived,
            lag: self.lag + other.lag,
            busy: self.busy + other.busy,
            waiting: self.waiting + other.waiting,
        }
    }
}

impl Progress {
    /// The verdict on a member with this progress, for its partitions that are not stalled.
    pub(super) fn pace(self) -> Cause {
        // The commits of a consumer that keeps up trail by one commit interval.
        if self.busy == 0 {
            Cause::KeepingUp
        } else if self.consumed > self.arrived {
            Cause::CatchingUp
        } else {
            Cause::TooSlow
        }
    }
}

impl Facts {
    /// The progress in one partition, if both samples have it.
    pub(super) fn progress_in(&self, id: &TopicPartition) -> Option<Progress> {
        let (before, now) = (self.before(id)?, self.now.partitions.get(id)?);
        if now.waiting == Waiting::Unsubscribed {
            return None;
        }
        // The lag also counts the records that a share group has finished beyond its start offset.
        let [from, to] = [before, now].map(|it| match it.end.zip(it.lag) {
            // Only the later sample is corrected, which must not look like progress.
            _ if matches!(it.waiting, Waiting::Record(_)) => it.committed,
            Some((end, lag)) => Some(end.saturating_sub(lag)),
            None => it.committed.or_else(|| self.log_starts.get(id).copied()),
        });
        let (from, to, old_end, end) = (from?, to?, before.end?, now.end?);
        let distance = |from: i64, to: i64| to.saturating_sub(from).max(0) as f64;
        let has_advanced = now.committed > before.committed || self.has_acknowledged(id);
        Some(Progress {
            consumed: if has_advanced {
                distance(from, to)
            } else {
                0.0
            },
            arrived: distance(old_end, end),
            lag: distance(to, end),
            busy: usize::from(to < old_end && has_advanced),
            waiting: usize::from(to < old_end && !has_advanced),
        })
    }

    /// Whether the lag of a share partition has shrunk, which it can while one record holds the start offset.
    fn has_acknowledged(&self, id: &TopicPartition) -> bool {
        let lags = || self.before(id)?.lag.zip(self.now.partitions.get(id)?.lag);
        self.now.group.kind == GroupKind::Share && lags().is_some_and(|(before, now)| now < before)
    }

    pub(super) fn progress_over<'a>(
        &self,
        partitions: impl IntoIterator<Item = &'a TopicPartition>,
    ) -> Progress {
        let each = partitions.into_iter().filter_map(|id| self.progress_in(id));
        each.fold(Progress::default(), Add::add)
    }
}

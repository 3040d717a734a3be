//! The status of a group, judged by the progress of its offsets over the last ten minutes.
//!
//! Coordinators remember how offsets have moved, and leaders when records have arrived. `read` collects both, and `rules`
//! compares them, so a caller needs neither memory nor a wait.

mod facts;
mod read;
mod rules;
#[cfg(test)]
mod tests;
mod waiting;

use std::{collections::BTreeMap, fmt};

use ottla_types::{ErrorCode, Saturate, TopicPartition};
use tokio::time::Instant;

use super::{GroupLag, GroupListing};
use crate::{Admin, ClientError};
pub use waiting::Waiting;

/// The status of a group, or of one of its partitions. A greater status is worse.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum GroupStatus {
    /// The group keeps up, or its lag does not keep growing.
    Ok,
    /// The facts do not suffice for a status.
    Unknown,
    /// The group has been stopped for a day.
    Retired,
    /// The offset advances, but the lag keeps growing.
    Warn,
    /// There is a consumer and lag, and the offset stands still.
    Stall,
    /// There is lag, and the members or their commits have ceased.
    Stop,
    /// Retention will delete unread records within the hour.
    Expiring,
    /// A record was deleted before the group committed it.
    Lost,
}

impl GroupStatus {
    /// All statuses, the worst last.
    pub const ALL: &[Self] = &[
        Self::Ok,
        Self::Unknown,
        Self::Retired,
        Self::Warn,
        Self::Stall,
        Self::Stop,
        Self::Expiring,
        Self::Lost,
    ];

    /// The name in tools and metrics, such as `STALL`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Ok => "OK",
            Self::Unknown => "UNKNOWN",
            Self::Retired => "RETIRED",
            Self::Warn => "WARN",
            Self::Stall => "STALL",
            Self::Stop => "STOP",
            Self::Expiring => "EXPIRING",
            Self::Lost => "LOST",
        }
    }

    /// Whether the status is [`Warn`](Self::Warn) or worse.
    #[must_use]
    pub fn needs_attention(self) -> bool {
        self >= Self::Warn
    }
}

impl fmt::Display for GroupStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The status of a group, with its reason.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct GroupVerdict {
    /// The worst status of its partitions.
    pub status: GroupStatus,
    /// The reason, in a sentence or two on one line.
    pub reason: String,
    /// The partitions whose status is not [`GroupStatus::Ok`].
    pub partitions: BTreeMap<TopicPartition, GroupStatus>,
    /// The first waiting record of each partition. A partition that is left out is [`Waiting::Unknown`].
    pub waiting: BTreeMap<TopicPartition, Waiting>,
    /// Whether the group also has offsets in topics that the caller may not describe.
    pub has_hidden_topics: bool,
}

impl GroupVerdict {
    fn new(status: GroupStatus, reason: impl fmt::Display) -> Self {
        let reason = reason.to_string().replace(char::is_control, " ");
        Self {
            status,
            reason,
            partitions: BTreeMap::new(),
            waiting: BTreeMap::new(),
            has_hidden_topics: false,
        }
    }
}

impl Admin {
    /// The status of each of `groups`, by id. A group that cannot be examined is [`GroupStatus::Unknown`], with the error as
    /// its reason. A group that no longer exists is left out.
    ///
    /// Apache Kafka keeps no history, so a group with both members and lag is unknown there.
    pub async fn group_statuses(&self, groups: &[GroupListing]) -> BTreeMap<String, GroupVerdict> {
        let verdict = |(id, lag): (String, Result<GroupLag, ClientError>)| match lag {
            Ok(lag) => Some((id, lag.verdict?)),
            Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => None,
            Err(error) => Some((id, GroupVerdict::new(GroupStatus::Unknown, error))),
        };
        let lags = self.group_lags(groups).await;
        lags.into_iter().filter_map(verdict).collect()
    }

    /// The verdicts on groups whose [offset differences](super::GroupPositions::offset_differences) have just been read, in
    /// the order of `lags`.
    #[doc(hidden)]
    pub async fn judge_groups(&self, lags: &[GroupLag]) -> Vec<GroupVerdict> {
        // The commits are read after the log starts, since Kafka Streams deletes records as soon as it has committed them.
        let start = Instant::now();
        let mut logs = Box::pin(self.log_facts(lags)).await;
        let commits = Box::pin(self.commit_facts(lags)).await;
        // The ages of skips are compared with those of commits, which were measured later. Both are rounded down.
        let delay: i64 = start.elapsed().as_millis().saturate();
        for skip in logs.values_mut().flatten().flat_map(|it| &mut it.skips) {
            skip.age = skip.age.saturating_add(delay + 2);
        }
        let judge = |lag: &GroupLag| match commits.get(&lag.group.id) {
            Some(Ok(commits)) => rules::judge(lag, commits, &logs),
            Some(Err(error)) => GroupVerdict::new(GroupStatus::Unknown, error),
            None => GroupVerdict::new(GroupStatus::Unknown, "The coordinator has not answered."),
        };
        lags.iter().map(judge).collect()
    }
}

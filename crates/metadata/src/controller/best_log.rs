//! The choice of a leader for a partition that has none, by the logs of its replicas.
//!
//! A log is *complete* if the metadata says that it had every committed record, its broker knows of no loss since, and
//! no other replica has seen a commit after its end.
//!
//! B1  an election loses nothing if the new leader has all records of a complete log
//! B2  without a complete log, only an unclean election ends before every replica that may have more has reported
//! B3  a crash can hide damage at the end of a log, so the other replicas get some time to report longer ones

use std::time::Duration;

use ottla_types::{BrokerId, LeaderEpoch, Offset};

use crate::{LogCondition, LogReport};

/// The wait for replicas that are unlikely to have more (B3).
pub(super) const SHORT_WAIT: Duration = Duration::from_secs(3);
/// The wait for a second eligible replica (B3), and for short logs to complete each other.
const LONG_WAIT: Duration = Duration::from_secs(9);

/// One replica of the partition.
#[derive(Clone, Copy, Debug)]
pub(super) struct Replica {
    pub(super) id: BrokerId,
    /// Whether the metadata says that it had every committed record.
    pub(super) is_eligible: bool,
    /// Whether its broker is unfenced.
    pub(super) is_active: bool,
    /// Whether its log directory is online.
    pub(super) is_online: bool,
    pub(super) log: Option<LogReport>,
}

impl Replica {
    const fn is_present(&self) -> bool {
        self.is_active && self.log.is_some()
    }

    /// Whether it could lead, so that its report should arrive at any moment.
    pub(super) const fn is_reachable(&self) -> bool {
        self.is_active && self.is_online
    }
}

/// The best replica that can lead now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Choice {
    pub(super) leader: BrokerId,
    pub(super) may_lose_records: bool,
    /// The time without new reports after which it is elected; `None` if only the operator may elect it.
    pub(super) wait: Option<Duration>,
}

type Candidate<'a> = (&'a Replica, LogReport);

/// Chooses among `replicas`, which are in the order of preference.
pub(super) fn choose(replicas: &[Replica], allows_unclean: bool) -> Option<Choice> {
    // In reverse, since `max_by_key` returns the last of equal items.
    let reachable = replicas.iter().rev().filter(|it| it.is_reachable());
    let candidates: Vec<Candidate<'_>> = reachable
        .filter_map(|it| Some((it, it.log?)))
        .filter(|(_, log)| log.condition != LogCondition::Missing)
        .collect();
    let mut choice = without_loss(replicas, &candidates)
        .or_else(|| with_loss(replicas, &candidates, allows_unclean))?;
    let has = |condition| {
        candidates
            .iter()
            .any(|(it, log)| it.is_eligible && log.condition == condition)
    };
    if has(LogCondition::Short) && !has(LogCondition::Intact) {
        // Its quarantined files may have an end that all others have lost unnoticed (B3).
        choice.wait = choice.wait.map(|it| it.max(SHORT_WAIT));
    }
    Some(choice)
}

/// Whether another replica has seen a commit after the end of `log`. An older history may have been discarded.
fn lacks_commits(replicas: &[Replica], log: &LogReport) -> bool {
    replicas.iter().any(|other| {
        other.log.is_some_and(|theirs| {
            theirs.committed > log.end && (other.is_eligible || theirs.last_epoch >= log.last_epoch)
        })
    })
}

fn without_loss(replicas: &[Replica], candidates: &[Candidate<'_>]) -> Option<Choice> {
    let complete = candidates.iter().filter(|(it, log)| {
        it.is_eligible && log.condition <= LogCondition::Recovered && !lacks_commits(replicas, log)
    });
    let length = |(_, log): &&Candidate<'_>| (log.end, !log.is_damaged);
    let (best, best_log) = complete.clone().max_by_key(length)?;
    let is_certain = complete
        .clone()
        .any(|(_, log)| log.condition == LogCondition::Intact);
    let longer = candidates.iter().filter(|(it, log)| {
        let continues = log.last_epoch == best_log.last_epoch && log.start >= best_log.start;
        !is_certain && log.end > best_log.end && (it.is_eligible || continues)
    });
    let absent = || replicas.iter().filter(|it| !it.is_present());
    let wait = if is_certain || absent().next().is_none() {
        Duration::ZERO
    } else if complete.count() == 1 && absent().any(|it| it.is_eligible) {
        LONG_WAIT
    } else {
        SHORT_WAIT
    };
    Some(Choice {
        leader: longer.max_by_key(length).map_or(best.id, |(it, _)| it.id),
        may_lose_records: false,
        wait: Some(wait),
    })
}

fn with_loss(
    replicas: &[Replica],
    candidates: &[Candidate<'_>],
    allows_unclean: bool,
) -> Option<Choice> {
    let newest = candidates.iter().map(|(_, log)| log.last_epoch).max()?;
    let (best, _) = candidates.iter().max_by_key(|(it, log)| {
        // A log whose records have all expired has no epoch, and is compared by its end.
        let has_expired = log.last_epoch == LeaderEpoch::NONE && log.end > Offset(0);
        let epoch = if has_expired { newest } else { log.last_epoch };
        (
            !lacks_commits(replicas, log),
            epoch,
            log.end,
            it.is_eligible,
            !log.is_damaged,
        )
    })?;
    let eligible = || candidates.iter().filter(|(it, _)| it.is_eligible);
    let has_eligible = eligible().next().is_some();
    let is_loss_known = has_eligible
        && eligible()
            .all(|(_, log)| log.condition == LogCondition::Short || lacks_commits(replicas, log));
    let mut absent = replicas.iter().filter(|it| !it.is_present());
    let is_allowed =
        allows_unclean || has_eligible && !absent.clone().any(|it| it.is_eligible || is_loss_known);
    let wait = if is_loss_known {
        LONG_WAIT
    } else if absent.any(|it| it.is_reachable() || has_eligible) {
        SHORT_WAIT
    } else {
        Duration::ZERO
    };
    Some(Choice {
        leader: best.id,
        may_lose_records: true,
        wait: is_allowed.then_some(wait),
    })
}

#[cfg(test)]
mod tests {
    use LogCondition::{Intact, Recovered, Short, Unproven};
    use ottla_types::{PartitionIndex, Uuid};

    use super::*;

    /// A replica's eligibility, and the condition, last epoch, end and high watermark of its log.
    type Given = (bool, Option<(LogCondition, i32, i64, i64)>);

    /// The leader, whether records may be lost, and the wait in seconds.
    fn outcome(given: &[Given], allows_unclean: bool) -> (i32, bool, Option<u64>) {
        let replicas = (1..).zip(given).map(|(id, &(is_eligible, log))| Replica {
            id: BrokerId(id),
            is_eligible,
            is_active: log.is_some(),
            is_online: true,
            log: log.map(|(condition, epoch, end, committed)| LogReport {
                id: (Uuid::ZERO, PartitionIndex(0)),
                leader_epoch: LeaderEpoch(9),
                last_epoch: LeaderEpoch(epoch),
                start: Offset(0),
                end: Offset(end),
                committed: Offset(committed),
                condition,
                is_damaged: false,
            }),
        });
        let choice = choose(&replicas.collect::<Vec<_>>(), allows_unclean).unwrap();
        (
            choice.leader.0,
            choice.may_lose_records,
            choice.wait.map(|it| it.as_secs()),
        )
    }

    #[test]
    fn a_short_log_waits_for_every_other_replica() {
        let short = (true, Some((Short, 0, 10, 10)));
        assert_eq!(outcome(&[short, (false, None)], false), (1, true, None));
        let longer = (false, Some((Intact, 0, 90, 0)));
        assert_eq!(outcome(&[short, longer], false), (2, true, Some(9)));
    }

    #[test]
    fn synced_survivors_need_no_third_replica() {
        let synced = (true, Some((Recovered, 0, 100, 0)));
        assert_eq!(
            outcome(&[(true, None), synced, synced], false),
            (2, false, Some(3))
        );
        let unsynced = (true, Some((Unproven, 0, 100, 0)));
        assert_eq!(
            outcome(&[(true, None), unsynced, unsynced], false),
            (2, true, None)
        );
    }

    #[test]
    fn a_longer_log_of_the_same_history_covers_unnoticed_damage() {
        let (cut, whole) = (Some((Recovered, 1, 50, 0)), Some((Recovered, 1, 100, 0)));
        assert_eq!(
            outcome(&[(true, cut), (false, whole)], false),
            (2, false, Some(0))
        );
    }

    #[test]
    fn uncommitted_records_of_a_later_epoch_do_not_beat_a_complete_log() {
        let (complete, diverged) = (Some((Recovered, 1, 11, 11)), Some((Intact, 2, 30, 10)));
        assert_eq!(
            outcome(&[(false, diverged), (true, complete)], false),
            (2, false, Some(0))
        );
    }

    #[test]
    fn an_unclean_election_takes_the_newest_history() {
        let logs = [(0, 500, 500), (1, 20, 20), (1, 30, 20)];
        let [a, b, c] =
            logs.map(|(epoch, end, committed)| (false, Some((Intact, epoch, end, committed))));
        assert_eq!(outcome(&[a, b, c, (true, None)], true), (3, true, Some(0)));
        assert_eq!(outcome(&[a, b, c, (true, None)], false), (3, true, None));
    }
}

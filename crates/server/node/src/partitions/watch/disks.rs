//! The decision whether a log directory hangs, is far slower than the disks of its followers, or has recovered.
//!
//! A directory hangs if one append has not ended for its limit, or if syncs wait and none has ended in that time. It is
//! slow if, in most rounds for over a second, most of its waiting writes have long been on all followers, which sync
//! too, and wait only for the local sync. Disks that are all equally slow do not count as slow.

use std::{collections::BTreeMap, time::Duration};

use ottla_interbroker::silence::{AwakeClock, PULSE, Quarantine, SilenceLimit};
use ottla_types::{LeaderEpoch, Mono, Offset};

use super::Id;
use crate::partitions::{directories::DiskCondition, partition::WaitingWrites};

/// A write is slow if the local sync takes this many times as long as the followers.
const SLOW_FACTOR: u32 = 4;

/// A slow round adds this to the score, and any other subtracts one.
const SLOW_ROUND: u32 = 4;
/// The score of a slow directory. A single sync of one second stays below it.
const SLOW_SCORE: u32 = 7 * SLOW_ROUND;

/// A directory has recovered after this time without a long operation.
const QUIET_TIME: Duration = Duration::from_secs(2);
/// It is tried again after this time in any case, since the other disks may be just as slow by now.
const RETRY_TIME: Duration = Duration::from_secs(60);

/// The work that waits for one log directory in a round.
#[derive(Debug, Default)]
pub(super) struct DiskSample<'a> {
    /// The logs that are being changed, with their ends.
    pub(super) appends: Vec<(Id, Offset)>,
    pub(super) is_syncing: bool,
    pub(super) writes: Vec<(Id, &'a WaitingWrites)>,
}

#[derive(Debug, Default)]
pub(super) struct DiskWatch {
    /// Since when each log has been changed at this end.
    appends: BTreeMap<Id, (Offset, Mono)>,
    /// Since when syncs have waited at this count of ended ones.
    syncs: Option<(u64, Mono)>,
    /// The longest of those waits in the previous round.
    wait: Duration,
    limit: SilenceLimit,
    races: BTreeMap<Id, Race>,
    score: u32,
    /// When it last hung or was slow, until it has recovered.
    troubled_at: Option<Mono>,
    /// When an operation last took longer than a round.
    delayed_at: Mono,
    quarantine: Quarantine,
}

/// The times that the followers and the local sync need for the records up to `end`.
#[derive(Clone, Copy, Debug)]
struct Race {
    epoch: LeaderEpoch,
    end: Offset,
    since: Mono,
    replicated_at: Option<Mono>,
}

impl DiskWatch {
    /// The condition of the directory. A hang of `stuck_after` is [`DiskCondition::Stuck`].
    pub(super) fn round(
        &mut self,
        clock: &AwakeClock,
        ended_syncs: u64,
        sample: &DiskSample<'_>,
        stuck_after: Duration,
    ) -> DiskCondition {
        let now = clock.now();
        let wait = self.longest_wait(now, ended_syncs, sample);
        let previous = std::mem::replace(&mut self.wait, wait);
        if wait <= previous {
            self.limit.observe(now, previous);
        }
        if wait >= PULSE {
            self.delayed_at = now;
        }
        self.score = if self.is_slower_than_followers(now, &sample.writes) {
            (self.score + SLOW_ROUND).min(SLOW_SCORE)
        } else {
            self.score.saturating_sub(1)
        };
        let hangs = wait >= clock.limit(&self.limit);
        if hangs || self.score == SLOW_SCORE {
            if self.troubled_at.replace(now).is_none() {
                self.quarantine.failed(now);
            }
        } else if self.has_recovered(now) {
            (self.troubled_at, self.score) = (None, 0);
        }
        match self.troubled_at {
            None => DiskCondition::Healthy,
            Some(_) if !hangs => DiskCondition::Suspect,
            Some(_) if wait < stuck_after => DiskCondition::Hanging,
            Some(_) => DiskCondition::Stuck,
        }
    }

    /// How long the directory stays out after its current trouble.
    pub(super) fn quarantine(&self) -> Duration {
        self.quarantine.length()
    }

    fn has_recovered(&self, now: Mono) -> bool {
        self.troubled_at.is_some_and(|at| {
            let is_quiet = now.since(self.delayed_at.max(at)) >= QUIET_TIME;
            now.since(at) >= self.quarantine.length() && (is_quiet || now.since(at) >= RETRY_TIME)
        })
    }

    fn longest_wait(&mut self, now: Mono, ended_syncs: u64, sample: &DiskSample<'_>) -> Duration {
        let same = self.syncs.filter(|(count, _)| *count == ended_syncs);
        self.syncs = sample
            .is_syncing
            .then_some(same.unwrap_or((ended_syncs, now)));
        let appends = sample.appends.iter().map(|(id, end)| {
            let same = self.appends.get(id).filter(|(before, _)| before == end);
            (*id, same.copied().unwrap_or((*end, now)))
        });
        self.appends = appends.collect();
        let starts = self.appends.values().map(|(_, since)| *since);
        let first = starts.chain(self.syncs.map(|(_, since)| since)).min();
        first.map_or(Duration::ZERO, |since| now.since(since))
    }

    /// Whether at least half of the replicated partitions with unsynced writes have lost their race by far.
    fn is_slower_than_followers(&mut self, now: Mono, writes: &[(Id, &WaitingWrites)]) -> bool {
        let previous = std::mem::take(&mut self.races);
        let mut lost = 0;
        for (id, writes) in writes {
            let members = writes.followers.iter().filter(|it| it.is_in_sync);
            let replicated = members.map(|it| it.end).min();
            let Some(replicated) = replicated.filter(|_| writes.unsynced_from < writes.log_end)
            else {
                continue;
            };
            let is_open = |it: &&Race| it.epoch == writes.epoch && writes.unsynced_from < it.end;
            let mut race = previous.get(id).filter(is_open).copied().unwrap_or(Race {
                epoch: writes.epoch,
                end: writes.log_end,
                since: now,
                replicated_at: None,
            });
            if replicated >= Some(race.end) {
                let followers = race.replicated_at.get_or_insert(now).since(race.since);
                lost += usize::from(now.since(race.since) >= (followers * SLOW_FACTOR).max(PULSE));
            }
            self.races.insert(*id, race);
        }
        lost > 0 && lost * 2 >= self.races.len()
    }
}

#[cfg(test)]
mod tests;

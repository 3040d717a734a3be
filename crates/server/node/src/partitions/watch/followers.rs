//! The decision whether writes wait for a stalled follower, or for a leader that its followers cannot reach.
//!
//! A follower has stalled on a partition if its position has not moved for its limit of silence while writes wait, and
//! it has sent no fetch in that time. One that fetches other partitions gets longer. It is blamed only if another
//! in-sync follower is ahead of it and still fetches, which shows that the leader's disk and network work.
//!
//! If no follower fetches at all, idle partitions are timed too: the producers may not reach this broker either.

use std::{collections::BTreeMap, time::Duration};

use ottla_interbroker::silence::{AwakeClock, PULSE, Quarantine, SilenceLimit};
use ottla_types::{BrokerId, LeaderEpoch, Mono, Offset, Saturate, sharded::Sharded};
use parking_lot::Mutex;

use super::Id;
use crate::{
    admission::Admitted,
    partitions::partition::{FollowerSample, WaitingWrites},
};

/// A follower that fetches other partitions may stall on one for this many times its limit. It may be copying a backlog,
/// or creating the logs of a large topic.
const BUSY_FACTOR: u32 = 3;

/// A follower that has fetched within this time shows that the leader is reachable. It is longer than the default of
/// `replica.fetch.wait.max.ms`, and so much shorter than any limit that two followers never vouch for each other when
/// both have lost the leader.
const WITNESS_FOR: Duration = Duration::from_millis(900);

/// A broker without any fetch for this long may be unreachable. An idle follower fetches every 500 ms.
const UNREACHED_AFTER: Duration = Duration::from_millis(600);

/// Time that followers have for their first fetch of an idle partition. They may be creating the logs of a large topic.
const FIRST_FETCH_LIMIT: Duration = Duration::from_secs(10);

/// Further time for the follower on the active controller's node. If the link to it is broken, the controller is about to
/// fence this broker, and both removals together would leave the ISR too small.
const CONTROLLER_DELAY: Duration = Duration::from_millis(400);

/// The fetches of followers since the last round.
#[derive(Debug, Default)]
pub(crate) struct Fetches(Sharded<Mutex<BTreeMap<BrokerId, Activity>>>);

#[derive(Debug, Default)]
struct Activity {
    /// Number of its requests whose records are being read.
    reading: usize,
    /// Number of those reads that had begun before the last round.
    long_reads: usize,
    round: u64,
    has_fetched: bool,
}

impl Fetches {
    /// Runs `read` for an authorized request of `follower`. While that waits for this broker's disks, the follower does
    /// not count as stalled. The second result of `read` says whether the request is new, and is from a replica.
    pub(crate) fn read_for<T>(
        &self,
        follower: Admitted<BrokerId>,
        read: impl FnOnce() -> (T, bool),
    ) -> T {
        self.count(follower.into_inner(), read)
    }

    fn count<T>(&self, follower: BrokerId, read: impl FnOnce() -> (T, bool)) -> T {
        let shard = self.0.of_key(follower.0.saturate());
        let round = {
            let mut all = shard.lock();
            let activity = all.entry(follower).or_default();
            activity.reading += 1;
            activity.round
        };
        let (result, is_replica) = read();
        let mut all = shard.lock();
        let activity = all.entry(follower).or_default();
        activity.reading = activity.reading.saturating_sub(1);
        if activity.round != round {
            activity.long_reads = activity.long_reads.saturating_sub(1);
        }
        activity.has_fetched |= is_replica;
        if activity.reading == 0 && !activity.has_fetched {
            all.remove(&follower);
        }
        result
    }
}

/// The conclusion for one partition.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Wait,
    /// The writes should stop waiting for these followers.
    Stalled(Vec<BrokerId>),
    /// All of two or more in-sync followers are silent, so the fault is probably the leader's.
    Isolated,
}

#[derive(Debug, Default)]
pub(super) struct FollowerWatch {
    /// The node of the active controller.
    pub(super) controller: Option<BrokerId>,
    followers: BTreeMap<BrokerId, Follower>,
    /// The stalls of the previous round that the current one has not seen yet.
    previous: BTreeMap<(Id, BrokerId), Stall>,
    current: BTreeMap<(Id, BrokerId), Stall>,
}

#[derive(Debug, Default)]
struct Follower {
    heard_at: Mono,
    is_reading: bool,
    /// Whether one read has lasted since the previous round.
    has_long_read: bool,
    limit: SilenceLimit,
    /// The longest stall that has ended in this round.
    delay: Duration,
    quarantine: Quarantine,
    /// When its last failure was counted.
    failed_at: Option<Mono>,
}

#[derive(Clone, Copy, Debug)]
struct Stall {
    position: (LeaderEpoch, Option<Offset>),
    fetched_at: Option<Mono>,
    since: Mono,
    /// Its length when it was last seen, if writes waited.
    length: Duration,
}

impl Follower {
    /// Whether a removal now is a new failure, and not the last one as further partitions notice it.
    fn fails_anew(&self, clock: &AwakeClock) -> bool {
        self.failed_at.is_none_or(|at| {
            let earliest = at + self.quarantine.length() + clock.limit(&self.limit);
            self.heard_at > at && clock.now() >= earliest
        })
    }
}

impl FollowerWatch {
    pub(super) fn begin_round(&mut self, clock: &AwakeClock, fetches: &Fetches) {
        self.previous = std::mem::take(&mut self.current);
        for shard in fetches.0.iter() {
            shard.lock().retain(|id, activity| {
                let known = if std::mem::take(&mut activity.has_fetched) {
                    Some(self.followers.entry(*id).or_default())
                } else {
                    self.followers.get_mut(id)
                };
                if let Some(follower) = known {
                    (follower.heard_at, follower.is_reading) = (clock.now(), activity.reading > 0);
                    follower.has_long_read = activity.long_reads > 0;
                }
                activity.long_reads = activity.reading;
                activity.round += 1;
                activity.reading > 0
            });
        }
    }

    /// Whether no follower has fetched lately.
    pub(super) fn is_unreached(&self, clock: &AwakeClock) -> bool {
        let mut followers = self.followers.values();
        followers.all(|it| clock.now().since(it.heard_at) >= UNREACHED_AFTER)
    }

    /// Times the followers of a partition with waiting writes. Only those for which `consents` is true are blamed.
    pub(super) fn judge(
        &mut self,
        clock: &AwakeClock,
        id: Id,
        writes: &WaitingWrites,
        consents: impl Fn(BrokerId) -> bool,
    ) -> Verdict {
        let (mut stalled, mut is_overdue) = (Vec::<&FollowerSample>::new(), false);
        let is_unreached = self.is_unreached(clock);
        let is_timed = |it: &&FollowerSample| it.is_awaited || is_unreached && it.is_in_sync;
        for sample in writes.followers.iter().filter(is_timed) {
            let length = self.time_stall(clock.now(), id, writes.epoch, sample);
            let (mut limit, silence) = self.limit_and_silence(clock, sample.id);
            if !sample.is_awaited && sample.end.is_none() {
                limit = limit.max(FIRST_FETCH_LIMIT);
            }
            if self.controller == Some(sample.id) {
                limit += CONTROLLER_DELAY;
            }
            if length >= limit && (silence >= limit || length >= limit * BUSY_FACTOR) {
                is_overdue |= length >= limit + PULSE;
                stalled.push(sample);
            }
        }
        if stalled.is_empty() {
            return Verdict::Wait;
        }
        let members = || writes.followers.iter().filter(|it| it.is_in_sync);
        let is_silent = |it: &FollowerSample| {
            let (limit, silence) = self.limit_and_silence(clock, it.id);
            silence >= limit && consents(it.id)
        };
        if is_overdue && members().count() >= 2 && members().all(is_silent) {
            return Verdict::Isolated;
        }
        let witnesses = members().filter(|it| {
            self.limit_and_silence(clock, it.id).1 <= WITNESS_FOR
                && stalled.iter().all(|other| other.id != it.id)
        });
        let furthest = witnesses.filter_map(|it| it.end).max();
        let blamed = stalled.iter().filter(|it| {
            consents(it.id) && (it.end < furthest || !it.is_in_sync && members().count() == 0)
        });
        let blamed: Vec<_> = blamed.map(|it| it.id).collect();
        if blamed.is_empty() {
            Verdict::Wait
        } else {
            Verdict::Stalled(blamed)
        }
    }

    /// The time for which a follower has been at this position.
    fn time_stall(
        &mut self,
        now: Mono,
        id: Id,
        epoch: LeaderEpoch,
        sample: &FollowerSample,
    ) -> Duration {
        let (key, position) = ((id, sample.id), (epoch, sample.end));
        let follower = self.followers.entry(key.1).or_default();
        // Short reads for the follower's other sessions do not explain why this one sends no requests.
        let waits_for_read = |stall: &Stall| {
            follower.has_long_read || follower.is_reading && stall.fetched_at != sample.fetched_at
        };
        let since = match self.previous.remove(&key) {
            Some(stall) if stall.position == position && !waits_for_read(&stall) => stall.since,
            Some(ended) => {
                follower.delay = follower.delay.max(ended.length);
                now
            }
            None => now,
        };
        let length = now.since(since);
        let stall = Stall {
            position,
            fetched_at: sample.fetched_at,
            since,
            length: if sample.is_awaited {
                length
            } else {
                Duration::ZERO
            },
        };
        self.current.insert(key, stall);
        length
    }

    fn limit_and_silence(&self, clock: &AwakeClock, id: BrokerId) -> (Duration, Duration) {
        let follower = self.followers.get(&id);
        let (limit, heard_at) = follower
            .map(|it| (it.limit, it.heard_at))
            .unwrap_or_default();
        (clock.limit(&limit), clock.now().since(heard_at))
    }

    /// Adapts the limits to the stalls that have ended. Only those of a follower that still fetches are load.
    pub(super) fn end_round(&mut self, clock: &AwakeClock) {
        for ((_, id), ended) in std::mem::take(&mut self.previous) {
            if let Some(follower) = self.followers.get_mut(&id) {
                follower.delay = follower.delay.max(ended.length);
            }
        }
        for follower in self.followers.values_mut() {
            let delay = std::mem::take(&mut follower.delay);
            if follower.heard_at == clock.now() {
                follower.limit.observe(clock.now(), delay);
            }
            (follower.is_reading, follower.has_long_read) = (false, false);
        }
    }

    /// How long a follower is kept out if it is removed now.
    pub(super) fn quarantine_if_removed(&self, clock: &AwakeClock, id: BrokerId) -> Duration {
        self.followers.get(&id).map_or(Duration::ZERO, |follower| {
            let mut quarantine = follower.quarantine;
            if follower.fails_anew(clock) {
                quarantine.failed(clock.now());
            }
            quarantine.length()
        })
    }

    /// Counts the removal of a follower.
    pub(super) fn removed(&mut self, clock: &AwakeClock, id: BrokerId) {
        let follower = self.followers.entry(id).or_default();
        if follower.fails_anew(clock) {
            follower.quarantine.failed(clock.now());
            follower.failed_at = Some(clock.now());
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_types::{PartitionIndex, Uuid};

    use super::*;

    const B: BrokerId = BrokerId(2);
    const C: BrokerId = BrokerId(3);

    /// The first verdict other than `Wait` within ten seconds, and its time in milliseconds. The leader's log ends at 10,
    /// and `ends` are the positions of `B` and `C`. Those in `fetching` go on sending requests.
    fn first_verdict(
        ends: [i64; 2],
        fetching: &[BrokerId],
        consents: fn(BrokerId) -> bool,
    ) -> Option<(u64, Verdict)> {
        let (mut watch, mut clock) = (FollowerWatch::default(), AwakeClock::default());
        let follower = |(id, end)| FollowerSample {
            id,
            end: Some(Offset(end)),
            fetched_at: None,
            is_in_sync: true,
            is_awaited: end < 10,
        };
        let writes = WaitingWrites {
            epoch: LeaderEpoch(1),
            log_end: Offset(10),
            unsynced_from: Offset(10),
            followers: [B, C].into_iter().zip(ends).map(follower).collect(),
        };
        let fetches = Fetches::default();
        (0..10_000).step_by(200).find_map(|ms| {
            for id in fetching {
                fetches.count(*id, || ((), true));
            }
            clock.advance(Mono::from_ms(ms));
            watch.begin_round(&clock, &fetches);
            let verdict = watch.judge(&clock, (Uuid::ZERO, PartitionIndex(0)), &writes, consents);
            watch.end_round(&clock);
            (verdict != Verdict::Wait).then_some((ms, verdict))
        })
    }

    #[test]
    fn a_silent_follower_is_blamed_sooner_than_a_busy_one() {
        let silent = first_verdict([5, 10], &[C], |_| true);
        assert_eq!(silent, Some((1400, Verdict::Stalled(vec![B]))));
        let busy = first_verdict([5, 10], &[B, C], |_| true);
        assert_eq!(busy, Some((4200, Verdict::Stalled(vec![B]))));
    }

    #[test]
    fn reads_for_other_sessions_do_not_hide_a_stalled_session() {
        for (rounds_per_read, sends_requests, stalled_ms) in
            [(1, false, 4600), (1, true, 0), (24, false, 0)]
        {
            let (mut watch, mut clock) = (FollowerWatch::default(), AwakeClock::default());
            let (fetches, mut ms, mut length) = (Fetches::default(), 0, Duration::ZERO);
            let mut round = || {
                clock.advance(Mono::from_ms(ms));
                ms += 200;
                let sample = FollowerSample {
                    id: B,
                    end: Some(Offset(5)),
                    fetched_at: sends_requests.then(|| clock.now()),
                    is_in_sync: true,
                    is_awaited: true,
                };
                watch.begin_round(&clock, &fetches);
                let id = (Uuid::ZERO, PartitionIndex(0));
                length = watch.time_stall(clock.now(), id, LeaderEpoch(1), &sample);
                watch.end_round(&clock);
            };
            for _ in 0..24 / rounds_per_read {
                fetches.count(B, || {
                    for _ in 0..rounds_per_read {
                        round();
                    }
                    ((), true)
                });
            }
            assert_eq!(
                length.as_millis(),
                stalled_ms,
                "{rounds_per_read} {sends_requests}"
            );
        }
    }

    #[test]
    fn a_leader_that_nobody_reaches_blames_itself() {
        for ends in [[5, 5], [5, 7], [5, 10]] {
            let verdict = first_verdict(ends, &[], |_| true);
            assert_eq!(verdict, Some((1600, Verdict::Isolated)), "{ends:?}");
        }
    }

    #[test]
    fn an_idle_leader_notices_that_nobody_reaches_it() {
        assert_eq!(
            first_verdict([10, 10], &[], |_| true),
            Some((2200, Verdict::Isolated))
        );
        assert_eq!(first_verdict([10, 10], &[C], |_| true), None);
    }

    #[test]
    fn followers_that_all_stall_while_they_fetch_are_not_blamed() {
        assert_eq!(first_verdict([5, 7], &[B, C], |_| true), None);
    }

    #[test]
    fn a_follower_without_consent_keeps_its_timeout() {
        assert_eq!(first_verdict([5, 10], &[C], |id| id != B), None);
        assert_eq!(first_verdict([5, 5], &[], |id| id != B), None);
    }

    #[test]
    fn a_sender_that_is_no_replica_leaves_no_trace() {
        let fetches = Fetches::default();
        fetches.count(BrokerId(77), || ((), false));
        assert!(fetches.0.iter().all(|it| it.lock().is_empty()));
    }
}

//! Leader side of one partition.
//!
//! Responsible for the progress of the followers, the in-sync set, the high watermark and the requests that
//! wait for it. Not responsible for records, sockets, or the election of leaders.
//!
//! I1  high_watermark <= log_end, synced_end <= log_end
//! I2  within one leader epoch the high watermark never moves back
//! I3  the high watermark waits for the committed members of the in-sync set and for the proposed ones
//! I4  the high watermark does not move while the committed in-sync set is smaller than `min.insync.replicas`
//! I5  the high watermark never passes the start of an append that has to be synced first and is not yet
//! I6  a request waits no longer than the leader epoch in which it was appended
//! I7  a member leaves the in-sync set through the metadata log, not through the answer to a proposal
//! I8  a member that has left must fetch again before it may join, or the high watermark waits for it
//!
//! Every build asserts I1 to I5.
//!
//! ```text
//!            caught up to the high watermark      behind for replica.lag.time.max
//!   outside -------------------------> in sync -------------------------> leaving
//!      ^                                   controller accepts                |
//!      +---------------------------------------------------------------------+
//! ```
//!
//! Spec: KIP-497 (AlterPartition), KIP-841 (fenced replicas), KIP-903, KIP-966.

mod eligibility;
mod invariants;
pub(crate) mod stalls;

use std::{collections::BTreeMap, time::Duration};

use ottla_types::{BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Mono, Offset, RequestToken};

use self::eligibility::Eligibility;
use self::stalls::Stalls as _;
use crate::{
    in_sync::{InSync, IsrProposal, IsrRefusal, sorted},
    progress::{FollowerFetch, FollowerProgress},
    start::StartError,
    unsynced_appends::UnsyncedAppends,
    waits::Waits,
};

/// Topic and broker settings of a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// `min.insync.replicas`; a value above the number of replicas counts as that number.
    pub min_insync_replicas: usize,
    /// `replica.lag.time.max.ms`.
    pub lag_time_max: Duration,
    /// Whether records appended with `acks=all` are synced on the leader before they are acknowledged. If
    /// not, the high watermark never waits for the leader's disk, as in Apache Kafka.
    pub sync_for_ack: bool,
}

impl Default for Settings {
    /// Kafka's defaults, and `sync_for_ack`.
    fn default() -> Self {
        Self {
            min_insync_replicas: 1,
            lag_time_max: Duration::from_secs(30),
            sync_for_ack: true,
        }
    }
}

/// The initial state of a [`Leader`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaderStart {
    /// The time at which this broker became the leader. With the default, a first `now` beyond the lag time counts as
    /// that time, so that it removes no follower. A first `now` within the lag time does not: the lag then counts from
    /// `Mono(0)`, and followers have only the rest of it for their first fetch. So set this unless your clock starts with the leader.
    pub now: Mono,
    /// This broker.
    pub local: BrokerId,
    /// Epoch it leads in.
    pub leader_epoch: LeaderEpoch,
    /// Epoch of the partition's record.
    pub partition_epoch: i32,
    /// All replicas, this broker among them.
    pub replicas: Vec<BrokerId>,
    /// The committed in-sync set.
    pub isr: Vec<BrokerId>,
    /// End of the local log.
    pub log_end: Offset,
    /// Up to where the local log is durable.
    pub synced_end: Offset,
    /// High watermark known locally.
    pub high_watermark: Offset,
    /// Settings.
    pub settings: Settings,
}

impl Default for LeaderStart {
    /// An empty log without replicas.
    fn default() -> Self {
        Self {
            now: Mono(0),
            local: BrokerId::NONE,
            leader_epoch: LeaderEpoch(0),
            partition_epoch: 0,
            replicas: Vec::new(),
            isr: Vec::new(),
            log_end: Offset(0),
            synced_end: Offset(0),
            high_watermark: Offset(0),
            settings: Settings::default(),
        }
    }
}

/// A partition record in which this broker is the leader, as the metadata log has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaderUpdate {
    /// Leader epoch of the record.
    pub leader_epoch: LeaderEpoch,
    /// Partition epoch of the record.
    pub partition_epoch: i32,
    /// All replicas.
    pub replicas: Vec<BrokerId>,
    /// The committed in-sync set.
    pub isr: Vec<BrokerId>,
}

/// The leader of one partition.
///
/// Methods that can move the high watermark return the new one if it has moved. The caller publishes it, and
/// then answers the requests that [`Leader::completed`] returns. The current time is the latest `now` that
/// any method was given.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leader {
    local: BrokerId,
    leader_epoch: LeaderEpoch,
    partition_epoch: i32,
    epoch_start: Offset,
    followers: BTreeMap<BrokerId, FollowerProgress>,
    /// Whether the caller has named the replicas. Their number limits `min.insync.replicas`.
    knows_replicas: bool,
    eligibility: Eligibility,
    in_sync: InSync,
    log_end: Offset,
    synced_end: Offset,
    unsynced: UnsyncedAppends,
    high_watermark: Offset,
    waits: Waits,
    settings: Settings,
    now: Mono,
    /// Whether the caller has passed a time, apart from the default one of [`LeaderStart`].
    has_time: bool,
    resigned: bool,
}

impl Leader {
    /// A new leader. Records after `synced_end` may have been acknowledged by an earlier leader: with
    /// [`Settings::sync_for_ack`], the high watermark does not pass them until they are synced.
    ///
    /// The high watermark may be higher than `high_watermark` of `start` at once, for example if there is one
    /// replica only.
    ///
    /// # Errors
    /// [`StartError`] if the parts of `start` contradict each other, as they do if `local`, `replicas` or `isr` is left out.
    pub fn try_new(start: LeaderStart) -> Result<Self, StartError> {
        start.check().map(|()| Self::new(start))
    }

    /// Like [`Self::try_new`], but accepts any state. Offsets are limited to the log end, and each member of the in-sync set
    /// counts as a replica.
    #[doc(hidden)]
    #[must_use]
    pub fn new(start: LeaderStart) -> Self {
        let mut leader = Self {
            local: start.local,
            leader_epoch: start.leader_epoch,
            partition_epoch: start.partition_epoch,
            epoch_start: start.log_end,
            followers: BTreeMap::new(),
            knows_replicas: false,
            eligibility: Eligibility::default(),
            in_sync: InSync::new(start.isr),
            log_end: start.log_end,
            synced_end: start.synced_end.min(start.log_end),
            unsynced: UnsyncedAppends::default(),
            high_watermark: start.high_watermark.min(start.log_end),
            waits: Waits::default(),
            settings: start.settings,
            now: start.now,
            has_time: start.now != Mono(0),
            resigned: false,
        };
        leader.reset_followers(&start.replicas);
        if leader.settings.sync_for_ack {
            leader.unsynced.add(leader.synced_end, leader.log_end);
        }
        leader.advance();
        leader
    }

    /// The current settings.
    #[must_use]
    pub const fn settings(&self) -> &Settings {
        &self.settings
    }

    /// This broker.
    #[must_use]
    pub const fn local(&self) -> BrokerId {
        self.local
    }

    /// Epoch it leads in.
    #[must_use]
    pub const fn leader_epoch(&self) -> LeaderEpoch {
        self.leader_epoch
    }

    /// Epoch of the latest partition record that it knows.
    #[must_use]
    pub const fn partition_epoch(&self) -> i32 {
        self.partition_epoch
    }

    /// Where the log ended when this leader epoch began.
    #[must_use]
    pub const fn epoch_start(&self) -> Offset {
        self.epoch_start
    }

    /// End of the local log.
    #[must_use]
    pub const fn log_end(&self) -> Offset {
        self.log_end
    }

    /// Up to where the local log is durable.
    #[must_use]
    pub const fn synced_end(&self) -> Offset {
        self.synced_end
    }

    /// First offset that is not on all replicas of the in-sync set yet.
    #[must_use]
    pub const fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// The in-sync set that the controller has committed, in ascending order.
    pub fn isr(&self) -> impl Iterator<Item = BrokerId> + '_ {
        self.in_sync.committed().iter().copied()
    }

    /// The committed and the proposed members of the in-sync set, in ascending order.
    pub fn maximal_isr(&self) -> impl Iterator<Item = BrokerId> + '_ {
        self.in_sync.maximal().iter().copied()
    }

    /// Every other replica with what is known of it, in ascending order.
    pub fn followers(&self) -> impl Iterator<Item = (BrokerId, &FollowerProgress)> + '_ {
        self.followers
            .iter()
            .map(|(broker, progress)| (*broker, progress))
    }

    /// The lowest log start of all live replicas, that of the local log being `local_start`; `NONE` while a
    /// live follower has not fetched in this epoch.
    #[must_use]
    pub fn low_watermark(&self, local_start: Offset) -> Offset {
        let live = self.followers.iter();
        let live = live.filter(|(broker, _)| self.eligibility.includes(**broker));
        let starts = live.map(|(_, progress)| progress.log_start);
        starts.chain([local_start]).min().unwrap_or(local_start)
    }

    /// The follower among `candidates` that a consumer is to read from at `offset`: one that is in sync and
    /// holds this offset. Of several it is the one with the longest log, then the one that caught up last.
    #[must_use]
    pub fn preferred_read_replica(
        &self,
        offset: Offset,
        candidates: &[BrokerId],
    ) -> Option<BrokerId> {
        let followers = self.followers.iter().filter(|(broker, progress)| {
            candidates.contains(broker)
                && self.in_sync.committed().contains(broker)
                && progress.log_end.is_some_and(|end| end >= offset)
                && progress.log_start <= offset
        });
        let best = followers
            .max_by_key(|(broker, progress)| (progress.log_end, progress.last_caught_up, **broker));
        best.map(|(broker, _)| *broker)
    }

    /// Whether the in-sync set is smaller than `min.insync.replicas`.
    #[must_use]
    pub fn is_under_min_isr(&self) -> bool {
        self.in_sync.committed().len() < self.min_isr()
    }

    /// Whether the in-sync set has exactly `min.insync.replicas` members.
    #[must_use]
    pub fn is_at_min_isr(&self) -> bool {
        self.in_sync.committed().len() == self.min_isr()
    }

    /// Whether an `acks=all` append may begin.
    ///
    /// # Errors
    /// `NOT_ENOUGH_REPLICAS` while the in-sync set is smaller than `min.insync.replicas`,
    /// `NOT_LEADER_OR_FOLLOWER` after [`Leader::resign`].
    pub fn check_enough_replicas(&self) -> Result<(), ErrorCode> {
        if self.resigned {
            Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)
        } else if self.is_under_min_isr() {
            Err(ErrorCode::NOT_ENOUGH_REPLICAS)
        } else {
            Ok(())
        }
    }

    /// Records were written: the log ends at `end` now. With `waits_for_sync` (an `acks=all`
    /// append) the high watermark stays before them until they are synced.
    pub fn appended(&mut self, end: Offset, waits_for_sync: bool) -> Option<Offset> {
        if end <= self.log_end {
            return None;
        }
        if waits_for_sync && self.settings.sync_for_ack {
            self.unsynced.add(self.log_end, end);
        }
        self.log_end = end;
        self.advance()
    }

    /// The local log is durable up to `end`.
    pub fn synced(&mut self, end: Offset) -> Option<Offset> {
        let end = end.min(self.log_end);
        if end <= self.synced_end {
            return None;
        }
        self.synced_end = end;
        self.check_invariants();
        self.unsynced.synced(end);
        self.advance()
    }

    /// A follower fetched (see [`FollowerFetch`] for which fetches count).
    ///
    /// # Errors
    /// `UNKNOWN_LEADER_EPOCH` when it is not a replica (metadata of one side is behind; it tries
    /// again), `NOT_LEADER_OR_FOLLOWER` when a later registration of the broker has fetched already
    /// or this leader has resigned, `OFFSET_OUT_OF_RANGE` past the end of the log.
    pub fn follower_fetched(
        &mut self,
        now: Mono,
        fetch: FollowerFetch,
    ) -> Result<Option<Offset>, ErrorCode> {
        self.set_time(now);
        if self.resigned {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let Some(progress) = self.followers.get_mut(&fetch.broker) else {
            return Err(ErrorCode::UNKNOWN_LEADER_EPOCH);
        };
        if fetch.broker_epoch != BrokerEpoch::NONE && fetch.broker_epoch < progress.broker_epoch {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        if fetch.offset > self.log_end || fetch.offset < Offset(0) {
            return Err(ErrorCode::OFFSET_OUT_OF_RANGE);
        }
        progress.fetched(now, &fetch, self.log_end);
        Ok(self.advance())
    }

    /// Whether a broker may be in the in-sync set has changed: `Some`, with the epoch of its registration, if
    /// it may; `None` if it is fenced, shutting down or not registered. A broker is eligible until this says otherwise.
    pub fn eligibility_changed(
        &mut self,
        broker: BrokerId,
        registration: Option<BrokerEpoch>,
    ) -> Option<Offset> {
        self.eligibility.set(broker, registration);
        self.advance()
    }

    /// From now on, a broker is eligible only after [`Leader::eligibility_changed`] has named its registration.
    pub fn require_registrations(&mut self) {
        self.eligibility.require_registrations();
    }

    /// Time has passed: the high watermark no longer waits for a follower outside the in-sync set that has
    /// fallen behind. To be called every half of `replica.lag.time.max.ms`.
    pub fn time_passed(&mut self, now: Mono) -> Option<Offset> {
        self.set_time(now);
        self.advance()
    }

    /// Settings changed.
    pub fn settings_changed(&mut self, settings: Settings) -> Option<Offset> {
        self.settings = settings;
        if !settings.sync_for_ack {
            self.unsynced.clear();
        }
        self.advance()
    }

    /// The controller has accepted a proposal. If the new set lacks a member of the current one, the proposal stays
    /// open until [`Leader::update`] brings its record (I7).
    ///
    /// The answer can overtake an increase of `min.insync.replicas` that precedes that record. The controller has
    /// then made the removed member an eligible leader replica, so nothing may be committed without it.
    pub fn isr_accepted(&mut self, isr: &[BrokerId], partition_epoch: i32) -> Option<Offset> {
        if self.isr().any(|member| !isr.contains(&member)) {
            return None;
        }
        self.isr_changed(isr, partition_epoch)
    }

    /// The controller has committed an in-sync set, which applies at once. Replaces the open proposal. An older
    /// partition epoch is ignored. For the answer to a proposal, use [`Leader::isr_accepted`].
    pub fn isr_changed(&mut self, isr: &[BrokerId], partition_epoch: i32) -> Option<Offset> {
        if partition_epoch < self.partition_epoch {
            return None;
        }
        if partition_epoch == self.partition_epoch
            && self.in_sync.committed() == sorted(isr.iter().copied())
        {
            return None;
        }
        self.partition_epoch = partition_epoch;
        for (broker, progress) in &mut self.followers {
            if self.in_sync.committed().contains(broker) && !isr.contains(broker) {
                progress.forget_catching_up();
            }
        }
        self.in_sync = InSync::new(isr.iter().copied());
        self.add_followers(isr);
        self.advance()
    }

    /// There is a new partition record, in which this broker is the leader still. With a new leader epoch,
    /// the progress of the followers is forgotten, and all waiting requests fail with
    /// `NOT_LEADER_OR_FOLLOWER`: between the two epochs another leader may have replaced their records.
    pub fn update(&mut self, now: Mono, update: &LeaderUpdate) -> Option<Offset> {
        self.set_time(now);
        if update.partition_epoch < self.partition_epoch || update.leader_epoch < self.leader_epoch
        {
            return None;
        }
        if update.leader_epoch > self.leader_epoch {
            self.waits.fail_all(ErrorCode::NOT_LEADER_OR_FOLLOWER);
            self.leader_epoch = update.leader_epoch;
            self.epoch_start = self.log_end;
            self.in_sync = InSync::new(update.isr.iter().copied());
            self.partition_epoch = update.partition_epoch;
            self.reset_followers(&update.replicas);
            return self.advance();
        }
        self.update_followers(&update.replicas, &update.isr);
        let moved = self.isr_changed(&update.isr, update.partition_epoch);
        moved.or_else(|| self.advance())
    }

    /// `token` waits until the high watermark has reached `required_offset` (the offset after the
    /// last record of its append). The answer comes from [`Leader::completed`].
    pub fn wait(&mut self, token: RequestToken, required_offset: Offset) {
        self.waits.add(token, required_offset);
        if self.resigned {
            self.waits.fail_all(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        } else {
            self.answer_waits();
        }
    }

    /// The request of `token` has timed out. Returns whether it was still waiting.
    pub fn forget(&mut self, token: RequestToken) -> bool {
        self.waits.forget(token)
    }

    /// The requests that have finished waiting since the last call, with their result: `Ok`,
    /// `NOT_ENOUGH_REPLICAS_AFTER_APPEND` if the in-sync set has shrunk below the minimum
    /// meanwhile, or `NOT_LEADER_OR_FOLLOWER`.
    pub fn completed(&mut self) -> Vec<(RequestToken, Result<(), ErrorCode>)> {
        self.waits.drain()
    }

    /// This broker no longer leads the partition: all waiting requests fail, and the high watermark
    /// stays where it is.
    pub fn resign(&mut self) {
        self.resigned = true;
        self.waits.fail_all(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    }

    /// The change of the in-sync set to propose, if any. At most one proposal is open at a time.
    ///
    /// A follower joins if its log end has reached the high watermark and the start of this epoch, it is
    /// eligible, and its fetches bear the broker epoch of its current registration. A member leaves if it is
    /// not at the log end and was not caught up for `replica.lag.time.max.ms`. To be called after fetches,
    /// and every half of that time.
    pub fn propose_isr(&mut self, now: Mono) -> Option<IsrProposal> {
        self.set_time(now);
        if self.resigned || self.in_sync.is_pending() {
            return None;
        }
        let committed = self.in_sync.committed();
        let settled = self.followers.iter().all(|(broker, progress)| {
            self.should_be_in_sync(*broker, progress) == committed.contains(broker)
        });
        if settled {
            return None;
        }
        let followers = self.followers.iter();
        let members =
            followers.filter(|(broker, progress)| self.should_be_in_sync(**broker, progress));
        let members: Vec<_> = members.map(|(broker, _)| *broker).collect();
        Some(self.propose_members(&members))
    }

    /// Opens the proposal of this leader and these followers.
    fn propose_members(&mut self, members: &[BrokerId]) -> IsrProposal {
        // The broker epoch of the fetches: the follower may have registered again since, with a shorter log.
        let with_epoch = |id: &BrokerId| Some((*id, self.followers.get(id)?.broker_epoch));
        let mut isr: Vec<_> = members.iter().filter_map(with_epoch).collect();
        isr.push((self.local, self.eligibility.registration(self.local)));
        isr.sort_unstable();
        let proposal = IsrProposal {
            isr,
            leader_epoch: self.leader_epoch,
            partition_epoch: self.partition_epoch,
        };
        self.in_sync.propose(&proposal);
        proposal
    }

    /// The controller has refused the proposal that was based on `partition_epoch`. The high
    /// watermark may have moved, since it no longer waits for the proposed members: see
    /// [`Leader::high_watermark`].
    pub fn isr_refused(&mut self, partition_epoch: i32, code: ErrorCode) -> IsrRefusal {
        let refusal = self.in_sync.refused(partition_epoch, code);
        self.advance();
        refusal
    }

    /// Checks I1.
    ///
    /// # Panics
    /// When it does not hold: a bug of this crate.
    pub fn check_invariants(&self) {
        assert!(self.high_watermark <= self.log_end, "I1");
        assert!(self.synced_end <= self.log_end, "I1");
    }

    fn set_time(&mut self, now: Mono) {
        // A first time beyond the lag time is from a clock that did not begin at the start of this leader.
        if !self.has_time && now.since(self.now) > self.settings.lag_time_max {
            self.excuse_followers(now);
        }
        self.has_time = true;
        self.now = self.now.max(now);
    }

    fn min_isr(&self) -> usize {
        let wanted = self.settings.min_insync_replicas;
        match self.knows_replicas {
            true => wanted.min(self.followers.len() + 1),
            false => wanted,
        }
    }

    /// Whether a follower should be in the in-sync set.
    fn should_be_in_sync(&self, broker: BrokerId, progress: &FollowerProgress) -> bool {
        if self.in_sync.committed().contains(&broker) {
            progress.is_caught_up(self.now, self.log_end, self.settings.lag_time_max)
        } else {
            self.may_join(broker, progress)
        }
    }

    fn may_join(&self, broker: BrokerId, progress: &FollowerProgress) -> bool {
        self.eligibility.admits(broker, progress.broker_epoch)
            && !self.is_kept_out(progress)
            && progress
                .log_end
                .is_some_and(|end| end >= self.high_watermark && end >= self.epoch_start)
    }

    fn reset_followers(&mut self, replicas: &[BrokerId]) {
        self.followers.clear();
        let isr = self.in_sync.committed().to_vec();
        self.update_followers(replicas, &isr);
    }

    /// Removes followers that are no longer replicas, and adds new ones. A member of `isr` is always a replica (I3).
    fn update_followers(&mut self, replicas: &[BrokerId], isr: &[BrokerId]) {
        self.knows_replicas = !replicas.is_empty();
        self.followers
            .retain(|broker, _| replicas.contains(broker) || isr.contains(broker));
        self.add_followers(replicas);
        self.add_followers(isr);
    }

    fn add_followers(&mut self, brokers: &[BrokerId]) {
        for broker in brokers {
            if *broker != self.local {
                let in_sync_since = self
                    .in_sync
                    .committed()
                    .contains(broker)
                    .then_some(self.now);
                self.followers
                    .entry(*broker)
                    .or_insert_with(|| FollowerProgress::unknown(in_sync_since));
            }
        }
    }

    /// Moves the high watermark as far as the invariants allow, and answers the requests that it has passed.
    fn advance(&mut self) -> Option<Offset> {
        if self.resigned {
            return None;
        }
        let mut moved = None;
        if !self.is_under_min_isr() {
            let candidate = self.candidate();
            if candidate > self.high_watermark {
                self.set_high_watermark(candidate);
                moved = Some(candidate);
            }
        }
        self.answer_waits();
        moved
    }

    fn set_high_watermark(&mut self, offset: Offset) {
        self.assert_committed(offset);
        self.high_watermark = offset;
        self.check_invariants();
    }

    /// The lowest log end of the replicas that the high watermark waits for.
    fn candidate(&self) -> Offset {
        let mut lowest = self.unsynced.limit(self.log_end);
        for (broker, progress) in &self.followers {
            if self.is_awaited(*broker, progress) {
                lowest = lowest.min(progress.log_end.unwrap_or(self.high_watermark));
            }
        }
        lowest
    }

    fn is_awaited(&self, broker: BrokerId, progress: &FollowerProgress) -> bool {
        self.in_sync.maximal().contains(&broker) || self.is_joining(broker, progress)
    }

    /// Whether a follower outside the in-sync set is caught up, and so is about to join it. The high
    /// watermark waits for it, since it could not join if it were behind the high watermark.
    fn is_joining(&self, broker: BrokerId, progress: &FollowerProgress) -> bool {
        self.eligibility.includes(broker)
            && !self.is_kept_out(progress)
            && progress.is_caught_up(self.now, self.log_end, self.settings.lag_time_max)
    }

    fn answer_waits(&mut self) {
        let result = if self.in_sync.maximal().len() < self.min_isr() {
            Err(ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND)
        } else {
            Ok(())
        };
        self.waits.reached(self.high_watermark, result);
    }
}

#[cfg(test)]
mod tests;

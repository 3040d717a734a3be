//! The role of this broker for a partition, leader or follower, and its changes.
//!
//! A change of the role waits for the end of an append that is under way: a new leader has to begin with the
//! final log end, and records fetched from the former leader must not be appended after the start of the new
//! epoch. The holder of the [append lock](super::append_lock) carries the change out.
//!
//! R1  the role changes under `append_lock`
//! R2  requests that waited in the former role are answered with an error
//! R3  a former leader stops serving at once, even if its change has to wait: the append may hang with its disk

use std::sync::{Arc, atomic::Ordering};

use ottla_replication::{Follower, FollowerStart, Leader, LeaderStart, LeaderUpdate};
use ottla_storage::Log;
use ottla_types::{BrokerId, LeaderEpoch, Now, Offset};

use super::{Partition, leader_settings, progress::Progress, uncommitted_bytes::UncommittedBytes};
use crate::partitions::output::Output;

/// The leader, replicas and in-sync set of a partition, from the metadata log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LeaderAndIsr {
    /// Id of the leader, `NONE` if there is none. It is this broker only if it was elected after its
    /// registration.
    pub(crate) leader: BrokerId,
    pub(crate) update: LeaderUpdate,
}

/// The state machine of the leader or of the follower.
pub(super) enum Role {
    Leader(Leader),
    Follower(Follower),
}

impl Role {
    /// The state machine for this role, which begins with the current state of the log.
    pub(super) fn new(
        now: Now,
        local: BrokerId,
        leader_and_isr: &LeaderAndIsr,
        log: &Log,
        high_watermark: Offset,
        settings: ottla_replication::Settings,
    ) -> Self {
        let LeaderAndIsr { leader, update } = leader_and_isr;
        let (log_end, synced_end) = (log.log_end_offset(), log.durable_end_offset());
        if *leader == local {
            let mut leader = Leader::new(LeaderStart {
                now: now.mono,
                local,
                leader_epoch: update.leader_epoch,
                partition_epoch: update.partition_epoch,
                replicas: update.replicas.clone(),
                isr: update.isr.clone(),
                log_end,
                synced_end,
                high_watermark,
                settings,
            });
            leader.require_registrations();
            // The time may be zero, which a `LeaderStart` cannot tell from its default.
            leader.time_passed(now.mono);
            return Self::Leader(leader);
        }
        Self::Follower(Follower::new(FollowerStart {
            leader: *leader,
            leader_epoch: update.leader_epoch,
            log_start: log.log_start_offset(),
            log_end,
            synced_end,
            last_epoch: last_epoch(log),
            high_watermark,
            sync_before_fetch: settings.sync_for_ack,
        }))
    }

    pub(super) const fn is_leader(&self) -> bool {
        matches!(self, Self::Leader(_))
    }

    pub(super) const fn leader(&mut self) -> Option<&mut Leader> {
        match self {
            Self::Leader(leader) => Some(leader),
            Self::Follower(_) => None,
        }
    }

    pub(super) const fn follower(&mut self) -> Option<&mut Follower> {
        match self {
            Self::Follower(follower) => Some(follower),
            Self::Leader(_) => None,
        }
    }

    pub(super) const fn high_watermark(&self) -> Offset {
        match self {
            Self::Leader(leader) => leader.high_watermark(),
            Self::Follower(follower) => follower.high_watermark(),
        }
    }

    pub(super) const fn log_end(&self) -> Offset {
        match self {
            Self::Leader(leader) => leader.log_end(),
            Self::Follower(follower) => follower.log_end(),
        }
    }

    pub(super) const fn leader_epoch(&self) -> LeaderEpoch {
        match self {
            Self::Leader(leader) => leader.leader_epoch(),
            Self::Follower(follower) => follower.leader_epoch(),
        }
    }

    /// Reports that the log is durable up to `end`.
    pub(super) fn synced(&mut self, end: Offset) {
        match self {
            Self::Leader(leader) => drop(leader.synced(end)),
            Self::Follower(follower) => follower.synced(end),
        }
    }
}

/// Leader epoch of the last record; `NONE` if the log is empty.
pub(super) fn last_epoch(log: &Log) -> LeaderEpoch {
    let end = log.log_end_offset();
    let last = (end > log.log_start_offset()).then(|| log.epoch_at(end.plus(-1)));
    last.flatten().unwrap_or(LeaderEpoch::NONE)
}

impl Partition {
    /// Whether this broker leads the partition.
    pub(crate) fn is_led(&self) -> bool {
        self.leader.load(Ordering::Acquire) == self.identity.local.0
    }

    /// Id of the leader, and the leader epoch.
    pub(crate) fn leader_and_epoch(&self) -> (i32, i32) {
        (self.leader.load(Ordering::Acquire), self.leader_epoch().0)
    }

    /// Applies the leader, replicas and in-sync set of a new metadata image. A new leader epoch ends the
    /// waits of all requests.
    ///
    /// Returns whether the role, the leader or its epoch has changed. If a change has to wait for an append,
    /// [`Output::RoleChanged`] follows after it too.
    pub(crate) fn follow(
        self: &Arc<Self>,
        now: Now,
        leader_and_isr: LeaderAndIsr,
        out: &mut Vec<Output>,
    ) -> bool {
        let mut progress = self.progress.lock();
        let is_leader = leader_and_isr.leader == self.identity.local;
        let stays = is_leader == progress.role.is_leader() && progress.next_role.is_none();
        if stays {
            let before = self.leader_and_epoch();
            self.keep_role(now, &leader_and_isr, &mut progress, out);
            return self.leader_and_epoch() != before;
        }
        if !is_leader {
            self.step_down(&leader_and_isr, &mut progress, out);
        }
        progress.next_role = Some(Box::new(leader_and_isr));
        drop(progress);
        self.request_role_change(now, out);
        true
    }

    /// Names the new leader to all requests, and ends their waits (R3).
    fn step_down(&self, next: &LeaderAndIsr, progress: &mut Progress, out: &mut Vec<Output>) {
        let epoch = next.update.leader_epoch;
        let Some(leader) = progress
            .role
            .leader()
            .filter(|_| epoch >= self.leader_epoch())
        else {
            return;
        };
        leader.resign();
        self.leader.store(next.leader.0, Ordering::Release);
        self.leader_epoch.store(epoch.0, Ordering::Release);
        progress.wake_all_fetches(out);
        progress.wake_completed_appends(out);
    }

    /// Takes the role that is due, and returns whether there was one. Called with the append lock (R1).
    pub(super) fn take_next_role(&self, now: Now, out: &mut Vec<Output>) -> bool {
        let mut progress = self.progress.lock();
        let Some(leader_and_isr) = progress.next_role.take() else {
            return false;
        };
        self.take_role(now, &leader_and_isr, &mut progress, out);
        true
    }

    fn keep_role(
        &self,
        now: Now,
        leader_and_isr: &LeaderAndIsr,
        progress: &mut Progress,
        out: &mut Vec<Output>,
    ) {
        match &mut progress.role {
            Role::Leader(leader) => drop(leader.update(now.mono, &leader_and_isr.update)),
            Role::Follower(follower) => {
                follower.leader_changed(leader_and_isr.leader, leader_and_isr.update.leader_epoch);
            }
        }
        let epoch = progress.role.leader_epoch();
        if epoch > self.leader_epoch() {
            if progress.role.is_leader() {
                // This fails only if the log is out of service, which needs no epoch.
                self.log().assign_epoch(epoch).unwrap_or_default();
            }
            self.leader
                .store(leader_and_isr.leader.0, Ordering::Release);
            self.leader_epoch.store(epoch.0, Ordering::Release);
            progress.wake_all_fetches(out);
        }
        self.publish(progress, out);
    }

    fn take_role(
        &self,
        now: Now,
        leader_and_isr: &LeaderAndIsr,
        progress: &mut Progress,
        out: &mut Vec<Output>,
    ) {
        let epoch = leader_and_isr.update.leader_epoch;
        if epoch < self.leader_epoch() {
            return;
        }
        if let Some(leader) = progress.role.leader() {
            leader.resign();
        }
        let log = self.log();
        if leader_and_isr.leader == self.identity.local {
            log.assign_epoch(epoch).unwrap_or_default();
        }
        self.leader
            .store(leader_and_isr.leader.0, Ordering::Release);
        self.leader_epoch.store(epoch.0, Ordering::Release);
        progress.wake_all_fetches(out);
        progress.wake_completed_appends(out);
        let settings = leader_settings(&self.config.load(), self.lag_time_max);
        let watermark = progress.role.high_watermark();
        let local = self.identity.local;
        progress.role = Role::new(now, local, leader_and_isr, &log, watermark, settings);
        progress.uncommitted = UncommittedBytes::default();
        self.publish(progress, out);
    }
}

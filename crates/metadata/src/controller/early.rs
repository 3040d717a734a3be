//! The controller's decisions before Kafka's timeouts: the removal of a silent broker, and the withdrawal of a replica
//! whose broker cannot serve it.
//!
//! E1  an early decision leaves every partition that it changes with an in-sync replica whose broker responds
//! E2  a withdrawal leaves at least [`withdrawal_floor`] such replicas

use std::{collections::BTreeSet, time::Duration};

use ottla_types::{BrokerEpoch, BrokerId, Mono, PartitionIndex, TopicId, Uuid, extensions::ids};

use super::{Command, Controller, Draft, elections::BrokerChange};
use crate::{
    Consent,
    state::{Partition, Topic},
};

/// The directory id with which a broker asks to take a replica out of its ISR and its leadership, if the partition can
/// do without it (E2). The controller records the `LOST` id, as for a full disk, or refuses with `NOT_ENOUGH_REPLICAS`.
pub const WITHDRAWN_DIRECTORY: Uuid = ids::WITHDRAWN_DIRECTORY;

/// As [`WITHDRAWN_DIRECTORY`], for a leader that its followers cannot reach. Its return to the ISR does not show that
/// they can again, so it gets its leadership back only with the periodic election of preferred leaders.
pub const UNREACHABLE_DIRECTORY: Uuid = ids::UNREACHABLE_DIRECTORY;

/// A broker that sends frequent heartbeats counts as responsive for this long after each.
pub(super) const RESPONSIVE_FOR: Duration = Duration::from_secs(1);

/// Delay between the return of a withdrawn replica to its ISR and the election of preferred leaders. The other replicas
/// of its disk return meanwhile.
const HANDBACK_DELAY: Duration = Duration::from_secs(5);

/// The number of in-sync replicas that must remain after the withdrawal of one of `replicas`.
#[must_use]
pub fn withdrawal_floor(min_isr: usize, replicas: usize) -> usize {
    min_isr.max(replicas.saturating_sub(1).clamp(1, 2))
}

/// A broker has been silent for long, although its session has not ended. The controller fences it, or only takes it
/// out of ISRs if a partition has no other in-sync replica (E1).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SilentBroker {
    /// The broker.
    pub broker: BrokerId,
    /// Epoch of its registration.
    pub broker_epoch: BrokerEpoch,
}

impl SilentBroker {
    /// The command for a broker with this registration.
    #[must_use]
    pub const fn new(broker: BrokerId, broker_epoch: BrokerEpoch) -> Self {
        Self {
            broker,
            broker_epoch,
        }
    }
}

/// The partitions that keep a silent broker from being fenced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Dependents {
    /// Those that have no other in-sync replica.
    pub alone: usize,
    /// Those whose other in-sync replicas do not respond either. That may change at any moment.
    pub unanswered: usize,
}

impl Command for SilentBroker {
    type Reply = Dependents;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Dependents {
        let (id, now) = (self.broker, draft.mono());
        let mut dependents = Dependents::default();
        let broker = controller.check_broker_epoch(id, self.broker_epoch).ok();
        let Some(broker) = broker.filter(|it| !it.fenced) else {
            return dependents;
        };
        draft.allow_splitting();
        let has_successor = |p: &Partition| controller.successors(now, p, id) > 0;
        for (_, _, p) in controller.image.topics().partitions() {
            if p.leader.is_some() && p.isr.contains(&id) && !has_successor(p) {
                dependents.alone += usize::from(p.isr.len() == 1);
                dependents.unanswered += usize::from(p.isr.len() > 1);
            }
        }
        if dependents == Dependents::default() {
            controller.fence(broker, draft);
            controller.sessions.forget(id);
        } else {
            let can_leave = |p: &Partition| p.isr.contains(&id) && has_successor(p);
            controller.change_partitions(BrokerChange::remove(id), can_leave, draft);
        }
        dependents
    }
}

impl Controller {
    /// Sets the brokers that have not fetched the metadata log lately. They do not count as responsive, however long
    /// their sessions last. Call it before a [`SilentBroker`] or a withdrawal is decided.
    pub fn set_out_of_sight(&mut self, brokers: BTreeSet<BrokerId>) {
        self.out_of_sight = brokers;
    }

    /// Whether a partition of this broker has no leader, or fewer in-sync replicas than two or than
    /// `min.insync.replicas`. The return of such a broker must not be delayed.
    #[must_use]
    pub fn needs_broker(&self, broker: BrokerId) -> bool {
        self.image.topics().iter().any(|topic| {
            let partitions = topic.partitions.values();
            let mut own = partitions
                .filter(|it| it.replicas.contains(&broker))
                .peekable();
            own.peek().is_some() && {
                let wanted = self.effective_min_isr(topic).max(2);
                own.any(|it| it.leader.is_none() || it.isr.len() < wanted)
            }
        })
    }

    /// Whether the replica of `broker` may be withdrawn (E2).
    pub(super) fn may_withdraw(
        &self,
        now: Mono,
        (topic, partition): (&Topic, &Partition),
        broker: BrokerId,
    ) -> bool {
        let floor = withdrawal_floor(self.effective_min_isr(topic), partition.replicas.len());
        self.successors(now, partition, broker) >= floor
    }

    /// Notes that a leader wants this ISR. If it has a preferred leader that was withdrawn, preferred leaders are
    /// elected soon.
    pub(super) fn note_isr(
        &mut self,
        now: Mono,
        id: (TopicId, PartitionIndex),
        mut isr: impl Iterator<Item = BrokerId>,
    ) {
        let withdrawn = self.withdrawn_leaders.get(&id);
        if withdrawn.is_some_and(|withdrawn| isr.any(|member| member == *withdrawn)) {
            self.withdrawn_leaders.remove(&id);
            self.tasks.balance_by(now + HANDBACK_DELAY);
        }
    }

    /// The number of in-sync replicas other than `leaving` that could lead, and whose brokers respond.
    fn successors(&self, now: Mono, partition: &Partition, leaving: BrokerId) -> usize {
        let can_lead = |id: BrokerId| {
            self.image.cluster().broker(id).is_some_and(|broker| {
                let is_frequent = Consent::of(broker.incarnation_id).may_be_fenced()
                    && id != self.config.node_id();
                // The others must have been heard too, since an assumed session may be that of a dead process.
                let recently = if is_frequent {
                    RESPONSIVE_FOR
                } else {
                    Duration::MAX
                };
                let directory = partition.directory_of(id);
                broker.is_active()
                    && !self.out_of_sight.contains(&id)
                    && directory.is_none_or(|it| broker.has_online_dir(it))
                    && self.sessions.was_heard_within(now, id, recently)
            })
        };
        let others = partition.isr.iter().filter(|id| **id != leaving);
        others.filter(|id| can_lead(**id)).count()
    }
}

//! [`Liveness`]: how long the active controller and the brokers have been silent, and which brokers fail often.
//!
//! Responsible for the measurements and the deadlines. Not responsible for the reaction: see `failover`.
//!
//! V1  time in which this node did not run counts as no node's silence
//! V2  a broker is not silent while it waits for the response to its heartbeat
//! V3  a new active controller times only the brokers that it has heard, and the silent controller that it has replaced

use std::{collections::BTreeMap, time::Duration};

use ottla_interbroker::silence::{AwakeClock, MIN_SILENCE, PULSE, Quarantine, SilenceLimit};
use ottla_types::{BrokerEpoch, BrokerId, Mono, Offset, SplitMix64};

/// Most that a voter adds to the limit of the leader's silence, so that the voters do not all stand at once.
const MAX_STAGGER_MS: u64 = 100;

/// Time that the broker of a replaced controller has to send a heartbeat to the new one, apart from round trips.
const REPLACED_GRACE: Duration = Duration::from_millis(300);

/// A broker and the epoch of its registration.
pub(crate) type Registration = (BrokerId, BrokerEpoch);

/// The contacts of this node. Its times are those of `clock` (V1).
#[derive(Debug)]
pub(crate) struct Liveness {
    clock: AwakeClock,
    /// The real time at which `clock` was last advanced.
    advanced_at: Option<Mono>,
    random: SplitMix64,
    leader: Option<LeaderContact>,
    leader_limit: SilenceLimit,
    /// The brokers whose silence this node times as the active controller.
    brokers: BTreeMap<BrokerId, BrokerContact>,
    is_blind: bool,
    /// When this node last lacked sight of most nodes.
    blind_at: Mono,
    /// The brokers that were fenced while they ran. Every node tracks them, since any voter may lead next.
    fenced: BTreeMap<BrokerId, Fencings>,
}

#[derive(Debug)]
struct LeaderContact {
    id: BrokerId,
    /// Its last response, or when this node began to follow it.
    heard_at: Mono,
    has_answered: bool,
    /// Start of the current wait: `heard_at`, or the last suspicion.
    waits_since: Mono,
    stagger: Duration,
}

#[derive(Debug)]
struct BrokerContact {
    epoch: BrokerEpoch,
    state: Heartbeats,
    limit: SilenceLimit,
}

#[derive(Clone, Copy, Debug)]
enum Heartbeats {
    /// A broker that is known to have been silent must send a heartbeat by this time.
    ExpectedBy(Mono),
    /// The last one is answered when the high watermark reaches this offset (V2).
    Unanswered(Offset),
    AnsweredAt(Mono),
}

#[derive(Debug)]
struct Fencings {
    epoch: BrokerEpoch,
    quarantine: Quarantine,
    /// Its first heartbeat since it was fenced.
    back_at: Option<Mono>,
}

/// The quarantine of a fenced broker that sends heartbeats again.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KeptOut {
    pub(crate) quarantine: Quarantine,
    pub(crate) has_just_begun: bool,
}

impl Liveness {
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            clock: AwakeClock::default(),
            advanced_at: None,
            random: SplitMix64::new(seed),
            leader: None,
            leader_limit: SilenceLimit::default(),
            brokers: BTreeMap::new(),
            is_blind: false,
            blind_at: Mono(0),
            fenced: BTreeMap::new(),
        }
    }

    /// Notes that this node runs at the real time `now`. All other calls refer to that moment. Returns the time since
    /// the previous call in which it did not run.
    pub(crate) fn advance(&mut self, now: Mono) -> Duration {
        let before = self.advanced_at.replace(now).unwrap_or(now);
        now.since(before).saturating_sub(self.clock.advance(now))
    }

    /// The real time of the next check.
    pub(crate) fn next_deadline(&self) -> Mono {
        let brokers = self.brokers.values().filter_map(|it| self.deadline_of(it));
        let deadlines = brokers.chain(self.leader_deadline());
        let next = deadlines.filter(|at| *at > self.clock.now()).min();
        self.clock.next_deadline(next)
    }

    /// Notes that this node follows `leader`. Returns whether that replaces a leader that has stopped answering.
    pub(crate) fn follow(&mut self, leader: BrokerId) -> bool {
        let now = self.clock.now();
        if let Some(same) = self.leader.as_mut().filter(|it| it.id == leader) {
            same.waits_since = now;
            return false;
        }
        self.brokers.clear();
        let former = self.leader.replace(LeaderContact {
            id: leader,
            heard_at: now,
            has_answered: false,
            waits_since: now,
            stagger: Duration::from_millis(self.random.below(MAX_STAGGER_MS)),
        });
        former.is_some_and(|it| self.has_fallen_silent(&it))
    }

    /// Notes that this node leads. Returns the former leader if it had stopped answering.
    pub(crate) fn lead(&mut self) -> Option<BrokerId> {
        self.brokers.clear();
        self.is_blind = false;
        let former = self.leader.take()?;
        self.has_fallen_silent(&former).then_some(former.id)
    }

    fn has_fallen_silent(&self, leader: &LeaderContact) -> bool {
        self.clock.now().since(leader.heard_at) + PULSE >= MIN_SILENCE
    }

    /// Notes a response of the leader to a fetch, which waits for one [`PULSE`] at most.
    pub(crate) fn leader_answered(&mut self) {
        let now = self.clock.now();
        let Some(leader) = &mut self.leader else {
            return;
        };
        let delay = now.since(leader.heard_at).checked_sub(PULSE);
        if let Some(delay) = delay.filter(|_| leader.has_answered) {
            self.leader_limit.observe(now, delay);
        }
        (leader.heard_at, leader.waits_since) = (now, now);
        leader.has_answered = true;
    }

    /// The leader and the length of its silence, if that is above the limit. The wait then begins again.
    pub(crate) fn take_silent_leader(&mut self) -> Option<(BrokerId, Duration)> {
        let now = self.clock.now();
        let is_due = self.leader_deadline()? <= now;
        let leader = self.leader.as_mut().filter(|_| is_due)?;
        leader.waits_since = now;
        Some((leader.id, now.since(leader.heard_at)))
    }

    fn leader_deadline(&self) -> Option<Mono> {
        let leader = self.leader.as_ref()?;
        Some(leader.waits_since + self.clock.limit(&self.leader_limit) + leader.stagger)
    }

    /// Begins to time the broker of the controller that this node has replaced (V3).
    pub(crate) fn expect_heartbeat(&mut self, (broker, epoch): Registration) {
        // It needs a round trip each to hear of this leader, to connect, to negotiate versions and to send.
        let grace = REPLACED_GRACE + self.leader_limit.round_trip() * 4;
        let contact = BrokerContact {
            epoch,
            state: Heartbeats::ExpectedBy(self.clock.now() + grace),
            limit: SilenceLimit::default(),
        };
        self.brokers.insert(broker, contact);
    }

    /// Notes a heartbeat that is answered when the high watermark reaches `log_end`.
    pub(crate) fn heartbeat(&mut self, (broker, epoch): Registration, log_end: Offset) {
        let (now, state) = (self.clock.now(), Heartbeats::Unanswered(log_end));
        let contact = self.brokers.entry(broker).or_insert_with(|| BrokerContact {
            epoch,
            state,
            limit: SilenceLimit::default(),
        });
        if let Heartbeats::AnsweredAt(at) = contact.state
            && let Some(delay) = now.since(at).checked_sub(PULSE)
        {
            contact.limit.observe(now, delay);
        }
        (contact.epoch, contact.state) = (epoch, state);
    }

    /// Notes that the heartbeats up to the high watermark are answered.
    pub(crate) fn committed(&mut self, high_watermark: Offset) {
        for contact in self.brokers.values_mut() {
            if matches!(contact.state, Heartbeats::Unanswered(end) if end <= high_watermark) {
                contact.state = Heartbeats::AnsweredAt(self.clock.now());
            }
        }
    }

    /// A broker whose silence is above its limit.
    pub(crate) fn silent_broker(&self) -> Option<Registration> {
        let is_due = |it| {
            self.deadline_of(it)
                .is_some_and(|at| at <= self.clock.now())
        };
        let (id, contact) = self.brokers.iter().find(|(_, it)| is_due(it))?;
        Some((*id, contact.epoch))
    }

    /// Reports a silent broker again after one [`PULSE`].
    pub(crate) fn check_again(&mut self, broker: BrokerId) {
        if let Some(contact) = self.brokers.get_mut(&broker) {
            contact.state = Heartbeats::ExpectedBy(self.clock.now() + PULSE);
        }
    }

    /// Stops timing a broker until its next heartbeat.
    pub(crate) fn forget(&mut self, broker: BrokerId) {
        self.brokers.remove(&broker);
    }

    /// Whether this active controller has lacked sight of most nodes at its last check.
    pub(crate) const fn is_blind(&self) -> bool {
        self.is_blind
    }

    /// Notes whether most nodes are in sight. While they are not, the brokers' silence does not count, so that all
    /// have time to reach this controller again.
    pub(crate) const fn set_sight(&mut self, sees_most_nodes: bool) {
        self.is_blind = !sees_most_nodes;
        if self.is_blind {
            self.blind_at = self.clock.now();
        }
    }

    fn deadline_of(&self, contact: &BrokerContact) -> Option<Mono> {
        match contact.state {
            Heartbeats::ExpectedBy(at) => Some(at),
            Heartbeats::Unanswered(_) => None,
            Heartbeats::AnsweredAt(at) => {
                Some(at.max(self.blind_at) + self.clock.limit(&contact.limit))
            }
        }
    }

    /// Counts that a running broker was fenced. A restart of the broker resets its count.
    pub(crate) fn was_fenced(&mut self, (broker, epoch): Registration) {
        let known = self.fenced.remove(&broker).filter(|it| it.epoch == epoch);
        let mut quarantine = known.map(|it| it.quarantine).unwrap_or_default();
        quarantine.failed(self.clock.now());
        let fencings = Fencings {
            epoch,
            quarantine,
            back_at: None,
        };
        self.fenced.insert(broker, fencings);
    }

    /// Notes the heartbeat of a fenced broker. `None` if it has been back for long enough to be unfenced.
    pub(crate) fn keep_out(&mut self, (broker, epoch): Registration) -> Option<KeptOut> {
        let now = self.clock.now();
        let fencings = self
            .fenced
            .get_mut(&broker)
            .filter(|it| it.epoch == epoch)?;
        let has_just_begun = fencings.back_at.is_none();
        let first = *fencings.back_at.get_or_insert(now);
        (now.since(first) < fencings.quarantine.length()).then_some(KeptOut {
            quarantine: fencings.quarantine,
            has_just_begun,
        })
    }
}

#[cfg(test)]
mod tests;

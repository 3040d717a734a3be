//! Fast failover in the metadata quorum: the reaction to a silent active controller, and to silent brokers.
//!
//! F1  only a node that has registered its [`Consent`] is replaced or fenced early
//! F2  an active controller fences no broker early unless most nodes have fetched from it recently
//! F3  a broker that fails often stays fenced for a while, unless a partition needs it

use std::{collections::BTreeSet, time::Duration};

use ottla_interbroker::silence::PULSE;
use ottla_metadata::{
    Consent, Image,
    commands::{BrokerHeartbeat, Dependents, LostContact, RegisterBroker, SilentBroker},
};
use ottla_types::{BrokerEpoch, BrokerId, Mono, Now, text::counted};
use tracing::warn;

use super::{
    MetadataLogError, Quorum, command::MetadataReply, decisions::Suspicion, forwarding::Requester,
    problems::Subject, quorum::Purpose,
};

/// A node is in sight for this long after its last fetch (F2). That is longer than the fetches of Apache Kafka's nodes
/// wait, and so much shorter than any limit of silence that a controller which loses its network sees no node.
const IN_SIGHT_FOR: Duration = Duration::from_millis(900);

/// The time in which a broker must send a heartbeat to keep its session from a new process with its log directories.
const RESTART_GRACE: Duration = Duration::from_secs(2);

impl Quorum {
    /// When the next check for silent nodes is due; `None` if there is no other node to watch.
    pub(crate) fn liveness_deadline(&self) -> Option<Mono> {
        let own = self.controller_config.node_id();
        let brokers = self.committed.cluster().brokers().map(|it| it.id);
        let has_peers = self.voters().chain(brokers).any(|id| id != own);
        (self.failover.is_enabled && has_peers).then(|| self.liveness.next_deadline())
    }

    /// Notes that this node runs. The time in which it did not is no sign of a lost quorum.
    pub(crate) fn advance_clock(&mut self, now: Mono) {
        let suspended = self.liveness.advance(now);
        // Without regular checks, a long time between two turns is normal.
        if !suspended.is_zero() && self.liveness_deadline().is_some() {
            self.leader_seen_at = self.leader_seen_at.map(|at| at + suspended);
        }
    }

    /// Reacts to one silent node. Returns whether there was one.
    pub(crate) fn check_liveness(&mut self, now: Now) -> Result<bool, MetadataLogError> {
        if self.leading.is_some() && self.raft.is_leader() {
            self.remove_silent_broker(now)
        } else {
            Ok(self.suspect_silent_leader(now.mono))
        }
    }

    fn suspect_silent_leader(&mut self, now: Mono) -> bool {
        let Some((leader, silence)) = self.liveness.take_silent_leader() else {
            return false;
        };
        let consent = self.consent_of_controller(leader).unwrap_or_default();
        if !(self.failover.replaces_controller
            && consent.may_be_replaced()
            && self.raft.is_follower())
        {
            return false;
        }
        self.problems.report(now, Subject::SilentLeader, || {
            format!(
                "The active controller, node {leader}, has not answered for {} ms. It is replaced if most voters have \
                 lost it too; otherwise check the network between this node and it.",
                silence.as_millis()
            )
        });
        self.raft.suspect_leader(now);
        true
    }

    fn consent_of_controller(&self, id: BrokerId) -> Option<Consent> {
        let registration = self.committed.cluster().controller(id)?;
        Some(Consent::of(registration.incarnation_id))
    }

    /// The interval of this broker's heartbeats if it is shorter than the configured one. Frequent heartbeats are of
    /// no use to the controller on this node, nor to one that is known to lack fast failover.
    pub(crate) fn short_heartbeat_interval(&self) -> Option<Duration> {
        let consent = self
            .raft
            .leader()
            .and_then(|id| self.consent_of_controller(id));
        let is_timed = self.leading.is_none() && consent.is_none_or(Consent::has_fast_failover);
        (self.failover.may_be_fenced && is_timed).then_some(PULSE)
    }

    /// Notes that `leader` leads the quorum, which may be this node. If its predecessor has stopped answering, the
    /// requests to that node are given up, so that they go to the new one without waiting for their time limits.
    pub(crate) fn leader_found(&mut self, leader: BrokerId) {
        let own = self.controller_config.node_id();
        self.heartbeat_arrivals.clear();
        let replaces_silent = if leader == own {
            self.replaced_leader = self.liveness.lead();
            self.replaced_leader.is_some()
        } else {
            self.liveness.follow(leader)
        };
        let current = self.members.address_of(leader).filter(|_| leader != own);
        let former = std::mem::replace(&mut self.leader_address, current.cloned());
        let Some(former) = former.filter(|it| Some(it) != self.leader_address.as_ref()) else {
            return;
        };
        if self.failover.is_enabled {
            if let Some(lifecycle) = &mut self.lifecycle {
                lifecycle.controller_changed();
            }
            self.links.close(Purpose::Heartbeats, &former);
            self.links.close(Purpose::Membership, &former);
            if replaces_silent {
                self.links.close(Purpose::Commands, &former);
                self.links.close(Purpose::Envelopes, &former);
            }
        }
    }

    /// Begins to time the broker on the node of the silent controller that this one has replaced.
    pub(crate) fn expect_replaced_broker(&mut self) {
        if let Some(id) = self.replaced_leader.take()
            && let Some(epoch) = self.timed_epoch(id)
        {
            self.liveness.expect_heartbeat((id, epoch));
        }
    }

    /// The epoch of a broker that this active controller may fence early (F1).
    fn timed_epoch(&self, id: BrokerId) -> Option<BrokerEpoch> {
        let broker = self
            .leading
            .as_ref()?
            .controller
            .image()
            .cluster()
            .broker(id)?;
        let is_timed = self.failover.fences_brokers
            && id != self.controller_config.node_id()
            && Consent::of(broker.incarnation_id).may_be_fenced();
        is_timed.then_some(broker.epoch)
    }

    /// Shortens the session of a broker if a new process registers with its log directories. Otherwise a controller
    /// that has never heard the old process, as after a lost quorum, refuses the new one for a whole session.
    pub(crate) fn suspect_restart(
        &mut self,
        now: Now,
        request: &RegisterBroker,
    ) -> Result<(), MetadataLogError> {
        let old = self.committed.cluster().broker(request.broker);
        let old = old.filter(|it| {
            it.incarnation_id != request.incarnation_id
                && it.log_dirs.iter().any(|dir| request.log_dirs.contains(dir))
                && !Consent::of(it.incarnation_id).keeps_session()
                && self.timed_epoch(it.id) == Some(it.epoch)
        });
        let Some(old) = old else {
            return Ok(());
        };
        let lost = LostContact {
            broker: old.id,
            broker_epoch: old.epoch,
            since: now.mono,
            grace: RESTART_GRACE,
        };
        self.suspect(request.broker, Suspicion::Restarted);
        self.decide(now, lost, Requester::Nobody, |()| None)
    }

    /// Notes the reason to log if `broker` is fenced before its next heartbeat.
    pub(crate) fn suspect(&mut self, broker: BrokerId, suspicion: Suspicion) {
        if let Some(leading) = &mut self.leading {
            leading.suspicions.insert(broker, suspicion);
        }
    }

    /// Decides a heartbeat, and times the next one.
    pub(crate) fn decide_heartbeat(
        &mut self,
        now: Now,
        mut heartbeat: BrokerHeartbeat,
        requester: Requester,
    ) -> Result<(), MetadataLogError> {
        let registration = (heartbeat.broker, heartbeat.broker_epoch);
        let is_timed = self.timed_epoch(heartbeat.broker) == Some(heartbeat.broker_epoch);
        self.note_heartbeat(now.mono, registration);
        heartbeat.want_fence |= is_timed && self.keeps_out(&heartbeat);
        if let Some(leading) = &mut self.leading {
            leading.suspicions.remove(&heartbeat.broker);
        }
        let mut has_ended = false;
        self.decide(now, heartbeat, requester, |reply| {
            has_ended = reply.as_ref().is_ok_and(|it| it.is_fenced);
            Some(MetadataReply::Heartbeat(reply))
        })?;
        if is_timed && has_ended {
            self.liveness.forget(registration.0);
        } else if is_timed {
            let end = self
                .uncommitted
                .back()
                .map_or(self.high_watermark, |it| it.end);
            self.liveness.heartbeat(registration, end);
            self.liveness.committed(self.high_watermark);
        }
        Ok(())
    }

    /// Whether the sender of a heartbeat is fenced, and has to stay so (F3).
    fn keeps_out(&mut self, heartbeat: &BrokerHeartbeat) -> bool {
        let (id, Some(leading)) = (heartbeat.broker, &self.leading) else {
            return false;
        };
        let broker = leading.controller.image().cluster().broker(id);
        if !broker.is_some_and(|it| it.fenced) {
            return false;
        }
        let kept_out = self.liveness.keep_out((id, heartbeat.broker_epoch));
        let Some(kept_out) = kept_out.filter(|_| !leading.controller.needs_broker(id)) else {
            return false;
        };
        if kept_out.has_just_begun {
            warn!(
                "Broker {id} was fenced {} times recently, so it stays fenced for {} s, \
                 unless a partition needs it. Check its network, its metadata disk and its load. A restart ends this.",
                kept_out.quarantine.failures(),
                kept_out.quarantine.length().as_secs()
            );
        }
        true
    }

    /// Counts the running brokers that `image`, the next committed one, fences.
    pub(crate) fn count_fencings(&mut self, image: &Image) {
        if !self.has_caught_up {
            return;
        }
        for broker in image.cluster().brokers().filter(|it| it.fenced) {
            let before = self.committed.cluster().broker(broker.id);
            if before.is_some_and(|it| it.epoch == broker.epoch && it.is_active()) {
                self.liveness.was_fenced((broker.id, broker.epoch));
            }
        }
    }

    fn remove_silent_broker(&mut self, now: Now) -> Result<bool, MetadataLogError> {
        let silent = self.liveness.silent_broker();
        if silent.is_some() || self.liveness.is_blind() {
            self.liveness.set_sight(self.sees_most_nodes(now.mono));
        }
        let Some((id, epoch)) = silent.filter(|_| !self.liveness.is_blind()) else {
            return Ok(false);
        };
        self.report_sight(now.mono);
        self.suspect(id, Suspicion::Silent);
        let mut dependents = Dependents::default();
        self.decide(
            now,
            SilentBroker::new(id, epoch),
            Requester::Nobody,
            |reply| {
                dependents = reply;
                None
            },
        )?;
        if dependents.unanswered > 0 {
            self.liveness.check_again(id);
            return Ok(true);
        }
        self.liveness.forget(id);
        if dependents.alone > 0 {
            warn!(
                "Broker {id} has stopped sending heartbeats, and has left the ISRs that have another replica. It is not \
                 fenced before broker.session.timeout.ms, since {} would go offline.",
                counted(dependents.alone, "partition")
            );
        }
        Ok(true)
    }

    /// Tells the controller which brokers are out of sight, before a decision that needs their replicas.
    pub(crate) fn report_sight(&mut self, now: Mono) {
        let in_sight = self.nodes_in_sight(now);
        if let Some(leading) = &mut self.leading {
            let brokers = leading
                .controller
                .image()
                .cluster()
                .brokers()
                .map(|it| it.id);
            let others = brokers.filter(|id| !in_sight.contains(id)).collect();
            leading.controller.set_out_of_sight(others);
        }
    }

    /// Whether most of the voters and unfenced brokers are in sight (F2).
    fn sees_most_nodes(&self, now: Mono) -> bool {
        let brokers = self.committed.cluster().brokers().filter(|it| !it.fenced);
        let nodes: BTreeSet<_> = self.voters().chain(brokers.map(|it| it.id)).collect();
        nodes.intersection(&self.nodes_in_sight(now)).count() * 2 > nodes.len()
    }

    fn nodes_in_sight(&self, now: Mono) -> BTreeSet<BrokerId> {
        let replicas = self.raft.replicas(now).into_iter();
        let recent = replicas.filter(|it| {
            it.last_fetch
                .is_some_and(|at| now.since(at) <= IN_SIGHT_FOR)
        });
        recent.map(|it| it.replica.id).collect()
    }
}

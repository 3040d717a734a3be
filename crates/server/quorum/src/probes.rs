//! Early fencing of brokers whose process has ended: the grace period after a closed connection, and the probes
//! that shorten it.

use std::time::Duration;

use ottla_config::SecurityProtocol;
use ottla_interbroker::{Address, OutgoingRequest, RequestResult};
use ottla_metadata::{Consent, commands::LostContact, state::Broker};
use ottla_types::{BrokerEpoch, BrokerId, Mono, Now, Saturate};

use super::{
    MetadataLogError, Quorum,
    decisions::Suspicion,
    forwarding::{HEARTBEAT_TIMEOUT, RequestContext, Requester},
    lifecycle::heartbeats_promptly,
    quorum::Purpose,
};

/// Delay between the activation of a controller and its probes of the brokers. Live brokers have found the new
/// controller by then.
const PROBE_DELAY: Duration = Duration::from_millis(300);

/// Time limit of a broker's response to a probe.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// A broker that cannot be connected to gets the grace period divided by this.
const UNREACHABLE_DIVISOR: u32 = 10;

/// A request by which the active controller finds out whether a broker is still there.
#[derive(Debug)]
pub(crate) struct Probe {
    pub(crate) broker: (BrokerId, BrokerEpoch),
    pub(crate) address: Address,
    /// Since when there was no contact to the broker.
    pub(crate) since: Mono,
    /// Time limit of the response.
    pub(crate) timeout_at: Mono,
}

/// The arrivals of a broker's heartbeats, which show whether it may have closed a connection itself.
///
/// A broker does that when a heartbeat has had no response for [`HEARTBEAT_TIMEOUT`]. It sends one at a time, so at most
/// that one arrives meanwhile, wherever the delay is.
#[derive(Debug)]
pub(crate) struct HeartbeatArrivals {
    epoch: BrokerEpoch,
    last: Mono,
    before_last: Mono,
    /// The age of `before_last` from which a heartbeat may have timed out.
    limit: Duration,
    /// The end of the time in which the closing of an earlier connection may still be reported.
    excused_until: Mono,
}

impl HeartbeatArrivals {
    fn is_late(&self, now: Mono) -> bool {
        now.since(self.before_last) >= self.limit
    }
}

impl Quorum {
    pub(crate) fn note_heartbeat(&mut self, now: Mono, (broker, epoch): (BrokerId, BrokerEpoch)) {
        let known = self.heartbeat_arrivals.get_mut(&broker);
        if let Some(arrivals) = known.filter(|it| it.epoch == epoch) {
            if arrivals.is_late(now) {
                arrivals.excused_until = now + HEARTBEAT_TIMEOUT;
            }
            arrivals.before_last = std::mem::replace(&mut arrivals.last, now);
        } else if let Some(registered) = self
            .committed
            .cluster()
            .broker(broker)
            .filter(|it| it.epoch == epoch)
        {
            let mut limit = HEARTBEAT_TIMEOUT;
            if !(self.failover.is_enabled && Consent::of(registered.incarnation_id).may_be_fenced())
            {
                // Two of Kafka's default intervals are as long as the timeout, and are no delay.
                let interval_ms = self.controller_config.broker.identity.heartbeat_interval_ms;
                limit += Duration::from_millis(interval_ms.saturate()) / 2;
            }
            let arrivals = HeartbeatArrivals {
                epoch,
                last: now,
                before_last: now,
                limit,
                excused_until: now,
            };
            self.heartbeat_arrivals.insert(broker, arrivals);
        }
    }

    /// Shortens the session of a broker whose connection was closed, to `ottla.broker.disconnect.grace.ms`, unless
    /// it sends a heartbeat. Probes it too: if its process has ended, there is no reason to wait that long. Apache Kafka's
    /// brokers keep their whole session. If the broker may have closed the connection itself, only the probe counts.
    pub(crate) fn lost_connection(
        &mut self,
        now: Now,
        broker: BrokerId,
        epoch: BrokerEpoch,
    ) -> Result<(), MetadataLogError> {
        let registered = self.committed.cluster().broker(broker);
        if self.leading.is_none()
            || !registered.is_some_and(|it| heartbeats_promptly(it.incarnation_id))
        {
            return Ok(());
        }
        let since = now.mono;
        self.probe(now, |it| (it.id, it.epoch) == (broker, epoch), since);
        let arrivals = self
            .heartbeat_arrivals
            .get(&broker)
            .filter(|it| it.epoch == epoch);
        if arrivals.is_some_and(|it| it.is_late(since) || since < it.excused_until) {
            return Ok(());
        }
        self.expire_session_soon(now, (broker, epoch), since, 1)
    }

    /// Lets the session of a broker end after the grace period, divided by `divisor`, unless the broker was heard
    /// since the given time, or is until then.
    fn expire_session_soon(
        &mut self,
        now: Now,
        (broker, broker_epoch): (BrokerId, BrokerEpoch),
        since: Mono,
        divisor: u32,
    ) -> Result<(), MetadataLogError> {
        let grace_ms = self.controller_config.broker.identity.disconnect_grace_ms;
        let (Ok(grace_ms), true) = (u64::try_from(grace_ms), self.failover.fences_on_disconnect)
        else {
            return Ok(());
        };
        let lost = LostContact {
            broker,
            broker_epoch,
            since,
            grace: Duration::from_millis(grace_ms) / divisor,
        };
        self.suspect(broker, Suspicion::Disconnected);
        self.decide(now, lost, Requester::Nobody, |()| None)
    }

    /// Probes the brokers that are voters too, if that is due. A broker that died together with the former
    /// controller never connected to this one, so no closed connection reveals its death. Other brokers may need
    /// seconds to find the new controller.
    pub(crate) fn probe_all(&mut self, now: Now) -> bool {
        let due = self.probes_due_at().is_some_and(|at| now.mono >= at);
        let Some(since) = self.unprobed_since.take_if(|_| due) else {
            return false;
        };
        let voters: Vec<_> = self.voters().collect();
        let is_prompt_voter =
            |it: &Broker| voters.contains(&it.id) && heartbeats_promptly(it.incarnation_id);
        self.probe(now, is_prompt_voter, since);
        true
    }

    /// When the brokers are to be probed, if they have not been since this node became the active controller.
    pub(crate) fn probes_due_at(&self) -> Option<Mono> {
        Some(self.unprobed_since? + PROBE_DELAY)
    }

    /// Tries to reach those unfenced brokers that `which` accepts and that may not have been heard since the given
    /// time.
    fn probe(&mut self, now: Now, which: impl Fn(&Broker) -> bool, since: Mono) {
        let own = self.controller_config.node_id();
        let brokers = self.committed.cluster().brokers();
        let unfenced = brokers.filter(|broker| !broker.fenced && broker.id != own);
        for broker in unfenced.filter(|broker| which(broker)) {
            let Some(address) = self.probe_address(broker) else {
                continue;
            };
            let probe = RequestContext::Probe(Probe {
                broker: (broker.id, broker.epoch),
                address: address.clone(),
                since,
                timeout_at: now.mono + PROBE_TIMEOUT,
            });
            // Any further request would need a login, and this node's credentials are for controllers only.
            let (to, request) = ((Purpose::Probe, &address), OutgoingRequest::greeting_only());
            self.links.send(now.mono, to, request, probe, PROBE_TIMEOUT);
        }
    }

    /// A listener of a broker that answers a probe as long as the broker runs, if there is one.
    fn probe_address(&self, broker: &Broker) -> Option<Address> {
        // Controllers can always reach each other, whereas a firewall may block the listeners of a broker.
        let is_voter = self.voters().any(|id| id == broker.id);
        if let Some(address) = self.members.address_of(broker.id).filter(|_| is_voter) {
            return Some(address.clone());
        }
        // All connections of the quorum use the TLS settings of the controller listener. They need not suit a listener
        // of a broker, and a failed handshake looks like the end of its process.
        let listeners = &self.controller_config.broker.listeners;
        let own = listeners.protocol_of(self.members.listener());
        if own.is_some_and(SecurityProtocol::uses_tls) {
            return None;
        }
        let without_tls = [SecurityProtocol::Plaintext, SecurityProtocol::SaslPlaintext]
            .map(SecurityProtocol::id);
        let mut listeners = broker.listeners.iter();
        let listener = listeners.find(|it| without_tls.contains(&it.security_protocol))?;
        Some(Address {
            host: listener.host.clone(),
            port: listener.port,
        })
    }

    /// Processes the result of a probe. Only a refused or closed connection means that the broker has ended; a
    /// timeout does not. A little time is left for a heartbeat, since some controllers cannot reach the listeners
    /// of brokers.
    pub(crate) fn on_probed(
        &mut self,
        now: Now,
        probe: &Probe,
        result: &RequestResult,
    ) -> Result<(), MetadataLogError> {
        // The next probe needs a new connection, since it sends nothing on an open one.
        if !self.links.is_busy(Purpose::Probe, &probe.address) {
            self.links.close(Purpose::Probe, &probe.address);
        }
        let has_ended = matches!(result, RequestResult::Failed) && now.mono < probe.timeout_at;
        if has_ended && self.leading.is_some() {
            return self.expire_session_soon(now, probe.broker, probe.since, UNREACHABLE_DIVISOR);
        }
        Ok(())
    }
}

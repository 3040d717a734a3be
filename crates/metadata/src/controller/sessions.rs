//! The sessions of brokers: when each has sent its last heartbeat, and whether it is shutting down.
//!
//! This state is not in the metadata log. A new active controller gives every unfenced broker a full session.

use std::{collections::BTreeMap, time::Duration};

use ottla_types::{BrokerEpoch, BrokerId, Mono, Offset};

use crate::Image;

/// The time in which a running broker finds a new active controller.
const FIRST_CONTACT: Duration = Duration::from_secs(2);

/// The sessions of all brokers that have sent heartbeats.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Sessions {
    timeout: Duration,
    contacts: BTreeMap<BrokerId, Contact>,
}

/// The session of one broker.
#[derive(Clone, Debug, PartialEq)]
struct Contact {
    /// Broker epoch of the heartbeats.
    epoch: BrokerEpoch,
    last: Mono,
    /// When the session ends if there is no further heartbeat, since contact to the broker was lost.
    lost_at: Option<Mono>,
    /// Whether this controller has received a heartbeat, and does not only assume that the broker is alive.
    is_heard: bool,
    /// How far the broker has applied the metadata log.
    metadata_offset: Offset,
    /// Metadata offset at which its controlled shutdown began.
    shutdown_offset: Option<Offset>,
}

impl Sessions {
    pub(crate) fn new(timeout: Duration) -> Self {
        Self {
            timeout,
            contacts: BTreeMap::new(),
        }
    }

    /// Starts the sessions of a new active controller: every unfenced broker gets one.
    ///
    /// The broker on this node is only assumed to be alive. If it has restarted, it can register at once,
    /// without waiting for the session of its last process to expire.
    pub(crate) fn assume(&mut self, now: Mono, image: &Image, own: BrokerId) {
        let unfenced = image.cluster().brokers().filter(|broker| !broker.fenced);
        self.contacts = unfenced
            .map(|broker| {
                let mut contact = Contact::new(broker.epoch, now);
                contact.is_heard = broker.id != own;
                (broker.id, contact)
            })
            .collect();
    }

    /// Notes a heartbeat of a broker.
    pub(crate) fn hear(&mut self, now: Mono, broker: BrokerId, epoch: BrokerEpoch) {
        let fresh = || Contact::new(epoch, now);
        let contact = self.contacts.entry(broker).or_insert_with(fresh);
        if contact.epoch != epoch {
            *contact = fresh();
        }
        contact.last = now;
        contact.lost_at = None;
        contact.is_heard = true;
    }

    /// Notes that there is no contact to a broker since the given time. Unless it was heard since, or will be,
    /// its session ends at `end`.
    pub(crate) fn lose(&mut self, broker: (BrokerId, BrokerEpoch), since: Mono, end: Mono) {
        let (id, epoch) = broker;
        let contact = self.contacts.get_mut(&id);
        if let Some(contact) = contact.filter(|it| it.epoch == epoch && it.last <= since) {
            contact.lost_at = Some(contact.lost_at.map_or(end, |at| at.min(end)));
        }
    }

    /// Whether the broker has sent a heartbeat with this epoch within the session timeout.
    pub(crate) fn is_live(&self, now: Mono, broker: BrokerId, epoch: BrokerEpoch) -> bool {
        self.contacts.get(&broker).is_some_and(|contact| {
            contact.epoch == epoch && contact.is_heard && !self.is_expired(now, contact)
        })
    }

    /// Whether this controller has received a heartbeat of a broker within `time`. An assumed session has no
    /// metadata offset, and does not count: its process may be gone.
    pub(crate) fn was_heard_within(&self, now: Mono, broker: BrokerId, time: Duration) -> bool {
        let contact = self.contacts.get(&broker);
        let heard = contact.filter(|it| it.metadata_offset != Offset::NONE);
        heard.is_some_and(|it| it.lost_at.is_none() && now.since(it.last) <= time)
    }

    /// Whether the session of a broker was assumed so recently that its first heartbeat may still come.
    pub(crate) fn is_expected(&self, now: Mono, broker: BrokerId) -> bool {
        self.contacts.get(&broker).is_some_and(|it| {
            it.metadata_offset == Offset::NONE
                && it.lost_at.is_none()
                && now.since(it.last) < FIRST_CONTACT
        })
    }

    /// The brokers whose sessions have expired early, because contact was lost.
    pub(crate) fn lost(&self, now: Mono) -> Vec<BrokerId> {
        let lost = self
            .contacts
            .iter()
            .filter(|(_, it)| it.lost_at.is_some_and(|at| now > at));
        lost.map(|(id, _)| *id).collect()
    }

    /// Postpones the early end of a session.
    pub(crate) fn postpone(&mut self, broker: BrokerId, until: Mono) {
        self.contacts
            .entry(broker)
            .and_modify(|it| it.lost_at = Some(until));
    }

    /// Extends every session by `time`.
    pub(crate) fn excuse(&mut self, time: Duration) {
        for contact in self.contacts.values_mut() {
            contact.last = contact.last + time;
            contact.lost_at = contact.lost_at.map(|at| at + time);
        }
    }

    /// Forgets a broker.
    pub(crate) fn forget(&mut self, broker: BrokerId) {
        self.contacts.remove(&broker);
    }

    /// Notes how far the broker has applied the metadata log. Ends its controlled shutdown if it is fenced.
    pub(crate) fn note_progress(&mut self, broker: BrokerId, offset: Offset, is_fenced: bool) {
        if let Some(contact) = self.contacts.get_mut(&broker) {
            contact.metadata_offset = offset;
            if is_fenced {
                contact.shutdown_offset = None;
            }
        }
    }

    /// Notes that the broker's controlled shutdown has begun at `offset`, unless it has begun before.
    pub(crate) fn begin_shutdown(&mut self, broker: BrokerId, offset: Offset) {
        if let Some(contact) = self.contacts.get_mut(&broker) {
            contact.shutdown_offset.get_or_insert(offset);
        }
    }

    /// Metadata offset at which the broker's controlled shutdown began, if it did.
    pub(crate) fn shutdown_offset(&self, broker: BrokerId) -> Option<Offset> {
        self.contacts.get(&broker)?.shutdown_offset
    }

    /// The lowest metadata offset among unfenced brokers that are not shutting down.
    pub(crate) fn lowest_active_offset(&self, image: &Image) -> Option<Offset> {
        let unfenced = image.cluster().brokers().filter(|broker| !broker.fenced);
        unfenced
            .filter_map(|broker| match self.contacts.get(&broker.id) {
                Some(contact) if contact.shutdown_offset.is_some() => None,
                Some(contact) => Some(contact.metadata_offset),
                None => Some(Offset::NONE),
            })
            .min()
    }

    /// Removes and returns the session that has expired first, if any has expired.
    pub(crate) fn take_expired(&mut self, now: Mono) -> Option<(BrokerId, BrokerEpoch)> {
        let stalest = self
            .contacts
            .iter()
            .filter(|(_, contact)| self.is_expired(now, contact))
            .min_by_key(|(id, contact)| (self.end_of(contact), **id));
        let (id, epoch) = stalest.map(|(id, contact)| (*id, contact.epoch))?;
        self.contacts.remove(&id);
        Some((id, epoch))
    }

    /// When the next session expires.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let ends = self.contacts.values().map(|contact| self.end_of(contact));
        // A session that is exactly as old as the timeout is still valid.
        Some(ends.min()? + Duration::from_nanos(1))
    }

    fn is_expired(&self, now: Mono, contact: &Contact) -> bool {
        now > self.end_of(contact)
    }

    fn end_of(&self, contact: &Contact) -> Mono {
        let regular = contact.last + self.timeout;
        contact.lost_at.map_or(regular, |lost| lost.min(regular))
    }
}

impl Contact {
    fn new(epoch: BrokerEpoch, last: Mono) -> Self {
        Self {
            epoch,
            last,
            lost_at: None,
            is_heard: true,
            metadata_offset: Offset::NONE,
            shutdown_offset: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brokers_are_not_fenced_for_a_pause_of_the_controller() {
        let at = |seconds| Mono(0) + Duration::from_secs(seconds);
        let (broker, epoch) = (BrokerId(2), BrokerEpoch(5));
        let mut sessions = Sessions::new(Duration::from_secs(9));
        sessions.hear(at(0), broker, epoch);
        sessions.excuse(Duration::from_secs(20));
        assert_eq!(sessions.take_expired(at(29)), None);
        assert_eq!(sessions.take_expired(at(30)), Some((broker, epoch)));
    }

    #[test]
    fn a_session_ends_soon_after_its_connection_unless_the_broker_comes_back() {
        let at = |seconds| Mono(0) + Duration::from_secs(seconds);
        let (broker, epoch) = (BrokerId(2), BrokerEpoch(5));
        let mut sessions = Sessions::new(Duration::from_secs(9));
        sessions.hear(at(0), broker, epoch);
        sessions.lose((broker, BrokerEpoch(4)), at(1), at(2));
        assert_eq!(sessions.take_expired(at(9)), None);
        sessions.lose((broker, epoch), at(1), at(3));
        sessions.hear(at(2), broker, epoch);
        sessions.lose((broker, epoch), at(1), at(3));
        assert_eq!(sessions.take_expired(at(11)), None);
        sessions.lose((broker, epoch), at(2), at(5));
        sessions.lose((broker, epoch), at(2), at(3));
        sessions.lose((broker, epoch), at(2), at(4));
        assert_eq!(sessions.take_expired(at(3)), None);
        assert_eq!(sessions.take_expired(at(4)), Some((broker, epoch)));
    }
}

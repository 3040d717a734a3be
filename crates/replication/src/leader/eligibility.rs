//! The brokers that may be in the in-sync set: those that are registered, unfenced and not shutting down.

use std::collections::BTreeMap;

use ottla_types::{BrokerEpoch, BrokerId};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Eligibility {
    registrations: BTreeMap<BrokerId, BrokerEpoch>,
    /// The only brokers that are not eligible. `None` if every broker needs a registration.
    excluded: Option<Vec<BrokerId>>,
}

impl Default for Eligibility {
    fn default() -> Self {
        Self {
            registrations: BTreeMap::new(),
            excluded: Some(Vec::new()),
        }
    }
}

impl Eligibility {
    pub(super) fn require_registrations(&mut self) {
        self.excluded = None;
    }

    pub(super) fn set(&mut self, broker: BrokerId, registration: Option<BrokerEpoch>) {
        match registration {
            Some(epoch) => self.registrations.insert(broker, epoch),
            None => self.registrations.remove(&broker),
        };
        if let Some(excluded) = &mut self.excluded {
            excluded.retain(|it| *it != broker);
            excluded.extend(registration.is_none().then_some(broker));
        }
    }

    pub(super) fn includes(&self, broker: BrokerId) -> bool {
        match &self.excluded {
            Some(excluded) => !excluded.contains(&broker),
            None => self.registrations.contains_key(&broker),
        }
    }

    /// Whether the broker is eligible, and a fetch with `epoch` can be from its current registration.
    pub(super) fn admits(&self, broker: BrokerId, epoch: BrokerEpoch) -> bool {
        match self.registrations.get(&broker) {
            Some(registration) => epoch == BrokerEpoch::NONE || epoch == *registration,
            None => self.includes(broker),
        }
    }

    /// `NONE` if it is not known.
    pub(super) fn registration(&self, broker: BrokerId) -> BrokerEpoch {
        let known = self.registrations.get(&broker);
        known.copied().unwrap_or(BrokerEpoch::NONE)
    }
}

//! The reasons why brokers cannot be reached.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use super::Cluster;
use crate::{ClientError, ConnectionFailure, connection::failure::address_text};

/// The most addresses in one explanation.
const SHOWN: usize = 3;

/// The last attempt to connect to each node, if it has failed. Clones share their entries.
#[derive(Clone, Debug, Default)]
pub(super) struct Failures(Arc<Mutex<BTreeMap<i32, ConnectionFailure>>>);

impl Failures {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<i32, ConnectionFailure>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn record(&self, node: i32, failure: Option<ConnectionFailure>) {
        let broker = (node >= 0).then_some(node);
        match failure {
            Some(it) => self.lock().insert(node, ConnectionFailure { broker, ..it }),
            None => self.lock().remove(&node),
        };
    }
}

impl Cluster {
    /// The brokers, and then the bootstrap addresses, to which the last attempt to connect has failed.
    #[must_use]
    pub fn connection_failures(&self) -> Vec<ConnectionFailure> {
        let mut all = self.failures.lock();
        all.retain(|id, it| self.address(*id).as_ref() == Some(&it.address));
        let ordered = all.range(0..).chain(all.range(..0).rev());
        ordered.map(|it| it.1.clone()).collect()
    }

    /// The text of `error`. For a disconnect or a timeout, it names the addresses that cannot be reached, with the reasons.
    #[must_use]
    pub fn explain(&self, error: &ClientError) -> String {
        let failures = self.connection_failures();
        let mut texts = BTreeMap::new();
        for it in failures.iter().filter(|_| is_about_connection(error)) {
            (texts.entry(it.address.clone())).or_insert_with(|| it.to_string());
        }
        let metadata = self.metadata();
        let nodes = metadata.brokers.keys().copied().chain(self.bootstrap_ids());
        let silent =
            nodes.filter(|it| is_about_connection(error) && self.connections.is_connecting(*it));
        for address in silent.filter_map(|it| self.address(it)) {
            let text = format!("{} does not answer.", address_text(&address));
            texts.entry(address).or_insert(text);
        }
        let details = Vec::from_iter(texts.into_values().take(SHOWN)).join(" ");
        match error {
            _ if details.is_empty() => error.to_string(),
            ClientError::Timeout(_) => format!("The request timed out. {details}"),
            _ => details,
        }
    }

    /// Like [`explain`](Self::explain), for a request that was meant for `broker`.
    #[must_use]
    pub fn explain_at(&self, broker: i32, error: &ClientError) -> String {
        let Some(address) = self.address(broker).filter(|_| is_about_connection(error)) else {
            return error.to_string();
        };
        match self.failures.lock().get(&broker) {
            Some(failure) if failure.address == address => failure.to_string(),
            _ => format!("Broker {broker} at {}: {error}", address_text(&address)),
        }
    }
}

const fn is_about_connection(error: &ClientError) -> bool {
    matches!(error, ClientError::Disconnected | ClientError::Timeout(_))
        || error.is_authentication_failure()
}

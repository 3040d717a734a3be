//! [`AutoCreations`]: the topics that this broker is creating automatically, and the log messages about failures.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_metadata::Refusal;
use ottla_types::{ErrorCode, Mono};
use parking_lot::Mutex;
use tracing::{info, warn};

use crate::topics::{OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_TOPIC};

/// Maximum number of topics that are being created.
const MAX_PENDING: usize = 10_000;

/// Shortest time between two warnings about one internal topic, or about other topics.
const REMINDER: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(crate) struct AutoCreations {
    pending: Mutex<BTreeSet<String>>,
    /// The topic and the time of the last warning, by the setting for its replication factor.
    warned: Mutex<BTreeMap<&'static str, (String, Mono)>>,
}

impl AutoCreations {
    /// Marks a topic as being created. `false` if it is marked already, or too many are.
    pub(crate) fn begin(&self, name: &str) -> bool {
        let mut pending = self.pending.lock();
        pending.len() < MAX_PENDING && pending.insert(name.to_owned())
    }

    /// Processes the controller's decision.
    pub(crate) fn decided(&self, now: Mono, name: &str, refusal: Option<&Refusal>) {
        let was_pending = self.pending.lock().remove(name);
        let Some(refusal) =
            refusal.filter(|it| was_pending && it.code != ErrorCode::TOPIC_ALREADY_EXISTS)
        else {
            return;
        };
        let (users, setting) = match name {
            OFFSETS_TOPIC => ("Consumer groups", "offsets.topic.replication.factor"),
            TRANSACTION_TOPIC => ("Transactions", "transaction.state.log.replication.factor"),
            SHARE_STATE_TOPIC => (
                "Share groups",
                "share.coordinator.state.topic.replication.factor",
            ),
            _ => ("Its clients", "default.replication.factor"),
        };
        let mut warned = self.warned.lock();
        if warned
            .get(setting)
            .is_some_and(|(_, at)| now < *at + REMINDER)
        {
            return;
        }
        warned.insert(setting, (name.to_owned(), now));
        let remedy = match refusal.code {
            ErrorCode::INVALID_REPLICATION_FACTOR => {
                format!("Start more brokers, or lower {setting}")
            }
            _ => "Check the log of the active controller".to_owned(),
        };
        let (code, message) = (refusal.code, refusal.message.as_deref().unwrap_or_default());
        warn!(
            "Topic {name:?} cannot be created ({code}). {message} {users} cannot work without it. {remedy}."
        );
    }

    /// Logs the end of a reported failure. Any broker may have created the topic.
    pub(crate) fn created(&self, name: &str) {
        let mut warned = self.warned.lock();
        if warned.extract_if(.., |_, (topic, _)| topic == name).count() > 0 {
            info!("Topic {name:?}, which could not be created earlier, exists now.");
        }
    }
}

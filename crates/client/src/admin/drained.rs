//! The marks that close drained brokers to new replicas.
//!
//! Each mark is a client metrics subscription. Ottla's controller enforces it, and removes it
//! when the broker is unregistered.

use std::collections::BTreeSet;

use ottla_types::extensions::subscriptions;

use crate::{Admin, ClientError, ConfigResource};

const PREFIX: &str = subscriptions::DRAINED;

/// The name of the subscription that marks `broker`.
pub fn drain_mark(broker: i32) -> String {
    format!("{PREFIX}{broker}")
}

impl Admin {
    /// The brokers that a drain has closed to new replicas.
    ///
    /// # Errors
    /// The errors of [`Admin::list_config_resources`].
    pub async fn drained_brokers(&self) -> Result<BTreeSet<i32>, ClientError> {
        let names = self
            .list_config_resources(ConfigResource::CLIENT_METRICS)
            .await?;
        let broker = |name: &String| {
            let id = name.strip_prefix(PREFIX)?.parse().ok()?;
            (drain_mark(id) == *name).then_some(id)
        };
        Ok(names.iter().filter_map(broker).collect())
    }
}

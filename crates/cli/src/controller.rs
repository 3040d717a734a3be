//! Checks of a cluster's state, for programs that start one.

use std::time::Duration;

use ottla_client::{Admin, ClientConfig};

use crate::runtime;

/// The node id of the active controller, if one of the brokers at `bootstrap` (`host:port,...`) can tell within
/// `limit`.
#[must_use]
pub fn active_controller(bootstrap: &str, limit: Duration) -> Option<i32> {
    let admin = admin(bootstrap, limit)?;
    let asked = runtime::block_on(async move { admin.active_controller().await });
    asked.ok()?.ok()
}

/// Whether the broker `id` at `address` responds within `limit`, and is not fenced.
#[must_use]
pub fn is_serving(address: &str, id: i32, limit: Duration) -> bool {
    let brokers =
        admin(address, limit).map(|admin| runtime::block_on(async move { admin.brokers().await }));
    matches!(brokers, Some(Ok(Ok(brokers))) if brokers.iter().any(|it| it.id == id && !it.is_fenced))
}

fn admin(bootstrap: &str, limit: Duration) -> Option<Admin> {
    let mut config = ClientConfig::new(bootstrap).ok()?;
    (config.request_timeout, config.api_timeout) = (limit, limit);
    Some(Admin::new(config))
}

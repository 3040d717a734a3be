//! The check of a dynamic change of this node's listeners, before the controller stores it.

use std::sync::{Arc, Weak};

use ottla_config::{BrokerConfig, Endpoint};
use ottla_node::{ConfigCheck, Node};

use crate::{
    error::StartError,
    network::{
        sasl::Sasl,
        sockets::{probe, resolve},
        tls::Tls,
    },
    threads::dispatch::Dispatch,
};

#[derive(Debug)]
pub(super) struct ListenerCheck {
    node: Weak<Node>,
    tls: Arc<Tls>,
    sasl: Arc<Sasl>,
}

impl ListenerCheck {
    pub(super) fn new(dispatch: &Dispatch) -> Self {
        Self {
            node: Arc::downgrade(&dispatch.node),
            tls: Arc::clone(&dispatch.tls),
            sasl: Arc::clone(&dispatch.sasl),
        }
    }
}

/// Checks the credentials and stores that a listener of `next` needs, if they differ from those in `now`. So a stored
/// fault does not block other changes.
pub(crate) fn check_settings(
    sasl: &Sasl,
    (now, next): (&BrokerConfig, &BrokerConfig),
    endpoint: &Endpoint,
) -> Result<(), String> {
    let name = &endpoint.listener;
    let is_new = !now.listeners.listeners.contains(endpoint);
    if endpoint.protocol.uses_sasl()
        && (is_new || now.dynamic_sasl(name) != next.dynamic_sasl(name))
    {
        sasl.check(next, name)?;
    }
    let protections = next.check_listener_protections(name);
    if is_new || protections != now.check_listener_protections(name) {
        protections.map_err(|error| error.to_string())?;
    }
    if is_new && endpoint.protocol.uses_tls() {
        Tls::check_added(next, name)?;
    }
    Ok(())
}

/// Checks that the address of a listener is free, unless a listener in `now` has its port.
fn check_address(now: &BrokerConfig, endpoint: &Endpoint) -> Result<(), StartError> {
    let is_held = |it: &Endpoint| it == endpoint || (it.port == endpoint.port && it.port != 0);
    if now.listeners.listeners.iter().any(is_held) {
        return Ok(());
    }
    let address = resolve(endpoint)?;
    probe(address).map_err(|source| StartError::Bind { address, source })
}

impl ConfigCheck for ListenerCheck {
    fn check(&self, proposed: &BrokerConfig, keys: &[&str]) -> Result<(), String> {
        self.tls.check(proposed, keys)?;
        let now = self.node.upgrade().ok_or("The node has stopped")?.config();
        for endpoint in proposed.listeners.broker_listeners() {
            check_settings(&self.sasl, (&now, proposed), endpoint)
                .and_then(|()| check_address(&now, endpoint).map_err(|it| it.to_string()))
                .map_err(|reason| format!("Listener {}: {reason}", endpoint.listener))?;
        }
        Ok(())
    }
}

//! The check of a dynamic change of this node's listeners, before the controller stores it.

use std::sync::{Arc, Weak};

use ottla_config::{BrokerConfig, Endpoint};
use ottla_node::{ConfigCheck, Node};

use crate::{
    network::{sasl::Sasl, sockets::bind_one, tls::Tls},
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

    /// Checks only what changes, so that a stored fault does not block other changes.
    fn check_listener(
        &self,
        (now, next): (&BrokerConfig, &BrokerConfig),
        endpoint: &Endpoint,
    ) -> Result<(), String> {
        let (name, before) = (&endpoint.listener, &now.listeners.listeners);
        let is_new = !before.contains(endpoint);
        if endpoint.protocol.uses_sasl()
            && (is_new || now.dynamic_sasl(name) != next.dynamic_sasl(name))
        {
            self.sasl.check(next, name)?;
        }
        if !is_new {
            return Ok(());
        }
        next.check_listener_protections(name)
            .map_err(|error| error.to_string())?;
        if endpoint.protocol.uses_tls() {
            Tls::check_added(next, name)?;
        }
        // The port may be that of a listener which the same change removes.
        if endpoint.port == 0 || before.iter().all(|it| it.port != endpoint.port) {
            bind_one(next, endpoint).map_err(|error| error.to_string())?;
        }
        Ok(())
    }
}

impl ConfigCheck for ListenerCheck {
    fn check(&self, proposed: &BrokerConfig, keys: &[&str]) -> Result<(), String> {
        self.tls.check(proposed, keys)?;
        let now = self.node.upgrade().ok_or("The node has stopped")?.config();
        for endpoint in proposed.listeners.broker_listeners() {
            self.check_listener((&now, proposed), endpoint)
                .map_err(|reason| format!("Listener {}: {reason}", endpoint.listener))?;
        }
        Ok(())
    }
}

//! The SASL servers of a node's listeners, and its logins to other nodes.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_config::{BrokerConfig, ConfigMap, Endpoint, SecurityProtocol};
use ottla_login::System;
use ottla_security::sasl::{Client, ConfigError, Mechanism, Server};
use tracing::warn;

use super::peers::PeerLogin;

#[derive(Debug)]
pub(crate) struct Sasl {
    /// By the name of the listener.
    servers: BTreeMap<String, Arc<Server>>,
    pub(crate) to_brokers: Option<Arc<PeerLogin>>,
    pub(crate) to_controllers: Option<Arc<PeerLogin>>,
    /// How long a client may take for its first login.
    pub(crate) timeout: Duration,
    /// How long the answer to a failed login is held back.
    pub(crate) failure_delay: Duration,
}

impl Sasl {
    /// Reads and checks all credentials and keys.
    pub(crate) fn load(config: &BrokerConfig) -> Result<Self, ConfigError> {
        let (listeners, roles) = (&config.listeners, &config.identity.roles);
        let system = System::from_environment();
        let own = listeners.listeners.iter().map(|it| &it.listener);
        let mut protocols = own
            .chain(listeners.controller_names.first())
            .filter_map(|name| listeners.protocol_of(name));
        match protocols.any(SecurityProtocol::uses_sasl) {
            true => system.check_sasl()?,
            false => system.check()?,
        }
        let (settings, host) = (config.sasl(), system.shared());
        let mut servers = BTreeMap::new();
        for endpoint in &listeners.listeners {
            if !endpoint.protocol.uses_sasl() {
                warn_of_unused(endpoint, &settings.properties);
                continue;
            }
            let server = Server::new(&endpoint.listener, &settings.properties, &host)?;
            server.warnings().iter().for_each(|it| warn!("{it}"));
            servers.insert(endpoint.listener.clone(), Arc::new(server));
        }
        let client = |listener: Option<&String>, mechanism_key| {
            let uses_sasl = |name: &&String| {
                listeners
                    .protocol_of(name)
                    .is_some_and(SecurityProtocol::uses_sasl)
            };
            let client =
                |name: &String| Client::of_node(name, mechanism_key, &settings.properties, &host);
            listener.filter(uses_sasl).map(client).transpose()
        };
        let inter_broker = roles.broker.then_some(&listeners.inter_broker);
        let to_brokers = client(inter_broker, "sasl.mechanism.inter.broker.protocol")?;
        let to_controllers = client(
            listeners.controller_names.first(),
            "sasl.mechanism.controller.protocol",
        )?;
        if roles.controller
            && matches!(
                to_controllers.as_ref().map(Client::mechanism),
                Some(Mechanism::Scram(_))
            )
        {
            warn!(
                "With SCRAM in sasl.mechanism.controller.protocol, a quorum of several controllers cannot form: they \
                 learn the credentials from the metadata log, which needs the quorum."
            );
        }
        let shared = |client| Arc::new(PeerLogin::new(client));
        Ok(Self {
            servers,
            to_brokers: to_brokers.map(shared),
            to_controllers: to_controllers.map(shared),
            timeout: settings.timeout,
            failure_delay: settings.failure_delay,
        })
    }

    /// The server of a listener, if that uses SASL.
    pub(crate) fn server(&self, listener: &str) -> Option<&Arc<Server>> {
        self.servers.get(listener)
    }
}

/// Warns about the SASL keys of a listener without SASL, whose operator may believe that it is protected.
fn warn_of_unused(endpoint: &Endpoint, properties: &ConfigMap) {
    let (name, protocol) = (&endpoint.listener, endpoint.protocol);
    let prefix = format!("listener.name.{}.", name.to_lowercase());
    for key in properties.keys() {
        if key
            .strip_prefix(&prefix)
            .is_some_and(|it| it.contains("sasl."))
        {
            warn!("{key} has no effect: listener {name} uses {protocol}, and asks for no login.");
        }
    }
}

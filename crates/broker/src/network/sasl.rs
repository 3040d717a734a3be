//! The SASL servers of a node's listeners, and its logins to other nodes.

use std::{collections::BTreeMap, fmt, sync::Arc, time::Duration};

use ottla_config::{BrokerConfig, ConfigMap, SecurityProtocol};
use ottla_login::System;
use ottla_security::{
    provider::Provider,
    sasl::{Client, ConfigError, Host, Mechanism, Server},
};
use parking_lot::RwLock;
use tracing::warn;

use super::{grants::Grants, peers::PeerLogin};
use crate::error::StartError;

const INTER_BROKER_MECHANISM: &str = "sasl.mechanism.inter.broker.protocol";

#[derive(Debug)]
pub(crate) struct Sasl {
    /// By the name of the listener. An entry stays until the last connection of its listener has ended, since a
    /// connection without one needs no login.
    servers: RwLock<BTreeMap<String, Current>>,
    host: Arc<dyn Host>,
    pub(crate) grants: Grants,
    pub(crate) to_brokers: Option<Arc<PeerLogin>>,
    pub(crate) to_controllers: Option<Arc<PeerLogin>>,
    /// How long a client may take for its first login.
    pub(crate) timeout: Duration,
    /// How long the answer to a failed login is held back.
    pub(crate) failure_delay: Duration,
}

/// The server of a listener, and the dynamic settings from which it was created.
struct Current {
    server: Arc<Server>,
    dynamic: ConfigMap,
}

/// Leaves out the settings, which have passwords.
impl fmt::Debug for Current {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.server.fmt(f)
    }
}

impl Sasl {
    /// Reads and checks all credentials and keys of the static configuration. Adds what is unusable to `obstacles`; the
    /// result must then serve no listener.
    pub(crate) fn load(config: &BrokerConfig, obstacles: &mut Vec<StartError>) -> Self {
        let (listeners, roles) = (&config.listeners, &config.identity.roles);
        let system = System::from_environment();
        let own = listeners.listeners.iter().map(|it| &it.listener);
        let mut protocols = own
            .chain(listeners.controller_names.first())
            .filter_map(|name| listeners.protocol_of(name));
        let options = match protocols.any(SecurityProtocol::uses_sasl) {
            true => system.check_sasl(),
            false => system.check(),
        };
        let mut errors = Vec::from_iter(options.err());
        let (settings, host) = (config.sasl(), system.shared());
        let mut servers = BTreeMap::new();
        for endpoint in &listeners.listeners {
            if !endpoint.protocol.uses_sasl() {
                continue;
            }
            match Server::new(&endpoint.listener, &settings.properties, &host) {
                Ok(server) => {
                    server.warnings().iter().for_each(|it| warn!("{it}"));
                    let (server, dynamic) = (Arc::new(server), ConfigMap::new());
                    servers.insert(endpoint.listener.clone(), Current { server, dynamic });
                }
                Err(error) => errors.push(error),
            }
        }
        let mut client = |listener: Option<&String>, mechanism_key| {
            let uses_sasl = |name: &&String| {
                listeners
                    .protocol_of(name)
                    .is_some_and(SecurityProtocol::uses_sasl)
            };
            let name = listener.filter(uses_sasl)?;
            let client = Client::of_node(name, mechanism_key, &settings.properties, &host);
            // The server and the client of a listener read the same JAAS entry.
            let mut add = |error: ConfigError| {
                if errors.iter().all(|it| it.key != error.key) {
                    errors.push(error);
                }
            };
            client.map_err(&mut add).ok()
        };
        let inter_broker = roles.broker.then_some(&listeners.inter_broker);
        let to_brokers = client(inter_broker, INTER_BROKER_MECHANISM);
        let to_controllers = client(
            listeners.controller_names.first(),
            "sasl.mechanism.controller.protocol",
        );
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
        obstacles.extend(errors.into_iter().map(StartError::from));
        let shared = |client| Arc::new(PeerLogin::new(client));
        Self {
            servers: RwLock::new(servers),
            host,
            grants: Grants::default(),
            to_brokers: to_brokers.map(shared),
            to_controllers: to_controllers.map(shared),
            timeout: settings.timeout,
            failure_delay: settings.failure_delay,
        }
    }

    /// The server of a listener, if that uses SASL.
    pub(crate) fn server(&self, listener: &str) -> Option<Arc<Server>> {
        Some(Arc::clone(&self.servers.read().get(listener)?.server))
    }

    /// The endpoints of OAuth providers, each with the name of its listener.
    pub(super) fn providers(&self) -> Vec<(String, Arc<dyn Provider>)> {
        let servers = self.servers.read();
        let all = servers.iter().flat_map(|(name, current)| {
            current
                .server
                .providers()
                .into_iter()
                .map(|it| (name.clone(), it))
        });
        all.collect()
    }

    /// Whether a listener already has the SASL settings of `config`.
    pub(crate) fn is_current(&self, config: &BrokerConfig, listener: &str) -> bool {
        let servers = self.servers.read();
        let current = servers.get(listener).map(|it| &it.dynamic);
        config
            .dynamic_sasl(listener)
            .is_ok_and(|it| Some(&it) == current)
    }

    /// Checks that [`Self::apply`] would succeed, and that the broker could still log in to itself.
    pub(crate) fn check(&self, config: &BrokerConfig, listener: &str) -> Result<(), String> {
        match self.create(config, listener)? {
            (current, Some(client)) if current.server.refuses_password_of(&client) => Err(
                "the broker's own username and password match no user_NAME option of its JAAS entry".to_owned(),
            ),
            _ => Ok(()),
        }
    }

    /// Uses the static and dynamic settings of `config` for the next logins on a listener, and for this broker's own
    /// logins there. It may wait for an OAuth provider.
    pub(crate) fn apply(&self, config: &BrokerConfig, listener: &str) -> Result<(), String> {
        let (current, client) = self.create(config, listener)?;
        current
            .server
            .warnings()
            .iter()
            .for_each(|it| warn!("{it}"));
        self.servers.write().insert(listener.to_owned(), current);
        if let Some((login, client)) = self.to_brokers.as_ref().zip(client) {
            login.set_client(client);
        }
        Ok(())
    }

    /// Forgets a listener that has no connections any more.
    pub(crate) fn remove(&self, listener: &str) {
        self.servers.write().remove(listener);
    }

    /// The server of a listener and, for the inter-broker listener, this broker's client.
    fn create(
        &self,
        config: &BrokerConfig,
        listener: &str,
    ) -> Result<(Current, Option<Client>), String> {
        let dynamic = config.dynamic_sasl(listener).map_err(|it| it.to_string())?;
        let mut properties = config.sasl().properties;
        properties.extend(dynamic.clone());
        let create = || {
            System::from_environment().check_sasl()?;
            let server = Arc::new(Server::new(listener, &properties, &self.host)?);
            let client = (listener == config.listeners.inter_broker).then(|| {
                Client::of_node(listener, INTER_BROKER_MECHANISM, &properties, &self.host)
            });
            Ok((Current { server, dynamic }, client.transpose()?))
        };
        create().map_err(|error: ConfigError| error.to_string())
    }
}

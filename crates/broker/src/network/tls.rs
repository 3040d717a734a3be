//! The TLS contexts of a node's listeners and of its connections to other nodes, and their rotation.

mod expiry;

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    sync::Arc,
    time::Duration,
};

use ottla_config::{BrokerConfig, ConfigMap, SecurityProtocol};
use ottla_login::{System, TlsRole};
use ottla_net::{Listener, Server, Service, TlsOptions};
use ottla_node::{
    ConfigCheck,
    health::{HealthSource, Problem, Severity},
};
use ottla_security::{MappingRules, Principal};
use ottla_tls::{ConfigError, Context, RotationRules, Settings};
pub(crate) use ottla_tls::{SharedContext, TlsError};
use ottla_types::{Mono, text::Quoted};
use parking_lot::RwLock;
use tracing::{error, info, warn};

use crate::{clock::Clock, error::StartError};

const CRL_LOCATION: &str = "ottla.ssl.crl.location";
const MAPPING_RULES: &str = "ssl.principal.mapping.rules";
/// The settings that a listener reads only when it is opened.
const READ_ONCE: [&str; 3] = [
    MAPPING_RULES,
    "ssl.allow.dn.changes",
    "ssl.allow.san.changes",
];
/// The name of the admin listener. The names of Kafka's listeners are in upper case.
pub(crate) const ADMIN_LISTENER: &str = "admin";

/// The listeners that use TLS, by name.
#[derive(Debug)]
pub(crate) struct Tls {
    /// An entry stays until the last connection of its listener has ended.
    listeners: RwLock<BTreeMap<String, Arc<ListenerTls>>>,
    handshake_timeout: Duration,
    clock: Clock,
}

#[derive(Debug)]
struct ListenerTls {
    context: SharedContext,
    /// `None` for the admin listener.
    protocol: Option<SecurityProtocol>,
    /// False for the controllers' listener on a node that is only a broker.
    is_served: bool,
    /// Whether it comes from the dynamic configuration.
    is_added: bool,
    is_of_controllers: bool,
    /// The settings with which the listener was opened.
    fixed: ConfigMap,
    /// `None` with SASL, whose login decides the principal.
    mapping: Option<MappingRules>,
    rotation: RotationRules,
}

impl Tls {
    /// Reads and checks the stores of the static configuration. Adds what is unusable to `obstacles`; the result must
    /// then serve no listener.
    pub(crate) fn load(
        config: &BrokerConfig,
        clock: Clock,
        obstacles: &mut Vec<StartError>,
    ) -> Self {
        let tls = Self {
            listeners: RwLock::default(),
            handshake_timeout: config.sasl().timeout,
            clock,
        };
        let own = config.listeners.listeners.iter().map(|it| &it.listener);
        let uses_tls = |name: &&String| {
            let protocol = config.listeners.protocol_of(name);
            protocol.is_some_and(SecurityProtocol::uses_tls)
        };
        let of_kafka = own.chain(config.listeners.controller_names.first());
        let admin = config.admin.tls.then(|| ADMIN_LISTENER.to_owned());
        let mut seen = BTreeSet::new();
        for name in of_kafka.filter(uses_tls).chain(&admin) {
            if seen.insert(name)
                && let Err(reason) = tls.add(config, name)
            {
                let listener = name.clone();
                obstacles.push(StartError::Tls { listener, reason });
            }
        }
        tls
    }

    /// Checks that [`Self::add`] would succeed.
    pub(crate) fn check_added(config: &BrokerConfig, listener: &str) -> Result<(), String> {
        ListenerTls::load(config, listener).map(drop)
    }

    /// Reads the stores of a listener that is not served yet.
    pub(crate) fn add(&self, config: &BrokerConfig, listener: &str) -> Result<(), String> {
        let loaded = ListenerTls::load(config, listener)?;
        describe(listener, &loaded.context.current(), self.clock);
        let mut listeners = self.listeners.write();
        listeners.insert(listener.to_owned(), Arc::new(loaded));
        Ok(())
    }

    /// Forgets a listener that has no connections any more.
    pub(crate) fn remove(&self, listener: &str) {
        self.listeners.write().remove(listener);
    }

    fn all(&self) -> BTreeMap<String, Arc<ListenerTls>> {
        self.listeners.read().clone()
    }

    /// The listeners that `config` neither removes nor gives another protocol.
    fn kept_by(&self, config: &BrokerConfig) -> BTreeMap<String, Arc<ListenerTls>> {
        let (mut all, next) = (self.all(), &config.listeners);
        all.retain(|name, it| {
            let exists = !it.is_added || next.listeners.iter().any(|it| it.listener == *name);
            it.protocol.is_none() || (exists && it.protocol == next.protocol_of(name))
        });
        all
    }

    /// Serves a listener until `stopped` completes, with TLS if it uses that.
    pub(crate) async fn serve(
        &self,
        server: &Server<impl Service>,
        listener: Listener,
        stopped: impl Future<Output = ()>,
    ) -> io::Result<()> {
        match self.client(listener.name()) {
            Some(context) => {
                let options = TlsOptions::new(context, self.handshake_timeout);
                server.serve_tls(listener, options, stopped).await
            }
            None => server.serve(listener, stopped).await,
        }
    }

    /// The context for connections to this listener of other nodes, if it uses TLS.
    pub(crate) fn client(&self, listener: &str) -> Option<SharedContext> {
        Some(self.listeners.read().get(listener)?.context.clone())
    }

    /// The current context of each listener, by its name.
    #[cfg(feature = "console")]
    pub(crate) fn contexts(&self) -> impl Iterator<Item = (String, Arc<Context>)> {
        let listeners = self.all().into_iter();
        listeners.map(|(name, it)| (name, it.context.current()))
    }

    /// The principal for a client certificate; `None` on a SASL listener. Fails if no mapping rule matches.
    pub(crate) fn principal(
        &self,
        listener: &str,
        subject: &str,
    ) -> Result<Option<Principal>, String> {
        let listener = self.listeners.read().get(listener).cloned();
        let Some(rules) = listener.as_ref().and_then(|it| it.mapping.as_ref()) else {
            return Ok(None);
        };
        match rules.name_of(subject) {
            Some(name) => Ok(Some(Principal::user(&name))),
            None => Err(format!(
                "no rule in {MAPPING_RULES} applies to {}; the rules are [{rules}]",
                Quoted(&subject)
            )),
        }
    }

    /// Reads all stores again after a change of the dynamic configuration, since a file may have been replaced. A
    /// listener keeps its context if the new one is refused. While the node is starting, any usable store is taken.
    pub(crate) fn reload(&self, config: &BrokerConfig, is_starting: bool) {
        for (name, listener) in &self.kept_by(config) {
            let loaded = match is_starting {
                true => listener.first_context(config, name),
                false => listener.replacement(config, name),
            };
            match loaded {
                Ok(context) => {
                    if !context.has_same_certificates(&listener.context.current()) {
                        describe(name, &context, self.clock);
                    }
                    if context.admits_public_certificates() {
                        warn!("{}", lack_of_trust_store(name));
                    }
                    listener.context.replace(context);
                }
                Err(reason) => {
                    error!("Listener {name} keeps its previous TLS stores and settings: {reason}.")
                }
            }
        }
    }

    /// Applies changed revocation lists to the open connections.
    pub(crate) fn reload_revocations(&self) {
        for listener in self.all().values() {
            listener.context.reload_revocations();
        }
    }

    /// Repeats the warnings about certificates and revocation lists that expire soon, for ever. Lists may last only
    /// hours, so a new warning about one is logged within a minute.
    pub(crate) async fn watch_expiry(self: Arc<Self>) {
        let (mut since_report, mut reported) = (Duration::ZERO, BTreeMap::new());
        loop {
            tokio::time::sleep(expiry::LIST_CHECK_INTERVAL).await;
            since_report += expiry::LIST_CHECK_INTERVAL;
            let is_due = since_report >= expiry::CHECK_INTERVAL;
            for (name, listener) in &self.all() {
                let (context, now) = (listener.context.current(), self.clock.now().wall);
                let warnings = context.revocation_warnings(now.0 / 1000);
                let is_new = !warnings.is_empty() && reported.get(name) != Some(&warnings);
                if is_due || is_new {
                    expiry::report(name, &context, now);
                }
                reported.insert(name.clone(), warnings);
            }
            if is_due {
                since_report = Duration::ZERO;
            }
        }
    }
}

impl ListenerTls {
    fn load(config: &BrokerConfig, name: &str) -> Result<Self, String> {
        let listeners = &config.listeners;
        let is_served =
            name == ADMIN_LISTENER || listeners.listeners.iter().any(|it| it.listener == name);
        let properties = properties_of(config, name);
        let context = load_context(&properties, is_served).map_err(|error| error.to_string())?;

        let is_set = |key: &str| {
            properties
                .get(key)
                .is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
        };
        let rotation = RotationRules {
            allow_dn_changes: is_set("ssl.allow.dn.changes"),
            allow_san_changes: is_set("ssl.allow.san.changes"),
            is_between_nodes: config.identity.roles.broker && name == listeners.inter_broker,
        };
        if rotation.is_between_nodes {
            context
                .check_own_handshake()
                .map_err(|error| format!("Brokers could not connect to each other. {error}"))?;
        }

        let rules = properties
            .get(MAPPING_RULES)
            .map_or("DEFAULT", String::as_str);
        let rules: MappingRules = rules
            .parse()
            .map_err(|error| format!("{error} (check {MAPPING_RULES})"))?;
        let uses_sasl = listeners
            .protocol_of(name)
            .is_some_and(SecurityProtocol::uses_sasl);
        let asks_for_certificates = config
            .text("ssl.client.auth")
            .is_some_and(|it| it != "none");
        if uses_sasl
            && is_served
            && asks_for_certificates
            && !properties.contains_key("ssl.client.auth")
        {
            warn!(
                "ssl.client.auth has no effect on the SASL_SSL listener {name}. To ask its clients for certificates, \
                 set listener.name.{}.ssl.client.auth.",
                name.to_lowercase()
            );
        }
        Ok(Self {
            context: SharedContext::new(context),
            protocol: listeners
                .protocol_of(name)
                .filter(|_| name != ADMIN_LISTENER),
            is_served,
            is_added: config.is_added_listener(name),
            is_of_controllers: listeners.controller_names.iter().any(|it| it == name),
            fixed: properties,
            mapping: (!uses_sasl).then_some(rules),
            rotation,
        })
    }

    /// Loads the context of `config`, and checks that it may replace the current one.
    fn replacement(&self, config: &BrokerConfig, name: &str) -> Result<Context, ConfigError> {
        let context = load_context(&properties_of(config, name), self.is_served)?;
        let current = self.context.current();
        current.check_replacement(&context, self.rotation)?;
        // A node that is cut off from the controllers cannot be reconfigured.
        if self.is_of_controllers && current.check_own_handshake().is_ok() {
            context.check_own_handshake()?;
        }
        Ok(context)
    }

    /// Loads the context of the dynamic configuration at the start. If its stores are unusable, the static ones stay.
    /// Its revocation lists apply in any case: while they are unusable, every peer is refused.
    fn first_context(&self, config: &BrokerConfig, name: &str) -> Result<Context, ConfigError> {
        let load = |properties: &ConfigMap| {
            let mut settings = settings_of(properties, self.is_served)?;
            settings.is_stored = true;
            context_of(&settings, self.is_served)
        };
        let dynamic = properties_of(config, name);
        load(&dynamic).or_else(|reason| {
            let Some(location) = dynamic.get(CRL_LOCATION) else {
                return Err(reason);
            };
            error!("Listener {name} keeps its previous TLS stores and settings, except for {CRL_LOCATION}: {reason}.");
            let mut fixed = self.fixed.clone();
            fixed.insert(CRL_LOCATION.to_owned(), location.clone());
            load(&fixed)
        })
    }
}

/// The report about a listener whose stored `ssl.client.auth` has no trust store.
fn lack_of_trust_store(listener: &str) -> String {
    format!(
        "Listener {listener} has a dynamic ssl.client.auth but no trust store, so a client can log in with a certificate of any \
         public authority. Set listener.name.{}.ssl.truststore.location in the node's file, and restart the node.",
        listener.to_lowercase()
    )
}

impl HealthSource for Tls {
    fn report(&self, _: Mono, problems: &mut Vec<Problem>) {
        for (name, listener) in self.all() {
            if listener.context.current().admits_public_certificates() {
                let text = lack_of_trust_store(&name);
                problems.push(Problem::new(
                    Severity::Degraded,
                    "a listener lacks a trust store",
                    text,
                ));
            }
        }
    }
}

impl ConfigCheck for Tls {
    fn check(&self, proposed: &BrokerConfig, keys: &[&str]) -> Result<(), String> {
        for (name, listener) in &self.kept_by(proposed) {
            let prefix = format!("listener.name.{}.", name.to_lowercase());
            let is_own = |key: &&str| {
                let key = key.strip_prefix(&prefix).unwrap_or(key);
                key.starts_with("ssl.") || key.starts_with("ottla.ssl.")
            };
            let properties = properties_of(proposed, name);
            if let Some(key) = READ_ONCE.iter().find(|it| {
                properties.get(**it) != listener.fixed.get(**it)
                    && keys.contains(&&*format!("{prefix}{it}"))
            }) {
                return Err(format!(
                    "{prefix}{key} cannot be updated for existing listener {name}. Remove the listener, and add it again"
                ));
            }
            if keys.iter().any(is_own) {
                listener
                    .replacement(proposed, name)
                    .map_err(|error| refusal(&prefix, &error))?;
            }
        }
        Ok(())
    }
}

/// Apache Kafka's message for a refused store, followed by the setting and the cause where that leaves them out.
fn refusal(prefix: &str, error: &ConfigError) -> String {
    const CONFIG_EXCEPTION: &str = "org.apache.kafka.common.config.ConfigException";
    let (class, detail) = match &error.cause {
        Some(cause) => (
            "org.apache.kafka.common.KafkaException",
            format!(": {cause} (check {prefix}{})", error.setting),
        ),
        None => (CONFIG_EXCEPTION, String::new()),
    };
    format!(
        "Invalid value {CONFIG_EXCEPTION}: Validation of dynamic config update of SSLFactory failed: {class}: {} for \
         configuration Invalid dynamic configuration{detail}",
        error.summary
    )
}

fn properties_of(config: &BrokerConfig, listener: &str) -> ConfigMap {
    match listener {
        ADMIN_LISTENER => config.admin_tls_properties(),
        _ => config.tls_properties(listener),
    }
}

fn load_context(properties: &ConfigMap, is_served: bool) -> Result<Context, ConfigError> {
    context_of(&settings_of(properties, is_served)?, is_served)
}

fn settings_of(properties: &ConfigMap, is_served: bool) -> Result<Settings, ConfigError> {
    let role = if is_served {
        TlsRole::Listener
    } else {
        TlsRole::Client
    };
    let get = |key: &str| properties.get(key).map(String::as_str);
    System::from_environment().tls_settings(role, get)
}

fn context_of(settings: &Settings, is_served: bool) -> Result<Context, ConfigError> {
    match is_served {
        true => Context::load_server(settings),
        false => Context::load(settings),
    }
}

/// Logs the certificate and the warnings of a new context.
fn describe(listener: &str, context: &Context, clock: Clock) {
    match context.own_certificates().next() {
        Some(own) => info!(
            "Listener {listener} uses the certificate {own}, valid until {}.",
            own.expiry()
        ),
        None => {
            info!("Connections to the listener {listener} use TLS without a client certificate.")
        }
    }
    for warning in context.warnings() {
        warn!("Listener {listener}: {warning}");
    }
    expiry::report(listener, context, clock.now().wall);
}

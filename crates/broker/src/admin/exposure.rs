//! The security requirements of a node's listeners and metrics, and the choice of a listener for the console or the registry.

use ottla_config::{BrokerConfig, Endpoint, SecurityProtocol};
use ottla_console::Console;
use ottla_metrics::{Filter, Metric, Name};
use ottla_security::sasl::Mechanism;

use crate::network::sasl::Sasl;

/// The listener through which visitors act.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Choice {
    pub(super) listener: String,
    /// The mechanisms of the login; empty if the listener has none.
    pub(super) mechanisms: Vec<Mechanism>,
    /// The listeners of which a visitor must be able to reach one.
    pub(super) entrances: Vec<Endpoint>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum NoListener {
    /// No listener suits visitors, for this reason.
    Off(String),
    /// The named listener is wrong, for this reason.
    Invalid(&'static str),
}

/// Whether the node has ACLs, or a listener for clients that authenticates them.
pub(super) fn is_secured(config: &BrokerConfig) -> bool {
    let listeners = match config.identity.roles.broker {
        true => client_listeners(config),
        false => config.listeners.listeners.iter().collect(),
    };
    config.authorizer().is_some() || listeners.iter().any(|it| authenticates(config, it))
}

/// Admits the samples that name no topic, group, link, user or client.
#[derive(Debug)]
pub(super) struct Nameless;

impl Filter for Nameless {
    fn admits(&self, metric: &Metric, _: &Name, labels: &[&str]) -> bool {
        names_in(metric, labels).next().is_none()
    }
}

/// The values among a sample's `labels` that name a topic, group, link, user or client.
pub(super) fn names_in<'a>(metric: &Metric, labels: &[&'a str]) -> impl Iterator<Item = &'a str> {
    let is_name = |label: &str| {
        [
            "topic",
            "group",
            "link",
            "user",
            "client_id",
            "transactional_id",
        ]
        .iter()
        .any(|it| label.contains(it))
    };
    let labels = metric.labels.iter().zip(labels);
    labels.filter_map(move |(label, value)| (is_name(label) && !value.is_empty()).then_some(*value))
}

/// The broker's listeners, without the inter-broker listener if there is another.
fn client_listeners(config: &BrokerConfig) -> Vec<&Endpoint> {
    let mut listeners: Vec<_> = config.listeners.broker_listeners().collect();
    let is_for_clients = |it: &&Endpoint| it.listener != config.listeners.inter_broker;
    if listeners.iter().any(is_for_clients) {
        listeners.retain(is_for_clients);
    }
    listeners
}

fn needs_certificate(config: &BrokerConfig, endpoint: &Endpoint) -> bool {
    let properties = config.tls_properties(&endpoint.listener);
    let client_auth = properties.get("ssl.client.auth");
    endpoint.protocol.uses_tls()
        && client_auth.is_some_and(|it| it.trim().eq_ignore_ascii_case("required"))
}

fn authenticates(config: &BrokerConfig, endpoint: &Endpoint) -> bool {
    endpoint.protocol.uses_sasl() || needs_certificate(config, endpoint)
}

/// The mechanisms of `listener` that work over HTTP.
pub(super) fn logins(sasl: &Sasl, listener: &str) -> Vec<Mechanism> {
    let server = sasl.server(listener);
    let offered = server.iter().flat_map(|it| it.mechanisms());
    offered.filter(|it| Console::supports(*it)).collect()
}

/// Chooses the listener for visitors, or checks the `named` one. `logins` returns the mechanisms of a SASL listener that
/// work over HTTP.
pub(super) fn choose(
    config: &BrokerConfig,
    named: Option<&str>,
    logins: impl Fn(&str) -> Vec<Mechanism>,
) -> Result<Choice, NoListener> {
    let listeners = &config.listeners;
    let is_plain = |it: &Endpoint| it.protocol == SecurityProtocol::Plaintext;
    let clients = client_listeners(config);
    let candidates = match named {
        Some(name) => {
            let named = listeners
                .broker_listeners()
                .find(|it| it.listener.eq_ignore_ascii_case(name));
            let named = named.ok_or(NoListener::Invalid(
                "the broker has no such listener for clients",
            ))?;
            let is_back_door = !clients.contains(&named) && !authenticates(config, named);
            if is_back_door && !clients.iter().copied().all(is_plain) {
                return Err(NoListener::Invalid(
                    "that inter-broker listener has no authentication, while clients use secured listeners",
                ));
            }
            vec![named]
        }
        // All listeners grant the same, and only the inter-broker addresses are sure to be reachable from here.
        None if listeners.broker_listeners().all(is_plain) => {
            return Ok(Choice {
                listener: listeners.inter_broker.clone(),
                mechanisms: Vec::new(),
                entrances: clients.into_iter().cloned().collect(),
            });
        }
        None if clients.iter().any(|it| authenticates(config, it)) => clients
            .into_iter()
            .filter(|it| authenticates(config, it))
            .collect(),
        None => clients,
    };
    let mut reasons = Vec::new();
    for endpoint in candidates {
        let name = &endpoint.listener;
        let mechanisms = logins(name);
        if needs_certificate(config, endpoint) {
            reasons.push(format!("the listener {name} requires a client certificate"));
        } else if endpoint.protocol.uses_sasl() && mechanisms.is_empty() {
            reasons.push(format!("the listener {name} offers only Kerberos"));
        } else {
            return Ok(Choice {
                listener: name.clone(),
                mechanisms,
                entrances: vec![endpoint.clone()],
            });
        }
    }
    Err(NoListener::Off(reasons.join(", and ")))
}

#[cfg(test)]
mod tests {
    use ottla_config::Sources;

    use super::*;

    /// The choice among `listeners`, of which the first is the inter-broker listener.
    fn choice(listeners: &[&str], named: Option<&str>) -> String {
        let addresses = listeners.iter().chain(&["CONTROLLER"]).zip(1..);
        let addresses: Vec<_> = addresses
            .map(|(name, port)| format!("{name}://localhost:{port}"))
            .collect();
        let protocols = "CONTROLLER:PLAINTEXT,OPEN:PLAINTEXT,HOST:PLAINTEXT,TLS:SSL,MTLS:SSL,LOGIN:SASL_SSL,\
                         KERBEROS:SASL_PLAINTEXT,BOTH:SASL_SSL";
        let settings = [
            ("listeners", &*addresses.join(",")),
            ("listener.security.protocol.map", protocols),
            ("inter.broker.listener.name", listeners[0]),
            ("listener.name.mtls.ssl.client.auth", "required"),
            ("listener.name.both.ssl.client.auth", "required"),
        ];
        let settings = settings.into_iter();
        let sources = Sources {
            overrides: settings
                .map(|(key, value)| (key.to_owned(), value.to_owned()))
                .collect(),
            default_log_dir: "/unused".to_owned(),
            ..Sources::default()
        };
        let logins = |name: &str| {
            Vec::from_iter(matches!(name, "LOGIN" | "BOTH").then_some(Mechanism::Plain))
        };
        match choose(&sources.load().unwrap().config, named, logins) {
            Ok(choice) => format!("{} {}", choice.listener, choice.mechanisms.len()),
            Err(NoListener::Off(_)) => "off".to_owned(),
            Err(NoListener::Invalid(_)) => "invalid".to_owned(),
        }
    }

    #[test]
    fn the_console_never_bypasses_the_authentication_of_clients() {
        for (listeners, named, expected) in [
            (&["OPEN"][..], None, "OPEN 0"),
            (&["OPEN", "HOST"], None, "OPEN 0"),
            (&["OPEN", "TLS"], None, "TLS 0"),
            (&["LOGIN"], None, "LOGIN 1"),
            (&["LOGIN", "OPEN"], None, "OPEN 0"),
            (&["OPEN", "HOST", "MTLS", "LOGIN"], None, "LOGIN 1"),
            (&["MTLS"], None, "off"),
            (&["OPEN", "MTLS"], None, "off"),
            (&["OPEN", "HOST", "KERBEROS"], None, "off"),
            (&["OPEN", "BOTH"], None, "off"),
            (&["LOGIN", "MTLS"], None, "off"),
            (&["LOGIN", "MTLS"], Some("login"), "LOGIN 1"),
            (&["OPEN", "HOST", "MTLS"], Some("HOST"), "HOST 0"),
            (&["OPEN", "LOGIN"], Some("OPEN"), "invalid"),
            (&["TLS", "LOGIN"], Some("TLS"), "invalid"),
            (&["OPEN"], Some("CONTROLLER"), "invalid"),
        ] {
            assert_eq!(
                choice(listeners, named),
                expected,
                "{listeners:?} {named:?}"
            );
        }
    }
}

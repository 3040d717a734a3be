//! Security settings that have no effect, and so leave a node more open than they ask.
//!
//! Only a setting that asks for a protection counts, such as a key store. One that merely tunes a protection, such as the
//! store's type, is a harmless leftover.

use ottla_types::text::Quoted;

use crate::{
    error::Mistake,
    near_miss,
    node::{
        authorization::{OPA_AUTHORIZER, STANDARD_AUTHORIZER},
        broker::BrokerConfig,
        listeners::{Endpoint, PROTOCOL_MAP, SecurityProtocol},
        tls::ADMIN_LISTENER,
    },
    schema::{
        table::{base_name, listener_in},
        value::split_list,
    },
};

const SERVER_HANDLER: &str = "sasl.server.callback.handler.class";

/// Values of `sasl.enabled.mechanisms` that ask for nothing: Apache Kafka's default, and the list that Bitnami's image
/// writes to every file.
const DEFAULT_MECHANISMS: [&str; 2] = ["GSSAPI", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"];

/// A protection that a setting can ask for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protection {
    Authorization,
    Tls,
    ClientCertificates,
    Login,
}

/// The kind of configuration that a setting is part of.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    Static,
    /// A later change may add the listener that a setting names.
    Dynamic,
}

impl Protection {
    /// The protection that a setting asks for, if any.
    pub(crate) fn asked_by(name: &str, text: &str) -> Option<Self> {
        let text = text.trim();
        let protection = match base_name(name) {
            _ if text.is_empty() => return None,
            "allow.everyone.if.no.acl.found" if text.eq_ignore_ascii_case("true") => return None,
            "allow.everyone.if.no.acl.found"
            | "authorizer.class.name"
            | "opa.authorizer.url"
            | "super.users" => Self::Authorization,
            "ssl.client.auth" if text.eq_ignore_ascii_case("required") => Self::ClientCertificates,
            // A client's key, which is often taken for a broker's.
            "security.protocol" if text.eq_ignore_ascii_case("SSL") => Self::Tls,
            "security.protocol" if text.to_uppercase().starts_with("SASL_") => Self::Login,
            "ottla.ssl.crl.location" | "ssl.keystore.key" | "ssl.keystore.location" => Self::Tls,
            "sasl.enabled.mechanisms"
                if name == base_name(name) && DEFAULT_MECHANISMS.contains(&text) =>
            {
                return None;
            }
            "sasl.enabled.mechanisms"
            | "sasl.jaas.config"
            | "sasl.oauthbearer.jwks.endpoint.url"
            | SERVER_HANDLER => Self::Login,
            _ => return None,
        };
        Some(protection)
    }

    /// Whether a listener with `protocol` honours a setting that names it.
    const fn is_part_of(self, protocol: SecurityProtocol) -> bool {
        match self {
            Self::Authorization => false,
            Self::Tls | Self::ClientCertificates => protocol.uses_tls(),
            Self::Login => protocol.uses_sasl(),
        }
    }

    const fn name_and_protocols(self) -> (&'static str, &'static str) {
        match self {
            Self::Login => ("SASL", "SASL_SSL or SASL_PLAINTEXT"),
            Self::Authorization | Self::Tls | Self::ClientCertificates => {
                ("TLS", "SSL or SASL_SSL")
            }
        }
    }
}

impl BrokerConfig {
    /// The mistake of a setting that asks for a protection which the node then lacks.
    pub(super) fn unmet_protection(
        &self,
        name: &str,
        text: &str,
        source: Source,
    ) -> Option<Mistake> {
        let misnamed =
            listener_in(name).and_then(|listener| self.misnamed_listener(name, listener));
        let mut mistake = match (misnamed, Protection::asked_by(name, text)) {
            (Some(mistake), _) => mistake,
            (None, Some(Protection::Authorization)) => return self.unmet_authorization(name),
            (None, asked) => {
                let protection = asked?;
                let unmet = match listener_in(name) {
                    Some(listener) => self.unmet_on_listener(name, listener, protection, source),
                    None => self.unmet_on_node(name, protection),
                };
                match unmet {
                    Some(mistake) => mistake,
                    None => return handler_without_mechanism(name),
                }
            }
        };
        mistake.depends_on_listeners = true;
        Some(mistake)
    }

    fn unmet_authorization(&self, name: &str) -> Option<Mistake> {
        let key = base_name(name);
        if key != name {
            let problem =
                format!("{name} has no effect, since an authorizer applies to the whole node");
            return Some(Mistake::meaning(name, problem, key));
        }
        let class = match key {
            "opa.authorizer.url" => OPA_AUTHORIZER,
            _ => STANDARD_AUTHORIZER,
        };
        // By default, Bitnami's chart has a super user beside an empty class and `allow.everyone.if.no.acl.found=true`.
        let is_open_on_purpose = self.layers().fixed.contains_key("authorizer.class.name")
            && self.allows_without_acls() == Ok(true);
        (!self.has_authorizer() && !is_open_on_purpose).then(|| {
            Mistake::new(
                name,
                format!(
                    "{name} has no effect without an authorizer, and every client may do everything"
                ),
                format!("Set authorizer.class.name={class}, or remove {name}."),
            )
        })
    }

    /// The mistake of a prefix that nearly names a listener. Prefixes are read only in lower case.
    fn misnamed_listener(&self, name: &str, listener: &str) -> Option<Mistake> {
        if self.protocol_for_prefix(listener).is_some() {
            return None;
        }
        let served = self.listeners.listeners.iter();
        let served = Vec::from_iter(served.map(|endpoint| endpoint.listener.to_lowercase()));
        let admin = self.admin.tls.then_some(ADMIN_LISTENER);
        let meant = near_miss(listener, served.iter().map(String::as_str).chain(admin))?;
        let rest = name.strip_prefix(&format!("listener.name.{listener}."))?;
        Some(Mistake::meaning(
            name,
            format!(
                "{} has no effect, since it names no listener in lower case",
                Quoted(name)
            ),
            &format!("listener.name.{meant}.{rest}"),
        ))
    }

    /// The protocol of the listener that reads keys with this name in their prefix. The node may not serve it.
    fn protocol_for_prefix(&self, listener: &str) -> Option<SecurityProtocol> {
        if listener == ADMIN_LISTENER && self.admin.tls {
            return Some(SecurityProtocol::Ssl);
        }
        let protocol = self.listeners.protocol_of(listener);
        protocol.filter(|_| listener == listener.to_lowercase())
    }

    fn unmet_on_listener(
        &self,
        name: &str,
        listener: &str,
        protection: Protection,
        source: Source,
    ) -> Option<Mistake> {
        let (feature, protocols) = protection.name_and_protocols();
        let mut served = self.listeners.listeners.iter();
        let is_served = served.any(|endpoint| endpoint.listener.eq_ignore_ascii_case(listener));
        let (cause, remedy) = match self.protocol_for_prefix(listener) {
            Some(protocol) if is_served => {
                if protection.is_part_of(protocol) {
                    return None;
                }
                (
                    format!("the listener uses {protocol}, without {feature}"),
                    format!("Give it the protocol {protocols} in {PROTOCOL_MAP}"),
                )
            }
            _ if listener == ADMIN_LISTENER && protection != Protection::Login => {
                if self.admin.tls {
                    return None;
                }
                (
                    "the admin listener does not use TLS".to_owned(),
                    "Set ottla.admin.tls=true".to_owned(),
                )
            }
            _ if let Some(mistake) = self.protocol_as_name(name, listener) => return Some(mistake),
            _ if source == Source::Dynamic => return None,
            // Nodes with other roles share the file, or the listener was closed.
            Some(_) => return self.unmet_on_node(name, protection),
            None => {
                let is_protected = |endpoint: &Endpoint| {
                    protection.is_part_of(endpoint.protocol)
                        && protection != Protection::ClientCertificates
                };
                if self.listeners.broker_listeners().all(is_protected) {
                    return None;
                }
                (
                    format!("there is no listener {}", Quoted(listener)),
                    "Correct the listener's name".to_owned(),
                )
            }
        };
        Some(without_effect(name, &cause, &remedy))
    }

    /// The mistake of a prefix that has a listener's protocol in place of its name.
    fn protocol_as_name(&self, name: &str, prefix: &str) -> Option<Mistake> {
        let protocol = SecurityProtocol::from_name(&prefix.to_uppercase())?;
        let rest = name.strip_prefix(&format!("listener.name.{prefix}."))?;
        let with_protocol = self
            .listeners
            .broker_listeners()
            .filter(|endpoint| endpoint.protocol == protocol);
        let mut meant = with_protocol
            .map(|endpoint| format!("listener.name.{}.{rest}", endpoint.listener.to_lowercase()));
        let layers = self.layers();
        let meant =
            meant.find(|key| !layers.fixed.contains_key(key) && !layers.own.contains_key(key))?;
        Some(Mistake::meaning(
            name,
            format!("{name} has no effect, since {protocol} is a protocol, and no listener's name"),
            &meant,
        ))
    }

    fn unmet_on_node(&self, name: &str, protection: Protection) -> Option<Mistake> {
        let protocols = self.protocols_in_use();
        let is_offered = protocols
            .iter()
            .any(|protocol| protection.is_part_of(*protocol));
        if !is_offered && name == "ssl.client.auth" && self.admin.tls {
            let remedy = format!("Set listener.name.{ADMIN_LISTENER}.{name}");
            return Some(without_effect(
                name,
                "the admin listener reads it only with a prefix",
                &remedy,
            ));
        }
        if !is_offered {
            let (feature, protocols) = protection.name_and_protocols();
            let remedy =
                format!("Give a listener the protocol {protocols} in listeners or {PROTOCOL_MAP}");
            let is_for_admin = protection == Protection::Tls && self.admin.tls;
            return (!is_for_admin)
                .then(|| without_effect(name, &format!("no listener uses {feature}"), &remedy));
        }
        if name != "ssl.client.auth" || protocols.contains(&SecurityProtocol::Ssl) {
            return None;
        }
        // KIP-684: a SASL_SSL listener reads the key only with its own prefix.
        let ignoring = self.listeners.listeners.iter().find(|endpoint| {
            endpoint.protocol.uses_tls()
                && !self.tls_properties(&endpoint.listener).contains_key(name)
        })?;
        let listener = &ignoring.listener;
        Some(without_effect(
            name,
            &format!("the SASL_SSL listener {listener} reads it only with a prefix"),
            &format!("Set listener.name.{}.{name}", listener.to_lowercase()),
        ))
    }

    /// The protocols of the listeners that the node serves, connects to or declares. A declared listener may be closed, or belong
    /// to other nodes that share the file. Sample files map each protocol to itself, which declares nothing.
    fn protocols_in_use(&self) -> Vec<SecurityProtocol> {
        let listeners = &self.listeners;
        let entries = split_list(&self.text(PROTOCOL_MAP).unwrap_or_default());
        let pairs = entries.iter().filter_map(|entry| entry.rsplit_once(':'));
        let declared = pairs
            .filter(|(name, protocol)| name != protocol)
            .map(|(name, _)| name);
        let served = listeners
            .listeners
            .iter()
            .map(|endpoint| &endpoint.listener);
        let used = served
            .chain(listeners.controller_names.first())
            .map(String::as_str);
        used.chain(declared)
            .filter_map(|name| listeners.protocol_of(name))
            .collect()
    }
}

/// Without its mechanism, the key is not read, and the default handler may accept any OAuth token.
fn handler_without_mechanism(name: &str) -> Option<Mistake> {
    let prefix = name.strip_suffix(SERVER_HANDLER)?;
    let listener = listener_in(name);
    let has_mechanism =
        listener.is_some_and(|listener| prefix != format!("listener.name.{listener}."));
    let remedy = format!(
        "Set listener.name.{}.MECHANISM.{SERVER_HANDLER}",
        listener.unwrap_or("LISTENER")
    );
    (!has_mechanism).then(|| without_effect(name, "it names no mechanism", &remedy))
}

fn without_effect(name: &str, cause: &str, remedy: &str) -> Mistake {
    Mistake::new(
        name,
        format!("{name} has no effect, since {cause}"),
        format!("{remedy}, or remove this setting."),
    )
}

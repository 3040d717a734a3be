//! The settings of the authorizer and of delegation tokens.

use ottla_security::acl::Authorizer;
use ottla_types::text::Escaped;

use super::broker::BrokerConfig;
use crate::{
    error::{ConfigError, Reason},
    schema::value::Value,
    terms::Type,
};

/// The `authorizer.class.name` that enforces ACLs.
pub(crate) const STANDARD_AUTHORIZER: &str =
    "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// The `authorizer.class.name` that asks Open Policy Agent.
pub(crate) const OPA_AUTHORIZER: &str = "org.openpolicyagent.kafka.OpaAuthorizer";

/// The `authorizer.class.name` that enforced the ACLs in ZooKeeper, by the same rules as the standard one.
pub(crate) const ZOOKEEPER_AUTHORIZER: &str = "kafka.security.authorizer.AclAuthorizer";

/// The keys that Apache Kafka's authorizer reads. They are not among the keys of its broker.
pub(crate) const AUTHORIZER_KEYS: [&str; 2] = ["allow.everyone.if.no.acl.found", "super.users"];

/// The prefix of the keys of the OPA authorizer.
const OPA_PREFIX: &str = "opa.authorizer.";

impl BrokerConfig {
    /// The authorizer, if `authorizer.class.name` is set.
    ///
    /// With the [OPA authorizer](Self::asks_opa), only its super users count. A broker does not start with an unknown
    /// class (see [`Self::missing_protections`]). For programs that skip that check, such a class turns the ACLs on.
    #[must_use]
    pub fn authorizer(&self) -> Option<Authorizer> {
        let super_users = self.text("super.users").unwrap_or_default();
        // The OPA plugin does not trim the entries.
        let entries = super_users
            .split(';')
            .filter(|it| !self.asks_opa() || *it == it.trim());
        let super_users = Vec::from_iter(entries).join(";");
        self.has_authorizer()
            .then(|| Authorizer::new(&super_users, self.allows_without_acls() == Ok(true)))
    }

    /// Whether Open Policy Agent decides about requests, in place of the ACLs.
    #[must_use]
    pub fn asks_opa(&self) -> bool {
        self.text("authorizer.class.name").as_deref() == Some(OPA_AUTHORIZER)
    }

    /// Whether the standard authorizer stands in for ZooKeeper's. A node with topics from ZooKeeper must refuse that.
    #[doc(hidden)]
    #[must_use]
    pub fn names_zookeeper_authorizer(&self) -> bool {
        self.text("authorizer.class.name").as_deref() == Some(ZOOKEEPER_AUTHORIZER)
    }

    /// Whether a key belongs to the authorizer that this node does not use.
    pub(crate) fn is_of_other_authorizer(&self, key: &str) -> bool {
        match self.asks_opa() {
            true => ["allow.everyone.if.no.acl.found", "early.start.listeners"].contains(&key),
            false => key.starts_with(OPA_PREFIX) || key.starts_with("ottla.opa."),
        }
    }

    /// Whether super users may use a listener before the ACLs are loaded (`early.start.listeners`).
    #[must_use]
    pub fn starts_early(&self, listener: &str) -> bool {
        match self.value("early.start.listeners") {
            Some(Value::List(names)) => {
                names.iter().any(|name| name.eq_ignore_ascii_case(listener))
            }
            _ => self.listeners.is_controller(listener),
        }
    }

    /// The key that signs delegation tokens; `None` if they are turned off.
    #[must_use]
    pub fn delegation_token_key(&self) -> Option<&[u8]> {
        match self.value("delegation.token.secret.key") {
            Some(Value::Secret(key)) if !key.expose().is_empty() => Some(key.expose().as_bytes()),
            _ => None,
        }
    }

    /// Checks the keys that only the authorizer reads.
    pub(crate) fn check_authorizer(&self) -> Result<(), ConfigError> {
        if self.has_authorizer() {
            self.allows_without_acls()?;
            let super_users = self.text("super.users").unwrap_or_default();
            let mut entries = super_users.split(';').map(str::trim);
            if let Some(entry) = entries.find(|it| !it.is_empty() && !it.contains(':')) {
                return Err(ConfigError::invalid(
                    "super.users",
                    entry,
                    Reason::NotAPrincipal,
                ));
            }
        }
        if self.asks_opa() {
            self.check_opa()
        } else {
            Ok(())
        }
    }

    fn check_opa(&self) -> Result<(), ConfigError> {
        const URL: &str = "opa.authorizer.url";
        const METRICS: &str = "opa.authorizer.metrics.enabled";
        let refuse = |key, value: &str, reason: &str| {
            Err(ConfigError::invalid(
                key,
                value,
                Reason::NotHonoured(reason.to_owned()),
            ))
        };
        if let Some(key) = self.unknown_keys().find(|it| it.starts_with(OPA_PREFIX)) {
            let reason = format!("The OPA authorizer has no setting {}", Escaped(key));
            return refuse("authorizer.class.name", OPA_AUTHORIZER, &reason);
        }
        if self.value(METRICS) == Some(&Value::Boolean(true)) {
            return refuse(
                METRICS,
                "true",
                "Ottla does not have the metrics of the OPA plugin",
            );
        }
        let has_trust_store = self.text("opa.authorizer.truststore.path").is_some();
        match self
            .text(URL)
            .map(|it| ottla_security::without_credentials(&it))
        {
            Some(url) if url.starts_with("https://") => Ok(()),
            Some(url) if has_trust_store => refuse(
                URL,
                &url,
                "With opa.authorizer.truststore.path, it must begin with https://",
            ),
            Some(url) if url.starts_with("http://") => Ok(()),
            Some(url) => refuse(URL, &url, "It must begin with http:// or https://"),
            None => refuse(URL, "null", "The OPA authorizer needs the URL of a rule"),
        }
    }

    pub(crate) fn has_authorizer(&self) -> bool {
        self.text("authorizer.class.name")
            .is_some_and(|class| !class.is_empty())
    }

    /// `allow.everyone.if.no.acl.found`.
    ///
    /// # Errors
    /// When the value is no boolean.
    #[doc(hidden)]
    pub fn allows_without_acls(&self) -> Result<bool, ConfigError> {
        const KEY: &str = "allow.everyone.if.no.acl.found";
        match self.text(KEY).filter(|text| !text.trim().is_empty()) {
            Some(text) => Ok(Value::parse(KEY, Type::Boolean, &text)? == Value::Boolean(true)),
            None => Ok(false),
        }
    }
}

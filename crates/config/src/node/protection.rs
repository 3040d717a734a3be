//! Settings that ask for a protection which this version does not have, such as a custom authorizer.
//!
//! The operator would wrongly assume that the node is protected. Therefore a node does not start
//! with such a setting, and refuses it as dynamic configuration.

use ottla_security::sasl::STRIMZI_PRINCIPAL_BUILDER;

use super::{
    authorization::{OPA_AUTHORIZER, STANDARD_AUTHORIZER, ZOOKEEPER_AUTHORIZER},
    broker::BrokerConfig,
};
use crate::{
    error::MissingProtection,
    schema::{
        key::Key,
        table::{base_name, find},
    },
    terms::{ConfigMap, Scope},
};

impl MissingProtection {
    /// The reason for refusing the start, with the remedy and its consequence.
    #[must_use]
    pub fn explanation(&self) -> String {
        let key = &self.key;
        let without = match base_name(key) {
            "authorizer.class.name" => {
                return format!(
                    "{key} asks for another authorizer than the built-in ones, and Ottla does not load Java plugins. \
                     Set it to {STANDARD_AUTHORIZER}, which enforces the ACLs in the cluster's metadata, or to \
                     {OPA_AUTHORIZER}, which asks Open Policy Agent. Rules that \
                     are kept elsewhere, such as in ZooKeeper, must be created as ACLs with `ottla acls`. Without an \
                     authorizer, every client may do everything."
                );
            }
            "principal.builder.class" => {
                "principals are the names from certificates and logins, so ACLs for the builder's principals, including \
                 those that deny, may no longer match"
            }
            "create.topic.policy.class.name" => {
                "only ACLs and the ottla.topic.policy.* settings limit which topics clients create"
            }
            "alter.config.policy.class.name" => {
                "only ACLs and ottla.topic.policy.configs limit which configurations clients change"
            }
            "client.quota.callback.class" => {
                "only the quotas that are set with `ottla configs` apply"
            }
            _ => "the node runs without this protection",
        };
        let is_plugin = key.ends_with(".class") || key.ends_with(".class.name");
        let cause = if is_plugin {
            " Ottla does not load Java plugins."
        } else {
            ""
        };
        format!("{self}.{cause} The node starts without the setting, but then {without}.")
    }
}

impl BrokerConfig {
    /// The settings of file, environment and command line that ask for a protection which this version does
    /// not have.
    #[must_use]
    pub fn missing_protections(&self) -> Vec<MissingProtection> {
        let given = self.layers().fixed.iter();
        let missing = given.filter_map(|(name, text)| {
            let key = find(Scope::Broker, base_name(name))?;
            let protection = match name.strip_prefix("listener.name.") {
                None => key.missing_protection,
                Some(rest) if self.has_listener(rest.split('.').next()?) => key.missing_protection,
                Some(_) => None,
            };
            missing(name, key, text, protection?)
        });
        missing.collect()
    }

    fn has_listener(&self, name: &str) -> bool {
        let mut listeners = self.listeners.listeners.iter();
        listeners.any(|own| own.listener.eq_ignore_ascii_case(name))
    }
}

/// Refuses dynamic configuration that asks for a protection which this version does not have.
pub(crate) fn check_dynamic(configs: &ConfigMap) -> Result<(), MissingProtection> {
    for (name, text) in configs {
        let Some(key) = find(Scope::Broker, base_name(name)) else {
            continue;
        };
        let asked = key.missing_protection;
        if let Some(missing) = asked.and_then(|protection| missing(name, key, text, protection)) {
            return Err(missing);
        }
    }
    Ok(())
}

/// The missing protection, unless the value is empty or the default, which ask for none.
fn missing(
    name: &str,
    key: &Key,
    text: &str,
    protection: &'static str,
) -> Option<MissingProtection> {
    // The name of an unknown class does not parse.
    let asks = !text.trim().is_empty() && key.parse(text).ok() != Some(key.default_value());
    let is_built_in = matches!(
        (key.name, text.trim()),
        (
            "authorizer.class.name",
            STANDARD_AUTHORIZER | OPA_AUTHORIZER | ZOOKEEPER_AUTHORIZER
        ) | ("principal.builder.class", STRIMZI_PRINCIPAL_BUILDER)
    );
    (asks && !is_built_in).then(|| MissingProtection {
        key: name.to_owned(),
        protection,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Sources, validate_dynamic_broker};

    fn map(key: &str, value: &str) -> ConfigMap {
        [(key.to_owned(), value.to_owned())].into()
    }

    /// The keys whose protection is missing in a node that is started with a setting.
    fn missing_with(key: &str, value: &str) -> Vec<String> {
        let sources = Sources {
            overrides: map(key, value).into_iter().collect(),
            ..Sources::default()
        };
        let missing = sources.load().unwrap().config.missing_protections();
        missing.iter().map(|missing| missing.key.clone()).collect()
    }

    #[test]
    fn settings_whose_protection_is_missing_are_found() {
        for (key, value) in [
            (
                "authorizer.class.name",
                "kafka.security.auth.SimpleAclAuthorizer",
            ),
            ("create.topic.policy.class.name", "kafka.Policy"),
            ("alter.config.policy.class.name", "kafka.Policy"),
            ("principal.builder.class", "kafka.Builder"),
            ("client.quota.callback.class", "kafka.Quotas"),
            ("listener.name.plaintext.principal.builder.class", "a.B"),
        ] {
            assert_eq!(missing_with(key, value), [key]);
        }
    }

    #[test]
    fn a_refusal_states_the_consequence_of_its_remedy() {
        let explained = |key: &str, value| {
            let sources = Sources {
                overrides: map(key, value).into_iter().collect(),
                ..Sources::default()
            };
            sources.load().map_or_else(
                |error| error.to_string(),
                |it| it.config.missing_protections()[0].explanation(),
            )
        };
        for class in ["kafka.security.auth.SimpleAclAuthorizer", "com.acme.Opa"] {
            let text = explained("authorizer.class.name", class);
            assert!(
                text.contains(&format!("Set it to {STANDARD_AUTHORIZER}")),
                "{text}"
            );
            assert!(text.ends_with("every client may do everything."), "{text}");
        }
        for key in [
            "principal.builder.class",
            "create.topic.policy.class.name",
            "alter.config.policy.class.name",
            "client.quota.callback.class",
        ] {
            for class in ["kafka.Plugin", "com.acme.Plugin"] {
                let text = explained(key, class);
                assert!(text.contains("does not load Java plugins"), "{text}");
                assert!(!text.contains("without this protection"), "{text}");
            }
        }
    }

    #[test]
    fn settings_that_ask_for_nothing_are_no_obstacle() {
        for (key, value) in [
            ("authorizer.class.name", ""),
            ("authorizer.class.name", STANDARD_AUTHORIZER),
            ("principal.builder.class", STRIMZI_PRINCIPAL_BUILDER),
            ("ssl.client.auth", "none"),
            ("ssl.keystore.location", "/x"),
            ("sasl.enabled.mechanisms", "PLAIN"),
            ("max.connections", "10"),
            ("listener.name.plaintext.max.connections", "10"),
            ("max.connection.creation.rate", "10"),
            ("listener.name.elsewhere.ssl.client.auth", "required"),
        ] {
            assert_eq!(missing_with(key, value), [""; 0], "{key}");
        }
    }

    #[test]
    fn the_settings_of_opa_are_checked_and_those_of_the_other_authorizer_get_a_warning() {
        let load = |class: &str, settings: &str| {
            let settings = format!("authorizer.class.name={class} {settings}");
            let overrides = settings
                .split(' ')
                .map(|it| crate::parse_override(it).unwrap());
            let sources = Sources {
                overrides: overrides.collect(),
                ..Sources::default()
            };
            sources.load()
        };
        let both = "opa.authorizer.url=http://opa allow.everyone.if.no.acl.found=true";
        for (class, idle) in [
            (OPA_AUTHORIZER, "allow.everyone"),
            (STANDARD_AUTHORIZER, "opa.authorizer.url"),
        ] {
            let loaded = load(class, both).unwrap();
            assert_eq!(loaded.config.missing_protections(), []);
            assert!(
                loaded
                    .warnings
                    .iter()
                    .any(|it| it.to_string().starts_with(idle)),
                "{:?}",
                loaded.warnings
            );
        }
        for setting in [
            "opa.authorizer.url=opa:8181",
            "opa.authorizer.metrics.enabled=true",
            "opa.authorizer.alow.on.error=false",
            "opa.authorizer.allow.on.error=maybe",
            "opa.authorizer.truststore.path=/store",
        ] {
            let error = load(OPA_AUTHORIZER, &format!("{both} {setting}"))
                .unwrap_err()
                .to_string();
            assert!(
                error.contains(setting.split_once('=').unwrap().0),
                "{error}"
            );
        }
        assert!(load(OPA_AUTHORIZER, "super.users=User:a").is_err());
    }

    #[test]
    fn a_running_node_refuses_them_too() {
        let node = Sources::default().load().unwrap().config;
        let change = |key, value| validate_dynamic_broker(&node, true, &map(key, value));
        for key in [
            "principal.builder.class",
            "listener.name.a.principal.builder.class",
        ] {
            let text = format!(
                "{key} asks for principals of a custom builder, which Ottla does not have yet"
            );
            assert_eq!(change(key, "kafka.Builder").unwrap_err().to_string(), text);
            assert_eq!(change(key, STRIMZI_PRINCIPAL_BUILDER), Ok(()));
        }
    }
}

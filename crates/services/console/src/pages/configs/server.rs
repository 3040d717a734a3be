//! The settings that a server describes as changeable, but refuses or ignores.

use ottla_client::{Admin, ClientError, ConfigResource};
use ottla_config::{Key, Scope, Type};

use super::catalog;

/// The feature with which all brokers must have the same `min.insync.replicas` (KIP-966).
const ELIGIBLE_LEADERS: &str = "eligible.leader.replicas.version";

/// The properties of the server that decide which settings of a resource it accepts. One that is unknown counts as
/// false: the setting is then offered, and its preview asks the server.
#[derive(Clone, Copy)]
pub(super) struct Server {
    scope: Scope,
    is_ottla: bool,
    has_eligible_leaders: bool,
}

/// The keys whose documentation names Ottla. The protocol has no field for the name of a server.
fn identifying_keys(scope: Scope) -> Vec<&'static str> {
    let keys = ottla_config::keys(scope).iter();
    keys.filter(|it| !it.hidden && it.doc.contains("Ottla"))
        .map(|it| it.name)
        .collect()
}

impl Server {
    pub(super) async fn of(admin: &Admin, resource: &ConfigResource) -> Self {
        let scope = catalog::scope(resource);
        let keys = identifying_keys(scope);
        let (texts, features) = tokio::join!(
            admin.config_documentation(resource, &keys),
            admin.describe_features(None)
        );
        let unknown = |error: ClientError| {
            tracing::debug!("Console: the settings that the server refuses are unknown: {error}");
            false
        };
        Self {
            scope,
            is_ottla: texts
                .map_or_else(unknown, |it| it.values().any(|text| text.contains("Ottla"))),
            has_eligible_leaders: features.map_or_else(unknown, |it| {
                it.levels
                    .get(ELIGIBLE_LEADERS)
                    .is_some_and(|level| level.finalized > 0)
            }),
        }
    }

    /// The reason why the console offers no new value for `key`.
    pub(super) fn refusal(self, key: &Key) -> Option<&'static str> {
        let has_prefix = |prefixes: &[&str]| prefixes.iter().any(|it| key.name.starts_with(it));
        match key.name {
            "min.insync.replicas" if self.scope == Scope::Broker && self.has_eligible_leaders => {
                Some(
                    "Can be set only for a topic, or for all brokers with ottla configs --entity-default.",
                )
            }
            _ if has_prefix(&["ssl.keystore.", "ssl.truststore."]) => {
                Some("Can be changed only for one listener, with ottla configs.")
            }
            _ if !self.is_ottla => None,
            // Turning it off deletes the topic's history, which no preview shows.
            "remote.storage.enable" => Some("Can be changed only with ottla configs."),
            name if name == "ssl.provider"
                || key.kind == Type::Class
                || key.missing_protection.is_some() =>
            {
                Some("Ottla supports only the default.")
            }
            "config.providers" => Some("Can be changed only in the broker's file, with a restart."),
            // A mistake here can lock out the console itself.
            _ if has_prefix(&["sasl.", "listeners", "listener.security."]) => {
                Some("Can be changed only with ottla configs.")
            }
            _ => None,
        }
    }

    /// The reason why the server ignores `key`.
    pub(super) fn no_effect(self, key: &Key) -> Option<String> {
        let reason = key.no_effect().filter(|_| self.is_ottla)?;
        Some(format!("No effect in Ottla: {reason}."))
    }
}

#[cfg(test)]
mod tests {
    use ottla_config::{Sources, validate_dynamic_broker};

    use super::*;

    const OTTLA: Server = Server {
        scope: Scope::Broker,
        is_ottla: true,
        has_eligible_leaders: false,
    };

    #[test]
    fn ottla_can_be_told_from_its_documentation() {
        assert!(!identifying_keys(Scope::Topic).is_empty());
        assert!(!identifying_keys(Scope::Broker).is_empty());
    }

    #[test]
    fn a_broker_accepts_the_current_value_of_each_setting_that_is_offered() {
        let node = Sources::default().load().expect("valid").config;
        for key in ottla_config::keys(Scope::Broker) {
            if key.is_dynamic() && !key.is_sensitive() && OTTLA.refusal(key).is_none() {
                let value = node.value(key.name).and_then(|it| it.to_text());
                let configs = [(key.name.to_owned(), value.unwrap_or_else(|| "1000".into()))];
                validate_dynamic_broker(&node, true, &configs.into()).expect(key.name);
            }
        }
    }

    #[test]
    fn apache_kafka_can_change_its_listeners() {
        let key = catalog::find(Scope::Broker, "listeners").expect("known");
        let kafka = Server {
            is_ottla: false,
            ..OTTLA
        };
        assert!(OTTLA.refusal(key).is_some() && kafka.refusal(key).is_none());
    }
}

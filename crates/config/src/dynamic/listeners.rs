//! Dynamic configuration of listeners and their SASL settings.
//!
//! A dynamic list repeats the static listeners, and becomes outdated when the file is edited. So it can neither change
//! their addresses and protocols, nor remove an advertised one. The controller listeners are needed to read the dynamic
//! configuration, so their SASL settings are static too.

use ottla_security::jaas::{self, Module};

use crate::{
    error::{ConfigError, ListenerError},
    node::{
        broker::BrokerConfig,
        listeners::{Endpoint, Listeners, PROTOCOL_MAP},
        protection,
        sasl::is_login_key,
    },
    properties::providers::next_reference,
    schema::table::{base_name, find, listener_in},
    terms::{ConfigMap, Scope, Type},
};

/// The options of Strimzi's handlers that name a file with a token.
const TOKEN_FILES: [&str; 2] = [
    "oauth.server.bearer.token.location",
    "oauth.access.token.location",
];

/// Whether only the node that a key is for can tell whether it fits the other settings.
pub(crate) fn is_checked_by_its_node(name: &str) -> bool {
    matches!(name, "listeners" | PROTOCOL_MAP) || is_login_key(base_name(name))
}

impl Listeners {
    fn named(&self, name: &str) -> Option<&Endpoint> {
        self.listeners.iter().find(|it| it.listener == name)
    }

    /// Checks that `next` keeps these static listeners.
    pub(super) fn check_fixed(&self, next: &Self) -> Result<(), ListenerError> {
        let own = self.listeners.iter().map(|it| &it.listener);
        for name in own.chain(&self.controller_names).cloned() {
            let mut advertised = self.effective_advertised();
            return Err(match (self.named(&name), next.named(&name)) {
                (Some(_), None) if advertised.any(|it| it.listener == name) => {
                    ListenerError::AdvertisedRemoved { name }
                }
                (Some(_), None) => continue,
                (now, then)
                    if now == then && self.protocol_of(&name) == next.protocol_of(&name) =>
                {
                    continue;
                }
                _ => ListenerError::Fixed { name },
            });
        }
        Ok(())
    }
}

impl BrokerConfig {
    /// Checks whether a running node with this configuration can change to `next`.
    ///
    /// # Errors
    /// If a listener that stays would get another address or protocol.
    pub fn check_listener_change(&self, next: &Self) -> Result<(), ConfigError> {
        for now in &self.listeners.listeners {
            let name = now.listener.clone();
            match next.listeners.named(&name) {
                Some(then) if then.protocol != now.protocol => {
                    return Err(ListenerError::OtherProtocol { name }.into());
                }
                Some(then) if then != now => {
                    return Err(ListenerError::OtherAddress { name }.into());
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// The dynamic SASL settings that apply to a listener, with their prefixes. They take precedence over the same
    /// keys in [`Self::sasl`], and include secrets.
    ///
    /// # Errors
    /// - A value names a Java plugin. Without it, other passwords would count.
    /// - A value refers to a config provider. It would otherwise be taken literally, as a password for instance.
    /// - A JAAS entry names a token file, whose content would be sent to a URL of the entry.
    pub fn dynamic_sasl(&self, listener: &str) -> Result<ConfigMap, ConfigError> {
        let mut properties = ConfigMap::new();
        for (name, text) in self.dynamic_keys_of(listener) {
            let key = find(Scope::Broker, base_name(name)).filter(|it| is_login_key(it.name));
            let Some(key) = key.filter(|it| it.no_effect().is_none()) else {
                continue;
            };
            if next_reference(text).is_some() {
                return Err(ListenerError::Reference { key: name.clone() }.into());
            }
            if key.kind == Type::Class {
                key.parse(text)?;
            }
            let has_file =
                |module: Module| TOKEN_FILES.iter().any(|it| module.option(it).is_some());
            if key.name == "sasl.jaas.config" && jaas::parse_setting(text).is_ok_and(has_file) {
                return Err(ListenerError::TokenFile { key: name.clone() }.into());
            }
            // Invalid values, and those that contradict other settings, were skipped.
            let is_applied = key.parse(text).is_ok_and(|value| {
                key.name != name || (key.is_dynamic() && self.value(name) == Some(&value))
            });
            if is_applied {
                properties.insert(name.clone(), text.clone());
            }
        }
        Ok(properties)
    }

    /// Checks that the static and dynamic settings of a listener ask for no protection that this version lacks.
    ///
    /// # Errors
    /// The first such setting.
    pub fn check_listener_protections(&self, listener: &str) -> Result<(), ConfigError> {
        let lower = listener.to_lowercase();
        let fixed = self.layers().fixed.iter();
        let fixed = fixed.filter(|(name, _)| listener_in(name) == Some(&lower));
        let given = fixed.chain(self.dynamic_keys_of(listener));
        let given = given.map(|(name, text)| (name.clone(), text.clone()));
        Ok(protection::check_dynamic(&given.collect())?)
    }

    /// This broker's own dynamic keys that have no prefix, or that of `listener`.
    fn dynamic_keys_of(&self, listener: &str) -> impl Iterator<Item = (&String, &String)> {
        let applies = !self.listeners.is_controller(listener);
        let (own, lower) = (self.layers().own.iter(), listener.to_lowercase());
        own.filter(move |(name, _)| applies && listener_in(name).is_none_or(|it| it == lower))
    }
}

#[cfg(test)]
mod tests {
    use crate::{BrokerConfig, ConfigMap, Sources, validate_dynamic_values};

    const STATIC: &str = "listeners=IN://a:1,OUT://a:2,CONTROLLER://a:3";
    const MAP: &str =
        "listener.security.protocol.map=IN:PLAINTEXT,CONTROLLER:PLAINTEXT,OUT:SSL,NEW:SSL";

    fn map(text: &str) -> ConfigMap {
        let pairs = text.split(' ').filter_map(|it| it.split_once('='));
        pairs.map(|(k, v)| (k.to_owned(), v.to_owned())).collect()
    }

    fn node(more: &str) -> BrokerConfig {
        let settings = map(&format!(
            "{STATIC} {MAP} inter.broker.listener.name=IN {more}"
        ));
        let sources = Sources {
            overrides: settings.into_iter().collect(),
            ..Sources::default()
        };
        sources.load().unwrap().config
    }

    fn with(node: &BrokerConfig, own: &str) -> BrokerConfig {
        node.with_dynamic_lenient(&map(""), &map(own)).0
    }

    #[test]
    fn static_listeners_stay_as_they_are() {
        for own in [
            STATIC.replace("a:1", "a:9"),
            STATIC.replace("a:2", "a:9"),
            STATIC.replace("a:3", "b:3"),
            STATIC.replace("OUT://a:2,", ""),
            MAP.replace("OUT:SSL", "OUT:PLAINTEXT"),
            MAP.replace("IN:PLAINTEXT", "IN:SSL"),
            MAP.replace("CONTROLLER:PLAINTEXT", "CONTROLLER:SSL"),
        ] {
            let (config, skipped) = node("").with_dynamic_lenient(&map(""), &map(&own));
            assert_eq!(config.listeners, node("").listeners);
            assert!(skipped[0].to_string().contains("static"), "{skipped:?}");
        }
    }

    #[test]
    fn a_running_listener_keeps_its_address_and_protocol() {
        let (fixed, added) = (node(""), format!("{STATIC},NEW://a:4"));
        let change = |from: &str, to: &str| {
            let outcome = with(&fixed, from).check_listener_change(&with(&fixed, to));
            outcome.map_or_else(|it| it.to_string(), |()| "ok".to_owned())
        };
        assert_eq!([change("", &added), change(&added, "")], ["ok"; 2]);
        assert!(change(&added, &added.replace("a:4", "a:9")).contains("address"));
        let plain = format!("{added} {}", MAP.replace("NEW:SSL", "NEW:PLAINTEXT"));
        assert!(change(&added, &plain).contains("protocol"));
    }

    #[test]
    fn a_stored_plugin_or_token_file_makes_the_sasl_settings_unusable() {
        let handler = "listener.name.out.plain.sasl.server.callback.handler.class";
        for (key, value, is_usable) in [
            (handler, "com.acme.Ldap", false),
            (handler, ottla_security::sasl::STRIMZI_CLASSES[2], true),
            ("principal.builder.class", "com.acme.Builder", false),
            (
                "sasl.jaas.config",
                "M required oauth.access.token.location=\"/a\";",
                false,
            ),
            ("sasl.jaas.config", "M required oauth.access.token=a;", true),
        ] {
            let own = [(key.to_owned(), value.to_owned())].into();
            let (config, _) = node("").with_dynamic_lenient(&map(""), &own);
            assert_eq!(config.dynamic_sasl("OUT").is_ok(), is_usable, "{value}");
        }
    }

    #[test]
    fn a_controller_accepts_the_listeners_of_another_node() {
        let check = |is_own, text| validate_dynamic_values(&node(""), is_own, &map(text));
        assert_eq!(
            check(true, "listeners=ELSE://b:1 sasl.enabled.mechanisms=PLAIN"),
            Ok(())
        );
        assert_eq!(check(false, "listener.name.in.max.connections=1"), Ok(()));
        assert!(check(true, "listeners=b:1").is_err());
        assert!(check(true, "listener.name.in.max.connections=0").is_err());
        assert!(check(false, "listener.name.in.plain.connections.max.reauth.ms=1").is_err());
    }

    #[test]
    fn sasl_settings_apply_to_their_listener_and_never_to_a_controllers() {
        let own = "sasl.enabled.mechanisms=PLAIN listener.name.out.plain.sasl.jaas.config=x \
                   sasl.kerberos.min.time.before.relogin=1 sasl.login.refresh.buffer.seconds=x";
        let config = with(&node(""), own);
        let count = |name| config.dynamic_sasl(name).unwrap().len();
        assert_eq!([count("OUT"), count("IN"), count("CONTROLLER")], [2, 1, 0]);
        let config = with(
            &node(""),
            "listener.name.out.plain.sasl.jaas.config=${file:/a:b}",
        );
        assert!(config.dynamic_sasl("OUT").is_err() && config.dynamic_sasl("IN").is_ok());
    }

    #[test]
    fn an_added_listener_takes_all_of_its_tls_settings() {
        let rules = "ssl.principal.mapping.rules";
        let own =
            format!("{STATIC},NEW://a:4 listener.name.new.{rules}=x listener.name.out.{rules}=x");
        let config = with(&node(""), &own);
        for (name, applies) in [("new", true), ("out", false)] {
            assert_eq!(config.tls_properties(name).contains_key(rules), applies);
            let key = format!("listener.name.{name}.{rules}");
            assert_eq!(config.no_dynamic_effect(&key).is_none(), applies);
        }
        let config = with(&node("listener.name.new.principal.builder.class=a.B"), &own);
        assert!(config.check_listener_protections("NEW").is_err());
        assert_eq!(config.check_listener_protections("OUT"), Ok(()));
    }

    #[test]
    fn the_limit_of_a_listener_is_separate_from_that_of_the_broker() {
        let fixed = node("max.connections=9 listener.name.out.max.connections=5");
        assert_eq!(fixed.max_connections_of("IN"), i32::MAX);
        assert_eq!(fixed.max_connections_of("OUT"), 5);
        let changed = with(&fixed, "listener.name.out.max.connections=7");
        assert_eq!(changed.max_connections_of("OUT"), 7);
        let changed = with(&fixed, "listener.name.controller.max.connections=1");
        assert_eq!(changed.max_connections_of("CONTROLLER"), i32::MAX);
    }
}

//! The TLS settings of a listener.

use super::{broker::BrokerConfig, listeners::SecurityProtocol};
use crate::{
    schema::table::find,
    terms::{ConfigMap, Scope},
};

/// The admin listener's name in keys with a listener prefix.
pub(crate) const ADMIN_LISTENER: &str = "admin";

/// Whether a key without a listener prefix configures TLS.
pub(crate) fn is_tls_key(name: &str) -> bool {
    name.starts_with("ssl.") || name.starts_with("ottla.ssl.")
}

impl BrokerConfig {
    /// Whether the node serves or connects to a listener with such a protocol.
    pub(crate) fn uses_protocol(&self, is_wanted: fn(SecurityProtocol) -> bool) -> bool {
        // A broker connects to the first controller listener, even if it does not serve it.
        let listeners = &self.listeners;
        let own = listeners.listeners.iter().map(|it| &it.listener);
        own.chain(listeners.controller_names.first())
            .filter_map(|name| listeners.protocol_of(name))
            .any(is_wanted)
    }

    /// The `ssl.*` settings that are given for a listener, by their names without a prefix. Includes secrets.
    ///
    /// A key with the prefix `listener.name.NAME.` takes precedence over the plain key, and dynamic configuration over
    /// static. On a SASL_SSL listener, `ssl.client.auth` counts only with the prefix (KIP-684).
    #[must_use]
    pub fn tls_properties(&self, listener: &str) -> ConfigMap {
        let uses_sasl = self
            .listeners
            .protocol_of(listener)
            .is_some_and(SecurityProtocol::uses_sasl);
        self.ssl_keys(listener, !uses_sasl)
    }

    /// Like [`Self::tls_properties`], for the admin listener. Its prefix is `listener.name.admin.`, and
    /// `ssl.client.auth` counts only with it.
    #[must_use]
    pub fn admin_tls_properties(&self) -> ConfigMap {
        self.ssl_keys(ADMIN_LISTENER, false)
    }

    fn ssl_keys(&self, listener: &str, inherits_client_auth: bool) -> ConfigMap {
        let own = format!("listener.name.{}.", listener.to_lowercase());
        let (layers, is_added) = (self.layers(), self.is_added_listener(listener));
        let mut properties = ConfigMap::new();
        for prefix in ["", &own] {
            for (layer, is_static) in [
                (&layers.fixed, true),
                (&layers.shared, false),
                (&layers.own, false),
            ] {
                for (name, text) in layer.iter() {
                    let name = name.strip_prefix(prefix).filter(|it| is_tls_key(it));
                    if let Some(key) = name.and_then(|name| find(Scope::Broker, name))
                        && (is_static || key.is_dynamic() || (is_added && !prefix.is_empty()))
                        && (inherits_client_auth
                            || !prefix.is_empty()
                            || key.name != "ssl.client.auth")
                    {
                        properties.insert(key.name.to_owned(), text.clone());
                    }
                }
            }
        }
        properties
    }

    /// Whether a listener with TLS reads the keys that have the prefix `listener.name.LISTENER.`.
    pub(crate) fn reads_tls_keys_of(&self, listener: &str) -> bool {
        let protocol = self.listeners.protocol_of(listener);
        let is_admin = self.admin.tls && listener == ADMIN_LISTENER;
        listener == listener.to_lowercase()
            && (is_admin || protocol.is_some_and(SecurityProtocol::uses_tls))
    }
}

#[cfg(test)]
mod tests {
    use crate::{Sources, terms::ConfigMap};

    fn map(pairs: &[(&str, &str)]) -> ConfigMap {
        pairs
            .iter()
            .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
            .collect()
    }

    #[test]
    fn the_listener_and_dynamic_configuration_take_precedence() {
        let fixed = map(&[
            (
                "listener.security.protocol.map",
                "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,A:SSL,B:SASL_SSL",
            ),
            ("ssl.client.auth", "required"),
            ("ssl.keystore.location", "all"),
            ("listener.name.a.ssl.keystore.location", "static"),
            ("listener.name.plaintext.ssl.protocol", "TLS"),
        ]);
        let sources = Sources {
            overrides: fixed.into_iter().collect(),
            ..Sources::default()
        };
        let own = map(&[
            ("listener.name.a.ssl.keystore.location", "dynamic"),
            ("listener.name.a.ssl.allow.dn.changes", "true"),
        ]);
        let config = sources
            .load()
            .unwrap()
            .config
            .with_dynamic(&map(&[]), &own)
            .unwrap();
        assert_eq!(
            config.tls_properties("A"),
            map(&[
                ("ssl.client.auth", "required"),
                ("ssl.keystore.location", "dynamic")
            ])
        );
        assert_eq!(
            config.tls_properties("B"),
            map(&[("ssl.keystore.location", "all")])
        );
        assert_eq!(
            ["a", "A", "plaintext"].map(|name| config.reads_tls_keys_of(name)),
            [true, false, false]
        );
    }
}

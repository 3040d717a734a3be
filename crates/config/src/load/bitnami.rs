//! The variables and defaults of Bitnami's image, beyond its prefix `KAFKA_CFG_`.

use super::{Warning, environment};
use crate::{
    error::ConfigError,
    node::listeners::{PROTOCOL_MAP, split_endpoint},
    schema::{table::base_name, value::split_list},
    terms::ConfigMap,
};

pub(super) const PREFIX: &str = "KAFKA_CFG_";
const CLIENT_AUTH: &str = "KAFKA_TLS_CLIENT_AUTH";
const PASSWORD: &str = "KAFKA_CERTIFICATE_PASSWORD";

/// The key of a variable without its [`PREFIX`]. Two names of listeners keep their underscore.
pub(super) fn key_of(name: &str) -> String {
    let key = environment::key_of(name);
    let joined = key
        .replace("name.sasl.ssl.", "name.sasl_ssl.")
        .replace("name.sasl.plaintext.", "name.sasl_plaintext.");
    // A listener that is called SASL has `ssl.*` keys too.
    if environment::is_known(&key) && !environment::is_known(&joined) {
        key
    } else {
        joined
    }
}

/// The keys that a TLS variable of the image sets. `None` for other variables.
pub(super) fn tls_keys(name: &str) -> Option<Vec<String>> {
    let keys: &[&str] = match name {
        CLIENT_AUTH => &["ssl.client.auth"],
        PASSWORD => &[
            "ssl.key.password",
            "ssl.keystore.password",
            "ssl.truststore.password",
        ],
        "KAFKA_TLS_TYPE" => &["ssl.keystore.type", "ssl.truststore.type"],
        "KAFKA_TLS_TRUSTSTORE_FILE" => &["ssl.truststore.location"],
        _ => {
            let listener = name
                .strip_prefix("KAFKA_TLS_")?
                .strip_suffix("_CLIENT_AUTH")?;
            return Some(vec![format!(
                "listener.name.{}.ssl.client.auth",
                listener.to_lowercase()
            )]);
        }
    };
    Some(keys.iter().map(|it| (*it).to_owned()).collect())
}

/// An error for each TLS variable that contradicts the file. The image ignores it there, so it must not weaken the file.
pub(super) fn conflicts(
    file: &ConfigMap,
    keys: &ConfigMap,
    variables: &ConfigMap,
) -> Vec<ConfigError> {
    let of_tls = variables
        .iter()
        .filter(|(_, name)| tls_keys(name).is_some());
    let conflict = |(key, name): (&String, &String)| {
        // A listener inherits the key without a prefix.
        let written = file.get(key).or_else(|| file.get(base_name(key)))?;
        (written.trim() != keys.get(key)?.trim()).then(|| ConfigError::Variable {
name: name.clone(),
reason: format!("it gives {key} another value than the configuration file does. Set it only in the file"),
})
    };
    of_tls.filter_map(conflict).collect()
}

/// Whether the variables were written for this image. Beside a file, they must define the listeners for that.
fn is_origin(variables: &ConfigMap, has_file: bool) -> bool {
    variables.iter().any(|(key, name)| {
        let counts = !has_file || ["listeners", PROTOCOL_MAP].contains(&key.as_str());
        counts && (name.starts_with(PREFIX) || tls_keys(name).is_some())
    })
}

/// Adds the image's defaults to `given`. `variables` has the variable of each key that comes from one.
pub(super) fn complete(
    given: &mut ConfigMap,
    variables: &ConfigMap,
    has_file: bool,
) -> Option<Warning> {
    for store in ["ssl.keystore", "ssl.truststore"] {
        let get = |key| given.get(&format!("{store}.{key}")).map(|it| it.trim());
        let needs_none = get("type") == Some("PEM") || get("location").is_none();
        let password = format!("{store}.password");
        if needs_none && variables.get(&password).is_some_and(|it| it == PASSWORD) {
            given.remove(&password);
        }
    }
    if !has_file
        && variables
            .get("process.roles")
            .is_some_and(|it| it.starts_with(PREFIX))
        && !given.keys().any(|it| names_controllers(it))
    {
        given.insert(
            "controller.quorum.bootstrap.servers".to_owned(),
            "localhost:9093".to_owned(),
        );
    }
    let applies = is_origin(variables, has_file)
        && !given.contains_key("ssl.client.auth")
        && has_ssl_listener(given);
    applies.then(|| {
        given.insert("ssl.client.auth".to_owned(), "required".to_owned());
        Warning::Implied {
            key: "ssl.client.auth",
            meaning: "required, the default of KAFKA_TLS_CLIENT_AUTH in Bitnami's image",
        }
    })
}

/// Whether a key says where the controllers are, be it in a way that only the image understands.
fn names_controllers(key: &str) -> bool {
    [
        "controller.quorum.voters",
        "controller.quorum.bootstrap.servers",
        "initial.controllers",
    ]
    .iter()
    .any(|it| key.starts_with(it))
}

/// Whether a listener has the protocol SSL, the only one to which `ssl.client.auth` applies without a prefix.
fn has_ssl_listener(given: &ConfigMap) -> bool {
    let list = |key: &str, default: &str| {
        split_list(
            &given
                .get(key)
                .map_or(default, String::as_str)
                .to_uppercase(),
        )
    };
    let (listeners, protocols) = (
        list("listeners", "PLAINTEXT://:9092"),
        list(PROTOCOL_MAP, "SSL:SSL"),
    );
    listeners
        .iter()
        .filter_map(|it| split_endpoint(it))
        .any(|(name, ..)| {
            let mut pairs = protocols.iter().filter_map(|it| it.rsplit_once(':'));
            pairs.any(|(listener, protocol)| listener.trim() == name && protocol.trim() == "SSL")
        })
}

//! Client settings that a cluster stores, in which each secret is a reference to one of the brokers' config providers.

use ottla_security::{jaas, sasl::Host};

use crate::{
    node::broker::BrokerConfig,
    properties::providers::{Providers, is_secret, next_reference},
    terms::ConfigMap,
};

/// Whether `value` has a `${PROVIDER:PATH:KEY}`.
#[must_use]
pub fn has_reference(value: &str) -> bool {
    next_reference(value).is_some()
}

fn is_reference(value: &str) -> bool {
    next_reference(value.trim()).is_some_and(|it| it.0.is_empty() && it.3.is_empty())
}

/// Whether `key` has a secret, and not the place or the format of one.
fn holds_secret(key: &str) -> bool {
    let names_store = ["location", "type", "algorithm", "file", "chain"]
        .iter()
        .any(|it| key.ends_with(it));
    is_secret(key) && !names_store || key.ends_with("passphrase")
}

/// Whether a JAAS option is known to hold no secret. A misspelt one may be a password.
fn is_public_option(name: &str) -> bool {
    const NAMES: &str = "username clientId scope principal keyTab ticketCache serviceName";
    const PREFIXES: [&str; 3] = ["extension_", "unsecuredLogin", "oauth.sasl.extension."];
    const OAUTH_ENDINGS: &str = "id uri location type scope audience seconds millis retries username claim prefix algorithm certificates";
    let ending = name
        .strip_prefix("oauth.")
        .and_then(|it| it.rsplit('.').next());
    NAMES.split(' ').any(|it| it == name)
        || PREFIXES.iter().any(|it| name.starts_with(it))
        || OAUTH_ENDINGS.split(' ').any(|it| Some(it) == ending)
}

/// Whether JAAS text has a slash outside of quotes, which starts a comment.
fn has_comment(text: &str) -> bool {
    let (mut quote, mut chars) = (None, text.chars());
    while let Some(next) = chars.next() {
        match (quote, next) {
            (None, '/') => return true,
            (None, '"' | '\'') => quote = Some(next),
            (Some(_), '\\') => _ = chars.next(),
            (Some(open), _) if [open, '\n', '\r'].contains(&next) => quote = None,
            _ => {}
        }
    }
    false
}

/// The `ssl.*` and `sasl.*` settings of Kafka's clients.
pub fn security_keys() -> impl Iterator<Item = &'static str> {
    include_str!("references/security-keys.txt").lines().skip(1)
}

/// Checks that `value` contains no secret. Other values take no reference, since errors repeat them.
///
/// # Errors
/// The reason, which does not repeat the value.
pub fn check(key: &str, value: &str) -> Result<(), &'static str> {
    let is_clean = match key {
        _ if value.is_empty() => true,
        "sasl.jaas.config" if !is_reference(value) => {
            let module = jaas::parse_setting(value).map_err(|_| "it is no JAAS entry")?;
            if has_comment(value) {
                return Err("a comment could hold a secret, so remove it");
            }
            module.options().all(|(name, value)| {
                is_public_option(name)
                    || ["", "true", "false"].contains(&value)
                    || is_reference(value)
            })
        }
        _ if holds_secret(key) => is_reference(value),
        _ if has_reference(value) && !key.ends_with("certificates") && !key.ends_with("chain") => {
            return Err("only secrets and certificates can refer to a config provider");
        }
        _ => true,
    };
    is_clean.then_some(()).ok_or(
        "the cluster stores no secrets. Write ${PROVIDER:PATH:KEY} in its place, with a provider of the brokers' config.providers",
    )
}

/// Replaces the references in `settings`, with the providers of the broker's static configuration.
///
/// # Errors
/// The reference that cannot be resolved, and the cause.
pub fn resolve(
    broker: &BrokerConfig,
    settings: &ConfigMap,
    (environment, host): (&[(String, String)], &dyn Host),
) -> Result<ConfigMap, String> {
    let providers = Providers::new(&broker.layers().fixed, environment, Some(host))
        .map_err(|it| it.to_string())?;
    let resolve = |(key, value): (&String, &String)| {
        let mut rest = value.as_str();
        while let Some((_, name, _, after)) = next_reference(rest) {
            if !providers.has(name) {
                return Err(format!(
                    "{key} refers to {name}, which is not in this broker's config.providers."
                ));
            }
            rest = after;
        }
        let resolved = providers.resolve(key, value).map_err(|it| it.to_string())?;
        let resolved = resolved.as_deref().unwrap_or(value).trim();
        // The parser's own error would repeat a part of the secret.
        if key == "sasl.jaas.config"
            && has_reference(value)
            && jaas::parse_setting(resolved).is_err()
        {
            return Err(format!(
                "{key} is no JAAS entry once its references are replaced."
            ));
        }
        Ok((key.clone(), resolved.to_owned()))
    };
    settings.iter().map(resolve).collect()
}

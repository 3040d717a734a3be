//! A transport from the properties that Confluent's clients take.

use std::sync::Arc;

use ottla_login::{System, TlsRole};
use ottla_security::{
    Secret,
    sasl::{self, Mechanism, Properties},
};
use ottla_tls::ureq::http::Uri;
use ottla_types::is_loopback;

use super::{Credentials, HttpTransport, RegistryError, TokenSource};

/// The property with the URLs of the registry.
pub const URL_PROPERTY: &str = "schema.registry.url";

const PREFIX: &str = "schema.registry.";
const BASIC_SOURCE: &str = "basic.auth.credentials.source";
const USER_INFO: &str = "basic.auth.user.info";
const BEARER_SOURCE: &str = "bearer.auth.credentials.source";
const TOKEN: &str = "bearer.auth.token";

/// Whether a client property concerns the connection to a registry.
pub fn is_registry_property(key: &str) -> bool {
    let prefixes = [PREFIX, "basic.auth.", "bearer.auth."];
    prefixes.iter().any(|prefix| key.starts_with(prefix))
}

impl HttpTransport {
    /// A transport for `urls`, with the settings in the `properties` of a Kafka client.
    ///
    /// | Property | Meaning |
    /// |---|---|
    /// | `basic.auth.user.info` | `user:password` |
    /// | `bearer.auth.token` | a fixed token |
    /// | `basic.auth.credentials.source` | `URL`, `USER_INFO`, or `SASL_INHERIT` for the Kafka password or OAuth token |
    /// | `bearer.auth.credentials.source` | `STATIC_TOKEN`, or `SASL_OAUTHBEARER_INHERIT` for the Kafka OAuth token |
    /// | `schema.registry.ssl.*` | like `ssl.*`; the default trust store is that of `ssl.truststore.*` |
    ///
    /// The first four may have the prefix `schema.registry.`. Any other [registry property](is_registry_property) is an
    /// error. Kafka credentials are sent only over HTTPS or to a loopback address.
    pub fn from_properties(urls: &str, properties: &Properties) -> Result<Self, RegistryError> {
        let is_known = |key: &str| {
            let name = key.strip_prefix(PREFIX).unwrap_or(key);
            name.starts_with("ssl.")
                || ["url", BASIC_SOURCE, USER_INFO, BEARER_SOURCE, TOKEN].contains(&name)
        };
        if let Some(key) = (properties.keys()).find(|it| is_registry_property(it) && !is_known(it))
        {
            return Err(RegistryError::invalid(format!(
                "{key} is not supported. Remove the property."
            )));
        }
        let (credentials, is_inherited) = credentials(properties)?;
        let transport = Self::new(urls, &tls(urls, properties)?, credentials)?;
        let is_private = |url: &str| {
            let is_local = |uri: Uri| uri.host().is_some_and(is_loopback);
            url.starts_with("https:") || url.parse().is_ok_and(is_local)
        };
        if let Some(url) = (transport.urls()).find(|url| is_inherited && !is_private(url)) {
            return Err(RegistryError::invalid(format!(
                "Kafka credentials are not sent to {url} without encryption. Use an https URL."
            )));
        }
        Ok(transport)
    }
}

fn tls(urls: &str, properties: &Properties) -> Result<ottla_tls::Settings, RegistryError> {
    let mut keys = properties.keys();
    let has_trust_store = keys.any(|it| it.starts_with("schema.registry.ssl.truststore."));
    let get = |key: &str| {
        let inherits = !has_trust_store && key.starts_with("ssl.truststore.");
        let own = properties.get(&format!("{PREFIX}{key}"));
        let value = own.or_else(|| properties.get(key).filter(|_| inherits));
        value.map(String::as_str)
    };
    if !urls.to_ascii_lowercase().contains("https:") {
        return ottla_tls::Settings::from_properties(|_| None).map_err(invalid);
    }
    let settings = System::from_environment().tls_settings(TlsRole::Client, get);
    let settings = settings.map_err(invalid)?;
    match settings.verify_host_name {
        true => Ok(settings),
        false => Err(RegistryError::invalid(
            "schema.registry.ssl.endpoint.identification.algorithm must be https: the registry's host name is always verified.",
        )),
    }
}

/// The credentials, and whether they are those of the Kafka client.
fn credentials(properties: &Properties) -> Result<(Credentials, bool), RegistryError> {
    let get = |key: &str| {
        let value = properties.get(&format!("{PREFIX}{key}"));
        let value = value.or_else(|| properties.get(key));
        value.map(|it| it.trim()).filter(|it| !it.is_empty())
    };
    let secret = |key: &str, source: &str| {
        let missing = || RegistryError::invalid(format!("{source} needs {key}."));
        get(key).map(Secret::new).ok_or_else(missing)
    };
    let basic = get(BASIC_SOURCE).or_else(|| get(USER_INFO).map(|_| "USER_INFO"));
    let bearer = get(BEARER_SOURCE).or_else(|| get(TOKEN).map(|_| "STATIC_TOKEN"));
    let credentials = match (basic, bearer) {
        (Some("SASL_INHERIT"), None) | (None | Some("URL"), Some("SASL_OAUTHBEARER_INHERIT")) => {
            return Ok((inherited(properties, bearer.is_some())?, true));
        }
        (None | Some("URL"), None) => Credentials::None,
        (Some(source @ "USER_INFO"), None) => Credentials::Basic(secret(USER_INFO, source)?),
        (None | Some("URL"), Some(source @ "STATIC_TOKEN")) => {
            Credentials::Bearer(secret(TOKEN, source)?)
        }
        (Some(_), None) => Err(invalid(format_args!(
            "{BASIC_SOURCE} must be URL, USER_INFO or SASL_INHERIT."
        )))?,
        (None | Some("URL"), Some(_)) => Err(invalid(format_args!(
            "{BEARER_SOURCE} must be STATIC_TOKEN or SASL_OAUTHBEARER_INHERIT."
        )))?,
        (Some(_), Some(_)) => Err(invalid(
            "The properties basic.auth.* and bearer.auth.* exclude each other.",
        ))?,
    };
    Ok((credentials, false))
}

fn inherited(properties: &Properties, needs_token: bool) -> Result<Credentials, RegistryError> {
    let lacking = || {
        RegistryError::invalid(match needs_token {
            true => "SASL_OAUTHBEARER_INHERIT needs sasl.mechanism=OAUTHBEARER.",
            false => {
                "SASL_INHERIT needs a Kafka user with a sasl.mechanism of PLAIN, SCRAM or OAUTHBEARER."
            }
        })
    };
    properties.get("sasl.mechanism").ok_or_else(lacking)?;
    let client = ottla_login::client(properties).map_err(invalid)?;
    if client.mechanism() == Mechanism::OAuthBearer {
        return Ok(Credentials::Tokens(Arc::new(KafkaTokens(client))));
    }
    client.user().filter(|_| !needs_token).ok_or_else(lacking)?;
    // A client for PLAIN finds the same account as one for SCRAM, and its message (RFC 4616) holds the password.
    let mut plain = properties.clone();
    plain.insert("sasl.mechanism".to_owned(), "PLAIN".to_owned());
    let message = first_message(&ottla_login::client(&plain).map_err(invalid)?).map_err(invalid)?;
    let account = message.expose().split_once('\0').map(|it| it.1);
    match account.and_then(|it| it.split_once('\0')) {
        Some((user, _)) if user.contains(':') => Err(invalid(
            "HTTP Basic cannot carry a user name that has a colon.",
        )),
        Some((user, password)) if Some(user) == client.user() => {
            Ok(Credentials::Basic(format!("{user}:{password}").into()))
        }
        _ => Err(lacking()),
    }
}

/// The tokens of a Kafka client, which renews them.
#[derive(Debug)]
struct KafkaTokens(sasl::Client);

impl TokenSource for KafkaTokens {
    fn token(&self) -> Result<Secret, String> {
        // The message is that of RFC 7628.
        let message = first_message(&self.0)?;
        let mut pairs = message.expose().split('\x01');
        let token = pairs.find_map(|it| it.strip_prefix("auth=Bearer "));
        (token.map(Secret::new)).ok_or_else(|| "the login has no token".to_owned())
    }
}

fn first_message(client: &sasl::Client) -> Result<Secret, String> {
    let message = client.exchange("").step(&[]).map_err(|it| it.to_string())?;
    Ok(Secret::new(String::from_utf8_lossy(
        &message.unwrap_or_default(),
    )))
}

fn invalid(reason: impl std::fmt::Display) -> RegistryError {
    RegistryError::invalid(reason.to_string())
}

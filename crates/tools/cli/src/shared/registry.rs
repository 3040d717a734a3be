//! The connection to a schema registry, and the schemas that users give to the tools.

use std::collections::BTreeMap;

use ottla_config::Properties;
use ottla_operations::schemas::{
    Format, HttpTransport, Notation, Reading, RegistryClient, RegistryError, URL_PROPERTY,
    is_registry_property,
};
use ottla_types::text::joined;

use super::local_addresses::default_registry;
use crate::{
    io::Sink,
    java::exception::Exception,
    properties::{invalid, resolve, support},
};

/// The environment variable with the URL for a command whose options and properties have none.
pub(crate) const VARIABLE: &str = "SCHEMA_REGISTRY_URL";

/// The client of the registry that a command names, or else of the local one if the command goes to the local server.
///
/// The registry properties in `given` take precedence over those of the Kafka `client`. Those of a `client` that names another
/// registry are left out, so that its credentials do not reach this one by accident.
pub(crate) fn connect(
    given: &Properties,
    client: &Properties,
    err: &Sink,
) -> Result<Option<RegistryClient>, Exception> {
    let properties = merge(&resolve(given.clone())?, client, err);
    let default = std::env::var_os(VARIABLE).filter(|it| !it.is_empty());
    let default = default.map(|it| it.to_string_lossy().into_owned());
    let urls = properties.get(URL_PROPERTY).cloned().or(default);
    let urls = urls.or_else(|| default_registry()?.ok());
    let transport = urls.map(|urls| HttpTransport::from_properties(&urls, &properties));
    Ok(transport.transpose()?.map(RegistryClient::new))
}

/// Like [`connect`], for a tool that has the URL as an option.
pub(crate) fn connect_to(
    urls: Option<&str>,
    client: &Properties,
    err: &Sink,
) -> Result<Option<RegistryClient>, Exception> {
    let given = Properties::from_pairs(urls.map(|urls| (URL_PROPERTY, urls)));
    connect(&given, client, err)
}

fn merge(given: &Properties, client: &Properties, err: &Sink) -> BTreeMap<String, String> {
    let urls = given.get(URL_PROPERTY).zip(client.get(URL_PROPERTY));
    let is_other =
        urls.is_some_and(|(one, other)| one.trim_end_matches('/') != other.trim_end_matches('/'));
    let is_dropped = |key: &str| is_other && key != URL_PROPERTY && is_registry_property(key);
    if client.iter().any(|(key, _)| is_dropped(key)) {
        err.line("warning: The client properties name another schema registry, so their settings for it are not used.");
    }
    let inherited = client.iter().filter(|(key, _)| !is_dropped(key));
    let own = given.iter().filter(|(key, _)| is_registry_property(key));
    let pairs = inherited.chain(own);
    (pairs.map(|(key, value)| (key.to_owned(), value.to_owned()))).collect()
}

/// Refuses the registry properties on the command line of a `client` that uses no registry without `addition`.
pub(crate) fn refuse_unused(
    client: &Properties,
    addition: &str,
    err: &Sink,
) -> Result<(), Exception> {
    for (key, _) in client.iter().filter(|(key, _)| is_registry_property(key)) {
        let reason = format_args!("the tool uses a schema registry only with {addition}");
        support::refuse_typed(client, key, reason, err)?;
    }
    Ok(())
}

/// The error of a command that needs a registry and names none. `how` is the command's own way to name one.
pub(crate) fn unnamed(how: &str) -> Exception {
    let failure = default_registry().and_then(Result::err);
    let failure = failure.map(|it| format!(" {it}")).unwrap_or_default();
    Exception::config(format!(
        "No schema registry is named.{failure} Add {how}, put {URL_PROPERTY} in the client properties, or set {VARIABLE}."
    ))
}

impl From<RegistryError> for Exception {
    fn from(error: RegistryError) -> Self {
        Self::kafka(error.to_string())
    }
}

/// The reading that the property `key` names. It must be one of `allowed`.
pub(crate) fn reading(
    properties: &Properties,
    key: &str,
    allowed: &[Reading],
) -> Result<Option<Reading>, Exception> {
    let named = |name: &str| {
        let reading = Reading::named(name.trim()).filter(|it| allowed.contains(it));
        reading.ok_or_else(|| {
            let names = joined(allowed.iter().map(|it| it.name()));
            invalid(key, name, &format!("String must be one of: {names}"))
        })
    };
    properties.get(key).map(named).transpose()
}

/// The format with this name, in any case.
pub(crate) fn format_named(name: &str) -> Result<Format, &'static str> {
    Format::from_name(&name.trim().to_ascii_uppercase()).ok_or("expected avro, json or protobuf")
}

/// The notation that the user has named.
pub(crate) fn notation_named(name: &str) -> Result<Notation, String> {
    Notation::named(name.trim())
        .ok_or_else(|| format!("The notation must be one of: {}.", joined(Notation::NAMES)))
}

/// The notation of a reader or formatter. Confluent's classes keep to Avro's standard JSON, so that their dumps can be exchanged.
pub(crate) fn notation(is_confluents: bool) -> Notation {
    if is_confluents {
        Notation::standard()
    } else {
        Notation::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::Io;

    #[test]
    fn credentials_go_only_to_the_registry_that_their_file_names() {
        let (io, captured) = Io::captured(b"");
        let key = "basic.auth.user.info";
        let client = Properties::from_pairs([(URL_PROPERTY, "https://a/"), (key, "u:p")]);
        let has_credentials = |url| {
            let given = Properties::from_pairs([(URL_PROPERTY, url)]);
            merge(&given, &client, &io.err).contains_key(key)
        };
        assert!(has_credentials("https://a") && captured.err().is_empty());
        assert!(!has_credentials("https://b") && captured.err().starts_with("warning"));
    }
}

//! Stores as keytool and openssl write them, and connections over loopback sockets.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
#![allow(
    clippy::print_stdout,
    reason = "the last file named is the one that failed"
)]

mod connections;
mod corpus;
mod https;
mod paths;
#[allow(dead_code, reason = "the example `chains` uses the rest")]
#[path = "../pki/mod.rs"]
mod pki;
mod revocation;
mod rotation;
mod stores;

use ottla_tls::{ConfigError, Context, Settings};

/// The directory of the stores. `make.sh` in it has written them.
const STORES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/stores");

/// Loads a context from properties without their `ssl.` prefix. Locations are relative to [`STORES`].
fn load(properties: &[(&str, &str)]) -> Result<Context, ConfigError> {
    Context::load(&settings(properties)?)
}

fn settings(properties: &[(&str, &str)]) -> Result<Settings, ConfigError> {
    let resolve = |(key, value): &(&str, &str)| match key.ends_with("location") {
        true => (format!("ssl.{key}"), format!("{STORES}/{value}")),
        false => (format!("ssl.{key}"), (*value).to_owned()),
    };
    let properties: Vec<_> = properties.iter().map(resolve).collect();
    Settings::from_properties(|key| Some(&*properties.iter().rfind(|it| it.0 == key)?.1))
}

/// The properties of a PEM key store, and of a trust store with the root authority.
fn pem(file: &str) -> Vec<(&str, &str)> {
    vec![
        ("keystore.type", "PEM"),
        ("keystore.location", file),
        ("truststore.location", "trust.jks"),
    ]
}

fn text_of(file: &str) -> String {
    std::fs::read_to_string(format!("{STORES}/{file}")).unwrap()
}

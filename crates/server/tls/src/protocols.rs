//! Protocol versions and cipher suites.

use ottla_types::text::Escaped;
use rustls::{
    SupportedCipherSuite, SupportedProtocolVersion,
    crypto::aws_lc_rs::DEFAULT_CIPHER_SUITES,
    version::{TLS12, TLS13},
};

use crate::{
    ConfigError, Settings,
    settings::{CIPHER_SUITES, ENABLED_PROTOCOLS, PROTOCOL},
};

/// The versions and suites that the settings enable.
pub(crate) struct Protocols {
    pub(crate) suites: Vec<SupportedCipherSuite>,
    pub(crate) server_versions: Vec<&'static SupportedProtocolVersion>,
    pub(crate) client_versions: Vec<&'static SupportedProtocolVersion>,
}

impl Protocols {
    /// Obsolete versions and suites are skipped with a warning, as long as others remain.
    pub(crate) fn of(settings: &Settings, warnings: &mut Vec<String>) -> Result<Self, ConfigError> {
        let suites = suites(&settings.cipher_suites, warnings)?;
        let mut server_versions = versions(&settings.enabled_protocols, warnings)?;
        server_versions.retain(|version| suites.iter().any(|it| it.version() == *version));
        if server_versions.is_empty() {
            let supported: Vec<_> = DEFAULT_CIPHER_SUITES.iter().map(name).collect();
            let summary = "No supported cipher suite is enabled for the enabled protocols";
            let cause = format!("the supported suites are {}", supported.join(", "));
            return Err(ConfigError::new(CIPHER_SUITES, summary).because(cause));
        }
        let mut client_versions = server_versions.clone();
        client_versions.retain(|version| settings.offer_tls13 || **version != TLS13);
        if client_versions.is_empty() {
            let summary =
                "ssl.protocol is TLSv1.2, but only TLSv1.3 or its cipher suites are enabled";
            return Err(ConfigError::new(PROTOCOL, summary));
        }
        Ok(Self {
            suites,
            server_versions,
            client_versions,
        })
    }
}

fn versions(
    names: &[String],
    warnings: &mut Vec<String>,
) -> Result<Vec<&'static SupportedProtocolVersion>, ConfigError> {
    if names.is_empty() {
        return Ok(vec![&TLS13, &TLS12]);
    }
    let mut versions = Vec::new();
    for name in names {
        match name.as_str() {
            "TLSv1.3" => versions.push(&TLS13),
            "TLSv1.2" => versions.push(&TLS12),
            "TLSv1.1" | "TLSv1" | "SSLv3" | "SSLv2Hello" => {
                warnings.push(format!(
                    "{name} in {ENABLED_PROTOCOLS} is obsolete, and is not enabled."
                ));
            }
            _ => {
                let summary = format!("Unsupported protocol: {}", Escaped(name));
                return Err(ConfigError::new(ENABLED_PROTOCOLS, summary));
            }
        }
    }
    if versions.is_empty() {
        let summary = "Neither TLSv1.2 nor TLSv1.3 is enabled";
        return Err(ConfigError::new(ENABLED_PROTOCOLS, summary));
    }
    Ok(versions)
}

fn suites(
    names: &[String],
    warnings: &mut Vec<String>,
) -> Result<Vec<SupportedCipherSuite>, ConfigError> {
    if names.is_empty() {
        return Ok(DEFAULT_CIPHER_SUITES.to_vec());
    }
    let (mut suites, mut skipped) = (Vec::new(), Vec::new());
    for wanted in names {
        match DEFAULT_CIPHER_SUITES.iter().find(|it| name(it) == *wanted) {
            Some(suite) => suites.push(*suite),
            None if wanted.starts_with("TLS_") || wanted.starts_with("SSL_") => {
                skipped.push(Escaped(wanted).to_string());
            }
            None => {
                let summary = format!("Unsupported CipherSuite: {}", Escaped(wanted));
                return Err(ConfigError::new(CIPHER_SUITES, summary));
            }
        }
    }
    if !skipped.is_empty() {
        warnings.push(format!(
            "These suites in {CIPHER_SUITES} are not supported, and are not enabled: {}.",
            skipped.join(", ")
        ));
    }
    Ok(suites)
}

/// The name of a suite in the IANA registry and in Java.
fn name(suite: &SupportedCipherSuite) -> String {
    let name = suite.suite().as_str().unwrap_or_default();
    name.replace("TLS13_", "TLS_")
}

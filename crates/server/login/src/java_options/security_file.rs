//! The file in `java.security.properties`, which overrides the JDK's `java.security`.

use std::collections::BTreeMap;

use ottla_security::{
    jvm,
    sasl::{ConfigError, Host as _},
};

use super::refusal;
use crate::System;

/// Parts of the names of the JDK's own security providers.
const JDK_PROVIDERS: [&str; 6] = ["SUN", "Sun", "sun.", "Jdk", "XMLDSig", "Apple"];

/// The properties that control how JAAS files are read, with the values whose behaviour Ottla has.
const JAAS_DEFAULTS: [(&str, &str); 4] = [
    ("login.config.url.1", ""),
    (
        "login.configuration.provider",
        "sun.security.provider.ConfigFile",
    ),
    ("policy.allowSystemProperty", "true"),
    ("policy.expandProperties", "true"),
];

/// The security properties of the file. There are none without the option.
#[derive(Debug, Default)]
pub(crate) struct SecurityFile {
    /// The path and the option, for messages.
    origin: String,
    properties: BTreeMap<String, String>,
}

impl SecurityFile {
    /// Reads the file. Java skips one that it cannot read, but it may have been left behind in a migration.
    pub(crate) fn read(system: &System) -> Result<Self, ConfigError> {
        let option = system.options.property("java.security.properties");
        let Some(option) = option.filter(|it| !it.value().is_empty()) else {
            return Ok(Self::default());
        };
        let path = jvm::file_path(option.value(), &|name| system.system_property(name));
        let path = path.map_err(|reason| refusal(option, reason))?;
        let text = system.read_file(&path).map_err(|error| error.to_string());
        let properties = text.and_then(|text| parse(&text));
        Ok(Self {
            properties: properties
                .map_err(|reason| refusal(option, &format!("{path}: {reason}")))?,
            origin: format!("{path} ({option})"),
        })
    }

    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.properties.get(key).map(String::as_str)
    }

    /// The entries of a comma-separated property.
    pub(super) fn list(&self, key: &str) -> impl Iterator<Item = &str> {
        let entries = self
            .get(key)
            .unwrap_or_default()
            .trim_matches('"')
            .split(',');
        entries.map(str::trim).filter(|it| !it.is_empty())
    }

    pub(super) fn refusal(&self, key: &str, reason: &str) -> ConfigError {
        ConfigError::new(format!("{key} in {}", self.origin), reason)
    }

    pub(super) fn check_providers(&self) -> Result<(), ConfigError> {
        let is_foreign = |(key, name): &(&String, &String)| {
            let is_own = JDK_PROVIDERS.iter().any(|it| name.starts_with(it)) && !name.contains(' ');
            key.starts_with("security.provider.")
                && key.ends_with(|c: char| c.is_ascii_digit())
                && !is_own
        };
        let reason = "Ottla cannot load Java security providers. Remove the entry only if this host does not need it";
        match self.properties.iter().find(is_foreign) {
            Some((key, _)) => Err(self.refusal(key, reason)),
            None => Ok(()),
        }
    }

    pub(super) fn check_sasl(&self) -> Result<(), ConfigError> {
        let key = "jdk.sasl.disabledMechanisms";
        let is_supported = |name: &str| {
            matches!(name, "PLAIN" | "GSSAPI" | "OAUTHBEARER") || name.starts_with("SCRAM-SHA-")
        };
        if self.list(key).any(is_supported) {
            let reason = "Ottla does not read this list. Leave its mechanisms out of sasl.enabled.mechanisms and \
                          sasl.mechanism instead";
            return Err(self.refusal(key, reason));
        }
        for (key, default) in JAAS_DEFAULTS {
            if self
                .get(key)
                .is_some_and(|it| !it.eq_ignore_ascii_case(default))
            {
                let reason = "Ottla does not read this property. Put the entries in sasl.jaas.config instead";
                return Err(self.refusal(key, reason));
            }
        }
        Ok(())
    }
}

/// Parses a properties file whose only backslashes in keys continue a line. Values keep their escapes.
fn parse(text: &str) -> Result<BTreeMap<String, String>, String> {
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
    let mut lines = text.split(['\n', '\r']).map(str::trim_start);
    let mut properties = BTreeMap::new();
    while let Some(first) = lines.next() {
        if first.is_empty() || first.starts_with(['#', '!']) {
            continue;
        }
        let mut line = first.to_owned();
        while (line.len() - line.trim_end_matches('\\').len()) % 2 == 1 {
            line.pop();
            line += lines.next().unwrap_or_default();
        }
        let end = line
            .find(['=', ':', ' ', '\t', '\x0c'])
            .unwrap_or(line.len());
        let (key, rest) = (&line[..end], line[end..].trim_start());
        if key.contains(['\\', '\0']) || key == "include" {
            return Err(
                "the file must be ASCII, without escapes in keys and without include".to_owned(),
            );
        }
        let value = rest.strip_prefix(['=', ':']).unwrap_or(rest);
        properties.insert(key.to_owned(), value.trim().to_owned());
    }
    Ok(properties)
}

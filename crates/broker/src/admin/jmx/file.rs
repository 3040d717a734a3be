//! The YAML file of a JMX exporter agent.

use std::{collections::BTreeSet, fs, io};

use ottla_types::text::{Escaped, abridged};
use serde_json::Value;

/// Why Ottla cannot serve what an agent's file asks for. Each message is a predicate about the file.
#[derive(Debug, thiserror::Error)]
pub(in crate::admin) enum FileError {
    #[error("asks for TLS or a login")]
    Protected,
    #[error("may ask for TLS or a login, and cannot be read: {0}")]
    Unreadable(io::Error),
    #[error("is not valid YAML: {}", Escaped(.0.without_snippet()))]
    Syntax(Box<serde_saphyr::Error>),
    #[error("is not a YAML mapping")]
    NoMapping,
    #[error("filters metrics by their names, which Ottla does not support")]
    NameFilter,
    #[error("has an invalid {0}")]
    Invalid(&'static str),
}

/// The settings in an agent's file.
#[derive(Debug)]
pub(in crate::admin) struct AgentFile(pub(super) Value);

impl AgentFile {
    /// Reads the file at `path`; `None` if it is missing. Fails if the file protects the port, or may do so.
    pub(in crate::admin) fn read(path: &str) -> Result<Option<Self>, FileError> {
        match fs::read_to_string(path) {
            Ok(text) => Self::parse(&text).map(Some),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(FileError::Unreadable(error)),
        }
    }

    pub(super) fn parse(text: &str) -> Result<Self, FileError> {
        let file: Value =
            serde_saphyr::from_str(text).map_err(|it| FileError::Syntax(it.into()))?;
        let protects = |key| file["httpServer"].get(key).is_some();
        if !file.is_object() && !file.is_null() {
            Err(FileError::NoMapping)
        } else if protects("ssl") || protects("authentication") {
            Err(FileError::Protected)
        } else {
            Ok(Self(file))
        }
    }

    /// A clause on the metric names of this file that the node lacks. `None` if the file gives only served names.
    pub(in crate::admin) fn lost_names(&self) -> Option<String> {
        if flag(&self.0["lowercaseOutputName"]) != Some(true) {
            return Some(
                "it lacks lowercaseOutputName: true, and Ottla's names are in lower case"
                    .to_owned(),
            );
        }
        let Some(rules) = self.0["rules"].as_array() else {
            return Some(
                "it has no rules, and Ottla serves few of the exporter's default names".to_owned(),
            );
        };
        let templates = rules.iter().filter_map(|it| it["name"].as_str());
        // Rules for metrics that Kafka has too are left to the manual, which lists those that are missing.
        let foreign = templates.filter(|it| it.contains('_') && !it.starts_with('$'));
        let foreign = BTreeSet::from_iter(foreign.filter(|it| !has_served_prefix(it)));
        (!foreign.is_empty()).then(|| {
            format!(
                "Ottla serves no name like {}",
                abridged(foreign.iter().map(Escaped), 5)
            )
        })
    }
}

/// A boolean, which may be in quotes.
pub(super) fn flag(value: &Value) -> Option<bool> {
    value.as_bool().or_else(|| value.as_str()?.parse().ok())
}

/// Whether a served name begins like the name `template` of a rule, up to its first placeholder.
fn has_served_prefix(template: &str) -> bool {
    let prefix = template
        .split('$')
        .next()
        .unwrap_or(template)
        .to_lowercase()
        .replace(['.', '-'], "_");
    let mut names = ottla_metrics::catalog::metrics().flat_map(|it| it.names);
    names.any(|it| it.name.starts_with(&prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lost_names_in(text: &str) -> Option<String> {
        AgentFile::parse(text).unwrap().lost_names()
    }

    #[test]
    fn rules_that_give_other_names_are_found() {
        let rule = |name: &str| {
            lost_names_in(&format!(
                "lowercaseOutputName: true\nrules:\n- pattern: a<name=(.+)>\n  name: {name}\n  labels:\n    name: \"$3\"\n"
            ))
        };
        for served in [
            "kafka_$1_$2_$3_total",
            "kafka_server_ReplicaManager_$1",
            "$1_$2",
        ] {
            assert_eq!(rule(served), None, "{served}");
        }
        assert_eq!(
            rule("acme_kafka_$1").unwrap(),
            "Ottla serves no name like acme_kafka_$1"
        );
        assert!(
            lost_names_in("lowercaseOutputName: true")
                .unwrap()
                .contains("no rules")
        );
        for text in [
            "",
            "# lowercaseOutputName: true",
            "lowercaseOutputName: false",
        ] {
            assert!(
                lost_names_in(text).unwrap().contains("lower case"),
                "{text}"
            );
        }
    }

    #[test]
    fn only_the_http_server_of_the_file_counts_as_protection() {
        let is_protected = |text| matches!(AgentFile::parse(text), Err(FileError::Protected));
        assert!(is_protected("httpServer:\n  authentication:\n    basic:\n"));
        assert!(is_protected("\u{feff}{\"httpServer\": {\"ssl\": {}}}\r\n"));
        assert!(is_protected("base: &base {ssl: {}}\nhttpServer: *base"));
        assert!(AgentFile::parse("ssl: false\nhttpServer:\n  # ssl:\n  threads:\n").is_ok());
    }

    #[test]
    fn a_syntax_error_names_its_line() {
        let error = AgentFile::parse("a: b\nc: *alias").unwrap_err().to_string();
        assert!(error.contains("line 2"), "{error}");
        assert!(AgentFile::parse(&"[".repeat(100_000)).is_err());
    }
}

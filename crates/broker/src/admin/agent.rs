//! The JMX exporter agent among the JVM options.

use std::{collections::BTreeSet, fs, io};

use ottla_types::text::{Escaped, abridged};

/// The argument of `-javaagent:jmx_prometheus_javaagent.jar=[HOST:]PORT:FILE`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Agent<'a> {
    /// Empty for all interfaces.
    pub(super) host: &'a str,
    pub(super) port: u16,
    pub(super) file: &'a str,
}

/// Why Ottla cannot serve what an agent's file asks for. Each message is a predicate about the file.
#[derive(Debug, thiserror::Error)]
pub(super) enum FileError {
    #[error("asks for TLS or a login")]
    Protected,
    #[error("may ask for TLS or a login, and cannot be read: {0}")]
    Unreadable(io::Error),
    #[error("has YAML in line {0} that Ottla cannot read")]
    Syntax(usize),
    #[error("is not a YAML mapping")]
    NoMapping,
    #[error("filters metrics by their names, which Ottla does not support")]
    NameFilter,
    #[error("has an invalid {0}")]
    Invalid(&'static str),
}

impl<'a> Agent<'a> {
    /// The first such agent in the options of a JVM, or its argument if that has another form.
    pub(super) fn find(options: &'a str) -> Option<Result<Self, &'a str>> {
        let agents = options
            .split_whitespace()
            .filter_map(|it| it.strip_prefix("-javaagent:"));
        let (_, argument) = agents
            .map(|agent| agent.split_once('=').unwrap_or((agent, "")))
            .find(|(jar, _)| {
                jar.replace('-', "_").contains("jmx_prometheus")
                    || jar.replace('-', "_").contains("jmx_exporter")
            })?;
        Some(Self::parse(argument).ok_or(argument))
    }

    fn parse(argument: &'a str) -> Option<Self> {
        let with_host = |host, rest: &'a str| {
            let (port, file) = rest.split_once(':')?;
            let port = port.parse().ok()?;
            Some(Self { host, port, file })
        };
        let split = match argument.strip_prefix('[') {
            Some(rest) => rest.split_once("]:"),
            None => argument.split_once(':'),
        };
        with_host("", argument).or_else(|| split.and_then(|(host, rest)| with_host(host, rest)))
    }

    /// The text of the agent's file; `None` if it is missing. Fails if the file protects the port, or may do so.
    pub(super) fn read(&self) -> Result<Option<String>, FileError> {
        match fs::read_to_string(self.file) {
            Ok(text) if asks_for_protection(&text) => Err(FileError::Protected),
            Ok(text) => Ok(Some(text)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(FileError::Unreadable(error)),
        }
    }
}

/// A clause on the metric names of an exporter's `file` that this node lacks. `None` if the file is missing, or gives served names.
pub(super) fn lost_names(file: &str) -> Option<String> {
    // `Agent::read` reports a file that cannot be read.
    lost_names_in(&fs::read_to_string(file).ok()?)
}

fn lost_names_in(text: &str) -> Option<String> {
    let is_lower = |line: String| line.contains("lowercaseOutputName:true");
    if !bare_lines(text).any(is_lower) {
        return Some(
            "it lacks lowercaseOutputName: true, and Ottla's names are in lower case".to_owned(),
        );
    }
    if !bare_lines(text).any(|line| line.contains("rules:")) {
        return Some(
            "it has no rules, and Ottla serves few of the exporter's default names".to_owned(),
        );
    }
    let templates = bare_lines(text).filter_map(|line| {
        let (before, rest) = line.split_once("name:")?;
        let is_key = before.is_empty() || before.ends_with(['-', ',', '{']);
        is_key.then(|| {
            rest.split([',', '}', '#'])
                .next()
                .unwrap_or(rest)
                .to_owned()
        })
    });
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

/// The lines of a YAML file, without comment lines, quotes and spaces.
fn bare_lines(text: &str) -> impl Iterator<Item = String> {
    let lines = text
        .lines()
        .filter(|line| !line.trim_start().starts_with('#'));
    lines.map(|line| line.replace(['"', '\'', ' '], ""))
}

/// Whether a YAML file has `ssl` or `authentication` after `httpServer`. In doubt it says yes.
fn asks_for_protection(text: &str) -> bool {
    let mut server = bare_lines(text).skip_while(|line| !line.contains("httpServer"));
    server.any(|line| line.contains("ssl:") || line.contains("authentication:"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_agent_is_found_among_other_options() {
        let find = |argument: &str| {
            let options = format!(
                "-Da=b -javaagent:/other.jar=1:x -javaagent:/opt/jmx_prometheus_javaagent-1.0.1.jar={argument} -Xmx1g"
            );
            let agent = Agent::find(&options).unwrap().ok()?;
            Some(format!("{} {} {}", agent.host, agent.port, agent.file))
        };
        assert_eq!(find("7071:/etc/kafka.yml").unwrap(), " 7071 /etc/kafka.yml");
        assert_eq!(find("127.0.0.1:7071:a:b").unwrap(), "127.0.0.1 7071 a:b");
        assert_eq!(find("[::1]:7071:a").unwrap(), "::1 7071 a");
        for wrong in ["", "7071", "70000:a", "/etc/kafka.yml", "host:port:a"] {
            assert_eq!(find(wrong), None, "{wrong}");
        }
        assert_eq!(Agent::find("-javaagent:/other.jar=1:x"), None);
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
        assert!(asks_for_protection(
            "httpServer:\n  authentication:\n    basic:\n"
        ));
        assert!(asks_for_protection("{\"httpServer\": {\"ssl\": {}}}"));
        assert!(!asks_for_protection(
            "ssl: false\nhttpServer:\n  # ssl:\n  threads:\n"
        ));
    }
}

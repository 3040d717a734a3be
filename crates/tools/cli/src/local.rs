//! The local server as the default of `ottla COMMAND`. Kafka's script names have no such default.
//!
//! Responsible for deciding whether a command may go to the local server, and for checking that one runs. Not responsible for
//! profiles and `KAFKA_BOOTSTRAP_SERVERS`, which apply to a command line that is left unchanged here.
//!
//! I1  the default is never used if anything may stand for another cluster, even an empty variable or a stray word
//! I2  a command connects to the default only after the default has answered

use std::{env, ffi::OsString};

use clap::Command;
use ottla_operations::schemas::URL_PROPERTY;

use crate::{
    args::syntax::{PROFILE, PROFILE_VARIABLE, Syntax},
    front::{
        bootstrap,
        profile::{Line, REGISTRY, implicit_name, may_name},
    },
    io::{Sink, lossy},
    print::report,
    profiles::Profiles,
    shared::{
        local_addresses::{self, find_broker, find_registry, url},
        registry,
    },
    tools::definition,
};

/// The options whose file may belong to another cluster, besides those with client properties.
const OTHER_FILES: [&str; 3] = ["server-config", "reader-config", "formatter-config"];
/// The properties that belong to a particular cluster.
const CLUSTER_PROPERTIES: [&str; 3] = [
    "bootstrap.servers",
    "bootstrap.controllers",
    "security.protocol=",
];
/// The actions of Kafka's tools that need no broker.
const OFFLINE_ACTIONS: [&str; 3] = ["validate-regex", "version-mapping", "feature-dependencies"];

/// The addresses of the server on this machine, each as `HOST:PORT`.
#[derive(Clone, Debug)]
pub struct LocalServer {
    brokers: Vec<String>,
    registries: Vec<String>,
}

impl Default for LocalServer {
    fn default() -> Self {
        Self {
            brokers: vec![Self::BROKER.to_owned()],
            registries: vec![Self::REGISTRY.to_owned()],
        }
    }
}

impl LocalServer {
    /// The address of a server without a configuration.
    pub const BROKER: &str = "localhost:9092";
    /// The address of its schema registry.
    pub const REGISTRY: &str = "127.0.0.1:8081";

    /// Adds a node of the same cluster, which is used if nothing listens at the earlier ones.
    pub fn add_node(&mut self, broker: String) {
        self.brokers.push(broker);
    }

    /// Replaces [`Self::REGISTRY`] by the cluster's own registries, if it has any.
    pub fn set_registries(&mut self, addresses: Vec<String>) {
        if !addresses.is_empty() {
            self.registries = addresses;
        }
    }

    /// The arguments of `command`, with the local server's address if nothing names a cluster.
    ///
    /// # Errors
    /// The exit code, after the reason was printed: the local server does not answer, or another cluster may be meant.
    pub fn complete(
        self,
        command: &Command,
        arguments: Vec<OsString>,
        err: &Sink,
    ) -> Result<Vec<OsString>, i32> {
        let syntax = definition(command.get_name()).map(|it| it.syntax);
        let words = lossy(arguments.clone());
        let line = Line::of(command, &words).filter(|line| {
            lacks_address(command, syntax, line, &words) && !is_configured(line.address_option)
        });
        let Some(line) = line else {
            return Ok(arguments);
        };
        let is_registry = line.address_option == REGISTRY;
        let is_own = matches!(syntax, None | Some(Syntax::Clap(_)));
        // Such a command works without a cluster, and uses one to tell its data from that of others.
        let is_optional = is_own && !is_registry && parses(command, syntax, &words);
        let (kind, default) = match is_registry {
            true => (
                "URL",
                url(self.registries.first().map_or(Self::REGISTRY, |it| it)),
            ),
            false => ("HOST:PORT", Self::BROKER.to_owned()),
        };
        let option = format!("--{}", line.address_option);
        let how = format!("with {option} {kind} or --profile NAME");
        let with = |address: String| {
            let mut completed = arguments.clone();
            let added = [OsString::from(&option), address.into()];
            completed.splice(line.position..line.position, added);
            completed
        };
        // The command reports its own mistakes, and then connects to nothing.
        if !parses(command, syntax, &lossy(with(default.clone()))) {
            return Ok(with(default));
        }
        if let Some(reason) = other_cluster(&words, &self.registries) {
            if is_optional {
                return Ok(arguments);
            }
            let message = format!("The default {default} is not used, since {reason}.");
            report::on_terminal(err, &message, Some(&format!("Name the cluster {how}.")));
            return Err(if is_own { 2 } else { 1 });
        }
        match self.find(is_registry, err) {
            Ok(address) => Ok(with(address)),
            Err(_) if is_optional => Ok(arguments),
            Err(reason) => {
                let message = format!(
                    "No cluster is named, so the default {default} was tried, but {reason}."
                );
                let remedy = format!(
                    "`ottla server-start` or `ottla cluster up` starts a local server. Name any other cluster {how}; \
                     one with TLS or a login also needs --command-config."
                );
                report::on_terminal(err, &message, Some(&remedy));
                Err(1)
            }
        }
    }

    /// The address of the broker, or the URL of its registry. Names a node that stands in for the default.
    fn find(self, is_registry: bool, err: &Sink) -> Result<String, String> {
        let broker = find_broker(&self.brokers);
        let known = broker.as_ref().map_err(String::as_str);
        let address = match is_registry {
            true => find_registry(&self.registries, known)?,
            false => known?.address.clone(),
        };
        let broker = broker?;
        if broker.address != Self::BROKER {
            err.line(format_args!(
                "note: Nothing listens at {}, so {address} of the same local cluster is used.",
                Self::BROKER
            ));
        }
        local_addresses::set_default(broker, self.registries);
        Ok(address)
    }

    /// The URL of the local schema registry, if the command of this process goes to the local server by default.
    /// The error says why that registry cannot be used.
    #[must_use]
    pub fn default_registry() -> Option<Result<String, String>> {
        local_addresses::default_registry()
    }
}

/// Whether the command line needs an address, and has nothing that may stand for one.
fn lacks_address(command: &Command, syntax: Option<Syntax>, line: &Line, words: &[String]) -> bool {
    let commands = || std::iter::once(command).chain(command.get_subcommands());
    let is_given = |name: &str| {
        commands().any(|command| words.iter().any(|word| may_name(command, word, name)))
    };
    let connects = commands().any(|it| it.get_arguments().any(|it| it.get_long() == Some(PROFILE)));
    let is_complete = line.has_address || line.has_file || line.is_positional || line.asks_for_help;
    let has_property = |word: &String| CLUSTER_PROPERTIES.iter().any(|it| word.contains(it));
    if !connects
        || is_complete
        || words.iter().any(has_property)
        || OTHER_FILES.into_iter().chain([PROFILE]).any(is_given)
    {
        return false;
    }
    match syntax {
        // Kafka's other tools need an option besides the address, and print their help without any.
        Some(Syntax::Jopt(_) | Syntax::Argparse(_)) if words.is_empty() => {
            command.get_name() == "broker-api-versions"
        }
        // An operand may be an address whose option was forgotten. It is refused later.
        Some(Syntax::Jopt(usage)) => usage.parse(words).is_ok_and(|parsed| {
            parsed.operands().is_empty()
                && words.iter().all(|it| it != "--")
                && parsed.count(&OFFLINE_ACTIONS) == 0
        }),
        Some(Syntax::Argparse(_)) => !words.iter().any(|it| OFFLINE_ACTIONS.contains(&&**it)),
        None | Some(Syntax::Clap(_)) => true,
    }
}

/// Whether a profile or a variable decides the value of `address_option`. A broken profile counts, since it is reported later.
fn is_configured(address_option: &str) -> bool {
    let variable = match address_option {
        REGISTRY => registry::VARIABLE,
        _ => bootstrap::VARIABLE,
    };
    env::var_os(PROFILE_VARIABLE).is_some()
        || env::var_os(variable).is_some_and(|it| !it.is_empty())
        || implicit_name() != Ok(None)
}

/// Whether the command's parser accepts `words`.
fn parses(command: &Command, syntax: Option<Syntax>, words: &[String]) -> bool {
    match syntax {
        Some(Syntax::Jopt(usage)) => usage.parse(words).is_ok(),
        Some(Syntax::Argparse(program)) => program.try_parse(words).is_ok(),
        None | Some(Syntax::Clap(_)) => {
            let command = command.clone().no_binary_name(true);
            command.try_get_matches_from(words).is_ok()
        }
    }
}

/// The reason to think that the user means another cluster than the local one.
fn other_cluster(words: &[String], registries: &[String]) -> Option<String> {
    let is_among = |given: &str, local: &[String]| local.iter().any(|it| is_same(given, it));
    for (name, local) in [
        (bootstrap::VARIABLE, &[LocalServer::BROKER.to_owned()][..]),
        (registry::VARIABLE, registries),
    ] {
        match env::var_os(name) {
            Some(value) if value.is_empty() => return Some(format!("{name} is set, but empty")),
            Some(value) if !is_among(&value.to_string_lossy(), local) => {
                return Some(format!("{name} names another cluster"));
            }
            _ => {}
        }
    }
    if registries_in(words).any(|it| !is_among(it, registries)) {
        return Some("the command names the schema registry of another cluster".to_owned());
    }
    // A user without a home directory has no profiles.
    let profiles = Profiles::of_user().ok();
    match profiles.filter(|it| it.directory.is_dir())?.names() {
        Ok(names) if names.is_empty() => None,
        Ok(_) => Some("you have profiles, and none is selected".to_owned()),
        Err(error) => Some(format!("your profiles cannot be listed: {error}")),
    }
}

/// The URLs that a command line gives for the schema registry, as an option or as a property.
fn registries_in(words: &[String]) -> impl Iterator<Item = &str> {
    words.iter().enumerate().filter_map(|(index, word)| {
        let (name, value) = match word.split_once(URL_PROPERTY) {
            Some((_, rest)) => return rest.strip_prefix('='),
            None => word.split_once('=').unwrap_or_else(|| {
                let next = words.get(index + 1);
                (word, next.map_or("", String::as_str))
            }),
        };
        (name.strip_prefix("--") == Some(REGISTRY)).then_some(value)
    })
}

/// Whether an address or a URL is `local`, with either name of the loopback interface.
fn is_same(given: &str, local: &str) -> bool {
    let address = given.trim_start_matches("http://").trim_end_matches('/');
    let numeric = |it: &str| it.replace("localhost", "127.0.0.1");
    numeric(address) == numeric(local)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_programs_version_needs_no_cluster() {
        let asks = |tool: &str, line: &str| {
            let words = Vec::from_iter(line.split(' ').map(str::to_owned));
            let command = definition(tool).unwrap().command();
            Line::of(&command, &words).unwrap().asks_for_help
        };
        assert!(asks("topics", "--version"));
        assert!(!asks("schemas", "delete orders-value --version 1"));
    }
}

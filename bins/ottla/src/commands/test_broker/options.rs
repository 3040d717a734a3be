//! The command line of `ottla test-broker`, and the builder that it describes.

use std::{ffi::OsString, path::PathBuf, time::Duration};

use clap::{Parser, ValueHint, value_parser};
use ottla_broker::{Broker, Builder, Topic};
use ottla_types::text::{Quoted, counted};

/// Run a throwaway cluster for tests
///
/// Prints one line of JSON with `bootstrap_servers` when the cluster is ready, answers requests on standard input, and
/// stops and removes its files when that ends. With a command, runs it with KAFKA_BOOTSTRAP_SERVERS set instead, and
/// returns its exit code.
#[derive(Parser)]
#[command(name = super::NAME, bin_name = "ottla test-broker")]
pub(crate) struct Options {
    /// The number of nodes, from 1 to 9
    #[arg(
        long,
        value_name = "N",
        default_value_t = 1,
        allow_negative_numbers = true
    )]
    pub(super) nodes: i32,

    /// A topic to create
    #[arg(long = "topic", value_name = "NAME[:PARTITIONS]", value_parser = topic)]
    topics: Vec<(String, i32)>,

    /// A setting of such a topic
    #[arg(long = "topic-config", value_name = "NAME:KEY=VALUE", value_parser = topic_setting)]
    topic_settings: Vec<(String, (String, String))>,

    /// A cluster file, whose topics, users and settings are created as by `ottla apply --execute --fit`
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(super) apply: Vec<String>,

    /// A broker setting for all nodes
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = setting)]
    settings: Vec<(String, String)>,

    /// The port for clients, one for each node [default: free ports]
    #[arg(long = "port", value_name = "P[,P...]", value_delimiter = ',')]
    ports: Vec<u16>,

    /// Keep the data in this directory, and continue with the data that it has
    #[arg(long = "dir", value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub(super) directory: Option<PathBuf>,

    /// Serve the schema registry on a free port
    #[arg(long)]
    schema_registry: bool,

    /// Serve the REST proxy on a free port
    #[arg(long)]
    rest_proxy: bool,

    /// Serve the console on a free port
    #[arg(long)]
    console: bool,

    /// Require TLS and a SCRAM login, and apply ACLs
    #[arg(long)]
    pub(super) secure: bool,

    /// The time limit of the start and of each request
    #[arg(long, value_name = "SECONDS", default_value_t = 60, value_parser = value_parser!(u64).range(1..=86_400))]
    timeout: u64,

    /// The command to run
    #[arg(last = true, value_hint = ValueHint::CommandWithArguments)]
    pub(super) command: Vec<OsString>,
}

impl Options {
    /// The value that `--set` gives to `key`.
    pub(super) fn setting(&self, key: &str) -> Option<&str> {
        let found = self.settings.iter().rfind(|it| it.0 == key);
        found.map(|it| it.1.as_str())
    }

    pub(super) fn builder(&self) -> Result<Builder, String> {
        let mut builder = Broker::builder()
            .nodes(self.nodes)
            .ports(self.ports.iter().copied())
            .timeout(Duration::from_secs(self.timeout))
            .fault_injection();
        for (key, value) in &self.settings {
            if Builder::manages(key) {
                return Err(format!(
                    "the test broker sets {key} itself; its options choose the nodes, the ports and the directory"
                ));
            }
            builder = builder.set(key, value);
        }
        for key in LATE_REPLICATION_FACTORS {
            let replicas = self
                .setting(key)
                .and_then(|it| it.trim().parse::<i32>().ok());
            if let Some(replicas) = replicas.filter(|it| *it > self.nodes) {
                return Err(format!(
                    "{key} is {replicas}, but the cluster has {}",
                    counted(self.nodes, "node")
                ));
            }
        }
        for topic in self.topics()? {
            builder = builder.topic_with(topic);
        }
        if let Some(directory) = &self.directory {
            builder = builder.directory(directory);
        }
        if self.schema_registry {
            builder = builder.schema_registry();
        }
        if self.rest_proxy {
            builder = builder.rest_proxy();
        }
        if self.console {
            builder = builder.console();
        }
        Ok(builder)
    }

    fn topics(&self) -> Result<Vec<Topic>, String> {
        let is_created = |name: &str| self.topics.iter().any(|it| it.0 == name);
        if let Some((name, _)) = self.topic_settings.iter().find(|it| !is_created(&it.0)) {
            let name = Quoted(name);
            return Err(format!("--topic-config names {name}, but no --topic does"));
        }
        let topics = self.topics.iter().map(|(name, partitions)| {
            let settings = self.topic_settings.iter().filter(|it| it.0 == *name);
            settings.fold(Topic::new(name, *partitions), |topic, (_, (key, value))| {
                topic.set(key, value)
            })
        });
        Ok(topics.collect())
    }
}

/// The replication factors of the internal topics that are created at their first use. Clients would retry that without end.
const LATE_REPLICATION_FACTORS: [&str; 2] = [
    "transaction.state.log.replication.factor",
    "share.coordinator.state.topic.replication.factor",
];

/// The number of partitions that stands for `num.partitions`.
pub(super) const DEFAULT_PARTITIONS: i32 = -1;

fn topic(text: &str) -> Result<(String, i32), String> {
    let Some((name, partitions)) = text.split_once(':') else {
        return Ok((text.to_owned(), DEFAULT_PARTITIONS));
    };
    let partitions = partitions.parse().ok().filter(|it| *it > 0);
    let partitions = partitions.ok_or("the number of partitions must be 1 or more")?;
    Ok((name.to_owned(), partitions))
}

fn setting(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE")?;
    Ok((key.trim().to_owned(), value.to_owned()))
}

fn topic_setting(text: &str) -> Result<(String, (String, String)), String> {
    let (name, rest) = text.split_once(':').ok_or("expected NAME:KEY=VALUE")?;
    Ok((name.to_owned(), setting(rest)?))
}

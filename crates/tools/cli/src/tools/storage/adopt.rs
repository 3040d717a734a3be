//! `adopt`: creates topics from partition directories whose metadata was in ZooKeeper.
//!
//! The topics become bootstrap records, which the first start of the node writes to its metadata log.
//!
//! A1  without `--execute` no file but `.lock` is written
//! A2  `bootstrap.checkpoint` is written last: until then the server refuses to start, and the command can
//!     be run again

mod configs;
mod directories;
mod producers;
mod records;
mod remote;
mod topics;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    io,
    sync::Arc,
};

use ottla_config::BrokerConfig;
use ottla_metadata::Bootstrap;
use ottla_storage::broker::{
    directory::{Identity, METADATA_LOG},
    snapshot::{self, BOOTSTRAP_FILE},
};
use ottla_types::{TopicId, system_topics::SystemTopic};

use super::{
    failed,
    format::{listener, only_voter, wall_ms},
    settings::Settings,
    voters,
};
use crate::{
    args::argparse::Matches,
    io::{Io, Sink},
    java::exception::Exception,
    shared::{random::random_uuid, tool_error::ToolError},
};
use configs::DescribedTopic;
use directories::{Directories, Found};
use records::AdoptedTopic;
use topics::FoundTopic;

pub(super) fn run(matches: &Matches, io: &Io) -> Result<i32, ToolError> {
    let settings = Settings::of_server(matches)?;
    let config = &settings.config;
    let described = match matches.value("--topic-configs") {
        Some(path) => read_described(path)?,
        None => BTreeMap::new(),
    };
    let directories = Directories::open(config)?;
    let identity = directories.identity(settings.expected())?;
    if directories.have_metadata_log()? {
        io.out.line(format_args!(
            "There is nothing to adopt: the metadata log in {} names the topics of this node.",
            directories.metadata_path.display()
        ));
        return Ok(0);
    }
    let mut plan = Plan::make(config, identity, directories, &described)?;
    plan.describe(&io.out);
    let outcome = if plan.is_carried_out()? {
        "This was done before: the node can be started."
    } else if matches.has("--execute") {
        plan.carry_out(config)?;
        "Done: the node can be started."
    } else {
        "Nothing was changed. To make these topics, run the same command with --execute."
    };
    io.out.line(outcome);
    Ok(0)
}

/// An error that is printed as one line.
fn terse(error: impl Display) -> ToolError {
    ToolError::terse(error.to_string())
}

/// The topics in a file of `--topic-configs`.
fn read_described(path: &str) -> Result<BTreeMap<String, DescribedTopic>, ToolError> {
    let bytes = std::fs::read(path).map_err(|error| Exception::of_file(path, &error))?;
    let described = configs::parse(&String::from_utf8_lossy(&bytes));
    if described.is_empty() {
        return Err(terse(format_args!(
            "{path} describes no topic. It must hold what 'kafka-topics.sh --describe' printed."
        )));
    }
    Ok(described)
}

/// The data to write once all checks have passed.
struct Plan {
    directories: Directories,
    identity: Identity,
    topics: BTreeMap<Arc<str>, AdoptedTopic>,
    bootstrap: Bootstrap,
    /// Notes for the operator.
    notes: Vec<String>,
}

impl Plan {
    fn make(
        config: &BrokerConfig,
        identity: Identity,
        directories: Directories,
        described: &BTreeMap<String, DescribedTopic>,
    ) -> Result<Self, ToolError> {
        if !config.identity.roles.controller || config.quorum.voters.len() > 1 {
            return Err(terse(
                "Only a node that is a controller, and the only one, can adopt its log directories.",
            ));
        }
        let Found {
            partitions,
            last_producer,
        } = directories.find_partitions()?;
        if partitions.is_empty() {
            let dirs = config.logs.dirs.join(", ");
            return Err(terse(format_args!("There are no partitions in {dirs}.")));
        }
        let mut names = partitions.iter().map(|it| &*it.directory.partition.topic);
        let is_all_described =
            names.all(|it| described.contains_key(it) || SystemTopic::named(it).is_some());
        let tiered = match remote::tiered_topics(&*directories.fs, &partitions) {
            Err(_) if is_all_described => BTreeSet::new(),
            read => read?,
        };
        let found = topics::group(partitions).map_err(refused)?;
        let mut notes = Vec::new();
        let topics = configure(config, found, described, &tiered, &mut notes)?;
        Ok(Self {
            bootstrap: records::bootstrap(identity.node_id, &topics, last_producer),
            directories,
            identity,
            topics,
            notes,
        })
    }

    fn describe(&self, out: &Sink) {
        let Identity {
            cluster_id,
            node_id,
        } = &self.identity;
        out.line(format_args!(
            "Topics of node {node_id}, cluster {cluster_id}:"
        ));
        for (name, topic) in &self.topics {
            let configs = topic.configs.iter();
            let configs: Vec<_> = configs
                .map(|(key, value)| format!("{key}={value}"))
                .collect();
            out.line(format_args!(
                "  {name}\tPartitionCount: {}\tConfigs: {}",
                topic.partitions.len(),
                configs.join(",")
            ));
        }
        for note in &self.notes {
            out.line(format_args!("Note: {note}."));
        }
        out.line(
            "Note: users, ACLs, quotas and settings of brokers that ZooKeeper kept are not adopted.",
        );
    }

    /// Whether the bootstrap records were written already.
    fn is_carried_out(&self) -> Result<bool, ToolError> {
        let path = self.directories.metadata_path.join(BOOTSTRAP_FILE);
        let bytes = match self.directories.fs.read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            read => read.map_err(failed)?,
        };
        let records = snapshot::decode(&bytes).map(|written| written.records);
        Ok(records.is_ok_and(|records| Some(records) == self.records().ok()))
    }

    /// The bootstrap records, encoded.
    fn records(&self) -> Result<Vec<Vec<u8>>, ToolError> {
        let records = self.bootstrap.records().iter();
        let encoded = records.map(|written| written.record.encode(written.version));
        encoded.collect::<Result<_, _>>().map_err(failed)
    }

    fn carry_out(&mut self, config: &BrokerConfig) -> Result<(), ToolError> {
        for topic in self.topics.values() {
            for partition in &topic.partitions {
                self.directories.give_topic_id(partition, topic.id)?;
            }
        }
        self.directories.give_identity(&self.identity)?;
        let (directories, now) = (&self.directories, wall_ms());
        let (fs, path) = (&*directories.fs, &directories.metadata_path);
        if config.quorum.voters.is_empty() {
            let voter = [only_voter(config, directories.metadata_id())?];
            let voters = voters::record(&voter, listener(config));
            snapshot::write_first_voters(fs, &path.join(METADATA_LOG), &voters, now)
                .map_err(failed)?;
        }
        snapshot::write_bootstrap(fs, path, self.records()?, now).map_err(failed)
    }
}

/// Gives each topic its configuration, and an id if it has none. Adds notes for the operator to `notes`.
///
/// # Errors
/// When a topic differs from its description in `--topic-configs`.
fn configure(
    config: &BrokerConfig,
    found: BTreeMap<Arc<str>, FoundTopic>,
    described: &BTreeMap<String, DescribedTopic>,
    tiered: &BTreeSet<TopicId>,
    notes: &mut Vec<String>,
) -> Result<BTreeMap<Arc<str>, AdoptedTopic>, ToolError> {
    let is_absent = |name: &&String| !found.contains_key(name.as_str());
    let absent = described.keys().filter(is_absent);
    notes.extend(absent.map(|name| format!("{name} is described, but has no partition here")));
    let (mut topics, mut problems) = (BTreeMap::new(), Vec::new());
    for (name, FoundTopic { id, partitions }) in found {
        let described = described.get(&*name);
        let before = described.map_or(partitions.len(), |topic| topic.partition_count);
        if before != partitions.len() {
            let here = partitions.len();
            problems.push(format!(
                "{name} had {before} partitions, of which {here} are here"
            ));
        }
        match configs::choose(config, &name, described, notes) {
            Ok(mut configs) => {
                if id.is_some_and(|it| tiered.contains(&it))
                    && let Err(problem) =
                        configs::keep_tiering(config, &mut configs, described.is_some())
                {
                    problems.push(format!(
                        "{name} has segments in tiered storage, but {problem}"
                    ));
                }
                let id = id.map_or_else(random_uuid, Ok)?;
                let topic = AdoptedTopic {
                    id,
                    partitions,
                    configs,
                };
                topics.insert(name, topic);
            }
            Err(error) => problems.push(format!("{name}: {error}")),
        }
    }
    if problems.is_empty() {
        Ok(topics)
    } else {
        Err(refused(problems))
    }
}

/// A failure for several reasons, each in a line of its own.
fn refused(problems: Vec<String>) -> ToolError {
    terse(format_args!(
        "These log directories cannot be adopted, and nothing was changed:\n  {}",
        problems.join("\n  ")
    ))
}

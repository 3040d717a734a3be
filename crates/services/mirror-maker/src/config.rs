//! MirrorMaker 2's properties file.
//!
//! Every key is either applied, reported as having no effect, or refused. A key that is probably a mistake is refused.

mod clients;
mod describe;
mod file;
mod flow;
mod loops;
mod mistakes;
mod resolve;
mod rules;
mod spelling;
#[cfg(test)]
mod tests;
mod unread;

use std::sync::Arc;

use std::collections::BTreeMap;

use ottla_config::{Properties, near_miss};
use thiserror::Error;

pub use self::flow::Flow;
pub(crate) use self::flow::{
    Checkpoints, Guarantee, Heartbeats, InternalTopic, Location, OffsetSyncs, Side, Topics,
};
use self::{
    clients::Clients,
    file::{File, shown},
    resolve::{NAME_RULE, Pair, is_name_part},
};

const MAX_CLUSTERS: usize = 32;
const MAX_SETTINGS: usize = 10_000;

/// The reason why a configuration cannot be used.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum ConfigError {
    /// All faults of the file, one line each, in the order of the file.
    #[error("{}", .0.join("\n"))]
    Invalid(Vec<String>),
    /// No flow copies topics or writes heartbeats to the selected clusters.
    #[error("No source->target replication flows.")]
    NoFlows,
}

impl ConfigError {
    fn of(problem: impl ToString) -> Self {
        Self::Invalid(vec![problem.to_string()])
    }
}

/// The inputs of [`MirrorConfig::parse_with`] other than the file.
#[derive(Clone, Default)]
pub struct ParseOptions {
    /// `--clusters`: only flows to these clusters are run. Empty for all.
    pub targets: Vec<String>,
    /// The variables that `EnvVarConfigProvider` can read.
    pub environment: Vec<(String, String)>,
}

/// Leaves out the environment, which may hold secrets.
impl std::fmt::Debug for ParseOptions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ParseOptions")
            .field("targets", &self.targets)
            .finish_non_exhaustive()
    }
}

/// The flows of a MirrorMaker 2 properties file.
///
/// ```
/// let config = ottla_mirror_maker::MirrorConfig::parse(
///     "clusters = east, west
///      east.bootstrap.servers = east.example.com:9092
///      west.bootstrap.servers = west.example.com:9092
///      east->west.enabled = true
///      east->west.topics = orders.*",
/// )?;
/// let flow = &config.flows()[0];
/// assert!(flow.copies("orders") && !flow.copies("payments"));
/// assert_eq!(flow.remote_topic("orders"), "east.orders");
/// # Ok::<(), ottla_mirror_maker::ConfigError>(())
/// ```
#[derive(Clone, Debug)]
pub struct MirrorConfig {
    flows: Vec<Flow>,
    /// The enabled flows of the file, including those that `--clusters` leaves to other processes.
    pub(crate) enabled_flows: Arc<[Flow]>,
    warnings: Vec<String>,
}

impl MirrorConfig {
    /// The largest file that is accepted, in bytes.
    pub const MAX_BYTES: usize = 1 << 20;

    /// Parses the content of a file with the default options.
    ///
    /// # Errors
    /// See [`Self::parse_with`].
    pub fn parse(content: impl AsRef<[u8]>) -> Result<Self, ConfigError> {
        Self::parse_with(content.as_ref(), &ParseOptions::default())
    }

    /// Parses the content of a file. Reads the key stores and the files of `config.providers` that it names, but
    /// contacts no cluster.
    ///
    /// # Errors
    /// - [`ConfigError::Invalid`] if a value is invalid, a setting cannot be honoured or is probably a mistake, or if the file has more than
    ///   [`Self::MAX_BYTES`], 10,000 settings or 32 clusters.
    /// - [`ConfigError::NoFlows`] if there is nothing to run.
    pub fn parse_with(content: &[u8], options: &ParseOptions) -> Result<Self, ConfigError> {
        if content.len() > Self::MAX_BYTES {
            return Err(ConfigError::of(format_args!(
                "the file is larger than {} bytes",
                Self::MAX_BYTES
            )));
        }
        let written = Properties::decode(content).map_err(ConfigError::of)?;
        if written.iter().count() > MAX_SETTINGS {
            return Err(ConfigError::of(format_args!(
                "the file has more than {MAX_SETTINGS} settings"
            )));
        }
        let resolved = written
            .clone()
            .resolve(&options.environment)
            .map_err(ConfigError::of)?;
        let file = File::new(written, resolved);
        file.refuse_contradictions();
        let (flows, enabled_flows) =
            read_flows(&file, &options.targets).map_err(ConfigError::of)?;
        let (problems, warnings) = file.finish();
        if !problems.is_empty() {
            return Err(ConfigError::Invalid(problems));
        }
        if flows.is_empty() {
            return Err(ConfigError::NoFlows);
        }
        Ok(Self {
            flows,
            enabled_flows,
            warnings,
        })
    }

    /// The flows that are run, in the order of `clusters`.
    #[must_use]
    pub fn flows(&self) -> &[Flow] {
        &self.flows
    }

    /// One line for each setting that is unknown or has no effect, and for each risk that the settings carry.
    #[must_use]
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }
}

/// The flows to the clusters in `targets`, and all enabled flows.
fn read_flows(file: &File, targets: &[String]) -> Result<(Vec<Flow>, Arc<[Flow]>), String> {
    let Some(clusters) = read_clusters(file) else {
        return Ok(Default::default());
    };
    let is_selected = |name: &str| targets.is_empty() || targets.iter().any(|it| it == name);
    for target in targets.iter().filter(|it| !clusters.contains(&it.as_str())) {
        file.problem(format!(
            "the selected cluster {} is not listed in clusters. Select among {}",
            shown(target),
            shown(&clusters.join(", "))
        ));
    }
    let clients = Clients::new(file)?;
    let mut flows = Vec::new();
    for source in &clusters {
        for target in clusters.iter().filter(|it| *it != source) {
            flows.extend(Pair::new(file, &clients, source, target).flow(is_selected(target)));
        }
    }
    unread::report(file, &clusters, &flows);
    mistakes::report(file, &clusters, &flows);
    loops::check(file, &flows);
    check_separate_state(file, &flows);
    let enabled = flows.iter().filter(|it| it.enabled).cloned().collect();
    flows.retain(|flow| is_selected(&flow.target.name));
    if !flows.iter().any(Flow::is_enabled) {
        file.warning(
            "no flow is enabled, so only heartbeats are written. Set SOURCE->TARGET.enabled=true"
                .to_owned(),
        );
    }
    Ok((flows, enabled))
}

/// Refuses flows to one target that would share their group or their positions.
fn check_separate_state(file: &File, flows: &[Flow]) {
    let (mut groups, mut positions) = (BTreeMap::new(), BTreeMap::new());
    for flow in flows.iter().filter(|it| it.enabled) {
        let (target, worker) = (&flow.target.name, &flow.worker);
        if let Some(other) = groups.insert((target, &worker.group_id), flow) {
            file.problem(format!("{target}.group.id would be shared by {other} and {flow}. Remove it, so that each flow has its own group"));
        }
        if let Some(other) = positions.insert((target, &worker.positions.name, flow.source()), flow)
        {
            file.problem(format!("{other} and {flow} have the same offset.storage.topic and source.cluster.alias, so they would overwrite each other's positions"));
        }
    }
}

fn read_clusters(file: &File) -> Option<Vec<&str>> {
    let Some(setting) = file.scope([""]).get("clusters") else {
        if let Some(typed) = file
            .all()
            .find(|setting| near_miss(setting.key, ["clusters"]).is_some())
        {
            typed.refuse("is unknown. Did you mean clusters?");
            return None;
        }
        let is_connector = file
            .all()
            .any(|it| it.key == "source.cluster.bootstrap.servers");
        let remedy = match is_connector {
            true => {
                "This looks like the configuration of a connector. Write clusters=A,B, A.bootstrap.servers, \
                 B.bootstrap.servers and A->B.enabled=true in place of source.cluster.* and target.cluster.*"
            }
            false => "It lists the aliases of the clusters, as in clusters=A,B",
        };
        file.problem(format!("clusters is missing. {remedy}"));
        return None;
    };
    let mut clusters = Vec::new();
    for name in setting.value.split(',').map(str::trim) {
        if !is_name_part(name) {
            setting.invalid(format_args!(
                "aliases become part of topic names, and {NAME_RULE}"
            ));
            return None;
        }
        if !name.is_empty() && !clusters.contains(&name) {
            clusters.push(name);
        }
        if clusters.len() > MAX_CLUSTERS {
            setting.refuse(format_args!("lists more than {MAX_CLUSTERS} clusters"));
            return None;
        }
    }
    Some(clusters)
}

//! `format`: gives log directories their identity, and writes the bootstrap records of a new cluster.

use std::{
    collections::BTreeMap,
    path::Path,
    time::{SystemTime, UNIX_EPOCH},
};

use ottla_config::BrokerConfig;
use ottla_metadata::{
    Bootstrap, BootstrapFault, MetadataVersion, VersionedRecord,
    state::{Feature, KRAFT_VERSION},
};
use ottla_protocol::metadata::MetadataRecord;
use ottla_storage::{
    broker::{
        directory::{
            Layout, METADATA_LOG, has_metadata_records,
            meta_properties::{Expected, Identity, META_PROPERTIES, MetaProperties, agree},
        },
        snapshot::{self, SnapshotError},
    },
    fs::{FileSystem as _, OsFileSystem},
};
use ottla_types::{Saturate, Uuid, WallMs};

use super::{
    directories, failed,
    features::release,
    scram,
    settings::Settings,
    voters::{self, Voter},
};
use crate::{
    args::{argparse::Matches, slips::check_entries},
    io::Io,
    java::exception::Exception,
    print::log::log_exception,
    shared::{random::random_uuid, tool_error::ToolError},
};

const FLAGS: &str = "--standalone, --initial-controllers, or --no-initial-controllers";

pub(super) fn run(matches: &Matches, io: &Io) -> Result<i32, ToolError> {
    let config = Settings::of_kraft_node(matches)?.config;
    let named = match matches.value("--release-version") {
        Some(name) => Some(release(name, Some(MetadataVersion::LATEST))?),
        None => None,
    };
    let levels = levels(matches)?;
    let voters = initial_voters(matches, &config)?;
    let bootstrap = bootstrap(matches, &config, named, levels, io.err.is_ottla())?;
    let plan = Plan {
        identity: Identity {
            cluster_id: matches.value("--cluster-id").unwrap_or_default().to_owned(),
            node_id: config.identity.node_id,
        },
        ignore_formatted: matches.has("--ignore-formatted"),
        bootstrap,
        voters,
        config: &config,
    };
    plan.carry_out(io)
}

/// The `--feature name=level` arguments.
fn levels(matches: &Matches) -> Result<BTreeMap<String, i16>, ToolError> {
    let mut levels = Vec::new();
    let fail = |text: String| ToolError::from(Exception::new("java.lang.RuntimeException", text));
    for argument in matches.values("--feature") {
        let (name, level) = argument.split_once('=').ok_or_else(|| {
            fail(format!(
                "Can't parse feature=level string {argument}: equals sign not found."
            ))
        })?;
        let level = level.trim().parse().map_err(|_| {
            fail(format!(
                "Can't parse feature=level string {argument}: unable to parse {level} as a short."
            ))
        })?;
        levels.push((name.trim().to_owned(), level));
    }
    check_entries("--feature", levels.iter().cloned()).map_err(Exception::from)?;
    Ok(levels.into_iter().collect())
}

fn initial_voters(
    matches: &Matches,
    config: &BrokerConfig,
) -> Result<Option<Vec<Voter>>, ToolError> {
    let terse = |text: &str| Err(ToolError::terse(text));
    let is_static = !config.quorum.voters.is_empty();
    let list = matches.value("--initial-controllers");
    let standalone = matches.has("--standalone");
    if is_static && (list.is_some() || standalone) {
        return terse(
            "You cannot specify controller.quorum.voters and format the node with --initial-controllers or --standalone. If you want to use dynamic quorum, please remove controller.quorum.voters and specify controller.quorum.bootstrap.servers instead.",
        );
    }
    let mut found = list.map(voters::parse).transpose()?;
    if standalone {
        if !config.identity.roles.controller {
            return terse("You can only use --standalone on a controller.");
        }
        found = Some(vec![only_voter(config, random_uuid()?)?]);
    }
    let must_choose = config.identity.roles.controller && !is_static && found.is_none();
    if must_choose && !matches.has("--no-initial-controllers") {
        return terse(
            "Because controller.quorum.voters is not set on this controller, you must specify one of the following: --standalone, --initial-controllers, or --no-initial-controllers.",
        );
    }
    Ok(found)
}

/// This node, at the first controller listener that it advertises. `directory` is the id of the directory
/// of its metadata log.
pub(super) fn only_voter(config: &BrokerConfig, directory: Uuid) -> Result<Voter, ToolError> {
    let endpoint = config
        .listeners
        .advertised_controllers()
        .next()
        .ok_or_else(|| ToolError::terse("There is no controller listener that is advertised."))?;
    Ok(Voter {
        id: config.identity.node_id.0,
        host: endpoint
            .host
            .clone()
            .unwrap_or_else(|| "localhost".to_owned()),
        port: endpoint.port,
        directory,
    })
}

/// The bootstrap records, if the arguments are valid.
fn bootstrap(
    matches: &Matches,
    config: &BrokerConfig,
    named: Option<MetadataVersion>,
    mut levels: BTreeMap<String, i16>,
    is_ottla: bool,
) -> Result<Bootstrap, ToolError> {
    let version = metadata_version(named, levels.remove(MetadataVersion::FEATURE))?;
    if let Some(name) = levels.keys().find(|name| Feature::named(name).is_none()) {
        return Err(unsupported(name));
    }
    check_kraft(
        levels.get(KRAFT_VERSION).copied(),
        config.quorum.voters.is_empty(),
    )?;
    let mut bootstrap = Bootstrap::with_features(version, &levels).map_err(|fault| {
        let text = match fault {
            BootstrapFault::UnsupportedLevel { name, level } => {
                format!("No feature:{name} with feature level {level}")
            }
            other => other.to_string(),
        };
        ToolError::from(Exception::illegal_argument(text))
    })?;
    let mut credentials = matches.values("--add-scram").to_vec();
    if let Some(path) = matches.value("--add-scram-file") {
        let text = crate::shared::input::read_text(path)?;
        let lines = text.lines().map(str::trim).filter(|it| !it.is_empty());
        credentials.extend(lines.map(str::to_owned));
    }
    if !credentials.is_empty() && !version.has_scram() {
        return Err(ToolError::terse(
            "SCRAM is only supported in metadata.version 3.5-IV2 or later.",
        ));
    }
    for record in scram::records(&credentials, is_ottla)? {
        bootstrap.push(VersionedRecord::new(record, 0));
    }
    Ok(bootstrap)
}

fn metadata_version(
    named: Option<MetadataVersion>,
    level: Option<i16>,
) -> Result<MetadataVersion, ToolError> {
    match (named, level) {
        (Some(_), Some(_)) => Err(ToolError::terse(
            "Use --release-version instead of --feature metadata.version=X to avoid ambiguity.",
        )),
        (Some(version), None) => Ok(version),
        (None, None) => Ok(MetadataVersion::DEFAULT),
        (None, Some(level)) => {
            let version = MetadataVersion(level);
            if !MetadataVersion::known().any(|known| known == version) {
                let last = MetadataVersion::known()
                    .next_back()
                    .map_or(0, |last| last.0);
                return Err(Exception::illegal_argument(format!(
                    "No MetadataVersion with feature level {level}. Valid feature levels are from {} to {last}.",
                    MetadataVersion::MINIMUM.0
                ))
                .into());
            }
            if version > MetadataVersion::LATEST {
                return Err(ToolError::terse(format!(
                    "metadata.version {version} is not yet stable."
                )));
            }
            Ok(version)
        }
    }
}

fn unsupported(name: &str) -> ToolError {
    let mut known: Vec<_> = ottla_metadata::state::FEATURES
        .iter()
        .map(|feature| feature.name)
        .collect();
    known.sort_unstable();
    ToolError::terse(format!(
        "Unsupported feature: {name}. Supported features are: {}",
        known.join(", ")
    ))
}

fn check_kraft(level: Option<i16>, is_dynamic: bool) -> Result<(), ToolError> {
    match (level, is_dynamic) {
        (Some(0), true) => Err(ToolError::terse(format!(
            "Cannot set kraft.version to 0 if controller.quorum.voters is empty and one of the flags {FLAGS} is used. For dynamic controllers support, try removing the --feature flag for kraft.version."
        ))),
        (Some(level @ 1..), false) => Err(ToolError::terse(format!(
            "Cannot set kraft.version to {level} unless controller.quorum.voters is empty and one of the flags {FLAGS} is used. For dynamic controllers support, try using one of {FLAGS} and removing controller.quorum.voters."
        ))),
        _ => Ok(()),
    }
}

/// The checked arguments, and what will be written.
struct Plan<'a> {
    identity: Identity,
    ignore_formatted: bool,
    bootstrap: Bootstrap,
    voters: Option<Vec<Voter>>,
    config: &'a BrokerConfig,
}

/// The log directories by their state.
struct Survey {
    formatted: Vec<String>,
    empty: Vec<String>,
    broken: Vec<String>,
}

/// The logs that a directory is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Data,
    Metadata,
    DynamicMetadata,
    DynamicVoter,
}

impl Kind {
    const fn description(self) -> &'static str {
        match self {
            Self::Data => "data directory",
            Self::Metadata => "metadata directory",
            Self::DynamicMetadata => "dynamic metadata directory",
            Self::DynamicVoter => "dynamic metadata voter directory",
        }
    }
}

impl Plan<'_> {
    fn carry_out(&self, io: &Io) -> Result<i32, ToolError> {
        let Survey {
            formatted,
            empty,
            broken,
        } = self.survey(io)?;
        if let Some(first) = formatted.first()
            && !self.ignore_formatted
        {
            return Err(ToolError::terse(format!(
                "Log directory {first} is already formatted. Use --ignore-formatted to ignore this directory and format the others."
            )));
        }
        for directory in &broken {
            io.out.line(format_args!(
                "I/O error trying to read log directory {directory}. Ignoring..."
            ));
        }
        if !broken.is_empty() && empty.is_empty() && formatted.is_empty() {
            return Err(ToolError::terse("No available log directories to format."));
        }
        if let Err(unconfirmed) = Layout::of(self.config).check_confirmed(&OsFileSystem)
            && broken.is_empty()
        {
            io.err.line(unconfirmed);
        }
        if empty.is_empty() {
            io.out
                .line("All of the log directories are already formatted.");
            return Ok(0);
        }
        io.out.line(format_args!(
            "Bootstrap metadata: {}",
            describe(&self.bootstrap)
        ));
        for directory in &empty {
            self.format(directory, io)?;
        }
        Ok(0)
    }

    /// Checks all directories. Formatted directories must belong to this cluster and node.
    fn survey(&self, io: &Io) -> Result<Survey, ToolError> {
        let (mut empty, mut broken) = (Vec::new(), Vec::new());
        let mut formatted: BTreeMap<String, MetaProperties> = BTreeMap::new();
        for directory in directories::of(self.config) {
            match directories::read(&directory) {
                Ok(Some(properties)) => {
                    formatted.insert(directory, properties);
                }
                Ok(None)
                    if has_metadata_records(&OsFileSystem, Path::new(&directory))
                        .map_err(failed)? =>
                {
                    return Err(ToolError::terse(format!(
                        "{directory} has a metadata log but no meta.properties. Nothing was changed. Restore that \
                         file, or write it again as described under 'Lost meta.properties' in operate/disks.md."
                    )));
                }
                Ok(None) => empty.push(directory),
                Err(exception) => {
                    let path = Path::new(&directory).join(META_PROPERTIES);
                    let text = format!(
                        "Error while reading meta.properties file {}",
                        path.display()
                    );
                    let logger = "org.apache.kafka.metadata.properties.MetaPropertiesEnsemble";
                    log_exception(&io.err, &text, &exception, logger);
                    broken.push(directory);
                }
            }
        }
        if !formatted.is_empty() {
            let expected = Expected {
                cluster_id: Some(self.identity.cluster_id.clone()),
                node_id: Some(self.identity.node_id),
            };
            let found = formatted
                .iter()
                .map(|(directory, properties)| (Path::new(directory), properties));
            agree(found, expected)
                .map_err(|error| Exception::new("java.lang.RuntimeException", error.to_string()))?;
        }
        Ok(Survey {
            formatted: formatted.into_keys().collect(),
            empty,
            broken,
        })
    }

    fn kind(&self, directory: &str) -> Kind {
        if directory != self.config.metadata_log.dir {
            return Kind::Data;
        }
        match &self.voters {
            None => Kind::Metadata,
            Some(_) if self.own_vote().is_some() => Kind::DynamicVoter,
            Some(_) => Kind::DynamicMetadata,
        }
    }

    fn own_vote(&self) -> Option<&Voter> {
        let mut voters = self.voters.iter().flatten();
        voters.find(|voter| voter.id == self.identity.node_id.0)
    }

    /// Formats a directory. `meta.properties` is written last, so that a directory which has it is complete.
    fn format(&self, directory: &str, io: &Io) -> Result<(), ToolError> {
        let kind = self.kind(directory);
        let version = self.bootstrap.metadata_version();
        io.out.line(format_args!(
            "Formatting {} {directory} with metadata.version {version}.",
            kind.description()
        ));
        let id = match self.own_vote() {
            Some(voter) if kind == Kind::DynamicVoter => voter.directory,
            _ => random_uuid()?,
        };
        self.write(Path::new(directory), kind, id).map_err(|error| {
            let path = Path::new(directory).join(META_PROPERTIES);
            ToolError::terse(format!(
                "Error while writing meta.properties file {}: {error}",
                path.display()
            ))
        })
    }

    fn write(&self, directory: &Path, kind: Kind, id: Uuid) -> Result<(), SnapshotError> {
        let fs = OsFileSystem;
        fs.create_dir_all(directory)?;
        let now = wall_ms();
        let records = self
            .bootstrap
            .records()
            .iter()
            .map(|record| record.record.encode(record.version))
            .collect::<Result<_, _>>()?;
        snapshot::write_bootstrap(&fs, directory, records, now)?;
        if matches!(kind, Kind::DynamicMetadata | Kind::DynamicVoter) {
            let voters = voters::record(
                self.voters.as_deref().unwrap_or_default(),
                listener(self.config),
            );
            snapshot::write_first_voters(&fs, &directory.join(METADATA_LOG), &voters, now)?;
        }
        let properties = MetaProperties::new(&self.identity, id);
        fs.replace(
            &directory.join(META_PROPERTIES),
            properties.encode().as_bytes(),
        )?;
        Ok(())
    }
}

/// The name of the listener at which the voters of the quorum answer.
pub(super) fn listener(config: &BrokerConfig) -> &str {
    let names = &config.listeners.controller_names;
    names.first().map_or("CONTROLLER", String::as_str)
}

#[expect(
    clippy::disallowed_methods,
    reason = "the tool is a shell: snapshots carry the time they were made"
)]
pub(super) fn wall_ms() -> WallMs {
    let elapsed = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    WallMs(elapsed.as_millis().saturate())
}

/// The records in the form of Java's `toString`, without the keys from which passwords can be guessed.
fn describe(bootstrap: &Bootstrap) -> String {
    let records: Vec<_> = bootstrap.records().iter().map(describe_record).collect();
    format!(
        "BootstrapMetadata(records=[{}], metadataVersionLevel={}, source=format command)",
        records.join(", "),
        bootstrap.metadata_version().0
    )
}

fn describe_record(record: &VersionedRecord) -> String {
    let text = match &record.record {
        MetadataRecord::FeatureLevelRecord(feature) => format!(
            "FeatureLevelRecord(name='{}', featureLevel={})",
            feature.name, feature.feature_level
        ),
        MetadataRecord::UserScramCredentialRecord(credential) => format!(
            "UserScramCredentialRecord(name='{}', mechanism={}, salt={}, storedKey=[hidden], serverKey=[hidden], iterations={})",
            credential.name,
            credential.mechanism,
            array(&credential.salt),
            credential.iterations
        ),
        other => format!("{other:?}"),
    };
    format!("ApiMessageAndVersion({text} at version {})", record.version)
}

fn array(bytes: &[u8]) -> String {
    let bytes: Vec<_> = bytes
        .iter()
        .map(|byte| byte.cast_signed().to_string())
        .collect();
    format!("[{}]", bytes.join(", "))
}

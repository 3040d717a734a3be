//! Creating a node from its log directories, for a start and for a dry run.

mod registration;

use std::{net::SocketAddr, path::Path, sync::Arc};

use ottla_config::BrokerConfig;
use ottla_metadata::{Bootstrap, MetadataVersion};
use ottla_node::{Directories, Loggers, Node, OpenedStorage};
use ottla_protocol::metadata::MetadataRecord;
use ottla_quorum::{Quorum, QuorumStart};
use ottla_storage::{
    broker::journal::{Recovered, WrittenBack},
    fs::FileSystem,
};
use ottla_types::BrokerEpoch;
use tracing::{error, info, warn};

use self::registration::{controller_registration, registration};
use crate::{
    clock::Clock,
    entropy,
    error::{StartError, with_causes},
};

/// The logger of the start, whose level `kafka.server.BrokerServer` sets.
const LOGGER: &str = "ottla_broker::broker";

/// The options for starting a node.
#[derive(Debug)]
pub struct Options {
    /// The configuration of the node.
    pub config: BrokerConfig,
    /// Id of the cluster (`CLUSTER_ID`): empty log directories are formatted with it, others must have it.
    pub cluster_id: Option<String>,
    /// Levels of the loggers, which clients can read and change. The logging backend of the process
    /// must share this `Loggers` instance.
    pub loggers: Arc<Loggers>,
}

/// Creates the node and its member of the metadata quorum from the content of the log directories.
pub(crate) fn open_node(
    options: &Options,
    opened: OpenedStorage,
    fs: Arc<dyn FileSystem>,
    clock: Clock,
    addresses: &[(String, SocketAddr)],
) -> Result<(Arc<Node>, Quorum), StartError> {
    let config = &options.config;
    let OpenedStorage {
        identity,
        directories,
        unusable,
        bootstrap,
        metadata_id,
        is_new,
        journals,
    } = opened;
    check_adopted_acls(config, &bootstrap)?;
    for (directory, recovered) in &journals {
        log_recovery(directory, recovered);
    }
    for (path, cause) in &unusable {
        let path = path.display();
        error!(
            target: LOGGER,
            "Failed to create or validate data directory {path}: {}",
            with_causes(cause)
        );
        warn!(target: LOGGER, "Stopping serving logs in dir {path}");
    }
    if is_new {
        log_formatting(config, &identity.cluster_id);
    }
    let directories = Directories::new(
        fs,
        directories,
        unusable.into_iter().map(|(path, _)| path).collect(),
        config,
        entropy::number()?,
    )?;
    for directory in directories.online() {
        let (path, count) = (directory.path().display(), directory.logs_to_recover());
        if count > 0 && config.identity.roles.broker {
            info!(target: LOGGER, "Recovering {count} logs from {path} since no clean shutdown file was found");
        }
    }
    for (directory, cause) in directories.failed() {
        let path = directory.path().display();
        error!(target: LOGGER, "Error while loading log dir {path}: {}", with_causes(cause));
        warn!(target: LOGGER, "Stopping serving logs in dir {path}");
    }
    let roles = &config.identity.roles;
    let mut incarnation = entropy::uuid()?;
    if cfg!(feature = "delivery") || !roles.broker {
        // The quorum adds the flags that do not depend on the build.
        incarnation = ottla_metadata::Consent::default()
            .with_delivery()
            .stamp(incarnation);
    }
    let mut quorum = Quorum::open(
        QuorumStart {
            fs: directories.file_system(),
            directory: Path::new(&config.metadata_log.dir).to_owned(),
            directory_id: metadata_id,
            cluster_id: identity.cluster_id.clone(),
            bootstrap,
            broker: roles.broker.then(|| {
                let cluster_id = &identity.cluster_id;
                registration(config, cluster_id, &directories, incarnation, addresses)
            }),
            controller: roles
                .controller
                .then(|| controller_registration(config, incarnation, addresses)),
            config: config.clone(),
            seed: entropy::seed()?,
        },
        clock.now(),
    )
    .inspect_err(|_| abandon_start(&directories, BrokerEpoch::NONE))?;
    directories.use_removals(quorum.removals());
    if directories.may_have_outdated_metadata() {
        quorum.doubt_log();
    }
    if directories.had_partitions() {
        quorum.expect_existing_log();
    }
    if config
        .auto_format()
        .unwrap_or_else(|| options.cluster_id.is_some())
    {
        quorum.await_all_voters();
    }
    if let Some(cut) = quorum.take_cut() {
        warn!(target: LOGGER, "{cut}");
    }
    let node = Arc::new(Node::new(
        identity.cluster_id,
        config.clone(),
        directories,
        Arc::clone(&options.loggers),
        entropy::number()?,
    ));
    Ok((node, quorum))
}

pub(crate) fn abandon_start(directories: &Directories, registered: BrokerEpoch) {
    if let Err(error) = directories.abandon_start(registered) {
        warn!(
            target: LOGGER,
            "The last shutdown no longer counts as clean: {}",
            with_causes(&error)
        );
    }
}

/// The absolute paths of a node's log directories, for a message. They reveal a wrong working directory.
#[doc(hidden)]
#[must_use]
pub fn absolute_directories(config: &BrokerConfig) -> String {
    let layout = ottla_storage::broker::directory::Layout::of(config);
    let absolute = |path: &Path| std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let paths = layout.all().map(|it| absolute(it).display().to_string());
    Vec::from_iter(paths).join(", ")
}

/// Logs what was recovered from a journal that the previous process had left.
fn log_formatting(config: &BrokerConfig, id: &str) {
    let paths = absolute_directories(config);
    let version = MetadataVersion::DEFAULT;
    if ottla_quorum::is_sole_voter(config) {
        info!(
            target: LOGGER,
            "Formatting the log directories {paths} for a new cluster with id {id} and metadata.version {version}."
        );
    } else {
        info!(
            target: LOGGER,
            "Formatting the log directories {paths} for cluster {id} with metadata.version {version}."
        );
    }
}

fn log_recovery(directory: &Path, recovered: &Recovered) {
    let directory = directory.display();
    let WrittenBack { logs, bytes } = recovered.content;
    // An outdated journal was reported when it was set aside.
    if !recovered.is_outdated {
        info!(target: LOGGER, "Wrote {bytes} bytes of {logs} logs back from the journal in {directory}");
    }
}

/// Refuses ZooKeeper's authorizer on adopted storage, whose topics have left their ACLs in ZooKeeper.
fn check_adopted_acls(config: &BrokerConfig, bootstrap: &Bootstrap) -> Result<(), StartError> {
    let mut records = bootstrap.records().iter();
    if config.names_zookeeper_authorizer()
        && records.any(|it| matches!(it.record, MetadataRecord::TopicRecord(_)))
    {
        let reason = "authorizer.class.name names ZooKeeper's authorizer, but the topics were adopted without their ACLs. \
                      Set it to org.apache.kafka.metadata.authorizer.StandardAuthorizer, and create the ACLs with `ottla acls`.";
        return Err(StartError::Unsupported(reason.to_owned()));
    }
    Ok(())
}

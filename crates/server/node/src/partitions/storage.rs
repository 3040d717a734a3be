//! Opens the log directories at the start, and formats new ones.
//!
//! S1  directories are formatted only if none has a `meta.properties`, and the node was told to format them or serves only
//!     its own machine. Otherwise a node whose disk is not mounted would start without its data and its vote
//! S2  a first start that finds partitions which the bootstrap records do not name fails without changing
//!     anything
//! S3  a node writes itself as the only voter only if its configuration names no other controller
//! S4  a directory whose metadata log has records is never formatted. New ids would make the node a stranger to its
//!     own cluster and voter set
//! S5  beside formatted directories, that of the metadata log is never formatted, and others only with the marker of
//!     `directories/unconfirmed.rs`. They may be mount points

mod unknown_partitions;

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_config::{BrokerConfig, is_same_dir};
use ottla_metadata::{Bootstrap, MetadataVersion, VersionedRecord};
use ottla_protocol::messages::{VotersRecord, voters_record};
use ottla_quorum::is_sole_voter;
use ottla_security::sasl::scram::Hash;
use ottla_storage::{
    broker::{
        directory::{
            DirectoryError as StorageDirectoryError, Layout, LogDirectory, METADATA_LOG,
            has_metadata_records,
            inventory::mark_unconfirmed,
            kept::KeptReplicas,
            meta_properties::{Expected, Identity, agree},
        },
        journal,
        snapshot::{self, BOOTSTRAP_FILE, SnapshotError, SnapshotId},
    },
    fs::FileSystem,
};
use ottla_types::{Uuid, WallMs, text::Quoted};
use tracing::{error, info, warn};

use super::directories::paths;
use crate::support::{Random, with_causes};

/// Why a node's log directories cannot be opened or formatted.
#[derive(Debug, thiserror::Error)]
pub enum FormatError {
    /// A log directory cannot be used.
    #[error(transparent)]
    Directory(#[from] StorageDirectoryError),
    /// An I/O error in the directory of the metadata log.
    #[error(
        "Encountered I/O error in metadata log directory {}. Cannot continue.",
        path.display()
    )]
    MetadataDirectory {
        /// The directory.
        path: PathBuf,
        /// The error.
        source: StorageDirectoryError,
    },
    /// No directory is formatted, and the cluster id is unknown.
    #[error(
        "No readable meta.properties files found. If the disk is not mounted, mount it. If log.dirs is a relative path, \
         check the working directory. If the disk is new, run 'ottla \
         storage format --cluster-id ID --config FILE' with the cluster.id from another node's meta.properties, \
         or with one id from 'ottla storage random-uuid' for all nodes of a new cluster."
    )]
    Unformatted,
    /// No directory is formatted, and the node could begin a cluster, but was not told to.
    #[error(
        "No readable meta.properties files found, and this node does not begin a new cluster by itself, because {reason}. \
         If it has run before, {advice}. For a new cluster, start it once with '--override ottla.storage.auto.format=true', \
         or run 'ottla storage format' with its configuration file."
    )]
    NotTold {
        /// The reason, as a clause.
        reason: String,
        /// The likely remedy for a node that has data somewhere.
        advice: &'static str,
    },
    /// An unformatted controller cannot know whether it creates a quorum or joins one.
    #[error(
        "This controller is not formatted, and controller.quorum.bootstrap.servers names other nodes, so the first \
         voters are unknown. For a new cluster, set controller.quorum.voters on all nodes, or run 'ottla storage \
         format' with --initial-controllers (--standalone for a single controller). To join an existing cluster, \
         format with --no-initial-controllers."
    )]
    UnknownVoters,
    /// The directory has the metadata log of earlier starts, but its `meta.properties` is gone.
    #[error(
        "{} has a metadata log but no meta.properties. Nothing was changed. Restore that file, or write it again \
         as described under 'Lost meta.properties' in operate/disks.md.",
        .0.display()
    )]
    LostMetaProperties(PathBuf),
    /// The directory of the metadata log is empty, although other directories are formatted.
    #[error(
        "The metadata log directory {} has no meta.properties, but other log directories of this node have. If its \
         disk is not mounted, mount it. If the disk is new, format it as described under 'Replace a disk' in \
         operate/disks.md.",
        .0.display()
    )]
    UnformattedMetadata(PathBuf),
    /// A directory is empty, and the node may not format it.
    #[error(
        "No meta.properties found in {}, and ottla.storage.auto.format is false. If its disk is not mounted, mount \
         it. If the disk is new, run 'ottla storage format'.",
        .0.display()
    )]
    AutoFormatDisabled(PathBuf),
    /// A `meta.properties` without a node id, since it was not written completely.
    #[error("Error: node ID not found in {}", .0.display())]
    NoNodeId(PathBuf),
    /// `bootstrap.checkpoint`, or the snapshot at offset 0, cannot be used.
    #[error("{}: {source}", path.display())]
    Bootstrap {
        /// The file.
        path: PathBuf,
        /// The error.
        source: SnapshotError,
    },
    /// The bootstrap records are invalid.
    #[error("{}: {reason}", path.display())]
    BootstrapRecords {
        /// The file.
        path: PathBuf,
        /// The error.
        reason: String,
    },
    /// A first start found partitions that the bootstrap records do not name.
    #[error(
        "{}: {partitions} partitions of {topics} topics would be lost, because there is no metadata log in {}. \
         Nothing was changed. If that disk is not mounted, mount it. If they are of a broker that used ZooKeeper, \
         'ottla storage adopt --config server.properties' makes their topics. If they are of a node with \
         KRaft, metadata.log.dir must name the directory that has its {METADATA_LOG}.",
        paths(.directories),
        metadata_path.display()
    )]
    UnknownPartitions {
        /// The log directories with these partitions.
        directories: Vec<PathBuf>,
        /// Number of their topics.
        topics: usize,
        /// Number of partitions.
        partitions: usize,
        /// The configured directory of the metadata log.
        metadata_path: PathBuf,
    },
    /// Two configured paths lead to one directory.
    #[error(
        "Duplicate log directory found: {}, {}. Name it once in log.dirs, and by the same path in metadata.log.dir.",
        first.display(),
        second.display()
    )]
    DuplicateDirectory {
        /// The path that comes first in the configuration.
        first: PathBuf,
        /// The later path in the configuration that leads to the same directory.
        second: PathBuf,
    },
}

/// The opened and formatted log directories of a node.
#[derive(Debug)]
pub struct OpenedStorage {
    /// The cluster id and node id in their `meta.properties`.
    pub identity: Identity,
    /// The directories in `log.dirs`.
    pub directories: Vec<LogDirectory>,
    /// The directories in `log.dirs` that cannot be used, with the errors.
    pub unusable: Vec<(PathBuf, StorageDirectoryError)>,
    /// The first records of the cluster.
    pub bootstrap: Bootstrap,
    /// Id of the directory that has the metadata log.
    pub metadata_id: Uuid,
    /// Whether this start has formatted them.
    pub is_new: bool,
    /// The results of recovering the journals of an earlier process, by directory.
    pub journals: Vec<(PathBuf, journal::Recovered)>,
}

/// Opens all log directories. On the first start of a node that may create a cluster, formats them.
///
/// New ids are generated from `seed`, which must be random.
///
/// # Errors
/// When the metadata log's directory cannot be used, when a directory belongs to another node or cluster, when
/// none is formatted and this node may not create a cluster, when a first start finds unknown partitions (S2), or
/// when the metadata log is missing (S5), misplaced or outdated, or has lost its `meta.properties` (S4).
pub fn open_storage(
    fs: &Arc<dyn FileSystem>,
    config: &BrokerConfig,
    cluster_id: Option<&str>,
    now: WallMs,
    seed: u64,
) -> Result<OpenedStorage, FormatError> {
    let layout = Layout::of(config);
    let metadata_path = layout.metadata();
    check_distinct(&layout)?;
    let (mut handles, mut unusable) = open_all(fs, &layout)?;
    layout
        .check_metadata_log(&**fs)
        .map_err(|error| metadata_unusable(metadata_path, error))?;
    unknown_partitions::check(&**fs, config, &handles)?;
    let ids = Random::new(seed);
    let is_empty = |handle: &&LogDirectory| handle.meta_properties().is_none();
    let is_new = unusable.is_empty() && handles.iter().all(|handle| is_empty(&handle));
    if let Some(empty) = handles.iter().find(is_empty)
        && config.auto_format() == Some(false)
    {
        return Err(FormatError::AutoFormatDisabled(empty.path().to_owned()));
    }
    if is_new {
        check_may_format(config, cluster_id)?;
    }
    let expected = Expected {
        cluster_id: cluster_id.map(str::to_owned),
        node_id: Some(config.identity.node_id),
    };
    let mut metadata_id = ids.uuid();
    let identity = if is_new {
        let cluster_id = match cluster_id {
            Some(id) => id.to_owned(),
            None => new_cluster_id(&ids).to_string(),
        };
        write_first_files(&**fs, metadata_path, config, metadata_id, now)?;
        Identity {
            cluster_id,
            node_id: config.identity.node_id,
        }
    } else {
        let found = handles
            .iter()
            .filter_map(|handle| Some((handle.path(), handle.meta_properties()?)));
        let identity = agree(found, expected).map_err(StorageDirectoryError::from)?;
        if handles
            .iter()
            .filter(is_empty)
            .any(|it| it.path() == metadata_path)
        {
            return Err(FormatError::UnformattedMetadata(metadata_path.to_owned()));
        }
        identity
    };
    // The metadata log's directory comes first: after a crash, the next start would not format it beside others (S5).
    if let Some(handle) = handles.iter_mut().find(|it| it.path() == metadata_path) {
        let completed = handle.complete(&identity, metadata_id);
        metadata_id = completed.map_err(|error| metadata_unusable(metadata_path, error))?;
    }
    let mut usable = Vec::new();
    for mut handle in handles {
        let is_metadata = handle.path() == metadata_path;
        let new_id = if is_metadata { metadata_id } else { ids.uuid() };
        let completed = if is_new || handle.meta_properties().is_some() {
            handle.complete(&identity, new_id)
        } else {
            format_added(&**fs, &mut handle, &identity, new_id)
        };
        match completed {
            Ok(_) => usable.push(handle),
            Err(error) => unusable.push((handle.path().to_owned(), error)),
        }
    }
    let bootstrap = read_bootstrap(&**fs, metadata_path)
        .or_else(|error| skip_bootstrap(&**fs, config, error))?;
    let is_data = |handle: &LogDirectory| layout.is_data(handle.path());
    let (handles, mut separate_metadata): (Vec<_>, Vec<_>) = usable.into_iter().partition(is_data);
    let (mut directories, journals) = write_journals_back(fs, config, handles, &mut unusable)?;
    if let Some((first, metadata)) = directories.first_mut().zip(separate_metadata.pop()) {
        first.hold_lock_of(metadata);
    }
    Ok(OpenedStorage {
        is_new,
        metadata_id,
        identity,
        directories,
        unusable,
        bootstrap,
        journals,
    })
}

/// Refuses two paths of one directory. The second would otherwise look locked by another process.
fn check_distinct(layout: &Layout) -> Result<(), FormatError> {
    // A directory that cannot be resolved is created, or reported as unusable, when it is opened.
    let resolve = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let mut earlier: Vec<(&Path, PathBuf)> = Vec::new();
    for path in layout.all() {
        let resolved = resolve(path);
        if let Some((first, _)) = earlier.iter().find(|(_, it)| is_same_dir(it, &resolved)) {
            return Err(FormatError::DuplicateDirectory {
                first: first.to_path_buf(),
                second: path.to_owned(),
            });
        }
        earlier.push((path, resolved));
    }
    Ok(())
}

/// The open directories, and those that cannot be used, with the errors.
type Opened = (Vec<LogDirectory>, Vec<(PathBuf, StorageDirectoryError)>);

/// Opens and locks the directories. Only that of the metadata log must be usable.
fn open_all(fs: &Arc<dyn FileSystem>, layout: &Layout) -> Result<Opened, FormatError> {
    let (mut handles, mut unusable) = (Vec::new(), Vec::new());
    for path in layout.all() {
        let is_metadata = path == layout.metadata();
        match LogDirectory::open(Arc::clone(fs), path) {
            Ok(handle) => {
                check_meta_properties(&handle, is_metadata)?;
                handles.push(handle);
            }
            Err(error) if error.is_unknown_format() => return Err(error.into()),
            Err(error @ StorageDirectoryError::Locked(_)) => return Err(error.into()),
            Err(error) if is_metadata => return Err(metadata_unusable(path, error)),
            Err(error) => unusable.push((path.to_owned(), error)),
        }
    }
    Ok((handles, unusable))
}

/// Refuses a directory whose `meta.properties` is incomplete, or lost (S4).
fn check_meta_properties(handle: &LogDirectory, is_metadata: bool) -> Result<(), FormatError> {
    let path = handle.path().to_owned();
    match handle.meta_properties() {
        Some(properties) if properties.node_id.is_none() => Err(FormatError::NoNodeId(path)),
        None if is_metadata && handle.has_metadata_records()? => {
            Err(FormatError::LostMetaProperties(path))
        }
        _ => Ok(()),
    }
}

/// Formats an empty directory beside formatted ones. Returns its id.
fn format_added(
    fs: &dyn FileSystem,
    handle: &mut LogDirectory,
    identity: &Identity,
    id: Uuid,
) -> Result<Uuid, StorageDirectoryError> {
    warn!(
        "Formatting {} as a new log directory, because it has no meta.properties. If its disk is only not mounted, \
         stop this node and mount it.",
        handle.path().display()
    );
    // The marker comes first, so that a crash cannot confirm the directory.
    mark_unconfirmed(fs, handle.path())?;
    handle.complete(identity, id)
}

/// Checks that a node whose directories are all empty may format them (S1, S3).
fn check_may_format(config: &BrokerConfig, cluster_id: Option<&str>) -> Result<(), FormatError> {
    let has_dynamic_quorum = config.identity.roles.controller && config.quorum.voters.is_empty();
    let is_told = config.auto_format() == Some(true);
    if cluster_id.is_none() && !is_sole_voter(config) {
        Err(FormatError::Unformatted)
    } else if let Some(path) = config.relative_directory().filter(|_| !is_told) {
        Err(FormatError::NotTold {
            reason: format!("the log directory {} is a relative path", Quoted(path)),
            advice: "start it in the same working directory as then, or make the path absolute",
        })
    } else if !is_told
        && cluster_id.is_none()
        && (config.is_reachable() || !config.identity.roles.broker)
    {
        let reason = match config.is_reachable() {
            true => "other hosts can reach it",
            false => "it is the controller of other nodes",
        };
        Err(FormatError::NotTold {
            reason: reason.to_owned(),
            advice: "mount its disk, or correct log.dirs",
        })
    } else if has_dynamic_quorum && !names_only_itself(config) {
        Err(FormatError::UnknownVoters)
    } else {
        Ok(())
    }
}

/// Whether this is the only controller that its configuration names, by a loopback address or by the host of its
/// controller or inter-broker listener. Other listeners may advertise a host that all nodes share.
fn names_only_itself(config: &BrokerConfig) -> bool {
    let listeners = &config.listeners;
    let endpoints = || {
        listeners
            .listeners
            .iter()
            .chain(&listeners.advertised)
            .filter(|it| {
                listeners.is_controller(&it.listener) || it.listener == listeners.inter_broker
            })
    };
    let is_own = |(host, port): &(String, u16)| {
        endpoints().any(|it| it.host.as_ref() == Some(host))
            && listeners
                .advertised_controllers()
                .any(|it| it.port == *port)
    };
    let quorum = &config.quorum;
    is_sole_voter(config)
        || config.identity.roles.controller
            && quorum.voters.is_empty()
            && quorum.bootstrap_servers.iter().all(is_own)
}

/// The usable directories, and the results of recovering their journals.
type WrittenBack = (Vec<LogDirectory>, Vec<(PathBuf, journal::Recovered)>);

/// Recovers the logs from the journals of an earlier process. Directories in which that fails are added to
/// `unusable`.
fn write_journals_back(
    fs: &Arc<dyn FileSystem>,
    config: &BrokerConfig,
    handles: Vec<LogDirectory>,
    unusable: &mut Vec<(PathBuf, StorageDirectoryError)>,
) -> Result<WrittenBack, FormatError> {
    let metadata_path = Path::new(&config.metadata_log.dir);
    let (mut usable, mut journals) = (Vec::new(), Vec::new());
    for handle in handles {
        let path = handle.path().to_owned();
        let recover = |fs| journal::recover(&fs, &path, metadata_path, config.identity.node_id);
        let recovered = match recover(Arc::clone(fs)) {
            Err(error) if error.fault().is_some_and(|it| it.is_no_space()) => {
                reclaiming(fs, &handle).ok_or(error).and_then(recover)
            }
            recovered => recovered,
        };
        match recovered {
            Ok(recovered) => {
                journals.extend(recovered.map(|recovered| (path, recovered)));
                usable.push(handle);
            }
            Err(error) if error.is_unknown_format() => return Err(error.into()),
            Err(error) if path == metadata_path => {
                return Err(metadata_unusable(metadata_path, error));
            }
            Err(error) => unusable.push((path, error)),
        }
    }
    match journal::review_set_aside(fs, &usable) {
        Ok(pending) => pending.iter().for_each(|path| {
            let path = path.display();
            error!(
                "{path} has records that the logs lack. To append them, stop this node before it takes new records, \
                 and run 'ottla storage journal --file {path} --restore'. To give them up, delete the file."
            );
        }),
        Err(error) => error!("Cannot review the journals that were set aside: {}", with_causes(&error)),
    }
    Ok((usable, journals))
}

/// A file system that frees space by erasing the kept replicas of a log directory; `None` if it finds none.
fn reclaiming(fs: &Arc<dyn FileSystem>, handle: &LogDirectory) -> Option<Arc<dyn FileSystem>> {
    let kept = KeptReplicas::new(Arc::clone(fs), [handle.path().to_owned()]);
    kept.load(0, &mut handle.scan().ok()?.partitions);
    (!kept.is_empty()).then(|| kept.file_system())
}

/// The error for a metadata log directory that cannot be used.
fn metadata_unusable(path: &Path, error: StorageDirectoryError) -> FormatError {
    match error {
        StorageDirectoryError::Io { .. } => FormatError::MetadataDirectory {
            path: path.to_owned(),
            source: error,
        },
        _ => error.into(),
    }
}

/// Writes the bootstrap records of a new cluster and, unless the voters are configured, the first voter set.
fn write_first_files(
    fs: &dyn FileSystem,
    directory: &Path,
    config: &BrokerConfig,
    directory_id: Uuid,
    now: WallMs,
) -> Result<(), FormatError> {
    let path = directory.join(BOOTSTRAP_FILE);
    let mut records = Vec::new();
    for written in Bootstrap::for_version(MetadataVersion::DEFAULT).records() {
        let bytes = written
            .encode()
            .map_err(|error| FormatError::BootstrapRecords {
                path: path.clone(),
                reason: error.to_string(),
            })?;
        records.push(bytes);
    }
    let failed = |source| FormatError::Bootstrap {
        path: path.clone(),
        source,
    };
    snapshot::write_bootstrap(fs, directory, records, now).map_err(failed)?;
    if config.quorum.voters.is_empty() && config.identity.roles.controller {
        if !is_sole_voter(config) {
            warn!(
                "This controller starts a new metadata quorum, because controller.quorum.bootstrap.servers names no \
                 other node. If it belongs to an existing cluster, stop it, empty its log directories, list all \
                 controllers in that setting, and run 'ottla storage format --no-initial-controllers'."
            );
        }
        let voters = first_voters(config, directory_id);
        let log = directory.join(METADATA_LOG);
        snapshot::write_first_voters(fs, &log, &voters, now)
            .map_err(|source| FormatError::Bootstrap { path: log, source })?;
    }
    Ok(())
}

fn first_voters(config: &BrokerConfig, directory_id: Uuid) -> VotersRecord<'static> {
    let endpoints = config
        .listeners
        .advertised_controllers()
        .map(|endpoint| voters_record::Endpoint {
            name: endpoint.listener.clone().into(),
            host: endpoint
                .host
                .clone()
                .unwrap_or_else(|| "localhost".to_owned())
                .into(),
            port: endpoint.port,
            ..voters_record::Endpoint::default()
        })
        .collect();
    VotersRecord {
        version: 0,
        voters: vec![voters_record::Voter {
            voter_id: config.identity.node_id.0,
            voter_directory_id: directory_id,
            endpoints,
            k_raft_version_feature: voters_record::KRaftVersionFeature {
                min_supported_version: 0,
                max_supported_version: 1,
                ..voters_record::KRaftVersionFeature::default()
            },
            ..voters_record::Voter::default()
        }],
        ..VotersRecord::default()
    }
}

/// The bootstrap records of a metadata log directory. As in Apache Kafka 4.4, whose `format` puts them into the
/// snapshot at offset 0, those of that snapshot come before those of `bootstrap.checkpoint`.
fn read_bootstrap(fs: &dyn FileSystem, directory: &Path) -> Result<Bootstrap, FormatError> {
    let first_snapshot = directory
        .join(METADATA_LOG)
        .join(SnapshotId::BOOTSTRAP.file_name());
    let in_snapshot = read_records(fs, &first_snapshot)?.filter(|it| !it.is_empty());
    let (path, records) = match in_snapshot {
        Some(records) => (first_snapshot, records),
        None => {
            let path = directory.join(BOOTSTRAP_FILE);
            let Some(records) = read_records(fs, &path)? else {
                return Ok(Bootstrap::for_version(MetadataVersion::DEFAULT));
            };
            (path, records)
        }
    };
    let refused = |reason: String| FormatError::BootstrapRecords {
        path: path.clone(),
        reason,
    };
    let records: Result<_, _> = records
        .iter()
        .map(|it| VersionedRecord::decode(it))
        .collect();
    let records = records.map_err(|error| refused(error.to_string()))?;
    Bootstrap::from_records(records).map_err(|error| refused(error.to_string()))
}

/// Replaces bootstrap records that cannot be used, if this node will not create the cluster. Otherwise returns `error`.
fn skip_bootstrap(
    fs: &dyn FileSystem,
    config: &BrokerConfig,
    error: FormatError,
) -> Result<Bootstrap, FormatError> {
    let directory = Path::new(&config.metadata_log.dir);
    let is_unneeded = !config.identity.roles.controller
        || ottla_quorum::had_metadata_records(fs, directory).is_ok_and(|it| it);
    match error {
        FormatError::Bootstrap { .. } if is_unneeded => warn!(
            "{error}. The bootstrap records are skipped, since the cluster exists. Check the disk."
        ),
        // An upgrade leaves the file as it was formatted. A log that Apache Kafka wrote has no mark of its end.
        FormatError::BootstrapRecords { .. }
            if is_unneeded || has_metadata_records(fs, directory)? =>
        {
            info!(
                "{error}. The bootstrap records are skipped, since only a new cluster needs them."
            );
        }
        _ => return Err(error),
    }
    Ok(Bootstrap::for_version(MetadataVersion::DEFAULT))
}

/// The data records of a snapshot file; `None` if there is no such file.
fn read_records(fs: &dyn FileSystem, path: &Path) -> Result<Option<Vec<Vec<u8>>>, FormatError> {
    let failed = |source| FormatError::Bootstrap {
        path: path.to_owned(),
        source,
    };
    match fs.read(path) {
        Ok(bytes) => Ok(Some(snapshot::decode(&bytes).map_err(failed)?.records)),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(failed(error.into())),
    }
}

/// A cluster id that does not reveal the state of `ids`. Every client sees it, while the directory ids from the same
/// generator are the key of made-up SCRAM salts.
fn new_cluster_id(ids: &Random) -> Uuid {
    loop {
        let digest = Hash::Sha256.salted_password(&ids.uuid().0, b"cluster id", 1);
        if let Some(id) = digest.first_chunk().copied().and_then(Uuid::from_entropy) {
            return id;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_cluster_id_is_no_output_of_the_generator() {
        let (id, ids) = (new_cluster_id(&Random::new(7)), Random::new(7));
        assert!((0..100).all(|_| ids.uuid().0[9..] != id.0[9..]));
        assert_ne!(new_cluster_id(&Random::new(8)), id);
    }
}

//! Protects existing partitions from a first start without their metadata.
//!
//! A start marks every partition directory as a stray that is not in the metadata. On the first start of a node
//! the metadata is empty, so that would affect all data of a broker that used ZooKeeper, or of a node whose
//! metadata log is lost or in another directory.

use std::{collections::BTreeSet, io, path::Path};

use ottla_config::BrokerConfig;
use ottla_metadata::{Bootstrap, Image, Position};
use ottla_protocol::messages::VotersRecord;
use ottla_records::control::ControlType;
use ottla_storage::{
    broker::{
        LogSummary,
        directory::{
            DirectoryError, LogDirectory, METADATA_LOG, PartitionDirectory, Role,
            partition_metadata,
        },
        snapshot::{self, SnapshotError, SnapshotId},
    },
    fs::FileSystem,
};
use ottla_wire::Reader;

use super::{FormatError, names_only_itself, read_bootstrap};
use crate::partitions::directories::is_replica;

/// Fails if this is a first start and one of `directories` has partitions that the bootstrap records do not name.
/// Only reads.
///
/// A node that joins an existing quorum may start, since it fetches the metadata.
pub(super) fn check(
    fs: &dyn FileSystem,
    config: &BrokerConfig,
    directories: &[LogDirectory],
) -> Result<(), FormatError> {
    let metadata_path = Path::new(&config.metadata_log.dir);
    let metadata = directories.iter().find(|dir| dir.path() == metadata_path);
    let had_start = metadata.map_or(Ok(false), LogDirectory::has_metadata_records)?;
    let had_start = had_start
        || ottla_quorum::had_metadata_records(fs, metadata_path).map_err(|source| {
            DirectoryError::Io {
                operation: "read",
                path: metadata_path.join(METADATA_LOG),
                source,
            }
        })?;
    if had_start || !(names_only_itself(config) || is_only_first_voter(fs, metadata_path)?) {
        return Ok(());
    }
    let image = first_image(&read_bootstrap(fs, metadata_path)?);
    let is_data = |path: &Path| config.logs.dirs.iter().any(|dir| Path::new(dir) == path);
    let (mut paths, mut topics, mut partitions) = (Vec::new(), BTreeSet::new(), 0);
    for directory in directories.iter().filter(|dir| is_data(dir.path())) {
        let mut is_unknown = false;
        for found in directory.scan()?.partitions {
            if found.role == Role::Current && !is_known(fs, &image, &found, config)? {
                is_unknown = true;
                partitions += 1;
                topics.insert(found.partition.topic);
            }
        }
        if is_unknown {
            paths.push(directory.path().to_owned());
        }
    }
    if paths.is_empty() {
        return Ok(());
    }
    Err(FormatError::UnknownPartitions {
        directories: paths,
        topics: topics.len(),
        partitions,
        metadata_path: metadata_path.to_owned(),
    })
}

/// Whether the directory was formatted for a quorum of one voter, as `storage format --standalone` does.
fn is_only_first_voter(fs: &dyn FileSystem, directory: &Path) -> Result<bool, FormatError> {
    let path = directory
        .join(METADATA_LOG)
        .join(SnapshotId::BOOTSTRAP.file_name());
    let content = match fs.read(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        bytes => bytes
            .map_err(SnapshotError::from)
            .and_then(|bytes| snapshot::decode(&bytes)),
    };
    let content = content.map_err(|source| FormatError::Bootstrap { path, source })?;
    let mut controls = content.controls.iter();
    let voters = controls.find(|(kind, _)| *kind == ControlType::KraftVoters);
    // Opening the metadata log reports a record that cannot be decoded.
    let voters =
        voters.and_then(|(_, bytes)| VotersRecord::decode(&mut Reader::new(bytes), 0).ok());
    Ok(voters.is_some_and(|record| record.voters.len() == 1))
}

/// Whether the bootstrap records name this partition, with a leader epoch above that of its log. If the log has
/// reached that epoch, the cluster has started from these records before, and its metadata log is lost.
fn is_known(
    fs: &dyn FileSystem,
    image: &Image,
    found: &PartitionDirectory,
    config: &BrokerConfig,
) -> Result<bool, FormatError> {
    let name = &found.partition;
    let owner = partition_metadata::read(fs, &found.path)?;
    if !is_replica(image, owner, name, config.identity.node_id) {
        return Ok(false);
    }
    let topic = image.topics().by_name(&name.topic);
    let partition = topic.and_then(|topic| topic.partition(name.partition));
    let reached = LogSummary::read(fs, &found.path)?.leader_epoch;
    Ok(partition.is_some_and(|partition| reached < Some(partition.leader_epoch)))
}

/// The metadata image of the bootstrap records. Invalid records are skipped here: the controller refuses them
/// when it appends them.
fn first_image(bootstrap: &Bootstrap) -> Image {
    let mut image = Image::default();
    for written in bootstrap.records() {
        if let Err(fault) = image.apply(Position::NONE, &written.record) {
            tracing::warn!("A bootstrap record is invalid: {fault}");
        }
    }
    image
}

//! Errors of log directories.
//!
//! Messages that an operator may search for have Apache Kafka's own words, capitals and full stops.

use std::{
    io,
    path::{Path, PathBuf},
};

use ottla_types::{BrokerId, InvalidUuid, Uuid};

use super::inventory::{DIRECTORIES, UNCONFIRMED};
use crate::{fault::Fault, fs::copy_error};

/// The end of the message for a file of an unknown format.
const UNKNOWN_FORMAT: &str = "which this release cannot read. The file was not changed. Start the release that \
                              wrote it, and stop that cleanly before a downgrade";

/// Why a log directory, or a file in it, cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DirectoryError {
    /// Another process, or another part of this one, uses the directory.
    #[error(
        "Failed to acquire lock on file .lock in {}. A Kafka instance in another process or thread is using this directory.",
        .0.display()
    )]
    Locked(PathBuf),
    /// The path is a file, not a directory.
    #[error("{} is not a readable log directory.", .0.display())]
    NotADirectory(PathBuf),
    /// A partition directory under the target name exists already.
    #[error("the directory {} exists already", .0.display())]
    Exists(PathBuf),
    /// The partition directory cannot be removed, because it is not marked as deleted.
    #[error("the directory {} is not marked as deleted", .0.display())]
    NotDeleted(PathBuf),
    /// `meta.properties` is malformed or belongs elsewhere.
    #[error(transparent)]
    MetaProperties(#[from] MetaPropertiesError),
    /// A checkpoint or `partition.metadata` is malformed.
    #[error(transparent)]
    Text(#[from] TextFileError),
    /// The disk failed.
    #[error("cannot {operation} {}{}", path.display(), crate::fs::held::refusal(source))]
    Io {
        /// The operation, as a verb.
        operation: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// A file has a format that this release cannot read.
    #[error("{} has {found}, {UNKNOWN_FORMAT}", path.display())]
    #[non_exhaustive]
    UnknownFormat {
        /// The file.
        path: PathBuf,
        /// The unknown part, such as "version 2".
        found: String,
    },
    /// A directory that must have been formatted has no `meta.properties`, or does not exist.
    #[error(
        "No meta.properties found in {}. Nothing was changed. Check that its disk is mounted, and that log.dirs and \
         metadata.log.dir are those of the server, including its KAFKA_* variables and --override options.",
        .0.display()
    )]
    NotFormatted(PathBuf),
    /// A directory may be the mount point of a disk that is not mounted.
    #[error(
        "{} was empty at a start of the node, and may be the mount point of a disk that is not mounted. Mount the \
         disk. If it is lost, delete {}.",
        .0.display(),
        .0.join(UNCONFIRMED).display()
    )]
    Unconfirmed(PathBuf),
    /// The metadata log is not in `metadata.log.dir`, but in another log directory.
    #[error(
        "The metadata log is in {}, but it is expected in {}. Nothing was changed. Check whether the disks or the \
         entries of log.dirs were swapped, or set metadata.log.dir to the first of these directories.",
        found.display(),
        expected.display()
    )]
    #[non_exhaustive]
    MisplacedMetadataLog {
        /// The directory that has the log.
        found: PathBuf,
        /// The configured directory.
        expected: PathBuf,
    },
    /// The node has run with another directory for its metadata log since it used this one.
    #[error(
        "The metadata log in {} is outdated: this node has run with another metadata log directory since. Nothing \
         was changed. Use that directory, which may be hidden under the mount point, or let the node fetch the \
         log again: see 'An outdated metadata log' in operate/disks.md. The evidence is in {}.",
        path.display(),
        witness.join(DIRECTORIES).display()
    )]
    #[non_exhaustive]
    OutdatedMetadataLog {
        /// The configured directory.
        path: PathBuf,
        /// The log directory whose history says so.
        witness: PathBuf,
    },
}

impl DirectoryError {
    /// Whether a file has an unknown version or format. The disk has not failed, and the node must not start.
    #[must_use]
    pub const fn is_unknown_format(&self) -> bool {
        matches!(
            self,
            Self::UnknownFormat { .. }
                | Self::MetaProperties(MetaPropertiesError::UnknownVersion(_))
                | Self::Text(
                    TextFileError::CheckpointVersion { .. }
                        | TextFileError::PartitionMetadataVersion { .. }
                )
        )
    }

    /// The failed operation of the disk, if it was the disk.
    #[must_use]
    pub fn fault(&self) -> Option<Fault> {
        match self {
            Self::Io {
                operation,
                path,
                source,
            } => {
                let source = copy_error(source);
                Some(Fault::new(operation, path, source))
            }
            Self::Locked(_)
            | Self::NotADirectory(_)
            | Self::Exists(_)
            | Self::NotDeleted(_)
            | Self::MetaProperties(_)
            | Self::UnknownFormat { .. }
            | Self::NotFormatted(_)
            | Self::Unconfirmed(_)
            | Self::MisplacedMetadataLog { .. }
            | Self::OutdatedMetadataLog { .. }
            | Self::Text(_) => None,
        }
    }

    /// Wraps the system's error of an operation on `path`.
    pub(crate) fn io(operation: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        move |source| Self::Io {
            operation,
            path,
            source,
        }
    }
}

/// Why a `meta.properties` is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MetaPropertiesError {
    /// `version` is not a number.
    #[error("Invalid meta.properties version string '{0}'")]
    InvalidVersion(String),
    /// `version` is neither 0 nor 1.
    #[error("Unknown meta.properties version number {0}")]
    UnknownVersion(i32),
    /// A key is missing that the version must have.
    #[error("Failed to find {0}")]
    Missing(&'static str),
    /// An id is not a number.
    #[error("Unable to read {0} as a base-10 number.")]
    NotANumber(&'static str),
    /// The cluster id is missing.
    #[error("cluster.id was not found.")]
    NoClusterId,
    /// The directory id is not the text of an id.
    #[error("Unable to read directory.id as a Uuid: {0}")]
    InvalidDirectoryId(InvalidUuid),
    /// The file is not the text of Java properties.
    #[error("Malformed \\uxxxx encoding.")]
    MalformedEscape,
    /// No directory of the node is formatted.
    #[error("No readable meta.properties files found.")]
    NoneReadable,
    /// The directory belongs to another cluster.
    #[error("Invalid cluster.id in: {}. Expected {expected}, but read {found}", file.display())]
    ForeignCluster {
        /// The `meta.properties`.
        file: PathBuf,
        /// The cluster of the other directories, or the one asked for.
        expected: String,
        /// The cluster in the file.
        found: String,
    },
    /// The directory belongs to another node.
    #[error(
        "Stored node id {found} doesn't match previous node id {expected} in {}. If you moved your data, make sure your configured node id matches. If you intend to create a new node, you should remove all data in your data directories.",
        file.display()
    )]
    ForeignNode {
        /// The `meta.properties`.
        file: PathBuf,
        /// The node of the other directories, or the configured one.
        expected: BrokerId,
        /// The node in the file.
        found: BrokerId,
    },
    /// The id of the directory is reserved by Kafka.
    #[error("Invalid reserved directory ID {id} found in {}", directory.display())]
    ReservedDirectoryId {
        /// The log directory.
        directory: PathBuf,
        /// Its id.
        id: Uuid,
    },
    /// Two directories have the same id.
    #[error(
        "Duplicate directory ID {id} found. It was the ID of {}, but also of {}",
        first.display(), second.display()
    )]
    DuplicateDirectoryId {
        /// The id.
        id: Uuid,
        /// One log directory.
        first: PathBuf,
        /// The other.
        second: PathBuf,
    },
}

/// Why a checkpoint or a `partition.metadata` is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TextFileError {
    /// A line of a checkpoint is malformed.
    #[error("Malformed line in checkpoint file [{}]: {line}", file.display())]
    CheckpointLine {
        /// The file.
        file: PathBuf,
        /// The line.
        line: String,
    },
    /// The version of a checkpoint is unknown.
    #[error(
        "Unrecognised version:{found}, expected version: 0 in checkpoint file at: {}",
        file.display()
    )]
    CheckpointVersion {
        /// The file.
        file: PathBuf,
        /// Its version.
        found: i32,
    },
    /// The number of entries in a checkpoint is wrong.
    #[error(
        "Expected [{expected}] entries in checkpoint file [{}], but found only [{found}]",
        file.display()
    )]
    CheckpointCount {
        /// The file.
        file: PathBuf,
        /// The number in its second line.
        expected: i32,
        /// The number of lines that follow.
        found: usize,
    },
    /// A line of a `partition.metadata` is malformed.
    #[error("Malformed line in partition metadata file [{}]: {line}", file.display())]
    PartitionMetadataLine {
        /// The file.
        file: PathBuf,
        /// The line.
        line: String,
    },
    /// The version of a `partition.metadata` is unknown.
    #[error("Unrecognized version of partition metadata file ({}): {found}", file.display())]
    PartitionMetadataVersion {
        /// The file.
        file: PathBuf,
        /// Its version.
        found: i32,
    },
    /// A `partition.metadata` has no topic id.
    #[error("Invalid topic ID in partition metadata file ({})", file.display())]
    ZeroTopicId {
        /// The file.
        file: PathBuf,
    },
}

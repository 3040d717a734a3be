//! The error type of a durable node.

use std::{
    io,
    path::{Path, PathBuf},
};

use ottla_types::{
    BrokerId,
    text::{Quoted, joined},
};

use crate::machine::{Fault, StartError};

/// Why a call of a [`DurableNode`](super::DurableNode) failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NodeError {
    /// Only the leader takes proposals and reads. This is the leader, if one is known.
    #[error("this node is not the leader")]
    NotLeader(Option<BrokerId>),
    /// A value, a snapshot or the name of a quorum has more than this number of bytes.
    #[error("the data exceeds the limit of {0} bytes")]
    TooLarge(usize),
    /// A packet was ignored for this reason.
    #[error("a packet is invalid: {0}")]
    InvalidPacket(&'static str),
    /// The voters lack the given node.
    #[error("node {0} is not one of the voters")]
    NotVoter(BrokerId),
    /// [`join`](super::DurableNode::join) was called for the only voter of a quorum.
    #[error(
        "the only voter cannot be replaced, because no other node has its records. Open a backup, or create a new quorum"
    )]
    OnlyVoter,
    /// [`open`](super::DurableNode::open) has found no log at this path. Nothing was created.
    #[error(
        "{} does not exist. Check the path and the mount. Call DurableNode::create for the first start of a new quorum, or \
         DurableNode::join to replace a voter that has lost its directory",
        .0.display()
    )]
    Missing(PathBuf),
    /// [`create`](super::DurableNode::create) or [`join`](super::DurableNode::join) has found a log at this path. The file is
    /// unchanged.
    #[error(
        "{} exists already. Call DurableNode::open to continue with it, or move it away before you replace the voter",
        .0.display()
    )]
    Exists(PathBuf),
    /// Another voter knows of votes or records of this node that the log at this path lacks. The log is refused from now on.
    #[error(
        "{} lacks votes or records that this node has acknowledged, so its directory was wiped or reverted. Move the directory \
         away, and call DurableNode::join",
        .0.display()
    )]
    Reverted(PathBuf),
    /// The given node has another history, so one of the two may have commits that the other lacks. This node's log keeps them.
    #[error(
        "node {0} has another history than this node, because a voter has run with a wiped or reverted directory. This log may \
         have the only copy of committed values. Save them, move the directory away, and call DurableNode::join"
    )]
    Diverged(BrokerId),
    /// The voters or the timeouts are invalid.
    #[error(transparent)]
    Start(#[from] StartError),
    /// Another node has the directory open.
    #[error("{} is already open, in this process or in another", .0.display())]
    InUse(PathBuf),
    /// The directory is this one or lies in it, and belongs to a broker or an event log. Nothing was created.
    #[error(
        "{} belongs to a broker or an event log. Give the node its own directory. To read the records, use ottla_storage::PartitionReader",
        .0.display()
    )]
    Foreign(PathBuf),
    /// The file was created for another quorum, with another node id, or with other voters.
    #[error("{} belongs to node {local} of the quorum {} with the voters {}", path.display(), Quoted(quorum), joined(voters))]
    #[non_exhaustive]
    OtherNode {
        /// The file.
        path: PathBuf,
        /// The name of the quorum that it was created for.
        quorum: String,
        /// The node that has created it.
        local: BrokerId,
        /// The voters of that node.
        voters: Vec<BrokerId>,
    },
    /// Synced data is damaged or missing. The file is unchanged.
    #[error("{} is damaged at byte {position}", path.display())]
    #[non_exhaustive]
    Damaged {
        /// The file.
        path: PathBuf,
        /// Where the damaged part begins.
        position: u64,
    },
    /// A later release has written the file. The file is unchanged.
    #[error("{} has the unknown version {version}", path.display())]
    #[non_exhaustive]
    UnknownVersion {
        /// The file.
        path: PathBuf,
        /// The version of its format.
        version: u32,
    },
    /// The file system failed.
    #[error("cannot use {}: {source}", path.display())]
    #[non_exhaustive]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// Another node contradicts this one, so one of them has lost data.
    #[error("the quorum is inconsistent: {0}")]
    Fault(Fault),
    /// An earlier call has failed.
    #[error("the node has stopped after an error. Open it again")]
    Stopped,
}

impl NodeError {
    pub(super) fn io(path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::Io {
            path: path.to_owned(),
            source,
        }
    }

    pub(super) const fn is_fatal(&self) -> bool {
        !matches!(
            self,
            Self::NotLeader(_) | Self::NotVoter(_) | Self::TooLarge(_) | Self::InvalidPacket(_)
        )
    }
}

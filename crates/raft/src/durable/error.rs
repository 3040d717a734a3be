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
    /// Only the leader takes proposals. This is the leader, if one is known.
    #[error("this node is not the leader")]
    NotLeader(Option<BrokerId>),
    /// A value, a snapshot or the name of a quorum has more than this number of bytes.
    #[error("the data exceeds the limit of {0} bytes")]
    TooLarge(usize),
    /// A packet was ignored for this reason.
    #[error("a packet is invalid: {0}")]
    InvalidPacket(&'static str),
    /// The voters lack this node.
    #[error("node {0} is not one of the voters")]
    NotVoter(BrokerId),
    /// The voters or the timeouts are invalid.
    #[error(transparent)]
    Start(#[from] StartError),
    /// Another node has the directory open.
    #[error("{} is already open, in this process or in another", .0.display())]
    InUse(PathBuf),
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
            Self::NotLeader(_) | Self::TooLarge(_) | Self::InvalidPacket(_)
        )
    }
}

//! Moves partitions from one log directory to another while they are served.
//!
//! ```text
//!          the copy has caught up           the metadata names the new directory,
//!                                           and no append since
//!  Copying ------------------------> Reported --------------------------------> moved
//!     ^                                 |
//!     +------------ appends ------------+
//! ```
//!
//! A thread copies the log into a `-future` directory. When the copy has caught up, the node reports the new
//! directory to the controller. When the metadata names that directory, the thread blocks appends, checks that
//! the copy is still complete, closes it, renames its directory and opens it as the partition's log. Then it
//! deletes the old directory.
//!
//! M1  the copy becomes the current replica only if it is complete and synced, and only in the directory that the
//!     metadata names
//! M2  until then the old replica has all records; if the process ends, the next start continues the move
//!
//! Responsible for the steps of each move. Not responsible for threads, nor for the limit of their rate.
//!
//! Spec: KIP-113 (AlterReplicaLogDirs), KIP-858 (the controller's part).

mod control;
mod copy;
mod step;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, atomic::AtomicBool},
};

use ottla_storage::{
    Fault, Log,
    broker::{AppendError, ReadError, StorageError, directory::PartitionDirectory},
};
use ottla_types::{Offset, PartitionIndex, TopicId, TopicPartition};
use parking_lot::Mutex;

use super::{directories::DirectoryError, partition::Partition};

/// The logger of all files of this module.
const LOGGER: &str = module_path!();

type Id = (TopicId, PartitionIndex);

/// All moves of this node, shared by the mover threads.
#[derive(Debug, Default)]
pub(crate) struct Moves {
    state: Mutex<State>,
    /// Moves of deleted topics whose copies are not deleted yet.
    cancelled: Mutex<Vec<Arc<Move>>>,
}

#[derive(Debug, Default)]
struct State {
    all: BTreeMap<Id, Arc<Move>>,
    /// Moves that a thread has taken.
    taken: BTreeSet<Id>,
    /// The move that was taken last. Threads take the moves in turn.
    last: Option<Id>,
}

/// A move of a partition to another log directory.
#[derive(Debug)]
pub struct Move {
    partition: Arc<Partition>,
    /// Index of the destination log directory.
    dir_index: usize,
    directory: PartitionDirectory,
    /// The log of the copy, opened by the first step.
    copy: Mutex<Option<Arc<Log>>>,
    /// Held during a step, which may take long.
    step_lock: Mutex<()>,
    /// Whether the new directory was reported to the controller.
    is_reported: AtomicBool,
    /// Whether the move is complete, failed or cancelled.
    is_over: AtomicBool,
    /// Whether the move was cancelled and its copy must be deleted.
    must_delete_copy: AtomicBool,
}

/// The result of one step of a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveStep {
    /// The step has copied this many bytes.
    Copied(u64),
    /// The move waits for the controller, or for free disk space.
    Waiting,
    /// The move is complete or cancelled.
    Done,
}

/// The error that ended a move. The next start continues it.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "each variant is the error it holds")]
pub enum MoveFault {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Append(#[from] AppendError),
}

impl MoveFault {
    /// The error to report for a log that is taken out of service because of it.
    fn cause(&self) -> Fault {
        let known = match self {
            Self::Append(AppendError::Storage(error)) | Self::Storage(error) => {
                error.fault().cloned()
            }
            Self::Directory(error) => error.fault(),
            Self::Append(_) | Self::Read(_) => None,
        };
        known.unwrap_or_else(|| {
            let cause = std::io::Error::other(self.to_string());
            Fault::new("move", std::path::Path::new("a partition"), cause)
        })
    }

    /// Whether the disk is full, so that the step may succeed later.
    fn is_no_space(&self) -> bool {
        match self {
            Self::Append(AppendError::NoSpace(_)) => true,
            Self::Append(AppendError::Storage(error)) | Self::Storage(error) => {
                error.fault().is_some_and(Fault::is_no_space)
            }
            Self::Directory(error) => error.is_shortage(),
            Self::Append(_) | Self::Read(_) => false,
        }
    }
}

impl Move {
    /// Whether the partition's log or its copy is out of service.
    fn has_broken_log(&self) -> bool {
        let copy = self.copy.lock().clone();
        self.partition.log().fault().is_some() || copy.is_some_and(|log| log.fault().is_some())
    }

    fn id(&self) -> Id {
        (self.partition.topic_id(), self.partition.index())
    }

    /// The partition.
    #[must_use]
    pub fn name(&self) -> TopicPartition {
        self.partition.name()
    }

    /// The size of the copy in bytes, and its lag in records.
    pub(crate) fn progress(&self) -> (u64, i64) {
        let end = self.partition.log().log_end_offset();
        let copy = self.copy.lock().clone();
        let (size, copied) = copy.map_or((0, Offset(0)), |log| (log.size(), log.log_end_offset()));
        (size, end.0.saturating_sub(copied.0))
    }

    /// The partition.
    pub(crate) const fn partition(&self) -> &Arc<Partition> {
        &self.partition
    }
}

impl Moves {
    fn all(&self) -> Vec<Arc<Move>> {
        self.state.lock().all.values().cloned().collect()
    }

    pub(crate) fn of(&self, partition: &Partition) -> Option<Arc<Move>> {
        let id = (partition.topic_id(), partition.index());
        self.state.lock().all.get(&id).cloned()
    }

    fn add(&self, moving: Move) {
        let id = moving.id();
        self.state.lock().all.insert(id, Arc::new(moving));
    }

    fn remove(&self, id: Id) {
        self.state.lock().all.remove(&id);
    }

    /// Removes a finished move, unless the partition has another one by now.
    fn end(&self, moving: &Move) {
        let mut state = self.state.lock();
        let id = moving.id();
        if state
            .all
            .get(&id)
            .is_some_and(|known| std::ptr::eq(&raw const **known, moving))
        {
            state.all.remove(&id);
        }
    }
}

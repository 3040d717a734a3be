//! The backup of a cluster in the bucket of tiered storage, and the restore from that bucket.
//!
//! A [`Job`] runs in one broker, and writes what tiered storage leaves out: compacted topics, topic settings, ACLs, quotas
//! and group offsets. [`restore`] rebuilds topics in a running cluster from the backup and the uploaded segments. Both
//! reach the cluster only through `ottla-client`.
//!
//! B1  the root of a state is written after all parts and chunks that it names, and is never changed
//! B2  a part that cannot be read keeps its previous contents, with the time at which those were read
//! B3  a job writes and deletes only under its own [`BackupId`], and the segments noted there; a restore writes nothing to its source
//! B4  a plan names every record that the bucket is known to lack

mod archive;
mod format;
mod job;
mod manifest;
#[doc(hidden)]
pub mod points;
pub mod restore;
mod state;
#[cfg(test)]
mod testing;

use std::fmt::Display;

use ottla_types::text::utc;

pub use archive::BackupId;
pub use job::{Job, ListedTopic, Outcome, OutcomeMark};

/// A failed backup or restore. The text is a sentence for the user.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Error(String);

impl From<ottla_client::relay::exact::Failure> for Error {
    fn from(failure: ottla_client::relay::exact::Failure) -> Self {
        Self(failure.0)
    }
}

/// Adds what was being done to an error.
trait Context<T> {
    fn context(self, action: impl Display) -> Result<T, Error>;
}

impl<T, E: Display> Context<T> for Result<T, E> {
    fn context(self, action: impl Display) -> Result<T, Error> {
        self.map_err(|error| Error(format!("Cannot {action}: {error}")))
    }
}

/// Runs the parsers of this crate on `bytes`, for the fuzz target `backup`.
#[doc(hidden)]
pub fn fuzz(bytes: &[u8]) {
    format::fuzz(bytes);
    restore::fuzz(bytes);
}

//! Applies a file to a cluster that the `ottla` binary has just started.

use std::fmt;

use ottla_client::{Admin, Connector};
use ottla_operations::cluster_file::ClusterFile;

use super::{Choices, apply, read};
use crate::{io::Io, java::exception::Exception, print::report, shared::runtime};

/// A cluster file that has been read. Applying it is `ottla apply --execute`, which never accepts a loss or prunes.
#[derive(Clone, Debug)]
pub struct Setup {
    file: ClusterFile,
}

/// The output of a file that was applied.
#[derive(Debug, Default)]
pub struct Applied {
    /// The changes that were made.
    pub plan: String,
    /// The parts of the file that were left out or not compared.
    pub notes: String,
}

/// The reason why a file cannot be read or applied, as `ottla apply` prints it.
#[derive(Debug)]
pub struct SetupError(String);

impl fmt::Display for SetupError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.trim_end())
    }
}

impl std::error::Error for SetupError {}

impl From<Exception> for SetupError {
    fn from(exception: Exception) -> Self {
        Self(exception.explain().text)
    }
}

impl Setup {
    /// Reads the files `paths`.
    ///
    /// # Errors
    /// If a file cannot be read, or has a mistake.
    pub fn read(paths: &[String]) -> Result<Self, SetupError> {
        Ok(Self { file: read(paths)? })
    }

    /// Carries out the plan, with `--fit` if `is_trial`, and returns it with its notes. The call blocks.
    ///
    /// # Errors
    /// If the plan is refused, has a loss, or fails.
    pub fn apply(&self, connector: Connector, is_trial: bool) -> Result<Applied, SetupError> {
        let (io, captured) = Io::captured(b"");
        let choices = Choices {
            execute: true,
            fit: is_trial,
            ..Choices::default()
        };
        let applied = runtime::block_on(async {
            let applied = apply(&Admin::new(connector), self.file.clone(), &choices, &io).await;
            applied.unwrap_or_else(|exception| report::plain(&io, &exception))
        });
        match applied.map_err(|error| SetupError(error.to_string()))? {
            0 => Ok(Applied {
                plan: captured.out(),
                notes: captured.err(),
            }),
            _ => Err(SetupError(captured.out() + &captured.err())),
        }
    }
}

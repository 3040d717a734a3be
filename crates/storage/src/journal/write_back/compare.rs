//! Compares a journal with logs that may have changed since it was written, and restores or extracts its bytes.

use std::{
    io,
    path::{Path, PathBuf},
};

use super::{
    Leftover, Piece, Pieces,
    fit::{self, Fit},
};
use crate::{
    directory::{DirectoryError, Role, parse_name, partition_metadata},
    file_names::segment_path,
    fs::{Access, File},
};

/// The bytes that a journal has for one log.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct JournaledLog {
    /// The name of the partition directory, such as `orders-0`.
    pub name: String,
    /// The number of bytes in the journal.
    pub bytes: u64,
    /// Whether the log has them.
    pub state: LogState,
}

/// Whether a log has the bytes that a journal has for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum LogState {
    /// The log has all of them.
    Complete,
    /// The log lacks some, and they continue it.
    Restorable,
    /// The log lacks some, and has changed in a way that leaves no place for them.
    Diverged,
    /// The log that they continue is not in this log directory.
    Absent,
}

impl LogState {
    /// Whether the log has the bytes, or can take them.
    #[must_use]
    pub const fn fits(self) -> bool {
        matches!(self, Self::Complete | Self::Restorable)
    }
}

impl Leftover {
    /// The part of the journal for the logs that `select` accepts by name, taken to be in `directory`.
    pub(in crate::journal) fn for_logs_in(
        mut self,
        directory: &Path,
        select: impl Fn(&str) -> bool,
    ) -> Self {
        self.logs.retain(|name, _| select(name));
        self.directory = directory.to_owned();
        self
    }

    /// Compares the journal with the logs of its directory. Only reads.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn compare(&self) -> Result<Vec<JournaledLog>, DirectoryError> {
        let journal = self.open()?;
        let compare = |(name, pieces): (&String, &Pieces)| {
            Ok(JournaledLog {
                name: name.clone(),
                bytes: pieces.all.iter().map(|it| u64::from(it.len)).sum(),
                state: self.state(&*journal, name, pieces)?,
            })
        };
        self.logs.iter().map(compare).collect()
    }

    /// Writes the bytes back to the logs that they [fit](LogState::fits), durably, and returns the
    /// states from before. No byte of a log is replaced, and the journal stays. The caller must have locked the
    /// directory.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn restore(&self) -> Result<Vec<JournaledLog>, DirectoryError> {
        let compared = self.compare()?;
        let journal = self.open()?;
        let mut written = Vec::new();
        for (log, pieces) in compared.iter().zip(self.logs.values()) {
            if log.state.fits() {
                let path = self.directory.join(&log.name);
                let fits = fit::fit(&*self.fs, &*journal, &path, &pieces.all);
                let fits = fits.map_err(DirectoryError::io("read", &path))?;
                self.write_log(&*journal, &log.name, pieces, &fits, &mut written)?;
            }
        }
        self.sync(&written)?;
        Ok(compared)
    }

    /// Copies the record batches to new files `TARGET/PARTITION/OFFSET.log`, and returns their paths.
    ///
    /// # Errors
    /// When the disk fails, or one of the files exists.
    pub fn extract(&self, target: &Path) -> Result<Vec<PathBuf>, DirectoryError> {
        let journal = self.open()?;
        let mut files = Vec::new();
        for (name, pieces) in self.logs.iter().filter(|(name, _)| is_partition(name)) {
            let directory = target.join(name);
            for adjacent in pieces.all.chunk_by(Piece::adjoins) {
                let copied = self.copy(&*journal, adjacent, &directory);
                files.extend(copied.map_err(DirectoryError::io("write to", &directory))?);
            }
        }
        Ok(files)
    }

    /// Copies adjacent pieces to a new file that is named after their first offset.
    fn copy(
        &self,
        journal: &dyn File,
        adjacent: &[Piece],
        directory: &Path,
    ) -> io::Result<Option<PathBuf>> {
        let Some(first) = adjacent.first() else {
            return Ok(None);
        };
        let path = segment_path(directory, fit::first_offset(journal, first)?);
        self.fs.create_dir_all(directory)?;
        let file = self.fs.open(&path, Access::CreateNew)?;
        self.write_run(journal, adjacent, &path, first.position)?;
        file.sync_data()?;
        Ok(Some(path))
    }

    fn state(
        &self,
        journal: &dyn File,
        name: &str,
        pieces: &Pieces,
    ) -> Result<LogState, DirectoryError> {
        let path = self.directory.join(name);
        if !is_partition(name) || self.lacks_beginning(&path, pieces)? {
            return Ok(LogState::Absent);
        }
        if partition_metadata::read(&*self.fs, &path)?.is_some_and(|id| id != pieces.topic_id) {
            return Ok(LogState::Diverged);
        }
        let fits = fit::fit(&*self.fs, journal, &path, &pieces.all);
        let fits = fits.map_err(DirectoryError::io("read", &path))?;
        let has = |wanted| fits.iter().any(|it| it.1 == wanted);
        Ok(match (has(Fit::Apart), has(Fit::Continues)) {
            (true, _) => LogState::Diverged,
            (false, true) => LogState::Restorable,
            (false, false) => LogState::Complete,
        })
    }
}

/// Whether a name in the journal is that of a current replica's directory, and so cannot lead elsewhere.
pub(super) fn is_partition(name: &str) -> bool {
    matches!(parse_name(name), Some((_, Role::Current)))
}

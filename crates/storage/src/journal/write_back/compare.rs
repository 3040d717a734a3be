//! Compares a journal with logs that may have changed since it was written, and restores or extracts its bytes.

use std::{
    io,
    path::{Path, PathBuf},
};

use ottla_types::Saturate;

use super::{Leftover, Piece, Pieces, doubtful, write_pieces};
use crate::{
    directory::{CLEAN_SHUTDOWN, DirectoryError, Role, parse_name, partition_metadata},
    file_names::{segment_path, segment_paths},
    fs::{Access, File},
    journal::remove_file,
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
        if compared.iter().any(|it| it.state == LogState::Restorable) {
            // The next start must recover the logs, to index the restored batches.
            let marker = self.directory.join(CLEAN_SHUTDOWN);
            remove_file(&*self.fs, &marker).map_err(DirectoryError::io("remove", &marker))?;
        }
        let journal = self.open()?;
        let mut written = Vec::new();
        for (log, pieces) in compared.iter().zip(self.logs.values()) {
            if log.state.fits() {
                self.write_log(&*journal, &log.name, pieces, &mut written)?;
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
        let mut front = Vec::new();
        journal.read_at(&mut front, size_of::<i64>(), first.at)?;
        let offset = front.try_into().map_or(first.segment, i64::from_be_bytes);
        let path = segment_path(directory, offset.max(first.segment));
        self.fs.create_dir_all(directory)?;
        let file = self.fs.open(&path, Access::CreateNew)?;
        for piece in adjacent {
            let position = piece.position - first.position;
            write_pieces(journal, &*file, &[Piece { position, ..*piece }])?;
        }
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
        match self.state_of_segments(journal, &path, &pieces.all) {
            // A bad sector in one log must not stop the start. The journal is kept.
            Err(error)
                if rustix::io::Errno::from_io_error(&error) == Some(rustix::io::Errno::IO) =>
            {
                tracing::error!(
                    "Cannot compare the journal with {}, which counts as diverged: {error}",
                    path.display()
                );
                Ok(LogState::Diverged)
            }
            state => state.map_err(DirectoryError::io("read", &path)),
        }
    }

    fn state_of_segments(
        &self,
        journal: &dyn File,
        directory: &Path,
        all: &[Piece],
    ) -> io::Result<LogState> {
        let mut first_missing = None;
        for piece in all {
            if !self.is_in_log(journal, directory, piece)? {
                first_missing = Some(piece);
                break;
            }
        }
        let Some(first_missing) = first_missing else {
            return Ok(LogState::Complete);
        };
        if self.is_newer_log(journal, directory, first_missing)? {
            return Ok(LogState::Diverged);
        }
        let first_missing = segment_path(directory, first_missing.segment);
        let existing = match segment_paths(&*self.fs, directory) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            existing => existing?,
        };
        // A later segment that the journal does not know has taken the offsets of the missing batches.
        let is_journaled = |path: &PathBuf| {
            all.iter()
                .any(|it| segment_path(directory, it.segment) == *path)
        };
        let mut later = existing.iter().filter(|path| **path > first_missing);
        let doubt = |piece: &Piece| Piece {
            is_doubtful: true,
            ..*piece
        };
        let doubted: Vec<_> = all.iter().map(doubt).collect();
        let safe = doubtful::safe_pieces(&*self.fs, journal, directory, &doubted)?;
        Ok(if later.all(is_journaled) && safe.len() == all.len() {
            LogState::Restorable
        } else {
            LogState::Diverged
        })
    }

    /// Whether the segment that a piece would continue begins in a later leader epoch, as a log that was created again
    /// does. Its length may fit the piece by chance.
    fn is_newer_log(
        &self,
        journal: &dyn File,
        directory: &Path,
        piece: &Piece,
    ) -> io::Result<bool> {
        let path = segment_path(directory, piece.segment);
        let segment = match self.fs.open(&path, Access::Read) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            segment => segment?,
        };
        let (of_log, of_piece) = (
            leader_epoch(&*segment, 0)?,
            leader_epoch(journal, piece.at)?,
        );
        Ok(of_log.zip(of_piece).is_some_and(|(log, piece)| log > piece))
    }

    fn is_in_log(&self, journal: &dyn File, directory: &Path, piece: &Piece) -> io::Result<bool> {
        let path = segment_path(directory, piece.segment);
        let segment = match self.fs.open(&path, Access::Read) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            segment => segment?,
        };
        let (mut in_log, mut in_journal) = (Vec::new(), Vec::new());
        segment.read_at(&mut in_log, piece.len.saturate(), piece.position)?;
        journal.read_at(&mut in_journal, piece.len.saturate(), piece.at)?;
        Ok(in_log == in_journal)
    }
}

/// Whether a name in the journal is that of a current replica's directory, and so cannot lead elsewhere.
pub(super) fn is_partition(name: &str) -> bool {
    matches!(parse_name(name), Some((_, Role::Current)))
}

/// The leader epoch of the record batch at a file position, if one begins there.
fn leader_epoch(file: &dyn File, at: u64) -> io::Result<Option<i32>> {
    // The epoch and the magic byte follow the base offset and the length.
    let mut bytes = Vec::new();
    file.read_at(&mut bytes, 5, at + 12)?;
    Ok(match bytes[..] {
        [a, b, c, d, 2] => Some(i32::from_be_bytes([a, b, c, d])),
        _ => None,
    })
}

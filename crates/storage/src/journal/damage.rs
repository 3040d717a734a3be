//! Keeps a damaged or outdated journal under another name, and describes the reason.

use std::{
    fmt, io,
    path::{Path, PathBuf},
};

use super::{
    JOURNAL,
    set_aside::{OUTDATED, UNPLACED},
};
use crate::{directory::DirectoryError, fs::FileSystem};

/// A journal that could not be recovered completely. Displays as a message for the operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    cause: Cause,
    kept_as: PathBuf,
}

/// The reason for keeping a journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// The last write is unreadable. A power cut does that too.
    LastWrite,
    /// At least one copy of the header is unreadable.
    Header,
    /// The commit at this file offset is unreadable, and a later one is intact.
    Commit(u64),
    /// The file is shorter than its header says.
    Truncated,
    /// The registration of the journal may be in an unreadable part of the metadata log.
    MetadataLog,
    /// Another process may have changed the logs since the journal was written.
    Outdated,
    /// The journal continues a log whose files are gone.
    MissingLog,
}

impl Damage {
    /// Renames the journal at `path` in `directory`, durably, and logs why.
    pub(super) fn keep(
        fs: &dyn FileSystem,
        directory: &Path,
        path: &Path,
        cause: Cause,
    ) -> Result<Self, DirectoryError> {
        let kept_as = match cause {
            // Replaces the previous one, so that power cuts do not fill the disk.
            Cause::LastWrite => directory.join(format!("{JOURNAL}.torn")),
            Cause::Outdated => unused_name(fs, directory, OUTDATED)?,
            Cause::MissingLog => unused_name(fs, directory, UNPLACED)?,
            _ => unused_name(fs, directory, "damaged")?,
        };
        fs.rename(path, &kept_as)
            .map_err(DirectoryError::io("rename", path))?;
        let damage = Self { cause, kept_as };
        if damage.is_torn_write() {
            tracing::warn!("{damage}");
        } else {
            tracing::error!("{damage}");
        }
        fs.sync_dir(directory)
            .map_err(DirectoryError::io("sync", directory))?;
        Ok(damage)
    }

    /// The new path of the journal.
    #[must_use]
    pub fn kept_as(&self) -> &Path {
        &self.kept_as
    }

    /// Whether only the last write is unreadable. If a power cut interrupted it, it was never acknowledged.
    #[must_use]
    pub fn is_torn_write(&self) -> bool {
        self.cause == Cause::LastWrite
    }
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = self.kept_as.with_file_name(JOURNAL);
        write!(f, "The journal {} ", path.display())?;
        match self.cause {
            Cause::LastWrite => f.write_str("ends with an incomplete write"),
            Cause::Header => f.write_str("is damaged: a header is unreadable"),
            Cause::Commit(at) => write!(f, "is damaged: the commit at byte {at} is unreadable"),
            Cause::Truncated => f.write_str("is damaged: the end of the file is missing"),
            Cause::MetadataLog => {
                f.write_str("was not applied, because the metadata log is damaged")
            }
            Cause::Outdated => {
                f.write_str("was set aside, because another server has used the directory since")
            }
            Cause::MissingLog => f.write_str("has records of a partition whose directory is gone"),
        }?;
        let kept_as = self.kept_as.display();
        match self.cause {
            Cause::LastWrite => f.write_str(
                ". After a power cut this is normal, and no acknowledged record is lost. Otherwise check the disk",
            ),
            Cause::Outdated | Cause::MissingLog => write!(
                f,
                ". It may have the only copy of acknowledged records: 'ottla storage journal --file {kept_as}' \
                 compares it with the logs"
            ),
            _ => f.write_str(
                ". Acknowledged records may be missing from this directory; replicated partitions fetch them \
                 from their leaders. Check the disk",
            ),
        }?;
        write!(f, ". The file is kept as {kept_as}")?;
        f.write_str(match self.cause {
            Cause::MissingLog => {
                ", and they are written back when that directory is in a log directory again"
            }
            Cause::Outdated => "",
            _ => " and is not read again",
        })
    }
}

fn unused_name(
    fs: &dyn FileSystem,
    directory: &Path,
    suffix: &str,
) -> Result<PathBuf, DirectoryError> {
    let mut number = 1_u64;
    loop {
        let path = directory.join(format!("{JOURNAL}.{number}.{suffix}"));
        match fs.metadata(&path) {
            Ok(_) => number += 1,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(path),
            Err(error) => return Err(DirectoryError::io("look at", &path)(error)),
        }
    }
}

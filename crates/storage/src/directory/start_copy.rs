//! A copy of `log-start-offset-checkpoint` with a checksum.
//!
//! The file has none, and a leader's log start reaches every replica, so one flipped bit could delete all copies of a
//! record. The copy has the name of the temporary file with which Apache Kafka and every release replace the checkpoint.
//! So the copy is gone or invalid as soon as it would be outdated, and needs no sync.

use std::{
    io,
    path::{Path, PathBuf},
};

use ottla_records::crc32c;
use ottla_types::Offset;

use super::{
    DirectoryError, LogDirectory,
    checkpoint::{self, OffsetCheckpoint, PartitionOffsets},
    read,
};
use crate::fs::{Access, FileSystem, write_whole};

fn checksum_line(text: &[u8]) -> String {
    format!("{:08x}\n", crc32c(text))
}

fn path_in(directory: &Path) -> PathBuf {
    let checkpoint = directory.join(OffsetCheckpoint::LogStart.file_name());
    checkpoint.with_extension("tmp")
}

impl LogDirectory {
    /// Writes the copy of offsets that were just stored. Without it, only the protection is lost.
    #[doc(hidden)]
    pub fn protect_log_starts(&self, offsets: &PartitionOffsets) {
        let path = path_in(&self.path);
        let text = checkpoint::encode_offsets(offsets);
        let write = || -> io::Result<()> {
            let file = self.fs.open(&path, Access::Create)?;
            write_whole(&*file, (checksum_line(text.as_bytes()) + &text).as_bytes())
        };
        if !offsets.is_empty()
            && let Err(error) = write()
        {
            tracing::warn!("Cannot write {}: {error}", path.display());
        }
    }

    /// Lowers the stored log start offsets to those of their copy. Returns whether any was higher.
    ///
    /// # Errors
    /// When the disk fails.
    #[doc(hidden)]
    pub fn check_log_starts(&self, offsets: &mut PartitionOffsets) -> Result<bool, DirectoryError> {
        check(&*self.fs, &self.path, offsets)
    }
}

/// [`LogDirectory::check_log_starts`] for a directory that is not locked.
pub(crate) fn check(
    fs: &dyn FileSystem,
    directory: &Path,
    offsets: &mut PartitionOffsets,
) -> Result<bool, DirectoryError> {
    let path = path_in(directory);
    let bytes = read(fs, &path)?.unwrap_or_default();
    let parts = bytes.split_at_checked(checksum_line(&[]).len());
    let Some((_, text)) = parts.filter(|(line, text)| *line == checksum_line(text).as_bytes())
    else {
        return Ok(false);
    };
    let copy = checkpoint::parse_offsets(&path, text)?;
    let mut is_lowered = false;
    for (name, offset) in offsets {
        let right = copy.get(name).copied().unwrap_or(Offset(0));
        if *offset > right {
            tracing::error!(
                "The stored log start offset {offset} of {name} is damaged. Using {right} from {}",
                path.display()
            );
            (*offset, is_lowered) = (right, true);
        }
    }
    Ok(is_lowered)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::fs::MemoryFileSystem;

    #[test]
    fn the_copy_corrects_a_raised_offset_until_the_checkpoint_is_replaced() {
        let directory =
            LogDirectory::open(Arc::new(MemoryFileSystem::new()), Path::new("/data")).unwrap();
        let at = |offset: i64| {
            checkpoint::parse_offsets("file".as_ref(), format!("0\n1\nt 0 {offset}\n").as_bytes())
                .unwrap()
        };
        directory.protect_log_starts(&at(12));
        let mut damaged = at(32);
        assert!(directory.check_log_starts(&mut damaged).unwrap());
        assert_eq!(damaged, at(12));
        directory
            .write_checkpoint(OffsetCheckpoint::LogStart, &at(32))
            .unwrap();
        assert!(!directory.check_log_starts(&mut at(32)).unwrap());
    }
}

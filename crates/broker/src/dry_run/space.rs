//! The free space for the first files of a log directory. Later starts need only the reserve file.

use std::{io, path::Path};

use ottla_storage::{
    broker::Counting,
    fs::{FileSystem as _, OsFileSystem},
};
use ottla_types::extensions::files;

use crate::error::StartError;

/// The number of small files that a first start and a clean stop write, with a margin.
pub(super) const FIRST_FILES: u64 = 16;
const FILE_BYTES: u64 = 4096;
const XFS_FILE_BYTES: u64 = 512 << 10;

/// Checks that the volume of `directory`, which need not exist, has room for this number of small files.
pub(super) fn check(directory: &Path, files: u64) -> Result<(), StartError> {
    let refusal = StartError::system("set up a log directory");
    let existing = directory.ancestors().find(|it| it.exists());
    let volume = match rustix::fs::statvfs(existing.unwrap_or_else(|| Path::new("."))) {
        Ok(volume) => volume,
        Err(error) => return Err(refusal(error.into())),
    };
    let blocks = match rustix::process::geteuid().is_root() {
        true => volume.f_bfree,
        false => volume.f_bavail,
    };
    let (free, needed) = (
        blocks.saturating_mul(volume.f_frsize),
        files.saturating_mul(FILE_BYTES),
    );
    // Some file systems count neither blocks nor inodes.
    let lack = if volume.f_blocks > 0 && free < needed {
        format!(
            "{} KiB of free space, and its disk has {} KiB",
            needed >> 10,
            free >> 10
        )
    } else if volume.f_files > 0 && volume.f_favail < files {
        format!("{files} free inodes, and its disk has {}", volume.f_favail)
    } else {
        return Ok(());
    };
    let text = format!("{} needs at least {lack}", directory.display());
    Err(refusal(io::Error::new(io::ErrorKind::StorageFull, text)))
}

/// Checks that a vote can be stored in the `directory` of the metadata log. XFS creates a file only if some blocks are free.
pub(super) fn check_vote(directory: &Path) -> Result<(), StartError> {
    let is_xfs =
        matches!(OsFileSystem.volume(directory), Ok(Some(it)) if it.counting == Counting::Early);
    let reserved = directory
        .join(files::RESERVE)
        .metadata()
        .map_or(0, |it| it.len());
    match is_xfs {
        true => check(
            directory,
            XFS_FILE_BYTES.saturating_sub(reserved) / FILE_BYTES,
        ),
        false => Ok(()),
    }
}

#[cfg(test)]
#[test]
fn a_directory_that_does_not_exist_has_the_space_of_its_parent() {
    let parent = tempfile::tempdir().unwrap();
    let directory = parent.path().join("new/logs");
    assert!(check(&directory, FIRST_FILES).is_ok());
    let refusal = check(&directory, u64::MAX).unwrap_err().to_string();
    assert!(refusal.contains("new/logs needs at least"), "{refusal}");
}

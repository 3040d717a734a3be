//! The file `ottla.handover` in a log directory: the records that the broker has appended as a leader, and never acknowledged.
//!
//! An entry names the records of one leader epoch from an offset on. That epoch has ended, so an old entry stays true.

use std::path::Path;

use ottla_types::{LeaderEpoch, Offset, extensions::files};

use super::{HEADER, ReplicaId, for_each_entry, replace, replica};
use crate::{
    directory::{self, DirectoryError},
    fs::FileSystem,
};

/// A replica, a leader epoch, and the offset from which no record of that epoch was acknowledged.
pub type Entry = (ReplicaId, LeaderEpoch, Offset);

/// Reads the file of a log directory, if there is one.
///
/// # Errors
/// When the disk fails, or the version is unknown.
pub fn read(fs: &dyn FileSystem, log_dir: &Path) -> Result<Vec<Entry>, DirectoryError> {
    let path = log_dir.join(files::HANDOVER);
    let bytes = directory::read(fs, &path)?.unwrap_or_default();
    let mut entries = Vec::new();
    for_each_entry(&path, &bytes, |words| entries.extend(parse(words)))?;
    Ok(entries)
}

fn parse(words: &[&str]) -> Option<Entry> {
    let [topic, index, epoch, offset] = words else {
        return None;
    };
    Some((
        replica(topic, index)?,
        LeaderEpoch(epoch.parse().ok()?),
        Offset(offset.parse().ok()?),
    ))
}

/// Replaces the file of a log directory, or removes it if there are no `entries`.
///
/// # Errors
/// When the disk fails, or the present file has an unknown version.
pub fn write(fs: &dyn FileSystem, log_dir: &Path, entries: &[Entry]) -> Result<(), DirectoryError> {
    let path = log_dir.join(files::HANDOVER);
    if read(fs, log_dir)? == entries {
        return Ok(());
    }
    if entries.is_empty() {
        return fs
            .remove_file(&path)
            .map_err(DirectoryError::io("remove", &path));
    }
    let lines = entries.iter().map(|((topic, index), epoch, offset)| {
        format!("{topic} {} {} {}\n", index.0, epoch.0, offset.0)
    });
    replace(
        fs,
        &path,
        &String::from_iter(std::iter::once(HEADER.to_owned()).chain(lines)),
    )
}

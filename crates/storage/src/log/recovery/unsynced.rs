//! Recovery from a failed sync at the next start.
//!
//! When a sync fails, Linux marks the pages as clean: they are lost, but stay readable until the
//! power is cut, and the next sync succeeds without writing them. A process that starts meanwhile
//! would trust their records, and append acknowledged ones after a gap. So the failing log leaves a
//! marker file in its directory, and [`Log::open`] rewrites everything that may not be on disk. The
//! marker needs no sync: any event that loses it also drops the stale pages.

use std::path::Path;

use ottla_types::Offset;

use crate::{
    fault::Fault,
    file_names::{Kind, SegmentFileName, UNSYNCED},
    fs::{Access, FileSystem, rewrite},
    log::Log,
};

impl Log {
    /// Takes the log out of service after a failed sync, which has lost an unknown number of
    /// written bytes.
    pub(in crate::log) fn latch_unsynced(&self, fault: &Fault) {
        if let Err(error) = self.fs.open(&self.dir.join(UNSYNCED), Access::Create) {
            tracing::error!(
                "Cannot mark {} as unsynced: {error}. Remount its file system before the next start, so \
                 that cached records are not taken for durable ones",
                self.dir.display()
            );
        }
        self.status.latch(fault);
    }
}

/// Writes the files of the log in `dir` again from the segment with `recovery_point` on, if a sync has failed, and
/// syncs their names.
pub(in crate::log) fn write_again(
    fs: &dyn FileSystem,
    dir: &Path,
    recovery_point: Offset,
) -> Result<(), Fault> {
    let mark = dir.join(UNSYNCED);
    let failed = |error| Fault::new("write again", dir, error);
    let entries = fs.read_dir(dir).map_err(failed)?;
    let names = entries.iter().filter(|entry| !entry.metadata.is_dir);
    let files: Vec<_> = names
        .map(|entry| (SegmentFileName::parse(&entry.name.to_string_lossy()), entry))
        .collect();
    let bases = files.iter().filter_map(|(name, _)| {
        let name = name.filter(|name| name.kind == Kind::Log && name.suffix.is_none())?;
        (name.offset <= recovery_point.0).then_some(name.offset)
    });
    let first = bases.max().unwrap_or_default();
    for (name, entry) in &files {
        if name.is_none_or(|name| name.offset >= first) {
            let file = rewrite(fs, &dir.join(&entry.name)).map_err(failed)?;
            file.sync_data().map_err(failed)?;
        }
    }
    // The log may have failed between changing names and syncing them.
    fs.sync_dir(dir).map_err(failed)?;
    if let Some(parent) = dir.parent() {
        fs.sync_dir(parent).map_err(failed)?;
    }
    fs.remove_file(&mark).map_err(failed)
}

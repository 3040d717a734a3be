//! Listing the files of a log, after unfinished files were removed.
//!
//! Compaction replaces segments in steps: it writes `.cleaned` files, renames them to `.swap`,
//! removes the old files, and renames the new ones again. While there is a `.cleaned` file, the new
//! files are incomplete and the old ones count. Otherwise `reconcile` decides about a `.swap` file.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use super::quarantine::{self, is_quarantined};
use crate::{
    fault::Fault,
    file_names::{
        self, Kind, LOST_EPOCHS, RESTARTING, SEGMENT_LIST, STAGED, SegmentFileName, Suffix,
        UNSYNCED,
    },
    fs::{DirEntry, FileSystem, Reason},
    log::{
        damage::set_aside::FileName,
        epochs,
        reconcile::{LogFile, Source},
        segment_list::file::StoredList,
    },
};

/// The files of a log, with their sizes, by offset.
#[derive(Debug, Default)]
pub(crate) struct Listing {
    /// All files with batches that may belong to the log.
    pub(crate) files: Vec<LogFile>,
    pub(crate) logs: BTreeMap<i64, u64>,
    pub(crate) indexes: BTreeMap<(i64, Kind), u64>,
    pub(crate) snapshots: BTreeSet<i64>,
    /// The modification time of the last snapshot.
    pub(crate) snapshot_ms: i64,
    /// The segments that the log should have.
    pub(crate) list: StoredList,
    /// The base offsets of the segments that an earlier start has found missing.
    pub(crate) missing: BTreeSet<i64>,
    /// The number of quarantined files.
    pub(crate) quarantined: usize,
    /// Whether any file has batches that were set aside.
    pub(crate) has_set_aside: bool,
    /// Whether a file was renamed or removed.
    pub(crate) is_dirty: bool,
    /// Whether a sync of the log has failed.
    pub(crate) is_unsynced: bool,
    /// Whether the directory has the marker [`LOST_EPOCHS`].
    pub(crate) has_lost_epochs: bool,
    /// Whether it has the marker [`file_names::INCOMPLETE`].
    pub(crate) is_incomplete: bool,
    /// The base offsets of segments whose file of batches has vanished without a deletion by the log.
    pub(crate) vanished: BTreeSet<i64>,
}

/// Removes unfinished files, and lists the directory. `is_clean` says that the log was closed, so that nothing was interrupted.
pub(crate) fn repair(fs: &dyn FileSystem, dir: &Path, is_clean: bool) -> Result<Listing, Fault> {
    let mut repair = Repair {
        fs,
        dir,
        is_dirty: false,
    };
    let mut entries = repair.list()?;
    let has = |entries: &[DirEntry], name| entries.iter().any(|it| it.name == name);
    if has(&entries, RESTARTING) {
        // A log removes its list before it creates the marker, so a copy has brought this one back.
        if !is_clean && !has(&entries, SEGMENT_LIST) {
            repair.finish_emptying(&entries)?;
        }
        repair.remove(&dir.join(RESTARTING))?;
        repair.sync()?;
        entries = repair.list()?;
    }
    let renamed = Vec::from_iter(segment_files(&entries).filter(|it| it.suffix.is_some()));
    if !renamed.is_empty() {
        repair.settle_renamed(&renamed)?;
        entries = repair.list()?;
    }
    let mut listing = Listing::default();
    for entry in entries.iter().filter(|it| !it.metadata.is_dir) {
        let Some(name) = entry.name.to_str() else {
            continue;
        };
        let unfinished = name.strip_suffix(FileName::UNFINISHED);
        if STAGED.contains(&name) || unfinished.is_some_and(|it| it.contains(".log.")) {
            repair.remove(&entry_path(dir, entry))?;
        } else if name == SEGMENT_LIST {
            listing.list = StoredList::read(fs, dir)?;
        } else {
            listing.add(name, entry);
        }
    }
    listing
        .files
        .sort_by_key(|it| (it.base, it.source != Source::Segment));
    let is_orphan = |(offset, _): &(i64, Kind), _: &mut u64| !listing.logs.contains_key(offset);
    let orphans = Vec::from_iter(listing.indexes.extract_if(.., is_orphan));
    for ((offset, kind), _) in orphans {
        repair.remove(&file_names::path(dir, offset, kind))?;
        let is_unexplained = renamed.iter().all(|it| it.offset < offset);
        listing.vanished.extend(is_unexplained.then_some(offset));
    }
    listing.is_dirty = repair.is_dirty;
    Ok(listing)
}

impl Listing {
    fn add(&mut self, name: &str, entry: &DirEntry) {
        let (len, modified_ms) = (entry.metadata.len, entry.metadata.modified_ms);
        let file = |source, base| LogFile {
            source,
            base,
            len,
            modified_ms,
            run: None,
        };
        let Some(parsed) = SegmentFileName::parse(name) else {
            let loose = file_names::parse_loose(name);
            self.files.extend(loose.map(|it| file(Source::Loose, it)));
            self.missing.extend(file_names::parse_missing_marker(name));
            self.quarantined += usize::from(is_quarantined(name));
            self.has_set_aside |= FileName::parse(name).is_some();
            self.is_unsynced |= name == UNSYNCED;
            self.has_lost_epochs |= name == LOST_EPOCHS;
            self.is_incomplete |= name == file_names::INCOMPLETE;
            return;
        };
        let offset = parsed.offset;
        match (parsed.kind, parsed.suffix) {
            (Kind::Log, Some(_)) => self.files.push(file(Source::Swap, offset)),
            (_, Some(_)) => {}
            (Kind::Log, None) => {
                self.logs.insert(offset, len);
                self.files.push(file(Source::Segment, offset));
            }
            (Kind::Snapshot, None) => {
                self.snapshots.insert(offset);
                self.snapshot_ms = modified_ms;
            }
            (kind, None) => drop(self.indexes.insert((offset, kind), len)),
        }
    }
}

fn entry_path(dir: &Path, entry: &DirEntry) -> PathBuf {
    dir.join(&entry.name)
}

fn segment_files(entries: &[DirEntry]) -> impl Iterator<Item = SegmentFileName> {
    let files = entries.iter().filter(|it| !it.metadata.is_dir);
    files.filter_map(|it| SegmentFileName::parse(it.name.to_str()?))
}

struct Repair<'a> {
    fs: &'a dyn FileSystem,
    dir: &'a Path,
    is_dirty: bool,
}

impl Repair<'_> {
    fn list(&self) -> Result<Vec<DirEntry>, Fault> {
        let entries = self.fs.read_dir(self.dir);
        entries.map_err(|error| Fault::new("list", self.dir, error))
    }

    /// Sets aside the segments that an interrupted restart has left, and removes their other files and the epochs.
    fn finish_emptying(&mut self, entries: &[DirEntry]) -> Result<(), Fault> {
        tracing::warn!(
            "{} was being emptied to continue after its remote records. Emptying it again",
            self.dir.display()
        );
        for entry in entries {
            let (name, path) = (entry.name.to_string_lossy(), entry_path(self.dir, entry));
            match SegmentFileName::parse(&name) {
                Some(it)
                    if it.kind == Kind::Log
                        && it.suffix != Some(Suffix::Deleted)
                        && entry.metadata.len > 0 =>
                {
                    let stem = file_names::path(self.dir, it.offset, Kind::Log);
                    self.rename(
                        &path,
                        &quarantine::free_name(self.fs, &stem, quarantine::SUFFIX)?,
                    )?;
                }
                None if name != epochs::FILE_NAME => {}
                _ => self.remove(&path)?,
            }
        }
        self.sync()
    }

    fn remove(&mut self, path: &Path) -> Result<(), Fault> {
        self.is_dirty = true;
        let removed = self.fs.remove_file(path);
        removed.map_err(|error| Fault::new("remove", path, error))
    }

    fn rename(&mut self, from: &Path, to: &Path) -> Result<(), Fault> {
        self.is_dirty = true;
        let renamed = self.fs.rename(from, to);
        renamed.map_err(|error| Fault::new("rename", from, error))
    }

    fn sync(&self) -> Result<(), Fault> {
        let synced = self.fs.sync_dir(self.dir);
        synced.map_err(|error| Fault::new("sync", self.dir, error))
    }

    fn path_of(&self, name: &SegmentFileName) -> PathBuf {
        let path = file_names::path(self.dir, name.offset, name.kind);
        match name.suffix {
            None => path,
            Some(suffix) => file_names::suffixed(&path, suffix),
        }
    }

    /// Removes the files that were deleted or not finished, and gives their names to the indexes of a replacement that has its own.
    fn settle_renamed(&mut self, renamed: &[SegmentFileName]) -> Result<(), Fault> {
        let with = |suffix| renamed.iter().filter(move |it| it.suffix == Some(suffix));
        let first_cleaned = with(Suffix::Cleaned).map(|it| it.offset).min();
        let (unfinished, finished): (Vec<&SegmentFileName>, Vec<_>) = with(Suffix::Swap)
            .partition(|it| first_cleaned.is_some_and(|first| it.offset >= first));
        // The `.swap` files go first: without a `.cleaned` file beside it, a `.swap` file would count as complete.
        for name in &unfinished {
            Reason::HeldElsewhere.apply(|| self.remove(&self.path_of(name)))?;
        }
        if !unfinished.is_empty() {
            self.sync()?;
        }
        for name in with(Suffix::Deleted).chain(with(Suffix::Cleaned)) {
            self.remove(&self.path_of(name))?;
        }
        for name in &finished {
            if !finished
                .iter()
                .any(|it| it.offset == name.offset && it.kind == Kind::Log)
            {
                let to = file_names::path(self.dir, name.offset, name.kind);
                self.rename(&self.path_of(name), &to)?;
            }
        }
        Ok(())
    }
}

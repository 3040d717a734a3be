//! Listing the files of a log, after interrupted changes were undone or finished.
//!
//! Compaction replaces segments in steps: it writes `.cleaned` files, renames them to `.swap`, removes
//! the old files, and renames the new ones again. While there is a `.cleaned` file, the new files are
//! incomplete and the old ones count. Otherwise the `.swap` files count, and replace all old segments
//! that they cover. The segment list tells which those are. Without it, the last batch does, as in Apache Kafka.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use ottla_types::Offset;

use super::quarantine::is_quarantined;
use crate::{
    fault::Fault,
    file_names::{
        self, Kind, LOST_EPOCHS, RESTARTING, SEGMENT_LIST, STAGED, SegmentFileName, Suffix,
        UNSYNCED,
    },
    fs::{Access, DirEntry, FileSystem},
    log::{damage::set_aside::FileName, epochs, scan::Scan, segment_list::file::StoredList},
};

/// The files of a log, with their sizes, by offset.
#[derive(Debug, Default)]
pub(crate) struct Listing {
    pub(crate) logs: BTreeMap<i64, u64>,
    pub(crate) indexes: BTreeMap<(i64, Kind), u64>,
    pub(crate) snapshots: BTreeSet<i64>,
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

/// Finishes interrupted changes, and lists the directory.
pub(crate) fn repair(fs: &dyn FileSystem, dir: &Path) -> Result<Listing, Fault> {
    let mut repair = Repair {
        fs,
        dir,
        is_dirty: false,
        is_unsynced: false,
        has_lost_epochs: false,
        is_incomplete: false,
        has_list: false,
        missing: BTreeSet::new(),
        quarantined: 0,
        has_set_aside: false,
    };
    let mut entries = repair.list()?;
    let mut listing = Listing::default();
    if repair.has_list {
        listing.list = StoredList::read(fs, dir)?;
    }
    let is_renamed = |name: &&SegmentFileName| name.suffix.is_some();
    let renamed: BTreeSet<i64> = entries
        .iter()
        .map(|(name, _)| name)
        .filter(is_renamed)
        .map(|it| it.offset)
        .collect();
    if !renamed.is_empty() {
        repair.remove_unfinished(&entries)?;
        repair.finish_swap(&listing.list)?;
        entries = repair.list()?;
    }
    for (name, len) in &entries {
        match name.kind {
            Kind::Log => drop(listing.logs.insert(name.offset, *len)),
            Kind::Snapshot => drop(listing.snapshots.insert(name.offset)),
            kind => drop(listing.indexes.insert((name.offset, kind), *len)),
        }
    }
    let orphans: Vec<_> = listing
        .indexes
        .keys()
        .filter(|(offset, _)| !listing.logs.contains_key(offset))
        .copied()
        .collect();
    for (offset, kind) in orphans {
        repair.remove(&file_names::path(dir, offset, kind))?;
        listing.indexes.remove(&(offset, kind));
        listing.vanished.extend(
            renamed
                .last()
                .is_none_or(|last| offset > *last)
                .then_some(offset),
        );
    }
    listing.is_dirty = repair.is_dirty;
    listing.is_unsynced = repair.is_unsynced;
    listing.has_lost_epochs = repair.has_lost_epochs;
    listing.is_incomplete = repair.is_incomplete;
    listing.missing = repair.missing;
    listing.quarantined = repair.quarantined;
    listing.has_set_aside = repair.has_set_aside;
    Ok(listing)
}

struct Repair<'a> {
    fs: &'a dyn FileSystem,
    dir: &'a Path,
    is_dirty: bool,
    is_unsynced: bool,
    is_incomplete: bool,
    has_lost_epochs: bool,
    has_list: bool,
    missing: BTreeSet<i64>,
    quarantined: usize,
    has_set_aside: bool,
}

impl Repair<'_> {
    fn list(&mut self) -> Result<Vec<(SegmentFileName, u64)>, Fault> {
        let entries = self
            .fs
            .read_dir(self.dir)
            .map_err(|error| Fault::new("list", self.dir, error))?;
        if entries.iter().any(|entry| entry.name == RESTARTING) {
            self.finish_emptying(&entries)?;
            return self.list();
        }
        let parse = |entry: &DirEntry| {
            let name = SegmentFileName::parse(entry.name.to_str()?)?;
            (!entry.metadata.is_dir).then_some((name, entry.metadata.len))
        };
        let is_aside = |entry: &&DirEntry| entry.name.to_str().is_some_and(is_quarantined);
        self.quarantined = entries.iter().filter(is_aside).count();
        self.is_unsynced = entries.iter().any(|entry| entry.name == UNSYNCED);
        self.has_lost_epochs = entries.iter().any(|entry| entry.name == LOST_EPOCHS);
        let names = entries.iter().filter_map(|entry| entry.name.to_str());
        self.missing = names.filter_map(file_names::parse_missing_marker).collect();
        self.has_list = entries.iter().any(|entry| entry.name == SEGMENT_LIST);
        self.is_incomplete = entries
            .iter()
            .any(|entry| entry.name == file_names::INCOMPLETE);
        for name in entries.iter().filter_map(|entry| entry.name.to_str()) {
            self.has_set_aside |= FileName::parse(name).is_some();
            if name
                .strip_suffix(FileName::UNFINISHED)
                .and_then(FileName::parse)
                .is_some()
            {
                self.remove(&self.dir.join(name))?;
            }
        }
        for name in STAGED {
            if entries.iter().any(|entry| entry.name == name) {
                self.remove(&self.dir.join(name))?;
            }
        }
        Ok(entries.iter().filter_map(parse).collect())
    }

    /// Removes the segments, snapshots and epochs that an interrupted restart has left, and then its marker.
    fn finish_emptying(&mut self, entries: &[DirEntry]) -> Result<(), Fault> {
        tracing::warn!(
            "{} was being emptied to continue after its remote records. Emptying it again",
            self.dir.display()
        );
        for name in entries.iter().filter_map(|entry| entry.name.to_str()) {
            if name == epochs::FILE_NAME || SegmentFileName::parse(name).is_some() {
                self.remove(&self.dir.join(name))?;
            }
        }
        self.sync()?;
        self.remove(&self.dir.join(RESTARTING))?;
        self.sync()
    }

    fn remove(&mut self, path: &Path) -> Result<(), Fault> {
        self.is_dirty = true;
        self.fs
            .remove_file(path)
            .map_err(|error| Fault::new("remove", path, error))
    }

    fn path_of(&self, name: &SegmentFileName) -> std::path::PathBuf {
        let path = file_names::path(self.dir, name.offset, name.kind);
        match name.suffix {
            None => path,
            Some(suffix) => file_names::suffixed(&path, suffix),
        }
    }

    fn remove_unfinished(&mut self, entries: &[(SegmentFileName, u64)]) -> Result<(), Fault> {
        let first_cleaned = entries
            .iter()
            .filter(|(name, _)| name.suffix == Some(Suffix::Cleaned))
            .map(|(name, _)| name.offset)
            .min();
        // The `.swap` files go first: without a `.cleaned` file beside it, a `.swap` file would count
        // as complete.
        let is_unfinished = |(name, _): &&(SegmentFileName, u64)| {
            name.suffix == Some(Suffix::Swap)
                && first_cleaned.is_some_and(|first| name.offset >= first)
        };
        let unfinished: Vec<_> = entries.iter().filter(is_unfinished).collect();
        for (name, _) in &unfinished {
            self.remove(&self.path_of(name))?;
        }
        if !unfinished.is_empty() {
            self.sync()?;
        }
        for (name, _) in entries {
            if matches!(name.suffix, Some(Suffix::Deleted | Suffix::Cleaned)) {
                self.remove(&self.path_of(name))?;
            }
        }
        Ok(())
    }

    fn sync(&self) -> Result<(), Fault> {
        let synced = self.fs.sync_dir(self.dir);
        synced.map_err(|error| Fault::new("sync", self.dir, error))
    }

    fn finish_swap(&mut self, list: &StoredList) -> Result<(), Fault> {
        let entries = self.list()?;
        let swaps = || {
            let is_swap = |(name, _): &&(SegmentFileName, u64)| name.suffix == Some(Suffix::Swap);
            entries.iter().filter(is_swap)
        };
        let logs = || swaps().filter(|(name, _)| name.kind == Kind::Log);
        if let Some(start) = logs().map(|(name, _)| name.offset).min() {
            let mut end = start;
            for (name, len) in logs() {
                let next = next_offset(self.fs, &self.path_of(name), name.offset, *len)?.0;
                let next = list
                    .entries
                    .get(&name.offset)
                    .map_or(next, |it| it.next.max(next));
                // Even an empty new segment replaces the old one with its name.
                end = end.max(next).max(name.offset.saturating_add(1));
            }
            for (name, _) in &entries {
                let is_replaced = name.suffix.is_none()
                    && name.kind != Kind::Snapshot
                    && (start..end).contains(&name.offset);
                if is_replaced {
                    self.remove(&self.path_of(name))?;
                }
            }
            // If a power cut kept both a new name and an old one, offsets would be there twice.
            self.sync()?;
        }
        for (name, _) in swaps() {
            let from = self.path_of(name);
            self.is_dirty = true;
            self.fs
                .rename(&from, &file_names::path(self.dir, name.offset, name.kind))
                .map_err(|error| Fault::new("rename", &from, error))?;
        }
        Ok(())
    }
}

/// The offset behind the last intact batch of a file with `len` bytes, or `base` if it has none.
pub(crate) fn next_offset(
    fs: &dyn FileSystem,
    path: &Path,
    base: i64,
    len: u64,
) -> Result<Offset, Fault> {
    let file = fs
        .open(path, Access::Read)
        .map_err(|error| Fault::new("open", path, error))?;
    let mut scan = Scan::new(&*file, 0, len);
    let mut next = Offset(base);
    while let Some(found) = scan
        .next_intact()
        .map_err(|error| Fault::new("read", path, error))?
    {
        next = found.header.last_offset().next();
    }
    Ok(next)
}

//! Notices that somebody has deleted, cut or replaced segment files of an open log.
//!
//! The log does not mend that. It stores what it knows, and is opened again, so that `reconcile` does what it does at any start.

use std::{io::ErrorKind, sync::Arc};

use ottla_records::HEADER_LEN;
use ottla_types::{Now, Offset, Saturate};

use super::{
    Log, Segment, StorageError,
    segment_list::{ListState, Mark},
};
use crate::{
    fault::Fault,
    file_names::{self, Kind, SegmentFileName},
    fs::{Access, File},
    log::Repair,
};

/// The segment files that are not as their log has left them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangedFiles {
    /// The base offset of each, and its length unless it is gone.
    lengths: Vec<(i64, Option<u64>)>,
    /// The base offset and the length of each loose file that somebody has added.
    loose: Vec<(i64, u64)>,
}

impl ChangedFiles {
    /// Whether all are gone. Otherwise somebody may still be writing one.
    #[must_use]
    pub fn are_deleted(&self) -> bool {
        self.loose.is_empty() && self.lengths.iter().all(|it| it.1.is_none())
    }

    /// The base offsets of the segments.
    pub fn bases(&self) -> impl Iterator<Item = Offset> {
        let loose = self.loose.iter().map(|it| it.0);
        self.lengths.iter().map(|it| it.0).chain(loose).map(Offset)
    }
}

impl Repair<'_> {
    /// Compares the segments with their files, which takes one system call for each. `None` if they agree. With `is_brief`, the other
    /// segments are compared only if the active one differs.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn changed_files(&self, is_brief: bool) -> Result<Option<ChangedFiles>, StorageError> {
        if self.log.compare_files(is_brief)?.is_none() {
            return Ok(None);
        }
        // The log changes its own files under this lock.
        let _flushing = self.log.flushing.lock();
        self.log.status.check_open()?;
        Ok(self.log.compare_files(false)?)
    }

    /// Ends the appends to a changed file, and durably lists the segments as they were, so that the next opening finds what is missing.
    /// The directory must exist. Adds the deleted files that are still open to `deleted`: their space is freed when they are dropped.
    ///
    /// # Errors
    /// [`StorageError`]. The call can be repeated.
    pub fn leave_changed_files(
        &self,
        now: Now,
        changed: &ChangedFiles,
        deleted: &mut Vec<Arc<dyn File>>,
    ) -> Result<(), StorageError> {
        let mut flushing = self.log.flushing.lock();
        let mut writer = self.log.lock_writer()?;
        let view = self.log.view();
        for &(base, len) in &changed.lengths {
            let Some(segment) = view.segments.iter().find(|it| it.base() == base) else {
                continue;
            };
            if len.is_none_or(|it| it < segment.size()) {
                let is_new = |file: &Arc<dyn File>| !deleted.iter().any(|it| Arc::ptr_eq(it, file));
                deleted.extend(
                    segment
                        .log_if_open()
                        .filter(|it| len.is_none() && is_new(it)),
                );
                segment.write_off();
            }
        }
        // The whole directory may have been deleted.
        self.log.syncs.note_new_directory();
        self.log.epochs.note_unsaved();
        for offset in Vec::from_iter(flushing.snapshots.iter()) {
            let found =
                self.log
                    .fs
                    .metadata(&file_names::path(&self.log.dir, offset, Kind::Snapshot));
            if found.is_err_and(|it| it.kind() == ErrorKind::NotFound) {
                flushing.snapshots.remove(offset);
            }
        }
        let active = view.active();
        if changed.lengths.iter().any(|it| it.0 == active.base()) {
            if view.position > 0 {
                self.log.roll_at(&mut writer, now, view.end)?;
            } else {
                active.release_files(false);
                active.set_sealed(false);
                let path = active.path(Kind::Log);
                let created = self.log.fs.open(&path, Access::Create);
                created.map_err(|error| self.log.failed("create", &path, error))?;
            }
        }
        drop(writer);
        self.log.checkpoint_locked(&mut flushing)?;
        *self.log.list.lock() = ListState::Unknown;
        self.log.shrink_list(&flushing, &self.log.view().segments)?;
        self.log.syncs.note_new_name();
        Ok(self.log.sync_names()?)
    }
}

impl Log {
    fn compare_files(&self, is_brief: bool) -> Result<Option<ChangedFiles>, Fault> {
        let (view, mut lengths, mut loose) = (self.view(), Vec::new(), Vec::new());
        let first = self.first_segment_base();
        let skipped = if is_brief { view.segments.len() - 1 } else { 0 };
        for (index, segment) in view.segments.iter().enumerate().skip(skipped) {
            let (size, is_active) = (view.size_of(index), index + 1 == view.segments.len());
            let path = segment.path(Kind::Log);
            let len = match self.fs.metadata(&path) {
                Err(error) if error.kind() == ErrorKind::NotFound => None,
                found => Some(
                    found
                        .map_err(|error| Fault::new("look at", &path, error))?
                        .len,
                ),
            };
            let is_changed = match len {
                // Retention has failed halfway, or a full disk had no room for a placeholder.
                None => segment.base() >= first && (size > 0 || !segment.marks.has(Mark::Short)),
                Some(len) if is_active => len < size || examine_open(segment, size),
                Some(len) => len != size,
            };
            lengths.extend(is_changed.then_some((segment.base(), len)));
        }
        // A hole can span several of the files that are put back.
        if !is_brief && view.segments.iter().any(|it| it.marks.has(Mark::Short)) {
            let entries = match self.fs.read_dir(&self.dir) {
                Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
                listed => listed.map_err(|error| Fault::new("list", &self.dir, error))?,
            };
            for entry in entries {
                let base = entry.name.to_str().and_then(file_names::parse_loose);
                loose.extend(base.map(|it| (it, entry.metadata.len)));
                let name = entry.name.to_str().and_then(SegmentFileName::parse);
                if let Some(name) = name.filter(|it| it.kind == Kind::Log && it.suffix.is_none())
                    && let segment = &view.segments[view.floor(Offset(name.offset))]
                    && segment.base() < name.offset
                    && segment.marks.has(Mark::Short)
                {
                    lengths.push((name.offset, Some(entry.metadata.len)));
                }
            }
        }
        Ok(Some(ChangedFiles { lengths, loose }).filter(|it| it.bases().next().is_some()))
    }
}

/// Returns whether the open file of a segment has no name any more, so that another file has taken it. Orders a check if somebody has
/// emptied the file: the next append then leaves zeros without blocks in the place of the first `size` bytes.
fn examine_open(segment: &Segment, size: u64) -> bool {
    const BLOCK_BYTES: u64 = 512;
    let Some(file) = segment.log_if_open() else {
        return false;
    };
    // A descriptor that cannot be examined or read fails the next write too.
    let Some(Ok(status)) = file.descriptor().map(rustix::fs::fstat) else {
        return false;
    };
    let blocks: u64 = status.st_blocks.saturate();
    let mut header = Vec::new();
    if blocks.saturating_mul(BLOCK_BYTES) < size
        && segment.health.next_hole(Offset(segment.base())).is_none()
        && file.read_at(&mut header, HEADER_LEN, 0).is_ok()
        && header == [0; HEADER_LEN]
    {
        segment.health.suspect();
    }
    status.st_nlink == 0
}

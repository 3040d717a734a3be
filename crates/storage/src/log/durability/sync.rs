//! Syncing files and directories of a log.
//!
//! The bytes of a file and its name reach the disk separately: a directory is synced for the names in it.

use std::{
    io::ErrorKind,
    path::Path,
    sync::atomic::{AtomicBool, Ordering},
};

use crate::{
    directory::PARTITION_METADATA,
    fault::Fault,
    file_names::Kind,
    fs::{Access, File},
    log::{Log, segment::Segment},
};

/// Tracks the names that a power cut may still undo, and whether the log syncs at all.
#[derive(Debug)]
pub(in crate::log) struct Syncs {
    /// Whether files were created, renamed or removed since the log's directory was synced.
    has_new_names: AtomicBool,
    /// Whether the parent of the log's directory was not synced since the directory was created.
    is_directory_new: AtomicBool,
    /// Whether the first segment has its name on disk.
    has_named_segment: AtomicBool,
    /// Whether the log is closed together with others, by a caller that syncs the whole volume.
    is_left_to_volume: AtomicBool,
}

impl Syncs {
    pub(in crate::log) const fn new(has_new_names: bool, is_directory_new: bool) -> Self {
        Self {
            has_new_names: AtomicBool::new(has_new_names),
            is_directory_new: AtomicBool::new(is_directory_new),
            has_named_segment: AtomicBool::new(!has_new_names),
            is_left_to_volume: AtomicBool::new(false),
        }
    }

    /// Notes that a file was created, renamed or removed.
    pub(in crate::log) fn note_new_name(&self) {
        self.has_new_names.store(true, Ordering::Release);
    }

    /// Notes that the directory may have been created again.
    pub(in crate::log) fn note_new_directory(&self) {
        self.is_directory_new.store(true, Ordering::Release);
    }

    /// Whether a power cut may undo a name.
    pub(super) fn has_unsynced_name(&self) -> bool {
        self.has_new_names.load(Ordering::Acquire) || self.is_directory_new.load(Ordering::Acquire)
    }

    /// Turns the log's own syncs off.
    pub(super) fn leave_to_volume(&self) {
        self.is_left_to_volume.store(true, Ordering::Release);
    }

    pub(in crate::log) fn are_left_to_volume(&self) -> bool {
        self.is_left_to_volume.load(Ordering::Acquire)
    }
}

impl Log {
    pub(in crate::log) fn sync(&self, file: &dyn File, path: &Path) -> Result<(), Fault> {
        if self.syncs.are_left_to_volume() {
            return Ok(());
        }
        file.sync_data().map_err(|error| {
            let fault = Fault::new("sync", path, error);
            self.latch_unsynced(&fault);
            fault
        })
    }

    /// Fails the log if a sync failed when the segment's file was closed to free its descriptor. Call it after
    /// each sync of the segment, which does not report that error again.
    pub(in crate::log) fn check_earlier_syncs(&self, segment: &Segment) -> Result<(), Fault> {
        let Some(error) = segment.sync_error() else {
            return Ok(());
        };
        let fault = Fault::new("sync", &segment.path(Kind::Log), error);
        self.latch_unsynced(&fault);
        Err(fault)
    }

    /// Syncs the directories whose names changed.
    pub(crate) fn sync_names(&self) -> Result<(), Fault> {
        let is_directory_new = &self.syncs.is_directory_new;
        if is_directory_new.load(Ordering::Acquire) && !self.syncs.are_left_to_volume() {
            self.sync_topic_id()?;
        }
        self.sync_dir_if(&self.syncs.has_new_names, &self.dir)?;
        self.syncs.has_named_segment.store(true, Ordering::Release);
        match self.dir.parent() {
            Some(parent) => self.sync_dir_if(is_directory_new, parent),
            None => Ok(()),
        }
    }

    /// Ensures that the name of the first segment is durable before a second one is created: if a
    /// power cut left only the second, the log would seem to begin with it.
    pub(in crate::log) fn sync_first_segment_name(&self) -> Result<(), Fault> {
        if !self.syncs.has_named_segment.load(Ordering::Acquire) {
            self.sync_dir(&self.dir)?;
            self.syncs.has_named_segment.store(true, Ordering::Release);
        }
        Ok(())
    }

    /// Syncs `partition.metadata`: after a power cut the directory of a partition is worth nothing without
    /// the id of its topic.
    fn sync_topic_id(&self) -> Result<(), Fault> {
        let path = self.dir.join(PARTITION_METADATA);
        match self.fs.open(&path, Access::Read) {
            Ok(file) => self.sync(&*file, &path),
            // The log is not a broker's.
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            Err(error) => Err(self.failed("open", &path, error)),
        }
    }

    fn sync_dir_if(&self, has_new_names: &AtomicBool, dir: &Path) -> Result<(), Fault> {
        if !has_new_names.swap(false, Ordering::AcqRel) {
            return Ok(());
        }
        self.sync_dir(dir)
            .inspect_err(|_| has_new_names.store(true, Ordering::Release))
    }

    pub(in crate::log) fn sync_dir(&self, dir: &Path) -> Result<(), Fault> {
        if self.syncs.are_left_to_volume() {
            return Ok(());
        }
        self.fs.sync_dir(dir).map_err(|error| {
            let fault = Fault::new("sync", dir, error);
            // Without a descriptor the directory was not even opened: the sync can be tried again.
            if !fault.is_no_descriptor() && !self.is_deleted_file(&fault) {
                self.status.latch(&fault);
            }
            fault
        })
    }
}

//! The records that a follower truncates, kept in files beside its segments.
//!
//! A follower learns of commits late, so it also keeps records that it does not know to be committed. `retention` and
//! `compaction` apply the topic's rules to these files, and to quarantined ones.

mod compaction;
mod name;
mod retention;

use std::{
    io,
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, Ordering},
};

use ottla_types::{Now, Offset, Saturate};
use parking_lot::Mutex;

pub(in crate::log) use self::name::{CutPoint, FileName};
use super::{tolerant::TolerantFile, walk::Walk};
use crate::{
    fault::Fault,
    file_names::Kind,
    fs::{Access, DirEntry, Footprint, Reason, remove_leftover},
    log::{Log, Repair, Segment, StorageError, recovery::quarantine},
};

/// The kind of truncated records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetAside {
    /// Some were committed.
    Committed,
    /// None is known to be committed. They may be removed for space at once, so a full disk does not keep them.
    Diverged,
    /// None is known to be committed, but the partition has lost records. Their files have the names of diverged ones.
    Doubtful,
}

impl SetAside {
    /// The end of the files' names.
    #[must_use]
    pub const fn suffix(self) -> &'static str {
        match self {
            Self::Committed => ".truncated",
            Self::Diverged | Self::Doubtful => ".diverged",
        }
    }
}

/// What a truncation does with its records.
#[derive(Clone, Copy, Debug)]
pub(in crate::log) enum Disposal {
    Keep(Keep),
    Remove(Reason),
}

impl Disposal {
    /// The reason for removing the records from their segment.
    pub(in crate::log) const fn reason(self) -> Reason {
        match self {
            Self::Keep(_) => Reason::Diverged,
            Self::Remove(reason) => reason,
        }
    }
}

/// The way in which a truncation keeps its records.
#[derive(Clone, Copy, Debug)]
pub(in crate::log) struct Keep {
    kind: SetAside,
    cut: CutPoint,
}

/// A log's knowledge of its set-aside files.
#[derive(Debug, Default)]
pub(in crate::log) struct SetAsideState {
    /// Whether the directory may have any. The directories of other logs are not listed.
    has_files: AtomicBool,
    /// The files that have been read.
    contents: Mutex<Vec<(DirEntry, retention::Contents)>>,
}

impl SetAsideState {
    pub(in crate::log) fn new(has_files: bool) -> Self {
        Self {
            has_files: has_files.into(),
            ..Self::default()
        }
    }

    /// To be called after a file was set aside.
    pub(super) fn note_file(&self) {
        self.has_files.store(true, Ordering::SeqCst);
    }
}

impl Keep {
    /// Accepts the failure to keep `bytes` if the disk is full and their file would be spare.
    fn give_up(self, bytes: u64, fault: Fault) -> Result<(), Fault> {
        if self.kind != SetAside::Diverged || !fault.is_no_space() {
            return Err(fault);
        }
        tracing::warn!(
            "The disk is full, so {bytes} bytes of truncated records are not kept: {fault}"
        );
        Ok(())
    }
}

impl Repair<'_> {
    /// Whether the log may have `.diverged`, `.truncated` or `.quarantined` files. No disk access.
    #[must_use]
    pub fn has_set_aside(&self) -> bool {
        self.log.aside.has_files.load(Ordering::SeqCst)
    }

    /// Marks the quarantined files of a short log as truncated, if it was elected at an `end` before their records.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn give_up_quarantined(&self, end: Offset) -> Result<(), StorageError> {
        self.log.status.check_open()?;
        let short = self
            .incomplete()
            .filter(|it| it.is_short && it.end > Some(end));
        for (name, _) in short.iter().flat_map(|it| &it.files) {
            let path = self.log.dir.join(name);
            let target = self.log.name_for(
                &path.with_extension(""),
                self.log.keep_as(SetAside::Committed, end),
            )?;
            match self.log.fs.rename(&path, &target) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                renamed => renamed.map_err(|error| Fault::new("rename", &path, error))?,
            }
            self.log.aside.note_file();
        }
        Ok(())
    }

    /// The number of files whose records may have been committed, and are not in the log.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn review_set_aside(&self, _: Now) -> Result<u32, StorageError> {
        let files = self.log.list_set_aside()?;
        Ok(files
            .iter()
            .filter(|it| it.0.needs_review())
            .count()
            .saturate())
    }
}

impl Log {
    /// The way to keep the records from `offset` on.
    pub(in crate::log) fn keep_as(&self, kind: SetAside, offset: Offset) -> Keep {
        let has_predecessor = self.log_start_offset() < offset;
        Keep {
            kind,
            cut: CutPoint {
                offset,
                has_predecessor,
            },
        }
    }

    fn name_for(&self, stem: &Path, keep: Keep) -> Result<PathBuf, Fault> {
        let stem = quarantine::suffixed(stem, &format!(".{}", keep.cut));
        quarantine::free_name(&*self.fs, &stem, keep.kind.suffix())
    }

    /// Copies the bytes of a segment from `position` on, durably.
    pub(in crate::log) fn set_tail_aside(
        &self,
        segment: &Segment,
        position: u64,
        keep: Keep,
    ) -> Result<(), Fault> {
        if position >= segment.size() {
            return Ok(());
        }
        let path = segment.path(Kind::Log);
        let target = self.name_for(&quarantine::suffixed(&path, &format!(".{position}")), keep)?;
        let unreadable = |error| Fault::new("read", &path, error);
        let source = TolerantFile::new(segment.log()).map_err(unreadable)?;
        let copied = self
            .check_room(segment.size() - position)
            .and_then(|()| quarantine::copy(&*self.fs, &source, position, segment.size(), &target));
        if let Err(error) = copied {
            Reason::HeldElsewhere.apply(|| remove_leftover(&*self.fs, &target));
            return keep.give_up(
                segment.size() - position,
                Fault::new("write", &target, error),
            );
        }
        self.aside.note_file();
        self.sync_dir(&self.dir)
    }

    /// Fails if a copy of `bytes` would take more than half of the volume's reserve.
    fn check_room(&self, bytes: u64) -> io::Result<()> {
        // The node logs it if the volume cannot be measured.
        let volume = self.fs.volume(&self.dir).ok().flatten();
        match volume.map(|it| it.account(Footprint::default()).bytes) {
            Some(it) if it.free.saturating_sub(bytes) < it.reserved / 2 => {
                Err(io::ErrorKind::StorageFull.into())
            }
            _ => Ok(()),
        }
    }

    /// Removes a segment's file of batches, or renames it if its records are kept.
    pub(in crate::log) fn remove_batches(
        &self,
        segment: &Segment,
        disposal: Disposal,
    ) -> Result<(), Fault> {
        let path = segment.path(Kind::Log);
        let remove = || disposal.reason().apply(|| self.remove_if_there(&path));
        let keep = match disposal {
            Disposal::Keep(keep) if segment.size() > 0 => keep,
            _ => return remove(),
        };
        let target = self.name_for(&path, keep)?;
        self.syncs.note_new_name();
        let renamed = self.fs.rename(&path, &target);
        self.aside.note_file();
        renamed.or_else(|error| {
            if error.kind() == io::ErrorKind::NotFound {
                return Ok(());
            }
            keep.give_up(segment.size(), Fault::new("rename", &path, error))?;
            remove()
        })
    }

    fn list_set_aside(&self) -> Result<Vec<(FileName, DirEntry)>, StorageError> {
        self.status.check_open()?;
        let entries = self
            .fs
            .read_dir(&self.dir)
            .map_err(|error| Fault::new("list", &self.dir, error))?;
        let files = entries.into_iter().filter(|it| !it.metadata.is_dir);
        let files =
            Vec::from_iter(files.filter_map(|it| Some((FileName::parse(it.name.to_str()?)?, it))));
        if !files.is_empty() {
            self.aside.note_file();
        }
        Ok(files)
    }

    /// Whether the log may still have to take records back from this file.
    fn may_salvage(&self, name: FileName) -> bool {
        name.kind.is_none() && self.repair().incomplete().is_some()
    }

    /// A walk over a set-aside file; `None` if it is gone.
    fn walk_set_aside(&self, name: FileName, path: &Path) -> Result<Option<Walk>, Fault> {
        match self
            .fs
            .open(path, Access::Read)
            .and_then(|it| Ok((it.len()?, it)))
        {
            Ok((len, file)) => Ok(Some(Walk::of(file, 0..len, name.base..Offset(i64::MAX)))),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(Fault::new("read", path, error)),
        }
    }

    /// Changes the directory unless the log is closed, after which the directory may be another log's.
    fn change_set_aside<T>(
        &self,
        change: impl FnOnce() -> Result<T, Fault>,
    ) -> Result<T, StorageError> {
        let _flushing = self.flushing.lock();
        self.status.check_open()?;
        Ok(change()?)
    }
}

//! The records that a follower truncates, kept in files beside its segments.
//!
//! The files are named like quarantined ones, with another suffix. A follower learns of commits late, so it also keeps
//! records that it does not know to be committed, but only for a limited time.

use std::cmp::Reverse;

use ottla_types::{Now, Offset, Saturate};

use super::tolerant::TolerantFile;
use crate::{
    fault::Fault,
    file_names::Kind,
    fs::remove_leftover,
    log::{Log, Segment, StorageError, recovery::quarantine},
};

/// The limits of the files with [`SetAside::Diverged`] records, for each log.
const DIVERGED_FILES: usize = 4;
const DIVERGED_MS: i64 = 7 * 24 * 60 * 60 * 1000;
/// The age below which no such file is removed, so that all files of the last truncation stay.
const RECENT_MS: i64 = 60 * 1000;

/// The kind of truncated records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetAside {
    /// Some were committed. They stay until the operator deletes them.
    Committed,
    /// None is known to be committed.
    Diverged,
}

impl SetAside {
    /// The end of the files' names.
    #[must_use]
    pub const fn suffix(self) -> &'static str {
        match self {
            Self::Committed => ".truncated",
            Self::Diverged => ".diverged",
        }
    }
}

impl Log {
    /// Copies the bytes of a segment from `position` on, durably.
    pub(in crate::log) fn set_tail_aside(
        &self,
        segment: &Segment,
        position: u64,
        kind: SetAside,
    ) -> Result<(), Fault> {
        if position >= segment.size() {
            return Ok(());
        }
        let stem = quarantine::suffixed(&segment.path(Kind::Log), &format!(".{position}"));
        let target = quarantine::free_name(&*self.fs, &stem, kind.suffix())?;
        let copied = TolerantFile::new(segment.log()).and_then(|source| {
            quarantine::copy(&*self.fs, &source, position, segment.size(), &target)
        });
        let Err(error) = copied else {
            return self.sync_dir(&self.dir);
        };
        remove_leftover(&*self.fs, &target);
        let fault = Fault::new("write", &target, error);
        if kind == SetAside::Diverged && fault.is_no_space() {
            tracing::warn!(
                "No space to keep the uncommitted records of a truncation in {}",
                target.display()
            );
            return Ok(());
        }
        Err(fault)
    }

    /// Removes a segment's file of batches, or renames it if its records are kept.
    pub(in crate::log) fn remove_batches(
        &self,
        segment: &Segment,
        keep: Option<SetAside>,
    ) -> Result<(), Fault> {
        let path = segment.path(Kind::Log);
        let Some(kind) = keep.filter(|_| segment.size() > 0) else {
            return self.remove_if_there(&path);
        };
        let target = quarantine::free_name(&*self.fs, &path, kind.suffix())?;
        self.syncs.note_new_name();
        self.fs
            .rename(&path, &target)
            .map_err(|error| Fault::new("rename", &path, error))
    }

    /// Marks the quarantined files of a short log as truncated, if it was elected at an `end` before their records.
    ///
    /// # Errors
    /// [`StorageError`].
    #[doc(hidden)]
    pub fn give_up_quarantined(&self, end: Offset) -> Result<(), StorageError> {
        self.status.check_open()?;
        let short = self
            .incomplete()
            .filter(|it| it.is_short && it.end > Some(end));
        for (name, _) in short.iter().flat_map(|it| &it.files) {
            let path = self.dir.join(name);
            let target = quarantine::free_name(
                &*self.fs,
                &path.with_extension(""),
                SetAside::Committed.suffix(),
            )?;
            match self.fs.rename(&path, &target) {
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
                renamed => renamed.map_err(|error| Fault::new("rename", &path, error))?,
            }
        }
        Ok(())
    }

    /// Removes old files with diverged records. Returns the number of files with committed ones.
    ///
    /// # Errors
    /// [`StorageError`].
    #[doc(hidden)]
    pub fn review_set_aside(&self, now: Now) -> Result<u32, StorageError> {
        self.status.check_open()?;
        let entries = self
            .fs
            .read_dir(&self.dir)
            .map_err(|error| Fault::new("list", &self.dir, error))?;
        let of = |kind: SetAside| {
            entries
                .iter()
                .filter(move |it| it.name.to_string_lossy().ends_with(kind.suffix()))
        };
        let mut diverged: Vec<_> = of(SetAside::Diverged).collect();
        diverged.sort_by_key(|it| Reverse(it.metadata.modified_ms));
        for (rank, entry) in diverged.into_iter().enumerate() {
            let limit_ms = if rank < DIVERGED_FILES {
                DIVERGED_MS
            } else {
                RECENT_MS
            };
            if now.wall.0.saturating_sub(entry.metadata.modified_ms) > limit_ms {
                self.remove_if_there(&self.dir.join(&entry.name))?;
            }
        }
        Ok(of(SetAside::Committed).count().saturate())
    }
}

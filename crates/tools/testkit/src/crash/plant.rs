//! Injected bugs, which test the exploration itself: it must find each of them.
//!
//! A bug omits a required sync, or changes the order of two operations. It is a part of the file system, and selects
//! files by their names. The tested code is the same as without it.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, IoSlice},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use ottla_storage::{
    broker::journal::JOURNAL,
    fs::{Access, DirEntry, File, FileSystem, Lock, Metadata},
};

use super::plant_journal::{JournalBugState, JournalRule};

/// A bug that can be injected.
#[derive(Clone, Copy, Debug)]
pub struct Bug {
    /// Name, which describes the bug.
    pub name: &'static str,
    rule: Rule,
}

/// A bug that only a directory with files from several moments reveals.
pub(crate) const ERASES_CONFLICTS: Bug = Bug {
    name: "conflicting-file-erased",
    rule: Rule::RemoveInstead(&[".quarantined"]),
};

/// The effect of a bug. Files are selected by the ends of their names.
#[derive(Clone, Copy, Debug)]
enum Rule {
    /// A sync of such a file does nothing.
    SkipSync(&'static [&'static str]),
    /// A sync of a file in such a directory does nothing.
    SkipSyncIn(&'static [&'static str]),
    /// A sync of such a file is delayed until a file is renamed to one of the second names.
    SyncLate(&'static [&'static str], &'static [&'static str]),
    /// A sync of a directory does nothing if such a name was changed in it in this way.
    SkipDirectorySync(Naming, &'static [&'static str]),
    /// A rename that replaces such a file removes it first.
    RemoveFirst(&'static [&'static str]),
    /// A rename to such a name removes the file instead.
    RemoveInstead(&'static [&'static str]),
    /// A sync of the volume does nothing.
    SkipVolumeSync,
    /// A rename to such a name is delayed until the next other operation.
    RenameLate(&'static [&'static str]),
    /// A failed sync of such a file is not reported.
    HideFailedSync(&'static [&'static str]),
    /// A failed write is not reported.
    HideFailedWrite,
    /// Such files cannot be created.
    Refuse(&'static [&'static str]),
    /// A bug of the journal of a log directory.
    Journal(JournalRule),
}

/// A change of a directory entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Naming {
    Created,
    Renamed,
    Removed,
}

const ANY: &[&str] = &[""];

/// All bugs that can be injected.
pub const BUGS: &[Bug] = &[
    Bug {
        name: "log-sync-skipped",
        rule: Rule::SkipSync(&[".log"]),
    },
    Bug {
        name: "log-synced-after-recovery-point",
        rule: Rule::SyncLate(&[".log"], &["recovery-point-offset-checkpoint"]),
    },
    Bug {
        name: "log-synced-after-clean-shutdown-mark",
        rule: Rule::SyncLate(&[".log"], &[".kafka_cleanshutdown"]),
    },
    Bug {
        name: "index-sync-skipped",
        rule: Rule::SkipSync(&[".index", ".timeindex"]),
    },
    Bug {
        name: "transaction-index-sync-skipped",
        rule: Rule::SkipSync(&[".txnindex"]),
    },
    Bug {
        name: "producer-snapshot-sync-skipped",
        rule: Rule::SkipSync(&[".snapshot"]),
    },
    Bug {
        name: "vote-sync-skipped",
        rule: Rule::SkipSync(&["quorum-state.tmp"]),
    },
    Bug {
        name: "temporary-file-sync-skipped",
        rule: Rule::SkipSync(&[".tmp"]),
    },
    Bug {
        name: "temporary-file-renamed-before-sync",
        rule: Rule::SyncLate(&[".tmp"], ANY),
    },
    Bug {
        name: "replaced-file-removed-before-rename",
        rule: Rule::RemoveFirst(ANY),
    },
    Bug {
        name: "directory-sync-after-rename-skipped",
        rule: Rule::SkipDirectorySync(Naming::Renamed, ANY),
    },
    Bug {
        name: "directory-sync-after-new-segment-skipped",
        rule: Rule::SkipDirectorySync(Naming::Created, &[".log"]),
    },
    Bug {
        name: "directory-sync-after-new-partition-skipped",
        rule: Rule::SkipDirectorySync(Naming::Created, &["-0"]),
    },
    Bug {
        name: "directory-sync-after-removed-segment-skipped",
        rule: Rule::SkipDirectorySync(Naming::Removed, &[".log"]),
    },
    Bug {
        name: "directory-sync-after-clean-shutdown-mark-removed-skipped",
        rule: Rule::SkipDirectorySync(Naming::Removed, &[".kafka_cleanshutdown"]),
    },
    Bug {
        name: "metadata-snapshot-renamed-before-sync",
        rule: Rule::SyncLate(&[".checkpoint.part"], &[".checkpoint"]),
    },
    Bug {
        name: "volume-sync-skipped",
        rule: Rule::SkipVolumeSync,
    },
    Bug {
        name: "compacted-segment-sync-skipped",
        rule: Rule::SkipSync(&[".log.cleaned"]),
    },
    Bug {
        name: "segment-list-sync-skipped",
        rule: Rule::SkipSync(&["09223372036854775807.index.cleaned"]),
    },
    Bug {
        name: "directory-sync-after-swap-skipped",
        rule: Rule::SkipDirectorySync(Naming::Renamed, &[".swap"]),
    },
    Bug {
        name: "swap-renamed-after-directory-sync",
        rule: Rule::RenameLate(&[".swap"]),
    },
    Bug {
        name: "directory-sync-after-old-segments-skipped",
        rule: Rule::SkipDirectorySync(Naming::Renamed, &[".log.deleted"]),
    },
    Bug {
        name: "recovery-point-renamed-after-what-follows",
        rule: Rule::RenameLate(&["recovery-point-offset-checkpoint"]),
    },
    Bug {
        name: "partition-metadata-sync-skipped",
        rule: Rule::SkipSync(&["partition.metadata"]),
    },
    Bug {
        name: "directory-sync-after-promotion-skipped",
        rule: Rule::SkipDirectorySync(Naming::Renamed, &["-0"]),
    },
    Bug {
        name: "directory-sync-after-deletion-mark-skipped",
        rule: Rule::SkipDirectorySync(Naming::Renamed, &["-delete"]),
    },
    Bug {
        name: "moved-copy-sync-skipped",
        rule: Rule::SkipSyncIn(&["-future"]),
    },
    Bug {
        name: "failed-sync-not-reported",
        rule: Rule::HideFailedSync(ANY),
    },
    Bug {
        name: "failed-write-not-reported",
        rule: Rule::HideFailedWrite,
    },
    Bug {
        name: "failed-sync-forgotten-by-next-start",
        rule: Rule::Refuse(&["ottla.unsynced"]),
    },
    Bug {
        name: "journal-sync-skipped",
        rule: Rule::SkipSync(&[JOURNAL]),
    },
    Bug {
        name: "journal-header-late",
        rule: Rule::Journal(JournalRule::HeaderLate),
    },
    Bug {
        name: "journal-void-sync-skipped",
        rule: Rule::Journal(JournalRule::SkipVoidSync),
    },
    Bug {
        name: "every-other-journal-commit-not-synced",
        rule: Rule::Journal(JournalRule::SkipEveryOtherSync),
    },
    Bug {
        name: "log-synced-after-journal-space-released",
        rule: Rule::Journal(JournalRule::FilesAfterRelease),
    },
    Bug {
        name: "names-synced-after-journal-space-released",
        rule: Rule::Journal(JournalRule::NamesAfterRelease),
    },
    Bug {
        name: "written-back-log-synced-after-journal-removed",
        rule: Rule::Journal(JournalRule::FilesAfterRemoval),
    },
    Bug {
        name: "directory-sync-after-new-journal-skipped",
        rule: Rule::SkipDirectorySync(Naming::Created, &[JOURNAL]),
    },
    Bug {
        name: "failed-journal-sync-not-reported",
        rule: Rule::HideFailedSync(&[JOURNAL]),
    },
];

/// A file system with a bug.
#[derive(Clone, Debug)]
pub(super) struct Planted(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    inner: Arc<dyn FileSystem>,
    rule: Rule,
    memory: Mutex<BugState>,
}

#[derive(Debug, Default)]
struct BugState {
    /// Files whose sync is delayed.
    unsynced: Vec<Arc<dyn File>>,
    /// Changed directory entries since the last sync of each directory.
    changed: BTreeMap<PathBuf, BTreeSet<Naming>>,
    /// Delayed renames.
    renames: Vec<(PathBuf, PathBuf)>,
    journal: JournalBugState,
}

fn has_ending(path: &Path, ends: &[&str]) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    ends.iter().any(|end| name.ends_with(end))
}

impl Bug {
    /// Whether the bug has an effect only on a disk that fails.
    #[must_use]
    pub const fn needs_fault(&self) -> bool {
        matches!(
            self.rule,
            Rule::HideFailedSync(_) | Rule::HideFailedWrite | Rule::Refuse(_)
        )
    }
}

impl Planted {
    pub(super) fn new(inner: Arc<dyn FileSystem>, bug: Bug) -> Self {
        Self(Arc::new(Shared {
            inner,
            rule: bug.rule,
            memory: Mutex::default(),
        }))
    }
}

impl Shared {
    fn memory(&self) -> MutexGuard<'_, BugState> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn note(&self, path: &Path, naming: Naming) {
        if let Rule::SkipDirectorySync(kind, ends) = self.rule
            && kind == naming
            && has_ending(path, ends)
            && let Some(parent) = path.parent()
        {
            let mut memory = self.memory();
            let changed = memory.changed.entry(parent.to_owned()).or_default();
            changed.insert(naming);
        }
    }

    /// Carries out the delayed renames.
    fn catch_up(&self) -> io::Result<()> {
        let late = std::mem::take(&mut self.memory().renames);
        late.iter()
            .try_for_each(|(from, to)| self.inner.rename(from, to))
    }

    /// Whether there is a journal in the log directory of a partition's file.
    fn has_journal(&self, file: &Path) -> bool {
        let directory = file.parent().and_then(Path::parent);
        directory.is_some_and(|directory| self.inner.metadata(&directory.join(JOURNAL)).is_ok())
    }

    /// Does the syncs that were delayed until the journal had released its space.
    fn end_release(&self) -> io::Result<()> {
        let (files, directories) = self.memory().journal.take_released();
        files.iter().try_for_each(|file| file.sync_data())?;
        directories
            .iter()
            .try_for_each(|directory| self.inner.sync_dir(directory))
    }
}

#[derive(Debug)]
struct PlantedFile {
    shared: Arc<Shared>,
    path: PathBuf,
    file: Arc<dyn File>,
}

impl File for PlantedFile {
    fn write_at(&self, parts: &[IoSlice<'_>], offset: u64) -> io::Result<()> {
        if let Rule::Journal(rule) = self.shared.rule
            && has_ending(&self.path, &[JOURNAL])
        {
            let bytes: Vec<u8> = parts.iter().flat_map(|part| part.iter().copied()).collect();
            let (bytes, offset) = self.shared.memory().journal.write(rule, bytes, offset);
            return self.file.write_at(&[IoSlice::new(&bytes)], offset);
        }
        let written = self.file.write_at(parts, offset);
        match self.shared.rule {
            Rule::HideFailedWrite => Ok(()),
            _ => written,
        }
    }

    fn read_at(&self, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize> {
        self.file.read_at(to, max, offset)
    }

    fn is_cached(&self, offset: u64, len: u64) -> bool {
        self.file.is_cached(offset, len)
    }

    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }

    fn allocate(&self, offset: u64, len: u64) -> io::Result<()> {
        self.file.allocate(offset, len)
    }

    fn sync_data(&self) -> io::Result<()> {
        match self.shared.rule {
            Rule::SkipSync(ends) if has_ending(&self.path, ends) => Ok(()),
            Rule::SkipSyncIn(ends) if self.path.parent().is_some_and(|at| has_ending(at, ends)) => {
                Ok(())
            }
            Rule::SyncLate(ends, _) if has_ending(&self.path, ends) => {
                let file = Arc::clone(&self.file);
                self.shared.memory().unsynced.push(file);
                Ok(())
            }
            Rule::HideFailedSync(ends) if has_ending(&self.path, ends) => {
                self.file.sync_data().ok();
                Ok(())
            }
            Rule::Journal(rule) if has_ending(&self.path, &[JOURNAL]) => {
                if self.shared.memory().journal.skips_sync(rule) {
                    return Ok(());
                }
                self.file.sync_data()?;
                self.shared.end_release()
            }
            Rule::Journal(rule) if has_ending(&self.path, &[".log"]) => {
                let is_there = self.shared.has_journal(&self.path);
                let mut memory = self.shared.memory();
                let is_late = memory.journal.puts_off_file(rule, &self.file, is_there);
                drop(memory);
                if is_late {
                    return Ok(());
                }
                self.file.sync_data()
            }
            _ => self.file.sync_data(),
        }
    }
}

impl FileSystem for Planted {
    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        self.0.catch_up()?;
        let shared = &self.0;
        let creates = !matches!(access, Access::Read | Access::Write);
        if matches!(shared.rule, Rule::Refuse(ends) if creates && has_ending(path, ends)) {
            return Err(io::ErrorKind::PermissionDenied.into());
        }
        if creates && shared.inner.metadata(path).is_err() {
            shared.note(path, Naming::Created);
        }
        Ok(Arc::new(PlantedFile {
            shared: Arc::clone(shared),
            path: path.to_owned(),
            file: shared.inner.open(path, access)?,
        }))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.note(path, Naming::Created);
        self.0.inner.create_dir_all(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.0.catch_up()?;
        self.0.inner.read_dir(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.0.catch_up()?;
        self.0.inner.metadata(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let shared = &self.0;
        shared.catch_up()?;
        shared.note(to, Naming::Renamed);
        match shared.rule {
            Rule::RemoveFirst(ends)
                if has_ending(to, ends) && shared.inner.metadata(to).is_ok_and(|to| !to.is_dir) =>
            {
                shared.inner.remove_file(to)?;
            }
            Rule::RemoveInstead(ends) if has_ending(to, ends) => {
                return shared.inner.remove_file(from);
            }
            Rule::RenameLate(ends) if has_ending(to, ends) => {
                let late = (from.to_owned(), to.to_owned());
                shared.memory().renames.push(late);
                return Ok(());
            }
            _ => {}
        }
        shared.inner.rename(from, to)?;
        if let Rule::SyncLate(_, past) = shared.rule
            && has_ending(to, past)
        {
            let late = std::mem::take(&mut shared.memory().unsynced);
            late.iter().try_for_each(|file| file.sync_data())?;
        }
        Ok(())
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.0.catch_up()?;
        self.0.note(path, Naming::Removed);
        if has_ending(path, &[JOURNAL]) {
            self.0.memory().journal.remove();
        }
        self.0.inner.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.catch_up()?;
        self.0.note(path, Naming::Removed);
        self.0.inner.remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        let skipped = self.0.memory().changed.remove(path).is_some();
        if skipped {
            return Ok(());
        }
        if let Rule::Journal(rule) = self.0.rule {
            if self.0.memory().journal.puts_off_directory(rule, path) {
                return Ok(());
            }
            self.0.inner.sync_dir(path)?;
            let late = self.0.memory().journal.take_written_back();
            return late.iter().try_for_each(|file| file.sync_data());
        }
        self.0.inner.sync_dir(path)
    }

    fn sync_volumes(&self, paths: &[&Path]) -> io::Result<bool> {
        match self.0.rule {
            Rule::SkipVolumeSync => Ok(true),
            _ => self.0.inner.sync_volumes(paths),
        }
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        self.0.inner.lock(path)
    }
}

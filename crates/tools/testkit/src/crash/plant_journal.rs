//! Injected bugs of the journal: data is synced after a change of the journal instead of before it, or the journal
//! itself is written or synced too late.
//!
//! A process first writes the journal of the previous one back to the logs. Then it creates its own, which begins with
//! two headers.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_storage::{
    broker::journal::{Content, Entries},
    fs::File,
};

/// The effect of a bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum JournalRule {
    /// A write of a header is delayed until the write of the next header.
    HeaderLate,
    /// The sync of a commit with an entry that invalidates others does nothing.
    SkipVoidSync,
    /// The sync of every other commit does nothing.
    SkipEveryOtherSync,
    /// The sync of a log is delayed until the journal has released its records.
    FilesAfterRelease,
    /// The sync of a directory is delayed until the journal has released its space.
    NamesAfterRelease,
    /// The sync of logs to which a journal was written back is delayed until the journal is removed.
    FilesAfterRemoval,
}

/// The state of such a bug.
#[derive(Debug, Default)]
pub(super) struct JournalBugState {
    /// Number of headers that this process has written.
    headers: usize,
    /// The header whose write is delayed, and its position.
    header: Option<(Vec<u8>, u64)>,
    /// Whether the last write was a header.
    is_header: bool,
    has_void: bool,
    commits: usize,
    is_removed: bool,
    files: Vec<Arc<dyn File>>,
    directories: Vec<PathBuf>,
}

/// The length of a header.
const HEADER: usize = 4096;
/// The position of the first commit, after two headers.
const COMMITS_AT: u64 = 2 * HEADER as u64;
/// The position of the first entry in a commit.
const ENTRIES_AT: usize = 36;
/// Number of headers at the beginning of a journal.
const FIRST_HEADERS: usize = 2;

impl JournalBugState {
    /// Handles a write to the journal. Returns the bytes and the position to write instead.
    pub(super) fn write(
        &mut self,
        rule: JournalRule,
        bytes: Vec<u8>,
        offset: u64,
    ) -> (Vec<u8>, u64) {
        self.is_header = bytes.len() == HEADER && offset < COMMITS_AT;
        if self.is_header {
            self.headers += 1;
            if rule == JournalRule::HeaderLate && self.headers > FIRST_HEADERS {
                let late = self.header.replace((bytes, offset));
                return late.unwrap_or_default();
            }
        } else {
            let entries = bytes.get(ENTRIES_AT..).unwrap_or_default();
            let mut entries = Entries::of(entries).flatten();
            self.has_void = entries.any(|entry| matches!(entry.content, Content::Void { .. }));
            self.commits += usize::from(self.has_begun());
        }
        (bytes, offset)
    }

    /// Whether to skip a sync of the journal.
    pub(super) const fn skips_sync(&self, rule: JournalRule) -> bool {
        match rule {
            JournalRule::SkipVoidSync => self.has_void && !self.is_header,
            JournalRule::SkipEveryOtherSync => {
                !self.is_header && self.has_begun() && self.commits.is_multiple_of(2)
            }
            _ => false,
        }
    }

    /// Whether this process has created its journal.
    const fn has_begun(&self) -> bool {
        self.headers >= FIRST_HEADERS
    }

    /// Whether to delay the sync of a file. `is_there`: whether the log directory has a journal.
    pub(super) fn puts_off_file(
        &mut self,
        rule: JournalRule,
        file: &Arc<dyn File>,
        is_there: bool,
    ) -> bool {
        let is_late = match rule {
            JournalRule::FilesAfterRelease => self.has_begun(),
            JournalRule::FilesAfterRemoval => !self.has_begun() && is_there,
            _ => false,
        };
        if is_late {
            self.files.push(Arc::clone(file));
        }
        is_late
    }

    /// Whether to delay the sync of a directory.
    pub(super) fn puts_off_directory(&mut self, rule: JournalRule, path: &Path) -> bool {
        let is_late = rule == JournalRule::NamesAfterRelease && self.commits > 0;
        if is_late {
            self.directories.push(path.to_owned());
        }
        is_late
    }

    /// Handles the removal of the journal.
    pub(super) const fn remove(&mut self) {
        self.is_removed = true;
    }

    /// Takes the files and directories whose delayed sync is due after a sync of the journal.
    pub(super) fn take_released(&mut self) -> (Vec<Arc<dyn File>>, Vec<PathBuf>) {
        match self.is_header {
            true => (
                std::mem::take(&mut self.files),
                std::mem::take(&mut self.directories),
            ),
            false => Default::default(),
        }
    }

    /// Takes the files whose delayed sync is due after a sync of the log directory.
    pub(super) fn take_written_back(&mut self) -> Vec<Arc<dyn File>> {
        match self.is_removed {
            true => std::mem::take(&mut self.files),
            false => Vec::new(),
        }
    }
}

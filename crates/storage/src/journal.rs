//! A journal beside the logs of a directory: one sync makes the appends of all of them durable.
//!
//! Syncing a log's own files costs a sync for each log, and each makes a file longer, which the file system
//! has to write down too. So the bytes of all logs that wait are copied here behind one another, into a file
//! that has its full length already, and one sync ends every wait. The files of the logs reach the disk
//! later, and then the space in here is used again. If the power fails before that, the next start
//! [writes the bytes back](Leftover::write_back) to where they belong, before any log is opened.
//!
//! Responsible for the file `ottla.journal` in a log directory. Not responsible for syncing logs: whoever
//! drives it does that when there [is little room](Journal::is_half_full).
//!
//! J1  a log has two ends that survive a power cut. What is *promised* is in a synced commit or in a synced
//!     file, and releases acknowledgements. What is *on file* alone governs recovery points, indexes,
//!     producer snapshots, compaction and moves
//! J2  the journal holds every byte of a log between these two ends
//! J3  the space of an entry is used again only when its bytes are on file, and a synced header says that
//!     the journal begins behind it
//! J4  before the files of a log change otherwise than by an append, a synced entry voids what the journal
//!     holds of them. That entry is written when the voided bytes are on file, or are to be removed
//! J5  no commit is begun before the last one is synced, and none after a failure. So a power cut can only tear
//!     the last commit, and any other unreadable one is damage
//! J6  no lock of a log is held while the journal's disk is waited for, except by a log that voids
//! J7  a journal is deleted only if all of it was readable. An unknown format is refused; damage is reported
//!
//! See `docs/decisions/0003-journal.md` for what else was tried.

use std::{
    fmt,
    io::{self, IoSlice},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU8, AtomicU64, Ordering},
    },
};

use ottla_types::{Offset, Saturate, Uuid};
use parking_lot::Mutex;

use crate::{
    fs::{Access, FileSystem, remove_leftover},
    log::{Fault, Log},
};

mod commit;
mod damage;
mod form;
mod member;
mod recover;
mod ring;
mod scan;
mod write_back;

pub use damage::Damage;
pub use form::{Content, Entries, Entry};
pub(crate) use member::{Member, Membership};
pub use recover::{Recovered, Report, recover, recover_with_report};
pub use write_back::{Leftover, WrittenBack};

use commit::Commit;
use form::{COMMITS_AT, Header};
use ring::Ring;

/// The name of the file.
pub const JOURNAL: &str = "ottla.journal";

/// How a journal is used.
#[derive(Clone, Copy, Debug)]
pub struct JournalConfig {
    /// The least size of the file in bytes, without its header. 0 for no journal.
    pub bytes_min: u64,
    /// The largest size. In between, it has [`BYTES_PER_LOG`] for each log.
    pub bytes_max: u64,
    /// If more bytes of one log wait, its files are synced instead: writing them twice would cost more. But not if
    /// that would write as many bytes again which the journal holds already.
    pub log_bytes_max: u64,
}

impl JournalConfig {
    /// Bytes for commits in a journal for so many logs, when this many bytes are `free`. `None` if these are too few.
    fn size(&self, logs: usize, free: u64) -> Option<u64> {
        let share = free / SHARE_MAX;
        let wanted = BYTES_PER_LOG.saturating_mul(logs as u64);
        let size = wanted.min(self.bytes_max).min(share).max(self.bytes_min);
        let size = ring::capacity(size);
        (size <= share).then_some(size)
    }
}

/// The journal of a log directory. All methods may be called from any thread.
pub struct Journal {
    fs: Arc<dyn FileSystem>,
    path: PathBuf,
    config: JournalConfig,
    stage: AtomicU8,
    /// Bytes for commits in the newest file.
    capacity: AtomicU64,
    /// Held over writes of the journal (J5).
    writer: Mutex<Option<Ring>>,
    /// Behind the newest commit.
    end: AtomicU64,
    /// Where the journal begins by the newest synced header.
    start: AtomicU64,
    /// Syncs that were asked for while there was no journal.
    syncs: AtomicU64,
    /// Consecutive failed attempts to write the file.
    failures: AtomicU64,
    /// Logs of which it holds bytes that may not be on file.
    members: Mutex<Vec<Arc<Member>>>,
}

/// There is no journal, and [`Journal::make`] may make one.
const ABSENT: u8 = 0;
const READY: u8 = 1;
/// A write or a sync failed: nothing is written any more, and what is held still counts.
const FAILED: u8 = 2;
/// There is none, and there will be none.
const OFF: u8 = 3;
/// The journal is too small: it takes no more commits, what it holds still counts, and a larger one may be made once it is
/// removed.
const OUTGROWN: u8 = 4;

impl Journal {
    /// The journal of the log directory `directory`. Nothing is written before [`make`](Self::make).
    #[must_use]
    pub fn new(fs: Arc<dyn FileSystem>, directory: &Path, config: JournalConfig) -> Self {
        let stage = if config.bytes_min == 0 { OFF } else { ABSENT };
        Self {
            fs,
            path: directory.join(JOURNAL),
            config,
            stage: AtomicU8::new(stage),
            capacity: AtomicU64::new(0),
            writer: Mutex::default(),
            end: AtomicU64::new(0),
            start: AtomicU64::new(0),
            syncs: AtomicU64::new(0),
            failures: AtomicU64::new(0),
            members: Mutex::default(),
        }
    }

    /// Whether it takes commits.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.stage() == READY
    }

    /// Counts a sync of a log in this directory. `true` if it is time to [make](Self::make) the journal: there
    /// is none, and a sync was asked for each mebibyte that is at least to be written for it. Each failed attempt
    /// multiplies that number by 16, up to four times.
    pub fn count_sync(&self) -> bool {
        let failures = self.failures.load(Ordering::Relaxed).min(4);
        let worth = (self.config.bytes_min >> 20).max(1) << (4 * failures);
        self.is_absent() && (self.syncs.fetch_add(1, Ordering::Relaxed) + 1).is_multiple_of(worth)
    }

    /// Whether it could be made, and was not yet.
    #[must_use]
    pub fn is_absent(&self) -> bool {
        self.stage() == ABSENT
    }

    /// Whether logs should be flushed now, so that the journal can [go on](Self::release), or, after a
    /// failure or when it was [given up](Self::give_up), [go](Self::remove).
    #[must_use]
    pub fn is_half_full(&self) -> bool {
        match self.stage() {
            READY => self.used() > self.capacity() / 2,
            FAILED | OUTGROWN => true,
            _ => false,
        }
    }

    /// How much time there is to flush logs, in percent: 100 as long as half of the journal is free, 0 when there
    /// will be no room soon.
    #[must_use]
    pub fn leisure(&self) -> u32 {
        if !self.is_ready() {
            return 0;
        }
        let quarter = self.capacity() / 4;
        let left = (3 * quarter).saturating_sub(self.used()).min(quarter);
        (left * 100 / quarter).saturate()
    }

    /// Whether the journal fills faster than the logs are written to free its space: since half of it was used, it
    /// has grown by more than a quarter of `written`, the number of bytes that were written to the logs.
    #[must_use]
    pub fn is_ahead(&self, written: u64) -> bool {
        let half = self.capacity() / 2;
        !self.is_ready() || self.used() > half + written / 4
    }

    fn used(&self) -> u64 {
        self.end.load(Ordering::Acquire) - self.start.load(Ordering::Acquire)
    }

    fn capacity(&self) -> u64 {
        self.capacity.load(Ordering::Acquire)
    }

    /// Whether one that is made now, for so many logs, would have at least twice the size.
    #[must_use]
    pub fn is_outgrown(&self, logs: usize) -> bool {
        self.is_ready()
            && self
                .size(logs)
                .is_ok_and(|size| size >= 2 * self.capacity())
    }

    /// Takes no commit any more. What it holds still counts, and once it is [removed](Self::remove), another one may be
    /// [made](Self::make).
    pub fn give_up(&self) {
        // Not while a commit is written.
        let _writer = self.writer.lock();
        if self.is_ready() {
            self.stage.store(OUTGROWN, Ordering::Release);
        }
    }

    /// Writes the file, whole: from then on a commit changes nothing but bytes. Its size is for that many `logs`. Takes
    /// a while, with a `pause` of 100 % after each mebibyte, since others may wait for the disk.
    ///
    /// `incarnations` are the registrations of this node under which the journal may be written back. The last
    /// one is the present one; those before it count, too, since a power cut may take it out of the metadata.
    ///
    /// # Errors
    /// When there is no space for it, or the disk fails. It can be tried again.
    pub fn make(
        &self,
        logs: usize,
        incarnations: &[Uuid],
        pause: impl Fn(u32),
    ) -> Result<(), Fault> {
        let mut writer = self.writer.lock();
        if !self.is_absent() {
            return Ok(());
        }
        let made = self.size(logs).and_then(|capacity| {
            let ring = self
                .make_file(capacity, incarnations, pause)
                .inspect_err(|_| self.abandon_file())?;
            Ok((ring, capacity))
        });
        match made {
            Ok((ring, capacity)) => {
                *writer = Some(ring);
                self.failures.store(0, Ordering::Relaxed);
                self.capacity.store(capacity, Ordering::Release);
                self.stage.store(READY, Ordering::Release);
                Ok(())
            }
            Err(error) => Err(Fault::new("make", &self.path, error)),
        }
    }

    /// Removes a file that could not be completed, and delays the next attempt.
    fn abandon_file(&self) {
        self.failures.fetch_add(1, Ordering::Relaxed);
        self.syncs.store(0, Ordering::Relaxed);
        remove_leftover(&*self.fs, &self.path);
    }

    /// Stops using the journal after a failed write (J5).
    fn fail(&self, error: &io::Error) {
        self.stage.store(FAILED, Ordering::Release);
        tracing::error!(
            "Cannot write to the journal {}: {error}. Each log is synced separately until the next start, \
             which is slower. Check the disk",
            self.path.display()
        );
    }

    /// Bytes for commits in a file that is made now, for so many logs.
    fn size(&self, logs: usize) -> io::Result<u64> {
        let space = self.fs.space(self.directory())?;
        let free = space.map_or(u64::MAX, |(_, free)| free);
        let size = self.config.size(logs, free);
        size.ok_or_else(|| io::ErrorKind::StorageFull.into())
    }

    fn directory(&self) -> &Path {
        self.path.parent().unwrap_or_else(|| Path::new(""))
    }

    fn make_file(
        &self,
        capacity: u64,
        incarnations: &[Uuid],
        pause: impl Fn(u32),
    ) -> io::Result<Ring> {
        let file = self.fs.open(&self.path, Access::Create)?;
        file.set_len(0)?;
        let zeros = vec![0; ZEROS];
        let mut at = 0;
        while at < COMMITS_AT + capacity {
            let count = (COMMITS_AT + capacity - at).min(zeros.len().saturate());
            let count: usize = count.saturate();
            let part = zeros.get(..count).unwrap_or(&zeros);
            file.write_at(&[IoSlice::new(part)], at)?;
            file.advise_unneeded(at, count as u64);
            pause(100);
            at += count as u64;
        }
        file.sync_data()?;
        let header = Header {
            sequence: 0,
            capacity,
            // Logs remember positions in an earlier one.
            start: self.end(),
            id: incarnations.last().copied().unwrap_or_default(),
            incarnations: incarnations.to_vec(),
        };
        let mut ring = Ring::new(self.fs.open_durable(&self.path)?, header);
        // Both copies, so that a torn one is never the only one.
        ring.write_header()?;
        ring.write_header()?;
        self.fs.sync_dir(self.directory())?;
        Ok(ring)
    }

    /// Makes everything that was appended to these logs before the call survive a power cut. Each comes with
    /// the id of its topic; all are in this directory. Returns the end of the durable part for each log, or
    /// `None` if the log has to be [flushed](Log::flush) instead.
    pub fn commit(self: &Arc<Self>, logs: &[(&Log, Uuid)]) -> Vec<Option<Offset>> {
        let mut outcomes = vec![None; logs.len()];
        let mut writer = self.writer.lock();
        let Some(ring) = writer.as_mut().filter(|_| self.is_ready()) else {
            return outcomes;
        };
        let mut commit = Commit::begin(ring);
        for ((log, topic_id), outcome) in logs.iter().zip(&mut outcomes) {
            let membership = log.join(|| Membership::new(self, log, *topic_id));
            // The flush that follows returns the error of a closed or failed log.
            let Ok(waiting) = log.unpromised() else {
                continue;
            };
            if waiting.bytes() > self.config.log_bytes_max && waiting.are_most_of_unsynced() {
                continue;
            }
            if !commit.has_room_for(&waiting, membership.member()) {
                self.write(ring, commit);
                commit = Commit::begin(ring);
            }
            commit.add(log, membership.member(), waiting, outcome);
        }
        self.write(ring, commit);
        outcomes
    }

    /// Writes a commit, and tells the logs in it that they are durable.
    fn write(&self, ring: &mut Ring, commit: Commit<'_, '_>) {
        if !self.is_ready() {
            return;
        }
        let position = ring.place(commit.len());
        let has_room = commit.is_empty() || ring.has_room(commit.len(), VOIDS);
        if !has_room {
            return;
        }
        for member in commit.members() {
            if member.note(position) {
                self.members.lock().push(Arc::clone(member));
            }
        }
        let written = commit.write(ring);
        self.end.store(ring.end(), Ordering::Release);
        match written {
            Ok(waiting) => waiting.into_iter().for_each(|wait| wait.end()),
            Err(error) => self.fail(&error),
        }
    }

    /// The position behind the newest commit: everything that stands before it was appended before now.
    #[must_use]
    pub fn end(&self) -> u64 {
        self.end.load(Ordering::Acquire)
    }

    /// Forgets what it holds of the segments of a log from `first` on and before `end` (J4).
    pub(crate) fn void(&self, member: &Member, first: i64, end: i64) -> Result<(), Fault> {
        // Making a journal takes a while, and nothing of the log is in there before it is made.
        if self.is_absent() {
            return Ok(());
        }
        // A commit under way may hold bytes of these segments.
        let mut writer = self.writer.lock();
        let start = self.start.load(Ordering::Acquire);
        let Some(ring) = writer
            .as_mut()
            .filter(|_| member.may_be_written_back(start))
        else {
            return Ok(());
        };
        let failed = |error| Fault::new("write to", &self.path, error);
        if !self.is_ready() || !ring.has_room(form::BLOCK, 0) {
            // Both pass when the logs are on file.
            return Err(failed(io::ErrorKind::StorageFull.into()));
        }
        let entry = Entry {
            name: member.name(),
            topic_id: member.topic_id(),
            content: Content::Void { first, end },
        };
        let mut commit = Commit::begin(ring);
        commit.add_void(&entry);
        let written = commit.write(ring);
        self.end.store(ring.end(), Ordering::Release);
        if let Err(error) = written {
            self.fail(&error);
            return Err(failed(error));
        }
        if (first, end) == EVERYTHING {
            member.note_void();
        }
        Ok(())
    }

    /// Uses the space of everything that is on file again.
    ///
    /// # Errors
    /// When the header cannot be written. The journal takes no commit any more then.
    pub fn release(&self) -> Result<(), Fault> {
        let mut writer = self.writer.lock();
        let Some(ring) = writer.as_mut().filter(|_| self.is_ready()) else {
            return Ok(());
        };
        let start = self.oldest().unwrap_or_else(|| ring.end());
        ring.begin_at(start).map_err(|error| {
            self.fail(&error);
            Fault::new("write to", &self.path, error)
        })?;
        self.start.store(start, Ordering::Release);
        Ok(())
    }

    /// The position of the oldest commit with bytes that may not be on file.
    fn oldest(&self) -> Option<u64> {
        let mut members = self.members.lock();
        members.retain(|member| member.keep_listed());
        members.iter().filter_map(|member| member.oldest()).min()
    }

    /// Removes the journal, durably, and for good unless it was [given up](Self::give_up). Returns `false`, and changes
    /// nothing, if it holds bytes that may not be on file.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn remove(&self) -> Result<bool, Fault> {
        let mut writer = self.writer.lock();
        if writer.is_none() {
            self.stage.store(OFF, Ordering::Release);
            return Ok(true);
        }
        if self.oldest().is_some() {
            return Ok(false);
        }
        remove_file(&*self.fs, &self.path)
            .map_err(|error| Fault::new("remove", &self.path, error))?;
        *writer = None;
        self.start.store(self.end(), Ordering::Release);
        let stage = if self.stage() == OUTGROWN {
            ABSENT
        } else {
            OFF
        };
        self.stage.store(stage, Ordering::Release);
        Ok(true)
    }

    fn stage(&self) -> u8 {
        self.stage.load(Ordering::Acquire)
    }
}

impl fmt::Debug for Journal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Journal({})", self.path.display())
    }
}

/// Removes a file, durably. An earlier call may have come half-way.
fn remove_file(fs: &dyn FileSystem, path: &Path) -> io::Result<()> {
    match fs.remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    fs.sync_dir(path.parent().unwrap_or_else(|| Path::new("")))
}

/// All segments of a log.
pub(crate) const EVERYTHING: (i64, i64) = (i64::MIN, i64::MAX);

/// Bytes of a journal for each log. The more there are, the more a log has when it is written to its file, and the
/// fewer pages of the file are written twice.
pub const BYTES_PER_LOG: u64 = 64 << 10;

/// The journal gets at most one part in so many of the free space.
const SHARE_MAX: u64 = 8;

/// Bytes that are written at once when the file is made.
const ZEROS: usize = 1 << 20;

/// Bytes that are kept free for entries that void others, so that files can change when the journal is full.
const VOIDS: u64 = 16 * form::BLOCK as u64;

#[cfg(test)]
mod tests;

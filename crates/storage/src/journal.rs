//! A journal beside the logs of a directory: one sync makes the appends of all of them durable.
//!
//! Syncing the logs' own files costs one sync per log, and each sync must also persist a new file
//! length. Instead, the unsynced bytes of all waiting logs are copied into one preallocated file,
//! and one sync makes them all durable. The logs' files are synced later, and the journal's space
//! is then reused. If the power fails before that, the next start [writes the bytes
//! back](Leftover::write_back) to their segments, before any log is opened.
//!
//! Responsible for the file `ottla.journal` in a log directory. Not responsible for syncing logs:
//! the caller does that when the journal [has little room left](Journal::is_half_full).
//!
//! J1  a log has two end offsets that survive a power cut. Bytes before the *durable end*
//!     ("promised" in the code) are in a synced commit or a synced file, and may be acknowledged.
//!     Bytes before the *synced end* are synced in the log's own files; only this end governs
//!     recovery points, indexes, producer snapshots, compaction and moves
//! J2  the journal holds every byte of a log between these two ends
//! J3  the space of an entry is reused only when its bytes are synced in the log's files, and a
//!     synced header says that the journal begins after it
//! J4  before the files of a log change other than by an append, a synced entry voids (invalidates)
//!     the journal's entries for them. That entry is written once the voided bytes are synced in
//!     the log's files, or are to be removed
//! J5  no commit is begun before the last one is synced, and none after a failure. So a power cut can only tear
//!     the last commit, and any other unreadable one is damage
//! J6  no thread holds a log's lock while it waits for the journal's disk, unless it is voiding
//!     entries
//! J7  a journal is deleted only if all of it was written back. An unknown format is refused; a damaged or
//!     outdated journal is renamed and reported
//!
//! See `docs/develop/decisions/0003-journal.md` for the rejected alternatives.

use std::{
    fmt,
    io::{self, IoSlice},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU8, AtomicU64, Ordering},
    },
};

use ottla_types::{Offset, Saturate, Uuid, extensions::files};
use parking_lot::Mutex;

use crate::{
    fault::Fault,
    fs::{Access, FileSystem, remove_leftover, write_back_step},
    log::{EVERYTHING, Log, LogJournal, Member, Membership},
};

mod commit;
mod damage;
mod form;
mod recover;
mod registrations;
mod ring;
mod scan;
mod set_aside;
mod wipe;
mod write_back;
mod write_behind;

use commit::Commit;
pub use damage::Damage;
use form::{COMMITS_AT, Header};
pub use form::{Content, Entries, Entry};
pub use recover::{Recovered, Report, recover, recover_node, recover_with_report};
use ring::Ring;
pub use set_aside::review_set_aside;
pub use write_back::{JournaledLog, Leftover, LogState, WrittenBack};
pub use write_behind::WRITE_BEHIND_BYTES;
use write_behind::WriteBehind;

/// The name of the file.
pub const JOURNAL: &str = files::JOURNAL;

/// The settings of a journal.
#[derive(Clone, Copy, Debug)]
pub struct JournalConfig {
    /// The minimum size of the file in bytes, without its header. 0 disables the journal.
    pub bytes_min: u64,
    /// The maximum size. Between the two limits, the file has [`BYTES_PER_LOG`] for each log.
    pub bytes_max: u64,
    /// A log with more waiting bytes than this is synced directly instead, since writing them twice
    /// would cost more.
    pub log_bytes_max: u64,
}

impl JournalConfig {
    /// The capacity in bytes of a journal for `logs` logs, on a disk with `free` bytes. `None` if
    /// there is too little space.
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
    /// The capacity for commits of the newest file, in bytes.
    capacity: AtomicU64,
    /// Held during writes to the journal (J5).
    writer: Mutex<Option<Ring>>,
    /// The position after the newest commit.
    end: AtomicU64,
    /// The start position, according to the newest synced header.
    start: AtomicU64,
    /// The number of syncs requested while there was no journal.
    syncs: AtomicU64,
    /// Consecutive failed attempts to write the file.
    failures: AtomicU64,
    /// Logs with bytes in the journal that may not be synced in their own files.
    members: Mutex<Vec<Arc<Member>>>,
    write_behind: WriteBehind,
    removals: wipe::Removals,
}

/// There is no journal, and [`Journal::make`] may create one.
const ABSENT: u8 = 0;
const READY: u8 = 1;
/// A write or a sync failed: nothing more is written, but existing entries stay valid.
const FAILED: u8 = 2;
/// There is no journal, and none will be created.
const OFF: u8 = 3;
/// The journal is too small: it accepts no more commits, existing entries stay valid, and a larger
/// journal may be created once it is removed.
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
            write_behind: WriteBehind::default(),
            removals: wipe::Removals::default(),
        }
    }

    /// Whether the journal accepts commits.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.stage() == READY
    }

    /// Whether a commit would wait for another write to the journal. For the crash tests.
    #[doc(hidden)]
    #[must_use]
    pub fn would_block_commit(&self) -> bool {
        self.writer.is_locked()
    }

    /// Counts a sync of a log in this directory. Returns `true` if it is time to
    /// [create](Self::make) the journal: there is none, and one sync was requested for each MiB of
    /// its minimum size. Each failed attempt multiplies that number by 16, up to four times.
    pub fn count_sync(&self) -> bool {
        let failures = self.failures.load(Ordering::Relaxed).min(4);
        let worth = (self.config.bytes_min >> 20).max(1) << (4 * failures);
        self.is_absent() && (self.syncs.fetch_add(1, Ordering::Relaxed) + 1).is_multiple_of(worth)
    }

    /// Whether the journal can be [created](Self::make), and does not exist yet.
    #[must_use]
    pub fn is_absent(&self) -> bool {
        self.stage() == ABSENT
    }

    /// Whether logs should be flushed now, so that the journal can [reuse its
    /// space](Self::release), or can be [removed](Self::remove) after it failed or was
    /// [retired](Self::give_up).
    #[must_use]
    pub fn is_half_full(&self) -> bool {
        match self.stage() {
            READY => self.used() > self.capacity() / 2,
            FAILED | OUTGROWN => true,
            _ => false,
        }
    }

    /// Whether [`Self::write_behind`] has something to do.
    #[must_use]
    pub fn needs_write_behind(&self) -> bool {
        self.write_behind.is_due()
    }

    /// Starts writeback of the logs' committed bytes in whole steps of [`WRITE_BEHIND_BYTES`], without waiting for it.
    /// Returns the number of bytes. This is optional: it keeps later syncs of the logs from delaying commits.
    pub fn write_behind(&self) -> u64 {
        self.write_behind.start()
    }

    /// The time left for flushing logs, in percent: 100 while half of the journal is free, 0 when
    /// it is nearly full or accepts no commits.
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

    /// The bytes whose space cannot be reused yet, and the capacity. Both are 0 without a journal file.
    #[must_use]
    pub fn usage(&self) -> (u64, u64) {
        if matches!(self.stage(), ABSENT | OFF) {
            return (0, 0);
        }
        let start = self.start.load(Ordering::Acquire);
        (self.end().saturating_sub(start), self.capacity())
    }

    fn used(&self) -> u64 {
        self.end.load(Ordering::Acquire) - self.start.load(Ordering::Acquire)
    }

    fn capacity(&self) -> u64 {
        self.capacity.load(Ordering::Acquire)
    }

    /// Whether a journal created now for `logs` logs would be at least twice as large.
    #[must_use]
    pub fn is_outgrown(&self, logs: usize) -> bool {
        self.is_ready()
            && self
                .size(logs)
                .is_ok_and(|size| size >= 2 * self.capacity())
    }

    /// Retires the journal: it accepts no more commits. Existing entries stay valid. Once it is
    /// [removed](Self::remove), another one can be [created](Self::make).
    pub fn give_up(&self) {
        // Waits for a commit that is being written.
        let _writer = self.writer.lock();
        if self.is_ready() {
            self.stage.store(OUTGROWN, Ordering::Release);
        }
    }

    /// Creates the file at its full size for `logs` logs, so that commits only overwrite bytes.
    /// This is slow: `pause` is called with 50 (percent) after each write, since other threads may
    /// be waiting for the disk.
    ///
    /// `incarnations` are the registrations of this node under which the journal may be written
    /// back. The last one is the current one. Earlier ones are valid too, since a power cut may
    /// remove the current one from the metadata log.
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

    /// The capacity in bytes of a file created now for `logs` logs.
    fn size(&self, logs: usize) -> io::Result<u64> {
        let space = self.fs.space(self.directory())?;
        let free = space.map_or(u64::MAX, |(_, free)| free);
        let size = self.config.size(logs, free);
        size.ok_or_else(|| {
let least = ring::capacity(self.config.bytes_min);
let [least, needed] = [least, least.saturating_mul(SHARE_MAX)].map(|it| it.div_ceil(1 << 20));
let text = format!("a journal of {least} MiB needs {needed} MiB of free space, and the disk has {} MiB", free >> 20);
io::Error::new(io::ErrorKind::StorageFull, text)
})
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
            write_back_step(&*file, at..at + count as u64)?;
            // The earlier parts are on the disk by now, so they can be evicted.
            file.advise_unneeded(0, at);
            at += count as u64;
            pause(50);
        }
        file.sync_data()?;
        // Otherwise each commit of the first lap would have to evict the zeros that it overwrites.
        file.advise_unneeded(0, at);
        let header = Header {
            sequence: 0,
            capacity,
            // Logs remember positions from an earlier journal file.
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
        // The lock is held for as long as the file is being created or removed.
        if !self.is_ready() {
            return outcomes;
        }
        let mut writer = self.writer.lock();
        let Some(ring) = writer.as_mut().filter(|_| self.is_ready()) else {
            return outcomes;
        };
        let mut commit = Commit::begin(ring);
        for ((log, topic_id), outcome) in logs.iter().zip(&mut outcomes) {
            let Some(membership) = log.join(|| Membership::new(self.clone(), log, *topic_id))
            else {
                continue;
            };
            // The flush that follows returns the error of a closed or failed log.
            let Ok(waiting) = log.unpromised() else {
                continue;
            };
            if waiting.bytes() > self.config.log_bytes_max {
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
        for (member, end) in commit.members() {
            if member.note(position, *end) {
                self.members.lock().push(Arc::clone(member));
            }
        }
        let written = commit.write(ring);
        self.end.store(ring.end(), Ordering::Release);
        match written {
            Ok(waiting) => waiting
                .into_iter()
                .for_each(|wait| wait.end(&self.write_behind)),
            Err(error) => self.fail(&error),
        }
    }

    /// The position after the newest commit. All bytes before it were appended before this call.
    #[must_use]
    pub fn end(&self) -> u64 {
        self.end.load(Ordering::Acquire)
    }

    /// Frees the space of all commits whose bytes are synced in the logs' own files.
    ///
    /// # Errors
    /// When the header cannot be written. The journal then accepts no more commits.
    pub fn release(&self) -> Result<(), Fault> {
        let mut writer = self.writer.lock();
        let Some(ring) = writer.as_mut().filter(|_| self.is_ready()) else {
            return Ok(());
        };
        self.write_behind.clear();
        let start = self.oldest().unwrap_or_else(|| ring.end());
        ring.begin_at(start).map_err(|error| {
            self.fail(&error);
            Fault::new("write to", &self.path, error)
        })?;
        self.start.store(start, Ordering::Release);
        Ok(())
    }

    /// The position of the oldest commit with bytes that may not be synced in their logs' files.
    fn oldest(&self) -> Option<u64> {
        let mut members = self.members.lock();
        members.retain(|member| member.keep_listed());
        members.iter().filter_map(|member| member.oldest()).min()
    }

    /// Durably removes the journal. No new one can be created unless it was
    /// [retired](Self::give_up). Returns `false`, and changes nothing, if it holds bytes that may
    /// not be synced in their logs' files.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn remove(&self) -> Result<bool, Fault> {
        let mut writer = self.writer.lock();
        if writer.is_none() {
            self.stage.store(OFF, Ordering::Release);
            return Ok(true);
        }
        if self.oldest().is_some() {
            return Ok(false);
        }
        // Only a closed file is freed in steps. A journal that is ready needs its file if the removal fails.
        if let Some(ring) = writer.as_mut().filter(|_| !self.is_ready()) {
            ring.close();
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

impl LogJournal for Journal {
    fn end_position(&self) -> u64 {
        self.end()
    }

    /// Voids the entries for a log's segments with base offsets in `first..end` (J4).
    fn void_segments(&self, member: &Member, first: i64, end: i64) -> Result<(), Fault> {
        // Creating a journal is slow, and until then it holds nothing of the log.
        if self.is_absent() {
            return Ok(());
        }
        // A commit under way may hold bytes of these segments.
        let mut writer = self.writer.lock();
        self.removals.note(self.end());
        let start = self.start.load(Ordering::Acquire);
        let Some(ring) = writer
            .as_mut()
            .filter(|_| member.may_be_written_back(start))
        else {
            return Ok(());
        };
        let failed = |error| Fault::new("write to", &self.path, error);
        if !self.is_ready() || !ring.has_room(form::BLOCK, 0) {
            // Both conditions end once the logs are synced.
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
}

impl fmt::Debug for Journal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Journal({})", self.path.display())
    }
}

/// Removes a file, durably. An earlier call may have failed half-way.
fn remove_file(fs: &dyn FileSystem, path: &Path) -> io::Result<()> {
    match fs.remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    fs.sync_dir(path.parent().unwrap_or_else(|| Path::new("")))
}

/// Journal bytes per log. A larger value lets a log collect more bytes between syncs of its file,
/// so that fewer pages of the file are written twice.
pub const BYTES_PER_LOG: u64 = 64 << 10;

/// The journal takes at most `1 / SHARE_MAX` of the free space.
const SHARE_MAX: u64 = 8;

/// Bytes per write when the file is created.
const ZEROS: usize = 256 << 10;

/// Bytes that are kept free for entries that void others, so that files can change when the journal is full.
const VOIDS: u64 = 16 * form::BLOCK as u64;

#[cfg(test)]
mod tests;

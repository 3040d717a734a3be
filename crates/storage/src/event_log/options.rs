//! The options of an event log, and opening or repairing one.

use std::{
    io,
    ops::Range,
    path::{self, Path, PathBuf},
    sync::Arc,
    time::{Duration, SystemTime},
};

use ottla_types::{LeaderEpoch, Now, Saturate};
use parking_lot::{Mutex, RwLock};

use super::{EventLog, EventLogError, error::Cause, unsigned};
use crate::{
    fault::Fault,
    fs::{FileSystem, OsFileSystem},
    log::{Log, LogConfig},
};

/// The range of the default size of a segment.
const MIN_SEGMENT_BYTES: u64 = 64 << 10;
const MAX_SEGMENT_BYTES: u64 = 64 << 20;

/// The records that [`EventLog::maintain`] keeps. The choice is not stored: pass it each time that you open the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Keep {
    /// All records.
    #[default]
    Everything,
    /// The latest record of each key, however old it is. New records need a key; earlier ones without a key stay.
    ///
    /// A [tombstone](super::Record::tombstone) stays for at least a day, so that slow readers see it.
    ///
    /// An open log reserves the disk space to rewrite its largest segment, and some more for tombstones. `df` shows that space,
    /// but `du` does not. An append that finds the disk full compacts the log in it. If the disk is still full, only small batches
    /// of tombstones are accepted. A large append needs its space twice. A closed log reserves nothing.
    ///
    /// File systems without `fallocate` reserve nothing, so call [`EventLog::maintain`] before those are full.
    LatestPerKey,
    /// At least the records of this last period. Older ones are deleted in whole segments, each of which spans at most a quarter
    /// of the period, or a second.
    For(Duration),
    /// At least this many bytes of the newest records. Older ones are deleted in whole [segments](EventLogOptions::segment_bytes),
    /// each of which by default has at most a quarter of these bytes, or 64 KiB.
    Bytes(u64),
}

/// The options for opening an [`EventLog`].
///
/// ```
/// use ottla_storage::{EventLog, Keep};
///
/// # let dir = tempfile::tempdir()?;
/// let log = EventLog::options().keep(Keep::LatestPerKey).open(&dir)?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct EventLogOptions {
    pub(super) keep: Keep,
    /// `None` lets the size follow from `keep`.
    segment_bytes: Option<u64>,
    pub(super) fs: Arc<dyn FileSystem>,
    /// Makes a path of `fs` independent of the working directory, which the program may change.
    resolve: fn(&Path) -> io::Result<PathBuf>,
    pub(super) clock: fn() -> SystemTime,
    /// The most memory for the keys of one round of compaction.
    pub(super) map_bytes: usize,
}

impl EventLog {
    /// Opens or creates a log that keeps every record. See [`EventLogOptions::open`].
    pub fn open(dir: impl AsRef<Path>) -> Result<Self, EventLogError> {
        Self::options().open(dir)
    }

    /// The default options, to be changed before a log is opened.
    pub fn options() -> EventLogOptions {
        EventLogOptions::default()
    }
}

impl Default for EventLogOptions {
    #[allow(
        clippy::disallowed_methods,
        reason = "an event log is the shell of its `Log`"
    )]
    fn default() -> Self {
        Self {
            keep: Keep::Everything,
            segment_bytes: None,
            fs: Arc::new(OsFileSystem),
            resolve: |it| path::absolute(it),
            clock: SystemTime::now,
            map_bytes: 64 << 20,
        }
    }
}

impl EventLogOptions {
    /// Sets which records are kept. The default is [`Keep::Everything`].
    pub fn keep(mut self, keep: Keep) -> Self {
        self.keep = keep;
        self
    }

    /// Sets the size at which a new segment file begins: from 1 KiB to 1 GiB. A larger append gets its own file.
    ///
    /// The default is 64 MiB. Small logs get smaller segments, down to 64 KiB: a quarter of the limit of [`Keep::Bytes`], or an
    /// eighth of the current size with [`Keep::LatestPerKey`]. That eighth also limits a size that you set, so that the log can be
    /// compacted in little space.
    pub fn segment_bytes(mut self, bytes: u64) -> Self {
        self.segment_bytes = Some(bytes);
        self
    }

    /// Replaces the file system, usually in a test.
    ///
    /// ```
    /// use ottla_storage::{EventLog, fs::{Crash, MemoryFileSystem}};
    ///
    /// let disk = MemoryFileSystem::new();
    /// let log = EventLog::options().file_system(disk.clone()).open("/jobs")?;
    /// log.append("synced")?;
    /// log.sync()?;
    /// log.append("not synced")?;
    ///
    /// let after_power_cut = disk.crash(Crash::LoseUnsynced);
    /// assert_eq!(EventLog::options().file_system(after_power_cut).open("/jobs")?.end_offset(), 1);
    /// # Ok::<(), ottla_storage::EventLogError>(())
    /// ```
    pub fn file_system(mut self, fs: impl FileSystem + 'static) -> Self {
        self.fs = Arc::new(fs);
        self.resolve = |it| Ok(it.to_owned());
        self
    }

    /// Opens the log in `dir`, which is created if necessary, and locks it. After a crash, it removes unfinished writes.
    ///
    /// # Errors
    /// [`EventLogError::InUse`] if the log is already open. [`EventLogError::Damaged`] if a segment is missing or too short, or
    /// recovery meets a damaged record. Older records are checked when they are read.
    pub fn open(&self, dir: impl AsRef<Path>) -> Result<EventLog, EventLogError> {
        let dir = dir.as_ref();
        let dir =
            &(self.resolve)(dir).map_err(|it| EventLogError::Io(Fault::new("open", dir, it)))?;
        let opened = Log::open_unconfirmed(Arc::clone(&self.fs), dir, self.config()?, self.now())
            .map_err(|it| it.in_dir(dir))?;
        let hole = opened.log.first_hole().map_err(|it| it.in_dir(dir))?;
        if let Some(offsets) = hole.or_else(|| opened.lost_end()) {
            return Err(EventLogError::hole(dir, &offsets));
        }
        let (log, _) = opened.confirm().map_err(|it| it.in_dir(dir))?;
        // This needs the right to read the parent directory. Without it, no append could become durable.
        log.sync_names().map_err(EventLogError::Io)?;
        let log = EventLog {
            epoch: log.latest_epoch().unwrap_or(LeaderEpoch(0)),
            log,
            options: self.clone(),
            upkeep: Mutex::new(()),
            reserve: RwLock::default(),
            appended: Arc::default(),
            is_closed: false,
        };
        if self.keep == Keep::LatestPerKey {
            log.fit_reserve(&mut log.reserve.write(), 0);
        }
        Ok(log)
    }

    /// Checks the whole log in `dir`, which must not be open, and gives up its damaged and missing records. Returns their offsets,
    /// which are never used again.
    ///
    /// All intact appends stay, and damaged bytes are kept in files whose names end in `.quarantined`. A key whose latest record is
    /// lost may have an earlier value again.
    ///
    /// ```
    /// # use ottla_storage::EventLog;
    /// # let dir = tempfile::tempdir()?;
    /// for offsets in EventLog::options().repair(&dir)? {
    ///     eprintln!("lost the records {offsets:?}");
    /// }
    /// let log = EventLog::open(&dir)?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`EventLogError::Io`] if `dir` does not exist, or the disk refuses a read. Unreadable records are not given up, since the
    /// failure may be temporary.
    pub fn repair(&self, dir: impl AsRef<Path>) -> Result<Vec<Range<u64>>, EventLogError> {
        let (dir, now) = (dir.as_ref(), self.now());
        self.fs
            .metadata(dir)
            .map_err(|it| EventLogError::Io(Fault::new("repair", dir, it)))?;
        let opened = Log::open_unconfirmed(Arc::clone(&self.fs), dir, self.config()?, now)
            .map_err(|it| it.in_dir(dir))?;
        let lost = opened.repair(now).map_err(|it| it.in_dir(dir))?;
        opened
            .confirm()
            .and_then(|(log, _)| log.close_clean())
            .map_err(|it| it.in_dir(dir))?;
        Ok(lost
            .iter()
            .map(|it| unsigned(it.start)..unsigned(it.end))
            .collect())
    }

    pub(super) fn now(&self) -> Now {
        (self.clock)().into()
    }

    /// The size at which a log of `log_bytes` begins a new segment.
    pub(super) fn segment_bytes_at(&self, log_bytes: u64) -> u64 {
        let default = match self.keep {
            Keep::Everything | Keep::For(_) => MAX_SEGMENT_BYTES,
            Keep::LatestPerKey => log_bytes / 8,
            Keep::Bytes(bytes) => bytes / 4,
        };
        match self.segment_bytes {
            Some(bytes) if self.keep == Keep::LatestPerKey => {
                bytes.min(default.max(MIN_SEGMENT_BYTES))
            }
            Some(bytes) => bytes,
            None => default.clamp(MIN_SEGMENT_BYTES, MAX_SEGMENT_BYTES),
        }
    }

    fn config(&self) -> Result<Arc<LogConfig>, EventLogError> {
        if let Some(bytes) = self.segment_bytes
            && !(1 << 10..=1 << 30).contains(&bytes)
        {
            let message = format!("segment_bytes is {bytes}, but must be from 1 KiB to 1 GiB");
            return Err(EventLogError::InvalidOption(message));
        }
        let mut config = LogConfig {
            segment_bytes: self.segment_bytes_at(0),
            segment_ms: i64::MAX,
            retention_ms: -1,
            // A read that loses its segment begins again, and no reader keeps a range of a file.
            file_delete_delay_ms: 0,
            ..LogConfig::default()
        };
        match self.keep {
            Keep::Everything => {}
            Keep::LatestPerKey => config.compact = true,
            Keep::For(age) => {
                config.retention_ms = age.as_millis().saturate();
                config.segment_ms = (config.retention_ms / 4).max(1000);
            }
            Keep::Bytes(bytes) => config.retention_bytes = bytes.saturate(),
        }
        Ok(Arc::new(config))
    }
}

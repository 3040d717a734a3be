//! The API for standalone programs that keep a log without being a broker.
//!
//! Each method combines several of the more detailed calls that a broker uses.

use std::{
    io::IoSlice,
    ops::{ControlFlow, Range},
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_records::{BatchBuilder, BatchHeader, RecordDraft, RecordView, stamp};
use ottla_types::{LeaderEpoch, Now, Offset};

use super::{
    AppendError, Appended, CleanError, Evidence, Log, LogConfig, OpenState, ReadError, Recovered,
    ReplicaState, StorageError,
    append::PlacedBatch,
    open::OpenMode,
    own_directory::{OpenError, OwnDirectory},
    producers::Change,
};
use crate::fs::{FileSystem, OsFileSystem};

/// A standalone log that was recovered, but has not updated its checkpoints. If it is dropped, the next start finds the same losses.
pub(crate) struct Unconfirmed {
    pub(crate) log: Log,
    recovered: Recovered,
    directory: OwnDirectory,
}

impl Unconfirmed {
    /// The synced offsets after the end of the log. Recovery leaves some only if no segment has a batch.
    pub(crate) fn lost_end(&self) -> Option<Range<Offset>> {
        Some(self.log.log_end_offset()..self.directory.known_end()).filter(|it| !it.is_empty())
    }

    /// Gives up all damaged and missing records, and returns their offsets.
    pub(crate) fn repair(&self, now: Now) -> Result<Vec<Range<Offset>>, CleanError> {
        let Some(lost) = self.lost_end().filter(|_| self.log.size() == 0) else {
            return self.log.discard_damage(now);
        };
        self.log.truncate_fully_and_start_at(now, lost.end)?;
        Ok(vec![lost])
    }

    pub(crate) fn confirm(self) -> Result<(Log, Recovered), StorageError> {
        Ok((self.log.own(self.directory)?, self.recovered))
    }
}

impl Log {
    /// Opens a standalone log in `dir`, which is created if it does not exist. The directory stays
    /// locked until the log is closed or dropped, or the process ends.
    ///
    /// After [`close_clean`](Log::close_clean) no record is read. After a crash the log is read
    /// from its last checkpoint on, and ends before the first unfinished write; [`Recovered`] tells what was cut off.
    ///
    /// Damage before that checkpoint does not shorten the log. Reads of a damaged batch or a missing segment fail until the file is restored, or
    /// [`EventLogOptions::repair`](crate::EventLogOptions::repair) gives those records up.
    ///
    /// # Errors
    /// [`OpenError::InUse`] when the directory is open already; [`OpenError::Storage`] when the disk fails.
    /// [`OpenError::Lost`] when no segment is left.
    pub fn open_dir(
        dir: impl Into<PathBuf>,
        config: impl Into<Arc<LogConfig>>,
    ) -> Result<(Self, Recovered), OpenError> {
        Self::open_dir_in(Arc::new(OsFileSystem), dir, config)
    }

    /// Like [`Log::open_dir`], in any file system.
    pub(crate) fn open_dir_in(
        fs: Arc<dyn FileSystem>,
        dir: impl Into<PathBuf>,
        config: impl Into<Arc<LogConfig>>,
    ) -> Result<(Self, Recovered), OpenError> {
        let (dir, config): (PathBuf, Arc<LogConfig>) = (dir.into(), config.into());
        if config.compact
            && config.delete
            && config.retention_ms == LogConfig::default().retention_ms
        {
            tracing::warn!(
                "Retention deletes the keys of {} after seven days. To keep them, open it with LogConfig::compacted()",
                dir.display()
            );
        }
        let opened = Self::open_unconfirmed(fs, &dir, config, Now::default())?;
        match opened.lost_end() {
            Some(_) => Err(OpenError::Lost(dir)),
            None => Ok(opened.confirm()?),
        }
    }

    /// Recovers a standalone log as a broker recovers its only replica of a partition.
    pub(crate) fn open_unconfirmed(
        fs: Arc<dyn FileSystem>,
        dir: &Path,
        config: Arc<LogConfig>,
        now: Now,
    ) -> Result<Unconfirmed, OpenError> {
        let directory = OwnDirectory::open(&fs, dir)?;
        let state = OpenState {
            now,
            ..directory.take_state()?
        };
        let mode = OpenMode::Sole(
            ReplicaState {
                is_tiered: false,
                committed: directory.known_end(),
                leader_epoch: LeaderEpoch(i32::MAX),
                syncs: true,
                has_gaps: false,
            },
            Evidence {
                has_end: state.clean,
                ..Evidence::default()
            },
        );
        let (log, recovered) = Self::open_once(fs, dir.to_owned(), config, state, mode)?;
        Ok(Unconfirmed {
            log,
            recovered,
            directory,
        })
    }

    /// Appends records as one batch, not compressed, in the latest leader epoch. They survive a
    /// power cut after the next successful [`Log::flush`]. A record with the default timestamp 0 gets the time `now`.
    ///
    /// # Errors
    /// [`AppendError`]; the log is unchanged.
    pub fn append(&self, now: Now, records: &[RecordDraft<'_>]) -> Result<Appended, AppendError> {
        if records.is_empty() {
            return Err(AppendError::Empty);
        }
        if records.iter().any(|it| it.key.is_none()) && self.config().compact {
            return Err(AppendError::MissingKey);
        }
        let mut builder = BatchBuilder::new();
        for record in records {
            let timestamp = match record.timestamp {
                0 => now.wall.0,
                given => given,
            };
            builder.append(&RecordDraft {
                timestamp,
                ..*record
            });
        }
        let batch = builder.build().map_err(AppendError::Unfit)?;
        let epoch = self.latest_epoch().unwrap_or(LeaderEpoch(0));
        self.append_control(now, &batch, epoch)
    }

    /// Appends one batch without a producer. Unlike [`Log::append_control`], it allocates nothing, and ignores the settings
    /// `timestamp_type` and `flush_messages`.
    pub(crate) fn append_plain(
        &self,
        now: Now,
        batch: &mut [u8],
        epoch: LeaderEpoch,
    ) -> Result<Appended, AppendError> {
        let header = BatchHeader::parse(batch).map_err(AppendError::Corrupt)?;
        let mut writer = self.lock_writer()?;
        let placed = PlacedBatch::at(self.log_end_offset(), &header, epoch);
        stamp(
            batch.first_chunk_mut().ok_or(AppendError::Empty)?,
            placed.first,
            epoch,
        );
        self.write(
            &mut writer,
            now,
            &[IoSlice::new(batch)],
            &[placed],
            Change::default(),
        )
    }

    /// Calls `each` for every record from `from` to the end of the log, except transaction markers.
    /// Returns the end offset, at which the next replay can continue.
    ///
    /// # Errors
    /// [`ReadError::OutOfRange`] if `from` lies outside the log.
    pub fn replay(
        &self,
        from: Offset,
        mut each: impl FnMut(RecordView<'_>),
    ) -> Result<Offset, ReadError> {
        self.replay_until(from, |record| {
            each(record);
            ControlFlow::Continue(())
        })
    }

    /// Like [`Log::replay`], but stops after the record for which `each` returns
    /// [`ControlFlow::Break`]. Returns the offset at which the next replay can continue.
    ///
    /// # Errors
    /// [`ReadError::OutOfRange`] if `from` lies outside the log.
    pub fn replay_until(
        &self,
        from: Offset,
        mut each: impl FnMut(RecordView<'_>) -> ControlFlow<()>,
    ) -> Result<Offset, ReadError> {
        let registration = self.register_reader(from);
        let (mut offsets, mut read_bytes) = (from..registration.end, 0);
        loop {
            let flow = self.read_records(&mut offsets, &mut read_bytes, &mut each)?;
            if flow.is_break() || offsets.is_empty() {
                return Ok(offsets.start);
            }
        }
    }
}

//! Scenarios for the log of one partition in its log directory.

use std::{error::Error, path::Path, sync::Arc};

use ottla_storage::{
    Log, LogConfig, OpenState,
    broker::{
        StorageError, close_together,
        directory::{
            DirectoryError, LogDirectory, OffsetCheckpoint, PartitionOffsets, Role,
            partition_metadata,
        },
    },
    fs::FileSystem,
};
use ottla_types::{BrokerEpoch, LeaderEpoch, Offset, ProducerId, TopicId, TopicPartition, Uuid};

use super::{
    Disk, DiskFailed, Promises, Scenario,
    contents::{self, NOBODY, Record, Writer, at, batch, contents, validated},
    directory_scenario::identity,
    log_check,
    log_promise::LogPromise,
};

/// An action on a log.
#[derive(Clone, Debug)]
pub(super) enum Action {
    /// Appends a batch with records of these sizes, without a producer id.
    Append(&'static [usize]),
    /// Appends a batch of the idempotent producer with this id.
    Produce(i64, &'static [usize]),
    /// Appends a transactional batch.
    Transact(i64, &'static [usize]),
    /// Commits (`true`) or aborts the transaction of a producer.
    EndTransaction(i64, bool),
    /// Begins the next leader epoch.
    BeginEpoch,
    Flush,
    /// Flushes, and writes the end of the log to the checkpoint of recovery points.
    FlushAndCheckpoint,
    /// Writes the producer snapshot, and the checkpoints of recovery point and log start.
    Checkpoint,
    /// Writes index entries to their files.
    WriteIndex,
    Roll,
    /// Removes this many records from the end.
    Truncate(i64),
    /// Removes all records, and restarts the log this many offsets after its end.
    Restart(i64),
    /// Deletes records from the beginning, keeping this many at the end.
    DeleteBefore(i64),
    ApplyRetention,
    /// Removes the files of deleted segments.
    Unlink,
    /// Stops cleanly and starts again.
    CloseAndOpen,
    /// Like [`Self::CloseAndOpen`], but closes the log together with others.
    CloseTogetherAndOpen,
    /// Starts again without a stop, as after a kill.
    KillAndOpen,
}

/// A sequence of actions on one log.
#[derive(Debug)]
pub(super) struct LogScenario {
    pub(super) name: &'static str,
    pub(super) actions: Vec<Action>,
}

pub(super) const PARTITION: &str = "/data/orders-0";
pub(super) const TOPIC_ID: TopicId = Uuid([9; 16]);

pub(super) fn config() -> LogConfig {
    LogConfig {
        segment_bytes: 6000,
        index_interval_bytes: 300,
        file_delete_delay_ms: 0,
        producer_id_expiration_ms: i64::MAX,
        ..LogConfig::default()
    }
}

pub(super) fn partition() -> TopicPartition {
    TopicPartition::new("orders", 0)
}

impl Scenario for LogScenario {
    type Promise = LogPromise;

    fn name(&self) -> String {
        self.name.to_owned()
    }

    fn describe(&self) -> String {
        let actions = self.actions.iter().enumerate();
        actions
            .map(|(number, action)| format!("{number} {action:?}\n"))
            .collect()
    }

    fn run(
        &self,
        fs: Arc<dyn FileSystem>,
        promises: &Promises<LogPromise>,
        is_first: bool,
    ) -> Result<(), DiskFailed> {
        let mut open_log = OpenLog::open(fs, promises)?;
        let after = [
            Action::Produce(1, &[40]),
            Action::Flush,
            Action::BeginEpoch,
            Action::Append(&[700]),
            Action::Checkpoint,
            Action::Append(&[10]),
        ];
        for action in if is_first {
            &self.actions
        } else {
            after.as_slice()
        } {
            open_log = open_log.perform(action)?;
        }
        Ok(())
    }

    fn check(&self, disk: &Disk, promise: &LogPromise) {
        log_check::check(disk, promise);
    }
}

/// An open log, and its promise.
pub(super) struct OpenLog<'a> {
    fs: Arc<dyn FileSystem>,
    directory: LogDirectory,
    pub(super) log: Log,
    epoch: LeaderEpoch,
    promises: &'a Promises<LogPromise>,
}

/// The log directory and the log after a start; `None` if there is no log.
pub(super) type Started = Result<Option<(LogDirectory, Log)>, Box<dyn Error + Send + Sync>>;

/// Opens the log directory and the log of the partition.
pub(super) fn start(fs: &Arc<dyn FileSystem>) -> Started {
    start_with(fs, config())
}

/// Like [`start`], with other settings of the log.
pub(super) fn start_with(fs: &Arc<dyn FileSystem>, config: LogConfig) -> Started {
    let mut directory = LogDirectory::open(Arc::clone(fs), Path::new("/data"))?;
    directory.complete(&identity(), Uuid([7; 16]))?;
    let is_clean = directory.take_clean_shutdown()?;
    let all = directory.scan()?.partitions;
    let Some(found) = all.iter().find(|found| found.role == Role::Current) else {
        return Ok(None);
    };
    let owner = partition_metadata::read(&**fs, &found.path)?;
    if directory.is_unfinished(found)? {
        directory.finish_partition(found, TOPIC_ID)?;
    } else if owner != Some(TOPIC_ID) {
        // Each power cut may have left a stray directory, so the names must differ.
        let unique = Uuid([u8::try_from(all.len()).expect("a few"); 16]);
        directory.mark_stray(found, unique)?;
        return Ok(None);
    }
    let offset = |which| -> Result<_, DirectoryError> {
        let offsets = directory.checkpoint_or_none(which)?;
        Ok(offsets.get(&partition()).copied().unwrap_or(Offset(0)))
    };
    let start = OpenState {
        clean: is_clean.is_some(),
        recovery_point: offset(OffsetCheckpoint::RecoveryPoint)?,
        log_start_offset: offset(OffsetCheckpoint::LogStart)?,
        now: at(0),
    };
    let (log, _) = Log::open(Arc::clone(fs), found.path.clone(), config, start)?;
    let missing = log.repair().damaged_segments();
    assert!(
        missing.is_empty(),
        "the segment list reports a false loss: {missing:?}"
    );
    Ok(Some((directory, log)))
}

/// Like [`start_with`], but creates the log if there is none.
pub(super) fn start_or_make<P: Clone>(
    fs: &Arc<dyn FileSystem>,
    promises: &Promises<P>,
    config: LogConfig,
) -> Result<(LogDirectory, Log), DiskFailed> {
    let start = || promises.attempt(|| start_with(fs, config.clone()));
    if let Some(started) = start()? {
        return Ok(started);
    }
    let at = Path::new("/data");
    let directory = promises.attempt(|| LogDirectory::open(Arc::clone(fs), at))?;
    promises.attempt(|| directory.create_partition(&partition(), TOPIC_ID))?;
    drop(directory);
    Ok(start()?.expect("the new log"))
}

impl<'a> OpenLog<'a> {
    /// Opens the log, or creates one.
    pub(super) fn open(
        fs: Arc<dyn FileSystem>,
        promises: &'a Promises<LogPromise>,
    ) -> Result<Self, DiskFailed> {
        let (directory, log) = start_or_make(&fs, promises, config())?;
        let found = promises.attempt_on(&log, || contents(&log))?;
        promises.change(|promise| promise.found(&log, found));
        let epoch = LeaderEpoch(promises.now().epoch);
        let open_log = Self {
            fs,
            directory,
            log,
            epoch,
            promises,
        };
        open_log.lower_recovery_point()?;
        Ok(open_log)
    }

    /// Calls a function of the log that may fail because of the simulated fault.
    fn attempt<T, E>(&self, call: impl Fn(&Log) -> Result<T, E>) -> Result<T, DiskFailed>
    where
        E: Into<Box<dyn Error + Send + Sync>>,
    {
        self.promises.attempt_on(&self.log, || call(&self.log))
    }

    /// Lowers a recovery point that is after the end of the log: the next start would treat new records as durable.
    fn lower_recovery_point(&self) -> Result<(), DiskFailed> {
        let which = OffsetCheckpoint::RecoveryPoint;
        let read = || self.directory.checkpoint_or_none(which);
        let kept = self.promises.attempt(read)?;
        let end = self.log.log_end_offset();
        match kept.get(&partition()) {
            Some(kept) if *kept > end => self.write(which, end.0),
            _ => Ok(()),
        }
    }

    fn perform(mut self, action: &Action) -> Result<Self, DiskFailed> {
        match *action {
            Action::Append(sizes) => self.append(sizes, NOBODY)?,
            Action::Produce(id, sizes) => {
                // A producer with an open transaction must send transactional batches.
                let transactional = self.in_transaction(id);
                self.append(sizes, self.writer(id, transactional))?;
            }
            Action::Transact(id, sizes) => self.append(sizes, self.writer(id, true))?,
            Action::EndTransaction(id, committed) => self.end(id, committed)?,
            Action::BeginEpoch => {
                self.epoch = LeaderEpoch(self.epoch.0 + 1);
                let epoch = self.epoch.0;
                self.promises.change(|promise| promise.epoch = epoch);
                self.attempt(|log| log.assign_epoch(self.epoch))?;
            }
            Action::Flush => {
                self.flush()?;
            }
            Action::FlushAndCheckpoint => {
                self.write(OffsetCheckpoint::RecoveryPoint, self.flush()?)?
            }
            Action::Checkpoint => self.checkpoint()?,
            Action::WriteIndex => self.attempt(Log::write_index_entries)?,
            Action::Roll => self.attempt(|log| log.roll(at(0)))?,
            Action::Truncate(back) => self.truncate(back)?,
            Action::Restart(ahead) => self.restart(ahead)?,
            Action::DeleteBefore(keep) => self.delete(keep)?,
            Action::ApplyRetention => {
                let end = self.log.log_end_offset();
                self.attempt(|log| log.apply_retention(at(0), end))?;
            }
            Action::Unlink => drop(self.attempt(|log| log.delete_pending(at(1_000_000)))?),
            Action::CloseAndOpen | Action::CloseTogetherAndOpen => {
                let Some(end) = self.close(matches!(action, Action::CloseTogetherAndOpen))? else {
                    return self.reopen();
                };
                self.promises.change(|promise| promise.flushed(end));
                self.write(OffsetCheckpoint::RecoveryPoint, end)?;
                self.write(OffsetCheckpoint::LogStart, self.log.log_start_offset().0)?;
                let mark = || self.directory.mark_clean_shutdown(BrokerEpoch(1));
                self.promises.attempt(mark)?;
                return self.reopen();
            }
            Action::KillAndOpen => return self.reopen(),
        }
        Ok(self)
    }

    /// Closes the log, and returns its end. `None` if that fails because of the disk: the log must not be marked as
    /// clean then.
    fn close(&self, together: bool) -> Result<Option<i64>, DiskFailed> {
        let close = |log: &Log| {
            if together {
                // The log is closed once; the other references then find it closed.
                let many = [log; 8];
                let closed = close_together(&*self.fs, &many, 1);
                closed.into_iter().next().expect("an outcome")
            } else {
                log.close_clean()
            }
        };
        self.attempt(|log| match close(log) {
            Ok(end) => Ok(Some(end.0)),
            Err(StorageError::Closed) => Ok(None),
            Err(error) => Err(error),
        })
    }

    fn reopen(self) -> Result<Self, DiskFailed> {
        let (fs, promises) = (Arc::clone(&self.fs), self.promises);
        drop(self);
        Self::open(fs, promises)
    }

    fn in_transaction(&self, id: i64) -> bool {
        let producer = self.log.producer(ProducerId(id));
        producer.is_some_and(|producer| producer.current_txn_first_offset.is_some())
    }

    fn writer(&self, id: i64, transactional: bool) -> Writer {
        let known = self.log.producer(ProducerId(id));
        Writer {
            id,
            sequence: known.map_or(-1, |known| known.last_sequence()) + 1,
            transactional,
        }
    }

    fn append(&self, sizes: &[usize], writer: Writer) -> Result<(), DiskFailed> {
        let end = self.log.log_end_offset().0;
        let epoch = self.epoch.0;
        let (values, timestamp) = self.promises.change(|promise| {
            let mut values = Vec::new();
            // Timestamps are neither in order nor unique.
            let timestamp: i64 = 1000 + (promise.values * 7 % 23).cast_signed();
            for (place, size) in (0..).zip(sizes) {
                promise.values += 1;
                let mut value = format!("{}:", promise.values).into_bytes();
                value.resize(value.len().max(*size), b'.');
                let sequence = if writer.id < 0 {
                    -1
                } else {
                    writer.sequence + place
                };
                promise.written.push(Record {
                    offset: end + i64::from(place),
                    value: value.clone(),
                    timestamp,
                    epoch,
                    producer: (writer.id, sequence),
                });
                values.push(value);
            }
            (values, timestamp)
        });
        let bytes = batch(&values, timestamp, writer);
        let batch = validated(&bytes);
        let appended = self.attempt(|log| log.append_as_leader(at(0), &batch, self.epoch))?;
        assert_eq!(appended.first_offset.0, end);
        Ok(())
    }

    fn end(&self, id: i64, committed: bool) -> Result<(), DiskFailed> {
        let (marker, bytes) = contents::marker(id, committed);
        let offset = self.log.log_end_offset().0;
        let first = self
            .log
            .producer(ProducerId(id))
            .and_then(|producer| producer.current_txn_first_offset);
        self.promises.change(|promise| {
            promise.written.push(Record {
                offset,
                value: marker.value().to_vec(),
                timestamp: 0,
                epoch: self.epoch.0,
                producer: (id, -1),
            });
            if let Some(first) = first.filter(|_| !committed) {
                promise.aborted.push((id, first.0, offset));
            }
        });
        self.attempt(|log| log.append_control(at(0), &bytes, self.epoch))?;
        Ok(())
    }

    fn write(&self, which: OffsetCheckpoint, offset: i64) -> Result<(), DiskFailed> {
        let offsets = PartitionOffsets::from([(partition(), Offset(offset))]);
        self.promises
            .attempt(|| self.directory.write_checkpoint(which, &offsets))
    }

    fn flush(&self) -> Result<i64, DiskFailed> {
        let end = self.attempt(Log::flush)?.0;
        self.promises.change(|promise| promise.flushed(end));
        Ok(end)
    }

    fn checkpoint(&self) -> Result<(), DiskFailed> {
        let point = self.attempt(Log::checkpoint)?.0;
        self.promises.change(|promise| {
            promise.flushed(self.log.durable_end_offset().0);
            let producers = self.log.producers().into_iter();
            promise.sequences = producers
                .map(|(id, state)| (id.0, state.last_sequence()))
                .collect();
        });
        self.write(OffsetCheckpoint::RecoveryPoint, point)?;
        let start = self.log.log_start_offset().0;
        self.write(OffsetCheckpoint::LogStart, start)?;
        self.promises.change(|promise| promise.least_start = start);
        Ok(())
    }

    fn truncate(&self, back: i64) -> Result<(), DiskFailed> {
        let start = self.log.log_start_offset().0;
        let offset = (self.log.log_end_offset().0 - back).max(start);
        self.promises
            .change(|promise| promise.begin_truncation(offset));
        let end = self
            .attempt(|log| log.truncate_to(at(0), Offset(offset)))?
            .0;
        let durable = self.log.durable_end_offset().0;
        self.promises
            .change(|promise| promise.end_truncation(end, durable));
        let point = self.log.recovery_point().0.min(end);
        self.write(OffsetCheckpoint::RecoveryPoint, point)?;
        self.lower_start(end)
    }

    /// Writes the log start offset after a truncation. An old one after the end of the log would hide new records.
    fn lower_start(&self, end: i64) -> Result<(), DiskFailed> {
        let start = self.log.log_start_offset().0;
        self.write(OffsetCheckpoint::LogStart, start)?;
        self.promises
            .change(|promise| promise.most_start = start.min(end));
        Ok(())
    }

    fn restart(&self, ahead: i64) -> Result<(), DiskFailed> {
        let offset = self.log.log_end_offset().0 + ahead;
        self.promises
            .change(|promise| promise.begin_restart(offset));
        self.attempt(|log| log.truncate_fully_and_start_at(at(0), Offset(offset)))?;
        self.promises.change(|promise| promise.end_restart(offset));
        self.write(OffsetCheckpoint::RecoveryPoint, offset)
    }

    fn delete(&self, keep: i64) -> Result<(), DiskFailed> {
        let start = self.log.log_start_offset().0;
        let offset = (self.log.log_end_offset().0 - keep).max(start);
        self.promises.change(|promise| promise.begin_delete(offset));
        self.attempt(|log| log.delete_records_before(Offset(offset)))?;
        self.write(OffsetCheckpoint::LogStart, offset)?;
        self.promises.change(|promise| promise.least_start = offset);
        Ok(())
    }
}

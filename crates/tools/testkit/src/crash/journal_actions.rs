//! Carries out the actions on logs that share a journal.

pub(super) mod interleaved;

use std::{collections::BTreeMap, error::Error, path::Path, sync::Arc};

use ottla_records::{AnyHeader, BatchBuilder, RecordDraft, any_batches};
use ottla_storage::{
    Log, OpenState,
    broker::{
        StorageError,
        directory::{
            DirectoryError, LogDirectory, OffsetCheckpoint, PartitionDirectory, PartitionOffsets,
            Role,
        },
        journal::{Journal, JournalConfig},
    },
    fs::FileSystem,
};
use ottla_types::{BrokerEpoch, LeaderEpoch, Uuid};

use super::{
    DiskFailed, Promises,
    compaction_scenario::clean_before,
    contents::{Record, at, contents, validated},
    journal_logs::{DIRECTORY, NODE, Started, log_config, partition, start},
    journal_scenario::{Action, JournalPromise, TOPICS, Topic, TopicIndex},
    log_promise::LogPromise,
};

/// An open log directory with a journal, and its promise.
pub(super) struct OpenDirectory<'a> {
    fs: Arc<dyn FileSystem>,
    directory: Arc<LogDirectory>,
    journal: Arc<Journal>,
    logs: BTreeMap<&'static str, Arc<Log>>,
    promises: &'a Promises<JournalPromise>,
}

impl<'a> OpenDirectory<'a> {
    /// Opens the log directory and its logs. The journal is created later.
    pub(super) fn open(
        fs: Arc<dyn FileSystem>,
        promises: &'a Promises<JournalPromise>,
    ) -> Result<Self, DiskFailed> {
        let known = promises.now();
        let Started {
            directory, logs, ..
        } = promises.attempt(|| start(&fs, &known))?;
        let config = JournalConfig {
            bytes_min: 1,
            bytes_max: 1,
            log_bytes_max: 1 << 20,
        };
        let journal = Journal::new(Arc::clone(&fs), Path::new(DIRECTORY), config);
        let open_directory = Self {
            fs,
            directory: Arc::new(directory),
            journal: Arc::new(journal),
            logs: (logs.into_iter().map(|(name, log)| (name, Arc::new(log)))).collect(),
            promises,
        };
        for (name, log) in &open_directory.logs {
            let found = promises.attempt_on(log, || contents(log))?;
            promises.change(|promise| {
                let topic = promise.topics.get_mut(name).expect("a topic");
                topic.has_complete_copy = false;
                Arc::make_mut(&mut topic.log).found(log, found);
            });
        }
        open_directory.lower_recovery_points()?;
        Ok(open_directory)
    }

    /// Lowers recovery points that are after the end of their log: the next start would treat new records as durable.
    fn lower_recovery_points(&self) -> Result<(), DiskFailed> {
        let which = OffsetCheckpoint::RecoveryPoint;
        let kept = self.attempt(|directory| directory.checkpoint_or_none(which))?;
        let is_past = |(name, log): (&&str, &Arc<Log>)| {
            let kept = kept.get(&partition(name));
            kept.is_some_and(|kept| *kept > log.log_end_offset())
        };
        match self.logs.iter().any(is_past) {
            true => self.write(which),
            false => Ok(()),
        }
    }

    fn change<T>(&self, name: &str, change: impl FnOnce(&mut LogPromise) -> T) -> T {
        self.promises.change(|promise| {
            let topic = promise.topics.get_mut(name).expect("a topic");
            change(Arc::make_mut(&mut topic.log))
        })
    }

    /// Calls a function of a log that may fail because of the simulated fault, or because the journal is full or has
    /// failed. In the latter case, flushes all logs, releases the space of the journal, and calls the function again.
    fn attempt_on<T, E>(
        &self,
        log: &Log,
        call: impl Fn(&Log) -> Result<T, E>,
    ) -> Result<T, DiskFailed>
    where
        E: Into<Box<dyn Error + Send + Sync>>,
    {
        self.promises.attempt_on(log, || match call(log) {
            Err(_) if log.fault().is_none() && self.journal.is_half_full() => {
                self.make_room();
                call(log)
            }
            done => done,
        })
    }

    /// Flushes all logs, and then releases the space of the journal, or removes the journal if it has failed.
    fn make_room(&self) {
        for log in self.logs.values() {
            log.flush().ok();
        }
        match self.journal.is_ready() {
            true => self.journal.release().ok(),
            false => self.journal.remove().ok().map(drop),
        };
    }

    /// Writes a checkpoint file with the offsets of all logs.
    fn write(&self, which: OffsetCheckpoint) -> Result<(), DiskFailed> {
        let offsets: PartitionOffsets = self
            .logs
            .iter()
            .map(|(name, log)| {
                let offset = match which {
                    OffsetCheckpoint::RecoveryPoint => log.recovery_point(),
                    _ => log.log_start_offset(),
                };
                (partition(name), offset)
            })
            .collect();
        self.promises
            .attempt(|| self.directory.write_checkpoint(which, &offsets))
    }

    pub(super) fn perform(mut self, action: Action) -> Result<Self, DiskFailed> {
        let place = match action {
            Action::Append(place, sizes) => {
                let name = TOPICS[place];
                if !self.logs.contains_key(name) {
                    self.make(name)?;
                }
                self.append(name, sizes)?;
                return Ok(self);
            }
            Action::Commit(places) => {
                self.commit(places)?;
                return Ok(self);
            }
            Action::Release => {
                let released = self.journal.release();
                assert!(released.is_ok() || self.promises.fault().is_some());
                return Ok(self);
            }
            Action::FlushAndRelease => {
                self.flush_and_release()?;
                return Ok(self);
            }
            Action::ReplaceJournal => {
                self.journal.give_up();
                self.flush_and_release()?;
                return Ok(self);
            }
            Action::CloseAndOpen => return self.close_and_open(),
            Action::KillAndOpen => return self.reopen(),
            Action::Flush(place)
            | Action::Checkpoint(place)
            | Action::BeginEpoch(place)
            | Action::Roll(place)
            | Action::Truncate(place, _)
            | Action::Restart(place, _)
            | Action::DeleteBefore(place, _)
            | Action::ApplyRetention(place)
            | Action::Compact(place)
            | Action::Unlink(place)
            | Action::Delete(place)
            | Action::ReplaceWithCopy(place) => place,
        };
        let name = TOPICS[place];
        if let Some(log) = self.logs.get(name) {
            match action {
                Action::Delete(_) => self.delete(name)?,
                Action::ReplaceWithCopy(_) => self.replace_with_copy(name)?,
                action => self.perform_on(name, log, action)?,
            }
        }
        Ok(self)
    }

    fn perform_on(&self, name: &str, log: &Log, action: Action) -> Result<(), DiskFailed> {
        match action {
            Action::Flush(_) => self.flush(name, log)?,
            Action::Checkpoint(_) => {
                self.attempt_on(log, Log::checkpoint)?;
                let end = log.durable_end_offset().0;
                self.change(name, |promise| promise.flushed(end));
                self.write(OffsetCheckpoint::RecoveryPoint)?;
            }
            Action::BeginEpoch(_) => {
                let epoch = self.change(name, |promise| {
                    promise.epoch += 1;
                    promise.epoch
                });
                self.attempt_on(log, |log| log.assign_epoch(LeaderEpoch(epoch)))?;
            }
            Action::Roll(_) => self.attempt_on(log, |log| log.roll(at(0)))?,
            Action::Truncate(_, back) => self.truncate(name, log, back)?,
            Action::Restart(_, ahead) => {
                let offset = log.log_end_offset().plus(ahead);
                self.change(name, |promise| promise.begin_restart(offset.0));
                self.attempt_on(log, |log| log.truncate_fully_and_start_at(at(0), offset))?;
                self.change(name, |promise| promise.end_restart(offset.0));
                self.write(OffsetCheckpoint::RecoveryPoint)?;
            }
            Action::DeleteBefore(_, flush_and_release) => {
                let (start, durable) = (log.log_start_offset(), log.durable_end_offset());
                let offset = log
                    .log_end_offset()
                    .plus(-flush_and_release)
                    .min(durable)
                    .max(start);
                self.change(name, |promise| promise.begin_delete(offset.0));
                self.attempt_on(log, |log| log.delete_records_before(offset))?;
                self.write(OffsetCheckpoint::LogStart)?;
                self.change(name, |promise| promise.least_start = offset.0);
            }
            Action::ApplyRetention(_) => {
                let committed = log.durable_end_offset();
                self.attempt_on(log, |log| log.apply_retention(at(0), committed))?;
            }
            Action::Compact(_) => {
                let (start, committed) = (log.log_start_offset().0, log.durable_end_offset());
                self.attempt_on(log, |log| clean_before(log, start, committed))?;
            }
            Action::Unlink(_) => {
                self.attempt_on(log, |log| log.delete_pending(at(1_000_000)))?;
            }
            action => unreachable!("{action:?} is not of one log"),
        }
        Ok(())
    }

    fn make(&mut self, name: &'static str) -> Result<(), DiskFailed> {
        // The checkpoint files must not have offsets of a deleted topic with the same name.
        for which in [OffsetCheckpoint::RecoveryPoint, OffsetCheckpoint::LogStart] {
            let kept = self.attempt(|directory| directory.checkpoint_or_none(which))?;
            if kept.contains_key(&partition(name)) {
                self.write(which)?;
            }
        }
        let id = self.promises.change(|promise| {
            promise.made += 1;
            let id = Uuid([promise.made; 16]);
            let topic = Topic {
                id,
                ..Topic::default()
            };
            promise.topics.insert(name, topic);
            id
        });
        let partition = partition(name);
        let made = self.attempt(|directory| directory.create_partition(&partition, id))?;
        self.open_log(name, &made)
    }

    fn open_log(&mut self, name: &'static str, at: &PartitionDirectory) -> Result<(), DiskFailed> {
        let log = self.promises.attempt(|| open_new(&self.fs, at))?;
        self.logs.insert(name, Arc::new(log));
        Ok(())
    }

    fn attempt<T>(
        &self,
        call: impl Fn(&LogDirectory) -> Result<T, DirectoryError>,
    ) -> Result<T, DiskFailed> {
        self.promises.attempt(|| call(&self.directory))
    }

    fn append(&self, name: &str, sizes: &[usize]) -> Result<(), DiskFailed> {
        let log = &self.logs[name];
        let end = log.log_end_offset().0;
        let mut builder = BatchBuilder::new();
        let epoch = self.change(name, |promise| {
            for (offset, size) in (end..).zip(sizes) {
                promise.values += 1;
                let mut value = format!("{name}{}:", promise.values).into_bytes();
                value.resize(value.len().max(*size), b'.');
                let timestamp = 1000 + (promise.values * 7 % 23).cast_signed();
                builder.append(&RecordDraft {
                    timestamp,
                    key: Some(&promise.values.to_be_bytes()),
                    value: Some(&value),
                    ..RecordDraft::default()
                });
                promise.written.push(Record {
                    offset,
                    value,
                    timestamp,
                    epoch: promise.epoch,
                    producer: (-1, -1),
                });
            }
            LeaderEpoch(promise.epoch)
        });
        let bytes = builder.build().expect("a batch");
        let batch = validated(&bytes);
        let appended = self.attempt_on(log, |log| log.append_as_leader(at(0), &batch, epoch))?;
        assert_eq!(appended.first_offset.0, end);
        Ok(())
    }

    /// Makes appended records durable as a node does for producers with acks=all: commits them to the journal, and
    /// flushes logs that the journal does not accept. The first call creates the journal.
    fn commit(&self, places: &[TopicIndex]) -> Result<(), DiskFailed> {
        if self.journal.is_absent() {
            self.promises
                .attempt(|| self.journal.make(1, &[NODE], |_| ()))?;
        }
        let topics = &self.promises.now().topics;
        let (names, logs): (Vec<_>, Vec<_>) = places
            .iter()
            .filter_map(|place| self.logs.get_key_value(TOPICS[*place]))
            .map(|(name, log)| (*name, (&**log, topics[name].id)))
            .unzip();
        let ends = self.journal.commit(&logs);
        for (name, end) in names.into_iter().zip(ends) {
            match end {
                Some(end) => self.change(name, |promise| promise.flushed(end.0)),
                None => self.flush(name, &self.logs[name])?,
            }
        }
        Ok(())
    }

    fn flush(&self, name: &str, log: &Log) -> Result<(), DiskFailed> {
        let end = self.attempt_on(log, Log::flush)?.0;
        // An interleaved commit may have promised more.
        self.change(name, |promise| promise.flushed(end.max(promise.durable)));
        Ok(())
    }

    fn flush_and_release(&self) -> Result<(), DiskFailed> {
        let end = self.journal.end();
        for (name, log) in &self.logs {
            if log.is_behind_journal(end) {
                self.flush(name, log)?;
            }
        }
        self.make_room();
        Ok(())
    }

    fn truncate(&self, name: &str, log: &Log, back: i64) -> Result<(), DiskFailed> {
        let start = log.log_start_offset();
        let offset = log.log_end_offset().plus(-back).max(start);
        self.change(name, |promise| promise.begin_truncation(offset.0));
        let end = self
            .attempt_on(log, |log| log.truncate_to(at(0), offset))?
            .0;
        let durable = log.durable_end_offset().0;
        self.change(name, |promise| promise.end_truncation(end, durable));
        self.write(OffsetCheckpoint::RecoveryPoint)?;
        self.write(OffsetCheckpoint::LogStart)?;
        let start = log.log_start_offset().0;
        self.change(name, |promise| promise.most_start = start.min(end));
        Ok(())
    }

    fn next_unique(&self) -> Uuid {
        self.promises.change(|promise| {
            promise.made += 1;
            Uuid([promise.made; 16])
        })
    }

    fn delete(&mut self, name: &'static str) -> Result<(), DiskFailed> {
        let topic = self.promises.change(|promise| promise.topics.remove(name));
        let id = topic.expect("a topic").id;
        let marked = self.set_aside(name)?;
        self.promises
            .change(|promise| promise.deleted_ids.insert(id));
        if id.0[0].is_multiple_of(2) {
            self.attempt(|directory| directory.remove(&marked))?;
        }
        Ok(())
    }

    /// Closes a log, and marks its directory as deleted.
    fn set_aside(&mut self, name: &'static str) -> Result<PartitionDirectory, DiskFailed> {
        let log = self.logs.remove(name).expect("a log");
        self.attempt_on(&log, Log::abandon)?;
        let old = PartitionDirectory {
            partition: partition(name),
            role: Role::Current,
            path: log.dir().to_owned(),
        };
        let unique = self.next_unique();
        self.attempt(|directory| directory.mark_deleted(&old, unique))
    }

    /// Replaces a log with a copy that has other segments, as a move between log directories does.
    fn replace_with_copy(&mut self, name: &'static str) -> Result<(), DiskFailed> {
        let (partition, unique) = (partition(name), self.next_unique());
        let id = self.promises.now().topics[name].id;
        let made =
            |directory: &LogDirectory| directory.create_future_partition(&partition, id, unique);
        let future = self.attempt(made)?;
        let copy = self.promises.attempt(|| open_new(&self.fs, &future))?;
        let log = &self.logs[name];
        self.copy(log, &copy)?;
        let Some(end) = self.close(&copy)? else {
            drop(copy);
            let unique = self.next_unique();
            let marked = self.attempt(|directory| directory.mark_deleted(&future, unique))?;
            return self.attempt(|directory| directory.remove(&marked));
        };
        drop(copy);
        self.write(OffsetCheckpoint::LogStart)?;
        self.change(name, |promise| promise.flushed(end));
        self.set_complete_copy(name, true);
        self.set_aside(name)?;
        let current = self.attempt(|directory| directory.promote_future(&future))?;
        self.set_complete_copy(name, false);
        self.open_log(name, &current)
    }

    fn set_complete_copy(&self, name: &str, has_complete_copy: bool) {
        self.promises.change(|promise| {
            let topic = promise.topics.get_mut(name).expect("a topic");
            topic.has_complete_copy = has_complete_copy;
        });
    }

    /// Copies all batches, each to its own segment.
    fn copy(&self, from: &Log, to: &Log) -> Result<(), DiskFailed> {
        let (start, end) = (from.log_start_offset(), from.log_end_offset());
        let mut next = start;
        while next < end {
            let slice = self.attempt_on(from, |log| log.read(next, 1, end, true))?;
            let batch = any_batches(&slice.data).next().expect("a batch");
            let AnyHeader::V2(header) = batch.expect("a whole batch").header() else {
                unreachable!("no other batch was appended");
            };
            if next == start {
                let first = header.base_offset();
                self.attempt_on(to, |log| log.truncate_fully_and_start_at(at(0), first))?;
            }
            let epoch = header.partition_leader_epoch();
            self.attempt_on(to, |log| log.append_as_follower(at(0), &slice.data, epoch))?;
            self.attempt_on(to, |log| log.roll(at(0)))?;
            next = header.last_offset().next();
        }
        if start >= end {
            self.attempt_on(to, |log| log.truncate_fully_and_start_at(at(0), start))?;
        }
        self.attempt_on(to, |log| log.delete_records_before(start))?;
        Ok(())
    }

    /// Closes a log, and returns its end. `None` if that fails because of the disk: the log must not be marked as clean
    /// then.
    fn close(&self, log: &Log) -> Result<Option<i64>, DiskFailed> {
        self.attempt_on(log, |log| match log.close_clean() {
            Ok(end) => Ok(Some(end.0)),
            Err(StorageError::Closed) => Ok(None),
            Err(error) => Err(error),
        })
    }

    fn close_and_open(self) -> Result<Self, DiskFailed> {
        for (name, log) in &self.logs {
            let Some(end) = self.close(log)? else {
                return self.reopen();
            };
            self.change(name, |promise| promise.flushed(end));
        }
        self.write(OffsetCheckpoint::RecoveryPoint)?;
        self.write(OffsetCheckpoint::LogStart)?;
        self.attempt(|directory| directory.mark_clean_shutdown(BrokerEpoch(1)))?;
        self.reopen()
    }

    fn reopen(self) -> Result<Self, DiskFailed> {
        let (fs, promises) = (Arc::clone(&self.fs), self.promises);
        drop(self);
        Self::open(fs, promises)
    }
}

/// Opens the log of a new partition.
fn open_new(
    fs: &Arc<dyn FileSystem>,
    directory: &PartitionDirectory,
) -> Result<Log, Box<dyn Error + Send + Sync>> {
    let state = OpenState {
        now: at(0),
        ..OpenState::default()
    };
    let path = directory.path.clone();
    Ok(Log::open(Arc::clone(fs), path, log_config(), state)?.0)
}

//! Keeps the replicas of deleted topics, and brings them back for an undelete.
//!
//! K1  a log is synced in its own files before the journal forgets it, and only then renamed
//! K2  a replica is kept or deleted only by the controller's note about its topic id, and one that is newer than the note is
//!     erased only when an operator purges the topic
//! K3  the leader of an undeleted partition does not serve it without the copy that it has reported

use std::sync::Arc;

use ottla_config::{BrokerConfig, TopicConfig};
use ottla_metadata::{
    Image,
    deleted::{self, Note, Source, State},
    state::Topic,
};
use ottla_storage::{
    Log, OpenState,
    broker::{
        LogSummary, OpenMode, StorageError,
        directory::{
            PartitionDirectory, Role,
            inventory::ReplicaId,
            kept::{KeptFile, KeptReplica, KeptReplicas},
            partition_metadata,
        },
    },
    fs::FileSystem,
};
use ottla_types::{LeaderEpoch, Now, Offset, PartitionIndex, TopicId, TopicPartition};
use tracing::{info, warn};

use super::{Directories, Directory, DirectoryError, Plan, lost::is_assigned};
use crate::{partitions::partition::Partition, support::with_causes};

/// The image that is applied or being applied, with the node's configuration for it.
#[derive(Debug)]
pub(super) struct Latest {
    pub(super) image: Image,
    pub(super) config: Arc<BrokerConfig>,
}

impl Directories {
    /// The file system for the node's other files. It erases kept replicas before it refuses a write.
    #[must_use]
    pub fn file_system(&self) -> Arc<dyn FileSystem> {
        Arc::clone(&self.fs)
    }

    /// The replicas of deleted topics. Their roots have the order of [`Self::all`].
    #[must_use]
    pub fn kept(&self) -> &KeptReplicas {
        &self.kept
    }

    /// Sets the image whose notes decide about the replicas of deleted topics.
    pub fn use_notes(&self, image: &Image, config: Arc<BrokerConfig>) {
        *self.latest.lock() = Some(Arc::new(Latest {
            image: image.clone(),
            config,
        }));
    }

    pub(super) fn latest(&self) -> Option<Arc<Latest>> {
        self.latest.lock().clone()
    }

    fn note(&self, topic: TopicId) -> Option<(Note, Arc<Latest>)> {
        let latest = self.latest()?;
        Some((deleted::note(&latest.image, topic)?, latest))
    }

    pub(crate) fn is_undeleted(&self, topic: TopicId) -> bool {
        self.note(topic)
            .is_some_and(|(note, _)| note.state.is_undeleted())
    }

    /// Whether a topic is undeleted and not open yet. The answer changes before the roles of the topic's partitions do,
    /// whereas their configuration changes afterwards.
    pub(crate) fn is_closed(&self, topic: TopicId) -> bool {
        self.latest()
            .is_some_and(|it| deleted::is_closed(&it.image, topic))
    }

    /// The note about a replica's topic, if the replica must be kept when it is no longer served.
    pub(super) fn reason_to_keep(&self, id: ReplicaId) -> Option<Note> {
        let (note, latest) = self.note(id.0)?;
        let is_kept = match note.state {
            State::Kept => latest.config.deleted_topic_retention_ms() > 0,
            State::Closed | State::Opened => is_assigned(&latest.image, id, self.node),
            State::Purged => false,
        };
        is_kept.then_some(note)
    }

    /// The contents of `ottla.kept` for a closed log.
    pub(super) fn kept_file(
        &self,
        note: &Note,
        index: PartitionIndex,
        log: &Log,
        high_watermark: Offset,
    ) -> KeptFile {
        let end = log.log_end_offset();
        let last_epoch = log.epoch_at(end.plus(-1)).unwrap_or(LeaderEpoch::NONE);
        KeptFile {
            topic: note.id,
            unique: self.unique.uuid(),
            deleted_at: note.deleted_at,
            metadata_offset: note.offset,
            start: log.log_start_offset(),
            end,
            high_watermark,
            recovery_point: log.recovery_point(),
            last_epoch,
            is_intact: log.repair().incomplete().is_none()
                && log.repair().damaged_segments().is_empty(),
            bytes: 0,
            rank: self.latest().map_or(0, |it| {
                deleted::rank(&it.image, (note.id, index), self.node)
            }),
            is_newer: note.state == State::Kept && last_epoch > note.leader_epoch,
        }
    }

    fn keep(
        &self,
        dir_index: usize,
        directory: &PartitionDirectory,
        file: KeptFile,
    ) -> Result<(), DirectoryError> {
        self.keep_together(dir_index, &[(directory.clone(), file)])?
            .into_iter()
            .collect()
    }

    /// Keeps the directories of closed logs, and returns the outcome for each. On a full disk they are deleted instead, since
    /// their names must become free.
    pub(super) fn keep_together(
        &self,
        dir_index: usize,
        all: &[(PartitionDirectory, KeptFile)],
    ) -> Result<Vec<Result<(), DirectoryError>>, DirectoryError> {
        let log_dir = self.at(dir_index)?;
        let kept = self.report_error(log_dir, self.kept.keep((dir_index, &log_dir.handle), all))?;
        let outcomes = all
            .iter()
            .zip(kept)
            .map(|((directory, file), kept)| match kept {
                Err(error) if error.fault().is_some_and(|it| it.is_no_space()) => {
                    if file.is_newer {
                        let stray = self.mark_stray(log_dir, directory)?;
                        warn!(
                            "An undelete does not find {}, because the disk is full.",
                            stray.path.display()
                        );
                        return Ok(());
                    }
                    warn!(
                        "{} is not kept for an undelete, because the disk is full.",
                        directory.path.display()
                    );
                    self.mark_deleted(dir_index, directory)?;
                    self.remove_deleted(log_dir)
                }
                kept => {
                    self.report_error(log_dir, kept)?;
                    log_dir.drop_offsets(&directory.partition);
                    // A purge in the meantime has not found this replica.
                    if self
                        .note(file.topic)
                        .is_some_and(|(it, _)| it.state == State::Purged)
                    {
                        log_dir.purged.lock().insert(file.topic);
                    }
                    Ok(())
                }
            });
        Ok(outcomes.collect())
    }

    /// Syncs and closes a log (K1).
    fn close_to_keep(&self, log: &Log) -> Result<(), StorageError> {
        Log::close_to_keep(&*self.fs, &[log]).into_iter().collect()
    }

    /// Returns a copy to the kept replicas as damaged, since its log is shorter than `file` says (K3).
    pub(super) fn keep_damaged(
        &self,
        dir_index: usize,
        directory: &PartitionDirectory,
        log: &Log,
        file: KeptFile,
    ) -> Result<(), DirectoryError> {
        self.close_to_keep(log)?;
        let (end, recovery_point) = (log.log_end_offset(), log.recovery_point());
        self.keep(
            dir_index,
            directory,
            KeptFile {
                end,
                recovery_point,
                is_intact: false,
                ..file
            },
        )
    }

    /// Keeps or deletes a directory whose topic was deleted while this node was down (K2). Returns whether it did,
    /// or `None` if no note applies.
    pub(super) fn follow_note(
        &self,
        dir_index: usize,
        directory: &PartitionDirectory,
    ) -> Result<Option<bool>, DirectoryError> {
        let (fs, log_dir) = (&*self.fs, self.at(dir_index)?);
        let owner = self.report_error(log_dir, partition_metadata::read(fs, &directory.path))?;
        let Some((note, latest)) = owner.and_then(|id| self.note(id)) else {
            return Ok(None);
        };
        let (id, path) = (
            (note.id, directory.partition.partition),
            directory.path.display(),
        );
        let is_kept = directory.role == Role::Current && self.reason_to_keep(id).is_some();
        // Older metadata may lack an undelete, after which the replica took more records. It is kept for the next undelete.
        let applies = |it: LogSummary| {
            it.leader_epoch <= Some(note.leader_epoch) || is_kept && note.state == State::Kept
        };
        if !LogSummary::read(fs, &directory.path).is_ok_and(applies) {
            return Ok((!note.state.is_undeleted()).then_some(false));
        }
        if is_kept {
            match self.recover(log_dir, directory, &note, &latest) {
                Ok(file) => self.keep(dir_index, directory, file)?,
                Err(error) => {
                    warn!(
                        "{path} is of a deleted topic, and cannot be recovered: {}",
                        with_causes(&error)
                    );
                    return Ok(Some(false));
                }
            }
            self.unlist(id);
        } else if note.state.is_undeleted() {
            return Ok(None);
        } else {
            info!("Deleting {path}: the replica was moved, or its topic was deleted.");
            self.mark_deleted(dir_index, directory)?;
        }
        Ok(Some(true))
    }

    /// Opens and closes the log of a deleted topic, to find its end.
    fn recover(
        &self,
        log_dir: &Directory,
        directory: &PartitionDirectory,
        note: &Note,
        latest: &Latest,
    ) -> Result<KeptFile, StorageError> {
        let image = &latest.image;
        let current = image
            .topics()
            .by_id(note.id)
            .and_then(|it| image.configs().topic(&it.name));
        let settings =
            current.map_or_else(|| deleted::settings(image, note.id), |it| (**it).clone());
        let (config, _) = TopicConfig::resolve_lenient(&latest.config, &settings);
        let now = Now {
            wall: note.deleted_at,
            ..Now::default()
        };
        let (start, high_watermark) = log_dir.open_state(&directory.partition, false, now);
        let mode = if config.remote_storage_enable {
            OpenMode::Tiered
        } else {
            OpenMode::Plain
        };
        // A clean shutdown does not close the logs that are already retired.
        let unclean = OpenState {
            clean: false,
            ..start
        };
        let (log, recovered) = Log::open(
            self.file_system(),
            directory.path.clone(),
            self.log_config(&config),
            unclean.in_mode(mode),
        )?;
        self.close_to_keep(&log)?;
        let mut file = self.kept_file(note, directory.partition.partition, &log, high_watermark);
        let is_emptied = file.end == Offset(0)
            && log_dir
                .listed
                .contains((note.id, directory.partition.partition));
        file.is_intact &= file.end >= start.recovery_point
            && !is_emptied
            && (start.clean || config.acks_all_sync)
            && recovered.cut.is_none_or(|it| it.quarantined == 0);
        Ok(file)
    }

    /// The name that an undeleted partition had before, if it was another one.
    fn former_name(&self, topic: TopicId, name: &TopicPartition) -> Option<TopicPartition> {
        let (note, _) = self.note(topic).filter(|(it, _)| *it.name != *name.topic)?;
        Some(TopicPartition::new(&*note.name, name.partition.0))
    }

    /// The index of the log directory that may have a copy of an undeleted partition. No disk access.
    pub(super) fn index_of_copy(&self, topic: TopicId, name: &TopicPartition) -> Option<usize> {
        let id = (topic, name.partition);
        let is_closing =
            |it: &Directory| it.is_online() && it.retired.lock().iter().any(|it| it.id() == id);
        // The retired partitions are searched first, since a partition leaves them only after it is kept.
        let closing = self
            .is_undeleted(topic)
            .then(|| self.all.iter().position(is_closing))
            .flatten();
        closing
            .or_else(|| Some(self.newest_copy(id)?.0))
            .or_else(|| self.unclaimed.index_of(&self.former_name(topic, name)?))
    }

    /// The copy from the latest deletion, with the index of its log directory.
    pub(super) fn newest_copy(
        &self,
        (topic, index): ReplicaId,
    ) -> Option<(usize, Arc<KeptReplica>)> {
        let online = self.all.iter().enumerate().filter(|(_, it)| it.is_online());
        let copies = online.flat_map(|(at, _)| {
            self.kept
                .of(at, topic, Some(index))
                .into_iter()
                .map(move |it| (at, it))
        });
        copies.max_by_key(|(_, it)| (it.file.metadata_offset, it.file.last_epoch, it.file.end))
    }

    /// Keeps the directory that a partition had before its topic came back under another name. It runs before the logs of
    /// `plan`'s directory are opened, since a new topic may have the former name. After an error the replica is copied again.
    pub(crate) fn keep_renamed(&self, topic: TopicId, name: &TopicPartition, plan: Plan) {
        let former = self.former_name(topic, name);
        let Some((partition, dir_index)) =
            former.zip(self.all.iter().position(|it| it.id == plan.directory))
        else {
            return;
        };
        let keep = || {
            let path = self.at(dir_index)?.handle.partition_path(&partition);
            let directory = PartitionDirectory {
                partition: partition.clone(),
                role: Role::Current,
                path,
            };
            if self.unclaimed.index_of(&partition) == Some(dir_index)
                && partition_metadata::read(&*self.fs, &directory.path)? == Some(topic)
                && self.follow_note(dir_index, &directory)? == Some(true)
            {
                self.unclaimed.forget(&partition, dir_index);
            }
            Ok::<_, DirectoryError>(())
        };
        if let Err(error) = keep() {
            warn!("{partition} cannot become {name}: {}", with_causes(&error));
        }
    }

    /// Makes the kept copy of a partition its current replica, if there is one. Fails if the controller relies on
    /// a copy that has shrunk or vanished (K3).
    pub(super) fn bring_back(
        &self,
        name: &TopicPartition,
        topic: &Topic,
        plan: Plan,
    ) -> Result<Option<(usize, PartitionDirectory, KeptFile)>, DirectoryError> {
        let id = (topic.id, name.partition);
        if let Some(dir_index) = self.index_of_copy(topic.id, name) {
            let is_in_the_way = |it: &Partition| it.id() == id || it.name() == *name;
            self.remove_retired_if(self.at(dir_index)?, is_in_the_way)?;
        }
        let promised = self.promised_source(id, plan);
        if let Some((dir_index, copy)) = self.newest_copy(id) {
            let log_dir = self.at(dir_index)?;
            let bytes = self.report_error(log_dir, self.kept.measure(&copy.directory))?;
            let is_whole = bytes >= copy.file.bytes;
            let is_usable = match promised {
                Source::Complete => is_whole && copy.file.is_intact,
                Source::Partial | Source::Empty => is_whole || bytes > 0,
            };
            if is_usable {
                self.report_error(log_dir, log_dir.reset_offsets(name, copy.file.start))?;
                let current = self
                    .kept
                    .bring_back((dir_index, &log_dir.handle), &copy, name);
                if let Some(current) = self.report_error(log_dir, current)? {
                    return Ok(Some((dir_index, current, copy.file)));
                }
            }
        }
        match promised {
            Source::Empty => Ok(None),
            Source::Complete | Source::Partial => Err(DirectoryError::KeptCopyLost),
        }
    }

    /// The copy on which the controller relies for this replica of a closed topic.
    pub(super) fn promised_source(&self, (topic, index): ReplicaId, plan: Plan) -> Source {
        let source = self.latest().and_then(|latest| {
            let record = latest.image.topics().partition(topic, index)?;
            let candidates = [
                &record.isr,
                &record.eligible_leader_replicas,
                &record.last_known_elr,
            ];
            let may_lead = candidates.iter().any(|it| it.contains(&self.node))
                && !self.was_in_lost_directory(plan.assigned);
            deleted::source(&latest.image, topic, index).filter(|_| may_lead)
        });
        source.unwrap_or(Source::Empty)
    }
}

//! The expiry and purge of kept replicas, and the reports about them.

use std::{
    ops::Range,
    sync::{Arc, atomic::Ordering},
};

use ottla_metadata::deleted::{self, Note, State};
use ottla_protocol::deleted_topics::KeptCopy;
use ottla_storage::directory::kept::KeptReplica;
use ottla_types::{Now, Offset, PartitionIndex, TopicId, Uuid};
use tracing::{info, warn};

use super::{Directories, Directory, DirectoryError, lost::is_assigned};
use crate::{
    health::{Problem, Severity},
    support::with_causes,
};

/// The free bytes that kept replicas leave on a disk, or a twentieth of it if that is less. The margin serves the journal,
/// other processes, and file systems that report a lack of space only at a sync.
const MARGIN: i64 = 1 << 30;

impl Directories {
    fn online_roots(&self) -> impl Iterator<Item = (usize, &Directory)> {
        self.all.iter().enumerate().filter(|(_, it)| it.is_online())
    }

    /// Notes that a topic is purged. Returns the log directories that have replicas of it to erase. No disk access.
    pub(crate) fn note_purge(&self, topic: TopicId) -> Vec<Uuid> {
        let mut holders = Vec::new();
        for (root, directory) in self.online_roots() {
            if !self.kept.of(root, topic, None).is_empty() {
                directory.has_purged.store(true, Ordering::Release);
                holders.push(directory.id);
            }
        }
        holders
    }

    /// Erases the replicas of purged topics in one log directory, and as many others as its free space requires. With
    /// `now`, it erases the expired ones too, since Apache Kafka and older releases purge nothing as controllers.
    pub(crate) fn review_kept(
        &self,
        directory: &Directory,
        now: Option<Now>,
    ) -> Result<(), DirectoryError> {
        let Some((root, _)) = self.online_roots().find(|(_, it)| it.id == directory.id) else {
            return Ok(());
        };
        if directory.has_purged.swap(false, Ordering::AcqRel) || now.is_some() {
            self.erase_ended(root, now)?;
        }
        let is_short = || {
            self.space(directory)
                .is_some_and(|(total, free)| free < MARGIN.min(total / 20))
        };
        while !self.kept.is_empty() && is_short() && self.kept.reclaim(root) {}
        Ok(())
    }

    fn erase_ended(&self, root: usize, now: Option<Now>) -> Result<(), DirectoryError> {
        let (log_dir, all) = (self.at(root)?, self.kept.all(root));
        let Some(latest) = self.latest() else {
            return Ok(());
        };
        let pinned = now
            .map(|now| self.kept.review_pins(now.mono))
            .unwrap_or_default();
        for replicas in all.chunk_by(|a, b| a.file.topic == b.file.topic) {
            let Some(first) = replicas.first() else {
                continue;
            };
            let (topic, name) = (first.file.topic, &first.directory.partition.topic);
            let note = deleted::note(&latest.image, topic);
            let is_purged = note.as_ref().is_some_and(|it| it.state == State::Purged);
            let deleted_at = note
                .as_ref()
                .map_or(first.file.deleted_at, |it| it.deleted_at);
            let expires_at = deleted_at
                .0
                .saturating_add(latest.config.deleted_topic_retention_ms());
            let has_expired =
                now.is_some_and(|it| it.wall.0 >= expires_at) && !pinned.contains(&topic);
            let mut count = 0;
            for replica in replicas.iter().take_while(|_| is_purged || has_expired) {
                let id = (topic, replica.directory.partition.partition);
                // An assigned replica of an undeleted topic needs its copy until its log is opened.
                if !is_assigned(&latest.image, id, self.node)
                    || self.all.iter().any(|it| it.listed.contains(id))
                {
                    count +=
                        usize::from(self.report_error(log_dir, self.kept.erase(root, replica))?);
                }
            }
            if count > 0 {
                if is_purged && note.is_some_and(|it| it.expires_at.0 < expires_at) {
                    // The journal has the bytes of a purged topic until other commits overwrite them, so it is replaced.
                    log_dir.journal().give_up();
                }
                info!(
                    "Erased {count} replica(s) of the deleted topic {name} with topic id {topic} in {}: it has \
                     expired, or was purged.",
                    log_dir.path().display()
                );
            }
        }
        Ok(())
    }

    /// The topics with replicas that are neither kept nor deleted yet.
    pub(crate) fn closing_topics(&self) -> std::collections::BTreeSet<TopicId> {
        let of = |it: &Directory| Vec::from_iter(it.retired.lock().iter().map(|it| it.topic_id()));
        self.online().flat_map(of).collect()
    }

    /// The kept replicas of a topic in all online directories.
    pub(crate) fn kept_of(&self, topic: TopicId) -> Vec<Arc<KeptReplica>> {
        self.online_roots()
            .flat_map(|(root, _)| self.kept.of(root, topic, None))
            .collect()
    }

    /// The copies that an undelete would use, after a check of their size. `is_remote` says whether a tiered partition
    /// still has these offsets in remote storage. Waits for the disk.
    pub(crate) fn describe_copies(
        &self,
        note: &Note,
        is_remote: impl Fn(PartitionIndex, Range<Offset>) -> bool,
    ) -> Vec<KeptCopy> {
        let describe = |partition| {
            let (root, replica) = self.newest_copy((note.id, partition))?;
            let log_dir = self.all.get(root).filter(|it| !it.hangs())?;
            let (file, measured) = (replica.file, self.kept.measure(&replica.directory));
            let bytes = measured.inspect_err(|error| {
                warn!("A kept replica cannot be used: {}", with_causes(error))
            });
            let bytes = bytes.ok().filter(|it| *it > 0 || file.bytes == 0)?;
            Some(KeptCopy {
                broker: self.node,
                partition,
                start: file.start,
                end: file.end,
                high_watermark: file.high_watermark,
                last_epoch: file.last_epoch,
                is_intact: file.is_intact
                    && bytes >= file.bytes
                    && file.metadata_offset == note.offset
                    && !self.is_outdated(log_dir.id)
                    && (!note.is_tiered
                        || self
                            .local_start(&replica)
                            .is_some_and(|it| is_remote(partition, file.start..it))),
            })
        };
        note.indexes().filter_map(describe).collect()
    }

    /// The base offset of a replica's first segment; `None` if it cannot be found.
    fn local_start(&self, replica: &KeptReplica) -> Option<Offset> {
        let entries = self.fs.read_dir(&replica.directory.path).ok()?;
        let bases = entries
            .iter()
            .filter_map(|it| it.name.to_str()?.strip_suffix(".log")?.parse().ok());
        bases.min().map(Offset)
    }

    /// The notice with the size of the kept replicas, if they have any records.
    pub(crate) fn kept_notice(&self) -> Option<Problem> {
        let replicas = Vec::from_iter(
            self.online_roots()
                .flat_map(|(root, _)| self.kept.all(root)),
        );
        let bytes: u64 = replicas.iter().map(|it| it.file.bytes).sum();
        let text = format!(
            "{} replica(s) of deleted topics take {} MiB, until they expire or the disk needs the space. \
             `ottla topics --list-deleted` shows the topics that can be undeleted.",
            replicas.len(),
            bytes.div_ceil(1 << 20)
        );
        (bytes > 0).then(|| Problem::new(Severity::Notice, "deleted topics are kept", text))
    }
}

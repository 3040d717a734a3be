//! The expiry and purge of kept replicas, and the reports about them.

use std::{collections::BTreeSet, ops::Range, sync::Arc};

use ottla_metadata::deleted::{self, Note};
use ottla_protocol::broker::deleted_topics::KeptCopy;
use ottla_storage::broker::directory::kept::KeptReplica;
use ottla_types::{Now, Offset, PartitionIndex, TopicId, Uuid, WallMs, text::counted};
use tracing::{info, warn};

use super::{Directories, Directory, DirectoryError, lost::is_assigned};
use crate::{
    health::{Problem, Severity},
    support::{Summary, with_causes},
};

impl Directories {
    pub(super) fn online_roots(&self) -> impl Iterator<Item = (usize, &Directory)> {
        self.all.iter().enumerate().filter(|(_, it)| it.is_online())
    }

    /// Notes that a topic is purged. Returns the log directories that have replicas of it to erase. No disk access.
    pub(crate) fn note_purge(&self, topic: TopicId) -> Vec<Uuid> {
        let mut holders = Vec::new();
        for (root, directory) in self.online_roots() {
            if !self.kept.of(root, topic, None).is_empty() {
                directory.purged.lock().insert(topic);
                holders.push(directory.id);
            }
        }
        holders
    }

    /// Erases the replicas of purged topics in one log directory, and as many others as the budget requires. With
    /// `now`, it erases the expired ones too, since Apache Kafka and older releases purge nothing as controllers.
    pub(crate) fn review_kept(
        &self,
        directory: &Directory,
        now: Option<Now>,
    ) -> Result<(), DirectoryError> {
        let Some((root, _)) = self.online_roots().find(|(_, it)| it.id == directory.id) else {
            return Ok(());
        };
        let purged = std::mem::take(&mut *directory.purged.lock());
        self.erase_ended(root, &purged, now)
            .inspect_err(|_| directory.purged.lock().extend(&purged))?;
        self.keep_budget(directory);
        Ok(())
    }

    fn erase_ended(
        &self,
        root: usize,
        purged: &BTreeSet<TopicId>,
        now: Option<Now>,
    ) -> Result<(), DirectoryError> {
        let (log_dir, Some(latest)) = (self.at(root)?, self.latest()) else {
            return Ok(());
        };
        let retention_ms = latest.config.deleted_topic_retention_ms();
        let note = |topic: &TopicId| deleted::note(&latest.image, *topic);
        let mut topics = purged.clone();
        if let Some(now) = now.filter(|_| self.may_delete(&latest.image)) {
            let limit = WallMs(now.wall.0.saturating_sub(retention_ms));
            let (old, pinned) = (
                self.kept.deleted_until(root, limit),
                self.kept.review_pins(now.mono),
            );
            topics.extend(
                old.difference(&pinned)
                    .filter(|it| note(it).is_none_or(|it| it.deleted_at <= limit)),
            );
        }
        let mut ended = Vec::from_iter(topics.iter().flat_map(|it| self.kept.of(root, *it, None)));
        // An assigned replica of an undeleted topic needs its copy until its log is opened.
        ended.retain(|replica| {
            let id = (replica.file.topic, replica.directory.partition.partition);
            !is_assigned(&latest.image, id, self.node)
                || self.all.iter().any(|it| it.listed.contains(id))
        });
        // An expiry does not cover the records from after the deletion. An operator's purge raises the note's epoch.
        ended.retain(|replica| {
            let file = replica.file;
            !file.is_newer || note(&file.topic).is_some_and(|it| file.last_epoch <= it.leader_epoch)
        });
        let erased = self.report_error(log_dir, self.kept.erase(root, &ended))?;
        let is_early = |it: Note| it.expires_at.0 < it.deleted_at.0.saturating_add(retention_ms);
        if purged.iter().filter_map(note).any(is_early) {
            // The journal has the bytes of a purged topic until other commits overwrite them, so it is replaced.
            log_dir.journal().give_up();
        }
        let names: Summary = erased.iter().map(|it| &it.directory.partition).collect();
        if let Some(count) = names.count() {
            info!(
                "Erased {} of deleted topics in {} ({names}): they have expired, or were purged.",
                counted(count, "replica"),
                log_dir.path().display()
            );
        }
        Ok(())
    }

    /// The topics with replicas that are neither kept nor deleted yet.
    pub(crate) fn closing_topics(&self) -> BTreeSet<TopicId> {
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

    /// The notice about the kept replicas, if they have any records. It has no figures, since `ottla health` shows one
    /// text for all brokers.
    pub(crate) fn kept_notice(&self) -> Option<Problem> {
        let text = "Deleted topics take disk space until they expire or the space is needed. \
                    `ottla topics --list-deleted` shows their sizes, and `ottla topics --purge --topic NAME` erases one now.";
        let has_records = self
            .online_roots()
            .any(|(root, _)| self.kept.totals(root).1 > 0);
        has_records
            .then(|| Problem::new(Severity::Notice, "deleted topics are kept", text.to_owned()))
    }

    /// A notice for each deleted topic that the budget may not erase.
    pub(crate) fn held_notices(&self) -> impl Iterator<Item = Problem> {
        let topics = BTreeSet::from_iter(
            self.online_roots()
                .flat_map(|(root, _)| self.kept.held_topics(root)),
        );
        topics.into_iter().map(|topic| {
            let text = format!(
                "The deleted topic {topic} stays even on a full disk, because it has records of a loss that was not acknowledged. \
                 `ottla topics --purge --topic {topic}` frees its space."
            );
            Problem::new(Severity::Notice, "a deleted topic has lost records", text).of_topic(&topic)
        })
    }
}

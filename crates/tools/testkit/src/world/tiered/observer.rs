//! Follows all replicas and the committed records of `__remote_log_metadata`, and checks S1 to S4.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use ottla_metadata::{Image, state::ConfigKind};
use ottla_node::Partition;
use ottla_records::{Decompressor, batches};
use ottla_tiering::{Catalogue, METADATA_TOPIC, RemoteSegment, SegmentState};
use ottla_types::{Offset, PartitionIndex, Saturate as _, TopicId, Uuid, WallMs};

use super::committed::{CommittedLog, Visibility};
use crate::world::{World, replicas::batches_between};

pub(super) type PartitionId = (TopicId, PartitionIndex);

/// What is known of one partition.
#[derive(Debug, Default)]
pub(super) struct Observed {
    pub(super) name: String,
    pub(super) log: CommittedLog,
    /// The highest log start of any replica so far.
    pub(super) start: i64,
    /// The highest log start that retention or a DeleteRecords request allows.
    deletable: i64,
    /// The highest local start of any replica that had remote offsets before it.
    local_start: i64,
    /// The offset before which records were only in the store when tiering was turned off.
    forfeited: i64,
    /// The offset of the latest metadata in which the topic was not tiered.
    untiered_at: Option<Offset>,
    /// The local offsets of each machine's replica when it was last seen.
    extents: BTreeMap<usize, Range<i64>>,
}

#[derive(Debug, Default)]
pub(super) struct Observer {
    /// The partitions of the clients' topics, also of deleted ones.
    pub(super) partitions: BTreeMap<PartitionId, Observed>,
    /// The committed state of all uploads.
    pub(super) catalogue: Catalogue,
    /// The next offset of each metadata partition.
    positions: BTreeMap<PartitionIndex, Offset>,
    /// All uploads that were ever started.
    started: BTreeSet<Uuid>,
    /// All uploads that were ever finished.
    pub(super) finished: BTreeMap<Uuid, PartitionId>,
}

/// A setting of a topic in some metadata.
pub(super) fn setting<'a>(image: &'a Image, topic: &str, key: &str) -> Option<&'a str> {
    image.configs().value(ConfigKind::TOPIC, topic, key)
}

/// A numeric setting of a topic, unless it is negative.
pub(super) fn limit(image: &Image, topic: &str, key: &str) -> Option<i64> {
    let value = setting(image, topic, key)?.parse().ok();
    value.filter(|it| *it >= 0)
}

pub(super) fn is_tiered(image: &Image, topic: &str) -> bool {
    setting(image, topic, "remote.storage.enable") == Some("true")
}

impl World {
    /// Checks the replicas of a node.
    pub(super) fn observe(&mut self, place: usize) {
        let (Some(tiering), Some(node)) = (&mut self.tiering, &self.machines[place].node) else {
            return;
        };
        let (observer, image) = (&mut tiering.observer, node.node().image());
        let mut changed = Vec::new();
        for replica in node.node().all_partitions() {
            let id = (replica.topic_id(), replica.index());
            if replica.topic() == METADATA_TOPIC {
                changed.extend(observer.read_metadata(&replica, &tiering.store.stored));
            } else if !replica.topic().starts_with("__") && image.topics().by_id(id.0).is_some() {
                let observed = observer.partitions.entry(id).or_insert_with(|| Observed {
                    name: replica.name().to_string(),
                    ..Observed::default()
                });
                if let Some(name) = observed.follow_extent(&replica, place) {
                    *self.report.counts.entry(name).or_default() += 1;
                }
                observed.copy_committed(&replica);
                observed.follow_markers(&replica);
                observed.allow_retention(&replica, &image, node.now().wall);
                changed.extend(
                    observed
                        .follow_starts(&replica, &image, place)
                        .then_some(id),
                );
            }
        }
        for id in changed {
            if let Some(topic) = self.image.topics().by_id(id.0) {
                observer.check_coverage(id, is_tiered(&self.image, &topic.name));
            }
        }
    }

    /// Notes a DeleteRecords request before it is sent.
    pub(in crate::world) fn allow_deletion(&mut self, topic: &str, index: i32, before: i64) {
        let id = self.image.topics().id_of(topic);
        if let (Some(tiering), Some(id)) = (&mut self.tiering, id)
            && let Some(it) = tiering
                .observer
                .partitions
                .get_mut(&(id, PartitionIndex(index)))
        {
            it.deletable = it.deletable.max(before);
        }
    }

    /// A partition of a topic that exists, once a broker hosts it.
    pub(super) fn observed(&self, topic: &str, index: i32) -> Option<&Observed> {
        let id = self.image.topics().id_of(topic)?;
        self.observer().partitions.get(&(id, PartitionIndex(index)))
    }
}

impl Observed {
    /// The name of a counter, if a replica has left more offsets to the store.
    fn follow_extent(&mut self, replica: &Partition, place: usize) -> Option<&'static str> {
        let log = replica.log();
        let (start, local_start) = (
            log.log_start_offset().0,
            log.tiering().local_start_offset().0,
        );
        let extent = local_start..log.log_end_offset().0;
        let before = self.extents.insert(place, extent)?;
        (local_start > start.max(before.start)).then_some(match local_start > before.end {
            true => "followers that start after the remote part",
            false => "local deletions of uploaded segments",
        })
    }

    fn copy_committed(&mut self, replica: &Partition) {
        let (from, to) = (Offset(self.log.end()), replica.high_watermark());
        if from < to && replica.log().fault().is_none() {
            let (name, local_start) = (&self.name, replica.log().tiering().local_start_offset());
            assert!(
                local_start <= from,
                "S1: {name} has only offsets from {local_start} on, and none from {from} on was committed"
            );
            self.log.append(&batches_between(replica, from, to));
        }
    }

    /// A log that is opened again, as after a move, takes a transaction as ended even if its marker is not committed.
    /// That is safe, since the coordinator has stored the outcome before. The marker must be in that log, though.
    fn follow_markers(&mut self, replica: &Partition) {
        let (log, end) = (replica.log(), Offset(self.log.end()));
        let stable = log.last_stable_offset(replica.high_watermark());
        if self.log.first_open().is_some_and(|it| it < stable.0)
            && log.fault().is_none()
            && log.epoch_at(end.plus(-1)) == self.log.last_epoch
        {
            let uncommitted = batches_between(replica, end, log.log_end_offset());
            self.log.decide_by(&uncommitted);
        }
    }

    /// Notes how far the total retention reaches, by the settings and the clock of one broker.
    fn allow_retention(&mut self, replica: &Partition, image: &Image, now: WallMs) {
        if let Some(ms) = limit(image, replica.topic(), "retention.ms") {
            let from = self.start.max(self.deletable);
            self.deletable = self.log.first_since(from, now.0 - ms).max(self.deletable);
        }
        let bytes = match setting(image, replica.topic(), "retention.bytes") {
            Some(_) => limit(image, replica.topic(), "retention.bytes"),
            // The broker's default applies.
            None => Some(replica.config().retention_bytes).filter(|it| *it >= 0),
        };
        if let Some(bytes) = bytes {
            // Records above the high watermark count towards the size too.
            let (from, to) = (Offset(self.log.end()), replica.log().log_end_offset());
            let is_readable = replica.log().fault().is_none();
            let uncommitted = is_readable.then(|| batches_between(replica, from, to).len());
            let bytes: usize = bytes.saturate();
            let needed = bytes.saturating_sub(uncommitted.unwrap_or(0));
            self.deletable = self.deletable.max(self.log.start_keeping(needed));
        }
    }

    /// Checks the log start of a replica (S2). Returns whether more offsets than before depend on the store.
    fn follow_starts(&mut self, replica: &Partition, image: &Image, place: usize) -> bool {
        let log = replica.log();
        let (start, local_start) = (
            log.log_start_offset().0,
            log.tiering().local_start_offset().0,
        );
        let has_grown = local_start > start.max(self.local_start);
        if has_grown {
            self.local_start = local_start;
        }
        let position = Some(image.position().offset);
        if position > self.untiered_at && !is_tiered(image, replica.topic()) {
            self.untiered_at = position;
            self.forfeited = self.local_start;
        } else if position < self.untiered_at && local_start > start {
            // The broker does not know yet that tiering is off.
            self.forfeited = self.forfeited.max(local_start);
        }
        let allowed = self.start.max(self.deletable).max(self.forfeited);
        assert!(
            start <= allowed,
            "S2: {} starts at offset {start} on node {}, but only records before {allowed} may go",
            self.name,
            place + 1
        );
        self.start = self.start.max(start);
        has_grown
    }
}

impl Observer {
    /// Applies the newly committed records of a metadata partition. Returns the partitions that may have lost a segment.
    fn read_metadata(&mut self, replica: &Partition, stored: &BTreeSet<Uuid>) -> Vec<PartitionId> {
        let position = self.positions.entry(replica.index()).or_insert(Offset(0));
        let end = replica.high_watermark();
        if end <= *position || replica.log().fault().is_some() {
            return Vec::new();
        }
        let bytes = batches_between(replica, std::mem::replace(position, end), end);
        let (mut changed, mut decompressor) = (Vec::new(), Decompressor::new());
        for batch in batches(&bytes) {
            let batch = batch.expect("a whole batch");
            for record in batch.records(&mut decompressor).expect("records") {
                let value = record.expect("a record").value.expect("a value");
                let Some(change) = self.catalogue.apply(value).expect("a valid record") else {
                    continue;
                };
                let (id, partition) = (change.id, (change.topic_id, change.partition));
                tracing::debug!("Segment {id} is in the state {:?}", change.state);
                match change.state {
                    SegmentState::CopyStarted => _ = self.started.insert(id),
                    SegmentState::CopyFinished => {
                        assert!(stored.contains(&id), "S3: segment {id} has no objects");
                        self.finished.insert(id, partition);
                    }
                    _ => changed.push(partition),
                }
            }
        }
        changed
    }

    /// The committed state of an upload; `None` once its deletion has finished.
    pub(super) fn state(&self, segment: &RemoteSegment) -> Option<SegmentState> {
        let log = self
            .catalogue
            .partition(segment.topic_id, segment.partition);
        log?.state(segment.id)
    }

    /// The end of the finished segments that follow each other from `from` on.
    pub(super) fn covered_end(&self, (topic, index): PartitionId, from: i64) -> i64 {
        let log = self.catalogue.partition(topic, index);
        let segments = log.into_iter().flat_map(|it| it.segments());
        let finished = segments.filter(|(_, state)| *state == SegmentState::CopyFinished);
        finished.fold(from, |end, (it, _)| match it.start_offset.0 <= end {
            true => end.max(it.next_offset().0),
            false => end,
        })
    }

    /// Checks S1. By S3 and S4, a finished segment has objects with the right content.
    fn check_coverage(&self, id: PartitionId, is_tiered: bool) {
        let Some(it) = self.partitions.get(&id).filter(|_| is_tiered) else {
            return;
        };
        let end = self.covered_end(id, it.start.max(it.forfeited));
        assert!(
            end >= it.local_start,
            "S1: offset {end} of {} is in no finished segment, and a replica has only offsets from {} on",
            it.name,
            it.local_start
        );
    }

    /// Checks an upload that takes effect (S3, S4).
    pub(super) fn check_upload(&self, segment: &RemoteSegment, bytes: &[u8]) {
        let Observed { name, log, .. } = &self.partitions[&(segment.topic_id, segment.partition)];
        let (id, offsets) = (segment.id, segment.start_offset.0..segment.next_offset().0);
        assert!(
            self.started.contains(&id),
            "S3: the catalogue does not know the upload {id} of {name}"
        );
        assert!(
            offsets.end <= log.end() && log.bytes_in(offsets.clone()) == bytes,
            "S4: the upload {id} differs from the committed offsets {offsets:?} of {name}"
        );
        let mut batches = log.batches_in(offsets.clone()).iter();
        assert!(
            batches.all(|it| it.visibility != Visibility::Open),
            "S4: the offsets {offsets:?} of {name} are uploaded with an open transaction"
        );
    }

    /// Checks a deletion that takes effect (S3).
    pub(super) fn check_deletion(&self, segment: &RemoteSegment) {
        assert!(
            self.state(segment) != Some(SegmentState::CopyFinished),
            "S3: the objects of a finished segment are deleted: {segment:?}"
        );
    }
}

//! [`State`]: the contents of one backup. Times are in ms since 1970.
//!
//! A `read_at` that is not before [`State::time`] is stored as "this round", and is loaded as that time. So a part whose
//! contents are unchanged has the same bytes in every backup.

use std::{collections::BTreeMap, sync::Arc};

use ottla_client::admin::acls::Acl;
use ottla_tiering::RemoteSegment;
use ottla_types::TopicId;

use crate::pack::{PackId, Slot};

/// A cluster at one time.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct State {
    /// The time at which the topics were listed. It is also the name of the object.
    pub(crate) time: i64,
    pub(crate) version: Version,
    /// The time by which the group offsets and log ends had been read.
    pub(crate) cut_ended_at: i64,
    /// The configured time between two backups; 0 before version 3.
    pub(crate) interval_ms: i64,
    /// The number of the round that wrote it; 0 before version 3.
    pub(crate) round: u64,
    /// The packs that have its chunks.
    pub(crate) packs: BTreeMap<PackId, PackInfo>,
    pub(crate) marks: Vec<Mark>,
    /// No producer of the cluster had this id or a higher one.
    pub(crate) next_producer_id: Option<i64>,
    /// The value of `ottla.restore.schema.id.floor`; 0 if it is not set.
    pub(crate) schema_id_floor: i32,
    /// The last batches of the topics that store group offsets, by name and partition.
    pub(crate) coordinator_anchors: BTreeMap<(String, i32), Anchor>,
    pub(crate) topics: Vec<Topic>,
    pub(crate) acls: Option<Part<Vec<Acl>>>,
    pub(crate) quotas: Option<Part<Vec<Quota>>>,
    /// The last time at which all groups could be listed.
    pub(crate) groups_listed_at: Option<i64>,
    pub(crate) groups: Vec<Group>,
    pub(crate) group_settings: Option<Part<GroupSettings>>,
}

/// The settings of each group that has any, by its id.
pub(crate) type GroupSettings = BTreeMap<String, BTreeMap<String, String>>;

/// The format in which a state was stored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Version {
    /// One object, which names no segments and has no marks.
    V1 = 1,
    /// An object for each part and each chunk.
    V2 = 2,
    /// Parts and small chunks share packs.
    #[default]
    V3 = 3,
}

/// The rounds whose records are merged with each other. Each level has four times as many as the level below.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Window {
    /// The level, which is 0 for a single round.
    pub(crate) level: u32,
    pub(crate) first_round: u64,
}

/// The facts about a pack of chunks that decide when it is merged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct PackInfo {
    pub(crate) window: Window,
    /// The size of all chunks that were written to it.
    pub(crate) bytes: u64,
}

/// A reason why a backup is not a complete and consistent copy of a healthy cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Mark {
    pub(crate) kind: MarkKind,
    /// `None` if it concerns all topics, or a part of the cluster.
    pub(crate) topic: Option<TopicId>,
    /// `None` if it concerns all partitions.
    pub(crate) partition: Option<i32>,
    /// The time of the first backup with this mark.
    pub(crate) since: i64,
    /// The time of the last backup before the damage. Thinning does not remove that backup.
    pub(crate) last_good: Option<i64>,
    /// What happened, as a clause for the user without the topic and the partition.
    pub(crate) detail: String,
}

impl Mark {
    /// The detail of the unproved cut of a link's copy. No other backup is better in that respect.
    pub(crate) const OF_COPY: &str =
        "it is a link's copy, which may have only a part of the source's newest transactions";
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MarkKind {
    /// The cluster has lost records, or replaced them with others.
    RecordsLost = 1,
    /// A restore into the cluster had not finished.
    UnfinishedRestore = 2,
    /// A part could not be read, and has the contents of an earlier backup.
    Stale = 3,
    /// The backup lacks something that the cluster had.
    Incomplete = 4,
    /// A transaction may be committed in only some partitions.
    UnprovedCut = 5,
}

impl MarkKind {
    /// Its name in text and JSON.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::RecordsLost => "records-lost",
            Self::UnfinishedRestore => "unfinished-restore",
            Self::Stale => "stale",
            Self::Incomplete => "incomplete",
            Self::UnprovedCut => "unproved-cut",
        }
    }
}

/// A value, and the time by which it had been read. If that is before the state's time, a later read has failed (B2).
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Part<T> {
    pub(crate) read_at: i64,
    pub(crate) value: T,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Topic {
    pub(crate) name: String,
    pub(crate) id: TopicId,
    pub(crate) replication_factor: i16,
    /// Whether all its batches are copied to chunks.
    pub(crate) is_copied: bool,
    /// Whether it is the topic of the schema registry.
    pub(crate) is_registry: bool,
    pub(crate) settings: Option<Part<Settings>>,
    pub(crate) partitions: Vec<Partition>,
}

impl Topic {
    pub(crate) fn chunks(&self) -> impl Iterator<Item = &Chunk> {
        let sets = self
            .partitions
            .iter()
            .flat_map(|it| it.set.iter().chain(&it.next_set));
        sets.flat_map(|it| &it.chunks)
    }

    /// Whether its new records are known to reach the bucket neither as segments nor as chunks.
    pub(crate) fn is_unprotected(&self) -> bool {
        let settings = self.settings.as_ref();
        !self.is_copied && settings.is_some_and(|it| !it.value.is_uploaded())
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Settings {
    /// The settings of the topic itself.
    pub(crate) own: BTreeMap<String, String>,
    /// The brokers' defaults for the [`Settings::INHERITED`] keys that the topic does not set.
    pub(crate) inherited: BTreeMap<String, String>,
}

impl Settings {
    /// The keys that decide which records a topic keeps and accepts. Another cluster may have other defaults.
    pub(crate) const INHERITED: [&str; 10] = [
        "cleanup.policy",
        "delete.retention.ms",
        "local.retention.bytes",
        "local.retention.ms",
        "max.compaction.lag.ms",
        "max.message.bytes",
        "message.timestamp.type",
        "min.compaction.lag.ms",
        "retention.bytes",
        "retention.ms",
    ];

    pub(crate) fn get(&self, key: &str) -> Option<&str> {
        let value = self.own.get(key).or_else(|| self.inherited.get(key));
        value.map(|it| it.trim())
    }

    pub(crate) fn is_compacted(&self) -> bool {
        let policies = self.get("cleanup.policy").unwrap_or_default();
        policies.split(',').any(|it| it.trim() == "compact")
    }

    pub(crate) fn is_on(&self, key: &str) -> bool {
        self.get(key)
            .is_some_and(|it| it.eq_ignore_ascii_case("true"))
    }

    pub(crate) fn is_tiered(&self) -> bool {
        self.is_on("remote.storage.enable")
    }

    pub(crate) fn is_uploaded(&self) -> bool {
        self.is_tiered() && !self.is_on("remote.log.copy.disable")
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Partition {
    /// The time of the first backup that listed it.
    pub(crate) seen_at: i64,
    /// The time of the last backup in which the log did not continue the previous one. Two backups have the same history
    /// of the log if this is equal. It is 0 in version 1.
    pub(crate) history_since: i64,
    pub(crate) bounds: Option<Part<Bounds>>,
    /// The remote segments, in ascending order of their ranges, which do not overlap.
    pub(crate) segments: Vec<NamedSegment>,
    /// The last batch that was seen in the log.
    pub(crate) anchor: Option<Anchor>,
    /// The batches that no segment has.
    pub(crate) set: Option<ChunkSet>,
    /// A new full set that has not reached the log end yet. It then replaces `set`.
    pub(crate) next_set: Option<ChunkSet>,
}

/// A remote segment, of which the backup uses the offsets from `start` up to `end`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NamedSegment {
    pub(crate) segment: Arc<RemoteSegment>,
    pub(crate) start: i64,
    pub(crate) end: i64,
}

/// A batch by which a later round recognizes the history of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Anchor {
    pub(crate) base_offset: i64,
    pub(crate) last_offset: i64,
    pub(crate) leader_epoch: i32,
    pub(crate) crc: u32,
    /// The number of its records, which compaction may lower.
    pub(crate) records: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bounds {
    pub(crate) start: i64,
    /// The high watermark.
    pub(crate) end: i64,
    pub(crate) leader_epoch: i32,
}

/// The batches of one pass over a log, from its start on. Chunks of two sets must never be mixed: the later set may lack the
/// tombstone of a record that the earlier set has.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ChunkSet {
    pub(crate) started_at: i64,
    /// The set has everything that was in the log at this time.
    pub(crate) read_at: i64,
    /// The last time at which a read found that compaction had removed records; 0 for never.
    pub(crate) compacted_at: i64,
    pub(crate) next_offset: i64,
    /// The leader epoch of the last batch; -1 if there is none.
    pub(crate) last_epoch: i32,
    /// The leader epoch of the partition at the last read.
    pub(crate) checked_epoch: i32,
    /// Whether its first pass took longer than `delete.retention.ms`, while compaction removed records.
    pub(crate) may_lack_tombstones: bool,
    /// The size of the set when it first reached the log end.
    pub(crate) full_size: u64,
    pub(crate) chunks: Vec<Chunk>,
}

impl ChunkSet {
    pub(crate) fn size(&self) -> u64 {
        let sizes = self.chunks.iter().map(|it| it.size);
        sizes.fold(0, u64::saturating_add)
    }
}

/// All batches that the log had from `start` up to `end`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Chunk {
    /// The name of its own object; empty if it is in a pack.
    pub(crate) name: String,
    pub(crate) slot: Option<Slot>,
    pub(crate) start: i64,
    pub(crate) end: i64,
    pub(crate) size: u64,
    /// The CRC-32C of the batches.
    pub(crate) checksum: u32,
    /// The id of the key pair that sealed it; `None` if it is not encrypted, or was written in version 1.
    pub(crate) key_pair: Option<String>,
}

impl Chunk {
    /// The name of its own object, or its pack and its position there.
    pub(crate) fn label(&self) -> String {
        self.slot.map_or_else(
            || self.name.clone(),
            |it| format!("{}@{}", it.pack, it.position),
        )
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Quota {
    /// The type of each part of the entity, and its name unless it is the default.
    pub(crate) entity: BTreeMap<String, Option<String>>,
    pub(crate) values: BTreeMap<String, f64>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Group {
    pub(crate) id: String,
    pub(crate) is_share: bool,
    pub(crate) offsets: Part<Vec<GroupOffset>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct GroupOffset {
    pub(crate) topic: TopicId,
    pub(crate) partition: i32,
    pub(crate) offset: i64,
    pub(crate) metadata: String,
}

impl State {
    pub(crate) fn topic(&self, id: TopicId) -> Option<&Topic> {
        self.topics.iter().find(|it| it.id == id)
    }

    pub(crate) fn chunks(&self) -> impl Iterator<Item = &Chunk> {
        self.topics.iter().flat_map(Topic::chunks)
    }

    pub(crate) fn segments(&self) -> impl Iterator<Item = &NamedSegment> {
        let partitions = self.topics.iter().flat_map(|it| &it.partitions);
        partitions.flat_map(|it| &it.segments)
    }

    /// The time by which its group offsets and log ends had been read.
    pub(crate) fn last_read(&self) -> i64 {
        let groups = self.groups.iter().map(|it| it.offsets.read_at);
        let partitions = self.topics.iter().flat_map(|it| &it.partitions);
        let bounds = partitions.filter_map(|it| Some(it.bounds.as_ref()?.read_at));
        groups.chain(bounds).fold(self.time, i64::max)
    }

    /// The time of the oldest part; `None` if a part of the cluster was never read. A part of a partition that was never read
    /// counts from the time at which the partition appeared.
    pub(crate) fn complete_at(&self) -> Option<i64> {
        let mut oldest = self.time.min(self.groups_listed_at?);
        oldest = oldest.min(self.acls.as_ref()?.read_at);
        oldest = oldest.min(self.quotas.as_ref()?.read_at);
        for group in &self.groups {
            oldest = oldest.min(group.offsets.read_at);
        }
        for topic in &self.topics {
            for partition in &topic.partitions {
                let times = [
                    topic.settings.as_ref().map(|it| it.read_at),
                    partition.bounds.as_ref().map(|it| it.read_at),
                    match &partition.set {
                        None if !topic.is_copied => Some(self.time),
                        set => set.as_ref().map(|it| it.read_at),
                    },
                ];
                let times = times.map(|it| it.unwrap_or(partition.seen_at));
                oldest = times.into_iter().fold(oldest, i64::min);
            }
        }
        Some(oldest)
    }
}

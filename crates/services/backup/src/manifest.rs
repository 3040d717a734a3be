//! The stored form of a [`State`]: a [`Root`], and the parts that it names.
//!
//! ```text
//! Root ─┬─► ACLs, quotas, GroupsPart
//!       └─► TopicPart ─► Page ─► segments and chunks
//! ```
//! A part is named by the digest of its contents, and by its slot in a pack. Later backups share it until its contents change.
//! If they return, they get a new slot, so no backup revives an object that is being pruned.

use std::{collections::BTreeMap, sync::Arc};

use ottla_types::{Saturate, TopicId, Uuid};
use sha2::{Digest as _, Sha256};

use crate::{
    pack::{PackId, Slot},
    state::{
        Anchor, Chunk, Group, GroupOffset, GroupSettings, Mark, NamedSegment, PackInfo, Part,
        State, Topic, Version,
    },
};

/// The stored value of a `read_at` that is not before the time of its state.
pub(crate) const THIS_ROUND: i64 = -1;

/// The topic to which something belongs; `None` for the cluster.
pub(crate) type Folder = Option<TopicId>;
pub(crate) type Place = (Folder, PartName);
/// An object as the pruner knows it: its topic, unless it is shared, and the hash of its name. A collision only keeps an object
/// for longer.
pub(crate) type ObjectHash = (Folder, u64);

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Root {
    pub(crate) time: i64,
    pub(crate) version: Version,
    pub(crate) cut_ended_at: i64,
    pub(crate) interval_ms: i64,
    pub(crate) round: u64,
    pub(crate) packs: BTreeMap<PackId, PackInfo>,
    pub(crate) marks: Vec<Mark>,
    pub(crate) next_producer_id: Option<i64>,
    pub(crate) schema_id_floor: i32,
    pub(crate) coordinator_anchors: BTreeMap<(String, i32), Anchor>,
    pub(crate) topics: Vec<TopicEntry>,
    pub(crate) acls: Option<Part<PartName>>,
    pub(crate) quotas: Option<Part<PartName>>,
    pub(crate) groups: PartName,
    /// The id of the key pair that has sealed all its parts.
    pub(crate) key_pair: Option<String>,
    /// The key of the digests. It is secret under encryption, so that a name does not confirm a guess of the contents.
    pub(crate) salt: Uuid,
    /// The time for which backups have been written, without outages and jumps of the clock.
    pub(crate) running_ms: i64,
    /// The times of earlier backups that thinning must not remove.
    pub(crate) pins: Vec<i64>,
    /// A random number, which tells it from another job's root of the same time.
    pub(crate) nonce: Uuid,
    /// The backup that it continues; `None` if that could not be read whole.
    pub(crate) predecessor: Option<Predecessor>,
    pub(crate) departed: Vec<Departed>,
    /// The contents of a state of version 1, which has no parts.
    pub(crate) whole: Option<Arc<State>>,
}

/// The difference from the previous backup. It saves the pruner from reading the parts of that one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Predecessor {
    pub(crate) time: i64,
    pub(crate) nonce: Uuid,
    /// The objects that it names and its successor does not.
    pub(crate) dropped: Vec<ObjectHash>,
}

/// A deleted topic whose bytes may still be in packs of the backup. An erasure finds its id here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Departed {
    pub(crate) name: String,
    pub(crate) id: TopicId,
    /// The time of the first backup without it.
    pub(crate) time: i64,
}

/// The summary of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct TopicEntry {
    pub(crate) name: String,
    pub(crate) id: TopicId,
    pub(crate) is_registry: bool,
    /// Whether the backup is meant to have its records.
    pub(crate) has_records: bool,
    pub(crate) partitions: i32,
    /// The number of offsets between the log starts and the log ends.
    pub(crate) offsets: i64,
    /// The size of its named segments and chunks.
    pub(crate) bytes: u64,
    /// The time of the last backup before the latest mass removal of its records.
    pub(crate) before_removal: Option<i64>,
    /// The time of the last backup that found its retention shortened.
    pub(crate) shortened_at: Option<i64>,
    /// The time from which its mass removals may again pin the full number of backups in a row.
    pub(crate) pins_free_at: i64,
    pub(crate) part: PartName,
    /// Whether the copy of a partition may lack tombstones; false in version 2.
    pub(crate) may_lack_tombstones: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PartName {
    pub(crate) time: i64,
    pub(crate) digest: Uuid,
    /// `None` in version 2, where each part is an object.
    pub(crate) slot: Option<Slot>,
}

/// The groups without their offsets, which are in the parts of the topics.
#[derive(Debug, Default)]
pub(crate) struct GroupsPart {
    pub(crate) listed_at: Option<i64>,
    pub(crate) groups: Vec<Group>,
    pub(crate) settings: Option<Part<GroupSettings>>,
}

#[derive(Debug)]
pub(crate) struct TopicPart {
    /// The topic without its segments and chunks.
    pub(crate) topic: Topic,
    pub(crate) runs: Vec<Run>,
    pub(crate) offsets: Vec<TopicOffsets>,
}

/// Consecutive segments or chunks of a partition.
#[derive(Debug)]
pub(crate) struct Run {
    pub(crate) partition: i32,
    /// Whether its chunks are those of `next_set`.
    pub(crate) is_next: bool,
    pub(crate) inline: Page,
    /// The part that has the items, unless they are inline.
    pub(crate) page: Option<PartName>,
}

/// The items of a [`Run`]. A stored segment lacks its topic, which is that of the folder.
#[derive(Clone, Debug, Default)]
pub(crate) struct Page {
    pub(crate) segments: Vec<NamedSegment>,
    pub(crate) chunks: Vec<Chunk>,
}

/// The offsets of one group in one topic.
#[derive(Debug)]
pub(crate) struct TopicOffsets {
    pub(crate) group: String,
    pub(crate) is_share: bool,
    pub(crate) offsets: Vec<GroupOffset>,
}

/// The first 128 bits of the SHA-256 of `salt` and `contents`.
pub(crate) fn digest(salt: Uuid, contents: &[u8]) -> Uuid {
    let hash = Sha256::new().chain_update(salt.0).chain_update(contents);
    let hash = hash.finalize();
    Uuid(std::array::from_fn(|index| hash[index]))
}

impl Root {
    /// The root of `state`, as yet without the names of its parts.
    pub(crate) fn of(state: &State) -> Self {
        Self {
            time: state.time,
            version: state.version,
            cut_ended_at: state.cut_ended_at,
            interval_ms: state.interval_ms,
            round: state.round,
            packs: state.packs.clone(),
            marks: state.marks.clone(),
            next_producer_id: state.next_producer_id,
            schema_id_floor: state.schema_id_floor,
            coordinator_anchors: state.coordinator_anchors.clone(),
            topics: state.topics.iter().map(TopicEntry::of).collect(),
            ..Self::default()
        }
    }

    /// The parts that it names itself.
    pub(crate) fn parts(&self) -> impl Iterator<Item = Place> {
        let access = self.acls.iter().chain(&self.quotas).map(|it| it.value);
        let cluster = access.chain([self.groups]).map(|it| (None, it));
        let topics = self.topics.iter().map(|it| (Some(it.id), it.part));
        cluster.chain(topics).filter(|_| self.whole.is_none())
    }
}

impl TopicEntry {
    fn of(topic: &Topic) -> Self {
        let partitions = || topic.partitions.iter();
        let bounds = partitions().flat_map(|it| &it.bounds);
        let offsets = bounds.map(|it| it.value.end.saturating_sub(it.value.start));
        let segments = partitions().flat_map(|it| &it.segments);
        let sets = partitions().flat_map(|it| &it.set).map(|it| it.size());
        let sizes = segments.map(|it| it.segment.size).chain(sets);
        Self {
            name: topic.name.clone(),
            id: topic.id,
            is_registry: topic.is_registry,
            has_records: !topic.is_unprotected(),
            partitions: topic.partitions.len().saturate(),
            offsets: offsets.fold(0, i64::saturating_add),
            may_lack_tombstones: partitions()
                .flat_map(|it| &it.set)
                .any(|it| it.may_lack_tombstones),
            bytes: sizes.fold(0, u64::saturating_add),
            ..Self::default()
        }
    }
}

impl GroupsPart {
    pub(crate) fn read_times(&mut self) -> impl Iterator<Item = &mut i64> {
        let groups = self.groups.iter_mut().map(|it| &mut it.offsets.read_at);
        let settings = self.settings.iter_mut().map(|it| &mut it.read_at);
        groups.chain(settings).chain(&mut self.listed_at)
    }
}

impl TopicPart {
    pub(crate) fn read_times(&mut self) -> impl Iterator<Item = &mut i64> {
        let settings = self.topic.settings.iter_mut().map(|it| &mut it.read_at);
        settings.chain(self.topic.partitions.iter_mut().flat_map(|partition| {
            let sets = partition.set.iter_mut().chain(&mut partition.next_set);
            let bounds = partition.bounds.iter_mut().map(|it| &mut it.read_at);
            sets.map(|it| &mut it.read_at).chain(bounds)
        }))
    }
}

//! The saved offsets of deleted topics, which return when their topic is undeleted.
//!
//! Responsible for moving offsets between their groups and the saved records, by the state of their topic. Not
//! responsible for share groups, whose state stays in place while a topic is kept.
//!
//! V1  an offset is saved in the batch that deletes it, and restored in the batch that deletes its saved record
//! V2  a transaction that was open at the deletion still decides the saved value
//! V3  a restored offset never replaces one that was committed since
//! V4  a saved offset stays in memory until the deletion of its record is committed

mod record;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_protocol::broker::saved_offsets::SavedGroup;
use ottla_types::{Mono, Now, Offset, ProducerId, Saturate, TopicId, Uuid, WallMs};
use ottla_wire::EncodeError;

pub use record::is_saved_offset;

use crate::{
    classic::group::Group,
    coordinator::{Coordinator, GroupKind},
    journal::{Continuation, Effects, Write},
    offsets::{CommittedOffset, Entry, OffsetKey},
    record::{KeyValue, RecordFault, offset_record, offset_tombstone},
};

/// The size at which a batch is appended.
const BATCH_BYTES: usize = 32 << 10;
/// The lowest topic id. Ids are ordered as two signed numbers.
const LOWEST_ID: TopicId = Uuid([0x80, 0, 0, 0, 0, 0, 0, 0, 0x80, 0, 0, 0, 0, 0, 0, 0]);
/// The pause after a failed append.
const RETRY: Duration = Duration::from_secs(1);

/// The state of a topic id in the cluster's metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TopicState {
    /// The topic exists under this name.
    Live(Arc<str>),
    /// The topic is deleted, and can be undeleted.
    Kept,
    /// The topic is deleted for good.
    Purged,
    /// The metadata does not mention the id.
    Unknown,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SavedKey {
    group: Arc<str>,
    topic: TopicId,
    partition: i32,
}

#[derive(Clone, Debug, Default, PartialEq)]
struct SavedOffset {
    /// The topic's name at the deletion.
    topic_name: Arc<str>,
    value: Option<CommittedOffset>,
    /// The values of open transactions, oldest first (V2).
    undecided: Vec<(ProducerId, CommittedOffset)>,
    stage: Stage,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Stage {
    /// The offset's saved record is missing or out of date.
    #[default]
    Changed,
    Written,
    /// The deletion of the offset's saved record is not committed yet.
    Leaving,
}

/// The saved offsets of one coordinator.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct SavedOffsets {
    entries: BTreeMap<SavedKey, SavedOffset>,
    /// The keys of the entries, by topic.
    by_topic: BTreeMap<TopicId, BTreeSet<SavedKey>>,
    /// The topics whose entries the next review must visit, although the topic has not changed.
    due: BTreeSet<TopicId>,
    /// The entries with a value in each producer's open transaction.
    open: BTreeMap<ProducerId, BTreeSet<SavedKey>>,
    /// The time from which `review_offsets` has work, although no topic has changed.
    review_at: Option<Mono>,
}

impl SavedOffsets {
    /// Indexes the key of an entry that is about to be added or changed.
    fn index(&mut self, key: &SavedKey) {
        self.by_topic
            .entry(key.topic)
            .or_default()
            .insert(key.clone());
        self.due.insert(key.topic);
    }

    fn remove(&mut self, key: &SavedKey) {
        self.entries.remove(key);
        if let Some(keys) = self.by_topic.get_mut(&key.topic)
            && keys.remove(key)
            && keys.is_empty()
        {
            self.by_topic.remove(&key.topic);
            self.due.remove(&key.topic);
        }
    }

    fn keys_of(&self, topic: TopicId) -> impl Iterator<Item = &SavedKey> {
        self.by_topic.get(&topic).into_iter().flatten()
    }

    /// Copies the values of a group's offset.
    fn absorb(&mut self, key: &SavedKey, name: &Arc<str>, entry: &Entry) -> &mut SavedOffset {
        let is_own = |it: &CommittedOffset| [key.topic, TopicId::ZERO].contains(&it.topic_id);
        self.index(key);
        let saved = self.entries.entry(key.clone()).or_default();
        saved.topic_name = Arc::clone(name);
        if let Some(value) = entry.latest().filter(|it| is_own(it)) {
            saved.value = Some(value.clone());
            saved.undecided.clear();
        }
        for (producer, value) in entry.undecided().filter(|it| is_own(it.1)) {
            saved.undecided.push((producer, value.clone()));
            self.open.entry(producer).or_default().insert(key.clone());
        }
        saved
    }

    /// Applies the end of a transaction (V2).
    pub(crate) fn complete(&mut self, producer: ProducerId, is_commit: bool) {
        for key in self.open.remove(&producer).unwrap_or_default() {
            let Some(saved) = self.entries.get_mut(&key) else {
                continue;
            };
            let last = saved.undecided.iter().rposition(|it| it.0 == producer);
            if let Some(last) = last.filter(|_| is_commit) {
                saved.value = saved.undecided.drain(..=last).next_back().map(|it| it.1);
            }
            saved.undecided.retain(|it| it.0 != producer);
            if saved.stage == Stage::Written {
                saved.stage = Stage::Changed;
            }
            self.due.insert(key.topic);
            self.review_at = Some(Mono::default());
        }
    }

    /// Schedules a review if a commit concerns a saved offset. A commit that was admitted before its topic's deletion
    /// may arrive after it.
    pub(crate) fn note_commit(&mut self, key: &OffsetKey, topic: TopicId) {
        if !self.entries.is_empty() && self.entries.contains_key(&SavedKey::of(key, topic)) {
            self.review_at = Some(Mono::default());
        }
    }

    /// Applies the commit of an append that deletes the records of `keys` (V4).
    pub(crate) fn confirm(&mut self, keys: &[SavedKey]) {
        for key in keys {
            if (self.entries.get(key)).is_some_and(|it| it.stage == Stage::Leaving) {
                self.remove(key);
            }
        }
    }

    /// Applies the failure of an append that writes or deletes the records of `keys`.
    pub(crate) fn revert(&mut self, now: Mono, keys: &[SavedKey]) {
        for key in keys {
            if let Some(saved) = self.entries.get_mut(key) {
                saved.stage = Stage::Changed;
                self.due.insert(key.topic);
                self.review_at = Some(now + RETRY);
            }
        }
    }
}

impl SavedKey {
    fn of(key: &OffsetKey, topic: TopicId) -> Self {
        Self {
            group: Arc::clone(&key.group),
            topic,
            partition: key.partition,
        }
    }

    fn under(&self, name: Arc<str>) -> OffsetKey {
        OffsetKey {
            group: Arc::clone(&self.group),
            topic: name,
            partition: self.partition,
        }
    }
}

/// The next append of a review.
#[derive(Default)]
struct Batch {
    records: Vec<Result<KeyValue, EncodeError>>,
    bytes: usize,
    effects: Effects,
}

impl Batch {
    fn push(&mut self, record: Result<KeyValue, EncodeError>) {
        if let Ok((key, value)) = &record {
            self.bytes += key.len() + value.as_ref().map_or(0, Vec::len);
        }
        self.records.push(record);
    }

    fn write(&mut self, key: &SavedKey, saved: &mut SavedOffset) {
        saved.stage = Stage::Written;
        self.push(record::encode(key, Some(saved)));
        self.effects.saved.push(key.clone());
    }
}

/// The methods of a [`Coordinator`] that keep the offsets of deleted topics while those can be undeleted.
pub trait DeletedTopics {
    /// Saves the offsets of kept topics, restores those of undeleted topics, and deletes those of purged ones.
    /// Some records of offsets have no topic id, so `deleted_since` finds the topic that had a name at the time of a
    /// commit, if it was deleted since. `changed` has the topics whose state may differ from the last review, or is `None` for all.
    ///
    /// The coordinator must be loaded, and `state_of` at least as new as the metadata of all earlier coordinators.
    fn review_offsets(
        &mut self,
        now: Now,
        changed: Option<&[TopicId]>,
        deleted_since: &dyn Fn(&str, WallMs) -> Option<TopicId>,
        state_of: &mut dyn FnMut(TopicId) -> TopicState,
    );

    /// The time from which [`review_offsets`](Self::review_offsets) must be called, even if no topic changes.
    #[must_use]
    fn next_offset_review(&self) -> Option<Mono>;

    /// Whether a group has saved offsets in a topic.
    #[must_use]
    fn has_saved_offsets(&self, group: &str, topic: TopicId) -> bool;

    /// The topics for which a group has saved offsets.
    #[must_use]
    fn saved_topics(&self, group: &str) -> BTreeSet<TopicId>;

    /// The groups with saved offsets in a topic, and the share groups with a state in it.
    #[must_use]
    fn saved_groups(&self, topic: TopicId) -> Vec<SavedGroup>;
}

impl DeletedTopics for Coordinator {
    fn review_offsets(
        &mut self,
        now: Now,
        changed: Option<&[TopicId]>,
        deleted_since: &dyn Fn(&str, WallMs) -> Option<TopicId>,
        state_of: &mut dyn FnMut(TopicId) -> TopicState,
    ) {
        self.saved.review_at = None;
        self.cancel_resets_without_topic(now, |id| matches!(state_of(id), TopicState::Live(_)));
        let batch = &mut Batch::default();
        for (key, kept) in self.offsets_without_topic(deleted_since, state_of) {
            let entry = self.offsets.entry(&key.group, &key.topic, key.partition);
            if let Some((topic, entry)) = kept.zip(entry) {
                let saved_key = SavedKey::of(&key, topic);
                batch.write(&saved_key, self.saved.absorb(&saved_key, &key.topic, entry));
            }
            batch.push(offset_tombstone(key.borrowed()));
            self.offsets.put(&key, self.journal.next_write(), None);
            batch.effects.offsets.push(key);
            self.append_if_full(now, batch);
        }
        self.append_batch(now, batch);
        let mut topics = std::mem::take(&mut self.saved.due);
        match changed {
            Some(changed) => topics.extend(changed),
            None => topics.extend(self.saved.by_topic.keys()),
        }
        let keys = topics.iter().flat_map(|it| self.saved.keys_of(*it));
        for key in BTreeSet::from_iter(keys.cloned()) {
            let state = state_of(key.topic);
            self.review_saved(now, key, state, batch);
            self.append_if_full(now, batch);
        }
        self.append_batch(now, batch);
        self.fail_unwritable(now);
    }

    fn next_offset_review(&self) -> Option<Mono> {
        self.saved.review_at
    }

    fn has_saved_offsets(&self, group: &str, topic: TopicId) -> bool {
        self.saved.keys_of(topic).any(|it| *it.group == *group)
    }

    fn saved_topics(&self, group: &str) -> BTreeSet<TopicId> {
        if self.saved.entries.is_empty() {
            return BTreeSet::new();
        }
        let first = SavedKey {
            group: group.into(),
            topic: LOWEST_ID,
            partition: i32::MIN,
        };
        let keys = self.saved.entries.range(first..).map(|it| it.0);
        let own = keys.take_while(|it| *it.group == *group);
        own.map(|it| it.topic).collect()
    }

    fn saved_groups(&self, topic: TopicId) -> Vec<SavedGroup> {
        let mut counts = BTreeMap::<(&str, bool), usize>::new();
        for key in self.saved.keys_of(topic) {
            if self.kind(&key.group) != GroupKind::Share {
                *counts.entry((&key.group, false)).or_default() += 1;
            }
        }
        for group in self.share_groups.iter() {
            let count = group
                .latest()
                .partitions
                .initialized
                .of_topic(topic)
                .count();
            counts.extend((count > 0).then_some(((&*group.id, true), count)));
        }
        let groups = counts
            .into_iter()
            .map(|((id, is_share), count)| SavedGroup {
                id: id.to_owned(),
                is_share,
                has_members: self.is_empty(id) == Some(false),
                partitions: count.saturate(),
            });
        groups.collect()
    }
}

impl Coordinator {
    /// The offsets that must leave their groups, each with its topic's id if it is to be saved.
    fn offsets_without_topic(
        &self,
        deleted_since: &dyn Fn(&str, WallMs) -> Option<TopicId>,
        state_of: &mut dyn FnMut(TopicId) -> TopicState,
    ) -> Vec<(OffsetKey, Option<TopicId>)> {
        let mut found = Vec::new();
        let groups = self.offsets.groups();
        let topics = groups.flat_map(|(group, topics)| topics.iter().map(move |it| (group, it)));
        for (group, (name, entries)) in topics {
            for (&partition, entry) in entries {
                let newest = entry
                    .undecided()
                    .last()
                    .map(|it| it.1)
                    .or_else(|| entry.latest());
                let removed = || deleted_since(name, WallMs(newest?.commit_timestamp));
                let id = match newest.map(|it| it.topic_id) {
                    Some(TopicId::ZERO) => removed(),
                    id => id,
                };
                let kept = match id.map(&mut *state_of) {
                    None => continue,
                    Some(TopicState::Live(current)) if current == *name => continue,
                    Some(TopicState::Unknown) if removed().is_none() => continue,
                    Some(TopicState::Live(_) | TopicState::Kept) => id,
                    Some(TopicState::Purged | TopicState::Unknown) => None,
                };
                let (group, topic) = (Arc::clone(group), Arc::clone(name));
                found.push((
                    OffsetKey {
                        group,
                        topic,
                        partition,
                    },
                    kept,
                ));
            }
        }
        found
    }

    fn review_saved(&mut self, now: Now, key: SavedKey, state: TopicState, batch: &mut Batch) {
        let saved = self.saved.entries.get_mut(&key);
        let Some(saved) = saved.filter(|it| it.stage != Stage::Leaving) else {
            return;
        };
        let restored = match state {
            TopicState::Live(name) if saved.undecided.is_empty() => {
                saved.value.clone().map(|value| (key.under(name), value))
            }
            TopicState::Live(_) | TopicState::Kept => {
                if saved.stage == Stage::Changed {
                    batch.write(&key, saved);
                }
                return;
            }
            TopicState::Purged | TopicState::Unknown => None,
        };
        saved.stage = Stage::Leaving;
        if let Some((offset_key, value)) = restored {
            // The retention of the offset starts again.
            let value = CommittedOffset {
                commit_timestamp: now.wall.0,
                expire_timestamp: None,
                topic_id: key.topic,
                ..value
            };
            self.restore_offset(now, offset_key, value, batch);
        }
        batch.push(record::encode(&key, None));
        batch.effects.released.push(key);
    }

    fn restore_offset(
        &mut self,
        now: Now,
        key: OffsetKey,
        value: CommittedOffset,
        batch: &mut Batch,
    ) {
        let entry = self.offsets.entry(&key.group, &key.topic, key.partition);
        let mut values = entry
            .into_iter()
            .flat_map(|it| it.undecided().map(|it| it.1).chain(it.latest()));
        let is_superseded = values.any(|it| it.topic_id == value.topic_id);
        drop(values);
        let kind = self.kind(&key.group);
        if is_superseded || kind == GroupKind::Share {
            return;
        }
        // The group may have expired while it had no offsets. It gets a new batch, since an append can create only one group.
        if kind == GroupKind::Missing {
            self.append_batch(now, batch);
            let mut group = Group::new(Arc::clone(&key.group), now.wall);
            group.created_by = Some(self.journal.next_write());
            self.groups.insert(Arc::clone(&key.group), group);
            batch.effects.created = Some(Arc::clone(&key.group));
        }
        batch.push(offset_record(key.borrowed(), &value.to_record()));
        self.offsets
            .put(&key, self.journal.next_write(), Some(value));
        batch.effects.offsets.push(key);
    }

    fn append_if_full(&mut self, now: Now, batch: &mut Batch) {
        if batch.bytes >= BATCH_BYTES {
            self.append_batch(now, batch);
        }
    }

    fn append_batch(&mut self, now: Now, batch: &mut Batch) {
        let Batch {
            records, effects, ..
        } = std::mem::take(batch);
        if !records.is_empty() {
            self.split(now).1.append(Write {
                records: records.into_iter().collect(),
                transaction: None,
                effects,
                then: Continuation::Nothing,
            });
        }
    }

    /// Replays the record of a saved offset.
    pub(crate) fn load_saved(
        &mut self,
        key: &[u8],
        value: Option<&[u8]>,
        offset: Offset,
    ) -> Result<(), RecordFault> {
        let (key, stored) = record::decode(key, value, offset)?;
        let Some(stored) = stored else {
            self.saved.remove(&key);
            return Ok(());
        };
        let name = stored.topic_name;
        self.saved.index(&key);
        let saved = self.saved.entries.entry(key.clone()).or_default();
        (saved.topic_name, saved.value) = (Arc::clone(&name), stored.value);
        saved.stage = Stage::Written;
        if !stored.is_undecided {
            saved.undecided.clear();
        } else if let Some(entry) = self.offsets.entry(&key.group, &name, key.partition) {
            // The offset's tombstone is the next record. Compaction stops at an open transaction, so the entry still
            // has that transaction's value.
            self.saved.absorb(&key, &name, entry).stage = Stage::Changed;
        }
        Ok(())
    }
}

//! The controller's notes about deleted topics (`docs/develop/decisions/0011-undelete.md`).
//!
//! A note is a set of dynamic settings of a broker id from -1000 to -1255. Apache Kafka keeps such settings in its
//! snapshots without applying them, and clients can neither describe nor alter a negative id. The topic id chooses the
//! broker id, so that a change copies only a small map.
//!
//! ```text
//!   Kept ---> Closed ---> Opened         A further deletion starts at Kept again.
//!     +-----> Purged
//! ```
//!
//! - D1 Only the active controller changes a note, and `Purged` is final.
//! - D2 A note counts only while it agrees with the existence of its topic. Apache Kafka and older releases
//!   delete topics without updating their notes.
//! - D3 A note of an unknown version counts as absent, and is not removed.

pub(crate) mod fields;

use std::{collections::BTreeSet, sync::Arc};

use ottla_types::{
    LeaderEpoch, Offset, PartitionIndex, TopicId, WallMs,
    extensions::{
        cluster_settings::{DELETED_NOTE as NOTE, LAST_UNDELETE},
        ids::FIRST_NOTE_BROKER,
    },
};

pub use self::fields::{Source, rank, settings, source};
use crate::{
    Image, VersionedRecord,
    image::config_record,
    state::{ConfigKind, ConfigMap, PartitionEpoch},
};

/// The stage of a deleted topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// The topic is deleted, and brokers keep its replicas.
    Kept,
    /// The topic is undeleted, but takes no records and applies no retention yet.
    Closed,
    /// The topic is undeleted and in use.
    Opened,
    /// The topic has expired, was purged, or was never kept.
    Purged,
}

impl State {
    const fn word(self) -> &'static str {
        match self {
            Self::Kept => "kept",
            Self::Closed => "closed",
            Self::Opened => "opened",
            Self::Purged => "purged",
        }
    }

    /// Whether the topic exists again.
    #[must_use]
    pub const fn is_undeleted(self) -> bool {
        matches!(self, Self::Closed | Self::Opened)
    }
}

/// The latest deletion of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Note {
    /// The topic's id.
    pub id: TopicId,
    /// The topic's name at the deletion.
    pub name: String,
    /// The topic's stage.
    pub state: State,
    /// The time of the deletion.
    pub deleted_at: WallMs,
    /// The time at which the topic stops, or has stopped, being kept.
    pub expires_at: WallMs,
    /// An offset in the metadata log that identifies the deletion.
    pub offset: Offset,
    /// The number of partitions.
    pub partitions: i32,
    /// The highest leader epoch of the topic's partitions.
    pub leader_epoch: LeaderEpoch,
    /// The highest partition epoch.
    pub partition_epoch: PartitionEpoch,
    /// Whether the topic may have remote segments.
    pub is_tiered: bool,
    /// Whether a broker that keeps no deleted topics was registered at the deletion.
    pub had_other_brokers: bool,
    /// Whether an undelete has accepted a loss, or has aborted a transaction whose outcome was unknown.
    pub may_lack_records: bool,
    /// The name under which the topic last took records. It differs from `name` only if a closed topic was deleted.
    pub written_as: String,
    /// The time of the deletion that ended the writes under `written_as`.
    pub written_until: WallMs,
}

impl Note {
    /// Reads the stored text. Later releases may add words at its end.
    #[must_use]
    pub fn parse(id: TopicId, text: &str) -> Option<Self> {
        let mut words = text.strip_prefix("1 ")?.split(' ');
        let state = words.next()?;
        let states = [State::Kept, State::Closed, State::Opened, State::Purged];
        Some(Self {
            id,
            state: states.into_iter().find(|it| it.word() == state)?,
            name: words.next()?.to_owned(),
            deleted_at: WallMs(words.next()?.parse().ok()?),
            expires_at: WallMs(words.next()?.parse().ok()?),
            offset: Offset(words.next()?.parse().ok()?),
            partitions: words.next()?.parse().ok()?,
            leader_epoch: LeaderEpoch(words.next()?.parse().ok()?),
            partition_epoch: PartitionEpoch(words.next()?.parse().ok()?),
            is_tiered: words.next()?.parse().ok()?,
            had_other_brokers: words.next()?.parse().ok()?,
            may_lack_records: words.next()?.parse().ok()?,
            written_as: words.next()?.to_owned(),
            written_until: WallMs(words.next()?.parse().ok()?),
        })
    }

    pub(crate) fn to_record(&self) -> VersionedRecord {
        let text = format!(
            "1 {} {} {} {} {} {} {} {} {} {} {} {} {}",
            self.state.word(),
            self.name,
            self.deleted_at.0,
            self.expires_at.0,
            self.offset.0,
            self.partitions,
            self.leader_epoch.0,
            self.partition_epoch.0,
            self.is_tiered,
            self.had_other_brokers,
            self.may_lack_records,
            self.written_as,
            self.written_until.0
        );
        record(self.id, &key(self.id), Some(&text))
    }

    /// The record that removes the note.
    pub(crate) fn removal(&self) -> VersionedRecord {
        record(self.id, &key(self.id), None)
    }

    /// Whether the note's state agrees with the existence of its topic (D2).
    pub(crate) fn agrees_with(&self, image: &Image) -> bool {
        self.state.is_undeleted() == image.topics().by_id(self.id).is_some()
    }

    /// The indexes of the topic's partitions.
    pub fn indexes(&self) -> impl Iterator<Item = PartitionIndex> + use<> {
        (0..self.partitions).map(PartitionIndex)
    }
}

/// The note about a topic, if there is one.
#[must_use]
pub fn note(image: &Image, id: TopicId) -> Option<Note> {
    Note::parse(id, shard(image, id)?.get(&key(id))?).filter(|it| it.agrees_with(image))
}

/// Whether the topic has a note that counts, or one of an unknown version.
#[must_use]
pub fn has_note(image: &Image, id: TopicId) -> bool {
    let text = shard(image, id).and_then(|it| it.get(&key(id)));
    text.is_some_and(|text| Note::parse(id, text).is_none_or(|it| it.agrees_with(image)))
}

/// All notes, in no useful order.
pub fn notes(image: &Image) -> impl Iterator<Item = Note> {
    stored_notes(image).filter(|it| it.agrees_with(image))
}

/// Whether the topic is deleted, and can be undeleted.
#[must_use]
pub fn is_kept(image: &Image, id: TopicId) -> bool {
    note(image, id).is_some_and(|it| it.state == State::Kept)
}

/// Whether the topic is undeleted, and not open yet.
#[must_use]
pub fn is_closed(image: &Image, id: TopicId) -> bool {
    note(image, id).is_some_and(|it| it.state == State::Closed)
}

/// Whether the topic is known to be deleted for good.
#[must_use]
pub fn is_purged(image: &Image, id: TopicId) -> bool {
    note(image, id).is_some_and(|it| it.state == State::Purged)
}

/// The topics for which [`note`] may differ between two images.
#[must_use]
pub fn changes(old: &Image, new: &Image) -> Vec<TopicId> {
    // A large deletion may write a note and the removal of its topic in different batches (D2).
    let altered = old.topics().unshared(new.topics()).into_iter();
    let removed = altered
        .map(|it| it.id)
        .filter(|id| new.topics().by_id(*id).is_none());
    let mut ids = BTreeSet::from_iter(removed.filter(|id| has_note(new, *id)));
    if std::ptr::eq(old.configs(), new.configs()) {
        return ids.into_iter().collect();
    }
    for (one, other) in [(old, new), (new, old)] {
        let unshared = one.configs().unshared(ConfigKind::BROKER, other.configs());
        for (name, map) in unshared
            .iter()
            .filter(|it| is_shard(ConfigKind::BROKER, &it.0))
        {
            let other = other.configs().of(ConfigKind::BROKER, name);
            if other.is_none_or(|it| !Arc::ptr_eq(it, map)) {
                let differing = with_prefix(map, NOTE.to_owned())
                    .filter(|(key, text)| other.and_then(|it| it.get(*key)) != Some(*text));
                ids.extend(differing.filter_map(|(key, _)| id_in(key)));
            }
        }
    }
    ids.into_iter().collect()
}

/// An offset among the records of the latest undelete.
#[must_use]
pub fn last_undelete(image: &Image) -> Option<Offset> {
    let text = shard(image, TopicId::ZERO)?.get(LAST_UNDELETE)?;
    text.parse().ok().map(Offset)
}

pub(crate) fn last_undelete_record(offset: Offset) -> VersionedRecord {
    record(TopicId::ZERO, LAST_UNDELETE, Some(&offset.0.to_string()))
}

/// All readable notes, including those that do not count (D2).
pub(crate) fn stored_notes(image: &Image) -> impl Iterator<Item = Note> {
    let entries = shards(image).flat_map(|(_, map)| with_prefix(map, NOTE.to_owned()));
    entries.filter_map(|(key, text)| Note::parse(id_in(key)?, text))
}

/// The number of settings in which the notes and their fields are stored.
pub(crate) fn stored_count(image: &Image) -> usize {
    shards(image).map(|(_, it)| it.len()).sum()
}

/// Whether a resource holds notes instead of settings.
pub(crate) fn is_shard(kind: ConfigKind, name: &str) -> bool {
    kind == ConfigKind::BROKER && name.starts_with('-')
}

fn key(id: TopicId) -> String {
    format!("{NOTE}{id}")
}

fn id_in(key: &str) -> Option<TopicId> {
    key.strip_prefix(NOTE)?.parse().ok()
}

/// The broker id that holds a topic's note. Apache Kafka's controller parses every broker resource's name as a number.
fn shard_name(id: TopicId) -> String {
    let [.., last] = id.0;
    (FIRST_NOTE_BROKER - i32::from(last)).to_string()
}

fn shard(image: &Image, id: TopicId) -> Option<&Arc<ConfigMap>> {
    image.configs().of(ConfigKind::BROKER, &shard_name(id))
}

fn shards(image: &Image) -> impl Iterator<Item = (&Arc<str>, &Arc<ConfigMap>)> {
    let brokers = image.configs().resources(ConfigKind::BROKER);
    brokers.filter(|(name, _)| is_shard(ConfigKind::BROKER, name))
}

pub(crate) fn with_prefix(
    map: &ConfigMap,
    prefix: String,
) -> impl Iterator<Item = (&String, &String)> {
    map.range(prefix.clone()..)
        .take_while(move |(key, _)| key.starts_with(&prefix))
}

fn record(id: TopicId, key: &str, value: Option<&str>) -> VersionedRecord {
    config_record(ConfigKind::BROKER, &shard_name(id), key, value)
}

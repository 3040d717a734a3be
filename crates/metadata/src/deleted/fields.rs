//! The parts of a note that grow with the topic. Each is a text, stored in numbered pieces.

use ottla_types::{
    BrokerId, PartitionIndex, Saturate, TopicId, extensions::cluster_settings::DELETED_FIELD,
    repartition,
};

use super::{record, shard, with_prefix};
use crate::{
    Image, VersionedRecord,
    state::{ConfigMap, Partition, Topic},
};

/// The most bytes in one record, so that a full batch of them stays below Apache Kafka's limit of 8 MiB.
const PIECE_BYTES: usize = 4000;

/// The prefix of the fields with the topic's settings.
const SETTING: &str = "setting.";
/// The field with `REPLICAS/IN_SYNC` for each partition of a kept topic.
const PLACEMENTS: &str = "placements";
/// The field with a [`Source`] for each partition of a closed topic.
const SOURCES: &str = "sources";

/// The brokers of a partition at its deletion.
#[derive(Debug)]
pub(crate) struct Placement {
    pub(crate) replicas: Vec<BrokerId>,
    /// The ISR and the eligible leader replicas.
    pub(crate) in_sync: Vec<BrokerId>,
}

/// The copy that the first leader of an undeleted partition has reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Source {
    /// The copy has every committed record.
    Complete = b'c',
    /// The copy may lack records.
    Partial = b'p',
    /// There is no copy.
    Empty = b'e',
}

/// The own settings of a kept topic.
#[must_use]
pub fn settings(image: &Image, id: TopicId) -> ConfigMap {
    let (mut settings, prefix) = (ConfigMap::new(), key(id, SETTING));
    for (key, piece) in pieces(image, id, SETTING) {
        if let Some((name, _)) = key.strip_prefix(&prefix).and_then(|it| it.rsplit_once('.')) {
            settings.entry(name.to_owned()).or_default().push_str(piece);
        }
    }
    settings
}

/// The source of a partition of a closed topic.
#[must_use]
pub fn source(image: &Image, id: TopicId, index: PartitionIndex) -> Option<Source> {
    let mut letters = pieces(image, id, SOURCES).flat_map(|(_, piece)| piece.bytes());
    let letter = letters.nth(usize::try_from(index.0).ok()?)?;
    [Source::Complete, Source::Partial, Source::Empty]
        .into_iter()
        .find(|it| *it as u8 == letter)
}

/// The placements of a kept topic's partitions; `None` if they are malformed.
pub(crate) fn placements(image: &Image, id: TopicId) -> Option<Vec<Placement>> {
    placements_text(image, id)
        .split(' ')
        .map(placement)
        .collect()
}

/// The place of a broker among the in-sync replicas of a kept partition, or `u8::MAX` if it was not one of them. It is 0 if
/// the note does not tell.
#[must_use]
pub fn rank(image: &Image, (id, index): (TopicId, PartitionIndex), broker: BrokerId) -> u8 {
    let text = placements_text(image, id);
    let found = text.split(' ').nth(index.0.saturate()).and_then(placement);
    let Some(Placement {
        mut replicas,
        in_sync,
    }) = found
    else {
        return 0;
    };
    if replicas.iter().any(|it| in_sync.contains(it)) {
        replicas.retain(|it| in_sync.contains(it));
    } else if !in_sync.is_empty() {
        // Only the new replicas of a reassignment were in sync.
        replicas = in_sync;
    }
    let place = (0..u8::MAX).zip(replicas).find(|it| it.1 == broker);
    place.map_or(u8::MAX, |it| it.0)
}

fn placements_text(image: &Image, id: TopicId) -> String {
    pieces(image, id, PLACEMENTS)
        .map(|(_, piece)| &**piece)
        .collect()
}

fn placement(word: &str) -> Option<Placement> {
    let brokers = |list: &str| -> Option<Vec<BrokerId>> {
        list.split_terminator(',')
            .map(|it| it.parse().ok().map(BrokerId))
            .collect()
    };
    let (replicas, in_sync) = word.split_once('/')?;
    Some(Placement {
        replicas: brokers(replicas)?,
        in_sync: brokers(in_sync)?,
    })
}

/// The records that save a topic's placements and settings, without the new replicas and throttles of a reassignment.
pub(crate) fn save(image: &Image, topic: &Topic) -> Vec<VersionedRecord> {
    let word = |it: &Partition| {
        let replicas = it
            .replicas
            .iter()
            .filter(|id| !it.adding_replicas.contains(id));
        let in_sync = it.isr.iter().chain(&it.eligible_leader_replicas);
        format!("{}/{}", list(replicas), list(in_sync))
    };
    let words = Vec::from_iter(topic.partitions.values().map(word));
    let mut records = write(topic.id, PLACEMENTS, &words.join(" "));
    let settings = image
        .configs()
        .topic(&topic.name)
        .into_iter()
        .flat_map(|it| it.iter());
    let is_saved = |key: &str| {
        // A deletion ends the repartition of a topic.
        (key != repartition::STATE || repartition::is_work_topic(&topic.name))
            && !key.ends_with(".throttled.replicas")
    };
    for (key, value) in settings.filter(|(key, _)| is_saved(key)) {
        records.extend(write(topic.id, &format!("{SETTING}{key}"), value));
    }
    records
}

pub(crate) fn save_sources(
    id: TopicId,
    sources: impl Iterator<Item = Source>,
) -> Vec<VersionedRecord> {
    write(
        id,
        SOURCES,
        &String::from_iter(sources.map(|it| char::from(it as u8))),
    )
}

/// The records that remove all fields of a note.
pub(crate) fn clear(image: &Image, id: TopicId) -> impl Iterator<Item = VersionedRecord> {
    pieces(image, id, "").map(move |(key, _)| record(id, key, None))
}

fn list<'a>(brokers: impl Iterator<Item = &'a BrokerId>) -> String {
    Vec::from_iter(brokers.map(ToString::to_string)).join(",")
}

fn key(id: TopicId, field: &str) -> String {
    format!("{DELETED_FIELD}{id}.{field}")
}

pub(crate) fn pieces<'a>(
    image: &'a Image,
    id: TopicId,
    field: &'static str,
) -> impl Iterator<Item = (&'a String, &'a String)> {
    shard(image, id)
        .into_iter()
        .flat_map(move |map| with_prefix(map, key(id, field)))
}

pub(crate) fn write(id: TopicId, field: &str, mut text: &str) -> Vec<VersionedRecord> {
    let mut records = Vec::new();
    while records.is_empty() || !text.is_empty() {
        let (piece, rest) = text.split_at(text.floor_char_boundary(PIECE_BYTES));
        let key = format!("{}.{:05}", key(id, field), records.len());
        records.push(record(id, &key, Some(piece)));
        text = rest;
    }
    records
}

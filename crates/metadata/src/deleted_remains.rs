//! The evidence in the metadata on whether the records and the group offsets of a deleted topic can return.

use std::collections::BTreeSet;

use ottla_types::{
    BrokerId, PartitionIndex, TopicId,
    system_topics::{OFFSETS_TOPIC, SHARE_STATE_TOPIC},
};

use crate::{
    Image, VersionedRecord,
    deleted::{self, Note, State, fields},
};

/// The topics that hold the offsets of groups. Their deletion is final.
const OFFSET_TOPICS: [&str; 2] = [OFFSETS_TOPIC, SHARE_STATE_TOPIC];
/// The field of a kept or closed topic with `NAME=ID` for each of [`OFFSET_TOPICS`] that existed at the deletion.
const OFFSET_TOPIC_IDS: &str = "offset-topics";
/// The time within which two deletions count as one accident. A script that deletes all topics one by one may begin
/// with those of the coordinators.
const ACCIDENT_MS: i64 = 3_600_000;

/// The partitions of a kept topic in which `broker` had every committed record; `None` if the note is malformed.
#[must_use]
pub fn in_sync_partitions(
    image: &Image,
    note: &Note,
    broker: BrokerId,
) -> Option<BTreeSet<PartitionIndex>> {
    let all = note.indexes().zip(fields::placements(image, note.id)?);
    Some(
        all.filter(|it| it.1.in_sync.contains(&broker))
            .map(|it| it.0)
            .collect(),
    )
}

/// The topics with group offsets that were deleted shortly before the topic of `note`, or between its deletion and its
/// opening. The call reads all notes.
#[must_use]
pub fn lost_offset_topics(image: &Image, note: &Note) -> Vec<String> {
    let from = note.written_until.0.saturating_sub(ACCIDENT_MS);
    let is_lost = |it: &Note| {
        OFFSET_TOPICS.contains(&&*it.name)
            && it.deleted_at.0 >= from
            && (note.state != State::Opened || it.deleted_at <= note.expires_at)
    };
    let mut names = BTreeSet::from_iter(deleted::notes(image).filter(is_lost).map(|it| it.name));
    // Old notes are removed, and a controller of Apache Kafka writes none.
    for (name, id) in saved_ids(image, note.id)
        .split(' ')
        .filter_map(|it| it.split_once('='))
    {
        if image.topics().id_of(name) != id.parse().ok() {
            names.insert(name.to_owned());
        }
    }
    names.into_iter().collect()
}

/// The records that save the ids of the topics with group offsets. Ids that the note has already are saved again.
pub(crate) fn save_offset_topics(image: &Image, topic: TopicId) -> Vec<VersionedRecord> {
    let mut text = saved_ids(image, topic);
    if text.is_empty() {
        let word = |name| Some(format!("{name}={}", image.topics().id_of(name)?));
        text = Vec::from_iter(OFFSET_TOPICS.into_iter().filter_map(word)).join(" ");
    }
    match text.is_empty() {
        true => Vec::new(),
        false => fields::write(topic, OFFSET_TOPIC_IDS, &text),
    }
}

fn saved_ids(image: &Image, topic: TopicId) -> String {
    fields::pieces(image, topic, OFFSET_TOPIC_IDS)
        .map(|it| it.1.as_str())
        .collect()
}

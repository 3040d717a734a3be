//! The report on deleted topics that Ottla's tools ask for in a tagged field.
//!
//! The request needs DESCRIBE on the cluster, and ALTER to pin. A topic is named only to a client that may describe it.

use std::{cell::Cell, collections::BTreeSet, ops::Range, time::Duration};

use ottla_metadata::{
    Image,
    deleted::{self, Note, State},
    deleted_remains,
};
use ottla_protocol::broker::deleted_topics::{KeptTopic, Message, PAGE_TOPICS, Question, Report};
use ottla_tiering::{RemoteLog, SegmentState};
use ottla_types::{ErrorCode, Offset, PartitionIndex, Saturate, WallMs};

use crate::{
    admission::{Operation, Resource},
    request::Call,
};

const PIN_TIME: Duration = Duration::from_secs(300);
/// The number of replicas after which a page of the list stops reading directories, and relies on the broker's index.
const MAX_MEASURED: i32 = 2000;

pub(super) fn answer(call: &Call<'_>, question: &[u8]) -> Report {
    let refuse = |error| Report {
        error,
        ..Report::default()
    };
    match Question::decode(question) {
        Err(_) => refuse(ErrorCode::INVALID_REQUEST),
        Ok(it) if it.pin && !call.access().allows(Operation::Alter, Resource::Cluster) => {
            refuse(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)
        }
        Ok(question) => report(call, &question),
    }
}

fn report(call: &Call<'_>, question: &Question) -> Report {
    let (image, directories) = (call.node.image(), call.node.directories());
    let (is_list, closing) = (question.topic.is_zero(), directories.closing_topics());
    let mut notes = if is_list {
        Vec::from_iter(
            deleted::notes(&image).filter(|it| question.after.is_zero() || it.id > question.after),
        )
    } else {
        Vec::from_iter(deleted::note(&image, question.topic))
    };
    notes.sort_unstable_by_key(|it| it.id);
    let may = |operation, name: &str| {
        call.access()
            .probing()
            .allows(operation, Resource::Topic(name))
    };
    let mut measured = 0;
    let mut topics = notes
        .iter()
        .filter(|it| !is_list || it.state != State::Opened)
        .filter_map(|note| {
            let mut topic = summary(call, &image, note, closing.contains(&note.id));
            let is_erased = topic.is_purged && topic.copy_count == 0 && !topic.is_pending;
            if is_erased || !may(Operation::Describe, &note.name) {
                return None;
            }
            if !is_list && question.pin {
                topic.lost_offset_topics = Some(deleted_remains::lost_offset_topics(&image, note));
                if note.state == State::Kept {
                    directories.kept().pin(note.id, call.now.mono + PIN_TIME);
                }
            }
            if note.state == State::Kept {
                let intact = if measured < MAX_MEASURED {
                    measured += topic.copy_count;
                    measure(call, note, is_list, &mut topic)
                } else {
                    indexed_as_intact(call, note)
                };
                let in_sync =
                    deleted_remains::in_sync_partitions(&image, note, call.node.node_id());
                topic.complete_partitions = intact
                    .zip(in_sync)
                    .map(|(a, b)| a.intersection(&b).copied().collect());
            }
            let name = topic.undeleted_as.as_ref().unwrap_or(&note.name);
            if !is_list && may(Operation::DescribeConfigs, name) {
                let current = image
                    .configs()
                    .topic(name)
                    .filter(|_| note.state.is_undeleted());
                let settings =
                    current.map_or_else(|| deleted::settings(&image, note.id), |it| (**it).clone());
                topic.settings.extend(settings);
            }
            Some(topic)
        });
    Report {
        error: ErrorCode::NONE,
        topics: topics.by_ref().take(PAGE_TOPICS).collect(),
        has_more: topics.next().is_some(),
    }
}

/// Adds the copies on disk to `topic`. Returns the partitions of the intact ones, or `None` if they are not known yet.
fn measure(
    call: &Call<'_>,
    note: &Note,
    is_list: bool,
    topic: &mut KeptTopic,
) -> Option<BTreeSet<PartitionIndex>> {
    // A copy can be judged only with its remote segments, which are unknown shortly after a start.
    let is_loading = Cell::new(false);
    let copies = call
        .node
        .directories()
        .describe_copies(note, |index, offsets| {
            let answer = is_remote(call, note, index, offsets);
            is_loading.update(|it| it || answer.is_none());
            answer == Some(true)
        });
    let is_loading = is_loading.get() && call.node.config().tiering().is_enabled;
    let intact = copies
        .iter()
        .filter(|it| it.is_intact)
        .map(|it| it.partition)
        .collect();
    topic.copy_count = copies.len().saturate();
    if !is_list {
        topic.copies = copies;
        topic.is_pending |= is_loading;
    }
    (!is_loading).then_some(intact)
}

/// The partitions with an intact copy in the broker's index; `None` if that also depends on remote segments.
fn indexed_as_intact(call: &Call<'_>, note: &Note) -> Option<BTreeSet<PartitionIndex>> {
    let replicas = call.node.directories().kept_of(note.id).into_iter();
    let intact = replicas.filter(|it| it.file.is_intact && it.file.metadata_offset == note.offset);
    (!note.is_tiered).then(|| intact.map(|it| it.directory.partition.partition).collect())
}

fn summary(call: &Call<'_>, image: &Image, note: &Note, is_pending: bool) -> KeptTopic {
    let replicas = call.node.directories().kept_of(note.id);
    let retention_ms = call.node.config().deleted_topic_retention_ms();
    KeptTopic {
        id: note.id,
        name: note.name.clone(),
        deleted_at: note.deleted_at,
        written_as: note.written_as.clone(),
        written_until: note.written_until,
        expires_at: note
            .expires_at
            .min(WallMs(note.deleted_at.0.saturating_add(retention_ms))),
        partitions: note.partitions,
        is_tiered: note.is_tiered,
        had_other_brokers: note.had_other_brokers,
        undeleted_as: image.topics().by_id(note.id).map(|it| it.name.to_string()),
        may_lack_records: note.may_lack_records,
        is_open: note.state == State::Opened,
        is_purged: note.state == State::Purged,
        is_pending,
        copy_count: replicas.len().saturate(),
        bytes: replicas
            .iter()
            .map(|it| it.file.bytes)
            .sum::<u64>()
            .saturate(),
        settings: Vec::new(),
        copies: Vec::new(),
        complete_partitions: None,
        lost_offset_topics: None,
    }
}

/// Whether the catalogue has segments for all `offsets`; `None` until it is loaded.
///
/// A broker without undelete removes those of a deleted topic.
fn is_remote(
    call: &Call<'_>,
    note: &Note,
    index: PartitionIndex,
    offsets: Range<Offset>,
) -> Option<bool> {
    let catalogue = call.node.remote().catalogue().read();
    let id = (note.id, index);
    if !catalogue.is_loaded(id) {
        return offsets.is_empty().then_some(true);
    }
    let finished = catalogue
        .log(id)
        .into_iter()
        .flat_map(RemoteLog::segments)
        .filter(|it| it.1 == SegmentState::CopyFinished);
    let ranges = Vec::from_iter(finished.map(|(it, _)| it.start_offset..it.end_offset.next()));
    drop(catalogue);
    let reached = first_uncovered(offsets.start, ranges);
    if reached < offsets.end {
        tracing::warn!(
            "The kept copy of {}-{index} counts as incomplete: no remote segment with offset {reached} is known.",
            note.name
        );
    }
    Some(reached >= offsets.end)
}

fn first_uncovered(start: Offset, mut ranges: Vec<Range<Offset>>) -> Offset {
    ranges.sort_unstable_by_key(|it| it.start);
    ranges.iter().fold(
        start,
        |next, it| if it.contains(&next) { it.end } else { next },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_segments_cover_offsets_up_to_the_first_gap() {
        let ranges =
            [(12, 20), (4, 10), (0, 6), (5, 7)].map(|(start, end)| Offset(start)..Offset(end));
        assert_eq!(first_uncovered(Offset(2), ranges.to_vec()), Offset(10));
        assert_eq!(first_uncovered(Offset(2), Vec::new()), Offset(2));
    }
}

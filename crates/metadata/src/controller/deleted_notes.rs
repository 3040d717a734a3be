//! Writes the [notes about deleted topics](crate::deleted), lets them expire, and limits their number.

use std::{cmp::Reverse, time::Duration};

use ottla_protocol::metadata::MetadataRecord;
use ottla_types::{LeaderEpoch, Mono, Saturate, TopicId, WallMs, system_topics::SystemTopic};

use super::{Controller, Draft};
use crate::{
    Consent, changes,
    deleted::{self, Note, State, fields, has_note, stored_notes},
    deleted_remains::save_offset_topics,
    state::{ConfigKind, PartitionEpoch, Topic},
};

/// The most kept topics, and the most partitions in them. Beyond that the oldest are purged.
const MAX_KEPT_TOPICS: usize = 50_000;
const MAX_KEPT_PARTITIONS: i64 = 500_000;
/// The most notes of purged or opened topics. Tiered topics are counted separately, since their remote segments are
/// deleted only while the note exists.
const MAX_FINISHED: usize = 10_000;

/// The bounds of the time between two reviews. The upper bound limits the delay after a step of the wall clock.
pub(super) const MIN_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(60);

impl Draft {
    /// Whether the records may change a note or the retention.
    pub(super) fn may_affect_notes(&self) -> bool {
        self.records.iter().any(|it| {
            matches!(&it.record, MetadataRecord::ConfigRecord(it) if it.resource_type == ConfigKind::BROKER.0)
        })
    }
}

impl Controller {
    /// Whether a topic that is deleted now can be undeleted. System topics are not kept, since the cluster creates
    /// them again by itself.
    pub(super) fn keeps_deleted(&self, topic: &str, now: WallMs) -> bool {
        self.expiry(now) > now && SystemTopic::named(topic).is_none()
    }

    /// Adds the note about a topic whose removal follows.
    pub(super) fn note_deletion(&self, topic: &Topic, draft: &mut Draft) {
        let now = draft.moment.now.wall;
        let is_kept = self.keeps_deleted(&topic.name, now);
        let is_set = |key| {
            let value = self
                .image
                .configs()
                .value(ConfigKind::TOPIC, &topic.name, key);
            value.is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
        };
        let partitions = || topic.partitions.values();
        let mut brokers = self.image.cluster().brokers();
        // A closed topic still has the open transactions and the gaps of its previous deletion.
        let unfinished =
            deleted::note(&self.image, topic.id).filter(|it| it.state == State::Closed);
        let unfinished = unfinished.as_ref();
        let note = Note {
            id: topic.id,
            name: topic.name.to_string(),
            state: if is_kept { State::Kept } else { State::Purged },
            deleted_at: now,
            expires_at: if is_kept { self.expiry(now) } else { now },
            offset: draft.next_offset(),
            partitions: topic.partitions.len().saturate(),
            leader_epoch: partitions()
                .map(|it| it.leader_epoch)
                .max()
                .unwrap_or(LeaderEpoch(0)),
            partition_epoch: partitions()
                .map(|it| it.partition_epoch)
                .max()
                .unwrap_or(PartitionEpoch(0)),
            is_tiered: is_set("remote.storage.enable") || is_set("remote.log.delete.on.disable"),
            had_other_brokers: unfinished.is_some_and(|it| it.had_other_brokers)
                || !brokers.all(|it| Consent::of(it.incarnation_id).keeps_deleted_topics()),
            may_lack_records: unfinished.is_some_and(|it| it.may_lack_records),
            written_as: unfinished
                .map_or_else(|| topic.name.to_string(), |it| it.written_as.clone()),
            written_until: unfinished.map_or(now, |it| it.written_until),
        };
        draft.push(note.to_record());
        draft.extend(fields::clear(&self.image, topic.id));
        if is_kept {
            draft.extend(fields::save(&self.image, topic));
            draft.extend(save_offset_topics(&self.image, topic.id));
        }
    }

    /// Notes the purge of an id that has neither a topic nor a note, so that its remote segments are deleted. Returns
    /// whether it is such an id.
    pub(super) fn purge_unknown(&self, id: TopicId, draft: &mut Draft) -> bool {
        if id.is_reserved() || has_note(&self.image, id) || self.image.topics().by_id(id).is_some()
        {
            return false;
        }
        let now = draft.moment.now.wall;
        let note = Note {
            id,
            name: id.to_string(),
            state: State::Purged,
            deleted_at: now,
            expires_at: now,
            offset: draft.next_offset(),
            partitions: 0,
            leader_epoch: LeaderEpoch(i32::MAX),
            partition_epoch: PartitionEpoch(i32::MAX),
            is_tiered: true,
            had_other_brokers: true,
            may_lack_records: false,
            written_as: id.to_string(),
            written_until: now,
        };
        self.advance_note(note, State::Purged, draft);
        true
    }

    /// Moves a note to a later state, and removes the fields that it no longer needs.
    pub(super) fn advance_note(&self, note: Note, state: State, draft: &mut Draft) {
        let note = Note {
            state,
            expires_at: draft.moment.now.wall,
            ..note
        };
        draft.push(note.to_record());
        draft.extend(fields::clear(&self.image, note.id));
        if state == State::Closed {
            draft.extend(save_offset_topics(&self.image, note.id));
        }
    }

    /// Applies the retention and the limits. Returns the time until a kept topic needs the next review.
    pub(super) fn review_notes(&mut self, draft: &mut Draft) -> Option<Duration> {
        let now = draft.moment.now.wall;
        let has_heard_brokers = self.has_heard_brokers(draft.mono());
        let is_outdated = changes::reported_loss(&self.image).is_some();
        let mut notes = Vec::from_iter(stored_notes(&self.image));
        notes.sort_unstable_by_key(|it| Reverse((it.expires_at, it.offset)));
        let (mut topics, mut partitions, mut plain, mut tiered) = (0, 0, 0, 0);
        let mut pause = None;
        for note in notes {
            if draft.is_excessive() {
                return Some(MIN_PAUSE);
            }
            let is_needed = note.agrees_with(&self.image)
                && (matches!(note.state, State::Kept | State::Closed) || {
                    let count = if note.is_tiered {
                        &mut tiered
                    } else {
                        &mut plain
                    };
                    *count += 1;
                    *count <= MAX_FINISHED
                });
            if !is_needed {
                draft.extend(fields::clear(&self.image, note.id));
                draft.push(note.removal());
            } else if note.state == State::Kept {
                (topics, partitions) = (topics + 1, partitions + i64::from(note.partitions));
                let expires_at = self.expiry(note.deleted_at);
                let may_expire =
                    !is_outdated && (has_heard_brokers || note.offset > self.loaded_at);
                if may_expire && expires_at <= now
                    || topics > MAX_KEPT_TOPICS
                    || partitions > MAX_KEPT_PARTITIONS
                {
                    self.advance_note(note, State::Purged, draft);
                    continue;
                }
                let left = Duration::from_millis(expires_at.0.saturating_sub(now.0).saturate());
                pause = Some(left.clamp(MIN_PAUSE, pause.unwrap_or(MAX_PAUSE)));
                if expires_at != note.expires_at {
                    draft.push(Note { expires_at, ..note }.to_record());
                }
            }
        }
        pause
    }

    /// Whether a broker has had the time to report older metadata. One that is only listed as unfenced loses its session before.
    fn has_heard_brokers(&mut self, now: Mono) -> bool {
        let has_brokers = self.image.cluster().brokers().any(|it| !it.fenced);
        let since = &mut self.tasks.has_brokers_since;
        *since = has_brokers.then(|| since.unwrap_or(now));
        since.is_some_and(|it| now.since(it) > self.config.session_timeout() + MIN_PAUSE)
    }

    fn expiry(&self, deleted_at: WallMs) -> WallMs {
        WallMs(
            deleted_at
                .0
                .saturating_add(self.effective.deleted_topic_retention_ms()),
        )
    }
}

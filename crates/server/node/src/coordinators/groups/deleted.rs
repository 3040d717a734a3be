//! Keeps the offsets of a group coordinator in step with deleted, undeleted and purged topics.
//!
//! A review compares the offsets with the published image. It runs after the load too, so it does not matter which
//! broker was the coordinator at a deletion, or whether there was one.

use std::{cell::LazyCell, collections::BTreeMap, sync::Arc, time::Duration};

use ottla_groups::broker::DeletedTopics as _;
use ottla_groups::{GroupRequest, broker::TopicState};
use ottla_metadata::{
    Image,
    deleted::{self, Note, State},
};
use ottla_protocol::broker::saved_offsets::{GroupsQuestion, SavedGroup};
use ottla_types::{Mono, Now, Offset, TopicId, WallMs};

use super::Groups;
use crate::topics::OFFSETS_TOPIC;

/// The pause while the image that made this node the coordinator is not published.
const PUBLICATION_WAIT: Duration = Duration::from_millis(100);
/// The time for which an announced undelete holds back OffsetFetch.
const ANNOUNCEMENT: Duration = Duration::from_secs(30);

/// The progress of a coordinator's reviews.
#[derive(Debug, Default)]
pub(super) struct Reviews {
    /// The position of the last reviewed image.
    position: Option<Offset>,
    /// The time of the next attempt, if the image was too old.
    retry_at: Option<Mono>,
    /// The topics that were deleted since the last review.
    pub(super) removed: BTreeMap<Arc<str>, TopicId>,
    /// The name and deadline of each announced undelete. A consumer may see the topic before this node does.
    announced: BTreeMap<TopicId, (String, Mono)>,
}

fn state_of(image: &Image, id: TopicId) -> TopicState {
    match image.topics().by_id(id) {
        Some(topic) => TopicState::Live(Arc::clone(&topic.name)),
        None if deleted::is_kept(image, id) => TopicState::Kept,
        None if deleted::is_purged(image, id) => TopicState::Purged,
        None => TopicState::Unknown,
    }
}

/// The notes about deleted topics, by their names and the times of their deletions.
struct Deletions(BTreeMap<(String, WallMs), Note>);

impl Deletions {
    fn of(image: &Image) -> Self {
        let notes = deleted::notes(image).map(|it| ((it.name.clone(), it.deleted_at), it));
        Self(notes.collect())
    }

    /// The first topic of this name that was deleted after `time`. A purged topic is left out, so that no offset is
    /// deleted only because of a timestamp.
    fn first_after(&self, name: &str, time: WallMs) -> Option<TopicId> {
        let (_, note) = self.0.range((name.to_owned(), time)..).next()?;
        (note.name == name && note.state != State::Purged).then_some(note.id)
    }
}

impl Groups {
    pub(super) fn next_review(&self) -> Option<Mono> {
        let next = self
            .reviews
            .retry_at
            .or_else(|| self.coordinator.next_offset_review());
        next.filter(|_| self.is_active)
    }

    /// Runs a review if one is due. A request may overtake the event that reports a change.
    pub(super) fn review_if_due(&mut self, now: Now) {
        if self.reviews.position < Some(self.settings.last_deletion_change())
            || self.next_review().is_some_and(|it| it <= now.mono)
        {
            self.review(now);
        }
    }

    pub(super) fn review(&mut self, now: Now) {
        if !self.is_active {
            return;
        }
        let image = self.settings.image();
        let own = image.topics().by_name(OFFSETS_TOPIC);
        let own = own.and_then(|topic| topic.partition(self.place.index));
        // An image from before this leadership may lack changes that the previous coordinator has applied.
        if own.is_none_or(|it| it.leader_epoch < self.place.leader_epoch) {
            self.reviews.retry_at = Some(now.mono + PUBLICATION_WAIT);
            return;
        }
        let is_first = self.reviews.position.is_none();
        let changed = self
            .reviews
            .position
            .and_then(|it| self.settings.deletion_changes_after(it));
        (self.reviews.position, self.reviews.retry_at) = (Some(image.position().offset), None);
        let announced = &mut self.reviews.announced;
        announced.retain(|id, (_, until)| now.mono < *until && deleted::is_kept(&image, *id));
        let removed = std::mem::take(&mut self.reviews.removed);
        // Only the notes tell of deletions before the load.
        let earlier = LazyCell::new(|| Deletions::of(&image));
        let deleted_since = |name: &str, time| {
            let missed = is_first.then(|| earlier.first_after(name, time));
            missed.flatten().or_else(|| removed.get(name).copied())
        };
        let mut states = BTreeMap::new();
        self.coordinator
            .review_offsets(now, changed.as_deref(), &deleted_since, &mut |id| {
                states
                    .entry(id)
                    .or_insert_with(|| state_of(&image, id))
                    .clone()
            });
    }

    /// Whether `request` fetches offsets that are about to be restored. Without them, a consumer would reset its position.
    pub(super) fn awaits_saved_offsets(&self, now: Mono, request: &GroupRequest) -> bool {
        let GroupRequest::OffsetFetch { group, .. } = request else {
            return false;
        };
        let is_named = |name: &str| group.topics.iter().flatten().any(|it| it.name == name);
        let image = self.settings.image();
        let saved = match group.topics.as_ref().zip(self.reviews.position) {
            Some((topics, _)) => {
                let named = topics
                    .iter()
                    .filter_map(|it| image.topics().id_of(&it.name));
                let ids = named.chain(self.reviews.announced.keys().copied());
                ids.filter(|id| self.coordinator.has_saved_offsets(&group.group_id, *id))
                    .collect()
            }
            None => self.coordinator.saved_topics(&group.group_id),
        };
        saved.into_iter().any(|id| match image.topics().by_id(id) {
            Some(topic) => group.topics.is_none() || is_named(&topic.name),
            None => {
                let announced = self.reviews.announced.get(&id);
                self.reviews.position.is_none()
                    || announced.is_some_and(|(name, until)| now < *until && is_named(name))
            }
        })
    }

    /// The answer to `question`, or `None` while the coordinator loads.
    pub(super) fn saved_groups(
        &mut self,
        now: Mono,
        question: GroupsQuestion,
    ) -> Option<Vec<SavedGroup>> {
        self.reviews.position.filter(|_| self.is_active)?;
        let groups = self.coordinator.saved_groups(question.topic);
        if let Some(name) = question.returns_as.filter(|_| !groups.is_empty()) {
            let announced = &mut self.reviews.announced;
            announced.insert(question.topic, (name, now + ANNOUNCEMENT));
        }
        Some(groups)
    }
}

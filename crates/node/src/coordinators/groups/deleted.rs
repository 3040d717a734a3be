//! Keeps the offsets of a group coordinator in step with deleted, undeleted and purged topics.
//!
//! A review compares the offsets with the published image. It runs after the load too, so it does not matter which
//! broker was the coordinator at a deletion, or whether there was one.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_groups::{GroupRequest, TopicState};
use ottla_metadata::{Image, deleted};
use ottla_protocol::saved_offsets::{GroupsQuestion, SavedGroup};
use ottla_types::{Mono, Now, Offset, TopicId};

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
    /// The name and deadline of each announced undelete. A consumer may learn of it before this node does.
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
        (self.reviews.position, self.reviews.retry_at) = (Some(image.position().offset), None);
        let announced = &mut self.reviews.announced;
        announced.retain(|id, (_, until)| now.mono < *until && deleted::is_kept(&image, *id));
        let removed = std::mem::take(&mut self.reviews.removed);
        let mut states = BTreeMap::new();
        self.coordinator.review_offsets(now, &removed, &mut |id| {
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
        let mut saved = self.coordinator.saved_topics(&group.group_id).into_iter();
        saved.any(|id| match self.settings.image().topics().by_id(id) {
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

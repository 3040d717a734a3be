//! Applies the changes of the controller's notes about deleted topics.

use ottla_metadata::{
    Image,
    deleted::{self, Note, State},
    state::ConfigResource,
};
use tracing::{info, warn};

use crate::{context::has_metadata, node::Node, partitions::Output};

impl Node {
    /// Starts the removal of purged replicas. Adds the topics that were closed or opened to `changed_configs`.
    pub(super) fn follow_deleted_notes(
        &self,
        image: &Image,
        changed_configs: &mut Vec<ConfigResource>,
        out: &mut Vec<Output>,
    ) {
        let old = self.image();
        self.directories().use_notes(image, self.config());
        for id in deleted::changes(&old, image) {
            let topic = image
                .topics()
                .by_id(id)
                .map(|it| ConfigResource::topic(&*it.name));
            if let Some(topic) = topic.filter(|it| !changed_configs.contains(it)) {
                changed_configs.push(topic);
            }
            let Some(note) = deleted::note(image, id) else {
                continue;
            };
            if note.state == State::Purged {
                out.extend(
                    self.directories()
                        .note_purge(id)
                        .into_iter()
                        .map(Output::RemovePartitions),
                );
            }
            if has_metadata(&old) {
                self.log_note(deleted::note(&old, id).map(|it| it.state), &note);
            }
        }
    }

    fn log_note(&self, before: Option<State>, note: &Note) {
        let (name, id) = (&note.name, note.id);
        let own_ms = self.config().deleted_topic_retention_ms();
        let kept_ms = note.expires_at.0.saturating_sub(note.deleted_at.0);
        match note.state {
            state if before == Some(state) => {}
            State::Kept if own_ms == kept_ms => info!(
                "The deleted topic {name} with topic id {id} is kept for {kept_ms} ms. `ottla topics --undelete` \
                 brings it back, and `--purge` erases it."
            ),
            State::Kept => warn!(
                "ottla.deleted.topic.retention.ms is {own_ms} here, and {kept_ms} on the active controller. This node \
                 keeps the deleted topic {name} for the shorter time. Set the same value on all nodes."
            ),
            State::Closed => {
                info!("Undeleted topic {name} with topic id {id}. It is closed to producers.")
            }
            State::Opened => info!("Opened the undeleted topic with topic id {id}."),
            State::Purged if before == Some(State::Kept) => info!(
                "The deleted topic {name} with topic id {id} is no longer kept: it has expired, was purged, or is \
                 the oldest of too many."
            ),
            State::Purged => {}
        }
    }
}

//! Applies new metadata images: created, changed and deleted partitions, and configurations.
//!
//! An image is published after its changes were applied, except for new partitions whose logs are not created yet (N3).

mod configs;
mod creations;
mod deleted_notes;
mod log_messages;

use std::sync::Arc;

use ottla_metadata::{
    Image, deleted,
    state::{ConfigResource, TopicChanges, config_changes, topic_changes},
};
use ottla_types::Now;

use crate::{
    context::has_metadata,
    coordinators::groups::GroupEvent,
    node::Node,
    partitions::{ApplyFault, Output, Partitions},
    remote::Event,
};

/// A metadata image whose changes are being applied. Handlers do not see it yet.
#[derive(Debug)]
pub struct Publication {
    image: Image,
    changes: TopicChanges,
    changed_configs: Vec<ConfigResource>,
    /// The hosted partitions without those of deleted topics; `None` if no partition has changed.
    partitions: Option<Partitions>,
}

impl Node {
    /// Starts to apply a new image: retires the partitions of deleted topics, updates the changed ones, and
    /// queues the creation of new ones. Only one thread at a time may call this; it calls [`Self::publish`]
    /// afterwards.
    ///
    /// Between the two calls, [`Self::make_partitions`] must run for each of
    /// [`Self::directories_with_creations`]. The thread need not wait for them (N3).
    pub fn prepare(&self, now: Now, image: Image, out: &mut Vec<Output>) -> Publication {
        let mut changes = topic_changes(&self.image(), &image);
        let mut changed_configs = config_changes(&self.image(), &image);
        self.partitions()
            .follow_tiering(&image, &changed_configs, &mut changes);
        if !has_metadata(&self.image()) {
            self.partitions().rollbacks().await_bucket(&image);
        }
        if !changed_configs.is_empty() {
            self.partitions().rollbacks().expect_change(&image);
        }
        self.directories().begin_image(&image);
        // First, so that no new log starts with the retention of the static configuration.
        self.apply_broker_config(&image, &changed_configs);
        self.directories()
            .cordon(&self.config(), image.features().metadata_version());
        self.follow_deleted_notes(&image, &mut changed_configs, out);
        self.for_reconfigured_topics(&image, &changed_configs, |partitions| {
            self.partitions()
                .isr_proposals()
                .raise_min_isr(&image, partitions, out);
        });
        let has_changes = !changes.removed.is_empty() || !changes.changed.is_empty();
        Publication {
            partitions: has_changes
                .then(|| self.partitions().follow_topics(now, &image, &changes, out)),
            image,
            changes,
            changed_configs,
        }
    }

    /// Publishes the image for the request handlers, together with the partitions whose logs were opened since
    /// [`Self::prepare`].
    ///
    /// Returns the errors; the image is published nevertheless. Creations that fail for lack of space wait for
    /// [`Self::retry_creations`].
    pub fn publish(
        &self,
        now: Now,
        publication: Publication,
        out: &mut Vec<Output>,
    ) -> Vec<ApplyFault> {
        let Publication {
            image,
            changes,
            changed_configs,
            partitions,
        } = publication;
        let old = self.image();
        let has_changes =
            partitions.is_some() || !changed_configs.is_empty() || !has_metadata(&old);
        self.partitions().note_registration(&image);
        self.partitions()
            .uses()
            .follow_use(now.wall, &old, &image, &changes);
        let faults = self
            .partitions()
            .pending_creations()
            .host_finished(now, &image, partitions, out);
        self.apply_configs(&old, &image, &changed_configs, out);
        let (before, quotas) = (old.client_quotas(), image.client_quotas());
        // Images share their unchanged parts.
        if !std::ptr::eq(before, quotas) {
            self.quotas().follow(quotas);
        }
        self.producer_ids().follow(&image);
        let version = image.features().level("transaction.version");
        self.coordinators()
            .transactions
            .settings()
            .set_version(version);
        self.remote().note_image(&image);
        self.remote()
            .note_removed(&old, &image, &changes.removed, out);
        let mut deletions = deleted::changes(&old, &image);
        deletions.extend(changes.removed.iter().map(|it| it.id));
        if !deletions.is_empty() {
            self.coordinators()
                .groups
                .settings()
                .note_deletion_change(&image, &deletions);
        }
        let image = Arc::new(image);
        self.context().publish(now.mono, Arc::clone(&image));
        self.partitions()
            .follow_brokers(now, &old, &image, &changes, out);
        self.share_partitions()
            .follow_dead_letter_settings(now.mono, &old, &changed_configs, out);
        self.coordinator_moves().follow(now.mono, &changes);
        self.log_topic_changes(&old, &changes);
        self.partitions()
            .losses()
            .follow_losses(now.mono, &old, &image, out);
        self.partitions()
            .assignments()
            .review_changed(now.mono, &changes, out);
        self.partitions()
            .log_reports()
            .report_changed(now.mono, &changes, out);
        if !deletions.is_empty() {
            let removed = changes
                .removed
                .iter()
                .map(|it| (Arc::clone(&it.name), it.id));
            let event = GroupEvent::DeletionsChanged(removed.collect());
            self.coordinators().groups.tell_all(&event, out);
            self.coordinators().shares.tell_all(&deletions.into(), out);
        }
        if has_changes {
            self.partitions().rollbacks().follow_rollback(now.mono, out);
            self.remote().notify(Event::MetadataChanged, out);
            self.follow_internal_topics();
        }
        self.grow_internal_topics(now.mono, out);
        faults
    }
}

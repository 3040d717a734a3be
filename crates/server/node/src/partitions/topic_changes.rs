//! Applies the changes of topics in a new metadata image to the hosted partitions.

use std::{collections::BTreeSet, sync::Arc};

use ottla_config::TopicConfig;
use ottla_metadata::{
    Image, deleted,
    state::{ConfigKind, Partition as PartitionRecord, Topic, TopicChanges},
};
use ottla_replication::LeaderUpdate;
use ottla_storage::LogConfig;
use ottla_types::{BrokerId, Now, PartitionIndex, TopicPartition, Uuid};

use super::{
    HostedPartitions,
    map::Partitions,
    output::Output,
    partition::{LeaderAndIsr, Partition},
    tiered::Tiering,
};
use crate::context::stored_config;

/// The configuration of a topic and of its logs, shared by its partitions.
pub(crate) type TopicConfigs = (Arc<TopicConfig>, Arc<LogConfig>);

impl HostedPartitions {
    /// Applies the changes of topics. Returns the hosted partitions without those of deleted topics.
    pub(crate) fn follow_topics(
        &self,
        now: Now,
        image: &Image,
        changes: &TopicChanges,
        out: &mut Vec<Output>,
    ) -> Partitions {
        self.followed_image.store(Some(Arc::new(image.clone())));
        let mut partitions = Partitions::clone(&self.map.load());
        let mut retired = BTreeSet::new();
        for topic in &changes.removed {
            self.pending_creations().cancel_creations(topic.id, out);
            for partition in partitions.remove(topic.id) {
                retired.extend(self.retire(partition, out));
            }
        }
        let mut missing = Vec::new();
        for (topic, index) in &changes.changed {
            let Some(record) = topic.partition(*index) else {
                continue;
            };
            let is_replica = record.replicas.contains(&self.context.node_id());
            match partitions.by_id(topic.id, index.0) {
                Some(partition) if is_replica => {
                    self.follow_record(now, image, record, partition, out);
                }
                Some(_) => {
                    if let Some(partition) = partitions.remove_one(topic.id, *index) {
                        retired.extend(self.retire(partition, out));
                    }
                }
                None if !is_replica => self.pending_creations.forget_failure((topic.id, *index)),
                None if !self.pending_creations.contains(topic.id, *index)
                    && self.must_host(image, topic, *index, record) =>
                {
                    missing.push((topic, *index, record));
                }
                None => {}
            }
        }
        out.extend(retired.into_iter().map(Output::RemovePartitions));
        self.directories.confirm_added_at_start();
        self.pending_creations().create(image, &missing, false);
        partitions
    }

    /// Stops serving a partition whose topic or replica was removed. Returns the id of its log directory.
    fn retire(&self, partition: Arc<Partition>, out: &mut Vec<Output>) -> Option<Uuid> {
        self.moves().cancel_move_of(&partition, out);
        partition.retire(out);
        self.observer.removed(&partition, out);
        self.fetcher_routes().note_followed(&partition, out);
        self.directories.retire(partition)
    }

    /// Whether this node must open or create a log of the partition. It must not if it is no longer a broker, if the topic is
    /// tiered, if the log may be in an offline directory, or if the log is lost and may not be created again yet.
    pub(super) fn must_host(
        &self,
        image: &Image,
        topic: &Topic,
        index: PartitionIndex,
        record: &PartitionRecord,
    ) -> bool {
        let name = TopicPartition {
            topic: Arc::clone(&topic.name),
            partition: index,
        };
        record.replicas.contains(&self.context.node_id())
            && self.context.static_config().identity.roles.broker
            && !self.is_refused(image, &topic.name)
            && self.directories.may_host(&name, topic.id, record)
    }

    /// Applies the partition's record in the metadata: leader, epochs, replicas.
    pub(super) fn follow_record(
        &self,
        now: Now,
        image: &Image,
        record: &PartitionRecord,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) {
        self.log_reports()
            .follow_membership(image, record, partition, out);
        let mut assignment = self.assignment(image, record);
        if self.is_refused(image, partition.topic()) {
            assignment.leader = BrokerId::NONE;
        }
        if partition.follow(now, assignment, out) {
            self.role_changed(now, partition, out);
        }
        self.isr_proposals()
            .update_followers(now, image, partition, out);
        self.watermark_moved(now, partition, out);
    }

    /// The role of this broker in a partition. It leads only if this process was elected, not an earlier one:
    /// since then another broker may have been the leader.
    pub(super) fn assignment(&self, image: &Image, record: &PartitionRecord) -> LeaderAndIsr {
        let is_current = self.context.own_registration(image).is_some();
        let leader = record
            .leader
            .filter(|id| *id != self.context.node_id() || is_current);
        LeaderAndIsr {
            leader: leader.unwrap_or(BrokerId::NONE),
            update: update_of(record),
        }
    }

    /// Updates the replicas that may be in the ISRs of this broker's leaders. Runs after the image is published,
    /// because a role that changes on another thread starts from the published image.
    pub(crate) fn follow_brokers(
        &self,
        now: Now,
        old: &Image,
        image: &Image,
        changes: &TopicChanges,
        out: &mut Vec<Output>,
    ) {
        self.watch().start_watch(now.mono, image, out);
        let hosted = self.map.load();
        let update = |partition: &Arc<Partition>| {
            if partition.has_followers() {
                self.isr_proposals()
                    .update_followers(now, image, partition, out);
                self.watermark_moved(now, partition, out);
            }
        };
        if image.cluster().brokers().eq(old.cluster().brokers()) {
            let changed = changes.changed.iter();
            changed
                .filter_map(|(topic, index)| hosted.by_id(topic.id, index.0))
                .for_each(update);
        } else {
            hosted.iter().for_each(update);
        }
    }

    /// The configuration of a topic. Skipped keys are logged when the configuration changes.
    pub(super) fn topic_configs(&self, image: &Image, topic: &str) -> TopicConfigs {
        let (mut config, _) = TopicConfig::resolve_lenient(
            &self.context.config(),
            stored_config(image, ConfigKind::TOPIC, topic),
        );
        if image
            .topics()
            .id_of(topic)
            .is_some_and(|id| deleted::is_closed(image, id))
        {
            config.close_for_undelete();
        }
        config.leave_retention_to_source();
        let log_config = self.directories.log_config(&config);
        (Arc::new(config), log_config)
    }

    pub(crate) fn reconfigure_topic(
        &self,
        image: &Image,
        partitions: &[&Arc<Partition>],
        out: &mut Vec<Output>,
    ) {
        let Some(first) = partitions.first() else {
            return;
        };
        let (config, log_config) = self.topic_configs(image, first.topic());
        let tiering = Tiering::of(image, first.topic());
        for partition in partitions {
            partition.follow_tiering(tiering);
            partition.reconfigure(Arc::clone(&config), Arc::clone(&log_config), out);
        }
    }
}

pub(crate) fn update_of(record: &PartitionRecord) -> LeaderUpdate {
    LeaderUpdate {
        leader_epoch: record.leader_epoch,
        partition_epoch: record.partition_epoch.0,
        replicas: record.replicas.clone(),
        isr: record.isr.clone(),
    }
}

//! Applies new metadata images: created, changed and deleted partitions, and configurations.
//!
//! An image is published after its changes were applied, except for new partitions in a log directory whose disk
//! hangs (N3).

pub(crate) mod log_messages;

use std::{collections::BTreeSet, panic::resume_unwind, sync::Arc, time::Duration};

use ottla_config::TopicConfig;
use ottla_metadata::{
    ConfigResource, Image, Partition as PartitionRecord, Topic, TopicChanges, config_changes,
    topic_changes,
};
use ottla_replication::LeaderUpdate;
use ottla_storage::LogConfig;
use ottla_types::{BrokerId, Now, PartitionIndex, Saturate, TopicPartition, Uuid};

use crate::{
    coordinators::groups::GroupEvent,
    node::Node,
    partitions::{
        directories::DirectoryError,
        log_creation::{Creation, OpenedPartition},
        map::Partitions,
        output::Output,
        partition::{LeaderAndIsr, Partition, PartitionIdentity},
    },
};

mod configs;

/// An error while a partition was created for a new image. The node continues without the partition.
#[derive(Debug, thiserror::Error)]
#[error("{topic}-{}: {source}", index.0)]
pub struct ApplyFault {
    /// The topic.
    pub topic: Arc<str>,
    /// The partition.
    pub index: PartitionIndex,
    /// The error.
    pub source: DirectoryError,
}

impl ApplyFault {
    pub(crate) fn of(topic: &Topic, index: PartitionIndex, source: DirectoryError) -> Self {
        Self {
            topic: Arc::clone(&topic.name),
            index,
            source,
        }
    }
}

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
    /// [`Self::directories_with_creations`]. The thread waits for those whose disks do not hang (N3).
    pub fn prepare(&self, now: Now, image: Image, out: &mut Vec<Output>) -> Publication {
        let changes = topic_changes(&self.image(), &image);
        let changed_configs = config_changes(&self.image(), &image);
        // First, so that no new log starts with the retention of the static configuration.
        self.apply_broker_config(&image, &changed_configs);
        let has_changes = !changes.removed.is_empty() || !changes.changed.is_empty();
        Publication {
            partitions: has_changes.then(|| self.follow_topics(now, &image, &changes, out)),
            image,
            changes,
            changed_configs,
        }
    }

    /// Applies the changes of topics. Returns the hosted partitions without those of deleted topics.
    fn follow_topics(
        &self,
        now: Now,
        image: &Image,
        changes: &TopicChanges,
        out: &mut Vec<Output>,
    ) -> Partitions {
        let mut partitions = Partitions::clone(&self.partitions_cell().load());
        let mut retired = BTreeSet::new();
        for topic in &changes.removed {
            self.cancel_creations(topic.id, out);
            for partition in partitions.remove(topic.id) {
                retired.extend(self.retire(partition, out));
            }
        }
        let mut missing = Vec::new();
        for (topic, index) in &changes.changed {
            let Some(record) = topic.partition(*index) else {
                continue;
            };
            let is_replica = record.replicas.contains(&self.node_id());
            match partitions.by_id(topic.id, index.0) {
                Some(partition) if is_replica => {
                    self.follow_record(now, image, record, partition, out);
                }
                Some(_) => {
                    if let Some(partition) = partitions.remove_one(topic.id, *index) {
                        retired.extend(self.retire(partition, out));
                    }
                }
                None if self.must_host(topic, *index, record)
                    && !self.pending_creations().contains(topic.id, *index) =>
                {
                    missing.push((topic, *index, record));
                }
                None => {}
            }
        }
        out.extend(retired.into_iter().map(Output::RemovePartitions));
        self.create(image, &missing, false);
        partitions
    }

    /// Stops serving a partition whose topic or replica was removed. Returns the id of its log directory.
    fn retire(&self, partition: Arc<Partition>, out: &mut Vec<Output>) -> Option<Uuid> {
        self.cancel_move_of(&partition, out);
        partition.retire(out);
        self.coordinators().stop_coordinator(&partition, out);
        self.share_partitions().partition_removed(&partition, out);
        self.note_followed(&partition, out);
        self.directories().retire(partition)
    }

    /// Whether this node must open or create a log of the partition. It must not if the log may be in an offline
    /// directory. A log whose directory was replaced or removed is created again.
    pub(crate) fn must_host(
        &self,
        topic: &Topic,
        index: PartitionIndex,
        record: &PartitionRecord,
    ) -> bool {
        let name = TopicPartition {
            topic: Arc::clone(&topic.name),
            partition: index,
        };
        let assigned = record.directory_of(self.node_id());
        record.replicas.contains(&self.node_id())
            && assigned.is_none_or(|id| !self.directories().may_be_offline(&name, id))
    }

    /// Applies the partition's record in the metadata: leader, epochs, replicas.
    pub(crate) fn follow_record(
        &self,
        now: Now,
        image: &Image,
        record: &PartitionRecord,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) {
        let before = partition.leader_and_epoch();
        let is_done = partition.follow(now, self.assignment(image, record), out);
        if is_done && partition.leader_and_epoch() != before {
            self.role_changed(now, partition, out);
        }
        self.update_followers(now, image, partition, out);
        self.coordinators().watermark_moved(now, partition, out);
    }

    /// The role of this broker in a partition. It leads only if this process was elected, not an earlier one:
    /// since then another broker may have been the leader.
    pub(crate) fn assignment(&self, image: &Image, record: &PartitionRecord) -> LeaderAndIsr {
        let is_current = self.own_registration(image).is_some();
        let leader = record
            .leader
            .filter(|id| *id != self.node_id() || is_current);
        LeaderAndIsr {
            leader: leader.unwrap_or(BrokerId::NONE),
            update: update_of(record),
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
        self.note_registration(&image);
        let faults = self.host_finished(now, &image, partitions, out);
        self.apply_configs(&old, &image, &changed_configs, out);
        let version = image.features().level("transaction.version");
        self.coordinators()
            .transactions
            .settings()
            .set_version(version);
        let image = Arc::new(image);
        self.image_cell().store(Arc::clone(&image));
        self.follow_brokers(now, &old, &image, &changes, out);
        self.log_topic_changes(&old, &changes);
        let changed = changes
            .changed
            .iter()
            .map(|(topic, index)| (topic.id, *index));
        if self.config().identity.roles.broker {
            self.assignments().review(changed);
        }
        self.send_assignments(now.mono, out);
        if !changes.removed.is_empty() {
            let deleted = GroupEvent::PartitionsDeleted(deleted(&changes.removed).into());
            self.coordinators().groups.tell_all(&deleted, out);
            let topics = changes.removed.iter().map(|topic| topic.id);
            self.coordinators().shares.tell_all(&topics.collect(), out);
        }
        faults
    }

    /// Creates or opens the log of a partition. Blocks on the disk.
    pub(crate) fn open(
        &self,
        now: Now,
        creation: &Creation,
    ) -> Result<OpenedPartition, DirectoryError> {
        let (topic, index) = (&creation.image.topic, creation.index);
        let record = &creation.record;
        let (config, log_config) = creation.image.configs.clone();
        let directories = self.directories();
        let opened = directories.open_log(now, topic, index, log_config, creation.plan)?;
        let log = &opened.log.log;
        let assigned = LeaderAndIsr {
            leader: creation.leader,
            update: LeaderUpdate::clone(record),
        };
        if assigned.leader == self.node_id() {
            log.assign_epoch(record.leader_epoch)?;
        }
        let lag_time_max =
            Duration::from_millis(self.config().replication.lag_time_max_ms.saturate());
        let identity = PartitionIdentity {
            topic: Arc::clone(&topic.name),
            topic_id: topic.id,
            index,
            local: self.node_id(),
        };
        let start = (now, &assigned, opened.high_watermark);
        let partition = Partition::new(identity, opened.log, config, start, lag_time_max);
        Ok(OpenedPartition {
            moving_to: self.find_move(topic, &partition),
            partition: Arc::new(partition),
        })
    }

    /// Updates the replicas that may be in the ISRs of this broker's leaders. Runs after the image is published,
    /// because a role that changes on another thread starts from the published image.
    fn follow_brokers(
        &self,
        now: Now,
        old: &Image,
        image: &Image,
        changes: &TopicChanges,
        out: &mut Vec<Output>,
    ) {
        let hosted = self.partitions_cell().load();
        let update = |partition: &Arc<Partition>| {
            if partition.has_followers() {
                self.update_followers(now, image, partition, out);
                self.coordinators().watermark_moved(now, partition, out);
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

    /// Runs `work` for every item of one log directory, on `num.recovery.threads.per.data.dir` threads. The
    /// results are in the order of the items.
    pub(crate) fn in_parallel<T: Sync, R: Send>(
        &self,
        items: &[T],
        work: impl Fn(&T) -> R + Sync,
    ) -> Vec<R> {
        let threads: usize = self.config().logs.recovery_threads.max(1).saturate();
        let share = items.len().div_ceil(threads).max(MIN_ITEMS_PER_THREAD);
        if items.len() <= share {
            return items.iter().map(work).collect();
        }
        let work = &work;
        std::thread::scope(|scope| {
            let running: Vec<_> = items
                .chunks(share)
                .map(|items| scope.spawn(move || items.iter().map(work).collect::<Vec<R>>()))
                .collect();
            let finished = running.into_iter().map(|thread| thread.join());
            finished
                .flat_map(|results| results.unwrap_or_else(|panic| resume_unwind(panic)))
                .collect()
        })
    }
}

/// The configuration of a topic and of its logs, shared by its partitions.
pub(crate) type TopicConfigs = (Arc<TopicConfig>, Arc<LogConfig>);

fn deleted(topics: &[Arc<Topic>]) -> Vec<TopicPartition> {
    let partitions = |topic: &Arc<Topic>| {
        let name = Arc::clone(&topic.name);
        let of_topic = move |partition: PartitionIndex| TopicPartition {
            topic: Arc::clone(&name),
            partition,
        };
        topic.partitions.indexes().map(of_topic).collect::<Vec<_>>()
    };
    topics.iter().flat_map(partitions).collect()
}

/// Least number of items for another thread.
const MIN_ITEMS_PER_THREAD: usize = 8;

pub(crate) fn update_of(record: &PartitionRecord) -> LeaderUpdate {
    LeaderUpdate {
        leader_epoch: record.leader_epoch,
        partition_epoch: record.partition_epoch.0,
        replicas: record.replicas.clone(),
        isr: record.isr.clone(),
    }
}

//! Finds the partition that a request names, or the error for it.

use std::sync::Arc;

use ottla_metadata::state::Topic;
use ottla_types::{ErrorCode, PartitionIndex, TopicId};

use super::{HostedPartitions, partition::Partition};
use crate::admission::{Admitted, TopicKey};

/// Why this node cannot serve a partition, and which broker can.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PartitionError {
    pub(crate) error_code: ErrorCode,
    /// Id of the leader and leader epoch, if another broker leads the partition.
    pub(crate) leader: Option<(i32, i32)>,
}

impl HostedPartitions {
    /// Finds a partition that this broker leads.
    pub(crate) fn leader(
        &self,
        topic: Admitted<TopicKey<'_>>,
        index: i32,
    ) -> Result<Arc<Partition>, PartitionError> {
        self.leader_in_epoch(topic, index, -1)
    }

    /// Like [`Self::leader`], for a request with a leader epoch. A follower reports a wrong epoch before its role, which
    /// tells the sender whose metadata is behind. A leader checks the epoch when it serves the request.
    pub(crate) fn leader_in_epoch(
        &self,
        topic: Admitted<TopicKey<'_>>,
        index: i32,
        current_leader_epoch: i32,
    ) -> Result<Arc<Partition>, PartitionError> {
        let partition = self.replica(topic, index)?;
        if partition.is_led() {
            return Ok(partition);
        }
        let error_code = if partition.log().fault().is_some() {
            // The log directory has failed, and the controller has moved the leadership.
            ErrorCode::KAFKA_STORAGE_ERROR
        } else {
            let wrong_epoch = partition.check_epoch(current_leader_epoch).err();
            wrong_epoch.unwrap_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)
        };
        let is_behind = error_code == ErrorCode::UNKNOWN_LEADER_EPOCH;
        let leader = Some(partition.leader_and_epoch());
        Err(PartitionError {
            error_code,
            leader: leader.filter(|(leader, _)| *leader >= 0 && !is_behind),
        })
    }

    /// Finds a partition of which this broker has a replica.
    pub(crate) fn replica(
        &self,
        topic: Admitted<TopicKey<'_>>,
        index: i32,
    ) -> Result<Arc<Partition>, PartitionError> {
        let find = || match *topic {
            TopicKey::Id(id) => self.partition_by_id(id, index),
            TopicKey::Name(name) => self.partition_by_name(name, index),
        };
        match find() {
            // The log may have been created between the two lookups in `find`.
            Err(error) if error.error_code == ErrorCode::KAFKA_STORAGE_ERROR => find(),
            found => found,
        }
    }

    /// The local replica of a partition, whoever asks.
    pub(crate) fn hosted(&self, id: TopicId, index: i32) -> Option<Arc<Partition>> {
        self.map.load().by_id(id, index).cloned()
    }

    fn partition_by_id(&self, id: TopicId, index: i32) -> Result<Arc<Partition>, PartitionError> {
        if let Some(partition) = self.map.load().by_id(id, index) {
            return Ok(Arc::clone(partition));
        }
        let image = self.context.image_cell().load();
        let topic = image.topics().by_id(id);
        Err(self.partition_error(
            topic.map(|topic| &**topic),
            index,
            ErrorCode::UNKNOWN_TOPIC_ID,
        ))
    }

    fn partition_by_name(&self, name: &str, index: i32) -> Result<Arc<Partition>, PartitionError> {
        if let Some(partition) = self.map.load().by_name(name, index) {
            return Ok(Arc::clone(partition));
        }
        let image = self.context.image_cell().load();
        let topic = image.topics().by_name(name);
        let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
        Err(self.partition_error(topic.map(|topic| &**topic), index, unknown))
    }

    fn partition_error(
        &self,
        topic: Option<&Topic>,
        index: i32,
        unknown: ErrorCode,
    ) -> PartitionError {
        let Some(topic) = topic else {
            return PartitionError {
                error_code: unknown,
                leader: None,
            };
        };
        let Some(partition) = topic.partition(PartitionIndex(index)) else {
            let error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
            return PartitionError {
                error_code,
                leader: None,
            };
        };
        let leader = partition
            .leader
            .filter(|leader| *leader != self.context.node_id());
        // If this broker has a replica without a log, which is neither being created nor removed, then its log
        // directory has failed.
        let is_pending = || {
            let index = PartitionIndex(index);
            self.pending_creations.contains(topic.id, index)
        };
        let is_ours = partition.replicas.contains(&self.context.node_id());
        let error_code = if is_ours && !is_pending() && !self.is_removed(topic.id, index) {
            ErrorCode::KAFKA_STORAGE_ERROR
        } else {
            ErrorCode::NOT_LEADER_OR_FOLLOWER
        };
        let leader = leader.map(|leader| (leader.0, partition.leader_epoch.0));
        PartitionError { error_code, leader }
    }

    /// Whether the newest image, which may be unpublished, gives this broker no replica of the partition.
    fn is_removed(&self, id: TopicId, index: i32) -> bool {
        self.followed_image.load().as_ref().is_some_and(|image| {
            let topic = image.topics().by_id(id);
            let partition = topic.and_then(|it| it.partition(PartitionIndex(index)));
            partition.is_none_or(|it| !it.replicas.contains(&self.context.node_id()))
        })
    }

    /// A hosted partition whose log can be used.
    pub(super) fn in_service(
        &self,
        (topic, index): (TopicId, PartitionIndex),
    ) -> Option<Arc<Partition>> {
        let partition = self.map.load().by_id(topic, index.0).cloned();
        partition.filter(|it| !it.is_retired() && it.log().fault().is_none())
    }

    /// Implements [`Node::all_partitions`](crate::Node::all_partitions).
    pub(crate) fn all_partitions(&self) -> Vec<Arc<Partition>> {
        self.map.load().iter().cloned().collect()
    }
}

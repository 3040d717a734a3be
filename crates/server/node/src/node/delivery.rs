//! The status of delayed delivery, which the program that runs the node provides.

use std::{fmt, sync::Arc};

use ottla_protocol::broker::delivery_status::DeliveryStatus;
use ottla_types::{PartitionIndex, TopicId};

use super::Node;
use crate::partitions::Partition;

/// The source of the status.
pub trait DeliveryReporter: fmt::Debug + Send + Sync {
    /// The status of a waiting topic's partition that this node leads. The call must wait for neither a disk nor the network.
    fn status(&self, topic: TopicId, index: PartitionIndex) -> DeliveryStatus;
}

impl Node {
    /// Sets the source of the status, which must not keep the node alive. Only the first call has an effect.
    pub fn set_delivery_reporter(&self, reporter: Arc<dyn DeliveryReporter>) {
        self.delivery_reporter.get_or_init(|| reporter);
    }

    /// `None` unless `partition` belongs to a waiting topic, and this node can deliver its records.
    pub(crate) fn delivery_status(&self, partition: &Partition) -> Option<DeliveryStatus> {
        let reporter = self.delivery_reporter.get()?;
        let is_waiting = partition.config().delays.is_some();
        is_waiting.then(|| reporter.status(partition.topic_id(), partition.index()))
    }
}

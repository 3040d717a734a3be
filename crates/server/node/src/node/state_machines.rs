//! [`StateMachines`]: the coordinators and share partitions, and their reaction to changes of partitions.

use std::sync::Arc;

use ottla_metadata::commands::AllocateProducerIds;
use ottla_quorum::{MetadataCommand, MetadataRequest};
use ottla_types::Now;

use crate::{
    context::NodeContext,
    coordinators::{AllCoordinators, producer_ids::ProducerIds},
    partitions::{Output, Partition, PartitionObserver},
    remote::RemoteLogs,
    shares::SharePartitions,
    topics::TRANSACTION_TOPIC,
};

/// The state machines that are bound to the partitions which this node leads.
#[derive(Debug)]
pub(super) struct StateMachines {
    pub(super) context: Arc<NodeContext>,
    pub(super) coordinators: AllCoordinators,
    pub(super) shares: SharePartitions,
    pub(super) producer_ids: Arc<ProducerIds>,
}

impl StateMachines {
    pub(super) fn new(context: &Arc<NodeContext>, remote: Arc<RemoteLogs>, seed: u64) -> Self {
        let producer_ids = Arc::<ProducerIds>::default();
        Self {
            context: Arc::clone(context),
            coordinators: AllCoordinators::new(context, Arc::clone(&producer_ids), seed),
            shares: SharePartitions::new(Arc::clone(context), remote),
            producer_ids,
        }
    }

    /// Requests the next block of producer ids if few are left. Does not wait for it.
    pub(super) fn keep_producer_ids(&self, out: &mut Vec<Output>) {
        if self.producer_ids.must_request() {
            let command = AllocateProducerIds {
                broker: self.context.node_id(),
                broker_epoch: self.context.broker_epoch(),
            };
            out.push(Output::Metadata(MetadataRequest {
                token: None,
                command: MetadataCommand::AllocateProducerIds(command),
                may_forward: true,
            }));
        }
    }
}

impl PartitionObserver for StateMachines {
    fn role_changed(&self, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        self.coordinators.role_changed(partition, out);
        self.shares.role_changed(partition, out);
        if partition.is_led() && partition.topic() == TRANSACTION_TOPIC {
            // Request producer ids now, so that the first producers need not wait for them.
            self.keep_producer_ids(out);
        }
    }

    fn watermark_moved(&self, now: Now, partition: &Partition, out: &mut Vec<Output>) {
        self.coordinators.watermark_moved(now, partition, out);
    }

    fn log_failed(&self, partition: &Partition, out: &mut Vec<Output>) {
        self.coordinators.log_failed(partition, out);
    }

    fn records_lost(&self, partition: &Partition, out: &mut Vec<Output>) {
        self.coordinators.records_lost(partition, out);
    }

    fn records_returned(&self, partition: &Partition, out: &mut Vec<Output>) {
        self.coordinators.reload(partition, out);
    }

    fn removed(&self, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        self.coordinators.stop_coordinator(partition, out);
        self.shares.partition_removed(partition, out);
    }
}

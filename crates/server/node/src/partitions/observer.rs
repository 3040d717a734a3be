//! [`PartitionObserver`]: how the hosted partitions notify the parts of the node that are built on them.

use std::{fmt, sync::Arc};

use ottla_types::Now;

use super::{output::Output, partition::Partition};

/// Receives the changes of hosted partitions that concern coordinators and share partitions.
///
/// The methods run on the thread that has made the change, which holds no lock of the partition then: a coordinator
/// takes its own lock before those of its partition.
pub(crate) trait PartitionObserver: fmt::Debug + Send + Sync {
    /// The leader or the leader epoch of the partition has changed, or it is hosted now.
    fn role_changed(&self, partition: &Arc<Partition>, out: &mut Vec<Output>);

    /// The high watermark may have risen. Called only for partitions of internal topics.
    fn watermark_moved(&self, now: Now, partition: &Partition, out: &mut Vec<Output>);

    /// The log directory of the partition has failed.
    fn log_failed(&self, partition: &Partition, out: &mut Vec<Output>);

    /// No replica has some records of the partition any more.
    fn records_lost(&self, partition: &Partition, out: &mut Vec<Output>);

    /// Records whose loss was recorded can be read again.
    fn records_returned(&self, partition: &Partition, out: &mut Vec<Output>);

    /// The topic was deleted, or this node is no longer a replica.
    fn removed(&self, partition: &Arc<Partition>, out: &mut Vec<Output>);
}

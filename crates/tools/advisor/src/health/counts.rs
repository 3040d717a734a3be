//! The definitions of "offline" and "under-replicated" that all tools share.

use ottla_client::PartitionMetadata;

/// The state of a partition's replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartitionState {
    /// All replicas are in the ISR, and their brokers are running.
    InSync,
    /// The leader is running, but another replica is not in the ISR, or its broker is not running.
    UnderReplicated,
    /// There is no leader, or its broker is not running.
    Offline,
}

impl PartitionState {
    /// The state of `partition`. `is_running` is usually [`Health::is_running`](super::Health::is_running).
    pub fn of(partition: &PartitionMetadata, is_running: impl Fn(i32) -> bool) -> Self {
        let is_in_sync = |id: &i32| partition.isr.contains(id) && is_running(*id);
        if !is_running(partition.leader) {
            Self::Offline
        } else if partition.replicas.iter().all(is_in_sync) {
            Self::InSync
        } else {
            Self::UnderReplicated
        }
    }
}

/// The number of partitions in each [`PartitionState`], including those of internal topics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PartitionCounts {
    /// All partitions.
    pub total: usize,
    /// The offline partitions. They do not count as under-replicated.
    pub offline: usize,
    /// The under-replicated partitions.
    pub under_replicated: usize,
    /// The under-replicated partitions that have fewer working in-sync replicas than `min.insync.replicas`.
    pub under_min_isr: usize,
}

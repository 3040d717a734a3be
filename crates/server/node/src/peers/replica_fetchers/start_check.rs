//! The check of an empty follower's log start offset, before its first fetch in a leader epoch.
//!
//! After an unclean election, that offset may belong to a discarded history, and an empty log has no epoch to show it.
//! Once the follower leads, all replicas would delete the records before the offset. A follower that starts after its
//! leader therefore copies the log from the leader's start.
//!
//! The check must come first, because Apache Kafka adds a follower to the ISR as soon as it fetches at the high watermark.
//! The follower asks by fetching beyond the end of the current leader epoch. Every leader answers that at once with a
//! divergence and its log start offset, and does not count it as progress. Unlike ListOffsets, this needs no right to the topic.

use ottla_replication::FetchPosition;
use ottla_types::{LeaderEpoch, Offset};

use crate::{node::Node, partitions::Partition};

/// The fetch offset of the question.
pub(super) const BEYOND_ANY_LOG: Offset = Offset(i64::MAX);

/// The position to send instead of `next`, if the follower has to check its log start offset first.
pub(super) fn question(
    node: &Node,
    partition: &Partition,
    next: FetchPosition,
) -> Option<FetchPosition> {
    let is_needed = next.last_fetched_epoch == LeaderEpoch::NONE
        && starts_after(partition, Offset(0))
        && !partition.has_fetched_in_epoch()
        && may_be_elected(node, partition, next.leader_epoch) != Some(true);
    is_needed.then_some(FetchPosition {
        offset: BEYOND_ANY_LOG,
        last_fetched_epoch: next.leader_epoch,
        ..next
    })
}

/// Whether the follower must restart at `leader_start`, the answer of its leader in `epoch`. `None` while the metadata
/// has another epoch.
pub(super) fn must_restart(
    node: &Node,
    partition: &Partition,
    epoch: LeaderEpoch,
    leader_start: Offset,
) -> Option<bool> {
    let may_be_elected = may_be_elected(node, partition, epoch)?;
    Some(!may_be_elected && leader_start >= Offset(0) && starts_after(partition, leader_start))
}

/// Whether the log is empty, and starts after `offset`.
fn starts_after(partition: &Partition, offset: Offset) -> bool {
    let log = partition.log();
    let start = log.log_start_offset();
    start > offset && start >= log.log_end_offset()
}

/// Whether this replica is in the ISR or an eligible leader replica. It then shares the leader's history, and must keep
/// its log end offset. `None` if the metadata has another epoch than `epoch`.
fn may_be_elected(node: &Node, partition: &Partition, epoch: LeaderEpoch) -> Option<bool> {
    let (image, (topic, index), local) = (node.image(), partition.id(), node.node_id());
    let record = image.topics().partition(topic, index)?;
    (record.leader_epoch == epoch)
        .then(|| record.isr.contains(&local) || record.eligible_leader_replicas.contains(&local))
}

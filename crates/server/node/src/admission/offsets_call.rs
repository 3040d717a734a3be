//! [`OffsetsCall`]: a client's progress between AddOffsetsToTxn and EndTxn.

use ottla_types::{Mono, PartitionIndex, ProducerId};

/// A successful AddOffsetsToTxn request that no EndTxn has followed on its connection.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OffsetsCall {
    pub(crate) producer: ProducerId,
    /// The group's partition of `__consumer_offsets`.
    pub(crate) partition: PartitionIndex,
    pub(crate) answered_at: Mono,
}

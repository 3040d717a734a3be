//! The check of a batch for a topic with `ottla.partitioner`: each key must be in the partition that its hash gives.
//!
//! A Produce request does not say which number of partitions its sender knows, so only the keys reveal an outdated one.

use ottla_protocol::broker::hash::key_hash;
use ottla_records::{RecordView, validate::ValidatedBatch};
use ottla_types::{
    ErrorCode, PartitionIndex, Saturate,
    repartition::{MISPLACED, Partitioner},
};

use super::{Partition, ProduceRefusal, schema_check::SchemaOutcome};

/// The check of one batch.
pub(super) struct KeyCheck {
    partitioner: Partitioner,
    own: u32,
    count: u32,
    /// The index of the first misplaced record, and the partition of its key.
    misplaced: Option<(u32, u32)>,
}

impl KeyCheck {
    pub(super) fn new(partitioner: Partitioner, own: PartitionIndex, count: usize) -> Self {
        Self {
            partitioner,
            own: own.0.saturate(),
            count: count.saturate(),
            misplaced: None,
        }
    }

    #[inline]
    pub(super) fn visit(&mut self, index: u32, record: &RecordView<'_>) {
        if self.misplaced.is_none() {
            let hash = key_hash(self.partitioner, record.key);
            let home = hash.and_then(|it| it.checked_rem(self.count));
            self.misplaced = home.filter(|it| *it != self.own).map(|it| (index, it));
        }
    }

    /// The outcome for a batch whose records have all been visited, unless it has passed.
    pub(super) fn objection(
        self,
        partition: &Partition,
        batch: &ValidatedBatch<'_>,
    ) -> Option<SchemaOutcome> {
        if self.count == 0 {
            // The metadata with this topic is about to be published.
            let refusal = ProduceRefusal::bare(ErrorCode::NOT_LEADER_OR_FOLLOWER);
            return Some(SchemaOutcome::Unfit(Box::new(refusal)));
        }
        let (index, home) = self.misplaced?;
        let message = format!(
            "{MISPLACED} {home} of {}, not in {}. The topic has {}={}, so this producer has an \
             outdated number of partitions, or another partitioner. Restart or reconfigure it.",
            self.count,
            partition.name(),
            Partitioner::SETTING,
            self.partitioner.name()
        );
        Some(SchemaOutcome::unfit(
            partition,
            batch,
            ErrorCode::INVALID_RECORD,
            index,
            message,
        ))
    }
}

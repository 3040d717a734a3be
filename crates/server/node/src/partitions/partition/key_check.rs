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
        let log = partition.log();
        let refusal = if self.count == 0 {
            // The metadata with this topic is about to be published.
            ProduceRefusal::bare(ErrorCode::NOT_LEADER_OR_FOLLOWER)
        } else {
            let (index, home) = self.misplaced?;
            // An error would tell the producer that stored records are lost.
            if log.earlier_append(batch.header()).is_some() {
                return Some(SchemaOutcome::Repeated);
            }
            let message = format!(
                "{MISPLACED} {home} of {}, not in {}. The topic has {}={}, so this producer has an \
                 outdated number of partitions, or another partitioner. Restart or reconfigure it.",
                self.count,
                partition.name(),
                Partitioner::SETTING,
                self.partitioner.name()
            );
            ProduceRefusal {
                message: Some(message.clone()),
                record_errors: vec![(index.saturate(), Some(message))],
                ..ProduceRefusal::by_log(ErrorCode::INVALID_RECORD, log.log_start_offset())
            }
        };
        Some(SchemaOutcome::Misplaced(Box::new(refusal)))
    }
}

//! The first segments of a log that are missing on every replica: the log start passes them once the loss is recorded.

use std::sync::Arc;

use ottla_config::Writer;
use ottla_types::{Mono, Offset};
use tracing::{error, warn};

use crate::partitions::{HostedPartitions, Output, Partition};

impl HostedPartitions {
    /// Moves a leader's log start past the missing segments there that no copy has (S3). The followers adopt it.
    pub(super) fn skip_lost_start(
        &self,
        now: Mono,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) {
        let start = partition.log().log_start_offset();
        let end = self.end_of_lost_from(partition, start);
        if end == start || !partition.is_led() || self.awaits_record(now, partition.id()) {
            return;
        }
        if let Err(code) = partition.raise_start(Writer::Broker, Some(end)) {
            // The next attempt to repair the segment tries again.
            return warn!(
                "The first segments of {} are lost, but its start cannot move to {end} yet: {code}",
                partition.name()
            );
        }
        error!(
            "Offsets {start} to {} of {} are lost: their segment files are missing, and no other replica has them. The log now \
             starts at offset {end}.",
            end.plus(-1),
            partition.name()
        );
        partition.store_start(out);
    }

    /// The end of the consecutive lost offsets from `offset` on whose files are missing.
    pub(super) fn end_of_lost_from(&self, partition: &Partition, offset: Offset) -> Offset {
        let (segments, state) = (
            partition.log().damaged_segments(),
            self.scrubber.state.lock(),
        );
        segments
            .iter()
            .filter(|it| it.is_missing())
            .filter_map(|it| state.repairs.get(&(partition.id(), it.base())))
            .flat_map(|it| &it.lost)
            .fold(
                offset,
                |end, lost| if lost.contains(&end) { lost.end } else { end },
            )
    }
}

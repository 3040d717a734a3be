//! The first segments of a log that are missing on every replica: the log start passes them, and health reports the loss.

use std::{ops::Range, sync::Arc, time::Duration};

use ottla_config::Writer;
use ottla_types::{Mono, Offset};
use tracing::{error, warn};

use crate::{
    health::{Problem, Severity},
    partitions::{HostedPartitions, Output, Partition},
};

/// The time for which health reports such a loss.
const REPORT_TIME: Duration = Duration::from_hours(24);

#[derive(Debug)]
pub(super) struct LostStart {
    offsets: Range<Offset>,
    reported_until: Mono,
}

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
        if end == start || !partition.is_led() {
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
        let losses = &mut self.scrubber.state.lock().lost_starts;
        let earlier = losses
            .get(&partition.id())
            .filter(|it| it.offsets.end == start);
        let loss = LostStart {
            offsets: earlier.map_or(start, |it| it.offsets.start)..end,
            reported_until: now + REPORT_TIME,
        };
        losses.insert(partition.id(), loss);
    }

    /// The end of the consecutive lost offsets from `offset` on whose files are missing.
    fn end_of_lost_from(&self, partition: &Partition, offset: Offset) -> Offset {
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

    /// Adds a problem for each topic that has recently lost its first records.
    pub(in crate::partitions) fn report_lost_starts(&self, now: Mono, problems: &mut Vec<Problem>) {
        let losses = &mut self.scrubber.state.lock().lost_starts;
        losses.retain(|_, it| now < it.reported_until);
        let hosted = losses
            .iter()
            .filter_map(|(id, it)| Some((self.in_service(*id)?, it)));
        for of_topic in Vec::from_iter(hosted).chunk_by(|a, b| a.0.topic_id() == b.0.topic_id()) {
            let [(partition, loss), others @ ..] = of_topic else {
                continue;
            };
            let others = match others.len() {
                0 => String::new(),
                count => format!(
                    ", and so are the first records of {count} more partition(s) of the topic"
                ),
            };
            let text = format!(
                "Offsets {} to {} of {} are lost{others}. Their segment files were missing, and no other replica had them, so \
                 the log now starts after them. Restore them from a backup if you need them. This report ends after 24 \
                 hours, or when the broker restarts.",
                loss.offsets.start,
                loss.offsets.end.plus(-1),
                partition.name()
            );
            let problem = Problem::new(Severity::Degraded, "records were lost", text);
            problems.push(problem.of_topic(partition.topic()));
        }
    }
}

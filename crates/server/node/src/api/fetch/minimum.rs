//! Decides whether a fetch has enough records for its `min_bytes`, by the rules of Apache Kafka.
//!
//! A fetch waits only for records that are not there yet. Those that a limit or the end of a segment has kept out of the
//! response count as present.

use ottla_records::AnyHeader;
use ottla_types::Offset;

use super::{FetchState, PartitionResult};

impl FetchState {
    /// The bytes for which the request still has to wait, after `parts` have returned `bytes`.
    pub(super) fn missing_bytes(&mut self, parts: &[PartitionResult], bytes: usize) -> usize {
        let left_out = parts
            .iter()
            .map(|it| it.left_out)
            .fold(0, usize::saturating_add);
        let missing = self
            .min_bytes
            .saturating_sub(bytes)
            .saturating_sub(left_out);
        // Any record satisfies the default minimum, which therefore needs no look at the segments.
        if missing == 0 || self.min_bytes == 1 {
            return missing;
        }
        if self.first_segments.is_empty() {
            let asked = self.plan.partitions.iter().zip(parts);
            self.first_segments = asked
                .map(|(it, part)| part.first_segment(Offset(it.fetch_offset)))
                .collect();
        }
        let mut firsts = parts.iter().zip(&self.first_segments);
        if firsts.any(|(part, first)| part.has_segment_after(*first)) {
            0
        } else {
            missing
        }
    }
}

impl PartitionResult {
    /// The base offset of the segment that a read at `offset` has used. After compaction, it may lie past `offset`.
    fn first_segment(&self, offset: Offset) -> Offset {
        let first_batch =
            || AnyHeader::parse(self.read.as_ref()?.records.first()?.as_slice()?).ok();
        let offset = first_batch().map_or(offset, |it| it.last_offset());
        self.partition
            .as_ref()
            .map_or(offset, |it| it.log().segment_base_at(offset))
    }

    /// Whether the partition has records for the client, and its readable end is in a later segment than that at `base`.
    fn has_segment_after(&self, base: Offset) -> bool {
        let (Some(partition), Some(read)) = (&self.partition, &self.read) else {
            return false;
        };
        (read.size > 0 || self.left_out > 0)
            && partition.log().segment_base_at(read.visible_end) > base
    }
}

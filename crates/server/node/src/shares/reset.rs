//! The offset at which a share group begins in a partition (`share.auto.offset.reset`).

use std::task::Poll;

use ottla_config::OffsetReset;
use ottla_types::{Mono, Offset, RequestToken, WallMs};

use super::{SharePartitionSettings, SharePartitions};
use crate::partitions::{OffsetQuery, Partition};

impl SharePartitions {
    /// The first offset of a group whose first fetch came at `began`. `None` while the search for it runs or fails.
    pub(super) fn first_offset(
        &self,
        (now, began, waiting): (Mono, WallMs, RequestToken),
        partition: &Partition,
        settings: &SharePartitionSettings,
    ) -> Option<Offset> {
        let end = partition.visible_end(settings.bound);
        match settings.reset {
            OffsetReset::Earliest => Some(partition.log().log_start_offset()),
            OffsetReset::Latest => Some(end),
            OffsetReset::ByDuration(ms) => {
                let query = OffsetQuery::Timestamp(began.0.saturating_sub(ms));
                let query = (query, settings.bound, -1);
                match self.remote.list_offset(now, partition, query, waiting) {
                    Ok(Poll::Ready(found)) if found.offset == Offset::NONE => Some(end),
                    Ok(Poll::Ready(found)) => Some(found.offset),
                    // A failed read is logged. Starting at the end instead would skip records.
                    Ok(Poll::Pending) | Err(_) => None,
                }
            }
        }
    }
}

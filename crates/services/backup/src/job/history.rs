//! Decides whether a log continues the one in the previous backup.
//!
//! Offsets and leader epochs repeat after a rollback to a disk snapshot. So the proof is the anchor: the last batch of the
//! previous backup, which must still be in the log with the same checksum.

use super::log::{BatchSummary, Log};
use crate::{Error, state::Anchor};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum History {
    /// The log has the anchor, or has deleted all records up to it.
    Continued,
    /// The anchor cannot be compared, as after compaction. The leader epochs agree with it.
    Unproved,
    /// The log ends before the anchor, or has other records in its place.
    Lost,
}

/// Compares the anchor with the first batch that ends at or after its last offset.
fn compare(anchor: Anchor, found: &BatchSummary) -> History {
    let now = found.anchor;
    // Compaction keeps the offsets and the epoch of a batch.
    let place = |it: Anchor| (it.base_offset, it.last_offset, it.leader_epoch);
    let is_rewritten =
        now.records < anchor.records || now.records == anchor.records && found.may_be_rewritten;
    let is_converted = anchor.leader_epoch < 0 && now.leader_epoch < 0;
    if now == anchor {
        History::Continued
    } else if now.base_offset > anchor.last_offset
        || place(now) == place(anchor) && is_rewritten
        || is_converted
    {
        History::Unproved
    } else {
        History::Lost
    }
}

impl Log<'_> {
    /// Looks for `anchor` in the log. Also returns the size of the batch that was read for that.
    pub(super) async fn history(&self, anchor: Anchor) -> Result<(History, usize), Error> {
        if anchor.last_offset >= self.bounds.end {
            return Ok((History::Lost, 0));
        }
        if anchor.last_offset < self.bounds.start {
            return Ok((History::Continued, 0));
        }
        let found = self.batch_at(anchor.last_offset).await?;
        let history = match compare(anchor, &found) {
            History::Unproved if self.diverges_from(anchor).await? => History::Lost,
            history => history,
        };
        Ok((history, found.size))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_changes_that_compaction_can_make_are_not_a_loss() {
        let batch = |base_offset, last_offset, leader_epoch, crc, records| Anchor {
            base_offset,
            last_offset,
            leader_epoch,
            crc,
            records,
        };
        for (anchor, may_be_rewritten, expected) in [
            (batch(10, 19, 2, 7, 10), false, History::Continued),
            (batch(10, 19, 2, 8, 10), false, History::Lost),
            (batch(10, 19, 3, 7, 10), false, History::Lost),
            (batch(15, 24, 2, 8, 3), false, History::Lost),
            (batch(10, 19, 2, 8, 10), true, History::Unproved),
            (batch(10, 19, 2, 8, 4), false, History::Unproved),
            (batch(20, 20, 2, 8, 1), false, History::Unproved),
        ] {
            let found = BatchSummary {
                anchor,
                size: 0,
                max_timestamp: 0,
                may_be_rewritten,
            };
            assert_eq!(
                compare(batch(10, 19, 2, 7, 10), &found),
                expected,
                "{found:?}"
            );
        }
    }
}

//! [`History`]: the leader epochs of a replica's log, which decide whether a remote segment belongs to that log.
//!
//! Two logs that have the same epoch at an offset have the same record there. So a segment belongs to a log at exactly the
//! offsets to which both give the same epoch.

use std::ops::Range;

use ottla_types::{LeaderEpoch, Offset};

use crate::RemoteSegment;

/// The leader epoch of each offset of a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct History {
    /// Strictly ascending in both fields, and without epochs that have no records.
    epochs: Vec<(LeaderEpoch, Offset)>,
    log_end: Offset,
}

impl History {
    /// Creates a history from each epoch's first offset, in ascending order. Epochs without records are allowed.
    ///
    /// As in Kafka's epoch cache, an entry replaces the earlier ones that are not below it in both epoch and offset.
    #[must_use]
    pub fn new(epochs: Vec<(LeaderEpoch, Offset)>, log_end: Offset) -> Self {
        let mut kept: Vec<(LeaderEpoch, Offset)> = Vec::with_capacity(epochs.len());
        for (epoch, start) in epochs {
            if start >= log_end || kept.last().is_some_and(|l| l.0 == epoch && l.1 <= start) {
                continue;
            }
            while kept.last().is_some_and(|l| l.0 >= epoch || l.1 >= start) {
                kept.pop();
            }
            kept.push((epoch, start));
        }
        Self {
            epochs: kept,
            log_end,
        }
    }

    /// The epoch of the record at `offset`; `None` before the first epoch and from the log end on.
    #[must_use]
    pub fn epoch_at(&self, offset: Offset) -> Option<LeaderEpoch> {
        epoch_run(&self.epochs, self.log_end, offset).map(|(epoch, _)| epoch)
    }

    /// The offsets that have an epoch.
    pub(crate) fn offsets(&self) -> Range<Offset> {
        self.epochs.first().map_or(self.log_end, |first| first.1)..self.log_end
    }

    /// The first offset from `offset` on that `segment` does not share with this history.
    pub(crate) fn shared_until(&self, segment: &RemoteSegment, mut offset: Offset) -> Offset {
        while let Some((theirs, their_end)) = segment_epoch_run(segment, offset)
            && let Some((ours, our_end)) = epoch_run(&self.epochs, self.log_end, offset)
            && theirs == ours
        {
            offset = their_end.min(our_end);
        }
        offset
    }

    /// The first offset from `from` on that `segment` shares with this history.
    pub(crate) fn first_shared(&self, segment: &RemoteSegment, from: Offset) -> Option<Offset> {
        let mut offset = (from.max(self.offsets().start))
            .max(segment.start_offset)
            .max(segment.epochs.first()?.1);
        loop {
            let (theirs, their_end) = segment_epoch_run(segment, offset)?;
            let (ours, our_end) = epoch_run(&self.epochs, self.log_end, offset)?;
            if theirs == ours {
                return Some(offset);
            }
            offset = their_end.min(our_end);
        }
    }
}

/// The epoch of `offset` in `segment`, and the offset at which that epoch or the segment ends.
pub(crate) fn segment_epoch_run(
    segment: &RemoteSegment,
    offset: Offset,
) -> Option<(LeaderEpoch, Offset)> {
    epoch_run(&segment.epochs, segment.next_offset(), offset)
        .filter(|_| offset >= segment.start_offset)
}

/// The epoch of `offset` and its end, which is above `offset`. Of epochs with the same start, only the last has records.
fn epoch_run(
    epochs: &[(LeaderEpoch, Offset)],
    end: Offset,
    offset: Offset,
) -> Option<(LeaderEpoch, Offset)> {
    let count = epochs.partition_point(|(_, start)| *start <= offset);
    let (epoch, _) = epochs.get(count.checked_sub(1)?)?;
    let end = epochs.get(count).map_or(end, |next| next.1.min(end));
    (offset < end).then_some((*epoch, end))
}

//! [`Tail`]: the origin of the last records of a log, which decides whether a truncation keeps a copy of them.

use ottla_storage::broker::Appended;
use ottla_types::{BrokerId, LeaderEpoch, Offset};

use super::{Acks, Partition, role::last_epoch};

/// The last append of this process to a log.
#[derive(Clone, Copy, Debug)]
pub(super) enum Tail {
    Unknown,
    /// This broker has led the epoch. From the offset on, it has acknowledged only committed records.
    Written(LeaderEpoch, Offset),
    /// This broker has fetched from the leader of the epoch.
    Fetched(LeaderEpoch, BrokerId),
}

impl Tail {
    /// Notes an append of the leader, or the repetition of one.
    pub(super) fn note_written(&mut self, epoch: LeaderEpoch, acks: Acks, appended: &Appended) {
        let mut from = match *self {
            Self::Written(known, from) if known == epoch => from,
            _ if appended.duplicate && acks == Acks::All => return,
            _ => appended.first_offset,
        };
        if !matches!(acks, Acks::All | Acks::Confirmed) {
            from = from.max(appended.last_offset.next());
        }
        *self = Self::Written(epoch, from);
    }
}

impl Partition {
    /// The leader epoch and the first offset of the last records, if this process has written and not acknowledged them.
    pub(crate) fn unanswered_tail(&self) -> Option<(LeaderEpoch, Offset)> {
        let Tail::Written(epoch, from) = self.progress.lock().tail else {
            return None;
        };
        let from = from.max(self.high_watermark());
        (from < self.log().log_end_offset()).then_some((epoch, from))
    }

    /// The leader of `epoch`, if this process has fetched the last records from it.
    pub(crate) fn tail_source(&self, epoch: LeaderEpoch) -> Option<BrokerId> {
        let Tail::Fetched(known, leader) = self.progress.lock().tail else {
            return None;
        };
        (known == epoch).then_some(leader)
    }

    /// The leader epoch of the records from `offset` on, if they have the same one and none is known to be committed.
    pub(crate) fn uncommitted_epoch(&self, offset: Offset) -> Option<LeaderEpoch> {
        let log = self.log();
        let is_uncommitted = (self.high_watermark()..log.log_end_offset()).contains(&offset);
        log.epoch_at(offset)
            .filter(|it| is_uncommitted && *it == last_epoch(&log))
    }
}

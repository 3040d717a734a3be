//! The check that tells a leader's lost records from compacted ones, before a follower truncates committed records.
//!
//! A leader that has copied a compacted log does not know the epochs whose batches were all removed. It reports that an earlier
//! epoch covers their offsets, as does a leader that was elected with other records there. The topic's `cleanup.policy` cannot
//! tell the two apart, since it may have changed. The follower therefore fetches the first of these offsets: compaction has left
//! a gap, and an election has not.

use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_replication::FetchPosition;
use ottla_types::{LeaderEpoch, Offset};

use crate::partitions::{Partition, Truncation};

/// The state of the check for one partition.
#[derive(Clone, Copy, Debug, Default)]
pub(super) enum GapCheck {
    #[default]
    Unneeded,
    /// The leader of this epoch is to be asked for this offset.
    Due(LeaderEpoch, Offset),
    /// It has answered with the base offset of its next batch, or with an error.
    Answered(LeaderEpoch, Offset, Option<Offset>),
}

impl GapCheck {
    /// Adds the leader's answer to a truncation that needs one. `None` if the leader of `epoch` has to be asked first.
    pub(super) fn complete(
        &mut self,
        partition: &Partition,
        epoch: LeaderEpoch,
        cut: Truncation,
    ) -> Option<Truncation> {
        let Truncation::ToLeader {
            end, leader_end, ..
        } = cut
        else {
            return Some(cut);
        };
        let committed = partition.committed_from(end);
        if committed.is_empty() || leader_end < committed.end {
            return Some(cut);
        }
        match *self {
            Self::Answered(asked_in, offset, leader_batch)
                if (asked_in, offset) == (epoch, committed.start) =>
            {
                Some(Truncation::ToLeader {
                    end,
                    leader_end,
                    leader_batch,
                })
            }
            _ => {
                *self = Self::Due(epoch, committed.start);
                None
            }
        }
    }

    /// The position to send instead of `next`, if the check is due.
    pub(super) fn question(self, next: FetchPosition) -> Option<FetchPosition> {
        let Self::Due(epoch, offset) = self else {
            return None;
        };
        (epoch == next.leader_epoch && offset < next.offset).then_some(FetchPosition {
            offset,
            last_fetched_epoch: LeaderEpoch::NONE,
            ..next
        })
    }

    /// Takes the response to a fetch of `offset` in `epoch`. Returns whether that fetch was the question.
    pub(super) fn take_answer(
        &mut self,
        epoch: LeaderEpoch,
        offset: Offset,
        data: &PartitionData<'_>,
    ) -> bool {
        if !matches!(*self, Self::Due(due_in, due) if (due_in, due) == (epoch, offset)) {
            return false;
        }
        let records = data.records.as_ref().and_then(|records| records.as_slice());
        // The size limit may have cut the batch short, but each begins with its offset.
        let base = records
            .and_then(<[u8]>::first_chunk)
            .map(|it| Offset(i64::from_be_bytes(*it)));
        // Other partitions may have filled the response. Then the question is repeated.
        if base.is_some() || !data.error_code.is_none() || data.diverging_epoch.epoch >= 0 {
            *self = Self::Answered(epoch, offset, base);
        }
        true
    }
}

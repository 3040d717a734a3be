//! The partition of a copy: its position, and the changes that its link makes.
//!
//! M1  the state is compared under the append lock (W1), so no append begins in a state that [`Partition::mirror_position`] has
//!     shown to be over

use std::sync::Arc;

use ottla_config::Writer;
use ottla_types::{ErrorCode, LeaderEpoch, Now, Offset, RequestToken, cluster_mirror::MirrorState};

use super::{Partition, RestoredBatches};
use crate::clients::Direction;
use crate::partitions::output::Output;

/// The state of a led partition, for its link.
#[derive(Clone, Copy, Debug)]
pub struct MirrorPosition {
    /// The leader epoch.
    pub epoch: LeaderEpoch,
    /// The state that the partition has applied.
    pub state: MirrorState,
    /// Whether an append was under way after that was read.
    pub is_appending: bool,
    /// The log start offset, the last stable offset, the high watermark and the log end offset.
    pub offsets: [Offset; 4],
}

impl Partition {
    /// `None` unless this broker leads the partition. Never blocks.
    #[must_use]
    pub fn mirror_position(&self) -> Option<MirrorPosition> {
        let (epoch, state) = (self.leader_epoch(), self.config.load().mirror_state());
        let (is_appending, log) = (self.is_appending(), self.log());
        let committed = self.high_watermark();
        let offsets = [
            log.log_start_offset(),
            log.last_stable_offset(committed),
            committed,
            log.log_end_offset(),
        ];
        let is_leader =
            self.is_led() && self.leader_epoch() == epoch && self.check_in_service().is_ok();
        is_leader.then_some(MirrorPosition {
            epoch,
            state,
            is_appending,
            offsets,
        })
    }

    /// Appends the batches of a link with `acks=all`, if the partition still has the epoch, the state and the end of `at`.
    ///
    /// # Errors
    /// The reason for a refusal.
    pub fn append_mirrored(
        self: &Arc<Self>,
        now: Now,
        (epoch, state, end): (LeaderEpoch, MirrorState, Offset),
        batches: Vec<u8>,
        out: &mut Vec<Output>,
    ) -> Result<(), String> {
        let origin = (Writer::Link(state), Some(epoch));
        let appended = RestoredBatches::of_link(batches, end)
            .and_then(|batches| self.append_at_offsets(now, origin, batches, RequestToken(0), out));
        let appended = appended.map(|_| self.note_use(Direction::Write, now.wall));
        appended.map_err(|it| it.message.unwrap_or_else(|| it.code.to_string()))
    }

    /// Deletes the committed records of a copy before `offset`, whatever its cleanup policy.
    ///
    /// # Errors
    /// When the topic is no copy that follows its source, or the log cannot be changed.
    pub fn raise_mirrored_start(
        self: &Arc<Self>,
        now: Now,
        offset: Offset,
        out: &mut Vec<Output>,
    ) -> Result<(), ErrorCode> {
        if !self.is_led() {
            return Err(ErrorCode::POLICY_VIOLATION);
        }
        let raised = self.raise_start(now, Writer::SourceRetention, Some(offset), out);
        self.report_log_failure(out);
        self.store_start(out);
        raised.map(drop)
    }
}

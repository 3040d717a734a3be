//! The partition of a copy or of a sealed topic: the appends of its link, and the refusal of all others.
//!
//! M1  the state is compared under the append lock, so no append begins in a state that [`Partition::mirror_position`] has
//!     shown to be over

use std::sync::Arc;

use ottla_types::{
    ErrorCode, LeaderEpoch, Now, Offset, RequestToken,
    cluster_mirror::{MirrorState, STATE},
    system_topics::{FIRST_RESTORED_PRODUCER, set_command},
};

use super::{Partition, ProduceRefusal, RestoredBatches, produce::BuiltBatch, restore::refusal};
use crate::partitions::output::Output;

/// The state of a led partition, for its link.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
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
    #[doc(hidden)]
    #[must_use]
    pub fn mirror_position(&self) -> Option<MirrorPosition> {
        let (epoch, state) = (self.leader_epoch(), self.config.load().mirror_state());
        let (is_appending, log) = (self.append_lock.is_locked(), self.log());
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

    /// The refusal of a producer, unless the topic is open.
    pub(super) fn check_open_to_producers(&self, state: MirrorState) -> Result<(), ProduceRefusal> {
        let topic = self.topic();
        let message = match state {
            MirrorState::Open => return Ok(()),
            MirrorState::Sealed => format!(
                "The topic {topic} is sealed, since its copy in another cluster takes over. Produce there. To open it here anyway, run: {}",
                set_command(topic, STATE, MirrorState::Open.name())
            ),
            _ => format!(
                "The topic {topic} is a copy of another cluster's topic. It accepts records after `ottla cluster-mirrors --promote` or `--stop`."
            ),
        };
        Err(refusal(ErrorCode::POLICY_VIOLATION, message))
    }

    /// Whether a marker is to be appended. One without a transaction would take an offset that belongs to the other cluster.
    pub(super) fn admits_marker(&self, batch: &BuiltBatch) -> Result<bool, ErrorCode> {
        let config = self.config.load();
        let state = config.mirror_state();
        if state == MirrorState::Open && !config.is_being_restored() {
            return Ok(true);
        }
        let is_open = |id| {
            self.log()
                .producer(id)
                .is_some_and(|it| it.current_txn_first_offset.is_some())
        };
        match batch.ends.filter(|id| is_open(*id)) {
            // Only the source knows the outcome.
            Some(id) if state.is_copy() && id.0 >= FIRST_RESTORED_PRODUCER => {
                Err(ErrorCode::POLICY_VIOLATION)
            }
            ended => Ok(ended.is_some()),
        }
    }

    /// Appends the batches of a link with `acks=all`, if the partition still has the epoch, the state and the end of `at`.
    ///
    /// # Errors
    /// The reason for a refusal.
    #[doc(hidden)]
    pub fn append_mirrored(
        self: &Arc<Self>,
        now: Now,
        (epoch, state, end): (LeaderEpoch, MirrorState, Offset),
        batches: Vec<u8>,
        out: &mut Vec<Output>,
    ) -> Result<(), String> {
        let is_allowed = |config: &ottla_config::TopicConfig| match config.mirror_state() == state
            && state.is_copy()
        {
            true => Ok(()),
            false => Err(refusal(
                ErrorCode::POLICY_VIOLATION,
                "its state has changed".to_owned(),
            )),
        };
        let appended = RestoredBatches::of_link(batches, end).and_then(|batches| {
            self.append_at_offsets(
                now,
                batches,
                (Some(epoch), RequestToken(0)),
                is_allowed,
                out,
            )
        });
        (appended.map(drop)).map_err(|it| it.message.unwrap_or_else(|| it.code.to_string()))
    }

    /// Deletes the committed records of a copy before `offset`, whatever its cleanup policy.
    ///
    /// # Errors
    /// When the topic is no copy that follows its source, or the log cannot be changed.
    #[doc(hidden)]
    pub fn raise_mirrored_start(
        self: &Arc<Self>,
        now: Now,
        offset: Offset,
        out: &mut Vec<Output>,
    ) -> Result<(), ErrorCode> {
        if self.config.load().mirror_state() != MirrorState::Copy || !self.is_led() {
            return Err(ErrorCode::POLICY_VIOLATION);
        }
        let raised = self.raise_start(Some(offset));
        self.finish_role_change(now, out);
        self.report_log_failure(out);
        self.store_start(out);
        raised.map(drop)
    }
}

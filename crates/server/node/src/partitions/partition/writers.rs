//! Applies the topic's [`TopicAccess`](ottla_config::TopicAccess) to the writers of a partition, and words its refusals.
//!
//! W1  every append of a leader, and every deletion of records on request, names its [`Writer`], which is admitted under
//!     the append lock. An earlier check without the lock only saves work, or chooses the answer

use std::sync::Arc;

use ottla_config::{Closed, Writer};
use ottla_types::{
    ErrorCode, Now, ProducerId, RequestToken,
    cluster_mirror::{MirrorState, STATE},
    repartition::SEALED,
    system_topics::set_command,
};

use super::{CommitWait, Partition, ProduceRefusal, ProducerMarker, restore::refusal};
use crate::partitions::output::Output;

impl Partition {
    /// Refuses a writer that the topic does not admit.
    pub(super) fn admit(&self, writer: Writer) -> Result<(), ProduceRefusal> {
        let access = self.config.load().access();
        let admitted = access.admit(writer, |id| self.has_transaction(id));
        admitted.map_err(|reason| self.refusal_of(writer, reason))
    }

    fn has_transaction(&self, producer: ProducerId) -> bool {
        let state = self.log().producer(producer);
        state.is_some_and(|it| it.current_txn_first_offset.is_some())
    }

    #[cold]
    fn refusal_of(&self, writer: Writer, reason: Closed) -> ProduceRefusal {
        if matches!(writer, Writer::Marker(_) | Writer::UndeleteMarker(_)) {
            // The state has changed since the check of `append_marker`. The sender repeats its marker after this error.
            return ProduceRefusal::bare(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let topic = self.topic();
        let message = match reason {
            Closed::Undeleting => {
                // Producers retry this error, so they continue when the topic opens.
                let message = "The topic accepts records when `ottla topics --undelete` or `--repartition` has finished.";
                return refusal(ErrorCode::NOT_ENOUGH_REPLICAS, message.to_owned());
            }
            Closed::Restoring => format!(
                "The topic {topic} is being restored. It accepts records when `ottla restore` has finished."
            ),
            Closed::NotRestoring => format!("The topic {topic} is not being restored."),
            Closed::Sealed => format!(
                "The topic {topic} is sealed, since its copy in another cluster takes over. Produce there. To open it here anyway, run: {}",
                set_command(topic, STATE, MirrorState::Open.name())
            ),
            Closed::Repartitioning => format!(
                "The topic {topic} {SEALED}. Restart this producer when `ottla topics repartition` has finished."
            ),
            Closed::Copy => format!(
                "The topic {topic} is a copy of another cluster's topic. It accepts records after `ottla cluster-links --promote` or `--stop`."
            ),
            _ => "its state has changed".to_owned(),
        };
        refusal(ErrorCode::POLICY_VIOLATION, message)
    }

    /// Appends the marker of a WriteTxnMarkers request. Returns `None` if its sender has nothing to wait for.
    ///
    /// `is_undeleting` is from the newest metadata, which shows the end of an undelete before the topic's configuration does.
    /// In between, a coordinator's marker must be repeated, not dropped.
    pub(crate) fn append_marker(
        self: &Arc<Self>,
        now: Now,
        (writer, marker): (Writer, ProducerMarker),
        is_undeleting: impl FnOnce() -> bool,
        token: RequestToken,
        out: &mut Vec<Output>,
    ) -> Result<Option<CommitWait>, ErrorCode> {
        let mut access = self.config.load().access();
        if access != access.after_undelete() && !is_undeleting() {
            access = access.after_undelete();
        }
        match access.admit(writer, |id| self.has_transaction(id)) {
            Ok(()) => self
                .append_built(now, (writer, None), &marker.build(now)?, token, out)
                .map(Some),
            Err(Closed::Undeleting) => Ok(None),
            Err(Closed::NoTransaction) => Ok(Some(CommitWait {
                offset: self.high_watermark(),
                leader_epoch: self.leader_epoch(),
            })),
            Err(Closed::NotUndeleting) => Err(ErrorCode::INVALID_TXN_STATE),
            Err(_) => Err(ErrorCode::POLICY_VIOLATION),
        }
    }
}

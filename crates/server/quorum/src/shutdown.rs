//! The controlled shutdown of this broker, and the resignation of the quorum's leader.

use std::time::Duration;

use ottla_raft::machine::Input;
use ottla_types::Now;

use super::{lifecycle::Lifecycle, quorum::Quorum};

/// How long a controlled shutdown waits for a controller that does not answer.
pub(crate) const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);
/// How long it waits for a controller that answers but does not approve, as in Apache Kafka.
const MAX_SHUTDOWN_TIME: Duration = Duration::from_secs(300);

impl Quorum {
    /// Starts the controlled shutdown of this broker. It ends after a time limit if the controller does not
    /// answer, and at once without `controlled.shutdown.enable`.
    pub fn shut_down(&mut self, now: Now) {
        if let Some(lifecycle) = &mut self.lifecycle {
            if self
                .controller_config
                .broker
                .identity
                .controlled_shutdown_enable
            {
                lifecycle.shut_down();
            } else {
                lifecycle.stop();
            }
        }
        self.shutdown_limit = Some(now.mono + MAX_SHUTDOWN_TIME);
        self.shutdown_deadline = Some(now.mono + SHUTDOWN_TIMEOUT);
    }

    /// Whether the controlled shutdown has ended: with the controller's consent, or at the time limit.
    #[must_use]
    pub fn is_shut_down(&self, now: Now) -> bool {
        let is_late = self.shutdown_deadline.is_some_and(|at| now.mono >= at);
        is_late || self.lifecycle.as_ref().is_none_or(Lifecycle::is_shut_down)
    }

    /// Resigns as leader of the quorum, so that the other voters elect a new one without waiting for a timeout.
    /// Call [`Self::turn`] afterwards.
    pub fn resign(&mut self, now: Now) {
        let is_approved = self.lifecycle.as_ref().is_none_or(Lifecycle::is_shut_down);
        if self.shutdown_deadline.take().is_some() && !is_approved {
            tracing::warn!(
                target: "ottla_quorum",
                "No controller has approved the controlled shutdown in time. The partitions of this broker get new \
                 leaders when a controller fences it."
            );
        }
        self.raft.handle(now.mono, Input::Resign);
    }

    /// Whether this node has resigned and some voters have not acknowledged that yet.
    #[must_use]
    pub fn is_resigning(&self) -> bool {
        self.raft.is_resigning()
    }
}

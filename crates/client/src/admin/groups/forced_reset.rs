//! Resets the offsets of a group whose consumers are running. Only Ottla's coordinators can do that.

mod message;

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use ottla_types::{ErrorCode, TopicPartition, text::abridged};
use tokio::time::{Instant, sleep};

use super::{
    coordinators::take,
    description::GroupDescription,
    kinds::{GroupKind, GroupState},
    reset::{ResetPlan, ResetTarget},
};
use crate::{Admin, ClientError, clock};
use message::Report;

/// The classic assignor whose members keep the partitions that are not taken from them.
const COOPERATIVE_ASSIGNOR: &str = "cooperative-sticky";
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The longest wait for the offsets to be stored. The coordinator gives up on the members after 40 seconds.
const STORE_LIMIT: Duration = Duration::from_secs(48);

/// A request for [`Admin::force_offset_reset`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ForcedReset {
    /// The new offsets.
    pub plan: ResetPlan,
    /// The target of the plan. The coordinator applies [`ResetTarget::Shift`] and [`ResetTarget::Current`] again, to the
    /// last offsets that the members commit.
    pub target: ResetTarget,
    /// The reset is refused unless these partitions of the plan still have these committed offsets.
    /// [`PlannedOffset::NONE`](super::PlannedOffset::NONE) stands for no offset.
    pub expected: BTreeMap<TopicPartition, i64>,
    /// The longest wait for the members once the offsets are stored. The default is 30 seconds.
    pub wait: Duration,
}

impl ForcedReset {
    /// A reset to the offsets of `plan`, which was made for `target`.
    #[must_use]
    pub const fn new(plan: ResetPlan, target: ResetTarget) -> Self {
        Self {
            plan,
            target,
            expected: BTreeMap::new(),
            wait: Duration::from_secs(30),
        }
    }

    /// Leaves out the partitions that are to stay where they are, and have no offset. Their members would lose their place.
    fn without_idle_steps(&self) -> Self {
        let mut reset = self.clone();
        if reset.target == ResetTarget::Current {
            (reset.plan.partitions).retain(|_, it| !it.stays_without_offset());
        }
        reset
    }
}

/// The result of a forced reset that was not refused.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ResetOutcome {
    /// The former and the new offsets. They are the planned ones unless `is_stored`.
    pub plan: ResetPlan,
    /// Whether the coordinator has confirmed that the offsets are stored.
    pub is_stored: bool,
    /// The members that the group had when the reset began. Empty unless `is_stored`.
    pub members: Vec<ResetMember>,
    /// The reason why the rest of the result is unknown, such as a move of the coordinator.
    pub unknown: Option<String>,
}

/// A member of a group whose reset was forced.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ResetMember {
    /// The member id.
    pub id: String,
    /// The consumer's `client.id`.
    pub client_id: String,
    /// The consumer's address.
    pub host: String,
    /// Whether the member has a new assignment, and has fetched the new offsets of its partitions.
    pub has_followed: bool,
    /// Whether it has followed, but did not hand back its partitions in time. Records of its other partitions may repeat.
    pub was_late: bool,
}

impl GroupDescription {
    /// Whether the group is of a kind that [`Admin::force_offset_reset`] accepts. Share groups, Kafka Streams applications
    /// and Connect workers are not.
    #[must_use]
    pub fn allows_forced_reset(&self) -> bool {
        let has_consumers =
            self.protocol_type == "consumer" && self.assignor.as_deref() != Some("stream");
        self.kind == GroupKind::Consumer
            || self.kind == GroupKind::Classic && (has_consumers || self.members.is_empty())
    }

    /// Whether all members give up all their partitions in a rebalance. Only the coordinator knows whether single ones do.
    fn is_eager(&self) -> bool {
        self.kind == GroupKind::Classic && self.assignor.as_deref() != Some(COOPERATIVE_ASSIGNOR)
    }
}

impl Admin {
    /// Resets the offsets of a classic or consumer group even if it has members, and waits for them to follow. This
    /// needs the right to delete the group. Consumers that assign their own partitions are not moved.
    ///
    /// A coordinator that cannot force a reset gets an ordinary one, which succeeds only in an empty group.
    ///
    /// # Errors
    /// [`ClientError::Api`] if the reset is refused, [`ClientError::Timeout`] if no coordinator is found, and the errors of
    /// [`check_forced_reset`](Self::check_forced_reset). Losing the coordinator later is reported in
    /// [`ResetOutcome::unknown`].
    pub async fn force_offset_reset(
        &self,
        reset: &ForcedReset,
    ) -> Result<ResetOutcome, ClientError> {
        if matches!(reset.plan.kind, GroupKind::Share | GroupKind::Streams) {
            return Err(ClientError::Argument(
                "A reset cannot be forced on a share or streams group.".into(),
            ));
        }
        let mut outcome = ResetOutcome {
            plan: reset.plan.clone(),
            is_stored: false,
            members: Vec::new(),
            unknown: None,
        };
        let reset = &reset.without_idle_steps();
        if reset.plan.partitions.is_empty() {
            outcome.is_stored = true;
            return Ok(outcome);
        }
        Box::pin(self.check_forced_reset(reset)).await?;
        let (id, is_sent) = (
            i64::from_be_bytes(clock::random().to_be_bytes()),
            AtomicBool::new(false),
        );
        let (started, mut stored_at) = (Instant::now(), None);
        let reason = loop {
            match self.ask_about_reset(reset, id, &is_sent).await {
                Ok(Report::Refused(error)) => return Err(error),
                Err(error) if !is_sent.load(Ordering::Relaxed) => return Err(error),
                Ok(Report::Unsupported) if !is_sent.load(Ordering::Relaxed) => {
                    self.reset_without_force(reset).await?;
                    outcome.is_stored = true;
                    return Ok(outcome);
                }
                Err(error) => break error.to_string(),
                Ok(Report::Unsupported) => break "The coordinator has moved.".to_owned(),
                Ok(Report::Unknown(reason)) => break reason,
                Ok(Report::Pending) if started.elapsed() >= STORE_LIMIT => {
                    break "The coordinator has not stored the offsets yet.".to_owned();
                }
                Ok(Report::Pending) => {}
                Ok(Report::Stored {
                    offsets,
                    members,
                    has_ended,
                }) => {
                    for (partition, former, offset) in offsets {
                        if let Some(planned) = outcome.plan.partitions.get_mut(&partition) {
                            (planned.current, planned.offset) = (former, offset);
                        }
                    }
                    (outcome.is_stored, outcome.members) = (true, members);
                    if has_ended
                        || stored_at.get_or_insert_with(Instant::now).elapsed() >= reset.wait
                    {
                        return Ok(outcome);
                    }
                }
            }
            sleep(POLL_INTERVAL).await;
        };
        outcome.unknown = Some(reason);
        Ok(outcome)
    }

    /// Checks that `reset` makes the group skip nothing in other partitions. Classic members with an eager assignor
    /// give up all their partitions. Where they have not committed, they then begin again by their `auto.offset.reset`.
    ///
    /// # Errors
    /// [`ClientError::Argument`], which names such partitions, and the errors of reading the group.
    pub async fn check_forced_reset(&self, reset: &ForcedReset) -> Result<(), ClientError> {
        let plan = &reset.without_idle_steps().plan;
        let others = self.partitions_at_risk(plan).await?;
        if others.is_empty() {
            return Ok(());
        }
        if self.has_hidden_topics(&plan.group).await? {
            let text = "The members would also give up topics that you may not describe, and it is unknown whether they would \
                        skip records there. Stop the consumers first.";
            return Err(ClientError::Argument(text.into()));
        }
        Err(ClientError::Argument(
            format!(
                "The members would also give up {}, where they have no committed offset, and could skip records there. \
                 First force a reset of just these partitions, for example to their end, or stop the consumers.",
                abridged(others, 20)
            )
            .into(),
        ))
    }

    /// The partitions outside `plan` that the members would give up in a forced reset, and that have no committed offset.
    ///
    /// # Errors
    /// The errors of reading the group.
    pub async fn partitions_at_risk(
        &self,
        plan: &ResetPlan,
    ) -> Result<Vec<TopicPartition>, ClientError> {
        let ids = std::slice::from_ref(&plan.group);
        let mut groups = self.positions(GroupKind::Consumer, ids).await;
        let lag = match take(&mut groups, &plan.group) {
            Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => {
                return Ok(Vec::new());
            }
            lag => lag?,
        };
        let group = &lag.group;
        if !group.is_eager() || group.members.is_empty() || plan.partitions.is_empty() {
            return Ok(Vec::new());
        }
        // A group that is rebalancing reports no assignments.
        let mut lag = match group.state {
            GroupState::Stable => lag,
            _ => self.with_whole_topics(lag).await?,
        };
        (lag.partitions)
            .retain(|id, it| it.committed.is_none() && !plan.partitions.contains_key(id));
        Ok(lag.partitions.into_keys().collect())
    }

    /// Orders the reset, or asks for its progress if the order may have arrived. A repeated order could shift twice.
    async fn ask_about_reset(
        &self,
        reset: &ForcedReset,
        id: i64,
        is_sent: &AtomicBool,
    ) -> Result<Report, ClientError> {
        self.ask_coordinator("offsetCommit", &reset.plan.group, |connection| async move {
            let starts = !is_sent.swap(true, Ordering::Relaxed);
            let report = message::call(&connection, reset, id, starts).await;
            if starts
                && matches!(
                    report,
                    Ok(Report::Unsupported) | Err(ClientError::Api { .. })
                )
            {
                is_sent.store(false, Ordering::Relaxed);
            }
            report
        })
        .await
    }

    async fn reset_without_force(&self, reset: &ForcedReset) -> Result<(), ClientError> {
        let unsupported = || {
            let text = "The group's coordinator cannot force a reset: it runs Apache Kafka or an older Ottla. Stop the consumers first.";
            ClientError::api_with(ErrorCode::UNSUPPORTED_VERSION, Some(text))
        };
        if !reset.expected.is_empty() {
            return Err(unsupported());
        }
        let results = self.apply_offset_reset(&reset.plan).await?;
        match results.into_values().find_map(Result::err) {
            Some(error) if error.code() == Some(ErrorCode::UNKNOWN_MEMBER_ID) => Err(unsupported()),
            Some(error) => Err(error),
            None => Ok(()),
        }
    }
}

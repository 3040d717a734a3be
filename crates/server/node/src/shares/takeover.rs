//! The wait of a new leader for the members that may still work on records from its predecessor, in a group with key order.
//!
//! Acquisitions are not stored, so the leader does not know who has which record. A member fetches only when it has finished
//! the records of its last poll. So nothing is delivered until each member that is assigned the partition has fetched here or
//! has left the group, or until every earlier lock has lapsed.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ottla_types::{ErrorCode, Mono, text::Quoted};
use tracing::warn;

use super::{SharePartitions, SharedPartition, SharedState};
use crate::{
    messages::{GroupMembers, MembersQuestion, Message},
    partitions::Output,
};

/// The pause between two questions to the group's coordinator.
const PAUSE: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(super) struct Takeover {
    /// The time at which every lock of the predecessor has lapsed.
    until: Mono,
    /// The members that were assigned the partition, and are still in the group. `None` until the coordinator answers.
    holders: Option<BTreeSet<Arc<str>>>,
    /// The members that have fetched here.
    returned: BTreeSet<Arc<str>>,
    /// The time of the next question. `None` while one is unanswered, or if it is useless to ask.
    ask_at: Option<Mono>,
}

impl Takeover {
    pub(super) fn new(now: Mono, lock_duration: Duration) -> Self {
        Self {
            until: now + lock_duration,
            holders: None,
            returned: BTreeSet::new(),
            ask_at: Some(now),
        }
    }

    fn is_over(&self, now: Mono) -> bool {
        now >= self.until || (self.holders.as_ref()).is_some_and(|it| it.is_subset(&self.returned))
    }
}

impl SharePartitions {
    /// Notes the fetch of a member, and returns whether it has to wait for others.
    pub(super) fn waits_for_holders(
        &self,
        now: Mono,
        shared: &Arc<SharedPartition>,
        member: &Arc<str>,
        state: &mut SharedState,
        out: &mut Vec<Output>,
    ) -> bool {
        if let Some(takeover) = &mut state.takeover {
            takeover.returned.insert(Arc::clone(member));
            self.review_takeover(now, shared, state, out);
        }
        state.takeover.is_some()
    }

    /// Ends the wait if it is over. Otherwise asks for the members when that is due.
    pub(super) fn review_takeover(
        &self,
        now: Mono,
        shared: &Arc<SharedPartition>,
        state: &mut SharedState,
        out: &mut Vec<Output>,
    ) {
        let Some(takeover) = &mut state.takeover else {
            return;
        };
        if takeover.is_over(now) || !state.settings.queue.has_key_order {
            state.takeover = None;
            return out.extend(state.waiting.drain(..).map(Output::Wake));
        }
        if takeover.ask_at.take_if(|due| *due <= now).is_some() {
            out.push(Output::Message(Message::members(MembersQuestion {
                key: shared.key.clone(),
                sender: shared.handle(),
            })));
        }
        let next = takeover.ask_at.unwrap_or(takeover.until);
        self.next_check.set(next.min(takeover.until), out);
    }

    /// Takes the answer of a group's coordinator.
    pub(crate) fn members_answered(
        &self,
        now: Mono,
        question: MembersQuestion,
        answer: Result<GroupMembers, ErrorCode>,
        out: &mut Vec<Output>,
    ) {
        let Some(shared) = &super::dead_letters::shared_of(&question.sender) else {
            return;
        };
        let state = &mut *shared.state.lock();
        let Some(takeover) = &mut state.takeover else {
            return;
        };
        takeover.ask_at = Some(now + PAUSE);
        match answer {
            Ok(GroupMembers { all, assigned }) => {
                let holders = takeover.holders.get_or_insert(assigned);
                holders.retain(|it| all.contains(it));
            }
            Err(
                code @ (ErrorCode::GROUP_AUTHORIZATION_FAILED
                | ErrorCode::TOPIC_AUTHORIZATION_FAILED),
            ) => {
                takeover.ask_at = None;
                warn!(
                    "Share group {} waits for a whole lock duration in {}, since this broker cannot list its members: \
                     {code}. Allow the brokers' principal to describe the group and its topics.",
                    Quoted(&shared.key.group),
                    shared.partition.name()
                );
            }
            // The coordinator is moving or loading.
            Err(_) => {}
        }
        self.review_takeover(now, shared, state, out);
    }
}

//! The active controller's handover to another voter, at an operator's request.

use std::time::Duration;

use ottla_metadata::Refusal;
use ottla_raft::machine::ReplicaStatus;
use ottla_types::{BrokerId, ErrorCode, Mono};
use tracing::info;

use super::{Quorum, voters::VoterChange};

/// A successor must have fetched within this time. An idle voter fetches twice a second.
const MAX_FETCH_AGE: Duration = Duration::from_secs(1);

impl Quorum {
    /// Resigns in favour of a voter that has the whole log. The request names its epoch, so that a repeated request
    /// does not depose the successor.
    pub(crate) fn hand_over(&mut self, now: Mono, request: &VoterChange) -> Result<(), Refusal> {
        let (own, wanted) = (self.raft.local().id, request.voter.id);
        let is_named = wanted >= BrokerId(0);
        if request.epoch != self.raft.epoch() || !self.raft.is_leader() {
            let message = "The active controller has changed since the request was made.";
            return Err(Refusal::new(ErrorCode::FENCED_LEADER_EPOCH, message));
        }
        let mut voters = self.raft.replicas(now);
        voters.retain(|it| {
            it.is_voter && it.replica.id != own && (!is_named || it.replica.id == wanted)
        });
        if voters.is_empty() {
            let message = match is_named {
                true => format!("Node {wanted} is not one of the other voters."),
                false => format!("Node {own} is the only voter."),
            };
            return Err(Refusal::new(ErrorCode::VOTER_NOT_FOUND, message));
        }
        let is_caught_up = |it: &&ReplicaStatus| {
            it.log_end >= Some(self.raft.log_end())
                && (it.last_fetch).is_some_and(|last| now.since(last) <= MAX_FETCH_AGE)
        };
        let ready = voters.iter().filter(is_caught_up);
        let Some(successor) = ready.max_by_key(|it| it.last_fetch) else {
            let message = match is_named {
                true => format!("Voter {wanted} is not caught up."),
                false => "No other voter is caught up.".to_owned(),
            };
            return Err(Refusal::new(
                ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE,
                message,
            ));
        };
        let successor = successor.replica.id;
        info!("Resigning as the active controller on request. Voter {successor} is to take over.");
        self.raft.hand_over(now, successor);
        Ok(())
    }
}

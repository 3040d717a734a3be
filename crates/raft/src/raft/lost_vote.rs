//! The start of a voter that has lost its election state (Q7).
//!
//! A candidate stores its epoch before it asks for votes. So this node has voted in no epoch above the highest one of the
//! other voters, and it asks them for theirs. Until then it neither votes nor follows a leader, and stores nothing.

use std::{collections::BTreeSet, time::Duration};

use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Mono, Offset};

use super::Raft;
use crate::{
    io::{Destination, Input},
    message::{FetchRequest, FetchSnapshotResponse, Outcome, Request, Response},
    replica::ElectionState,
    role::{Role, Unattached},
};

/// The epochs that are skipped if a voter does not answer, or has lost its state too. A lost vote beyond them would need
/// so many elections in a row that brought this node no record, and that the answering voters do not remember.
const SKIPPED_EPOCHS: i32 = 100_000;

/// The error for all requests during a survey. No other node has it for a fetch of epoch 0.
const SURVEYING: ErrorCode = ErrorCode::UNKNOWN_LEADER_EPOCH;

/// The epochs that the other voters have reported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct EpochSurvey {
    unanswered: BTreeSet<BrokerId>,
    /// The highest epoch, with its leader if that is known.
    highest: (LeaderEpoch, Option<BrokerId>),
    /// Whether another voter has lost its state too.
    has_gaps: bool,
    /// The time from which a majority is enough. Unanswered requests keep the timer running.
    deadline: Mono,
}

impl Raft {
    /// Declares that the stored election state is lost. The node then takes part only in epochs in which it cannot have
    /// voted. Call it before the first input and output. It has no effect on an observer, or on the only voter.
    pub fn recover_lost_vote(&mut self) {
        let unanswered: BTreeSet<_> = self.other_voters().iter().map(|it| it.id).collect();
        if !self.is_voter() || unanswered.is_empty() {
            return;
        }
        self.outputs.clear();
        self.switch(Role::Unattached(Unattached {
            election_deadline: None,
        }));
        self.election = ElectionState::new(self.election.epoch);
        self.survey = Some(EpochSurvey {
            unanswered,
            highest: (self.election.epoch, None),
            has_gaps: false,
            deadline: self.fetch_deadline(),
        });
        self.proceed();
    }

    /// Takes the messages that arrive during a survey. Returns any other input.
    pub(super) fn intercept_for_survey(&mut self, input: Input) -> Input {
        let Some(survey) = &mut self.survey else {
            return input;
        };
        if let Input::Request { token, request } = &input {
            if let Request::BeginQuorumEpoch(begin) = request {
                survey.highest = survey.highest.max((begin.epoch, Some(begin.leader)));
            }
            self.respond(*token, self.refusal_during_survey(request));
        } else if let Input::Response { id, response } = &input {
            if let Some(from @ Destination::Node(voter)) = self.peers.answered(*id) {
                survey.note(voter, *response.outcome());
                self.peers.back_off(self.now, from, &self.timing);
            }
        } else {
            return input;
        }
        Input::Tick
    }

    fn refusal_during_survey(&self, request: &Request) -> Response {
        let outcome = self.outcome(SURVEYING);
        match request {
            Request::Vote(_) => Response::Vote {
                outcome,
                granted: false,
            },
            Request::BeginQuorumEpoch(_) => Response::BeginQuorumEpoch(outcome),
            Request::EndQuorumEpoch(_) => Response::EndQuorumEpoch(outcome),
            Request::Fetch(_) => self.refused_fetch(SURVEYING),
            Request::FetchSnapshot(part) => Response::FetchSnapshot(FetchSnapshotResponse {
                outcome,
                snapshot: part.snapshot,
                size: 0,
                position: part.position,
                length: 0,
            }),
        }
    }

    /// Asks the remaining voters, or ends the survey. Returns whether it goes on.
    pub(super) fn continue_survey(&mut self) -> bool {
        let Some(survey) = self.survey.take() else {
            return false;
        };
        let (epoch, leader) = survey.highest;
        let after = |count| LeaderEpoch(epoch.0.saturating_add(count));
        // A leader stands for a majority. The voters may have changed while this node was down.
        let has_majority = leader.is_some() || survey.unanswered.len() * 2 < self.voters().len();
        if survey.unanswered.is_empty() && !survey.has_gaps {
            match leader.filter(|it| *it != self.local.id && *it >= BrokerId(0)) {
                // No vote is granted in an epoch whose leader is known.
                Some(leader) => self.become_follower(epoch, leader),
                None => self.become_unattached(after(1)),
            }
        } else if survey.unanswered.is_empty() || (has_majority && self.now >= survey.deadline) {
            self.become_unattached(after(SKIPPED_EPOCHS));
        } else {
            for voter in &survey.unanswered {
                self.ask_for_epoch(*voter);
            }
            self.survey = Some(survey);
        }
        self.survey.is_some()
    }

    /// Sends a fetch that every node refuses with its epoch, and that acknowledges no record.
    fn ask_for_epoch(&mut self, voter: BrokerId) {
        let request = FetchRequest {
            replica: self.local,
            epoch: LeaderEpoch(0),
            offset: Offset(0),
            last_epoch: LeaderEpoch(0),
            high_watermark: Some(Offset::NONE),
            max_wait: Duration::ZERO,
        };
        self.send(Destination::Node(voter), Request::Fetch(request));
    }
}

impl EpochSurvey {
    fn note(&mut self, voter: BrokerId, outcome: Outcome) {
        let with_epoch = [
            ErrorCode::FENCED_LEADER_EPOCH,
            ErrorCode::NOT_LEADER_OR_FOLLOWER,
            SURVEYING,
        ];
        if with_epoch.contains(&outcome.error) {
            self.unanswered.remove(&voter);
            self.highest = self.highest.max((outcome.epoch, outcome.leader));
            self.has_gaps |= outcome.error != ErrorCode::FENCED_LEADER_EPOCH;
        }
    }
}

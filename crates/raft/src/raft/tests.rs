#![allow(
    clippy::wildcard_enum_match_arm,
    reason = "a test looks for one order among all"
)]

use std::time::Duration;

use super::*;
use crate::{
    io::{Destination, RequestId},
    log::{EpochEnd, EpochStart, LogState, SnapshotId},
    message::{
        BeginQuorumEpochRequest, EndQuorumEpochRequest, FetchRequest, FetchResponse,
        FetchSnapshotResponse, VoteRequest,
    },
    start::{RaftStart, StartError},
};

mod detection;
mod first_election;
mod following;
mod leading;
mod losses;
mod start;
mod voting;

/// Node 1 with a disk that is always quick: persists and syncs at once, and keeps the other orders.
struct Node {
    raft: Raft,
    now: Mono,
    orders: Vec<Output>,
    persisted: Vec<ElectionState>,
    token: u64,
}

const EPOCH: i32 = 5;

fn key(id: i32) -> ReplicaKey {
    ReplicaKey::without_directory(BrokerId(id))
}

const fn leader_is(id: i32) -> ElectionState {
    ElectionState {
        epoch: LeaderEpoch(EPOCH),
        leader: Some(BrokerId(id)),
        voted: None,
    }
}

/// A log of `end` records, all of epoch 3.
fn log_of(end: i64) -> LogState {
    LogState {
        end: Offset(end),
        epochs: vec![EpochStart {
            epoch: LeaderEpoch(3),
            start: Offset(0),
        }],
        ..LogState::default()
    }
}

impl Node {
    fn new(voters: &[i32], election: ElectionState, log: LogState) -> Self {
        Self::started(voters, election, log, FirstElection::Unguarded)
    }

    fn started(
        voters: &[i32],
        election: ElectionState,
        log: LogState,
        first: FirstElection,
    ) -> Self {
        let start = RaftStart {
            now: Mono(0),
            local: key(1),
            voters: voters.iter().map(|id| key(*id)).collect(),
            voter_changes: Vec::new(),
            election,
            log,
            timing: Timing::default(),
            seed: 3,
        };
        let mut node = Self {
            raft: Raft::with_precautions(start, None, first),
            now: Mono(0),
            orders: Vec::new(),
            persisted: Vec::new(),
            token: 0,
        };
        node.drain();
        node
    }

    /// Of three voters, without a leader in epoch 5, with 10 records of epoch 3.
    fn unattached() -> Self {
        let election = ElectionState::new(LeaderEpoch(EPOCH));
        Self::new(&[1, 2, 3], election, log_of(10))
    }

    /// Of three voters, following node 2 in epoch 5, with 10 records of epoch 3.
    fn follower() -> Self {
        Self::new(&[1, 2, 3], leader_is(2), log_of(10))
    }

    /// Of three voters, elected by node 2 in epoch 6.
    fn leader() -> Self {
        let mut node = Self::unattached();
        node.wait_until_it_asks();
        node.answer_votes(2);
        node.answer_votes(2);
        assert!(node.raft.is_leader());
        node
    }

    fn wait_until_it_asks(&mut self) {
        while !matches!(self.raft.role, Role::Prospective(_)) {
            self.pass(Duration::from_millis(100));
        }
    }

    fn pass(&mut self, duration: Duration) {
        self.now = self.now + duration;
        self.give(Input::Tick);
    }

    fn give(&mut self, input: Input) {
        self.raft.handle(self.now, input);
        self.drain();
    }

    fn drain(&mut self) {
        while let Some(order) = self.raft.poll_output() {
            match order {
                Output::PersistElection(election) => {
                    self.persisted.push(election);
                    self.raft.handle(self.now, Input::ElectionPersisted);
                }
                Output::SyncLog => {
                    let end = self.raft.log_end();
                    self.raft.handle(self.now, Input::Synced { end });
                }
                Output::AppendLeaderChange { epoch, .. } => {
                    let end = self.raft.log_end().next();
                    self.raft.handle(self.now, Input::Appended { end, epoch });
                }
                order => self.orders.push(order),
            }
        }
    }

    /// The orders since the last call.
    fn take(&mut self) -> Vec<Output> {
        std::mem::take(&mut self.orders)
    }

    /// The last request sent to `node`.
    fn sent_to(&self, node: i32) -> Option<(RequestId, Request)> {
        let to = Destination::Node(BrokerId(node));
        self.orders.iter().rev().find_map(|order| match order {
            Output::Send {
                id,
                to: sent,
                request,
            } if *sent == to => Some((*id, request.clone())),
            _ => None,
        })
    }

    fn ask(&mut self, request: Request) -> Option<Response> {
        self.token += 1;
        let token = RequestToken(self.token);
        self.give(Input::Request { token, request });
        self.answer_to(token)
    }

    fn answer_to(&self, wanted: RequestToken) -> Option<Response> {
        self.orders.iter().find_map(|order| match order {
            Output::Respond { token, response } if *token == wanted => Some(*response),
            _ => None,
        })
    }

    fn ask_vote(&mut self, request: VoteRequest) -> (ErrorCode, bool) {
        match self.ask(Request::Vote(request)) {
            Some(Response::Vote { outcome, granted }) => (outcome.error, granted),
            other => panic!("{other:?}"),
        }
    }

    fn ask_fetch(&mut self, node: i32, offset: i64, last_epoch: i32) -> Option<FetchResponse> {
        let request = FetchRequest {
            replica: key(node),
            epoch: self.raft.epoch(),
            offset: Offset(offset),
            last_epoch: LeaderEpoch(last_epoch),
            high_watermark: None,
            max_wait: Duration::from_millis(500),
        };
        match self.ask(Request::Fetch(request)) {
            Some(Response::Fetch(answer)) => Some(answer),
            None => None,
            other => panic!("{other:?}"),
        }
    }

    /// Grants the vote or pre-vote that `voter` was asked for last.
    fn answer_votes(&mut self, voter: i32) {
        let (id, request) = self.sent_to(voter).expect("a vote request");
        assert!(matches!(request, Request::Vote(_)), "{request:?}");
        let outcome = self.raft.outcome(ErrorCode::NONE);
        self.give(Input::Response {
            id,
            response: Response::Vote {
                outcome,
                granted: true,
            },
        });
    }

    /// Answers the fetch that was sent to node 2.
    fn answer_fetch(&mut self, answer: FetchResponse) {
        let (id, request) = self.sent_to(2).expect("a fetch");
        assert!(matches!(request, Request::Fetch(_)), "{request:?}");
        let response = Response::Fetch(answer);
        self.give(Input::Response { id, response });
    }

    fn empty_answer(&self) -> FetchResponse {
        FetchResponse {
            outcome: self.raft.outcome(ErrorCode::NONE),
            high_watermark: Offset(0),
            log_start: Offset(0),
            diverging: None,
            snapshot: None,
            records_from: None,
        }
    }
}

fn vote(epoch: i32, candidate: i32, last_epoch: i32, last_offset: i64) -> VoteRequest {
    VoteRequest {
        epoch: LeaderEpoch(epoch),
        replica: key(candidate),
        voter: Some(key(1)),
        last_epoch: LeaderEpoch(last_epoch),
        last_offset: Offset(last_offset),
        pre_vote: false,
    }
}

fn pre_vote(epoch: i32, candidate: i32, last_epoch: i32, last_offset: i64) -> VoteRequest {
    VoteRequest {
        pre_vote: true,
        ..vote(epoch, candidate, last_epoch, last_offset)
    }
}

const GRANTED: (ErrorCode, bool) = (ErrorCode::NONE, true);
const DENIED: (ErrorCode, bool) = (ErrorCode::NONE, false);

//! The quorum machine: its state, its inputs and outputs, and the transitions between roles.

use std::collections::VecDeque;

use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Mono, Offset, RequestToken};

use crate::{
    io::{Fault, Input, Output},
    log::LogView,
    message::{Outcome, Request, Response},
    peers::Peers,
    replica::{ElectionState, ReplicaKey, VoterHistory},
    role::{Role, Work},
    timing::{Jitter, Timing},
};

mod constructors;
mod detection;
mod first_election;
mod following;
mod invariants;
mod leading;
mod lost_records;
mod lost_vote;
mod sending;
mod status;
mod transitions;
mod voting;

pub use detection::Detection;
pub use first_election::FirstElection;
pub use leading::ReplicaStatus;
pub use lost_records::LostRecords;

/// One node of the quorum, voter or observer.
///
/// ```text
///            timer                majority would vote            majority voted
/// Unattached ------> Prospective --------------------> Candidate --------------> Leader
///    ^  |                |  ^                             | timer                  |
///    |  | leader known   |  +-----------------------------+       majority silent, |
///    |  v                |                                        told to resign   v
///    | Follower <--------+ lost, leader known                                  Resigned
///    |    | timer: to Prospective                                                  |
///    +----+------------------------------------------------------------------------+
///      higher epoch, from anywhere                                   timer, next epoch
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Raft {
    local: ReplicaKey,
    voters: VoterHistory,
    timing: Timing,
    jitter: Jitter,
    now: Mono,
    election: ElectionState,
    /// The election state that the caller is writing, until it reports that it is on the disk.
    persisting: Option<ElectionState>,
    log: LogView,
    sync_queued: bool,
    high_watermark: Option<Offset>,
    role: Role,
    peers: Peers,
    /// Index, among the other voters, of the one that was last asked for the leader.
    last_asked: usize,
    outputs: VecDeque<Output>,
    halted: bool,
    /// Whether the quorum is known to have a log, although the local one may be empty.
    expects_log: bool,
    /// The evidence of other nodes' logs, which keeps this node from beginning a second log.
    guard: first_election::Guard,
    /// Whether the local log may be an outdated one, until it has caught up with a leader.
    doubts_log: bool,
    /// The records that the log has lost, until they are fetched again.
    lost: Option<LostRecords>,
    /// The search for a safe epoch, after the loss of the election state.
    survey: Option<lost_vote::EpochSurvey>,
    detection: Detection,
    /// The epoch whose leader the caller has found silent, or that this node has ended by removing itself from the
    /// voters, until a leader is known again.
    suspected_epoch: Option<LeaderEpoch>,
    /// The latest epoch whose leader has told this node of its resignation.
    ended_epoch: Option<LeaderEpoch>,
    /// The rejections that this node has had as a candidate since it last knew a leader.
    split_votes: u32,
}

impl Raft {
    /// Declares that the quorum has had a log before. While the local log is empty, this node then neither stands
    /// for election nor votes for another empty log, so that voters that have lost their logs cannot begin a second
    /// one. Call it before the first input. It has no effect on the only voter.
    pub const fn expect_existing_log(&mut self) {
        self.expects_log = true;
    }

    /// Whether this node waits for the log of another voter.
    #[must_use]
    pub fn awaits_existing_log(&self) -> bool {
        self.expects_log && self.log.end() == Offset(0) && !self.is_sole_voter()
    }

    /// Processes one input. [`Raft::poll_output`] returns the outputs that result from it.
    pub fn handle(&mut self, now: Mono, input: Input) {
        if self.halted {
            return;
        }
        self.now = self.now.max(now);
        match self.intercept_for_survey(input) {
            Input::Tick => {}
            Input::ElectionPersisted => self.on_election_persisted(),
            Input::Appended { end, epoch } => self.on_appended(end, epoch),
            Input::VotersAppended { offset, voters } => {
                self.voters.appended(offset, voters);
                self.on_voters_changed();
            }
            Input::Synced { end } => self.on_synced(end),
            Input::Truncated { end } => self.on_truncated(end),
            Input::AppendRefused { id } => self.on_append_refused(id),
            Input::SnapshotsChanged {
                log_start,
                oldest,
                latest,
            } => self.log.snapshots_changed(log_start, oldest, latest),
            Input::SnapshotPartStored { snapshot, position } => {
                self.on_snapshot_part_stored(snapshot, position);
            }
            Input::SnapshotInstalled { snapshot, voters } => {
                self.on_snapshot_installed(snapshot, voters);
            }
            Input::Request { token, request } => self.on_request(token, request),
            Input::Response { id, response } => self.on_response(id, response),
            Input::RequestFailed { id } => {
                if let Some(to) = self.peers.answered(id) {
                    self.peers.back_off(self.now, to, &self.timing);
                    self.expect_leader_failure(to);
                }
            }
            Input::Resign => {
                // The only voter has no successor: it leads until its process ends.
                if self.is_leader() && !self.is_sole_voter() {
                    self.resign();
                }
            }
        }
        self.proceed();
        self.check_invariants();
    }

    /// The next output. The caller carries it out before it polls again.
    ///
    /// `None` if there is none, and while an election state is being written.
    pub fn poll_output(&mut self) -> Option<Output> {
        if self.persisting.is_some() {
            return None;
        }
        loop {
            let mut output = self.outputs.pop_front()?;
            if matches!(output, Output::SyncLog) {
                self.sync_queued = false;
            }
            if self.is_obsolete(&output) {
                continue;
            }
            if let Output::PersistElection(state) = output {
                self.persisting = Some(state);
            }
            if let Output::Truncate { to } = output {
                assert!(
                    self.high_watermark <= Some(to),
                    "a truncation to {to} removes committed records"
                );
            }
            // A snapshot may have replaced the records while the response was queued. The next fetch gets that snapshot.
            if let Output::Respond {
                response: Response::Fetch(fetch),
                ..
            } = &mut output
            {
                fetch.records_from.take_if(|from| *from < self.log.start());
            }
            return Some(output);
        }
    }

    /// When [`Input::Tick`] is due, if nothing else happens before.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        if self.halted {
            return None;
        }
        let role = self
            .role_deadline()
            .filter(|_| self.persisting.is_none() && self.survey.is_none());
        [role, self.peers.next_deadline()]
            .into_iter()
            .flatten()
            .min()
    }

    /// This node.
    #[must_use]
    pub const fn local(&self) -> ReplicaKey {
        self.local
    }

    /// The epoch this node is in.
    #[must_use]
    pub const fn epoch(&self) -> LeaderEpoch {
        self.election.epoch
    }

    /// The leader of the epoch, if known.
    #[must_use]
    pub const fn leader(&self) -> Option<BrokerId> {
        self.election.leader
    }

    /// Whether this node leads.
    #[must_use]
    pub const fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Whether this node may vote.
    #[must_use]
    pub fn is_voter(&self) -> bool {
        self.voters.contains(&self.local)
    }

    /// The current voters, committed or not.
    #[must_use]
    pub fn voters(&self) -> &[ReplicaKey] {
        self.voters.current()
    }

    /// The epoch in which this node may append records; `None` unless it leads and its LeaderChange batch is
    /// in the log.
    #[must_use]
    pub fn append_epoch(&self) -> Option<LeaderEpoch> {
        let may = self.is_leader() && self.log.last_epoch() == self.election.epoch;
        may.then_some(self.election.epoch)
    }

    /// First offset that is not known to be committed; `None` until any record is known to be.
    #[must_use]
    pub const fn high_watermark(&self) -> Option<Offset> {
        self.high_watermark
    }

    /// Whether this node has resigned and some voters have not acknowledged its EndQuorumEpoch request yet.
    #[must_use]
    pub fn is_resigning(&self) -> bool {
        matches!(&self.role, Role::Resigned(resigned) if !resigned.to_tell.is_empty())
    }

    /// Whether this node has all records that its leader had committed when it last answered.
    #[must_use]
    pub fn is_caught_up(&self) -> bool {
        match &self.role {
            Role::Leader(_) => self.high_watermark.is_some_and(|it| self.is_current(it)),
            Role::Follower(follower) => {
                let known = follower.leader_high_watermark;
                follower.has_fetched && known <= self.log.end() && self.is_current(known)
            }
            Role::Unattached(_) | Role::Prospective(_) | Role::Candidate(_) | Role::Resigned(_) => {
                false
            }
        }
    }

    /// Whether a high watermark covers a record of this epoch. Until it does, a new leader has the one that it knew
    /// before, which after a restart is the end of its snapshot.
    fn is_current(&self, high_watermark: Offset) -> bool {
        let epoch = self.election.epoch;
        let snapshot = self.log.latest_snapshot().filter(|it| it.epoch == epoch);
        high_watermark > self.log.end_of_epoch(LeaderEpoch(epoch.0 - 1)).end
            || snapshot.is_some_and(|it| high_watermark >= it.end_offset)
    }

    /// End of the log.
    #[must_use]
    pub const fn log_end(&self) -> Offset {
        self.log.end()
    }

    /// Whether a [`Fault::TruncationBelowHighWatermark`] has stopped the machine.
    #[must_use]
    pub const fn is_halted(&self) -> bool {
        self.halted
    }

    /// Whether an output no longer applies, since the role or the log has changed while it was
    /// queued.
    fn is_obsolete(&self, output: &Output) -> bool {
        let work = match &self.role {
            Role::Follower(follower) => follower.work,
            Role::Unattached(_)
            | Role::Prospective(_)
            | Role::Candidate(_)
            | Role::Leader(_)
            | Role::Resigned(_) => Work::Nothing,
        };
        match output {
            Output::SyncLog => self.log.is_synced(),
            Output::AppendLeaderChange { epoch, .. } => {
                !self.is_leader() || *epoch != self.election.epoch
            }
            Output::AppendFetched { id, .. } => work != Work::Appending(*id),
            Output::Truncate { to } => work != Work::Truncating(*to),
            Output::StoreSnapshotPart { id, .. } => {
                !matches!(work, Work::Downloading(download) if download.storing == Some(*id))
            }
            Output::InstallSnapshot { snapshot } => work != Work::Installing(*snapshot),
            Output::PersistElection(_)
            | Output::BecameLeader { .. }
            | Output::BecameFollower { .. }
            | Output::BecameUnattached { .. }
            | Output::Resigned { .. }
            | Output::HighWatermark(_)
            | Output::Send { .. }
            | Output::Respond { .. }
            | Output::Fault(_) => false,
        }
    }

    /// Fires the timers that are due, then sends the requests that are due.
    fn proceed(&mut self) {
        if self.halted {
            return;
        }
        self.peers.expire(self.now);
        if self.continue_survey() {
            return;
        }
        self.check_lost_records();
        self.expire_parked();
        // An election does not time out while this node's own vote is still being written.
        while self.persisting.is_none() && self.fire_role_timer() {}
        self.send_due();
    }

    fn role_deadline(&self) -> Option<Mono> {
        match &self.role {
            Role::Unattached(unattached) => unattached.election_deadline,
            Role::Prospective(election) | Role::Candidate(election) => Some(election.deadline),
            Role::Leader(leader) => self.leader_deadline(leader),
            Role::Follower(follower) => Some(follower.deadline),
            Role::Resigned(resigned) => Some(resigned.deadline),
        }
    }

    fn fire_role_timer(&mut self) -> bool {
        match &self.role {
            Role::Unattached(state) if self.is_due(state.election_deadline) => {
                self.become_prospective();
            }
            Role::Prospective(election) if self.is_due(Some(election.deadline)) => {
                self.abandon_pre_vote();
            }
            Role::Candidate(election) if self.is_due(Some(election.deadline)) => {
                self.become_prospective();
            }
            Role::Leader(leader) if self.is_due(self.quorum_deadline(leader)) => self.resign(),
            Role::Follower(follower) if self.is_due(Some(follower.deadline)) => {
                if self.is_voter() {
                    self.become_prospective();
                } else {
                    self.wait_for_election();
                }
            }
            Role::Resigned(resigned) if self.is_due(Some(resigned.deadline)) => {
                self.become_unattached(LeaderEpoch(self.election.epoch.0.saturating_add(1)));
            }
            Role::Unattached(_)
            | Role::Prospective(_)
            | Role::Candidate(_)
            | Role::Leader(_)
            | Role::Follower(_)
            | Role::Resigned(_) => return false,
        }
        true
    }

    fn is_due(&self, deadline: Option<Mono>) -> bool {
        deadline.is_some_and(|deadline| deadline <= self.now)
    }

    fn is_sole_voter(&self) -> bool {
        // Lost records may have added voters.
        self.voters.current().len() == 1 && self.is_voter() && !self.lacks_records()
    }

    fn other_voters(&self) -> Vec<ReplicaKey> {
        let others = self.voters.current().iter();
        others
            .filter(|voter| voter.id != self.local.id)
            .copied()
            .collect()
    }

    fn election_deadline(&mut self) -> Mono {
        let wait = self.jitter.up_to_twice(self.timing.election_timeout);
        if self.is_sole_voter() {
            // No other node can be elected, so there is nothing to wait for.
            self.now
        } else {
            self.now + wait
        }
    }

    fn fetch_deadline(&self) -> Mono {
        self.now + self.timing.fetch_timeout
    }

    fn output(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    fn respond(&mut self, token: RequestToken, response: Response) {
        self.output(Output::Respond { token, response });
    }

    fn outcome(&self, error: ErrorCode) -> Outcome {
        Outcome {
            error,
            leader: self.election.leader,
            epoch: self.election.epoch,
        }
    }

    fn on_request(&mut self, token: RequestToken, request: Request) {
        match request {
            Request::Vote(vote) => {
                self.note_log_of(vote.replica.id, vote.last_offset);
                self.on_vote(token, &vote);
            }
            Request::BeginQuorumEpoch(begin) => self.on_begin_quorum_epoch(token, &begin),
            Request::EndQuorumEpoch(end) => self.on_end_quorum_epoch(token, &end),
            Request::Fetch(fetch) => {
                self.note_log_of(fetch.replica.id, fetch.offset);
                self.on_fetch(token, fetch);
            }
            Request::FetchSnapshot(part) => self.on_fetch_snapshot(token, &part),
        }
    }

    fn on_voters_changed(&mut self) {
        let is_voter = self.is_voter();
        let fresh = self.election_deadline();
        let others = self.other_voters();
        match &mut self.role {
            Role::Unattached(state) if is_voter => {
                state.election_deadline.get_or_insert(fresh);
            }
            Role::Unattached(state) => state.election_deadline = None,
            Role::Leader(leader) => {
                let now = self.now;
                leader
                    .next_begin
                    .retain(|id, _| others.iter().any(|voter| voter.id == *id));
                for voter in others {
                    leader.next_begin.entry(voter.id).or_insert(now);
                }
                self.advance_high_watermark();
            }
            Role::Prospective(_) | Role::Candidate(_) | Role::Follower(_) | Role::Resigned(_) => {}
        }
    }

    fn on_appended(&mut self, end: Offset, epoch: LeaderEpoch) {
        self.log.appended(end, epoch);
        self.queue_sync();
        match &self.role {
            Role::Leader(_) => self.wake_fetches(),
            Role::Follower(_) => self.follow_high_watermark(),
            Role::Unattached(_) | Role::Prospective(_) | Role::Candidate(_) | Role::Resigned(_) => {
            }
        }
    }

    fn raise_high_watermark(&mut self, offset: Offset) {
        self.assert_committed(offset);
        self.high_watermark = Some(offset);
        self.voters.committed(offset);
        self.output(Output::HighWatermark(offset));
    }

    fn queue_sync(&mut self) {
        if !self.log.is_synced() && !self.sync_queued {
            self.sync_queued = true;
            self.output(Output::SyncLog);
        }
    }

    fn on_synced(&mut self, end: Offset) {
        self.log.synced_to(end);
        self.queue_sync();
        let is_synced = self.log.is_synced();
        match &mut self.role {
            Role::Leader(_) => self.advance_high_watermark(),
            Role::Follower(follower) => {
                if is_synced && matches!(follower.work, Work::Appending(_)) {
                    follower.work = Work::Nothing;
                }
            }
            Role::Unattached(_) | Role::Prospective(_) | Role::Candidate(_) | Role::Resigned(_) => {
            }
        }
    }

    /// Stops the state machine for good. Queued outputs are dropped: they may depend on committed
    /// records that are lost.
    fn halt(&mut self, fault: Fault) {
        self.outputs.clear();
        self.persisting = None;
        self.output(Output::Fault(fault));
        self.halted = true;
    }
}

#[cfg(test)]
mod tests;

//! The requests that a node sends in each role.

use ottla_types::BrokerId;

use super::{Detection, Raft};
use crate::{
    io::{Destination, Output},
    message::{
        BeginQuorumEpochRequest, EndQuorumEpochRequest, FetchRequest, FetchSnapshotRequest,
        Request, VoteRequest,
    },
    replica::ReplicaKey,
    role::{Ballot, Download, Role, Work},
};

impl Raft {
    pub(super) fn send_due(&mut self) {
        match &self.role {
            Role::Unattached(_) => self.look_for_leader(),
            Role::Prospective(election) => {
                let mut voters = election.voters_with(Ballot::Unanswered);
                if self.detection == Detection::Quick {
                    voters.extend(election.voters_with(Ballot::Rejected));
                }
                self.ask_for_votes(voters, true);
            }
            Role::Candidate(election) => {
                let voters = election.voters_with(Ballot::Unanswered);
                self.ask_for_votes(voters, false);
            }
            Role::Leader(_) => self.announce(),
            Role::Follower(follower) => {
                let to = Destination::Node(follower.leader);
                match follower.work {
                    Work::Nothing => self.fetch(to),
                    Work::Downloading(download) if download.storing.is_none() => {
                        self.fetch_snapshot(to, download);
                    }
                    Work::Downloading(_)
                    | Work::Appending(_)
                    | Work::Truncating(_)
                    | Work::Installing(_) => {}
                }
            }
            Role::Resigned(resigned) => {
                let to_tell: Vec<_> = resigned.to_tell.iter().copied().collect();
                let preferred = resigned.preferred.clone();
                self.tell_end(&to_tell, &preferred);
                self.ask_all_for_leader(&to_tell);
            }
        }
    }

    pub(super) fn send(&mut self, to: Destination, request: Request) -> bool {
        let Some(id) = self.peers.begin(self.now, to, &self.timing) else {
            return false;
        };
        self.output(Output::Send { id, to, request });
        true
    }

    fn key_of(&self, voter: BrokerId) -> Option<ReplicaKey> {
        let mut voters = self.voters.current().iter();
        voters.find(|known| known.id == voter).copied()
    }

    /// An observer that has given up a leader asks all voters but `skipped` at once, so that it waits for no silent one.
    fn ask_all_for_leader(&mut self, skipped: &[BrokerId]) {
        if self.suspected_epoch.is_some() && !self.is_voter() {
            for voter in self.other_voters() {
                if !skipped.contains(&voter.id) {
                    self.fetch(Destination::Node(voter.id));
                }
            }
        }
    }

    /// Sends a fetch to one voter after the other, until an answer names the leader.
    fn look_for_leader(&mut self) {
        self.ask_all_for_leader(&[]);
        let voters = self.other_voters();
        if !self.peers.is_idle() {
            return;
        }
        if voters.is_empty() {
            if !self.is_sole_voter() || self.listens_for_log() {
                self.fetch(Destination::Bootstrap);
            }
            return;
        }
        for _ in 0..voters.len() {
            self.last_asked = (self.last_asked + 1) % voters.len();
            if let Some(voter) = voters.get(self.last_asked)
                && self.try_fetch(Destination::Node(voter.id))
            {
                return;
            }
        }
    }

    fn fetch(&mut self, to: Destination) {
        self.try_fetch(to);
    }

    /// Sends a fetch, unless the log is not synced to its end yet: the leader takes the fetch offset as
    /// synced (Q3). Returns whether it was sent.
    fn try_fetch(&mut self, to: Destination) -> bool {
        if !self.log.is_synced() {
            return false;
        }
        self.send(
            to,
            Request::Fetch(FetchRequest {
                replica: self.local,
                epoch: self.election.epoch,
                offset: self.log.end(),
                last_epoch: self.log.last_epoch(),
                high_watermark: Some(self.high_watermark.unwrap_or(ottla_types::Offset::NONE)),
                max_wait: self.timing.fetch_max_wait,
            }),
        )
    }

    fn fetch_snapshot(&mut self, to: Destination, download: Download) {
        self.send(
            to,
            Request::FetchSnapshot(FetchSnapshotRequest {
                replica: self.local,
                epoch: self.election.epoch,
                snapshot: download.snapshot,
                position: download.position,
            }),
        );
    }

    fn ask_for_votes(&mut self, voters: Vec<BrokerId>, pre_vote: bool) {
        for voter in voters {
            if voter == self.local.id {
                continue;
            }
            let request = VoteRequest {
                epoch: self.election.epoch,
                replica: self.local,
                voter: self.key_of(voter),
                last_epoch: self.log.last_epoch(),
                last_offset: self.log.end(),
                pre_vote,
            };
            self.send(Destination::Node(voter), Request::Vote(request));
        }
    }

    /// Sends BeginQuorumEpoch to the voters that have not fetched lately: they may not know their leader.
    fn announce(&mut self) {
        let Role::Leader(leader) = &self.role else {
            return;
        };
        let due: Vec<_> = leader
            .next_begin
            .iter()
            .filter(|(_, at)| **at <= self.now)
            .map(|(voter, _)| *voter)
            .collect();
        let next = self.now + self.timing.begin_epoch_resend();
        for voter in due {
            let request = BeginQuorumEpochRequest {
                leader: self.local.id,
                epoch: self.election.epoch,
                voter: self.key_of(voter),
            };
            self.send(Destination::Node(voter), Request::BeginQuorumEpoch(request));
            if let Role::Leader(leader) = &mut self.role {
                leader.next_begin.insert(voter, next);
            }
        }
    }

    fn tell_end(&mut self, voters: &[BrokerId], preferred: &[ReplicaKey]) {
        for voter in voters {
            let request = EndQuorumEpochRequest {
                leader: self.local.id,
                epoch: self.election.epoch,
                preferred: preferred.to_vec(),
            };
            self.send(Destination::Node(*voter), Request::EndQuorumEpoch(request));
        }
    }
}

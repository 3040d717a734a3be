//! Responses to this node's requests, and how a follower replicates the leader's log and snapshots.

use ottla_types::{ErrorCode, LeaderEpoch, Offset};

use super::Raft;
use crate::{
    io::{Destination, Fault, Output, RequestId},
    log::SnapshotId,
    message::{FetchResponse, FetchSnapshotResponse, Response},
    replica::{ReplicaKey, VoterHistory},
    role::{Download, Role, Work},
};

impl Raft {
    pub(super) fn on_response(&mut self, id: RequestId, response: Response) {
        let Some(from) = self.peers.answered(id) else {
            return;
        };
        let outcome = *response.outcome();
        if outcome.error == ErrorCode::UNSUPPORTED_VERSION
            && matches!(response, Response::Vote { .. })
            && matches!(self.role, Role::Prospective(_))
        {
            // The voter is too old for pre-votes: ask for votes instead.
            self.become_candidate();
            return;
        }
        let is_stale = outcome.epoch < self.election.epoch
            || outcome.error == ErrorCode::UNKNOWN_LEADER_EPOCH
            || outcome.error == ErrorCode::BROKER_NOT_AVAILABLE;
        if is_stale || outcome.epoch > self.election.epoch && self.refuses_later_epoch() {
            self.peers.back_off(self.now, from, &self.timing);
        } else if outcome.epoch > self.election.epoch {
            match outcome.leader {
                Some(leader) => {
                    self.heard_of_leader(outcome.epoch, leader);
                }
                None => self.become_unattached(outcome.epoch),
            }
        } else if self.learn_leader(from, &response) {
            self.on_current_response(id, from, response);
        }
    }

    /// Learns the leader that a response of the current epoch names. Returns false if the response
    /// needs no further processing, since this node has changed its role, or cannot trust the
    /// response.
    fn learn_leader(&mut self, from: Destination, response: &Response) -> bool {
        let Some(leader) = response.outcome().leader else {
            return true;
        };
        let searches = matches!(self.role, Role::Unattached(_));
        if searches && self.election.leader == Some(leader) && self.skips_hearsay(from) {
            return false;
        }
        let is_news = self.election.leader.is_none() || searches;
        if is_news || self.election.leader != Some(leader) {
            if !self.heard_of_leader(self.election.epoch, leader) {
                self.peers.back_off(self.now, from, &self.timing);
            }
            return false;
        }
        true
    }

    fn on_current_response(&mut self, id: RequestId, from: Destination, response: Response) {
        let error = response.outcome().error;
        let voter = match from {
            Destination::Node(voter) => Some(voter),
            Destination::Bootstrap => None,
        };
        match response {
            // INVALID_VOTER_KEY: the node has another directory id than the voter, so that it cannot vote.
            Response::Vote { granted, .. }
                if error.is_none() || error == ErrorCode::INVALID_VOTER_KEY =>
            {
                if let Some(voter) = voter {
                    if error.is_none() && !granted {
                        self.note_refused_vote();
                    }
                    self.on_vote_response(voter, granted && error.is_none());
                }
            }
            Response::BeginQuorumEpoch(_)
                if error.is_none() || error == ErrorCode::INVALID_VOTER_KEY => {}
            Response::EndQuorumEpoch(_) if error.is_none() => {
                if let (Role::Resigned(resigned), Some(voter)) = (&mut self.role, voter) {
                    resigned.to_tell.remove(&voter);
                }
            }
            Response::Fetch(fetch) if error.is_none() => self.on_fetched(id, from, &fetch),
            Response::FetchSnapshot(part) => self.on_snapshot_part(id, from, &part),
            Response::Vote { .. }
            | Response::BeginQuorumEpoch(_)
            | Response::EndQuorumEpoch(_)
            | Response::Fetch(_) => self.peers.back_off(self.now, from, &self.timing),
        }
    }

    fn on_fetched(&mut self, id: RequestId, from: Destination, fetch: &FetchResponse) {
        let (deadline, still_leads) = (self.fetch_deadline(), !self.has_leader_resigned());
        let is_late = self.discards_current_records(fetch);
        let follower = match &mut self.role {
            // A follower with unfinished work has sent no fetch.
            Role::Follower(follower) if follower.work == Work::Nothing && !is_late => follower,
            Role::Follower(_)
            | Role::Unattached(_)
            | Role::Prospective(_)
            | Role::Candidate(_)
            | Role::Leader(_)
            | Role::Resigned(_) => return self.peers.back_off(self.now, from, &self.timing),
        };
        if still_leads {
            follower.deadline = deadline;
            follower.has_fetched = true;
        }
        if let Some(snapshot) = fetch.snapshot {
            self.start_download(from, snapshot);
        } else if let Some(leader) = fetch.diverging {
            self.truncate(from, self.log.truncation_target(leader));
        } else {
            follower.leader_high_watermark = fetch.high_watermark;
            if let Some(at) = fetch.records_from {
                if at == self.log.end() {
                    follower.work = Work::Appending(id);
                    self.output(Output::AppendFetched {
                        id,
                        at,
                        max_epoch: self.election.epoch,
                    });
                } else {
                    self.peers.back_off(self.now, from, &self.timing);
                }
            }
            self.follow_high_watermark();
        }
    }

    /// Whether a response discards records that the current leader has written. That leader has them, so the response is a late
    /// one to an earlier run of this node, whose request had the same id.
    fn discards_current_records(&self, fetch: &FetchResponse) -> bool {
        let (epoch, end) = (self.election.epoch, self.log.end());
        self.log.last_epoch() == epoch
            && (fetch.diverging.is_some_and(|it| it.epoch < epoch)
                || fetch.snapshot.is_some_and(|it| it.end_offset < end))
    }

    /// Halts if a log that ends at `to` lacks committed records (Q6). Returns whether it does.
    fn halts_at(&mut self, to: Offset) -> bool {
        if let Some(high_watermark) = self.high_watermark.filter(|committed| to < *committed) {
            self.halt(Fault::TruncationBelowHighWatermark { to, high_watermark });
        }
        self.halted
    }

    fn truncate(&mut self, from: Destination, to: Offset) {
        if self.halts_at(to) {
            return;
        }
        if to >= self.log.end() {
            // There is nothing to truncate. Fetch again after a pause.
            self.peers.back_off(self.now, from, &self.timing);
            return;
        }
        if let Role::Follower(follower) = &mut self.role {
            follower.work = Work::Truncating(to);
            self.output(Output::Truncate { to });
        }
    }

    pub(super) fn on_truncated(&mut self, end: Offset) {
        // A log is cut between batches, and the leader may have named an offset inside one.
        if self.halts_at(end) {
            return;
        }
        self.log.truncated(end);
        self.voters.truncated(end);
        self.on_voters_changed();
        if let Role::Follower(follower) = &mut self.role
            && matches!(follower.work, Work::Truncating(_))
        {
            follower.work = Work::Nothing;
        }
    }

    pub(super) fn on_append_refused(&mut self, id: RequestId) {
        if let Role::Follower(follower) = &mut self.role
            && follower.work == Work::Appending(id)
        {
            follower.work = Work::Nothing;
            let leader = Destination::Node(follower.leader);
            self.peers.back_off(self.now, leader, &self.timing);
        }
    }

    /// Raises the high watermark to that of the leader, or to the end of this log if that is lower.
    pub(super) fn follow_high_watermark(&mut self) {
        let Role::Follower(follower) = &self.role else {
            return;
        };
        let reached = follower.leader_high_watermark.min(self.log.end());
        if reached > self.high_watermark.unwrap_or(Offset(0)) {
            self.raise_high_watermark(reached);
        }
    }

    fn start_download(&mut self, from: Destination, snapshot: SnapshotId) {
        if self
            .high_watermark
            .is_some_and(|committed| snapshot.end_offset < committed)
        {
            // The snapshot lacks records that are committed here.
            self.peers.back_off(self.now, from, &self.timing);
            return;
        }
        if let Role::Follower(follower) = &mut self.role {
            follower.work = Work::Downloading(Download {
                snapshot,
                position: 0,
                size: 0,
                storing: None,
            });
        }
    }

    fn on_snapshot_part(&mut self, id: RequestId, from: Destination, part: &FetchSnapshotResponse) {
        let (deadline, still_leads) = (self.fetch_deadline(), !self.has_leader_resigned());
        let Role::Follower(follower) = &mut self.role else {
            return;
        };
        let Work::Downloading(mut download) = follower.work else {
            return;
        };
        let error = part.outcome.error;
        let fits = part.snapshot == download.snapshot
            && part.position == download.position
            && part.length > 0
            && part.position.saturating_add(part.length) <= part.size;
        if !error.is_none() || !fits {
            // The snapshot is gone, or the part is not the one asked for: the next fetch names the snapshot
            // to load.
            follower.work = Work::Nothing;
            self.peers.back_off(self.now, from, &self.timing);
            return;
        }
        if still_leads {
            follower.deadline = deadline;
        }
        download.size = part.size;
        download.storing = Some(id);
        follower.work = Work::Downloading(download);
        self.output(Output::StoreSnapshotPart {
            id,
            snapshot: download.snapshot,
            position: download.position,
        });
    }

    pub(super) fn on_snapshot_part_stored(&mut self, snapshot: SnapshotId, position: u64) {
        let Role::Follower(follower) = &mut self.role else {
            return;
        };
        let Work::Downloading(mut download) = follower.work else {
            return;
        };
        if download.snapshot != snapshot || download.storing.is_none() {
            return;
        }
        download.storing = None;
        download.position = position;
        if position >= download.size {
            follower.work = Work::Installing(snapshot);
            self.output(Output::InstallSnapshot { snapshot });
        } else {
            follower.work = Work::Downloading(download);
        }
    }

    pub(super) fn on_snapshot_installed(
        &mut self,
        snapshot: SnapshotId,
        voters: Option<Vec<ReplicaKey>>,
    ) {
        if self.halts_at(snapshot.end_offset) {
            return;
        }
        self.log.restarted_at(snapshot);
        match voters {
            Some(voters) => self.voters = VoterHistory::new(voters),
            None => self.voters.truncated(Offset(0)),
        }
        self.on_voters_changed();
        if self
            .high_watermark
            .is_none_or(|known| known < snapshot.end_offset)
        {
            self.raise_high_watermark(snapshot.end_offset);
        }
        if let Role::Follower(follower) = &mut self.role
            && follower.work == Work::Installing(snapshot)
        {
            follower.work = Work::Nothing;
        }
        if self.election.epoch < snapshot.epoch {
            self.become_unattached(LeaderEpoch(snapshot.epoch.0));
        }
    }
}

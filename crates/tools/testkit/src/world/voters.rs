//! An operator who adds and removes voters of the metadata quorum, one at a time, and what the responses say.

use std::{collections::BTreeMap, ops::RangeInclusive};

use ottla_protocol::messages::{
    AddRaftVoterRequest, AddRaftVoterResponse, RemoveRaftVoterRequest, RemoveRaftVoterResponse,
    UpdateFeaturesRequest, UpdateFeaturesResponse, add_raft_voter_request::Listener,
    update_features_request::FeatureUpdateKey,
};
use ottla_types::{BrokerId, ErrorCode, RequestToken, Saturate as _, SplitMix64, Uuid};

use crate::{Answer, TestNode};

/// A change that the operator requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    /// Upgrade `kraft.version`, so that the voters are records of the metadata log.
    Dynamic,
    /// Add (`true`) or remove (`false`) the node with this index as a voter.
    Voter(usize, bool),
}

/// Whether a node is a voter, as far as the operator knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum VoterStatus {
    Known(bool),
    /// The last change was refused. It may still have been made, if a node has forwarded the request twice, and the
    /// first response was lost.
    Refused,
    /// The last request has no response, and may still be executed.
    Unanswered,
}

#[derive(Debug)]
pub(super) struct VoterChanges {
    is_dynamic: bool,
    /// By the index of the controller's node.
    statuses: BTreeMap<usize, VoterStatus>,
    /// Ids of the metadata log directories, by the index of the node.
    directories: BTreeMap<usize, Uuid>,
    pending: Option<((usize, RequestToken), Change)>,
}

/// The operator does not remove a voter if fewer would remain.
const MIN_VOTERS: usize = 2;

impl VoterChanges {
    /// `controllers` has the ids of the first voters.
    pub(super) fn new(controllers: RangeInclusive<usize>) -> Self {
        Self {
            is_dynamic: false,
            statuses: controllers
                .map(|id| (id - 1, VoterStatus::Known(true)))
                .collect(),
            directories: BTreeMap::new(),
            pending: None,
        }
    }

    /// Sends a request to a node, unless another one is pending.
    pub(super) fn ask(&mut self, random: &mut SplitMix64, place: usize, node: &mut TestNode) {
        if self.pending.is_some() {
            return;
        }
        let position = random.below(self.statuses.len() as u64).saturate();
        let (&target, status) = self.statuses.iter().nth(position).expect("a controller");
        let voters = self
            .statuses
            .values()
            .filter(|it| **it == VoterStatus::Known(true));
        let may_remove = voters.count() > MIN_VOTERS;
        let change = match status {
            _ if !self.is_dynamic => Change::Dynamic,
            VoterStatus::Known(true) if may_remove => Change::Voter(target, false),
            VoterStatus::Known(true) => return,
            VoterStatus::Known(false) | VoterStatus::Refused | VoterStatus::Unanswered => {
                Change::Voter(target, true)
            }
        };
        let id = i32::try_from(target + 1).unwrap_or(-1);
        let directory = self.directories.get(&target).copied().unwrap_or(Uuid::ZERO);
        let token = match change {
            Change::Dynamic => {
                let update = FeatureUpdateKey {
                    feature: "kraft.version".into(),
                    max_version_level: 1,
                    upgrade_type: 1,
                    ..FeatureUpdateKey::default()
                };
                let request = UpdateFeaturesRequest {
                    timeout_ms: 20_000,
                    feature_updates: vec![update],
                    ..UpdateFeaturesRequest::default()
                };
                node.put(1, &request)
            }
            Change::Voter(_, true) => {
                let listener = Listener {
                    name: "CONTROLLER".into(),
                    host: format!("n{id}").into(),
                    port: 9093,
                    ..Listener::default()
                };
                let request = AddRaftVoterRequest {
                    cluster_id: None,
                    timeout_ms: 20_000,
                    voter_id: id,
                    voter_directory_id: directory,
                    listeners: vec![listener],
                    ..AddRaftVoterRequest::default()
                };
                node.put(1, &request)
            }
            Change::Voter(_, false) => {
                let request = RemoveRaftVoterRequest {
                    cluster_id: None,
                    voter_id: id,
                    voter_directory_id: directory,
                    ..RemoveRaftVoterRequest::default()
                };
                node.put(0, &request)
            }
        };
        self.pending = Some(((place, token), change));
    }

    /// Handles the response of a node, if there is one. Returns whether a change was made.
    pub(super) fn collect(&mut self, place: usize, node: &mut TestNode) -> bool {
        let directory = node.quorum().directory();
        self.directories.insert(place, directory);
        let pending = self.pending.filter(|((of, _), _)| *of == place);
        let Some(((_, token), change)) = pending else {
            return false;
        };
        let Some(answer) = node.answer(token) else {
            return false;
        };
        self.pending = None;
        let Answer::Response(response) = answer else {
            self.set_unanswered(change);
            return false;
        };
        let code = match change {
            Change::Dynamic => {
                let response = response.read(UpdateFeaturesResponse::decode);
                self.is_dynamic |= response.error_code.is_none();
                return response.error_code.is_none();
            }
            // Only the active controller sends a message with an error. Without one, its response may have been lost.
            Change::Voter(_, true) => {
                let response = response.read(AddRaftVoterResponse::decode);
                response.error_message.ok_or(response.error_code)
            }
            Change::Voter(_, false) => {
                let response = response.read(RemoveRaftVoterResponse::decode);
                response.error_message.ok_or(response.error_code)
            }
        };
        let is_done = code == Err(ErrorCode::NONE);
        match (change, code) {
            (Change::Voter(target, is_voter), Err(ErrorCode::NONE)) => {
                self.set_status(target, VoterStatus::Known(is_voter));
            }
            (Change::Voter(target, _), Ok(_)) => self.set_status(target, VoterStatus::Refused),
            _ => self.set_unanswered(change),
        }
        is_done
    }

    fn set_status(&mut self, target: usize, status: VoterStatus) {
        if let Some(known) = self.statuses.get_mut(&target)
            && *known != VoterStatus::Unanswered
        {
            *known = status;
        }
    }

    fn set_unanswered(&mut self, change: Change) {
        if let Change::Voter(target, _) = change {
            self.set_status(target, VoterStatus::Unanswered);
        }
    }

    /// The process of a node has ended: there will be no response to its pending request.
    pub(super) fn lost(&mut self, place: usize) {
        if let Some((_, change)) = self.pending.take_if(|((of, _), _)| *of == place) {
            self.set_unanswered(change);
        }
    }

    /// Compares the voters that a node knows with what the responses have told the operator (V3).
    pub(super) fn check(&self, place: usize, node: &TestNode) {
        let voters: Vec<BrokerId> = node.quorum().voters().collect();
        for (target, status) in &self.statuses {
            let id = BrokerId(i32::try_from(target + 1).unwrap_or(-1));
            let is_expected = *status != VoterStatus::Known(!voters.contains(&id));
            assert!(
                is_expected,
                "V3: node {} has the voters {voters:?}, the operator was told {:?}",
                place + 1,
                self.statuses
            );
        }
    }
}

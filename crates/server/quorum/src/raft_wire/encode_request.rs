//! Encodes the requests that this node sends to other quorum members.

use std::borrow::Cow;

use ottla_interbroker::{Address, OutgoingRequest};
use ottla_protocol::messages::{
    BeginQuorumEpochRequest, EndQuorumEpochRequest, FetchRequest, FetchSnapshotRequest,
    VoteRequest, begin_quorum_epoch_request, end_quorum_epoch_request, fetch_request,
    fetch_snapshot_request, vote_request,
};
use ottla_raft::machine::{self as raft, ReplicaKey, Request};
use ottla_types::{Saturate, Uuid};

use super::TOPIC;

/// Encodes requests, with this node's cluster id, address and limits.
#[derive(Clone, Debug)]
pub(crate) struct RequestEncoder {
    pub(crate) cluster_id: String,
    /// Name and address of this node's controller listener.
    pub(crate) listener: String,
    pub(crate) address: Option<Address>,
    /// Most bytes of records in a Fetch response, and of a snapshot in a FetchSnapshot response.
    pub(crate) max_bytes: i32,
    pub(crate) max_snapshot_bytes: i32,
}

/// First version of Fetch with the replica id in `ReplicaState`.
const WITH_REPLICA_STATE: i16 = 15;

impl RequestEncoder {
    /// Encodes a request of `Raft`.
    pub(crate) fn write(&self, request: &Request) -> OutgoingRequest {
        match request {
            Request::Vote(vote) => OutgoingRequest::new(self.vote(vote)),
            Request::BeginQuorumEpoch(begin) => OutgoingRequest::new(self.begin(begin)),
            Request::EndQuorumEpoch(end) => OutgoingRequest::new(self.end(end)),
            Request::Fetch(fetch) => {
                let (encoder, fetch) = (self.clone(), fetch.clone());
                OutgoingRequest::by_version(move |version| encoder.fetch(&fetch, version))
            }
            Request::FetchSnapshot(part) => OutgoingRequest::new(self.fetch_snapshot(part)),
        }
    }

    /// A Fetch request without partitions. A controller checks the cluster id first, so it answers at once: with
    /// `INCONSISTENT_CLUSTER_ID` if it belongs to another cluster, and with `INVALID_REQUEST` otherwise.
    pub(crate) fn cluster_check(&self) -> OutgoingRequest {
        OutgoingRequest::new(FetchRequest {
            cluster_id: self.cluster(),
            ..FetchRequest::default()
        })
    }

    fn cluster<'a>(&self) -> Option<Cow<'a, str>> {
        Some(Cow::Owned(self.cluster_id.clone()))
    }

    fn vote(&self, vote: &raft::VoteRequest) -> VoteRequest<'static> {
        let partition = vote_request::PartitionData {
            replica_epoch: vote.epoch.0,
            replica_id: vote.replica.id.0,
            replica_directory_id: vote.replica.directory,
            voter_directory_id: vote.voter.map_or(Uuid::ZERO, |voter| voter.directory),
            last_offset_epoch: vote.last_epoch.0,
            last_offset: vote.last_offset.0,
            pre_vote: vote.pre_vote,
            ..vote_request::PartitionData::default()
        };
        VoteRequest {
            cluster_id: self.cluster(),
            voter_id: vote.voter.map_or(-1, |voter| voter.id.0),
            topics: vec![vote_request::TopicData {
                topic_name: Cow::Borrowed(TOPIC),
                partitions: vec![partition],
                ..vote_request::TopicData::default()
            }],
            ..VoteRequest::default()
        }
    }

    fn begin(&self, begin: &raft::BeginQuorumEpochRequest) -> BeginQuorumEpochRequest<'static> {
        let partition = begin_quorum_epoch_request::PartitionData {
            voter_directory_id: begin.voter.map_or(Uuid::ZERO, |voter| voter.directory),
            leader_id: begin.leader.0,
            leader_epoch: begin.epoch.0,
            ..begin_quorum_epoch_request::PartitionData::default()
        };
        let endpoint =
            self.address
                .as_ref()
                .map(|address| begin_quorum_epoch_request::LeaderEndpoint {
                    name: Cow::Owned(self.listener.clone()),
                    host: Cow::Owned(address.host.clone()),
                    port: address.port,
                    ..begin_quorum_epoch_request::LeaderEndpoint::default()
                });
        BeginQuorumEpochRequest {
            cluster_id: self.cluster(),
            voter_id: begin.voter.map_or(-1, |voter| voter.id.0),
            topics: vec![begin_quorum_epoch_request::TopicData {
                topic_name: Cow::Borrowed(TOPIC),
                partitions: vec![partition],
                ..begin_quorum_epoch_request::TopicData::default()
            }],
            leader_endpoints: endpoint.into_iter().collect(),
            ..BeginQuorumEpochRequest::default()
        }
    }

    fn end(&self, end: &raft::EndQuorumEpochRequest) -> EndQuorumEpochRequest<'static> {
        let candidate = |key: &ReplicaKey| end_quorum_epoch_request::ReplicaInfo {
            candidate_id: key.id.0,
            candidate_directory_id: key.directory,
            ..end_quorum_epoch_request::ReplicaInfo::default()
        };
        let partition = end_quorum_epoch_request::PartitionData {
            leader_id: end.leader.0,
            leader_epoch: end.epoch.0,
            preferred_successors: end.preferred.iter().map(|key| key.id.0).collect(),
            preferred_candidates: end.preferred.iter().map(candidate).collect(),
            ..end_quorum_epoch_request::PartitionData::default()
        };
        EndQuorumEpochRequest {
            cluster_id: self.cluster(),
            topics: vec![end_quorum_epoch_request::TopicData {
                topic_name: Cow::Borrowed(TOPIC),
                partitions: vec![partition],
                ..end_quorum_epoch_request::TopicData::default()
            }],
            ..EndQuorumEpochRequest::default()
        }
    }

    fn fetch(&self, fetch: &raft::FetchRequest, version: i16) -> FetchRequest<'static> {
        let partition = fetch_request::FetchPartition {
            current_leader_epoch: fetch.epoch.0,
            fetch_offset: fetch.offset.0,
            last_fetched_epoch: fetch.last_epoch.0,
            partition_max_bytes: self.max_bytes,
            replica_directory_id: fetch.replica.directory,
            high_watermark: fetch.high_watermark.map_or(i64::MAX, |offset| offset.0),
            ..fetch_request::FetchPartition::default()
        };
        let mut request = FetchRequest {
            cluster_id: self.cluster(),
            max_wait_ms: i32::try_from(fetch.max_wait.as_millis()).unwrap_or(i32::MAX),
            max_bytes: self.max_bytes,
            topics: vec![fetch_request::FetchTopic {
                topic: Cow::Borrowed(TOPIC),
                topic_id: Uuid::METADATA_TOPIC,
                partitions: vec![partition],
                ..fetch_request::FetchTopic::default()
            }],
            ..FetchRequest::default()
        };
        if version >= WITH_REPLICA_STATE {
            request.replica_state.replica_id = fetch.replica.id.0;
        } else {
            request.replica_id = fetch.replica.id.0;
        }
        request
    }

    fn fetch_snapshot(&self, part: &raft::FetchSnapshotRequest) -> FetchSnapshotRequest<'static> {
        let partition = fetch_snapshot_request::PartitionSnapshot {
            current_leader_epoch: part.epoch.0,
            snapshot_id: fetch_snapshot_request::SnapshotId {
                end_offset: part.snapshot.end_offset.0,
                epoch: part.snapshot.epoch.0,
                ..fetch_snapshot_request::SnapshotId::default()
            },
            position: part.position.saturate(),
            replica_directory_id: part.replica.directory,
            ..fetch_snapshot_request::PartitionSnapshot::default()
        };
        FetchSnapshotRequest {
            cluster_id: self.cluster(),
            replica_id: part.replica.id.0,
            max_bytes: self.max_snapshot_bytes,
            topics: vec![fetch_snapshot_request::TopicSnapshot {
                name: Cow::Borrowed(TOPIC),
                partitions: vec![partition],
                ..fetch_snapshot_request::TopicSnapshot::default()
            }],
            ..FetchSnapshotRequest::default()
        }
    }
}

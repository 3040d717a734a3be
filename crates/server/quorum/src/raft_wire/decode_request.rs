//! Decodes the requests of other quorum members.
//!
//! `own` is the id of this node's cluster. A function returns the error code of the response if the request names
//! another cluster or partition.

use std::time::Duration;

use ottla_interbroker::Address;
use ottla_protocol::messages::{
    BeginQuorumEpochRequest, EndQuorumEpochRequest, FetchRequest, FetchSnapshotRequest, VoteRequest,
};
use ottla_raft::machine::{self as raft, ReplicaKey, Request, SnapshotId};
use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Offset, Saturate, Uuid};

use super::TOPIC;

/// Checks the cluster id and the topic-partition of a request. Returns its only partition.
fn only_partition<'r, P>(
    own_cluster: &str,
    cluster: Option<&str>,
    mut partitions: impl Iterator<Item = (bool, i32, &'r P)>,
) -> Result<&'r P, ErrorCode> {
    if cluster.is_some_and(|cluster| cluster != own_cluster) {
        return Err(ErrorCode::INCONSISTENT_CLUSTER_ID);
    }
    match (partitions.next(), partitions.next()) {
        (Some((true, 0, partition)), None) => Ok(partition),
        _ => Err(ErrorCode::INVALID_REQUEST),
    }
}

/// Decodes a Vote request.
pub fn vote(own: &str, request: &VoteRequest<'_>) -> Result<Request, ErrorCode> {
    let topics = request.topics.iter();
    let partitions = topics.flat_map(|topic| {
        let partitions = topic.partitions.iter();
        partitions.map(|it| (topic.topic_name == TOPIC, it.partition_index, it))
    });
    let partition = only_partition(own, request.cluster_id.as_deref(), partitions)?;
    Ok(Request::Vote(raft::VoteRequest {
        epoch: LeaderEpoch(partition.replica_epoch),
        replica: key(partition.replica_id, partition.replica_directory_id),
        voter: named(request.voter_id, partition.voter_directory_id),
        last_epoch: LeaderEpoch(partition.last_offset_epoch),
        last_offset: Offset(partition.last_offset),
        pre_vote: partition.pre_vote,
    }))
}

/// Decodes a BeginQuorumEpoch request.
pub fn begin(own: &str, request: &BeginQuorumEpochRequest<'_>) -> Result<Request, ErrorCode> {
    let topics = request.topics.iter();
    let partitions = topics.flat_map(|topic| {
        let partitions = topic.partitions.iter();
        partitions.map(|it| (topic.topic_name == TOPIC, it.partition_index, it))
    });
    let partition = only_partition(own, request.cluster_id.as_deref(), partitions)?;
    Ok(Request::BeginQuorumEpoch(raft::BeginQuorumEpochRequest {
        leader: BrokerId(partition.leader_id),
        epoch: LeaderEpoch(partition.leader_epoch),
        voter: named(request.voter_id, partition.voter_directory_id),
    }))
}

/// The leader and its address in a BeginQuorumEpoch request.
pub fn leader_of(request: &BeginQuorumEpochRequest<'_>) -> Option<(BrokerId, Address)> {
    let endpoint = request.leader_endpoints.first()?;
    let partition = request.topics.first()?.partitions.first()?;
    let address = Address {
        host: endpoint.host.to_string(),
        port: endpoint.port,
    };
    Some((BrokerId(partition.leader_id), address))
}

/// Decodes an EndQuorumEpoch request.
pub fn end(own: &str, request: &EndQuorumEpochRequest<'_>) -> Result<Request, ErrorCode> {
    let topics = request.topics.iter();
    let partitions = topics.flat_map(|topic| {
        let partitions = topic.partitions.iter();
        partitions.map(|it| (topic.topic_name == TOPIC, it.partition_index, it))
    });
    let partition = only_partition(own, request.cluster_id.as_deref(), partitions)?;
    let candidates = partition.preferred_candidates.iter();
    let mut preferred: Vec<ReplicaKey> = candidates
        .map(|it| key(it.candidate_id, it.candidate_directory_id))
        .collect();
    if preferred.is_empty() {
        let successors = partition.preferred_successors.iter();
        preferred = successors.map(|id| key(*id, Uuid::ZERO)).collect();
    }
    Ok(Request::EndQuorumEpoch(raft::EndQuorumEpochRequest {
        leader: BrokerId(partition.leader_id),
        epoch: LeaderEpoch(partition.leader_epoch),
        preferred,
    }))
}

/// Decodes a Fetch request. Also returns the most bytes that the response may have.
pub fn fetch(own: &str, request: &FetchRequest<'_>) -> Result<(Request, usize), ErrorCode> {
    let topics = request.topics.iter();
    let partitions = topics.flat_map(|topic| {
        let is_ours = topic.topic == TOPIC || topic.topic_id == Uuid::METADATA_TOPIC;
        let partitions = topic.partitions.iter();
        partitions.map(move |it| (is_ours, it.partition, it))
    });
    let partition = only_partition(own, request.cluster_id.as_deref(), partitions)?;
    let id = request.replica_id.max(request.replica_state.replica_id);
    let wait: u64 = u64::try_from(request.max_wait_ms).map_err(|_| ErrorCode::INVALID_REQUEST)?;
    let fetch = raft::FetchRequest {
        replica: key(id, partition.replica_directory_id),
        epoch: LeaderEpoch(partition.current_leader_epoch),
        offset: Offset(partition.fetch_offset),
        last_epoch: LeaderEpoch(partition.last_fetched_epoch),
        high_watermark: (partition.high_watermark != i64::MAX)
            .then_some(Offset(partition.high_watermark)),
        max_wait: Duration::from_millis(wait).min(MAX_WAIT),
    };
    Ok((Request::Fetch(fetch), limit_bytes(request.max_bytes)))
}

/// Decodes a FetchSnapshot request. Also returns the most bytes that the response may have.
pub fn fetch_snapshot(
    own: &str,
    request: &FetchSnapshotRequest<'_>,
) -> Result<(Request, usize), ErrorCode> {
    let topics = request.topics.iter();
    let partitions = topics.flat_map(|topic| {
        let partitions = topic.partitions.iter();
        partitions.map(|it| (topic.name == TOPIC, it.partition, it))
    });
    let partition = only_partition(own, request.cluster_id.as_deref(), partitions)?;
    let position =
        u64::try_from(partition.position).map_err(|_| ErrorCode::POSITION_OUT_OF_RANGE)?;
    let part = raft::FetchSnapshotRequest {
        replica: key(request.replica_id, partition.replica_directory_id),
        epoch: LeaderEpoch(partition.current_leader_epoch),
        snapshot: SnapshotId {
            end_offset: Offset(partition.snapshot_id.end_offset),
            epoch: LeaderEpoch(partition.snapshot_id.epoch),
        },
        position,
    };
    Ok((Request::FetchSnapshot(part), limit_bytes(request.max_bytes)))
}

/// Longest time that a fetch may wait for records, whatever it requests.
const MAX_WAIT: Duration = Duration::from_secs(20);
/// Most bytes of records in a response, whatever is requested, since they are held in memory.
const MAX_BYTES: usize = 8 << 20;

fn limit_bytes(requested: i32) -> usize {
    let requested: usize = requested.saturate();
    requested.min(MAX_BYTES)
}

const fn key(id: i32, directory: Uuid) -> ReplicaKey {
    ReplicaKey {
        id: BrokerId(id),
        directory,
    }
}

/// The voter that a request is addressed to, if it names one.
fn named(id: i32, directory: Uuid) -> Option<ReplicaKey> {
    (id >= 0).then_some(key(id, directory))
}

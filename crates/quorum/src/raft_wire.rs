//! Converts the requests and responses of [`ottla_raft`] to Kafka's messages and back.
//!
//! Responsible for the requests that this node sends and those that it receives. Every message is about one
//! partition, that of the metadata log.
//!
//! The functions that decode a request take the id of this node's cluster as `own`. They return the error code of
//! the response if the request names another cluster or partition.
//!
//! Spec: KIP-595, KIP-630 (FetchSnapshot), KIP-853 (directories, endpoints), KIP-996 (pre-vote).

use std::{borrow::Cow, time::Duration};

use ottla_links::{Address, OutgoingRequest, RawResponse};
use ottla_protocol::{
    Records,
    messages::{
        BeginQuorumEpochRequest, BeginQuorumEpochResponse, EndQuorumEpochRequest,
        EndQuorumEpochResponse, FetchRequest, FetchResponse, FetchSnapshotRequest,
        FetchSnapshotResponse, VoteRequest, VoteResponse, begin_quorum_epoch_request,
        begin_quorum_epoch_response, end_quorum_epoch_request, end_quorum_epoch_response,
        fetch_request, fetch_response, fetch_snapshot_request, fetch_snapshot_response,
        vote_request, vote_response,
    },
};
use ottla_raft::{self as raft, EpochEnd, Outcome, ReplicaKey, Request, Response, SnapshotId};
use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Offset, Saturate, Uuid};

/// The topic of the metadata log, the only one with a quorum.
pub(crate) const TOPIC: &str = "__cluster_metadata";

/// A response of this node to another quorum member, with its records.
#[derive(Clone, Debug)]
pub struct MemberAnswer {
    pub(crate) response: Response,
    /// Record batches, or a part of a snapshot.
    pub(crate) records: Vec<u8>,
    /// Address of the leader that the response names.
    pub(crate) leader_at: Option<Address>,
}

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

/// A decoded response: the part for `Raft`, the records in it, and the member addresses that it names.
#[derive(Debug)]
pub(crate) struct Received {
    pub(crate) response: Response,
    pub(crate) records: Vec<u8>,
    pub(crate) members: Vec<(BrokerId, Address)>,
}

impl Received {
    fn new(response: Response) -> Self {
        Self {
            response,
            records: Vec::new(),
            members: Vec::new(),
        }
    }
}

/// Decodes the response to a request of `Raft`. `None` if it is malformed.
pub(crate) fn read(request: &Request, answer: &RawResponse) -> Option<Received> {
    let (mut body, version) = (answer.body()?, answer.version);
    let member = |id: i32, host: &str, port: u16| {
        let host = host.to_owned();
        (BrokerId(id), Address { host, port })
    };
    Some(match request {
        Request::Vote(_) => {
            let answer = VoteResponse::decode(&mut body, version).ok()?;
            let partition = answer
                .topics
                .first()
                .and_then(|topic| topic.partitions.first());
            let outcome = partition.map(|it| (it.error_code, it.leader_id, it.leader_epoch));
            let response = Response::Vote {
                outcome: outcome_of(answer.error_code, outcome),
                granted: partition.is_some_and(|partition| partition.vote_granted),
            };
            let members = answer.node_endpoints.iter();
            Received {
                members: members
                    .map(|it| member(it.node_id, &it.host, it.port))
                    .collect(),
                ..Received::new(response)
            }
        }
        Request::BeginQuorumEpoch(_) => {
            let answer = BeginQuorumEpochResponse::decode(&mut body, version).ok()?;
            let partition = answer
                .topics
                .first()
                .and_then(|topic| topic.partitions.first());
            let outcome = partition.map(|it| (it.error_code, it.leader_id, it.leader_epoch));
            let outcome = outcome_of(answer.error_code, outcome);
            Received::new(Response::BeginQuorumEpoch(outcome))
        }
        Request::EndQuorumEpoch(_) => {
            let answer = EndQuorumEpochResponse::decode(&mut body, version).ok()?;
            let partition = answer
                .topics
                .first()
                .and_then(|topic| topic.partitions.first());
            let outcome = partition.map(|it| (it.error_code, it.leader_id, it.leader_epoch));
            let outcome = outcome_of(answer.error_code, outcome);
            Received::new(Response::EndQuorumEpoch(outcome))
        }
        Request::Fetch(fetch) => {
            let answer = FetchResponse::decode(&mut body, version).ok()?;
            let members = answer.node_endpoints.iter();
            let members = members.filter_map(|it| {
                let port = u16::try_from(it.port).ok()?;
                Some(member(it.node_id, &it.host, port))
            });
            let members = members.collect();
            let topic = answer.responses.into_iter().next();
            let partition = topic.and_then(|topic| topic.partitions.into_iter().next());
            let (response, records) = read_fetch(fetch, answer.error_code, partition);
            Received {
                response: Response::Fetch(response),
                records,
                members,
            }
        }
        Request::FetchSnapshot(part) => {
            let answer = FetchSnapshotResponse::decode(&mut body, version).ok()?;
            let members = answer.node_endpoints.iter();
            let members = members
                .map(|it| member(it.node_id, &it.host, it.port))
                .collect();
            let topic = answer.topics.into_iter().next();
            let partition = topic.and_then(|topic| topic.partitions.into_iter().next());
            let (response, records) = read_snapshot_part(part, answer.error_code, partition);
            Received {
                response: Response::FetchSnapshot(response),
                records,
                members,
            }
        }
    })
}

/// The outcome in a response, from its own error code and that of its partition (error, leader, epoch). Without a
/// partition the epoch is -1, below any that this node knows.
fn outcome_of(whole: ErrorCode, partition: Option<(ErrorCode, i32, i32)>) -> Outcome {
    let (error, leader, epoch) = partition.unwrap_or((ErrorCode::NONE, -1, -1));
    Outcome {
        error: if whole.is_none() { error } else { whole },
        leader: (leader >= 0).then_some(BrokerId(leader)),
        epoch: LeaderEpoch(epoch),
    }
}

fn read_fetch(
    request: &raft::FetchRequest,
    whole: ErrorCode,
    partition: Option<fetch_response::PartitionData<'_>>,
) -> (raft::FetchResponse, Vec<u8>) {
    let Some(partition) = partition else {
        let response = raft::FetchResponse {
            outcome: outcome_of(whole, None),
            high_watermark: Offset::NONE,
            log_start: Offset::NONE,
            diverging: None,
            snapshot: None,
            records_from: None,
        };
        return (response, Vec::new());
    };
    let leader = &partition.current_leader;
    let outcome = (partition.error_code, leader.leader_id, leader.leader_epoch);
    let records = partition.records.as_ref().and_then(Records::as_slice);
    let records = records.unwrap_or_default().to_vec();
    let (diverging, snapshot) = (&partition.diverging_epoch, &partition.snapshot_id);
    let response = raft::FetchResponse {
        outcome: outcome_of(whole, Some(outcome)),
        high_watermark: Offset(partition.high_watermark),
        log_start: Offset(partition.log_start_offset),
        diverging: (diverging.epoch >= 0).then_some(EpochEnd {
            epoch: LeaderEpoch(diverging.epoch),
            end: Offset(diverging.end_offset),
        }),
        snapshot: (snapshot.epoch >= 0).then_some(SnapshotId {
            end_offset: Offset(snapshot.end_offset),
            epoch: LeaderEpoch(snapshot.epoch),
        }),
        records_from: (!records.is_empty()).then_some(request.offset),
    };
    (response, records)
}

fn read_snapshot_part(
    request: &raft::FetchSnapshotRequest,
    whole: ErrorCode,
    partition: Option<fetch_snapshot_response::PartitionSnapshot<'_>>,
) -> (raft::FetchSnapshotResponse, Vec<u8>) {
    let Some(partition) = partition else {
        let response = raft::FetchSnapshotResponse {
            outcome: outcome_of(whole, None),
            snapshot: request.snapshot,
            size: 0,
            position: 0,
            length: 0,
        };
        return (response, Vec::new());
    };
    let leader = &partition.current_leader;
    // A response without an error need not name the leader.
    let is_current = partition.error_code.is_none() && leader.leader_epoch <= 0;
    let outcome = if is_current {
        (ErrorCode::NONE, -1, request.epoch.0)
    } else {
        (partition.error_code, leader.leader_id, leader.leader_epoch)
    };
    let records = partition
        .unaligned_records
        .as_slice()
        .unwrap_or_default()
        .to_vec();
    let response = raft::FetchSnapshotResponse {
        outcome: outcome_of(whole, Some(outcome)),
        snapshot: SnapshotId {
            end_offset: Offset(partition.snapshot_id.end_offset),
            epoch: LeaderEpoch(partition.snapshot_id.epoch),
        },
        size: partition.size.saturate(),
        position: partition.position.saturate(),
        length: records.len().saturate(),
    };
    (response, records)
}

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

impl MemberAnswer {
    fn leader(&self) -> (i32, i32) {
        let outcome = self.response.outcome();
        let leader = outcome.leader.map_or(-1, |leader| leader.0);
        (leader, outcome.epoch.0)
    }

    /// The response to a Vote request.
    #[must_use]
    pub fn vote(&self, version: i16) -> VoteResponse<'_> {
        let (leader_id, leader_epoch) = self.leader();
        let partition = vote_response::PartitionData {
            error_code: self.response.outcome().error,
            leader_id,
            leader_epoch,
            vote_granted: matches!(self.response, Response::Vote { granted: true, .. }),
            ..vote_response::PartitionData::default()
        };
        let endpoint = self
            .leader_at
            .as_ref()
            .map(|address| vote_response::NodeEndpoint {
                node_id: leader_id,
                host: Cow::Borrowed(&*address.host),
                port: address.port,
                ..vote_response::NodeEndpoint::default()
            });
        VoteResponse {
            topics: vec![vote_response::TopicData {
                topic_name: Cow::Borrowed(TOPIC),
                partitions: vec![partition],
                ..vote_response::TopicData::default()
            }],
            node_endpoints: endpoint.into_iter().filter(|_| version >= 1).collect(),
            ..VoteResponse::default()
        }
    }

    /// The response to a BeginQuorumEpoch request.
    #[must_use]
    pub fn begin(&self) -> BeginQuorumEpochResponse<'_> {
        let (leader_id, leader_epoch) = self.leader();
        let partition = begin_quorum_epoch_response::PartitionData {
            error_code: self.response.outcome().error,
            leader_id,
            leader_epoch,
            ..begin_quorum_epoch_response::PartitionData::default()
        };
        BeginQuorumEpochResponse {
            topics: vec![begin_quorum_epoch_response::TopicData {
                topic_name: Cow::Borrowed(TOPIC),
                partitions: vec![partition],
                ..begin_quorum_epoch_response::TopicData::default()
            }],
            ..BeginQuorumEpochResponse::default()
        }
    }

    /// The response to an EndQuorumEpoch request.
    #[must_use]
    pub fn end(&self) -> EndQuorumEpochResponse<'_> {
        let (leader_id, leader_epoch) = self.leader();
        let partition = end_quorum_epoch_response::PartitionData {
            error_code: self.response.outcome().error,
            leader_id,
            leader_epoch,
            ..end_quorum_epoch_response::PartitionData::default()
        };
        EndQuorumEpochResponse {
            topics: vec![end_quorum_epoch_response::TopicData {
                topic_name: Cow::Borrowed(TOPIC),
                partitions: vec![partition],
                ..end_quorum_epoch_response::TopicData::default()
            }],
            ..EndQuorumEpochResponse::default()
        }
    }

    /// The response to a Fetch request.
    #[must_use]
    pub fn fetch(&self, version: i16) -> FetchResponse<'_> {
        let (leader_id, leader_epoch) = self.leader();
        let mut partition = fetch_response::PartitionData {
            error_code: self.response.outcome().error,
            current_leader: fetch_response::LeaderIdAndEpoch {
                leader_id,
                leader_epoch,
                ..fetch_response::LeaderIdAndEpoch::default()
            },
            high_watermark: -1,
            records: Some(Records::View(&self.records)),
            ..fetch_response::PartitionData::default()
        };
        if let Response::Fetch(fetch) = &self.response {
            partition.high_watermark = fetch.high_watermark.0;
            partition.log_start_offset = fetch.log_start.0;
            if let Some(diverging) = fetch.diverging {
                partition.diverging_epoch.epoch = diverging.epoch.0;
                partition.diverging_epoch.end_offset = diverging.end.0;
            }
            if let Some(snapshot) = fetch.snapshot {
                partition.snapshot_id.end_offset = snapshot.end_offset.0;
                partition.snapshot_id.epoch = snapshot.epoch.0;
            }
        }
        let endpoint = self
            .leader_at
            .as_ref()
            .map(|address| fetch_response::NodeEndpoint {
                node_id: leader_id,
                host: Cow::Borrowed(&*address.host),
                port: address.port.into(),
                ..fetch_response::NodeEndpoint::default()
            });
        let has_endpoints = version >= WITH_ENDPOINTS;
        FetchResponse {
            responses: vec![fetch_response::FetchableTopicResponse {
                topic: Cow::Borrowed(TOPIC),
                topic_id: Uuid::METADATA_TOPIC,
                partitions: vec![partition],
                ..fetch_response::FetchableTopicResponse::default()
            }],
            node_endpoints: endpoint.into_iter().filter(|_| has_endpoints).collect(),
            ..FetchResponse::default()
        }
    }

    /// The response to a FetchSnapshot request.
    #[must_use]
    pub fn fetch_snapshot(&self, version: i16) -> FetchSnapshotResponse<'_> {
        let (leader_id, leader_epoch) = self.leader();
        let mut partition = fetch_snapshot_response::PartitionSnapshot {
            error_code: self.response.outcome().error,
            current_leader: fetch_snapshot_response::LeaderIdAndEpoch {
                leader_id,
                leader_epoch,
                ..fetch_snapshot_response::LeaderIdAndEpoch::default()
            },
            unaligned_records: Records::View(&self.records),
            ..fetch_snapshot_response::PartitionSnapshot::default()
        };
        if let Response::FetchSnapshot(part) = &self.response {
            partition.snapshot_id.end_offset = part.snapshot.end_offset.0;
            partition.snapshot_id.epoch = part.snapshot.epoch.0;
            partition.size = part.size.saturate();
            partition.position = part.position.saturate();
        }
        let endpoint = self.leader_at.as_ref();
        let endpoint = endpoint.map(|address| fetch_snapshot_response::NodeEndpoint {
            node_id: leader_id,
            host: Cow::Borrowed(&*address.host),
            port: address.port,
            ..fetch_snapshot_response::NodeEndpoint::default()
        });
        let has_endpoints = version >= 1;
        FetchSnapshotResponse {
            topics: vec![fetch_snapshot_response::TopicSnapshot {
                name: Cow::Borrowed(TOPIC),
                partitions: vec![partition],
                ..fetch_snapshot_response::TopicSnapshot::default()
            }],
            node_endpoints: endpoint.into_iter().filter(|_| has_endpoints).collect(),
            ..FetchSnapshotResponse::default()
        }
    }
}

/// First version of Fetch whose response has the leader's address.
const WITH_ENDPOINTS: i16 = 16;

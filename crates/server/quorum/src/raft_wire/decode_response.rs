//! Decodes the responses of other quorum members.

use ottla_interbroker::{Address, RawResponse};
use ottla_protocol::{
    Records,
    messages::{
        BeginQuorumEpochResponse, EndQuorumEpochResponse, FetchResponse, FetchSnapshotResponse,
        VoteResponse, fetch_response, fetch_snapshot_response,
    },
};
use ottla_raft::machine::{self as raft, EpochEnd, Outcome, Request, Response, SnapshotId};
use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Offset, Saturate};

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

//! Requests between members of the metadata quorum: Vote (key 52), BeginQuorumEpoch (53), EndQuorumEpoch
//! (54), FetchSnapshot (59), and Fetch (1) on controller listeners.
//!
//! KIPs: 595, 630 (FetchSnapshot), 853, 996 (pre-vote).

use ottla_interbroker::Address;
use ottla_protocol::{
    ApiKey,
    messages::{
        BeginQuorumEpochRequest, BeginQuorumEpochResponse, EndQuorumEpochRequest,
        EndQuorumEpochResponse, FetchRequest, FetchResponse, FetchSnapshotRequest,
        FetchSnapshotResponse, VoteRequest, VoteResponse,
    },
};
use ottla_quorum::{MemberCall, MetadataCommand, MetadataReply, raft_wire};
use ottla_raft::machine::Request;
use ottla_types::{BrokerId, ErrorCode};

use crate::{
    admission::Admitted,
    request::{Call, Reply},
};

/// Timeout for the reply of the quorum. The senders of these requests have shorter ones.
const TIMEOUT_MS: i32 = 30_000;

const REFUSED: ErrorCode = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;

/// Passes the request to this node's [`Quorum`](ottla_quorum::Quorum).
fn ask(
    call: &mut Call<'_>,
    request: Admitted<(Request, usize)>,
    leader_at: Option<(BrokerId, Address)>,
) -> Reply {
    let command = request.map(|(request, max_bytes)| {
        MetadataCommand::Member(Box::new(MemberCall {
            request,
            max_bytes,
            leader_at,
        }))
    });
    call.ask_controller(command, TIMEOUT_MS, respond)
}

/// Answers with the reply of the quorum.
fn respond(call: &Call<'_>, reply: MetadataReply) -> Reply {
    let MetadataReply::Member(answer) = reply else {
        return Reply::Close;
    };
    match call.context.api.key {
        ApiKey::VOTE => call.respond(answer.vote(call.version())),
        ApiKey::BEGIN_QUORUM_EPOCH => call.respond(answer.begin()),
        ApiKey::END_QUORUM_EPOCH => call.respond(answer.end()),
        ApiKey::FETCH => call.respond(answer.fetch(call.version())),
        ApiKey::FETCH_SNAPSHOT => call.respond(answer.fetch_snapshot(call.version())),
        _ => Reply::Close,
    }
}

pub(crate) fn vote(call: &mut Call<'_>, request: Admitted<VoteRequest<'_>>) -> Reply {
    match raft_wire::vote(call.node.cluster_id(), &request) {
        Ok(asked) => ask(call, request.with((asked, 0)), None),
        Err(error_code) => refuse_vote_with(call, error_code),
    }
}

pub(crate) fn refuse_vote(call: &Call<'_>, _: &VoteRequest<'_>) -> Reply {
    refuse_vote_with(call, REFUSED)
}

fn refuse_vote_with(call: &Call<'_>, error_code: ErrorCode) -> Reply {
    call.respond(VoteResponse {
        error_code,
        ..VoteResponse::default()
    })
}

pub(crate) fn begin(call: &mut Call<'_>, request: Admitted<BeginQuorumEpochRequest<'_>>) -> Reply {
    match raft_wire::begin(call.node.cluster_id(), &request) {
        Ok(asked) => ask(
            call,
            request.with((asked, 0)),
            raft_wire::leader_of(&request),
        ),
        Err(error_code) => refuse_begin_with(call, error_code),
    }
}

pub(crate) fn refuse_begin(call: &Call<'_>, _: &BeginQuorumEpochRequest<'_>) -> Reply {
    refuse_begin_with(call, REFUSED)
}

fn refuse_begin_with(call: &Call<'_>, error_code: ErrorCode) -> Reply {
    call.respond(BeginQuorumEpochResponse {
        error_code,
        ..BeginQuorumEpochResponse::default()
    })
}

pub(crate) fn end(call: &mut Call<'_>, request: Admitted<EndQuorumEpochRequest<'_>>) -> Reply {
    match raft_wire::end(call.node.cluster_id(), &request) {
        Ok(asked) => ask(call, request.with((asked, 0)), None),
        Err(error_code) => refuse_end_with(call, error_code),
    }
}

pub(crate) fn refuse_end(call: &Call<'_>, _: &EndQuorumEpochRequest<'_>) -> Reply {
    refuse_end_with(call, REFUSED)
}

fn refuse_end_with(call: &Call<'_>, error_code: ErrorCode) -> Reply {
    call.respond(EndQuorumEpochResponse {
        error_code,
        ..EndQuorumEpochResponse::default()
    })
}

pub(crate) fn fetch_snapshot(
    call: &mut Call<'_>,
    request: Admitted<FetchSnapshotRequest<'_>>,
) -> Reply {
    match raft_wire::fetch_snapshot(call.node.cluster_id(), &request) {
        Ok(asked) => ask(call, request.with(asked), None),
        Err(error_code) => refuse_fetch_snapshot_with(call, error_code),
    }
}

pub(crate) fn refuse_fetch_snapshot(call: &Call<'_>, _: &FetchSnapshotRequest<'_>) -> Reply {
    refuse_fetch_snapshot_with(call, REFUSED)
}

fn refuse_fetch_snapshot_with(call: &Call<'_>, error_code: ErrorCode) -> Reply {
    call.respond(FetchSnapshotResponse {
        error_code,
        ..FetchSnapshotResponse::default()
    })
}

/// Fetch on a controller listener, which serves only the metadata log.
pub(crate) fn fetch(call: &mut Call<'_>, request: FetchRequest<'_>) -> Reply {
    let refused = |error_code| FetchResponse {
        error_code,
        ..FetchResponse::default()
    };
    let Ok(request) = call.access().cluster(request) else {
        return call.respond(refused(REFUSED));
    };
    match raft_wire::fetch(call.node.cluster_id(), &request) {
        Ok(asked) => ask(call, request.with(asked), None),
        Err(error_code) => call.respond(refused(error_code)),
    }
}

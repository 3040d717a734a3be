//! AddRaftVoter (key 80), versions 0-1, RemoveRaftVoter (81) and UpdateRaftVoter (82): changes the voters of
//! the metadata quorum. Its leader decides.
//!
//! KIP-853. With the tag `RESIGNATION`, RemoveRaftVoter removes no voter, and makes the leader hand over.

use std::borrow::Cow;

use ottla_protocol::broker::resignation::Resignation;
use ottla_protocol::messages::{
    AddRaftVoterRequest, AddRaftVoterResponse, RemoveRaftVoterRequest, RemoveRaftVoterResponse,
    UpdateRaftVoterRequest, UpdateRaftVoterResponse,
};
use ottla_quorum::{MetadataCommand, MetadataReply, VoterChange, VoterChangeKind};
use ottla_raft::machine::ReplicaKey;
use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Uuid};

use crate::{
    admission::Admitted,
    request::{CLUSTER_REFUSED, Call, Reply},
};

/// Timeout for the quorum's reply if the request has none.
const TIMEOUT_MS: i32 = 30_000;

const REFUSED: ErrorCode = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;

fn change(kind: VoterChangeKind, id: i32, directory: Uuid) -> VoterChange {
    let id = BrokerId(id);
    VoterChange::new(kind, ReplicaKey { id, directory })
}

fn is_other(call: &Call<'_>, cluster: Option<&str>) -> bool {
    cluster.is_some_and(|cluster| cluster != call.node.cluster_id())
}

pub(crate) fn add(call: &mut Call<'_>, request: Admitted<AddRaftVoterRequest<'_>>) -> Reply {
    if is_other(call, request.cluster_id.as_deref()) {
        return respond_add(call, ErrorCode::INCONSISTENT_CLUSTER_ID, None);
    }
    let endpoints = request.listeners.iter();
    let endpoints = endpoints.map(|it| (it.name.to_string(), it.host.to_string(), it.port));
    let kind = VoterChangeKind::Add;
    let mut change = change(kind, request.voter_id, request.voter_directory_id);
    change.endpoints = endpoints.collect();
    change.answers_early = !request.ack_when_committed;
    let command = MetadataCommand::ChangeVoters(change);
    let timeout_ms = request.timeout_ms;
    let request = request.map(AddRaftVoterRequest::into_owned);
    call.forward(request, command, timeout_ms, with_outcome(respond_add))
}

pub(crate) fn refuse_add(call: &Call<'_>, _: &AddRaftVoterRequest<'_>) -> Reply {
    respond_add(call, REFUSED, Some(Cow::Borrowed(CLUSTER_REFUSED)))
}

fn respond_add(
    call: &Call<'_>,
    error_code: ErrorCode,
    error_message: Option<Cow<'_, str>>,
) -> Reply {
    call.respond(AddRaftVoterResponse {
        error_code,
        error_message,
        ..AddRaftVoterResponse::default()
    })
}

pub(crate) fn remove(call: &mut Call<'_>, request: Admitted<RemoveRaftVoterRequest<'_>>) -> Reply {
    if is_other(call, request.cluster_id.as_deref()) {
        return respond_remove(call, ErrorCode::INCONSISTENT_CLUSTER_ID, None);
    }
    let kind = VoterChangeKind::Remove;
    let mut change = change(kind, request.voter_id, request.voter_directory_id);
    if let Some(resignation) = Resignation::of(&request) {
        change.kind = VoterChangeKind::Resign;
        (change.voter.id, change.epoch) = (resignation.successor, resignation.epoch);
    }
    call.forward(
        request.map(RemoveRaftVoterRequest::into_owned),
        MetadataCommand::ChangeVoters(change),
        TIMEOUT_MS,
        with_outcome(respond_remove),
    )
}

pub(crate) fn refuse_remove(call: &Call<'_>, _: &RemoveRaftVoterRequest<'_>) -> Reply {
    respond_remove(call, REFUSED, Some(Cow::Borrowed(CLUSTER_REFUSED)))
}

fn respond_remove(
    call: &Call<'_>,
    error_code: ErrorCode,
    error_message: Option<Cow<'_, str>>,
) -> Reply {
    call.respond(RemoveRaftVoterResponse {
        error_code,
        error_message,
        ..RemoveRaftVoterResponse::default()
    })
}

pub(crate) fn update(call: &mut Call<'_>, request: Admitted<UpdateRaftVoterRequest<'_>>) -> Reply {
    if is_other(call, request.cluster_id.as_deref()) {
        return respond_update(call, ErrorCode::INCONSISTENT_CLUSTER_ID);
    }
    let endpoints = request.listeners.iter();
    let endpoints = endpoints.map(|it| (it.name.to_string(), it.host.to_string(), it.port));
    let levels = &request.k_raft_version_feature;
    let kind = VoterChangeKind::Update;
    let mut change = change(kind, request.voter_id, request.voter_directory_id);
    change.endpoints = endpoints.collect();
    change.levels = (levels.min_supported_version, levels.max_supported_version);
    change.epoch = LeaderEpoch(request.current_leader_epoch);
    let command = MetadataCommand::ChangeVoters(change);
    call.ask_controller(
        request.with(command),
        TIMEOUT_MS,
        with_outcome(|call, code, _| match code {
            ErrorCode::NOT_CONTROLLER => respond_update(call, ErrorCode::NOT_LEADER_OR_FOLLOWER),
            code => respond_update(call, code),
        }),
    )
}

pub(crate) fn refuse_update(call: &Call<'_>, _: &UpdateRaftVoterRequest<'_>) -> Reply {
    respond_update(call, REFUSED)
}

fn respond_update(call: &Call<'_>, error_code: ErrorCode) -> Reply {
    call.respond(UpdateRaftVoterResponse {
        error_code,
        ..UpdateRaftVoterResponse::default()
    })
}

/// Passes the error code and message in the reply of the quorum's leader to `respond`.
fn with_outcome(
    respond: fn(&Call<'_>, ErrorCode, Option<Cow<'_, str>>) -> Reply,
) -> impl FnOnce(&Call<'_>, MetadataReply) -> Reply {
    move |call, reply| match reply {
        MetadataReply::Done(Ok(())) => respond(call, ErrorCode::NONE, None),
        MetadataReply::Done(Err(refusal)) => {
            respond(call, refusal.code, refusal.message.map(Cow::Owned))
        }
        _ => Reply::Close,
    }
}

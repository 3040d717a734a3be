//! ElectLeaders (key 43), versions 0-2. The controller decides.
//!
//! KIPs: 183 (preferred leaders, all that version 0 knows), 460 (unclean ones).

use std::borrow::Cow;

use ottla_metadata::{
    Refusal,
    commands::{ElectLeaders, ElectedLeaders, ElectionKind},
};
use ottla_protocol::messages::{
    ElectLeadersRequest, ElectLeadersResponse,
    elect_leaders_request::TopicPartitions,
    elect_leaders_response::{PartitionResult, ReplicaElectionResult},
};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_types::{ErrorCode, PartitionIndex};

use crate::{
    admission::Admitted,
    request::{Call, Reply},
};

pub(crate) fn refuse(call: &Call<'_>, request: &ElectLeadersRequest<'_>) -> Reply {
    let refused = command(request).refuse(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    respond(call, refused)
}

pub(crate) fn handle(call: &mut Call<'_>, request: Admitted<ElectLeadersRequest<'_>>) -> Reply {
    if request.topic_partitions.as_ref().is_some_and(Vec::is_empty) {
        return call.respond(ElectLeadersResponse::default());
    }
    let command = command(&request);
    if matches!(request.election_type, 0 | 1) {
        let timeout_ms = request.timeout_ms;
        let request = request.map(ElectLeadersRequest::into_owned);
        return call.forward(request, command, timeout_ms, respond);
    }
    // As in Apache Kafka, the timeout is checked before the type of the election.
    let error_code = if request.timeout_ms > 0 {
        ErrorCode::INVALID_REQUEST
    } else {
        ErrorCode::REQUEST_TIMED_OUT
    };
    respond(call, command.refuse(error_code))
}

fn command(request: &ElectLeadersRequest<'_>) -> MetadataCommand {
    let topic = |topic: &TopicPartitions<'_>| {
        let partitions = topic.partitions.iter().copied().map(PartitionIndex);
        (topic.topic.to_string(), partitions.collect())
    };
    let topics = request.topic_partitions.as_ref();
    MetadataCommand::ElectLeaders(ElectLeaders {
        kind: match request.election_type {
            1 => ElectionKind::Unclean,
            _ => ElectionKind::Preferred,
        },
        topics: topics.map(|topics| topics.iter().map(topic).collect()),
    })
}

/// First version with an error code for the whole request.
const WITH_ERROR: i16 = 1;

/// Answers with the controller's reply.
fn respond(call: &Call<'_>, reply: MetadataReply) -> Reply {
    let MetadataReply::ElectedLeaders(topics, error_code) = reply else {
        return Reply::Close;
    };
    call.respond(ElectLeadersResponse {
        error_code: if call.version() >= WITH_ERROR {
            error_code
        } else {
            ErrorCode::NONE
        },
        replica_election_results: topics.into_iter().map(result).collect(),
        ..ElectLeadersResponse::default()
    })
}

fn result((topic, outcomes): ElectedLeaders) -> ReplicaElectionResult<'static> {
    let outcomes = outcomes.into_iter();
    let outcomes = outcomes.map(|(index, outcome)| {
        let (error_code, error_message) = match outcome {
            Ok(()) => (ErrorCode::NONE, None),
            Err(refusal) => (refusal.code, message(refusal)),
        };
        PartitionResult {
            partition_id: index.0,
            error_code,
            error_message,
            ..PartitionResult::default()
        }
    });
    ReplicaElectionResult {
        topic: Cow::Owned(topic),
        partition_result: outcomes.collect(),
        ..ReplicaElectionResult::default()
    }
}

fn message(refusal: Refusal) -> Option<Cow<'static, str>> {
    let known = match refusal.code {
        ErrorCode::ELECTION_NOT_NEEDED => "Leader election not needed for topic partition.",
        ErrorCode::PREFERRED_LEADER_NOT_AVAILABLE => "The preferred leader was not available.",
        ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE => {
            "Eligible topic partition leaders are not available."
        }
        _ => return refusal.message.map(Cow::Owned),
    };
    Some(refusal.message.map_or(Cow::Borrowed(known), Cow::Owned))
}

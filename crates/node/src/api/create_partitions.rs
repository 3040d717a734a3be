//! CreatePartitions (key 37), versions 0-3. The controller decides.
//!
//! KIPs: 195.

use std::borrow::Cow;

use ottla_metadata::{CreatePartitions, MorePartitions, Refusal};
use ottla_protocol::messages::{
    CreatePartitionsRequest, CreatePartitionsResponse,
    create_partitions_response::CreatePartitionsTopicResult,
};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_types::{BrokerId, ErrorCode};

use crate::request::{Call, Reply};

pub(crate) fn handle(call: &mut Call<'_>, request: CreatePartitionsRequest<'_>) -> Reply {
    let (admitted, refused) = call.access().topics(request.topics, |topic| &topic.name);
    let refusal = || Err(Refusal::bare(ErrorCode::TOPIC_AUTHORIZATION_FAILED));
    let refused = refused.into_iter();
    let refused = refused.map(|topic| (topic.name.into_owned(), refusal()));
    let refused = MetadataReply::CreatePartitions(refused.collect());
    let topics = admitted
        .iter()
        .map(|topic| MorePartitions {
            name: topic.name.to_string(),
            count: topic.count,
            assignments: topic.assignments.as_ref().map(|assignments| {
                assignments
                    .iter()
                    .map(|assignment| {
                        assignment
                            .broker_ids
                            .iter()
                            .copied()
                            .map(BrokerId)
                            .collect()
                    })
                    .collect()
            }),
        })
        .collect();
    let command = MetadataCommand::CreatePartitions(CreatePartitions {
        topics,
        validate_only: request.validate_only,
    });
    call.ask_controller_for_rest(
        Some(refused),
        admitted.with(command),
        request.timeout_ms,
        respond,
    )
}

/// Answers with the controller's reply.
fn respond(call: &Call<'_>, reply: MetadataReply) -> Reply {
    let MetadataReply::CreatePartitions(results) = reply else {
        return Reply::Close;
    };
    let response = CreatePartitionsResponse {
        results: results
            .into_iter()
            .map(|(name, outcome)| {
                let (error_code, error_message) = match outcome {
                    Ok(()) => (ErrorCode::NONE, None),
                    Err(refusal) => (refusal.code, refusal.message.map(Cow::Owned)),
                };
                CreatePartitionsTopicResult {
                    name: Cow::Owned(name),
                    error_code,
                    error_message,
                    ..CreatePartitionsTopicResult::default()
                }
            })
            .collect(),
        ..CreatePartitionsResponse::default()
    };
    call.respond(response)
}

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

use crate::request::{Call, Outcome, Reply, code_and_message};

pub(crate) fn handle(call: &mut Call<'_>, request: CreatePartitionsRequest<'_>) -> Reply {
    let mut request = request.into_owned();
    let topics = std::mem::take(&mut request.topics);
    let (admitted, refused) = call.access().topics(topics, |topic| &topic.name);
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
    let timeout_ms = request.timeout_ms;
    let request = admitted.map(|topics| CreatePartitionsRequest { topics, ..request });
    call.forward_and_merge(request, command, timeout_ms, |call, outcome| {
        let mut response = match outcome {
            Outcome::Relayed(response) => response,
            Outcome::Decided(MetadataReply::CreatePartitions(outcomes)) => {
                CreatePartitionsResponse {
                    results: outcomes.into_iter().map(result).collect(),
                    ..CreatePartitionsResponse::default()
                }
            }
            Outcome::Decided(_) => return Reply::Close,
        };
        let refusal = || Err(Refusal::bare(ErrorCode::TOPIC_AUTHORIZATION_FAILED));
        let refused = refused
            .into_iter()
            .map(|topic| (topic.name.into_owned(), refusal()));
        response.results.extend(refused.map(result));
        call.respond(response)
    })
}

fn result((name, outcome): (String, Result<(), Refusal>)) -> CreatePartitionsTopicResult<'static> {
    let (error_code, error_message) = code_and_message(outcome);
    CreatePartitionsTopicResult {
        name: Cow::Owned(name),
        error_code,
        error_message,
        ..CreatePartitionsTopicResult::default()
    }
}

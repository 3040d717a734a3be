//! CreatePartitions (key 37), versions 0-3. The controller decides.
//!
//! KIPs: 195.

use std::borrow::Cow;

use ottla_metadata::{
    Refusal,
    commands::{CreatePartitions, MorePartitions},
};
use ottla_protocol::messages::{
    CreatePartitionsRequest, CreatePartitionsResponse,
    create_partitions_response::CreatePartitionsTopicResult,
};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_types::{BrokerId, ErrorCode, Saturate};

use crate::request::{Call, Mutations, Outcome, Reply, code_and_message};

/// First version that knows `THROTTLING_QUOTA_EXCEEDED`.
const STRICT_QUOTA: i16 = 3;

pub(crate) fn handle(call: &mut Call<'_>, request: CreatePartitionsRequest<'_>) -> Reply {
    let mut request = request.into_owned();
    let topics = std::mem::take(&mut request.topics);
    let (admitted, refused) = call.access().topics(topics, |topic| &topic.name);
    let is_strict = call.version() >= STRICT_QUOTA;
    let (mutations, admitted, throttled) =
        Mutations::charge(call, is_strict, admitted, |image, topic| {
            let present: i32 = image
                .topics()
                .by_name(&topic.name)?
                .partitions
                .len()
                .saturate();
            Some((topic.name.to_string(), topic.count.saturating_sub(present)))
        });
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
        let results = response.results.iter().map(|it| (&*it.name, it.error_code));
        let throttle = mutations.settle(call, response.throttle_time_ms, results);
        for (topics, code) in [
            (throttled, ErrorCode::THROTTLING_QUOTA_EXCEEDED),
            (refused, ErrorCode::TOPIC_AUTHORIZATION_FAILED),
        ] {
            let outcomes = topics
                .into_iter()
                .map(|topic| (topic.name.into_owned(), Err(Refusal::bare(code))));
            response.results.extend(outcomes.map(result));
        }
        call.respond_throttled(response, throttle)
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

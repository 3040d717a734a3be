//! CreateTopics (key 19), versions 2-7. The controller decides.
//!
//! KIPs: 195, 464 (default partitions and replication), 525 (configs in the answer), 516 (ids).

use std::borrow::Cow;

use ottla_config::ConfigMap;
use ottla_metadata::{
    Refusal,
    commands::{CreateTopics, TopicOutcome},
    delivery::partitions_of,
};
use ottla_protocol::messages::{
    CreateTopicsRequest, CreateTopicsResponse,
    create_topics_request::CreatableTopic,
    create_topics_response::{CreatableTopicConfigs, CreatableTopicResult},
};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_types::{ErrorCode, Saturate, delivery::TARGET};

use crate::{
    admission::{Access, Operation, Resource, TopicKey},
    node::Node,
    request::{Call, Mutations, Outcome, Reply},
    topics::new_topic,
};

/// First version that knows `THROTTLING_QUOTA_EXCEEDED`.
const STRICT_QUOTA: i16 = 6;

/// The time for listing the configuration of a new topic.
const NANOS_PER_RESULT: u64 = 20_000;

const METADATA_TOPIC: &str = "__cluster_metadata";

pub(crate) fn handle(call: &mut Call<'_>, request: CreateTopicsRequest<'_>) -> Reply {
    let mut request = request.into_owned();
    let (access, timeout_ms) = (call.access(), request.timeout_ms);
    let mut refusals = Vec::new();
    let (admitted, refused) = access.select(std::mem::take(&mut request.topics), |topic| {
        admit(access, topic).map_err(|it| refusals.push(it)).is_ok()
    });
    let is_strict = call.version() >= STRICT_QUOTA;
    let (mutations, admitted, throttled) =
        Mutations::charge(call, is_strict, admitted, |image, topic| {
            let partitions = match (topic.assignments.len(), topic.num_partitions) {
                (0, -1) => {
                    let target = topic.configs.iter().find(|it| it.name == TARGET);
                    partitions_of(image, target.and_then(|it| it.value.as_deref()))
                        .unwrap_or_else(|| call.node.config().topics.num_partitions)
                }
                (0, partitions) => partitions,
                (assigned, _) => assigned.saturate(),
            };
            let is_new = image.topics().by_name(&topic.name).is_none();
            is_new.then(|| (topic.name.to_string(), partitions))
        });
    let command = MetadataCommand::CreateTopics(CreateTopics {
        topics: admitted.iter().map(new_topic).collect(),
        validate_only: request.validate_only,
    });
    let request = admitted.map(|topics| CreateTopicsRequest { topics, ..request });
    call.forward_and_merge(request, command, timeout_ms, |call, outcome| {
        let mut response = match outcome {
            Outcome::Relayed(response) => response,
            Outcome::Decided(MetadataReply::CreateTopics(outcomes))
                if !call.may_compute(outcomes.len(), NANOS_PER_RESULT) =>
            {
                return Reply::Close;
            }
            Outcome::Decided(MetadataReply::CreateTopics(outcomes)) => CreateTopicsResponse {
                topics: outcomes.into_iter().map(|it| result(call, it)).collect(),
                ..CreateTopicsResponse::default()
            },
            Outcome::Decided(_) => return Reply::Close,
        };
        let results = response.topics.iter().map(|it| (&*it.name, it.error_code));
        let throttle = mutations.settle(call, response.throttle_time_ms, results);
        response.topics.extend(throttled.into_iter().map(|topic| {
            let (name, outcome) = (
                topic.name.into_owned(),
                Err(Refusal::bare(ErrorCode::THROTTLING_QUOTA_EXCEEDED)),
            );
            result(call, TopicOutcome { name, outcome })
        }));
        response
            .topics
            .iter_mut()
            .for_each(|topic| hide_configs(call, topic));
        for (topic, refusal) in refused.into_iter().zip(refusals) {
            let (name, outcome) = (topic.name.into_owned(), Err(refusal));
            response
                .topics
                .push(result(call, TopicOutcome { name, outcome }));
        }
        call.respond_throttled(response, throttle)
    })
}

/// Checks the rights to create a topic, and to give it its settings.
fn admit(access: Access<'_>, topic: &CreatableTopic<'_>) -> Result<(), Refusal> {
    // The controller refuses the name of the metadata log, with the same error for every client.
    if topic.name == METADATA_TOPIC {
        return Ok(());
    }
    let admitted = access.topic(TopicKey::Name(&topic.name));
    admitted.map_err(|code| Refusal::new(code, "Authorization failed."))?;
    let mut settings = topic.configs.iter();
    settings.try_for_each(|it| access.topic_setting(&topic.name, &it.name, it.value.as_deref()))
}

fn result(call: &Call<'_>, outcome: TopicOutcome) -> CreatableTopicResult<'static> {
    let name = Cow::Owned(outcome.name);
    match outcome.outcome {
        Err(refusal) => CreatableTopicResult {
            name,
            error_code: refusal.code,
            error_message: refusal.message.map(Cow::Owned),
            configs: Some(Vec::new()),
            ..CreatableTopicResult::default()
        },
        Ok(created) => CreatableTopicResult {
            name,
            topic_id: created.id,
            error_code: ErrorCode::NONE,
            error_message: None,
            num_partitions: created.num_partitions,
            replication_factor: created.replication_factor,
            configs: Some(configs(call.node, &created.configs)),
            ..CreatableTopicResult::default()
        },
    }
}

/// Leaves out the configuration of a created topic, unless the client may describe it.
fn hide_configs(call: &Call<'_>, topic: &mut CreatableTopicResult<'static>) {
    let (access, resource) = (call.access().probing(), Resource::Topic(&topic.name));
    if topic.error_code.is_none() && !access.allows(Operation::DescribeConfigs, resource) {
        *topic = CreatableTopicResult {
            name: std::mem::take(&mut topic.name),
            topic_id: topic.topic_id,
            topic_config_error_code: ErrorCode::TOPIC_AUTHORIZATION_FAILED.0,
            configs: None,
            ..CreatableTopicResult::default()
        };
    }
}

/// The configuration of a new topic, ordered by name as in Apache Kafka.
fn configs(node: &Node, own: &ConfigMap) -> Vec<CreatableTopicConfigs<'static>> {
    let mut described = node.context().describe_topic(own);
    described.sort_unstable_by(|one, other| one.name.cmp(&other.name));
    described
        .into_iter()
        .map(|described| CreatableTopicConfigs {
            name: Cow::Owned(described.name),
            value: described.value.map(Cow::Owned),
            read_only: described.read_only,
            config_source: described.source.code(),
            is_sensitive: described.sensitive,
            ..CreatableTopicConfigs::default()
        })
        .collect()
}

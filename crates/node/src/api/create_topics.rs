//! CreateTopics (key 19), versions 2-7. The controller decides.
//!
//! KIPs: 195, 464 (default partitions and replication), 525 (configs in the answer), 516 (ids).

use std::borrow::Cow;

use ottla_config::ConfigMap;
use ottla_metadata::{CreateTopics, Refusal, TopicOutcome};
use ottla_protocol::messages::{
    CreateTopicsRequest, CreateTopicsResponse,
    create_topics_response::{CreatableTopicConfigs, CreatableTopicResult},
};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_types::ErrorCode;

use crate::{
    admission::{Operation, Resource},
    node::Node,
    request::{Call, Reply},
    topics::new_topic,
};

pub(crate) fn handle(call: &mut Call<'_>, request: CreateTopicsRequest<'_>) -> Reply {
    let (admitted, refused) = call.access().topics(request.topics, |topic| &topic.name);
    let refused = refused.into_iter().map(|topic| TopicOutcome {
        name: topic.name.into_owned(),
        outcome: Err(Refusal::new(
            ErrorCode::TOPIC_AUTHORIZATION_FAILED,
            "Authorization failed.",
        )),
    });
    let refused = MetadataReply::CreateTopics(refused.collect());
    let command = MetadataCommand::CreateTopics(CreateTopics {
        topics: admitted.iter().map(new_topic).collect(),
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
    let MetadataReply::CreateTopics(outcomes) = reply else {
        return Reply::Close;
    };
    let response = CreateTopicsResponse {
        topics: outcomes
            .into_iter()
            .map(|outcome| result(call, outcome))
            .collect(),
        ..CreateTopicsResponse::default()
    };
    call.respond(response)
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
        Ok(created) if !may_see_configs(call, &name) => CreatableTopicResult {
            name,
            topic_id: created.id,
            topic_config_error_code: ErrorCode::TOPIC_AUTHORIZATION_FAILED.0,
            configs: None,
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

fn may_see_configs(call: &Call<'_>, topic: &str) -> bool {
    let resource = Resource::Topic(topic);
    call.access().allows(Operation::DescribeConfigs, resource)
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

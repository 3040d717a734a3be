//! DeleteTopics (key 20), versions 1-6. The controller decides.
//!
//! KIPs: 516 (by id). `delete.topic.enable=false` answers `TOPIC_DELETION_DISABLED` (v3+), or
//! `INVALID_REQUEST` to older clients.

use std::borrow::Cow;

use ottla_metadata::{DeleteTopics, DeletedTopic, Refusal, TopicSelector};
use ottla_protocol::messages::{
    DeleteTopicsRequest, DeleteTopicsResponse, delete_topics_response::DeletableTopicResult,
};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_types::{ErrorCode, Uuid};

use crate::{
    admission::{Admitted, Operation, Resource, TopicKey},
    request::{Call, Reply},
};

pub(crate) fn handle(call: &mut Call<'_>, request: DeleteTopicsRequest<'_>) -> Reply {
    let topics: Vec<TopicSelector> = if call.version() >= 6 {
        request
            .topics
            .iter()
            .map(|topic| TopicSelector {
                name: topic.name.as_ref().map(ToString::to_string),
                id: topic.topic_id,
            })
            .collect()
    } else {
        request
            .topic_names
            .iter()
            .map(|name| TopicSelector {
                name: Some(name.to_string()),
                id: Uuid::ZERO,
            })
            .collect()
    };
    if !call.node.config().topics.delete_enable {
        let response = disabled(call.version(), topics);
        return call.respond(response);
    }
    let (admitted, refused) = admit(call, topics);
    let command = admitted.with(MetadataCommand::DeleteTopics(DeleteTopics {
        topics: admitted.to_vec(),
    }));
    let refused = MetadataReply::DeleteTopics(refused);
    call.ask_controller_for_rest(Some(refused), command, request.timeout_ms, respond)
}

/// Splits the topics into those that the controller is asked to delete, and those that are refused.
///
/// If the client may describe a topic of this name, a missing one is left to the controller, which answers
/// that it is unknown.
fn admit(
    call: &Call<'_>,
    topics: Vec<TopicSelector>,
) -> (Admitted<Vec<TopicSelector>>, Vec<DeletedTopic>) {
    let image = call.node.image();
    let access = call.access();
    let is_visible = |name: &str| access.allows(Operation::Describe, Resource::Topic(name));
    let (admitted, refused) = access.select(topics, |topic| match &topic.name {
        Some(name) => {
            access.topic(TopicKey::Name(name)).is_ok()
                || image.topics().by_name(name).is_none() && is_visible(name)
        }
        None => access.topic(TopicKey::Id(topic.id)).is_ok(),
    });
    let refuse = |topic: TopicSelector| {
        let known = image.topics().by_id(topic.id);
        let name = known.map(|topic| topic.name.to_string());
        DeletedTopic {
            name: topic.name.or_else(|| name.filter(|name| is_visible(name))),
            id: topic.id,
            outcome: Err(Refusal::new(
                ErrorCode::TOPIC_AUTHORIZATION_FAILED,
                "Topic authorization failed.",
            )),
        }
    };
    (admitted, refused.into_iter().map(refuse).collect())
}

fn disabled(version: i16, topics: Vec<TopicSelector>) -> DeleteTopicsResponse<'static> {
    let error_code = if version < 3 {
        ErrorCode::INVALID_REQUEST
    } else {
        ErrorCode::TOPIC_DELETION_DISABLED
    };
    DeleteTopicsResponse {
        responses: topics
            .into_iter()
            .map(|topic| DeletableTopicResult {
                name: topic.name.map(Cow::Owned),
                topic_id: topic.id,
                error_code,
                error_message: Some(Cow::Borrowed("Topic deletion is disabled.")),
                ..DeletableTopicResult::default()
            })
            .collect(),
        ..DeleteTopicsResponse::default()
    }
}

/// Answers with the controller's reply.
fn respond(call: &Call<'_>, reply: MetadataReply) -> Reply {
    let MetadataReply::DeleteTopics(deleted) = reply else {
        return Reply::Close;
    };
    let response = DeleteTopicsResponse {
        responses: deleted
            .into_iter()
            .map(|topic| {
                let (error_code, error_message) = match topic.outcome {
                    Ok(()) => (ErrorCode::NONE, None),
                    Err(refusal) => (refusal.code, refusal.message.map(Cow::Owned)),
                };
                DeletableTopicResult {
                    name: topic.name.map(Cow::Owned),
                    topic_id: topic.id,
                    error_code,
                    error_message,
                    ..DeletableTopicResult::default()
                }
            })
            .collect(),
        ..DeleteTopicsResponse::default()
    };
    call.respond(response)
}

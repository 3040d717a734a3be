//! DeleteTopics (key 20), versions 1-6. The controller decides.
//!
//! KIPs: 516 (by id). `delete.topic.enable=false` answers `TOPIC_DELETION_DISABLED` (v3+), or
//! `INVALID_REQUEST` to older clients.

mod deleted;

use std::borrow::Cow;

use ottla_metadata::{
    Image, Refusal,
    commands::{DeleteTopics, DeletedTopic, TopicSelector},
    system_topics,
};
use ottla_protocol::broker::deleted_topics::{Change, Message};
use ottla_protocol::messages::{
    DeleteTopicsRequest, DeleteTopicsResponse, delete_topics_request::DeleteTopicState,
    delete_topics_response::DeletableTopicResult,
};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_types::{ErrorCode, Saturate, Uuid, system_topics::Protection};

use crate::{
    admission::{Admitted, Operation, Resource, TopicKey},
    request::{Call, Mutations, Outcome, Reply, code_and_message},
};

/// First version with topic ids.
const WITH_IDS: i16 = 6;
/// First version that knows `THROTTLING_QUOTA_EXCEEDED`.
const STRICT_QUOTA: i16 = 5;

pub(crate) fn handle(call: &mut Call<'_>, request: DeleteTopicsRequest<'_>) -> Reply {
    if let Some(change) = Change::find(&request.unknown_tags) {
        return deleted::handle(call, &request, change);
    }
    let topics: Vec<TopicSelector> = if call.version() >= WITH_IDS {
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
    let image = call.node.image();
    let (mut admitted, mut refused) = (Vec::new(), Vec::new());
    let is_alone = topics.len() == 1;
    for topic in topics {
        match admit(call, &image, &topic)
            .and_then(|right| check_protection(call, &image, &topic, is_alone).map(|()| right))
        {
            Ok(right) => admitted.push(right.with(topic)),
            Err(outcome) => refused.push(outcome),
        }
    }
    let (admitted, timeout_ms) = (Admitted::all(admitted), request.timeout_ms);
    let is_strict = call.version() >= STRICT_QUOTA;
    let (mutations, admitted, throttled) = Mutations::charge(call, is_strict, admitted, cost);
    refused.extend(throttled.into_iter().map(|topic| DeletedTopic {
        name: topic.name,
        id: topic.id,
        outcome: Err(Refusal::bare(ErrorCode::THROTTLING_QUOTA_EXCEEDED)),
    }));
    let command = MetadataCommand::DeleteTopics(DeleteTopics {
        topics: admitted.to_vec(),
    });
    let request = admitted.map(|topics| request_for(call.version(), topics, timeout_ms));
    call.forward_and_merge(request, command, timeout_ms, |call, outcome| {
        let mut response = match outcome {
            Outcome::Relayed(response) => response,
            Outcome::Decided(MetadataReply::DeleteTopics(deleted)) => DeleteTopicsResponse {
                responses: deleted.into_iter().map(result).collect(),
                ..DeleteTopicsResponse::default()
            },
            Outcome::Decided(_) => return Reply::Close,
        };
        let results = response
            .responses
            .iter()
            .filter_map(|it| Some((it.name.as_deref()?, it.error_code)));
        let throttle = mutations.settle(call, response.throttle_time_ms, results);
        response.responses.extend(refused.into_iter().map(result));
        for it in &mut response.responses {
            if it.error_code == ErrorCode::TOPIC_DELETION_DISABLED {
                it.error_code = disabled_code(call.version());
            }
        }
        call.respond_throttled(response, throttle)
    })
}

/// The name of a topic that exists, and the number of its partitions.
fn cost(image: &Image, topic: &TopicSelector) -> Option<(String, i32)> {
    let topic = match &topic.name {
        Some(name) => image.topics().by_name(name),
        None => image.topics().by_id(topic.id),
    }?;
    Some((topic.name.to_string(), topic.partitions.len().saturate()))
}

/// Checks the rights for one topic. The right on the cluster suffices; otherwise the client needs that to delete the
/// topic, and for a name also that to describe it. An absent topic is not left to the controller, which may have it.
fn admit(
    call: &Call<'_>,
    image: &Image,
    topic: &TopicSelector,
) -> Result<Admitted<()>, DeletedTopic> {
    let access = call.access();
    if let Ok(right) = access.as_alternative().cluster(()) {
        return Ok(right);
    }
    let by_id = image.topics().by_id(topic.id).map(|it| &*it.name);
    let refuse = |name: Option<&str>, code, message| DeletedTopic {
        name: name.map(str::to_owned),
        id: topic.id,
        outcome: Err(Refusal::new(code, message)),
    };
    let Some(name) = topic.name.as_deref().or(by_id) else {
        return Err(refuse(
            None,
            ErrorCode::UNKNOWN_TOPIC_ID,
            "This server does not host this topic ID.",
        ));
    };
    let is_visible = access
        .probing()
        .allows(Operation::Describe, Resource::Topic(name));
    let is_named = topic.name.is_some();
    match access.topic(TopicKey::Name(name)) {
        Ok(right) if is_visible || !is_named => Ok(right.with(())),
        _ if is_visible && image.topics().by_name(name).is_none() => {
            let message = "This server does not host this topic-partition.";
            Err(refuse(
                Some(name),
                ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                message,
            ))
        }
        _ => {
            let name = (is_visible || is_named).then_some(name);
            Err(refuse(
                name,
                ErrorCode::TOPIC_AUTHORIZATION_FAILED,
                "Topic authorization failed.",
            ))
        }
    }
}

/// Applies this node's `ottla.protected.topics.pattern`, which the controller's file may lack.
///
/// A coordinator's topic must also be alone in its request, since tools send the matches of a pattern as plain names. The
/// controller cannot check that: it does not see the topics that the broker has refused.
fn check_protection(
    call: &Call<'_>,
    image: &Image,
    topic: &TopicSelector,
    is_alone: bool,
) -> Result<(), DeletedTopic> {
    let Some((name, _)) = cost(image, topic) else {
        return Ok(());
    };
    let refuse = |code, message: String| {
        Err(DeletedTopic {
            name: topic.name.clone(),
            id: topic.id,
            outcome: Err(Refusal::new(code, message)),
        })
    };
    if let Some(message) = call.node.config().topic_policy().deletion_refusal(&name) {
        return refuse(ErrorCode::TOPIC_DELETION_DISABLED, message);
    }
    match system_topics::find(image, &name) {
        Some(row) if row.protection == Protection::KafkaInternal && !is_alone => {
            let message = format!(
                "The topic {name} holds {}, and cannot be undeleted, so it is deleted only by a request that names no \
                 other topic. This refusal does not stop the deletion of the other topics.",
                row.holds
            );
            refuse(ErrorCode::POLICY_VIOLATION, message)
        }
        _ => Ok(()),
    }
}

fn request_for(
    version: i16,
    topics: Vec<TopicSelector>,
    timeout_ms: i32,
) -> DeleteTopicsRequest<'static> {
    let mut request = DeleteTopicsRequest {
        timeout_ms,
        ..DeleteTopicsRequest::default()
    };
    for topic in topics {
        let name = topic.name.map(Cow::Owned);
        if version < WITH_IDS {
            request.topic_names.extend(name);
        } else {
            request.topics.push(DeleteTopicState {
                name,
                topic_id: topic.id,
                ..DeleteTopicState::default()
            });
        }
    }
    request
}

const fn disabled_code(version: i16) -> ErrorCode {
    if version < 3 {
        ErrorCode::INVALID_REQUEST
    } else {
        ErrorCode::TOPIC_DELETION_DISABLED
    }
}

fn disabled(version: i16, topics: Vec<TopicSelector>) -> DeleteTopicsResponse<'static> {
    let error_code = disabled_code(version);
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

fn result(topic: DeletedTopic) -> DeletableTopicResult<'static> {
    let (error_code, error_message) = code_and_message(topic.outcome);
    DeletableTopicResult {
        name: topic.name.map(Cow::Owned),
        topic_id: topic.id,
        error_code,
        error_message,
        ..DeletableTopicResult::default()
    }
}

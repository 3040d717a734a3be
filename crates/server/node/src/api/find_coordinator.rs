//! FindCoordinator (key 10), versions 0-6: which broker coordinates a group or a transactional id.
//!
//! KIPs: 699 (several keys at once), 932 (share partitions, from version 6 on). The first request creates the internal
//! topic; until it exists, the response is `COORDINATOR_NOT_AVAILABLE`.

use std::borrow::Cow;

use ottla_metadata::Image;
use ottla_protocol::messages::{
    FindCoordinatorRequest, FindCoordinatorResponse, find_coordinator_response::Coordinator,
};
use ottla_types::{ErrorCode, PartitionIndex, Uuid};

use crate::{
    api::MALFORMED,
    request::{Call, Refusal, Reply},
    topics::{OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_TOPIC},
};

const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;
const SHARE: i8 = 2;
/// First version that share partitions can be looked up with.
const SHARES: i16 = 6;

/// The message for `COORDINATOR_NOT_AVAILABLE` in versions before 4.
const UNAVAILABLE: &str = "The coordinator is not available.";

pub(crate) fn handle(call: &mut Call<'_>, request: FindCoordinatorRequest<'_>) -> Reply {
    let image = call.node.image();
    if call.version() >= 4 {
        let coordinators = request
            .coordinator_keys
            .iter()
            .map(|key| coordinator(key, find(call, &image, request.key_type, key)))
            .collect();
        let response = FindCoordinatorResponse {
            coordinators,
            ..FindCoordinatorResponse::default()
        };
        return call.respond(response);
    }
    let found = coordinator("", find(call, &image, request.key_type, &request.key));
    let message = match found.error_code {
        ErrorCode::NONE => Some(Cow::Borrowed("NONE")),
        ErrorCode::COORDINATOR_NOT_AVAILABLE => Some(Cow::Borrowed(UNAVAILABLE)),
        _ => found.error_message,
    };
    let response = FindCoordinatorResponse {
        error_code: found.error_code,
        error_message: message,
        node_id: found.node_id,
        host: found.host,
        port: found.port,
        ..FindCoordinatorResponse::default()
    };
    call.respond(response)
}

fn find(
    call: &mut Call<'_>,
    image: &Image,
    key_type: i8,
    key: &str,
) -> Result<(i32, String, i32), Refusal> {
    let unavailable = || Refusal::bare(ErrorCode::COORDINATOR_NOT_AVAILABLE);
    let access = call.access();
    let (admitted, internal_topic) = match key_type {
        GROUP => (access.group(key), OFFSETS_TOPIC),
        TRANSACTION => (access.transactional_id(key), TRANSACTION_TOPIC),
        SHARE if call.version() >= SHARES => {
            let admitted = access.broker(key);
            if admitted.is_ok() && !is_share_partition(key) {
                return Err(Refusal::bare(ErrorCode::INVALID_REQUEST));
            }
            (admitted, SHARE_STATE_TOPIC)
        }
        _ => return Err(Refusal::new(ErrorCode::INVALID_REQUEST, MALFORMED)),
    };
    let admitted = admitted.map_err(Refusal::of_right)?;
    let Some(topic) = image.topics().by_name(internal_topic) else {
        call.create_internal_topic(admitted.with(internal_topic));
        return Err(unavailable());
    };
    let index = ottla_protocol::hash::coordinator_partition(key, topic.partitions.len());
    let leader = topic
        .partition(PartitionIndex(index))
        .and_then(|partition| partition.leader)
        .and_then(|leader| image.cluster().broker(leader))
        .filter(|broker| !broker.fenced)
        .ok_or_else(unavailable)?;
    let (host, port) = call.advertised(image, leader).ok_or_else(unavailable)?;
    Ok((leader.id.0, host, port))
}

/// Whether a key has the form `group:topicId:partition`.
fn is_share_partition(key: &str) -> bool {
    let mut parts = key.rsplitn(3, ':');
    let partition = parts.next().and_then(|index| index.parse::<i32>().ok());
    let topic_id = parts.next().and_then(|id| id.parse::<Uuid>().ok());
    let group = parts.next().filter(|group| !group.is_empty());
    partition.is_some() && topic_id.is_some() && group.is_some()
}

fn coordinator(key: &str, found: Result<(i32, String, i32), Refusal>) -> Coordinator<'static> {
    let key = Cow::Owned(key.to_owned());
    match found {
        Ok((node_id, host, port)) => Coordinator {
            key,
            node_id,
            host: Cow::Owned(host),
            port,
            error_message: Some(Cow::Borrowed("")),
            ..Coordinator::default()
        },
        Err(refusal) => Coordinator {
            key,
            node_id: -1,
            port: -1,
            error_code: refusal.code,
            error_message: Some(refusal.message.map_or(Cow::Borrowed(""), Cow::Owned)),
            ..Coordinator::default()
        },
    }
}

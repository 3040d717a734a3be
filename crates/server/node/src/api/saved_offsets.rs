//! The question about the groups of a deleted topic, which Ottla's tools send in ListGroups.

use ottla_protocol::{
    broker::{
        deleted_topics::{Message as _, TAG},
        saved_offsets::{GroupsQuestion, GroupsReport},
    },
    messages::ListGroupsResponse,
};
use ottla_types::{ErrorCode, Saturate};

use crate::{
    admission::{Operation, Resource},
    coordinators::groups::{GroupAnswer, GroupCall},
    request::{Call, Reply, answer_when_complete},
    topics::OFFSETS_TOPIC,
};

/// The longest question: an id and a topic name, with room for later fields.
const MAX_QUESTION_BYTES: usize = 1024;

pub(super) fn handle(call: &mut Call<'_>, bytes: &[u8]) -> Reply {
    if !call.access().allows(Operation::Alter, Resource::Cluster) {
        return refuse(call, ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    let question = (bytes.len() <= MAX_QUESTION_BYTES).then(|| GroupsQuestion::decode(bytes));
    let Some(Ok(question)) = question else {
        return refuse(call, ErrorCode::INVALID_REQUEST);
    };
    let coordinators = &call.node.coordinators().groups;
    let calls = Vec::from_iter(coordinators.all().iter().map(|coordinator| {
        let request = GroupCall::SavedGroups(question.clone());
        coordinators.ask(coordinator, call.now, call.token, request, call.out)
    }));
    answer_when_complete(call, calls, respond)
}

fn refuse(call: &Call<'_>, error_code: ErrorCode) -> Reply {
    call.respond(ListGroupsResponse {
        error_code,
        ..ListGroupsResponse::default()
    })
}

fn respond(call: &mut Call<'_>, answers: Vec<GroupAnswer>) -> Reply {
    let image = call.node.image();
    let offsets = image.topics().by_name(OFFSETS_TOPIC);
    let mut report = GroupsReport {
        coordinators: offsets
            .map_or(0, |it| it.partitions.indexes().count())
            .saturate(),
        ..GroupsReport::default()
    };
    let access = call.access().probing();
    for answer in answers {
        if let GroupAnswer::SavedGroups(index, Some(groups)) = answer {
            report.answered.push(index);
            let visible = groups.into_iter().filter(|it| access.group(&it.id).is_ok());
            report.groups.extend(visible);
        }
    }
    let report = report.encode();
    let mut response = ListGroupsResponse::default();
    response.unknown_tags.push(TAG, &report);
    call.respond(response)
}

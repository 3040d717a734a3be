//! The undelete, opening and purge of a deleted topic, which Ottla's tools ask for in a tagged field.
//!
//! They need ALTER on the cluster, since another name escapes the ACLs of the topic. The question for the
//! controller's state also passes with DESCRIBE_CONFIGS.

use ottla_metadata::Refusal;
use ottla_protocol::{
    broker::deleted_topics::{Action, Change, Message, MessageError, Outcome},
    messages::{DeleteTopicsRequest, DeleteTopicsResponse},
};
use ottla_types::ErrorCode;

use crate::{
    admission::{Operation, Resource},
    request::{Call, Reply},
};

pub(super) fn handle(
    call: &mut Call<'_>,
    request: &DeleteTopicsRequest<'_>,
    change: Result<Change, MessageError>,
) -> Reply {
    let invalid =
        |message: String| response(Err(Refusal::new(ErrorCode::INVALID_REQUEST, message)));
    let access = call.access();
    let only_reads = change
        .as_ref()
        .is_ok_and(|it| it.action == Action::Describe);
    let (right, refused) = access.select([()], |()| {
        only_reads
            && call
                .access()
                .probing()
                .allows(Operation::DescribeConfigs, Resource::Cluster)
            || access.allows(Operation::Alter, Resource::Cluster)
    });
    if !refused.is_empty() {
        let message = "An undelete or a purge needs the right ALTER on the cluster.";
        return call.respond(response(Err(Refusal::new(
            ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
            message,
        ))));
    }
    let change = match change {
        Ok(change) if request.topics.is_empty() && request.topic_names.is_empty() => change,
        Ok(_) => {
            return call.respond(invalid(
                "The request also names topics to delete.".to_owned(),
            ));
        }
        Err(error) => return call.respond(invalid(error.to_string())),
    };
    if let Action::Replace(terms, _) = &change.action
        && !access.allows(Operation::Delete, Resource::Topic(&terms.name))
    {
        let code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
        let message = "A repartition needs the right DELETE on the topic.";
        return call.respond(response(Err(Refusal::new(code, message))));
    }
    let request = DeleteTopicsRequest {
        timeout_ms: request.timeout_ms,
        unknown_tags: change.to_tags(),
        ..DeleteTopicsRequest::default()
    };
    call.decide(right.with(request), change, |_, reply| {
        response(reply.unwrap_or_else(|code| Err(Refusal::bare(code))))
    })
}

fn response(decided: Result<Outcome, Refusal>) -> DeleteTopicsResponse<'static> {
    let outcome = decided.unwrap_or_else(|refusal| Outcome {
        error: refusal.code,
        message: refusal.message,
        ..Outcome::default()
    });
    DeleteTopicsResponse {
        unknown_tags: outcome.to_tags(),
        ..DeleteTopicsResponse::default()
    }
}

//! The APIs of the share coordinator: InitializeShareGroupState (key 83), ReadShareGroupState (84), WriteShareGroupState
//! (85), DeleteShareGroupState (86) and ReadShareGroupStateSummary (87), each in version 0; the last one also in version 1.
//!
//! KIPs: 932. Only brokers send these requests. A request is about several share partitions of one group; each has its
//! own outcome.

use std::sync::Arc;

use ottla_protocol::messages::{
    DeleteShareGroupStateRequest, DeleteShareGroupStateResponse, InitializeShareGroupStateRequest,
    InitializeShareGroupStateResponse, ReadShareGroupStateRequest, ReadShareGroupStateResponse,
    ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse,
    WriteShareGroupStateRequest, WriteShareGroupStateResponse,
    delete_share_group_state_response as deleted,
    initialize_share_group_state_response as initialized, read_share_group_state_response as read,
    read_share_group_state_summary_response as summary,
    write_share_group_state_response as written,
};
use ottla_shares::{
    DeliveryState, Reply as Answer, Request, SharePartitionKey, StateBatch, StateWrite,
};
use ottla_types::{ErrorCode, LeaderEpoch, Offset, PartitionIndex};

use crate::{
    admission::Admitted,
    coordinators::{PendingCall, shares::ShareRequest},
    request::{Call, Reply, answer_when_complete},
    topics::share_coordinator_index,
};

/// Passes requests to their coordinators. `respond` gets each with its outcome, in order.
fn ask(
    call: &mut Call<'_>,
    requests: Admitted<Vec<Request>>,
    respond: impl FnOnce(&mut Call<'_>, Vec<(SharePartitionKey, Answer)>) -> Reply + Send + 'static,
) -> Reply {
    let image = call.node.image();
    let requests = requests.into_inner();
    let keys: Vec<_> = requests
        .iter()
        .map(|request| request.key().clone())
        .collect();
    let coordinators = &call.node.coordinators().shares;
    let calls = requests.into_iter().map(|request| {
        let index = share_coordinator_index(&image, request.key());
        match index.and_then(|index| coordinators.get(index)) {
            Some(coordinator) => {
                let request = ShareRequest {
                    connection: call.connection.id,
                    request,
                };
                coordinators.ask(&coordinator, call.now, call.token, request, call.out)
            }
            None => PendingCall::Answered(Answer::Refused(ErrorCode::NOT_COORDINATOR)),
        }
    });
    let calls = calls.collect();
    answer_when_complete(call, calls, |call, answers| {
        respond(call, keys.into_iter().zip(answers).collect())
    })
}

/// Defines the handler of an API, and the function that refuses a client without the right. `$ask` makes the request to
/// the coordinator, `$answer` the result for a partition.
macro_rules! state_api {
    ($handle:ident, $refuse:ident: $request:ident => $response:ident, $results:ident::$topic:ident,
        $ask:expr, $answer:expr) => {
        pub(crate) fn $handle(call: &mut Call<'_>, request: Admitted<$request<'_>>) -> Reply {
            let group: Arc<str> = request.group_id.as_ref().into();
            let mut requests = Vec::new();
            for topic in &request.topics {
                for partition in &topic.partitions {
                    let key = SharePartitionKey {
                        group: Arc::clone(&group),
                        topic_id: topic.topic_id,
                        partition: PartitionIndex(partition.partition),
                    };
                    requests.push($ask(key, partition));
                }
            }
            ask(call, request.with(requests), |call, answers| {
                let mut response = $response::default();
                for (key, answer) in answers {
                    let result = $answer(&key, answer);
                    match response.results.last_mut() {
                        Some(last) if last.topic_id == key.topic_id => last.partitions.push(result),
                        _ => response.results.push($results::$topic {
                            topic_id: key.topic_id,
                            partitions: vec![result],
                            ..$results::$topic::default()
                        }),
                    }
                }
                call.respond(response)
            })
        }

        pub(crate) fn $refuse(call: &Call<'_>, request: &$request<'_>) -> Reply {
            let mut response = $response::default();
            for topic in &request.topics {
                let refused = topic.partitions.iter().map(|partition| {
                    let key = SharePartitionKey {
                        group: "".into(),
                        topic_id: topic.topic_id,
                        partition: PartitionIndex(partition.partition),
                    };
                    $answer(
                        &key,
                        Answer::Refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED),
                    )
                });
                response.results.push($results::$topic {
                    topic_id: topic.topic_id,
                    partitions: refused.collect(),
                    ..$results::$topic::default()
                });
            }
            call.respond(response)
        }
    };
}

state_api! {
    initialize, refuse_initialize:
        InitializeShareGroupStateRequest => InitializeShareGroupStateResponse,
        initialized::InitializeStateResult,
    |key, asked: &ottla_protocol::messages::initialize_share_group_state_request::PartitionData<'_>| {
        Request::Initialize {
            key,
            state_epoch: asked.state_epoch,
            start_offset: Offset(asked.start_offset),
        }
    },
    |key: &SharePartitionKey, answer: Answer| initialized::PartitionResult {
        partition: key.partition.0,
        error_code: answer.error_code(),
        ..initialized::PartitionResult::default()
    }
}

state_api! {
    read, refuse_read: ReadShareGroupStateRequest => ReadShareGroupStateResponse, read::ReadStateResult,
    |key, asked: &ottla_protocol::messages::read_share_group_state_request::PartitionData<'_>| {
        Request::Read {
            key,
            leader_epoch: LeaderEpoch(asked.leader_epoch),
        }
    },
    |key: &SharePartitionKey, answer: Answer| {
        let bare = read::PartitionResult {
            partition: key.partition.0,
            error_code: answer.error_code(),
            ..read::PartitionResult::default()
        };
        let Answer::State(state) = answer else {
            return bare;
        };
        let batches = state.batches.iter().map(|batch| read::StateBatch {
            first_offset: batch.first_offset.0,
            last_offset: batch.last_offset.0,
            delivery_state: batch.state.0,
            delivery_count: batch.delivery_count,
            ..read::StateBatch::default()
        });
        read::PartitionResult {
            state_epoch: state.state_epoch,
            start_offset: state.start_offset.0,
            state_batches: batches.collect(),
            ..bare
        }
    }
}

state_api! {
    write, refuse_write: WriteShareGroupStateRequest => WriteShareGroupStateResponse, written::WriteStateResult,
    |key, asked: &ottla_protocol::messages::write_share_group_state_request::PartitionData<'_>| {
        let batches = asked.state_batches.iter().map(|batch| StateBatch {
            first_offset: Offset(batch.first_offset),
            last_offset: Offset(batch.last_offset),
            state: DeliveryState(batch.delivery_state),
            delivery_count: batch.delivery_count,
        });
        Request::Write {
            key,
            state: StateWrite {
                state_epoch: asked.state_epoch,
                leader_epoch: LeaderEpoch(asked.leader_epoch),
                start_offset: Offset(asked.start_offset),
                delivery_complete_count: asked.delivery_complete_count,
                batches: batches.collect(),
            },
        }
    },
    |key: &SharePartitionKey, answer: Answer| written::PartitionResult {
        partition: key.partition.0,
        error_code: answer.error_code(),
        ..written::PartitionResult::default()
    }
}

state_api! {
    delete, refuse_delete: DeleteShareGroupStateRequest => DeleteShareGroupStateResponse, deleted::DeleteStateResult,
    |key, _: &ottla_protocol::messages::delete_share_group_state_request::PartitionData<'_>| {
        Request::Delete { key }
    },
    |key: &SharePartitionKey, answer: Answer| deleted::PartitionResult {
        partition: key.partition.0,
        error_code: answer.error_code(),
        ..deleted::PartitionResult::default()
    }
}

state_api! {
    summarize, refuse_summarize:
        ReadShareGroupStateSummaryRequest => ReadShareGroupStateSummaryResponse, summary::ReadStateSummaryResult,
    |key, _: &ottla_protocol::messages::read_share_group_state_summary_request::PartitionData<'_>| {
        Request::Summary { key }
    },
    |key: &SharePartitionKey, answer: Answer| {
        let bare = summary::PartitionResult {
            partition: key.partition.0,
            error_code: answer.error_code(),
            ..summary::PartitionResult::default()
        };
        let Answer::Summary(found) = answer else {
            return bare;
        };
        summary::PartitionResult {
            state_epoch: found.state_epoch,
            leader_epoch: found.leader_epoch.0,
            start_offset: found.start_offset.0,
            delivery_complete_count: found.delivery_complete_count,
            ..bare
        }
    }
}

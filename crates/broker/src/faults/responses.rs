//! Responses that refuse a whole request with one error, in the places where clients look for it.

use std::error::Error;

use ottla_metadata::Image;
use ottla_protocol::{
    ApiKey, Frame, Reader, Response, encode_response,
    messages::{self as m, RequestHeader, v4_4},
};
use ottla_types::ErrorCode;

/// The way in which a request is refused.
#[derive(Debug)]
pub(super) enum Answer {
    Error(Frame),
    /// The request has no response, so a closed connection reports the error.
    Close,
    /// The request has no place for the error. This response asks for one that has.
    AskAgain(Frame),
    /// The request has no place for the error, and is handled as usual.
    Unaffected,
}

type Outcome = Result<Answer, Box<dyn Error>>;

/// A request that is refused.
struct Refused<'a> {
    version: i16,
    correlation_id: i32,
    body: Reader<'a>,
    code: ErrorCode,
    image: &'a Image,
    listener: &'a str,
}

impl Refused<'_> {
    fn answer(&self, response: &impl Response) -> Outcome {
        let frame = encode_response(self.version, self.correlation_id, response)?;
        Ok(Answer::Error(frame))
    }
}

/// A message with the given fields, and defaults for all others.
macro_rules! with {
    ($($path:ident)::+ { $($field:ident $(: $value:expr)?),* $(,)? }) => {
        $($path)::+ { $($field $(: $value)?,)* ..Default::default() }
    };
}

/// The table of APIs: those whose response has one error for the whole request, and those with a function.
macro_rules! apis {
    (whole { $($whole:ident: $($response:ident)::+,)* } parts { $($parts:ident: $function:ident,)* }) => {
        /// The APIs that can be refused.
        pub(super) const APIS: &[ApiKey] = &[$(ApiKey::$parts,)* $(ApiKey::$whole,)*];

        fn dispatch(api: ApiKey, mut it: Refused<'_>) -> Outcome {
            match api {
                $(ApiKey::$whole => it.answer(&with!(m::$($response)::+ { error_code: it.code })),)*
                $(ApiKey::$parts => $function(&mut it),)*
                _ => Ok(Answer::Unaffected),
            }
        }
    };
}

apis! {
    whole {
        JOIN_GROUP: JoinGroupResponse,
        SYNC_GROUP: SyncGroupResponse,
        HEARTBEAT: HeartbeatResponse,
        LEAVE_GROUP: LeaveGroupResponse,
        LIST_GROUPS: ListGroupsResponse,
        CONSUMER_GROUP_HEARTBEAT: ConsumerGroupHeartbeatResponse,
        SHARE_GROUP_HEARTBEAT: ShareGroupHeartbeatResponse,
        STREAMS_GROUP_HEARTBEAT: v4_4::StreamsGroupHeartbeatResponse,
        SHARE_FETCH: ShareFetchResponse,
        SHARE_ACKNOWLEDGE: ShareAcknowledgeResponse,
        INIT_PRODUCER_ID: InitProducerIdResponse,
        ADD_OFFSETS_TO_TXN: AddOffsetsToTxnResponse,
        END_TXN: EndTxnResponse,
        DESCRIBE_CLUSTER: DescribeClusterResponse,
    }
    parts {
        PRODUCE: produce,
        FETCH: fetch,
        LIST_OFFSETS: list_offsets,
        METADATA: metadata,
        OFFSET_COMMIT: offset_commit,
        OFFSET_FETCH: offset_fetch,
        FIND_COORDINATOR: find_coordinator,
        ADD_PARTITIONS_TO_TXN: add_partitions_to_txn,
        TXN_OFFSET_COMMIT: txn_offset_commit,
        CREATE_TOPICS: create_topics,
        DELETE_TOPICS: delete_topics,
        CREATE_PARTITIONS: create_partitions,
        DESCRIBE_CONFIGS: describe_configs,
        INCREMENTAL_ALTER_CONFIGS: alter_configs,
    }
}

/// Refuses a request that has arrived on `listener` with `code`.
pub(super) fn refuse(
    header: &RequestHeader<'_>,
    body: Reader<'_>,
    code: ErrorCode,
    image: &Image,
    listener: &str,
) -> Outcome {
    let refused = Refused {
        version: header.request_api_version,
        correlation_id: header.correlation_id,
        body,
        code,
        image,
        listener,
    };
    dispatch(ApiKey(header.request_api_key), refused)
}

fn each<T, U>(items: impl IntoIterator<Item = T>, convert: impl FnMut(T) -> U) -> Vec<U> {
    items.into_iter().map(convert).collect()
}

fn produce(it: &mut Refused<'_>) -> Outcome {
    use m::produce_response::{PartitionProduceResponse, TopicProduceResponse};
    let request = m::ProduceRequest::decode(&mut it.body, it.version)?;
    if request.acks == 0 {
        return Ok(Answer::Close);
    }
    let topics = each(request.topic_data, |topic| {
        with!(TopicProduceResponse {
            name: topic.name,
            topic_id: topic.topic_id,
            partition_responses: each(topic.partition_data, |partition| {
                with!(PartitionProduceResponse {
                    index: partition.index,
                    error_code: it.code,
                    base_offset: -1,
                })
            }),
        })
    });
    it.answer(&with!(m::ProduceResponse { responses: topics }))
}

/// The errors of a fetch session, which apply to the whole request.
const SESSION_ERRORS: [ErrorCode; 3] = [
    ErrorCode::FETCH_SESSION_ID_NOT_FOUND,
    ErrorCode::INVALID_FETCH_SESSION_EPOCH,
    ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR,
];

fn fetch(it: &mut Refused<'_>) -> Outcome {
    use m::fetch_response::{FetchableTopicResponse, PartitionData};
    let request = m::FetchRequest::decode(&mut it.body, it.version)?;
    if SESSION_ERRORS.contains(&it.code) && it.version >= 7 {
        return it.answer(&with!(m::FetchResponse {
            error_code: it.code
        }));
    }
    if request.session_epoch > 0 {
        // An incremental fetch omits partitions. Without its session, the client sends them all.
        let response = with!(m::FetchResponse {
            error_code: ErrorCode::FETCH_SESSION_ID_NOT_FOUND
        });
        let frame = encode_response(it.version, it.correlation_id, &response)?;
        return Ok(Answer::AskAgain(frame));
    }
    if request.topics.is_empty() {
        return Ok(Answer::Unaffected);
    }
    let topics = each(request.topics, |topic| {
        with!(FetchableTopicResponse {
            topic: topic.topic,
            topic_id: topic.topic_id,
            partitions: each(topic.partitions, |partition| {
                with!(PartitionData {
                    partition_index: partition.partition,
                    error_code: it.code,
                    high_watermark: -1,
                })
            }),
        })
    });
    it.answer(&with!(m::FetchResponse { responses: topics }))
}

fn list_offsets(it: &mut Refused<'_>) -> Outcome {
    use m::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
    let request = m::ListOffsetsRequest::decode(&mut it.body, it.version)?;
    let topics = each(request.topics, |topic| {
        with!(ListOffsetsTopicResponse {
            name: topic.name,
            partitions: each(topic.partitions, |partition| {
                with!(ListOffsetsPartitionResponse {
                    partition_index: partition.partition_index,
                    error_code: it.code,
                })
            }),
        })
    });
    it.answer(&with!(m::ListOffsetsResponse { topics }))
}

fn metadata(it: &mut Refused<'_>) -> Outcome {
    use m::metadata_response::{MetadataResponseBroker, MetadataResponseTopic};
    let request = m::MetadataRequest::decode(&mut it.body, it.version)?;
    let Some(asked) = request.topics.filter(|topics| !topics.is_empty()) else {
        return Ok(Answer::Unaffected);
    };
    let serving = it.image.cluster().brokers().filter(|broker| !broker.fenced);
    let brokers = Vec::from_iter(serving.filter_map(|broker| {
        let endpoint = broker.listener(it.listener)?;
        Some(with!(MetadataResponseBroker {
            node_id: broker.id.0,
            host: endpoint.host.as_str().into(),
            port: endpoint.port.into(),
        }))
    }));
    it.answer(&with!(m::MetadataResponse {
        controller_id: brokers.first().map_or(-1, |broker| broker.node_id),
        brokers,
        topics: each(asked, |topic| {
            with!(MetadataResponseTopic {
                error_code: it.code,
                name: Some(topic.name.unwrap_or_default()),
                topic_id: topic.topic_id,
            })
        }),
    }))
}

fn offset_commit(it: &mut Refused<'_>) -> Outcome {
    use m::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
    let request = m::OffsetCommitRequest::decode(&mut it.body, it.version)?;
    let topics = each(request.topics, |topic| {
        with!(OffsetCommitResponseTopic {
            name: topic.name,
            topic_id: topic.topic_id,
            partitions: each(topic.partitions, |partition| {
                with!(OffsetCommitResponsePartition {
                    partition_index: partition.partition_index,
                    error_code: it.code,
                })
            }),
        })
    });
    it.answer(&with!(m::OffsetCommitResponse { topics }))
}

fn offset_fetch(it: &mut Refused<'_>) -> Outcome {
    use m::offset_fetch_response::{
        OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponseTopic,
    };
    let request = m::OffsetFetchRequest::decode(&mut it.body, it.version)?;
    it.answer(&match it.version {
        ..=1 => with!(m::OffsetFetchResponse {
            topics: each(request.topics.unwrap_or_default(), |topic| {
                with!(OffsetFetchResponseTopic {
                    name: topic.name,
                    partitions: each(topic.partition_indexes, |index| {
                        with!(OffsetFetchResponsePartition {
                            partition_index: index,
                            committed_offset: -1,
                            error_code: it.code,
                        })
                    }),
                })
            }),
        }),
        2..=7 => with!(m::OffsetFetchResponse {
            error_code: it.code
        }),
        8.. => with!(m::OffsetFetchResponse {
            groups: each(request.groups, |group| {
                with!(OffsetFetchResponseGroup {
                    group_id: group.group_id,
                    error_code: it.code,
                })
            }),
        }),
    })
}

fn find_coordinator(it: &mut Refused<'_>) -> Outcome {
    use m::find_coordinator_response::Coordinator;
    let request = m::FindCoordinatorRequest::decode(&mut it.body, it.version)?;
    it.answer(&match it.version {
        ..=3 => with!(m::FindCoordinatorResponse {
            error_code: it.code,
            node_id: -1,
            port: -1,
        }),
        4.. => with!(m::FindCoordinatorResponse {
            coordinators: each(request.coordinator_keys, |key| {
                with!(Coordinator {
                    key,
                    error_code: it.code,
                    node_id: -1,
                    port: -1,
                })
            }),
        }),
    })
}

fn add_partitions_to_txn(it: &mut Refused<'_>) -> Outcome {
    use m::add_partitions_to_txn_response::{
        AddPartitionsToTxnPartitionResult, AddPartitionsToTxnTopicResult,
    };
    let request = m::AddPartitionsToTxnRequest::decode(&mut it.body, it.version)?;
    it.answer(&match it.version {
        ..=3 => with!(m::AddPartitionsToTxnResponse {
            results_by_topic_v3_and_below: each(request.v3_and_below_topics, |topic| {
                with!(AddPartitionsToTxnTopicResult {
                    name: topic.name,
                    results_by_partition: each(topic.partitions, |index| {
                        with!(AddPartitionsToTxnPartitionResult {
                            partition_index: index,
                            partition_error_code: it.code.0,
                        })
                    }),
                })
            }),
        }),
        4.. => with!(m::AddPartitionsToTxnResponse {
            error_code: it.code
        }),
    })
}

fn txn_offset_commit(it: &mut Refused<'_>) -> Outcome {
    use v4_4::txn_offset_commit_response::{
        TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
    };
    let request = v4_4::TxnOffsetCommitRequest::decode(&mut it.body, it.version)?;
    let topics = each(request.topics, |topic| {
        with!(TxnOffsetCommitResponseTopic {
            name: topic.name,
            topic_id: topic.topic_id,
            partitions: each(topic.partitions, |partition| {
                with!(TxnOffsetCommitResponsePartition {
                    partition_index: partition.partition_index,
                    error_code: it.code,
                })
            }),
        })
    });
    it.answer(&with!(v4_4::TxnOffsetCommitResponse { topics }))
}

fn create_topics(it: &mut Refused<'_>) -> Outcome {
    use m::create_topics_response::CreatableTopicResult;
    let request = m::CreateTopicsRequest::decode(&mut it.body, it.version)?;
    let topics = each(request.topics, |topic| {
        with!(CreatableTopicResult {
            name: topic.name,
            error_code: it.code,
        })
    });
    it.answer(&with!(m::CreateTopicsResponse { topics }))
}

fn delete_topics(it: &mut Refused<'_>) -> Outcome {
    use m::delete_topics_response::DeletableTopicResult;
    let request = m::DeleteTopicsRequest::decode(&mut it.body, it.version)?;
    let mut topics = each(request.topics, |topic| {
        with!(DeletableTopicResult {
            name: topic.name,
            topic_id: topic.topic_id,
            error_code: it.code,
        })
    });
    topics.extend(request.topic_names.into_iter().map(|name| {
        with!(DeletableTopicResult {
            name: Some(name),
            error_code: it.code,
        })
    }));
    it.answer(&with!(m::DeleteTopicsResponse { responses: topics }))
}

fn create_partitions(it: &mut Refused<'_>) -> Outcome {
    use m::create_partitions_response::CreatePartitionsTopicResult;
    let request = m::CreatePartitionsRequest::decode(&mut it.body, it.version)?;
    let topics = each(request.topics, |topic| {
        with!(CreatePartitionsTopicResult {
            name: topic.name,
            error_code: it.code,
        })
    });
    it.answer(&with!(m::CreatePartitionsResponse { results: topics }))
}

fn describe_configs(it: &mut Refused<'_>) -> Outcome {
    use m::describe_configs_response::DescribeConfigsResult;
    let request = m::DescribeConfigsRequest::decode(&mut it.body, it.version)?;
    let resources = each(request.resources, |resource| {
        with!(DescribeConfigsResult {
            resource_type: resource.resource_type,
            resource_name: resource.resource_name,
            error_code: it.code,
        })
    });
    it.answer(&with!(m::DescribeConfigsResponse { results: resources }))
}

fn alter_configs(it: &mut Refused<'_>) -> Outcome {
    use m::incremental_alter_configs_response::AlterConfigsResourceResponse;
    let request = m::IncrementalAlterConfigsRequest::decode(&mut it.body, it.version)?;
    let resources = each(request.resources, |resource| {
        with!(AlterConfigsResourceResponse {
            resource_type: resource.resource_type,
            resource_name: resource.resource_name,
            error_code: it.code,
        })
    });
    it.answer(&with!(m::IncrementalAlterConfigsResponse {
        responses: resources
    }))
}

//! Responses that refuse a whole request with one error, in the places where clients look for it.

use std::{
    collections::{BTreeMap, BTreeSet},
    error::Error,
};

use ottla_node::Node;
use ottla_protocol::{
    ApiKey, Frame, Reader, Records, Response, encode_response,
    messages::{self as m, RequestHeader},
};
use ottla_types::{ErrorCode, Mono};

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
    node: &'a Node,
    now: Mono,
    listener: &'a str,
    connection: u64,
}

impl Refused<'_> {
    fn answer(&self, response: &impl Response) -> Outcome {
        let frame = encode_response(self.version, self.correlation_id, response)?;
        Ok(Answer::Error(frame))
    }

    fn ask_again(&self, response: &impl Response) -> Outcome {
        let frame = encode_response(self.version, self.correlation_id, response)?;
        Ok(Answer::AskAgain(frame))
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
        STREAMS_GROUP_HEARTBEAT: StreamsGroupHeartbeatResponse,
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
        SHARE_FETCH: share_fetch,
        SHARE_ACKNOWLEDGE: share_acknowledge,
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

/// Refuses a request that has arrived on a `connection` to `listener` with `code`.
pub(super) fn refuse(
    header: &RequestHeader<'_>,
    body: Reader<'_>,
    code: ErrorCode,
    (node, now): (&Node, Mono),
    (listener, connection): (&str, u64),
) -> Outcome {
    let refused = Refused {
        version: header.request_api_version,
        correlation_id: header.correlation_id,
        body,
        code,
        node,
        now,
        listener,
        connection,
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
    it.node
        .postpone_batches(it.now, it.connection, &request, it.code);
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
        return it.ask_again(&response);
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
    let image = it.node.image();
    let serving = image.cluster().brokers().filter(|broker| !broker.fenced);
    let brokers = Vec::from_iter(serving.filter_map(|broker| {
        let endpoint = broker.listener(it.listener)?;
        Some(with!(MetadataResponseBroker {
            node_id: broker.id.0,
            host: endpoint.host.as_str().into(),
            port: endpoint.port.into(),
        }))
    }));
    it.answer(&with!(m::MetadataResponse {
        cluster_id: Some(it.node.cluster_id().into()),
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

/// The errors that OffsetFetch reports for a partition, and not for the group.
const OFFSET_ERRORS: [ErrorCode; 4] = [
    ErrorCode::UNSTABLE_OFFSET_COMMIT,
    ErrorCode::TOPIC_AUTHORIZATION_FAILED,
    ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode::UNKNOWN_TOPIC_ID,
];

fn offset_fetch(it: &mut Refused<'_>) -> Outcome {
    use m::offset_fetch_response::{
        OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
        OffsetFetchResponseTopic, OffsetFetchResponseTopics,
    };
    let request = m::OffsetFetchRequest::decode(&mut it.body, it.version)?;
    if it.version >= 2 && !OFFSET_ERRORS.contains(&it.code) {
        return it.answer(&match it.version {
            ..=7 => with!(m::OffsetFetchResponse {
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
        });
    }
    // A request for all offsets of a group names no partition that could get the error.
    let asks_for_all = match it.version {
        ..=7 => request.topics.is_none(),
        8.. => request.groups.iter().any(|group| group.topics.is_none()),
    };
    if asks_for_all {
        return Ok(Answer::Unaffected);
    }
    let topics = each(request.topics.unwrap_or_default(), |topic| {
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
    });
    let groups = each(request.groups, |group| {
        with!(OffsetFetchResponseGroup {
            group_id: group.group_id,
            topics: each(group.topics.unwrap_or_default(), |topic| {
                with!(OffsetFetchResponseTopics {
                    name: topic.name,
                    topic_id: topic.topic_id,
                    partitions: each(topic.partition_indexes, |index| {
                        with!(OffsetFetchResponsePartitions {
                            partition_index: index,
                            committed_offset: -1,
                            error_code: it.code,
                        })
                    }),
                })
            }),
        })
    });
    it.answer(&with!(m::OffsetFetchResponse { topics, groups }))
}

/// The errors that ShareFetch and ShareAcknowledge report for a partition. The share session continues after them.
const SHARE_PARTITION_ERRORS: [ErrorCode; 12] = [
    ErrorCode::CORRUPT_MESSAGE,
    ErrorCode::FENCED_LEADER_EPOCH,
    ErrorCode::INCONSISTENT_TOPIC_ID,
    ErrorCode::INVALID_RECORD_STATE,
    ErrorCode::KAFKA_STORAGE_ERROR,
    ErrorCode::NOT_LEADER_OR_FOLLOWER,
    ErrorCode::OFFSET_NOT_AVAILABLE,
    ErrorCode::REPLICA_NOT_AVAILABLE,
    ErrorCode::TOPIC_AUTHORIZATION_FAILED,
    ErrorCode::UNKNOWN_LEADER_EPOCH,
    ErrorCode::UNKNOWN_TOPIC_ID,
    ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
];

fn share_fetch(it: &mut Refused<'_>) -> Outcome {
    use m::share_fetch_response::{LeaderIdAndEpoch, PartitionData, ShareFetchableTopicResponse};
    let whole = |error_code| with!(m::ShareFetchResponse { error_code });
    if !SHARE_PARTITION_ERRORS.contains(&it.code) {
        return it.answer(&whole(it.code));
    }
    let request = m::ShareFetchRequest::decode(&mut it.body, it.version)?;
    let mut acknowledged = BTreeSet::new();
    for topic in &request.topics {
        let named = topic.partitions.iter();
        let named = named.filter(|it| !it.acknowledgement_batches.is_empty());
        acknowledged.extend(named.map(|it| (topic.topic_id, it.partition_index)));
    }
    // Only an acknowledgement can have this error.
    let fetch_error = match it.code {
        ErrorCode::INVALID_RECORD_STATE if acknowledged.is_empty() => {
            return Ok(Answer::Unaffected);
        }
        ErrorCode::INVALID_RECORD_STATE => ErrorCode::NONE,
        code => code,
    };
    let fetched = match it.node.skip_share_fetch(it.connection, &request) {
        Ok(fetched) => fetched,
        Err(code) => return it.ask_again(&whole(code)),
    };
    let mut topics = BTreeMap::<_, BTreeSet<_>>::new();
    for (topic_id, index) in fetched.iter().chain(&acknowledged) {
        topics.entry(*topic_id).or_default().insert(*index);
    }
    if topics.is_empty() {
        return it.ask_again(&whole(ErrorCode::NONE));
    }
    let responses = each(topics, |(topic_id, indexes)| {
        with!(ShareFetchableTopicResponse {
            topic_id,
            partitions: each(indexes, |index| {
                with!(PartitionData {
                    partition_index: index,
                    error_code: fetch_error,
                    acknowledge_error_code: match acknowledged.contains(&(topic_id, index)) {
                        true => it.code.0,
                        false => ErrorCode::NONE.0,
                    },
                    current_leader: with!(LeaderIdAndEpoch {
                        leader_id: -1,
                        leader_epoch: -1,
                    }),
                    records: Some(Records::View(&[])),
                })
            }),
        })
    });
    it.answer(&with!(m::ShareFetchResponse { responses }))
}

fn share_acknowledge(it: &mut Refused<'_>) -> Outcome {
    use m::share_acknowledge_response::{
        LeaderIdAndEpoch, PartitionData, ShareAcknowledgeTopicResponse,
    };
    let whole = |error_code| with!(m::ShareAcknowledgeResponse { error_code });
    if !SHARE_PARTITION_ERRORS.contains(&it.code) {
        return it.answer(&whole(it.code));
    }
    let request = m::ShareAcknowledgeRequest::decode(&mut it.body, it.version)?;
    if request.topics.is_empty() {
        return Ok(Answer::Unaffected);
    }
    let (group, member) = (request.group_id.as_deref(), request.member_id.as_deref());
    let epoch = request.share_session_epoch;
    if let Err(code) = it.node.skip_share_acknowledge(group, member, epoch) {
        return it.ask_again(&whole(code));
    }
    let responses = each(request.topics, |topic| {
        with!(ShareAcknowledgeTopicResponse {
            topic_id: topic.topic_id,
            partitions: each(topic.partitions, |partition| {
                with!(PartitionData {
                    partition_index: partition.partition_index,
                    error_code: it.code,
                    current_leader: with!(LeaderIdAndEpoch {
                        leader_id: -1,
                        leader_epoch: -1,
                    }),
                })
            }),
        })
    });
    it.answer(&with!(m::ShareAcknowledgeResponse { responses }))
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
    use m::txn_offset_commit_response::{
        TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
    };
    let request = m::TxnOffsetCommitRequest::decode(&mut it.body, it.version)?;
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
    it.answer(&with!(m::TxnOffsetCommitResponse { topics }))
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

//! Requests as they are decoded from the wire, and settings that cannot work.

use std::{sync::Arc, time::Duration};

use ottla_groups::{
    AnyRequest, AnyResponse, Call, Coordinator, ErrorCode, Exchange, ExchangeError, GroupConfig,
    GroupReply, Now, Offset, Output, ProducerId, RequestToken, Topic, Topics, Uuid,
    messages::{
        self, OffsetCommitRequest, OffsetFetchRequest, ResponseHeader, TxnOffsetCommitRequest,
        offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
        offset_fetch_request::{
            OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
        },
        txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic},
    },
};

/// Two known topics, an unknown one, and none.
const IDS: [Uuid; 4] = [Uuid([1; 16]), Uuid([2; 16]), Uuid([3; 16]), Uuid::ZERO];
const COMMIT_CODES: [ErrorCode; 4] = [
    ErrorCode::NONE,
    ErrorCode::NONE,
    ErrorCode::UNKNOWN_TOPIC_ID,
    ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
];

fn coordinator() -> Coordinator {
    let mut topics = Topics::default();
    for (name, id) in ["orders", "payments"].into_iter().zip(IDS) {
        topics.insert(Offset(0), Topic::new(name, id, &[vec!["a"]]));
    }
    let mut coordinator = Coordinator::try_new(GroupConfig::default(), 1).unwrap();
    coordinator.topics_changed(Arc::new(topics));
    coordinator.loaded(Now::default());
    coordinator
}

/// The response, after a check that the version can express it.
fn ask(
    coordinator: &mut Coordinator,
    api_version: i16,
    request: &AnyRequest<'_>,
) -> AnyResponse<'static> {
    let mut exchange = Exchange::new(request, api_version).unwrap().unwrap();
    let call = Call {
        token: RequestToken(1),
        api_version,
        client_id: "c",
        client_host: "/h",
    };
    exchange.submit(coordinator, Now::default(), call);
    loop {
        match coordinator.poll_output().unwrap() {
            Output::Append { write, .. } => coordinator.committed(Now::default(), write),
            Output::Reply { reply, .. } => {
                if let Some(response) = exchange.add_reply(reply).unwrap() {
                    assert_eq!(response.api_key(), request.api_key());
                    response
                        .encode(api_version, &ResponseHeader::default())
                        .unwrap();
                    return response;
                }
            }
            other => panic!("{other:?}"),
        }
    }
}

/// Checks that the known topics have the offsets 10 and 11, whether they are asked for by id or all together.
fn check_offsets(coordinator: &mut Coordinator) {
    let by_id = IDS[..3].iter().map(|id| OffsetFetchRequestTopics {
        topic_id: *id,
        partition_indexes: vec![0],
        ..Default::default()
    });
    let groups = [Some(by_id.collect()), None].map(|topics| OffsetFetchRequestGroup {
        group_id: "g".into(),
        topics,
        ..Default::default()
    });
    let request = AnyRequest::OffsetFetch(OffsetFetchRequest {
        groups: groups.into(),
        ..Default::default()
    });
    let AnyResponse::OffsetFetch(response) = ask(coordinator, 10, &request) else {
        panic!("another API");
    };
    let topics = response.groups.iter().flat_map(|it| &it.topics);
    let found: Vec<_> = topics
        .map(|it| {
            (
                it.topic_id,
                it.partitions[0].committed_offset,
                it.partitions[0].error_code,
            )
        })
        .collect();
    let known = [(IDS[0], 10, ErrorCode::NONE), (IDS[1], 11, ErrorCode::NONE)];
    assert_eq!(
        found,
        [
            &known[..],
            &[(IDS[2], -1, ErrorCode::UNKNOWN_TOPIC_ID)],
            &known
        ]
        .concat()
    );
}

#[test]
fn a_commit_by_topic_id_is_kept_or_refused() {
    let topics = IDS
        .into_iter()
        .zip(10..)
        .map(|(topic_id, committed_offset)| OffsetCommitRequestTopic {
            topic_id,
            partitions: vec![OffsetCommitRequestPartition {
                committed_offset,
                ..Default::default()
            }],
            ..Default::default()
        });
    let request = OffsetCommitRequest {
        group_id: "g".into(),
        topics: topics.collect(),
        ..Default::default()
    };
    let mut coordinator = coordinator();
    let AnyResponse::OffsetCommit(response) =
        ask(&mut coordinator, 10, &AnyRequest::OffsetCommit(request))
    else {
        panic!("another API");
    };
    let codes = response
        .topics
        .iter()
        .map(|it| (it.topic_id, it.partitions[0].error_code));
    assert!(codes.eq(IDS.into_iter().zip(COMMIT_CODES)));
    check_offsets(&mut coordinator);
}

#[test]
fn a_transactional_commit_by_topic_id_is_kept_or_refused() {
    let topics = IDS
        .into_iter()
        .zip(10..)
        .map(|(topic_id, committed_offset)| TxnOffsetCommitRequestTopic {
            topic_id,
            partitions: vec![TxnOffsetCommitRequestPartition {
                committed_offset,
                ..Default::default()
            }],
            ..Default::default()
        });
    let request = TxnOffsetCommitRequest {
        group_id: "g".into(),
        producer_id: 7,
        topics: topics.collect(),
        ..Default::default()
    };
    let mut coordinator = coordinator();
    let AnyResponse::TxnOffsetCommit(response) =
        ask(&mut coordinator, 6, &AnyRequest::TxnOffsetCommit(request))
    else {
        panic!("another API");
    };
    let codes = response
        .topics
        .iter()
        .map(|it| (it.topic_id, it.partitions[0].error_code));
    assert!(codes.eq(IDS.into_iter().zip(COMMIT_CODES)));
    coordinator.transaction_completed(ProducerId(7), true);
    check_offsets(&mut coordinator);
}

#[test]
fn every_group_api_has_a_response_at_every_version() {
    macro_rules! defaults {
        ($($api:ident),*) => { [$(AnyRequest::$api(Default::default())),*] };
    }
    let requests = defaults!(
        JoinGroup,
        SyncGroup,
        Heartbeat,
        LeaveGroup,
        OffsetCommit,
        OffsetDelete,
        ListGroups,
        DescribeGroups,
        ConsumerGroupHeartbeat,
        ConsumerGroupDescribe,
        ShareGroupHeartbeat,
        ShareGroupDescribe,
        AlterShareGroupOffsets,
        DeleteShareGroupOffsets,
        OffsetFetch,
        DescribeShareGroupOffsets,
        TxnOffsetCommit,
        DeleteGroups,
        StreamsGroupHeartbeat,
        StreamsGroupDescribe
    );
    for request in requests {
        for version in AnyRequest::versions(request.api_key()).unwrap() {
            ask(&mut coordinator(), version, &request);
        }
    }
    assert_eq!(
        Exchange::new(&AnyRequest::Metadata(Default::default()), 12),
        Ok(None)
    );
}

#[test]
fn the_first_version_of_a_fetch_has_the_error_at_each_partition() {
    let topic = OffsetFetchRequestTopic {
        name: "orders".into(),
        partition_indexes: vec![0],
        ..Default::default()
    };
    let request = AnyRequest::OffsetFetch(OffsetFetchRequest {
        topics: Some(vec![topic]),
        ..Default::default()
    });
    let mut loading = Coordinator::new(GroupConfig::default(), 1);
    let AnyResponse::OffsetFetch(response) = ask(&mut loading, 1, &request) else {
        panic!("another API");
    };
    assert_eq!(
        response.topics[0].partitions[0].error_code,
        ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
    );
}

#[test]
fn a_reply_of_another_api_is_refused() {
    let request = AnyRequest::ListGroups(Default::default());
    let mut exchange = Exchange::new(&request, 5).unwrap().unwrap();
    let reply = GroupReply::Heartbeat(messages::HeartbeatResponse::default());
    assert_eq!(
        exchange.add_reply(reply),
        Err(ExchangeError::UnexpectedReply)
    );
}

#[test]
fn settings_that_cannot_work_are_refused() {
    let refused = |mistake: fn(&mut GroupConfig)| {
        let mut config = GroupConfig::default();
        mistake(&mut config);
        Coordinator::try_new(config, 1).unwrap_err().setting
    };
    assert_eq!(
        refused(|it| it.offsets_retention_ms = 0),
        "offsets_retention_ms"
    );
    assert_eq!(
        refused(|it| it.max_session_timeout_ms = 1),
        "min_session_timeout_ms"
    );
    assert_eq!(
        refused(|it| it.consumer.assignors.clear()),
        "consumer.assignors"
    );
    assert_eq!(
        refused(|it| it.defaults.share.session_timeout = Duration::from_secs(1)),
        "share.heartbeat_interval_ms"
    );
}

#[test]
fn a_commit_for_a_partition_that_its_topic_lacks_is_refused() {
    let partitions = [-5, 0, 1];
    let plain = OffsetCommitRequest {
        group_id: "g".into(),
        topics: vec![OffsetCommitRequestTopic {
            topic_id: IDS[0],
            partitions: partitions
                .map(|partition_index| OffsetCommitRequestPartition {
                    partition_index,
                    ..Default::default()
                })
                .into(),
            ..Default::default()
        }],
        ..Default::default()
    };
    let transactional = TxnOffsetCommitRequest {
        group_id: "g".into(),
        producer_id: 7,
        topics: vec![TxnOffsetCommitRequestTopic {
            name: "payments".into(),
            partitions: partitions
                .map(|partition_index| TxnOffsetCommitRequestPartition {
                    partition_index,
                    ..Default::default()
                })
                .into(),
            ..Default::default()
        }],
        ..Default::default()
    };
    let mut coordinator = coordinator();
    let (AnyResponse::OffsetCommit(plain), AnyResponse::TxnOffsetCommit(transactional)) = (
        ask(&mut coordinator, 10, &AnyRequest::OffsetCommit(plain)),
        ask(
            &mut coordinator,
            5,
            &AnyRequest::TxnOffsetCommit(transactional),
        ),
    ) else {
        panic!("another API");
    };
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    let expected = [(0, ErrorCode::NONE), (-5, unknown), (1, unknown)];
    let answers = plain.topics[0].partitions.iter();
    assert!(
        answers
            .map(|it| (it.partition_index, it.error_code))
            .eq(expected)
    );
    let answers = transactional.topics[0].partitions.iter();
    assert!(
        answers
            .map(|it| (it.partition_index, it.error_code))
            .eq(expected)
    );
}

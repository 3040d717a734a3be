//! The requests of members and administrators of groups.

use std::collections::BTreeSet;

use ottla_protocol::{ApiKey, Request};
use ottla_testkit::TestNode;
use ottla_types::Uuid;

use super::{UNKNOWN_ID, both, codes, m};

pub(crate) fn groups(node: &mut TestNode, id: Uuid) -> BTreeSet<(ApiKey, i16)> {
    let mut tried = BTreeSet::new();
    let committed = |topics| {
        with!(OffsetCommitRequest {
            group_id: "g".into(),
            generation_id_or_member_epoch: -1,
            topics,
        })
    };
    let commit_codes = |r: &m::OffsetCommitResponse<'_>| {
        let partitions = r.topics.iter().flat_map(|topic| &topic.partitions);
        partitions.map(|partition| partition.error_code).collect()
    };
    // For groups, transactional ids, and share partitions.
    let find = |key_type| {
        with!(FindCoordinatorRequest {
            key_type,
            coordinator_keys: both(|key| key),
        })
    };
    let found = |r: &m::FindCoordinatorResponse<'_>| {
        r.coordinators.iter().map(|key| key.error_code).collect()
    };
    let all_topics = with!(offset_fetch_request::OffsetFetchRequestGroup {
        group_id: "g".into(),
        topics: None,
    });
    refused! { node, tried;
        OffsetCommitRequest 2..=9, committed(both(|name| {
            with!(offset_commit_request::OffsetCommitRequestTopic {
                name: name,
                partitions: vec![Default::default()],
            })
        })) => OffsetCommitResponse, commit_codes, [30, 30];
        OffsetCommitRequest 10..=10, committed([id, UNKNOWN_ID].map(|topic_id| {
            with!(offset_commit_request::OffsetCommitRequestTopic {
                topic_id: topic_id,
                partitions: vec![Default::default()],
            })
        }).to_vec()) => OffsetCommitResponse, commit_codes, [30, 30];
        // The first version has error codes only for partitions.
        OffsetFetchRequest 1..=1, with!(OffsetFetchRequest {
            group_id: "g".into(),
            topics: Some(both(|name| with!(offset_fetch_request::OffsetFetchRequestTopic {
                name: name,
                partition_indexes: vec![0],
            }))),
        }) => OffsetFetchResponse, |r| {
            let partitions = r.topics.iter().flat_map(|topic| &topic.partitions);
            partitions.map(|partition| partition.error_code).collect()
        }, [30, 30];
        OffsetFetchRequest 2..=7, with!(OffsetFetchRequest { group_id: "g".into(), topics: None })
            => OffsetFetchResponse, |r| vec![r.error_code], [30];
        OffsetFetchRequest 8..=10, with!(OffsetFetchRequest { groups: vec![all_topics.clone()] })
            => OffsetFetchResponse, |r| r.groups.iter().map(|group| group.error_code).collect(), [30];
        OffsetDeleteRequest 0..=0, with!(OffsetDeleteRequest {
            group_id: "g".into(),
            topics: both(|name| with!(offset_delete_request::OffsetDeleteRequestTopic {
                name: name,
                partitions: vec![Default::default()],
            })),
        }) => OffsetDeleteResponse, |r| vec![r.error_code], [30];
        FindCoordinatorRequest 0..=3, with!(FindCoordinatorRequest { key: "g".into() })
            => FindCoordinatorResponse, |r| vec![r.error_code], [30];
        FindCoordinatorRequest 4..=6, find(0) => FindCoordinatorResponse, found, [30, 30];
        FindCoordinatorRequest 4..=6, find(1) => FindCoordinatorResponse, found, [53, 53];
        FindCoordinatorRequest 6..=6, find(2) => FindCoordinatorResponse, found, [31, 31];
        JoinGroupRequest 0..=9, with!(JoinGroupRequest {
            group_id: "new".into(),
            session_timeout_ms: 10_000,
            protocol_type: "consumer".into(),
            protocols: vec![Default::default()],
        }) => JoinGroupResponse, |r| vec![r.error_code], [30];
        SyncGroupRequest 5..=5, with!(SyncGroupRequest { group_id: "g".into() })
            => SyncGroupResponse, |r| vec![r.error_code], [23];
        SyncGroupRequest 0..=5, with!(SyncGroupRequest {
            group_id: "g".into(),
            protocol_type: Some("consumer".into()),
            protocol_name: Some("range".into()),
        })
            => SyncGroupResponse, |r| vec![r.error_code], [30];
        HeartbeatRequest 0..=4, with!(HeartbeatRequest { group_id: "g".into() })
            => HeartbeatResponse, |r| vec![r.error_code], [30];
        LeaveGroupRequest 0..=5, with!(LeaveGroupRequest { group_id: "g".into() })
            => LeaveGroupResponse, |r| vec![r.error_code], [30];
        DescribeGroupsRequest 0..=6, with!(DescribeGroupsRequest { groups: vec!["g".into()] })
            => DescribeGroupsResponse, |r| {
                r.groups.iter().map(|group| group.error_code).collect()
            }, [30];
        ListGroupsRequest 0..=5, Default::default() => ListGroupsResponse, |r| {
            assert!(r.groups.is_empty());
            vec![r.error_code]
        }, [0];
        DeleteGroupsRequest 0..=3, with!(DeleteGroupsRequest { groups_names: vec!["g".into()] })
            => DeleteGroupsResponse, |r| {
                r.results.iter().map(|group| group.error_code).collect()
            }, [30];
    }
    tried
}

pub(crate) fn newer_groups(node: &mut TestNode) -> BTreeSet<(ApiKey, i16)> {
    let mut tried = BTreeSet::new();
    refused! { node, tried;
        ConsumerGroupHeartbeatRequest 0..=1, with!(ConsumerGroupHeartbeatRequest {
            group_id: "new".into(),
            member_id: "m".into(),
            subscribed_topic_names: Some(both(|name| name)),
            topic_partitions: Some(Vec::new()),
        }) => ConsumerGroupHeartbeatResponse, |r| vec![r.error_code], [30];
        ConsumerGroupDescribeRequest 0..=1, with!(ConsumerGroupDescribeRequest {
            group_ids: vec!["g".into()],
        }) => ConsumerGroupDescribeResponse, |r| {
            r.groups.iter().map(|group| group.error_code).collect()
        }, [30];
        ShareGroupHeartbeatRequest 1..=1, with!(ShareGroupHeartbeatRequest {
            group_id: "new".into(),
            member_id: "m".into(),
            subscribed_topic_names: Some(both(|name| name)),
        }) => ShareGroupHeartbeatResponse, |r| vec![r.error_code], [30];
        ShareGroupDescribeRequest 1..=1, with!(ShareGroupDescribeRequest {
            group_ids: vec!["g".into()],
        }) => ShareGroupDescribeResponse, |r| {
            r.groups.iter().map(|group| group.error_code).collect()
        }, [30];
        StreamsGroupHeartbeatRequest 0..=1, with!(StreamsGroupHeartbeatRequest {
            group_id: "new".into(),
            member_id: "m".into(),
        }) => StreamsGroupHeartbeatResponse, |r| vec![r.error_code], [30];
        StreamsGroupTopologyDescriptionUpdateRequest 0..=0, with!(StreamsGroupTopologyDescriptionUpdateRequest {
            group_id: "g".into(),
        }) => StreamsGroupTopologyDescriptionUpdateResponse, |r| vec![r.error_code], [30];
        StreamsGroupDescribeRequest 0..=1, with!(StreamsGroupDescribeRequest {
            group_ids: vec!["g".into()],
        }) => StreamsGroupDescribeResponse, |r| {
            r.groups.iter().map(|group| group.error_code).collect()
        }, [30];
        DescribeShareGroupOffsetsRequest 0..=1, with!(DescribeShareGroupOffsetsRequest {
            groups: vec![with!(describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup {
                group_id: "g".into(),
                topics: None,
            })],
        }) => DescribeShareGroupOffsetsResponse, |r| {
            r.groups.iter().map(|group| group.error_code).collect()
        }, [30];
        AlterShareGroupOffsetsRequest 0..=0, with!(AlterShareGroupOffsetsRequest {
            group_id: "g".into(),
        }) => AlterShareGroupOffsetsResponse, |r| vec![r.error_code], [30];
        DeleteShareGroupOffsetsRequest 0..=0, with!(DeleteShareGroupOffsetsRequest {
            group_id: "g".into(),
        }) => DeleteShareGroupOffsetsResponse, |r| vec![r.error_code], [30];
    }
    tried
}

pub(crate) fn share_groups(node: &mut TestNode, id: Uuid) -> BTreeSet<(ApiKey, i16)> {
    let mut tried = BTreeSet::new();
    let ids = [id, UNKNOWN_ID];
    refused! { node, tried;
        ShareFetchRequest 1..=2, with!(ShareFetchRequest {
            group_id: Some("g".into()),
            member_id: Some("m".into()),
            topics: ids.map(|topic_id| with!(share_fetch_request::FetchTopic { topic_id })).to_vec(),
        }) => ShareFetchResponse, |r| vec![r.error_code], [30];
        ShareAcknowledgeRequest 1..=2, with!(ShareAcknowledgeRequest {
            group_id: Some("g".into()),
            member_id: Some("m".into()),
            topics: ids.map(|topic_id| with!(share_acknowledge_request::AcknowledgeTopic { topic_id })).to_vec(),
        }) => ShareAcknowledgeResponse, |r| vec![r.error_code], [30];
    }
    tried
}

/// Requests about the state of one share partition, and the error code of its partition.
macro_rules! share_state {
    ($node:ident, $id:ident, $tried:ident; $($request:ident $versions:expr, $module:ident::$topic:ident => $response:ident;)*) => {
        refused! { $node, $tried;
            $($request $versions, with!($request {
                group_id: "g".into(),
                topics: vec![with!($module::$topic {
                    topic_id: $id,
                    partitions: vec![Default::default()],
                })],
            }) => $response, |r| {
                let partitions = r.results.iter().flat_map(|topic| &topic.partitions);
                partitions.map(|partition| partition.error_code).collect()
            }, [31];)*
        }
    };
}

pub(crate) fn share_states(node: &mut TestNode, id: Uuid) -> BTreeSet<(ApiKey, i16)> {
    let mut tried = BTreeSet::new();
    share_state! { node, id, tried;
        InitializeShareGroupStateRequest 0..=0,
            initialize_share_group_state_request::InitializeStateData => InitializeShareGroupStateResponse;
        ReadShareGroupStateRequest 0..=0,
            read_share_group_state_request::ReadStateData => ReadShareGroupStateResponse;
        WriteShareGroupStateRequest 0..=1,
            write_share_group_state_request::WriteStateData => WriteShareGroupStateResponse;
        DeleteShareGroupStateRequest 0..=0,
            delete_share_group_state_request::DeleteStateData => DeleteShareGroupStateResponse;
        ReadShareGroupStateSummaryRequest 0..=1,
            read_share_group_state_summary_request::ReadStateSummaryData => ReadShareGroupStateSummaryResponse;
    }
    tried
}

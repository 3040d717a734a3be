//! Every advertised version of every API has a response that can be decoded at this version.

use std::{collections::BTreeSet, sync::Arc};

use ottla_protocol::{ApiKey, messages as m};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{Answer, TestNode, config};
use ottla_types::ErrorCode;

fn node() -> TestNode {
    let disk = Arc::new(MemoryFileSystem::new());
    let mut node = TestNode::start(disk, config(&[])).expect("a start");
    node.create_topic("orders", 1, &[]);
    node.find_coordinator("g");
    node
}

/// The advertised APIs with their versions.
fn advertised(node: &mut TestNode) -> Vec<(ApiKey, i16, i16)> {
    let request = m::ApiVersionsRequest {
        client_software_name: "test".into(),
        client_software_version: "1".into(),
        ..m::ApiVersionsRequest::default()
    };
    let response = node.ask(4, &request);
    let response = response.read(m::ApiVersionsResponse::decode);
    let keys = response.api_keys.iter();
    keys.map(|key| (ApiKey(key.api_key), key.min_version, key.max_version))
        .collect()
}

#[test]
#[expect(clippy::too_many_lines, reason = "one line for each API")]
fn every_api_answers_at_every_version() {
    let mut node = node();
    let advertised = advertised(&mut node);
    let mut tried = BTreeSet::new();
    macro_rules! try_each {
        ($($request:ident { $($field:ident: $value:expr),* } => $response:ident;)*) => {
            $(
                let key = <m::$request<'_> as ottla_protocol::Request>::API_KEY;
                let (_, min, max) = advertised
                    .iter()
                    .find(|(advertised, _, _)| *advertised == key)
                    .unwrap_or_else(|| panic!("{} is not advertised", key.name()));
                // Versions 0 to 2 of Produce are advertised only because old clients require it.
                let min = if key == ApiKey::PRODUCE { 3 } else { *min };
                for version in min..=*max {
                    #[allow(clippy::needless_update, reason = "some set every field")]
                    let request = m::$request { $($field: $value,)* ..m::$request::default() };
                    let response = node.ask(version, &request);
                    let decoded = response.read(m::$response::decode);
                    let again = format!("{decoded:?}");
                    assert!(!again.is_empty());
                }
                tried.insert(key);
            )*
        };
    }
    try_each! {
        ProduceRequest { acks: 1 } => ProduceResponse;
        FetchRequest { session_epoch: -1 } => FetchResponse;
        ListOffsetsRequest { replica_id: -1 } => ListOffsetsResponse;
        MetadataRequest {} => MetadataResponse;
        OffsetCommitRequest { group_id: "g".into(), generation_id_or_member_epoch: -1 } => OffsetCommitResponse;
        FindCoordinatorRequest {} => FindCoordinatorResponse;
        JoinGroupRequest { group_id: "g".into() } => JoinGroupResponse;
        HeartbeatRequest { group_id: "g".into() } => HeartbeatResponse;
        LeaveGroupRequest { group_id: "g".into() } => LeaveGroupResponse;
        SyncGroupRequest { group_id: "g".into() } => SyncGroupResponse;
        DescribeGroupsRequest { groups: vec!["g".into(), "h".into()] } => DescribeGroupsResponse;
        ListGroupsRequest {} => ListGroupsResponse;
        ApiVersionsRequest { client_software_name: "a".into(), client_software_version: "1".into() } => ApiVersionsResponse;
        CreateTopicsRequest { timeout_ms: 1000 } => CreateTopicsResponse;
        DeleteTopicsRequest { timeout_ms: 1000 } => DeleteTopicsResponse;
        DeleteRecordsRequest {} => DeleteRecordsResponse;
        InitProducerIdRequest { transactional_id: None } => InitProducerIdResponse;
        OffsetForLeaderEpochRequest {} => OffsetForLeaderEpochResponse;
        DescribeConfigsRequest {} => DescribeConfigsResponse;
        AlterConfigsRequest {} => AlterConfigsResponse;
        AlterReplicaLogDirsRequest {} => AlterReplicaLogDirsResponse;
        DescribeLogDirsRequest { topics: None } => DescribeLogDirsResponse;
        CreatePartitionsRequest { timeout_ms: 1000 } => CreatePartitionsResponse;
        SaslHandshakeRequest {} => SaslHandshakeResponse;
        SaslAuthenticateRequest {} => SaslAuthenticateResponse;
        DeleteGroupsRequest { groups_names: vec!["g".into()] } => DeleteGroupsResponse;
        IncrementalAlterConfigsRequest {} => IncrementalAlterConfigsResponse;
        ElectLeadersRequest { timeout_ms: 1000 } => ElectLeadersResponse;
        AlterPartitionReassignmentsRequest { timeout_ms: 1000 } => AlterPartitionReassignmentsResponse;
        ListPartitionReassignmentsRequest { topics: None } => ListPartitionReassignmentsResponse;
        DescribeQuorumRequest {} => DescribeQuorumResponse;
        UpdateFeaturesRequest { timeout_ms: 1000 } => UpdateFeaturesResponse;
        UnregisterBrokerRequest { broker_id: 77 } => UnregisterBrokerResponse;
        UnregisterControllerRequest { controller_id: 77 } => UnregisterControllerResponse;
        StreamsGroupTopologyDescriptionUpdateRequest {} => StreamsGroupTopologyDescriptionUpdateResponse;
        AddRaftVoterRequest { timeout_ms: 1000 } => AddRaftVoterResponse;
        RemoveRaftVoterRequest {} => RemoveRaftVoterResponse;
        DescribeProducersRequest {} => DescribeProducersResponse;
        OffsetDeleteRequest { group_id: "g".into() } => OffsetDeleteResponse;
        DescribeClusterRequest {} => DescribeClusterResponse;
        ListConfigResourcesRequest {} => ListConfigResourcesResponse;
        DescribeAclsRequest { resource_type_filter: 1, operation: 1, permission_type: 1 } => DescribeAclsResponse;
        CreateAclsRequest {} => CreateAclsResponse;
        DeleteAclsRequest {} => DeleteAclsResponse;
        CreateDelegationTokenRequest {} => CreateDelegationTokenResponse;
        RenewDelegationTokenRequest {} => RenewDelegationTokenResponse;
        ExpireDelegationTokenRequest {} => ExpireDelegationTokenResponse;
        DescribeDelegationTokenRequest {} => DescribeDelegationTokenResponse;
        AlterClientQuotasRequest {} => AlterClientQuotasResponse;
        AlterUserScramCredentialsRequest {} => AlterUserScramCredentialsResponse;
        DescribeClientQuotasRequest {} => DescribeClientQuotasResponse;
        DescribeUserScramCredentialsRequest { users: None } => DescribeUserScramCredentialsResponse;
        AddPartitionsToTxnRequest {} => AddPartitionsToTxnResponse;
        AddOffsetsToTxnRequest {} => AddOffsetsToTxnResponse;
        EndTxnRequest {} => EndTxnResponse;
        WriteTxnMarkersRequest {} => WriteTxnMarkersResponse;
        TxnOffsetCommitRequest { group_id: "g".into() } => TxnOffsetCommitResponse;
        DescribeTransactionsRequest { transactional_ids: vec!["x".into()] } => DescribeTransactionsResponse;
        ListTransactionsRequest {} => ListTransactionsResponse;
        ConsumerGroupHeartbeatRequest { group_id: "g".into(), member_id: "m".into() } => ConsumerGroupHeartbeatResponse;
        ConsumerGroupDescribeRequest { group_ids: vec!["g".into()] } => ConsumerGroupDescribeResponse;
        ShareGroupHeartbeatRequest { group_id: "s".into(), member_id: "m".into() } => ShareGroupHeartbeatResponse;
        ShareGroupDescribeRequest { group_ids: vec!["s".into()] } => ShareGroupDescribeResponse;
        ShareFetchRequest { group_id: Some("s".into()), member_id: Some("m".into()) } => ShareFetchResponse;
        ShareAcknowledgeRequest { group_id: Some("s".into()), member_id: Some("m".into()) } => ShareAcknowledgeResponse;
        DescribeShareGroupOffsetsRequest {} => DescribeShareGroupOffsetsResponse;
        AlterShareGroupOffsetsRequest { group_id: "s".into() } => AlterShareGroupOffsetsResponse;
        DeleteShareGroupOffsetsRequest { group_id: "s".into() } => DeleteShareGroupOffsetsResponse;
        StreamsGroupHeartbeatRequest { group_id: "s".into(), member_id: "m".into() } => StreamsGroupHeartbeatResponse;
        StreamsGroupDescribeRequest { group_ids: vec!["s".into()] } => StreamsGroupDescribeResponse;
        InitializeShareGroupStateRequest {} => InitializeShareGroupStateResponse;
        ReadShareGroupStateRequest {} => ReadShareGroupStateResponse;
        WriteShareGroupStateRequest {} => WriteShareGroupStateResponse;
        DeleteShareGroupStateRequest {} => DeleteShareGroupStateResponse;
        ReadShareGroupStateSummaryRequest {} => ReadShareGroupStateSummaryResponse;
        DescribeTopicPartitionsRequest { response_partition_limit: 10 } => DescribeTopicPartitionsResponse;
    }
    fetch_offsets(&mut node);
    tried.insert(ApiKey::OFFSET_FETCH);
    let all: BTreeSet<ApiKey> = advertised.iter().map(|(key, _, _)| *key).collect();
    assert_eq!(tried, all, "an API was not tested, or is not advertised");
    assert_eq!(node.parked(), 0);
}

/// OffsetFetch, which has two forms.
fn fetch_offsets(node: &mut TestNode) {
    for version in 1..=7 {
        let request = m::OffsetFetchRequest {
            group_id: "g".into(),
            ..m::OffsetFetchRequest::default()
        };
        let response = node.ask(version, &request);
        drop(response.read(m::OffsetFetchResponse::decode));
    }
    for version in 8..=10 {
        let group = m::offset_fetch_request::OffsetFetchRequestGroup {
            group_id: "g".into(),
            ..m::offset_fetch_request::OffsetFetchRequestGroup::default()
        };
        let request = m::OffsetFetchRequest {
            groups: vec![group],
            ..m::OffsetFetchRequest::default()
        };
        let response = node.ask(version, &request);
        drop(response.read(m::OffsetFetchResponse::decode));
    }
}

#[test]
fn invalid_requests_close_the_connection() {
    let mut node = node();
    // An empty Produce request of version 2, which the codec does not encode.
    let token = node.put_frame(b"\0\0\0\x02\0\0\0\x01\xff\xff\0\x01\0\0\0\0\0\0\0\0");
    assert_eq!(node.answer(token), Some(Answer::Closed));
    let token = node.put(0, &m::VoteRequest::default());
    assert_eq!(node.answer(token), Some(Answer::Closed));
    // A frame that is not a request, and an incomplete body.
    for frame in [
        &b""[..],
        b"\0",
        b"\x7f\xff\0\0\0\0\0\0\xff\xff",
        b"\0\x01\0\x0c\0\0\0\x01\xff\xff\0\x01",
    ] {
        let token = node.put_frame(frame);
        assert_eq!(node.answer(token), Some(Answer::Closed), "{frame:?}");
    }
}

#[test]
fn a_client_that_expects_another_broker_is_told_to_bootstrap_again() {
    let mut node = node();
    let own = node.node().cluster_id().to_owned();
    for (cluster, node_id, expected) in [
        (None, -1, ErrorCode::NONE),
        (Some(&*own), 1, ErrorCode::NONE),
        (Some(&*own), 2, ErrorCode::REBOOTSTRAP_REQUIRED),
        (Some("other"), 1, ErrorCode::REBOOTSTRAP_REQUIRED),
        (Some(&*own), -1, ErrorCode::INVALID_REQUEST),
        (None, 1, ErrorCode::INVALID_REQUEST),
    ] {
        let request = m::ApiVersionsRequest {
            client_software_name: "test".into(),
            client_software_version: "1".into(),
            cluster_id: cluster.map(Into::into),
            node_id,
            ..m::ApiVersionsRequest::default()
        };
        let response = node.ask(5, &request);
        let response = response.read(m::ApiVersionsResponse::decode);
        assert_eq!(response.error_code, expected, "{request:?}");
        assert_eq!(response.api_keys.is_empty(), !expected.is_none());
    }
}

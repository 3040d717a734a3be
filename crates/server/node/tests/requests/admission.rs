//! Responses of every API to clients without any rights, and to clients with some.
//!
//! The expected error codes are those of Apache Kafka 4.3.1 for a client without ACLs.

#![allow(
    clippy::needless_update,
    reason = "the macro that fills in defaults also serves structs of which every field is set"
)]

use std::{
    borrow::Cow,
    collections::BTreeSet,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use ottla_node::{Admission, Answered, ConnectionFacts, Operation, QuotaClass, Resource};
use ottla_protocol::{ApiKey, Request, messages as m};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{Answer, TestNode, batch, config, fetch_request, produce_request};
use ottla_types::{ErrorCode, Uuid};

/// Once it is enabled, denies all operations that are not in its list.
#[derive(Debug, Default)]
struct Rules {
    is_on: AtomicBool,
    allowed: BTreeSet<(Operation, Resource<'static>)>,
}

impl Admission for Rules {
    fn accepts(&self, _: &ConnectionFacts, _: ApiKey) -> bool {
        true
    }

    fn allows(&self, _: &ConnectionFacts, operation: Operation, resource: Resource<'_>) -> bool {
        !self.is_on.load(Ordering::Relaxed) || self.allowed.contains(&(operation, resource))
    }

    fn answered(&self, _: &ConnectionFacts, _: &Answered) -> i32 {
        0
    }
}

/// A node with two topics, records in them, and a group that has committed an offset.
fn node(allowed: &[(Operation, Resource<'static>)]) -> (TestNode, Arc<Rules>) {
    let disk = Arc::new(MemoryFileSystem::new());
    let mut node = TestNode::start(disk, config(&[])).expect("a start");
    let rules = Arc::new(Rules {
        is_on: AtomicBool::new(false),
        allowed: allowed.iter().copied().collect(),
    });
    node.node().set_admission(Arc::<Rules>::clone(&rules));
    node.create_topic("orders", 2, &[]);
    node.create_topic("others", 1, &[]);
    node.find_coordinator("g");
    let records = batch(node.now().wall, &["a", "b"], None);
    assert!(node.produce("orders", 0, records).error_code.is_none());
    assert!(node.commit("g", "orders", 0, 1).is_none());
    (node, rules)
}

/// The state that requests can change: metadata, logs, groups, log directories.
fn state(node: &mut TestNode) -> impl PartialEq + std::fmt::Debug + use<> {
    let image = node.node().image();
    let logs = node.node().all_partitions().into_iter().map(|partition| {
        let log = partition.log();
        let name = format!("{}-{}", partition.topic(), partition.index());
        (name, log.log_start_offset(), log.log_end_offset())
    });
    let logs: Vec<_> = logs.collect();
    let groups = node.ask(5, &m::ListGroupsRequest::default());
    let groups = format!("{:?}", groups.read(m::ListGroupsResponse::decode));
    let request = m::DescribeLogDirsRequest {
        topics: None,
        ..m::DescribeLogDirsRequest::default()
    };
    let directories = node.ask(5, &request);
    let directories = format!("{:?}", directories.read(m::DescribeLogDirsResponse::decode));
    (image, logs, groups, directories)
}

/// The APIs that are advertised, each with its versions.
fn advertised(node: &mut TestNode) -> BTreeSet<(ApiKey, i16)> {
    let request = m::ApiVersionsRequest {
        client_software_name: "test".into(),
        client_software_version: "1".into(),
        ..m::ApiVersionsRequest::default()
    };
    let response = node.ask(4, &request);
    let response = response.read(m::ApiVersionsResponse::decode);
    let apis = response.api_keys.iter().flat_map(|api| {
        let versions = api.min_version..=api.max_version;
        versions.map(|version| (ApiKey(api.api_key), version))
    });
    // Versions 0 to 2 of Produce are advertised only because old clients require it.
    apis.filter(|(key, version)| *key != ApiKey::PRODUCE || *version >= 3)
        .collect()
}

fn codes<T>(response: &T, of: impl Fn(&T) -> Vec<ErrorCode>) -> Vec<i16> {
    of(response).into_iter().map(|code| code.0).collect()
}

/// Arguments: versions, request, error codes of the response with the outer ones first, expected error codes.
macro_rules! refused {
    ($node:ident, $tried:ident;
        $($request:ident $versions:expr, $make:expr
            => $response:ident, $codes:expr, $expected:expr;)*) => {$(
        for version in $versions {
            let request: m::$request<'_> = $make;
            let response = $node.ask(version, &request);
            let response = response.read(m::$response::decode);
            let codes = codes(&response, $codes);
            assert_eq!(codes, $expected, "{} v{version}: {response:?}", stringify!($request));
            $tried.insert((<m::$request<'_> as Request>::API_KEY, version));
        }
    )*};
}

/// A struct of a message with some fields set.
macro_rules! with {
    ($($path:ident)::+ { $($field:ident $(: $value:expr)?),* $(,)? }) => {
        m::$($path)::+ { $($field $(: $value)?,)* ..Default::default() }
    };
}

// After the macros that they use.
mod acls;
mod groups;
mod internal_settings;

#[test]
fn a_client_without_rights_gets_the_errors_of_apache_kafka_and_changes_nothing() {
    let (mut node, rules) = node(&[]);
    let advertised = advertised(&mut node);
    let topic_id = node.node().image().topics().id_of("orders").expect("an id");
    let before = state(&mut node);
    rules.is_on.store(true, Ordering::Relaxed);
    let mut tried = data(&mut node, topic_id);
    tried.extend(topics(&mut node, topic_id));
    tried.extend(groups::groups(&mut node, topic_id));
    tried.extend(groups::newer_groups(&mut node));
    tried.extend(groups::share_groups(&mut node, topic_id));
    tried.extend(groups::share_states(&mut node, topic_id));
    tried.extend(transactions(&mut node));
    tried.extend(configs(&mut node));
    tried.extend(cluster(&mut node));
    tried.extend(credentials(&mut node));
    refused! { node, tried;
        SaslHandshakeRequest 0..=1, Default::default() => SaslHandshakeResponse, |r| vec![r.error_code], [34];
        SaslAuthenticateRequest 0..=2, Default::default() => SaslAuthenticateResponse, |r| vec![r.error_code], [34];
    }
    assert_eq!(node.parked(), 0);
    rules.is_on.store(false, Ordering::Relaxed);
    assert_eq!(state(&mut node), before);
    let untried: Vec<_> = advertised.difference(&tried).collect();
    assert!(untried.is_empty(), "there is no test for {untried:?}");
}

const UNKNOWN_ID: Uuid = Uuid([7; 16]);

/// Calls `make` for a topic that exists, and for one that does not.
fn both<T>(make: impl Fn(Cow<'static, str>) -> T) -> Vec<T> {
    ["orders", "absent"].map(|name| make(name.into())).into()
}

fn data(node: &mut TestNode, id: Uuid) -> BTreeSet<(ApiKey, i16)> {
    let mut tried = BTreeSet::new();
    let time = node.now().wall;
    let batches = [(0, batch(time, &["x"], None))];
    let by_id = |id| {
        let mut request = produce_request(1, "", &batches);
        request
            .topic_data
            .iter_mut()
            .for_each(|topic| topic.topic_id = id);
        request
    };
    let mut as_follower = fetch_request("orders", 0, 0);
    as_follower.replica_id = 2;
    let fetch_by_id = |id| {
        let mut request = fetch_request("", 0, 0);
        request
            .topics
            .iter_mut()
            .for_each(|topic| topic.topic_id = id);
        request
    };
    let produced = |r: &m::ProduceResponse<'_>| {
        let partitions = r
            .responses
            .iter()
            .flat_map(|topic| &topic.partition_responses);
        partitions.map(|partition| partition.error_code).collect()
    };
    let fetched = |r: &m::FetchResponse<'_>| {
        let partitions = r.responses.iter().flat_map(|topic| &topic.partitions);
        let codes = partitions.map(|partition| partition.error_code);
        [r.error_code].into_iter().chain(codes).collect()
    };
    refused! { node, tried;
        ProduceRequest 3..=12, produce_request(1, "orders", &batches)
            => ProduceResponse, produced, [29];
        ProduceRequest 3..=12, produce_request(1, "absent", &batches)
            => ProduceResponse, produced, [29];
        ProduceRequest 13..=13, by_id(id) => ProduceResponse, produced, [29];
        ProduceRequest 13..=13, by_id(UNKNOWN_ID) => ProduceResponse, produced, [100];
        FetchRequest 4..=12, fetch_request("orders", 0, 0) => FetchResponse, fetched, [0, 29];
        FetchRequest 4..=12, fetch_request("absent", 0, 0) => FetchResponse, fetched, [0, 29];
        FetchRequest 13..=18, fetch_by_id(id) => FetchResponse, fetched, [0, 29];
        FetchRequest 13..=18, fetch_by_id(UNKNOWN_ID) => FetchResponse, fetched, [0, 100];
        FetchRequest 4..=12, as_follower.clone() => FetchResponse, fetched, [0, 29];
        ListOffsetsRequest 1..=11, with!(ListOffsetsRequest {
            replica_id: -1,
            topics: both(|name| with!(list_offsets_request::ListOffsetsTopic {
                name: name,
                partitions: vec![with!(list_offsets_request::ListOffsetsPartition { timestamp: -1 })],
            })),
        }) => ListOffsetsResponse, |r| {
            let partitions = r.topics.iter().flat_map(|topic| &topic.partitions);
            partitions.map(|partition| partition.error_code).collect()
        }, [29, 29];
        OffsetForLeaderEpochRequest 2..=4, with!(OffsetForLeaderEpochRequest {
            topics: both(|name| with!(offset_for_leader_epoch_request::OffsetForLeaderTopic {
                topic: name,
                partitions: vec![Default::default()],
            })),
        }) => OffsetForLeaderEpochResponse, |r| {
            let partitions = r.topics.iter().flat_map(|topic| &topic.partitions);
            partitions.map(|partition| partition.error_code).collect()
        }, [29, 29];
        DeleteRecordsRequest 0..=2, with!(DeleteRecordsRequest {
            topics: both(|name| with!(delete_records_request::DeleteRecordsTopic {
                name: name,
                partitions: vec![with!(delete_records_request::DeleteRecordsPartition { offset: 1 })],
            })),
        }) => DeleteRecordsResponse, |r| {
            let partitions = r.topics.iter().flat_map(|topic| &topic.partitions);
            partitions.map(|partition| partition.error_code).collect()
        }, [29, 29];
        DescribeProducersRequest 0..=0, with!(DescribeProducersRequest {
            topics: both(|name| with!(describe_producers_request::TopicRequest {
                name: name,
                partition_indexes: vec![0],
            })),
        }) => DescribeProducersResponse, |r| {
            let partitions = r.topics.iter().flat_map(|topic| &topic.partitions);
            partitions.map(|partition| partition.error_code).collect()
        }, [29, 29];
        InitProducerIdRequest 0..=5, with!(InitProducerIdRequest { transactional_id: None })
            => InitProducerIdResponse, |r| vec![r.error_code], [31];
        InitProducerIdRequest 0..=5, with!(InitProducerIdRequest {
            transactional_id: Some("x".into()),
        }) => InitProducerIdResponse, |r| vec![r.error_code], [53];
        ListTransactionsRequest 0..=2, Default::default()
            => ListTransactionsResponse, |r| vec![r.error_code], [0];
    }
    tried
}

fn topics(node: &mut TestNode, id: Uuid) -> BTreeSet<(ApiKey, i16)> {
    let mut tried = BTreeSet::new();
    let named = |name| with!(metadata_request::MetadataRequestTopic { name: Some(name) });
    let by_id = |topic_id| {
        with!(metadata_request::MetadataRequestTopic {
            name: None,
            topic_id
        })
    };
    let shown = |r: &m::MetadataResponse<'_>| {
        assert!(r.topics.iter().all(|topic| topic.partitions.is_empty()));
        r.topics.iter().map(|topic| topic.error_code).collect()
    };
    refused! { node, tried;
        MetadataRequest 0..=13, with!(MetadataRequest {
            topics: Some(both(named)),
            allow_auto_topic_creation: true,
        }) => MetadataResponse, shown, [29, 29];
        MetadataRequest 1..=13, with!(MetadataRequest { topics: None })
            => MetadataResponse, shown, [0; 0];
        MetadataRequest 12..=13, with!(MetadataRequest {
            topics: Some(vec![by_id(id), by_id(UNKNOWN_ID)]),
        }) => MetadataResponse, shown, [29, 100];
        DescribeTopicPartitionsRequest 0..=0, with!(DescribeTopicPartitionsRequest {
            topics: both(|name| with!(describe_topic_partitions_request::TopicRequest { name: name })),
            response_partition_limit: 10,
        }) => DescribeTopicPartitionsResponse, |r| {
            r.topics.iter().map(|topic| topic.error_code).collect()
        }, [29, 29];
        DescribeTopicPartitionsRequest 0..=0, with!(DescribeTopicPartitionsRequest {
            response_partition_limit: 10,
        }) => DescribeTopicPartitionsResponse, |r| {
            r.topics.iter().map(|topic| topic.error_code).collect()
        }, [0; 0];
        CreateTopicsRequest 2..=7, with!(CreateTopicsRequest {
            topics: both(|name| with!(create_topics_request::CreatableTopic {
                name: name,
                num_partitions: 1,
                replication_factor: 1,
            })),
            timeout_ms: 1000,
        }) => CreateTopicsResponse, |r| {
            r.topics.iter().map(|topic| topic.error_code).collect()
        }, [29, 29];
        DeleteTopicsRequest 1..=5, with!(DeleteTopicsRequest {
            topic_names: both(|name| name),
            timeout_ms: 1000,
        }) => DeleteTopicsResponse, |r| {
            r.responses.iter().map(|topic| topic.error_code).collect()
        }, [29, 29];
        DeleteTopicsRequest 6..=6, with!(DeleteTopicsRequest {
            topics: [id, UNKNOWN_ID].map(|topic_id| with!(delete_topics_request::DeleteTopicState {
                name: None,
                topic_id: topic_id,
            })).to_vec(),
            timeout_ms: 1000,
        }) => DeleteTopicsResponse, |r| {
            assert!(r.responses.iter().all(|topic| topic.name.is_none()));
            let codes: BTreeSet<_> = r.responses.iter().map(|topic| topic.error_code).collect();
            codes.into_iter().collect()
        }, [29, 100];
        CreatePartitionsRequest 0..=3, with!(CreatePartitionsRequest {
            topics: both(|name| with!(create_partitions_request::CreatePartitionsTopic {
                name: name,
                count: 5,
                assignments: None,
            })),
            timeout_ms: 1000,
        }) => CreatePartitionsResponse, |r| {
            r.results.iter().map(|topic| topic.error_code).collect()
        }, [29, 29];
    }
    tried
}

fn transactions(node: &mut TestNode) -> BTreeSet<(ApiKey, i16)> {
    let mut tried = BTreeSet::new();
    let topics = || {
        both(|name| {
            with!(add_partitions_to_txn_request::AddPartitionsToTxnTopic {
                name,
                partitions: vec![0],
            })
        })
    };
    refused! { node, tried;
        AddPartitionsToTxnRequest 0..=3, with!(AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: "x".into(),
            v3_and_below_topics: topics(),
        }) => AddPartitionsToTxnResponse, |r| {
            let topics = r.results_by_topic_v3_and_below.iter();
            let partitions = topics.flat_map(|topic| &topic.results_by_partition);
            partitions.map(|partition| ErrorCode(partition.partition_error_code)).collect()
        }, [53, 53];
        AddPartitionsToTxnRequest 4..=5, with!(AddPartitionsToTxnRequest {
            transactions: vec![with!(add_partitions_to_txn_request::AddPartitionsToTxnTransaction {
                transactional_id: "x".into(),
                topics: topics(),
            })],
        }) => AddPartitionsToTxnResponse, |r| {
            assert!(r.results_by_transaction.is_empty());
            vec![r.error_code]
        }, [31];
        AddOffsetsToTxnRequest 0..=4, with!(AddOffsetsToTxnRequest {
            transactional_id: "x".into(),
            group_id: "g".into(),
        }) => AddOffsetsToTxnResponse, |r| vec![r.error_code], [53];
        EndTxnRequest 0..=5, with!(EndTxnRequest { transactional_id: "x".into() })
            => EndTxnResponse, |r| vec![r.error_code], [53];
        WriteTxnMarkersRequest 1..=2, with!(WriteTxnMarkersRequest {
            markers: vec![with!(write_txn_markers_request::WritableTxnMarker {
                topics: both(|name| with!(write_txn_markers_request::WritableTxnMarkerTopic {
                    name: name,
                    partition_indexes: vec![0],
                })),
            })],
        }) => WriteTxnMarkersResponse, |r| {
            let topics = r.markers.iter().flat_map(|marker| &marker.topics);
            let partitions = topics.flat_map(|topic| &topic.partitions);
            partitions.map(|partition| partition.error_code).collect()
        }, [31, 31];
        TxnOffsetCommitRequest 0..=6, with!(TxnOffsetCommitRequest {
            transactional_id: "x".into(),
            group_id: "g".into(),
            topics: both(|name| with!(txn_offset_commit_request::TxnOffsetCommitRequestTopic {
                name: name,
                topic_id: UNKNOWN_ID,
                partitions: vec![Default::default()],
            })),
        }) => TxnOffsetCommitResponse, |r| {
            let partitions = r.topics.iter().flat_map(|topic| &topic.partitions);
            partitions.map(|partition| partition.error_code).collect()
        }, [53, 53];
        DescribeTransactionsRequest 0..=0, with!(DescribeTransactionsRequest {
            transactional_ids: both(|id| id),
        }) => DescribeTransactionsResponse, |r| {
            r.transaction_states.iter().map(|state| state.error_code).collect()
        }, [53, 53];
    }
    tried
}

/// A topic, a group, a broker, client metrics.
const CONFIGURED: [(i8, &str); 4] = [(2, "orders"), (32, "g"), (4, "1"), (16, "metrics")];

fn configs(node: &mut TestNode) -> BTreeSet<(ApiKey, i16)> {
    let mut tried = BTreeSet::new();
    refused! { node, tried;
        DescribeConfigsRequest 1..=4, with!(DescribeConfigsRequest {
            resources: CONFIGURED.map(|(kind, name)| {
                with!(describe_configs_request::DescribeConfigsResource {
                    resource_type: kind,
                    resource_name: name.into(),
                    configuration_keys: None,
                })
            }).to_vec(),
        }) => DescribeConfigsResponse, |r| {
            r.results.iter().map(|result| result.error_code).collect()
        }, [29, 30, 31, 31];
        AlterConfigsRequest 0..=2, with!(AlterConfigsRequest {
            resources: CONFIGURED.map(|(kind, name)| with!(alter_configs_request::AlterConfigsResource {
                resource_type: kind,
                resource_name: name.into(),
            })).to_vec(),
        }) => AlterConfigsResponse, |r| {
            r.responses.iter().map(|result| result.error_code).collect()
        }, [29, 30, 31, 31];
        // The value is invalid, but a client without the right must not learn that.
        IncrementalAlterConfigsRequest 0..=1, with!(IncrementalAlterConfigsRequest {
            resources: CONFIGURED.map(|(kind, name)| {
                with!(incremental_alter_configs_request::AlterConfigsResource {
                    resource_type: kind,
                    resource_name: name.into(),
                    configs: vec![Default::default(); 2],
                })
            }).to_vec(),
        }) => IncrementalAlterConfigsResponse, |r| {
            r.responses.iter().map(|result| result.error_code).collect()
        }, [29, 30, 31, 31];
        ListConfigResourcesRequest 0..=1, Default::default()
            => ListConfigResourcesResponse, |r| vec![r.error_code], [31];
    }
    tried
}

fn cluster(node: &mut TestNode) -> BTreeSet<(ApiKey, i16)> {
    let mut tried = BTreeSet::new();
    let elected = |r: &m::ElectLeadersResponse<'_>| {
        let topics = r.replica_election_results.iter();
        let partitions = topics.flat_map(|topic| &topic.partition_result);
        let codes = partitions.map(|partition| partition.error_code);
        [r.error_code].into_iter().chain(codes).collect()
    };
    let election = with!(ElectLeadersRequest {
        topic_partitions: Some(vec![with!(elect_leaders_request::TopicPartitions {
            topic: "orders".into(),
            partitions: vec![0],
        })]),
        timeout_ms: 1000,
    });
    refused! { node, tried;
        ApiVersionsRequest 0..=5, with!(ApiVersionsRequest {
            client_software_name: "a".into(),
            client_software_version: "1".into(),
        }) => ApiVersionsResponse, |r| vec![r.error_code], [0];
        DescribeClusterRequest 0..=2, with!(DescribeClusterRequest {
            include_cluster_authorized_operations: true,
        }) => DescribeClusterResponse, |r| {
            assert_eq!(r.cluster_authorized_operations, 0);
            vec![r.error_code]
        }, [0];
        // Version 0 has no error code for the whole response.
        ElectLeadersRequest 0..=0, election.clone() => ElectLeadersResponse, elected, [0, 31];
        ElectLeadersRequest 1..=2, election.clone() => ElectLeadersResponse, elected, [31, 31];
        AlterPartitionReassignmentsRequest 0..=1, with!(AlterPartitionReassignmentsRequest {})
            => AlterPartitionReassignmentsResponse, |r| vec![r.error_code], [31];
        ListPartitionReassignmentsRequest 0..=0, Default::default()
            => ListPartitionReassignmentsResponse, |r| vec![r.error_code], [31];
        AlterReplicaLogDirsRequest 1..=2, with!(AlterReplicaLogDirsRequest {
            dirs: vec![with!(alter_replica_log_dirs_request::AlterReplicaLogDir {
                path: "/data".into(),
                topics: vec![with!(alter_replica_log_dirs_request::AlterReplicaLogDirTopic {
                    name: "orders".into(),
                    partitions: vec![0],
                })],
            })],
        }) => AlterReplicaLogDirsResponse, |r| {
            let partitions = r.results.iter().flat_map(|topic| &topic.partitions);
            partitions.map(|partition| partition.error_code).collect()
        }, [31];
        DescribeLogDirsRequest 1..=5, with!(DescribeLogDirsRequest { topics: None })
            => DescribeLogDirsResponse, |r| {
                assert!(r.results.is_empty());
                // Versions 1 and 2 return nothing, without an error code.
                vec![]
            }, [0; 0];
        DescribeLogDirsRequest 3..=5, with!(DescribeLogDirsRequest { topics: None })
            => DescribeLogDirsResponse, |r| vec![r.error_code], [31];
        UpdateFeaturesRequest 0..=2, with!(UpdateFeaturesRequest {})
            => UpdateFeaturesResponse, |r| vec![r.error_code], [31];
        UnregisterBrokerRequest 0..=0, with!(UnregisterBrokerRequest { broker_id: 1 })
            => UnregisterBrokerResponse, |r| vec![r.error_code], [31];
        UnregisterControllerRequest 0..=0, with!(UnregisterControllerRequest { controller_id: 2 })
            => UnregisterControllerResponse, |r| vec![r.error_code], [31];
        AddRaftVoterRequest 0..=1, with!(AddRaftVoterRequest { cluster_id: None })
            => AddRaftVoterResponse, |r| vec![r.error_code], [31];
        RemoveRaftVoterRequest 0..=0, with!(RemoveRaftVoterRequest { cluster_id: None })
            => RemoveRaftVoterResponse, |r| vec![r.error_code], [31];
        DescribeQuorumRequest 0..=2, with!(DescribeQuorumRequest {
            topics: vec![with!(describe_quorum_request::TopicData {
                topic_name: "__cluster_metadata".into(),
                partitions: vec![Default::default()],
            })],
        }) => DescribeQuorumResponse, |r| vec![r.error_code], [31];
        DescribeAclsRequest 1..=3, with!(DescribeAclsRequest {
            resource_type_filter: 1,
            operation: 1,
            permission_type: 1,
        }) => DescribeAclsResponse, |r| vec![r.error_code], [31];
        CreateAclsRequest 1..=3, with!(CreateAclsRequest {
            creations: vec![with!(create_acls_request::AclCreation {
                resource_type: 2,
                operation: 3,
                permission_type: 3,
            })],
        }) => CreateAclsResponse, |r| {
                r.results.iter().map(|result| result.error_code).collect()
            }, [31];
        DeleteAclsRequest 1..=3, with!(DeleteAclsRequest {
            filters: vec![with!(delete_acls_request::DeleteAclsFilter {
                resource_type_filter: 1,
                operation: 1,
                permission_type: 1,
            })],
        }) => DeleteAclsResponse, |r| {
                r.filter_results.iter().map(|result| result.error_code).collect()
            }, [31];
        DescribeClientQuotasRequest 0..=1, Default::default()
            => DescribeClientQuotasResponse, |r| vec![r.error_code], [31];
        DescribeUserScramCredentialsRequest 0..=0, with!(DescribeUserScramCredentialsRequest {
            users: Some(vec![Default::default()]),
        }) => DescribeUserScramCredentialsResponse, |r| {
            let users = r.results.iter().map(|user| user.error_code);
            [r.error_code].into_iter().chain(users).collect()
        }, [31, 31];
    }
    tried
}

fn credentials(node: &mut TestNode) -> BTreeSet<(ApiKey, i16)> {
    let mut tried = BTreeSet::new();
    refused! { node, tried;
        AlterClientQuotasRequest 0..=1, with!(AlterClientQuotasRequest { entries: vec![Default::default()] })
            => AlterClientQuotasResponse, |r| r.entries.iter().map(|it| it.error_code).collect(), [31];
        AlterUserScramCredentialsRequest 0..=0, with!(AlterUserScramCredentialsRequest {
            deletions: vec![Default::default()],
        }) => AlterUserScramCredentialsResponse, |r| r.results.iter().map(|it| it.error_code).collect(), [31];
        // The client has not authenticated.
        CreateDelegationTokenRequest 1..=3, Default::default()
            => CreateDelegationTokenResponse, |r| vec![r.error_code], [64];
        RenewDelegationTokenRequest 1..=2, Default::default()
            => RenewDelegationTokenResponse, |r| vec![r.error_code], [64];
        ExpireDelegationTokenRequest 1..=2, Default::default()
            => ExpireDelegationTokenResponse, |r| vec![r.error_code], [64];
        DescribeDelegationTokenRequest 1..=3, Default::default()
            => DescribeDelegationTokenResponse, |r| vec![r.error_code], [64];
    }
    tried
}

#[test]
fn a_denied_produce_request_with_acks_0_closes_the_connection() {
    let (mut node, rules) = node(&[]);
    rules.is_on.store(true, Ordering::Relaxed);
    let batches = [(0, batch(node.now().wall, &["x"], None))];
    let token = node.put(12, &produce_request(0, "orders", &batches));
    assert_eq!(node.answer(token), Some(Answer::Closed));
}

#[test]
fn a_request_can_be_partly_denied() {
    use Operation as O;
    let topic = Resource::Topic;
    let (mut node, rules) = node(&[
        (O::Create, topic("mine")),
        (O::Delete, topic("orders")),
        (O::Describe, topic("orders")),
        (O::Describe, topic("absent")),
    ]);
    rules.is_on.store(true, Ordering::Relaxed);
    let request = with!(CreateTopicsRequest {
        topics: ["yours", "mine"]
            .map(|name| with!(create_topics_request::CreatableTopic {
                name: name.into(),
                num_partitions: 1,
                replication_factor: 1,
            }))
            .to_vec(),
        timeout_ms: 1000,
    });
    let response = node.ask(7, &request);
    let response = response.read(m::CreateTopicsResponse::decode);
    let outcome = |name: &str| {
        let mut topics = response.topics.iter();
        let found = topics.find(|topic| topic.name == name).expect("a topic");
        (found.error_code.0, found.topic_config_error_code)
    };
    assert_eq!(outcome("yours"), (29, 0));
    // The topic is created, but the response does not have its configuration.
    assert_eq!(outcome("mine"), (0, 29));
    let image = node.node().image();
    assert!(image.topics().by_name("yours").is_none() && image.topics().by_name("mine").is_some());

    // A Metadata request does not create a topic without the right to create it.
    let request = with!(MetadataRequest {
        topics: Some(
            ["orders", "others", "absent"]
                .map(|name| {
                    with!(metadata_request::MetadataRequestTopic {
                        name: Some(name.into())
                    })
                })
                .to_vec()
        ),
        allow_auto_topic_creation: true,
        include_topic_authorized_operations: true,
    });
    let response = node.ask(12, &request);
    let response = response.read(m::MetadataResponse::decode);
    let topics = response.topics.iter();
    let shown: Vec<_> = topics
        .map(|topic| (topic.error_code.0, topic.topic_authorized_operations))
        .collect();
    assert_eq!(
        shown,
        [(0, 1 << 6 | 1 << 8), (29, i32::MIN), (29, i32::MIN)]
    );
    assert!(node.node().image().topics().by_name("absent").is_none());

    assert_eq!(node.delete_topic("others").0, 29);
    assert_eq!(node.delete_topic("absent").0, 3);
    assert_eq!(node.delete_topic("orders").0, 0);
}

/// Throttles every client for seven milliseconds, and records the responses that are reported to it.
#[derive(Debug, Default)]
struct Meter(Mutex<Vec<Answered>>);

impl Admission for Meter {
    fn accepts(&self, _: &ConnectionFacts, api_key: ApiKey) -> bool {
        api_key != ApiKey::DESCRIBE_CLUSTER
    }

    fn allows(&self, _: &ConnectionFacts, _: Operation, _: Resource<'_>) -> bool {
        true
    }

    fn answered(&self, _: &ConnectionFacts, answer: &Answered) -> i32 {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push(*answer);
        7
    }
}

#[test]
fn every_response_is_reported_once_and_has_the_throttle_time() {
    let disk = Arc::new(MemoryFileSystem::new());
    let mut node = TestNode::start(disk, config(&[])).expect("a start");
    let meter = Arc::new(Meter::default());
    node.node().set_admission(Arc::<Meter>::clone(&meter));
    let counted = || {
        let mut answers = meter.0.lock().unwrap_or_else(PoisonError::into_inner);
        let answers = std::mem::take(&mut *answers);
        let [answer] = answers[..] else {
            panic!("not exactly one response: {answers:?}");
        };
        answer
    };

    // The request is forwarded to the controller.
    node.create_topic("orders", 1, &[]);
    let created = counted();
    assert_eq!(created.quota, QuotaClass::ControllerMutation);

    // Without a response.
    let batches = [(0, batch(node.now().wall, &["x"], None))];
    let token = node.put(12, &produce_request(0, "orders", &batches));
    assert_eq!(node.answer(token), Some(Answer::None));
    let produced = counted();
    assert_eq!(
        (produced.quota, produced.response_bytes),
        (QuotaClass::Produce, 0)
    );
    assert!(produced.request_bytes > batches[0].1.len());

    // Parked until the records are durable.
    let response = node.ask(12, &produce_request(-1, "orders", &batches));
    let response = response.read(m::ProduceResponse::decode);
    assert_eq!(response.throttle_time_ms, 7);
    assert!(counted().response_bytes > 0);

    // Parked until its timeout.
    let request = m::FetchRequest {
        max_wait_ms: 500,
        ..fetch_request("orders", 0, 2)
    };
    let token = node.put(12, &request);
    node.advance(Duration::from_millis(500));
    let response = node.response(token);
    let response = response.read(m::FetchResponse::decode);
    assert_eq!(response.throttle_time_ms, 7);
    let fetched = counted();
    assert_eq!(fetched.took, Duration::from_millis(500));
    assert_eq!(fetched.quota, QuotaClass::Fetch);

    // A version without a throttle time, and an unknown version.
    node.ask(0, &m::ApiVersionsRequest::default());
    assert_eq!(counted().api_key, ApiKey::API_VERSIONS);
    node.put_frame(&[0, 18, 0, 99, 0, 0, 0, 1, 255, 255, 0]);
    assert_eq!(counted().api_key, ApiKey::API_VERSIONS);

    // A request without a client id.
    let token = node.put(0, &m::DescribeClusterRequest::default());
    assert_eq!(node.answer(token), Some(Answer::Closed));
}

#[test]
fn a_health_report_names_only_topics_that_the_client_may_describe() {
    let (mut node, rules) = node(&[(Operation::Describe, Resource::Cluster)]);
    node.hold(ottla_testkit::Hold::Syncs);
    let records = [(0, batch(node.now().wall, &["c"], None))];
    node.put(12, &produce_request(-1, "orders", &records));
    node.advance(Duration::from_secs(20));
    crate::health::expect(&mut node, &["orders-0"]);
    rules.is_on.store(true, Ordering::Relaxed);
    crate::health::expect(&mut node, &["Failing: writes are not committed"]);
    assert!(!node.problems()[0].contains("orders"));
}

#[test]
fn a_broker_may_record_a_loss_but_change_no_other_setting() {
    const KEY: &str = "ottla.loss.MkU3OEVBNTcwNTJENDM2Qg.0.10.20.3.damaged.1000.open";
    let denied = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    for (right, code) in [
        (Operation::ClusterAction, ErrorCode::NONE),
        (Operation::Describe, denied),
    ] {
        let (mut node, rules) = node(&[(right, Resource::Cluster)]);
        rules.is_on.store(true, Ordering::Relaxed);
        assert_eq!(node.configure((4, ""), KEY, "true"), code);
        assert_eq!(node.configure((4, ""), "log.retention.ms", "1"), denied);
    }
}

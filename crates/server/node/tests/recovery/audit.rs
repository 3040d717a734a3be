//! The audit log: each change can be traced to its principal and its resources.

#![allow(
    clippy::needless_update,
    reason = "the macro that fills in defaults also serves structs of which every field is set"
)]

use std::{collections::BTreeSet, sync::Arc};

use ottla_protocol::{ApiKey, Request, Writer, encode_request, messages as m};
use ottla_security::{Authentication, Identity, Principal, sasl::Mechanism};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{TestNode, batch, config, produce_request};
use tracing::subscriber::{DefaultGuard, set_default};

use crate::Lines;

/// A name with the characters that Rust's debug formatting would change.
const ALICE: &str = "CN=\"Zoe\u{308}\" O'Neil,O=Acme\\, Inc.";

/// The APIs that change nothing.
const READING: &str = "Fetch ListOffsets Metadata OffsetFetch FindCoordinator DescribeGroups ListGroups SaslHandshake \
    ApiVersions OffsetForLeaderEpoch DescribeAcls DescribeConfigs DescribeLogDirs SaslAuthenticate \
    DescribeDelegationToken ListPartitionReassignments DescribeClientQuotas DescribeUserScramCredentials DescribeQuorum \
    DescribeCluster DescribeProducers DescribeTransactions ListTransactions ConsumerGroupDescribe ShareGroupDescribe \
    DescribeShareGroupOffsets StreamsGroupDescribe ListConfigResources DescribeTopicPartitions FetchSnapshot \
    ReadShareGroupState ReadShareGroupStateSummary StreamsGroupTopologyDescriptionUpdate";

/// A struct of a message with some fields set.
macro_rules! with {
    ($($path:ident)::+ { $($field:ident $(: $value:expr)?),* $(,)? }) => {
        m::$($path)::+ { $($field $(: $value)?,)* ..Default::default() }
    };
}

struct Audit {
    node: TestNode,
    lines: Lines,
    /// Whether requests that the controller listener serves are sent in an Envelope.
    is_forwarded: bool,
    forwardable: BTreeSet<ApiKey>,
    tried: BTreeSet<ApiKey>,
    _capture: DefaultGuard,
}

impl Audit {
    /// A node with the topic `orders`, whose client is Alice. She is a super user, or has all rights by ACLs.
    fn start(is_super_user: bool, is_forwarded: bool) -> Self {
        let lines = Lines::down_to(tracing::Level::DEBUG);
        let capture = set_default(lines.clone());
        let super_user = if is_super_user { ALICE } else { "admin" };
        let config = config(&[
            (
                "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            ),
            ("super.users", &format!("User:ANONYMOUS;User:{super_user}")),
            ("delegation.token.secret.key", "key"),
        ]);
        let mut node = TestNode::start(Arc::new(MemoryFileSystem::new()), config).expect("a start");
        node.create_topic("orders", 1, &[]);
        node.find_coordinator("billing");
        let resources = [(2, "*"), (3, "*"), (4, "kafka-cluster"), (5, "*")];
        let creations = resources.map(|(kind, name)| acl(kind, name, ALICE)).into();
        node.ask(3, &with!(CreateAclsRequest { creations }));
        log_in(&mut node, ALICE);
        let forwardable = &advertised(&mut node, false) & &advertised(&mut node, true);
        Self {
            node,
            lines,
            is_forwarded,
            forwardable,
            tried: BTreeSet::new(),
            _capture: capture,
        }
    }

    /// Sends a request, and checks that each of `texts` is in a DEBUG line with Alice and the API.
    #[track_caller]
    fn check<R: Request>(&mut self, version: i16, request: &R, texts: &[&str]) {
        self.lines.take();
        if self.is_forwarded && self.forwardable.contains(&R::API_KEY) {
            self.forward(version, request);
        } else {
            self.node.put(version, request);
        }
        let lines = self.lines.take();
        let (start, api) = (
            format!("DEBUG Principal = User:{ALICE} "),
            format!("request = {} ", R::API_KEY),
        );
        let own = Vec::from_iter(
            lines
                .iter()
                .filter(|it| it.starts_with(&start) && it.contains(&api)),
        );
        for text in texts {
            assert!(
                own.iter().any(|it| it.contains(text)),
                "no {text} for {api} in {lines:#?}"
            );
        }
        let is_wrong = |it: &&String| it.contains("is Denied") || it.contains("s3cret");
        assert_eq!(lines.iter().find(is_wrong), None);
        self.tried.insert(R::API_KEY);
    }

    fn forward(&mut self, version: i16, request: &impl Request) {
        let frame =
            encode_request(version, &m::RequestHeader::default(), request).expect("a request");
        let mut principal = Writer::new();
        principal.i16(0);
        let data = with!(DefaultPrincipalData {
            type_: "User".into(),
            name: ALICE.into()
        });
        data.encode(&mut principal, 0).expect("a principal");
        let envelope = with!(EnvelopeRequest {
            request_data: frame.to_vec().expect("bytes").split_off(4).into(),
            request_principal: Some(principal.into_vec().into()),
            client_host_address: vec![10, 0, 0, 1].into(),
        });
        self.node.set_identity(Identity::anonymous());
        self.node.use_controller_listener(true);
        self.node.put(0, &envelope);
        self.node.use_controller_listener(false);
        log_in(&mut self.node, ALICE);
        self.tried.insert(ApiKey::ENVELOPE);
    }
}

fn log_in(node: &mut TestNode, user: &str) {
    node.set_identity(Identity::new(
        Principal::user(user),
        Authentication::Sasl(Mechanism::Plain),
    ));
}

fn advertised(node: &mut TestNode, on_controller: bool) -> BTreeSet<ApiKey> {
    node.use_controller_listener(on_controller);
    let response = node.ask(0, &m::ApiVersionsRequest::default());
    node.use_controller_listener(false);
    let response = response.read(m::ApiVersionsResponse::decode);
    response
        .api_keys
        .iter()
        .map(|it| ApiKey(it.api_key))
        .collect()
}

/// An ACL that allows a user everything on a resource.
fn acl(
    resource_type: i8,
    name: &'static str,
    user: &str,
) -> m::create_acls_request::AclCreation<'static> {
    with!(create_acls_request::AclCreation {
        resource_type,
        resource_name: name.into(),
        resource_pattern_type: 3,
        principal: format!("User:{user}").into(),
        host: "*".into(),
        operation: 2,
        permission_type: 3,
    })
}

const CLUSTER: &str = "on resource = Cluster:LITERAL:kafka-cluster ";
const TOPIC: &str = "on resource = Topic:LITERAL:orders ";
const GROUP: &str = "on resource = Group:LITERAL:billing ";
const TRANSACTION: &str = "on resource = TransactionalId:LITERAL:payer ";

#[test]
fn every_api_that_changes_something_names_the_principal_and_the_resources() {
    for (is_super_user, is_forwarded) in
        [(true, false), (false, false), (true, true), (false, true)]
    {
        let audit = &mut Audit::start(is_super_user, is_forwarded);
        for part in [
            topics,
            configs,
            security,
            tokens,
            groups,
            transactions,
            cluster,
            between_nodes,
        ] {
            part(audit);
        }
        let all = &advertised(&mut audit.node, false) | &advertised(&mut audit.node, true);
        let untried = all.difference(&audit.tried).filter(|api| {
            !READING.split(' ').any(|it| it == api.name())
                && (is_forwarded || **api != ApiKey::ENVELOPE)
        });
        assert_eq!(Vec::from_iter(untried), [&ApiKey::ENVELOPE; 0]);
    }
}

fn topics(audit: &mut Audit) {
    let creation = with!(CreateTopicsRequest {
        topics: vec![with!(create_topics_request::CreatableTopic {
            name: "payroll".into(),
            num_partitions: 1,
            replication_factor: 1
        })],
        timeout_ms: 1000,
    });
    audit.check(7, &creation, &[CLUSTER, "change = create topic payroll"]);
    let topic = with!(create_partitions_request::CreatePartitionsTopic {
        name: "payroll".into(),
        count: 2,
        assignments: None
    });
    let growth = with!(CreatePartitionsRequest {
        topics: vec![topic],
        timeout_ms: 1000
    });
    audit.check(3, &growth, &["grow topic payroll to 2 partitions"]);
    let id = audit
        .node
        .node()
        .image()
        .topics()
        .id_of("payroll")
        .expect("a topic");
    let topic = with!(delete_topics_request::DeleteTopicState {
        name: None,
        topic_id: id
    });
    let by_id = with!(DeleteTopicsRequest {
        topics: vec![topic],
        timeout_ms: 1000
    });
    audit.check(6, &by_id, &[CLUSTER, "delete topic payroll"]);
    let automatic = with!(MetadataRequest {
        topics: Some(vec![with!(metadata_request::MetadataRequestTopic {
            name: Some("typo".into())
        })]),
        allow_auto_topic_creation: true,
    });
    audit.check(12, &automatic, &[CLUSTER, "create topic typo"]);
    let by_name = with!(DeleteTopicsRequest {
        topic_names: vec!["typo".into()],
        timeout_ms: 1000
    });
    audit.check(1, &by_name, &[CLUSTER, "delete topic typo"]);
    let batches = [(0, batch(audit.node.now().wall, &["s3cret"], None))];
    audit.check(12, &produce_request(1, "orders", &batches), &[TOPIC]);
    let topic = with!(delete_records_request::DeleteRecordsTopic {
        name: "orders".into(),
        partitions: vec![Default::default()]
    });
    audit.check(
        2,
        &with!(DeleteRecordsRequest {
            topics: vec![topic]
        }),
        &[TOPIC],
    );
}

fn configs(audit: &mut Audit) {
    for (kind, name, key, value, text) in [
        (
            2,
            "orders",
            "retention.ms",
            "1",
            "set retention.ms of topic orders",
        ),
        (
            4,
            "",
            "log.retention.ms",
            "1",
            "set log.retention.ms of broker <default>",
        ),
        (
            4,
            "1",
            "listener.name.a.ssl.key.password",
            "s3cret",
            "set listener.name.a.ssl.key.password of broker 1",
        ),
        (8, "1", "root", "INFO", "set root of broker_logger 1"),
    ] {
        let config = with!(incremental_alter_configs_request::AlterableConfig {
            name: key.into(),
            value: Some(value.into())
        });
        let resource = with!(incremental_alter_configs_request::AlterConfigsResource {
            resource_type: kind,
            resource_name: name.into(),
            configs: vec![config]
        });
        audit.check(
            1,
            &with!(IncrementalAlterConfigsRequest {
                resources: vec![resource]
            }),
            &[text],
        );
    }
    let config = with!(alter_configs_request::AlterableConfig {
        name: "segment.ms".into(),
        value: Some("s3cret".into())
    });
    let resource = with!(alter_configs_request::AlterConfigsResource {
        resource_type: 2,
        resource_name: "orders".into(),
        configs: vec![config]
    });
    let text = "replace the configuration of topic orders with the keys (segment.ms)";
    audit.check(
        2,
        &with!(AlterConfigsRequest {
            resources: vec![resource]
        }),
        &[TOPIC, text],
    );
}

fn security(audit: &mut Audit) {
    let stored = r"StandardAcl[resourceType=GROUP, resourceName=a\nb, patternType=LITERAL, principal=User:O=B\, C,";
    let creation = with!(CreateAclsRequest {
        creations: vec![acl(3, "a\nb", r"O=B\, C")]
    });
    audit.check(3, &creation, &[CLUSTER, &format!("create {stored}")]);
    let filter = with!(delete_acls_request::DeleteAclsFilter {
        resource_type_filter: 1,
        resource_name_filter: Some("a\nb".into()),
        pattern_type_filter: 1,
        principal_filter: None,
        host_filter: None,
        operation: 1,
        permission_type: 1,
    });
    let texts = [
        r"match resourceType=ANY, resourceName=a\nb,",
        &format!("delete {stored}"),
    ];
    audit.check(
        3,
        &with!(DeleteAclsRequest {
            filters: vec![filter]
        }),
        &texts,
    );
    let users = with!(AlterUserScramCredentialsRequest {
        deletions: vec![with!(
            alter_user_scram_credentials_request::ScramCredentialDeletion {
                name: "bob".into(),
                mechanism: 1
            }
        )],
        upsertions: vec![with!(
            alter_user_scram_credentials_request::ScramCredentialUpsertion {
                name: "carol".into(),
                mechanism: 2,
                iterations: 4096,
                salt: b"s3cret"[..].into(),
                salted_password: b"s3cret"[..].into()
            }
        )],
    });
    let texts = [
        "delete the SCRAM-SHA-256 credential of User:bob",
        "set the SCRAM-SHA-512 credential of User:carol",
    ];
    audit.check(0, &users, &texts);
    let entry = with!(alter_client_quotas_request::EntryData {
        entity: vec![with!(alter_client_quotas_request::EntityData {
            entity_type: "user".into(),
            entity_name: Some("bob".into())
        })],
        ops: vec![with!(alter_client_quotas_request::OpData {
            key: "producer_byte_rate".into(),
            value: 5.0
        })],
    });
    let text = "set quota producer_byte_rate=5 of user bob";
    audit.check(
        1,
        &with!(AlterClientQuotasRequest {
            entries: vec![entry]
        }),
        &[text],
    );
}

fn tokens(audit: &mut Audit) {
    let creation = with!(CreateDelegationTokenRequest {
        max_lifetime_ms: 5000
    });
    let texts = [
        &*format!("create a delegation token for User:{ALICE}"),
        "issue delegation token ",
    ];
    audit.check(3, &creation, &texts);
    let token = audit.node.ask(3, &creation);
    let token = token.read(m::CreateDelegationTokenResponse::decode);
    let renewal = with!(RenewDelegationTokenRequest {
        hmac: token.hmac.clone(),
        renew_period_ms: 1000
    });
    audit.check(
        2,
        &renewal,
        &[&format!("renew delegation token {}", token.token_id)],
    );
    // A token of another owner, which Alice has only requested, is not hers to change.
    let foreign = with!(CreateDelegationTokenRequest {
        owner_principal_type: Some("User".into()),
        owner_principal_name: Some("bob".into()),
        max_lifetime_ms: 5000
    });
    let foreign = audit.node.ask(3, &foreign);
    let foreign = foreign.read(m::CreateDelegationTokenResponse::decode);
    audit.lines.take();
    audit.node.put(
        2,
        &with!(ExpireDelegationTokenRequest {
            hmac: foreign.hmac.clone()
        }),
    );
    assert!(!audit.lines.take().concat().contains("requested change"));
    let expiry = with!(ExpireDelegationTokenRequest {
        hmac: token.hmac.clone(),
        expiry_time_period_ms: -1
    });
    audit.check(
        2,
        &expiry,
        &[&format!("expire delegation token {}", token.token_id)],
    );
}

fn groups(audit: &mut Audit) {
    macro_rules! of_group {
        ($($request:ident $version:literal),*) => {
            $(audit.check($version, &with!($request { group_id: "billing".into() }), &[GROUP]);)*
        };
    }
    of_group!(
        JoinGroupRequest 9, HeartbeatRequest 4, LeaveGroupRequest 2, SyncGroupRequest 4, OffsetCommitRequest 9,
        OffsetDeleteRequest 0, ConsumerGroupHeartbeatRequest 1, ShareGroupHeartbeatRequest 1,
        StreamsGroupHeartbeatRequest 0, AlterShareGroupOffsetsRequest 0, DeleteShareGroupOffsetsRequest 0
    );
    let (group, member) = (
        || Some("billing".into()),
        || Some("AAAAAAAAAAAAAAAAAAAABw".into()),
    );
    audit.check(
        1,
        &with!(ShareFetchRequest {
            group_id: group(),
            member_id: member()
        }),
        &[GROUP],
    );
    audit.check(
        1,
        &with!(ShareAcknowledgeRequest {
            group_id: group(),
            member_id: member()
        }),
        &[GROUP],
    );
    audit.check(
        2,
        &with!(DeleteGroupsRequest {
            groups_names: vec!["billing".into()]
        }),
        &[GROUP],
    );
}

fn transactions(audit: &mut Audit) {
    let (id, group) = (|| "payer".into(), || "billing".into());
    audit.check(
        5,
        &with!(InitProducerIdRequest {
            transactional_id: None
        }),
        &[CLUSTER],
    );
    audit.check(
        5,
        &with!(InitProducerIdRequest {
            transactional_id: Some(id())
        }),
        &[TRANSACTION],
    );
    audit.check(
        3,
        &with!(AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: id()
        }),
        &[TRANSACTION],
    );
    let offsets = with!(AddOffsetsToTxnRequest {
        transactional_id: id(),
        group_id: group()
    });
    audit.check(4, &offsets, &[TRANSACTION, GROUP]);
    let commit = with!(TxnOffsetCommitRequest {
        transactional_id: id(),
        group_id: group()
    });
    audit.check(4, &commit, &[TRANSACTION, GROUP]);
    audit.check(
        4,
        &with!(EndTxnRequest {
            transactional_id: id()
        }),
        &[TRANSACTION],
    );
    let topic = with!(write_txn_markers_request::WritableTxnMarkerTopic {
        name: "orders".into(),
        partition_indexes: vec![0]
    });
    let marker = with!(write_txn_markers_request::WritableTxnMarker {
        producer_id: 7,
        topics: vec![topic]
    });
    let text = "abort the transaction of producer 7 in topic orders, partitions 0";
    audit.check(
        1,
        &with!(WriteTxnMarkersRequest {
            markers: vec![marker]
        }),
        &[CLUSTER, text],
    );
}

fn cluster(audit: &mut Audit) {
    let partition = with!(
        alter_partition_reassignments_request::ReassignablePartition {
            replicas: Some(vec![1, 2])
        }
    );
    let topic = with!(alter_partition_reassignments_request::ReassignableTopic {
        name: "orders".into(),
        partitions: vec![partition]
    });
    let text = "reassign partition orders-0 to the brokers 1, 2";
    audit.check(
        1,
        &with!(AlterPartitionReassignmentsRequest {
            topics: vec![topic]
        }),
        &[CLUSTER, text],
    );
    let topic = with!(elect_leaders_request::TopicPartitions {
        topic: "orders".into(),
        partitions: vec![0]
    });
    let election = with!(ElectLeadersRequest {
        election_type: 1,
        topic_partitions: Some(vec![topic])
    });
    audit.check(
        2,
        &election,
        &["unclean leader elections for topic orders, partitions 0"],
    );
    let topic = with!(alter_replica_log_dirs_request::AlterReplicaLogDirTopic {
        name: "orders".into(),
        partitions: vec![0]
    });
    let directory = with!(alter_replica_log_dirs_request::AlterReplicaLogDir {
        path: "/b".into(),
        topics: vec![topic]
    });
    audit.check(
        2,
        &with!(AlterReplicaLogDirsRequest {
            dirs: vec![directory]
        }),
        &["move partition orders-0 to /b"],
    );
    let update = with!(update_features_request::FeatureUpdateKey {
        feature: "share.version".into(),
        max_version_level: 9
    });
    let text = "set feature share.version to level 9";
    audit.check(
        2,
        &with!(UpdateFeaturesRequest {
            feature_updates: vec![update]
        }),
        &[text],
    );
    audit.check(
        0,
        &with!(UnregisterBrokerRequest { broker_id: 7 }),
        &["unregister broker 7"],
    );
    audit.check(
        0,
        &with!(UnregisterControllerRequest { controller_id: 7 }),
        &["unregister controller 7"],
    );
    audit.check(
        0,
        &with!(AddRaftVoterRequest {
            cluster_id: None,
            voter_id: 7
        }),
        &["add voter 7"],
    );
    audit.check(
        0,
        &with!(RemoveRaftVoterRequest {
            cluster_id: None,
            voter_id: 7
        }),
        &["remove voter 7"],
    );
}

/// The APIs that only nodes use, which need CLUSTER_ACTION.
fn between_nodes(audit: &mut Audit) {
    macro_rules! granted {
        ($($request:ident $version:literal),*) => {
            $(audit.check($version, &m::$request::default(), &[CLUSTER]);)*
        };
    }
    granted!(InitializeShareGroupStateRequest 0, WriteShareGroupStateRequest 0, DeleteShareGroupStateRequest 0);
    audit.node.use_controller_listener(true);
    granted!(
        VoteRequest 0, BeginQuorumEpochRequest 0, EndQuorumEpochRequest 0, AlterPartitionRequest 2,
        BrokerRegistrationRequest 0, BrokerHeartbeatRequest 0, AllocateProducerIdsRequest 0,
        ControllerRegistrationRequest 0, AssignReplicasToDirsRequest 0, UpdateRaftVoterRequest 0
    );
    audit.node.use_controller_listener(false);
}

#[test]
fn a_denied_or_validated_request_is_no_change_and_a_name_cannot_start_a_line() {
    let audit = &mut Audit::start(false, false);
    let mut creation = with!(CreateTopicsRequest {
        topics: vec![with!(create_topics_request::CreatableTopic {
            name: "payroll".into()
        })],
        validate_only: true,
    });
    audit.lines.take();
    audit.node.put(7, &creation);
    creation.validate_only = false;
    log_in(&mut audit.node, "eve\n\u{2028}");
    audit.node.put(7, &creation);
    let lines = audit.lines.take();
    assert!(
        !lines
            .iter()
            .any(|it| it.contains("requested change") || it.contains('\n')),
        "{lines:#?}"
    );
    let denials = Vec::from_iter(lines.iter().filter(|it| it.contains("is Denied")));
    let start = r"INFO Principal = User:eve\n\u2028 is Denied operation = CREATE ";
    assert!(
        matches!(denials[..], [it] if it.starts_with(start) && it.contains(":payroll ")),
        "{lines:#?}"
    );
}

//! A node with `StandardAuthorizer`: the responses to clients with some ACLs.

use std::{fmt::Debug, sync::Arc};

use ottla_protocol::messages as m;
use ottla_security::{
    Authentication, Identity, Principal,
    acl::{AclOperation, Permission, ResourceType},
    sasl::Mechanism,
};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{Answer, TestNode, batch, config, fetch_request, produce_request};
use ottla_types::Uuid;

/// Sends a request with some fields set, and returns its response.
macro_rules! ask {
    ($node:expr, $version:expr, $request:ident $fields:tt => $response:ident) => {{
        let request = with!($request $fields);
        $node.ask($version, &request).read(m::$response::decode).into_owned()
    }};
}

// After the macro that they use.
mod credentials;
mod envelopes;
mod groups;
mod quotas;

const SETTINGS: [(&str, &str); 3] = [
    (
        "authorizer.class.name",
        "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    ),
    // The node's requests to itself are anonymous.
    ("super.users", "User:admin;User:ANONYMOUS"),
    ("delegation.token.secret.key", "key"),
];

/// A node with the topics `t` and `u`, whose client is the super user.
fn start(settings: &[(&str, &str)]) -> TestNode {
    let config = config(&[&SETTINGS[..], settings].concat());
    let mut node = TestNode::start(Arc::new(MemoryFileSystem::new()), config).expect("a start");
    log_in(&mut node, "admin");
    node.create_topic("t", 2, &[]);
    node.create_topic("u", 1, &[]);
    node.find_coordinator("g");
    node
}

fn log_in(node: &mut TestNode, user: &str) {
    node.set_identity(Identity::new(
        Principal::user(user),
        Authentication::Sasl(Mechanism::Plain),
    ));
}

/// An ACL from `PERMISSION OPERATION TYPE NAME [PRINCIPAL [HOST]]`, by default for Alice on any host. A name that ends
/// in `...` is a prefix.
fn acl(text: &'static str) -> m::create_acls_request::AclCreation<'static> {
    let words: Vec<_> = text.split(' ').collect();
    let code = |word: usize, name: fn(i8) -> Option<&'static str>| {
        (1..20)
            .find(|code| name(*code) == Some(words[word]))
            .expect(text)
    };
    let prefix = words[3].strip_suffix("...");
    with!(create_acls_request::AclCreation {
        permission_type: code(0, |code| Permission(code).name()),
        operation: code(1, |code| AclOperation(code).name()),
        resource_type: code(2, |code| ResourceType(code).name()),
        resource_name: prefix.unwrap_or(words[3]).into(),
        resource_pattern_type: 3 + i8::from(prefix.is_some()),
        principal: words.get(4).copied().unwrap_or("User:alice").into(),
        host: words.get(5).copied().unwrap_or("*").into(),
    })
}

fn any_acl() -> m::delete_acls_request::DeleteAclsFilter<'static> {
    with!(delete_acls_request::DeleteAclsFilter {
        resource_type_filter: 1,
        resource_name_filter: None,
        pattern_type_filter: 1,
        principal_filter: None,
        host_filter: None,
        operation: 1,
        permission_type: 1,
    })
}

/// Replaces all ACLs, and continues as Alice.
fn alice_with(node: &mut TestNode, acls: &[&'static str]) {
    log_in(node, "admin");
    let deleted =
        ask!(node, 3, DeleteAclsRequest { filters: vec![any_acl()] } => DeleteAclsResponse);
    let creations = acls.iter().copied().map(acl).collect();
    let created = ask!(node, 3, CreateAclsRequest { creations } => CreateAclsResponse);
    assert!(codes(&(deleted, created)).iter().all(|code| *code == 0));
    log_in(node, "alice");
}

/// All error codes of a response, in the order of its fields.
fn codes(response: &impl Debug) -> Vec<i16> {
    let text = format!("{response:?}");
    let code = |rest: &str| {
        let mut numbers = rest.split(|it: char| !it.is_ascii_digit() && it != '-');
        numbers
            .find_map(|number| number.parse().ok())
            .expect("a code")
    };
    text.split("error_code: ").skip(1).map(code).collect()
}

fn id_of(node: &TestNode, topic: &str) -> Uuid {
    node.node().image().topics().id_of(topic).expect("a topic")
}

fn exists(node: &TestNode, topic: &str) -> bool {
    node.node().image().topics().by_name(topic).is_some()
}

fn reads(node: &mut TestNode, topic: &str) -> i16 {
    node.fetch(topic, 0, 0).error_code.0
}

fn metadata(
    node: &mut TestNode,
    topic: &str,
) -> m::metadata_response::MetadataResponseTopic<'static> {
    let mut response = ask!(node, 12, MetadataRequest {
        topics: Some(vec![with!(metadata_request::MetadataRequestTopic { name: Some(topic.into()) })]),
        allow_auto_topic_creation: true,
        include_topic_authorized_operations: true,
    } => MetadataResponse);
    response.topics.remove(0)
}

fn creation_of(name: &'static str) -> m::CreateTopicsRequest<'static> {
    with!(CreateTopicsRequest {
        topics: vec![with!(create_topics_request::CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: 1,
        })],
        timeout_ms: 1000,
    })
}

#[test]
fn the_rules_decide_fetch_and_metadata() {
    let node = &mut start(&[]);
    for (acls, expected) in [
        (&[][..], (29, 29)),
        (&["ALLOW READ TOPIC t", "DENY DESCRIBE TOPIC t"], (0, 29)),
        (&["ALLOW READ TOPIC t", "DENY READ TOPIC t..."], (29, 0)),
        (&["ALLOW READ TOPIC t User:alice localhost"], (29, 29)),
        (&["ALLOW READ TOPIC * User:* 127.0.0.1"], (0, 0)),
        (&["ALLOW ALL TOPIC t", "DENY ALL TOPIC * User:*"], (29, 29)),
    ] {
        alice_with(node, acls);
        assert_eq!(
            (reads(node, "t"), metadata(node, "t").error_code.0),
            expected,
            "{acls:?}"
        );
    }
    log_in(node, "admin");
    assert_eq!(reads(node, "t"), 0);

    alice_with(node, &["ALLOW WRITE TOPIC t"]);
    assert_eq!(metadata(node, "t").topic_authorized_operations, 272);
    let (hidden, absent) = (metadata(node, "u"), metadata(node, "v"));
    assert_eq!((hidden.error_code.0, hidden.topic_id), (29, Uuid::ZERO));
    assert_eq!(
        format!("{hidden:?}").replace("\"u\"", "\"v\""),
        format!("{absent:?}")
    );
}

#[test]
fn one_acl_ends_the_default_of_allowing_everyone() {
    let node = &mut start(&[("allow.everyone.if.no.acl.found", "true")]);
    alice_with(node, &["ALLOW READ TOPIC t User:bob"]);
    assert_eq!((reads(node, "t"), reads(node, "u")), (29, 0));
}

#[test]
fn topics_are_created_with_a_right_on_them_or_on_the_cluster() {
    let node = &mut start(&[]);
    alice_with(node, &["ALLOW CREATE TOPIC *"]);
    assert_eq!(metadata(node, "a").error_code.0, 29);
    assert!(!exists(node, "a"));
    let response = node.ask(7, &creation_of("a"));
    let topic = &response.read(m::CreateTopicsResponse::decode).topics[0];
    assert_eq!(
        (
            topic.error_code.0,
            topic.topic_config_error_code,
            topic.num_partitions
        ),
        (0, 29, -1)
    );

    alice_with(
        node,
        &[
            "ALLOW CREATE CLUSTER kafka-cluster",
            "DENY CREATE TOPIC *",
            "ALLOW DESCRIBE TOPIC c",
        ],
    );
    node.ask(7, &creation_of("b"));
    assert_eq!(metadata(node, "c").error_code.0, 3);
    assert!(exists(node, "b") && exists(node, "c"));
}

#[test]
fn a_refused_deletion_by_id_names_the_topic_only_if_it_may_be_described() {
    let node = &mut start(&[]);
    alice_with(node, &["ALLOW DESCRIBE TOPIC t"]);
    let by_id = |topic_id| {
        with!(delete_topics_request::DeleteTopicState {
            name: None,
            topic_id
        })
    };
    let topics = [id_of(node, "t"), id_of(node, "u"), Uuid([7; 16])]
        .map(by_id)
        .to_vec();
    let response =
        ask!(node, 6, DeleteTopicsRequest { topics, timeout_ms: 1000 } => DeleteTopicsResponse);
    let results = response
        .responses
        .iter()
        .map(|it| (it.error_code.0, it.name.as_deref()));
    assert_eq!(
        Vec::from_iter(results),
        [(29, Some("t")), (29, None), (100, None)]
    );
    assert!(exists(node, "t") && exists(node, "u"));
}

#[test]
fn a_removed_acl_ends_the_reads_of_an_open_fetch_session() {
    let node = &mut start(&[]);
    alice_with(node, &["ALLOW READ TOPIC t"]);
    let mut request = fetch_request("t", 0, 0);
    request.session_epoch = 0;
    let session_id = node
        .ask(12, &request)
        .read(m::FetchResponse::decode)
        .session_id;
    request.replica_id = 2;
    request.session_epoch = -1;
    assert_eq!(
        codes(&node.ask(12, &request).read(m::FetchResponse::decode)),
        [0, 29]
    );
    alice_with(node, &[]);
    let response = ask!(node, 12, FetchRequest { session_id, session_epoch: 1, max_bytes: 1000 } => FetchResponse);
    assert_eq!(codes(&response), [0, 29]);
}

#[test]
fn producers_need_their_topics_and_transactional_ids() {
    let node = &mut start(&[]);
    let init = |node: &mut TestNode| {
        codes(
            &ask!(node, 5, InitProducerIdRequest { transactional_id: None } => InitProducerIdResponse),
        )
    };
    alice_with(node, &["ALLOW WRITE TOPIC t", "DENY WRITE TOPIC t..."]);
    assert_eq!(init(node), [31]);
    let batches = [(0, batch(node.now().wall, &["x"], None))];
    let token = node.put(12, &produce_request(0, "t", &batches));
    assert_eq!(node.answer(token), Some(Answer::Closed));

    alice_with(node, &["ALLOW WRITE TOPIC t"]);
    assert_eq!(init(node), [0]);
    let mut records = ottla_records::BatchBuilder::new()
        .producer(ottla_types::ProducerId(1), ottla_types::ProducerEpoch(0), 0)
        .transactional();
    records.append(&ottla_records::RecordDraft::default());
    let batches = [(0, records.build().expect("a batch"))];
    let mut request = produce_request(-1, "t", &batches);
    request.transactional_id = Some("x".into());
    assert_eq!(
        codes(&node.ask(12, &request).read(m::ProduceResponse::decode)),
        [53]
    );
}

#[test]
fn partitions_join_a_transaction_all_or_not_at_all() {
    let node = &mut start(&[]);
    let add = |node: &mut TestNode, names: &[&'static str]| {
        let topic = |name: &&'static str| {
            with!(add_partitions_to_txn_request::AddPartitionsToTxnTopic {
                name: (*name).into(),
                partitions: vec![0]
            })
        };
        codes(&ask!(node, 3, AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: "x".into(),
            v3_and_below_topics: names.iter().map(topic).collect(),
        } => AddPartitionsToTxnResponse))
    };
    assert_eq!(add(node, &["__consumer_offsets"]), [0, 29]);
    alice_with(
        node,
        &["ALLOW WRITE TOPIC t", "ALLOW WRITE TRANSACTIONAL_ID x"],
    );
    assert_eq!(add(node, &["t", "u"]), [0, 55, 29]);
    assert_eq!(
        codes(&ask!(node, 5, AddPartitionsToTxnRequest {} => AddPartitionsToTxnResponse)),
        [31]
    );
}

#[test]
fn a_change_of_settings_is_authorized_before_it_is_checked() {
    let node = &mut start(&[]);
    alice_with(node, &[]);
    assert_eq!(node.configure((4, ""), "log.cleaner.threads", "many").0, 31);
}

#[test]
fn acls_are_checked_stored_once_and_found_by_filters() {
    let node = &mut start(&[]);
    let creations = [
        "ALLOW READ TOPIC foo",
        "ALLOW READ TOPIC foo",
        "ALLOW READ TOPIC fo...",
        "ALLOW READ TOPIC *",
        "DENY READ GROUP foo",
        "ALLOW READ CLUSTER other",
        "ALLOW ANY TOPIC foo",
        "ALLOW READ TOPIC foo alice",
    ];
    let created = ask!(node, 3, CreateAclsRequest { creations: creations.map(acl).to_vec() } => CreateAclsResponse);
    assert_eq!(codes(&created), [0, 0, 0, 0, 0, 42, 42, 42]);
    for (pattern_type_filter, expected) in [
        (1, &["foo"][..]),
        (2, &["*", "fo", "foo"]),
        (3, &["foo"]),
        (4, &[]),
    ] {
        let found = ask!(node, 3, DescribeAclsRequest {
            resource_type_filter: 2,
            resource_name_filter: Some("foo".into()),
            pattern_type_filter,
            principal_filter: None,
            host_filter: None,
            operation: 1,
            permission_type: 1,
        } => DescribeAclsResponse);
        assert_eq!(
            Vec::from_iter(found.resources.iter().map(|it| &*it.resource_name)),
            expected
        );
    }
    let (mut denials, mut unknown) = (any_acl(), any_acl());
    (denials.permission_type, unknown.operation) = (2, 99);
    let deleted = ask!(node, 3, DeleteAclsRequest { filters: vec![any_acl(), denials, unknown] } => DeleteAclsResponse);
    let results = deleted
        .filter_results
        .iter()
        .map(|it| (it.error_code.0, it.matching_acls.len()));
    assert_eq!(Vec::from_iter(results), [(0, 4), (0, 1), (42, 0)]);
    assert_eq!(node.node().image().acls().index().iter().count(), 0);
}

#[test]
fn acls_that_exceed_one_batch_are_all_refused() {
    let node = &mut start(&[]);
    let long = |number| m::create_acls_request::AclCreation {
        resource_name: format!("{number}{}", "x".repeat(30_000)).into(),
        ..acl("ALLOW READ TOPIC t")
    };
    let created = ask!(node, 3, CreateAclsRequest { creations: (0..250).map(long).collect() } => CreateAclsResponse);
    assert_eq!(codes(&created), [44; 250]);
    assert_eq!(node.node().image().acls().iter().count(), 0);
}

#[test]
fn a_wildcard_does_not_let_a_client_write_the_metadata_of_tiered_storage() {
    use ottla_types::{ErrorCode, system_topics::CATALOGUE_TOPIC};
    let node = &mut start(&[]);
    node.create_topic(CATALOGUE_TOPIC, 1, &[("retention.ms", "-1")]);
    let write = |node: &mut TestNode| {
        let records = batch(node.now().wall, &["a"], None);
        node.produce(CATALOGUE_TOPIC, 0, records).error_code
    };
    // A broker gets as far as the check of its records.
    assert_eq!(write(node), ErrorCode::INVALID_RECORD);
    alice_with(node, &["ALLOW WRITE TOPIC *"]);
    assert_eq!(write(node), ErrorCode::TOPIC_AUTHORIZATION_FAILED);
}

#[test]
fn the_fetch_for_a_repair_needs_cluster_action() {
    let mut node = start(&[]);
    let mut request = with!(FetchRequest {
        topics: vec![with!(fetch_request::FetchTopic {
            topic_id: id_of(&node, "t"),
            partitions: vec![Default::default()]
        })]
    });
    request.unknown_tags.push(0x4f52, &[]);
    for (acl, code) in [
        ("ALLOW READ TOPIC t", 29),
        ("ALLOW CLUSTER_ACTION CLUSTER kafka-cluster", 0),
    ] {
        alice_with(&mut node, &[acl]);
        assert_eq!(
            codes(&node.ask(17, &request).read(m::FetchResponse::decode)),
            [0, code]
        );
    }
}

//! Requests of administration tools about the cluster. The expected responses are those of Apache Kafka.

use std::{path::Path, sync::Arc};

use ottla_metadata::Bootstrap;
use ottla_protocol::messages::{
    ApiVersionsRequest, ApiVersionsResponse, CreateAclsRequest, CreateAclsResponse,
    DeleteAclsRequest, DeleteAclsResponse, DescribeAclsRequest, DescribeAclsResponse,
    DescribeClusterRequest, DescribeClusterResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse, ListConfigResourcesRequest, ListConfigResourcesResponse,
    ListTransactionsRequest, ListTransactionsResponse, UpdateFeaturesRequest,
    UpdateFeaturesResponse,
    create_acls_request::AclCreation,
    delete_acls_request::DeleteAclsFilter,
    incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig},
    update_features_request::FeatureUpdateKey,
};
use ottla_storage::{
    broker::snapshot,
    fs::{FileSystem, MemoryFileSystem},
};
use ottla_testkit::{TestNode, config};
use ottla_types::{ErrorCode, WallMs};

fn node() -> TestNode {
    let disk = Arc::new(MemoryFileSystem::new());
    TestNode::start(disk, config(&[])).expect("a start")
}

fn list(node: &mut TestNode, version: i16, kinds: &[i8]) -> (ErrorCode, Vec<(i8, String)>) {
    let request = ListConfigResourcesRequest {
        resource_types: kinds.to_vec(),
        ..ListConfigResourcesRequest::default()
    };
    let response = node.ask(version, &request);
    let response = response.read(ListConfigResourcesResponse::decode);
    let resources = response.config_resources.into_iter();
    let names = resources.map(|found| (found.resource_type, found.resource_name.to_string()));
    (response.error_code, names.collect())
}

/// Covers: KIP-1000, KIP-1142.
#[test]
fn resources_with_configurations_are_listed_by_kind() {
    let mut node = node();
    let found = |kind: i8, name: &str| (kind, name.to_owned());
    let ok = ErrorCode::NONE;
    let own = [found(8, "1"), found(4, "1")];
    assert_eq!(list(&mut node, 0, &[]), (ok, vec![]));
    assert_eq!(list(&mut node, 1, &[]), (ok, own.to_vec()));
    for unknown in [&[0][..], &[1], &[4, 77], &[-1]] {
        assert_eq!(
            list(&mut node, 1, unknown),
            (ErrorCode::UNSUPPORTED_VERSION, vec![])
        );
    }

    for topic in ["b", "a"] {
        node.create_topic(topic, 2, &[]);
    }
    for (resource, key, value) in [
        ((16, "metrics"), "interval.ms", "1000"),
        ((32, "group"), "consumer.session.timeout.ms", "50000"),
        ((4, ""), "log.retention.ms", "50000"),
    ] {
        assert_eq!(node.configure(resource, key, value), ok, "{key}");
    }
    // Version 0 lists only client metrics, and has no field for the type.
    assert_eq!(list(&mut node, 0, &[]), (ok, vec![found(16, "metrics")]));
    let all = vec![
        found(32, "group"),
        found(16, "metrics"),
        found(8, "1"),
        found(4, "1"),
        found(2, "a"),
        found(2, "b"),
    ];
    assert_eq!(list(&mut node, 1, &[]), (ok, all.clone()));
    assert_eq!(list(&mut node, 1, &[2, 4, 8, 16, 32]), (ok, all));
    assert_eq!(list(&mut node, 1, &[4, 4]), (ok, vec![found(4, "1")]));
}

/// Covers: KIP-584. A client that is told `group.version=1` joins its groups by the newer protocol.
#[test]
fn features_are_announced() {
    let mut node = node();
    let image = node.node().image();
    assert_eq!(image.features().level("group.version"), 1);
    assert_eq!(image.features().level("transaction.version"), 2);
    let request = ApiVersionsRequest {
        client_software_name: "test".into(),
        client_software_version: "1".into(),
        ..ApiVersionsRequest::default()
    };
    let response = node.ask(4, &request);
    let response = response.read(ApiVersionsResponse::decode);
    let finalized = response.finalized_features.iter();
    let finalized: Vec<_> = finalized
        .map(|feature| (&*feature.name, feature.max_version_level))
        .collect();
    let expected = [
        ("metadata.version", 30),
        ("eligible.leader.replicas.version", 1),
        ("group.version", 1),
        ("share.version", 1),
        ("streams.version", 1),
        ("transaction.version", 2),
        ("kraft.version", 1),
    ];
    assert_eq!(finalized, expected);
    let supported = response.supported_features.iter();
    let supported: Vec<_> = supported
        .map(|feature| (&*feature.name, feature.min_version, feature.max_version))
        .collect();
    let expected = [
        ("eligible.leader.replicas.version", 0, 1),
        ("group.version", 0, 1),
        ("kraft.version", 0, 1),
        ("metadata.version", 7, 33),
        ("share.version", 0, 2),
        ("streams.version", 0, 1),
        ("transaction.version", 0, 2),
    ];
    assert_eq!(supported, expected);
}

#[test]
fn requests_for_acls_fail_without_an_authorizer() {
    let mut node = node();
    let off = ErrorCode::SECURITY_DISABLED;
    let request = DescribeAclsRequest {
        resource_type_filter: 1,
        operation: 1,
        permission_type: 1,
        ..DescribeAclsRequest::default()
    };
    let response = node.ask(3, &request);
    let described = response.read(DescribeAclsResponse::decode);
    let message = described.error_message.as_deref();
    assert_eq!(described.error_code, off);
    assert_eq!(message, Some("No Authorizer is configured on the broker"));

    let creation = AclCreation {
        resource_type: 2,
        operation: 3,
        permission_type: 3,
        ..AclCreation::default()
    };
    let request = CreateAclsRequest {
        creations: vec![creation; 2],
        ..CreateAclsRequest::default()
    };
    let response = node.ask(3, &request);
    let created = response.read(CreateAclsResponse::decode).results;
    let codes: Vec<_> = created.iter().map(|result| result.error_code).collect();
    assert_eq!(codes, [off, off]);

    let filter = DeleteAclsFilter {
        resource_type_filter: 1,
        operation: 1,
        permission_type: 1,
        ..DeleteAclsFilter::default()
    };
    let request = DeleteAclsRequest {
        filters: vec![filter],
        ..DeleteAclsRequest::default()
    };
    let response = node.ask(3, &request);
    let deleted = response.read(DeleteAclsResponse::decode).filter_results;
    let codes: Vec<_> = deleted.iter().map(|result| result.error_code).collect();
    assert_eq!(codes, [off]);
}

#[test]
fn no_transactions_are_listed_and_unknown_states_are_reported() {
    let mut node = node();
    let request = ListTransactionsRequest {
        state_filters: ["Nope", "Ongoing", "ongoing", "Nope"]
            .map(Into::into)
            .to_vec(),
        ..ListTransactionsRequest::default()
    };
    let response = node.ask(2, &request);
    let listed = response.read(ListTransactionsResponse::decode);
    assert_eq!(listed.unknown_state_filters, ["Nope", "ongoing"]);
    assert!(listed.error_code.is_none() && listed.transaction_states.is_empty());
}

/// Covers: KIP-584, KIP-853. `kafka-features.sh downgrade --release-version` sends all features, also
/// `kraft.version`, which has that level already.
#[test]
fn a_downgrade_names_the_feature_that_prevents_it() {
    const SAFE_DOWNGRADE: i8 = 2;
    let update = |(name, level): (&'static str, i16)| FeatureUpdateKey {
        feature: name.into(),
        max_version_level: level,
        upgrade_type: SAFE_DOWNGRADE,
        ..FeatureUpdateKey::default()
    };
    let levels = [("kraft.version", 1), ("metadata.version", 29)];
    let request = UpdateFeaturesRequest {
        timeout_ms: 1000,
        feature_updates: levels.map(update).to_vec(),
        ..UpdateFeaturesRequest::default()
    };
    let response = node().ask(2, &request);
    let response = response.read(UpdateFeaturesResponse::decode);
    assert_eq!(response.error_code, ErrorCode::INVALID_UPDATE_VERSION);
    assert_eq!(
        response.error_message.unwrap_or_default(),
        "The update failed for all features since the following feature had an error: Unsupported \
         metadata.version downgrade from 30 to 29. Refusing to perform the requested downgrade because it \
         might delete metadata information."
    );
}

/// Covers: KIP-919.
#[test]
fn controllers_are_described_only_if_they_can_register() {
    for (version, expected) in [
        ("3.6-IV2", ErrorCode::UNSUPPORTED_VERSION),
        ("3.7-IV0", ErrorCode::NONE),
    ] {
        let disk: Arc<dyn FileSystem> = Arc::new(MemoryFileSystem::new());
        // The cluster id is that of every `TestNode`.
        let cluster_id = Some("4L6g3nShT-eMCtK--X86sw");
        ottla_node::open_storage(&disk, &config(&[]), cluster_id, WallMs(0), 1).expect("a format");
        let bootstrap = Bootstrap::for_version(version.parse().expect("a version"));
        let records = bootstrap
            .records()
            .iter()
            .map(|it| it.encode().expect("a record"));
        snapshot::write_bootstrap(&*disk, Path::new("/data"), records.collect(), WallMs(0))
            .expect("a file");
        let mut node = TestNode::start(disk, config(&[])).expect("a start");
        for (endpoint_type, expected) in [(1, ErrorCode::NONE), (2, expected)] {
            node.use_controller_listener(endpoint_type == 2);
            let request = DescribeClusterRequest {
                endpoint_type,
                ..DescribeClusterRequest::default()
            };
            let response = node.ask(2, &request);
            let code = response.read(DescribeClusterResponse::decode).error_code;
            assert_eq!(code, expected, "{version}");
        }
    }
}

#[test]
fn the_refusal_of_a_group_setting_names_the_allowed_values() {
    let mut node = node();
    for (key, value, rule) in [
        (
            "consumer.session.timeout.ms",
            "10",
            "must be in the range 45000 to 60000 inclusive.",
        ),
        (
            "share.delivery.count.limit",
            "11",
            "must be in the range 2 to 10 inclusive.",
        ),
        (
            "streams.assignment.interval.ms",
            "15001",
            "must be in the range 0 to 15000 inclusive.",
        ),
        (
            "streams.num.standby.replicas",
            "3",
            "must be less than or equal to 2",
        ),
        (
            "streams.num.warmup.replicas",
            "21",
            "must be less than or equal to 20",
        ),
        (
            "streams.task.offset.interval.ms",
            "1",
            "must be greater than or equal to 15000",
        ),
        (
            "streams.assignor.name",
            "Sticky",
            "'Sticky' is not a registered task assignor. Registered assignors are: [sticky].",
        ),
        (
            "streams.rack.aware.assignment.tags",
            "a,,a",
            "must not contain duplicate tag keys.",
        ),
    ] {
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: 32,
                resource_name: "group".into(),
                configs: vec![AlterableConfig {
                    name: key.into(),
                    value: Some(value.into()),
                    ..AlterableConfig::default()
                }],
                ..AlterConfigsResource::default()
            }],
            ..IncrementalAlterConfigsRequest::default()
        };
        let response = node.ask(1, &request);
        let result = &response
            .read(IncrementalAlterConfigsResponse::decode)
            .responses[0];
        assert_eq!(result.error_code, ErrorCode::INVALID_CONFIG, "{key}");
        assert_eq!(
            result.error_message.as_deref(),
            Some(&*format!("{key} {rule}"))
        );
    }
}

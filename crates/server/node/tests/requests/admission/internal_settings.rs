//! The rights that Ottla's internal topic settings need, in every request that can change a topic's settings.

use std::sync::atomic::Ordering;

use ottla_node::{Operation, Resource};
use ottla_testkit::TestNode;
use ottla_types::ErrorCode;

use super::node;
use ottla_protocol::messages::{
    self as m, alter_configs_request as legacy, incremental_alter_configs_request as incremental,
    streams_group_heartbeat_request::{KeyValue, Subtopology, TopicInfo, Topology},
};

type Grant = (Operation, Resource<'static>);

const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const OK: ErrorCode = ErrorCode::NONE;
const DENIED: ErrorCode = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
const ALTER_CLUSTER: Grant = (Operation::Alter, Resource::Cluster);
const TENANT: [Grant; 5] = [
    (Operation::Create, Resource::Topic("new")),
    (Operation::Describe, Resource::Topic("new")),
    (Operation::Describe, Resource::Topic("orders")),
    (Operation::AlterConfigs, Resource::Topic("orders")),
    (Operation::Read, Resource::Group("app")),
];
const OF_CLUSTER: [(&str, &str); 5] = [
    ("ottla.restore.in.progress", "true"),
    ("ottla.restore.source", "version=1"),
    ("ottla.restore.schema.id.floor", "5"),
    ("ottla.mirror.state", "sealed"),
    ("ottla.mirror.link", "a:1:keep:b"),
];

fn tenant(further: &[Grant]) -> TestNode {
    let (node, rules) = node(&[&TENANT, further].concat());
    rules.is_on.store(true, Ordering::Relaxed);
    node
}

fn value(node: &TestNode, key: &str) -> Option<String> {
    let (image, kind) = (
        node.node().image(),
        ottla_metadata::state::ConfigKind::TOPIC,
    );
    image.configs().value(kind, "orders", key).map(Into::into)
}

fn replace(node: &mut TestNode, settings: &[(&str, &str)]) -> ErrorCode {
    let configs = settings
        .iter()
        .map(|&(key, value)| legacy::AlterableConfig {
            name: key.into(),
            value: Some(value.into()),
            ..Default::default()
        });
    let resource = legacy::AlterConfigsResource {
        resource_type: 2,
        resource_name: "orders".into(),
        configs: configs.collect(),
        ..Default::default()
    };
    let response = node.ask(
        2,
        &m::AlterConfigsRequest {
            resources: vec![resource],
            ..Default::default()
        },
    );
    response.read(m::AlterConfigsResponse::decode).responses[0].error_code
}

/// Deletes a setting. The request has a value too, which must not pass for a repetition.
fn delete(node: &mut TestNode, setting: (&str, &str)) -> ErrorCode {
    alter(node, DELETE, &[setting])
}

fn alter(node: &mut TestNode, config_operation: i8, settings: &[(&str, &str)]) -> ErrorCode {
    let configs = settings
        .iter()
        .map(|&(key, value)| incremental::AlterableConfig {
            name: key.into(),
            config_operation,
            value: Some(value.into()),
            ..Default::default()
        });
    let resource = incremental::AlterConfigsResource {
        resource_type: 2,
        resource_name: "orders".into(),
        configs: configs.collect(),
        ..Default::default()
    };
    let response = node.ask(
        1,
        &m::IncrementalAlterConfigsRequest {
            resources: vec![resource],
            ..Default::default()
        },
    );
    response
        .read(m::IncrementalAlterConfigsResponse::decode)
        .responses[0]
        .error_code
}

fn join_streams_group(node: &mut TestNode, (key, value): (&str, &str)) -> ErrorCode {
    let setting = KeyValue {
        key: key.into(),
        value: value.into(),
        ..Default::default()
    };
    let changelog = TopicInfo {
        name: "new".into(),
        topic_configs: vec![setting],
        ..Default::default()
    };
    let part = Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec!["orders".into()],
        state_changelog_topics: vec![changelog],
        ..Default::default()
    };
    let request = m::StreamsGroupHeartbeatRequest {
        group_id: "app".into(),
        member_id: "m".into(),
        rebalance_timeout_ms: 60_000,
        process_id: Some("p".into()),
        topology: Some(Topology {
            subtopologies: vec![part],
            ..Default::default()
        }),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        ..Default::default()
    };
    let response = node.ask(0, &request);
    response
        .read(m::StreamsGroupHeartbeatResponse::decode)
        .error_code
}

#[test]
fn the_state_of_restores_and_links_needs_alter_on_the_cluster() {
    for setting @ (key, text) in OF_CLUSTER {
        for (further, code, of_streams) in [
            (&[][..], DENIED, ErrorCode::STREAMS_INVALID_TOPOLOGY),
            (&[ALTER_CLUSTER], OK, OK),
        ] {
            let mut node = tenant(further);
            assert_eq!(node.create_topic("new", 1, &[setting]).error_code, code);
            assert_eq!(join_streams_group(&mut node, setting), of_streams);
            assert_eq!(
                node.node().image().topics().id_of("new").is_some(),
                code == OK
            );
            assert_eq!(node.configure((2, "orders"), key, text), code);
            assert_eq!(delete(&mut node, setting), OK);
            assert_eq!(replace(&mut node, &[setting]), code);
            assert_eq!(value(&node, key).is_some(), code == OK, "{key}");
        }
    }
}

#[test]
fn a_tenant_changes_other_settings_but_cannot_remove_internal_ones() {
    for setting @ (key, text) in OF_CLUSTER {
        let (mut node, rules) = node(&TENANT);
        assert_eq!(node.configure((2, "orders"), key, text), OK);
        rules.is_on.store(true, Ordering::Relaxed);
        assert_eq!(delete(&mut node, setting), DENIED);
        assert_eq!(node.configure((2, "orders"), key, text), OK);
        assert_eq!(replace(&mut node, &[setting, ("flush.ms", "5")]), OK);
        assert_eq!(replace(&mut node, &[("flush.ms", "6")]), OK);
        assert_eq!(value(&node, "flush.ms").as_deref(), Some("6"));
        assert_eq!(value(&node, key).as_deref(), Some(text));
    }
}

#[test]
fn the_marks_of_a_new_topic_need_alter_configs_on_it() {
    for setting in [
        ("ottla.topic.owner", "mirror"),
        ("ottla.schema.registry.highest.id", "5"),
    ] {
        let refused = tenant(&[]).create_topic("new", 1, &[setting]);
        assert_eq!(refused.error_code, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
        let message = format!(
            "The setting {} needs the right AlterConfigs on the topic.",
            setting.0
        );
        assert_eq!(refused.error_message.as_deref(), Some(&*message));
        let mut node = tenant(&[(Operation::AlterConfigs, Resource::Topic("new"))]);
        assert_eq!(node.create_topic("new", 1, &[setting]).error_code, OK);
    }
}

#[test]
fn a_suspended_retention_survives_a_repetition_and_yields_to_a_choice() {
    let note @ (key, text) = ("ottla.restore.source", "version=1 retention.ms=5");
    let unlimited = ("retention.ms", "-1");
    let (mut node, rules) = node(&TENANT);
    assert_eq!(alter(&mut node, SET, &[note, unlimited]), OK);
    rules.is_on.store(true, Ordering::Relaxed);
    assert_eq!(alter(&mut node, SET, &[note, unlimited]), OK);
    assert_eq!(replace(&mut node, &[note, unlimited]), OK);
    assert_eq!(value(&node, key).as_deref(), Some(text));
    assert_eq!(replace(&mut node, &[unlimited]), OK);
    assert_eq!(value(&node, key).as_deref(), Some("version=1"));
}

#[test]
fn an_append_is_no_repetition() {
    let setting = ("ottla.mirror.state", "copy");
    assert_eq!(alter(&mut tenant(&[]), APPEND, &[setting]), DENIED);
}

//! Groups of Kafka Streams (KIP-1071), from the first heartbeat to the tasks.

use std::{sync::Arc, time::Duration};

use ottla_protocol::messages::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
    streams_group_heartbeat_request::{CopartitionGroup, Subtopology, TopicInfo, Topology},
};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{TestNode, config};
use ottla_types::ErrorCode;

const MISSING_INTERNAL_TOPICS: i8 = 3;

/// An application with one store, which keeps its changes in a topic.
fn topology(replication_factor: i16) -> Topology<'static> {
    let changelog = TopicInfo {
        name: "app-store-changelog".into(),
        replication_factor,
        ..TopicInfo::default()
    };
    let part = Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec!["orders".into()],
        state_changelog_topics: vec![changelog],
        ..Subtopology::default()
    };
    Topology {
        subtopologies: vec![part],
        ..Topology::default()
    }
}

struct Beat {
    epoch: i32,
    statuses: Vec<(i8, String)>,
    tasks: Vec<i32>,
}

impl Beat {
    /// The status messages about missing internal topics.
    fn missing_topics(&self) -> Option<&str> {
        let mut statuses = self.statuses.iter();
        let status = statuses.find(|(code, _)| *code == MISSING_INTERNAL_TOPICS)?;
        Some(&status.1)
    }
}

fn beat(node: &mut TestNode, epoch: i32, topology: Option<Topology<'static>>) -> Beat {
    let tasks = (epoch == 0).then(Vec::new);
    let request = StreamsGroupHeartbeatRequest {
        group_id: "app".into(),
        member_id: "m".into(),
        member_epoch: epoch,
        rebalance_timeout_ms: if epoch == 0 { 60_000 } else { -1 },
        process_id: (epoch == 0).then(|| "p".into()),
        topology,
        active_tasks: tasks.clone(),
        standby_tasks: tasks.clone(),
        warmup_tasks: tasks,
        ..StreamsGroupHeartbeatRequest::default()
    };
    let response = node.ask(0, &request);
    let response = response.read(StreamsGroupHeartbeatResponse::decode);
    assert_eq!(response.error_code, ErrorCode::NONE, "{response:?}");
    let statuses = response.status.iter().flatten();
    let statuses = statuses.map(|it| (it.status_code, it.status_detail.to_string()));
    let tasks = response.active_tasks.iter().flatten();
    Beat {
        epoch: response.member_epoch,
        statuses: statuses.collect(),
        tasks: tasks.flat_map(|task| task.partitions.clone()).collect(),
    }
}

fn node() -> TestNode {
    let disk = Arc::new(MemoryFileSystem::new());
    let mut node = TestNode::start(disk, config(&[])).expect("a start");
    node.create_topic("orders", 2, &[]);
    node.find_coordinator("app");
    node
}

#[test]
fn a_member_gets_its_tasks_once_the_topics_of_the_stores_exist() {
    let mut node = node();
    let mut last = beat(&mut node, 0, Some(topology(1)));
    assert!(last.missing_topics().is_some());
    for _ in 0..5 {
        node.advance(Duration::from_secs(2));
        last = beat(&mut node, last.epoch, None);
        if !last.tasks.is_empty() {
            break;
        }
    }
    assert_eq!(last.tasks, [0, 1]);
    let image = node.node().image();
    let changelog = image.topics().by_name("app-store-changelog");
    assert_eq!(changelog.expect("a topic").partitions.len(), 2);
}

/// An application that repartitions `clicks`, joins it with `orders`, and aggregates the result by another key.
fn join_and_aggregate() -> Topology<'static> {
    let internal = |name: &'static str| {
        vec![TopicInfo {
            name: name.into(),
            replication_factor: 1,
            ..TopicInfo::default()
        }]
    };
    let repartition = Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec!["clicks".into()],
        repartition_sink_topics: vec!["joined".into()],
        ..Subtopology::default()
    };
    let join = Subtopology {
        subtopology_id: "1".into(),
        source_topics: vec!["orders".into()],
        repartition_source_topics: internal("joined"),
        repartition_sink_topics: vec!["grouped".into()],
        copartition_groups: vec![CopartitionGroup {
            source_topics: vec![0],
            repartition_source_topics: vec![0],
            ..CopartitionGroup::default()
        }],
        ..Subtopology::default()
    };
    let aggregate = Subtopology {
        subtopology_id: "2".into(),
        repartition_source_topics: internal("grouped"),
        state_changelog_topics: internal("changelog"),
        ..Subtopology::default()
    };
    Topology {
        subtopologies: vec![repartition, join, aggregate],
        ..Topology::default()
    }
}

#[test]
fn a_repartition_topic_that_is_created_late_fits_the_existing_changelog() {
    let mut node = node();
    for (name, count) in [("clicks", 4), ("joined", 2), ("changelog", 4)] {
        node.create_topic(name, count, &[]);
    }
    let first = beat(&mut node, 0, Some(join_and_aggregate()));
    assert!(first.missing_topics().is_some(), "{:?}", first.statuses);
    node.advance(Duration::from_secs(2));
    let image = node.node().image();
    let grouped = image.topics().by_name("grouped");
    assert_eq!(grouped.expect("a topic").partitions.len(), 4);
}

#[test]
fn a_member_hears_why_the_topics_of_the_stores_are_not_created() {
    let mut node = node();
    let first = beat(&mut node, 0, Some(topology(3)));
    let next = beat(&mut node, first.epoch, None);
    let detail = next.missing_topics().expect("a status");
    let start =
        "Internal topics are missing: app-store-changelog; Creation failed: app-store-changelog (";
    assert!(detail.starts_with(start), "{detail}");
    assert!(detail.contains("replication factor"), "{detail}");
}

#[test]
fn version_1_tells_a_member_the_settings_of_its_group() {
    let mut node = node();
    let request = StreamsGroupHeartbeatRequest {
        group_id: "app".into(),
        member_id: "m".into(),
        rebalance_timeout_ms: 60_000,
        topology: Some(topology(1)),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        ..StreamsGroupHeartbeatRequest::default()
    };
    let response = node.ask(1, &request);
    let response = response.read(StreamsGroupHeartbeatResponse::decode);
    assert!(response.error_code.is_none(), "{response:?}");
    let told = (
        response.task_offset_interval_ms,
        response.acceptable_recovery_lag,
    );
    assert_eq!(told, (60_000, 10_000));
}

#[test]
fn the_tasks_of_a_long_chain_of_subtopologies_are_counted_and_limited() {
    let link = |index: i32| Subtopology {
        subtopology_id: format!("subtopology-{index}").into(),
        repartition_source_topics: vec![TopicInfo {
            name: format!("repartition-{index}").into(),
            partitions: if index == 0 { 11 } else { 0 },
            ..TopicInfo::default()
        }],
        repartition_sink_topics: vec![format!("repartition-{}", index + 1).into()],
        ..Subtopology::default()
    };
    let topology = Topology {
        subtopologies: (0..5_000).map(link).collect(),
        ..Topology::default()
    };
    let statuses = beat(&mut node(), 0, Some(topology)).statuses;
    assert!(
        statuses
            .iter()
            .any(|(_, text)| text.contains("55000 tasks")),
        "{statuses:?}"
    );
}

#[test]
fn refusals_before_the_offsets_topic_exists_are_those_of_apache_kafka() {
    let disk = Arc::new(MemoryFileSystem::new());
    let mut node = TestNode::start(disk, config(&[])).expect("a start");
    let mut refusal = |source: String| {
        let mut topology = topology(1);
        topology.subtopologies[0].source_topics = vec![source.into()];
        let request = StreamsGroupHeartbeatRequest {
            group_id: "app".into(),
            member_id: "m".into(),
            topology: Some(topology),
            ..StreamsGroupHeartbeatRequest::default()
        };
        let response = node.ask(0, &request);
        let response = response.read(StreamsGroupHeartbeatResponse::decode);
        (
            response.error_code,
            response.error_message.map(String::from),
        )
    };
    assert_eq!(refusal("t".into()), (ErrorCode::NOT_COORDINATOR, None));
    // The message must fit into a string of the protocol.
    let (code, message) = refusal("t".repeat(32_767));
    assert_eq!(code, ErrorCode::STREAMS_INVALID_TOPOLOGY);
    assert!(message.is_some_and(|it| it.starts_with("Topic names ttt")));
}

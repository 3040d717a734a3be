//! Deletion, undelete and purge in a cluster whose brokers miss some of them.

use std::time::Duration;

use ottla_protocol::{
    broker::deleted_topics::{Action, KeptCopy, Undelete},
    messages::{
        DeleteTopicsRequest, OffsetCommitRequest, OffsetCommitResponse, OffsetFetchRequest,
        OffsetFetchResponse,
        offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
    },
};
use ottla_testkit::{
    undelete::{self, VERSION},
    world::Cluster,
};
use ottla_types::{ErrorCode, PartitionIndex, TopicId};

use crate::{
    OK, capture,
    deleted_topics::{RETENTION, strays},
};

fn cluster() -> Cluster {
    let mut cluster = Cluster::separate(2, 1, &[RETENTION]);
    cluster.create_topic("t", &[1, 2], &[]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    cluster
}

pub(crate) fn delete(cluster: &mut Cluster, broker: i32) -> TopicId {
    let id = cluster.image().topics().id_of("t").expect("a topic");
    let request = DeleteTopicsRequest {
        topic_names: vec!["t".into()],
        timeout_ms: 5000,
        ..Default::default()
    };
    cluster.ask(broker, VERSION, &request);
    id
}

pub(crate) fn copies(cluster: &mut Cluster, id: TopicId, brokers: &[i32]) -> Vec<KeptCopy> {
    let topics = brokers
        .iter()
        .flat_map(|it| undelete::topics(&cluster.ask(*it, VERSION, &undelete::question(id))));
    topics.flat_map(|it| it.copies).collect()
}

fn change(cluster: &mut Cluster, broker: i32, id: TopicId, action: Action) -> ErrorCode {
    undelete::outcome(&cluster.ask(broker, VERSION, &undelete::change(id, action))).error
}

fn restart(cluster: &mut Cluster, id: i32) {
    cluster.start(id);
    cluster.run_for(Duration::from_secs(1));
    cluster.wait_until("the broker serves", |it| it.node(id).quorum().is_running());
}

fn expect_everywhere(cluster: &mut Cluster, id: TopicId, name: &str, values: &[&str]) {
    cluster.wait_until("both are in sync", |it| it.isr(name) == [1, 2]);
    assert_eq!(change(cluster, 1, id, Action::Open), OK);
    assert_eq!(cluster.produce(name, &["last"]), OK);
    for broker in [1, 2] {
        assert_eq!(cluster.values(broker, name), [values, &["last"]].concat());
        assert!(strays(cluster.disk(broker)).is_empty(), "{broker}");
    }
}

#[test]
fn a_broker_that_misses_the_deletion_and_the_undelete_follows() {
    let _capture = capture();
    for (name, is_paused) in [("t", false), ("u", false), ("t", true), ("u", true)] {
        let mut cluster = cluster();
        if is_paused {
            cluster.pause(2, Duration::from_secs(20));
        } else {
            cluster.kill(2);
        }
        assert_eq!(cluster.produce("t", &["b"]), OK);
        let id = delete(&mut cluster, 1);
        if name != "t" {
            cluster.create_topic("t", &[1, 2], &[]);
        }
        let action = undelete::lossless(name, copies(&mut cluster, id, &[1]));
        assert_eq!(change(&mut cluster, 1, id, action), OK);
        if !is_paused {
            restart(&mut cluster, 2);
        }
        expect_everywhere(&mut cluster, id, name, &["a", "b"]);
    }
}

#[test]
fn a_short_copy_leads_only_with_consent() {
    let _capture = capture();
    for has_consent in [false, true] {
        let mut cluster = cluster();
        cluster.stop(1);
        assert_eq!(cluster.produce("t", &["b"]), OK);
        let id = delete(&mut cluster, 2);
        restart(&mut cluster, 1);
        let mut terms = Undelete {
            name: "t".to_owned(),
            copies: copies(&mut cluster, id, &[1]),
            ..Undelete::default()
        };
        let refusal = change(&mut cluster, 1, id, Action::Undelete(terms.clone()));
        assert_eq!(refusal, ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE);
        if has_consent {
            terms.accept_loss.push(PartitionIndex(0));
        } else {
            terms.copies = copies(&mut cluster, id, &[1, 2]);
        }
        assert_eq!(change(&mut cluster, 1, id, Action::Undelete(terms)), OK);
        expect_everywhere(
            &mut cluster,
            id,
            "t",
            if has_consent { &["a"] } else { &["a", "b"] },
        );
    }
}

#[test]
fn a_deletion_and_a_purge_reach_a_broker_through_a_snapshot() {
    let _capture = capture();
    for is_purged in [false, true] {
        let settings = [RETENTION, ("internal.metadata.log.segment.bytes", "20000")];
        let mut cluster = Cluster::separate(2, 1, &settings);
        cluster.create_topic("t", &[2], &[]);
        assert_eq!(cluster.produce("t", &["a"]), OK);
        cluster.kill(2);
        let id = delete(&mut cluster, 1);
        if is_purged {
            assert_eq!(change(&mut cluster, 1, id, Action::Purge), OK);
        }
        for _ in 0..10 {
            cluster.configure(None, &[("plugin.setting", &"x".repeat(15_000))]);
        }
        restart(&mut cluster, 2);
        assert_eq!(strays(cluster.disk(2)).len(), usize::from(!is_purged));
        if !is_purged {
            let action = undelete::lossless("t", copies(&mut cluster, id, &[2]));
            assert_eq!(change(&mut cluster, 2, id, action), OK);
            cluster.wait_until("the record is back", |it| it.values(2, "t") == ["a"]);
        }
    }
}

#[test]
fn an_offset_without_a_topic_id_follows_a_deletion_that_its_coordinator_has_missed() {
    let _capture = capture();
    let settings = [RETENTION, ("offsets.topic.num.partitions", "1")];
    let mut cluster = Cluster::separate(2, 1, &settings);
    cluster.create_topic("t", &[1], &[]);
    cluster.create_topic(ottla_node::OFFSETS_TOPIC, &[2], &[]);
    cluster.run_for(Duration::from_secs(1));
    // The record of an offset with its own retention has no topic id.
    let commit = |offset| OffsetCommitRequest {
        group_id: "g".into(),
        retention_time_ms: 86_400_000,
        topics: vec![OffsetCommitRequestTopic {
            name: "t".into(),
            partitions: vec![OffsetCommitRequestPartition {
                committed_offset: offset,
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    };
    let offsets_after_restart = |cluster: &mut Cluster| {
        restart(cluster, 2);
        cluster.run_for(Duration::from_secs(1));
        let request = OffsetFetchRequest {
            group_id: "g".into(),
            topics: None,
            ..Default::default()
        };
        let response = cluster.ask(2, 3, &request);
        let topics = response.read(OffsetFetchResponse::decode).topics;
        let offsets = topics
            .iter()
            .map(|it| format!("{}={}", it.name, it.partitions[0].committed_offset));
        Vec::from_iter(offsets)
    };
    let response = cluster.ask(2, 2, &commit(7));
    let topics = response.read(OffsetCommitResponse::decode).topics;
    assert_eq!(topics[0].partitions[0].error_code, OK);
    cluster.stop(2);
    let id = delete(&mut cluster, 1);
    cluster.create_topic("t", &[1], &[]);
    let action = undelete::lossless("u", copies(&mut cluster, id, &[1]));
    assert_eq!(change(&mut cluster, 1, id, action), OK);
    assert_eq!(offsets_after_restart(&mut cluster), ["u=7"]);

    // An offset in the newer topic of that name stays there.
    cluster.ask(2, 2, &commit(3));
    cluster.stop(2);
    assert_eq!(offsets_after_restart(&mut cluster), ["t=3", "u=7"]);
}

#[test]
fn the_controller_tells_its_retention_and_notes_a_loss_only_in_a_closed_topic() {
    let _capture = capture();
    let mut cluster = cluster();
    let id = delete(&mut cluster, 1);
    let steps = [
        (Action::Describe, false),
        (
            undelete::lossless("t", copies(&mut cluster, id, &[1, 2])),
            true,
        ),
        (Action::Open, false),
    ];
    for (action, is_closed) in steps {
        assert_eq!(change(&mut cluster, 1, id, action), OK);
        let outcome =
            undelete::outcome(&cluster.ask(1, VERSION, &undelete::change(id, Action::Describe)));
        assert_eq!(
            (outcome.is_closed, outcome.retention_ms),
            (is_closed, 3_600_000)
        );
        assert_eq!(
            change(&mut cluster, 1, id, Action::NoteLoss) == OK,
            is_closed
        );
    }
    let topics = undelete::topics(&cluster.ask(1, VERSION, &undelete::question(id)));
    assert!(topics[0].is_open && topics[0].may_lack_records);
}

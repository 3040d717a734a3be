//! Groups and offsets with rights on only some topics.

use std::{collections::BTreeSet, time::Duration};

use ottla_protocol::messages::{self as m, consumer_group_heartbeat_request::TopicPartitions};
use ottla_testkit::TestNode;

use super::{alice_with, codes, exists, id_of, log_in, start};

/// A member of the consumer group `g` that subscribes to `t` and `u` by a pattern.
#[derive(Default)]
struct Member {
    epoch: i32,
    owned: Vec<TopicPartitions<'static>>,
}

impl Member {
    /// Sends a heartbeat as `user`. Returns the topics of the assignment.
    fn beat(&mut self, node: &mut TestNode, user: &str) -> BTreeSet<&'static str> {
        log_in(node, user);
        let response = ask!(node, 1, ConsumerGroupHeartbeatRequest {
            group_id: "g".into(),
            member_id: user.into(),
            member_epoch: self.epoch,
            rebalance_timeout_ms: 60_000,
            subscribed_topic_regex: Some("[tu]".into()),
            topic_partitions: Some(self.owned.clone()),
        } => ConsumerGroupHeartbeatResponse);
        assert_eq!(codes(&response), [0]);
        self.epoch = response.member_epoch;
        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.into_iter();
            let topics = topics.map(|it| TopicPartitions {
                topic_id: it.topic_id,
                partitions: it.partitions,
                ..TopicPartitions::default()
            });
            self.owned = topics.collect();
        }
        let is_owned = |name: &&str| self.owned.iter().any(|it| it.topic_id == id_of(node, name));
        ["t", "u"].into_iter().filter(is_owned).collect()
    }
}

#[test]
fn a_pattern_gives_each_member_only_the_topics_that_it_may_describe() {
    for order in [["admin", "alice"], ["alice", "admin"]] {
        let node = &mut start(&[]);
        alice_with(node, &["ALLOW READ GROUP g", "ALLOW DESCRIBE TOPIC u"]);
        let mut members = order.map(|user| (user, Member::default(), BTreeSet::new()));
        for round in 0..12 {
            // The second member joins when the pattern is resolved.
            for (user, member, topics) in &mut members[..if round < 3 { 1 } else { 2 }] {
                *topics = member.beat(node, user);
                assert!(*user == "admin" || !topics.contains("t"), "{order:?}");
            }
            node.advance(Duration::from_secs(3));
        }
        for (user, _, topics) in &members {
            assert_eq!(
                *topics,
                [if *user == "admin" { "t" } else { "u" }].into(),
                "{order:?}"
            );
        }

        alice_with(node, &["ALLOW READ GROUP g", "ALLOW DESCRIBE TOPIC u"]);
        let group_ids = vec!["g".into()];
        let described = ask!(node, 1, ConsumerGroupDescribeRequest { group_ids } => ConsumerGroupDescribeResponse);
        assert_eq!(
            (codes(&described), described.groups[0].members.len()),
            (vec![29], 0)
        );

        alice_with(node, &["ALLOW READ GROUP g"]);
        let (_, alice, _) = members
            .iter_mut()
            .find(|it| it.0 == "alice")
            .expect("Alice");
        assert_eq!(alice.beat(node, "alice"), BTreeSet::new());
    }
}

#[test]
fn a_subscription_with_one_forbidden_name_adds_no_member() {
    let node = &mut start(&[]);
    alice_with(node, &["ALLOW READ GROUP g", "ALLOW DESCRIBE TOPIC t"]);
    let response = ask!(node, 1, ConsumerGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: "m".into(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec!["t".into(), "u".into()]),
        topic_partitions: Some(Vec::new()),
    } => ConsumerGroupHeartbeatResponse);
    assert_eq!(codes(&response), [29]);
    assert!(
        ask!(node, 5, ListGroupsRequest {} => ListGroupsResponse)
            .groups
            .is_empty()
    );
}

#[test]
fn listings_and_offsets_leave_out_what_may_not_be_described() {
    let node = &mut start(&[]);
    assert!(node.commit("g", "t", 0, 1).is_none() && node.commit("g", "u", 0, 1).is_none());
    alice_with(node, &[]);
    let groups = ask!(node, 5, ListGroupsRequest {} => ListGroupsResponse);
    assert_eq!((codes(&groups), groups.groups.len()), (vec![0], 0));
    assert!(
        ask!(node, 12, MetadataRequest { topics: None } => MetadataResponse)
            .topics
            .is_empty()
    );

    alice_with(node, &["ALLOW DELETE GROUP g", "ALLOW DESCRIBE TOPIC t"]);
    let fetched = ask!(node, 7, OffsetFetchRequest { group_id: "g".into(), topics: None } => OffsetFetchResponse);
    assert_eq!(
        Vec::from_iter(fetched.topics.iter().map(|it| &*it.name)),
        ["t"]
    );
    let deleted = ask!(node, 0, OffsetDeleteRequest {
        group_id: "g".into(),
        topics: vec![with!(offset_delete_request::OffsetDeleteRequestTopic {
            name: "t".into(),
            partitions: vec![Default::default()],
        })],
    } => OffsetDeleteResponse);
    assert_eq!(codes(&deleted), [0, 29]);
}

#[test]
fn a_share_fetch_without_the_topic_opens_its_session() {
    let node = &mut start(&[]);
    alice_with(node, &["ALLOW READ GROUP g"]);
    let response = ask!(node, 1, ShareFetchRequest {
        group_id: Some("g".into()),
        member_id: Some("m".into()),
        topics: vec![with!(share_fetch_request::FetchTopic {
            topic_id: id_of(node, "t"),
            partitions: vec![Default::default()],
        })],
    } => ShareFetchResponse);
    assert_eq!(
        (
            response.error_code.0,
            response.responses[0].partitions[0].error_code.0
        ),
        (0, 29)
    );
}

#[test]
fn a_streams_member_is_told_that_it_may_not_create_its_topics() {
    let node = &mut start(&[]);
    alice_with(node, &["ALLOW READ GROUP g", "ALLOW DESCRIBE TOPIC *"]);
    let joined = ask!(node, 0, StreamsGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: "m".into(),
        rebalance_timeout_ms: 60_000,
        process_id: Some("p".into()),
        topology: Some(with!(streams_group_heartbeat_request::Topology {
            subtopologies: vec![with!(streams_group_heartbeat_request::Subtopology {
                subtopology_id: "0".into(),
                source_topics: vec!["t".into()],
                state_changelog_topics: vec![with!(streams_group_heartbeat_request::TopicInfo { name: "log".into() })],
            })],
        })),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
    } => StreamsGroupHeartbeatResponse);
    let mut statuses = joined.status.iter().flatten();
    let status = statuses.find(|it| it.status_code == 3).expect("a status");
    assert_eq!(
        status.status_detail,
        "Internal topics are missing: log; Unauthorized to CREATE on topics log."
    );
    assert!(joined.error_code.is_none() && !exists(node, "log"));
}

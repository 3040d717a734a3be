//! Groups of the newer protocol (KIP-848), from a heartbeat to the assignment.

use std::{sync::Arc, time::Duration};

use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse, LeaveGroupRequest, LeaveGroupResponse,
    consumer_group_heartbeat_request::TopicPartitions, leave_group_request::MemberIdentity,
};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{TestNode, config};
use ottla_types::ErrorCode;

const OK: ErrorCode = ErrorCode::NONE;

fn node() -> (MemoryFileSystem, TestNode) {
    let disk = MemoryFileSystem::new();
    let mut node = TestNode::start(Arc::new(disk.clone()), config(&[])).expect("a start");
    node.create_topic("orders", 4, &[]);
    node.find_coordinator("g");
    (disk, node)
}

/// A member of the group `g`.
struct Member {
    id: &'static str,
    epoch: i32,
    owned: Vec<i32>,
    regex: Option<&'static str>,
}

impl Member {
    const fn new(id: &'static str) -> Self {
        Self {
            id,
            epoch: 0,
            owned: Vec::new(),
            regex: None,
        }
    }

    /// Sends a heartbeat, and takes the assignment. Returns the error code.
    fn beat(&mut self, node: &mut TestNode) -> ErrorCode {
        let topic_id = node.node().image().topics().id_of("orders");
        let owned = TopicPartitions {
            topic_id: topic_id.expect("a topic"),
            partitions: self.owned.clone(),
            ..TopicPartitions::default()
        };
        let request = ConsumerGroupHeartbeatRequest {
            group_id: "g".into(),
            member_id: self.id.into(),
            member_epoch: self.epoch,
            rebalance_timeout_ms: 60_000,
            subscribed_topic_names: self.regex.is_none().then(|| vec!["orders".into()]),
            subscribed_topic_regex: self.regex.map(Into::into),
            topic_partitions: Some(if self.owned.is_empty() {
                Vec::new()
            } else {
                vec![owned]
            }),
            ..ConsumerGroupHeartbeatRequest::default()
        };
        let response = node.ask(1, &request);
        let response = response.read(ConsumerGroupHeartbeatResponse::decode);
        if response.error_code == OK {
            self.epoch = response.member_epoch;
            if let Some(assigned) = response.assignment {
                let topics = assigned.topic_partitions.into_iter();
                self.owned = topics.flat_map(|topic| topic.partitions).collect();
            }
        }
        response.error_code
    }
}

/// Lets the members send heartbeats until nothing changes any more.
fn settle(node: &mut TestNode, members: &mut [Member]) {
    for _ in 0..5 {
        for member in &mut *members {
            assert_eq!(member.beat(node), OK, "{}", member.id);
        }
        node.advance(Duration::from_secs(2));
    }
}

fn describe(node: &mut TestNode) -> (String, usize) {
    let request = ConsumerGroupDescribeRequest {
        group_ids: vec!["g".into()],
        ..ConsumerGroupDescribeRequest::default()
    };
    let response = node.ask(1, &request);
    let response = response.read(ConsumerGroupDescribeResponse::decode);
    let group = response.groups.first().expect("a group");
    (group.group_state.to_string(), group.members.len())
}

#[test]
fn members_share_the_partitions_also_of_a_topic_that_grows() {
    let (disk, mut node) = node();
    let mut members = [Member::new("first"), Member::new("second")];
    assert_eq!(members[0].beat(&mut node), OK);
    assert_eq!(members[0].owned, [0, 1, 2, 3]);
    settle(&mut node, &mut members);
    let shares = |members: &[Member]| {
        let mut owned: Vec<_> = members.iter().flat_map(|it| it.owned.clone()).collect();
        owned.sort_unstable();
        (
            owned,
            members.iter().map(|it| it.owned.len()).collect::<Vec<_>>(),
        )
    };
    assert_eq!(shares(&members), (vec![0, 1, 2, 3], vec![2, 2]));
    assert_eq!(describe(&mut node), ("Stable".into(), 2));

    assert_eq!(node.delete_topic("orders"), OK);
    node.create_topic("orders", 6, &[]);
    for member in &mut members {
        member.owned.clear();
    }
    settle(&mut node, &mut members);
    assert_eq!(shares(&members), ((0..6).collect(), vec![3, 3]));

    // After a restart, the members go on where they were.
    drop(node);
    let mut node = TestNode::start(Arc::new(disk), config(&[])).expect("a start");
    settle(&mut node, &mut members);
    assert_eq!(shares(&members), ((0..6).collect(), vec![3, 3]));
}

#[test]
fn a_member_gets_the_topics_that_match_its_pattern() {
    let (_disk, mut node) = node();
    let mut members = [Member::new("first")];
    members[0].regex = Some("ord.*");
    settle(&mut node, &mut members);
    assert_eq!(members[0].owned, [0, 1, 2, 3]);
    members[0].regex = Some("ord(");
    let refused = ErrorCode::INVALID_REGULAR_EXPRESSION;
    assert_eq!(members[0].beat(&mut node), refused);
}

#[test]
fn a_group_can_have_a_session_timeout_of_its_own() {
    let (_disk, mut node) = node();
    let key = "consumer.session.timeout.ms";
    assert_eq!(node.configure((32, "g"), key, "50000"), OK);
    let mut member = Member::new("first");
    assert_eq!(member.beat(&mut node), OK);
    node.advance(Duration::from_secs(47));
    assert_eq!(member.beat(&mut node), OK);
    node.advance(Duration::from_secs(51));
    assert_eq!(member.beat(&mut node), ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn an_administrator_removes_a_member_by_its_id() {
    let (_, mut node) = node();
    let mut member = Member::new("a");
    assert_eq!(member.beat(&mut node), OK);
    let members = vec![MemberIdentity {
        member_id: "a".into(),
        ..MemberIdentity::default()
    }];
    let response = node.ask(
        3,
        &LeaveGroupRequest {
            group_id: "g".into(),
            members,
            ..LeaveGroupRequest::default()
        },
    );
    assert_eq!(
        response.read(LeaveGroupResponse::decode).members[0].error_code,
        OK
    );
    assert_eq!(member.beat(&mut node), ErrorCode::UNKNOWN_MEMBER_ID);
}

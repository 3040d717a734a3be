//! Forced resets of a classic group with one member: slow members, transactions, failed appends and failovers.

use std::time::Duration;

use ottla_groups::broker::{DeletedTopics as _, Hosted as _};
use ottla_groups::{
    Call, CallDetails, Coordinator, ErrorCode, GroupConfig, GroupReply, GroupRequest, KeyValue,
    Now, Offset, Output, ProducerId, RequestToken,
    broker::TopicState,
    messages::{
        JoinGroupRequest, OffsetCommitRequest, OffsetCommitResponse, SyncGroupRequest,
        TxnOffsetCommitRequest,
        join_group_request::JoinGroupRequestProtocol,
        offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
        offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics},
        sync_group_request::SyncGroupRequestAssignment,
        txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic},
    },
};
use ottla_types::extensions::tags::FORCED_RESET;

const UNKNOWN: u8 = 0;
const REFUSED: u8 = 1;
const PENDING: u8 = 2;
const STORED: u8 = 3;
const ENDED: u8 = 4;
/// An assignment of partition 0 of the topic `t`.
const ASSIGNMENT: &[u8] = b"\0\0\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0\0\0\0\0";

struct Host {
    coordinator: Coordinator,
    now: Now,
    batches: Vec<Vec<KeyValue>>,
    appends_fail: bool,
    /// The protocol type and the assignor.
    protocol: (&'static str, &'static str),
    /// The member id and the generation.
    member: (String, i32),
    client_id: &'static str,
    /// The subscription that the member sends, and the assignment that it has got last.
    subscription: &'static [u8],
    assignment: Vec<u8>,
}

fn commit_of(committed_offset: i64) -> OffsetCommitRequest<'static> {
    let partitions = vec![OffsetCommitRequestPartition {
        committed_offset,
        ..Default::default()
    }];
    let topics = vec![OffsetCommitRequestTopic {
        name: "t".into(),
        partitions,
        ..Default::default()
    }];
    OffsetCommitRequest {
        group_id: "g".into(),
        topics,
        ..Default::default()
    }
}

impl Host {
    fn new() -> Self {
        Self::with(("consumer", "range"))
    }

    /// A stable group that has committed offset 50.
    fn with(protocol: (&'static str, &'static str)) -> Self {
        let coordinator = Coordinator::new(GroupConfig::default(), 1);
        let mut host = Self {
            coordinator,
            now: Now::default(),
            batches: Vec::new(),
            appends_fail: false,
            protocol,
            member: (String::new(), -1),
            client_id: "c",
            subscription: &[],
            assignment: Vec::new(),
        };
        host.coordinator.loaded(host.now);
        assert!(host.rebalance() && host.commit(50).is_none());
        host
    }

    fn fail_over(&mut self) {
        self.coordinator = Coordinator::new(GroupConfig::default(), 2);
        for (key, value) in self.batches.iter().flatten() {
            self.coordinator
                .load(key, value.as_deref(), Offset(0))
                .unwrap();
        }
        self.coordinator.loaded(self.now);
    }

    /// Lets time pass, settles all appends, and returns the last reply.
    fn wait(&mut self, seconds: u64) -> Option<GroupReply> {
        let mut last = None;
        for step in 0..=seconds {
            self.now.mono = self.now.mono + Duration::from_secs(step.min(1));
            self.coordinator.tick(self.now);
            while let Some(output) = self.coordinator.poll_output() {
                match output {
                    Output::Append { write, .. } if self.appends_fail => {
                        self.coordinator
                            .failed(self.now, write, ErrorCode::NOT_ENOUGH_REPLICAS)
                    }
                    Output::Append { write, records, .. } => {
                        self.batches.push(records);
                        self.coordinator.committed(self.now, write);
                    }
                    Output::Reply { reply, .. } => last = Some(reply),
                    other => panic!("{other:?}"),
                }
            }
            self.coordinator.check_invariants();
        }
        last
    }

    fn ask(&mut self, request: &GroupRequest) -> GroupReply {
        let call = Call {
            token: RequestToken(0),
            api_version: 3,
            client_id: self.client_id,
            client_host: "/h",
        };
        let mut details = CallDetails::default();
        details.allows_forced_reset = true;
        self.coordinator
            .handle_with(self.now, call, request, details);
        self.wait(0).or_else(|| self.wait(3)).unwrap()
    }

    /// Joins and syncs. Returns whether the member gets its partition.
    fn rebalance(&mut self) -> bool {
        let join = JoinGroupRequest {
            group_id: "g".into(),
            member_id: self.member.0.clone().into(),
            session_timeout_ms: 60_000,
            rebalance_timeout_ms: 300_000,
            protocol_type: self.protocol.0.into(),
            protocols: vec![JoinGroupRequestProtocol {
                name: self.protocol.1.into(),
                metadata: self.subscription.to_vec().into(),
                ..Default::default()
            }],
            ..Default::default()
        };
        let GroupReply::JoinGroup(joined) = self.ask(&GroupRequest::JoinGroup(join)) else {
            panic!()
        };
        self.member = (joined.member_id.to_string(), joined.generation_id);
        let sync = SyncGroupRequest {
            group_id: "g".into(),
            member_id: joined.member_id.clone(),
            generation_id: joined.generation_id,
            assignments: vec![SyncGroupRequestAssignment {
                member_id: joined.member_id,
                assignment: ASSIGNMENT.to_vec().into(),
                ..Default::default()
            }],
            ..Default::default()
        };
        let GroupReply::SyncGroup(synced) = self.ask(&GroupRequest::SyncGroup(sync)) else {
            panic!()
        };
        assert_eq!(synced.error_code, ErrorCode::NONE);
        self.assignment = synced.assignment.to_vec();
        self.assignment == ASSIGNMENT
    }

    fn send(&mut self, request: OffsetCommitRequest<'static>) -> OffsetCommitResponse<'static> {
        let GroupReply::OffsetCommit(reply) = self.ask(&GroupRequest::OffsetCommit(request)) else {
            panic!()
        };
        reply
    }

    fn commit(&mut self, offset: i64) -> ErrorCode {
        let request = OffsetCommitRequest {
            member_id: self.member.0.clone().into(),
            generation_id_or_member_epoch: self.member.1,
            ..commit_of(offset)
        };
        self.send(request).topics[0].partitions[0].error_code
    }

    /// Commits offset 70 in a transaction, without naming a member.
    fn commit_in_transaction(&mut self) -> ErrorCode {
        let partitions = vec![TxnOffsetCommitRequestPartition {
            committed_offset: 70,
            ..Default::default()
        }];
        let topics = vec![TxnOffsetCommitRequestTopic {
            name: "t".into(),
            partitions,
            ..Default::default()
        }];
        let request = TxnOffsetCommitRequest {
            group_id: "g".into(),
            producer_id: 1,
            topics,
            ..Default::default()
        };
        let GroupReply::TxnOffsetCommit(reply) = self.ask(&GroupRequest::TxnOffsetCommit(request))
        else {
            panic!()
        };
        reply.topics[0].partitions[0].error_code
    }

    fn fetch(&mut self) -> i64 {
        let topic = OffsetFetchRequestTopics {
            name: "t".into(),
            partition_indexes: vec![0],
            ..Default::default()
        };
        let group = OffsetFetchRequestGroup {
            group_id: "g".into(),
            topics: Some(vec![topic]),
            ..Default::default()
        };
        let GroupReply::OffsetFetch(reply) = self.ask(&GroupRequest::OffsetFetch {
            group,
            require_stable: false,
        }) else {
            panic!()
        };
        reply.topics[0].partitions[0].committed_offset
    }

    fn report(&mut self, mut request: OffsetCommitRequest<'static>, starts: bool) -> Vec<u8> {
        request
            .unknown_tags
            .push(FORCED_RESET, &[0, starts.into(), 0, 0, 0, 0, 0, 0, 0, 1]);
        self.send(request)
            .unknown_tags
            .get(FORCED_RESET)
            .unwrap()
            .to_vec()
    }

    /// Starts a reset to offset 7, and returns its status.
    fn reset(&mut self) -> u8 {
        self.report(commit_of(7), true)[1]
    }

    fn reset_by_rule(&mut self, kind: u8, numbers: &[i64]) -> u8 {
        let mut request = commit_of(7);
        let mut rule = vec![kind];
        rule.extend(numbers.iter().flat_map(|it| it.to_be_bytes()));
        request.topics[0].partitions[0]
            .unknown_tags
            .push(FORCED_RESET, &rule);
        self.report(request, true)[1]
    }

    /// The status after some seconds, and whether the member has followed.
    fn status_after(&mut self, seconds: u64) -> (u8, bool) {
        self.wait(seconds);
        let report = self.report(commit_of(7), false);
        (report[1], report.last() == Some(&1))
    }
}

#[test]
fn a_shift_starts_at_the_last_commit_and_is_protected_until_it_is_fetched() {
    let mut host = Host::new();
    assert_eq!(host.reset_by_rule(1, &[-5, 0, 50]), PENDING);
    assert!(host.commit(60).is_none());
    assert_eq!([host.rebalance(), host.rebalance()], [false, true]);
    assert_eq!(host.commit(61), ErrorCode::REBALANCE_IN_PROGRESS);
    host.client_id = "monitor";
    assert_eq!(host.fetch(), 55);
    host.client_id = "c";
    assert_eq!(host.commit(61), ErrorCode::REBALANCE_IN_PROGRESS);
    assert_eq!(host.status_after(1), (STORED, false));
    assert_eq!(host.fetch(), 55);
    assert!(host.commit(56).is_none());
    assert_eq!(host.status_after(1), (ENDED, true));
    assert_eq!(host.status_after(60), (UNKNOWN, false));
}

#[test]
fn a_stuck_member_is_removed_and_returns_through_an_empty_assignment() {
    let mut host = Host::new();
    host.reset();
    assert_eq!((host.status_after(16), host.fetch()), ((STORED, false), 7));
    assert_eq!(host.commit(60), ErrorCode::REBALANCE_IN_PROGRESS);
    host.member = (String::new(), -1);
    assert_eq!(host.commit(60), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(host.commit_in_transaction(), ErrorCode::ILLEGAL_GENERATION);
    assert!(!host.rebalance());
    assert_eq!(host.commit(60), ErrorCode::REBALANCE_IN_PROGRESS);
    assert!(host.rebalance());
    assert_eq!((host.fetch(), host.status_after(1)), (7, (ENDED, true)));
}

#[test]
fn a_cooperative_member_keeps_its_other_partitions() {
    let mut host = Host::with(("consumer", "cooperative-sticky"));
    host.reset();
    // Version 1, without topics or user data. The member owns partitions 0 and 1 of `t`, and then only the latter.
    host.subscription = b"\0\x01\0\0\0\0\0\0\0\0\0\0\0\x01\0\x01t\0\0\0\x02\0\0\0\0\0\0\0\x01";
    assert!(!host.rebalance());
    assert_eq!(
        host.assignment,
        b"\0\0\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\x01\0\0\0\0"
    );
    host.subscription = b"\0\x01\0\0\0\0\0\0\0\0\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\x01";
    assert!(host.rebalance());
    assert_eq!((host.fetch(), host.status_after(1)), (7, (ENDED, true)));
}

#[test]
fn an_eager_member_does_not_give_up_a_partition_without_a_commit() {
    for (assignor, expected) in [("range", REFUSED), ("cooperative-sticky", PENDING)] {
        let mut host = Host::with(("consumer", assignor));
        assert!(host.commit(-1).is_none());
        let mut request = commit_of(7);
        request.topics[0].partitions[0].partition_index = 1;
        assert_eq!(host.report(request, true)[1], expected);
    }
}

#[test]
fn a_dead_member_is_reported_and_blocks_commits_only_for_its_session() {
    let mut host = Host::new();
    host.reset();
    assert_eq!(host.status_after(80), (ENDED, false));
    host.member = (String::new(), -1);
    assert!(host.commit(60).is_none());
}

#[test]
fn a_failover_keeps_all_of_a_reset_or_none() {
    for (rebalances, offset, code) in [
        (1, 50, ErrorCode::NONE),
        (2, 7, ErrorCode::UNKNOWN_MEMBER_ID),
    ] {
        let mut host = Host::new();
        let (before, member) = (host.batches.len(), host.member.clone());
        host.reset();
        for _ in 0..rebalances {
            host.rebalance();
        }
        host.batches.truncate(before + 1);
        host.fail_over();
        assert_eq!((host.status_after(0).0, host.fetch()), (UNKNOWN, offset));
        host.member = member;
        assert_eq!(host.commit(60), code);
    }
}

#[test]
fn a_skip_is_refused_if_the_member_gets_past_the_record() {
    let mut host = Host::new();
    assert_eq!(host.reset_by_rule(2, &[49]), REFUSED);
    assert_eq!(host.reset_by_rule(2, &[50]), PENDING);
    assert!(host.commit(60).is_none());
    assert_eq!([host.rebalance(), host.rebalance()], [false, true]);
    assert_eq!((host.status_after(1).0, host.fetch()), (REFUSED, 60));
}

#[test]
fn an_open_transaction_delays_a_reset_for_a_limited_time() {
    for (seconds, expected) in [(30, (STORED, 7)), (41, (REFUSED, 70))] {
        let mut host = Host::new();
        assert!(host.commit_in_transaction().is_none());
        host.reset();
        host.wait(seconds);
        assert_eq!(host.fetch(), 50);
        host.coordinator.transaction_completed(ProducerId(1), true);
        assert_eq!((host.status_after(1).0, host.fetch()), expected);
    }
}

#[test]
fn a_failed_append_or_a_deleted_topic_ends_a_reset() {
    let mut host = Host::new();
    host.appends_fail = true;
    host.reset();
    assert_eq!((host.status_after(20).0, host.fetch()), (UNKNOWN, 50));

    let mut host = Host::new();
    host.reset();
    host.coordinator
        .review_offsets(host.now, None, &|_, _| None, &mut |_| TopicState::Purged);
    assert!(host.rebalance());
    assert_eq!(host.status_after(1).0, REFUSED);
}

#[test]
fn streams_and_connect_groups_are_refused() {
    for protocol in [("consumer", "stream"), ("connect", "sessioned")] {
        let mut host = Host::with(protocol);
        assert_eq!(host.reset(), REFUSED);
        assert!(host.rebalance());
    }
}

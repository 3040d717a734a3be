//! Coordinators whose appends hang leave threads to the other coordinators of their log directory.

use std::sync::Arc;

use ottla_protocol::messages::{
    FindCoordinatorRequest, JoinGroupRequest, JoinGroupResponse, OffsetCommitRequest,
    OffsetCommitResponse,
    join_group_request::JoinGroupRequestProtocol,
    offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
};
use ottla_storage::fs::{Call, OsFileSystem, StallingFileSystem};
use ottla_types::{ErrorCode, java::string_hash};
use tempfile::TempDir;

use super::{Client, Node, body};

/// More than the default number of threads.
const BUSY: usize = 6;
const COORDINATORS: i32 = 20;

/// A group of the coordinator with this partition.
fn group_of(partition: i32) -> String {
    let mut names = ('a'..='z').map(String::from);
    names
        .find(|it| string_hash(it) % COORDINATORS == partition)
        .unwrap()
}

impl Client {
    fn put_commit(&mut self, group: &str) {
        let request = OffsetCommitRequest {
            group_id: group.into(),
            topics: vec![OffsetCommitRequestTopic {
                name: "orders".into(),
                partitions: vec![OffsetCommitRequestPartition::default()],
                ..OffsetCommitRequestTopic::default()
            }],
            ..OffsetCommitRequest::default()
        };
        self.put(9, &request);
    }

    fn committed(&mut self) -> ErrorCode {
        let frame = self.take();
        let response = OffsetCommitResponse::decode(&mut body(&frame), 9).unwrap();
        response.topics[0].partitions[0].error_code
    }

    fn commit_when_loaded(&mut self, group: &str) {
        let find = FindCoordinatorRequest {
            key: group.into(),
            ..FindCoordinatorRequest::default()
        };
        loop {
            self.put(3, &find);
            self.take();
            self.put_commit(group);
            match self.committed() {
                ErrorCode::NONE => return,
                code => assert!(code.is_retriable(), "{code}"),
            }
        }
    }

    /// Joins an empty group. The response needs a timer of the coordinator.
    fn join(&mut self, group: &str) -> ErrorCode {
        let request = JoinGroupRequest {
            group_id: group.into(),
            group_instance_id: Some("member".into()),
            session_timeout_ms: 60_000,
            rebalance_timeout_ms: 60_000,
            protocol_type: "test".into(),
            protocols: vec![JoinGroupRequestProtocol {
                name: "test".into(),
                ..JoinGroupRequestProtocol::default()
            }],
            ..JoinGroupRequest::default()
        };
        self.put(9, &request);
        let frame = self.take();
        let response = JoinGroupResponse::decode(&mut body(&frame), 9).unwrap();
        response.error_code
    }
}

#[test]
fn a_busy_coordinator_occupies_one_of_the_configured_threads() {
    let home = TempDir::new().unwrap();
    let (threads, partitions) = (BUSY.to_string(), COORDINATORS.to_string());
    let settings = [
        ("group.coordinator.threads", threads.as_str()),
        ("share.coordinator.threads", "1"),
        ("offsets.topic.num.partitions", partitions.as_str()),
        ("group.initial.rebalance.delay.ms", "200"),
    ];
    let disk = StallingFileSystem::new(Arc::new(OsFileSystem));
    let node = Node::start_with(disk, home.path(), &settings);
    let mut client = node.connect();
    client.create("orders", 1);
    for partition in 0..COORDINATORS {
        client.commit_when_loaded(&group_of(partition));
    }
    let log = |index: i32| home.path().join(format!("a/__consumer_offsets-{index}"));
    let mut on_one_disk = (0..COORDINATORS).filter(|it| log(*it).exists());

    let (mut stalls, mut waiting) = (Vec::new(), Vec::new());
    for partition in on_one_disk.by_ref().take(BUSY) {
        let segment = log(partition).join("00000000000000000000.log");
        let stall = node.disk.stall(Call::Write, segment);
        for _ in 0..3 {
            let mut committer = node.connect();
            committer.put_commit(&group_of(partition));
            stall.wait_for_a_call();
            waiting.push(committer);
        }
        stalls.push(stall);
    }
    let free = group_of(on_one_disk.next().unwrap());
    assert_eq!(client.join(&free), ErrorCode::NONE);

    drop(stalls);
    for mut committer in waiting {
        let code = committer.committed();
        // On a busy machine, `offsets.commit.timeout.ms` may have passed.
        assert!(code == ErrorCode::NONE || code.is_retriable(), "{code}");
    }
    node.broker.stop().unwrap();
}

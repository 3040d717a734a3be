//! The tags and bytes of the messages that only Ottla sends. Nodes and tools of different releases exchange them.
//!
//! The crates of the reports on health, damage and tiered storage also compare reports that have all fields.

use std::sync::Arc;

use ottla_metadata::{LogCondition, LogReport, ReportLogs};
use ottla_protocol::{
    broker::{
        deleted_topics::{
            Action, Change, KeptCopy, Message, Outcome, PartitionPlan, Question, Undelete,
        },
        fetch_errors,
        saved_offsets::{GroupsQuestion, GroupsReport, SavedGroup},
    },
    messages::{DescribeLogDirsRequest, DescribeLogDirsResponse, FetchResponse},
};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{TestNode, batch, config, fetch_request};
use ottla_tiering::cut::{
    COMMITS_TAG, CommitQuestion, CommitReport, CommitStamp, Field, UPLOADS_TAG, UploadPage,
    UploadQuestion,
};
use ottla_types::{
    BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Offset, PartitionIndex, TopicPartition, Uuid,
};
use ottla_wire::UnknownTags;

const TOPIC: Uuid = Uuid([9; 16]);
const PARTITION: PartitionIndex = PartitionIndex(2);

type Messages = Vec<(&'static str, UnknownTags<'static>)>;

fn tagged(tag: u32, bytes: &[u8]) -> UnknownTags<'static> {
    let mut tags = UnknownTags::default();
    tags.push(tag, bytes);
    tags
}

fn of_undelete() -> Messages {
    let copy = KeptCopy {
        broker: BrokerId(1),
        partition: PARTITION,
        start: Offset(3),
        end: Offset(500),
        high_watermark: Offset(4),
        last_epoch: LeaderEpoch(6),
        is_intact: true,
    };
    let question = Question {
        topic: TOPIC,
        after: Uuid([8; 16]),
        pin: true,
    };
    let terms = Undelete {
        name: "t".into(),
        copies: vec![copy],
        accept_loss: vec![PARTITION],
        validate_only: true,
    };
    let plan = PartitionPlan {
        partition: PARTITION,
        source: Some(copy),
        is_complete: true,
        in_sync: vec![BrokerId(7)],
        former_replicas: 3,
        replicas: 2,
    };
    let outcome = Outcome {
        error: ErrorCode(3),
        message: Some("m".into()),
        partitions: vec![plan],
        is_closed: true,
        retention_ms: 8,
    };
    let groups = GroupsQuestion {
        topic: TOPIC,
        returns_as: Some("u".into()),
    };
    let group = SavedGroup {
        id: "g".into(),
        is_share: true,
        has_members: false,
        partitions: 3,
    };
    let saved = GroupsReport {
        coordinators: 50,
        answered: vec![PARTITION],
        groups: vec![group],
    };
    let mut messages = vec![
        ("Question", question.to_tags()),
        ("Outcome", outcome.to_tags()),
        ("GroupsQuestion", groups.to_tags()),
        ("GroupsReport", saved.to_tags()),
    ];
    let actions = [
        Action::Undelete(terms),
        Action::Open,
        Action::Purge,
        Action::NoteLoss,
        Action::Describe,
    ];
    messages.extend(actions.map(|action| {
        (
            "Change",
            Change {
                topic: TOPIC,
                action,
            }
            .to_tags(),
        )
    }));
    messages
}

fn of_backup() -> Messages {
    let stamp = CommitStamp {
        partition: 1,
        leader_epoch: 2,
        sequence: 3,
        unfinished: vec![TopicPartition::new("t", 4)],
        is_draining: true,
    };
    let report = CommitReport {
        metadata_offset: 5,
        next_producer_id: 6,
        coordinators: vec![stamp],
    };
    let question = UploadQuestion {
        topic: TOPIC,
        partition: PARTITION,
        offsets: Offset(3)..Offset(5),
        copied_end: Offset(4),
    };
    let page = UploadPage {
        next: Some(Offset(7)),
        is_uploading: true,
        ..UploadPage::default()
    };
    let hold = CommitQuestion::Hold {
        id: 1,
        lease_ms: 300,
    };
    let messages = [
        ("CommitQuestion", COMMITS_TAG, hold.encode()),
        ("CommitReport", COMMITS_TAG, report.encode()),
        ("UploadQuestion", UPLOADS_TAG, vec![question].encode()),
        ("UploadPage", UPLOADS_TAG, vec![page].encode()),
    ];
    messages
        .map(|(name, tag, bytes)| (name, tagged(tag, &bytes.expect("a message"))))
        .into()
}

fn of_node() -> Messages {
    let settings = config(&[("ottla.deleted.topic.retention.ms", "3600000")]);
    let mut node = TestNode::start(Arc::new(MemoryFileSystem::new()), settings).expect("a start");
    let topic = node
        .create_topic("t", 1, &[("retention.ms", "-1")])
        .topic_id;
    node.produce("t", 0, batch(node.now().wall, &["a"], None));
    let mut fetch = fetch_request("t", 0, 0);
    fetch.unknown_tags = tagged(20306, &[]);
    fetch.topics[0].topic_id = topic;
    let repair = node.ask(13, &fetch);
    let repair = &repair.read(FetchResponse::decode).responses[0].partitions[0];

    node.delete_topic("t");
    let mut request = DescribeLogDirsRequest::default();
    for tag in 20308..=20310 {
        request.unknown_tags.push(tag, &[1]);
    }
    request.unknown_tags.push(
        20320,
        &Question {
            topic,
            ..Question::default()
        }
        .encode(),
    );
    let reports = node.ask(4, &request);
    let reports = reports.read(DescribeLogDirsResponse::decode).unknown_tags;

    let log = LogReport {
        id: (TOPIC, PARTITION),
        leader_epoch: LeaderEpoch(4),
        last_epoch: LeaderEpoch(3),
        start: Offset(5),
        end: Offset(7),
        committed: Offset(6),
        condition: LogCondition::Short,
        is_damaged: true,
    };
    let logs = ReportLogs {
        broker: BrokerId(1),
        broker_epoch: BrokerEpoch(1),
        logs: vec![log],
    };
    vec![
        ("FetchRequest", fetch_errors::request_tags()),
        ("FetchResponse", repair.unknown_tags.clone().into_owned()),
        ("DescribeLogDirsResponse", reports.into_owned()),
        ("ReportLogs", tagged(ReportLogs::TAG, &logs.encode())),
    ]
}

#[test]
fn a_plan_of_an_older_release_has_no_numbers_of_replicas() {
    let bytes = [
        1, 23, 0, 3, 1, 1, 109, 1, 14, 4, 1, 8, 2, 4, 6, 232, 7, 8, 12, 1, 1, 1, 14, 1, 16,
    ];
    let outcome = Outcome::decode(&bytes).expect("a message");
    assert_eq!(
        (outcome.partitions[0].replicas, outcome.retention_ms),
        (0, 8)
    );
}

#[test]
fn every_message_has_the_recorded_bytes() {
    let mut lines = String::new();
    for (name, tags) in [of_undelete(), of_backup(), of_node()].concat() {
        assert!(!tags.is_empty(), "{name}");
        for (tag, bytes) in tags.iter() {
            let hex = Vec::from_iter(bytes.iter().map(|it| format!("{it:02x}"))).concat();
            lines += &format!("{name} {tag} [{hex}]\n");
        }
    }
    assert!(
        lines == include_str!("../golden/private-messages.txt"),
        "the messages have changed to:\n{lines}"
    );
}

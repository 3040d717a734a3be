//! Offsets survive the deletion of their topic, with transactions, failed appends and moves of the coordinator.

use ottla_groups::broker::DeletedTopics as _;
use ottla_groups::{
    Call, Coordinator, ErrorCode, GroupConfig, GroupReply, GroupRequest, KeyValue, Now, Offset,
    Output, ProducerId, RequestToken, TopicId, Uuid,
    broker::{TopicState, is_saved_offset},
    messages::{
        DeleteGroupsRequest, TxnOffsetCommitRequest,
        offset_fetch_request::OffsetFetchRequestGroup,
        txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic},
    },
};
use ottla_types::SplitMix64;

/// An id that sorts below zero.
const ID: TopicId = Uuid([0x90; 16]);
const PRODUCER: ProducerId = ProducerId(1);

enum Logged {
    Record(KeyValue),
    Transactional(KeyValue),
    Marker(bool),
}

struct Host {
    coordinator: Coordinator,
    log: Vec<Logged>,
    state: TopicState,
    /// The state at the last review.
    reviewed: TopicState,
}

impl Host {
    fn new() -> Self {
        let mut host = Self {
            coordinator: Coordinator::new(GroupConfig::default(), 1),
            log: Vec::new(),
            reviewed: TopicState::Unknown,
            state: TopicState::Live("a".into()),
        };
        host.reload();
        host
    }

    fn reload(&mut self) {
        let mut next = Coordinator::new(GroupConfig::default(), 1);
        for logged in &self.log {
            match logged {
                Logged::Record((key, value)) => {
                    next.load(key, value.as_deref(), Offset(0)).unwrap()
                }
                Logged::Transactional((key, value)) => {
                    next.load_transactional(key, value.as_deref(), Offset(0), PRODUCER)
                        .unwrap();
                }
                Logged::Marker(is_commit) => next.transaction_completed(PRODUCER, *is_commit),
            }
        }
        next.loaded(Now::default());
        self.coordinator = next;
    }

    /// Commits or fails all appends, and returns the last reply.
    fn settle(&mut self, fails: bool) -> Option<GroupReply> {
        let (now, mut last) = (Now::default(), None);
        while let Some(output) = self.coordinator.poll_output() {
            match output {
                Output::Append { write, .. } if fails => {
                    self.coordinator
                        .failed(now, write, ErrorCode::NOT_ENOUGH_REPLICAS)
                }
                Output::Append {
                    write,
                    records,
                    transaction,
                } => {
                    let kind = if transaction.is_some() {
                        Logged::Transactional
                    } else {
                        Logged::Record
                    };
                    self.log.extend(records.into_iter().map(kind));
                    self.coordinator.committed(now, write);
                }
                Output::Reply { reply, .. } => last = Some(reply),
                other => panic!("{other:?}"),
            }
        }
        last
    }

    fn review(&mut self, fails: bool) {
        let removed = |name: &str, _| (self.state == TopicState::Kept && name == "a").then_some(ID);
        let changed = (self.reviewed != self.state).then_some(ID);
        self.reviewed = self.state.clone();
        self.coordinator.review_offsets(
            Now::default(),
            Some(changed.as_slice()),
            &removed,
            &mut |_| self.state.clone(),
        );
        self.settle(fails);
    }

    fn ask(&mut self, request: &GroupRequest) -> GroupReply {
        let call = Call {
            token: RequestToken(1),
            api_version: 3,
            client_id: "",
            client_host: "",
        };
        self.coordinator.handle(Now::default(), call, request);
        self.settle(false).unwrap()
    }

    fn begin(&mut self, topic: &str, id: TopicId, committed_offset: i64) {
        let request = TxnOffsetCommitRequest {
            group_id: "g".into(),
            producer_id: PRODUCER.0,
            topics: vec![TxnOffsetCommitRequestTopic {
                name: topic.to_owned().into(),
                topic_id: id,
                partitions: vec![TxnOffsetCommitRequestPartition {
                    committed_offset,
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        self.ask(&GroupRequest::TxnOffsetCommit(request));
    }

    fn end(&mut self, is_commit: bool) {
        self.log.push(Logged::Marker(is_commit));
        self.coordinator.transaction_completed(PRODUCER, is_commit);
    }

    fn offsets(&mut self) -> Vec<(String, i64)> {
        let group = OffsetFetchRequestGroup {
            group_id: "g".into(),
            topics: None,
            ..Default::default()
        };
        let request = GroupRequest::OffsetFetch {
            group,
            require_stable: false,
        };
        let GroupReply::OffsetFetch(reply) = self.ask(&request) else {
            panic!()
        };
        Vec::from_iter(
            reply
                .topics
                .iter()
                .map(|it| (it.name.to_string(), it.partitions[0].committed_offset)),
        )
    }

    /// A host whose group had the offset 7 in a topic that is now deleted. The record of that offset has the id `stored`.
    fn after_deletion(stored: TopicId) -> Self {
        let mut host = Self::new();
        host.begin("a", stored, 7);
        host.end(true);
        host.change(TopicState::Kept);
        host
    }

    fn change(&mut self, state: TopicState) {
        self.state = state;
        self.review(false);
        self.reload();
    }
}

#[test]
fn the_last_committed_offset_returns_with_its_topic() {
    for seed in 0..1000 {
        let (mut host, mut random) = (Host::new(), SplitMix64::new(seed));
        let (mut committed, mut open) = (None, None);
        for step in 0..60 {
            let flag = random.next() & 1 == 0;
            match (random.next() % 6, host.state.clone()) {
                (0, TopicState::Live(name)) if open.is_none() => {
                    host.review(false);
                    host.begin(&name, ID, step);
                    open = Some(step);
                }
                (1, _) if open.is_some() => {
                    host.end(flag);
                    committed = open.take().filter(|_| flag).or(committed);
                }
                (2, TopicState::Live(_)) => host.state = TopicState::Kept,
                (2, _) => host.state = TopicState::Live(if flag { "a" } else { "b" }.into()),
                (3, _) => host.reload(),
                (4, _) => host.review(true),
                (_, state) => {
                    host.review(false);
                    let expected = match state {
                        TopicState::Live(_) if open.is_some() => continue,
                        TopicState::Live(name) => committed.map(|it| (name.to_string(), it)),
                        _ => None,
                    };
                    assert_eq!(
                        host.offsets(),
                        expected.as_slice(),
                        "seed {seed}, step {step}"
                    );
                }
            }
        }
    }
}

#[test]
fn an_offset_without_a_topic_id_returns_to_a_group_that_is_gone() {
    let mut host = Host::after_deletion(TopicId::ZERO);
    assert_eq!(host.coordinator.saved_topics("g"), [ID].into());
    let request = DeleteGroupsRequest {
        groups_names: vec!["g".into()],
        ..Default::default()
    };
    host.ask(&GroupRequest::DeleteGroups(request));
    host.change(TopicState::Live("b".into()));
    assert_eq!(host.offsets(), [("b".to_owned(), 7)]);
    assert_eq!(host.coordinator.saved_groups(ID), []);
}

#[test]
fn a_restored_offset_does_not_replace_a_newer_one() {
    let mut host = Host::after_deletion(ID);
    host.begin("a", ID, 9);
    host.end(true);
    host.change(TopicState::Live("a".into()));
    assert_eq!(host.offsets(), [("a".to_owned(), 9)]);
}

#[test]
fn a_purge_deletes_the_saved_records() {
    let mut host = Host::after_deletion(ID);
    host.change(TopicState::Purged);
    assert!(matches!(host.log.last(), Some(Logged::Record((key, None))) if is_saved_offset(key)));
    assert_eq!(host.coordinator.saved_groups(ID), []);
}

#[test]
fn a_review_skips_the_saved_offsets_of_unchanged_topics() {
    let mut host = Host::new();
    host.begin("a", ID, 5);
    host.end(true);
    host.state = TopicState::Kept;
    host.review(false);
    assert!(host.coordinator.has_saved_offsets("g", ID));
    host.coordinator.review_offsets(
        Now::default(),
        Some(&[Uuid([1; 16])]),
        &|_, _| None,
        &mut |id| panic!("{id} has not changed"),
    );
}

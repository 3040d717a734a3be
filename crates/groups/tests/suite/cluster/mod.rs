//! A coordinator with its log, its topics and its clock, for random tests.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use ottla_groups::broker::Hosted as _;
use ottla_groups::{
    Call, Coordinator, GroupConfig, GroupReply, GroupRequest, KeyValue, Output, ShareStateCall,
    Topic, WriteId,
};
use ottla_protocol::messages::create_topics_request::CreatableTopic;
use ottla_types::{ErrorCode, Mono, Now, Offset, RequestToken, Uuid, WallMs};

pub(crate) struct Cluster {
    pub(crate) coordinator: Coordinator,
    pub(crate) now: Now,
    config: GroupConfig,
    /// Partition counts.
    pub(crate) topics: BTreeMap<&'static str, usize>,
    metadata_end: i64,
    /// Answers that were not taken yet. Answers to earlier requests are lost when the coordinator
    /// changes.
    answers: BTreeMap<RequestToken, GroupReply>,
    open: Vec<RequestToken>,
    next_token: u64,
    pending: BTreeMap<WriteId, Vec<KeyValue>>,
    log: Vec<KeyValue>,
    /// The requests to the share coordinators.
    pub(crate) share_calls: VecDeque<ShareStateCall>,
    /// Internal topics that were ordered, with the group that needs them.
    pub(crate) creations: Vec<(Arc<str>, Vec<CreatableTopic<'static>>)>,
}

impl Cluster {
    pub(crate) fn new(config: GroupConfig, topics: &[(&'static str, usize)]) -> Self {
        let mut cluster = Self {
            coordinator: Coordinator::new(config.clone(), 1),
            now: Now::default(),
            config,
            topics: topics.iter().copied().collect(),
            metadata_end: 0,
            answers: BTreeMap::new(),
            open: Vec::new(),
            next_token: 0,
            pending: BTreeMap::new(),
            log: Vec::new(),
            share_calls: VecDeque::new(),
            creations: Vec::new(),
        };
        cluster.set_time(Mono::from_ms(60_000));
        cluster.publish_topics();
        cluster.coordinator.loaded(cluster.now);
        cluster
    }

    pub(crate) fn ask(&mut self, api_version: i16, request: &GroupRequest) -> RequestToken {
        let token = RequestToken(self.next_token);
        self.next_token += 1;
        self.open.push(token);
        let call = Call {
            token,
            api_version,
            client_id: "c",
            client_host: "/127.0.0.1",
        };
        self.coordinator.handle(self.now, call, request);
        self.drain();
        token
    }

    /// Asks for something that is answered at once.
    pub(crate) fn ask_now(&mut self, api_version: i16, request: &GroupRequest) -> GroupReply {
        let token = self.ask(api_version, request);
        self.answer(token).expect("an answer")
    }

    pub(crate) fn answer(&mut self, token: RequestToken) -> Option<GroupReply> {
        self.answers.remove(&token)
    }

    pub(crate) fn drain(&mut self) {
        while let Some(output) = self.coordinator.poll_output() {
            match output {
                Output::Append { write, records, .. } => {
                    assert_eq!(self.pending.insert(write, records), None);
                }
                Output::Reply { token, reply } => {
                    let at = self.open.iter().position(|open| *open == token);
                    self.open.remove(at.expect("answered once"));
                    self.answers.insert(token, reply);
                }
                Output::CallShareCoordinators(call) => self.share_calls.push_back(call),
                Output::CreateInternalTopics { group, topics, .. } => {
                    self.creations.push((group, topics));
                }
                Output::MatchRegexes(job) => panic!("{job:?}"),
            }
        }
        self.coordinator.check_invariants();
    }

    /// Commits the first `count` appends.
    pub(crate) fn commit(&mut self, count: usize) {
        for _ in 0..count {
            let Some((write, records)) = self.pending.pop_first() else {
                return;
            };
            self.log.extend(records);
            self.coordinator.committed(self.now, write);
            self.drain();
        }
    }

    /// Commits everything, and what follows from it.
    pub(crate) fn commit_all(&mut self) {
        while !self.pending.is_empty() {
            self.commit(1);
        }
    }

    /// The newest `count` appends fail.
    pub(crate) fn fail(&mut self, count: usize) {
        for _ in 0..count {
            let Some((write, _)) = self.pending.pop_last() else {
                return;
            };
            let code = ErrorCode::NOT_ENOUGH_REPLICAS;
            self.coordinator.failed(self.now, write, code);
            self.drain();
        }
    }

    pub(crate) fn advance(&mut self, ms: u64) {
        let end = Mono(self.now.mono.0 + ms * 1_000_000);
        while let Some(due) = self.coordinator.next_deadline().filter(|due| *due <= end) {
            self.set_time(due.max(self.now.mono));
            self.coordinator.tick(self.now);
            self.drain();
        }
        self.set_time(end);
    }

    fn set_time(&mut self, mono: Mono) {
        let wall = WallMs(i64::try_from(mono.0 / 1_000_000).unwrap());
        self.now = Now { mono, wall };
    }

    pub(crate) fn publish_topics(&mut self) {
        self.metadata_end += 1;
        let mut topics = ottla_groups::Topics::default();
        for (name, count) in &self.topics {
            let racks = vec![Vec::<&str>::new(); *count];
            let topic = Topic::new(*name, topic_id(name), &racks);
            topics.insert(Offset(self.metadata_end), topic);
        }
        self.coordinator.topics_changed(Arc::new(topics));
    }

    /// Another coordinator takes over. Appends that are not committed are lost.
    pub(crate) fn change_leader(&mut self) {
        self.coordinator.unload();
        self.drain();
        assert!(self.open.is_empty(), "unanswered");
        self.pending.clear();
        self.coordinator = Coordinator::new(self.config.clone(), 2 + self.next_token);
        self.publish_topics();
        for (at, (key, value)) in self.log.iter().enumerate() {
            let offset = Offset(i64::try_from(at).unwrap());
            self.coordinator
                .load(key, value.as_deref(), offset)
                .unwrap();
        }
        self.coordinator.loaded(self.now);
        self.drain();
    }
}

pub(crate) fn topic_id(name: &str) -> Uuid {
    Uuid([name.as_bytes()[0]; 16])
}

//! Random consumers of both protocols in one group, appends that fail, lost leadership: who reads what.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_groups::broker::Hosted as _;
use ottla_groups::{
    Call, Coordinator, GroupConfig, GroupReply, GroupRequest, KeyValue, Output, RegexJob, Topic,
    WriteId,
};
use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, DescribeGroupsRequest,
};
use ottla_types::{ErrorCode, Mono, Now, Offset, RequestToken, WallMs};
use proptest::prelude::*;

use crate::consumers::{Consumer, Protocol, Topics, topic_id};

#[derive(Clone, Debug)]
enum Step {
    /// A consumer does whatever comes next for it.
    Act {
        client: usize,
    },
    /// The answer that a consumer waits for will not reach it.
    LoseAnswer {
        client: usize,
    },
    Leave {
        client: usize,
    },
    /// A consumer is killed, and starts again.
    Restart {
        client: usize,
        protocol: Protocol,
    },
    Commit {
        count: usize,
    },
    /// The newest appends fail.
    Fail {
        count: usize,
    },
    Advance {
        ms: u64,
    },
    AddPartition {
        topic: &'static str,
    },
    /// Another broker coordinates the group.
    Move,
}

fn step(protocols: &'static [Protocol]) -> impl Strategy<Value = Step> {
    let client = 0..CLIENTS;
    let protocol = prop::sample::select(protocols);
    prop_oneof![
        40 => client.clone().prop_map(|client| Step::Act { client }),
        3 => client.clone().prop_map(|client| Step::LoseAnswer { client }),
        1 => client.clone().prop_map(|client| Step::Leave { client }),
        1 => (client, protocol).prop_map(|(client, protocol)| Step::Restart { client, protocol }),
        10 => (1_usize..4).prop_map(|count| Step::Commit { count }),
        2 => (1_usize..3).prop_map(|count| Step::Fail { count }),
        6 => (0_u64..3_000).prop_map(|ms| Step::Advance { ms }),
        1 => (0_u64..25_000).prop_map(|ms| Step::Advance { ms }),
        1 => prop::sample::select(&["t", "u"][..]).prop_map(|topic| Step::AddPartition { topic }),
        1 => Just(Step::Move),
    ]
}

struct World {
    coordinator: Coordinator,
    now: Now,
    topics: Topics,
    metadata_end: i64,
    clients: Vec<Consumer>,
    /// The consumer that waits for the answer to a request. It is `None` after the answer was lost.
    open: BTreeMap<RequestToken, Option<usize>>,
    next_token: u64,
    pending: BTreeMap<WriteId, Vec<KeyValue>>,
    log: Vec<KeyValue>,
    jobs: Vec<RegexJob>,
    /// Answers to requests of the test itself.
    heard: Vec<GroupReply>,
    starts: usize,
}

impl World {
    fn new(protocol: Protocol) -> Self {
        let mut world = Self {
            coordinator: Coordinator::new(config(), 1),
            now: Now::default(),
            topics: BTreeMap::from([("t", 4), ("u", 2)]),
            metadata_end: 1,
            clients: (0..CLIENTS)
                .map(|at| Consumer::new(at, protocol, INSTANCES[at]))
                .collect(),
            open: BTreeMap::new(),
            next_token: 0,
            pending: BTreeMap::new(),
            log: Vec::new(),
            jobs: Vec::new(),
            heard: Vec::new(),
            starts: CLIENTS,
        };
        world.set_time(Mono::from_ms(60_000));
        world.publish_topics();
        world.coordinator.loaded(world.now);
        world
    }

    fn run(&mut self, step: &Step) {
        match *step {
            Step::Act { client } => self.act(client),
            Step::LoseAnswer { client } => self.lose_answer(client),
            Step::Leave { client } => {
                self.lose_answer(client);
                let request = self.clients[client].leave();
                let protocol = self.clients[client].protocol;
                self.start_client(client, protocol);
                if let Some((version, request)) = request {
                    self.ask(None, version, &request);
                }
            }
            Step::Restart { client, protocol } => {
                self.lose_answer(client);
                self.start_client(client, protocol);
            }
            Step::Commit { count } => {
                if let Some(&write) = self.pending.keys().take(count).next_back() {
                    self.commit(write);
                }
            }
            Step::Fail { count } => {
                for _ in 0..count {
                    let Some((write, _)) = self.pending.pop_last() else {
                        break;
                    };
                    let code = ErrorCode::NOT_ENOUGH_REPLICAS;
                    self.coordinator.failed(self.now, write, code);
                    self.drain();
                }
            }
            Step::Advance { ms } => self.advance(ms),
            Step::AddPartition { topic } => {
                *self.topics.get_mut(topic).unwrap() += 1;
                self.metadata_end += 1;
                self.publish_topics();
                self.clients.iter_mut().for_each(Consumer::notice_topics);
            }
            Step::Move => self.change_leader(),
        }
        self.drain();
        for job in std::mem::take(&mut self.jobs) {
            self.coordinator
                .regexes_matched(self.now, &job.run(|_| true));
            self.drain();
        }
        self.coordinator.check_invariants();
        self.check_owners();
    }

    fn start_client(&mut self, client: usize, protocol: Protocol) {
        self.starts += 1;
        self.clients[client] = Consumer::new(self.starts, protocol, INSTANCES[client]);
    }

    fn is_waiting(&self, client: usize) -> bool {
        self.open.values().any(|waiting| *waiting == Some(client))
    }

    fn act(&mut self, client: usize) {
        if !self.clients[client].adopt() && !self.is_waiting(client) {
            let (version, request) = self.clients[client].next_request(&self.topics);
            self.ask(Some(client), version, &request);
        }
    }

    fn lose_answer(&mut self, client: usize) {
        for waiting in self
            .open
            .values_mut()
            .filter(|waiting| **waiting == Some(client))
        {
            *waiting = None;
            self.clients[client].lose_answer();
        }
    }

    fn ask(&mut self, client: Option<usize>, api_version: i16, request: &GroupRequest) {
        let token = RequestToken(self.next_token);
        self.next_token += 1;
        self.open.insert(token, client);
        let call = Call {
            token,
            api_version,
            client_id: "c",
            client_host: "/127.0.0.1",
        };
        self.coordinator.handle(self.now, call, request);
    }

    fn drain(&mut self) {
        while let Some(output) = self.coordinator.poll_output() {
            match output {
                Output::Append { write, records, .. } => {
                    assert_eq!(self.pending.insert(write, records), None);
                }
                Output::MatchRegexes(job) => self.jobs.push(job),
                Output::Reply { token, reply } => {
                    match self.open.remove(&token).expect("answered once") {
                        Some(client) => self.clients[client].hear(&reply),
                        None => self.heard.push(reply),
                    }
                }
                other => panic!("{other:?} for consumers"),
            }
        }
    }

    fn commit(&mut self, write: WriteId) {
        while let Some(first) = self.pending.first_entry().filter(|e| *e.key() <= write) {
            self.log.extend(first.remove());
        }
        self.coordinator.committed(self.now, write);
    }

    fn advance(&mut self, ms: u64) {
        let end = Mono(self.now.mono.0 + ms * 1_000_000);
        while let Some(due) = self.coordinator.next_deadline().filter(|due| *due <= end) {
            self.set_time(due.max(self.now.mono));
            self.coordinator.tick(self.now);
            self.coordinator.check_invariants();
        }
        self.set_time(end);
    }

    fn set_time(&mut self, mono: Mono) {
        let wall = WallMs(i64::try_from(mono.0 / 1_000_000).unwrap());
        self.now = Now { mono, wall };
    }

    fn publish_topics(&mut self) {
        let mut topics = ottla_groups::Topics::default();
        for (name, count) in &self.topics {
            let racks = vec![Vec::<&str>::new(); usize::try_from(*count).unwrap()];
            topics.insert(Offset(1), Topic::new(*name, topic_id(name), &racks));
        }
        self.coordinator.topics_changed(Arc::new(topics));
    }

    /// Another coordinator replays the log, and describes the group as the one before did.
    fn change_leader(&mut self) {
        self.drain();
        let before = self.describe();
        self.coordinator.unload();
        self.drain();
        assert!(self.open.is_empty(), "unanswered");
        self.pending.clear();
        self.jobs.clear();
        self.coordinator = Coordinator::new(config(), 2 + self.next_token);
        self.publish_topics();
        for (at, (key, value)) in self.log.iter().enumerate() {
            let offset = Offset(i64::try_from(at).unwrap());
            self.coordinator
                .load(key, value.as_deref(), offset)
                .unwrap();
        }
        self.coordinator.loaded(self.now);
        assert_eq!(self.describe(), before);
    }

    /// The group in the consumer protocol, as far as it is committed.
    fn describe(&mut self) -> ConsumerGroupDescribeResponse<'static> {
        let request = ConsumerGroupDescribeRequest {
            group_ids: vec!["g".into()],
            ..ConsumerGroupDescribeRequest::default()
        };
        self.ask(None, 1, &GroupRequest::ConsumerGroupDescribe(request));
        self.drain();
        match self.heard.pop() {
            Some(GroupReply::ConsumerGroupDescribe(described)) => described,
            other => panic!("{other:?}"),
        }
    }

    fn members(&mut self) -> BTreeSet<String> {
        let described = self.describe();
        let members = described.groups[0].members.iter();
        let mut members: BTreeSet<_> = members.map(|m| m.member_id.to_string()).collect();
        let request = DescribeGroupsRequest {
            groups: vec!["g".into()],
            ..DescribeGroupsRequest::default()
        };
        self.ask(None, 5, &GroupRequest::DescribeGroups(request));
        self.drain();
        let Some(GroupReply::DescribeGroups(described)) = self.heard.pop() else {
            panic!("not described");
        };
        members.extend(
            described.groups[0]
                .members
                .iter()
                .map(|m| m.member_id.to_string()),
        );
        members
    }

    /// No two members read from one partition. A member that was removed from the group may not
    /// know it yet.
    fn check_owners(&mut self) {
        let members = self.members();
        let mut owners = BTreeMap::new();
        for client in self
            .clients
            .iter()
            .filter(|c| members.contains(&c.member_id))
        {
            for partition in &client.owned {
                if let Some(other) = owners.insert(*partition, client) {
                    panic!("{partition:?} belongs to {client:?} and {other:?}");
                }
            }
        }
    }

    /// All clients act as normal consumers, and nothing fails.
    fn settle(&mut self) {
        for _ in 0..ROUNDS {
            for client in 0..CLIENTS {
                self.run(&Step::Act { client });
                self.run(&Step::Commit { count: usize::MAX });
            }
            self.run(&Step::Advance { ms: 1_500 });
        }
    }

    fn check_settled(&self) {
        let owned: BTreeSet<_> = self
            .clients
            .iter()
            .flat_map(|c| &c.owned)
            .copied()
            .collect();
        let all = self
            .topics
            .iter()
            .flat_map(|(name, count)| (0..*count).map(|p| (*name, p)));
        assert_eq!(owned, all.collect(), "{:?}", self.clients);
        let epochs: BTreeSet<_> = self.clients.iter().map(|client| client.epoch).collect();
        assert_eq!(epochs.len(), 1, "{:?}", self.clients);
    }
}

fn config() -> GroupConfig {
    GroupConfig {
        initial_rebalance_delay_ms: 0,
        ..GroupConfig::default()
    }
}

const CLIENTS: usize = 4;
/// Group instance ids. Two of the consumers are static members.
const INSTANCES: [Option<&str>; CLIENTS] = [None, None, Some("i"), Some("j")];
/// Long enough for the sessions of members that are gone to end.
const ROUNDS: usize = 80;
const NEW: &[Protocol] = &[Protocol::Consumer];
const BOTH: &[Protocol] = &[Protocol::Consumer, Protocol::Classic];

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn every_partition_gets_one_reader(steps in prop::collection::vec(step(NEW), 1..150)) {
        let mut world = World::new(Protocol::Consumer);
        steps.iter().for_each(|step| world.run(step));
        world.settle();
        world.check_settled();
        let described = world.describe();
        prop_assert_eq!(&described.groups[0].group_state, "Stable");
        world.run(&Step::Move);
    }

    #[test]
    fn a_group_may_change_its_protocol_at_any_time(
        steps in prop::collection::vec(step(BOTH), 1..150),
    ) {
        let mut world = World::new(Protocol::Classic);
        steps.iter().for_each(|step| world.run(step));
        world.settle();
        world.check_settled();
        world.run(&Step::Move);
    }
}

//! Random members of a streams group, appends that fail, topics that come late, lost leadership.

use std::collections::{BTreeMap, BTreeSet};

use ottla_groups::broker::Hosted as _;
use ottla_groups::{GroupConfig, GroupReply, GroupRequest, broker::OwnSettings};
use ottla_protocol::messages::{
    StreamsGroupDescribeRequest, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
    streams_group_describe_response::DescribedGroup,
    streams_group_heartbeat_request::{Subtopology, TaskIds, TopicInfo, Topology},
    streams_group_heartbeat_response::TaskIds as GivenTasks,
};
use ottla_types::{ErrorCode, RequestToken};
use proptest::prelude::*;

use crate::cluster::Cluster;

#[derive(Clone, Debug)]
enum Step {
    /// A member does whatever comes next for it.
    Act {
        client: usize,
    },
    /// The answer that a member waits for will not reach it.
    LoseAnswer {
        client: usize,
    },
    Leave {
        client: usize,
    },
    /// A member is killed, and starts again.
    Restart {
        client: usize,
    },
    Commit {
        count: usize,
    },
    Fail {
        count: usize,
    },
    Advance {
        ms: u64,
    },
    AddPartition,
    CreateTopics,
    RefuseTopics,
    SetStandbys {
        count: usize,
    },
    Move,
}

fn step() -> impl Strategy<Value = Step> {
    let client = 0..CLIENTS;
    prop_oneof![
        40 => client.clone().prop_map(|client| Step::Act { client }),
        3 => client.clone().prop_map(|client| Step::LoseAnswer { client }),
        1 => client.clone().prop_map(|client| Step::Leave { client }),
        1 => client.prop_map(|client| Step::Restart { client }),
        10 => (1_usize..4).prop_map(|count| Step::Commit { count }),
        2 => (1_usize..3).prop_map(|count| Step::Fail { count }),
        6 => (0_u64..3_000).prop_map(|ms| Step::Advance { ms }),
        1 => (0_u64..25_000).prop_map(|ms| Step::Advance { ms }),
        1 => Just(Step::AddPartition),
        3 => Just(Step::CreateTopics),
        1 => Just(Step::RefuseTopics),
        1 => (0_usize..3).prop_map(|count| Step::SetStandbys { count }),
        1 => Just(Step::Move),
    ]
}

/// Whether a task is active, its subtopology, and its partition.
type Task = (bool, String, i32);

/// A member, as a thread of an application behaves.
#[derive(Clone, Debug)]
struct Client {
    member_id: String,
    epoch: i32,
    owned: BTreeSet<Task>,
    /// The tasks that it was given, until it has given up and taken up the difference.
    given: Option<BTreeSet<Task>>,
    /// The tasks that it last reported to the coordinator, if the answer has come.
    reported: Option<BTreeSet<Task>>,
    waiting: Option<RequestToken>,
}

impl Client {
    fn new(number: usize) -> Self {
        Self {
            member_id: format!("m{number}"),
            epoch: 0,
            owned: BTreeSet::new(),
            given: None,
            reported: None,
            waiting: None,
        }
    }

    fn hear(&mut self, reply: &StreamsGroupHeartbeatResponse<'_>) {
        match reply.error_code {
            ErrorCode::NONE => {
                self.epoch = reply.member_epoch;
                self.reported = Some(self.owned.clone());
                if let (Some(active), Some(standby)) = (&reply.active_tasks, &reply.standby_tasks) {
                    let read = |is_active, tasks: &[GivenTasks<'_>]| -> Vec<Task> {
                        let tasks = tasks.iter().flat_map(|tasks| {
                            let id = tasks.subtopology_id.to_string();
                            tasks
                                .partitions
                                .iter()
                                .map(move |p| (is_active, id.clone(), *p))
                        });
                        tasks.collect()
                    };
                    let active = read(true, active).into_iter();
                    self.given = Some(active.chain(read(false, standby)).collect());
                }
            }
            ErrorCode::COORDINATOR_NOT_AVAILABLE | ErrorCode::NOT_COORDINATOR => {
                self.reported = None;
            }
            ErrorCode::UNKNOWN_MEMBER_ID
            | ErrorCode::FENCED_MEMBER_EPOCH
            | ErrorCode::GROUP_ID_NOT_FOUND => {
                self.epoch = 0;
                self.owned.clear();
                self.given = None;
                self.reported = None;
            }
            other => panic!("{other:?}"),
        }
    }
}

struct World {
    cluster: Cluster,
    clients: Vec<Client>,
    starts: usize,
    standbys: usize,
}

impl World {
    fn new() -> Self {
        Self {
            cluster: Cluster::new(GroupConfig::default(), &[("t", 4), ("u", 2)]),
            clients: (0..CLIENTS).map(Client::new).collect(),
            starts: CLIENTS,
            standbys: 0,
        }
    }

    fn run(&mut self, step: &Step) {
        match *step {
            Step::Act { client } => self.act(client),
            Step::LoseAnswer { client } => {
                if self.clients[client].waiting.take().is_some() {
                    self.clients[client].reported = None;
                }
            }
            Step::Leave { client } => {
                let leaving = StreamsGroupHeartbeatRequest {
                    group_id: "g".into(),
                    member_id: self.clients[client].member_id.clone().into(),
                    member_epoch: -1,
                    ..StreamsGroupHeartbeatRequest::default()
                };
                self.restart(client);
                self.cluster
                    .ask(0, &GroupRequest::StreamsGroupHeartbeat(leaving));
            }
            Step::Restart { client } => self.restart(client),
            Step::Commit { count } => self.cluster.commit(count),
            Step::Fail { count } => self.cluster.fail(count),
            Step::Advance { ms } => self.cluster.advance(ms),
            Step::AddPartition => {
                *self.cluster.topics.get_mut("u").unwrap() += 1;
                self.cluster.publish_topics();
            }
            Step::CreateTopics => {
                for (_, topics) in std::mem::take(&mut self.cluster.creations) {
                    assert_eq!((&*topics[0].name, topics[0].num_partitions), ("c", 4));
                    self.cluster.topics.insert("c", 4);
                }
                self.cluster.publish_topics();
            }
            Step::RefuseTopics => {
                for (group, _) in std::mem::take(&mut self.cluster.creations) {
                    let coordinator = &mut self.cluster.coordinator;
                    coordinator.internal_topics_failed(&group, "forbidden");
                }
            }
            Step::SetStandbys { count } => {
                self.standbys = count;
                self.configure();
            }
            Step::Move => {
                let before = self.describe();
                self.cluster.change_leader();
                self.configure();
                assert_eq!(self.describe(), before);
            }
        }
        for client in &mut self.clients {
            let answer = client.waiting.and_then(|token| self.cluster.answer(token));
            if let Some(GroupReply::StreamsGroupHeartbeat(reply)) = answer {
                client.waiting = None;
                client.hear(&reply);
            }
        }
        self.check_owners();
    }

    fn configure(&mut self) {
        let mut settings = OwnSettings::default();
        settings.streams.standby_replicas = self.standbys;
        let coordinator = &mut self.cluster.coordinator;
        coordinator.group_settings_changed("g", Some(settings));
    }

    fn restart(&mut self, client: usize) {
        self.starts += 1;
        self.clients[client] = Client::new(self.starts);
    }

    fn act(&mut self, client: usize) {
        let this = &mut self.clients[client];
        if let Some(given) = this.given.take().filter(|given| *given != this.owned) {
            this.owned = given;
        } else if this.waiting.is_none() {
            let request = self.heartbeat(client);
            let token = self
                .cluster
                .ask(0, &GroupRequest::StreamsGroupHeartbeat(request));
            self.clients[client].waiting = Some(token);
        }
    }

    fn heartbeat(&self, client: usize) -> StreamsGroupHeartbeatRequest<'static> {
        let this = &self.clients[client];
        let is_joining = this.epoch == 0;
        let is_news = is_joining || this.reported.as_ref() != Some(&this.owned);
        let tasks = |is_active| {
            let mut lists: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
            for (_, id, partition) in this.owned.iter().filter(|task| task.0 == is_active) {
                lists.entry(id).or_default().push(*partition);
            }
            let lists = lists.into_iter().map(|(id, partitions)| TaskIds {
                subtopology_id: id.to_owned().into(),
                partitions,
                ..TaskIds::default()
            });
            is_news.then(|| lists.collect())
        };
        StreamsGroupHeartbeatRequest {
            group_id: "g".into(),
            member_id: this.member_id.clone().into(),
            member_epoch: this.epoch,
            rebalance_timeout_ms: if is_joining { 20_000 } else { -1 },
            topology: is_joining.then(topology),
            active_tasks: tasks(true),
            standby_tasks: tasks(false),
            warmup_tasks: is_news.then(Vec::new),
            process_id: is_joining.then(|| PROCESSES[client].into()),
            ..StreamsGroupHeartbeatRequest::default()
        }
    }

    fn describe(&mut self) -> DescribedGroup<'static> {
        let request = GroupRequest::StreamsGroupDescribe(StreamsGroupDescribeRequest {
            group_ids: vec!["g".into()],
            ..StreamsGroupDescribeRequest::default()
        });
        let GroupReply::StreamsGroupDescribe(mut reply) = self.cluster.ask_now(0, &request) else {
            panic!("not described");
        };
        reply.groups.remove(0)
    }

    /// No task is active twice, nor twice in one process. A member that was removed from the group
    /// may not know it yet.
    fn check_owners(&mut self) {
        let group = self.describe();
        let members: BTreeSet<_> = group.members.iter().map(|m| &*m.member_id).collect();
        let mut active = BTreeSet::new();
        let mut copies = BTreeSet::new();
        let clients = self.clients.iter().zip(PROCESSES);
        for (client, process) in clients.filter(|(c, _)| members.contains(&*c.member_id)) {
            for (is_active, id, partition) in &client.owned {
                let is_free = !is_active || active.insert((id, partition));
                assert!(
                    is_free,
                    "{id}_{partition} is active twice: {:?}",
                    self.clients
                );
                let is_only = copies.insert((process, id, partition));
                assert!(
                    is_only,
                    "{id}_{partition} is twice in {process}: {:?}",
                    self.clients
                );
            }
        }
    }

    /// All clients work normally, and nothing fails.
    fn settle(&mut self) {
        for _ in 0..ROUNDS {
            for client in 0..CLIENTS {
                self.run(&Step::Act { client });
                self.cluster.commit_all();
            }
            self.run(&Step::CreateTopics);
            self.run(&Step::Advance { ms: 1_500 });
        }
    }
}

/// Subtopology 0 has a state, 1 has none.
fn topology() -> Topology<'static> {
    let subtopology = |id: &'static str, source: &'static str| Subtopology {
        subtopology_id: id.into(),
        source_topics: vec![source.into()],
        ..Subtopology::default()
    };
    let mut stateful = subtopology("0", "t");
    stateful.state_changelog_topics.push(TopicInfo {
        name: "c".into(),
        ..TopicInfo::default()
    });
    Topology {
        subtopologies: vec![stateful, subtopology("1", "u")],
        ..Topology::default()
    }
}

const CLIENTS: usize = 4;
/// Two members share a process.
const PROCESSES: [&str; CLIENTS] = ["p", "p", "q", "r"];
/// Long enough for the sessions of members that are gone to end.
const ROUNDS: usize = 60;

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn every_task_is_active_once(steps in prop::collection::vec(step(), 1..150)) {
        let mut world = World::new();
        steps.iter().for_each(|step| world.run(step));
        world.settle();
        let owned = || world.clients.iter().flat_map(|client| &client.owned);
        let active: BTreeSet<_> = owned().filter(|task| task.0).cloned().collect();
        let partitions = |id: &'static str, count: usize| {
            (0..i32::try_from(count).unwrap()).map(move |p| (true, id.to_owned(), p))
        };
        let all = partitions("0", 4).chain(partitions("1", world.cluster.topics["u"]));
        prop_assert_eq!(active, all.collect());
        // Three processes: there is room for two standby copies.
        prop_assert_eq!(owned().filter(|task| !task.0).count(), 4 * world.standbys);
        let epochs: BTreeSet<_> = world.clients.iter().map(|client| client.epoch).collect();
        prop_assert_eq!(epochs.len(), 1);
        let group = world.describe();
        prop_assert_eq!(&*group.group_state, "Stable");
        world.run(&Step::Move);
    }
}

//! Random members of a share group, share coordinators that fail, lost leadership.

use std::collections::BTreeSet;

use ottla_groups::{
    GroupConfig, GroupReply, GroupRequest, ShareStateCall, ShareStateRequest, ShareStateResult,
};
use ottla_protocol::messages::{
    DeleteGroupsRequest, DeleteShareGroupOffsetsRequest, ShareGroupDescribeRequest,
    ShareGroupHeartbeatRequest,
    delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic,
    share_group_describe_response::DescribedGroup,
};
use ottla_types::{ErrorCode, RequestToken, Uuid};
use proptest::prelude::*;

use crate::cluster::{Cluster, topic_id};

#[derive(Clone, Debug)]
enum Step {
    Beat {
        client: usize,
    },
    Leave {
        client: usize,
    },
    Subscribe {
        client: usize,
        topics: &'static [&'static str],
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
    AddPartition {
        topic: &'static str,
    },
    /// The share coordinators do what they were asked to, and answer.
    Answer,
    /// They do it, and the answer is lost.
    LoseAnswer,
    /// They do nothing.
    Refuse,
    DeleteOffsets,
    Delete,
    Move,
}

fn step() -> impl Strategy<Value = Step> {
    let client = 0..CLIENTS;
    let topics = prop::sample::select(SUBSCRIPTIONS);
    let topic = prop::sample::select(&["t", "u"][..]);
    prop_oneof![
        30 => client.clone().prop_map(|client| Step::Beat { client }),
        2 => client.clone().prop_map(|client| Step::Leave { client }),
        2 => (client, topics).prop_map(|(client, topics)| Step::Subscribe { client, topics }),
        12 => (1_usize..4).prop_map(|count| Step::Commit { count }),
        2 => (1_usize..3).prop_map(|count| Step::Fail { count }),
        6 => (0_u64..3_000).prop_map(|ms| Step::Advance { ms }),
        1 => (0_u64..40_000).prop_map(|ms| Step::Advance { ms }),
        1 => topic.prop_map(|topic| Step::AddPartition { topic }),
        6 => Just(Step::Answer),
        1 => Just(Step::LoseAnswer),
        1 => Just(Step::Refuse),
        1 => Just(Step::DeleteOffsets),
        1 => Just(Step::Delete),
        1 => Just(Step::Move),
    ]
}

#[derive(Clone, Debug)]
struct Client {
    epoch: i32,
    topics: &'static [&'static str],
    has_news: bool,
    waiting: Option<RequestToken>,
}

struct World {
    cluster: Cluster,
    clients: Vec<Client>,
    /// The partitions for which the share coordinators have a state.
    states: BTreeSet<(Uuid, i32)>,
    deletions: Vec<RequestToken>,
}

impl World {
    fn new() -> Self {
        let client = Client {
            epoch: 0,
            topics: &["t", "u"],
            has_news: true,
            waiting: None,
        };
        Self {
            cluster: Cluster::new(GroupConfig::default(), &[("t", 4), ("u", 2)]),
            clients: vec![client; CLIENTS],
            states: BTreeSet::new(),
            deletions: Vec::new(),
        }
    }

    fn run(&mut self, step: &Step) {
        match *step {
            Step::Beat { client } => {
                if self.clients[client].waiting.is_none() {
                    let request = self.heartbeat(client, self.clients[client].epoch);
                    self.clients[client].waiting = Some(self.cluster.ask(1, &request));
                }
            }
            Step::Leave { client } => {
                let request = self.heartbeat(client, -1);
                self.cluster.ask(1, &request);
                self.clients[client].epoch = 0;
                self.clients[client].waiting = None;
            }
            Step::Subscribe { client, topics } => {
                self.clients[client].topics = topics;
                self.clients[client].has_news = true;
            }
            Step::Commit { count } => self.cluster.commit(count),
            Step::Fail { count } => self.cluster.fail(count),
            Step::Advance { ms } => self.cluster.advance(ms),
            Step::AddPartition { topic } => {
                *self.cluster.topics.get_mut(topic).unwrap() += 1;
                self.cluster.publish_topics();
            }
            Step::Answer => {
                if let Some(call) = self.cluster.share_calls.pop_front() {
                    let results = self.carry_out(&call);
                    self.answer(&call, &results);
                }
            }
            Step::LoseAnswer => {
                if let Some(call) = self.cluster.share_calls.pop_front() {
                    self.carry_out(&call);
                }
            }
            Step::Refuse => {
                if let Some(call) = self.cluster.share_calls.pop_front() {
                    self.answer(&call, &[]);
                }
            }
            Step::DeleteOffsets => {
                let topic = DeleteShareGroupOffsetsRequestTopic {
                    topic_name: "t".into(),
                    ..DeleteShareGroupOffsetsRequestTopic::default()
                };
                let request = DeleteShareGroupOffsetsRequest {
                    group_id: "g".into(),
                    topics: vec![topic],
                    ..DeleteShareGroupOffsetsRequest::default()
                };
                let request = GroupRequest::DeleteShareGroupOffsets(request);
                self.cluster.ask(0, &request);
            }
            Step::Delete => self.delete(),
            Step::Move => {
                let before = self.describe();
                // No calls are sent for a coordinator that has lost its partition.
                self.cluster.share_calls.clear();
                self.cluster.change_leader();
                assert_eq!(self.describe(), before);
            }
        }
        self.hear();
        self.check_states();
    }

    fn heartbeat(&mut self, client: usize, epoch: i32) -> GroupRequest {
        let this = &mut self.clients[client];
        let has_news = std::mem::take(&mut this.has_news) || epoch == 0;
        GroupRequest::ShareGroupHeartbeat(ShareGroupHeartbeatRequest {
            group_id: "g".into(),
            member_id: format!("m{client}").into(),
            member_epoch: epoch,
            subscribed_topic_names: has_news
                .then(|| this.topics.iter().map(|topic| (*topic).into()).collect()),
            ..ShareGroupHeartbeatRequest::default()
        })
    }

    fn delete(&mut self) {
        let request = DeleteGroupsRequest {
            groups_names: vec!["g".into()],
            ..DeleteGroupsRequest::default()
        };
        let request = GroupRequest::DeleteGroups(request);
        self.deletions.push(self.cluster.ask(2, &request));
    }

    fn hear(&mut self) {
        for client in &mut self.clients {
            let answer = client.waiting.and_then(|token| self.cluster.answer(token));
            let Some(GroupReply::ShareGroupHeartbeat(reply)) = answer else {
                continue;
            };
            client.waiting = None;
            client.has_news |= !reply.error_code.is_none();
            match reply.error_code {
                ErrorCode::NONE => client.epoch = reply.member_epoch,
                ErrorCode::UNKNOWN_MEMBER_ID
                | ErrorCode::FENCED_MEMBER_EPOCH
                | ErrorCode::GROUP_ID_NOT_FOUND => client.epoch = 0,
                ErrorCode::COORDINATOR_NOT_AVAILABLE | ErrorCode::NOT_COORDINATOR => {}
                other => panic!("{other:?}"),
            }
        }
    }

    fn carry_out(&mut self, call: &ShareStateCall) -> Vec<ShareStateResult> {
        let mut partitions = Vec::new();
        match &call.request {
            ShareStateRequest::Initialize(request) => {
                for topic in &request.topics {
                    let indexes = topic.partitions.iter();
                    partitions.extend(indexes.map(|p| (topic.topic_id, p.partition)));
                }
                self.states.extend(partitions.iter().copied());
            }
            ShareStateRequest::Delete(request) => {
                for topic in &request.topics {
                    let indexes = topic.partitions.iter();
                    partitions.extend(indexes.map(|p| (topic.topic_id, p.partition)));
                }
                self.states
                    .retain(|partition| !partitions.contains(partition));
            }
        }
        let results = partitions.into_iter();
        results
            .map(|(topic_id, partition)| ShareStateResult {
                topic_id,
                partition,
                error_code: ErrorCode::NONE,
            })
            .collect()
    }

    fn answer(&mut self, call: &ShareStateCall, results: &[ShareStateResult]) {
        let now = self.cluster.now;
        self.cluster
            .coordinator
            .share_state_answered(now, &call.id, results);
        self.cluster.drain();
    }

    fn describe(&mut self) -> DescribedGroup<'static> {
        let request = GroupRequest::ShareGroupDescribe(ShareGroupDescribeRequest {
            group_ids: vec!["g".into()],
            ..ShareGroupDescribeRequest::default()
        });
        let GroupReply::ShareGroupDescribe(mut reply) = self.cluster.ask_now(1, &request) else {
            panic!("not described");
        };
        reply.groups.remove(0)
    }

    fn assigned(&mut self) -> BTreeSet<(Uuid, i32)> {
        let group = self.describe();
        let topics = group
            .members
            .iter()
            .flat_map(|m| &m.assignment.topic_partitions);
        let partitions = topics.flat_map(|t| t.partitions.iter().map(|p| (t.topic_id, *p)));
        partitions.collect()
    }

    /// Members get only partitions with a state, and no state is left of a group that is gone.
    fn check_states(&mut self) {
        let assigned = self.assigned();
        assert!(
            assigned.is_subset(&self.states),
            "{assigned:?} {:?}",
            self.states
        );
        let deletions = std::mem::take(&mut self.deletions);
        for token in deletions {
            match self.cluster.answer(token) {
                None => self.deletions.push(token),
                Some(GroupReply::DeleteGroups(reply)) if reply.results[0].error_code.is_none() => {
                    assert_eq!(self.states, BTreeSet::new());
                }
                Some(_) => {}
            }
        }
    }

    /// All clients and share coordinators work normally, and nothing fails.
    fn settle(&mut self) {
        for _ in 0..ROUNDS {
            for client in 0..CLIENTS {
                self.run(&Step::Beat { client });
                self.cluster.commit_all();
                self.run(&Step::Answer);
                self.cluster.commit_all();
            }
            self.run(&Step::Advance { ms: 1_500 });
        }
    }
}

const CLIENTS: usize = 4;
const SUBSCRIPTIONS: &[&[&str]] = &[&["t"], &["u"], &["t", "u"]];
/// Long enough for calls that were lost to be made again.
const ROUNDS: usize = 40;

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn all_partitions_are_shared_once_they_have_a_state(
        steps in prop::collection::vec(step(), 1..150),
    ) {
        let mut world = World::new();
        steps.iter().for_each(|step| world.run(step));
        world.settle();
        let subscribed: BTreeSet<_> = world.clients.iter().flat_map(|c| c.topics).collect();
        let topics = world.cluster.topics.iter().filter(|(name, _)| subscribed.contains(name));
        let all = topics.flat_map(|(name, count)| {
            (0..i32::try_from(*count).unwrap()).map(|partition| (topic_id(name), partition))
        });
        let all: BTreeSet<_> = all.collect();
        prop_assert_eq!(world.assigned(), all);
        let group = world.describe();
        prop_assert_eq!(group.group_epoch, group.assignment_epoch);
        prop_assert!(group.members.iter().all(|m| m.member_epoch == group.group_epoch));
        world.run(&Step::Move);

        // The group can be deleted when all have left.
        for client in 0..CLIENTS {
            world.run(&Step::Leave { client });
        }
        world.cluster.commit_all();
        world.run(&Step::Delete);
        world.cluster.commit_all();
        world.run(&Step::Answer);
        world.cluster.commit_all();
        world.check_states();
        prop_assert_eq!(world.describe().error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    }
}

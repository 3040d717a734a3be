//! Consumers that behave as real ones do, in the classic and in the consumer protocol.

use std::collections::{BTreeMap, BTreeSet};

use ottla_groups::{GroupReply, GroupRequest};
use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, ConsumerProtocolAssignment,
    ConsumerProtocolSubscription, HeartbeatRequest, JoinGroupRequest, JoinGroupResponse,
    LeaveGroupRequest, SyncGroupRequest, SyncGroupResponse, consumer_group_heartbeat_request,
    consumer_protocol_assignment, consumer_protocol_subscription,
    join_group_request::JoinGroupRequestProtocol, leave_group_request::MemberIdentity,
    sync_group_request::SyncGroupRequestAssignment,
};
use ottla_types::{ErrorCode, Uuid};
use ottla_wire::{Reader, Writer};

/// Topic and partition.
pub(crate) type Partition = (&'static str, i32);

/// The topics with their partition counts.
pub(crate) type Topics = BTreeMap<&'static str, i32>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Classic,
    Consumer,
}

/// The request that a classic consumer sends next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Join,
    Sync,
    Heartbeat,
}

#[derive(Clone, Debug)]
pub(crate) struct Consumer {
    pub(crate) protocol: Protocol,
    pub(crate) member_id: String,
    /// Group instance id of a static member.
    instance_id: Option<&'static str>,
    /// Member epoch or generation.
    pub(crate) epoch: i32,
    /// The partitions that it reads from.
    pub(crate) owned: BTreeSet<Partition>,
    /// The partitions that it was given, until it has given up and taken up the difference.
    pub(crate) given: Option<BTreeSet<Partition>>,
    /// The partitions that it last reported to the coordinator, if the answer has come.
    reported: Option<BTreeSet<Partition>>,
    by_regex: bool,
    stage: Stage,
    /// Whether the topics have changed since it joined.
    has_new_topics: bool,
    /// The members with their partitions, if it leads a classic group.
    members: Vec<(String, BTreeSet<Partition>)>,
}

impl Consumer {
    pub(crate) fn new(
        number: usize,
        protocol: Protocol,
        instance_id: Option<&'static str>,
    ) -> Self {
        Self {
            protocol,
            member_id: match protocol {
                Protocol::Classic => String::new(),
                Protocol::Consumer => format!("m{number}"),
            },
            instance_id,
            epoch: 0,
            owned: BTreeSet::new(),
            given: None,
            reported: None,
            by_regex: number.is_multiple_of(2),
            stage: Stage::Join,
            has_new_topics: false,
            members: Vec::new(),
        }
    }

    /// Accepts the partitions that it was given. Returns whether there was something to do.
    pub(crate) fn adopt(&mut self) -> bool {
        let Some(given) = self.given.take() else {
            return false;
        };
        // A classic consumer that gives up partitions joins again, so that others get them.
        if self.protocol == Protocol::Classic && !self.owned.is_subset(&given) {
            self.stage = Stage::Join;
        }
        let has_changed = self.owned != given;
        self.owned = given;
        has_changed
    }

    /// The topics have changed. Classic consumers have to see to that themselves: the leader joins again.
    pub(crate) fn notice_topics(&mut self) {
        if self.stage == Stage::Heartbeat {
            self.stage = Stage::Join;
        } else {
            self.has_new_topics = true;
        }
    }

    /// The answer to its last request is lost.
    pub(crate) fn lose_answer(&mut self) {
        self.reported = None;
    }

    pub(crate) fn next_request(&self, topics: &Topics) -> (i16, GroupRequest) {
        match (self.protocol, self.stage) {
            (Protocol::Consumer, _) => (1, self.consumer_heartbeat()),
            (Protocol::Classic, Stage::Join) => (9, self.join()),
            (Protocol::Classic, Stage::Sync) => (5, self.sync(topics)),
            (Protocol::Classic, Stage::Heartbeat) => {
                let request = HeartbeatRequest {
                    group_id: "g".into(),
                    generation_id: self.epoch,
                    member_id: self.member_id.clone().into(),
                    group_instance_id: self.instance_id.map(Into::into),
                    ..HeartbeatRequest::default()
                };
                (4, GroupRequest::Heartbeat(request))
            }
        }
    }

    fn consumer_heartbeat(&self) -> GroupRequest {
        // A consumer tells everything when it joins, and after a failure.
        let is_full = self.epoch == 0 || self.reported.is_none();
        let is_news = is_full || self.reported.as_ref() != Some(&self.owned);
        let topics = ["t", "u"].map(Into::into).to_vec();
        GroupRequest::ConsumerGroupHeartbeat(ConsumerGroupHeartbeatRequest {
            group_id: "g".into(),
            member_id: self.member_id.clone().into(),
            member_epoch: self.epoch,
            instance_id: self.instance_id.map(Into::into),
            rebalance_timeout_ms: if is_full { 20_000 } else { -1 },
            subscribed_topic_names: (is_full && !self.by_regex).then_some(topics),
            subscribed_topic_regex: (is_full && self.by_regex).then(|| "t|u".into()),
            topic_partitions: is_news.then(|| {
                let partitions = by_topic(&self.owned).into_iter();
                partitions
                    .map(
                        |(topic, partitions)| consumer_group_heartbeat_request::TopicPartitions {
                            topic_id: topic_id(topic),
                            partitions,
                            ..consumer_group_heartbeat_request::TopicPartitions::default()
                        },
                    )
                    .collect()
            }),
            ..ConsumerGroupHeartbeatRequest::default()
        })
    }

    fn join(&self) -> GroupRequest {
        let subscription = ConsumerProtocolSubscription {
            topics: ["t", "u"].map(Into::into).to_vec(),
            owned_partitions: by_topic(&self.owned)
                .into_iter()
                .map(
                    |(topic, partitions)| consumer_protocol_subscription::TopicPartition {
                        topic: topic.into(),
                        partitions,
                    },
                )
                .collect(),
            ..ConsumerProtocolSubscription::default()
        };
        let mut writer = Writer::new();
        writer.i16(1);
        subscription.encode(&mut writer, 1).unwrap();
        GroupRequest::JoinGroup(JoinGroupRequest {
            group_id: "g".into(),
            session_timeout_ms: 10_000,
            rebalance_timeout_ms: 20_000,
            member_id: self.member_id.clone().into(),
            group_instance_id: self.instance_id.map(Into::into),
            protocol_type: "consumer".into(),
            protocols: vec![JoinGroupRequestProtocol {
                name: "cooperative-sticky".into(),
                metadata: writer.into_vec().into(),
                ..JoinGroupRequestProtocol::default()
            }],
            ..JoinGroupRequest::default()
        })
    }

    /// A leader gives each partition to the member with its index, but only after its owner has given it up.
    fn sync(&self, topics: &Topics) -> GroupRequest {
        let mut assigned = vec![BTreeSet::new(); self.members.len()];
        let all = topics
            .iter()
            .flat_map(|(topic, count)| (0..*count).map(move |p| (*topic, p)));
        for partition in all.filter(|_| !self.members.is_empty()) {
            let at = usize::try_from(partition.1).unwrap() % self.members.len();
            let mut owners = self.members.iter().enumerate();
            if owners.all(|(owner, (_, owned))| owner == at || !owned.contains(&partition)) {
                assigned[at].insert(partition);
            }
        }
        let assignments = self
            .members
            .iter()
            .zip(&assigned)
            .map(|((member, _), assigned)| {
                let assignment = ConsumerProtocolAssignment {
                    assigned_partitions: by_topic(assigned)
                        .into_iter()
                        .map(
                            |(topic, partitions)| consumer_protocol_assignment::TopicPartition {
                                topic: topic.into(),
                                partitions,
                            },
                        )
                        .collect(),
                    user_data: None,
                };
                let mut writer = Writer::new();
                writer.i16(1);
                assignment.encode(&mut writer, 1).unwrap();
                SyncGroupRequestAssignment {
                    member_id: member.clone().into(),
                    assignment: writer.into_vec().into(),
                    ..SyncGroupRequestAssignment::default()
                }
            });
        GroupRequest::SyncGroup(SyncGroupRequest {
            group_id: "g".into(),
            generation_id: self.epoch,
            member_id: self.member_id.clone().into(),
            group_instance_id: self.instance_id.map(Into::into),
            protocol_type: Some("consumer".into()),
            protocol_name: Some("cooperative-sticky".into()),
            assignments: assignments.collect(),
            ..SyncGroupRequest::default()
        })
    }

    /// The request by which it leaves, if it sends one. It has given up its partitions before.
    pub(crate) fn leave(&self) -> Option<(i16, GroupRequest)> {
        match (self.protocol, self.instance_id) {
            (Protocol::Consumer, instance_id) => {
                let request = ConsumerGroupHeartbeatRequest {
                    group_id: "g".into(),
                    member_id: self.member_id.clone().into(),
                    member_epoch: if instance_id.is_some() { -2 } else { -1 },
                    instance_id: instance_id.map(Into::into),
                    ..ConsumerGroupHeartbeatRequest::default()
                };
                Some((1, GroupRequest::ConsumerGroupHeartbeat(request)))
            }
            (Protocol::Classic, Some(_)) => None,
            (Protocol::Classic, None) => {
                let request = LeaveGroupRequest {
                    group_id: "g".into(),
                    members: vec![MemberIdentity {
                        member_id: self.member_id.clone().into(),
                        ..MemberIdentity::default()
                    }],
                    ..LeaveGroupRequest::default()
                };
                Some((5, GroupRequest::LeaveGroup(request)))
            }
        }
    }

    pub(crate) fn hear(&mut self, reply: &GroupReply) {
        match reply {
            GroupReply::ConsumerGroupHeartbeat(reply) => self.hear_consumer_heartbeat(reply),
            GroupReply::JoinGroup(reply) => self.hear_join(reply),
            GroupReply::SyncGroup(reply) => self.hear_sync(reply),
            GroupReply::Heartbeat(reply) => self.hear_error(reply.error_code),
            other => panic!("{other:?}"),
        }
    }

    fn hear_consumer_heartbeat(&mut self, reply: &ConsumerGroupHeartbeatResponse<'_>) {
        if !reply.error_code.is_none() {
            return self.hear_error(reply.error_code);
        }
        self.epoch = reply.member_epoch;
        self.reported = Some(self.owned.clone());
        if let Some(assignment) = &reply.assignment {
            let topics = assignment.topic_partitions.iter();
            let given = topics.flat_map(|topic| {
                let name = ["t", "u"]
                    .into_iter()
                    .find(|name| topic_id(name) == topic.topic_id);
                topic
                    .partitions
                    .iter()
                    .map(move |partition| (name.unwrap(), *partition))
            });
            self.given = Some(given.collect());
        }
    }

    fn hear_join(&mut self, reply: &JoinGroupResponse<'_>) {
        if reply.error_code == ErrorCode::MEMBER_ID_REQUIRED {
            self.member_id = reply.member_id.to_string();
            return;
        }
        if !reply.error_code.is_none() {
            return self.hear_error(reply.error_code);
        }
        self.member_id = reply.member_id.to_string();
        self.epoch = reply.generation_id;
        self.stage = Stage::Sync;
        // A leader that comes back does not know whether the assignment before was complete.
        self.has_new_topics |= reply.skip_assignment;
        let members = reply.members.iter().map(|member| {
            let mut reader = Reader::new(&member.metadata);
            let version = reader.i16().unwrap();
            let read = ConsumerProtocolSubscription::decode(&mut reader, version).unwrap();
            let owned = read.owned_partitions.iter();
            let owned = owned.flat_map(|owned| named(&owned.topic, &owned.partitions));
            (member.member_id.to_string(), owned.collect())
        });
        self.members = members.collect();
    }

    fn hear_sync(&mut self, reply: &SyncGroupResponse<'_>) {
        if !reply.error_code.is_none() {
            return self.hear_error(reply.error_code);
        }
        self.stage = match std::mem::take(&mut self.has_new_topics) {
            true => Stage::Join,
            false => Stage::Heartbeat,
        };
        let mut given = BTreeSet::new();
        if !reply.assignment.is_empty() {
            let mut reader = Reader::new(&reply.assignment);
            let version = reader.i16().unwrap();
            let read = ConsumerProtocolAssignment::decode(&mut reader, version).unwrap();
            let topics = read.assigned_partitions.iter();
            given.extend(topics.flat_map(|topic| named(&topic.topic, &topic.partitions)));
        }
        self.given = Some(given);
    }

    fn hear_error(&mut self, code: ErrorCode) {
        self.reported = None;
        match code {
            ErrorCode::NONE => {}
            ErrorCode::REBALANCE_IN_PROGRESS => self.stage = Stage::Join,
            // It has lost its partitions.
            ErrorCode::FENCED_MEMBER_EPOCH
            | ErrorCode::UNKNOWN_MEMBER_ID
            | ErrorCode::GROUP_ID_NOT_FOUND
            | ErrorCode::FENCED_INSTANCE_ID
            | ErrorCode::ILLEGAL_GENERATION => {
                self.epoch = 0;
                self.owned.clear();
                self.given = None;
                self.stage = Stage::Join;
                if self.protocol == Protocol::Classic && code != ErrorCode::ILLEGAL_GENERATION {
                    self.member_id.clear();
                }
            }
            // It tries again.
            ErrorCode::UNRELEASED_INSTANCE_ID
            | ErrorCode::COORDINATOR_NOT_AVAILABLE
            | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
            | ErrorCode::NOT_COORDINATOR => {}
            other => panic!("{other:?} for {self:?}"),
        }
    }
}

pub(crate) fn topic_id(name: &str) -> Uuid {
    Uuid([name.as_bytes()[0]; 16])
}

fn named(topic: &str, partitions: &[i32]) -> Vec<Partition> {
    let name = ["t", "u"].into_iter().find(|name| *name == topic).unwrap();
    partitions
        .iter()
        .map(|partition| (name, *partition))
        .collect()
}

fn by_topic(partitions: &BTreeSet<Partition>) -> BTreeMap<&'static str, Vec<i32>> {
    let mut topics: BTreeMap<_, Vec<i32>> = BTreeMap::new();
    for (topic, partition) in partitions {
        topics.entry(*topic).or_default().push(*partition);
    }
    topics
}

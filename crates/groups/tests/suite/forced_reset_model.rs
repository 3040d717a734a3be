//! Generated forced resets under members of the consumer protocol that commit late, use transactions, and are watched by monitors.
//!
//! The members behave like the least careful client: they hand partitions back in the background, while their application
//! still works on its last poll, and then commit that poll with their current epoch.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_groups::broker::Hosted as _;
use ottla_groups::{
    Call, CallDetails, Coordinator, ErrorCode, GroupConfig, GroupReply, GroupRequest, Now, Offset,
    Output, ProducerId, RequestToken, Topic, TopicId, Topics, Uuid,
    messages::{
        ConsumerGroupHeartbeatRequest, OffsetCommitRequest, TxnOffsetCommitRequest,
        consumer_group_heartbeat_request::TopicPartitions,
        offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
        offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics},
        txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic},
    },
};
use ottla_types::{SplitMix64, extensions::tags::FORCED_RESET};

const TOPIC: TopicId = Uuid([7; 16]);
const PARTITIONS: i32 = 4;
const ENDED: u8 = 4;
/// The records of one poll, in each partition.
const POLL: i64 = 10;

type Positions = BTreeMap<i32, i64>;

#[derive(Default)]
struct Member {
    id: String,
    epoch: i32,
    is_transactional: bool,
    /// Whether its requests name it only by its client id, as those of librdkafka do.
    is_anonymous: bool,
    assigned: BTreeSet<i32>,
    positions: Positions,
    /// The next offsets of the poll that it works on, and the step at which it is done.
    work: Option<(Positions, u64)>,
}

struct World {
    coordinator: Coordinator,
    now: Now,
    step: u64,
    chance: SplitMix64,
    members: Vec<Member>,
    /// The first offset of each poll that was committed, by partition.
    delivered: BTreeMap<i32, Vec<i64>>,
    /// The members that still have to end their transaction.
    open: BTreeSet<i64>,
}

impl World {
    fn new(seed: u64) -> Self {
        let mut topics = Topics::default();
        let racks = vec![Vec::<String>::new(); PARTITIONS.try_into().unwrap()];
        topics.insert(Offset(1), Topic::new("t", TOPIC, &racks));
        let mut coordinator = Coordinator::new(GroupConfig::default(), seed);
        coordinator.topics_changed(Arc::new(topics));
        coordinator.loaded(Now::default());
        let mut chance = SplitMix64::new(seed);
        let members = (0..=chance.below(3)).map(|index| Member {
            id: format!("member-{index}"),
            is_transactional: chance.below(2) == 0,
            is_anonymous: chance.below(2) == 0,
            ..Member::default()
        });
        Self {
            coordinator,
            now: Now::default(),
            step: 0,
            members: members.collect(),
            chance,
            delivered: BTreeMap::new(),
            open: BTreeSet::new(),
        }
    }

    fn settle(&mut self) -> Option<GroupReply> {
        let mut last = None;
        while let Some(output) = self.coordinator.poll_output() {
            match output {
                Output::Append { write, .. } => self.coordinator.committed(self.now, write),
                Output::Reply { reply, .. } => last = Some(reply),
                other => panic!("{other:?}"),
            }
        }
        last
    }

    fn ask(&mut self, client_id: &str, request: &GroupRequest) -> GroupReply {
        let call = Call {
            token: RequestToken(0),
            api_version: match request {
                GroupRequest::ConsumerGroupHeartbeat(_) => 1,
                GroupRequest::TxnOffsetCommit(_) => 5,
                _ => 9,
            },
            client_id,
            client_host: "/h",
        };
        let mut details = CallDetails::default();
        details.allows_forced_reset = true;
        self.coordinator
            .handle_with(self.now, call, request, details);
        self.settle().unwrap()
    }

    fn beat(&mut self, member: &mut Member) {
        let owned = TopicPartitions {
            topic_id: TOPIC,
            partitions: member.assigned.iter().copied().collect(),
            ..Default::default()
        };
        let request = ConsumerGroupHeartbeatRequest {
            group_id: "g".into(),
            member_id: member.id.clone().into(),
            member_epoch: member.epoch,
            rebalance_timeout_ms: 300_000,
            subscribed_topic_names: Some(vec!["t".into()]),
            topic_partitions: Some(Vec::from_iter((member.epoch > 0).then_some(owned))),
            ..Default::default()
        };
        let request = GroupRequest::ConsumerGroupHeartbeat(request);
        let GroupReply::ConsumerGroupHeartbeat(reply) = self.ask(&member.id, &request) else {
            panic!()
        };
        assert_eq!(reply.error_code, ErrorCode::NONE);
        member.epoch = reply.member_epoch;
        if let Some(assignment) = reply.assignment {
            let topics = assignment.topic_partitions.into_iter();
            member.assigned = topics.flat_map(|it| it.partitions).collect();
            member
                .positions
                .retain(|it, _| member.assigned.contains(it));
        }
    }

    /// The committed offset, unless a transaction may still change it.
    fn fetch(&mut self, client_id: &str, member: Option<&Member>, partition: i32) -> Option<i64> {
        let group = OffsetFetchRequestGroup {
            group_id: "g".into(),
            member_id: member.map(|it| it.id.clone().into()),
            member_epoch: member.map_or(-1, |it| it.epoch),
            topics: Some(vec![OffsetFetchRequestTopics {
                name: "t".into(),
                partition_indexes: vec![partition],
                ..Default::default()
            }]),
            ..Default::default()
        };
        let request = GroupRequest::OffsetFetch {
            group,
            require_stable: true,
        };
        let GroupReply::OffsetFetch(reply) = self.ask(client_id, &request) else {
            panic!()
        };
        let answer = &reply.topics[0].partitions[0];
        (answer.error_code.is_none()).then_some(answer.committed_offset.max(0))
    }

    /// Returns the partitions whose offsets are accepted.
    fn commit(&mut self, member: &Member, producer_id: i64, offsets: &Positions) -> Vec<i32> {
        if !member.is_transactional {
            let request = GroupRequest::OffsetCommit(OffsetCommitRequest {
                member_id: member.id.clone().into(),
                generation_id_or_member_epoch: member.epoch,
                ..commit_of(offsets)
            });
            let GroupReply::OffsetCommit(reply) = self.ask(&member.id, &request) else {
                panic!()
            };
            let accepted = reply.topics[0]
                .partitions
                .iter()
                .filter(|it| it.error_code.is_none());
            return accepted.map(|it| it.partition_index).collect();
        }
        let partitions = offsets.iter().map(|it| TxnOffsetCommitRequestPartition {
            partition_index: *it.0,
            committed_offset: *it.1,
            ..Default::default()
        });
        let request = GroupRequest::TxnOffsetCommit(TxnOffsetCommitRequest {
            group_id: "g".into(),
            producer_id,
            member_id: member.id.clone().into(),
            generation_id_or_member_epoch: member.epoch,
            topics: vec![TxnOffsetCommitRequestTopic {
                name: "t".into(),
                partitions: partitions.collect(),
                ..Default::default()
            }],
            ..Default::default()
        });
        let GroupReply::TxnOffsetCommit(reply) = self.ask(&member.id, &request) else {
            panic!()
        };
        let is_accepted = reply.topics[0].partitions[0].error_code.is_none();
        self.open.extend(is_accepted.then_some(producer_id));
        offsets.keys().copied().filter(|_| is_accepted).collect()
    }

    /// Commits the last poll if it is done, and polls again. After a refused commit, the member starts at the committed offsets.
    fn work(&mut self, member: &mut Member, producer_id: i64) {
        if self.open.remove(&producer_id) {
            self.coordinator
                .transaction_completed(ProducerId(producer_id), true);
        }
        if let Some((offsets, _)) = member.work.take_if(|it| it.1 <= self.step) {
            let accepted = self.commit(member, producer_id, &offsets);
            for partition in &accepted {
                let polls = self.delivered.entry(*partition).or_default();
                polls.push(offsets[partition] - POLL);
            }
            if accepted.len() < offsets.len() {
                member.positions.clear();
            }
            return;
        }
        if member.work.is_some() {
            return;
        }
        for partition in member.assigned.clone() {
            if !member.positions.contains_key(&partition) {
                let named = (!member.is_anonymous).then_some(&*member);
                let found = self.fetch(&member.id, named, partition);
                member.positions.extend(found.map(|it| (partition, it)));
            }
        }
        member.positions.values_mut().for_each(|it| *it += POLL);
        let done = self.step + self.chance.below(12);
        member.work = (!member.positions.is_empty()).then(|| (member.positions.clone(), done));
    }

    /// One second, in which members send heartbeats and work, and a monitor fetches an offset.
    fn advance(&mut self, is_working: bool) {
        self.step += 1;
        self.now.mono = self.now.mono + Duration::from_secs(1);
        self.now.wall.0 += 1000;
        self.coordinator.tick(self.now);
        self.settle();
        let mut members = std::mem::take(&mut self.members);
        for (member, producer_id) in members.iter_mut().zip(1..) {
            if self.chance.below(4) > 0 {
                self.beat(member);
            }
            let watched = self.chance.below(PARTITIONS.try_into().unwrap());
            self.fetch("monitor", None, watched.try_into().unwrap());
            if is_working {
                self.work(member, producer_id);
            }
        }
        self.members = members;
        self.coordinator.check_invariants();
    }

    fn report(&mut self, id: i64, offsets: &Positions, starts: bool) -> Vec<u8> {
        let mut request = commit_of(offsets);
        let tag = [&[0, starts.into()], &id.to_be_bytes()[..]].concat();
        request.unknown_tags.push(FORCED_RESET, &tag);
        let request = GroupRequest::OffsetCommit(request);
        let GroupReply::OffsetCommit(reply) = self.ask("tool", &request) else {
            panic!()
        };
        reply.unknown_tags.get(FORCED_RESET).unwrap().to_vec()
    }
}

fn commit_of(offsets: &Positions) -> OffsetCommitRequest<'static> {
    let partitions = offsets.iter().map(|it| OffsetCommitRequestPartition {
        partition_index: *it.0,
        committed_offset: *it.1,
        ..Default::default()
    });
    OffsetCommitRequest {
        group_id: "g".into(),
        topics: vec![OffsetCommitRequestTopic {
            name: "t".into(),
            partitions: partitions.collect(),
            ..Default::default()
        }],
        ..Default::default()
    }
}

#[test]
fn each_record_is_delivered_as_the_plan_said() {
    for seed in 0..100 {
        let mut world = World::new(seed);
        for _ in 0..30 {
            world.advance(false);
        }
        // The offsets at which each partition must jump, in order.
        let mut jumps = BTreeMap::<i32, Vec<i64>>::new();
        for number in 1..=10 {
            let first = i32::try_from(world.chance.below(4)).unwrap();
            let last = first + i32::try_from(world.chance.below(3)).unwrap();
            let target = (11 - number) * 1_000_000;
            let plan = Positions::from_iter((first..=last).map(|it| (it % PARTITIONS, target)));
            let mut report = world.report(number, &plan, true);
            for _ in 0..100 {
                if report[1] == ENDED {
                    break;
                }
                world.advance(true);
                report = world.report(number, &plan, false);
            }
            assert_eq!((report[1], report.last()), (ENDED, Some(&1)), "seed {seed}");
            for _ in 0..28 {
                world.advance(true);
            }
            for partition in plan.into_keys() {
                jumps.entry(partition).or_default().push(target);
            }
        }
        for (partition, polls) in &world.delivered {
            let steps = [-POLL].iter().chain(polls).zip(polls);
            let found = steps.filter(|it| *it.1 != it.0 + POLL).map(|it| *it.1);
            let expected = jumps.remove(partition).unwrap_or_default();
            assert_eq!(
                Vec::from_iter(found),
                expected,
                "seed {seed}, t-{partition}"
            );
        }
        assert_eq!(jumps, BTreeMap::new(), "seed {seed}");
    }
}

#[test]
fn a_silent_member_keeps_its_other_partitions_and_is_reported_as_late() {
    let mut world = World::new(0);
    world.members.truncate(1);
    world.members[0].is_transactional = false;
    for _ in 0..30 {
        world.advance(true);
    }
    let (mut member, plan) = (world.members.remove(0), Positions::from([(0, 5000)]));
    world.report(1, &plan, true);
    for _ in 0..31 {
        world.advance(true);
    }
    assert_eq!(world.fetch("monitor", None, 0), Some(5000));
    let stale = Positions::from([(0, 70), (1, 70)]);
    assert_eq!(world.commit(&member, 1, &stale), [1]);
    world.beat(&mut member);
    assert_eq!(member.assigned, BTreeSet::from([1, 2, 3]));
    world.members.push(member);
    for _ in 0..30 {
        world.advance(true);
    }
    assert_eq!(world.report(1, &plan, false).last(), Some(&2));
    assert!(world.delivered[&0].contains(&5000));
}

//! The body of this crate's fuzz target.

mod history;

use std::time::Duration;

use history::{History, check_available, check_settled, check_unclean_restart};
use ottla_metadata::{
    Command, MetadataVersion, Refusal,
    commands::{
        AllocateProducerIds, AlterPartitions, AssignReplicasToDirs, ConfigChange, ConfigOperation,
        CreatePartitions, CreateTopics, DeleteTopics, DirectoryAssignment, ElectLeaders,
        ElectionKind, FeatureUpdate, FeatureUpdateKind, IncrementalAlterConfigs, IsrMember,
        IsrProposal, LostContact, ManualAssignment, MorePartitions, NewTopic, ReassignPartitions,
        TopicSelector, UnregisterBroker, UpdateFeatures,
    },
    state::{ConfigResource, ELR_VERSION, Partition, Topic},
};
use ottla_types::{BrokerEpoch, BrokerId, PartitionIndex, Uuid};

use crate::support::{World, registration};

/// The controller of a cluster of up to four brokers and four topics, whatever happens in whatever order.
/// [`History`] says what must hold after each decision. In the end all brokers come back: every partition must get
/// its preferred leader and a full in-sync set.
///
/// The first byte chooses the metadata version. Each step takes three bytes: what happens, to whom, and how.
pub(crate) fn controller(data: &[u8]) {
    drop(ottla_metadata::deleted::Note::parse(
        Uuid::ZERO,
        &String::from_utf8_lossy(data),
    ));
    let decode =
        |bytes: &[u8]| ottla_metadata::ReportLogs::decode(BrokerId(1), BrokerEpoch(1), bytes);
    if let Some(report) = decode(data) {
        assert_eq!(decode(&report.encode()), Some(report));
    }
    let Some((version, steps)) = data.split_first() else {
        return;
    };
    let versions = [MetadataVersion::LATEST.0, 25, 21, 7];
    let version = MetadataVersion(versions[usize::from(version % 4)]);
    let mut cluster = Cluster {
        world: World::new(version, &[]),
        history: History::default(),
    };
    for step in steps.as_chunks::<3>().0 {
        cluster.step(*step);
        cluster.history.check(&cluster.world);
    }
    cluster.settle();
}

struct Cluster {
    world: World,
    history: History,
}

impl Cluster {
    fn step(&mut self, [what, who, how]: [u8; 3]) {
        let (broker, topic) = (1 + i32::from(who % 4), who / 4 % 4);
        match what % 32 {
            0 | 1 => self.register(broker, how),
            2 => self.unregister(broker),
            3 => self.lose_contact(broker),
            4 | 5 => self.create_topic(topic, how),
            6 => self.delete_topic(topic, how),
            7 => self.add_partitions(topic, how),
            8 => self.set_config(topic, "min.insync.replicas", &(1 + how % 3).to_string()),
            9 => {
                let is_allowed = how.is_multiple_of(2).to_string();
                self.set_config(topic, "unclean.leader.election.enable", &is_allowed);
            }
            10..=14 => self.propose_isr(topic, who / 16, how),
            15 => self.elect(how),
            16 => self.allocate_producer_ids(broker),
            17 | 18 => self.reassign(topic, who / 16, how),
            19 => self.assign_directory(broker, topic, how),
            20 => self.world.fail_over(),
            21 => self.update_features(how),
            22 | 23 => drop(self.world.advance(Duration::from_secs(how.into()))),
            24 => (1..=4).for_each(|broker| self.heartbeat(broker, 0)),
            _ => self.heartbeat(broker, how),
        }
    }

    /// A command whose refusal must not write anything.
    fn ask<T, C: Command<Reply = Result<T, Refusal>>>(&mut self, command: C) -> Option<T> {
        let decision = self.world.decide(command);
        if let Err(refusal) = &decision.reply {
            assert_eq!(decision.records, [], "refused: {refusal}");
        }
        decision.reply.ok()
    }

    fn epoch_of(&self, broker: i32) -> BrokerEpoch {
        self.world.heartbeat_of(broker).broker_epoch
    }

    fn register(&mut self, broker: i32, how: u8) {
        let mut request = registration(broker, how % 4);
        match how / 8 % 4 {
            0 => {}
            1 => request.log_dirs = vec![second_dir(broker)],
            _ => request.log_dirs.push(second_dir(broker)),
        }
        if (how / 4).is_multiple_of(2) {
            request.previous_broker_epoch = self.epoch_of(broker);
        }
        request.rack = (how >= 128).then(|| format!("rack-{}", broker % 2));
        let (before, last_clean) = (self.epoch_of(broker), request.previous_broker_epoch);
        let epoch = self.ask(request);
        if epoch.is_some_and(|epoch| epoch != before && before != last_clean) {
            check_unclean_restart(&self.world, BrokerId(broker));
        }
    }

    fn unregister(&mut self, broker: i32) {
        let broker = BrokerId(broker);
        self.ask(UnregisterBroker { broker });
    }

    fn lose_contact(&mut self, broker: i32) {
        self.world.decide(LostContact {
            broker: BrokerId(broker),
            broker_epoch: self.epoch_of(broker),
            since: self.world.now,
            grace: Duration::from_secs(1),
        });
    }

    fn heartbeat(&mut self, broker: i32, how: u8) {
        let mut heartbeat = self.world.heartbeat_of(broker);
        match how % 16 {
            8 => heartbeat.want_fence = true,
            9 | 10 => heartbeat.want_shut_down = true,
            11 => (heartbeat.want_fence, heartbeat.want_shut_down) = (true, true),
            12 => heartbeat.metadata_offset = ottla_types::Offset(0),
            13 => heartbeat.offline_log_dirs = vec![first_dir(broker)],
            14 => heartbeat.offline_log_dirs = vec![second_dir(broker)],
            15 => heartbeat.cordoned_log_dirs = Some(vec![first_dir(broker), second_dir(broker)]),
            _ => heartbeat.cordoned_log_dirs = Some(Vec::new()),
        }
        self.ask(heartbeat);
    }

    fn create_topic(&mut self, topic: u8, how: u8) {
        let mut topic = NewTopic {
            name: name(topic),
            num_partitions: 1 + i32::from(how % 4),
            replication_factor: 1 + i16::from(how / 4 % 4),
            ..NewTopic::default()
        };
        if (how / 16).is_multiple_of(4) {
            topic.num_partitions = -1;
            topic.replication_factor = -1;
            let replicas = brokers(how);
            topic.assignments = vec![ManualAssignment {
                partition: 0,
                replicas,
            }];
        }
        let validate_only = how / 64 == 3;
        let decision = self.world.decide(CreateTopics {
            topics: vec![topic],
            validate_only,
        });
        assert!(decision.records.is_empty() || !validate_only);
    }

    fn delete_topic(&mut self, topic: u8, how: u8) {
        let mut selector = TopicSelector::default();
        if how.is_multiple_of(2) {
            selector.name = Some(name(topic));
        } else {
            selector.id = self.topic(topic).map_or(Uuid::ZERO, |topic| topic.id);
        }
        let topics = vec![selector];
        self.world.decide(DeleteTopics { topics });
    }

    fn add_partitions(&mut self, topic: u8, how: u8) {
        let topic = MorePartitions {
            name: name(topic),
            count: i32::from(how % 8),
            assignments: None,
        };
        let validate_only = how / 8 % 4 == 3;
        let decision = self.world.decide(CreatePartitions {
            topics: vec![topic],
            validate_only,
        });
        assert!(decision.records.is_empty() || !validate_only);
    }

    /// Of the topic, or of all brokers instead of the last topic.
    fn set_config(&mut self, topic: u8, key: &str, value: &str) {
        let resource = match topic {
            3 => ConfigResource::broker_default(),
            _ => ConfigResource::topic(name(topic)),
        };
        let change = ConfigChange {
            name: key.to_owned(),
            operation: ConfigOperation::Set,
            value: Some(value.to_owned()),
        };
        self.world.decide(IncrementalAlterConfigs {
            resources: vec![(resource, vec![change])],
            refused: Vec::new(),
            validate_only: false,
        });
    }

    /// The leader of a partition proposes an in-sync set: itself and the replicas whose bits are set in `how`.
    fn propose_isr(&mut self, topic: u8, index: u8, how: u8) {
        let Some((topic_id, index, partition)) = self.partition(topic, index) else {
            return;
        };
        let Some(leader) = partition.leader else {
            return;
        };
        let picked = (0..).zip(&partition.replicas);
        let picked = picked.filter(|(bit, id)| **id == leader || how >> bit & 1 == 1);
        let mut proposal = IsrProposal {
            topic_id,
            partition: index,
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            isr: picked.map(|(_, id)| member(*id)).collect(),
            leader_recovery_state: 0,
        };
        match how / 16 {
            0 => proposal.leader_epoch.0 -= 1,
            1 => proposal.partition_epoch.0 -= 1,
            2 => proposal.partition_epoch.0 += 1,
            3 => proposal.leader_recovery_state = 1,
            4 => proposal.isr.push(member(BrokerId(1))),
            5 => proposal.isr.retain(|member| member.broker != leader),
            _ => {}
        }
        self.history.proposed = proposal.isr.iter().map(|member| member.broker).collect();
        self.ask(AlterPartitions {
            broker: leader,
            broker_epoch: self.epoch_of(leader.0),
            partitions: vec![proposal],
        });
    }

    fn elect(&mut self, how: u8) {
        let kind = if how.is_multiple_of(4) {
            ElectionKind::Unclean
        } else {
            ElectionKind::Preferred
        };
        self.world.decide(ElectLeaders { kind, topics: None });
    }

    fn allocate_producer_ids(&mut self, broker: i32) {
        let block = self.ask(AllocateProducerIds {
            broker: BrokerId(broker),
            broker_epoch: self.epoch_of(broker),
        });
        if let Some(block) = block {
            self.history.producer_ids_allocated(block);
        }
    }

    fn reassign(&mut self, topic: u8, index: u8, how: u8) {
        let Some((_, index, _)) = self.partition(topic, index) else {
            return;
        };
        let target = Some(brokers(how)).filter(|target| !target.is_empty());
        self.world.decide(ReassignPartitions {
            topics: vec![(name(topic), vec![(index, target)])],
            allows_other_factor: how < 192,
        });
    }

    fn assign_directory(&mut self, broker: i32, topic: u8, how: u8) {
        let Some((topic_id, partition, _)) = self.partition(topic, how / 4) else {
            return;
        };
        let directory = match how % 4 {
            0 => Uuid([99; 16]),
            1 => second_dir(broker),
            _ => first_dir(broker),
        };
        self.assign(broker, vec![(topic_id, partition)], directory);
    }

    fn assign(&mut self, broker: i32, replicas: Vec<(Uuid, PartitionIndex)>, directory: Uuid) {
        let assignments = replicas
            .into_iter()
            .map(|(topic_id, partition)| DirectoryAssignment {
                topic_id,
                partition,
                directory,
            });
        self.ask(AssignReplicasToDirs {
            broker: BrokerId(broker),
            broker_epoch: self.epoch_of(broker),
            assignments: assignments.collect(),
        });
    }

    fn update_features(&mut self, how: u8) {
        let (name, level) = match how % 4 {
            0 => (MetadataVersion::FEATURE, i16::from(7 + how / 4 % 32)),
            1 => ("group.version", i16::from(how / 4 % 3)),
            _ => (ELR_VERSION, i16::from(how / 4 % 2)),
        };
        let is_upgrade = level > self.world.image().features().level(name);
        let kind = if is_upgrade {
            FeatureUpdateKind::Upgrade
        } else {
            FeatureUpdateKind::SafeDowngrade
        };
        let name = name.to_owned();
        self.ask(UpdateFeatures {
            updates: vec![FeatureUpdate { name, level, kind }],
            validate_only: false,
        });
    }

    fn topic(&self, topic: u8) -> Option<&Topic> {
        self.world
            .image()
            .topics()
            .by_name(&name(topic))
            .map(|topic| &**topic)
    }

    /// One of the topic's partitions: the index counts round.
    fn partition(&self, topic: u8, index: u8) -> Option<(Uuid, PartitionIndex, Partition)> {
        let topic = self.topic(topic)?;
        let index = usize::from(index) % topic.partitions.len().max(1);
        let (index, partition) = topic.partitions.iter().nth(index)?;
        Some((topic.id, index, partition.clone()))
    }

    /// Every broker comes back with all its records and log directories.
    fn settle(&mut self) {
        self.world.advance(Duration::from_secs(20));
        for broker in 1..=4 {
            let mut request = registration(broker, 9);
            request.log_dirs.push(second_dir(broker));
            request.previous_broker_epoch = self.epoch_of(broker);
            self.ask(request).expect("nobody else has the id");
        }
        for broker in 1..=4 {
            self.heartbeat(broker, 0);
            let partitions = self.world.image().topics().partitions();
            let held = partitions.filter(|(_, _, it)| it.replicas.contains(&BrokerId(broker)));
            let held = held.map(|(topic, index, _)| (topic.id, index)).collect();
            self.assign(broker, held, first_dir(broker));
        }
        self.history.check(&self.world);
        check_available(&self.world);
        self.elect(0);
        for topic in 0..4 {
            let count = self.topic(topic).map_or(0, |topic| topic.partitions.len());
            (0..count).for_each(|index| {
                let index = u8::try_from(index).expect("few partitions");
                self.propose_isr(topic, index, u8::MAX);
                self.history.check(&self.world);
            });
        }
        self.elect(1);
        self.history.check(&self.world);
        check_settled(&self.world);
    }
}

fn name(topic: u8) -> String {
    format!("topic-{topic}")
}

/// The brokers whose bits are set, beginning with one that depends on the higher bits.
fn brokers(how: u8) -> Vec<BrokerId> {
    let places = (0..4).map(|place| (place + how / 16) % 4);
    let picked = places.filter(|place| how >> place & 1 == 1);
    picked.map(|place| BrokerId(1 + i32::from(place))).collect()
}

fn member(broker: BrokerId) -> IsrMember {
    IsrMember {
        broker,
        epoch: BrokerEpoch::NONE,
    }
}

/// The log directory that [`registration`] names.
fn first_dir(broker: i32) -> Uuid {
    Uuid([u8::try_from(broker).expect("a small id"); 16])
}

fn second_dir(broker: i32) -> Uuid {
    Uuid([50 + u8::try_from(broker).expect("a small id"); 16])
}

//! Partitions that get other replicas.

use ottla_metadata::{
    LogCondition, LogReport, MetadataVersion, ReportLogs,
    commands::{
        AlterPartitions, ConfigChange, ConfigOperation, CreateTopics, IncrementalAlterConfigs,
        IsrMember, IsrProposal, NewTopic, ReassignPartitions,
    },
    state::{ConfigResource, Partition},
};
use ottla_types::{BrokerEpoch, BrokerId, ErrorCode, Offset, PartitionIndex};

use crate::support::{World, registration};

/// Three brokers, and a topic with one partition on the first two.
fn world() -> World {
    let mut world = World::new(MetadataVersion::LATEST, &[]);
    for id in [1, 2, 3] {
        world.decide(registration(id, 0)).reply.unwrap();
        world.heartbeat(id).reply.unwrap();
    }
    let topic = NewTopic {
        name: "t".to_owned(),
        num_partitions: 1,
        replication_factor: 2,
        ..NewTopic::default()
    };
    world.decide(CreateTopics {
        topics: vec![topic],
        validate_only: false,
    });
    assert_eq!(reassign(&mut world, Some(&[1, 2])), Ok(()));
    world
}

fn partition(world: &World) -> Partition {
    let topic = world.image().topics().by_name("t").unwrap();
    topic.partition(PartitionIndex(0)).unwrap().clone()
}

fn reassign(world: &mut World, target: Option<&[i32]>) -> Result<(), ErrorCode> {
    let target = target.map(ids);
    let command = ReassignPartitions {
        topics: vec![("t".to_owned(), vec![(PartitionIndex(0), target)])],
        allows_other_factor: true,
    };
    let (_, mut outcomes) = world.decide(command).reply.pop().unwrap();
    let (_, outcome) = outcomes.pop().unwrap();
    outcome.map_err(|refusal| refusal.code)
}

fn ids(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}

/// The leader has these in sync.
fn sync(world: &mut World, members: &[i32]) {
    let now = partition(world);
    let leader = now.leader.unwrap();
    let member = |id: &i32| IsrMember {
        broker: BrokerId(*id),
        epoch: BrokerEpoch::NONE,
    };
    let proposal = IsrProposal {
        topic_id: world.image().topics().by_name("t").unwrap().id,
        partition: PartitionIndex(0),
        leader_epoch: now.leader_epoch,
        partition_epoch: now.partition_epoch,
        isr: members.iter().map(member).collect(),
        leader_recovery_state: 0,
    };
    let command = AlterPartitions {
        broker: leader,
        broker_epoch: world.broker(leader.0).epoch,
        partitions: vec![proposal],
    };
    world.decide(command).reply.unwrap();
}

#[test]
fn a_partition_keeps_its_replicas_until_the_new_ones_are_in_sync() {
    let mut world = world();
    // A replica in sync that the topic may have begun with elsewhere.
    sync(&mut world, &[1, 2]);
    assert_eq!(partition(&world).replicas, ids(&[1, 2]));

    assert_eq!(reassign(&mut world, Some(&[3, 2])), Ok(()));
    let under_way = partition(&world);
    assert_eq!(under_way.replicas, ids(&[3, 2, 1]));
    assert_eq!(under_way.adding_replicas, ids(&[3]));
    assert_eq!(under_way.removing_replicas, ids(&[1]));

    sync(&mut world, &[1, 2, 3]);
    let done = partition(&world);
    assert_eq!(done.replicas, ids(&[3, 2]));
    assert!(!done.is_reassigning());
    assert!(done.leader.is_some_and(|leader| leader != BrokerId(1)));
    assert!(!done.isr.contains(&BrokerId(1)));
}

#[test]
fn a_reassignment_can_be_cancelled_while_it_is_under_way() {
    let mut world = world();
    sync(&mut world, &[1, 2]);
    let none = Err(ErrorCode::NO_REASSIGNMENT_IN_PROGRESS);
    assert_eq!(reassign(&mut world, None), none);
    assert_eq!(reassign(&mut world, Some(&[3])), Ok(()));
    assert!(partition(&world).is_reassigning());
    assert_eq!(reassign(&mut world, None), Ok(()));
    let back = partition(&world);
    assert!(!back.is_reassigning());
    let mut replicas = back.replicas;
    replicas.sort();
    assert_eq!(replicas, ids(&[1, 2]));
}

/// A partition with such a replica and no other would wait for it for ever.
#[test]
fn a_replica_that_is_removed_is_not_eligible_any_more() {
    let mut world = world();
    sync(&mut world, &[1, 2]);
    let change = ConfigChange {
        name: "min.insync.replicas".to_owned(),
        operation: ConfigOperation::Set,
        value: Some("2".to_owned()),
    };
    world.decide(IncrementalAlterConfigs {
        resources: vec![(ConfigResource::topic("t"), vec![change])],
        refused: Vec::new(),
        validate_only: false,
    });
    let mut heartbeat = world.heartbeat_of(2);
    heartbeat.want_fence = true;
    world.decide(heartbeat).reply.unwrap();
    assert_eq!(partition(&world).eligible_leader_replicas, ids(&[2]));
    assert_eq!(reassign(&mut world, Some(&[1])), Ok(()));
    assert_eq!(partition(&world).replicas, ids(&[1]));
    assert_eq!(partition(&world).eligible_leader_replicas, []);
}

#[test]
fn a_partition_is_moved_to_known_brokers_only() {
    let mut world = world();
    for wrong in [&[][..], &[1, 1], &[1, 9]] {
        let refused = Err(ErrorCode::INVALID_REPLICA_ASSIGNMENT);
        assert_eq!(reassign(&mut world, Some(wrong)), refused, "{wrong:?}");
    }
}

#[test]
fn a_refused_change_of_the_replication_factor_names_both() {
    let mut world = world();
    assert_eq!(reassign(&mut world, Some(&[1, 2, 3])), Ok(()));
    let command = ReassignPartitions {
        topics: vec![(
            "t".to_owned(),
            vec![(PartitionIndex(0), Some(ids(&[1, 2])))],
        )],
        allows_other_factor: false,
    };
    let (_, mut outcomes) = world.decide(command).reply.pop().unwrap();
    let refusal = outcomes.pop().unwrap().1.unwrap_err();
    assert_eq!(
        refusal.message.unwrap(),
        "The replication factor is changed from 3 to 2"
    );
}

#[test]
fn a_cordoned_broker_keeps_its_replicas_and_gets_no_new_one() {
    let mut world = world();
    for id in [2, 3] {
        let mut heartbeat = world.heartbeat_of(id);
        heartbeat.cordoned_log_dirs = Some(world.broker(id).log_dirs.clone());
        world.decide(heartbeat).reply.unwrap();
    }
    let refused = Err(ErrorCode::INVALID_REPLICA_ASSIGNMENT);
    assert_eq!(reassign(&mut world, Some(&[1, 3])), refused);
    assert_eq!(reassign(&mut world, Some(&[2])), refused);
    assert_eq!(reassign(&mut world, Some(&[2, 1])), Ok(()));
}

#[test]
fn a_stored_cordon_counts_before_the_heartbeat_that_reports_it() {
    use ottla_metadata::{commands::AlterConfigs, state::ConfigResource};
    let store = |world: &mut World, value: &str| {
        let entry = ("cordoned.log.dirs".to_owned(), Some(value.to_owned()));
        let resource = ConfigResource {
            kind: ottla_metadata::state::ConfigKind::BROKER,
            name: "3".into(),
        };
        let decided = world.decide(AlterConfigs {
            resources: vec![(resource, vec![entry])],
            refused: Vec::new(),
            validate_only: false,
        });
        assert_eq!(decided.reply[0].1, Ok(()));
    };
    let mut world = world();
    store(&mut world, "*");
    let refused = Err(ErrorCode::INVALID_REPLICA_ASSIGNMENT);
    assert_eq!(reassign(&mut world, Some(&[1, 3])), refused);
    let mut heartbeat = world.heartbeat_of(3);
    heartbeat.cordoned_log_dirs = Some(world.broker(3).log_dirs.clone());
    world.decide(heartbeat).reply.unwrap();
    store(&mut world, "");
    assert_eq!(reassign(&mut world, Some(&[1, 3])), Ok(()));
}

#[test]
fn a_damaged_replica_hands_over_and_does_not_become_the_only_one() {
    let mut world = world();
    sync(&mut world, &[1, 2]);
    let (broker, leader_epoch) = (
        partition(&world).leader.unwrap(),
        partition(&world).leader_epoch,
    );
    let log = LogReport {
        id: (
            world.image().topics().id_of("t").unwrap(),
            PartitionIndex(0),
        ),
        leader_epoch,
        last_epoch: leader_epoch,
        start: Offset(0),
        end: Offset(9),
        committed: Offset(9),
        condition: LogCondition::Intact,
        is_damaged: true,
    };
    let broker_epoch = world.broker(broker.0).epoch;
    world
        .decide(ReportLogs {
            broker,
            broker_epoch,
            logs: vec![log],
        })
        .reply
        .unwrap();
    let other = 3 - broker.0;
    assert_eq!(
        (partition(&world).leader, partition(&world).isr.len()),
        (Some(BrokerId(other)), 2)
    );
    assert_eq!(
        reassign(&mut world, Some(&[broker.0])),
        Err(ErrorCode::INVALID_REPLICA_ASSIGNMENT)
    );
    assert_eq!(reassign(&mut world, Some(&[other])), Ok(()));
}

//! Decisions before Kafka's timeouts: silent brokers, and withdrawn replicas.

use std::time::Duration;

use ottla_metadata::{
    MetadataVersion, WITHDRAWN_DIRECTORY,
    commands::{
        AlterPartitions, AssignReplicasToDirs, CreateTopics, DirectoryAssignment, IsrMember,
        IsrProposal, ManualAssignment, NewTopic, SilentBroker,
    },
    state::Partition,
};
use ottla_types::{BrokerId, ErrorCode, PartitionIndex, Uuid};

use crate::support::{World, registration};

/// Three brokers that send frequent heartbeats, and the topic `t` with these replicas for its partitions.
fn world(partitions: &[&[i32]], min_isr: u8) -> World {
    world_of(Uuid(*b"01234567fst\x0fottl"), partitions, min_isr)
}

fn world_of(incarnation_id: Uuid, partitions: &[&[i32]], min_isr: u8) -> World {
    let mut world = World::new(MetadataVersion::LATEST, &[]);
    for id in 1..=3 {
        let mut request = registration(id, 0);
        request.incarnation_id = incarnation_id;
        world.decide(request).reply.unwrap();
        world.heartbeat(id).reply.unwrap();
    }
    let assignments = (0..)
        .zip(partitions)
        .map(|(partition, ids)| ManualAssignment {
            partition,
            replicas: ids.iter().copied().map(BrokerId).collect(),
        });
    let topic = NewTopic {
        name: "t".to_owned(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: assignments.collect(),
        configs: vec![("min.insync.replicas".to_owned(), Some(min_isr.to_string()))],
    };
    world.decide(CreateTopics {
        topics: vec![topic],
        validate_only: false,
    });
    world
}

fn partition(world: &World, index: i32) -> &Partition {
    let topic = world.image().topics().by_name("t").unwrap();
    topic.partition(PartitionIndex(index)).unwrap()
}

/// The leader and the ISR.
fn state(world: &World, index: i32) -> (Option<i32>, Vec<i32>) {
    let partition = partition(world, index);
    let isr = partition.isr.iter().map(|id| id.0).collect();
    (partition.leader.map(|id| id.0), isr)
}

/// Lets two seconds pass, after which only these brokers send a heartbeat.
fn hear_only(world: &mut World, brokers: &[i32]) {
    world.advance(Duration::from_secs(2));
    for id in brokers {
        world.heartbeat(*id).reply.unwrap();
    }
}

fn silent(world: &mut World, id: i32) -> usize {
    let command = SilentBroker::new(BrokerId(id), world.broker(id).epoch);
    let dependents = world.decide(command).reply;
    dependents.alone + dependents.unanswered
}

fn assign(world: &mut World, id: i32, directory: Uuid) -> Result<(), ErrorCode> {
    let command = AssignReplicasToDirs {
        broker: BrokerId(id),
        broker_epoch: world.broker(id).epoch,
        assignments: vec![DirectoryAssignment {
            topic_id: world.image().topics().id_of("t").unwrap(),
            partition: PartitionIndex(0),
            directory,
        }],
    };
    world.decide(command).reply.unwrap()[0]
}

#[test]
fn a_silent_broker_is_fenced_and_its_next_process_may_register() {
    let mut world = world(&[&[1, 2, 3]], 2);
    hear_only(&mut world, &[2, 3]);
    assert_eq!(silent(&mut world, 1), 0);
    assert!(world.broker(1).fenced);
    assert_eq!(state(&world, 0), (Some(2), vec![2, 3]));
    assert!(!world.controller.needs_broker(BrokerId(1)));
    assert!(world.register(1, 9).reply.is_ok());
}

#[test]
fn a_silent_broker_keeps_the_partitions_that_have_no_responsive_successor() {
    let mut world = world(&[&[1, 2], &[1, 3]], 2);
    hear_only(&mut world, &[3]);
    assert_eq!(silent(&mut world, 1), 1);
    assert!(!world.broker(1).fenced);
    assert_eq!(state(&world, 0), (Some(1), vec![1, 2]));
    assert_eq!(state(&world, 1), (Some(3), vec![3]));
    assert!(world.controller.needs_broker(BrokerId(1)));
    world.advance(Duration::from_secs(8));
    assert!(world.broker(1).fenced, "its session still ends");
}

#[test]
fn a_broker_that_is_out_of_sight_is_no_successor_although_its_session_lasts() {
    let mut world = world(&[&[1, 2]], 1);
    world.controller.set_out_of_sight([BrokerId(2)].into());
    assert_eq!(silent(&mut world, 1), 1);
    assert!(assign(&mut world, 1, WITHDRAWN_DIRECTORY).is_err());
    world.controller.set_out_of_sight([].into());
    assert_eq!(silent(&mut world, 1), 0);
    assert!(
        world.controller.needs_broker(BrokerId(1)),
        "one copy is left"
    );
}

#[test]
fn withdrawals_leave_enough_responsive_replicas() {
    let refused = Err(ErrorCode::NOT_ENOUGH_REPLICAS);
    for (replicas, min_isr, responsive, expected) in [
        (
            &[1, 2, 3][..],
            1,
            &[1, 2, 3][..],
            [Ok(()), refused, refused],
        ),
        (&[1, 2, 3], 3, &[1, 2, 3], [refused; 3]),
        (&[1, 2, 3], 1, &[1, 2], [refused, refused, Ok(())]),
    ] {
        let mut world = world(&[replicas], min_isr);
        hear_only(&mut world, responsive);
        let outcomes = [1, 2, 3].map(|id| assign(&mut world, id, WITHDRAWN_DIRECTORY));
        assert_eq!(outcomes, expected, "{min_isr} {responsive:?}");
    }
    let mut pair = world(&[&[1, 2]], 1);
    let outcomes = [1, 2].map(|id| assign(&mut pair, id, WITHDRAWN_DIRECTORY));
    assert_eq!(outcomes, [Ok(()), refused]);
}

#[test]
fn a_withdrawn_leader_leads_again_soon_after_it_has_rejoined() {
    let mut world = world(&[&[1, 2, 3]], 2);
    assign(&mut world, 1, WITHDRAWN_DIRECTORY).unwrap();
    assert_eq!(state(&world, 0), (Some(2), vec![2, 3]));
    assert_eq!(partition(&world, 0).directories[0], Uuid::LOST_DIR);
    assign(&mut world, 1, Uuid([1; 16])).unwrap();
    let member = |id| IsrMember {
        broker: BrokerId(id),
        epoch: world.broker(id).epoch,
    };
    let command = AlterPartitions {
        broker: BrokerId(2),
        broker_epoch: world.broker(2).epoch,
        partitions: vec![IsrProposal {
            topic_id: world.image().topics().id_of("t").unwrap(),
            partition: PartitionIndex(0),
            leader_epoch: partition(&world, 0).leader_epoch,
            partition_epoch: partition(&world, 0).partition_epoch,
            isr: [1, 2, 3].map(member).to_vec(),
            leader_recovery_state: 0,
        }],
    };
    world.decide(command).reply.unwrap();
    world.advance(Duration::from_secs(6));
    assert_eq!(state(&world, 0), (Some(1), vec![1, 2, 3]));
}

#[test]
fn a_new_controller_hands_over_only_to_brokers_that_it_has_heard() {
    for incarnation_id in [*b"01234567fst\x0fottl", *b"an Apache broker"] {
        let mut world = world_of(Uuid(incarnation_id), &[&[1, 2, 3]], 2);
        world.fail_over();
        assert!(assign(&mut world, 1, WITHDRAWN_DIRECTORY).is_err());
        hear_only(&mut world, &[2, 3]);
        assert_eq!(assign(&mut world, 1, WITHDRAWN_DIRECTORY), Ok(()));
    }
}

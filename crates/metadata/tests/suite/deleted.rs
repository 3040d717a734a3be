//! The controller's notes about deleted topics.

use std::time::Duration;

use ottla_metadata::{
    Consent, MetadataVersion,
    commands::{CreateTopics, DeleteTopics, NewTopic, RegisterBroker, TopicSelector},
    deleted,
    deleted_remains::lost_offset_topics,
};
use ottla_protocol::broker::deleted_topics::{Action, Change, Undelete};
use ottla_types::{ErrorCode, PartitionIndex, TopicId, Uuid, WallMs, system_topics::OFFSETS_TOPIC};

use crate::support::{World, registration, through_snapshot};

fn world(settings: &[(&str, &str)]) -> World {
    let mut world = World::new(MetadataVersion::DEFAULT, settings);
    let incarnation_id = Consent::default()
        .with_deleted_topics()
        .stamp(Uuid([7; 16]));
    world.decide(RegisterBroker {
        incarnation_id,
        ..registration(1, 0)
    });
    world.heartbeat(1);
    world
}

fn topic(name: &str, num_partitions: i32, configs: &[(&str, &str)]) -> NewTopic {
    NewTopic {
        name: name.to_owned(),
        num_partitions,
        replication_factor: 1,
        assignments: Vec::new(),
        configs: configs
            .iter()
            .map(|&(key, value)| (key.to_owned(), Some(value.to_owned())))
            .collect(),
    }
}

/// Creates and deletes topics, and returns their ids.
fn create_and_delete(world: &mut World, topics: Vec<NewTopic>) -> Vec<TopicId> {
    world.decide(CreateTopics {
        topics,
        validate_only: false,
    });
    let ids = Vec::from_iter(world.image().topics().iter().map(|it| it.id));
    let topics = ids
        .iter()
        .map(|&id| TopicSelector { name: None, id })
        .collect();
    world.decide(DeleteTopics { topics });
    ids
}

fn undelete_empty(world: &mut World, topic: TopicId, partitions: i32) -> Result<(), ErrorCode> {
    let accept_loss = (0..partitions).map(PartitionIndex).collect();
    let action = Action::Undelete(Undelete {
        name: "t".to_owned(),
        accept_loss,
        ..Undelete::default()
    });
    world
        .decide(Change { topic, action })
        .reply
        .map(drop)
        .map_err(|it| it.code)
}

#[test]
fn a_large_topic_survives_a_snapshot_and_a_failover() {
    let (mut world, long) = (world(&[]), "€".repeat(5000));
    let id = create_and_delete(
        &mut world,
        vec![topic("t", 1500, &[("ottla.restore.source", &long)])],
    )[0];
    assert!(deleted::is_kept(&through_snapshot(world.image()), id));
    world.fail_over();
    assert_eq!(
        undelete_empty(&mut world, id, 1499),
        Err(ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE)
    );
    assert_eq!(undelete_empty(&mut world, id, 1500), Ok(()));
    assert_eq!(world.image().topics().partition_count(), 1500);
    assert_eq!(
        world.image().configs().topic("t").unwrap()["ottla.restore.source"],
        long
    );
}

#[test]
fn a_new_offsets_topic_is_recognized_by_its_id_until_the_undelete_has_finished() {
    let mut world = world(&[]);
    let offsets = || topic(OFFSETS_TOPIC, 1, &[]);
    create_and_delete(&mut world, vec![topic("t", 1, &[]), offsets()]);
    world.decide(CreateTopics {
        topics: vec![offsets()],
        validate_only: false,
    });
    let mut note = deleted::notes(world.image())
        .find(|it| it.name == "t")
        .unwrap();
    // With this time, the note about the old offsets topic is no evidence.
    note.written_until = WallMs(i64::MAX);
    assert_eq!(lost_offset_topics(world.image(), &note), [OFFSETS_TOPIC]);
    assert_eq!(undelete_empty(&mut world, note.id, 1), Ok(()));
    assert_eq!(lost_offset_topics(world.image(), &note), [OFFSETS_TOPIC]);
    world.decide(Change {
        topic: note.id,
        action: Action::Open,
    });
    assert!(lost_offset_topics(world.image(), &note).is_empty());
}

#[test]
fn another_kind_of_broker_prevents_an_undelete() {
    let mut world = world(&[]);
    let id = create_and_delete(&mut world, vec![topic("t", 1, &[])])[0];
    world.start_brokers([2]);
    assert_eq!(
        undelete_empty(&mut world, id, 1),
        Err(ErrorCode::POLICY_VIOLATION)
    );
}

#[test]
fn the_controller_applies_its_own_protection() {
    let mut world = world(&[("ottla.protected.topics.pattern", "t")]);
    let id = create_and_delete(&mut world, vec![topic("t", 1, &[])])[0];
    assert!(
        world
            .decide(Change {
                topic: id,
                action: Action::Purge
            })
            .reply
            .is_err()
    );
    assert_eq!(world.image().topics().id_of("t"), Some(id));
}

#[test]
fn the_oldest_notes_go_but_not_those_with_remote_segments() {
    let mut world = world(&[("ottla.deleted.topic.retention.ms", "0")]);
    let orphan = Uuid([9; 16]);
    world.decide(Change {
        topic: orphan,
        action: Action::Purge,
    });
    let [old, new] = [5, 10_000].map(|count| {
        create_and_delete(
            &mut world,
            (0..count / 2)
                .map(|it| topic(&format!("t{it}"), 1, &[]))
                .collect(),
        );
        create_and_delete(
            &mut world,
            (0..count / 2)
                .map(|it| topic(&format!("t{it}"), 1, &[]))
                .collect(),
        )[0]
    });
    world.advance(Duration::from_secs(2));
    assert_eq!(deleted::notes(world.image()).count(), 10_001);
    assert_eq!(
        [orphan, old, new].map(|id| deleted::is_purged(world.image(), id)),
        [true, false, true]
    );
}

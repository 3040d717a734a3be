//! The nodes that a waiting topic needs.

use ottla_metadata::{
    Consent, MetadataVersion,
    commands::{CreateTopics, NewTopic, RegisterBroker},
};
use ottla_types::{Uuid, delivery::TARGET};

use crate::support::{World, registration};

#[test]
fn a_waiting_topic_is_refused_while_a_broker_cannot_deliver() {
    let mut world = World::new(MetadataVersion::DEFAULT, &[]);
    let create = |world: &mut World, name: &str, target: Option<&str>| {
        let topic = NewTopic {
            name: name.to_owned(),
            num_partitions: -1,
            replication_factor: 1,
            configs: Vec::from_iter(target.map(|it| (TARGET.to_owned(), Some(it.to_owned())))),
            ..NewTopic::default()
        };
        let command = CreateTopics {
            topics: vec![topic],
            validate_only: false,
        };
        world.decide(command).reply.remove(0).outcome.map(drop)
    };
    let incarnation_id = Consent::default().with_delivery().stamp(Uuid([7; 16]));
    world.decide(RegisterBroker {
        incarnation_id,
        ..registration(1, 0)
    });
    assert!(!world.heartbeat(1).reply.unwrap().is_fenced);
    create(&mut world, "jobs", None).unwrap();
    create(&mut world, "first", Some("jobs")).unwrap();
    world.decide(registration(2, 0));
    let refusal = create(&mut world, "second", Some("jobs")).unwrap_err();
    assert!(
        refusal
            .message
            .unwrap()
            .contains("Node 2 runs Apache Kafka")
    );
}

//! The settings of share groups that only some nodes support.

use ottla_metadata::{
    Consent, MetadataVersion,
    commands::{ConfigChange, ConfigOperation, IncrementalAlterConfigs, RegisterBroker},
    state::{ConfigKind, ConfigResource},
};
use ottla_types::Uuid;

use crate::support::{World, registration};

fn is_accepted(world: &mut World, key: &str, value: &str) -> bool {
    let group = ConfigResource {
        kind: ConfigKind::GROUP,
        name: "g".to_owned(),
    };
    let change = ConfigChange {
        name: key.to_owned(),
        operation: ConfigOperation::Set,
        value: Some(value.to_owned()),
    };
    let decision = world.decide(IncrementalAlterConfigs {
        resources: vec![(group, vec![change])],
        refused: Vec::new(),
        validate_only: false,
    });
    !decision.records.is_empty()
}

#[test]
fn a_broker_without_queues_lets_their_settings_be_turned_off_but_not_on() {
    for (key, on, off) in [
        ("ottla.share.ordering", "key", "none"),
        ("ottla.share.retry.backoff.ms", "100", "0"),
    ] {
        let mut world = World::new(MetadataVersion::DEFAULT, &[]);
        let incarnation_id = Consent::default().with_queues().stamp(Uuid([7; 16]));
        world.decide(RegisterBroker {
            incarnation_id,
            ..registration(1, 0)
        });
        assert!(is_accepted(&mut world, key, on));
        world.decide(registration(2, 0));
        assert!(is_accepted(&mut world, key, off));
        assert!(!is_accepted(&mut world, key, on));
    }
}

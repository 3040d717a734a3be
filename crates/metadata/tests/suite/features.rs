//! Features that are enabled in a running cluster.

use ottla_metadata::{
    ConfigChange, ConfigKind, ConfigOperation, ConfigResource, ELR_VERSION, FeatureUpdate,
    FeatureUpdateKind, IncrementalAlterConfigs, UpdateFeatures,
};
use ottla_types::BrokerId;

use crate::support::World;

const MIN_ISR: &str = "min.insync.replicas";

#[test]
fn enabling_elr_leaves_one_minimum_for_the_cluster() {
    let mut world = World::new("4.0-IV3".parse().unwrap(), &[(MIN_ISR, "2")]);
    world.start_brokers([1]);
    let change = ConfigChange {
        name: MIN_ISR.to_owned(),
        operation: ConfigOperation::Set,
        value: Some("1".to_owned()),
    };
    world.decide(IncrementalAlterConfigs {
        resources: vec![(ConfigResource::broker(BrokerId(1)), vec![change])],
        refused: Vec::new(),
        validate_only: false,
    });
    for (validate_only, expected) in [(true, [None, Some("1")]), (false, [Some("2"), None])] {
        let updates = vec![FeatureUpdate {
            name: ELR_VERSION.to_owned(),
            level: 1,
            kind: FeatureUpdateKind::Upgrade,
        }];
        let decision = world.decide(UpdateFeatures {
            updates,
            validate_only,
        });
        assert_eq!((decision.reply, decision.atomic), (Ok(()), true));
        let configs = world.image().configs();
        assert_eq!(
            ["", "1"].map(|broker| configs.value(ConfigKind::BROKER, broker, MIN_ISR)),
            expected
        );
    }
}

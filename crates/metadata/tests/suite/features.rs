//! Features that are enabled in a running cluster.

use ottla_metadata::{
    VersionedRecord,
    commands::{
        ConfigChange, ConfigOperation, CreateAcls, FeatureUpdate, FeatureUpdateKind,
        IncrementalAlterConfigs, RegisterController, UnregisterController, UpdateFeatures,
    },
    state::{ConfigKind, ConfigResource, ELR_VERSION, supported_features},
};
use ottla_security::{
    Principal,
    acl::{AclOperation, Action, ResourceType},
};
use ottla_types::{BrokerId, ErrorCode, Uuid};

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

#[test]
fn a_controller_is_unregistered_only_from_the_version_that_has_the_record() {
    for (version, expected) in [
        ("4.4-IV1", ErrorCode::UNSUPPORTED_VERSION),
        ("4.4-IV2", ErrorCode::NONE),
    ] {
        let mut world = World::new(version.parse().unwrap(), &[]);
        let registered = world.decide(RegisterController {
            controller: BrokerId(7),
            incarnation_id: Uuid([7; 16]),
            listeners: Vec::new(),
            features: supported_features(),
        });
        registered.reply.unwrap();
        let decision = world.decide(UnregisterController::new(BrokerId(7)));
        assert_eq!(
            decision.reply.err().map_or(ErrorCode::NONE, |it| it.code),
            expected
        );
        let is_gone = world.image().cluster().controller(BrokerId(7)).is_none();
        assert_eq!(is_gone, expected.is_none());
        assert_eq!(&world.replayed(), world.image());
        if is_gone {
            let stored = decision.records[0].encode().unwrap();
            assert_eq!(stored, [1, 29, 0, 0, 0, 0, 7, 0]);
            assert_eq!(
                VersionedRecord::decode(&stored).unwrap(),
                decision.records[0]
            );
            let again = world.decide(UnregisterController::new(BrokerId(7))).reply;
            assert_eq!(
                again.unwrap_err().code,
                ErrorCode::CONTROLLER_ID_NOT_REGISTERED
            );
        }
    }
}

#[test]
fn an_address_range_is_stored_only_if_all_nodes_apply_it() {
    use ErrorCode as E;
    for (version, expected) in [
        (
            "4.4-IV0",
            [
                E::NONE,
                E::INVALID_REQUEST,
                E::UNSUPPORTED_VERSION,
                E::UNSUPPORTED_VERSION,
            ],
        ),
        (
            "4.4-IV1",
            [E::NONE, E::INVALID_REQUEST, E::NONE, E::INVALID_REQUEST],
        ),
    ] {
        let mut world = World::new(version.parse().unwrap(), &[]);
        let read = Action::new(AclOperation::READ, ResourceType::TOPIC, "t");
        let acls = ["10.0.0.1", "", "10.0.0.0/8", "10.0.0.0/33"].map(|host| {
            let mut acl = read.allowing(&Principal::user("alice"));
            acl.host = host.to_owned();
            acl
        });
        let outcomes = world
            .decide(CreateAcls::new(acls.to_vec()))
            .reply
            .into_iter();
        let codes = outcomes.map(|outcome| outcome.err().map_or(E::NONE, |it| it.code));
        assert_eq!(Vec::from_iter(codes), expected, "{version}");
    }
}

#[test]
fn an_upgrade_waits_for_the_registration_of_every_voter() {
    let voters = ("controller.quorum.voters", "1000@a:1,1001@b:1");
    let mut world = World::new("4.3-IV0".parse().unwrap(), &[voters]);
    let upgrade = |world: &mut World| {
        let updates = vec![FeatureUpdate {
            name: "share.version".to_owned(),
            level: 2,
            kind: FeatureUpdateKind::Upgrade,
        }];
        world.decide(UpdateFeatures {
            updates,
            validate_only: false,
        });
        world.image().features().level("share.version")
    };
    assert_eq!(upgrade(&mut world), 1);
    world.decide(RegisterController {
        controller: BrokerId(1001),
        incarnation_id: Uuid([1; 16]),
        listeners: Vec::new(),
        features: supported_features(),
    });
    assert_eq!(upgrade(&mut world), 2);
}

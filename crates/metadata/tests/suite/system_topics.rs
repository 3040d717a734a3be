//! System topics on a separate controller, which has none of the brokers' settings.

use ottla_config::{Scope, Sources, keys};
use ottla_metadata::{
    MetadataVersion,
    commands::{AlterConfigs, CreateTopics, DeleteTopics, NewTopic, TopicSelector},
    state::{ConfigKind, ConfigResource},
    system_topics::deviations,
};
use ottla_types::system_topics::{
    CATALOGUE_TOPIC, HIGHEST_SCHEMA_ID, Identity, OWNER, OwnSetting, REGISTRY, RELEASED,
    SYSTEM_TOPICS,
};

use crate::support::World;

type Settings<'a> = &'a [(&'a str, &'a str)];

const COMPACT: (&str, &str) = ("cleanup.policy", "compact");

fn world(settings: Settings<'_>) -> World {
    let mut world = World::new(MetadataVersion(30), settings);
    world.start_brokers([1]);
    world
}

fn entries(settings: Settings<'_>) -> Vec<(String, Option<String>)> {
    Vec::from_iter(
        settings
            .iter()
            .map(|it| (it.0.to_owned(), Some(it.1.to_owned()))),
    )
}

fn create(world: &mut World, name: &str, settings: Settings<'_>) -> bool {
    let topic = NewTopic {
        name: name.to_owned(),
        num_partitions: 1,
        replication_factor: 1,
        configs: entries(settings),
        ..NewTopic::default()
    };
    world
        .decide(CreateTopics {
            topics: vec![topic],
            validate_only: false,
        })
        .reply[0]
        .outcome
        .is_ok()
}

fn replace(world: &mut World, resource: ConfigResource, settings: Settings<'_>) -> bool {
    let resources = vec![(resource, entries(settings))];
    world
        .decide(AlterConfigs {
            resources,
            refused: Vec::new(),
            validate_only: false,
        })
        .reply[0]
        .1
        .is_ok()
}

fn delete(world: &mut World, name: &str) -> bool {
    let id = world.image().topics().id_of(name).unwrap();
    world
        .decide(DeleteTopics {
            topics: vec![TopicSelector { name: None, id }],
        })
        .reply[0]
        .outcome
        .is_ok()
}

#[test]
fn the_table_has_every_topic_setting_that_apache_kafka_lacks() {
    for key in keys(Scope::Topic) {
        let is_own = key.name.starts_with("ottla.") || key.name.starts_with("confluent.");
        assert_eq!(OwnSetting::of(key.name).is_some(), is_own, "{}", key.name);
    }
}

#[test]
fn a_broken_rule_is_refused_or_reported() {
    let config = Sources::default().load().unwrap().config;
    for row in SYSTEM_TOPICS {
        let (name, mark) = match row.identity {
            Identity::Name(name) => (name, None),
            Identity::Mark(mark) => ("renamed", Some((OWNER, mark))),
        };
        let mut created = world(&[]);
        let right = Vec::from_iter(
            row.retention
                .iter()
                .map(|it| (it.key, it.value))
                .chain(mark),
        );
        assert!(create(&mut created, name, &right));
        assert_eq!(deviations(created.image(), &config), []);
        let mut bare = created.clone();
        if replace(&mut bare, ConfigResource::topic(name), &[]) {
            assert_eq!(
                deviations(bare.image(), &config).is_empty(),
                row.retention.is_empty(),
                "{name}"
            );
        }
        for rule in row.rules() {
            let key = ottla_config::find(Scope::Topic, rule.key).unwrap();
            assert!(
                key.parse(rule.value).is_ok() && rule.allows(rule.value),
                "{rule}"
            );
            let wrong = ["100", "true", "compact,delete", "sealed"]
                .into_iter()
                .find(|it| key.parse(it).is_ok())
                .unwrap();
            let mut world = created.clone();
            if replace(
                &mut world,
                ConfigResource::topic(name),
                &[&right[..], &[(rule.key, wrong)]].concat(),
            ) {
                let found = deviations(world.image(), &config);
                assert!(
                    !row.is_protected() && found.iter().any(|it| it.remedy.contains(rule.key)),
                    "{name}: {rule}"
                );
            }
        }
    }
}

#[test]
fn the_mark_and_the_highest_id_outlive_replaced_settings_and_late_requests() {
    let (mut world, topic) = (world(&[]), || ConfigResource::topic("t"));
    assert!(create(
        &mut world,
        "t",
        &[(OWNER, REGISTRY), (HIGHEST_SCHEMA_ID, "7")]
    ));
    assert!(!replace(&mut world, topic(), &[]));
    assert!(replace(
        &mut world,
        topic(),
        &[COMPACT, (HIGHEST_SCHEMA_ID, "3")]
    ));
    assert!(!delete(&mut world, "t"));
    assert!(replace(&mut world, topic(), &[(OWNER, RELEASED)]) && delete(&mut world, "t"));
    assert!(replace(
        &mut world,
        ConfigResource::broker_default(),
        &[("min.insync.replicas", "1")]
    ));
    world.fail_over();
    assert!(create(&mut world, "t", &[]));
    assert_eq!(
        world
            .image()
            .configs()
            .value(ConfigKind::TOPIC, "t", HIGHEST_SCHEMA_ID),
        Some("7")
    );
}

#[test]
fn a_mark_is_no_way_round_the_topic_policy() {
    let mut world = world(&[("ottla.topic.policy.name.pattern", "shop")]);
    assert!(
        !create(&mut world, "mine", &[(OWNER, REGISTRY)])
            && !create(&mut world, "_schemas", &[COMPACT])
    );
    assert!(create(&mut world, "_schemas", &[(OWNER, REGISTRY)]));
    assert!(
        !create(&mut world, CATALOGUE_TOPIC, &[COMPACT])
            && create(&mut world, CATALOGUE_TOPIC, &[])
    );
}

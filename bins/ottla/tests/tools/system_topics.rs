//! Every administrative operation on every system topic: it is refused, or the features work after a restart, or
//! `ottla health` names the topic. The operations come from the table of settings, so new settings are covered too.

mod features;
mod pairs;
mod site;

use ottla_client::{
    AlterConfig, ClientError, ConfigResource, ErrorCode, NewPartitions, TopicPartition,
};
use ottla_config::{Scope, find, keys};
use ottla_test_wait::{retry, sample_or_all};
use ottla_types::{
    cluster_mirror::STATE,
    system_topics::{OWNER, OwnSetting, Protection, SYSTEM_TOPICS, SystemTopic},
};

use self::{features::Features, site::Site};

/// Two lists of values. Each setting gets the first one of a list that is valid for it.
const EXTREMES: [&[&str]; 2] = [
    &[
        "1",
        "true",
        "delete",
        "24",
        "1048576",
        "LogAppendTime",
        "gzip",
        "*",
        "sealed",
    ],
    &["100000000", "false", "compact", "0", "CreateTime", "zstd"],
];

/// Whether the change is one that Apache Kafka allows on its internal topics, and that health has to name.
fn is_left_to_health(row: &SystemTopic, key: &str, value: &str) -> bool {
    row.protection == Protection::KafkaInternal
        && OwnSetting::of(key).is_none()
        && row
            .rules()
            .any(|rule| rule.key == key && !rule.allows(value))
}

/// All topic settings with their value from `values`, except the one that lifts the protection.
fn changes(values: &'static [&'static str]) -> impl Iterator<Item = (&'static str, &'static str)> {
    let keys = keys(Scope::Topic).iter().filter(|key| key.name != OWNER);
    keys.filter_map(|key| Some((key.name, *values.iter().find(|it| key.parse(it).is_ok())?)))
}

/// Tries each change by itself, and returns whether any was made.
fn try_alter(site: &Site, topic: &str, changes: impl IntoIterator<Item = AlterConfig>) -> bool {
    site.admin(async |admin| {
        let (resource, mut has_changed) = (ConfigResource::topic(topic), false);
        for change in changes {
            match admin.alter_configs(&resource, &[change]).await {
                Ok(()) => has_changed = true,
                Err(error) => check_refusal(topic, &error),
            }
        }
        has_changed
    })
}

/// A refusal must be that of an invalid value, show the way round, or name the only command that makes the change.
fn check_refusal(topic: &str, error: &ClientError) {
    let hints = ["ottla.topic.owner=none", "Only `ottla topics repartition`"];
    let is_explained = hints.iter().any(|it| error.to_string().contains(it));
    assert!(
        is_explained || error.code() == Some(ErrorCode::INVALID_CONFIG),
        "{topic}: {error}"
    );
}

#[test]
fn no_setting_of_a_system_topic_breaks_its_feature() {
    let mut features = Features::start();
    let topics = features.system_topics();
    for values in EXTREMES.into_iter().take(sample_or_all(1, 2)) {
        for (topic, row) in &topics {
            // A promote seals a marked topic on purpose.
            let is_promote = |key| key == STATE && SystemTopic::named(topic).is_none();
            let is_tried = |it: &(_, _)| !is_left_to_health(row, it.0, it.1) && !is_promote(it.0);
            let tried = changes(values).filter(is_tried);
            try_alter(
                &features.site,
                topic,
                tried.map(|(key, value)| AlterConfig::set(key, value)),
            );
        }
        features.restart_and_check();
        for (topic, row) in &topics {
            // The controller's tests cover the report of an internal topic that inherits its retention.
            let is_reported = |key| {
                row.protection == Protection::KafkaInternal
                    && row.retention.iter().any(|it| it.key == key)
            };
            let tried = changes(values).filter(|it| !is_reported(it.0));
            try_alter(
                &features.site,
                topic,
                tried.map(|(key, _)| AlterConfig::delete(key)),
            );
        }
        let is_retention = |key| {
            SYSTEM_TOPICS
                .iter()
                .flat_map(|it| it.retention)
                .any(|it| it.key == key)
        };
        for (key, value) in changes(values).filter(|it| is_retention(it.0)) {
            let default = find(Scope::Topic, key).unwrap().synonyms[0];
            features.site.ok(&format!(
                "configs --alter --broker-defaults --add-config {default}={value}"
            ));
        }
        features.restart_and_check();
    }
}

#[test]
fn no_other_operation_on_a_system_topic_breaks_its_feature() {
    let mut features = Features::start();
    let topics = features.system_topics();
    for (topic, row) in &topics {
        let site = &features.site;
        site.ok(&format!(
            "leader-election --election-type unclean --topic {topic} --partition 0"
        ));
        site.admin(async |admin| {
            let first = TopicPartition::new(&**topic, 0);
            let moved = admin
                .reassign_partitions(&[(first.clone(), vec![1])].into(), true)
                .await;
            assert!(moved[&first].is_ok(), "{moved:?}");
            let purged = admin.delete_records(&[(first.clone(), -1)]).await;
            assert_eq!(
                purged[&first].is_ok(),
                row.protection == Protection::Disposable,
                "{topic}"
            );
            let more = NewPartitions {
                topic: topic.clone(),
                total: 7,
                assignments: None,
            };
            let grown = admin
                .create_partitions(&[more])
                .await
                .unwrap()
                .remove(0)
                .result;
            assert_eq!(grown.is_err(), row.has_fixed_partitions(), "{topic}");
        });
    }
    features.restart_and_check();
    for (topic, row) in &topics {
        let deleted = features
            .site
            .run(&format!("topics --delete --topic {topic}"));
        assert_eq!(
            deleted.err.contains("ottla.topic.owner=none"),
            row.is_protected(),
            "{deleted:?}"
        );
    }
    features.forget_coordinators();
    features.restart_and_check();
    features.restart_and_check();
}

#[test]
fn health_names_the_harmful_settings_that_kafka_allows() {
    if ottla_test_wait::skip_without_free_disk() {
        return;
    }
    let mut features = Features::start();
    let topics = features.system_topics();
    for (key, value) in EXTREMES.into_iter().flat_map(changes) {
        let harmed = topics
            .iter()
            .filter(|it| is_left_to_health(it.1, key, value));
        let harmed = Vec::from_iter(
            harmed.filter(|it| try_alter(&features.site, &it.0, [AlterConfig::set(key, value)])),
        );
        if !harmed.is_empty() {
            features.site.cluster.restart().unwrap();
        }
        for (topic, _) in harmed {
            let remedy = retry(|| {
                let out = features.site.run("health --verbose").out;
                let line = out
                    .lines()
                    .find(|it| it.contains(topic) && it.contains(key));
                line.and_then(|it| Some(it.split_once("Run: ottla ")?.1.to_owned()))
                    .ok_or(out)
            });
            features.site.ok(&remedy);
        }
    }
    features.site.await_output("health", "Healthy.");
}

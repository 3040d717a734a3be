//! A recovery from a copy of the metadata log that is older than a topic's settings.

use std::{fs, path::Path, slice::from_ref};

use ottla_broker::Topic;
use ottla_client::{AlterConfig, ConfigResource, admin::OffsetQuery};
use ottla_types::rollback::Rollback;

use super::support::{TOPIC, Tiered, eventually};

fn copy_tree(from: &Path, to: &Path) {
    fs::create_dir(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        match entry.file_type().unwrap().is_dir() {
            true => copy_tree(&entry.path(), &to.join(entry.file_name())),
            false => drop(fs::copy(entry.path(), to.join(entry.file_name())).unwrap()),
        }
    }
}

/// Copies a directory of the node, and returns the function that puts the copy back.
fn copy(tiered: &mut Tiered, directory: &str) -> impl FnOnce(&mut Tiered) + use<> {
    let [original, copy] = [directory, "copy"].map(|it| tiered.cluster.directory().join(it));
    tiered.cluster.stop_node(1).unwrap();
    copy_tree(&original, &copy);
    tiered.cluster.start_node(1).unwrap();
    move |tiered| {
        tiered.cluster.kill_node(1).unwrap();
        fs::remove_dir_all(&original).unwrap();
        fs::rename(copy, original).unwrap();
        tiered.cluster.start_node(1).unwrap();
    }
}

/// Waits for the broker's report of the rollback, and confirms the settings.
fn confirm(tiered: &Tiered) {
    let cluster = ConfigResource::new(ConfigResource::BROKER, "");
    let report = || {
        let described = tiered.admin(async |it| it.describe_configs(from_ref(&cluster)).await);
        let mut keys = described.unwrap().into_iter().flat_map(|it| it.1);
        keys.find_map(|it| Rollback::parse(&it.name))
    };
    eventually("the report", || report().is_some());
    let key = report().unwrap().confirmed().key();
    let change = [AlterConfig::set(key, Rollback::VALUE)];
    tiered
        .admin(async |it| it.alter_configs(&cluster, &change).await)
        .unwrap();
}

#[test]
fn remote_records_outlast_the_loss_of_their_topics_settings() {
    let topic = Topic::new(TOPIC, 1).set("internal.segment.bytes", 3500);
    let first = Topic::new("first", 1).set("remote.storage.enable", true);
    let mut tiered = Tiered::with_topic(topic, |it| it.topic_with(first));
    let node = tiered.cluster.directory().join("node-1");
    eventually("the catalogue", || {
        node.join("__remote_log_metadata-1").exists()
    });
    let roll_back = copy(&mut tiered, "node-1/__cluster_metadata-0");

    let enable = [
        AlterConfig::set("remote.storage.enable", "true"),
        AlterConfig::set("local.retention.bytes", "1"),
    ];
    tiered.alter(&enable).unwrap();
    tiered.fill();
    roll_back(&mut tiered);

    tiered
        .alter(&[AlterConfig::set("retention.ms", "-1")])
        .unwrap();
    tiered.assert_readable_from(0);
    tiered.alter(&enable).unwrap();
    confirm(&tiered);
    tiered.fill();
    assert_eq!(tiered.offset(OffsetQuery::Earliest), Some(0));
    tiered.assert_readable_from(0);
}

/// The metadata alone is noticed by the broker's disk, and all files by the bucket.
#[test]
fn a_longer_retention_protects_segments_until_the_settings_are_confirmed() {
    for rolled_back in ["node-1/__cluster_metadata-0", "node-1"] {
        let mut tiered = Tiered::start(1, |it| it.set("log.retention.ms", 3_600_000));
        tiered.fill();
        let limit = |bytes: &str| [AlterConfig::set("retention.bytes", bytes)];
        tiered.alter(&limit("12000")).unwrap();
        let roll_back = copy(&mut tiered, rolled_back);
        let local = tiered.cluster.directory().join("node-1/ottla.last-change");
        let before = fs::read_to_string(&local).unwrap();
        let last_change = |tiered: &Tiered| {
            let entries = fs::read_dir(tiered.bucket().join("ottla/last-change")).ok()?;
            let mut paths = entries.map(|it| it.unwrap().path());
            fs::read_to_string(paths.find(|it| it.extension().is_none())?).ok()
        };
        tiered.alter(&limit("-1")).unwrap();
        eventually("the time of the change in the bucket", || {
            let own = fs::read_to_string(&local).unwrap();
            let time = own.split_whitespace().last().unwrap();
            own != before && last_change(&tiered).is_some_and(|it| it.contains(time))
        });
        roll_back(&mut tiered);
        let local_start = tiered.offset(OffsetQuery::EarliestLocal);
        tiered.produce(20);
        eventually("the uploads", || {
            tiered.offset(OffsetQuery::LatestTiered) >= Some(25)
        });
        assert_eq!(tiered.offset(OffsetQuery::EarliestLocal), local_start);
        tiered.assert_readable_from(0);

        confirm(&tiered);
        eventually("the expiry", || {
            tiered.offset(OffsetQuery::Earliest) > Some(0)
        });
    }
}

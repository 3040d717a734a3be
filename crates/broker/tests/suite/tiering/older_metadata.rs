//! A recovery from a copy of the metadata log that is older than a topic's tiering.

use std::fs;

use ottla_broker::Topic;
use ottla_client::{AlterConfig, admin::OffsetQuery};

use super::support::{TOPIC, Tiered, eventually};

#[test]
fn remote_records_outlast_the_loss_of_their_topics_settings() {
    let topic = Topic::new(TOPIC, 1).set("internal.segment.bytes", 3500);
    let first = Topic::new("first", 1).set("remote.storage.enable", true);
    let mut tiered = Tiered::with_topic(topic, |it| it.topic_with(first));
    let node = tiered.cluster.directory().join("node-1");
    eventually("the catalogue", || {
        node.join("__remote_log_metadata-1").exists()
    });
    let log = node.join("__cluster_metadata-0");
    tiered.cluster.stop_node(1).unwrap();
    let files = fs::read_dir(&log).unwrap().map(|it| it.unwrap().path());
    let copy = Vec::from_iter(files.map(|path| (fs::read(&path).unwrap(), path)));
    tiered.cluster.start_node(1).unwrap();

    let enable = [
        AlterConfig::set("remote.storage.enable", "true"),
        AlterConfig::set("local.retention.bytes", "1"),
    ];
    tiered.alter(&enable).unwrap();
    tiered.fill();
    tiered.cluster.kill_node(1).unwrap();
    fs::remove_dir_all(&log).unwrap();
    fs::create_dir(&log).unwrap();
    for (contents, path) in copy {
        fs::write(path, contents).unwrap();
    }
    tiered.cluster.start_node(1).unwrap();

    tiered
        .alter(&[AlterConfig::set("retention.ms", "-1")])
        .unwrap();
    tiered.assert_readable_from(0);
    tiered.alter(&enable).unwrap();
    tiered.fill();
    assert_eq!(tiered.offset(OffsetQuery::Earliest), Some(0));
    tiered.assert_readable_from(0);
}

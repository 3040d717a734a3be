//! A recovery from a copy of the metadata log that is older than a topic's settings.

use std::fs;

use ottla_broker::Topic;
use ottla_client::{AlterConfig, admin::OffsetQuery};

use super::support::{TOPIC, Tiered, eventually, files};

/// Copies the metadata log, and returns the function that puts the copy back.
fn copy_metadata(tiered: &mut Tiered) -> impl FnOnce(&mut Tiered) + use<> {
    let log = tiered
        .cluster
        .directory()
        .join("node-1/__cluster_metadata-0");
    tiered.cluster.stop_node(1).unwrap();
    let files = fs::read_dir(&log).unwrap().map(|it| it.unwrap().path());
    let copy = Vec::from_iter(files.map(|path| (fs::read(&path).unwrap(), path)));
    tiered.cluster.start_node(1).unwrap();
    move |tiered| {
        tiered.cluster.kill_node(1).unwrap();
        fs::remove_dir_all(&log).unwrap();
        fs::create_dir(&log).unwrap();
        for (contents, path) in copy {
            fs::write(path, contents).unwrap();
        }
        tiered.cluster.start_node(1).unwrap();
    }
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
    let roll_back = copy_metadata(&mut tiered);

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
    tiered.fill();
    assert_eq!(tiered.offset(OffsetQuery::Earliest), Some(0));
    tiered.assert_readable_from(0);
}

#[test]
fn a_longer_retention_protects_segments_although_no_upload_has_followed_it() {
    const LONGER: i64 = 0x0123_4567_89ab;
    let mut tiered = Tiered::start(1, |it| {
        it.set("log.retention.bytes", 12_000)
            .set("ottla.deleted.topic.retention.ms", 86_400_000)
    });
    tiered.fill();
    let roll_back = copy_metadata(&mut tiered);
    let limit = |bytes: i64| [AlterConfig::set("retention.bytes", bytes.to_string())];
    tiered.alter(&limit(LONGER)).unwrap();
    eventually("the record in the catalogue", || {
        let logs = files(tiered.cluster.directory(), "log");
        let mut contents = logs.iter().filter_map(|it| fs::read(it).ok());
        contents.any(|it| it.windows(8).any(|it| it == LONGER.to_be_bytes()))
    });
    roll_back(&mut tiered);
    tiered.fill();
    tiered.fill();
    tiered.assert_readable_from(0);
    tiered.alter(&limit(12_001)).unwrap();
    eventually("the expiry", || {
        tiered.offset(OffsetQuery::Earliest) > Some(0)
    });
}

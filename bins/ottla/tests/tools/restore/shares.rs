//! The restore of share groups.

use std::time::Duration;

use ottla_client::{AcknowledgeType, AcknowledgementMode, ShareConsumer, ShareConsumerConfig};
use tempfile::TempDir;

use super::site::{Site, TIERED, record};
use crate::{replicas::block_on, tiering::until};

const LAST: i64 = 4;

/// The offsets that the group gets. It accepts 0 and 2, rejects 3, and releases the others.
fn work(site: &Site, topic: &str) -> Vec<i64> {
    block_on(async {
        let mut config = ShareConsumerConfig::new("workers");
        config.acknowledgement = AcknowledgementMode::Explicit;
        let (mut consumer, mut offsets) = (ShareConsumer::new(site.client(), config), Vec::new());
        consumer.subscribe([topic]);
        while !offsets.contains(&LAST) {
            for records in consumer.poll(Duration::from_millis(100)).await.unwrap() {
                for offset in records.offsets() {
                    let kind = match offset {
                        0 | 2 => AcknowledgeType::Accept,
                        3 => AcknowledgeType::Reject,
                        _ => AcknowledgeType::Release,
                    };
                    consumer
                        .acknowledge(records.partition(), offset, kind)
                        .unwrap();
                    offsets.push(offset);
                }
            }
        }
        for acknowledged in consumer.close().await {
            acknowledged.result.unwrap();
        }
        offsets
    })
}

#[test]
fn a_restored_share_group_gets_only_the_records_that_it_had_not_finished() {
    check_finished_records(None);
}

/// From that level on, the share coordinator refuses requests without an epoch.
#[test]
fn finished_records_are_backed_up_and_restored_at_share_version_2() {
    check_finished_records(Some("share.version=2"));
}

fn check_finished_records(feature: Option<&str>) {
    let bucket = TempDir::new().unwrap();
    let site = Site::start(
        1,
        bucket.path(),
        "group.share.min.heartbeat.interval.ms=200\ngroup.share.heartbeat.interval.ms=200\noffsets.topic.num.partitions=1\n",
    );
    if let Some(feature) = feature {
        let line = format!("features --bootstrap-server {{B}} upgrade --feature {feature}");
        site.cluster.run(&line).ok();
    }
    site.ok(&format!("topics --create --topic jobs {TIERED}"));
    site.produce((0..=LAST).map(|_| record("jobs", 0, "job")));
    site.ok("share-groups --reset-offsets --new-group --execute --group workers --topic jobs --to-earliest");
    assert_eq!(work(&site, "jobs"), [0, 1, 2, 3, LAST]);
    // The broker looks up the end of the partition for both groups in one request.
    site.ok("share-groups --reset-offsets --new-group --execute --group audit --topic jobs --to-earliest");
    site.await_backup("jobs");
    let restored = site.restore("--topic jobs --as copy --execute").ok();
    assert!(restored.contains("the offsets of 2 groups"), "{restored}");
    assert_eq!(work(&site, "copy"), [1, LAST]);
    site.lose();
}

#[test]
fn an_offline_system_topic_stops_only_the_restores_that_would_wait_for_it() {
    let bucket = TempDir::new().unwrap();
    let with_group = |site: Site, name: &str| {
        site.ok(&format!("topics --create --topic {name} {TIERED}"));
        site.produce([record(name, 0, "job")]);
        site.ok(&format!(
            "share-groups --reset-offsets --new-group --execute --group {name} --topic {name} --to-earliest"
        ));
        site.await_uploads(name);
        site
    };
    let old = with_group(Site::start(1, bucket.path(), ""), "jobs");
    old.await_backup("jobs");
    old.lose();

    let settings = "ottla.backup.enable=false
share.coordinator.state.topic.num.partitions=3
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
rlmm.config.remote.log.metadata.topic.num.partitions=3
rlmm.config.remote.log.metadata.topic.replication.factor=1
";
    let new = with_group(Site::start(3, bucket.path(), settings), "own");
    new.cluster.control("kill 3");
    until(|| {
        let ran = new.restore_hastily("--topic jobs");
        let is_named = |topic| {
            ran.out
                .contains(&format!("Obstacle: The cluster's {topic}"))
        };
        let is_refused = is_named("__share_group_state") && is_named("__remote_log_metadata");
        is_refused.then_some(()).ok_or_else(|| format!("{ran:?}"))
    });
    new.restore("--topic jobs --no-groups --config remote.storage.enable=false --execute")
        .ok();
    new.lose();
}

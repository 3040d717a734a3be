//! Objects and records of the catalogue that are lost or wrong, which must not cost any other data.

use std::fs;

use ottla_client::{
    AlterConfig, ConfigResource, ProduceRecord, Producer, ProducerConfig, TopicPartition,
    admin::OffsetQuery,
};
use ottla_objects::ObjectName;
use ottla_tiering::{RemoteSegment, SegmentState, metadata_partition, update_record};
use ottla_types::{BrokerId, WallMs};

use super::support::{Tiered, block_on, eventually, files};

const CATALOGUE: &str = "__remote_log_metadata";

#[test]
fn a_new_replica_skips_local_records_only_if_it_finds_their_objects() {
    let mut tiered = Tiered::start(1, |it| it.nodes(3));
    let keep = AlterConfig::set("local.retention.bytes", "1000000");
    tiered.alter(&[keep]).unwrap();
    tiered.produce(10);
    eventually("the uploads", || {
        tiered.offset(OffsetQuery::LatestTiered) == Some(8)
    });
    let others = (1..=3).filter(|id| tiered.first_local_segment(*id).is_none());
    let [second, third] = Vec::from_iter(others).try_into().unwrap();

    let object = files(&tiered.bucket(), "log").remove(1);
    let hidden = tiered.bucket().join("hidden");
    fs::rename(&object, &hidden).unwrap();
    tiered.move_to(second);
    assert_eq!(tiered.first_local_segment(second), Some(0));
    tiered.assert_readable_from(0);

    fs::rename(&hidden, &object).unwrap();
    eventually("the new leader's catalogue", || {
        tiered.offset(OffsetQuery::LatestTiered) == Some(8)
    });
    tiered.move_to(third);
    assert_eq!(tiered.first_local_segment(third), Some(9));
    tiered.assert_readable_from(0);
}

#[test]
fn records_that_the_catalogue_has_lost_do_not_raise_the_log_start() {
    let mut tiered = Tiered::start(1, |it| it);
    tiered.fill();
    let (topic, release) = (
        ConfigResource::topic(CATALOGUE),
        [AlterConfig::set("ottla.topic.owner", "none")],
    );
    tiered
        .admin(async |it| it.alter_configs(&topic, &release).await)
        .unwrap();
    let all = [0, 1].map(|index| (TopicPartition::new(CATALOGUE, index), -1));
    let deleted = tiered.admin(async |it| it.delete_records(&all).await);
    assert!(deleted.values().all(Result::is_ok), "{deleted:?}");
    tiered.cluster.restart().unwrap();
    tiered.fill();
    tiered.fill();
    assert_eq!(tiered.offset(OffsetQuery::Earliest), Some(0));
}

#[test]
fn the_log_start_passes_a_segment_that_was_deleted_after_it() {
    let mut tiered = Tiered::start(1, |it| it);
    tiered.fill();
    let path = files(&tiered.bucket(), "log").remove(1);
    let key = path
        .strip_prefix(tiered.bucket())
        .unwrap()
        .to_str()
        .unwrap();
    let name = ObjectName::parse(key).unwrap();
    let segment = RemoteSegment::new(name.topic, name.topic_id, name.partition, name.id);
    let value = update_record(
        &segment,
        SegmentState::DeleteStarted,
        BrokerId(1),
        WallMs(1),
    )
    .unwrap();
    block_on(async {
        let producer = Producer::new(tiered.connector(), ProducerConfig::default());
        let record = ProduceRecord {
            topic: CATALOGUE,
            partition: Some(metadata_partition(name.topic_id, name.partition, 2).0),
            value: Some(&value),
            ..ProduceRecord::default()
        };
        producer.send(&record).await.unwrap().wait().await.unwrap();
    });
    eventually("a start after the gap", || {
        tiered.offset(OffsetQuery::Earliest) == Some(6)
    });
    tiered.assert_readable_from(6);
}

#[test]
fn the_catalogue_refuses_other_records() {
    let mut tiered = Tiered::start(1, |it| it);
    tiered.fill();
    let error = block_on(async {
        let producer = Producer::new(tiered.connector(), ProducerConfig::default());
        let record = ProduceRecord {
            topic: CATALOGUE,
            value: Some(b"hello"),
            ..ProduceRecord::default()
        };
        let sent = producer.send(&record).await.unwrap();
        sent.wait().await.unwrap_err().to_string()
    });
    assert!(error.contains("only the records of tiered"), "{error}");
}

#[test]
fn the_copy_of_a_compacted_log_is_uploaded() {
    let mut tiered = Tiered::start(1, |it| it.nodes(2).set("log.cleaner.backoff.ms", 20));
    let compact = [
        AlterConfig::set("remote.storage.enable", "false"),
        AlterConfig::set("remote.log.delete.on.disable", "true"),
    ];
    tiered.alter(&compact).unwrap();
    let compact = [
        AlterConfig::set("cleanup.policy", "compact"),
        AlterConfig::set("min.cleanable.dirty.ratio", "0"),
    ];
    tiered.alter(&compact).unwrap();
    tiered.produce(10);
    let old = (1..=2).find(|id| tiered.first_local_segment(*id).is_some());
    eventually("compaction", || tiered.first_record() == Some(8));
    tiered.move_to(3 - old.unwrap());

    let delete = AlterConfig::set("cleanup.policy", "delete");
    let enable = AlterConfig::set("remote.storage.enable", "true");
    tiered.alter(&[delete, enable]).unwrap();
    tiered.fill();
    tiered.assert_readable_from(8);
}

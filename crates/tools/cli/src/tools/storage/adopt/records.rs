//! Turns adopted topics into bootstrap records.

use std::{collections::BTreeMap, sync::Arc};

use ottla_config::ConfigMap;
use ottla_metadata::{
    Bootstrap, MetadataVersion, VersionedRecord,
    commands::PRODUCER_ID_BLOCK_LEN,
    state::{ConfigKind, LeaderRecoveryState, Partition, PartitionEpoch},
};
use ottla_protocol::metadata::{ConfigRecord, MetadataRecord, ProducerIdsRecord, TopicRecord};
use ottla_types::{BrokerId, LeaderEpoch, ProducerId, TopicId};

use super::topics::FoundPartition;

/// A topic that will be created.
#[derive(Clone, Debug)]
pub(super) struct AdoptedTopic {
    pub(super) id: TopicId,
    pub(super) partitions: Vec<FoundPartition>,
    pub(super) configs: ConfigMap,
}

/// The records that create `topics` with `node` as their only replica. `last_producer` is the highest
/// producer id in their logs.
pub(super) fn bootstrap(
    node: BrokerId,
    topics: &BTreeMap<Arc<str>, AdoptedTopic>,
    last_producer: Option<ProducerId>,
) -> Bootstrap {
    let mut bootstrap = Bootstrap::for_version(MetadataVersion::DEFAULT);
    let version = bootstrap.metadata_version();
    let mut push = |record| bootstrap.push(VersionedRecord::new(record, 0));
    push(MetadataRecord::ProducerIdsRecord(ProducerIdsRecord {
        broker_id: BrokerId::NONE.0,
        broker_epoch: -1,
        next_producer_id: next_producer_id(last_producer),
        ..ProducerIdsRecord::default()
    }));
    for (name, topic) in topics {
        push(MetadataRecord::TopicRecord(TopicRecord {
            name: name.to_string().into(),
            topic_id: topic.id,
            ..TopicRecord::default()
        }));
        for (key, value) in &topic.configs {
            push(MetadataRecord::ConfigRecord(ConfigRecord {
                resource_type: ConfigKind::TOPIC.0,
                resource_name: name.to_string().into(),
                name: key.clone().into(),
                value: Some(value.clone().into()),
                ..ConfigRecord::default()
            }));
        }
    }
    for topic in topics.values() {
        for found in &topic.partitions {
            let index = found.directory.partition.partition;
            bootstrap.push(partition(node, found).to_record(topic.id, index, version));
        }
    }
    bootstrap
}

/// A partition whose only replica was its last leader. For Apache Kafka's controller, a broker that registers
/// for the first time has crashed; it then elects the last known leader.
fn partition(node: BrokerId, found: &FoundPartition) -> Partition {
    let after_last = |LeaderEpoch(last)| LeaderEpoch(last.saturating_add(1));
    Partition {
        replicas: vec![node],
        directories: vec![found.log_dir],
        isr: vec![node],
        removing_replicas: Vec::new(),
        adding_replicas: Vec::new(),
        eligible_leader_replicas: Vec::new(),
        last_known_elr: Vec::new(),
        leader: Some(node),
        leader_recovery_state: LeaderRecoveryState::Recovered,
        leader_epoch: found.leader_epoch.map_or(LeaderEpoch(0), after_last),
        partition_epoch: PartitionEpoch(0),
    }
}

/// The first new producer id. Producers may have ids that no log has yet, from the blocks of their brokers.
/// Therefore 1000 blocks are skipped, more than a cluster has brokers.
fn next_producer_id(last: Option<ProducerId>) -> i64 {
    let left_out = i64::from(PRODUCER_ID_BLOCK_LEN) * 1000;
    last.map_or(0, |id| id.0).saturating_add(left_out)
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use ottla_metadata::{Image, Position};
    use ottla_storage::broker::directory::{PartitionDirectory, Role};
    use ottla_types::{TopicPartition, Uuid};

    use super::*;

    fn found(index: i32, leader_epoch: Option<i32>) -> FoundPartition {
        FoundPartition {
            directory: PartitionDirectory {
                partition: TopicPartition::new("orders", index),
                role: Role::Current,
                path: PathBuf::new(),
            },
            log_dir: Uuid([3; 16]),
            topic_id: None,
            leader_epoch: leader_epoch.map(LeaderEpoch),
        }
    }

    #[test]
    fn epochs_and_producer_ids_go_on_above_those_in_the_logs() {
        let topic = AdoptedTopic {
            id: Uuid([7; 16]),
            partitions: vec![found(0, Some(41)), found(1, None)],
            configs: ConfigMap::from([("retention.ms".to_owned(), "-1".to_owned())]),
        };
        let topics = BTreeMap::from([("orders".into(), topic)]);
        let bootstrap = bootstrap(BrokerId(5), &topics, Some(ProducerId(2_000_017)));
        let mut image = Image::default();
        for written in bootstrap.records() {
            image.apply(Position::NONE, &written.record).unwrap();
        }
        let orders = image.topics().by_name("orders").unwrap();
        let epochs = orders
            .partitions
            .iter()
            .map(|(_, partition)| partition.leader_epoch.0);
        assert_eq!(epochs.collect::<Vec<_>>(), [42, 0]);
        assert!(image.producer_ids().next() > ProducerId(2_000_017));
    }
}

//! Invariants that must hold after any sequence of controller commands.

use std::collections::{BTreeMap, BTreeSet};

use ottla_metadata::{
    Image,
    commands::ProducerIdBlock,
    state::{LeaderRecoveryState, Partition, TopicChanges, topic_changes},
};
use ottla_protocol::metadata::MetadataRecord;
use ottla_types::{BrokerId, PartitionIndex, Uuid};

use crate::support::{World, through_snapshot};

/// Another node that follows the metadata log, and what it has seen.
///
/// - H1 Records that were encoded, decoded and applied give the controller's image; so does a snapshot.
/// - H2 The replica lists of a partition fit each other, and its leader is in sync and on an unfenced broker.
/// - H3 The epochs of a partition never go back, and another leader leads in another epoch.
/// - H4 A new leader that was neither in sync nor eligible has to recover.
/// - H5 Ids of topics, ids of producers and epochs of brokers are given once.
/// - H6 A broker that may have lost records is neither in sync nor eligible.
#[derive(Debug, Default)]
pub(crate) struct History {
    image: Image,
    /// Records applied so far.
    applied: usize,
    /// The in-sync set that a leader proposed last.
    pub(crate) proposed: Vec<BrokerId>,
    topic_ids: BTreeSet<Uuid>,
    producer_ids_end: i64,
    /// The latest epoch of each broker, and the process that has it.
    broker_epochs: BTreeMap<i32, (i64, Uuid)>,
}

impl History {
    /// Follows the log to its end.
    pub(crate) fn check(&mut self, world: &World) {
        let before = self.image.clone();
        for (at, written) in &world.log[self.applied..] {
            let bytes = written.record.encode(written.version);
            let bytes = bytes.expect("its version has all its fields");
            let (record, _) = MetadataRecord::decode(&bytes).expect("it was encoded");
            let old = self.image.clone();
            self.image.apply(*at, &record).expect("it fits the image");
            self.check_ids(&record);
            let changes = topic_changes(&old, &self.image);
            for (topic, index) in &changes.changed {
                let new = topic.partition(*index).expect("it is in the new image");
                let old = old.topics().partition(topic.id, *index);
                let place = format!("{}-{index}", topic.name);
                check_replicas(&place, new);
                if let Some(old) = old {
                    self.check_change(&place, old, new);
                }
            }
        }
        self.applied = world.log.len();
        assert_eq!(&self.image, world.image(), "H1");
        // Older snapshots have no log directories: those of replicas that were added are lost.
        if self.image.features().metadata_version().has_directories() {
            assert_eq!(through_snapshot(&self.image), self.image, "H1");
        }
        check_changes(&before, &self.image);
        for (topic, index, partition) in self.image.topics().partitions() {
            let leader = partition.leader.map(|id| self.image.cluster().broker(id));
            let can_lead = leader.is_none_or(|broker| broker.is_some_and(|broker| !broker.fenced));
            assert!(can_lead, "H2: {}-{index}: {partition:?}", topic.name);
        }
    }

    /// A broker was given a block of producer ids.
    pub(crate) fn producer_ids_allocated(&mut self, block: ProducerIdBlock) {
        assert!(block.first.0 >= self.producer_ids_end, "H5: {block:?}");
        self.producer_ids_end = block.first.0 + i64::from(block.len);
    }

    fn check_ids(&mut self, record: &MetadataRecord<'_>) {
        if let MetadataRecord::TopicRecord(topic) = record {
            assert!(self.topic_ids.insert(topic.topic_id), "H5: {topic:?}");
        }
        if let MetadataRecord::RegisterBrokerRecord(broker) = record {
            let now = (broker.broker_epoch, broker.incarnation_id);
            let before = self.broker_epochs.insert(broker.broker_id, now);
            let is_new = before.is_none_or(|before| before == now || before.0 < now.0);
            assert!(is_new, "H5: {broker:?} after {before:?}");
        }
    }

    fn check_change(&self, place: &str, old: &Partition, new: &Partition) {
        let are_later =
            new.leader_epoch >= old.leader_epoch && new.partition_epoch >= old.partition_epoch;
        let is_same_leader = new.leader == old.leader;
        assert!(
            are_later && (is_same_leader || new.leader_epoch > old.leader_epoch),
            "H3: {place}: {new:?} after {old:?}"
        );
        let Some(leader) = new.leader.filter(|_| !is_same_leader) else {
            return;
        };
        let had_all = [&old.isr, &old.eligible_leader_replicas, &self.proposed]
            .iter()
            .any(|list| list.contains(&leader));
        let recovers = new.leader_recovery_state == LeaderRecoveryState::Recovering;
        assert!(had_all || recovers, "H4: {place}: {new:?} after {old:?}");
    }
}

fn check_replicas(place: &str, partition: &Partition) {
    let is_within = |list: &[BrokerId], all: &[BrokerId]| {
        let distinct: BTreeSet<_> = list.iter().collect();
        distinct.len() == list.len() && list.iter().all(|id| all.contains(id))
    };
    let replicas = &partition.replicas;
    let eligible = &partition.eligible_leader_replicas;
    let fits = !replicas.is_empty()
        && is_within(replicas, replicas)
        && is_within(&partition.isr, replicas)
        && is_within(eligible, replicas)
        && is_within(&partition.adding_replicas, replicas)
        && is_within(&partition.removing_replicas, replicas)
        && !eligible.iter().any(|id| partition.isr.contains(id))
        && partition
            .leader
            .is_none_or(|leader| partition.isr.contains(&leader));
    assert!(fits, "H2: {place}: {partition:?}");
}

/// Applying the differences between two images to the old topics gives the new ones.
fn check_changes(old: &Image, new: &Image) {
    let partitions = |image: &Image| -> BTreeMap<(Uuid, PartitionIndex), Partition> {
        let all = image.topics().partitions();
        all.map(|(topic, index, it)| ((topic.id, index), it.clone()))
            .collect()
    };
    let TopicChanges { removed, changed } = topic_changes(old, new);
    let mut followed = partitions(old);
    for topic in &removed {
        followed.retain(|(id, _), _| *id != topic.id);
    }
    for (topic, index) in &changed {
        let partition = topic.partition(*index).expect("it is in the new image");
        followed.insert((topic.id, *index), partition.clone());
    }
    assert_eq!(followed, partitions(new));
}

/// A broker has registered again, and may have lost records: with eligible leader replicas it is none.
pub(crate) fn check_unclean_restart(world: &World, broker: BrokerId) {
    if !world.image().features().keeps_eligible_leaders() {
        return;
    }
    for (topic, index, partition) in world.image().topics().partitions() {
        let lists = [&partition.isr, &partition.eligible_leader_replicas];
        let may_lead = lists.iter().any(|list| list.contains(&broker));
        assert!(!may_lead, "H6: {}-{index}: {partition:?}", topic.name);
    }
}

/// Every broker is back: a partition needs an unclean election only if no replica is known to have
/// all its records.
pub(crate) fn check_available(world: &World) {
    for (topic, index, partition) in world.image().topics().partitions() {
        let is_known = !partition.isr.is_empty() || !partition.eligible_leader_replicas.is_empty();
        let is_led = partition.leader.is_some();
        assert!(is_led || !is_known, "{}-{index}: {partition:?}", topic.name);
    }
}

/// Every broker is back, and every leader has proposed all replicas.
pub(crate) fn check_settled(world: &World) {
    for (topic, index, partition) in world.image().topics().partitions() {
        let is_settled = partition.leader == partition.preferred_leader()
            && partition.isr.len() == partition.replicas.len()
            && !partition.is_reassigning();
        assert!(is_settled, "{}-{index}: {partition:?}", topic.name);
    }
}

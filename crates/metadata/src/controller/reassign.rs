//! Reassignment of partitions to other brokers.
//!
//! First the new replicas are added to the partition. Once they are in sync, the old ones are removed.
//!
//! Spec: KIP-455, KIP-860 (changes of the replication factor).

use std::collections::BTreeSet;

use ottla_types::{BrokerId, ErrorCode, PartitionIndex, Saturate};

use super::{
    Command, Controller, Draft,
    elections::{BrokerChange, ElectedLeaders},
    partition_change::PartitionChange,
};
use crate::{
    Refusal, VersionedRecord,
    state::{Partition, Topic},
};

/// Starts or cancels reassignments. Reply: each topic with the outcome per partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReassignPartitions {
    /// The partitions by topic, each with its target replicas; `None` cancels a reassignment that is under way.
    pub topics: Vec<(String, Vec<Reassignment>)>,
    /// Whether a partition may get more or fewer replicas than it has.
    pub allows_other_factor: bool,
}

/// A partition and its target replicas, the preferred leader first.
pub type Reassignment = (PartitionIndex, Option<Vec<BrokerId>>);

/// Lists the reassignments that are under way, and changes nothing. Reply: each topic that has any, with those
/// partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListReassignments {
    topics: Option<Vec<(String, Vec<PartitionIndex>)>>,
}

impl ListReassignments {
    /// Lists the given partitions of each topic, or all partitions. Unknown ones are skipped.
    #[must_use]
    pub const fn new(topics: Option<Vec<(String, Vec<PartitionIndex>)>>) -> Self {
        Self { topics }
    }
}

impl Command for ListReassignments {
    type Reply = Vec<(String, Vec<(PartitionIndex, Partition)>)>;

    fn decide(self, controller: &mut Controller, _: &mut Draft) -> Self::Reply {
        let topics = controller.image.topics();
        let Some(asked) = self.topics else {
            let all = topics.iter();
            return all
                .filter_map(|topic| ongoing(topic, topic.partitions.indexes()))
                .collect();
        };
        let asked = asked.into_iter().filter_map(|(name, indexes)| {
            ongoing(
                topics.by_name(&name)?,
                BTreeSet::from_iter(indexes).into_iter(),
            )
        });
        asked.collect()
    }
}

fn ongoing(
    topic: &Topic,
    indexes: impl Iterator<Item = PartitionIndex>,
) -> Option<(String, Vec<(PartitionIndex, Partition)>)> {
    let partitions = indexes.filter_map(|index| Some((index, topic.partition(index)?)));
    let partitions = partitions.filter(|(_, partition)| partition.is_reassigning());
    let partitions =
        Vec::from_iter(partitions.map(|(index, partition)| (index, partition.clone())));
    (!partitions.is_empty()).then(|| (topic.name.to_string(), partitions))
}

impl Command for ReassignPartitions {
    type Reply = Vec<ElectedLeaders>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        draft.allow_splitting();
        let topics = self.topics.iter().map(|(name, partitions)| {
            let outcomes = partitions.iter().map(|(index, target)| {
                let target = target.as_deref();
                let record = controller.reassign(name, *index, target, self.allows_other_factor);
                (*index, record.map(|record| draft.extend(record)))
            });
            (name.clone(), outcomes.collect())
        });
        topics.collect()
    }
}

impl Controller {
    fn reassign(
        &self,
        name: &str,
        index: PartitionIndex,
        target: Option<&[BrokerId]>,
        allows_other_factor: bool,
    ) -> Result<Option<VersionedRecord>, Refusal> {
        let topic = self.image.topics().by_name(name);
        let partition = topic.and_then(|topic| Some((topic, topic.partition(index)?)));
        let Some((topic, partition)) = partition else {
            let message = "This server does not host this topic-partition.";
            return Err(Refusal::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message));
        };
        // Without the replicas that a reassignment under way is adding.
        let is_added = |id: &&BrokerId| partition.adding_replicas.contains(id);
        let original = partition.replicas.iter().filter(|id| !is_added(id));
        let original: Vec<BrokerId> = original.copied().collect();
        let change = match target {
            None => revert(partition, original)?,
            Some(target) => {
                self.check_assignment(target, None)?;
                let is_damaged = |id: &BrokerId| self.reports.is_damaged((topic.id, index), *id);
                let may_be_intact =
                    |id: &&BrokerId| !is_damaged(id) && self.image.cluster().broker(**id).is_some();
                if target.iter().all(is_damaged)
                    && let Some(id) = original.iter().find(may_be_intact)
                {
                    let message = format!(
                        "The remaining replicas are damaged, and broker {id} may have the only intact copy. Wait for the \
                         repair. If that broker is lost, unregister it first."
                    );
                    return Err(Refusal::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message));
                }
                // A replica that stays on a cordoned broker is no new one.
                self.check_not_cordoned(
                    target.iter().filter(|it| !partition.replicas.contains(it)),
                )?;
                if self.leaves_only_cordoned(&original, target) {
                    self.check_not_cordoned(target)?;
                }
                // During a reassignment, the replication factor is that of its target.
                let is_kept = |id: &&BrokerId| !partition.removing_replicas.contains(id);
                let (from, to) = (
                    partition.replicas.iter().filter(is_kept).count(),
                    target.len(),
                );
                if allows_other_factor && from != to {
                    let policy = self.effective.topic_policy();
                    policy.check_replication_factor(name, to.saturate())?;
                } else if from != to {
                    let message = format!("The replication factor is changed from {from} to {to}");
                    return Err(Refusal::new(ErrorCode::INVALID_REPLICATION_FACTOR, message));
                }
                move_to(partition, &original, target)
            }
        };
        Ok(self.change_record(topic, index, change, BrokerChange::default()))
    }

    /// Whether a reassignment removes a partition's last replica on a broker that is not cordoned.
    fn leaves_only_cordoned(&self, original: &[BrokerId], target: &[BrokerId]) -> bool {
        let is_cordoned = |id: &BrokerId| {
            let broker = self.image.cluster().broker(*id);
            broker.is_some_and(|it| self.is_cordoned_now(it))
        };
        let version = self.image.features().metadata_version();
        version.refuses_cordoned_assignments()
            && target.iter().all(is_cordoned)
            && !original.iter().all(is_cordoned)
    }
}

fn move_to<'a>(
    partition: &'a Partition,
    original: &[BrokerId],
    target: &[BrokerId],
) -> PartitionChange<'a> {
    let mut change = PartitionChange::of(partition);
    let leaves = |id: &&BrokerId| !target.contains(id);
    let comes = |id: &&BrokerId| !original.contains(id);
    change.removing = partition.replicas.iter().filter(leaves).copied().collect();
    change.adding = target.iter().filter(comes).copied().collect();
    change.replicas = target.iter().chain(&change.removing).copied().collect();
    change
}

/// Cancels the reassignment of a partition, which keeps its original replicas.
fn revert(partition: &Partition, original: Vec<BrokerId>) -> Result<PartitionChange<'_>, Refusal> {
    if !partition.is_reassigning() {
        return Err(Refusal::bare(ErrorCode::NO_REASSIGNMENT_IN_PROGRESS));
    }
    let mut change = PartitionChange::of(partition);
    change.isr.retain(|id| original.contains(id));
    if change.isr.is_empty() {
        let message = "None of the former replicas is in sync.";
        return Err(Refusal::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message));
    }
    change.replicas = original;
    change.removing.clear();
    change.adding.clear();
    Ok(change)
}

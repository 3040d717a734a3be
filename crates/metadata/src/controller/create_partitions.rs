//! Adds partitions to existing topics.
//!
//! Spec: KIP-195.

use std::collections::BTreeMap;

use ottla_types::{BrokerId, ErrorCode, PartitionIndex, Saturate};

use super::{Command, Controller, Draft, MAX_RECORDS_PER_DECISION};
use crate::{
    Refusal,
    delivery::{Targets, targets},
    state::Partition,
};

/// Adds partitions to topics. Reply: the outcome per topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreatePartitions {
    /// The topics.
    pub topics: Vec<MorePartitions>,
    /// Checks the request without adding partitions.
    pub validate_only: bool,
}

/// The new number of partitions of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MorePartitions {
    /// The topic.
    pub name: String,
    /// Number of partitions in all, not of new ones.
    pub count: i32,
    /// Brokers of each new partition. `None`: the controller chooses.
    pub assignments: Option<Vec<Vec<BrokerId>>>,
}

impl Command for CreatePartitions {
    type Reply = Vec<(String, Result<(), Refusal>)>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        if controller.count_additional(&self.topics) > MAX_RECORDS_PER_DECISION {
            let message = "Excessively large number of additional partitions per request.";
            let refusal = Refusal::new(ErrorCode::POLICY_VIOLATION, message);
            let names = self.topics.into_iter().map(|topic| topic.name);
            return names.map(|name| (name, Err(refusal.clone()))).collect();
        }
        let mut times: BTreeMap<&str, usize> = BTreeMap::new();
        for topic in &self.topics {
            *times.entry(&topic.name).or_default() += 1;
        }
        let duplicates = times.iter().filter(|(_, count)| **count > 1);
        let mut outcomes: Self::Reply = duplicates
            .map(|(name, _)| {
                let refusal = Refusal::new(ErrorCode::INVALID_REQUEST, "Duplicate topic name.");
                ((*name).to_owned(), Err(refusal))
            })
            .collect();
        let is_single = |topic: &&MorePartitions| times.get(topic.name.as_str()) == Some(&1);
        let targets = targets(&controller.image);
        for topic in self.topics.iter().filter(is_single) {
            let outcome = controller.add_partitions(topic, &targets, draft);
            outcomes.push((topic.name.clone(), outcome));
        }
        if self.validate_only {
            draft.records.clear();
        }
        outcomes
    }
}

impl Controller {
    /// The number of partitions that a request would add to existing topics.
    fn count_additional(&self, requests: &[MorePartitions]) -> usize {
        let additional = requests.iter().filter_map(|request| {
            let current = self.image.topics().by_name(&request.name)?.partitions.len();
            usize::try_from(request.count).ok()?.checked_sub(current)
        });
        additional.fold(0, usize::saturating_add)
    }

    fn add_partitions(
        &mut self,
        request: &MorePartitions,
        targets: &Targets,
        draft: &mut Draft,
    ) -> Result<(), Refusal> {
        let Some(topic) = self.image.topics().by_name(&request.name).cloned() else {
            return Err(Refusal::bare(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
        };
        let current: i32 = topic.partitions.len().saturate();
        let additional = self.check_count(request, current)?;
        self.check_may_grow(&request.name, request.count)?;
        self.check_no_repartition(&request.name)?;
        self.check_paired_growth(&request.name, request.count, targets)?;
        let policy = self.effective.topic_policy();
        policy.check_partitions(&request.name, request.count)?;
        let replication_factor = topic
            .partitions
            .values()
            .next()
            .map_or(0, |p| p.replicas.len());
        let partitions = match &request.assignments {
            Some(assignments) => {
                let indices = current..;
                let assigned = indices.zip(assignments).map(|(index, replicas)| {
                    self.check_assignment(replicas, Some(replication_factor))?;
                    self.check_not_cordoned(replicas)?;
                    self.assigned_partition(index, replicas)
                });
                assigned.collect::<Result<Vec<Partition>, Refusal>>()?
            }
            None => {
                let replication_factor = replication_factor.saturate();
                let placed = self
                    .place(additional, replication_factor)
                    .map_err(|reason| {
                        Refusal::new(ErrorCode::INVALID_REPLICATION_FACTOR, reason)
                    })?;
                self.new_partitions(placed, replication_factor)?
            }
        };
        self.drop_partitioner(&request.name, draft);
        let version = self.image.features().metadata_version();
        for (index, partition) in (current..).zip(&partitions) {
            draft.push(partition.to_record(topic.id, PartitionIndex(index), version));
        }
        Ok(())
    }

    /// How many partitions are to be added.
    fn check_count(&self, request: &MorePartitions, current: i32) -> Result<usize, Refusal> {
        let MorePartitions { name, count, .. } = request;
        let invalid = |message| Err(Refusal::new(ErrorCode::INVALID_PARTITIONS, message));
        if *count == current {
            return invalid(format!("Topic already has {current} partition(s)."));
        }
        let additional = usize::try_from(i64::from(*count) - i64::from(current)).unwrap_or(0);
        if additional == 0 {
            return invalid(format!(
                "The topic {name} currently has {current} partition(s); {count} would not be an increase."
            ));
        }
        match &request.assignments {
            Some(assignments) if assignments.len() != additional => {
                let message = format!(
                    "Attempted to add {additional} additional partition(s), but only {} \
                     assignment(s) were specified.",
                    assignments.len()
                );
                Err(Refusal::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message))
            }
            _ => Ok(additional),
        }
    }
}

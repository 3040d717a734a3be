//! Moves of partitions to other brokers (KIP-455).

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::messages::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
    alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic},
};
use ottla_types::TopicPartition;

use super::{
    PartitionResults,
    requests::{PARTITIONS_PER_REQUEST, by_topic, unanswered},
};
use crate::{Admin, ClientError, Reply};

/// A reassignment that has not ended yet. Replicas are given by the node ids of their brokers.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OngoingReassignment {
    /// All replicas, including those that are added and removed.
    pub replicas: Vec<i32>,
    /// The replicas that are being added.
    pub adding: Vec<i32>,
    /// The replicas that will be removed.
    pub removing: Vec<i32>,
}

impl OngoingReassignment {
    /// The replicas that the partition has when the reassignment ends.
    #[must_use]
    pub fn target(&self) -> Vec<i32> {
        without(&self.replicas, &self.removing)
    }

    /// The replicas that the partition had before, not necessarily in their former order.
    #[must_use]
    pub fn original(&self) -> Vec<i32> {
        without(&self.replicas, &self.adding)
    }
}

/// The brokers of `all` that are not among `others`, in their order.
pub fn without(all: &[i32], others: &[i32]) -> Vec<i32> {
    let kept = all.iter().filter(|id| !others.contains(id));
    kept.copied().collect()
}

/// A partition and its target replicas; `None` cancels its reassignment.
type Change = (TopicPartition, Option<Vec<i32>>);

impl Admin {
    /// All reassignments that have not ended yet.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`].
    pub async fn list_partition_reassignments(
        &self,
    ) -> Result<BTreeMap<TopicPartition, OngoingReassignment>, ClientError> {
        let request = ListPartitionReassignmentsRequest {
            timeout_ms: self.timeout_ms(),
            topics: None,
            ..ListPartitionReassignmentsRequest::default()
        };
        self.call_node(None, "listPartitionReassignments", request, listed)
            .await
    }

    /// Starts to move each partition to its target replicas, the preferred leader first. A
    /// reassignment that is under way gets the new target. Unless `may_change_factor`, a target
    /// with more or fewer replicas than the partition has is refused (Kafka 4.1).
    pub async fn reassign_partitions(
        &self,
        targets: &BTreeMap<TopicPartition, Vec<i32>>,
        may_change_factor: bool,
    ) -> PartitionResults<()> {
        let changes = targets.clone().into_iter();
        let changes = changes.map(|(partition, replicas)| (partition, Some(replicas)));
        self.alter_reassignments(changes.collect(), may_change_factor)
            .await
    }

    /// Cancels the reassignments of `partitions`, which keep their original replicas. A partition
    /// without one has the error `NO_REASSIGNMENT_IN_PROGRESS`.
    pub async fn cancel_reassignments(
        &self,
        partitions: &[TopicPartition],
    ) -> PartitionResults<()> {
        let mut changes: Vec<Change> = partitions.iter().map(|it| (it.clone(), None)).collect();
        changes.sort_unstable();
        changes.dedup();
        self.alter_reassignments(changes, true).await
    }

    async fn alter_reassignments(
        &self,
        changes: Vec<Change>,
        may_change_factor: bool,
    ) -> PartitionResults<()> {
        let mut results = PartitionResults::new();
        for batch in changes.chunks(PARTITIONS_PER_REQUEST) {
            let request = AlterPartitionReassignmentsRequest {
                timeout_ms: self.timeout_ms(),
                allow_replication_factor_change: may_change_factor,
                topics: topics(batch),
                ..AlterPartitionReassignmentsRequest::default()
            };
            let call = self.call_node(None, "alterPartitionReassignments", request, altered);
            let mut answers = call.await;
            for (partition, _) in batch {
                let result = match &mut answers {
                    Ok(answers) => answers.remove(partition),
                    Err(error) => Some(Err(error.clone())),
                };
                let result = result.unwrap_or_else(|| Err(unanswered(partition)));
                results.insert(partition.clone(), result);
            }
        }
        results
    }
}

/// The reassignments in a ListPartitionReassignments response.
pub fn listed(reply: &Reply) -> Result<BTreeMap<TopicPartition, OngoingReassignment>, ClientError> {
    let response = reply.decode(ListPartitionReassignmentsResponse::decode)?;
    ClientError::check(response.error_code, response.error_message.as_deref())?;
    let mut ongoing = BTreeMap::new();
    for topic in response.topics {
        let name: Arc<str> = Arc::from(topic.name.as_ref());
        for entry in topic.partitions {
            let partition = TopicPartition::new(Arc::clone(&name), entry.partition_index);
            let reassignment = OngoingReassignment {
                replicas: entry.replicas,
                adding: entry.adding_replicas,
                removing: entry.removing_replicas,
            };
            ongoing.insert(partition, reassignment);
        }
    }
    Ok(ongoing)
}

fn topics(changes: &[Change]) -> Vec<ReassignableTopic<'static>> {
    let entries = changes.iter().map(|(partition, replicas)| {
        let entry = ReassignablePartition {
            partition_index: partition.partition.0,
            replicas: replicas.clone(),
            ..ReassignablePartition::default()
        };
        (partition, entry)
    });
    let topics = by_topic(entries).map(|(name, partitions)| ReassignableTopic {
        name: name.to_owned().into(),
        partitions,
        ..ReassignableTopic::default()
    });
    topics.collect()
}

fn altered(reply: &Reply) -> Result<PartitionResults<()>, ClientError> {
    let response = reply.decode(AlterPartitionReassignmentsResponse::decode)?;
    ClientError::check(response.error_code, response.error_message.as_deref())?;
    let mut results = PartitionResults::new();
    for topic in &response.responses {
        let name: Arc<str> = Arc::from(topic.name.as_ref());
        for answer in &topic.partitions {
            let result = ClientError::check(answer.error_code, answer.error_message.as_deref());
            let partition = TopicPartition::new(Arc::clone(&name), answer.partition_index);
            results.insert(partition, result);
        }
    }
    Ok(results)
}

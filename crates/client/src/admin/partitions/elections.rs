//! Elections of partition leaders.

use std::{fmt, sync::Arc};

use ottla_protocol::messages::{
    ElectLeadersRequest, ElectLeadersResponse, elect_leaders_request::TopicPartitions,
};
use ottla_types::TopicPartition;

use super::{
    PartitionResults,
    requests::{PARTITIONS_PER_REQUEST, by_topic},
};
use crate::{Admin, ClientError, Reply};

/// The kind of a leader election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ElectionType {
    /// Makes the first replica the leader, if it is in sync.
    Preferred,
    /// Gives a partition without a leader any live replica as its leader. Records may be lost.
    Unclean,
}

impl fmt::Display for ElectionType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Preferred => "PREFERRED",
            Self::Unclean => "UNCLEAN",
        })
    }
}

impl Admin {
    /// Elects the leaders of `partitions`. One that needs no election has the error
    /// `ELECTION_NOT_NEEDED`. `None` stands for all partitions that need one.
    ///
    /// # Errors
    /// If a request as a whole fails: as [`Admin::brokers`].
    pub async fn elect_leaders(
        &self,
        kind: ElectionType,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<PartitionResults<()>, ClientError> {
        let Some(partitions) = partitions else {
            return self.elect(kind, None).await;
        };
        let mut partitions = partitions.to_vec();
        partitions.sort_unstable();
        partitions.dedup();
        let mut results = PartitionResults::new();
        for batch in partitions.chunks(PARTITIONS_PER_REQUEST) {
            results.extend(self.elect(kind, Some(topics(batch))).await?);
        }
        Ok(results)
    }

    async fn elect(
        &self,
        kind: ElectionType,
        topic_partitions: Option<Vec<TopicPartitions<'static>>>,
    ) -> Result<PartitionResults<()>, ClientError> {
        let request = ElectLeadersRequest {
            election_type: i8::from(kind == ElectionType::Unclean),
            topic_partitions,
            timeout_ms: self.timeout_ms(),
            ..ElectLeadersRequest::default()
        };
        self.call_node(None, "electLeaders", request, elected).await
    }
}

fn topics(partitions: &[TopicPartition]) -> Vec<TopicPartitions<'static>> {
    let indexes = partitions.iter().map(|it| (it, it.partition.0));
    let topics = by_topic(indexes).map(|(name, partitions)| TopicPartitions {
        topic: name.to_owned().into(),
        partitions,
        ..TopicPartitions::default()
    });
    topics.collect()
}

fn elected(reply: &Reply) -> Result<PartitionResults<()>, ClientError> {
    let response = reply.decode(ElectLeadersResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    let mut results = PartitionResults::new();
    for topic in &response.replica_election_results {
        let name: Arc<str> = Arc::from(topic.topic.as_ref());
        for answer in &topic.partition_result {
            let result = ClientError::check(answer.error_code, answer.error_message.as_deref());
            let partition = TopicPartition::new(Arc::clone(&name), answer.partition_id);
            results.insert(partition, result);
        }
    }
    Ok(results)
}

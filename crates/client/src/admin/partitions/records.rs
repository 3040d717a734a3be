//! Deletion of the oldest records of partitions.

use std::sync::Arc;

use ottla_protocol::messages::{
    DeleteRecordsRequest, DeleteRecordsResponse,
    delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic},
};
use ottla_types::TopicPartition;

use super::{
    PartitionResults,
    leaders::{Answers, LeaderCall},
    requests::by_topic,
};
use crate::{Admin, ClientError, Connection};

const DELETE_RECORDS: LeaderCall = LeaderCall {
    name: "deleteRecords",
    api: "DELETE_RECORDS",
    logger: "org.apache.kafka.clients.admin.internals.DeleteRecordsHandler",
    waits_for_topics: true,
};

impl Admin {
    /// Deletes the records before the given offset in each partition; -1 stands for the high
    /// watermark. Returns the new first offset of each partition, or its error.
    ///
    /// A partition that does not exist or has no leader fails with [`ClientError::Timeout`], after
    /// the API timeout.
    pub async fn delete_records(&self, before: &[(TopicPartition, i64)]) -> PartitionResults<i64> {
        self.delete_as(DELETE_RECORDS, before).await
    }

    /// Like [`Self::delete_records`], for a caller that expects refusals. They are not logged.
    pub(crate) async fn try_delete_records(
        &self,
        before: &[(TopicPartition, i64)],
    ) -> PartitionResults<i64> {
        let call = LeaderCall {
            logger: "",
            ..DELETE_RECORDS
        };
        self.delete_as(call, before).await
    }

    async fn delete_as(
        &self,
        call: LeaderCall,
        before: &[(TopicPartition, i64)],
    ) -> PartitionResults<i64> {
        let timeout_ms = self.timeout_ms();
        let partitions = before.iter().cloned().collect();
        self.ask_partition_leaders(call, partitions, move |leader, batch| {
            delete(leader, batch, timeout_ms)
        })
        .await
    }
}

async fn delete(
    leader: Arc<Connection>,
    batch: Vec<(TopicPartition, i64)>,
    timeout_ms: i32,
) -> Result<Answers<i64>, ClientError> {
    let reply = leader.call(&request(&batch, timeout_ms)).await?;
    let mut answers = Answers::new();
    for topic in reply.decode(DeleteRecordsResponse::decode)?.topics {
        let name: Arc<str> = Arc::from(topic.name.as_ref());
        for answer in topic.partitions {
            let partition = TopicPartition::new(Arc::clone(&name), answer.partition_index);
            let result = ClientError::check(answer.error_code, None);
            answers.push((partition, result.map(|()| answer.low_watermark)));
        }
    }
    Ok(answers)
}

fn request(batch: &[(TopicPartition, i64)], timeout_ms: i32) -> DeleteRecordsRequest<'_> {
    let entries = batch.iter().map(|(partition, offset)| {
        let entry = DeleteRecordsPartition {
            partition_index: partition.partition.0,
            offset: *offset,
            ..DeleteRecordsPartition::default()
        };
        (partition, entry)
    });
    let topics = by_topic(entries).map(|(name, partitions)| DeleteRecordsTopic {
        name: name.into(),
        partitions,
        ..DeleteRecordsTopic::default()
    });
    DeleteRecordsRequest {
        topics: topics.collect(),
        timeout_ms,
        ..DeleteRecordsRequest::default()
    }
}

//! Where an instance has begun to read each partition.
//!
//! With `auto.offset.reset=latest`, Kafka's consumer starts at the end of any partition without a committed offset. That would skip records
//! in a partition that is newer than the subscription, and after a rebalance that comes before the first commit.

use std::collections::BTreeMap;

use ottla_client::{
    ClientError, Consumer, OffsetAndMetadata, OffsetSpec, PartitionBatches, TopicPartition, Uuid,
};

use super::reader::Offsets;
use crate::{
    error::{Result, refusal},
    topics::Counts,
};

#[derive(Debug, Default)]
pub(super) struct Starts {
    /// The partition counts at the time of the subscription. `None` unless the instance is a member that starts at `latest`.
    pub(super) counts: Option<Counts>,
    /// The offset of the first fetch from each partition, and the id of the topic that it was from.
    fetched: BTreeMap<TopicPartition, (i64, Option<Uuid>)>,
}

impl Starts {
    pub(super) fn note_fetch(&mut self, consumer: &Consumer, batches: &PartitionBatches) {
        let partition = batches.partition();
        let id = consumer.topic_id(&partition.topic);
        if self.fetched.get(partition).is_none_or(|it| it.1 != id) {
            self.fetched.insert(partition.clone(), (batches.from(), id));
        }
    }

    pub(super) fn note_seek(&mut self, partition: &TopicPartition) {
        self.fetched.remove(partition);
    }

    /// Fails if the client's offsets are those of a deleted topic. They would skip records of its successor.
    pub(super) fn check_commit(&self, consumer: &Consumer, offsets: &Offsets) -> Result<()> {
        match offsets.keys().find(|it| self.is_replaced(consumer, it)) {
            Some(partition) => Err(refusal!(
                ILLEGAL_STATE,
                "Topic {} was deleted and created again since the last read of {partition}. Read again before you commit",
                partition.topic
            )),
            None => Ok(()),
        }
    }

    fn is_replaced(&self, consumer: &Consumer, partition: &TopicPartition) -> bool {
        let read = self.fetched.get(partition).and_then(|it| it.1);
        read.zip(consumer.topic_id(&partition.topic))
            .is_some_and(|(read, current)| read != current)
    }

    /// Moves to the beginning of those `assigned` partitions that are newer than the subscription, unless the group has an offset.
    pub(super) async fn begin(
        &self,
        consumer: &mut Consumer,
        assigned: &[TopicPartition],
    ) -> std::result::Result<(), ClientError> {
        let Some(counts) = &self.counts else {
            return Ok(());
        };
        let is_new = |it: &&TopicPartition| {
            let count = counts.get(&it.topic).copied().unwrap_or(0);
            usize::try_from(it.partition.0).is_ok_and(|index| index >= count)
        };
        let new = Vec::from_iter(assigned.iter().filter(is_new).cloned());
        if new.is_empty() {
            return Ok(());
        }
        // If the lookup fails, records are repeated and none is skipped.
        for partition in &new {
            consumer.seek_to(partition, OffsetSpec::Earliest);
        }
        for (partition, committed) in consumer.committed(&new).await? {
            consumer.seek(&partition, committed.offset);
        }
        Ok(())
    }

    /// The starts of those `revoked` partitions for which the group has no offset. Their next owner must begin there.
    pub(super) async fn uncommitted(
        &self,
        consumer: &Consumer,
        revoked: &[TopicPartition],
    ) -> std::result::Result<Offsets, ClientError> {
        if self.counts.is_none() {
            return Ok(Offsets::new());
        }
        let committed = consumer.committed(revoked).await?;
        let start = |partition: &TopicPartition| match self.fetched.get(partition) {
            Some(_) if self.is_replaced(consumer, partition) => Some(0),
            Some((offset, _)) => Some(*offset),
            None => consumer.position(partition),
        };
        let lacking = revoked.iter().filter(|it| !committed.contains_key(it));
        Ok(lacking
            .filter_map(|it| Some((it.clone(), OffsetAndMetadata::new(start(it)?))))
            .collect())
    }
}

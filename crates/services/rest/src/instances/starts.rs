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
    /// The partitions that the group has assigned, and that have not been read or sought since, with the group's offset at that time.
    /// Their last owner may still commit.
    untouched: BTreeMap<TopicPartition, Option<i64>>,
}

impl Starts {
    /// Takes note of `fetched`, and leaves out the partitions in which the group has moved on since their assignment.
    pub(super) async fn admit(
        &mut self,
        consumer: &mut Consumer,
        mut fetched: Vec<PartitionBatches>,
    ) -> std::result::Result<Vec<PartitionBatches>, ClientError> {
        let partitions = fetched.iter().map(PartitionBatches::partition);
        let late = self
            .late_commits(consumer, Vec::from_iter(partitions))
            .await
            .inspect_err(|_| {
                fetched
                    .iter()
                    .for_each(|it| consumer.seek(it.partition(), it.from()));
            })?;
        fetched.retain(|batches| {
            self.untouched.remove(batches.partition());
            let later = late
                .get(batches.partition())
                .filter(|it| it.offset > batches.from());
            later
                .inspect(|it| consumer.seek(batches.partition(), it.offset))
                .is_none()
        });
        fetched.iter().for_each(|it| self.note_fetch(consumer, it));
        Ok(fetched)
    }

    /// The offsets that the group has stored for the untouched ones of `partitions` since their assignment.
    async fn late_commits(
        &self,
        consumer: &Consumer,
        partitions: Vec<&TopicPartition>,
    ) -> std::result::Result<Offsets, ClientError> {
        let untouched = partitions
            .into_iter()
            .filter(|it| self.untouched.contains_key(it));
        let untouched = Vec::from_iter(untouched.cloned());
        if untouched.is_empty() {
            return Ok(Offsets::new());
        }
        let mut committed = consumer.committed(&untouched).await?;
        committed.retain(|partition, it| self.untouched.get(partition) != Some(&Some(it.offset)));
        Ok(committed)
    }

    /// Removes from `positions` the partitions in which a commit would undo a late commit.
    pub(super) async fn current(
        &self,
        consumer: &Consumer,
        mut positions: Offsets,
    ) -> std::result::Result<Offsets, ClientError> {
        let late = self
            .late_commits(consumer, Vec::from_iter(positions.keys()))
            .await?;
        positions.retain(|partition, _| !late.contains_key(partition));
        Ok(positions)
    }

    /// The id of the topic from which `partition` was fetched.
    pub(super) fn topic_id(&self, partition: &TopicPartition) -> Option<Uuid> {
        let (_, id) = self.fetched.get(partition)?;
        *id
    }

    fn note_fetch(&mut self, consumer: &Consumer, batches: &PartitionBatches) {
        let partition = batches.partition();
        let id = consumer.topic_id(&partition.topic);
        if self.fetched.get(partition).is_none_or(|it| it.1 != id) {
            self.fetched.insert(partition.clone(), (batches.from(), id));
        }
    }

    pub(super) fn note_seek(&mut self, partition: &TopicPartition) {
        self.fetched.remove(partition);
        self.untouched.remove(partition);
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
        self.topic_id(partition)
            .zip(consumer.topic_id(&partition.topic))
            .is_some_and(|(read, current)| read != current)
    }

    /// Moves to the beginning of those `assigned` partitions that are newer than the subscription, unless the group has an offset.
    pub(super) async fn begin(
        &mut self,
        consumer: &mut Consumer,
        assigned: &[TopicPartition],
    ) -> std::result::Result<(), ClientError> {
        let is_new = |it: &&TopicPartition| {
            self.counts.as_ref().is_some_and(|counts| {
                let count = counts.get(&it.topic).copied().unwrap_or(0);
                usize::try_from(it.partition.0).is_ok_and(|index| index >= count)
            })
        };
        let new = Vec::from_iter(assigned.iter().filter(is_new));
        // If the lookup fails, records are repeated and none is skipped.
        for partition in &new {
            consumer.seek_to(partition, OffsetSpec::Earliest);
        }
        self.untouched.retain(|it, _| !assigned.contains(it));
        let committed = consumer.committed(assigned).await?;
        let offset = |partition: &TopicPartition| committed.get(partition).map(|it| it.offset);
        self.untouched
            .extend(assigned.iter().map(|it| (it.clone(), offset(it))));
        for partition in new {
            if let Some(offset) = offset(partition) {
                consumer.seek(partition, offset);
            }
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

//! Carries a [`Plan`] out.

use std::{collections::BTreeSet, time::Duration};

use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use ottla_client::relay::writer::{self, Writer};
use ottla_client::{Admin, AlterConfig, ConfigResource, TopicPartition};
use ottla_records::{Decompressor, any_batches};
use ottla_tiering::StoreError;

use super::{
    Plan,
    batches::{BlockReader, Object, Piece, prepare},
    groups::GroupPlan,
    origin::{Fact, IN_PROGRESS, Origin, SOURCE, hash},
    partition::PartitionPlan,
    plan::TopicPlan,
    quotas,
    target::own_settings,
};
use crate::{Context, Error, archive::corrupt};

const CONCURRENT_PARTITIONS: usize = 8;
/// The most failed groups that the origin of a topic has room for.
const MAX_FAILED_GROUPS: usize = 500;
const READ_ATTEMPTS: u32 = 4;

/// The progress of a run.
#[derive(Clone, Copy, Debug)]
pub enum Event<'a> {
    /// This many more bytes of [`Plan::size`] are done.
    Copied(u64),
    /// A read of the bucket has begun.
    ReadStarted,
    /// A read of the bucket has ended.
    ReadEnded,
    /// The partition waits until the cluster has uploaded more of it.
    Waiting(&'a TopicPartition),
    /// The partition has all its records.
    Finished(&'a TopicPartition),
}

/// The result of a run. `Display` shows it to the user.
#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// The topics that are restored and accept producers.
    pub topics: Vec<String>,
    /// The failures. Their topics stay closed to producers until another run finishes them.
    pub failures: Vec<Error>,
    /// The number of transactions that got an abort marker in a partition, also in place of another marker.
    pub aborted_transactions: u64,
    /// The number of ACLs that were created.
    pub acls: usize,
    /// The number of users, clients and addresses whose quotas were set.
    pub quotas: usize,
    /// The number of groups whose offsets were set.
    pub groups: usize,
    /// The plan's sentence about missing records.
    pub(super) loss: String,
}

/// The copy of one partition.
struct PartitionCopy<'a> {
    plan: &'a Plan,
    topic: &'a TopicPlan,
    name: &'a TopicPartition,
    writer: Writer<'a>,
    /// The number of abort markers that were written.
    aborted: u64,
    report: &'a dyn Fn(Event<'_>),
}

impl Plan {
    /// Restores into the cluster of `admin`. A topic that fails does not stop the others.
    ///
    /// # Errors
    /// When the plan has obstacles, or the ids, the ACLs, the groups' settings or a topic cannot be set up.
    /// No records are written then.
    pub async fn run(&self, admin: &Admin, report: &dyn Fn(Event<'_>)) -> Result<Summary, Error> {
        if self.has_obstacles() {
            return Err(Error::new("The plan has obstacles. Nothing was changed."));
        }
        self.effects.prepare(admin).await?;
        for topic in &self.topics {
            create(admin, topic).await?;
        }
        self.effects.tidy(admin).await?;
        let mut summary = Summary {
            acls: self.effects.acls.new.len(),
            loss: self.loss(),
            ..Summary::default()
        };
        let copied = self.copy_all(admin, report, &mut summary).await;
        let mut failed_groups = Vec::new();
        for group in &self.effects.groups {
            match group.commit(admin, &copied).await {
                Ok(count) => summary.groups += usize::from(count > 0),
                Err(error) => {
                    summary.failures.push(error);
                    failed_groups.push(group);
                }
            }
        }
        for topic in self.topics.iter().filter(|it| copied.contains(&*it.name)) {
            match finish(admin, &topic.name, &failed_groups).await {
                Ok(is_open) => summary.topics.extend(is_open.then(|| topic.name.clone())),
                Err(error) => summary.failures.push(error),
            }
        }
        // Quotas come last, since they might throttle the restore.
        quotas::set_all(admin, &self.effects, &mut summary).await;
        Ok(summary)
    }

    /// Returns the topics that have all their records.
    async fn copy_all(
        &self,
        admin: &Admin,
        report: &dyn Fn(Event<'_>),
        summary: &mut Summary,
    ) -> BTreeSet<&str> {
        let mut work = Vec::new();
        for topic in &self.topics {
            work.extend(
                topic
                    .partition_names()
                    .map(|(name, plan)| (topic, name, plan)),
            );
        }
        // Chunks come first, since a source that is still running prunes them.
        work.sort_by_key(|it| {
            it.2.pieces
                .iter()
                .any(|it| matches!(it.object, Object::Segment(_)))
        });
        let client = &writer::client(admin);
        let copies = stream::iter(&work).map(async |(topic, name, partition)| {
            let copy = async {
                let writer = Writer::open(client, name.clone(), partition.offsets.clone()).await?;
                let copy = PartitionCopy {
                    plan: self,
                    topic,
                    name,
                    writer,
                    aborted: 0,
                    report,
                };
                copy.run(partition).await
            };
            (name, Box::pin(copy).await)
        });
        let mut copies = copies.buffer_unordered(CONCURRENT_PARTITIONS);
        let mut copied = BTreeSet::from_iter(self.topics.iter().map(|it| &*it.name));
        while let Some((name, result)) = copies.next().await {
            match result {
                Ok(aborted) => {
                    report(Event::Finished(name));
                    summary.aborted_transactions += aborted;
                }
                Err(error) => {
                    copied.remove(&*name.topic);
                    summary
                        .failures
                        .push(error.reworded(format!("{name}: {error}")));
                }
            }
        }
        copied
    }
}

impl TopicPlan {
    fn partition_names(&self) -> impl Iterator<Item = (TopicPartition, &PartitionPlan)> {
        let partitions = (0..).zip(&self.partitions);
        partitions.map(|(index, plan)| (TopicPartition::new(&*self.name, index), plan))
    }
}

async fn create(admin: &Admin, topic: &TopicPlan) -> Result<(), Error> {
    if topic.is_resumed {
        let settings = topic.settings.iter();
        let changes = Vec::from_iter(settings.map(|(key, value)| AlterConfig::set(key, value)));
        return alter(admin, &topic.name, &changes).await;
    }
    let created = admin.create_topics(&[topic.new_topic()]).await;
    let created = created.and_then(|all| all.into_iter().try_for_each(|it| it.result));
    created.context_at(admin, format_args!("create the topic {}", topic.name))
}

/// Opens a topic that has its records, and returns true. If one of the `failed` groups has offsets in it, it stays closed,
/// and records the groups that are left for the next run.
async fn finish(admin: &Admin, topic: &str, failed: &[&GroupPlan]) -> Result<bool, Error> {
    let failed = failed
        .iter()
        .filter(|group| group.offsets.keys().any(|it| *it.topic == *topic));
    let failed = BTreeSet::from_iter(failed.map(|it| hash(&it.id)));
    if failed.is_empty() {
        alter(admin, topic, &[AlterConfig::delete(IN_PROGRESS)]).await?;
        return Ok(true);
    }
    let origin = own_settings(admin, topic)
        .await?
        .get(SOURCE)
        .and_then(|it| Origin::parse(it));
    if let Some(mut origin) = origin.filter(|_| failed.len() <= MAX_FAILED_GROUPS) {
        origin.facts.insert(Fact::OffsetsSet);
        origin.failed_groups = failed;
        alter(
            admin,
            topic,
            &[AlterConfig::set(SOURCE, origin.to_string())],
        )
        .await?;
    }
    Ok(false)
}

pub(super) async fn alter(
    admin: &Admin,
    topic: &str,
    changes: &[AlterConfig],
) -> Result<(), Error> {
    let altered = admin
        .alter_configs(&ConfigResource::topic(topic), changes)
        .await;
    altered.context_at(admin, format_args!("change the settings of {topic}"))
}

impl PartitionCopy<'_> {
    /// Returns the number of transactions that were aborted.
    async fn run(mut self, partition: &PartitionPlan) -> Result<u64, Error> {
        let mut previous_end = partition.offsets.start;
        for piece in &partition.pieces {
            let start = piece.offsets.start;
            // The gap may have had the marker of a transaction. The producer's next marker must not commit it.
            if previous_end < start && self.writer.end() <= start {
                self.aborted += self.writer.abort_open(start).await?;
            }
            previous_end = piece.offsets.end;
            let reason = piece
                .segment_id()
                .and_then(|it| partition.unreadable.get(&it));
            if let Some(reason) = reason.filter(|_| self.writer.end() < piece.offsets.end) {
                return Err(piece.unreadable(&corrupt(reason)).at(&self.plan.source));
            }
            let done = self.copy(piece).await?;
            (self.report)(Event::Copied(piece.size().saturating_sub(done)));
        }
        self.writer.fill_to(partition.offsets.end).await?;
        self.aborted += self.writer.abort_open(i64::MAX).await?;
        if partition.offsets.is_empty() {
            self.writer.move_start().await?;
        }
        Ok(self.aborted)
    }

    /// Returns the number of bytes that it has reported.
    async fn copy(&mut self, piece: &Piece) -> Result<u64, Error> {
        if piece.offsets.end <= self.writer.end() {
            return Ok(0);
        }
        let unreadable = |error| piece.unreadable(&error).at(&self.plan.source);
        let mut reader = BlockReader::new(&self.plan.source, piece);
        let (mut decompressor, mut done) = (Decompressor::new(), 0);
        while let Some(block) = next_block(&mut reader, self.report)
            .await
            .map_err(unreadable)?
        {
            for batch in any_batches(&block) {
                let batch = batch.map_err(corrupt);
                let prepared = batch.and_then(|it| prepare(&it, &piece.offsets, &mut decompressor));
                if let Some(batch) = prepared.map_err(unreadable)? {
                    let marker = self.plan.unfinished.revoke(&batch).map_err(unreadable)?;
                    let (end, is_revoked) = (self.writer.end(), marker.is_some());
                    self.writer.add(marker.unwrap_or(batch)).await?;
                    self.aborted += u64::from(is_revoked && self.writer.end() > end);
                }
            }
            let bytes = (block.len() as u64).min(piece.size() - done);
            done += bytes;
            (self.report)(Event::Copied(bytes));
            if let Some(segment_bytes) = self.topic.tiered_segment_bytes {
                let on_wait = || (self.report)(Event::Waiting(self.name));
                self.writer.wait_for_uploads(segment_bytes, on_wait).await?;
            }
        }
        Ok(done)
    }
}

async fn next_block(
    reader: &mut BlockReader<'_>,
    report: &dyn Fn(Event<'_>),
) -> Result<Option<Bytes>, StoreError> {
    report(Event::ReadStarted);
    let mut result = reader.next().await;
    for attempt in 1..READ_ATTEMPTS {
        if result.as_ref().is_err_and(|it| !super::is_of_object(it)) {
            tokio::time::sleep(Duration::from_secs(attempt.into())).await;
            result = reader.next().await;
        }
    }
    report(Event::ReadEnded);
    result
}

//! Reads `__remote_log_metadata` as a client, without a group.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
};

use ottla_client::{
    Admin, ClientError, ConsumerConfig, Decompressor, ErrorCode, PartitionBatches,
    relay::{BatchFetcher, Failure, TailOptions, Tailed, TopicTail},
};
use ottla_tiering::{Catalogue, METADATA_TOPIC, RemoteLog, SegmentState, metadata_partition};
use ottla_types::{PartitionIndex, Saturate, TopicId, Uuid};

use super::report::sentence;

/// The catalogue, and the limits of what is known about it.
#[derive(Debug, Default)]
pub(super) struct View {
    pub(super) catalogue: Catalogue,
    /// The number of partitions of the topic.
    pub(super) partition_count: i32,
    /// Its partitions that were not read to their end, each with the reason.
    pub(super) unread: BTreeMap<i32, String>,
    /// The time at which each unfinished deletion first started.
    pub(super) deleting_since: BTreeMap<Uuid, i64>,
    /// The segments whose deletion has finished since the first reading; `None` during that reading.
    pub(super) just_deleted: Option<BTreeSet<Uuid>>,
}

impl View {
    /// Whether all records about the partition were read.
    pub(super) fn knows(&self, topic: TopicId, partition: PartitionIndex) -> bool {
        let index = metadata_partition(topic, partition, self.partition_count);
        !self.unread.contains_key(&index.0)
    }

    /// The partitions with segments whose records were all read.
    pub(super) fn readable(&self) -> impl Iterator<Item = ((TopicId, PartitionIndex), &RemoteLog)> {
        let all = self.catalogue.partitions();
        all.filter(|((topic, partition), _)| self.knows(*topic, *partition))
    }

    fn apply_all(&mut self, batches: &PartitionBatches) -> Result<(), ClientError> {
        let mut result = Ok(());
        batches.for_each(&mut Decompressor::new(), |consumed| {
            let record = consumed.record;
            let Err(problem) = self.apply(record.value, record.timestamp) else {
                return ControlFlow::Continue(());
            };
            let text = format!(
                "The record at offset {} is not understood: {problem}.",
                record.offset
            );
            result = Err(ClientError::Records(text.into()));
            ControlFlow::Break(())
        })?;
        result
    }

    /// Applies a record that was written at `timestamp`. The error says why it is not understood.
    pub(super) fn apply(&mut self, value: Option<&[u8]>, timestamp: i64) -> Result<(), String> {
        let value = value.ok_or("it has no value")?;
        let Some(change) = self.catalogue.apply(value).map_err(|it| it.to_string())? else {
            return Ok(());
        };
        if change.state == SegmentState::DeleteStarted {
            self.deleting_since.entry(change.id).or_insert(timestamp);
        } else if change.state == SegmentState::DeleteFinished {
            self.deleting_since.remove(&change.id);
            if let Some(deleted) = &mut self.just_deleted {
                deleted.insert(change.id);
            }
        }
        Ok(())
    }
}

pub(super) struct CatalogueReader {
    tail: TopicTail,
    has_begun: bool,
    pub(super) view: View,
}

impl CatalogueReader {
    /// Reads the topic up to its present end. The error is a sentence.
    pub(super) async fn open(admin: &Admin) -> Result<Self, String> {
        let connector = admin.cluster().connector().clone();
        let fetcher = BatchFetcher::new(connector, ConsumerConfig::default());
        let mut reader = Self {
            tail: TopicTail::new(fetcher, METADATA_TOPIC, TailOptions::default()),
            has_begun: false,
            view: View::default(),
        };
        reader.catch_up().await?;
        reader.view.just_deleted = Some(BTreeSet::new());
        Ok(reader)
    }

    /// Reads the records that were written before this call. A partition that fails stays unread. The error is a
    /// sentence, and means that no partition can be relied on.
    pub(super) async fn catch_up(&mut self) -> Result<(), String> {
        let read = self.read_to_end().await;
        let reason = match read {
            Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
                return Err(format!(
                    "The cluster has no topic {METADATA_TOPIC}. It has never had a tiered topic, or has lost its catalogue."
                ));
            }
            Err(error) => sentence(&error),
            Ok(()) => match self.view.unread.values().next() {
                Some(reason) if self.view.unread.len() >= self.view.partition_count.saturate() => {
                    reason.clone()
                }
                _ => return Ok(()),
            },
        };
        Err(format!("{METADATA_TOPIC} was not read: {reason}"))
    }

    async fn read_to_end(&mut self) -> Result<(), Failure> {
        let read = self.tail.read_partitions(|_, step| match step {
            Tailed::Batches(batches) => self.view.apply_all(batches),
            Tailed::Restart if std::mem::replace(&mut self.has_begun, true) => {
                let text = "The topic was deleted and created again during the audit.";
                Err(ClientError::api_with(
                    ErrorCode::INCONSISTENT_TOPIC_ID,
                    Some(text),
                ))
            }
            Tailed::Restart => Ok(()),
        });
        for (index, failure) in read.await? {
            self.tail.exclude(index);
            self.view.unread.insert(index, sentence(&failure));
        }
        self.view.partition_count = self.tail.partition_count();
        Ok(())
    }
}

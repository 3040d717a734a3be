//! The loop that polls, commits and prints the events.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
    time::Duration,
};

use ottla_client::{
    ClientError, Consumer, ConsumerEvent, Decompressor, ErrorCode, OffsetAndMetadata,
    PartitionBatches, TopicPartition,
};
use serde_json::{Value, json};

use crate::{
    args::argparse::Matches,
    io::Sink,
    java::java_map::partition_order,
    shared::verifiable::{emit, record_data},
};

const POLL_LIMIT: Duration = Duration::from_secs(60);

/// A fetched record.
struct Entry<'a> {
    partition: &'a TopicPartition,
    offset: i64,
    /// The fields of its `record_data` event, with `--verbose`.
    data: Option<Box<Value>>,
}

pub(super) struct Member<'a> {
    consumer: Consumer,
    out: &'a Sink,
    max_poll_records: usize,
    is_verbose: bool,
    commits: bool,
    /// The number of records until `--max-messages` is reached.
    remaining: usize,
    /// The partitions that were reported as assigned, and not as revoked.
    owned: BTreeSet<TopicPartition>,
    /// The offsets after the records that were reported, until the result of their commit is.
    uncommitted: BTreeMap<TopicPartition, OffsetAndMetadata>,
}

impl<'a> Member<'a> {
    pub(super) fn new(
        consumer: Consumer,
        max_poll_records: usize,
        matches: &Matches,
        out: &'a Sink,
    ) -> Self {
        let limit = matches.integer("--max-messages").unwrap_or(-1);
        Self {
            consumer,
            out,
            max_poll_records,
            is_verbose: matches.has("--verbose"),
            commits: !matches.has("--enable-autocommit"),
            remaining: usize::try_from(limit).unwrap_or(usize::MAX),
            owned: BTreeSet::new(),
            uncommitted: BTreeMap::new(),
        }
    }

    /// Consumes until `--max-messages` is reached, or the output fails. It can be cancelled before [`close`](Self::close).
    pub(super) async fn consume(&mut self) -> Result<(), ClientError> {
        let mut decompressor = Decompressor::new();
        while self.remaining > 0 && !self.out.has_lost_text() {
            match self.consumer.poll_event(POLL_LIMIT).await? {
                ConsumerEvent::Records(fetched) => {
                    self.process(&fetched, &mut decompressor).await?
                }
                ConsumerEvent::Assigned(partitions) => {
                    self.print_partitions("partitions_assigned", &partitions);
                    self.owned.extend(partitions);
                }
                ConsumerEvent::Revoking(partitions) | ConsumerEvent::Lost(partitions) => {
                    self.print_partitions("partitions_revoked", &partitions);
                    for partition in &partitions {
                        self.owned.remove(partition);
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Repeats a commit that was cancelled, and leaves the group.
    pub(super) async fn close(mut self) {
        if let Err(error) = self.commit().await {
            self.print_committed(Some(&error));
        }
        if !self.owned.is_empty() {
            self.print_partitions("partitions_revoked", &self.owned);
        }
        self.consumer.close().await;
    }

    /// Reports and commits the records in portions of `max.poll.records`. The consumer's positions move only
    /// past those portions.
    async fn process(
        &mut self,
        fetched: &[PartitionBatches],
        decompressor: &mut Decompressor,
    ) -> Result<(), ClientError> {
        let mut entries = Vec::new();
        let read = fetched.iter().try_for_each(|batches| {
            let partition = batches.partition();
            batches.for_each(decompressor, |consumed| {
                let data = || Box::new(record_data(partition, &consumed.record));
                entries.push(Entry {
                    partition,
                    offset: consumed.record.offset.0,
                    data: self.is_verbose.then(data),
                });
                ControlFlow::Continue(())
            })
        });
        if read.is_err() {
            for batches in fetched {
                self.consumer.seek(batches.partition(), batches.from());
            }
            return read;
        }
        let mut rest = entries.as_slice();
        while !rest.is_empty() && self.remaining > 0 {
            let (portion, later) = rest.split_at(rest.len().min(self.max_poll_records));
            self.report(portion);
            if self.out.has_lost_text() {
                self.uncommitted.clear();
                break;
            }
            self.commit().await?;
            rest = later;
        }
        for unread in rest.iter().rev() {
            self.consumer.seek(unread.partition, unread.offset);
        }
        Ok(())
    }

    fn report(&mut self, portion: &[Entry<'_>]) {
        let groups = portion.chunk_by(|a, b| a.partition == b.partition);
        let groups: BTreeMap<_, _> = groups
            .filter_map(|it| Some((it.first()?.partition, it)))
            .collect();
        let mut summaries = Vec::new();
        for partition in &partition_order(groups.keys().copied().cloned()) {
            let all = groups.get(partition).copied().unwrap_or_default();
            let (entries, _) = all.split_at(all.len().min(self.remaining));
            let (Some(first), Some(last)) = (entries.first(), entries.last()) else {
                continue;
            };
            self.remaining -= entries.len();
            for data in entries.iter().filter_map(|entry| entry.data.as_deref()) {
                emit(self.out, "record_data", data.clone());
            }
            summaries.push(json!({
                "topic": *partition.topic,
                "partition": partition.partition.0,
                "count": entries.len(),
                "minOffset": first.offset,
                "maxOffset": last.offset,
            }));
            if self.commits {
                let next = OffsetAndMetadata::new(last.offset.saturating_add(1));
                self.uncommitted.insert(partition.clone(), next);
            }
        }
        let fields = json!({ "count": portion.len(), "partitions": summaries });
        emit(self.out, "records_consumed", fields);
    }

    /// Commits the reported records, and prints the result. Fails only if another member has taken over the
    /// instance id.
    async fn commit(&mut self) -> Result<(), ClientError> {
        if self.uncommitted.is_empty() {
            return Ok(());
        }
        let results = self.consumer.commit_offsets(&self.uncommitted).await;
        let result: Result<(), _> = results.and_then(|all| all.into_values().collect());
        let code = result.as_ref().err().and_then(ClientError::code);
        if code == Some(ErrorCode::FENCED_INSTANCE_ID) {
            self.uncommitted.clear();
            return result;
        }
        self.print_committed(result.as_ref().err());
        self.uncommitted.clear();
        Ok(())
    }

    fn print_committed(&self, error: Option<&ClientError>) {
        let partitions = partition_order(self.uncommitted.keys().cloned());
        let offsets = partitions.iter().map(|partition| {
            json!({
                "topic": *partition.topic,
                "partition": partition.partition.0,
                "offset": self.uncommitted.get(partition).map(|it| it.offset),
            })
        });
        let offsets: Value = offsets.collect();
        let fields = match error {
            None => json!({ "offsets": offsets, "success": true }),
            Some(error) => {
                json!({ "offsets": offsets, "error": error.to_string(), "success": false })
            }
        };
        emit(self.out, "offsets_committed", fields);
    }

    fn print_partitions<'p>(&self, name: &str, all: impl IntoIterator<Item = &'p TopicPartition>) {
        let object =
            |it: &TopicPartition| json!({ "topic": *it.topic, "partition": it.partition.0 });
        let partitions: Value = all.into_iter().map(object).collect();
        emit(self.out, name, json!({ "partitions": partitions }));
    }
}

//! `--verify`: reads both sides, and compares their records.

use std::{
    collections::{BTreeMap, VecDeque},
    ops::Range,
    sync::Arc,
    time::Duration,
};

use futures_util::{StreamExt as _, stream};
use ottla_client::{
    Admin, ConsumerConfig, Decompressor, ErrorCode, Isolation, OffsetSpec, PartitionBatches,
    TopicPartition,
    relay::{BatchFetcher, PartitionReader, writer::patiently},
};
use ottla_records::{AnyBatch, BatchError, RecordView};
use ottla_types::{
    Saturate,
    text::{by_count, counted},
};
use xxhash_rust::xxh3::{Xxh3, xxh3_128};

use super::{Switch, Tool, losses};
use crate::{Context as _, Failure, State, TopicStatus, copy::RISK_ACCEPTED};

const CONCURRENT_PARTITIONS: usize = 4;
/// The most keys of a partition whose last value may be waited for.
const MAX_PENDING_KEYS: usize = 2_000_000;

/// Fetches the batches of one partition in order.
pub(super) struct Reader<'a> {
    fetcher: &'a BatchFetcher,
    partition: TopicPartition,
    metadata: Option<Arc<ottla_client::ClusterMetadata>>,
    offsets: Range<i64>,
    /// The log start to which the reader has skipped; `None` if deleted records are an error.
    floor: Option<i64>,
}

/// The treatment of records that are deleted during a comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Deleted<'a> {
    Fail,
    /// Also skips these sorted ranges, which the copy is known to lack. The source may be unreadable there.
    Skip(&'a [(i64, i64)]),
}

/// A fetcher for [`Reader`].
pub(super) fn fetcher(cluster: &Admin, isolation: Isolation) -> BatchFetcher {
    let config = ConsumerConfig {
        isolation,
        fetch_max_wait: Duration::ZERO,
        ..ConsumerConfig::default()
    };
    BatchFetcher::new(cluster.cluster().connector().clone(), config)
}

impl<'a> Reader<'a> {
    pub(super) const fn new(
        fetcher: &'a BatchFetcher,
        partition: TopicPartition,
        offsets: Range<i64>,
    ) -> Self {
        Self {
            fetcher,
            partition,
            metadata: None,
            offsets,
            floor: None,
        }
    }

    /// The next batches; `None` at the end.
    pub(super) async fn next(&mut self) -> Result<Option<PartitionBatches>, Failure> {
        while !self.offsets.is_empty() {
            let action = format!("read {} at offset {}", self.partition, self.offsets.start);
            let read = patiently()
                .run_mut(Failure::is_transient, async || self.fetch().await)
                .await;
            if let Some(batches) = read.context(&action)? {
                return Ok(Some(batches));
            }
        }
        Ok(None)
    }

    /// `None` after skipping deleted records.
    async fn fetch(&mut self) -> Result<Option<PartitionBatches>, Failure> {
        let (fetcher, topics) = (self.fetcher, [Arc::clone(&self.partition.topic)]);
        let metadata = match self.metadata.take() {
            Some(metadata) => metadata,
            None => fetcher.metadata(&topics).await.at(fetcher.endpoint())?,
        };
        let reader = PartitionReader::new(fetcher, &metadata, &self.partition, None)?;
        let read = reader.read(self.offsets.start).await;
        if read.as_ref().err().and_then(Failure::code) == Some(ErrorCode::OFFSET_OUT_OF_RANGE)
            && self.floor.is_some()
            && let Some(start) = reader.offset(OffsetSpec::Earliest).await?
            && start > self.offsets.start
        {
            (self.offsets.start, self.floor) = (start, Some(start));
            return Ok(None);
        }
        let (batches, next) = read?;
        self.offsets.start = next;
        self.metadata = Some(metadata);
        Ok(Some(batches))
    }
}

/// The facts by which a record is compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Digest {
    offset: i64,
    /// The hash of its timestamp, key, value and headers.
    content: u128,
    key: u128,
    /// Whether `read_committed` shows it.
    is_visible: bool,
    is_tombstone: bool,
}

impl Digest {
    /// The digests of a batch's records. A malformed batch counts as one record, which is compared by its bytes.
    fn all(
        batch: &AnyBatch<'_>,
        is_visible: bool,
        decompressor: &mut Decompressor,
    ) -> Result<Vec<Self>, BatchError> {
        match (batch.checked_records(decompressor), batch) {
            (Err(error), AnyBatch::V2(unread)) if batch.is_malformed(error) => {
                let content = xxh3_128(unread.payload());
                Ok(vec![Self {
                    offset: unread.last_offset().0,
                    content,
                    key: content,
                    is_visible,
                    is_tombstone: false,
                }])
            }
            (records, _) => records?.map(|it| Ok(Self::of(&it?, is_visible))).collect(),
        }
    }

    fn of(record: &RecordView<'_>, is_visible: bool) -> Self {
        let mut hash = Xxh3::new();
        hash.update(&record.timestamp.to_be_bytes());
        let headers = record.headers.flat_map(|it| [Some(it.key), it.value]);
        for field in [record.key, record.value].into_iter().chain(headers) {
            hash.update(
                &field
                    .map_or(u64::MAX, |it| it.len().saturate())
                    .to_be_bytes(),
            );
            hash.update(field.unwrap_or_default());
        }
        Self {
            offset: record.offset.0,
            content: hash.digest128(),
            key: xxh3_128(record.key.unwrap_or_default()),
            is_visible,
            is_tombstone: record.value.is_none(),
        }
    }
}

/// The records of one side, without transaction markers. Their effect shows in [`Digest::is_visible`].
struct Digests<'a> {
    reader: Reader<'a>,
    offsets: Range<i64>,
    lost: &'a [(i64, i64)],
    ready: VecDeque<Digest>,
}

impl Digests<'_> {
    /// The first offset from `offset` on that is not lost.
    fn after_lost(&self, offset: i64) -> i64 {
        self.lost.iter().fold(
            offset,
            |next, &(start, end)| if start <= next { next.max(end) } else { next },
        )
    }

    async fn peek(&mut self) -> Result<Option<Digest>, Failure> {
        while self.ready.is_empty() {
            self.reader.offsets.start = self.after_lost(self.reader.offsets.start);
            let Some(batches) = self.reader.next().await? else {
                break;
            };
            let mut next = batches.from();
            let (action, mut decompressor) = (
                format!("decode {}", batches.partition()),
                Decompressor::new(),
            );
            for batch in batches.batches() {
                if self.after_lost(next) > next {
                    self.reader.offsets.start = next;
                    break;
                }
                let (batch, is_visible) = batch.context(&action)?;
                batch.check_crc().context(&action)?;
                next = next.max(batch.header().last_offset().next().0);
                if matches!(batch, AnyBatch::V2(it) if it.is_control()) {
                    continue;
                }
                let digests = Digest::all(&batch, is_visible, &mut decompressor);
                for digest in digests.context(&action)? {
                    if (batches.from().max(self.offsets.start)..self.offsets.end)
                        .contains(&digest.offset)
                        && self.after_lost(digest.offset) == digest.offset
                    {
                        self.ready.push_back(digest);
                    }
                }
            }
        }
        Ok(self.ready.front().copied())
    }
}

/// A difference between two sides. They are equal before `offset`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Difference {
    offset: i64,
    pub(super) text: String,
}

/// The decision about two sequences of records. No I/O.
#[derive(Debug, Default)]
struct Judge {
    is_compacted: bool,
    equal: u64,
    /// Of each key whose last value only one side has: its offset, and whether that side is the source.
    pending: BTreeMap<u128, (i64, bool)>,
}

impl Judge {
    /// Takes the records of both sides at one offset. Returns the difference, if there is one.
    fn take(&mut self, source: Option<Digest>, copy: Option<Digest>) -> Option<Difference> {
        let record = source.or(copy)?;
        let offset = record.offset;
        if record.is_visible {
            self.pending.remove(&record.key);
        }
        match (source, copy) {
            (Some(a), Some(b)) if a == b => self.equal += 1,
            (Some(a), Some(b)) if a.content == b.content => {
                let text = format!("the record at offset {offset} is aborted on one side only");
                return Some(Difference { offset, text });
            }
            (Some(_), Some(_)) => {
                let text = format!("the records at offset {offset} differ");
                return Some(Difference { offset, text });
            }
            _ if !self.is_compacted => return Some(one_sided(record.offset, source.is_some())),
            _ if record.is_visible && !record.is_tombstone => {
                self.pending
                    .insert(record.key, (record.offset, source.is_some()));
            }
            _ => {}
        }
        None
    }

    fn finish(&self) -> Option<Difference> {
        self.pending
            .values()
            .min()
            .map(|(offset, is_source)| one_sided(*offset, *is_source))
    }
}

fn one_sided(offset: i64, is_source: bool) -> Difference {
    let side = if is_source { "source" } else { "copy" };
    let text = format!("only the {side} has the record at offset {offset}");
    Difference { offset, text }
}

/// Compares `offsets` of two partitions. For a compacted one, `later` has the ends up to which each side may replace a value.
/// Returns the number of equal records, or the first difference.
pub(super) async fn compare(
    sides: [(&BatchFetcher, TopicPartition); 2],
    offsets: Range<i64>,
    later: Option<[i64; 2]>,
    deleted: Deleted<'_>,
) -> Result<Result<u64, Difference>, Failure> {
    let mut ends = later.unwrap_or([offsets.end; 2]).into_iter();
    let (floor, lost) = match deleted {
        Deleted::Fail => (None, &[][..]),
        Deleted::Skip(lost) => (Some(0), lost),
    };
    let [mut source, mut copy] = sides.map(|(fetcher, partition)| {
        let offsets = offsets.start..ends.next().unwrap_or(offsets.end);
        let mut reader = Reader::new(fetcher, partition, offsets.clone());
        reader.floor = floor;
        Digests {
            reader,
            offsets,
            lost,
            ready: VecDeque::new(),
        }
    });
    let mut judge = Judge {
        is_compacted: later.is_some(),
        ..Judge::default()
    };
    loop {
        let (a, b) = (source.peek().await?, copy.peek().await?);
        let Some(offset) = a.iter().chain(&b).map(|it| it.offset).min() else {
            break;
        };
        let (a, b) = (
            source.ready.pop_front_if(|it| it.offset == offset),
            copy.ready.pop_front_if(|it| it.offset == offset),
        );
        if Some(offset) < source.reader.floor.max(copy.reader.floor) {
            judge.pending.clear();
        } else if offset < offsets.end {
            if let Some(mut difference) = judge.take(a, b) {
                let earlier = judge.finish().map(|it| it.offset);
                difference.offset = earlier.unwrap_or(difference.offset);
                return Ok(Err(difference));
            }
        } else if judge.pending.is_empty() {
            break;
        } else {
            for record in a.iter().chain(&b).filter(|it| it.is_visible) {
                judge.pending.remove(&record.key);
            }
        }
        if judge.pending.len() > MAX_PENDING_KEYS {
            return Err(Failure::new(format!(
                "More than {MAX_PENDING_KEYS} keys are compacted on one side only."
            )));
        }
    }
    Ok(judge.finish().map_or(Ok(judge.equal), Err))
}

/// The log start and the last stable offset of each partition.
pub(super) async fn ranges(
    cluster: &Admin,
    partitions: &[TopicPartition],
) -> Result<BTreeMap<TopicPartition, Range<i64>>, Failure> {
    let ask = async |spec| {
        cluster
            .list_offsets(partitions, spec, Isolation::ReadCommitted)
            .await
            .context_at(cluster, "read the offsets")
    };
    let (starts, ends) = (
        ask(OffsetSpec::Earliest).await?,
        ask(OffsetSpec::Latest).await?,
    );
    Ok(starts
        .into_iter()
        .zip(ends)
        .map(|((partition, start), (_, end))| (partition, start..end))
        .collect())
}

/// The number of `offsets` that lie in the sorted ranges `lost`, which may overlap.
fn count_within(lost: &[(i64, i64)], offsets: &Range<i64>) -> i64 {
    let (mut count, mut next) = (0, offsets.start);
    for &(start, end) in lost {
        count += (end.min(offsets.end) - start.max(next)).max(0);
        next = next.max(end);
    }
    count
}

async fn is_compacted(cluster: &Admin, topic: &str) -> Result<bool, Failure> {
    let resource = [ottla_client::ConfigResource::topic(topic)];
    let mut results = (cluster.describe_config_keys(&resource, &["cleanup.policy"])).await;
    let entries = results
        .pop()
        .transpose()
        .context_at(cluster, "read its settings")?;
    let mut values = entries.into_iter().flatten().filter_map(|it| it.value);
    Ok(values.any(|it| it.contains("compact")))
}

impl Tool<'_> {
    /// Lowers the offset of each partition of `topic` in `shared` to the first record that `source` is not seen to have.
    ///
    /// Leader epochs cannot tell this, since a cluster that was restored from older files uses its epochs again. Records
    /// before the log start of the source count as shared only if the link follows that.
    pub(super) async fn confirm_shared(
        &self,
        source: &Admin,
        topic: &str,
        mut shared: Vec<i64>,
        follows_start: bool,
    ) -> Result<Vec<i64>, Failure> {
        let claimed = (0..).zip(&shared).filter(|it| *it.1 > 0);
        let partitions = Vec::from_iter(claimed.map(|it| TopicPartition::new(topic, it.0)));
        let fetchers = [source, &self.target].map(|it| fetcher(it, Isolation::ReadCommitted));
        let (is_compacted, theirs, ours) = tokio::try_join!(
            is_compacted(&self.target, topic),
            ranges(source, &partitions),
            ranges(&self.target, &partitions)
        )?;
        let pairs = theirs.into_values().zip(ours);
        for (end, (theirs, (partition, ours))) in shared.iter_mut().filter(|it| **it > 0).zip(pairs)
        {
            if !follows_start && theirs.start > ours.start {
                *end = 0;
            }
            let deleted = if follows_start {
                Deleted::Skip(&[])
            } else {
                Deleted::Fail
            };
            *end = (*end).min(theirs.end).min(ours.end);
            let sides = [0, 1].map(|side| (&fetchers[side], partition.clone()));
            let later = is_compacted.then_some([theirs.end, ours.end]);
            if let Err(first) =
                compare(sides, theirs.start.max(ours.start)..*end, later, deleted).await?
            {
                *end = first.offset;
            }
        }
        Ok(shared)
    }

    /// Compares the records that both sides have of the selected topics, up to their forks.
    ///
    /// # Errors
    /// When a partition differs or could not be compared, or the source has records beyond a fork.
    pub async fn verify(&self, options: &Switch) -> Result<(), Failure> {
        let (topics, (source, _)) = (self.select(options).await?, self.source(options).await?);
        let fetchers = [&source, &self.target].map(|it| fetcher(it, Isolation::ReadCommitted));
        let mut failed = 0;
        for topic in &topics {
            let name = &topic.name;
            match self
                .verify_topic(&source, &fetchers, (name, topic.state == State::Stopped))
                .await
            {
                Ok(0) => {}
                Ok(_) => failed += 1,
                Err(failure) => {
                    self.say(format_args!("{name}: not compared. {failure}"));
                    failed += 1;
                }
            }
        }
        let late = self.late(&source, options).await;
        let late = late.and_then(|it| losses::check_none(&it.spans));
        if let (Err(failure), 1..) = (&late, failed) {
            self.say(failure);
        }
        match failed {
            0 => late,
            _ => Err(Failure::new(format!(
                "{failed} of {} {} not compared.",
                counted(topics.len(), "topic"),
                by_count(failed, "differs, or was", "differ, or were")
            ))),
        }
    }

    /// Whether an operator has turned off the guard against missed deletions in any partition.
    pub(super) fn may_lack_deletions(&self, topic: &TopicStatus) -> bool {
        let records = self.store.read();
        records.binding(&topic.name).is_some_and(|binding| {
            topic
                .partitions
                .iter()
                .any(|it| records.caught_up(&binding.run, it.index) == Some(RISK_ACCEPTED))
        })
    }

    /// Compares the `topics` that may lack deletions. Returns a sentence for each that is not found equal.
    pub(super) async fn verify_deletions(
        &self,
        source: &Admin,
        topics: &[&TopicStatus],
    ) -> Vec<String> {
        let mut obstacles = Vec::new();
        for topic in topics.iter().filter(|it| self.may_lack_deletions(it)) {
            let name = &topic.name;
            self.say(format_args!(
                "{name}: may have missed deletions, so its records are compared."
            ));
            let fetchers = [source, &self.target].map(|it| fetcher(it, Isolation::ReadCommitted));
            match self.verify_topic(source, &fetchers, (name, false)).await {
                Ok(0) => {}
                Ok(_) => obstacles.push(format!(
                    "{name}: The copy differs from the source. To copy it again, delete it here, and run --recover."
                )),
                Err(failure) => obstacles.push(format!("{name}: It was not compared. {failure}")),
            }
        }
        obstacles
    }

    /// Returns the number of partitions that differ.
    async fn verify_topic(
        &self,
        source: &Admin,
        fetchers: &[BatchFetcher; 2],
        (name, is_stopped): (&str, bool),
    ) -> Result<usize, Failure> {
        let binding = self.store.read().binding(name).cloned();
        let binding = binding.ok_or_else(|| Failure::new("The link has not begun to copy it."))?;
        let names = [Arc::from(name)];
        let (theirs, ours) = tokio::try_join!(
            async { source.describe_partitions(&names).await.at(source) },
            async {
                self.target
                    .describe_partitions(&names)
                    .await
                    .at(&self.target)
            }
        )
        .context("describe it")?;
        let theirs = theirs
            .topics
            .get(name)
            .filter(|it| it.id.to_string() == binding.source_id);
        let theirs = theirs.ok_or_else(|| {
            Failure::new("The source does not have the topic that it is a copy of.")
        })?;
        let fork = self.store.read().fork(&binding.run).cloned();
        let count = fork.as_ref().map_or_else(
            || ours.topics.get(name).map_or(0, |it| it.partitions.len()),
            |it| it.ends.len(),
        );
        if count == 0
            || theirs.partitions.len() < count
            || theirs.partitions.len() > count && !is_stopped
        {
            return Err(Failure::new(format!(
                "It has {} here, and {} at the source.",
                counted(count, "partition"),
                theirs.partitions.len()
            )));
        }
        let is_compacted = is_compacted(source, name).await?;
        let partitions = Vec::from_iter(
            (0..)
                .take(count)
                .map(|index| TopicPartition::new(name, index)),
        );
        let (ours, theirs) = (
            ranges(&self.target, &partitions).await?,
            ranges(source, &partitions).await?,
        );
        // A transaction whose records are deleted holds back only the source's last stable offset.
        let ends = source.list_offsets(&partitions, OffsetSpec::Latest, Isolation::ReadUncommitted);
        let (fork, ends) = (&fork, &ends.await.context_at(source, "read the offsets")?);
        let run = &binding.run;
        let all = ours.into_iter().zip(theirs).enumerate().map(
            |(index, ((partition, ours), (_, theirs)))| async move {
                let limit = fork
                    .as_ref()
                    .and_then(|it| it.ends.get(index))
                    .copied()
                    .unwrap_or(i64::MAX);
                let offsets = ours.start.max(theirs.start)..ours.end.min(theirs.end).min(limit);
                let sides = [0, 1].map(|side| (&fetchers[side], partition.clone()));
                let lost = self.store.read().lost(run, partition.partition.0);
                let mut outcome = compare(
                    sides,
                    offsets.clone(),
                    is_compacted.then_some([theirs.end, ours.end]),
                    Deleted::Skip(&lost),
                )
                .await?;
                let offset = ends.get(&partition).copied().unwrap_or(theirs.end);
                if ours.end.min(limit) > offset {
                    let text =
                        format!("the copy has offsets from {offset} on, which the source lacks");
                    outcome = outcome.and(Err(Difference { offset, text }));
                }
                let unread = count_within(&lost, &offsets)
                    + (theirs.end - offsets.end).max(0)
                    + (ours.start.min(theirs.end) - theirs.start).max(0);
                Ok::<_, Failure>((partition, outcome, unread))
            },
        );
        let (mut results, mut totals) =
            (stream::iter(all).buffered(CONCURRENT_PARTITIONS), (0, 0, 0));
        while let Some((partition, outcome, unread)) = results.next().await.transpose()? {
            totals.2 += unread;
            match outcome {
                Ok(equal) => totals.1 += equal,
                Err(difference) => {
                    totals.0 += 1;
                    self.say(format_args!("{partition}: {}.", difference.text));
                }
            }
        }
        if let (0, equal, unread) = totals {
            self.say(format_args!(
                "{name}: {}",
                equality(equal, unread, is_stopped)
            ));
        }
        Ok(totals.0)
    }
}

/// The report about a topic without differences.
fn equality(equal: u64, unread: i64, is_stopped: bool) -> String {
    let part = if is_stopped { " before the switch" } else { "" };
    let verb = by_count(equal, "is", "are");
    let text = format!("{}{part} {verb} equal.", counted(equal, "record"));
    if unread == 0 {
        return text;
    }
    let verb = by_count(unread, "was", "were");
    format!(
        "{text} The source has {} outside the copy, which {verb} not compared.",
        counted(unread, "offset")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The verdict on two logs. A word is a key and a value, a key alone is a tombstone, and `-` is a removed record.
    fn judge(is_compacted: bool, source: &str, copy: &str) -> Option<Difference> {
        let digest = |offset, word: &str| {
            (word != "-").then(|| Digest {
                offset,
                content: xxh3_128(word.as_bytes()),
                key: word.as_bytes()[0].into(),
                is_visible: true,
                is_tombstone: word.len() == 1,
            })
        };
        let mut judge = Judge {
            is_compacted,
            ..Judge::default()
        };
        let mut pairs = (0..).zip(source.split(' ').zip(copy.split(' ')));
        let first =
            pairs.find_map(|(offset, (a, b))| judge.take(digest(offset, a), digest(offset, b)));
        first.or_else(|| judge.finish())
    }

    #[test]
    fn compaction_explains_only_records_that_were_replaced() {
        assert_eq!(judge(true, "- b1 a2 - -", "a1 b1 a2 c1 c"), None);
        assert_eq!(judge(true, "- - b1", "a1 - b1"), Some(one_sided(0, false)));
        assert_eq!(judge(true, "a1 b1", "a1 -"), Some(one_sided(1, true)));
        assert_eq!(judge(false, "- a2", "a1 a2"), Some(one_sided(0, false)));
        assert!(judge(true, "a1", "a2").unwrap().text.contains("differ"));
    }
}

//! Finds the records and the guarantees that a topic of this cluster would lose by following the source.

use std::collections::BTreeMap;

use ottla_client::{
    Admin, ConfigEntry, ConfigResource, Isolation, OffsetSpec, TopicMetadata, TopicPartition,
    admin::OffsetQuery,
};

use super::{Tool, losses::Span};
use crate::{
    Context as _, Failure, Settings,
    guarantees::{self, Lowered, POLICY, RETENTION_LIMITS, TIERING},
    sync::settings::{TOPICS_PER_REQUEST, is_followed},
};

/// The name of a topic, and its metadata here and at the source.
pub(super) type Pair<'a> = (&'a str, &'a TopicMetadata, &'a TopicMetadata);

/// The comparison of one topic with its source.
#[derive(Debug, Default)]
pub(super) struct History {
    /// The offsets before the source's log start, unless they are `expired`.
    pub(super) older: Vec<Span>,
    /// Such offsets whose records are all past this topic's own `retention.ms`.
    pub(super) expired: Vec<Span>,
    /// The settings in which the source guarantees less.
    lowered: Vec<Lowered>,
    /// This topic's settings.
    pub(super) settings: Vec<ConfigEntry>,
}

impl History {
    /// The limits of retention and compaction that are higher here.
    pub(super) fn longer(&self) -> impl Iterator<Item = &Lowered> {
        self.lowered.iter().filter(|it| it.is_limit())
    }

    /// Whether the topic has, or is set to keep, records that the source does not.
    pub(super) fn is_longer(&self) -> bool {
        !self.older.is_empty() || self.longer().next().is_some()
    }

    /// The settings that a link with `settings` lowers.
    pub(super) fn lowered_by<'a>(
        &'a self,
        settings: &'a Settings,
    ) -> impl Iterator<Item = &'a Lowered> {
        let all = self.lowered.iter();
        all.filter(|it| it.key != TIERING && is_followed(settings, &it.key))
    }

    /// Whether the source's `cleanup.policy` would remove records that this topic's keeps.
    pub(super) fn changes_policy(&self, settings: &Settings) -> bool {
        self.lowered_by(settings).any(|it| it.key == POLICY)
    }

    /// Whether the topic can become a copy and keep its history in place.
    pub(super) fn can_stay(&self, settings: &Settings) -> bool {
        // Kafka Streams shortens its repartition topics only by DeleteRecords. Their copies must follow that, or fill the disk.
        let has_limit = |key| guarantees::retention(&self.settings, key).is_some();
        let would_grow = settings.follows_start
            && !self.older.is_empty()
            && self.longer().next().is_none()
            && !RETENTION_LIMITS.into_iter().any(has_limit);
        !would_grow && !self.changes_policy(settings)
    }
}

/// All settings of each of `topics`.
pub(super) async fn settings_of(
    cluster: &Admin,
    topics: &[&str],
) -> Result<Vec<Vec<ConfigEntry>>, Failure> {
    let mut all = Vec::new();
    for batch in topics.chunks(TOPICS_PER_REQUEST) {
        let resources = Vec::from_iter(batch.iter().map(|it| ConfigResource::topic(*it)));
        let described = cluster.describe_each_config(&resources, false).await;
        for (name, entries) in batch.iter().zip(described) {
            all.push(entries.context_at(cluster, format_args!("read the settings of {name}"))?);
        }
    }
    Ok(all)
}

/// The first `count` partitions of a topic.
pub(super) fn partitions_of(name: &str, count: usize) -> impl Iterator<Item = TopicPartition> {
    (0..)
        .take(count)
        .map(move |index| TopicPartition::new(name, index))
}

/// The log starts or the high watermarks.
pub(super) async fn offsets(
    cluster: &Admin,
    partitions: &[TopicPartition],
    spec: OffsetSpec,
) -> Result<BTreeMap<TopicPartition, i64>, Failure> {
    if partitions.is_empty() {
        return Ok(BTreeMap::new());
    }
    let found = cluster.list_offsets(partitions, spec, Isolation::ReadUncommitted);
    found.await.context_at(cluster, "read the offsets")
}

/// The offsets that `cluster` has before the log starts of `other`.
pub(super) async fn older_than(
    cluster: &Admin,
    other: &Admin,
    topics: &[Pair<'_>],
) -> Result<Vec<Span>, Failure> {
    let partitions =
        Vec::from_iter(topics.iter().flat_map(|(name, a, b)| {
            partitions_of(name, a.partitions.len().min(b.partitions.len()))
        }));
    let (starts, ends, others) = tokio::try_join!(
        offsets(cluster, &partitions, OffsetSpec::Earliest),
        offsets(cluster, &partitions, OffsetSpec::Latest),
        offsets(other, &partitions, OffsetSpec::Earliest)
    )?;
    let older = starts.into_iter().filter_map(|(partition, start)| {
        let end = *others.get(&partition)?.min(ends.get(&partition)?);
        (start < end).then_some((partition, start..end))
    });
    Ok(older.collect())
}

impl Tool<'_> {
    /// The history of each of `topics`.
    pub(super) async fn histories(
        &self,
        source: &Admin,
        topics: &[Pair<'_>],
    ) -> Result<Vec<History>, Failure> {
        let names = Vec::from_iter(topics.iter().map(|it| it.0));
        let (ours, theirs, older) = tokio::try_join!(
            settings_of(&self.target, &names),
            settings_of(source, &names),
            Box::pin(older_than(&self.target, source, topics))
        )?;
        let retained = self
            .first_retained(older.iter().map(|it| &it.0), (&names, &ours))
            .await?;
        let histories = ours
            .into_iter()
            .zip(theirs)
            .map(|(settings, theirs)| History {
                lowered: guarantees::lowered(&settings, &theirs),
                settings,
                ..History::default()
            });
        let mut histories = BTreeMap::from_iter(names.iter().copied().zip(histories));
        for span in older {
            let is_expired = retained.get(&span.0).is_some_and(|it| *it >= span.1.end);
            match histories.get_mut(&*span.0.topic) {
                Some(history) if is_expired => history.expired.push(span),
                Some(history) => history.older.push(span),
                None => {}
            }
        }
        Ok(names.iter().filter_map(|it| histories.remove(it)).collect())
    }

    /// The first offset within `retention.ms` of each of the `partitions` that has this limit. `topics` have `settings`.
    pub(super) async fn first_retained(
        &self,
        partitions: impl Iterator<Item = &TopicPartition>,
        (topics, settings): (&[&str], &[Vec<ConfigEntry>]),
    ) -> Result<BTreeMap<TopicPartition, i64>, Failure> {
        let (now, settings) = (
            (self.clock)(),
            BTreeMap::from_iter(topics.iter().copied().zip(settings)),
        );
        let queries = Vec::from_iter(partitions.filter_map(|partition| {
            let limit = guarantees::retention(settings.get(&*partition.topic)?, "retention.ms")?;
            (limit < now).then(|| (partition.clone(), OffsetQuery::Timestamp(now - limit)))
        }));
        let mut retained = BTreeMap::new();
        if !queries.is_empty() {
            let found = self
                .target
                .partition_offsets(&queries, Isolation::ReadUncommitted);
            for (partition, first) in found.await {
                let first =
                    first.context_at(&self.target, format_args!("search {partition} by time"))?;
                retained.insert(partition, first.map_or(i64::MAX, |it| it.offset));
            }
        }
        Ok(retained)
    }
}

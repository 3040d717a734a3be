//! The lag of groups: how far they are behind the ends of their partitions.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::{join, join_all};
use ottla_types::{ErrorCode, TopicPartition, text::counted};

use super::{
    coordinators::{GroupResults, left_out, take},
    description::GroupDescription,
    kinds::GroupKind,
    list::GroupListing,
    status::{GroupVerdict, Waiting},
    topics::{has_leader, partitions_in},
};
use crate::{Admin, ClientError, ClusterMetadata, Isolation, admin::OffsetQuery};

/// A group with the records that wait for it in each partition.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct GroupLag {
    /// The group, with its kind, state and members.
    pub group: GroupDescription,
    /// All partitions of the topics in which the group has an offset, and those that are assigned to a member.
    pub partitions: BTreeMap<TopicPartition, PartitionLag>,
    /// Whether the group also has offsets in topics that the caller may not describe.
    pub has_hidden_topics: bool,
    /// The group's status. [Offset differences](GroupPositions::offset_differences) have none.
    pub verdict: Option<GroupVerdict>,
}

/// The offsets of a group, and the ends of its partitions.
///
/// Their difference is not the group's lag, since it counts transaction markers, aborted records and topics that the group has
/// left. [`Admin::lags_at`] finds the lag.
#[derive(Clone, Debug)]
pub struct GroupPositions(GroupLag);

impl GroupPositions {
    /// The group, with its kind, state and members.
    #[must_use]
    pub const fn group(&self) -> &GroupDescription {
        &self.0.group
    }

    /// The partitions, in order.
    pub fn partitions(&self) -> impl Iterator<Item = &TopicPartition> {
        self.0.partitions.keys()
    }

    /// The end offsets minus the committed offsets, which Apache Kafka's tools print as lag.
    #[must_use]
    pub const fn offset_differences(&self) -> &GroupLag {
        &self.0
    }
}

/// The position of a group in one partition.
#[derive(Clone, Debug, Default)]
pub struct PartitionLag {
    /// The committed offset, or the start offset of a share group.
    pub committed: Option<i64>,
    /// The leader epoch that belongs to the committed offset.
    pub leader_epoch: Option<i32>,
    /// The end offset (high watermark) of the partition, unless there is an error.
    pub end: Option<i64>,
    /// The number of offsets from the first waiting record to the end. It is 0 if no record waits, and absent in a topic that the
    /// group has left. For a share group it is the coordinator's count of the records that remain. A streams group without a
    /// committed offset lags by the whole partition, since Kafka Streams starts at the beginning.
    pub lag: Option<i64>,
    /// The reason why the end offset or the lag is not known, such as `LEADER_NOT_AVAILABLE`.
    pub error: Option<ClientError>,
    /// The first waiting record. If the brokers do not report it, the lag counts from the committed offset.
    pub waiting: Waiting,
}

impl PartitionLag {
    /// Whether records may be waiting that [`lag`](Self::lag) does not count.
    #[must_use]
    pub fn is_unknown(&self) -> bool {
        self.lag.is_none()
            && self.end != Some(0)
            && matches!(self.waiting, Waiting::Unknown | Waiting::MaybeUnsubscribed)
    }

    /// The offset of the first waiting record, if one may wait. Unless [`waiting`](Self::waiting) names the record, this is the
    /// lowest offset that it can have.
    #[must_use]
    pub fn next_offset(&self) -> Option<i64> {
        match self.waiting {
            Waiting::Record(offset) => Some(offset),
            Waiting::Unknown if self.lag != Some(0) => {
                let end = self.end?;
                let start = self.committed.or_else(|| Some(end - self.lag?));
                Some(start.unwrap_or(0)).filter(|it| *it < end)
            }
            _ => None,
        }
    }

    fn correct(&mut self, waiting: Waiting) {
        self.waiting = waiting;
        self.lag = match waiting {
            Waiting::Nothing => self.lag.map(|_| 0),
            Waiting::Unsubscribed | Waiting::MaybeUnsubscribed => None,
            Waiting::Record(offset) => self.end.map(|end| end.saturating_sub(offset).max(0)),
            Waiting::Unknown => self.lag,
        };
    }
}

impl GroupLag {
    /// A group with positions that the caller has read itself.
    #[doc(hidden)]
    #[must_use]
    pub const fn new(
        group: GroupDescription,
        partitions: BTreeMap<TopicPartition, PartitionLag>,
    ) -> Self {
        Self {
            group,
            partitions,
            has_hidden_topics: false,
            verdict: None,
        }
    }

    /// Adds the missing partitions of the topics in which the group has offsets. librdkafka commits only the partitions
    /// from which it has received records.
    fn add_uncommitted(&mut self, metadata: &ClusterMetadata) {
        let committed = self
            .partitions
            .iter()
            .filter(|(_, it)| it.committed.is_some());
        for topic in BTreeSet::from_iter(committed.map(|(id, _)| id.topic.clone())) {
            // The error of a topic is reported with its committed partitions.
            for it in partitions_in(metadata, &topic).unwrap_or_default() {
                self.partitions
                    .entry(TopicPartition::new(topic.clone(), it.index))
                    .or_default();
            }
        }
    }

    /// The sum of the lags that are known, or `None` if none is. A negative lag counts as 0.
    #[must_use]
    pub fn total(&self) -> Option<i64> {
        let lags = self.partitions.values().filter_map(|it| it.lag);
        lags.map(|lag| lag.max(0)).reduce(i64::saturating_add)
    }

    /// The number of partitions that [`total`](Self::total) leaves out: those without a committed offset or a
    /// leader. A partition that never had a record has no lag, and is not counted. Hidden topics count as one partition.
    #[must_use]
    pub fn unknown_partitions(&self) -> usize {
        let all = self.partitions.values();
        all.filter(|it| it.is_unknown()).count() + usize::from(self.has_hidden_topics)
    }

    /// The total as text: `2500`, `at least 2500; 11 partitions unknown`, or `unknown`.
    #[must_use]
    pub fn total_text(&self) -> String {
        match (self.total(), self.unknown_partitions()) {
            (total, 0) => total.unwrap_or(0).to_string(),
            (None, _) => "unknown".to_owned(),
            (Some(total), unknown) => {
                format!(
                    "at least {total}; {} unknown",
                    counted(unknown, "partition")
                )
            }
        }
    }
}

type Positions = BTreeMap<TopicPartition, PartitionLag>;

/// The partitions that a lag covers.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    /// Those with an offset or a member, as in Apache Kafka's tools.
    Own,
    WholeTopics,
}

impl Admin {
    /// The lag of groups of any kinds, as [`list_groups`](Self::list_groups) returns them.
    ///
    /// The number of requests does not grow with the number of partitions: each coordinator is
    /// asked about up to 1,000 groups at once, and each leader gets two ListOffsets requests.
    /// Partitions without a leader are not waited for.
    pub async fn group_lags(&self, groups: &[GroupListing]) -> GroupResults<GroupLag> {
        let positions = self.group_positions(groups, &BTreeSet::new()).await;
        self.lags_at(positions).await
    }

    /// Like [`group_lags`](Self::group_lags), for groups of one kind, which has the same meaning
    /// as in [`describe_groups`](Self::describe_groups).
    pub async fn group_lags_of(
        &self,
        kind: GroupKind,
        groups: &[String],
    ) -> GroupResults<GroupLag> {
        let positions = self
            .group_positions_of(kind, groups, &BTreeSet::new())
            .await;
        self.lags_at(positions).await
    }

    /// The lags and statuses of groups whose positions have just been read.
    pub async fn lags_at(&self, groups: GroupResults<GroupPositions>) -> GroupResults<GroupLag> {
        let (mut lags, mut results) = (Vec::new(), GroupResults::new());
        for (id, positions) in groups {
            match positions {
                Ok(GroupPositions(lag)) => lags.push(lag),
                Err(error) => _ = results.insert(id, Err(error)),
            }
        }
        let verdicts = Box::pin(self.judge_groups(&lags)).await;
        for (mut lag, verdict) in lags.into_iter().zip(verdicts) {
            for (id, position) in &mut lag.partitions {
                position.correct(verdict.waiting.get(id).copied().unwrap_or_default());
            }
            lag.has_hidden_topics = verdict.has_hidden_topics;
            lag.verdict = Some(verdict);
            results.insert(lag.group.id.clone(), Ok(lag));
        }
        results
    }

    /// The positions of groups of any kinds. Partitions that `absent` brokers lead count as leaderless.
    pub async fn group_positions(
        &self,
        groups: &[GroupListing],
        absent: &BTreeSet<i32>,
    ) -> GroupResults<GroupPositions> {
        let mut by_kind: BTreeMap<GroupKind, Vec<String>> = BTreeMap::new();
        for group in groups {
            let ids = by_kind.entry(group.kind).or_default();
            ids.push(group.id.clone());
        }
        let mut requests = Vec::new();
        for (kind, ids) in &by_kind {
            requests.push(self.positions(*kind, ids));
        }
        let lags = join_all(requests).await.into_iter().flatten().collect();
        self.measure(lags, Scope::WholeTopics, absent).await
    }

    /// Like [`group_positions`](Self::group_positions), for groups of one kind.
    pub async fn group_positions_of(
        &self,
        kind: GroupKind,
        groups: &[String],
        absent: &BTreeSet<i32>,
    ) -> GroupResults<GroupPositions> {
        let lags = self.positions(kind, groups).await;
        self.measure(lags, Scope::WholeTopics, absent).await
    }

    /// The positions that Apache Kafka's tools show. They leave out the partitions that have neither an offset nor a member.
    pub async fn own_group_positions(
        &self,
        kind: GroupKind,
        groups: &[String],
    ) -> GroupResults<GroupPositions> {
        let lags = self.positions(kind, groups).await;
        self.measure(lags, Scope::Own, &BTreeSet::new()).await
    }

    /// Adds the partitions that [`positions`](Self::positions) leaves out.
    pub(super) async fn with_whole_topics(
        &self,
        mut lag: GroupLag,
    ) -> Result<GroupLag, ClientError> {
        let topics = BTreeSet::from_iter(lag.partitions.keys().map(|it| &*it.topic));
        let metadata = self.topic_metadata(&topics).await?;
        lag.add_uncommitted(&metadata);
        Ok(lag)
    }

    /// The groups with their own offsets, but without end offsets.
    pub(super) async fn positions(
        &self,
        kind: GroupKind,
        groups: &[String],
    ) -> GroupResults<GroupLag> {
        let described = self.describe_groups(kind, groups);
        let (described, mut positions) = join(described, self.own_offsets(kind, groups)).await;
        let mut lags = GroupResults::new();
        for (id, group) in described {
            let lag = group.and_then(|group| {
                let mut partitions = take(&mut positions, &id)?;
                for partition in group.members.iter().flat_map(|it| &it.assignment) {
                    partitions.entry(partition.clone()).or_default();
                }
                Ok(GroupLag::new(group, partitions))
            });
            lags.insert(id, lag);
        }
        lags
    }

    /// The committed offsets of groups, or the start offsets of share groups.
    pub(super) async fn own_offsets(
        &self,
        kind: GroupKind,
        groups: &[String],
    ) -> GroupResults<Positions> {
        if kind == GroupKind::Share {
            let groups = self.share_group_offsets(groups).await;
            return convert(groups, |offset| PartitionLag {
                committed: offset.start_offset,
                leader_epoch: offset.leader_epoch,
                lag: offset.lag,
                ..PartitionLag::default()
            });
        }
        convert(self.group_offsets(groups).await, |committed| PartitionLag {
            committed: Some(committed.offset),
            leader_epoch: committed.leader_epoch,
            ..PartitionLag::default()
        })
    }

    async fn measure(
        &self,
        mut lags: GroupResults<GroupLag>,
        scope: Scope,
        absent: &BTreeSet<i32>,
    ) -> GroupResults<GroupPositions> {
        let mut topics = BTreeSet::new();
        for lag in lags.values().flatten() {
            topics.extend(lag.partitions.keys().map(|it| &*it.topic));
        }
        let metadata = self.topic_metadata(&topics).await;
        if let (Scope::WholeTopics, Ok(metadata)) = (scope, &metadata) {
            lags.values_mut()
                .flatten()
                .for_each(|it| it.add_uncommitted(metadata));
        }
        let groups = lags.values().flatten();
        let partitions = groups.flat_map(|lag| lag.partitions.keys()).collect();
        let ends = self
            .log_offsets(&metadata, partitions, OffsetQuery::Latest, absent)
            .await;
        let streams = lags
            .values()
            .flatten()
            .filter(|lag| lag.group.kind == GroupKind::Streams);
        let unread = streams
            .flat_map(|lag| &lag.partitions)
            .filter(|(_, it)| it.committed.is_none());
        let unread = unread.map(|(partition, _)| partition).collect();
        let starts = self
            .log_offsets(&metadata, unread, OffsetQuery::Earliest, absent)
            .await;
        for lag in lags.values_mut().flatten() {
            for (partition, position) in &mut lag.partitions {
                match ends.get(partition) {
                    Some(Ok(end)) => position.end = Some(*end),
                    Some(Err(error)) => position.error = Some(error.clone()),
                    None => position.error = Some(left_out(partition)),
                }
                let next = match (lag.group.kind, position.committed, starts.get(partition)) {
                    (GroupKind::Share, ..) => continue,
                    (GroupKind::Streams, None, Some(Ok(start))) => Some(*start),
                    (GroupKind::Streams, None, Some(Err(error))) => {
                        position.error = Some(error.clone());
                        None
                    }
                    (_, committed, _) => committed,
                };
                let known = position.end.zip(next);
                position.lag = known.map(|(end, next)| end.saturating_sub(next));
            }
        }
        let lags = lags.into_iter();
        lags.map(|(id, it)| (id, it.map(GroupPositions))).collect()
    }

    /// The start or end offsets of `partitions`. Those without a leader fail at once.
    async fn log_offsets(
        &self,
        metadata: &Result<ClusterMetadata, ClientError>,
        partitions: BTreeSet<&TopicPartition>,
        query: OffsetQuery,
        absent: &BTreeSet<i32>,
    ) -> BTreeMap<TopicPartition, Result<i64, ClientError>> {
        let mut offsets = BTreeMap::new();
        let mut queries = Vec::new();
        for partition in partitions {
            let metadata = metadata.as_ref().map_err(Clone::clone);
            let known = metadata
                .as_ref()
                .ok()
                .and_then(|it| it.partition(&partition.topic, partition.partition.0));
            let is_absent = known.is_some_and(|it| absent.contains(&it.leader));
            let error = match metadata.and_then(|metadata| has_leader(metadata, partition)) {
                Ok(Some(true)) if !is_absent => {
                    queries.push((partition.clone(), query));
                    continue;
                }
                Ok(Some(_)) => ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE),
                Ok(None) => ClientError::api(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
                Err(error) => error,
            };
            offsets.insert(partition.clone(), Err(error));
        }
        let found = self.partition_offsets(&queries, Isolation::ReadUncommitted);
        for (partition, result) in found.await {
            if let Some(result) = result.transpose() {
                offsets.insert(partition, result.map(|found| found.offset));
            }
        }
        offsets
    }
}

fn convert<T>(
    groups: GroupResults<Vec<(TopicPartition, T)>>,
    position: impl Fn(T) -> PartitionLag,
) -> GroupResults<Positions> {
    let positions = |offsets: Vec<(TopicPartition, T)>| {
        let offsets = offsets.into_iter();
        offsets.map(|(key, it)| (key, position(it))).collect()
    };
    let groups = groups.into_iter();
    groups.map(|(id, it)| (id, it.map(positions))).collect()
}

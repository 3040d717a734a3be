//! The consumer: reads the records of partitions, alone or as a member of a group.

mod assignor;
mod batches;
mod config;
mod fetcher;
mod group;
pub(crate) mod offsets;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_types::{ErrorCode, LeaderEpoch, TopicPartition};
use tokio::time::{Instant, sleep};

pub use batches::{ConsumedRecord, PartitionBatches};
pub use config::{AutoOffsetReset, ConsumerConfig, Isolation, Subscription};
use fetcher::{Fetcher, Positions};
use group::Group;
use offsets::Lookups;

use crate::{ClientError, Cluster, ClusterMetadata, Connector, OffsetSpec, cluster::Topics};

/// The offset at which a partition is read next, or how to find it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Position {
    /// At the offset that the group has committed, which has to be looked up.
    Committed,
    /// At the first or last offset of the partition, which has to be looked up.
    Reset(OffsetSpec),
    /// At a known offset.
    At(Place),
}

/// An offset, with the epoch of the leader that wrote the record before it, if that is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    offset: i64,
    epoch: Option<LeaderEpoch>,
}

impl Place {
    const fn at(offset: i64) -> Self {
        Self {
            offset,
            epoch: None,
        }
    }
}

/// Reads the records of partitions.
///
/// Choose the partitions with [`assign`](Self::assign), or let a group share them out with
/// [`subscribe`](Self::subscribe). Then call [`poll`](Self::poll) again and again: it returns the
/// next records of each partition, and takes part in the group's rebalances.
#[derive(Debug)]
pub struct Consumer {
    cluster: Arc<Cluster>,
    config: ConsumerConfig,
    subscription: Option<Subscription>,
    positions: Positions,
    group: Option<Group>,
    fetcher: Fetcher,
    lookups: Lookups,
    metadata_due: Option<Instant>,
    commit_due: Option<Instant>,
}

impl Consumer {
    /// A consumer without partitions. Connects at the first [`poll`](Self::poll).
    #[must_use]
    pub fn new(client: impl Into<Connector>, config: ConsumerConfig) -> Self {
        let cluster = Arc::new(Cluster::new(client));
        let group = config
            .group_id
            .as_ref()
            .map(|_| Group::new(Arc::clone(&cluster), config.clone()));
        Self {
            fetcher: Fetcher::new(Arc::clone(&cluster), config.clone()),
            cluster,
            config,
            subscription: None,
            positions: BTreeMap::new(),
            group,
            lookups: Lookups::default(),
            metadata_due: None,
            commit_due: None,
        }
    }

    /// Subscribes to topics as a member of the configured group. The next [`poll`](Self::poll)
    /// joins the group, or fails if there is none.
    pub fn subscribe(&mut self, subscription: Subscription) {
        self.subscription = Some(subscription);
    }

    /// Reads exactly these partitions, whatever other consumers read. If a group is configured,
    /// reading starts at the offsets that the group has committed.
    pub fn assign(&mut self, partitions: impl IntoIterator<Item = TopicPartition>) {
        self.subscription = None;
        let start = self.start();
        self.positions = partitions
            .into_iter()
            .map(|partition| (partition, start))
            .collect();
    }

    /// The partitions that the consumer reads at present.
    pub fn assignment(&self) -> impl Iterator<Item = &TopicPartition> {
        self.positions.keys()
    }

    /// The offset at which `partition` is read next; `None` if the consumer does not read the
    /// partition, or has not looked the offset up yet.
    #[must_use]
    pub fn position(&self, partition: &TopicPartition) -> Option<i64> {
        match self.positions.get(partition)? {
            Position::At(place) => Some(place.offset),
            Position::Committed | Position::Reset(_) => None,
        }
    }

    /// Continues reading `partition` at `offset`. Has no effect on partitions that the consumer
    /// does not read.
    pub fn seek(&mut self, partition: &TopicPartition, offset: i64) {
        if let Some(position) = self.positions.get_mut(partition) {
            *position = Position::At(Place::at(offset));
        }
    }

    /// Continues reading `partition` at the offset that `spec` stands for. Has no effect on
    /// partitions that the consumer does not read.
    pub fn seek_to(&mut self, partition: &TopicPartition, spec: OffsetSpec) {
        if let Some(position) = self.positions.get_mut(partition) {
            *position = Position::Reset(spec);
        }
    }

    /// The next records, as soon as there are any; an empty list if there are none within `limit`.
    /// The positions of the partitions move past the returned records.
    ///
    /// # Errors
    /// Transient errors are not returned: the consumer tries again. The others are:
    /// - [`ClientError::Api`] if a broker or the group refuses the consumer, for example because it
    ///   may not read a topic.
    /// - [`ClientError::NoOffset`] if a partition has no committed offset, with
    ///   [`AutoOffsetReset::None`].
    /// - [`ClientError::Argument`] after [`subscribe`](Self::subscribe) without a group.
    /// - [`ClientError::UnsupportedApi`] or [`ClientError::Decode`] if the broker is not
    ///   compatible.
    pub async fn poll(&mut self, limit: Duration) -> Result<Vec<PartitionBatches>, ClientError> {
        let deadline = Instant::now() + limit;
        loop {
            self.follow_metadata(deadline).await?;
            self.follow_group(deadline).await?;
            self.commit_if_due().await;
            self.find_positions(deadline).await?;
            let fetched = self.fetcher.poll(&mut self.positions, deadline).await?;
            if self.fetcher.take_stale() {
                self.metadata_due = Some(Instant::now());
            }
            if !fetched.is_empty() {
                return Ok(fetched);
            }
            if Instant::now() >= deadline {
                return Ok(Vec::new());
            }
        }
    }

    /// Commits the positions of all partitions for the group. Another consumer that takes over a
    /// partition starts there.
    ///
    /// # Errors
    /// - [`ClientError::Argument`] if the consumer has no group.
    /// - [`ClientError::Api`] if the group refuses, for example because it has removed this member.
    /// - [`ClientError::Timeout`] or [`ClientError::Disconnected`] if the coordinator does not
    ///   respond in time.
    pub async fn commit(&mut self) -> Result<(), ClientError> {
        let offsets: BTreeMap<_, _> = self
            .positions
            .iter()
            .filter_map(|(partition, position)| match position {
                Position::At(place) => Some((partition.clone(), *place)),
                Position::Committed | Position::Reset(_) => None,
            })
            .collect();
        match &mut self.group {
            Some(group) if !offsets.is_empty() => group.commit(&offsets).await,
            Some(_) => Ok(()),
            None => Err(ClientError::Argument("there is no group".into())),
        }
    }

    /// Commits the positions if automatic commits are on, then leaves the group, whose other
    /// members get the partitions at once. A consumer that is dropped without this call keeps its
    /// partitions until its session times out.
    pub async fn close(mut self) {
        if self.config.auto_commit.is_some() && self.group.is_some() {
            // If the commit fails, the next owners of the partitions start at the commit before.
            self.auto_commit().await;
        }
        if let Some(group) = &mut self.group {
            group.leave().await;
        }
    }

    /// Commits the positions, and reports a failure as a warning.
    async fn auto_commit(&mut self) {
        if let Err(error) = self.commit().await {
            self.cluster.config().warn(
                "org.apache.kafka.clients.consumer.internals.ConsumerCoordinator",
                format_args!(
                    "Auto-commit of offsets failed, so records may be read again: {error}"
                ),
            );
        }
    }

    fn start(&self) -> Position {
        match self.group {
            Some(_) => Position::Committed,
            None => self.reset_position(),
        }
    }

    const fn reset_position(&self) -> Position {
        match self.config.auto_offset_reset {
            AutoOffsetReset::Earliest => Position::Reset(OffsetSpec::Earliest),
            AutoOffsetReset::Latest => Position::Reset(OffsetSpec::Latest),
            AutoOffsetReset::None => Position::Committed,
        }
    }

    /// Requests the metadata of the topics if it is due. If a topic is missing or has no leader,
    /// the next request follows soon.
    async fn follow_metadata(&mut self, deadline: Instant) -> Result<(), ClientError> {
        if self.metadata_due.is_some_and(|due| due > Instant::now()) {
            return Ok(());
        }
        let names: Vec<Arc<str>> = match &self.subscription {
            Some(Subscription::Topics(topics)) => topics.clone(),
            Some(Subscription::Matching(_)) => Vec::new(),
            None => {
                let topics = self.positions.keys().map(|key| Arc::clone(&key.topic));
                let mut topics: Vec<_> = topics.collect();
                topics.dedup();
                topics
            }
        };
        let topics = match &self.subscription {
            Some(Subscription::Matching(_)) => Topics::All,
            _ => Topics::Named(&names),
        };
        let create = self.config.allow_auto_create;
        let client = self.cluster.config();
        match self.cluster.refresh(topics, create, deadline).await {
            Ok(metadata) => {
                let age = if self.is_complete(&metadata, &names)? {
                    client.metadata_max_age
                } else {
                    client.retry_backoff
                };
                self.metadata_due = Some(Instant::now() + age);
            }
            Err(ClientError::Timeout(_)) => {}
            Err(error) if error.is_retriable() => {
                sleep(client.retry_backoff).await;
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Whether `metadata` has leaders for all topics `names` and contains all assigned partitions.
    /// Fails if a topic can never be read.
    fn is_complete(
        &self,
        metadata: &ClusterMetadata,
        names: &[Arc<str>],
    ) -> Result<bool, ClientError> {
        check_topics(metadata, names)?;
        let known = |name: &Arc<str>| {
            metadata.topics.get(name).is_some_and(|topic| {
                topic.error.is_none() && topic.partitions.iter().all(|part| part.leader >= 0)
            })
        };
        let assigned = |partition: &TopicPartition| {
            metadata
                .partition(&partition.topic, partition.partition.0)
                .is_some()
        };
        Ok(names.iter().all(known)
            && (self.subscription.is_some() || self.positions.keys().all(assigned)))
    }

    /// Joins the group if necessary, and adopts the partitions that it assigns.
    async fn follow_group(&mut self, deadline: Instant) -> Result<(), ClientError> {
        let Some(subscription) = &self.subscription else {
            return Ok(());
        };
        let Some(group) = &mut self.group else {
            return Err(ClientError::Argument("a subscription needs a group".into()));
        };
        let topics = topics_of(subscription, &self.cluster.metadata(), &self.config);
        if group.must_rejoin(&topics) {
            if self.config.auto_commit.is_some() && group.is_member() {
                // The commit fails if the group has already given the partitions to others.
                self.auto_commit().await;
            }
            let Some(group) = &mut self.group else {
                return Ok(());
            };
            let owned: Vec<_> = self.positions.keys().cloned().collect();
            if group.revokes_all() {
                self.positions.clear();
            }
            group.start_join(topics, owned);
        }
        let Some(group) = &mut self.group else {
            return Ok(());
        };
        if let Some(assigned) = group.finish_join(deadline).await? {
            self.adopt(assigned);
        }
        Ok(())
    }

    fn adopt(&mut self, assigned: Vec<TopicPartition>) {
        let start = self.start();
        let mut positions = BTreeMap::new();
        for partition in assigned {
            let position = self.positions.get(&partition).copied().unwrap_or(start);
            positions.insert(partition, position);
        }
        self.positions = positions;
        self.commit_due = self
            .config
            .auto_commit
            .map(|interval| Instant::now() + interval);
    }

    async fn commit_if_due(&mut self) {
        let Some(interval) = self.config.auto_commit else {
            return;
        };
        let joined = self.group.as_ref().is_some_and(Group::is_member);
        if joined && self.commit_due.is_some_and(|due| due <= Instant::now()) {
            self.commit_due = Some(Instant::now() + interval);
            // If this commit fails, the next one covers the same records.
            self.auto_commit().await;
        }
    }

    async fn find_positions(&mut self, deadline: Instant) -> Result<(), ClientError> {
        self.find_committed(deadline).await?;
        let isolation = self.config.isolation;
        let started = self
            .lookups
            .start(&self.cluster, &self.positions, isolation);
        if let Err(error) = started {
            self.pause(error, deadline).await?;
        }
        loop {
            let is_at_offset = |position: &Position| matches!(position, Position::At(_));
            let patience = if self.positions.values().any(is_at_offset) {
                Instant::now()
            } else {
                // No partition can be read yet, so there is nothing else to wait for.
                deadline.min(Instant::now() + self.cluster.config().retry_backoff)
            };
            let Some(lookup) = self.lookups.next(patience).await else {
                return Ok(());
            };
            match lookup.result {
                Ok(found) => self.start_at(lookup.spec, found),
                Err(error) => self.pause(error, deadline).await?,
            }
        }
    }

    /// Sets the positions of partitions that still wait for the offset that `spec` asks for.
    fn start_at(&mut self, spec: OffsetSpec, offsets: BTreeMap<TopicPartition, i64>) {
        for (partition, offset) in offsets {
            if let Some(position) = self.positions.get_mut(&partition)
                && *position == Position::Reset(spec)
            {
                *position = Position::At(Place::at(offset));
            }
        }
    }

    async fn find_committed(&mut self, deadline: Instant) -> Result<(), ClientError> {
        let wanted: Vec<_> = self
            .positions
            .iter()
            .filter(|(_, position)| **position == Position::Committed)
            .map(|(partition, _)| partition.clone())
            .collect();
        if wanted.is_empty() {
            return Ok(());
        }
        let found = match &mut self.group {
            Some(group) => match group.committed(&wanted).await {
                Ok(found) => found,
                Err(error) => return self.pause(error, deadline).await,
            },
            None => BTreeMap::new(),
        };
        for partition in wanted {
            let position = match found.get(&partition) {
                Some(place) => Position::At(*place),
                None => self.reset_position(),
            };
            if position == Position::Committed {
                return Err(ClientError::NoOffset(partition.to_string().into()));
            }
            self.positions.insert(partition, position);
        }
        Ok(())
    }

    /// After a transient error, waits for a moment and schedules a metadata refresh. Returns the
    /// other errors.
    async fn pause(&mut self, error: ClientError, deadline: Instant) -> Result<(), ClientError> {
        if !error.is_transient() {
            return Err(error);
        }
        self.metadata_due = Some(Instant::now());
        let backoff = self.cluster.config().retry_backoff;
        sleep(backoff.min(deadline.saturating_duration_since(Instant::now()))).await;
        Ok(())
    }
}

/// The topics that a subscription covers at present, with their numbers of partitions.
fn topics_of(
    subscription: &Subscription,
    metadata: &ClusterMetadata,
    config: &ConsumerConfig,
) -> BTreeMap<Arc<str>, usize> {
    let partitions = |name: &Arc<str>| {
        metadata
            .topics
            .get(name)
            .map_or(0, |topic| topic.partitions.len())
    };
    match subscription {
        Subscription::Topics(topics) => topics
            .iter()
            .map(|name| (Arc::clone(name), partitions(name)))
            .collect(),
        Subscription::Matching(accepts) => metadata
            .topics
            .iter()
            .filter(|(name, topic)| {
                accepts(name) && !(topic.is_internal && config.exclude_internal)
            })
            .map(|(name, topic)| (Arc::clone(name), topic.partitions.len()))
            .collect(),
    }
}

/// Fails if `metadata` shows that one of the topics `names` can never be read.
pub(crate) fn check_topics(
    metadata: &ClusterMetadata,
    names: &[Arc<str>],
) -> Result<(), ClientError> {
    for (name, topic) in &metadata.topics {
        if !topic.error.is_none() && !topic.error.is_retriable() && names.contains(name) {
            let text = match topic.error {
                ErrorCode::INVALID_TOPIC_EXCEPTION => {
                    format!("Invalid topics: [{name}]")
                }
                _ => format!("Not authorized to access topics: [{name}]"),
            };
            return Err(ClientError::api_with(topic.error, Some(&text)));
        }
    }
    Ok(())
}

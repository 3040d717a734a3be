//! The metadata of a consumer's topics, and the handling of topics that are deleted and created again.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_types::{TopicPartition, Uuid};
use tokio::{
    task::JoinSet,
    time::{Instant, sleep},
};

use super::{AutoOffsetReset, Consumer, Place, Position, Source, Subscription, rebalance::Member};
use crate::{ClientError, ClusterMetadata, OffsetSpec, TopicMetadata, clock, cluster::Topics};

const LOGGER: &str = "org.apache.kafka.clients.Metadata";

/// The schedule of a consumer's metadata requests, and the topic ids that they have shown.
#[derive(Debug, Default)]
pub(super) struct TopicWatch {
    /// The time of the next request; `None` if the consumer has to wait for metadata before it goes on.
    due: Option<Instant>,
    /// The earliest time of the next request.
    allowed: Option<Instant>,
    /// The request in the background, if there is one.
    request: JoinSet<Result<ClusterMetadata, ClientError>>,
    /// The last known id of each topic, also of a deleted one.
    pub(super) ids: BTreeMap<Arc<str>, Uuid>,
    /// The partitions of recreated topics that this consumer has not read yet. All their records are newer than the
    /// consumer, so `auto.offset.reset=latest` must not skip them.
    pub(super) unread: BTreeSet<TopicPartition>,
    /// The positions from before the last change of a topic id. The change may turn out to be a broker's outdated view.
    former: BTreeMap<TopicPartition, Place>,
}

impl TopicWatch {
    /// Makes the next poll wait for metadata, because the consumer's topics have changed.
    pub(super) fn restart(&mut self) {
        self.due = None;
        self.request = JoinSet::new();
    }

    /// Schedules a request for `retry.backoff.ms` after the last one.
    pub(super) fn request_soon(&mut self) {
        self.due = self.due.min(self.allowed);
    }

    /// Whether `place` is in a topic that has been replaced by another one with the name `topic`.
    pub(super) fn is_replaced(&self, topic: &str, place: &Place) -> bool {
        self.ids.get(topic).is_some_and(|id| place.is_outside(*id))
    }
}

impl Consumer {
    /// Requests the metadata of the topics if it is due, and adopts the response. Only the first request for a
    /// subscription or assignment is waited for, so that a slow broker does not hold up fetches.
    pub(super) async fn follow_metadata(&mut self, deadline: Instant) -> Result<(), ClientError> {
        let result = match self.watch.due {
            None => self.describe_topics(deadline).await,
            Some(due) => match self.watch.request.try_join_next() {
                // A task ends without a result only when its runtime is dropped.
                Some(ended) => ended.unwrap_or(Err(ClientError::Disconnected)),
                None => {
                    if self.watch.request.is_empty() && due <= Instant::now() {
                        let deadline = clock::after(self.cluster.config().request_timeout);
                        let request = self.describe_topics(deadline);
                        self.watch.request.spawn(request);
                    }
                    return Ok(());
                }
            },
        };
        let backoff = self.cluster.config().retry_backoff;
        self.watch.allowed = Some(clock::after(backoff));
        match result.and_then(|metadata| self.adopt_metadata(metadata)) {
            Ok(true) => self.watch.due = Some(clock::after(self.cluster.config().metadata_max_age)),
            Ok(false) => self.watch.due = self.watch.allowed,
            Err(error) if !error.is_transient() => {
                self.watch.due = None;
                return Err(error);
            }
            Err(_) if self.watch.due.is_some() => self.watch.due = self.watch.allowed,
            Err(ClientError::Timeout(_)) => {}
            Err(_) => sleep(backoff).await,
        }
        Ok(())
    }

    /// The topics that the application has named; `None` if it subscribes to a pattern.
    fn named_topics(&self) -> Option<Vec<Arc<str>>> {
        match &self.source {
            Source::Subscribed(Subscription::Topics(topics)) => Some(topics.clone()),
            Source::Subscribed(Subscription::Matching(_)) | Source::Regex(_) => None,
            Source::Assigned => {
                let topics = self.positions.keys().map(|key| Arc::clone(&key.topic));
                let mut topics: Vec<_> = topics.collect();
                topics.dedup();
                Some(topics)
            }
        }
    }

    /// The topics of other members, if this consumer leads a classic group.
    fn foreign_topics(&self) -> Vec<Arc<str>> {
        match &self.member {
            Some(Member::Classic(group)) => group.foreign_topics().cloned().collect(),
            _ => Vec::new(),
        }
    }

    fn describe_topics(
        &self,
        deadline: Instant,
    ) -> impl Future<Output = Result<ClusterMetadata, ClientError>> + use<> {
        let names = self.named_topics().map(|mut names| {
            names.extend(self.foreign_topics());
            names.sort();
            names.dedup();
            names
        });
        let (cluster, create) = (Arc::clone(&self.cluster), self.config.allow_auto_create);
        async move {
            let topics = names.as_deref().map_or(Topics::All, Topics::Named);
            cluster.describe(topics, create, deadline).await
        }
    }

    /// Stores `metadata`, and returns whether it has all topics and assigned partitions, with their leaders. Fails if
    /// a topic can never be read.
    fn adopt_metadata(&mut self, metadata: ClusterMetadata) -> Result<bool, ClientError> {
        let metadata = self.cluster.store(metadata);
        self.follow_topic_ids(&metadata);
        let Some(names) = self.named_topics() else {
            self.check_foreign_topics(&metadata, true);
            return Ok(true);
        };
        self.check_foreign_topics(&metadata, false);
        check_topics(&metadata, &names)?;
        let has_all = |names: &[Arc<str>], is_ready: fn(&TopicMetadata) -> bool| {
            let mut topics = names.iter().map(|name| metadata.topics.get(name));
            topics.all(|topic| topic.is_some_and(is_ready))
        };
        let has_leaders = |topic: &TopicMetadata| {
            topic.error.is_none() && topic.partitions.iter().all(|it| it.leader >= 0)
        };
        let exists = |it: &TopicPartition| metadata.partition(&it.topic, it.partition.0).is_some();
        Ok(has_all(&names, has_leaders)
            && has_all(&self.foreign_topics(), |it| !it.error.is_retriable())
            && (!matches!(self.source, Source::Assigned) || self.positions.keys().all(exists)))
    }

    fn check_foreign_topics(&mut self, metadata: &ClusterMetadata, has_all_topics: bool) {
        if let Some(Member::Classic(group)) = &mut self.member {
            group.check_foreign_topics(metadata, has_all_topics);
        }
    }

    /// Moves the positions in topics that have a new id to the beginning of the new topic.
    fn follow_topic_ids(&mut self, metadata: &ClusterMetadata) {
        let TopicWatch {
            ids,
            unread,
            former,
            ..
        } = &mut self.watch;
        let in_use: BTreeSet<_> = self.positions.keys().map(|it| &it.topic).collect();
        ids.retain(|name, _| metadata.topics.contains_key(name) || in_use.contains(name));
        unread.retain(|it| ids.contains_key(&it.topic));
        former.retain(|it, _| self.positions.contains_key(it));
        let mut changed = BTreeMap::new();
        for (name, topic) in &metadata.topics {
            let id = topic.id;
            if id.is_zero() || ids.insert(Arc::clone(name), id).is_none_or(|old| old == id) {
                continue;
            }
            changed.insert(name, id);
            let indexes = topic.partitions.iter().map(|it| it.index);
            unread.extend(indexes.map(|index| TopicPartition::new(Arc::clone(name), index)));
            if in_use.contains(name) {
                self.cluster.config().warn(
                    LOGGER,
                    format_args!(
                        "The topic {name} was deleted and created again. Its id is now {id}."
                    ),
                );
            }
        }
        // The consumer protocol assigns topics by id, so the group revokes the old partitions.
        if matches!(self.member, Some(Member::Incremental(_)))
            || self.config.auto_offset_reset == AutoOffsetReset::None
        {
            return;
        }
        for (partition, position) in &mut self.positions {
            let Some(&id) = changed.get(&partition.topic) else {
                continue;
            };
            let earlier = former.remove(partition).filter(|it| !it.is_outside(id));
            if let Position::At(place) = *position
                && place.is_outside(id)
            {
                former.insert(partition.clone(), place);
                *position = Position::Reset(OffsetSpec::Earliest);
            }
            if let Some(place) = earlier {
                *position = Position::At(place);
            }
        }
    }
}

/// Fails if `metadata` shows that one of the topics `names` can never be read.
pub(crate) fn check_topics(
    metadata: &ClusterMetadata,
    names: &[Arc<str>],
) -> Result<(), ClientError> {
    for (name, topic) in &metadata.topics {
        if !topic.error.is_none() && !topic.error.is_retriable() && names.contains(name) {
            return Err(ClientError::of_topic(topic.error, name));
        }
    }
    Ok(())
}

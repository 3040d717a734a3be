//! The consumer: reads the records of partitions, alone or as a member of a group.

mod assignor;
pub(crate) mod batch_fetcher;
mod batches;
mod commits;
mod committing;
mod config;
mod fetcher;
mod group;
pub(crate) mod offsets;
mod rebalance;
pub(crate) mod slots;
mod topics;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_types::{LeaderEpoch, TopicPartition, Uuid};
use tokio::{sync::Mutex, time::Instant};

pub use batches::{ConsumedRecord, PartitionBatches};
pub use commits::{CommitResults, GroupMetadata, OffsetAndMetadata};
pub use config::{
    Assignor, AutoOffsetReset, ConsumerConfig, GroupProtocol, Isolation, Subscription,
};
use fetcher::{Fetcher, Positions};
use offsets::{Found, Lookups};
pub use rebalance::ConsumerEvent;
use rebalance::Member;
use topics::TopicWatch;
pub(crate) use topics::check_topics;

use crate::{ClientError, Cluster, Connector, OffsetSpec, clock, coordinator::Coordinator};

/// The origin of a consumer's partitions.
#[derive(Debug)]
enum Source {
    /// The application has chosen them.
    Assigned,
    Subscribed(Subscription),
    /// The group assigns the topics that the coordinator finds for a regular expression.
    Regex(String),
}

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
    /// The id of the topic, once a fetch at this place has succeeded.
    topic_id: Option<Uuid>,
}

impl Place {
    const fn new(offset: i64, epoch: Option<LeaderEpoch>) -> Self {
        Self {
            offset,
            epoch,
            topic_id: None,
        }
    }

    /// Whether the place is known to be in another topic than the one with this id.
    fn is_outside(&self, topic_id: Uuid) -> bool {
        !topic_id.is_zero()
            && self
                .topic_id
                .is_some_and(|id| !id.is_zero() && id != topic_id)
    }
}

/// Reads the records of partitions.
///
/// Choose the partitions with [`assign`](Self::assign), or let a group share them out with
/// [`subscribe`](Self::subscribe). Then call [`poll`](Self::poll) again and again: it returns the
/// next records of each partition, and takes part in the group's rebalances.
///
/// If an unclean leader election removes records that the consumer has read, it continues with the first record that
/// replaced them (KIP-320). If a topic is deleted and created again, it continues at the beginning of the new topic.
/// Both are reported as warnings. With [`AutoOffsetReset::None`], `poll` fails instead. A pattern subscription that
/// has seen the topic disappear treats it like any new topic.
#[derive(Debug)]
pub struct Consumer {
    cluster: Arc<Cluster>,
    config: ConsumerConfig,
    protocol: GroupProtocol,
    source: Source,
    positions: Positions,
    coordinator: Option<Arc<Coordinator>>,
    member: Option<Member>,
    /// The partitions of the last [`ConsumerEvent::Revoking`], which the next poll gives up.
    revoking: Vec<TopicPartition>,
    fetcher: Fetcher,
    lookups: Lookups,
    /// After an error, no offset is looked up before this time.
    lookups_resume_at: Option<Instant>,
    watch: TopicWatch,
    commit_due: Option<Instant>,
    /// Held during each commit, so that one in the background cannot overtake a later one.
    committing: Arc<Mutex<()>>,
}

impl Consumer {
    /// A consumer without partitions. Connects at the first [`poll`](Self::poll).
    #[must_use]
    pub fn new(client: impl Into<Connector>, config: ConsumerConfig) -> Self {
        let cluster = Arc::new(Cluster::new(client));
        let group = config.group_id.as_deref();
        Self {
            coordinator: group.map(|group| Arc::new(Coordinator::of_group(&cluster, group))),
            fetcher: Fetcher::new(Arc::clone(&cluster), config.clone()),
            cluster,
            config,
            protocol: GroupProtocol::default(),
            source: Source::Assigned,
            positions: BTreeMap::new(),
            member: None,
            revoking: Vec::new(),
            lookups: Lookups::default(),
            lookups_resume_at: None,
            watch: TopicWatch::default(),
            committing: Arc::default(),
            commit_due: None,
        }
    }

    /// Like [`new`](Self::new), with a choice of the group protocol and its assignors.
    ///
    /// # Errors
    /// [`ClientError::Config`] if the classic protocol has no assignor, or if `config` changes the
    /// session timeout or the heartbeat interval under the consumer protocol.
    pub fn with_protocol(
        client: impl Into<Connector>,
        config: ConsumerConfig,
        protocol: GroupProtocol,
    ) -> Result<Self, ClientError> {
        protocol.check(&config)?;
        Ok(Self {
            protocol,
            ..Self::new(client, config)
        })
    }

    /// Subscribes to topics as a member of the configured group. The next [`poll`](Self::poll)
    /// joins the group, or fails if there is none.
    pub fn subscribe(&mut self, subscription: Subscription) {
        self.set_source(Source::Subscribed(subscription));
    }

    /// Subscribes to the topics whose whole names match `regex`, including internal topics. The
    /// coordinator evaluates it in RE2 syntax; if it is invalid, [`poll`](Self::poll) fails.
    ///
    /// # Errors
    /// [`ClientError::Argument`] if `regex` is empty, or unless the group protocol is
    /// [`GroupProtocol::Consumer`]. [`Subscription::Matching`] works with both protocols.
    pub fn subscribe_regex(&mut self, regex: &str) -> Result<(), ClientError> {
        let fault = match self.protocol {
            GroupProtocol::Classic(_) => "a regular expression needs group.protocol=consumer",
            GroupProtocol::Consumer(_) if regex.is_empty() => "the regular expression is empty",
            GroupProtocol::Consumer(_) => {
                self.set_source(Source::Regex(regex.to_owned()));
                return Ok(());
            }
        };
        Err(ClientError::Argument(fault.into()))
    }

    fn set_source(&mut self, source: Source) {
        if matches!(self.source, Source::Assigned) {
            self.positions.clear();
            // A membership from before `assign` no longer matches the positions.
            self.member = None;
        }
        self.source = source;
        self.watch.restart();
    }

    /// Reads exactly these partitions, whatever other consumers read. If a group is configured,
    /// reading starts at the offsets that the group has committed, and automatic commits apply. Partitions from the
    /// previous call keep their positions. A member leaves its group at the next poll.
    pub fn assign(&mut self, partitions: impl IntoIterator<Item = TopicPartition>) {
        let mut previous = std::mem::take(&mut self.positions);
        if !matches!(self.source, Source::Assigned) {
            previous.clear();
        }
        self.source = Source::Assigned;
        self.revoking.clear();
        self.watch.restart();
        self.schedule_first_commit();
        let start = self.start();
        for partition in partitions {
            let position = previous.get(&partition).copied().unwrap_or(start);
            self.positions.insert(partition, position);
        }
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
            Position::At(place) => Some(self.fetcher.rewound(partition, *place).offset),
            Position::Committed | Position::Reset(_) => None,
        }
    }

    /// The id of a topic that the consumer reads, as far as it knows.
    #[doc(hidden)]
    #[must_use]
    pub fn topic_id(&self, topic: &str) -> Option<Uuid> {
        self.watch.ids.get(topic).copied()
    }

    /// Continues reading `partition` at `offset`. Has no effect on partitions that the consumer
    /// does not read.
    pub fn seek(&mut self, partition: &TopicPartition, offset: i64) {
        if let Some(position) = self.positions.get_mut(partition) {
            *position = Position::At(Place::new(offset, None));
        }
    }

    /// Like [`seek`](Self::seek), for an offset in the topic with the id `topic_id`. If that has been replaced, the consumer notices it.
    #[doc(hidden)]
    pub fn seek_in(&mut self, partition: &TopicPartition, offset: i64, topic_id: Option<Uuid>) {
        if let Some(position) = self.positions.get_mut(partition) {
            *position = Position::At(Place {
                topic_id,
                ..Place::new(offset, None)
            });
        }
    }

    /// Frees the memory of the records that were fetched ahead. The next poll fetches them again.
    pub fn discard_prefetched(&mut self) {
        self.fetcher.discard();
    }

    /// Continues reading `partition` at the offset that `spec` stands for. Has no effect on
    /// partitions that the consumer does not read.
    pub fn seek_to(&mut self, partition: &TopicPartition, spec: OffsetSpec) {
        if let Some(position) = self.positions.get_mut(partition) {
            *position = Position::Reset(spec);
        }
    }

    /// Continues reading all partitions at the offsets that the group has committed, as is necessary
    /// after an aborted transaction. `auto.offset.reset` applies to partitions without one.
    pub fn seek_to_committed(&mut self) {
        let start = self.start();
        self.positions.values_mut().for_each(|it| *it = start);
    }

    /// The partitions whose position no longer existed since the last call, each with that position. The consumer has
    /// continued where [`AutoOffsetReset`] says, so it may have skipped records.
    pub fn take_resets(&mut self) -> BTreeMap<TopicPartition, i64> {
        std::mem::take(&mut self.fetcher.resets)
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
    /// - [`ClientError::Api`] with `OFFSET_OUT_OF_RANGE` if a position no longer exists, with
    ///   [`AutoOffsetReset::None`].
    /// - [`ClientError::Records`] if the next batch of a partition is corrupt. The position stays before that batch
    ///   until [`seek`](Self::seek) moves it. The other partitions can still be polled.
    /// - [`ClientError::Argument`] after [`subscribe`](Self::subscribe) without a group.
    /// - [`ClientError::UnsupportedApi`] or [`ClientError::Decode`] if the broker is not
    ///   compatible.
    pub async fn poll(&mut self, limit: Duration) -> Result<Vec<PartitionBatches>, ClientError> {
        let deadline = clock::after(limit);
        loop {
            if let ConsumerEvent::Records(records) = self.next_event(deadline).await? {
                return Ok(records);
            }
        }
    }

    /// Like [`poll`](Self::poll), but also returns when the group changes the consumer's partitions.
    ///
    /// ```no_run
    /// # use std::time::Duration;
    /// # use ottla_client::{ClientError, Consumer, ConsumerEvent};
    /// # async fn example(mut consumer: Consumer) -> Result<(), ClientError> {
    /// match consumer.poll_event(Duration::from_secs(1)).await? {
    ///     ConsumerEvent::Records(records) => println!("{} partitions have records", records.len()),
    ///     ConsumerEvent::Revoking(_) => consumer.commit().await?,
    ///     other => println!("{other:?}"),
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The errors of [`poll`](Self::poll).
    pub async fn poll_event(&mut self, limit: Duration) -> Result<ConsumerEvent, ClientError> {
        self.next_event(clock::after(limit)).await
    }

    /// Takes the next step of a rebalance and looks up positions, like [`poll_event`](Self::poll_event), but fetches no records.
    /// The call waits up to `limit` for a join that is under way.
    ///
    /// # Errors
    /// The errors of [`poll`](Self::poll).
    #[doc(hidden)]
    pub async fn poll_group(
        &mut self,
        limit: Duration,
    ) -> Result<Option<ConsumerEvent>, ClientError> {
        let deadline = clock::after(limit);
        self.follow_metadata(deadline).await?;
        let event = self.follow_group(deadline).await?;
        if event.is_none() {
            self.find_positions(deadline).await?;
        }
        Ok(event)
    }

    async fn next_event(&mut self, deadline: Instant) -> Result<ConsumerEvent, ClientError> {
        loop {
            self.follow_metadata(deadline).await?;
            if let Some(event) = self.follow_group(deadline).await? {
                return Ok(event);
            }
            self.commit_if_due();
            self.find_positions(deadline).await?;
            let fetched = self.fetcher.poll(&mut self.positions, deadline).await?;
            if self.fetcher.take_stale() {
                self.watch.request_soon();
            }
            if !fetched.is_empty() || Instant::now() >= deadline {
                return Ok(ConsumerEvent::Records(fetched));
            }
        }
    }

    /// Commits the positions if automatic commits are on, then leaves the group, whose other
    /// members get the partitions at once. A consumer that is dropped without this call keeps its
    /// partitions until its session times out.
    pub async fn close(mut self) {
        // If the commit fails, the next owners of the partitions start at the commit before.
        self.auto_commit().await;
        if let Some(member) = self.member {
            member.leave().await;
        }
    }

    fn start(&self) -> Position {
        match self.coordinator {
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

    async fn find_positions(&mut self, deadline: Instant) -> Result<(), ClientError> {
        let (ids, positions) = (&self.watch.ids, &self.positions);
        self.watch.unread.retain(|partition| {
            let id = ids.get(&partition.topic).copied();
            !matches!(positions.get(partition), Some(Position::At(place)) if place.topic_id == id)
        });
        if self.lookups_resume_at.is_none_or(|at| at <= Instant::now()) {
            self.find_committed().await?;
            let isolation = self.config.isolation;
            if !self
                .lookups
                .start(&self.cluster, &self.positions, isolation)
            {
                self.watch.request_soon();
            }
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
                Ok(found) => self.start_at(lookup.spec, found)?,
                Err(error) => self.retry_lookups(error)?,
            }
        }
    }

    /// Sets the positions of partitions that still wait for the offset that `spec` asks for.
    fn start_at(&mut self, spec: OffsetSpec, found: Found) -> Result<(), ClientError> {
        let mut outcome = Ok(());
        for (partition, result) in found {
            match (self.positions.get_mut(&partition), result) {
                (Some(position), Ok(place)) if *position == Position::Reset(spec) => {
                    *position = Position::At(place);
                }
                (Some(_), Err(error)) => {
                    let retried = self.retry_lookups(error);
                    outcome = outcome.and(retried);
                }
                _ => {}
            }
        }
        outcome
    }

    async fn find_committed(&mut self) -> Result<(), ClientError> {
        let wanted: Vec<_> = self
            .positions
            .iter()
            .filter(|(_, position)| **position == Position::Committed)
            .map(|(partition, _)| partition.clone())
            .collect();
        if wanted.is_empty() {
            return Ok(());
        }
        let found = match &self.coordinator {
            Some(coordinator) => {
                let limit = Instant::now() + self.cluster.config().request_timeout;
                match commits::fetch_stable(coordinator, &wanted, limit).await {
                    Ok(found) => found,
                    Err(error) => return self.retry_lookups(error),
                }
            }
            None => wanted.iter().map(|it| (it.clone(), None)).collect(),
        };
        for partition in wanted {
            let position = match found.get(&partition) {
                Some(Some(committed)) => {
                    Position::At(Place::new(committed.offset, committed.leader_epoch))
                }
                Some(None)
                    if self.config.auto_offset_reset == AutoOffsetReset::Latest
                        && self.watch.unread.contains(&partition) =>
                {
                    Position::Reset(OffsetSpec::Earliest)
                }
                Some(None) => self.reset_position(),
                // A transaction is still open: the next round asks again.
                None => continue,
            };
            if position == Position::Committed {
                return Err(ClientError::NoOffset(partition.to_string().into()));
            }
            self.positions.insert(partition, position);
        }
        Ok(())
    }

    /// After a transient error, delays the next lookups and schedules a metadata request. Returns the other errors.
    fn retry_lookups(&mut self, error: ClientError) -> Result<(), ClientError> {
        if !error.is_transient() {
            return Err(error);
        }
        self.watch.request_soon();
        self.lookups_resume_at = Some(clock::after(self.cluster.config().retry_backoff));
        Ok(())
    }
}

//! The share consumer (KIP-932): reads topics as a queue, and acknowledges records one by one.

mod config;
mod held;
mod records;
mod session;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_types::{ErrorCode, TopicPartition};
use tokio::{
    sync::{mpsc, oneshot},
    task::JoinSet,
    time::{Instant, timeout_at},
};

pub use config::{
    AcknowledgeType, Acknowledged, AcknowledgementMode, AcquireMode, OnAcknowledged,
    ShareConsumerConfig,
};
use held::{Acks, Held};
pub use records::{ShareRecord, ShareRecords};
use session::{Command, Fetched, Session, Wanted};

use crate::{
    ClientError, Cluster, Connector,
    cluster::Topics,
    consumer::check_topics,
    coordinator::Coordinator,
    membership::{GroupKind, Interest, Membership, PartitionIds, Settings, Standing},
};

/// Reads topics as a member of a share group. Several members can read the same partition; each
/// record is locked for one of them until it is acknowledged or its lock expires.
///
/// Delivery is at least once: a record whose acknowledgement fails, for example because the leader
/// of its partition has changed, is delivered again.
///
/// ```no_run
/// use std::{ops::ControlFlow, time::Duration};
///
/// use ottla_client::{
///     AcknowledgeType, AcknowledgementMode, Decompressor, ShareConsumer, ShareConsumerConfig,
/// };
///
/// # async fn example(client: ottla_client::ClientConfig) -> Result<(), ottla_client::ClientError> {
/// let mut config = ShareConsumerConfig::new("workers");
/// config.acknowledgement = AcknowledgementMode::Explicit;
/// let mut consumer = ShareConsumer::new(client, config);
/// consumer.subscribe(["jobs"]);
/// let mut decompressor = Decompressor::new();
/// for records in consumer.poll(Duration::from_secs(10)).await? {
///     records.for_each(&mut decompressor, |job| {
///         println!("attempt {}: {:?}", job.delivery_count, job.consumed.record.value);
///         ControlFlow::Continue(())
///     })?;
///     for offset in records.offsets() {
///         consumer.acknowledge(records.partition(), offset, AcknowledgeType::Accept)?;
///     }
/// }
/// for acknowledged in consumer.close().await {
///     acknowledged.result?;
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct ShareConsumer {
    cluster: Arc<Cluster>,
    config: Arc<ShareConsumerConfig>,
    interest: Interest,
    membership: Option<Membership>,
    metadata_due: Instant,
    /// The earliest time of the next metadata request.
    metadata_allowed: Instant,
    sessions: BTreeMap<i32, mpsc::UnboundedSender<Command>>,
    tasks: JoinSet<()>,
    results: mpsc::UnboundedReceiver<Fetched>,
    results_sender: mpsc::UnboundedSender<Fetched>,
    /// The brokers whose [`Fetched`] has not been taken from `results` yet.
    fetching: BTreeSet<i32>,
    /// The brokers whose last fetch had errors, and the time of their next one.
    resume_at: BTreeMap<i32, Instant>,
    /// The records of the last poll, and the broker that they are from.
    held: Vec<Held>,
    held_from: i32,
    /// An error that is held back until the records that came with it are returned.
    deferred: Option<ClientError>,
}

impl ShareConsumer {
    /// A consumer without a subscription. Connects at the first [`poll`](Self::poll).
    #[must_use]
    pub fn new(client: impl Into<Connector>, config: ShareConsumerConfig) -> Self {
        let (results_sender, results) = mpsc::unbounded_channel();
        Self {
            cluster: Arc::new(Cluster::new(client)),
            config: Arc::new(config),
            interest: Interest::default(),
            membership: None,
            metadata_due: Instant::now(),
            metadata_allowed: Instant::now(),
            sessions: BTreeMap::new(),
            tasks: JoinSet::new(),
            results,
            results_sender,
            fetching: BTreeSet::new(),
            resume_at: BTreeMap::new(),
            held: Vec::new(),
            held_from: -1,
            deferred: None,
        }
    }

    /// Replaces the subscription, from the next [`poll`](Self::poll) on.
    pub fn subscribe<T: Into<Arc<str>>>(&mut self, topics: impl IntoIterator<Item = T>) {
        let names: BTreeSet<Arc<str>> = topics.into_iter().map(Into::into).collect();
        self.interest.names = names.into_iter().collect();
        self.metadata_due = Instant::now();
    }

    /// Sends the acknowledgements of the last poll in the background, and returns the next records
    /// as soon as there are any; an empty list if there are none within `limit`.
    ///
    /// If records were [renewed](AcknowledgeType::Renew), waits for the broker's confirmation and
    /// returns those records instead. Dropping the future loses no records.
    ///
    /// # Errors
    /// Transient errors are not returned: the consumer tries again. The others are:
    /// - [`ClientError::Argument`] without a subscription, or if acknowledgement is explicit and a
    ///   record of the last poll has none.
    /// - [`ClientError::Config`] if `max.poll.records` is not positive.
    /// - [`ClientError::Api`] if a broker or the group refuses the consumer.
    /// - [`ClientError::Records`] if a batch is corrupt. Its records are released.
    /// - [`ClientError::UnsupportedApi`] if the brokers have no share groups.
    pub async fn poll(&mut self, limit: Duration) -> Result<Vec<ShareRecords>, ClientError> {
        let deadline = crate::clock::after(limit);
        self.check_ready()?;
        self.accept_implicitly();
        if self.held.iter().any(Held::has_renewals) {
            // Failures reach the application as those of any other poll do.
            self.flush(None);
            self.commit().await;
            let held = std::mem::take(&mut self.held).into_iter();
            self.held = held.filter_map(Held::into_renewed).collect();
            if !self.held.is_empty() {
                return Ok(self.records());
            }
        }
        loop {
            let requested = self.request_records();
            self.flush(None);
            self.held.clear();
            requested?;
            self.follow_metadata(deadline).await?;
            let look = deadline.min(Instant::now() + self.cluster.config().retry_backoff);
            if let Ok(Some(fetched)) = timeout_at(look, self.results.recv()).await {
                self.adopt(fetched);
                let records = self.records();
                if !records.is_empty() {
                    return Ok(records);
                }
            }
            if Instant::now() >= deadline {
                return Ok(Vec::new());
            }
        }
    }

    /// Sets the outcome of a record of the last poll. It can be changed until the next poll, commit
    /// or close sends it.
    ///
    /// # Errors
    /// [`ClientError::Argument`] if acknowledgement is implicit, if the last poll did not return
    /// the record, or if its outcome has been sent already.
    pub fn acknowledge(
        &mut self,
        partition: &TopicPartition,
        offset: i64,
        kind: AcknowledgeType,
    ) -> Result<(), ClientError> {
        if self.config.acknowledgement == AcknowledgementMode::Implicit {
            return Err(ClientError::Argument(
                "Implicit acknowledgement of delivery is being used.".into(),
            ));
        }
        let mut held = self.held.iter_mut();
        if held.any(|held| held.records.partition() == partition && held.acknowledge(offset, kind))
        {
            return Ok(());
        }
        Err(ClientError::Argument(
            "The record cannot be acknowledged.".into(),
        ))
    }

    /// Sends the acknowledgements of the last poll's records, and returns the result for each
    /// partition. With implicit acknowledgement, it accepts all of those records.
    pub async fn commit(&mut self) -> Vec<Acknowledged> {
        self.accept_implicitly();
        let (waiter, done) = oneshot::channel();
        self.flush(Some(waiter));
        // The waiter is dropped if there is no session, and so nothing to acknowledge.
        done.await.unwrap_or_default()
    }

    /// Like [`commit`](Self::commit), but does not wait. The results go to
    /// [`ShareConsumerConfig::on_acknowledged`].
    pub fn commit_in_background(&mut self) {
        self.accept_implicitly();
        self.flush(None);
    }

    /// Sends the explicit acknowledgements that are left, releases all other records, and leaves
    /// the group. Returns the results of those acknowledgements.
    ///
    /// With implicit acknowledgement, call [`commit`](Self::commit) first to accept the records of
    /// the last poll.
    pub async fn close(mut self) -> Vec<Acknowledged> {
        let mut waiting = Vec::new();
        for (broker, session) in std::mem::take(&mut self.sessions) {
            let (waiter, done) = oneshot::channel();
            let acks = self.take_acks(broker);
            if session.send(Command::Close(acks, waiter)).is_ok() {
                waiting.push(done);
            }
        }
        let mut results = Vec::new();
        for done in waiting {
            results.extend(done.await.unwrap_or_default());
        }
        if let Some(membership) = self.membership.take() {
            membership.leave().await;
        }
        results
    }

    fn check_ready(&self) -> Result<(), ClientError> {
        if self.config.max_poll_records < 1 {
            let text = "max.poll.records must be at least 1";
            return Err(ClientError::Config(text.into()));
        }
        if self.interest.names.is_empty() {
            let text = "Consumer is not subscribed to any topics.";
            return Err(ClientError::Argument(text.into()));
        }
        if self.config.acknowledgement == AcknowledgementMode::Explicit
            && self.held.iter().any(Held::has_open)
        {
            let text = "All records must be acknowledged in explicit acknowledgement mode.";
            return Err(ClientError::Argument(text.into()));
        }
        Ok(())
    }

    fn accept_implicitly(&mut self) {
        if self.config.acknowledgement == AcknowledgementMode::Implicit {
            self.held.iter_mut().for_each(Held::accept_open);
        }
    }

    fn records(&self) -> Vec<ShareRecords> {
        let all = self.held.iter().map(|held| &held.records);
        all.filter(|records| records.count() > 0).cloned().collect()
    }

    /// Takes out the unsent acknowledgements for `broker`.
    fn take_acks(&mut self, broker: i32) -> Vec<Acks> {
        if broker != self.held_from {
            return Vec::new();
        }
        self.held.iter_mut().filter_map(Held::take_acks).collect()
    }

    /// Sends the unsent acknowledgements in a request of their own.
    fn flush(&mut self, waiter: Option<oneshot::Sender<Vec<Acknowledged>>>) {
        let acks = self.take_acks(self.held_from);
        if !acks.is_empty() || (waiter.is_some() && !self.held.is_empty()) {
            self.command(self.held_from, Command::Acknowledge(acks, waiter));
        }
    }

    fn command(&self, broker: i32, command: Command) {
        if let Some(session) = self.sessions.get(&broker) {
            // A session outlives its sender, unless the runtime is shutting down.
            drop(session.send(command));
        }
    }

    /// Follows the group, and starts a fetch at each leader that has none under way.
    fn request_records(&mut self) -> Result<(), ClientError> {
        if let Some(error) = self.deferred.take() {
            return Err(error);
        }
        let membership = self.membership.get_or_insert_with(|| {
            let coordinator = Coordinator::of_group(&self.cluster, &self.config.group_id);
            let settings = Settings {
                kind: GroupKind::Share,
                instance_id: None,
                assignor: None,
                rack: self.config.rack.clone(),
                max_poll_interval: self.config.max_poll_interval,
            };
            Membership::join(Arc::new(coordinator), settings, self.interest.clone())
        });
        let assigned = match membership.poll(&self.interest)? {
            Standing::Assigned(assigned) => assigned,
            Standing::Joining => return Ok(()),
            Standing::Lost => {
                membership.rejoin();
                return Ok(());
            }
        };
        let (member_id, _) = membership.identity();
        let now = Instant::now();
        self.resume_at.retain(|_, at| *at > now);
        let mut leaders: Vec<_> = self.by_leader(&assigned).into_iter().collect();
        leaders.retain(|(id, _)| !self.fetching.contains(id) && !self.resume_at.contains_key(id));
        if self.config.acquire_mode == AcquireMode::RecordLimit {
            // The brokers take turns.
            leaders.sort_by_key(|(id, _)| (*id <= self.held_from, *id));
            leaders.truncate(usize::from(self.fetching.is_empty()));
        }
        for (broker, wanted) in leaders {
            self.sessions.entry(broker).or_insert_with(|| {
                let (cluster, config) = (Arc::clone(&self.cluster), Arc::clone(&self.config));
                let session = Session::new(cluster, config, member_id.clone(), broker);
                let (sender, commands) = mpsc::unbounded_channel();
                self.tasks
                    .spawn(session.run(commands, self.results_sender.clone()));
                sender
            });
            let acks = self.take_acks(broker);
            self.fetching.insert(broker);
            self.command(broker, Command::Fetch(wanted, acks));
        }
        Ok(())
    }

    /// The `assigned` partitions of subscribed topics, by leader. Schedules a metadata request if a
    /// leader is unknown.
    fn by_leader(&mut self, assigned: &PartitionIds) -> BTreeMap<i32, Wanted> {
        let metadata = self.cluster.metadata();
        let topics = self.interest.names.iter();
        let names: BTreeMap<_, _> = topics
            .filter_map(|name| Some((metadata.topics.get(name)?.id, name)))
            .collect();
        let mut by_leader: BTreeMap<i32, Wanted> = BTreeMap::new();
        for &(id, index) in assigned {
            let found = names
                .get(&id)
                .and_then(|name| Some((*name, metadata.partition(name, index)?.leader)));
            match found {
                Some((name, leader)) if leader >= 0 => {
                    let partition = TopicPartition::new(Arc::clone(name), index);
                    let wanted = by_leader.entry(leader).or_default();
                    wanted.insert((id, index), partition);
                }
                _ => self.metadata_due = self.metadata_allowed,
            }
        }
        by_leader
    }

    fn adopt(&mut self, fetched: Fetched) {
        self.fetching.remove(&fetched.broker);
        self.held = fetched.held;
        self.held_from = fetched.broker;
        if !fetched.errors.is_empty() {
            self.metadata_due = self.metadata_allowed;
            let resume_at = Instant::now() + self.cluster.config().retry_backoff;
            self.resume_at.insert(fetched.broker, resume_at);
        }
        self.deferred = fetched.errors.into_iter().find(|error| match error.code() {
            Some(ErrorCode::CORRUPT_MESSAGE) => true,
            Some(ErrorCode::UNKNOWN_SERVER_ERROR) => false,
            _ => !error.is_transient(),
        });
    }

    async fn follow_metadata(&mut self, deadline: Instant) -> Result<(), ClientError> {
        if self.metadata_due > Instant::now() {
            return Ok(());
        }
        let names = &self.interest.names;
        let create = self.config.allow_auto_create;
        let refreshed = self.cluster.refresh(Topics::Named(names), create, deadline);
        let refreshed = refreshed.await;
        let config = self.cluster.config();
        self.metadata_allowed = Instant::now() + config.retry_backoff;
        self.metadata_due = self.metadata_allowed;
        match refreshed {
            Ok(metadata) => {
                check_topics(&metadata, names)?;
                self.metadata_due = crate::clock::after(config.metadata_max_age);
                Ok(())
            }
            Err(error) if error.is_transient() => Ok(()),
            Err(error) => Err(error),
        }
    }
}

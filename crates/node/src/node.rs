//! [`Node`]: the state that all request handlers share.
//!
//! Responsible for the published metadata image, for finding partitions, and for handing the controller's
//! replies to the requests that wait for them. Other modules add methods to [`Node`]; `handle.rs` has the
//! entry point for requests.
//!
//! N3  an image is published only after the logs of the partitions it adds exist, except in a log directory
//!     whose disk hangs: requests for those get a retriable error
//! N4  every map that clients choose the keys of is bounded or seeded

pub(crate) mod auto_creations;
pub(crate) mod replies;
pub(crate) mod tick;

use std::{
    collections::BTreeMap,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicI32, AtomicI64, Ordering},
    },
    time::Duration,
};

use arc_swap::ArcSwap;
use ottla_config::{BrokerConfig, ConfigMap, Described};
use ottla_links::Address;
use ottla_metadata::{AllocateProducerIds, Broker, Image, LevelRange, supported_features};
use ottla_quorum::{MetadataCommand, MetadataReply, MetadataRequest};
use ottla_records::OutputLimit;
use ottla_replication::Throttle;
use ottla_types::{BrokerEpoch, BrokerId, ErrorCode, Now, RequestToken, Saturate, TopicId, Uuid};
use parking_lot::Mutex;

use crate::{
    admission::{Admission, Admitted, ConnectionFacts, TopicKey},
    coordinators::{
        AllCoordinators, Coordinators, LogSettings,
        groups::{GroupEvent, GroupSettings},
        producer_ids::ProducerIds,
        shares::ShareSettings,
        transactions::TransactionSettings,
    },
    fetch_session::FetchSessions,
    loggers::Loggers,
    messages::Verdict,
    node::{auto_creations::AutoCreations, replies::Replies},
    partitions::{
        alarm::Alarm, assignments::DirectoryAssignments, cleaning::Cleaning,
        deletions::WaitingDeletions, directories::Directories, isr_proposals::InSyncChanges,
        log_creation::PendingCreations, map::Partitions, moves::Moves, output::Output,
        partition::Partition,
    },
    shares::SharePartitions,
    support::random::Random,
};

/// Why this node cannot serve a partition, and which broker can.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PartitionError {
    pub(crate) error_code: ErrorCode,
    /// Id of the leader and leader epoch, if another broker leads the partition.
    pub(crate) leader: Option<(i32, i32)>,
}

/// One broker or controller, without sockets and threads. All methods can be called from several threads.
#[derive(Debug)]
pub struct Node {
    node_id: BrokerId,
    cluster_id: String,
    static_config: BrokerConfig,
    config: ArcSwap<BrokerConfig>,
    output_limit: OutputLimit,
    features: BTreeMap<String, LevelRange>,
    image: Arc<ArcSwap<Image>>,
    partitions: ArcSwap<Partitions>,
    directories: Directories,
    fetch_sessions: FetchSessions,
    producer_ids: Arc<ProducerIds>,
    assignments: DirectoryAssignments,
    in_sync_changes: InSyncChanges,
    /// Measures the bytes sent to followers that count for `leader.replication.throttled.rate`.
    leader_throttle: Mutex<Throttle>,
    /// Partitions whose leader or role has changed since the [`ReplicaFetchers`](crate::ReplicaFetchers) last
    /// took this list.
    fetcher_updates: Mutex<Vec<Arc<Partition>>>,
    deletions: WaitingDeletions,
    /// When the next check for followers that lag behind is due.
    lag_check: Alarm,
    moves: Moves,
    pending_creations: PendingCreations,
    coordinators: AllCoordinators,
    share_partitions: SharePartitions,
    cleaning: Cleaning,
    controller_replies: Replies<MetadataReply>,
    /// Verdicts of transaction coordinators for requests that wait for them.
    verdicts: Replies<Verdict>,
    auto_creations: AutoCreations,
    random: Random,
    loggers: Arc<Loggers>,
    broker_epoch: AtomicI64,
    active_controller: AtomicI32,
    is_response_memory_low: AtomicBool,
    admission: OnceLock<Arc<dyn Admission>>,
    /// Incarnation ids of this broker's registrations that were seen in the metadata log.
    incarnations: Mutex<Vec<Uuid>>,
}

impl Node {
    /// A node without partitions. [`Self::publish`] adds them.
    #[must_use]
    pub fn new(
        cluster_id: String,
        config: BrokerConfig,
        directories: Directories,
        loggers: Arc<Loggers>,
        seed: u64,
    ) -> Self {
        let slots: usize = config.network.fetch_session_slots.saturate();
        directories.cordon(&config.logs.cordoned_dirs);
        let producer_ids = Arc::<ProducerIds>::default();
        let image = Arc::new(ArcSwap::from_pointee(Image::default()));
        Self {
            node_id: config.identity.node_id,
            cluster_id,
            output_limit: OutputLimit(config.logs.decompressed_max_bytes.saturate()),
            features: supported_features(),
            image: Arc::clone(&image),
            partitions: ArcSwap::from_pointee(Partitions::new(seed)),
            directories,
            fetch_sessions: FetchSessions::new(slots),
            producer_ids: Arc::clone(&producer_ids),
            assignments: DirectoryAssignments::default(),
            in_sync_changes: InSyncChanges::default(),
            leader_throttle: Mutex::new(replication_throttle(&config)),
            fetcher_updates: Mutex::default(),
            deletions: WaitingDeletions::default(),
            lag_check: Alarm::default(),
            moves: Moves::default(),
            pending_creations: PendingCreations::default(),
            share_partitions: SharePartitions::new(config.shares.max_sessions.saturate()),
            coordinators: AllCoordinators {
                groups: Coordinators::new(
                    Arc::new(GroupSettings::new(&config, Arc::clone(&image))),
                    LogSettings::of_groups(&config),
                    seed,
                ),
                transactions: Coordinators::new(
                    TransactionSettings::new(&config, producer_ids),
                    LogSettings::of_transactions(&config),
                    seed,
                ),
                shares: Coordinators::new(
                    ShareSettings::new(&config, Arc::clone(&image)),
                    LogSettings::of_shares(&config),
                    seed,
                ),
            },
            cleaning: Cleaning::default(),
            controller_replies: Replies::default(),
            verdicts: Replies::default(),
            auto_creations: AutoCreations::default(),
            random: Random::new(seed),
            loggers,
            broker_epoch: AtomicI64::new(-1),
            active_controller: AtomicI32::new(-1),
            is_response_memory_low: AtomicBool::new(false),
            admission: OnceLock::new(),
            incarnations: Mutex::default(),
            config: ArcSwap::from_pointee(config.clone()),
            static_config: config,
        }
    }

    /// Sets the authorizer and the quotas for all further requests. Without this call, every request is
    /// allowed. Only the first call has an effect.
    pub fn set_admission(&self, admission: Arc<dyn Admission>) {
        self.admission.get_or_init(|| admission);
    }

    pub(crate) const fn incarnations(&self) -> &Mutex<Vec<Uuid>> {
        &self.incarnations
    }

    pub(crate) fn shared_admission(&self) -> Option<Arc<dyn Admission>> {
        self.admission.get().cloned()
    }

    pub(crate) fn admission(&self) -> Option<&dyn Admission> {
        self.admission.get().map(|admission| &**admission)
    }

    /// Id of this node.
    #[must_use]
    pub const fn node_id(&self) -> BrokerId {
        self.node_id
    }

    /// Id of the cluster.
    #[must_use]
    pub fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    /// The published metadata image.
    #[must_use]
    pub fn image(&self) -> Arc<Image> {
        self.image.load_full()
    }

    pub(crate) fn image_cell(&self) -> &ArcSwap<Image> {
        &self.image
    }

    pub(crate) const fn partitions_cell(&self) -> &ArcSwap<Partitions> {
        &self.partitions
    }

    /// The effective configuration: that of the file, overridden by the dynamic configuration of the cluster.
    #[must_use]
    pub fn config(&self) -> Arc<BrokerConfig> {
        self.config.load_full()
    }

    pub(crate) const fn static_config(&self) -> &BrokerConfig {
        &self.static_config
    }

    pub(crate) fn set_config(&self, config: BrokerConfig) {
        self.directories.reconfigure(&config);
        self.coordinators.groups.settings().reconfigure(&config);
        self.config.store(Arc::new(config));
    }

    /// The log directories.
    #[must_use]
    pub const fn directories(&self) -> &Directories {
        &self.directories
    }

    pub(crate) fn loggers(&self) -> &Loggers {
        &self.loggers
    }

    pub(crate) const fn coordinators(&self) -> &AllCoordinators {
        &self.coordinators
    }

    pub(crate) const fn share_partitions(&self) -> &SharePartitions {
        &self.share_partitions
    }

    pub(crate) const fn cleaning(&self) -> &Cleaning {
        &self.cleaning
    }

    pub(crate) const fn output_limit(&self) -> OutputLimit {
        self.output_limit
    }

    pub(crate) const fn supported_features(&self) -> &BTreeMap<String, LevelRange> {
        &self.features
    }

    pub(crate) const fn fetch_sessions(&self) -> &FetchSessions {
        &self.fetch_sessions
    }

    pub(crate) const fn pending_creations(&self) -> &PendingCreations {
        &self.pending_creations
    }

    pub(crate) const fn moves(&self) -> &Moves {
        &self.moves
    }

    pub(crate) const fn in_sync_changes(&self) -> &InSyncChanges {
        &self.in_sync_changes
    }

    pub(crate) const fn leader_throttle(&self) -> &Mutex<Throttle> {
        &self.leader_throttle
    }

    pub(crate) const fn fetcher_updates(&self) -> &Mutex<Vec<Arc<Partition>>> {
        &self.fetcher_updates
    }

    pub(crate) const fn deletions(&self) -> &WaitingDeletions {
        &self.deletions
    }

    pub(crate) const fn lag_check(&self) -> &Alarm {
        &self.lag_check
    }

    /// The registration of this process in an image; `None` if the image is older.
    pub(crate) fn own_registration<'a>(&self, image: &'a Image) -> Option<&'a Broker> {
        let own = image.cluster().broker(self.node_id);
        own.filter(|own| own.epoch == self.broker_epoch())
    }

    pub(crate) const fn assignments(&self) -> &DirectoryAssignments {
        &self.assignments
    }

    pub(crate) fn producer_ids(&self) -> &ProducerIds {
        &self.producer_ids
    }

    /// Requests the next block of producer ids if few are left. Does not wait for it.
    pub(crate) fn keep_producer_ids(&self, out: &mut Vec<Output>) {
        if self.producer_ids.must_request() {
            let command = AllocateProducerIds {
                broker: self.node_id,
                broker_epoch: self.broker_epoch(),
            };
            out.push(Output::Metadata(MetadataRequest {
                token: None,
                command: MetadataCommand::AllocateProducerIds(command),
                may_forward: true,
            }));
        }
    }

    /// Epoch of this broker's registration, -1 before it is registered.
    #[must_use]
    pub fn broker_epoch(&self) -> BrokerEpoch {
        BrokerEpoch(self.broker_epoch.load(Ordering::Acquire))
    }

    /// Sets the epoch of this broker's registration.
    pub fn set_broker_epoch(&self, epoch: BrokerEpoch) {
        self.broker_epoch.store(epoch.0, Ordering::Release);
    }

    /// Id of the active controller, -1 if it is unknown.
    #[must_use]
    pub fn active_controller(&self) -> BrokerId {
        BrokerId(self.active_controller.load(Ordering::Acquire))
    }

    /// Sets the id of the active controller.
    pub fn set_active_controller(&self, id: BrokerId) {
        self.active_controller.store(id.0, Ordering::Release);
    }

    /// Whether fetch responses leave records in their files wherever possible, instead of copying them.
    #[must_use]
    pub fn is_response_memory_low(&self) -> bool {
        self.is_response_memory_low.load(Ordering::Relaxed)
    }

    /// Reports whether unsent responses use much of the memory that they may use.
    pub fn set_response_memory_low(&self, is_low: bool) {
        self.is_response_memory_low.store(is_low, Ordering::Relaxed);
    }

    pub(crate) fn random_positive(&self) -> i32 {
        self.random.positive()
    }

    /// A random unfenced broker. Responses give it as the controller, as in Apache Kafka: every broker
    /// forwards requests to the active controller.
    pub(crate) fn any_unfenced_broker(&self, image: &Image) -> BrokerId {
        let active: Vec<BrokerId> = image
            .cluster()
            .brokers()
            .filter(|broker| !broker.fenced)
            .map(|broker| broker.id)
            .collect();
        let pick: usize = self.random_positive().saturate();
        pick.checked_rem(active.len())
            .and_then(|index| active.get(index).copied())
            .unwrap_or(BrokerId::NONE)
    }

    /// Whether a listener is bound to all addresses and `advertised.listeners` is not set.
    pub(crate) fn advertises_local_address(&self, listener: &str) -> bool {
        let listeners = &self.static_config.listeners;
        !listeners.advertised_given
            && listeners
                .listeners
                .iter()
                .find(|endpoint| endpoint.listener == listener)
                .is_some_and(|endpoint| {
                    matches!(endpoint.host.as_deref(), None | Some("" | "0.0.0.0" | "::"))
                })
    }

    /// Address at which this broker reaches another one, or itself.
    pub(crate) fn address_of(&self, broker: BrokerId) -> Option<Address> {
        let image = self.image();
        let listeners = &self.static_config.listeners;
        let endpoint = image
            .cluster()
            .broker(broker)?
            .listener(&listeners.inter_broker)?;
        let advertised = Address {
            host: endpoint.host.clone(),
            port: endpoint.port,
        };
        if broker != self.node_id {
            return Some(advertised);
        }
        // The advertised address may be one that works only from outside, such as that of a container.
        let mut own = listeners.listeners.iter();
        let own = own.find(|own| own.listener == listeners.inter_broker);
        let (host, port) = own.map_or((None, 0), |own| (own.host.as_deref(), own.port));
        Some(Address {
            host: match host {
                None | Some("" | "0.0.0.0" | "::") => LOOPBACK.to_owned(),
                Some(host) => host.to_owned(),
            },
            port: if port == 0 { advertised.port } else { port },
        })
    }

    pub(crate) const fn auto_creations(&self) -> &AutoCreations {
        &self.auto_creations
    }

    /// Processes the controller's reply to a command. If a client's request waits for it under `token`, keeps
    /// the reply and wakes the request.
    pub fn controller_replied(
        &self,
        now: Now,
        token: Option<RequestToken>,
        reply: MetadataReply,
        out: &mut Vec<Output>,
    ) {
        if let MetadataReply::CreateTopics(outcomes) = &reply
            && token.is_none()
        {
            for topic in outcomes {
                self.auto_creations
                    .decided(now.mono, &topic.name, topic.outcome.as_ref().err());
            }
            let outcomes = outcomes.iter().map(|topic| {
                let refusal = topic.outcome.as_ref().err();
                let reason = refusal.map(|it| it.message.clone().unwrap_or_default());
                (topic.name.clone(), reason)
            });
            let event = GroupEvent::TopicsDecided(outcomes.collect());
            self.coordinators.groups.tell_all(&event, out);
        }
        if let MetadataReply::AssignedReplicas(outcome) = &reply
            && token.is_none()
        {
            if self.assignments.answered(outcome) {
                self.send_assignments(now.mono, out);
            } else {
                self.review_assignments_later(now.mono, out);
            }
        }
        if let MetadataReply::AlteredPartitions(outcome) = &reply
            && token.is_none()
        {
            self.proposals_decided(now, outcome.as_deref(), out);
        }
        if let MetadataReply::ProducerIds(outcome) = &reply
            && token.is_none()
        {
            self.producer_ids.received(outcome.as_ref());
        }
        if let Some(token) = token
            && self.controller_replies.give(token, reply)
        {
            out.push(Output::Wake(token));
        }
    }

    /// To be called when a connection is closed. If a broker has sent its heartbeats on it, the controller
    /// soon ends the session of that broker.
    pub fn connection_closed(&self, connection: &ConnectionFacts, out: &mut Vec<Output>) {
        self.share_partitions.connection_closed(connection.id, out);
        if let Some((broker, epoch)) = connection.broker.lock().take() {
            out.push(Output::Metadata(MetadataRequest {
                token: None,
                command: MetadataCommand::LostContact(broker, epoch),
                may_forward: false,
            }));
        }
    }

    pub(crate) const fn controller_replies(&self) -> &Replies<MetadataReply> {
        &self.controller_replies
    }

    pub(crate) const fn verdicts(&self) -> &Replies<Verdict> {
        &self.verdicts
    }

    /// The configuration of a topic as responses show it.
    pub(crate) fn describe_topic(&self, overrides: &ConfigMap) -> Vec<Described> {
        ottla_config::describe_topic(&self.config.load(), overrides, None)
    }

    /// Finds a partition that this broker leads.
    pub(crate) fn partition(
        &self,
        topic: Admitted<TopicKey<'_>>,
        index: i32,
    ) -> Result<Arc<Partition>, PartitionError> {
        let partition = self.replica(topic, index)?;
        if partition.is_led() {
            return Ok(partition);
        }
        // The log directory has failed, and the controller has moved the leadership.
        let is_lost = partition.log().fault().is_some();
        Err(PartitionError {
            error_code: if is_lost {
                ErrorCode::KAFKA_STORAGE_ERROR
            } else {
                ErrorCode::NOT_LEADER_OR_FOLLOWER
            },
            leader: Some(partition.leader_and_epoch()).filter(|(leader, _)| *leader >= 0),
        })
    }

    /// Finds a partition of which this broker has a replica.
    pub(crate) fn replica(
        &self,
        topic: Admitted<TopicKey<'_>>,
        index: i32,
    ) -> Result<Arc<Partition>, PartitionError> {
        let find = || match *topic {
            TopicKey::Id(id) => self.partition_by_id(id, index),
            TopicKey::Name(name) => self.partition_by_name(name, index),
        };
        match find() {
            // The log may have been created between the two lookups in `find`.
            Err(error) if error.error_code == ErrorCode::KAFKA_STORAGE_ERROR => find(),
            found => found,
        }
    }

    fn partition_by_id(&self, id: TopicId, index: i32) -> Result<Arc<Partition>, PartitionError> {
        if let Some(partition) = self.partitions.load().by_id(id, index) {
            return Ok(Arc::clone(partition));
        }
        let image = self.image.load();
        let topic = image.topics().by_id(id);
        Err(self.partition_error(
            topic.map(|topic| &**topic),
            index,
            ErrorCode::UNKNOWN_TOPIC_ID,
        ))
    }

    fn partition_by_name(&self, name: &str, index: i32) -> Result<Arc<Partition>, PartitionError> {
        if let Some(partition) = self.partitions.load().by_name(name, index) {
            return Ok(Arc::clone(partition));
        }
        let image = self.image.load();
        let topic = image.topics().by_name(name);
        let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
        Err(self.partition_error(topic.map(|topic| &**topic), index, unknown))
    }

    fn partition_error(
        &self,
        topic: Option<&ottla_metadata::Topic>,
        index: i32,
        unknown: ErrorCode,
    ) -> PartitionError {
        let Some(topic) = topic else {
            return PartitionError {
                error_code: unknown,
                leader: None,
            };
        };
        let Some(partition) = topic.partition(ottla_types::PartitionIndex(index)) else {
            let error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
            return PartitionError {
                error_code,
                leader: None,
            };
        };
        let leader = partition.leader.filter(|leader| *leader != self.node_id);
        // If this broker has a replica without a log, and none is being created, then its log directory has
        // failed.
        let is_pending = || {
            let index = ottla_types::PartitionIndex(index);
            self.pending_creations.contains(topic.id, index)
        };
        let is_ours = partition.replicas.contains(&self.node_id);
        let error_code = if is_ours && !is_pending() {
            ErrorCode::KAFKA_STORAGE_ERROR
        } else {
            ErrorCode::NOT_LEADER_OR_FOLLOWER
        };
        let leader = leader.map(|leader| (leader.0, partition.leader_epoch.0));
        PartitionError { error_code, leader }
    }

    /// All partitions of which this node has a replica.
    #[must_use]
    pub fn all_partitions(&self) -> Vec<Arc<Partition>> {
        self.partitions.load().iter().cloned().collect()
    }
}

/// A throttle that measures the rate as `replication.quota.window.num` and `.size.seconds` say.
pub(crate) fn replication_throttle(config: &BrokerConfig) -> Throttle {
    let seconds: u64 = config.replication.quota_sample_seconds.saturate();
    let samples = config.replication.quota_samples.saturate();
    Throttle::new(samples, Duration::from_secs(seconds))
}

/// The address of this machine for itself.
const LOOPBACK: &str = "127.0.0.1";

//! [`Node`]: the parts of a node, put together.
//!
//! Responsible for the state that request handlers use, and for passing the controller's replies to the parts and
//! requests that wait for them. The entry points of the layers above are methods of [`Node`] too: `handle.rs` and
//! `request/parked.rs` have those for requests, and `publish.rs` has those for metadata images.

mod auto_creations;
mod backup;
mod config_check;
mod coordinator_moves;
mod delivery;
mod error_counts;
mod fetchers;
mod health;
mod injected;
mod internal_replicas;
mod lasting_errors;
mod linking;
mod log_tasks;
mod maintenance_tasks;
mod missing_topics;
mod replies;
mod state_machines;
mod stored_mistakes;
mod tick;
mod tiering;

use std::{
    collections::BTreeMap,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
};

use ottla_config::BrokerConfig;
use ottla_metadata::{
    Image, ReportLogs,
    state::{ConfigKind, LevelRange, supported_features},
};
use ottla_protocol::ApiKey;
use ottla_quorum::{MetadataCommand, MetadataReply, MetadataRequest};
use ottla_types::{BrokerEpoch, BrokerId, Now, RequestToken, Saturate};

use self::{
    auto_creations::AutoCreations, coordinator_moves::CoordinatorMoves, error_counts::ErrorCounts,
    internal_replicas::Growth, lasting_errors::LastingErrors, missing_topics::RefusedCreations,
    replies::Replies, state_machines::StateMachines,
};
pub use self::{
    backup::{BackupReport, BackupStatus},
    config_check::ConfigCheck,
};
pub use self::{delivery::DeliveryReporter, linking::MirrorReporter};
use crate::{
    admission::{Access, Admission, Caller, ConnectionFacts, Quotas, Rights},
    clients::Clients,
    context::{NodeContext, SchemaValidator},
    coordinators::{AllCoordinators, groups::GroupEvent, producer_ids::ProducerIds},
    fetch_session::FetchSessions,
    health::HealthSource,
    loggers::Loggers,
    messages::{Question, Verdict},
    partitions::{Directories, HostedPartitions, Output},
    remote::RemoteLogs,
    shares::SharePartitions,
    support::Random,
};

/// One broker or controller, without sockets and threads. All methods can be called from several threads.
///
/// The program that runs it passes requests to [`Self::handle_each`], and continues parked ones with
/// [`Self::resume`]. For each image of the [`Quorum`](ottla_quorum::Quorum) it calls [`Self::prepare`],
/// [`Self::make_partitions`] and [`Self::publish`], in this order. Most methods add [`Output`]s to `out`; each
/// output names the method to call next.
#[derive(Debug)]
pub struct Node {
    node_id: BrokerId,
    cluster_id: String,
    features: BTreeMap<String, LevelRange>,
    context: Arc<NodeContext>,
    partitions: HostedPartitions,
    remote: Arc<RemoteLogs>,
    machines: Arc<StateMachines>,
    fetch_sessions: FetchSessions,
    clients: Clients,
    controller_replies: Replies<MetadataReply>,
    /// Verdicts of transaction coordinators for requests that wait for them.
    verdicts: Replies<Verdict>,
    auto_creations: AutoCreations,
    coordinator_moves: CoordinatorMoves,
    random: Random,
    loggers: Arc<Loggers>,
    is_response_memory_low: AtomicBool,
    admission: OnceLock<Arc<dyn Admission>>,
    quotas: Quotas,
    error_counts: ErrorCounts,
    lasting_errors: LastingErrors,
    refused_creations: RefusedCreations,
    growth: Growth,
    /// The subsystems outside this crate.
    health_sources: parking_lot::Mutex<Vec<Arc<dyn HealthSource>>>,
    config_check: OnceLock<Arc<dyn ConfigCheck>>,
    schema_validator: OnceLock<Arc<dyn SchemaValidator>>,
    backup: parking_lot::Mutex<Option<BackupReport>>,
    delivery_reporter: OnceLock<Arc<dyn DeliveryReporter>>,
    mirror_reporter: OnceLock<Arc<dyn MirrorReporter>>,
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
        let quotas = Quotas::new(&config, seed);
        let context = Arc::new(NodeContext::new(config));
        let remote = Arc::new(RemoteLogs::new(Arc::clone(&context)));
        let machines = Arc::new(StateMachines::new(&context, Arc::clone(&remote), seed));
        let observer = Arc::<StateMachines>::clone(&machines);
        Self {
            node_id: context.node_id(),
            cluster_id,
            features: supported_features(),
            partitions: HostedPartitions::new(Arc::clone(&context), directories, observer, seed),
            context,
            remote,
            machines,
            fetch_sessions: FetchSessions::new(slots),
            clients: Clients::default(),
            controller_replies: Replies::default(),
            verdicts: Replies::default(),
            auto_creations: AutoCreations::default(),
            coordinator_moves: CoordinatorMoves::default(),
            random: Random::new(seed),
            loggers,
            is_response_memory_low: AtomicBool::new(false),
            admission: OnceLock::new(),
            quotas,
            error_counts: ErrorCounts::default(),
            lasting_errors: LastingErrors::default(),
            refused_creations: RefusedCreations::default(),
            growth: Growth::default(),
            health_sources: parking_lot::Mutex::default(),
            config_check: OnceLock::new(),
            schema_validator: OnceLock::new(),
            backup: parking_lot::Mutex::new(None),
            delivery_reporter: OnceLock::new(),
            mirror_reporter: OnceLock::new(),
        }
    }

    /// Panics if an invariant of a partition leader, a coordinator or a share partition is broken. For the simulation.
    pub fn check_invariants(&self) {
        for partition in self.all_partitions() {
            partition.check_invariants();
        }
        let coordinators = &self.machines.coordinators;
        coordinators.groups.check_invariants();
        coordinators.transactions.check_invariants();
        coordinators.shares.check_invariants();
        self.machines.shares.check_invariants();
    }

    pub(crate) fn context(&self) -> &NodeContext {
        &self.context
    }

    pub(crate) fn shared_context(&self) -> Arc<NodeContext> {
        Arc::clone(&self.context)
    }

    pub(crate) const fn partitions(&self) -> &HostedPartitions {
        &self.partitions
    }

    pub(crate) const fn clients(&self) -> &Clients {
        &self.clients
    }

    /// The authorization checks for a request of `client` that needs `rights`.
    pub(crate) fn access<'a>(
        &'a self,
        client: Caller<'a>,
        api: ApiKey,
        rights: &'static Rights,
    ) -> Access<'a> {
        Access::new(&self.context, self.admission(), client, api, rights)
    }

    /// Sets an authorizer and quotas for all further requests, in addition to those of the configuration.
    /// Only the first call has an effect.
    pub fn set_admission(&self, admission: Arc<dyn Admission>) {
        self.admission.get_or_init(|| admission);
    }

    /// Sets the check for topics with schema validation, which refuse all batches until then. Only the first call has an
    /// effect.
    pub fn set_schema_validator(&self, validator: Arc<dyn SchemaValidator>) {
        self.schema_validator.get_or_init(|| validator);
    }

    pub(crate) fn schema_validator(&self) -> Option<&dyn SchemaValidator> {
        self.schema_validator.get().map(|validator| &**validator)
    }

    pub(crate) const fn coordinator_moves(&self) -> &CoordinatorMoves {
        &self.coordinator_moves
    }

    pub(crate) const fn quotas(&self) -> &Quotas {
        &self.quotas
    }

    pub(crate) const fn error_counts(&self) -> &ErrorCounts {
        &self.error_counts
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
        self.context.image()
    }

    /// The effective configuration: that of the file, overridden by the dynamic configuration of the cluster.
    #[must_use]
    pub fn config(&self) -> Arc<BrokerConfig> {
        self.context.config()
    }

    pub(crate) fn static_config(&self) -> &BrokerConfig {
        self.context.static_config()
    }

    pub(crate) fn set_config(&self, config: BrokerConfig) {
        self.directories().reconfigure(&config);
        self.machines
            .coordinators
            .groups
            .settings()
            .reconfigure(&config);
        self.context.set_config(config);
    }

    /// The log directories.
    #[must_use]
    pub const fn directories(&self) -> &Directories {
        self.partitions.directories()
    }

    pub(crate) fn loggers(&self) -> &Loggers {
        &self.loggers
    }

    pub(crate) fn coordinators(&self) -> &AllCoordinators {
        &self.machines.coordinators
    }

    pub(crate) fn share_partitions(&self) -> &SharePartitions {
        &self.machines.shares
    }

    pub(crate) const fn supported_features(&self) -> &BTreeMap<String, LevelRange> {
        &self.features
    }

    pub(crate) const fn fetch_sessions(&self) -> &FetchSessions {
        &self.fetch_sessions
    }

    pub(crate) fn producer_ids(&self) -> &ProducerIds {
        &self.machines.producer_ids
    }

    /// Requests the next block of producer ids if few are left. Does not wait for it.
    pub(crate) fn keep_producer_ids(&self, out: &mut Vec<Output>) {
        self.machines.keep_producer_ids(out);
    }

    /// Epoch of this broker's registration, -1 before it is registered.
    #[must_use]
    pub fn broker_epoch(&self) -> BrokerEpoch {
        self.context.broker_epoch()
    }

    /// Sets the epoch of this broker's registration.
    pub fn set_broker_epoch(&self, epoch: BrokerEpoch) {
        self.context.set_broker_epoch(epoch);
    }

    /// Id of the active controller, -1 if it is unknown.
    #[must_use]
    pub fn active_controller(&self) -> BrokerId {
        self.context.active_controller()
    }

    /// Sets the id of the active controller.
    pub fn set_active_controller(&self, id: BrokerId) {
        self.context.set_active_controller(id);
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

    pub(crate) const fn random(&self) -> &Random {
        &self.random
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
                if let Err(refusal) = &topic.outcome {
                    self.refused_creations.note(now.mono, &topic.name, refusal);
                }
                self.auto_creations
                    .decided(now.mono, &topic.name, topic.outcome.as_ref().err());
            }
            let outcomes = outcomes.iter().map(|topic| {
                let refusal = topic.outcome.as_ref().err();
                let reason = refusal.map(|it| it.message.clone().unwrap_or_default());
                (topic.name.clone(), reason)
            });
            let event = GroupEvent::TopicsDecided(outcomes.collect());
            self.machines.coordinators.groups.tell_all(&event, out);
        }
        if token.is_none() && matches!(reply, MetadataReply::Generic(_)) {
            let outcome = reply.into_generic::<ReportLogs>().flatten();
            return self
                .partitions
                .log_reports()
                .logs_reported(now.mono, outcome, out);
        }
        if let MetadataReply::AlteredConfigs(outcomes) = &reply
            && let (None, [(resource, Err(refusal))]) = (token, &outcomes[..])
        {
            if resource.kind == ConfigKind::TOPIC {
                self.growth.refused(now.mono, refusal);
            } else {
                self.partitions.losses().losses_refused(now.mono, refusal);
            }
        }
        if let MetadataReply::ElectedLeaders(topics, error) = &reply
            && token.is_none()
        {
            self.growth.reassigned(now.mono, topics, *error);
        }
        if let MetadataReply::AssignedReplicas(outcome) = &reply
            && token.is_none()
        {
            self.partitions
                .assignments()
                .assignments_decided(now.mono, outcome, out);
        }
        if let MetadataReply::AlteredPartitions(outcome) = &reply
            && token.is_none()
        {
            self.partitions
                .isr_proposals()
                .proposals_decided(now, outcome.as_deref(), out);
        }
        if let MetadataReply::ProducerIds(outcome) = &reply
            && token.is_none()
        {
            self.machines.producer_ids.received(outcome.as_ref());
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
        self.clients.close(connection.id);
        self.machines.shares.connection_closed(connection.id, out);
        self.partitions().postponed.connection_closed(connection.id);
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

    /// Passes on the verdict to the requests that wait for it.
    pub(crate) fn verified(&self, question: &Question, verdict: &Verdict, out: &mut Vec<Output>) {
        for token in &question.tokens {
            if self.verdicts().give(*token, verdict.clone()) {
                out.push(Output::Wake(*token));
            }
        }
    }
}

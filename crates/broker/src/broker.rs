//! Starting and stopping a node.

mod guest;
#[cfg(all(test, feature = "console"))]
mod tests;

use std::{net::SocketAddr, sync::Arc, time::Duration};

use crossbeam_channel::{Receiver, RecvTimeoutError, bounded, unbounded};
use ottla_config::{BrokerConfig, Value};
use ottla_net::{ConnectionQuota, Listener, Wakers};
use ottla_node::{Message, Messenger, Node, open_storage};
use ottla_quorum::Quorum;
use ottla_storage::fs::{FileSystem, OsFileSystem};
use ottla_types::{BrokerId, Mono, Now, Saturate};
use tokio::runtime::Runtime;
use tracing::{info, warn};

pub(crate) use self::guest::Guest;
use crate::{
    admin::{self, AdminListener},
    admin_defaults::AdminDefaults,
    clock::Clock,
    descriptors::{self, Descriptors},
    dry_run, entropy,
    error::StartError,
    failure::Failure,
    listeners::Servers,
    metrics::{NodeMetrics, TimedFileSystem},
    network::{
        opa,
        providers::Providers,
        sasl::Sasl,
        sockets::{bind, quota_limits},
        tls::Tls,
    },
    opening::{Options, abandon_start, open_node},
    running::{Ending, Running},
    runtime::NodeRuntime,
    thread_limit,
    threads::{
        cleaner,
        disks::DiskThreads,
        dispatch::Dispatch,
        fetchers::FetcherThreads,
        housekeeping::{TimerInbox, Timers},
        metadata::{MetadataInbox, MetadataThread},
        movers, peer_clients,
    },
    tiering::StoreRuntime,
};

/// While a start waits for an active controller, it checks this often whether it was cancelled.
const CANCEL_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How long a cancelled start may go on. A node that has started can stop cleanly, which saves the next start a recovery.
const CANCEL_GRACE: Duration = Duration::from_secs(5);

/// A running node.
///
/// [`Self::builder`] starts one for a test, and [`Self::start`] one with a configuration of your own. Starting and
/// stopping block the calling thread, and may be called from async code. Dropping a broker stops it like
/// [`Self::stop`], and logs the error if there is one.
#[derive(Debug)]
pub struct Broker {
    addresses: Vec<(String, SocketAddr)>,
    /// Precedes `running`, so that a drop ends the links before their logs close.
    #[cfg(feature = "console")]
    services: crate::services::Services,
    running: Running,
    admin: AdminListener,
}

/// The receiving ends of the channels in [`Dispatch`], for the threads of a node.
struct Inboxes {
    timers: TimerInbox,
    metadata: MetadataInbox,
    messenger: Receiver<Message>,
    movers: Receiver<()>,
}

impl Broker {
    /// Starts a node, and returns when it serves clients.
    ///
    /// The node expects to be the main user of the process: it raises the soft limit of open files to the hard limit,
    /// starts threads for all processors, and asks glibc to release free memory. [`Self::builder`] does none of that.
    ///
    /// # Errors
    /// When a log directory, a listener or the metadata log cannot be used.
    pub fn start(options: Options) -> Result<Self, StartError> {
        Self::start_unless(options, || false)
    }

    /// Like [`Self::start`], but cancels the start if `is_stopped` returns true: at once while it waits for other
    /// controllers, otherwise if the start does not complete within five seconds.
    ///
    /// # Errors
    /// The errors of [`Self::start`], and [`StartError::Stopped`] or [`StartError::Cancelled`] when the start
    /// was cancelled.
    pub fn start_unless(
        options: Options,
        is_stopped: impl Fn() -> bool,
    ) -> Result<Self, StartError> {
        Self::start_with(
            Arc::new(OsFileSystem),
            options,
            &AdminDefaults::default(),
            is_stopped,
        )
    }

    /// Like [`Self::start_unless`], with the log directories on `fs`, and with HTTP ports that need no setting.
    ///
    /// # Errors
    /// The errors of [`Self::start_unless`].
    pub fn start_with(
        fs: Arc<dyn FileSystem>,
        options: Options,
        defaults: &AdminDefaults,
        is_stopped: impl Fn() -> bool,
    ) -> Result<Self, StartError> {
        Self::launch(fs, options, defaults, None, is_stopped)
    }

    /// Starts a node that owns its process, unless it is a `guest`.
    pub(crate) fn launch(
        fs: Arc<dyn FileSystem>,
        options: Options,
        defaults: &AdminDefaults,
        guest: Option<&Guest>,
        is_stopped: impl Fn() -> bool,
    ) -> Result<Self, StartError> {
        let (config, owns_process) = (&options.config, guest.is_none());
        check_protections(config)?;
        check_mistakes(&options)?;
        let (metrics, clock) = (NodeMetrics::default(), Clock::start());
        let fs = TimedFileSystem::wrap(fs, &metrics, clock);
        let (sasl, tls, providers) = load_security(config, clock)?;
        if owns_process {
            prepare_process(config, &*fs)?;
        }
        let descriptors = Descriptors::of_process(Arc::clone(&fs));
        let runtime = NodeRuntime::start(owns_process)?;
        let failed = Failure::default();
        providers.start(runtime.get(), &failed);
        let store = StoreRuntime::start(config, owns_process, &failed)?;
        let parts = admin::Parts::new(&sasl, &tls, &metrics, clock, &failed);
        #[cfg(feature = "backup")]
        let parts = parts.with_bucket_identity(store.as_ref().map(|it| Arc::clone(&it.identity)));
        let admin = AdminListener::start(config, defaults, parts)?;
        let (now, seed) = (clock.now().wall, entropy::number()?);
        let mut opened = open_storage(&fs, config, options.cluster_id.as_deref(), now, seed)?;
        guest.inspect(|it| it.extend(&mut opened.bootstrap));
        let listeners = bind(config)?;
        let address = |it: &Listener| (it.name().to_owned(), it.local_addr());
        let mut addresses = Vec::from_iter(listeners.iter().map(address));
        let loading_since = clock.mono();
        let (node, quorum) = open_node(&options, opened, fs, clock, &addresses)?;
        if let Some(agent) = providers.opa.clone() {
            node.set_policy_agent(agent);
        }
        let disks = Arc::new(DiskThreads::new(&node));
        metrics.attach(&node, &disks.metrics, clock);
        admin.attach(&node);
        let mut guard = StartGuard(Some(Arc::clone(&node)));
        let (metadata, messages) = std::sync::mpsc::channel();
        let (deadlines, deadline_receiver) = unbounded();
        let (wake_movers, mover_wakeups) = bounded(1);
        let (peer_messages, messages_to_send) = unbounded();
        let (logs_created, log_creations) = bounded(1);
        let (index_writes, index_write_receiver) = unbounded();
        let dispatch = Dispatch {
            node: Arc::clone(&node),
            clock,
            wakers: Wakers::new(),
            disks,
            metadata,
            deadlines,
            wake_movers,
            fetchers: FetcherThreads::new(&node, runtime.get(), &descriptors, owns_process),
            peer_messages,
            logs_created,
            index_writes,
            sasl,
            tls,
            metrics,
            config_changed: Arc::default(),
            connections: ConnectionQuota::new(quota_limits(&config.network)),
            failed,
            owns_process,
        };
        #[cfg(feature = "schemas")]
        crate::validation::attach(&dispatch, admin.catalog());
        crate::health::attach(&dispatch, providers);
        #[cfg(feature = "console")]
        let services = crate::services::Services::start(&admin.shared, &dispatch)?;
        let inboxes = Inboxes {
            timers: TimerInbox {
                deadlines: deadline_receiver,
                index_writes: index_write_receiver,
            },
            metadata: MetadataInbox {
                messages,
                logs_created: log_creations,
                runtime: runtime.get().handle().clone(),
            },
            messenger: messages_to_send,
            movers: mover_wakeups,
        };
        descriptors.share(&dispatch, runtime.get());
        let servers = Servers::new(config, &dispatch, guest.and_then(|it| it.faults.clone()));
        let mut running = Running::new(dispatch, servers, runtime, store);
        let parts = (quorum, inboxes, listeners);
        match run(&mut running, config, parts, loading_since, is_stopped) {
            Ok(served) => update_addresses(&mut addresses, served, config),
            Err(error) => {
                running.abandon(&error);
                return Err(error);
            }
        }
        guard.0 = None;
        admin.set_serving();
        log_started(config);
        Ok(Self {
            addresses,
            #[cfg(feature = "console")]
            services,
            running,
            admin,
        })
    }

    /// Names and addresses of the listeners at the end of the start.
    #[must_use]
    pub fn addresses(&self) -> &[(String, SocketAddr)] {
        &self.addresses
    }

    /// The URL of the admin listener, such as `http://127.0.0.1:9644`, if the node has one.
    #[must_use]
    pub fn admin_url(&self) -> Option<&str> {
        self.admin.url()
    }

    /// The URL of the schema registry, such as `http://127.0.0.1:8081`, if the node serves one.
    #[must_use]
    pub fn schema_registry_url(&self) -> Option<&str> {
        self.admin.registry_url()
    }

    /// The URL of the REST proxy, such as `http://127.0.0.1:8082`, if the node serves one.
    #[must_use]
    pub fn rest_proxy_url(&self) -> Option<&str> {
        self.admin.rest_proxy_url()
    }

    /// A client of the inter-broker listener, with the node's own key and login.
    #[cfg(feature = "console")]
    #[doc(hidden)]
    pub fn node_client(&self) -> std::io::Result<ottla_client::Connector> {
        admin::clients::of_node(&self.admin.shared).map_err(std::io::Error::other)
    }

    /// The current configuration, with its dynamic settings.
    #[doc(hidden)]
    #[must_use]
    pub fn config(&self) -> Arc<BrokerConfig> {
        self.node().config()
    }

    /// Id of the cluster.
    #[must_use]
    pub fn cluster_id(&self) -> &str {
        self.node().cluster_id()
    }

    /// Completes when the node has failed: its metadata log or all log directories cannot be used, or one of its threads
    /// or tasks has panicked. Also completes once the broker is gone.
    ///
    /// A failed node halts as if its process had ended: it closes its listeners and connections, and leaves its files to
    /// be recovered by the next start. [`Self::stop`] then returns the cause. With `panic = "abort"`, a panic ends the
    /// process instead.
    pub fn failed(&self) -> impl Future<Output = ()> + use<> {
        self.running.dispatch.failed.wait()
    }

    /// A handle to the metrics of the node.
    #[must_use]
    pub fn metrics(&self) -> NodeMetrics {
        self.running.dispatch.metrics.clone()
    }

    /// The runtime that serves the connections.
    #[must_use]
    pub const fn runtime(&self) -> &Runtime {
        self.running.runtime.get()
    }

    /// Stops the node after a controlled shutdown, and marks its log directories as clean.
    ///
    /// # Errors
    /// When the node has [failed](Self::failed), or a log or a checkpoint could not be written. The next start then
    /// recovers the logs.
    pub fn stop(self) -> Result<Stopped, StartError> {
        self.end(Ending::Controlled)
    }

    pub(crate) fn end(mut self, ending: Ending) -> Result<Stopped, StartError> {
        #[cfg(feature = "console")]
        self.services.stop_log_users();
        self.admin.set_stopping();
        self.running.end(ending)?;
        Ok(Stopped {
            _running: self.running,
        })
    }

    pub(crate) fn shut_down_broker(&self) {
        self.running.shut_down_broker();
    }

    pub(crate) fn node(&self) -> &Node {
        &self.running.dispatch.node
    }

    pub(crate) fn now(&self) -> Now {
        self.running.dispatch.clock.now()
    }

    pub(crate) const fn failure(&self) -> &Failure {
        &self.running.dispatch.failed
    }
}

fn log_started(config: &BrokerConfig) {
    let id = config.identity.node_id.0;
    if config.text("zookeeper.connect").is_some() {
        // Scripts for brokers with ZooKeeper wait for this line.
        info!("[KafkaServer id={id}] started");
    }
    info!("[KafkaRaftServer nodeId={id}] Kafka Server started");
}

/// Reads the credentials, keys and stores of the static configuration.
fn load_security(
    config: &BrokerConfig,
    clock: Clock,
) -> Result<(Arc<Sasl>, Arc<Tls>, Providers), StartError> {
    let mut obstacles = Vec::new();
    let sasl = Arc::new(Sasl::load(config, &mut obstacles));
    let tls = Arc::new(Tls::load(config, clock, &mut obstacles));
    obstacles.into_iter().next().map_or(Ok(()), Err)?;
    let providers = Providers {
        sasl: Arc::clone(&sasl),
        opa: opa::load(config, clock)?,
        clock,
    };
    Ok((sasl, tls, providers))
}

/// Checks the limit of threads and raises that of open files, for a node that owns its process.
fn prepare_process(config: &BrokerConfig, fs: &dyn FileSystem) -> Result<(), StartError> {
    thread_limit::probe(thread_limit::needed(config))?;
    descriptors::raise_limit();
    fs.open_files().limit_to(usize::MAX);
    Ok(())
}

/// Starts the threads of a node, waits until it is unfenced, and serves its listeners. Returns the addresses of the
/// broker's listeners.
fn run(
    running: &mut Running,
    config: &BrokerConfig,
    (quorum, inboxes, listeners): (Quorum, Inboxes, Vec<Listener>),
    loading_since: Mono,
    is_stopped: impl Fn() -> bool,
) -> Result<Vec<(String, SocketAddr)>, StartError> {
    let (dispatch, runtime) = (&running.dispatch, running.runtime.get());
    let (node, clock) = (&dispatch.node, dispatch.clock);
    if let Some(store) = &mut running.store {
        store.attach(dispatch)?;
    }
    running.timers = Some(Timers::start(config, dispatch.clone(), inboxes.timers)?);
    let (started, has_started) = bounded(1);
    let inbox = inboxes.metadata;
    let metadata = MetadataThread::start(node, quorum, clock, dispatch.clone(), inbox, started)?;
    running.metadata = Some(metadata);
    let (make, messages) = (|| Messenger::new(config), &inboxes.messenger);
    let messenger = peer_clients::start("transactions", make, messages, dispatch, runtime.handle());
    running.messenger = Some(messenger?);
    // Without the listeners of the controllers there is no quorum, and no broker can register.
    let is_controller = |listener: &Listener| config.listeners.is_controller(listener.name());
    let (for_controllers, for_clients) = listeners.into_iter().partition(is_controller);
    running.servers.serve_controllers(for_controllers, runtime);
    if !wait_for_start(&has_started, dispatch, is_stopped)? || dispatch.failed.is_set() {
        running
            .metadata
            .take()
            .map_or(Ok(()), MetadataThread::join)?;
        return Err(halted(dispatch));
    }
    let count = node.all_partitions().len();
    if count > 0 {
        let took = clock.mono().since(loading_since).as_millis();
        info!("Loaded {count} logs in {took}ms");
    }
    rename_strays(node)?;
    let movers = movers::start(node, config, clock, dispatch, &inboxes.movers)?;
    running.log_workers.push(movers);
    running
        .log_workers
        .push(cleaner::start(node, clock, dispatch)?);
    let addresses = running.servers.serve_clients(config, for_clients, runtime);
    addresses.ok_or_else(|| halted(dispatch))
}

/// Replaces the addresses of the broker's static listeners with the `served` ones, and keeps their order.
fn update_addresses(
    addresses: &mut Vec<(String, SocketAddr)>,
    mut served: Vec<(String, SocketAddr)>,
    config: &BrokerConfig,
) {
    addresses.retain(|it| config.listeners.is_controller(&it.0) || served.contains(it));
    served.retain(|it| !addresses.contains(it));
    addresses.append(&mut served);
}

/// The error of a start whose threads have ended.
fn halted(dispatch: &Dispatch) -> StartError {
    let cause = dispatch.failed.cause().map(str::to_owned);
    cause.map_or(StartError::MetadataStopped, |cause| StartError::Failed {
        cause,
    })
}

/// The node of a start that has not succeeded yet.
struct StartGuard(Option<Arc<Node>>);

impl Drop for StartGuard {
    fn drop(&mut self) {
        if let Some(node) = &self.0 {
            abandon_start(node.directories(), node.broker_epoch());
        }
    }
}

/// Waits until the broker is unfenced. Returns false if the metadata thread has ended before.
fn wait_for_start(
    has_started: &Receiver<()>,
    dispatch: &Dispatch,
    is_stopped: impl Fn() -> bool,
) -> Result<bool, StartError> {
    // The monotonic clock began at 0 when the node started.
    let deadline = match dispatch.node.config().value("server.max.startup.time.ms") {
        Some(&Value::Long(ms)) => Mono(0) + Duration::from_millis(ms.saturate()),
        _ => Mono(u64::MAX),
    };
    let mut cancel_at = None;
    loop {
        match has_started.recv_timeout(CANCEL_CHECK_INTERVAL) {
            Ok(()) => return Ok(true),
            Err(RecvTimeoutError::Disconnected) => return Ok(false),
            Err(RecvTimeoutError::Timeout) if is_stopped() => {
                let elects_itself = ottla_quorum::is_sole_voter(&dispatch.node.config());
                if dispatch.node.active_controller() == BrokerId::NONE && !elects_itself {
                    return Err(StartError::Stopped);
                }
                let now = dispatch.clock.mono();
                if now >= *cancel_at.get_or_insert(now + CANCEL_GRACE) {
                    return Err(StartError::Cancelled);
                }
            }
            Err(RecvTimeoutError::Timeout) if dispatch.clock.mono() >= deadline => {
                return Err(StartError::TimedOut);
            }
            Err(RecvTimeoutError::Timeout) => {}
        }
    }
}

/// The memory of a node that has stopped and has closed all files.
///
/// With many partitions it takes some time to free. A process that ends anyway can skip that with
/// [`std::mem::forget`].
#[derive(Debug)]
pub struct Stopped {
    _running: Running,
}

/// Renames partition directories that belong to no partition of this node.
fn rename_strays(node: &Node) -> Result<(), StartError> {
    // A node that has lost the broker role starts without waiting for the metadata, so it cannot judge its partitions.
    if !node.config().identity.roles.broker && node.directories().had_partitions() {
        node.directories().use_removals(None);
        return Ok(());
    }
    let image = node.image();
    for path in node.directories().mark_strays(&image, node.node_id())? {
        let path = path.display();
        warn!("{path} belongs to no partition of this node and was set aside");
    }
    Ok(())
}

fn check_protections(config: &BrokerConfig) -> Result<(), StartError> {
    let missing = config.missing_protections();
    if missing.is_empty() {
        return Ok(());
    }
    let reasons: Vec<String> = missing.iter().map(|it| it.explanation()).collect();
    Err(StartError::Unsupported(reasons.join(" ")))
}

/// Refuses settings that probably mean something else than they do.
fn check_mistakes(options: &Options) -> Result<(), StartError> {
    let mut mistakes = options.config.mistakes();
    if mistakes.iter().any(|mistake| mistake.depends_on_listeners) {
        mistakes = dry_run::with_stored_settings(options).mistakes();
    }
    if mistakes.is_empty() {
        return Ok(());
    }
    let reasons = Vec::from_iter(mistakes.iter().map(ToString::to_string));
    Err(StartError::Unsupported(reasons.join(" ")))
}

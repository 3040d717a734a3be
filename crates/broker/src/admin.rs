//! The admin listener: metrics, health checks and the console over HTTP, and the ports of the schema registry and the REST proxy.
//!
//! The listener has its own threads, so it answers while the node recovers its logs or shuts down, and its work never occupies
//! a thread that serves Kafka's clients. The background services also use [`Shared`] and [`clients`].
//!
//! A1  visitors of the console, the registry and the proxy get neither the node's key nor its login, and only those are
//!     admitted whom a Kafka listener would admit
//! A2  the ports of a JMX exporter agent and of Strimzi's reporter serve only those of the node's own metrics that their filters admit, and are closed if they are turned off
//! A3  the default address never keeps a node from starting

mod agent;
mod certificates;
pub(crate) mod clients;
mod console;
#[cfg(feature = "backup")]
mod console_backups;
mod console_registry;
mod exposure;
mod health;
mod identity;
mod in_sync;
mod jmx;
#[cfg_attr(not(feature = "schemas"), path = "admin/no_registry.rs")]
mod registry;
#[cfg_attr(not(feature = "rest"), path = "admin/no_rest.rs")]
mod rest;
mod routes;
mod sockets;
mod strimzi;
mod visitors;

use std::{
    net::SocketAddr,
    sync::{Arc, OnceLock, Weak},
};

use axum::{Extension, Router};
use ottla_config::BrokerConfig;
use ottla_node::Node;
use parking_lot::Mutex;
use tokio::{net::TcpListener, runtime::Builder, task::JoinSet};
use tracing::info;

use self::health::Phase;
use crate::{
    admin_defaults::AdminDefaults,
    clock::Clock,
    descriptors,
    error::StartError,
    failure::Failure,
    metrics::NodeMetrics,
    network::{
        sasl::Sasl,
        tls::{ADMIN_LISTENER, Tls},
    },
    threads::service_thread::{BLOCKING_THREADS, ServiceThread},
};

/// With two threads, a slow page does not delay a health check.
const WORKER_THREADS: usize = 2;

/// The parts of a node that exist before its logs are opened.
#[derive(Debug)]
pub(crate) struct Parts {
    sasl: Arc<Sasl>,
    tls: Arc<Tls>,
    metrics: NodeMetrics,
    pub(crate) clock: Clock,
    pub(crate) failed: Failure,
    #[cfg(feature = "backup")]
    pub(crate) bucket_identity: Option<Arc<ottla_objects::identity::Identity>>,
}

impl Parts {
    pub(crate) fn new(
        sasl: &Arc<Sasl>,
        tls: &Arc<Tls>,
        metrics: &NodeMetrics,
        clock: Clock,
        failed: &Failure,
    ) -> Self {
        Self {
            sasl: Arc::clone(sasl),
            tls: Arc::clone(tls),
            metrics: metrics.clone(),
            clock,
            failed: failed.clone(),
            #[cfg(feature = "backup")]
            bucket_identity: None,
        }
    }

    /// Lets the backup recognize the cluster's bucket.
    #[cfg(feature = "backup")]
    pub(crate) fn with_bucket_identity(
        mut self,
        identity: Option<Arc<ottla_objects::identity::Identity>>,
    ) -> Self {
        self.bucket_identity = identity;
        self
    }
}

/// The node as the handlers and the services see it.
#[derive(Debug)]
pub(crate) struct Shared {
    /// The static configuration.
    pub(crate) config: BrokerConfig,
    pub(crate) parts: Parts,
    node: OnceLock<Weak<Node>>,
    phase: Mutex<Phase>,
    awaits_cluster_file: Arc<std::sync::atomic::AtomicBool>,
    schemas: registry::Schemas,
    rest: OnceLock<rest::Metrics>,
}

impl Shared {
    pub(crate) fn node(&self) -> Option<Arc<Node>> {
        self.node.get()?.upgrade()
    }

    pub(crate) fn serving_node(&self) -> Option<Arc<Node>> {
        let is_serving = *self.phase.lock() == Phase::Serving && !self.parts.failed.is_set();
        self.node().filter(|_| is_serving)
    }
}

/// The HTTP ports of a node, of which there may be none. Dropping it closes them and ends their threads.
#[derive(Debug)]
pub(crate) struct AdminListener {
    pub(crate) shared: Arc<Shared>,
    url: Option<String>,
    registry_url: Option<String>,
    /// The thread and the URL of the REST proxy.
    rest: Option<(ServiceThread, String)>,
    running: Option<ServiceThread>,
}

impl AdminListener {
    pub(crate) fn start(
        config: &BrokerConfig,
        defaults: &AdminDefaults,
        parts: Parts,
    ) -> Result<Self, StartError> {
        let agent = sockets::bind_agent(config, defaults, &sockets::listen)?;
        let admin = sockets::bind_admin(config, defaults, &sockets::listen)?;
        let registry = registry::bind(config, defaults, Some(&parts.sasl), &sockets::listen)?;
        let rest = rest::bind(config, Some(&parts.sasl), &sockets::listen)?;
        let shared = Arc::new_cyclic(|shared| Shared {
            schemas: registry::Schemas::new(config, shared, registry.is_some()),
            config: config.clone(),
            parts,
            node: OnceLock::new(),
            rest: OnceLock::new(),
            phase: Mutex::new(Phase::Starting),
            awaits_cluster_file: Arc::clone(&defaults.awaits_cluster_file),
        });
        let mut listener = Self {
            shared: Arc::clone(&shared),
            url: None,
            registry_url: None,
            rest: rest.map(|port| rest::start(&shared, port)).transpose()?,
            running: None,
        };
        let mut sites = Vec::new();
        if let Some(port) = registry {
            let (site, url) = registry::site(&shared, port);
            sites.push(site);
            listener.registry_url = Some(url);
        }
        if let Some((socket, address)) = strimzi::bind_probe(config, defaults, &sockets::listen) {
            info!(
                "Serving Strimzi's readiness probe at {}/v1/ready",
                url(address, false)
            );
            sites.push((socket, strimzi::probe_router(&shared), options(None)));
        }
        let reporter = strimzi::bind_reporter(config, &sockets::listen);
        let has_metrics = agent.is_some() || admin.is_some() || reporter.is_some();
        let metrics = has_metrics
            .then(|| routes::Metrics::new(&shared).map(Arc::new))
            .transpose()?;
        if let (Some(((socket, address), samples)), Some(metrics)) = (agent, &metrics) {
            info!(
                "Serving metrics at {}/metrics, in place of the JMX exporter agent.",
                url(address, false)
            );
            let router = routes::for_agent(metrics).layer(Extension(samples));
            sites.push((socket, router, options(None)));
        }
        if let (Some(((socket, address), allowlist)), Some(metrics)) = (reporter, &metrics) {
            info!(
                "Serving metrics at {}/metrics, in place of Strimzi's metrics reporter.",
                url(address, false)
            );
            sites.push((
                socket,
                routes::for_agent(metrics).layer(Extension(allowlist)),
                options(None),
            ));
        }
        if let (Some((socket, address)), Some(metrics)) = (admin, &metrics) {
            let url = url(address, config.admin.tls);
            info!(
                "The admin listener serves /metrics, /metrics/cluster, /livez, /readyz and /syncz at {url}"
            );
            let router = routes::for_admin(&shared, metrics);
            let router = router.merge(console::router(&shared, address, &url)?);
            sites.push((
                socket,
                router,
                options(shared.parts.tls.client(ADMIN_LISTENER)),
            ));
            listener.url = Some(url);
        }
        if sites.is_empty() {
            return Ok(listener);
        }
        let running = spawn(sites, &shared.parts.failed);
        listener.running = Some(running.map_err(StartError::system("start the admin listener"))?);
        Ok(listener)
    }

    /// The errors that [`Self::start`] would have. `probe` checks an address. Without `sasl`, the listeners are unknown.
    pub(crate) fn check(
        config: &BrokerConfig,
        defaults: &AdminDefaults,
        sasl: Option<&Sasl>,
        probe: &dyn Fn(SocketAddr) -> std::io::Result<()>,
    ) -> Vec<StartError> {
        // A listener whose SASL settings have an error has no known mechanisms.
        let sasl = sasl.filter(|sasl| {
            let mut listeners = config.listeners.broker_listeners();
            listeners.all(|it| !it.protocol.uses_sasl() || sasl.server(&it.listener).is_some())
        });
        let agent = sockets::bind_agent(config, defaults, probe);
        let admin = sockets::bind_admin(config, defaults, probe);
        let (has_agent, has_admin) = (!matches!(agent, Ok(None)), !matches!(admin, Ok(None)));
        let styles = (has_agent || has_admin).then(|| routes::styles(config).err());
        let console = sasl.filter(|_| has_admin);
        let console = console.and_then(|sasl| console::check(config, sasl).err());
        let registry = registry::bind(config, defaults, sasl, probe).err();
        // These ports only cause warnings.
        strimzi::bind_probe(config, defaults, probe);
        strimzi::bind_reporter(config, probe);
        let errors = [
            agent.err(),
            admin.err(),
            styles.flatten(),
            console,
            registry,
            rest::bind(config, sasl, probe).err(),
        ];
        errors.into_iter().flatten().collect()
    }

    /// The URL without a path, such as `http://127.0.0.1:9644`.
    pub(crate) fn url(&self) -> Option<&str> {
        self.url.as_deref()
    }

    pub(crate) fn registry_url(&self) -> Option<&str> {
        self.registry_url.as_deref()
    }

    pub(crate) fn rest_proxy_url(&self) -> Option<&str> {
        self.rest.as_ref().map(|(_, url)| &**url)
    }

    /// The node's copy of the schema registry, which exists also without the registry's port.
    #[cfg(feature = "schemas")]
    pub(crate) fn catalog(&self) -> ottla_registry::Catalog {
        self.shared.schemas.catalog.clone()
    }

    pub(crate) fn attach(&self, node: &Arc<Node>) {
        self.shared.node.get_or_init(|| Arc::downgrade(node));
        #[cfg(feature = "schemas")]
        node.add_health_source(Arc::new(registry::Health(Arc::downgrade(&self.shared))));
    }

    pub(crate) fn set_serving(&self) {
        *self.shared.phase.lock() = Phase::Serving;
        self.shared.schemas.start();
    }

    pub(crate) fn set_stopping(&self) {
        *self.shared.phase.lock() = Phase::Stopping;
    }
}

fn url(address: SocketAddr, is_tls: bool) -> String {
    let scheme = if is_tls { "https" } else { "http" };
    match address.ip().is_unspecified() {
        true => format!("{scheme}://localhost:{}", address.port()),
        false => format!("{scheme}://{address}"),
    }
}

fn options(tls: Option<ottla_tls::SharedContext>) -> ottla_http::Options {
    let mut options = ottla_http::Options {
        tls,
        ..ottla_http::Options::default()
    };
    // Visitors must not take the descriptors that logs and connections need.
    let limits = &mut options.limits;
    limits.connections = limits.connections.min(descriptors::for_visitors()).max(8);
    limits.connections_per_address = limits
        .connections_per_address
        .min(limits.connections * 3 / 4);
    options
}

type Site = (std::net::TcpListener, Router, ottla_http::Options);

/// Serves the sites until the thread is dropped, or the node fails.
fn spawn(sites: Vec<Site>, failure: &Failure) -> std::io::Result<ServiceThread> {
    let mut runtime = Builder::new_multi_thread();
    runtime
        .worker_threads(WORKER_THREADS)
        .max_blocking_threads(BLOCKING_THREADS)
        .thread_name("admin");
    ServiceThread::with_runtime("admin", failure, runtime, |stop| {
        let mut servers = JoinSet::new();
        for (socket, router, options) in sites {
            let (socket, shutdown) = (TcpListener::from_std(socket)?, stop.clone().requested());
            servers.spawn(ottla_http::serve(socket, router, options, shutdown));
        }
        Ok(servers.join_all())
    })
}

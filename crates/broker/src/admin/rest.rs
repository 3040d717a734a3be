//! The REST proxy of a broker. Its callers have the rights of their own connections (A1).
//!
//! The proxy has its own threads, so that its traffic does not delay health checks.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{Arc, Weak},
    time::Duration,
};

use ottla_config::BrokerConfig;
use ottla_http::{
    Peer,
    logins::{Logins, Session},
};
use ottla_metrics::Scrape;
use ottla_operations::schemas::RegistryClient;
use ottla_rest::{Admission, Backend, Denial, Proxy, Settings};
use ottla_types::{Saturate, text::Escaped};
use parking_lot::Mutex;
use tokio::{net::TcpListener, runtime::Builder, task::spawn_blocking, time::Instant};
use tracing::{info, warn};

use super::{
    Shared,
    clients::{self, PerCertificate},
    console_registry,
    exposure::{self, Choice, NoListener},
    sockets::{self, Bound, Listen},
    url, visitors,
};
use crate::{
    descriptors,
    error::StartError,
    network::sasl::Sasl,
    thread_limit::rest_proxy_threads,
    threads::service_thread::{BLOCKING_THREADS, ServiceThread},
};

const SETTING: &str = "ottla.rest.proxy.listener";
/// The number of connections that the proxy gets even under a low limit of open files.
const MIN_CONNECTIONS: usize = 64;
/// The time for which an address stays admitted without another look at the ACLs.
const ADMISSION_AGE: Duration = Duration::from_secs(1);
const MAX_ADMITTED: usize = 4096;

/// The port of the proxy, and the listener of its callers.
pub(super) type Port<T> = (T, Choice);

/// The metrics of a running proxy.
#[derive(Debug)]
pub(super) struct Metrics(Proxy);

impl Metrics {
    pub(super) fn collect(&self, scrape: &mut Scrape) {
        self.0.collect(scrape);
    }
}

fn settings(config: &BrokerConfig) -> Settings {
    let (mut settings, admin) = (Settings::default(), &config.admin);
    settings
        .advertised_url
        .clone_from(&admin.rest_advertised_url);
    settings.allowed_hosts.clone_from(&admin.rest_hosts);
    settings.allowed_origins.clone_from(&admin.rest_origins);
    settings.max_body_bytes = admin.rest_max_body_bytes.saturate();
    // Callers must not take the descriptors that logs and connections need.
    settings.connections = descriptors::for_visitors().clamp(MIN_CONNECTIONS, settings.connections);
    settings
}

fn invalid(error: impl std::fmt::Display) -> StartError {
    StartError::admin(format!("A setting ottla.rest.proxy.* is invalid: {error}"))
}

/// Binds the port, if the proxy is on. Without `sasl` the listeners are unknown, and only the settings and the address are checked.
pub(super) fn bind<T>(
    config: &BrokerConfig,
    sasl: Option<&Sasl>,
    listen: Listen<'_, T>,
) -> Result<Option<Port<T>>, StartError> {
    let Some(text) = config
        .admin
        .rest_listener
        .as_deref()
        .filter(|it| !it.is_empty())
    else {
        return Ok(None);
    };
    let error = |reason: &str, io_error| StartError::Admin {
        reason: format!("{SETTING}={}: {reason}", Escaped(text)),
        io_error,
    };
    let (host, port) = sockets::host_and_port(text).ok_or_else(|| {
        error(
            "expected HOST:PORT, such as 127.0.0.1:8082, or nothing",
            None,
        )
    })?;
    if !config.identity.roles.broker {
        return Err(error(
            "this node is only a controller. Set it on the brokers",
            None,
        ));
    }
    settings(config).check().map_err(invalid)?;
    let named = config.admin.rest_kafka_listener.as_deref();
    let choice = sasl.map(|sasl| exposure::choose(config, named, |it| exposure::logins(sasl, it)));
    let choice = choice.transpose().map_err(|refusal| match refusal {
        NoListener::Invalid(reason) => StartError::admin(format!("{SETTING}.name: {reason}.")),
        NoListener::Off(reason) => {
            let remedy = "It needs a listener with PLAIN, SCRAM or OAUTHBEARER.";
            error(
                &format!("its clients cannot log in, since {reason}. {remedy}"),
                None,
            )
        }
    })?;
    let bound = sockets::bind(host, port, listen).map_err(|cause| {
        let reason =
            format!("{cause}. Choose another address, or an empty value to turn the proxy off.");
        error(&reason, Some(cause.kind()))
    })?;
    Ok(choice.map(|choice| (bound, choice)))
}

/// Serves the proxy until the thread is dropped. Also returns its URL.
pub(super) fn start(
    shared: &Arc<Shared>,
    port: Port<Bound>,
) -> Result<(ServiceThread, String), StartError> {
    let ((socket, address), choice) = port;
    let tls = shared.parts.tls.client(&choice.listener);
    let (url, has_login) = (url(address, tls.is_some()), !choice.mechanisms.is_empty());
    let who = if has_login {
        "with their own login"
    } else {
        "without a login"
    };
    info!(
        "The REST proxy is at {url} . Its clients have the rights of the listener {} {who}.",
        choice.listener
    );
    if has_login && tls.is_none() && !address.ip().is_loopback() {
        warn!(
            "Passwords reach the REST proxy unencrypted. Use a SASL_SSL listener, unless a proxy adds TLS."
        );
    }
    let entrance = Entrance {
        shared: Arc::downgrade(shared),
        choice: Arc::new(choice),
        logins: PerCertificate::default(),
        admitted: Mutex::default(),
    };
    let proxy = Proxy::new(settings(&shared.config), address, entrance).map_err(invalid)?;
    shared.rest.get_or_init(|| Metrics(proxy.clone()));
    let (mut options, mut runtime) = (proxy.options(), Builder::new_multi_thread());
    options.tls = tls;
    runtime
        .worker_threads(rest_proxy_threads())
        .max_blocking_threads(BLOCKING_THREADS)
        .thread_name("rest-proxy");
    let thread =
        ServiceThread::with_runtime("rest-proxy", &shared.parts.failed, runtime, move |stop| {
            let socket = TcpListener::from_std(socket)?;
            Ok(ottla_http::serve(
                socket,
                proxy.router(),
                options,
                stop.requested(),
            ))
        });
    Ok((
        thread.map_err(StartError::system("start the REST proxy"))?,
        url,
    ))
}

/// The way from the proxy to this node's listener.
struct Entrance {
    shared: Weak<Shared>,
    choice: Arc<Choice>,
    logins: PerCertificate<Arc<Logins>>,
    /// The remote and the local address of the peers that were checked recently.
    admitted: Mutex<BTreeMap<(IpAddr, Option<IpAddr>), Instant>>,
}

impl std::fmt::Debug for Entrance {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Entrance").field(&self.choice).finish()
    }
}

fn not_serving() -> Denial {
    Denial::Unavailable("The node is starting or shutting down".to_owned())
}

impl Entrance {
    async fn check_remote(&self, shared: &Shared, peer: &Peer) -> Result<(), Denial> {
        let key = (peer.address.ip(), peer.local_ip);
        if self
            .admitted
            .lock()
            .get(&key)
            .is_some_and(|at| at.elapsed() < ADMISSION_AGE)
        {
            return Ok(());
        }
        let node = shared.node().ok_or_else(not_serving)?;
        let (choice, peer) = (Arc::clone(&self.choice), peer.clone());
        let checked =
            spawn_blocking(move || visitors::check_remote(&node, &choice.entrances, &peer)).await;
        let checked = checked.map_err(|error| Denial::Unavailable(error.to_string()))?;
        checked.map_err(|reason| {
            Denial::Forbidden(format!(
                "The proxy is closed to your address, since {reason}"
            ))
        })?;
        let mut admitted = self.admitted.lock();
        if admitted.len() >= MAX_ADMITTED {
            admitted.clear();
        }
        admitted.insert(key, Instant::now());
        Ok(())
    }
}

impl Backend for Entrance {
    fn admit<'a>(&'a self, peer: &'a Peer) -> Admission<'a> {
        Box::pin(async move {
            let shared = self
                .shared
                .upgrade()
                .filter(|it| it.serving_node().is_some());
            let shared = shared.ok_or_else(not_serving)?;
            if !peer.is_local() {
                self.check_remote(&shared, peer).await?;
            }
            let choice = Arc::clone(&self.choice);
            let logins = self
                .logins
                .get(&shared, &self.choice.listener, move |shared| {
                    let template = clients::anonymous(shared, &choice.listener)?;
                    Ok(ottla_rest::logins(
                        template,
                        choice.mechanisms.iter().copied(),
                    ))
                });
            logins.await.map_err(Denial::Unavailable)
        })
    }

    fn registry(&self, session: &Session) -> Option<RegistryClient> {
        let shared = self.shared.upgrade()?;
        console_registry::own::client(&shared, &session.admin, session.credentials.user())
    }

    fn host_names(&self) -> Vec<String> {
        let Some(shared) = self.shared.upgrade() else {
            return Vec::new();
        };
        let mut names = Vec::new();
        if let Some(node) = shared.node() {
            let image = node.image();
            let broker = image.cluster().broker(node.node_id());
            let mut endpoints = Vec::from_iter(broker.into_iter().flat_map(|it| &it.listeners));
            endpoints.sort_by_key(|it| {
                !self
                    .choice
                    .entrances
                    .iter()
                    .any(|entrance| entrance.listener == it.name)
            });
            names.extend(endpoints.into_iter().map(|it| it.host.clone()));
        }
        let bound = shared
            .config
            .admin
            .rest_listener
            .as_deref()
            .and_then(sockets::host_and_port);
        names.extend(bound.map(|(host, _)| host.to_owned()));
        names.retain(|it| !it.is_empty());
        names
    }
}

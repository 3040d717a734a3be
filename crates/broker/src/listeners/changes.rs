//! The task that serves a broker's listeners, and adds, removes and reconfigures them while the node runs.
//!
//! C1  a listener is served only after its TLS and SASL settings are loaded, and these are forgotten only after its last
//!     connection has ended
//! C2  a change that fails is logged and retried. Until then, a running listener keeps its settings, and any other stays
//!     closed: its static settings may admit users whom the dynamic ones have removed
//! C3  a running listener keeps its address and protocol

use std::{collections::BTreeMap, net::SocketAddr, sync::Arc, time::Duration};

use ottla_config::{BrokerConfig, Endpoint};
use ottla_net::{Listener, Server};
use ottla_node::health::{Problem, Raised, Severity};
use ottla_types::text::Escaped;
use tokio::{
    sync::{oneshot, watch},
    task::{JoinSet, spawn_blocking},
};
use tracing::{error, info, warn};

use super::{advertised, serve};
use crate::{
    failure::pass_on_panic,
    network::sockets::bind_one,
    service::NodeService,
    threads::{dispatch::Dispatch, metadata::MetadataMessage},
};

const RETRY_INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct BrokerListeners {
    dispatch: Dispatch,
    server: Server<NodeService>,
    /// By name.
    open: BTreeMap<String, Open>,
    /// The names of the static listeners.
    fixed: Vec<String>,
    /// The last logged error of each listener whose change has failed.
    errors: BTreeMap<String, (String, Raised)>,
    has_started: bool,
}

/// A listener that is bound.
struct Open {
    endpoint: Endpoint,
    address: SocketAddr,
    /// `None` once it is served.
    socket: Option<Listener>,
    /// The task ends when this is dropped.
    stop: Option<oneshot::Sender<()>>,
    /// At most one. A set cancels it when dropped.
    task: JoinSet<()>,
}

impl Open {
    fn new(endpoint: &Endpoint, socket: Listener) -> Self {
        Self {
            endpoint: endpoint.clone(),
            address: socket.local_addr(),
            socket: Some(socket),
            stop: None,
            task: JoinSet::new(),
        }
    }

    /// Closes the socket, and waits until the connections have ended.
    async fn close(&mut self) {
        (self.socket, self.stop) = (None, None);
        while self.task.join_next().await.is_some() {}
    }
}

impl BrokerListeners {
    /// `bound` has the sockets of the broker listeners in the static `config`, in their order.
    pub(super) fn new(
        dispatch: &Dispatch,
        server: &Server<NodeService>,
        config: &BrokerConfig,
        bound: Vec<Listener>,
    ) -> Self {
        let pairs = config.listeners.broker_listeners().zip(bound);
        let open = pairs.map(|(it, socket)| (it.listener.clone(), Open::new(it, socket)));
        Self {
            fixed: config
                .listeners
                .broker_listeners()
                .map(|it| it.listener.clone())
                .collect(),
            dispatch: dispatch.clone(),
            server: server.clone(),
            open: open.collect(),
            errors: BTreeMap::new(),
            has_started: false,
        }
    }

    /// Applies the configuration, reports the addresses, and follows all changes until `stop` is true.
    pub(super) async fn run(
        mut self,
        report: crossbeam_channel::Sender<Vec<(String, SocketAddr)>>,
        mut stop: watch::Receiver<bool>,
    ) {
        let follow = async {
            while !self.apply().await {}
            self.has_started = true;
            // The receiver waits for this.
            drop(report.send(self.addresses()));
            loop {
                tokio::select! {
                    () = self.dispatch.config_changed.notified() => {}
                    () = tokio::time::sleep(RETRY_INTERVAL), if !self.errors.is_empty() => {}
                }
                while !self.apply().await {}
            }
        };
        tokio::select! {
            _ = stop.wait_for(|stop| *stop) => {}
            () = follow => {}
        }
        self.open.values_mut().for_each(|it| it.stop = None);
        for open in self.open.values_mut() {
            open.close().await;
        }
    }

    fn addresses(&self) -> Vec<(String, SocketAddr)> {
        let open = self.open.iter();
        open.map(|(name, it)| (name.clone(), it.address)).collect()
    }

    /// Brings the listeners in line with the node's configuration. Returns false if that has changed meanwhile.
    async fn apply(&mut self) -> bool {
        let config = self.dispatch.node.config();
        let wanted: Vec<&Endpoint> = config.listeners.broker_listeners().collect();
        let is_unwanted = |name: &&String| wanted.iter().all(|it| it.listener != **name);
        for name in Vec::from_iter(self.open.keys().filter(is_unwanted).cloned()) {
            self.remove(&name).await;
            match self.has_started {
                true => info!("Closed the listener {name}, as the dynamic configuration requires."),
                false => warn!(
                    "Listener {name} is not served, since the dynamic setting listeners lacks it."
                ),
            }
        }
        self.errors
            .retain(|name, _| wanted.iter().any(|it| it.listener == *name));
        for endpoint in wanted {
            let name = &endpoint.listener;
            match self.open.get(name) {
                Some(open) if open.endpoint != *endpoint => {
                    let reason =
                        "its dynamic address or protocol has changed, which needs a restart";
                    self.report(name, "keeps its previous settings", Err(reason.to_owned()));
                }
                Some(open) if open.socket.is_none() => {
                    let outcome = self.update_sasl(&config, endpoint).await;
                    self.report(name, "keeps its previous SASL settings", outcome);
                }
                bound => {
                    let outcome = match bound {
                        Some(_) => self.update_sasl(&config, endpoint).await,
                        None => self.add(&config, endpoint).await,
                    };
                    // A reload of the TLS stores for a newer configuration may have missed this listener.
                    let is_outdated = !Arc::ptr_eq(&config, &self.dispatch.node.config());
                    if outcome.is_err() || (is_outdated && !self.is_static(name)) {
                        self.remove(name).await;
                    }
                    if is_outdated {
                        return false;
                    }
                    if outcome.is_ok() && !self.has_started && !self.is_static(name) {
                        warn!(
                            "Listener {name} is served, since the dynamic setting listeners has it. The static configuration lacks it."
                        );
                    }
                    self.report(name, "is not served", outcome);
                    self.serve(&config, name);
                }
            }
        }
        let all = config.listeners.effective_advertised();
        let endpoints = all.filter_map(|it| match self.open.get(&it.listener) {
            Some(open) if !config.listeners.advertised_given => Some(&open.endpoint),
            // A registration without the static listeners could be refused.
            _ => self.is_static(&it.listener).then_some(it),
        });
        let message =
            MetadataMessage::Advertise(advertised(&Vec::from_iter(endpoints), &self.addresses()));
        // Fails only if the node is stopping.
        drop(self.dispatch.metadata.send(message));
        true
    }

    async fn remove(&mut self, name: &str) {
        if let Some(open) = self.open.get_mut(name) {
            open.close().await;
        }
        self.open.remove(name);
        // Connections to other brokers share the TLS context of a static listener.
        if !self.is_static(name) {
            self.dispatch.tls.remove(name);
            self.dispatch.sasl.remove(name);
        }
    }

    fn is_static(&self, name: &str) -> bool {
        self.fixed.iter().any(|it| it == name)
    }

    async fn add(&mut self, config: &Arc<BrokerConfig>, endpoint: &Endpoint) -> Result<(), String> {
        let (config, own) = (Arc::clone(config), endpoint.clone());
        let is_static = self.is_static(&own.listener);
        let (tls, sasl) = (
            Arc::clone(&self.dispatch.tls),
            Arc::clone(&self.dispatch.sasl),
        );
        let socket = blocking(move || {
            config
                .check_listener_protections(&own.listener)
                .map_err(|error| error.to_string())?;
            if own.protocol.uses_tls() && !is_static {
                tls.add(&config, &own.listener)?;
            }
            if own.protocol.uses_sasl() {
                sasl.apply(&config, &own.listener)?;
            }
            bind_one(&config, &own).map_err(|error| error.to_string())
        });
        let open = Open::new(endpoint, socket.await?);
        self.open.insert(endpoint.listener.clone(), open);
        Ok(())
    }

    async fn update_sasl(
        &self,
        config: &Arc<BrokerConfig>,
        endpoint: &Endpoint,
    ) -> Result<(), String> {
        let (sasl, name) = (Arc::clone(&self.dispatch.sasl), endpoint.listener.clone());
        config
            .check_listener_protections(&name)
            .map_err(|error| error.to_string())?;
        if !endpoint.protocol.uses_sasl() || sasl.is_current(config, &name) {
            return Ok(());
        }
        let config = Arc::clone(config);
        blocking(move || sasl.apply(&config, &name)).await?;
        info!(
            "Listener {} has applied its dynamic SASL settings to the next logins.",
            endpoint.listener
        );
        Ok(())
    }

    /// Starts the task of a listener that is bound and not served yet.
    fn serve(&mut self, config: &BrokerConfig, name: &str) {
        let Some(open) = self.open.get_mut(name) else {
            return;
        };
        let Some(socket) = open.socket.take() else {
            return;
        };
        let (stop, stopped) = oneshot::channel();
        open.stop = Some(stop);
        let stopped = async move { stopped.await.unwrap_or_default() };
        let task = serve(&self.dispatch, self.server.clone(), socket, stopped);
        open.task.spawn(task);
        if self.has_started {
            info!("Listening on {name}://{}", open.address);
            let mut advertised = config.listeners.effective_advertised();
            if !advertised.any(|it| it.listener == name) {
                warn!(
                    "Listener {name} is not in advertised.listeners, so its clients find no brokers. To advertise it, \
                     copy its address, protocol, and TLS and SASL settings to the static configuration, add it to \
                     advertised.listeners there, and restart the node."
                );
            }
        }
    }

    /// Logs an error unless it is the same as the last one.
    fn report(&mut self, name: &str, consequence: &str, outcome: Result<(), String>) {
        match outcome {
            Ok(()) => drop(self.errors.remove(name)),
            Err(reason)
                if self
                    .errors
                    .get(name)
                    .is_some_and(|(last, _)| *last == reason) => {}
            Err(reason) => {
                let (text, seconds) = (
                    Escaped(reason.trim_end_matches('.')),
                    RETRY_INTERVAL.as_secs(),
                );
                error!("Listener {name} {consequence}: {text}. This is retried every {seconds} s.");
                // The reason may quote settings, which DESCRIBE on the cluster does not reveal.
                let text =
                    format!("Listener {name} {consequence}. The broker's log has the reason.");
                let problem = Problem::new(
                    Severity::Degraded,
                    format!("listener {name} {consequence}"),
                    text,
                );
                let raised = self.dispatch.node.problems().raise(problem);
                self.errors.insert(name.to_owned(), (reason, raised));
            }
        }
    }
}

/// Runs `work`, which may wait for a disk, a name server or an OAuth provider.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, String> + Send + 'static,
) -> Result<T, String> {
    let outcome = spawn_blocking(work).await;
    outcome.map_err(|error| pass_on_panic(error).to_string())?
}

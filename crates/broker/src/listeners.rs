//! The tasks that serve the listeners, their runtime, and the endpoints that are advertised.

mod changes;
mod check;

use std::{net::SocketAddr, sync::Arc, time::Duration};

use ottla_config::{BrokerConfig, Endpoint};
use ottla_metadata::state::Endpoint as AdvertisedEndpoint;
use ottla_net::{LimitWatch, Listener, ResponseMemory, Server};
use ottla_node::health::{HealthSource, Problem, Severity};
use ottla_types::Mono;
use tokio::{runtime::Runtime, sync::watch, task::JoinSet};
use tracing::warn;

pub(crate) use self::check::check_settings;
use self::{changes::BrokerListeners, check::ListenerCheck};
use crate::{
    faults::Faults,
    network::{
        memory::{self, MemoryBounds},
        sockets::{limits, listener_limits, names::hostname},
    },
    service::NodeService,
    threads::dispatch::Dispatch,
};

/// How long a stop waits for the tasks of the listeners, which finish the requests of their connections.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);
/// How often open connections are checked for expired tokens, removed users and revoked certificates.
const ACCESS_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The tasks that serve the listeners.
#[derive(Debug)]
pub(crate) struct Servers {
    broker: Server<NodeService>,
    /// It has its own receive buffers, so that the requests of clients cannot delay the metadata quorum.
    controller: Server<NodeService>,
    responses: ResponseMemory,
    dispatch: Dispatch,
    /// The tasks of the broker's listeners, then those of the controller's, each with the signal that stops them.
    running: [(JoinSet<()>, watch::Sender<bool>); 2],
}

/// The limits of connections and memory on the broker's listeners.
#[derive(Debug)]
struct Limits(LimitWatch);

impl HealthSource for Limits {
    fn report(&self, _: Mono, problems: &mut Vec<Problem>) {
        let problem = |text| {
            Problem::new(
                Severity::Degraded,
                "clients wait at a limit of the broker",
                text,
            )
        };
        problems.extend(self.0.warnings().map(problem));
    }
}

impl Servers {
    pub(crate) fn new(
        config: &BrokerConfig,
        dispatch: &Dispatch,
        faults: Option<Arc<Faults>>,
    ) -> Self {
        let (node, clock) = (&dispatch.node, dispatch.clock);
        let bounds = MemoryBounds::of(config);
        let responses = ResponseMemory::new(bounds.responses);
        let service = Arc::new(NodeService {
            node: Arc::clone(node),
            clock,
            dispatch: dispatch.clone(),
            controller_listeners: config.listeners.controller_names.clone(),
            responses: responses.clone(),
            faults,
        });
        let server = || {
            Server::new(
                Arc::clone(&service),
                dispatch.wakers.clone(),
                limits(config, bounds.requests),
                dispatch.connections.clone(),
                responses.clone(),
            )
        };
        for endpoint in &config.listeners.listeners {
            dispatch.metrics.listeners().get(&endpoint.listener);
        }
        node.set_config_check(Arc::new(ListenerCheck::new(dispatch)));
        let limits = listener_limits(config);
        dispatch.connections.set_listener_limits(limits);
        let none = || (JoinSet::new(), watch::channel(false).0);
        let broker = server();
        node.add_health_source(Arc::new(Limits(broker.limit_watch())));
        Self {
            broker,
            controller: server(),
            responses,
            dispatch: dispatch.clone(),
            running: [none(), none()],
        }
    }

    fn of(&mut self, controllers: bool) -> &mut (JoinSet<()>, watch::Sender<bool>) {
        let [brokers, of_controllers] = &mut self.running;
        if controllers { of_controllers } else { brokers }
    }

    /// Serves the listeners of a controller. Every node calls this before [`Self::serve_clients`].
    pub(crate) fn serve_controllers(&mut self, listeners: Vec<Listener>, runtime: &Runtime) {
        let [_, (running, stop)] = &mut self.running;
        let checks = check_access(self.dispatch.clone(), stop.subscribe());
        running.spawn_on(self.dispatch.failed.catch_task(checks), runtime.handle());
        for listener in listeners {
            let mut stop = stop.subscribe();
            let stopped = async move { drop(stop.wait_for(|stop| *stop).await) };
            let task = serve(&self.dispatch, self.controller.clone(), listener, stopped);
            running.spawn_on(task, runtime.handle());
        }
    }

    /// Serves the listeners of a broker, as the dynamic configuration changes those that are `bound` for the static
    /// one. Returns their first addresses, or `None` if the node has halted.
    pub(crate) fn serve_clients(
        &mut self,
        config: &BrokerConfig,
        bound: Vec<Listener>,
        runtime: &Runtime,
    ) -> Option<Vec<(String, SocketAddr)>> {
        let Dispatch { failed, tls, .. } = &self.dispatch;
        if self.dispatch.owns_process {
            let (requests, responses) = (self.broker.buffers().clone(), self.responses.clone());
            runtime.spawn(failed.catch_task(memory::give_back_after_peaks(requests, responses)));
        }
        runtime.spawn(failed.catch_task(Arc::clone(tls).watch_expiry()));
        let [(running, stop), _] = &mut self.running;
        let (report, addresses) = crossbeam_channel::bounded(1);
        let listeners = BrokerListeners::new(&self.dispatch, &self.broker, config, bound);
        let task = failed.catch_task(listeners.run(report, stop.subscribe()));
        running.spawn_on(task, runtime.handle());
        addresses.recv().ok()
    }

    pub(crate) fn stop(&mut self, runtime: &Runtime, controllers: bool) {
        let (running, stop) = self.of(controllers);
        stop.send_replace(true);
        let running = std::mem::take(running);
        runtime.block_on(async move {
            let drained = tokio::time::timeout(DRAIN_TIMEOUT, running.join_all()).await;
            if drained.is_err() {
                warn!(
                    "Stopping although requests are still being handled after {} s. A disk may hang.",
                    DRAIN_TIMEOUT.as_secs()
                );
            }
        });
    }
}

/// Closes the connections that have lost their access, until `stop` is set.
async fn check_access(dispatch: Dispatch, mut stop: watch::Receiver<bool>) {
    while tokio::time::timeout(ACCESS_CHECK_INTERVAL, stop.wait_for(|it| *it))
        .await
        .is_err()
    {
        dispatch.enforce_grants();
        dispatch.tls.reload_revocations();
    }
}

/// The task that serves one listener until `stopped` completes.
fn serve<F: Future<Output = ()>>(
    dispatch: &Dispatch,
    server: Server<NodeService>,
    listener: Listener,
    stopped: F,
) -> impl Future<Output = ()> + use<F> {
    let tls = Arc::clone(&dispatch.tls);
    dispatch.metrics.listeners().get(listener.name());
    dispatch.failed.catch_task(async move {
        if let Err(fault) = tls.serve(&server, listener, stopped).await {
            warn!("A listener has failed: {fault}");
        }
    })
}

/// The endpoints as they are registered: port 0 and an empty host are replaced by the bound port and the host name.
pub(crate) fn advertised(
    endpoints: &[&Endpoint],
    addresses: &[(String, SocketAddr)],
) -> Vec<AdvertisedEndpoint> {
    endpoints
        .iter()
        .map(|endpoint| {
            let bound = addresses
                .iter()
                .find(|(name, _)| *name == endpoint.listener);
            let port = match (endpoint.port, bound) {
                (0, Some((_, address))) => address.port(),
                (port, _) => port,
            };
            AdvertisedEndpoint {
                name: endpoint.listener.clone(),
                host: match endpoint.host.as_deref() {
                    None | Some("") => hostname(),
                    Some(host) => host.to_owned(),
                },
                port,
                security_protocol: endpoint.protocol.id(),
            }
        })
        .collect()
}

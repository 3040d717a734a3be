//! The tasks that serve the listeners, their runtime, and the endpoints that are advertised.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use ottla_config::{BrokerConfig, Endpoint};
use ottla_metadata::Endpoint as AdvertisedEndpoint;
use ottla_net::{Listener, ResponseMemory, Server};
use ottla_node::Node;
use tokio::{runtime::Runtime, sync::watch, task::JoinSet};
use tracing::warn;

use crate::{
    clock::Clock,
    failure::Failure,
    network::{
        memory::{self, MemoryBounds},
        sockets::{limits, names::hostname},
        tls::Tls,
    },
    service::NodeService,
    threads::dispatch::Dispatch,
};

/// How long a stop waits for the tasks of the listeners, which finish the requests of their connections.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// The tasks that serve the listeners.
#[derive(Debug)]
pub(crate) struct Servers {
    broker: Server<NodeService>,
    /// It has its own receive buffers, so that the requests of clients cannot delay the metadata quorum.
    controller: Server<NodeService>,
    responses: ResponseMemory,
    tls: Arc<Tls>,
    failure: Failure,
    owns_process: bool,
    /// The tasks of the broker's listeners, then those of the controller's, each with the signal that stops them.
    running: [(JoinSet<()>, watch::Sender<bool>); 2],
}

impl Servers {
    pub(crate) fn new(
        config: &BrokerConfig,
        node: &Arc<Node>,
        clock: Clock,
        dispatch: &Dispatch,
    ) -> Self {
        let bounds = MemoryBounds::of(config);
        let responses = ResponseMemory::new(bounds.responses);
        let service = Arc::new(NodeService {
            node: Arc::clone(node),
            clock,
            dispatch: dispatch.clone(),
            controller_listeners: config.listeners.controller_names.clone(),
            responses: responses.clone(),
        });
        let server = || {
            Server::with_response_memory(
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
        node.set_config_check(dispatch.tls.clone());
        let none = || (JoinSet::new(), watch::channel(false).0);
        Self {
            broker: server(),
            controller: server(),
            responses,
            tls: Arc::clone(&dispatch.tls),
            failure: dispatch.failed.clone(),
            owns_process: dispatch.owns_process,
            running: [none(), none()],
        }
    }

    fn of(&mut self, controllers: bool) -> &mut (JoinSet<()>, watch::Sender<bool>) {
        let [brokers, of_controllers] = &mut self.running;
        if controllers { of_controllers } else { brokers }
    }

    pub(crate) fn serve(&mut self, listeners: Vec<Listener>, runtime: &Runtime, controllers: bool) {
        let server = if controllers {
            self.controller.clone()
        } else {
            if self.owns_process {
                let (requests, responses) = (self.broker.buffers().clone(), self.responses.clone());
                let give_back = memory::give_back_after_peaks(requests, responses);
                runtime.spawn(self.failure.catch_task(give_back));
            }
            runtime.spawn(
                self.failure
                    .catch_task(Arc::clone(&self.tls).watch_expiry()),
            );
            self.broker.clone()
        };
        for listener in listeners {
            let (server, tls) = (server.clone(), Arc::clone(&self.tls));
            let failure = self.failure.clone();
            let (running, stop) = self.of(controllers);
            let mut stop = stop.subscribe();
            let task = async move {
                let stopped = async move {
                    drop(stop.wait_for(|stop| *stop).await);
                };
                if let Err(fault) = tls.serve(&server, listener, stopped).await {
                    warn!("A listener has failed: {fault}");
                }
            };
            running.spawn_on(failure.catch_task(task), runtime.handle());
        }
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

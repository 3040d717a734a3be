//! The thread of the messenger, and the connections of all parts of the node that send requests to other brokers.

use std::{sync::Arc, time::Duration};

use crossbeam_channel::{Receiver, after, never, unbounded};
use ottla_interbroker::{LinkEvent, LinkId};
use ottla_node::{Node, PeerClient};
use tokio::runtime::Handle;

use super::{Threads, dispatch::Dispatch};
use crate::{
    clock::Clock,
    error::StartError,
    network::{own_address::OwnAddress, peers::Peers},
};

/// The longest sleep before the next deadline.
pub(super) const MAX_SLEEP: Duration = Duration::from_secs(60);

struct ClientThread<C: PeerClient> {
    node: Arc<Node>,
    clock: Clock,
    dispatch: Dispatch,
    client: C,
    peers: Peers,
    events: Receiver<(LinkId, LinkEvent)>,
    messages: Receiver<C::Message>,
    stopped: Receiver<()>,
}

/// Starts the thread `name` of a client. It passes on the `messages`.
pub(crate) fn start<C: PeerClient<Message: Send> + Send + 'static>(
    name: &'static str,
    make: impl Fn() -> C,
    messages: &Receiver<C::Message>,
    dispatch: &Dispatch,
    runtime: &Handle,
) -> Result<Threads, StartError> {
    Threads::start(name, 1, &dispatch.failed, |_, stopped| {
        let (send_event, events) = unbounded();
        let send_event = move |link, event| drop(send_event.send((link, event)));
        let thread = ClientThread {
            node: Arc::clone(&dispatch.node),
            clock: dispatch.clock,
            dispatch: dispatch.clone(),
            client: make(),
            peers: peers_of(name, dispatch, runtime, send_event),
            events,
            messages: messages.clone(),
            stopped,
        };
        let metrics = dispatch.metrics.clone();
        Ok(move || metrics.threads().dead_peer_clients.watch(|| thread.run()))
    })
}

/// The connections of the client `name` to the inter-broker listeners.
pub(super) fn peers_of(
    name: &'static str,
    dispatch: &Dispatch,
    runtime: &Handle,
    on_event: impl Fn(LinkId, LinkEvent) + Send + Sync + 'static,
) -> Peers {
    let config = dispatch.node.config();
    let listener = &config.listeners.inter_broker;
    Peers::new(runtime.clone(), &config, name, on_event)
        .with_failure(&dispatch.failed)
        .with_login(dispatch.sasl.to_brokers.clone())
        .with_own_address(OwnAddress::new(&dispatch.node, listener))
        .with_tls(dispatch.tls.client(listener))
}

impl<C: PeerClient> ClientThread<C> {
    fn run(mut self) {
        loop {
            // Messages that have arrived meanwhile share a turn, and so a request.
            for message in self.messages.try_iter().take(self.messages.len()) {
                self.client.receive(self.clock.now(), message);
            }
            // Responses that have arrived meanwhile share that turn too.
            for _ in 0..self.events.len() {
                if let Ok((link, event)) = self.events.try_recv() {
                    self.link_event(link, event);
                }
            }
            let mut out = Vec::new();
            let orders = self.client.turn(&self.node, self.clock.now(), &mut out);
            orders
                .into_iter()
                .for_each(|order| self.peers.carry_out(order));
            // A commit on this thread saves two thread switches, but would delay the responses that wait.
            if self.events.is_empty() {
                self.dispatch.carry_out_waiting(out);
            } else {
                self.dispatch.carry_out(out);
            }
            let next = self.client.next_deadline();
            let is_time =
                next.map_or_else(never, |next| after(self.clock.until(Some(next), MAX_SLEEP)));
            crossbeam_channel::select! {
                recv(self.stopped) -> _ => return,
                recv(self.messages) -> message => if let Ok(message) = message {
                    self.client.receive(self.clock.now(), message);
                },
                recv(is_time) -> _ => {}
                recv(self.events) -> event => if let Ok((link, event)) = event {
                    self.link_event(link, event);
                }
            }
        }
    }

    fn link_event(&mut self, link: LinkId, event: LinkEvent) {
        if matches!(event, LinkEvent::Closed) {
            self.peers.closed(link);
        }
        self.client.link_event(self.clock.now(), link, event);
    }
}

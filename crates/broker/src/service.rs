//! Connects [`Node`] with `ottla-net`: passes the requests of connections to the node, with the time.

use std::sync::{Arc, OnceLock};

use crate::{clock::Clock, dispatch::Dispatch};
use ottla_net::{
    ConnectionContext, Peer, Reply as NetReply, ResponseMemory, Resume, Service, let_others_run,
};
use ottla_node::{ConnectionFacts, Early, Node, Parked, Reply, SLOW_REQUEST, Session};
use ottla_types::{Mono, RequestToken};

/// Handles the requests of all connections.
#[derive(Debug)]
pub(crate) struct NodeService {
    pub(crate) node: Arc<Node>,
    pub(crate) clock: Clock,
    pub(crate) dispatch: Dispatch,
    pub(crate) controller_listeners: Vec<String>,
    pub(crate) responses: ResponseMemory,
}

impl NodeService {
    /// Tells the node whether response memory is low. Writes only a change, since all threads read the flag.
    fn report_memory(&self) {
        let is_low = self.responses.is_low();
        if is_low != self.node.is_response_memory_low() {
            self.node.set_response_memory_low(is_low);
        }
    }

    fn reply(reply: Reply) -> NetReply<Parked> {
        match reply {
            Reply::Ready(frame) => NetReply::Ready(frame),
            Reply::NoReply => NetReply::NoReply,
            Reply::Close => NetReply::Close,
            Reply::Parked(parked) => NetReply::Parked {
                deadline: parked.deadline(),
                holds_others: parked.holds_others(),
                parked,
            },
        }
    }
}

impl Service for NodeService {
    type Session = Session;
    type Parked = Parked;

    fn now(&self) -> Mono {
        self.clock.mono()
    }

    fn opened(&self, peer: &Peer) -> Session {
        Session::new(ConnectionFacts {
            id: peer.id,
            is_controller: self
                .controller_listeners
                .iter()
                .any(|name| **name == *peer.listener),
            listener: Arc::clone(&peer.listener),
            local: peer.local,
            peer: peer.peer,
            client_id: OnceLock::new(),
            broker: Arc::default(),
        })
    }

    fn handle(
        &self,
        connection: &mut ConnectionContext<Session>,
        frame: &[u8],
    ) -> NetReply<Parked> {
        let mut replies = Vec::with_capacity(1);
        let request = (connection.token(), frame);
        self.handle_each(connection, std::iter::once(request), &mut replies);
        replies.pop().unwrap_or(NetReply::Close)
    }

    fn handle_each<'f>(
        &self,
        connection: &mut ConnectionContext<Session>,
        requests: impl Iterator<Item = (RequestToken, &'f [u8])>,
        replies: &mut Vec<NetReply<Parked>>,
    ) {
        self.report_memory();
        let (mut out, mut decided) = (Vec::new(), Vec::new());
        let now = self.clock.now();
        let mut first = None;
        let requests = requests.inspect(|(_, frame)| first = first.or(Some(*frame)));
        let mut dispatch_early = |outputs, why| match why {
            Early::BeforeNextDisk => {
                self.dispatch.carry_out(outputs);
                let_others_run();
            }
            Early::BeforeReplies => self.dispatch.carry_out_waiting(outputs),
        };
        self.node.handle_each_as(
            now,
            connection.session.caller(),
            requests,
            &mut out,
            &mut decided,
            &mut dispatch_early,
        );
        let took = self.clock.mono().since(now.mono);
        if took >= SLOW_REQUEST {
            let frame = first.unwrap_or_default();
            connection.session.facts().handled_slowly(frame, took);
        }
        self.dispatch.carry_out_waiting(out);
        replies.extend(decided.into_iter().map(Self::reply));
    }

    fn resume(
        &self,
        connection: &mut ConnectionContext<Session>,
        parked: Parked,
        cause: Resume,
    ) -> NetReply<Parked> {
        self.report_memory();
        let mut out = Vec::new();
        let stopping = cause == Resume::Stopping;
        let now = self.clock.now();
        let reply =
            self.node
                .resume_as(now, connection.session.caller(), parked, stopping, &mut out);
        self.dispatch.carry_out_waiting(out);
        Self::reply(reply)
    }

    fn may_delay(&self, connection: &ConnectionContext<Session>, frame: &[u8]) -> bool {
        connection.session.facts().may_delay(frame)
    }

    fn may_delay_parked(&self, parked: &Parked) -> bool {
        parked.may_delay()
    }

    fn closed(&self, connection: &mut ConnectionContext<Session>, parked: Vec<Parked>) {
        let mut out = Vec::new();
        self.node
            .connection_closed(connection.session.facts(), &mut out);
        self.dispatch.carry_out(out);
        for parked in parked {
            self.node.cancel(parked);
        }
    }
}

//! Connects [`Node`] with `ottla-net`: passes the requests of connections to the node, with the time.

mod history;

use std::{
    any::Any,
    sync::{Arc, OnceLock},
    time::Duration,
};

use ottla_net::{
    Activity, ConnectionContext, ListenerRole, Pace, Peer, Reply as NetReply, RequestTimes,
    ResponseMemory, Resume, Service, let_others_run,
};
use ottla_node::{ConnectionFacts, Early, LoginReply, Node, Parked, Reply, SLOW_REQUEST, Session};
use ottla_protocol::{ApiKey, Frame};
use ottla_types::{Mono, RequestToken, effort};

use self::history::History;
use crate::{
    clock::Clock,
    faults::{Effect, Faults},
    metrics::{self, ConnectionMetrics},
    threads::dispatch::Dispatch,
};

/// How long a client has to read the answer to a failed login before the connection is closed. Without this pause,
/// kafka-python reports a disconnect instead of the error.
const FAILED_LOGIN_LINGER: Duration = Duration::from_millis(200);

/// Handles the requests of all connections.
#[derive(Debug)]
pub(crate) struct NodeService {
    pub(crate) node: Arc<Node>,
    pub(crate) clock: Clock,
    pub(crate) dispatch: Dispatch,
    pub(crate) controller_listeners: Vec<String>,
    pub(crate) responses: ResponseMemory,
    pub(crate) faults: Option<Arc<Faults>>,
}

/// The state of one connection.
#[derive(Debug)]
pub(crate) struct Client {
    node: Session,
    metrics: ConnectionMetrics,
    /// When the node was last called. Recording the times of requests with it saves a reading of the clock.
    handled_at: Mono,
    history: History,
}

impl Client {
    /// Waits for a turn if the last requests of this kind were expensive. Returns false if the connection has to be closed.
    fn takes_turn(&self, frame: &[u8]) -> bool {
        let expected = self.history.expected(frame);
        expected.is_none_or(|work| self.node.facts().takes_turn(frame, work))
    }
}

/// A request whose answer is not sent yet.
#[derive(Debug)]
pub(crate) enum Waiting {
    Request(Parked),
    /// A request whose response an injected fault drops.
    Unanswered(Parked),
    /// A failed login, with the answer that precedes the close.
    FailedLogin(Option<Frame>),
}

impl NodeService {
    /// Sets the principal of the client's certificate. Closes the connection and returns false if it has none.
    fn apply_certificate(&self, connection: &mut ConnectionContext<Client>) -> bool {
        let (Some(subject), peer) = (connection.certificate_subject(), connection.peer()) else {
            return true;
        };
        match self.dispatch.tls.principal(&peer.listener, subject) {
            Ok(Some(principal)) => connection.session.node.set_certificate_principal(principal),
            Ok(None) => {}
            Err(reason) => {
                tracing::warn!(
                    "Failed authentication with {} on listener {}: {reason}.",
                    peer.peer,
                    peer.listener
                );
                connection.session.metrics.login_failed();
                connection.set_close_at(Some(Mono(0)));
                return false;
            }
        }
        true
    }

    /// Lets the next login use the listener's current settings, so that a removed user cannot re-authenticate.
    #[cold]
    fn use_current_sasl(&self, connection: &mut ConnectionContext<Client>) {
        if let Some(server) = self.dispatch.sasl.server(&connection.peer().listener) {
            connection.session.node.set_sasl_server(server);
        }
    }

    /// Limits the size of frames during a login or re-authentication, and lifts the limit after it.
    fn limit_frames(&self, connection: &mut ConnectionContext<Client>) {
        let server = self.dispatch.sasl.server(&connection.peer().listener);
        let server = server.filter(|_| connection.session.node.is_logging_in());
        connection.set_request_max_bytes(server.map(|it| it.request_max_bytes()));
    }

    /// Carries out the node's reply to a frame of a login.
    fn login_reply(
        &self,
        connection: &mut ConnectionContext<Client>,
        reply: LoginReply,
    ) -> NetReply<Waiting> {
        match reply {
            LoginReply::Continue(frame) => {
                if !connection.session.node.is_logging_in() {
                    connection.session.metrics.logged_in(self.clock.mono());
                    connection.set_login_bytes(None);
                    connection.set_close_at(None);
                    if let Some(grant) = connection.session.node.grant() {
                        self.dispatch.sasl.grants.insert(connection.peer(), grant);
                    }
                }
                self.limit_frames(connection);
                frame.map_or(NetReply::NoReply, NetReply::Ready)
            }
            LoginReply::Fail(frame) => {
                connection.session.metrics.login_failed();
                let sasl = &self.dispatch.sasl;
                let answer_at = self.clock.mono() + sasl.failure_delay;
                connection.set_close_at(Some(answer_at + sasl.timeout));
                if frame.is_some() {
                    connection.set_linger(FAILED_LOGIN_LINGER);
                }
                NetReply::Parked {
                    parked: Waiting::FailedLogin(frame),
                    deadline: Some(answer_at),
                    holds_others: true,
                }
            }
            _ => {
                if connection.session.node.has_expired() {
                    connection.session.metrics.session_expired();
                }
                NetReply::Close
            }
        }
    }

    /// Tells the node whether response memory is low. Writes only a change, since all threads read the flag.
    fn report_memory(&self) {
        let is_low = self.responses.is_low();
        if is_low != self.node.is_response_memory_low() {
            self.node.set_response_memory_low(is_low);
        }
    }

    /// Charges the time since `started` to the client, and mutes its connection if it is throttled.
    fn throttle(&self, connection: &mut ConnectionContext<Client>, started: Mono) {
        if let Some(until) = self
            .node
            .throttle(&connection.session.node, started, || self.clock.mono())
        {
            connection.mute_until(until);
        }
    }

    /// Changes the number of parked requests of this one's kind.
    fn count_parked(&self, session: &Session, parked: &Parked, change: i64) {
        self.dispatch
            .metrics
            .requests()
            .count_parked(session, parked.api_key(), change);
    }

    fn reply(&self, session: &Session, reply: Reply) -> NetReply<Waiting> {
        if let Reply::Parked(parked) = &reply {
            self.count_parked(session, parked, 1);
        }
        match reply {
            Reply::Ready(frame) => NetReply::Ready(frame),
            Reply::NoReply => NetReply::NoReply,
            Reply::Close => NetReply::Close,
            Reply::Parked(parked) => NetReply::Parked {
                deadline: parked.deadline(),
                holds_others: parked.holds_others(),
                parked: Waiting::Request(parked),
            },
        }
    }
}

/// Closes the connection in place of a reply, once the request has been carried out.
fn without_response(reply: NetReply<Waiting>) -> NetReply<Waiting> {
    match reply {
        NetReply::Parked {
            parked: Waiting::Request(parked),
            deadline,
            ..
        } => NetReply::Parked {
            parked: Waiting::Unanswered(parked),
            deadline,
            holds_others: true,
        },
        _ => NetReply::Close,
    }
}

impl Service for NodeService {
    type Session = Client;
    type Parked = Waiting;

    fn now(&self) -> Mono {
        self.clock.mono()
    }

    fn pace(&self, peer: &Peer, role: ListenerRole) -> Pace {
        let (now, listener) = (self.clock.mono(), &peer.listener);
        match self.node.refuse_connection(now, listener, peer.peer.ip()) {
            Some(hold) => Pace::CloseAfter(hold),
            None => Pace::ServeAfter(self.node.delay_connection(
                now,
                listener,
                role == ListenerRole::Client,
            )),
        }
    }

    fn opened(&self, peer: &Peer) -> Client {
        let facts = ConnectionFacts {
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
        };
        let node = match self.dispatch.sasl.server(&peer.listener) {
            Some(server) => Session::with_sasl(facts, server),
            None => Session::new(facts),
        };
        let now = self.clock.mono();
        Client {
            node,
            metrics: self.dispatch.metrics.listeners().open(peer, now),
            handled_at: now,
            history: History::default(),
        }
    }

    fn established(&self, connection: &mut ConnectionContext<Client>) {
        let needs_login = connection.session.node.needs_login();
        if needs_login {
            self.limit_frames(connection);
            connection.set_login_bytes(Some(0));
            connection.set_close_at(Some(self.clock.mono() + self.dispatch.sasl.timeout));
        }
        // A plaintext connection without SASL does not count as an authentication, as in Apache Kafka.
        if self.apply_certificate(connection) && connection.is_tls() && !needs_login {
            connection.session.metrics.authenticated_by_tls();
        }
        (self.node).list_client(self.clock.mono(), &mut connection.session.node);
    }

    fn handle(
        &self,
        connection: &mut ConnectionContext<Client>,
        frame: &[u8],
    ) -> NetReply<Waiting> {
        let mut replies = Vec::with_capacity(1);
        let request = (connection.token(), frame);
        self.handle_each(connection, std::iter::once(request), &mut replies);
        replies.pop().unwrap_or(NetReply::Close)
    }

    fn handle_each<'f>(
        &self,
        connection: &mut ConnectionContext<Client>,
        requests: impl Iterator<Item = (RequestToken, &'f [u8])>,
        replies: &mut Vec<NetReply<Waiting>>,
    ) {
        self.report_memory();
        let (mut out, mut decided) = (Vec::new(), Vec::new());
        let mut requests = requests.peekable();
        let Some(&(token, first)) = requests.peek() else {
            return;
        };
        if !connection.session.takes_turn(first) {
            replies.push(NetReply::Close);
            return;
        }
        let (now, began) = (self.clock.now(), connection.session.history.begin());
        // `now` includes the wait for that turn.
        if connection.session.history.expected(first).is_some() {
            effort::take_delay();
        }
        connection.session.metrics.inspect(first);
        connection.session.node.note_software(first);
        connection.session.handled_at = now.mono;
        if first.starts_with(&ApiKey::SASL_HANDSHAKE.0.to_be_bytes()) {
            self.use_current_sasl(connection);
        }
        if let Some(reply) = self
            .node
            .authenticate(now, &mut connection.session.node, token, first)
        {
            let held = connection.login_bytes();
            let copies = connection.session.node.kept_login_copies();
            connection.set_login_bytes(held.map(|bytes| bytes + copies * first.len()));
            // Clients give up after a failed login, but reconnect after a close.
            replies.push(match effort::check() {
                Ok(()) => self.login_reply(connection, reply),
                Err(_) => NetReply::Close,
            });
            return;
        }
        let faults = (self.faults.as_deref()).filter(|it| it.apply_to(&connection.peer().listener));
        let drops_response = match faults
            .and_then(|it| it.take(now.mono, first, &self.node, connection.peer().id))
        {
            Some(Effect::Respond(frame)) => return replies.push(NetReply::Ready(frame)),
            Some(Effect::Close) => return replies.push(NetReply::Close),
            effect => effect.is_some(),
        };
        // Each request is compared with the pending faults.
        let requests = requests.take(if faults.is_some() { 1 } else { usize::MAX });
        let mut dispatch_early = |outputs, why| match why {
            Early::BeforeNextDisk => {
                self.dispatch.carry_out(outputs);
                let_others_run();
            }
            Early::BeforeReplies => self.dispatch.carry_out_waiting(outputs),
        };
        self.node.handle_each(
            now,
            connection.session.node.caller(),
            requests,
            &mut out,
            &mut decided,
            &mut dispatch_early,
        );
        let took = self.clock.mono().since(now.mono);
        effort::finish();
        connection.session.history.end(first, began, took);
        if took >= SLOW_REQUEST {
            connection.session.node.facts().handled_slowly(first, took);
        }
        self.throttle(connection, now.mono);
        connection.set_check_at(connection.session.node.next_check(now.mono));
        self.dispatch.carry_out_waiting(out);
        if self
            .node
            .is_ack_outdated(first, now.mono, self.clock.mono())
            && decided.iter().any(|it| matches!(it, Reply::Ready(_)))
        {
            // The outcome of the writes is unknown, which a closed connection tells the producer.
            for reply in std::mem::replace(&mut decided, vec![Reply::Close]) {
                if let Reply::Parked(parked) = reply {
                    self.node.cancel(parked);
                }
            }
        }
        replies.extend(decided.into_iter().map(|reply| {
            let reply = self.reply(&connection.session.node, reply);
            match drops_response {
                true => without_response(reply),
                false => reply,
            }
        }));
    }

    fn resume(
        &self,
        connection: &mut ConnectionContext<Client>,
        parked: Waiting,
        cause: Resume,
    ) -> NetReply<Waiting> {
        let parked = match parked {
            Waiting::Request(parked) => parked,
            Waiting::Unanswered(parked) => {
                return without_response(self.resume(connection, Waiting::Request(parked), cause));
            }
            Waiting::FailedLogin(frame) => return frame.map_or(NetReply::Close, NetReply::Last),
        };
        self.report_memory();
        let mut out = Vec::new();
        self.count_parked(&connection.session.node, &parked, -1);
        let stopping = cause == Resume::Stopping;
        let now = self.clock.now();
        connection.session.handled_at = now.mono;
        let reply = self.node.resume(
            now,
            connection.session.node.caller(),
            parked,
            stopping,
            &mut out,
        );
        self.throttle(connection, now.mono);
        connection.set_check_at(connection.session.node.next_check(now.mono));
        self.dispatch.carry_out_waiting(out);
        self.reply(&connection.session.node, reply)
    }

    fn check(&self, connection: &mut ConnectionContext<Client>) {
        let now = self.clock.mono();
        if self.node.must_reconnect(now, &connection.session.node) {
            connection.set_close_at(Some(now));
        }
        connection.set_check_at(connection.session.node.next_check(now));
    }

    fn may_delay(&self, connection: &ConnectionContext<Client>, frame: &[u8]) -> bool {
        connection.session.node.facts().may_delay(frame)
    }

    fn may_delay_parked(&self, parked: &Waiting) -> bool {
        matches!(parked, Waiting::Request(parked) if parked.may_delay())
    }

    fn panicked(&self, payload: &(dyn Any + Send)) {
        self.dispatch.failed.panicked(payload);
    }

    fn classify(&self, connection: &ConnectionContext<Client>, frame: &[u8]) -> u32 {
        metrics::classify(&connection.session.node, frame)
    }

    fn completed(&self, connection: &ConnectionContext<Client>, times: &RequestTimes) {
        let requests = self.dispatch.metrics.requests();
        requests.record(connection.session.handled_at, times);
    }

    fn active(&self, connection: &mut ConnectionContext<Client>, activity: &Activity) {
        connection.session.metrics.record(activity);
    }

    fn handshake_ended(&self, peer: &Peer, took: Option<Duration>) {
        self.dispatch
            .metrics
            .listeners()
            .get(&peer.listener)
            .handshake_ended(took);
    }

    fn handshake_refused(&self, peer: &Peer) {
        let listeners = self.dispatch.metrics.listeners();
        listeners.get(&peer.listener).handshake_refused();
    }

    fn frame_refused(&self, connection: &ConnectionContext<Client>) {
        if connection.session.node.is_logging_in() {
            connection.session.metrics.login_failed();
        }
    }

    fn listener_blocked(&self, listener: &str, time: Duration) {
        self.dispatch
            .metrics
            .listeners()
            .get(listener)
            .blocked(time);
    }

    fn closed(&self, connection: &mut ConnectionContext<Client>, parked: Vec<Waiting>) {
        self.dispatch.sasl.grants.remove(connection.peer());
        let mut out = Vec::new();
        self.node
            .connection_closed(connection.session.node.facts(), &mut out);
        self.dispatch.carry_out(out);
        for parked in parked {
            if let Waiting::Request(parked) | Waiting::Unanswered(parked) = parked {
                self.count_parked(&connection.session.node, &parked, -1);
                self.node.cancel(parked);
            }
        }
    }
}

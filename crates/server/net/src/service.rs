//! The interface between the connections and the program that answers their requests.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use ottla_types::{Mono, RequestToken};
use ottla_wire::Frame;

use crate::{
    listener::ListenerRole,
    pacing::Pace,
    timeline::{Activity, RequestTimes},
    transport::Transport,
};

/// Answers the requests of all connections.
///
/// Every method is called from a connection's task. [`Service::handle`], [`Service::handle_each`] and
/// [`Service::resume`] may wait for a disk; the other ones must not block.
pub trait Service: Send + Sync + 'static {
    /// The state that the service keeps for each connection.
    type Session: Send;
    /// A request that waits for its answer. Its connection owns it.
    type Parked: Send;

    /// The clock on which the deadlines of parked requests are measured.
    fn now(&self) -> Mono;

    /// Decides about a connection that was just accepted, before any of its bytes are read. `peer` has no id yet. The
    /// default serves it at once.
    fn pace(&self, _peer: &Peer, _role: ListenerRole) -> Pace {
        Pace::ServeAfter(Duration::ZERO)
    }

    /// Creates the session of a newly accepted connection.
    fn opened(&self, peer: &Peer) -> Self::Session;

    /// Called once before the first request, and after the TLS handshake if there is one. The service may set the
    /// connection's first limits here. The default does nothing.
    fn established(&self, _connection: &mut ConnectionContext<Self::Session>) {}

    /// Handles a request. `frame` is without its length prefix, and may be empty.
    fn handle(
        &self,
        connection: &mut ConnectionContext<Self::Session>,
        frame: &[u8],
    ) -> Reply<Self::Parked>;

    /// Handles consecutive requests of a connection together, each with its token: either a single one, or
    /// several that are all [`Order::Pipelined`]. Adds a reply for each, in order, up to the first one that
    /// closes the connection or holds up the others; the requests after that one are not started. It may also stop
    /// after a request that mutes the connection. The default handles them one after the other.
    fn handle_each<'f>(
        &self,
        connection: &mut ConnectionContext<Self::Session>,
        requests: impl Iterator<Item = (RequestToken, &'f [u8])>,
        replies: &mut Vec<Reply<Self::Parked>>,
    ) {
        for (token, frame) in requests {
            connection.set_token(token);
            let reply = self.handle(connection, frame);
            let is_last = matches!(
                reply,
                Reply::Last(_)
                    | Reply::Close
                    | Reply::Parked {
                        holds_others: true,
                        ..
                    }
            );
            replies.push(reply);
            if is_last {
                return;
            }
        }
    }

    /// Resumes a parked request, since it was woken, its deadline has passed, or the server stops. The
    /// context has the token of the request. It may be parked again.
    fn resume(
        &self,
        connection: &mut ConnectionContext<Self::Session>,
        parked: Self::Parked,
        cause: Resume,
    ) -> Reply<Self::Parked>;

    /// When this request may start. By default, Produce (API key 0) is pipelined and all others start in
    /// turn.
    fn order(&self, frame: &[u8]) -> Order {
        match frame {
            [0, 0, ..] => Order::Pipelined,
            _ => Order::InTurn,
        }
    }

    /// Whether this request waits while the [`ResponseMemory`](crate::ResponseMemory) is used up. Called only then.
    /// By default, all requests that start in turn wait.
    fn may_delay(&self, _connection: &ConnectionContext<Self::Session>, frame: &[u8]) -> bool {
        self.order(frame) == Order::InTurn
    }

    /// Like [`Self::may_delay`], for resuming a parked request. By default, none waits.
    fn may_delay_parked(&self, _parked: &Self::Parked) -> bool {
        false
    }

    /// The class under which the times of a request are reported. Called after the request was handled. The default
    /// is 0.
    fn classify(&self, _connection: &ConnectionContext<Self::Session>, _frame: &[u8]) -> u32 {
        0
    }

    /// Reports the times of requests whose responses were sent, or that have none. A request that closes its
    /// connection without a response is not reported. The default does nothing.
    fn completed(&self, _connection: &ConnectionContext<Self::Session>, _times: &RequestTimes) {}

    /// Reports the work of a connection after each wake-up. The default does nothing.
    fn active(&self, _connection: &mut ConnectionContext<Self::Session>, _activity: &Activity) {}

    /// Called at the time of [`ConnectionContext::set_check_at`]. The default does nothing.
    fn check(&self, _connection: &mut ConnectionContext<Self::Session>) {}

    /// Reports the duration of a TLS handshake, or `None` if it has failed. The default does nothing.
    fn handshake_ended(&self, _peer: &Peer, _took: Option<Duration>) {}

    /// Reports a TLS handshake that one side has refused, unlike one that the peer has left or stalled.
    /// [`Self::handshake_ended`] follows. The default does nothing.
    fn handshake_refused(&self, _peer: &Peer) {}

    /// Reports a frame whose announced length closes the connection. The default does nothing.
    fn frame_refused(&self, _connection: &ConnectionContext<Self::Session>) {}

    /// Reports a time in which a listener has accepted nothing, because it waited for the limits of connections. The
    /// default does nothing.
    fn listener_blocked(&self, _listener: &str, _time: Duration) {}

    /// The connection has ended. `parked` has the requests that still waited. The default drops them.
    fn closed(&self, connection: &mut ConnectionContext<Self::Session>, parked: Vec<Self::Parked>) {
        drop(parked);
        let _ = connection;
    }

    /// The task of a connection, or a thread of the server, has panicked with this payload. The server goes on. The
    /// default does nothing.
    fn panicked(&self, _payload: &(dyn std::any::Any + Send)) {}
}

/// The result of handling a request.
#[derive(Debug)]
pub enum Reply<P> {
    /// Send this, length prefix included.
    Ready(Frame),
    /// Send this, then close the connection.
    Last(Frame),
    /// The request has no answer.
    NoReply,
    /// Close without an answer, once the answers to earlier requests were sent.
    Close,
    /// The request waits: it is resumed when its token is woken or `deadline` passes.
    Parked {
        /// The state that the service needs to resume the request.
        parked: P,
        /// When it is resumed at the latest; at once if this has passed already.
        deadline: Option<Mono>,
        /// Whether the requests after it start only when it has been resumed, even if all are
        /// [`Order::Pipelined`].
        holds_others: bool,
    },
}

/// Why a parked request is resumed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resume {
    /// Its token was woken.
    Woken,
    /// Its deadline passed.
    Expired,
    /// The server stops. The service answers now if it can, or parks the request again if it can answer
    /// within [`Limits::drain`](crate::Limits::drain).
    Stopping,
}

/// When a request may start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// While earlier requests wait, if these are [`Order::Pipelined`] too.
    Pipelined,
    /// When every earlier request is answered.
    InTurn,
}

/// Addresses and listener of a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// Number of the connection, unique among those that share their [`Wakers`](crate::Wakers).
    pub id: u64,
    /// Name of the listener that accepted it.
    pub listener: Arc<str>,
    /// The peer's address.
    pub peer: SocketAddr,
    /// The address the peer connected to.
    pub local: SocketAddr,
}

/// A connection as the service sees it.
#[derive(Debug)]
pub struct ConnectionContext<S> {
    /// The service's own state.
    pub session: S,
    peer: Peer,
    token: RequestToken,
    is_tls: bool,
    certificate_subject: Option<Box<str>>,
    request_max_bytes: Option<usize>,
    login_bytes: Option<usize>,
    close_at: Option<Mono>,
    check_at: Option<Mono>,
    muted_until: Option<Mono>,
    linger: Option<Duration>,
}

impl<S> ConnectionContext<S> {
    pub(crate) fn new(peer: Peer, session: S, stream: &Transport) -> Self {
        Self {
            session,
            peer,
            token: RequestToken(0),
            is_tls: !matches!(stream, Transport::Plain(_)),
            certificate_subject: stream.certificate_subject(),
            request_max_bytes: None,
            login_bytes: None,
            close_at: None,
            check_at: None,
            muted_until: None,
            linger: None,
        }
    }

    /// The addresses and the listener of the connection.
    pub fn peer(&self) -> &Peer {
        &self.peer
    }

    /// The token of the current request, for [`Wakers::wake`](crate::Wakers::wake). It can be woken while it
    /// is still being handled: then it is resumed as soon as it is parked.
    pub fn token(&self) -> RequestToken {
        self.token
    }

    /// Whether the connection uses TLS.
    pub fn is_tls(&self) -> bool {
        self.is_tls
    }

    /// The subject of the peer's verified TLS certificate, in the format of RFC 2253. `None` without TLS, or if the
    /// peer has sent no certificate.
    pub fn certificate_subject(&self) -> Option<&str> {
        self.certificate_subject.as_deref()
    }

    /// Limits the size of this connection's next frames, without their length prefix. A larger frame closes the
    /// connection. [`Limits::request_max_bytes`](crate::Limits::request_max_bytes) always applies too.
    pub fn set_request_max_bytes(&mut self, bytes: Option<usize>) {
        self.request_max_bytes = bytes;
    }

    /// Marks the connection as not logged in, with the bytes that its session holds. `None` removes the mark.
    ///
    /// A marked connection reads and starts nothing while it has an unsent answer. The sessions and buffers of a
    /// server's marked connections may hold 32 MiB together; above that, those that hold most are closed.
    pub fn set_login_bytes(&mut self, bytes: Option<usize>) {
        self.login_bytes = bytes;
    }

    /// The value that [`Self::set_login_bytes`] has set.
    pub fn login_bytes(&self) -> Option<usize> {
        self.login_bytes
    }

    /// Sets or removes the time at which the connection is closed, even if requests wait or answers are unsent.
    pub fn set_close_at(&mut self, deadline: Option<Mono>) {
        self.close_at = deadline;
    }

    /// Sets or removes the time at which [`Service::check`] is called once. The call waits until all requests are answered.
    pub fn set_check_at(&mut self, time: Option<Mono>) {
        self.check_at = time;
    }

    pub(crate) fn check_at(&self) -> Option<Mono> {
        self.check_at
    }

    /// Reads nothing and starts no request until `time`. Answers are still sent, and parked requests resumed. A later
    /// call can extend this period, but cannot shorten it.
    pub fn mute_until(&mut self, time: Mono) {
        self.muted_until = self.muted_until.max(Some(time));
    }

    /// Keeps the connection open for up to `time` after its last answer, until the peer closes it or sends more. Some
    /// clients discard an answer that arrives together with the end of the stream.
    pub fn set_linger(&mut self, time: Duration) {
        self.linger = Some(time);
    }

    pub(crate) fn linger(&self) -> Option<Duration> {
        self.linger
    }

    pub(crate) fn request_max_bytes(&self) -> Option<usize> {
        self.request_max_bytes
    }

    pub(crate) fn close_at(&self) -> Option<Mono> {
        self.close_at
    }

    pub(crate) fn muted_until(&self) -> Option<Mono> {
        self.muted_until
    }

    /// Ends the muted period if its time has come. Returns whether it did.
    pub(crate) fn unmute(&mut self, now: Mono) -> bool {
        self.muted_until.take_if(|until| *until <= now).is_some()
    }

    pub(crate) fn set_token(&mut self, token: RequestToken) {
        self.token = token;
    }
}

//! One connection: reads frames, passes them to the service, and sends the answers.
//!
//! This file has the state, the event loop and the end of a connection.

mod exchange;
mod flow;
mod requests;

use std::{
    future::poll_fn,
    io,
    sync::Arc,
    task::{Context, Poll, ready},
};

use ottla_types::{Mono, RequestToken};

use self::exchange::Exchange;
use crate::{
    answers::Answers,
    inbox::Inbox,
    limits::Limits,
    login_memory::{LoginMemory, LoginShare},
    pool::BufferPool,
    quota::Permit,
    request_queue::RequestQueue,
    response_memory::{MemoryShare, ResponseMemory},
    service::{ConnectionContext, Peer, Service},
    timeline::Timeline,
    timer::Timer,
    transport::Transport,
    wakers::Registration,
    workers::Workers,
};

/// The parts from which a connection is built.
pub(crate) struct Parts<S> {
    pub(crate) service: Arc<S>,
    pub(crate) stream: Transport,
    pub(crate) peer: Peer,
    pub(crate) registration: Registration,
    pub(crate) permit: Permit,
    pub(crate) limits: Arc<Limits>,
    pub(crate) pool: BufferPool,
    pub(crate) memory: ResponseMemory,
    pub(crate) logins: LoginMemory,
    pub(crate) workers: Workers,
}

/// A connection, from its first byte to its last.
pub(crate) struct Connection<S: Service> {
    service: Arc<S>,
    context: ConnectionContext<S::Session>,
    stream: Transport,
    limits: Arc<Limits>,
    intake: Intake,
    inbox: Inbox,
    queue: RequestQueue<S::Parked>,
    answers: Answers,
    memory: MemoryShare,
    login_memory: LoginShare,
    /// Whether the response memory was used up at the last look. All decisions up to the next look use this value, so
    /// that a request that is not started is always woken later.
    is_memory_full: bool,
    /// Parked requests that get no answer, since an earlier request has closed the connection.
    abandoned: Vec<S::Parked>,
    /// Buffer for the tokens of woken requests, kept to save allocations.
    woken: Vec<RequestToken>,
    timer: Timer,
    timeline: Timeline,
    /// When a byte last moved or a request was resumed.
    active_at: Mono,
    /// Whether reading waits for memory, not for the peer.
    starved: bool,
    stop_noticed: bool,
    registration: Registration,
    workers: Workers,
    _permit: Permit,
}

/// The input that a connection still accepts from its peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Intake {
    /// Bytes and requests.
    Open,
    /// The requests that were received already: the peer has closed its side.
    Buffered,
    /// Nothing: only answers are still sent.
    Closed,
}

/// Why a connection ended without an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// All answers were sent.
    Complete,
    /// Nothing happened for too long.
    Idle,
    /// The deadline that the service has set has passed.
    Deadline,
    /// The broker has more connections than its limit, those without a login hold too much memory, or the peer has lost its access.
    Evicted,
    /// The peer does not read its answers, and other connections need their memory.
    TooSlow,
}

impl End {
    const fn text(&self) -> &'static str {
        match self {
            Self::Complete => "all responses were sent",
            Self::Idle => "it was idle",
            Self::Deadline => "its deadline has passed",
            Self::Evicted => "the broker has closed it",
            Self::TooSlow => "it does not read its responses",
        }
    }
}

impl<S: Service> Connection<S> {
    pub(crate) fn open(parts: Parts<S>) -> Self {
        let session = parts.service.opened(&parts.peer);
        let id = parts.registration.id();
        let now = parts.service.now();
        let mut connection = Self {
            context: ConnectionContext::new(parts.peer, session, &parts.stream),
            stream: parts.stream,
            intake: Intake::Open,
            inbox: Inbox::new(parts.pool, id, parts.limits.request_max_bytes),
            memory: MemoryShare::new(parts.memory, id, parts.limits.max_stall),
            login_memory: LoginShare::new(parts.logins, id),
            is_memory_full: false,
            limits: parts.limits,
            queue: RequestQueue::new(),
            answers: Answers::default(),
            abandoned: Vec::new(),
            woken: Vec::new(),
            timer: Timer::default(),
            timeline: Timeline::new(now),
            active_at: now,
            starved: false,
            stop_noticed: false,
            service: parts.service,
            registration: parts.registration,
            workers: parts.workers,
            _permit: parts.permit,
        };
        connection.service.established(&mut connection.context);
        connection.apply_controls();
        connection
    }

    /// Applies the frame size limit and the login state that a call of the service has set.
    fn apply_controls(&mut self) {
        let own = self.context.request_max_bytes().unwrap_or(usize::MAX);
        self.inbox
            .set_frame_max_bytes(own.min(self.limits.request_max_bytes));
        // Released at once: another thread could evict the connection before this poll ends.
        if self.context.login_bytes().is_none() {
            self.login_memory.release();
        }
    }

    /// Serves the connection until it ends.
    pub(crate) async fn run(mut self) {
        let mut ended = poll_fn(|cx| {
            let polled = self.poll(cx);
            self.report_activity();
            self.count_login_memory();
            polled
        })
        .await;
        if matches!(ended, Ok(End::Complete)) {
            ended = self.linger().await.and(ended);
        }
        let peer = self.context.peer();
        match ended {
            Ok(End::TooSlow) => tracing::info!(
                "Closing the connection from {} on listener {}: it is slow to read {} bytes of responses, and other \
                 requests wait for memory.",
                peer.peer,
                peer.listener,
                self.answers.unsent()
            ),
            Err(error) if !is_disconnect(&error) => tracing::warn!(
                "Closing the connection from {} on listener {}: {error}.",
                peer.peer,
                peer.listener
            ),
            Ok(reason) => {
                tracing::debug!(
                    "The connection from {} has ended: {}.",
                    peer.peer,
                    reason.text()
                );
            }
            Err(error) => {
                tracing::debug!("The connection from {} has failed: {error}.", peer.peer);
            }
        }
    }

    fn report_activity(&mut self) {
        if let Some(times) = self.timeline.take_unanswered() {
            self.service.completed(&self.context, &times);
        }
        let activity = self.timeline.take_activity();
        self.service.active(&mut self.context, &activity);
    }

    /// Counts the memory that the connection holds while it waits, until it has logged in.
    fn count_login_memory(&mut self) {
        let bytes = self.context.login_bytes().map_or(0, |session| {
            let buffers =
                self.inbox.memory() + self.answers.memory() + self.stream.buffered_bytes();
            session.saturating_add(buffers)
        });
        let evicted = self.login_memory.update(bytes, &self.registration);
        if evicted > 0 {
            let peer = self.context.peer();
            tracing::warn!(
                "Connections that have not logged in hold too much memory: closing the largest {evicted}. The latest \
                 to grow is from {} on listener {}.",
                peer.peer,
                peer.listener
            );
        }
    }

    /// Waits for the peer as [`ConnectionContext::set_linger`] describes.
    async fn linger(&mut self) -> io::Result<()> {
        let Some(time) = self.context.linger().filter(|_| !self.stop_noticed) else {
            return Ok(());
        };
        let read = poll_fn(|cx| self.stream.poll_read(cx, &mut [0u8].as_mut_slice()));
        tokio::time::timeout(time, read)
            .await
            .map_or(Ok(()), |read| read.map(drop))
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<End>> {
        for _ in 0..ROUNDS {
            let now = self.service.now();
            self.timeline.woken(now);
            let mailbox = self.registration.mailbox();
            mailbox.collect(cx.waker(), &mut self.woken);
            if mailbox.is_evicted() {
                return Poll::Ready(Ok(End::Evicted));
            }
            if self.check_at().is_some_and(|at| at <= now) {
                self.context.set_check_at(None);
                self.service.check(&mut self.context);
            }
            if self.context.close_at().is_some_and(|at| at <= now) {
                return Poll::Ready(Ok(End::Deadline));
            }
            if self.context.unmute(now) {
                self.active_at = now;
            }
            mailbox.set_active_at(now);
            self.is_memory_full = self.memory.is_full();
            let is_parked_delayed = self.is_parked_delayed();
            if !is_parked_delayed {
                self.resume_woken(now);
            }
            self.notice_stop(now);
            if !is_parked_delayed {
                self.resume_expired(now);
            }
            match self.exchange(now, cx) {
                Ok(Exchange::Waiting) => {}
                Ok(Exchange::Complete) => return Poll::Ready(Ok(End::Complete)),
                Ok(Exchange::TurnOver) => break,
                Err(error) => return Poll::Ready(Err(error)),
            }
            if self.memory.is_too_slow(now) {
                return Poll::Ready(Ok(End::TooSlow));
            }
            if !self.wait_for_memory(is_parked_delayed, cx) || !self.registration.mailbox().leave()
            {
                continue;
            }
            let idle_at = self.idle_at();
            let deadline = self.queue.next_deadline().filter(|_| !is_parked_delayed);
            let times = [
                deadline,
                idle_at,
                self.memory.next_check(),
                self.context.close_at(),
                self.check_at(),
                self.context.muted_until(),
            ];
            let Some(next) = times.into_iter().flatten().min() else {
                return Poll::Pending;
            };
            ready!(self.timer.poll(cx, now, next));
            if idle_at.is_some_and(|idle_at| idle_at <= self.service.now()) {
                return Poll::Ready(Ok(End::Idle));
            }
        }
        // Others get their turn, even if there is more to do.
        cx.waker().wake_by_ref();
        Poll::Pending
    }

    /// Registers the task to be woken when there is memory for a delayed request. Returns false if
    /// there is some already.
    fn wait_for_memory(&mut self, is_parked_delayed: bool, cx: &Context<'_>) -> bool {
        let is_head_delayed = || {
            self.inbox
                .frames()
                .next()
                .is_some_and(|frame| self.is_delayed(frame))
        };
        // With unsent answers, the task is woken when the peer reads them.
        if self.answers.is_empty() && (is_parked_delayed || is_head_delayed()) {
            self.starved = true;
            return self.memory.wait(cx.waker());
        }
        self.memory.stop_waiting();
        true
    }

    /// When the service wants to check the connection. `None` while a request is unanswered.
    fn check_at(&self) -> Option<Mono> {
        self.context
            .check_at()
            .filter(|_| self.queue.is_empty() && self.answers.is_empty())
    }

    /// When the connection is closed if nothing is received or sent until then. `None` while requests wait,
    /// which have their own deadlines, and while it is muted.
    fn idle_at(&self) -> Option<Mono> {
        let within_frame = self.inbox.holds_bytes() && !self.starved && self.answers.is_empty();
        let allowed = if within_frame {
            self.limits.max_stall.min(self.limits.max_idle)
        } else {
            self.limits.max_idle
        };
        (self.queue.is_empty() && !self.is_muted()).then(|| self.active_at + allowed)
    }
}

impl<S: Service> Drop for Connection<S> {
    fn drop(&mut self) {
        let mut parked = std::mem::take(&mut self.abandoned);
        parked.extend(self.queue.drain_parked());
        self.service.closed(&mut self.context, parked);
    }
}

/// Logs a frame length that closes the connection.
fn report_refused(peer: &Peer, length: i32) {
    let (address, listener) = (peer.peer, &peer.listener);
    let hint = match length.to_be_bytes() {
        [22, 3, 0..=4, _] => {
            " This looks like a TLS handshake, but the listener does not use TLS. Set the client's security.protocol \
             to PLAINTEXT or SASL_PLAINTEXT, or use another listener."
        }
        _ => "",
    };
    tracing::warn!(
        "Closing the connection from {address} on listener {listener}: it announced a request of {length} bytes.{hint}"
    );
}

/// Whether the peer or the network has ended the connection. Other errors are faults of this node, such as a file
/// that cannot be read.
fn is_disconnect(error: &io::Error) -> bool {
    use io::ErrorKind as Kind;
    matches!(
        error.kind(),
        Kind::BrokenPipe
            | Kind::ConnectionAborted
            | Kind::ConnectionReset
            | Kind::HostUnreachable
            | Kind::NetworkUnreachable
            | Kind::NotConnected
            | Kind::TimedOut
    )
}

/// How often a connection looks for deadlines and woken requests before others of the same worker get their turn. The
/// second round answers a request whose wait ended in the first one, or sets a timer again that has fired early.
const ROUNDS: usize = 2;

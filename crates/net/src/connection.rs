//! One connection: reads frames, passes them to the service, and sends the answers.

mod flow;

use std::{
    future::poll_fn,
    io,
    sync::Arc,
    task::{Context, Poll, ready},
};

use bytes::BufMut;
use ottla_types::{Mono, RequestToken};
use ottla_wire::Frame;

use self::flow::Turn;
use crate::{
    answers::Answers,
    inbox::{Head, Inbox},
    limits::Limits,
    login_memory::{LoginMemory, LoginShare},
    pool::BufferPool,
    quota::Permit,
    request_queue::{RequestQueue, State},
    response_memory::{MemoryShare, ResponseMemory},
    service::{ConnectionContext, Order, Peer, Reply, Resume, Service},
    timeline::{Started, Timeline},
    timer::Timer,
    transport::Transport,
    wakers::{self, Registration},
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
    /// The broker has more connections than its limit, or those without a login hold too much memory.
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
            Self::Evicted => "the broker has too many connections",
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
            context: ConnectionContext::new(
                parts.peer,
                session,
                parts.stream.certificate_subject(),
            ),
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
        connection.apply_request_limit();
        connection
    }

    /// Passes the service's limit of the frame size on to the inbox.
    fn apply_request_limit(&mut self) {
        let own = self.context.request_max_bytes().unwrap_or(usize::MAX);
        self.inbox
            .set_frame_max_bytes(own.min(self.limits.request_max_bytes));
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

    /// Reads, starts requests and sends answers, until it has to wait for the peer or for an answer.
    fn exchange(&mut self, now: Mono, cx: &mut Context<'_>) -> io::Result<Exchange> {
        let mut turn = Turn::default();
        self.starved = false;
        loop {
            self.start_requests(&mut turn);
            let has_sent = self.send(cx)?;
            if has_sent {
                self.active_at = now;
            }
            let held = self.answers.memory() + self.stream.unsent_memory();
            self.memory.update(now, held, has_sent);
            self.is_memory_full = self.memory.is_full();
            if self.is_complete() {
                return Ok(Exchange::Complete);
            }
            if self.may_start_head() {
                if turn.is_over() {
                    return Ok(Exchange::TurnOver);
                }
                continue;
            }
            if !self.wants_bytes() {
                break;
            }
            match self.poll_read(cx) {
                Poll::Ready(Ok(0)) => self.intake = Intake::Buffered,
                Poll::Ready(Ok(_)) => self.active_at = now,
                Poll::Ready(Err(error)) => return Err(error),
                Poll::Pending => break,
            }
        }
        self.timeline
            .set_waiting_requests(self.inbox.frames().count());
        self.inbox.settle();
        Ok(Exchange::Waiting)
    }

    /// Starts the received requests that may start now.
    fn start_requests(&mut self, turn: &mut Turn) {
        let mut replies = Vec::new();
        while !turn.is_over() && self.may_start_head() {
            match self.inbox.head() {
                Head::Frame(_) => self.start(turn, &mut replies),
                Head::Refused(length) => {
                    report_refused(self.context.peer(), length);
                    self.intake = Intake::Closed;
                }
                Head::Partial => break,
            }
        }
        if self.intake == Intake::Closed {
            self.inbox.clear();
        }
    }

    /// Passes the first frame of the inbox to the service, with the frames that may start together
    /// with it.
    fn start(&mut self, turn: &mut Turn, replies: &mut Vec<Reply<S::Parked>>) {
        let count = self.startable(turn);
        let (id, first) = (self.registration.id(), self.queue.next_sequence());
        let tokens = (first..).map(|sequence| wakers::token(id, sequence));
        let requests = tokens.zip(self.inbox.frames()).take(count);
        let called_at = self.service.now();
        self.workers.call(|| {
            self.service
                .handle_each(&mut self.context, requests, replies);
        });
        let times = self.timeline.called(called_at, self.service.now());
        for reply in replies.drain(..) {
            let Head::Frame(length) = self.inbox.head() else {
                break;
            };
            turn.add(length);
            // The order matters only for a request that waits.
            let order = match reply {
                Reply::Parked { .. } => self.service.order(self.inbox.frame(length)),
                _ => Order::Pipelined,
            };
            let class = self
                .service
                .classify(&self.context, self.inbox.frame(length));
            self.inbox.consume(length);
            self.timeline.count_request(length);
            self.started(reply, length, order, times.of_class(class));
        }
        self.apply_request_limit();
    }

    /// Queues the reply to a started request, behind those of the requests before it.
    fn started(&mut self, reply: Reply<S::Parked>, length: usize, order: Order, times: Started) {
        if let Reply::Parked {
            parked,
            deadline,
            holds_others,
        } = reply
        {
            let state = State::Parked {
                parked,
                deadline,
                holds_others,
            };
            self.queue.push(state, length, order);
            self.timeline.enqueue(times);
            return;
        }
        let (answer, intake) = conclude(reply, self.intake);
        self.intake = intake;
        if self.queue.is_empty() {
            self.queue.skip();
            self.answer(answer, Some(times));
        } else {
            self.queue.push(State::Answered(answer), length, order);
            self.timeline.enqueue(times);
        }
    }

    /// Queues the answer to the oldest request for sending, if it has one.
    fn answer(&mut self, answer: Option<Frame>, times: Option<Started>) {
        let due = match answer {
            Some(frame) => {
                let before = self.answers.unsent();
                self.answers.push(frame);
                let bytes = self.answers.unsent() - before;
                times.and_then(|times| self.timeline.answered(times, bytes))
            }
            None if self.intake == Intake::Closed => None,
            None => times.and_then(|times| self.timeline.ended_unanswered(times)),
        };
        if let Some(times) = due {
            self.service.completed(&self.context, &times);
        }
    }

    /// Passes a parked request back to the service, which resumes it.
    fn resume(&mut self, index: usize, parked: S::Parked, cause: Resume, now: Mono) {
        let sequence = self.queue.sequence(index);
        self.context
            .set_token(wakers::token(self.registration.id(), sequence));
        self.active_at = now;
        let reply = self
            .workers
            .call(|| self.service.resume(&mut self.context, parked, cause));
        self.timeline.resumed(index, self.service.now());
        self.apply_request_limit();
        let state = match reply {
            Reply::Parked {
                parked,
                deadline,
                holds_others,
            } => State::Parked {
                parked,
                deadline,
                holds_others,
            },
            reply => {
                if matches!(reply, Reply::Last(_) | Reply::Close) {
                    self.queue.cut_behind(index, &mut self.abandoned);
                }
                let (answer, intake) = conclude(reply, self.intake);
                self.intake = intake;
                State::Answered(answer)
            }
        };
        self.queue.put(index, state);
        while let Some(answer) = self.queue.pop_answered() {
            let times = self.timeline.dequeue();
            self.answer(answer, times);
        }
    }

    fn resume_woken(&mut self, now: Mono) {
        let mut woken = std::mem::take(&mut self.woken);
        for token in woken.drain(..) {
            if let Some((index, parked)) = self.queue.take_woken(token) {
                self.resume(index, parked, Resume::Woken, now);
            }
        }
        self.woken = woken;
    }

    /// Resumes the requests whose deadline has passed, each once.
    fn resume_expired(&mut self, now: Mono) {
        for _ in 0..self.queue.len() {
            let Some((index, parked)) = self.queue.take_expired(now) else {
                break;
            };
            self.resume(index, parked, Resume::Expired, now);
        }
    }

    /// When the server stops: accepts no more requests, and resumes the parked ones with
    /// [`Resume::Stopping`].
    fn notice_stop(&mut self, now: Mono) {
        if self.stop_noticed || !self.registration.mailbox().is_stopping() {
            return;
        }
        self.stop_noticed = true;
        self.intake = Intake::Closed;
        self.inbox.clear();
        for sequence in self.queue.sequence(0)..self.queue.next_sequence() {
            if let Some((index, parked)) = self.queue.take_sequence(sequence) {
                self.resume(index, parked, Resume::Stopping, now);
            }
        }
    }

    /// Sends as much as the socket accepts. Returns whether that was anything.
    fn send(&mut self, cx: &mut Context<'_>) -> io::Result<bool> {
        let mut sent = 0;
        while !self.answers.is_empty() {
            if sent >= SENT_AT_ONCE {
                // Sending continues after other connections of the same worker had their turn.
                cx.waker().wake_by_ref();
                break;
            }
            let written = if self.stream.may_read_file(&self.answers) {
                self.workers
                    .call(|| self.stream.poll_write(cx, &mut self.answers))
            } else {
                self.stream.poll_write(cx, &mut self.answers)
            };
            match written {
                Poll::Ready(Ok(0)) => return Err(io::ErrorKind::WriteZero.into()),
                Poll::Ready(Ok(bytes)) => sent += bytes,
                Poll::Ready(Err(error)) => return Err(error),
                Poll::Pending => break,
            }
        }
        if sent > 0 {
            let report = |times: &_| self.service.completed(&self.context, times);
            self.timeline.sent(sent, self.service.now(), report);
        }
        Ok(sent > 0)
    }

    fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        // Checked first, so that a buffer is taken only when there are bytes to read.
        ready!(self.stream.poll_read_ready(cx))?;
        let Some((buffer, room)) = self.inbox.room(cx.waker()) else {
            self.starved = true;
            return Poll::Pending;
        };
        self.stream.poll_read(cx, &mut buffer.limit(room))
    }

    /// Whether all requests are answered, and no further one will come.
    fn is_complete(&self) -> bool {
        let nothing_to_start = match self.intake {
            Intake::Open => false,
            Intake::Buffered => self.inbox.head() == Head::Partial,
            Intake::Closed => true,
        };
        nothing_to_start && self.queue.is_empty() && self.answers.is_empty()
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

/// The answer in a reply that ends its request, and what the connection takes in after it.
fn conclude<P>(reply: Reply<P>, intake: Intake) -> (Option<Frame>, Intake) {
    match reply {
        Reply::Ready(frame) => (Some(frame), intake),
        Reply::Last(frame) => (Some(frame), Intake::Closed),
        Reply::Close => (None, Intake::Closed),
        Reply::NoReply | Reply::Parked { .. } => (None, intake),
    }
}

/// The state of a connection after [`Connection::exchange`].
enum Exchange {
    /// It waits for the peer, for the buffer pool, or for a parked request.
    Waiting,
    /// It has more to do, but other connections of the same worker come first.
    TurnOver,
    /// All answers were sent, and no further request will come.
    Complete,
}

/// How often a connection looks for deadlines and woken requests before others of the same worker get their turn. The
/// second round answers a request whose wait ended in the first one, or sets a timer again that has fired early.
const ROUNDS: usize = 2;

/// Bytes that a connection sends before others of the same worker get their turn. Matters only if the peer
/// reads as fast as files are sent.
const SENT_AT_ONCE: usize = 4 * 1024 * 1024;

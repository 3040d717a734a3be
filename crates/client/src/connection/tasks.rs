//! The two tasks of a connection: one writes the requests, the other reads the responses.

use std::{
    borrow::Cow,
    collections::VecDeque,
    io,
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use bytes::{BufMut, Bytes, BytesMut};
use ottla_types::Saturate;
use ottla_wire::{Chunk, Frame};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    sync::{Notify, mpsc, oneshot},
    time::{Instant, sleep_until, timeout},
};

use super::{
    ResponseMemory,
    login::{Channel, Login},
    transport::{self, ReadHalf, WriteHalf},
};
use crate::ClientError;

/// Small requests are combined into writes of up to this size, in bytes.
const GATHER: usize = 64 << 10;
/// The buffer for small responses. Larger ones bypass it.
const READ_BUFFER: usize = 16 << 10;

/// An entry in the queue of the writing task.
pub(super) enum Outgoing {
    /// A request, which is complete when its response has arrived.
    Request(Frame, Waiter),
    /// A request without a response. The sender is notified when it has been written to the socket.
    Unanswered(Frame, oneshot::Sender<()>),
    /// The first login. The sender is notified when it has succeeded.
    LogIn(Box<Login>, oneshot::Sender<()>),
}

/// A request that has been sent, and the receiver of its response.
#[derive(Debug)]
pub(super) struct Waiter {
    /// The time at which the request was queued, or the previous response arrived if that is later.
    since: Instant,
    limit: Duration,
    correlation_id: i32,
    answer: oneshot::Sender<Bytes>,
}

impl Waiter {
    pub(super) fn new(correlation_id: i32, limit: Duration) -> (Self, oneshot::Receiver<Bytes>) {
        let (answer, receiver) = oneshot::channel();
        let waiter = Self {
            since: Instant::now(),
            limit,
            correlation_id,
            answer,
        };
        (waiter, receiver)
    }
}

/// The state that a connection shares with its tasks.
#[derive(Debug, Default)]
pub(super) struct Shared {
    /// The requests that wait for a response, in the order in which they were sent.
    waiters: Mutex<VecDeque<Waiter>>,
    /// Set while `waiters` is locked.
    has_ended: AtomicBool,
    on_end: Notify,
    /// The reason for the end, unless it is a disconnect.
    failure: OnceLock<ClientError>,
    /// The end of the last throttle time.
    throttled_until: Mutex<Option<Instant>>,
}

impl Shared {
    pub(super) fn has_ended(&self) -> bool {
        self.has_ended.load(Ordering::Acquire)
    }

    /// Ends the connection. Dropping the waiters makes their receivers fail.
    pub(super) fn end(&self) {
        let mut waiters = self.waiters();
        self.has_ended.store(true, Ordering::Release);
        waiters.clear();
        self.on_end.notify_waiters();
    }

    /// Waits until the connection has ended.
    pub(super) async fn ended(self: Arc<Self>) {
        let on_end = self.on_end.notified();
        if !self.has_ended() {
            on_end.await;
        }
    }

    /// The error for the requests of a connection that has ended.
    pub(super) fn error(&self) -> ClientError {
        self.failure
            .get()
            .cloned()
            .unwrap_or(ClientError::Disconnected)
    }

    /// Sends no request for `time`.
    pub(super) fn throttle(&self, time: Duration) {
        let mut until = self
            .throttled_until
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        *until = (*until).max(Some(Instant::now() + time));
    }

    /// The end of the last throttle time plus `extra`, if that is in the future.
    pub(super) fn throttled_until(&self, extra: Duration) -> Option<Instant> {
        let until = *self
            .throttled_until
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        until?.checked_add(extra).filter(|it| *it > Instant::now())
    }

    /// Whether the oldest request has timed out.
    pub(super) fn is_overdue(&self) -> bool {
        let waiters = self.waiters();
        waiters.front().is_some_and(|waiter| {
            waiter.since.elapsed() >= waiter.limit && self.throttled_until(waiter.limit).is_none()
        })
    }

    /// Whether the oldest request has waited for at least `time`.
    pub(super) fn is_silent_for(&self, time: Duration) -> bool {
        let waiters = self.waiters();
        waiters.front().is_some_and(|it| it.since.elapsed() >= time)
    }

    fn fail(&self, error: ClientError) {
        if !error.is_transient() {
            self.failure.get_or_init(|| error);
        }
        self.end();
    }

    fn waiters(&self) -> MutexGuard<'_, VecDeque<Waiter>> {
        self.waiters.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a request that is about to be sent.
    fn register(&self, waiter: Waiter) -> Result<(), ClientError> {
        let mut waiters = self.waiters();
        if self.has_ended() {
            return Err(self.error());
        }
        waiters.push_back(waiter);
        Ok(())
    }

    /// Passes a response to the request that has waited longest, as brokers respond in order. False if
    /// the correlation id is that of another request: the connection is unusable then.
    fn deliver(&self, frame: Bytes) -> bool {
        let mut waiters = self.waiters();
        if let Some(next) = waiters.get_mut(1) {
            next.since = Instant::now();
        }
        let id = frame.first_chunk().copied().map(i32::from_be_bytes);
        let Some(waiter) = waiters.pop_front_if(|waiter| Some(waiter.correlation_id) == id) else {
            return false;
        };
        drop(waiters);
        // The caller may have stopped waiting.
        drop(waiter.answer.send(frame));
        true
    }
}

/// Writes the queued requests to the stream, until the connection ends or is dropped.
pub(super) async fn write_requests(
    stream: WriteHalf,
    mut queue: mpsc::UnboundedReceiver<Outgoing>,
    shared: Arc<Shared>,
) {
    let mut writer = Writer {
        stream,
        shared,
        gathered: BytesMut::new(),
        unanswered: Vec::new(),
    };
    let mut login = None;
    while let Some(first) = queue.recv().await {
        while let Some(until) = writer.shared.throttled_until(Duration::ZERO) {
            sleep_until(until).await;
        }
        let mut next = Some(first);
        while let Some(mut outgoing) = next {
            // The entry is dropped only after the failure is recorded, so that its caller finds the reason.
            if let Err(error) = writer.authenticate(&mut outgoing, &mut login).await {
                return writer.shared.fail(error);
            }
            if let Err(error) = writer.take(outgoing, &mut login).await {
                return writer.shared.fail(error);
            }
            next = queue.try_recv().ok();
        }
        if let Err(error) = writer.flush().await {
            return writer.shared.fail(error);
        }
    }
    // The broker closes its side in turn, which ends the reading task.
    if writer.stream.shutdown().await.is_err() {
        writer.shared.end();
    }
}

struct Writer {
    stream: WriteHalf,
    shared: Arc<Shared>,
    gathered: BytesMut,
    /// The senders to notify at the next flush.
    unanswered: Vec<oneshot::Sender<()>>,
}

impl Writer {
    /// Logs in if `next` asks for that, or if the session is about to expire.
    async fn authenticate(
        &mut self,
        next: &mut Outgoing,
        login: &mut Option<Box<Login>>,
    ) -> Result<(), ClientError> {
        match (next, login) {
            (Outgoing::LogIn(login, _), _) => Box::pin(login.run(self)).await,
            (_, Some(login)) if login.is_due() => Box::pin(login.run(self)).await,
            _ => Ok(()),
        }
    }

    async fn take(
        &mut self,
        outgoing: Outgoing,
        login: &mut Option<Box<Login>>,
    ) -> Result<(), ClientError> {
        match outgoing {
            Outgoing::Request(frame, waiter) => {
                self.shared.register(waiter)?;
                self.write(&frame).await
            }
            Outgoing::Unanswered(frame, sender) => {
                self.unanswered.push(sender);
                self.write(&frame).await
            }
            Outgoing::LogIn(first, sender) => {
                *login = Some(first);
                self.unanswered.push(sender);
                Ok(())
            }
        }
    }

    async fn write(&mut self, frame: &Frame) -> Result<(), ClientError> {
        for chunk in frame.chunks() {
            let chunk = in_memory(chunk).map_err(disconnected)?;
            if self.gathered.len() + chunk.len() > GATHER {
                self.stream
                    .write_all_buf(&mut self.gathered)
                    .await
                    .map_err(disconnected)?;
                self.gathered.reserve(GATHER);
            }
            if chunk.len() >= GATHER {
                self.stream.write_all(&chunk).await.map_err(disconnected)?;
            } else {
                self.gathered.put_slice(&chunk);
            }
        }
        Ok(())
    }

    async fn flush(&mut self) -> Result<(), ClientError> {
        self.stream
            .write_all_buf(&mut self.gathered)
            .await
            .map_err(disconnected)?;
        self.stream.flush().await.map_err(disconnected)?;
        for sender in self.unanswered.drain(..) {
            // The receiver may have been dropped.
            let _delivered = sender.send(());
        }
        Ok(())
    }
}

impl Channel for Writer {
    async fn call(
        &mut self,
        correlation_id: i32,
        frame: Frame,
        limit: Duration,
    ) -> Result<Bytes, ClientError> {
        let (waiter, mut answer) = Waiter::new(correlation_id, limit);
        self.shared.register(waiter)?;
        self.write(&frame).await?;
        self.flush().await?;
        // An earlier request, such as JoinGroup, may delay the response for longer than `limit`.
        while !self.shared.is_overdue() {
            if let Ok(answer) = timeout(limit, &mut answer).await {
                return answer.map_err(|_| self.shared.error());
            }
        }
        Err(ClientError::Timeout("The request timed out.".into()))
    }
}

fn disconnected(_: io::Error) -> ClientError {
    ClientError::Disconnected
}

/// The bytes of `chunk`, which are read if it is a range of a file.
fn in_memory(chunk: &Chunk) -> io::Result<Cow<'_, [u8]>> {
    match chunk.as_slice() {
        Some(bytes) => Ok(Cow::Borrowed(bytes)),
        None => {
            let mut read = Vec::with_capacity(chunk.len());
            chunk.copy_to(&mut read)?;
            Ok(Cow::Owned(read))
        }
    }
}

/// Reads responses and passes them on, until the connection ends.
pub(super) async fn read_answers(
    stream: ReadHalf,
    shared: Arc<Shared>,
    memory: Option<ResponseMemory>,
) {
    let mut stream = BufReader::with_capacity(READ_BUFFER, stream);
    // With TLS 1.3, the refusal of the client's certificate arrives in place of the first response.
    let refusal = match stream.fill_buf().await {
        Ok(first) => transport::other_protocol(first),
        Err(error) => Some(transport::setup_error(&error)),
    };
    if let Some(error) = refusal {
        return shared.fail(error);
    }
    while let Some(frame) = read_frame(&mut stream, memory.as_ref()).await
        && shared.deliver(frame)
    {}
    shared.end();
}

/// Reads a response of any length that the protocol allows, as Apache's clients do.
async fn read_frame(
    stream: &mut BufReader<ReadHalf>,
    memory: Option<&ResponseMemory>,
) -> Option<Bytes> {
    let length = usize::try_from(stream.read_i32().await.ok()?).ok()?;
    let room = match memory {
        Some(memory) => memory.room(length).await,
        None => None,
    };
    let mut frame =
        BytesMut::with_capacity(length.min(memory.map_or(1 << 20, ResponseMemory::limit)));
    let limit: u64 = length.saturate();
    let mut body = stream.take(limit);
    while frame.len() < length {
        if body.read_buf(&mut frame).await.ok()? == 0 {
            return None;
        }
    }
    Some(match room {
        Some(room) => room.fill(frame),
        None => frame.freeze(),
    })
}

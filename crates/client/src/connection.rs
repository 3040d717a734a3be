//! A TCP connection to a broker. Requests are sent in order, and the broker responds in the same
//! order.

mod dial;

use std::{
    borrow::Cow,
    collections::{BTreeMap, VecDeque},
    io,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, AtomicI32, Ordering},
    },
    time::Duration,
};

use bytes::{BufMut, Bytes, BytesMut};
use ottla_protocol::{
    ApiKey, Request, encode_request,
    messages::{ApiVersionsRequest, ApiVersionsResponse, RequestHeader},
    parse_response,
};
use ottla_types::{ErrorCode, Saturate};
use ottla_wire::{Chunk, DecodeError, Frame, Reader};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, BufReader},
    net::tcp::{OwnedReadHalf, OwnedWriteHalf},
    sync::{mpsc, oneshot},
    task::AbortHandle,
    time::{Instant, timeout},
};

use crate::{ClientConfig, ClientError};

/// Length of the largest response that is accepted, in bytes, the same as in Apache's clients.
const MAX_RESPONSE: usize = i32::MAX as usize;
/// Small requests are combined into writes of up to this size, in bytes.
const GATHER: usize = 64 << 10;

/// The versions of an API that a broker supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ApiVersionRange {
    /// The API.
    pub api: ApiKey,
    /// The lowest version.
    pub min: i16,
    /// The highest version.
    pub max: i16,
}

/// A response that has not been decoded yet.
#[derive(Clone, Debug)]
pub struct Reply {
    api: ApiKey,
    version: i16,
    frame: Bytes,
}

impl Reply {
    /// Decodes the response. `decode` is the function of that name of the message that belongs to
    /// the request, such as `MetadataResponse::decode`. The result borrows from this reply.
    ///
    /// # Errors
    /// [`ClientError::Decode`] if the bytes are not such a message.
    pub fn decode<'a, T>(
        &'a self,
        decode: impl FnOnce(&mut Reader<'a>, i16) -> Result<T, DecodeError>,
    ) -> Result<T, ClientError> {
        let (_header, mut body) = parse_response(self.api, self.version, &self.frame)?;
        Ok(decode(&mut body, self.version)?)
    }

    /// The version of the request, which is also that of the response.
    #[must_use]
    pub const fn version(&self) -> i16 {
        self.version
    }

    /// `slice`, which must be borrowed from this reply, as a value that shares the reply's memory.
    pub(crate) fn share(&self, slice: &[u8]) -> Bytes {
        self.frame.slice_ref(slice)
    }
}

/// An encoded request in the queue of the connection.
struct Outgoing {
    frame: Frame,
    completion: Completion,
}

/// The event after which a request is complete, and whom to notify of it.
enum Completion {
    /// The response has arrived.
    Response(Waiter),
    /// The request has been written to the socket. The broker does not respond to it.
    Written(oneshot::Sender<()>),
}

/// A request that has been sent, and the receiver of its response.
#[derive(Debug)]
struct Waiter {
    /// The time at which the request was queued, or the previous response arrived if that is later.
    since: Instant,
    limit: Duration,
    correlation_id: i32,
    answer: oneshot::Sender<Bytes>,
}

/// The requests that wait for a response, in the order in which they were sent. `None` once the
/// connection has ended.
type Waiters = Mutex<Option<VecDeque<Waiter>>>;

/// A connection to a broker. Several tasks can use it at the same time.
#[derive(Debug)]
pub struct Connection {
    outgoing: mpsc::UnboundedSender<Outgoing>,
    open: Arc<AtomicBool>,
    waiters: Arc<Waiters>,
    /// The tasks that own the two halves of the socket.
    tasks: [AbortHandle; 2],
    correlation: AtomicI32,
    client_id: String,
    request_timeout: Duration,
    versions: BTreeMap<i16, ApiVersionRange>,
    last_correlation: AtomicI32,
}

impl std::fmt::Debug for Outgoing {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Outgoing").finish_non_exhaustive()
    }
}

impl Connection {
    /// Connects to the broker at `host` and `port`, and asks which versions it supports.
    ///
    /// [`Cluster::node`](crate::Cluster::node) returns connections that are shared with the other
    /// users of a cluster.
    ///
    /// # Errors
    /// - [`ClientError::Disconnected`] if nothing listens there, or the broker closes the
    ///   connection.
    /// - [`ClientError::Timeout`] if connecting, or the response, takes longer than
    ///   `request.timeout.ms`.
    /// - [`ClientError::Api`] or [`ClientError::Decode`] if the response is an error, or no message
    ///   of Kafka's protocol.
    pub async fn open(host: &str, port: u16, config: &ClientConfig) -> Result<Self, ClientError> {
        let stream = timeout(config.request_timeout, dial::connect(host, port))
            .await
            .map_err(|_| ClientError::Timeout("connection setup timed out".into()))?
            .map_err(|_| ClientError::Disconnected)?;
        stream
            .set_nodelay(true)
            .map_err(|_| ClientError::Disconnected)?;
        let (read, write) = stream.into_split();
        let (outgoing, queue) = mpsc::unbounded_channel();
        let waiters = Arc::new(Mutex::new(Some(VecDeque::new())));
        let open = Arc::new(AtomicBool::new(true));
        let writer = tokio::spawn(write_requests(
            write,
            queue,
            Arc::clone(&waiters),
            Arc::clone(&open),
        ));
        let reader = tokio::spawn(read_answers(read, Arc::clone(&waiters), Arc::clone(&open)));
        let mut connection = Self {
            outgoing,
            open,
            waiters,
            tasks: [writer.abort_handle(), reader.abort_handle()],
            correlation: AtomicI32::new(0),
            client_id: config.client_id.clone(),
            request_timeout: config.request_timeout,
            versions: BTreeMap::new(),
            last_correlation: AtomicI32::new(0),
        };
        connection.versions = connection.ask_versions().await?;
        Ok(connection)
    }

    /// Whether the connection still exists, as far as is known: a broker that has vanished is
    /// noticed only when a request fails or times out.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.close_if_overdue();
        self.open.load(Ordering::Acquire)
    }

    /// Closes the socket, and fails all requests that wait for a response.
    pub(crate) fn close(&self) {
        fail(&self.waiters, &self.open);
        self.tasks.iter().for_each(AbortHandle::abort);
    }

    /// Closes the connection if its oldest request has timed out, even if the caller has stopped
    /// waiting. TCP takes many minutes to notice that a peer has vanished.
    fn close_if_overdue(&self) {
        let waiters = self.waiters.lock().unwrap_or_else(PoisonError::into_inner);
        let oldest = waiters.as_ref().and_then(VecDeque::front);
        let is_overdue = oldest.is_some_and(|waiter| waiter.since.elapsed() >= waiter.limit);
        drop(waiters);
        if is_overdue {
            self.close();
        }
    }

    /// The versions that the broker supports, ordered by the number of the API.
    pub fn versions(&self) -> impl Iterator<Item = ApiVersionRange> {
        self.versions.values().copied()
    }

    /// The highest version of `api` that the broker and this client both support.
    ///
    /// # Errors
    /// [`ClientError::UnsupportedApi`] if there is none.
    pub fn version_of(&self, api: ApiKey) -> Result<i16, ClientError> {
        self.versions
            .get(&api.0)
            .and_then(|theirs| api.highest_common_version(theirs.min..=theirs.max))
            .ok_or(ClientError::UnsupportedApi(api))
    }

    /// Sends `request` at the highest version that both sides support, and waits for the response.
    ///
    /// # Errors
    /// - [`ClientError::UnsupportedApi`] if there is no common version.
    /// - [`ClientError::Encode`] if a field of the request is set that the version cannot express.
    /// - [`ClientError::Disconnected`] if the connection ends before the response arrives.
    /// - [`ClientError::Timeout`] if the response takes longer than `request.timeout.ms`.
    ///
    /// An error code within the response is not an error here.
    pub async fn call<Q: Request>(&self, request: &Q) -> Result<Reply, ClientError> {
        self.call_at(self.version_of(Q::API_KEY)?, request).await
    }

    /// Like [`call`](Self::call), but waits for up to `limit` for the response. For requests that the
    /// broker answers late on purpose, such as JoinGroup.
    ///
    /// # Errors
    /// The errors of [`call`](Self::call).
    pub async fn call_within<Q: Request>(
        &self,
        request: &Q,
        limit: Duration,
    ) -> Result<Reply, ClientError> {
        let version = self.version_of(Q::API_KEY)?;
        let answer = self.send(version, request, limit)?;
        self.wait(Q::API_KEY, version, answer, limit).await
    }

    /// Like [`call`](Self::call), but at the given version, which the broker must support.
    ///
    /// # Errors
    /// The errors of [`call`](Self::call).
    pub async fn call_at<Q: Request>(
        &self,
        version: i16,
        request: &Q,
    ) -> Result<Reply, ClientError> {
        let answer = self.send(version, request, self.request_timeout)?;
        self.wait(Q::API_KEY, version, answer, self.request_timeout)
            .await
    }

    /// Queues `request` for sending. Pass the returned receiver to [`Self::wait`] for the response.
    pub(crate) fn send<Q: Request>(
        &self,
        version: i16,
        request: &Q,
        limit: Duration,
    ) -> Result<oneshot::Receiver<Bytes>, ClientError> {
        let (correlation_id, frame) = self.encode(version, request)?;
        let (answer, receiver) = oneshot::channel();
        self.queue(Outgoing {
            frame,
            completion: Completion::Response(Waiter {
                since: Instant::now(),
                limit,
                correlation_id,
                answer,
            }),
        })?;
        Ok(receiver)
    }

    /// Waits up to `limit` for the response to a request that [`Self::send`] has queued.
    pub(crate) async fn wait(
        &self,
        api: ApiKey,
        version: i16,
        answer: oneshot::Receiver<Bytes>,
        limit: Duration,
    ) -> Result<Reply, ClientError> {
        let Ok(frame) = timeout(limit, answer).await else {
            self.close_if_overdue();
            return Err(ClientError::Timeout("The request timed out.".into()));
        };
        let frame = frame.map_err(|_| ClientError::Disconnected)?;
        Ok(Reply {
            api,
            version,
            frame,
        })
    }

    /// Queues a request to which the broker does not respond. The returned receiver is notified
    /// when the request has been written to the socket.
    pub(crate) fn send_unanswered<Q: Request>(
        &self,
        version: i16,
        request: &Q,
    ) -> Result<oneshot::Receiver<()>, ClientError> {
        let (_, frame) = self.encode(version, request)?;
        let (written, receiver) = oneshot::channel();
        self.queue(Outgoing {
            frame,
            completion: Completion::Written(written),
        })?;
        Ok(receiver)
    }

    /// Correlation id of the request that was sent last, for notices.
    pub(crate) fn last_correlation(&self) -> i32 {
        self.last_correlation.load(Ordering::Relaxed)
    }

    fn encode<Q: Request>(&self, version: i16, request: &Q) -> Result<(i32, Frame), ClientError> {
        let correlation_id = self.correlation.fetch_add(1, Ordering::Relaxed) & i32::MAX;
        self.last_correlation
            .store(correlation_id, Ordering::Relaxed);
        let header = RequestHeader {
            correlation_id,
            client_id: Some(self.client_id.as_str().into()),
            ..RequestHeader::default()
        };
        Ok((correlation_id, encode_request(version, &header, request)?))
    }

    fn queue(&self, outgoing: Outgoing) -> Result<(), ClientError> {
        if !self.is_open() {
            return Err(ClientError::Disconnected);
        }
        self.outgoing
            .send(outgoing)
            .map_err(|_| ClientError::Disconnected)
    }

    /// Asks which versions the broker supports. A broker that does not support the newest version
    /// of this request responds at version 0; it is asked again at that version.
    async fn ask_versions(&self) -> Result<BTreeMap<i16, ApiVersionRange>, ClientError> {
        let request = ApiVersionsRequest {
            client_software_name: "ottla".into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            ..ApiVersionsRequest::default()
        };
        let newest = ApiVersionsRequest::MAX_VERSION;
        let mut reply = self.call_at(newest, &request).await?;
        if reply.decode(first_error)? == ErrorCode::UNSUPPORTED_VERSION {
            reply = self.call_at(0, &ApiVersionsRequest::default()).await?;
        }
        let response = reply.decode(ApiVersionsResponse::decode)?;
        ClientError::check(response.error_code, None)?;
        let ranges = response.api_keys.iter().map(|range| {
            let range = ApiVersionRange {
                api: ApiKey(range.api_key),
                min: range.min_version,
                max: range.max_version,
            };
            (range.api.0, range)
        });
        Ok(ranges.collect())
    }
}

/// The error code of an ApiVersions response, which is its first field at every version.
fn first_error(reader: &mut Reader<'_>, _version: i16) -> Result<ErrorCode, DecodeError> {
    reader.i16().map(ErrorCode)
}

/// Writes the queued requests to the socket, until the connection ends or is dropped.
async fn write_requests(
    mut stream: OwnedWriteHalf,
    mut queue: mpsc::UnboundedReceiver<Outgoing>,
    waiters: Arc<Waiters>,
    open: Arc<AtomicBool>,
) {
    let mut gathered = BytesMut::with_capacity(GATHER);
    while let Some(first) = queue.recv().await {
        let mut next = Some(first);
        let mut written = Vec::new();
        while let Some(outgoing) = next {
            match outgoing.completion {
                Completion::Response(waiter) => {
                    if !register(&waiters, waiter) {
                        return;
                    }
                }
                Completion::Written(sender) => written.push(sender),
            }
            for chunk in outgoing.frame.chunks() {
                let Ok(chunk) = in_memory(chunk) else {
                    return fail(&waiters, &open);
                };
                if gathered.len() + chunk.len() > GATHER {
                    if stream.write_all_buf(&mut gathered).await.is_err() {
                        return fail(&waiters, &open);
                    }
                    gathered.reserve(GATHER);
                }
                if chunk.len() >= GATHER {
                    if stream.write_all(&chunk).await.is_err() {
                        return fail(&waiters, &open);
                    }
                } else {
                    gathered.put_slice(&chunk);
                }
            }
            next = queue.try_recv().ok();
        }
        if stream.write_all_buf(&mut gathered).await.is_err() {
            return fail(&waiters, &open);
        }
        for sender in written {
            // The receiver may have been dropped.
            let _delivered = sender.send(());
        }
    }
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

/// Adds a request that is about to be sent. False if the connection has ended.
fn register(waiters: &Waiters, waiter: Waiter) -> bool {
    let mut waiters = waiters.lock().unwrap_or_else(PoisonError::into_inner);
    match waiters.as_mut() {
        Some(queue) => {
            queue.push_back(waiter);
            true
        }
        None => false,
    }
}

/// Ends the connection. Dropping the waiters makes their receivers fail.
fn fail(waiters: &Waiters, open: &AtomicBool) {
    open.store(false, Ordering::Release);
    waiters
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .take();
}

/// Reads responses and passes them on, until the connection ends.
async fn read_answers(stream: OwnedReadHalf, waiters: Arc<Waiters>, open: Arc<AtomicBool>) {
    let mut stream = BufReader::with_capacity(GATHER, stream);
    while let Some(frame) = read_frame(&mut stream).await {
        if !deliver(&waiters, frame) {
            break;
        }
    }
    fail(&waiters, &open);
}

async fn read_frame(stream: &mut BufReader<OwnedReadHalf>) -> Option<Bytes> {
    let length = usize::try_from(stream.read_i32().await.ok()?).ok()?;
    if length > MAX_RESPONSE {
        return None;
    }
    let mut frame = BytesMut::with_capacity(length.min(1 << 20));
    let limit: u64 = length.saturate();
    let mut body = stream.take(limit);
    while frame.len() < length {
        if body.read_buf(&mut frame).await.ok()? == 0 {
            return None;
        }
    }
    Some(frame.freeze())
}

/// Passes a response to the request that has waited longest, as brokers respond in order. False if
/// the correlation id is that of another request: the connection is unusable then.
fn deliver(waiters: &Waiters, frame: Bytes) -> bool {
    let waiter = waiters
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .as_mut()
        .and_then(|queue| {
            if let Some(next) = queue.get_mut(1) {
                next.since = Instant::now();
            }
            queue.pop_front()
        });
    let Some(waiter) = waiter else { return false };
    let Some(id) = frame.first_chunk().copied().map(i32::from_be_bytes) else {
        return false;
    };
    if id != waiter.correlation_id {
        return false;
    }
    // The caller may have stopped waiting.
    drop(waiter.answer.send(frame));
    true
}

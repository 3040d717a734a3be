//! A TCP connection to a broker. Requests are sent in order, and the broker responds in the same
//! order.

pub(crate) mod dial;
pub(crate) mod failure;
mod login;
mod memory;
mod tasks;
mod throttle;
mod transport;
mod versions;

use std::{
    collections::BTreeMap,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicI32, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use ottla_protocol::{
    ApiKey, Request, encode_request,
    messages::{ApiVersionsRequest, ApiVersionsResponse, RequestHeader},
    parse_response,
};
use ottla_security::sasl;
use ottla_types::ErrorCode;
use ottla_wire::{DecodeError, Frame, Reader};
use tokio::{
    net::TcpStream,
    sync::{mpsc, oneshot},
    task::AbortHandle,
    time::{timeout, timeout_at},
};

pub use self::memory::ResponseMemory;
pub(crate) use self::transport::SPEAKS_HTTP;
use self::{
    login::Login,
    tasks::{Outgoing, Shared, Waiter, read_answers, write_requests},
};
use crate::{ClientConfig, ClientError, ConnectionFailure};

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

/// The protections of a client's connections, and their other options that are no part of a [`ClientConfig`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Security {
    pub(crate) tls: Option<Arc<transport::Context>>,
    pub(crate) sasl: Option<sasl::Client>,
    pub(crate) resolver: Option<dial::Resolver>,
    pub(crate) memory: Option<ResponseMemory>,
    /// The name of the library in ApiVersions requests, unless it is `ottla`.
    pub(crate) library: Option<&'static str>,
}

/// The step at which an attempt to connect has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Connecting,
    /// The TLS handshake or the SASL exchange.
    Authenticating,
    /// The first response, which was HTTP.
    AnsweredWithHttp,
}

/// A connection to a broker. Several tasks can use it at the same time.
#[derive(Debug)]
pub struct Connection {
    outgoing: mpsc::UnboundedSender<Outgoing>,
    shared: Arc<Shared>,
    /// The tasks that own the two halves of the socket.
    tasks: [AbortHandle; 2],
    correlation: AtomicI32,
    client_id: String,
    request_timeout: Duration,
    versions: BTreeMap<i16, ApiVersionRange>,
    last_correlation: AtomicI32,
    certificates: transport::Certificates,
    salt: Arc<OnceLock<Vec<u8>>>,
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
        let opened = Self::establish(host, port, config, &Security::default()).await;
        opened.map_err(|failure| failure.error)
    }

    /// Like [`Self::open`], with TLS and SASL.
    pub(crate) async fn establish(
        host: &str,
        port: u16,
        config: &ClientConfig,
        security: &Security,
    ) -> Result<Self, ConnectionFailure> {
        let failed = |stage, reason, error| ConnectionFailure {
            broker: None,
            address: (host.to_owned(), port),
            reason,
            error,
            stage,
        };
        let connected = dial::connect(host, port, security.resolver.clone());
        let socket = timeout(config.request_timeout, connected)
            .await
            .map_err(|_| {
                failed(
                    Stage::Connecting,
                    "It does not answer".to_owned(),
                    setup_timeout(),
                )
            })?
            .map_err(|it| failed(Stage::Connecting, it.to_string(), ClientError::Disconnected))?;
        let stage = match (&security.tls, &security.sasl) {
            (None, None) => Stage::Connecting,
            _ => Stage::Authenticating,
        };
        // Boxed, since the future of every call that may connect would contain the TLS state otherwise.
        let started = Box::pin(Self::start(socket, host, config, security)).await;
        started.map_err(|error| match error {
            // A proxy may answer for a broker that is restarting, so the error stays retriable.
            ClientError::Config(text) if &*text == SPEAKS_HTTP => failed(
                Stage::AnsweredWithHttp,
                text.to_string(),
                ClientError::Disconnected,
            ),
            error => failed(stage, error.to_string(), error),
        })
    }

    async fn start(
        socket: TcpStream,
        host: &str,
        config: &ClientConfig,
        security: &Security,
    ) -> Result<Self, ClientError> {
        let halves = transport::split(socket, host, security.tls.as_deref());
        let (read, write, certificates) = timeout(config.request_timeout, halves)
            .await
            .map_err(|_| setup_timeout())?
            .map_err(|error| transport::setup_error(&error))?;
        let (outgoing, queue) = mpsc::unbounded_channel();
        let shared = Arc::new(Shared::default());
        let writer = tokio::spawn(write_requests(write, queue, Arc::clone(&shared)));
        let reader = tokio::spawn(read_answers(
            read,
            Arc::clone(&shared),
            security.memory.clone(),
        ));
        let mut connection = Self {
            outgoing,
            shared,
            tasks: [writer.abort_handle(), reader.abort_handle()],
            correlation: AtomicI32::new(0),
            client_id: config.client_id.clone(),
            request_timeout: config.request_timeout,
            versions: BTreeMap::new(),
            last_correlation: AtomicI32::new(0),
            certificates,
            salt: Arc::default(),
        };
        connection.versions = connection
            .ask_versions(security.library.unwrap_or("ottla"))
            .await?;
        if let Some(client) = &security.sasl {
            connection
                .log_in(client, host)
                .await
                .inspect_err(|_| connection.close())?;
        }
        Ok(connection)
    }

    async fn log_in(&self, client: &sasl::Client, host: &str) -> Result<(), ClientError> {
        let login = Login {
            client: client.clone(),
            host: host.to_owned(),
            client_id: self.client_id.clone(),
            authenticate_version: self.version_of(ApiKey::SASL_AUTHENTICATE)?,
            request_timeout: self.request_timeout,
            renew_at: None,
            salt: Arc::clone(&self.salt),
        };
        let (sender, logged_in) = oneshot::channel();
        self.queue(Outgoing::LogIn(Box::new(login), sender))?;
        logged_in.await.map_err(|_| self.shared.error())
    }

    /// Whether the connection still exists, as far as is known: a broker that has vanished is
    /// noticed only when a request fails or times out.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.close_if_overdue();
        !self.shared.has_ended()
    }

    /// Whether a request has waited for its response for at least `time`. Further requests would wait behind it.
    pub(crate) fn is_silent_for(&self, time: Duration) -> bool {
        self.shared.is_silent_for(time)
    }

    /// Whether requests are held back because the broker has asked for a pause.
    pub(crate) fn is_throttled(&self) -> bool {
        self.shared.throttled_until(Duration::ZERO).is_some()
    }

    /// Waits until the connection has ended. The future does not keep it open.
    #[doc(hidden)]
    pub fn ended(&self) -> impl Future<Output = ()> + use<> {
        Arc::clone(&self.shared).ended()
    }

    /// The salt of the SCRAM credential with which the connection has logged in.
    #[doc(hidden)]
    #[must_use]
    pub fn scram_salt(&self) -> Option<&[u8]> {
        self.salt.get().map(Vec::as_slice)
    }

    /// Closes the socket, and fails all requests that wait for a response.
    #[doc(hidden)]
    pub fn close(&self) {
        self.shared.end();
        self.tasks.iter().for_each(AbortHandle::abort);
    }

    /// Closes the connection if its oldest request has timed out, even if the caller has stopped
    /// waiting. TCP takes many minutes to notice that a peer has vanished.
    fn close_if_overdue(&self) {
        if self.shared.is_overdue() {
            self.close();
        }
    }

    /// The subject of each certificate that the broker has presented, and its end in seconds since the Unix epoch.
    #[doc(hidden)]
    pub fn peer_certificates(&self) -> &[(String, i64)] {
        &self.certificates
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
            .and_then(|theirs| versions::highest_common(api, theirs.min..=theirs.max))
            .ok_or(ClientError::UnsupportedApi(api))
    }

    /// Checks that the broker supports a version that the client sends only for a particular call.
    pub(crate) fn require(&self, api: ApiKey, version: i16) -> Result<(), ClientError> {
        let theirs = self.versions.get(&api.0);
        let is_supported = theirs.is_some_and(|it| (it.min..=it.max).contains(&version));
        is_supported
            .then_some(())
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
        let (waiter, receiver) = Waiter::new(correlation_id, limit);
        self.queue(Outgoing::Request(frame, waiter))?;
        Ok(receiver)
    }

    /// Waits up to `limit` for the response to a request that [`Self::send`] has queued. The time for which the
    /// broker throttles the connection does not count.
    pub(crate) async fn wait(
        &self,
        api: ApiKey,
        version: i16,
        mut answer: oneshot::Receiver<Bytes>,
        limit: Duration,
    ) -> Result<Reply, ClientError> {
        let mut outcome = timeout(limit, &mut answer).await;
        while outcome.is_err()
            && let Some(deadline) = self.shared.throttled_until(limit)
        {
            outcome = timeout_at(deadline, &mut answer).await;
        }
        let Ok(frame) = outcome else {
            self.close_if_overdue();
            return Err(ClientError::Timeout("The request timed out.".into()));
        };
        let frame = frame.map_err(|_| self.shared.error())?;
        let reply = Reply {
            api,
            version,
            frame,
        };
        if let Some(time) = reply.throttle_time() {
            self.shared.throttle(time);
        }
        Ok(reply)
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
        self.queue(Outgoing::Unanswered(frame, written))?;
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
            return Err(self.shared.error());
        }
        self.outgoing
            .send(outgoing)
            .map_err(|_| self.shared.error())
    }

    /// Asks which versions the broker supports. A broker that does not support the newest version
    /// of this request responds at version 0; it is asked again at that version.
    async fn ask_versions(
        &self,
        library: &str,
    ) -> Result<BTreeMap<i16, ApiVersionRange>, ClientError> {
        let request = ApiVersionsRequest {
            client_software_name: library.into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            ..ApiVersionsRequest::default()
        };
        let mut reply = self.call_at(versions::API_VERSIONS, &request).await?;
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

fn setup_timeout() -> ClientError {
    ClientError::Timeout("connection setup timed out".into())
}

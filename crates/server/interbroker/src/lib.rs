//! The client side of connections to other nodes: Kafka's request and response protocol, without sockets.
//!
//! Responsible for ApiVersions, the order of requests, their versions and timeouts, and the match of responses.
//! Not responsible for sockets: the caller carries out each [`LinkOrder`] and reports each [`LinkEvent`].
//!
//! ```
//! use std::time::Duration;
//!
//! use ottla_interbroker::{Address, LinkEvent, LinkOrder, Links, RequestResult, api_versions_request};
//! use ottla_types::Mono;
//!
//! let mut links = Links::new("example".to_owned(), 0);
//! let address = Address { host: "localhost".to_owned(), port: 9092 };
//! links.send(Mono(0), ((), &address), api_versions_request(), "probe", Duration::from_secs(5));
//!
//! // The caller opens the connection. Here that fails, and so does the request.
//! let [LinkOrder::Connect { link, .. }] = links.take_orders()[..] else { panic!() };
//! links.on_event(Mono(0), link, LinkEvent::Closed);
//! assert!(matches!(links.take_completed(), Some(("probe", RequestResult::Failed))));
//! ```
//!
//! K1  every request completes exactly once, with or without a response
//! K2  no other request is sent on a connection before its ApiVersions request is answered
//! K3  a connection that begins with a check carries no later request until the caller has accepted it

mod greeting;
pub mod sasl;
// Shared by `ottla-quorum` and `ottla-node`, and not part of the public API.
pub mod silence;

use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
    ops::RangeInclusive,
    time::Duration,
};

use ottla_protocol::{
    ApiKey, DecodeError, EncodeError, Frame, Reader, Request, encode_request,
    messages::{
        ApiVersionsRequest, ApiVersionsResponse, RequestHeader,
        api_versions_response::SupportedFeatureKey,
    },
    parse_response,
};
use ottla_types::{ErrorCode, Mono, text::Escaped};
use tracing::{debug, warn};

/// Id of a connection to another node. Ids are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LinkId(pub u64);

/// An order for a connection, for the code that owns the sockets.
#[derive(Debug)]
pub enum LinkOrder {
    /// Connect, then report [`LinkEvent::Connected`].
    Connect {
        /// Id of the new connection.
        link: LinkId,
        /// The node to connect to.
        address: Address,
    },
    /// Send these bytes.
    Send {
        /// The connection.
        link: LinkId,
        /// An encoded request with its length prefix.
        frame: Frame,
    },
    /// Close the connection, and report no further events of it.
    Close {
        /// The connection.
        link: LinkId,
    },
}

/// An event of a connection.
#[derive(Debug)]
pub enum LinkEvent {
    /// The connection is open.
    Connected,
    /// A response has arrived, here without its length prefix.
    Frame(Vec<u8>),
    /// The connection was closed or could not be opened.
    Closed,
}

/// The address of a listener of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Address {
    /// Host name or IP address.
    pub host: String,
    /// TCP port.
    pub port: u16,
}

type Encode = dyn Fn(i16, &RequestHeader<'_>) -> Result<Frame, EncodeError> + Send;

/// A request that is encoded when it is sent, since its version depends on the other node.
pub struct OutgoingRequest {
    api: ApiKey,
    encode: Box<Encode>,
}

impl OutgoingRequest {
    /// A request with the same content at every version.
    #[must_use]
    pub fn new<R: Request + Send + 'static>(request: R) -> Self {
        Self {
            api: R::API_KEY,
            encode: Box::new(move |version, header| encode_request(version, header, &request)),
        }
    }

    /// A request whose content depends on the version.
    #[must_use]
    pub fn by_version<R: Request>(make: impl Fn(i16) -> R + Send + 'static) -> Self {
        Self {
            api: R::API_KEY,
            encode: Box::new(move |version, header| {
                encode_request(version, header, &make(version))
            }),
        }
    }
}

impl fmt::Debug for OutgoingRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.api.fmt(f)
    }
}

/// The result of a request.
#[derive(Debug)]
pub enum RequestResult {
    /// The other node has answered.
    Answered(RawResponse),
    /// The other node does not support the API, or no version that can express the request.
    Unsupported,
    /// The connection was closed, or the request has timed out.
    Failed,
}

/// A response that is not decoded yet.
#[derive(Debug)]
pub struct RawResponse {
    api: ApiKey,
    /// The version of the request and of this response.
    pub version: i16,
    frame: Vec<u8>,
}

impl RawResponse {
    /// The response, unless it is malformed.
    pub fn read<'r, T>(
        &'r self,
        decode: impl FnOnce(&mut Reader<'r>, i16) -> Result<T, DecodeError>,
    ) -> Option<T> {
        decode(&mut self.body()?, self.version).ok()
    }

    /// The body, without the response header.
    pub fn body(&self) -> Option<Reader<'_>> {
        let parsed = parse_response(self.api, self.version, &self.frame);
        parsed.ok().map(|(_, body)| body)
    }
}

/// The connections of one client: one for each address and purpose `P`.
///
/// Responses arrive in the order of the requests, so requests that may wait long need a purpose of their own. `T` is
/// the caller's context of a request, which is returned with its result.
#[derive(Debug)]
pub struct Links<P, T> {
    client_id: String,
    next: u64,
    links: BTreeMap<(P, Address), Link<T>>,
    orders: Vec<LinkOrder>,
    completed: VecDeque<(T, RequestResult)>,
}

#[derive(Debug)]
struct Link<T> {
    id: LinkId,
    /// Versions that the other node supports, by API key; `None` until it has answered the ApiVersions request.
    versions: Option<BTreeMap<i16, RangeInclusive<i16>>>,
    waiting: VecDeque<QueuedRequest<T>>,
    sent: VecDeque<SentRequest<T>>,
    next_correlation: i32,
    /// The number of waiting requests that may be sent before the connection is accepted (K3); `None` for no limit.
    allowance: Option<usize>,
}

#[derive(Debug)]
struct QueuedRequest<T> {
    context: T,
    request: OutgoingRequest,
    deadline: Mono,
}

#[derive(Debug)]
struct SentRequest<T> {
    correlation_id: i32,
    api: ApiKey,
    version: i16,
    /// `None` for the ApiVersions request.
    context: Option<T>,
    deadline: Mono,
}

/// Version of the ApiVersions request: every broker since 2.4 supports it, and others answer with a list of
/// versions all the same.
const API_VERSIONS_VERSION: i16 = 3;

impl<P: Copy + Ord, T> Links<P, T> {
    /// Creates a client without connections. Their ids start at `first`.
    #[must_use]
    pub const fn new(client_id: String, first: u64) -> Self {
        Self {
            client_id,
            next: first,
            links: BTreeMap::new(),
            orders: Vec::new(),
            completed: VecDeque::new(),
        }
    }

    /// Sends a request, over a new connection if there is none for this purpose and address. It fails after
    /// `limit`.
    pub fn send(
        &mut self,
        now: Mono,
        (purpose, address): (P, &Address),
        request: OutgoingRequest,
        context: T,
        limit: Duration,
    ) {
        let key = (purpose, address.clone());
        let link = self.links.entry(key).or_insert_with(|| {
            let id = LinkId(self.next);
            self.next += 1;
            self.orders.push(LinkOrder::Connect {
                link: id,
                address: address.clone(),
            });
            Link {
                id,
                versions: None,
                waiting: VecDeque::new(),
                sent: VecDeque::new(),
                next_correlation: 0,
                allowance: None,
            }
        });
        let deadline = now + limit;
        link.waiting.push_back(QueuedRequest {
            context,
            request,
            deadline,
        });
        link.send_waiting(&self.client_id, &mut self.orders, &mut self.completed);
    }

    /// Opens a connection with `check` as its first request, unless the connection exists. Later requests wait until
    /// [`Self::accept`] is called, and fail if the connection is closed instead (K3).
    pub fn open_checked(
        &mut self,
        now: Mono,
        (purpose, address): (P, &Address),
        check: impl FnOnce() -> (OutgoingRequest, T),
        limit: Duration,
    ) {
        let key = (purpose, address.clone());
        if !self.links.contains_key(&key) {
            let (request, context) = check();
            self.send(now, (purpose, address), request, context, limit);
            if let Some(link) = self.links.get_mut(&key) {
                link.allowance = Some(1);
            }
        }
    }

    /// Sends the requests that wait behind the check of [`Self::open_checked`].
    pub fn accept(&mut self, purpose: P, address: &Address) {
        // A connection that has not sent its check is newer than the one that the caller has judged.
        if let Some(link) = self.links.get_mut(&(purpose, address.clone()))
            && link.allowance == Some(0)
        {
            link.allowance = None;
            link.send_waiting(&self.client_id, &mut self.orders, &mut self.completed);
        }
    }

    /// Completes a request that cannot be sent.
    pub fn fail(&mut self, context: T) {
        self.completed.push_back((context, RequestResult::Failed));
    }

    /// Whether a connection has requests that are not completed.
    pub fn is_busy(&self, purpose: P, address: &Address) -> bool {
        let link = self.links.get(&(purpose, address.clone()));
        link.is_some_and(|link| {
            !link.waiting.is_empty() || link.sent.iter().any(SentRequest::is_for_caller)
        })
    }

    /// Closes a connection. Its requests fail.
    pub fn close(&mut self, purpose: P, address: &Address) {
        if let Some(link) = self.links.remove(&(purpose, address.clone())) {
            self.orders.push(LinkOrder::Close { link: link.id });
            link.fail(&mut self.completed);
        }
    }

    /// Processes an event of a connection.
    pub fn on_event(&mut self, now: Mono, id: LinkId, event: LinkEvent) {
        let mut links = self.links.iter_mut();
        let Some((key, link)) = links.find(|(_, link)| link.id == id) else {
            return;
        };
        let can_continue = match event {
            LinkEvent::Connected => {
                link.request_versions(now, &self.client_id, &mut self.orders);
                true
            }
            LinkEvent::Frame(frame) => {
                let can_continue = link.on_frame(frame, &mut self.completed);
                link.send_waiting(&self.client_id, &mut self.orders, &mut self.completed);
                can_continue
            }
            LinkEvent::Closed => {
                let key = key.clone();
                if let Some(link) = self.links.remove(&key) {
                    link.fail(&mut self.completed);
                }
                return;
            }
        };
        if !can_continue {
            let (purpose, address) = key.clone();
            warn!(
                "Closing the connection to {}:{} after a response that does not match its request. Check that the \
                 address is a plaintext listener of a Kafka node.",
                Escaped(&address.host),
                address.port
            );
            self.close(purpose, &address);
        }
    }

    /// Closes the connections on which a request has timed out.
    pub fn expire(&mut self, now: Mono) {
        let late = self.links.iter();
        let late = late.filter(|(_, link)| link.deadline().is_some_and(|deadline| deadline <= now));
        let late: Vec<(P, Address)> = late.map(|(key, _)| key.clone()).collect();
        for (purpose, address) in late {
            self.close(purpose, &address);
        }
    }

    /// The time at which the next request times out: call [`Self::expire`] then.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        self.links.values().filter_map(Link::deadline).min()
    }

    /// Takes the orders for the sockets. They must be carried out in sequence.
    pub fn take_orders(&mut self) -> Vec<LinkOrder> {
        std::mem::take(&mut self.orders)
    }

    /// The next completed request.
    pub fn take_completed(&mut self) -> Option<(T, RequestResult)> {
        self.completed.pop_front()
    }
}

impl<T> SentRequest<T> {
    const fn is_for_caller(&self) -> bool {
        self.context.is_some()
    }
}

impl<T> Link<T> {
    fn deadline(&self) -> Option<Mono> {
        let waiting = self.waiting.iter().map(|queued| queued.deadline);
        waiting
            .chain(self.sent.iter().map(|sent| sent.deadline))
            .min()
    }

    fn fail(self, completed: &mut VecDeque<(T, RequestResult)>) {
        let sent = self.sent.into_iter().filter_map(|sent| sent.context);
        let all = sent.chain(self.waiting.into_iter().map(|queued| queued.context));
        completed.extend(all.map(|context| (context, RequestResult::Failed)));
    }

    fn request_versions(&mut self, now: Mono, client_id: &str, orders: &mut Vec<LinkOrder>) {
        let request = api_versions_request();
        let deadline = self.deadline().unwrap_or(now);
        // Cannot fail: the request has this version. If it did, the waiting requests would time out.
        let _sent = self.send(
            &request,
            API_VERSIONS_VERSION,
            None,
            deadline,
            (client_id, orders),
        );
    }

    /// Sends the queued requests, once the versions are known.
    fn send_waiting(
        &mut self,
        client_id: &str,
        orders: &mut Vec<LinkOrder>,
        completed: &mut VecDeque<(T, RequestResult)>,
    ) {
        let Some(versions) = self.versions.take() else {
            return;
        };
        while self.allowance != Some(0)
            && let Some(QueuedRequest {
                context,
                request,
                deadline,
            }) = self.waiting.pop_front()
        {
            self.allowance = self.allowance.map(|count| count - 1);
            let theirs = versions.get(&request.api.0);
            let version =
                theirs.and_then(|range| request.api.highest_common_version(range.clone()));
            let unsent = match version {
                Some(version) => self.send(
                    &request,
                    version,
                    Some(context),
                    deadline,
                    (client_id, orders),
                ),
                None => Some(context),
            };
            completed.extend(unsent.map(|context| (context, RequestResult::Unsupported)));
        }
        self.versions = Some(versions);
    }

    /// Encodes and sends a request. Returns the context if the request cannot be encoded at this version.
    fn send(
        &mut self,
        request: &OutgoingRequest,
        version: i16,
        context: Option<T>,
        deadline: Mono,
        (client_id, orders): (&str, &mut Vec<LinkOrder>),
    ) -> Option<T> {
        let correlation_id = self.next_correlation;
        let header = RequestHeader {
            correlation_id,
            client_id: Some(client_id.into()),
            ..RequestHeader::default()
        };
        let frame = match (request.encode)(version, &header) {
            Ok(frame) => frame,
            // The caller gets `Unsupported`, and reports that.
            Err(error) => {
                debug!(
                    "{} does not fit version {version}: {error}",
                    request.api.name()
                );
                return context;
            }
        };
        self.next_correlation = correlation_id.wrapping_add(1);
        self.sent.push_back(SentRequest {
            correlation_id,
            api: request.api,
            version,
            context,
            deadline,
        });
        orders.push(LinkOrder::Send {
            link: self.id,
            frame,
        });
        None
    }

    /// Processes a response. Returns false if the connection must be closed.
    fn on_frame(&mut self, frame: Vec<u8>, completed: &mut VecDeque<(T, RequestResult)>) -> bool {
        let Some(sent) = self.sent.pop_front() else {
            return false;
        };
        let answer = RawResponse {
            api: sent.api,
            version: sent.version,
            frame,
        };
        let parsed = parse_response(answer.api, answer.version, &answer.frame);
        let is_expected =
            parsed.is_ok_and(|(header, _)| header.correlation_id == sent.correlation_id);
        match sent.context {
            Some(context) if is_expected => {
                completed.push_back((context, RequestResult::Answered(answer)))
            }
            Some(context) => completed.push_back((context, RequestResult::Failed)),
            None => self.versions = read_versions(&answer),
        }
        is_expected && self.versions.is_some()
    }
}

/// An ApiVersions request.
pub fn api_versions_request() -> OutgoingRequest {
    OutgoingRequest::new(ApiVersionsRequest {
        client_software_name: "ottla".into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    })
}

/// The lowest and highest level of a feature in an ApiVersions response; both 0 if it lacks the feature.
pub fn supported_levels(answer: &RawResponse, feature: &str) -> (i16, i16) {
    let response = answer.read(ApiVersionsResponse::decode);
    let features = response.iter().flat_map(|it| &it.supported_features);
    let mut named = features.filter(|it| it.name == feature);
    let levels = |it: &SupportedFeatureKey<'_>| (it.min_version, it.max_version);
    named.next().map_or((0, 0), levels)
}

fn read_versions(answer: &RawResponse) -> Option<BTreeMap<i16, RangeInclusive<i16>>> {
    let read = |version| ApiVersionsResponse::decode(&mut answer.body()?, version).ok();
    let response = read(answer.version)
        .filter(|response| response.error_code != ErrorCode::UNSUPPORTED_VERSION)
        .or_else(|| read(0))?;
    let ranges = response.api_keys.iter();
    let ranges = ranges.map(|range| (range.api_key, range.min_version..=range.max_version));
    Some(ranges.collect())
}

//! Connections to other nodes, for the metadata quorum and the replica fetchers.
//!
//! Sends frames, and reports received frames and the state of each connection. Not responsible for the requests, nor
//! for when to connect. Logs the peers that cannot be reached.

mod connect;
mod health;
mod login;

use std::{collections::BTreeMap, fmt, io, sync::Arc, time::Duration};

use ottla_config::BrokerConfig;
use ottla_interbroker::{Address, LinkEvent, LinkId, LinkOrder};
use ottla_protocol::{Frame, FrameError};
use ottla_types::{Saturate, text::Escaped};
use parking_lot::Mutex;
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader},
    net::TcpStream,
    runtime::Handle,
    sync::{
        mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
        oneshot,
    },
    time::{Instant, timeout},
};
use tracing::{debug, info, warn};

pub(crate) use self::login::PeerLogin;
use self::{
    connect::{ConnectOptions, Lookups, first_to_connect},
    health::{Failure, Health},
};
use super::{own_address::OwnAddress, sockets, tls::SharedContext};
use crate::failure;

/// The largest response to ApiVersions, the first request. Later responses may have any size that the protocol allows,
/// since a follower must be able to copy any batch.
const FIRST_RESPONSE_MAX_BYTES: usize = 1 << 20;
/// A response of up to this size takes one read. The rest of a larger one is read into its frame without a copy.
const READ_BUFFER_BYTES: usize = 32 << 10;
/// The most memory that is reserved for a response whose bytes have not arrived.
const MAX_RESERVED_BYTES: usize = 16 << 20;
/// If the node closes a connection after waiting at least this long for the peer, that counts as a
/// timeout. An earlier close means that the connection was not needed.
const LEAST_TIMEOUT: Duration = Duration::from_secs(1);
/// Above this number of known peers, those without a connection are forgotten.
const MAX_KNOWN_PEERS: usize = 1024;

/// Called with the events of the connections.
type EventHandler = dyn Fn(LinkId, LinkEvent) + Send + Sync;

/// The connections of the metadata quorum, or of the replica fetchers.
pub(crate) struct Peers {
    runtime: Handle,
    on_event: Arc<EventHandler>,
    client: &'static str,
    options: ConnectOptions,
    known: BTreeMap<Address, Arc<Peer>>,
    open: BTreeMap<LinkId, OpenLink>,
    own: OwnAddress,
    login: Option<Arc<PeerLogin>>,
    tls: Option<SharedContext>,
    panics: failure::Failure,
}

struct OpenLink {
    frames: UnboundedSender<Frame>,
    /// Dropped to close the connection, even in the middle of a write.
    _close: oneshot::Sender<()>,
}

impl fmt::Debug for Peers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.open.keys()).finish()
    }
}

impl Peers {
    /// `client` is the name of the thread that uses the connections.
    pub(crate) fn new(
        runtime: Handle,
        config: &BrokerConfig,
        client: &'static str,
        on_event: impl Fn(LinkId, LinkEvent) + Send + Sync + 'static,
    ) -> Self {
        let receive_buffer_bytes = match client {
            "replica-fetcher" => sockets::replica_receive_buffer_bytes(config),
            _ => sockets::receive_buffer_bytes(config),
        };
        Self {
            runtime,
            on_event: Arc::new(on_event),
            client,
            options: ConnectOptions {
                // A transaction marker that was given up must not arrive after its repetition.
                discards_unsent: client == "transactions",
                ..ConnectOptions::new(&config.network, receive_buffer_bytes)
            },
            known: BTreeMap::new(),
            open: BTreeMap::new(),
            own: OwnAddress::default(),
            login: None,
            tls: None,
            panics: failure::Failure::default(),
        }
    }

    /// Reports panics of the tasks to `failure`, and ends the tasks when the node halts.
    pub(crate) fn with_failure(self, failure: &failure::Failure) -> Self {
        Self {
            panics: failure.clone(),
            ..self
        }
    }

    /// Sets the credentials for a SASL listener.
    pub(crate) fn with_login(self, login: Option<Arc<PeerLogin>>) -> Self {
        Self { login, ..self }
    }

    /// Lets connections to the node itself use its bound address.
    pub(crate) fn with_own_address(self, own: OwnAddress) -> Self {
        Self { own, ..self }
    }

    /// Sets the context for a TLS listener.
    pub(crate) fn with_tls(self, tls: Option<SharedContext>) -> Self {
        Self { tls, ..self }
    }

    pub(crate) fn carry_out(&mut self, order: LinkOrder) {
        match order {
            LinkOrder::Connect { link, address } => {
                let (frames, frames_to_send) = unbounded_channel();
                let (_close, closed) = oneshot::channel();
                self.open.insert(link, OpenLink { frames, _close });
                let on_event = Arc::clone(&self.on_event);
                let (frames_to_send, on_event) = match &self.login {
                    Some(login) => login.interpose(
                        (&self.runtime, &self.panics),
                        (link, &address),
                        frames_to_send,
                        on_event,
                    ),
                    None => (frames_to_send, on_event),
                };
                let connection = Connection {
                    link,
                    peer: self.peer(address),
                    options: self.options,
                    tls: self.tls.clone(),
                    on_event,
                    panics: self.panics.clone(),
                    stage: Mutex::new(Stage::Resolving),
                };
                let task = connection.run(frames_to_send, closed);
                self.runtime.spawn(self.panics.catch_task(task));
            }
            LinkOrder::Send { link, frame } => {
                // If the task of the connection has ended, `LinkEvent::Closed` is about to be reported.
                if let Some(open) = self.open.get(&link) {
                    drop(open.frames.send(frame));
                }
            }
            LinkOrder::Close { link } => drop(self.open.remove(&link)),
        }
    }

    pub(crate) fn connection_count(&self) -> usize {
        self.open.len()
    }

    /// Removes a connection after its `LinkEvent::Closed`.
    pub(crate) fn closed(&mut self, link: LinkId) {
        self.open.remove(&link);
    }

    fn peer(&mut self, address: Address) -> Arc<Peer> {
        if self.known.len() > MAX_KNOWN_PEERS {
            self.known.retain(|_, peer| Arc::strong_count(peer) > 1);
        }
        let new = |address: &Address| {
            Arc::new(Peer {
                client: self.client,
                address: address.clone(),
                own: self.own.clone(),
                lookups: Lookups::default(),
                health: Mutex::default(),
            })
        };
        Arc::clone(self.known.entry(address).or_insert_with_key(new))
    }
}

/// The state that all connections to one address share.
struct Peer {
    client: &'static str,
    address: Address,
    own: OwnAddress,
    lookups: Lookups,
    health: Mutex<Health>,
}

impl Peer {
    fn failed(&self, begun: Instant, failure: &Failure) {
        let due = self.health.lock().failed(begun, Instant::now());
        if let Some(outage) = due {
            warn!(
                "{self} has been unreachable for {} s: {failure}. {}. If the address is wrong, correct that node's \
                 advertised.listeners, or controller.quorum.voters or controller.quorum.bootstrap.servers.",
                outage.as_secs(),
                failure.remedy()
            );
        }
    }

    fn answered(&self) {
        let ended = self.health.lock().answered(Instant::now());
        if let Some(outage) = ended {
            info!("{self} is reachable again after {} s.", outage.as_secs());
        }
    }
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Address { host, port } = &self.address;
        write!(f, "[{}] The node at {}:{port}", self.client, Escaped(host))
    }
}

/// How far a connection has come.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Resolving,
    Connecting,
    /// The TLS handshake has not ended, or ApiVersions is not answered yet.
    Connected,
    /// ApiVersions is answered, which even a listener that requires SASL does.
    Greeted,
    /// A further request was sent at this time.
    Requested(Instant),
    /// That request is answered too.
    Working,
}

/// The task of one connection.
struct Connection {
    link: LinkId,
    peer: Arc<Peer>,
    options: ConnectOptions,
    tls: Option<SharedContext>,
    on_event: Arc<EventHandler>,
    panics: failure::Failure,
    stage: Mutex<Stage>,
}

impl Connection {
    async fn run(self, frames: UnboundedReceiver<Frame>, closed: oneshot::Receiver<()>) {
        let begun = Instant::now();
        let ended = tokio::select! {
            biased;
            ended = self.exchange(frames) => ended,
            _ = closed => Ok(()),
        };
        if let Err(failure) = &ended {
            debug!("{} is disconnected: {failure}.", self.peer);
        }
        let stage = *self.stage.lock();
        match (stage, ended) {
            (Stage::Requested(at), Err(failure)) => self.peer.failed(at, &failure),
            // The next connection shows whether the peer is gone.
            (Stage::Greeted | Stage::Requested(_) | Stage::Working, _) => {}
            (_, Err(failure)) => self.peer.failed(begun, &failure),
            _ if begun.elapsed() < LEAST_TIMEOUT => {}
            (Stage::Resolving, _) => self.peer.failed(begun, &Failure::LookupTimeout),
            (Stage::Connecting, _) => self.peer.failed(begun, &Failure::ConnectTimeout),
            (Stage::Connected, _) => self.peer.failed(begun, &Failure::Silent),
        }
        (self.on_event)(self.link, LinkEvent::Closed);
    }

    /// Connects, then sends and receives frames until either side closes the connection.
    async fn exchange(&self, frames: UnboundedReceiver<Frame>) -> Result<(), Failure> {
        let mut stream = self.connect().await?;
        *self.stage.lock() = Stage::Connected;
        let Some(tls) = &self.tls else {
            return self.transfer(stream.split(), frames).await;
        };
        let context = tls.current();
        let handshake = context.connect(&self.peer.address.host, stream);
        let stream = timeout(self.options.timeout, handshake)
            .await
            .map_err(|_| Failure::Silent)??;
        let revoked = tls.revocation_of(&stream);
        tokio::select! {
            ended = self.transfer(tokio::io::split(stream), frames) => ended,
            reason = revoked => Err(io::Error::from(reason).into()),
        }
    }

    async fn transfer(
        &self,
        (receiver, sender): (impl AsyncRead + Unpin, impl AsyncWrite + Unpin),
        frames: UnboundedReceiver<Frame>,
    ) -> Result<(), Failure> {
        (self.on_event)(self.link, LinkEvent::Connected);
        // Both run at once: a peer does not read further requests while its responses are unread.
        tokio::select! {
            ended = self.send(sender, frames) => ended,
            ended = self.receive(receiver) => ended,
        }
    }

    async fn connect(&self) -> Result<TcpStream, Failure> {
        let Address { host, port } = self.peer.address.clone();
        let mut addresses = match host.parse::<std::net::IpAddr>() {
            Ok(ip) if self.peer.own.listener_at(&host, port).is_none() => vec![(ip, port).into()],
            _ => {
                let (panics, own) = (self.panics.clone(), self.peer.own.clone());
                let lookup = self.peer.lookups.resolve(move || {
                    let found = panics.catch(|| own.resolve(&host, port));
                    found.unwrap_or_else(|| Err(io::Error::other("the lookup has panicked")))
                });
                lookup.await.map_err(Failure::Unresolved)?
            }
        };
        *self.stage.lock() = Stage::Connecting;
        let failures = self.peer.health.lock().failures();
        // Each failure moves on by one address, since an address may accept connections and then stay silent.
        let skipped: usize = failures.saturate();
        let skipped = skipped % addresses.len().max(1);
        addresses.rotate_left(skipped);
        let attempts = first_to_connect(addresses, |address| self.options.open(address));
        match timeout(self.options.timeout_after(failures), attempts).await {
            Ok(stream) => stream.map_err(Failure::Connect),
            Err(_) => Err(Failure::ConnectTimeout),
        }
    }

    async fn send(
        &self,
        mut sender: impl AsyncWrite + Unpin,
        mut frames: UnboundedReceiver<Frame>,
    ) -> Result<(), Failure> {
        while let Some(frame) = frames.recv().await {
            if let stage @ Stage::Greeted = &mut *self.stage.lock() {
                *stage = Stage::Requested(Instant::now());
            }
            sender.write_all(&frame.to_vec()?).await?;
            sender.flush().await?;
        }
        Ok(())
    }

    async fn receive(&self, receiver: impl AsyncRead + Unpin) -> Result<(), Failure> {
        let mut receiver = BufReader::with_capacity(READ_BUFFER_BYTES, receiver);
        let mut limit = FIRST_RESPONSE_MAX_BYTES;
        loop {
            let frame = read_frame(&mut receiver, limit).await?;
            let mut stage = self.stage.lock();
            if *stage == Stage::Connected {
                (*stage, limit) = (Stage::Greeted, usize::MAX);
            } else if *stage != Stage::Working {
                *stage = Stage::Working;
                self.peer.answered();
            }
            (self.on_event)(self.link, LinkEvent::Frame(frame));
        }
    }
}

/// Reads a frame of at most `limit` bytes, without its length prefix.
async fn read_frame(
    receiver: &mut (impl AsyncRead + Unpin),
    limit: usize,
) -> Result<Vec<u8>, Failure> {
    let length = receiver.read_i32().await?;
    let length = usize::try_from(length).map_err(|_| FrameError::NegativeLength(length))?;
    if length > limit {
        return Err(FrameError::TooLong { length, limit }.into());
    }
    let mut frame = Vec::with_capacity(length.min(MAX_RESERVED_BYTES));
    let mut rest = receiver.take(length.saturate());
    while frame.len() < length {
        if rest.read_buf(&mut frame).await? == 0 {
            return Err(Failure::Closed(io::ErrorKind::UnexpectedEof.into()));
        }
    }
    Ok(frame)
}

#[cfg(test)]
mod tests {
    use ottla_config::Sources;
    use tokio::net::TcpListener;

    use super::*;

    const LINK: LinkId = LinkId(1);

    /// Opens [`LINK`]. Returns its events and its other end too.
    async fn connected() -> (Peers, UnboundedReceiver<LinkEvent>, TcpStream) {
        let sources = Sources {
            default_log_dir: "/unused".to_owned(),
            ..Sources::default()
        };
        let (sender, mut events) = unbounded_channel();
        let on_event = move |_, event| drop(sender.send(event));
        let mut peers = Peers::new(
            Handle::current(),
            &sources.load().unwrap().config,
            "test",
            on_event,
        );
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = Address {
            host: "127.0.0.1".to_owned(),
            port: listener.local_addr().unwrap().port(),
        };
        peers.carry_out(LinkOrder::Connect {
            link: LINK,
            address,
        });
        assert!(matches!(events.recv().await, Some(LinkEvent::Connected)));
        (peers, events, listener.accept().await.unwrap().0)
    }

    #[tokio::test]
    async fn a_blocked_write_prevents_neither_reading_nor_closing() {
        let (mut peers, mut events, mut other) = connected().await;
        let frame = vec![0; 16 << 20].into();
        peers.carry_out(LinkOrder::Send { link: LINK, frame });
        other.read_u8().await.unwrap();
        other.write_all(&[0, 0, 0, 1, 7]).await.unwrap();
        assert!(matches!(events.recv().await, Some(LinkEvent::Frame(frame)) if frame == [7]));
        peers.carry_out(LinkOrder::Close { link: LINK });
        assert!(matches!(events.recv().await, Some(LinkEvent::Closed)));
    }

    #[tokio::test]
    async fn another_protocol_counts_as_a_failure() {
        let (peers, mut events, mut other) = connected().await;
        other.write_all(b"HTTP/1.1 400").await.unwrap();
        assert!(matches!(events.recv().await, Some(LinkEvent::Closed)));
        let peer = peers.known.values().next().unwrap();
        assert_eq!(peer.health.lock().failures(), 1);
    }
}

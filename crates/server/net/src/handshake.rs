//! The TLS handshakes of a listener, with limits on their time and memory.
//!
//! H1  a handshake ends within its timeout
//! H2  the handshakes of a listener share a budget of memory. Above it the oldest ones are dropped, so that peers which
//!     stall cannot keep a new client out

use std::{
    collections::BTreeMap,
    future::poll_fn,
    io,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

pub(crate) use ottla_tls::TlsStream;
use ottla_tls::{SharedContext, TlsError};
use parking_lot::Mutex;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    sync::oneshot,
    task::JoinSet,
    time::timeout,
};

use crate::{service::Peer, wakers::Registration};

/// The memory for the handshakes of one listener, in bytes.
const BUDGET: usize = 32 << 20;
/// The memory that is assumed for a handshake, apart from its buffers.
const BASE_COST: usize = 8 << 10;
/// How long a refused peer may go on sending. Closing a socket with unread bytes could keep the alert from it.
const LINGER: Duration = Duration::from_secs(1);

/// The TLS side of a listener.
#[derive(Clone, Debug)]
pub struct TlsOptions {
    context: SharedContext,
    timeout: Duration,
}

impl TlsOptions {
    /// Each new connection uses the current `context`, and is closed if its handshake takes longer than `timeout`.
    #[must_use]
    pub const fn new(context: SharedContext, timeout: Duration) -> Self {
        Self { context, timeout }
    }
}

/// The handshakes of one listener.
#[derive(Debug)]
pub(crate) struct Handshakes {
    options: TlsOptions,
    pending: Mutex<Pending>,
}

#[derive(Debug, Default)]
struct Pending {
    /// The cost of each handshake by the number of its connection, and the sender whose drop ends it.
    costs: BTreeMap<u64, (usize, oneshot::Sender<()>)>,
    total: usize,
}

impl Pending {
    fn set_cost(&mut self, id: u64, cost: usize) {
        if let Some((own, _)) = self.costs.get_mut(&id) {
            self.total = self.total - *own + cost;
            *own = cost;
        }
        while self.total > BUDGET
            && let Some((_, (cost, _))) = self.costs.pop_first()
        {
            self.total -= cost;
        }
    }
}

/// The place of one handshake in the budget.
struct Slot<'a> {
    pending: &'a Mutex<Pending>,
    id: u64,
}

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        let mut pending = self.pending.lock();
        if let Some((cost, _)) = pending.costs.remove(&self.id) {
            pending.total -= cost;
        }
    }
}

impl Handshakes {
    pub(crate) fn new(options: TlsOptions) -> Arc<Self> {
        Arc::new(Self {
            options,
            pending: Mutex::default(),
        })
    }

    /// Performs the handshake of a new connection. Logs the reason if it fails, and calls `refused` if TLS itself is
    /// the reason.
    pub(crate) async fn accept(
        &self,
        socket: TcpStream,
        peer: &Peer,
        registration: &Registration,
        refused: impl FnOnce(),
    ) -> Option<TlsStream> {
        let (keep, dropped) = oneshot::channel();
        self.pending.lock().costs.insert(peer.id, (0, keep));
        let slot = Slot {
            pending: &self.pending,
            id: peer.id,
        };
        let (address, listener, limit) = (peer.peer, &peer.listener, self.options.timeout);
        tokio::select! {
            stream = self.run(socket, peer, &slot, refused) => return stream,
            () = poll_fn(|cx| poll_closed(registration, cx)) => {}
            () = tokio::time::sleep(limit) => tracing::info!(
                "Closing the connection from {address} on listener {listener}: the TLS handshake has not ended within \
                 {} ms.",
                limit.as_millis()
            ),
            _ = dropped => tracing::warn!(
                "Closing the connection from {address} on listener {listener}: too many TLS handshakes are in \
                 progress, and this one is the oldest."
            ),
        }
        None
    }

    /// Adds a task to `watcher` that closes the connection when the client's certificate is revoked.
    pub(crate) fn close_if_revoked(
        &self,
        stream: &TlsStream,
        peer: &Peer,
        registration: &Registration,
        watcher: &mut JoinSet<()>,
    ) {
        if stream.peer_certificates().next().is_none() {
            return;
        }
        let revoked = self.options.context.revocation_of(stream);
        let (peer, mailbox) = (peer.clone(), Arc::clone(registration.mailbox()));
        watcher.spawn(async move {
            let reason = revoked.await;
            tracing::info!(
                "Closing the connection from {} on listener {}: {reason}.",
                peer.peer,
                peer.listener
            );
            mailbox.evict();
        });
    }

    async fn run(
        &self,
        socket: TcpStream,
        peer: &Peer,
        slot: &Slot<'_>,
        refused: impl FnOnce(),
    ) -> Option<TlsStream> {
        let accepted = self.options.context.current().accept(socket);
        let mut stream = accepted.inspect_err(|error| report(peer, error)).ok()?;
        let handshake = poll_fn(|cx| {
            let polled = stream.poll_handshake(cx);
            let cost = BASE_COST + stream.buffered_bytes();
            slot.pending.lock().set_cost(slot.id, cost);
            polled
        });
        let Err(error) = handshake.await else {
            return Some(stream);
        };
        report(peer, &error);
        if TlsError::of(&error).is_some() {
            refused();
            // The failure is logged already, and the connection ends whatever happens here.
            drop(timeout(LINGER, linger(&mut stream)).await);
        }
        None
    }
}

/// Ready when the server stops, or closes the connection to stay within its limit of connections.
fn poll_closed(registration: &Registration, cx: &Context<'_>) -> Poll<()> {
    let mailbox = registration.mailbox();
    mailbox.collect(cx.waker(), &mut Vec::new());
    if mailbox.is_evicted() || mailbox.is_stopping() {
        return Poll::Ready(());
    }
    Poll::Pending
}

/// Sends the alert, and discards what the peer sends until it closes the connection.
async fn linger(stream: &mut TlsStream) -> io::Result<()> {
    poll_fn(|cx| stream.poll_send(cx)).await?;
    let socket = stream.socket_mut();
    socket.shutdown().await?;
    while socket.read(&mut [0; 512]).await? > 0 {}
    Ok(())
}

fn report(peer: &Peer, error: &io::Error) {
    let (address, listener) = (peer.peer, &peer.listener);
    match TlsError::of(error) {
        Some(reason) => tracing::warn!(
            "Failed authentication with {address} on listener {listener} (SSL handshake failed): {reason}."
        ),
        // Health checks connect and disconnect.
        None => tracing::debug!(
            "The connection from {address} has ended in the TLS handshake: {error}."
        ),
    }
}

//! Accepting and serving connections.

use std::{collections::BTreeMap, future::poll_fn, io, net::IpAddr, pin::pin, time::Duration};

use axum::{Router, extract::ConnectInfo};
use hyper::{
    Request,
    body::Incoming,
    server::conn::http1,
    service::{Service, service_fn},
};
use hyper_util::{
    rt::{TokioIo, TokioTimer},
    service::TowerToHyperService,
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::{TcpListener, TcpStream},
    sync::watch,
    task::{Id, JoinSet},
    time::{sleep, timeout},
};
use tracing::{debug, error, warn};

use crate::{Limits, Options, Peer, idle::IdleLimit};

/// The smallest buffer that hyper accepts.
const MIN_HEADER_BYTES: usize = 8192;
/// The pause after a failed accept, which usually means that the process has no free descriptor.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(500);

/// Serves `router` on `listener` until `shutdown` completes.
///
/// At shutdown the listener is closed, and running requests get [`Limits::shutdown_grace`] to complete. When this
/// function returns, all its connections are closed and all its tasks have ended.
pub async fn serve(
    listener: TcpListener,
    router: Router,
    options: Options,
    shutdown: impl Future<Output = ()>,
) {
    let limits = options.limits;
    let (stop, stopping) = watch::channel(());
    let mut tasks = JoinSet::new();
    let mut open = BTreeMap::<Id, IpAddr>::new();
    let mut has_warned = false;
    let mut shutdown = pin!(shutdown);
    loop {
        let accepted = tokio::select! {
            biased;
            () = &mut shutdown => break,
            Some(ended) = tasks.join_next_with_id() => {
                let ended = ended.inspect_err(|error| error!("An HTTP connection failed: {error}"));
                open.remove(&ended.map_or_else(|error| error.id(), |(id, ())| id));
                has_warned &= !open.is_empty();
                continue;
            }
            accepted = listener.accept() => accepted,
        };
        let (socket, address) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                warn!("Cannot accept an HTTP connection: {error}");
                sleep(ACCEPT_BACKOFF).await;
                continue;
            }
        };
        let peer = Peer::new(address, options.tls.is_some());
        let host = peer.address.ip();
        let from_host = open.values().filter(|it| **it == host).count();
        if open.len() >= limits.connections || from_host >= limits.connections_per_address {
            if !std::mem::replace(&mut has_warned, true) {
                let all = open.len();
                warn!(
                    "Refusing HTTP connections from {host}, which has {from_host} of the {all} open ones."
                );
            }
            continue;
        }
        let connection = Connection {
            peer,
            router: router.clone(),
            options: options.clone(),
            stopping: stopping.clone(),
        };
        let task = tasks.spawn(async move {
            if let Err(error) = connection.run(socket).await {
                debug!("The HTTP connection from {address} has ended: {error}");
            }
        });
        open.insert(task.id(), host);
    }
    drop((listener, stop));
    let drained = async { while tasks.join_next().await.is_some() {} };
    if timeout(limits.shutdown_grace, drained).await.is_err() {
        debug!("Closing {} HTTP connections that are in use.", tasks.len());
    }
    tasks.shutdown().await;
}

struct Connection {
    peer: Peer,
    router: Router,
    options: Options,
    /// Its sender is dropped at shutdown.
    stopping: watch::Receiver<()>,
}

impl Connection {
    async fn run(mut self, socket: TcpStream) -> io::Result<()> {
        socket.set_nodelay(true)?;
        self.peer.local_ip = Some(socket.local_addr()?.ip().to_canonical());
        let Some(tls) = &self.options.tls else {
            return self.answer(socket).await;
        };
        let mut stream = tls.current().accept(socket)?;
        let handshake = poll_fn(|cx| stream.poll_handshake(cx));
        tokio::select! {
            done = timeout(self.options.limits.header_timeout, handshake) => done??,
            _ = self.stopping.changed() => return Ok(()),
        }
        self.peer.subject = stream.peer_subject();
        self.answer(stream).await
    }

    async fn answer(mut self, stream: impl AsyncRead + AsyncWrite + Unpin) -> io::Result<()> {
        let Limits {
            header_bytes,
            header_timeout,
            idle_timeout,
            ..
        } = self.options.limits;
        let router = TowerToHyperService::new(self.router);
        let service = service_fn(|mut request: Request<Incoming>| {
            request.extensions_mut().insert(self.peer.clone());
            request
                .extensions_mut()
                .insert(ConnectInfo(self.peer.address));
            router.call(request)
        });
        let connection = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(header_timeout)
            .max_buf_size(header_bytes.max(MIN_HEADER_BYTES))
            .serve_connection(TokioIo::new(IdleLimit::new(stream, idle_timeout)), service);
        let mut connection = pin!(connection);
        tokio::select! {
            ended = &mut connection => return ended.map_err(io::Error::other),
            _ = self.stopping.changed() => connection.as_mut().graceful_shutdown(),
        }
        connection.await.map_err(io::Error::other)
    }
}

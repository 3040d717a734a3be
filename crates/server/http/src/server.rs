//! Accepting and serving connections.

use std::{
    collections::BTreeMap, convert::Infallible, future::poll_fn, io, net::IpAddr, pin::pin,
    time::Duration,
};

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
    task::{AbortHandle, Id, JoinSet},
    time::{Instant, sleep, timeout},
};
use tracing::{debug, error, warn};

use crate::{
    Limits, Options, Peer, eviction,
    idle::IdleLimit,
    progress::{Progress, RequestBody, ResponseBody},
    receipt::Receipt,
};

/// The smallest buffer that hyper accepts.
const MIN_HEADER_BYTES: usize = 8192;
/// The bytes that the kernel takes beyond those that it can send. Otherwise it holds megabytes for each client that has stopped reading.
#[cfg(target_os = "linux")]
const UNSENT_BYTES: u32 = 64 << 10;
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
    let mut open = OpenConnections::default();
    let mut shutdown = pin!(shutdown);
    loop {
        let accepted = tokio::select! {
            biased;
            () = &mut shutdown => break,
            Some(ended) = tasks.join_next_with_id() => {
                open.remove(match ended {
                    Ok((id, ())) => id,
                    Err(error) if error.is_cancelled() => error.id(),
                    Err(error) => {
                        error!("An HTTP connection failed: {error}");
                        error.id()
                    }
                });
                continue;
            }
            accepted = listener.accept(), if open.closing.is_none() => accepted,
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
        if !open.make_room(host, &limits) {
            continue;
        }
        let progress = Progress::new();
        let connection = Connection {
            peer,
            router: router.clone(),
            options: options.clone(),
            stopping: stopping.clone(),
            progress: progress.clone(),
        };
        let task = tasks.spawn(async move {
            if let Err(error) = connection.run(socket).await {
                debug!("The HTTP connection from {address} has ended: {error}");
            }
        });
        open.tasks.insert(
            task.id(),
            Open {
                host,
                progress,
                task,
            },
        );
    }
    drop((listener, stop));
    let drained = async { while tasks.join_next().await.is_some() {} };
    if timeout(limits.shutdown_grace, drained).await.is_err() {
        debug!("Closing {} HTTP connections that are in use.", tasks.len());
    }
    tasks.shutdown().await;
}

/// The connections of a server.
#[derive(Default)]
struct OpenConnections {
    tasks: BTreeMap<Id, Open>,
    /// The task that was aborted to make room. Nothing is accepted until it has closed its socket.
    closing: Option<Id>,
    /// Whether a limit was reported since the server last had no connection.
    has_warned: bool,
}

struct Open {
    host: IpAddr,
    progress: Progress,
    task: AbortHandle,
}

impl OpenConnections {
    fn remove(&mut self, id: Id) {
        self.tasks.remove(&id);
        self.closing.take_if(|closing| *closing == id);
        self.has_warned &= !self.tasks.is_empty();
    }

    /// Closes a connection if another one from `host` would exceed a limit. Returns false if none can be closed.
    fn make_room(&mut self, host: IpAddr, limits: &Limits) -> bool {
        let all = self.tasks.len();
        let from_host = self.tasks.values().filter(|it| it.host == host).count();
        let is_host_full = from_host >= limits.connections_per_address;
        if all < limits.connections && !is_host_full {
            return true;
        }
        if !std::mem::replace(&mut self.has_warned, true) {
            warn!(
                "HTTP connections have reached a limit: {all} are open, {from_host} of them from {host}. New ones \
                 replace idle ones, or are refused."
            );
        }
        let candidates = self.tasks.values();
        let candidates: Vec<_> = candidates
            .filter(|it| !is_host_full || it.host == host)
            .collect();
        let phases = candidates.iter().map(|it| (it.host, it.progress.phase()));
        let Some(index) = eviction::choose(&phases.collect::<Vec<_>>(), Instant::now()) else {
            debug!("Refusing an HTTP connection from {host}: all others are in use.");
            return false;
        };
        let evicted = candidates[index];
        debug!(
            "Closing an HTTP connection from {} to make room for one from {host}.",
            evicted.host
        );
        evicted.task.abort();
        self.closing = Some(evicted.task.id());
        true
    }
}

struct Connection {
    peer: Peer,
    router: Router,
    options: Options,
    /// Its sender is dropped at shutdown.
    stopping: watch::Receiver<()>,
    progress: Progress,
}

impl Connection {
    async fn run(mut self, socket: TcpStream) -> io::Result<()> {
        socket.set_nodelay(true)?;
        #[cfg(target_os = "linux")]
        socket2::SockRef::from(&socket).set_tcp_notsent_lowat(UNSENT_BYTES)?;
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
        let revoked = tls.revocation_of(&stream);
        tokio::select! {
            ended = self.answer(stream) => ended,
            reason = revoked => Err(reason.into()),
        }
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
            let progress = self.progress.clone();
            progress.begin_request(request.method());
            let response =
                router.call(request.map(|body| RequestBody::new(body, progress.clone())));
            async move {
                let mut response = response.await?;
                if let Some(receipt) = response.extensions_mut().remove::<Receipt>() {
                    progress.set_receipt(receipt);
                }
                Ok::<_, Infallible>(response.map(|body| ResponseBody { body, progress }))
            }
        });
        let mut stream = IdleLimit::new(stream, idle_timeout, self.progress.clone());
        stream.is_tls = self.peer.is_tls;
        let connection = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(header_timeout)
            .max_buf_size(header_bytes.max(MIN_HEADER_BYTES))
            .serve_connection(TokioIo::new(stream), service);
        let mut connection = pin!(connection);
        tokio::select! {
            ended = &mut connection => return ended.map_err(io::Error::other),
            _ = self.stopping.changed() => connection.as_mut().graceful_shutdown(),
        }
        connection.await.map_err(io::Error::other)
    }
}

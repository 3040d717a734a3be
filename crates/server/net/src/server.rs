//! Accepting connections and ending them.

use std::{
    io,
    net::IpAddr,
    pin::pin,
    sync::{Arc, OnceLock},
    time::Duration,
};

use tokio::{
    net::TcpStream,
    task::{JoinError, JoinSet},
};

use crate::{
    connection::{Connection, Parts},
    handshake::Handshakes,
    limits::Limits,
    listener::{Acceptor, Listener, ListenerRole},
    login_memory::LoginMemory,
    outages::{LimitWatch, Ongoing, Outages},
    pacing::Pacing,
    pool::BufferPool,
    quota::{ConnectionQuota, Permit},
    response_memory::ResponseMemory,
    service::{Peer, Service},
    transport::Transport,
    wakers::{Group, Wakers},
    workers::Workers,
};

/// Serves the connections of any number of listeners with one service. Clones are the same server.
#[derive(Debug)]
pub struct Server<S> {
    shared: Arc<Shared<S>>,
}

impl<S> Clone for Server<S> {
    fn clone(&self) -> Self {
        Self {
            shared: Arc::clone(&self.shared),
        }
    }
}

#[derive(Debug)]
struct Shared<S> {
    service: Arc<S>,
    wakers: Wakers,
    limits: Arc<Limits>,
    quota: ConnectionQuota,
    pool: BufferPool,
    memory: ResponseMemory,
    logins: LoginMemory,
    outages: Outages,
    /// Set when the first connection is served.
    workers: OnceLock<Workers>,
}

impl<S: Service> Shared<S> {
    fn workers(&self) -> &Workers {
        self.workers.get_or_init(|| {
            let service = Arc::downgrade(&self.service);
            Workers::of_runtime(move |payload| {
                if let Some(service) = service.upgrade() {
                    service.panicked(&*payload);
                }
            })
        })
    }
}

impl<S: Service> Server<S> {
    /// A server without listeners. `wakers` must be the registry through which the service wakes
    /// its parked requests. `memory` bounds the unsent responses, and several servers may share it.
    #[must_use]
    pub fn new(
        service: Arc<S>,
        wakers: Wakers,
        limits: Limits,
        quota: ConnectionQuota,
        memory: ResponseMemory,
    ) -> Self {
        Self {
            shared: Arc::new(Shared {
                service,
                wakers,
                pool: BufferPool::new(limits.receive_bytes),
                limits: Arc::new(limits),
                quota,
                memory,
                logins: LoginMemory::default(),
                outages: Outages::default(),
                workers: OnceLock::new(),
            }),
        }
    }

    /// The receive buffers of all connections.
    #[must_use]
    pub fn buffers(&self) -> &BufferPool {
        &self.shared.pool
    }

    /// Serves the connections of one listener until `shutdown` is complete. Then no further connection is
    /// accepted and no further request started. Waiting requests are resumed with
    /// [`Resume::Stopping`](crate::Resume::Stopping), and connections end when their answers were sent, or
    /// after [`Limits::drain`].
    ///
    /// # Errors
    ///
    /// The runtime could not take over the listener's socket.
    pub async fn serve<F>(&self, listener: Listener, shutdown: F) -> io::Result<()>
    where
        F: Future<Output = ()>,
    {
        self.serve_with(listener, None, shutdown).await
    }

    /// Like [`Self::serve`], with TLS. The service learns of a connection when its handshake has succeeded.
    ///
    /// # Errors
    ///
    /// The runtime could not take over the listener's socket.
    #[cfg(feature = "tls")]
    pub async fn serve_tls<F>(
        &self,
        listener: Listener,
        tls: crate::TlsOptions,
        shutdown: F,
    ) -> io::Result<()>
    where
        F: Future<Output = ()>,
    {
        self.serve_with(listener, Some(Handshakes::new(tls)), shutdown)
            .await
    }

    /// A view of the limits that keep connections or requests waiting. It does not keep the service alive.
    #[must_use]
    pub fn limit_watch(&self) -> LimitWatch {
        let shared = &self.shared;
        LimitWatch(
            [
                &shared.outages,
                shared.quota.waits(),
                shared.memory.outages(),
            ]
            .map(Clone::clone),
        )
    }

    async fn serve_with(
        &self,
        listener: Listener,
        tls: Option<Arc<Handshakes>>,
        shutdown: impl Future<Output = ()>,
    ) -> io::Result<()> {
        let mut shutdown = pin!(shutdown);
        let role = listener.role();
        let acceptor = listener.start()?;
        let group = self.shared.wakers.new_group();
        let mut tasks = JoinSet::new();
        let mut accepted: Option<Accepted> = None;
        let mut pacing = Pacing::default();
        let mut limits = self.shared.quota.listener_limits();
        loop {
            let limit = limits.borrow_and_update().get(&**acceptor.name()).copied();
            let limit = acceptor.connections().min(limit.unwrap_or(usize::MAX));
            let _full = (tasks.len() >= limit).then(|| self.report_full(acceptor.name(), limit));
            let room = accepted.is_none() && tasks.len() < limit;
            let from = accepted.as_ref().map(Accepted::address);
            let blocked_since = (!room).then(|| self.shared.service.now());
            tokio::select! {
                biased;
                () = &mut shutdown => break,
                Ok(()) = limits.changed() => {}
                Some(ended) = tasks.join_next(), if !tasks.is_empty() => self.report(ended),
                permit = self.permit(from, role, &pacing), if from.is_some() => {
                    if let (Some(permit), Some(accepted)) = (permit, accepted.take()) {
                        tasks.spawn(self.connection(accepted, permit, group, tls.clone()));
                    }
                }
                stream = next_stream(&acceptor, &self.shared.outages), if room => {
                    match Accepted::new(stream, &acceptor) {
                        Ok(Accepted { stream, peer }) => {
                            let stream = pacing.apply(self.shared.service.pace(&peer, role), stream);
                            accepted = stream.map(|stream| Accepted { stream, peer });
                        }
                        Err(error) => tracing::debug!("A new connection has failed: {error}."),
                    }
                }
            }
            if let Some(since) = blocked_since {
                let service = &self.shared.service;
                service.listener_blocked(acceptor.name(), service.now().since(since));
            }
        }
        drop((acceptor, accepted, pacing));
        self.shared.wakers.stop(group);
        self.drain(tasks).await;
        Ok(())
    }

    fn report_full(&self, listener: &str, limit: usize) -> Ongoing {
        let end = format!("Listener {listener} is no longer at its maximum of connections.");
        let warning =
            format!("Listener {listener} has its maximum of {limit} connections: others wait.");
        self.shared
            .outages
            .warn(end, warning, |it| tracing::warn!("{it}"))
    }

    fn report(&self, ended: Result<(), JoinError>) {
        if let Err(error) = ended {
            tracing::error!("The task of a connection has failed: {error}");
            if let Ok(payload) = error.try_into_panic() {
                self.shared.service.panicked(&*payload);
            }
        }
    }

    async fn drain(&self, mut tasks: JoinSet<()>) {
        let all = async {
            while let Some(ended) = tasks.join_next().await {
                self.report(ended);
            }
        };
        if tokio::time::timeout(self.shared.limits.drain, all)
            .await
            .is_err()
        {
            tracing::warn!(
                "Closing {} connections whose answers did not leave in time.",
                tasks.len()
            );
            tasks.shutdown().await;
        }
    }

    /// Waits for a permit for a connection from this address; `None` if the address has its maximum.
    async fn permit(
        &self,
        from: Option<IpAddr>,
        role: ListenerRole,
        pacing: &Pacing,
    ) -> Option<Permit> {
        pacing.pause().await;
        self.shared.quota.acquire(from?, role).await
    }

    fn connection(
        &self,
        accepted: Accepted,
        mut permit: Permit,
        group: Group,
        tls: Option<Arc<Handshakes>>,
    ) -> impl Future<Output = ()> + Send + use<S> {
        let registration = self.shared.wakers.register(group);
        permit.attach(&registration);
        let peer = Peer {
            id: registration.id(),
            ..accepted.peer
        };
        let shared = Arc::clone(&self.shared);
        async move {
            // Dropped with the connection, which ends the task in it.
            let mut watcher = JoinSet::new();
            let stream = match tls {
                None => Transport::Plain(accepted.stream),
                // Boxed, so that the task of a connection does not keep the size of a handshake.
                Some(tls) => {
                    let began = shared.service.now();
                    let refused = || shared.service.handshake_refused(&peer);
                    let stream =
                        Box::pin(tls.accept(accepted.stream, &peer, &registration, refused)).await;
                    let took = stream.is_some().then(|| shared.service.now().since(began));
                    shared.service.handshake_ended(&peer, took);
                    match stream {
                        Some(stream) => {
                            tls.close_if_revoked(&stream, &peer, &registration, &mut watcher);
                            Transport::tls(stream)
                        }
                        None => return,
                    }
                }
            };
            let parts = Parts {
                service: Arc::clone(&shared.service),
                stream,
                peer,
                registration,
                permit,
                limits: Arc::clone(&shared.limits),
                pool: shared.pool.clone(),
                memory: shared.memory.clone(),
                logins: shared.logins.clone(),
                workers: shared.workers().clone(),
            };
            Connection::open(parts).run().await;
        }
    }
}

/// An accepted connection that may have to wait for its permit.
struct Accepted {
    stream: TcpStream,
    peer: Peer,
}

impl Accepted {
    /// Fails if the peer has closed the connection already.
    fn new(stream: TcpStream, acceptor: &Acceptor) -> io::Result<Self> {
        acceptor.prepare(&stream)?;
        let peer = Peer {
            id: 0,
            listener: Arc::clone(acceptor.name()),
            peer: stream.peer_addr()?,
            local: stream.local_addr()?,
        };
        Ok(Self { stream, peer })
    }

    fn address(&self) -> IpAddr {
        self.peer.peer.ip()
    }
}

/// Accepts the next connection, and tries again after errors.
async fn next_stream(acceptor: &Acceptor, outages: &Outages) -> TcpStream {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset, Interrupted};
    loop {
        match acceptor.accept().await {
            Ok(stream) => return stream,
            Err(error) => match error.kind() {
                ConnectionAborted | ConnectionRefused | ConnectionReset | Interrupted => {}
                _ => {
                    let listener = acceptor.name();
                    let end = format!("Listener {listener} no longer fails to accept connections.");
                    let warning = format!(
                        "Listener {listener} cannot accept connections at present: {error}. Check the limit of \
                             open files (ulimit -n) and the free memory."
                    );
                    outages.warn(end, warning, |it| tracing::warn!("{it}"));
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            },
        }
    }
}

/// Pause before the next attempt to accept, if the process or the system has no file descriptors or memory
/// left. The end of another connection ends the pause.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

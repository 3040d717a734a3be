//! Opens connections to a host name that may have several addresses.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use ottla_config::Network;
use ottla_types::Saturate;
use tokio::{
    net::{TcpSocket, TcpStream},
    sync::watch,
    task::{JoinSet, spawn_blocking},
    time::{sleep, timeout},
};

use crate::failure::pass_on_panic;

/// How long an address may be silent before the next one is tried too (RFC 8305).
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);
/// How long a lookup may take before the result of the previous one is used.
const LOOKUP_PATIENCE: Duration = Duration::from_millis(500);

/// The settings of outgoing connections.
#[derive(Clone, Copy, Debug)]
pub(super) struct ConnectOptions {
    pub(super) timeout: Duration,
    pub(super) max_timeout: Duration,
    pub(super) receive_buffer_bytes: Option<usize>,
    /// Whether closing a connection discards its unsent bytes, which the kernel would otherwise go on sending.
    pub(super) discards_unsent: bool,
}

impl ConnectOptions {
    pub(super) fn new(network: &Network, receive_buffer_bytes: Option<usize>) -> Self {
        Self {
            timeout: Duration::from_millis(network.connection_setup_timeout_ms.saturate()),
            max_timeout: Duration::from_millis(network.connection_setup_timeout_max_ms.saturate()),
            receive_buffer_bytes,
            discards_unsent: false,
        }
    }

    /// The setup timeout, which doubles with each consecutive failure (KIP-601).
    pub(super) fn timeout_after(&self, failures: u32) -> Duration {
        self.timeout
            .saturating_mul(2u32.saturating_pow(failures))
            .min(self.max_timeout)
    }

    pub(super) async fn open(self, address: SocketAddr) -> io::Result<TcpStream> {
        let socket = if address.is_ipv4() {
            TcpSocket::new_v4()
        } else {
            TcpSocket::new_v6()
        }?;
        if let Some(bytes) = self.receive_buffer_bytes {
            ottla_net::fit_buffer(bytes, |it| socket.set_recv_buffer_size(it.saturate()))?;
        }
        if self.discards_unsent {
            socket.set_zero_linger()?;
        }
        let stream = socket.connect(address).await?;
        ottla_net::prepare_connection(&stream)?;
        Ok(stream)
    }
}

/// Tries the addresses in order, without waiting long for a silent one, and returns the first connection.
pub(super) async fn first_to_connect<T: Send + 'static, F>(
    addresses: Vec<SocketAddr>,
    open: impl Fn(SocketAddr) -> F,
) -> io::Result<T>
where
    F: Future<Output = io::Result<T>> + Send + 'static,
{
    let mut addresses = addresses.into_iter();
    let (mut attempts, mut errors) = (JoinSet::new(), Vec::new());
    loop {
        if let Some(address) = addresses.next() {
            let attempt = open(address);
            attempts.spawn(async move { (address, attempt.await) });
        }
        tokio::select! {
            ended = attempts.join_next() => match ended.transpose().map_err(pass_on_panic)? {
                Some((_, Ok(stream))) => return Ok(stream),
                Some((address, Err(error))) => errors.push(format!("{error} at {}", address.ip())),
                None => return Err(io::Error::other(errors.join(", "))),
            },
            () = sleep(ATTEMPT_DELAY), if addresses.len() > 0 => {}
        }
    }
}

type Addresses = Result<Vec<SocketAddr>, Arc<io::Error>>;

/// The lookups of one host name, one at a time. A lookup outlives the connection that has started it, so a resolver that
/// is slower than the timeouts of requests neither prevents connections nor piles up threads.
#[derive(Debug, Default)]
pub(super) struct Lookups(watch::Sender<LookupState>);

#[derive(Debug, Default)]
struct LookupState {
    is_running: bool,
    latest: Option<Addresses>,
}

impl Lookups {
    /// Runs `look_up` on another thread, unless a lookup is running, and waits for a result.
    pub(super) async fn resolve(
        &self,
        look_up: impl FnOnce() -> io::Result<Vec<SocketAddr>> + Send + 'static,
    ) -> Addresses {
        if self
            .0
            .send_if_modified(|state| !std::mem::replace(&mut state.is_running, true))
        {
            let state = self.0.clone();
            spawn_blocking(move || {
                let latest = Some(look_up().map_err(Arc::new));
                state.send_replace(LookupState {
                    is_running: false,
                    latest,
                });
            });
        }
        let mut changes = self.0.subscribe();
        loop {
            // The latest result counts, whether the lookup has ended or not.
            drop(timeout(LOOKUP_PATIENCE, changes.wait_for(|state| !state.is_running)).await);
            if let Some(latest) = &self.0.borrow().latest {
                return latest.clone();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses(ports: &[u16]) -> Vec<SocketAddr> {
        ports
            .iter()
            .map(|port| ([127, 0, 0, 1], *port).into())
            .collect()
    }

    #[tokio::test]
    async fn silent_and_refusing_addresses_are_skipped() {
        let open = |address: SocketAddr| async move {
            match address.port() {
                1 => std::future::pending().await,
                2 => Err(io::Error::other("refused")),
                port => Ok(port),
            }
        };
        assert_eq!(
            first_to_connect(addresses(&[1, 2, 3]), open).await.unwrap(),
            3
        );
        let error = first_to_connect(addresses(&[2]), open).await.unwrap_err();
        assert_eq!(error.to_string(), "refused at 127.0.0.1");
    }

    #[tokio::test]
    async fn the_previous_addresses_are_used_while_the_resolver_hangs() {
        let lookups = Lookups::default();
        lookups.resolve(|| Ok(addresses(&[1]))).await.unwrap();
        let (_release, released) = std::sync::mpsc::channel();
        let found = lookups.resolve(move || released.recv().map_err(io::Error::other));
        assert_eq!(found.await.unwrap(), addresses(&[1]));
    }

    #[test]
    fn the_setup_timeout_doubles_up_to_its_maximum() {
        let options = ConnectOptions {
            discards_unsent: false,
            timeout: Duration::from_secs(10),
            max_timeout: Duration::from_secs(30),
            receive_buffer_bytes: None,
        };
        let seconds = [0, 1, 2, u32::MAX].map(|failures| options.timeout_after(failures).as_secs());
        assert_eq!(seconds, [10, 20, 30, 30]);
    }
}

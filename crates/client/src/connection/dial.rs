//! Connects to a host that may have several addresses.

use std::{fmt, io, net::SocketAddr, sync::Arc, time::Duration};

use tokio::{
    net::{TcpStream, lookup_host},
    task::{JoinSet, spawn_blocking},
    time::sleep,
};

/// The time after which the next address is tried as well (RFC 8305, section 5).
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

type Resolve = dyn Fn(&str, u16) -> io::Result<Vec<SocketAddr>> + Send + Sync;

/// A replacement for the system's name lookup. It may block.
#[derive(Clone)]
pub(crate) struct Resolver(pub(crate) Arc<Resolve>);

impl fmt::Debug for Resolver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Resolver")
    }
}

/// Connects to the first address of `host` that responds.
pub(super) async fn connect(
    host: &str,
    port: u16,
    resolver: Option<Resolver>,
) -> io::Result<TcpStream> {
    let addresses = match resolver {
        Some(Resolver(resolve)) => {
            let host = host.to_owned();
            spawn_blocking(move || resolve(&host, port)).await??
        }
        None => lookup_host((host, port)).await?.collect(),
    };
    first_success(addresses.into_iter().map(TcpStream::connect).collect()).await
}

/// Starts each attempt when the previous one fails or is slow. Returns the last error if all fail.
async fn first_success<T: Send + 'static>(
    attempts: Vec<impl Future<Output = io::Result<T>> + Send + 'static>,
) -> io::Result<T> {
    let mut waiting = attempts.into_iter();
    let mut running = JoinSet::new();
    let mut last_error = io::ErrorKind::AddrNotAvailable.into();
    loop {
        if let Some(attempt) = waiting.next() {
            running.spawn(attempt);
        }
        tokio::select! {
            ended = running.join_next() => match ended.transpose()? {
                Some(Ok(connected)) => return Ok(connected),
                Some(Err(error)) => last_error = error,
                None => return Err(last_error),
            },
            () = sleep(ATTEMPT_DELAY), if waiting.len() > 0 => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn attempt(address: &'static str) -> io::Result<&'static str> {
        match address {
            "silent" => std::future::pending().await,
            "refusing" => Err(io::ErrorKind::ConnectionRefused.into()),
            _ => Ok(address),
        }
    }

    #[tokio::test]
    async fn silent_and_refusing_addresses_are_skipped() {
        let attempts = ["silent", "refusing", "good"].map(attempt);
        assert_eq!(
            first_success(attempts.into()).await.expect("one is good"),
            "good"
        );
    }

    #[tokio::test]
    async fn connecting_fails_when_all_addresses_refuse() {
        let attempts = ["refusing"; 2].map(attempt);
        let error = first_success(attempts.into()).await.expect_err("refused");
        assert_eq!(error.kind(), io::ErrorKind::ConnectionRefused);
    }
}

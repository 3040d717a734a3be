//! An HTTP/1.1 server with limits and TLS, for the admin listener and the console.
//!
//! [`serve`] answers the connections of a bound listener with an axum `Router`, within [`Limits`]. Every request
//! carries a [`Peer`] extension, and axum's `ConnectInfo<SocketAddr>`. The router limits the size of bodies, with
//! axum's `DefaultBodyLimit`.
//!
//! ```no_run
//! use axum::{Extension, Router, routing::get};
//! use ottla_http::{Options, Peer};
//!
//! # async fn example() -> std::io::Result<()> {
//! let hello = async |Extension(peer): Extension<Peer>| format!("Hello, {}", peer.address);
//! let listener = tokio::net::TcpListener::bind("127.0.0.1:8080").await?;
//! let router = Router::new().route("/", get(hello));
//! ottla_http::serve(listener, router, Options::default(), std::future::pending()).await;
//! # Ok(())
//! # }
//! ```

mod eviction;
mod idle;
pub mod logins;
mod progress;
pub mod receipt;
mod server;
#[cfg(test)]
mod tests;
pub mod withdrawal;

use std::{
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use ottla_tls::SharedContext;
pub use server::serve;

/// The options of a server. The default is plain HTTP with the default limits.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The context for HTTPS. After [`SharedContext::replace`], new connections use the new certificate.
    pub tls: Option<SharedContext>,
    /// The limits of the connections.
    pub limits: Limits,
}

/// The limits of a server's connections.
///
/// At a limit on their number, a new connection replaces an idle one, or else one whose peer is slow to send a body or
/// to read a response, or else one of more than four that serve a GET or HEAD request. Otherwise it is closed at once.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The number of open connections. Default: 512.
    pub connections: usize,
    /// The number of open connections from one IP address. Default: 128.
    pub connections_per_address: usize,
    /// The size of a request line with its headers, at least 8 KiB. Larger ones get status 431. Default: 64 KiB.
    pub header_bytes: usize,
    /// The time for the TLS handshake, and for the headers of each request, counted from the end of the previous
    /// response. Default: 30 seconds.
    pub header_timeout: Duration,
    /// The time after which a connection that has moved no byte is closed, even during a request. A response that
    /// streams must send something more often. Default: 2 minutes.
    pub idle_timeout: Duration,
    /// The time that running requests get to complete at shutdown. Default: 1 second.
    pub shutdown_grace: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            connections: 512,
            connections_per_address: 128,
            header_bytes: 64 * 1024,
            header_timeout: Duration::from_secs(30),
            idle_timeout: Duration::from_secs(120),
            shutdown_grace: Duration::from_secs(1),
        }
    }
}

/// The connection of a request. Handlers extract it with `Extension<Peer>`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// The client's address. An IPv4 client of an IPv6 socket has its IPv4 address.
    pub address: SocketAddr,
    /// The server's address that the client has connected to.
    pub local_ip: Option<IpAddr>,
    /// Whether the connection uses TLS.
    pub is_tls: bool,
    /// The subject of the client's certificate, if it has sent one that the trust store accepts.
    pub subject: Option<String>,
}

impl Peer {
    /// A peer without a certificate.
    #[must_use]
    pub const fn new(address: SocketAddr, is_tls: bool) -> Self {
        Self {
            address: SocketAddr::new(address.ip().to_canonical(), address.port()),
            local_ip: None,
            is_tls,
            subject: None,
        }
    }

    /// Whether the client runs on the server's machine.
    #[must_use]
    pub fn is_local(&self) -> bool {
        self.address.ip().is_loopback() || Some(self.address.ip()) == self.local_ip
    }
}

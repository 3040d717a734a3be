//! Sockets that wait for connections.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use rustix::io::Errno;
use socket2::{Domain, Protocol, SockRef, Socket, TcpKeepalive, Type};
use tokio::net::TcpStream;

/// A bound socket and the name of its listener. The system queues connections until it is served.
#[derive(Debug)]
pub struct Listener {
    name: Arc<str>,
    socket: std::net::TcpListener,
    local_address: SocketAddr,
    options: BindOptions,
    role: ListenerRole,
}

/// The peers of a listener, which decide how a [`ConnectionQuota`](crate::ConnectionQuota) counts its connections.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ListenerRole {
    /// Clients. A connection above the limit waits.
    #[default]
    Client,
    /// Other brokers. A connection above the limit replaces the least recently used one of a client (KIP-402).
    InterBroker,
    /// The peers of a controller. The limits apply to its connections separately.
    Controller,
}

/// Options of a [`Listener`] and of its connections.
#[derive(Clone, Debug)]
pub struct BindOptions {
    /// Connections that the system holds until they are accepted (`socket.listen.backlog.size`).
    pub backlog: u32,
    /// Size of the system's send buffer per connection (`socket.send.buffer.bytes`); with `None`, the system
    /// adapts it.
    pub send_buffer_bytes: Option<usize>,
    /// Size of the system's receive buffer per connection (`socket.receive.buffer.bytes`); with `None`, the
    /// system adapts it.
    pub receive_buffer_bytes: Option<usize>,
    /// Most connections of this listener, in addition to the limits of
    /// [`ConnectionQuota`](crate::ConnectionQuota). Further ones wait.
    pub connections: usize,
}

impl Default for BindOptions {
    fn default() -> Self {
        Self {
            backlog: 50,
            send_buffer_bytes: None,
            receive_buffer_bytes: None,
            connections: usize::MAX,
        }
    }
}

impl Listener {
    /// Binds and listens. An IPv6 wildcard address takes IPv4 connections too.
    ///
    /// # Errors
    ///
    /// The operating system's error if the address is in use, not local, or not permitted.
    pub fn bind(name: &str, address: SocketAddr, options: &BindOptions) -> io::Result<Self> {
        crate::refuse_shadowing(address)?;
        let domain = Domain::for_address(address);
        let socket = Socket::new(domain, Type::STREAM, Some(Protocol::TCP))?;
        if address.is_ipv6() {
            socket.set_only_v6(false)?;
        }
        // Otherwise a restarted broker could not bind until the system has forgotten its old connections
        // (TIME_WAIT).
        socket.set_reuse_address(true)?;
        // Accepted connections inherit it. It has to be set before, since the TCP window scale depends on it.
        if let Some(bytes) = options.receive_buffer_bytes {
            fit_buffer(bytes, |it| socket.set_recv_buffer_size(it))?;
        }
        socket.set_nonblocking(true)?;
        socket.bind(&address.into())?;
        socket.listen(i32::try_from(options.backlog).unwrap_or(i32::MAX))?;
        let socket = std::net::TcpListener::from(socket);
        Ok(Self {
            name: name.into(),
            local_address: socket.local_addr()?,
            socket,
            options: options.clone(),
            role: ListenerRole::default(),
        })
    }

    /// Sets the role of the listener.
    #[must_use]
    pub fn with_role(self, role: ListenerRole) -> Self {
        Self { role, ..self }
    }

    pub(crate) fn role(&self) -> ListenerRole {
        self.role
    }

    /// The name it was bound with.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The address that it is bound to, with the port that the system chose if none was asked for.
    #[must_use]
    pub fn local_addr(&self) -> SocketAddr {
        self.local_address
    }

    /// Hands the socket to the runtime.
    pub(crate) fn start(self) -> io::Result<Acceptor> {
        Ok(Acceptor {
            name: self.name,
            socket: tokio::net::TcpListener::from_std(self.socket)?,
            options: self.options,
        })
    }
}

/// A listener in a runtime.
#[derive(Debug)]
pub(crate) struct Acceptor {
    name: Arc<str>,
    socket: tokio::net::TcpListener,
    options: BindOptions,
}

impl Acceptor {
    pub(crate) fn name(&self) -> &Arc<str> {
        &self.name
    }

    /// Connections that this listener may have.
    pub(crate) fn connections(&self) -> usize {
        self.options.connections
    }

    pub(crate) async fn accept(&self) -> io::Result<TcpStream> {
        let (stream, _) = self.socket.accept().await?;
        Ok(stream)
    }

    /// Sets the options of an accepted connection.
    pub(crate) fn prepare(&self, stream: &TcpStream) -> io::Result<()> {
        prepare_connection(stream)?;
        if let Some(bytes) = self.options.send_buffer_bytes {
            fit_buffer(bytes, |it| SockRef::from(stream).set_send_buffer_size(it))?;
        }
        Ok(())
    }
}

/// Sets `TCP_NODELAY`, and keepalive probes that end an idle connection about two minutes after its peer has vanished.
///
/// # Errors
///
/// The operating system has refused an option.
pub fn prepare_connection(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let probes = TcpKeepalive::new()
        .with_time(Duration::from_secs(60))
        .with_interval(Duration::from_secs(7));
    SockRef::from(stream).set_tcp_keepalive(&probes)
}

/// Sets the size of a socket buffer with `set`, and halves a size that is above the system's limit.
///
/// Linux lowers such a size itself, but macOS refuses one above `kern.ipc.maxsockbuf`.
///
/// # Errors
///
/// The operating system has refused the option for another reason.
pub fn fit_buffer(mut bytes: usize, set: impl Fn(usize) -> io::Result<()>) -> io::Result<()> {
    loop {
        match set(bytes) {
            Err(error) if Errno::from_io_error(&error) == Some(Errno::NOBUFS) && bytes > 1 => {
                bytes /= 2;
            }
            outcome => return outcome,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[test]
    fn a_buffer_above_the_limit_of_the_system_is_made_smaller() {
        let size = Cell::new(0);
        let set = |bytes| {
            size.set(bytes);
            match bytes > 7 << 20 {
                true => Err(Errno::NOBUFS.into()),
                false => Ok(()),
            }
        };
        fit_buffer(16 << 20, set).unwrap();
        assert_eq!(size.get(), 4 << 20);
        fit_buffer(1024, |_| Err(Errno::NOBUFS.into())).unwrap_err();
        fit_buffer(1024, |_| Err(Errno::BADF.into())).unwrap_err();
    }

    #[test]
    fn an_address_in_use_is_an_error_and_any_port_is_told() {
        let options = BindOptions::default();
        let any = "127.0.0.1:0".parse().expect("an address");
        let listener = Listener::bind("PLAINTEXT", any, &options).expect("bound");
        assert_ne!(listener.local_addr().port(), 0);
        assert_eq!(listener.name(), "PLAINTEXT");
        let again = Listener::bind("PLAINTEXT", listener.local_addr(), &options);
        let error = again.expect_err("in use");
        assert_eq!(error.kind(), io::ErrorKind::AddrInUse);
    }
}

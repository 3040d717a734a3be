//! Free ports that stay reserved while their node is stopped.
//!
//! The voters must know each other's ports before any of them starts, and clients must find a restarted node at its old
//! address. So each port is held by a socket that is bound but never listens. The system does not hand the port to anyone
//! who asks for a free one, but with `SO_REUSEADDR` the node can listen on it.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
};

use socket2::{Domain, Socket, Type};

use super::settings::Settings;
use crate::error::StartError;

/// The ports of one node.
#[derive(Debug)]
pub(super) struct Ports {
    pub(super) controller: SocketAddr,
    pub(super) plaintext: SocketAddr,
    /// The same as `plaintext` if clients have no listener of their own.
    pub(super) clients: SocketAddr,
    pub(super) registry: Option<SocketAddr>,
    pub(super) rest_proxy: Option<SocketAddr>,
    pub(super) console: Option<SocketAddr>,
    _reservations: Vec<Socket>,
}

impl Ports {
    /// Reserves the ports that `settings` need. `for_clients` may be 0.
    pub(super) fn reserve(settings: &Settings, for_clients: u16) -> Result<Self, StartError> {
        let mut reservations = Vec::new();
        let mut next = |port| {
            let (socket, port) = reserve(port).map_err(|source| match port {
                0 => StartError::system("reserve a port")(source),
                _ => StartError::Bind {
                    address: (Ipv4Addr::LOCALHOST, port).into(),
                    source,
                },
            })?;
            reservations.push(socket);
            Ok::<_, StartError>(SocketAddr::from((Ipv4Addr::LOCALHOST, port)))
        };
        let clients = next(for_clients)?;
        Ok(Self {
            controller: next(0)?,
            plaintext: match settings.has_client_listener() {
                true => next(0)?,
                false => clients,
            },
            clients,
            registry: settings.has_registry.then(|| next(0)).transpose()?,
            rest_proxy: settings.has_rest_proxy.then(|| next(0)).transpose()?,
            console: settings.has_console.then(|| next(0)).transpose()?,
            _reservations: reservations,
        })
    }
}

fn reserve(port: u16) -> io::Result<(Socket, u16)> {
    // BSD systems let two sockets share a port only if their addresses differ.
    let ip = if cfg!(target_os = "linux") {
        Ipv4Addr::LOCALHOST
    } else {
        Ipv4Addr::UNSPECIFIED
    };
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    // A given port may have connections in TIME_WAIT. But with this option, a free port may be one that another such
    // socket holds.
    socket.set_reuse_address(port != 0)?;
    socket.bind(&SocketAddr::from((ip, port)).into())?;
    socket.set_reuse_address(true)?;
    let address = socket.local_addr()?.as_socket();
    let address = address.ok_or_else(|| io::Error::other("the socket has no IP address"))?;
    Ok((socket, address.port()))
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn a_port_is_held_but_refuses_connections_while_nobody_listens() {
        let ports = Ports::reserve(&Settings::default(), 0).unwrap();
        let listener = TcpListener::bind(ports.clients).unwrap();
        TcpStream::connect(ports.clients).unwrap();
        drop(listener);
        let refused = TcpStream::connect(ports.controller).unwrap_err();
        assert_eq!(refused.kind(), io::ErrorKind::ConnectionRefused);
        let other = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        let taken = other.bind(&ports.controller.into()).unwrap_err();
        assert_eq!(taken.kind(), io::ErrorKind::AddrInUse);
    }
}

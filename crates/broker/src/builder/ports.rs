//! Free ports that stay reserved while their node is stopped.
//!
//! The voters must know each other's ports before any of them starts, and clients must find a restarted node at its old
//! address. So each port is held by a socket that is bound but never listens. The system does not hand the port to anyone
//! who asks for a free one, but with `SO_REUSEADDR` the node can listen on it.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
};

use ottla_config::SecurityProtocol;
use socket2::{Domain, Socket, Type};

use crate::error::StartError;

/// The ports of one node.
#[derive(Debug)]
pub(super) struct Ports {
    pub(super) controller: SocketAddr,
    pub(super) plaintext: SocketAddr,
    /// The same as `plaintext` if clients use that protocol.
    pub(super) clients: SocketAddr,
    pub(super) registry: Option<SocketAddr>,
    _reservations: Vec<Socket>,
}

impl Ports {
    pub(super) fn reserve(
        protocol: SecurityProtocol,
        has_registry: bool,
    ) -> Result<Self, StartError> {
        let mut reservations = Vec::new();
        let mut next = || {
            let (socket, port) = reserve().map_err(StartError::system("reserve a port"))?;
            reservations.push(socket);
            Ok::<_, StartError>(SocketAddr::from((Ipv4Addr::LOCALHOST, port)))
        };
        let (controller, plaintext) = (next()?, next()?);
        let clients = match protocol {
            SecurityProtocol::Plaintext => plaintext,
            _ => next()?,
        };
        let registry = has_registry.then(next).transpose()?;
        Ok(Self {
            registry,
            controller,
            plaintext,
            clients,
            _reservations: reservations,
        })
    }
}

fn reserve() -> io::Result<(Socket, u16)> {
    // BSD systems let two sockets share a port only if their addresses differ.
    let ip = if cfg!(target_os = "linux") {
        Ipv4Addr::LOCALHOST
    } else {
        Ipv4Addr::UNSPECIFIED
    };
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    socket.bind(&SocketAddr::from((ip, 0)).into())?;
    // After the bind: with this option, the system may choose a port that another such socket holds.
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
        let ports = Ports::reserve(SecurityProtocol::Plaintext, false).unwrap();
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

//! Finds the listeners that a `bind` overlooks on macOS.
//!
//! With `SO_REUSEADDR`, BSD systems bind `127.0.0.1` although another program listens on all addresses, and the reverse.
//! Clients could then reach either of two servers, such as this one and a Kafka in Docker.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr, TcpStream, ToSocketAddrs},
    time::Duration,
};

use rustix::io::Errno;

use crate::platform;

/// A local listener answers at once. macOS never answers for a socket that is bound but does not listen.
const PATIENCE: Duration = Duration::from_millis(50);

/// Checks, before a `bind`, that no program serves the same port on the loopback interface. Does nothing on Linux.
///
/// # Errors
/// `AddrInUse` if one does, or the error of the name's lookup.
pub fn refuse_shadowing(address: impl ToSocketAddrs) -> io::Result<()> {
    if platform::BIND_OVERLOOKS_LISTENERS && address.to_socket_addrs()?.any(is_served) {
        return Err(Errno::ADDRINUSE.into());
    }
    Ok(())
}

fn is_served(mut address: SocketAddr) -> bool {
    if address.ip().is_unspecified() {
        address.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    // Any other address may belong to another machine.
    if address.port() == 0 || !address.ip().is_loopback() {
        return false;
    }
    let source = TcpStream::connect_timeout(&address, PATIENCE).and_then(|it| it.local_addr());
    // A socket that happens to get the same port connects to itself.
    source.is_ok_and(|source| source != address)
}

#[cfg(test)]
mod tests {
    use socket2::{Domain, Socket, Type};

    use super::*;

    #[test]
    fn a_port_is_served_only_once_its_socket_listens() {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        socket
            .bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into())
            .unwrap();
        let address = socket.local_addr().unwrap().as_socket().unwrap();
        assert!(!is_served(address));
        socket.listen(8).unwrap();
        assert!(is_served(address));
        assert!(is_served((Ipv4Addr::UNSPECIFIED, address.port()).into()));
        assert_eq!(
            refuse_shadowing(address).is_err(),
            platform::BIND_OVERLOOKS_LISTENERS
        );
    }
}

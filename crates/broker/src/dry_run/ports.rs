//! The check that a node's ports could be bound.

use std::{cell::RefCell, io, net::SocketAddr};

use ottla_config::Endpoint;

use crate::{
    error::StartError,
    network::sockets::{probe, resolve},
};

pub(super) struct Ports {
    /// Whether a server runs that may have the ports until it is replaced.
    is_running: bool,
    /// The addresses that the node would have bound so far.
    own: RefCell<Vec<SocketAddr>>,
    /// The addresses that are in use while that server runs.
    taken: RefCell<Vec<StartError>>,
}

impl Ports {
    pub(super) fn new(is_running: bool) -> Self {
        Self {
            is_running,
            own: RefCell::default(),
            taken: RefCell::default(),
        }
    }

    pub(super) fn check(&self, endpoint: &Endpoint) -> Result<(), StartError> {
        let address = resolve(endpoint)?;
        self.probe(address)
            .map_err(|source| StartError::Bind { address, source })
    }

    /// Fails if the address is not local, not permitted, or in use by anything but the running server.
    pub(super) fn probe(&self, address: SocketAddr) -> io::Result<()> {
        if self.own.borrow().iter().any(|it| overlap(*it, address)) {
            return Err(rustix::io::Errno::ADDRINUSE.into());
        }
        self.own.borrow_mut().push(address);
        match probe(address) {
            Err(source) if self.is_running && source.kind() == io::ErrorKind::AddrInUse => {
                let error = StartError::Bind { address, source };
                self.taken.borrow_mut().push(error);
                Ok(())
            }
            outcome => outcome,
        }
    }

    pub(super) fn into_taken(self) -> Vec<StartError> {
        self.taken.into_inner()
    }
}

/// Whether two addresses cannot both be bound. The IPv6 wildcard includes IPv4.
fn overlap(one: SocketAddr, other: SocketAddr) -> bool {
    let covers = |wide: SocketAddr, narrow: SocketAddr| {
        wide.ip() == narrow.ip()
            || (wide.ip().is_unspecified() && (wide.is_ipv6() || narrow.is_ipv4()))
    };
    one.port() == other.port() && one.port() != 0 && (covers(one, other) || covers(other, one))
}

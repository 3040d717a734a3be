//! The address at which a node reaches itself. Its advertised one may exist only outside, behind a mapped port.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr, UdpSocket},
    sync::{Arc, Weak},
};

use ottla_config::Endpoint;
use ottla_node::Node;

use super::sockets::names;

/// A name lookup that maps the advertised address of one of the node's listeners to its bound address.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnAddress {
    node: Weak<Node>,
    listener: String,
}

impl OwnAddress {
    pub(crate) fn new(node: &Arc<Node>, listener: &str) -> Self {
        Self {
            node: Arc::downgrade(node),
            listener: listener.to_owned(),
        }
    }

    /// The listener, if this is its advertised address.
    pub(crate) fn listener_at(&self, host: &str, port: u16) -> Option<Endpoint> {
        let node = self.node.upgrade()?;
        let (image, config) = (node.image(), node.config());
        let advertised = image
            .cluster()
            .broker(node.node_id())?
            .listener(&self.listener)?;
        let bound = config
            .listeners
            .broker_listeners()
            .find(|it| it.listener == self.listener);
        bound
            .filter(|_| advertised.host == host && advertised.port == port)
            .cloned()
    }

    /// The addresses of any node. May block.
    pub(crate) fn resolve(&self, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        let Some(listener) = self.listener_at(host, port) else {
            return names::resolve(host, port);
        };
        let port = if listener.port == 0 {
            port
        } else {
            listener.port
        };
        let bound = listener.host.as_deref().filter(|it| !it.is_empty());
        let bound = names::resolve_first(bound.unwrap_or("::"), port)?;
        if !bound.ip().is_unspecified() {
            return Ok(vec![bound]);
        }
        // The target is also the source of the connection, and ACLs may name the advertised host.
        // A failed lookup is no error: the name may exist only outside, and loopback works then.
        let advertised = names::resolve_first(host, port).ok();
        let local = advertised.filter(|it| UdpSocket::bind((it.ip(), 0)).is_ok());
        Ok(vec![
            local.unwrap_or_else(|| (Ipv4Addr::LOCALHOST, port).into()),
        ])
    }
}

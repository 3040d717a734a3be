//! [`ConnectionFacts`]: the client of a request, as authorizers and quotas see it.

use std::{
    fmt,
    net::SocketAddr,
    sync::{Arc, OnceLock},
};

use ottla_types::{BrokerEpoch, BrokerId};
use parking_lot::Mutex;
use tracing::warn;

/// The connection on which a request was received.
#[derive(Clone, Debug)]
pub struct ConnectionFacts {
    /// Number of the connection, which no other one has.
    pub id: u64,
    /// Name of the listener.
    pub listener: Arc<str>,
    /// Whether it is a controller listener.
    pub is_controller: bool,
    /// Local address.
    pub local: SocketAddr,
    /// Address of the client.
    pub peer: SocketAddr,
    /// Client id of the first request, for log messages.
    pub client_id: OnceLock<Box<str>>,
    /// Id and epoch of the broker that sends its heartbeats on this connection.
    pub broker: Arc<Mutex<Option<(BrokerId, BrokerEpoch)>>>,
}

impl ConnectionFacts {
    pub(crate) fn first_client_id(&self) -> &str {
        self.client_id.get().map_or("", |id| id)
    }

    /// Logs why the connection is closed without a response.
    pub(crate) fn closing(&self, reason: impl fmt::Display) {
        let (peer, listener) = (self.peer, &self.listener);
        warn!("Closing the connection from {peer} on listener {listener}: {reason}.");
    }
}

//! The parts of a node that send requests to other brokers.

mod messenger;
mod remote_logs;
mod replica_fetchers;

use ottla_interbroker::{LinkEvent, LinkId, LinkOrder};
use ottla_types::{Mono, Now};

use crate::{node::Node, partitions::Output};

pub use messenger::Messenger;
pub use replica_fetchers::{FetcherGroup, ReplicaFetchers};

/// A part of the node that sends requests to other nodes. The code that drives it owns its sockets and passes the
/// time: it calls [`turn`](Self::turn) after each event and message, and when a deadline is reached.
pub trait PeerClient {
    /// The messages that other parts of the node pass to it.
    type Message;

    /// Takes a message. Call [`turn`](Self::turn) afterwards.
    fn receive(&mut self, now: Now, message: Self::Message);

    /// Processes responses, and sends the next requests. Returns the orders for the connections. May block on the
    /// disks of partitions. Call it again after the outputs in `out` were carried out.
    fn turn(&mut self, node: &Node, now: Now, out: &mut Vec<Output>) -> Vec<LinkOrder>;

    /// Processes an event of a connection. Call [`turn`](Self::turn) afterwards.
    fn link_event(&mut self, now: Now, link: LinkId, event: LinkEvent);

    /// When [`turn`](Self::turn) must be called at the latest.
    fn next_deadline(&self) -> Option<Mono>;
}

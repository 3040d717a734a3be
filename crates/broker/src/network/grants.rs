//! The connections whose SASL account can be taken away: that of a user or of a delegation token.

use std::collections::BTreeMap;

use ottla_net::{Peer, Wakers};
use ottla_node::{Grant, Node};
use ottla_types::WallMs;
use parking_lot::Mutex;
use tracing::info;

use super::sasl::Sasl;

/// The grants of the open connections, by the connection's id.
#[derive(Debug, Default)]
pub(crate) struct Grants(Mutex<BTreeMap<u64, (Peer, Grant)>>);

impl Grants {
    /// Records the grant of a connection that has logged in, for the first time or again.
    pub(crate) fn insert(&self, peer: &Peer, grant: &Grant) {
        self.0.lock().insert(peer.id, (peer.clone(), grant.clone()));
    }

    /// Forgets a connection that has ended.
    pub(crate) fn remove(&self, peer: &Peer) {
        self.0.lock().remove(&peer.id);
    }

    /// Closes the connections whose account is gone.
    pub(crate) fn enforce(&self, node: &Node, sasl: &Sasl, wakers: &Wakers, now: WallMs) {
        let mut grants = self.0.lock();
        // Read under the lock, so that no grant is from a later image.
        let image = node.image();
        let withdrawn = grants.extract_if(.., |_, (peer, grant)| {
            let server = sasl.server(&peer.listener);
            server.is_some_and(|it| !grant.holds(&image, &it, now))
        });
        let withdrawn = Vec::from_iter(withdrawn);
        drop(grants);
        for (id, (peer, grant)) in withdrawn {
            wakers.close(id);
            info!(
                "Closing the connection from {} on listener {}: its {grant} is no longer valid.",
                peer.peer, peer.listener
            );
        }
    }
}

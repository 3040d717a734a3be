//! The credentials of the node that serves a console, without their secrets.

use ottla_security::{
    Principal,
    acl::Authorizer,
    sasl::{Client, Mechanism},
};

/// The principals with which a node connects to other nodes. See [`Console::node`](crate::Console::node).
#[derive(Clone, Debug)]
#[must_use]
pub struct NodeIdentity {
    pub(crate) id: i32,
    pub(crate) authorizer: Option<Authorizer>,
    pub(crate) logins: Vec<Login>,
}

/// The nodes at the other end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Peers {
    /// The other brokers, on the inter-broker listener.
    Brokers,
    /// The controllers, on their listener.
    Controllers,
}

#[derive(Clone, Debug)]
pub(crate) struct Login {
    pub(crate) peers: Peers,
    /// `None` if it is unknown.
    pub(crate) principal: Option<Principal>,
    /// Whether the password is stored in the cluster.
    is_scram: bool,
}

impl NodeIdentity {
    /// The node `id`, with the settings of its authorizer if it has one.
    pub const fn new(id: i32, authorizer: Option<Authorizer>) -> Self {
        Self {
            id,
            authorizer,
            logins: Vec::new(),
        }
    }

    /// Declares that the node logs in to `peers` with `client`.
    pub fn login(mut self, peers: Peers, client: &Client) -> Self {
        self.logins.push(Login {
            peers,
            principal: client.user().map(Principal::user),
            is_scram: matches!(client.mechanism(), Mechanism::Scram(_)),
        });
        self
    }

    /// Declares the principal that `peers` see on a listener without SASL; `None` if it is unknown.
    pub fn principal(mut self, peers: Peers, principal: Option<Principal>) -> Self {
        self.logins.push(Login {
            peers,
            principal,
            is_scram: false,
        });
        self
    }

    /// The peers to which the node logs in as the SCRAM user `name`.
    pub(crate) fn peers_of(&self, name: &str) -> Vec<Peers> {
        let is_user =
            |it: &&Login| it.is_scram && it.principal.as_ref().map(Principal::name) == Some(name);
        self.logins
            .iter()
            .filter(is_user)
            .map(|it| it.peers)
            .collect()
    }
}

impl Peers {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Brokers => "the other brokers",
            Self::Controllers => "the controllers",
        }
    }

    /// The badge of a user who logs in to these peers.
    pub(crate) const fn badge(self) -> &'static str {
        match self {
            Self::Brokers => "Inter-broker login",
            Self::Controllers => "Controller login",
        }
    }

    /// The result of these peers refusing the node.
    pub(crate) const fn outage(self) -> &'static str {
        match self {
            Self::Brokers => "replication and transactions stop",
            Self::Controllers => "the broker loses contact with the metadata quorum",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_scram_login_depends_on_a_stored_user() {
        let user = || Some(Principal::user("node"));
        let mut node = NodeIdentity::new(1, None)
            .principal(Peers::Brokers, user())
            .principal(Peers::Controllers, user());
        node.logins[1].is_scram = true;
        assert_eq!(node.peers_of("node"), [Peers::Controllers]);
        assert_eq!(node.peers_of("Node"), []);
    }
}

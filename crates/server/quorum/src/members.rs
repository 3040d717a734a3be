//! Addresses of the quorum members.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::BrokerConfig;
use ottla_interbroker::Address;
use ottla_protocol::messages::VotersRecord;
use ottla_raft::machine::Destination;
use ottla_types::{BrokerId, text::Escaped};

/// Addresses of controllers, learnt from the configuration, the metadata log and the messages of other members.
#[derive(Debug)]
pub(crate) struct Members {
    known: BTreeMap<BrokerId, Address>,
    /// `controller.quorum.bootstrap.servers`, which are asked in turn while no leader is known.
    bootstrap: Vec<Address>,
    tried: usize,
    /// Name of the controller listener.
    listener: String,
}

impl Members {
    pub(crate) fn new(config: &BrokerConfig) -> Self {
        let address = |host: &String, port: u16| Address {
            host: host.clone(),
            port,
        };
        let voters = config.quorum.voters.iter();
        let servers = config.quorum.bootstrap_servers.iter();
        let names = &config.listeners.controller_names;
        Self {
            known: voters
                .map(|voter| (voter.id, address(&voter.host, voter.port)))
                .collect(),
            bootstrap: servers.map(|(host, port)| address(host, *port)).collect(),
            tried: 0,
            listener: names.first().cloned().unwrap_or_default(),
        }
    }

    /// Learns the addresses in a voter set.
    pub(crate) fn learn_voters(&mut self, voters: &VotersRecord<'_>) {
        for voter in &voters.voters {
            let of_name = voter.endpoints.iter().find(|it| it.name == self.listener);
            if let Some(endpoint) = of_name.or_else(|| voter.endpoints.first()) {
                let address = Address {
                    host: endpoint.host.to_string(),
                    port: endpoint.port,
                };
                self.learn(BrokerId(voter.voter_id), address);
            }
        }
    }

    /// Learns the address of a member from a message.
    pub(crate) fn learn(&mut self, id: BrokerId, address: Address) {
        if id >= BrokerId(0) && !address.host.is_empty() {
            self.known.insert(id, address);
        }
    }

    /// Name of the controller listener.
    pub(crate) fn listener(&self) -> &str {
        &self.listener
    }

    /// The address of the controller listener among the endpoints (name, host, port) of a node.
    pub(crate) fn address_in(&self, endpoints: &[(String, String, u16)]) -> Option<Address> {
        let mut endpoints = endpoints.iter();
        let (_, host, port) = endpoints.find(|(name, ..)| *name == self.listener)?;
        Some(Address {
            host: host.clone(),
            port: *port,
        })
    }

    /// All known addresses, for a log line.
    pub(crate) fn describe(&self) -> String {
        let all: BTreeSet<_> = self.known.values().chain(&self.bootstrap).collect();
        let text = |it: &Address| format!("{}:{}", Escaped(&it.host), it.port);
        all.into_iter().map(text).collect::<Vec<_>>().join(", ")
    }

    pub(crate) fn address_of(&self, id: BrokerId) -> Option<&Address> {
        self.known.get(&id)
    }

    /// The address for a destination; `None` if it is not known.
    pub(crate) fn find(&mut self, to: Destination) -> Option<Address> {
        match to {
            Destination::Node(id) => self.known.get(&id).cloned(),
            Destination::Bootstrap => {
                self.tried = self.tried.wrapping_add(1);
                let place = self.tried.checked_rem(self.bootstrap.len())?;
                self.bootstrap.get(place).cloned()
            }
        }
    }
}

//! All groups of fetchers, for a program that drives them on one thread.

use std::collections::BTreeMap;

use ottla_config::BrokerConfig;
use ottla_interbroker::{LinkEvent, LinkId, LinkOrder};
use ottla_types::{Mono, Now};

use super::{FetcherGroup, LINKS_PER_GROUP};
use crate::{
    node::Node,
    partitions::Output,
    peers::{Messenger, PeerClient},
};

/// The fetchers of one broker. A turn appends to all log directories, so it waits for the slowest disk.
#[derive(Debug)]
pub struct ReplicaFetchers {
    config: Box<BrokerConfig>,
    groups: BTreeMap<usize, FetcherGroup>,
}

impl ReplicaFetchers {
    /// Creates the fetchers, without partitions.
    #[must_use]
    pub fn new(config: &BrokerConfig) -> Self {
        Self {
            config: Box::new(config.clone()),
            groups: BTreeMap::new(),
        }
    }

    /// Whether a connection belongs to the fetchers.
    #[must_use]
    pub const fn owns(link: LinkId) -> bool {
        link.0 >= LINKS_PER_GROUP && !Messenger::owns(link)
    }
}

impl PeerClient for ReplicaFetchers {
    /// The partitions to fetch may have changed.
    type Message = ();

    fn receive(&mut self, _: Now, (): ()) {}

    /// Appends the fetched records, so it blocks on the disks of the partitions.
    fn turn(&mut self, node: &Node, now: Now, out: &mut Vec<Output>) -> Vec<LinkOrder> {
        let (mut due, mut orders) = (node.take_due_fetchers(), Vec::new());
        due.extend(self.groups.keys());
        while let Some(id) = due.pop_first() {
            let group = self
                .groups
                .entry(id)
                .or_insert_with(|| FetcherGroup::new(&self.config, id));
            orders.extend(group.turn(node, now, out));
            // The group may have passed partitions on.
            due.extend(node.take_due_fetchers());
        }
        orders
    }

    fn link_event(&mut self, now: Now, link: LinkId, event: LinkEvent) {
        if let Some(group) = FetcherGroup::of_link(link).and_then(|id| self.groups.get_mut(&id)) {
            group.link_event(now, link, event);
        }
    }

    fn next_deadline(&self) -> Option<Mono> {
        self.groups
            .values()
            .filter_map(PeerClient::next_deadline)
            .min()
    }
}

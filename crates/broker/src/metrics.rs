//! Collects the metrics of a node for a scrape.

use std::sync::{Arc, OnceLock, Weak};

use ottla_metrics::{Scrape, catalog::replicas};
use ottla_node::Node;

/// A handle to the metrics of a node. Cheap to clone, and does not keep the node alive.
#[derive(Clone, Debug, Default)]
pub struct NodeMetrics(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    node: OnceLock<Weak<Node>>,
}

impl NodeMetrics {
    pub(crate) fn attach(&self, node: &Arc<Node>) {
        self.0.node.get_or_init(|| Arc::downgrade(node));
    }

    /// Adds the metrics of the node to `scrape`, without those of the process. A node that is
    /// still starting has only some of them.
    ///
    /// The time is linear in the number of partitions, and the call may wait for locks: in
    /// asynchronous code, run it on a blocking thread.
    pub fn collect(&self, scrape: &mut Scrape) {
        if let Some(node) = self.0.node.get().and_then(Weak::upgrade) {
            scrape.set(&replicas::PARTITION_COUNT, node.all_partitions().len());
        }
    }
}

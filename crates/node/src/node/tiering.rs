//! The entry points of tiered storage.

use std::sync::Arc;

use ottla_tiering::StoreReply;
use ottla_types::Now;

use crate::{
    node::Node,
    partitions::Output,
    remote::{RemoteLogs, RemoteStore, TieringStatus},
};

impl Node {
    /// Sets the object store of a node whose configuration enables tiered storage. Call it before the first image is
    /// published; only the first call has an effect. A node without a store does not host tiered topics.
    pub fn set_remote_store(&self, store: Arc<dyn RemoteStore>) {
        self.remote.set_store(store);
    }

    /// Processes the reply to a call that [`RemoteStore::submit`] has got. Never blocks.
    pub fn store_replied(&self, now: Now, reply: StoreReply, out: &mut Vec<Output>) {
        self.remote.replied(now.mono, reply, out);
    }

    /// The state of tiered storage; `None` if it is off.
    #[must_use]
    pub fn tiering_status(&self, now: Now) -> Option<TieringStatus> {
        let is_on = self.context.serves_tiering();
        is_on.then(|| self.remote.status(now.mono))
    }

    pub(crate) const fn remote(&self) -> &Arc<RemoteLogs> {
        &self.remote
    }
}

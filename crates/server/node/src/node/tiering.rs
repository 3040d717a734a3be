//! The entry points of tiered storage.

use std::sync::Arc;

use ottla_tiering::StoreReply;
use ottla_types::{Now, PartitionIndex, TopicId, Uuid};

use crate::{
    node::Node,
    partitions::Output,
    remote::{BucketUse, Event, RemoteLogs, RemoteStore, TieringStatus},
};

impl Node {
    /// Sets the object store of a node whose configuration enables tiered storage. Call it before the first image is
    /// published; only the first call has an effect. A node without a store does not host tiered topics.
    pub fn set_remote_store(&self, store: Arc<dyn RemoteStore>) {
        self.remote.set_store(store);
    }

    /// Processes the reply to a call that [`RemoteStore::submit`] has got. Never blocks.
    pub fn store_replied(&self, now: Now, reply: StoreReply, out: &mut Vec<Output>) {
        if self.remote.replied(now.mono, reply, out) {
            self.partitions.fetcher_routes().wake_all_fetchers(out);
        }
    }

    /// The state of tiered storage; `None` if it is off.
    #[must_use]
    pub fn tiering_status(&self, now: Now) -> Option<TieringStatus> {
        let is_on = self.context.serves_tiering();
        is_on.then(|| self.remote.status(now.mono))
    }

    /// The cluster's use of a bucket so far; `None` until enough of the catalogue is read.
    #[must_use]
    pub fn bucket_use(&self) -> Option<BucketUse> {
        self.remote.bucket_use()
    }

    /// Whether the catalogue lists a remote segment as finished, or its part for this partition cannot be read.
    #[must_use]
    pub fn may_read_segment(&self, partition: (TopicId, PartitionIndex), segment: Uuid) -> bool {
        self.remote.may_read(partition, segment)
    }

    /// Asks the controller to set `ottla.tiering.bucket.id`. A refusal is logged.
    pub fn record_bucket_id(&self, id: String, out: &mut Vec<Output>) {
        self.remote.notify(Event::BucketId(id), out);
    }

    /// Notes why the store's location is not the cluster's bucket, or that it is.
    pub fn report_bucket(&self, now: Now, problem: Option<String>) {
        self.remote.report_bucket(now.mono, problem);
    }

    pub(crate) const fn remote(&self) -> &Arc<RemoteLogs> {
        &self.remote
    }
}

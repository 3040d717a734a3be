//! [`RemoteLogs`]: the state of tiered storage that requests and background work share.
//!
//! Responsible for the catalogue, the calls to the store, and the reads of clients. `peers/remote_logs.rs` fills the
//! catalogue, and decides uploads and deletions.
//!
//! R1  an offset from the log start on never gets `OFFSET_OUT_OF_RANGE`: a gap in the catalogue or a failure of the
//!     store gives a retriable error
//! R2  no lock is held while the store works, and the memory of reads is bounded
//!
//! Locks, outermost first: `catalogue`, `reads`, `calls`.

mod backup;
mod bucket;
mod calls;
mod catalogue;
mod events;
mod offsets;
mod reads;
mod records;
mod status;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::{Arc, OnceLock, atomic::AtomicU64},
    time::Duration,
};

use ottla_metadata::{Image, deleted, state::Topic};
use ottla_tiering::{StoreCall, StoreReply, StoreRequest};
use ottla_types::{Mono, PartitionIndex, TopicId};
use parking_lot::{Mutex, RwLock};
use tracing::error;

use self::{
    bucket::BucketState,
    calls::{CallKind, Calls},
    reads::Reads,
};
use crate::{
    context::NodeContext,
    messages::Message,
    partitions::{Output, is_tiered, is_tiering_abandoned},
};

pub use bucket::BucketUse;
pub(crate) use catalogue::{SharedCatalogue, history_of, uploaded_end};
pub(crate) use events::{Event, Sealed};
pub(crate) use reads::throttle_of;
pub(crate) use records::{RemoteError, RemoteRead, RemoteRecords};
pub use status::{RemoteCounts, TieredPartition, TieringStatus};

/// Id of a partition.
pub(crate) type PartitionId = (TopicId, PartitionIndex);

/// Runs the calls to the object store, for the program that runs a [`Node`](crate::Node).
pub trait RemoteStore: fmt::Debug + Send + Sync {
    /// Starts a call, whose reply must reach [`Node::store_replied`](crate::Node::store_replied). Must not block, and
    /// must not call the node on this thread.
    fn submit(&self, call: StoreCall);
}

#[derive(Debug)]
pub(crate) struct RemoteLogs {
    context: Arc<NodeContext>,
    store: OnceLock<Arc<dyn RemoteStore>>,
    catalogue: RwLock<SharedCatalogue>,
    reads: Mutex<Reads>,
    calls: Mutex<Calls>,
    bucket: Mutex<BucketState>,
    /// The number of questions that writers of the backup have asked about remote segments.
    backup_questions: AtomicU64,
    /// Events for the background work, which the messenger runs.
    events: Mutex<Vec<Event>>,
    /// The replies for the replica fetchers.
    follower_replies: Mutex<Vec<StoreReply>>,
    /// The state of each tiered replica after its last step.
    reports: Mutex<BTreeMap<PartitionId, TieredPartition>>,
}

impl RemoteLogs {
    pub(crate) fn new(context: Arc<NodeContext>) -> Self {
        Self {
            reads: Mutex::new(Reads::new(context.static_config().tiering())),
            context,
            store: OnceLock::new(),
            catalogue: RwLock::default(),
            calls: Mutex::default(),
            bucket: Mutex::default(),
            backup_questions: AtomicU64::new(0),
            events: Mutex::default(),
            follower_replies: Mutex::default(),
            reports: Mutex::default(),
        }
    }

    /// Turns tiered storage on, if the configuration enables it.
    pub(crate) fn set_store(&self, store: Arc<dyn RemoteStore>) {
        if self.context.static_config().tiering().is_enabled {
            self.store.get_or_init(|| store);
            self.context.serve_tiering();
        }
    }

    pub(crate) const fn catalogue(&self) -> &RwLock<SharedCatalogue> {
        &self.catalogue
    }

    /// Starts a call to the store, and returns its id.
    pub(crate) fn submit(&self, now: Mono, request: StoreRequest) -> u64 {
        let id = self.calls.lock().begin(now, &request);
        self.start_call(id, request)
    }

    /// Like [`Self::submit`], for a follower that starts after the uploaded records. Returns `None` if the followers have too many
    /// unanswered calls. Those older than `patience` do not count.
    pub(crate) fn submit_for_follower(
        &self,
        now: Mono,
        request: StoreRequest,
        patience: Duration,
    ) -> Option<u64> {
        let mut calls = self.calls.lock();
        if calls.count_for_followers(now, patience)
            >= self.context.config().tiering().max_follower_tasks
        {
            return None;
        }
        let id = match &request {
            StoreRequest::Check(segment) => calls.begin_as(now, CallKind::Skip, Some(segment)),
            request => calls.begin(now, request),
        };
        drop(calls);
        Some(self.start_call(id, request))
    }

    fn start_call(&self, id: u64, request: StoreRequest) -> u64 {
        match self.store.get() {
            Some(store) => store.submit(StoreCall::new(id, request)),
            None => error!("A node without an object store has called it. This is a bug."),
        }
        id
    }

    /// Passes a reply of the store to the part that waits for it. Returns whether the fetchers must be woken.
    pub(crate) fn replied(&self, now: Mono, reply: StoreReply, out: &mut Vec<Output>) -> bool {
        let kind = self.calls.lock().end(now, &reply);
        match kind {
            Some(CallKind::Read) => self.read_finished(now, reply, out),
            Some(CallKind::Indexes | CallKind::Skip) => {
                self.follower_replies.lock().push(reply);
                return true;
            }
            Some(_) => self.notify(Event::Replied(reply), out),
            None => error!("The object store has replied to an unknown call. This is a bug."),
        }
        false
    }

    /// Passes an event to the background work.
    pub(crate) fn notify(&self, event: Event, out: &mut Vec<Output>) {
        if self.context.serves_tiering() {
            self.events.lock().push(event);
            out.push(Output::Message(Message::remote_events()));
        }
    }

    /// Tells the janitor of the tiered topics that `image` has removed without a note.
    pub(crate) fn note_removed(
        &self,
        old: &Image,
        image: &Image,
        removed: &[Arc<Topic>],
        out: &mut Vec<Output>,
    ) {
        for topic in removed {
            let was_tiered = is_tiered(old, &topic.name) || is_tiering_abandoned(old, &topic.name);
            if was_tiered
                && image.topics().by_id(topic.id).is_none()
                && !deleted::has_note(image, topic.id)
            {
                self.notify(Event::TopicRemoved(topic.id), out);
            }
        }
    }

    pub(crate) fn take_events(&self) -> Vec<Event> {
        std::mem::take(&mut self.events.lock())
    }

    /// Takes the replies to these calls of followers, and removes their ids from the set.
    pub(crate) fn take_follower_replies(&self, calls: &mut BTreeSet<u64>) -> Vec<StoreReply> {
        let mut replies = self.follower_replies.lock();
        replies.extract_if(.., |it| calls.remove(&it.id)).collect()
    }
}

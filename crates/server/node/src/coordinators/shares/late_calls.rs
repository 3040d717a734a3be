//! Keeps late InitializeShareGroupState and DeleteShareGroupState requests from undoing later ones.
//!
//! A request can arrive long after its sender has given up, for example after a network partition or a pause of this
//! process. Epochs cannot fence it: a deletion has none, and a deleted state keeps none. But a broker has one
//! unanswered request per share partition, and closes the connection when it gives up. So a request was sent after
//! the last use of its state if its connection
//!
//! - has made that use,
//! - has sent its first request after that use, or
//! - has had a request for the share partition refused since that use.
//!
//! Any other request is refused with a retriable error. A sender that still waits repeats it, and then meets the
//! third condition. A use is an initialization, a deletion, or the read by a leader.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use ottla_shares::{Request, SharePartitionKey};
use ottla_types::Mono;

/// The interval at which the uses are forgotten, to free the memory for deleted states.
const RESET_INTERVAL: Duration = Duration::from_secs(600);

/// The highest id of the connections that have sent ApiVersions, which is the first request of a broker.
#[derive(Clone, Debug, Default)]
pub(crate) struct NewestConnection(Arc<AtomicU64>);

impl NewestConnection {
    pub(crate) fn note(&self, connection: u64) {
        self.0.fetch_max(connection, Ordering::SeqCst);
    }

    fn get(&self) -> u64 {
        self.0.load(Ordering::SeqCst)
    }
}

/// The last use of a state.
#[derive(Debug)]
struct LastUse {
    /// The newest connection at that time.
    newest: u64,
    /// Connections whose next request is known to be sent after it.
    current: Vec<u64>,
}

/// Decides for one share coordinator whether requests may be late.
#[derive(Debug)]
pub(super) struct LateCalls {
    newest: NewestConnection,
    uses: BTreeMap<SharePartitionKey, LastUse>,
    /// The newest connection at the last reset, which counts as a use of all states.
    newest_at_reset: u64,
    next_reset: Mono,
}

impl LateCalls {
    pub(super) const fn new(newest: NewestConnection) -> Self {
        Self {
            newest,
            uses: BTreeMap::new(),
            newest_at_reset: 0,
            next_reset: Mono(u64::MAX),
        }
    }

    /// Assumes that all states were used just now. To be called after the load, since the uses at earlier
    /// coordinators are unknown.
    pub(super) fn reset(&mut self, now: Mono) {
        self.uses.clear();
        self.newest_at_reset = self.newest.get();
        self.next_reset = now + RESET_INTERVAL;
    }

    /// Whether a request may be handled. If not, it must be refused with a retriable error.
    pub(super) fn admit(&mut self, now: Mono, connection: u64, request: &Request) -> bool {
        if now >= self.next_reset {
            self.reset(now);
        }
        let may_undo = match request {
            Request::Initialize { .. } | Request::Delete { .. } => true,
            Request::Read { .. } => false,
            // The state epoch fences late writes.
            Request::Write { .. } | Request::Summary { .. } => return true,
        };
        let last = self.uses.entry(request.key().clone()).or_insert(LastUse {
            newest: self.newest_at_reset,
            current: Vec::new(),
        });
        if may_undo && connection <= last.newest && !last.current.contains(&connection) {
            last.current.push(connection);
            return false;
        }
        *last = LastUse {
            newest: self.newest.get(),
            current: vec![connection],
        };
        true
    }
}

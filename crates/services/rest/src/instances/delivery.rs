//! The last response of an instance, until it counts as received (H3).
//!
//! HTTP has no acknowledgement, and the API has no position in its requests. A connection can prove that a response was lost, but only
//! an explicit commit proves that one has arrived.

use std::{collections::BTreeMap, ops::Range, time::Duration};

use ottla_client::TopicPartition;
use ottla_http::receipt::Delivery;
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};

/// The wait for a write to end. A client's next request can arrive just before the connection reports that.
const WRITE_PATIENCE: Duration = Duration::from_secs(1);
/// The wait for the reset of a connection, which the client's next connection can overtake.
const RESET_PATIENCE: Duration = Duration::from_millis(25);

/// A response with records that does not count as received yet.
#[derive(Debug)]
pub(super) struct Unconfirmed {
    /// The offsets of its records that no commit has covered. No range is empty.
    pub(super) offsets: BTreeMap<TopicPartition, Range<i64>>,
    pub(super) created: Instant,
    pub(super) reports: watch::Receiver<Delivery>,
}

impl Unconfirmed {
    /// Whether the connection has certainly not delivered the whole response. It waits briefly for the connection's report.
    pub(super) async fn has_failed(&mut self) -> bool {
        for (state, patience) in [
            (Delivery::Writing, WRITE_PATIENCE),
            (Delivery::Written, RESET_PATIENCE),
        ] {
            // Without a change, the present state counts.
            drop(timeout(patience, self.reports.wait_for(|it| *it != state)).await);
        }
        matches!(*self.reports.borrow(), Delivery::Writing | Delivery::Reset)
    }
}

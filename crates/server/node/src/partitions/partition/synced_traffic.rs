//! [`SyncedTraffic`]: whether producers keep waiting for the syncs of a volume.

use std::{
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    time::Duration,
};

use ottla_types::Mono;

/// Writes within this time count as one, such as those of one request.
const MIN_GAP: Duration = Duration::from_millis(20);
/// A series ends after this time without a write.
const MAX_GAP: Duration = Duration::from_millis(500);
/// The length from which a series is steady.
const MIN_WRITES: u64 = 5;

/// The current series of acknowledged synced writes. A hanging disk acknowledges none, so its series ends.
#[derive(Debug, Default)]
pub(super) struct SyncedTraffic {
    /// The time of the last counted write, as [`Mono`].
    last: AtomicU64,
    writes: AtomicU64,
}

impl SyncedTraffic {
    pub(super) fn note(&self, now: Mono) {
        let advance = |last| (now.since(Mono(last)) >= MIN_GAP).then_some(now.0);
        if let Ok(last) = self.last.try_update(Relaxed, Relaxed, advance) {
            if now.since(Mono(last)) >= MAX_GAP {
                self.writes.store(0, Relaxed);
            }
            self.writes.fetch_add(1, Relaxed);
        }
    }

    pub(super) fn is_steady(&self, now: Mono) -> bool {
        self.writes.load(Relaxed) >= MIN_WRITES
            && now.since(Mono(self.last.load(Relaxed))) < MAX_GAP
    }
}

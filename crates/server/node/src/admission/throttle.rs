//! [`Throttle`]: the state of a connection that quotas need.

use std::{
    sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    time::Duration,
};

use ottla_types::Mono;
use parking_lot::Mutex;

/// The longest time for which a connection is muted. The end of a muted connection goes unnoticed, so it would keep its
/// socket for days under a tiny quota.
const LONGEST_MUTE: Duration = Duration::from_secs(600);

/// The quota state of one connection. Only the connection's task uses it.
#[derive(Debug)]
pub(crate) struct Throttle {
    /// Zero if the connection was never throttled.
    muted_until: AtomicU64,
    /// Whether the handlers' time is charged to `client_id`.
    is_timed: AtomicBool,
    /// Client id of the last request that has counted for a request time quota.
    client_id: Mutex<String>,
}

impl Throttle {
    pub(crate) const fn new() -> Self {
        Self {
            muted_until: AtomicU64::new(0),
            is_timed: AtomicBool::new(false),
            client_id: Mutex::new(String::new()),
        }
    }

    pub(crate) fn mute(&self, now: Mono, time: Duration) {
        self.muted_until
            .fetch_max((now + time.min(LONGEST_MUTE)).0, Relaxed);
    }

    /// The end of the muted period, if that is after `now`.
    pub(crate) fn muted_until(&self, now: Mono) -> Option<Mono> {
        Some(Mono(self.muted_until.load(Relaxed))).filter(|until| *until > now)
    }

    /// Sets the client id to which the handlers' time is charged from now on.
    pub(crate) fn time_as(&self, client_id: Option<&str>) {
        self.is_timed.store(client_id.is_some(), Relaxed);
        if let Some(client_id) = client_id {
            client_id.clone_into(&mut self.client_id.lock());
        }
    }

    /// Calls `charge` with the client id that pays for the handlers' time, if there is one.
    pub(crate) fn with_timed_client(&self, charge: impl FnOnce(&str)) {
        if self.is_timed.load(Relaxed) {
            charge(&self.client_id.lock());
        }
    }
}

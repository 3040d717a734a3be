//! Services outside the node on which access decisions depend: their periodic work, and their outages.

use std::{
    fmt,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use ottla_types::WallMs;

/// The time between the node's own requests to a provider that has failed.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// The time without a good response after which a failure counts as lasting. It leaves room for two retries.
const LASTING: Duration = Duration::from_secs(15);

/// An endpoint of an OAuth provider, or OPA.
pub trait Provider: fmt::Debug + Send + Sync {
    /// Whether [`Self::poll`] has work to do. It never waits. After its first call, logins rely on regular further ones.
    fn is_due(&self, now: WallMs) -> bool;

    /// Refreshes keys, or finds out whether a failure has ended. It waits for the provider.
    fn poll(&self, now: WallMs);

    /// The current lasting failure. It never waits.
    fn failure(&self, now: WallMs) -> Option<ProviderFailure>;
}

/// A lasting failure of a [`Provider`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProviderFailure {
    /// The setting or JAAS option with the provider's URL.
    pub setting: &'static str,
    /// The time since the first request that got no good response.
    pub lasted: Duration,
    /// The last error, without secrets.
    pub error: String,
    /// Whether clients are refused. If not, earlier keys are still in use, or OPA's errors allow every action.
    pub refuses_clients: bool,
}

/// The requests to a provider since its last good response.
#[derive(Debug, Default)]
pub struct Outage(Mutex<Option<Unanswered>>);

#[derive(Debug)]
struct Unanswered {
    since: WallMs,
    retried_at: WallMs,
    /// `None` while all requests are still under way.
    error: Option<String>,
}

impl Unanswered {
    const fn new(now: WallMs) -> Self {
        Self {
            since: now,
            retried_at: now,
            error: None,
        }
    }
}

impl Outage {
    /// Records the start of a request, so that one which hangs counts before its time limit.
    pub fn asked(&self, now: WallMs) {
        lock(&self.0).get_or_insert(Unanswered::new(now));
    }

    /// Records a good response. Returns whether it follows a failure.
    pub fn answered(&self) -> bool {
        lock(&self.0).take().is_some_and(|it| it.error.is_some())
    }

    /// Records a failed request. Returns whether it is the first since a good response.
    pub fn failed(&self, error: &str, now: WallMs) -> bool {
        let mut state = lock(&self.0);
        let state = state.get_or_insert(Unanswered::new(now));
        state.error.replace(error.to_owned()).is_none()
    }

    /// Records the start of a request of the node's own.
    pub fn retried(&self, now: WallMs) {
        if let Some(state) = &mut *lock(&self.0) {
            state.retried_at = now;
        }
    }

    /// Whether the node should ask on its own. Clients do not delay that, since their input may cause their failures.
    pub fn is_retry_due(&self, now: WallMs) -> bool {
        lock(&self.0)
            .as_ref()
            .is_some_and(|it| has_passed(RETRY_INTERVAL, it.retried_at, now))
    }

    /// The failure, once it is lasting.
    pub fn failure(
        &self,
        setting: &'static str,
        refuses_clients: bool,
        now: WallMs,
    ) -> Option<ProviderFailure> {
        let state = lock(&self.0);
        let state = state
            .as_ref()
            .filter(|it| has_passed(LASTING, it.since, now))?;
        Some(ProviderFailure {
            setting,
            lasted: distance(state.since, now),
            error: state
                .error
                .as_deref()
                .unwrap_or("a request has no response yet")
                .to_owned(),
            refuses_clients,
        })
    }
}

const fn distance(since: WallMs, now: WallMs) -> Duration {
    Duration::from_millis(now.0.abs_diff(since.0))
}

/// Whether two times are at least `age` apart. The distance counts, so that a clock that is set back stops no refresh.
pub(crate) fn has_passed(age: Duration, since: WallMs, now: WallMs) -> bool {
    distance(since, now) >= age
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

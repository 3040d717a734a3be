//! [`Patience`]: the retries of a bucket whose caller does not repeat failed calls.

use std::time::Duration;

use ottla_tiering::StoreCause;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::{error::StoreResult, keys::random};

const FIRST_DELAY: Duration = Duration::from_millis(200);
const MAX_DELAY: Duration = Duration::from_secs(15);
/// The time after which a request that keeps failing is given up.
const LIMIT: Duration = Duration::from_secs(300);
/// The limit while the store has never answered, since its address may be wrong.
const FIRST_CONTACT_LIMIT: Duration = Duration::from_secs(5);

/// The state of a bucket's retries. All requests share it, so that they do not wait out the same outage one after another.
#[derive(Debug, Default)]
pub(crate) struct Patience(Mutex<Contact>);

#[derive(Debug, Default)]
struct Contact {
    has_answered: bool,
    /// The time since which every request has failed.
    failing_since: Option<Instant>,
}

impl Patience {
    /// Repeats `request` after transient errors, with exponential backoff and jitter.
    pub(crate) async fn run<T, F>(&self, request: impl Fn() -> F) -> StoreResult<T>
    where
        F: Future<Output = StoreResult<T>>,
    {
        let (start, mut delay) = (Instant::now(), FIRST_DELAY);
        loop {
            let error = match request().await {
                Err(error) if error.reason().is_transient() => error,
                answer => {
                    *self.0.lock() = Contact {
                        has_answered: true,
                        failing_since: None,
                    };
                    return answer;
                }
            };
            if !self.allows_retry(start, error.reason()) {
                return Err(error);
            }
            let [jitter] = random::<1>()?;
            tokio::time::sleep(delay * (256 + u32::from(jitter)) / 512).await;
            delay = MAX_DELAY.min(delay * 2);
        }
    }

    fn allows_retry(&self, start: Instant, cause: StoreCause) -> bool {
        let mut contact = self.0.lock();
        contact.has_answered |= cause == StoreCause::Busy;
        let since = start.min(*contact.failing_since.get_or_insert_with(Instant::now));
        let limit = if contact.has_answered {
            LIMIT
        } else {
            FIRST_CONTACT_LIMIT
        };
        since.elapsed() < limit
    }
}

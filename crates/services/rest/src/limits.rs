//! The limited resources of a proxy, and each login's share of them (H4).

use std::{collections::BTreeMap, sync::Arc};

use ottla_client::ResponseMemory;
use ottla_types::Saturate;
use parking_lot::Mutex;
use tokio::{
    runtime::{Handle, RuntimeFlavor},
    sync::Semaphore,
};

use crate::{
    Settings,
    error::{Refusal, Result, refusal},
};

/// The most instances, and the most streams. Each has connections to brokers, and holds about one fetch from each.
const MAX_READERS: usize = 1000;
/// The size of all request bodies in memory, and separately that of all responses.
const BUFFERED_BYTES: usize = 256 << 20;
/// The size up to which a request is small. Large requests can neither use up its memory, nor make it wait for a conversion.
pub(crate) const SMALL_BYTES: usize = 64 << 10;
/// The number of small requests, and of large ones, whose records are converted at once. A conversion takes several times the record's size.
const SMALL_CONVERSIONS: usize = 4;
const LARGE_CONVERSIONS: usize = 2;
/// The number of logins that it takes to use up a resource.
const SHARES: usize = 4;

/// The name under which the use of resources is counted. `None` if callers do not log in.
pub(crate) type Account = Option<Arc<str>>;

/// All limited resources.
#[derive(Debug)]
pub(crate) struct Limits {
    pub(crate) instances: Arc<Pool>,
    /// Event streams, streams of records to produce, and running reads by offset.
    pub(crate) streams: Arc<Pool>,
    pub(crate) request_bytes: Arc<Pool>,
    /// Separate from the requests, so that readers which have stopped reading do not keep others from producing.
    pub(crate) response_bytes: Arc<Pool>,
    /// The largest record that is read. Its text fits into a login's share of the responses.
    pub(crate) record_bytes: usize,
    /// The fetched batches of all readers. A reader waits for room, since the size of a fetch is not known in advance.
    pub(crate) fetched_bytes: ResponseMemory,
    small_conversions: Semaphore,
    large_conversions: Semaphore,
}

impl Limits {
    pub(crate) fn new(settings: &Settings) -> Self {
        let readers = (settings.connections / 2).clamp(SHARES, MAX_READERS);
        // A share has room for the largest body together with its decoded records.
        let bytes = BUFFERED_BYTES.max(settings.max_body_bytes.saturating_mul(4 * SHARES));
        Self {
            instances: Pool::new("consumer instances", readers),
            streams: Pool::new("streams and reads by offset", readers),
            request_bytes: Pool::new("bytes of unanswered requests", bytes),
            response_bytes: Pool::new("bytes of unread responses", bytes),
            record_bytes: bytes / (4 * SHARES),
            fetched_bytes: ResponseMemory::new((bytes / 4).saturate()),
            small_conversions: Semaphore::new(SMALL_CONVERSIONS),
            large_conversions: Semaphore::new(LARGE_CONVERSIONS),
        }
    }

    /// Waits for its turn, and runs `work` on `bytes` of JSON without holding up other requests.
    pub(crate) async fn convert<T>(&self, bytes: usize, work: impl FnOnce() -> T) -> T {
        let turns = match bytes {
            ..=SMALL_BYTES => &self.small_conversions,
            _ => &self.large_conversions,
        };
        // The semaphores are never closed.
        let _turn = turns.acquire().await;
        match Handle::current().runtime_flavor() {
            RuntimeFlavor::MultiThread => tokio::task::block_in_place(work),
            _ => work(),
        }
    }
}

/// A limited resource.
#[derive(Debug)]
pub(crate) struct Pool {
    unit: &'static str,
    pub(crate) limit: usize,
    usage: Mutex<Usage>,
}

#[derive(Debug, Default)]
struct Usage {
    total: usize,
    by_account: BTreeMap<Arc<str>, usize>,
    by_topic: BTreeMap<(Account, Arc<str>), usize>,
}

/// Takes `amount` off the count of `key`, and forgets a count of 0.
fn reduce<K: Ord>(counts: &mut BTreeMap<K, usize>, key: &K, amount: usize) {
    if let Some(count) = counts.get_mut(key) {
        *count -= amount;
        if *count == 0 {
            counts.remove(key);
        }
    }
}

impl Pool {
    fn new(unit: &'static str, limit: usize) -> Arc<Self> {
        Arc::new(Self {
            unit,
            limit,
            usage: Mutex::default(),
        })
    }

    pub(crate) fn used(&self) -> usize {
        self.usage.lock().total
    }

    /// Takes `amount` for `account`, or refuses at once.
    pub(crate) fn claim(self: &Arc<Self>, account: &Account, amount: usize) -> Result<Claim> {
        let mut claim = Claim {
            pool: Arc::clone(self),
            account: account.clone(),
            topic: None,
            amount: 0,
        };
        claim.grow(amount)?;
        Ok(claim)
    }

    /// An empty claim for a request that writes to `topic`.
    ///
    /// The claim grows beyond [`SMALL_BYTES`] only while the topic's other requests have less than is free. So requests that wait for an offline
    /// topic leave room for the other topics.
    pub(crate) fn claim_for_topic(self: &Arc<Self>, account: &Account, topic: &str) -> Claim {
        Claim {
            pool: Arc::clone(self),
            account: account.clone(),
            topic: Some((account.clone(), topic.into())),
            amount: 0,
        }
    }

    fn exhausted(&self, owner: &str, limit: usize) -> Refusal {
        refusal!(
            TOO_MANY,
            "{owner} has reached its limit of {limit} {}",
            self.unit
        )
    }
}

/// A part of a [`Pool`], which is returned when this is dropped.
#[derive(Debug)]
pub(crate) struct Claim {
    pool: Arc<Pool>,
    account: Account,
    topic: Option<(Account, Arc<str>)>,
    amount: usize,
}

impl Claim {
    pub(crate) fn grow(&mut self, amount: usize) -> Result<()> {
        if amount == 0 {
            return Ok(());
        }
        let (pool, mut usage) = (&self.pool, self.pool.usage.lock());
        if amount > pool.limit - usage.total {
            return Err(pool.exhausted("The proxy", pool.limit));
        }
        let mut free = pool.limit - usage.total;
        if let Some(account) = &self.account {
            free = free.min(pool.limit / SHARES - usage.by_account.get(account).unwrap_or(&0));
            if amount > free {
                return Err(pool.exhausted("This login", pool.limit / SHARES));
            }
        }
        if let Some(key @ (_, topic)) = &self.topic {
            let others = usage.by_topic.get(key).unwrap_or(&0) - self.amount;
            if others > free && self.amount + amount > SMALL_BYTES {
                return Err(refusal!(
                    TOO_MANY,
                    "Topic {topic} has used up its share of the {}",
                    pool.unit
                ));
            }
            *usage.by_topic.entry(key.clone()).or_default() += amount;
        }
        if let Some(account) = &self.account {
            *usage.by_account.entry(Arc::clone(account)).or_default() += amount;
        }
        usage.total += amount;
        self.amount += amount;
        Ok(())
    }

    pub(crate) fn resize(&mut self, amount: usize) -> Result<()> {
        self.release(self.amount.saturating_sub(amount));
        self.grow(amount - self.amount)
    }

    /// Whether more than half of the pool, or of the login's share, is in use.
    pub(crate) fn is_scarce(&self) -> bool {
        let usage = self.pool.usage.lock();
        let own = self
            .account
            .as_ref()
            .and_then(|it| usage.by_account.get(it));
        usage.total > self.pool.limit / 2
            || own.is_some_and(|it| *it > self.pool.limit / SHARES / 2)
    }

    pub(crate) const fn amount(&self) -> usize {
        self.amount
    }

    pub(crate) fn clear(&mut self) {
        self.release(self.amount);
    }

    fn release(&mut self, amount: usize) {
        if amount == 0 {
            return;
        }
        let mut usage = self.pool.usage.lock();
        usage.total -= amount;
        self.amount -= amount;
        if let Some(account) = &self.account {
            reduce(&mut usage.by_account, account, amount);
        }
        if let Some(topic) = &self.topic {
            reduce(&mut usage.by_topic, topic, amount);
        }
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        self.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::code;

    #[test]
    fn a_login_gets_only_its_share_and_claims_are_returned() {
        let pool = Pool::new("things", 8);
        let [alice, bob] = ["alice", "bob"].map(|it| Some(it.into()));
        let mut first = pool.claim(&alice, 2).unwrap();
        let refusal = pool.claim(&alice, 1).unwrap_err();
        assert_eq!(
            refusal.message,
            "This login has reached its limit of 2 things"
        );
        let others = (pool.claim(&bob, 2).unwrap(), pool.claim(&None, 4).unwrap());
        assert_eq!(pool.claim(&None, 1).unwrap_err().code, code::TOO_MANY);
        first.resize(1).unwrap();
        assert!(pool.claim(&alice, 1).is_ok());
        drop((first, others));
        assert!(pool.used() == 0 && pool.usage.lock().by_account.is_empty());
    }

    #[test]
    fn the_large_requests_of_one_topic_leave_room_for_all_others() {
        let pool = Pool::new("bytes", 16 << 20);
        let take = |topic, amount| {
            let mut claim = pool.claim_for_topic(&None, topic);
            claim.grow(amount).map(|()| claim)
        };
        let waiting = Vec::from_iter(std::iter::from_fn(|| take("offline", 1 << 20).ok()));
        assert_eq!(waiting.len(), 9);
        assert!(take("healthy", 6 << 20).is_ok() && take("offline", SMALL_BYTES).is_ok());
        drop(waiting);
        assert!(pool.usage.lock().by_topic.is_empty());
    }
}

//! The limited resources of a proxy, and each login's share of them (H4).

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;

use crate::{
    Settings,
    error::{Refusal, Result, refusal},
};

/// The most instances, and the most streams. Each has connections to brokers, and holds about one fetch from each.
const MAX_READERS: usize = 1000;
/// The size of all request bodies in memory, and separately that of all responses.
const BUFFERED_BYTES: usize = 256 << 20;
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
            amount: 0,
        };
        claim.grow(amount)?;
        Ok(claim)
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
        if let Some(account) = &self.account {
            let own = usage.by_account.get(account).unwrap_or(&0) + amount;
            if own > pool.limit / SHARES {
                return Err(pool.exhausted("This login", pool.limit / SHARES));
            }
            usage.by_account.insert(Arc::clone(account), own);
        }
        usage.total += amount;
        self.amount += amount;
        Ok(())
    }

    pub(crate) fn resize(&mut self, amount: usize) -> Result<()> {
        self.release(self.amount.saturating_sub(amount));
        self.grow(amount - self.amount)
    }

    fn release(&mut self, amount: usize) {
        if amount == 0 {
            return;
        }
        let mut usage = self.pool.usage.lock();
        usage.total -= amount;
        self.amount -= amount;
        if let Some(account) = &self.account
            && let Some(own) = usage.by_account.get_mut(account)
        {
            *own -= amount;
            if *own == 0 {
                usage.by_account.remove(account);
            }
        }
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        self.release(self.amount);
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
}

//! [`Quotas`]: the client quotas of the metadata image, and the usage of this node's clients.
//!
//! Q1  while no quota is set, a request costs loads of flags, and no lock, allocation or clock read
//! Q2  a throttled request mutes its connection, so quotas hold against clients that ignore the throttle time

mod connections;

use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use ottla_config::BrokerConfig;
use ottla_metadata::state::{ClientQuotas, QuotaEntity};
use ottla_security::quota::{Client, Limiter, Limits, Name, Rate, TokenBucket, Usage, Window};
use ottla_types::{Mono, Saturate};
use parking_lot::Mutex;

use self::connections::ConnectionRates;

/// All quotas of a node.
#[derive(Debug)]
pub(crate) struct Quotas {
    /// Whether any quota for a user or client id is set.
    is_any_set: AtomicBool,
    /// Bytes per second.
    pub(crate) produce: Quota<Rate>,
    /// Bytes per second.
    pub(crate) fetch: Quota<Rate>,
    /// Percent of a thread.
    pub(crate) request_time: Quota<Rate>,
    /// Partitions per second.
    pub(crate) mutations: Quota<TokenBucket>,
    pub(crate) connections: ConnectionRates,
}

impl Quotas {
    pub(crate) fn new(config: &BrokerConfig, seed: u64) -> Self {
        let window = |samples: i32, seconds: i32| {
            Window::new(samples.saturate(), Duration::from_secs(seconds.saturate()))
        };
        let windows = &config.quotas;
        let of_rates = window(windows.samples, windows.sample_seconds);
        let of_mutations = window(
            windows.controller_samples,
            windows.controller_sample_seconds,
        );
        Self {
            is_any_set: AtomicBool::new(false),
            produce: Quota::new(of_rates, seed),
            fetch: Quota::new(of_rates, seed),
            request_time: Quota::new(of_rates, seed),
            mutations: Quota::new(of_mutations, seed),
            connections: ConnectionRates::new(of_rates, seed),
        }
    }

    pub(crate) fn is_any_set(&self) -> bool {
        self.is_any_set.load(Ordering::Relaxed)
    }

    /// Applies the quotas of a new image.
    pub(crate) fn follow(&self, stored: &ClientQuotas) {
        let limits = |key| limits_of(stored, key);
        let are_set = [
            self.produce.set(limits("producer_byte_rate")),
            self.fetch.set(limits("consumer_byte_rate")),
            self.request_time.set(limits("request_percentage")),
            self.mutations.set(limits("controller_mutation_rate")),
        ];
        self.is_any_set
            .store(are_set.contains(&true), Ordering::Relaxed);
        self.connections.follow(stored);
    }
}

/// The quotas of users and client ids under one key.
fn limits_of(stored: &ClientQuotas, key: &str) -> Limits {
    let mut limits = Limits::default();
    for (entity, values) in stored.iter() {
        let (user, client_id) = (name_in(entity, "user"), name_in(entity, "client-id"));
        if let Some(quota) = values.get(key)
            && (user, client_id) != (Name::Absent, Name::Absent)
        {
            limits.set(user, client_id, *quota);
        }
    }
    limits
}

fn name_in<'e>(entity: &'e QuotaEntity, entity_type: &str) -> Name<'e> {
    match entity.get(entity_type) {
        Some(Some(name)) => Name::Exact(name),
        Some(None) => Name::Default,
        None => Name::Absent,
    }
}

/// The recent usage of the clients that share a quota.
#[derive(Clone, Debug, PartialEq)]
pub struct QuotaUsage {
    /// The user; empty if the quota is not per user.
    pub user: String,
    /// The client id; empty if the quota is not per client id.
    pub client_id: String,
    /// The rate, in the unit of the quota.
    pub per_second: f64,
    /// The mean throttle time of the throttled requests.
    pub throttle: Duration,
}

/// One kind of quota.
#[derive(Debug)]
pub(crate) struct Quota<U> {
    is_set: AtomicBool,
    limiter: Mutex<Limiter<U>>,
}

impl<U: Usage> Quota<U> {
    fn new(window: Window, seed: u64) -> Self {
        Self {
            is_set: AtomicBool::new(false),
            limiter: Mutex::new(Limiter::new(window, seed)),
        }
    }

    /// Replaces the limits. Returns whether there are any.
    fn set(&self, limits: Limits) -> bool {
        let is_set = !limits.is_empty();
        self.limiter.lock().set_limits(limits);
        self.is_set.store(is_set, Ordering::Relaxed);
        is_set
    }

    /// Calls `action` with the usage, the window and the quota of a client. `None` if it has no quota.
    pub(crate) fn with<T>(
        &self,
        now: Mono,
        client: Client<'_>,
        action: impl FnOnce(&mut U, Window, f64) -> T,
    ) -> Option<T> {
        if !self.is_set.load(Ordering::Relaxed) {
            return None;
        }
        let mut limiter = self.limiter.lock();
        let window = limiter.window();
        let (quota, usage) = limiter.bucket(now, client)?;
        Some(action(usage, window, quota))
    }
}

impl Quota<Rate> {
    /// Records the usage of a client, and returns its throttle time.
    pub(crate) fn charge(&self, now: Mono, client: Client<'_>, amount: f64) -> Duration {
        let throttle = self.with(now, client, |rate, window, quota| {
            rate.record(now, window, amount);
            let throttle = rate.throttle(now, window, quota, 0.0);
            rate.note_throttle(throttle);
            throttle
        });
        throttle.unwrap_or_default()
    }

    /// Records usage that throttles only the client's next request.
    pub(crate) fn record(&self, now: Mono, client: Client<'_>, amount: f64) {
        self.with(now, client, |rate, window, _| {
            rate.record(now, window, amount)
        });
    }

    /// The usage of the clients that were active in the window.
    pub(crate) fn usage(&self, now: Mono) -> Vec<QuotaUsage> {
        let limiter = self.limiter.lock();
        let window = limiter.window();
        let active = limiter
            .named()
            .filter(|(.., rate)| !rate.is_idle(now, window));
        let usage = active.map(|(user, client_id, rate)| QuotaUsage {
            user: user.to_owned(),
            client_id: client_id.to_owned(),
            per_second: rate.per_second(now, window),
            throttle: rate.mean_throttle(now, window),
        });
        usage.collect()
    }
}

//! The counters of a proxy.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};

use axum::http::StatusCode;
use ottla_metrics::{Scrape, catalog::rest};
use parking_lot::Mutex;

use crate::limits::Limits;

#[derive(Debug, Default)]
pub(crate) struct Counter(AtomicUsize);

impl Counter {
    pub(crate) fn add(&self, count: usize) {
        self.0.fetch_add(count, Relaxed);
    }
}

#[derive(Debug, Default)]
pub(crate) struct Metrics {
    requests: Mutex<BTreeMap<(&'static str, StatusCode), u64>>,
    pub(crate) written: Counter,
    pub(crate) failed: Counter,
    pub(crate) consumed: Counter,
    pub(crate) rewinds: Counter,
}

impl Metrics {
    pub(crate) fn answered(&self, operation: &'static str, status: StatusCode) {
        *self.requests.lock().entry((operation, status)).or_default() += 1;
    }

    pub(crate) fn collect(&self, limits: &Limits, scrape: &mut Scrape) {
        for ((operation, status), count) in &*self.requests.lock() {
            scrape.add(&rest::REQUESTS, &[operation, status.as_str()], *count);
        }
        scrape.add(&rest::PRODUCED, &["written"], self.written.0.load(Relaxed));
        scrape.add(&rest::PRODUCED, &["failed"], self.failed.0.load(Relaxed));
        scrape.set(&rest::CONSUMED, self.consumed.0.load(Relaxed));
        scrape.set(&rest::REWINDS, self.rewinds.0.load(Relaxed));
        for (resource, pool) in [
            ("instances", &limits.instances),
            ("streams", &limits.streams),
            ("request_bytes", &limits.request_bytes),
            ("response_bytes", &limits.response_bytes),
        ] {
            scrape.add(&rest::USED, &[resource], pool.used());
            scrape.add(&rest::LIMIT, &[resource], pool.limit);
        }
        scrape.add(&rest::USED, &["fetched_bytes"], limits.fetched_bytes.used());
        scrape.add(
            &rest::LIMIT,
            &["fetched_bytes"],
            limits.fetched_bytes.limit(),
        );
    }
}

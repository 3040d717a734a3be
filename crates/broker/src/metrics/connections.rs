//! The connections of each listener.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_metrics::catalog::{connections, requests};
use ottla_net::{Activity, Peer};
use ottla_protocol::{ApiKey, messages::ApiVersionsRequest, parse_request};
use ottla_types::{Mono, Saturate, sharded::Sharded};
use parking_lot::{Mutex, RwLock};

use super::{Collector, Subject};

/// Clients choose the names of their software, so a listener keeps only this many different ones.
const MAX_SOFTWARE: usize = 256;
/// The longest name or version of a software, in bytes.
const MAX_SOFTWARE_BYTES: usize = 64;

/// The name and the version of a client's software.
type Software = Arc<[Box<str>; 2]>;

/// The counters of all listeners, by name.
#[derive(Debug, Default)]
pub(crate) struct Listeners(RwLock<BTreeMap<Arc<str>, Arc<ListenerMetrics>>>);

#[derive(Debug, Default)]
pub(crate) struct ListenerMetrics {
    lifecycle: Mutex<Lifecycle>,
    shards: Sharded<Mutex<Work>>,
}

/// The counters that change a few times in the life of a connection.
#[derive(Clone, Debug, Default)]
struct Lifecycle {
    opened: u64,
    closed: u64,
    /// First authentications of connections.
    logins: u64,
    failed_logins: u64,
    renewals: u64,
    failed_renewals: u64,
    expired: u64,
    failed_handshakes: u64,
    /// TLS handshakes and first SASL logins, whose times are in `authentication_nanos`.
    authentications: u64,
    authentication_nanos: u64,
    blocked_nanos: u64,
    /// The open connections that have named their software.
    software: BTreeMap<Software, u64>,
}

/// The sums of the [`Activity`] of connections.
#[derive(Clone, Copy, Debug, Default)]
struct Work {
    wake_ups: u64,
    /// Nanoseconds would overflow within days, with many connections.
    waited_micros: u64,
    io_nanos: u64,
    requests: u64,
    request_bytes: u64,
    pipelined: u64,
    responses: u64,
    waiting_requests: usize,
    waiting_responses: usize,
}

impl Work {
    const fn plus(self, other: Self) -> Self {
        Self {
            wake_ups: self.wake_ups + other.wake_ups,
            waited_micros: self.waited_micros.saturating_add(other.waited_micros),
            io_nanos: self.io_nanos + other.io_nanos,
            requests: self.requests + other.requests,
            request_bytes: self.request_bytes + other.request_bytes,
            pipelined: self.pipelined + other.pipelined,
            responses: self.responses + other.responses,
            waiting_requests: self.waiting_requests + other.waiting_requests,
            waiting_responses: self.waiting_responses + other.waiting_responses,
        }
    }
}

fn nanos(time: Duration) -> u64 {
    time.as_nanos().saturate()
}

impl Listeners {
    /// The counters of a listener, which has series from the first call on.
    pub(crate) fn get(&self, name: &str) -> Arc<ListenerMetrics> {
        let known = self.0.read().get(name).cloned();
        known.unwrap_or_else(|| Arc::clone(self.0.write().entry(name.into()).or_default()))
    }

    /// Counts a new connection. It counts as closed when the result is dropped.
    pub(crate) fn open(&self, peer: &Peer, now: Mono) -> ConnectionMetrics {
        let listener = self.get(&peer.listener);
        listener.lifecycle.lock().opened += 1;
        ConnectionMetrics {
            listener,
            id: peer.id,
            login_began: Some(now),
            software: None,
            waiting: (0, 0),
        }
    }

    pub(super) fn collect(&self, out: &mut Collector<'_>) {
        let listeners = self.0.read().clone();
        let (mut total, mut expired) = (Work::default(), 0);
        for (name, listener) in &listeners {
            let shards = listener.shards.iter().map(|shard| *shard.lock());
            let work = shards.fold(Work::default(), Work::plus);
            let lifecycle = listener.lifecycle.lock().clone();
            collect_listener(out, name, &lifecycle, &work);
            total = total.plus(work);
            expired += lifecycle.expired;
        }
        out.scrape
            .set(&connections::ALL_EXPIRED_CONNECTIONS, expired);
        out.scrape
            .set(&requests::REQUEST_QUEUE_SIZE, total.waiting_requests);
        for processor in ["", "0"] {
            out.scrape.add(
                &requests::RESPONSE_QUEUE_SIZE,
                &[processor],
                total.waiting_responses,
            );
        }
    }
}

fn collect_listener(out: &mut Collector<'_>, name: &Arc<str>, life: &Lifecycle, work: &Work) {
    let subject = || Subject::Named(Arc::clone(name));
    for (metric, total) in [
        (&connections::CREATIONS, life.opened),
        (&connections::CLOSES, life.closed),
        (&connections::REQUESTS, work.requests),
        (&connections::RESPONSES, work.responses),
        (&connections::AUTHENTICATIONS, life.logins),
        (&connections::FAILED_AUTHENTICATIONS, life.failed_logins),
        (&connections::REAUTHENTICATIONS, life.renewals),
        (&connections::FAILED_REAUTHENTICATIONS, life.failed_renewals),
        (&connections::EXPIRED_CONNECTIONS, life.expired),
    ] {
        out.scrape.add(metric, &[name], total);
    }
    for (metric, total) in [
        (&connections::CREATION_RATE, life.opened),
        (&connections::CLOSE_RATE, life.closed),
        (&connections::FAILED_AUTHENTICATION_RATE, life.failed_logins),
        (&connections::FAILED_HANDSHAKE_RATE, life.failed_handshakes),
        (&connections::IO_RATE, work.requests + work.responses),
    ] {
        let rate = out.rate(metric, subject(), total);
        out.scrape.add(metric, &[name], rate);
    }
    for (metric, sum, count) in [
        (
            &connections::AUTHENTICATION_TIME,
            life.authentication_nanos,
            life.authentications,
        ),
        (
            &connections::REQUEST_SIZE,
            work.request_bytes,
            work.requests,
        ),
        (&connections::IO_TIME, work.io_nanos, work.wake_ups),
    ] {
        let mean = out.mean(metric, subject(), (sum, count));
        out.scrape.add(metric, &[name], mean);
    }
    let waited = out.mean(
        &connections::IO_WAIT_TIME,
        subject(),
        (work.waited_micros, work.wake_ups),
    );
    out.scrape
        .add(&connections::IO_WAIT_TIME, &[name], waited * 1000.0);
    let open = life.opened - life.closed;
    out.scrape.add(&connections::CONNECTIONS, &[name], open);
    out.scrape
        .add(&connections::PIPELINED_REQUESTS, &[name], work.pipelined);
    out.scrape
        .add(&connections::ACCEPTOR_BLOCKED, &[name], life.blocked_nanos);
    let mut series = out.scrape.series(&connections::BY_SOFTWARE);
    series.add(
        &[name, UNKNOWN, UNKNOWN],
        open - life.software.values().sum::<u64>(),
    );
    for (software, count) in &life.software {
        series.add(&[name, &software[0], &software[1]], *count);
    }
}

const UNKNOWN: &str = "unknown";

impl ListenerMetrics {
    /// Counts a TLS handshake that has taken this long, or has failed.
    pub(crate) fn handshake_ended(&self, took: Option<Duration>) {
        match took {
            Some(took) => self.authenticated(took),
            None => self.lifecycle.lock().failed_handshakes += 1,
        }
    }

    pub(crate) fn handshake_refused(&self) {
        self.lifecycle.lock().failed_logins += 1;
    }

    pub(crate) fn blocked(&self, time: Duration) {
        self.lifecycle.lock().blocked_nanos += nanos(time);
    }

    fn authenticated(&self, took: Duration) {
        let mut lifecycle = self.lifecycle.lock();
        lifecycle.authentications += 1;
        lifecycle.authentication_nanos += nanos(took);
    }
}

/// The share of one connection in the counters of its listener.
#[derive(Debug)]
pub(crate) struct ConnectionMetrics {
    listener: Arc<ListenerMetrics>,
    id: u64,
    /// Until the first login has succeeded.
    login_began: Option<Mono>,
    software: Option<Software>,
    /// The waiting requests and responses that were last reported.
    waiting: (usize, usize),
}

impl ConnectionMetrics {
    pub(crate) fn record(&mut self, activity: &Activity) {
        let waiting = (activity.waiting_requests, activity.waiting_responses);
        let before = std::mem::replace(&mut self.waiting, waiting);
        let mut work = self.listener.shards.of_key(self.id).lock();
        *work = work.plus(Work {
            wake_ups: 1,
            waited_micros: activity.waited.as_micros().saturate(),
            io_nanos: nanos(activity.io),
            requests: activity.requests,
            request_bytes: activity.request_bytes,
            pipelined: activity.pipelined,
            responses: activity.responses,
            waiting_requests: waiting.0,
            waiting_responses: waiting.1,
        });
        work.waiting_requests -= before.0;
        work.waiting_responses -= before.1;
    }

    /// Counts a connection whose TLS handshake is its whole authentication.
    pub(crate) fn authenticated_by_tls(&self) {
        self.listener.lifecycle.lock().logins += 1;
    }

    /// Counts a completed SASL login. All but the first are re-authentications.
    pub(crate) fn logged_in(&mut self, now: Mono) {
        match self.login_began.take() {
            Some(began) => {
                self.listener.authenticated(now.since(began));
                self.listener.lifecycle.lock().logins += 1;
            }
            None => self.listener.lifecycle.lock().renewals += 1,
        }
    }

    pub(crate) fn login_failed(&self) {
        let mut lifecycle = self.listener.lifecycle.lock();
        match self.login_began {
            Some(_) => lifecycle.failed_logins += 1,
            None => lifecycle.failed_renewals += 1,
        }
    }

    pub(crate) fn session_expired(&self) {
        self.listener.lifecycle.lock().expired += 1;
    }

    /// Takes the client's software from the first ApiVersions request that names it. Ignores other frames.
    pub(crate) fn inspect(&mut self, frame: &[u8]) {
        if !frame.starts_with(&ApiKey::API_VERSIONS.0.to_be_bytes()) || self.software.is_some() {
            return;
        }
        // The node reports a request that cannot be read.
        let request = parse_request(frame).and_then(|(header, mut body)| {
            ApiVersionsRequest::decode(&mut body, header.request_api_version)
        });
        let Ok(request) = request else { return };
        let named = [
            &*request.client_software_name,
            &*request.client_software_version,
        ];
        if named.contains(&"") || named == [UNKNOWN; 2] {
            return;
        }
        let is_short = named.iter().all(|it| it.len() <= MAX_SOFTWARE_BYTES);
        let known = &mut self.listener.lifecycle.lock().software;
        let software = is_short
            .then(|| Arc::new(named.map(Box::from)))
            .filter(|it| known.len() < MAX_SOFTWARE || known.contains_key(it))
            .unwrap_or_else(|| Arc::new(["other"; 2].map(Box::from)));
        let entry = known.entry(software);
        self.software = Some(Arc::clone(entry.key()));
        *entry.or_default() += 1;
    }
}

impl Drop for ConnectionMetrics {
    fn drop(&mut self) {
        let mut work = self.listener.shards.of_key(self.id).lock();
        work.waiting_requests -= self.waiting.0;
        work.waiting_responses -= self.waiting.1;
        drop(work);
        let mut lifecycle = self.listener.lifecycle.lock();
        lifecycle.closed += 1;
        if let Some(software) = &self.software
            && let Some(count) = lifecycle.software.get_mut(software)
        {
            *count -= 1;
            if *count == 0 {
                lifecycle.software.remove(software);
            }
        }
    }
}

//! The numbers and times of requests, and the parked requests.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicI64, Ordering::Relaxed},
};

use ottla_metrics::{Distribution, Metric, SlidingWindow, catalog::requests};
use ottla_net::RequestTimes;
use ottla_node::Session;
use ottla_protocol::ApiKey;
use ottla_types::{Mono, sharded::Sharded};
use parking_lot::Mutex;

use super::{Collector, Subject};

/// The quantiles and the count of each stage.
static STAGES: [(&Metric, &Metric); 6] = [
    (&requests::QUEUE_TIME, &requests::QUEUE_COUNT),
    (&requests::LOCAL_TIME, &requests::LOCAL_COUNT),
    (&requests::REMOTE_TIME, &requests::REMOTE_COUNT),
    (
        &requests::RESPONSE_QUEUE_TIME,
        &requests::RESPONSE_QUEUE_COUNT,
    ),
    (&requests::SEND_TIME, &requests::SEND_COUNT),
    (&requests::TOTAL_TIME, &requests::TOTAL_COUNT),
];

const PURGATORIES: [&str; 8] = [
    "Produce",
    "Fetch",
    "Raft",
    "ShareFetch",
    "Rebalance",
    "DeleteRecords",
    "ElectLeader",
    "Other",
];

/// The class of a request for `ottla-net`. Its bytes are the API key, whether the request is internal, and the
/// version.
pub(crate) fn classify(session: &Session, frame: &[u8]) -> u32 {
    let [0, key, 0, version, ..] = *frame else {
        return u32::MAX;
    };
    let has_variants = matches!(
        ApiKey(key.into()),
        ApiKey::FETCH | ApiKey::ADD_PARTITIONS_TO_TXN
    );
    let is_internal = has_variants && session.is_internal_request();
    u32::from_be_bytes([0, key, is_internal.into(), version])
}

/// An API, and whether its requests are internal.
type Kind = (ApiKey, bool);

/// The measurements of one kind of request.
#[derive(Debug, Default)]
struct Row {
    by_version: Vec<u64>,
    stages: [SlidingWindow; STAGES.len()],
}

#[derive(Debug, Default)]
struct Shard {
    /// The rows of Produce and Fetch. The rows of all other APIs are in the first shard, to save memory.
    rows: Mutex<BTreeMap<Kind, Box<Row>>>,
    parked: [AtomicI64; PURGATORIES.len()],
}

#[derive(Debug, Default)]
pub(crate) struct RequestMetrics {
    shards: Sharded<Shard>,
}

/// The sum of all rows with the same value of the label `request`.
#[derive(Default)]
struct Total {
    by_version: BTreeMap<usize, u64>,
    stages: [Distribution; STAGES.len()],
}

impl RequestMetrics {
    pub(crate) fn record(&self, now: Mono, times: &RequestTimes) {
        let [0, key, is_internal, version] = times.class.to_be_bytes() else {
            return;
        };
        let api = ApiKey(key.into());
        let version = match api.versions() {
            Some(known) if known.contains(&version.into()) => usize::from(version),
            // A request of an unknown version is answered with version 0.
            _ if api == ApiKey::API_VERSIONS => 0,
            // A bare SASL token.
            _ => return,
        };
        let shard = match api {
            ApiKey::PRODUCE | ApiKey::FETCH => self.shards.of_thread(),
            _ => self.shards.of_key(0),
        };
        let total = times.queue + times.local + times.remote + times.response_queue + times.send;
        let stages = [
            times.queue,
            times.local,
            times.remote,
            times.response_queue,
            times.send,
            total,
        ];
        let mut rows = shard.rows.lock();
        let row = rows.entry((api, is_internal != 0)).or_default();
        if row.by_version.len() <= version {
            row.by_version.resize(version + 1, 0);
        }
        row.by_version[version] += u64::from(times.count);
        for (window, time) in row.stages.iter_mut().zip(stages) {
            window.record(now, time, times.count);
        }
    }

    /// Changes the number of parked requests of this API by `change`.
    pub(crate) fn count_parked(&self, session: &Session, api: ApiKey, change: i64) {
        let facts = session.facts();
        let purgatory = match api {
            ApiKey::PRODUCE => 0,
            ApiKey::FETCH if facts.is_controller => 2,
            ApiKey::FETCH => 1,
            ApiKey::SHARE_FETCH => 3,
            ApiKey::JOIN_GROUP | ApiKey::SYNC_GROUP => 4,
            ApiKey::DELETE_RECORDS => 5,
            ApiKey::ELECT_LEADERS => 6,
            _ => 7,
        };
        self.shards.of_key(facts.id).parked[purgatory].fetch_add(change, Relaxed);
    }

    pub(super) fn collect(&self, out: &mut Collector<'_>) {
        for (name, total) in self.totals(out.now) {
            let count: u64 = total.by_version.values().sum();
            for (version, count) in total.by_version {
                out.scrape
                    .add(&requests::REQUESTS, &[name, &version.to_string()], count);
            }
            let rate = out.rate(&requests::REQUEST_RATE, Subject::Named(name.into()), count);
            out.scrape.add(&requests::REQUEST_RATE, &[name], rate);
            for ((time, counter), distribution) in STAGES.iter().zip(&total.stages) {
                out.scrape.series(time).add_quantiles(&[name], distribution);
                out.scrape.add(counter, &[name], count);
            }
        }
        for (index, name) in PURGATORIES.into_iter().enumerate() {
            let parked = self
                .shards
                .iter()
                .map(|shard| shard.parked[index].load(Relaxed));
            out.scrape
                .add(&requests::PURGATORY_SIZE, &[name], parked.sum::<i64>());
        }
    }

    fn totals(&self, now: Mono) -> BTreeMap<&'static str, Total> {
        let mut totals = BTreeMap::<_, Total>::new();
        for shard in self.shards.iter() {
            let kinds: Vec<Kind> = shard.rows.lock().keys().copied().collect();
            for kind in kinds {
                // The lock is held only for copying one row.
                let copy = shard.rows.lock().get(&kind).map(|row| {
                    (
                        row.by_version.clone(),
                        row.stages.each_ref().map(|it| it.distribution(now)),
                    )
                });
                let Some((by_version, stages)) = copy else {
                    continue;
                };
                for name in names_of(kind).into_iter().flatten() {
                    let total = totals.entry(name).or_default();
                    for (version, count) in by_version
                        .iter()
                        .enumerate()
                        .filter(|(_, count)| **count > 0)
                    {
                        *total.by_version.entry(version).or_default() += count;
                    }
                    for (sum, stage) in total.stages.iter_mut().zip(&stages) {
                        sum.merge(stage);
                    }
                }
            }
        }
        totals
    }
}

/// The values of the label `request` under which a kind of request counts.
fn names_of(kind: Kind) -> [Option<&'static str>; 2] {
    match kind {
        (ApiKey::FETCH, false) => [Some("Fetch"), Some("FetchConsumer")],
        (ApiKey::FETCH, true) => [Some("Fetch"), Some("FetchFollower")],
        (ApiKey::ADD_PARTITIONS_TO_TXN, true) => [Some("AddPartitionsToTxnVerification"), None],
        (api, _) => [Some(api.name()), None],
    }
}

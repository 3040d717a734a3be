//! Snapshots of the cluster for one session: on demand for pages, and periodically for charts.

use std::{sync::Arc, time::Duration};

use ottla_advisor::health::Health;
use ottla_client::{Admin, Connector};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use crate::{
    error::Result,
    history::{History, Series},
    snapshot::Snapshot,
    verdicts::{Verdicts, unreachable},
};

/// The wait for one broker. The values of a broker that takes longer are unknown.
const PATIENCE: Duration = Duration::from_secs(5);
/// The pause between samples while somebody is looking, and otherwise. Slow samples make it longer.
const WATCHED_PAUSE: Duration = Duration::from_secs(5);
const UNWATCHED_PAUSE: Duration = Duration::from_secs(30);
/// The time after the last request at which sampling ends and its memory is freed.
const MAX_IDLE: Duration = Duration::from_secs(3600);
/// The least time over which a rate is measured: the first one, and later ones.
const FIRST_RATE_SPAN: Duration = Duration::from_secs(1);
const RATE_SPAN: Duration = Duration::from_secs(2);
/// The most topics whose rates are recorded in one sample.
const MAX_CHARTED_TOPICS: usize = 500;

pub(crate) struct Sampler {
    admin: Admin,
    pub(crate) verdicts: Arc<Verdicts>,
    pub(crate) history: History,
    samples: tokio::sync::Mutex<Samples>,
    /// The time of the last request, while the background task runs.
    visited: Mutex<Option<Instant>>,
    /// The time of the last change that the session has made.
    changed: Mutex<Instant>,
}

#[derive(Default)]
struct Samples {
    /// The latest result, and when it arrived.
    latest: Option<(Result<Arc<Snapshot>>, Instant)>,
    /// The snapshot from which the next rates are measured.
    baseline: Option<Arc<Snapshot>>,
}

impl Sampler {
    pub(crate) fn new(mut connector: Connector, verdicts: Arc<Verdicts>) -> Self {
        let config = &mut connector.config;
        config.request_timeout = config.request_timeout.min(PATIENCE);
        config.api_timeout = config.api_timeout.min(PATIENCE);
        Self {
            admin: Admin::new(connector),
            verdicts,
            history: History::default(),
            samples: tokio::sync::Mutex::default(),
            visited: Mutex::new(None),
            changed: Mutex::new(Instant::now()),
        }
    }

    /// Connections for reading, whose calls fail at once for the brokers that do not answer according to `health`.
    pub(crate) fn admin(&self, health: &Health) -> &Admin {
        self.admin.avoid_brokers(unreachable(health));
        &self.admin
    }

    /// A snapshot that began after this call, which concurrent callers share. That of a large cluster may be a few
    /// seconds older, but not older than the session's last change.
    pub(crate) async fn current(&self, health: &Health) -> Result<Arc<Snapshot>> {
        self.sample(health, Duration::ZERO).await
    }

    /// Notes that the session has changed the cluster.
    pub(crate) fn invalidate(&self) {
        *self.changed.lock() = Instant::now();
    }

    async fn sample(&self, health: &Health, max_age: Duration) -> Result<Arc<Snapshot>> {
        let asked = Instant::now();
        let mut samples = self.samples.lock().await;
        match &samples.latest {
            Some((Ok(snapshot), _)) if snapshot.began > *self.changed.lock() => {
                let max_age = if snapshot.is_large() {
                    WATCHED_PAUSE
                } else {
                    max_age
                };
                if snapshot.began + max_age >= asked {
                    return Ok(Arc::clone(snapshot));
                }
            }
            Some((Err(error), arrived)) if *arrived >= asked => return Err(error.clone()),
            _ => {}
        }
        let result = Snapshot::take(self.admin(health), health).await;
        let result = result.map(|snapshot| self.add_rates(snapshot, &mut samples.baseline));
        samples.latest = Some((result.clone(), Instant::now()));
        result
    }

    fn add_rates(
        &self,
        mut snapshot: Snapshot,
        baseline: &mut Option<Arc<Snapshot>>,
    ) -> Arc<Snapshot> {
        if let Some(earlier) = baseline {
            let span = if earlier.rates.is_some() {
                RATE_SPAN
            } else {
                FIRST_RATE_SPAN
            };
            if snapshot.began < earlier.began + span {
                snapshot.copy_rates(earlier);
                return Arc::new(snapshot);
            }
            snapshot.measure_rates(earlier);
        }
        self.record(&snapshot, baseline.as_deref());
        Arc::clone(baseline.insert(Arc::new(snapshot)))
    }

    fn record(&self, snapshot: &Snapshot, earlier: Option<&Snapshot>) {
        let now = crate::format::now_ms();
        let record = |series, value| self.history.record_at(series, (now, value));
        self.history.expire(now);
        if let Some(rates) = snapshot.rates {
            record(Series::Records, rates.records);
            rates.bytes.inspect(|it| record(Series::Bytes, *it));
        }
        for group in &snapshot.groups {
            let series = Series::GroupLag(group.listing.id.clone());
            group.lag.known.inspect(|it| record(series, *it as f64));
        }
        // An idle topic gets one point of zero, and then none.
        let rates = snapshot.topics.iter().filter_map(|(name, topic)| {
            let before = earlier?
                .topics
                .get(name)?
                .records_per_second()
                .unwrap_or(0.0);
            let rate = topic.records_per_second()?;
            (rate > 0.0 || before > 0.0).then_some((name, rate))
        });
        for (name, rate) in rates.take(MAX_CHARTED_TOPICS) {
            record(Series::TopicRecords(name.to_string()), rate);
        }
    }

    /// Notes a request, and starts the background task unless it runs. The task stops when `ended` completes.
    pub(crate) fn keep_running(self: &Arc<Self>, ended: impl Future<Output = ()> + Send + 'static) {
        if self.visited.lock().replace(Instant::now()).is_none() {
            let sampler = Arc::clone(self);
            tokio::spawn(async move {
                tokio::select! {
                    () = sampler.run() => {}
                    () = ended => {}
                }
            });
        }
    }

    async fn run(&self) {
        // The first pauses are short, so that rates and charts appear soon.
        let mut pause = FIRST_RATE_SPAN;
        loop {
            sleep(pause).await;
            let idle = self.visited.lock().map_or(Duration::MAX, |it| it.elapsed());
            if idle > MAX_IDLE {
                *self.samples.lock().await = Samples::default();
                self.history.expire(i64::MAX);
                *self.visited.lock() = None;
                return;
            }
            let health = self.verdicts.current().await;
            let began = Instant::now();
            if let Err(error) = self.sample(&health, pause / 2).await {
                tracing::debug!("Console: the cluster could not be sampled: {error}");
            }
            let (least, factor) = if idle < UNWATCHED_PAUSE {
                ((pause * 2).min(WATCHED_PAUSE), 10)
            } else {
                (UNWATCHED_PAUSE, 100)
            };
            pause = (began.elapsed() * factor).clamp(least, 4 * UNWATCHED_PAUSE);
        }
    }
}

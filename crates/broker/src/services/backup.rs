//! The thread of the backup. It gives a [`Job`] the node's topics and credentials, and reports the outcome to the node.
//!
//! The thread has its own runtime and its own connections to the store, so that a large backup delays no upload or remote read.
//!
//! K1  the active broker with the lowest id writes the backup
//! K2  another broker writes only while no other state reaches the bucket, since the first may have the backup turned off, or be
//!     unable to reach the store

mod notices;

use std::{sync::Arc, time::Duration};

use ottla_backup::{BackupId, Job, ListedTopic, Outcome};
use ottla_client::Admin;
use ottla_metadata::state::Topic;
use ottla_node::BackupReport;
use ottla_objects::{Bucket, StoreSettings};
use ottla_tiering::METADATA_TOPIC;
use ottla_types::{
    PartitionIndex, Saturate,
    extensions::client_ids,
    system_topics::is_of_users,
    text::{Escaped, joined},
};
use tokio::{
    runtime::Builder,
    time::{Instant, sleep, sleep_until},
};
use tracing::{info, warn};

use self::notices::Notices;
use crate::{
    admin::{
        Shared,
        clients::{self, PerCertificate},
    },
    error::StartError,
    threads::service_thread::ServiceThread,
};

/// The time between two looks at the node's metadata and settings.
const STEP_INTERVAL: Duration = Duration::from_millis(250);
/// The most time that a round spends on each kind of work that can wait.
const MAX_BUDGET: Duration = Duration::from_secs(150);
/// A writer's first failed rounds are repeated sooner, since a cluster that has just started may still lack leaders.
const EARLY_RETRIES: u64 = 3;
const EARLY_RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// A backup is never overdue below this age, so that an election raises no alarm.
const MIN_MAX_AGE: Duration = Duration::from_secs(20);
/// The most problems and topics that one line of the log names.
const SHOWN_ITEMS: usize = 5;

/// Starts the thread, if the node is a broker with `ottla.backup.enable`. The store is not contacted yet.
///
/// A stop during a backup leaves only chunks, which a later backup prunes.
pub(super) fn start(shared: &Arc<Shared>) -> Result<Option<ServiceThread>, StartError> {
    let config = &shared.config;
    let identity = shared.parts.bucket_identity.clone();
    let Some(identity) = identity.filter(|_| config.tiering().is_backup_enabled) else {
        return Ok(None);
    };
    let settings = StoreSettings::parse(&config.remote_store_properties());
    let bucket = settings.and_then(|it| Bucket::open(&it));
    let bucket = bucket.map_err(|error| StartError::Tiering {
        reason: error.to_string(),
    })?;
    let (own, bucket) = (Arc::clone(shared), bucket.guarded(identity));
    let mut runtime = Builder::new_current_thread();
    runtime.max_blocking_threads(ottla_objects::BLOCKING_THREADS);
    let thread = ServiceThread::with_runtime("backup", &shared.parts.failed, runtime, |stop| {
        // Boxed, since a round is too large for the stack of a debug build.
        Ok(stop.cancelling(async move { Box::pin(Writer::new(&own, bucket).run()).await }))
    });
    let thread = thread.map_err(StartError::system("start the thread of the backup"))?;
    Ok(Some(thread))
}

/// The part of the node's metadata and settings that decides who writes, and when.
struct View {
    /// The number of active brokers with a lower id.
    rank: u32,
    /// `None` until `__remote_log_metadata` exists.
    id: Option<BackupId>,
    interval: Duration,
}

impl View {
    /// The current view; `None` unless this broker is active, and the cluster has a topic.
    fn of(shared: &Shared) -> Option<Self> {
        let node = shared.serving_node()?;
        let image = node.image();
        let own = image.cluster().broker(node.node_id())?;
        if !own.is_active() || image.topics().is_empty() {
            return None;
        }
        let brokers = image.cluster().brokers();
        let lower = brokers.filter(|it| it.is_active() && it.id < own.id);
        let catalogue = image.topics().id_of(METADATA_TOPIC);
        Some(Self {
            rank: lower.count().saturate(),
            id: catalogue.map(|it| BackupId::new(node.cluster_id(), it)),
            interval: node.config().tiering().backup_interval,
        })
    }

    fn max_age(&self) -> Duration {
        (self.interval * 4).max(MIN_MAX_AGE)
    }
}

/// The topics of the users. Of the internal ones, the backup has only the offsets of groups.
fn topics(shared: &Shared) -> Option<Vec<ListedTopic>> {
    let image = shared.node()?.image();
    let is_of_users = |it: &&Arc<Topic>| is_of_users(&it.name);
    let listed = image.topics().iter().filter(is_of_users).map(|topic| {
        let first = topic.partition(PartitionIndex(0));
        // A reassignment adds replicas only for a while.
        let factor = first.map_or(1, |it| {
            it.replicas.len().saturating_sub(it.adding_replicas.len())
        });
        let (name, count) = (topic.name.to_string(), topic.partitions.len());
        let mut listed = ListedTopic::new(name, topic.id, count, factor.max(1).saturate());
        listed.is_always_copied = *topic.name == *shared.config.admin.registry_topic
            || ottla_metadata::system_topics::find(&image, &topic.name).is_some();
        let note = ottla_metadata::deleted::note(&image, topic.id);
        listed.is_undeleted = note.is_some_and(|it| it.state.is_undeleted());
        listed.is_being_undeleted = ottla_metadata::deleted::is_closed(&image, topic.id);
        listed
    });
    Some(listed.collect())
}

struct Writer<'a> {
    shared: &'a Arc<Shared>,
    bucket: Bucket,
    /// The id of the bucket in which the job knows its objects.
    bucket_id: Option<String>,
    admin: PerCertificate<Admin>,
    job: Option<Job>,
    /// `Some` while this broker writes the backup.
    report: Option<BackupReport>,
    /// The start of the last round, or of the last look at the bucket.
    acted_at: Instant,
    /// The interval at that time.
    interval: Duration,
    notices: Notices,
}

impl<'a> Writer<'a> {
    fn new(shared: &'a Arc<Shared>, bucket: Bucket) -> Self {
        Self {
            shared,
            bucket,
            bucket_id: None,
            admin: PerCertificate::default(),
            job: None,
            report: None,
            acted_at: Instant::now(),
            interval: Duration::ZERO,
            notices: Notices::default(),
        }
    }

    async fn run(mut self) {
        loop {
            let Some(view) = View::of(self.shared) else {
                self.resign();
                self.acted_at = Instant::now();
                sleep(STEP_INTERVAL).await;
                continue;
            };
            let wait = match (&self.report, view.rank) {
                (Some(_), _) if self.job.is_none() => STEP_INTERVAL,
                // Health and the tools judge by the interval of the last round, so a new one must be recorded at once.
                (Some(_), _) if view.interval != self.interval => STEP_INTERVAL,
                (Some(report), _)
                    if report.problem.is_some() && report.failures <= EARLY_RETRIES =>
                {
                    view.interval.min(EARLY_RETRY_INTERVAL)
                }
                (Some(_), _) => view.interval,
                (None, rank) => view.max_age().saturating_mul(rank),
            };
            let (due, now) = (self.acted_at + wait, Instant::now());
            if now < due {
                sleep_until(due.min(now + STEP_INTERVAL)).await;
            } else {
                (self.acted_at, self.interval) = (now, view.interval);
                self.step(&view).await;
            }
        }
    }

    async fn step(&mut self, view: &View) {
        if self.job.as_ref().map(Job::id) != view.id.as_ref() {
            let new = |id| Job::new(self.bucket.clone(), id);
            self.job = view.id.clone().map(new);
        }
        if view.rank > 0 && self.has_other_writer().await {
            return self.resign();
        }
        if self.report.is_none() {
            info!("This broker writes the cluster's backup.");
            let now = self.shared.parts.clock.now().wall;
            self.report = Some(BackupReport::new(now, view.max_age()));
            self.publish();
        }
        if self.job.is_none() {
            // The node is creating the topic. The report becomes overdue if that fails.
            if let Some(report) = &mut self.report {
                report.problem = Some(format!("The topic {METADATA_TOPIC} does not exist."));
            }
            return self.publish();
        }
        let result = self.round(view).await;
        self.record(view, result);
        self.publish();
    }

    /// Whether another broker has written a state since the last look. A failed listing counts as no: the round then fails too,
    /// and reports the cause.
    async fn has_other_writer(&mut self) -> bool {
        match &mut self.job {
            Some(job) => job.has_other_writer().await.unwrap_or(false),
            None => false,
        }
    }

    async fn round(&mut self, view: &View) -> Result<Outcome, String> {
        let bucket_id = self
            .bucket
            .confirmed_id()
            .await
            .map_err(|it| it.to_string())?;
        if std::mem::replace(&mut self.bucket_id, bucket_id)
            .is_some_and(|it| Some(it) != self.bucket_id)
        {
            self.job = view.id.clone().map(|id| Job::new(self.bucket.clone(), id));
        }
        let shared = self.shared;
        let listener = &shared.config.listeners.inter_broker;
        let admin = self.admin.get(shared, listener, connect).await?;
        let stopped = || "The node is not running.".to_owned();
        let (job, topics) = self.job.as_mut().zip(topics(shared)).ok_or_else(stopped)?;
        job.cover_cluster(&shared.config.admin.registry_topic);
        job.set_all_topics(shared.config.tiering().backs_up_all_topics);
        job.set_interval(view.interval);
        job.set_retention(shared.config.tiering().backup_retention);
        let clock = || shared.parts.clock.now().wall;
        let budget = (view.interval / 2).clamp(Duration::from_secs(1), MAX_BUDGET);
        let outcome = job.round(&admin, &topics, budget, &clock).await;
        outcome.map_err(|error| error.to_string())
    }

    /// Notes the result of a round. The log gets the start and the end of a series of failures.
    fn record(&mut self, view: &View, result: Result<Outcome, String>) {
        let Some(report) = &mut self.report else {
            return;
        };
        let problem = match result {
            Ok(outcome) => {
                report.complete_at = outcome.complete_at;
                report.unprotected_topics = outcome.unprotected.len();
                report.marks = outcome.marks.len();
                report.losses = outcome.marks.iter().filter_map(|it| it.before_loss).count();
                if let Some((node, id)) = self.shared.node().zip(view.id.as_ref()) {
                    self.notices.update(node.problems(), id, &outcome);
                }
                (!outcome.problems.is_empty()).then(|| first_of(&outcome.problems))
            }
            Err(error) => Some(error),
        };
        let has_failed_before = report.failures > 0 && report.problem.is_some();
        match &problem {
            Some(problem) if !has_failed_before => {
                warn!("The backup is incomplete: {}", Escaped(problem));
            }
            None if has_failed_before => info!("The backup is complete again."),
            _ => {}
        }
        report.failures += u64::from(problem.is_some());
        (report.problem, report.max_age) = (problem, view.max_age());
    }

    fn resign(&mut self) {
        if self.report.take().is_some() {
            self.notices = Notices::default();
            info!("This broker no longer writes the cluster's backup.");
            self.publish();
        }
    }

    fn publish(&self) {
        if let Some(node) = self.shared.node() {
            node.report_backup(self.report.clone());
        }
    }
}

fn connect(shared: &Shared) -> Result<Admin, String> {
    let mut connector = clients::of_node(shared)?;
    let config = &mut connector.config;
    client_ids::BACKUP.clone_into(&mut config.client_id);
    // A partition without a leader must not hold up the other parts for long.
    config.api_timeout = config.api_timeout.min(Duration::from_secs(5));
    Ok(Admin::new(connector))
}

/// The first [`SHOWN_ITEMS`], and the number of the others.
fn first_of(items: &[impl std::fmt::Display]) -> String {
    let shown = joined(items.iter().take(SHOWN_ITEMS));
    match items.len().saturating_sub(SHOWN_ITEMS) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}

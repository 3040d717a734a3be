//! The health verdict of one principal, shared by concurrent requests. `ottla_client` decides what it says.

use std::{fmt, sync::Arc, time::Duration};

use axum::http::StatusCode;
use ottla_advisor::health::{BrokerState, Check, Expiring, Health, Monitor, PartitionState};
use ottla_client::{Admin, PartitionMetadata};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::{error::Error, format};

/// How long a verdict is reused. A check takes half a second, and several while a broker hangs.
const REUSE: Duration = Duration::from_secs(8);
/// The age from which a verdict is renewed when it is used.
const FRESH: Duration = Duration::from_secs(2);
/// The longest check that [`Verdicts::fresh`] repeats.
const QUICK: Duration = Duration::from_secs(2);
const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// The source of the certificates that the program around the console knows.
#[derive(Clone)]
pub(crate) struct Certificates(pub(crate) Arc<dyn Fn() -> Vec<Expiring> + Send + Sync>);

impl fmt::Debug for Certificates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Certificates")
    }
}

pub(crate) struct Verdicts {
    monitor: Monitor,
    certificates: Option<Certificates>,
    latest: Mutex<Option<Checked>>,
    /// Held during a check. Its value is whether the principal is not known to be allowed to describe the cluster.
    checking: Arc<tokio::sync::Mutex<bool>>,
}

#[derive(Clone)]
struct Checked {
    health: Arc<Health>,
    finished: Instant,
    was_quick: bool,
}

impl Verdicts {
    /// A principal that `has_logged_in` gets the node's certificates only after a broker has authorized it.
    pub(crate) fn new(
        admin: &Admin,
        certificates: Option<Certificates>,
        has_logged_in: bool,
    ) -> Arc<Self> {
        Arc::new(Self {
            monitor: Monitor::new(admin),
            certificates,
            latest: Mutex::new(None),
            checking: Arc::new(tokio::sync::Mutex::new(has_logged_in)),
        })
    }

    /// A recent verdict. One that is reused is renewed in the background.
    pub(crate) async fn current(self: &Arc<Self>) -> Arc<Health> {
        self.get(REUSE).await
    }

    /// Like [`Self::current`], but waits for a new verdict if checks are quick.
    pub(crate) async fn fresh(self: &Arc<Self>) -> Arc<Health> {
        self.get(FRESH).await
    }

    async fn get(self: &Arc<Self>, reuse_if_quick: Duration) -> Arc<Health> {
        let asked = Instant::now();
        let reusable = || {
            let latest = self.latest.lock().clone();
            latest.filter(|it| {
                asked <= it.finished + if it.was_quick { reuse_if_quick } else { REUSE }
            })
        };
        if let Some(latest) = reusable() {
            if asked > latest.finished + FRESH
                && let Ok(mut is_refused) = Arc::clone(&self.checking).try_lock_owned()
            {
                let verdicts = Arc::clone(self);
                tokio::spawn(async move { verdicts.check(&mut is_refused).await });
            }
            return latest.health;
        }
        let mut is_refused = self.checking.lock().await;
        match reusable() {
            Some(latest) => latest.health,
            None => self.check(&mut is_refused).await,
        }
    }

    /// The node's certificates are part of the verdict only for a principal who may describe the cluster.
    async fn check(&self, is_refused: &mut bool) -> Arc<Health> {
        let began = Instant::now();
        let mut health = self.check_once(*is_refused).await;
        if self.certificates.is_some()
            && let Some(now) = is_refused_in(&health).filter(|it| it != is_refused)
        {
            *is_refused = now;
            health = self.check_once(now).await;
        }
        let health = Arc::new(health);
        *self.latest.lock() = Some(Checked {
            health: Arc::clone(&health),
            finished: Instant::now(),
            was_quick: began.elapsed() < QUICK,
        });
        health
    }

    async fn check_once(&self, is_refused: bool) -> Health {
        let certificates = self.certificates.as_ref().filter(|_| !is_refused);
        let expiring = certificates.map(|it| it.0()).unwrap_or_default();
        self.monitor.set_expiring(expiring);
        self.monitor.check().await
    }
}

/// Whether the ACLs have refused the description of the log directories, if a broker has decided that.
fn is_refused_in(health: &Health) -> Option<bool> {
    let disks = health.checks.iter().find(|it| it.check == Check::Disks)?;
    (disks.is_forbidden || health.has_log_dirs()).then_some(disks.is_forbidden)
}

/// Whether the brokers lack contact with an active controller. False if the ACLs forbid the check.
pub(crate) fn lacks_controller(health: &Health) -> bool {
    let mut checks = health.checks.iter();
    health.is_stale && !checks.any(|it| it.check == Check::Quorum && it.is_forbidden)
}

/// The brokers that clients are sent to, but that do not answer.
pub(crate) fn unreachable(health: &Health) -> impl Iterator<Item = i32> {
    let brokers = health.brokers.iter();
    brokers.filter_map(|(id, state)| (*state == BrokerState::Unreachable).then_some(*id))
}

/// The state of a partition, as the verdict counts it. The verdict says nothing about a broker that it does not know.
pub(crate) fn partition_state(health: &Health, partition: &PartitionMetadata) -> PartitionState {
    let is_running =
        |id| health.may_be_running(id) || (id >= 0 && !health.brokers.contains_key(&id));
    PartitionState::of(partition, is_running)
}

/// The reason why a list of groups from `admin` may lack some, although no request has failed.
pub(crate) async fn missing_groups(admin: &Admin, health: &Health) -> Option<Error> {
    let message = match &Vec::from_iter(unreachable(health))[..] {
        [id] => format!("Broker {id} does not answer."),
        [] => {
            health.partitions.filter(|it| it.offline > 0)?;
            let metadata = match admin.describe_partitions(&[OFFSETS_TOPIC.into()]).await {
                Ok(metadata) => metadata,
                Err(error) => return Some(error.into()),
            };
            let mut partitions = metadata.topics.get(OFFSETS_TOPIC)?.partitions.iter();
            partitions.find(|it| partition_state(health, it) == PartitionState::Offline)?;
            format!("A partition of {OFFSETS_TOPIC} is offline, so its groups have no coordinator.")
        }
        ids => format!("Brokers {} do not answer.", format::list(ids)),
    };
    Some(Error::new(StatusCode::BAD_GATEWAY, message))
}

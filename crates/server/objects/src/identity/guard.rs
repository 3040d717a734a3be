//! [`Guard`]: the checks of the marker around a bucket's requests (I1, I2), and while it is idle.

use std::{sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use ottla_tiering::{StoreCause, StoreError};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::{Identity, NEW, POLL, UNUSED, is_id};
use crate::{Bucket, ObjectName, error::StoreResult};

/// The time for which a check of a cloud store counts for single objects. A directory can be unmounted at any moment.
const RECENT: Duration = Duration::from_secs(1);
const WATCH_INTERVAL: Duration = Duration::from_secs(5);
/// The time between two checks of a cloud store that has its marker. Each is a billed request.
const CLOUD_WATCH_INTERVAL: Duration = Duration::from_secs(30);
/// The longest pause between two attempts to record the setting.
const MAX_RECORD_PAUSE: Duration = Duration::from_secs(3600);

#[derive(Debug)]
pub(crate) struct Guard {
    identity: Arc<Identity>,
    /// The same bucket without a guard.
    bucket: Bucket,
    confirmed_at: Mutex<Option<Instant>>,
}

impl Guard {
    /// Checks the marker, and returns its id. The future is boxed, since the requests of a bucket and this check call each other.
    fn check(&self) -> BoxFuture<'_, StoreResult<String>> {
        Box::pin(async {
            let check = async {
                let id = self.identity.id(&self.bucket).await?;
                self.bucket.check_marker(&id).await.map(|()| id)
            };
            let result = check.await;
            *self.confirmed_at.lock() = result.is_ok().then(Instant::now);
            let error = result.as_ref().err();
            if error.is_none_or(|it| it.reason() == StoreCause::WrongBucket) {
                self.identity.cluster.report(error);
            }
            result
        })
    }

    /// Checks the location, and returns the value that the setting should have. An unused location is not marked.
    async fn look(&self, setting: &str) -> Option<String> {
        if setting != NEW && self.identity.expected().is_none() {
            let traces = self.identity.cluster.traces()?;
            if traces.segments.is_empty() && (traces.backup_prefix.is_none() || setting == UNUSED) {
                return Some(UNUSED.to_owned());
            }
        }
        let confirmed_at = *self.confirmed_at.lock();
        let is_settled = !self.bucket.is_directory()
            && self.identity.expected().as_deref() == Some(setting)
            && confirmed_at.is_some_and(|it| it.elapsed() < CLOUD_WATCH_INTERVAL);
        if !is_settled && let Err(error) = self.check().await {
            tracing::debug!("The identity of the bucket is not confirmed: {error}");
        }
        self.identity.expected()
    }
}

impl Bucket {
    /// The same bucket, but it fails while its location lacks the cluster's marker.
    #[must_use]
    pub fn guarded(mut self, identity: Arc<Identity>) -> Self {
        self.guard = None;
        let bucket = self.clone();
        self.guard = Some(Arc::new(Guard {
            identity,
            bucket,
            confirmed_at: Mutex::default(),
        }));
        self
    }

    /// Checks the marker of a guarded bucket, and returns its id.
    ///
    /// # Errors
    /// When the location is not the cluster's bucket, or the store fails.
    pub async fn confirmed_id(&self) -> Result<Option<String>, StoreError> {
        match &self.guard {
            Some(guard) => guard.check().await.map(Some),
            None => Ok(None),
        }
    }

    /// Keeps the report and the setting of a guarded bucket up to date, until the future is dropped.
    pub async fn watch(self) {
        let Some(guard) = &self.guard else { return };
        let cluster = &guard.identity.cluster;
        let (mut record_at, mut pause) = (Instant::now(), WATCH_INTERVAL);
        loop {
            let Some(setting) = cluster.setting() else {
                sleep(POLL).await;
                continue;
            };
            let wanted = guard.look(&setting).await;
            match wanted.filter(|it| !is_id(&setting) && *it != setting) {
                None => (record_at, pause) = (Instant::now(), WATCH_INTERVAL),
                Some(wanted)
                    if Instant::now() >= record_at && cluster.setting() == Some(setting) =>
                {
                    cluster.record(&wanted);
                    (record_at, pause) = (Instant::now() + pause, MAX_RECORD_PAUSE.min(pause * 2));
                }
                Some(_) => {}
            }
            sleep(WATCH_INTERVAL).await;
        }
    }

    /// Whether the cluster of a guarded bucket may read this segment.
    pub(crate) fn is_in_use(&self, segment: &ObjectName) -> bool {
        let guard = self.guard.as_ref();
        guard.is_some_and(|it| it.identity.cluster.may_read(segment))
    }

    pub(crate) async fn confirm(&self) -> StoreResult<()> {
        self.confirmed_id().await.map(drop)
    }

    pub(crate) async fn confirm_recently(&self) -> StoreResult<()> {
        let last = self.guard.as_ref().and_then(|it| *it.confirmed_at.lock());
        if !self.is_directory() && last.is_some_and(|at| at.elapsed() < RECENT) {
            return Ok(());
        }
        self.confirm().await
    }
}

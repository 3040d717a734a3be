//! [`Sweep`]: the deletions of the pruner. It walks through the keys of the backups, one page in each pass.
//!
//! A deletion that the store refuses, as under a retention lock, stops nothing. The next walk tries it again.

use futures_util::{StreamExt as _, stream};
use ottla_objects::holds::Lease;
use ottla_tiering::{StoreCause, StoreError};

use super::{HOUR_MS, MAX_REQUESTS, is_due};
use crate::{
    Context, Error,
    archive::{Archive, CONCURRENT_REQUESTS, Index, Marker, Object},
};

/// The number of keys in a page for each new object, between [`MIN_PAGE_KEYS`] and [`MAX_PAGE_KEYS`].
const KEYS_PER_NEW_OBJECT: usize = 10;
const MIN_PAGE_KEYS: usize = 20_000;
const MAX_PAGE_KEYS: usize = 200_000;
/// The most withdrawn roots, markers and leases that one pass tries to delete, of each kind.
const MAX_LEFTOVERS: usize = 256;
const REFUSAL_REPORT_INTERVAL_MS: i64 = 24 * HOUR_MS;

#[derive(Debug, Default)]
pub(super) struct Sweep {
    /// The last key that the walk has passed.
    cursor: String,
    refusal: Option<StoreError>,
    reported_at: Option<i64>,
}

/// Consecutive keys, in ascending order.
#[derive(Debug)]
pub(super) struct KeyPage {
    after: String,
    keys: Vec<String>,
    is_last: bool,
}

impl KeyPage {
    pub(super) async fn list(
        archive: &Archive,
        prefix: &str,
        after: &str,
        limit: usize,
    ) -> Result<Self, StoreError> {
        let objects = archive.bucket.list_after(prefix, after, limit).await?;
        Ok(Self {
            after: after.to_owned(),
            is_last: objects.len() < limit,
            keys: objects.into_iter().map(|it| it.key).collect(),
        })
    }

    /// Whether the listing shows that `key` does not exist.
    pub(super) fn lacks(&self, key: &String) -> bool {
        let place = self.keys.binary_search(key);
        *key > self.after && place.is_err_and(|it| self.is_last || it < self.keys.len())
    }
}

impl Sweep {
    pub(super) fn take_refusal(&mut self, archive: &Archive, now: i64) -> Option<Error> {
        let is_due = self
            .reported_at
            .is_none_or(|it| is_due(it, now, REFUSAL_REPORT_INTERVAL_MS));
        let error = self.refusal.take().filter(|_| is_due)?;
        self.reported_at = Some(now);
        Some(archive.failure(&error, format!(
            "Objects of expired backups stay until the store allows their deletion. New backups are not affected. {error}"
        )))
    }

    /// Runs the deletions, and returns the number of those that the store has refused.
    async fn run_all(
        &mut self,
        archive: &Archive,
        deletions: impl Iterator<Item = impl Future<Output = Result<(), StoreError>>>,
    ) -> Result<usize, Error> {
        let mut results = stream::iter(deletions).buffer_unordered(CONCURRENT_REQUESTS);
        let mut refused = 0;
        while let Some(result) = results.next().await {
            match result {
                Err(error) if error.reason() == StoreCause::Refused => {
                    (self.refusal, refused) = (Some(error), refused + 1);
                }
                result => result.context_at(archive, "prune the backups")?,
            }
        }
        Ok(refused)
    }

    /// Deletes states. One that the store keeps gets a marker, since its objects may be deleted before it.
    pub(super) async fn retire(&mut self, archive: &Archive, times: &[i64]) -> Result<(), Error> {
        let deletions = times.iter().map(|time| async {
            let result = archive.bucket.delete(&archive.id.state_key(*time)).await;
            if result
                .as_ref()
                .is_err_and(|it| it.reason() == StoreCause::Refused)
            {
                archive.put_marker(*time, Marker::Expired).await?;
            }
            result
        });
        self.run_all(archive, deletions).await.map(drop)
    }

    /// Deletes withdrawn roots, markers that concern no root, and all leases but the newest, which it returns.
    pub(super) async fn tidy(
        &mut self,
        archive: &Archive,
        index: &Index,
    ) -> Result<Option<Lease>, Error> {
        let holds = archive.holds();
        let mut leases = holds
            .leases()
            .await
            .context_at(archive, "list the backups")?;
        let newest = leases.pop();
        let oldest = index.states.keys().chain(index.withdrawn.keys()).min();
        let markers = index.markers.iter().filter(|(time, marker)| match marker {
            Marker::Expired => !index.withdrawn.contains_key(time),
            _ => Some(time) < oldest,
        });
        let markers = markers.map(|(time, marker)| archive.marker_key(*time, *marker));
        let mut keys = Vec::from_iter(markers.take(MAX_LEFTOVERS));
        let roots = index.withdrawn.keys().take(MAX_LEFTOVERS);
        keys.extend(roots.map(|it| archive.id.state_key(*it)));
        keys.extend(
            leases
                .iter()
                .take(MAX_LEFTOVERS)
                .map(|it| holds.key_of(*it)),
        );
        self.run_all(archive, keys.iter().map(|it| archive.bucket.delete(it)))
            .await?;
        Ok(newest)
    }

    pub(super) async fn next_page(
        &self,
        archive: &Archive,
        added: usize,
    ) -> Result<KeyPage, Error> {
        let limit = added
            .saturating_mul(KEYS_PER_NEW_OBJECT)
            .clamp(MIN_PAGE_KEYS, MAX_PAGE_KEYS);
        let page = KeyPage::list(archive, &archive.id.key(""), &self.cursor, limit).await;
        page.context_at(archive, "list the objects of the backups")
    }

    /// Deletes the unused objects of `page`, as far as the budget goes. Returns whether the next page can wait.
    pub(super) async fn delete(
        &mut self,
        archive: &Archive,
        page: KeyPage,
        added: usize,
        is_unused: impl Fn(&Object) -> bool,
    ) -> Result<bool, Error> {
        let budget = added.saturating_mul(2).saturating_add(MAX_REQUESTS);
        let objects = page
            .keys
            .iter()
            .filter_map(|key| Some((key, archive.id.object(key)?)));
        let unused = Vec::from_iter(objects.filter(|it| is_unused(&it.1)).take(budget));
        let passed = match unused.last() {
            Some((key, _)) if unused.len() == budget => Some(*key),
            _ => page.keys.last().filter(|_| !page.is_last),
        };
        // The walk moves on even if a deletion fails, so that one object cannot stop it.
        self.cursor = passed.cloned().unwrap_or_default();
        let deletions = unused.iter().map(|(key, _)| archive.delete(key));
        let refused = self.run_all(archive, deletions).await?;
        Ok(passed.is_none() || refused == unused.len())
    }
}

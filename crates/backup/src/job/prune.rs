//! [`Pruner`]: the life of the objects of this cluster's backups. It adds a state that shares parts with the previous one,
//! deletes what no kept state names, and looks for missing and damaged objects.
//!
//! Two jobs may run at once, and neither locks the bucket:
//!
//! P1  a state names only objects of the states that its round began with, and objects that the round has written
//! P2  a pass deletes expired states, then lists the states again, and only then deletes objects that none of those names
//! P3  a writer lists the states after it has written its own. It withdraws that one if another job has removed a state of P1,
//!     or is so far ahead that it could take the round's objects for abandoned. So either the pass sees the state, or the
//!     writer sees the pass
//! P4  a root or part that has not been read keeps all objects that it could name

mod commit;
mod named;
mod pins;
mod scrub;
mod sweep;
#[cfg(test)]
mod tests;
mod thinning;

use std::{collections::BTreeSet, time::Duration};

use ottla_objects::holds::Lease;
use ottla_types::{Saturate, Uuid};

use self::{commit::Base, named::Named, scrub::Scrub, sweep::Sweep};
use crate::{Context, Error, archive::Archive, state::State};

const HOUR_MS: i64 = 3_600_000;
/// The age up to which all states stay, and also the objects that no state names.
const RECENT_MS: i64 = HOUR_MS / 4;
/// The most time by which another job's state may be ahead of a new one (P3).
const MAX_LEAD_MS: i64 = 10_000;
/// The time between two passes.
const INTERVAL_MS: i64 = 60_000;
/// The objects that one pass may read, and those that it may delete beyond twice the number of new ones. So it keeps up with
/// the rounds, but does not delay the next one for long.
const MAX_REQUESTS: usize = 2000;

#[derive(Debug)]
pub(super) struct Pruner {
    /// How long backups are kept.
    pub(super) retention: Duration,
    /// The chunks that the newest state names, and that are missing or damaged.
    pub(super) lost: BTreeSet<String>,
    /// The segments that are missing or damaged, until their offsets have left the log.
    pub(super) lost_segments: BTreeSet<Uuid>,
    base: Option<Base>,
    /// The newest lease in the bucket.
    lease: Option<Lease>,
    named: Named,
    scrub: Scrub,
    sweep: Sweep,
    /// The number of objects that states have added since the last pass.
    added: usize,
    /// The time of the last pass that left nothing to do, and of the last search for damage.
    finished_at: i64,
    scrubbed_at: i64,
    /// The failure of the last pass.
    failure: Option<Error>,
}

impl Default for Pruner {
    fn default() -> Self {
        Self {
            retention: Duration::from_secs(48 * 3600),
            lost: BTreeSet::new(),
            lost_segments: BTreeSet::new(),
            base: None,
            lease: None,
            named: Named::default(),
            scrub: Scrub::default(),
            sweep: Sweep::default(),
            added: 0,
            finished_at: 0,
            scrubbed_at: 0,
            failure: None,
        }
    }
}

/// Whether `interval` has passed between `last` and `now`, or the clock has gone back.
fn is_due(last: i64, now: i64, interval: i64) -> bool {
    !(0..interval).contains(&now.saturating_sub(last))
}

impl Pruner {
    fn retention_ms(&self) -> i64 {
        self.retention.as_millis().saturate()
    }

    /// Prunes and looks for damage, if that is due. `newest` has just been committed. Returns the worst problem.
    pub(super) async fn run(
        &mut self,
        archive: &Archive,
        newest: &State,
        _: &[i64],
    ) -> Option<Error> {
        let (now, interval) = (newest.time, INTERVAL_MS.min(self.retention_ms() / 4));
        if is_due(self.finished_at, now, interval) {
            let result = Box::pin(self.pass(archive, newest)).await;
            if result != Ok(false) {
                self.finished_at = now;
            }
            self.failure = result.err().or_else(|| self.named.take_problem(archive));
        }
        if is_due(self.scrubbed_at, now, interval) {
            self.scrubbed_at = now;
            let result = Box::pin(self.look_for_damage(archive, newest)).await;
            self.failure = self.failure.take().or_else(|| result.err());
        }
        let damage = self.scrub.finding.take();
        let problem = damage.or_else(|| self.failure.clone());
        problem.or_else(|| self.sweep.take_refusal(archive, now))
    }

    /// Deletes expired states and one page of unused objects. Returns whether the next pass can wait.
    async fn pass(&mut self, archive: &Archive, newest: &State) -> Result<bool, Error> {
        let added = std::mem::take(&mut self.added);
        let mut index = archive
            .index()
            .await
            .context_at(archive, "list the backups")?;
        if !self.named.read_roots(archive, &index).await? {
            return Ok(false);
        }
        let in_use = pins::of_restores(&archive.id, newest);
        let expired = thinning::expired(&self.named, newest.time, self.retention_ms(), &in_use);
        let batch = &expired[..expired.len().min(MAX_REQUESTS)];
        self.sweep.retire(archive, batch).await?;
        self.lease = self.sweep.tidy(archive, &index).await?;
        // Another job may have removed a state during the first listing, so this one is needed in any case (P2).
        index = archive
            .index()
            .await
            .context_at(archive, "list the backups")?;
        if !self.named.read_roots(archive, &index).await? {
            return Ok(false);
        }
        let live = self.named.live(archive, &index).await?;
        let grace = self.retention_ms().clamp(2 * MAX_LEAD_MS, RECENT_MS);
        let page = self.sweep.next_page(archive, added).await?;
        self.find_missing(archive, newest, &page);
        let unused = |object: &_| live.is_unused(object, newest.time, grace);
        let is_swept = self.sweep.delete(archive, page, added, unused).await?;
        Ok(is_swept && live.is_complete && batch.len() == expired.len())
    }
}

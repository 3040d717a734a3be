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
use crate::{
    Context, Error,
    archive::{Archive, Index},
    state::State,
};

const HOUR_MS: i64 = 3_600_000;
/// The age up to which the objects that no state names stay.
const RECENT_MS: i64 = HOUR_MS / 4;
/// The most time by which another job's state may be ahead of a new one (P3).
const MAX_LEAD_MS: i64 = 10_000;
/// The time between two passes, for every [`STATES_PER_INTERVAL`] states. So the listings of the passes cost the same per
/// round, however many states are kept.
const INTERVAL_MS: i64 = 60_000;
const STATES_PER_INTERVAL: usize = 200;
/// The objects that one pass may delete beyond twice the number of new ones. So it keeps up with the rounds,
/// but does not delay the next one for long.
const MAX_REQUESTS: usize = 2000;

#[derive(Debug)]
pub(super) struct Pruner {
    /// How long backups are kept.
    pub(super) retention: Duration,
    /// The chunks that the newest state names, and that are missing or damaged.
    pub(super) lost: BTreeSet<String>,
    /// The segments that are missing or damaged, until their offsets have left the log.
    pub(super) lost_segments: BTreeSet<Uuid>,
    /// The states in the bucket. Each round lists the newest ones again, and each pass all.
    pub(super) index: Index,
    base: Option<Base>,
    /// The newest lease in the bucket.
    lease: Option<Lease>,
    named: Named,
    scrub: Scrub,
    sweep: Sweep,
    /// The number of objects that states have added since the last pass.
    added: usize,
    /// The time of the last pass that left nothing to do.
    finished_at: i64,
    /// The failure of the last pass.
    failure: Option<Error>,
}

impl Default for Pruner {
    fn default() -> Self {
        Self {
            retention: Duration::from_secs(48 * 3600),
            lost: BTreeSet::new(),
            lost_segments: BTreeSet::new(),
            index: Index::default(),
            base: None,
            lease: None,
            named: Named::default(),
            scrub: Scrub::default(),
            sweep: Sweep::default(),
            added: 0,
            finished_at: 0,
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

    /// The time before which a pack must not keep bytes that the state of `now` does not need.
    pub(super) fn oldest_shared(&self, now: i64) -> i64 {
        now.saturating_sub((self.retention_ms() / 4).min(24 * HOUR_MS))
    }

    /// Prunes if that is due, and looks for damage. `newest` has just been committed. Returns the worst problem.
    pub(super) async fn run(&mut self, archive: &Archive, newest: &State) -> Option<Error> {
        // A failure is reported until the next pass, so that one comes early.
        let factor: i64 = match self.failure {
            Some(_) => 1,
            None => (1 + self.index.states.len() / STATES_PER_INTERVAL).saturate(),
        };
        let (now, interval) = (
            newest.time,
            (INTERVAL_MS * factor).min(self.retention_ms() / 4),
        );
        let known = self.read_roots(archive).await;
        if known == Ok(true) && is_due(self.finished_at, now, interval) {
            let result = Box::pin(self.pass(archive, newest)).await;
            if result != Ok(false) {
                self.finished_at = now;
            }
            self.failure = result.err().or_else(|| self.named.take_problem(archive));
        }
        let scrubbed = Box::pin(self.look_for_damage(archive, newest)).await;
        self.failure = self.failure.take().or_else(|| scrubbed.err());
        let damage = self.scrub.finding.take();
        let problem = damage
            .or_else(|| known.err())
            .or_else(|| self.failure.clone());
        problem.or_else(|| self.sweep.take_refusal(archive, now))
    }

    /// Reads the new roots of the index. Returns false if some are left or gone; the next round then lists all states.
    async fn read_roots(&mut self, archive: &Archive) -> Result<bool, Error> {
        let is_complete = Box::pin(self.named.read_roots(archive, &self.index)).await?;
        if !is_complete {
            self.index = Index::default();
        }
        Ok(is_complete)
    }

    /// Deletes expired states and one page of unused objects. Returns whether the next pass can wait.
    async fn pass(&mut self, archive: &Archive, newest: &State) -> Result<bool, Error> {
        let added = std::mem::take(&mut self.added);
        let in_use = pins::of_restores(&archive.id, newest);
        let expired = thinning::expired(&self.named, newest.time, self.retention_ms(), &in_use);
        let batch = &expired[..expired.len().min(MAX_REQUESTS)];
        self.sweep.retire(archive, batch).await?;
        self.lease = self.sweep.tidy(archive, &self.index).await?;
        // Another job may have removed a state during the last listing, so this one is needed in any case (P2).
        self.index = archive
            .index()
            .await
            .context_at(archive, "list the backups")?;
        if !self.read_roots(archive).await? {
            return Ok(false);
        }
        let live = self
            .named
            .live(archive, &self.index, self.base.as_ref())
            .await?;
        let grace = self.retention_ms().clamp(2 * MAX_LEAD_MS, RECENT_MS);
        let page = self.sweep.next_page(archive, added).await?;
        self.find_missing(archive, newest, &page);
        let unused = |object: &_| live.is_unused(object, newest.time, grace);
        let is_swept = self.sweep.delete(archive, page, added, unused).await?;
        Ok(is_swept && live.is_complete && batch.len() == expired.len())
    }
}

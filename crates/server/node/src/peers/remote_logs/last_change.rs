//! [`LastChange`]: keeps the time of the latest change of settings in the bucket, which outlasts a rollback of all disks.
//!
//! A broker reads it once after its start, and raises it only while the metadata lacks no change.

use ottla_metadata::changes;
use ottla_tiering::{METADATA_TOPIC, StoreError, StoreOutcome, StoreRequest};
use ottla_types::{Mono, WallMs};

use super::{Caller, Turn};
use crate::partitions::BucketChange;

#[derive(Debug, Default)]
pub(super) struct LastChange {
    /// The latest time that the bucket is known to have.
    stored: Option<WallMs>,
    is_calling: bool,
    failures: u32,
    /// The time of the next step, if one is due.
    next_step: Option<Mono>,
}

impl LastChange {
    pub(super) const fn next_deadline(&self) -> Option<Mono> {
        self.next_step
    }

    /// Asks for a step, since the metadata may have changed.
    pub(super) fn wake(&mut self) {
        if !self.is_calling {
            self.next_step.get_or_insert(Mono(0));
        }
    }

    pub(super) fn step(&mut self, turn: &mut Turn<'_>) {
        if self.next_step.take_if(|at| *at <= turn.now.mono).is_none() {
            return;
        }
        let Some(cluster) = turn.image.topics().id_of(METADATA_TOPIC) else {
            return;
        };
        let directories = turn.node.directories();
        let time = match directories.bucket_change() {
            BucketChange::Read(_) => match changes::last(turn.image) {
                last if last > self.stored && directories.may_delete(turn.image) => last,
                _ => return,
            },
            _ => None,
        };
        self.is_calling = true;
        turn.call(Caller::LastChange, StoreRequest::LastChange(cluster, time));
    }

    /// Processes the store's reply. Its error is logged with the call.
    pub(super) fn replied(
        &mut self,
        turn: &mut Turn<'_>,
        result: &Result<StoreOutcome, StoreError>,
    ) {
        let found = if let Ok(StoreOutcome::LastChange(time)) = result {
            (self.stored, self.failures, self.next_step) = (*time, 0, Some(Mono(0)));
            BucketChange::Read(*time)
        } else {
            self.failures = self.failures.saturating_add(1);
            self.next_step = Some(turn.retry_at(self.failures));
            BucketChange::Unreadable
        };
        self.is_calling = false;
        // A later answer may have a change that this broker's image does not have yet.
        if !matches!(
            turn.node.directories().bucket_change(),
            BucketChange::Read(_)
        ) {
            (turn.node.partitions())
                .rollbacks()
                .note_bucket_change(turn.now.mono, found, turn.out);
        }
    }
}

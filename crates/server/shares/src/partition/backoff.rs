//! The wait of a released record before its next delivery.
//!
//! R1  only a release by a member starts a wait. A lapsed lock and the end of a session do not
//! R2  a waiting record is stored as available, so a new leader starts its wait again: a retry may be late, but not early

use std::ops::Range;

use ottla_types::{Mono, Offset};

use super::{
    QueueConfig, SharePartition,
    in_flight::{Record, RecordState},
};

/// The times at which the waiting records of a share partition were released.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RetryTimes(Vec<(Range<Offset>, Mono)>);

impl QueueConfig {
    /// The end of a record's wait, if it is waiting.
    pub(super) fn retry_time(&self, record: &Record) -> Option<Mono> {
        let RecordState::Waiting(since) = record.state else {
            return None;
        };
        let doublings = record.delivery_count.unsigned_abs().saturating_sub(1);
        let wait = self
            .retry_backoff
            .saturating_mul(2u32.saturating_pow(doublings.into()));
        Some(since + wait.min(self.max_retry_backoff))
    }
}

impl SharePartition {
    /// The waits to pass to [`resume_waits`](Self::resume_waits), if the same leader drops this share partition and loads
    /// it again. `None` if no record would wait then.
    #[must_use]
    pub fn retry_times(&self) -> Option<RetryTimes> {
        let is_retried = |it: &Record| it.delivery_count > 0;
        if !self.queue.has_backoff() || self.records.count(self.records.span(), is_retried) == 0 {
            return None;
        }
        let waits = self.records.all().filter_map(|(range, record)| {
            let RecordState::Waiting(since) = record.state else {
                return None;
            };
            Some((range, since))
        });
        Some(RetryTimes(waits.collect()))
    }

    /// Lets the records of a state that was just loaded wait for their retry. Call it after
    /// [`set_queue`](Self::set_queue). Without `known` times, each record that was delivered before waits from `now` on.
    pub fn resume_waits(&mut self, now: Mono, known: Option<RetryTimes>) {
        if !self.queue.has_backoff() {
            return;
        }
        for (range, since) in known.map_or_else(|| vec![(self.records.span(), now)], |it| it.0) {
            self.records.update(range, |record| {
                if record.state == RecordState::Available && record.delivery_count > 0 {
                    record.state = RecordState::Waiting(since);
                }
            });
        }
        self.end_waits(now);
    }

    /// Makes the records available whose wait is over.
    pub(super) fn end_waits(&mut self, now: Mono) {
        let mut has_ended = false;
        self.records.update(self.records.span(), |record| {
            if self.queue.retry_time(record).is_some_and(|it| it <= now) {
                (record.state, has_ended) = (RecordState::Available, true);
            }
        });
        self.watch_waits(self.records.span());
        self.announce(false, has_ended);
    }

    /// Asks for a tick at the end of the first wait within a range.
    pub(super) fn watch_waits(&mut self, within: Range<Offset>) {
        let ends = self
            .records
            .iter(within)
            .filter_map(|(_, it)| self.queue.retry_time(it));
        if let Some(first) = ends.min() {
            self.check_locks_at(first);
        }
    }
}

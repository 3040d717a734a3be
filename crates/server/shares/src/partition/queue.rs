//! The settings that make a share group a queue with retry backoff or key order, and the window of records in flight.
//!
//! In Apache Kafka, the window has `share.partition.max.record.locks` offsets from the first unfinished record on. In a
//! queue, one record can wait for minutes, and must not stop the others.
//!
//! W1  in a queue, only unfinished records count against that limit, and the window spans at most [`MAX_SPAN`] offsets
//! W2  the size of the stored state follows the number of unfinished records, and not the span

use std::{sync::Arc, time::Duration};

use ottla_types::{Offset, Saturate};

use super::{
    SharePartition,
    in_flight::{Record, RecordState, len},
};
use crate::batch::{DeliveryState, StateBatch};

/// The most offsets from the first unfinished record to a new one (W1).
const MAX_SPAN: i64 = 10_000_000;

/// Ottla's own settings of a share group. The default is Apache Kafka's behaviour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QueueConfig {
    /// `ottla.share.retry.backoff.ms`: the wait after the release of a first delivery. It doubles with each delivery.
    pub retry_backoff: Duration,
    /// `ottla.share.retry.backoff.max.ms`: the longest wait.
    pub max_retry_backoff: Duration,
    /// Whether `ottla.share.ordering` is `key`. The caller must then [supply the keys](SharePartition::add_keys).
    pub has_key_order: bool,
}

impl Default for QueueConfig {
    fn default() -> Self {
        Self {
            retry_backoff: Duration::ZERO,
            max_retry_backoff: Duration::from_secs(60),
            has_key_order: false,
        }
    }
}

impl QueueConfig {
    /// Whether the group has a retry backoff or key order.
    #[must_use]
    pub const fn is_on(&self) -> bool {
        self.has_backoff() || self.has_key_order
    }

    pub(super) const fn has_backoff(&self) -> bool {
        !self.retry_backoff.is_zero()
    }
}

/// The records in flight that cannot be delivered yet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QueueWaits {
    /// The number of records whose retry backoff is not over.
    pub for_retry: i64,
    /// The number of records behind an unfinished one with the same key.
    pub for_key: i64,
    /// Whether the window has no room for new records.
    pub is_full: bool,
    /// The record that blocks the most others.
    pub blocker: Option<Blocker>,
}

/// An unfinished record for which later records with the same key wait.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blocker {
    /// The offset of the record.
    pub offset: Offset,
    /// The number of records in flight that wait for it.
    pub blocked: i64,
    /// How often it was delivered.
    pub delivery_count: i16,
    /// The member that has acquired it.
    pub member: Option<Arc<str>>,
}

impl SharePartition {
    /// Changes the backoff and the key order. A new backoff also applies to the records that are waiting. Key order
    /// applies to later acquisitions. Try waiting fetches again afterwards.
    pub fn set_queue(&mut self, queue: QueueConfig) {
        if self.is_closed || std::mem::replace(&mut self.queue, queue) == queue {
            return;
        }
        self.set_key_order(queue.has_key_order);
        self.watch_waits(self.records.span());
    }

    /// The records that wait for a retry or for their key.
    #[must_use]
    pub fn waits(&self) -> QueueWaits {
        let count = |matches: fn(&Record) -> bool| self.records.count(self.records.span(), matches);
        QueueWaits {
            for_retry: count(|it| matches!(it.state, RecordState::Waiting(_))),
            for_key: count(|it| it.is_blocked && it.state == RecordState::Available),
            is_full: self.is_full(),
            blocker: self.blocker(),
        }
    }

    /// The number of new records that fit into the window (W1).
    pub(super) fn room(&self) -> i64 {
        let (limit, span) = (self.config.max_record_locks, len(&self.records.span()));
        if self.queue.is_on() {
            limit
                .saturating_sub(self.records.unfinished())
                .min(MAX_SPAN - span)
        } else {
            limit.saturating_sub(span)
        }
    }

    pub(super) fn is_full(&self) -> bool {
        self.room() <= 0
    }

    /// From time to time, stores each run of finished records as one batch (W2). The share coordinator keeps finished
    /// records apart if their states or delivery counts differ, and the highest count replaces all others.
    pub(super) fn join_stored_batches(&mut self) {
        let limit = self.config.max_record_locks.saturating_mul(2);
        let stored: i64 = self.stored_batches.saturate();
        if !self.queue.is_on() || stored.min(len(&self.records.span())) <= limit {
            return;
        }
        self.stored_batches = 0;
        let finished = self
            .records
            .all()
            .filter(|(_, record)| record.is_finished());
        self.changes.extend(finished.map(|(range, _)| StateBatch {
            first_offset: range.start,
            last_offset: range.end.plus(-1),
            state: DeliveryState::ARCHIVED,
            delivery_count: i16::MAX,
        }));
    }
}

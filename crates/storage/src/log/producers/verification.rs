//! Transactional batches whose transaction is being verified with its coordinator.
//!
//! Before the leader appends the first batch of a transaction, it asks the coordinator whether that
//! transaction is open. If the transaction ends meanwhile, the guard that the leader holds becomes
//! invalid, so that no batch is appended behind the marker that should have ended its transaction.
//!
//! Spec: KIP-890.

use std::collections::BTreeMap;

use ottla_records::BatchHeader;
use ottla_types::{Now, ProducerEpoch, ProducerId};

use super::Producers;
use crate::log::{Log, error::AppendError};

/// Shows that a transaction was verified. Valid until the transaction ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VerificationGuard(u64);

/// The proof that an append needs that its batch's transaction is open.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Verification {
    /// None: `transaction.partition.verification.enable` is off.
    #[default]
    Off,
    /// The append needs an open transaction in this log, or a valid guard.
    Required(Option<VerificationGuard>),
    /// For the marker of a producer whose epoch rises with every transaction (KIP-1228): it ends only a
    /// transaction with a lower epoch, so that a delayed marker does not end the next one.
    LowerEpoch,
}

/// The first batch of a transaction that is about to be verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnverifiedBatch {
    /// Its producer.
    pub producer_id: ProducerId,
    /// Epoch of the producer.
    pub epoch: ProducerEpoch,
    /// First sequence number.
    pub sequence: i32,
    /// Whether the producer's epoch rises with every transaction (`transaction.version` 2).
    pub supports_epoch_bump: bool,
}

/// The transactions that are being verified.
#[derive(Debug, Default)]
pub(in crate::log) struct Verifications {
    pending: BTreeMap<i64, PendingVerification>,
    given: u64,
}

#[derive(Clone, Copy, Debug)]
struct PendingVerification {
    guard: VerificationGuard,
    epoch: ProducerEpoch,
    lowest_sequence: i32,
    supports_epoch_bump: bool,
    since_ms: i64,
}

impl Log {
    /// Returns a guard, to be taken before the coordinator is asked about the transaction of
    /// `first`. `None` if the transaction is open in this log already, so that no verification is
    /// needed.
    pub fn start_verification(
        &self,
        now: Now,
        first: &UnverifiedBatch,
    ) -> Option<VerificationGuard> {
        if is_open(&self.producers.lock(), first.producer_id, first.epoch) {
            return None;
        }
        Some(self.producers.verifications.lock().start(now, first))
    }
}

impl Verifications {
    fn start(&mut self, now: Now, first: &UnverifiedBatch) -> VerificationGuard {
        self.given += 1;
        let new = PendingVerification {
            guard: VerificationGuard(self.given),
            epoch: first.epoch,
            lowest_sequence: first.sequence,
            supports_epoch_bump: first.supports_epoch_bump,
            since_ms: now.wall.0,
        };
        let pending = self.pending.entry(first.producer_id.0).or_insert(new);
        if first.epoch > pending.epoch {
            pending.epoch = first.epoch;
            pending.lowest_sequence = first.sequence;
        } else if first.epoch == pending.epoch {
            // Of several batches in flight the one with the lowest sequence number must be the first.
            pending.lowest_sequence = pending.lowest_sequence.min(first.sequence);
        }
        pending.guard
    }

    /// Checks that the transaction of a batch is open or verified.
    pub(in crate::log) fn check(
        &self,
        producers: &Producers,
        header: &BatchHeader,
        verification: Verification,
    ) -> Result<(), AppendError> {
        let (id, epoch) = (header.producer_id(), header.producer_epoch());
        let guard = match verification {
            Verification::Off => return Ok(()),
            Verification::Required(guard) => guard,
            // A producer never has the highest epoch: it only fences others.
            Verification::LowerEpoch if epoch.0 != i16::MAX && is_open(producers, id, epoch) => {
                return Err(AppendError::InvalidProducerEpoch {
                    producer_id: id,
                    epoch,
                    current: epoch,
                });
            }
            Verification::LowerEpoch => return Ok(()),
        };
        if !header.is_transactional() || header.is_control() || is_open(producers, id, epoch) {
            return Ok(());
        }
        let Some(pending) = self.pending.get(&id.0).filter(|p| Some(p.guard) == guard) else {
            return Err(AppendError::UnverifiedTransaction(id));
        };
        let must_begin = pending.supports_epoch_bump && producers.get(id).is_none();
        let sequence = header.base_sequence();
        if sequence > pending.lowest_sequence || (must_begin && sequence != 0) {
            return Err(AppendError::OutOfOrderSequence {
                producer_id: id,
                epoch,
                sequence,
                last: producers.get(id).map_or(-1, |state| state.last_sequence()),
            });
        }
        Ok(())
    }

    /// Invalidates the guard of a producer, because a batch or a marker of its transaction was
    /// appended.
    pub(in crate::log) fn end(&mut self, id: ProducerId) {
        self.pending.remove(&id.0);
    }

    /// Forgets verifications that were begun long ago.
    pub(in crate::log) fn expire(&mut self, now_ms: i64, expiration_ms: i64) {
        self.pending
            .retain(|_, pending| now_ms.saturating_sub(pending.since_ms) < expiration_ms);
    }
}

fn is_open(producers: &Producers, id: ProducerId, epoch: ProducerEpoch) -> bool {
    producers
        .get(id)
        .is_some_and(|state| state.epoch == epoch && state.current_txn_first_offset.is_some())
}

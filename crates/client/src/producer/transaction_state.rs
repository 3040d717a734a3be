//! The state of a transactional producer. It is kept under the accumulator's lock, so that a record
//! is either part of a transaction or refused.

use super::batch::Identity;
use crate::{ClientError, TransactionError, TransactionErrorKind};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Phase {
    #[default]
    Uninitialized,
    /// Between two transactions.
    Ready,
    Open,
    /// A commit waits for the records to be written.
    Flushing,
    /// A commit has asked the coordinator, or is about to.
    Committing,
    Aborting,
    /// The transaction is aborted, and the producer needs a new epoch (transaction version 1).
    Bumping,
}

#[derive(Debug, Default)]
pub(super) struct ProducerTransaction {
    pub(super) phase: Phase,
    /// Whether partitions join a transaction with their first write, and each transaction has its
    /// own epoch (KIP-890).
    pub(super) is_version_2: bool,
    pub(super) identity: Option<Identity>,
    /// Whether the coordinator may know of the present transaction.
    pub(super) is_started: bool,
    /// Whether a request to commit may have taken effect.
    pub(super) is_in_doubt: bool,
    /// Whether a call that sends offsets has not ended. If its future was dropped, it never will.
    pub(super) is_sending_offsets: bool,
    /// The abortable or fatal error. While there is one, no batch is sent.
    pub(super) failure: Option<TransactionError>,
}

impl ProducerTransaction {
    /// Records `error` unless an earlier one is at least as severe. Returns the one that counts.
    pub(super) fn fail(&mut self, error: TransactionError) -> TransactionError {
        if error.kind == TransactionErrorKind::Fatal && self.check_not_fatal().is_ok() {
            self.failure = None;
        }
        self.failure.get_or_insert(error).clone()
    }

    /// Fails the present transaction, if it still accepts or writes records.
    pub(super) fn fail_write(&mut self, cause: &ClientError) {
        if matches!(self.phase, Phase::Open | Phase::Flushing) {
            self.fail(TransactionError::of_write(cause.clone()));
        }
    }

    pub(super) fn check_not_fatal(&self) -> Result<(), TransactionError> {
        match &self.failure {
            Some(error) if error.kind == TransactionErrorKind::Fatal => Err(error.clone()),
            _ => Ok(()),
        }
    }

    /// Fails unless the producer is in one of the phases `allowed`, and has no failure.
    pub(super) fn check(&self, allowed: &[Phase]) -> Result<(), TransactionError> {
        match &self.failure {
            Some(error) => Err(error.clone()),
            None => self.check_phase(allowed),
        }
    }

    pub(super) fn check_phase(&self, allowed: &[Phase]) -> Result<(), TransactionError> {
        if allowed.contains(&self.phase) {
            return Ok(());
        }
        let mut error = TransactionError::invalid_state(match self.phase {
            Phase::Uninitialized => "Transactions have not been initialized.",
            Phase::Ready => "No transaction is in progress.",
            Phase::Open => "A transaction is in progress.",
            Phase::Flushing | Phase::Committing => "A commit is in progress and must be repeated.",
            Phase::Aborting | Phase::Bumping => "An abort is in progress and must be repeated.",
        });
        error.is_outcome_unknown = self.is_in_doubt;
        Err(error)
    }
}

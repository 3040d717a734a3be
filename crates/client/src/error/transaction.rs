//! The errors of transactions.

use ottla_types::ErrorCode;
use thiserror::Error;

use super::ClientError;

/// The reaction that a [`TransactionError`] calls for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TransactionErrorKind {
    /// The call has timed out. Repeat it, and it continues where it stopped.
    Retriable,
    /// The transaction has not been committed, and never will be. Abort it, then begin another.
    Abortable,
    /// The producer cannot be used any more, for example because a newer one has its transactional
    /// id. Close it.
    Fatal,
    /// The call is not allowed in the producer's present state. It has changed nothing.
    InvalidState,
}

/// The error of a producer's transactional call.
#[derive(Clone, Debug, Error)]
#[error("{cause}{}", if *.is_outcome_unknown { " The transaction may have been committed." } else { "" })]
#[non_exhaustive]
pub struct TransactionError {
    /// The necessary reaction.
    pub kind: TransactionErrorKind,
    /// The underlying error.
    pub cause: ClientError,
    /// Whether a request to commit may have taken effect. The error is then never
    /// [`Abortable`](TransactionErrorKind::Abortable). If it is fatal, initialize a new producer,
    /// which completes or aborts the transaction, and continue from the committed offsets.
    pub is_outcome_unknown: bool,
}

impl TransactionError {
    pub(crate) const fn new(kind: TransactionErrorKind, cause: ClientError) -> Self {
        Self {
            kind,
            cause,
            is_outcome_unknown: false,
        }
    }

    pub(crate) fn invalid_state(text: &str) -> Self {
        let cause = ClientError::Argument(text.into());
        Self::new(TransactionErrorKind::InvalidState, cause)
    }

    /// The error of a transaction in which records or offsets could not be written.
    pub(crate) const fn of_write(cause: ClientError) -> Self {
        let kind = match cause.code() {
            _ if cause.is_authentication_failure() => TransactionErrorKind::Fatal,
            Some(
                ErrorCode::PRODUCER_FENCED
                | ErrorCode::INVALID_PRODUCER_ID_MAPPING
                | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
                | ErrorCode::CLUSTER_AUTHORIZATION_FAILED
                | ErrorCode::UNSUPPORTED_VERSION,
            ) => TransactionErrorKind::Fatal,
            // With INVALID_PRODUCER_EPOCH the transaction may only have timed out. If the producer
            // was fenced, the abort finds that out.
            _ => TransactionErrorKind::Abortable,
        };
        Self::new(kind, cause)
    }

    /// The error of a commit that has ended with `cause`. `is_in_doubt` says whether one of its
    /// requests may have taken effect.
    pub(crate) fn of_commit(cause: ClientError, is_in_doubt: bool) -> Self {
        let kind = match cause.code() {
            _ if cause.is_transient() => TransactionErrorKind::Retriable,
            // The coordinator has aborted the transaction, usually after its timeout.
            Some(ErrorCode::TRANSACTION_ABORTABLE | ErrorCode::INVALID_TXN_STATE)
                if !is_in_doubt =>
            {
                TransactionErrorKind::Abortable
            }
            _ => TransactionErrorKind::Fatal,
        };
        Self {
            kind,
            cause,
            is_outcome_unknown: is_in_doubt,
        }
    }

    /// The error of a call that can only be repeated or given up: an initialization or an abort.
    pub(crate) fn of_recovery(cause: ClientError) -> Self {
        let kind = if cause.is_transient() {
            TransactionErrorKind::Retriable
        } else {
            TransactionErrorKind::Fatal
        };
        Self::new(kind, cause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_in_doubt_is_never_abortable() {
        let codes = (-1..200).map(|code| ClientError::api(ErrorCode(code)));
        for cause in codes.chain([ClientError::Disconnected, ClientError::Timeout("".into())]) {
            let error = TransactionError::of_commit(cause, true);
            assert!(error.is_outcome_unknown);
            assert_ne!(error.kind, TransactionErrorKind::Abortable, "{error}");
        }
    }
}

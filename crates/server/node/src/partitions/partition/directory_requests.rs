//! Limits how many requests can wait for the disk of one log directory.
//!
//! While a disk hangs, each request that uses it occupies a thread.

use ottla_types::{
    ErrorCode,
    sharded::{Permit, Permits},
};

/// Number of requests that currently use one log directory.
#[derive(Debug, Default)]
pub(crate) struct DirectoryRequests(Permits);

/// Larger than the number of threads while no disk hangs.
const MAX_REQUESTS: usize = 256;

impl DirectoryRequests {
    /// Counts a request until the returned value is dropped.
    ///
    /// # Errors
    /// `KAFKA_STORAGE_ERROR`, which clients retry, if too many requests use the directory.
    pub(super) fn begin(&self) -> Result<Permit<'_>, ErrorCode> {
        self.0
            .try_acquire(MAX_REQUESTS)
            .ok_or(ErrorCode::KAFKA_STORAGE_ERROR)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_too_many_is_refused_until_another_ends() {
        let requests = DirectoryRequests::default();
        let mut inside: Vec<_> = (0..MAX_REQUESTS).map(|_| requests.begin()).collect();
        assert!(inside.iter().all(Result::is_ok));
        let refused = requests.begin().err();
        assert_eq!(refused, Some(ErrorCode::KAFKA_STORAGE_ERROR));
        inside.pop();
        assert!(requests.begin().is_ok());
    }
}

//! The errors of a running mirror.

use std::time::Duration;

use thiserror::Error;

/// The reason why a mirror cannot continue, or has not stopped cleanly.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum MirrorError {
    /// TLS or SASL failed at the first contact with a cluster. Later failures are logged and retried.
    #[error("Authentication with cluster {cluster} failed: {reason}")]
    Authentication {
        /// The alias of the cluster.
        cluster: String,
        /// The error of the client.
        reason: String,
    },
    /// A task has panicked.
    #[error("A task has failed: {0}")]
    Task(String),
    /// The stop took too long. Nothing is lost: the next process continues from the last committed positions.
    #[error(
        "Work in progress was abandoned after {} s. The next start continues from the last committed positions", .0.as_secs_f64()
    )]
    StopTimedOut(Duration),
}

//! Errors of the benchmarks.

use std::io;

use ottla_types::ErrorCode;
use ottla_wire::{DecodeError, EncodeError};
use thiserror::Error;

/// Why a measurement has failed.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum BenchError {
    /// A file or a socket failed.
    #[error("{what} failed")]
    Io {
        /// The attempted action.
        what: &'static str,
        /// The error of the operating system.
        #[source]
        source: io::Error,
    },
    /// The server has sent a malformed response.
    #[error("the server's answer cannot be read")]
    Decode(#[from] DecodeError),
    /// A request cannot be encoded.
    #[error("a request cannot be written")]
    Encode(#[from] EncodeError),
    /// The server has returned an error code.
    #[error("{what} was answered {code}")]
    Refused {
        /// The request.
        what: &'static str,
        /// The error code.
        code: ErrorCode,
    },
    /// The server does not support what the measurement requires.
    #[error("the server does not support {0}")]
    Unsupported(&'static str),
    /// An action has taken too long.
    #[error("{0} took too long")]
    Timeout(&'static str),
    /// The results of a workload are wrong.
    #[error("wrong result: {0}")]
    Wrong(String),
    /// The command line is invalid.
    #[error("{0}")]
    Usage(String),
}

/// Adds the attempted action to errors of the operating system.
pub trait While<T> {
    /// Adds `what` to the error.
    ///
    /// # Errors
    /// The same error, with `what`.
    fn during(self, what: &'static str) -> Result<T, BenchError>;
}

impl<T, E: Into<io::Error>> While<T> for Result<T, E> {
    fn during(self, what: &'static str) -> Result<T, BenchError> {
        self.map_err(|error| {
            let mut source: io::Error = error.into();
            // This is how a blocking socket reports its timeout.
            if source.kind() == io::ErrorKind::WouldBlock {
                source = io::ErrorKind::TimedOut.into();
            }
            BenchError::Io { what, source }
        })
    }
}

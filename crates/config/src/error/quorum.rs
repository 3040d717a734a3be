//! Errors in the addresses of the controller quorum.

use thiserror::Error;

/// Why `controller.quorum.voters` or `controller.quorum.bootstrap.servers` is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum QuorumError {
    /// A voter without exactly one `@`.
    #[error(
        "Invalid configuration value for controller.quorum.voters. Each entry should be in the form `{{id}}@{{host}}:{{port}}`."
    )]
    NotAVoter,
    /// A voter's id is not a number.
    #[error("Failed to parse voter ID as an integer from {0}")]
    NotAnId(String),
    /// A voter's address has no host.
    #[error(
        "Failed to parse host name from entry {0} for the configuration controller.quorum.voters. Each entry should be in the form `{{id}}@{{host}}:{{port}}`."
    )]
    NoHost(String),
    /// A voter's address has no port.
    #[error(
        "Failed to parse host port from entry {0} for the configuration controller.quorum.voters. Each entry should be in the form `{{id}}@{{host}}:{{port}}`."
    )]
    NoPort(String),
    /// A voter's host means every interface.
    #[error("Host string ({0}) is not routeable")]
    NotRoutable(String),
    /// A bootstrap server is not `host:port`.
    #[error(
        "Failed to parse host name from {0} for the configuration controller.quorum.bootstrap.servers. Each entry should be in the form \"{{host}}:{{port}}\""
    )]
    NotAnAddress(String),
}

//! Errors of starting and stopping a node.

use std::{io, net::SocketAddr};

use ottla_node::{DirectoryError, FormatError};
use ottla_quorum::MetadataLogError;
use ottla_storage::broker::directory::DirectoryError as StorageDirectoryError;

/// Why a node did not start, or did not stop cleanly.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// A log directory cannot be used.
    #[error(transparent)]
    Storage(#[from] StorageDirectoryError),
    /// The partitions of a log directory cannot be used.
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    /// The metadata log cannot be used.
    #[error(transparent)]
    Metadata(#[from] MetadataLogError),
    /// The log directories cannot be opened or formatted.
    #[error(transparent)]
    Format(#[from] FormatError),
    /// The host of a listener cannot be resolved.
    #[error("Socket server failed to bind to {host}:{port}: the host is not known.")]
    UnknownHost {
        /// The host.
        host: String,
        /// The port.
        port: u16,
    },
    /// A listener cannot be bound.
    #[error("Socket server failed to bind to {address}: {source}.")]
    Bind {
        /// The address.
        address: SocketAddr,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The runtime or a thread cannot be started, or random numbers cannot be read.
    #[error("cannot {what}: {source}")]
    System {
        /// The attempted action.
        what: &'static str,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The configuration asks for a feature that this version does not have.
    #[error("{0}")]
    Unsupported(String),
    /// The dynamic configuration of a listener cannot be used. Only a dry run reports this, since a node starts without
    /// the listener.
    #[error(
        "Listener {listener} would stay closed, since the broker's dynamic configuration cannot be used for it: {reason}"
    )]
    #[non_exhaustive]
    DynamicListener {
        /// The name of the listener.
        listener: String,
        /// The setting and its fault.
        reason: String,
    },
    /// A SASL setting is invalid, or its credentials or keys cannot be loaded.
    #[error(transparent)]
    Sasl(#[from] ottla_security::sasl::ConfigError),
    /// A TLS setting is invalid, or a store cannot be used.
    #[error("Listener {listener}: {reason}")]
    #[non_exhaustive]
    Tls {
        /// The name of the listener.
        listener: String,
        /// The setting and the cause.
        reason: String,
    },
    /// A setting of the admin listener is invalid, or its port cannot be bound.
    #[error("{reason}")]
    #[non_exhaustive]
    Admin {
        /// The setting and the cause.
        reason: String,
        /// The kind of the I/O error, if an address could not be resolved or bound, or a file could not be opened.
        io_error: Option<io::ErrorKind>,
    },
    /// The start was cancelled while no controller was active.
    #[error("stopped before a controller was active")]
    Stopped,
    /// The metadata thread has stopped.
    #[error("the metadata thread has stopped; see the log")]
    MetadataStopped,
    /// The start was cancelled, and did not complete within a few seconds.
    #[error("stopped before the broker was registered and unfenced")]
    Cancelled,
    /// The start has taken longer than `server.max.startup.time.ms`.
    #[error("the start has taken longer than server.max.startup.time.ms")]
    TimedOut,
    /// The broker was not registered within `initial.broker.registration.timeout.ms`.
    #[error(
        "unable to register with the controller quorum within {timeout_ms} ms \
         (initial.broker.registration.timeout.ms). {cause}"
    )]
    #[non_exhaustive]
    NotRegistered {
        /// The timeout.
        timeout_ms: i32,
        /// The cause and its remedy.
        cause: String,
    },
    /// The node has halted after a fatal fault or a panic. See [`Broker::failed`](crate::Broker::failed).
    #[error("the node has failed: {cause}")]
    #[non_exhaustive]
    Failed {
        /// The fault, or the thread and the message of the panic.
        cause: String,
    },
    /// A setting of a [`Builder`](crate::Builder) is invalid.
    #[error(transparent)]
    Config(#[from] ottla_config::ConfigError),
    /// An argument of a [`Builder`](crate::Builder) or an [`EmbeddedCluster`](crate::EmbeddedCluster) is invalid.
    #[error("{0}")]
    InvalidArgument(String),
    /// The nodes of an [`EmbeddedCluster`](crate::EmbeddedCluster) refuse a request, or do not serve in time.
    #[error("the cluster is not ready: {0}")]
    NotReady(String),
    /// A setting of tiered storage is invalid.
    #[error("Tiered storage cannot be used: {reason}")]
    #[non_exhaustive]
    Tiering {
        /// The setting and the cause.
        reason: String,
    },
}

impl StartError {
    /// Whether no log directory is formatted. The message of that error names no path.
    #[doc(hidden)]
    #[must_use]
    pub const fn is_unformatted(&self) -> bool {
        matches!(
            self,
            Self::Format(FormatError::Unformatted | FormatError::NotTold { .. })
        )
    }

    /// An invalid setting of the admin listener, the console or the schema registry.
    pub(crate) const fn admin(reason: String) -> Self {
        Self::Admin {
            reason,
            io_error: None,
        }
    }

    pub(crate) const fn system(what: &'static str) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::System { what, source }
    }
}

/// The message of an error, followed by those of its sources.
pub(crate) fn with_causes(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(error) = source {
        let cause = error.to_string();
        if !text.ends_with(&cause) {
            text = format!("{text}: {cause}");
        }
        source = error.source();
    }
    text
}

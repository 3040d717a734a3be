//! A failed start, and whether a service manager should repeat it.

use std::process::ExitCode;

use ottla_broker::StartError;

use super::notify;

/// `EX_CONFIG`, after which the systemd unit is not restarted.
const INVALID_SETTING: u8 = 78;

#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) reason: String,
    /// Whether every start fails until the configuration changes.
    pub(super) is_permanent: bool,
}

impl Failure {
    /// Outside a service, each failure exits with 1, as in Apache Kafka.
    pub(super) fn exit_code(&self) -> ExitCode {
        match self.is_permanent && notify::is_service() {
            true => INVALID_SETTING.into(),
            false => ExitCode::FAILURE,
        }
    }
}

/// Whether the error is about a setting. A taken port, an absent quorum or an identity provider may recover by itself.
pub(super) fn is_permanent(error: &StartError) -> bool {
    match error {
        StartError::Config(_)
        | StartError::Unsupported(_)
        | StartError::Tls { .. }
        | StartError::Tiering { .. } => true,
        StartError::Sasl(error) => !error.is_provider_failure(),
        StartError::Admin { io_error, .. } => io_error.is_none(),
        _ => false,
    }
}

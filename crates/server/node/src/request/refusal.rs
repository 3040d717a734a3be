//! An error of the protocol: its code, and the message that some responses have.

use std::borrow::Cow;

use ottla_metadata::Refusal as ControllerRefusal;
use ottla_types::ErrorCode;

/// Why a request, or a part of it, is not carried out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Refusal {
    pub(crate) code: ErrorCode,
    pub(crate) message: Option<String>,
}

impl Refusal {
    pub(crate) const fn bare(code: ErrorCode) -> Self {
        Self {
            code,
            message: None,
        }
    }

    pub(crate) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self {
            code,
            message: Some(message.into()),
        }
    }

    /// The error for a client that lacks a right, with the message of Apache Kafka.
    pub(crate) fn of_right(code: ErrorCode) -> Self {
        let resource = match code {
            ErrorCode::TOPIC_AUTHORIZATION_FAILED => "Topic",
            ErrorCode::GROUP_AUTHORIZATION_FAILED => "Group",
            ErrorCode::CLUSTER_AUTHORIZATION_FAILED => return Self::new(code, CLUSTER_REFUSED),
            _ => return Self::bare(code),
        };
        Self::new(code, format!("{resource} authorization failed."))
    }
}

/// The message for a client that lacks a right on the cluster.
pub(crate) const CLUSTER_REFUSED: &str = "Cluster authorization failed.";

/// The outcome for a part of a request whose client lacks a right on the cluster.
pub(crate) fn lacks_cluster_right() -> ControllerRefusal {
    ControllerRefusal::new(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, CLUSTER_REFUSED)
}

/// An outcome of the controller as the fields of a response.
pub(crate) fn code_and_message(
    outcome: Result<(), ControllerRefusal>,
) -> (ErrorCode, Option<Cow<'static, str>>) {
    match outcome {
        Ok(()) => (ErrorCode::NONE, None),
        Err(refusal) => (refusal.code, refusal.message.map(Cow::Owned)),
    }
}

//! Replaces `opa.rs` without the feature `tls`, which has the HTTP client.

use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_node::{PolicyAgent, PolicyQuery, PolicyVerdict};
use ottla_security::provider::{Provider, ProviderFailure};
use ottla_types::WallMs;

use crate::{clock::Clock, error::StartError};

/// Has no values.
#[derive(Debug)]
pub(crate) enum Opa {}

impl Opa {
    pub(super) const fn close(&self) {
        match *self {}
    }
}

impl PolicyAgent for Opa {
    fn decide(&self, _: &PolicyQuery<'_>) -> PolicyVerdict {
        match *self {}
    }
}

impl Provider for Opa {
    fn is_due(&self, _: WallMs) -> bool {
        match *self {}
    }

    fn poll(&self, _: WallMs) {
        match *self {}
    }

    fn failure(&self, _: WallMs) -> Option<ProviderFailure> {
        match *self {}
    }
}

/// Refuses the OPA authorizer.
pub(crate) fn load(config: &BrokerConfig, _: Clock) -> Result<Option<Arc<Opa>>, StartError> {
    if config.asks_opa() {
        let reason = "The OPA authorizer needs the Cargo feature `tls`, without which this program was built.";
        return Err(StartError::Unsupported(reason.to_owned()));
    }
    Ok(None)
}

//! Replaces `opa.rs` without the feature `tls`, which has the HTTP client.

use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_node::PolicyAgent;

use crate::{clock::Clock, error::StartError};

/// Refuses the OPA authorizer.
pub(crate) fn load(
    config: &BrokerConfig,
    _: Clock,
) -> Result<Option<Arc<dyn PolicyAgent>>, StartError> {
    if config.asks_opa() {
        let reason = "The OPA authorizer needs the Cargo feature `tls`, without which this program was built.";
        return Err(StartError::Unsupported(reason.to_owned()));
    }
    Ok(None)
}

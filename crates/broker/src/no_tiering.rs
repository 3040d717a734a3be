//! Replaces `tiering.rs` without the feature `tiering`: a broker with tiered storage is refused.

use ottla_config::BrokerConfig;

use crate::{error::StartError, failure::Failure, threads::dispatch::Dispatch};

/// Has no value, since no node has a store.
#[derive(Debug)]
pub(crate) enum StoreRuntime {}

pub(crate) fn check(config: &BrokerConfig) -> Result<(), StartError> {
    if !config.tiering().is_enabled || !config.identity.roles.broker {
        return Ok(());
    }
    let reason = "this program was built without the Cargo feature `tiering`".to_owned();
    Err(StartError::Tiering { reason })
}

impl StoreRuntime {
    pub(crate) fn start(
        config: &BrokerConfig,
        _: bool,
        _: &Failure,
    ) -> Result<Option<Self>, StartError> {
        check(config).map(|()| None)
    }

    pub(crate) const fn attach(&mut self, _: &Dispatch) -> Result<(), StartError> {
        match *self {}
    }

    pub(crate) const fn stop(self) {
        match self {}
    }
}

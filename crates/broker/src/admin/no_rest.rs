//! Replaces `rest.rs` without the feature `rest`: a configuration with a REST proxy is refused.

use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_metrics::Scrape;

use super::{Shared, sockets::Listen};
use crate::{error::StartError, network::sasl::Sasl, threads::service_thread::ServiceThread};

pub(super) enum Port {}

#[derive(Debug)]
pub(super) enum Metrics {}

impl Metrics {
    pub(super) const fn collect(&self, _: &mut Scrape) {
        match *self {}
    }
}

pub(super) fn bind<T>(
    config: &BrokerConfig,
    _: Option<&Sasl>,
    _: Listen<'_, T>,
) -> Result<Option<Port>, StartError> {
    if config.serves_rest_proxy() {
        let reason = "ottla.rest.proxy.listener cannot be used: this program was built without the Cargo feature `rest`";
        return Err(StartError::admin(reason.to_owned()));
    }
    Ok(None)
}

pub(super) const fn start(
    _: &Arc<Shared>,
    port: Port,
) -> Result<(ServiceThread, String), StartError> {
    match port {}
}

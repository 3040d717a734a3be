//! Replaces `registry.rs` without the feature `schemas`: a configuration with a schema registry is refused.

use std::sync::{Arc, Weak};

use ottla_config::BrokerConfig;

use super::{Shared, Site, sockets::Listen};
use crate::{admin_defaults::AdminDefaults, error::StartError, network::sasl::Sasl};

#[derive(Debug)]
pub(super) struct Schemas;

impl Schemas {
    pub(super) const fn new(_: &BrokerConfig, _: &Weak<Shared>, _is_served: bool) -> Self {
        Self
    }

    pub(super) const fn start(&self) {}
}

pub(super) enum Port {}

pub(super) fn bind<T>(
    config: &BrokerConfig,
    defaults: &AdminDefaults,
    _: Option<&Sasl>,
    _: Listen<'_, T>,
) -> Result<Option<Port>, StartError> {
    let setting = config.admin.registry_listener.as_ref();
    let is_default = defaults.registry_address.is_some();
    if setting.map_or(is_default, |it| !it.is_empty()) {
        let reason = "ottla.schema.registry.listener cannot be used: this program was built without the Cargo feature `schemas`";
        return Err(StartError::admin(reason.to_owned()));
    }
    Ok(None)
}

pub(super) fn site(_: &Arc<Shared>, port: Port) -> (Site, String) {
    match port {}
}

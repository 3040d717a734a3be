//! Replaces `admin.rs` without the feature `console`: a configuration with an admin listener, a schema registry, a
//! REST proxy or automatic balancing is refused.

use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_node::Node;

use crate::{
    admin_defaults::AdminDefaults,
    clock::Clock,
    error::StartError,
    failure::Failure,
    metrics::NodeMetrics,
    network::{sasl::Sasl, tls::Tls},
};

pub(crate) struct Parts;

impl Parts {
    pub(crate) const fn new(_: &Sasl, _: &Tls, _: &NodeMetrics, _: Clock, _: &Failure) -> Self {
        Self
    }
}

/// Proves that no HTTP port is configured.
#[derive(Debug)]
pub(crate) struct AdminListener(());

impl AdminListener {
    pub(crate) fn start(
        config: &BrokerConfig,
        defaults: &AdminDefaults,
        _: Parts,
    ) -> Result<Self, StartError> {
        let wanted = match config.admin.listener.as_deref() {
            Some(address) if !address.is_empty() => "ottla.admin.listener",
            None if defaults.address.is_some() => "The default address of the admin listener",
            _ if config
                .admin
                .registry_listener
                .as_ref()
                .is_some_and(|it| !it.is_empty()) =>
            {
                "ottla.schema.registry.listener"
            }
            _ if defaults.registry_address.is_some()
                && config.admin.registry_listener.is_none() =>
            {
                "The default address of the schema registry"
            }
            _ if config.serves_rest_proxy() => "ottla.rest.proxy.listener",
            _ if defaults.java_options.contains("-javaagent:") => "The port of a Java agent",
            _ if config
                .text("ottla.balance.mode")
                .is_some_and(|it| it != "off") =>
            {
                "ottla.balance.mode"
            }
            _ => return Ok(Self(())),
        };
        let reason = format!(
            "{wanted} cannot be used: this program was built without the Cargo feature `console`"
        );
        Err(StartError::admin(reason))
    }

    pub(crate) fn check(
        config: &BrokerConfig,
        defaults: &AdminDefaults,
        _: Option<&Sasl>,
        _probe: &dyn Fn(std::net::SocketAddr) -> std::io::Result<()>,
    ) -> Vec<StartError> {
        Vec::from_iter(Self::start(config, defaults, Parts).err())
    }

    pub(crate) const fn url(&self) -> Option<&str> {
        None
    }

    pub(crate) const fn registry_url(&self) -> Option<&str> {
        None
    }

    pub(crate) const fn rest_proxy_url(&self) -> Option<&str> {
        None
    }

    pub(crate) const fn attach(&self, _: &Arc<Node>) {}

    pub(crate) const fn set_serving(&self) {}

    pub(crate) const fn set_stopping(&self) {}
}

//! The requests with which a node registers as a broker and as a controller.

use std::net::SocketAddr;

use ottla_config::{BrokerConfig, Endpoint};
use ottla_metadata::{
    commands::{RegisterBroker, RegisterController},
    state::supported_features,
};
use ottla_node::Directories;
use ottla_types::{BrokerEpoch, Uuid};

use crate::listeners::advertised;

pub(super) fn registration(
    config: &BrokerConfig,
    cluster_id: &str,
    directories: &Directories,
    incarnation_id: Uuid,
    addresses: &[(String, SocketAddr)],
) -> RegisterBroker {
    let listeners = &config.listeners;
    let own: Vec<&Endpoint> = listeners
        .advertised
        .iter()
        .filter(|endpoint| !listeners.is_controller(&endpoint.listener))
        .collect();
    RegisterBroker {
        cluster_id: cluster_id.to_owned(),
        broker: config.identity.node_id,
        incarnation_id,
        listeners: advertised(&own, addresses),
        features: supported_features(),
        rack: config.identity.rack.clone(),
        log_dirs: directories
            .online()
            .map(|directory| directory.id())
            .collect(),
        previous_broker_epoch: directories.previous_epoch().unwrap_or(BrokerEpoch::NONE),
    }
}

pub(super) fn controller_registration(
    config: &BrokerConfig,
    incarnation_id: Uuid,
    addresses: &[(String, SocketAddr)],
) -> RegisterController {
    let listeners = &config.listeners;
    let own: Vec<&Endpoint> = listeners
        .advertised
        .iter()
        .chain(&listeners.listeners)
        .filter(|endpoint| listeners.is_controller(&endpoint.listener))
        .take(listeners.controller_names.len())
        .collect();
    RegisterController {
        controller: config.identity.node_id,
        incarnation_id,
        listeners: advertised(&own, addresses),
        features: supported_features(),
    }
}

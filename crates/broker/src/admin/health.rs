//! Whether a node is ready for clients.

use std::sync::atomic::Ordering;

use ottla_types::BrokerId;

use super::Shared;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    Starting,
    Serving,
    Stopping,
}

/// The reason why the node is not ready, if it is not.
///
/// A broker stays ready without an active controller, since it still serves its partitions.
pub(super) fn readiness(shared: &Shared) -> Result<(), &'static str> {
    let phase = *shared.phase.lock();
    if phase == Phase::Stopping {
        return Err("the node is shutting down");
    }
    let node = shared
        .node()
        .ok_or("the node is opening its log directories")?;
    let image = node.image();
    let is_broker = shared.config.identity.roles.broker;
    if (phase == Phase::Starting || !is_broker) && node.active_controller() == BrokerId::NONE {
        return Err("the metadata quorum has no leader");
    }
    // A node publishes its first image when it has caught up.
    if image.position().offset.0 < 0 {
        return Err("the node is loading the cluster's metadata and its logs");
    }
    match (phase, image.cluster().broker(node.node_id())) {
        (Phase::Starting, _) => Err("the node is recovering its logs, or waits to be unfenced"),
        _ if !is_broker => Ok(()),
        (_, None) => Err("the broker is not registered"),
        (_, Some(broker)) if broker.fenced => Err("the controller has fenced the broker"),
        (_, Some(broker)) if broker.in_controlled_shutdown => Err("the node is shutting down"),
        _ if shared.awaits_cluster_file.load(Ordering::Relaxed) => {
            Err("the cluster file is not applied yet")
        }
        (_, Some(_)) => Ok(()),
    }
}

//! Reads from the nearest replica: finds the brokers in the rack of a consumer.
//!
//! Not responsible for choosing one of them: `ottla_replication` knows which replica has the records.
//!
//! Spec: KIP-392 (`replica.selector.class`, `broker.rack`, `client.rack`).

use ottla_metadata::state::Broker;
use ottla_protocol::messages::FetchRequest;
use ottla_types::BrokerId;

use super::WITH_RACKS;
use crate::request::Call;

/// Whether consumers are sent to the nearest replica.
pub(super) fn is_enabled(call: &Call<'_>) -> bool {
    call.node.static_config().replication.nearest_replica
}

/// The rack of a consumer. `None` if it has none, if reads from the nearest replica are not configured, and
/// for followers.
pub(super) fn rack_of(
    call: &Call<'_>,
    request: &FetchRequest<'_>,
    replica_id: i32,
) -> Option<Box<str>> {
    let has_rack = replica_id < 0 && call.version() >= WITH_RACKS && !request.rack_id.is_empty();
    (has_rack && is_enabled(call)).then(|| (&*request.rack_id).into())
}

/// The unfenced brokers in `rack` that have this listener. Empty if this broker is one of them, since no
/// replica is nearer then.
pub(super) fn brokers_in(call: &Call<'_>, rack: &str) -> Vec<BrokerId> {
    let image = call.node.context().image_cell().load();
    let is_reached =
        |broker: &&Broker| !broker.fenced && broker.listener(call.listener()).is_some();
    let brokers = image.cluster().brokers();
    let brokers = brokers.filter(|broker| broker.rack.as_deref() == Some(rack));
    let brokers: Vec<BrokerId> = brokers.filter(is_reached).map(|it| it.id).collect();
    if brokers.contains(&call.node.node_id()) {
        return Vec::new();
    }
    brokers
}

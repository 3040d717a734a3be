//! Defaults for the admin listener, the schema registry and the JMX exporter's port.

use std::{
    fmt,
    net::SocketAddr,
    sync::{Arc, atomic::AtomicBool},
};

/// The HTTP ports of a node beyond its configuration, for [`Broker::start_with`](crate::Broker::start_with). By
/// default there are none.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct AdminDefaults {
    /// The address of the admin listener if `ottla.admin.listener` is not set. If it is taken, the node starts
    /// without an admin listener.
    pub address: Option<SocketAddr>,
    /// The address of the schema registry if `ottla.schema.registry.listener` is not set. If it is taken, or no listener
    /// suits the registry, the node starts without one.
    pub registry_address: Option<SocketAddr>,
    /// JVM options, as in `KAFKA_OPTS`. If they name a JMX exporter agent, the agent's port serves the node's metrics.
    pub java_options: String,
    /// Keeps the node from being ready while it is set.
    #[doc(hidden)]
    pub awaits_cluster_file: Arc<AtomicBool>,
}

/// Leaves out the Java options, which may contain passwords.
impl fmt::Debug for AdminDefaults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AdminDefaults")
            .field("address", &self.address)
            .field("registry_address", &self.registry_address)
            .finish_non_exhaustive()
    }
}

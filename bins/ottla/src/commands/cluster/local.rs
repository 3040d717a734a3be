//! The nodes that stand in for `localhost:9092` as the default address of the tools.

use ottla_cli::LocalServer;

use super::{nodes, options::default_directory, registry};

/// The local server. If the cluster in the default directory has its address and runs, its registries replace the default one.
/// Its other running nodes count too, so that the tools keep working after `ottla cluster kill 1`.
pub(crate) fn local_server() -> LocalServer {
    let mut server = LocalServer::default();
    let all = nodes(&default_directory());
    if let [first, others @ ..] = &all[..]
        && first.address() == LocalServer::BROKER
        && all.iter().any(|it| it.process().is_some())
    {
        server.set_registries(all.iter().filter_map(registry::address).collect());
        for node in others.iter().filter(|it| it.process().is_some()) {
            server.add_node(node.address());
        }
    }
    server
}

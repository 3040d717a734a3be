//! The nodes that stand in for `localhost:9092` as the default address of the tools.

use ottla_cli::LocalServer;

use super::{nodes, options::default_directory, registry};

/// The local server. If the cluster in the default directory has its address, the other running nodes count too, so that the
/// tools keep working after `ottla cluster kill 1`.
pub(crate) fn local_server() -> LocalServer {
    let mut server = LocalServer::default();
    if let [first, others @ ..] = &nodes(&default_directory())[..]
        && first.address() == LocalServer::BROKER
    {
        for node in others.iter().filter(|it| it.process().is_some()) {
            server.add_node(node.address(), registry::address(node));
        }
    }
    server
}

//! The schema registry ports of a local cluster.

use std::io;

use ottla_cli::Io;

use super::{
    Node,
    create::{choose_port, listen},
};

pub(super) const SETTING: &str = "ottla.schema.registry.listener";
/// The port of the first node.
const FIRST_PORT: u16 = 8081;

/// The address for node `id`. It has any free port if `is_any`, or with a warning if the usual one is taken.
pub(super) fn choose_address(id: u16, is_any: bool, io: &Io) -> io::Result<String> {
    let usual = (!is_any).then_some(FIRST_PORT + id - 1);
    choose_port(usual, &format!("schema registry of node {id}"), io)
}

/// The address of the node's registry, if it has one.
pub(super) fn address(node: &Node) -> Option<String> {
    let properties = node.properties()?;
    let address = properties.get(SETTING).filter(|it| !it.is_empty());
    address.map(str::to_owned)
}

/// The URLs of the registries once all `nodes` run. Warns about each stopped node whose port is taken.
pub(super) fn urls(nodes: &[Node], is_secure: bool, io: &Io) -> Vec<String> {
    let url = |node: &Node| {
        let (properties, address) = (node.properties()?, address(node)?);
        if node.process().is_none()
            && let Err(error) = listen(&address)
        {
            io.err.line(format_args!(
                "Warning: node {} gets no schema registry, since {address} cannot be used: {error}",
                node.id
            ));
            return None;
        }
        let is_tls = is_secure && properties.get("ottla.schema.registry.tls") != Some("off");
        Some(format!(
            "{}://{address}",
            if is_tls { "https" } else { "http" }
        ))
    };
    nodes.iter().filter_map(url).collect()
}

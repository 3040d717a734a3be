//! The REST proxy ports of a local cluster.

use std::io;

use ottla_cli::Io;

use super::{Node, create::choose_port};

pub(super) const SETTING: &str = "ottla.rest.proxy.listener";
/// The port of the first node. The usual 8082 belongs to the schema registry of the second node.
const FIRST_PORT: u16 = 8181;

/// The line of the configuration for node `id`. It has any free port if `is_any`.
pub(super) fn setting(id: u16, is_any: bool, io: &Io) -> io::Result<String> {
    let usual = (!is_any).then_some(FIRST_PORT + id - 1);
    let address = choose_port(usual, &format!("REST proxy of node {id}"), io)?;
    Ok(format!("{SETTING}={address}\n"))
}

/// The URLs of the nodes that have a proxy.
pub(super) fn urls(nodes: &[Node], is_secure: bool) -> Vec<String> {
    let scheme = if is_secure { "https" } else { "http" };
    let url = |node: &Node| {
        let properties = node.properties()?;
        let address = properties.get(SETTING).filter(|it| !it.is_empty())?;
        Some(format!("{scheme}://{address}"))
    };
    nodes.iter().filter_map(url).collect()
}

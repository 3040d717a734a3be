//! `ottla cluster add`: one more broker, with the settings of the cluster's first node.

use std::{fmt::Write as _, fs, io, path::Path};

use ottla_cli::Io;
use ottla_config::Properties;
use ottla_types::text::shell_word;

use super::{
    MAX_NODES, Node, Options,
    create::{DEFAULT_PORTS, free_ports, storage},
    existing_nodes, secure, start_all_or_none,
};

/// The settings of the first node that no other node can share.
const NOT_INHERITED: [&str; 7] = [
    "advertised.listeners",
    "broker.id",
    "log.dir",
    "metadata.log.dir",
    super::registry::SETTING,
    super::rest_proxy::SETTING,
    "ottla.rest.proxy.advertised.url",
];

pub(super) fn add(options: &Options, io: &Io) -> Result<(), String> {
    if options.nodes.is_some() {
        return Err("`ottla cluster add` adds one broker, and takes no --nodes.".to_owned());
    }
    let nodes = existing_nodes(options)?;
    let id = nodes.last().map_or(1, |it| it.id + 1);
    if id > MAX_NODES {
        return Err(format!(
            "A cluster on one machine has at most {MAX_NODES} nodes."
        ));
    }
    let voters = || nodes.iter().filter(|it| it.is_voter());
    if voters().filter(|it| it.process().is_some()).count() * 2 <= voters().count() {
        return Err("A new broker needs the controller quorum. Start the cluster with `ottla cluster up` first.".to_owned());
    }
    let ports = choose_ports(options.port, &nodes)?;
    let node = Node::of(&options.directory, id);
    if let Err(error) = write_broker(&nodes[0], &node, ports) {
        let reason = format!("Node {id} cannot be created: {error}");
        return Err(match fs::remove_file(&node.config) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                format!("{reason}\n{}: {error}", node.config.display())
            }
            _ => reason,
        });
    }
    start_all_or_none(&[&node])
        .map_err(|reason| format!("{reason}\nNode {id} stays a part of the cluster. Check the quorum with `ottla health`, then run `{}`.", node.command("restart")))?;
    let address = node.address();
    let mut balance = format!("ottla balance --bootstrap-server {address}");
    if let Some(file) = secure::client_properties(&options.directory) {
        write!(
            balance,
            " --command-config {}",
            shell_word(&file.to_string_lossy())
        )
        .unwrap_or_default();
    }
    io.out.line(format_args!(
        "Node {id} runs at {address}\nIt has no replicas yet. To plan its share, run:\n  {balance}"
    ));
    Ok(())
}

/// The broker port and the admin port of the new node. The ports of stopped nodes count as taken.
fn choose_ports(wanted: Option<u16>, nodes: &[Node]) -> Result<(u16, u16), String> {
    let port_of = |address: &str| address.rsplit(':').next()?.parse::<u16>().ok();
    let mut taken = Vec::new();
    for properties in nodes.iter().filter_map(Node::properties) {
        let lists = ["listeners", "ottla.admin.listener"]
            .map(|key| properties.get(key).unwrap_or_default());
        taken.extend(
            lists
                .iter()
                .flat_map(|it| it.split(','))
                .filter_map(port_of),
        );
    }
    let attempt = |port| {
        let (broker, _, admin) = free_ports(port, 1)?[0];
        match taken.iter().find(|it| [broker, admin].contains(it)) {
            Some(port) => Err(format!("Port {port} belongs to another node")),
            None => Ok((broker, admin)),
        }
    };
    let last = nodes.last().and_then(|it| port_of(&it.address()));
    let chosen = match (wanted, last) {
        (None, Some(last)) => {
            let next = (last..=u16::MAX).take(DEFAULT_PORTS.len());
            next.map(attempt)
                .find(Result::is_ok)
                .unwrap_or_else(|| attempt(0))
        }
        (wanted, _) => attempt(wanted.unwrap_or(0)),
    };
    chosen.map_err(|reason| format!("{reason}. No node was added; choose another --port."))
}

/// Writes the configuration of `node`, and formats its log directory.
fn write_broker(first: &Node, node: &Node, (port, admin_port): (u16, u16)) -> io::Result<()> {
    let model = read(&first.config)?;
    let start_of = |key: &str, end: char| {
        let start = model.get(key).and_then(|it| it.split(end).next());
        start.ok_or_else(|| io::Error::other(format!("{} has no {key}", first.config.display())))
    };
    let meta = read(&Path::new(start_of("log.dirs", ',')?).join("meta.properties"))?;
    let data = node.config.with_file_name(format!("data-{}", node.id));
    // In a secure cluster the node shares the first node's certificate, since the authority's key is not stored.
    let mut properties =
        Properties::from_pairs(model.iter().filter(|(key, _)| !NOT_INHERITED.contains(key)));
    properties.set("process.roles", "broker");
    properties.set("node.id", node.id.to_string());
    properties.set(
        "listeners",
        format!("{}://localhost:{port}", start_of("listeners", ':')?),
    );
    properties.set("ottla.admin.listener", format!("localhost:{admin_port}"));
    properties.set("log.dirs", data.to_string_lossy());
    secure::write_private(&node.config, properties.to_text())?;
    let cluster_id = format!(
        "--cluster-id={}",
        meta.get("cluster.id").unwrap_or_default()
    );
    storage(&["format", &cluster_id, "-c", &node.config.to_string_lossy()]).map(drop)
}

fn read(path: &Path) -> io::Result<Properties> {
    let properties =
        fs::read(path).and_then(|it| Properties::decode(&it).map_err(io::Error::other));
    properties.map_err(|error| io::Error::other(format!("{}: {error}", path.display())))
}

//! Creates the files of a new cluster: chooses ports, writes configurations, and formats log directories.

use std::{
    ffi::OsString,
    fs, io,
    net::{Ipv4Addr, TcpListener, TcpStream, ToSocketAddrs},
    os::unix::fs::DirBuilderExt as _,
};

use ottla_cli::{Io, tool_for};
use ottla_types::text::counted;

use super::{
    Node, Options, registry, rest_proxy,
    secure::{self, Credentials},
    tiered,
};

const DEFAULT_NODES: u16 = 3;
/// A fourth voter would let the quorum survive no more failures than three do.
const DEFAULT_VOTERS: u16 = 3;
/// Without `--port`, the first node gets the first of these ports that leaves room for the cluster.
pub(super) const DEFAULT_PORTS: std::ops::Range<u16> = 9092..9180;
/// Difference between the controller port and the broker port of a node.
const CONTROLLER_PORT_DISTANCE: u16 = 100;
/// Difference between the admin port and the broker port of a node: 9644 for 9092.
const ADMIN_PORT_DISTANCE: u16 = 552;

/// The broker port, the controller port and the admin port of each node.
type Ports = Vec<(u16, u16, u16)>;

/// Creates a cluster. After an error there is none.
pub(super) fn create(options: &Options, io: &Io) -> Result<(), String> {
    let nodes = options.nodes.unwrap_or(DEFAULT_NODES);
    let voters = options
        .voters()
        .unwrap_or_else(|| nodes.min(DEFAULT_VOTERS));
    if voters > nodes {
        return Err(format!(
            "--voters {voters} exceeds the {} of the cluster.",
            counted(nodes, "node")
        ));
    }
    let ports = match options.port {
        Some(first) => free_ports(first, nodes),
        None => {
            let mut attempts = DEFAULT_PORTS.map(|first| free_ports(first, nodes));
            attempts
                .find(Result::is_ok)
                .unwrap_or_else(|| free_ports(0, nodes))
        }
    };
    let ports =
        ports.map_err(|reason| format!("{reason}. No node was started; choose another --port."))?;
    let directory = &options.directory;
    write_nodes(options, &ports, voters, io).map_err(|error| {
        let mut reason = format!("{}: {error}", directory.display());
        for node in super::nodes(directory) {
            if let Err(error) = fs::remove_file(&node.config) {
                reason = format!("{reason}\n{}: {error}", node.config.display());
            }
        }
        reason
    })
}

/// The ports from `first` on, if all are free. With 0, any free ports. An admin port that is taken is replaced.
pub(super) fn free_ports(first: u16, nodes: u16) -> Result<Ports, String> {
    let mut held = Vec::new();
    let mut take = |first: u16, distance: u16| {
        let port = if first == 0 {
            Some(0)
        } else {
            first.checked_add(distance)
        };
        let port =
            port.ok_or_else(|| format!("Port {first} leaves no room for the other ports"))?;
        let unavailable = |error| format!("Port {port} cannot be used: {error}");
        let listener = listen((Ipv4Addr::LOCALHOST, port)).map_err(unavailable)?;
        let bound = listener.local_addr().map_err(unavailable);
        if port == 0 {
            reserve(&listener).map_err(unavailable)?;
        }
        held.push(listener);
        bound.map(|address| address.port())
    };
    let of_node = |index| {
        let broker = take(first, index)?;
        let controller = take(first, index + CONTROLLER_PORT_DISTANCE)?;
        let admin = take(first, index + ADMIN_PORT_DISTANCE).or_else(|_| take(0, 0))?;
        Ok((broker, controller, admin))
    };
    (0..nodes).map(of_node).collect()
}

/// A loopback address for `service`. It has any free port without a `usual` one, or with a warning if that is taken.
pub(super) fn choose_port(usual: Option<u16>, service: &str, io: &Io) -> io::Result<String> {
    if let Some(usual) = usual {
        match listen((Ipv4Addr::LOCALHOST, usual)) {
            Ok(_) => return Ok(format!("127.0.0.1:{usual}")),
            Err(error) => io.err.line(format_args!(
                "Warning: port {usual} cannot be used: {error}. The {service} gets another one."
            )),
        }
    }
    let listener = listen((Ipv4Addr::LOCALHOST, 0))?;
    reserve(&listener)?;
    Ok(listener.local_addr()?.to_string())
}

/// Listens on `address`, unless another program serves it.
pub(super) fn listen(address: impl ToSocketAddrs) -> io::Result<TcpListener> {
    ottla_broker::refuse_shadowing(&address)?;
    TcpListener::bind(address)
}

/// Keeps the kernel from choosing the port of `listener` for another socket before a node binds it. A connection
/// that the listener's side closes first stays in TIME_WAIT for a minute, which blocks all but explicit binds.
pub(super) fn reserve(listener: &TcpListener) -> io::Result<()> {
    let _client = TcpStream::connect(listener.local_addr()?)?;
    listener.accept().map(drop)
}

fn write_nodes(options: &Options, ports: &Ports, voter_count: u16, io: &Io) -> io::Result<()> {
    let (directory, is_secure) = (&options.directory, options.is_secure());
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o770)
        .create(directory)?;
    let directory = directory.canonicalize()?;
    let Some(path) = directory
        .to_str()
        .filter(|it| !it.contains([',', '\n', '\r']))
    else {
        return Err(io::Error::other(
            "log.dirs needs a UTF-8 path without commas and line breaks",
        ));
    };
    let path = path.replace('\\', r"\\");
    let voters = ports.iter().zip(1..=voter_count);
    let voters: Vec<String> = voters
        .map(|((_, controller, _), id)| format!("{id}@localhost:{controller}"))
        .collect();
    let voters = voters.join(",");
    let replicas = ports.len().min(3);
    let min_isr = replicas.div_ceil(2);
    let credentials = is_secure
        .then(|| Credentials::of_trial(&directory))
        .transpose()?;
    let listener = if is_secure {
        secure::LISTENER
    } else {
        "PLAINTEXT"
    };
    let tiering = match options.is_tiered() {
        true => tiered::create(&directory, &path)?,
        false => String::new(),
    };
    let registries = (1..).take(ports.len());
    let registries = registries.map(|id| registry::choose_address(id, options.port == Some(0), io));
    let registries: Vec<String> = registries.collect::<io::Result<_>>()?;
    if is_secure {
        secure::add_registries(&directory, &registries)?;
    }
    let cluster_id = storage(&["random-uuid"])?;
    for (((broker, controller, admin), registry), id) in ports.iter().zip(&registries).zip(1..) {
        let (roles, controller_listener) = match id <= voter_count {
            true => (
                "broker,controller",
                format!(",CONTROLLER://localhost:{controller}"),
            ),
            false => ("broker", String::new()),
        };
        let proxy = options
            .has_rest_proxy()
            .then(|| rest_proxy::setting(id, options.port == Some(0), io));
        let proxy = proxy.transpose()?.unwrap_or_default();
        let text = format!(
            "\
process.roles={roles}
node.id={id}
controller.quorum.voters={voters}
controller.listener.names=CONTROLLER
listeners={listener}://localhost:{broker}{controller_listener}
ottla.admin.listener=localhost:{admin}
ottla.schema.registry.listener={registry}
ottla.schema.registry.required=false
{proxy}log.dirs={path}/data-{id}
default.replication.factor={replicas}
offsets.topic.replication.factor={replicas}
transaction.state.log.replication.factor={replicas}
transaction.state.log.min.isr={min_isr}
share.coordinator.state.topic.replication.factor={replicas}
share.coordinator.state.topic.min.isr={min_isr}
group.initial.rebalance.delay.ms=0
group.streams.initial.rebalance.delay.ms=0
# A node that was killed can return once its session has ended.
broker.session.timeout.ms=2000
broker.heartbeat.interval.ms=500
{tiering}"
        );
        let config = Node::of(&directory, id).config;
        let file = config.to_string_lossy();
        let format = ["format", "-t", cluster_id.trim(), "-c", &file];
        if let Some(credentials) = &credentials {
            let key_store = credentials.key_store(&["localhost", "127.0.0.1", "::1"])?;
            secure::write_private(&config.with_extension("pem"), key_store.expose())?;
            let security = credentials
                .node_settings(&format!("{path}/node-{id}.pem"), &format!("{path}/ca.pem"));
            secure::write_private(&config, text + &security)?;
            let [admin, node] = credentials.first_users();
            storage(&[&format[..], &["--add-scram", &admin, "--add-scram", &node]].concat())?;
        } else {
            fs::write(&config, text)?;
            storage(&format)?;
        }
    }
    Ok(())
}

/// Runs `kafka-storage`, and returns its output.
pub(super) fn storage(arguments: &[&str]) -> io::Result<String> {
    let (io, captured) = Io::captured(b"");
    let tool = tool_for("storage").ok_or(io::ErrorKind::Unsupported)?;
    let arguments = arguments.iter().map(OsString::from).collect();
    match (tool.run)(arguments, io) {
        0 => Ok(captured.out()),
        _ => Err(io::Error::other(captured.err())),
    }
}

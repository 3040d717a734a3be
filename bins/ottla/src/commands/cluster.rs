//! `ottla cluster`: runs several servers on one machine, to try things out, and writes the files for real hosts.
//!
//! All files of a cluster are in one directory: configuration, output, process id and data of each node. A
//! node is a process of `ottla server-start` with that configuration.

mod add;
mod create;
mod init;
mod local;
mod options;
mod registry;
mod rest_proxy;
mod secure;
mod status;
mod tiered;

use std::{
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process::ExitCode,
    sync::mpsc,
    thread,
    time::Duration,
};

use clap::error::{ContextKind, ErrorKind};
use ottla_cli::{Io, Setup, parse_arguments};
use ottla_client::{ClientConfig, Connector};
use ottla_config::Properties;
use ottla_types::text::{Escaped, counted, joined, shell_word};
use rustix::process::{Pid, Signal, kill_process, test_kill_process};

use crate::daemon::{self, Started, launch, wait_for_start};
pub(crate) use local::local_server;
use options::{Command, MAX_NODES};
pub(crate) use options::{KAFKA_COMMANDS, Options};

/// Interval between checks whether a process has ended, and the number of checks: half a minute in all.
const PAUSE: Duration = Duration::from_millis(20);
const MAX_PAUSES: u32 = 1500;

/// Runs the command.
pub(crate) fn run(arguments: &[OsString], io: &Io) -> ExitCode {
    let options = match parse_arguments::<Options>(arguments) {
        Ok(options) => options,
        Err(ref error)
            if error.kind() == ErrorKind::InvalidSubcommand
                && let Some(typed) = error.get(ContextKind::InvalidSubcommand) =>
        {
            io.err.line(options::unknown_command(&typed.to_string()));
            return ExitCode::FAILURE;
        }
        // The exit code of a mistake is 1 here, where clap's own is 2.
        Err(error) if error.use_stderr() => {
            io.err.text(error.render());
            return ExitCode::FAILURE;
        }
        Err(help) => help.exit(),
    };
    let outcome = match options.command {
        Command::Up { ref apply, .. } => up(&options, apply, io),
        Command::Init(ref hosts) => init::init(&options, hosts, io),
        Command::Add => add::add(&options, io),
        Command::Status { output } => status::status(&options, output, io),
        Command::Down => {
            let stopped = down(&options, io);
            local::name_other_clusters(&options, io);
            stopped
        }
        Command::Kill { node } => kill(&options, node, io),
        Command::Restart { node } => restart(&options, node, io),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(reason) => {
            io.err.line(reason);
            ExitCode::FAILURE
        }
    }
}

/// A node of the cluster. Its files have the name of its configuration file, with other extensions.
struct Node {
    id: u16,
    config: PathBuf,
}

impl Node {
    fn of(directory: &Path, id: u16) -> Self {
        // A node's process is recognized by this path, however the directory was spelled.
        let directory = directory
            .canonicalize()
            .unwrap_or_else(|_| directory.to_owned());
        let config = directory.join(format!("node-{id}.properties"));
        Self { id, config }
    }

    fn file(&self, ending: &str) -> PathBuf {
        self.config.with_extension(ending)
    }

    fn properties(&self) -> Option<Properties> {
        Properties::decode(&fs::read(&self.config).ok()?).ok()
    }

    fn is_voter(&self) -> bool {
        self.properties()
            .is_none_or(|it| it.get("process.roles") != Some("broker"))
    }

    /// The URL of its admin listener, if its configuration names one.
    fn admin_url(&self) -> Option<String> {
        let properties = self.properties()?;
        let address = properties
            .get("ottla.admin.listener")
            .filter(|it| !it.is_empty())?;
        let is_tls = properties
            .get("ottla.admin.tls")
            .is_some_and(|it| it.eq_ignore_ascii_case("true"));
        Some(format!(
            "{}://{address}",
            if is_tls { "https" } else { "http" }
        ))
    }

    /// Its address for clients.
    fn address(&self) -> String {
        let properties = self.properties();
        let listeners = properties.as_ref().and_then(|it| it.get("listeners"));
        let first = listeners.and_then(|listeners| listeners.split(',').next());
        let address = first.and_then(|first| first.split_once("://"));
        address.map_or("unknown", |(_, address)| address).to_owned()
    }

    /// Its process, if it runs.
    fn process(&self) -> Option<Pid> {
        let text = fs::read_to_string(self.file("pid")).ok()?;
        let pid = Pid::from_raw(text.trim().parse().ok()?)?;
        test_kill_process(pid).ok()?;
        // The system may have given the process id to another process since.
        let line = crate::platform::command_line(pid);
        let is_other = line.is_some_and(|line| !line.iter().any(|word| *word == self.config));
        (!is_other).then_some(pid)
    }

    fn launch(&self) -> Result<std::process::Child, String> {
        let output = self.file("log");
        let server = launch(&daemon::SERVER, &output, &[self.config.clone().into()]);
        let server = server.map_err(|error| format!("{}: {error}", output.display()))?;
        let pid = self.file("pid");
        let written = fs::write(&pid, server.id().to_string());
        written.map_err(|error| format!("{}: {error}", pid.display()))?;
        Ok(server)
    }

    fn signal(&self, signal: Signal) -> Result<(), String> {
        let pid = self
            .process()
            .ok_or_else(|| format!("Node {} does not run.", self.id))?;
        let sent = kill_process(pid, signal);
        sent.map_err(|error| format!("Node {}: {error}", self.id))
    }

    /// Waits until its process is gone.
    fn wait(&self) -> Result<(), String> {
        for _ in 0..MAX_PAUSES {
            if self.process().is_none() {
                return Ok(());
            }
            pause();
        }
        Err(format!(
            "Node {} does not stop. `{}` ends it at once.",
            self.id,
            self.command("kill")
        ))
    }

    /// The command line that applies `action` to this node.
    fn command(&self, action: &str) -> String {
        let directory = self
            .config
            .parent()
            .unwrap_or(&self.config)
            .to_string_lossy();
        format!(
            "ottla cluster {action} {} --dir {}",
            self.id,
            shell_word(&directory)
        )
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "nothing tells when a process ends that is no child"
)]
fn pause() {
    thread::sleep(PAUSE);
}

fn nodes(directory: &Path) -> Vec<Node> {
    let all = (1..=MAX_NODES).map(|id| Node::of(directory, id));
    all.filter(|node| node.config.exists()).collect()
}

/// The nodes of the cluster; an error if there is none.
fn existing_nodes(options: &Options) -> Result<Vec<Node>, String> {
    let nodes = nodes(&options.directory);
    if nodes.is_empty() {
        let directory = options.directory.display();
        return Err(format!(
            "There is no cluster in {directory}; `ottla cluster up` makes one."
        ));
    }
    Ok(nodes)
}

fn node(options: &Options, id: u16) -> Result<Node, String> {
    let mut nodes = existing_nodes(options)?.into_iter();
    let node = nodes.find(|node| node.id == id);
    node.ok_or_else(|| format!("The cluster has no node {id}."))
}

fn up(options: &Options, files: &[String], io: &Io) -> Result<(), String> {
    let setup = (!files.is_empty()).then(|| Setup::read(files)).transpose();
    let setup = setup.map_err(|error| error.to_string())?;
    if nodes(&options.directory).is_empty() {
        create::create(options, io)?;
    }
    let nodes = existing_nodes(options)?;
    let client_properties = secure::client_properties(&options.directory);
    if options.is_secure() && client_properties.is_none() {
        return Err(format!(
            "The cluster in {} was not created with --secure. For a secure cluster use another --dir, or stop this \
             one and delete its directory.",
            options.directory.display()
        ));
    }
    let bucket = nodes.first().and_then(tiered::url);
    if options.is_tiered() && bucket.is_none() {
        return Err(format!(
            "The cluster in {} was not created with --tiered. For tiered storage use another --dir, or stop this \
             cluster and delete its directory.",
            options.directory.display()
        ));
    }
    let proxies = rest_proxy::urls(&nodes, client_properties.is_some());
    if options.has_rest_proxy() && proxies.is_empty() {
        return Err(format!(
            "The cluster in {} was not created with --rest-proxy. Run `ottla rest-proxy` beside it, or use another --dir.",
            options.directory.display()
        ));
    }
    report_ignored_options(options, &nodes, io);
    let stopped: Vec<&Node> = nodes.iter().filter(|it| it.process().is_none()).collect();
    let registries = registry::urls(&nodes, client_properties.is_some(), io);
    start_all_or_none(&stopped)?;
    for node in &nodes {
        io.out
            .line(format_args!("Node {} runs at {}", node.id, node.address()));
    }
    let urls: Vec<String> = nodes.iter().filter_map(Node::admin_url).collect();
    if let Some(first) = urls.first() {
        let login = client_properties.as_ref().map(|file| {
            format!(
                " (log in as admin, with the password in {})",
                file.display()
            )
        });
        io.out.line(format_args!(
            "Console: {first}{}",
            login.unwrap_or_default()
        ));
        if urls.len() > 1 {
            io.out.line(format_args!(
                "Console on the other nodes: {}",
                urls[1..].join(" ")
            ));
        }
        io.out
            .line(format_args!("Metrics: {}/metrics", urls.join("/metrics ")));
    }
    if !registries.is_empty() {
        io.out
            .line(format_args!("Schema registry: {}", registries.join(",")));
    }
    if !proxies.is_empty() {
        io.out
            .line(format_args!("REST proxy: {}", proxies.join(" ")));
    }
    if let Some(bucket) = bucket {
        io.out.line(format_args!(
            "Tiered storage: {bucket} (for topics with --config remote.storage.enable=true)"
        ));
    }
    let addresses: Vec<String> = nodes.iter().map(Node::address).collect();
    if let Some(setup) = setup {
        let properties = secure::read_client_properties(&options.directory)?;
        let connector = ClientConfig::new(&addresses.join(","))
            .and_then(|config| Connector::from(config).with_properties(properties.iter()));
        let applied = setup.apply(connector.map_err(|error| error.to_string())?, true);
        let notes = applied.map(|it| it.notes);
        io.err.text(
            notes.map_err(|error| {
                format!("{error}\nThe cluster runs. Use `ottla apply` to go on.")
            })?,
        );
        io.out
            .line(format_args!("Applied {}", Escaped(joined(files))));
    }
    let bootstrap = format!("--bootstrap-server {}", addresses.join(","));
    match client_properties {
        Some(file) => io.out.text(secure::instructions(&bootstrap, &file)),
        None => io.out.line(bootstrap),
    }
    Ok(())
}

/// Says so if `--nodes`, `--voters` or `--port` differ from the existing cluster, whose voters are fixed.
fn report_ignored_options(options: &Options, nodes: &[Node], io: &Io) {
    let first = nodes.first().map(Node::address).unwrap_or_default();
    let other_count = options.nodes.filter(|it| usize::from(*it) != nodes.len());
    let other_port = options
        .port
        .filter(|it| *it != 0 && !first.ends_with(&format!(":{it}")));
    let voters = nodes.iter().filter(|it| it.is_voter()).count();
    let other_voters = options.voters().filter(|it| usize::from(*it) != voters);
    for (option, value) in [
        ("--nodes", other_count),
        ("--voters", other_voters),
        ("--port", other_port),
    ] {
        if let Some(value) = value {
            io.err.line(format_args!(
                "{option} {value} is not applied: the cluster in {} already has {} with {}, from {first} on. `ottla \
                 cluster add` adds a broker. For a new cluster use another --dir, or stop this one and delete its \
                 directory.",
                options.directory.display(),
                counted(nodes.len(), "node"),
                counted(voters, "voter")
            ));
        }
    }
}

/// Starts the nodes, and waits until all serve. If one fails, stops the others again.
fn start_all_or_none(nodes: &[&Node]) -> Result<(), String> {
    let (outcomes, received) = mpsc::channel();
    let launched = nodes.iter().try_for_each(|node| {
        let (mut server, outcomes) = (node.launch()?, outcomes.clone());
        let (id, log) = (node.id, node.file("log"));
        // Nodes wait for a quorum, so the failure of any node must be seen while others are still starting.
        thread::spawn(move || {
            let outcome = match wait_for_start(&mut server) {
                Started::Running => Ok(()),
                Started::NotYet => Err("it does not serve in time".to_owned()),
                Started::Failed(reason) => Err(reason),
            };
            outcomes.send(outcome.map_err(|reason| {
                format!(
                    "Node {id}: {}; see {}",
                    reason.trim_end_matches('.'),
                    log.display()
                )
            }))
        });
        Ok(())
    });
    drop(outcomes);
    let started: Result<(), String> = launched.and_then(|()| received.iter().collect());
    started.map_err(|reason| match stop(nodes) {
        Ok(()) => format!("{reason}\nThe nodes that this command started were stopped again."),
        Err(other) => format!("{reason}\n{other}"),
    })
}

/// Stops those of the nodes that run, and waits for them.
fn stop(nodes: &[&Node]) -> Result<(), String> {
    for node in nodes {
        // A paused process handles the signal only once it continues.
        match node
            .signal(Signal::TERM)
            .and_then(|()| node.signal(Signal::CONT))
        {
            Err(reason) if node.process().is_some() => return Err(reason),
            Ok(()) | Err(_) => {}
        }
    }
    nodes.iter().try_for_each(|node| node.wait())
}

fn kill(options: &Options, id: u16, io: &Io) -> Result<(), String> {
    let node = node(options, id)?;
    node.signal(Signal::KILL)?;
    node.wait()?;
    io.out.line(format_args!("Node {id} was killed."));
    Ok(())
}

fn restart(options: &Options, id: u16, io: &Io) -> Result<(), String> {
    let node = node(options, id)?;
    if node.process().is_some() {
        node.signal(Signal::TERM)?;
        node.wait()?;
    }
    let mut server = node.launch()?;
    let log = node.file("log");
    io.out.line(match wait_for_start(&mut server) {
        Started::Running => format!("Node {id} runs at {}", node.address()),
        Started::NotYet => format!(
            "Node {id} was started, but does not serve yet; see {}",
            log.display()
        ),
        Started::Failed(reason) => {
            return Err(format!("Node {id}: {reason}; see {}", log.display()));
        }
    });
    Ok(())
}

fn down(options: &Options, io: &Io) -> Result<(), String> {
    let nodes = existing_nodes(options)?;
    let state = match nodes.iter().any(|it| it.process().is_some()) {
        true => "is stopped",
        false => "was not running",
    };
    // A broker needs the quorum for its controlled shutdown.
    let (voters, brokers): (Vec<_>, Vec<_>) = nodes.iter().partition(|it| it.is_voter());
    let brokers_stopped = stop(&brokers);
    stop(&voters).and(brokers_stopped)?;
    let directory = options.directory.display();
    io.out.line(format_args!(
        "The cluster in {directory} {state}. Its data stays there."
    ));
    Ok(())
}

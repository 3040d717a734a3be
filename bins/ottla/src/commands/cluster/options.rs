//! The command line of `ottla cluster`.

use std::path::{Path, PathBuf};

use clap::{CommandFactory as _, Parser, Subcommand, value_parser};
use ottla_cli::closest;
use ottla_types::text::Quoted;

use crate::environment::Environment;

/// Most nodes of a cluster.
pub(super) const MAX_NODES: u16 = 9;

/// The sub-commands of `kafka-cluster.sh`.
pub(crate) const KAFKA_COMMANDS: [&str; 5] = [
    "cluster-id",
    "list-endpoints",
    "api-versions",
    "unregister",
    "unregister-controller",
];

const OF_APACHE: &str = "\
Commands for any Kafka cluster, as in kafka-cluster.sh:
  cluster-id             Print the cluster's id
  list-endpoints         List its brokers or controllers
  api-versions           List the API versions of each of them
  unregister             Unregister a broker
  unregister-controller  Unregister a controller";

/// Run a cluster on this machine, to try things out, or write the files for real hosts
#[derive(Debug, Parser)]
#[command(name = "cluster", bin_name = "ottla cluster", after_help = OF_APACHE, args_override_self = true)]
pub(crate) struct Options {
    #[command(subcommand)]
    pub(super) command: Command,
    /// The directory with all files of the cluster
    #[arg(long = "dir", value_name = "DIR", global = true, default_value_os_t = default_directory(), hide_default_value = true)]
    pub(super) directory: PathBuf,
    // The other commands have always accepted `--nodes` and `--port`.
    /// For up: the number of nodes of a new cluster, from 1 to 9 [default: 3]
    #[arg(long, global = true, value_parser = value_parser!(u16).range(1..=i64::from(MAX_NODES)))]
    pub(super) nodes: Option<u16>,
    /// For up and add: the port of the first new node, or 0 for any free ports. For init: the port for clients [default: the next free one, from 9092 on]
    #[arg(long, global = true)]
    pub(super) port: Option<u16>,
}

#[derive(Clone, Debug, Subcommand)]
pub(super) enum Command {
    /// Start a new cluster, or the one in DIR (by default ~/.local/share/ottla/cluster)
    Up {
        /// Create a CA, certificates, an admin user, ACL enforcement and a client properties file
        #[arg(long)]
        secure: bool,
        /// Turn on tiered storage, with a directory as the bucket and delays of seconds
        #[arg(long)]
        tiered: bool,
        /// Serve the REST proxy on each node, from port 8181 on
        #[arg(long)]
        rest_proxy: bool,
        /// The number of nodes of a new cluster that are also controllers [default: all, up to 3]
        #[arg(long, value_parser = value_parser!(u16).range(1..=i64::from(MAX_NODES)))]
        voters: Option<u16>,
        /// Create the topics, users and settings of a cluster file, as `ottla apply --execute --fit` does
        #[arg(long, value_name = "FILE")]
        apply: Vec<String>,
    },
    /// Write the configuration and certificates of a secured cluster on real hosts, by default to ./ottla-cluster
    Init(super::init::Hosts),
    /// Add a broker to the running cluster
    Add,
    /// Show which nodes run and serve
    Status {
        /// The output format
        #[arg(long, value_enum, value_name = "FORMAT", default_value = "text")]
        output: Output,
    },
    /// End a node at once, as a crash does
    Kill { node: u16 },
    /// Start a node again
    Restart { node: u16 },
    /// Stop all nodes; their data stays
    Down,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Output {
    Text,
    Json,
}

impl Options {
    pub(super) const fn is_secure(&self) -> bool {
        matches!(self.command, Command::Up { secure: true, .. })
    }

    pub(super) const fn is_tiered(&self) -> bool {
        matches!(self.command, Command::Up { tiered: true, .. })
    }

    pub(super) const fn has_rest_proxy(&self) -> bool {
        matches!(
            self.command,
            Command::Up {
                rest_proxy: true,
                ..
            }
        )
    }

    pub(super) const fn voters(&self) -> Option<u16> {
        match self.command {
            Command::Up { voters, .. } => voters,
            _ => None,
        }
    }
}

/// The message for an unknown sub-command. It names the commands for a local cluster, and those of Kafka's tool.
pub(super) fn unknown_command(typed: &str) -> String {
    let command = Options::command();
    let local = Vec::from_iter(command.get_subcommands().map(clap::Command::get_name));
    let meant = match typed {
        "stop" => Some("`ottla cluster down` or `ottla cluster kill NODE`".to_owned()),
        "start" | "create" => Some("`ottla cluster up` or `ottla cluster restart NODE`".to_owned()),
        "health" | "info" => Some("`ottla health` or `ottla cluster status`".to_owned()),
        _ => closest(typed, local.iter().copied().chain(KAFKA_COMMANDS))
            .map(|it| format!("`ottla cluster {it}`")),
    };
    format!(
        "error: `ottla cluster` has no command {}.{}\nFor a cluster on this machine: {}\nFor any cluster: {}",
        Quoted(typed),
        meant
            .map(|it| format!(" Did you mean {it}?"))
            .unwrap_or_default(),
        local.join(", "),
        KAFKA_COMMANDS.join(", ")
    )
}

/// The default directory, beside the data of a server that was started without a configuration.
pub(super) fn default_directory() -> PathBuf {
    let environment = Environment::read();
    let home = || Path::new(environment.get("HOME").unwrap_or_default()).join(".local/share");
    let data = environment.get("XDG_DATA_HOME").map(PathBuf::from);
    data.unwrap_or_else(home).join("ottla/cluster")
}

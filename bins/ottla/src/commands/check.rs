//! `ottla check`: lists what would keep a node from starting, and changes nothing.

mod changes;
mod cluster;
mod node;
mod production;
mod replication;
mod report;
mod reporters;
mod stored;

use std::{path::PathBuf, process::ExitCode};

use clap::{Parser, ValueEnum, ValueHint};
use ottla_cli::Io;

use self::{report::Report, stored::Stored};

/// Check whether the server can start with a configuration
///
/// Reads the file, the environment, the key stores and the log directories, and lists every obstacle with its remedy.
/// It changes nothing, and is safe beside a running Apache Kafka. Run it as the server's user, with its variables.
///
/// Exit codes: 0 no obstacle, 3 obstacles, 4 risks for production, 1 no obstacle but the check is incomplete, 2 wrong arguments.
#[derive(Debug, Parser)]
#[command(name = "check", bin_name = "ottla check", arg = ottla_cli::profile_option())]
pub(crate) struct Arguments {
    /// The configuration. Without one, the environment configures the server
    #[arg(value_name = "server.properties", value_hint = ValueHint::FilePath)]
    file: Option<PathBuf>,
    /// A setting that takes precedence over the file; may be repeated
    #[arg(long = "override", value_name = "KEY=VALUE")]
    overrides: Vec<String>,
    /// Also check the running cluster, through these brokers
    #[arg(long, short, value_name = "HOST:PORT")]
    bootstrap_server: Option<String>,
    /// The client properties for --bootstrap-server
    #[arg(long, value_name = "FILE", requires = "bootstrap_server")]
    command_config: Option<PathBuf>,
    /// Also judge the node and its cluster by the production checklist
    #[arg(long)]
    production: bool,
    /// Items of the checklist whose risks are intended, separated by commas
    #[arg(
        long,
        value_name = "ITEM",
        value_delimiter = ',',
        requires = "production"
    )]
    accept: Vec<production::Item>,
    /// The time limit of each request to the cluster, and of the wait for a new metadata record
    #[arg(long, value_name = "MS", default_value_t = 15_000, value_parser = clap::value_parser!(u64).range(1..=3_600_000))]
    timeout_ms: u64,
    /// The format of the findings
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    output: Output,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Output {
    Text,
    Json,
}

pub(crate) fn run(arguments: &Arguments, io: &Io) -> ExitCode {
    let mut report = Report::default();
    if let Some(node) = node::check(arguments, &mut report) {
        let own = node
            .run
            .image
            .as_ref()
            .and_then(|it| Stored::of(&node.config, it));
        // The metadata log of a stopped node may be outdated.
        let is_current = own.is_some() && node.is_running();
        let live = cluster::check(arguments, &node, !is_current, &mut report);
        let stored = match (live, own) {
            // Only the broker itself describes its own settings, and it hides their secrets.
            (Some(mut live), Some(own)) => {
                let [_, settings] = own.broker_settings;
                live.broker_settings[1] = settings;
                // The brokers do not list those that are stopped.
                live.broker_count = live.broker_count.max(own.broker_count);
                Some(live)
            }
            (live, own) => live.or(own),
        };
        if let Some(stored) = &stored {
            stored.check(&node.config, &mut report);
        }
        replication::check(&node, stored.as_ref(), &mut report);
        if arguments.production {
            production::check(&node, stored.as_ref(), arguments, &mut report);
        } else {
            changes::list(&node, stored.as_ref(), &mut report);
        }
    }
    match arguments.output {
        Output::Text => io
            .out
            .text(report.text(arguments.bootstrap_server.is_some())),
        Output::Json => io
            .out
            .line(report.json(arguments.bootstrap_server.is_some())),
    }
    ExitCode::from(report.exit_code())
}

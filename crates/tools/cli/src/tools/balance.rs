//! `ottla balance`: evens out the load of the brokers, or changes the replication factor of topics.

use std::ffi::OsString;

use clap::{CommandFactory as _, Parser, value_parser};

use crate::{
    args::syntax::{Syntax, parse_clap},
    io::Io,
    shared::relocation,
};

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// Even out disk use, traffic, replicas and leaders among the brokers
///
/// Shows a plan that spreads the replicas of each partition over the racks, gives each broker its share of the load and
/// of each large topic, and copies as few bytes as it can. Nothing changes without --execute.
#[derive(Debug, Parser)]
#[command(name = "balance", bin_name = "ottla balance")]
struct Arguments {
    #[command(flatten)]
    options: relocation::Options,
    /// Give each partition of --topics this number of replicas, and move no others
    #[arg(long, value_name = "N", requires = "topics", conflicts_with_all = ["resume", "cancel", "auto"], value_parser = value_parser!(u16).range(1..))]
    replication_factor: Option<u16>,
    /// Show or set the mode in which the cluster balances and repairs itself. Only Ottla's brokers have it
    #[arg(long, value_name = "ACTION", value_enum, group = "action", conflicts_with_all = ["topics", "exclude", "disable_rack_aware", "throttle"])]
    auto: Option<relocation::auto::Action>,
}

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    match parse_clap::<Arguments>(arguments, &io) {
        Ok(Arguments {
            options,
            auto: Some(action),
            ..
        }) => relocation::auto::run(&options, action, &io),
        Ok(arguments) => {
            let factor = arguments.replication_factor.map(usize::from);
            relocation::run(&arguments.options, None, factor, &io)
        }
        Err(code) => code,
    }
}

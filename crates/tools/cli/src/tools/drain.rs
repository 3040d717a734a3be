//! `ottla drain`: moves all replicas off brokers.

use std::ffi::OsString;

use clap::{CommandFactory as _, Parser, value_parser};

use crate::{
    args::syntax::{Syntax, parse_clap},
    io::Io,
    shared::relocation,
};

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// Move all replicas off a broker
///
/// Shows a plan that moves the broker's replicas, and no others, to the brokers with the least load, in as many
/// racks as possible. The broker may be down. Nothing changes without --execute. From then on, the broker gets no new
/// replicas, unless the drain is limited by --topics.
#[derive(Debug, Parser)]
#[command(name = "drain", bin_name = "ottla drain")]
struct Arguments {
    /// The node ids of the brokers to empty
    #[arg(
        value_name = "BROKER",
        value_delimiter = ',',
        value_parser = value_parser!(i32).range(0..),
        required_unless_present_any = ["resume", "cancel"]
    )]
    brokers: Vec<i32>,
    /// Let drained brokers get new replicas again. Moves nothing back
    #[arg(long, group = "action", conflicts_with_all = ["exclude", "disable_rack_aware", "topics", "throttle"])]
    undo: bool,
    #[command(flatten)]
    options: relocation::Options,
}

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    match parse_clap::<Arguments>(arguments, &io) {
        Ok(arguments) if arguments.undo => {
            relocation::undo::run(&arguments.options, &arguments.brokers, &io)
        }
        Ok(arguments) => relocation::run(&arguments.options, Some(&arguments.brokers), None, &io),
        Err(code) => code,
    }
}

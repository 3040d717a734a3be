//! `ottla balance`: evens out replicas and leaders.

use std::ffi::OsString;

use clap::{CommandFactory as _, Parser};

use crate::{
    args::syntax::{Syntax, parse_clap},
    io::Io,
    shared::relocation,
};

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// Even out replicas and leaders among the brokers
///
/// Shows a plan that spreads the replicas of each partition over the racks, gives all brokers the same number of
/// replicas and leaders as far as possible, and copies as few bytes as it can. Nothing changes without --execute.
#[derive(Debug, Parser)]
#[command(name = "balance", bin_name = "ottla balance")]
struct Arguments {
    #[command(flatten)]
    options: relocation::Options,
}

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    match parse_clap::<Arguments>(arguments, &io) {
        Ok(arguments) => relocation::run(&arguments.options, None, &io),
        Err(code) => code,
    }
}

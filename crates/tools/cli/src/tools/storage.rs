//! `kafka-storage`: formats log directories, adopts old ones, recovers journals, and prints information about directories and
//! features.

mod adopt;
mod directories;
mod features;
mod format;
mod info;
mod journal;
mod options;
mod recover;
mod scram;
mod search;
mod settings;
mod voters;

use std::{error::Error, ffi::OsString, iter::successors};

use crate::{
    args::syntax::Syntax,
    io::{Io, Sink, lossy},
    print::report,
    shared::{random::random_uuid, tool_error::ToolError},
};
use options::PROGRAM;

pub(crate) const SYNTAX: Syntax = Syntax::Argparse(&PROGRAM);

/// Runs the tool; the result is the exit code.
#[must_use]
pub fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let matches = match PROGRAM.parse(&lossy(arguments), &io.out, &io.err) {
        Ok(matches) => matches,
        Err(code) => return code,
    };
    let result = match matches.command {
        "info" => info::run(&matches, &io.out),
        "format" => format::run(&matches, &io),
        "adopt" => adopt::run(&matches, &io),
        "recover" => recover::run(&matches, &io.out),
        "search" => search::run(&matches, &io.out),
        "journal" => journal::run(&matches, &io.out),
        "version-mapping" => features::version_mapping(&matches, &io.out),
        "feature-dependencies" => features::dependencies(&matches, &io.out),
        _ => print_random_uuid(&io.out),
    };
    match result {
        Ok(code) => code,
        Err(error) if error.is_terse() => error.report_message(&io),
        Err(error) => report::uncaught(&io, error.exception()),
    }
}

fn print_random_uuid(out: &Sink) -> Result<i32, ToolError> {
    out.line(random_uuid()?);
    Ok(0)
}

/// An error and its causes, in one line.
fn failed(error: impl Error) -> ToolError {
    let causes = successors(error.source(), |cause: &&dyn Error| (*cause).source());
    let texts = causes.map(|cause| format!(": {cause}"));
    ToolError::terse(format!("{error}{}", texts.collect::<String>()))
}

//! `kafka-transactions`.

use std::ffi::OsString;

use crate::{Io, syntax::Syntax};

pub(crate) const SYNTAX: Syntax = Syntax::Clap(|| clap::Command::new("transactions"));

/// Runs the tool; the result is the exit code.
pub(crate) fn run(_: Vec<OsString>, io: Io) -> i32 {
    io.err.line("transactions is not written yet");
    1
}

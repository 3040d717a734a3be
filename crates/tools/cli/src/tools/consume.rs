//! `ottla consume`: the console consumer, without its count of records at the end.

use std::ffi::OsString;

use super::console_consumer;
pub(crate) use super::console_consumer::SYNTAX;
use crate::{io::Io, shared::console::printer::Total};

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    console_consumer::run_with(arguments, &io, Total::Omitted)
}

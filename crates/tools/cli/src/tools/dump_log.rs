//! `kafka-dump-log`: prints the content of segments, indexes and snapshots.

mod frame;
mod index;
mod log;
mod message;
mod options;
mod payload;
mod problems;
mod segment;
mod snapshot;

use std::{
    ffi::OsString,
    fs,
    path::{Path, PathBuf, absolute},
};

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, Sink, lossy},
    java::exception::Exception,
};
use options::{Settings, USAGE};
use problems::Problems;

/// The exception of [`base_offset`].
const NUMBER_FORMAT: &str = "java.lang.NumberFormatException";

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
#[must_use]
pub fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = match USAGE.parse(&lossy(arguments)) {
        Ok(parsed) => parsed,
        Err(error) => return uncaught(&io, &error.into()),
    };
    if let Some(code) = USAGE.answer(&parsed, &io.out, &io.err) {
        return code;
    }
    if let Err(code) = USAGE.require(&parsed, &["files"], &io.err) {
        return code;
    }
    match dump_all(&parsed, &io) {
        Ok(()) => 0,
        Err(exception) if exception.class == NUMBER_FORMAT && io.err.is_plain() => {
            let message = "The name of a log or index file must be its first offset, such as 00000000000000000000.log.";
            uncaught(&io, &Exception::illegal_argument(message))
        }
        Err(exception) => uncaught(&io, &exception),
    }
}

/// Prints an exception as Java does when nothing catches it, and returns the exit code.
fn uncaught(io: &Io, exception: &Exception) -> i32 {
    // If the reader of the output has gone, the rest is not needed.
    drop(io.out.flush());
    crate::print::report::uncaught(io, exception)
}

fn dump_all(parsed: &Parsed, io: &Io) -> Result<(), Exception> {
    let settings = Settings::of(parsed)?;
    let mut problems = Problems::default();
    for name in &settings.files {
        print(&io.out, format_args!("Dumping {name}"));
        let path = Path::new(name);
        match name.rsplit_once('.').map_or("", |(_, suffix)| suffix) {
            "log" | "checkpoint" => log::dump(&settings, path, &io.out, &mut problems)?,
            "index" => index::dump_offsets(&settings, path, &io.out, &mut problems)?,
            "timeindex" => index::dump_times(&settings, path, &io.out, &mut problems)?,
            "txnindex" => index::dump_transactions(path, &io.out)?,
            "snapshot" => snapshot::dump(path, io)?,
            _ if is_set_aside(path) => log::dump(&settings, path, &io.out, &mut problems)?,
            _ => {
                io.err.line(format_args!("Ignoring unknown file {name}"));
                io.err.note_failure();
            }
        }
    }
    drop(io.out.flush());
    problems.print(&io.err);
    if settings.verify_only && problems.has_wrong_index() {
        io.err.note_failure();
    }
    Ok(())
}

/// Writes a line that may stay in a buffer.
fn print(out: &Sink, line: std::fmt::Arguments<'_>) {
    let line = format!("{line}\n");
    // If the reader of the output has gone, the rest is not needed.
    drop(out.bytes(line.as_bytes()));
}

/// Writes the beginning of a line that an error has cut short.
fn unfinished(out: &Sink, line: &str) {
    drop(out.bytes(line.as_bytes()));
}

/// The absolute path, as Java's `getAbsolutePath` returns it.
fn absolute_path(path: &Path) -> PathBuf {
    absolute(path).unwrap_or_else(|_| path.to_owned())
}

/// Reads a file; an error message names it as `shown`.
fn read(path: &Path, shown: &Path) -> Result<Vec<u8>, Exception> {
    fs::read(path).map_err(|error| Exception::of_file(&shown.to_string_lossy(), &error))
}

/// Whether the name has the form `<offset>.log[.POSITION][.N].truncated`, or `.diverged` or `.quarantined`.
fn is_set_aside(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    matches!(
        Vec::from_iter(name.split('.'))[..],
        [_, "log", .., "truncated" | "diverged" | "quarantined"]
    )
}

/// The offset in front of the first period of a file's name.
fn base_offset(path: &Path) -> Result<i64, Exception> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let digits = name.split('.').next().unwrap_or_default();
    digits.parse().map_err(|_| Exception::number_format(digits))
}

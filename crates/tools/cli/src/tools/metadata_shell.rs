//! `kafka-metadata-shell`: shows a metadata log segment or snapshot as a tree of files.

mod commands;
mod image;
mod interactive;
mod load;
#[cfg(test)]
mod tests;
mod tree;

use std::ffi::OsString;

use crate::{
    args::{
        argparse::{Count, Program, option, positional},
        syntax::Syntax,
    },
    io::{Io, lossy},
    print::report,
};
use commands::Shell;

const PROGRAM: Program = Program::new("kafka-metadata-shell", "The Apache Kafka metadata shell")
    .help_exit_code(1)
    .arguments(&[
        option("--snapshot", "The metadata snapshot file to read.")
            .short("-s")
            .required(),
        positional("command", Count::Any, "The command to run."),
    ]);

pub(crate) const SYNTAX: Syntax = Syntax::Argparse(&PROGRAM);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, mut io: Io) -> i32 {
    let matches = match PROGRAM.parse(&lossy(arguments), &io.out, &io.err) {
        Ok(matches) => matches,
        Err(code) => return code,
    };
    let path = matches.value("--snapshot").unwrap_or_default();
    let result = load::image(path, &io.err).and_then(|image| {
        let mut shell = Shell::new(image::root(&image), io.out.clone());
        let is_session = io.interactive && matches.values("command").is_empty();
        shell.errors = (io.err.is_ottla() && !is_session).then(|| io.err.clone());
        match matches.values("command") {
            [] => interactive::run(shell, &mut io),
            words => {
                shell.run_once(words);
                Ok(())
            }
        }
    });
    let Err(exception) = result else {
        return 0;
    };
    let mut explained = exception.clone();
    if exception.class.ends_with("NoSuchFileException") {
        explained.message = Some(path.to_owned());
    }
    report::failure(&io, &explained, || {
        // Apache Kafka opens the file on another thread.
        let exception = match exception.class.as_str() {
            load::RUNTIME => exception,
            _ => exception.in_execution(),
        };
        let message = exception.text();
        io.err
            .line(format_args!("Unexpected error: {message}\n{exception}"));
        1
    })
}

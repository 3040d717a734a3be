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
mod settings;
mod voters;

use std::{error::Error, ffi::OsString, fs::File, io::Read as _, iter::successors};

use ottla_types::Uuid;

use crate::{
    args::syntax::Syntax,
    io::{Io, Sink, lossy},
    java::exception::Exception,
    print::report,
};
use options::PROGRAM;

/// Why a sub-command fails.
#[derive(Debug)]
enum Failure {
    /// An error that is printed as one line.
    Terse(String),
    /// An error that is printed as an uncaught Java exception.
    Exception(Exception),
}

impl From<Exception> for Failure {
    fn from(exception: Exception) -> Self {
        Self::Exception(exception)
    }
}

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
        "journal" => journal::run(&matches, &io.out),
        "version-mapping" => features::version_mapping(&matches, &io.out),
        "feature-dependencies" => features::dependencies(&matches, &io.out),
        _ => random_uuid(&io.out),
    };
    match result {
        Ok(code) => code,
        Err(failure) => fail(&failure, &io),
    }
}

fn fail(failure: &Failure, io: &Io) -> i32 {
    match failure {
        Failure::Terse(text) => report::failure(io, &Exception::kafka(text), || {
            io.err.line(text);
            1
        }),
        Failure::Exception(exception) => report::uncaught(io, exception),
    }
}

fn random_uuid(out: &Sink) -> Result<i32, Failure> {
    out.line(new_id()?);
    Ok(0)
}

/// A random id that Apache Kafka could generate.
fn new_id() -> Result<Uuid, Failure> {
    loop {
        let mut bytes = [0; 16];
        fill_random(&mut bytes)?;
        if let Some(id) = Uuid::from_entropy(bytes) {
            return Ok(id);
        }
    }
}

fn fill_random(bytes: &mut [u8]) -> Result<(), Failure> {
    File::open("/dev/urandom")
        .and_then(|mut source| source.read_exact(bytes))
        .map_err(|error| Exception::new("java.io.IOException", error.to_string()).into())
}

/// An error and its causes, in one line.
fn failed(error: impl Error) -> Failure {
    let causes = successors(error.source(), |cause: &&dyn Error| (*cause).source());
    let texts = causes.map(|cause| format!(": {cause}"));
    Failure::Terse(format!("{error}{}", texts.collect::<String>()))
}

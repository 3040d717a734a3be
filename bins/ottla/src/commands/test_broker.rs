//! `ottla test-broker`: a throwaway cluster that a test controls with lines of JSON.
//!
//! `docs/reference/test-broker.md` has the protocol.
//!
//! T1  standard output has only the first line and the answers, and standard error at most one error; the log is a file
//! T2  the end of standard input ends the cluster and removes its files, so no test runner can leave them behind

mod control;
mod options;
mod requests;
mod scratch;
mod security;
mod session;
mod wrapper;

use std::{
    ffi::OsString,
    io::{self, IsTerminal as _},
    process::ExitCode,
    sync::{Arc, Mutex, PoisonError},
};

use clap::error::{ContextKind, ErrorKind};
use ottla_cli::{Io, parse_arguments};
use ottla_types::text::Escaped;
use rustix::{
    fs,
    process::{self, Resource, Rlimit},
};
use tokio::sync::Notify;
use tracing::warn;

pub(crate) use self::options::Options;
use self::{scratch::Scratch, session::Session};
use crate::{environment::Environment, log, signals::Signals};

pub(crate) const NAME: &str = "test-broker";

/// The cluster, until it is stopped. The lock is held for one request.
type Shared = Arc<Mutex<Option<Session>>>;

pub(crate) fn run(arguments: &[OsString], io: &Io) -> ExitCode {
    let outcome = match parse_arguments::<Options>(arguments) {
        Ok(options) if options.command.is_empty() && arguments.iter().any(|it| it == "--") => {
            Err("there is no command after --".to_owned())
        }
        Ok(options) if options.command.is_empty() => serve(&options).map(|()| {
            if is_input_null() {
                io.err.line("ottla: the test broker has stopped, since it runs until its standard input ends, and that is /dev/null; give it a pipe, or a command after --");
            }
            ExitCode::SUCCESS
        }),
        Ok(options) => {
            let own = arguments.iter().take_while(|it| *it != "--");
            wrapper::run(own, &options.command)
        }
        Err(help) if help.kind() == ErrorKind::DisplayHelp => help.exit(),
        Err(error) => Err(usage_error(&error)),
    };
    outcome.unwrap_or_else(|reason| {
        io.err.line(format_args!("ottla: {}", Escaped(&reason)));
        ExitCode::FAILURE
    })
}

/// The cause of a mistake on the command line, in one line.
fn usage_error(error: &clap::Error) -> String {
    let text = error.render().to_string();
    let cause = text.split("\n\n").next().unwrap_or_default();
    let cause = Vec::from_iter(cause.trim_start_matches("error:").split_whitespace()).join(" ");
    match (error.kind(), error.get(ContextKind::InvalidArg)) {
        (ErrorKind::UnknownArgument, Some(word)) if !word.to_string().starts_with('-') => {
            format!("{cause}; put -- before a command, as in `ottla {NAME} -- {word}`")
        }
        _ => cause,
    }
}

fn is_input_null() -> bool {
    let stats = fs::fstat(io::stdin()).ok().zip(fs::stat("/dev/null").ok());
    stats.is_some_and(|(input, null)| (input.st_dev, input.st_ino) == (null.st_dev, null.st_ino))
}

fn serve(options: &Options) -> Result<(), String> {
    if !io::stdin().is_terminal() {
        // A signal to the runner's process group must reach the cluster only as the end of its input (T2). The call
        // fails only for the leader of a group, which has left its parent's already.
        process::setsid().map(drop).unwrap_or_default();
    }
    let signals = Signals::catch().map_err(|error| format!("cannot catch signals: {error}"))?;
    let scratch = Scratch::create()?;
    let served = serve_in(options, &scratch, signals);
    both(served, scratch.remove())
}

fn serve_in(options: &Options, scratch: &Scratch, signals: Signals) -> Result<(), String> {
    let loggers = log::start_in_file(&Environment::read(), scratch.create_log()?)?;
    raise_file_limit();
    let socket = control::bind(scratch);
    let session = Session::start(options, scratch, loggers, socket.is_some())?;
    let first_line = session.description();
    let shared = Arc::new(Mutex::new(Some(session)));
    let waited = scratch.while_removing_leftovers(|| {
        let input_ended = Arc::new(Notify::new());
        control::start(&shared, &first_line, socket, &input_ended)?;
        let runtime = tokio::runtime::Builder::new_current_thread().build()?;
        runtime.block_on(async {
            tokio::select! {
                () = input_ended.notified() => {}
                () = signals.received() => {}
            }
        });
        Ok::<_, io::Error>(())
    });
    let session = shared.lock().unwrap_or_else(PoisonError::into_inner).take();
    both(
        waited.map_err(|error| format!("cannot serve requests: {error}")),
        session.map_or(Ok(()), Session::stop),
    )
}

fn raise_file_limit() {
    let Rlimit { current, maximum } = process::getrlimit(Resource::Nofile);
    // macOS refuses an unlimited soft limit.
    let wanted = maximum.or(Some(10_240)).max(current);
    let raised = Rlimit {
        current: wanted,
        maximum,
    };
    if let Err(error) = process::setrlimit(Resource::Nofile, raised) {
        warn!("Cannot raise the limit of open files: {error}");
    }
}

/// Combines two outcomes, and keeps both errors.
fn both(first: Result<(), String>, second: Result<(), String>) -> Result<(), String> {
    match (first, second) {
        (Err(first), Err(second)) => Err(format!("{first}; also, {second}")),
        (first, second) => first.and(second),
    }
}

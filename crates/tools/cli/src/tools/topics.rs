//! `kafka-topics`: creates, alters, lists, describes and deletes topics.

mod commands;
mod deleted;
mod delivery;
mod describe;
mod options;
mod repartition;
mod set;
mod trim;
mod usage;

use std::ffi::OsString;

use ottla_client::Admin;

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, lossy},
    java::exception::Exception,
    print::{
        log::{Level, log},
        output::Format,
        report,
    },
    shared::{connect, runtime},
};
use options::{Action, Command, USAGE};

const LOGGER: &str = "org.apache.kafka.tools.TopicCommand";

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
#[must_use]
pub fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = match USAGE.parse(&lossy(arguments)) {
        Ok(parsed) => parsed,
        Err(error) => return report::trace(&io, &error.into()),
    };
    let command = match options::check(&parsed, &io.out, &io.err) {
        Ok(command) => command,
        Err(code) => return code,
    };
    let Some(command) = command else {
        return set::run(&parsed, io);
    };
    let admin = match connect::admin_of(&parsed, &io.err) {
        Ok(admin) => admin,
        Err(exception) => return report::trace(&io, &exception),
    };
    runtime::run(&io, async {
        let action = match command {
            Command::Kafka(action) => action,
            Command::Trim => {
                let result = Box::pin(trim::run(&parsed, &admin, &io)).await;
                return result.unwrap_or_else(|exception| report::plain(&io, &exception));
            }
            Command::Repartition => {
                let result = Box::pin(repartition::run(&parsed, &admin, &io)).await;
                return result.unwrap_or_else(|exception| report::plain(&io, &exception));
            }
            Command::Deleted(action) => {
                let result = Box::pin(deleted::run(action, &parsed, &admin, &io)).await;
                return result.unwrap_or_else(|exception| report::plain(&io, &exception));
            }
        };
        let Err(exception) = execute(action, &parsed, &admin, &io).await else {
            return 0;
        };
        report::failure(&io, &exception, || {
            let message = exception.text();
            io.out.line(format_args!(
                "Error while executing topic command : {message}"
            ));
            log(&io.err, Level::Error, format_args!("{exception}\n"), LOGGER);
            1
        })
    })
}

async fn execute(action: Action, parsed: &Parsed, admin: &Admin, io: &Io) -> Result<(), Exception> {
    let (out, err) = (&io.out, &io.err);
    let format = Format::parse(parsed.value("output")?)?;
    if !matches!(action, Action::List | Action::Describe) {
        format.require_text("--list and --describe")?;
    }
    match action {
        Action::Create => commands::create(admin, parsed, out).await,
        Action::Alter => commands::alter(admin, parsed, err).await,
        Action::List => commands::list(admin, parsed, format, io).await,
        Action::Delete => commands::delete(admin, parsed, err).await,
        Action::Describe => describe::describe(admin, parsed, format, io).await,
    }
}

//! `ottla schemas`: lists, registers, checks, deletes and copies the schemas of a registry.

mod config;
mod delete;
mod draft;
mod list;
mod options;
mod show;
mod transfer;

use std::{ffi::OsString, io::Read as _};

use clap::CommandFactory as _;
use ottla_operations::schemas::RegistryClient;
use serde_json::Value;

use self::options::{Action, Arguments};
use crate::{
    args::syntax::{Syntax, parse_clap},
    io::{Io, Sink},
    java::exception::Exception,
    print::{
        output::{self, Format},
        report,
    },
    shared::{connect, input, registry, runtime},
};

/// The exit codes. Every error exits with 1.
const DONE: i32 = 0;
const WRONG_ARGUMENTS: i32 = 2;
const REFUSED: i32 = 3;

/// The number of calls that are in flight at once.
const CONCURRENCY: usize = 8;
/// The HTTP status for a missing right.
const FORBIDDEN: u16 = 403;

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// The registry and the output of a command.
struct Session<'a> {
    client: RegistryClient,
    format: Format,
    out: &'a Sink,
    err: &'a Sink,
}

impl Session<'_> {
    /// Prints the result of a command in the chosen format. `text` has its line ends.
    fn print(&self, text: &str, document: &Value) {
        match self.format {
            Format::Text => self.out.text(text),
            Format::Json => output::json(self.out, document),
        }
    }
}

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, mut io: Io) -> i32 {
    let arguments: Arguments = match parse_clap(arguments, &io) {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    let client = match client(&arguments, &io.err) {
        Ok(Some(client)) => client,
        Ok(None) => {
            report::on_terminal(
                &io.err,
                registry::unnamed("--schema-registry URL").text(),
                None,
            );
            return WRONG_ARGUMENTS;
        }
        Err(exception) => return report::plain(&io, &exception),
    };
    // The input is read before the runtime takes over Ctrl-C.
    let text = match arguments.action.file().map(|path| read(path, &mut io)) {
        Some(Err(exception)) => return report::plain(&io, &exception),
        Some(Ok(text)) => text,
        None => String::new(),
    };
    let session = Session {
        client,
        format: arguments.output,
        out: &io.out,
        err: &io.err,
    };
    runtime::run(&io, async {
        let result = perform(&arguments.action, &text, &session).await;
        result.unwrap_or_else(|exception| report::plain(&io, &exception))
    })
}

fn client(arguments: &Arguments, err: &Sink) -> Result<Option<RegistryClient>, Exception> {
    let properties = connect::properties_of(arguments.command_config.as_deref(), err)?;
    registry::connect_to(arguments.schema_registry.as_deref(), &properties, err)
}

/// The text of a file, or of standard input for `-`.
fn read(path: &str, io: &mut Io) -> Result<String, Exception> {
    match path {
        "-" => input::read_all(io.input.by_ref(), "Standard input"),
        _ => input::read_text(path),
    }
}

/// `text` is the content of the action's file.
async fn perform(action: &Action, text: &str, session: &Session<'_>) -> Result<i32, Exception> {
    match action {
        Action::List(list) => list::run(list, session).await?,
        Action::Show(show) => show::run(show, session).await?,
        Action::Register(draft) => return draft::register(draft, text, session).await,
        Action::Check {
            draft,
            version,
            new_subject,
        } => {
            return draft::check(draft, text, *version, *new_subject, session).await;
        }
        Action::Delete(delete) => delete::run(delete, session).await?,
        Action::Config(config) => config::run(config, session).await?,
        Action::Export => transfer::export(session).await?,
        Action::Import(import) => return transfer::import(import, text, session).await,
    }
    Ok(DONE)
}

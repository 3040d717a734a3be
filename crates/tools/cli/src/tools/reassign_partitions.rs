//! `kafka-reassign-partitions`: moves replicas between brokers and between log directories.

mod assignment;
mod execute;
mod generate;
mod options;
mod status;

use std::ffi::OsString;

use ottla_client::Admin;

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, lossy},
    java::exception::Exception,
    print::{output::Format, report},
    shared::{
        connect::{self, Bootstrap},
        runtime,
        tool_error::ToolError,
    },
};
use options::{Action, USAGE};

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let arguments = lossy(arguments);
    let parsed = match USAGE.parse(&arguments) {
        Ok(parsed) => parsed,
        Err(error) => return report::uncaught(&io, &error.into()),
    };
    let action = match options::check(&parsed, &arguments, &io) {
        Ok(action) => action,
        Err(code) => return code,
    };
    runtime::run(&io, async {
        let Err(error) = perform(action, &parsed, &io).await else {
            return 0;
        };
        let is_json = parsed.values("output").contains(&"json");
        let sink = if is_json { &io.err } else { &io.out };
        error.report(&io, sink, if error.is_terse() { "" } else { "Error: " })
    })
}

async fn perform(action: Action, parsed: &Parsed, io: &Io) -> Result<(), ToolError> {
    let format = Format::parse(parsed.value("output")?)?;
    if matches!(action, Action::Execute | Action::Cancel) {
        format.require_text("--generate, --verify or --list")?;
    }
    let admin = &admin_of(parsed, io)?;
    match action {
        Action::Generate => generate::generate(admin, parsed, format, io).await,
        Action::Execute => execute::execute(admin, parsed, io).await,
        Action::Verify => status::verify(admin, parsed, format, io).await,
        Action::Cancel => execute::cancel(admin, parsed, io).await,
        Action::List => status::list(admin, format, &io.out).await,
    }
}

fn admin_of(parsed: &Parsed, io: &Io) -> Result<Admin, ToolError> {
    let mut properties = connect::properties_of(parsed.value("command-config")?, &io.err)?;
    if properties.get("client.id").is_none() {
        properties.set("client.id", "reassign-partitions-tool");
    }
    let controllers = parsed.value("bootstrap-controller")?;
    let brokers = parsed.value("bootstrap-server")?.map(Bootstrap::Brokers);
    let Some(bootstrap) = controllers.map(Bootstrap::Controllers).or(brokers) else {
        // Both options may be given without a value.
        let exception = Exception::bare("java.lang.NullPointerException");
        let cause = Exception::illegal_argument("The bootstrap option needs an address");
        return Err(ToolError::from(exception).caused_by(cause));
    };
    Ok(connect::admin(bootstrap, &properties, &io.err)?)
}

//! `kafka-metadata-quorum`: describes the metadata quorum, adds and removes its controllers, and moves its leader.

mod describe;
mod options;
mod resign;
mod voters;

use std::{ffi::OsString, path::Path};

use crate::{
    args::{argparse::Matches, syntax::Syntax},
    io::{Io, lossy},
    shared::{admin_tool, connect, runtime, tool_error::ToolError},
};
use options::PROGRAM;

pub(crate) const SYNTAX: Syntax = Syntax::Argparse(&PROGRAM);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let matches = match PROGRAM.parse(&lossy(arguments), &io.out, &io.err) {
        Ok(matches) => matches,
        Err(code) => return code,
    };
    runtime::run(&io, async {
        let result = execute(&matches, &io).await;
        result.map_or_else(|error| error.report_trace(&io), |()| 0)
    })
}

async fn execute(matches: &Matches, io: &Io) -> Result<(), ToolError> {
    let format = admin_tool::format(matches, &["describe"])?;
    let file = matches.value("--command-config");
    if let Some(path) = file.filter(|path| !Path::new(path).exists()) {
        return Err(format!("Properties file {path} does not exists!").into());
    }
    let properties = connect::properties_of(file, &io.err)?;
    let admin = connect::admin(admin_tool::bootstrap(matches)?, &properties, &io.err)?;
    match matches.command {
        "describe" => describe::run(&admin, matches, format, &io.out).await,
        "resign" => resign::run(&admin, matches, &io.out).await,
        "remove-controller" => voters::remove(&admin, matches, &io.out).await,
        _ if file.is_none() => Err("You must supply the configuration file of the controller you are adding when using add-controller.".into()),
        _ => voters::add(&admin, matches, &properties, &io.out).await,
    }
}

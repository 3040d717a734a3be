//! `kafka-configs`: describes and changes the settings of topics, brokers and groups, client quotas, and
//! SCRAM credentials.

mod absent;
mod changes;
mod clients;
mod entities;
mod options;
mod resources;

use std::ffi::OsString;

use ottla_client::Admin;

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, lossy},
    java::exception::Exception,
    print::{output::Format, report},
    shared::{connect, runtime},
};
use changes::Changes;
use entities::Entities;
use options::USAGE;

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let arguments = lossy(arguments);
    let parsed = match USAGE.parse(&arguments) {
        Ok(parsed) => parsed,
        Err(error) => return fail(&io, &arguments, &error.into()),
    };
    if let Err(code) = options::check_action(&parsed, &io) {
        return code;
    }
    runtime::run(&io, async {
        match execute(&parsed, &io).await {
            Ok(()) => 0,
            Err(exception) => fail(&io, &arguments, &exception),
        }
    })
}

async fn execute(parsed: &Parsed, io: &Io) -> Result<(), Exception> {
    let entities = Entities::of(parsed)?;
    if io.err.is_ottla() {
        entities.check_unambiguous(parsed)?;
    }
    options::check_changes(parsed)?;
    let format = Format::parse(parsed.value("output")?)?;
    let admin = connect::admin_of(parsed, &io.err)?;
    if parsed.has("alter") {
        format.require_text("--describe")?;
        return alter(&admin, &entities, parsed, io).await;
    }
    match entities.first_type().resource_kind() {
        Some(kind) => {
            let (name, all) = (entities.names.first(), parsed.has("all"));
            if let Some(name) = name {
                absent::check_describable(&admin, kind, name, all, &io.err).await?;
            }
            let query = resources::Query {
                entity_type: entities.first_type(),
                kind,
                name: name.map(String::as_str),
                all,
            };
            resources::describe(&admin, &query, format, &io.out).await
        }
        None => {
            if io.err.is_ottla() {
                clients::check_user(&admin, &entities, &Changes::default()).await?;
            }
            clients::describe(&admin, &entities, format, &io.out).await
        }
    }
}

async fn alter(
    admin: &Admin,
    entities: &Entities,
    parsed: &Parsed,
    io: &Io,
) -> Result<(), Exception> {
    let (name, out) = (entities.first_name()?, &io.out);
    let entity_type = entities.first_type();
    let changes = Changes::of(parsed, entity_type)?;
    match entity_type.resource_kind() {
        Some(kind) => {
            absent::announce_wait(admin, kind, name, &io.err).await?;
            if io.err.is_ottla() {
                resources::check_deleted(admin, kind, name, &changes).await?;
            }
            resources::alter(admin, kind, name, &changes).await?;
        }
        None => {
            if io.err.is_ottla() {
                clients::check_user(admin, entities, &changes).await?;
            }
            clients::alter(admin, entities, &changes).await?;
        }
    }
    if name.is_empty() {
        let plural = entity_type.plural();
        out.line(format_args!(
            "Completed updating default config for {plural} in the cluster."
        ));
    } else {
        let singular = entity_type.singular();
        out.line(format_args!(
            "Completed updating config for {singular} {name}."
        ));
    }
    Ok(())
}

fn fail(io: &Io, arguments: &[String], exception: &Exception) -> i32 {
    const TERSE: [&str; 4] = [
        "InvalidTopicException",
        "IllegalArgumentException",
        "InvalidConfigurationException",
        "UnsupportedVersionException",
    ];
    report::failure(io, exception, || {
        let class = &exception.class;
        if class.starts_with("joptsimple.") || TERSE.iter().any(|name| class.ends_with(name)) {
            io.err.line(exception.text());
        } else {
            let arguments = changes::without_secrets(arguments).join(" ");
            io.err.line(format_args!(
                "Error while executing config command with args '{arguments}'\n{exception}"
            ));
        }
        1
    })
}

//! `kafka-streams-groups`: lists, describes and deletes streams groups, and changes their offsets.

mod changes;
mod describe;
mod options;

use std::ffi::OsString;

use ottla_client::admin::groups::GroupKind;

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, lossy},
    java::exception::Exception,
    shared::{
        group_tools::{
            checks::{self, TARGETS, refuse_if},
            list,
            session::{Failure, Reporting, Session, terse},
        },
        runtime,
    },
};
use options::USAGE;

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

const REPORTING: Reporting = Reporting {
    usage: &USAGE,
    noun: "streams",
    code: 1,
};

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = USAGE.parse(&lossy(arguments)).map_err(Exception::from);
    let parsed = match parsed.and_then(|parsed| checks::available(&parsed).map(|()| parsed)) {
        Ok(parsed) => parsed,
        Err(exception) => return terse(&io, &exception),
    };
    if let Some(code) = USAGE.answer(&parsed, &io.out, &io.err) {
        return code;
    }
    runtime::run(&io, async {
        let result = execute(&parsed, &io)
            .await
            .map_err(|failure| match failure {
                // This tool prints its options after a value that cannot be parsed.
                Failure::Thrown(exception) if exception.class.starts_with("joptsimple.") => {
                    Failure::Usage(exception.text().to_owned())
                }
                failure => failure,
            });
        REPORTING.finish(&io, &parsed, result)
    })
}

fn check(parsed: &Parsed) -> Result<(), Failure> {
    const ACTIONS: [&str; 5] = [
        "list",
        "describe",
        "delete",
        "reset-offsets",
        "delete-offsets",
    ];
    const GROUPS: [&str; 2] = ["all-groups", "group"];
    let has_topics = parsed.has("input-topic") || parsed.has("all-input-topics");
    checks::bootstrap_server(parsed)?;
    checks::describe(parsed, &GROUPS)?;
    checks::excludes(
        parsed,
        "topology",
        &["members", "offsets", "state", "output"],
    )?;
    checks::needs_one(parsed, "delete", &GROUPS)?;
    refuse_if(
        parsed.has("delete") && has_topics,
        "Kafka Streams does not support topic-specific offset deletion from a streams group.",
    )?;
    if parsed.has("delete-offsets") {
        let groups = parsed.values("group");
        refuse_if(
            !has_topics || groups.is_empty(),
            "Option [delete-offsets] takes the [group] and one of these options: [all-input-topics], [input-topic]",
        )?;
        let found = groups.join(", ");
        refuse_if(
            groups.len() > 1,
            format!(
                "Option [delete-offsets] supports only one [group] at a time, but found: [{found}]"
            ),
        )?;
    }
    if parsed.has("reset-offsets") {
        checks::reset_mode(parsed, true)?;
        checks::needs_one(parsed, "reset-offsets", &GROUPS)?;
        checks::at_most_one(parsed, &TARGETS)?;
    }
    checks::own_targets(parsed, &TARGETS)?;
    check_internal_topics(parsed)?;
    refuse_if(
        checks::count(parsed, &["dry-run", "execute"]) > 0 && !parsed.has("reset-offsets"),
        "Only Option [reset-offsets] accepts [execute] or [dry-run]",
    )?;
    checks::excludes(parsed, "list", &["members", "offsets"])?;
    checks::excludes(parsed, "group", &["all-groups", "list"])?;
    checks::excludes(parsed, "input-topic", &["list", "describe"])?;
    refuse_if(
        checks::count(parsed, &ACTIONS) != 1,
        "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, or --delete-offsets.",
    )
}

fn check_internal_topics(parsed: &Parsed) -> Result<(), Failure> {
    const ALL: &str = "delete-all-internal-topics";
    let (resets, executes) = (parsed.has("reset-offsets"), parsed.has("execute"));
    if parsed.has(ALL) {
        checks::needs_one(parsed, ALL, &["delete", "reset-offsets"])?;
        let message = format!("Option [{ALL}] takes [execute] when [reset-offsets] is used.");
        return refuse_if(resets && !executes, message);
    }
    refuse_if(
        parsed.has("delete-internal-topic") && !(resets && executes),
        "Option [delete-internal-topic] takes [reset-offsets] when [execute] is used.",
    )
}

async fn execute(parsed: &Parsed, io: &Io) -> Result<(), Failure> {
    check(parsed)?;
    let session = &Session::new(parsed, io)?;
    if parsed.has("list") {
        list::print(session, GroupKind::Streams).await
    } else if parsed.has("describe") {
        describe::describe(session).await
    } else if parsed.has("reset-offsets") {
        changes::reset_offsets(session).await
    } else if parsed.has("delete") {
        changes::delete_groups(session).await
    } else {
        changes::delete_offsets(session, parsed.value("group")?.unwrap_or_default()).await
    }
}

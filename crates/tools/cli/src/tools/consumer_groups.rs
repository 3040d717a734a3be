//! `kafka-consumer-groups`: lists, describes and deletes consumer groups, and changes their offsets.

mod describe;
mod options;
mod regex;
mod status;

use std::ffi::OsString;

use ottla_client::admin::groups::{GroupFilter, GroupKind};

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, lossy},
    print::{
        columns,
        output::{self, Format},
        report,
    },
    shared::{
        group_tools::{
            checks::{self, TARGETS, refuse_if},
            delete::{self, Deletion},
            json, list,
            reset::{self, Resets},
            session::{Failure, Reporting, Session},
            table::{self, WIDTH, Width, length},
            topics,
        },
        runtime,
    },
};
use options::USAGE;

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

const KIND: GroupKind = GroupKind::Consumer;
const REPORTING: Reporting = Reporting {
    usage: &USAGE,
    noun: "consumer",
    code: 0,
};

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = USAGE.parse(&lossy(arguments)).map_err(Into::into);
    let parsed = match parsed.and_then(|parsed| checks::available(&parsed).map(|()| parsed)) {
        Ok(parsed) => parsed,
        Err(exception) => return report::uncaught(&io, &exception),
    };
    if let Some(code) = USAGE.answer(&parsed, &io.out, &io.err) {
        return code;
    }
    runtime::run(&io, async {
        REPORTING.finish(&io, &parsed, execute(&parsed, &io).await)
    })
}

fn check(parsed: &Parsed, io: &Io) -> Result<(), Failure> {
    const GROUPS: [&str; 2] = ["group", "all-groups"];
    const ACTIONS: [&str; 6] = [
        "list",
        "describe",
        "delete",
        "reset-offsets",
        "delete-offsets",
        "validate-regex",
    ];
    if !parsed.has("validate-regex") {
        checks::bootstrap_server(parsed)?;
    }
    checks::describe(parsed, &GROUPS)?;
    checks::needs_one(parsed, "delete", &GROUPS)?;
    refuse_if(
        parsed.has("delete") && parsed.has("topic"),
        "The consumer does not support topic-specific offset deletion from a consumer group.",
    )?;
    refuse_if(
        parsed.has("delete-offsets") && checks::count(parsed, &["group", "topic"]) < 2,
        "Option [delete-offsets] takes the following options: [group], [topic]",
    )?;
    if parsed.has("reset-offsets") {
        checks::reset_mode(parsed, false)?;
        if !parsed.has("dry-run") && !parsed.has("execute") {
            io.err.line(
                "WARN: No action will be performed as the --execute option is missing. In version 5.0, this command \
                 will require either --dry-run or --execute to be specified. You should add the --dry-run option \
                 explicitly if you are scripting this command and want to keep the current default behavior without \
                 prompting.",
            );
        }
        checks::needs_one(parsed, "reset-offsets", &GROUPS)?;
        checks::at_most_one(parsed, &TARGETS)?;
    }
    checks::own_targets(parsed, &TARGETS)?;
    checks::needs_one(parsed, "status", &["list"])?;
    checks::excludes(parsed, "status", &["state", "type"])?;
    checks::needs_one(parsed, "force", &["reset-offsets"])?;
    checks::excludes(parsed, "group", &["all-groups", "list"])?;
    checks::excludes(parsed, "topic", &["list", "describe"])?;
    refuse_if(
        checks::count(parsed, &ACTIONS) != 1,
        format!(
            "Command must include exactly one action: --{}",
            ACTIONS.join(", --")
        ),
    )
}

async fn execute(parsed: &Parsed, io: &Io) -> Result<(), Failure> {
    check(parsed, io)?;
    let pattern = parsed.value("validate-regex");
    if let Some(pattern) = pattern.map_err(|error| Failure::Usage(error.to_string()))? {
        Format::parse(parsed.value("output")?)?
            .require_text("--list, --describe or --reset-offsets")?;
        io.out.line(regex::verdict(pattern));
        if ottla_groups::broker::compile_re2(pattern).is_err() {
            io.out.note_failure();
        }
        return Ok(());
    }
    let session = &Session::new(parsed, io)?;
    if parsed.has("status") {
        status::list(session).await
    } else if parsed.has("list") {
        list_groups(session).await
    } else if parsed.has("describe") {
        describe::describe(session).await
    } else if parsed.has("reset-offsets") {
        reset_offsets(session).await
    } else if parsed.has("delete") {
        let mut deletion = Deletion::of(list::selected(session, KIND).await?);
        deletion.run(session).await;
        deletion.print(session, REPORTING.noun);
        Ok(())
    } else {
        let group = parsed.value("group")?.unwrap_or_default();
        let named = topics::resolve(&session.admin, &session.values("topic")).await?;
        delete::offsets(session, group, named).await;
        Ok(())
    }
}

async fn list_groups(session: &Session<'_>) -> Result<(), Failure> {
    if !session.has("type") && !session.has("state") {
        return list::print_ids(session, KIND).await;
    }
    let mut filter = GroupFilter::consumers();
    let types = session.parsed.value("type")?.unwrap_or_default();
    let kinds = list::items(types).map(|name| GroupKind::parse(name.trim()));
    let kinds: Vec<_> = kinds.collect();
    refuse_if(
        !kinds.iter().all(|kind| filter.kinds.contains(kind)),
        format!("Invalid types list '{types}'. Valid types are: Consumer, Classic"),
    )?;
    filter.kinds = kinds;
    filter.states = list::states(session, KIND)?;
    let groups = list::listings(&session.admin, &filter, &session.io.err).await;
    let groups = groups.map_err(|error| error.in_execution())?;
    if session.format == Format::Json {
        output::json(&session.io.out, &json::listings(&groups));
        return Ok(());
    }
    let lengths = groups.iter().map(|it| length(&it.id));
    let longest = columns::kafka_width(&session.io.out, lengths).max(WIDTH);
    let columns = [
        ("GROUP", Width::Fixed(longest + 10)),
        ("TYPE", Width::Fixed(20).when(session.has("type"))),
        ("STATE", Width::Fixed(20).when(session.has("state"))),
    ];
    let rows = groups.into_iter();
    let rows = rows.map(|it| [it.id, it.kind.to_string(), it.state.to_string()]);
    table::print(&session.io.out, columns, rows);
    Ok(())
}

async fn reset_offsets(session: &Session<'_>) -> Result<(), Failure> {
    let ids = list::selected(session, KIND).await?;
    let described = session.admin.describe_groups(KIND, &ids).await;
    let mut resets = Resets::new(session, KIND);
    let order = list::request_order(&ids).into_iter();
    for (id, group) in order.filter_map(|id| described.get_key_value(id)) {
        if !resets.admit(id, group)? {
            continue;
        }
        let partitions = if session.has("all-topics") {
            reset::all_topics(session, id, group).await?
        } else {
            reset::scope(session, "topic").await?
        };
        resets.plan(id, partitions).await?;
    }
    if session.has("force") && session.has("execute") {
        return resets.force().await;
    }
    if session.has("force") {
        resets.check_forced().await?;
    }
    resets.execute().await?;
    resets.print();
    if session.has("force") {
        resets.print_distances();
    }
    Ok(())
}

//! `kafka-groups`: lists the groups of all kinds.

mod options;

use std::ffi::OsString;

use ottla_client::admin::groups::{GroupFilter, GroupKind, GroupListing};

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, Sink, lossy},
    java::exception::Exception,
    print::{
        columns,
        log::{Level, log},
        output::{self, Format},
        report,
    },
    shared::{
        connect::{self, Bootstrap},
        group_tools::{
            json, list,
            session::terse,
            table::{length, pad},
        },
        runtime,
    },
};
use options::USAGE;

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

const LOGGER: &str = "org.apache.kafka.tools.GroupsCommand";

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = match USAGE.parse(&lossy(arguments)) {
        Ok(parsed) => parsed,
        Err(error) => return USAGE.refuse(&io.err, error),
    };
    if let Err(code) = check(&parsed, &io) {
        return code;
    }
    runtime::run(&io, async {
        let result = list_groups(&parsed, &io).await;
        result.unwrap_or_else(|exception| report::trace(&io, &exception))
    })
}

fn check(parsed: &Parsed, io: &Io) -> Result<(), i32> {
    if let Some(message) = USAGE.missing(parsed).filter(|_| !parsed.has("version")) {
        return Err(USAGE.refuse(&io.err, message));
    }
    if let Some(code) = USAGE.answer(parsed, &io.out, &io.err) {
        return Err(code);
    }
    if !parsed.has("list") {
        let message = "Command must include exactly one action: --list.";
        return Err(USAGE.refuse(&io.err, message));
    }
    filter(parsed).map_err(|exception| report::trace(io, &exception))?;
    let others = ["group-type", "protocol", "share", "streams"];
    USAGE.exclude(parsed, "consumer", &others, &io.err)?;
    USAGE.exclude(
        parsed,
        "share",
        &["group-type", "protocol", "streams"],
        &io.err,
    )?;
    USAGE.exclude(parsed, "streams", &["group-type", "protocol"], &io.err)
}

fn filter(parsed: &Parsed) -> Result<GroupFilter, Exception> {
    let mut filter = GroupFilter::default();
    match parsed.value("group-type")?.map(GroupKind::parse) {
        Some(GroupKind::Unknown) => {
            let message = "--group-type must be a valid group type.";
            return Err(Exception::illegal_argument(message));
        }
        Some(kind) => filter.kinds.push(kind),
        None if parsed.has("consumer") => filter = GroupFilter::consumers(),
        None if parsed.has("share") => filter.kinds.push(GroupKind::Share),
        None if parsed.has("streams") => filter.kinds.push(GroupKind::Streams),
        None => {}
    }
    let protocol = parsed.value("protocol")?;
    filter.protocol_types.extend(protocol.map(str::to_owned));
    Ok(filter)
}

/// Returns the exit code. The error is one from before the client is created.
async fn list_groups(parsed: &Parsed, io: &Io) -> Result<i32, Exception> {
    let format = Format::parse(parsed.value("output")?)?;
    let filter = filter(parsed)?;
    let properties = connect::properties_of(parsed.value("command-config")?, &io.err)?;
    let bootstrap = Bootstrap::Brokers(parsed.value("bootstrap-server")?.unwrap_or_default());
    let groups = async {
        let admin = connect::admin(bootstrap, &properties, &io.err)?;
        // The order of the rows depends on the number of all groups, so they are filtered here.
        let mut groups = list::listings(&admin, &GroupFilter::default(), &io.err).await?;
        groups.retain(|group| filter.accepts(group));
        Ok::<_, Exception>(groups)
    };
    match (groups.await, format) {
        (Ok(groups), Format::Text) => print(&io.out, &groups),
        (Ok(groups), Format::Json) => output::json(&io.out, &json::listings(&groups)),
        (Err(exception), Format::Json) => return Ok(terse(io, &exception)),
        (Err(exception), Format::Text) => {
            return Ok(report::failure(io, &exception, || {
                let message = exception.text();
                (io.out).line(format_args!(
                    "Error while executing groups command : {message}"
                ));
                log(&io.err, Level::Error, format_args!("{exception}\n"), LOGGER);
                1
            }));
        }
    }
    Ok(0)
}

/// All columns have one width. Rows end with a space, and the heading does not.
fn print(out: &Sink, groups: &[GroupListing]) {
    let rows = groups.iter();
    let rows = rows.map(|it| [it.id.as_str(), it.kind.name(), it.protocol_type.as_str()]);
    let lengths = rows
        .clone()
        .flatten()
        .map(|it| length(&columns::cell(out, it)));
    let width = columns::kafka_width(out, lengths).max(20);
    let mut text = String::new();
    for (index, row) in std::iter::once(["GROUP", "TYPE", "PROTOCOL"])
        .chain(rows)
        .enumerate()
    {
        for cell in row {
            pad(&mut text, &columns::cell(out, cell), width);
            text.push(' ');
        }
        if index == 0 {
            text.pop();
        }
        text.push('\n');
    }
    out.text(text);
}

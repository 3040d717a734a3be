//! `ottla search`: the console's search of a topic, with the matches as JSON lines.

mod options;
mod progress;

use std::{ffi::OsString, io::ErrorKind, time::Duration};

use clap::CommandFactory as _;
use jiff::Timestamp;
use ottla_client::ErrorCode;
use ottla_operations::records::{Budget, Plan, Scan, Search, Step, Stop, Topic};
use ottla_types::{Saturate, text::Escaped};

use self::{options::Arguments, progress::Progress};
use crate::{
    args::syntax::{Syntax, parse_clap},
    io::Io,
    java::exception::Exception,
    print::report,
    shared::{
        connect::{self, Bootstrap},
        runtime,
        selection::{self, Offset},
        waiting,
    },
};

/// The exit codes. Every error exits with 1.
const COMPLETE: i32 = 0;
const WRONG_ARGUMENTS: i32 = 2;
const INCOMPLETE: i32 = 3;

/// The default wait for a partition's leader. It covers a failover, and delays the other partitions little.
const API_TIMEOUT_MS: &str = "15000";

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let arguments: Arguments = match parse_clap(arguments, &io) {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    let search = match arguments.search(Timestamp::now().as_millisecond()) {
        Ok(search) => search,
        Err(message) => {
            report::on_terminal(&io.err, &message, None);
            return WRONG_ARGUMENTS;
        }
    };
    runtime::run_with_signals(&io, async |mut signals| {
        tokio::select! {
            result = execute(&arguments, &search, &io) => {
                result.unwrap_or_else(|exception| report::plain(&io, &exception))
            }
            never = waiting::break_silence(&io) => match never {},
            code = signals.next() => {
                // The lines in the buffer are matches too.
                io.out.text("");
                io.err.line("The search was interrupted, and is incomplete.");
                code
            }
        }
    })
}

async fn execute(arguments: &Arguments, search: &Search, io: &Io) -> Result<i32, Exception> {
    let connection = &arguments.connection;
    let mut properties = connect::properties_of(connection.command_config.as_deref(), &io.err)?;
    if properties.get("default.api.timeout.ms").is_none() {
        properties.set("default.api.timeout.ms", API_TIMEOUT_MS);
    }
    let decoder = arguments.decoder(&properties, &io.err)?;
    let admin = connect::admin(
        Bootstrap::Brokers(&connection.bootstrap_server),
        &properties,
        &io.err,
    )?;
    let name = &arguments.topic;
    let topic = Topic::open(&admin, name)
        .await
        .map_err(|error| match error.code() {
            Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
                Exception::illegal_argument(format!("The topic {} does not exist.", Escaped(name)))
            }
            _ => error.into(),
        })?;
    let mut plan = plan(&topic, arguments, search).await?;
    plan.decoder = Some(decoder);
    let records =
        (arguments.max_messages.or(arguments.last)).map_or(usize::MAX, Saturate::saturate);
    let budget = Budget::new(records, u64::MAX, Duration::MAX);
    let mut scan = Scan::new(topic, plan, budget).using_all_cores();
    let mut line = Vec::new();
    let mut progress = Progress::new(io, scan.progress().1, arguments.quiet);
    let stop = loop {
        let written = match scan.step().await? {
            Step::Record(record) => {
                line.clear();
                record.write_json_line(name, &mut line);
                progress.print(&line)
            }
            Step::Stopped(stop) => break stop,
            _ => {
                progress.update(scan.progress().0);
                io.out.flush()
            }
        };
        match written {
            // The reader has seen enough, as with `| head`.
            Err(error) if error.kind() == ErrorKind::BrokenPipe => return Ok(COMPLETE),
            written => written.map_err(unwritable)?,
        }
    };
    (io.out.flush()).or_else(|error| match error.kind() {
        ErrorKind::BrokenPipe => Ok(()),
        _ => Err(unwritable(error)),
    })?;
    progress.finish(scan.progress().0, scan.bytes());
    // `--last` leaves out the older matches on purpose.
    let stop = if arguments.last.is_some() {
        Stop::End
    } else {
        stop
    };
    Ok(conclude(
        &scan,
        stop,
        arguments,
        search,
        progress.matches,
        io,
    ))
}

fn unwritable(error: std::io::Error) -> Exception {
    Exception::kafka(format!("The matches cannot be written: {error}"))
}

/// Prints what limits the meaning of the result, and returns the exit code.
fn conclude(
    scan: &Scan<Topic>,
    stop: Stop,
    arguments: &Arguments,
    search: &Search,
    matches: u64,
    io: &Io,
) -> i32 {
    let note = |text: &str| io.err.line(Escaped(text));
    for path in scan.missing_fields() {
        note(&format!(
            "No record that was searched has the field {path}."
        ));
    }
    if let Some(reading) = search.filter.reading().filter(|_| matches == 0) {
        note(&reading);
    }
    if arguments.resembles_query() && matches == 0 {
        note("The text looks like a query. To search for it as one, replace --text with --json.");
    }
    if search.has_times() {
        let time = |ms: Option<i64>, open: &str| {
            let time = ms.and_then(|it| Timestamp::from_millisecond(it).ok());
            time.map_or_else(|| open.to_owned(), |it| it.to_string())
        };
        let (since, until) = (
            time(search.since, "the start"),
            time(search.until, "the end"),
        );
        note(&format!("The time range was from {since} to {until}."));
    }
    if stop == Stop::Records {
        note("More records match than --max-messages allows.");
    }
    scan.schema_failures().iter().for_each(|it| note(it));
    let gaps = [scan.problems(), scan.unexamined().sentences()].concat();
    if gaps.is_empty() {
        return COMPLETE;
    }
    gaps.iter().for_each(|gap| note(gap));
    note("The search is incomplete.");
    INCOMPLETE
}

/// Looks up the offsets to read. Fails if no partition can be read.
async fn plan(topic: &Topic, arguments: &Arguments, search: &Search) -> Result<Plan, Exception> {
    let partitions = &arguments.selected_partitions(topic.partition_count())?;
    let resolved = search.resolve(topic, partitions).await?;
    // A partition that cannot be read may have the offset.
    if let Some(Offset::At(offset)) = arguments.offset
        && resolved.bounds.len() == partitions.len()
    {
        selection::check_start(offset, resolved.bounds.values().map(|it| it.end))?;
    }
    Ok(resolved.into_complete_plan())
}

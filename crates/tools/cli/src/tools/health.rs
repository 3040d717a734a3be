//! `ottla health`: the verdict on a cluster, and the questions of a rolling restart, with exit codes for scripts.

mod acknowledge;
mod confirm;

use std::{ffi::OsString, time::Duration};

use clap::{CommandFactory as _, Parser, value_parser};
use jiff::Timestamp;
use ottla_advisor::health::{self, Answer, Health, NodeAnswer, Status};

use crate::{
    args::syntax::{Syntax, parse_clap},
    io::Io,
    print::{
        output::{self, Format},
        report,
    },
    shared::{
        connect,
        diagnosis::{Examiner, document, health_document},
        runtime,
    },
};

/// The exit codes. Every other error also exits with 1, and a mistake in the arguments with 2.
const GOOD: i32 = 0;
const UNKNOWN: i32 = 1;
const DEGRADED_OR_NO: i32 = 3;
const FAILING: i32 = 4;

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// Check the quorum, brokers, disks, partitions, transactions, certificates, tiered storage and services
///
/// The answer names the cause first, and the command to run next. Nothing is changed, except with --probe, --acknowledge-losses
/// and --confirm-settings.
#[derive(Debug, Parser)]
#[command(
    name = "health",
    bin_name = "ottla health",
    after_help = "Exit codes: 0 healthy or yes, 1 could not be checked, 2 wrong arguments, 3 degraded or no, 4 failing."
)]
struct Arguments {
    #[command(flatten)]
    connection: connect::Connection,
    /// Say whether the quorum and the partitions of this node can take writes without it
    #[arg(long, value_name = "NODE", value_parser = value_parser!(i32).range(0..))]
    can_stop: Option<i32>,
    /// Say whether this node has caught up with the quorum, and is in the ISRs of all its replicas
    #[arg(long, value_name = "NODE", value_parser = value_parser!(i32).range(0..), conflicts_with = "can_stop")]
    in_sync: Option<i32>,
    /// Also write, read, commit an offset and commit a transaction through every broker, in the topic __ottla_probe
    #[arg(long, conflicts_with_all = ["can_stop", "in_sync"])]
    probe: bool,
    /// Give up the lost records that were found until TIME, such as 2026-01-31T12:00:00Z, or until now. This is final
    #[arg(long, value_name = "TIME", conflicts_with_all = ["can_stop", "in_sync", "probe"])]
    #[expect(clippy::option_option, reason = "clap's type for an optional value")]
    acknowledge_losses: Option<Option<Timestamp>>,
    /// Acknowledge only the losses of this topic
    #[arg(long, value_name = "TOPIC", requires = "acknowledge_losses")]
    topic: Option<String>,
    /// After a start from older metadata, let retention, compaction and the expiry of deleted topics continue with the present settings
    #[arg(long, conflicts_with_all = ["can_stop", "in_sync", "probe", "acknowledge_losses"])]
    confirm_settings: bool,
    /// The time limit of the check. Each step of a probe gets it too, and at least 10 s
    #[arg(long, value_name = "MILLISECONDS", default_value = health::TIME_LIMIT.as_millis().to_string(), value_parser = value_parser!(u64).range(2000..=600_000))]
    timeout_ms: u64,
    /// Show all findings with all their commands, and the result of each check
    #[arg(long, short)]
    verbose: bool,
    /// The format of the answer
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
    output: Format,
}

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let arguments: Arguments = match parse_clap(arguments, &io) {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    runtime::run(&io, async {
        let mut examiner = match Examiner::new(&arguments.connection, &io.err) {
            Ok(examiner) => examiner,
            Err(exception) => return report::plain(&io, &exception),
        };
        let limit = Duration::from_millis(arguments.timeout_ms);
        examiner.monitor = examiner.monitor.with_time_limit(limit);
        if let Some(until) = arguments.acknowledge_losses {
            let topic = arguments.topic.as_deref();
            return match acknowledge::run(&io, arguments.output, &examiner, until, topic).await {
                Ok(()) => GOOD,
                Err(error) => report::plain(&io, &error.into()),
            };
        }
        if arguments.confirm_settings {
            return match confirm::run(&io, arguments.output, &examiner.admin).await {
                Ok(()) => GOOD,
                Err(error) => report::plain(&io, &error.into()),
            };
        }
        let mut health = match arguments.probe {
            true => examiner.monitor.probe().await,
            false => examiner.monitor.check().await,
        };
        examiner.complete(&mut health.diagnosis);
        let answer = |node, answer| print_answer(&io, arguments.output, &health, node, &answer);
        match (arguments.can_stop, arguments.in_sync) {
            (Some(node), _) => answer(node, health.can_stop(node)),
            (_, Some(node)) => answer(node, health.is_in_sync(node)),
            _ => print_verdict(&io, &arguments, &health),
        }
    })
}

fn print_verdict(io: &Io, arguments: &Arguments, health: &Health) -> i32 {
    match arguments.output {
        Format::Json => output::json(&io.out, &health_document(health)),
        Format::Text if !arguments.verbose => {
            let outline = health.outline();
            io.out.line(&outline);
            let is_cut = health.status != Status::Healthy && !outline.folded.findings.is_empty();
            if is_cut || outline.others.is_some() {
                io.out.line("Add --verbose for details.");
            }
        }
        Format::Text => {
            io.out.line(format_args!("{health}\n"));
            io.out
                .line(format_args!("{:14}{:10}DETAIL", "CHECK", "STATUS"));
            for it in &health.checks {
                let (check, status) = (it.check.name(), it.status.name());
                io.out
                    .line(format_args!("{check:14}{status:10}{}", it.detail));
            }
            if let Ok(time) = Timestamp::from_millisecond(health.observed_at_ms) {
                io.out
                    .line(format_args!("\nChecked at {}.", time.strftime("%F %T UTC")));
            }
        }
    }
    exit_code(health.status)
}

pub(super) const fn exit_code(status: Status) -> i32 {
    match status {
        Status::Healthy => GOOD,
        Status::Degraded => DEGRADED_OR_NO,
        Status::Failing => FAILING,
        _ => UNKNOWN,
    }
}

fn print_answer(io: &Io, format: Format, health: &Health, node: i32, answer: &NodeAnswer) -> i32 {
    match format {
        Format::Json => {
            let mut document = document(&answer.diagnosis);
            document["node"] = node.into();
            document["answer"] = answer.answer.name().into();
            document["health"] = health_document(health);
            output::json(&io.out, &document);
        }
        Format::Text => {
            io.out.line(answer);
            if health.status != Status::Healthy {
                io.out
                    .line(format_args!("\nThe cluster now: {}", health.headline()));
            }
        }
    }
    match answer.answer {
        Answer::Yes => GOOD,
        Answer::No => DEGRADED_OR_NO,
        _ => UNKNOWN,
    }
}

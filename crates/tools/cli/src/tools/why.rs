//! `ottla why`: the cause of lag, of under-replicated partitions, or of a denied request.

use std::{ffi::OsString, net::IpAddr, time::Duration};

use clap::{Args, CommandFactory as _, Parser, Subcommand, value_parser};
use ottla_advisor::{
    health::Status,
    why::{self, Access},
};

use crate::{
    args::syntax::{Syntax, parse_clap},
    io::Io,
    java::exception::Exception,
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

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// Name the cause of a problem, and the command to run next
///
/// The cause is read from the state of the cluster, and follows the verdict of `ottla health`. Nothing is changed.
#[derive(Debug, Parser)]
#[command(name = "why", bin_name = "ottla why")]
struct Arguments {
    #[command(subcommand)]
    question: Question,
}

#[derive(Debug, Subcommand)]
enum Question {
    /// Explain why a group is behind
    Lag {
        /// The id of a group of any kind
        #[arg(required_unless_present = "named_group")]
        group: Option<String>,
        /// The id of the group, in the form that consumer-groups takes
        #[arg(long = "group", value_name = "GROUP", conflicts_with = "group")]
        named_group: Option<String>,
        /// The time to watch the group for; it should exceed the consumers' commit interval
        #[arg(long, value_name = "MILLISECONDS", default_value = why::LAG_INTERVAL.as_millis().to_string(), value_parser = value_parser!(u64).range(..=3_600_000))]
        interval_ms: u64,
        #[command(flatten)]
        common: Common,
    },
    /// Explain why partitions are under-replicated or offline
    UnderReplicated {
        /// The time to watch followers for
        #[arg(long, value_name = "MILLISECONDS", default_value = why::REPLICATION_INTERVAL.as_millis().to_string(), value_parser = value_parser!(u64).range(..=3_600_000))]
        interval_ms: u64,
        #[command(flatten)]
        common: Common,
    },
    /// Explain whether the ACLs allow a request, and why not
    Denied {
        /// The client's principal, such as User:alice or alice
        principal: String,
        /// The operation, such as read, write or describe-configs
        operation: String,
        /// A topic, cluster, or TYPE:NAME with topic, group, transactional-id, delegation-token or user
        resource: String,
        /// The client's IP address, for ACLs that name a host
        #[arg(long, value_name = "ADDRESS")]
        host: Option<IpAddr>,
        #[command(flatten)]
        common: Common,
    },
}

#[derive(Debug, Args)]
struct Common {
    #[command(flatten)]
    connection: connect::Connection,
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
        let answered = answer(&arguments.question, &io).await;
        answered.unwrap_or_else(|exception| report::plain(&io, &exception))
    })
}

async fn answer(question: &Question, io: &Io) -> Result<i32, Exception> {
    let (Question::Lag { common, .. }
    | Question::UnderReplicated { common, .. }
    | Question::Denied { common, .. }) = question;
    let examiner = Examiner::new(&common.connection, &io.err)?;
    let (admin, mut health) = (&examiner.admin, examiner.health().await);
    // The broker that was to list the partitions fell silent during the check.
    if health.partitions.is_none() && health.brokers.keys().any(|id| health.is_running(*id)) {
        health = examiner.health().await;
    }
    // Scripts that read the answer for a healthy cluster find it in the first line.
    let shows_health = health.status != Status::Healthy || io.out.is_terminal();
    let mut outline = health.outline();
    // The headline names the checks that could not be made. For a user with few rights, their notes would bury the answer.
    if health.status == Status::Unknown && outline.shown.findings.is_empty() {
        outline.shown.notes.clear();
    }
    if common.output == Format::Text && shows_health {
        io.out.line(format_args!("{outline}\n"));
    }
    let awaited = "a second sample, which shows whether there is progress.";
    io.err.waits_for(Some(awaited.to_owned()));
    let mut diagnosis = match question {
        Question::Lag {
            group,
            named_group,
            interval_ms,
            ..
        } => {
            let group = group
                .as_deref()
                .or(named_group.as_deref())
                .unwrap_or_default();
            why::lag_after(admin, &health, group, Duration::from_millis(*interval_ms)).await?
        }
        Question::UnderReplicated { interval_ms, .. } => {
            why::under_replicated_after(admin, &health, Duration::from_millis(*interval_ms)).await?
        }
        Question::Denied {
            principal,
            operation,
            resource,
            host,
            ..
        } => {
            let access = Access::parse(principal, operation, resource);
            let access = access.map_err(|error| Exception::illegal_argument(error.to_string()))?;
            why::denied(admin, &access.with_host(*host)).await?
        }
    };
    examiner.complete(&mut diagnosis);
    match common.output {
        Format::Json => {
            let mut document = document(&diagnosis);
            document["health"] = health_document(&health);
            if let Some(verdict) = &diagnosis.verdict {
                document["status"] = verdict.status.name().into();
                document["reason"] = verdict.reason.as_str().into();
            }
            output::json(&io.out, &document);
        }
        Format::Text => {
            let shown = &outline.shown;
            diagnosis
                .findings
                .retain(|it| !(shows_health && shown.findings.contains(it)));
            diagnosis.notes.retain(|it| !shown.notes.contains(it));
            io.out.line(&diagnosis);
        }
    }
    Ok(0)
}

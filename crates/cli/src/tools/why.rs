//! `ottla why`: the cause of lag, of under-replicated partitions, or of a denied request.

use std::{ffi::OsString, net::IpAddr, time::Duration};

use clap::{Args, CommandFactory as _, Parser, Subcommand, value_parser};
use ottla_client::admin::why::{self, Access, Diagnosis, Finding, Step};
use serde_json::{Value, json};

use crate::{
    args::syntax::{Syntax, parse_clap},
    io::Io,
    java::exception::Exception,
    print::{
        output::{self, Format},
        report,
    },
    shared::{connect, runtime},
};

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// Name the cause of a problem, and the command to run next
///
/// The cause is read from the state of the cluster. Nothing is changed.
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
        group: String,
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
    let admin = common.connection.admin(&io.err)?;
    let mut diagnosis = match question {
        Question::Lag {
            group, interval_ms, ..
        } => why::lag(&admin, group, Duration::from_millis(*interval_ms)).await?,
        Question::UnderReplicated { interval_ms, .. } => {
            why::under_replicated(&admin, Duration::from_millis(*interval_ms)).await?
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
            why::denied(&admin, &access.with_host(*host)).await?
        }
    };
    if let Some(file) = &common.connection.command_config {
        diagnosis
            .connection
            .extend(["--command-config".to_owned(), file.clone()]);
    }
    match common.output {
        Format::Json => output::json(&io.out, &document(&diagnosis)),
        Format::Text => io.out.line(&diagnosis),
    }
    Ok(0)
}

fn document(diagnosis: &Diagnosis) -> Value {
    let step =
        |step: &Step| json!({"purpose": step.purpose, "command": diagnosis.command_line(step)});
    let finding = |finding: &Finding| {
        let steps = Value::from_iter(finding.steps.iter().map(step));
        json!({"cause": finding.cause.name(), "text": finding.text, "steps": steps})
    };
    json!({
        "summary": diagnosis.summary,
        "findings": Value::from_iter(diagnosis.findings.iter().map(finding)),
        "notes": diagnosis.notes,
    })
}

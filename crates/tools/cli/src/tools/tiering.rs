//! `ottla tiering audit`: compares the bucket of tiered storage with the catalogue in `__remote_log_metadata`.
//!
//! A1  nothing is written, neither to the cluster nor to the bucket
//! A2  the status is healthy only if every check was made
//! A3  uploads, expiry and deletions that go on during the audit cause no fault; `audit` has the order that ensures it

mod audit;
mod catalogue;
mod gaps;
mod judge;
mod report;
#[cfg(test)]
mod tests;
mod topics;

use std::{ffi::OsString, time::Duration};

use clap::{Args, CommandFactory as _, Parser, Subcommand, value_parser};
use ottla_client::{Admin, Notices};

use super::health::exit_code;
use crate::{
    args::syntax::{Syntax, parse_clap},
    io::Io,
    java::exception::Exception,
    print::{
        self,
        output::{self, Format},
    },
    shared::{bucket::BucketOptions, connect, runtime},
};

/// The time limit of each call to the cluster, so that a broker that is down does not hold up the answer.
const PATIENCE: Duration = Duration::from_secs(15);

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// Examine tiered storage
#[derive(Debug, Parser)]
#[command(name = "tiering", bin_name = "ottla tiering")]
struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Compare the bucket with the cluster's catalogue of remote segments
    ///
    /// Reports missing and damaged objects, offsets that are neither local nor remote, unfinished uploads and deletions,
    /// segments of deleted topics, and unknown objects. Nothing is changed, and the cluster may be in use.
    #[command(
        after_help = "Exit codes: 0 healthy, 1 could not be checked, 2 wrong arguments, 3 degraded (unfinished work), 4 failing (unreadable records)."
    )]
    Audit(AuditOptions),
}

#[derive(Debug, Args)]
struct AuditOptions {
    #[command(flatten)]
    connection: connect::Connection,
    #[command(flatten)]
    bucket: BucketOptions,
    /// Download every segment, and verify its checksums, offsets and offset index
    #[arg(long)]
    verify_data: bool,
    /// The time after which an upload or a deletion that has not finished is reported
    #[arg(long, value_name = "MILLISECONDS", default_value_t = 3_600_000, value_parser = value_parser!(i64).range(0..))]
    grace_ms: i64,
    /// The format of the answer
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
    output: Format,
}

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let Action::Audit(options) = match parse_clap::<Arguments>(arguments, &io) {
        Ok(arguments) => arguments.action,
        Err(code) => return code,
    };
    runtime::run(&io, async {
        let result = run_audit(&options, &io).await;
        result.unwrap_or_else(|exception| print::report::plain(&io, &exception))
    })
}

async fn run_audit(options: &AuditOptions, io: &Io) -> Result<i32, Exception> {
    let store = options.bucket.open(&io.err)?;
    let mut connector = (options.connection.admin(&io.err)?.cluster().connector()).clone();
    (io.err).waits_for(Some("the cluster and the bucket.".to_owned()));
    let config = &mut connector.config;
    config.api_timeout = config.api_timeout.min(PATIENCE);
    config.request_timeout = config.request_timeout.min(PATIENCE);
    // Failures are part of the report.
    config.notices = Notices::default();
    let report = audit::run(&Admin::new(connector), &store, options, &io.err).await;
    match options.output {
        Format::Json => output::json(&io.out, &report.document()),
        Format::Text => io.out.line(&report),
    }
    Ok(exit_code(report.status()))
}

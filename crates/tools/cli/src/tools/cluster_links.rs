//! `ottla cluster-links`: links another cluster to this one, and switches topics between them.
//!
//! Responsible for the options, the output and the exit codes. `ottla-cluster-links` has the commands.

mod describe;

use std::{ffi::OsString, time::Duration};

use clap::{ArgGroup, Args, CommandFactory as _, Parser, value_parser};
use ottla_client::{Connector, relay::Failure};
use ottla_cluster_links::{Settings, Stopped, Switch, Tool};
use ottla_config::{Properties, patterns::Patterns};
use ottla_types::text::Escaped;

use crate::{
    args::syntax::{Syntax, parse_clap},
    io::Io,
    java::exception::Exception,
    print::{
        output::{self, Format},
        report,
    },
    shared::{
        connect::{self, Bootstrap, Connection},
        runtime,
    },
};

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// The actions that take `--topics`.
const OF_TOPICS: [&str; 9] = [
    "describe", "start", "pause", "resume", "promote", "stop", "reverse", "recover", "verify",
];

/// Copy another cluster's topics with equal offsets, and switch to the copies
///
/// --bootstrap-server is always the target: the cluster that has the link and its copies.
#[derive(Debug, Parser)]
#[command(
    name = "cluster-links",
    bin_name = "ottla cluster-links",
    group = ArgGroup::new("of_topics").args(OF_TOPICS),
    group = ArgGroup::new("planned").args(["alter", "delete", "start", "promote", "stop", "reverse", "recover"]),
    group = ArgGroup::new("guarded").args(["delete", "promote", "stop", "reverse", "recover"]),
    group = ArgGroup::new("formatted").args(["list", "describe", "stop"]),
    group = ArgGroup::new("of_source").args(["alter", "delete", "promote", "start", "resume", "reverse", "recover", "verify"]),
    group = ArgGroup::new("configured").args(["create", "alter"]).requires("mirror_config"),
    group = ArgGroup::new("shown").args(["list", "describe"]),
    after_help = "Exit codes: 0 success or a plan without obstacles, 1 refused, failed or different, 2 wrong arguments."
)]
struct Arguments {
    #[command(flatten)]
    connection: Connection,
    #[command(flatten)]
    action: Action,
    /// The name of the link
    #[arg(
        long = "link",
        alias = "mirror",
        value_name = "NAME",
        required_unless_present = "shown"
    )]
    mirror: Option<String>,
    /// The link's properties file: the source's address and login, and what to copy
    #[arg(
        long = "link-config",
        alias = "mirror-config",
        value_name = "FILE",
        requires = "configured"
    )]
    mirror_config: Option<String>,
    /// Regular expressions for whole topic names, separated by commas [default: all topics of the link]
    #[arg(long, value_name = "REGEX", value_parser = topics, requires = "of_topics")]
    topics: Option<Patterns>,
    /// A client's properties file for the source, with bootstrap.servers [default: the link's settings, if they have no secrets]
    #[arg(long, value_name = "FILE", requires = "of_source")]
    source_config: Option<String>,
    /// Carry out the plan. --alter, --start and --delete need this only to give up records, lower a guarantee or copy more
    #[arg(long, requires = "planned")]
    execute: bool,
    /// Go past the guards of --promote, --stop, --reverse, --recover or --delete, and record the offsets that this gives up as lost
    #[arg(long, requires = "guarded")]
    accept_loss: bool,
    /// Promote although groups still read the topics at the source, or have members here and are behind. They repeat records
    #[arg(long, requires = "promote")]
    allow_active_groups: bool,
    /// The time limit of each wait
    #[arg(long, value_name = "SECONDS", default_value_t = 60, value_parser = value_parser!(u64).range(1..=86_400))]
    timeout: u64,
    /// The format of --list, --describe and --stop
    #[arg(long, value_enum, value_name = "FORMAT", requires = "formatted")]
    output: Option<Format>,
    /// The same as --output json
    #[arg(long, requires = "formatted", conflicts_with = "output")]
    json: bool,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
#[command(next_help_heading = "Actions")]
struct Action {
    /// Create a link, which then copies the source's topics
    #[arg(long)]
    create: bool,
    /// Replace a link's settings
    #[arg(long)]
    alter: bool,
    /// Delete a link whose topics are stopped
    #[arg(long)]
    delete: bool,
    /// List the links
    #[arg(long)]
    list: bool,
    /// Show the state and the lag of each topic; with --topics, of each partition
    #[arg(long)]
    describe: bool,
    /// Copy into existing topics that have never had a record, or copy a stopped and deleted topic again
    #[arg(long, requires = "topics")]
    start: bool,
    /// Pause copying
    #[arg(long)]
    pause: bool,
    /// Resume copying, and undo an interrupted --promote
    #[arg(long)]
    resume: bool,
    /// Open copies for producers, with all records and group offsets of the source, or refuse
    #[arg(long)]
    promote: bool,
    /// Open copies as they are, without the source, and show what they may lack; refuse if a transaction may be split
    #[arg(long)]
    stop: bool,
    /// Make former sources in this cluster copies again, and keep or save the records that only they have
    #[arg(long)]
    reverse: bool,
    /// Copy failed topics anew, and save the records that only the copies have
    #[arg(long)]
    recover: bool,
    /// Compare the records of both sides
    #[arg(long)]
    verify: bool,
}

fn topics(text: &str) -> Result<Patterns, String> {
    let patterns = Patterns::parse(text)?;
    match patterns.items.is_empty() {
        true => Err("it selects no topic".to_owned()),
        false => Ok(patterns),
    }
}

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let arguments = match parse_clap::<Arguments>(arguments, &io) {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    runtime::run(&io, async {
        match Box::pin(arguments.run(&io)).await {
            Ok(Ok(())) => 0,
            Ok(Err(failure)) => {
                failure.lines().for_each(|line| io.err.line(Escaped(line)));
                1
            }
            Err(exception) => report::plain(&io, &exception),
        }
    })
}

impl Arguments {
    async fn run(&self, io: &Io) -> Result<Result<(), String>, Exception> {
        let (target, action) = (self.connection.admin(&io.err)?, &self.action);
        let mut options = Switch::default();
        (options.topics, options.executes) = (self.topics.clone(), self.execute);
        options.allows_active_groups = self.allow_active_groups;
        options.accepts_loss = self.accept_loss;
        options.source = (self.source_config.as_deref().map(|it| source(it, io))).transpose()?;
        let format = if self.json {
            Format::Json
        } else {
            self.output.unwrap_or_default()
        };
        let (is_json, mut stopped) = (format == Format::Json, Stopped::default());
        if action.list || action.describe {
            let selection = (self.mirror.as_deref(), self.topics.as_ref());
            return Ok(describe::run(&target, selection, (action.list, format), io).await);
        }
        let (clock, output) = (
            || jiff::Timestamp::now().as_millisecond(),
            |line: &str| match is_json {
                true => io.err.line(Escaped(line)),
                false => io.out.line(Escaped(line)),
            },
        );
        let name = self.mirror.as_deref().unwrap_or_default();
        let tool = Tool::new(
            &target,
            name,
            Duration::from_secs(self.timeout),
            &clock,
            &output,
        );
        let outcome = match action {
            Action { create: true, .. } => Box::pin(tool.create(&self.settings()?)).await,
            Action { alter: true, .. } => Box::pin(tool.alter(&self.settings()?, &options)).await,
            Action { delete: true, .. } => Box::pin(tool.delete(&options)).await,
            Action { start: true, .. } => Box::pin(tool.start(&options)).await,
            Action { promote: true, .. } => Box::pin(tool.promote(&options)).await,
            Action { stop: true, .. } => Box::pin(tool.stop(&options, &mut stopped)).await,
            Action { reverse: true, .. } => Box::pin(tool.reverse(&options)).await,
            Action { recover: true, .. } => Box::pin(tool.recover(&options)).await,
            Action { verify: true, .. } => Box::pin(tool.verify(&options)).await,
            Action { pause, .. } => Box::pin(tool.set_paused(&options, *pause)).await,
        };
        if is_json {
            let json = serde_json::to_value(&stopped);
            output::json(
                &io.out,
                &json.map_err(|it| Exception::kafka(it.to_string()))?,
            );
        }
        io.err
            .note_refusal(outcome.as_ref().err().and_then(Failure::code));
        Ok(outcome.map_err(|failure| failure.to_string()))
    }

    /// The file of `--link-config`, with its references unresolved.
    fn settings(&self) -> Result<Settings, Exception> {
        let path = self.mirror_config.as_deref().unwrap_or_default();
        let failed = |error: &dyn std::fmt::Display| Exception::kafka(format!("{path}: {error}"));
        let bytes = std::fs::read(path).map_err(|it| failed(&it))?;
        Settings::of(&Properties::decode(&bytes).map_err(|it| failed(&it))?)
            .map_err(|it| failed(&it))
    }
}

/// A client from the file of `--source-config`.
fn source(path: &str, io: &Io) -> Result<Connector, Exception> {
    let properties = connect::properties_of(Some(path), &io.err)?;
    let servers = properties.get("bootstrap.servers");
    let servers = servers
        .ok_or_else(|| Exception::kafka(format!("{path} lacks the source's bootstrap.servers.")))?;
    let admin = connect::admin(Bootstrap::Brokers(servers), &properties, &io.err)?;
    Ok(admin.cluster().connector().clone())
}

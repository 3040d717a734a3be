//! `ottla backup`: lists, verifies and erases the restore points in a bucket.
//!
//! Responsible for the options, the output and the exit codes. The commands need no cluster, since it may be lost.

mod erase;
mod list;
mod search;
mod verify;

use std::{collections::BTreeSet, ffi::OsString, time::Duration};

use clap::{ArgGroup, Args, CommandFactory as _, Parser, Subcommand};
use ottla_backup::{BackupId, points::Filter};
use ottla_client::{Admin, Notices, relay::Failure};
use ottla_tiering::METADATA_TOPIC;
use ottla_types::{TopicId, text::Escaped};

use crate::{
    args::syntax::{Syntax, parse_clap, profile_option},
    io::Io,
    java::exception::Exception,
    print::{output::Format, report},
    shared::{
        bucket::{BucketOptions, OpenBucket},
        connect::Connection,
        runtime,
    },
};

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// The exit code if something could not be read.
const FAILED: i32 = 1;
/// The exit code if the command has done its work, but has found damage or has left data.
const INCOMPLETE: i32 = 3;
/// The time limit of the call to the cluster.
const PATIENCE: Duration = Duration::from_secs(10);

/// List, verify and erase the restore points in a bucket
#[derive(Debug, Parser)]
#[command(name = "backup", bin_name = "ottla backup")]
struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Show the restore points, and mark those of a damaged or half restored cluster
    #[command(
        after_help = "Exit codes: 0 listed, 1 something could not be read, 2 wrong arguments."
    )]
    List(Options),
    /// Read a restore point back, and check every batch; by default the newest
    #[command(
        after_help = "Exit codes: 0 intact, 1 could not be checked, 2 wrong arguments, 3 damaged or marked."
    )]
    Verify(Options),
    /// Erase a deleted topic from the backups, or one restore point, or a whole backup
    #[command(
        group = ArgGroup::new("what").args(["topic", "backup"]).multiple(true).required(true),
        after_help = "Exit codes: 0 success, 1 refused or failed, 2 wrong arguments, 3 some of the data stays."
    )]
    Erase {
        #[command(flatten)]
        options: Options,
        /// Erase for good; without it, only the plan is shown
        #[arg(long)]
        execute: bool,
        /// Erase a topic that still exists from all restore points but the newest, and have it copied again
        #[arg(long, requires = "topic")]
        history: bool,
    },
    /// Search all objects of the bucket for a text, also those of tiered storage, to verify an erasure
    #[command(
        after_help = "Exit codes: 0 absent, 1 not all could be checked, 2 wrong arguments, 3 found."
    )]
    Search {
        #[command(flatten)]
        bucket: BucketOptions,
        /// The exact text, of up to 4096 bytes
        #[arg(long, allow_hyphen_values = true)]
        text: String,
    },
}

#[derive(Debug, Args)]
#[command(arg = profile_option())]
struct Options {
    #[command(flatten)]
    bucket: BucketOptions,
    /// Only this backup, or this restore point of it
    #[arg(long, value_name = "NAME[/TIME]", allow_hyphen_values = true)]
    backup: Option<String>,
    /// Only this topic; the id chooses among topics of one name
    #[arg(long, value_name = "NAME[:ID]")]
    topic: Option<String>,
    /// The brokers of a running cluster, to tell its backup and its topics from others [default: localhost:9092, if it answers]
    #[arg(long, short, value_name = "HOST:PORT", env = "KAFKA_BOOTSTRAP_SERVERS")]
    bootstrap_server: Option<String>,
    /// A properties file with the settings of the admin client
    #[arg(long, value_name = "FILE", requires = "bootstrap_server")]
    command_config: Option<String>,
    /// The format of the answer
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
    output: Format,
}

/// The facts about the cluster of `--bootstrap-server`.
#[derive(Default)]
struct Cluster {
    backup: Option<BackupId>,
    topics: BTreeSet<TopicId>,
}

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let action = match parse_clap::<Arguments>(arguments, &io) {
        Ok(arguments) => arguments.action,
        Err(code) => return code,
    };
    runtime::run(&io, async {
        let result = match &action {
            Action::List(options) => Box::pin(list::run(options, &io)).await,
            Action::Verify(options) => Box::pin(verify::run(options, &io)).await,
            Action::Search { bucket, text } => Box::pin(search::run(bucket, text, &io)).await,
            Action::Erase {
                options,
                execute,
                history,
            } => Box::pin(erase::run(options, *execute, *history, &io)).await,
        };
        result.unwrap_or_else(|exception| report::plain(&io, &exception))
    })
}

fn failure(error: impl std::error::Error + Send + Sync + 'static) -> Exception {
    Failure::of(error).into()
}

impl Options {
    /// Fails for a location that no cluster has used, so that a wrong prefix does not look like an empty backup.
    async fn open(&self, is_writable: bool, io: &Io) -> Result<OpenBucket, Exception> {
        let store = self.bucket.open_as(is_writable, &io.err)?;
        store.bucket.check_used().await.map_err(failure)?;
        Ok(store)
    }

    fn filter(&self) -> Filter {
        let mut filter = Filter::default();
        (filter.backup, filter.topic) = (self.backup.clone(), self.topic.clone());
        filter
    }

    async fn cluster(&self, io: &Io) -> Result<Cluster, Exception> {
        let Some(bootstrap_server) = self.bootstrap_server.clone() else {
            return Ok(Cluster::default());
        };
        let connection = Connection {
            bootstrap_server,
            command_config: self.command_config.clone(),
        };
        let mut connector = connection.admin(&io.err)?.cluster().connector().clone();
        (io.err).waits_for(Some("the cluster and the bucket.".to_owned()));
        let config = &mut connector.config;
        config.api_timeout = config.api_timeout.min(PATIENCE);
        config.request_timeout = config.request_timeout.min(PATIENCE);
        config.notices = Notices::default();
        let metadata = Admin::new(connector).describe_all_partitions().await?;
        let own = metadata
            .cluster_id
            .as_deref()
            .zip(metadata.topics.get(METADATA_TOPIC));
        Ok(Cluster {
            backup: own.map(|(cluster, topic)| BackupId::new(cluster, topic.id)),
            topics: metadata.topics.values().map(|it| it.id).collect(),
        })
    }

    /// The name of the cluster's backup. A cluster that does not answer causes only a warning.
    async fn own_backup(&self, io: &Io) -> Option<BackupId> {
        let cluster = self.cluster(io).await.inspect_err(|error| {
            io.err.line(format_args!(
                "warning: It is unknown which backup is the cluster's: {}",
                Escaped(error)
            ));
        });
        cluster.ok()?.backup
    }
}

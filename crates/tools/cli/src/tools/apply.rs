//! `ottla apply`: gives a cluster the state that files describe.
//!
//! A1  nothing changes until the whole plan is validated, and each loss is accepted
//! A2  a plan depends only on the files and on the cluster, so running it again finishes a run that was killed

mod change;
mod checks;
mod clients;
mod delivery;
mod fit;
mod lockout;
mod losses;
mod moves;
mod passwords;
mod print;
mod resources;
mod setup;
mod submit;

use std::{ffi::OsString, fs::File, io::Read as _, time::Duration};

use change::Plan;
use clap::{Args, CommandFactory as _, Parser};
use ottla_client::Admin;
use ottla_operations::cluster_file::{ClusterFile, MAX_BYTES};
use ottla_types::text::{Escaped, counted};
pub use setup::{Applied, Setup, SetupError};
use tokio::time::{Instant, sleep};

use crate::{
    args::syntax::{Syntax, parse_clap},
    io::Io,
    java::exception::Exception,
    print::{output::Format, report},
    shared::{connect, input, runtime},
};

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// The exit code of `--check` if the cluster differs.
const DIFFERS: i32 = 3;

/// The time within which the brokers must show the changes.
const SETTLING_TIME: Duration = Duration::from_secs(30);

/// Give the cluster the topics, users, ACLs, quotas and settings that files describe
///
/// Shows a plan, and changes nothing without --execute. A topic, group or user in a file is described completely: a
/// setting or right that the file omits is removed. Everything else stays. `ottla export` prints such a file.
///
/// Exit codes: 0 done, 3 the cluster differs (with --check), 1 refused or failed, 2 wrong arguments.
#[derive(Debug, Parser)]
#[command(name = "apply", bin_name = "ottla apply", after_help = EXAMPLES)]
struct Arguments {
    /// Files in YAML, which together describe the state
    #[arg(value_name = "FILE", required = true)]
    files: Vec<String>,
    #[command(flatten)]
    choices: Choices,
    #[command(flatten)]
    connection: connect::Connection,
}

#[derive(Debug, Default, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is an option")]
struct Choices {
    /// Carry out the plan
    #[arg(long)]
    execute: bool,
    /// Exit with 3 if the cluster differs from the files
    #[arg(long, conflicts_with = "execute")]
    check: bool,
    /// Also remove the topics, groups' settings, users, ACLs and quotas that `owns` covers and the files omit
    #[arg(long)]
    prune: bool,
    /// Accept the changes that lose records, settings or access
    #[arg(long)]
    accept_loss: bool,
    /// For a trial cluster: use no more replicas than it has brokers, leave out the ACLs if it has no authorizer, and set only new users' available passwords
    #[arg(long)]
    fit: bool,
    /// The format of the plan
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
    output: Format,
}

const EXAMPLES: &str = "Examples:
  ottla apply cluster.yaml                     Show the plan
  ottla apply cluster.yaml --execute           Carry it out
  ottla apply cluster.yaml --prune --check     Fail a CI job if the cluster has drifted";

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let arguments: Arguments = match parse_clap(arguments, &io) {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    runtime::run(&io, async {
        let applied = async {
            let file = read(&arguments.files)?;
            let admin = arguments.connection.admin(&io.err)?;
            apply(&admin, file, &arguments.choices, &io).await
        };
        applied
            .await
            .unwrap_or_else(|exception| report::plain(&io, &exception))
    })
}

fn read(paths: &[String]) -> Result<ClusterFile, Exception> {
    let mut file = ClusterFile::default();
    for path in paths {
        let mut bytes = Vec::new();
        File::open(path)
            .and_then(|it| it.take(MAX_BYTES as u64 + 1).read_to_end(&mut bytes))
            .map_err(|error| {
                Exception::illegal_argument(format!("{} cannot be read: {error}", Escaped(path)))
            })?;
        if bytes.len() > MAX_BYTES {
            let limit = MAX_BYTES >> 20;
            let text = format!("{} is larger than the limit of {limit} MiB.", Escaped(path));
            return Err(Exception::illegal_argument(text));
        }
        let added = file.read(path, &input::read_all(&*bytes, path)?);
        added.map_err(|mistake| Exception::illegal_argument(mistake.to_string()))?;
    }
    Ok(file)
}

/// The inputs of a plan.
struct Job<'a> {
    admin: &'a Admin,
    file: &'a ClusterFile,
    prunes: bool,
}

impl Job<'_> {
    /// Whether the topic, group or user `name` is removed if the files omit it.
    fn prunes(&self, name: &str) -> bool {
        self.prunes && self.file.owns.covers(name)
    }

    /// The differences between the cluster and the files, except those of existing passwords.
    async fn compare(&self) -> Result<Plan, Exception> {
        let mut plan = Plan::default();
        resources::compare(self, &mut plan).await?;
        clients::compare(self, &mut plan).await?;
        Ok(plan)
    }

    /// Waits until a broker shows no more differences. Returns those that remain after [`SETTLING_TIME`].
    async fn settle(&self) -> Result<Plan, Exception> {
        let deadline = Instant::now() + SETTLING_TIME;
        let mut pause = Duration::from_millis(10);
        loop {
            let rest = self.compare().await?;
            if rest.changes.is_empty() || Instant::now() >= deadline {
                return Ok(rest);
            }
            sleep(pause).await;
            pause = (pause * 2).min(Duration::from_secs(1));
        }
    }
}

/// Prints the plan, carries it out if `choices` say so, and returns the exit code.
async fn apply(
    admin: &Admin,
    mut file: ClusterFile,
    choices: &Choices,
    io: &Io,
) -> Result<i32, Exception> {
    if choices.prune && file.owns.prefixes.is_none() {
        return Err(Exception::illegal_argument("--prune needs `owns` in a file.").with_remedy(
            r#"List the prefixes that are yours, such as `owns: [shop.]`, or write `owns: ["*"]` for everything."#,
        ));
    }
    let notes = match choices.fit {
        true => fit::to_cluster(admin, &mut file).await?,
        false => Vec::new(),
    };
    let job = Job {
        admin,
        file: &file,
        prunes: choices.prune,
    };
    let mut plan = job.compare().await?;
    plan.notes.extend(notes);
    checks::complete(&job, &mut plan).await?;
    let lacks_consent = plan.losses() > 0 && !choices.accept_loss;
    let executes = choices.execute && plan.obstacles.is_empty() && !lacks_consent;
    let screen = print::Screen::new(io, choices.output);
    screen.plan(&plan);
    let result = match executes && !plan.changes.is_empty() {
        true => execute(&job, &plan, io, choices.output).await,
        false => Ok(()),
    };
    screen.document(&plan, executes && result.is_ok());
    result?;
    if !plan.obstacles.is_empty() {
        let reasons = counted(plan.obstacles.len(), "error");
        io.err
            .line(format_args!("Nothing has changed, because of {reasons}."));
        return Ok(1);
    }
    if plan.changes.is_empty() {
        return Ok(0);
    }
    if executes {
        screen.say("Done. The cluster matches the files.");
    } else if choices.execute {
        return Err(Exception::illegal_argument(
            "Nothing has changed, because the plan has losses.",
        )
        .with_remedy("If they are intended, run `ottla apply` with --execute --accept-loss."));
    } else {
        let options = if lacks_consent {
            "--execute --accept-loss"
        } else {
            "--execute"
        };
        screen.say(&format!(
            "Nothing has changed. Add {options} to carry out the plan."
        ));
    }
    Ok(if choices.check { DIFFERS } else { 0 })
}

async fn execute(job: &Job<'_>, plan: &Plan, io: &Io, format: Format) -> Result<(), Exception> {
    const RUN_AGAIN: &str =
        "A part of the plan may be carried out. Running the command again finishes it.";
    let executed = submit::execute(job, plan, io, format).await;
    executed.map_err(|it| it.with_remedy(RUN_AGAIN))?;
    let rest = job.settle().await?;
    match rest.changes.first() {
        Some(change) => Err(Exception::illegal_argument(format!(
            "The cluster still differs from the files in {}, such as the {}. Somebody else may be changing it, or a broker is down.",
            counted(rest.changes.len(), "place"),
            change.subject
        ))
        .with_remedy(RUN_AGAIN)),
        None => Ok(()),
    }
}

//! `ottla restore`: rebuilds topics, or a whole cluster, from the bucket of tiered storage.
//!
//! Responsible for the options, the output and the exit code. `ottla-backup` makes and runs the plan.

mod options;
mod progress;

use std::{cell::Cell, ffi::OsString};

use clap::CommandFactory as _;
use ottla_backup::restore::{Event, Plan, RetentionPlan, Source, Summary};
use ottla_client::Admin;
use ottla_types::text::Escaped;
use serde_json::json;

use self::{options::Arguments, progress::Progress};
use crate::{
    args::syntax::{Syntax, parse_clap},
    io::Io,
    java::exception::Exception,
    print::{
        output::{self, Format},
        report,
    },
    shared::runtime,
};

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

const FAILED: i32 = 1;
/// The exit code if something is known to be missing. All else is restored, or can be.
const DAMAGED: i32 = 3;

/// One invocation.
struct Command<'a> {
    admin: Admin,
    arguments: &'a Arguments,
    io: &'a Io,
    /// Whether the restore would stay unfinished if the command ended now.
    is_unfinished: Cell<bool>,
}

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let arguments = match parse_clap::<Arguments>(arguments, &io) {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    let command = match arguments.connection.admin(&io.err) {
        Ok(admin) => Command {
            admin,
            arguments: &arguments,
            io: &io,
            is_unfinished: Cell::new(false),
        },
        Err(exception) => return report::plain(&io, &exception),
    };
    let code = runtime::run(&io, async {
        let result = match arguments.enable_retention {
            true => command.enable_retention().await,
            false => command.restore().await,
        };
        result.unwrap_or_else(|exception| report::plain(&io, &exception))
    });
    if command.is_unfinished.get() {
        io.err
            .line("The restore has not finished. The same command continues it.");
    }
    code
}

fn failure(error: ottla_backup::Error) -> Exception {
    error.into()
}

impl Command<'_> {
    async fn restore(&self) -> Result<i32, Exception> {
        let (arguments, io) = (self.arguments, self.io);
        let store = arguments.bucket.open(&io.err)?;
        self.say(format_args!("Bucket: {}\n", Escaped(&store.location)));
        let checked = store.bucket.check_used().await;
        checked.map_err(|error| Exception::kafka(error.to_string()))?;
        let source = Source::new(store.bucket, store.segments);
        let options = arguments.options();
        let plan = Box::pin(Plan::make(source, &self.admin, &options));
        let plan = crate::print::progress::with_ticks(plan, |elapsed| {
            let seconds = elapsed.as_secs();
            io.err.line(format_args!(
                "Planning: still reading the bucket and the cluster after {seconds} s."
            ));
        });
        let plan = plan.await;
        let plan = plan.map_err(failure)?;
        self.say(&plan);
        let summary = match arguments.execute && !plan.has_obstacles() {
            true => Some(self.execute(&plan).await?),
            false => None,
        };
        if arguments.output == Format::Json {
            let result = summary.as_ref().map(Summary::document);
            output::json(&io.out, &json!({"plan": plan.document(), "result": result}));
        }
        match summary {
            _ if plan.has_obstacles() => {
                io.err
                    .line("Nothing was changed, since the plan has obstacles.");
                return Ok(FAILED);
            }
            Some(summary) if !summary.failures.is_empty() => return Ok(FAILED),
            Some(_) => {}
            None if plan.is_blocked() => {
                io.err.line("Nothing was changed. Some objects cannot be read; --execute would leave their topics closed.");
                return Ok(FAILED);
            }
            None => self.say("Nothing was changed. Add --execute to restore.\n"),
        }
        Ok(if plan.has_damage() { DAMAGED } else { 0 })
    }

    async fn execute(&self, plan: &Plan) -> Result<Summary, Exception> {
        let progress = Progress::new(&self.io.err, plan.size());
        self.is_unfinished.set(true);
        let summary = {
            let report = |event: Event<'_>| progress.on(event);
            let run = Box::pin(plan.run(&self.admin, &report));
            crate::print::progress::with_ticks(run, |_| progress.tick()).await
        };
        drop(progress);
        let has_failures = summary.as_ref().is_ok_and(|it| !it.failures.is_empty());
        self.is_unfinished.set(has_failures);
        let summary = summary.map_err(failure)?;
        self.say(format_args!("\n{summary}"));
        if !summary.topics.is_empty() {
            // Other restored topics may still need their old records.
            let is_partial = !self.arguments.options().topics.is_empty();
            let topics = summary.topics.iter().filter(|_| is_partial);
            let topics = String::from_iter(topics.map(|it| format!(" --topic={}", Escaped(it))));
            self.say(format_args!(
                "Retention is off in the restored topics, so that it does not delete their old records at once. When the \
                 consumers have caught up, run:\n  ottla restore --enable-retention --execute{topics} {}\n",
                self.arguments.connection.shell_options()
            ));
        }
        Ok(summary)
    }

    async fn enable_retention(&self) -> Result<i32, Exception> {
        let arguments = self.arguments;
        let plan = RetentionPlan::make(&self.admin, &arguments.options()).await;
        let plan = plan.map_err(failure)?;
        self.say(&plan);
        if arguments.execute {
            plan.run(&self.admin).await.map_err(failure)?;
        }
        self.say(match arguments.execute {
            _ if plan.is_empty() => "No restored topic has its retention off.\n",
            true => "These settings are in force.\n",
            false => "Nothing was changed. Add --execute to set these. Records beyond the limits are then deleted.\n",
        });
        if arguments.output == Format::Json {
            let document = json!({"topics": plan.document(), "executed": arguments.execute});
            output::json(&self.io.out, &document);
        }
        Ok(0)
    }

    /// Prints text, unless the output is JSON.
    fn say(&self, text: impl std::fmt::Display) {
        if self.arguments.output == Format::Text {
            self.io.out.text(text);
            // The plan must be visible while it runs. A closed output does not end the restore.
            self.io.out.flush().unwrap_or_default();
        }
    }
}

//! The common part of `ottla balance` and `ottla drain`: shows, executes, resumes or cancels a plan.

pub(crate) mod auto;
mod options;
mod print;
mod quorum;
pub(crate) mod undo;
mod watch;

use std::cell::Cell;

pub(crate) use options::{Options, rate};
use ottla_advisor::balance::{BalanceError, Balancer, Goal, Plan, Run};
use ottla_client::Admin;
use ottla_types::text::{counted, shell_word};
use serde_json::json;
pub(crate) use watch::Watch;

use crate::{
    io::Io,
    java::{exception::Exception, hash_order::joined},
    print::{
        output::{self, Format},
        report,
    },
    shared::runtime,
};

/// One invocation.
struct Command<'a> {
    admin: Admin,
    options: &'a Options,
    /// The brokers on the command line of `drain`; `None` for `balance`.
    drained: Option<&'a [i32]>,
    replication_factor: Option<usize>,
    io: &'a Io,
}

/// Runs `drain` for the brokers `drained`, or else `balance`. The result is the exit code.
pub(crate) fn run(
    options: &Options,
    drained: Option<&[i32]>,
    replication_factor: Option<usize>,
    io: &Io,
) -> i32 {
    let fail = |exception: &Exception| report::plain(io, exception);
    let admin = match options.connection.admin(&io.err) {
        Ok(admin) => admin,
        Err(exception) => return fail(&exception),
    };
    let command = Command {
        admin,
        options,
        drained,
        replication_factor,
        io,
    };
    runtime::run_with_signals(io, async |mut signals| {
        let is_running = Cell::new(false);
        let code = tokio::select! {
            result = command.perform(&is_running) => result.map_or_else(|it| fail(&it), |()| 0),
            text = command.watch_quorum(&is_running) => fail(&refusal(text)),
            code = signals.next() => code,
        };
        if is_running.get() {
            let cluster = options.connection.shell_options();
            let name = if drained.is_some() {
                "drain"
            } else {
                "balance"
            };
            io.err.line(format_args!(
                "Moves that have started continue, throttled. Finish with `ottla {name} --resume {cluster}`, or revert them with `ottla {name} --cancel {cluster}`."
            ));
        }
        code
    })
}

impl Command<'_> {
    /// Completes if the quorum is lost before any move has started. A run only warns, since the quorum may return.
    async fn watch_quorum(&self, is_running: &Cell<bool>) -> String {
        let text = quorum::lost(&self.admin).await;
        if is_running.get() {
            self.io.err.line(format_args!("warning: {text}"));
            std::future::pending::<()>().await;
        }
        text
    }

    /// `is_running` says whether a run would stay unfinished if the call ended now.
    async fn perform(&self, is_running: &Cell<bool>) -> Result<(), Exception> {
        let options = self.options;
        let mut goal = Goal::drain(self.drained.unwrap_or_default().iter().copied())
            .excluding(options.exclude.iter().copied())
            .ignoring_racks(options.disable_rack_aware)
            .for_topics(&options.topics)
            .with_replication_factor(self.replication_factor);
        if let Some(id) = goal.drained.intersection(&goal.excluded).next() {
            return Err(refusal(format!(
                "Broker {id} cannot be both drained and excluded."
            )));
        }
        let run = Balancer::new(&self.admin)
            .unfinished_run()
            .await
            .map_err(|it| explain(it, self.options))?;
        if !(options.execute || options.resume || options.cancel) {
            let plan = self.plan(&goal).await?;
            if let Some(run) = &run {
                self.io
                    .err
                    .line(format_args!("warning: {}", unfinished(run, options)));
            }
            self.show(&plan, false);
            self.conclude(&plan, false, &[]);
            return Ok(());
        }
        let mut throttle = options.throttle;
        let mut watch = Watch::new(self.io, options.output);
        match run {
            Some(run) if run.is_automatic() && options.cancel => {
                self.cancel(Some(&run)).await?;
                let hint = format!(
                    "warning: The automatic mode plans again in a minute, unless you run `ottla balance --auto pause {}`.",
                    options.connection.shell_options()
                );
                self.io.err.line(hint);
                return Ok(());
            }
            Some(run) if run.is_automatic() => return Err(refusal(unfinished(&run, options))),
            Some(run) if !self.is_about(&run, &goal) => {
                return Err(refusal(unfinished(&run, options)));
            }
            Some(run) if options.cancel => return self.cancel(Some(&run)).await,
            Some(run) => {
                if options.resume {
                    goal = run.goal().clone();
                }
                throttle = throttle.or_else(|| run.throttle());
                self.say(&format!("Resuming `{}`.", described(run.goal())));
                is_running.set(true);
                let finish =
                    Balancer::new(&self.admin).finish_run(run, throttle, |it| watch.on(it));
                let result = finish.await;
                watch.end();
                is_running.set(matches!(result, Err(BalanceError::Client(_))));
                result.map_err(|it| explain(it, self.options))?;
            }
            None if options.cancel => return self.cancel(None).await,
            None if options.resume => {
                return Err(refusal(
                    "There is no run to resume. Start one with --execute.",
                ));
            }
            None => {}
        }
        let plan = self.plan(&goal).await?;
        self.show(&plan, true);
        if plan.replicas_to_copy() > 0 {
            self.say(&print::throttle(throttle));
        }
        is_running.set(!plan.moves.is_empty());
        let execution = Balancer::new(&self.admin).execute_plan(&plan, throttle, |it| watch.on(it));
        let result = execution.await;
        watch.end();
        is_running.set(is_running.get() && matches!(result, Err(BalanceError::Client(_))));
        result.map_err(|it| explain(it, self.options))?;
        self.check_drained(&goal).await?;
        self.conclude(&plan, true, watch.warnings());
        Ok(())
    }

    /// Whether the command line, which has `goal`, refers to `run`.
    fn is_about(&self, run: &Run, goal: &Goal) -> bool {
        let (theirs, drained) = (run.goal(), &run.goal().drained);
        let is_same =
            theirs.topics == goal.topics && theirs.replication_factor == goal.replication_factor;
        if self.options.execute && !is_same {
            return false;
        }
        match self.drained {
            None => drained.is_empty(),
            Some([]) => !drained.is_empty(),
            Some(ids) => *drained == ids.iter().copied().collect(),
        }
    }

    async fn plan(&self, goal: &Goal) -> Result<Plan, Exception> {
        Balancer::new(&self.admin)
            .plan(goal)
            .await
            .map_err(|it| explain(it, self.options))
    }

    /// Fails if a drained broker has replicas that others are moving, or that were created during the run.
    async fn check_drained(&self, goal: &Goal) -> Result<(), Exception> {
        if goal.drained.is_empty() {
            return Ok(());
        }
        let metadata = self.admin.describe_all_partitions().await?;
        for id in &goal.drained {
            let topics = metadata.topics.iter();
            let topics =
                topics.filter(|it| goal.topics.is_empty() || goal.topics.contains(&**it.0));
            let partitions = topics.flat_map(|it| &it.1.partitions);
            let left = partitions.filter(|it| it.replicas.contains(id)).count();
            if left > 0 {
                return Err(refusal(format!(
                    "Broker {id} still has {}, from a new partition or another reassignment. Run the command again when \
                     that has ended.",
                    counted(left, "replica")
                )));
            }
        }
        Ok(())
    }

    async fn cancel(&self, run: Option<&Run>) -> Result<(), Exception> {
        let mut watch = Watch::new(self.io, self.options.output);
        let mut moves = Vec::new();
        if let Some(run) = run {
            let reverted = Balancer::new(&self.admin)
                .cancel_run(run, |it| watch.on(it))
                .await;
            moves = reverted.map_err(|it| explain(it, self.options))?;
        }
        match (self.options.output, run) {
            (Format::Text, None) => self.say("There is no run to cancel."),
            (Format::Text, Some(run)) => self.say(&format!(
                "Cancelled `{}`: reverted {} and removed the throttle. Moves that had ended stay.",
                described(run.goal()),
                counted(moves.len(), "move")
            )),
            (Format::Json, _) => {
                let document = json!({
                    "cancelled": run.is_some(),
                    "reverted": print::moves_json(&moves),
                    "warnings": watch.warnings(),
                });
                output::json(&self.io.out, &document);
            }
        }
        Ok(())
    }

    fn show(&self, plan: &Plan, will_execute: bool) {
        if self.options.output == Format::Text {
            self.io.out.text(print::plan(plan));
        }
        for warning in plan.warnings() {
            self.io.err.line(format_args!("warning: {warning}"));
        }
        let closing = plan.closing_note();
        if let Some(note) = &closing {
            self.say(note);
        }
        if !will_execute && (!plan.is_empty() || closing.is_some()) {
            self.say("Nothing has changed. Add --execute to carry out the plan.");
        }
    }

    fn conclude(&self, plan: &Plan, is_executed: bool, warnings: &[String]) {
        if self.options.output == Format::Json {
            output::json(&self.io.out, &print::plan_json(plan, is_executed, warnings));
        } else if is_executed && !plan.goal.drained.is_empty() {
            let ids = joined(&plan.goal.drained, ", ");
            let which = if plan.goal.topics.is_empty() {
                ""
            } else {
                " of these topics"
            };
            self.say(&format!("Done. No replica{which} is left on broker {ids}."));
        } else if is_executed && !plan.is_empty() {
            self.say("Done.");
        }
    }

    /// Prints a line that the JSON output does not have.
    fn say(&self, line: &str) {
        if self.options.output == Format::Text {
            self.io.out.line(line);
        }
    }
}

fn refusal(message: impl Into<String>) -> Exception {
    Exception::kafka(message)
}

/// The error with the remedy that the command line offers.
fn explain(error: BalanceError, options: &Options) -> Exception {
    match error {
        BalanceError::Client(error) => error.into(),
        BalanceError::Unfinished(run) => refusal(unfinished(&run, options)),
        BalanceError::MissingRack(_) => refusal(format!(
            "{error} Set broker.rack on it, or add --disable-rack-aware."
        )),
        BalanceError::Changed(_) => refusal(format!(
            "{error} The run has stopped; start it again for a new plan."
        )),
        error => refusal(error.to_string()),
    }
}

fn unfinished(run: &Run, options: &Options) -> String {
    let cluster = options.connection.shell_options();
    if run.is_automatic() {
        return format!(
            "The automatic mode is moving partitions. Wait for it, or stop it with `ottla balance --auto pause {cluster}`."
        );
    }
    let (whole, command) = (described(run.goal()), command_of(run.goal()));
    format!(
        "`{whole}` is running elsewhere or was interrupted. Finish it with `{command} --resume {cluster}`, or revert it with `{command} --cancel {cluster}`."
    )
}

/// The command of a run, with the options that select its topics.
fn described(goal: &Goal) -> String {
    let mut line = command_of(goal);
    if !goal.topics.is_empty() {
        line += &format!(" --topics {}", shell_word(&joined(&goal.topics, ",")));
    }
    if let Some(factor) = goal.replication_factor {
        line += &format!(" --replication-factor {factor}");
    }
    line
}

fn command_of(goal: &Goal) -> String {
    if goal.drained.is_empty() {
        return "ottla balance".to_owned();
    }
    format!("ottla drain {}", joined(&goal.drained, ","))
}

//! `--repartition`: changes a topic's number of partitions through a copy, which keeps the order of each key.

use std::cell::Cell;

use indicatif::ProgressBar;
use ottla_client::{Admin, relay::Failure};
use ottla_operations::repartition::{
    Cancelled, Event, Finished, Options, Partitioner, Plan, Situation, Step, Tool,
};
use ottla_types::text::{Quoted, counted, duration, grouped, size};

use crate::{
    args::options::Parsed,
    io::{Io, Sink},
    java::exception::Exception,
    print::{
        columns,
        log::now_ms,
        progress::{self, with_ticks},
    },
    shared::relocation::rate,
};

/// The options that the action takes, beside those of the connection.
pub(super) const OPTIONS: &[&str] = &[
    "topic",
    "exact",
    "partitions",
    "partitioner",
    "throttle",
    "execute",
    "finish",
    "allow-repeats",
    "allow-readers",
    "cancel",
];

/// Runs the action; the result is the exit code.
pub(super) async fn run(parsed: &Parsed, admin: &Admin, io: &Io) -> Result<i32, Exception> {
    let topic = parsed.value("topic")?.unwrap_or_default();
    let progress = Progress::new(&io.err);
    let observe = |event| progress.on(event);
    let command = Command {
        tool: Tool::new(admin, topic, options(parsed)?, &observe),
        topic,
        parsed,
        io,
        progress: &progress,
    };
    let result = with_ticks(Box::pin(command.run()), |_| progress.tick()).await;
    progress.hide();
    result.map_err(Exception::from)
}

fn options(parsed: &Parsed) -> Result<Options, Exception> {
    let invalid = |text: String| Exception::illegal_argument(text);
    let mut options = Options::default();
    if let Some(text) = parsed.value("partitions")? {
        let refusal = |_| {
            invalid(format!(
                "--partitions needs a number of partitions, not {}.",
                Quoted(text)
            ))
        };
        options.partitions = Some(text.parse().map_err(refusal)?);
    }
    if let Some(text) = parsed.value("partitioner")? {
        let refusal = || {
            invalid(format!(
                "--partitioner must be murmur2, consistent or fnv1a, not {}.",
                Quoted(text)
            ))
        };
        options.partitioner = Some(Partitioner::named(text).ok_or_else(refusal)?);
    }
    if let Some(text) = parsed.value("throttle")? {
        let refusal = |error| invalid(format!("--throttle cannot be {}: {error}.", Quoted(text)));
        options.throttle = Some(rate(text).map_err(refusal)?);
    }
    options.allows_repeats = parsed.has("allow-repeats");
    options.allows_readers = parsed.has("allow-readers");
    options.now_ms = now_ms();
    Ok(options)
}

struct Command<'a> {
    tool: Tool<'a>,
    topic: &'a str,
    parsed: &'a Parsed,
    io: &'a Io,
    progress: &'a Progress<'a>,
}

impl Command<'_> {
    async fn run(&self) -> Result<i32, Failure> {
        let (topic, out) = (self.topic, &self.io.out);
        if self.parsed.has("cancel") {
            out.line(match self.tool.cancel().await? {
                Cancelled::Dropped => format!("Cancelled the repartition of {topic}. The topic is unchanged."),
                Cancelled::Nothing => format!("{topic} has no repartition to cancel."),
                _ => format!("{topic} was repartitioned, and then deleted. Only the journal was removed. `ottla topics list-deleted` shows the original and the new topic."),
            });
            return Ok(0);
        }
        let situation = self.tool.plan().await?;
        self.progress.hide();
        match situation {
            Situation::Planned(plan) => return self.carry_out(&plan).await,
            Situation::Done(count) => {
                let count = counted(count, "partition");
                out.line(format_args!(
                    "{topic} has {count} already. There is nothing to do."
                ));
            }
            _ if self.parsed.has("finish") && self.parsed.has("execute") => {
                self.print_result(&self.tool.complete().await?);
            }
            _ => {
                return Err(Failure::new(format!(
                    "The finish was interrupted after the swap, so {topic} may refuse producers. Complete it with \
                     `ottla topics repartition {topic} --finish --execute`."
                )));
            }
        }
        Ok(0)
    }

    async fn carry_out(&self, plan: &Plan) -> Result<i32, Failure> {
        let (topic, out, err) = (self.topic, &self.io.out, &self.io.err);
        let is_finish = self.parsed.has("finish");
        self.print_plan(plan);
        let waits = plan.waits.iter();
        let obstacles = Vec::from_iter(plan.obstacles.iter().chain(waits.filter(|_| is_finish)));
        if !obstacles.is_empty() {
            obstacles
                .iter()
                .for_each(|it| err.line(format_args!("error: {it}")));
            err.line("Nothing was changed.");
            return Ok(1);
        }
        (plan.waits.iter()).for_each(|it| out.line(format_args!("Before the finish: {it}")));
        match (self.parsed.has("execute"), is_finish) {
            (false, false) => out.line(
                "Nothing was changed. Add --execute to copy the topic while its applications run.",
            ),
            (false, true) => out.line("Nothing was changed. Add --execute to swap the topics."),
            (true, false) => {
                let records = self.tool.copy(plan).await?;
                self.progress.hide();
                out.line(format_args!(
                    "The copy has {}. Retention and compaction of {topic} wait until the repartition ends.\n\
                     Stop the producers, let the groups catch up, stop the consumers, and run:\n  \
                     ottla topics repartition {topic} --finish --execute",
                    records_text(records)
                ));
            }
            (true, true) => self.print_result(&self.tool.finish(plan).await?),
        }
        Ok(0)
    }

    fn print_plan(&self, plan: &Plan) {
        let (topic, out, err) = (self.topic, &self.io.out, &self.io.err);
        let ((old, new), partitioner) = (plan.partitions(), plan.partitioner());
        out.line(format_args!(
            "{topic} goes from {old} to {}.",
            counted(new, "partition")
        ));
        let copied = match plan.copied {
            0 => String::new(),
            count => format!(", {} copied", grouped(count)),
        };
        let (records, bytes) = (grouped(plan.records), size(plan.bytes));
        out.line(format_args!("Records:     {records} ({bytes}){copied}"));
        out.line(format_args!(
            "Partitioner: {} ({})",
            partitioner.name(),
            partitioner.libraries()
        ));
        let kept = duration(plan.kept_ms());
        out.line(format_args!(
            "Original:    can be undeleted for {kept} after the swap"
        ));
        if !plan.groups.is_empty() {
            let rows = plan.groups.iter().map(|it| {
                let state = if it.has_members { "running" } else { "stopped" };
                let id = columns::cell(out, &it.id).into_owned();
                [
                    id,
                    state.to_owned(),
                    it.unread.to_string(),
                    it.repeats.to_string(),
                ]
            });
            let table = columns::aligned(&["GROUP", "STATE", "UNREAD", "REPEATS"], rows);
            out.line(format_args!("\n{table}"));
        }
        if let Some(clients) = plan.clients() {
            err.line(format_args!(
                "warning: {clients} A client that runs during the finish must be restarted after it, except for the REST proxy."
            ));
        }
        (plan.warnings.iter()).for_each(|it| err.line(format_args!("warning: {it}")));
        err.line("note: All offsets change. Applications that keep them outside Kafka, such as Flink, Spark and mirrors, must start anew.");
    }

    fn print_result(&self, finished: &Finished) {
        let (topic, out) = (self.topic, &self.io.out);
        self.progress.hide();
        let count = counted(finished.partitions, "partition");
        out.line(format_args!(
            "{topic} now has {count}. Start its applications."
        ));
        for group in finished.groups.iter().filter(|it| it.repeats > 0) {
            out.line(format_args!(
                "The group {} repeats {}.",
                Quoted(&group.id),
                records_text(group.repeats)
            ));
        }
        out.line(format_args!(
            "The original is the deleted topic {topic}:{}.",
            finished.original
        ));
        (finished.warnings.iter()).for_each(|it| self.io.err.line(format_args!("warning: {it}")));
    }
}

fn records_text(count: u64) -> String {
    format!(
        "{} record{}",
        grouped(count),
        ottla_types::text::plural(count)
    )
}

/// The progress on standard error: a bar on a terminal, otherwise a line every few seconds.
struct Progress<'a> {
    err: &'a Sink,
    step: Cell<Option<Step>>,
    bar: Cell<Option<ProgressBar>>,
}

impl<'a> Progress<'a> {
    const fn new(err: &'a Sink) -> Self {
        Self {
            err,
            step: Cell::new(None),
            bar: Cell::new(None),
        }
    }

    fn on(&self, event: Event) {
        match event {
            Event::Began(step) => {
                self.hide();
                self.step.set(Some(step));
            }
            Event::Advanced { done, total } if total > 0 => {
                let bar = self.bar.take();
                let bar = bar.unwrap_or_else(|| progress::count(self.err, total, "offsets"));
                bar.set_message(self.activity());
                bar.set_length(total);
                bar.set_position(done);
                self.bar.set(Some(bar));
            }
            _ => {}
        }
    }

    const fn activity(&self) -> &'static str {
        match self.step.get() {
            None => "Checking the cluster",
            Some(Step::Check) => "Checking the keys",
            Some(Step::Hold | Step::Create) => "Creating the copy",
            Some(Step::Copy) => "Copying",
            Some(Step::Seal) => "Sealing the topic",
            Some(Step::Translate) => "Translating the offsets",
            Some(Step::Detach | Step::Swap) => "Swapping the topics",
            Some(_) => "Cleaning up",
        }
    }

    fn tick(&self) {
        let (bar, activity) = (self.bar.take(), self.activity());
        match &bar {
            Some(bar) if !bar.is_hidden() => bar.tick(),
            Some(bar) => {
                let [done, total] = [bar.position(), bar.length().unwrap_or(0)].map(grouped);
                self.err
                    .line(format_args!("{activity}: {done} of {total} offsets."));
            }
            None => self.err.line(format_args!("{activity}.")),
        }
        self.bar.set(bar);
    }

    fn hide(&self) {
        if let Some(bar) = self.bar.take() {
            bar.finish_and_clear();
        }
    }
}

//! The undelete and the purge of all deleted topics that match a pattern.

use std::time::Duration;

use ottla_client::{Admin, ClientError};
use ottla_operations::deleted::{
    self, DeletedTopic, Listing, Match, Options, Plan, Selector, Undeleted,
};
use ottla_types::{
    TopicId,
    text::{Escaped, counted},
};
use regex::Regex;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::{
    FAILED, advice, can_run, document, exit_code, failure, options, print_all, print_plan,
    print_result, print_table, require_consent,
};
use crate::{
    args::{lists::topic_pattern, options::Parsed},
    io::Io,
    java::exception::Exception,
    print::output::{self, Format},
};

/// The age at which a plan is made again before it runs. Brokers pin its copies only for a few minutes.
const MAX_PLAN_AGE: Duration = Duration::from_secs(60);

/// The meaning of `--topic`. A valid name is never a pattern, so that the purge of `a.b` spares `a-b`.
pub(super) enum Choice {
    One(Selector),
    Pattern(Regex),
}

impl Choice {
    pub(super) fn parse(text: &str) -> Result<Self, Exception> {
        let (name, id) = text.split_once(':').unwrap_or((text, ""));
        if is_name(name) || id.parse::<TopicId>().is_ok() {
            text.parse().map(Self::One).map_err(failure)
        } else {
            topic_pattern(text).map(Self::Pattern)
        }
    }

    /// Whether `--list-deleted` shows the topic. An empty name stands for all names.
    pub(super) fn lists(&self, topic: &DeletedTopic) -> bool {
        let kept = &topic.kept;
        match self {
            Self::One(Selector { name, id }) => {
                (name.is_empty() || kept.name == *name) && id.is_none_or(|id| id == kept.id)
            }
            Self::Pattern(pattern) => pattern.is_match(&kept.name),
        }
    }
}

/// Whether `text` has only the characters of topic names.
pub(super) fn is_name(text: &str) -> bool {
    text.bytes()
        .all(|it| it.is_ascii_alphanumeric() || b"._-".contains(&it))
}

fn no_match() -> Exception {
    Exception::kafka(
        "The pattern matches no deleted topic that you may describe. --list-deleted shows them.",
    )
}

pub(super) async fn purge(
    admin: &Admin,
    pattern: &Regex,
    parsed: &Parsed,
    io: &Io,
) -> Result<(), Exception> {
    let Listing {
        mut topics,
        unanswered,
    } = Listing::load(admin).await.map_err(failure)?;
    topics.retain(|it| it.can_be_purged() && pattern.is_match(&it.kept.name));
    if topics.is_empty() {
        return Err(no_match());
    }
    print_table(&io.out, &topics);
    if parsed.has("execute") {
        let say = |line: String| io.out.line(Escaped(&line));
        return deleted::purge_all(admin, &topics, say)
            .await
            .map_err(failure);
    }
    print_all(&io.out, "Note: ", &unanswered);
    io.out.line(format_args!(
        "Nothing was changed. Add --execute to erase {} for good.",
        counted(topics.len(), "topic")
    ));
    Ok(())
}

/// The progress of an undelete by pattern.
#[derive(Default)]
struct Batch {
    plans: Vec<(Plan, Option<Undeleted>)>,
    /// The name of each topic that does not return, with the reason.
    errors: Vec<(String, String)>,
}

/// Undeletes the matching topics; the result is the exit code. The failure of one topic does not hold up the others.
pub(super) async fn undelete(
    admin: &Admin,
    pattern: &Regex,
    parsed: &Parsed,
    format: Format,
    io: &Io,
) -> Result<i32, Exception> {
    let (options, planned_at) = (options(parsed)?, Instant::now());
    if options.new_name.is_some() {
        return Err(Exception::kafka(
            "--as needs --topic NAME[:ID], and takes no pattern.",
        ));
    }
    let matches = deleted::plan_matching(admin, pattern, &options)
        .await
        .map_err(failure)?;
    if matches.is_empty() {
        return Err(no_match());
    }
    let (mut batch, is_text) = (Batch::of(matches, parsed), format == Format::Text);
    for (plan, _) in batch.plans.iter().filter(|_| is_text) {
        print_plan(&io.out, plan);
        io.out.line("");
    }
    for (plan, result) in batch
        .plans
        .iter_mut()
        .filter(|it| parsed.has("execute") && can_run(&it.0))
    {
        match run(admin, plan, planned_at, &options).await {
            Ok(done) if is_text => print_result(&io.out, plan, result.insert(done)),
            Ok(done) => *result = Some(done),
            Err(error) => batch.errors.push((plan.name.clone(), error.to_string())),
        }
    }
    let done = Vec::from_iter(
        batch
            .plans
            .iter()
            .filter_map(|(plan, result)| Some((plan, result.as_ref()?))),
    );
    advice::after_undelete(admin, parsed, &done, format, io).await?;
    Ok(batch.conclude(parsed, format, io))
}

/// Runs a plan. A renewed plan may lose records only in the partitions that the printed one has named.
async fn run(
    admin: &Admin,
    plan: &Plan,
    planned_at: Instant,
    options: &Options,
) -> Result<Undeleted, ClientError> {
    let renewed = match planned_at.elapsed() > MAX_PLAN_AGE {
        true => {
            Some(Plan::with_id(admin, &plan.topic.selector(), plan.topic.kept.id, options).await?)
        }
        false => None,
    };
    renewed
        .as_ref()
        .unwrap_or(plan)
        .run(admin, &plan.lossy_partitions())
        .await
}

impl Batch {
    fn of(matches: Vec<Match>, parsed: &Parsed) -> Self {
        let mut batch = Self::default();
        for Match { name, plan } in matches {
            match plan {
                Ok(mut plan) => {
                    require_consent(&mut plan, parsed);
                    if !plan.obstacles.is_empty() {
                        batch.errors.push((name, plan.obstacles.join(" ")));
                    }
                    batch.plans.push((plan, None));
                }
                Err(error) => batch.errors.push((name, error.to_string())),
            }
        }
        batch
    }

    /// Prints the totals and the errors, and returns the exit code.
    fn conclude(&self, parsed: &Parsed, format: Format, io: &Io) -> i32 {
        let (plans, failed) = (self.plans.iter(), self.errors.len());
        if format == Format::Json {
            let topics = Value::from_iter(plans.map(|it| document(&it.0, it.1.as_ref())));
            let errors = self
                .errors
                .iter()
                .map(|it| json!({"name": it.0, "error": it.1}));
            output::json(
                &io.out,
                &json!({"topics": topics, "errors": Value::from_iter(errors)}),
            );
        } else if parsed.has("execute") {
            let done = plans.filter(|it| it.1.is_some()).count();
            io.out.line(format_args!(
                "Undeleted {done} of {}.",
                counted(done + failed, "topic")
            ));
        } else {
            let ready = plans.filter(|it| can_run(&it.0)).count();
            io.out.line(format_args!(
                "Nothing was changed. Add --execute to undelete {ready} of {}.",
                counted(ready + failed, "topic")
            ));
        }
        for (name, error) in &self.errors {
            io.err
                .line(format_args!("error: {}: {}", Escaped(name), Escaped(error)));
        }
        let codes = self.plans.iter().map(|it| exit_code(&it.0, it.1.as_ref()));
        if failed > 0 {
            FAILED
        } else {
            codes.max().unwrap_or(0)
        }
    }
}

//! `--list-deleted`, `--undelete` and `--purge`, which Apache Kafka's tool does not have.

pub(super) mod advice;
mod pattern;

use jiff::Timestamp;
use ottla_client::Admin;
use ottla_operations::deleted::{self, DeletedTopic, Listing, Options, Plan, Selector, Undeleted};
use ottla_types::{
    WallMs,
    text::{Escaped, Quoted, counted, joined, size},
};
use serde_json::{Value, json};

use self::pattern::Choice;
use crate::{
    args::options::Parsed,
    io::{Io, Sink},
    java::exception::Exception,
    print::{
        output::{self, Format},
        pretty_table,
        report::own_words as failure,
    },
};

const FAILED: i32 = 1;
/// The exit code of an undelete or a plan in which records or offsets may be missing.
const INCOMPLETE: i32 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    List,
    Undelete,
    Purge,
}

impl Action {
    /// The options that the action takes, beside those of the connection.
    pub(super) const fn options(self) -> &'static [&'static str] {
        match self {
            Self::List => &["list-deleted", "topic", "output"],
            Self::Undelete => &[
                "undelete",
                "topic",
                "output",
                "as",
                "execute",
                "accept-loss",
                "no-acls",
                "keep-retention",
            ],
            Self::Purge => &["purge", "topic", "execute"],
        }
    }
}

/// Runs the action; the result is the exit code.
pub(super) async fn run(
    action: Action,
    parsed: &Parsed,
    admin: &Admin,
    io: &Io,
) -> Result<i32, Exception> {
    let format = Format::parse(parsed.value("output")?)?;
    let choice = Choice::parse(parsed.value("topic")?.unwrap_or_default())?;
    if let Choice::One(selector) = &choice {
        advice::about_periods(admin, selector, &io.err).await?;
    }
    match (action, &choice) {
        (Action::List, _) => list(admin, &choice, format, io).await?,
        (Action::Undelete, Choice::One(it)) => {
            return undelete(admin, it, parsed, format, io).await;
        }
        (Action::Undelete, Choice::Pattern(it)) => {
            return pattern::undelete(admin, it, parsed, format, io).await;
        }
        (Action::Purge, Choice::One(it)) => print_all(
            &io.out,
            "",
            &deleted::purge(admin, it).await.map_err(failure)?,
        ),
        (Action::Purge, Choice::Pattern(it)) => pattern::purge(admin, it, parsed, io).await?,
    }
    Ok(0)
}

async fn list(admin: &Admin, only: &Choice, format: Format, io: &Io) -> Result<(), Exception> {
    let Listing {
        mut topics,
        unanswered,
    } = Listing::load(admin).await.map_err(failure)?;
    topics.retain(|it| only.lists(it));
    for broker in &unanswered {
        io.err.line(format_args!(
            "{} Its copies are not counted.",
            Escaped(broker)
        ));
    }
    if format == Format::Json {
        let topics = Value::from_iter(topics.iter().map(topic_document));
        output::json(
            &io.out,
            &json!({"topics": topics, "unanswered": unanswered}),
        );
    } else if topics.is_empty() {
        io.err.line("No deleted topic was found.");
    } else {
        print_table(&io.out, &topics);
    }
    Ok(())
}

fn print_table(out: &Sink, topics: &[DeletedTopic]) {
    let headers = [
        "Topic",
        "TopicId",
        "Deleted",
        "Expires",
        "Partitions",
        "Copies",
        "Size",
        "State",
    ];
    pretty_table::print(out, headers, topics.iter().map(row));
}

fn row(topic: &DeletedTopic) -> [String; 8] {
    let kept = &topic.kept;
    let remote = if kept.is_tiered { " + remote" } else { "" };
    [
        kept.name.clone(),
        kept.id.to_string(),
        utc(kept.deleted_at),
        if kept.undeleted_as.is_some() {
            "-".to_owned()
        } else {
            utc(kept.expires_at)
        },
        kept.partitions.to_string(),
        kept.copy_count.to_string(),
        format!("{}{remote}", size(kept.bytes.unsigned_abs())),
        topic.state().to_owned(),
    ]
}

async fn undelete(
    admin: &Admin,
    selector: &Selector,
    parsed: &Parsed,
    format: Format,
    io: &Io,
) -> Result<i32, Exception> {
    let mut plan = Plan::make(admin, selector, &options(parsed)?)
        .await
        .map_err(failure)?;
    require_consent(&mut plan, parsed);
    if format == Format::Text {
        print_plan(&io.out, &plan);
    }
    let result = match parsed.has("execute") && can_run(&plan) {
        true => Some(
            plan.run(admin, &plan.lossy_partitions())
                .await
                .map_err(failure)?,
        ),
        false => None,
    };
    match (format, &result) {
        (Format::Json, _) => output::json(&io.out, &document(&plan, result.as_ref())),
        (Format::Text, Some(result)) => print_result(&io.out, &plan, result),
        (Format::Text, None) if can_run(&plan) => io
            .out
            .line("Nothing was changed. Add --execute to undelete."),
        (Format::Text, None) => {}
    }
    if !plan.obstacles.is_empty() {
        print_all(&io.err, "error: ", &plan.obstacles);
        io.err.line("Nothing was changed.");
        return Ok(FAILED);
    }
    let done = result.as_ref().map(|it| (&plan, it));
    advice::after_undelete(admin, parsed, done.as_slice(), format, io).await?;
    Ok(exit_code(&plan, result.as_ref()))
}

fn options(parsed: &Parsed) -> Result<Options, Exception> {
    Ok(Options {
        new_name: parsed.value("as")?.map(str::to_owned),
        skips_acls: parsed.has("no-acls"),
        keeps_retention: parsed.has("keep-retention"),
        name_field: None,
    })
}

/// Makes a loss an obstacle, unless the options accept it.
fn require_consent(plan: &mut Plan, parsed: &Parsed) {
    if plan.loss().is_some() && !parsed.has("accept-loss") {
        plan.obstacles
            .push("Records may be lost. To undelete without them, add --accept-loss.".to_owned());
    }
}

const fn can_run(plan: &Plan) -> bool {
    plan.obstacles.is_empty() && !plan.topic.kept.is_open
}

/// The exit code for a plan without obstacles.
fn exit_code(plan: &Plan, result: Option<&Undeleted>) -> i32 {
    let unknown = result.map_or(&plan.unknown, |it| &it.unknown);
    if plan.loss().is_none() && unknown.is_empty() {
        0
    } else {
        INCOMPLETE
    }
}

fn print_plan(out: &Sink, plan: &Plan) {
    let (kept, name) = (&plan.topic.kept, Escaped(&plan.name));
    if kept.is_open {
        out.line(format_args!(
            "{name} is an undeleted topic already. Nothing was changed."
        ));
        return print_all(out, "UNKNOWN: ", &plan.unknown);
    }
    out.line(format_args!(
        "Undelete {}, deleted {}, as {name}",
        plan.topic.selector(),
        utc(kept.deleted_at)
    ));
    if !plan.partitions.is_empty() {
        pretty_table::print(
            out,
            ["Partition", "Broker", "StartOffset", "EndOffset", "Copy"],
            plan.partition_rows(),
        );
    }
    if !kept.settings.is_empty() {
        let settings = kept
            .settings
            .iter()
            .map(|(key, value)| format!("{key}={value}"));
        print_all(out, "Settings: ", &[joined(settings)]);
    }
    for group in &plan.groups {
        let kind = if group.is_share {
            "Share group"
        } else {
            "Group"
        };
        let members = if group.has_members {
            ", has members"
        } else {
            ""
        };
        out.line(format_args!(
            "{kind} {}: offsets in {}{members}",
            Quoted(&group.id),
            counted(group.partitions, "partition")
        ));
    }
    print_all(out, "New ACL: ", &acls(plan));
    print_all(out, "Note: ", &plan.notes);
    print_all(out, "UNKNOWN: ", &plan.unknown);
    print_all(out, "LOSS: ", plan.loss().as_slice());
    // The plan must be visible while it runs. A closed output does not end the undelete.
    out.flush().unwrap_or_default();
}

fn print_result(out: &Sink, plan: &Plan, result: &Undeleted) {
    out.line(format_args!("\nUndeleted {}.", Escaped(&plan.name)));
    print_all(out, "", &result.transactions);
    print_all(out, "UNKNOWN: ", &result.unknown);
}

fn print_all(sink: &Sink, label: &str, lines: &[String]) {
    for line in lines {
        sink.line(format_args!("{label}{}", Escaped(line)));
    }
}

fn acls(plan: &Plan) -> Vec<String> {
    plan.acls.iter().map(ToString::to_string).collect()
}

fn utc(time: WallMs) -> String {
    Timestamp::from_millisecond(time.0).map_or_else(|_| "never".to_owned(), |it| format!("{it:.0}"))
}

fn topic_document(topic: &DeletedTopic) -> Value {
    let kept = &topic.kept;
    json!({
        "name": kept.name,
        "id": kept.id.to_string(),
        "state": topic.state(),
        "undeletedAs": kept.undeleted_as,
        "deletedAtMs": kept.deleted_at.0,
        "expiresAtMs": kept.undeleted_as.is_none().then_some(kept.expires_at.0),
        "partitions": kept.partitions,
        "completePartitions": topic.can_be_purged().then(|| topic.complete_partitions()),
        "tiered": kept.is_tiered,
        "copies": kept.copy_count,
        "brokers": topic.brokers,
        "bytes": kept.bytes,
    })
}

fn document(plan: &Plan, result: Option<&Undeleted>) -> Value {
    let partitions = plan.partitions.iter().map(|it| {
        json!({
            "partition": it.partition.0,
            "broker": it.source.map(|it| it.broker.0),
            "startOffset": it.source.map(|it| it.start.0),
            "endOffset": it.source.map(|it| it.end.0),
            "complete": it.is_complete,
            "replicas": (it.replicas > 0).then_some(it.replicas),
            "formerReplicas": (it.former_replicas > 0).then_some(it.former_replicas),
        })
    });
    let groups = plan.groups.iter().map(|it| {
        json!({"id": it.id, "share": it.is_share, "hasMembers": it.has_members, "partitions": it.partitions})
    });
    let plan = json!({
        "topic": topic_document(&plan.topic),
        "name": plan.name,
        "configs": Value::from_iter(plan.topic.kept.settings.iter().cloned()),
        "partitions": Value::from_iter(partitions),
        "groups": Value::from_iter(groups),
        "acls": acls(plan),
        "notes": plan.notes,
        "unknown": plan.unknown,
        "obstacles": plan.obstacles,
    });
    let result = result.map(|it| {
        json!({"transactions": it.transactions, "unknown": it.unknown, "retentionOff": it.is_retention_off})
    });
    json!({"plan": plan, "result": result})
}
